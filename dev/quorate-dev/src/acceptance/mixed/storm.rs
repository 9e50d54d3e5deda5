//! Injects a seeded sequence of random faults into a mixed ring, then waits for it to recover.

use std::io;
use std::sync::Arc;
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::{Ring, Settings, TOKEN_MS};
use lab::cable::Impairment;
use lab::xorshift::Xorshift;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Fault {
    /// The host is powered off and on again.
    Power(usize),
    /// The engine is killed and started again.
    Kill(usize),
    /// The engine is suspended with `SIGSTOP`, then continued.
    Pause(usize),
    /// One host is cut off from the others.
    Partition(usize),
    /// Frame loss (per thousand) and maximum delay (in milliseconds).
    Impairment(u32, u32),
}

fn describe(faults: &[Fault]) -> String {
    let one = |fault: &Fault| match fault {
        Fault::Power(n) => format!("power cut of host {n}"),
        Fault::Kill(n) => format!("killed engine on host {n}"),
        Fault::Pause(n) => format!("paused engine on host {n}"),
        Fault::Partition(n) => format!("partition of host {n}"),
        Fault::Impairment(loss, delay) => {
            format!("loss of {loss} in 1000 frames with up to {delay} ms of delay")
        }
    };
    faults.iter().map(one).collect::<Vec<_>>().join(", ")
}

struct Rng(Xorshift);

impl Rng {
    fn below(&mut self, bound: u64) -> u64 {
        (self.0.draw() >> 33) % bound.max(1)
    }

    fn fault(&mut self) -> Fault {
        let host = 1 + self.below(3) as usize;
        match self.below(10) {
            0..2 => Fault::Power(host),
            2..4 => Fault::Kill(host),
            4 => Fault::Pause(host),
            5..7 => Fault::Partition(host),
            _ => Fault::Impairment(self.below(200) as u32, self.below(20) as u32),
        }
    }

    fn millis(&mut self, from: u64, to: u64) -> Duration {
        Duration::from_millis(from + self.below(to - from))
    }
}

pub(super) fn run(ring: &mut Ring<'_>, settings: &Settings) -> Result<(), String> {
    let impairment = Arc::new(Impairment::default());
    ring.runner.lab.set_impairment(Some(impairment.clone()));
    ring.begin(100)?;
    let mut rng = Rng(Xorshift(settings.seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1));
    let begun = Instant::now();
    let mut faults = Vec::new();
    // The configured time is shared between two rings.
    while begun.elapsed() < Duration::from_secs(settings.seconds.div_ceil(2)) {
        let fault = rng.fault();
        faults.push(fault);
        // A new membership takes 2.2 token timeouts. Faults end before and after that.
        let duration = rng.millis(100, 4 * TOKEN_MS);
        let result = inject(ring, &impairment, fault, duration);
        result
            .map_err(|error| format!("cannot inject a fault ({}): {error}", describe(&[fault])))?;
        sleep(rng.millis(0, 2 * TOKEN_MS));
    }
    ring.wait_for_members("after the random faults", &[1, 2, 3], 3)
        .map_err(|why| format!("{why}\nthe faults were: {}", describe(&faults)))?;
    println!(
        "     {} faults, the last ones: {}",
        faults.len(),
        describe(&faults[faults.len().saturating_sub(4)..])
    );
    Ok(())
}

fn inject(
    ring: &mut Ring<'_>,
    impairment: &Impairment,
    fault: Fault,
    duration: Duration,
) -> Result<(), String> {
    let to_text = |error: io::Error| error.to_string();
    let signal = |ring: &Ring<'_>, n: usize, name: &str| {
        // The engine may not be running at this point, which is harmless.
        let line = format!("kill -{name} $(cat /run/corosync.pid)");
        ring.runner.lab.sh(n, &line).map(|_| ()).map_err(to_text)
    };
    match fault {
        Fault::Power(n) => {
            ring.power_off(n)?;
            sleep(duration);
            ring.power_on(n, 0, 1)
        }
        Fault::Kill(n) => {
            signal(ring, n, "KILL")?;
            sleep(duration);
            ring.runner.lab.start_engine(n).map_err(to_text)
        }
        Fault::Pause(n) => {
            signal(ring, n, "STOP")?;
            sleep(duration);
            signal(ring, n, "CONT")
        }
        Fault::Partition(n) => {
            ring.partition(n)?;
            sleep(duration);
            ring.merge(n)
        }
        Fault::Impairment(loss, delay) => {
            impairment.set(loss, Duration::from_millis(delay.into()));
            sleep(duration);
            impairment.set(0, Duration::ZERO);
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seed_determines_the_faults() {
        let faults_of_seed = |seed| {
            let mut rng = Rng(Xorshift(seed));
            (0..200).map(|_| rng.fault()).collect::<Vec<_>>()
        };
        assert_eq!(faults_of_seed(3), faults_of_seed(3));
        assert_ne!(faults_of_seed(3), faults_of_seed(5));
        let is = |wanted: fn(&Fault) -> bool| faults_of_seed(3).iter().any(wanted);
        assert!(is(|fault| matches!(fault, Fault::Power(2))));
        assert!(is(|fault| matches!(fault, Fault::Kill(1))));
        assert!(is(|fault| matches!(fault, Fault::Pause(_))));
        assert!(is(|fault| matches!(fault, Fault::Partition(3))));
        assert!(is(|fault| matches!(fault, Fault::Impairment(..))));
    }
}

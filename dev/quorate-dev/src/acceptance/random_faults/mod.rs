//! Random faults on real daemons, judged from outside the hosts.
//!
//! A *round* is one seed on a new cluster. The seed fixes the [`plan`], but not the timing of the
//! daemons. [`round`] carries the plan out on a [`cluster`], and gives the [`facts`] that it
//! [observes](observe) to the [`judge`]. The plan, the facts and the judge do no I/O.

mod cluster;
mod facts;
mod judge;
mod observe;
mod plan;
mod round;
mod setup;

use std::io;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use super::{HANDBOOK_CONF, Runner, fencing, wait};
use plan::Plan;
use round::Round;

/// The variable that selects the seeds: `N`, or `FIRST..END`.
const SEEDS: &str = "QUORATE_FAULT_SEEDS";
/// A split of two nodes with a witness, and the loss of one of three. Both rounds are short.
const FIXED_SEEDS: [u64; 2] = [305, 69];

/// How long a failover may take if limits on time are checked.
const TIME_LIMIT: Duration = Duration::from_secs(35);

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    let Ok(text) = std::env::var(SEEDS) else {
        return FIXED_SEEDS.into_iter().try_for_each(|seed| run_seed(runner, seed));
    };
    let mut seeds = parse_seeds(&text).ok_or_else(|| {
        io::Error::other(format!("invalid {SEEDS} `{text}`; expected a number or FIRST..END"))
    })?;
    seeds.try_for_each(|seed| run_seed(runner, seed))
}

fn parse_seeds(text: &str) -> Option<Range<u64>> {
    let seeds = match text.split_once("..") {
        Some((first, end)) => first.parse().ok()?..end.parse().ok()?,
        None => text.parse().ok().and_then(|seed: u64| Some(seed..seed.checked_add(1)?))?,
    };
    (!seeds.is_empty()).then_some(seeds)
}

fn run_seed(runner: &mut Runner, seed: u64) -> io::Result<()> {
    let plan = Plan::draw(seed);
    let (limit, setting) = match wait::checks_time_limits() {
        true => (TIME_LIMIT, "QUORATE_TIME_LIMITS=1 "),
        false => (lab::DEADLINE, ""),
    };
    runner.lab.replace_hosts(plan.layout.hosts(), &runner.tree, &setup::conf(&plan))?;
    fencing::agents_everywhere(runner)?;
    let report = Round::new(&mut runner.lab, &plan, limit).run();
    let result = if report.failures.is_empty() {
        Ok(())
    } else {
        let folder = runner.logs().join(seed.to_string());
        keep_logs(&runner.lab, &folder)?;
        Err(format!(
            "{}\n{}\nlogs: {}\nagain: {setting}{SEEDS}={seed} quorate acceptance random-faults",
            report.history.join("\n"),
            report.failures.join("\n"),
            folder.display()
        ))
    };
    // The other scenarios expect these hosts.
    runner.lab.replace_hosts(3, &runner.tree, HANDBOOK_CONF)?;
    cluster::clear(&runner.lab)?;
    runner.verdict(&format!("seed {seed}: {plan} ({})", report.summary), result);
    Ok(())
}

/// Reads the disks, because some hosts may be off.
fn keep_logs(lab: &lab::Lab, folder: &Path) -> io::Result<()> {
    fs_err::create_dir_all(folder)?;
    for host in lab.hosts() {
        let logs = plan::Daemon::UNITS.map(observe::log_of);
        for log in logs.iter().map(String::as_str).chain([observe::PACEMAKER_LOG]) {
            let (from, file) = (host.disk().join(log), log.rsplit('/').next().unwrap_or(log));
            if from.exists() {
                fs_err::copy(from, folder.join(format!("{}-{file}", host.name())))?;
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::parse_seeds;

    #[test]
    fn a_selection_has_at_least_one_seed() {
        assert_eq!(parse_seeds("7"), Some(7..8));
        assert_eq!(parse_seeds("7..9"), Some(7..9));
        for text in ["", "x", "7..7", "7..", "18446744073709551615"] {
            assert_eq!(parse_seeds(text), None, "{text}");
        }
    }
}

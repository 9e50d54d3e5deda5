//! One cell of the table: one fault in one cluster, and the judgement of what follows.

use std::time::{Duration, UNIX_EPOCH};
use std::{fmt, io};

use lab::Lab;
use lab::fence::Fenced;

use super::hosts::{Hosts, PID_FILE, Start, parse_time};
use super::{Fault, Stack, keepalived, pacemaker};
use crate::bench::show;
use crate::gray::must;

/// How long a recovery may take.
const LIMIT: Duration = Duration::from_secs(100);
/// How long the service must stay after a pause has begun: longer than the loss of a host takes.
const STAY: Duration = Duration::from_secs(25);
/// Stops the other processes in a host's PID namespace for 8 s. `kill` fails for those that have
/// exited, so the states are checked instead.
const PAUSE: &str = "pids=$(ls /proc | grep -x '[0-9]*' | grep -vx -e 1 -e $$); kill -STOP $pids; \
    (sleep 8; kill -CONT $pids) >/dev/null 2>&1 & sleep 1; grep -qs '^State:.T' /proc/[0-9]*/status";

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Started(Duration),
    Stays,
    /// The service left a host that only paused.
    Moves(Duration),
    NotApplicable,
    NotInstalled,
    Failed(String),
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = |time: &Duration| show(Some(time.as_secs_f64()));
        match self {
            Outcome::Started(after) => f.write_str(&seconds(after)),
            Outcome::Stays => f.write_str("stays"),
            Outcome::Moves(after) => write!(f, "moves after {}", seconds(after)),
            Outcome::NotApplicable => f.write_str("–"),
            Outcome::NotInstalled => f.write_str("not installed"),
            Outcome::Failed(why) => {
                write!(f, "not measured: {}", why.trim().replace('\n', " ").replace('|', "\\|"))
            }
        }
    }
}

pub(super) struct Trial {
    hosts: Hosts,
    stack: Stack,
    fault: Fault,
    /// The host that got the fault, and the time since the Unix epoch.
    injected: Option<(usize, Duration)>,
    fenced: Vec<usize>,
    pub outcome: Option<Outcome>,
}

fn now() -> Duration {
    UNIX_EPOCH.elapsed().unwrap_or_default()
}

impl Trial {
    pub(super) fn new(hosts: Hosts, stack: Stack, fault: Fault) -> Trial {
        let outcome = if stack == Stack::Keepalived && fault.is_busy() {
            Some(Outcome::NotApplicable)
        } else {
            stack.missing().map(|_| Outcome::NotInstalled)
        };
        Trial { hosts, stack, fault, injected: None, fenced: Vec::new(), outcome }
    }

    /// Runs a step unless the trial has ended. An error ends only this trial.
    pub(super) fn step(&mut self, lab: &mut Lab, step: fn(&mut Trial, &mut Lab) -> io::Result<()>) {
        if self.outcome.is_none() {
            self.outcome = step(self, lab).err().map(|error| Outcome::Failed(error.to_string()));
        }
    }

    pub(super) fn boot(&mut self, lab: &mut Lab) -> io::Result<()> {
        // The faults would reach the machine's own processes.
        if lab.is_plain() {
            return Err(io::Error::other("the hosts have no namespaces"));
        }
        match self.stack {
            Stack::Keepalived => keepalived::boot(lab, self.hosts),
            Stack::Ours | Stack::Debian => pacemaker::boot(lab, self.hosts, self.fault),
        }
    }

    pub(super) fn settle(&mut self, lab: &mut Lab) -> io::Result<()> {
        match self.stack {
            Stack::Keepalived => self.hosts.wait_for_start(lab),
            Stack::Ours | Stack::Debian => pacemaker::settle(lab, self.hosts),
        }
    }

    pub(super) fn start(&mut self, lab: &mut Lab) -> io::Result<()> {
        match self.stack {
            Stack::Keepalived => Ok(()),
            Stack::Ours | Stack::Debian => pacemaker::start(lab, self.hosts, self.fault),
        }
    }

    pub(super) fn inject(&mut self, lab: &mut Lab) -> io::Result<()> {
        let [Start { host, .. }] = self.hosts.starts(lab)[..] else {
            return Err(io::Error::other("the service started again before the fault"));
        };
        let line = match (self.fault, self.stack) {
            (Fault::Power | Fault::BusyPower, _) => {
                self.injected = Some((host, now()));
                return lab.power_off(host);
            }
            (Fault::Process, _) => &format!("kill -KILL $(cat {PID_FILE})"),
            (Fault::Busy, _) => pacemaker::BREAK,
            (Fault::Pause, _) => PAUSE,
            (Fault::Engine, Stack::Keepalived) => keepalived::KILL,
            (Fault::Engine, _) => pacemaker::KILL,
            (Fault::Move, Stack::Keepalived) => keepalived::MOVE,
            (Fault::Move, _) => pacemaker::MOVE,
        };
        let text = must(lab, host, &format!("date +%s%N; {line}"))?;
        let at = text.lines().next().and_then(parse_time);
        let at = at.ok_or_else(|| io::Error::other(format!("`date` printed no time: {text}")))?;
        self.injected = Some((host, at));
        Ok(())
    }

    /// Sets the outcome once it is known. `fenced` has the newly fenced hosts of all clusters.
    pub(super) fn observe(&mut self, lab: &Lab, fenced: &[Fenced]) {
        if self.outcome.is_none() {
            let own = self.hosts.all();
            self.fenced.extend(fenced.iter().map(|it| it.host).filter(|n| own.contains(n)));
            self.outcome = self.judge(self.hosts.starts(lab).get(1), now());
        }
    }

    /// A figure counts only if a lost host was fenced, and no other.
    fn judge(&self, next: Option<&Start>, now: Duration) -> Option<Outcome> {
        let (victim, at) = self.injected?;
        let failed = |why: &str| Some(Outcome::Failed(why.into()));
        let needs_fencing = self.stack != Stack::Keepalived
            && matches!(self.fault, Fault::Power | Fault::BusyPower | Fault::Engine);
        let is_pause = self.fault == Fault::Pause;
        if self.fenced.iter().any(|n| *n != victim || !(needs_fencing || is_pause)) {
            return failed("a healthy host was fenced");
        }
        match next.map(|start| start.at.saturating_sub(at)) {
            Some(after) if is_pause => Some(Outcome::Moves(after)),
            Some(_) if needs_fencing && self.fenced.is_empty() => {
                failed("the service started without fencing")
            }
            Some(after) => Some(Outcome::Started(after)),
            None if is_pause && self.fenced.is_empty() && now > at + STAY => Some(Outcome::Stays),
            None if now > at + LIMIT => failed(&format!("no start within {} s", LIMIT.as_secs())),
            None => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The cell at `now`, after a fault of host 3 at 10 s.
    fn cell(stack: Stack, fault: Fault, fenced: &[usize], start: Option<u64>, now: u64) -> String {
        let mut trial = Trial::new(Hosts::of_column(0), stack, fault);
        trial.injected = Some((3, Duration::from_secs(10)));
        trial.fenced = fenced.to_vec();
        let start = start.map(|at| Start { host: 1, at: Duration::from_secs(at) });
        let outcome = trial.judge(start.as_ref(), Duration::from_secs(now));
        outcome.map_or("open".into(), |it| it.to_string())
    }

    #[test]
    fn a_figure_needs_the_right_fencing() {
        let power = |fenced, start, now| cell(Stack::Ours, Fault::Power, fenced, start, now);
        assert_eq!(power(&[3], Some(32), 40), "22.0");
        assert_eq!(power(&[3], None, 40), "open");
        assert_eq!(power(&[3], None, 111), "not measured: no start within 100 s");
        assert_eq!(power(&[], Some(32), 40), "not measured: the service started without fencing");
        assert_eq!(power(&[3, 2], Some(32), 40), "not measured: a healthy host was fenced");
        assert!(cell(Stack::Ours, Fault::Process, &[3], Some(11), 40).contains("healthy"));
        assert_eq!(cell(Stack::Keepalived, Fault::Power, &[], Some(13), 40), "3.00");
    }

    #[test]
    fn a_service_stays_only_without_a_start_and_without_fencing() {
        let pause = |fenced, start, now| cell(Stack::Ours, Fault::Pause, fenced, start, now);
        assert_eq!(pause(&[], None, 30), "open");
        assert_eq!(pause(&[], None, 36), "stays");
        assert_eq!(pause(&[3], None, 36), "open");
        assert_eq!(pause(&[3], Some(37), 40), "moves after 27.0");
    }
}

//! Counts the runs that reach each rare state. A rule about a state that no run reaches tests
//! nothing.

use std::collections::BTreeMap;
use std::fmt;

macro_rules! states {
    ($($state:ident = $text:literal,)*) => {
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub(super) enum Rare { $($state,)* }

        const ALL: &[(Rare, &str)] = &[$((Rare::$state, $text),)*];
    };
}

states! {
    ThreeFaults = "three faults last at the same time",
    AllOff = "all nodes are off",
    WriteLost = "a power cut loses a write",
    BootInSplit = "a fenced node boots while the split lasts",
    OutdatedFirst = "only outdated nodes are on, and they reach the witness",
    WitnessDecides = "a partition has quorum only through the witness",
    LastNode = "one of three or more nodes has quorum",
    HalfConnected = "only some nodes of a half reach the witness",
    WitnessRestart = "the witness restarts while its vote is needed",
    ClientRestart = "the witness's client restarts while its vote is needed",
    TwoQuorate = "two partitions have quorum for a moment",
    WatchdogReset = "a watchdog resets a node",
    DiskReset = "sbd finds a request on its disk",
    FencingFailed = "a fence agent fails",
    StopFailed = "a stop fails",
    LeftActive = "Pacemaker has stopped and left a resource running",
    Excluded = "a sick node is excluded",
    SickInMaintenance = "a node with an unmanaged service is sick",
    SickOnlyNode = "the only node that can run a service is sick",
    ExcludedNeeded = "the others lose quorum while a node is excluded",
    ChangeWithoutAll = "a change is acknowledged while a node is away",
    LockWithoutAll = "a lock is held while a node is away",
    RecoveredInFault = "a service starts while a split lasts",
    StatusChecked = "the status is read while a service stays down",
    JobOverdue = "a job is overdue",
}

#[derive(Debug, Default)]
pub struct Coverage(BTreeMap<Rare, u64>);

impl Coverage {
    /// A state counts once in each run.
    pub(super) fn reach(&mut self, state: Rare) {
        self.0.insert(state, 1);
    }

    pub fn add(&mut self, other: &Coverage) {
        for (state, runs) in &other.0 {
            *self.0.entry(*state).or_default() += runs;
        }
    }

    pub fn is_complete(&self) -> bool {
        self.0.len() == ALL.len()
    }
}

impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        ALL.iter().try_for_each(|(state, text)| match self.0.get(state) {
            Some(runs) => writeln!(f, "{runs:>7}  {text}"),
            None => writeln!(f, "  NEVER  {text}"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_that_no_run_reaches_is_named() {
        let (mut run, mut sum) = (Coverage::default(), Coverage::default());
        ALL[1..].iter().for_each(|(state, _)| run.reach(*state));
        sum.add(&run);
        assert!(!sum.is_complete() && sum.to_string().starts_with("  NEVER  three faults"));
        run.reach(Rare::ThreeFaults);
        sum.add(&run);
        assert!(sum.is_complete() && sum.to_string().contains("2  all nodes are off"));
    }
}

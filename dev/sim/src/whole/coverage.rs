//! Counts the runs that reach each rare state. A rule about a state that no run reaches tests
//! nothing.

use std::collections::BTreeMap;
use std::fmt;

use super::extra::Extra;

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
    DeathReported = "a node accepts the report of a dead engine",
    JobOverdue = "a job is overdue",
    // Only runs with jobs reach the states from here on.
    TwoJobs = "two jobs are stored at the same time",
    JobTakenOver = "a node performs a step in place of the command",
    JobReboots = "a node reboots in its turn",
    Reverted = "the cluster reverts a change",
    TrialReplaced = "a correction replaces a trial",
    NodeJobsRace = "two commands submit a job to the node service at once",
    NodeJobUndone = "the node service takes a change back",
    NodeJobStuck = "the node service reports its job as stuck",
    ResetInNodeJob = "a node is reset during a job of the node service",
    StartWithTwoKeys = "a node service starts while the key is replaced",
    TurnAwaited = "a restart waits for a job in the CIB",
    SbdRestarted = "a node restarts with other settings of sbd",
    WitnessChanged = "the witness is added or removed",
    LostNodeRemoved = "a node is removed in its absence",
    NodeJoined = "a host joins the cluster",
    // Only runs with slow agents reach the states from here on.
    RecoveryPasses = "the service starts during a slow action of another resource",
    FencingPasses = "a node is fenced during a slow action",
    JoinPasses = "a node joins during a slow action",
    OrderedCrash = "a resource is down while one that it is ordered with has a slow action",
    TwoSlowActions = "two slow actions run at the same time",
}

#[derive(Debug, Default)]
pub struct Coverage {
    runs: BTreeMap<Rare, u64>,
    pub(super) extra: Extra,
}

impl Coverage {
    /// A state counts once in each run.
    pub(super) fn reach(&mut self, state: Rare) {
        self.runs.insert(state, 1);
    }

    pub fn add(&mut self, other: &Coverage) {
        self.extra = self.extra.max(other.extra);
        for (state, runs) in &other.runs {
            *self.runs.entry(*state).or_default() += runs;
        }
    }

    pub fn is_complete(&self) -> bool {
        self.states().all(|(state, _)| self.runs.contains_key(state))
    }

    /// The states that these runs are meant to reach.
    fn states(&self) -> impl Iterator<Item = &(Rare, &str)> {
        ALL.iter().filter(|it| match self.extra {
            Extra::None => it.0 <= Rare::JobOverdue,
            Extra::Jobs => (Rare::JobOverdue..Rare::RecoveryPasses).contains(&it.0),
            Extra::SlowAgents => it.0 >= Rare::RecoveryPasses,
        })
    }
}

impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.states().try_for_each(|(state, text)| match self.runs.get(state) {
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

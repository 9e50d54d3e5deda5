//! Counts the runs that reach each rare state, have each rule in force, and use each exception. A
//! rule about a state that no run reaches tests nothing.

use std::collections::BTreeMap;
use std::fmt;

use super::extra::Extra;
use crate::rule::Rule;

macro_rules! states {
    ($($state:ident = $text:literal,)*) => {
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub(super) enum Rare { $($state,)* }

        const ALL: &[(Rare, &str)] = &[$((Rare::$state, $text),)*];
    };
}

states! {
    ThreeFaults = "three faults last at the same time",
    LastingFault = "a fault lasts for more than 10 s",
    DeadlineInFault = "the deadline for a service passes while such a fault lasts",
    OneOfTwoProtected = "one of two nodes has a fault, and the other must not be fenced",
    Migrated = "a service migrates",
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

/// A case in which a rule is suspended. Declare it next to the rule.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Exception {
    pub rule: Rule,
    pub when: &'static str,
}

#[derive(Debug, Default)]
struct InForce {
    runs: u64,
    rounds: u64,
}

#[derive(Debug, Default)]
pub struct Coverage {
    runs: BTreeMap<Rare, u64>,
    rules: BTreeMap<Rule, InForce>,
    exceptions: BTreeMap<Exception, u64>,
    rounds: u64,
    pub(super) extra: Extra,
}

impl Coverage {
    /// A state counts once in each run.
    pub(super) fn reach(&mut self, state: Rare) {
        self.runs.insert(state, 1);
    }

    pub(super) fn name_rule(&mut self, rule: Rule) {
        self.rules.entry(rule).or_default();
    }

    pub(super) fn count_round(&mut self, in_force: impl IntoIterator<Item = Rule>) {
        self.rounds += 1;
        for rule in in_force {
            let count = self.rules.entry(rule).or_default();
            (count.runs, count.rounds) = (1, count.rounds + 1);
        }
    }

    pub(super) fn use_exception(&mut self, exception: Exception, is_used: bool) {
        *self.exceptions.entry(exception).or_default() |= u64::from(is_used);
    }

    /// Whether a rule has been in force.
    #[cfg(test)]
    pub(super) fn has_applied(&self, rule: Rule) -> bool {
        self.rules.get(&rule).is_some_and(|it| it.runs > 0)
    }

    pub fn add(&mut self, other: &Coverage) {
        self.rounds += other.rounds;
        for (rule, count) in &other.rules {
            let sum = self.rules.entry(*rule).or_default();
            (sum.runs, sum.rounds) = (sum.runs + count.runs, sum.rounds + count.rounds);
        }
        for (exception, runs) in &other.exceptions {
            *self.exceptions.entry(*exception).or_default() += runs;
        }
        self.extra = self.extra.max(other.extra);
        for (state, runs) in &other.runs {
            *self.runs.entry(*state).or_default() += runs;
        }
    }

    pub fn is_complete(&self) -> bool {
        self.states().all(|(state, _)| self.runs.contains_key(state))
            && self.rules.values().all(|it| it.runs > 0)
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
        })?;
        writeln!(f, "\n   runs     time  rule in force")?;
        for (rule, InForce { runs, rounds }) in &self.rules {
            let percent = *rounds as f64 * 100.0 / self.rounds.max(1) as f64;
            match runs {
                0 => writeln!(f, "  NEVER           {rule:?}")?,
                _ => writeln!(f, "{runs:>7}  {percent:>5.1} %  {rule:?}")?,
            }
        }
        writeln!(f, "\n   runs  exception used")?;
        for (Exception { rule, when }, runs) in &self.exceptions {
            writeln!(f, "{runs:>7}  {rule:?}: {when}")?;
        }
        writeln!(f)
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

    #[test]
    fn rules_and_exceptions_are_counted() {
        let (mut run, mut sum) = (Coverage::default(), Coverage::default());
        let exception = Exception { rule: Rule::ServiceDown, when: "it rains" };
        ALL.iter().for_each(|(state, _)| run.reach(*state));
        run.name_rule(Rule::ActiveTwice);
        run.count_round([Rule::ServiceDown]);
        (0..3).for_each(|_| run.count_round([]));
        [true, true, false].into_iter().for_each(|it| run.use_exception(exception, it));
        (0..2).for_each(|_| sum.add(&run));
        let text = sum.to_string();
        assert!(text.contains("  NEVER           ActiveTwice\n      2   25.0 %  ServiceDown\n"));
        assert!(text.contains("      2  ServiceDown: it rains\n"), "{text}");
        assert!(sum.has_applied(Rule::ServiceDown) && !sum.is_complete());
    }
}

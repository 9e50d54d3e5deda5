//! The rules that a simulated cluster must keep. The README gives their limits.

use std::fmt;

use base::Time;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Rule {
    /// A primitive is active on two nodes.
    ActiveTwice,
    /// A lost node's resource is started before the node is known to be off.
    StartedUnfenced,
    /// A node is fenced again without a new fault.
    FencedTwice,
    /// A node without quorum keeps running resources.
    RunsWithoutQuorum,
    /// An acknowledged change of the configuration is gone.
    ChangeLost,
    /// An action runs on a resource that no change affected.
    RestartedForNothing,
    /// The scheduler runs repeatedly without an external cause.
    TransitionStorm,
    /// A transition waits for a result that is not coming.
    TransitionStuck,
    /// The cluster does not react to the crash of a monitored resource.
    NotRecovered,
    /// Two processes receive two messages in different orders, or one misses a message unnoticed.
    OrderDiffers,
    /// A process has a wrong list of its group's members.
    GroupUntrue,
    /// A partition has quorum without the votes, or two have it.
    QuorumUntrue,
    /// Two members of an idle cluster have different CIBs.
    CibsDiffer,
    /// Two nodes that can act hold conflicting locks.
    LockedTwice,
    /// A core panics, rejects a peer's message, or breaks one of its own invariants.
    DaemonCrashed,
    /// Fencing reports success while the target still runs a resource.
    FencedAlive,
    /// A node of a healthy majority is fenced or excluded.
    HealthyFenced,
    /// A minority fences a node of a healthy majority.
    MajorityFenced,
    /// A fenced node fences the survivor before it has rejoined.
    SurvivorFenced,
    /// A service stays down although a partition could run it.
    ServiceDown,
    /// A service stays down because a node is excluded.
    ExclusionHarms,
    /// Two actions that a constraint orders overlap or swap.
    OrderBroken,
    /// In an idle cluster, a service is not on the node of the one that it is colocated with.
    ColocationBroken,
    /// A recovery waits for a slow action on which it does not depend.
    RecoveryWaits,
    /// An action repeats without a delay.
    ActionRepeats,
    /// A job neither ends nor is reported as stuck.
    JobStuck,
    /// What a job has changed is there without the job.
    JobLost,
    /// After a job, the nodes have different results, or files that do not fit the result.
    NodesDiffer,
    /// A revert stops a service that would have kept running.
    RevertHarms,
    /// The status reassures while a service stays down.
    StatusUntrue,
    /// A service stays down, and no alert says so.
    AlertMissing,
    /// A command fences a node, stops a service or costs quorum, and its plan did not say so.
    PlanUntrue,
    /// An automatic behaviour does not act, or acts late.
    MustAct(Behaviour),
    /// An automatic behaviour acts without its cause, or before its time.
    MayAct(Behaviour),
}

/// What Quorate does by itself. The rules for concurrent transitions are `RecoveryWaits` and
/// `OrderBroken`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Behaviour {
    EarlyMonitor,
    SecondCopy,
    DeathReport,
    Exclusion,
    SilentDc,
    HungDaemon,
    WatchdogWait,
    WitnessLease,
    Drain,
    Revert,
}

/// A violated invariant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    pub rule: Rule,
    /// In virtual time.
    pub at: Time,
    pub what: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.3} s: {:?}: {}", self.at.as_millis() as f64 / 1000.0, self.rule, self.what)
    }
}

//! Each automatic behaviour has two rules: when it must act, and when it may. Those for concurrent
//! transitions are in `slow_agents`, and those for the drain and the revert in `cib_jobs`.

mod death_report;
mod early_monitor;
mod exclusion;
mod hung_daemon;
mod second_copy;
mod silent_dc;
mod watchdog_wait;
mod witness_lease;

use base::Time;

use super::cluster::{Cluster, Event};
use super::facts::{Facts, Nodes};
use super::faults::Planned;
use super::past::Past;

/// What the judge knows in one round.
pub(super) struct Round<'a> {
    pub facts: &'a Facts,
    pub past: &'a Past,
    /// The faults that last.
    pub active: &'a [Planned],
    /// The last start or end of a fault that may do harm.
    pub disturbed: Time,
    /// The ring that has dealt with all faults so far.
    pub calm: Option<&'a Nodes>,
}

/// The rules of one behaviour.
pub(super) trait Rules {
    /// Called just before a fault starts.
    fn on_fault(&mut self, _cluster: &mut Cluster, _planned: &Planned) {}

    fn on_event(&mut self, _cluster: &mut Cluster, _at: usize, _event: &Event) {}

    /// Called twice in each second, and when a fault starts or ends.
    fn on_round(&mut self, _cluster: &mut Cluster, _round: &Round<'_>) {}
}

pub(super) fn all() -> Vec<Box<dyn Rules>> {
    vec![
        Box::<early_monitor::EarlyMonitor>::default(),
        Box::<second_copy::SecondCopy>::default(),
        Box::<death_report::DeathReport>::default(),
        Box::<exclusion::Exclusion>::default(),
        Box::<silent_dc::SilentDc>::default(),
        Box::<hung_daemon::HungDaemon>::default(),
        Box::<watchdog_wait::WatchdogWait>::default(),
        Box::<witness_lease::WitnessLease>::default(),
    ]
}

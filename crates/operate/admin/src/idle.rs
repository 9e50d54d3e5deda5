//! Decides whether the cluster is idle. [`wait_idle`](crate::wait_idle) does the I/O.
//!
//! The DC must say so, and a run of the scheduler must leave no action. Neither is enough alone: an
//! idle DC may not have received a change yet, and some actions that a client's scheduler plans are
//! never executed. If the two disagree for long enough, the DC is right.

use std::time::Duration;

use base::Time;
use cib::CibVersion;
use cib::settings::{TRANSITION_DELAY, Values};
use pacemaker_client::controld::QUORUM_DELAY;
use xml::Element;

/// How long the DC may need to react to a change, in addition to `transition-delay`. A client
/// does not know whether that change was the return of quorum, to which the DC reacts late.
const REACTION_TIME: Duration = QUORUM_DELAY.saturating_add(Duration::from_millis(1500));

/// What the DC says about itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DcState {
    Idle,
    Busy,
    /// The cluster has no DC, or it has not answered.
    Unknown,
    /// The CIB is a file, or that of another host. The scheduler decides alone.
    NotAsked,
}

#[derive(Clone, Debug)]
pub struct Idle {
    reaction_time: Duration,
    /// Since when the DC has been idle with this CIB.
    dc_since: Option<(CibVersion, Time)>,
    since: Option<Time>,
}

impl Default for Idle {
    fn default() -> Idle {
        Idle::with_reaction_time(REACTION_TIME)
    }
}

impl Idle {
    pub fn with_reaction_time(reaction_time: Duration) -> Idle {
        Idle { reaction_time, dc_since: None, since: None }
    }

    /// Returns for how long the cluster has been idle. `has_actions` is the scheduler's result for
    /// `cib`.
    pub fn observe(
        &mut self,
        now: Time,
        dc: DcState,
        cib: &Element,
        has_actions: bool,
    ) -> Option<Duration> {
        let version = CibVersion { num_updates: 0, ..CibVersion::of(cib) };
        let earlier = self.dc_since.filter(|it| it.0 == version);
        self.dc_since =
            (dc == DcState::Idle && has_actions).then(|| earlier.unwrap_or((version, now)));
        let is_dc_right = (self.dc_since)
            .is_some_and(|it| now.since(it.1) >= self.reaction_time + transition_delay(cib));
        let is_quiet = dc != DcState::Unknown && (!has_actions || is_dc_right);
        // Empty transitions, as after each update of an attribute, do not restart the time.
        self.since = is_quiet.then(|| self.since.unwrap_or(now));
        self.since.filter(|_| dc != DcState::Busy).map(|since| now.since(since))
    }
}

fn transition_delay(cib: &Element) -> Duration {
    let options = cib.at(&["configuration", "crm_config"]);
    options.map(|it| Values::without_rules(it).get(&TRANSITION_DELAY)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use DcState::{Busy, Idle as Rests, NotAsked, Unknown};

    use super::*;

    /// One observation in each second, with the epoch. Returns the idle seconds, or `-`.
    fn observed(delay: &str, all: &[(DcState, bool, u32)]) -> String {
        let mut idle = Idle::default();
        let each = (0..).zip(all).map(|(second, (dc, has_actions, epoch))| {
            let cib = xml::parse(&format!(
                "<cib epoch='{epoch}'><configuration><crm_config><cluster_property_set id='s'>\
                 <nvpair id='p' name='transition-delay' value='{delay}'/></cluster_property_set>\
                 </crm_config></configuration></cib>"
            ));
            let now = Time::from_millis(second * 1000);
            let time = idle.observe(now, *dc, &cib.unwrap(), *has_actions);
            time.map_or("-".into(), |it| it.as_secs().to_string())
        });
        each.collect()
    }

    #[test]
    fn the_dc_must_be_idle() {
        let states = [Rests, Busy, Rests, Unknown, Rests].map(|dc| (dc, false, 1));
        assert_eq!(observed("0", &states), "0-2-0");
    }

    #[test]
    fn a_dc_that_has_had_time_to_react_overrules_the_scheduler() {
        let epochs = [1, 1, 1, 1, 1, 1, 1, 1, 1, 2];
        assert_eq!(observed("0", &epochs.map(|epoch| (Rests, true, epoch))), "-------01-");
        assert_eq!(observed("2s", &[(Rests, true, 1); 10]), "---------0");
        assert_eq!(observed("0", &[false, false, true].map(|has| (Rests, has, 1))), "01-");
        assert_eq!(observed("0", &[(NotAsked, true, 1); 9]), "---------");
    }
}

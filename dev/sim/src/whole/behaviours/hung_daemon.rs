//! The rules for the restart of a daemon that answers no health check.
//!
//! Source: `docs/reference.md`, "Busy daemons".

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;
use pacemaker::pacemakerd::Daemon;

use super::Round;
use crate::rule::{Behaviour, Rule};
use crate::stack::host::Ailment;
use crate::whole::cluster::{Cluster, Event};
use crate::whole::coverage::Exception;
use crate::whole::mix::seconds;

const MUST: Rule = Rule::MustAct(Behaviour::HungDaemon);
const MAY: Rule = Rule::MayAct(Behaviour::HungDaemon);

/// What the intervals of the checks may add.
const LATE_MAX: Duration = seconds(20);

const STOPPING: Exception =
    Exception { rule: MUST, when: "a daemon hangs while Pacemaker stops on its node" };

struct Case {
    ailment: Ailment,
    since: Time,
    /// Since when its pacemakerd has run without a break.
    watched: Time,
}

impl Case {
    fn limit(&self) -> Option<Duration> {
        match self.ailment {
            Ailment::Busy => None,
            Ailment::Blocked => Some(seconds(40)),
            Ailment::Spinning => Some(seconds(240)),
        }
    }
}

#[derive(Default)]
pub(super) struct HungDaemon {
    cases: BTreeMap<(usize, Daemon), Case>,
}

impl super::Rules for HungDaemon {
    fn on_event(&mut self, cluster: &mut Cluster, at: usize, event: &Event) {
        let Event::KillsDaemon(daemon) = *event else { return };
        let (now, name) = (cluster.now(), daemon.name());
        let state = match self.cases.remove(&(at, daemon)) {
            Some(it) if it.limit().is_some_and(|limit| now.since(it.since) >= limit) => return,
            Some(it) => format!("{:?} for {} s", it.ailment, now.since(it.since).as_secs()),
            None => "well".into(),
        };
        cluster.found.report(MAY, format!("n{} kills {name}, which has been {state}", at + 1));
    }

    fn on_round(&mut self, cluster: &mut Cluster, _round: &Round<'_>) {
        let now = cluster.now();
        self.cases
            .retain(|(at, daemon), it| cluster.hosts[*at].ailment(*daemon) == Some(it.ailment));
        for (at, host) in cluster.hosts.iter().enumerate() {
            for (&daemon, &ailment) in host.daemons.iter().flat_map(|it| &it.ailments) {
                self.cases.entry((at, daemon)).or_insert(Case {
                    ailment,
                    since: now,
                    watched: now,
                });
            }
        }
        cluster.found.applies(MAY, !self.cases.is_empty());
        cluster.found.applies(MUST, false);
        for (&(at, daemon), case) in &mut self.cases {
            let (Some(limit), machine) = (case.limit(), &cluster.machines[at]) else { continue };
            let is_stopping = machine.pacemakerd.as_ref().is_some_and(|it| it.is_stopping());
            let runs = machine.is_awake() && cluster.hosts[at].frozen_until <= now;
            let is_watched = runs && !cluster.found.excuses(STOPPING, is_stopping);
            if !cluster.found.applies(MUST, is_watched) {
                case.watched = now;
            } else if now.since(case.watched) > limit + LATE_MAX {
                let what = format!("n{} does not restart the hung {}", at + 1, daemon.name());
                cluster.found.report(MUST, what);
            }
        }
    }
}

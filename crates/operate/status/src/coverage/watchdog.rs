//! Whether its watchdog would reset a node, and on which nodes the watchdog timeout stops
//! Pacemaker.

use std::collections::BTreeMap;

use cib::fencing::Parameters;
use cib::fencing::sbd_flaw::{self, Flaw};
use cib::fencing::watchdog::{AGENT, ATTRIBUTE, DEVICE, Sbd};
use cib::settings::{FENCING_WATCHDOG_TIMEOUT, Timeout};
use scheduler::Input;
use scheduler::ids::NodeIx;

use super::{Effect, Known, Means, Obstacle, Risk, Users, is_member};
use crate::View;

pub(super) fn flaw_of(view: &View, node: NodeIx) -> Option<Flaw> {
    view.sched.nodes[node].attrs.get(sbd_flaw::ATTRIBUTE).map(|code| Flaw::parse(code))
}

pub(super) struct Watchdog<'a> {
    view: &'a View,
    timeout_ms: i64,
    /// The parameters of the resource that lists the participating nodes; `None`: all take part.
    participants: Option<Parameters>,
    published: BTreeMap<NodeIx, Sbd>,
}

impl<'a> Watchdog<'a> {
    pub(super) fn of(view: &'a View, input: Input, known: &Known) -> Watchdog<'a> {
        let sched = &view.sched;
        let Timeout(timeout_ms) =
            scheduler::rules::options(&view.cib, input).get(&FENCING_WATCHDOG_TIMEOUT);
        let resource = sched.find_resource(DEVICE).filter(|rsc| sched.agent(*rsc).2 == AGENT);
        let participants = resource
            .map(|rsc| Parameters::parse(sched.params(rsc, None).iter()))
            .filter(|it| it.hosts().is_some_and(|mut hosts| hosts.next().is_some()));
        let state = |node: NodeIx| {
            let n = &sched.nodes[node];
            let observed = known.sbd.as_ref().filter(|(name, _)| n.name == name.as_str());
            let published = n.attrs.get(ATTRIBUTE).map(|text| Sbd::parse(text));
            Some((node, published.or_else(|| Some(observed?.1.clone()))?))
        };
        let published = sched.node_order.iter().copied().filter_map(state).collect();
        Watchdog { view, timeout_ms, participants, published }
    }

    pub(super) fn published(&self, node: NodeIx) -> Option<&Sbd> {
        self.published.get(&node)
    }

    /// Pacemaker and Quorate 0.2.0 publish nothing, but their DC records its own state in
    /// `have-watchdog`. If nothing else is known, that is the best guess for all nodes.
    fn sbd(&self, node: NodeIx) -> Option<&Sbd> {
        let sched = &self.view.sched;
        let is_described = match sched.dc {
            Some(dc) => dc == node,
            None => self.published.is_empty() && self.participants.is_none(),
        };
        let is_absent = is_described && is_member(self.view, node) && !sched.options.have_watchdog;
        self.published(node).or(is_absent.then_some(&Sbd::Absent))
    }

    fn takes_part(&self, node: NodeIx) -> bool {
        self.participants.as_ref().is_none_or(|it| it.lists(&self.view.sched.nodes[node].name))
    }

    /// `None` if nothing suggests that a watchdog is meant to fence the node.
    pub(super) fn means(&self, target: NodeIx, users: &Users) -> Option<Means> {
        let (sbd, flaw) = (self.sbd(target), flaw_of(self.view, target));
        let effect = match sbd {
            Some(Sbd::Runs(_)) if self.timeout_ms == 0 => Err(Obstacle::NoWatchdogTimeout),
            _ if self.timeout_ms == 0 => return None,
            _ if !self.takes_part(target) => Err(Obstacle::NotListed),
            _ if flaw.as_ref().is_some_and(Flaw::is_certain) => Err(Obstacle::FlawedSbd),
            None => Ok(Effect::Watchdog { sbd_runs: false }),
            Some(Sbd::Absent) => Err(Obstacle::NoSbd),
            Some(Sbd::Runs(own)) => {
                // With a negative timeout, each node derives the wait from its own sbd.
                let is_hasty = |user: &NodeIx| match self.sbd(*user) {
                    Some(Sbd::Runs(other)) => other.wait_ms(self.timeout_ms) < own.ms_or_default(),
                    _ => (1..own.ms_or_default()).contains(&self.timeout_ms),
                };
                match users.all.iter().any(is_hasty) {
                    true => Err(Obstacle::WaitTooShort),
                    false => Ok(Effect::Watchdog { sbd_runs: flaw.is_none() }),
                }
            }
        };
        Some(Means { id: DEVICE.to_owned(), effect })
    }

    pub(super) fn flaws(&self) -> impl Iterator<Item = Risk> {
        let view = self.view;
        view.sched.node_order.iter().filter_map(move |node| {
            let flaw = flaw_of(view, *node)?;
            Some(Risk::FlawedSbd { node: view.sched.nodes[*node].name.to_string(), flaw })
        })
    }

    /// The nodes whose daemons exit. They do so even if fencing is disabled.
    pub(super) fn failures(&self) -> Vec<Risk> {
        let sched = &self.view.sched;
        let failure = |node: NodeIx| {
            let error = self.sbd(node)?.effective_timeout_ms(self.timeout_ms).err()?;
            Some(Risk::DaemonsStop { node: sched.nodes[node].name.to_string(), error })
        };
        let nodes = sched.node_order.iter().copied();
        nodes.filter(|node| self.takes_part(*node)).filter_map(failure).collect()
    }
}

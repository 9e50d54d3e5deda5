//! Assigns each step of a decision to the incident that it reacts to. One decision can serve several
//! incidents, and can begin one.

use std::collections::BTreeMap;

use events::{Event, Provision, Ran, Step};
use scheduler::text::base_id;

use super::case::Case;
use super::{GAP_MS, Tracker};
use crate::incident::{FailureKind, cause, text};

fn id_of(step: &Step) -> Option<&str> {
    step.resource.as_deref().map(base_id)
}

/// The node on which the step ends what the resource provides.
fn node_left(step: &Step) -> Option<&String> {
    let ends =
        matches!(step.action.as_str(), "stop" | "move" | "demote") && !text::is_blocked(step);
    step.from.as_ref().or(step.node.as_ref()).filter(|_| ends)
}

impl Tracker {
    pub(super) fn on_decision(&mut self, event: &Event, now: i64, steps: &[Step], ran: &[Ran]) {
        self.decisions += 1;
        let reason =
            |it: &Step| Some((it.node.clone()?, (it.reason.clone()?, cause::quote(event))));
        self.reasons = steps.iter().filter(|it| it.action == "fence").filter_map(reason).collect();
        for Ran { resource, service, .. } in ran {
            // A DC of an earlier release names no group, so a known one stays.
            self.groups.0.extend(service.clone().map(|it| (resource.clone(), it)));
        }
        let mut active = self.recovering(now);
        let latest = self.latest_owner(steps, now);
        active.retain(|at| Some(*at) != latest);
        active.splice(0..0, latest);
        // A DC that hung reacts late.
        let recovered = steps.iter().filter(|it| it.action == "recover").filter_map(id_of);
        let late = Vec::from_iter(recovered.filter_map(|id| self.find(|it| it.is_unanswered(id))));
        active.extend(late);
        self.note_ran(ran, &active);
        let mut owners = Vec::from_iter(steps.iter().map(|it| self.owner_of(it, ran, &active)));
        let begun = self.begin_interruptions(event, now, (steps, ran), &mut owners);
        self.assign_followers(steps, &mut owners, begun.or(active.first().copied()));
        let mut shares: BTreeMap<usize, Vec<&Step>> = BTreeMap::new();
        for (step, owner) in steps.iter().zip(owners) {
            let down_in = || self.services.get(id_of(step)?)?.down_in;
            match (owner, down_in()) {
                (Some(at), _) => shares.entry(at).or_default().push(step),
                // A later transition may promote or start what an incident has left down.
                (None, Some(at)) => self.cases[at].add_step(step),
                (None, None) => {}
            }
        }
        if matches!(event.data, events::EventData::Decision { omitted: 0, .. }) {
            let others = active.iter().filter(|at| !shares.contains_key(at));
            others.for_each(|at| self.cases[*at].note_no_steps());
        }
        for (at, steps) in shares {
            self.cases[at].decide(event, now, &steps);
            for (step, id) in steps.iter().filter_map(|it| Some((it, id_of(it)?))) {
                self.apply_failures(at, id);
                let has_run = ran.iter().any(|it| it.resource == id && !it.nodes.is_empty());
                if !has_run && matches!(step.action.as_str(), "start" | "promote") {
                    self.apply_reset(at, id);
                }
            }
        }
    }

    /// The incident with the latest failure, if the cluster is reacting to it. A loss of quorum
    /// becomes one when it stops a resource.
    fn latest_owner(&mut self, steps: &[Step], now: i64) -> Option<usize> {
        let lacks_quorum = |it: &Step| {
            it.action == "stop" && it.reason.as_deref().is_some_and(|it| it.contains("quorum"))
        };
        let current = self.current.filter(|at| self.cases[*at].is_recovering(now));
        let stops =
            |(at, _): &mut (i64, Event)| now - *at <= GAP_MS && steps.iter().any(lacks_quorum);
        let Some((at, event)) = self.quorum_loss.take_if(stops) else { return current };
        let case = self.enter(current, &event, at);
        self.cases[case].add_failure(FailureKind::NoQuorum, &event, at);
        Some(case)
    }

    /// Updates where the resources of a decision ran.
    fn note_ran(&mut self, ran: &[Ran], active: &[usize]) {
        for Ran { resource, nodes, provision, .. } in ran {
            let service = self.services.entry(resource.clone()).or_default();
            // Until now, a start of an unpromoted instance counted.
            if std::mem::replace(&mut service.provision, *provision) != *provision {
                service.serving.clear();
            }
            // The journal may lack the end of a service, as when all nodes were fenced.
            if !nodes.is_empty() {
                service.serving.retain(|it| nodes.contains(it));
            }
            let is_failed = |node: &str| active.iter().any(|at| self.cases[*at].has_node(node));
            let nodes = nodes.iter().filter(|it| !self.absent.contains_key(*it) || is_failed(it));
            let nodes = Vec::from_iter(nodes).into_iter();
            match service.down_in {
                None => service.serving.extend(nodes.cloned()),
                // The journal may not reach back to the start of a clone's other instances.
                Some(at)
                    if self.cases[at].steps.is_empty() && !self.cases[at].nodes_down.is_empty() =>
                {
                    let case = &mut self.cases[at];
                    let others = nodes.filter(|it| case.failure_of(resource, it).is_none());
                    service.serving.extend(others.cloned());
                    if !service.serving.is_empty() {
                        case.outages.remove(resource);
                        (service.down_in, service.down_since) = (None, None);
                    }
                }
                Some(_) => {}
            }
        }
    }

    /// The `active` incident with a failure that requires this step.
    fn owner_of(&self, step: &Step, ran: &[Ran], active: &[usize]) -> Option<usize> {
        let find =
            |fits: &dyn Fn(&Case) -> bool| active.iter().copied().find(|at| fits(&self.cases[*at]));
        let Some(id) = id_of(step) else {
            let node = step.node.as_deref()?;
            return find(&|it| it.has_node(node)).or_else(|| find(&|it| it.has_failure_on(node)));
        };
        let nodes = || ran.iter().filter(|it| it.resource == id).flat_map(|it| &it.nodes);
        let down_in = self.services.get(id).and_then(|it| it.down_in);
        down_in
            .filter(|at| active.contains(at))
            .or_else(|| find(&|it| it.has_failed(self.groups.name(id))))
            .or_else(|| find(&|it| nodes().any(|node| it.is_down(node))))
            .or_else(|| find(&|it| it.is_pending(id)))
    }

    /// Begins an incident for each service that goes down without a failure or an order. Returns the
    /// first.
    fn begin_interruptions(
        &mut self,
        event: &Event,
        now: i64,
        (steps, ran): (&[Step], &[Ran]),
        owners: &mut [Option<usize>],
    ) -> Option<usize> {
        let mut begun: Vec<(String, usize)> = Vec::new();
        for (step, owner) in steps.iter().zip(owners).filter(|it| it.1.is_none()) {
            let (Some(id), Some(node)) = (id_of(step), node_left(step)) else { continue };
            let Some(ran) = ran.iter().find(|it| it.resource == id) else { continue };
            let Some(cause) = ran.cause else { continue };
            let left = || steps.iter().filter(|it| id_of(it) == Some(id)).filter_map(node_left);
            let goes_down = ran.provision != Provision::FenceDevice
                && ran.nodes.contains(node)
                && ran.nodes.iter().all(|node| left().any(|it| it == node));
            let name = self.groups.name(id).to_owned();
            *owner = begun.iter().find(|it| it.0 == name).map(|it| it.1);
            if owner.is_none() && goes_down && !self.orders.includes(event, step, cause, now) {
                let at = self.enter(None, event, now);
                self.cases[at].add_interruption((step, node), self.groups.0.get(id), cause, now);
                begun.push((name, at));
                *owner = Some(at);
            }
        }
        begun.first().map(|it| it.1)
    }

    /// Assigns the other steps: to the incident of another part of their service, to that of the
    /// resource that their reason names, or else to `latest`.
    fn assign_followers(
        &self,
        steps: &[Step],
        owners: &mut [Option<usize>],
        latest: Option<usize>,
    ) {
        let name = |step| id_of(step).map(|id| self.groups.name(id));
        let known = steps.iter().zip(&*owners).filter_map(|(step, at)| Some((name(step)?, (*at)?)));
        let mut known = BTreeMap::from_iter(known);
        // A resource can follow one that follows another.
        loop {
            let count = known.len();
            for (step, owner) in steps.iter().zip(&mut *owners).filter(|it| it.1.is_none()) {
                let Some(own) = name(step) else { continue };
                let words = step.reason.iter().flat_map(|it| it.split([' ', ';']));
                let mut names =
                    [own].into_iter().chain(words.map(|it| self.groups.name(base_id(it))));
                *owner = names.find_map(|it| known.get(it).copied());
                known.extend(owner.map(|at| (own, at)));
            }
            if known.len() == count {
                break;
            }
        }
        for (step, owner) in steps.iter().zip(owners).filter(|it| it.1.is_none()) {
            // An attempt to start what another incident has left down belongs to that one.
            let down_in = id_of(step).and_then(|id| self.services.get(id)?.down_in);
            *owner = latest.filter(|_| down_in.is_none());
        }
    }
}

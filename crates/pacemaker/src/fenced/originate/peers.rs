//! Handles fencers that join or leave while operations are pending.

use std::collections::BTreeMap;

use agents::Outcome;
use agents::judge::ExecStatus;
use base::Now;
use base::log::Priority;
use xml::Element;

use super::super::core::{Core, ReplyTo};
use super::super::execute::{Job, Purpose};
use super::super::operation::{Operation, Role};

/// What the loss of a peer means for an operation.
enum Loss {
    /// The set of candidates for the step changed.
    Offers,
    /// It was executing the current step.
    Executor,
    /// It was the originator of an operation that local requests may wait for.
    Leader,
    /// The request to fence this node was relayed to it.
    Deputy,
}

impl Core {
    /// Marks rejoined targets, which a pending operation may already have rebooted.
    pub(in crate::fenced) fn peers_came_back(&mut self, before: &BTreeMap<String, u32>) {
        let peers = &self.peers;
        let is_back = |target: &str| {
            peers.keys().any(|peer| peer.eq_ignore_ascii_case(target) && !before.contains_key(peer))
        };
        if peers.keys().any(|peer| !before.contains_key(peer)) {
            self.down.somebody_came();
        }
        for op in self.operations.values_mut().filter(|op| !op.state.is_final()) {
            if is_back(&op.target) {
                op.target_is_back = true;
                op.struck_last = false;
            }
        }
        for job in self.jobs.values_mut() {
            // While partitioned from the originator, we cannot see the target rejoin there.
            let is_apart = matches!(&job.purpose,
                Purpose::Action { to: ReplyTo::Peer(leader), .. } if !peers.contains_key(leader));
            job.target_is_back |= is_apart || job.target.as_deref().is_some_and(is_back);
        }
    }

    /// Sends pending operations to new peers, which would otherwise fence the same targets again.
    pub(in crate::fenced) fn tell_newcomers(&mut self, before: &BTreeMap<String, u32>) {
        if self.peers.keys().all(|peer| before.contains_key(peer) || *peer == self.own) {
            return;
        }
        let is_led = |op: &&Operation| !op.state.is_final() && matches!(op.role, Role::Leader(_));
        let led: Vec<String> =
            self.operations.values().filter(is_led).map(|op| op.id.clone()).collect();
        if !led.is_empty() {
            self.share_history(Some(&led));
        }
    }

    /// Records a peer's incarnation. If it is unchanged since an agent started fencing the peer,
    /// the peer has not been powered off yet.
    pub(in crate::fenced) fn on_hello(&mut self, from: &str, message: &Element) {
        let before = self.lives.of(from).cloned();
        self.lives.heard(from, message);
        let Some(life) = self.lives.of(from) else { return };
        if before.as_ref() == Some(life) {
            // It is still coordinating its operations.
            for op in self.operations.values_mut().filter(|op| op.originator == from) {
                if let Role::Follower { orphaned, .. } = &mut op.role {
                    *orphaned = None;
                }
            }
        }
        for job in self.jobs.values_mut() {
            let is_target = job.target.as_deref().is_some_and(|job| job.eq_ignore_ascii_case(from));
            if is_target && job.target_life.as_ref() == Some(life) {
                job.target_is_back = false;
            }
        }
    }

    /// Drops the queued jobs of lost originators. The next originator requests them again, and the
    /// target would be fenced twice.
    fn drop_orders_of_the_lost(&mut self) {
        let is_lost = |job: &Job| match &job.purpose {
            Purpose::Action { to: ReplyTo::Peer(leader), .. } => {
                !job.has_begun() && !self.peers.contains_key(leader)
            }
            Purpose::Action { .. } | Purpose::Check { .. } => false,
        };
        let orders: Vec<u64> =
            self.jobs.iter().filter(|(_, job)| is_lost(job)).map(|(number, _)| *number).collect();
        for number in orders {
            let Some(job) = self.jobs.remove(&number) else { continue };
            let text = format!(
                "Not beginning '{}' targeting {} using {}: who leads it is lost",
                job.action,
                job.target.as_deref().unwrap_or("nobody"),
                job.device
            );
            self.log(Priority::Notice, text);
        }
    }

    pub(in crate::fenced) fn peers_changed(&mut self, now: Now) {
        self.drop_orders_of_the_lost();
        let peers = &self.peers;
        let mut losses = Vec::new();
        for op in self.operations.values_mut().filter(|op| !op.state.is_final()) {
            let loss = match &mut op.role {
                Role::Leader(lead) => {
                    let lost_executor = lead.keep_peers(|peer| peers.contains_key(peer));
                    if lost_executor { Loss::Executor } else { Loss::Offers }
                }
                Role::Follower { orphaned: orphaned @ None, .. }
                    if !peers.contains_key(&op.originator) =>
                {
                    // A running step may still succeed; its executor then broadcasts the result.
                    *orphaned = Some(now.mono);
                    Loss::Leader
                }
                Role::HandedOn { to, .. } if !peers.contains_key(to) => Loss::Deputy,
                _ => continue,
            };
            losses.push((op.id.clone(), loss));
        }
        for (id, loss) in losses {
            match loss {
                Loss::Offers => self.advance(now, &id),
                Loss::Executor => {
                    let outcome = Outcome::new(1, ExecStatus::NotConnected)
                        .because("Peer was lost while it was fencing");
                    self.step_ended(now, &id, outcome, true);
                }
                Loss::Leader => self.twins_lead(now, &id),
                Loss::Deputy => self.lead_after_all(now, &id),
            }
        }
    }

    /// Restarts the requests that were merged into an operation whose originator is lost.
    fn twins_lead(&mut self, now: Now, lost: &str) {
        let is_twin = |op: &&Operation| matches!(&op.role, Role::Twin { of, .. } if of == lost);
        let twins: Vec<String> =
            self.operations.values().filter(is_twin).map(|op| op.id.clone()).collect();
        let Some((first, others)) = twins.split_first() else { return };
        // One request takes over, and the others are merged into it.
        for op in self.operations.values_mut().filter(|op| others.contains(&op.id)) {
            if let Role::Twin { of, .. } = &mut op.role {
                first.clone_into(of);
            }
        }
        self.lead_after_all(now, first);
    }

    /// Becomes the originator of a relayed or merged request.
    fn lead_after_all(&mut self, now: Now, id: &str) {
        let Some(op) = self.operations.get(id) else { return };
        let (Role::Twin { request, .. } | Role::HandedOn { request, .. }) = &op.role else {
            return;
        };
        let request = request.clone();
        if !self.hand_on(now, id, &request) {
            self.lead(now, id, &request, None);
        }
    }
}

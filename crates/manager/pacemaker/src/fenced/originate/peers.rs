//! Handles fencers that join or leave while operations are pending.

use std::collections::{BTreeMap, BTreeSet};

use agents::Outcome;
use agents::exit_status::ExecStatus;
use base::Now;
use base::log::Priority;
use xml::Element;

use super::super::core::{Core, ReplyTo};
use super::super::execute::{Job, Purpose};
use super::super::operation::{Operation, Role};
use super::super::plan::StepState;
use super::super::watchdog::not_reset;

/// What the loss of a peer means for an operation.
enum Loss {
    /// The set of peers that can execute the step may have changed.
    Candidates,
    /// The peer was executing the current step.
    Executor,
    /// The peer was the originator of an operation that local requests may wait for.
    Originator,
    /// The request to fence this node was relayed to the peer.
    RelayPeer,
}

impl Core {
    /// Marks rejoined targets, which a pending operation may already have rebooted.
    pub(in crate::fenced) fn mark_rejoined_targets(&mut self, before: &BTreeMap<String, u32>) {
        let peers = &self.peers;
        let is_back = |target: &str| {
            peers.keys().any(|peer| peer.eq_ignore_ascii_case(target) && !before.contains_key(peer))
        };
        if peers.keys().any(|peer| !before.contains_key(peer)) {
            self.down.peer_joined();
        }
        for op in self.operations.values_mut().filter(|op| !op.state.is_final()) {
            if is_back(&op.target) {
                op.target_is_back = true;
                op.off_after_rejoin = false;
            }
        }
        for job in self.jobs.values_mut() {
            // While partitioned from the originator, we cannot see the target rejoin there.
            let is_partitioned = matches!(&job.purpose,
                Purpose::Action { to: ReplyTo::Peer(originator), .. } if !peers.contains_key(originator));
            job.target_is_back |= is_partitioned || job.target.as_deref().is_some_and(is_back);
        }
    }

    /// A watchdog resets a node only if it stays without quorum for the whole wait. A peer that
    /// joins or leaves may have shared a quorum with the target, so the wait starts again.
    pub(in crate::fenced) fn review_watchdog_waits(
        &mut self,
        now: Now,
        before: &BTreeMap<String, u32>,
    ) {
        let mut waits = Vec::new();
        for op in self.operations.values().filter(|op| !op.state.is_final()) {
            if let Role::Originator(plan) = &op.role
                && let StepState::Watchdog { peer, .. } = &plan.step_state
            {
                waits.push((op.id.clone(), op.target.clone(), op.target_is_back, peer.clone()));
            }
        }
        for (id, target, was_back, asked) in waits {
            let is_other = |peer: &&String| !peer.eq_ignore_ascii_case(&target);
            let have_others_changed =
                !self.peers.keys().filter(is_other).eq(before.keys().filter(is_other));
            let is_here = self.peer_named(&target).is_some();
            if is_here && asked.is_none() {
                self.announce(&id, not_reset(&target));
            } else if !is_here && (have_others_changed || was_back && self.peers != *before) {
                self.await_watchdog(now, &id, asked.as_deref());
            }
        }
    }

    /// A node without a fencer also takes its vote to the target when it leaves the ring, and until it
    /// returns. A node that only joins has not cost this partition its quorum, so a reboot of another
    /// lost node does not delay the result.
    pub(in crate::fenced) fn on_ring(&mut self, now: Now, members: BTreeSet<u32>) {
        let before = std::mem::replace(&mut self.ring, members);
        let mut waits = Vec::new();
        for op in self.operations.values_mut().filter(|op| !op.state.is_final()) {
            let Role::Originator(plan) = &mut op.role else { continue };
            let target = self.names.id_of(&op.target);
            let is_other = |id: &u32| Some(*id) != target;
            plan.has_lost_member |= before.difference(&self.ring).any(is_other);
            plan.has_lost_target |= before.iter().all(is_other) || self.ring.iter().all(is_other);
            if let StepState::Watchdog { peer, .. } = &plan.step_state
                && plan.has_lost_member
                && before.symmetric_difference(&self.ring).any(is_other)
                && self.ring.iter().all(is_other)
            {
                waits.push((op.id.clone(), peer.clone()));
            }
        }
        for (id, asked) in waits {
            self.await_watchdog(now, &id, asked.as_deref());
        }
    }

    pub(super) fn peer_named(&self, node: &str) -> Option<&String> {
        self.peers.keys().find(|peer| peer.eq_ignore_ascii_case(node))
    }

    /// Sends pending operations to new peers, which would otherwise fence the same targets again.
    pub(in crate::fenced) fn sync_new_peers(&mut self, before: &BTreeMap<String, u32>) {
        if self.peers.keys().all(|peer| before.contains_key(peer) || *peer == self.own) {
            return;
        }
        let is_originated_here =
            |op: &&Operation| !op.state.is_final() && matches!(op.role, Role::Originator(_));
        let originated: Vec<String> =
            self.operations.values().filter(is_originated_here).map(|op| op.id.clone()).collect();
        if !originated.is_empty() {
            self.share_history(Some(&originated));
        }
    }

    /// Records a peer's incarnation. If it is unchanged since an agent started fencing the peer,
    /// the peer has not been powered off yet.
    pub(in crate::fenced) fn on_hello(&mut self, from: &str, message: &Element) {
        self.down.forget(from);
        let before = self.incarnations.of(from).cloned();
        let is_peer = |node: &str| self.peers.keys().any(|it| it.eq_ignore_ascii_case(node));
        self.incarnations.record(from, message, is_peer);
        self.store_left_active();
        if self.incarnations.knows_flaws() && self.incarnations.of(from) != before.as_ref() {
            self.send(Some(from), self.hello());
        }
        let Some(incarnation) = self.incarnations.of(from) else { return };
        if before.as_ref() == Some(incarnation) {
            // The peer has not restarted, so it still coordinates its operations.
            for op in self.operations.values_mut().filter(|op| op.originator == from) {
                if let Role::Follower { orphaned, .. } = &mut op.role {
                    *orphaned = None;
                }
            }
        }
        for job in self.jobs.values_mut() {
            let is_target = job.target.as_deref().is_some_and(|job| job.eq_ignore_ascii_case(from));
            if is_target && job.target_incarnation.as_ref() == Some(incarnation) {
                job.target_is_back = false;
            }
        }
    }

    /// Drops the queued jobs of lost originators. The next originator requests them again, so
    /// running them would fence the target twice.
    fn drop_orphaned_jobs(&mut self) {
        let is_lost = |job: &Job| match &job.purpose {
            Purpose::Action { to: ReplyTo::Peer(originator), .. } => {
                !job.has_begun() && !self.peers.contains_key(originator)
            }
            Purpose::Action { .. } | Purpose::Check { .. } => false,
        };
        let orphaned_jobs: Vec<u64> =
            self.jobs.iter().filter(|(_, job)| is_lost(job)).map(|(number, _)| *number).collect();
        for number in orphaned_jobs {
            let Some(job) = self.jobs.remove(&number) else { continue };
            let text = format!(
                "Not starting '{}' targeting {} using {}: the node that coordinated this fencing \
                 left the cluster",
                job.action,
                job.target.as_deref().unwrap_or("no node"),
                job.device
            );
            self.log(Priority::Notice, text);
        }
    }

    pub(in crate::fenced) fn peers_changed(&mut self, now: Now) {
        self.drop_orphaned_jobs();
        let peers = &self.peers;
        let mut losses = Vec::new();
        for op in self.operations.values_mut().filter(|op| !op.state.is_final()) {
            let loss = match &mut op.role {
                Role::Originator(plan) => {
                    let lost_executor = plan.keep_peers(|peer| peers.contains_key(peer));
                    if lost_executor { Loss::Executor } else { Loss::Candidates }
                }
                Role::Follower { orphaned: orphaned @ None, .. }
                    if !peers.contains_key(&op.originator) =>
                {
                    // A running step may still succeed; its executor then broadcasts the result.
                    *orphaned = Some(now.mono);
                    Loss::Originator
                }
                Role::Relayed { to, .. } if !peers.contains_key(to) => Loss::RelayPeer,
                _ => continue,
            };
            losses.push((op.id.clone(), loss));
        }
        for (id, loss) in losses {
            match loss {
                Loss::Candidates => self.advance(now, &id),
                Loss::Executor => {
                    let outcome = Outcome::new(1, ExecStatus::NotConnected).with_reason(
                        "The node that ran the fence device left the cluster before it reported a \
                         result",
                    );
                    self.step_ended(now, &id, outcome, true);
                }
                Loss::Originator => self.restart_duplicates(now, &id),
                Loss::RelayPeer => self.take_over(now, &id),
            }
        }
    }

    /// Restarts the requests that were merged into an operation whose originator is lost.
    fn restart_duplicates(&mut self, now: Now, lost: &str) {
        let is_duplicate =
            |op: &&Operation| matches!(&op.role, Role::Duplicate { of, .. } if of == lost);
        let duplicates: Vec<String> =
            self.operations.values().filter(is_duplicate).map(|op| op.id.clone()).collect();
        let Some((first, others)) = duplicates.split_first() else { return };
        // One request takes over, and the others are merged into it.
        for op in self.operations.values_mut().filter(|op| others.contains(&op.id)) {
            if let Role::Duplicate { of, .. } = &mut op.role {
                first.clone_into(of);
            }
        }
        self.take_over(now, first);
    }

    /// Becomes the originator of a relayed or merged request.
    fn take_over(&mut self, now: Now, id: &str) {
        let Some(op) = self.operations.get(id) else { return };
        let (Role::Duplicate { request, .. } | Role::Relayed { request, .. }) = &op.role else {
            return;
        };
        let request = request.clone();
        if !self.relay(now, id, &request) {
            self.originate(now, id, &request, None);
        }
    }
}

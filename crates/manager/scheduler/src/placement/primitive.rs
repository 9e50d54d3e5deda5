//! Assigning a primitive. Source: `spec/scheduler-placement.md` §3.

use crate::Scheduler;
use crate::ids::{ColIx, NodeIx, RscIx};
use crate::model::{Role, Variant};
use crate::options::NoQuorum;
use crate::score::INFINITY;
use crate::trace::{DecisionKind, Source};

impl Scheduler {
    pub(crate) fn assign_primitive(
        &mut self,
        rsc: RscIx,
        prefer: Option<NodeIx>,
        stop_if_fail: bool,
    ) -> Option<NodeIx> {
        if let Some(parent) = self.cluster.rscs[rsc].parent
            && !self.assignments.is_assigning(parent)
        {
            self.assign(parent, prefer, stop_if_fail);
        }
        if !self.assignments.is_open(rsc) {
            return self.assignments.node(rsc);
        }
        if self.assignments.is_assigning(rsc) {
            return None;
        }
        self.assignments.set_assigning(rsc, true);
        self.apply_colocations(rsc);
        if self.cluster.rscs[rsc].next_role == Role::Stopped {
            self.ban_everywhere(rsc, &Source::ShouldStop);
        } else if self.cluster.rscs[rsc].next_role > self.cluster.rscs[rsc].orig_role
            && !self.cluster.quorate
            && self.cluster.options.no_quorum == NoQuorum::Freeze
        {
            self.cluster.rscs[rsc].next_role = self.cluster.rscs[rsc].orig_role;
        }
        self.show_scores(rsc, "pcmk__primitive_assign");
        if self.cluster.options.fencing && !self.cluster.have_fencing {
            self.cluster.rscs[rsc].managed = false;
        }
        if !self.cluster.rscs[rsc].managed {
            self.cluster.rscs[rsc].next_role = self.cluster.rscs[rsc].orig_role;
            let node = self.cluster.current_node(rsc);
            self.trace_decision(rsc, DecisionKind::Unmanaged, &[], node, node);
            self.assign_to(rsc, node, true, stop_if_fail);
        } else if self.cluster.options.stop_all {
            self.trace_decision(rsc, DecisionKind::StopAll, &[], None, None);
            self.assign_to(rsc, None, true, stop_if_fail);
        } else if self.assignments.is_open(rsc) {
            self.assign_best(rsc, prefer, stop_if_fail);
        }
        self.assignments.set_assigning(rsc, false);
        if self.cluster.rscs[rsc].is_connection {
            self.connection_assigned(rsc);
        }
        self.assignments.node(rsc)
    }

    /// Marks a remote node as online if its connection will run, and otherwise as shutting down.
    fn connection_assigned(&mut self, rsc: RscIx) {
        let id = self.cluster.rscs[rsc].id.clone();
        let Some(remote) = self.cluster.find_node(Some(&id), Some(&id)) else { return };
        if self.assignments.node(rsc).is_some() && self.cluster.rscs[rsc].next_role != Role::Stopped
        {
            if self.cluster.is_retried_in_background(remote) {
                self.cluster.nodes[remote].online = false;
                return;
            }
            let is_being_fenced = self.is_being_fenced(remote);
            let node = &mut self.cluster.nodes[remote];
            node.online = true;
            if !node.seen && !is_being_fenced {
                // A node that can be reconnected does not need fencing.
                node.unclean = false;
            }
        } else {
            self.cluster.nodes[remote].shutdown = true;
        }
    }

    /// Applies the mandatory colocations, then the optional ones.
    fn apply_colocations(&mut self, rsc: RscIx) {
        let this_with = self.colocations().this_with(rsc);
        let with_this = self.colocations().with_this(rsc);
        let mandatory =
            |sched: &Scheduler, ix: ColIx| sched.constraints[ix].score.abs() >= INFINITY;
        for required in [true, false] {
            for ix in this_with.iter().copied() {
                if mandatory(self, ix) == required {
                    self.apply_this_with(ix, rsc);
                }
            }
            for ix in with_this.iter().copied() {
                if mandatory(self, ix) == required {
                    self.add_dependent_scores(ix, rsc);
                }
            }
        }
    }

    /// Applies a colocation in which `rsc` is the dependent, after assigning its primary. If it is
    /// for the promoted role, or negative and optional, it is undone if it leaves no usable node.
    fn apply_this_with(&mut self, ix: ColIx, rsc: RscIx) {
        let colocation = &self.constraints[ix];
        let (primary, score, role) =
            (colocation.primary, colocation.score, colocation.dependent_role);
        let saved = (role >= Role::Promoted || (score < 0 && score > -INFINITY))
            .then(|| self.cluster.rscs[rsc].allowed.clone());
        if self.assignments.is_open(primary) {
            self.assign(primary, None, true);
        }
        self.apply_colocation(rsc, primary, ix, true);
        if let Some(saved) = saved
            && !self.cluster.any_available(&self.cluster.rscs[rsc].allowed)
        {
            self.cluster.rscs[rsc].allowed = saved;
            self.trace_scores(rsc, |_| Source::WithUndone(ix));
        }
    }

    /// Chooses the best node by score, capacity and current location, and assigns it. Source: §3.1.
    fn assign_best(&mut self, rsc: RscIx, prefer: Option<NodeIx>, stop_if_fail: bool) {
        let most_capable = self.ban_insufficient_capacity(rsc);
        let prefer = prefer.or(most_capable);
        if !self.assignments.is_open(rsc) {
            return;
        }
        let active = self.cluster.current_node(rsc);
        let nodes = self.sorted_nodes(&self.cluster.rscs[rsc].allowed, active);
        let score = |sched: &Scheduler, node: NodeIx| {
            sched.cluster.rscs[rsc].allowed.get(node).map_or(-INFINITY, |entry| entry.score)
        };
        let best = nodes.first().copied();
        let (mut chosen, mut how) = (best, DecisionKind::Best);
        let preferred = prefer.filter(|wanted| {
            self.cluster.rscs[rsc].allowed.get(*wanted).is_some_and(|entry| {
                best.is_none_or(|best| entry.score >= score(self, best))
                    && self.cluster.available(*wanted, Some(entry.score))
            })
        });
        if preferred.is_some() {
            (chosen, how) = (preferred, DecisionKind::Preferred);
        } else if let Some(best) = best {
            let unique_clone = self.cluster.rscs[rsc].parent.is_some_and(|parent| {
                self.cluster.rscs[parent].variant == Variant::Clone
                    && self.cluster.rscs[parent].unique
            });
            let top = score(self, best);
            if !unique_clone
                && top > 0
                && self.cluster.available(best, None)
                && let Some(running) = active
                && self.cluster.available(running, Some(self.cluster.nodes[running].base.score))
                && nodes.iter().take_while(|n| score(self, **n) == top).any(|n| *n == running)
            {
                (chosen, how) = (Some(running), DecisionKind::Stays);
            }
        }
        self.trace_decision(rsc, how, &nodes, chosen, active);
        self.assign_to(rsc, chosen, false, stop_if_fail);
    }
}

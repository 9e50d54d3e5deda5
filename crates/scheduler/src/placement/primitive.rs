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
        if let Some(parent) = self.state.rscs[rsc].parent
            && !self.state.rscs[parent].assigning
        {
            self.assign(parent, prefer, stop_if_fail);
        }
        if !self.state.rscs[rsc].unassigned {
            return self.state.rscs[rsc].assigned.map(|placed| placed.node);
        }
        if self.state.rscs[rsc].assigning {
            return None;
        }
        self.state.rscs[rsc].assigning = true;
        self.apply_colocations(rsc);
        if self.state.rscs[rsc].next_role == Role::Stopped {
            self.ban_everywhere(rsc, &Source::ShouldStop);
        } else if self.state.rscs[rsc].next_role > self.state.rscs[rsc].orig_role
            && !self.state.quorate
            && self.state.options.no_quorum == NoQuorum::Freeze
        {
            self.state.rscs[rsc].next_role = self.state.rscs[rsc].orig_role;
        }
        self.show_scores(rsc, "pcmk__primitive_assign");
        if self.state.options.fencing && !self.state.have_fencing {
            self.state.rscs[rsc].managed = false;
        }
        if !self.state.rscs[rsc].managed {
            self.state.rscs[rsc].next_role = self.state.rscs[rsc].orig_role;
            let node = self.state.current_node(rsc);
            self.trace_decision(rsc, DecisionKind::Unmanaged, &[], node, node);
            self.assign_to(rsc, node, true, stop_if_fail);
        } else if self.state.options.stop_all {
            self.trace_decision(rsc, DecisionKind::StopAll, &[], None, None);
            self.assign_to(rsc, None, true, stop_if_fail);
        } else if self.state.rscs[rsc].unassigned {
            self.assign_best(rsc, prefer, stop_if_fail);
        }
        self.state.rscs[rsc].assigning = false;
        if self.state.rscs[rsc].is_connection {
            self.connection_assigned(rsc);
        }
        self.state.rscs[rsc].assigned.map(|placed| placed.node)
    }

    /// A remote node comes up with its connection.
    fn connection_assigned(&mut self, rsc: RscIx) {
        let id = self.state.rscs[rsc].id.clone();
        let Some(remote) = self.state.find_node(Some(&id), Some(&id)) else { return };
        if self.state.rscs[rsc].assigned.is_some()
            && self.state.rscs[rsc].next_role != Role::Stopped
        {
            let is_being_fenced = self.is_being_fenced(remote);
            let node = &mut self.state.nodes[remote];
            node.online = true;
            if !node.seen && !is_being_fenced {
                // A node that can be reconnected does not need fencing.
                node.unclean = false;
            }
        } else {
            self.state.nodes[remote].shutdown = true;
        }
    }

    fn apply_colocations(&mut self, rsc: RscIx) {
        let this_with = self.this_with(rsc);
        let with_this = self.with_this(rsc);
        let mandatory =
            |sched: &Scheduler, ix: ColIx| sched.colocations[ix].score.abs() >= INFINITY;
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

    fn apply_this_with(&mut self, ix: ColIx, rsc: RscIx) {
        let colocation = &self.colocations[ix];
        let (primary, score, role) =
            (colocation.primary, colocation.score, colocation.dependent_role);
        let saved = (role >= Role::Promoted || (score < 0 && score > -INFINITY))
            .then(|| self.state.rscs[rsc].allowed.clone());
        if self.state.rscs[primary].unassigned {
            self.assign(primary, None, true);
        }
        self.apply_colocation(rsc, primary, ix, true);
        if let Some(saved) = saved
            && !self.any_available(&self.state.rscs[rsc].allowed)
        {
            self.state.rscs[rsc].allowed = saved;
            self.trace_scores(rsc, |_| Source::WithUndone(ix));
        }
    }

    /// Source: §3.1.
    fn assign_best(&mut self, rsc: RscIx, prefer: Option<NodeIx>, stop_if_fail: bool) {
        let most_capable = self.ban_insufficient_capacity(rsc);
        let prefer = prefer.or(most_capable);
        if !self.state.rscs[rsc].unassigned {
            return;
        }
        let active = self.state.current_node(rsc);
        let nodes = self.sorted_nodes(&self.state.rscs[rsc].allowed, active);
        let score = |sched: &Scheduler, node: NodeIx| {
            sched.state.rscs[rsc].allowed.get(node).map_or(-INFINITY, |entry| entry.score)
        };
        let best = nodes.first().copied();
        let (mut chosen, mut how) = (best, DecisionKind::Best);
        let preferred = prefer.filter(|wanted| {
            self.state.rscs[rsc].allowed.get(*wanted).is_some_and(|entry| {
                best.is_none_or(|best| entry.score >= score(self, best))
                    && self.state.available(*wanted, Some(entry.score), false)
            })
        });
        if preferred.is_some() {
            (chosen, how) = (preferred, DecisionKind::Preferred);
        } else if let Some(best) = best {
            let unique_clone = self.state.rscs[rsc].parent.is_some_and(|parent| {
                self.state.rscs[parent].variant == Variant::Clone && self.state.rscs[parent].unique
            });
            let top = score(self, best);
            if !unique_clone
                && top > 0
                && self.state.available(best, None, false)
                && let Some(running) = active
                && self.state.available(running, Some(self.state.nodes[running].base.score), false)
                && nodes.iter().take_while(|n| score(self, **n) == top).any(|n| *n == running)
            {
                (chosen, how) = (Some(running), DecisionKind::Stays);
            }
        }
        self.trace_decision(rsc, how, &nodes, chosen, active);
        self.assign_to(rsc, chosen, false, stop_if_fail);
    }
}

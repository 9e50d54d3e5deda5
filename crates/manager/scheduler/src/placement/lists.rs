//! Collects the colocations that apply to a resource, including inherited ones.
//! Source: `spec/scheduler-placement.md` §5.1 and §5.2.

use crate::Cluster;
use crate::assignments::Assignments;
use crate::constraint_table::{Constraints, Side};
use crate::ids::{ColIx, RscIx};
use crate::model::Variant;
use crate::score::INFINITY;

/// Read-only queries about colocations.
#[derive(Clone, Copy)]
pub(crate) struct Colocations<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) constraints: &'a Constraints,
    pub(super) assignments: &'a Assignments,
}

impl Colocations<'_> {
    /// Whether the dependent's preferences may move `rsc`, which defaults to the primary.
    pub(crate) fn has_influence(&self, ix: ColIx, rsc: Option<RscIx>) -> bool {
        let colocation = &self.constraints[ix];
        let rsc = rsc.unwrap_or(colocation.primary);
        let dependent = &self.cluster.rscs[colocation.dependent];
        if dependent.remote_nesting_allowed
            && !self.cluster.rscs[rsc].failed
            && self.cluster.rscs[rsc].active.len() == 1
        {
            return false;
        }
        colocation.influence || self.cluster.rscs[rsc].active.is_empty()
    }

    /// Colocations in which the resource is the dependent.
    pub(crate) fn this_with(&self, rsc: RscIx) -> Vec<ColIx> {
        let mut list = Vec::new();
        self.collect_colocations(rsc, rsc, Side::ThisWith, &mut list);
        list
    }

    /// Colocations in which the resource is the primary.
    pub(crate) fn with_this(&self, rsc: RscIx) -> Vec<ColIx> {
        let mut list = Vec::new();
        self.collect_colocations(rsc, rsc, Side::WithThis, &mut list);
        list
    }

    fn insert_one(&self, list: &mut Vec<ColIx>, ix: ColIx, side: Side) {
        list.insert(self.constraints.position(self.cluster, list, ix, side), ix);
    }

    /// Copies `addition` into an empty list. For a non-empty list, Pacemaker instead inserts the
    /// first item of `addition` as many times as `addition` has items, and this does the same.
    fn insert_all(&self, list: &mut Vec<ColIx>, addition: &[ColIx], side: Side) {
        if list.is_empty() {
            list.extend_from_slice(addition);
        } else if let Some(first) = addition.first() {
            for _ in addition {
                self.insert_one(list, *first, side);
            }
        }
    }

    /// Adds those colocations of `rsc` that apply to `orig`, the resource whose list is being
    /// built. `rsc` is `orig` itself, an ancestor, or a member of the same group.
    fn collect_colocations(&self, rsc: RscIx, orig: RscIx, side: Side, list: &mut Vec<ColIx>) {
        let r = &self.cluster.rscs[rsc];
        let own = self.constraints.colocations_of(rsc, side);
        let parents = |list: &mut Vec<ColIx>| {
            if let Some(parent) = r.parent {
                self.collect_colocations(parent, orig, side, list);
            }
        };
        match r.variant {
            Variant::Primitive => {
                if rsc == orig {
                    self.insert_all(list, own, side);
                    parents(list);
                } else {
                    for ix in own {
                        if self.constraints[*ix].explicit {
                            self.insert_one(list, *ix, side);
                        }
                    }
                }
            }
            Variant::Group => self.collect_of_group(rsc, orig, side, list),
            Variant::Clone => {
                self.insert_all(list, own, side);
                parents(list);
            }
            Variant::Bundle => {
                if self.bundle_colocations_apply(rsc, orig) {
                    self.insert_all(list, own, side);
                }
            }
        }
    }

    fn collect_of_group(&self, group: RscIx, orig: RscIx, side: Side, list: &mut Vec<ColIx>) {
        let r = &self.cluster.rscs[group];
        let own = self.constraints.colocations_of(group, side);
        let end = match side {
            Side::ThisWith => r.children.first(),
            Side::WithThis => r.children.last(),
        };
        if orig == group || end == Some(&orig) {
            self.insert_all(list, own, side);
            if let Some(parent) = r.parent {
                self.collect_colocations(parent, orig, side, list);
            }
            if r.colocated {
                for member in &r.children {
                    if *member != orig {
                        self.collect_colocations(*member, orig, side, list);
                    }
                }
            }
            return;
        }
        if side == Side::WithThis {
            return;
        }
        // A member after an unmanaged one must apply the group's mandatory colocations itself.
        for member in &r.children {
            if *member == orig {
                break;
            }
            if !self.cluster.rscs[*member].managed {
                for ix in own {
                    if self.constraints[*ix].score >= INFINITY {
                        self.insert_one(list, *ix, side);
                    }
                }
                break;
            }
        }
    }

    /// A bundle's colocations apply to the bundle and its containers. They apply to a promotable
    /// clone inside it, and to that clone's instances, only after the instances are assigned.
    fn bundle_colocations_apply(&self, bundle: RscIx, orig: RscIx) -> bool {
        let data = &self.cluster.rscs[bundle].bundle;
        if orig == bundle || data.replicas.iter().any(|r| r.container == orig) {
            return true;
        }
        let outer = self.cluster.top_below_bundle(orig);
        if data.inner != Some(outer) || !self.cluster.rscs[outer].promotable {
            return false;
        }
        if orig == outer {
            self.assignments.has_promotion_order(outer)
        } else {
            !self.assignments.is_open(orig)
        }
    }
}

//! Stores the unpacked constraints, and lists them by resource.

use std::cmp::Ordering;
use std::ops::Index;

use crate::Cluster;
use crate::constraints::{Colocation, Location, TicketConstraint};
use crate::ids::{Arena, ColIx, LocIx, RscIx};
use crate::model::Variant;

/// Which side of a colocation a resource is on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    /// It is the dependent.
    ThisWith,
    /// It is the primary.
    WithThis,
}

#[derive(Clone, Default)]
struct OfResource {
    locations: Vec<LocIx>,
    this_with: Vec<ColIx>,
    with_this: Vec<ColIx>,
    tickets: Vec<TicketConstraint>,
}

#[derive(Clone, Default)]
pub(crate) struct Constraints {
    locations: Arena<LocIx, Location>,
    colocations: Arena<ColIx, Colocation>,
    rscs: Arena<RscIx, OfResource>,
}

impl Index<LocIx> for Constraints {
    type Output = Location;

    fn index(&self, ix: LocIx) -> &Location {
        &self.locations[ix]
    }
}

impl Index<ColIx> for Constraints {
    type Output = Colocation;

    fn index(&self, ix: ColIx) -> &Colocation {
        &self.colocations[ix]
    }
}

impl Constraints {
    pub(crate) fn add_resource(&mut self) {
        self.rscs.push(OfResource::default());
    }

    pub(crate) fn add_location(&mut self, location: Location) {
        let rsc = location.rsc;
        let ix = self.locations.push(location);
        self.share_location(rsc, ix);
    }

    /// Lists a location constraint for another resource as well.
    pub(crate) fn share_location(&mut self, rsc: RscIx, ix: LocIx) {
        self.rscs[rsc].locations.push(ix);
    }

    /// All location constraints, oldest first.
    pub(crate) fn locations(&self) -> impl DoubleEndedIterator<Item = LocIx> + use<> {
        self.locations.ids()
    }

    /// The location constraints of a resource, oldest first.
    pub(crate) fn locations_of(&self, rsc: RscIx) -> &[LocIx] {
        &self.rscs[rsc].locations
    }

    pub(crate) fn add_ticket(&mut self, rsc: RscIx, constraint: TicketConstraint) {
        self.rscs[rsc].tickets.push(constraint);
    }

    pub(crate) fn tickets_of(&self, rsc: RscIx) -> &[TicketConstraint] {
        &self.rscs[rsc].tickets
    }

    pub(crate) fn add_colocation(&mut self, cluster: &Cluster, colocation: Colocation) {
        let Colocation { dependent, primary, .. } = colocation;
        let ix = self.colocations.push(colocation);
        let at = self.position(cluster, &self.rscs[dependent].this_with, ix, Side::ThisWith);
        self.rscs[dependent].this_with.insert(at, ix);
        let at = self.position(cluster, &self.rscs[primary].with_this, ix, Side::WithThis);
        self.rscs[primary].with_this.insert(at, ix);
    }

    /// The colocations that name the resource itself, sorted by the other resource.
    pub(crate) fn colocations_of(&self, rsc: RscIx, side: Side) -> &[ColIx] {
        match side {
            Side::ThisWith => &self.rscs[rsc].this_with,
            Side::WithThis => &self.rscs[rsc].with_this,
        }
    }

    /// The index at which a colocation belongs in a list that is sorted by the other resource.
    pub(crate) fn position(
        &self,
        cluster: &Cluster,
        list: &[ColIx],
        ix: ColIx,
        side: Side,
    ) -> usize {
        let other = |ix: ColIx| match side {
            Side::ThisWith => self[ix].primary,
            Side::WithThis => self[ix].dependent,
        };
        let at = list.iter().position(|c| cmp_colocated(cluster, other(ix), other(*c)).is_le());
        at.unwrap_or(list.len())
    }
}

/// Sorts by descending priority, then bundles before clones, groups and primitives, then promotable
/// clones first, then by id.
fn cmp_colocated(cluster: &Cluster, a: RscIx, b: RscIx) -> Ordering {
    let (a, b) = (&cluster.rscs[a], &cluster.rscs[b]);
    let by_promotion = || match a.variant {
        Variant::Clone => b.promotable.cmp(&a.promotable),
        _ => Ordering::Equal,
    };
    b.priority
        .cmp(&a.priority)
        .then(b.variant.cmp(&a.variant))
        .then_with(by_promotion)
        .then_with(|| a.id.as_bytes().cmp(b.id.as_bytes()))
}

//! The changes that `quorate apply` and `quorate move` make to the service.

use generate::parts::{element, pairs};
use plans::jobs::trial::Trial;
use status::jobs::Job;
use xml::Element;

use crate::stack::admin::value_in;
use crate::stack::agents::BROKEN;
use crate::stack::power::host_of;
use crate::whole::cluster::Cluster;
use crate::whole::commands::Setting;
use crate::whole::facts::{Nodes, ring_of};
use crate::whole::mix::{BOUND, SERVICE};

const PRIMITIVE: [&str; 3] = ["configuration", "resources", "primitive"];
const CONSTRAINTS: [&str; 2] = ["configuration", "constraints"];
const SET: &str = "applied";
const BAN: &str = "applied-ban";
const MOVE: &str = "cli-prefer-a";

/// Each change also sets a new version, which restarts the service.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Change {
    pub is_broken: bool,
    pub banned: Option<usize>,
}

fn set_location(cib: &mut Element, id: &str, at: Option<usize>, score: &str) {
    let all = cib.at_mut(&CONSTRAINTS).expect("the CIB has constraints");
    all.retain_children(|it| it.id() != Some(id));
    if let Some(node) = at.map(|at| format!("n{}", at + 1)) {
        all.push(element(
            "rsc_location",
            &[("id", id), ("rsc", SERVICE), ("node", &node), ("score", score)],
        ));
    }
}

fn location(cib: &Element, id: &str) -> Option<usize> {
    host_of(cib.at(&CONSTRAINTS)?.child_with_id("rsc_location", id)?.get("node")?)
}

impl Change {
    pub fn of(cib: &Element) -> Change {
        let is_broken = value_in(cib.at(&PRIMITIVE), BROKEN) == Some("true");
        Change { is_broken, banned: location(cib, BAN) }
    }

    pub fn apply(self, cib: &mut Element, version: u32) {
        let service = cib.at_mut(&PRIMITIVE).expect("the CIB has the service");
        let (version, broken) = (version.to_string(), self.is_broken.to_string());
        let set = pairs("instance_attributes", SET, &[("version", &version), (BROKEN, &broken)]);
        service.retain_children(|it| it.id() != Some(SET));
        service.push(set);
        set_location(cib, BAN, self.banned, "-INFINITY");
    }
}

pub(super) fn version(cib: &Element) -> Option<u32> {
    value_in(cib.at(&PRIMITIVE), "version")?.parse().ok()
}

/// The members of the ring of `at` on which this configuration allows a service.
pub(super) fn places(cluster: &Cluster, at: usize, cib: &Element, id: &str) -> Nodes {
    let mut all = ring_of(cluster, at);
    all.retain(|it| {
        !Setting::Standby(*it).is_on(cib)
            && (id != SERVICE || Change::of(cib).banned != Some(*it))
            && (id != BOUND || cluster.mix.only_node == Some(*it))
    });
    all
}

/// Whether any resource has a fail count.
pub(super) fn has_failures(cib: &Element) -> bool {
    let mut all = cib.child("status").into_iter().flat_map(Element::descendants);
    all.any(|it| it.get("name").is_some_and(|name| name.starts_with("fail-count-")))
}

pub(super) fn add_move(cib: &mut Element, to: usize) {
    set_location(cib, MOVE, Some(to), "INFINITY");
}

pub(super) fn has_move(cib: &Element) -> bool {
    location(cib, MOVE).is_some()
}

pub(super) fn trial_of(cib: &Element) -> Option<Trial> {
    Trial::of(cib).expect("the trial is readable")
}

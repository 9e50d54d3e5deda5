//! Keeps resources from moving only to balance the nodes.

use std::sync::Arc;

use forecast::Forecast;
use status::model::{Time, build};
use xml::Element;

/// The id of the default that [`hold`] adds.
pub(crate) const PAIR: &str = "quorate-stickiness-default";
const NAME: &str = "resource-stickiness";

/// How the cluster reacts to its CIB.
pub(crate) fn reaction(cib: &Element, now: Time) -> Forecast {
    Forecast::of(&Arc::new(cib.clone()), build::input(cib, now.s()))
}

/// The resources that would leave their node or their promoted role, each with its new nodes.
pub(crate) fn moves(cib: &Element, now: Time) -> Vec<(String, String)> {
    let changes = reaction(cib, now).changes.into_iter();
    let leaving =
        changes.filter(|it| !it.to.is_empty() && it.from.iter().any(|at| !it.to.contains(at)));
    let new_nodes = |it: &scheduler::whatif::Change| {
        let new = it.to.iter().filter(|at| !it.from.contains(at));
        let is_promotion = |at: &&(_, _)| at.1 == scheduler::model::Role::Promoted;
        let promoted = new.clone().find(is_promotion);
        promoted.or(new.clone().next()).map(|(node, _)| node.to_string()).unwrap_or_default()
    };
    leaving.map(|it| (it.resource.to_string(), new_nodes(&it))).collect()
}

/// Adds the lowest default stickiness. Every default that is added later takes precedence.
pub(crate) fn add_default(cib: &mut Element) {
    let pair = Element::new("nvpair").with("id", PAIR).with("name", NAME).with("value", "1");
    let set = Element::new("meta_attributes").with("id", "quorate-stickiness").with("score", "-1");
    let defaults = cib.child_or_new("configuration").child_or_new("rsc_defaults");
    match defaults.child_with_id_mut("meta_attributes", "quorate-stickiness") {
        Some(set) => set.push(pair),
        None => defaults.push(set.with_child(pair)),
    }
}

/// Adds a default stickiness if none is configured and it prevents a move. Returns whether it did.
pub(crate) fn hold(cib: &mut Element, now: Time) -> bool {
    let defaults = cib.at(&["configuration", "rsc_defaults"]);
    if defaults.is_some_and(|all| all.descendants().any(|it| it.get("name") == Some(NAME))) {
        return false;
    }
    let mut sticky = cib.clone();
    add_default(&mut sticky);
    let helps = moves(&sticky, now).len() < moves(cib, now).len();
    if helps {
        *cib = sticky;
    }
    helps
}

pub(crate) const NOTE: &str =
    "The default resource-stickiness becomes 1, so that resources do not move only for balance.";

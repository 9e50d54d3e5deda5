//! Begins and ends the standby of the node that has the turn, and predicts the effect.

use std::collections::BTreeSet;

use admin::source::Source;
use forecast::Forecast;
use scheduler::explain::list;
use scheduler::text::base_id;
use scheduler::whatif::Placement;
use status::jobs::Job;
use status::jobs::turn::Turn;
use status::model::Time;
use xml::Element;

use crate::error::{Error, ErrorKind, Result};
use crate::{ClusterSnapshot, Op, Options, Summary, TOOL, staying};

pub(super) fn set(cib: &mut Element, node: &str, is_on: bool) -> Result<()> {
    let refused = |why: &dyn std::fmt::Display| Error::new(ErrorKind::Refused, why.to_string());
    let node = node.to_owned();
    let op = if is_on { Op::Standby { node, reason: None } } else { Op::Online { node } };
    let mut source = Source::in_memory(cib.clone().with("validate-with", "none").into());
    op.run_on_node(&mut source, TOOL, Options::default()).map_err(|it| refused(&it))?;
    let mut changed = source.document().map_err(|it| refused(&it))?;
    std::mem::swap(cib.child_or_new("configuration"), changed.child_or_new("configuration"));
    Ok(())
}

/// Begins the standby, in which no resource of another node moves only for balance.
pub(super) fn begin(cib: &mut Element, node: &str, now: Time) -> Result<()> {
    set(cib, node, true)?;
    // A role that may drain need not be allowed to write the defaults.
    if !cib::acl::is_enabled(cib) {
        staying::hold(cib, now);
    }
    Ok(())
}

pub(super) fn is_on(snapshot: &ClusterSnapshot, node: &str) -> bool {
    snapshot.model.node(node).is_some_and(|it| it.standby)
}

fn placement(snapshot: &ClusterSnapshot, node: &str, is_on: bool) -> Result<Placement> {
    let mut cib = snapshot.cib.clone();
    if is_on { begin(&mut cib, node, snapshot.now) } else { set(&mut cib, node, false) }?;
    Ok(staying::reaction(&cib, snapshot.now).placement)
}

/// What the cluster does if the node's drain begins now. `None` for an unknown node.
pub fn plan_of_drain(snapshot: &ClusterSnapshot, node: &str) -> Option<Summary> {
    let mut cib = snapshot.cib.clone();
    begin(&mut cib, node, snapshot.now).ok()?;
    Some(snapshot.predict(&cib, &[], &admin::secrets::of(&[&cib])).summary)
}

/// Where the resources would run without the node.
pub(super) fn placement_without(snapshot: &ClusterSnapshot, node: &str) -> Result<Placement> {
    placement(snapshot, node, true)
}

/// Where the resources would run if the node's standby ended.
pub(super) fn placement_with(snapshot: &ClusterSnapshot, node: &str) -> Result<Placement> {
    placement(snapshot, node, false)
}

/// The CIB in which the node is online, and no service moves back only for balance.
pub(super) fn ended(snapshot: &ClusterSnapshot, node: &str) -> Result<Element> {
    let mut cib = snapshot.cib.clone();
    set(&mut cib, node, false)?;
    staying::hold(&mut cib, snapshot.now);
    Ok(cib)
}

/// The CIB that has `turn`, but not the standby that the turn has set.
pub(super) fn ended_with(snapshot: &ClusterSnapshot, turn: &Turn) -> Result<Element> {
    let mut cib =
        if turn.keeps_standby { snapshot.cib.clone() } else { ended(snapshot, &turn.node)? };
    Turn::confine(&snapshot.cib, &mut cib);
    // A later standby is an administrator's.
    Turn { keeps_standby: true, ..turn.clone() }.store(&mut cib);
    Ok(cib)
}

/// Notes for the user on a change that ends a standby.
pub fn notes(snapshot: &ClusterSnapshot, after: &Element) -> Vec<String> {
    let before = &snapshot.cib;
    let nodes = ["configuration", "nodes"];
    let has_changed = before.at(&nodes) != after.at(&nodes);
    let moves = if has_changed { staying::moves(after, snapshot.now) } else { Vec::new() };
    let moves = moves.into_iter().map(|(id, to)| {
        format!("{id} moves to {to}, because its scores there outweigh its resource-stickiness.")
    });
    let restarts = has_changed.then(|| restarts(&staying::reaction(after, snapshot.now))).flatten();
    stickiness_note(before, after).into_iter().chain(moves).chain(restarts).collect()
}

/// The note on the resources that restart where they run.
fn restarts(forecast: &Forecast) -> Option<String> {
    let ids = BTreeSet::from_iter(forecast.end.restarted.iter().map(|it| base_id(it).to_owned()));
    (!ids.is_empty()).then(|| {
        format!(
            "The cluster restarts {} on the other nodes, because of an ordering. If that orders two \
             clones, interleave=true avoids the restart.",
            list(&Vec::from_iter(ids))
        )
    })
}

/// The note on a change of a standby that has added the default stickiness.
pub fn stickiness_note(before: &Element, after: &Element) -> Option<String> {
    let defaults = ["configuration", "rsc_defaults"];
    (before.at(&defaults) != after.at(&defaults)).then(|| staying::NOTE.to_owned())
}

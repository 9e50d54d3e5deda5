//! Begins and ends the standby of the node that has the turn, and predicts the effect.

use admin::source::Source;
use scheduler::whatif::Placement;
use status::jobs::Job;
use status::turn::Turn;
use xml::Element;

use crate::error::{Error, ErrorKind, Result};
use crate::{Op, Options, Seen, TOOL, staying};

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

pub(super) fn is_on(seen: &Seen, node: &str) -> bool {
    seen.model.node(node).is_some_and(|it| it.standby)
}

fn placement(seen: &Seen, node: &str, is_on: bool) -> Result<Placement> {
    let mut cib = seen.cib.clone();
    set(&mut cib, node, is_on)?;
    Ok(staying::reaction(&cib, seen.now).placement)
}

/// Where the resources would run without the node.
pub(super) fn placement_without(seen: &Seen, node: &str) -> Result<Placement> {
    placement(seen, node, true)
}

/// Where the resources would run if the node's standby ended.
pub(super) fn placement_with(seen: &Seen, node: &str) -> Result<Placement> {
    placement(seen, node, false)
}

/// The CIB in which the node is online, and no service moves back only for balance.
pub(super) fn ended(seen: &Seen, node: &str) -> Result<Element> {
    let mut cib = seen.cib.clone();
    set(&mut cib, node, false)?;
    staying::hold(&mut cib, seen.now);
    Ok(cib)
}

/// The CIB that has `turn`, but not the standby that the turn has set.
pub(super) fn ended_with(seen: &Seen, turn: &Turn) -> Result<Element> {
    let mut cib = if turn.keeps_standby { seen.cib.clone() } else { ended(seen, &turn.node)? };
    Turn::confine(&seen.cib, &mut cib);
    // A later standby is an administrator's.
    Turn { keeps_standby: true, ..turn.clone() }.store(&mut cib);
    Ok(cib)
}

/// Notes for the user on a change that ends a standby.
pub fn notes(seen: &Seen, after: &Element) -> Vec<String> {
    let before = &seen.cib;
    let differs = |name| before.at(&["configuration", name]) != after.at(&["configuration", name]);
    let moves = if differs("nodes") { staying::moves(after, seen.now) } else { Vec::new() };
    let moves = moves.into_iter().map(|(id, to)| {
        format!("{id} moves to {to}, because its scores there outweigh its resource-stickiness.")
    });
    differs("rsc_defaults").then(|| staying::NOTE.to_owned()).into_iter().chain(moves).collect()
}

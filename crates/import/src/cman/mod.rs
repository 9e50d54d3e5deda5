//! Imports the `cluster.conf` of cman and rgmanager.

mod attributes;
mod domains;
mod exclusive;
mod fencing;
mod members;
mod outcome;
mod ring;
mod services;

use xml::Element;

use crate::draft::Draft;
use crate::input::{ImportError, Input};
use crate::ledger::Risk;
use crate::model::Primitive;
use crate::rules;
use attributes::Attributes;

/// Imports a `cluster.conf`; `others` are the copies from other nodes.
///
/// # Errors
/// Invalid input or dangling references.
pub fn import(draft: &mut Draft, input: &Input, others: &[&Input]) -> Result<(), ImportError> {
    let root = parse(input)?;
    let mut attrs = Attributes::new(input, &root, &mut draft.ledger)?;
    for other in others {
        let their = Attributes::new(other, &parse(other)?, &mut draft.ledger)?;
        if other.text.split_whitespace().ne(input.text.split_whitespace()) {
            let why = format!(
                "this file differs from {}: cman needs the same file on all nodes. Import only the \
                 one with the higher config_version",
                input.path
            );
            return Err(ImportError::whole(&other.path, why));
        }
        their.record_all(&mut draft.ledger, |ledger, id| {
            ledger.carried(id, format!("as in {}", input.path))
        });
    }
    ring::import(draft, &mut attrs, &root)?;
    fencing::import(draft, &mut attrs, &root)?;
    services::import(draft, &mut attrs, &root)?;
    let is_device = |one: &Primitive| one.agent.starts_with("stonith:");
    if !draft.cluster.resources.primitives.iter().any(is_device) {
        draft.ledger.headline(
            Risk::Service,
            "without a fence device, cman waited after a node failure until an administrator ran \
             `fence_ack_manual`. Now the services start on another node at once, even if the first \
             one is only cut off and still runs them",
        );
    }
    for part in root.children() {
        other_programs(draft, &attrs, part);
    }
    if draft.cluster.is_encrypted {
        rules::new_key(&mut draft.ledger);
    }
    Ok(())
}

fn parse(input: &Input) -> Result<Element, ImportError> {
    xml::parse(&input.text).map_err(|error| {
        let line = usize::try_from(error.line).unwrap_or(1);
        ImportError::at(&input.file(), line, format!("column {}: {}", error.column, error.what))
    })
}

/// Handles the sections that configure other programs.
fn other_programs(draft: &mut Draft, attrs: &Attributes, part: &Element) {
    let ledger = &mut draft.ledger;
    let text = match part.name() {
        "dlm" | "gfs_controld" | "group" => {
            "dlm has a file of its own now: put this setting into /etc/dlm/dlm.conf (man dlm.conf) \
             on all nodes"
        }
        "clvmd" => {
            "lvmlockd replaces clvmd: set `use_lvmlockd = 1` in lvm.conf, and add a clone of \
             ocf:heartbeat:lvmlockd"
        }
        "fence_xvmd" => {
            "fence_xvmd belongs to the host of the virtual machines, not to the cluster: configure \
             fence_virtd on that host"
        }
        "uidgid" => {
            let ids = ["uid", "gid"]
                .iter()
                .filter_map(|name| Some(((*name).to_owned(), part.get(name)?.to_owned())));
            draft.cluster.sections.push(("uidgid".to_owned(), ids.collect()));
            attrs.record_rest(ledger, part, |ledger, id| ledger.carried(id, "the section uidgid"));
            return;
        }
        _ => return,
    };
    attrs.record_subtree(ledger, part, |ledger, id| ledger.by_hand(id, Risk::Service, text));
}

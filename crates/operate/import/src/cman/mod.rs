//! Imports the `cluster.conf` of cman and rgmanager.
//!
//! An attribute counts as carried over only where the code that converts it names it. All others
//! are reported as not carried over.

mod applications;
mod attributes;
mod branch;
mod clones;
mod domains;
mod exclusive;
mod fencing;
mod members;
mod methods;
mod operations;
mod outcome;
mod quorum_disk;
mod recovery;
mod ring;
mod services;
mod subtree;

use xml::Element;

use crate::draft::Draft;
use crate::input::{ImportError, Input};
use crate::ledger::Risk;
use crate::rules;
use attributes::Attributes;

/// The resource manager that ran on cman.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Manager {
    Rgmanager,
    /// The resources and fence devices are in a CIB.
    Pacemaker,
}

/// Imports a `cluster.conf`; `others` are the copies from other nodes. `has_cib` is true if the
/// input also includes a CIB.
///
/// # Errors
/// Invalid input or dangling references.
pub fn import(
    draft: &mut Draft,
    input: &Input,
    others: &[&Input],
    has_cib: bool,
) -> Result<Manager, ImportError> {
    let root = parse(input)?;
    let attrs = Attributes::new(input, &root, &mut draft.ledger)?;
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
        their.record_as_copy_of(&mut draft.ledger, &attrs);
    }
    attrs.record_invalid_values(&mut draft.ledger, &root);
    let has_services = services::all(&root).next().is_some();
    let is_pacemaker = has_cib || fencing::is_left_to_pacemaker(&root) && !has_services;
    ring::import(draft, &attrs, &root)?;
    if is_pacemaker {
        fencing::leave_to_pacemaker(&mut draft.ledger, &attrs, &root);
    } else {
        ring::fence_daemon(draft, &attrs, &root);
        fencing::import(draft, &attrs, &root)?;
    }
    services::import(draft, &attrs, &root)?;
    quorum_disk::import(draft, &attrs, &root);
    if is_pacemaker && !has_cib {
        draft.ledger.headline(
            Risk::Service,
            "this cluster ran Pacemaker, so its resources and fence devices are missing from the \
             result. Repeat the import with /var/lib/pacemaker/cib/cib.xml (or \
             /var/lib/heartbeat/crm/cib.xml) as an additional file",
        );
    } else if !is_pacemaker && !fencing::has_device(&draft.cluster) {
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
    attrs.record_untranslated(&mut draft.ledger, &root);
    if draft.cluster.is_encrypted {
        rules::new_key(&mut draft.ledger);
    }
    Ok(if is_pacemaker { Manager::Pacemaker } else { Manager::Rgmanager })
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
            attrs.carried(ledger, part, &["uid", "gid"], "the section uidgid");
            return;
        }
        _ => return,
    };
    attrs.record_subtree(ledger, part, |ledger, id| ledger.by_hand(id, Risk::Service, text));
}

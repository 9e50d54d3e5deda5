//! Transactions: several requests that are applied as one, or not at all.
//!
//! Nodes compare their CIBs, so the version must increase as in Pacemaker: once for each request
//! that changes something, and once more for the transaction.
//!
//! Source: `spec/versions.md` §3.2.

use std::sync::Arc;

use xml::Element;

use super::{Outcome, Request, attempt, finish_change, raise_counters, validate_change};
use crate::diff::configuration_changed;
use crate::operation::Op;
use crate::rc::ResultCode;
use crate::schema;
use crate::version::CibVersion;

const ALLOWED: [Op; 8] =
    [Op::Patch, Op::Bump, Op::Create, Op::Delete, Op::Erase, Op::Modify, Op::Replace, Op::Upgrade];

/// The operation of a request in a transaction. Rejects one that is not [`ALLOWED`] or is addressed
/// to a single node.
fn operation(command: &Element) -> Result<Op, Outcome> {
    let op = command.get("cib_op").and_then(Op::parse).filter(|op| ALLOWED.contains(op));
    let is_for_all = command.get("cib_host").is_none_or(str::is_empty);
    op.filter(|_| is_for_all).ok_or_else(|| Outcome::failed(ResultCode::EOPNOTSUPP))
}

pub(super) fn commit(cib: &Arc<Element>, request: &Request<'_>) -> Outcome {
    let was_valid = schema::is_known_valid(cib);
    attempt_all(cib, request).unwrap_or_else(|refused| {
        // Only one valid document is remembered, and an intermediate one may have replaced `cib`.
        if was_valid {
            schema::remember_valid(cib);
        }
        refused
    })
}

fn attempt_all(cib: &Arc<Element>, request: &Request<'_>) -> Result<Outcome, Outcome> {
    let commands = request.input.filter(|input| input.name() == "cib_transaction");
    let commands = commands.ok_or_else(|| Outcome::failed(ResultCode::EINVAL))?;
    let mut document = Arc::clone(cib);
    let mut upgrade_steps = Vec::new();
    // Whether a request set the version explicitly.
    let mut sets_version = false;
    for command in commands.children() {
        let op = operation(command)?;
        let part = Request {
            section: command.get("cib_section").unwrap_or(""),
            input: command.child("cib_calldata").and_then(|data| data.children().next()),
            options: command.get("cib_callopt").and_then(|text| text.parse().ok()).unwrap_or(0),
            user: command.get("cib_user").unwrap_or(""),
            groups_of: request.groups_of,
            feature_set: request.feature_set,
            ..Request::default()
        };
        let Some(change) = attempt(&document, op, &part)? else { continue };
        sets_version |= change.requested_version != CibVersion::of(&document);
        upgrade_steps.extend(change.upgrade_steps);
        document = validate_change(&document, change.new, part.section != "status")?;
    }
    if Arc::ptr_eq(&document, cib) {
        return Ok(Outcome::answer(None));
    }
    let mut new = Element::clone(&document);
    // Automatic increments need no permission to write the version.
    if !sets_version {
        CibVersion::of(cib).store(&mut new);
    }
    request.check_rights(cib, &mut new).map_err(Outcome::failed)?;
    CibVersion::of(&document).store(&mut new);
    let configuration = configuration_changed(cib, &new);
    raise_counters(&mut new, configuration);
    let diff = finish_change(cib, &mut new, configuration, request);
    Ok(Outcome {
        document: Some(validate_change(&document, new, false)?),
        diff,
        persist: configuration,
        upgrade_steps,
        ..Outcome::failed(ResultCode::OK)
    })
}

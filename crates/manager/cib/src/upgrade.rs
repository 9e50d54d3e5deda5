//! Upgrading a document to a newer schema.
//!
//! Most upgrades change only the schema name. Major versions dropped constructs: 1.3 → 2.0 (access
//! control), 2.10 → 3.0 (old option names) and 3.10 → 4.0 (deprecated features). These steps
//! rewrite the document only if it is not already valid in the new version.
//!
//! Schema versions are written as major * 100 + minor: 210 is `pacemaker-2.10`.
//!
//! Source: `spec/cib.md` §11.4, §12.

use xml::Element;

use crate::rc::ResultCode;
use crate::schema::{self, VERSIONS, Version};

mod acls;
mod four;
mod message;
mod names;
mod operations;
mod references;

pub use message::{Level, Message};

use message::Log;

/// A transformation that an upgrade needed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    pub from: Version,
    pub to: Version,
    pub messages: Vec<Message>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct Upgraded {
    /// The document, with `validate-with` naming the schema it reached.
    pub document: Element,
    /// The transformations that were needed.
    pub steps: Vec<Step>,
    /// True if the schema is a newer one than before.
    pub raised: bool,
}

/// Upgrades a document as far as possible, up to `max`. The default is the newest schema of
/// Pacemaker 2.1.5, because peers of that version must be able to read the result.
///
/// # Errors
/// [`ResultCode::SCHEMA_VALIDATION`] if it is valid in no schema.
pub fn upgrade(cib: &Element, max: Option<&str>) -> Result<Element, ResultCode> {
    let max = max.and_then(schema::version_of).unwrap_or(schema::DEFAULT);
    upgrade_to(cib, max).map(|upgraded| upgraded.document)
}

/// Like [`upgrade`], but also returns the steps taken.
///
/// # Errors
/// [`ResultCode::SCHEMA_VALIDATION`] if it is valid in no schema.
pub fn upgrade_to(cib: &Element, max: Version) -> Result<Upgraded, ResultCode> {
    let mut done = Upgraded { document: cib.clone(), steps: Vec::new(), raised: false };
    let name = cib.get("validate-with").unwrap_or("");
    if name.eq_ignore_ascii_case("none") {
        return Ok(done);
    }
    let start = schema::version_of(name).unwrap_or(0);
    let mut best: Option<Version> = None;
    let mut at = VERSIONS.iter().position(|version| *version >= start).unwrap_or(VERSIONS.len());
    // Avoids validating against the same version twice.
    let mut known_valid: Option<Version> = None;
    while let Some(version) = VERSIONS.get(at).copied() {
        if known_valid != Some(version) && !schema::is_valid_as(&done.document, version) {
            // Skip ahead to the first version in which the document is valid. After that, an
            // invalid version ends the upgrade.
            if best.is_some() {
                break;
            }
            at += 1;
            continue;
        }
        best = Some(version);
        let Some(next) = VERSIONS.get(at + 1).copied() else { break };
        if version == max || next > max {
            break;
        }
        if schema::is_valid_as(&done.document, next) {
            known_valid = Some(next);
        } else if let Some(new) = transform(&done.document, version)
            && schema::is_valid_as(&new.document, next)
        {
            done.document = new.document;
            done.steps.push(Step { from: version, to: next, messages: new.messages });
            best = Some(next);
            known_valid = Some(next);
        }
        at += 1;
    }
    let best = best.ok_or(ResultCode::SCHEMA_VALIDATION)?;
    if best > start {
        done.document.set("validate-with", schema::name_of(best));
        done.raised = true;
    }
    Ok(done)
}

/// A transformed document and the messages about its changes.
#[derive(Debug, Clone, PartialEq)]
pub struct Transformed {
    pub document: Element,
    pub messages: Vec<Message>,
}

/// Rewrites a document from version `from` to the next, even if it is already valid there. `None`
/// if that step has no transformation, or if the transformation fails.
pub fn transform(cib: &Element, from: Version) -> Option<Transformed> {
    let mut log = Log::default();
    let document = match from {
        103 => acls::to_two(cib),
        310 => four::to_four(cib, &mut log),
        210 => names::to_three(cib, &mut log)?,
        _ => return None,
    };
    Some(Transformed { document, messages: log.0 })
}

#[cfg(test)]
mod tests;

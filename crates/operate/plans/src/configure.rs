//! The operations `configure` and `undo`, and the checks of a changed configuration.

use crate::{ChangeNumber, Host, Op, TOKEN_SET};
use std::collections::BTreeSet;
use std::sync::Arc;

use admin::change::CommitError;
use admin::review::Force;
use admin::source::Source;
use admin::undo::{self, UndoError};
use agents::class::{AgentName, Class};
use agents::find::AgentDirs;
use cib::merge::{self, Conflict};
use crm_language::embedded::{self, Format, Scope};
use status::problems::{Problem, Severity, rules, texts};
use xml::Element;

use crate::error::{self, Error, ErrorKind, Place, Result};
use status::secrets::{HIDDEN, Secrets, without_status};

/// The cluster options that the controller maintains.
pub(crate) const MAINTAINED: [&str; 5] =
    ["dc-version", "cluster-infrastructure", "cluster-name", "have-watchdog", "last-lrm-refresh"];
/// The path of the cluster options in the CIB.
const OPTIONS: [&str; 2] = ["configuration", "crm_config"];
const ERRORS_MAX: usize = 100;

/// An error that lists what is wrong with a configuration. `at` is a JSON pointer into the request.
pub(crate) fn refused(at: &str, mut errors: Vec<String>) -> Error {
    errors.truncate(ERRORS_MAX);
    let first = errors.first().map_or("The configuration is invalid.", String::as_str);
    let mut error = Error::new(ErrorKind::Refused, first);
    let place = |detail| Place { at: at.to_owned(), detail, near: Vec::new() };
    error.more.errors = errors.into_iter().map(place).collect();
    error
}

/// Loads `content` into a copy of `cib`. Returns the new CIB and warnings, or the errors.
pub(crate) fn load(
    cib: &Element,
    content: &str,
    format: Format,
    scope: Scope<'_>,
    secrets: &Secrets,
) -> std::result::Result<(Element, Vec<String>), Vec<String>> {
    let (mut loaded, notes) = embedded::load(cib.clone(), content, format, scope)?;
    restore_addresses(cib, &mut loaded, secrets)?;
    keep_maintained_options(cib, &mut loaded);
    Ok((loaded, notes))
}

/// Replaces the masked address of each alert recipient with the real one.
pub(crate) fn restore_addresses(
    old: &Element,
    new: &mut Element,
    secrets: &Secrets,
) -> std::result::Result<(), Vec<String>> {
    let old = old.at(&["configuration", "alerts"]);
    for alert in
        new.at_mut(&["configuration", "alerts"]).into_iter().flat_map(Element::children_mut)
    {
        let id = alert.id().unwrap_or_default().to_owned();
        let known = old.and_then(|all| all.child_with_id("alert", &id));
        let mut known: Vec<&Element> =
            known.into_iter().flat_map(|it| it.children_named("recipient")).collect();
        for recipient in alert.children_mut().filter(|it| it.name() == "recipient") {
            let masked = secrets.masked_value(recipient);
            if masked.is_none() || masked.as_deref() != recipient.get("value") {
                continue;
            }
            // Several recipients on one host have the same mask. Their ids, or else their order,
            // distinguish them.
            let fits = |it: &&Element| secrets.masked_value(it) == masked;
            let same_id = known.iter().position(|it| fits(it) && it.id() == recipient.id());
            let Some(at) = same_id.or_else(|| known.iter().position(fits)) else {
                return Err(vec![format!(
                    "alert {id}: a recipient's address is masked and matches no stored one; enter \
                     the real address"
                )]);
            };
            recipient.set("value", known.remove(at).get("value").unwrap_or_default());
        }
    }
    Ok(())
}

/// Copies the [`MAINTAINED`] options that `new` lacks from `old`.
fn keep_maintained_options(old: &Element, new: &mut Element) {
    let has = |cib: &Element, name: &str| {
        cib.at(&OPTIONS).is_some_and(|all| all.descendants().any(|it| it.get("name") == Some(name)))
    };
    for set in old.at(&OPTIONS).into_iter().flat_map(Element::children) {
        for (position, pair) in set.children().enumerate() {
            let Some(name) = pair.get("name").filter(|name| MAINTAINED.contains(name)) else {
                continue;
            };
            if has(new, name) {
                continue;
            }
            let (all, id) = (new.child_or_new(OPTIONS[0]).child_or_new(OPTIONS[1]), set.id());
            let id = id.unwrap_or_default();
            if all.child_with_id(set.name(), id).is_none() {
                all.push(Element::new(set.name()).with("id", id));
            }
            if let Some(nodes) = all.child_with_id_mut(set.name(), id).map(Element::nodes_mut) {
                nodes.insert(position.min(nodes.len()), xml::Node::Element(pair.clone().into()));
            }
        }
    }
}

/// Restores the list of API tokens from `old`, because plans must not change it. Otherwise loading
/// an old configuration or an undo could revoke the caller's own token, or restore a removed one.
pub(crate) fn keep_tokens(old: &Element, new: &mut Element) {
    let tokens = |cib: &Element| {
        let nodes = cib.at(&OPTIONS)?.nodes();
        let is_set =
            |it: &xml::Node| matches!(it, xml::Node::Element(it) if it.id() == Some(TOKEN_SET));
        nodes.iter().position(is_set).map(|at| (at, nodes[at].clone()))
    };
    let (was, is) = (tokens(old), tokens(new));
    if was == is {
        return;
    }
    let nodes = new.child_or_new(OPTIONS[0]).child_or_new(OPTIONS[1]).nodes_mut();
    if let Some((at, _)) = is {
        nodes.remove(at);
    }
    if let Some((at, set)) = was {
        nodes.insert(at.min(nodes.len()), set);
    }
}

/// Undoes a change in `cib`. Returns the new CIB and warnings.
pub(crate) fn undo(
    host: &dyn Host,
    cib: &Element,
    change: ChangeNumber,
    secrets: &Secrets,
) -> Result<(Element, Vec<String>)> {
    let unknown = || Error::unknown("change", &change.to_string(), []);
    let (journal, now) = host.journal()?.ok_or_else(unknown)?;
    let now = Arc::new(without_status(&now).with_child(Element::new("status")));
    let mut copy = Source::in_memory(now.clone());
    // The plan is reviewed as a whole, later.
    let warnings =
        undo::undo(&mut copy, &journal, change.0, Force::Yes).map_err(|error| match error {
            UndoError::Unknown(_) => unknown(),
            UndoError::JournalBehind => Error::new(ErrorKind::Busy, error.to_string()),
            UndoError::Commit(CommitError::Conflicts(all)) => {
                conflict(ErrorKind::InTheWay, &all, secrets)
            }
            other => Error::new(ErrorKind::Refused, other.to_string()),
        })?;
    let undone = copy.document().map_err(Error::unreachable)?;
    let merged = merge::merge(&now, &undone, cib);
    Ok((merged.map_err(|all| conflict(ErrorKind::InTheWay, &all, secrets))?, warnings))
}

/// An error with both versions of each conflicting value.
pub(crate) fn conflict(kind: ErrorKind, conflicts: &[Conflict], secrets: &Secrets) -> Error {
    let convert = |conflict: &Conflict| {
        let mut masked = conflict.clone();
        let mut shown = error::Conflict {
            object: String::new(),
            name: None,
            yours: None,
            theirs: None,
            was: None,
            text: String::new(),
        };
        match &mut masked {
            Conflict::Value { place, name, read, ours, theirs } => {
                // An attribute named `value` may be secret too: it is an alert recipient's address,
                // or belongs to an nvpair whose name is only in `place`.
                let is_secret = secrets.is_secret(name) || name == "value";
                for value in [&mut *read, ours, theirs].into_iter().flatten().filter(|_| is_secret)
                {
                    HIDDEN.clone_into(value);
                }
                (shown.object, shown.name) = (place.clone(), Some(name.clone()));
                (shown.yours, shown.theirs, shown.was) =
                    (ours.clone(), theirs.clone(), read.clone());
            }
            Conflict::CreatedTwice { place, ours, theirs } => {
                (**ours, **theirs) = (secrets.mask(ours), secrets.mask(theirs));
                shown.object.clone_from(place);
                (shown.yours, shown.theirs) = (Some(ours.to_pretty()), Some(theirs.to_pretty()));
            }
            Conflict::Deleted { place, changed, .. } => {
                **changed = secrets.mask(changed);
                shown.object.clone_from(place);
            }
            Conflict::Moved { place, .. }
            | Conflict::Order { place, .. }
            | Conflict::Dangling { place, .. } => shown.object.clone_from(place),
            Conflict::Invalid(_) => "configuration".clone_into(&mut shown.object),
        }
        error::Conflict { text: secrets.redact(&masked.to_string()), ..shown }
    };
    let all: Vec<error::Conflict> = conflicts.iter().take(ERRORS_MAX).map(convert).collect();
    let mut error = Error::new(
        kind,
        all.first().map_or("Another change conflicts with this one.", |first| &first.text),
    );
    error.more.conflicts = all;
    error
}

/// As with `crm`, only new definitions require that their agent is installed on this node. A
/// changed parameter is checked only if the agent is installed.
fn is_checked_with_agents(op: &Op, cib: &Element) -> bool {
    let is_installed = |primitive: &Element| {
        let class = primitive.get("class").and_then(Class::parse);
        class.zip(primitive.get("type")).is_some_and(|(class, kind)| {
            AgentDirs::system().exists(&AgentName::new(class, primitive.get("provider"), kind))
        })
    };
    match op {
        Op::Configure { .. } | Op::Apply { .. } => true,
        Op::Set { resource: Some(id), .. } => {
            let resource = cib.at(&["configuration", "resources"]).and_then(|all| all.find_id(id));
            resource.is_some_and(|it| it.descendants().any(is_installed))
        }
        _ => false,
    }
}

/// Rejects the errors that a change adds to a complete CIB. Returns the warnings that it adds.
pub(crate) fn verify(
    before: &Element,
    after: &Element,
    ops: &[Op],
    force: Force,
    secrets: &Secrets,
) -> Result<Vec<Problem>> {
    let refuse =
        |all: Vec<Problem>| refused("/do", all.iter().map(|it| secrets.redact(&it.text)).collect());
    let mut found = admin::verify::verify(without_status(after));
    if admin::verify::violates_schema(&found) {
        return Err(refuse(found));
    }
    let mut warnings = match ops.iter().any(|op| is_checked_with_agents(op, after)) {
        true => embedded::check(before, after, force).map_err(refuse)?,
        false => Vec::new(),
    };
    // The review reports a new invalid value.
    found.retain(|it| it.needs_action() && it.check != rules::INVALID_VALUE);
    if !found.is_empty() {
        let known = BTreeSet::from_iter(texts(&admin::verify::verify(without_status(before))));
        found.retain(|it| !known.contains(&it.text));
    }
    warnings.extend(found.extract_if(.., |it| it.severity != Severity::Error));
    if found.is_empty() { Ok(warnings) } else { Err(refuse(found)) }
}

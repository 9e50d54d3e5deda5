//! Performs a CIB request: edits the document, checks permissions, updates the version, creates the
//! patch and validates the result.
//!
//! [`perform`] is a pure function of the document and the request. Every node runs it on the same
//! requests in the same order, so its result, especially the new epoch, must depend on nothing
//! else.
//!
//! Source: `spec/cib.md` §5.2–§5.4, §6.
#![expect(
    clippy::result_large_err,
    reason = "each request creates one Outcome, which is returned on both success and failure"
)]

mod transaction;

use std::sync::Arc;

use base::author::Author;
use xml::Element;

use crate::acl;
use crate::authors;
use crate::diff::{configuration_changed, diff, same};
use crate::digest;
use crate::document::{empty, find_section};
use crate::feature_set::FeatureSet;
use crate::jobs;
use crate::operation::{Op, call};
use crate::ops::{self, Effect};
use crate::patch;
use crate::rc::ResultCode;
use crate::schema;
use crate::upgrade::{self, Step, Upgraded};
use crate::version::{CibVersion, NEWEST_FEATURE_SET, compare_feature_sets};

/// A request, independent of its transport.
#[derive(Debug, Clone, Default)]
pub struct Request<'a> {
    /// The section, or an XPath with [`call::XPATH`]; empty for the document.
    pub section: &'a str,
    pub input: Option<&'a Element>,
    /// Bits of [`call`].
    pub options: u32,
    /// The user for ACL checks; empty for the cluster itself.
    pub user: &'a str,
    /// Finds the groups of a user. Without it users have none.
    pub groups_of: Option<fn(&str) -> Vec<String>>,
    /// The highest schema to upgrade to; `None` for the newest that all nodes support.
    pub schema_max: Option<&'a str>,
    /// When the whole document is replaced, the digest that the input must have.
    pub digest: Option<&'a str>,
    /// The input (a full copy from a peer) sets the version counters, so they are not incremented.
    pub counters_given: bool,
    /// The input is a full copy from a peer that keeps the record of [`authors`].
    pub authors_given: bool,
    /// The feature set to emulate where releases differ. CIB managers must use the DC's so that all
    /// copies stay equal. Tools that work on a file can pass `None`.
    pub feature_set: Option<FeatureSet>,
    /// Node the request came from (`update-origin`).
    pub origin: Option<&'a str>,
    /// Program it came from (`update-client`).
    pub client: Option<&'a str>,
    /// Local time in ctime's form (`cib-last-written`).
    pub now: &'a str,
    /// Put a digest into the patch.
    pub want_digest: bool,
}

impl Request<'_> {
    fn has(&self, option: u32) -> bool {
        self.options & option != 0
    }

    /// Appending a whole object does not raise the epoch (before Pacemaker 3.0.0).
    fn ignores_appended(&self) -> bool {
        self.feature_set.is_some_and(|set| !set.is_pacemaker_3())
    }

    /// Replacing an element with an identical one counts as a change (since Pacemaker 3.0.0).
    fn counts_replacing(&self) -> bool {
        self.feature_set.is_some_and(FeatureSet::is_pacemaker_3)
    }

    /// Replacing the whole document with an identical one counts as a change (since 3.0.3).
    fn counts_replacing_all(&self) -> bool {
        !self.counters_given && self.feature_set.is_some_and(|set| set >= FeatureSet::new(3, 20, 5))
    }

    /// Whether to emulate two quirks of all Pacemaker releases. An XPath modify fails at the first
    /// match that does not contain the object, and never creates it. An XPath create appends to the
    /// root, which no schema allows.
    fn has_strict_xpath(&self) -> bool {
        self.feature_set.is_some()
    }

    /// `name++` becomes 1 if the attribute had no value (before Pacemaker 2.1.8).
    fn resolves_increments(&self) -> bool {
        self.feature_set.is_none_or(|set| set < FeatureSet::new(3, 19, 5))
    }

    fn groups(&self) -> Vec<String> {
        self.groups_of.map_or_else(Vec::new, |groups_of| groups_of(self.user))
    }

    /// Refuses a change that the user may not make, and limits the user's jobs.
    fn check_rights(&self, old: &Element, new: &mut Element) -> Result<(), ResultCode> {
        if acl::applies(old, self.user) {
            acl::check_change(old, new, self.user, &self.groups())?;
            if jobs::differ(old, new) {
                acl::limit_jobs(old, new, self.user, &self.groups());
            }
        }
        Ok(())
    }
}

/// The result of a request.
#[derive(Debug, Clone)]
pub struct Outcome {
    pub rc: ResultCode,
    /// Data for the requester.
    pub output: Option<Arc<Element>>,
    /// The new document, if it changed.
    pub document: Option<Arc<Element>>,
    /// The patch from the old to the new document, if they differ. Also set for rejected changes,
    /// so that subscribers see what was attempted.
    pub diff: Option<Element>,
    /// The document must be written to disk.
    pub persist: bool,
    /// The validation errors, if the schema rejected the document.
    pub problems: Vec<schema::Problem>,
    pub upgrade_steps: Vec<Step>,
}

impl Outcome {
    fn failed(rc: ResultCode) -> Outcome {
        Outcome {
            rc,
            output: None,
            document: None,
            diff: None,
            persist: false,
            problems: Vec::new(),
            upgrade_steps: Vec::new(),
        }
    }

    fn answer(output: Option<Arc<Element>>) -> Outcome {
        Outcome { output, ..Outcome::failed(ResultCode::OK) }
    }
}

/// Performs an operation on a document. Operations on the CIB manager itself (sync, ping, primary,
/// …) fail with [`ResultCode::EINVAL`].
pub fn perform(cib: &Arc<Element>, op: Op, request: &Request<'_>) -> Outcome {
    match op {
        Op::Query => query(cib, request),
        Op::Noop => Outcome::answer(None),
        Op::Transaction => transaction::commit(cib, request),
        _ if op.modifies() && op != Op::Primary => change(cib, op, request),
        _ => Outcome::failed(ResultCode::EINVAL),
    }
}

fn query(cib: &Arc<Element>, request: &Request<'_>) -> Outcome {
    let filtered;
    let cib = if acl::applies(cib, request.user) {
        match acl::readable(cib, request.user, &request.groups()) {
            Some(readable) => {
                filtered = Arc::new(readable);
                &filtered
            }
            None => return Outcome::failed(ResultCode::EACCES),
        }
    } else {
        cib
    };
    if request.has(call::XPATH) {
        return query_xpath(cib, request);
    }
    let Some(path) = find_section(cib, request.section) else {
        return Outcome::failed(ResultCode::ENXIO);
    };
    if path.is_root() && !request.has(call::NO_CHILDREN) {
        return Outcome::answer(Some(Arc::clone(cib)));
    }
    match cib.element_at(&path) {
        Some(found) => Outcome::answer(Some(Arc::new(query_result(found, request)))),
        None => Outcome::failed(ResultCode::ENXIO),
    }
}

fn query_result(element: &Element, request: &Request<'_>) -> Element {
    if request.has(call::NO_CHILDREN) { element.without_children() } else { element.clone() }
}

fn query_xpath(cib: &Element, request: &Request<'_>) -> Outcome {
    let paths = ops::matches(cib, request.section);
    if paths.is_empty() {
        return Outcome::failed(ResultCode::ENXIO);
    }
    if request.has(call::XPATH_ADDRESS) && !request.has(call::NO_CHILDREN) {
        let mut list = Element::new("xpath-query");
        for path in &paths {
            list.push(Element::new("xpath-query-path").with("id", cib.xpath_of(path)));
        }
        return Outcome::answer(Some(Arc::new(list)));
    }
    let mut found = paths.iter().filter_map(|path| cib.element_at(path));
    if paths.len() == 1 {
        return Outcome::answer(
            found.next().map(|element| Arc::new(query_result(element, request))),
        );
    }
    let mut list = Element::new("xpath-query");
    for element in found {
        list.push(query_result(element, request));
    }
    Outcome::answer(Some(Arc::new(list)))
}

/// The edited document with updated counters, before validation.
struct Change {
    new: Element,
    /// Something in `configuration` changed, or the record of a job.
    configuration: bool,
    /// The version before the automatic increment: the old one, unless the request set it.
    requested_version: CibVersion,
    upgrade_steps: Vec<Step>,
}

fn change(cib: &Arc<Element>, op: Op, request: &Request<'_>) -> Outcome {
    let Change { mut new, configuration, upgrade_steps, .. } = match attempt(cib, op, request) {
        Ok(Some(change)) => change,
        Ok(None) => return Outcome::answer(None),
        Err(refused) => return refused,
    };
    let diff = finish_change(cib, &mut new, configuration, request);
    match validate_change(cib, new, request.section != "status") {
        Ok(document) => Outcome {
            document: Some(document),
            diff,
            persist: configuration || op == Op::Replace && replaces_document(request),
            upgrade_steps,
            ..Outcome::failed(ResultCode::OK)
        },
        Err(refused) => Outcome { diff, ..refused },
    }
}

/// Runs an operation on a copy; `None` if it changes nothing.
fn attempt(cib: &Arc<Element>, op: Op, request: &Request<'_>) -> Result<Option<Change>, Outcome> {
    let mut new = Element::clone(cib);
    let mut upgrade_steps = Vec::new();
    let effect = apply_operation(cib, &mut new, op, request, &mut upgrade_steps)
        .map_err(|(rc, output)| Outcome { output: output.map(Arc::new), ..Outcome::failed(rc) })?;
    if op != Op::Patch && !request.counters_given && jobs::differ(cib, &new) {
        jobs::keep(cib, &mut new);
    }
    // Another peer may still pass on the record that it once received.
    let takes_authors =
        request.authors_given || request.counters_given && authors::text(cib).is_none();
    if !takes_authors {
        authors::set_text(&mut new, authors::text(cib));
    }
    request.check_rights(cib, &mut new).map_err(Outcome::failed)?;
    let changes_jobs = jobs::differ(cib, &new);
    check_versions(cib, &new).map_err(Outcome::failed)?;
    if request.resolves_increments() && op != Op::Delete {
        ops::resolve_increments(cib, &mut new);
    }

    let configuration =
        configuration_changed(cib, &new) || effect.forced_configuration || changes_jobs;
    if !configuration && !effect.forced && same(cib, &new) {
        return Ok(None);
    }
    let raises_epoch = configuration && !(effect.appended && request.ignores_appended());
    let requested_version = CibVersion::of(&new);
    if !(request.counters_given || request.has(call::INHIBIT_BCAST)) {
        raise_counters(&mut new, raises_epoch);
    }
    Ok(Some(Change { new, configuration, requested_version, upgrade_steps }))
}

/// Creates the patch. For a change of the configuration, also records its time and author in `new`.
fn finish_change(
    cib: &Element,
    new: &mut Element,
    configuration: bool,
    request: &Request<'_>,
) -> Option<Element> {
    if configuration && !request.counters_given {
        authors::note(cib, new, Author::of(request.client.unwrap_or_default()));
    }
    let mut patch = diff(cib, new);
    if request.want_digest
        && let Some(patch) = &mut patch
        && let Some(digest) = digest::common(new, FeatureSet::of(new).unwrap_or(FeatureSet::MIN))
    {
        patch.set("digest", digest);
    }
    if configuration && !request.has(call::NO_MTIME) {
        stamp(new, request);
    }
    patch
}

/// Validates a new document. Errors are ignored unless `must_be_valid`, which is false for status
/// updates. Those are still validated when that is cheap, so that the next configuration change can
/// be validated incrementally.
fn validate_change(
    cib: &Arc<Element>,
    new: Element,
    must_be_valid: bool,
) -> Result<Arc<Element>, Outcome> {
    let verdict = if must_be_valid || schema::is_known_valid(cib) {
        schema::validate_after(cib, &new)
    } else {
        // Not validated, so the document must not be remembered as valid.
        Err(Vec::new())
    };
    let is_valid = verdict.is_ok();
    let new = Arc::new(new);
    if must_be_valid && let Err(problems) = verdict {
        let output = Some(new);
        return Err(Outcome { output, problems, ..Outcome::failed(ResultCode::SCHEMA_VALIDATION) });
    }
    if is_valid {
        schema::remember_valid(&new);
    }
    Ok(new)
}

fn replaces_document(request: &Request<'_>) -> bool {
    let whole = request.has(call::XPATH) || matches!(request.section, "" | "cib" | "all");
    whole && request.input.is_some_and(|input| input.name() == "cib")
}

/// The result code of a failed operation, and any data for the requester.
type Refused = (ResultCode, Option<Element>);

/// Runs the operation itself on the copy.
fn apply_operation(
    old: &Element,
    new: &mut Element,
    op: Op,
    request: &Request<'_>,
    upgrade_steps: &mut Vec<Step>,
) -> Result<Effect, Refused> {
    let only_rc = |rc: ResultCode| (rc, None);
    let section = request.section;
    let multiple = request.has(call::MULTIPLE);
    let can_create = request.has(call::CAN_CREATE);
    let xpath = request.has(call::XPATH);
    if op == Op::Delete && xpath {
        return ops::delete_xpath(new, section, multiple).map_err(only_rc);
    }
    match op {
        Op::Bump => {
            let mut version = CibVersion::of(new);
            version.epoch = version.epoch.saturating_add(1);
            version.store(new);
            return Ok(Effect::default());
        }
        Op::Erase => {
            erase(new);
            return Ok(Effect::default());
        }
        Op::Upgrade => {
            *upgrade_steps = upgrade_document(new, request).map_err(only_rc)?;
            return Ok(Effect::default());
        }
        _ => {}
    }
    let input = request.input.ok_or_else(|| only_rc(ResultCode::EINVAL))?;
    let input = if op == Op::Patch || xpath {
        input
    } else {
        section_of_input(input, section).ok_or_else(|| only_rc(ResultCode::EINVAL))?
    };
    match op {
        Op::Create if xpath => {
            let section = if request.has_strict_xpath() { "/*" } else { section };
            ops::create_xpath(new, section, input).map_err(only_rc)
        }
        Op::Create => {
            ops::create(new, section, input, can_create).map_err(|error| (error.rc, error.failed))
        }
        Op::Modify => {
            let effect = if xpath {
                let is_strict = request.has_strict_xpath();
                let create = can_create && !is_strict;
                ops::modify_xpath(new, section, input, multiple, create, is_strict)
            } else {
                ops::modify(new, section, input, can_create)
            };
            if request.has(call::MIXED_UPDATE) && effect.is_ok() {
                ops::drop_deleted(old, new);
            }
            effect.map_err(only_rc)
        }
        Op::Delete => ops::delete(new, section, input).map_err(only_rc),
        Op::Replace if xpath => ops::replace_xpath(new, section, input, multiple).map_err(only_rc),
        Op::Replace if input.name() == "cib" => {
            replace_document(new, input, request).map_err(only_rc)
        }
        Op::Replace => {
            let force_change = request.counts_replacing();
            ops::replace(new, section, input, force_change).map_err(only_rc)
        }
        Op::Patch => {
            *new = patch::apply(new, input).map_err(only_rc)?;
            Ok(Effect::default())
        }
        _ => Err(only_rc(ResultCode::EINVAL)),
    }
}

/// If the input for a section is a whole CIB, extracts that section, which must exist.
fn section_of_input<'a>(input: &'a Element, section: &str) -> Option<&'a Element> {
    if input.name() != "cib" || matches!(section, "" | "cib" | "all") {
        return Some(input);
    }
    find_section(input, section).and_then(|path| input.element_at(&path))
}

fn erase(cib: &mut Element) {
    let mut erased = empty(0);
    for (name, value) in cib.attrs() {
        erased.set(name, value);
    }
    let mut version = CibVersion::of(&erased);
    version.admin_epoch = version.admin_epoch.saturating_add(1);
    version.store(&mut erased);
    *cib = erased;
}

fn upgrade_document(cib: &mut Element, request: &Request<'_>) -> Result<Vec<Step>, ResultCode> {
    // A document has the feature set of the oldest node, which must still be able to read it. This
    // also applies to files, which are usually loaded back into their cluster.
    let oldest = FeatureSet::of(cib).or(request.feature_set);
    let limit = oldest.map_or(schema::NEWEST, schema::newest_for);
    let max = request.schema_max.and_then(schema::version_of).unwrap_or(limit);
    let upgraded = upgrade::upgrade_to(cib, max)?;
    if !upgraded.raised {
        return Err(ResultCode::SCHEMA_UNCHANGED);
    }
    let Upgraded { document, steps, .. } = upgraded;
    *cib = document;
    let mut version = CibVersion::of(cib);
    version.admin_epoch = version.admin_epoch.saturating_add(1);
    version.epoch = 1;
    version.num_updates = 1;
    version.store(cib);
    Ok(steps)
}

fn replace_document(
    cib: &mut Element,
    input: &Element,
    request: &Request<'_>,
) -> Result<Effect, ResultCode> {
    if let Some(wanted) = request.digest
        && !digest::is_v2(input, wanted)
    {
        return Err(ResultCode::OLD_DATA);
    }
    if CibVersion::of(input) < CibVersion::of(cib) {
        return Err(ResultCode::OLD_DATA);
    }
    *cib = input.clone();
    Ok(Effect { forced: request.counts_replacing_all(), ..Effect::default() })
}

/// Rejects an unsupported feature set and decreasing version counters.
fn check_versions(old: &Element, new: &Element) -> Result<(), ResultCode> {
    if new
        .get("crm_feature_set")
        .is_some_and(|set| compare_feature_sets(set, NEWEST_FEATURE_SET).is_gt())
    {
        return Err(ResultCode::EPROTONOSUPPORT);
    }
    let (old, new) = (CibVersion::of(old), CibVersion::of(new));
    if (new.admin_epoch, new.epoch) < (old.admin_epoch, old.epoch) {
        return Err(ResultCode::OLD_DATA);
    }
    Ok(())
}

fn raise_counters(cib: &mut Element, configuration: bool) {
    let mut version = CibVersion::of(cib);
    if configuration {
        version.epoch = version.epoch.saturating_add(1);
        version.num_updates = 0;
    } else {
        version.num_updates = version.num_updates.saturating_add(1);
    }
    version.store(cib);
}

/// Records the time and author of a change. Schemas before 1.2 have no attributes for the author.
fn stamp(cib: &mut Element, request: &Request<'_>) {
    cib.set("cib-last-written", request.now);
    let schema = cib.get("validate-with").unwrap_or("");
    if schema::index_of(schema) < schema::index_of("pacemaker-1.2") {
        return;
    }
    let user = Some(request.user).filter(|user| !user.is_empty());
    let stamps = [
        ("update-origin", request.origin),
        ("update-client", request.client),
        ("update-user", user),
    ];
    for (name, value) in stamps {
        match value {
            Some(value) => cib.set(name, value),
            None => {
                cib.unset(name);
            }
        }
    }
}

#[cfg(test)]
mod tests;

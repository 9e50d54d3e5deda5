//! Access to the CIB in use: reads it, verifies an edited copy, and commits the difference.

use std::io::{self, IsTerminal};

use admin::change::{self, CibStore, CommitError};
use admin::cluster::Cluster;
use admin::params::{self, Kind, Parameter};
use admin::review::{Consent, Force};
use admin::source::{self, CibLocation, OpenMode, Source};
use admin::verify::{has_errors, is_clean, violates_schema};
use admin::wait_idle;
use crm_language::running;
use status::Wording;
use status::problems::Kind::{NoFenceDevice, NoMonitor, SchedulerLog, SchemaViolation};
use status::problems::{Problem, Severity, rules};
use xml::Element;

use crate::console;
use crm_language::session::Session;

fn open(location: &CibLocation, mode: OpenMode) -> Result<Source, String> {
    location.open("crm", mode).map_err(|rc| match (&location.shadow, &location.file) {
        (Some(name), _) => {
            format!("cannot read the shadow CIB {name}: {rc}; `crm cib list` lists the shadow CIBs")
        }
        (None, Some(file)) => format!("cannot read the CIB in {file}: {rc}"),
        (None, None) => format!(
            "cannot read the CIB: could not connect to the cluster: {rc}; Pacemaker must be \
             running (`crm cluster start`), and you must be root or in the group haclient"
        ),
    })
}

/// Reads the CIB in use (live, shadow or file).
pub fn read(location: &CibLocation) -> Result<Element, String> {
    open(location, OpenMode::ReadOnly)?.read()
}

/// Whether the CIB in use is the cluster's own, not a file or a shadow.
pub fn is_live(location: &CibLocation) -> bool {
    location.file.is_none() && location.shadow.is_none()
}

/// Prints the messages about the side effects of the last edits.
pub fn print_notes(session: &mut Session) {
    console::notes(session.take_notes());
}

/// Verifies an edited configuration and prints the findings. Returns whether it is valid.
pub fn verify(cib: &Element) -> bool {
    if cannot_be_checked(cib) {
        return false;
    }
    let (found, wording) = findings(cib);
    print_findings(&found, wording)
}

/// Like [`verify`], but silent if the configuration is valid. As long as there are no resources,
/// warnings and missing fencing are accepted. So is deleting the last fence device of `original`,
/// which the commit reviews.
pub fn verify_for_commit(original: &Element, cib: &Element) -> bool {
    if cannot_be_checked(cib) {
        return false;
    }
    let (mut found, wording) = findings(cib);
    // The commit refuses a new invalid value. An old one must not block other changes.
    found.retain(|it| it.check != rules::INVALID_VALUE);
    let lacks_fencing = |it: &Problem| it.kind == NoFenceDevice;
    let resources = cib.at(&["configuration", "resources"]);
    if resources.is_none_or(|all| all.children().next().is_none()) {
        found
            .retain(|it| !lacks_fencing(it) && it.needs_action() && it.severity == Severity::Error);
    }
    let before = original.at(&["configuration", "resources"]);
    if found.iter().any(lacks_fencing)
        && before
            .into_iter()
            .flat_map(cib::document::primitives)
            .any(|it| it.get("class") == Some("stonith"))
    {
        found
            .extract_if(.., |it| {
                lacks_fencing(it) || it.severity == Severity::Warning && it.kind != SchedulerLog
            })
            .for_each(|it| console::warning(&it.text));
    }
    is_clean(&found) || print_findings(&found, wording)
}

/// Prints an error and returns `true` if ACLs hide attributes that verification needs.
fn cannot_be_checked(cib: &Element) -> bool {
    let is_hidden = source::hides_root(cib);
    if is_hidden {
        console::error(
            "cannot verify the change: your role does not let you read the attributes of `/cib`, \
             which name the schema. Add `read xpath:/cib` to the role, with `deny` for anything \
             that must stay hidden",
        );
    }
    is_hidden
}

fn findings(cib: &Element) -> (Vec<Problem>, Wording) {
    let wording = Wording::of(cib);
    let found = admin::verify::verify(cib.clone());
    if !violates_schema(&found) {
        return (found, wording);
    }
    // Reparse, so that line numbers refer to the output of `show xml`.
    let read = xml::parse(&cib.to_pretty());
    (read.map_or(found, admin::verify::verify), wording)
}

/// Prints the findings in the wording of the cluster's Pacemaker version. Returns whether the
/// configuration is valid.
fn print_findings(found: &[Problem], wording: Wording) -> bool {
    for it in found {
        let named = |word: &str| match wording {
            _ if it.kind == SchemaViolation => it.text.clone(),
            Wording::Newest if it.needs_action() => format!("{word}: {}", it.text),
            _ => format!("({}) \t{word}: {}", it.check, it.text),
        };
        match it.severity {
            Severity::Error => console::error(&named("error")),
            Severity::Warning => console::warning(&named("warning")),
            Severity::Note | Severity::Good => {}
        }
    }
    if is_clean(found) {
        return true;
    }
    console::error(match (wording, has_errors(found)) {
        (Wording::Newest, _) => "Configuration invalid",
        (Wording::Pacemaker2, false) => {
            "crm_verify: Warnings found during check: config may not be valid"
        }
        (Wording::Pacemaker2, _) => "crm_verify: Errors found during check: config not valid",
    });
    false
}

/// Reapplies the pending changes on top of the CIB `now`. On conflict, the session is unchanged.
pub fn rebase(session: &mut Session, now: Element) -> Result<(), String> {
    session.rebase(now).map_err(|conflicts| {
        conflicts.iter().for_each(|conflict| console::error(&conflict.to_string()));
        "the pending changes conflict with the CIB that was just read (see above); in `configure`, \
         first run `commit`, or `refresh` to discard them"
            .to_owned()
    })
}

pub(crate) fn is_attended() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal()
}

/// At a terminal, a dangerous change needs a confirmation. A script only gets a warning.
pub(crate) fn consent(location: &CibLocation, force: Force) -> Consent {
    fn ask(dangers: &[String]) -> bool {
        dangers.iter().for_each(|text| console::warning(text));
        !is_attended() || console::confirm("Do you still want to make this change", false)
    }
    // A plan lists the dangers itself.
    let ask = if admin::plan::is_dry_run(location) { |_: &[String]| true } else { ask };
    Consent::Ask(ask).or_forced(force == Force::Yes)
}

/// Writes the session's changes, preserving concurrent changes by others. On error, nothing is
/// written and the session is unchanged.
pub fn commit(location: &CibLocation, session: &mut Session, force: Force) -> Result<(), String> {
    let mut store = open(location, OpenMode::ReadWrite)?;
    if location.is_local() {
        let risks = readiness::of_change(session.original(), session.cib());
        risks.iter().for_each(|it| console::warning(&it.text));
    }
    let review = change::commit_reviewed(
        &mut store,
        session.original(),
        session.cib(),
        consent(location, force),
    )
    .map_err(report)?;
    // Scripts search the output of `crm -d` for this line, to find out whether anything changed.
    if crate::preferences::is_on("core.debug") && !admin::plan::is_dry_run(location) {
        console::out(&format!("DEBUG: CIB commit successful at {}\n", status::clock::now()));
    }
    // A plan lists these itself.
    if !admin::plan::is_dry_run(location) {
        // Scripts often add a monitor with a later command, and crmsh is silent.
        let shown = review.concerns().filter(|it| it.kind != NoMonitor || is_attended());
        shown.for_each(|it| console::warning(&it.text));
    }
    match store.read() {
        Ok(cib) => session.set_baseline(cib),
        // The commit succeeded. If reading keeps failing, the next command reports it.
        Err(_) => session.set_baseline(session.cib().clone()),
    }
    Ok(())
}

/// Prints the details of a failed commit, and returns its last line.
fn report(error: CommitError) -> String {
    match error {
        CommitError::Conflicts(conflicts) => {
            conflicts.iter().for_each(|conflict| console::error(&conflict.to_string()));
            "conflicting change by another administrator; nothing was written. Run `refresh` and \
             repeat your changes"
                .into()
        }
        CommitError::NeedsForce(refusal) => {
            refusal.0.iter().for_each(|reason| console::error(reason));
            "nothing was committed; to make this change anyway, use `crm --force` or `commit force`"
                .into()
        }
        other => other.to_string(),
    }
}

/// The live cluster's state. `None` for CIB files and shadow CIBs, where nothing runs.
pub(crate) fn cluster(location: &CibLocation) -> Option<Cluster> {
    if is_live(location) { Cluster::open(location, "crm").ok() } else { None }
}

/// Stops a resource and waits for it. On error, its target-role may remain `Stopped`.
pub(crate) fn stop_resource(
    location: &CibLocation,
    cluster: &mut Cluster,
    id: &str,
) -> Result<(), String> {
    let role =
        Parameter { resource: id, kind: Kind::Meta, name: "target-role", ..Parameter::default() };
    params::set(cluster, &role, "Stopped", &mut |_| {}).map_err(|error| error.report())?;
    let is_settled = wait_idle::wait(location, "crm_resource", wait_idle::DEFAULT_TIMEOUT).is_ok();
    cluster.refresh().map_err(|error| error.report())?;
    match running::management(cluster, id) {
        None => Ok(()),
        Some(_) if is_settled => Err(format!(
            "it is still running although its target-role is now Stopped; \
             `quorate explain {id}` shows why"
        )),
        Some(_) => Err(format!(
            "it is still running and the cluster did not become idle; its target-role stays \
             Stopped. Delete it once `crm resource status {id}` shows that it is not running"
        )),
    }
}

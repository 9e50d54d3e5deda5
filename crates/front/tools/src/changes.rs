//! `quorate changes` and `quorate undo`: list and undo configuration changes.

use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;

use admin::change::CommitError;
use admin::describe::{describe, summarize};
use admin::error::AdminError;
use admin::review::Force;
use admin::source::{CibLocation, OpenMode, Source};
use admin::undo::{UndoError, before_and_after, last_manual_change, number, undo, version_of};
use admin::{plan, secrets};
use base::CrmExit;
use cib::journal::{Journal, Walk};
use cib::merge;
use cib::store::{DIRECTORY, Store};
use cli::{Command, Parsed, flag, operand, value};
use plans::comparison::Reader;
use plans::jobs::Watch;
use plans::{Host, Local, Prediction, commit, refusal};
use programs::wait;
use serde_json::{Value, json};
use status::model::{Time, build};
use xml::Element;

use crate::output::{self, Fail, Out, print_escaped};
use crate::work::{Console, require_no_stop};

/// The CIB manager writes the change journal up to three seconds after a change.
const JOURNAL_TIMEOUT: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(200);

pub fn changes_command() -> Command {
    output::with_old_options(
        cli::command("changes", "list configuration changes with their time and author").args([
            value("number", 'n', "N", "show at most N changes (default 20)"),
            cli::json().short('j'),
        ]),
    )
}

pub fn undo_command() -> Command {
    output::with_old_options(
        cli::command("undo", "revert a configuration change, and keep later ones")
            .before_help("To redo a change, undo its undo.")
            .args([
                operand(
                    "CHANGE",
                    "a number from `quorate changes` (default: an administrator's last change)",
                ),
                flag("plan", ' ', "show what would change, but change nothing"),
                flag("no-stop", ' ', "refuse a plan that leaves a running service stopped"),
                flag("force", ' ', "undo even if that restores an invalid value, breaks fencing, or gets a node fenced"),
            ]),
    )
}

pub fn changes(location: &CibLocation, args: &[String]) -> i32 {
    output::run_own("quorate changes", changes_command(), args, |parsed, out| {
        list(location, parsed, out)
    })
}

pub fn undo_one(location: &CibLocation, args: &[String]) -> i32 {
    output::run_own("quorate undo", undo_command(), args, |parsed, _| {
        if !parsed.has("plan") || plan::is_dry_run(location) {
            return undo_change(location, parsed);
        }
        let status = crate::plan::preview("undo", None, |copy| undo_one(copy, args));
        Ok(CrmExit::from_code(status).unwrap_or(CrmExit::Error))
    })
}

fn open(location: &CibLocation, mode: OpenMode) -> Result<Source, Fail> {
    let unreadable = |rc: cib::ResultCode| {
        Fail::new(
            rc.exit(),
            format!(
                "Could not read the cluster's CIB: {rc}. Run this as root on a node where the \
                 cluster is running"
            ),
        )
    };
    let source = location.open("quorate", mode).map_err(unreadable)?;
    if !source.is_local() && !plan::is_dry_run(location) {
        let message = "the change journal is stored on the cluster nodes: run this command on a \
                       node, without CIB_file, CIB_shadow and CIB_server";
        return Err(Fail::new(CrmExit::Usage, message));
    }
    Ok(source)
}

/// Waits for the change journal to catch up with the CIB, and returns both.
fn journal(source: &mut Source) -> Result<(Journal, Element), Fail> {
    let store = Store::new(DIRECTORY.path(), None);
    let mut read = || {
        let unreadable = |rc: cib::ResultCode| {
            Fail::new(
                rc.exit(),
                format!(
                    "Could not read the cluster's CIB: {rc}. Run this as root on a node where the \
                     cluster is running"
                ),
            )
        };
        let now = source.document().map_err(unreadable)?;
        match store.journal() {
            Some(journal) => Ok((journal, now)),
            None if std::fs::read(format!("{DIRECTORY}/changes.xml")).is_ok() => {
                let message = format!(
                    "{DIRECTORY}/changes.xml is damaged, so past changes cannot be listed or \
                     undone on this node. Run the command on another node. The next configuration \
                     change starts a new journal"
                );
                Err(Fail::new(CrmExit::Noinput, message))
            }
            None => {
                let message = format!(
                    "Cannot read the change journal in {DIRECTORY}. It is created by the first \
                     configuration change, and only root and hacluster can read it"
                );
                Err(Fail::new(CrmExit::Noinput, message))
            }
        }
    };
    let waited = wait::until(JOURNAL_TIMEOUT, PAUSE, || match read() {
        Ok((journal, now)) if !journal.ends_with_change_of(&now) => Continue((journal, now)),
        result => Break(result),
    });
    match waited {
        Ok(result) => return result,
        // Not every update is journaled, so after the timeout a matching epoch is enough.
        Err((journal, now)) if journal.covers_epoch_of(&now) => return Ok((journal, now)),
        Err(_) => {}
    }
    let message = "The change journal has not caught up with ongoing changes: try again when the \
                   configuration has not changed for 3 seconds";
    Err(Fail::new(CrmExit::Tempfail, message))
}

/// The journaled changes, newest first, each with the CIB before and after it.
fn steps<'a>(journal: &'a Journal, now: &Element) -> Result<Walk<'a>, Fail> {
    let behind = |_| {
        Fail::new(
            CrmExit::Tempfail,
            "The change journal does not have the latest change yet: try again in 3 seconds",
        )
    };
    journal.walk(now).map_err(behind)
}

fn list(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let limit = match parsed.value("number") {
        None => 20,
        Some(word) => word.parse().map_err(|_| {
            Fail::usage(format!("invalid value `{word}` for --number: expected a number"))
        })?,
    };
    let (journal, now) = journal(&mut open(location, OpenMode::ReadOnly)?)?;
    let mut all = Vec::new();
    for step in steps(&journal, &now)?.take(limit) {
        let (change, secrets) = (step.change, secrets::of(&[&step.before, &step.after]));
        let note = Vec::from_iter((!change.note.is_empty()).then(|| format!("  {}", change.note)));
        if parsed.has("json") {
            let what = [describe(&step.before, &step.after, &secrets), note].concat();
            all.push(json!({
                "change": number(change.version),
                "written": change.written.as_str(),
                "user": change.user.as_str(),
                "client": change.client.as_str(),
                "origin": change.origin.as_str(),
                "what": what,
            }));
            continue;
        }
        out.line(&format!(
            "{}  {}  {} by {} on {}",
            number(change.version),
            change.written,
            change.client,
            change.user,
            change.origin
        ));
        let what = [summarize(&step.before, &step.after, &secrets), note].concat();
        what.iter().for_each(|line| out.line(&format!("    {line}")));
    }
    if parsed.has("json") {
        out.line(&base::json::pretty(&Value::Array(all)));
    }
    Ok(CrmExit::Ok)
}

fn undo_change(location: &CibLocation, parsed: &Parsed) -> Result<CrmExit, Fail> {
    let mut source = open(location, OpenMode::ReadWrite)?;
    let (journal, now) = journal(&mut source)?;
    let version = match parsed.rest.first() {
        None => last_manual_change(&journal).ok_or_else(|| {
            Fail::new(
                CrmExit::Nosuch,
                "No change by an administrator is recorded on this node. To undo another change, \
                 give its number from `quorate changes`"
                    .to_owned(),
            )
        })?,
        Some(word) => version_of(word).ok_or_else(|| {
            Fail::usage(format!("invalid change number `{word}`: see `quorate changes`"))
        })?,
    };
    let failure = |error: UndoError| -> Fail {
        let exit = match &error {
            UndoError::Unknown(_) | UndoError::JournalGap(_) => CrmExit::Nosuch,
            UndoError::JournalBehind => CrmExit::Tempfail,
            UndoError::Commit(CommitError::NeedsForce(refusal)) => {
                return AdminError::from(refusal.clone()).into();
            }
            UndoError::Commit(_) => CrmExit::Error,
        };
        let mut message = error.to_string();
        if let UndoError::Commit(CommitError::Conflicts(all)) = &error {
            message = format!(
                "Change {} conflicts with later changes; nothing was undone. Undo the later \
                 changes first (see `quorate changes`). The conflicts:",
                number(version)
            );
            for conflict in all {
                message.push_str(&format!("\n  {conflict}"));
            }
        }
        Fail::new(exit, message)
    };
    let (before, after) = before_and_after(&journal, &now, version).map_err(failure)?;
    let force = Force::from(parsed.has("force"));
    let mut copy = Source::in_memory(now.clone().into());
    let left = undo(&mut copy, &journal, version, force).map_err(failure)?;
    let undone = copy.document().map_err(plans::Error::unreachable)?;
    let undone = merge::merge(&now, &undone, &now)
        .map_err(|all| failure(CommitError::Conflicts(all).into()))?;
    let stops = plans::jobs::stops::needed(&now, &undone, Time::now())?;
    let known = (build::input(&now, Time::now().s()), Local(location.clone()).voters());
    let predicted =
        Prediction::new(&stops, (&now, &undone), &[], &[], known, &secrets::of(&[&now, &undone]));
    refusal::require_none(&predicted.harms, force)?;
    if parsed.has("no-stop") {
        require_no_stop(&predicted.forecast.stopped(), "Repeat")?;
    }
    let announced = predicted.summary.announced();
    let is_followed = !announced.is_empty() && !plan::is_dry_run(location);
    let reader = is_followed.then(|| Reader::begin(location, announced));
    let mut console = Console::new(parsed);
    if stops.is_empty() || plan::is_dry_run(location) {
        undo(&mut source, &journal, version, force).map_err(failure)?;
    } else if let Some(deletion) =
        commit::stop_first(&Local(location.clone()), stops, (&now, &undone), force)?.deletion
    {
        print_escaped(&format!("Stopping {} first\n", deletion.names()));
        if let Err(error) = deletion.follow(&mut Watch::open(location)?, &mut |_| {}) {
            return console.conclude_with(
                reader.map(|it| it.compare()).unwrap_or_default(),
                Err(error.into()),
            );
        }
    }
    console.line(&format!("Change {} is taken back: the undo made these changes", number(version)));
    let lines = summarize(&after, &before, &secrets::of(&[&before, &after]));
    lines.iter().chain(&left).for_each(|line| console.line(&format!("    {line}")));
    let Some(reader) = reader else { return Ok(CrmExit::Ok) };
    let followed = console.follow(&reader, &mut Watch::open(location)?, crate::work::FOLLOW_LIMIT);
    console.conclude(&reader, followed).map(|()| CrmExit::Ok)
}

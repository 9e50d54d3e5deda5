//! `quorate changes` and `quorate undo`: list and undo configuration changes.

use std::thread::sleep;
use std::time::Duration;

use admin::change::CommitError;
use admin::describe::{describe, summarize};
use admin::error::AdminError;
use admin::plan;
use admin::secrets;
use admin::source::{CibLocation, OpenMode, Source};
use admin::undo::{UndoError, last_manual_change, number, undo, version_of};
use base::CrmExit;
use base::options::{Parsed, Table, flag, value};
use cib::journal::{Journal, Walk};
use cib::store::{DIRECTORY, Store};
use serde_json::{Value, json};
use xml::Element;

use crate::output::{self, Fail, Out};

/// How many times to read the change journal, [`PAUSE`] apart. The CIB manager writes it up to
/// three seconds after a change.
const TRIES: u32 = 25;
const PAUSE: Duration = Duration::from_millis(200);

const CHANGES: Table = Table {
    tool: "quorate changes",
    summary: "list recent configuration changes with their time, user and command",
    usage: "",
    groups: &[],
    options: &[
        value("number", 'n', "N", "", "Show at most N changes (default 20)"),
        flag("json", 'j', "", "Print JSON"),
    ],
    formats: &[],
    notes: "",
};

const UNDO: Table = Table {
    tool: "quorate undo",
    summary: "undo a configuration change, keeping later changes",
    usage: "[--plan] [--force] [CHANGE]",
    groups: &[],
    options: &[
        flag("plan", ' ', "", "Show what would change, but change nothing (must come first)"),
        flag("force", ' ', "", "Undo even if that restores an invalid value or breaks fencing"),
    ],
    formats: &[],
    notes: "CHANGE is a number from `quorate changes`. The default is the last change made by\n\
            an administrator. To redo a change, undo its undo.\n",
};

pub fn changes(location: &CibLocation, args: &[String]) -> i32 {
    output::run(&CHANGES, args, |parsed, out| list(location, parsed, out))
}

pub fn undo_one(location: &CibLocation, args: &[String]) -> i32 {
    output::run(&UNDO, args, |parsed, out| undo_change(location, parsed, out))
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
    for left in (0..TRIES).rev() {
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
            // Not every update is journaled, so on the last attempt a matching epoch is enough.
            Some(journal)
                if journal.ends_with_change_of(&now)
                    || left == 0 && journal.covers_epoch_of(&now) =>
            {
                return Ok((journal, now));
            }
            Some(_) => sleep(PAUSE),
            None if std::fs::read(format!("{DIRECTORY}/changes.xml")).is_ok() => {
                let message = format!(
                    "{DIRECTORY}/changes.xml is damaged, so past changes cannot be listed or \
                     undone on this node. Run the command on another node. The next configuration \
                     change starts a new journal"
                );
                return Err(Fail::new(CrmExit::Noinput, message));
            }
            None => {
                let message = format!(
                    "Cannot read the change journal in {DIRECTORY}. It is created by the first \
                     configuration change, and only root and hacluster can read it"
                );
                return Err(Fail::new(CrmExit::Noinput, message));
            }
        }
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
        if parsed.has("json") {
            let what = describe(&step.before, &step.after, &secrets);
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
        let what = summarize(&step.before, &step.after, &secrets);
        what.iter().for_each(|line| out.line(&format!("    {line}")));
    }
    if parsed.has("json") {
        out.line(&base::json::pretty(&Value::Array(all)));
    }
    Ok(CrmExit::Ok)
}

fn undo_change(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    // A leading `--plan` has already been removed by the caller.
    if parsed.has("plan") {
        return Err(Fail::usage("--plan must come first: quorate undo --plan [CHANGE]"));
    }
    let mut source = open(location, OpenMode::ReadWrite)?;
    let (journal, now) = journal(&mut source)?;
    let version = match parsed.rest.as_slice() {
        [] => last_manual_change(&journal).ok_or_else(|| {
            Fail::new(
                CrmExit::Nosuch,
                "No change by an administrator is recorded on this node. To undo another change, \
                 give its number from `quorate changes`"
                    .to_owned(),
            )
        })?,
        [word] => version_of(word).ok_or_else(|| {
            Fail::usage(format!("invalid change number `{word}`: see `quorate changes`"))
        })?,
        [_, more, ..] => {
            return Err(Fail::usage(format!(
                "unexpected argument `{more}`: undo one change at a time"
            )));
        }
    };
    let step = steps(&journal, &now)?.find(|step| step.change.version == version);
    let left =
        undo(&mut source, &journal, version, parsed.has("force").into()).map_err(|error| {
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
        })?;
    out.line(&format!("Change {} is taken back: the undo made these changes", number(version)));
    let lines = step
        .map(|step| {
            summarize(&step.after, &step.before, &secrets::of(&[&step.before, &step.after]))
        })
        .unwrap_or_default();
    lines.iter().chain(&left).for_each(|line| out.line(&format!("    {line}")));
    Ok(CrmExit::Ok)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn undo_lists_plan_in_its_help_and_rejects_it_after_the_change_number() {
        assert!(UNDO.help(false, None).contains("quorate undo [--plan] [--force] [CHANGE]"));
        let location = CibLocation { file: Some("missing.xml".into()), ..CibLocation::default() };
        let args = ["undo", "7", "--plan"].map(str::to_owned);
        assert_eq!(undo_one(&location, &args), CrmExit::Usage.code());
    }
}

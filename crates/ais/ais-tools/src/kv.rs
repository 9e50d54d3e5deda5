//! `quorate kv`: the replicated key-value store.

mod dump;

use std::io::{self, IsTerminal, Read};

use ais::Bytes;
use ais::limits::{REQUEST_LEN, SECTION_ID_LEN};
use ais::protocol::checkpoints::Attributes;
use ais_client::connection::{Connection, Evidence};
use ais_client::{Change, Condition, Entry, Error, Store};
use base::CrmExit;
use base::os_error::with_remedy;
use cli::{Parsed, flag, operand, value};
use serde_json::{Map, Value, json};

use crate::arguments::{self, bytes};
use crate::command::{Command, count, number, span};
use crate::deadline::within;
use crate::failure::Failure;
use crate::output::{BROKEN_PIPE, field, object, print, print_line};

pub(crate) const COMMAND: Command = Command {
    name: "kv",
    describe,
    own_statuses: &[
        (CrmExit::Nosuch, "the key does not exist"),
        (CrmExit::Indeterminate, "the membership changed; the request may have been applied"),
        (CrmExit::Unsatisfied, "a condition (--if-...) does not hold; nothing was changed"),
        (CrmExit::Timeout, "--timeout has passed; a change may have been applied"),
    ],
};

fn describe() -> cli::Command {
    let options = [
        value("store", ' ', "NAME", "the store to use (default: default)"),
        value("ttl", ' ', "TIME", "delete the key after this time, such as 30s"),
        flag("if-absent", ' ', "only if the key does not exist"),
        value("if-value", ' ', "VALUE", "only if the key has this value"),
        value("if-revision", ' ', "N", "only if the key has this revision"),
        value("if-token", ' ', "N", "only while this token's lock is held"),
        flag("prefix", ' ', "delete each key that starts with KEY"),
        flag("revision", ' ', "print the revision before the value"),
        flag("fresh", ' ', "fail instead of reading data that may be stale"),
        value("timeout", 'w', "TIME", "fail if the command has not ended in this time"),
        value("count", ' ', "N", "exit after N lines"),
        flag("json", ' ', "print JSON; with watch, one object per line"),
    ];
    let key = || operand("KEY", "the key").required(true);
    let prefix = || operand("PREFIX", "only the keys that start with this");
    let subcommands = [
        cli::command("get", "print a key's value unchanged").arg(key()),
        cli::command("put", "set a key").args([key(), operand("VALUE", "the value (default: standard input)")]),
        cli::command("delete", "delete a key").arg(key()),
        cli::command("list", "print a key, a tab and the value on each line, with escapes").arg(prefix()),
        cli::command("watch", "print the existing keys, then each change")
            .before_help("Prints `put KEY VALUE` or `delete KEY`. After missed changes it prints `reset` and all keys.")
            .arg(prefix()),
        cli::command("stores", "print the name, the number of keys and the bytes of each store"),
        cli::command("dump", "print all stores, or that of --store"),
        cli::command("restore", "set the keys of a dump on standard input, and leave other keys as they are"),
    ];
    let with_options = |command: cli::Command| {
        let applies = |option: &&cli::Arg| {
            let only = RESTRICTED.iter().find(|(name, _)| option.get_id() == name);
            only.is_none_or(|(_, subcommands)| subcommands.contains(&command.get_name()))
        };
        let own = Vec::from_iter(options.iter().filter(applies));
        command.args(own)
    };
    cli::command("kv", "read, write and watch a small key-value store that all nodes share")
        .before_help(
            "\
The store is in the memory of all nodes. It is lost when quorate-ais stops on all of them.

Without quorum, and while writes wait for fencing, a read may be stale. It then prints a warning,
and JSON has \"stale\":true.",
        )
        .subcommand_required(true)
        .subcommands(subcommands.map(with_options))
}

/// The options that apply only to some subcommands.
const RESTRICTED: &[(&str, &[&str])] = &[
    ("ttl", &["put"]),
    ("if-absent", &["put"]),
    ("if-value", &["put", "delete"]),
    ("if-revision", &["put", "delete"]),
    ("if-token", &["put", "delete"]),
    ("prefix", &["delete"]),
    ("revision", &["get", "list", "watch"]),
    ("fresh", &["get", "list", "stores", "dump"]),
    ("count", &["watch"]),
];

pub(crate) fn main(args: &[String]) -> i32 {
    COMMAND.run(&arguments::words(args), |parsed| {
        let (limit, own) = (span(parsed, "timeout")?, parsed.clone());
        within(limit, move || run(&own))?.ok_or_else(|| timed_out(parsed))?.map(|()| 0)
    })
}

fn timed_out(parsed: &Parsed) -> Failure {
    let why = match parsed.rest.first().map(String::as_str) {
        Some("put" | "delete" | "restore") => {
            "The membership may be changing, or a lost node may not be fenced yet. Check whether \
             the change took effect before you repeat it"
        }
        Some("watch") => "Raise --timeout to watch longer",
        _ => "The membership may be changing. Raise --timeout to wait longer",
    };
    Failure::new(CrmExit::Timeout, format!("the command did not end in time. {why}"))
}

fn input_failure(error: io::Error) -> Failure {
    Failure::new(CrmExit::Ioerr, format!("cannot read the input: {}", with_remedy(&error)))
}

fn run(parsed: &Parsed) -> Result<(), Failure> {
    let words: Vec<&str> = parsed.rest.iter().map(String::as_str).collect();
    for (option, subcommands) in RESTRICTED {
        if parsed.has(option) && !words.first().is_some_and(|word| subcommands.contains(word)) {
            let names = subcommands.join("`, `");
            return Err(Failure::usage(format!("--{option} applies only to `{names}`")));
        }
    }
    let prefix = bytes(words.get(1).unwrap_or(&""));
    match words[..] {
        ["get", key] => get(parsed, &checked_key(key)?),
        ["put", key] => put(parsed, &checked_key(key)?, None),
        ["put", key, value] => put(parsed, &checked_key(key)?, Some(bytes(value))),
        ["delete", _] if parsed.has("prefix") => delete_all(parsed, &prefix),
        ["delete", key] => delete(parsed, &checked_key(key)?),
        ["list"] | ["list", _] => list(parsed, &prefix),
        ["watch"] | ["watch", _] => watch(parsed, &prefix),
        ["stores"] => stores(parsed),
        ["dump"] => {
            let connection = Connection::open()?;
            freshness(parsed, &connection)?;
            dump::dump(&connection, parsed.value("store").map(bytes))
        }
        ["restore"] => dump::restore(parsed.value("store").map(bytes)),
        _ => Err(Failure::usage(
            "expected get, put, delete, list, watch, stores, dump or restore with its arguments",
        )),
    }
}

fn checked_key(word: &str) -> Result<Vec<u8>, Failure> {
    match bytes(word) {
        key if key.is_empty() => Err(Failure::usage("the key must not be empty")),
        key if key.len() > SECTION_ID_LEN => Err(Failure::new(
            CrmExit::Dataerr,
            format!("the key is too long: {} bytes, and the limit is {SECTION_ID_LEN}", key.len()),
        )),
        key => Ok(key),
    }
}

fn open(parsed: &Parsed) -> Result<Store, Failure> {
    Ok(Store::open(bytes(parsed.value("store").unwrap_or("default")))?)
}

fn missing(key: &[u8]) -> Failure {
    Failure::new(
        CrmExit::Nosuch,
        format!("the key `{}` does not exist", base::text::from_bytes(key)),
    )
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Freshness {
    Fresh,
    Stale,
}

impl Freshness {
    pub fn mark(self, mut object: Map<String, Value>) -> Value {
        if self == Freshness::Stale {
            object.insert("stale".into(), true.into());
        }
        object.into()
    }
}

/// Why a read may be stale.
pub(crate) const STALE: &str = "this node has no quorum, or waits for the fencing of a lost node";

/// Checks the reads that follow. If they may be stale, it warns, or fails with `--fresh`.
fn freshness(parsed: &Parsed, connection: &Connection) -> Result<Freshness, Failure> {
    let evidence = if parsed.has("fresh") { Evidence::Confirmed } else { Evidence::Local };
    if connection.is_fresh(evidence)? {
        return Ok(Freshness::Fresh);
    } else if parsed.has("fresh") {
        let advice = "Repeat the request later or on another node, or omit --fresh";
        return Err(Failure::new(
            CrmExit::Quorum,
            format!("the data may be stale: {STALE}. {advice}"),
        ));
    }
    COMMAND
        .warn(&format!("warning: the data may be stale: {STALE}. With --fresh this is an error"));
    Ok(Freshness::Stale)
}

fn entry_json(parsed: &Parsed, entry: &Entry, freshness: Freshness) -> Value {
    let mut members = object(&[("key", &entry.key), ("value", &entry.value)]);
    if parsed.has("revision") {
        members.insert("revision".into(), entry.revision.into());
    }
    freshness.mark(members)
}

/// The field that precedes a value with `--revision`.
fn revision_field(parsed: &Parsed, revision: u64) -> String {
    if parsed.has("revision") { format!("{revision}\t") } else { String::new() }
}

fn get(parsed: &Parsed, key: &[u8]) -> Result<(), Failure> {
    let store = open(parsed)?;
    let freshness = freshness(parsed, store.connection())?;
    let entry = match parsed.has("revision") {
        true => store.entry(key)?,
        // This reads no other keys.
        false => store.get(key)?.map(|value| Entry {
            key: key.into(),
            value,
            revision: 0,
            expires: None,
        }),
    };
    let entry = entry.ok_or_else(|| missing(key))?;
    let revision = revision_field(parsed, entry.revision);
    if parsed.has("json") {
        print_line(entry_json(parsed, &entry, freshness))
    } else if io::stdout().is_terminal() {
        let text = base::text::from_bytes(&entry.value);
        print_line(revision + base::text::escape_lines(&text).trim_end_matches('\n'))
    } else {
        let printed = print(&[revision.as_bytes(), &entry.value].concat());
        printed.or_else(|failure| if failure.status == BROKEN_PIPE { Ok(()) } else { Err(failure) })
    }
}

fn conditions(parsed: &Parsed) -> Result<Vec<Condition>, Failure> {
    let conditions = [
        parsed.has("if-absent").then_some(Condition::Absent),
        parsed.value("if-value").map(|value| Condition::Value(Bytes(bytes(value)))),
        number(parsed, "if-revision", "a number")?.map(Condition::Revision),
        number(parsed, "if-token", "a number")?.map(Condition::Token),
    ];
    Ok(conditions.into_iter().flatten().collect())
}

fn unsatisfied(key: &[u8], conditions: &[Condition]) -> Failure {
    let reasons = conditions.iter().map(|condition| match condition {
        Condition::Absent => "it exists",
        Condition::Value(_) => "it does not have the expected value",
        Condition::Revision(_) => "it does not have the expected revision",
        Condition::Token(_) => "the lock with this token is not held",
    });
    let (key, reasons) = (base::text::from_bytes(key), reasons.collect::<Vec<_>>().join(", or "));
    Failure::new(CrmExit::Unsatisfied, format!("the key `{key}` was not changed: {reasons}"))
}

fn confirm(parsed: &Parsed, change: &str, key: &[u8]) -> Result<(), Failure> {
    if !parsed.has("json") {
        return Ok(());
    }
    print_line(Value::from(object(&[("change", change.as_bytes()), ("key", key)])))
}

fn put(parsed: &Parsed, key: &[u8], value: Option<Vec<u8>>) -> Result<(), Failure> {
    let (lifetime, conditions) = (span(parsed, "ttl")?, conditions(parsed)?);
    let value = value.map_or_else(read_value, Ok)?;
    if conditions.is_empty() {
        open(parsed)?.put_for(key, value, lifetime)?;
    } else if !open(parsed)?.swap(key, &conditions, Some(&value), lifetime)? {
        return Err(unsatisfied(key, &conditions));
    }
    confirm(parsed, "put", key)
}

/// Reads the value from standard input. It stops one byte past the limit, so that an oversized
/// value is rejected instead of truncated.
fn read_value() -> Result<Vec<u8>, Failure> {
    let mut value = Vec::new();
    io::stdin().take(REQUEST_LEN as u64 + 1).read_to_end(&mut value).map_err(input_failure)?;
    Ok(value)
}

fn delete(parsed: &Parsed, key: &[u8]) -> Result<(), Failure> {
    let (conditions, store) = (conditions(parsed)?, open(parsed)?);
    if conditions.is_empty() {
        return if store.delete(key)? { confirm(parsed, "delete", key) } else { Err(missing(key)) };
    }
    match store.swap(key, &conditions, None, None) {
        Ok(true) => confirm(parsed, "delete", key),
        Ok(false) => Err(unsatisfied(key, &conditions)),
        Err(Error::NotExist) => Err(missing(key)),
        Err(error) => Err(error.into()),
    }
}

fn delete_all(parsed: &Parsed, prefix: &[u8]) -> Result<(), Failure> {
    if !conditions(parsed)?.is_empty() {
        return Err(Failure::usage("--prefix cannot be combined with a condition"));
    }
    let store = open(parsed)?;
    // A stale list could lack keys, and the command would succeed without deleting them.
    Error::TryAgain.when(!store.connection().is_fresh(Evidence::Confirmed)?)?;
    for Entry { key, .. } in store.entries(prefix)? {
        if store.delete(&key)? {
            confirm(parsed, "delete", &key)?;
        }
    }
    Ok(())
}

fn list(parsed: &Parsed, prefix: &[u8]) -> Result<(), Failure> {
    let store = open(parsed)?;
    let freshness = freshness(parsed, store.connection())?;
    let entries = store.entries(prefix)?;
    if parsed.has("json") {
        return print_line(
            entries.iter().map(|it| entry_json(parsed, it, freshness)).collect::<Value>(),
        );
    }
    entries.iter().try_for_each(|Entry { key, value, revision, .. }| {
        print_line(format!("{}\t{}{}", field(key), revision_field(parsed, *revision), field(value)))
    })
}

fn watch(parsed: &Parsed, prefix: &[u8]) -> Result<(), Failure> {
    let (lines, store) = (count(parsed)?, open(parsed)?);
    if !store.connection().is_fresh(Evidence::Local)? {
        COMMAND.warn(&format!("warning: the data may be stale: {STALE}"));
    }
    let has_revisions = parsed.has("revision");
    let mut watch =
        if has_revisions { store.watch_revisions(prefix) } else { store.watch(prefix) }?;
    drop(store);
    for _ in 0..lines {
        let Some(change) = watch.receive(None)? else { continue };
        let members: &[(&str, &[u8])] = match &change {
            Change::Put { key, value } => &[("change", b"put"), ("key", key), ("value", value)],
            Change::Delete { key } => &[("change", b"delete"), ("key", key)],
            Change::Reset => &[("change", b"reset")],
        };
        let is_put = matches!(change, Change::Put { .. });
        let revision = watch.revision().filter(|_| has_revisions && is_put);
        if parsed.has("json") {
            let mut members = object(members);
            members.extend(revision.map(|revision| ("revision".into(), revision.into())));
            print_line(Value::from(members))?;
        } else {
            let mut fields: Vec<String> = members.iter().map(|(_, bytes)| field(bytes)).collect();
            revision.into_iter().for_each(|revision| fields.insert(2, revision.to_string()));
            print_line(fields.join("\t"))?;
        }
    }
    Ok(())
}

fn stores(parsed: &Parsed) -> Result<(), Failure> {
    let connection = Connection::open()?;
    let freshness = freshness(parsed, &connection)?;
    let stores = connection.stores()?;
    let kind = |attributes| if attributes == Attributes::STORE { "store" } else { "checkpoint" };
    if parsed.has("json") {
        let objects = stores.iter().map(|(name, status)| {
            let mut members =
                object(&[("name", name), ("kind", kind(status.attributes).as_bytes())]);
            members.extend([
                ("keys".into(), json!(status.sections)),
                ("bytes".into(), json!(status.bytes)),
            ]);
            freshness.mark(members)
        });
        return print_line(objects.collect::<Value>());
    }
    stores.iter().try_for_each(|(name, status)| {
        let (keys, bytes, kind) = (status.sections, status.bytes, kind(status.attributes));
        print_line(format!("{}\t{keys}\t{bytes}\t{kind}", field(name)))
    })
}

//! `quorate kv`: the replicated key-value store.

use std::io::{self, IsTerminal, Read, Write};

use ais::limits::REQUEST_LEN;
use ais_client::{Change, Store};
use base::CrmExit;
use base::options::{self, Parsed, flag, value};
use base::os_error::with_remedy;
use serde_json::Value;

use crate::command::{Command, HELP, count, span};
use crate::failure::Failure;
use crate::output::{field, object};

pub(crate) const COMMAND: Command = Command {
    name: "kv",
    about: "read, write and watch a small key-value store that all nodes share",
    usage: &[
        "quorate kv [OPTIONS] get KEY",
        "quorate kv [OPTIONS] put KEY [VALUE]",
        "quorate kv [OPTIONS] delete KEY",
        "quorate kv [OPTIONS] list [PREFIX]",
        "quorate kv [OPTIONS] watch [PREFIX]",
    ],
    subcommands: &["get", "put", "delete", "list", "watch"],
    description: "\
The store is in the memory of all nodes. It is lost when quorate-ais stops on all of them.

`put` without a value reads it from standard input. `get` prints the value unchanged. `list` prints
a key, a tab and the value on each line, with escapes. `watch` prints the existing keys and then each
change, as `put KEY VALUE` or `delete KEY`. After missed changes it prints `reset` and all keys.",
    options: &[
        value("store", ' ', "NAME", "", "the store to use (default: default)"),
        value("ttl", ' ', "TIME", "", "with put: delete the key after this time, such as 30s"),
        value("count", ' ', "N", "", "with watch: exit after N lines"),
        flag("json", ' ', "", "print JSON; with watch, one object per line"),
        HELP,
    ],
    own_statuses: &[
        (CrmExit::Nosuch, "the key does not exist"),
        (CrmExit::Indeterminate, "the membership changed; the request may have been applied"),
    ],
};

pub(crate) fn main(args: &[String]) -> i32 {
    COMMAND.run(options::parse(COMMAND.options, &args[1..]), |parsed| run(parsed).map(|()| 0))
}

fn io_failure(error: io::Error) -> Failure {
    Failure::new(CrmExit::Ioerr, format!("cannot read or print the value: {}", with_remedy(&error)))
}

fn run(parsed: &Parsed) -> Result<(), Failure> {
    let words: Vec<&str> = parsed.rest.iter().map(String::as_str).collect();
    for (option, subcommand) in [("ttl", "put"), ("count", "watch")] {
        if parsed.has(option) && words.first() != Some(&subcommand) {
            return Err(Failure::usage(format!("--{option} applies only to `{subcommand}`")));
        }
    }
    let open = || Store::open(parsed.value("store").unwrap_or("default"));
    let missing = |key| Failure::new(CrmExit::Nosuch, format!("the key `{key}` does not exist"));
    let is_json = parsed.has("json");
    let confirm = |change: &str, key: &str| {
        if is_json {
            println!("{}", serde_json::json!({ "change": change, "key": key }));
        }
    };
    match words[..] {
        ["get" | "put" | "delete", "", ..] => {
            return Err(Failure::usage("the key must not be empty"));
        }
        ["get", key] => print_value(key, &open()?.get(key)?.ok_or_else(|| missing(key))?, is_json)?,
        ["put", key] | ["put", key, _] => {
            let lifetime = span(parsed, "ttl")?;
            let value =
                words.get(2).map_or_else(read_value, |value| Ok(value.as_bytes().to_vec()))?;
            open()?.put_for(key, value, lifetime)?;
            confirm("put", key);
        }
        ["delete", key] if open()?.delete(key)? => confirm("delete", key),
        ["delete", key] => return Err(missing(key)),
        ["list"] | ["list", _] => print_list(&open()?.list(words.get(1).unwrap_or(&""))?, is_json),
        ["watch"] | ["watch", _] => {
            let lines = count(parsed)?;
            let mut watch = open()?.watch(words.get(1).unwrap_or(&""))?;
            for _ in 0..lines {
                watch.receive(None)?.iter().for_each(|change| print_change(change, is_json));
            }
        }
        _ => {
            return Err(Failure::usage(
                "expected get, put, delete, list or watch with its arguments",
            ));
        }
    }
    Ok(())
}

/// Reads the value from standard input. It stops one byte past the limit for a request, so that an
/// oversized value is rejected instead of truncated.
fn read_value() -> Result<Vec<u8>, Failure> {
    let mut value = Vec::new();
    io::stdin().take(REQUEST_LEN as u64 + 1).read_to_end(&mut value).map_err(io_failure)?;
    Ok(value)
}

fn print_value(key: &str, value: &[u8], is_json: bool) -> Result<(), Failure> {
    let mut out = io::stdout();
    if is_json {
        println!("{}", Value::from(object(&[("key", key.as_bytes()), ("value", value)])));
    } else if out.is_terminal() {
        let text = base::text::from_bytes(value);
        println!("{}", base::text::escape_lines(&text).trim_end_matches('\n'));
    } else if let Err(error) = out.write_all(value).and_then(|()| out.flush())
        && error.kind() != io::ErrorKind::BrokenPipe
    {
        return Err(io_failure(error));
    }
    Ok(())
}

fn print_list(entries: &[(Vec<u8>, Vec<u8>)], is_json: bool) {
    if is_json {
        let objects = entries.iter().map(|(key, value)| object(&[("key", key), ("value", value)]));
        return println!("{}", objects.collect::<Value>());
    }
    for (key, value) in entries {
        println!("{}\t{}", field(key), field(value));
    }
}

fn print_change(change: &Change, is_json: bool) {
    let members: &[(&str, &[u8])] = match change {
        Change::Put { key, value } => &[("change", b"put"), ("key", key), ("value", value)],
        Change::Delete { key } => &[("change", b"delete"), ("key", key)],
        Change::Reset => &[("change", b"reset")],
    };
    let fields = || members.iter().map(|(_, bytes)| field(bytes)).collect::<Vec<_>>().join("\t");
    println!("{}", if is_json { Value::from(object(members)).to_string() } else { fields() });
}

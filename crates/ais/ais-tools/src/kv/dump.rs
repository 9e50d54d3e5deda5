//! `quorate kv dump` and `restore`.
//!
//! A dump has one JSON object per line: a header, each key, and the number of keys. The last line
//! exposes a file that was cut short.

use std::io::{self, BufRead, Read};
use std::time::Duration;

use ais::limits::{CHECKPOINT_BYTES, NAME_LEN, OVERHEAD, SECTION_ID_LEN};
use ais::protocol::checkpoints::Attributes;
use ais_client::connection::Connection;
use ais_client::{Entry, Store};
use base::CrmExit;
use serde_json::{Value, json};

use super::{COMMAND, input_failure};
use crate::failure::Failure;
use crate::output::{field, member, object, print_line};

/// The most bytes of a line. JSON needs up to 6 bytes for one byte of a value.
const LINE_LEN: u64 = 6 * CHECKPOINT_BYTES;

fn header() -> Value {
    json!({ "format": "quorate kv dump", "version": 1 })
}

#[derive(Debug, PartialEq, Eq)]
struct Record {
    store: Vec<u8>,
    key: Vec<u8>,
    value: Vec<u8>,
    /// In milliseconds since 1970.
    expires: Option<i64>,
}

impl Record {
    fn to_json(&self) -> Value {
        let mut members =
            object(&[("store", &self.store), ("key", &self.key), ("value", &self.value)]);
        members.extend(self.expires.map(|at| ("expires".into(), at.into())));
        members.into()
    }

    fn from_json(line: &Value) -> Option<Record> {
        Some(Record {
            store: member(line, "store").filter(|name| name.len() <= NAME_LEN)?,
            key: member(line, "key").filter(|key| (1..=SECTION_ID_LEN).contains(&key.len()))?,
            value: member(line, "value")?,
            expires: line.get("expires").map_or(Some(None), |at| at.as_i64().map(Some))?,
        })
    }
}

/// Prints all stores, or `only` this one.
pub(super) fn dump(connection: &Connection, only: Option<Vec<u8>>) -> Result<(), Failure> {
    let mut names = Vec::from_iter(only);
    if names.is_empty() {
        for (name, status) in connection.stores()? {
            if status.attributes == Attributes::STORE {
                names.push(name.0);
            } else {
                let name = field(&name);
                COMMAND
                    .warn(&format!("warning: the dump omits `{name}`, a C program's checkpoint"));
            }
        }
    }
    print_line(header())?;
    let mut keys = 0;
    for store in names {
        for Entry { key, value, expires, .. } in Store::open(&store)?.entries("")? {
            let expires = expires.map(|at| at.0 / 1_000_000);
            print_line(Record { store: store.clone(), key, value, expires }.to_json())?;
            keys += 1;
        }
    }
    print_line(json!({ "keys": keys }))
}

/// Reads and checks a whole dump.
fn read(mut input: impl BufRead) -> Result<Vec<Record>, Failure> {
    let invalid =
        |why: &str| Failure::new(CrmExit::Dataerr, format!("{why}; nothing was restored"));
    let (mut records, mut bytes, mut is_complete) = (Vec::new(), 0, false);
    for number in 1.. {
        // Another kind of file is rejected without reading all of it.
        let (mut line, limit) = (Vec::new(), if number == 1 { 1024 } else { LINE_LEN });
        input.by_ref().take(limit).read_until(b'\n', &mut line).map_err(input_failure)?;
        let text = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&line);
        let json: Value = serde_json::from_slice(text).unwrap_or_default();
        if number == 1 && json != header() {
            return Err(invalid("the input is not the output of `quorate kv dump`"));
        } else if line.is_empty() {
            break;
        } else if number == 1 || text.trim_ascii().is_empty() {
            continue;
        } else if is_complete {
            return Err(invalid(&format!("line {number} follows the end of the dump")));
        } else if let Some(keys) = json.get("keys") {
            if *keys != records.len() {
                let found = records.len();
                return Err(invalid(&format!(
                    "line {number} counts {keys} keys, but the dump has {found}"
                )));
            }
            is_complete = true;
            continue;
        }
        let record = Record::from_json(&json);
        let record = record
            .ok_or_else(|| invalid(&format!("line {number} is not a valid key with its value")))?;
        bytes += (record.key.len() + record.value.len()) as u64 + OVERHEAD;
        if bytes > CHECKPOINT_BYTES {
            return Err(invalid(&format!(
                "the dump exceeds the limit of {CHECKPOINT_BYTES} bytes"
            )));
        }
        records.push(record);
    }
    is_complete
        .then_some(records)
        .ok_or_else(|| invalid("the dump lacks its last line, so it is incomplete"))
}

/// Sets the keys of the dump on standard input, or `only` those of this store.
pub(super) fn restore(only: Option<Vec<u8>>) -> Result<(), Failure> {
    let mut records = read(io::stdin().lock())?;
    if let Some(name) = only {
        records.retain(|record| record.store == name);
        if records.is_empty() {
            let message = format!("the dump has no key of the store `{}`", field(&name));
            return Err(Failure::new(CrmExit::Nosuch, message));
        }
    }
    let mut done = 0;
    let mut put_all = || {
        for records in records.chunk_by(|one, next| one.store == next.store) {
            let store = Store::open(&records[0].store)?;
            for Record { key, value, expires, .. } in records {
                let left = expires.map(|at| at.saturating_sub(events::At::now().0));
                if left.is_none_or(|left| left > 0) {
                    let lifetime = left.map(|left| Duration::from_millis(left.unsigned_abs()));
                    store.put_in_pieces(key, value, lifetime)?;
                }
                done += 1;
            }
        }
        Ok::<(), Failure>(())
    };
    put_all().map_err(|Failure { status, message }| Failure {
        status,
        message: format!("restored only {done} of {} keys: {message}", records.len()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample() -> (Record, String) {
        let record = Record {
            store: "s".into(),
            key: b"k\xff".into(),
            value: b"a\r\n\0".into(),
            expires: Some(5),
        };
        let text = format!("{}\n{}\n{{\"keys\":1}}\n", header(), record.to_json());
        (record, text)
    }

    #[test]
    fn a_dump_is_read_however_it_was_saved() {
        let (record, text) = sample();
        let saved =
            [format!("\u{feff}{text}\n"), text.replace('\n', "\r\n"), text.trim().into(), text];
        for text in saved {
            assert_eq!(read(text.as_bytes()).unwrap(), std::slice::from_ref(&record), "{text}");
        }
    }

    #[test]
    fn a_damaged_dump_is_rejected() {
        let (_, text) = sample();
        let cut = (0..text.len() - 1).map(|len| text[..len].to_owned());
        let changed = [("6bff", "6bf"), ("6bff", ""), (":5", ":\"5\""), ("keys\":1", "keys\":2")];
        for text in
            cut.chain(changed.map(|(old, new)| text.replace(old, new))).chain([text.repeat(2)])
        {
            assert_eq!(read(text.as_bytes()).unwrap_err().status, 65, "{text}");
        }
        assert_eq!(read(io::BufReader::new(io::repeat(0))).unwrap_err().status, 65);
    }
}

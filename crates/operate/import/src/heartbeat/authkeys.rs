//! Converts `authkeys`, Heartbeat's packet authentication. Secrets never appear in the report.

use crate::draft::Draft;
use crate::input::{ImportError, Input};
use crate::ledger::{List, Risk};
use crate::rules;

pub(super) fn import(draft: &mut Draft, inputs: &[&Input]) -> Result<(), ImportError> {
    let ledger = &mut draft.ledger;
    let Some(first) = inputs.first() else {
        draft.cluster.is_encrypted = true;
        rules::new_key(ledger);
        return Ok(());
    };
    let mut is_encrypted = true;
    for input in inputs {
        // The `auth` line: its line number, and the number of the key that it selects.
        let mut chosen: Option<(usize, String)> = None;
        let mut methods = Vec::new();
        for (n, line) in input.text.lines().enumerate() {
            let text = line.split('#').next().unwrap_or("").trim();
            let words: Vec<&str> = text.split_whitespace().collect();
            match words.as_slice() {
                [] => {}
                ["auth", number, ..] => {
                    let directive =
                        ledger.read(&input.file(), n + 1, "", &format!("auth {number}"));
                    ledger.carried(directive, "chooses the key");
                    chosen = Some((n + 1, (*number).to_owned()));
                }
                [number, method, rest @ ..] => {
                    let secret = if rest.is_empty() { "" } else { " ******" };
                    let text = format!("{number} {method}{secret}");
                    let directive = ledger.read(&input.file(), n + 1, "", &text);
                    methods.push((directive, n + 1, (*number).to_owned(), (*method).to_owned()));
                }
                [_] => {
                    let why = "invalid line: expected `auth NUMBER` or `NUMBER METHOD SECRET`";
                    return Err(ImportError::at(&input.file(), n + 1, why));
                }
            }
        }
        let Some((line, number)) = chosen else {
            return Err(ImportError::whole(
                &input.path,
                "no `auth NUMBER` line selects a key; add one, such as `auth 1`",
            ));
        };
        if !methods.iter().any(|(_, _, known, _)| *known == number) {
            let why = format!(
                "auth {number}: no line defines the key {number}; correct the number, or add \
                 `{number} METHOD SECRET`"
            );
            return Err(ImportError::at(&input.file(), line, why));
        }
        for (directive, line, known, method) in methods {
            if known != number {
                ledger.no_effect(directive, "the `auth` line selects another key");
                continue;
            }
            match method.to_ascii_lowercase().as_str() {
                "md5" | "sha1" => ledger.different(
                    directive,
                    Risk::Low,
                    "packets are encrypted now (aes256, sha256), with a new key, because Corosync \
                     needs one of at least 128 random bytes",
                ),
                "crc" => {
                    ledger
                        .carried(directive, "packets are neither signed nor encrypted, as before");
                    is_encrypted = false;
                }
                other => {
                    let why = format!("unknown method `{other}`; expected md5, sha1 or crc");
                    return Err(ImportError::at(&input.file(), line, why));
                }
            }
        }
    }
    draft.cluster.is_encrypted = is_encrypted;
    if is_encrypted {
        rules::new_key(ledger);
    } else {
        ledger.note(
            List::Carried,
            Risk::Low,
            format!(
                "{}: any machine of the network can send packets to the cluster, as before. Safer: \
                 `crypto_cipher: aes256` and `crypto_hash: sha256` in corosync.conf, and a key \
                 (`corosync-keygen`) on all nodes",
                first.path
            ),
        );
    }
    Ok(())
}

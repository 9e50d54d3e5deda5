//! Checks the size and permissions of corosync's authentication key.

use crate::facts::Facts;
use crate::finding::{Kind, Problem};

const CHECK: Kind = Kind::Key;
/// In bytes. Corosync requires at least 1024 bits.
const MIN_KEY_SIZE: u64 = 128;

/// Whether the configuration enables packet authentication.
pub(crate) fn is_secure(facts: &Facts) -> bool {
    let on = |key: &str| facts.text(key).is_some_and(|value| value != "none");
    facts.text("totem.secauth").is_some_and(|value| value == "on")
        || on("totem.crypto_cipher")
        || on("totem.crypto_hash")
}

pub(super) fn check(facts: &Facts) -> Vec<Problem> {
    let mut found = Vec::new();
    if facts.map().is_none() {
        return found;
    }
    let Some(key) = &facts.key else {
        if !is_secure(facts) {
            found.push(Problem::good(CHECK, "packets are not authenticated, no key is needed"));
        }
        return found;
    };
    let path = &key.path;
    match &key.size {
        Err(reason) => found.push(Problem::error(
            CHECK,
            format!("the key {path} cannot be read: {reason}"),
            "copy it from another node, or create one with corosync-keygen and copy it to all nodes",
        )),
        Ok(size) if *size < MIN_KEY_SIZE => found.push(Problem::error(
            CHECK,
            format!("the key {path} has {size} bytes, at least {MIN_KEY_SIZE} are needed"),
            "create a new one with corosync-keygen and copy it to all nodes",
        )),
        Ok(_) if key.mode & 0o077 != 0 => found.push(Problem::error(
            CHECK,
            format!("the key {path} has mode {:04o}: other users can access it", key.mode),
            format!("chmod 0400 {path}; replace the key if untrusted users could have read it"),
        )),
        Ok(size) => found.push(Problem::good(CHECK, format!("{path}: {size} bytes, private"))),
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::tests::{conf, facts, messages};
    use crate::facts::KeyFile;

    #[test]
    fn keys() {
        let text = conf(3, "").replace("udpu", "knet\ncrypto_cipher: aes256\ncrypto_hash: sha256");
        let mut facts = facts(&text);
        assert!(is_secure(&facts));
        for (size, mode, expected) in [
            (Ok(256), 0o400, None),
            (Ok(256), 0o644, Some("has mode 0644: other users can access it")),
            (Ok(16), 0o400, Some("has 16 bytes, at least 128 are needed")),
            (Err("gone".to_owned()), 0, Some("cannot be read: gone")),
        ] {
            facts.key = Some(KeyFile { path: "authkey".into(), size, mode });
            let reported = messages(&check(&facts));
            assert_eq!(!reported.is_empty(), expected.is_some());
            assert!(expected.is_none_or(|text| reported[0].ends_with(text)), "{reported:?}");
        }
    }
}

//! `quorate cluster rotate-key`: replaces the cluster key on all nodes of a running cluster.

use std::time::Duration;

use corosync_conf::text::Conf;
use corosync_conf::{file, key};
use ring::rand::{SecureRandom, SystemRandom};

use crate::conf_commit::CommitMessage;
use crate::group::{self, Group};
use crate::{machine, nodes};

const REPLY_TIMEOUT: Duration = Duration::from_secs(10);
/// The engines need three messages to switch keys; the old key is valid until then.
const SWITCH_TIME: Duration = Duration::from_secs(1);

/// What the new key means for the ring.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ring {
    StaysEncrypted,
    BecomesEncrypted,
    /// Only knet can encrypt.
    StaysClear,
}

/// The `corosync.conf` that goes with a new key.
fn encrypted(old: &[u8]) -> Result<(Vec<u8>, Ring), String> {
    let mut conf = Conf::parse(old).map_err(|error| error.to_string())?;
    let value = |name: &str| conf.get(&format!("totem.{name}")).ok()?.pop();
    if value("key").is_some() {
        return Err("corosync.conf contains the key itself (`totem.key`); move it into the file \
                    /etc/corosync/authkey on all nodes first"
            .into());
    }
    if value("transport").is_some_and(|it| it != "knet") {
        return Ok((old.to_vec(), Ring::StaysClear));
    }
    let is_on = value("secauth").is_some_and(|it| it == "on");
    if value("crypto_cipher").map_or(is_on, |it| it != "none") {
        return Ok((old.to_vec(), Ring::StaysEncrypted));
    }
    let lacks_hash = value("crypto_hash").is_none_or(|it| it == "none");
    conf.set("totem.crypto_cipher", "aes256").map_err(|error| error.to_string())?;
    if lacks_hash {
        conf.set("totem.crypto_hash", "sha256").map_err(|error| error.to_string())?;
    }
    Ok((conf.text(), Ring::BecomesEncrypted))
}

/// `confirm` can still cancel the change.
pub(crate) fn rotate(confirm: impl FnOnce(Ring) -> Result<(), String>) -> Result<Ring, String> {
    let old = file::read()?;
    let ((new, ring), nodes) = (encrypted(&old)?, nodes::from_conf(&old)?);
    confirm(ring)?;
    let mut key = vec![0; key::SIZE];
    let no_key = || "cannot generate a key: the kernel returned no random data".to_owned();
    SystemRandom::new().fill(&mut key).map_err(|_| no_key())?;
    let mut group = Group::join()?;
    group.old_key = Some(machine::ring_key());
    let shares = group.request_shares(&nodes)?;
    group.change_with_secret(&old, &new, &shares, &key, CommitMessage::NewKey)?;
    group::reload()?;
    group.send(&CommitMessage::KeyLoaded)?;
    std::thread::sleep(SWITCH_TIME);
    let is_alive = |reply| matches!(reply, CommitMessage::Measurements(_)).then_some(());
    group.ask(&nodes, &CommitMessage::RequestMeasurements, REPLY_TIMEOUT, is_alive)?.map_err(|names| {
        format!("all nodes have the new key, but {names} no longer replies; see `journalctl -u corosync` there")
    })?;
    Ok(ring)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_clear_knet_ring_gets_new_settings() {
        let conf = |line: &str| format!("totem {{\n    version: 2\n    {line}\n}}\n").into_bytes();
        for (line, ring) in [
            ("crypto_cipher: aes128", Ring::StaysEncrypted),
            ("secauth: on", Ring::StaysEncrypted),
            ("transport: udpu", Ring::StaysClear),
        ] {
            assert_eq!(encrypted(&conf(line)), Ok((conf(line), ring)));
        }
        for (line, hash) in [("secauth: off", "sha256"), ("crypto_hash: sha512", "sha512")] {
            let (new, ring) = encrypted(&conf(line)).unwrap();
            let new = String::from_utf8(new).unwrap();
            assert!(new.contains("crypto_cipher: aes256") && new.contains(hash), "{new}");
            assert_eq!(ring, Ring::BecomesEncrypted);
        }
        assert!(encrypted(&conf("key: abc")).is_err());
    }
}

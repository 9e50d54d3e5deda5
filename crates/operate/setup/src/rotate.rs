//! `quorate cluster rotate-key`: replaces the cluster key on all nodes of a running cluster.

use corosync_conf::text::Conf;
use corosync_conf::{file, key};
use member::job::{Job, Secret, recipes};
use member::{Cluster, Error};
use ring::rand::{SecureRandom, SystemRandom};

use crate::jobs;
use crate::plan::Plan;

/// What the new key means for the ring.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ring {
    StaysEncrypted,
    BecomesEncrypted,
    /// Only knet can encrypt.
    StaysClear,
}

/// The `corosync.conf` that goes with a new key.
fn encrypted(old: &[u8]) -> Result<(Vec<u8>, Ring), Error> {
    let mut conf = Conf::parse(old).map_err(Error::refused)?;
    let value = |name: &str| conf.get(&format!("totem.{name}")).ok()?.pop();
    if value("key").is_some() {
        return Err(Error::refused(
            "corosync.conf contains the key itself (`totem.key`); move it into the file \
                    /etc/corosync/authkey on all nodes first",
        ));
    }
    if value("transport").is_some_and(|it| it != "knet") {
        return Ok((old.to_vec(), Ring::StaysClear));
    }
    let is_on = value("secauth").is_some_and(|it| it == "on");
    if value("crypto_cipher").map_or(is_on, |it| it != "none") {
        return Ok((old.to_vec(), Ring::StaysEncrypted));
    }
    let lacks_hash = value("crypto_hash").is_none_or(|it| it == "none");
    conf.set("totem.crypto_cipher", "aes256").map_err(Error::refused)?;
    if lacks_hash {
        conf.set("totem.crypto_hash", "sha256").map_err(Error::refused)?;
    }
    Ok((conf.text(), Ring::BecomesEncrypted))
}

/// `confirm` can still cancel the change.
pub(crate) fn rotate(confirm: impl FnOnce(Ring) -> Result<(), Error>) -> Result<Ring, Error> {
    let (_, ring) = encrypted(&file::read().map_err(Error::refused)?)?;
    confirm(ring)?;
    jobs::run(job).map(|()| ring)
}

fn job(cluster: &mut Cluster) -> Result<Job, Error> {
    let mut key = vec![0; key::SIZE];
    let no_key = || "cannot generate a key: the kernel returned no random data".to_owned();
    SystemRandom::new().fill(&mut key).map_err(|_| no_key()).map_err(Error::refused)?;
    Ok(recipes::key(cluster.start(), encrypted(&cluster.conf)?.0, Secret(key)))
}

pub(crate) fn plan() -> Result<(Plan, Ring), Error> {
    let (_, ring) = encrypted(&file::read().map_err(Error::refused)?)?;
    Ok((Plan::of_job(job)?, ring))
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

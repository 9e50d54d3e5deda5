//! The keys that the engine accepts while the cluster key is replaced, so that a node can boot with
//! either one. Each line of the file has a cipher, a hash, and a key in hexadecimal.

pub use base::paths::SECOND_KEY as PATH;
use knet::{Cipher, Crypto, Hash};

use crate::cmap::Map;
use crate::host::Host;
use crate::knet::read_algorithms;
use crate::text::Conf;

/// Enough for four lines with the longest keys.
const SIZE_MAX: usize = 64 << 10;

#[derive(Clone, PartialEq, Eq)]
pub struct Accepted {
    cipher: Cipher,
    hash: Hash,
    pub key: Vec<u8>,
}

impl Accepted {
    /// What a node with this `corosync.conf` and this key sends.
    pub fn new(conf: &[u8], key: &[u8]) -> Result<Accepted, String> {
        let mut map = Map::new();
        for (name, value) in Conf::parse(conf).map_err(|it| it.to_string())?.pairs(&["totem"]) {
            map.put(&format!("totem.{name}"), value.as_str().into());
        }
        let (cipher, hash) = read_algorithms(&map)?;
        Ok(Accepted { cipher, hash, key: key.to_vec() })
    }

    pub fn line(&self) -> String {
        format!("{} {} {}\n", self.cipher.as_str(), self.hash.as_str(), hex::encode(&self.key))
    }

    fn parse(line: &str) -> Option<Accepted> {
        let mut words = line.split(' ');
        let (cipher, hash) = (Cipher::parse(words.next()?)?, Hash::parse(words.next()?)?);
        Some(Accepted { cipher, hash, key: hex::decode(words.next()?).ok()? })
    }
}

/// Empty unless the key is being replaced.
pub fn read(host: &dyn Host) -> Vec<Accepted> {
    let bytes = host.read_file(PATH.path(), SIZE_MAX).unwrap_or_default();
    String::from_utf8_lossy(&bytes).lines().filter_map(Accepted::parse).collect()
}

/// The argument of [`knet::Knet::also_accept`]. An invalid key is left out.
pub fn prepare(all: &[Accepted]) -> Vec<Option<Crypto>> {
    let prepare = |it: &Accepted| {
        // The engine reads no more of its own key file.
        let key = it.key.get(..knet::crypto::KEY_MAX).unwrap_or(&it.key);
        Crypto::new(it.cipher, it.hash, key).ok()
    };
    all.iter().filter_map(prepare).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unencrypted_configuration_admits_unencrypted_packets() {
        let prepared = |line: &str, key: &[u8]| {
            let written = Accepted::new(format!("totem {{\n{line}\n}}\n").as_bytes(), key).unwrap();
            let read = Accepted::parse(written.line().trim_end()).unwrap();
            assert_eq!(read.key, key);
            format!("{:?}", prepare(&[read]))
        };
        assert_eq!(prepared("secauth: on", &[7; 128]), "[Some(Crypto(aes256/sha256, ***))]");
        assert_eq!(prepared("secauth: off", &[7; 128]), "[None]");
        assert_eq!(prepared("secauth: on", b"short"), "[]");
    }
}

//! Encrypts the messages of a push. Files can have secrets, and users other than root may be able to
//! join the node service's process group.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hkdf;
use ring::rand::SystemRandom;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::Result;

pub struct Sealer(LessSafeKey);

impl Sealer {
    /// Derives its key from the cluster key, which only root reads.
    pub fn of_this_node() -> Result<Sealer> {
        Sealer::new(&corosync_conf::key::current())
    }

    pub(crate) fn new(cluster_key: &[u8]) -> Result<Sealer> {
        let secret = hkdf::Salt::new(hkdf::HKDF_SHA256, b"").extract(cluster_key);
        let key = secret.expand(&[b"quorate service push"], &CHACHA20_POLY1305).ok();
        let key = key.filter(|_| !cluster_key.is_empty()).ok_or("cannot read the cluster key")?;
        Ok(Sealer(LessSafeKey::new(UnboundKey::from(key))))
    }

    pub fn seal(&self, message: &impl Serialize) -> Result<String> {
        let failed = |_| "cannot encrypt a message";
        let mut bytes = serde_json::to_vec(message).map_err(|it| it.to_string())?;
        let nonce: [u8; NONCE_LEN] =
            ring::rand::generate(&SystemRandom::new()).map_err(failed)?.expose();
        let unique = Nonce::assume_unique_for_key(nonce);
        self.0.seal_in_place_append_tag(unique, Aad::empty(), &mut bytes).map_err(failed)?;
        bytes.extend(nonce);
        Ok(BASE64_STANDARD.encode(bytes))
    }

    pub fn open<T: DeserializeOwned>(&self, sealed: &str) -> Result<T> {
        let open = || {
            let mut bytes = BASE64_STANDARD.decode(sealed).ok()?;
            let (text, nonce) = bytes.split_last_chunk_mut()?;
            let nonce = Nonce::assume_unique_for_key(*nonce);
            serde_json::from_slice(self.0.open_in_place(nonce, Aad::empty(), text).ok()?).ok()
        };
        open().ok_or_else(|| {
            "cannot read a message; the nodes have different keys or releases".into()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_cluster_key_opens_a_message() {
        let [own, other] = [1, 2].map(|it| Sealer::new(&[it; 128]).unwrap());
        let sealed = own.seal(&"tulip77").unwrap();
        assert_eq!(own.open::<String>(&sealed).unwrap(), "tulip77");
        assert!(other.open::<String>(&sealed).is_err() && own.open::<String>("").is_err());
        assert_ne!(sealed, own.seal(&"tulip77").unwrap());
        assert!(Sealer::new(&[]).is_err());
    }
}

//! Sends a new cluster key to each node, so that a listener who has the old key, or reads an
//! unencrypted ring, cannot learn it. Each transfer uses two fresh X25519 key pairs.

use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::agreement::{EphemeralPrivateKey, UnparsedPublicKey, X25519, agree_ephemeral};
use ring::hkdf::{HKDF_SHA256, Salt};
use ring::rand::SystemRandom;
use serde::{Deserialize, Serialize};

use crate::error::Error;

/// A key that is encrypted for the public key `to`, with the public key `from`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SealedKey {
    pub from: Vec<u8>,
    pub to: Vec<u8>,
    pub key: Vec<u8>,
}

/// One side's key pair, for one transfer.
pub(crate) struct Share {
    private: EphemeralPrivateKey,
    pub public: Vec<u8>,
}

impl Share {
    pub fn new() -> Option<Share> {
        let private = EphemeralPrivateKey::generate(&X25519, &SystemRandom::new()).ok()?;
        Some(Share { public: private.compute_public_key().ok()?.as_ref().to_vec(), private })
    }

    /// The cipher encrypts only one message, so a fixed nonce is safe.
    fn cipher(self, other: &[u8]) -> Option<(LessSafeKey, Nonce)> {
        let mut both = [&self.public[..], other];
        both.sort_unstable();
        let derive = |secret: &[u8]| {
            let secret = Salt::new(HKDF_SHA256, b"quorate rotate-key").extract(secret);
            Some(UnboundKey::from(secret.expand(&both, &CHACHA20_POLY1305).ok()?))
        };
        let key = agree_ephemeral(self.private, &UnparsedPublicKey::new(&X25519, other), derive);
        Some((LessSafeKey::new(key.ok()??), Nonce::assume_unique_for_key([0; NONCE_LEN])))
    }

    /// Decrypts the copy that is meant for this share.
    pub fn open(self, all: &[SealedKey]) -> Option<Vec<u8>> {
        let mut sealed = all.iter().find(|it| it.to == self.public)?.clone();
        let (cipher, nonce) = self.cipher(&sealed.from)?;
        Some(cipher.open_in_place(nonce, Aad::empty(), &mut sealed.key).ok()?.to_vec())
    }
}

/// Encrypts `key` once for each of these public keys.
pub(crate) fn seal_for<'a>(
    key: &[u8],
    shares: impl IntoIterator<Item = &'a Vec<u8>>,
) -> Result<Vec<SealedKey>, Error> {
    let sealed: Option<_> = shares.into_iter().map(|to| seal(key, to)).collect();
    sealed.ok_or_else(|| Error::refused("cannot encrypt the new key; repeat the command"))
}

fn seal(key: &[u8], to: &[u8]) -> Option<SealedKey> {
    let share = Share::new()?;
    let mut sealed = SealedKey { from: share.public.clone(), to: to.to_vec(), key: key.to_vec() };
    let (cipher, nonce) = share.cipher(to)?;
    cipher.seal_in_place_append_tag(nonce, Aad::empty(), &mut sealed.key).ok()?;
    Some(sealed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_addressed_node_can_read_the_key() {
        let [a, b, c] = [(); 3].map(|()| Share::new().unwrap());
        let mut all = [seal(&[7; 256], &a.public).unwrap(), seal(&[7; 256], &b.public).unwrap()];
        assert!(!all[0].key.windows(8).any(|it| it == [7; 8]));
        assert_eq!(a.open(&all), Some(vec![7; 256]));
        all[1].key[0] ^= 1;
        assert_eq!(b.open(&all), None);
        all[0].to.clone_from(&c.public);
        assert_eq!(c.open(&all), None);
        assert_eq!(seal(&[7; 256], b"short"), None);
    }
}

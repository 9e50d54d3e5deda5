//! Packet authentication and optional encryption.
//!
//! ```text
//! cipher and hash:  salt(16, the IV) | AES-CBC(packet, padded as PKCS#7) | HMAC(salt and ciphertext)
//! hash alone:       packet | HMAC(packet)
//! ```
//!
//! The cipher uses the first bytes of the shared key, and the HMAC uses all of it. Upstream's
//! choice of library (`nss`, `openssl`) does not affect the format. Key schedules are computed
//! once, and AES instructions are used if the CPU has them.
//!
//! On CPUs without SHA instructions, hashing dominates the cost. There, SHA-256 from `ring` is
//! twice as fast as that from `sha2`. MD5 comes from a separate crate because `ring` lacks it.
//!
//! Source: `spec/knet.md` §6.

use crate::mtu::Envelope;
use aes::cipher::block_padding::Pkcs7;
use aes::cipher::{BlockModeDecrypt, BlockModeEncrypt, InnerIvInit};
use aes::{Aes128, Aes192, Aes256};
use hmac::{Hmac, KeyInit, Mac};
use md5::Md5;
use ring::hmac::{HMAC_SHA1_FOR_LEGACY_USE_ONLY, HMAC_SHA256, HMAC_SHA384, HMAC_SHA512};
use std::fmt;

/// Minimum size of the shared key in bytes.
pub const KEY_MIN: usize = 128;
/// Maximum size of the shared key in bytes.
pub const KEY_MAX: usize = 4096;
const BLOCK: usize = 16;

/// The cipher.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Cipher {
    /// No encryption.
    #[default]
    None,
    /// AES, 128-bit key.
    Aes128,
    /// AES, 192-bit key.
    Aes192,
    /// AES, 256-bit key.
    Aes256,
}

impl Cipher {
    /// The name used in `corosync.conf`.
    pub fn as_str(self) -> &'static str {
        match self {
            Cipher::None => "none",
            Cipher::Aes128 => "aes128",
            Cipher::Aes192 => "aes192",
            Cipher::Aes256 => "aes256",
        }
    }

    /// Parses the name used in `corosync.conf`.
    pub fn parse(word: &str) -> Option<Cipher> {
        let all = [Cipher::None, Cipher::Aes128, Cipher::Aes192, Cipher::Aes256];
        all.into_iter().find(|cipher| cipher.as_str() == word)
    }
}

/// The HMAC's hash function.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Hash {
    /// Packets are not authenticated.
    #[default]
    None,
    /// MD5.
    Md5,
    /// SHA-1.
    Sha1,
    /// SHA-256.
    Sha256,
    /// SHA-384.
    Sha384,
    /// SHA-512.
    Sha512,
}

impl Hash {
    /// The name used in `corosync.conf`.
    pub fn as_str(self) -> &'static str {
        match self {
            Hash::None => "none",
            Hash::Md5 => "md5",
            Hash::Sha1 => "sha1",
            Hash::Sha256 => "sha256",
            Hash::Sha384 => "sha384",
            Hash::Sha512 => "sha512",
        }
    }

    /// Parses the name used in `corosync.conf`.
    pub fn parse(word: &str) -> Option<Hash> {
        let all = [Hash::None, Hash::Md5, Hash::Sha1, Hash::Sha256, Hash::Sha384, Hash::Sha512];
        all.into_iter().find(|hash| hash.as_str() == word)
    }

    /// Size of the HMAC in bytes.
    pub fn size(self) -> usize {
        match self {
            Hash::None => 0,
            Hash::Md5 => 16,
            Hash::Sha1 => 20,
            Hash::Sha256 => 32,
            Hash::Sha384 => 48,
            Hash::Sha512 => 64,
        }
    }
}

/// Why a crypto configuration is invalid.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CryptoError {
    /// A cipher alone would not notice tampering.
    #[error("crypto communication requires hash specified")]
    NoHash,
    /// The key is shorter than 128 bytes or longer than 4096.
    #[error(
        "invalid private key size of {0} bytes: expected {KEY_MIN} to {KEY_MAX}. Copy the cluster \
         key from another node, or create one for all nodes with corosync-keygen"
    )]
    KeySize(usize),
}

/// The cipher with its expanded AES key (key schedule).
#[derive(Clone)]
enum Schedule {
    None,
    Aes128(Box<Aes128>),
    Aes192(Box<Aes192>),
    Aes256(Box<Aes256>),
}

/// An HMAC with its key.
#[derive(Clone)]
enum Authenticator {
    Md5(Hmac<Md5>),
    Sha(ring::hmac::Key),
}

impl Authenticator {
    fn new(hash: Hash, key: &[u8]) -> Result<Authenticator, CryptoError> {
        let algorithm = match hash {
            Hash::None => return Err(CryptoError::NoHash),
            Hash::Md5 => {
                let mac = Hmac::new_from_slice(key);
                return mac.map(Authenticator::Md5).map_err(|_| CryptoError::KeySize(key.len()));
            }
            Hash::Sha1 => HMAC_SHA1_FOR_LEGACY_USE_ONLY,
            Hash::Sha256 => HMAC_SHA256,
            Hash::Sha384 => HMAC_SHA384,
            Hash::Sha512 => HMAC_SHA512,
        };
        Ok(Authenticator::Sha(ring::hmac::Key::new(algorithm, key)))
    }

    /// Appends the packet's HMAC.
    fn sign(&self, packet: &mut Vec<u8>) {
        match self {
            Authenticator::Md5(mac) => {
                let code = mac.clone().chain_update(&packet).finalize();
                packet.extend_from_slice(&code.into_bytes());
            }
            Authenticator::Sha(key) => {
                let code = ring::hmac::sign(key, packet);
                packet.extend_from_slice(code.as_ref());
            }
        }
    }

    /// Compares in constant time.
    fn verify(&self, packet: &[u8], claimed: &[u8]) -> bool {
        match self {
            Authenticator::Md5(mac) => {
                mac.clone().chain_update(packet).verify_slice(claimed).is_ok()
            }
            Authenticator::Sha(key) => ring::hmac::verify(key, packet, claimed).is_ok(),
        }
    }
}

/// A crypto configuration with its keys prepared.
#[derive(Clone)]
pub struct Crypto {
    schedule: Schedule,
    code: Authenticator,
    cipher: Cipher,
    hash: Hash,
}

impl fmt::Debug for Crypto {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Crypto({}/{}, ***)", self.cipher.as_str(), self.hash.as_str())
    }
}

impl Crypto {
    /// Prepares the keys. Returns `None` if neither a cipher nor a hash is configured.
    ///
    /// # Errors
    /// A cipher without a hash, or a key of the wrong size.
    pub fn new(cipher: Cipher, hash: Hash, key: &[u8]) -> Result<Option<Crypto>, CryptoError> {
        if cipher == Cipher::None && hash == Hash::None {
            return Ok(None);
        }
        let size = CryptoError::KeySize(key.len());
        if !(KEY_MIN..=KEY_MAX).contains(&key.len()) {
            return Err(size);
        }
        let code = Authenticator::new(hash, key)?;
        let schedule = match cipher {
            Cipher::None => Schedule::None,
            Cipher::Aes128 => {
                Schedule::Aes128(Box::new(Aes128::new_from_slice(&key[..16]).map_err(|_| size)?))
            }
            Cipher::Aes192 => {
                Schedule::Aes192(Box::new(Aes192::new_from_slice(&key[..24]).map_err(|_| size)?))
            }
            Cipher::Aes256 => {
                Schedule::Aes256(Box::new(Aes256::new_from_slice(&key[..32]).map_err(|_| size)?))
            }
        };
        Ok(Some(Crypto { schedule, code, cipher, hash }))
    }

    /// The per-packet overhead.
    pub fn envelope(&self) -> Envelope {
        Envelope { cipher: self.cipher != Cipher::None, hash: self.hash.size() }
    }

    /// Encrypts and signs a packet in place. `salt` must be unique and unpredictable.
    pub fn seal(&self, salt: [u8; 16], packet: &mut Vec<u8>) {
        if self.cipher != Cipher::None {
            let clear = packet.len();
            packet.resize((clear / BLOCK + 2) * BLOCK, 0);
            packet.copy_within(..clear, BLOCK);
            packet[..BLOCK].copy_from_slice(&salt);
            let (_, inner) = packet.split_at_mut(BLOCK);
            let iv = &salt.into();
            // The buffer has room for the packet and 1 to 16 bytes of padding, so this cannot fail.
            let fits = match &self.schedule {
                Schedule::None => true,
                Schedule::Aes128(aes) => cbc::Encryptor::<&Aes128>::inner_iv_init(aes, iv)
                    .encrypt_padded::<Pkcs7>(inner, clear)
                    .is_ok(),
                Schedule::Aes192(aes) => cbc::Encryptor::<&Aes192>::inner_iv_init(aes, iv)
                    .encrypt_padded::<Pkcs7>(inner, clear)
                    .is_ok(),
                Schedule::Aes256(aes) => cbc::Encryptor::<&Aes256>::inner_iv_init(aes, iv)
                    .encrypt_padded::<Pkcs7>(inner, clear)
                    .is_ok(),
            };
            debug_assert!(fits);
        }
        self.code.sign(packet);
    }

    /// Verifies the packet `wire` and decrypts it into `clear`. Returns false on failure; the
    /// content of `clear` is then unspecified.
    pub fn open(&self, wire: &[u8], clear: &mut Vec<u8>) -> bool {
        clear.clear();
        let Some(at) = wire.len().checked_sub(self.hash.size()) else { return false };
        let (body, claimed) = wire.split_at(at);
        if !self.code.verify(body, claimed) {
            return false;
        }
        if self.cipher == Cipher::None {
            clear.extend_from_slice(body);
            return true;
        }
        let Some((salt, inner)) = body.split_first_chunk::<BLOCK>() else { return false };
        clear.extend_from_slice(inner);
        let iv = &(*salt).into();
        let len = match &self.schedule {
            Schedule::None => Some(inner.len()),
            Schedule::Aes128(aes) => cbc::Decryptor::<&Aes128>::inner_iv_init(aes, iv)
                .decrypt_padded::<Pkcs7>(clear)
                .ok()
                .map(<[u8]>::len),
            Schedule::Aes192(aes) => cbc::Decryptor::<&Aes192>::inner_iv_init(aes, iv)
                .decrypt_padded::<Pkcs7>(clear)
                .ok()
                .map(<[u8]>::len),
            Schedule::Aes256(aes) => cbc::Decryptor::<&Aes256>::inner_iv_init(aes, iv)
                .decrypt_padded::<Pkcs7>(clear)
                .ok()
                .map(<[u8]>::len),
        };
        match len {
            Some(len) => {
                clear.truncate(len);
                true
            }
            None => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hex(bytes: &[u8]) -> String {
        bytes.iter().map(|byte| format!("{byte:02x}")).collect()
    }

    fn key() -> Vec<u8> {
        (0..=255).collect()
    }

    /// The plaintext of the test vectors in `spec/knet.md`: a PING from node 2.
    fn ping() -> Vec<u8> {
        let beat = crate::wire::PingBody {
            link: 0,
            time: [0x39, 0x0d, 0, 0, 0, 0, 0, 0, 0x2b, 0x6c, 0x48, 0x12, 0, 0, 0, 0],
            seq: 0,
            timed: true,
        };
        let mut packet = Vec::new();
        crate::wire::put_ping(&mut packet, 2, &beat);
        packet
    }

    #[test]
    fn vectors_of_the_specification() {
        for (cipher, hash, wanted) in [
            (
                Cipher::Aes256,
                Hash::Sha256,
                "1111111111111111111111111111111148ca3d4f5a52618a23a3511c3948fc8596e42340579d96ffb38bd51a0182004ca3965e52ff7255e34cc8537ce64120cebf519737efebc3d6e1b3f7b149b05578",
            ),
            (
                Cipher::Aes128,
                Hash::Sha1,
                "1111111111111111111111111111111107203c7a3e4746a2aba3fee3d78cbeb77578424c4519de2a7e2f9214a4471f6b4e52c98ff8753ce31a5d719c3b77ccdc17da3b82",
            ),
            (
                Cipher::Aes192,
                Hash::Md5,
                "11111111111111111111111111111111949e50a149fdb73910fb8be8481c960782c17627cc268c34731b5e10c1890ecded03e2d7d8b754eec6caf0ac2552becd",
            ),
            (
                Cipher::None,
                Hash::Sha512,
                "01810002000000390d0000000000002b6c4812000000000000017065b9090fe2a381f9dbe19fcbabf6239c4c5bf5d02e5b4b009240fcc33e03cca430210a83d0d8ea3286a6852f417568dda49ba7c50c3ee1b1b104bf1f6c4150",
            ),
        ] {
            let crypto = Crypto::new(cipher, hash, &key()).unwrap().unwrap();
            let mut packet = ping();
            crypto.seal([0x11; 16], &mut packet);
            assert_eq!(hex(&packet), wanted, "{crypto:?}");
            assert_eq!(packet.len(), crypto.envelope().out_len(26));
            let mut clear = Vec::new();
            assert!(crypto.open(&packet, &mut clear));
            assert_eq!(clear, ping());
        }
    }

    #[test]
    fn tampered_truncated_and_wrong_key_packets_are_rejected() {
        for hash in [Hash::Md5, Hash::Sha1, Hash::Sha256, Hash::Sha384, Hash::Sha512] {
            for cipher in [Cipher::None, Cipher::Aes128, Cipher::Aes192, Cipher::Aes256] {
                let crypto = Crypto::new(cipher, hash, &key()).unwrap().unwrap();
                let mut packet = ping();
                crypto.seal([7; 16], &mut packet);
                let mut clear = Vec::new();
                for len in 0..packet.len() {
                    assert!(!crypto.open(&packet[..len], &mut clear));
                }
                for at in 0..packet.len() {
                    packet[at] ^= 0x40;
                    assert!(!crypto.open(&packet, &mut clear));
                    packet[at] ^= 0x40;
                }
                let mut other = key();
                other[200] ^= 1;
                let other = Crypto::new(cipher, hash, &other).unwrap().unwrap();
                assert!(!other.open(&packet, &mut clear));
                assert!(crypto.open(&packet, &mut clear));
            }
        }
    }

    #[test]
    fn unsafe_settings_are_refused() {
        assert_eq!(
            Crypto::new(Cipher::Aes256, Hash::None, &key()).unwrap_err(),
            CryptoError::NoHash
        );
        let short = Crypto::new(Cipher::Aes256, Hash::Sha256, &key()[..127]);
        assert_eq!(short.unwrap_err(), CryptoError::KeySize(127));
        assert!(Crypto::new(Cipher::None, Hash::None, &[]).unwrap().is_none());
    }
}

//! Derives the certificate authority and the signing key for API tokens from the cluster key. All
//! nodes compute the same values, so they exchange and store nothing.

use std::fs::File;
use std::io::Read;
use std::time::{Duration, SystemTime};

use base::paths;
use base64::Engine;
use corosync_conf::text::Conf;
use p256::elliptic_curve::sec1::ToSec1Point;
use p256::{NistP256, NonZeroScalar, PublicKey};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, PublicKeyData, SignatureAlgorithm, SigningKey, date_time_ymd,
};
use ring::{digest, hmac};

use crate::auth::protocol::Identity;

/// The smallest and the largest size of a cluster key in bytes, as in the engine.
const KEY_MIN: usize = 128;
const KEY_MAX: u64 = 4096;
const DAY: Duration = Duration::from_secs(86_400);
/// Browsers reject much longer periods.
const VALID_DAYS: u32 = 365;

/// A digest of the cluster key (the extraction step of HKDF).
#[derive(Clone, PartialEq, Eq)]
pub struct ClusterSecret([u8; 32]);

fn mac(key: &[u8], message: &[u8]) -> [u8; 32] {
    let mut tag = [0; 32];
    tag.copy_from_slice(hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), message).as_ref());
    tag
}

impl ClusterSecret {
    /// Reads the key that `corosync.conf` names, or else the default key file.
    ///
    /// # Errors
    /// A message for the user.
    pub fn read() -> Result<ClusterSecret, String> {
        let text = corosync_conf::file::read()?;
        let conf = Conf::parse(&text)
            .map_err(|error| format!("invalid {}: {error}", paths::COROSYNC_CONF))?;
        let setting = |name| conf.get(name).ok().and_then(|mut values| values.pop());
        let key = match (setting("totem.keyfile"), setting("totem.key")) {
            (None, Some(text)) => [text.as_bytes(), b"\0"].concat(),
            (Some(file), _) => read_key(&paths::resolve(&file))?,
            (None, None) => read_key(paths::COROSYNC_KEY.path())?,
        };
        if key.len() < KEY_MIN {
            return Err(format!(
                "the cluster key has {} bytes, but needs {KEY_MIN}. Create one with \
                 corosync-keygen, and copy it to all nodes",
                key.len()
            ));
        }
        Ok(ClusterSecret::of_key(&key))
    }

    pub fn of_key(key: &[u8]) -> ClusterSecret {
        ClusterSecret(mac(b"quorate web 1", key))
    }

    pub fn token_key(&self) -> [u8; 32] {
        mac(&self.0, b"tokens")
    }

    /// The authority's certificate, in PEM format.
    ///
    /// # Errors
    /// The cryptographic library failed.
    pub fn authority(&self) -> Result<String, rcgen::Error> {
        Ok(pem("CERTIFICATE", self.authority_params().self_signed(&self.signer()?)?.der()))
    }

    /// Creates a key, and a certificate for these names and addresses.
    ///
    /// # Errors
    /// A name is not ASCII.
    pub fn issue(&self, names: &[String]) -> Result<Identity, rcgen::Error> {
        let mut params = CertificateParams::new(names)?;
        let common_name = names.first().map_or("node", String::as_str);
        params.distinguished_name.push(DnType::CommonName, common_name);
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        params.use_authority_key_identifier_extension = true;
        // The clock of a client may be behind.
        params.not_before = (SystemTime::now() - DAY).into();
        params.not_after = params.not_before + DAY * VALID_DAYS;
        let key = KeyPair::generate()?;
        let issuer = Issuer::new(self.authority_params(), self.signer()?);
        Ok(Identity {
            chain: pem("CERTIFICATE", params.signed_by(&key, &issuer)?.der()),
            key: pem("PRIVATE KEY", key.serialized_der()),
        })
    }

    /// Changing these would invalidate the certificate that users have imported.
    fn authority_params(&self) -> CertificateParams {
        let [a, b, c, d, ..] = mac(&self.0, b"authority name");
        let name = format!("Quorate cluster {:08x}", u32::from_be_bytes([a, b, c, d]));
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.serial_number = Some(1.into());
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        params.not_before = date_time_ymd(2020, 1, 1);
        params.not_after = date_time_ymd(2120, 1, 1);
        params
    }

    fn signer(&self) -> Result<Signer, rcgen::Error> {
        let [scalar, nonce_key] = [&b"authority key"[..], b"nonces"].map(|use_| mac(&self.0, use_));
        let public_key = PublicKey::from_secret_scalar(&to_scalar(&scalar)?).to_sec1_point(false);
        Ok(Signer { scalar, public_key: public_key.as_bytes().to_vec(), nonce_key })
    }
}

fn read_key(path: &std::path::Path) -> Result<Vec<u8>, String> {
    let mut key = Vec::new();
    let read = File::open(path).and_then(|file| file.take(KEY_MAX).read_to_end(&mut key));
    read.map(|_| key).map_err(|error| {
        let advice = match error.kind() {
            std::io::ErrorKind::PermissionDenied => "Run this command as root",
            _ => {
                "Copy it from another node. If the cluster has none, create one with \
                 corosync-keygen, and copy it to all nodes"
            }
        };
        format!("cannot read the cluster key {}: {error}. {advice}", path.display())
    })
}

/// Signs deterministically, so that the authority's certificate has one fingerprint on all nodes.
/// As in RFC 6979, each nonce depends on a secret and on the message. Another formula for it
/// would change the certificates of existing clusters.
struct Signer {
    scalar: [u8; 32],
    public_key: Vec<u8>,
    nonce_key: [u8; 32],
}

impl PublicKeyData for Signer {
    fn der_bytes(&self) -> &[u8] {
        &self.public_key
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        &rcgen::PKCS_ECDSA_P256_SHA256
    }
}

impl SigningKey for Signer {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rcgen::Error> {
        let (hash, secret) = (sha256(&[message]), sha256(&[&self.nonce_key, &self.scalar]));
        let nonce = to_scalar(&sha256(&[&secret, &mac(&self.nonce_key, message), &hash]))?;
        let signed =
            ecdsa::hazmat::sign_prehashed::<NistP256>(&to_scalar(&self.scalar)?, &nonce, &hash);
        let (signature, _) = signed.map_err(|_| rcgen::Error::RemoteKeyError)?;
        Ok(signature.to_der().as_bytes().to_vec())
    }
}

fn sha256(parts: &[&[u8]]) -> Vec<u8> {
    digest::digest(&digest::SHA256, &parts.concat()).as_ref().to_vec()
}

/// Fails for one value in four billion, which is not below the order of the curve.
fn to_scalar(bytes: &[u8]) -> Result<NonZeroScalar, rcgen::Error> {
    NonZeroScalar::try_from(bytes).map_err(|_| rcgen::Error::CouldNotParseKeyPair)
}

fn pem(label: &str, der: &[u8]) -> String {
    let encode = |line| base64::engine::general_purpose::STANDARD.encode(line) + "\n";
    // 48 bytes give PEM's line length of 64 characters.
    let lines: String = der.chunks(48).map(encode).collect();
    format!("-----BEGIN {label}-----\n{lines}-----END {label}-----\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes of different releases must derive the same key and certificate.
    #[test]
    fn derived_values_never_change() {
        let encode = |bytes| base64::engine::general_purpose::STANDARD.encode(bytes);
        let secret = ClusterSecret::of_key(&[7; 256]);
        let authority = secret.authority().unwrap();
        let found = [secret.token_key(), mac(b"", authority.as_bytes())].map(encode);
        assert_eq!(
            found,
            [
                "PP0HxKcv/crVxPwJTOaxCY6fsgwYoWRaxOUl7+5GaKw=",
                "hFRxxA2u3W7Inp1TDtbVclkMfImJr7+nI5GBWmBz2kc="
            ]
        );
        assert_ne!(ClusterSecret::of_key(&[8; 256]).authority().unwrap(), authority);
    }
}

//! The server's certificates.
//!
//! [`authority`] and [`names`] run in the privileged service. The server receives the result.

pub mod authority;
pub mod names;

use std::sync::{Arc, PoisonError, RwLock};

use base::{notice, paths, warning};
use rustls::ServerConfig;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;

use crate::auth::protocol::{Identity, Keys};

#[expect(deprecated, reason = "this provider only lacks post-quantum key exchange")]
fn provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

#[derive(Debug)]
enum Current {
    /// Issued by the cluster's certificate authority.
    Issued(Arc<CertifiedKey>),
    /// The administrator's own.
    Custom(Arc<CertifiedKey>),
}

/// The certificate for new connections.
#[derive(Debug, Default)]
pub struct Certificates(RwLock<Option<Current>>);

impl Certificates {
    /// Prefers the administrator's own certificate. While its files are invalid, for example when a
    /// renewal has replaced only one of the two, the previous certificate stays in use.
    ///
    /// # Errors
    /// The cluster's certificate is invalid.
    pub fn update(&self, keys: &Keys) -> Result<(), String> {
        let mut current = self.0.write().unwrap_or_else(PoisonError::into_inner);
        match keys.custom.clone().map(|custom| load(&custom?)) {
            Some(Ok(custom)) => {
                notice!("Using the certificate {}", paths::WEB_CERTIFICATE);
                *current = Some(Current::Custom(custom));
                return Ok(());
            }
            Some(Err(why)) => {
                let (chain, key) = (&paths::WEB_CERTIFICATE, &paths::WEB_KEY);
                warning!(
                    "Cannot use {chain} and {key}: {why}. Correct the files; they are read again \
                     every 5 s. Until then, the server uses the last valid certificate, or one \
                     from the cluster's authority"
                );
                if matches!(*current, Some(Current::Custom(_))) {
                    return Ok(());
                }
            }
            None => {}
        }
        notice!(
            "Using a certificate of the cluster's authority; `quorate web ca` prints the \
             authority's own certificate, for browsers"
        );
        *current = Some(Current::Issued(load(&keys.issued)?));
        Ok(())
    }

    /// # Errors
    /// The library supports no safe version of TLS.
    pub fn server_config(self: Arc<Self>) -> Result<ServerConfig, rustls::Error> {
        let mut config = ServerConfig::builder_with_provider(Arc::new(provider()))
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_cert_resolver(self);
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        Ok(config)
    }
}

impl ResolvesServerCert for Certificates {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let current = self.0.read().unwrap_or_else(PoisonError::into_inner);
        current.as_ref().map(|(Current::Issued(key) | Current::Custom(key))| key.clone())
    }
}

/// Errors do not quote the files, which hold a secret.
fn load(identity: &Identity) -> Result<Arc<CertifiedKey>, String> {
    let [chain, key] =
        [&identity.chain, &identity.key].map(|text| text.trim_start_matches('\u{feff}'));
    let chain = CertificateDer::pem_slice_iter(chain.as_bytes()).collect::<Result<Vec<_>, _>>();
    let chain = chain.ok().filter(|chain| !chain.is_empty());
    let chain = chain.ok_or("cert.pem is not a certificate in PEM format")?;
    let key = PrivateKeyDer::from_pem_slice(key.as_bytes())
        .map_err(|_| "key.pem is not an unencrypted private key in PEM format")?;
    match CertifiedKey::from_der(chain, key, &provider()) {
        Ok(key) => Ok(Arc::new(key)),
        Err(rustls::Error::InconsistentKeys(_)) => {
            Err("the key does not belong to the first certificate in cert.pem".into())
        }
        Err(error) => Err(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::authority::ClusterSecret;
    use super::*;

    #[test]
    fn files_from_other_systems_load_and_wrong_ones_are_explained() {
        let issue = || ClusterSecret::of_key(&[1; 128]).issue(&["n1".into()]).unwrap();
        let (Identity { chain, key }, other) = (issue(), issue());
        let windows = |text: &str| format!("\u{feff}{}", text.replace('\n', "\r\n"));
        assert!(load(&Identity { chain: windows(&chain), key: windows(&key) }).is_ok());
        for (chain, key, why) in [
            (&chain, &other.key, "does not belong"),
            (&key, &key, "not a certificate"),
            (&chain, &chain, "not an unencrypted private key"),
        ] {
            let error = load(&Identity { chain: chain.clone(), key: key.clone() }).unwrap_err();
            assert!(error.contains(why), "{error}");
        }
    }
}

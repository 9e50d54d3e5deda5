//! TLS 1.3 for the join protocol and the witness. The server generates a self-signed certificate
//! and the client pins the fingerprint from the code, so no certificate authority is needed.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, ring, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::version::TLS13;
use rustls::{
    CertificateError, ClientConfig, ClientConnection, ConfigBuilder, DigitallySignedStruct,
    DistinguishedName, Error, ServerConfig, SignatureScheme, client::WantsClientCert,
    server::NoClientAuth,
};

use crate::code::Fingerprint;

/// The certificate's subject name. It is not verified.
const NAME: &str = "quorate";

#[expect(deprecated, reason = "this provider only lacks post-quantum key exchange")]
fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

/// Why a TLS client or server cannot be set up.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    #[error("cannot generate a TLS certificate: {0}. This is a bug; please report it")]
    Certificate(rcgen::Error),
    /// The library does not accept the certificate, its key or the protocol version.
    #[error(transparent)]
    Rejected(Error),
}

/// A self-signed certificate and its key, both as DER.
#[derive(Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Identity {
    certificate: Vec<u8>,
    key: Vec<u8>,
}

impl Identity {
    pub fn generate() -> Result<Identity, SetupError> {
        let generated = rcgen::generate_simple_self_signed([NAME.to_owned()])
            .map_err(SetupError::Certificate)?;
        let certificate = generated.cert.der().to_vec();
        Ok(Identity { certificate, key: generated.signing_key.serialize_der() })
    }

    pub fn fingerprint(&self) -> Fingerprint {
        Fingerprint::of(&self.certificate)
    }

    fn chain(&self) -> Vec<CertificateDer<'static>> {
        vec![self.certificate.clone().into()]
    }

    fn key(&self) -> rustls::pki_types::PrivateKeyDer<'static> {
        PrivatePkcs8KeyDer::from(self.key.clone()).into()
    }
}

/// Creates a server configuration with a new certificate.
pub fn server() -> Result<(Arc<ServerConfig>, Fingerprint), SetupError> {
    let identity = Identity::generate()?;
    Ok((server_with(&identity, Arc::new(NoClientAuth))?, identity.fingerprint()))
}

/// Each client must prove that it owns a certificate. The caller decides what that one may do.
pub fn server_for_any_client(identity: &Identity) -> Result<Arc<ServerConfig>, SetupError> {
    server_with(identity, Arc::new(AnyCertificate(provider())))
}

fn server_with(
    identity: &Identity,
    clients: Arc<dyn ClientCertVerifier>,
) -> Result<Arc<ServerConfig>, SetupError> {
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&TLS13])
        .and_then(|builder| {
            builder
                .with_client_cert_verifier(clients)
                .with_single_cert(identity.chain(), identity.key())
        })
        .map_err(SetupError::Rejected)?;
    // Clients never resume sessions.
    config.send_tls13_tickets = 0;
    Ok(Arc::new(config))
}

/// Creates a client configuration that accepts only the certificate with this fingerprint.
pub fn client(fingerprint: Fingerprint) -> Result<Arc<ClientConfig>, SetupError> {
    Ok(Arc::new(pinning(fingerprint).map_err(SetupError::Rejected)?.with_no_client_auth()))
}

/// As [`client`], for a client that shows a certificate.
pub fn connect_as(own: &Identity, server: Fingerprint) -> std::io::Result<ClientConnection> {
    pinning(server)
        .and_then(|builder| builder.with_client_auth_cert(own.chain(), own.key()))
        .and_then(|config| ClientConnection::new(Arc::new(config), name()))
        .map_err(std::io::Error::other)
}

fn pinning(
    fingerprint: Fingerprint,
) -> Result<ConfigBuilder<ClientConfig, WantsClientCert>, Error> {
    let builder =
        ClientConfig::builder_with_provider(provider()).with_protocol_versions(&[&TLS13])?;
    let pinned = Pinned { fingerprint, provider: provider() };
    Ok(builder.dangerous().with_custom_certificate_verifier(Arc::new(pinned)))
}

pub fn name() -> ServerName<'static> {
    ServerName::try_from(NAME)
        .unwrap_or(ServerName::IpAddress(std::net::IpAddr::from([127, 0, 0, 1]).into()))
}

/// Accepts only the server whose certificate has this fingerprint.
#[derive(Debug)]
struct Pinned {
    fingerprint: Fingerprint,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for Pinned {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if Fingerprint::of(certificate) == self.fingerprint {
            Ok(ServerCertVerified::assertion())
        } else {
            Err(CertificateError::ApplicationVerificationFailure.into())
        }
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(Error::General("TLS 1.2 is not supported".into()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_tls13_signature(message, certificate, signed, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

/// Accepts every client that owns the key of its certificate.
#[derive(Debug)]
struct AnyCertificate(Arc<CryptoProvider>);

impl ClientCertVerifier for AnyCertificate {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(Error::General("TLS 1.2 is not supported".into()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.0.signature_verification_algorithms;
        verify_tls13_signature(message, certificate, signed, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.signature_verification_algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::frame;
    use rustls::{ServerConnection, StreamOwned};
    use std::os::unix::net::UnixStream;

    /// Returns whether the client could send a request, and what the server received.
    fn connect_and_send(
        server: &Arc<ServerConfig>,
        expected: Fingerprint,
    ) -> (bool, std::io::Result<String>) {
        let (client_end, server_end) = UnixStream::pair().unwrap();
        let server = ServerConnection::new(Arc::clone(server)).unwrap();
        let listening = std::thread::spawn(move || {
            frame::receive::<String>(&mut StreamOwned::new(server, server_end), 100)
        });
        let client = ClientConnection::new(client(expected).unwrap(), name()).unwrap();
        let mut client_end = StreamOwned::new(client, client_end);
        let sent = frame::send(&mut client_end, &"ready");
        // Keep the socket open until the server has read. After a failure, close it to unblock the
        // server.
        let kept = sent.is_ok().then_some(client_end);
        let received = listening.join().unwrap();
        (kept.is_some(), received)
    }

    #[test]
    fn the_client_accepts_only_the_pinned_certificate() {
        let (config, fingerprint) = server().unwrap();
        let (sent, received) = connect_and_send(&config, fingerprint);
        assert!(sent && received.as_ref().is_ok_and(|it| it == "ready"), "{received:?}");
        let (_, other) = server().unwrap();
        let (sent, received) = connect_and_send(&config, other);
        assert!(!sent && received.is_err(), "{received:?}");
    }
}

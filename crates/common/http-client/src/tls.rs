//! Encrypts a connection, and checks the server's certificate.

use std::error::Error;
use std::sync::Arc;

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{
    AlertDescription, DigitallySignedStruct, InvalidMessage, RootCertStore, SignatureScheme,
};
use tokio::io::{AsyncRead, AsyncWrite};

use crate::address::Address;

pub(crate) fn trusting(trusted: &[CertificateDer<'static>]) -> Result<Verifier, &'static str> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(trusted.iter().cloned());
    let usual = WebPkiServerVerifier::builder_with_provider(roots.into(), provider()).build();
    let usual = usual.map_err(|_| "this node trusts no certificate authority")?;
    Ok(Verifier { usual, trusted: trusted.to_vec() })
}

pub(crate) async fn encrypt<S: AsyncRead + AsyncWrite + Unpin>(
    stream: S,
    to: &Address,
    verifier: impl ServerCertVerifier + 'static,
) -> Result<tokio_rustls::client::TlsStream<S>, Box<dyn Error>> {
    let config = rustls::ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    Ok(tokio_rustls::TlsConnector::from(Arc::new(config)).connect(to.host.clone(), stream).await?)
}

/// See [`Failure::is_tls_mismatch`](crate::Failure::is_tls_mismatch).
pub(crate) fn is_mismatch(error: &(dyn Error + 'static)) -> bool {
    use AlertDescription::{InternalError, UnrecognisedName};
    use InvalidMessage::{InvalidContentType, UnknownProtocolVersion};
    let inner = error.downcast_ref::<std::io::Error>().and_then(std::io::Error::get_ref);
    inner.and_then(|it| it.downcast_ref::<rustls::Error>()).is_some_and(|error| {
        // Every client gets these: the server is broken, lacks the site, or does not speak TLS.
        !matches!(
            error,
            rustls::Error::AlertReceived(InternalError | UnrecognisedName)
                | rustls::Error::InvalidMessage(InvalidContentType | UnknownProtocolVersion)
        )
    })
}

/// The TLS algorithms of `ring`. rustls deprecates them because none is post-quantum.
#[expect(deprecated, reason = "this provider only lacks post-quantum key exchange")]
pub fn provider() -> Arc<rustls::crypto::CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// Also accepts a server that presents a trusted authority's certificate itself, as curl does.
/// `openssl req -x509` makes such certificates.
#[derive(Debug)]
pub(crate) struct Verifier {
    usual: Arc<WebPkiServerVerifier>,
    trusted: Vec<CertificateDer<'static>>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        match self.usual.verify_server_cert(own, chain, name, ocsp, now) {
            // This error comes after the check of the dates. rustls has no type for it.
            Err(error) if format!("{error:?}").contains("CaUsedAsEndEntity") => {
                if !self.trusted.contains(own) {
                    return Err(rustls::CertificateError::UnknownIssuer.into());
                }
                rustls::client::verify_server_name(&own.try_into()?, name)?;
                Ok(ServerCertVerified::assertion())
            }
            result => result,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.usual.verify_tls12_signature(message, own, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.usual.verify_tls13_signature(message, own, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.usual.supported_verify_schemes()
    }
}

/// Accepts every server, so the connection proves nothing about who answers.
#[derive(Debug)]
pub(crate) struct AnyServer;

impl ServerCertVerifier for AnyServer {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        // No signature is verified, so the server's key may also be one that `ring` lacks: P-521,
        // Ed448, RSA-PSS, Brainpool or ML-DSA. The numbers are from IANA's registry for TLS.
        let others = [0x0603..=0x0603, 0x0808..=0x080b, 0x081a..=0x081c, 0x0904..=0x0906];
        let mut schemes = provider().signature_verification_algorithms.supported_schemes();
        schemes.extend(others.into_iter().flatten().map(SignatureScheme::from));
        schemes
    }
}

//! Makes one HTTP request, with TLS and through a proxy if needed.

use std::error::Error;
use std::fmt;
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::{Request, Response, Uri, header};
use hyper_util::rt::TokioIo;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{DigitallySignedStruct, RootCertStore, SignatureScheme};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::lookup_host;

/// A longer reply is not read.
const REPLY_MAX: usize = 16 << 10;

type Outcome<T> = Result<T, Box<dyn Error>>;

/// An HTTP or HTTPS address. It is displayed without its secret parts.
pub struct Address {
    pub is_https: bool,
    /// Host and port as written.
    authority: String,
    host: ServerName<'static>,
    port: u16,
    /// The path and query, which usually contain a secret.
    pub path: String,
    /// The value of `Authorization` for the user and password in the address.
    pub login: Option<String>,
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}/…", if self.is_https { "https" } else { "http" }, self.authority)
    }
}

impl Address {
    pub fn parse(text: &str) -> Result<Address, String> {
        let url: Uri = text.parse().map_err(|error| format!("{error}"))?;
        let (is_https, whole) = match (url.scheme_str(), url.authority()) {
            (Some(scheme @ ("http" | "https")), Some(authority)) => (scheme == "https", authority),
            _ => return Err("it must begin with http:// or https://".into()),
        };
        let (login, authority) = match whole.as_str().rsplit_once('@') {
            Some((login, authority)) => (Some(login), authority),
            None => (None, whole.as_str()),
        };
        let port = match whole.port_u16() {
            Some(port @ 1..) => port,
            None if authority == whole.host() && is_https => 443,
            None if authority == whole.host() => 80,
            _ => return Err("the port must be a number from 1 to 65535".into()),
        };
        let host = whole.host().trim_matches(['[', ']']).to_owned();
        let query = url.query().map(|query| format!("?{query}")).unwrap_or_default();
        let decoded = |login: &str| Vec::from_iter(percent_encoding::percent_decode_str(login));
        Ok(Address {
            is_https,
            authority: authority.to_owned(),
            host: ServerName::try_from(host).map_err(|error| error.to_string())?,
            port,
            path: format!("{}{query}", url.path()),
            login: login.map(|login| format!("Basic {}", BASE64_STANDARD.encode(decoded(login)))),
        })
    }

    pub fn host(&self) -> String {
        self.host.to_str().to_ascii_lowercase()
    }
}

/// Posts `body`. Returns the reply, whose body is empty if it is too long.
pub async fn post(
    to: &Address,
    proxy: Option<&Address>,
    trusted: &[CertificateDer<'static>],
    headers: &[(&str, String)],
    body: String,
) -> Outcome<Response<Bytes>> {
    let first = proxy.unwrap_or(to);
    let stream = crate::dial::any(lookup_host((&*first.host.to_str(), first.port)).await?).await?;
    let with_proxy_login = |request: hyper::http::request::Builder| {
        let login = proxy.and_then(|proxy| proxy.login.as_ref());
        login.into_iter().fold(request, |it, login| it.header(header::PROXY_AUTHORIZATION, login))
    };
    let request = match proxy {
        Some(_) if !to.is_https => {
            with_proxy_login(Request::post(format!("http://{}{}", to.authority, to.path)))
        }
        _ => Request::post(&to.path),
    };
    let request = request
        .header(header::HOST, &to.authority)
        .header(header::USER_AGENT, concat!("Quorate/", env!("CARGO_PKG_VERSION")));
    let request = headers.iter().fold(request, |it, (name, value)| it.header(*name, value));
    let request = request.body(Full::new(Bytes::from(body)))?;
    let reply = match proxy {
        _ if !to.is_https => exchange(stream, request).await?,
        None => exchange(encrypt(stream, to, trusted).await?, request).await?,
        Some(proxy) => {
            let has_port = to.authority.ends_with(&format!(":{}", to.port));
            let target = if has_port {
                to.authority.clone()
            } else {
                format!("{}:{}", to.authority, to.port)
            };
            let connect = with_proxy_login(Request::connect(&target).header(header::HOST, &target));
            let reply = exchange(stream, connect.body(Full::default())?).await?;
            if !reply.status().is_success() {
                return Err(
                    format!("the proxy {proxy} replied with status {}", reply.status()).into()
                );
            }
            let tunnel = TokioIo::new(hyper::upgrade::on(reply).await?);
            exchange(encrypt(tunnel, to, trusted).await?, request).await?
        }
    };
    let (head, body) = reply.into_parts();
    // A receiver that has accepted the message need not send more.
    let body = if head.status.is_success() {
        None
    } else {
        Limited::new(body, REPLY_MAX).collect().await.ok()
    };
    Ok(Response::from_parts(head, body.map(|it| it.to_bytes()).unwrap_or_default()))
}

async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    request: Request<Full<Bytes>>,
) -> Outcome<Response<Incoming>> {
    let mut builder = hyper::client::conn::http1::Builder::new();
    let (mut sender, connection) =
        builder.title_case_headers(true).handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection.with_upgrades());
    Ok(sender.send_request(request).await?)
}

async fn encrypt<S: AsyncRead + AsyncWrite + Unpin>(
    stream: S,
    to: &Address,
    trusted: &[CertificateDer<'static>],
) -> Outcome<tokio_rustls::client::TlsStream<S>> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(trusted.iter().cloned());
    let usual = WebPkiServerVerifier::builder_with_provider(roots.into(), provider()).build();
    let usual = usual.map_err(|_| "this node trusts no certificate authority")?;
    let config = rustls::ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Verifier { usual, trusted: trusted.to_vec() }))
        .with_no_client_auth();
    Ok(tokio_rustls::TlsConnector::from(Arc::new(config)).connect(to.host.clone(), stream).await?)
}

/// The TLS algorithms of `ring`. rustls deprecates them because none is post-quantum.
#[expect(deprecated, reason = "this provider only lacks post-quantum key exchange")]
pub(crate) fn provider() -> Arc<rustls::crypto::CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// Also accepts a server that presents a trusted authority's certificate itself, as curl does.
/// `openssl req -x509` makes such certificates.
#[derive(Debug)]
struct Verifier {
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

//! Posts a message to an HTTP or HTTPS address.

use std::error::Error;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use http_body_util::Full;
use hyper::body::Bytes;
use hyper::{Request, StatusCode, Uri, header};
use hyper_util::rt::TokioIo;
use ring::hmac;
use rustls::RootCertStore;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use crate::message::{Message, hex};
use crate::settings::{Settings, key};

const TIMEOUT: Duration = Duration::from_secs(5);

pub struct Webhook {
    is_https: bool,
    /// Host and port as written.
    authority: String,
    host: ServerName<'static>,
    port: u16,
    /// The path and query, which usually contain a secret.
    path: String,
    /// The key for the header `Quorate-Signature`.
    secret: Option<hmac::Key>,
}

impl fmt::Display for Webhook {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}/…", if self.is_https { "https" } else { "http" }, self.authority)
    }
}

impl Webhook {
    pub fn parse(settings: &Settings) -> Result<Webhook, String> {
        let invalid = |why: &dyn fmt::Display| format!("invalid webhook address: {why}");
        let url = settings.get(key::URL).ok_or_else(|| invalid(&"it is missing"))?;
        let url: Uri = url.parse().map_err(|error| invalid(&error))?;
        let (is_https, authority) = match (url.scheme_str(), url.authority()) {
            (Some(scheme @ ("http" | "https")), Some(authority)) => (scheme == "https", authority),
            _ => return Err(invalid(&"it must begin with http:// or https://")),
        };
        if authority.as_str().contains('@') {
            return Err(invalid(&"a user name or password in it is not supported"));
        }
        let port = match authority.port_u16() {
            Some(port @ 1..) => port,
            None if authority.as_str() == authority.host() => {
                if is_https {
                    443
                } else {
                    80
                }
            }
            _ => return Err(invalid(&"the port must be a number from 1 to 65535")),
        };
        let host = authority.host().trim_matches(['[', ']']).to_owned();
        let query = url.query().map(|query| format!("?{query}")).unwrap_or_default();
        let secret = settings.get(key::PASSWORD);
        Ok(Webhook {
            is_https,
            authority: authority.to_string(),
            host: ServerName::try_from(host).map_err(|error| invalid(&error))?,
            port,
            path: format!("{}{query}", url.path()),
            secret: secret.map(|secret| hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes())),
        })
    }

    pub fn deliver(&self, message: &Message) -> Result<(), String> {
        let mut roots = RootCertStore::empty();
        if self.is_https {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }
        self.deliver_with(message, roots, TIMEOUT)
    }

    fn deliver_with(
        &self,
        message: &Message,
        roots: RootCertStore,
        timeout: Duration,
    ) -> Result<(), String> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| error.to_string())?;
        let result = runtime
            .block_on(async { tokio::time::timeout(timeout, self.post(message, roots)).await });
        // A name lookup cannot be cancelled, and must not delay the result.
        runtime.shutdown_background();
        match result {
            Ok(Ok(status)) if status.is_success() => Ok(()),
            Ok(Ok(status)) => Err(format!("{self} replied with status {status}; check the URL")),
            Ok(Err(error)) => Err(format!(
                "cannot post to {self}: {error}; check the URL, and that this node can reach the \
                 server and trusts its certificate"
            )),
            Err(_) => Err(format!(
                "{self} did not reply within {} s; check the server and the firewall",
                timeout.as_secs()
            )),
        }
    }

    async fn post(
        &self,
        message: &Message,
        roots: RootCertStore,
    ) -> Result<StatusCode, Box<dyn Error>> {
        let body = message.json().to_string();
        let mut request = Request::post(&self.path)
            .header(header::HOST, &self.authority)
            .header(header::USER_AGENT, concat!("Quorate/", env!("CARGO_PKG_VERSION")))
            .header(header::CONTENT_TYPE, "application/json");
        if let Some(secret) = &self.secret {
            // Sign the current time, also on a retry, because receivers reject old signatures.
            let time = status::clock::now();
            let signature = hex(hmac::sign(secret, format!("{time}.{body}").as_bytes()).as_ref());
            request = request.header("Quorate-Signature", format!("t={time},v1={signature}"));
        }
        let request = request.body(Full::new(Bytes::from(body)))?;
        let stream = TcpStream::connect((&*self.host.to_str(), self.port)).await?;
        if !self.is_https {
            return exchange(stream, request).await;
        }
        let config = rustls::ClientConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
        exchange(connector.connect(self.host.clone(), stream).await?, request).await
    }
}

/// The TLS algorithms of `ring`. rustls deprecates them because none is post-quantum.
#[expect(deprecated, reason = "this provider only lacks post-quantum key exchange")]
pub(crate) fn provider() -> Arc<rustls::crypto::CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    request: Request<Full<Bytes>>,
) -> Result<StatusCode, Box<dyn Error>> {
    let mut builder = hyper::client::conn::http1::Builder::new();
    let (mut sender, connection) =
        builder.title_case_headers(true).handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    Ok(sender.send_request(request).await?.status())
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;
    use crate::mocks::{TlsServer, answer_http, message, serve, settings};

    const LONG_TIMEOUT: Duration = Duration::from_secs(60);

    fn webhook(url: &str) -> Webhook {
        Webhook::parse(&settings(&[(key::URL, url), (key::PASSWORD, "key")])).unwrap()
    }

    #[test]
    fn the_request_is_signed_json() {
        let (port, server) = serve(|stream| answer_http(stream, "204 No Content"));
        let hook = webhook(&format!("http://127.0.0.1:{port}/hook?x=1"));
        assert_eq!(hook.deliver_with(&message(), RootCertStore::empty(), LONG_TIMEOUT), Ok(()));
        let (head, body) = server.join().unwrap().unwrap();
        assert!(head.starts_with("POST /hook?x=1 HTTP/1.1\r\n"), "{head}");
        let signature = head.lines().find_map(|line| line.strip_prefix("Quorate-Signature: t="));
        let (time, signature) = signature.unwrap().split_once(",v1=").unwrap();
        let key = hmac::Key::new(hmac::HMAC_SHA256, b"key");
        assert_eq!(signature, hex(hmac::sign(&key, format!("{time}.{body}").as_bytes()).as_ref()));
        let body: serde_json::Value = serde_json::from_str(&body).unwrap();
        assert_eq!(body["problem"], "resource_stopped:web");
        assert_eq!(body["says"], "<!channel> übel");
        assert!(body["text"].as_str().unwrap().contains("‹!channel› übel"), "{body}");
    }

    #[test]
    fn errors_do_not_show_the_path() {
        let (port, _) = serve(|stream| answer_http(stream, "302 Found"));
        let hook = webhook(&format!("http://127.0.0.1:{port}/s3cret"));
        assert_eq!(
            hook.deliver_with(&message(), RootCertStore::empty(), LONG_TIMEOUT),
            Err(format!("http://127.0.0.1:{port}/… replied with status 302 Found; check the URL"))
        );
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = silent.local_addr().unwrap();
        let hook = webhook(&format!("http://{address}/s3cret"));
        assert_eq!(
            hook.deliver_with(&message(), RootCertStore::empty(), Duration::from_secs(1)),
            Err(format!(
                "http://{address}/… did not reply within 1 s; check the server and the firewall"
            ))
        );
    }

    #[test]
    fn https_requires_a_trusted_certificate() {
        let identity = TlsServer::new();
        let deliver = |roots| {
            let identity = identity.clone();
            let (port, _) = serve(move |stream| answer_http(identity.accept(stream), "200 OK"));
            webhook(&format!("https://127.0.0.1:{port}")).deliver_with(
                &message(),
                roots,
                LONG_TIMEOUT,
            )
        };
        let mut roots = RootCertStore::empty();
        assert!(deliver(roots.clone()).unwrap_err().contains("certificate"));
        roots.add(identity.certificate.clone()).unwrap();
        assert_eq!(deliver(roots), Ok(()));
    }
}

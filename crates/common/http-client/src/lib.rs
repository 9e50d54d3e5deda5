//! Makes one HTTP request, with TLS and through a proxy if needed. [`within`] runs it.

mod address;
mod dial;
mod status;
mod tls;

use std::error::Error;
use std::net::SocketAddr;
use std::time::Duration;

use http_body_util::{BodyExt, Full, Limited};
use hyper::Request;
use hyper::body::Incoming;
use hyper::http::request::Builder;
use hyper_util::rt::TokioIo;
use rustls::pki_types::CertificateDer;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::lookup_host;

pub use address::Address;
pub use hyper::body::Bytes;
pub use hyper::{Response, StatusCode, header};
use tls::encrypt;
pub use tls::provider;

const USER_AGENT: &str = concat!("Quorate/", env!("CARGO_PKG_VERSION"));
/// A longer reply is not read.
const REPLY_MAX: usize = 16 << 10;

type Outcome<T> = Result<T, Box<dyn Error>>;

#[derive(Debug, thiserror::Error)]
pub enum Failure {
    #[error("no reply within {:.1} s", .0.as_secs_f64())]
    Timeout(Duration),
    #[error("{0}")]
    Other(Box<dyn Error>),
}

impl Failure {
    /// Whether the server speaks TLS, but has no session with this client: their algorithms or
    /// versions differ, or it requires a certificate. Other clients may still get their pages.
    pub fn is_tls_mismatch(&self) -> bool {
        matches!(self, Failure::Other(error) if tls::is_mismatch(error.as_ref()))
    }
}

/// Blocks until the request has ended, or the time is over.
pub fn within<T>(limit: Duration, request: impl Future<Output = Outcome<T>>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| Failure::Other(error.into()))?;
    let result = runtime.block_on(async { tokio::time::timeout(limit, request).await });
    // A name lookup cannot be cancelled, and must not delay the result.
    runtime.shutdown_background();
    result.map_err(|_| Failure::Timeout(limit))?.map_err(Failure::Other)
}

/// The addresses of a host.
pub async fn look_up(host: &str, port: u16) -> Outcome<Vec<SocketAddr>> {
    Ok(lookup_host((host, port)).await?.collect())
}

/// Opens a TCP connection to one of the addresses, and closes it.
pub async fn reach(at: &[SocketAddr]) -> Outcome<()> {
    Ok(dial::any(at.iter().copied()).await.map(drop)?)
}

/// Asks one of the addresses for the page `to`, and returns the status. Accepts every certificate.
pub async fn unverified_status(to: &Address, at: &[SocketAddr]) -> Outcome<StatusCode> {
    let stream = dial::any(at.iter().copied()).await?;
    match to.is_https {
        true => status::ask(encrypt(stream, to, tls::AnyServer).await?, to).await,
        false => status::ask(stream, to).await,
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
    let stream = dial::any(lookup_host((first.host(), first.port)).await?).await?;
    let with_proxy_login = |request: Builder| {
        let login = proxy.and_then(|proxy| proxy.login.as_ref());
        login.into_iter().fold(request, |it, login| it.header(header::PROXY_AUTHORIZATION, login))
    };
    let request = match proxy {
        Some(_) if !to.is_https => {
            with_proxy_login(Request::post(format!("http://{}{}", to.authority, to.path)))
        }
        _ => Request::post(&to.path),
    };
    let request =
        request.header(header::HOST, &to.authority).header(header::USER_AGENT, USER_AGENT);
    let request = headers.iter().fold(request, |it, (name, value)| it.header(*name, value));
    let request = request.body(Full::new(Bytes::from(body)))?;
    let reply = match proxy {
        _ if !to.is_https => exchange(stream, request).await?,
        None => exchange(encrypt(stream, to, tls::trusting(trusted)?).await?, request).await?,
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
            exchange(encrypt(tunnel, to, tls::trusting(trusted)?).await?, request).await?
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

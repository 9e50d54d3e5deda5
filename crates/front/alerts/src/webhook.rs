//! Posts a message to an HTTP or HTTPS address.

use std::fmt;
use std::time::Duration;

use http_client::{Address, Bytes, Failure, Response, StatusCode, header};
use ring::hmac;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use crate::formats::{Format, Post};
use crate::message::Message;
use crate::settings::{Settings, key};
use crate::undelivered::{Retry, Undelivered};

const TIMEOUT: Duration = Duration::from_secs(30);
/// The longest timeout, and the longest wait that a receiver can ask for.
const WAIT_MAX: Duration = Duration::from_secs(600);
/// An error quotes this many characters of the reply.
const QUOTED_MAX: usize = 200;

pub struct Webhook {
    address: Address,
    pub format: Format,
    /// The key for the header `Quorate-Signature`, or PagerDuty's routing key.
    key: Option<String>,
    authorization: Option<String>,
    proxy: Option<Address>,
    ca_file: Option<String>,
    timeout: Duration,
}

impl fmt::Display for Webhook {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.format {
            Format::Quorate => self.address.fmt(f),
            format => write!(f, "{} ({})", self.address, format.word()),
        }
    }
}

impl Webhook {
    pub fn parse(settings: &Settings) -> Result<Webhook, String> {
        let address =
            settings.get(key::URL).ok_or("it is missing".into()).and_then(|it| Address::parse(it));
        let address = address.map_err(|why| format!("invalid webhook address: {why}"))?;
        let format =
            settings.get(key::FORMAT).map_or(Ok(Format::of(&address)), |it| Format::parse(it))?;
        let key = settings.get(key::PASSWORD).cloned();
        if format == Format::PagerDuty && key.is_none() {
            return Err("PagerDuty needs its routing key; give it with --password-file".into());
        }
        if format == Format::Telegram && !address.path.contains("chat_id=") {
            return Err("Telegram needs an address that ends in /sendMessage?chat_id=ID".into());
        }
        let proxy = |text: &String| {
            Address::parse(text)
                .ok()
                .filter(|it| !it.is_https)
                .ok_or("invalid proxy: expected http://HOST:PORT")
        };
        let timeout = |text: &String| {
            let span =
                base::interval::parse_span(text).filter(|it| !it.is_zero() && *it <= WAIT_MAX);
            span.ok_or("invalid timeout: expected a time of up to 10 minutes, such as 30s")
        };
        Ok(Webhook {
            format,
            key,
            authorization: settings.get(key::AUTHORIZATION).cloned().or(address.login.clone()),
            proxy: settings.get(key::PROXY).map(proxy).transpose()?,
            ca_file: settings.get(key::CA_FILE).cloned(),
            timeout: settings.get(key::TIMEOUT).map_or(Ok(TIMEOUT), timeout)?,
            address,
        })
    }

    pub fn deliver(&self, message: &Message) -> Result<(), Undelivered> {
        let trusted = match &self.ca_file {
            _ if !self.address.is_https => Vec::new(),
            Some(file) => read_certificates(file)?,
            None => rustls_native_certs::load_native_certs().certs,
        };
        let posts = self.format.posts(message, self.key.as_deref().unwrap_or_default());
        posts.into_iter().try_for_each(|post| self.post(post, &trusted))
    }

    fn post(&self, post: Post, trusted: &[CertificateDer<'static>]) -> Result<(), Undelivered> {
        let Post { mut headers, body } = post;
        headers.extend(self.authorization.clone().map(|value| ("Authorization", value)));
        if let Some(key) = self.key.as_ref().filter(|_| self.format == Format::Quorate) {
            // Sign the current time, also on a retry, because receivers reject old signatures.
            let (key, time) =
                (hmac::Key::new(hmac::HMAC_SHA256, key.as_bytes()), status::clock::now());
            let signature =
                hex::encode(hmac::sign(&key, format!("{time}.{body}").as_bytes()).as_ref());
            headers.push(("Quorate-Signature", format!("t={time},v1={signature}")));
        }
        let request =
            http_client::post(&self.address, self.proxy.as_ref(), trusted, &headers, body);
        let through = self.proxy.as_ref().map(|it| format!(" through {it}")).unwrap_or_default();
        Err(Undelivered::from(match http_client::within(self.timeout, request) {
            Ok(reply) if reply.status().is_success() => return Ok(()),
            Ok(reply) => return Err(self.rejection(&reply)),
            Err(Failure::Other(error)) => format!(
                "cannot post to {self}{through}: {error}; check the URL, and that this node can \
                 reach the server and trusts its certificate"
            ),
            Err(Failure::Timeout(_)) => format!(
                "{self} did not reply within {} s; check the server and the firewall",
                self.timeout.as_secs_f64()
            ),
        }))
    }

    fn rejection(&self, reply: &Response<Bytes>) -> Undelivered {
        let status = reply.status();
        // An error page may quote the request.
        let parts = self.address.path.split(['/', '?', '&', '=']);
        let secrets =
            [&self.key, &self.authorization].into_iter().flatten().flat_map(|it| it.split(' '));
        let secrets: Vec<&str> = parts.filter(|it| it.len() > 5).chain(secrets).collect();
        let text = base::secrets::redact(&String::from_utf8_lossy(reply.body()), &secrets);
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        let quote = if text.is_empty() { text } else { format!(": {text:.QUOTED_MAX$}") };
        let is_busy = matches!(status, StatusCode::REQUEST_TIMEOUT | StatusCode::TOO_MANY_REQUESTS);
        let advice = match status.as_u16() {
            401 | 403 | 407 => "; check the credentials",
            400 | 413 | 415 | 422 => "; check --format",
            _ if is_busy || status.is_server_error() => "",
            _ => "; check the URL",
        };
        let retry = match is_busy || status.is_server_error() {
            true => Retry::NotBefore(retry_after(reply).unwrap_or_default().min(WAIT_MAX)),
            false => Retry::Useless,
        };
        Undelivered { why: format!("{self} replied with status {status}{quote}{advice}"), retry }
    }
}

/// `Retry-After` has seconds or a date.
fn retry_after(reply: &Response<Bytes>) -> Option<Duration> {
    let text = reply.headers().get(header::RETRY_AFTER)?.to_str().ok()?.trim();
    let until_date =
        || httpdate::parse_http_date(text).ok()?.duration_since(std::time::SystemTime::now()).ok();
    text.parse().ok().map(Duration::from_secs).or_else(until_date)
}

pub fn read_certificates(file: &str) -> Result<Vec<CertificateDer<'static>>, String> {
    let all = CertificateDer::pem_file_iter(file).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let advice = "the user hacluster must be able to read it on every node";
    match all.map_err(|error| format!("cannot read the CA file {file}: {error}; {advice}"))? {
        all if all.is_empty() => Err(format!("{file} has no certificate in PEM format")),
        all => Ok(all),
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Write};
    use std::net::TcpListener;

    use super::*;
    use crate::mocks::{TlsServer, answer_http, message, serve, settings};

    fn deliver(url: &str, more: &[(&str, &str)]) -> Result<(), Undelivered> {
        let pairs = [&[(key::URL, url), (key::PASSWORD, "key")], more].concat();
        Webhook::parse(&settings(&pairs)).unwrap().deliver(&message())
    }

    #[test]
    fn the_request_is_signed_json() {
        let (port, server) = serve(|stream| answer_http(stream, "204 No Content", ""));
        assert_eq!(deliver(&format!("http://u:p%40@127.0.0.1:{port}/hook?x=1"), &[]), Ok(()));
        let (head, body) = server.join().unwrap().unwrap();
        assert!(head.starts_with("POST /hook?x=1 HTTP/1.1\r\n"), "{head}");
        assert!(head.contains("Authorization: Basic dTpwQA==\r\n"), "{head}");
        let signature = head.lines().find_map(|line| line.strip_prefix("Quorate-Signature: t="));
        let (time, signature) = signature.unwrap().split_once(",v1=").unwrap();
        let key = hmac::Key::new(hmac::HMAC_SHA256, b"key");
        assert_eq!(
            signature,
            hex::encode(hmac::sign(&key, format!("{time}.{body}").as_bytes()).as_ref())
        );
        let body: serde_json::Value = serde_json::from_str(&body).unwrap();
        assert_eq!(body["problem"], "resource_stopped:web");
        assert_eq!(body["says"], "<!channel> übel");
        assert!(body["text"].as_str().unwrap().contains("‹!channel› übel"), "{body}");
    }

    #[test]
    fn errors_quote_the_reply_but_not_the_path() {
        for (status, end, retry) in [
            ("404 Not Found", "404 Not Found: no /******; check the URL", Retry::Useless),
            (
                "429 Slow\r\nRetry-After: 60",
                "429 Too Many Requests: no /******",
                Retry::NotBefore(Duration::from_secs(60)),
            ),
        ] {
            let (port, _) = serve(|stream| answer_http(stream, status, "no\n/s3cret"));
            let why = format!("http://127.0.0.1:{port}/… replied with status {end}");
            assert_eq!(
                deliver(&format!("http://127.0.0.1:{port}/s3cret"), &[]),
                Err(Undelivered { why, retry })
            );
        }
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = silent.local_addr().unwrap();
        assert_eq!(
            deliver(&format!("http://{address}/s3cret"), &[(key::TIMEOUT, "0.2")]).unwrap_err().why,
            format!(
                "http://{address}/… did not reply within 0.2 s; check the server and the firewall"
            )
        );
    }

    #[test]
    fn https_requires_a_trusted_certificate_with_the_right_name() {
        for is_authority in [false, true] {
            let (identity, other) = (TlsServer::new(is_authority), TlsServer::new(is_authority));
            let attempt = |host: &str, trusted: &TlsServer| {
                let identity = identity.clone();
                let (port, _) =
                    serve(move |stream| answer_http(identity.accept(stream), "200 OK", ""));
                deliver(&format!("https://{host}:{port}"), &[(key::CA_FILE, trusted.file())])
            };
            assert_eq!(attempt("127.0.0.1", &identity), Ok(()));
            assert!(
                attempt("127.0.0.1", &other).unwrap_err().why.contains("invalid peer certificate")
            );
            assert!(
                attempt("localhost", &identity).unwrap_err().why.contains("not valid for name")
            );
        }
    }

    #[test]
    fn a_proxy_gets_the_whole_address_or_opens_a_tunnel() {
        let (port, proxy) = serve(|stream| answer_http(stream, "200 OK", ""));
        assert_eq!(
            deliver(
                "http://chat.example/a",
                &[(key::PROXY, &format!("http://u:p@127.0.0.1:{port}"))]
            ),
            Ok(())
        );
        let (head, _) = proxy.join().unwrap().unwrap();
        assert!(
            head.starts_with("POST http://chat.example/a ")
                && head.contains("Proxy-Authorization: Basic dTpw"),
            "{head}"
        );

        let identity = TlsServer::new(false);
        let server = identity.clone();
        let (port, proxy) = serve(move |mut stream| {
            let lines = BufReader::new(&stream).lines().map(Result::unwrap);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").unwrap();
            (head, answer_http(server.accept(stream), "200 OK", "").unwrap().0)
        });
        let more =
            [(key::PROXY, &*format!("http://127.0.0.1:{port}")), (key::CA_FILE, identity.file())];
        assert_eq!(deliver("https://127.0.0.1/a", &more), Ok(()));
        let (outer, inner) = proxy.join().unwrap();
        assert!(
            outer[0] == "CONNECT 127.0.0.1:443 HTTP/1.1" && inner.starts_with("POST /a "),
            "{outer:?} {inner}"
        );
    }
}

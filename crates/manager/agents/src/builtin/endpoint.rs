//! What a health check asks over the network: a page, or a TCP port.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use http_client::{Address, look_up, reach, unverified_status, within};

use super::params::{Invalid, Params};
use super::statuses::Statuses;

#[derive(Clone, Copy)]
enum Protocol {
    Http,
    Tcp,
}

/// The result of a check that has not failed.
pub(super) enum CheckOutcome {
    Passed,
    /// The application could not be asked, for this reason. It may work for its clients.
    Unknown(String),
}

pub struct Endpoint {
    protocol: Protocol,
    url: Address,
    /// Where to connect. The URL's host then only names the site.
    host: String,
    accepted: Statuses,
}

impl Endpoint {
    /// Reads the parameters `url`, `address` and `accept_status` of `HealthCheck`; `None` without a URL.
    pub fn of(params: &Params) -> Result<Option<Endpoint>, Invalid> {
        let address = params.parse("address", "an IP address", |it| it.parse().ok())?;
        let parse = |url| {
            // The URL is not quoted, because its query may contain a secret.
            Endpoint::parse(url, address).map_err(|why| Invalid {
                name: "url",
                why: format!("the parameter `url` is invalid: {why}"),
            })
        };
        let endpoint = params.word("url").map(parse).transpose()?;
        match (endpoint, params.parse("accept_status", Statuses::EXPECTED, Statuses::parse)?) {
            (endpoint, None) => Ok(endpoint),
            (Some(it @ Endpoint { protocol: Protocol::Http, .. }), Some(accepted)) => {
                Ok(Some(Endpoint { accepted, ..it }))
            }
            _ => Err(Invalid {
                name: "accept_status",
                why: "the parameter `accept_status` needs a `url` with http:// or https://".into(),
            }),
        }
    }

    fn parse(text: &str, address: Option<std::net::IpAddr>) -> Result<Endpoint, String> {
        let (scheme, rest) = text.split_once("://").unwrap_or_default();
        let (protocol, scheme) = match scheme.to_ascii_lowercase().as_str() {
            "http" => (Protocol::Http, "http"),
            "https" => (Protocol::Http, "https"),
            "tcp" => (Protocol::Tcp, "http"),
            _ => return Err("it must begin with http://, https:// or tcp://".into()),
        };
        let authority = rest.split('/').next().unwrap_or_default();
        let (login, rest) = rest.split_at(authority.rfind('@').map_or(0, |at| at + 1));
        let omitted = match address {
            _ if !rest.is_empty() && !rest.starts_with([':', '/']) => String::new(),
            Some(address) if address.is_ipv6() => format!("[{address}]"),
            Some(address) => address.to_string(),
            None => "localhost".into(),
        };
        let url = Address::parse(&format!("{scheme}://{login}{omitted}{rest}"))?;
        if matches!(protocol, Protocol::Tcp) && url.login.is_some() {
            return Err("only http:// and https:// can have a login".into());
        }
        let ends_with_port = rest.trim_end_matches('/').ends_with(&format!(":{}", url.port));
        if matches!(protocol, Protocol::Tcp) && !(ends_with_port && url.path == "/") {
            return Err("it must end with a port, as tcp://:5432 does".into());
        }
        let host = address.map_or_else(|| url.host(), |it| it.to_string());
        Ok(Endpoint { protocol, url, host, accepted: Statuses::default() })
    }

    /// Asks once, with the parameters of a check. Only an answer that passes is a success.
    pub fn ask_once(params: &BTreeMap<String, String>, limit: Duration) -> Result<(), String> {
        let endpoint = Endpoint::of(&params.iter().collect()).map_err(|it| it.why)?;
        let (endpoint, began) = (endpoint.ok_or("the check is a command")?, Instant::now());
        match endpoint.ask(&endpoint.look_up(limit)?, limit.saturating_sub(began.elapsed()))? {
            CheckOutcome::Passed => Ok(()),
            CheckOutcome::Unknown(why) => Err(why),
        }
    }

    pub fn host(&self) -> &str {
        &self.host
    }

    /// Whether it means the same host on every node.
    pub fn is_shared(&self) -> bool {
        match self.host.parse::<std::net::IpAddr>() {
            Ok(address) => super::address::can_float(address),
            Err(_) => self.host != "localhost",
        }
    }

    /// The addresses to [`ask`](Self::ask). An error says nothing about the application.
    pub fn look_up(&self, limit: Duration) -> Result<Vec<SocketAddr>, String> {
        within(limit, look_up(&self.host, self.url.port)).map_err(|failure| {
            format!(
                "cannot look up {} ({failure}); check the name and the name servers, or set the \
                 parameter `address`",
                self.host
            )
        })
    }

    /// Asks once. The error says what was wrong with the answer.
    pub(super) fn ask(&self, at: &[SocketAddr], limit: Duration) -> Result<CheckOutcome, String> {
        let (host, port) = (&self.host, self.url.port);
        let status = match self.protocol {
            Protocol::Tcp => within(limit, reach(at)).map(|()| None),
            // Neither a restart nor a move would renew an expired certificate.
            Protocol::Http => within(limit, unverified_status(&self.url, at)).map(Some),
        };
        match status {
            Ok(Some(status)) if !self.accepted.contains(status.as_u16()) => {
                Err(format!("{host} port {port} replied with status {status}"))
            }
            Ok(_) => Ok(CheckOutcome::Passed),
            Err(failure) if failure.is_tls_mismatch() => Ok(CheckOutcome::Unknown(format!(
                "cannot check {host} port {port}: the server's TLS settings exclude this check \
                 ({failure}); check with a command such as curl instead"
            ))),
            Err(failure) => Err(format!("{host} port {port}: {failure}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(url: &str, address: &str) -> Result<String, Invalid> {
        let it = Endpoint::of(&Params::from_iter([("url", url), ("address", address)]))?.unwrap();
        Ok(format!("{} {} {}{}", it.host, it.url.port, it.url.host(), it.url.path))
    }

    #[test]
    fn the_address_replaces_a_missing_host_and_the_name_lookup() {
        for (url, address, expected) in [
            ("http://:81/health?a=b", "", "localhost 81 localhost/health?a=b"),
            (" HTTP:// ", "10.0.0.1", "10.0.0.1 80 10.0.0.1/"),
            ("https:///up", "fd00::1", "fd00::1 443 fd00::1/up"),
            ("https://shop.example", "10.0.0.1", "10.0.0.1 443 shop.example/"),
            ("http://me:p%40w@:81/a@b", "10.0.0.1", "10.0.0.1 81 10.0.0.1/a@b"),
            ("tcp://[::1]:5432/", "", "::1 5432 ::1/"),
        ] {
            assert_eq!(parsed(url, address).unwrap(), expected);
        }
    }

    /// Asks a server that replies 200 to the login `me:p@w`, and otherwise 401.
    fn ask(login: &str, accepted: &str) -> Result<(), String> {
        use std::io::{BufRead, BufReader, Write};
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{login}:{}/", listener.local_addr().unwrap().port());
        std::thread::spawn(move || {
            let stream = listener.accept().unwrap().0;
            let head = BufReader::new(&stream).lines().map(Result::unwrap);
            let head = Vec::from_iter(head.take_while(|it| !it.is_empty()));
            let is_known = head.contains(&"Authorization: Basic bWU6cEB3".into());
            write!(&stream, "HTTP/1.1 {}\r\n\r\n", if is_known { 200 } else { 401 })
        });
        let params = [("url", &*url), ("address", "127.0.0.1"), ("accept_status", accepted)];
        let params = params.map(|(name, value)| (name.to_owned(), value.to_owned()));
        Endpoint::ask_once(&params.into(), needs::DEADLINE)
    }

    #[test]
    fn a_protected_page_passes_with_a_login_or_an_accepted_status() {
        assert!(ask("", "").unwrap_err().contains("status 401"));
        assert_eq!(ask("", "401"), Ok(()));
        assert_eq!(ask("me:p%40w@", ""), Ok(()));
        assert!(ask("me:p%40w@", "401").unwrap_err().contains("status 200"));
    }

    #[test]
    fn an_error_names_its_cause() {
        for (url, cause) in [
            ("localhost:80", "must begin with"),
            ("tcp://db", "end with a port"),
            ("tcp://:80/x:80", "end with a port"),
            ("http://:99999", "from 1 to 65535"),
            ("tcp://me:hunter2@shop:1", "login"),
            ("http://me:hunter2@:0/", "from 1 to 65535"),
        ] {
            let why = parsed(url, "").unwrap_err().why;
            assert!(why.contains(cause) && !why.contains("hunter2"), "{url}: {why}");
        }
    }
}

//! What a health check asks over the network: a page, or a TCP port.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use http_client::{Address, look_up, reach, unverified_status, within};

use super::params::{Invalid, Params};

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
}

impl Endpoint {
    /// Reads the parameters `url` and `address` of `HealthCheck`; `None` without a URL.
    pub fn of(params: &Params) -> Result<Option<Endpoint>, Invalid> {
        let address = params.parse("address", "an IP address", |it| it.parse().ok())?;
        let parse = |url| {
            // The URL is not quoted, because its query may contain a secret.
            Endpoint::parse(url, address).map_err(|why| Invalid {
                name: "url",
                why: format!("the parameter `url` is invalid: {why}"),
            })
        };
        params.word("url").map(parse).transpose()
    }

    fn parse(text: &str, address: Option<std::net::IpAddr>) -> Result<Endpoint, String> {
        let (scheme, rest) = text.split_once("://").unwrap_or_default();
        let (protocol, scheme) = match scheme.to_ascii_lowercase().as_str() {
            "http" => (Protocol::Http, "http"),
            "https" => (Protocol::Http, "https"),
            "tcp" => (Protocol::Tcp, "http"),
            _ => return Err("it must begin with http://, https:// or tcp://".into()),
        };
        let omitted = match address {
            _ if !rest.is_empty() && !rest.starts_with([':', '/']) => String::new(),
            Some(address) if address.is_ipv6() => format!("[{address}]"),
            Some(address) => address.to_string(),
            None => "localhost".into(),
        };
        let url = Address::parse(&format!("{scheme}://{omitted}{rest}"))?;
        if url.login.is_some() {
            return Err("it must not contain a login; use a command for that".into());
        }
        let ends_with_port = rest.trim_end_matches('/').ends_with(&format!(":{}", url.port));
        if matches!(protocol, Protocol::Tcp) && !(ends_with_port && url.path == "/") {
            return Err("it must end with a port, as tcp://:5432 does".into());
        }
        let host = address.map_or_else(|| url.host(), |it| it.to_string());
        Ok(Endpoint { protocol, url, host })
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
            Ok(Some(status)) if !status.is_success() && !status.is_redirection() => {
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
            ("tcp://[::1]:5432/", "", "::1 5432 ::1/"),
        ] {
            assert_eq!(parsed(url, address).unwrap(), expected);
        }
    }

    #[test]
    fn an_error_names_its_cause() {
        for (url, cause) in [
            ("localhost:80", "must begin with"),
            ("tcp://db", "end with a port"),
            ("tcp://:80/x:80", "end with a port"),
            ("http://:99999", "from 1 to 65535"),
            ("http://me:hunter2@shop", "login"),
        ] {
            let why = parsed(url, "").unwrap_err().why;
            assert!(why.contains(cause) && !why.contains("hunter2"), "{url}: {why}");
        }
    }
}

//! Parses the address of a request.

use std::fmt;

use base64::prelude::{BASE64_STANDARD, Engine};
use hyper::Uri;
use rustls::pki_types::ServerName;

/// An HTTP or HTTPS address. It is displayed without its secret parts.
pub struct Address {
    pub is_https: bool,
    /// Host and port as written.
    pub(crate) authority: String,
    pub(crate) host: ServerName<'static>,
    pub port: u16,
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

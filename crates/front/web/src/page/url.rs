//! The addresses of the pages.
//!
//! The names of resources and nodes are passed as query parameters. As a path segment, a name such
//! as `..` would change the address even when it is escaped.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// Percent-encodes everything except the unreserved characters of RFC 3986.
fn encode(text: &str) -> String {
    const ENCODED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(text, ENCODED).to_string()
}

/// `path`, with those parameters that have a value.
pub fn with(path: &str, parameters: &[(&str, Option<&str>)]) -> String {
    let pair = |(name, value): &(&str, Option<&str>)| {
        Some(format!("{}={}", encode(name), encode((*value)?)))
    };
    let pairs: Vec<String> = parameters.iter().filter_map(pair).collect();
    if pairs.is_empty() { path.to_owned() } else { format!("{path}?{}", pairs.join("&")) }
}

/// The address of the element `id` on a page.
pub fn at(page: &str, id: &str) -> String {
    format!("{page}#{}", encode(id))
}

pub fn of(path: &str, name: &str, value: &str) -> String {
    with(path, &[(name, Some(value))])
}

pub fn resource(id: &str) -> String {
    of("/resource", "id", id)
}

pub fn logs(id: &str) -> String {
    of("/logs", "id", id)
}

pub fn node(name: &str) -> String {
    of("/node", "name", name)
}

pub fn change(number: impl ToString) -> String {
    of("/change", "number", &number.to_string())
}

pub fn find(pattern: &str) -> String {
    of("/find", "q", pattern)
}

/// The page on another node. `None` unless `host` is a plain host name or an IP address.
pub fn other_node(host: &str, port: u16) -> Option<String> {
    if host.parse::<std::net::Ipv6Addr>().is_ok() {
        return Some(format!("https://[{host}]:{port}/"));
    }
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
    (!host.is_empty() && host.chars().all(is_plain)).then(|| format!("https://{host}:{port}/"))
}

/// `target` if it is a path on this server, otherwise the overview.
pub fn local(target: &str) -> &str {
    let is_plain = target.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'\\');
    if is_plain && target.starts_with('/') && !target.starts_with("//") { target } else { "/" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_stay_in_their_parameter() {
        assert_eq!(node("../a b&c=#ä\""), "/node?name=..%2Fa%20b%26c%3D%23%C3%A4%22");
        assert_eq!(with("/t", &[("a", None), ("b", Some("1")), ("c", Some(""))]), "/t?b=1&c=");
    }

    #[test]
    fn only_host_names_become_links_to_other_nodes() {
        assert_eq!(other_node("n2.example", 7630).unwrap(), "https://n2.example:7630/");
        assert_eq!(other_node("fd00::2", 443).unwrap(), "https://[fd00::2]:443/");
        for name in ["", "a/b", "a@b", "a:1", "a b"] {
            assert_eq!(other_node(name, 7630), None, "{name}");
        }
    }

    #[test]
    fn a_login_returns_only_to_this_server() {
        assert_eq!(local("/node?name=a"), "/node?name=a");
        for target in ["", "//other.example", "/\\other.example", "https://other.example", "/\t/x"]
        {
            assert_eq!(local(target), "/", "{target}");
        }
    }
}

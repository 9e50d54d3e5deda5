//! The names and addresses that this host's certificate is issued for.

use std::net::IpAddr;

use base::paths;
use corosync_conf::host::Host;
use corosync_conf::text::{Conf, Node};
use rustls::pki_types::ServerName;

/// The host name comes first.
pub fn of_this_host() -> Vec<String> {
    let read = |path| std::fs::read(path).unwrap_or_default();
    let text = |path| String::from_utf8_lossy(&read(path)).into_owned();
    let nodes = Conf::parse(&read(&paths::COROSYNC_CONF)).map(|conf| conf.nodes());
    let addresses = corosync_conf::machine::Machine.addresses();
    let addresses: Vec<IpAddr> = addresses.iter().map(|address| address.ip).collect();
    let (hosts, listed) = (text(&paths::HOSTS), text(&paths::WEB_NAMES));
    collect(&paths::host_name(), &addresses, &nodes.unwrap_or_default(), &hosts, &listed)
}

/// `host` is the host name, and `nodes` the node list of `corosync.conf`. `hosts` is the content of
/// `/etc/hosts`, and `listed` that of the administrator's file of additional names.
fn collect(
    host: &str,
    addresses: &[IpAddr],
    nodes: &[Node],
    hosts: &str,
    listed: &str,
) -> Vec<String> {
    let short = host.split('.').next().unwrap_or(host);
    let is_own = |word: &str| match word.parse::<IpAddr>() {
        Ok(address) => addresses.contains(&address) && !address.is_loopback(),
        Err(_) => word == host || word == short,
    };
    let nodes = nodes.iter().map(|node| {
        let addresses = node.addresses.iter().map(|(_, address)| address.as_str());
        node.name.as_deref().into_iter().chain(addresses).collect()
    });
    let own = words(hosts).chain(nodes).filter(|words| words.iter().any(|word| is_own(word)));
    let mut others: Vec<String> = own.chain(words(listed)).flatten().map(str::to_owned).collect();
    others.extend([short.to_owned(), "localhost".to_owned()]);
    others.extend(addresses.iter().map(IpAddr::to_string));
    others.sort();
    others.dedup();
    others.retain(|name| name != host);
    others.insert(0, host.to_owned());
    others.retain(|name| ServerName::try_from(name.as_str()).is_ok());
    others
}

/// The words of each line, without comments.
fn words(text: &str) -> impl Iterator<Item = Vec<&str>> {
    let lines = text.trim_start_matches('\u{feff}').lines();
    lines.map(|line| line.split('#').next().unwrap_or_default().split_whitespace().collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_this_hosts_valid_names_are_collected() {
        let node = |name: &str, address: &str| Node {
            name: Some(name.into()),
            id: None,
            addresses: vec![(0, address.into())],
        };
        let names = collect(
            "n1",
            &["127.0.0.1", "10.0.0.1"].map(|text| text.parse().unwrap()),
            &[node("east", "10.0.0.1"), node("west", "10.0.0.2")],
            "127.0.0.1 blocked.example\n127.0.1.1 n1.example n1 # old\n10.0.0.2 n2\n",
            "\u{feff}cluster.example\r\n# comment\r\nbücher.example\r\n",
        );
        assert_eq!(
            names.join(" "),
            "n1 10.0.0.1 127.0.0.1 127.0.1.1 cluster.example east localhost n1.example"
        );
    }
}

//! Adds, changes and removes knet links of a running cluster.
//!
//! An engine cannot change the addresses, port or transport of a link that it uses. Such a change
//! removes the link and adds it again, while another link carries the ring.

use std::net::IpAddr;
use std::time::{Duration, Instant};

use base::NodeId;
use corosync_client::cfg::Cfg;
use corosync_conf::file;
use corosync_conf::text::{Conf, EditError};

use crate::group::Group;
use crate::layout::LINKS_MAX;
use crate::message::Files;
use crate::{machine, nodes, remove};

/// The options that belong to a link's sockets.
const SOCKET_OPTIONS: [&str; 2] = ["mcastport", "knet_transport"];
const OTHER_OPTIONS: [&str; 5] = [
    "knet_link_priority",
    "knet_ping_interval",
    "knet_ping_timeout",
    "knet_ping_precision",
    "knet_pong_count",
];
/// A new link needs three answered pings, and the engine sends one each second.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Settings {
    /// Node names with their addresses.
    pub addresses: Vec<(String, String)>,
    /// In a change, an empty value removes the option.
    pub options: Vec<(String, String)>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Change {
    Add(Settings),
    Update(u8, Settings),
    Remove(u8),
}

#[derive(Debug)]
struct Plan {
    link: u8,
    /// The file without the link, if the link has to stop.
    without: Option<Vec<u8>>,
    /// The file with the link's new settings, unless it is removed.
    with: Option<Vec<u8>>,
}

fn parse(text: &[u8]) -> Result<Conf, String> {
    Conf::parse(text).map_err(|error| format!("{}: {error}", file::PATH))
}

/// The links of a file, by number.
pub fn list(text: &[u8]) -> Result<Vec<(u8, Settings)>, String> {
    let conf = parse(text)?;
    let transport = conf.get("totem.transport").ok().and_then(|mut all| all.pop());
    if let Some(other) = transport.filter(|it| it != "knet") {
        return Err(format!("only the transport knet has links, and this cluster uses {other}"));
    }
    let nodes = conf.nodes();
    let settings = |link: u8| {
        let addresses = nodes.iter().filter_map(|node| {
            let (_, address) = node.addresses.iter().find(|(number, _)| *number == link)?;
            Some((node.name.clone().unwrap_or_else(|| address.clone()), address.clone()))
        });
        (link, Settings { addresses: addresses.collect(), options: conf.link_options(link) })
    };
    Ok((0..LINKS_MAX as u8).map(settings).filter(|(_, it)| !it.addresses.is_empty()).collect())
}

fn with_settings(old: &[u8], link: u8, settings: &Settings) -> Result<Vec<u8>, String> {
    let mut conf = parse(old)?;
    let names = Vec::from_iter(conf.nodes().into_iter().map(|it| it.name.unwrap_or_default()));
    let explain = |error: EditError| error.to_string();
    if names.iter().any(String::is_empty) {
        return Err(format!("a node in {} has no `name`; add one for each node", file::PATH));
    }
    for (name, address) in &settings.addresses {
        let node = names.iter().position(|it| it == name).ok_or_else(|| {
            format!("the cluster has no node `{name}`; its nodes are {}", names.join(", "))
        })?;
        let ip: IpAddr =
            address.parse().map_err(|_| format!("`{address}` is not an IP address"))?;
        conf.set_address(node, link, &ip.to_string()).map_err(explain)?;
    }
    let all = Vec::from_iter(conf.nodes().into_iter().flat_map(|node| node.addresses));
    for (_, address) in &settings.addresses {
        if all.iter().filter(|(_, it)| it.parse::<IpAddr>() == address.parse()).count() > 1 {
            return Err(format!("{address} would be used twice; choose another address"));
        }
    }
    for (name, node) in names.iter().zip(conf.nodes()) {
        if !node.addresses.iter().any(|(number, _)| *number == link) {
            return Err(format!("a link needs an address for each node; add {name}=ADDRESS"));
        }
    }
    let known = [&SOCKET_OPTIONS[..], &OTHER_OPTIONS].concat();
    for (key, value) in &settings.options {
        if !known.contains(&key.as_str()) {
            return Err(format!("unknown option `{key}`; expected {}", known.join(", ")));
        }
        match value.as_str() {
            "" => conf.remove_link_option(link, key),
            value => conf.set_link_option(link, key, value),
        }
        .map_err(explain)?;
    }
    Ok(conf.text())
}

fn plan(old: &[u8], change: &Change) -> Result<Plan, String> {
    let links = list(old)?;
    let is_used = |link: u8| links.iter().any(|(number, _)| *number == link);
    let without = |link: u8| {
        if links.len() == 1 {
            return Err(format!(
                "link {link} is the only link, and would have to stop. Add another one first with \
                 `crm corosync link add`"
            ));
        }
        let mut conf = parse(old)?;
        conf.remove_link(link).map_err(|error| error.to_string())?;
        Ok(conf.text())
    };
    match change {
        Change::Add(settings) => {
            let link = (0..LINKS_MAX as u8).find(|link| !is_used(*link));
            let link = link.ok_or(format!("knet supports {LINKS_MAX} links; remove one first"))?;
            Ok(Plan { link, without: None, with: Some(with_settings(old, link, settings)?) })
        }
        Change::Update(link, _) | Change::Remove(link) if !is_used(*link) => {
            Err(format!("the cluster has no link {link}; `crm corosync link show` lists them"))
        }
        Change::Remove(link) => {
            Ok(Plan { link: *link, without: Some(without(*link)?), with: None })
        }
        Change::Update(link, settings) => {
            let new = with_settings(old, *link, settings)?;
            let sockets = |links: Vec<(u8, Settings)>| {
                let (_, mut settings) = links.into_iter().find(|(number, _)| number == link)?;
                settings.options.retain(|(key, _)| SOCKET_OPTIONS.contains(&key.as_str()));
                Some(settings)
            };
            let must_stop = sockets(list(&new)?) != sockets(links.clone());
            let without = must_stop.then(|| without(*link)).transpose()?;
            Ok(Plan { link: *link, without, with: Some(new) })
        }
    }
}

/// The names of the other nodes that this node does not reach over the link.
fn unreached(text: &[u8], own: NodeId, link: u8) -> Result<Vec<String>, String> {
    let mut engine = Cfg::connect().ok();
    let mut nodes = nodes::from_conf(text)?;
    nodes.retain(|id, _| {
        let status = engine.as_mut().and_then(|engine| engine.node_status(*id).ok());
        let is_up = status.and_then(|it| it.links.get(usize::from(link)).map(|it| it.connected));
        *id != own && is_up != Some(true)
    });
    Ok(nodes.into_values().collect())
}

fn await_link(text: &[u8], own: NodeId, link: u8) -> Result<(), String> {
    let until = Instant::now() + CONNECT_TIMEOUT;
    loop {
        match unreached(text, own, link)? {
            names if names.is_empty() => return Ok(()),
            names if Instant::now() > until => {
                return Err(format!(
                    "link {link} does not reach {}. Check the addresses, the cables and the \
                     firewall",
                    names.join(", ")
                ));
            }
            _ => std::thread::sleep(Duration::from_millis(100)),
        }
    }
}

/// Changes `corosync.conf` on all nodes, and reloads it. Takes the change back if a link with new
/// addresses does not connect.
pub fn apply(change: &Change) -> Result<String, String> {
    let old = file::read()?;
    let Plan { link, without, with } = plan(&old, change)?;
    if let Some(new) = &with {
        machine::check(&Files { conf: new.clone(), ..machine::files()? })?;
    }
    let mut group = Group::join()?;
    let own = group.own.node;
    group.check_all_reachable(&nodes::from_conf(&old)?)?;
    if let Some(without) = &without {
        let connects = |link: u8| unreached(&old, own, link).is_ok_and(|names| names.is_empty());
        if !list(without)?.iter().any(|(other, _)| connects(*other)) {
            return Err(format!(
                "link {link} would have to stop, but no other link reaches all nodes; \
                 `corosync-cfgtool -s` shows their state"
            ));
        }
    }
    let mut replace = |step: &[&Vec<u8>]| {
        remove::change_and_reload(&mut group, step[0], step[1], &[], &mut |_| Ok(()))
    };
    let mut files = Vec::from_iter([&old].into_iter().chain(&without).chain(&with));
    files
        .windows(2)
        .try_for_each(&mut replace)
        .map_err(|why| format!("{why}. `crm corosync link show` shows what link {link} is now"))?;
    let is_new = with.is_some() && (without.is_some() || matches!(change, Change::Add(_)));
    if is_new && let Err(why) = await_link(&old, own, link) {
        files.reverse();
        return Err(match files.windows(2).try_for_each(replace) {
            Ok(()) => format!("{why}. The change was taken back"),
            Err(second) => format!("{why}. The change could not be taken back: {second}"),
        });
    }
    Ok(match change {
        Change::Add(_) => format!("link {link} was added on all nodes"),
        Change::Update(..) => format!("link {link} was changed on all nodes"),
        Change::Remove(_) => format!("link {link} was removed on all nodes"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: &str = "totem {\n    version: 2\n}\nnodelist {\n    node {\n        name: a\n        \
        ring0_addr: 10.0.0.1\n    }\n    node {\n        name: b\n        ring0_addr: 10.0.0.2\n    }\n}\n";

    fn settings(addresses: &str, options: &str) -> Settings {
        let pairs = |text: &str| {
            let pairs = text.split_whitespace().filter_map(|it| it.split_once('='));
            pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
        };
        Settings { addresses: pairs(addresses), options: pairs(options) }
    }

    fn two() -> Vec<u8> {
        let add = Change::Add(settings("b=10.0.1.2 a=10.0.1.1", "knet_link_priority=5"));
        plan(ONE.as_bytes(), &add).unwrap().with.unwrap()
    }

    #[test]
    fn removing_an_added_link_restores_the_file() {
        let added = settings("a=10.0.1.1 b=10.0.1.2", "knet_link_priority=5");
        assert_eq!(list(&two()).unwrap()[1], (1, added));
        assert_eq!(plan(&two(), &Change::Remove(1)).unwrap().without.unwrap(), ONE.as_bytes());
        let second_only = plan(&two(), &Change::Remove(0)).unwrap().without.unwrap();
        let add = Change::Add(settings("a=fd00::1 b=fd00::2", ""));
        assert_eq!(plan(&second_only, &add).unwrap().link, 0);
    }

    #[test]
    fn only_a_change_of_its_sockets_stops_a_link() {
        for (addresses, options, stops) in [
            ("", "knet_link_priority= knet_pong_count=3", false),
            ("a=10.0.1.1", "", false),
            ("a=10.0.1.9", "", true),
            ("a=10.0.1.2 b=10.0.1.1", "", true),
            ("", "mcastport=6000", true),
            ("", "knet_transport=sctp", true),
        ] {
            let plan = plan(&two(), &Change::Update(1, settings(addresses, options))).unwrap();
            assert_eq!(plan.without.is_some(), stops, "{addresses} {options}");
        }
    }

    #[test]
    fn invalid_changes_are_rejected() {
        let add = |addresses| Change::Add(settings(addresses, ""));
        for (change, reason) in [
            (add("a=10.0.1.1"), "add b=ADDRESS"),
            (add("c=10.0.1.1"), "no node `c`"),
            (add("a=x"), "not an IP address"),
            (add("a=10.0.0.2 b=10.0.1.2"), "used twice"),
            (Change::Remove(0), "the only link"),
            (Change::Remove(200), "no link 200"),
            (Change::Update(0, settings("a=10.0.1.1", "")), "the only link"),
            (Change::Update(0, settings("", "linknumber=1")), "unknown option"),
            (Change::Update(0, settings("", "knet_pong_count={")), "not a valid value"),
        ] {
            let error = plan(ONE.as_bytes(), &change).unwrap_err();
            assert!(error.contains(reason), "{change:?}: {error}");
        }
        let udpu = ONE.replace("version: 2", "transport: udpu");
        assert!(list(udpu.as_bytes()).unwrap_err().contains("uses udpu"));
    }
}

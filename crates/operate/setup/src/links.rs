//! Adds, changes and removes knet links of a running cluster.
//!
//! An engine cannot change the addresses, port or transport of a link that it uses. Such a change
//! removes the link and adds it again, while another link carries the ring. If the cluster has only
//! one link, a second one exists for that time.

use std::net::IpAddr;

use corosync_conf::file;
use corosync_conf::text::{Conf, EditError};
use member::Error;
use member::job::recipes::{self, LinkEdit};

use crate::jobs;
use crate::layout::LINKS_MAX;

/// The options that belong to a link's sockets.
const SOCKET_OPTIONS: [&str; 2] = ["mcastport", "knet_transport"];
const OTHER_OPTIONS: [&str; 5] = [
    "knet_link_priority",
    "knet_ping_interval",
    "knet_ping_timeout",
    "knet_ping_precision",
    "knet_pong_count",
];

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

fn parse(text: &[u8]) -> Result<Conf, Error> {
    Conf::parse(text).map_err(|error| Error::Refused(format!("{}: {error}", file::PATH)))
}

/// The links of a file, by number.
pub fn list(text: &[u8]) -> Result<Vec<(u8, Settings)>, Error> {
    let conf = parse(text)?;
    let transport = conf.get("totem.transport").ok().and_then(|mut all| all.pop());
    if let Some(other) = transport.filter(|it| it != "knet") {
        return Err(Error::Refused(format!(
            "only the transport knet has links, and this cluster uses {other}"
        )));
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

fn with_settings(old: &[u8], link: u8, settings: &Settings) -> Result<Vec<u8>, Error> {
    let mut conf = parse(old)?;
    let names = Vec::from_iter(conf.nodes().into_iter().map(|it| it.name.unwrap_or_default()));
    let explain = |error: EditError| error.to_string();
    if names.iter().any(String::is_empty) {
        return Err(Error::Refused(format!(
            "a node in {} has no `name`; add one for each node",
            file::PATH
        )));
    }
    for (name, address) in &settings.addresses {
        let node = names.iter().position(|it| it == name).ok_or_else(|| {
            Error::Refused(format!(
                "the cluster has no node `{name}`; its nodes are {}",
                names.join(", ")
            ))
        })?;
        let ip: IpAddr = address
            .parse()
            .map_err(|_| Error::Refused(format!("`{address}` is not an IP address")))?;
        conf.set_address(node, link, &ip.to_string()).map_err(explain).map_err(Error::refused)?;
    }
    let all = Vec::from_iter(conf.nodes().into_iter().flat_map(|node| node.addresses));
    for (_, address) in &settings.addresses {
        if all.iter().filter(|(_, it)| it.parse::<IpAddr>() == address.parse()).count() > 1 {
            return Err(Error::Refused(format!(
                "{address} would be used twice; choose another address"
            )));
        }
    }
    for (name, node) in names.iter().zip(conf.nodes()) {
        if !node.addresses.iter().any(|(number, _)| *number == link) {
            return Err(Error::Refused(format!(
                "a link needs an address for each node; add {name}=ADDRESS"
            )));
        }
    }
    let known = [&SOCKET_OPTIONS[..], &OTHER_OPTIONS].concat();
    for (key, value) in &settings.options {
        if !known.contains(&key.as_str()) {
            return Err(Error::Refused(format!(
                "unknown option `{key}`; expected {}",
                known.join(", ")
            )));
        }
        match value.as_str() {
            "" => conf.remove_link_option(link, key),
            value => conf.set_link_option(link, key, value),
        }
        .map_err(explain)
        .map_err(Error::refused)?;
    }
    Ok(conf.text())
}

fn without(old: &[u8], link: u8) -> Result<Vec<u8>, Error> {
    let mut conf = parse(old)?;
    conf.remove_link(link).map_err(Error::refused)?;
    Ok(conf.text())
}

/// What cannot change while the link is in use.
fn sockets(conf: &[u8], link: u8) -> Result<Settings, Error> {
    let (_, mut settings) = list(conf)?.into_iter().find(|it| it.0 == link).unwrap_or_default();
    settings.options.retain(|(key, _)| SOCKET_OPTIONS.contains(&key.as_str()));
    Ok(settings)
}

/// Replaces the only link by way of a second one, which has the new addresses and its default port.
fn replace_only_link(old: &[u8], new: Vec<u8>, link: u8) -> Result<Vec<LinkEdit>, Error> {
    let (before, after) = (sockets(old, link)?, sockets(&new, link)?);
    let is_free = |other: &u8| {
        let port = (corosync_conf::knet::PORT + u16::from(*other)).to_string();
        *other != link && before.options.iter().chain(&after.options).all(|(_, it)| *it != port)
    };
    let second = (0..LINKS_MAX as u8)
        .find(is_free)
        .ok_or_else(|| Error::refused("no link number is free"))?;
    let with_second = |conf: &[u8]| {
        let mut conf = parse(conf)?;
        for (node, (_, address)) in after.addresses.iter().enumerate() {
            conf.set_address(node, second, address).map_err(Error::refused)?;
        }
        Ok::<_, Error>(conf.text())
    };
    Ok(vec![
        LinkEdit::Add { link: second, conf: with_second(old)?, relies_on: Some(link) },
        LinkEdit::Remove { conf: without(&with_second(old)?, link)?, relies_on: second },
        LinkEdit::Add { link, conf: with_second(&new)?, relies_on: Some(second) },
        LinkEdit::Remove { conf: new, relies_on: link },
    ])
}

/// Returns the link's number, and the edits. `connects` says whether a link reaches all nodes.
fn plan(
    old: &[u8],
    change: &Change,
    connects: &dyn Fn(u8) -> bool,
) -> Result<(u8, Vec<LinkEdit>), Error> {
    let links = Vec::from_iter(list(old)?.into_iter().map(|(number, _)| number));
    let other_than = |link: u8| match links.iter().find(|it| **it != link && connects(**it)) {
        Some(other) => Ok(*other),
        None if links.len() == 1 => Err(format!(
            "link {link} is the only link, and would have to stop. Add another one first with \
             `crm corosync link add`"
        )),
        None => Err(format!(
            "link {link} would have to stop, but no other link reaches all nodes; \
             `corosync-cfgtool -s` shows their state"
        )),
    };
    let removal = |link| {
        Ok::<_, Error>(LinkEdit::Remove {
            relies_on: other_than(link).map_err(Error::refused)?,
            conf: without(old, link)?,
        })
    };
    match *change {
        Change::Add(ref settings) => {
            let link = (0..LINKS_MAX as u8).find(|link| !links.contains(link));
            let link = link
                .ok_or(format!("knet supports {LINKS_MAX} links; remove one first"))
                .map_err(Error::refused)?;
            let conf = with_settings(old, link, settings)?;
            Ok((link, vec![LinkEdit::Add { link, conf, relies_on: other_than(link).ok() }]))
        }
        Change::Update(link, _) | Change::Remove(link) if !links.contains(&link) => {
            Err(Error::Refused(format!(
                "the cluster has no link {link}; `crm corosync link show` lists them"
            )))
        }
        Change::Remove(link) => Ok((link, vec![removal(link)?])),
        Change::Update(link, ref settings) => {
            let conf = with_settings(old, link, settings)?;
            let edits = match sockets(&conf, link)? == sockets(old, link)? {
                true => vec![LinkEdit::Options { conf }],
                false if links.len() == 1 => replace_only_link(old, conf, link)?,
                false => vec![
                    removal(link)?,
                    LinkEdit::Add { link, conf, relies_on: other_than(link).ok() },
                ],
            };
            Ok((link, edits))
        }
    }
}

/// Changes `corosync.conf` on all nodes, and reloads it. Takes the change back if a link with new
/// addresses does not connect.
pub fn apply(change: &Change) -> Result<String, Error> {
    let (verb, done) = match change {
        Change::Add(_) => ("add", "added"),
        Change::Update(..) => ("change", "changed"),
        Change::Remove(_) => ("remove", "removed"),
    };
    member::wait_for_other_job(&jobs::printer(&|_| {}))?;
    // A mistake is reported even if corosync does not run.
    let (mut link, _) = plan(&file::read().map_err(Error::refused)?, change, &|_| true)?;
    jobs::run(|cluster| {
        cluster.require(&cluster.nodes)?;
        let edits;
        (link, edits) = plan(&cluster.conf, change, &|it| cluster.is_connected_by(it))?;
        Ok(recipes::links(&format!("{verb} link {link}"), cluster.start(), edits))
    })?;
    Ok(format!("link {link} was {done} on all nodes"))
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

    /// The file after each edit.
    fn files(old: &[u8], change: &Change) -> Result<Vec<Vec<u8>>, Error> {
        use LinkEdit::*;
        let edits = plan(old, change, &|_| true)?.1.into_iter();
        Ok(edits.map(|(Add { conf, .. } | Remove { conf, .. } | Options { conf })| conf).collect())
    }

    #[test]
    fn the_only_link_changes_by_way_of_a_second_one() {
        let change = Change::Update(0, settings("a=10.0.0.9", "mcastport=5406"));
        let addresses_of_a = |conf: Vec<u8>| {
            let links = list(&conf).unwrap().into_iter();
            Vec::from_iter(links.map(|(link, it)| format!("{link}:{}", it.addresses[0].1)))
                .join(" ")
        };
        assert_eq!(
            Vec::from_iter(files(ONE.as_bytes(), &change).unwrap().into_iter().map(addresses_of_a)),
            ["0:10.0.0.1 2:10.0.0.9", "2:10.0.0.9", "0:10.0.0.9 2:10.0.0.9", "0:10.0.0.9"]
        );
    }

    fn two() -> Vec<u8> {
        let add = Change::Add(settings("b=10.0.1.2 a=10.0.1.1", "knet_link_priority=5"));
        files(ONE.as_bytes(), &add).unwrap().remove(0)
    }

    #[test]
    fn removing_an_added_link_restores_the_file() {
        let added = settings("a=10.0.1.1 b=10.0.1.2", "knet_link_priority=5");
        assert_eq!(list(&two()).unwrap()[1], (1, added));
        assert_eq!(files(&two(), &Change::Remove(1)).unwrap().remove(0), ONE.as_bytes());
        let second_only = files(&two(), &Change::Remove(0)).unwrap().remove(0);
        let add = Change::Add(settings("a=fd00::1 b=fd00::2", ""));
        assert_eq!(plan(&second_only, &add, &|_| true).unwrap().0, 0);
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
            let plan = files(&two(), &Change::Update(1, settings(addresses, options))).unwrap();
            assert_eq!(plan.len() == 2, stops, "{addresses} {options}");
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
            (Change::Update(0, settings("", "linknumber=1")), "unknown option"),
            (Change::Update(0, settings("", "knet_pong_count={")), "not a valid value"),
        ] {
            let error = files(ONE.as_bytes(), &change).unwrap_err().to_string();
            assert!(error.contains(reason), "{change:?}: {error}");
        }
        let udpu = ONE.replace("version: 2", "transport: udpu");
        assert!(list(udpu.as_bytes()).unwrap_err().to_string().contains("uses udpu"));
    }
}

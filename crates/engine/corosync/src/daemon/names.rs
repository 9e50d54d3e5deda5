//! Resolves the host names in `corosync.conf`. A silent name server blocks a lookup for longer
//! than the token timeout, so the event loop only reads addresses that were looked up before.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::os::fd::{AsFd, BorrowedFd};
use std::path::Path;

use base::NodeId;
use corosync_conf::machine::Machine;
use qb::background::{Background, Results};

use crate::cmap::Value;
use crate::config::host::{Host, LocalAddress};
use crate::config::parse::Parsed;

static LOOKUPS: Background = Background::new("names", 1);

/// A host name at one place of the configuration. A reload cannot change the address of a node's
/// link, so the address stays valid until the name moves to another node or link.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Usage {
    name: String,
    node: Option<u32>,
    /// Such as `ring0_addr`.
    key: String,
}

/// The host names of a configuration. A name has no addresses until it is resolved.
#[derive(Clone, Debug, Default)]
pub(super) struct Names(BTreeMap<Usage, Vec<IpAddr>>);

impl Names {
    pub(super) fn of(parsed: &Parsed) -> Names {
        let keys = &parsed.keys;
        let has_list = keys.keys().any(|key| key.starts_with("nodelist.node."));
        let has_members = keys.get("totem.transport") != Some(&Value::text("udp"));
        let usage = |(path, value): (&String, &Value)| {
            let (section, key) = path.rsplit_once('.')?;
            let is_address = if has_list {
                section.starts_with("nodelist.node.")
                    && (0..knet::LINKS).any(|link| key == format!("ring{link}_addr"))
            } else {
                path == "totem.interface.0.bindnetaddr"
                    || has_members && path.starts_with("totem.interface.0.member.")
            };
            let name = value.as_text().filter(|it| is_address && it.parse::<IpAddr>().is_err())?;
            let node = match keys.get(&format!("{section}.nodeid")) {
                Some(Value::U32(id)) => Some(*id),
                _ => None,
            };
            Some((Usage { name: name.into_owned(), node, key: key.to_owned() }, Vec::new()))
        };
        Names(keys.iter().filter_map(usage).collect())
    }

    /// Resolves the names without an address, up to the first failure. This blocks.
    pub(super) fn look_up(&mut self, resolve: impl Fn(&str) -> Vec<IpAddr>) {
        for (usage, addresses) in self.0.iter_mut().filter(|(_, it)| it.is_empty()) {
            *addresses = resolve(&usage.name);
            if addresses.is_empty() {
                return;
            }
        }
    }

    pub(super) fn first_unresolved(&self) -> Option<&str> {
        self.0.iter().find(|(_, it)| it.is_empty()).map(|(usage, _)| usage.name.as_str())
    }

    fn copy_from(&mut self, known: &Names) {
        for (usage, addresses) in self.0.iter_mut().filter(|(_, it)| it.is_empty()) {
            addresses.extend(known.0.get(usage).into_iter().flatten());
        }
    }
}

/// Whether a name server could know this name. It cannot know a mistyped IP address.
pub(super) fn is_host_name(text: &str) -> bool {
    text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.'))
        && text
            .trim_end_matches('.')
            .rsplit('.')
            .next()
            .is_some_and(|last| last.contains(|c: char| c.is_ascii_alphabetic()))
}

/// This host, with the addresses in `names`.
pub(super) struct Resolved<'a> {
    pub(super) names: &'a Names,
    /// The id of the running engine. Other names are looked up only without it, at the start.
    pub(super) own: Option<NodeId>,
}

impl Host for Resolved<'_> {
    fn nodename(&self) -> String {
        Machine.nodename()
    }

    fn addresses(&self) -> Vec<LocalAddress> {
        Machine.addresses()
    }

    fn resolve(&self, name: &str) -> Vec<IpAddr> {
        match self.names.0.iter().find(|(usage, it)| usage.name == name && !it.is_empty()) {
            Some((_, addresses)) => addresses.clone(),
            None if self.own.is_none() && self.names.first_unresolved() != Some(name) => {
                Machine.resolve(name)
            }
            None => name.parse().into_iter().collect(),
        }
    }

    fn read_file(&self, path: &Path, most: usize) -> io::Result<Vec<u8>> {
        Machine.read_file(path, most)
    }

    fn reverse(&self, ip: IpAddr) -> Option<String> {
        self.own.is_none().then(|| Machine.reverse(ip))?
    }

    fn has_sctp(&self) -> bool {
        Machine.has_sctp()
    }

    fn own_id(&self) -> Option<NodeId> {
        self.own
    }
}

/// The file of a reload, or why it cannot be read, and its names.
pub(super) struct Reload {
    pub(super) read: Result<Parsed, String>,
    pub(super) names: Names,
}

/// Holds a reload back while a thread looks up its new names.
pub(super) struct Resolver {
    /// The names of the running configuration.
    known: Names,
    waiting: Option<Reload>,
    is_busy: bool,
    results: Results<Names>,
    resolve: fn(&str) -> Vec<IpAddr>,
}

impl Resolver {
    pub(super) fn new(known: Names) -> io::Result<Resolver> {
        let resolve = |name: &str| Machine.resolve(name);
        Ok(Resolver { known, waiting: None, is_busy: false, results: Results::new()?, resolve })
    }

    /// Readable when [`collect`](Self::collect) is due.
    pub(super) fn fd(&self) -> BorrowedFd<'_> {
        self.results.as_fd()
    }

    /// Replaces any waiting reload. One without new names is returned at once, because all nodes
    /// must load a new key at the same point in the order of messages.
    pub(super) fn request(&mut self, read: Result<Parsed, String>) -> Option<Reload> {
        let mut names = read.as_ref().map(Names::of).unwrap_or_default();
        names.copy_from(&self.known);
        self.waiting = Some(Reload { read, names });
        self.start_lookup();
        self.waiting.take_if(|it| it.names.first_unresolved().is_none())
    }

    fn start_lookup(&mut self) {
        let Some(Reload { names, .. }) = &self.waiting else { return };
        if !self.is_busy && names.first_unresolved().is_some() {
            let (mut names, results, resolve) = (names.clone(), self.results.clone(), self.resolve);
            self.is_busy = LOOKUPS.run(move || {
                names.look_up(resolve);
                results.put(names);
            });
        }
    }

    pub(super) fn collect(&mut self) {
        let Some(found) = self.results.take().pop() else { return };
        self.is_busy = false;
        let Some(Reload { names, .. }) = &mut self.waiting else { return };
        names.copy_from(&found);
        // The lookup may have been for an earlier file.
        if names.first_unresolved() != found.first_unresolved() {
            self.start_lookup();
        }
    }

    /// The waiting reload, once its lookup has ended.
    pub(super) fn take_ready(&mut self) -> Option<Reload> {
        self.waiting.take_if(|_| !self.is_busy)
    }

    /// Call when a reload has succeeded.
    pub(super) fn keep(&mut self, names: Names) {
        self.known = names;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    /// The name server is silent while this is locked.
    static SERVER: Mutex<()> = Mutex::new(());

    fn resolve(name: &str) -> Vec<IpAddr> {
        let _answers = SERVER.lock().unwrap();
        (name != "unknown").then_some(IpAddr::from([10, 0, 0, 1])).into_iter().collect()
    }

    fn parsed(text: &str) -> Parsed {
        let mut parsed = Parsed::default();
        crate::config::parse::parse("file", text.as_bytes(), &Machine, &mut parsed).unwrap();
        parsed
    }

    fn file(id: u32, address: &str) -> Parsed {
        parsed(&format!("nodelist {{\nnode {{\nnodeid: {id}\nring0_addr: {address}\n}}\n}}\n"))
    }

    fn finish(resolver: &mut Resolver) -> Names {
        loop {
            resolver.collect();
            if let Some(reload) = resolver.take_ready() {
                return reload.names;
            }
            std::thread::yield_now();
        }
    }

    #[test]
    fn only_a_reload_with_a_new_name_waits_for_the_name_server() {
        let mut known = Names::of(&file(1, "one"));
        known.look_up(resolve);
        let mut resolver = Resolver { resolve, ..Resolver::new(known).unwrap() };
        let silence = SERVER.lock().unwrap();
        for (id, address, waits) in [
            (1, "unknown", true),
            (1, "one", false),
            (2, "10.0.0.2", false),
            (2, "one", true),
            (2, "two", true),
        ] {
            assert_eq!(resolver.request(Ok(file(id, address))).is_none(), waits, "{id} {address}");
            assert!(resolver.take_ready().is_none());
        }
        drop(silence);
        let host = Resolved { names: &finish(&mut resolver), own: Some(NodeId(1)) };
        assert_eq!(host.resolve("two"), resolve("two"));
        assert!(host.resolve("localhost").is_empty(), "the event loop looks up nothing");
        assert!(resolver.request(Ok(file(2, "unknown"))).is_none());
        assert_eq!(finish(&mut resolver).first_unresolved(), Some("unknown"));
    }

    #[test]
    fn a_file_without_a_node_list_has_names_too() {
        let text = "totem {\ninterface {\nbindnetaddr: one\nmember {\nmemberaddr: two\n}\n}\n}\n";
        let names = Names::of(&parsed(text));
        assert_eq!(Vec::from_iter(names.0.keys().map(|it| it.name.as_str())), ["one", "two"]);
    }

    #[test]
    fn a_mistyped_address_is_not_a_host_name() {
        assert_eq!(["n1", "1.example.org."].map(is_host_name), [true; 2]);
        let typos = ["10.0.0.300", "1O.0.0.1", "10.0.0.1/24", "fd00:::1", ""];
        assert_eq!(typos.map(is_host_name), [false; 5]);
    }
}

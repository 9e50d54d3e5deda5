//! Distinguishes a peer that restarted from one that was only partitioned away.
//!
//! Each fencer process has a unique id, its incarnation, and broadcasts it in a *hello* message
//! when peers join or leave. A peer that rejoins with the same id has not been powered off.
//! Upstream's fencers send no id, so any of them that rejoins may have been powered off.
//!
//! The hello also says whether sbd runs on the node, and names its flaw and its extra wait. Peers
//! keep that after the node is lost, and pass the last two on to fencers that start later.

use std::collections::BTreeMap;

use cib::fencing::left_active::LeftActive;
use cib::fencing::sbd_flaw::Flaw;
use cib::fencing::watchdog::Sbd;
use xml::Element;

use super::wire;

/// The incarnation ids of this fencer and its peers.
#[derive(Debug, Default)]
pub struct PeerIncarnations {
    own: String,
    peers: BTreeMap<String, String>,
    own_sbd: Option<Sbd>,
    /// By node name in lower case.
    sbd: BTreeMap<String, Sbd>,
    pub own_flaw: Option<Flaw>,
    /// By node name in lower case. `None` if the node has announced no flaw.
    flaws: BTreeMap<String, Option<Flaw>>,
    /// The flaw that is not in `flaws`, because it must outlast this process.
    pub left_active: LeftActive,
    pub own_extra_wait_s: u32,
    /// By node name in lower case.
    extra_waits_s: BTreeMap<String, u32>,
}

impl PeerIncarnations {
    /// `own` must be unique to this process.
    pub fn new(own: String) -> PeerIncarnations {
        PeerIncarnations { own, ..PeerIncarnations::default() }
    }

    pub fn set_own_sbd(&mut self, sbd: Sbd) {
        self.own_sbd = Some(sbd);
    }

    pub fn runs_sbd(&self) -> bool {
        matches!(self.own_sbd, Some(Sbd::Runs(_)))
    }

    /// The state of sbd in a peer's latest hello.
    pub fn sbd_of(&self, peer: &str) -> Option<&Sbd> {
        self.sbd.get(&peer.to_ascii_lowercase())
    }

    pub fn flaw_of(&self, peer: &str) -> Option<&Flaw> {
        let announced = || self.flaws.get(&peer.to_ascii_lowercase())?.as_ref();
        self.left_active.flaw_of(peer).or_else(announced)
    }

    /// How much longer than configured a peer may need to reset itself.
    pub fn extra_wait_s(&self, peer: &str) -> u32 {
        self.extra_waits_s.get(&peer.to_ascii_lowercase()).copied().unwrap_or(0)
    }

    pub fn knows_flaws(&self) -> bool {
        self.flaws.values().any(Option::is_some)
            || self.extra_waits_s.values().any(|it| *it > 0)
            || !self.left_active.is_empty()
    }

    /// Upstream's `poke` message, which announces the node name, extended with our id.
    pub fn hello(&self) -> Element {
        let mut hello = Element::new("stonith_command")
            .with("__name__", "stonith_command")
            .with("t", "stonith-ng")
            .with("st_op", "poke");
        if let Some(sbd) = &self.own_sbd {
            hello.set("st_sbd", sbd.to_string());
        }
        if let Some(flaw) = &self.own_flaw {
            hello.set("st_sbd_flaw", flaw.code());
            // Quorate 0.3.0 knows no flaws, and must not count on this sbd either.
            hello.set("st_sbd", Sbd::Absent.to_string());
        }
        for (node, flaw) in self.flaws.iter().filter_map(|(node, it)| Some((node, it.as_ref()?))) {
            hello.push(
                Element::new("sbd_flaw").with("node", node.as_str()).with("code", flaw.code()),
            );
        }
        if self.own_extra_wait_s > 0 {
            hello.set("st_sbd_extra", self.own_extra_wait_s.to_string());
        }
        for (node, seconds) in self.extra_waits_s.iter().filter(|(_, it)| **it > 0) {
            let extra = Element::new("sbd_extra").with("node", node.as_str());
            hello.push(extra.with("seconds", seconds.to_string()));
        }
        self.left_active.write_to(&mut hello);
        if self.own.is_empty() { hello } else { hello.with("st_life", self.own.as_str()) }
    }

    /// `is_peer` says whether a node's fencer is in the group.
    pub fn record(&mut self, peer: &str, hello: &Element, is_peer: impl Fn(&str) -> bool) {
        let mut flaw = hello.get("st_sbd_flaw").map(Flaw::parse);
        match flaw.take_if(|it| *it == Flaw::LeftActive) {
            Some(_) => self.left_active.add(peer, hello.get("st_life").unwrap_or_default()),
            None => self.left_active.end(peer),
        }
        self.flaws.insert(peer.to_ascii_lowercase(), flaw);
        for passed_on in hello.children_named("sbd_flaw") {
            let Some(node) = passed_on.get("node") else { continue };
            match (passed_on.get("life"), passed_on.get("code").map(Flaw::parse)) {
                (Some(life), flaw) => {
                    let is_back = is_peer(node) && self.of(node).is_some_and(|it| it != life);
                    self.left_active.read(node, life, flaw.is_some(), is_back);
                }
                (None, Some(flaw)) => _ = self.flaws.entry(node.to_owned()).or_insert(Some(flaw)),
                (None, None) => {}
            }
        }
        self.extra_waits_s.insert(peer.to_ascii_lowercase(), wire::number(hello, "st_sbd_extra"));
        for passed_on in hello.children_named("sbd_extra") {
            let Some(node) = passed_on.get("node") else { continue };
            self.extra_waits_s.entry(node.to_owned()).or_insert(wire::number(passed_on, "seconds"));
        }
        let doubted = hello.children_named("sbd_doubt").filter_map(|it| it.get("node"));
        doubted.filter(|node| !is_peer(node)).for_each(|node| _ = self.left_active.doubt(node));
        match hello.get("st_sbd") {
            Some(sbd) => self.sbd.insert(peer.to_ascii_lowercase(), Sbd::parse(sbd)),
            None => self.sbd.remove(&peer.to_ascii_lowercase()),
        };
        match hello.get("st_life") {
            Some(incarnation) => self.peers.insert(peer.to_owned(), incarnation.to_owned()),
            None => self.peers.remove(peer),
        };
    }

    /// The id in a peer's latest hello.
    pub fn of(&self, peer: &str) -> Option<&String> {
        let found = self.peers.iter().find(|(name, _)| name.eq_ignore_ascii_case(peer));
        found.map(|(_, incarnation)| incarnation)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_hello_sets_the_incarnation_of_a_peer() {
        let mut incarnations = PeerIncarnations::new("a".into());
        assert_eq!(incarnations.hello().get("st_life"), Some("a"));
        incarnations.record("n2", &PeerIncarnations::new("b".into()).hello(), |_| true);
        assert_eq!(incarnations.of("N2").map(String::as_str), Some("b"));
        incarnations.record("n2", &PeerIncarnations::default().hello(), |_| true);
        assert_eq!(incarnations.of("n2"), None);
    }
}

//! The absent nodes whose Pacemaker has shut down and left resources active. No I/O.
//!
//! sbd does not reset such a node, and the node cannot repeat that. So the other fencers keep the
//! notice on disk and pass it on, until the node is back or was fenced in another way.
//!
//! A notice belongs to the incarnation that has sent it. That lets a fencer recognize an outdated
//! notice from a peer that was off when the node returned.
//!
//! No fencer hears the notice of the last node that stops. So a fencer *doubts* a node that may have
//! stopped in maintenance while it was down or cut off itself. A doubt is kept, passed on and ended
//! like a notice.

use std::collections::{BTreeMap, BTreeSet};

use xml::Element;

use super::sbd_flaw::Flaw;

/// Stands for the incarnation in the stored line of a doubt.
const DOUBT: &str = "?";

/// By node name in lower case.
#[derive(Debug, Default)]
pub struct LeftActive {
    /// The incarnation that has sent each notice.
    notices: BTreeMap<String, String>,
    /// The incarnation of each node's last notice that no longer applies.
    ended: BTreeMap<String, String>,
    doubted: BTreeSet<String>,
    /// The file lacks a change.
    has_changed: bool,
}

impl LeftActive {
    /// Reads the text of [`take_text`](Self::take_text).
    pub fn parse(text: &str) -> LeftActive {
        let lines = text.lines().filter_map(|line| line.split_once(' '));
        let all = lines.map(|(incarnation, node)| (node.to_owned(), incarnation.to_owned()));
        let (doubts, notices): (BTreeMap<_, _>, _) = all.partition(|it| it.1 == DOUBT);
        LeftActive { notices, doubted: doubts.into_keys().collect(), ..LeftActive::default() }
    }

    /// What to keep on disk, if that has changed since the last call.
    pub fn take_text(&mut self) -> Option<String> {
        let lines =
            self.notices.iter().map(|(node, incarnation)| format!("{incarnation} {node}\n"));
        let doubts = self.doubted.iter().map(|node| format!("{DOUBT} {node}\n"));
        std::mem::take(&mut self.has_changed).then(|| lines.chain(doubts).collect())
    }

    /// Why the sbd of this node may not reset it.
    pub fn flaw_of(&self, node: &str) -> Option<&'static Flaw> {
        let node = node.to_ascii_lowercase();
        match self.notices.contains_key(&node) {
            true => Some(&Flaw::LeftActive),
            false => self.doubted.contains(&node).then_some(&Flaw::MaybeLeftActive),
        }
    }

    /// Whether there is nothing to pass on.
    pub fn is_empty(&self) -> bool {
        self.notices.is_empty() && self.ended.is_empty() && self.doubted.is_empty()
    }

    /// Records a notice.
    pub fn add(&mut self, node: &str, incarnation: &str) {
        let old = self.notices.insert(node.to_ascii_lowercase(), incarnation.to_owned());
        self.has_changed |= old.as_deref() != Some(incarnation);
    }

    /// Returns whether the doubt is new.
    pub fn doubt(&mut self, node: &str) -> bool {
        let is_new = self.doubted.insert(node.to_ascii_lowercase());
        self.has_changed |= is_new;
        is_new
    }

    /// The node's fencer is a peer, and will send a notice if it must.
    pub fn end_doubt(&mut self, node: &str) {
        self.has_changed |= self.doubted.remove(&node.to_ascii_lowercase());
    }

    /// The node runs a fencer again, or is known to be off.
    pub fn end(&mut self, node: &str) {
        self.end_doubt(node);
        if let Some((node, incarnation)) = self.notices.remove_entry(&node.to_ascii_lowercase()) {
            self.ended.insert(node, incarnation);
            self.has_changed = true;
        }
    }

    /// Quorate 0.4.0 reads the notices like other flaws, and skips the elements without a code.
    pub fn write_to(&self, hello: &mut Element) {
        let element = |(node, incarnation): (&String, &String)| {
            Element::new("sbd_flaw").with("node", node.as_str()).with("life", incarnation.as_str())
        };
        let notices =
            self.notices.iter().map(|it| element(it).with("code", Flaw::LeftActive.code()));
        notices.chain(self.ended.iter().map(element)).for_each(|it| hello.push(it));
        for node in &self.doubted {
            hello.push(Element::new("sbd_doubt").with("node", node.as_str()));
        }
    }

    /// Reads one `sbd_flaw` of [`write_to`](Self::write_to). `is_back` says whether another
    /// incarnation of that node is a peer.
    pub fn read(&mut self, node: &str, incarnation: &str, is_notice: bool, is_back: bool) {
        let is_same =
            |all: &BTreeMap<String, String>| all.get(node).is_some_and(|it| it == incarnation);
        if !is_notice && is_same(&self.notices) {
            self.end(node);
        } else if is_notice && is_back {
            self.ended.insert(node.to_owned(), incarnation.to_owned());
        } else if is_notice && !is_same(&self.ended) && !self.notices.contains_key(node) {
            self.add(node, incarnation);
        }
    }
}

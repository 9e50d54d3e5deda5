//! Answers "could this node take over?" from the reports that the nodes have published.
//!
//! Only commands and the page use the answers. No daemon does.

mod answer;
mod files;
mod listing;
mod report;
mod usage;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};

use pacemaker_client::readiness::Part;
use scheduler::model::Role;
use scheduler::unready::Unready;
use scheduler::whatif::Placement;
use xml::Element;

use crate::model::time::Time;
pub use answer::{NodeReadiness, ReadyState};
pub use listing::{Listing, shortened};
pub use report::{
    CheckResult, Device, Fencing, Host, LostAnswer, Note, Report, Survey, Unit, UnitLimits,
};
pub use usage::{Access, Account, Port, Usage, UsedPath};

/// An older report no longer shows that a node is ready.
const AGE_MAX_S: u64 = 900;
/// The same for the answer of a fence device, which a node asks once an hour.
const DEVICE_AGE_MAX_S: u64 = 7200;
pub(crate) const TOO_OLD: &str = "the node's checks do not finish, or its clock is wrong";

/// The reports by node. Empty for a CIB from a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Readiness {
    pub hosts: BTreeMap<String, Report<Host>>,
    pub fencing: BTreeMap<String, Report<Fencing>>,
    /// The nodes that have not answered a request for new results.
    pub late: Vec<String>,
    /// The nodes that have answered it, except for their fence devices. They ask those in turn.
    pub asking: Vec<String>,
}

impl Readiness {
    /// `values` returns the nodes that have an attribute, with its value. An invalid report counts
    /// as missing.
    pub fn read(mut values: impl FnMut(&str) -> Vec<(String, String)>) -> Readiness {
        fn parse<T: serde::de::DeserializeOwned>(it: (String, String)) -> Option<(String, T)> {
            Some((it.0, serde_json::from_str(&it.1).ok()?))
        }
        let mut hosts: BTreeMap<String, Report<Host>> =
            values(Part::Host.attribute()).into_iter().filter_map(parse).collect();
        hosts.values_mut().for_each(|it| it.found.drop_digests_of_own_files());
        Readiness {
            hosts,
            fencing: values(Part::Fencing.attribute()).into_iter().filter_map(parse).collect(),
            ..Readiness::default()
        }
    }

    /// The request counter that the node has answered last.
    pub fn answered(&self, node: &str, part: Part) -> Option<u64> {
        match part {
            Part::Host => self.hosts.get(node).map(|it| it.answers),
            Part::Fencing => self.fencing.get(node).map(|it| it.answers),
        }
    }

    /// Hashes the findings on resources and fence devices, without the times of their rounds.
    pub fn hash_findings(&self, hasher: &mut impl Hasher) {
        for (node, Report { found, .. }) in &self.hosts {
            (node, &found.resources, &found.banned, &found.files, &found.key).hash(hasher);
            (&found.listings, &found.unit_files).hash(hasher);
        }
        self.fencing.iter().for_each(|(node, it)| (node, &it.found).hash(hasher));
    }

    /// Whether the node has missed its regular rounds for the fence devices.
    pub fn has_old_fencing_report(&self, node: &str, now: i64) -> bool {
        self.fencing.get(node).is_some_and(|it| it.at.abs_diff(now) > AGE_MAX_S)
    }

    /// Keeps the results only of the resources that have the same definition in both CIBs. `other`
    /// is a changed configuration, or the part that a user may read.
    #[must_use]
    pub fn valid_for(mut self, checked: &Element, other: &Element) -> Readiness {
        let [old, new] = [checked, other].map(definitions);
        let is_same = |id: &String| new.get(&**id).is_some_and(|it| old.get(&**id) == Some(it));
        self.hosts.values_mut().for_each(|it| it.found.resources.retain(|id, _| is_same(id)));
        self.fencing.values_mut().for_each(|it| it.found.retain(|id, _| is_same(id)));
        // Only such notes name other resources.
        let notes =
            self.hosts.values_mut().flat_map(|it| it.found.resources.values_mut().flatten());
        let is_gone = |word: &str| old.contains_key(word) && !new.contains_key(word);
        for note in notes.filter(|it| it.verdict == CheckResult::Unchecked) {
            if note.text.split([' ', ',']).any(is_gone) {
                note.text = "what it needs from another resource".into();
            }
        }
        node_names(checked).difference(&node_names(other)).for_each(|it| self.remove_node(it));
        self
    }

    /// For a failover test, which must try the nodes that have failed the last one.
    #[must_use]
    pub fn without_failed_tests(mut self) -> Readiness {
        let all = self.hosts.values_mut().flat_map(|it| it.found.resources.values_mut());
        all.for_each(|notes| notes.retain(|it| !it.is_of_failed_test()));
        self
    }

    fn remove_node(&mut self, node: &str) {
        self.fencing.remove(node);
        for device in self.fencing.values_mut().flat_map(|it| it.found.values_mut()) {
            device.targets.remove(node);
        }
        // It may have the correct version of a file.
        for id in self.hosts.remove(node).into_iter().flat_map(|it| it.found.files.into_keys()) {
            for Report { found, .. } in self.hosts.values_mut() {
                if let Some(notes) = found.files.remove(&id).and(found.resources.get_mut(&id)) {
                    notes.push(
                        CheckResult::Unchecked.note("whether its files are equal on all nodes"),
                    );
                }
            }
        }
    }

    /// What `device` has answered to `node` about `target`.
    pub fn reach(&self, node: &str, device: &str, target: &str) -> Option<&Note> {
        self.fencing.get(node)?.found.get(device)?.targets.get(target)
    }

    pub fn is_banned(&self, resource: &str, node: &str) -> bool {
        self.hosts.get(node).is_some_and(|it| it.found.banned.contains(resource))
    }

    /// `placement` says where the resources run now.
    pub fn judge<'a>(&'a self, placement: &'a Placement, now: i64) -> Judge<'a> {
        Judge { all: self, placement, now }
    }
}

impl Device {
    /// For each target, whether `node` could fence it with this device.
    pub fn answers(&self, node: &str, now: i64) -> impl Iterator<Item = (&str, NodeReadiness)> {
        self.targets.iter().map(move |(target, note)| {
            let (state, reason) = match note.verdict {
                CheckResult::Passed if self.asked_at.abs_diff(now) > DEVICE_AGE_MAX_S => {
                    (ReadyState::Unknown, Some(TOO_OLD.into()))
                }
                CheckResult::Passed => (ReadyState::Ready, None),
                CheckResult::Unchecked => {
                    (ReadyState::Unknown, Some(format!("not checked: {}", note.text)))
                }
                _ => (ReadyState::NotReady, Some(note.text.clone())),
            };
            let checked_at = Some(Time::from_s(self.asked_at));
            (&**target, NodeReadiness { node: node.to_owned(), state, reason, checked_at })
        })
    }
}

fn node_names(cib: &Element) -> BTreeSet<&str> {
    let lists = [cib.at(&["configuration", "nodes"]), cib.at(&["status"])].into_iter().flatten();
    lists.flat_map(Element::children).filter_map(|it| it.get("uname")).collect()
}

/// The primitives by id, without what a start or a move changes.
pub fn definitions(cib: &Element) -> BTreeMap<&str, Element> {
    let all = cib.at(&["configuration", "resources"]).into_iter();
    let bare = |primitive: &Element| {
        let mut copy = primitive.clone();
        copy.retain_children(|it| it.name() != "meta_attributes");
        copy
    };
    all.flat_map(cib::document::primitives).filter_map(|it| Some((it.id()?, bare(it)))).collect()
}

/// Compares the nodes' reports with each other.
#[derive(Clone, Copy)]
pub struct Judge<'a> {
    all: &'a Readiness,
    placement: &'a Placement,
    now: i64,
}

impl<'a> Judge<'a> {
    /// The nodes that have checked the resource.
    fn checkers(
        self,
        id: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a Host, &'a [Note])> + Clone {
        let all = self.all.hosts.iter().filter(move |(_, it)| !it.found.banned.contains(id));
        all.filter_map(move |(node, it)| Some((&**node, &it.found, &**it.found.resources.get(id)?)))
    }

    fn role(self, id: &str, node: &str) -> Option<Role> {
        self.placement.of(id).iter().find(|it| it.0 == node).map(|it| it.1)
    }

    fn confirm(self, id: &'a str, note: &Note) -> Option<Note> {
        let mut all = self.checkers(id);
        let is_confirmed = !note.is_guess
            || all.clone().any(|(.., notes)| !notes.contains(note))
                && !all
                    .any(|(node, _, notes)| self.role(id, node).is_some() && notes.contains(note));
        match note.verdict {
            _ if is_confirmed => Some(note.clone()),
            CheckResult::Fails => Some(note.clone().unconfirmed()),
            _ => None,
        }
    }

    /// Whether `node` could run the primitive `id`.
    pub fn answer(self, id: &'a str, node: &str) -> NodeReadiness {
        let report = self.all.hosts.get(node);
        let answer = |state, reason: Option<&str>| NodeReadiness {
            node: node.to_owned(),
            state,
            reason: reason.map(str::to_owned),
            checked_at: report.map(|it| Time::from_s(it.found.programs_at.unwrap_or(it.at))),
        };
        let unknown = |why: &str| answer(ReadyState::Unknown, Some(why));
        let Some(Report { at, found, .. }) = report else {
            return unknown("the node has published no checks");
        };
        let Some(notes) = found.resources.get(id).filter(|_| !found.banned.contains(id)) else {
            return unknown("the node has not checked it");
        };
        let mut notes: Vec<Note> = notes.iter().filter_map(|it| self.confirm(id, it)).collect();
        let differences = self.differences(id, node).into_iter();
        notes.extend(
            differences.map(|it| if it.verdict == CheckResult::Risk { it.doubt() } else { it }),
        );
        match (joined(&notes, CheckResult::Fails), joined(&notes, CheckResult::Unchecked)) {
            (Some(why), _) => answer(ReadyState::NotReady, Some(&why)),
            _ if at.abs_diff(self.now) > AGE_MAX_S || self.all.late.iter().any(|it| it == node) => {
                unknown(TOO_OLD)
            }
            (_, Some(what)) => unknown(&format!("not checked: {what}")),
            _ => answer(ReadyState::Ready, None),
        }
    }

    /// Each resource with each node that is not ready for it.
    pub fn unready(self) -> Vec<Unready> {
        let mut found = Vec::new();
        for id in self.placement.0.keys() {
            for (node, _, notes) in self.checkers(id) {
                let answer = self.answer(id, node);
                if let (ReadyState::NotReady, Some(why)) = (answer.state, answer.reason) {
                    let mut confirmed = notes.iter().filter_map(|it| self.confirm(id, it));
                    let fails_to_start = confirmed
                        .any(|it| it.verdict == CheckResult::Fails && !it.is_of_failed_test());
                    found.push(Unready {
                        resource: id.clone(),
                        node: node.into(),
                        why,
                        fails_to_start,
                    });
                }
            }
        }
        found
    }

    /// The resources that would start or be promoted on a node that is not known to be ready.
    pub fn arrivals(self, after: &'a Placement) -> Vec<(&'a str, NodeReadiness)> {
        let all = after.0.iter().flat_map(|(id, places)| places.iter().map(move |at| (id, at)));
        // No node checks a fence device in this way, nor a resource that is yet to be committed.
        let is_checked =
            |id: &str| self.all.hosts.values().any(|it| it.found.resources.contains_key(id));
        let new =
            all.filter(|(id, (node, role))| is_checked(id) && self.role(id, node) < Some(*role));
        let answers = new.map(|(id, (node, _))| (id.as_str(), self.answer(id, node)));
        answers.filter(|(_, it)| it.state != ReadyState::Ready).collect()
    }
}

/// The texts of the notes that have this verdict.
pub fn joined(notes: &[Note], verdict: CheckResult) -> Option<String> {
    let texts = notes.iter().filter(|it| it.verdict == verdict).map(|it| it.text.as_str());
    Some(Vec::from_iter(texts).join("; ")).filter(|it| !it.is_empty())
}

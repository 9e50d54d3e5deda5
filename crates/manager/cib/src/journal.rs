//! A journal of recent configuration changes and their authors, for listing and undoing them.
//!
//! Each change is stored as a reverse patch. Applying these in turn to the current document gives
//! the earlier configurations. Passwords are replaced with [`HIDDEN`].

use std::collections::VecDeque;

use base::author::Author;
use base::secrets::{HIDDEN, is_secret};
use xml::Element;

use crate::jobs;
use crate::version::CibVersion;
use crate::{diff, digest, patch};

/// The limit on the changes that are not [routine](Change::is_routine).
const CHANGES_MAX: usize = 500;
/// This many of the latest changes are not merged, unless the journal is too large.
const ROUTINE_KEPT: usize = 100;
/// The limit on the total size of the patches, in bytes. The oldest are dropped first.
const TEXT_MAX: usize = 4 << 20;
const MERGED: &str = "Includes earlier changes by agents or the cluster.";

#[derive(Clone, PartialEq, Debug)]
pub struct Change {
    /// The version after the change. If the change did not raise the epoch (`spec/cib.md` §5.2),
    /// `num_updates` is included to keep versions unique.
    pub version: CibVersion,
    /// The time of the change, from `cib-last-written`.
    pub written: String,
    /// The node where it was made.
    pub origin: String,
    /// The program that made it.
    pub client: String,
    pub user: String,
    /// The summaries of the jobs that the change has begun or advanced, such as why it is a revert.
    pub note: String,
    /// The configuration's digest after the change; empty in journals of older releases.
    digest: String,
    /// Turns the configuration after the change into the one before it.
    reverse_patch: Element,
    /// The length of `reverse_patch` as text, in bytes.
    size: usize,
}

impl Change {
    /// Whether a program made it by itself, as it may do at any rate.
    fn is_routine(&self) -> bool {
        matches!(Author::of(&self.client), Author::Agent | Author::Controller)
    }
}

/// Why a change cannot be retrieved.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LookupError {
    /// The change is not in the journal.
    Unknown,
    /// The journal has not caught up with the current document yet.
    Behind,
    /// A reverse patch does not apply.
    Broken,
}

/// The changes, oldest first.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Journal {
    changes: VecDeque<Change>,
    /// The latest version that the journal covers.
    up_to: CibVersion,
}

/// A change with the configurations before and after it.
pub struct Step<'a> {
    pub change: &'a Change,
    pub before: Element,
    pub after: Element,
}

/// Iterates backwards from the current document. Stops at a patch that does not apply.
pub struct Walk<'a> {
    changes: std::iter::Rev<std::collections::vec_deque::Iter<'a, Change>>,
    after: Element,
}

impl<'a> Iterator for Walk<'a> {
    type Item = Step<'a>;

    fn next(&mut self) -> Option<Step<'a>> {
        let change = self.changes.next()?;
        let before = patch::apply(&self.after, &change.reverse_patch).ok()?;
        let after = std::mem::replace(&mut self.after, before.clone());
        Some(Step { change, before, after })
    }
}

/// The configuration without version counters, since a patch to an older version is rejected.
fn unversioned(cib: &Element) -> Element {
    let mut unversioned = Element::new("cib");
    if let Some(schema) = cib.get("validate-with") {
        unversioned.set("validate-with", schema);
    }
    unversioned
        .push(cib.child("configuration").cloned().unwrap_or_else(|| Element::new("configuration")));
    unversioned
}

fn same_epoch(one: CibVersion, other: CibVersion) -> bool {
    (one.admin_epoch, one.epoch) == (other.admin_epoch, other.epoch)
}

fn reverse_patch(before: &Element, after: &Element) -> Option<Element> {
    let mut patch = diff::diff(after, before)?;
    patch.retain_children(|child| child.name() != "version");
    hide_secrets(&mut patch);
    Some(patch)
}

/// Replaces passwords with [`HIDDEN`].
fn hide_secrets(element: &mut Element) {
    if element.name() == "nvpair"
        && element.get("name").is_some_and(is_secret)
        && element.has("value")
    {
        element.set("value", HIDDEN);
    }
    let names_secret = element.child("change-result").is_some_and(|result| {
        result.children().any(|child| child.get("name").is_some_and(is_secret))
    });
    if names_secret && let Some(list) = element.child_mut("change-list") {
        for change in list.children_mut().filter(|change| change.get("name") == Some("value")) {
            if change.has("value") {
                change.set("value", HIDDEN);
            }
        }
    }
    element.children_mut().for_each(hide_secrets);
}

impl Journal {
    /// Records the change from `before` to `now`. Returns whether the journal needs saving.
    pub fn record(&mut self, before: &Element, now: &Element) -> bool {
        let version = CibVersion { num_updates: 0, ..CibVersion::of(now) };
        let was_up_to = std::mem::replace(&mut self.up_to, version);
        let is_same = before.get("validate-with") == now.get("validate-with")
            && !diff::configuration_changed(before, now);
        if is_same {
            return was_up_to != version;
        }
        let after = unversioned(now);
        let Some(reverse_patch) = reverse_patch(&unversioned(before), &after) else { return true };
        let text = |name: &str| now.get(name).unwrap_or_default().to_owned();
        let advanced = jobs::changed(before, now).filter_map(|id| jobs::record(now, id));
        let epoch_has_change =
            self.changes.back().is_some_and(|last| same_epoch(last.version, version));
        self.changes.push_back(Change {
            version: if epoch_has_change { CibVersion::of(now) } else { version },
            digest: digest::v2(&after),
            written: text("cib-last-written"),
            origin: text("update-origin"),
            client: text("update-client"),
            user: text("update-user"),
            note: Vec::from_iter(advanced.filter_map(|it| jobs::value(it, jobs::SUMMARY)))
                .join(" "),
            size: reverse_patch.to_text().len(),
            reverse_patch,
        });
        self.trim(&after);
        true
    }

    fn size(&self) -> usize {
        self.changes.iter().map(|change| change.size).sum()
    }

    fn trim(&mut self, now: &Element) {
        // A merge reconstructs the configurations, so it waits until there is enough to merge.
        if self.mergeable(ROUTINE_KEPT).count() >= ROUTINE_KEPT {
            self.merge_routine(now, ROUTINE_KEPT);
        }
        if self.size() > TEXT_MAX {
            self.merge_routine(now, 1);
        }
        let mut size = self.size();
        let mut count = self.changes.iter().filter(|change| !change.is_routine()).count();
        while count > CHANGES_MAX || size > TEXT_MAX {
            let Some(oldest) = self.changes.pop_front() else { return };
            size -= oldest.size;
            count -= usize::from(!oldest.is_routine());
        }
    }

    /// The positions of the routine changes that another one follows, before the latest `kept`.
    fn mergeable(&self, kept: usize) -> impl Iterator<Item = usize> {
        let is_routine = |at: usize| self.changes[at].is_routine();
        let end = self.changes.len().saturating_sub(kept + 1);
        (0..end).filter(move |at| is_routine(*at) && is_routine(at + 1))
    }

    /// Merges each series of routine changes into its last one. They cannot be dropped, because
    /// each patch applies to the result of the next.
    fn merge_routine(&mut self, now: &Element, kept: usize) {
        let Some(first) = self.mergeable(kept).next() else { return };
        let mut walk = Walk { changes: self.changes.iter().rev(), after: now.clone() }
            .take(self.changes.len() - first)
            .enumerate()
            .peekable();
        let (mut merged, mut walked) = (Vec::new(), 0);
        while let Some((age, Step { change, mut before, after })) = walk.next() {
            let (mut change, is_merged) = (change.clone(), age >= kept && change.is_routine());
            walked = age + 1;
            while let Some((age, older)) = walk.next_if(|it| is_merged && it.1.change.is_routine())
            {
                (before, walked) = (older.before, age + 1);
            }
            if walked > age + 1 {
                let Some(patch) = reverse_patch(&before, &after) else { continue };
                (change.size, change.reverse_patch) = (patch.to_text().len(), patch);
                change.note = MERGED.into();
            }
            merged.push(change);
        }
        // The changes before a patch that does not apply are of no use, and would never be merged.
        let is_broken = walked < self.changes.len() - first;
        self.changes.truncate(if is_broken { 0 } else { first });
        self.changes.extend(merged.into_iter().rev());
    }

    /// Drops the changes that are newer than `cib`, which was loaded from disk. Returns `None` if
    /// the document is newer than the journal, which would leave a gap.
    pub fn truncate_to(mut self, cib: &Element) -> Option<Journal> {
        let version = CibVersion { num_updates: 0, ..CibVersion::of(cib) };
        if version > self.up_to {
            return None;
        }
        let digest = digest::v2(&unversioned(cib));
        let is_later = |last: &Change| {
            last.version > version && !(same_epoch(last.version, version) && last.digest == digest)
        };
        while self.changes.back().is_some_and(is_later) {
            self.changes.pop_back();
        }
        self.up_to = version;
        Some(self)
    }

    /// The changes, newest first.
    pub fn changes(&self) -> impl Iterator<Item = &Change> {
        self.changes.iter().rev()
    }

    /// The latest change that created or edited the element with this id.
    pub fn last_change_of(&self, id: &str) -> Option<&Change> {
        let step = format!("[@id='{id}']");
        self.changes()
            .find(|change| patch::changes(&change.reverse_patch).any(|it| it.path.contains(&step)))
    }

    /// Whether the journal ends with this document's latest change. May also be false after a
    /// change that the journal does not record.
    pub fn ends_with_change_of(&self, cib: &Element) -> bool {
        let is_last =
            |last: &Change| last.digest.is_empty() || last.digest == digest::v2(&unversioned(cib));
        self.covers_epoch_of(cib) && self.changes.back().is_none_or(is_last)
    }

    /// Whether the journal has reached this document's epoch.
    pub fn covers_epoch_of(&self, cib: &Element) -> bool {
        let version = CibVersion::of(cib);
        (self.up_to.admin_epoch, self.up_to.epoch) == (version.admin_epoch, version.epoch)
    }

    /// Iterates over the changes, newest first, reconstructing each configuration from `now`.
    ///
    /// # Errors
    /// [`LookupError::Behind`].
    pub fn walk(&self, now: &Element) -> Result<Walk<'_>, LookupError> {
        if !self.covers_epoch_of(now) {
            return Err(LookupError::Behind);
        }
        Ok(Walk { changes: self.changes.iter().rev(), after: unversioned(now) })
    }

    /// The configuration before a change and after it.
    ///
    /// # Errors
    /// See [`LookupError`].
    pub fn before_and_after(
        &self,
        now: &Element,
        version: CibVersion,
    ) -> Result<(Element, Element), LookupError> {
        let is_recorded = self.changes.iter().any(|change| change.version == version);
        let step = self.walk(now)?.find(|step| step.change.version == version);
        match step {
            Some(step) => Ok((step.before, step.after)),
            None if is_recorded => Err(LookupError::Broken),
            None => Err(LookupError::Unknown),
        }
    }

    /// Parses the output of [`Journal::to_xml`]. An invalid entry is dropped with all older ones.
    pub fn read(xml: &Element) -> Journal {
        let mut changes = VecDeque::new();
        let all: Vec<&Element> = xml.children_named("change").collect();
        for element in all.into_iter().rev() {
            let Some(reverse_patch) = element.child("diff") else {
                break;
            };
            let text = |name: &str| element.get(name).unwrap_or_default().to_owned();
            changes.push_front(Change {
                version: CibVersion::of(element),
                written: text("written"),
                origin: text("origin"),
                client: text("client"),
                user: text("user"),
                note: text("note"),
                digest: text("digest"),
                size: reverse_patch.to_text().len(),
                reverse_patch: reverse_patch.clone(),
            });
        }
        Journal { changes, up_to: CibVersion::of(xml) }
    }

    /// The on-disk format.
    pub fn to_xml(&self) -> Element {
        let versioned = |name: &str, version: CibVersion| {
            let mut element = Element::new(name)
                .with("admin_epoch", version.admin_epoch.to_string())
                .with("epoch", version.epoch.to_string());
            if version.num_updates > 0 {
                element.set("num_updates", version.num_updates.to_string());
            }
            element
        };
        let mut xml = versioned("changes", self.up_to);
        for change in &self.changes {
            xml.push(
                versioned("change", change.version)
                    .with("written", change.written.as_str())
                    .with("origin", change.origin.as_str())
                    .with("client", change.client.as_str())
                    .with("user", change.user.as_str())
                    .with("note", change.note.as_str())
                    .with("digest", change.digest.as_str())
                    .with_child(change.reverse_patch.clone()),
            );
        }
        xml
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(epoch: u32, configuration: &str) -> Element {
        let text = format!(
            "<cib admin_epoch='0' epoch='{epoch}' num_updates='7' update-client='crm' \
             update-user='root' update-origin='n1' cib-last-written='then'><configuration>\
             {configuration}</configuration><status/></cib>"
        );
        xml::parse(&text).unwrap()
    }

    fn pair(name: &str, value: &str) -> String {
        format!("<crm_config><nvpair id='{name}' name='{name}' value='{value}'/></crm_config>")
    }

    #[test]
    fn earlier_configurations_are_reconstructed() {
        let states = [cib(1, ""), cib(2, &pair("a", "1")), cib(3, &pair("a", "2")), cib(5, "")];
        let mut journal = Journal::default();
        for two in states.windows(2) {
            assert!(journal.record(&two[0], &two[1]));
        }
        let now = cib(6, "");
        assert!(journal.record(&states[3], &now), "only the version is new");
        assert!(!journal.record(&now, &now));
        let journal = Journal::read(&journal.to_xml());
        let versions: Vec<i64> = journal.changes().map(|change| change.version.epoch).collect();
        assert_eq!(versions, [5, 3, 2]);
        let first = journal.changes().next().unwrap();
        assert_eq!((first.client.as_str(), first.user.as_str()), ("crm", "root"));
        for at in 1..4 {
            let version = CibVersion { num_updates: 0, ..CibVersion::of(&states[at]) };
            let (before, after) = journal
                .before_and_after(&now, version)
                .unwrap_or_else(|missing| panic!("{at}: {missing:?}"));
            let configuration = |cib: &Element| cib.child("configuration").unwrap().to_text();
            assert_eq!(configuration(&before), configuration(&states[at - 1]), "{at}");
            assert_eq!(configuration(&after), configuration(&states[at]), "{at}");
        }
        assert_eq!(
            journal.before_and_after(&now, CibVersion::default()),
            Err(LookupError::Unknown)
        );
        let older = journal.clone().truncate_to(&states[2]).unwrap();
        assert_eq!(older.changes().next().unwrap().version.epoch, 3);
        assert!(
            older.before_and_after(&states[2], older.changes().next().unwrap().version).is_ok()
        );
        assert_eq!(older.truncate_to(&now), None);
        assert_eq!(
            journal.before_and_after(&cib(7, ""), CibVersion::default()),
            Err(LookupError::Behind)
        );
    }

    #[test]
    fn changes_within_one_epoch_are_distinct() {
        let at = |num_updates: u32, text: &str| {
            let mut cib = cib(4, text);
            cib.set("num_updates", num_updates.to_string());
            cib
        };
        let states = [cib(3, ""), at(0, &pair("a", "1")), at(5, &pair("a", "2")), at(9, "")];
        let mut journal = Journal::default();
        for two in states.windows(2) {
            assert!(!journal.ends_with_change_of(&two[1]));
            assert!(journal.record(&two[0], &two[1]));
            assert!(journal.ends_with_change_of(&two[1]));
        }
        let journal = Journal::read(&journal.to_xml());
        let versions: Vec<[i64; 3]> =
            journal.changes().map(|change| change.version.fields()).collect();
        assert_eq!(versions, [[0, 4, 9], [0, 4, 5], [0, 4, 0]]);
        for (change, state) in journal.changes().zip(states.iter().rev()) {
            let (_, after) = journal.before_and_after(&states[3], change.version).unwrap();
            assert_eq!(after.child("configuration"), state.child("configuration"));
        }
        // `num_updates` is 0 on disk, so the last change is identified by content.
        let mut loaded = states[2].clone();
        loaded.set("num_updates", "0");
        assert_eq!(journal.truncate_to(&loaded).unwrap().changes().count(), 2);
    }

    #[test]
    fn passwords_are_not_kept() {
        let states = [pair("password", "hunter1"), pair("password", "hunter2"), String::new()];
        let mut journal = Journal::default();
        for (at, two) in states.windows(2).enumerate() {
            let epoch = u32::try_from(at).unwrap();
            journal.record(&cib(epoch, &two[0]), &cib(epoch + 1, &two[1]));
        }
        let text = journal.to_xml().to_text();
        assert!(!text.contains("hunter"), "{text}");
        assert!(text.contains(HIDDEN), "{text}");
    }

    /// `writes` changes of agents follow each of an administrator.
    fn with_agents(rounds: u32, writes: u32, padding: usize) -> (Journal, Element) {
        let (mut journal, mut now) = (Journal::default(), cib(0, ""));
        for n in 0..rounds * (writes + 1) {
            let options = pair("a", &(n / (writes + 1)).to_string());
            let value = format!("{n}{}", "x".repeat(padding));
            let mut new = cib(n + 1, &format!("{options}<nodes id='{n}' a='{value}'/>"));
            if n % (writes + 1) > 0 {
                new.set("update-client", format!("crm_attribute@r{}", n % 2));
            }
            journal.record(&now, &new);
            now = new;
        }
        (Journal::read(&journal.to_xml()), now)
    }

    #[test]
    fn agents_do_not_push_out_other_changes() {
        for (rounds, writes, padding) in [(2, 1100, 0), (500, 3, 0), (2, 150, 50_000)] {
            let (journal, now) = with_agents(rounds, writes, padding);
            let steps = Vec::from_iter(journal.walk(&now).unwrap());
            assert!(steps.len() <= 2 * (rounds as usize + ROUTINE_KEPT), "{}", steps.len());
            assert_eq!(steps[0].change.version.epoch, CibVersion::of(&now).epoch);
            let manual = Vec::from_iter(steps.iter().filter(|it| it.change.client == "crm"));
            assert_eq!(manual.len(), rounds as usize);
            for (step, round) in manual.iter().zip((0..rounds).rev()) {
                let id =
                    |cib: &Element| cib.at(&["configuration", "nodes"])?.id()?.parse::<u32>().ok();
                let n = round * (writes + 1);
                assert_eq!((id(&step.before), id(&step.after)), (n.checked_sub(1), Some(n)));
            }
        }
        let (journal, _) = with_agents(510, 1, 0);
        assert_eq!(journal.changes().filter(|it| it.client == "crm").count(), CHANGES_MAX);
    }

    #[test]
    fn journal_size_is_bounded() {
        let mut journal = Journal::default();
        for epoch in 0..100 {
            let value = |epoch: u32| pair("a", &format!("{epoch}{}", "x".repeat(50_000)));
            journal.record(&cib(epoch, &value(epoch)), &cib(epoch + 1, &value(epoch + 1)));
        }
        assert!(journal.changes().count() < 50);
        assert!(journal.to_xml().to_text().len() < 2 * TEXT_MAX);
    }
}

//! Undoes configuration changes recorded in the change journal ([`cib::journal`]).

use base::author::Author;
use base::secrets::HIDDEN;
use cib::CibVersion;
use cib::journal::{Journal, LookupError, Step};
use xml::Element;

use crate::change::{self, CibStore, CommitError};
use crate::review::Force;
use crate::stop_marks;

/// Why an undo failed. The configuration is unchanged.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum UndoError {
    /// The change is too old or never existed.
    #[error("there is no change {}: `quorate changes` lists the recorded changes", number(*.0))]
    Unknown(CibVersion),
    /// The journal has a gap because this node was offline, or is unreadable.
    #[error("this node has no record of the state before change {}: run the command on a node \
             that was online at that time", number(*.0))]
    JournalGap(CibVersion),
    /// The latest change is not in the journal yet.
    #[error("the latest change is not in the journal yet: try again in a few seconds")]
    JournalBehind,
    /// A later change conflicts, or the cluster rejected the patch.
    #[error(transparent)]
    Commit(#[from] CommitError),
}

/// The change number shown to users: `[ADMIN_EPOCH.]EPOCH[+NUM_UPDATES]`.
pub fn number(version: CibVersion) -> String {
    let mut number = match version.admin_epoch {
        0 => version.epoch.to_string(),
        admin_epoch => format!("{admin_epoch}.{}", version.epoch),
    };
    if version.num_updates > 0 {
        number.push_str(&format!("+{}", version.num_updates));
    }
    number
}

/// Parses a change [`number`].
pub fn version_of(number: &str) -> Option<CibVersion> {
    let (number, num_updates) = match number.split_once('+') {
        Some((number, updates)) => (number, updates.parse().ok()?),
        None => (number, 0),
    };
    let (admin_epoch, epoch) = match number.split_once('.') {
        Some((admin_epoch, epoch)) => (admin_epoch.parse().ok()?, epoch),
        None => (0, number),
    };
    Some(CibVersion { admin_epoch, epoch: epoch.parse().ok()?, num_updates })
}

/// Whether a change by this client was made by an administrator.
pub fn is_manual(client: &str) -> bool {
    Author::of(client) == Author::Administrator
}

pub fn last_manual_change(journal: &Journal) -> Option<CibVersion> {
    journal.changes().find(|change| is_manual(&change.client)).map(|change| change.version)
}

/// The configuration before and after a change, as its administrator meant it: without the
/// [marks](stop_marks) of a job. A change that only began to stop resources stands for the one
/// that its job has then committed.
pub fn before_and_after(
    journal: &Journal,
    now: &Element,
    version: CibVersion,
) -> Result<(Element, Element), UndoError> {
    let (before, after) =
        journal.before_and_after(now, version).map_err(|missing| match missing {
            LookupError::Unknown => UndoError::Unknown(version),
            LookupError::Broken => UndoError::JournalGap(version),
            LookupError::Behind => UndoError::JournalBehind,
        })?;
    let plain = |before, after| (stop_marks::without(before), stop_marks::without(after));
    let (earlier, mut marked) = (stop_marks::of(&before), stop_marks::of(&after));
    marked.retain(|id| !earlier.contains(id));
    let (old, new) = plain(&before, &after);
    let [was, is] = [&old, &new].map(status::jobs::without);
    if marked.is_empty() || !cib::diff::same(&was, &is) {
        return Ok((old, new));
    }
    let ends_stops = |step: &Step<'_>| {
        let edits = |id: &String| step.before.find_id(id) != step.after.find_id(id);
        let left = stop_marks::of(&step.after);
        marked.iter().any(|id| !left.contains(id) || !is_manual(&step.change.client) && edits(id))
    };
    let later =
        journal.walk(now).into_iter().flatten().take_while(|it| it.change.version != version);
    Ok(match later.filter(ends_stops).last() {
        Some(step) if !is_manual(&step.change.client) => plain(&step.before, &step.after),
        // An administrator has ended the stops, so nothing is left to undo.
        Some(_) => (old, new),
        // Without its marks, the job ends.
        None => (before, after),
    })
}

/// Undoes a change while preserving later ones. Returns a message for each value that could not be
/// restored.
pub fn undo(
    store: &mut dyn CibStore,
    journal: &Journal,
    version: CibVersion,
    force: Force,
) -> Result<Vec<String>, UndoError> {
    let now = store.read().map_err(CommitError::Refused)?;
    let (mut before, after) = before_and_after(journal, &now, version)?;
    status::jobs::keep(&after, &mut before);
    let mut not_restored = Vec::new();
    keep_passwords(&mut before, &after, &mut not_restored);
    change::commit_reviewed(store, &after, &before, force.into())?;
    Ok(not_restored)
}

/// Replaces the password placeholders in `before`, because the journal stores no old passwords. A
/// pair gets its value from `after`, or is removed if `after` lacks it. `not_restored` receives a
/// message for each.
fn keep_passwords(before: &mut Element, after: &Element, not_restored: &mut Vec<String>) {
    before.retain_children(|pair| {
        let is_lost = pair.name() == "nvpair" && pair.get("value") == Some(HIDDEN);
        let is_there = || after.find_id(pair.id().unwrap_or_default()).is_some();
        let is_dropped = is_lost && !is_there();
        if is_dropped {
            let name = pair.get("name").unwrap_or_default();
            not_restored
                .push(format!("`{name}` has to be set again: old passwords are not stored"));
        }
        !is_dropped
    });
    for child in before.children_mut() {
        if child.name() == "nvpair" && child.get("value") == Some(HIDDEN) {
            let present = after.descendants().find(|other| other.id() == child.id());
            let value = present.and_then(|pair| pair.get("value")).filter(|value| *value != HIDDEN);
            if let Some(value) = value.map(str::to_owned) {
                child.set("value", value);
                let name = child.get("name").unwrap_or_default();
                not_restored.push(format!(
                    "`{name}` was not reverted: old passwords are not stored. Set the old value \
                     yourself if you need it"
                ));
            }
        }
        keep_passwords(child, after, not_restored);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::change::PatchError;
    use cib::patch;

    fn describe(before: &Element, after: &Element) -> Vec<String> {
        crate::describe::describe(before, after, &status::secrets::Secrets::default())
    }

    struct MemoryStore {
        cib: Element,
        journal: Journal,
    }

    impl CibStore for MemoryStore {
        fn read(&mut self) -> Result<Element, String> {
            Ok(self.cib.clone())
        }

        fn patch(&mut self, patch: &Element) -> Result<(), PatchError> {
            let mut new =
                patch::apply(&self.cib, patch).map_err(|rc| PatchError::Other(rc.to_string()))?;
            // The CIB manager increments the epoch for every configuration change.
            new.set("epoch", (CibVersion::of(&self.cib).epoch + 1).to_string());
            self.record_and_replace(new);
            Ok(())
        }
    }

    impl MemoryStore {
        fn new(resources: &str) -> MemoryStore {
            let text = format!(
                "<cib admin_epoch='0' epoch='1' num_updates='0' validate-with='pacemaker-3.9' \
                 crm_feature_set='3.16.1'><configuration><crm_config/><nodes/><resources>{resources}\
                 </resources><constraints/></configuration><status/></cib>"
            );
            MemoryStore { cib: xml::parse(&text).unwrap(), journal: Journal::default() }
        }

        fn record_and_replace(&mut self, new: Element) {
            self.journal.record(&self.cib, &new);
            self.cib = new;
        }

        /// Replaces the resources section and increments the epoch.
        fn change(&mut self, resources: &str) -> CibVersion {
            let mut new = self.cib.clone();
            let epoch = CibVersion::of(&new).epoch + 1;
            new.set("epoch", epoch.to_string());
            let resources = xml::parse(&format!("<resources>{resources}</resources>")).unwrap();
            *new.at_mut(&["configuration", "resources"]).unwrap() = resources;
            self.record_and_replace(new);
            CibVersion::of(&self.cib)
        }

        fn resources(&self) -> String {
            let configuration = self.cib.child("configuration").unwrap();
            configuration.child("resources").unwrap().to_text()
        }
    }

    fn dummy(id: &str, value: &str) -> String {
        format!(
            "<primitive id='{id}' class='ocf' provider='heartbeat' type='Dummy'>\
             <instance_attributes id='{id}-i'><nvpair id='{id}-v' name='fake' value='{value}'/>\
             <nvpair id='{id}-p' name='password' value='secret{value}'/></instance_attributes>\
             </primitive>"
        )
    }

    #[test]
    fn undo_preserves_later_changes() {
        let mut cluster = MemoryStore::new(&dummy("a", "1"));
        let second = cluster.change(&(dummy("a", "1") + &dummy("b", "1")));
        let third = cluster.change(&(dummy("a", "2") + &dummy("b", "1")));
        let journal = cluster.journal.clone();
        assert_eq!(undo(&mut cluster, &journal, second, Force::No), Ok(Vec::new()));
        let all = cluster.resources();
        assert!(!all.contains("id=\"b\"") && all.contains("value=\"2\""), "{all}");
        let journal = cluster.journal.clone();
        let not_restored = undo(&mut cluster, &journal, third, Force::No).unwrap();
        let expected = "`password` was not reverted: old passwords are not stored. Set the old \
                        value yourself if you need it";
        assert_eq!(not_restored, [expected]);
        let all = cluster.resources();
        assert!(all.contains("value=\"1\"") && all.contains("secret2"), "{all}");
        let unknown = CibVersion { epoch: 77, ..CibVersion::default() };
        let journal = cluster.journal.clone();
        let error = undo(&mut cluster, &journal, unknown, Force::No).unwrap_err();
        assert_eq!(error, UndoError::Unknown(unknown));
        assert!(error.to_string().starts_with("there is no change 77:"), "{error}");
    }

    #[test]
    fn conflicting_later_changes_prevent_undo() {
        let mut cluster = MemoryStore::new(&dummy("a", "1"));
        let second = cluster.change(&dummy("a", "2"));
        cluster.change(&dummy("a", "3"));
        let (journal, before) = (cluster.journal.clone(), cluster.cib.clone());
        let error = undo(&mut cluster, &journal, second, Force::No).unwrap_err();
        assert!(matches!(error, UndoError::Commit(CommitError::Conflicts(_))), "{error:?}");
        assert_eq!(cluster.cib, before);
    }

    #[test]
    fn descriptions_mask_passwords() {
        let mut cluster = MemoryStore::new(&dummy("a", "1"));
        cluster.change(&(dummy("a", "2") + &dummy("b", "1")));
        cluster.change(&dummy("b", "1"));
        let descriptions: Vec<Vec<String>> = cluster
            .journal
            .walk(&cluster.cib)
            .unwrap()
            .map(|step| describe(&step.before, &step.after))
            .collect();
        assert_eq!(
            descriptions,
            [vec!["- primitive a"], vec!["  a: fake=2 (was 1)", "+ primitive b"]]
        );
        cluster.change(&dummy("b", "2"));
        let step = cluster.journal.walk(&cluster.cib).unwrap().next().unwrap();
        let password = "  b: password=****** (was ******)";
        assert_eq!(describe(&step.before, &step.after), ["  b: fake=2 (was 1)", password]);
    }

    #[test]
    fn changes_by_controllers_and_agents_are_not_manual() {
        let mut cluster = MemoryStore::new("");
        assert_eq!(last_manual_change(&cluster.journal), None);
        let mine = cluster.change(&dummy("a", "1"));
        for (n, client) in ["crmd", "crm_attribute@db"].iter().enumerate() {
            cluster.cib.set("update-client", *client);
            cluster.change(&dummy("a", &n.to_string()));
            assert_eq!(last_manual_change(&cluster.journal), Some(mine), "{client}");
        }
    }

    #[test]
    fn values_are_escaped_and_truncated() {
        let forged = "x\n999  Wed Dec 23 03:00:00 2026  crm by alice on n9";
        let long = "y".repeat(100_000);
        let mut cluster = MemoryStore::new(&dummy("a", "1"));
        for value in [forged, &long, &(long.clone() + "z")] {
            cluster.change(&dummy("a", value).replace('\n', "&#10;"));
        }
        for step in cluster.journal.walk(&cluster.cib).unwrap() {
            let summary = crate::describe::summarize(
                &step.before,
                &step.after,
                &status::secrets::Secrets::default(),
            );
            assert!(summary.iter().any(|line| line.contains("a: fake=")), "{summary:?}");
            assert!(
                summary.iter().all(|line| !line.contains('\n') && line.len() < 1000),
                "{summary:?}"
            );
        }
    }

    #[test]
    fn change_numbers_round_trip() {
        for (word, fields) in [("42", [0, 42, 0]), ("1.7", [1, 7, 0]), ("42+3", [0, 42, 3])] {
            let version = version_of(word).unwrap();
            assert_eq!((version.fields(), number(version).as_str()), (fields, word));
        }
        for word in ["", "x", "1.", ".1", "1.2.3", "-", "1+", "+1"] {
            assert_eq!(version_of(word), None, "{word}");
        }
    }
}

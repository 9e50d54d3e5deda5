//! Measures for how long each job has been in its stage.
//!
//! A stored time comes from the clock of the node that wrote it, which may be wrong. So it only
//! identifies the stage, and each node measures on its monotonic clock from when it first saw that.

use std::fs::{self, File, Permissions};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use status::jobs::Job;
use status::jobs::turn::Turn;
use status::model::{Model, Time};
use xml::Element;

/// One stage of a job, and when this node first found it in the CIB.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Sighting {
    /// A digest of the stage. Two clocks can give successive stages the same time.
    id: u64,
    stored: Time,
    /// When it was first seen, on the monotonic clock.
    at_ms: u64,
}

/// The stages that a node has seen.
#[derive(Clone, Debug, Default)]
pub struct Ages {
    sightings: Vec<Sighting>,
    now_ms: u64,
}

fn times_in(value: &Value) -> Vec<Time> {
    match value {
        Value::String(text) => Vec::from_iter(text.parse().ok()),
        Value::Array(all) => all.iter().flat_map(times_in).collect(),
        Value::Object(all) => all.values().flat_map(times_in).collect(),
        _ => Vec::new(),
    }
}

/// The id and the stored time of everything that a job can measure from.
fn stages(cib: &Element, model: &Model) -> Vec<(u64, Time)> {
    let mut all = Vec::new();
    let mut add = |stage: &str, times: Vec<Time>| {
        let mut hasher = DefaultHasher::new();
        stage.hash(&mut hasher);
        all.extend(times.into_iter().map(|it| (hasher.finish(), it)));
    };
    // A digest of the state would let a reader of the file test guesses of its passwords.
    for (_, summary, state) in status::jobs::states(cib).filter(|it| it.0 != Turn::NAME) {
        add(summary, times_in(&serde_json::from_str(state).unwrap_or_default()));
    }
    // A turn is also stored again within a stage.
    if let Ok(Some(it)) = Turn::of(cib) {
        add(&format!("{} {:?}", it.node, it.stage), vec![it.stage_since]);
        add(&it.node, Vec::from_iter(it.reconnected));
    }
    let failures = model.resources.iter().flat_map(|it| &it.failures);
    for it in failures.filter(|_| status::jobs::has_any(cib)) {
        add(&format!("{} {}", it.resource, it.node), Vec::from_iter(it.at));
    }
    all
}

impl Ages {
    /// Returns whether the stages have changed.
    pub(crate) fn observe(&mut self, now: base::Time, cib: &Element, model: &Model) -> bool {
        self.now_ms = now.as_millis();
        let sighting = |(id, stored)| {
            let known = self.sightings.iter().find(|it| (it.id, it.stored) == (id, stored));
            Sighting { id, stored, at_ms: known.map_or(self.now_ms, |it| it.at_ms) }
        };
        let sightings = Vec::from_iter(stages(cib, model).into_iter().map(sighting));
        std::mem::replace(&mut self.sightings, sightings) != self.sightings
    }

    /// `None` for a time that was not observed: one of this process, or one in a file.
    pub(crate) fn of(&self, stored: Time) -> Option<Duration> {
        let last =
            self.sightings.iter().filter(|it| it.stored == stored).map(|it| it.at_ms).max()?;
        Some(Duration::from_millis(self.now_ms.saturating_sub(last)))
    }

    /// What this node's worker has seen. Without it, a command would take a stage that is stuck for
    /// one that has just begun.
    pub(crate) fn load() -> Ages {
        let stored = fs::read(path()).ok().and_then(|it| serde_json::from_slice(&it).ok());
        Ages { sightings: stored.unwrap_or_default(), now_ms: 0 }
    }

    pub(crate) fn store(&self) {
        // Without the file, a command measures from its own start.
        let _ = serde_json::to_vec(&self.sightings).map(|bytes| replace(&path(), &bytes));
    }
}

/// The folder belongs to `hacluster`, so root must not write through a link in it. The folder's mode
/// limits the readers to the group `haclient`.
fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let new = path.with_extension("new");
    // It exists only if a writer was killed.
    let _ = fs::remove_file(&new);
    let mut file = File::create_new(&new)?;
    file.set_permissions(Permissions::from_mode(0o644))?;
    file.write_all(bytes)?;
    fs::rename(new, path)
}

/// A boot clears its folder, and restarts the monotonic clock.
fn path() -> PathBuf {
    base::paths::CRM_RUN.path().join("job-stages")
}

#[cfg(test)]
mod tests {
    use status::jobs::turn::Stage;

    use super::*;
    use crate::fixture::{empty, snapshot};

    #[test]
    fn a_deadline_counts_from_when_it_is_first_seen() {
        let job = r#"{"constraints":[],"deadline":"2001-01-01T00:00:00.000Z"}"#;
        let job: crate::jobs::relocation::Relocation = serde_json::from_str(job).unwrap();
        let (mut cib, mut ages) = (empty(), Ages::default());
        job.store(&mut cib);
        let waits = [0, 3599, 3600].map(|second| {
            let mut snapshot = snapshot(&cib);
            snapshot.observe_ages(&mut ages, base::Time::from_millis(second * 1000));
            matches!(job.next(&snapshot), crate::jobs::Step::Wait(_))
        });
        assert_eq!(waits, [true, true, false]);
    }

    #[test]
    fn a_link_in_place_of_the_file_is_not_followed() {
        let folder = tempfile::tempdir().unwrap();
        let [target, path] = ["target", "stages"].map(|name| folder.path().join(name));
        fs::write(&target, "kept").unwrap();
        for link in [path.clone(), path.with_extension("new")] {
            std::os::unix::fs::symlink(&target, link).unwrap();
        }
        replace(&path, b"[]").unwrap();
        assert_eq!([target, path].map(|it| fs::read_to_string(it).unwrap()), ["kept", "[]"]);
    }

    #[test]
    fn a_stage_begins_when_it_is_first_seen() {
        let mut ages = Ages::default();
        let mut is_stuck = |stage: Stage, second: u64| {
            let turn = Turn { timeout_s: 60, ..Turn::default() }.at(stage, Time::from_s(5));
            let mut cib = empty();
            turn.store(&mut cib);
            let mut snapshot = snapshot(&cib);
            snapshot.observe_ages(&mut ages, base::Time::from_millis(second * 1000));
            snapshot.is_stuck(&turn)
        };
        assert_eq!([100, 160, 161].map(|it| is_stuck(Stage::Draining, it)), [false, false, true]);
        assert_eq!([162, 223].map(|it| is_stuck(Stage::Working, it)), [false, true]);
    }
}

//! Reads the events that follow a commit.

use std::time::{Duration, Instant};

use admin::history::timeline;
use admin::source::{CibLocation, OpenMode};
use events::{EventId, Filter, Journal, Kind};
use status::model::Failure;

use super::{Announced, Comparison};
use crate::jobs::{QUIET, Watch};
use crate::{ClusterSnapshot, TOOL};

/// The CIB records a new quorum a moment after the engine has it.
const QUORUM_RECORDING_TIME: Duration = Duration::from_secs(3);

/// Create it just before the commit.
pub struct Reader {
    announced: Announced,
    /// The latest event before the commit, or why the journal cannot be read.
    after: Result<Option<EventId>, String>,
    /// Without the journal, the CIB still shows failed actions. These were there before the commit.
    earlier: Option<(CibLocation, Vec<Failure>)>,
}

fn recorded_failures(location: &CibLocation) -> Option<Vec<Failure>> {
    let cib = location.open(TOOL, OpenMode::ReadOnly).and_then(|mut it| it.document()).ok()?;
    let secrets = admin::secrets::of(&[&cib]);
    let resources = ClusterSnapshot::new(cib, None, &secrets).model.resources;
    Some(resources.iter().flat_map(|it| it.failures.iter().cloned()).collect())
}

impl Reader {
    pub fn begin(location: &CibLocation, announced: Announced) -> Reader {
        let after = match location.is_local().then(|| Journal::local().tail(1)) {
            Some(Ok(mut last)) => Ok(last.pop().map(|it| it.event.id)),
            // Members of `haclient` read it through the CIB manager.
            Some(Err(_)) => {
                timeline::read(&Filter::default()).map(|it| it.events.last().map(|it| it.id))
            }
            None => Err("only the cluster nodes have the journal of events".into()),
        };
        let is_needed = after.is_err() && !announced.is_empty();
        let earlier = is_needed.then(|| recorded_failures(location)).flatten();
        Reader { announced, after, earlier: earlier.map(|all| (location.clone(), all)) }
    }

    fn failures_in_cib(&self) -> Option<Vec<String>> {
        let (location, earlier) = self.earlier.as_ref()?;
        let is_same = |one: &Failure, other: &Failure| {
            (&one.resource, &one.task, &one.node, one.at)
                == (&other.resource, &other.task, &other.node, other.at)
        };
        let all = recorded_failures(location)?;
        let new = all.iter().filter(|it| !earlier.iter().any(|old| is_same(old, it)));
        let mut found = self.announced.own_failures(new);
        // A group or clone repeats the failures of its members.
        found.sort();
        found.dedup();
        Some(found)
    }

    fn filter(&self) -> Result<Filter, String> {
        let kinds = vec![Kind::Action, Kind::Fencing];
        Ok(Filter { after: self.after.clone()?, kinds, ..Filter::default() })
    }

    /// Whether the plan has no action left. This reads only the local journal.
    pub fn is_done(&self) -> bool {
        let records = self.filter().ok().and_then(|it| Journal::local().read(&it).ok());
        self.announced.is_done(&records.unwrap_or_default())
    }

    /// Waits until the plan's actions are done, or the cluster is idle without them. Returns false
    /// if the cluster has not finished within `limit`, or has no quorum.
    pub fn follow(
        &self,
        watch: &mut Watch,
        limit: Duration,
        waiting: &mut dyn FnMut(&str),
    ) -> crate::error::Result<bool> {
        let began = Instant::now();
        while !self.is_done() && !watch.snapshot.is_idle_for(QUIET) {
            if began.elapsed()
                > if watch.snapshot.model.status.live { limit } else { QUORUM_RECORDING_TIME }
            {
                return Ok(false);
            }
            if watch.snapshot.idle_for.is_none() {
                waiting(&watch.snapshot.activity());
            }
            watch.update()?;
        }
        Ok(true)
    }

    /// Call it when the cluster has reacted.
    pub fn compare(&self) -> Comparison {
        if self.announced.is_empty() && self.after.is_err() {
            return Comparison::default();
        }
        match self.filter().and_then(|it| timeline::read_masked(&it)) {
            Ok(timeline) => self.announced.compare(&timeline),
            Err(why) => Comparison {
                differences: vec![format!(
                    "unknown: whether the cluster has followed the plan ({why})"
                )],
                failures: self.failures_in_cib().unwrap_or_default(),
            },
        }
    }
}

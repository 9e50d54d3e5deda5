//! The times that a resource was down in one incident.

use crate::incident::Downtime;

/// When something went down: not before `earliest`, and not after `latest`.
#[derive(Clone, Copy)]
pub(super) struct Since {
    pub earliest: i64,
    pub latest: i64,
    /// Only `latest` is known.
    is_detection: bool,
}

impl Since {
    pub fn between(earliest: i64, latest: i64) -> Since {
        Since { earliest, latest, is_detection: false }
    }

    pub fn exactly(at: i64) -> Since {
        Since::between(at, at)
    }

    pub fn detection(at: i64) -> Since {
        Since { is_detection: true, ..Since::exactly(at) }
    }

    /// For a node that has reported no failure since `at`.
    pub fn unobserved_from(self, at: Option<i64>) -> Since {
        at.map_or(self, |at| Since::between(at.min(self.earliest), self.latest))
    }

    pub fn not_before(self, at: Option<i64>) -> Since {
        Since { earliest: self.earliest.max(at.unwrap_or(i64::MIN)).min(self.latest), ..self }
    }
}

/// All the times that one resource was down.
#[derive(Default)]
pub(super) struct Outage {
    from: Vec<String>,
    to: Vec<String>,
    /// Set while it is down.
    pub since: Option<Since>,
    /// The beginning and end of each time that is over.
    ended: Vec<(Since, i64)>,
}

impl Outage {
    pub fn new(from: Vec<String>) -> Outage {
        Outage { from, ..Outage::default() }
    }

    pub fn begin(&mut self, since: Since) {
        self.since = Some(since);
        self.to.clear();
    }

    pub fn end(&mut self, node: Option<&str>, now: i64) {
        if let Some(since) = self.since.take() {
            self.ended.push((since, now));
            self.to = Vec::from_iter(node.map(Into::into));
        }
    }

    /// Whether the resource was certainly down at some time from `first` to `last`.
    pub fn overlaps(&self, first: i64, last: i64) -> bool {
        let all = self.ended.iter().copied().chain(self.since.map(|it| (it, i64::MAX)));
        all.into_iter().any(|(since, end)| since.latest <= last && first < end)
    }
}

/// The downtime of a service that is down while any of its `parts` is.
pub(super) fn downtime(name: &str, parts: &[&Outage]) -> Downtime {
    let is_down = parts.iter().any(|it| it.since.is_some());
    let ended = || parts.iter().flat_map(|it| &it.ended);
    let seconds = |begin: fn(&Since) -> i64| {
        let mut all = Vec::from_iter(ended().map(|(since, end)| (begin(since), *end)));
        all.sort_unstable();
        let add = |(sum, counted): (i64, i64), (begin, end): (i64, i64)| {
            (sum + (end - begin.max(counted)).max(0), counted.max(end))
        };
        (!is_down).then(|| all.into_iter().fold((0, i64::MIN), add).0 as f64 / 1000.0)
    };
    let mut all = ended().map(|it| it.0).chain(parts.iter().filter_map(|it| it.since));
    let last = parts.iter().max_by_key(|it| it.ended.last().map(|it| it.1)).filter(|_| !is_down);
    Downtime {
        resource: name.into(),
        from: parts
            .iter()
            .map(|it| &it.from)
            .find(|it| !it.is_empty())
            .cloned()
            .unwrap_or_default(),
        to: last.map(|it| it.to.clone()).unwrap_or_default(),
        down_s: seconds(|it| it.earliest),
        at_least_s: seconds(|it| it.latest),
        from_detection: all.any(|it| it.is_detection),
        down_since: None,
    }
}

//! Records the beginning and the end of problems as events. The journal drops the duplicates that
//! other nodes report.

use std::collections::BTreeMap;

use events::{Draft, What};
use status::problems::Kind;

use crate::model::{Problem, Time};
use crate::snapshot::Snapshot;

#[derive(Default)]
pub(super) struct ProblemEvents {
    /// The problems that have not ended, by id; `None` before the first snapshot.
    open: Option<BTreeMap<String, Problem>>,
}

impl ProblemEvents {
    pub fn report(&mut self, snapshot: &Snapshot) {
        for draft in self.drafts(snapshot, Time::now()) {
            if let Err(error) = events::append(draft) {
                base::debug!("Cannot record a problem as an event: {error}");
            }
        }
    }

    fn drafts(&mut self, snapshot: &Snapshot, now: Time) -> Vec<Draft> {
        // Without quorum, this node cannot tell what is wrong in the rest of the cluster.
        let is_certain = |it: &&Problem| {
            snapshot.live || matches!(it.typed.0, Kind::ClusterDown | Kind::NoQuorum)
        };
        let current = snapshot.model.problems.iter().filter(is_certain);
        let current: BTreeMap<String, Problem> =
            current.map(|it| (it.id.clone(), it.clone())).collect();
        // The problems of the first snapshot began at an unknown time.
        let open = self.open.get_or_insert_with(|| current.clone());
        let mut drafts = Vec::new();
        if snapshot.live {
            let ended = open.extract_if(.., |id, _| !current.contains_key(id));
            drafts.extend(ended.map(|(id, problem)| {
                let lasted_s = problem.since.map(|since| (now.s() - since.s()).max(0) as f64);
                let what = What::ProblemOver { problem: id, subject: problem.subject, lasted_s };
                Draft::new(what).with_text(format!("Resolved: {}", problem.text))
            }));
        }
        for (id, problem) in current {
            if open.insert(id.clone(), problem.clone()).is_none() {
                let what = What::Problem {
                    problem: id,
                    problem_kind: problem.kind,
                    level: problem.level.word().to_owned(),
                    subject: problem.subject,
                    says: problem.says,
                };
                drafts.push(Draft::new(what).with_text(problem.text));
            }
        }
        drafts
    }
}

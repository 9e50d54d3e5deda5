//! Records the beginning and the end of problems as events. The journal drops the duplicates that
//! other nodes report.

use std::collections::BTreeMap;

use events::{Draft, EventData};
use status::problems::Kind;

use crate::model::{Level, Problem, Time};
use crate::snapshot::Snapshot;

/// The seconds that a start or promotion without a failure may take before it is recorded as a
/// problem event.
const ROUTINE_S: i64 = 10;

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
        // Without quorum, this node cannot determine what is wrong in the rest of the cluster.
        let is_certain = |it: &&Problem| {
            snapshot.live || matches!(it.typed.0, Kind::ClusterDown | Kind::NoQuorum)
        };
        let current = snapshot.model.problems.iter().filter(is_certain);
        let current: BTreeMap<String, Problem> =
            current.map(|it| (it.id.clone(), it.clone())).collect();
        // The problems of the first snapshot get no start event, because they began at an unknown
        // time.
        let open = self.open.get_or_insert_with(|| current.clone());
        let mut drafts = Vec::new();
        if snapshot.live {
            let ended = open.extract_if(.., |id, _| !current.contains_key(id));
            drafts.extend(ended.map(|(id, problem)| {
                let lasted_s = problem.since.map(|since| (now.s() - since.s()).max(0) as f64);
                // The resources of a lost node are still starting when its fencing has succeeded.
                let text = match problem.typed.0 {
                    Kind::NodeLost => format!("{} needs no fencing any more.", problem.subject),
                    _ => format!("Resolved: {}", problem.text),
                };
                let data =
                    EventData::ProblemOver { problem: id, subject: problem.subject, lasted_s };
                Draft::new(data).with_text(text)
            }));
        }
        for (id, problem) in current {
            if !open.contains_key(&id) && is_routine(&problem, now) {
                continue;
            }
            if open.insert(id.clone(), problem.clone()).is_none() {
                let data = EventData::Problem {
                    problem: id,
                    problem_kind: problem.kind,
                    level: problem.level.word().to_owned(),
                    subject: problem.subject,
                    says: problem.says,
                };
                drafts.push(Draft::new(data).with_text(problem.text));
            }
        }
        drafts
    }
}

fn is_routine(problem: &Problem, now: Time) -> bool {
    matches!(problem.typed.0, Kind::ResourceStopped | Kind::NotPromoted)
        && (problem.level, &problem.says) == (Level::Wait, &None)
        && problem.since.is_some_and(|since| now.s() - since.s() < ROUTINE_S)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::snapshot::{Readings, Source};

    #[test]
    fn problems_begin_and_end_only_when_this_node_can_tell() {
        let snapshot = |source, standby: bool| {
            let cib = format!(
                "<cib have-quorum='1' dc-uuid='1'><configuration><nodes><node id='1' uname='n1'>\
                 <instance_attributes id='a'><nvpair id='b' name='standby' value='{standby}'/>\
                 </instance_attributes></node></nodes></configuration><status><node_state id='1' \
                 uname='n1' in_ccm='true' crmd='online' join='member' expected='member'/></status>\
                 </cib>"
            );
            Snapshot::new(Readings { source, ..Readings::of_cib(xml::parse(&cib).unwrap(), "n1") })
        };
        let mut events = ProblemEvents::default();
        for (source, standby, expected) in [
            (Source::Cluster, false, &[][..]),
            (Source::Cluster, true, &["+node_standby:n1"]),
            (Source::Cluster, true, &[]),
            (Source::LastKnown, true, &["+cluster_down:n1"]),
            (Source::Cluster, false, &["-cluster_down:n1", "-node_standby:n1"]),
        ] {
            let drafts = events.drafts(&snapshot(source, standby), Time::now());
            let found = drafts.into_iter().map(|draft| match draft.data {
                EventData::Problem { problem, .. } => format!("+{problem}"),
                EventData::ProblemOver { problem, .. } => format!("-{problem}"),
                other => panic!("{other:?}"),
            });
            assert_eq!(found.collect::<Vec<_>>(), expected);
        }
    }
}

//! A move that leaves no constraint: the job that removes it when the resource has arrived.

use admin::moves::is_temporary;
use scheduler::text::base_id;
use serde::{Deserialize, Serialize};
use status::jobs::Job;
use status::model::{Node, Resource, Time};
use xml::Element;

use crate::error::{Error, ErrorKind, Result};
use crate::jobs::snapshot::Count;
use crate::jobs::trial::Trial;
use crate::jobs::{OVERDUE_S, QUIET, Step, after};
use crate::{ClusterSnapshot, staying};

const CONSTRAINTS: [&str; 2] = ["configuration", "constraints"];
/// The constraints are removed after this time, even if the cluster is not idle.
const TIMEOUT_S: u32 = 3600;

/// The record of the job.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Relocation {
    /// The constraints of all moves in progress, as XML. One that was edited since stays.
    constraints: Vec<String>,
    deadline: Time,
}

/// Whether `id` is `resource`, or inside it.
fn is_part(snapshot: &ClusterSnapshot, id: &str, resource: &str) -> bool {
    let parent = |it: &&Resource| snapshot.model.resource(it.parent.as_ref()?);
    std::iter::successors(snapshot.model.resource(id), parent).any(|it| it.id == resource)
}

/// The constraint of a move outweighs a missing or negative promotion score, with which an agent
/// says that the node's data is outdated.
///
/// # Errors
/// The agent has not allowed a promotion on `node`.
pub(crate) fn require_promotion_score(
    snapshot: &ClusterSnapshot,
    resource: &str,
    node: &str,
) -> Result<()> {
    let is_score = |name: &str| {
        name.strip_prefix("master-").is_some_and(|id| is_part(snapshot, base_id(id), resource))
    };
    let are_positive = |node: &Node| {
        let scores = node.attributes.iter().filter(|(name, _)| is_score(name));
        scores.map(|(_, score)| !score.starts_with('-')).reduce(|all, it| all && it)
    };
    let mut parts =
        snapshot.model.resources.iter().filter(|it| is_part(snapshot, &it.id, resource));
    let is_promoted_by_constraints =
        snapshot.model.nodes.iter().all(|it| are_positive(it).is_none())
            && parts.any(|it| Count::of(it).promoted > 0);
    if snapshot.model.node(node).and_then(are_positive).unwrap_or(is_promoted_by_constraints) {
        return Ok(());
    }
    let detail = format!(
        "Nothing was changed. The agent of {resource} does not allow a promotion on {node}: its \
         promotion score there is missing or negative, so the data may be outdated. Wait until \
         that instance has caught up, or repair it."
    );
    let mut error =
        Error::new(ErrorKind::Refused, detail).with_help("An administrator can also force this.");
    error.more.needs_force = true;
    Err(error)
}

impl Job for Relocation {
    const KIND: cib::jobs::Kind = cib::jobs::Kind::Move;

    fn stuck_at(&self) -> Option<Time> {
        Some(after(self.deadline, OVERDUE_S))
    }

    fn summary(&self) -> String {
        "A move is in progress; its constraint ends with it.".into()
    }
}

fn constraints(cib: &Element) -> impl Iterator<Item = &Element> {
    cib.at(&CONSTRAINTS).into_iter().flat_map(Element::children).filter(|it| is_temporary(it))
}

fn text(constraint: &Element) -> String {
    let mut sorted = constraint.clone();
    sorted.sort_attrs();
    sorted.to_text()
}

impl Relocation {
    /// Makes the constraints temporary that `moved` has and `snapshot` lacks. Returns notes.
    ///
    /// # Errors
    /// The resource would not stay on its new node without them.
    pub fn begin(
        snapshot: &ClusterSnapshot,
        moved: &mut Element,
        resource: &str,
        owner: &str,
    ) -> Result<Vec<String>> {
        let mut all = Relocation::of(moved)?.map(|it| it.constraints).unwrap_or_default();
        let is_new = |it: &&Element| constraints(&snapshot.cib).all(|old| old != *it);
        all.extend(constraints(moved).filter(is_new).map(text));
        let job = Relocation { constraints: all, deadline: after(snapshot.now, TIMEOUT_S) };
        // The move may also unbalance the nodes, so that another resource moves.
        let holds_others = staying::hold(moved, snapshot.now);
        let mut later = Element::clone(&staying::reaction(moved, snapshot.now).end.cib);
        job.end(&mut later);
        let needs_default = staying::hold(&mut later, snapshot.now);
        let mut moves = staying::moves(&later, snapshot.now).into_iter();
        let back = moves.find(|(id, _)| is_part(snapshot, id, resource)).map(|it| it.1);
        let mut notes =
            Vec::from_iter((needs_default || holds_others).then(|| staying::NOTE.to_owned()));
        // A simulation cannot know the scores that an agent sets after a promotion.
        if snapshot.model.resource(resource).is_some_and(|it| it.promotable) {
            notes.extend(back.map(|node| {
                format!("{resource} is promoted on {node} again, unless its agent changes the promotion scores.")
            }));
        } else if let Some(node) = back {
            let detail = format!(
                "{resource} would move back to {node} when the move ends, because its scores there \
                 outweigh its resource-stickiness. Nothing was changed."
            );
            return Err(Error::new(ErrorKind::Refused, detail).with_help(
                "Raise its resource-stickiness, or change its preference. `crm resource move` keeps \
                 it there with a constraint.",
            ));
        }
        if needs_default {
            staying::add_default(moved);
        }
        job.store_as(moved, owner, snapshot.now);
        Ok(notes)
    }

    fn end(&self, cib: &mut Element) {
        Relocation::remove(cib);
        if let Some(all) = cib.at_mut(&CONSTRAINTS) {
            all.retain_children(|it| !is_temporary(it) || !self.constraints.contains(&text(it)));
        }
    }

    /// Removes the constraints now. The resource stays where its scores then place it.
    pub fn cancel(&self, snapshot: &ClusterSnapshot) -> Step {
        Step::edit(snapshot, |cib| self.end(cib))
    }

    pub fn next(&self, snapshot: &ClusterSnapshot) -> Step {
        // The constraint also selects the first node of a new service.
        let is_early = Trial::of(&snapshot.cib).ok().flatten().is_some_and(|it| it.delays_starts());
        match !is_early && snapshot.is_idle_for(QUIET)
            || snapshot.can_decide() && snapshot.has_passed(self.deadline, TIMEOUT_S)
        {
            true => self.cancel(snapshot),
            false => Step::Wait(snapshot.activity()),
        }
    }
}

#[cfg(test)]
mod tests {
    use admin::review::Force;
    use admin::source::CibLocation;

    use super::*;
    use crate::fixture::{running, settled, snapshot};
    use crate::{Local, Op, propose};

    /// The CIB when the move is over.
    fn moved(cluster: &str, resource: &str, to: Option<&str>) -> Result<Element> {
        let cib = running(cluster);
        let host = Local(CibLocation { file: Some(String::new()), ..CibLocation::local() });
        let op = Op::Relocate { resource: resource.into(), to: to.map(str::to_owned) };
        let proposal = propose(&host, &cib, vec![op], Force::No, &|| false)?;
        let committed = cib::merge::merge(&proposal.read, &proposal.wanted, &cib).unwrap();
        let job = Relocation::of(&committed).unwrap().unwrap();
        let leftovers = |cib| admin::leftovers::list(cib, || None);
        assert_eq!(leftovers(&committed), leftovers(&cib), "the status advises a clear");
        assert!(matches!(job.next(&snapshot(&committed)), Step::Wait(_)));
        let idle = ClusterSnapshot { idle_for: Some(QUIET), ..snapshot(&settled(&committed, &[])) };
        let Step::Change(_, end) = job.next(&idle) else { panic!("the move does not end") };
        Ok(settled(&end, &[]))
    }

    #[test]
    fn a_move_removes_only_its_own_constraint() {
        let cluster =
            "primitive a ocf:t:A\nprimitive b ocf:t:B\nlocation cli-ban-b-on-n3 b -inf: n3";
        for (to, expected) in [(Some("n2"), "n2"), (None, "n")] {
            let end = moved(cluster, "a", to).unwrap();
            let node = snapshot(&end).model.resource("a").unwrap().instances[0].node.clone();
            assert!(node.starts_with(expected) && node != "n1", "{node}");
            assert_eq!(
                Vec::from_iter(constraints(&end).filter_map(Element::id)),
                ["cli-ban-b-on-n3"]
            );
            assert!(!status::jobs::has_any(&end));
        }
    }

    #[test]
    fn a_promotable_clone_moves_its_promoted_role() {
        let cluster = "primitive db ocf:t:Db\nclone ha db meta promotable=true\n\
                       node n1 attributes master-db=10\nnode n2 attributes master-db=5";
        let op = Op::Relocate { resource: "ha".into(), to: Some("n2".into()) };
        let host = Local(CibLocation::local());
        let plan = propose(&host, &running(cluster), vec![op], Force::No, &|| false).unwrap().plan;
        assert!(plan.steps.contains(&"promote db on n2".into()), "{plan:?}");
        assert!(plan.warnings[0].starts_with("ha is promoted on n1 again, unless"), "{plan:?}");
    }

    #[test]
    fn a_resource_that_would_move_back_does_not_move() {
        let error = moved("primitive a ocf:t:A\nlocation l a 50: n1", "a", Some("n2")).unwrap_err();
        assert!(error.detail.starts_with("a would move back to n1"), "{error}");
    }
}

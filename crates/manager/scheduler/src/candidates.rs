//! Lists the primitives as one node would run them, for the checks of its readiness.
//!
//! Failures and standby are ignored: a node that lacks an agent must not count as one that was
//! never meant to run it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use xml::Element;

use crate::action::End;
use crate::action_meta::action_meta;
use crate::constraint_table::Side;
use crate::ids::{NodeIx, RscIx};
use crate::model::{Role, Variant};
use crate::score::INFINITY;
use crate::text::parse_op_key;
use crate::{Cluster, Input, Scheduler};

/// A primitive outside a bundle. The instances of a clone are one.
#[derive(Clone, Debug)]
pub struct Candidate {
    pub id: String,
    /// Its definition, with that of its template.
    pub xml: Arc<Element>,
    /// The values for the node.
    pub params: BTreeMap<String, String>,
    /// Whether the constraints let it run on the node.
    pub is_allowed: bool,
    pub is_cloned: bool,
    pub start_timeout: Duration,
    pub stop_timeout: Duration,
    /// The positions of the candidates that start directly after this one.
    pub followers: Vec<usize>,
}

/// If the CIB does not have `node`, everything is allowed there.
pub fn candidates(cib: &Element, node: &str, input: Input) -> Vec<Candidate> {
    let mut cib = cib.clone();
    for state in cib.child_or_new("status").children_mut() {
        state.retain_children(|it| it.name() != "lrm");
    }
    let mut sched = Scheduler::new(&Arc::new(cib), input);
    sched.unpack_configuration();
    sched.unpack_status();
    sched.unpack_constraints();
    sched.apply_locations();
    let cluster = &sched.cluster;
    let here = cluster.node_by_name(node);
    let (mut all, mut positions) = (Vec::new(), BTreeMap::new());
    for rsc in cluster.primitives().filter(|it| !cluster.is_bundled(*it)) {
        if *positions.entry(cluster.unit(rsc)).or_insert(all.len()) == all.len() {
            all.push(candidate(cluster, rsc, here));
        }
    }
    let position = |rsc: &RscIx| positions.get(&cluster.unit(*rsc)).copied();
    // From the last member of one resource to the first member of another.
    let edge = |from: RscIx, to: RscIx| {
        position(cluster.leaves(from).last()?).zip(position(cluster.leaves(to).first()?))
    };
    let orders = sched.orderings.iter();
    let mut ordered: Vec<_> =
        orders.filter_map(|it| edge(started(&it.first)?, started(&it.then)?)).collect();
    let mut colocated = vec![Vec::new(); all.len()];
    for rsc in cluster.rscs.ids() {
        let r = &cluster.rscs[rsc];
        let members = r.children.windows(2).filter(|_| r.variant == Variant::Group);
        let chain = members.filter_map(|pair| edge(pair[0], pair[1]));
        ordered.extend(chain.clone());
        let with = sched.constraints.colocations_of(rsc, Side::ThisWith).iter();
        let mandatory = with.map(|it| &sched.constraints[*it]).filter(|it| {
            it.score >= INFINITY
                && it.node_attribute == "#uname"
                && it.dependent_role != Role::Promoted
        });
        let explicit = mandatory.filter_map(|it| edge(it.primary, it.dependent));
        for (primary, dependent) in explicit.chain(chain.filter(|_| r.colocated)) {
            colocated[primary].push(dependent);
        }
    }
    ordered.into_iter().for_each(|(first, then)| all[first].followers.push(then));
    let mut banned: Vec<usize> = (0..all.len()).filter(|at| !all[*at].is_allowed).collect();
    while let Some(at) = banned.pop() {
        banned.extend(colocated[at].iter().filter(|it| std::mem::take(&mut all[**it].is_allowed)));
    }
    all
}

/// The resource, if this end of an ordering is its start or promotion.
fn started(end: &End) -> Option<RscIx> {
    let (_, task, _) = parse_op_key(end.key.as_ref()?)?;
    end.rsc.filter(|_| matches!(task, "start" | "running" | "promote" | "promoted"))
}

fn candidate(cluster: &Cluster, rsc: RscIx, here: Option<NodeIx>) -> Candidate {
    let timeout = |task| {
        let op = cluster.find_op(rsc, task, 0, false);
        let meta = action_meta(cluster, rsc, here, task, 0, op.as_deref());
        Duration::from_millis(meta.get("timeout").and_then(|it| it.parse().ok()).unwrap_or(0))
    };
    let is_allowed = |here| {
        let score = |it: RscIx| cluster.rscs[it].allowed.get(here).map(|at| at.score);
        score(rsc).is_some() && cluster.lineage(rsc).filter_map(score).all(|it| it >= 0)
    };
    let params = cluster.params(rsc, here);
    Candidate {
        id: cluster.unit(rsc).into(),
        xml: cluster.rscs[rsc].xml.clone(),
        params: params.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect(),
        is_allowed: here.is_none_or(is_allowed),
        is_cloned: cluster.instance_of(rsc).is_some(),
        start_timeout: timeout("start"),
        stop_timeout: timeout("stop"),
        followers: Vec::new(),
    }
}

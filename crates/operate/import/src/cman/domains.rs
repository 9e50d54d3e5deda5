//! Converts failover domains, which list a service's allowed and preferred nodes, to location
//! constraints.

use xml::Element;

use super::attributes::{Attributes, is_on};
use super::branch::Branch;
use crate::draft::Draft;
use crate::model::{Cluster, Failback, Score};
use crate::rules::RANK;

/// With more ranks, the best one outweighs the usual stickiness of a service that must stay.
const RANKS_MAX: usize = 9;

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Domain {
    pub name: String,
    /// Member nodes with their ranks; 0 is the most preferred.
    pub members: Vec<(String, i64)>,
    /// Number of ranks.
    ranks: i64,
    /// The members' priorities apply.
    pub is_ordered: bool,
    /// Services may run only on members.
    pub is_restricted: bool,
    pub failback: Failback,
}

/// Reads the failover domains below `manager`, the `<rm>` element. `used` has the names of those
/// that services refer to.
pub(super) fn read(
    draft: &mut Draft,
    attrs: &Attributes,
    manager: &Element,
    used: &[&str],
) -> Vec<Domain> {
    let Draft { cluster, ledger, .. } = draft;
    let mut domains = Vec::new();
    for element in manager.children_named("failoverdomains").flat_map(Element::children) {
        let name = element.get("name").unwrap_or("").to_owned();
        if !used.contains(&name.as_str()) {
            attrs.record_subtree(ledger, element, |ledger, id| {
                ledger.no_effect(id, format!("no service uses the domain {name}"));
            });
            continue;
        }
        let is_ordered = is_on(element, "ordered");
        let priority = |member: &Element| -> i64 {
            member
                .get("priority")
                .filter(|_| is_ordered)
                .and_then(|text| text.parse::<u32>().ok())
                .map_or(1, i64::from)
        };
        let mut found: Vec<(String, i64)> = Vec::new();
        for member in element.children() {
            let node = member.get("name").unwrap_or("");
            if cluster.has_node(node) {
                found.push((node.to_owned(), priority(member)));
                attrs.carried(
                    ledger,
                    member,
                    &["name"],
                    &format!("a location constraint for each service in the domain {name}"),
                );
                attrs.record_one(ledger, member, "priority", |ledger, id| {
                    if is_ordered {
                        ledger.carried(id, "the score of this node's location constraints");
                    } else {
                        ledger.no_effect(id, "the domain is not ordered");
                    }
                });
            } else {
                let why = format!("{node} is not a node of the cluster");
                attrs.record_one(ledger, member, "name", |ledger, id| {
                    ledger.dropped_placement(id, &why);
                });
                attrs.record_rest(ledger, member, |ledger, id| ledger.no_effect(id, &why));
            }
        }
        let mut ranks: Vec<i64> = found.iter().map(|(_, priority)| *priority).collect();
        ranks.sort_unstable();
        ranks.dedup();
        for (_, priority) in &mut found {
            let rank = ranks.iter().position(|rank| rank == priority).unwrap_or(0);
            *priority = i64::try_from(rank).unwrap_or(0);
        }
        let (failback, what) = match is_on(element, "nofailback") {
            false => (Failback::Returns, "services return to a node that they prefer"),
            true if ranks.len() > RANKS_MAX => {
                (Failback::AlwaysStays, "services stay on their node")
            }
            true => (Failback::Stays, "services stay on their node"),
        };
        attrs.carried(ledger, element, &["nofailback"], &format!("resource-stickiness: {what}"));
        attrs.carried(ledger, element, &["ordered"], "the scores of its location constraints");
        let what = "if the domain is restricted, nodes outside it get the score -INFINITY";
        attrs.carried(ledger, element, &["restricted"], what);
        attrs.carried(ledger, element, &["name"], "location constraints of its services");
        domains.push(Domain {
            name,
            members: found,
            ranks: i64::try_from(ranks.len()).unwrap_or(1),
            is_ordered,
            is_restricted: is_on(element, "restricted"),
            failback,
        });
    }
    domains
}

impl Domain {
    /// The domain of a service, if it names one that is defined.
    pub(super) fn of<'a>(service: &Branch<'_>, domains: &'a [Domain]) -> Option<&'a Domain> {
        domains.iter().find(|one| Some(one.name.as_str()) == service.get("domain"))
    }

    /// The single node that this domain restricts its services to, if any.
    pub(super) fn only_node(&self) -> Option<&str> {
        match self.members.as_slice() {
            [(only, _)] if self.is_restricted => Some(only),
            _ => None,
        }
    }

    /// Adds the location constraints of a service. `service` goes into their IDs, and `target` is
    /// the resource that they apply to.
    pub(super) fn place(&self, cluster: &mut Cluster, service: &str, target: &str) {
        let nodes: Vec<String> = cluster.nodes.iter().map(|node| node.name.clone()).collect();
        let is_member = |name: &String| self.members.iter().any(|(member, _)| member == name);
        let outside: Vec<&String> = nodes.iter().filter(|name| !is_member(name)).collect();
        let preferred_id = format!("{service}-domain");
        for (node, rank) in &self.members {
            let score = match (self.is_ordered, outside.is_empty()) {
                (true, is_whole) => {
                    // Even the last member must score higher than the nodes outside the domain.
                    let more = if is_whole || self.is_restricted { 0 } else { RANK };
                    RANK * (self.ranks - rank - 1) + more
                }
                (false, true) => 0,
                (false, false) => RANK,
            };
            cluster.add_location(&preferred_id, target, Score::Points(score), node);
        }
        for node in outside.into_iter().filter(|_| self.is_restricted) {
            cluster.add_location(&preferred_id, target, Score::Never, node);
        }
    }
}

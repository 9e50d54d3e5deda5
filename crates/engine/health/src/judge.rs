//! Names the culprit from the members' reports.
//!
//! A node is the culprit if its paths to most others are bad, and their paths to each other are
//! good. Otherwise the bad paths are named. A path counts as good if an end reports no fault.

use std::collections::{BTreeMap, BTreeSet};

use crate::report::{Path, Report};
use crate::verdict::{Place, Symptom};

/// If the whole network is bad, more verdicts would add nothing.
const PATHS_MAX: usize = 4;
/// One pause may be a snapshot or a migration.
const PAUSES_MIN: u32 = 2;

pub(crate) type Reports = BTreeMap<u32, Report>;
pub(crate) type Finding = (Place, Symptom);

/// One kind of fault of a path.
struct Rule {
    /// How much a report shows of it.
    weight: fn(&Path) -> u16,
    /// The sum of the weights that names a node, and the weight that names a path.
    node: u32,
    path: u32,
    /// The figure of a report, of which `symptom` gets the largest.
    figure: fn(&Path) -> u16,
    symptom: fn(u16) -> Symptom,
}

/// An earlier fault also looks like the later ones, so the first that is found counts.
const RULES: [Rule; 4] = [
    Rule {
        weight: |path| path.delay_ms.min(1),
        node: 2,
        path: 1,
        figure: |path| path.delay_ms,
        symptom: |round_trip_ms| Symptom::Delay { round_trip_ms },
    },
    Rule {
        weight: |path| path.gaps,
        node: 4,
        path: 8,
        figure: |path| path.lost_per_mille,
        symptom: |per_mille| Symptom::Loss { per_mille },
    },
    Rule {
        // One outage may be a restart or a cable that was moved.
        weight: |path| path.outages.saturating_sub(1),
        node: 2,
        path: 1,
        figure: |path| path.outages,
        symptom: |outages| Symptom::Flapping { outages },
    },
    Rule {
        // Any other fault loses probes, too.
        weight: |path| u16::from(path.mtu_limit > 0 && path.gaps | path.outages | path.pauses == 0),
        node: 2,
        path: 1,
        figure: |path| path.mtu_limit,
        symptom: |bytes| Symptom::Mtu { bytes },
    },
];

pub(crate) fn judge(members: &[u32], reports: &Reports) -> Vec<Finding> {
    let hung = reports.iter().filter(|(_, report)| report.disk_hangs);
    let mut found: Vec<Finding> = hung.map(|(node, _)| (whole(*node), Symptom::Disk)).collect();
    let pauses = pauses(reports);
    // If most nodes pause, the cause is one that they share.
    if pauses.len() == 1 || pauses.len() * 2 < members.len() {
        let repeated = pauses.iter().filter(|(_, count)| **count >= PAUSES_MIN);
        found.extend(repeated.map(|(node, &count)| (whole(*node), Symptom::Pauses { count })));
    }
    let links: BTreeSet<u8> = paths(reports).map(|(_, path)| path.link).collect();
    for link in links {
        // The paths of a node that pauses look slow.
        let on_link: Vec<(u32, &Path)> = paths(reports)
            .filter(|(from, it)| it.link == link && !pauses.contains_key(from))
            .filter(|(_, it)| !pauses.contains_key(&it.peer) || it.gaps > 0)
            .collect();
        let mut each = RULES.iter().map(|rule| apply(rule, link, &on_link, members, reports));
        found.extend(each.find(|it| !it.is_empty()).unwrap_or_default());
    }
    for (node, peer) in cuts(reports).take(PATHS_MAX) {
        if found.iter().all(|(place, _)| ![node, peer].contains(&place.node)) {
            found.push((Place { node, peer: Some(peer), link: None }, Symptom::Cut));
        }
    }
    found
}

/// The bad paths by one node's evidence. Without the others' reports, no node can be named.
pub(crate) fn judge_alone(me: u32, paths: Vec<Path>) -> impl Iterator<Item = Finding> {
    let each = paths.into_iter().flat_map(move |path| {
        judge(&[me], &Reports::from([(me, Report { paths: vec![path], ..Report::default() })]))
    });
    each.filter(|(place, _)| place.peer.is_some()).take(PATHS_MAX)
}

fn whole(node: u32) -> Place {
    Place { node, peer: None, link: None }
}

fn paths(reports: &Reports) -> impl Iterator<Item = (u32, &Path)> {
    reports.iter().flat_map(|(from, report)| report.paths.iter().map(|path| (*from, path)))
}

/// The nodes that have paused. The others' observations count only for a node that does not report.
fn pauses(reports: &Reports) -> BTreeMap<u32, u32> {
    let mut all: BTreeMap<u32, u32> = reports.iter().map(|(node, it)| (*node, it.pauses)).collect();
    for (_, path) in paths(reports).filter(|(_, path)| !reports.contains_key(&path.peer)) {
        let count = all.entry(path.peer).or_default();
        *count = (*count).max(path.pauses.into());
    }
    all.retain(|_, count| *count > 0);
    all
}

/// Each node that a member cannot reach although another member can, with the first of these.
pub(crate) fn cuts(reports: &Reports) -> impl Iterator<Item = (u32, u32)> {
    let all = reports.iter().flat_map(|(from, it)| it.unreachable.iter().map(|to| (*to, *from)));
    all.filter(|(node, from)| {
        let is_reached = |(other, report): (&u32, &Report)| {
            other != node && other != from && !report.unreachable.contains(node)
        };
        reports.iter().any(is_reached)
    })
}

fn apply(
    rule: &Rule,
    link: u8,
    reported: &[(u32, &Path)],
    members: &[u32],
    reports: &Reports,
) -> Vec<Finding> {
    // The weight and the figure of each path, by its two ends.
    let mut all: BTreeMap<[u32; 2], (u32, u16)> = BTreeMap::new();
    for (from, path) in reported.iter().filter(|(_, path)| (rule.weight)(path) > 0) {
        let entry = all.entry([path.peer.max(*from), path.peer.min(*from)]).or_default();
        *entry = (entry.0 + u32::from((rule.weight)(path)), entry.1.max((rule.figure)(path)));
    }
    let total: u32 = all.values().map(|(weight, _)| weight).sum();
    let nodes: BTreeSet<u32> = all.keys().flatten().copied().collect();
    let culprit = nodes.into_iter().find_map(|node| {
        let own = || all.iter().filter(|(ends, _)| ends.contains(&node)).map(|(_, it)| *it);
        let is_known = |it: &&u32| reports.contains_key(&node) || reports.contains_key(it);
        let known = members.iter().filter(|it| **it != node).filter(is_known).count();
        let (count, weight) = (own().count(), own().map(|(weight, _)| weight).sum::<u32>());
        let is_culprit =
            count >= 2 && count * 2 > known && weight >= rule.node && (total - weight) * 8 < weight;
        let figure = own().map(|(_, figure)| figure).max().filter(|_| is_culprit)?;
        Some((Place { node, peer: None, link: Some(link) }, (rule.symptom)(figure)))
    });
    if let Some(culprit) = culprit {
        return vec![culprit];
    }
    let bad = all.iter().filter(|(_, (weight, _))| *weight >= rule.path).take(PATHS_MAX);
    bad.map(|(&[node, peer], (_, figure))| {
        (Place { node, peer: Some(peer), link: Some(link) }, (rule.symptom)(*figure))
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `losses` has the reporter, the peer and the gaps. All of `members` report.
    fn places(members: &[u32], losses: &[(u32, u32, u16)]) -> Vec<(u32, Option<u32>)> {
        let mut reports: Reports = members.iter().map(|id| (*id, Report::default())).collect();
        for &(from, peer, gaps) in losses {
            reports.entry(from).or_default().paths.push(Path { peer, gaps, ..Path::default() });
        }
        judge(members, &reports).iter().map(|(place, _)| (place.node, place.peer)).collect()
    }

    #[test]
    fn a_node_is_named_only_if_the_other_paths_are_good() {
        assert_eq!(places(&[1, 2, 3], &[(1, 3, 3), (2, 3, 1)]), [(3, None)]);
        assert_eq!(places(&[1, 2], &[(1, 3, 9), (2, 3, 9)]), [(3, None)]);
        assert_eq!(places(&[1, 2, 3], &[(1, 3, 9)]), [(3, Some(1))]);
        assert_eq!(places(&[1, 2], &[(1, 2, 9), (2, 1, 9)]), [(2, Some(1))]);
        let everywhere = places(&[1, 2, 3], &[(1, 3, 9), (2, 3, 9), (1, 2, 9)]);
        assert_eq!(everywhere, [(2, Some(1)), (3, Some(1)), (3, Some(2))]);
        assert_eq!(places(&[1, 2, 3], &[(1, 3, 1), (2, 3, 1)]), []);
    }

    #[test]
    fn nodes_that_pause_together_are_not_named() {
        let judged = |pauses: [u32; 3]| {
            let report = |pauses| Report { pauses, ..Report::default() };
            judge(&[1, 2, 3], &(1..).zip(pauses.map(report)).collect())
        };
        assert_eq!(judged([0, 3, 0]), [(whole(2), Symptom::Pauses { count: 3 })]);
        assert_eq!(judged([0, 1, 0]), []);
        assert_eq!(judged([1, 3, 1]), []);
    }
}

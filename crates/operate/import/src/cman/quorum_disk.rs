//! Converts the heuristics of a quorum disk: checks that a node had to pass to keep the disk's votes.

use xml::Element;

use super::attributes::Attributes;
use crate::draft::Draft;
use crate::ledger::Risk;
use crate::model::{Condition, Primitive, Score};
use crate::rules;
use crate::rules::milliseconds;

pub(super) fn import(draft: &mut Draft, attrs: &Attributes, root: &Element) {
    for disk in root.children_named("quorumd") {
        let what = "a quorum disk has no counterpart: when the nodes lose contact, only fencing \
                    now decides which one continues. Safer: a third machine as quorum device \
                    (corosync-qnetd, section `device` in `quorum` of corosync.conf), or sbd on the \
                    same disk (docs/fencing.md)";
        draft.ledger.headline(Risk::Data, what);
        attrs.record_rest(&mut draft.ledger, disk, |ledger, id| {
            let why = "a quorum disk has no counterpart; see the top of this report";
            ledger.dropped(id, Risk::Data, why);
        });
        let number = |part: &Element, name: &str| {
            part.get(name).and_then(|text| text.parse::<u32>().ok()).map(u64::from)
        };
        let score = |heuristic: &Element| number(heuristic, "score").unwrap_or(1);
        let total: u64 = disk.children_named("heuristic").map(score).sum();
        let needed = number(disk, "min_score").filter(|score| *score > 0);
        let needed = needed.unwrap_or(total.div_ceil(2));
        for (n, heuristic) in disk.children_named("heuristic").enumerate() {
            let ledger = &mut draft.ledger;
            if heuristic.get("program").is_none_or(str::is_empty) {
                attrs.record_rest(ledger, heuristic, |ledger, id| {
                    ledger.no_effect(id, "it names no program")
                });
            } else if total - score(heuristic) >= needed {
                let why = "a node left the cluster only if other heuristics failed too. The import \
                           does not add up their scores, so services stay where this check fails";
                attrs.record_one(ledger, heuristic, "program", |ledger, id| {
                    ledger.dropped_placement(id, why);
                });
                attrs.record_rest(ledger, heuristic, |ledger, id| {
                    ledger.dropped(id, Risk::Service, why);
                });
            } else {
                let name =
                    if n == 0 { "heuristic".to_owned() } else { format!("heuristic-{}", n + 1) };
                add_check(draft, attrs, heuristic, &name);
            }
        }
    }
}

/// Keeps all services off a node that fails a heuristic. `name` is the node attribute.
fn add_check(draft: &mut Draft, attrs: &Attributes, heuristic: &Element, name: &str) {
    let Draft { cluster, ledger, .. } = draft;
    let targets: Vec<String> =
        cluster.resources.services.iter().map(|one| one.target.clone()).collect();
    if targets.is_empty() {
        attrs.record_rest(ledger, heuristic, |ledger, id| {
            ledger.dropped(id, Risk::Service, "cluster.conf has no service to move");
        });
        return;
    }
    let interval = heuristic.get("interval").and_then(milliseconds).unwrap_or(2000);
    let fall = heuristic.get("tko").filter(|text| text.parse::<u32>().is_ok_and(|count| count > 0));
    let agent = Primitive::new("ocf:quorate:Check")
        .param("command", heuristic.get("program").unwrap_or(""))
        .param("name", name)
        .param("fall", fall.unwrap_or(""))
        .monitor(&rules::interval(interval.max(1000)));
    let id = cluster.add(agent, name, "check");
    cluster.add_clone(&id, Vec::new());
    for target in &targets {
        let test = Condition::Is(name.to_owned(), "eq", "0".into());
        cluster.add_location_rule(&format!("{target}-{name}"), target, Score::Never, test);
    }
    let what = format!(
        "{id}: services move away from a node where this check fails; rgmanager rebooted that node"
    );
    attrs.record_rest(ledger, heuristic, |ledger, id| ledger.different(id, Risk::Service, &what));
}

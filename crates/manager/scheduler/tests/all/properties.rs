//! Property tests on clusters from the crate `generate`.
//!
//! A failure prints its seed. To rerun that case and print its CIB:
//! `QUORATE_SEED=N cargo test -p scheduler --test all properties`

use std::collections::BTreeSet;
use std::sync::Arc;

use generate::{Dice, NOW, healthy, realistic, wild};
use scheduler::simulate::execute;
use scheduler::{Input, Plan, PlanOptions};
use xml::{Element, Node};

fn plan(cib: &Arc<Element>, trace: bool) -> Plan {
    let input = Input { now: NOW, trace, ..Input::default() };
    scheduler::schedule(cib, PlanOptions { input, transition_id: 1, compat_2_1: false })
}

fn summary(plan: &Plan) -> Vec<String> {
    plan.summary.iter().map(|line| line.text.clone()).collect()
}

/// Runs a property on many clusters, or on the one that `QUORATE_SEED` asks for.
fn for_seeds(
    count: u64,
    make: fn(&mut Dice<'_>) -> Element,
    property: impl Fn(u64, &Arc<Element>),
) {
    let wanted = std::env::var("QUORATE_SEED").ok().and_then(|text| text.parse().ok());
    let seeds = wanted.map_or(1..=count, |seed: u64| seed..=seed);
    for seed in seeds {
        let cib = Arc::new(make(&mut Dice::new(seed)));
        if wanted.is_some() {
            println!("{}", cib.to_pretty());
        }
        property(seed, &cib);
    }
}

#[test]
fn synthetic_cibs_are_valid() {
    for make in [healthy, realistic, wild] {
        for_seeds(100, make, |seed, cib| {
            let problems = cib::schema::validate(cib);
            assert!(problems.is_ok(), "seed {seed}: {problems:?}");
        });
    }
}

#[test]
fn the_trace_changes_nothing() {
    for_seeds(150, wild, |seed, cib| {
        let (off, on) = (plan(cib, false), plan(cib, true));
        assert_eq!(summary(&off), summary(&on), "seed {seed}");
        assert!(off.graph_text() == on.graph_text(), "seed {seed}: graphs differ");
    });
}

#[test]
fn a_plan_is_a_function_of_its_input() {
    for_seeds(80, wild, |seed, cib| {
        let again = Arc::new(xml::parse(&cib.to_pretty()).expect("serialized XML parses"));
        let (first, second) = (plan(cib, false), plan(&again, false));
        assert!(first.graph_text() == second.graph_text(), "seed {seed}");
    });
}

/// Where resources end up: every primitive with its node and role.
fn placement(cib: &Arc<Element>) -> Vec<String> {
    let plan = plan(cib, false);
    let cluster = plan.cluster();
    let mut all: Vec<String> = cluster
        .rscs
        .ids()
        .map(|rsc| {
            let node = plan.assigned_node(rsc).map(|node| cluster.nodes[node].name.clone());
            format!("{} {node:?} {:?}", cluster.rscs[rsc].id, plan.next_role(rsc))
        })
        .collect();
    all.sort();
    all
}

/// Reverses everything whose order should not matter: nodes, name/value pairs, operations, history
/// entries and XML attributes.
fn reverse_unordered(element: &mut Element) {
    let reversed = matches!(
        element.name(),
        "nodes"
            | "instance_attributes"
            | "meta_attributes"
            | "utilization"
            | "operations"
            | "lrm_resource"
            | "cluster_property_set"
    );
    let has_rule = element.children().any(|child| child.name() == "rule");
    // Of two pairs with one name, the first applies.
    let pairs = || element.children().filter(|child| child.name() == "nvpair");
    let names: BTreeSet<_> = pairs().map(|pair| pair.get("name")).collect();
    if reversed && !has_rule && names.len() == pairs().count() {
        element.nodes_mut().reverse();
    }
    let attrs: Vec<(String, String)> =
        element.attrs().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    element.retain_attrs(|_, _| false);
    for (name, value) in attrs.iter().rev() {
        element.set(name, value);
    }
    for node in element.nodes_mut() {
        if let Node::Element(child) = node {
            reverse_unordered(Arc::make_mut(child));
        }
    }
}

#[test]
fn placement_ignores_insignificant_order() {
    for_seeds(150, wild, |seed, cib| {
        let mut reversed = (**cib).clone();
        reverse_unordered(&mut reversed);
        assert_eq!(placement(cib), placement(&Arc::new(reversed)), "seed {seed}");
    });
}

/// Plans and simulates one transition. Returns false if it could not be completed, for example
/// because of an ordering cycle that Pacemaker also produces.
fn execute_plan(cib: &mut Arc<Element>) -> bool {
    let first = plan(cib, false);
    !execute(cib, &first, &[], NOW).invalid
}

#[test]
fn healthy_cluster_settles_in_one_transition() {
    let executed = std::cell::Cell::new(0);
    for_seeds(150, healthy, |seed, cib| {
        let mut cib = cib.clone();
        if !execute_plan(&mut cib) {
            return;
        }
        executed.set(executed.get() + 1);
        // As in Pacemaker, pseudo actions recur for collective resources (groups, clones, bundles)
        // with members that cannot run.
        let left = plan(&cib, false).graph_element();
        let real =
            left.descendants().filter(|e| e.name() == "action_set").flat_map(Element::children);
        let real: Vec<_> = real.filter(|action| action.name() != "pseudo_event").collect();
        assert!(real.is_empty(), "seed {seed}: {real:?}");
    });
    assert!(executed.get() > 0);
}

/// Whether the simulation leaves this action's effect out of the CIB, so that it is planned again.
/// This applies to cleanups, shutdowns, cancellations and unfencing.
fn is_not_simulated(action: &Element) -> bool {
    match action.get("operation").unwrap_or_default() {
        "clear_failcount" | "lrm_delete" | "delete" | "do_shutdown" | "cancel" => true,
        "stonith" => action
            .descendants()
            .any(|e| e.get("CRM_meta_stonith_action").is_some_and(|what| what == "on")),
        _ => false,
    }
}

fn real_actions(cib: &Arc<Element>) -> Vec<Element> {
    let graph = plan(cib, false).graph_element();
    let sets = graph.descendants().filter(|e| e.name() == "action_set");
    let actions = sets.flat_map(Element::children);
    actions.filter(|action| action.name() != "pseudo_event").cloned().collect()
}

/// Whether the resource has a history entry that is failed, is pending, or has a restart digest. The
/// simulation replaces none of these, so the recovery or the restart is planned again.
fn has_lasting_entry(cib: &Element, resource: &str) -> bool {
    let of_it = |e: &&Element| e.name() == "lrm_resource" && e.id() == Some(resource);
    cib.descendants().filter(of_it).flat_map(Element::children).any(|record| {
        let expected = record.get("transition-key").and_then(|key| key.split(':').nth(2));
        record.get("rc-code") != expected || record.get("op-restart-digest").is_some()
    })
}

/// Whether the action is a monitor with a value of its own for a parameter. The simulation records
/// the digest of the resource's values.
fn has_own_parameters(cib: &Element, resource: &str, action: &Element) -> bool {
    let interval = action.child("attributes").and_then(|it| it.get("CRM_meta_interval"));
    let is_it = |op: &&Element| {
        let own = op.get("interval").and_then(|text| base::interval::parse_ms(text).ok());
        op.name() == "op" && own.is_some_and(|ms| Some(ms.to_string().as_str()) == interval)
    };
    let mut ops = cib.find_id(resource).into_iter().flat_map(Element::descendants).filter(is_it);
    ops.any(|op| op.child("instance_attributes").is_some())
}

/// Whether the action is expected to be planned again, as Pacemaker 2.1.5 does for the same CIBs.
/// This includes actions on remote and guest nodes, whose results are ignored while the scheduler
/// has not read a status for the node.
fn is_expected_to_repeat(cib: &Element, action: &Element) -> bool {
    let resource = action.child("primitive").and_then(Element::id).unwrap_or_default();
    let on = action.get("on_node").unwrap_or_default();
    let mut members =
        cib.descendants().filter(|e| e.name() == "node" && e.get("type") != Some("remote"));
    let cluster_node = members.any(|e| e.get("uname") == Some(on));
    is_not_simulated(action)
        || has_lasting_entry(cib, resource)
        || has_own_parameters(cib, resource, action)
        || !cluster_node
}

/// The clusters have failures, pending operations, maintenance, standby, shutdowns, fencing, remote
/// and guest nodes, bundles, tickets and every kind of constraint.
#[test]
fn only_expected_actions_repeat() {
    let executed = std::cell::Cell::new((0, 0));
    for_seeds(100, realistic, |seed, cib| {
        let mut cib = cib.clone();
        // Instances that replace orphans are recognized only in the second transition.
        if !execute_plan(&mut cib) || !execute_plan(&mut cib) {
            return;
        }
        let left = real_actions(&cib);
        let (all, done) = executed.get();
        executed.set((all + 1, done + usize::from(left.is_empty())));
        // Other actions may depend on a repeated one.
        let excused = left.iter().any(|action| is_expected_to_repeat(&cib, action));
        assert!(left.is_empty() || excused, "seed {seed}: {left:?}");
    });
    // Over a third of the cases must settle fully, so that the exceptions cannot hide a general
    // fault.
    let (all, done) = executed.get();
    assert!(all == 1 || done * 3 > all, "{done} of {all}");
}

#[test]
fn plans_converge() {
    for_seeds(80, wild, |seed, cib| {
        let mut cib = cib.clone();
        let mut before = Vec::new();
        for _ in 0..8 {
            execute_plan(&mut cib);
            let left = plan(&cib, false);
            // Actions whose effect is not simulated, such as unfencing, are planned every time.
            if left.graph.is_empty() || before.contains(&summary(&left)) {
                return;
            }
            before.push(summary(&left));
        }
        panic!("seed {seed}: {before:?}");
    });
}

#[test]
fn a_state_gives_the_same_plan_every_time() {
    let input = Input { now: NOW, ..Input::default() };
    let options = PlanOptions { input, ..PlanOptions::default() };
    for seed in 0..40 {
        let cib = Arc::new(wild(&mut Dice::new(seed)));
        let state = scheduler::status(&cib, input);
        let wanted = scheduler::schedule(&cib, options).graph_text();
        for _ in 0..2 {
            let graph = scheduler::schedule_status(&state, options).graph_text();
            assert_eq!(graph, wanted, "seed {seed}");
        }
    }
}

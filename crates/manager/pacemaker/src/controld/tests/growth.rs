//! Checks that the DC's work grows linearly with the size of a transition.

use super::*;
use crate::controld::transition::cost::visits;

const N_NODES: usize = 16;
const N_RESOURCES: usize = 1000;

/// A graph that probes each resource on `n_probes` nodes, then starts and monitors it on one.
fn first_start(n_probes: usize) -> String {
    let mut text = String::new();
    let mut n_actions = 0;
    let mut action = |rsc: usize, node: usize, task: &str, interval: u32, inputs: &[usize]| {
        n_actions += 1;
        let id = node % N_NODES + 1;
        let triggers: String =
            inputs.iter().map(|id| format!("<trigger><rsc_op id='{id}'/></trigger>")).collect();
        text.push_str(&format!(
            "<synapse><action_set><rsc_op id='{n_actions}' operation='{task}' \
             operation_key='r{rsc}_{task}_{interval}' on_node='n{id}' on_node_uuid='{id}'>\
             <primitive id='r{rsc}' class='ocf' provider='heartbeat' type='Dummy'/><attributes \
             CRM_meta_timeout='20000' CRM_meta_interval='{interval}'/></rsc_op></action_set>\
             <inputs>{triggers}</inputs></synapse>"
        ));
        n_actions
    };
    for rsc in 0..N_RESOURCES {
        let probes: Vec<usize> =
            (0..n_probes).map(|node| action(rsc, rsc + node, "monitor", 0, &[])).collect();
        let start = action(rsc, rsc, "start", 0, &probes);
        action(rsc, rsc, "monitor", 10000, &[start]);
    }
    text
}

/// Executes the transition and returns the number of items that the DC visited.
fn execute(n_probes: usize) -> u64 {
    let mut cluster = Cluster::new(u32::try_from(N_NODES).unwrap());
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    assert_eq!(cluster.dcs(), [0]);
    cluster.graph = first_start(n_probes);
    let send_patch = |cluster: &mut Cluster, change: Element| {
        let diff = Element::new("diff").with("format", "2").with_child(change);
        let now = cluster.now();
        cluster.nodes[0].core.handle_input(now, Input::CibChanged(&diff));
        cluster.drain(0);
        // The other nodes are not measured, so drop their messages.
        cluster.wire.clear();
        cluster.nodes[0].log.clear();
        cluster.nodes[0].cib.clear();
    };
    let change = Element::new("change").with("operation", "modify");
    send_patch(&mut cluster, change.with("path", "/cib/configuration/resources"));
    cluster.graph.clear();
    let before = visits();
    let mut n_results = 0;
    let uuid = cluster.nodes[0].core.setup.te_uuid.clone();
    loop {
        let running = cluster.nodes[0].core.engine.latest_graph().running().next().cloned();
        let Some(action) = running else { break };
        let op = Element::new("lrm_rsc_op")
            .with("id", action.key())
            .with("operation_key", action.key())
            .with("transition-key", format!("{}:{}:0:{uuid}", action.id, cluster.next_graph - 1))
            .with("call-id", "7")
            .with("rc-code", "0")
            .with("op-status", "0");
        let id = action.on_node_uuid();
        let path = format!("/cib/status/node_state[@id='{id}']/lrm[@id='{id}']/lrm_resources");
        let resource = Element::new("lrm_resource").with("id", "r").with_child(op);
        let change = Element::new("change").with("operation", "create").with("path", path);
        send_patch(&mut cluster, change.with_child(resource));
        n_results += 1;
    }
    assert_eq!(n_results, N_RESOURCES * (n_probes + 2));
    assert_eq!(cluster.nodes[0].core.state(), State::Idle);
    visits() - before
}

#[test]
fn a_transition_of_twice_the_actions_costs_twice_as_much() {
    let (half, whole) = (execute(7), execute(16));
    assert!(half > 9000, "{half}");
    // Allow for the fixed cost of a transition.
    assert!(whole * 100 <= half * 201, "{half} for 9,000 actions, {whole} for 18,000");
}

/// Starts 200 resources one after another, and changes `attribute` during the first start. Returns
/// how many actions began within `span`. `task` is that of the tenth action.
fn begun_after_change(attribute: &str, task: &str, span: Duration) -> usize {
    let mut cluster = Cluster::new(2);
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    for id in 1..=200 {
        let task = if id == 10 { task } else { "start" };
        let input = format!("<trigger><rsc_op id='{}'/></trigger>", id - 1);
        cluster.graph.push_str(&format!(
            "<synapse><action_set><rsc_op id='{id}' operation='{task}' \
             operation_key='r{id}_{task}_0' on_node='n2' on_node_uuid='2'><primitive id='r{id}' \
             class='ocf' provider='heartbeat' type='Dummy'/><attributes \
             CRM_meta_timeout='20000'/></rsc_op></action_set><inputs>{}</inputs></synapse>",
            if id == 1 { "" } else { &input }
        ));
    }
    let patch = |cluster: &mut Cluster, diff: Element| {
        let now = cluster.now();
        cluster.nodes[0].core.handle_input(now, Input::CibChanged(&diff));
        cluster.drain(0);
        cluster.wire.clear();
    };
    patch(&mut cluster, created("/cib/configuration/resources", Element::new("primitive")));
    cluster.graph.clear();
    let (planned, uuid) = (cluster.next_graph, cluster.nodes[0].core.setup.te_uuid.clone());
    let pair = Element::new("nvpair").with("id", format!("status-2-{attribute}"));
    let state = "/cib/status/node_state[@id='2']";
    patch(&mut cluster, created(&format!("{state}/transient_attributes[@id='2']"), pair));
    cluster.wait(span);
    let mut begun = 0;
    loop {
        let running = cluster.nodes[0].core.engine.latest_graph().running().next().cloned();
        let Some(action) = running else { break };
        let op = Element::new("lrm_rsc_op")
            .with("operation_key", action.key())
            .with("transition-key", format!("{}:{}:0:{uuid}", action.id, planned - 1))
            .with("call-id", "7")
            .with("rc-code", "0")
            .with("op-status", "0");
        patch(&mut cluster, created(&format!("{state}/lrm[@id='2']/lrm_resources"), op));
        begun += 1;
    }
    // It also runs during a slow start. This one ignores the busy resources, so that plan is dropped.
    let runs = if span.is_zero() { 1 } else { 2 };
    assert_eq!(cluster.next_graph, planned + runs, "the scheduler runs again");
    begun
}

#[test]
fn a_large_transition_collects_promotion_scores_but_never_acts_on_old_ones() {
    assert_eq!(begun_after_change("master-db", "start", Duration::ZERO), 200);
    assert_eq!(begun_after_change("master-db", "promote", Duration::ZERO), 9);
    assert_eq!(begun_after_change("master-db", "demote", Duration::ZERO), 9);
    assert_eq!(begun_after_change("master-db", "start", Duration::from_secs(1)), 1);
    assert_eq!(begun_after_change("pingd", "start", Duration::ZERO), 1);
}

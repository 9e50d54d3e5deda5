//! Tests of graph execution: ordering, aborts and limits.

use super::*;
use crate::controld::transition::action::Removed;

/// `1 -> 2 -> 3 (pseudo)`, and 4 on its own with priority 10.
const TEXT: &str = "<transition_graph cluster-delay='60s' stonith-timeout='1min' \
    batch-limit='0' transition_id='5'>\
    <synapse id='0'><action_set><rsc_op id='1' operation='stop' on_node='a' on_node_uuid='1'>\
    <attributes CRM_meta_timeout='20000'/></rsc_op></action_set><inputs/></synapse>\
    <synapse id='1'><action_set><rsc_op id='2' operation='start' on_node='b' \
    on_node_uuid='2'/></action_set><inputs><trigger><rsc_op id='1'/></trigger></inputs>\
    </synapse>\
    <synapse id='2'><action_set><pseudo_event id='3' operation='x'/></action_set>\
    <inputs><trigger><rsc_op id='2'/></trigger></inputs></synapse>\
    <synapse id='3' priority='10'><action_set><crm_event id='4' operation='y' on_node='a' \
    on_node_uuid='1'/></action_set><inputs/></synapse></transition_graph>";

fn graph() -> Graph {
    Graph::unpack(&xml::parse(TEXT).unwrap(), "pe-input-1", |_| false).unwrap()
}

/// Starts all ready actions, with no batch limit and a job limit of 100 per node. Returns their ids
/// and the graph's state.
fn pass(graph: &mut Graph) -> (Vec<i32>, Pass) {
    let fired = graph.fire(0, |_| 100, &[]);
    (fired, graph.outcome())
}

#[test]
fn actions_start_when_their_inputs_are_done() {
    let mut graph = graph();
    assert_eq!(graph.action(1).unwrap().timeout, Duration::from_secs(20));
    assert_eq!(pass(&mut graph), (vec![1, 4], Pass::Active));
    assert_eq!(pass(&mut graph), (vec![], Pass::Pending));
    graph.finish(1);
    assert_eq!(pass(&mut graph), (vec![2], Pass::Active));
    graph.finish(2);
    graph.finish(4);
    assert_eq!(pass(&mut graph), (vec![3], Pass::Active));
    graph.finish(3);
    assert_eq!(pass(&mut graph), (vec![], Pass::Complete));
    assert_eq!(graph.counts().completed, 4);
}

#[test]
fn a_failed_action_blocks_what_depends_on_it() {
    let mut graph = graph();
    pass(&mut graph);
    graph.action_mut(1).unwrap().failed = true;
    graph.finish(1);
    graph.finish(4);
    graph.abort(1);
    let (fired, outcome) = pass(&mut graph);
    assert_eq!((fired, outcome), (vec![], Pass::Complete));
    assert!(graph.counts().incomplete > 0);
}

#[test]
fn an_abort_lets_only_higher_priorities_start() {
    let mut graph = graph();
    graph.abort(5);
    assert_eq!(pass(&mut graph).0, [4]);
    assert_eq!(graph.counts().skipped, 1);
    assert!(!graph.abort(3), "a lower priority changes nothing");
    assert_eq!(graph.abort_priority, 5);
}

/// The monitor of an operation whose failure has expired may fail again at once.
#[test]
fn failures_are_cleared_before_other_actions_start() {
    let text = TEXT.replace("operation='y'", "operation='clear_failcount'");
    let mut graph = Graph::unpack(&xml::parse(&text).unwrap(), "", |_| false).unwrap();
    assert_eq!(pass(&mut graph).0, [4, 1]);
}

#[test]
fn a_batch_limit_holds_back() {
    let mut graph = graph();
    assert_eq!(graph.fire(1, |_| 100, &[]), [1]);
    assert_eq!(graph.outcome(), Pass::Active);
    assert_eq!(graph.fire(1, |_| 100, &[]), [0; 0]);
    graph.finish(1);
    assert_eq!(graph.fire(1, |_| 100, &[]), [2]);
}

#[test]
fn a_lost_node_fails_its_actions() {
    let mut graph = graph();
    pass(&mut graph);
    assert_eq!(graph.fail_node("1", |_| None), 2);
    assert_eq!(pass(&mut graph), (vec![], Pass::Complete));
}

#[test]
fn an_unexpected_probe_result_aborts_all_but_probes() {
    let action = |id: u32, task: &str| {
        format!(
            "<synapse><action_set><rsc_op id='{id}' operation='{task}' on_node='a' \
             on_node_uuid='1'/></action_set><inputs/></synapse>"
        )
    };
    let text = format!(
        "<transition_graph cluster-delay='60s' transition_id='5'>{}{}{}{}</transition_graph>",
        action(1, "monitor"),
        action(2, "start"),
        action(3, "monitor"),
        action(4, "monitor")
    );
    let mut graph = Graph::unpack(&xml::parse(&text).unwrap(), "", |_| false).unwrap();
    assert_eq!(graph.fire(0, |_| 1, &[]), [1]);
    graph.action_mut(1).unwrap().failed = true;
    graph.finish(1);
    graph.abort_except_probes(1);
    assert_eq!(graph.fire(0, |_| 1, &[]), [3]);
    graph.finish(3);
    graph.abort(1);
    assert_eq!(graph.fire(0, |_| 1, &[]), [0; 0]);
    assert_eq!((graph.outcome(), graph.counts().skipped), (Pass::Complete, 2));
}

#[test]
fn a_node_at_its_job_limit_does_not_block_others() {
    let action = |id: u32, task: &str, node: &str| {
        format!(
            "<synapse><action_set><rsc_op id='{id}' operation='{task}' on_node='{node}' \
             on_node_uuid='1'/></action_set><inputs/></synapse>"
        )
    };
    let text = format!(
        "<transition_graph cluster-delay='60s' transition_id='5' migration-limit='1'>{}{}{}{}{}\
         </transition_graph>",
        action(1, "migrate_to", "a"),
        action(2, "migrate_to", "A"),
        action(3, "start", "a"),
        action(4, "start", "a"),
        action(5, "start", "b")
    );
    let mut graph = Graph::unpack(&xml::parse(&text).unwrap(), "", |_| false).unwrap();
    assert_eq!(graph.fire(0, |_| 2, &[]), [1, 3, 5]);
    graph.finish(3);
    assert_eq!(graph.fire(0, |_| 2, &[]), [4]);
    graph.finish(1);
    assert_eq!(graph.fire(0, |_| 2, &[]), [2]);
}

#[test]
fn the_actions_of_other_graphs_count_towards_each_limit() {
    let text = TEXT.replace("'stop'", "'migrate_to'");
    let limited = text.replace("batch-limit='0'", "migration-limit='1'");
    for (text, batch_limit, job_limit) in [(&text, 1, 9), (&text, 0, 1), (&limited, 0, 9)] {
        let mut earlier = Graph::unpack(&xml::parse(text).unwrap(), "", |_| false).unwrap();
        let mut later = earlier.clone();
        pass(&mut earlier);
        earlier.finish(4);
        assert_eq!(later.fire(batch_limit, |_| job_limit, &[&earlier]), [4]);
        later.finish(4);
        assert_eq!(later.fire(batch_limit, |_| job_limit, &[&earlier]), [0; 0]);
        assert_eq!(later.outcome(), Pass::Pending);
        let mut aborted = later.clone();
        aborted.abort(INFINITY);
        assert_eq!(aborted.outcome(), Pass::Complete);
        earlier.finish(1);
        assert_eq!(later.fire(batch_limit, |_| job_limit, &[&earlier]), [1]);
    }
}

#[test]
fn after_an_abort_only_actions_of_a_high_priority_remain_unfinished() {
    let unfinished = |graph: &Graph| Vec::from_iter(graph.unfinished().iter().map(|it| it.id));
    for (priority, left) in [(0, &[1, 4][..]), (INFINITY, &[1, 4, 2, 3])] {
        let text = TEXT.replace("<synapse id='1'", &format!("<synapse priority='{priority}'"));
        let mut graph = Graph::unpack(&xml::parse(&text).unwrap(), "", |_| false).unwrap();
        assert_eq!(unfinished(&graph), [1, 4, 2, 3]);
        pass(&mut graph);
        graph.abort(INFINITY);
        assert_eq!(unfinished(&graph), left);
    }
}

#[test]
fn a_planned_removal_is_expected_once() {
    let text = "<transition_graph cluster-delay='60s' transition_id='5'><synapse><action_set>\
                <rsc_op id='1' operation='delete' on_node='a' on_node_uuid='1'>\
                <primitive id='D' type='x'/></rsc_op></action_set><inputs/></synapse>\
                </transition_graph>";
    let mut graph = Graph::unpack(&xml::parse(text).unwrap(), "", |_| false).unwrap();
    let removal = Removal { node: "1".to_owned(), rsc: "D".to_owned(), what: Removed::History };
    assert!(!graph.take_expected_removal(&removal), "not yet");
    pass(&mut graph);
    graph.finish(1);
    assert!(!graph.take_expected_removal(&Removal { node: "2".to_owned(), ..removal.clone() }));
    assert!(graph.take_expected_removal(&removal) && !graph.take_expected_removal(&removal));
}

#[test]
fn malformed_graphs_do_not_panic() {
    for text in [
        "<transition_graph/>",
        "<transition_graph transition_id='1'/>",
        "<transition_graph transition_id='x' cluster-delay='60s'/>",
    ] {
        assert!(Graph::unpack(&xml::parse(text).unwrap(), "", |_| false).is_none(), "{text}");
    }
    let odd = "<transition_graph transition_id='1' cluster-delay='60s'><synapse><action_set>\
               <rsc_op/><huh id='1'/></action_set></synapse><synapse/></transition_graph>";
    let mut graph = Graph::unpack(&xml::parse(odd).unwrap(), "", |_| false).unwrap();
    for _ in 0..3 {
        pass(&mut graph);
    }
}

#[test]
fn a_promotion_waits_for_the_probes_of_its_resource() {
    let synapse = |id: i32, task: &str, resource: &str| {
        format!(
            "<synapse id='{id}'><action_set><rsc_op id='{id}' operation='{task}' \
             operation_key='{resource}_{task}_0' on_node='n{id}' on_node_uuid='{id}'>\
             <primitive id='{resource}'/><attributes/></rsc_op></action_set><inputs/></synapse>"
        )
    };
    let all =
        synapse(1, "promote", "db") + &synapse(2, "monitor", "db") + &synapse(3, "monitor", "ip");
    let text =
        format!("<transition_graph cluster-delay='60s' transition_id='1'>{all}</transition_graph>");
    let mut graph = Graph::unpack(&xml::parse(&text).unwrap(), "", |_| false).unwrap();
    assert_eq!(graph.fire(0, |_| 10, &[]), [2, 3]);
    graph.finish(2);
    assert_eq!(graph.fire(0, |_| 10, &[]), [1]);
}

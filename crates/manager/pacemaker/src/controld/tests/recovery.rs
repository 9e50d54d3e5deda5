//! Tests of joins, clock steps and shutdowns that must lose no failure and no change.

use super::*;
use crate::controld::executor::history::status;
use crate::controld::fencing::FencerReply;

fn started(n: u32, prepare: impl FnOnce(&mut Cluster)) -> Cluster {
    let mut cluster = Cluster::new(n);
    prepare(&mut cluster);
    cluster.start();
    cluster.wait(Duration::from_secs(21));
    cluster
}

fn option(name: &str, value: &str) -> String {
    format!(
        "<crm_config><cluster_property_set id='o'><nvpair id='o1' name='{name}' value='{value}'/>\
         </cluster_property_set></crm_config>"
    )
}

impl Cluster {
    fn input(&mut self, at: usize, input: Input<'_>) {
        let now = self.now();
        self.nodes[at].core.handle_input(now, input);
        self.drain(at);
    }

    /// The node and the value of each update of an attribute that a controller has sent.
    fn updates(&self, at: usize, name: &str) -> Vec<(&str, &str)> {
        let all = self.nodes[at].attrd.iter().flat_map(Element::descendants);
        all.filter(|update| update.get("attr_name") == Some(name))
            .map(|update| (update.get("attr_host").unwrap(), update.get("attr_value").unwrap()))
            .collect()
    }

    fn has_written(&self, at: usize, text: &str) -> bool {
        let mut data = self.nodes[at].cib.iter().filter_map(|request| request.data.as_ref());
        data.any(|data| data.to_text().contains(text))
    }

    /// Adds a node to the ring whose controller does not run.
    fn add_to_ring(&mut self, members: &[u32]) {
        self.ring += 4;
        let members: Vec<NodeId> = members.iter().copied().map(NodeId).collect();
        self.input(0, Input::Quorum { quorate: true, ring: self.ring, members: &members });
        self.run();
    }

    fn boot(&mut self, at: usize) {
        self.nodes[at].up = true;
        self.membership(&[]);
        self.wait(Duration::from_secs(6));
    }
}

/// The state of n3, on which the monitor of D has failed at `time`. `more` is further content.
fn failed_monitor(time: i64, more: &str) -> String {
    let key = "3:2:0:6786b6a2-3f80-428f-b0a3-a1a9af40dbae";
    format!(
        "<node_state id='3' uname='n3' in_ccm='true'><lrm id='3'><lrm_resources>\
         <lrm_resource id='D'><lrm_rsc_op id='D_last_failure_0' operation='monitor' \
         operation_key='D_monitor_10000' interval='10000' call-id='8' rc-code='7' op-status='0' \
         transition-key='{key}' transition-magic='0:7;{key}' last-rc-change='{time}'/>\
         </lrm_resource></lrm_resources></lrm>{more}</node_state>"
    )
}

fn last_failure(time: i64) -> String {
    format!(
        "<transient_attributes id='3'><instance_attributes id='s'><nvpair id='p' \
         name='last-failure-D#monitor_10000' value='{time}'/></instance_attributes>\
         </transient_attributes>"
    )
}

const FAIL_COUNT: &str = "fail-count-D#monitor_10000";

#[test]
fn a_failure_during_a_join_is_counted_once() {
    let mut cluster = started(3, |_| {});
    let announce = cluster.nodes[1].core.cx().request("join_announce", None, "dc", "crmd", None);
    let xml = announce.with("src", "n2");
    cluster.input(0, Input::Group(&Event::Message { from: NodeId(2), name: "n2".into(), xml }));
    assert_eq!(cluster.states()[0], State::Integration);
    cluster.status = failed_monitor(1010, "");
    let failure = created("/cib/status", xml::parse(&cluster.status).unwrap());
    cluster.input(0, Input::CibChanged(&failure));
    cluster.wait(Duration::from_secs(1000));
    assert_eq!(cluster.updates(0, FAIL_COUNT), [("n3", "value++")]);
}

#[test]
fn a_new_dc_counts_the_failures_that_the_old_one_did_not() {
    for (was_counted, was_cleared, expected) in
        [(false, false, 1), (true, false, 0), (false, true, 0)]
    {
        let mut cluster = started(3, |_| {});
        let state = failed_monitor(1010, "");
        cluster.input(1, Input::CibChanged(&created("/cib/status", xml::parse(&state).unwrap())));
        if was_counted {
            let count = xml::parse(&last_failure(1010)).unwrap();
            cluster.input(1, Input::CibChanged(&created("/cib/status/node_state[@id='3']", count)));
        }
        if !was_cleared {
            cluster.status = state;
        }
        cluster.crash(0);
        cluster.wait(Duration::from_secs(1));
        assert_eq!(cluster.updates(1, FAIL_COUNT).len(), expected, "{was_counted} {was_cleared}");
    }
}

#[test]
fn failures_in_the_future_are_dated_now_once() {
    for (status, expected) in [
        (failed_monitor(50_000, &last_failure(50_000)), 1),
        (failed_monitor(50_000, ""), 1),
        (failed_monitor(50_000, &last_failure(900)), 0),
        (failed_monitor(900, ""), 0),
    ] {
        let mut cluster = started(3, |cluster| cluster.status.clone_from(&status));
        cluster.wait(Duration::from_secs(1000));
        let updates = cluster.updates(0, "last-failure-D#monitor_10000");
        assert_eq!(updates, [("n3", "1001")][..expected], "{status}");
    }
}

#[test]
fn a_shutdown_lock_in_the_future_is_dated_now() {
    let status = failed_monitor(900, "").replace("id='D'", "id='D' shutdown-lock='50000'");
    let cluster = started(3, |cluster| cluster.status = status);
    assert!(cluster.has_written(0, "shutdown-lock=\"1001\""));
}

#[test]
fn a_step_of_the_clock_causes_a_transition() {
    for (step, expected) in [(0, 0), (2, 0), (600, 1), (-600, 1)] {
        let mut cluster = started(1, |_| {});
        let before = cluster.n_scheduled();
        cluster.epoch += step;
        cluster.wait(Duration::from_secs(60));
        assert_eq!(cluster.n_scheduled() - before, expected, "{step}");
    }
}

#[test]
fn a_partition_that_cannot_fence_itself_stops_its_resources() {
    let mut cluster = started(3, |cluster| {
        cluster.nodes[0].configuration = option("no-quorum-policy", "suicide");
        cluster.device.on = true;
    });
    let policy = |cluster: &Cluster| {
        let mut all = cluster.planned.descendants();
        let pair = all.find(|it| it.get("name") == Some("no-quorum-policy")).unwrap();
        pair.get("value").unwrap().to_owned()
    };
    cluster.crash(1);
    cluster.crash(2);
    assert_eq!(policy(&cluster), "suicide");
    let (at, tag) = cluster.device.waiting.remove(0);
    let reply = &FencerReply::failure(status::NO_FENCE_DEVICE, "");
    cluster.input(at, Input::FencerReply { tag, reply });
    cluster.wait(Duration::from_secs(1));
    assert_eq!(policy(&cluster), "stop");
    cluster.add_to_ring(&[1, 2]);
    cluster.boot(1);
    cluster.device.on = false;
    for (at, tag) in std::mem::take(&mut cluster.device.waiting) {
        cluster.input(at, Input::FencerReply { tag, reply: &fencing::success(None) });
    }
    cluster.wait(Duration::from_secs(10));
    assert_eq!(policy(&cluster), "suicide");
}

#[test]
fn a_dc_writes_its_options_only_after_a_join_with_quorum() {
    let mut cluster = started(2, |cluster| {
        cluster.nodes[1].up = false;
        cluster.nodes[0].configuration = option("have-watchdog", "true");
    });
    let names = ["have-watchdog", "dc-version", "cluster-infrastructure", "cluster-name"];
    assert_eq!(cluster.states()[0], State::Idle);
    let planned = cluster.planned.descendants().find(|it| it.get("name") == Some(names[0]));
    assert_eq!(planned.unwrap().get("value"), Some("false"));
    // The other node's vote gives quorum, but its CIB is not known yet.
    cluster.add_to_ring(&[1, 2]);
    cluster.wait(Duration::from_secs(10));
    assert_eq!(names.map(|name| cluster.has_written(0, name)), [false; 4]);
    cluster.boot(1);
    assert_eq!(names.map(|name| cluster.has_written(0, name)), [true; 4]);
}

#[test]
fn a_join_that_discards_a_change_reports_it() {
    for (name, expected) in [("maintenance-mode", &[("n2", "5")][..]), ("have-watchdog", &[])] {
        let cluster = started(3, |cluster| cluster.nodes[1].configuration = option(name, "true"));
        assert_eq!(cluster.updates(0, "#discarded-configuration"), expected);
    }
}

#[test]
fn a_late_node_is_compared_with_the_current_configuration() {
    for (value, expected) in [("true", &[][..]), ("false", &[("n3", "5")])] {
        let mut cluster = started(3, |_| {});
        for node in &mut cluster.nodes {
            node.configuration = option("maintenance-mode", "true");
        }
        cluster.crash(2);
        cluster.wait(Duration::from_secs(1));
        cluster.nodes[2] = Node::new(3, 203, 3);
        cluster.nodes[2].configuration = option("maintenance-mode", value);
        cluster.input(2, Input::Start);
        cluster.boot(2);
        assert_eq!(cluster.states(), [State::Idle, State::NotDc, State::NotDc]);
        let mut reported = cluster.updates(0, "#discarded-configuration");
        reported.dedup();
        assert_eq!(reported, expected);
    }
}

#[test]
fn the_scheduler_learns_how_long_a_node_has_been_pending() {
    let mut cluster = started(2, |cluster| {
        cluster.nodes[1].up = false;
        cluster.nodes[0].configuration = option("node-pending-timeout", "10s");
    });
    cluster.status = "<node_state id='2' uname='n2' in_ccm='true' crmd='offline'/>".to_owned();
    let since = |cluster: &Cluster| {
        let state = cluster.planned.at(&["status", "node_state"]).unwrap();
        state.get("in_ccm").unwrap().parse::<i64>().unwrap()
    };
    let joined = cluster.now().unix_seconds;
    cluster.add_to_ring(&[1, 2]);
    assert_eq!(since(&cluster), joined);
    // A step of the clock does not count as waiting.
    cluster.epoch += 3600;
    cluster.wait(Duration::from_secs(5));
    assert_eq!(since(&cluster), joined + 3600);
}

#[test]
fn a_node_that_is_stopped_before_its_election_still_plans_its_shutdown() {
    let mut cluster = Cluster::new(3);
    cluster.graph = "<synapse id='0'><action_set><crm_event id='1' operation='do_shutdown' \
                     operation_key='do_shutdown-n1' on_node='n1' on_node_uuid='1'><attributes/>\
                     </crm_event></action_set><inputs/></synapse>"
        .to_owned();
    (cluster.nodes[1].up, cluster.nodes[2].up) = (false, false);
    cluster.start();
    cluster.wait(Duration::from_secs(2));
    cluster.input(0, Input::Shutdown);
    cluster.wait(Duration::from_secs(25));
    assert_eq!((cluster.n_scheduled(), cluster.nodes[0].exit), (1, Some(0)));
    // Corosync then reports the controller's own departure.
    cluster.input(0, Input::Group(&Event::Evicted));
    let log = cluster.nodes[0].log.join("\n");
    assert!(!log.contains("Cannot shut down") && !log.contains("Lost connection"), "{log}");
    assert_eq!(cluster.nodes[0].exit, Some(0));
}

#[test]
fn a_new_dc_repeats_its_shutdown_request_before_it_is_idle() {
    let mut cluster = Cluster::new(3);
    cluster.graph = "<synapse id='0'><action_set><rsc_op id='1' operation='monitor' \
                     operation_key='d_monitor_0' on_node='n1' on_node_uuid='1'><primitive id='d' \
                     class='ocf' provider='x' type='y'/><attributes CRM_meta_timeout='600000'/>\
                     </rsc_op></action_set><inputs/></synapse>"
        .to_owned();
    (cluster.nodes[1].up, cluster.nodes[2].up) = (false, false);
    cluster.start();
    cluster.wait(Duration::from_secs(2));
    cluster.input(0, Input::Shutdown);
    cluster.wait(Duration::from_secs(25));
    assert_eq!(cluster.states()[0], State::TransitionEngine);
    assert_eq!(cluster.updates(0, "shutdown").len(), 1);
}

#[test]
fn a_node_with_an_unusable_cib_stays_down() {
    let mut node = Node::new(1, 101, 1);
    let cib = Element::new("cib").with("validate-with", "pacemaker-9.9");
    node.core.handle_input(Now::default(), Input::Start);
    while node.exit.is_none() {
        let input = match node.core.poll_output().unwrap() {
            Output::Connect(service) => Input::ConnectResult { service, ok: true },
            Output::Cib(tag, _) => Input::CibReply { tag, rc: -203, output: Some(&cib) },
            Output::Log(_, text) => {
                node.log.push(text);
                continue;
            }
            Output::Exit(code) => {
                node.exit = Some(code);
                continue;
            }
            _ => continue,
        };
        node.core.handle_input(Now::default(), input);
    }
    assert_eq!(node.exit, Some(100));
    assert!(node.log.iter().any(|line| line.contains("schema pacemaker-9.9")), "{:#?}", node.log);
}

//! Checks that the transition engine neither stalls nor retries in a tight loop.

use super::*;

const MONITOR_LATE: &str = "<synapse id='0'><action_set><rsc_op id='1' operation='monitor' \
    operation_key='D_monitor_10000' on_node='n2' on_node_uuid='2'><primitive id='D' class='ocf' \
    provider='heartbeat' type='Dummy'/><attributes crm_feature_set='3.16.1' \
    CRM_meta_timeout='20000' CRM_meta_interval='10000' CRM_meta_start_delay='DELAY' \
    CRM_meta_name='monitor'/></rsc_op></action_set><inputs/></synapse>";

impl Cluster {
    /// Completes node 2's pending operations and delivers the CIB changes to the DC, with
    /// `shutdown-lock` set to `lock`. Returns the number of operations.
    fn executor_ends(&mut self, rc: i32, lock: Option<&str>) -> usize {
        self.executor_ends_with(|_| rc, lock)
    }

    /// Like `executor_ends`, but `rc` gives the exit code for each resource.
    fn executor_ends_with(&mut self, rc: impl Fn(&str) -> i32, lock: Option<&str>) -> usize {
        let requested: Vec<Element> = self.nodes[1]
            .executor
            .drain(..)
            .filter(|command| command.get("lrmd_op") == Some("lrmd_rsc_exec"))
            .filter_map(|command| command.at(&["lrmd_calldata", "lrmd_rsc"]).cloned())
            .collect();
        for rsc in &requested {
            let text = |name: &str| rsc.get(name).unwrap_or("").to_owned();
            let result = Element::new("lrmd_notify")
                .with("lrmd_op", "lrmd_rsc_exec")
                .with("lrmd_rsc_id", text("lrmd_rsc_id"))
                .with("lrmd_rsc_action", text("lrmd_rsc_action"))
                .with("lrmd_rsc_interval", text("lrmd_rsc_interval"))
                .with("lrmd_callid", (self.nodes[1].next_call - 1).to_string())
                .with("lrmd_exec_rc", rc(&text("lrmd_rsc_id")).to_string())
                .with("lrmd_exec_op_status", "0")
                .with("lrmd_rsc_userdata_str", text("lrmd_rsc_userdata_str"));
            self.nodes[1].cib.clear();
            let now = self.now();
            self.nodes[1].core.handle_input(now, Input::ExecutorNotification(&result));
            self.drain(1);
            if text("lrmd_rsc_action") == "notify" {
                self.run();
                continue;
            }
            let written = self.nodes[1].cib[0].data.clone().unwrap();
            let mut state = written.child("node_state").unwrap().clone();
            let resource = state
                .child_mut("lrm")
                .and_then(|lrm| lrm.child_mut("lrm_resources"))
                .and_then(|resources| resources.child_mut("lrm_resource"))
                .unwrap();
            assert!(!resource.has("shutdown-lock"), "no action carried a lock");
            if let Some(lock) = lock {
                resource.set("shutdown-lock", lock);
            }
            let diff = created("/cib/status", state);
            let now = self.now();
            self.nodes[0].core.handle_input(now, Input::CibChanged(&diff));
            self.drain(0);
            self.run();
        }
        requested.len()
    }

    fn log(&self, at: usize) -> String {
        self.nodes[at].log.join("\n")
    }
}

#[test]
fn a_cleared_shutdown_lock_keeps_no_action_waiting() {
    for lock in [None, Some("0"), Some("1700000000")] {
        let mut cluster = Cluster::new(2);
        cluster.graph = START_D.to_owned();
        cluster.start();
        cluster.wait(Duration::from_secs(1));
        cluster.graph.clear();
        assert_eq!(cluster.executor_ends(0, lock), 1);
        assert_eq!(cluster.states()[0], State::Idle, "{lock:?}: {}", cluster.log(0));
        assert!(cluster.log(0).contains("(Complete=1, Pending=0"), "{lock:?}");
    }
}

#[test]
fn monitors_that_begin_late_do_not_hold_up_the_transition() {
    for (delay, state) in [("360000", State::Idle), ("300000", State::TransitionEngine)] {
        let mut cluster = Cluster::new(2);
        cluster.graph = MONITOR_LATE.replace("DELAY", delay);
        cluster.start();
        // The simulated scheduler would keep returning this graph; once is enough.
        cluster.wait(Duration::from_millis(900));
        cluster.graph.clear();
        cluster.wait(Duration::from_secs(5));
        assert_eq!(cluster.states()[0], state, "{delay}: {}", cluster.log(0));
        assert!(!cluster.log(0).contains("Event failed"));
    }
}

#[test]
fn failed_actions_do_not_starve_others() {
    let mut cluster = Cluster::new(2);
    let other = START_D.replace("'D", "'E").replace("id='1'", "id='2'").replace("id='0'", "id='1'");
    cluster.graph = format!("{START_D}{other}");
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    let requested = |cluster: &Cluster| -> Vec<String> {
        let commands = cluster.nodes[1].executor.iter();
        commands
            .filter_map(|command| command.at(&["lrmd_calldata", "lrmd_rsc"]))
            .filter(|rsc| rsc.has("lrmd_rsc_action"))
            .filter_map(|rsc| rsc.get("lrmd_rsc_id").map(str::to_owned))
            .collect()
    };
    assert_eq!(requested(&cluster), ["D", "E"]);
    cluster.executor_ends_with(|rsc| i32::from(rsc == "D"), None);
    cluster.wait(Duration::from_millis(500));
    assert_eq!(requested(&cluster), ["E", "D"]);
}

#[test]
fn repeated_failures_are_delayed_and_reported() {
    let mut cluster = Cluster::new(2);
    cluster.graph = START_D.to_owned();
    cluster.start();
    let mut tries = 0;
    for _ in 0..600 {
        cluster.wait(Duration::from_millis(100));
        tries += cluster.executor_ends(1, None);
    }
    // Ten at once, then after 1, 3, 7, 15, 31 seconds.
    assert!((14..=17).contains(&tries), "{tries} tries in a minute: {}", cluster.log(0));
    let lines: Vec<&String> =
        cluster.nodes[0].log.iter().filter(|line| line.contains("again and again")).collect();
    assert_eq!(lines.len(), 1, "{lines:?}");
    assert!(lines[0].starts_with("D_start_0 fails again and again on n2 (11 times): "));
    let attribute = |cluster: &Cluster| {
        let mut updates = cluster.nodes[0].attrd.iter().rev();
        let last = updates.find(|update| update.get("attr_name") == Some("#transition-brake"));
        last.and_then(|update| {
            assert_eq!(update.get("attr_is_private"), Some("1"));
            update.get("attr_value").map(str::to_owned)
        })
    };
    assert!(attribute(&cluster).is_some_and(|value| value.ends_with(" 1 n2 D_start_0")));

    // A configuration change resets the backoff and triggers an immediate retry.
    let change = Element::new("change").with("operation", "modify");
    let change = change.with("path", "/cib/configuration/resources");
    let now = cluster.now();
    cluster.nodes[0].core.handle_input(
        now,
        Input::CibChanged(&Element::new("diff").with("format", "2").with_child(change)),
    );
    cluster.drain(0);
    cluster.run();
    assert_eq!(cluster.executor_ends(1, None), 1);
    assert_eq!(attribute(&cluster), None);
}

#[test]
fn aborts_repeat_a_notification_only_once() {
    let mut cluster = Cluster::new(2);
    let attributes = "<attributes CRM_meta_notify_type='pre' CRM_meta_notify_operation='promote' ";
    cluster.graph = START_D.replace("start", "notify").replace("<attributes ", attributes);
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    // Once the DC has been idle, the same notification announces another action.
    for notifications in [1, 1, 0, 1] {
        if notifications > 0 {
            cluster.nodes[0].core.engine().abort("Test");
        }
        cluster.wait(Duration::from_secs(6));
        assert_eq!(cluster.executor_ends(0, None), notifications, "{}", cluster.log(0));
        cluster.wait(Duration::from_secs(1));
    }
}

#[test]
fn a_failed_notification_does_not_abort_the_transition() {
    let mut cluster = Cluster::new(2);
    cluster.graph = START_D.replace("start", "notify");
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    assert_eq!(cluster.executor_ends(5, None), 1);
    cluster.wait(Duration::from_secs(5));
    assert_eq!(cluster.states()[0], State::Idle, "{}", cluster.log(0));
    assert_eq!(cluster.executor_ends(5, None), 0);
}

#[test]
fn an_agent_that_sets_a_permanent_attribute_is_delayed_too() {
    let mut cluster = Cluster::new(2);
    cluster.graph = START_D.to_owned();
    cluster.start();
    let set = "/cib/configuration/nodes/node[@id='2']/instance_attributes[@id='nodes-2']";
    let diff = created(set, Element::new("nvpair"));
    let mut tries = 0;
    for _ in 0..600 {
        cluster.wait(Duration::from_millis(100));
        if cluster.states()[0] == State::TransitionEngine {
            let now = cluster.now();
            cluster.nodes[0].core.handle_input(now, Input::CibChanged(&diff));
            tries += cluster.executor_ends(1, None);
        }
    }
    assert!((14..=17).contains(&tries), "{tries} tries in a minute");
}

/// The last plan may have read the CIB between the removals of the fail count and of the entry.
#[test]
fn a_plan_follows_the_expected_removal_of_a_failure() {
    let clear = START_D.replace("rsc_op", "crm_event").replace("start", "clear_failcount");
    let clear = clear.replace("<attributes ", "<attributes CRM_meta_op_no_wait='true' ");
    let slow = START_D.replace("'D", "'E").replace("id='1'", "id='2'").replace("id='0'", "id='1'");
    let path = "/cib/status/node_state[@id='2']/lrm[@id='2']/lrm_resources\
        /lrm_resource[@id='D']/lrm_rsc_op[@id='D_last_failure_0']";
    let change = Element::new("change").with("operation", "delete").with("path", path);
    let diff = Element::new("diff").with("format", "2").with_child(change);
    for other in ["", &slow] {
        let mut cluster = Cluster::new(2);
        cluster.graph = format!("{clear}{other}");
        cluster.start();
        cluster.wait(Duration::from_secs(10));
        let (now, plans) = (cluster.now(), cluster.next_graph);
        cluster.nodes[0].core.handle_input(now, Input::CibChanged(&diff));
        cluster.drain(0);
        cluster.wait(Duration::from_secs(1));
        assert_eq!(cluster.next_graph, plans + 1, "{}", cluster.log(0));
        assert!(!cluster.log(0).contains("Resource operation removal"), "{}", cluster.log(0));
    }
}

/// A resource whose agent has changed needs a new probe, which only the next plan has.
#[test]
fn a_plan_follows_the_expected_removal_of_a_history() {
    let path = "/cib/status/node_state[@id='2']/lrm[@id='2']/lrm_resources/lrm_resource[@id='D']";
    let change = Element::new("change").with("operation", "delete").with("path", path);
    let diff = Element::new("diff").with("format", "2").with_child(change);
    let mut cluster = Cluster::new(2);
    cluster.graph = START_D.replace("start", "delete");
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    cluster.graph.clear();
    let (now, plans) = (cluster.now(), cluster.next_graph);
    cluster.nodes[0].core.handle_input(now, Input::CibChanged(&diff));
    cluster.drain(0);
    cluster.wait(Duration::from_secs(1));
    assert_eq!(cluster.next_graph, plans + 1, "{}", cluster.log(0));
    assert!(!cluster.log(0).contains("Resource state removal"), "{}", cluster.log(0));
}

/// The result passes through the CIB manager, so it arrives after the timers have been checked.
#[test]
fn a_dc_that_was_frozen_reads_the_waiting_result_but_still_gives_up_on_a_lost_one() {
    for has_result in [true, false] {
        let mut cluster = Cluster::new(2);
        cluster.graph = START_D.to_owned();
        cluster.start();
        cluster.wait(Duration::from_secs(1));
        cluster.graph.clear();
        cluster.now = cluster.now + Duration::from_secs(133);
        cluster.wait(Duration::from_secs(1));
        if has_result {
            assert_eq!(cluster.executor_ends(0, None), 1);
        }
        cluster.wait(Duration::from_secs(10));
        let log = cluster.log(0);
        assert_eq!(log.contains("did not send start result"), !has_result, "{log}");
        assert_eq!(cluster.states()[0], State::Idle, "{log}");
    }
}

#[test]
fn the_time_in_which_the_ring_delivers_nothing_does_not_count_against_an_action() {
    for has_result in [true, false] {
        let mut cluster = Cluster::new(2);
        cluster.graph = START_D.to_owned();
        cluster.start();
        cluster.wait(Duration::from_secs(1));
        cluster.graph.clear();
        cluster.is_stalled = true;
        cluster.wait(Duration::from_secs(150));
        cluster.is_stalled = false;
        cluster.run();
        cluster.wait(Duration::from_secs(20));
        if has_result {
            assert_eq!(cluster.executor_ends(0, None), 1);
        }
        cluster.wait(Duration::from_secs(240));
        let log = cluster.log(0);
        assert_eq!(log.contains("did not send start result"), !has_result, "{log}");
    }
}

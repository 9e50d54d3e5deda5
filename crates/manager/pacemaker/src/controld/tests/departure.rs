//! Actions whose results never arrive, while other graphs run.

use super::fencing::FENCE_N3;
use super::remote::{ON_N2, ON_REMOTE, action};
use super::*;

const ON_N3: &str = "on_node='n3' on_node_uuid='3'";
const THROUGH_N3: &str = "on_node='rem1' on_node_uuid='rem1' router_node='n3'";
const TASKS: [&str; 6] = ["start", "stop", "promote", "demote", "migrate_to", "migrate_from"];

impl Cluster {
    /// The tasks of the resource actions that the DC waits for.
    fn awaited(&self) -> Vec<String> {
        let running = self.nodes[0].core.transition().into_iter().flat_map(|it| it.1);
        running.filter(|it| it.resource().is_some()).map(|it| it.task.to_string()).collect()
    }

    /// Executes a graph next to the running ones.
    fn execute_too(&mut self, graph: &str) {
        self.wait(Duration::from_secs(1));
        self.is_partial = true;
        self.execute(graph);
    }

    fn pass_to_dc(&mut self, input: Input<'_>) {
        let now = self.now();
        self.nodes[0].core.handle_input(now, input);
        self.drain(0);
        self.run();
    }
}

/// Node 3 is being fenced by a later graph, or by an administrator.
fn during_fencing(task: &str, place: &str, is_planned: bool) -> Cluster {
    let mut cluster = Cluster::with_power();
    cluster.nodes[2].up = false;
    cluster.execute(&action(1, task, "D", place, ""));
    if is_planned {
        cluster.execute_too(FENCE_N3);
        assert_eq!(cluster.device.waiting.len(), 1);
    }
    assert_eq!(cluster.awaited(), [task]);
    cluster
}

#[test]
fn the_first_sign_of_a_departure_ends_the_actions_of_an_earlier_graph() {
    // N: the fencing succeeds. L: the node leaves the ring. G: only its controller leaves the group,
    // as when one ring change has the node as left and joined. B: the node is back.
    for order in ["NLB", "LNB", "LBN", "NGB", "GNB", "GBN"] {
        for (task, place) in TASKS.map(|it| (it, ON_N3)).into_iter().chain([("stop", THROUGH_N3)]) {
            for client in ["pacemaker-controld.101", "stonith_admin.7"] {
                let mut cluster = during_fencing(task, place, client != "stonith_admin.7");
                let old = [cluster.nodes[2].address];
                for event in order.chars() {
                    match event {
                        'N' => cluster.fencing_ends(client),
                        'L' => cluster.membership(&old),
                        'G' => cluster.kill_controller(2),
                        _ => cluster.restart_n3(),
                    }
                    cluster.run();
                    assert_eq!(cluster.awaited(), [""; 0], "{order} {place} {client}");
                }
            }
        }
    }
}

#[test]
fn a_late_fencing_result_leaves_the_actions_of_the_rejoined_node() {
    let mut cluster = Cluster::with_power();
    cluster.device.on = false;
    cluster.crash(2);
    cluster.restart_n3();
    cluster.wait(Duration::from_secs(5));
    cluster.execute(&action(1, "start", "D", ON_N3, ""));
    cluster.fencing_ends("stonith_admin.7");
    assert_eq!(cluster.awaited(), ["start"]);
}

#[test]
fn the_fencing_of_a_remote_or_guest_node_ends_its_actions() {
    const FENCED: &str = "<n t='st_notify' subt='st_notify_fence'><st_calldata><st_notify_fence \
        op-status='0' st_target='rem1' st_device_action='reboot'/></st_calldata></n>";
    const GUEST_DOWN: &str = "<synapse><action_set><pseudo_event id='1' operation='stonith' \
        on_node='rem1' on_node_uuid='rem1'><downed><node id='rem1'/></downed></pseudo_event>\
        </action_set><inputs/></synapse>";
    for (task, is_guest) in TASKS.into_iter().flat_map(|it| [(it, false), (it, true)]) {
        let mut cluster = Cluster::connected();
        cluster.status = "<node_state id='rem1' uname='rem1' remote_node='true'/>".to_owned();
        cluster.execute(&action(2, task, "D", ON_REMOTE, ""));
        assert_eq!(cluster.awaited(), [task]);
        match is_guest {
            true => cluster.execute_too(GUEST_DOWN),
            false => cluster.pass_to_dc(Input::FencerNotification(&xml::parse(FENCED).unwrap())),
        }
        assert_eq!(cluster.awaited(), [""; 0], "{is_guest}");
    }
}

#[test]
fn an_action_that_the_dc_times_out_is_counted_while_another_runs() {
    for (task, value) in [("start", "INFINITY"), ("stop", "INFINITY"), ("promote", "value++")] {
        let mut cluster = Cluster::new(2);
        cluster.start();
        cluster.wait(Duration::from_secs(1));
        let slow = action(2, "start", "D", "on_node='n1' on_node_uuid='1'", "");
        let slow = slow.replace("20000", "600000").replace("'D", "'E");
        cluster.execute(&(action(1, task, "D", ON_N2, "") + &slow));
        cluster.is_partial = true;
        cluster.nodes[0].attrd.clear();
        cluster.wait(Duration::from_secs(81));
        let mut written = cluster.nodes[0].cib.iter().filter_map(|it| it.data.as_ref());
        let record = written.find(|it| it.to_text().contains("did not return result in time"));
        let patch = created("/cib/status", record.unwrap().child("node_state").unwrap().clone());
        cluster.pass_to_dc(Input::CibChanged(&patch));
        assert_eq!(cluster.awaited(), ["start"]);
        let name = format!("fail-count-D#{task}_0");
        let updates = cluster.nodes[0].attrd.iter().flat_map(Element::children);
        let counts = updates.filter(|it| it.get("attr_name") == Some(&name));
        assert_eq!(Vec::from_iter(counts.filter_map(|it| it.get("attr_value"))), [value]);
    }
}

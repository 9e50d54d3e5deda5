//! Tests of remote nodes, guest nodes and bundles. Resources must run inside them, whichever
//! cluster node holds the connection. Adding or removing such a node or bundle must not stop other
//! resources or cause repeated transitions.

use std::time::Duration;

use pacemaker_client::cib::Op;
use xml::Element;

use super::{Cluster, Daemon};

const NODES: usize = 3;
/// Long enough for the cluster to become idle after a change.
const SETTLED: Duration = Duration::from_secs(40);

fn meta(more: &str) -> String {
    format!("<meta_attributes id='vm-meta'>{more}</meta_attributes>")
}

const GUEST: &str = "<nvpair id='vm-guest' name='remote-node' value='guest1'/>";

fn resources(more: &str, vm_meta: &str) -> Element {
    xml::parse(&format!(
        "<resources>\
         <primitive id='a' class='ocf' provider='heartbeat' type='Dummy'><operations>\
         <op id='a-m' name='monitor' interval='10s' timeout='20s'/></operations></primitive>\
         <primitive id='vm' class='ocf' provider='heartbeat' type='VirtualDomain'>{vm_meta}\
         <operations><op id='vm-m' name='monitor' interval='10s' timeout='20s'/></operations>\
         </primitive>{more}</resources>"
    ))
    .unwrap()
}

/// Three idle nodes that run `a` and `vm`. Actions run one at a time, as on busy hosts, so each
/// probe's result is known before the next probe starts.
fn cluster(seed: u64) -> Cluster {
    let document = xml::parse(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' epoch='1' num_updates='0' \
         admin_epoch='0'><configuration><crm_config>\
         <cluster_property_set id='cib-bootstrap-options'>\
         <nvpair id='o-1' name='stonith-enabled' value='false'/>\
         <nvpair id='o-2' name='batch-limit' value='1'/></cluster_property_set></crm_config>\
         <nodes/><resources/><constraints/><rsc_defaults><meta_attributes id='d'>\
         <nvpair id='d-1' name='resource-stickiness' value='1'/></meta_attributes></rsc_defaults>\
         </configuration><status/></cib>",
    );
    let mut cluster = Cluster::new(seed, NODES, &document.unwrap(), false);
    (0..NODES).for_each(|at| cluster.boot(at));
    cluster.run_for(SETTLED);
    cluster.configure(&resources("", &meta("")));
    cluster.assert_stable("two resources");
    cluster
}

impl Cluster {
    fn configure(&mut self, resources: &Element) {
        self.administrate(0, Op::Replace, "resources", resources.clone());
    }

    /// The cluster nodes that run `resource`. For remote and guest nodes, see [`Self::runs_in`].
    fn place_of(&self, resource: &str) -> Vec<usize> {
        (0..NODES).filter(|at| self.hosts[*at].running.resources().contains(resource)).collect()
    }

    fn stops(&self, resource: &str) -> u32 {
        self.hosts.iter().map(|host| host.running.stops(resource)).sum()
    }

    fn plans(&self) -> u32 {
        self.hosts.iter().map(|host| host.plans).sum()
    }

    /// Lets the cluster settle, then checks that it is idle and that `a` and `vm` each run once.
    fn assert_stable(&mut self, when: &str) {
        self.run_for(SETTLED);
        let before = self.plans();
        self.run_for(SETTLED);
        assert_eq!(self.plans() - before, 0, "{when}: plans while idle");
        for resource in ["a", "vm"] {
            assert_eq!(self.place_of(resource).len(), 1, "{when}: {resource}");
        }
    }
}

impl Cluster {
    fn runs_in(&self, node: &str) -> Vec<&str> {
        let remote = self.remotes.hosts.get(node);
        remote.map_or(Vec::new(), |r| r.running.resources().iter().map(String::as_str).collect())
    }

    /// The cluster nodes that are connected to the remote or guest node `node`.
    fn holders(&self, node: &str) -> Vec<usize> {
        let holds = |at: &usize| self.remotes.is_held(node, *at);
        (0..NODES).filter(holds).collect()
    }
}

const REMOTE: &str = "<primitive id='rem' class='ocf' provider='pacemaker' type='remote'>\
    <instance_attributes id='r-a'><nvpair id='r-a1' name='reconnect_interval' value='10s'/>\
    </instance_attributes><operations><op id='r-m' name='monitor' interval='10s' timeout='10s'/>\
    <op id='r-s' name='start' interval='0' timeout='15s'/></operations></primitive>\
    <primitive id='far' class='ocf' provider='heartbeat' type='Dummy'><operations>\
    <op id='f-m' name='monitor' interval='10s' timeout='20s'/></operations></primitive>";

const FAR_IS_REMOTE: &str = "<constraints><rsc_location id='l' rsc='far' node='rem' \
    score='INFINITY'/></constraints>";

/// Like [`cluster`], plus the remote node `rem`, which runs the resource `far`.
fn with_remote(seed: u64) -> Cluster {
    let mut cluster = cluster(seed);
    let constraints = xml::parse(FAR_IS_REMOTE).unwrap();
    cluster.configure(&resources(REMOTE, &meta("")));
    cluster.administrate(0, Op::Replace, "constraints", constraints);
    cluster.assert_stable("a remote node");
    assert_eq!(cluster.runs_in("rem"), ["far"]);
    assert_eq!(cluster.holders("rem").len(), 1);
    cluster
}

#[test]
fn a_remote_node_runs_what_belongs_there() {
    for seed in 0..4 {
        let mut cluster = with_remote(seed);
        let constraints = xml::parse("<constraints/>").unwrap();
        cluster.administrate(0, Op::Replace, "constraints", constraints);
        cluster.configure(&resources("", &meta("")));
        cluster.assert_stable("no remote node");
        assert_eq!((cluster.runs_in("rem").len(), cluster.holders("rem").len()), (0, 0));
        assert_eq!((cluster.stops("a"), cluster.stops("vm")), (0, 0));
    }
}

/// Without fencing, an unresponsive remote node is assumed to be down, like a cluster node.
#[test]
fn a_remote_node_that_is_lost_comes_back() {
    for seed in 0..4 {
        let mut cluster = with_remote(seed);
        cluster.remotes.power_off(cluster.now, "rem");
        cluster.run_for(SETTLED * 2);
        assert_eq!(cluster.holders("rem"), [0_usize; 0]);
        cluster.remotes.power_on("rem");
        // Each node has failed to connect, and may try again after `reconnect_interval`.
        cluster.run_for(SETTLED * 2);
        cluster.assert_stable("it is back");
        assert_eq!(cluster.runs_in("rem"), ["far"]);
        assert_eq!(cluster.place_of("far"), [0_usize; 0]);
    }
}

#[test]
fn a_broken_remote_connection_reconnects() {
    for seed in 0..4 {
        let mut cluster = with_remote(seed);
        cluster.remotes.break_links(cluster.now, "rem");
        cluster.run_for(SETTLED);
        cluster.assert_stable("it is connected again");
        assert_eq!(cluster.runs_in("rem"), ["far"]);
        assert_eq!(cluster.remotes.hosts["rem"].running.stops("far"), 0);
    }
}

#[test]
fn the_host_of_a_connection_may_crash() {
    for seed in 0..8 {
        let mut cluster = with_remote(seed);
        let host = cluster.holders("rem")[0];
        cluster.crash(host);
        cluster.run_for(SETTLED);
        assert_eq!(cluster.runs_in("rem"), ["far"], "it runs on");
        assert_eq!(cluster.remotes.hosts["rem"].running.stops("far"), 0);
        let now = cluster.holders("rem");
        assert!(now.len() == 1 && now[0] != host, "{now:?}");
        cluster.boot(host);
        cluster.assert_stable("a node joined");
        assert_eq!(cluster.remotes.hosts["rem"].running.stops("far"), 0);
    }
}

#[test]
fn a_virtual_machine_has_a_guest_node_inside() {
    for seed in 0..4 {
        let mut cluster = cluster(seed);
        cluster.configure(&resources("", &meta(GUEST)));
        cluster.assert_stable("a guest node");
        assert_eq!(cluster.holders("guest1"), cluster.place_of("vm"));
        cluster.crash(cluster.place_of("vm")[0]);
        cluster.run_for(SETTLED);
        assert_eq!(cluster.holders("guest1"), cluster.place_of("vm"));
        for at in 0..NODES {
            cluster.boot(at);
        }
        cluster.assert_stable("a node joined");
        cluster.configure(&resources("", &meta("")));
        cluster.assert_stable("no guest node");
        assert_eq!(cluster.holders("guest1"), [0_usize; 0]);
    }
}

#[test]
fn the_containers_of_a_bundle_run_what_is_inside() {
    for seed in 0..4 {
        let mut cluster = cluster(seed);
        let bundle = "<bundle id='web'><podman image='x' replicas='2'/>\
                      <network ip-range-start='10.0.0.9'/><primitive id='inner' class='ocf' \
                      provider='heartbeat' type='apache'/></bundle>";
        cluster.configure(&resources(bundle, &meta("")));
        cluster.assert_stable("a bundle");
        for (container, node) in [("web-podman-0", "web-0"), ("web-podman-1", "web-1")] {
            assert_eq!(cluster.place_of(container).len(), 1);
            assert_eq!(cluster.stops(container), 0);
            assert_eq!(cluster.runs_in(node), ["inner"], "{node}");
        }
        cluster.configure(&resources("", &meta("")));
        cluster.assert_stable("no bundle");
        assert_eq!(cluster.place_of("web-podman-0"), [0_usize; 0]);
        assert_eq!((cluster.stops("a"), cluster.stops("vm")), (0, 0));
    }
}

#[test]
fn the_controller_with_a_connection_may_die() {
    for seed in 0..8 {
        let mut cluster = with_remote(seed);
        let host = cluster.holders("rem")[0];
        cluster.with_host(host, |host, env| host.die(env, Daemon::Controld));
        cluster.run_for(SETTLED);
        cluster.assert_stable("its controller is back");
        assert_eq!(cluster.runs_in("rem"), ["far"]);
        assert_eq!(cluster.remotes.hosts["rem"].running.stops("far"), 0);
        assert_eq!(cluster.holders("rem").len(), 1);
    }
}

#[test]
fn migrating_a_connection_keeps_the_state_of_its_resources() {
    for seed in 0..4 {
        let mut cluster = cluster(seed);
        let moves = "<instance_attributes id='r-a'>";
        let may_move = "<meta_attributes id='r-ma'><nvpair id='r-ma1' name='allow-migrate' \
                        value='true'/></meta_attributes><instance_attributes id='r-a'>";
        let remote = REMOTE.replace(moves, may_move);
        cluster.configure(&resources(&remote, &meta("")));
        let constraints = xml::parse(FAR_IS_REMOTE).unwrap();
        cluster.administrate(0, Op::Replace, "constraints", constraints);
        cluster.assert_stable("a remote node");
        let host = cluster.holders("rem")[0];
        cluster.standby((host + 1) % NODES, host, true);
        cluster.assert_stable("its connection has moved");
        assert!(!cluster.holders("rem").contains(&host));
        assert_eq!(cluster.remotes.hosts["rem"].running.stops("far"), 0);
        let stopped = remote.replace(
            "id='far' class='ocf' provider='heartbeat' type='Dummy'>",
            "id='far' class='ocf' provider='heartbeat' type='Dummy'><meta_attributes id='f-a'>\
             <nvpair id='f-a1' name='target-role' value='Stopped'/></meta_attributes>",
        );
        cluster.configure(&resources(&stopped, &meta("")));
        cluster.assert_stable("it is stopped");
        assert_eq!(cluster.runs_in("rem"), [""; 0]);
        // A monitor that was not cancelled would have reported a failure.
        assert!(cluster.attribute(0, "fail-count-far#monitor_10000").is_empty());
    }
}

#[test]
fn a_remote_node_that_shuts_down_is_emptied_first() {
    for seed in 0..4 {
        let mut cluster = with_remote(seed);
        let host = cluster.holders("rem")[0];
        cluster.with_host(host, |host, env| {
            host.controld_input(
                env,
                pacemaker::controld::core::Input::RemoteShutdownRequest("rem"),
            );
        });
        while !cluster.holders("rem").is_empty() {
            assert!(cluster.step(cluster.now + SETTLED), "it is not disconnected");
        }
        assert_eq!(cluster.remotes.hosts["rem"].running.stops("far"), 1);
        cluster.remotes.power_off(cluster.now, "rem");
        // A cluster node takes over `far` immediately, and runs it during the reconnect attempts.
        for _ in 0..20 {
            cluster.run_for(Duration::from_secs(3));
            assert_eq!(cluster.place_of("far").len(), 1);
        }
        cluster.remotes.power_on("rem");
        // The next transition reconnects, whatever triggers it.
        let option = "<cluster_property_set id='cib-bootstrap-options'><nvpair id='o-3' \
                      name='cluster-delay' value='50s'/></cluster_property_set>";
        cluster.administrate(0, Op::Modify, "crm_config", xml::parse(option).unwrap());
        cluster.assert_stable("it is back");
        assert_eq!((cluster.runs_in("rem"), cluster.place_of("far")), (vec!["far"], vec![]));
    }
}

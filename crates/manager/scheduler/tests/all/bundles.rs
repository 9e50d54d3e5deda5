//! The implicit resources of a bundle. Source: `spec/scheduler-unpack.md` §6.8.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use std::sync::Arc;

use scheduler::{ClusterState, Input, PlanOptions};

/// A transition key: action, transition, expected exit status, and the DC's UUID.
const KEY: &str = "1:-1:0:6786b6a2-3f80-428f-b0a3-a1a9af40dbae";

/// A node that runs the given (resource, agent) pairs and on which the bundle's connection failed
/// fatally.
fn node(id: u32, running: &[(&str, &str)]) -> String {
    let history: String = running
        .iter()
        .map(|(rsc, agent)| {
            format!(
                "<lrm_resource id='{rsc}' class='ocf' provider='heartbeat' type='{agent}'>\
                 <lrm_rsc_op id='{rsc}_last_0' operation_key='{rsc}_start_0' operation='start' \
                 transition-key='{KEY}' transition-magic='0:0;{KEY}' call-id='5' rc-code='0' \
                 op-status='0' interval='0'/></lrm_resource>"
            )
        })
        .collect();
    format!(
        "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' \
         expected='member'><transient_attributes id='{id}'><instance_attributes id='s{id}'>\
         <nvpair id='f{id}' name='fail-count-web-0#start_0' value='INFINITY'/>\
         </instance_attributes></transient_attributes><lrm id='{id}'><lrm_resources>{history}\
         </lrm_resources></lrm></node_state>"
    )
}

#[test]
fn failures_of_a_bundles_connection_do_not_stop_its_container() {
    let document = format!(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' have-quorum='1' \
         admin_epoch='0' epoch='1' num_updates='1'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='o1' name='stonith-enabled' value='false'/>\
         </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/>\
         <node id='2' uname='n2'/></nodes><resources><bundle id='web'><podman image='x'/>\
         <network ip-range-start='10.0.0.9'/><primitive id='inner' class='ocf' \
         provider='heartbeat' type='apache'/></bundle></resources><constraints/></configuration>\
         <status>{}{}</status></cib>",
        node(1, &[("web-ip-10.0.0.9", "IPaddr2"), ("web-podman-0", "podman")]),
        node(2, &[])
    );
    let cib = Arc::new(xml::parse(&document).unwrap());
    let input = Input { now: 1_700_000_000, ..Input::default() };
    let plan = scheduler::schedule(&cib, PlanOptions { input, ..PlanOptions::default() });
    // The monitor shows that the container stays on n1.
    let graph = plan.graph_text();
    assert!(
        graph.contains("operation_key=\"web-podman-0_monitor_60000\" on_node=\"n1\""),
        "{graph}"
    );
}

const INNER: &str = "<primitive id='inner' class='ocf' provider='heartbeat' type='apache'/>";

fn unpack(bundle: &str) -> ClusterState {
    let document = format!(
        "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources>\
         <bundle id='web'>{bundle}</bundle></resources></configuration><status/></cib>"
    );
    scheduler::status(&Arc::new(xml::parse(&document).unwrap()), Input::default())
}

/// The ids of the bundle's children; empty if the bundle is invalid.
fn children(bundle: &str) -> String {
    let state = unpack(bundle);
    let children = state.find_resource("web").into_iter().flat_map(|it| &state.rscs[it].children);
    Vec::from_iter(children.map(|it| state.rscs[*it].id.as_str())).join(" ")
}

fn parameter(state: &ClusterState, rsc: &str, name: &str) -> Option<String> {
    state.params(state.find_resource(rsc).unwrap(), None).get(name).map(ToString::to_string)
}

#[test]
fn addresses_skip_255_and_0_and_end_with_the_third_octet() {
    for (start, expected) in [
        ("10.0.0.253", "10.0.0.253 10.0.0.254 10.0.1.1"),
        ("10.0.253.254", "10.0.253.254 10.0.254.1"),
        ("10.0.254.7", "10.0.254.7"),
    ] {
        let all = children(&format!(
            "<podman image='x' replicas='3'/><network ip-range-start='{start}'/>"
        ));
        let addresses = Vec::from_iter(all.split(' ').filter_map(|it| it.strip_prefix("web-ip-")));
        assert_eq!(addresses.join(" "), expected);
    }
}

#[test]
fn the_settings_determine_the_replicas() {
    let port = "<network control-port='4000'/>";
    for (bundle, expected) in [
        ("<docker image='x' replicas='0'/>".into(), "web-docker-0"),
        ("<podman image='x' promoted-max='2'/>".into(), "web-podman-0 web-podman-1"),
        (format!("<podman image='x'/>{port}{INNER}"), "web-podman-0 web-0 web-clone"),
        (
            format!("<podman image='x' promoted-max='1'/>{port}{INNER}"),
            "web-podman-0 web-0 web-master",
        ),
        (
            "<podman image='x'/><network ip-range-start='fd00::1'/>".into(),
            "web-podman-0 web-ip-fd00..1",
        ),
        (format!("<podman image='x'/>{INNER}"), ""),
    ] {
        assert_eq!(children(&bundle), expected, "{bundle}");
    }
}

#[test]
fn replicas_share_a_host_only_with_addresses_of_their_own() {
    for (network, per_host) in [("ip-range-start='10.0.0.1'", 2), ("control-port='4000'", 1)] {
        let state = unpack(&format!(
            "<podman image='x' replicas='2' replicas-per-host='2'/><network {network}/>{INNER}"
        ));
        let inner = &state.rscs[state.find_resource("web-clone").unwrap()];
        assert_eq!((inner.clone.clone_node_max, inner.unique), (per_host, per_host > 1));
    }
}

#[test]
fn a_container_gets_its_addresses_ports_and_mounts() {
    let state = unpack(&format!(
        "<docker image='x' replicas='2' network='lan' options='--init'/>\
         <network ip-range-start='10.0.0.1' host-netmask='24' host-interface='eth1'>\
         <port-mapping id='a' port='80' internal-port='8080'/><port-mapping id='b' range='7-9'/>\
         </network><storage><storage-mapping id='c' source-dir='/s' target-dir='/t' options='ro'/>\
         <storage-mapping id='d' source-dir-root='/r' target-dir='/u'/></storage>{INNER}"
    ));
    let options = " --restart=no -h web-1 -e PCMK_stderr=1 --net=lan -e PCMK_remote_port=3121 \
                   -v /s:/t:ro -v /r/web-1:/u -v /etc/pacemaker/authkey:/etc/pacemaker/authkey \
                   -v /var/log/pacemaker/bundles/web-1:/var/log -p 10.0.0.2:80:8080 \
                   -p 10.0.0.2:7-9:7-9 -p 10.0.0.2:3121:3121 --init  \
                   --add-host=web-0:10.0.0.1 --add-host=web-1:10.0.0.2";
    for (rsc, name, value) in [
        ("web-docker-1", "run_opts", options),
        ("web-docker-1", "mount_points", "/r/web-1,/var/log/pacemaker/bundles/web-1"),
        ("web-docker-1", "run_cmd", "/usr/sbin/pacemaker-remoted"),
        ("web-ip-10.0.0.2", "cidr_netmask", "24"),
        ("web-ip-10.0.0.2", "nic", "eth1"),
        ("web-1", "addr", "10.0.0.2"),
    ] {
        assert_eq!(parameter(&state, rsc, name).as_deref(), Some(value), "{rsc} {name}");
    }
}

#[test]
fn a_container_on_the_hosts_network_maps_no_port() {
    for (network, mapping) in [("host", ""), ("lan", " -p 80:80")] {
        let state = unpack(&format!(
            "<podman image='x' network='{network}'/><network><port-mapping id='a' port='80'/></network>"
        ));
        let options =
            format!(" -e PCMK_stderr=1 --net={network} -e PCMK_remote_port=3121{mapping} ");
        assert_eq!(parameter(&state, "web-podman-0", "run_opts"), Some(options));
        assert_eq!(parameter(&state, "web-podman-0", "run_cmd"), None);
    }
}

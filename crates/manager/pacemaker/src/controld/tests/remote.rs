//! Tests of remote nodes: connecting, running operations, connection loss and fencing.

use pacemaker_client::remote::proxy::ToRemote;

use super::*;
use crate::controld::executor::connection::Report;
use crate::controld::output::RemoteAction;

const REMOTE: &str = "<primitive id='rem1' class='ocf' provider='pacemaker' type='remote'/>";
const DUMMY: &str = "<primitive id='D' class='ocf' provider='heartbeat' type='Dummy'/>";

/// A synapse with one action. `node` and `more` are XML attributes: its target and its parameters.
pub(super) fn action(id: u32, task: &str, rsc: &str, node: &str, more: &str) -> String {
    let of = if rsc == "D" { DUMMY } else { REMOTE };
    format!(
        "<synapse><action_set><rsc_op id='{id}' operation='{task}' operation_key='{rsc}_{task}_0' \
         {node}>{of}<attributes crm_feature_set='3.16.1' CRM_meta_timeout='20000' {more}/></rsc_op>\
         </action_set><inputs/></synapse>"
    )
}

pub(super) const ON_N2: &str = "on_node='n2' on_node_uuid='2'";
pub(super) const ON_REMOTE: &str = "on_node='rem1' on_node_uuid='rem1' router_node='n2'";

impl Cluster {
    /// The DC executes a graph.
    pub(super) fn execute(&mut self, graph: &str) {
        self.graph = graph.to_owned();
        self.nodes[1].cib.clear();
        self.nodes[1].attrd.clear();
        let change = Element::new("change").with("operation", "modify");
        let change = change.with("path", "/cib/configuration/resources");
        let now = self.now();
        self.nodes[0]
            .core
            .handle_input(now, Input::CibChanged(&Element::new("diff").with_child(change)));
        self.drain(0);
        self.run();
        self.graph.clear();
    }

    /// Takes node 2's outputs for the remote link.
    fn orders(&mut self) -> Vec<RemoteAction> {
        std::mem::take(&mut self.nodes[1].orders)
    }

    /// Reports to node 2 that its connection attempt `link` to `rem1` succeeded.
    fn opened(&mut self, link: u64) {
        let now = self.now();
        self.nodes[1].core.handle_input(
            now,
            Input::RemoteOpened { node: "rem1", link, result: Ok(Report::default()) },
        );
        self.drain(1);
        self.run();
        self.replicate_to_dc();
    }

    /// Delivers node 2's status updates to the DC.
    fn replicate_to_dc(&mut self) {
        let states: Vec<Element> = self.nodes[1]
            .cib
            .iter()
            .filter(|request| request.section.as_deref() == Some("status"))
            .filter_map(|request| request.data.as_ref()?.child("node_state").cloned())
            .collect();
        for state in states {
            let diff = created("/cib/status", state);
            let now = self.now();
            self.nodes[0].core.handle_input(now, Input::CibChanged(&diff));
            self.drain(0);
            self.run();
        }
    }

    /// Node 2's CIB requests since the last graph, as text.
    fn written(&self) -> String {
        let texts = self.nodes[1].cib.iter().map(|request| {
            let data = request.data.as_ref().map(Element::to_text).unwrap_or_default();
            format!("{} {} {data}\n", request.op, request.section.as_deref().unwrap_or(""))
        });
        texts.collect()
    }

    /// A cluster in which node 1 is the DC and node 2 is connected to the remote node `rem1`.
    pub(super) fn connected() -> Cluster {
        let mut cluster = Cluster::new(2);
        cluster.start();
        cluster.wait(Duration::from_secs(1));
        cluster.execute(&action(1, "start", "rem1", ON_N2, ""));
        let orders = cluster.orders();
        assert!(
            matches!(&orders[..], [RemoteAction::Open(to)] if to.link == 1 && to.host == "rem1")
        );
        cluster.opened(1);
        cluster
    }
}

#[test]
fn a_remote_node_is_announced_before_its_start_is_recorded() {
    let cluster = Cluster::connected();
    let written = cluster.written();
    let place = |text: &str| written.find(text).unwrap_or_else(|| panic!("{text}:\n{written}"));
    let deleted = place("cib_delete /cib/status/node_state[@uname='rem1']/*");
    let state = place("<node_state remote_node=\"true\" id=\"rem1\" uname=\"rem1\"");
    let started = place("rem1_start_0");
    assert!(deleted < state && state < started, "{written}");
    assert!(written.contains("in_ccm=\"true\" job_records=\"0\" node_fenced=\"0\""), "{written}");
    let sent: Vec<&str> = cluster.nodes[1].attrd.iter().filter_map(|a| a.get("task")).collect();
    assert_eq!(sent, ["peer-remove", "update"]);
    assert_eq!(cluster.nodes[1].attrd[1].get("attr_is_remote"), Some("1"));
    let log = cluster.nodes[0].log.join("\n");
    assert!(log.contains("Remote node rem1 state is now member | connected by n2"), "{log}");
}

#[test]
fn a_remote_node_that_outlives_its_connection_host_keeps_its_attributes() {
    for (set, uptime, is_purged) in
        [("3.20.0", 600, false), ("3.20.0", 1, true), ("3.16.1", 600, true)]
    {
        let mut cluster = Cluster::new(3);
        cluster.start();
        cluster.wait(Duration::from_secs(1));
        let connected = xml::parse("<remote_state id='rem1' in_ccm='true' src='n3'/>").unwrap();
        cluster.nodes[1].core.operations().remote_node_changed(&connected);
        cluster.crash(2);
        cluster.wait(Duration::from_secs(30));
        cluster.nodes[1].core.feature_set.follow_dc(set.parse().unwrap());
        cluster.execute(&action(1, "start", "rem1", ON_N2, ""));
        let now = cluster.now();
        let result = Ok(Report { uptime: Some(Duration::from_secs(uptime)), ..Report::default() });
        cluster.nodes[1]
            .core
            .handle_input(now, Input::RemoteOpened { node: "rem1", link: 1, result });
        cluster.drain(1);
        let mut tasks = cluster.nodes[1].attrd.iter().filter_map(|request| request.get("task"));
        assert_eq!(tasks.any(|task| task == "peer-remove"), is_purged, "{set}, {uptime} s");
    }
}

#[test]
fn a_remote_node_can_start_in_standby() {
    for (start_state, value) in [("standby", Some("true")), ("online", Some("false")), ("x", None)]
    {
        let mut cluster = Cluster::new(2);
        cluster.start();
        cluster.wait(Duration::from_secs(1));
        cluster.execute(&action(1, "start", "rem1", ON_N2, ""));
        let now = cluster.now();
        let report = Report { start_state: Some(start_state.into()), ..Report::default() };
        cluster.nodes[1]
            .core
            .handle_input(now, Input::RemoteOpened { node: "rem1", link: 1, result: Ok(report) });
        cluster.drain(1);
        let mut written = cluster.nodes[1].cib.iter().filter_map(|request| request.data.as_ref());
        let standby = written.find_map(|data| data.at(&["node", "instance_attributes", "nvpair"]));
        assert_eq!(standby.and_then(|pair| pair.get("value")), value, "{start_state}");
    }
}

#[test]
fn remote_operations_are_recorded_in_the_remote_nodes_history() {
    let mut cluster = Cluster::connected();
    cluster.execute(&action(2, "start", "D", ON_REMOTE, ""));
    let orders = cluster.orders();
    let names: Vec<&str> = orders
        .iter()
        .filter_map(|order| match order {
            RemoteAction::Command(_, command) => command.get("lrmd_op"),
            _ => None,
        })
        .collect();
    assert_eq!(names, ["lrmd_rsc_register", "lrmd_rsc_exec"]);
    assert!(cluster.nodes[1].executor.is_empty(), "the local executor has nothing to do with it");
    let Some(RemoteAction::Command(tag, command)) = orders.last() else { panic!() };
    let exec = command.at(&["lrmd_calldata", "lrmd_rsc"]).unwrap();
    let key = exec.get("lrmd_rsc_userdata_str").unwrap().to_owned();
    let now = cluster.now();
    let core = &mut cluster.nodes[1].core;
    core.handle_input(
        now,
        Input::RemoteReply {
            node: "rem1",
            link: 1,
            tag: *tag,
            reply: &Element::new("lrmd_reply").with("lrmd_rc", "9"),
        },
    );
    let result = Element::new("lrmd_notify")
        .with("lrmd_op", "lrmd_rsc_exec")
        .with("lrmd_rsc_id", "D")
        .with("lrmd_rsc_action", "start")
        .with("lrmd_callid", "9")
        .with("lrmd_exec_rc", "0")
        .with("lrmd_exec_op_status", "0")
        .with("lrmd_rsc_userdata_str", key);
    core.handle_input(now, Input::RemoteEvent { node: "rem1", link: 1, event: &result });
    cluster.drain(1);
    let written = cluster.written();
    let state = "<node_state remote_node=\"true\" id=\"rem1\" uname=\"rem1\"";
    assert!(written.contains(state), "{written}");
    assert!(written.contains("<lrm id=\"rem1\">"), "{written}");
    assert!(written.contains("on_node=\"n2\" call-id=\"9\""), "{written}");
}

#[test]
fn pending_operations_fail_when_the_link_breaks() {
    let mut cluster = Cluster::connected();
    cluster.execute(&action(2, "start", "D", ON_REMOTE, ""));
    let orders = cluster.orders();
    let Some(RemoteAction::Command(tag, _)) = orders.last() else { panic!() };
    let now = cluster.now();
    let reply = Element::new("lrmd_reply").with("lrmd_rc", "9");
    cluster.nodes[1]
        .core
        .handle_input(now, Input::RemoteReply { node: "rem1", link: 1, tag: *tag, reply: &reply });
    cluster.nodes[1].core.handle_input(now, Input::RemoteLost { node: "rem1", link: 7 });
    cluster.drain(1);
    assert_eq!(cluster.orders(), [], "that is another link");
    cluster.nodes[1].core.handle_input(now, Input::RemoteLost { node: "rem1", link: 1 });
    cluster.drain(1);
    assert_eq!(cluster.orders(), [RemoteAction::Close]);
    let written = cluster.written();
    assert!(written.contains("rc-code=\"1\" op-status=\"8\""), "{written}");
    assert!(written.contains("Lost connection to remote executor"), "{written}");
    // Further requests for the node fail immediately.
    cluster.replicate_to_dc();
    cluster.execute(&action(3, "start", "D", ON_REMOTE, ""));
    assert_eq!(cluster.orders(), []);
    let log = cluster.nodes[1].log.join("\n");
    assert!(log.contains("Not executing start of D: Not connected to remote executor"), "{log}");
}

/// The DC may clear an expired failure that it has never handled, and then send no further request.
#[test]
fn a_cleared_loss_of_the_link_is_reported_again() {
    let clear = action(2, "clear_failcount", "rem1", ON_N2, "CRM_meta_op_no_wait='true'");
    for is_lost in [true, false] {
        let mut cluster = Cluster::connected();
        if is_lost {
            let now = cluster.now();
            cluster.nodes[1].core.handle_input(now, Input::RemoteLost { node: "rem1", link: 1 });
            cluster.drain(1);
        }
        cluster.execute(&clear.replace("rsc_op", "crm_event"));
        assert!(cluster.written().contains("rem1_last_failure_0"), "{}", cluster.written());
        cluster.wait(Duration::from_secs(60));
        let reports = cluster.written().matches("<lrm_resource id=\"rem1\"").count();
        assert_eq!(reports, usize::from(is_lost), "{}", cluster.written());
    }
}

#[test]
fn a_migrated_connection_records_results_of_inherited_resources() {
    let mut cluster = Cluster::new(2);
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    cluster.execute(&action(1, "migrate_from", "rem1", ON_N2, ""));
    cluster.orders();
    cluster.opened(1);
    assert!(!cluster.written().contains("cib_delete"), "the node was up all the time");
    let result = xml::parse(
        "<lrmd_notify lrmd_op='lrmd_rsc_exec' lrmd_rsc_id='D' lrmd_rsc_action='monitor' \
         lrmd_rsc_interval='10000' lrmd_callid='4' lrmd_exec_rc='7' lrmd_exec_op_status='0'/>",
    );
    let now = cluster.now();
    cluster.nodes[1]
        .core
        .handle_input(now, Input::RemoteEvent { node: "rem1", link: 1, event: &result.unwrap() });
    cluster.drain(1);
    let orders = cluster.orders();
    let [RemoteAction::Command(tag, command)] = &orders[..] else { panic!("{orders:?}") };
    assert_eq!(command.get("lrmd_op"), Some("lrmd_rsc_info"));
    let info = "<r lrmd_rc='0' lrmd_class='ocf' lrmd_provider='heartbeat' lrmd_type='Dummy'/>";
    let info = xml::parse(info).unwrap();
    cluster.nodes[1]
        .core
        .handle_input(now, Input::RemoteReply { node: "rem1", link: 1, tag: *tag, reply: &info });
    cluster.drain(1);
    let written = cluster.written();
    assert!(written.contains("<lrm_resource id=\"D\" type=\"Dummy\" class=\"ocf\""), "{written}");
}

#[test]
fn a_fenced_remote_node_is_not_waited_for() {
    let mut cluster = Cluster::connected();
    cluster.execute("");
    let notification = "<n t='st_notify' subt='st_notify_fence'><st_calldata><st_notify_fence op-status='0' \
                st_target='rem1' st_device_action='reboot' st_origin='n1'/></st_calldata></n>";
    let notification = xml::parse(notification).unwrap();
    for at in 0..2 {
        let now = cluster.now();
        cluster.nodes[at].core.handle_input(now, Input::FencerNotification(&notification));
        cluster.drain(at);
    }
    assert!(cluster.orders().contains(&RemoteAction::Close));
    assert!(cluster.written().contains("Remote node was fenced"), "{}", cluster.written());
}

/// The DC gets the fencer's reply and reconnects the node before it reads the notification for the
/// same fencing.
#[test]
fn a_late_fencing_notification_does_not_disconnect_a_reconnected_node() {
    let mut cluster = Cluster::new(2);
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    cluster.execute(&action(1, "start", "rem1", "on_node='n1' on_node_uuid='1'", ""));
    let now = cluster.now();
    cluster.nodes[0].core.handle_input(
        now,
        Input::RemoteOpened { node: "rem1", link: 1, result: Ok(Report::default()) },
    );
    cluster.drain(0);
    cluster.run();
    for (client, outlived, is_lost) in [
        ("pacemaker-controld.101", false, false),
        ("stonith_admin.7", true, false),
        ("stonith_admin.7", false, true),
    ] {
        let notification = format!(
            "<n t='st_notify' subt='st_notify_fence'><st_calldata><st_notify_fence op-status='0' \
             st_target='rem1' st_device_action='reboot' st_origin='n1' st_clientname='{client}' \
             st_outlived='{outlived}'/></st_calldata></n>"
        );
        cluster.nodes[0].orders.clear();
        cluster.nodes[0].cib.clear();
        let now = cluster.now();
        cluster.nodes[0]
            .core
            .handle_input(now, Input::FencerNotification(&xml::parse(&notification).unwrap()));
        cluster.drain(0);
        let closes = cluster.nodes[0].orders.contains(&RemoteAction::Close);
        let mut data = cluster.nodes[0].cib.iter().filter_map(|request| request.data.as_ref());
        let is_marked = data.any(|data| data.to_text().contains("node_fenced"));
        assert_eq!((closes, is_marked), (is_lost, is_lost), "{client} {outlived}");
    }
}

#[test]
fn a_remote_node_that_shuts_down_is_emptied_first() {
    let mut cluster = Cluster::connected();
    cluster.execute("");
    let now = cluster.now();
    cluster.nodes[1].core.handle_input(now, Input::RemoteShutdownRequest("rem1"));
    cluster.drain(1);
    assert_eq!(cluster.orders(), [RemoteAction::Proxy(ToRemote::ShutdownAck)]);
    let update = &cluster.nodes[1].attrd[0];
    let sent = ["attr_name", "attr_host", "attr_is_remote"].map(|name| update.get(name).unwrap());
    assert_eq!(sent, ["shutdown", "rem1", "1"]);
}

/// Resources that leave the node must start elsewhere in the same transition. A new transition
/// would make them wait for the node to return.
#[test]
fn a_connection_that_is_stopped_as_planned_ends_no_transition() {
    for (downed, aborted) in [("<downed><node id='rem1'/></downed>", false), ("", true)] {
        let mut cluster = Cluster::connected();
        let stop = action(3, "stop", "rem1", ON_N2, "");
        cluster.execute(&stop.replace("</rsc_op>", &format!("{downed}</rsc_op>")));
        assert_eq!(cluster.orders(), [RemoteAction::Close]);
        let log = cluster.nodes[0].log.join("\n");
        assert!(log.contains("Remote node rem1 state is now lost"), "{log}");
        assert_eq!(log.contains("aborted: Node failure"), aborted, "{log}");
    }
}

/// If the DC is lost during the fencing, this is the only record for the next DC.
#[test]
fn pending_fencing_of_a_remote_node_is_recorded_in_the_cib() {
    let mut cluster = Cluster::connected();
    cluster.status = "<node_state remote_node='true' id='rem1' uname='rem1' in_ccm='true'/>".into();
    cluster.nodes[0].cib.clear();
    let fence = "<synapse><action_set><crm_event id='1' operation='stonith' operation_key='stonith-rem1-reboot' \
         on_node='rem1' on_node_uuid='rem1'><attributes CRM_meta_on_node='rem1' \
         CRM_meta_stonith_action='reboot'/><downed><node id='rem1'/></downed></crm_event></action_set>\
         <inputs/></synapse>";
    cluster.execute(fence);
    let marks = |cluster: &Cluster| -> Vec<String> {
        let states =
            cluster.nodes[0].cib.iter().flat_map(|r| r.data.iter().flat_map(Element::descendants));
        states.filter_map(|state| state.get("node_fencing").map(str::to_owned)).collect()
    };
    assert_eq!(marks(&cluster), ["1"]);
    // A partition heals, and the other side's status, which lacks the mark, is kept.
    cluster.graph = fence.to_owned();
    let now = cluster.now();
    cluster.nodes[0].core.handle_input(now, Input::CibReplaced(4));
    cluster.drain(0);
    cluster.run();
    cluster.wait(Duration::from_secs(1));
    assert_eq!(marks(&cluster), ["1", "1"]);
    let sent = xml::parse(
        "<notify t='st_notify' subt='st_notify_fence' op-status='0' rc-code='0'><st_calldata>\
         <st_notify_fence state='2' st_target='rem1' st_device_action='reboot' st_delegate='n2' \
         st_remote_op='r' st_origin='n2' st_clientid='c' st_clientname='x'/></st_calldata></notify>",
    );
    let now = cluster.now();
    cluster.nodes[0].core.handle_input(now, Input::FencerNotification(&sent.unwrap()));
    cluster.drain(0);
    assert_eq!(marks(&cluster), ["1", "1", "0"]);
}

/// A reply is *outlived* if its target may have rejoined since the fencing. Here, another operation
/// has fenced the node first, and the DC may have reconnected it since.
#[test]
fn an_outlived_reply_does_not_mark_a_remote_node_as_fenced() {
    for (outlived, is_marked) in [(true, false), (false, true)] {
        let mut cluster = Cluster::connected();
        cluster.status = "<node_state remote_node='true' id='rem1' uname='rem1'/>".into();
        cluster.device.on = true;
        cluster.execute(
            "<synapse><action_set><crm_event id='1' operation='stonith' \
             operation_key='stonith-rem1-reboot' on_node='rem1' on_node_uuid='rem1'>\
             <attributes CRM_meta_on_node='rem1' CRM_meta_stonith_action='reboot'/>\
             </crm_event></action_set><inputs/></synapse>",
        );
        let (at, tag) = cluster.device.waiting.pop().expect("the DC requests fencing");
        cluster.nodes[at].cib.clear();
        let (now, reply) = (cluster.now(), &fencing::success(Some(outlived)));
        cluster.nodes[at].core.handle_input(now, Input::FencerReply { tag, reply });
        cluster.drain(at);
        let mut data = cluster.nodes[at].cib.iter().filter_map(|request| request.data.as_ref());
        assert_eq!(data.any(|data| data.to_text().contains("node_fenced")), is_marked);
    }
}

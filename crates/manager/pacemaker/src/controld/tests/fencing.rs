//! A lost node is fenced exactly once, regardless of the requester and the order of events.

use super::*;
use crate::controld::fencing::FencerReply;

/// The reply for a successful fencing. `outlived` says whether the target may have rejoined between
/// the fencing and this reply; Pacemaker's fencer does not report that (`None`).
pub(super) fn success(outlived: Option<bool>) -> FencerReply {
    FencerReply { status: 0, rc: 0, reason: String::new(), outlived, pending_targets: Vec::new() }
}

/// Simulates node 3's fence device, the fencer, and the scheduler's decision to fence node 3.
#[derive(Default)]
pub(super) struct FenceDevice {
    /// Enables the simulation.
    pub(super) on: bool,
    /// The attributes of node 3's `<node_state>`.
    state: BTreeMap<String, String>,
    /// Another client's fencing operation is in progress.
    busy: bool,
    /// Pending requests: node index and tag.
    pub(super) waiting: Vec<(usize, u64)>,
    /// Fencing operations started by a controller.
    n_fencings: u32,
    /// The `st_callopt` of the latest fencing request.
    options: u32,
    /// The tag of the DC's history query.
    history_query: Option<u64>,
}

pub(super) const FENCE_N3: &str = "<synapse id='0'><action_set><crm_event id='1' operation='stonith' \
    operation_key='stonith-n3-reboot' on_node='n3' on_node_uuid='3'><attributes \
    CRM_meta_on_node='n3' CRM_meta_stonith_action='reboot'/><downed><node id='3'/></downed>\
    </crm_event></action_set><inputs/></synapse>";

impl FenceDevice {
    /// Applies a CIB update.
    pub(super) fn receive(&mut self, request: &CibRequest) {
        let states = request.data.iter().flat_map(Element::descendants);
        for state in states.filter(|e| e.name() == "node_state" && e.id() == Some("3")) {
            for (name, value) in state.attrs() {
                self.state.insert(name.to_owned(), value.to_owned());
            }
        }
    }

    /// The scheduler fences a node that left unexpectedly.
    fn is_unclean(&self) -> bool {
        let has = |name: &str, value: &str| self.state.get(name).is_some_and(|v| v == value);
        has("expected", "member") && (has("in_ccm", "false") || has("crmd", "offline"))
    }

    pub(super) fn plan(&self) -> Option<&'static str> {
        (self.on && self.is_unclean()).then_some(FENCE_N3)
    }

    /// Handles a controller's command to its fencer.
    pub(super) fn requested(&mut self, at: usize, tag: u64, command: &Element) {
        if !self.on || command.get("st_op") != Some("st_fence") {
            let is_query = command.get("st_callopt") == Some("0");
            self.history_query = Some(tag).filter(|_| is_query).or(self.history_query);
            return;
        }
        self.options = command.get("st_callopt").unwrap().parse().unwrap();
        let data = command.at(&["st_calldata", "st_fence"]).unwrap();
        // The request must not accept a recent fencing as its result: a node that is lost again
        // within the second in which that fencing ended may still be running.
        assert_eq!(data.get("st_tolerance"), Some("0"));
        self.n_fencings += u32::from(!self.busy);
        self.waiting.push((at, tag));
    }
}

impl Cluster {
    /// An idle three-node cluster in which node 3 can be fenced.
    pub(super) fn with_power() -> Cluster {
        let mut cluster = Cluster::new(3);
        cluster.device.on = true;
        cluster.start();
        cluster.wait(Duration::from_secs(1));
        assert_eq!(cluster.states(), [State::Idle, State::NotDc, State::NotDc]);
        cluster
    }

    /// Completes the fencing of node 3: replies to pending requests and notifies all nodes.
    pub(super) fn fencing_ends(&mut self, client: &str) {
        self.device.busy = false;
        let now = self.now();
        for (at, tag) in std::mem::take(&mut self.device.waiting) {
            self.nodes[at]
                .core
                .handle_input(now, Input::FencerReply { tag, reply: &success(None) });
            self.drain(at);
        }
        let notification = |unseen: bool| {
            xml::parse(&format!(
            "<notify t='st_notify' subt='st_notify_fence' op-status='0' rc-code='0'><st_calldata>\
             <st_notify_fence state='2' st_target='n3' st_device_action='reboot' st_delegate='n2' \
             st_remote_op='r' st_origin='n2' st_clientid='c' st_clientname='{client}' \
             st_unseen='{unseen}'/>\
             </st_calldata></notify>"
        ))
        .unwrap()
        };
        for at in 0..3 {
            if self.nodes[at].up {
                let now = self.now();
                // Node 3 has rebooted, so its fencer did not see the operation begin.
                self.nodes[at]
                    .core
                    .handle_input(now, Input::FencerNotification(&notification(at == 2)));
                self.drain(at);
            }
        }
        self.run();
    }

    pub(super) fn restart_n3(&mut self) {
        self.nodes[2] = Node::new(3, self.nodes[2].address.pid + 1000, 3);
        let now = self.now();
        self.nodes[2].core.handle_input(now, Input::Start);
        self.drain(2);
        self.membership(&[]);
        self.run();
    }
}

#[test]
fn an_externally_fenced_node_is_not_fenced_again() {
    // N: fencing notification. L: the node leaves the ring. G: only its controller leaves the
    // group, because the node rebooted before the ring noticed. B: the node is back.
    for order in ["NLB", "LNB", "LBN", "NGB", "GNB", "GBN"] {
        for pause in [0, 30, 400, 2500] {
            let mut cluster = Cluster::with_power();
            cluster.device.busy = true;
            let old = [cluster.nodes[2].address];
            cluster.nodes[2].up = false;
            for event in order.chars() {
                match event {
                    'N' => cluster.fencing_ends("stonith_admin.77"),
                    'L' => cluster.membership(&old),
                    'G' => cluster.kill_controller(2),
                    _ => cluster.restart_n3(),
                }
                cluster.run();
                cluster.wait(Duration::from_millis(pause));
            }
            cluster.wait(Duration::from_secs(40));
            let log = format!("{order} {pause} ms: {:#?}", cluster.nodes[0].log);
            assert_eq!(cluster.device.n_fencings, 0, "{log}");
            assert!(!cluster.device.is_unclean(), "{:?} {log}", cluster.device.state);
            assert_eq!(cluster.states(), [State::Idle, State::NotDc, State::NotDc], "{log}");
            assert_eq!(cluster.nodes[2].exit, None, "{log}");
            // A later failure is still fenced.
            cluster.crash(2);
            cluster.wait(Duration::from_secs(3));
            assert_eq!(cluster.device.n_fencings, 1, "{log}");
        }
    }
}

#[test]
fn a_lost_node_is_fenced_once_and_the_controller_waits_for_the_fencer() {
    let mut cluster = Cluster::with_power();
    cluster.crash(2);
    // Longer than any controller timeout.
    cluster.wait(Duration::from_secs(7200));
    assert_eq!((cluster.device.n_fencings, cluster.states()[0]), (1, State::TransitionEngine));
    assert_eq!(cluster.device.options & 0x2000, 0x2000, "timeout updates are requested");
    cluster.fencing_ends("pacemaker-controld.101");
    cluster.wait(Duration::from_secs(1));
    assert_eq!((cluster.device.n_fencings, cluster.states()[0]), (1, State::Idle));
    cluster.restart_n3();
    cluster.wait(Duration::from_secs(5));
    assert_eq!((cluster.device.n_fencings, cluster.states()[2]), (1, State::NotDc));
}

/// The previous controller requested the fencing and was then killed along with the CIB manager.
#[test]
fn a_fencing_notification_makes_a_new_controller_mark_the_node_down() {
    let mut cluster = Cluster::new(3);
    (cluster.nodes[1].up, cluster.nodes[2].up) = (false, false);
    cluster.start();
    cluster.fencing_ends("pacemaker-controld.7");
    cluster.wait(Duration::from_secs(25));
    assert_eq!(cluster.dcs(), [0]);
    assert_eq!(cluster.device.state.get("expected").map(String::as_str), Some("down"));
}

/// The controller restarted after the node was lost, and became DC during the fencing.
#[test]
fn a_dc_marks_a_fenced_node_down_that_it_has_never_seen() {
    let mut cluster = Cluster::new(3);
    (cluster.nodes[1].up, cluster.nodes[2].up) = (false, false);
    cluster.start();
    cluster.wait(Duration::from_secs(25));
    assert_eq!(cluster.dcs(), [0]);
    cluster.fencing_ends("pacemaker-controld.7");
    assert_eq!(cluster.device.state.get("expected").map(String::as_str), Some("down"));
}

/// The node rejoined and was lost again before this controller started, so it may be running.
#[test]
fn an_outlived_notification_does_not_mark_an_unseen_node_down() {
    let notification = xml::parse(
        "<notify t='st_notify' subt='st_notify_fence' op-status='0' rc-code='0'><st_calldata>\
         <st_notify_fence st_target='n3' st_device_action='reboot' st_outlived='true'/>\
         </st_calldata></notify>",
    )
    .unwrap();
    // Before and after this controller becomes DC.
    for seconds in [0, 25] {
        let mut cluster = Cluster::new(3);
        (cluster.nodes[1].up, cluster.nodes[2].up) = (false, false);
        cluster.start();
        cluster.wait(Duration::from_secs(seconds));
        let now = cluster.now();
        cluster.nodes[0].core.handle_input(now, Input::FencerNotification(&notification));
        cluster.drain(0);
        cluster.wait(Duration::from_secs(25));
        assert_eq!(cluster.dcs(), [0]);
        assert_eq!(cluster.device.state.get("expected"), None, "after {seconds} s");
    }
}

/// Without a fencer, each attempt would fail at once, and none would be left when it is back.
#[test]
fn fencing_waits_for_the_fencer_to_reconnect() {
    let mut cluster = Cluster::with_power();
    let now = cluster.now();
    cluster.nodes[0].core.handle_input(now, Input::Disconnected(Service::Fencer));
    cluster.drain(0);
    cluster.crash(2);
    assert_eq!(cluster.device.n_fencings, 0);
    cluster.wait(Duration::from_secs(2));
    assert_eq!(cluster.device.n_fencings, 1, "{:#?}", cluster.nodes[0].log);
}

/// The fencer dies just before the node becomes the DC, which connects to the scheduler.
#[test]
fn connecting_to_the_scheduler_does_not_cancel_the_fencer_retry() {
    let mut cluster = Cluster::with_power();
    let now = cluster.now();
    cluster.nodes[1].core.handle_input(now, Input::Disconnected(Service::Fencer));
    cluster.drain(1);
    cluster.nodes[1]
        .core
        .handle_input(now, Input::ConnectResult { service: Service::Scheduler, ok: true });
    cluster.drain(1);
    cluster.crash(0);
    cluster.wait(Duration::from_secs(3));
    assert_eq!(cluster.dcs(), [1]);
    cluster.crash(2);
    cluster.wait(Duration::from_secs(3));
    assert_eq!(cluster.device.n_fencings, 1, "{:#?}", cluster.nodes[1].log);
}

/// The controller and the CIB manager restarted while the fencer was working on an earlier request.
#[test]
fn a_new_dc_learns_which_remote_nodes_are_being_fenced() {
    let reply = |state: &str, target: &str| {
        let text = format!(
            "<st-reply st_op='st_fence_history' op-status='0' rc-code='0'><st_calldata><st_history>\
             <st_execute st_target='{target}' st_device_action='reboot' st_state='{state}'/>\
             </st_history></st_calldata></st-reply>"
        );
        FencerReply::of(&xml::parse(&text).unwrap())
    };
    // State 1 is "executing"; state 2 is "done".
    for (state, target, is_marked) in
        [("1", "rem1", true), ("2", "rem1", false), ("1", "n3", false)]
    {
        let mut cluster = Cluster::with_power();
        let tag = cluster.device.history_query.expect("a new DC queries the history");
        cluster.nodes[0].cib.clear();
        let now = cluster.now();
        cluster.nodes[0]
            .core
            .handle_input(now, Input::FencerReply { tag, reply: &reply(state, target) });
        cluster.drain(0);
        let mut data = cluster.nodes[0].cib.iter().filter_map(|request| request.data.as_ref());
        let marked = data.any(|data| data.to_text().contains("node_fencing=\"1\""));
        assert_eq!(marked, is_marked, "{state} {target}");
    }
}

#[test]
fn a_new_dc_does_not_repeat_the_fencing_of_the_previous_dc() {
    let mut cluster = Cluster::with_power();
    cluster.crash(2);
    cluster.wait(Duration::from_millis(100));
    cluster.fencing_ends("pacemaker-controld.101");
    let all_know = cluster.nodes[0].cib.iter().filter(|request| {
        let data = request.data.iter().flat_map(Element::descendants);
        data.filter(|e| e.get("crm-debug-origin") == Some("send_stonith_update")).count() > 0
    });
    assert!(all_know.clone().count() > 0);
    // 0x100 is `SCOPE_LOCAL`.
    assert!(all_know.clone().all(|request| request.options & 0x100 == 0), "not only this node");
    cluster.crash(0);
    cluster.wait(Duration::from_secs(3));
    assert_eq!(cluster.dcs(), [1]);
    assert_eq!(cluster.device.n_fencings, 1, "{:#?}", cluster.nodes[1].log);
}

#[test]
fn a_new_dc_whose_fencer_was_away_learns_of_a_fencing_from_the_cib() {
    let mut cluster = Cluster::with_power();
    cluster.device.busy = true;
    cluster.crash(2);
    // Node 2 gets no notification from its fencer, only the DC's CIB update.
    let diff = xml::parse(
        "<diff format='2'><change operation='modify' path=\"/cib/status/node_state[@id='3']\">\
         <change-list><change-attr name='expected' operation='set' value='down'/></change-list>\
         <change-result><node_state id='3' uname='n3' in_ccm='false' crmd='offline' join='down' \
         expected='down'/></change-result></change></diff>",
    )
    .unwrap();
    let now = cluster.now();
    cluster.nodes[1].core.handle_input(now, Input::CibChanged(&diff));
    cluster.drain(1);
    cluster.device.state.insert("expected".into(), "down".into());
    cluster.device.busy = false;
    cluster.device.waiting.clear();
    cluster.device.n_fencings = 0;
    cluster.crash(0);
    cluster.wait(Duration::from_secs(3));
    assert_eq!(cluster.dcs(), [1]);
    assert_eq!(cluster.device.n_fencings, 0, "{:#?}", cluster.nodes[1].log);
    assert!(!cluster.device.is_unclean(), "{:?}", cluster.device.state);
}

#[test]
fn fencing_that_was_given_up_is_tried_again_without_a_recheck_interval() {
    let mut cluster = Cluster::with_power();
    cluster.crash(2);
    for wait in [60, 120, 240, 480, 900, 900] {
        let (at, tag) = cluster.device.waiting.pop().expect("it was tried");
        let now = cluster.now();
        cluster.nodes[at].core.handle_input(
            now,
            Input::FencerReply {
                tag,
                reply: &FencerReply::failure(10, "All topology levels failed"),
            },
        );
        cluster.drain(at);
        cluster.wait(Duration::from_secs(wait - 1));
        assert_eq!((cluster.device.waiting.len(), cluster.states()[0]), (0, State::Idle), "{wait}");
        cluster.wait(Duration::from_secs(2));
    }
    assert_eq!(cluster.device.waiting.len(), 1);
}

#[test]
fn attempts_after_changes_do_not_lengthen_the_retry_delay() {
    let mut cluster = Cluster::with_power();
    cluster.crash(2);
    let change = xml::parse(
        "<diff format='2'><change operation='delete' \
         path='/cib/configuration/constraints/rsc_location'/></diff>",
    )
    .unwrap();
    for is_changed in [true, true, true, false] {
        let (at, tag) = cluster.device.waiting.pop().expect("it was tried");
        let (now, reply) = (cluster.now(), &FencerReply::failure(10, "All topology levels failed"));
        cluster.nodes[at].core.handle_input(now, Input::FencerReply { tag, reply });
        cluster.drain(at);
        if is_changed {
            cluster.nodes[at].core.handle_input(now, Input::CibChanged(&change));
            cluster.drain(at);
        }
        cluster.wait(Duration::from_secs(if is_changed { 10 } else { 61 }));
    }
    assert_eq!(cluster.device.waiting.len(), 1);
}

#[test]
fn a_node_exits_only_if_it_was_fenced_after_it_started() {
    for (joined, unseen, exit) in
        [(true, "false", Some(100)), (true, "true", None), (false, "false", None)]
    {
        let mut cluster = Cluster::new(3);
        if joined {
            cluster.start();
            cluster.wait(Duration::from_secs(1));
        } else {
            let now = cluster.now();
            cluster.nodes[2].core.handle_input(now, Input::Start);
            cluster.drain(2);
        }
        let notification = xml::parse(&format!(
            "<notify t='st_notify' subt='st_notify_fence' op-status='0' rc-code='0'><st_calldata>\
             <st_notify_fence st_target='n3' st_device_action='off' st_unseen='{unseen}'/>\
             </st_calldata></notify>"
        ));
        let now = cluster.now();
        cluster.nodes[2].core.handle_input(now, Input::FencerNotification(&notification.unwrap()));
        cluster.drain(2);
        assert_eq!(cluster.nodes[2].exit, exit, "joined: {joined}, unseen: {unseen}");
    }
}

#[test]
fn a_new_transition_waits_for_the_fencing_that_the_last_one_began() {
    let mut cluster = Cluster::with_power();
    cluster.crash(2);
    cluster.wait(Duration::from_secs(1));
    assert_eq!(cluster.device.waiting.len(), 1);
    // All nodes rejoin, and the scheduler runs again.
    let now = cluster.now();
    cluster.nodes[0].core.engine().reset_graph();
    cluster.nodes[0].core.handle_input(now, Input::CibReplaced(4));
    cluster.drain(0);
    cluster.run();
    cluster.wait(Duration::from_secs(5));
    assert_eq!((cluster.device.waiting.len(), cluster.device.n_fencings), (1, 1));
    cluster.fencing_ends("pacemaker-controld.101");
    cluster.wait(Duration::from_secs(1));
    assert_eq!((cluster.states()[0], cluster.device.n_fencings), (State::Idle, 1));
}

/// The node rejoins before the slow device replies, and is lost again. It may now be running, so it
/// must be fenced again, unless the fencer confirms that the device acted after the rejoin.
#[test]
fn a_late_fencing_result_does_not_cover_a_second_loss() {
    for (outlived, again) in [(None, true), (Some(true), true), (Some(false), false)] {
        let mut cluster = Cluster::with_power();
        cluster.crash(2);
        cluster.wait(Duration::from_secs(1));
        assert_eq!(cluster.device.waiting.len(), 1);
        cluster.restart_n3();
        cluster.wait(Duration::from_secs(1));
        cluster.crash(2);
        cluster.wait(Duration::from_secs(3));
        let first = cluster.device.waiting.remove(0);
        let now = cluster.now();
        cluster.nodes[first.0]
            .core
            .handle_input(now, Input::FencerReply { tag: first.1, reply: &success(outlived) });
        cluster.drain(first.0);
        cluster.run();
        cluster.wait(Duration::from_secs(3));
        assert_eq!(cluster.device.is_unclean(), again, "{outlived:?}: {:?}", cluster.device.state);
        assert_eq!(!cluster.device.waiting.is_empty(), again, "{outlived:?}");
    }
}

/// The same sequence on a node that becomes DC afterwards.
#[test]
fn a_late_fencing_result_does_not_cover_a_second_loss_on_a_non_dc() {
    for (outlived, fenced) in [("true", false), ("false", true)] {
        let mut cluster = Cluster::with_power();
        cluster.crash(2);
        cluster.wait(Duration::from_secs(1));
        cluster.restart_n3();
        cluster.wait(Duration::from_secs(1));
        cluster.crash(2);
        cluster.wait(Duration::from_secs(1));
        let notification = xml::parse(&format!(
            "<notify t='st_notify' subt='st_notify_fence' op-status='0' rc-code='0'><st_calldata>\
             <st_notify_fence st_target='n3' st_device_action='reboot' st_outlived='{outlived}'/>\
             </st_calldata></notify>"
        ));
        let now = cluster.now();
        cluster.nodes[1].core.handle_input(now, Input::FencerNotification(&notification.unwrap()));
        cluster.drain(1);
        cluster.crash(0);
        cluster.wait(Duration::from_secs(3));
        assert_eq!(cluster.dcs(), [1]);
        assert_eq!(!cluster.device.is_unclean(), fenced, "outlived: {outlived}");
    }
}

#[test]
fn the_scheduler_runs_again_after_a_fencing() {
    let mut cluster = Cluster::with_power();
    cluster.crash(2);
    cluster.wait(Duration::from_secs(1));
    let planned = cluster.next_graph;
    cluster.fencing_ends("pacemaker-controld.101");
    assert_eq!((cluster.next_graph, cluster.states()[0]), (planned + 1, State::Idle));
}

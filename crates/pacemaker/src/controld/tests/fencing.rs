//! A lost node is fenced once, whoever asked for it and in whatever order the news arrives.

use super::*;
use crate::controld::fencing::Answer;

/// A fencing has ended well. `outlived`: what the fencer says of the target's return.
fn well(outlived: Option<bool>) -> Answer {
    Answer { status: 0, rc: 0, reason: String::new(), outlived, under_way: Vec::new() }
}

/// Node 3's power switch, its fencer, and what a scheduler would think of node 3.
#[derive(Default)]
pub(super) struct Power {
    /// Whether any of this is used.
    on: bool,
    /// What the CIB says of node 3.
    state: BTreeMap<String, String>,
    /// An operation that somebody else has asked for is under way.
    busy: bool,
    /// Requests that wait for its end.
    waiting: Vec<(usize, u64)>,
    /// How often the switch was pressed for a controller.
    shots: u32,
    options: u32,
    /// The DC's question about the history.
    history_asked: Option<u64>,
}

const FENCE_N3: &str = "<synapse id='0'><action_set><crm_event id='1' operation='stonith' \
    operation_key='stonith-n3-reboot' on_node='n3' on_node_uuid='3'><attributes \
    CRM_meta_on_node='n3' CRM_meta_stonith_action='reboot'/><downed><node id='3'/></downed>\
    </crm_event></action_set><inputs/></synapse>";

impl Power {
    /// An update of the CIB.
    pub(super) fn hears(&mut self, request: &CibRequest) {
        let states = request.data.iter().flat_map(Element::descendants);
        for state in states.filter(|e| e.name() == "node_state" && e.id() == Some("3")) {
            for (name, value) in state.attrs() {
                self.state.insert(name.to_owned(), value.to_owned());
            }
        }
    }

    /// Upstream's scheduler has a node fenced that left without having been expected to.
    fn is_unclean(&self) -> bool {
        let says = |name: &str, value: &str| self.state.get(name).is_some_and(|v| v == value);
        says("expected", "member") && (says("in_ccm", "false") || says("crmd", "offline"))
    }

    pub(super) fn plan(&self) -> Option<&'static str> {
        (self.on && self.is_unclean()).then_some(FENCE_N3)
    }

    /// A controller has its fencer do something.
    pub(super) fn asked(&mut self, at: usize, tag: u64, command: &Element) {
        if !self.on || command.get("st_op") != Some("st_fence") {
            let is_question = command.get("st_callopt") == Some("0");
            self.history_asked = Some(tag).filter(|_| is_question).or(self.history_asked);
            return;
        }
        self.options = command.get("st_callopt").unwrap().parse().unwrap();
        let data = command.at(&["st_calldata", "st_fence"]).unwrap();
        // Lost again in the second in which its last fencing ended, it is not off.
        assert_eq!(data.get("st_tolerance"), Some("0"));
        self.shots += u32::from(!self.busy);
        self.waiting.push((at, tag));
    }
}

impl Room {
    fn with_power() -> Room {
        let mut room = Room::new(3);
        room.power.on = true;
        room.start();
        room.wait(Duration::from_secs(1));
        assert_eq!(room.states(), [State::Idle, State::NotDc, State::NotDc]);
        room
    }

    /// The fencing of node 3 ends well: who waits for it is answered, all others hear of it.
    fn fencing_ends(&mut self, client: &str) {
        self.power.busy = false;
        let now = self.now();
        for (at, tag) in std::mem::take(&mut self.power.waiting) {
            self.nodes[at].core.handle_input(now, Input::FencerReply { tag, reply: &well(None) });
            self.drain(at);
        }
        let told = |unseen: bool| {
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
                // Node 3 has come back from this fencing.
                self.nodes[at].core.handle_input(now, Input::FencerNotification(&told(at == 2)));
                self.drain(at);
            }
        }
        self.run();
    }

    /// Node 3 starts again.
    fn back(&mut self) {
        self.nodes[2] = Node::new(3, self.nodes[2].address.pid + 1000, 3);
        let now = self.now();
        self.nodes[2].core.handle_input(now, Input::Start);
        self.drain(2);
        self.membership(&[]);
        self.run();
    }
}

#[test]
fn a_node_that_somebody_had_reset_is_not_shot_again() {
    // N: the fencer's news; L: the ring misses the node; G: only the group misses its controller,
    // for the node was too quick for the ring; B: it is back.
    for order in ["NLB", "LNB", "LBN", "NGB", "GNB", "GBN"] {
        for pause in [0, 30, 400, 2500] {
            let mut room = Room::with_power();
            room.power.busy = true;
            let old = [room.nodes[2].address];
            room.nodes[2].up = false;
            for event in order.chars() {
                match event {
                    'N' => room.fencing_ends("stonith_admin.77"),
                    'L' => room.membership(&old),
                    'G' => room.kill_controller(2),
                    _ => room.back(),
                }
                room.run();
                room.wait(Duration::from_millis(pause));
            }
            room.wait(Duration::from_secs(40));
            let log = format!("{order} {pause} ms: {:#?}", room.nodes[0].log);
            assert_eq!(room.power.shots, 0, "{log}");
            assert!(!room.power.is_unclean(), "{:?} {log}", room.power.state);
            assert_eq!(room.states(), [State::Idle, State::NotDc, State::NotDc], "{log}");
            assert_eq!(room.nodes[2].exit, None, "{log}");
            // A real failure later is one.
            room.crash(2);
            room.wait(Duration::from_secs(3));
            assert_eq!(room.power.shots, 1, "{log}");
        }
    }
}

#[test]
fn a_lost_node_is_fenced_once_and_the_controller_waits_for_the_fencer() {
    let mut room = Room::with_power();
    room.crash(2);
    // Longer than any timeout that the controller knows of.
    room.wait(Duration::from_secs(7200));
    assert_eq!((room.power.shots, room.states()[0]), (1, State::TransitionEngine));
    assert_eq!(room.power.options & 0x2000, 0x2000, "the fencer is to tell how long it takes");
    room.fencing_ends("pacemaker-controld.101");
    room.wait(Duration::from_secs(1));
    assert_eq!((room.power.shots, room.states()[0]), (1, State::Idle));
    room.back();
    room.wait(Duration::from_secs(5));
    assert_eq!((room.power.shots, room.states()[2]), (1, State::NotDc));
}

/// Its predecessor had the node fenced and was killed, with the CIB manager and all that it knew.
#[test]
fn a_new_controller_that_hears_of_a_fencing_marks_the_node_as_down() {
    let mut room = Room::new(3);
    (room.nodes[1].up, room.nodes[2].up) = (false, false);
    room.start();
    room.fencing_ends("pacemaker-controld.7");
    room.wait(Duration::from_secs(25));
    assert_eq!(room.dcs(), [0]);
    assert_eq!(room.power.state.get("expected").map(String::as_str), Some("down"));
}

/// Each attempt would fail at once: all would be used up before the fencer is back.
#[test]
fn a_fencing_waits_for_a_fencer_that_is_away() {
    let mut room = Room::with_power();
    let now = room.now();
    room.nodes[0].core.handle_input(now, Input::Disconnected(Service::Fencer));
    room.drain(0);
    room.crash(2);
    assert_eq!(room.power.shots, 0);
    room.wait(Duration::from_secs(2));
    assert_eq!(room.power.shots, 1, "{:#?}", room.nodes[0].log);
}

/// The fencer dies just before the node becomes the DC, which connects to the scheduler.
#[test]
fn another_connection_does_not_stand_for_that_to_the_fencer() {
    let mut room = Room::with_power();
    let now = room.now();
    room.nodes[1].core.handle_input(now, Input::Disconnected(Service::Fencer));
    room.drain(1);
    room.nodes[1]
        .core
        .handle_input(now, Input::ConnectResult { service: Service::Scheduler, ok: true });
    room.drain(1);
    room.crash(0);
    room.wait(Duration::from_secs(3));
    assert_eq!(room.dcs(), [1]);
    room.crash(2);
    room.wait(Duration::from_secs(3));
    assert_eq!(room.power.shots, 1, "{:#?}", room.nodes[1].log);
}

/// It was restarted with the CIB manager, and the fencer is at work for its predecessor.
#[test]
fn a_new_dc_learns_which_remote_nodes_are_being_fenced() {
    let reply = |state: &str, target: &str| {
        let text = format!(
            "<st-reply st_op='st_fence_history' op-status='0' rc-code='0'><st_calldata><st_history>\
             <st_execute st_target='{target}' st_device_action='reboot' st_state='{state}'/>\
             </st_history></st_calldata></st-reply>"
        );
        Answer::of(&xml::parse(&text).unwrap())
    };
    for (state, target, is_marked) in
        [("1", "rem1", true), ("2", "rem1", false), ("1", "n3", false)]
    {
        let mut room = Room::with_power();
        let tag = room.power.history_asked.expect("it asks as soon as it leads");
        room.nodes[0].cib.clear();
        let now = room.now();
        room.nodes[0]
            .core
            .handle_input(now, Input::FencerReply { tag, reply: &reply(state, target) });
        room.drain(0);
        let mut data = room.nodes[0].cib.iter().filter_map(|request| request.data.as_ref());
        let marked = data.any(|data| data.to_text().contains("node_fencing=\"1\""));
        assert_eq!(marked, is_marked, "{state} {target}");
    }
}

#[test]
fn a_new_dc_knows_whom_the_last_one_had_fenced() {
    let mut room = Room::with_power();
    room.crash(2);
    room.wait(Duration::from_millis(100));
    room.fencing_ends("pacemaker-controld.101");
    let all_know = room.nodes[0].cib.iter().filter(|request| {
        let data = request.data.iter().flat_map(Element::descendants);
        data.filter(|e| e.get("crm-debug-origin") == Some("send_stonith_update")).count() > 0
    });
    assert!(all_know.clone().count() > 0);
    assert!(all_know.clone().all(|request| request.options & 0x100 == 0), "not only this node");
    room.crash(0);
    room.wait(Duration::from_secs(3));
    assert_eq!(room.dcs(), [1]);
    assert_eq!(room.power.shots, 1, "{:#?}", room.nodes[1].log);
}

#[test]
fn a_new_dc_whose_fencer_was_away_learns_of_a_fencing_from_the_cib() {
    let mut room = Room::with_power();
    room.power.busy = true;
    room.crash(2);
    // Its fencer tells node 2 nothing; what the DC wrote reaches its CIB.
    let diff = xml::parse(
        "<diff format='2'><change operation='modify' path=\"/cib/status/node_state[@id='3']\">\
         <change-list><change-attr name='expected' operation='set' value='down'/></change-list>\
         <change-result><node_state id='3' uname='n3' in_ccm='false' crmd='offline' join='down' \
         expected='down'/></change-result></change></diff>",
    )
    .unwrap();
    let now = room.now();
    room.nodes[1].core.handle_input(now, Input::CibChanged(&diff));
    room.drain(1);
    room.power.state.insert("expected".into(), "down".into());
    room.power.busy = false;
    room.power.waiting.clear();
    room.power.shots = 0;
    room.crash(0);
    room.wait(Duration::from_secs(3));
    assert_eq!(room.dcs(), [1]);
    assert_eq!(room.power.shots, 0, "{:#?}", room.nodes[1].log);
    assert!(!room.power.is_unclean(), "{:?}", room.power.state);
}

#[test]
fn fencing_that_was_given_up_is_tried_again_without_a_recheck_interval() {
    let mut room = Room::with_power();
    room.crash(2);
    for wait in [60, 120, 240, 480, 900, 900] {
        let (at, tag) = room.power.waiting.pop().expect("it was tried");
        let now = room.now();
        room.nodes[at].core.handle_input(
            now,
            Input::FencerReply { tag, reply: &Answer::none(10, "All topology levels failed") },
        );
        room.drain(at);
        room.wait(Duration::from_secs(wait - 1));
        assert_eq!((room.power.waiting.len(), room.states()[0]), (0, State::Idle), "{wait}");
        room.wait(Duration::from_secs(2));
    }
    assert_eq!(room.power.waiting.len(), 1);
}

#[test]
fn the_news_of_its_own_fencing_ends_a_node_only_if_it_is_about_this_life() {
    for (joined, unseen, exit) in
        [(true, "false", Some(100)), (true, "true", None), (false, "false", None)]
    {
        let mut room = Room::new(3);
        if joined {
            room.start();
            room.wait(Duration::from_secs(1));
        } else {
            let now = room.now();
            room.nodes[2].core.handle_input(now, Input::Start);
            room.drain(2);
        }
        let told = xml::parse(&format!(
            "<notify t='st_notify' subt='st_notify_fence' op-status='0' rc-code='0'><st_calldata>\
             <st_notify_fence st_target='n3' st_device_action='off' st_unseen='{unseen}'/>\
             </st_calldata></notify>"
        ));
        let now = room.now();
        room.nodes[2].core.handle_input(now, Input::FencerNotification(&told.unwrap()));
        room.drain(2);
        assert_eq!(room.nodes[2].exit, exit, "joined: {joined}, unseen: {unseen}");
    }
}

#[test]
fn a_new_transition_waits_for_the_fencing_that_the_last_one_began() {
    let mut room = Room::with_power();
    room.crash(2);
    room.wait(Duration::from_secs(1));
    assert_eq!(room.power.waiting.len(), 1);
    // All nodes join anew, and the graph is planned again.
    let now = room.now();
    room.nodes[0].core.graph_blank();
    room.nodes[0].core.handle_input(now, Input::CibReplaced(4));
    room.drain(0);
    room.run();
    room.wait(Duration::from_secs(5));
    assert_eq!((room.power.waiting.len(), room.power.shots), (1, 1));
    room.fencing_ends("pacemaker-controld.101");
    room.wait(Duration::from_secs(1));
    assert_eq!((room.states()[0], room.power.shots), (State::Idle, 1));
}

/// The switch is slow, the node is back before it has answered, and is lost again: that is another
/// loss, of a node that may be alive. Unless the fencer knows that the switch came after the return.
#[test]
fn a_fencing_that_its_target_outlived_is_none_of_the_next_loss() {
    for (outlived, again) in [(None, true), (Some(true), true), (Some(false), false)] {
        let mut room = Room::with_power();
        room.crash(2);
        room.wait(Duration::from_secs(1));
        assert_eq!(room.power.waiting.len(), 1);
        room.back();
        room.wait(Duration::from_secs(1));
        room.crash(2);
        room.wait(Duration::from_secs(3));
        let first = room.power.waiting.remove(0);
        let now = room.now();
        room.nodes[first.0]
            .core
            .handle_input(now, Input::FencerReply { tag: first.1, reply: &well(outlived) });
        room.drain(first.0);
        room.run();
        room.wait(Duration::from_secs(3));
        assert_eq!(room.power.is_unclean(), again, "{outlived:?}: {:?}", room.power.state);
        assert_eq!(!room.power.waiting.is_empty(), again, "{outlived:?}");
    }
}

/// The same, as those see it who do not lead: one of them may be the next DC.
#[test]
fn who_does_not_lead_takes_a_late_fencing_for_none_of_the_next_loss_either() {
    for (outlived, fenced) in [("true", false), ("false", true)] {
        let mut room = Room::with_power();
        room.crash(2);
        room.wait(Duration::from_secs(1));
        room.back();
        room.wait(Duration::from_secs(1));
        room.crash(2);
        room.wait(Duration::from_secs(1));
        let told = xml::parse(&format!(
            "<notify t='st_notify' subt='st_notify_fence' op-status='0' rc-code='0'><st_calldata>\
             <st_notify_fence st_target='n3' st_device_action='reboot' st_outlived='{outlived}'/>\
             </st_calldata></notify>"
        ));
        let now = room.now();
        room.nodes[1].core.handle_input(now, Input::FencerNotification(&told.unwrap()));
        room.drain(1);
        room.crash(0);
        room.wait(Duration::from_secs(3));
        assert_eq!(room.dcs(), [1]);
        assert_eq!(!room.power.is_unclean(), fenced, "outlived: {outlived}");
    }
}

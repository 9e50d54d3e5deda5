//! Fencing through sbd. [`operations`](super::operations) explains the notation.

use std::time::Duration;

use cib::fencing::left_active::LeftActive;
use cib::fencing::sbd_flaw::Flaw;
use xml::Element;

use super::super::config::Config;
use super::super::core::{Core, Input, Output};
use super::super::incarnations::PeerIncarnations;
use super::super::watchdog::Watchdog;
use super::super::wire::options::MANUAL_ACK;
use super::net::Net;
use super::operations::{ALL, ALLOW_SELF, ANY, ok};

fn enable_watchdog(net: &mut Net, seconds: u64, nodes: Option<&[&str]>) {
    let nodes = nodes.map(|nodes| nodes.iter().map(|node| (*node).to_owned()).collect());
    let watchdog = Watchdog::new(Duration::from_secs(seconds), nodes);
    for name in net.names() {
        net.input(&name, Input::Watchdog(watchdog.clone()));
    }
}

#[test]
fn a_node_without_a_fitting_sbd_never_counts_as_fenced() {
    for (sbd, result) in [("absent", "10/1"), ("30s", "10/1"), ("5s", "0/0")] {
        let mut net = Net::new(3);
        let sbd = cib::fencing::watchdog::Sbd::parse(sbd);
        let hello = Core::new("n1", 1).with_sbd(sbd).hello();
        net.input("n2", Input::Peer { from: "n1", message: &hello, fresh_id: "id".into() });
        enable_watchdog(&mut net, 10, None);
        net.kill("n1");
        net.wait(2);
        net.fence(("n2", 1), 5, "reboot", "n1");
        net.wait(60);
        assert_eq!(net.answer(("n2", 1), 5).unwrap().1, result);
    }
}

#[test]
fn a_flaw_of_sbd_fails_the_fencing_until_it_is_repaired() {
    for (codes, result) in [
        ("name:n2", "10/1"),
        ("device", "10/1"),
        ("cib", "10/1"),
        ("left", "10/1"),
        ("cib,", "0/0"),
        ("unchecked", "0/0"),
    ] {
        let mut net = Net::new(3);
        enable_watchdog(&mut net, 10, None);
        for code in codes.split(',') {
            net.input("n1", Input::SbdChecked((!code.is_empty()).then(|| Flaw::parse(code))));
        }
        net.wait(1);
        net.kill("n1");
        net.wait(2);
        net.fence(("n2", 1), 5, "reboot", "n1");
        net.wait(60);
        assert_eq!(net.answer(("n2", 1), 5).unwrap().1, result, "{codes}");
    }
}

#[test]
fn a_flaw_that_a_peer_passes_on_during_the_wait_fails_the_fencing() {
    let (mut gone, mut peer) = (PeerIncarnations::default(), PeerIncarnations::default());
    gone.own_flaw = Some(Flaw::LeftActive);
    assert_eq!(gone.hello().get("st_sbd"), Some("absent"));
    peer.record("n9", &gone.hello(), |_| true);
    let mut net = Net::new(3);
    enable_watchdog(&mut net, 10, None);
    net.fence(("n2", 1), 5, "reboot", "n9");
    net.wait(5);
    assert_eq!(net.answer(("n2", 1), 5), None);
    net.input("n2", Input::Peer { from: "n3", message: &peer.hello(), fresh_id: "id".into() });
    net.wait(60);
    assert_eq!(net.answer(("n2", 1), 5).unwrap().1, "10/1");
}

#[test]
fn the_extra_wait_of_the_target_delays_only_its_reset_by_sbd() {
    for (agent, extra_s, is_delayed) in [
        (None, &[300][..], true),
        (None, &[300, 0], false),
        (Some("fence_sbd"), &[300], true),
        (Some("fence_ipmilan"), &[300], false),
    ] {
        let mut net = Net::new(3);
        match agent {
            Some(agent) => net.device(&ALL, "d", agent, ANY),
            None => enable_watchdog(&mut net, 10, None),
        }
        extra_s.iter().for_each(|it| net.input("n1", Input::ExtraWait(*it)));
        net.wait(1);
        net.kill("n1");
        net.wait(2);
        net.fence(("n2", 1), 5, "reboot", "n1");
        net.wait(299);
        assert_eq!(net.answer(("n2", 1), 5).is_none(), is_delayed, "{agent:?} {extra_s:?}");
        net.wait(20);
        assert_eq!(net.answer(("n2", 1), 5).unwrap().1, "0/0", "{agent:?} {extra_s:?}");
    }
}

#[test]
fn an_extra_wait_is_passed_on_but_does_not_replace_what_the_node_has_said() {
    let [mut gone, mut peer, mut late]: [PeerIncarnations; 3] = Default::default();
    gone.own_extra_wait_s = 30;
    peer.record("N1", &gone.hello(), |_| true);
    assert!(peer.knows_flaws());
    late.record("n2", &peer.hello(), |_| true);
    assert_eq!((late.extra_wait_s("N1"), late.extra_wait_s("n2")), (30, 0));
    late.record("n1", &PeerIncarnations::default().hello(), |_| true);
    late.record("n2", &peer.hello(), |_| true);
    assert_eq!(late.extra_wait_s("n1"), 0);
}

#[test]
fn no_request_is_written_to_a_slot_that_sbd_does_not_read() {
    for (hosts, is_fenced) in [(ANY, false), ("pcmk_host_map='n1:other'", true)] {
        let mut net = Net::new(3);
        net.device(&ALL, "d", "fence_sbd", hosts);
        net.input("n1", Input::SbdChecked(Some(Flaw::WrongName("other".into()))));
        net.wait(1);
        net.fence(("n2", 1), 5, "reboot", "n1");
        net.wait(200);
        assert_eq!(net.answer(("n2", 1), 5).unwrap().1 == "0/0", is_fenced, "{hosts}");
    }
}

#[test]
fn only_a_power_device_fences_a_node_that_has_left_resources_active() {
    for (agent, is_fenced) in [("fence_sbd", false), ("fence_ipmilan", true)] {
        let mut net = Net::new(3);
        net.device(&ALL, "d", agent, ANY);
        net.input("n1", Input::SbdChecked(Some(Flaw::LeftActive)));
        net.wait(1);
        net.kill("n1");
        net.wait(2);
        net.fence(("n2", 1), 5, "reboot", "n1");
        net.wait(200);
        assert_eq!(net.answer(("n2", 1), 5).unwrap().1 == "0/0", is_fenced, "{agent}");
    }
}

#[test]
fn a_lost_node_counts_as_fenced_after_the_watchdog_timeout() {
    for nodes in [None, Some(&["n1"][..])] {
        let mut net = Net::new(3);
        enable_watchdog(&mut net, 10, nodes);
        net.kill("n1");
        net.wait(2);
        net.fence(("n2", 1), 5, "reboot", "n1");
        net.wait(8);
        assert_eq!(net.answer(("n2", 1), 5), None, "not before");
        net.wait(10);
        assert_eq!(net.answer(("n2", 1), 5), ok(12));
        assert_eq!(net.history("n3"), ["reboot n1 2 n2 controller.101"]);
        assert!(net.runs.is_empty());
    }
    // Watchdog fencing does not apply to unlisted nodes.
    let mut net = Net::new(3);
    enable_watchdog(&mut net, 10, Some(&["n2", "n3"]));
    net.kill("n1");
    net.wait(2);
    net.fence(("n2", 1), 5, "reboot", "n1");
    net.wait(60);
    assert_eq!(net.answer(("n2", 1), 5).unwrap().1, "10/1");
}

#[test]
fn a_running_node_with_a_watchdog_resets_itself() {
    for from in ["n1", "n2"] {
        let mut net = Net::new(3);
        enable_watchdog(&mut net, 10, None);
        net.fence_with((from, 1), 5, "reboot", "n1", ALLOW_SELF);
        net.wait(1);
        assert_eq!(net.dead, ["n1"]);
        net.wait(20);
        if from != "n1" {
            assert_eq!(net.answer((from, 1), 5), ok(10));
        }
        assert!(!net.is_busy());
    }
}

#[test]
fn a_member_is_told_to_reset_itself_whatever_the_request_allows() {
    let mut net = Net::new(3);
    enable_watchdog(&mut net, 10, None);
    net.fence(("n2", 1), 5, "reboot", "n1");
    net.wait(20);
    assert_eq!((net.answer(("n2", 1), 5), net.dead.len()), (ok(10), 1));
}

#[test]
fn a_node_that_returns_during_the_wait_does_not_count_as_reset() {
    let mut net = Net::new(3);
    enable_watchdog(&mut net, 10, None);
    net.isolate("n1");
    net.fence(("n2", 1), 5, "reboot", "n1");
    net.wait(4);
    net.heal();
    net.wait(20);
    assert_ne!(net.answer(("n2", 1), 5).unwrap().1, "0/0");
    assert!(net.dead.is_empty() && !net.is_busy());
}

#[test]
fn the_wait_for_a_watchdog_starts_again_with_other_members() {
    let mut net = Net::new(3);
    enable_watchdog(&mut net, 10, None);
    net.kill("n1");
    net.wait(2);
    net.fence(("n2", 1), 5, "reboot", "n1");
    net.wait(6);
    net.isolate("n3");
    net.wait(20);
    assert_eq!(net.answer(("n2", 1), 5), ok(18));
}

#[test]
fn a_member_without_a_fencer_restarts_the_wait_for_a_watchdog_once_one_has_left() {
    // Node 1 is the target, and node 4 has no fencer. The rings follow after 3 s each.
    let rows: [([&[u32]; 3], _); 5] = [
        ([&[2, 3, 4], &[2, 3], &[2, 3]], 15),
        ([&[2, 3, 4], &[2, 3], &[2, 3, 4]], 18),
        ([&[2, 3], &[2, 3, 4], &[2, 3, 4]], 12),
        ([&[1, 2, 3], &[2, 3], &[2, 3, 4]], 12),
        ([&[2, 3, 4], &[1, 2, 3], &[1, 2, 3]], 12),
    ];
    for ([first, rest @ ..], second) in rows {
        let mut net = Net::new(3);
        enable_watchdog(&mut net, 10, None);
        net.kill("n1");
        net.wait(2);
        net.input("n2", Input::Ring(first.iter().copied().collect()));
        net.fence(("n2", 1), 5, "reboot", "n1");
        for ring in rest {
            net.wait(3);
            net.input("n2", Input::Ring(ring.iter().copied().collect()));
        }
        net.wait(20);
        assert_eq!(net.answer(("n2", 1), 5), ok(second), "{first:?} {rest:?}");
    }
}

#[test]
fn real_devices_are_preferred_to_the_watchdog() {
    let mut net = Net::new(3);
    enable_watchdog(&mut net, 10, None);
    net.device(&ALL, "d", "fence_x", &format!("{ANY} real='1'"));
    net.fence(("n2", 1), 5, "reboot", "n1");
    net.wait(1);
    assert_eq!(
        (net.agent_runs(), net.answer(("n2", 1), 5)),
        (vec!["n2: reboot n1 by d".into()], ok(0))
    );
    // In a topology, the watchdog is an ordinary device.
    let mut net = Net::new(3);
    enable_watchdog(&mut net, 10, None);
    net.device(&ALL, "d", "fence_x", &format!("{ANY} behave='fail' pcmk_reboot_retries='1'"));
    net.level("n1", 1, "d");
    net.level("n1", 2, "watchdog");
    net.kill("n1");
    net.wait(2);
    net.fence(("n2", 1), 5, "reboot", "n1");
    net.wait(60);
    assert_eq!(net.answer(("n2", 1), 5), ok(12));
}

#[test]
fn a_new_fencer_on_the_target_proves_a_reset_only_if_the_node_has_left_the_ring() {
    for has_left in [true, false] {
        let mut net = Net::new(3);
        enable_watchdog(&mut net, 10, None);
        net.input("n2", Input::Ring([1, 2, 3].into()));
        net.fence(("n2", 1), 5, "reboot", "n1");
        net.wait(3);
        if has_left {
            net.input("n2", Input::Ring([2, 3].into()));
            net.input("n2", Input::Ring([1, 2, 3].into()));
        }
        net.restart("n1");
        net.wait(60);
        assert_eq!(net.answer(("n2", 1), 5).unwrap().1 == "0/0", has_left);
    }
}

#[test]
fn without_quorum_only_a_node_that_was_asked_counts_as_reset() {
    for is_asked in [true, false] {
        let mut net = Net::new(3);
        enable_watchdog(&mut net, 10, None);
        if !is_asked {
            net.kill("n1");
            net.wait(2);
        }
        net.fence(("n2", 1), 5, "reboot", "n1");
        net.wait(3);
        net.input("n2", Input::Configured(Config { lacks_quorum: true, ..Config::default() }));
        net.wait(10);
        assert_eq!(net.answer(("n2", 1), 5).unwrap().1 == "0/0", is_asked);
    }
}

#[test]
fn a_node_that_has_left_resources_active_is_remembered_until_it_is_confirmed() {
    let mut net = Net::new(3);
    net.input("n1", Input::SbdChecked(Some(Flaw::LeftActive)));
    net.wait(1);
    ALL.into_iter().for_each(|node| net.kill(node));
    for (call, options, result) in [(5, 0, "10/1"), (6, MANUAL_ACK, "0/0"), (7, 0, "0/0")] {
        net.kill("n2");
        net.restart("n2");
        enable_watchdog(&mut net, 10, None);
        net.fence_with(("n2", 1), call, "off", "n1", options);
        net.wait(60);
        assert_eq!(net.answer(("n2", 1), call).unwrap().1, result, "{call}");
    }
}

fn hello_of(incarnation: &str, flaw: Option<Flaw>) -> Element {
    let mut fencer = PeerIncarnations::new(incarnation.into());
    fencer.own_flaw = flaw;
    fencer.hello()
}

#[test]
fn a_peer_that_was_cut_off_learns_that_a_node_has_left_resources_active() {
    let (mut near, mut far) = (PeerIncarnations::default(), PeerIncarnations::default());
    far.record("n1", &hello_of("a", None), |_| true);
    near.record("n1", &hello_of("a", Some(Flaw::LeftActive)), |_| true);
    far.record("n2", &near.hello(), |node| node != "n1");
    assert_eq!(far.flaw_of("n1"), Some(&Flaw::LeftActive));
}

#[test]
fn a_peer_that_was_off_learns_that_the_node_has_returned_since() {
    for (has_heard, is_peer) in [(true, false), (false, true)] {
        let (mut stayed, mut booted) = (PeerIncarnations::default(), PeerIncarnations::default());
        booted.left_active = LeftActive::parse("a n1\n");
        if has_heard {
            stayed.record("n1", &hello_of("a", Some(Flaw::LeftActive)), |_| true);
        }
        stayed.record("n1", &hello_of("b", None), |_| true);
        stayed.record("n3", &booted.hello(), |_| is_peer);
        booted.record("n2", &stayed.hello(), |_| false);
        assert_eq!((stayed.flaw_of("n1"), booted.flaw_of("n1")), (None, None), "{has_heard}");
        assert_eq!(booted.left_active.take_text().as_deref(), Some(""));
    }
}

fn stored(core: &mut Core) -> Option<String> {
    let texts = std::iter::from_fn(|| core.poll_output()).filter_map(|it| match it {
        Output::StoreLeftActive(text) => Some(text),
        _ => None,
    });
    texts.last()
}

#[test]
fn a_node_in_maintenance_is_doubted_if_its_stop_could_have_been_missed() {
    let now = base::Now::default();
    let peers =
        |names: &[&str]| Input::Peers(names.iter().map(|it| it.to_string()).zip(1..).collect());
    let configured = |lacks_quorum| {
        let in_maintenance = vec!["n1".into(), "N2".into(), "n3".into()];
        Input::Configured(Config { in_maintenance, lacks_quorum, ..Config::default() })
    };
    let mut without_sbd = Core::new("n1", 1);
    without_sbd.handle_input(now, configured(true));
    assert_eq!(stored(&mut without_sbd), None);

    let mut core = Core::new("n1", 1).with_sbd(cib::fencing::watchdog::Sbd::parse("5s"));
    for (input, text) in [
        (peers(&["n1", "n3"]), None),
        (configured(false), Some("? n2\n")),
        (peers(&["n1", "N2", "n3"]), Some("")),
        // With quorum, the fencer would have heard of a stop.
        (peers(&["n1", "N2"]), None),
        (configured(false), None),
        (configured(true), Some("? n3\n")),
        (Input::Exits(vec!["n1".into(), "N2".into()]), Some("? n2\n? n3\n")),
    ] {
        core.handle_input(now, input);
        assert_eq!(stored(&mut core).as_deref(), text);
    }
}

#[test]
fn a_stored_doubt_is_passed_on_unless_the_node_is_a_peer() {
    let (mut booted, mut other) = (PeerIncarnations::default(), PeerIncarnations::default());
    booted.left_active = LeftActive::parse("? n1\n? n2\n");
    other.record("n3", &booted.hello(), |node| node != "n1");
    assert_eq!((other.flaw_of("n1"), other.flaw_of("n2")), (Some(&Flaw::MaybeLeftActive), None));
    other.left_active.end("n1");
    assert_eq!(other.flaw_of("n1"), None);
}

//! End-to-end tests of fencing operations, in which fenced hosts lose power.
//!
//! A client is a pair of node and client number, and the number after it is a call id. Results read
//! `OP-STATUS/RC-CODE`: `0/0` success, `4/1` error, `10/1` no fence device. History lines read
//! `action target state delegate client`, with the states 0 pending, 2 done and 4 failed.
//! `st_outlived` reports that the target may have rejoined before the result arrived.

use super::super::core::Input;
use super::net::Net;

pub(super) const ALL: [&str; 3] = ["n1", "n2", "n3"];
/// The parameter that lets a device fence any of the three nodes.
pub(super) const ANY: &str = "pcmk_host_list='n1 n2 n3'";
/// The `st_callopt` bit that allows self-fencing.
pub(super) const ALLOW_SELF: u32 = 2;

/// A successful reply, `seconds` after the start of the test.
pub(super) fn ok(seconds: u64) -> Option<(u64, String)> {
    Some((1 + seconds, "0/0".to_owned()))
}

/// A failed level falls back to the next one, for any requester and target.
#[test]
fn a_failed_level_falls_back_to_the_next() {
    for from in ALL {
        for target in ALL {
            let mut net = Net::new(3);
            net.device(
                &ALL,
                "bad",
                "fence_x",
                &format!("{ANY} behave='fail' pcmk_reboot_retries='1'"),
            );
            net.device(&ALL, "good", "fence_x", &format!("{ANY} real='1'"));
            net.level(target, 1, "bad");
            net.level(target, 2, "good");
            net.fence((from, 1), 5, "reboot", target);
            net.wait(30);
            let tags: Vec<_> = net.runs.iter().map(|run| run.tag.as_str()).collect();
            assert_eq!(tags, ["bad", "good"], "{from} asks for {target}");
            assert_eq!(net.dead, [target], "{from} asks for {target}");
            if from != target {
                assert_eq!(net.answer((from, 1), 5), ok(0));
            }
            assert!(!net.is_busy());
        }
    }
}

/// A node without peers originates its own fencing, and still falls back to later levels.
#[test]
fn a_target_without_peers_tries_all_levels() {
    let mut net = Net::new(1);
    net.device(&["n1"], "bad", "fence_x", &format!("{ANY} behave='fail' pcmk_off_retries='1'"));
    net.device(&["n1"], "good", "fence_x", ANY);
    net.level("n1", 1, "bad");
    net.level("n1", 2, "good");
    net.fence_with(("n1", 1), 5, "off", "n1", ALLOW_SELF);
    net.wait(30);
    assert_eq!(net.agent_runs(), ["n1: off n1 by bad", "n1: off n1 by good"]);
    assert_eq!(net.answer(("n1", 1), 5), ok(0));
}

/// The DC requests its own fencing. The next DC repeats the request while the device is running.
#[test]
fn an_operation_survives_its_target_and_is_done_once() {
    let mut net = Net::new(3);
    net.device(&ALL, "d", "fence_x", &format!("{ANY} slow='8' real='1'"));
    net.fence(("n1", 1), 5, "reboot", "n1");
    net.wait(3);
    // The originator's record replaces the one created for the client.
    assert_eq!(net.history("n1"), ["reboot n1 0 - pacemaker-fenced.42"]);
    net.fence(("n3", 1), 6, "reboot", "n1");
    net.wait(60);
    assert_eq!(net.runs.len(), 1, "{:?}", net.runs);
    assert_eq!(net.dead, ["n1"]);
    assert_eq!(net.answer(("n3", 1), 6), ok(8));
    let history = net.history("n2");
    assert_eq!(history, ["reboot n1 2 n2 pacemaker-fenced.42"]);
    assert!(!net.is_busy());
}

#[test]
fn a_target_that_survives_answers_its_client() {
    let mut net = Net::new(3);
    net.device(&ALL, "d", "fence_x", &format!("{ANY} slow='2' behave='fail' pcmk_off_retries='1'"));
    net.fence(("n1", 1), 5, "off", "n1");
    net.fence(("n1", 1), 6, "on", "n1");
    net.wait(60);
    let failed = |seconds: u64| Some((1 + seconds, "4/1".to_owned()));
    // Both other nodes try it.
    assert_eq!(net.answer(("n1", 1), 5), failed(4));
    assert!(net.answer(("n1", 1), 6).is_some());
    assert!(!net.is_busy());
}

/// Two clients on the target make the same request. Both are relayed and answered, and the device
/// runs once.
#[test]
fn relayed_requests_are_merged() {
    let mut net = Net::new(3);
    net.connect("n1", 2, "admin");
    net.device(&ALL, "d", "fence_x", &format!("{ANY} slow='5'"));
    net.fence(("n1", 1), 5, "off", "n1");
    net.wait(1);
    net.fence(("n1", 2), 7, "off", "n1");
    net.wait(60);
    assert_eq!(net.runs.len(), 1, "{:?}", net.runs);
    assert_eq!(net.answer(("n1", 1), 5), ok(5));
    assert_eq!(net.answer(("n1", 2), 7), ok(5));
    assert!(!net.is_busy());
}

/// Another fencer takes over when the originator is lost.
#[test]
fn lost_originators_are_replaced() {
    let mut net = Net::new(3);
    net.device(&["n1", "n3"], "d", "fence_x", &format!("{ANY} slow='5' real='1'"));
    net.fence(("n2", 1), 5, "off", "n1");
    net.fence(("n3", 1), 6, "off", "n1");
    net.kill("n2");
    net.wait(60);
    assert_eq!(net.dead, ["n2", "n1"]);
    assert!(net.answer(("n3", 1), 6).is_some_and(|(_, how)| how == "0/0"));
    assert!(!net.is_busy());
}

/// The target's request is retried when the peer that it was relayed to is lost.
#[test]
fn a_relayed_request_survives_its_originator() {
    let mut net = Net::new(3);
    net.device(&["n3"], "d", "fence_x", &format!("{ANY} slow='5'"));
    net.fence(("n1", 1), 5, "off", "n1");
    net.wait(2);
    net.kill("n2");
    net.wait(60);
    assert!(net.answer(("n1", 1), 5).is_some_and(|(_, how)| how == "0/0"));
    assert!(!net.is_busy());
    assert!(net.history("n1").iter().all(|line| !line.contains("controller")));
}

/// A device runs one action at a time. A queued action that the originator has timed out must not
/// run, or the target would be fenced twice.
#[test]
fn an_expired_step_is_not_executed() {
    let mut net = Net::new(4);
    net.device(&["n1"], "d", "fence_x", "pcmk_host_list='n3 n4' slow='50'");
    net.fence(("n2", 1), 5, "off", "n3");
    net.fence(("n2", 1), 6, "off", "n4");
    net.wait(300);
    let of = |target: &str| net.runs.iter().filter(|run| run.target == target).count();
    assert_eq!((of("n3"), of("n4")), (1, 1));
    assert_eq!(net.answer(("n2", 1), 5), ok(50));
    assert!(net.answer(("n2", 1), 6).is_some_and(|(seconds, how)| seconds < 80 && how != "0/0"));
    assert!(!net.is_busy());
}

/// The originator misses the result during a partition. Its client must still get a reply.
#[test]
fn a_missed_result_is_taken_from_the_history() {
    let mut net = Net::new(3);
    net.device(&["n2"], "d", "fence_x", &format!("{ANY} slow='50'"));
    net.fence(("n1", 1), 5, "off", "n3");
    net.wait(2);
    assert_eq!(net.answer(("n1", 1), 5), None);
    net.sync_success("n1");
    assert_eq!(net.answer(("n1", 1), 5), ok(2));
}

/// The other partition records the operation as failed, while the originator's agent still runs.
#[test]
fn an_originator_ignores_a_failure_that_a_peer_presumed() {
    let mut net = Net::new(4);
    net.device(&["n1"], "d", "fence_x", "pcmk_host_list='n4' slow='50'");
    net.fence(("n1", 1), 5, "off", "n4");
    net.isolate("n1");
    net.fence(("n2", 1), 5, "off", "n4");
    let history = net.history("n2");
    assert!(history.iter().any(|entry| entry.starts_with("off n4 4 ")), "{history:?}");
    net.heal();
    // 1048576 is `options::BROADCAST`: n2 sends its history to all fencers.
    net.ask("n2", 1, "<stonith_command st_op='st_fence_history' st_callopt='1048576'/>");
    assert_eq!(net.answer(("n1", 1), 5), None);
    net.wait(60);
    assert_eq!(net.answer(("n1", 1), 5).map(|(_, result)| result).as_deref(), Some("0/0"));
    let history = net.history("n2");
    assert!(history.iter().any(|entry| entry.starts_with("off n4 2 n1 ")), "{history:?}");
}

/// A result counts even if it arrives after the originator was lost.
#[test]
fn results_count_after_the_originator_is_lost() {
    let mut net = Net::new(3);
    net.device(&["n3"], "d", "fence_x", &format!("{ANY} slow='8' real='1'"));
    let subscribe = "<stonith_command st_op='st_notify' st_notify_activate='st_notify_fence'/>";
    net.ask("n3", 1, subscribe);
    net.fence(("n2", 1), 5, "off", "n1");
    net.wait(2);
    net.kill("n2");
    net.wait(3);
    assert_eq!(net.history("n3"), ["off n1 0 - controller.101"], "the result is still pending");
    net.client_messages.clear();
    net.wait(30);
    assert_eq!(net.history("n3"), ["off n1 2 n3 controller.101"]);
    assert!(
        net.client_messages
            .iter()
            .any(|(.., message)| message.get("subt") == Some("st_notify_fence"))
    );
    // An orphaned operation fails when a new request for the same action arrives.
    let mut net = Net::new(3);
    net.device(&["n3"], "d", "fence_x", &format!("{ANY} behave='mute'"));
    net.fence(("n2", 1), 5, "off", "n1");
    net.wait(2);
    net.kill("n2");
    net.wait(100);
    net.device(&["n3"], "e", "fence_x", ANY);
    net.fence(("n3", 1), 6, "off", "n1");
    assert!(net.history("n3").contains(&"off n1 4 - controller.101".to_owned()));
}

/// The unfenced node must make its own disk reservations, with every device that requires it.
#[test]
fn unfencing_runs_on_the_node_that_is_unfenced() {
    for from in ALL {
        for levels in [&[][..], &["u1"], &["u1,u2"]] {
            let mut net = Net::new(3);
            for id in ["u1", "u2"] {
                net.device(&ALL, id, "fence_reserve", ANY);
            }
            net.device(&ALL, "power", "fence_x", ANY);
            for (at, devices) in levels.iter().enumerate() {
                net.level("n2", u32::try_from(at).unwrap() + 1, devices);
            }
            net.fence((from, 1), 5, "on", "n2");
            net.wait(60);
            assert_eq!(net.answer((from, 1), 5), ok(0));
            let mut agent_runs = net.agent_runs();
            agent_runs.sort();
            assert_eq!(agent_runs, ["n2: on n2 by u1", "n2: on n2 by u2"], "{from} {levels:?}");
        }
    }
    let mut net = Net::new(3);
    net.device(&ALL, "u1", "fence_reserve", &format!("{ANY} behave='fail' pcmk_on_retries='1'"));
    net.device(&ALL, "u2", "fence_reserve", ANY);
    net.fence(("n1", 1), 5, "on", "n2");
    net.wait(60);
    assert_eq!(net.answer(("n1", 1), 5).unwrap().1, "4/1", "a required device has no fallback");
}

/// All devices of a level are turned off, then on, except for those with automatic unfencing.
#[test]
fn a_reboot_by_several_devices() {
    let mut net = Net::new(3);
    net.device(&ALL, "disk", "fence_reserve", ANY);
    net.device(&ALL, "p1", "fence_x", ANY);
    net.device(&ALL, "p2", "fence_x", &format!("{ANY} pcmk_reboot_action='off'"));
    net.level("n2", 1, "disk,p1,p2");
    net.fence(("n1", 1), 5, "reboot", "n2");
    net.wait(60);
    let agent_runs: Vec<String> =
        net.runs.iter().map(|run| format!("{} {}", run.action, run.tag)).collect();
    assert_eq!(agent_runs, ["off disk", "off p1", "off p2", "on p1"]);
    assert!(net.runs.iter().all(|run| run.node != "n2"));
    assert_eq!(net.answer(("n1", 1), 5), ok(0));
}

/// Waiting clients receive a slow device's timeout, whichever node they are connected to.
#[test]
fn clients_receive_timeout_updates() {
    let mut net = Net::new(3);
    net.connect("n3", 2, "admin");
    let slow = format!("{ANY} slow='200' pcmk_reboot_timeout='300'");
    net.device(&ALL, "d", "fence_x", &slow);
    // Relayed by the target.
    net.fence(("n1", 1), 5, "reboot", "n1");
    assert_eq!(net.timeout_updates(("n1", 1)), [360]);
    net.wait(100);
    // Merged, by the same fencer and by another one.
    net.fence(("n2", 1), 6, "reboot", "n1");
    net.fence(("n3", 1), 7, "reboot", "n1");
    net.fence(("n3", 2), 8, "reboot", "n1");
    for client in [("n2", 1), ("n3", 1), ("n3", 2)] {
        assert_eq!(net.timeout_updates(client), [360], "{client:?}");
    }
    net.wait(200);
    assert_eq!(net.runs.len(), 1);
    for (client, call) in [(("n1", 1), 5), (("n2", 1), 6), (("n3", 1), 7), (("n3", 2), 8)] {
        assert_eq!(net.answer(client, call), ok(200), "{client:?}");
    }
}

/// A slow level does not use up the next level's timeout.
#[test]
fn each_level_has_its_own_timeout() {
    let mut net = Net::new(3);
    net.device(&ALL, "mute", "fence_x", &format!("{ANY} behave='mute' pcmk_off_timeout='100'"));
    net.device(&ALL, "slow", "fence_x", &format!("{ANY} slow='50'"));
    net.level("n1", 1, "mute");
    net.level("n1", 2, "slow");
    net.fence(("n2", 1), 5, "off", "n1");
    // 1.2 * (100 s + 60 s).
    assert_eq!(net.timeout_updates(("n2", 1)), [192]);
    net.wait(1000);
    assert_eq!(net.answer(("n2", 1), 5), ok(150));
    assert!(!net.is_busy());
}

/// The host reboots before the device reports its result.
#[test]
fn fencing_from_before_a_reboot_is_marked_unseen() {
    let mut net = Net::new(3);
    net.device(&["n1"], "slow", "fence_x", &format!("{ANY} slow='8'"));
    net.fence(("n2", 1), 5, "reboot", "n3");
    net.wait(1);
    net.kill("n3");
    net.wait(3);
    net.restart("n3");
    for node in ALL {
        let follow = "<stonith_command st_op='st_notify' st_notify_activate='st_notify_fence'/>";
        net.ask(node, 1, follow);
    }
    net.wait(10);
    for (node, unseen) in [("n1", None), ("n2", None), ("n3", Some("true"))] {
        let received = net.client_messages.iter().find(|(_, at, _, message)| {
            at == node && message.get("subt") == Some("st_notify_fence")
        });
        let (.., message) = received.expect(node);
        let result = message.descendants().find(|element| element.has("st_target")).unwrap();
        assert_eq!((result.get("st_target"), result.get("st_unseen")), (Some("n3"), unseen));
    }
}

/// If the target rejoins during its fencing, the power may have been cut before or after the
/// rejoin. The order is known only if the agent started after the rejoin.
#[test]
fn results_report_whether_the_target_rejoined() {
    // Seconds before the agent starts, whether the host rejoins, and the expected `st_outlived`.
    for (delay, returns, outlived) in
        [(0, false, "false"), (0, true, "true"), (10, true, "false"), (10, false, "false")]
    {
        let mut net = Net::new(3);
        net.device(
            &["n1"],
            "slow",
            "fence_x",
            &format!("{ANY} slow='8' pcmk_delay_base='{delay}s'"),
        );
        let follow = "<stonith_command st_op='st_notify' st_notify_activate='st_notify_fence'/>";
        net.ask("n2", 1, follow);
        net.kill("n3");
        net.wait(2);
        net.fence(("n2", 1), 5, "reboot", "n3");
        net.wait(2);
        if returns {
            net.restart("n3");
        }
        net.wait(30);
        let received: Vec<&str> = net
            .client_messages
            .iter()
            .filter(|(_, at, ..)| at == "n2")
            .flat_map(|(.., message)| message.descendants())
            .filter_map(|element| element.get("st_outlived"))
            .collect();
        assert_eq!(
            received, [outlived; 2],
            "delay {delay}, returns: {returns}; the answer, the news"
        );
    }
}

/// The first result lets the DC reconnect a remote node, which the fencers do not see.
#[test]
fn only_the_first_of_two_overlapping_results_covers_a_remote_node() {
    for (target, outlived) in [("rem1", ["false", "true"]), ("n3", ["false", "false"])] {
        let mut net = Net::new(3);
        net.device(&["n1"], "slow", "fence_x", "pcmk_host_list='n3 rem1' slow='8'");
        net.send_hello("n3", "of-n3");
        net.fence(("n2", 1), 5, "reboot", target);
        net.wait(2);
        net.fence(("n2", 1), 6, "reboot", target);
        net.wait(30);
        let messages = net.client_messages.iter().map(|(.., message)| message);
        let received: Vec<&str> = messages.filter_map(|reply| reply.get("st_outlived")).collect();
        assert_eq!(received, outlived, "{target}");
    }
}

/// The other partition has fenced the remote node, and may have reconnected it.
#[test]
fn a_success_in_the_history_of_a_peer_outdates_a_pending_operation() {
    let mut net = Net::new(3);
    net.device(&["n1"], "slow", "fence_x", "pcmk_host_list='rem1' slow='8'");
    net.fence(("n1", 1), 5, "reboot", "rem1");
    let history = xml::parse(
        "<stonith_command t='stonith-ng' st_op='st_fence_history'><st_history><st_execute \
         st_remote_op='other' st_target='rem1' st_device_action='reboot' st_origin='n2' \
         st_state='2' op-status='0' rc-code='0'/></st_history></stonith_command>",
    );
    let message = &history.unwrap();
    net.input("n1", Input::Peer { from: "n2", message, fresh_id: String::new() });
    net.wait(30);
    let mut messages = net.client_messages.iter().map(|(.., message)| message);
    assert_eq!(messages.find_map(|reply| reply.get("st_outlived")), Some("true"));
}

/// A target that rejoins after a partition has not been powered off, so the running agent will
/// fence this same incarnation.
#[test]
fn a_healed_partition_does_not_count_as_a_reboot() {
    for (incarnation, outlived) in [("of-n3", "false"), ("another", "true")] {
        let mut net = Net::new(3);
        net.device(&["n1"], "slow", "fence_x", &format!("{ANY} slow='8'"));
        net.send_hello("n3", "of-n3");
        net.isolate("n3");
        net.fence(("n2", 1), 5, "reboot", "n3");
        net.wait(2);
        net.heal();
        net.send_hello("n3", incarnation);
        net.wait(30);
        let received = net.client_messages.iter().filter(|(_, at, ..)| at == "n2");
        let received = received.filter_map(|(.., message)| message.get("st_outlived")).next();
        assert_eq!(received, Some(outlived), "{incarnation}");
    }
}

/// A controller requests fencing of a lost node before reading the notification that it was fenced.
#[test]
fn an_unread_result_satisfies_a_request() {
    // The last notification that the client acknowledges. `None` omits `st_heard`, and "it" is
    // replaced with the id of the first fencing.
    for (acknowledged, n_fencings) in
        [(None, 2), (Some(""), 1), (Some("of-another-fencer"), 1), (Some("it"), 2)]
    {
        let mut net = Net::new(3);
        net.device(&["n1"], "f", "fence_x", ANY);
        net.ask("n2", 1, "<m st_op='st_notify' st_notify_activate='st_notify_fence'/>");
        net.kill("n3");
        net.fence(("n1", 1), 5, "reboot", "n3");
        net.wait(5);
        let id = {
            let notifications = net.client_messages.iter().filter(|(_, at, ..)| at == "n2");
            let mut notifications = notifications.flat_map(|(.., message)| message.descendants());
            notifications.find_map(|element| element.get("st_remote_op")).unwrap().to_owned()
        };
        let acknowledged = acknowledged.map_or(String::new(), |acknowledged| {
            format!("st_heard='{}'", if acknowledged == "it" { &id } else { acknowledged })
        });
        net.ask(
            "n2",
            1,
            &format!(
                "<m st_op='st_fence' st_callid='6' st_timeout='60'><st_calldata><st_fence \
                 st_target='n3' st_device_action='reboot' {acknowledged}/></st_calldata></m>"
            ),
        );
        net.wait(5);
        assert_eq!(net.runs.len(), n_fencings, "{acknowledged}");
        assert_eq!(net.answer(("n2", 1), 6).map(|(_, result)| result), Some("0/0".to_owned()));
    }
}

/// What happens between a fencing and the next request for the same target.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Meanwhile {
    Nothing,
    /// The target rejoins and is lost again.
    Return,
    /// A node joins from another partition, where the target may have been running.
    Newcomer,
}

/// A restarted controller, perhaps with a restarted CIB manager, considers unknown nodes unclean.
#[test]
fn a_restarted_controller_does_not_fence_again() {
    use Meanwhile::{Newcomer, Nothing, Return};
    // A node without a fencer, such as a remote node, may have returned unnoticed.
    for (has_fencer, meanwhile, n_fencings) in
        [(true, Nothing, 1), (true, Return, 2), (true, Newcomer, 2), (false, Nothing, 2)]
    {
        // Whether an earlier controller received the notification.
        for was_notified in [false, true] {
            let mut net = Net::new(4);
            net.device(&["n1"], "f", "fence_x", ANY);
            if has_fencer {
                net.send_hello("n3", "of-n3");
            }
            if was_notified {
                net.connect("n2", 8, "pacemaker-controld");
                net.ask("n2", 8, "<m st_op='st_notify' st_notify_activate='st_notify_fence'/>");
            }
            net.kill("n3");
            net.fence(("n1", 1), 5, "reboot", "n3");
            net.wait(5);
            match meanwhile {
                Nothing => {}
                Return => {
                    net.restart("n3");
                    net.kill("n3");
                }
                Newcomer => {
                    net.kill("n4");
                    net.wait(5);
                    net.restart("n4");
                }
            }
            net.wait(5);
            net.input("n2", Input::Disconnected { client: 8 });
            net.connect("n2", 9, "pacemaker-controld");
            let mut ask = |call: u32| {
                let request = format!(
                    "<m st_op='st_fence' st_callid='{call}' st_timeout='60'><st_calldata><st_fence \
                     st_target='n3' st_device_action='reboot' st_heard=''/></st_calldata></m>"
                );
                net.ask("n2", 9, &request);
                net.wait(5);
                let answer = net.answer(("n2", 9), call).map(|(_, result)| result);
                assert_eq!(answer, Some("0/0".to_owned()));
                net.runs.len()
            };
            assert_eq!(ask(6), n_fencings, "{has_fencer} {meanwhile:?} {was_notified}");
            if n_fencings == 1 {
                assert_eq!(ask(7), 2, "a request after the notification is executed");
            }
        }
    }
}

/// A result can wait for the ring, and arrive after its target has booted and rejoined.
#[test]
fn a_target_that_is_heard_after_its_fencing_is_fenced_again() {
    let mut net = Net::new(3);
    net.device(&["n1"], "f", "fence_x", ANY);
    net.send_hello("n3", "before");
    net.fence(("n1", 1), 5, "reboot", "n3");
    net.wait(5);
    net.send_hello("n3", "after");
    net.kill("n3");
    net.connect("n2", 9, "pacemaker-controld");
    let request = "<m st_op='st_fence' st_callid='6' st_timeout='60'><st_calldata><st_fence \
                   st_target='n3' st_device_action='reboot' st_heard=''/></st_calldata></m>";
    net.ask("n2", 9, request);
    net.wait(5);
    assert_eq!(net.runs.len(), 2);
}

/// An administrator powers a node off, and the cluster detects the loss. A reboot would power it on
/// again.
#[test]
fn a_node_that_is_being_powered_off_is_not_rebooted_by_the_cluster() {
    let device = format!("{ANY} slow='8' real='1'");
    let off = |requester: &str, action: &str| {
        let mut net = Net::new(3);
        net.device(&["n1"], "f", "fence_x", &device);
        net.connect("n2", 9, requester);
        net.fence(("n1", 1), 5, "off", "n3");
        net.wait(1);
        net.fence(("n2", 9), 6, action, "n3");
        net.wait(30);
        assert_eq!(net.answer(("n2", 9), 6).map(|(_, result)| result), Some("0/0".to_owned()));
        net.agent_runs()
    };
    assert_eq!(off("pacemaker-controld", "reboot"), ["n1: off n3 by f"]);
    assert_eq!(off("stonith_admin", "reboot"), ["n1: off n3 by f", "n1: reboot n3 by f"]);
}

/// A restarted controller reuses the client and call numbers for a different request.
#[test]
fn a_reused_client_number_gets_no_stale_reply() {
    let mut net = Net::new(3);
    net.device(&["n1"], "f", "fence_x", &format!("{ANY} slow='8'"));
    net.connect("n1", 9, "pacemaker-controld");
    net.fence(("n1", 9), 5, "reboot", "n3");
    net.wait(1);
    net.input("n1", Input::Disconnected { client: 9 });
    net.connect("n1", 9, "pacemaker-controld");
    net.wait(30);
    assert_eq!(net.answer(("n1", 9), 5), None);
}

/// The originator dies while its action is queued. The next originator requests the action again.
#[test]
fn queued_jobs_of_a_lost_originator_are_dropped() {
    let mut net = Net::new(4);
    net.device(&["n1"], "f", "fence_x", "pcmk_host_list='n1 n2 n3 n4' slow='8'");
    net.fence(("n1", 1), 5, "reboot", "n3");
    net.fence(("n2", 1), 6, "reboot", "n4");
    net.wait(2);
    net.kill("n2");
    net.wait(30);
    assert_eq!(net.agent_runs(), ["n1: reboot n3 by f"]);
}

/// The device takes as long as the node's boot, so each reboot hits a node that has just rejoined.
#[test]
fn a_reboot_is_split_if_the_target_rejoined_during_the_last_one() {
    let mut net = Net::new(3);
    net.device(&["n1"], "f", "fence_x", &format!("{ANY} slow='8'"));
    net.kill("n3");
    net.fence(("n2", 1), 5, "reboot", "n3");
    net.wait(2);
    net.restart("n3");
    net.wait(10);
    net.fence(("n2", 1), 6, "reboot", "n3");
    net.wait(30);
    assert_eq!(net.agent_runs(), ["n1: reboot n3 by f", "n1: off n3 by f", "n1: on n3 by f"]);
    let outlived = |call: &str| {
        let answers = net.client_messages.iter().map(|(.., message)| message);
        let mut answers = answers.filter(|message| message.get("st_callid") == Some(call));
        answers.find_map(|message| message.get("st_outlived")).map(str::to_owned)
    };
    assert_eq!((outlived("5"), outlived("6")), (Some("true".into()), Some("false".into())));
}

/// Originator and target were partitioned away, but neither has restarted.
#[test]
fn an_originator_resumes_after_a_partition() {
    for (incarnation, outlived) in [("of-n2", "false"), ("another", "true")] {
        let mut net = Net::new(4);
        net.device(&["n1"], "slow", "fence_x", "pcmk_host_list='n3' slow='8'");
        net.send_hello("n2", "of-n2");
        net.send_hello("n3", "of-n3");
        net.ask("n4", 1, "<m st_op='st_notify' st_notify_activate='st_notify_fence'/>");
        net.fence(("n2", 1), 5, "reboot", "n3");
        net.wait(1);
        net.isolate("n2");
        net.isolate("n3");
        net.wait(1);
        net.heal();
        net.send_hello("n3", "of-n3");
        net.send_hello("n2", incarnation);
        net.wait(30);
        let notifications = net.client_messages.iter().filter(|(_, at, ..)| at == "n4");
        let mut notifications = notifications.flat_map(|(.., message)| message.descendants());
        assert_eq!(
            notifications.find_map(|element| element.get("st_outlived")),
            Some(outlived),
            "{incarnation}"
        );
    }
}

/// A fencer that starts during an operation makes the same request. The node is fenced once.
#[test]
fn a_new_fencer_merges_with_a_pending_operation() {
    let mut net = Net::new(3);
    let slow = format!("{ANY} slow='5'");
    net.device(&["n2", "n3"], "slow", "fence_x", &slow);
    net.kill("n1");
    net.wait(2);
    net.fence(("n3", 1), 5, "reboot", "n2");
    net.wait(1);
    net.restart("n1");
    net.device(&["n1"], "slow", "fence_x", &slow);
    net.wait(1);
    net.fence(("n1", 1), 6, "reboot", "n2");
    net.wait(30);
    assert_eq!(net.agent_runs(), ["n3: reboot n2 by slow"]);
    for asked in [(("n3", 1), 5), (("n1", 1), 6)] {
        assert!(net.answer(asked.0, asked.1).is_some_and(|(_, result)| result == "0/0"));
    }
    assert!(!net.is_busy());
}

/// Registers a device on n1 that fails after 5 s, and requests a reboot of n2.
fn reboot_with_a_failing_device(net: &mut Net, agent: &str, params: &str) {
    let fails = "behave='fail' slow='5' pcmk_off_retries='1' pcmk_reboot_retries='1'";
    net.device(&["n1"], "a", agent, &format!("{ANY} {fails} {params}"));
    net.fence(("n1", 1), 5, "reboot", "n2");
}

#[test]
fn a_fallback_device_gets_the_requested_action_and_timeout() {
    let mut net = Net::new(3);
    net.device(&["n1"], "b", "fence_x", &format!("{ANY} real='1' slow='20'"));
    reboot_with_a_failing_device(&mut net, "fence_without_reboot", "pcmk_off_timeout='10'");
    net.wait(60);
    assert_eq!(net.agent_runs(), ["n1: off n2 by a", "n1: reboot n2 by b"]);
    assert_eq!(net.answer(("n1", 1), 5), ok(25));
}

#[test]
fn a_fallback_device_that_was_removed_is_skipped() {
    let mut net = Net::new(3);
    for id in ["b", "c"] {
        net.device(&["n1"], id, "fence_x", &format!("{ANY} real='1'"));
    }
    reboot_with_a_failing_device(&mut net, "fence_x", "");
    let remove = "<stonith_command st_op='st_device_remove' st_callid='6'><st_calldata>\
                  <st_device_id id='b'/></st_calldata></stonith_command>";
    net.ask("n1", 1, remove);
    net.wait(60);
    assert_eq!(net.agent_runs(), ["n1: reboot n2 by a", "n1: reboot n2 by c"]);
    assert_eq!(net.answer(("n1", 1), 5), ok(5));
}

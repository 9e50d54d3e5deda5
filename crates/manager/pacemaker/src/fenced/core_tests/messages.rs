//! Tests of what the fencer logs, and of the reasons that it gives for failures.

use super::net::Net;

const N2: &str = "pcmk_host_list='n2'";
const CLIENT: (&str, u64) = ("n1", 1);

/// Fences n2 and returns the result.
fn fence(net: &mut Net, call: u32, action: &str) -> String {
    net.fence(CLIENT, call, action, "n2");
    net.wait(600);
    net.answer(CLIENT, call).unwrap().1
}

/// Checks that lines with these beginnings were logged in this order.
fn assert_logged(net: &Net, beginnings: &[&str]) {
    let mut lines = net.log.iter();
    for beginning in beginnings {
        assert!(lines.any(|line| line.starts_with(beginning)), "{beginning}\n{:#?}", net.log);
    }
}

#[test]
fn a_missing_agent_is_named_and_works_once_it_is_installed() {
    let mut net = Net::new(3);
    net.missing_agents.push(("n3", "fence_x"));
    net.device(&["n3"], "gone", "fence_x", N2);
    net.fence(CLIENT, 4, "off", "other");
    assert_eq!((&*net.answer(CLIENT, 4).unwrap().1, net.last_reason()), ("10/1", None));
    assert_eq!(fence(&mut net, 5, "off"), "7/1");
    let reason = "gone on n3: fence_x: No such file or directory";
    assert_eq!(net.last_reason(), Some(reason));
    assert!(net.log.iter().any(|line| line.starts_with("Operation") && line.contains(reason)));
    net.missing_agents.clear();
    assert_eq!(fence(&mut net, 6, "off"), "0/0");
}

#[test]
fn a_level_runs_on_a_node_that_has_the_agent() {
    let mut net = Net::new(3);
    net.missing_agents.push(("n1", "fence_x"));
    net.device(&["n1", "n3"], "power", "fence_x", N2);
    net.level("n2", 1, "power");
    assert_eq!(fence(&mut net, 5, "off"), "0/0");
    assert_eq!(net.agent_runs(), ["n3: off n2 by power"]);
}

#[test]
fn a_failed_host_check_is_the_reason_for_a_missing_device() {
    for check in ["status", "dynamic-list"] {
        let mut net = Net::new(2);
        net.device(&["n1"], "pdu", "fence_x", &format!("pcmk_host_check='{check}' behave='fail'"));
        assert_eq!(fence(&mut net, 5, "off"), "10/1");
        assert_eq!(net.last_reason(), Some("pdu on n1: Fence agent did not complete successfully"));
    }
}

#[test]
fn failures_that_outlast_the_request_are_a_timeout() {
    for (slow, want) in [(1, "4/1"), (20, "2/1")] {
        let mut net = Net::new(2);
        for id in ["a", "b", "c"] {
            net.device(&["n1"], id, "fence_x", &format!("{N2} behave='fail' slow='{slow}'"));
        }
        assert_eq!(fence(&mut net, 5, "off"), want);
        assert!(net.last_reason().unwrap().ends_with("did not complete successfully"));
    }
}

#[test]
fn retries_fallbacks_and_merges_are_logged() {
    let mut net = Net::new(2);
    net.device(&["n1"], "a", "fence_x", &format!("{N2} behave='fail'"));
    net.device(&["n1"], "b", "fence_without_reboot", N2);
    net.connect("n1", 2, "admin");
    net.fence(("n1", 2), 5, "reboot", "n2");
    assert_eq!(fence(&mut net, 5, "reboot"), "0/0");
    assert_logged(
        &net,
        &[
            "Total timeout set to 144 for peer's fencing targeting n2 for admin.102",
            "Merging fencing action 'reboot' targeting n2 originating from client controller.101 with \
         identical request from admin.102@n1",
            "Attempt 2 to execute fence_x (reboot). remaining timeout is 59",
            "Attempted to execute agent fence_x (reboot) the maximum number of times (2) allowed",
            "Operation 'reboot' targeting n2 using a returned 1, retrying with b",
            "Remapping 'reboot' action targeting n2 using b to 'off' because agent \
         'fence_without_reboot' does not support reboot",
            "Operation 'off' targeting n2 using b returned 0",
        ],
    );
}

#[test]
fn the_phases_of_a_reboot_are_logged() {
    let mut net = Net::new(2);
    net.device(&["n1"], "a", "fence_x", &format!("{N2} behave='fail'"));
    net.device(&["n1"], "b", "fence_x", &format!("{N2} pcmk_reboot_action='off'"));
    net.device(&["n1"], "c", "fence_reserve", N2);
    net.level("n2", 1, "a");
    net.level("n2", 2, "b,c");
    assert_eq!(fence(&mut net, 5, "reboot"), "0/0");
    assert_logged(
        &net,
        &[
            "Action 'reboot' targeting n2 using a failed on n1: Fence agent did not complete",
            "Remapping multiple-device reboot targeting n2 to 'off'",
            "Remapped 'off' targeting n2 complete, remapping to 'on'",
            "Not turning n2 back on using b because the device is configured to stay off",
            "Not turning n2 back on using c because the device unfences the node when it rejoins",
            "Undoing remap of reboot targeting n2",
        ],
    );
}

#[test]
fn a_required_device_unfences_once_if_its_level_fails() {
    let mut net = Net::new(2);
    net.device(&["n2"], "disk", "fence_reserve", N2);
    net.device(&["n1"], "bad", "fence_x", &format!("{N2} behave='fail' pcmk_on_retries='1'"));
    net.device(&["n1"], "good", "fence_x", N2);
    net.level("n2", 1, "disk,bad");
    net.level("n2", 2, "good");
    assert_eq!(fence(&mut net, 5, "on"), "0/0");
    assert_eq!(net.agent_runs(), ["n2: on n2 by disk", "n1: on n2 by bad", "n1: on n2 by good"]);
}

#[test]
fn invalid_parameters_are_logged_once() {
    let mut net = Net::new(2);
    let invalid = [
        "pcmk_action_limit='many'",
        "pcmk_delay_base='n2:soon'",
        "pcmk_delay_max='-1'",
        "pcmk_host_check='static'",
        "pcmk_host_map='n2'",
        "pcmk_off_retries='twice'",
        "pcmk_off_timeout='long'",
    ];
    for _ in 0..2 {
        net.device(&["n1"], "d", "fence_x", &invalid.join(" "));
    }
    assert_eq!(net.log.len(), invalid.len(), "{:#?}", net.log);
    for (line, parameter) in net.log.iter().zip(invalid) {
        let (name, value) = parameter.split_once('=').unwrap();
        assert!(line.contains(&format!("invalid value {value} for {name}")), "{line}");
    }
}

#[test]
fn a_delay_may_be_an_iso_8601_duration() {
    for delay in ["PT4S", "n1:0;n2:PT4S"] {
        let mut net = Net::new(2);
        net.device(&["n1"], "d", "fence_x", &format!("{N2} pcmk_delay_base='{delay}'"));
        fence(&mut net, 5, "off");
        assert_eq!(net.answer(CLIENT, 5), Some((1 + 4, "0/0".into())));
    }
}

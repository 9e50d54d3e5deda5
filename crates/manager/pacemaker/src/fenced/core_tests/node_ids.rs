//! Tests of requests that name their target by node id, as those of `dlm_stonith` do.

use super::super::config::Config;
use super::super::core::Input;
use super::super::wire::options::NODE_ID;
use super::net::Net;

const HISTORY_OF_2: &str = "<stonith_command st_op='st_fence_history' st_callopt='512'>\
    <st_calldata><st_fence_history st_target='2'/></st_calldata></stonith_command>";

fn fences_node_2(net: &mut Net) {
    net.device(&["n1"], "power", "fence_x", "pcmk_host_list='n2'");
    net.fence_with(("n1", 1), 5, "reboot", "2", NODE_ID);
    assert_eq!(net.answer(("n1", 1), 5).unwrap().1, "0/0");
    assert_eq!(net.agent_runs(), ["n1: reboot n2 by power"]);
    assert_eq!(net.runs[0].nodeid, "2");
    assert_eq!(net.history_by("n1", HISTORY_OF_2), ["reboot n2 2 n1 controller.101"]);
}

#[test]
fn the_id_of_a_lost_node_resolves() {
    let mut net = Net::new(2);
    net.kill("n2");
    net.wait(5);
    fences_node_2(&mut net);
}

#[test]
fn a_fencer_that_starts_after_the_loss_has_the_id_from_the_cib() {
    let mut net = Net::new(2);
    net.kill("n2");
    net.restart("n1");
    let names = [(2, "n2".to_owned())].into();
    net.input("n1", Input::Configured(Config { names, ..Config::default() }));
    fences_node_2(&mut net);
}

#[test]
fn the_history_omits_unfencing_only_for_the_library_of_dlm() {
    let mut net = Net::new(2);
    net.device(&["n1"], "power", "fence_x", "pcmk_host_list='n2'");
    net.fence(("n1", 1), 5, "off", "n2");
    net.fence(("n1", 1), 6, "on", "n2");
    assert_eq!(net.history_by("n1", HISTORY_OF_2).len(), 2);
    net.connect("n1", 1, "stonith-api");
    assert_eq!(net.history_by("n1", HISTORY_OF_2), ["off n2 2 n1 controller.101"]);
}

#[test]
fn an_unknown_id_reaches_no_device() {
    let mut net = Net::new(2);
    net.device(&["n1"], "power", "fence_x", "pcmk_host_check='none'");
    net.fence_with(("n1", 1), 5, "reboot", "7", NODE_ID);
    assert_eq!(net.answer(("n1", 1), 5).unwrap().1, "9/2");
    assert_eq!(net.runs, []);
}

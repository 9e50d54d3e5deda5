//! cman's fence devices.

use std::collections::BTreeMap;

use agents::fence::{Capabilities, FenceCall};
use agents::{AgentDirs, AgentName, Class};
use cib::fencing::host_map;
use import::Agents;
use import::ledger::List;

use crate::older::support::{Made, made, try_import};

/// Two nodes with the same content, in which `#` is the node's number.
fn file(devices: &str, node: &str) -> String {
    let nodes = ["1", "2"]
        .map(|n| format!("<clusternode name='n{n}'>{}</clusternode>\n", node.replace('#', n)))
        .concat();
    format!(
        "<cluster name='x'><cman two_node='1'/><clusternodes>\n{nodes}</clusternodes>\
         <fencedevices>{devices}</fencedevices></cluster>"
    )
}

fn device(agent: &str) -> String {
    format!("<fencedevice name='d' agent='{agent}' ipaddr='192.0.2.9' login='u' passwd='p'/>")
}

fn method(calls: &str) -> String {
    format!("<fence><method name='1'>{calls}</method></fence>")
}

fn with(agent: &str, calls: &str) -> Made {
    made(&[("cluster.conf", &file(&device(agent), &method(calls)))])
}

/// The action and the plug that each device's agent is given to reboot n2.
fn reboot_calls(made: &Made) -> Vec<String> {
    let cib = made.cib();
    let call = |device: &xml::Element| {
        let pairs = device.child("instance_attributes")?.children();
        let params: BTreeMap<String, String> = pairs
            .map(|pair| (pair.get("name").unwrap().into(), pair.get("value").unwrap().into()))
            .collect();
        let alias = params.get("pcmk_host_map").and_then(|map| host_map(map).remove("n2"));
        if alias.is_none() && !params["pcmk_host_list"].contains("n2") {
            return None;
        }
        let capabilities = Capabilities { plug: true, port: true, ..Capabilities::default() };
        let target = Some("n2".to_owned());
        let input = FenceCall {
            action: "reboot".into(),
            target,
            alias,
            params,
            capabilities,
            ..FenceCall::default()
        }
        .input();
        // Agents take `port` for `plug`, and the last line counts.
        let last = |names: &[&str]| {
            let mut pairs = input.lines().filter_map(|line| line.split_once('='));
            pairs.rfind(|(name, _)| names.contains(name)).unwrap().1.to_owned()
        };
        Some(format!("{} {}", last(&["action"]), last(&["plug", "port"])))
    };
    cib.descendants().filter(|part| part.name() == "primitive").filter_map(call).collect()
}

#[test]
fn the_agent_gets_the_whole_name_of_the_target() {
    for plug in
        ["#", "Shop Server #", "1:#", "a;b#", "a=#", "dc\\vm#", "Büro \"#\"", "/dc/vm/shop#"]
    {
        let made = with("fence_apc", &format!("<device name='d' port='{plug}'/>"));
        assert_eq!(reboot_calls(&made), [format!("reboot {}", plug.replace('#', "2"))]);
        made.lists("port=", List::Carried);
    }
    for (attributes, plug) in [
        ("domain='guest #'", "guest 2"),
        ("domain='xm destroy guest#'", "guest2"),
        ("nodename='n#' port='#'", "2"),
        ("port='name' uuid='4200-#'", "4200-2"),
        ("module_name='server-#'", "server-2"),
    ] {
        let made = with("fence_virsh", &format!("<device name='d' {attributes}/>"));
        assert_eq!(reboot_calls(&made), [format!("reboot {plug}")], "{attributes}");
    }
}

#[test]
fn a_node_stays_off_unless_its_method_switched_it_on() {
    let call = |plug: &str, action: &str| format!("<device name='d' port='{plug}' {action}/>");
    let (off, on) = ("action='off'", "option='on'");
    for (calls, expected) in [
        (call("#", off), vec!["off 2"]),
        (call("#", "option='Off'"), vec!["off 2"]),
        (call("#", "action='reboot'"), vec!["reboot 2"]),
        (call("#", off) + &call("#", on), vec!["reboot 2"]),
        (call("#", on) + &call("#", off), vec!["off 2"]),
        (call("#", off) + &call("1#", off) + &call("#", on) + &call("1#", on), vec!["reboot 2,12"]),
        (call("#", off) + &call("1#", off) + &call("#", on), vec!["reboot 2", "off 12"]),
        (call("#", off) + &call("1#", "action='status'") + &call("2#", on), vec!["off 2"]),
    ] {
        assert_eq!(reboot_calls(&with("fence_apc", &calls)), expected, "{calls}");
    }
    with("fence_apc", &(call("#", off) + &call("9", on))).lists("option=", List::Dropped);
    let of_device = device("fence_apc").replace("/>", " action='off'/>");
    let made = made(&[("c", &file(&of_device, &method(&call("#", ""))))]);
    assert_eq!(reboot_calls(&made), ["off 2"]);
}

#[test]
fn each_call_keeps_its_parameters() {
    with(
        "fence_apc",
        "<device name='d' switch='1' port='#'/><device name='d' switch='2' port='#'/>",
    )
    .has(&["switch=1 plug=2", "switch=2 plug=2", "n2: fence-d-n2,fence-d-n2-2"]);
    let two = "<fence><method name='1'><device name='d' port='#'/></method><method name='2'>\
               <device name='d' port='9#'/></method></fence>";
    made(&[("c", &file(&device("fence_apc"), two))])
        .has(&["plug=92", "n2: fence-d-n2 fence-d-n2-2"]);
    with("fence_apc", "<device name='d' port='#' delay='#5'/>")
        .has(&["delay=15 plug=1", "delay=25 plug=2"])
        .lacks("timeout");
    with("fence_apc", "<device name='d' port='#' delay='90'/>")
        .has(&["pcmk_reboot_timeout=150s pcmk_off_timeout=150s"]);
    with("fence_apc", "<device name='d' port='#' passwd='' secure='' own='1'/>")
        .has(&["ssh=1"])
        .lacks("password=1")
        .lists("own=", List::Manual);
    made(&[(
        "c",
        &file(
            "<fencedevice name='d' agent='fence_kdump'/>",
            &method("<device name='d' nodename='n#'/>"),
        ),
    )])
    .has(&["nodename=n2 pcmk_reboot_action=off"])
    .lacks("plug");
}

#[test]
fn nodes_are_unfenced() {
    let disk = "<fencedevice name='d' agent='fence_scsi' devices='/dev/sdb'/>";
    let unfence = |attributes: &str| {
        format!("<unfence><device name='d' action='on' {attributes}/></unfence>")
    };
    let fence = method("<device name='d'/>");
    made(&[("c", &file(disk, &(fence.clone() + &unfence(""))))])
        .has(&["pcmk_host_list=\"n1 n2\" meta provides=unfencing"])
        .lists("action=", List::Carried)
        .at_top("stale keys");
    made(&[("c", &file(disk, &fence))]).has(&["provides=unfencing"]);
    let keyed = method("<device name='d' key='#'/>") + &unfence("key='#'");
    made(&[("c", &file(&disk.replace("scsi", "mpath"), &keyed))])
        .has(&["pcmk_host_map=\"n1:1;n2:2\" meta provides=unfencing"]);
    let port = method("<device name='d' port='#'/>");
    made(&[("c", &file(&device("fence_own"), &(port.clone() + &unfence("port='#'"))))])
        .has(&["provides=unfencing"]);
    made(&[("c", &file(&device("fence_own"), &(port + &unfence("port='9'"))))])
        .lists("port=\"9\"", List::Dropped)
        .at_top("unfences n2 only");
    with("fence_apc", "<device name='d' port='#'/>").lacks("unfencing");
}

#[test]
fn agents_get_unfencing_if_their_metadata_ask_for_it() {
    let installed = AgentDirs::system();
    for agent in ["brocade", "cisco_mds", "compute", "ifmib", "mpath", "sanbox2", "scsi", "apc"] {
        let name = AgentName::new(Class::Stonith, None, &format!("fence_{agent}"));
        if !needs::check(installed.exists(&name), &name) {
            return;
        }
        let metadata = agents::run::metadata(&name, &installed).unwrap();
        let made = with(&name.kind, "<device name='d' port='#'/>");
        let unfences = made.0.definitions.contains("provides=unfencing");
        assert_eq!(unfences, Capabilities::of(&metadata).automatic, "{name}");
    }
}

#[test]
fn a_parameter_that_the_agent_lacks_is_not_carried_over() {
    if !needs::check(AgentDirs::system().fence_agent("fence_ipmilan").is_some(), "fence_ipmilan") {
        return;
    }
    let text = file(&device("fence_ipmilan"), &method("<device name='d' secure='1'/>"));
    Made(try_import(&[("c", &text)], Agents::Installed).unwrap())
        .lists("secure=", List::Dropped)
        .lists("login=", List::Carried)
        .at_top("cluster.crm:1 does not load until you correct it: fence-d: parameter ssh");
}

#[test]
fn a_node_without_a_device_is_named() {
    let text = file(&device("fence_apc"), &method("<device name='d' port='#'/>"));
    made(&[("c", &text.replace("<device name='d' port='2'/>", ""))]).at_top("no device fences n2");
}

#[test]
fn cman_under_pacemaker_takes_only_the_ring_from_cluster_conf() {
    let conf =
        file("<fencedevice name='d' agent='fence_pcmk'/>", &method("<device name='d' port='n#'/>"))
            .replace("<cman", "<fence_daemon clean_start='1'/><rm disabled='1'/><cman");
    let cib = "<cib validate-with='pacemaker-1.2' epoch='1' num_updates='0' admin_epoch='0'>\
               <configuration><crm_config/><nodes><node id='n2' uname='n2'/></nodes><resources>\
               <primitive id='f' class='stonith' type='fence_apc'/></resources><constraints/>\
               </configuration><status/></cib>";
    let both = made(&[("cluster.conf", &conf), ("cib.xml", cib)]);
    both.has(&["node 2: n2", "primitive f stonith:fence_apc"])
        .lacks("fence_pcmk")
        .lacks("property");
    assert!(both.0.corosync_conf.as_ref().unwrap().contains("two_node: 1"));
    assert!(both.0.ledger.headlines().is_empty(), "{}", both.0.report);
    made(&[("cluster.conf", &conf)]).lacks("stonith").at_top("cib.xml");
}

//! Where the scheduler puts the imported services when nodes and resources fail.

use std::sync::Arc;

use import::ledger::List;
use scheduler::Input;
use scheduler::simulate::{Injections, inject};
use scheduler::whatif::{self, Events, SettleOptions, Settled};

use crate::older::support::{Made, made, rgmanager};

/// Any time but 0, at which the scheduler takes all nodes for offline.
const NOW: i64 = 1_700_000_000;

struct Simulation(Settled);

fn settle(cib: &Arc<xml::Element>) -> Simulation {
    let input = Input { now: NOW, ..Input::default() };
    Simulation(whatif::settle(cib, SettleOptions { input, ..SettleOptions::default() }))
}

impl Simulation {
    fn start(made: &Made, nodes: &[&str]) -> Simulation {
        let mut cib = Arc::new(made.cib());
        let node_up = nodes.iter().map(|node| (*node).into()).collect();
        let online = Injections { node_up, quorum: Some("true".into()), ..Injections::default() };
        let before = scheduler::status(&cib, Input::default());
        inject(&mut cib, &online, &before, NOW);
        settle(&cib)
    }

    fn after(&self, events: Events) -> Simulation {
        let mut cib = self.0.cib.clone();
        whatif::apply(&mut cib, &events, &self.0.state, NOW).unwrap();
        settle(&cib)
    }

    fn without(&self, node: &str) -> Simulation {
        self.after(Events { node_down: vec![node.into()], ..Events::default() })
    }

    fn with(&self, node: &str) -> Simulation {
        self.after(Events { online: vec![node.into()], ..Events::default() })
    }

    fn failing(&self, resource: &str) -> Simulation {
        self.after(Events { resource_fail: vec![(resource.into(), None)], ..Events::default() })
    }

    /// The nodes that run a resource.
    fn nodes(&self, resource: &str) -> String {
        self.0.placement().of(resource).iter().map(|(node, _)| node.as_str()).collect()
    }
}

fn script(name: &str, attributes: &str) -> String {
    format!("<script name='{name}' file='/etc/init.d/{name}' {attributes}/>")
}

/// A domain whose members have the priorities 1, 2, ….
fn domain(name: &str, attributes: &str, members: &str) -> String {
    let member = |(at, node)| format!("<failoverdomainnode name='{node}' priority='{}'/>", at + 1);
    let members: String = members.chars().enumerate().map(member).collect();
    format!(
        "<failoverdomains><failoverdomain name='{name}' {attributes}>{members}</failoverdomain>\
         </failoverdomains>"
    )
}

fn start(services: &str) -> Simulation {
    Simulation::start(&rgmanager(services), &["a", "b", "c"])
}

#[test]
fn domains_decide_where_a_service_runs() {
    // Its node at the start, without c, without b too, and when c is back.
    for (attributes, expected) in [
        ("ordered='1'", ["c", "b", "a", "c"]),
        ("ordered='1' nofailback='1'", ["c", "b", "a", "a"]),
        ("ordered='1' restricted='1'", ["c", "b", "", "c"]),
    ] {
        let service = format!("<service name='s' domain='d'>{}</service>", script("x", ""));
        let first = start(&(domain("d", attributes, "cb") + &service));
        let second = first.without("c");
        let third = second.without("b");
        let fourth = third.with("c");
        assert_eq!(
            [first, second, third, fourth].map(|one| one.nodes("x")),
            expected,
            "{attributes}"
        );
    }
}

#[test]
fn the_recovery_policy_decides_what_a_failure_does() {
    // Its node at the start, and after each of two failures.
    for (attributes, expected) in [
        ("recovery='restart'", vec!["c", "c", "c"]),
        ("max_restarts='1'", vec!["c", "c", "b"]),
        ("recovery='relocate'", vec!["c", "b", "a"]),
        ("recovery='disable'", vec!["c", ""]),
        ("autostart='0'", vec![""]),
    ] {
        let service =
            format!("<service name='s' domain='d' {attributes}>{}</service>", script("x", ""));
        let mut cluster = start(&(domain("d", "ordered='1'", "cba") + &service));
        for (at, node) in expected.iter().enumerate() {
            if at > 0 {
                cluster = cluster.failing("x");
            }
            assert_eq!(cluster.nodes("x"), *node, "{attributes}, failure {at}");
        }
    }
}

#[test]
fn services_depend_on_and_exclude_each_other() {
    let service = |name: &str, attributes: &str| {
        format!("<service name='s-{name}' {attributes}>{}</service>", script(name, ""))
    };
    let only_c = domain("d", "restricted='1'", "c");
    let cluster =
        start(&(only_c + &service("x", "domain='d'") + &service("y", "depend='service:s-x'")));
    assert_eq!((cluster.nodes("y").len(), cluster.without("c").nodes("y").len()), (1, 0));
    let cluster =
        start(&(service("x", "exclusive='1'") + &service("y", ""))).without("a").without("b");
    assert_eq!(cluster.nodes("x") + &cluster.nodes("y"), "c");
    let parts = script("x", "") + &script("y", "__independent_subtree='2'");
    let cluster = start(&format!("<service name='s'>{parts}</service>"));
    let failed = cluster.failing("y");
    assert_eq!((failed.nodes("x"), failed.nodes("y")), (cluster.nodes("y"), String::new()));
}

#[test]
fn one_storage_service_for_each_node_is_a_cloned_group() {
    let definitions = format!(
        "<resources>{}{}<clusterfs name='g' device='/dev/vg/g' mountpoint='/g'/></resources>",
        script("drbd", ""),
        script("clvmd", "")
    );
    let storage = |node: &str| {
        domain(node, "restricted='1'", node)
            + &format!(
                "<service name='storage-{node}' domain='{node}' recovery='restart'><script \
                 ref='drbd'><script ref='clvmd'><clusterfs ref='g'/></script></script></service>"
            )
    };
    let guest = "<vm name='guest' depend='service:storage-a'/>";
    let made = rgmanager(&(definitions + &storage("a") + &storage("b") + guest));
    made.has(&[
        "group storage-a-all drbd clvmd g",
        "Mandatory: dlm-clone storage-a-all-clone",
        "Mandatory: storage-a-all-clone vm-guest",
    ])
    .lists("init.d/clvmd", List::Manual)
    .lists("recovery=", List::Carried);
    let cluster = Simulation::start(&made, &["a", "b", "c"]);
    assert_eq!([cluster.nodes("drbd"), cluster.nodes("g")], ["ab", "ab"]);
}

#[test]
fn a_line_of_haresources_fails_back_as_ha_cf_says() {
    for (lines, expected) in [
        ("", "b"),
        ("auto_failback off", "a"),
        ("nice_failback on", "a"),
        ("auto_failback off\nauto_failback on", "b"),
    ] {
        let made = made(&[("ha.cf", &format!("node a b\n{lines}")), ("haresources", "B x y")]);
        let cluster = Simulation::start(&made, &["a", "b"]);
        assert_eq!(cluster.nodes("y"), "b");
        assert_eq!(cluster.without("b").with("b").nodes("y"), expected, "{lines}");
    }
}

#[test]
fn what_decides_placement_and_is_not_translated_is_at_the_top() {
    for attribute in [
        "hardrecovery=\"1\"",
        "recovery=\"relocat\"",
        "autostart=\"never\"",
        "__max_failures=\"3\"",
        "priority=\"5\"",
        "depend=\"service:gone\"",
        "new_idea=\"1\"",
    ] {
        rgmanager(&format!("<service name='s' {attribute}>{}</service>", script("x", "")))
            .lists(attribute, List::Dropped)
            .at_top(attribute);
    }
    let service = format!("<service name='s' domain='d'>{}</service>", script("x", "extra='1'"));
    rgmanager(&(domain("d", "", "az") + &service))
        .at_top("z is not a node")
        .lists("extra=", List::Dropped)
        .lists("priority=", List::NoEffect);
    rgmanager(&domain("d", "ordered='1'", "ab")).lists("failoverdomain", List::NoEffect);
    rgmanager("<service name='s'><ip address='10.0.0.1' monitor_link='1'/></service>")
        .lists("monitor_link", List::Dropped)
        .at_top("lost its link");
    let checks =
        "<quorumd><heuristic program='p' score='3'/><heuristic program='q'/></quorumd><rm>";
    made(&[("c", &crate::older::support::cluster_conf(&service).replace("<rm>", checks))])
        .has(&["command=p"])
        .lacks("command=q")
        .at_top("program=\"q\"");
}

//! Tests what would fence each node of small clusters.

use super::*;

/// A cluster of the nodes n1, n2, …, which are online unless `offline` names them.
#[derive(Default)]
struct Cluster {
    /// What each node publishes about its sbd; empty for nothing.
    sbd: Vec<&'static str>,
    options: &'static str,
    resources: String,
    /// The sections after `resources`.
    rest: String,
    offline: &'static [usize],
    /// The nodes on which the start of the device `f` has failed.
    failed: &'static [usize],
    /// Expected and needed votes.
    votes: Option<(u32, u32)>,
}

fn set(tag: &str, id: &str, pairs: &str) -> String {
    let pairs = pairs.split_whitespace().filter_map(|pair| pair.split_once('='));
    let pairs = pairs.enumerate().map(|(at, (name, value))| {
        format!("<nvpair id='{id}-{at}' name='{name}' value='{value}'/>")
    });
    format!("<{tag} id='{id}'>{}</{tag}>", pairs.collect::<String>())
}

fn device(id: &str, agent: &str, params: &str, meta: &str) -> String {
    let params = set("instance_attributes", &format!("{id}-i"), params);
    let meta = set("meta_attributes", &format!("{id}-m"), meta);
    format!("<primitive id='{id}' class='stonith' type='{agent}'>{params}{meta}</primitive>")
}

fn power(id: &str, params: &str) -> String {
    device(id, "fence_x", params, "")
}

fn with(count: usize, resources: impl Into<String>) -> Cluster {
    Cluster { sbd: vec!["absent"; count], resources: resources.into(), ..Cluster::default() }
}

impl Cluster {
    fn node_state(&self, n: usize) -> String {
        let state = match self.offline.contains(&n) {
            true => "in_ccm='false' crmd='offline' join='down' expected='down'",
            false => "in_ccm='true' crmd='online' join='member' expected='member'",
        };
        let sbd = Some(self.sbd[n - 1]).filter(|sbd| !sbd.is_empty());
        let sbd = sbd.map(|sbd| format!("#sbd={sbd}")).unwrap_or_default();
        let attributes = set("instance_attributes", &format!("s{n}"), &sbd);
        let failure = "<lrm_resource id='f' class='stonith' type='fence_x'><lrm_rsc_op id='o' \
                       operation_key='f_start_0' operation='start' transition-key='1:1:0:x' \
                       call-id='1' rc-code='1' op-status='0' interval='0'/></lrm_resource>";
        let history = if self.failed.contains(&n) { failure } else { "" };
        format!(
            "<node_state id='{n}' uname='n{n}' {state}><transient_attributes id='{n}'>{attributes}\
             </transient_attributes><lrm id='{n}'><lrm_resources>{history}</lrm_resources></lrm>\
             </node_state>"
        )
    }

    fn coverage(&self) -> Coverage {
        let numbers = || 1..=self.sbd.len();
        let text = format!(
            "<cib validate-with='pacemaker-3.9' have-quorum='1' dc-uuid='1'><configuration>\
             <crm_config>{}</crm_config><nodes>{}</nodes><resources>{}</resources>{}\
             </configuration><status>{}</status></cib>",
            set("cluster_property_set", "options", self.options),
            numbers().map(|n| format!("<node id='{n}' uname='n{n}'/>")).collect::<String>(),
            self.resources,
            self.rest,
            numbers().map(|n| self.node_state(n)).collect::<String>(),
        );
        let votes =
            self.votes.map(|(expected, needed)| Votes { expected, needed, ..Votes::default() });
        let view = View::new(xml::parse(&text).unwrap(), 1_780_000_000, None);
        coverage(&view, &Known { votes, sbd: None })
    }

    fn of(&self, node: &str) -> String {
        self.coverage().node(node).unwrap().to_string()
    }

    fn verdict(&self, node: &str) -> Fenceability {
        self.coverage().node(node).unwrap().verdict()
    }
}

const ALL: &str = "pcmk_host_list=n1,n2,n3";

fn banned(nodes: &[&str]) -> String {
    let ban = |n: &&str| format!("<rsc_location id='{n}' rsc='f' node='{n}' score='-INFINITY'/>");
    format!("<constraints>{}</constraints>", nodes.iter().map(ban).collect::<String>())
}

#[test]
fn a_device_counts_only_for_the_nodes_that_it_lists() {
    let cluster = with(3, power("f", "pcmk_host_map=N1:1;n2:2 pcmk_delay_base=n2:PT4S"));
    assert_eq!(cluster.of("n1"), "n1 would be fenced by f");
    assert_eq!(cluster.of("n2"), "n2 would be fenced by f after 4 s");
    assert_eq!(cluster.of("n3"), "nothing can fence n3: no device lists the node");
    assert_eq!(
        with(3, power("f", "")).of("n1"),
        "n1 may be fenced by f (unknown whether its agent finds the node)"
    );
    assert_eq!(with(3, power("f", "pcmk_host_check=none")).verdict("n1"), Fenceability::Yes);
    assert_eq!(with(3, power("f", "pcmk_host_check=list")).verdict("n1"), Fenceability::No);
}

#[test]
fn a_controller_that_accepts_several_nodes_would_reset_the_wrong_host() {
    let ipmi = |params: &str| device("f", "fence_ipmilan", params, "");
    let wrong = [Risk::WrongHost { device: "f".into() }];
    for params in ["ip=a pcmk_host_list=n1,n2", "ipaddr=a pcmk_host_map=n1:1;n2:2", "ip=a"] {
        let cluster = with(3, ipmi(params));
        assert_eq!(cluster.coverage().risks, wrong, "{params}");
        assert_eq!(cluster.verdict("n1"), Fenceability::Unknown, "{params}");
    }
    for params in ["ip=a pcmk_host_list=n1", "port_as_ip=1 pcmk_host_map=n1:a;n2:b"] {
        let cluster = with(3, ipmi(params));
        assert_eq!((cluster.coverage().risks, cluster.verdict("n1")), (vec![], Fenceability::Yes));
    }
    // Of two nodes, only the other one uses it.
    assert_eq!(Cluster { rest: banned(&["n1"]), ..with(2, ipmi("ip=a")) }.coverage().risks, []);
}

#[test]
fn a_device_without_unfencing_is_a_risk_even_if_another_one_works() {
    let both = |meta| with(3, device("s", "fence_scsi", ALL, meta) + &power("f", ALL)).coverage();
    assert_eq!(both("").risks, [Risk::NoUnfencing { device: "s".into() }]);
    assert_eq!(both("provides=unfencing").risks, []);
}

#[test]
fn stopped_banned_and_failed_devices_do_not_count() {
    let stopped = with(3, device("f", "fence_x", ALL, "target-role=Stopped"));
    assert_eq!(stopped.of("n1"), "nothing can fence n1: f is stopped");
    let only_n1 = Cluster { rest: banned(&["n2", "n3"]), ..with(3, power("f", ALL)) };
    assert_eq!(only_n1.of("n1"), "nothing can fence n1: f is not allowed on any other node");
    assert_eq!(only_n1.verdict("n2"), Fenceability::Yes);
    assert_eq!(Cluster { offline: &[1], ..only_n1 }.verdict("n2"), Fenceability::NotNow);
    let failed = Cluster { failed: &[2, 3], ..with(3, power("f", ALL)) };
    assert_eq!(failed.of("n1"), "nothing can fence n1: f has failed");
    assert_eq!(failed.verdict("n2"), Fenceability::Yes);
    let alone = Cluster { offline: &[2], ..with(2, power("f", ALL)) };
    assert_eq!(alone.verdict("n1"), Fenceability::Yes);
}

#[test]
fn a_level_needs_all_of_its_devices_and_excludes_others() {
    let levels = |devices: &[&str]| {
        let level = |(at, ids): (usize, &&str)| {
            format!("<fencing-level id='l{at}' target='n1' index='{}' devices='{ids}'/>", at + 1)
        };
        let levels: String = devices.iter().enumerate().map(level).collect();
        let resources = power("a", ALL) + &power("b", ALL) + &power("c", "pcmk_host_list=n2");
        let rest = format!("<fencing-topology>{levels}</fencing-topology>");
        Cluster { rest, ..with(3, resources) }.of("n1")
    };
    assert_eq!(
        levels(&["a,b", "c", "b"]),
        "n1 would be fenced by level 1: a and b, or else level 3: b"
    );
    assert_eq!(
        levels(&["a,c", "gone"]),
        "nothing can fence n1: c does not list the node; gone is not configured; b is in none of \
         the node's fencing levels"
    );
}

#[test]
fn disk_devices_need_unfencing_or_sbd() {
    let scsi = |meta| with(3, device("f", "fence_scsi", ALL, meta)).of("n1");
    assert!(scsi("").starts_with("nothing can fence n1: f cuts nothing off"));
    assert_eq!(scsi("provides=unfencing"), "n1 would be fenced by f with unfencing");
    let sbd = Cluster { sbd: vec!["5", "absent"], ..with(2, device("f", "fence_sbd", ALL, "")) };
    assert_eq!((sbd.verdict("n1"), sbd.verdict("n2")), (Fenceability::Yes, Fenceability::No));
}

#[test]
fn a_watchdog_needs_sbd_on_the_node_and_a_timeout() {
    let cluster =
        |options, sbd: &[&'static str]| Cluster { options, sbd: sbd.into(), ..with(0, "") };
    let unset = cluster("have-watchdog=true", &["5", "5", "5"]);
    assert!(unset.of("n1").ends_with("stonith-watchdog-timeout is not set"));
    for options in ["stonith-watchdog-timeout=10", "fencing-watchdog-timeout=-1"] {
        let mixed = cluster(options, &["5", "absent", ""]);
        let verdicts = ["n1", "n2", "n3"].map(|node| mixed.verdict(node));
        assert_eq!(verdicts, [Fenceability::Yes, Fenceability::No, Fenceability::Unknown]);
        let stops = Risk::DaemonsStop { node: "n2".into(), error: TimeoutError::NoSbd };
        assert_eq!(mixed.coverage().risks, [stops]);
        let resources = device("watchdog", "fence_watchdog", "pcmk_host_list=n1", "");
        let some = Cluster { resources, ..mixed };
        assert_eq!((some.verdict("n1"), some.verdict("n3")), (Fenceability::Yes, Fenceability::No));
        assert_eq!(some.coverage().risks, []);
    }
    let uneven = cluster("stonith-watchdog-timeout=-1", &["5", "5", "30"]);
    assert_eq!((uneven.verdict("n1"), uneven.verdict("n3")), (Fenceability::Yes, Fenceability::No));
    let old_release = cluster("stonith-watchdog-timeout=10 have-watchdog=false", &["", "", ""]);
    assert!(matches!(old_release.coverage().risks[..], [Risk::DaemonsStop { .. }]));
}

#[test]
fn a_flawed_sbd_does_not_cover_its_node() {
    let sbd = vec!["5", "5 #sbd-flaw=name:n1", "5 #sbd-flaw=unchecked"];
    let cluster = Cluster { options: "stonith-watchdog-timeout=10", sbd, ..with(0, "") };
    let verdicts = ["n1", "n2", "n3"].map(|node| cluster.verdict(node));
    assert_eq!(verdicts, [Fenceability::Yes, Fenceability::No, Fenceability::Unknown]);
    let [risk, unknown] = &cluster.coverage().risks[..] else { panic!("expected two risks") };
    assert_eq!(unknown.to_string(), "sbd on n3 could not be checked");
    assert_eq!(risk.to_string(), "sbd on n2 watches the node name n1");
    assert!(risk.advice().contains("-n n2"));
    let resources = device("f", "fence_sbd", "pcmk_host_list=n1,n2", "");
    let disk = Cluster { options: "", resources, ..cluster };
    assert_eq!((disk.verdict("n1"), disk.verdict("n2")), (Fenceability::Yes, Fenceability::No));
}

#[test]
fn a_watchdog_alone_needs_three_votes_and_quorum() {
    let risks = |options, votes| {
        Cluster { options, votes, sbd: vec!["5", "5"], ..with(0, "") }.coverage().risks
    };
    let timeout = "stonith-watchdog-timeout=10";
    assert_eq!(risks(timeout, Some((2, 1))), [Risk::WatchdogWithTwoVotes { votes_known: true }]);
    assert_eq!(risks(timeout, None), [Risk::WatchdogWithTwoVotes { votes_known: false }]);
    assert_eq!(risks(timeout, Some((3, 2))), []);
    let ignoring = "stonith-watchdog-timeout=10 no-quorum-policy=ignore";
    assert_eq!(risks(ignoring, Some((3, 2))), [Risk::WatchdogIgnoresQuorum]);
}

#[test]
fn two_quorate_halves_race_unless_their_delays_differ() {
    for (delay, options, votes, races) in [
        ("", "", (2, 1), true),
        ("pcmk_delay_base=5", "", (2, 1), true),
        ("pcmk_delay_base=n1:soon", "", (2, 1), true),
        ("pcmk_delay_base=n1:5", "", (2, 1), false),
        ("pcmk_delay_max=10", "", (2, 1), false),
        ("", "priority-fencing-delay=15", (2, 1), true),
        ("", "stonith-enabled=false", (2, 1), false),
        ("", "", (3, 2), false),
        ("", "no-quorum-policy=ignore", (3, 2), true),
    ] {
        let resources = power("f", &format!("{ALL} {delay}"));
        let risks = Cluster { options, votes: Some(votes), ..with(2, resources) }.coverage().risks;
        assert_eq!(matches!(risks[..], [Risk::Race { .. }]), races, "{delay} {options} {votes:?}");
    }
    let own = power("a", "pcmk_host_list=n1 delay=5") + &power("b", "pcmk_host_list=n2");
    assert_eq!(with(2, own).coverage().risks, []);
    let important = power("f", ALL) + &device("p", "fence_x", ALL, "priority=1");
    let options = "priority-fencing-delay=15";
    assert_eq!(Cluster { options, ..with(2, important) }.coverage().risks, []);
}

//! Tests which problems are reported for a cluster state, with their levels and texts.

use generate::State;

use super::*;
use crate::{FenceEvent, FenceState};

mod services;

const NOW: i64 = 1_700_000_000;
const FENCE: &str = "<primitive id='fence' class='stonith' type='fence_dummy'/>";

/// A cluster of the nodes n1 to n3, with a fence device that runs on n1.
#[derive(Default)]
struct Cluster {
    options: Vec<(&'static str, &'static str)>,
    resources: String,
    constraints: String,
    /// Node number, resource, and the attributes of the history entry.
    history: Vec<(usize, String, String)>,
    attributes: [String; 3],
    /// The number of a node that left unexpectedly.
    lost: Option<usize>,
    /// The number of a member whose controller has failed.
    failed: Option<usize>,
    /// The number of a node that shut down cleanly.
    offline: Option<usize>,
    /// The number of a member without a controller that has joined, and its `expected` state.
    pending: Option<(usize, &'static str)>,
    /// The states of tickets, as XML.
    tickets: String,
    observed: Observed,
}

fn primitive(id: &str, inner: &str) -> String {
    format!(
        "<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'>{inner}</primitive>"
    )
}

fn meta(id: &str, name: &str, value: &str) -> String {
    format!(
        "<meta_attributes id='{id}-m'><nvpair id='{id}-p' name='{name}' value='{value}'/>\
         </meta_attributes>"
    )
}

fn promotable(id: &str) -> String {
    format!("<clone id='{id}-c'>{}{}</clone>", meta(id, "promotable", "true"), primitive(id, ""))
}

impl Cluster {
    fn new(resources: impl Into<String>) -> Cluster {
        let resources = resources.into() + FENCE;
        Cluster { resources, ..Cluster::default() }.did(1, "fence", "start", 0, "")
    }

    fn option(mut self, name: &'static str, value: &'static str) -> Cluster {
        self.options.push((name, value));
        self
    }

    fn attribute(mut self, node: usize, name: &str, value: &str) -> Cluster {
        let id = format!("a{node}-{}", self.attributes[node - 1].len());
        self.attributes[node - 1] += &format!("<nvpair id='{id}' name='{name}' value='{value}'/>");
        self
    }

    /// Records an operation. Each is one second later than the previous one.
    fn did(mut self, node: usize, id: &str, task: &str, rc: i32, reason: &str) -> Cluster {
        let call = self.history.len() + 1;
        let interval = if task == "monitor" { 10_000 } else { 0 };
        let entry = format!(
            "id='{id}_{call}' operation_key='{id}_{task}_{interval}' operation='{task}' \
             transition-key='1:1:0:x' call-id='{call}' rc-code='{rc}' op-status='0' \
             interval='{interval}' exit-reason='{reason}' last-rc-change='{}'",
            NOW - 100 + call as i64
        );
        self.history.push((node, id.into(), entry));
        self
    }

    fn runs(self, node: usize, id: &str) -> Cluster {
        self.did(node, id, "start", 0, "")
    }

    fn failed_start(self, node: usize, id: &str, reason: &str) -> Cluster {
        let count = format!("fail-count-{id}#start_0");
        let cluster = self.did(node, id, "start", 1, reason).did(node, id, "stop", 0, "");
        cluster.attribute(node, &count, "INFINITY")
    }

    fn node_state(&self, node: usize) -> String {
        let (member, controller, join, expected) = match Some(node) {
            node if node == self.lost => (false, "offline", "down", "member"),
            node if node == self.failed => (true, "offline", "down", "member"),
            node if node == self.offline => (false, "offline", "down", "down"),
            _ => match self.pending.filter(|(it, _)| *it == node) {
                Some((_, "down")) => (true, "offline", "down", "down"),
                Some((_, expected)) => (true, "online", "pending", expected),
                None => (true, "online", "member", "member"),
            },
        };
        let mut entries = std::collections::BTreeMap::<&str, String>::new();
        for (_, id, entry) in self.history.iter().filter(|(on, ..)| *on == node) {
            *entries.entry(id).or_default() += &format!("<lrm_rsc_op {entry}/>");
        }
        let history = entries.iter().map(|(id, entries)| {
            let agent = match *id {
                "fence" => "class='stonith' type='fence_dummy'",
                id if id.ends_with("-nginx") => "class='systemd' type='nginx'",
                id if id.ends_with("-check") => "class='ocf' provider='quorate' type='HealthCheck'",
                _ => "class='ocf' provider='pacemaker' type='Dummy'",
            };
            format!("<lrm_resource id='{id}' {agent}>{entries}</lrm_resource>")
        });
        format!(
            "<node_state id='{node}' uname='n{node}' in_ccm='{member}' crmd='{controller}' \
             join='{join}' expected='{expected}'><transient_attributes id='{node}'>\
             <instance_attributes id='s{node}'>{}</instance_attributes></transient_attributes>\
             <lrm id='{node}'><lrm_resources>{}</lrm_resources></lrm></node_state>",
            self.attributes[node - 1],
            history.collect::<String>()
        )
    }

    fn cib(&self) -> xml::Element {
        let pair =
            |(name, value): &(_, _)| format!("<nvpair id='{name}' name='{name}' value='{value}'/>");
        let text = format!(
            "<cib validate-with='pacemaker-3.9' crm_feature_set='3.16.1' have-quorum='1' \
             dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'>{}\
             </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/>\
             <node id='2' uname='n2'/><node id='3' uname='n3'/></nodes><resources>{}</resources>\
             <constraints>{}</constraints></configuration><status>{}<tickets>{}</tickets></status></cib>",
            self.options.iter().map(pair).collect::<String>(),
            self.resources,
            self.constraints,
            (1..=3).map(|node| self.node_state(node)).collect::<String>(),
            self.tickets
        );
        xml::parse(&text).unwrap()
    }

    fn problems(&self) -> Vec<Problem> {
        problems(Some(&View::new(self.cib(), NOW, None)), &self.observed)
    }

    fn lines(&self) -> Vec<String> {
        let line = |p: &Problem| format!("{} {} {}", p.level.word(), p.id, p.text);
        self.problems().iter().map(line).collect()
    }
}

fn web() -> Cluster {
    Cluster::new(primitive("web", ""))
}

/// A cluster with the group of `ip`, `fs` and `web`. `second` is the XML content of `fs`.
fn group(second: &str) -> Cluster {
    let members = [primitive("ip", ""), primitive("fs", second), primitive("web", "")];
    Cluster::new(format!("<group id='g'>{}</group>", members.concat()))
}

fn votes(total: u32) -> Option<Votes> {
    Some(Votes { quorate: total >= 2, total, expected: 3, highest_expected: 3, needed: 2 })
}

#[test]
fn a_healthy_cluster_has_no_problem() {
    let disabled = primitive("report", &meta("report", "target-role", "Stopped"));
    let mut cluster = Cluster::new(primitive("web", "") + &disabled).runs(2, "web");
    cluster.observed.votes = votes(3);
    assert_eq!(cluster.problems(), []);
    assert_eq!(headline(&[]), "Everything runs.");
}

#[test]
fn a_recovery_names_the_action_that_it_waits_for() {
    let cluster = Cluster::new(primitive("web", "") + &primitive("db", ""));
    let mut cluster = cluster.runs(2, "web").did(2, "web", "monitor", 7, "");
    let start = "id='db_last_0' operation_key='db_start_0' operation='start' call-id='-1' \
                 transition-key='1:1:0:x' rc-code='193' op-status='-1' interval='0'";
    cluster.history.push((3, "db".into(), start.into()));
    let now = |cluster: &Cluster, id: &str| {
        let subject = Subject::Resource(id.into());
        cluster.problems().into_iter().find(|it| it.subject == subject).and_then(|it| it.now)
    };
    assert_eq!(now(&cluster, "db").unwrap(), "The cluster is starting it on n3.");
    let unsure = "That may have to wait for the actions of other resources.";
    assert!(now(&cluster, "web").unwrap().ends_with(unsure));
    cluster.constraints = "<rsc_order id='o1' first='web' then='db'/>".into();
    assert_eq!(
        now(&cluster, "web").unwrap(),
        "The cluster is starting it on n2. That waits for the start of db on n3."
    );
}

#[test]
fn a_node_without_heartbeats_needs_action() {
    let mut cluster = Cluster::new(primitive("web", "")).runs(2, "web");
    cluster.observed.silent_nodes = vec!["n2".into()];
    assert_eq!(cluster.lines(), ["act node_unresponsive:n2 Pacemaker on n2 does not respond."]);
    let electing = View::new(cluster.cib().with("dc-uuid", "0"), NOW, None);
    assert_eq!(
        headline(&problems(Some(&electing), &cluster.observed)),
        "Pacemaker on n2 does not respond."
    );
}

#[test]
fn a_stopped_pacemaker_needs_action_once_its_resources_are_managed_again() {
    let lines = |cluster: Cluster, pending| Cluster { pending: Some(pending), ..cluster }.lines();
    let running = || web().runs(2, "web");
    assert_eq!(
        lines(running(), (2, "down")),
        ["act node_unresponsive:n2 Pacemaker has stopped on n2, and left web running."]
    );
    assert_eq!(
        lines(running().option("maintenance-mode", "true"), (2, "down")),
        ["watch maintenance:cluster The cluster is in maintenance mode and recovers nothing."]
    );
    assert_eq!(
        lines(running().attribute(2, "maintenance", "true"), (2, "down")),
        ["watch node_maintenance:n2 n2 is in maintenance mode."]
    );
    assert!(lines(running(), (3, "down")).is_empty(), "nothing runs there");
    assert!(lines(running(), (2, "member")).is_empty(), "it only joins a new DC");
}

#[test]
fn a_node_that_has_left_in_maintenance_says_why_nothing_watches_its_service() {
    let running = || web().runs(2, "web").attribute(2, "maintenance", "true");
    for cluster in
        [Cluster { offline: Some(2), ..running() }, Cluster { lost: Some(2), ..running() }]
    {
        let lines = cluster.lines();
        assert!(lines.iter().any(|it| it.contains("node_maintenance:n2")), "{lines:?}");
    }
}

#[test]
fn without_fencing_a_service_that_a_lost_node_holds_needs_action() {
    let held =
        web().runs(2, "web").option("stonith-enabled", "false").option("shutdown-lock", "true");
    let problems = Cluster { failed: Some(2), ..held }.problems();
    let own = problems.iter().find(|it| it.unavailable == ["web"]);
    assert!(own.is_some_and(Problem::needs_action), "{problems:?}");
}

#[test]
fn a_failed_start_needs_action_only_when_no_node_is_left() {
    let once = web().failed_start(1, "web", "no config");
    assert_eq!(
        once.lines(),
        ["wait resource_stopped:web web is recovering: its start failed on n1."]
    );
    let all = once.failed_start(2, "web", "no config").failed_start(3, "web", "no config file");
    assert_eq!(all.lines(), ["act resource_stopped:web web cannot start on any node."]);
    let problem = &all.problems()[0];
    assert_eq!(problem.reason.as_deref(), Some("no config file"));
    assert_eq!(problem.since, Some(NOW - 94));
    assert_eq!(problem.command.as_deref(), Some("crm resource cleanup web"));
    assert_eq!(problem.unavailable, ["web"]);
}

#[test]
fn a_recovered_resource_is_watched_until_it_is_cleaned_up() {
    let cluster = web().failed_start(1, "web", "").runs(2, "web");
    assert_eq!(
        cluster.lines(),
        ["watch resource_failed:web web runs, but its start failed on n1."]
    );
    assert_eq!(cluster.problems()[0].reason.as_deref(), Some("error"));
    let monitor = web().runs(2, "web").did(2, "web", "monitor", 7, "");
    assert_eq!(
        monitor.lines(),
        ["wait resource_stopped:web web is recovering: its monitor failed on n2."]
    );
}

#[test]
fn later_members_of_a_group_belong_to_the_problem_of_the_first() {
    let failed = (1..=3).fold(group(""), |cluster, node| cluster.failed_start(node, "fs", "x"));
    let failed = failed.runs(1, "ip");
    assert_eq!(failed.lines(), ["act resource_stopped:fs g cannot start on any node."]);
    assert_eq!(failed.problems()[0].unavailable, ["fs", "web"]);
    assert_eq!(group(&meta("fs", "target-role", "Stopped")).runs(1, "ip").problems(), []);
}

#[test]
fn a_resource_that_waits_for_a_failed_one_is_listed_after_it() {
    let mut cluster = Cluster::new(primitive("app", "") + &primitive("db", ""));
    cluster.constraints = "<rsc_order id='o1' first='db' then='app'/>".into();
    let cluster = (1..=3).fold(cluster, |cluster, node| cluster.failed_start(node, "db", "x"));
    assert_eq!(
        cluster.lines(),
        [
            "act resource_stopped:db db cannot start on any node.",
            "act resource_stopped:app app cannot run on any node."
        ]
    );
    assert_eq!(
        headline(&cluster.problems()),
        "db cannot start on any node. 1 other resource is unavailable."
    );
}

#[test]
fn a_resource_whose_ticket_is_elsewhere_is_no_problem() {
    let mut cluster = web();
    cluster.constraints = "<rsc_ticket id='t' rsc='web' ticket='site'/>".into();
    assert_eq!(cluster.problems(), []);
}

#[test]
fn a_lost_node_needs_action_after_two_failed_fencings() {
    let mut cluster = Cluster::new(promotable("db") + &primitive("web", ""));
    cluster = cluster.runs(1, "db").runs(2, "db").did(2, "db", "promote", 0, "").runs(3, "db");
    cluster = cluster.runs(2, "web");
    cluster.lost = Some(2);
    cluster.observed.votes = votes(2);
    let event = |state, completed| FenceEvent {
        target: "n2".into(),
        state,
        completed,
        reason: Some(format!("no login at {completed}")),
        ..FenceEvent::default()
    };
    cluster.observed.fencing = vec![
        event(FenceState::Failed, 30),
        event(FenceState::Success, 20),
        event(FenceState::Failed, 10),
    ];
    assert_eq!(
        cluster.lines(),
        [
            "wait node_lost:n2 n2 is lost. db and web are unavailable.",
            "watch quorum_at_risk:cluster One more failure ends quorum: 2 of 3 votes, 2 needed."
        ]
    );
    cluster.observed.fencing.insert(0, event(FenceState::Failed, 40));
    let lost = &cluster.problems()[0];
    assert_eq!((lost.level, lost.id.as_str()), (Level::Act, "node_lost:n2"));
    assert_eq!(lost.reason.as_deref(), Some("no login at 40"));
    assert_eq!(lost.command.as_deref(), Some("stonith_admin --confirm n2"));
}

#[test]
fn a_lost_node_needs_action_while_no_resource_is_managed() {
    let resources = primitive("web", &meta("web", "is-managed", "false"));
    let cluster = Cluster { resources, lost: Some(2), ..Cluster::default() };
    let problems = cluster.option("have-watchdog", "true").runs(2, "web").problems();
    let lost = problems.iter().find(|it| it.id == "node_lost:n2").unwrap();
    assert_eq!(lost.level, Level::Act);
    assert!(lost.now.as_deref().unwrap().contains("manages no resource"));
}

#[test]
fn a_node_with_quorum_reports_a_dc_without_it() {
    let mut cluster = Cluster::new(primitive("web", "")).runs(2, "web");
    (cluster.lost, cluster.observed.votes) = (Some(2), votes(2));
    cluster.observed.witness =
        Some(Witness { without_vote: vec!["n1".into()], ..Witness::default() });
    for (have_quorum, first) in [("0", "no_quorum:n1"), ("1", "node_lost:n2")] {
        let view = View::new(cluster.cib().with("have-quorum", have_quorum), NOW, None);
        assert_eq!(problems(Some(&view), &cluster.observed)[0].id, first);
    }
}

#[test]
fn a_clone_without_a_promoted_instance() {
    let started = || (1..=3).fold(Cluster::new(promotable("db")), |c, node| c.runs(node, "db"));
    assert_eq!(started().lines(), ["act not_promoted:db db has no promoted instance."]);
    let chosen = started().attribute(3, "master-db", "10");
    assert_eq!(chosen.lines(), ["wait not_promoted:db db has no promoted instance yet."]);
    assert_eq!(chosen.problems()[0].now.as_deref(), Some("The cluster is promoting it on n3."));
    assert_eq!(chosen.did(3, "db", "promote", 0, "").problems(), []);
}

#[test]
fn an_incident_does_not_count_an_unpromoted_clone_as_running() {
    let started = (1..=3).fold(Cluster::new(promotable("db")), |c, node| c.runs(node, "db"));
    let wrong = |it: &Cluster| {
        crate::incident::still_wrong(&Default::default(), &View::new(it.cib(), NOW, None))
    };
    assert_eq!(wrong(&started), ["db is not available"]);
    assert!(wrong(&started.did(3, "db", "promote", 0, "")).is_empty());
}

#[test]
fn one_failed_instance_does_not_make_a_clone_unavailable() {
    let cluster = Cluster::new(format!("<clone id='c'>{}</clone>", primitive("ping", "")));
    assert_eq!(
        cluster.runs(1, "ping").runs(2, "ping").failed_start(3, "ping", "x").lines(),
        ["watch resource_failed:ping ping runs, but its start failed on n3."]
    );
}

#[test]
fn a_failed_stop_blocks_the_resource_or_fences_the_node() {
    let failed = || web().runs(2, "web").did(2, "web", "stop", 1, "busy");
    assert_eq!(failed().lines(), ["wait node_lost:n2 n2 must be fenced. web is unavailable."]);
    assert_eq!(
        failed().option("stonith-enabled", "false").lines(),
        [
            "act resource_blocked:web web is blocked: its stop failed on n2.",
            "watch fencing_disabled:cluster Fencing is disabled, so two nodes may run the same \
             resource."
        ]
    );
}

#[test]
fn a_resource_that_is_active_twice() {
    let twice = |inner: &str| Cluster::new(primitive("web", inner)).runs(1, "web").runs(2, "web");
    let text = "multiple_active:web web is active on n1 and n2 at once.";
    assert_eq!(twice("").lines(), [format!("wait {text}")]);
    assert_eq!(twice(&meta("web", "multiple-active", "block")).lines(), [format!("act {text}")]);
    let mut over = Cluster::new("<primitive id='web' class='systemd' type='nginx'/>");
    let (nodes, at) = (vec!["n1".into(), "n2".into()], crate::model::Time::from_s(NOW));
    over.observed.ran_twice.push(crate::incident::RanTwice {
        resource: "web".into(),
        nodes,
        at,
        not_fenced: None,
    });
    assert_eq!(over.lines()[0], "act multiple_active:web web ran on n1 and n2 at once.");
    assert!(over.problems()[0].help.contains("quorate doctor shows what starts nginx at boot"));
    let still = Cluster { observed: over.observed, ..twice("") };
    assert_eq!(still.lines(), [format!("wait {text}")]);
}

#[test]
fn a_cause_that_stops_everything_replaces_its_consequences() {
    let mut alone = web();
    alone.lost = Some(2);
    alone.observed = Observed { node: Some("n1".into()), votes: votes(1), ..Observed::default() };
    assert_eq!(alone.lines(), ["act no_quorum:n1 n1 has no quorum: 1 of 3 votes, 2 needed."]);
    assert_eq!(alone.problems()[0].unavailable, ["web"]);
    let unfenced = Cluster { resources: primitive("web", ""), ..Cluster::default() };
    assert_eq!(
        unfenced.lines(),
        ["act no_fence_device:cluster No fence device is configured, so no resource can start."]
    );
    let mut starting = web().cib();
    starting.set("dc-uuid", "0");
    let found = problems(Some(&View::new(starting, NOW, None)), &Observed::default());
    assert_eq!(found.iter().map(|problem| problem.kind).collect::<Vec<_>>(), [Kind::NoDc]);
    assert_eq!(headline(&problems(None, &alone.observed)), "The cluster does not run on n1.");
}

#[test]
fn a_discarded_configuration_is_watched() {
    let cluster = web().attribute(2, pacemaker_client::controld::DISCARDED_ATTRIBUTE, "16");
    let line = "watch configuration_discarded:n2 The configuration of n2 (change 16) was discarded \
                when it joined.";
    assert_eq!(cluster.lines().last().map(String::as_str), Some(line));
}

#[test]
fn what_administrators_hold_is_watched() {
    let members = [meta("g", "is-managed", "false"), primitive("a", ""), primitive("b", "")];
    let mut cluster = Cluster::new(format!("<group id='g'>{}</group>", members.concat()))
        .attribute(2, "standby", "on");
    cluster.offline = Some(3);
    assert_eq!(
        cluster.lines(),
        [
            "watch node_offline:n3 n3 is offline.",
            "watch node_standby:n2 n2 is in standby.",
            "watch resource_unmanaged:g g is unmanaged, so the cluster will not recover it."
        ]
    );
    assert_eq!(
        web().option("maintenance-mode", "true").lines(),
        ["watch maintenance:cluster The cluster is in maintenance mode and recovers nothing."]
    );
    assert_eq!(
        web().runs(2, "web").attribute(2, "maintenance", "true").lines(),
        ["watch node_maintenance:n2 n2 is in maintenance mode."]
    );
}

#[test]
fn links_daemons_fence_devices_and_simulated_failures() {
    let fence = Cluster { resources: FENCE.into(), ..Cluster::default() };
    let mut cluster = (1..=3).fold(fence, |c, node| c.failed_start(node, "fence", "no login"));
    let link = |peer: &str, number, up| Link { peer: peer.into(), number, up };
    cluster.observed = Observed {
        links: vec![link("n2", 0, true), link("n2", 1, false), link("n3", 0, false)],
        daemons_down: vec!["pacemaker-attrd".into()],
        not_survived: vec![NotSurvived {
            node: "n'1".into(),
            resources: ["a", "b", "c", "d", "e"].map(String::from).to_vec(),
        }],
        ..Observed::default()
    };
    assert_eq!(
        cluster.lines(),
        [
            "wait daemon_down:pacemaker-attrd pacemaker-attrd does not respond on this node.",
            "watch node_not_fenceable:n1 Nothing can fence n1.",
            "watch node_not_fenceable:n2 Nothing can fence n2.",
            "watch node_not_fenceable:n3 Nothing can fence n3.",
            "watch fence_device_down:fence The fence device fence does not run.",
            "watch link_down:n2/1 Link 1 to n2 is down. Only one link is left.",
            "watch node_loss_not_survived:n'1 If n'1 fails, the cluster cannot recover a, b, c \
             and 2 more."
        ]
    );
    let command = cluster.problems()[6].command.clone();
    assert_eq!(command.as_deref(), Some(r"quorate whatif --node-fail 'n'\''1'"));
}

#[test]
fn sbd_without_a_timeout_fences_nothing() {
    let cluster = Cluster { resources: primitive("web", ""), ..Cluster::default() };
    let cluster = cluster.option("have-watchdog", "true").runs(1, "web").attribute(1, "#sbd", "5");
    let found = cluster.problems();
    assert_eq!(cluster.lines()[0], "act node_not_fenceable:n1 Nothing can fence n1.");
    assert!(found[0].reason.as_ref().unwrap().ends_with("stonith-watchdog-timeout is not set"));
    let missing = cluster.option("stonith-watchdog-timeout", "-1").attribute(2, "#sbd", "absent");
    let ids: Vec<String> = missing.problems().into_iter().map(|problem| problem.id).collect();
    assert_eq!(ids, ["node_not_fenceable:n2", "fencing_unsafe:n2"]);
}

#[test]
fn an_unsaved_cib_and_an_invalid_value_are_problems() {
    let full = web().runs(1, "web").attribute(2, "#cib-unsaved", "No space left on device");
    assert_eq!(full.lines(), ["act cib_not_saved:n2 n2 cannot save the configuration."]);
    assert_eq!(full.problems()[0].reason.as_deref(), Some("No space left on device"));
    let invalid = web().runs(1, "web").option("stonith-watchdog-timeout", "soon");
    assert!(invalid.problems()[0].reason.as_ref().unwrap().contains("invalid value 'soon'"));
}

#[test]
fn waiting_for_all_nodes_is_named() {
    let mut alone = web();
    let votes = Votes { quorate: false, total: 1, expected: 2, highest_expected: 2, needed: 1 };
    alone.observed.votes = Some(votes);
    assert!(alone.lines()[0].ends_with("(wait_for_all), and has 1 of 2 votes."));
}

#[test]
fn a_recovery_that_never_ends_is_a_problem() {
    let not_survived = vec![NotSurvived { node: "n1".into(), resources: Vec::new() }];
    let observed = Observed { not_survived, ..Observed::default() };
    let cluster = Cluster { observed, resources: FENCE.into(), ..Cluster::default() };
    let line = "watch node_loss_not_survived:n1 If n1 fails, the recovery never ends.";
    assert!(cluster.lines().contains(&line.to_owned()), "{:?}", cluster.lines());
}

#[test]
fn the_start_time_of_a_problem_does_not_change() {
    let mut first_seen = FirstSeen::default();
    let mut since = |cluster: Cluster, now| {
        let mut found = cluster.problems();
        first_seen.stamp(&mut found, now);
        found.first().and_then(|problem| problem.since)
    };
    assert_eq!(since(web(), 10), None, "it began before the first list");
    assert_eq!(since(web().runs(1, "web"), 20), None);
    assert_eq!(since(web(), 30), Some(30));
    assert_eq!(since(web().failed_start(1, "web", ""), 40), Some(30));
}

#[test]
fn an_earlier_start_time_from_a_record_replaces_the_first_sighting() {
    let mut first_seen = FirstSeen::default();
    first_seen.stamp(&mut [], 10);
    for (recorded, expected) in [(None, 20), (Some(16), 16), (None, 16)] {
        let mut found = web().problems();
        found[0].since = recorded;
        first_seen.stamp(&mut found, 20);
        assert_eq!(found[0].since, Some(expected));
    }
}

#[test]
fn an_exit_reason_cannot_control_the_terminal() {
    let mut found = web().failed_start(1, "web", "").problems();
    found[0].reason = Some("a\x1b[2J\nact   b".into());
    let text = text(&found);
    assert!(!text.contains('\x1b') && !text.contains("\nact"), "{text}");
}

#[test]
fn a_large_cluster_is_summarized() {
    let found = |state| {
        let mut cib = xml::parse(&generate::big(16, 200, state)).unwrap();
        cib.set("dc-uuid", "2");
        problems(Some(&View::new(cib, NOW, None)), &Observed::default())
    };
    // The generator promotes no instance.
    let is_expected = |p: &Problem| matches!(p.kind, Kind::NotPromoted | Kind::FencingDisabled);
    assert!(found(State::Running).iter().all(is_expected));
    let starting = found(State::Start);
    assert!(starting.iter().all(|problem| problem.level != Level::Act));
    assert_eq!(starting.iter().map(|problem| problem.unavailable.len()).sum::<usize>(), 200);
}

#[test]
fn random_clusters_give_complete_sentences() {
    for seed in 0..150 {
        let mut cib = generate::realistic(&mut generate::Dice::new(seed));
        cib.set("dc-uuid", "1");
        for problem in problems(Some(&View::new(cib, NOW, None)), &Observed::default()) {
            assert!(problem.text.ends_with('.') && problem.help.ends_with('.'), "{problem:?}");
        }
    }
}

#[test]
fn survive_agrees_with_the_problems() {
    let survive = |cluster: &Cluster| {
        let input = Input { now: NOW, ..Default::default() };
        let baseline =
            forecast::survival::Baseline::new(&cluster.cib().into(), input, Default::default());
        let all = baseline.try_all(1, || false).unwrap();
        let lost = all.iter().flat_map(|it| &it.lost).map(|it| it.resource.to_string());
        (baseline.survives(&all), lost.collect::<Vec<_>>().join(" "))
    };
    for (hosts, survives, lost) in
        [("n1 n2 n3", true, ""), ("n1 n3", false, "web"), ("n1 n2", false, "")]
    {
        let list = meta("fence", "pcmk_host_list", hosts).replace("meta_", "instance_");
        let mut cluster = web().runs(2, "web");
        cluster.resources =
            primitive("web", "") + &FENCE.replace("/>", &format!(">{list}</primitive>"));
        assert_eq!(survive(&cluster), (survives, lost.into()), "{hosts}");
        assert!(survive(&cluster.option("stonith-enabled", "false")).0);
    }
    assert!(!survive(&(1..=3).fold(web(), |all, node| all.failed_start(node, "web", ""))).0);
    assert!(survive(&group(&meta("fs", "target-role", "Stopped")).runs(1, "ip")).0);
}

#[test]
fn repeated_crashes_need_action_until_they_are_old() {
    let crashed = |count: &str, ago: i64| {
        (web().runs(2, "web").did(2, "web", "monitor", 7, "no config"))
            .attribute(2, "fail-count-web#monitor_10000", count)
            .attribute(2, "last-failure-web#monitor_10000", &(NOW - ago).to_string())
    };
    let restarted = |count, ago| crashed(count, ago).did(2, "web", "stop", 0, "").runs(2, "web");
    for cluster in [crashed("3", 9), restarted("3", 9)] {
        assert_eq!(cluster.lines()[0], "act resource_failed:web web has failed 3 times on n2.");
        let text = text(&cluster.problems());
        assert!(text.contains("no config") && text.contains("migration-threshold"), "{text}");
    }
    for cluster in [restarted("2", 9), restarted("3", 86_400)] {
        assert_eq!(cluster.problems()[0].level, Level::Watch);
    }
}

#[test]
fn a_long_failure_timeout_needs_action_until_its_end() {
    let cluster = Cluster::new(primitive("web", &meta("web", "failure-timeout", "6min")));
    let cluster = (1..=3).fold(cluster, |all, node| all.failed_start(node, "web", ""));
    assert_eq!(cluster.problems()[0].level, Level::Act);
}

#[test]
fn a_failed_device_needs_a_cleanup_and_counts_once_it_has_fenced_the_node() {
    let mut cluster = (1..=3).fold(web().runs(1, "web"), |it, n| it.failed_start(n, "fence", ""));
    for (delegate, completed, expected) in [
        ("n1", NOW - 200, (Level::Act, Kind::NodeNotFenceable)),
        ("a human", NOW, (Level::Act, Kind::NodeNotFenceable)),
        ("n1", NOW, (Level::Watch, Kind::FenceDeviceDown)),
    ] {
        let (target, delegate) = ("n2".into(), Some(delegate.into()));
        cluster.observed.fencing =
            vec![FenceEvent { target, delegate, completed, ..FenceEvent::default() }];
        let found = cluster.problems();
        let of_node = found.iter().find(|it| it.subject == Subject::Node("n2".into())).unwrap();
        assert_eq!((of_node.level, of_node.kind), expected);
        assert_eq!(of_node.command.as_deref(), Some("crm resource cleanup fence"));
    }
}

#[test]
fn a_dc_that_has_left_the_ring_runs_nothing() {
    let resources = primitive("web", "") + &primitive("db", "");
    let mut cluster = Cluster::new(resources).runs(1, "web").runs(2, "db");
    cluster.observed.absent = vec!["n1".into()];
    let problem = &cluster.problems()[0];
    assert_eq!((problem.kind, problem.unavailable.join(" ")), (Kind::NoDc, "web".into()));
}

#[test]
fn packet_loss_of_a_member_needs_action_while_the_dc_is_lost() {
    for (absent, level) in [("n1", Level::Act), ("n2", Level::Watch), ("n1 n3", Level::Watch)] {
        let mut cluster = Cluster::new("");
        cluster.observed.absent = absent.split(' ').map(String::from).collect();
        cluster.observed.sick = vec![Verdict {
            place: health::Place { node: "n3".into(), peer: None, link: Some(0) },
            symptom: Symptom::Loss { per_mille: 735 },
            stalls: 0,
            state: SickState::Member,
        }];
        let lossy = cluster.problems().into_iter().find(|it| it.kind == Kind::LinkLossy);
        assert_eq!(lossy.unwrap().level, level, "{absent}");
    }
}

/// Lets `resource` be down since `age_s` seconds.
fn down_for(mut cluster: Cluster, resource: &str, age_s: i64) -> Cluster {
    let [since, last_event] = [age_s, 5].map(|it| crate::model::Time::from_s(NOW - it));
    cluster.observed.outages.push(Outage { resource: resource.into(), since, last_event });
    cluster
}

#[test]
fn an_outage_that_lasts_needs_action_although_the_cluster_keeps_trying() {
    let retrying = || web().failed_start(1, "web", "no database");
    let young = down_for(retrying(), "web", 119).problems().remove(0);
    assert_eq!((young.level, young.since), (Level::Wait, Some(NOW - 119)));

    let old = down_for(retrying(), "web", 120);
    assert_eq!(old.lines(), ["act resource_stopped:web web stays down."]);
    let problem = old.problems().remove(0);
    assert_eq!((problem.since, problem.reason.as_deref()), (Some(NOW - 120), Some("no database")));
    assert_eq!(problem.command.as_deref(), Some("quorate incident"));

    // All failures have just expired.
    assert_eq!(down_for(web(), "web", 600).lines(), old.lines());
    assert_eq!(down_for(web().runs(2, "web"), "web", 600).problems(), []);
}

#[test]
fn a_lasting_outage_keeps_its_id_while_the_other_members_of_its_group_restart() {
    for attempt in [group(""), group("").runs(1, "ip"), group("").runs(1, "ip").runs(1, "fs")] {
        let cluster = down_for(down_for(attempt, "ip", 3), "web", 300);
        assert_eq!(cluster.lines(), ["act resource_stopped:web g stays down."]);
    }
}

#[test]
fn a_lasting_outage_needs_action_whatever_the_recovery_waits_for() {
    let fencing = || Cluster { lost: Some(2), ..web().runs(2, "web") };
    assert_eq!(down_for(fencing(), "web", 10).problems()[0].level, Level::Wait);
    let problem = down_for(fencing(), "web", 200).problems().remove(0);
    assert_eq!((problem.level, &*problem.id), (Level::Act, "node_lost:n2"));
    assert!(!problem.help.contains("Nothing to do"), "{}", problem.help);
}

#[test]
fn a_clock_that_is_ahead_hides_no_lasting_outage() {
    let mut cluster = web();
    let [since, last_event] = [7000, 7200].map(|it| crate::model::Time::from_s(NOW + it));
    cluster.observed.outages.push(Outage { resource: "web".into(), since, last_event });
    assert_eq!(cluster.problems()[0].level, Level::Act);
}

/// The causes, the explanation and the advice of the problem that lists `id` as unavailable.
fn obstacle(cluster: &Cluster, id: &str) -> (Vec<Cause>, String) {
    let mut all = cluster.problems().into_iter();
    let problem = all.find(|it| it.unavailable.iter().any(|it| it == id)).unwrap();
    assert_eq!(problem.level, Level::Act);
    (problem.causes.clone(), text(&[problem]))
}

/// `web` has crashed on n1, and was stopped later.
fn once_failed(cluster: Cluster) -> Cluster {
    let cluster = cluster.did(1, "web", "monitor", 7, "").did(1, "web", "stop", 0, "");
    cluster.attribute(1, "fail-count-web#monitor_10000", "1")
}

fn standby(cluster: Cluster, node: usize) -> Cluster {
    cluster.attribute(node, "standby", "on")
}

#[test]
fn a_start_that_waits_for_a_probe_names_the_member_without_pacemaker() {
    let cluster = Cluster { pending: Some((3, "down")), ..once_failed(web()) };
    let (causes, said) = obstacle(&cluster, "web");
    assert_eq!(causes, [Cause::Probe("n3".into())]);
    assert!(said.contains("web waits for a probe on n3."), "{said}");
    assert!(said.contains("Run crm cluster start on n3. Only if the others keep quorum"), "{said}");
    assert!(!said.contains("clean") && !said.contains("failed"), "{said}");
}

#[test]
fn an_old_failure_is_not_given_as_the_cause() {
    let with_db = |constraint: &str| {
        let db = primitive("db", &meta("db", "target-role", "Stopped"));
        Cluster { constraints: constraint.into(), ..Cluster::new(primitive("web", "") + &db) }
    };
    let only_n3 = "<rsc_location id='l' rsc='web'><rule id='r' score='-INFINITY'><expression \
                   id='e' attribute='#uname' operation='ne' value='n3'/></rule></rsc_location>";
    let (n3, db) = (|| "n3".to_owned(), || Cause::Resource("db".into()));
    for (cluster, cause) in [
        (standby(with_db(only_n3), 3), Cause::Standby(n3())),
        (with_db(only_n3).attribute(3, "maintenance", "true"), Cause::Maintenance(n3())),
        (Cluster { offline: Some(3), ..with_db(only_n3) }, Cause::Offline(n3())),
        (with_db(&only_n3.replace("n3", "n9")), Cause::Configuration),
        (with_db("<rsc_order id='o1' first='db' then='web'/>"), db()),
        (with_db("<rsc_colocation id='c' rsc='web' with-rsc='db' score='INFINITY'/>"), db()),
    ] {
        let (causes, said) = obstacle(&once_failed(cluster), "web");
        assert_eq!(causes, [cause]);
        assert!(!said.contains("clean") && !said.contains("failed"), "{said}");
    }
}

#[test]
fn the_failure_that_bans_a_node_is_named_with_the_other_obstacles() {
    let cluster = once_failed(web().failed_start(2, "web", "no config"));
    let (_, said) = obstacle(&standby(standby(cluster, 1), 3), "web");
    let now = "after its start failed on n2. Standby keeps it off n1 and n3.";
    assert!(said.contains(now) && said.contains("crm resource cleanup web"), "{said}");
}

#[test]
fn a_missing_promotion_is_blamed_on_a_failure_only_if_that_bans_a_node() {
    let started = || (1..=2).fold(Cluster::new(promotable("db")), |c, node| c.runs(node, "db"));
    let recovered = started().did(3, "db", "monitor", 7, "").did(3, "db", "stop", 0, "");
    let (causes, said) = obstacle(&recovered.runs(3, "db"), "db");
    assert_eq!(causes, ["n1", "n2", "n3"].map(|it| Cause::PromotionScore(it.into())));
    assert!(!said.contains("clean"), "{said}");
    let (causes, said) = obstacle(&started().failed_start(3, "db", "x"), "db");
    assert_eq!(causes[0], Cause::Failure("n3".into()));
    assert!(said.contains("crm resource cleanup db"), "{said}");
}

#[test]
fn a_start_that_waits_for_fencing_belongs_to_the_lost_node_once_that_needs_action() {
    let mut cluster = Cluster { lost: Some(2), ..web() };
    let now = cluster.problems().remove(1).now.unwrap();
    assert!(now.ends_with("It waits for the fencing of n2."), "{now}");
    let failed =
        FenceEvent { target: "n2".into(), state: FenceState::Failed, ..FenceEvent::default() };
    cluster.observed.fencing = vec![failed.clone(), failed];
    assert_eq!(cluster.lines(), ["act node_lost:n2 n2 is lost. web is unavailable."]);
}

#[test]
fn a_failed_fencing_from_an_earlier_absence_is_not_counted() {
    let retrying = "Fencing n2 failed once; the cluster is retrying.";
    // The second and third case have a gap in the journal, and a fencer whose clock is behind.
    for (completed, failed_fencings, expected) in
        [(90, 0, "The cluster is fencing n2."), (110, 0, retrying), (90, 1, retrying)]
    {
        let mut cluster = Cluster { lost: Some(2), ..web() };
        let (target, reason) = ("n2".to_owned(), Some("no login".into()));
        let since = crate::model::Time::from_s(100);
        let node = target.clone();
        cluster.observed.lost =
            vec![LostNode { node, since, is_fenced: false, was_lost: true, failed_fencings }];
        let state = FenceState::Failed;
        cluster.observed.fencing =
            vec![FenceEvent { target, state, completed, reason, ..FenceEvent::default() }];
        let problem = cluster.problems().remove(0);
        assert_eq!(problem.now.as_deref(), Some(expected));
        assert_eq!(problem.reason.is_some(), expected == retrying);
    }
}

#[test]
fn a_fence_device_needs_a_cleanup_only_after_a_failure() {
    let fence = || Cluster { resources: FENCE.into(), ..Cluster::default() };
    let command = |cluster: Cluster| {
        let mut all = cluster.problems().into_iter();
        all.find(|it| it.kind == Kind::FenceDeviceDown).unwrap().command.unwrap()
    };
    assert_eq!(command((1..=3).fold(fence(), standby)), "crm node online n1");
    let failed = (1..=3).fold(fence(), |c, node| c.failed_start(node, "fence", "no login"));
    assert_eq!(command(failed), "crm resource cleanup fence");
}

#[test]
fn without_fencing_a_lost_node_is_only_offline() {
    for lock in ["false", "true"] {
        let cluster = web().option("stonith-enabled", "false").option("shutdown-lock", lock);
        let cluster = Cluster { failed: Some(3), ..standby(standby(cluster, 1), 2) };
        let (causes, said) = obstacle(&cluster, "web");
        assert_eq!(causes.last(), Some(&Cause::Offline("n3".into())), "{said}");
    }
}

#[test]
fn maintenance_is_not_to_be_ended_while_pacemaker_is_stopped_next_to_a_service() {
    let in_maintenance: [fn() -> Cluster; 3] = [
        || web().option("maintenance-mode", "true"),
        || web().attribute(2, "maintenance", "true"),
        || Cluster::new(primitive("web", &meta("web", "maintenance", "true"))),
    ];
    for make in in_maintenance {
        let running = || make().runs(2, "web");
        let advice = |cluster: Cluster| {
            let mut problems = cluster.problems().into_iter();
            let it = problems.find(|it| it.text.contains("in maintenance mode")).unwrap();
            (it.help.starts_with("First run crm cluster start on n2."), it.command.is_some())
        };
        assert_eq!(advice(running()), (false, true));
        assert_eq!(advice(Cluster { offline: Some(3), ..running() }), (false, true));
        assert_eq!(advice(Cluster { offline: Some(2), ..running() }), (true, false));
        assert_eq!(advice(Cluster { pending: Some((2, "down")), ..running() }), (true, false));
    }
}

//! Tests the problems of services that have parts, and the causes that the scheduler explains.

use std::sync::Arc;

use super::*;
use crate::readiness::{CheckResult, Host, Readiness, Report};

/// A group as `quorate service add` creates it.
fn service(name: &str) -> String {
    format!(
        "<group id='{name}'>{}{}<primitive id='{name}-nginx' class='systemd' type='nginx'/>\
         <primitive id='{name}-check' class='ocf' provider='quorate' type='HealthCheck'>{}\
         </primitive></group>",
        meta(name, "migration-threshold", "3"),
        primitive(&format!("{name}-ip"), ""),
        meta(&format!("{name}-check"), "container", &format!("{name}-nginx")),
    )
}

fn shop() -> Cluster {
    Cluster::new(service("shop"))
}

fn running(cluster: Cluster, node: usize) -> Cluster {
    ["shop-ip", "shop-nginx", "shop-check"].iter().fold(cluster, |it, id| it.runs(node, id))
}

fn pending(mut cluster: Cluster, node: usize, id: &str, task: &str) -> Cluster {
    let entry = format!(
        "id='{id}_pending' operation_key='{id}_{task}_0' operation='{task}' call-id='-1' \
         transition-key='1:1:0:x' rc-code='193' op-status='-1' interval='0' last-rc-change='{NOW}'"
    );
    cluster.history.push((node, id.into(), entry));
    cluster
}

fn only(cluster: &Cluster) -> Problem {
    let mut all = cluster.problems();
    assert_eq!(all.len(), 1, "{}", text(&all));
    all.remove(0)
}

#[test]
fn a_service_that_starts_nowhere_has_one_problem_in_its_owners_words() {
    for (part, clause) in [
        ("shop-nginx", "its unit nginx failed to start on n3"),
        ("shop-check", "its check failed after the start on n3"),
    ] {
        let problem = only(&(1..=3).fold(shop(), |it, n| it.failed_start(n, part, "port taken")));
        assert_eq!(problem.text, "shop cannot start on any node.");
        assert_eq!(problem.now.unwrap(), format!("The cluster stopped retrying after {clause}."));
        assert_eq!(problem.reason.as_deref(), Some("port taken"));
        assert!(problem.help.contains("`quorate service logs shop`"), "{}", problem.help);
        assert_eq!(problem.command.as_deref(), Some("quorate service retry shop"));
        assert_eq!(
            (problem.service.as_deref(), problem.services_down),
            (Some("shop"), vec!["shop".into()])
        );
        assert!(problem.unavailable.contains(&"shop-check".into()));
    }
}

#[test]
fn the_failures_of_several_parts_are_one_problem_that_names_the_latest() {
    let cluster = shop().failed_start(1, "shop-ip", "a").failed_start(2, "shop-nginx", "b");
    let problem = only(&running(cluster, 3));
    assert_eq!(problem.text, "shop runs, but its unit nginx failed to start on n2.");
    assert_eq!(problem.consequences, [(Kind::ResourceFailed, Subject::Resource("shop-ip".into()))]);
}

#[test]
fn repeated_failures_include_the_recovery() {
    let cluster = running(shop(), 1).did(1, "shop-nginx", "monitor", 7, "");
    let cluster = cluster.attribute(1, "fail-count-shop-nginx#monitor_10000", "3");
    let problem =
        only(&cluster.attribute(1, "last-failure-shop-nginx#monitor_10000", &NOW.to_string()));
    assert_eq!((problem.level, &*problem.id), (Level::Act, "resource_failed:shop-nginx"));
    assert_eq!(problem.services_down, ["shop"]);
    assert!(problem.now.unwrap().contains("The cluster is starting it on"));
}

#[test]
fn the_check_of_a_unit_that_waits_for_its_next_attempt_is_not_the_cause() {
    let expiry = meta("expiry", "failure-timeout", "200s") + "<primitive";
    let cluster = Cluster::new(service("shop").replacen("<primitive", &expiry, 1));
    let cluster = (1..=3).fold(cluster, |it, n| it.failed_start(n, "shop-nginx", "x"));
    let problem = only(&cluster.runs(1, "shop-ip"));
    assert_eq!(problem.text, "shop does not run: its unit nginx failed to start on n3.");
    assert_eq!(problem.command.as_deref(), Some("quorate service retry shop"));
}

#[test]
fn each_step_of_a_restart_is_a_recovery() {
    let failed = || {
        let cluster = running(shop(), 1).did(1, "shop-check", "monitor", 7, "no answer");
        cluster.attribute(1, "fail-count-shop-check#monitor_10000", "1")
    };
    let check_stopped = || failed().did(1, "shop-check", "stop", 0, "");
    let unit_stopped = || check_stopped().did(1, "shop-nginx", "stop", 0, "");
    for (step, cluster) in [
        failed(),
        pending(failed(), 1, "shop-check", "stop"),
        check_stopped(),
        pending(check_stopped(), 1, "shop-nginx", "stop"),
        unit_stopped(),
        pending(unit_stopped(), 1, "shop-nginx", "start"),
        pending(unit_stopped().runs(1, "shop-nginx"), 1, "shop-check", "start"),
    ]
    .iter()
    .enumerate()
    {
        let problem = only(cluster);
        let expected = (Level::Wait, "shop is recovering: its check failed on n1.");
        assert_eq!((problem.level, &*problem.text), expected, "step {step}");
    }
    let now = only(&pending(check_stopped(), 1, "shop-nginx", "stop")).now.unwrap();
    assert!(now.ends_with("That waits for the stop of its unit nginx on n1."), "{now}");
}

#[test]
fn a_resource_that_stops_for_a_restart_can_run() {
    let problem = only(&pending(web().runs(1, "web"), 1, "web", "stop"));
    assert_eq!((problem.level, &*problem.text), (Level::Wait, "web does not run yet."));
}

#[test]
fn the_headline_and_a_lost_node_count_services() {
    let two = || Cluster::new(service("shop") + &service("blog"));
    let parts =
        ["shop-nginx", "blog-nginx"].into_iter().flat_map(|id| (1..=3).map(move |n| (n, id)));
    let failed = parts.fold(two(), |it, (node, id)| it.failed_start(node, id, "x"));
    let expected = "shop cannot start on any node. 1 other service is unavailable.";
    assert_eq!(headline(&failed.problems()), expected);
    let lost = Cluster { lost: Some(2), ..running(shop(), 2) };
    assert_eq!(lost.lines(), ["wait node_lost:n2 n2 is lost. shop is unavailable."]);
}

#[test]
fn no_advice_for_a_service_names_crm() {
    let everywhere = |name, value| (1..=3).fold(shop(), |it, n| it.attribute(n, name, value));
    let crashes = running(shop(), 1).did(1, "shop-nginx", "monitor", 7, "");
    let crashes = crashes.attribute(1, "fail-count-shop-nginx#monitor_10000", "3");
    let unstoppable = running(shop(), 1).did(1, "shop-nginx", "stop", 1, "busy");
    for (cluster, expected) in [
        (everywhere("standby", "on"), "quorate undrain n1"),
        (everywhere("maintenance", "true"), "End the maintenance mode"),
        (
            Cluster { pending: Some((3, "down")), ..shop() },
            "shop waits until the cluster runs on n3.",
        ),
        (Cluster { offline: Some(3), ..standby(standby(shop(), 1), 2) }, "not online on n3"),
        (
            crashes.attribute(1, "last-failure-shop-nginx#monitor_10000", &NOW.to_string()),
            "shop has failed 3 times on n1.",
        ),
        (unstoppable.option("stonith-enabled", "false"), "Stop its unit nginx by hand"),
        (down_for(shop(), "shop-check", 200), "quorate service logs shop"),
    ] {
        let own = Vec::from_iter(cluster.problems().into_iter().filter(|it| it.service.is_some()));
        let said = text(&own);
        assert!(own.len() == 1 && said.contains(expected), "{said}");
        assert!(!said.contains("crm") && !said.contains("constraint"), "{said}");
    }
}

#[test]
fn a_rule_that_keeps_a_service_down_is_quoted() {
    for expression in [
        "<expression id='e' attribute='uplink' operation='not_defined'/>",
        "<date_expression id='e' operation='gt' start='2020-01-01'/>",
    ] {
        let constraints = format!(
            "<rsc_location id='needs' rsc='shop'><rule id='r' score='-INFINITY'>{expression}</rule></rsc_location>"
        );
        let problem = only(&Cluster { constraints, ..shop() });
        let now = problem.now.unwrap();
        assert!(now.starts_with("On n1, n2 and n3: ") && now.contains("constraint needs"), "{now}");
        assert!(problem.help.starts_with("Change that constraint"), "{}", problem.help);
    }
}

#[test]
fn red_health_is_named_also_next_to_another_cause() {
    let red = |nodes: &[usize]| {
        let cluster = shop().option("node-health-strategy", "migrate-on-red");
        nodes.iter().fold(cluster, |it, n| it.attribute(*n, "#health-disk", "red"))
    };
    let (_, said) = obstacle(&red(&[1, 2, 3]), "shop-ip");
    assert!(
        said.contains("health") && said.contains("unhealthy") && !said.contains("constraint"),
        "{said}"
    );
    let (_, said) = obstacle(&standby(red(&[2, 3]), 1), "shop-ip");
    assert!(
        said.contains("Standby keeps it off n1. On n2 and n3: ") && said.contains("health"),
        "{said}"
    );
}

#[test]
fn red_health_is_not_a_broken_fence_device() {
    let constraints = "<rsc_location id='l' rsc-pattern='.*'><rule id='r' score='-INFINITY'><expression \
                       id='e' attribute='#health-disk' operation='eq' value='red'/></rule></rsc_location>";
    let mut cib = Cluster { constraints: constraints.into(), ..web().runs(1, "web") }.cib();
    for node in cib.child_or_new("configuration").child_or_new("nodes").children_mut().skip(1) {
        let set = meta(&format!("h{}", node.id().unwrap()), "#health-disk", "red");
        node.push(xml::parse(&set.replace("meta_", "instance_")).unwrap());
    }
    let found = problems(Some(&View::new(cib, NOW, None)), &Observed::default());
    let help = &found.iter().find(|it| it.id == "node_not_fenceable:n1").unwrap().help;
    assert!(help.contains("n2 has #health-disk=red") && !help.contains("fence device"), "{help}");
}

#[test]
fn a_lost_ticket_is_a_problem_and_one_of_another_site_is_named() {
    let with = |state: &str| Cluster {
        constraints: "<rsc_ticket id='t' rsc='shop' ticket='site'/>".into(),
        tickets: format!("<ticket_state id='site' {state}/>"),
        ..shop()
    };
    let line = "watch ticket_lost:shop-ip shop does not run at this site:";
    let lost = with("granted='false' last-granted='1600000000'");
    assert_eq!(lost.lines(), [format!("{line} it has lost the ticket site.")]);
    let unused = with("granted='true' standby='true'");
    assert_eq!(unused.lines(), [format!("{line} the ticket site is in standby.")]);
    let elsewhere = with("granted='false'");
    assert_eq!(elsewhere.problems(), []);
    let view = View::new(elsewhere.cib(), NOW, None);
    assert_eq!(all_clear(&view, &plan_of(&view)), "No problems. This site has no ticket for shop.");
}

#[test]
fn more_promoted_instances_than_allowed_run_twice() {
    let promoted = |clone: String| {
        let promote = |it: Cluster, n| {
            it.runs(n, "db").did(n, "db", "promote", 0, "").attribute(n, "master-db", "5")
        };
        (1..=2).fold(Cluster::new(clone), promote)
    };
    let line = "wait multiple_active:db db is promoted on n1 and n2 at once.";
    assert_eq!(promoted(promotable("db")).lines(), [line]);
    let two = meta("two", "promoted-max", "2") + "<primitive";
    assert_eq!(promoted(promotable("db").replace("<primitive", &two)).problems(), []);
}

#[test]
fn a_double_run_after_a_fencing_may_mean_that_it_missed() {
    let mut cluster = web().runs(1, "web").runs(2, "web");
    assert!(!only(&cluster).help.contains("missed"));
    cluster.observed.fencing =
        vec![FenceEvent { target: "n2".into(), completed: NOW - 60, ..FenceEvent::default() }];
    assert!(only(&cluster).help.contains("n2 was fenced within the last hour. If its uptime"));
}

#[test]
fn a_clone_that_is_starting_does_not_wait_for_another_instance() {
    let clone = || Cluster::new(format!("<clone id='c'>{}</clone>", primitive("ping", "")));
    for (starts, stops) in [(1, 2), (2, 1)] {
        let cluster = pending(
            pending(clone().runs(stops, "ping"), stops, "ping", "stop"),
            starts,
            "ping",
            "start",
        );
        assert_eq!(
            only(&cluster).now.unwrap(),
            format!("The cluster is starting it on n{starts}.")
        );
    }
}

#[test]
fn a_role_that_cannot_read_the_dc_is_not_told_that_there_is_none() {
    let permissions = ["status", "nodes", "resources"]
        .map(|it| format!("<acl_permission id='p-{it}' kind='read' xpath='//{it}'/>"));
    let acls = format!(
        "<acls><acl_role id='r'>{}</acl_role><acl_target id='eve'><role id='r'/></acl_target></acls>",
        permissions.concat()
    );
    let seen = |cluster: Cluster| {
        let mut cib = cluster.option("enable-acl", "true").cib();
        cib.child_or_new("configuration").push(xml::parse(&acls).unwrap());
        let view = View::new(cib::acl::readable(&cib, "eve", &[]).unwrap(), NOW, None);
        texts(&problems(Some(&view), &Observed::default()))
    };
    let hidden = "Your role cannot read the whole state, so problems may be missing.";
    assert_eq!(seen(running(shop(), 1)), [hidden]);
    assert_eq!(seen(shop()), ["shop is unavailable. Your role cannot read why."]);
}

#[test]
fn an_agent_that_needs_no_monitor_gets_no_hint() {
    let hints = |agent: &str| {
        let cluster = Cluster::new(primitive("sap", "").replace("Dummy", agent));
        rules::Setup::new(&View::new(cluster.cib(), NOW, None)).hints().0.len()
    };
    assert_eq!((hints("SAPStartSrv"), hints("SAPInstance")), (0, 1));
}

/// The problems of the running service, after `edit` has changed each node's report.
fn with_reports(
    cib: xml::Element,
    votes: Option<Votes>,
    edit: impl Fn(&str, &mut Host),
) -> Vec<Problem> {
    let report = |node: &str| {
        let mut found = Host::default();
        found
            .resources
            .extend(["shop-ip", "shop-nginx", "shop-check"].map(|it| (it.into(), Vec::new())));
        edit(node, &mut found);
        (node.to_owned(), Report { at: NOW, found, ..Report::default() })
    };
    let late = Vec::from_iter(votes.map(|_| "n3".to_owned()));
    let readiness =
        Readiness { hosts: ["n1", "n2", "n3"].map(report).into(), late, ..Readiness::default() };
    let view = View { readiness: Arc::new(readiness), ..View::new(cib, NOW, None) };
    problems(Some(&view), &Observed { votes, ..Observed::default() })
}

#[test]
fn only_files_that_differ_lead_to_a_push() {
    let command = |digest: &str, notes: &[&str]| {
        let found = with_reports(running(shop(), 1).cib(), None, |node, host| {
            let (digest, notes) = if node == "n2" { (digest, notes) } else { ("a", &[][..]) };
            host.files.insert("shop-nginx".into(), [("/etc/nginx".into(), digest.into())].into());
            host.resources.insert(
                "shop-nginx".into(),
                notes.iter().map(|it| CheckResult::Fails.note(*it)).collect(),
            );
        });
        found[0].command.clone().unwrap()
    };
    assert_eq!(command("b", &[]), "quorate service push shop");
    assert_eq!(command("a", &["no user www"]), "quorate doctor");
}

#[test]
fn a_unit_is_not_unsafe_while_a_job_disables_it() {
    let is_unsafe = |task: &str| {
        let mut cib = running(shop(), 1).cib();
        let (id, state) = (cib::jobs::Kind::Units.id(), format!(r#"{{"tasks":[{task}]}}"#));
        let pair = xml::Element::new("nvpair").with("name", "state").with("value", state);
        cib::jobs::put(
            &mut cib,
            &id,
            Some(xml::Element::new(cib::jobs::RECORD).with("id", &id).with_child(pair)),
        );
        let found = with_reports(cib, None, |_, host| {
            host.resources
                .insert("shop-nginx".into(), vec![CheckResult::Risk.note("enabled at boot")]);
        });
        found.iter().any(|it| it.kind == Kind::ResourceUnsafe)
    };
    let task = r#"{"node":"n1","unit":"nginx","action":"disable","result":null}"#;
    assert!(!is_unsafe(task));
    for (old, new) in [("nginx", "other"), ("disable", "reload"), ("null", r#"{"Err":"no"}"#)] {
        assert!(is_unsafe(&task.replace(old, new)), "{new}");
    }
}

#[test]
fn without_quorum_the_checks_are_not_blamed() {
    let is_blamed = |total| {
        let found = with_reports(running(shop(), 1).cib(), votes(total), |_, _| ());
        found.iter().any(|it| it.kind == Kind::Readiness)
    };
    assert_eq!((is_blamed(3), is_blamed(1)), (true, false));
}

use std::time::Duration;

use admin::source::CibLocation;
use admin::stop_marks;
use cib::journal::Journal;
use cib::{CibVersion, merge};
use status::jobs;

use super::*;
use crate::fixture::{finished, load, proposed, running, settled, snapshot};
use crate::jobs::stops;
use crate::{Local, Op, propose};

const KEPT: &str = "primitive z ocf:t:Z\nproperty stonith-enabled=false";
const GROUP: &str = "primitive disk ocf:t:Disk\nprimitive db ocf:t:Db params password=x\n\
                     group g disk db meta target-role=Started";

fn cluster(text: &str) -> Element {
    running(&format!("{KEPT}\n{text}"))
}

/// `cib` with exactly this configuration.
fn only(cib: &Element, text: &str) -> Element {
    let proposal = proposed(cib, &format!("{KEPT}\n{text}"), true);
    merge::merge(&proposal.read, &proposal.wanted, cib).unwrap()
}

fn begun(cib: &Element, wanted: &Element) -> Element {
    let stops = stops::needed(cib, wanted, Time::now()).unwrap();
    let (job, mut marked) = Deletion::begin(&snapshot(cib), (stops, wanted), Force::Yes, 600);
    job.store(&mut marked);
    assert_eq!(cib::schema::validate(&marked), Ok(()));
    marked
}

fn next(cib: &Element, idle_s: Option<u64>) -> Step {
    let snapshot = ClusterSnapshot { idle_for: idle_s.map(Duration::from_secs), ..snapshot(cib) };
    Deletion::of(cib).unwrap().unwrap().next(&snapshot)
}

fn configuration(cib: &Element) -> String {
    jobs::without(cib).child("configuration").unwrap().to_pretty()
}

#[test]
fn each_kind_of_resource_stops_in_its_order_as_the_plan_says() {
    let ordered = "primitive a ocf:t:A\nprimitive b ocf:t:B\norder o Mandatory: a b";
    let mount = "primitive f ocf:heartbeat:Filesystem params device=/dev/x directory=/x fstype=xfs";
    for (old, new, actions) in [
        (GROUP, "", "stop db, stop disk"),
        (GROUP, "primitive db ocf:t:Db params password=x", "stop db, stop disk, start db"),
        (GROUP, &GROUP.replace(":Db", ":New"), "stop db, start db"),
        (&format!("{GROUP}\nclone c g meta clone-max=1"), "", "stop db, stop disk"),
        (ordered, "primitive b ocf:t:B", "stop b, stop a, start b"),
        ("primitive a systemd:cron", "primitive b systemd:cron", "stop a, start b"),
        (
            "primitive b ocf:t:B",
            &format!("primitive b ocf:t:B\n{mount}\norder o Mandatory: f b"),
            "stop b, start f, start b",
        ),
        (
            "primitive a ocf:t:A\nbundle u podman image=i replicas=1 network control-port=9 primitive a",
            "",
            "stop a, stop u-0, stop u-podman-0",
        ),
    ] {
        let cib = cluster(old);
        let wanted = only(&cib, new);
        let (end, done) = finished(&begun(&cib, &wanted));
        assert_eq!(done.join(", "), actions, "{old} to {new}");
        assert_eq!(configuration(&end), configuration(&wanted), "{old} to {new}");
        let steps = proposed(&cib, &format!("{KEPT}\n{new}"), true).plan.steps;
        let planned = Vec::from_iter(steps.iter().filter_map(|it| it.split(" on ").next()));
        assert_eq!(planned.join(", "), actions, "{old} to {new}");
    }
}

#[test]
fn a_stopped_resource_or_a_fence_device_is_deleted_at_once() {
    for text in [&GROUP.replace("Started", "Stopped"), "primitive f stonith:fence_x"] {
        let cib = cluster(text);
        assert_eq!(stops::needed(&cib, &only(&cib, ""), Time::now()).unwrap(), [""; 0]);
    }
    let starting = load(&cluster(""), GROUP);
    assert_eq!(
        stops::needed(&starting, &only(&starting, ""), Time::now()).unwrap(),
        ["db", "disk"]
    );
}

#[test]
fn what_the_cluster_cannot_stop_is_not_deleted() {
    let cib = cluster(&format!("{GROUP}\nprimitive user ocf:t:U\norder o Mandatory: g user"));
    let refusal = |cib: &Element| {
        let op = Op::Delete { objects: vec!["g".into()] };
        let plan = propose(&Local(CibLocation::local()), cib, vec![op], Force::Yes, &|| false);
        plan.err().map(|it| it.detail).unwrap_or_default()
    };
    assert_eq!(refusal(&load(&cib, "primitive z ocf:t:Z meta is-managed=false")), "");
    for change in [
        "property maintenance-mode=true",
        "rsc_defaults is-managed=false",
        "primitive user ocf:t:U meta is-managed=false",
    ] {
        assert!(refusal(&load(&cib, change)).contains("the cluster cannot"), "{change}");
    }
    assert!(refusal(&cib.clone().with("have-quorum", "0")).contains("no quorum"));
    assert!(refusal(&status::secrets::without_status(&cib)).contains("hide the status"));
}

#[test]
fn no_time_limit_deletes_a_resource_that_still_runs() {
    let old = cluster(GROUP);
    let cib = begun(&old, &only(&old, ""));
    let late = ClusterSnapshot { now: after(Time::now(), 99_999), ..snapshot(&cib) };
    assert!(matches!(Deletion::of(&cib).unwrap().unwrap().next(&late), Step::Wait(_)));
    assert!(jobs::summaries(&cib, late.now)[0].stuck);
}

#[test]
fn a_busy_cluster_delays_the_deletion_only_while_an_action_may_be_unrecorded() {
    let old = cluster(GROUP);
    let cib = settled(&begun(&old, &only(&old, "")), &[]);
    let waits = |cib: &Element, seconds| {
        let job = Deletion::of(cib).unwrap().unwrap();
        let now = after(job.0.stops.deadline, seconds);
        let snapshot =
            ClusterSnapshot { now: Time::from_s(now.s() - 600), idle_for: None, ..snapshot(cib) };
        matches!(job.next(&snapshot), Step::Wait(_))
    };
    assert_eq!([waits(&cib, 9), waits(&cib, 10)], [true, false]);
    assert!(waits(&load(&cib, "op_defaults record-pending=false"), 10));
}

#[test]
fn a_failed_stop_or_a_colleague_ends_the_job_without_the_change() {
    let old = cluster(GROUP);
    let cib = begun(&old, &only(&old, ""));
    let node = snapshot(&old).model.resource("db").unwrap().instances[0].node.clone();
    let failed = settled(&cib, &[&format!("db_stop_0@{node}=1")]);
    assert!(matches!(next(&failed, Some(4)), Step::Wait(_)));
    let edited = |name, value| {
        let mut session = crm_language::session::Session::new(settled(&cib, &[]));
        session.set_meta("db", name, value).unwrap();
        session.cib().clone()
    };
    for (cib, is_as_before) in
        [(failed, true), (edited("target-role", "Started"), true), (edited("priority", "7"), false)]
    {
        let Step::Change(_, end) = next(&cib, Some(5)) else { panic!("the job goes on") };
        assert!(!jobs::has_any(&end) && stop_marks::of(&end).is_empty());
        assert!(end.child("configuration").unwrap().find_id("db").is_some());
        assert_eq!(configuration(&end) == configuration(&old), is_as_before);
    }
    let other = "rsc_defaults priority=7";
    let end = finished(&load(&cib, other)).0;
    assert_eq!(configuration(&end), configuration(&load(&only(&old, ""), other)));
}

#[test]
fn an_undo_of_either_step_restores_the_resources_without_their_marks() {
    // The journal stores no passwords.
    let old = cluster(&GROUP.replace("password", "user"));
    let marked = begun(&old, &only(&old, "")).with("epoch", "2").with("update-client", "quorate");
    let end = finished(&marked).0.with("epoch", "3").with("update-client", "quorate@job");
    let mut journal = Journal::default();
    let undone = |journal: &Journal, now: &Element, epoch| {
        let version = CibVersion { epoch, ..CibVersion::default() };
        let mut copy = admin::source::Source::in_memory(now.clone().into());
        admin::undo::undo(&mut copy, journal, version, Force::Yes).unwrap();
        configuration(&copy.document().unwrap())
    };
    journal.record(&old, &marked);
    assert_eq!(undone(&journal, &marked, 2), configuration(&old));
    journal.record(&marked, &end);
    for epoch in [2, 3] {
        assert_eq!(undone(&journal, &end, epoch), configuration(&old));
    }
}

#[test]
fn an_export_has_no_marks() {
    let old = cluster(GROUP);
    let export = |cib: &Element| {
        crate::declared::export(cib, crate::declared::Format::Text, &Default::default())
    };
    assert_eq!(export(&begun(&old, &only(&old, ""))), export(&old));
}

#[test]
fn the_nodes_finish_a_restart_without_its_command() {
    let cib = cluster(GROUP);
    let parts = vec!["db".to_owned(), "disk".to_owned()];
    let (job, mut marked) = Deletion::begin(&snapshot(&cib), (parts, &cib), Force::No, 600);
    job.store_as(&mut marked, "root", Time::now());
    assert_eq!(job.summary(), "The start follows the stop of db and disk.");
    assert!(matches!(job.next(&snapshot(&marked)), Step::Wait(_)));
    let stopped = snapshot(&settled(&marked, &[]));
    assert!(stopped.model.resource("db").unwrap().instances.is_empty());
    let idle = ClusterSnapshot { idle_for: Some(Duration::from_secs(1)), ..stopped };
    let Step::Change(_, end) = job.next(&idle) else { panic!("the restart does not end") };
    assert_eq!(end.child("configuration"), cib.child("configuration"));
    assert!(!jobs::has_any(&end));
}

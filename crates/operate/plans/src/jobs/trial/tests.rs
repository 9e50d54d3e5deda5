use admin::review::Force;
use scheduler::simulate::{Injections, inject};
use status::jobs;

use super::*;
use crate::fixture::{finished, load, proposed, running, settled, snapshot};

const CLUSTER: &str = "primitive a ocf:t:A\nprimitive web ocf:t:Web params password=old\n\
                       primitive z ocf:t:Z";
/// The simulator does not restart a resource for its parameters, so the change also moves it.
const TYPO: &str = "primitive web ocf:t:Web params password=new\nlocation l web 100: n3";
const FAILING: [&str; 1] = ["web_start_0@n3=6"];

/// The old CIB, and the CIB right after the commit.
fn committed(change: &str) -> (Element, Element) {
    let old = running(CLUSTER);
    let new = on_trial(&old, change);
    assert!(Trial::of(&new).unwrap().unwrap().expected.len() >= 2);
    (old, new)
}

fn on_trial(old: &Element, change: &str) -> Element {
    let mut new = load(old, change);
    Trial::begin(&snapshot(old), &new, Limits::default()).unwrap().store(&mut new);
    new
}

fn job(cib: &Element) -> Trial {
    Trial::of(cib).unwrap().unwrap()
}

fn is_kept(cib: &Element) -> bool {
    changed(next(cib, 60)) == jobs::without(cib)
}

/// Records the result of an action, such as `web_stop_0@n2=1`.
fn with_result(cib: &Element, result: &str) -> Element {
    let input = status::model::build::input(cib, Time::now().s());
    let mut cib = std::sync::Arc::new(cib.clone());
    let state = scheduler::status(&cib, input);
    let injections = Injections { op_inject: vec![result.into()], ..Injections::default() };
    inject(&mut cib, &injections, &state, input.now);
    Element::clone(&cib)
}

fn with_attribute(cib: &Element, name: &str, value: &str) -> Element {
    let mut cib = cib.clone();
    for state in cib.child_or_new("status").children_mut() {
        let set = state.child_or_new("transient_attributes").child_or_new("instance_attributes");
        set.retain_children(|it| it.id() != Some(name));
        set.push(Element::new("nvpair").with("id", name).with("name", name).with("value", value));
    }
    cib
}

fn next(cib: &Element, idle_s: u64) -> Step {
    let mut snapshot = snapshot(cib);
    snapshot.now = after(snapshot.now, 100);
    snapshot.idle_for = snapshot.idle_for.map(|_| Duration::from_secs(idle_s));
    Trial::of(cib).unwrap().unwrap().next(&snapshot)
}

fn changed(step: Step) -> Element {
    let Step::Change(_, cib) = step else { panic!("{step:?}") };
    cib
}

#[test]
fn a_change_that_stops_a_service_is_reverted_with_its_password() {
    let (old, new) = committed(TYPO);
    assert!(matches!(next(&new, 9), Step::Wait(_)));
    let reverted = changed(next(&settled(&new, &FAILING), 1));
    assert_eq!(jobs::without(&reverted).child("configuration"), old.child("configuration"));
    let summary = Trial::of(&reverted).unwrap().unwrap().summary();
    assert!(summary.contains("web did not run. Its start failed"), "{summary}");
}

#[test]
fn a_revert_and_its_cleanup_do_not_wait_for_other_services() {
    let while_busy = |cib: &Element| {
        let (now, dc) = (after(Time::now(), 100), admin::idle::DcState::Busy);
        job(cib).next(&ClusterSnapshot { now, dc, idle_for: None, ..snapshot(cib) })
    };
    let new = committed(TYPO).1;
    assert!(matches!(while_busy(&new), Step::Wait(_)));
    assert!(matches!(while_busy(&settled(&new, &[])), Step::Wait(_)));
    let reverted = changed(while_busy(&settled(&new, &FAILING)));
    assert!(job(&reverted).is_reverted());
    assert!(matches!(while_busy(&reverted), Step::Change(cleanups, _) if cleanups.len() == 1));
    let unmanaged = load(&settled(&new, &[]), "rsc_defaults is-managed=false");
    let rejected = with_result(&unmanaged, "web_monitor_10000@n3=6");
    assert!(job(&changed(while_busy(&rejected))).is_reverted());
}

#[test]
fn a_good_change_and_a_planned_stop_are_kept() {
    for change in [TYPO, "location nowhere web rule -inf: defined #uname"] {
        let idle = settled(&committed(change).1, &[]);
        assert!(matches!(next(&idle, 4), Step::Wait(_)));
        assert_eq!(changed(next(&idle, 5)), jobs::without(&idle));
    }
}

#[test]
fn a_revert_keeps_later_changes() {
    let broken = settled(&committed(TYPO).1, &FAILING);
    let later = settled(&load(&broken, "rsc_defaults priority=7"), &FAILING);
    let reverted = jobs::without(&changed(next(&later, 1))).to_text();
    assert!(reverted.contains("\"old\"") && reverted.contains("priority"), "{reverted}");
    let later = settled(&load(&broken, &TYPO.replace("new", "third")), &FAILING);
    let late = ClusterSnapshot { now: after(Time::now(), 9999), ..snapshot(&later) };
    assert_eq!(changed(Trial::of(&later).unwrap().unwrap().next(&late)), jobs::without(&later));
}

#[test]
fn a_trial_whose_time_is_up_before_the_start_of_its_service_is_extended_once() {
    let late = |cib: &Element, seconds| {
        let (now, dc) = (after(Time::now(), seconds), admin::idle::DcState::Busy);
        changed(job(cib).next(&ClusterSnapshot { now, dc, idle_for: None, ..snapshot(cib) }))
    };
    let stopped = with_result(&committed(TYPO).1, "web_stop_0@n2=0");
    let extended = late(&stopped, 1000);
    assert!(!job(&extended).is_reverted());
    assert!(job(&late(&settled(&extended, &FAILING), 1100)).is_reverted());
    assert_eq!(late(&extended, 2000), jobs::without(&extended));
}

#[test]
fn a_partition_without_quorum_decides_nothing() {
    let alone = settled(&committed(TYPO).1, &FAILING).with("have-quorum", "0");
    let mut snapshot = snapshot(&alone);
    snapshot.now = after(snapshot.now, 9999);
    assert_eq!(
        Trial::of(&alone).unwrap().unwrap().next(&snapshot),
        Step::Wait("quorum and a DC".into())
    );
}

#[test]
fn a_trial_shows_its_objects_only_to_users_who_may_read_all() {
    for (rules, may_read) in [
        ("read xpath:/cib", true),
        ("write xpath:/cib/configuration", true),
        ("deny xpath:\"//nvpair[@name='password']\" read xpath:/cib", false),
        ("deny xpath:\"//nvpair[@value='old']\" write xpath:/cib", false),
        ("read xpath://alerts//nvpair", false),
    ] {
        let cib = load(&committed(TYPO).1, &format!("role r {rules}\nacl_target ann r"));
        let shown = cib::acl::readable(&cib, "ann", &[]).unwrap();
        assert_eq!(shown.to_text().contains("&quot;old"), may_read, "{rules}");
        assert_eq!(Trial::of(&shown).is_ok(), may_read, "{rules}");
    }
}

#[test]
fn unrelated_events_do_not_revert_a_change() {
    for change in ["property batch-limit=7", TYPO] {
        let idle = settled(&committed(change).1, &[]);
        let banned = settled(&load(&idle, "location no a rule -inf: defined #uname"), &[]);
        let failed = settled(&with_result(&idle, "a_start_0@n1=6"), &[]);
        for cib in [banned, failed] {
            assert!(Judge::new(&job(&cib), &snapshot(&cib)).has_lost());
            assert!(is_kept(&cib), "{change}");
        }
    }
}

#[test]
fn only_the_failures_of_the_change_are_cleared_and_a_lost_request_is_repeated() {
    let broken = settled(&with_result(&committed(TYPO).1, "a_start_0@n1=6"), &FAILING);
    let mut cib = settled(&changed(next(&broken, 1)), &[]);
    assert_eq!(job(&cib).lost.len(), 1);
    let next = |cib: &Element| {
        job(cib).next(&ClusterSnapshot { now: after(job(cib).deadline, 1), ..snapshot(cib) })
    };
    for _ in 0..CLEANUPS_MAX {
        let Step::Change(requests, changed) = next(&cib) else { panic!("no cleanup") };
        let (resource, node) = (Some("web".into()), Some("n3".into()));
        assert_eq!(requests, [Effect::Cleanup { resource, node }]);
        cib = changed;
        let again = with_result(&cib, FAILING[0]);
        assert_eq!(job(&again).uncleared(&snapshot(&again)), []);
    }
    assert_eq!(changed(next(&cib)), jobs::without(&cib));
}

#[test]
fn a_failed_stop_or_a_start_that_hangs_reverts_at_once() {
    let busy = |cib: &Element| job(cib).next(&ClusterSnapshot { idle_for: None, ..snapshot(cib) });
    let new = settled(&committed(TYPO).1, &[]);
    assert!(job(&changed(busy(&with_result(&new, "web_stop_0@n3=1")))).is_reverted());
    let mut failed = with_result(&new, "web_start_0@n3=1");
    assert!(matches!(busy(&failed), Step::Wait(_)));
    failed.for_each_mut(&mut |it| {
        if it.get("rc-code") == Some("1") {
            it.set("op-status", "2");
        }
    });
    assert!(job(&changed(busy(&failed))).is_reverted());
}

#[test]
fn a_promotion_gets_its_time() {
    let cluster = running("primitive db ocf:t:Db\nclone ha db meta promotable=true");
    let old = settled(&with_attribute(&cluster, "master-db", "5"), &[]);
    let new = on_trial(&old, "primitive db ocf:t:Db params log=b");
    let waiting = settled(&with_attribute(&new, "master-db", "-INFINITY"), &[]);
    assert_eq!(next(&waiting, 29), Step::Wait("the agent of db to allow a promotion".into()));
    assert!(job(&changed(next(&waiting, 30))).is_reverted());
    let promoted = settled(&new, &[]);
    let without = |node| settled(&with_result(&promoted, &format!("db_start_0@{node}=1")), &[]);
    assert_eq!(["n1", "n2", "n3"].map(|it| is_kept(&without(it))), [true, false, false]);
}

#[test]
fn a_change_that_stops_a_service_through_another_resource_is_reverted() {
    let cluster = running(&format!("{CLUSTER}\nlocation l web rule -inf: ping eq 0"));
    let new = on_trial(&with_attribute(&cluster, "ping", "1"), "primitive a ocf:t:A params to=x");
    let unreachable = settled(&with_attribute(&new, "ping", "0"), &[]);
    let new = committed("primitive fs ocf:t:Fs\ncolocation c inf: web fs\nlocation l fs inf: n2").1;
    for cib in [unreachable, settled(&new, &["fs_start_0@n2=6"])] {
        assert_eq!(job(&changed(next(&cib, 5))).lost[0].resource, "web");
    }
}

#[test]
fn a_revert_does_not_stop_more_services_than_it_starts() {
    let pins = |node| format!("location pins {{ a z }} rule -inf: #uname ne {node}");
    let old = running(&format!("{CLUSTER}\n{}", pins("n1")));
    let broken = settled(&on_trial(&old, &format!("{TYPO}\n{}", pins("n2"))), &FAILING);
    assert!(!is_kept(&broken));
    assert!(is_kept(&settled(&load(&broken, "node n1 attributes standby=on"), &FAILING)));
}

#[test]
fn a_correction_replaces_the_trial_and_reverts_to_the_last_good_configuration() {
    let (old, new) = committed(TYPO);
    let broken = settled(&new, &FAILING);
    let unrelated = load(&broken, "property batch-limit=7");
    assert!(Trial::begin(&snapshot(&broken), &unrelated, Limits::default()).is_err());
    let corrected = settled(&on_trial(&broken, &TYPO.replace("new", "third")), &[]);
    let (trial, idle) =
        (job(&corrected), ClusterSnapshot { idle_for: Some(QUIET), ..snapshot(&corrected) });
    assert_eq!(trial.expected, job(&new).expected);
    let Step::Change(requests, cib) = trial.next(&idle) else { panic!("no cleanup") };
    assert!(requests.len() == 1 && !job(&cib).is_reverted());
    let reverted = jobs::without(&changed(trial.cancel(&idle)));
    assert_eq!(reverted.child("configuration"), old.child("configuration"));
}

#[test]
fn a_correction_in_maintenance_still_expects_the_service() {
    let new = committed(TYPO).1;
    let frozen = load(&settled(&new, &FAILING), "property maintenance-mode=true");
    let corrected = on_trial(&frozen, &TYPO.replace("new", "third"));
    assert_eq!(job(&corrected).expected, job(&new).expected);
}

#[test]
fn the_default_settle_time_covers_the_monitors_of_the_affected_services() {
    let old = running("primitive a ocf:t:A op monitor interval=60s\nprimitive b ocf:t:B");
    let of = |change| job(&on_trial(&old, change)).limits.settle_s;
    assert_eq!(of("primitive b ocf:t:B op monitor interval=10s"), 12);
    assert_eq!(of("property batch-limit=7"), 5);
}

#[test]
fn a_trial_of_release_0_3_is_finished() {
    let mut broken = settled(&committed(TYPO).1, &FAILING);
    let mut stored = serde_json::to_value(job(&broken)).unwrap();
    let released =
        ["stage", "limits", "deadline", "expected", "failures", "before", "after", "lost"];
    stored.as_object_mut().unwrap().retain(|name, _| released.contains(&name.as_str()));
    assert_eq!(stored.as_object().unwrap().len(), released.len());
    serde_json::from_value::<Trial>(stored).unwrap().store(&mut broken);
    assert_eq!(job(&changed(next(&broken, 1))).lost[0].resource, "web");
}

#[test]
fn a_new_agent_or_parameter_restarts_a_service_once() {
    let mut old = running(CLUSTER);
    old.for_each_mut(&mut |it| {
        if it.id() == Some("web_last_0") {
            it.set("op-force-restart", " password ");
            it.set("op-restart-digest", "old");
        }
    });
    for change in ["primitive web ocf:t:Other", "primitive web ocf:t:Web params password=new"] {
        let end = crate::prediction::settled(load(&old, change), &[], Time::now());
        let starts = end.executed.iter().filter(|it| it.task == "start");
        assert_eq!((end.stable, starts.count()), (true, 1), "{change}");
    }
}

#[test]
fn a_service_that_is_moving_at_the_commit_is_judged() {
    let moving = with_result(&running(CLUSTER), "web_stop_0@n2=0");
    assert_eq!(Count::of(snapshot(&moving).model.resource("web").unwrap()).running, 0);
    assert!(job(&on_trial(&moving, TYPO)).expected.iter().any(|it| it.resource == "web"));
}

const GROUP: &str = "primitive disk ocf:t:Disk\nprimitive db ocf:t:Db\ngroup g disk db";

fn first_write(old: &Element, wanted: &Element) -> Element {
    let trial = Trial::begin(&snapshot(old), wanted, Limits::default()).unwrap();
    trial.first_write(&snapshot(old), (wanted, &[]), Force::No, "root").unwrap()
}

fn pruned(cib: &Element) -> Element {
    let proposal = proposed(cib, &format!("{CLUSTER}\nproperty stonith-enabled=false"), true);
    merge::merge(&proposal.read, &proposal.wanted, cib).unwrap()
}

#[test]
fn a_revert_stops_new_resources_in_their_order_and_repairs_the_others_at_once() {
    let (old, new) = committed(&format!("{TYPO}\n{GROUP}"));
    let reverting = changed(next(&settled(&new, &FAILING), 1));
    let [was, is] = [&old, &reverting].map(|it| it.child("configuration").unwrap());
    assert!(is.find_id("db").is_some());
    assert_eq!(is.find_id("web"), was.find_id("web"));
    let (end, actions) = finished(&reverting);
    assert_eq!(actions[..2], ["stop db", "stop disk"]);
    assert_eq!(end.child("configuration"), Some(was));
}

#[test]
fn a_revert_waits_for_a_resource_that_cannot_stop() {
    let new = settled(&committed(GROUP).1, &[]);
    let reverting = changed(job(&new).cancel(&snapshot(&new)));
    let blocked = settled(&load(&reverting, "property maintenance-mode=true"), &[]);
    let idle_for = Some(Duration::from_secs(5));
    let late = ClusterSnapshot { now: after(Time::now(), 9999), idle_for, ..snapshot(&blocked) };
    assert!(matches!(job(&blocked).next(&late), Step::Wait(_)));
    assert!(job(&blocked).obstacle(&late).unwrap().contains("cannot stop"));
}

#[test]
fn without_fencing_only_a_failed_stop_does_not_delay_a_revert() {
    let new = settled(&committed(GROUP).1, &[]);
    let reverting = changed(job(&new).cancel(&snapshot(&new)));
    let node = snapshot(&new).model.resource("db").unwrap().instances[0].node.clone();
    let waits = |id| {
        let failed = settled(&reverting, &[&format!("{id}_stop_0@{node}=1")]);
        matches!(next(&failed, 5), Step::Wait(_))
    };
    // `disk` still runs under a failed `db`.
    assert_eq!(["db", "disk"].map(waits), [true, false]);
}

#[test]
fn a_change_on_trial_follows_its_stops_and_its_revert_starts_the_resources() {
    let old = running(&format!("{CLUSTER}\n{GROUP}"));
    let preparing = first_write(&old, &pruned(&old));
    assert_eq!(changed(job(&preparing).cancel(&snapshot(&preparing))), old);
    let (end, actions) = finished(&preparing);
    assert_eq!(actions, ["stop db", "stop disk"]);
    assert_eq!(end.child("configuration"), pruned(&old).child("configuration"));
    let checking = changed(next(&settled(&preparing, &[]), 1));
    let (end, actions) = finished(&changed(job(&checking).cancel(&snapshot(&checking))));
    assert_eq!(actions, ["start disk", "start db"]);
    assert_eq!(end.child("configuration"), old.child("configuration"));
}

#[test]
fn an_abandoned_correction_leaves_the_first_change_on_trial() {
    let first = settled(&committed(GROUP).1, &[]);
    let second = first_write(&first, &pruned(&first));
    assert!(Trial::begin(&snapshot(&second), &load(&second, TYPO), Limits::default()).is_err());
    assert_eq!(job(&changed(job(&second).cancel(&snapshot(&second)))), job(&first));
}

#[test]
fn release_0_4_reads_no_stage_that_it_would_cut_short() {
    #[derive(Deserialize)]
    enum Released {
        Checking,
        Reverted,
        Cleared,
    }
    let stored = |cib: &Element| serde_json::to_value(job(cib)).unwrap();
    let is_read = |cib: &Element| Released::deserialize(&stored(cib)["stage"]).is_ok();
    let checking = settled(&committed(GROUP).1, &[]);
    // It stops these before a revert of its own.
    assert!(is_read(&checking) && stored(&checking)["added"] == serde_json::json!(["db", "disk"]));
    assert!(!is_read(&changed(job(&checking).cancel(&snapshot(&checking)))));
    assert!(!is_read(&first_write(&checking, &pruned(&checking))));
}

#[test]
fn a_revert_of_release_0_4_is_finished() {
    let (old, new) = committed(GROUP);
    let mut cib = settled(&new, &[]);
    let trial = Trial { stopping: true, ..job(&cib) };
    trial.disable_added(&mut cib);
    trial.store(&mut cib);
    let (end, actions) = finished(&cib);
    assert_eq!(actions, ["stop db", "stop disk"]);
    assert_eq!(end.child("configuration"), old.child("configuration"));
}

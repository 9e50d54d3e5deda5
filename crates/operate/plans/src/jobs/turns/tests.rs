use std::time::Duration;

use forecast::Voters;
use status::jobs::Job;
use status::jobs::turn::{Holder, Process, Stage, Turn};
use status::model::{Level, Time};
use status::problems::{Observed, Votes};
use status::readings::Member;
use xml::Element;

use super::*;
use crate::fixture::{load, running, settled, snapshot};
use crate::jobs::Step;
use crate::{ClusterSnapshot, staying};

const DATABASE: &str = "primitive db ocf:t:Db\nclone db-ha db meta promotable=true\n\
    node n1 attributes master-db=100\nnode n2 attributes master-db=10";
const WEB: &str = "primitive a ocf:t:A\nlocation home a 9: n1\nlocation never a -inf: n3";
const PINNED: &str = "primitive a ocf:t:A\nlocation l a rule -inf: #uname ne n1";

fn command(pid: u32, reboots: bool) -> Holder {
    Holder::Command { process: Process { pid, ..Process::default() }, reboots }
}

fn request(node: &str, holder: Holder) -> Request {
    let (node, owner) = (node.into(), "root on n1".into());
    Request { node, holder, owner, timeout_s: 3600, is_forced: false }
}

fn on(node: &str) -> DecidingHost {
    DecidingHost { node: node.into(), ..DecidingHost::default() }
}

fn abandoned(node: &str) -> DecidingHost {
    DecidingHost { is_command_gone: true, ..on(node) }
}

fn turn(cib: &Element) -> Turn {
    Turn::of(cib).unwrap().unwrap()
}

fn changed(cib: &Element, here: &DecidingHost) -> Option<Element> {
    let now = Time::from_s(turn(cib).stage_since.s().max(Time::now().s()) + 3);
    let snapshot = ClusterSnapshot {
        now,
        idle_for: snapshot(cib).idle_for.map(|_| Duration::from_secs(2)),
        ..snapshot(cib)
    };
    match next(&turn(cib), &snapshot, here) {
        Step::Change(_, cib) => Some(cib),
        Step::Wait(_) => None,
    }
}

fn taken(cib: &Element, node: &str, holder: Holder) -> Element {
    take(&snapshot(cib), &request(node, holder)).unwrap()
}

fn drained(cib: &Element, node: &str, holder: Holder) -> Element {
    changed(&settled(&taken(cib, node, holder), &[]), &on("n3")).unwrap()
}

fn reported(cib: &Element, failure: Option<&str>) -> Element {
    report(&turn(cib), &snapshot(cib), failure).unwrap()
}

fn late(cib: &Element) -> Element {
    let mut late = cib.clone();
    Turn { stage_since: Time::from_s(1), ..turn(cib) }.store(&mut late);
    late
}

/// What n1 does, and whether it is in standby.
#[track_caller]
fn assert_state(cib: &Element, activity: &str, is_in_standby: bool) {
    assert!(turn(cib).activity().contains(activity), "{:?}", turn(cib));
    assert_eq!(standby::is_on(&snapshot(cib), "n1"), is_in_standby);
}

fn without_nodes(cib: &Element, names: &[&str]) -> Element {
    let mut rest = cib.clone();
    let is_named = |it: &Element| it.get("uname").is_some_and(|it| names.contains(&it));
    rest.for_each_mut(&mut |parent| parent.retain_children(|it| !is_named(it)));
    rest
}

#[test]
fn a_node_waits_while_the_cluster_needs_it() {
    let of = |text: &str| obstacle(&snapshot(&running(text)), "n1").map(|it| it.reason);
    assert_eq!(of(DATABASE), None);
    assert_eq!(
        of(&DATABASE.replace("n2 attributes master-db=10", "n2")).unwrap(),
        "No other node can promote db."
    );
    assert_eq!(of(PINNED).unwrap(), "No other node can run a.");
    assert_eq!(of("node n2 attributes standby=on").unwrap(), "n2 is in standby.");
    let votes = Votes { quorate: true, total: 4, expected: 4, highest_expected: 4, needed: 3 };
    let members =
        [1, 2, 3].map(|id| Member { id, name: format!("n{id}"), votes: 1 + u32::from(id == 1) });
    let observed = Observed { votes: Some(votes), ..Observed::default() };
    let voters = Voters::new(&observed, &members, Default::default());
    let weighted = ClusterSnapshot::new(running(""), voters, &Default::default());
    let weighted = ClusterSnapshot { idle_for: Some(Duration::ZERO), ..weighted };
    assert_eq!(obstacle(&weighted, "n2"), None);
    assert!(obstacle(&weighted, "n1").unwrap().reason.contains("quorum"));
    for absence in [Absence::Restart, Absence::Removal] {
        assert!(matches!(take_for_job(&weighted, "n1", "j", absence), Err(TurnRefusal::Needed(_))));
        assert!(take_for_job(&weighted, "n2", "j", absence).is_ok());
    }
}

#[test]
fn the_promoted_node_goes_last_and_only_one_has_the_turn() {
    let idle = snapshot(&running(DATABASE));
    assert!(delay(&idle, "n1") > delay(&idle, "n2"));
    let second =
        take(&snapshot(&taken(&idle.cib, "n2", Holder::Hand)), &request("n3", Holder::Hand));
    assert!(second.unwrap_err().detail.contains("n2 has the turn"));
}

#[test]
fn taking_the_last_replica_is_a_warning() {
    assert!(warnings(&snapshot(&running(DATABASE)), "n2").is_empty());
    let two = running(&format!("{DATABASE}\nlocation l db-ha -inf: n3"));
    assert_eq!(warnings(&snapshot(&two), "n2"), ["db has no replica until n2 is back."]);
}

#[test]
fn the_turn_ends_after_the_reboot_when_the_replicas_are_back() {
    let done = reported(&drained(&running(DATABASE), "n2", command(1, true)), None);
    let out = changed(&done, &on("n2")).unwrap();
    let booted = |node| DecidingHost { boot: "new".into(), ..abandoned(node) };
    assert_eq!(changed(&out, &abandoned("n2")), None);
    assert_eq!(changed(&out, &booted("n3")), None);
    let returning = changed(&out, &booted("n2")).unwrap();
    assert_eq!(changed(&returning, &on("n1")), None);
    assert_eq!(changed(&settled(&returning, &["db_start_0@n2=1"]), &on("n1")), None);
    let behind = settled(&load(&returning, "node n2 attributes master-db=-1"), &[]);
    assert_eq!(changed(&behind, &on("n1")), None);
    assert_eq!(Turn::of(&changed(&settled(&returning, &[]), &on("n1")).unwrap()), Ok(None));
}

#[test]
fn a_fence_device_that_the_drain_stops_does_not_prevent_the_reboot() {
    let device = "primitive fN stonith:fence_x params pcmk_host_list=nN\nlocation lN fN -inf: nN\n";
    let text =
        ["1", "2"].map(|n| device.replace('N', n)).concat() + "property stonith-enabled=true";
    let pair = settled(&load(&without_nodes(&running(""), &["n3"]), &text), &[]);
    let done = reported(&drained(&pair, "n1", command(1, true)), None);
    assert_state(&changed(&done, &on("n1")).unwrap(), "it reboots", true);
    let broken = settled(&load(&done, "location off f1 -inf: n2"), &[]);
    assert_eq!(changed(&broken, &on("n1")), None);
    assert_state(&changed(&late(&broken), &on("n2")).unwrap(), "could not reboot", false);
}

#[test]
fn idle_time_from_before_a_stage_does_not_count() {
    let back =
        undrain(&snapshot(&drained(&running(WEB), "n2", Holder::Hand)), "n2", false).unwrap();
    let (now, idle_for) = (turn(&back).stage_since, Some(Duration::from_secs(60)));
    let step = next(&turn(&back), &ClusterSnapshot { now, idle_for, ..snapshot(&back) }, &on("n1"));
    assert!(matches!(step, Step::Wait(_)));
}

#[test]
fn a_node_that_does_not_return_is_a_problem() {
    let done = reported(&drained(&running(DATABASE), "n2", command(1, true)), None);
    let out = changed(&done, &on("n2")).unwrap();
    assert_eq!(snapshot(&out).model.problems[0].id, "planned_work:n2");
    let worst = &snapshot(&late(&out)).model.problems[0];
    assert_eq!((&*worst.id, worst.level), ("planned_work_stuck:n2", Level::Act));
}

#[test]
fn any_node_ends_a_drain_whose_service_does_not_start_elsewhere() {
    let failed = settled(&taken(&running(WEB), "n1", Holder::Hand), &["a_start_0@n2=1"]);
    assert_state(&changed(&failed, &on("n3")).unwrap(), "a did not run on another", false);
}

#[test]
fn a_drain_ends_with_its_standby_or_its_node() {
    let out = drained(&running(WEB), "n1", Holder::Hand);
    let online = load(&out, "node n1 attributes standby=off");
    assert_eq!(turn(&changed(&online, &on("n3")).unwrap()).stage, Stage::Returning);
    let removed = without_nodes(&drained(&running(WEB), "n2", Holder::Hand), &["n2"]);
    assert_eq!(Turn::of(&changed(&removed, &on("n3")).unwrap()), Ok(None));
}

#[test]
fn work_in_progress_keeps_its_turn() {
    let waits =
        |cib, holder| matches!(ask(&snapshot(cib), &request("n1", holder)), Ok(Answer::Wait(_)));
    let by_hand = drained(&running(WEB), "n1", Holder::Hand);
    assert!(waits(&by_hand, command(2, false)));
    assert_eq!(taken(&by_hand, "n1", Holder::Hand), by_hand);
    let working = drained(&running(WEB), "n1", command(1, false));
    assert!(waits(&working, command(2, false)) && waits(&working, Holder::Hand));
    assert!(undrain(&snapshot(&working), "n1", false).unwrap_err().more.needs_force);
    assert!(cancel(&turn(&working), &snapshot(&working), false).unwrap_err().more.needs_force);
    assert_state(&undrain(&snapshot(&working), "n1", true).unwrap(), "not healthy yet", false);
}

#[test]
fn an_interrupted_command_leaves_the_standby_only_if_its_work_is_half_done() {
    let after = |cib: &Element| changed(cib, &abandoned("n1")).unwrap();
    assert_state(&after(&taken(&running(WEB), "n1", command(1, true))), "not healthy yet", false);
    let working = drained(&running(WEB), "n1", command(1, true));
    assert_eq!(changed(&working, &abandoned("n2")), None);
    assert_state(&after(&working), "interrupted", true);
    assert_state(&after(&reported(&working, None)), "before the reboot", false);
    let Ok(Answer::Take(again)) =
        ask(&snapshot(&after(&working)), &request("n1", command(2, true)))
    else {
        panic!("the command cannot be repeated")
    };
    assert_state(&after(&again), "interrupted", true);
}

#[test]
fn a_service_returns_to_a_node_on_which_no_work_is_in_progress() {
    let alone = |cib: &Element| {
        changed(&settled(&load(cib, "node n2 attributes standby=on"), &[]), &on("n3"))
    };
    let working = drained(&running(WEB), "n1", command(1, true));
    assert_eq!(alone(&late(&working)), None);
    assert_eq!(alone(&drained(&running(WEB), "n1", Holder::Hand)), None);
    let failed = reported(&working, Some("apt has failed"));
    assert_eq!(changed(&failed, &on("n3")), None);
    assert_state(&alone(&failed).unwrap(), "apt has failed; it is online again for a", false);
    assert_state(&alone(&reported(&working, None)).unwrap(), "no other node could run a", false);
}

#[test]
fn services_do_not_move_back_for_balance() {
    let idle = running("primitive a ocf:t:A\nprimitive b ocf:t:B\nprimitive c ocf:t:C");
    let out = drained(&idle, "n1", Holder::Hand);
    let back = undrain(&snapshot(&out), "n1", false).unwrap();
    assert_eq!(staying::moves(&back, Time::now()), []);
    assert_eq!(notes(&snapshot(&out), &back), [""; 0]);
    // Without the default that the drain has added, the return adds it.
    let mut bare = out.clone();
    bare.child_or_new("configuration").retain_children(|it| it.name() != "rsc_defaults");
    let back = undrain(&snapshot(&bare), "n1", false).unwrap();
    assert_eq!(staying::moves(&back, Time::now()), []);
    assert_eq!(notes(&snapshot(&bare), &back), [staying::NOTE]);
    let with_roles = drained(&load(&idle, "property enable-acl=true"), "n1", Holder::Hand);
    assert_eq!(with_roles.at(&["configuration", "rsc_defaults"]), None);
    let preferred = load(&out, "location l a 100: n1");
    let notes = notes(&snapshot(&preferred), &undrain(&snapshot(&preferred), "n1", false).unwrap());
    assert!(notes.iter().any(|it| it.starts_with("a moves to n1")), "{notes:?}");
}

#[test]
fn an_unreadable_turn_is_reported_and_not_free() {
    let drained = drained(&running(DATABASE), "n3", Holder::Hand);
    let later = snapshot(&xml::parse(&drained.to_text().replace("Drained", "Unknown")).unwrap());
    let why = obstacle(&later, "n1").unwrap().reason;
    assert!(why.starts_with("Cannot read the job quorate-job-turn"), "{why}");
    assert_eq!(take(&later, &request("n1", Holder::Hand)).unwrap_err().detail, why);
    assert_eq!(undrain(&later, "n3", false).unwrap_err().detail, why);
    assert!(matches!(restart(&later.cib, "n1"), Err(TurnRefusal::Needed(_))));
}

fn restart(cib: &Element, node: &str) -> Result<Element, TurnRefusal> {
    take_for_job(&snapshot(cib), node, "j", Absence::Restart)
}

#[test]
fn a_job_restarts_one_node_at_a_time() {
    let first = restart(&running(DATABASE), "n1").unwrap();
    assert_state(&first, "restart", false);
    assert_eq!(restart(&first, "n1").as_ref(), Ok(&first));
    assert_eq!(changed(&first, &abandoned("n1")), None);
    assert_eq!(end_for_job(&snapshot(&first), "other"), first);
    let returning = end_for_job(&snapshot(&first), "j");
    assert!(matches!(restart(&returning, "n2"), Err(TurnRefusal::Busy(_))));
    assert!(restart(&changed(&returning, &on("n3")).unwrap(), "n2").is_ok());
}

#[test]
fn a_job_does_not_take_a_node_that_is_needed() {
    let partner_out = drained(&running(WEB), "n2", Holder::Hand);
    for cib in [running(PINNED), running("property maintenance-mode=true"), partner_out] {
        for absence in [Absence::Restart, Absence::Removal] {
            let result = take_for_job(&snapshot(&cib), "n1", "j", absence);
            assert!(matches!(result, Err(TurnRefusal::Needed(_))), "{result:?}");
        }
    }
    assert!(restart(&without_nodes(&running(PINNED), &["n2", "n3"]), "n1").is_ok());
}

#[test]
fn a_node_restarts_for_sbd_while_a_missing_fence_device_blocks_its_services() {
    let blocked = settled(&load(&running(PINNED), "property stonith-enabled=true"), &[]);
    assert!(restart(&blocked, "n1").is_ok());
    assert!(take_for_job(&snapshot(&blocked), "n1", "j", Absence::Removal).is_err());
}

#[test]
fn a_node_with_a_failed_unmanaged_service_is_not_removed() {
    let unmanaged = load(&running(""), "primitive a ocf:t:A meta maintenance=true");
    let failed = snapshot(&settled(&unmanaged, &["a_monitor_0@n1=1"]));
    let remove = |node| take_for_job(&failed, node, "j", Absence::Removal);
    assert!(matches!(remove("n1"), Err(TurnRefusal::Needed(_))));
    assert!(remove("n2").is_ok());
}

#[test]
fn a_drained_node_stays_drained_after_a_job() {
    let out = snapshot(&drained(&running(WEB), "n1", Holder::Hand));
    for absence in [Absence::Restart, Absence::Removal] {
        let held = take_for_job(&out, "n1", "j", absence).unwrap();
        assert_state(&end_for_job(&snapshot(&held), "j"), "by hand", true);
    }
}

#[test]
fn a_node_is_drained_for_its_removal_unless_a_service_needs_it() {
    let drain = |cib: &Element| drain_for_job(&snapshot(cib), "n1", "j");
    let held = take_for_job(&snapshot(&running(WEB)), "n1", "j", Absence::Removal).unwrap();
    let moving = drain(&held).unwrap().unwrap();
    assert!(matches!(drain(&moving), Err(TurnRefusal::Busy(_))));
    assert_eq!(drain(&settled(&moving, &[])), Ok(None));
    assert!(!standby::is_on(&snapshot(&end_for_job(&snapshot(&moving), "j")), "n1"));
    let failed = settled(&moving, &["a_start_0@n2=1"]);
    assert!(matches!(drain(&failed), Err(TurnRefusal::Needed(_))));
    let back = settled(&changed(&failed, &on("n3")).unwrap(), &[]);
    assert!(!standby::is_on(&snapshot(&back), "n1"));
    assert!(matches!(drain(&back), Err(TurnRefusal::Needed(_))));
    assert_eq!(Turn::of(&end_for_job(&snapshot(&back), "j")), Ok(None));
}

#[test]
fn a_removal_does_not_hand_a_nodes_own_resource_to_another() {
    let own = "primitive data ocf:t:Data\nlocation own data resource-discovery=exclusive 0: n2";
    let obstacle = |text: &str| removal_obstacle(&snapshot(&running(text)), "n2");
    let refusal = obstacle(own).unwrap();
    assert!(refusal.starts_with("data belongs to n2, but would start on"), "{refusal}");
    let by_rule = own.replace("exclusive 0: n2", "never rule -inf: #uname ne n2");
    assert_eq!(obstacle(&by_rule), None);
}

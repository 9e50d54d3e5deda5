use cib::settings::Values;

use super::super::settings::Watchdog;
use super::*;

fn names(text: &str) -> Vec<String> {
    text.split_whitespace().map(str::to_owned).collect()
}

fn header(uuid: &str, watchdog_s: u32, nodes: &str) -> Result<Option<Header>, String> {
    let timeouts = DiskTimeouts { watchdog_s, allocate_s: 2, loop_s: 1, msgwait_s: 2 * watchdog_s };
    Ok(Some(Header { uuid: uuid.into(), timeouts, nodes: names(nodes) }))
}

/// Two nodes. With a timeout of 0, sbd is stopped.
fn nodes(disks: &str, timeout_s: u32) -> Vec<(String, Report)> {
    let settings =
        Settings { disks: names(disks), timeout_s, is_derived: true, ..Settings::default() };
    let report = Report {
        state: if timeout_s == 0 { State::Stopped } else { State::Running },
        disks: settings.disks.iter().map(|disk| header(disk, timeout_s, "m1 m2")).collect(),
        settings,
        has_agent: true,
        watchdog: Ok(Watchdog::default()),
        is_restarting: false,
        failure: None,
        has_all_votes: true,
        has_wrong_name: false,
        stays_armed: false,
        reload: None,
    };
    vec![("m1".into(), report.clone()), ("m2".into(), report)]
}

fn cib(options: &str, resources: &str) -> Element {
    let pairs = options.split_whitespace().filter_map(|word| word.split_once('='));
    let pairs: String =
        pairs.map(|(n, v)| format!("<nvpair id='{n}' name='{n}' value='{v}'/>")).collect();
    xml::parse(&format!(
        "<cib><configuration><crm_config><cluster_property_set id='cib-bootstrap-options'>{pairs}\
         </cluster_property_set></crm_config><resources>{resources}</resources></configuration></cib>"
    ))
    .unwrap()
}

fn options_of(cib: &Element) -> String {
    let values = Values::without_rules(cib);
    Vec::from_iter(values.iter().map(|(name, value)| format!("{name}={value}"))).join(" ")
}

fn plan(disks: Disks, reports: &Reports, token: u32, cib: &Element) -> Result<Plan, String> {
    let request = Request { disks, ..Request::default() };
    let derived = Timeouts::of_token(token).with_witness();
    Plan::new(&request, request.disks(reports)?, reports, &derived, cib)
}

const DEVICE: &str = "<primitive id='d' class='stonith' type='fence_sbd'/>";

#[test]
fn watchdog_fencing_begins_after_the_restarts_and_leaves_out_remote_nodes() {
    let remote = "<primitive id='r' class='ocf' provider='pacemaker' type='remote'/>";
    let mut cib = cib("stonith-enabled=false", remote);
    let plan = plan(Disks::Set(vec![]), &nodes("", 0), 1000, &cib).unwrap();
    assert_eq!(plan.restarts.len(), 2);
    plan.begin(&mut cib);
    assert_eq!(options_of(&cib), "stonith-enabled=false");
    plan.finish(&mut cib, None);
    assert_eq!(options_of(&cib), "stonith-enabled=true stonith-watchdog-timeout=22");
    assert!(cib.find_id("watchdog").unwrap().to_text().contains(r#"value="m1 m2""#));
}

#[test]
fn the_wait_is_raised_before_the_restarts_and_lowered_after_them() {
    let long = "stonith-timeout=192 stonith-watchdog-timeout=128";
    let short = "stonith-timeout=60 stonith-watchdog-timeout=22";
    for (old_s, token, before, after) in [
        (11, 10_000, short, long),
        (64, 1000, long, short),
        (64, 1000, "stonith-watchdog-timeout=-1", short),
    ] {
        let mut cib = cib(before, "");
        let plan = plan(Disks::Keep, &nodes("", old_s), token, &cib).unwrap();
        plan.begin(&mut cib);
        assert_eq!(options_of(&cib), long);
        plan.finish(&mut cib, None);
        assert_eq!(options_of(&cib), after);
    }
    let plan = plan(Disks::Keep, &nodes("/a", 64), 1000, &cib("", DEVICE)).unwrap();
    assert_eq!((plan.interim_wait_s, plan.timeouts.msgwait_s), (128, 22));
}

#[test]
fn a_repetition_restarts_only_the_remaining_nodes() {
    let (mut reports, cib) = (nodes("", 11), cib("stonith-watchdog-timeout=128", ""));
    assert_eq!(plan(Disks::Keep, &reports, 1000, &cib).unwrap().restarts, []);
    reports[1].1.settings.timeout_s = 64;
    let plan = plan(Disks::Keep, &reports, 1000, &cib).unwrap();
    assert_eq!((plan.restarts.len(), &plan.restarts[0].0[..], plan.interim_wait_s), (1, "m2", 128));
}

#[test]
fn an_administrators_timeout_is_raised_but_not_lowered() {
    let mut reports = nodes("", 30);
    reports.iter_mut().for_each(|(_, it)| it.settings.is_derived = false);
    let cib = cib("stonith-watchdog-timeout=90", "");
    let kept = plan(Disks::Keep, &reports, 1000, &cib).unwrap();
    assert_eq!((kept.restarts.len(), kept.timeouts.msgwait_s), (0, 90));
    assert_eq!(plan(Disks::Keep, &reports, 10_000, &cib).unwrap().timeouts.watchdog_s, 64);
}

#[test]
fn without_a_witness_a_new_cluster_gets_the_short_timeouts_and_an_old_one_keeps_its_own() {
    let request = Request { disks: Disks::Set(vec![]), ..Request::default() };
    for (old_s, new_s, restarts) in [(0, 10, 2), (10, 10, 0), (21, 21, 0), (64, 10, 2)] {
        let (reports, derived) = (nodes("", old_s), Timeouts::of_token(3000));
        let plan = Plan::new(&request, vec![], &reports, &derived, &cib("", "")).unwrap();
        assert_eq!((plan.timeouts.watchdog_s, plan.timeouts.msgwait_s), (new_s, 2 * new_s));
        assert_eq!(plan.restarts.len(), restarts, "{old_s}");
    }
    let request = Request { has_new_token: true, ..Request::default() };
    let plan = Plan::new(&request, vec![], &nodes("", 14), &Timeouts::of_token(3000), &cib("", ""));
    assert_eq!(plan.unwrap().timeouts.watchdog_s, 10);
}

#[test]
fn a_witness_needs_a_change_only_if_the_timeout_in_use_is_too_short() {
    let derived = Timeouts::of_token(3000).with_witness();
    for (disks, timeout_s, is_short) in
        [("", 10, true), ("", 21, false), ("", 0, false), ("/a", 10, true)]
    {
        assert_eq!(is_too_short(&nodes(disks, timeout_s), &derived), is_short, "{timeout_s}");
    }
    let mut reports = nodes("/a", 60);
    reports.iter_mut().for_each(|(_, it)| it.settings.timeout_s = 5);
    assert!(!is_too_short(&reports, &derived));
}

#[test]
fn a_change_must_not_outgrow_a_derived_timeout() {
    let (old, derived) = (Timeouts::of_token(3000), nodes("", 10).remove(0).1.settings);
    assert_eq!(check_growth(&derived, &old, &Timeouts::of_token(3650)), Ok(()));
    for (new, advice) in [(Timeouts::of_token(4300), "=13`"), (old.with_witness(), "=21`")] {
        assert!(check_growth(&derived, &old, &new).unwrap_err().to_string().contains(advice));
    }
}

#[test]
fn a_chosen_timeout_is_refused_only_if_sbd_would_reset_the_node_without_a_failure() {
    let old = Timeouts::of_token(3000);
    let accepts = |disks, timeout_s, old, new| {
        let chosen = Settings { is_derived: false, ..nodes(disks, timeout_s).remove(0).1.settings };
        check_growth(&chosen, &old, &new).is_ok()
    };
    let with_witness = old.with_witness();
    assert!(accepts("", 10, old, Timeouts::of_token(10_000)));
    assert!(!accepts("", 11, old, with_witness) && accepts("", 12, old, with_witness));
    assert!(accepts("/dev/a", 11, old, with_witness));
    assert!(accepts("", 11, with_witness, with_witness));
}

#[test]
fn the_device_uses_only_disks_that_all_nodes_watch() {
    let (mut reports, mut cib) = (nodes("/a", 11), cib("", DEVICE));
    reports.iter_mut().for_each(|(_, it)| it.disks.push(Ok(None)));
    let plan = plan(Disks::Add(names("/b")), &reports, 1000, &cib).unwrap();
    plan.begin(&mut cib);
    assert!(cib.to_text().contains(r#"value="/a""#));
    plan.finish(&mut cib, None);
    assert!(cib.to_text().contains(r#"value="/a,/b""#));
    assert_eq!(options::remove(&mut cib), Ok(true));
    assert_eq!((options_of(&cib).as_str(), cib.find_id("d")), ("stonith-enabled=false", None));
}

#[test]
fn a_devices_own_limits_follow_msgwait() {
    let device = "<primitive id='d' class='stonith' type='fence_sbd'><instance_attributes id='i'>\
                  <nvpair id='r' name='pcmk_reboot_timeout' value='1min'/><nvpair id='o' \
                  name='pcmk_off_timeout' value='900'/></instance_attributes></primitive>";
    let mut cib = cib("", device);
    options::adjust(&mut cib, &names("/a"), 120, 0);
    assert_eq!(["r", "o"].map(|id| cib.find_id(id).unwrap().get("value").unwrap()), ["180", "900"]);
}

#[test]
fn a_watchdog_that_stays_armed_is_not_replaced() {
    let (mut reports, cib) = (nodes("", 11), cib("", ""));
    reports[1].1.stays_armed = true;
    assert!(plan(Disks::Keep, &reports, 1000, &cib).is_ok());
    reports[1].1.watchdog = Ok(Watchdog { device: "/dev/watchdog1".into(), driver: None });
    assert_eq!(plan(Disks::Keep, &reports, 1000, &cib).unwrap_err(), why_sbd_must_run("m2"));
}

#[test]
fn unsafe_changes_are_refused() {
    let seen = |timeout_s, first, second| {
        let mut reports = nodes("", timeout_s);
        (reports[0].1.disks, reports[1].1.disks) = (vec![first], vec![second]);
        reports
    };
    let (set, empty) = (|disks| Disks::Set(names(disks)), cib("", ""));
    let foreign = || header("u", 5, "other");
    for (disks, reports, cib, reason) in [
        (set("/a"), seen(0, Ok(None), Err("holds data".into())), &empty, "m2: holds data"),
        (set("/a"), seen(0, header("u", 11, ""), Ok(None)), &empty, "not the same disk"),
        (set("/a"), seen(0, foreign(), foreign()), &empty, "has a slot for other"),
        (set("/a"), seen(11, Ok(None), Ok(None)), &cib("stonith-watchdog-timeout=22", ""), "purge"),
        (set("/b"), nodes("/a", 11), &cib("", DEVICE), "must stay in use"),
        (set(""), nodes("/a", 11), &cib("", DEVICE), "must stay in use"),
        (set("/a /b /c /d"), nodes("", 0), &empty, "at most 3"),
        (set("/a\"b"), nodes("", 0), &empty, "invalid name"),
        (Disks::Remove(names("/a")), nodes("/a", 11), &empty, "the last disk"),
        (Disks::Keep, nodes("", 0), &empty, "not running"),
    ] {
        let error = plan(disks, &reports, 1000, cib).unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
    let votes = |expected, needed| Votes { expected, needed, ..Votes::default() };
    assert!(
        check_votes(2, votes(2, 1), false).is_err() && check_votes(2, votes(3, 2), true).is_err()
    );
    assert_eq!(check_votes(2, votes(3, 2), false), Ok(()));
    let short = Request { timeout_s: Some(6), ..Request::default() };
    assert!(Plan::new(&short, vec![], &nodes("", 11), &Timeouts::of_token(1000), &empty).is_err());
}

//! The answers on readiness, and that the problems and the forecast agree with them.
#![allow(clippy::unwrap_used, reason = "a test that cannot be set up fails")]

use std::collections::BTreeMap;
use std::sync::Arc;

use scheduler::Input;
use scheduler::whatif::{Placement, SettleOptions, settle};

use forecast::survival::{self, Baseline};
use forecast::{Facts, coverage_of};
use status::View;
use status::problems::rules::{Checker, Setup};
use status::problems::{Kind, Level, Observed, Severity, problems};
use status::readiness::*;
use xml::Element;

const NOW: i64 = 5000;

/// `web` runs on a, and prefers b to c.
fn view(readiness: Readiness, option: (&str, &str)) -> View {
    let each = |text: &str| ["a", "b", "c"].map(|it| text.replace('N', it)).concat();
    let text = format!(
        "<cib have-quorum='1' dc-uuid='a'><configuration><crm_config><cluster_property_set id='o'>\
         <nvpair id='o1' name='{}' value='{}'/></cluster_property_set></crm_config><nodes>{}</nodes>\
         <resources><primitive id='web' class='systemd' type='web'/>\
         <primitive id='pdu' class='stonith' type='fence_x'/></resources><constraints>\
         <rsc_location id='la' rsc='web' node='a' score='9'/>\
         <rsc_location id='lb' rsc='web' node='b' score='5'/>\
         </constraints></configuration><status>{}</status></cib>",
        option.0,
        option.1,
        each("<node id='N' uname='N' type='member'/>"),
        each(
            "<node_state id='N' uname='N' in_ccm='true' crmd='online' join='member' expected='member'/>"
        ),
    );
    let options =
        SettleOptions { input: Input { now: NOW, ..Input::default() }, ..SettleOptions::default() };
    let cib = settle(&Arc::new(xml::parse(&text).unwrap()), options).cib;
    View { readiness: readiness.into(), ..View::new(Element::clone(&cib), NOW, None) }
}

const USUAL: (&str, &str) = ("start-failure-is-fatal", "true");

/// One letter for each node: passed, fails, a guess, unchecked, a risk, old, silent; or a digest.
fn reports(letters: &str) -> Readiness {
    let report = |(node, letter): (char, char)| {
        let note = match letter {
            'f' | 'g' => {
                Some(Note { is_guess: letter == 'g', ..CheckResult::Fails.note("no user shop") })
            }
            'u' => Some(CheckResult::Unchecked.note("/srv")),
            'r' => Some(CheckResult::Risk.note("enabled")),
            's' => return None,
            _ => None,
        };
        let file = letter.is_ascii_digit().then(|| ("/etc/x".into(), letter.into()));
        let found = Host {
            resources: [("web".into(), Vec::from_iter(note))].into(),
            files: [("web".into(), BTreeMap::from_iter(file))].into(),
            ..Host::default()
        };
        Some((node.into(), Report { at: if letter == 'o' { 0 } else { NOW }, answers: 0, found }))
    };
    Readiness {
        hosts: "abc".chars().zip(letters.chars()).filter_map(report).collect(),
        ..Readiness::default()
    }
}

fn listed(view: &View) -> Vec<(Kind, Level)> {
    problems(Some(view), &Observed::default()).iter().map(|it| (it.kind, it.level)).collect()
}

fn loss_of_a(view: &View) -> survival::FailureOutcome {
    let input = Input { now: NOW, ..Input::default() };
    let facts = Facts { voters: None, readiness: view.readiness.clone() };
    Baseline::new(&view.cib, input, facts).simulate(|it| it.try_set(&["a".into()]))
}

#[test]
fn the_answers_the_problems_and_the_simulation_agree() {
    let [watch, act] = [Level::Watch, Level::Act].map(|it| Some((Kind::NotReady, it)));
    for (letters, states, problem, is_survived) in [
        ("ppp", "rrr", None, true),
        ("uos", "uuu", None, true),
        ("pfp", "rnr", watch, true),
        ("pfs", "rnu", watch, true),
        ("pff", "rnn", act, false),
        ("fpp", "nrr", watch, true),
        ("pgg", "rnn", act, false),
        ("ggp", "uur", None, true),
        ("sgg", "uuu", None, true),
        ("prp", "rrr", Some((Kind::ResourceUnsafe, Level::Watch)), true),
        ("111", "rrr", None, true),
        ("112", "rrn", watch, true),
        ("121", "rnr", watch, false),
        ("122", "rnn", act, false),
        ("s11", "uuu", None, true),
    ] {
        let view = view(reports(letters), USUAL);
        let placement = view.sched.placement();
        let judge = view.readiness.judge(&placement, NOW);
        let found = ["a", "b", "c"].map(|node| &judge.answer("web", node).state.word()[..1]);
        assert_eq!(found.concat(), states, "{letters}");
        assert_eq!(listed(&view), Vec::from_iter(problem), "{letters}");
        assert_eq!(loss_of_a(&view).is_survived(), is_survived, "{letters}");
    }
}

#[test]
fn the_reason_for_a_loss_names_no_constraint_of_the_simulation() {
    let why = loss_of_a(&view(reports("pff"), USUAL)).lost.remove(0).why;
    assert!(why.contains("the start of web would fail") && !why.contains("not-ready"), "{why}");
}

#[test]
fn a_cluster_that_repeats_a_failed_start_does_not_reach_the_ready_node() {
    assert!(!loss_of_a(&view(reports("pfp"), (USUAL.0, "false"))).is_survived());
}

#[test]
fn a_node_cannot_be_fenced_if_no_peer_reaches_the_device() {
    for (nodes, is_fenceable) in [("b", true), ("bc", false)] {
        let device = Device {
            asked_at: NOW,
            targets: [("a".into(), CheckResult::Fails.note("login"))].into(),
        };
        let report = Report { at: NOW, answers: 0, found: Fencing::from([("pdu".into(), device)]) };
        let fencing = nodes.chars().map(|it| (it.into(), report.clone())).collect();
        let view = view(Readiness { fencing, ..reports("ppp") }, USUAL);
        assert!(listed(&view).contains(&(Kind::FenceDeviceUnusable, Level::Watch)));
        assert_eq!(listed(&view)[0] != (Kind::NodeNotFenceable, Level::Act), is_fenceable);
        assert_eq!(loss_of_a(&view).is_survived(), is_fenceable);
    }
}

#[test]
fn an_old_success_of_a_device_is_unknown_and_an_old_failure_stays() {
    for (age, verdict, state) in [
        (4200, CheckResult::Passed, ReadyState::Ready),
        (7300, CheckResult::Passed, ReadyState::Unknown),
        (7300, CheckResult::Fails, ReadyState::NotReady),
    ] {
        let device = Device { asked_at: NOW, targets: [("a".into(), verdict.note(""))].into() };
        assert_eq!(Vec::from_iter(device.answers("b", NOW + age).map(|it| it.1.state)), [state]);
    }
}

#[test]
fn the_doctor_warns_if_the_rounds_for_fence_devices_do_not_finish() {
    for (age, severity) in [(300, Severity::Note), (1000, Severity::Warning)] {
        let fencing = [("b".into(), Report { at: NOW - age, ..Report::default() })].into();
        let view = view(Readiness { fencing, asking: vec!["b".into()], ..reports("ppp") }, USUAL);
        let mut found = Setup::new(&view).check(Checker::Doctor);
        found.retain(|it| it.text.contains("whether b can reach the fence devices"));
        assert_eq!(Vec::from_iter(found.iter().map(|it| it.severity)), [severity]);
    }
}

#[test]
fn a_device_that_has_answered_since_its_failure_counts_again() {
    let specs = ["a", "b", "c"].map(|it| format!("pdu_start_0@{it}=1"));
    let op_fail = &specs.map(|it| scheduler::simulate::OpSpec::parse(&it).unwrap());
    let mut cib = Element::clone(&view(Readiness::default(), USUAL).cib);
    cib.child_or_new("status").children_mut().for_each(|it| it.retain_children(|_| false));
    let input = Input { now: NOW, ..Input::default() };
    let cib = settle(&cib.into(), SettleOptions { input, op_fail, stop_when_placed: false }).cib;
    for (asked_at, unfenceable) in [(NOW - 1, 3), (NOW + 1, 0)] {
        let device =
            Device { asked_at, targets: [("a".into(), CheckResult::Passed.note(""))].into() };
        let report = Report { at: NOW, answers: 0, found: Fencing::from([("pdu".into(), device)]) };
        let fencing = ["a", "b"].map(|it| (it.into(), report.clone())).into();
        let readiness = Readiness { fencing, ..Readiness::default() }.into();
        let nodes = coverage_of(&cib, input, &readiness).nodes;
        assert_eq!(nodes.iter().filter(|it| !it.verdict().is_possible()).count(), unfenceable);
    }
}

#[test]
fn results_do_not_apply_to_another_definition_and_invalid_ones_are_missing() {
    let cib = view(Readiness::default(), USUAL).cib;
    let changed = xml::parse(&cib.to_text().replace("type=\"web\"", "type=\"shop\"")).unwrap();
    assert_eq!(reports("f").valid_for(&cib, &cib), reports("f"));
    assert!(reports("f").valid_for(&cib, &changed).hosts["a"].found.resources.is_empty());
    assert_eq!(Readiness::read(|_| vec![("a".into(), "{".into())]), Readiness::default());
}

#[test]
fn a_reason_does_not_name_a_resource_that_acls_hide() {
    let cib = view(Readiness::default(), USUAL).cib;
    let readable = xml::parse(&cib.to_text().replace("pdu", "other")).unwrap();
    let mut all = reports("p");
    let notes = vec![CheckResult::Unchecked.note("what it needs from pdu, which is not mounted")];
    all.hosts.get_mut("a").unwrap().found.resources.insert("web".into(), notes);
    let left = all.valid_for(&cib, &readable).hosts["a"].found.resources["web"].clone();
    assert_eq!(left, [CheckResult::Unchecked.note("what it needs from another resource")]);
}

#[test]
fn a_node_that_acls_hide_is_not_named_and_makes_no_other_ready() {
    let cib = view(Readiness::default(), USUAL).cib;
    let readable = xml::parse(&cib.to_text().replace("uname=\"a\"", "")).unwrap();
    let left = reports("122").valid_for(&cib, &readable);
    assert_eq!(Vec::from_iter(left.hosts.keys()), ["b", "c"]);
    assert_eq!(
        left.judge(&Placement::default(), NOW).answer("web", "b").state,
        ReadyState::Unknown
    );
}

#[test]
fn a_release_that_ignores_an_exclusion_is_not_called_different() {
    let mut sent = reports("123");
    for it in sent.hosts.values_mut() {
        let text = "`!/etc/x/own` is not compared; list absolute paths without `*`";
        it.found.resources.insert("web".into(), vec![CheckResult::Risk.note(text)]);
    }
    let values = sent.hosts.iter().map(|it| (it.0.clone(), serde_json::to_string(it.1).unwrap()));
    let read = Readiness::read(|name| values.clone().filter(|_| name.ends_with("host")).collect());
    let view = view(read, USUAL);
    assert_eq!(answer(&view, "b").state, ReadyState::Unknown);
    assert_eq!(listed(&view), []);
}

fn answer(view: &View, node: &str) -> NodeReadiness {
    view.readiness.judge(&view.sched.placement(), NOW).answer("web", node)
}

#[test]
fn a_difference_names_its_file_and_another_mode_refuses_nothing() {
    let mut all = reports("121");
    for (node, digest, mode) in [("a", 1, "644"), ("b", 2, "644"), ("c", 1, "600")] {
        let mut listing = Listing::default();
        listing.add(String::new(), 0, "root:root 755".into());
        listing.add("site".into(), digest, format!("root:root {mode}"));
        let listings = [("web".into(), [("/etc/x".into(), listing)].into())];
        all.hosts.get_mut(node).unwrap().found.listings = listings.into();
    }
    let view = view(all, USUAL);
    assert_eq!(
        answer(&view, "b").reason.unwrap(),
        "/etc/x differs from that on a: /etc/x/site differs"
    );
    let of_c = answer(&view, "c");
    assert_eq!(of_c.state, ReadyState::Unknown);
    assert!(
        of_c.reason.unwrap().ends_with("site has root:root 600 instead of root:root 644 as on a")
    );
    assert!(listed(&view).contains(&(Kind::ResourceUnsafe, Level::Watch)));
}

#[test]
fn a_drop_in_on_one_node_is_named() {
    let mut all = reports("ppp");
    for (node, it) in &mut all.hosts {
        let file = (node == "c").then(|| ("/etc/x.conf".into(), "1".into()));
        it.found.unit_files.insert("web".into(), BTreeMap::from_iter(file));
    }
    let view = view(all, USUAL);
    assert_eq!(answer(&view, "b").state, ReadyState::Ready);
    assert!(answer(&view, "c").reason.unwrap().ends_with("not as on a: /etc/x.conf is extra"));
    assert_eq!(listed(&view), [(Kind::ResourceUnsafe, Level::Watch)]);
}

#[test]
fn a_failed_test_is_not_ready_except_for_the_next_test() {
    let mut all = reports("ppp");
    let notes = vec![Note::of_failed_test("web")];
    all.hosts.get_mut("b").unwrap().found.resources.insert("web".into(), notes);
    assert_eq!(answer(&view(all.clone(), USUAL), "b").state, ReadyState::NotReady);
    assert_eq!(all.without_failed_tests(), reports("ppp"));
}

#[test]
fn an_active_node_that_has_missed_a_push_is_the_one_that_is_not_ready() {
    let mut all = reports("122");
    for (node, serial) in [("a", 1), ("b", 2), ("c", 2)] {
        all.hosts.get_mut(node).unwrap().found.pushes.insert("web".into(), serial);
    }
    let view = view(all, USUAL);
    let placement = view.sched.placement();
    let reason = |node| {
        let answer = view.readiness.judge(&placement, NOW).answer("web", node);
        answer.reason.filter(|_| answer.state == ReadyState::NotReady)
    };
    let missed = "it has missed a push, and /etc/x differs from that on b";
    assert_eq!([reason("a"), reason("b")], [Some(missed.into()), None]);
}

#[test]
fn a_lost_answer_counts_only_while_the_service_stays_on_that_node() {
    for (server, expected) in [("a", true), ("c", false)] {
        let mut all = reports("ppp");
        let lost = LostAnswer { server: server.into(), note: CheckResult::Risk.note("no answer") };
        all.hosts.get_mut("b").unwrap().found.lost_answers.insert("web".into(), lost);
        let found = listed(&view(all, USUAL));
        assert_eq!(found.iter().any(|it| it.0 == Kind::ResourceUnsafe), expected, "{server}");
    }
}

#[test]
fn only_a_start_that_would_fail_on_the_active_node_prevents_a_restart() {
    for (letters, restarted, count) in
        [("fpp", "web", 1), ("pff", "web", 0), ("122", "web", 0), ("fpp", "db", 0)]
    {
        let view = view(reports(letters), USUAL);
        let placement = view.sched.placement();
        let judge = view.readiness.judge(&placement, NOW);
        let found = status::problems::rules::of_restarts(&view, judge, &[restarted]);
        assert_eq!(found.len(), count, "{letters}: {found:?}");
    }
}

//! Which records show which cause.

use super::*;

/// n1 is lost at 100 and fenced. It records `before` until then, and `after` afterwards.
fn lost(before: &str, after: &str) -> Incident {
    let lines = format!(
        "0 n1 online n1; {before} 105 n2 token 5; 111 n2 lost n1; 111 n2 fence n1; \
         113 n2 fenced n1; {after} 900 n2 online n3"
    );
    incidents(&lines).remove(0)
}

#[test]
fn a_cause_needs_its_evidence() {
    use CauseKind::*;
    for (before, after, kind) in [
        ("", "", Unknown),
        ("", "200 n1 online n1;", Unknown),
        ("", "200 n1 boot 100.3 false;", Halted),
        ("", "200 n2 online n1; 201 n1 boot 99.5 true;", Halted),
        ("100 n1 killed corosync;", "", EngineEnded),
        ("102 n1 link n2; 105 n1 token 5;", "200 n1 boot 112 false;", Network),
        ("105 n1 token 5;", "200 n1 boot 112 false;", Network),
        ("", "120 n1 paused 20; 120 n1 token 5;", Frozen),
        // Only the engine hung, or its records did not reach the disk.
        ("", "200 n1 boot 112 false;", Unknown),
        // The disk had stopped long before.
        ("", "200 n1 boot 40 false;", Unknown),
        // It was idle, and its next sign was due after the last token, or long before.
        ("", "200 n1 boot 41 false 60;", Halted),
        ("", "200 n1 boot 30 false 60;", Unknown),
        ("105 n1 token 5;", "200 n1 boot 112 false 1;", Network),
        // n3 failed first.
        ("102 n1 link n3; 105 n1 token 5;", "200 n1 boot 105 false;", Unknown),
        // Its clock is 12 s behind.
        ("93 n1 token 5;", "200 n1 boot 100 false;", Unknown),
        // Earlier and later trouble.
        ("20 n1 paused 4; 30 n1 token 5;", "200 n1 boot 100 false; 300 n1 paused 9;", Halted),
        ("", "200 n1 online n1; 250 n1 killed corosync; 400 n1 boot 300 false;", Unknown),
    ] {
        let incident = lost(before, after);
        let [cause] = &incident.causes[..] else { panic!("{before} {after}") };
        assert_eq!(cause.kind, kind, "{before} {after}");
        assert_eq!(incident.summary.contains(&cause.text), kind != Unknown);
        assert!(kind == Unknown || !cause.evidence.is_empty());
        let report = incident.report(None, 0).join("\n");
        assert!(cause.evidence.iter().chain([&cause.text]).all(|it| report.contains(it)));
    }
}

#[test]
fn a_power_cut_of_all_idle_nodes_has_two_bounds() {
    let all = incidents(
        "50 n1 start web n1; 300 n1 boot 51 false 60; 301 n2 boot 108 false 60; \
         310 n1 decide start:web:n1; 311 n1 start web n1",
    );
    let [one] = &all[..] else { panic!("{all:?}") };
    assert_eq!((one.services[0].at_least_s, one.services[0].down_s), (Some(200.0), Some(260.0)));
    assert!(one.summary.contains("shutdown after its last sign of life at"), "{}", one.summary);
    assert!(one.report(None, 0)[0].contains("over after at most"));
}

#[test]
fn the_others_are_not_lost_when_a_frozen_node_continues() {
    let lines =
        "105 n2 token 5; 111 n2 lost n1; 130 n1 paused 30; 130 n2 online n1; 130 n1 lost n2";
    assert!(matches!(&incidents(lines)[..], [one] if one.nodes == ["n1"]));
}

#[test]
fn a_node_that_is_fenced_for_a_failed_stop_is_not_lost() {
    let all = incidents(
        "0 n2 start web n1; 100 n2 failed stop web n1; 100 n2 decide fence::n1:web-failed \
         recover:web:n2 web=n1; 100 n2 fence n1; 106 n2 token 5; 112 n2 lost n1; 112 n2 fenced n1; \
         113 n2 start web n2",
    );
    let [one] = &all[..] else { panic!() };
    assert!(!one.summary.contains("lost") && one.summary.contains("n1 was fenced at"));
    assert_eq!(one.causes[0].text, "The scheduler's reason to fence n1: web-failed");
    assert!(matches!(&lost_nodes(&all)[..], [node] if node.is_fenced && !node.was_lost));
}

#[test]
fn fencing_ends_when_the_node_returns() {
    let failing = "111 n2 lost n1; 111 n2 fence n1; 112 n2 unfenceable n1";
    assert!(incidents(failing)[0].summary.contains("is not fenced yet"));
    let all = incidents(&format!("{failing}; 130 n2 online n1; 9000 n2 fenced n1"));
    assert!(all[0].finished && all[0].summary.contains("no fencing is recorded") && all.len() == 2);
}

#[test]
fn a_service_that_ran_twice_is_an_incident_and_stays_until_its_cleanup() {
    let lines = "0 n1 start web n1; 50 n1 twice web; 50 n1 decide restart:web:n1 web=n1,n2; \
        51 n1 stop web n2; 52 n1 stop web n1; 54 n1 start web n1";
    assert_eq!(
        incidents(lines)[0].summary,
        "web ran on n1 and n2 at once. web runs on n1; it was down for 2.0 s."
    );
    assert_eq!(incidents(&format!("{lines}; 900 n1 twice web")).len(), 2);
    for (ids, left) in [("db", 1), ("db web", 0), ("", 0)] {
        assert_eq!(ran_twice(&events(&format!("{lines}; 60 n1 cleanup {ids}"))).len(), left);
    }
}

#[test]
fn a_reported_death_is_not_dated_by_an_earlier_token_loss() {
    let all =
        incidents("0 n1 online n1; 50 n2 token 5; 100 n2 killed corosync n1; 100.1 n2 lost n1");
    assert_eq!(all[0].causes[0].kind, CauseKind::EngineEnded);
}

#[test]
fn a_death_before_a_join_does_not_explain_the_next_loss() {
    let all = incidents(
        "100 n2 killed corosync n1; 100.1 n2 lost n1; 100.2 n2 fenced n1; 100.2 n2 settled; \
         101 n2 online n1; 101.5 n2 start web n1; 107 n2 token 5; 113 n2 lost n1; \
         113 n2 fenced n1; 114 n2 start web n2",
    );
    let last = all.last().unwrap();
    assert_eq!(last.causes[0].kind, CauseKind::Unknown, "{}", last.summary);
    assert!(last.summary.contains("down for 12.0 s"), "{}", last.summary);
}

#[test]
fn a_service_that_starts_after_the_last_token_is_down_with_its_node() {
    let all = incidents(
        "100.5 n2 start web n1; 105 n2 token 5; 111 n2 lost n1; 112 n2 fenced n1; \
         113 n2 start web n2",
    );
    assert!(all[0].summary.contains("down for 12.5 s"), "{}", all[0].summary);
}

#[test]
fn a_service_that_starts_on_a_node_that_is_cut_off_is_down_with_it() {
    let late_start = "111.5 n1 start web n1";
    let decision = "111.2 n2 decide fence::n1 stop:web:n1 start:web:n2 web=n1";
    for (before, down) in [(late_start.into(), 4.5), (format!("{decision}; {late_start}"), 16.0)] {
        let all = incidents(&format!(
            "105 n2 token 5; 111 n2 lost n1; {before}; 115 n2 fenced n1; 116 n2 start web n2"
        ));
        assert_eq!(all.len(), 1);
        assert!(all[0].summary.contains(&format!("down for {down:.1} s")), "{}", all[0].summary);
    }
}

#[test]
fn a_node_that_boots_has_not_lost_quorum() {
    let lines = "0 n1 start web n1; 101 n2 lost n1; 101 n2 fence n1; 102 n2 fenced n1; \
        103 n1 boot 100 -; 103.5 n1 alone";
    let kinds = Vec::from_iter(incidents(lines)[0].failures.iter().map(|it| it.kind));
    assert_eq!(kinds, [FailureKind::Lost]);
}

//! Downtime when events are missing or late, and in planned work that fails.

use super::*;

const CRASH: &str = "900 n2 failed monitor web n2; 900 n2 decide recover:web:n2 web=n2; \
    900 n2 stop web n2; 901 n2 start web n2";

#[test]
fn a_gap_in_the_journal_hides_no_later_downtime() {
    for before in ["0 n1 start web n1; 50 n2 start web n2", "0 n1 start web n1; 50 n2 lost n1"] {
        assert_eq!(downtimes(&format!("{before}; {CRASH}")).pop().unwrap(), "web 1.0 s to 11.0 s");
    }
}

#[test]
fn a_node_whose_loss_is_not_recorded_was_down_before_its_fencing() {
    for (reason, expected) in [
        ("peer~has~not~been~seen~by~the~cluster", "web at least 50.0 s"),
        ("peer~is~no~longer~part~of~the~cluster", "web at least 50.0 s"),
        ("termination~was~requested", "web 5.0 s"),
    ] {
        let lines = format!(
            "0 n1 start web n1; 100 n2 decide fence::n1:{reason} start:web:n2; 100 n2 fence n1; \
             145 n2 fenced n1; 150 n2 start web n2"
        );
        assert_eq!(downtimes(&lines), [expected], "{reason}");
    }
}

#[test]
fn a_failed_switchover_counts_from_the_demotion() {
    let begin = "0 n1 promote db n1; 0 n1 start ip n1; 100 n1 decide demote:db:n1 stop:ip:n1 \
        db+=n1 ip=n1; 100 n1 demote db n1; 101 n1 stop ip n1";
    let end = "118 n1 promote db n2; 119 n1 start ip n2";
    assert!(downtimes(&format!("{begin}; {end}")).is_empty());
    for lines in [
        format!("{begin}; 103 n1 failed monitor db n1; {end}"),
        format!("{begin}; 103 n1 failed start db n1; {end}"),
        format!("{begin}; {end}; 121 n1 failed start db n1"),
    ] {
        assert_eq!(downtimes(&lines), ["db 18.0 s, ip 18.0 s"], "{lines}");
    }
}

#[test]
fn a_service_is_down_until_it_runs_or_is_disabled() {
    for (end, expected, is_over) in [
        ("web", "web has not run since.", false),
        ("web=n1", "web runs on n1; it was down for 0.0 s to 12.0 s.", true),
        ("", "web was down until it was disabled or removed.", true),
    ] {
        let lost = "0 n1 start web n1; 105 n2 token 5; 111 n2 lost n1; 111 n2 online n1";
        let incident = incidents(&format!("{lost}; 112 n2 settled {end}")).remove(0);
        assert!(incident.summary.ends_with(expected), "{}", incident.summary);
        assert_eq!(incident.report(None, 0)[0].contains("ago, over"), is_over);
    }
}

#[test]
fn a_loss_of_quorum_that_stops_a_service_is_an_incident_unless_a_node_shut_down() {
    let stop = "100 n2 alone; 100 n2 decide stop:web:n2:no-quorum web=n2; 101 n2 stop web n2";
    let lines = format!("{stop}; 105 n1 fence n2; 106 n1 fenced n2; 107 n1 start web n1");
    assert_eq!(downtimes(&lines), ["web 6.0 s"]);
    assert!(downtimes(&format!("99 n2 left n1; {stop}")).is_empty());
}

#[test]
fn the_time_under_a_silent_dc_counts() {
    let recovery = "170 n2 decide recover:web:n2 web=n2; 170 n2 stop web n2; 171 n2 start web n2";
    for end in ["169 n2 responds n1", "165 n2 fence n1; 169 n2 fenced n1"] {
        let lines = format!("100 n2 failed monitor web n2; 115 n2 silent n1; {end}; {recovery}");
        assert_eq!(downtimes(&lines), ["web 71.0 s to 81.0 s"], "{end}");
    }
    // On the silent node itself, no monitor runs.
    for end in ["170 n1 responds n2; 170 n1 failed monitor web n2", "170 n1 fenced n2"] {
        let lines = format!("0 n1 start web n2; 120 n1 silent n2; {end}; {recovery}");
        assert_eq!(downtimes(&lines), ["web 1.0 s to 71.0 s"], "{end}");
    }
}

#[test]
fn a_service_that_is_already_down_is_named() {
    let all = incidents("0 n1 start web n1; 100 n2 lost n1; 900 n2 lost n3");
    assert!(all[1].summary.ends_with("web had been down since an earlier incident."));
}

/// The second at which each open outage began.
fn outages_of(lines: &str) -> Vec<(String, i64)> {
    let all = outages(&incidents(lines)).into_iter();
    all.map(|it| (it.resource, (it.since.ms() - START_MS) / 1000)).collect()
}

#[test]
fn an_outage_begins_with_the_failure_and_outlasts_every_attempt() {
    let failure = "0 n1 start web n1; 100 n1 failed monitor web n1; \
        100 n1 decide recover:web:n1 web=n1; 100 n1 stop web n1";
    let attempts = (1..40).map(|round| {
        let (at, node) = (100 + 27 * round, 1 + round % 3);
        format!(
            "; {at} n1 failed start web n{node}; {at} n1 decide recover:web:n{node}; \
             {at} n1 stop web n{node}; {at} n1 settled web"
        )
    });
    let lines = format!("{failure}{}", String::from_iter(attempts));
    assert_eq!(outages_of(&lines), [("web".into(), 100)]);
    assert_eq!(outages_of(&format!("{lines}; 2000 n1 start web n1")), []);
    assert_eq!(outages_of(&format!("{lines}; 2000 n1 settled")), [], "it was disabled");
}

#[test]
fn a_service_that_dies_just_after_its_start_has_not_recovered() {
    let crash = |at: i64, node: &str| {
        format!(
            "{at} n1 failed monitor web {node}; {at} n1 decide recover:web:{node} web={node}; \
             {at} n1 stop web {node}"
        )
    };
    let first = format!("0 n1 start web n1; {}; 200 n1 start web n2", crash(100, "n1"));
    assert_eq!(outages_of(&format!("{first}; {}", crash(202, "n2"))), [("web".into(), 100)]);
    assert_eq!(outages_of(&format!("{first}; {}", crash(300, "n2"))), [("web".into(), 300)]);
    let moved = format!("{first}; 900 n1 stop web n2; 901 n1 start web n1; {}", crash(902, "n1"));
    assert_eq!(outages_of(&moved), [("web".into(), 902)]);
}

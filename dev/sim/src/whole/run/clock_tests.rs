//! Failures under a DC whose clock is ahead.

use std::time::Duration;

use super::Run;
use crate::stack::admin::value_in;
use crate::whole::commands::Setting;
use crate::whole::faults::Fault;
use crate::whole::mix::{Mix, SERVICE, seconds};

/// The service runs on the other node.
fn under_a_dc_that_is_ahead() -> (Run<()>, usize) {
    let runs = (0..2)
        .map(|first_node| (Run::scripted(Mix { first_node, ..Mix::plain(2) }, ()), first_node));
    let (mut run, at) = { runs }.find(|(run, at)| !run.cluster.hosts[*at].is_dc()).unwrap();
    run.inject(Fault::ClockStep(1 - at, 36_000), Duration::ZERO);
    run.run_for(seconds(2));
    (run, at)
}

/// The fail count of one operation of the service, on each node that has one.
fn counts(run: &Run<()>, operation: &str) -> Vec<String> {
    let states = run.cluster.hosts[0].document().unwrap().child("status").unwrap().children();
    let name = format!("fail-count-{SERVICE}#{operation}");
    let counts = states.filter_map(|it| value_in(it.child("transient_attributes"), &name));
    counts.map(str::to_owned).collect()
}

#[test]
fn a_crash_counts_once() {
    let (mut run, at) = under_a_dc_that_is_ahead();
    // The plan and the count race.
    for _ in 0..4 {
        run.inject(Fault::ServiceDies, Duration::ZERO);
        run.run_for(seconds(15));
        assert!(run.cluster.runs(at, SERVICE));
        assert_eq!(counts(&run, "monitor_10000"), ["1"]);
        run.wait_for(|run| counts(run, "monitor_10000").is_empty());
    }
}

#[test]
fn a_fatal_failure_stops_all_attempts_until_it_expires() {
    let (mut run, _) = under_a_dc_that_is_ahead();
    run.inject(Fault::Setting(Setting::InvalidParameter), seconds(200));
    for _ in 0..140 {
        run.run_for(seconds(1));
        assert!(counts(&run, "start_0").len() <= 1, "a second node has tried");
        assert_eq!(counts(&run, "monitor_10000"), [""; 0], "the start counted as a success");
    }
    assert_eq!(counts(&run, "start_0"), ["INFINITY"]);
}

//! Tests that retry loops are delayed and normal recovery is not.

use super::*;

const N1: &str = "n1";
const NO_THRESHOLD: u32 = 0;

fn action(key: &str, node: &str, failed: bool) -> Occurrence {
    Occurrence::Action { key: key.to_owned(), node: node.to_owned(), failed }
}

fn event(what: &str) -> Occurrence {
    Occurrence::Event { what: what.to_owned(), node: N1.to_owned(), removed: false }
}

struct Fixture {
    backoff: RetryBackoff,
    now: Time,
    conditions: ClusterConditions,
    /// The highest `migration-threshold` in use.
    threshold: u32,
}

impl Fixture {
    fn new(threshold: u32) -> Fixture {
        let now = Time::from_millis(5000);
        let conditions = ClusterConditions::default();
        Fixture { backoff: RetryBackoff::default(), now, conditions, threshold }
    }

    fn advance(&mut self, ms: u64) {
        self.now = self.now + Duration::from_millis(ms);
        self.backoff.handle_timeout(self.now);
    }

    /// Runs a 50 ms transition, requests the next one `gap` ms later, and returns its delay.
    fn transition(&mut self, occurrences: &[Occurrence], gap: u64) -> Duration {
        self.advance(50);
        self.backoff.record_transition(self.now, occurrences);
        self.advance(gap);
        self.wait()
    }

    /// Advances time until planning is allowed; returns the time waited.
    fn wait(&mut self) -> Duration {
        let begun = self.now;
        self.backoff.plan_requested(self.now);
        while self.backoff.may_plan(self.now, self.conditions.clone(), || self.threshold)
            == PlanTiming::AfterDelay
        {
            self.now = self.backoff.next_deadline().expect("a delay has a deadline");
        }
        self.now.since(begun)
    }
}

/// A transition in which the stop succeeds and the start fails.
fn restart() -> [Occurrence; 2] {
    [action("db_stop_0", N1, false), action("db_start_0", N1, true)]
}

#[test]
fn a_failing_restart_waits_longer_each_time() {
    let mut fixture = Fixture::new(NO_THRESHOLD);
    let waits: Vec<u64> = (0..20).map(|_| fixture.transition(&restart(), 5).as_secs()).collect();
    assert_eq!(waits[..10], [0; 10]);
    assert_eq!(waits[10..], [1, 2, 4, 8, 16, 32, 60, 60, 60, 60]);
    let repeated = fixture.backoff.repeated().unwrap();
    assert_eq!((repeated.key.as_str(), repeated.node.as_str()), ("db_start_0", N1));
    assert_eq!((repeated.fails, repeated.times), (true, 20));
}

#[test]
fn a_loop_over_several_transitions_is_detected() {
    // The start fails on each node in turn, and by then the first node's failure has expired.
    let mut fixture = Fixture::new(NO_THRESHOLD);
    let mut waited = Duration::ZERO;
    for round in 0..12 {
        for node in ["n1", "n2", "n3"] {
            waited += fixture.transition(&[action("db_start_0", node, true)], 5);
        }
        assert_eq!(waited.is_zero(), round < 10, "{round}");
    }
}

/// A late attribute update splits each transition in two.
#[test]
fn the_failed_action_is_reported_even_after_a_stop_only_transition() {
    let mut fixture = Fixture::new(NO_THRESHOLD);
    let [stop, start] = restart();
    for _ in 0..10 {
        fixture.transition(std::slice::from_ref(&stop), 5);
        fixture.transition(std::slice::from_ref(&start), 5);
    }
    assert!(!fixture.transition(&[stop], 5).is_zero());
    let repeated = fixture.backoff.repeated().unwrap();
    assert_eq!((repeated.key.as_str(), repeated.fails), ("db_start_0", true));
}

#[test]
fn a_repeated_successful_action_is_delayed() {
    let mut fixture = Fixture::new(NO_THRESHOLD);
    for _ in 0..10 {
        assert!(fixture.transition(&[action("vm_stop_0", N1, false)], 100).is_zero());
    }
    assert!(!fixture.transition(&[action("vm_stop_0", N1, false)], 100).is_zero());
    assert!(!fixture.backoff.repeated().unwrap().fails);
}

#[test]
fn counting_up_to_a_threshold_is_not_slowed_down() {
    for threshold in [3, 10, 11, 25, 100] {
        let mut fixture = Fixture::new(threshold);
        for _ in 0..threshold {
            assert!(fixture.transition(&restart(), 5).is_zero(), "{threshold}");
        }
        // The resource moves to another node, which is a new action.
        let moved = [action("db_stop_0", N1, false), action("db_start_0", "n2", false)];
        assert!(fixture.transition(&moved, 5).is_zero(), "{threshold}");
    }
    // A very high threshold is capped.
    let mut fixture = Fixture::new(5000);
    assert!((0..150).any(|_| !fixture.transition(&restart(), 5).is_zero()));
}

#[test]
fn monitors_that_fail_now_and_then_are_not_slowed_down() {
    let mut fixture = Fixture::new(NO_THRESHOLD);
    let recovery = [
        action("web_stop_0", N1, false),
        action("web_start_0", N1, false),
        action("web_monitor_1000", N1, false),
    ];
    for _ in 0..100 {
        fixture.advance(50);
        fixture.backoff.record_transition(fixture.now, &recovery);
        fixture.advance(1000);
        fixture.backoff.record_event(fixture.now, &event("web_monitor_1000"));
        assert!(fixture.wait().is_zero());
    }
    assert_eq!(fixture.backoff.repeated(), None);
}

#[test]
fn retries_after_a_failure_timeout_are_not_slowed_down() {
    let mut fixture = Fixture::new(NO_THRESHOLD);
    for _ in 0..100 {
        assert!(fixture.transition(&restart(), 1000).is_zero());
    }
}

#[test]
fn transitions_that_make_progress_are_not_delayed() {
    let mut fixture = Fixture::new(NO_THRESHOLD);
    for n in 0..1000 {
        let occurrences =
            [action("db_start_0", N1, true), action(&format!("r{n}_start_0"), N1, false)];
        assert!(fixture.transition(&occurrences, 0).is_zero());
    }
    // Empty transitions are not delayed either.
    for _ in 0..1000 {
        fixture.backoff.record_event(fixture.now, &event("ping"));
        assert!(fixture.transition(&[], 0).is_zero());
    }
}

/// A fixture whose delay has just begun.
fn delayed() -> Fixture {
    let mut fixture = Fixture::new(NO_THRESHOLD);
    for _ in 0..15 {
        fixture.transition(&restart(), 5);
    }
    fixture.advance(50);
    fixture.backoff.record_transition(fixture.now, &restart());
    let timing = fixture.backoff.may_plan(fixture.now, fixture.conditions.clone(), || NO_THRESHOLD);
    assert_eq!(timing, PlanTiming::AfterDelay);
    fixture
}

#[test]
fn changed_conditions_reset_the_backoff() {
    let changes: [fn(&mut ClusterConditions); 2] = [
        |conditions| conditions.members.push(NodeId(3)),
        |conditions| conditions.quorate = !conditions.quorate,
    ];
    for change in changes {
        let mut fixture = delayed();
        change(&mut fixture.conditions);
        assert!(fixture.wait().is_zero());
        assert_eq!(fixture.backoff.repeated(), None);
        assert!(fixture.transition(&restart(), 5).is_zero(), "the count starts over");
    }
}

#[test]
fn new_events_skip_the_delay_but_repeated_ones_do_not() {
    let mut fixture = Fixture::new(NO_THRESHOLD);
    let mut round = |extra_event: Option<&str>| {
        fixture.advance(50);
        fixture.backoff.record_transition(fixture.now, &restart());
        // Each round updates these attributes.
        fixture.backoff.record_event(fixture.now, &event("fail-count-db"));
        fixture.backoff.record_event(fixture.now, &event("last-failure-db"));
        if let Some(what) = extra_event {
            fixture.backoff.record_event(fixture.now, &event(what));
        }
        fixture.wait()
    };
    for _ in 0..12 {
        round(None);
    }
    assert!(!round(None).is_zero());
    assert!(round(Some("web_monitor_10000")).is_zero(), "another resource failed");
    assert!(!round(None).is_zero(), "the backoff continues");
}

#[test]
fn the_backoff_resets_when_idle() {
    let mut fixture = delayed();
    fixture.wait();
    fixture.advance(50);
    fixture.backoff.record_transition(fixture.now, &[action("db_start_0", N1, false)]);
    assert!(fixture.backoff.repeated().is_some());
    let deadline = fixture.backoff.next_deadline().unwrap();
    fixture.advance(deadline.since(fixture.now).as_millis() as u64 + 1);
    assert_eq!(fixture.backoff.repeated(), None);
    assert_eq!(fixture.backoff.next_deadline(), None);
}

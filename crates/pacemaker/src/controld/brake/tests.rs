//! Circles and normal recovery, with made-up times.

use super::*;

const N1: &str = "n1";
const NO_THRESHOLD: u32 = 0;

fn did(key: &str, node: &str, failed: bool) -> Deed {
    Deed::Action { key: key.to_owned(), node: node.to_owned(), failed }
}

fn happened(what: &str) -> Deed {
    Deed::Event { what: what.to_owned(), node: N1.to_owned(), removed: false }
}

/// A brake, and a clock.
struct Ride {
    brake: Brake,
    now: Time,
    surroundings: Surroundings,
    threshold: u32,
}

impl Ride {
    fn new(threshold: u32) -> Ride {
        let now = Time::from_millis(5000);
        let surroundings = Surroundings::default();
        Ride { brake: Brake::default(), now, surroundings, threshold }
    }

    fn pass(&mut self, ms: u64) {
        self.now = self.now + Duration::from_millis(ms);
        self.brake.handle_timeout(self.now);
    }

    /// A transition that takes 50 ms, and how long the next plan waits that is wanted `gap` ms
    /// after its end.
    fn transition(&mut self, deeds: &[Deed], gap: u64) -> Duration {
        self.pass(50);
        self.brake.ended(self.now, deeds);
        self.pass(gap);
        self.wait()
    }

    /// Asks until the answer is "now".
    fn wait(&mut self) -> Duration {
        let begun = self.now;
        self.brake.wanted(self.now);
        while self.brake.ask(self.now, self.surroundings.clone(), || self.threshold)
            == Verdict::Wait
        {
            self.now = self.brake.next_deadline().expect("who waits has a deadline");
        }
        self.now.since(begun)
    }
}

fn restart() -> [Deed; 2] {
    [did("db_stop_0", N1, false), did("db_start_0", N1, true)]
}

#[test]
fn a_failing_restart_waits_longer_each_time() {
    let mut ride = Ride::new(NO_THRESHOLD);
    let waits: Vec<u64> = (0..20).map(|_| ride.transition(&restart(), 5).as_secs()).collect();
    assert_eq!(waits[..10], [0; 10]);
    assert_eq!(waits[10..], [1, 2, 4, 8, 16, 32, 60, 60, 60, 60]);
    let circle = ride.brake.circle().unwrap();
    assert_eq!((circle.key.as_str(), circle.node.as_str()), ("db_start_0", N1));
    assert_eq!((circle.fails, circle.times), (true, 20));
}

#[test]
fn a_circle_of_several_transitions_is_one_too() {
    // Wherever it is started it fails, and by then the first node is forgiven.
    let mut ride = Ride::new(NO_THRESHOLD);
    let mut waited = Duration::ZERO;
    for round in 0..12 {
        for node in ["n1", "n2", "n3"] {
            waited += ride.transition(&[did("db_start_0", node, true)], 5);
        }
        assert_eq!(waited.is_zero(), round < 10, "{round}");
    }
}

/// An attribute that comes late cuts each transition in two.
#[test]
fn the_failure_is_named_though_its_transition_did_nothing_but_stop() {
    let mut ride = Ride::new(NO_THRESHOLD);
    let [stop, start] = restart();
    for _ in 0..10 {
        ride.transition(std::slice::from_ref(&stop), 5);
        ride.transition(std::slice::from_ref(&start), 5);
    }
    assert!(!ride.transition(&[stop], 5).is_zero());
    let circle = ride.brake.circle().unwrap();
    assert_eq!((circle.key.as_str(), circle.fails), ("db_start_0", true));
}

#[test]
fn success_that_is_wanted_again_is_a_circle() {
    let mut ride = Ride::new(NO_THRESHOLD);
    for _ in 0..10 {
        assert!(ride.transition(&[did("vm_stop_0", N1, false)], 100).is_zero());
    }
    assert!(!ride.transition(&[did("vm_stop_0", N1, false)], 100).is_zero());
    assert!(!ride.brake.circle().unwrap().fails);
}

#[test]
fn counting_up_to_a_threshold_is_not_slowed_down() {
    for threshold in [3, 10, 11, 25, 100] {
        let mut ride = Ride::new(threshold);
        for _ in 0..threshold {
            assert!(ride.transition(&restart(), 5).is_zero(), "{threshold}");
        }
        // It moves on: another node, another action.
        let moved = [did("db_stop_0", N1, false), did("db_start_0", "n2", false)];
        assert!(ride.transition(&moved, 5).is_zero(), "{threshold}");
    }
    // Nobody waits for failure number 5000.
    let mut ride = Ride::new(5000);
    assert!((0..150).any(|_| !ride.transition(&restart(), 5).is_zero()));
}

#[test]
fn monitors_that_fail_now_and_then_are_not_slowed_down() {
    let mut ride = Ride::new(NO_THRESHOLD);
    let recovery = [
        did("web_stop_0", N1, false),
        did("web_start_0", N1, false),
        did("web_monitor_1000", N1, false),
    ];
    for _ in 0..100 {
        ride.pass(50);
        ride.brake.ended(ride.now, &recovery);
        ride.pass(1000);
        ride.brake.happened(ride.now, &happened("web_monitor_1000"));
        assert!(ride.wait().is_zero());
    }
    assert_eq!(ride.brake.circle(), None);
}

#[test]
fn retries_after_a_failure_timeout_are_not_slowed_down() {
    let mut ride = Ride::new(NO_THRESHOLD);
    for _ in 0..100 {
        assert!(ride.transition(&restart(), 1000).is_zero());
    }
}

#[test]
fn transitions_that_get_on_are_not_slowed_down() {
    let mut ride = Ride::new(NO_THRESHOLD);
    for n in 0..1000 {
        let deeds = [did("db_start_0", N1, true), did(&format!("r{n}_start_0"), N1, false)];
        assert!(ride.transition(&deeds, 0).is_zero());
    }
    // Nor are those that do nothing: many updates, nothing to be done about them.
    for _ in 0..1000 {
        ride.brake.happened(ride.now, &happened("ping"));
        assert!(ride.transition(&[], 0).is_zero());
    }
}

/// A brake that has just said "wait".
fn braked() -> Ride {
    let mut ride = Ride::new(NO_THRESHOLD);
    for _ in 0..15 {
        ride.transition(&restart(), 5);
    }
    ride.pass(50);
    ride.brake.ended(ride.now, &restart());
    let verdict = ride.brake.ask(ride.now, ride.surroundings.clone(), || NO_THRESHOLD);
    assert_eq!(verdict, Verdict::Wait);
    ride
}

#[test]
fn a_change_of_the_surroundings_ends_the_wait_and_the_story() {
    let changes: [fn(&mut Surroundings); 3] = [
        |around| around.configuration.1 += 1,
        |around| around.members.push(NodeId(3)),
        |around| around.quorate = !around.quorate,
    ];
    for change in changes {
        let mut ride = braked();
        change(&mut ride.surroundings);
        assert!(ride.wait().is_zero());
        assert_eq!(ride.brake.circle(), None);
        assert!(ride.transition(&restart(), 5).is_zero(), "it counts anew");
    }
}

#[test]
fn news_is_acted_on_at_once_but_fail_counts_are_none() {
    let mut ride = Ride::new(NO_THRESHOLD);
    let mut round = |news: Option<&str>| {
        ride.pass(50);
        ride.brake.ended(ride.now, &restart());
        // Each round leaves its own traces.
        ride.brake.happened(ride.now, &happened("fail-count-db"));
        ride.brake.happened(ride.now, &happened("last-failure-db"));
        if let Some(what) = news {
            ride.brake.happened(ride.now, &happened(what));
        }
        ride.wait()
    };
    for _ in 0..12 {
        round(None);
    }
    assert!(!round(None).is_zero());
    assert!(round(Some("web_monitor_10000")).is_zero(), "another resource failed");
    assert!(!round(None).is_zero(), "the circle goes on");
}

#[test]
fn the_story_ends_when_nothing_follows() {
    let mut ride = braked();
    ride.wait();
    ride.pass(50);
    ride.brake.ended(ride.now, &[did("db_start_0", N1, false)]);
    assert!(ride.brake.circle().is_some());
    let deadline = ride.brake.next_deadline().unwrap();
    ride.pass(deadline.since(ride.now).as_millis() as u64 + 1);
    assert_eq!(ride.brake.circle(), None);
    assert_eq!(ride.brake.next_deadline(), None);
}

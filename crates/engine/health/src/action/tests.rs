//! Three nodes on an ideal ring. Node 3 is sick.

use super::*;
use crate::drain::Answer;
use crate::report::Report;
use crate::verdict::Place;

const SICK: u32 = 3;

#[derive(Default)]
struct Ring {
    now: Time,
    actions: [Action; 3],
    is_cured: bool,
    has_pacemaker: bool,
    /// The answer of the DC, which is node 1.
    drain: Option<Drain>,
    /// A member of another implementation or release.
    foreign: Option<u32>,
    /// A member whose path to the sick node is still bad.
    doubter: Option<u32>,
    lacks_quorum: bool,
    is_stalled: bool,
    /// How long nodes 1 and 2 have not answered.
    silent_ms: [u64; 2],
    /// Changes the verdict about the sick node.
    verdict: Option<fn(&mut Verdict)>,
    lacks_spare_vote: bool,
}

impl Ring {
    fn managed(drain: Option<Drain>) -> Ring {
        let mut ring = Ring { has_pacemaker: true, drain, ..Ring::default() };
        ring.run(3);
        ring
    }

    fn bars(&self) -> [bool; 2] {
        [0, 1].map(|at| matches!(self.actions[at].phase, Phase::Barring { .. }))
    }

    fn is_out(&self) -> bool {
        self.bars().contains(&true) || self.actions[2].contact(self.now) == Contact::Isolated
    }

    fn stops_manager(&self) -> bool {
        self.actions[2].stops_manager(SICK)
    }

    fn run(&mut self, seconds: u32) {
        for _ in 0..seconds * 10 {
            self.now = self.now + Duration::from_millis(100);
            (1..=3).for_each(|me| self.update(me));
        }
    }

    fn update(&mut self, me: u32) {
        let is_member = |it: &u32| !self.is_out() || (*it == SICK) == (me == SICK);
        let members: Vec<u32> = (1..=3).filter(is_member).collect();
        let report = |node: u32| Report {
            votes: self.foreign != Some(node),
            vote: self.actions[node as usize - 1].vote(),
            answer: self.drain.filter(|_| node == 1).map(|drain| Answer { node: SICK, drain }),
            ..Report::default()
        };
        let is_stopped = self.stops_manager();
        let mut verdict = Verdict {
            place: Place { node: SICK, peer: None, link: None },
            symptom: Symptom::Pauses { count: 2 },
            stalls: if self.is_cured { 0 } else { 2 },
            state: State::Member,
        };
        self.verdict.inspect(|change| change(&mut verdict));
        let facts = Facts {
            me,
            members: &members,
            reports: &members.iter().map(|it| (*it, report(*it))).collect(),
            is_settled: true,
            is_stalled: self.is_stalled,
            verdicts: &[verdict],
            acts: self.foreign != Some(me),
            is_quorate: members.len() > 1 && !self.lacks_quorum,
            has_manager: &|node| self.has_pacemaker && !(node == SICK && is_stopped),
            can_spare: &|_| !self.lacks_spare_vote,
            silent_for: &|node| Duration::from_millis(self.silent_ms[node as usize - 1]),
            is_clean: &|_| self.doubter != Some(me),
            detection_time: Duration::from_secs(8),
        };
        self.is_cured |= self.actions[me as usize - 1].update(self.now, &facts);
    }
}

#[test]
fn a_node_leaves_only_when_it_is_empty() {
    for drain in [None, Some(Drain::Needed), Some(Drain::Moving)] {
        let mut ring = Ring::managed(drain);
        assert_eq!(ring.actions[0].suspect(), Some(SICK));
        assert!(!ring.is_out() && !ring.stops_manager(), "{drain:?}");
        ring.drain = Some(Drain::Empty);
        ring.run(2);
        assert!(ring.bars() == [true; 2] && ring.stops_manager(), "{drain:?}");
    }
}

/// The state of a member while the resource manager moves the services.
pub(crate) fn draining() -> Action {
    let [action, ..] = Ring::managed(Some(Drain::Moving)).actions;
    action
}

#[test]
fn a_needed_node_returns_at_once() {
    let causes: [fn(&mut Ring); 4] = [
        |ring| ring.drain = Some(Drain::Needed),
        |ring| ring.lacks_quorum = true,
        |ring| ring.is_stalled = true,
        |ring| ring.actions[1] = Action::default(),
    ];
    for (number, cause) in causes.iter().enumerate() {
        let mut ring = Ring::managed(Some(Drain::Empty));
        assert!(ring.is_out());
        cause(&mut ring);
        ring.run(1);
        assert!(!ring.is_out() && !ring.stops_manager(), "cause {number}");
    }
}

#[test]
fn an_exclusion_outlasts_an_election_but_not_a_dc_without_an_answer() {
    let mut ring = Ring::managed(Some(Drain::Empty));
    ring.drain = None;
    ring.run(9);
    assert!(ring.is_out());
    ring.run(2);
    assert!(!ring.is_out());
}

#[test]
fn the_members_end_an_exclusion_together_and_a_relapse_lasts_longer() {
    let mut ring = Ring { doubter: Some(2), ..Ring::default() };
    ring.run(100);
    ring.doubter = None;
    for clean_time in [30, 60] {
        ring.is_cured = false;
        ring.run(clean_time - 1);
        assert_eq!(ring.bars(), [true; 2]);
        ring.run(3);
        assert!(!ring.is_out() && !ring.stops_manager());
    }
}

#[test]
fn the_start_of_pacemaker_ends_an_exclusion_that_it_has_not_allowed() {
    let mut ring = Ring::default();
    ring.run(3);
    assert!(ring.is_out());
    ring.has_pacemaker = true;
    ring.run(1);
    assert!(!ring.is_out());
}

#[test]
fn a_node_leaves_members_that_do_not_vote_only_without_pacemaker() {
    for has_pacemaker in [false, true] {
        let drain = has_pacemaker.then_some(Drain::Empty);
        let mut ring = Ring { foreign: Some(2), has_pacemaker, drain, ..Ring::default() };
        ring.run(3);
        assert_eq!((ring.is_out(), ring.bars()), (!has_pacemaker, [false; 2]));
        ring.run(30);
        assert!(!ring.is_out());
    }
}

#[test]
fn a_node_that_cannot_leave_by_itself_is_barred_when_it_is_empty() {
    let mut ring = Ring { foreign: Some(SICK), has_pacemaker: true, ..Ring::default() };
    for drain in [Drain::Moving, Drain::Empty] {
        ring.drain = Some(drain);
        ring.run(3);
        assert_eq!(ring.is_out(), drain == Drain::Empty);
    }
}

#[test]
fn only_a_node_that_has_stalled_the_ring_twice_and_can_be_spared_is_accused() {
    let causes: [fn(&mut Ring); 4] = [
        |ring| ring.verdict = Some(|it| it.stalls = 1),
        |ring| ring.verdict = Some(|it| it.place.peer = Some(1)),
        |ring| ring.verdict = Some(|it| it.symptom = Symptom::Disk),
        |ring| ring.lacks_spare_vote = true,
    ];
    for (number, cause) in causes.iter().enumerate() {
        for foreign in [None, Some(2)] {
            let mut ring = Ring { foreign, ..Ring::default() };
            cause(&mut ring);
            ring.run(3);
            assert_eq!((ring.is_out(), ring.actions[0].vote()), (false, None), "cause {number}");
        }
    }
}

#[test]
fn an_excluded_node_stops_waiting_when_all_members_have_failed() {
    for (silent_ms, returns) in [([8000, 8000], true), ([8000, 7999], false), ([0, 8000], false)] {
        let mut ring = Ring::managed(Some(Drain::Empty));
        ring.silent_ms = silent_ms;
        ring.run(4);
        assert_eq!(ring.actions[2].contact(ring.now), Contact::Waiting, "{silent_ms:?}");
        ring.run(5);
        assert_eq!(ring.stops_manager(), !returns, "{silent_ms:?}");
    }
}

#[test]
fn a_node_that_has_left_alone_returns_when_one_member_fails_and_another_answers() {
    for (silent_ms, returns) in
        [([8000, 399], true), ([0, 8000], true), ([7999, 0], false), ([8000, 400], false)]
    {
        let mut ring = Ring { foreign: Some(2), ..Ring::default() };
        ring.run(3);
        ring.silent_ms = silent_ms;
        ring.run(1);
        assert_eq!(ring.is_out(), !returns, "{silent_ms:?}");
    }
}

#[test]
fn relapses_last_at_most_ten_minutes_and_are_forgotten_after_an_hour() {
    let mut ring = Ring { foreign: Some(2), ..Ring::default() };
    let relapses = [30, 60, 120, 240, 480, 600].map(|clean_time| (0, clean_time));
    for (pause, clean_time) in relapses.into_iter().chain([(3590, 600), (3600, 30)]) {
        ring.now = ring.now + Duration::from_secs(pause);
        ring.is_cured = false;
        ring.run(clean_time);
        assert!(ring.is_out(), "{clean_time}");
        ring.run(1);
        assert!(!ring.is_out(), "{clean_time}");
    }
}

#[test]
fn each_node_shows_the_state_of_the_sick_one() {
    for (drain, state) in [
        (Drain::Needed, None),
        (Drain::Moving, Some(State::Leaving)),
        (Drain::Empty, Some(State::Excluded)),
    ] {
        let ring = Ring::managed(Some(drain));
        let shown = [1, 2, 3].map(|me| ring.actions[me as usize - 1].subject(me));
        assert_eq!(shown, [state.map(|it| (SICK, it)); 3], "{drain:?}");
    }
}

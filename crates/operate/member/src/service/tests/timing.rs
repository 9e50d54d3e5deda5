//! When one node service retries, reports and gives up. It wakes only at its own deadlines.

use super::*;
use crate::job::{Absence, Condition, Fallback};

const OWN: Peer = Peer { node: NodeId(1), pid: 1 };

struct Lone {
    service: Service,
    now: Time,
    answer: Attempt,
    tries: Vec<Time>,
    reports: Vec<Time>,
}

impl Lone {
    /// Begins a job of one step. The other nodes have no service.
    fn new(count: usize, step: Step, answer: Attempt) -> Lone {
        let start = Start { nodes: (0..count).map(node).collect(), conf: Vec::new() };
        let steps = vec![(step, Fallback::default())];
        let job = Job { steps, ..recipes::change("test", start, Vec::new()) };
        let record = Record::new(JobId(1), 1, "root".into(), node(0), Default::default(), job);
        let mut service = Service::new(Time::ZERO, OWN.node, State::default());
        service.handle_input(Time::ZERO, Input::Submit(record.into(), Some(Secrets::default())));
        Lone { service, now: Time::ZERO, answer, tries: Vec::new(), reports: Vec::new() }
    }

    fn run(&mut self, seconds: u64) -> Published {
        let end = self.now + Duration::from_secs(seconds);
        loop {
            while let Some(output) = self.service.poll_output() {
                let input = match output {
                    Output::Store => Input::Stored(Ok(())),
                    Output::Send(message) => {
                        self.reports.push(self.now);
                        Input::Message(OWN, message)
                    }
                    Output::Try(_) => {
                        self.tries.push(self.now);
                        Input::Attempted(self.answer.clone())
                    }
                    Output::Erase | Output::Log(_) => continue,
                };
                self.service.handle_input(self.now, input);
            }
            let Some(at) = self.service.next_deadline().filter(|at| *at <= end) else { break };
            self.now = at;
            self.service.handle_timeout(at);
        }
        self.now = end;
        self.service.published(end, 0)
    }

    #[track_caller]
    fn assert_fails_after(&mut self, seconds: u64) {
        assert!(self.run(seconds - 1).current.is_some());
        assert_eq!(Vec::from_iter(self.run(2).ended.iter().map(|it| it.result.is_err())), [true]);
        assert_eq!(self.service.next_deadline(), None);
    }

    #[track_caller]
    fn assert_stuck_after(&mut self, seconds: u64, why: &str) {
        for (wait, is_stuck) in [(seconds, false), (1, true)] {
            let job = self.run(wait).current.unwrap();
            assert_eq!((job.stuck, job.delay.as_deref()), (is_stuck, Some(why)));
        }
    }
}

fn drain() -> Step {
    Step::Host(HostStep::Drain(node(0)))
}

fn gaps_ms(times: &[Time]) -> Vec<u128> {
    times.windows(2).map(|it| it[1].since(it[0]).as_millis()).collect()
}

#[test]
fn a_step_is_tried_twice_a_second_and_reported_every_five() {
    let mut it = Lone::new(1, drain(), Attempt::Busy("moving".into()));
    it.run(0);
    it.reports = vec![it.now];
    it.run(10);
    assert_eq!(gaps_ms(&it.tries), [500; 20]);
    assert_eq!(gaps_ms(&it.reports), [5000; 2]);
}

#[test]
fn each_wait_fails_at_its_limit() {
    let turn = |absence| Step::Host(HostStep::TakeTurn(node(0), absence));
    let vote = Condition::Vote { host: "w".into(), port: 1, limit: Duration::from_secs(45) };
    for (step, seconds) in [
        (Step::AwaitLink(1), 10),
        (Step::Await(Condition::Token { ms: 1 }), 10),
        (Step::Await(vote), 45),
        (Step::Await(Condition::AllVotes), 60),
        (turn(Absence::Removal), 10),
        (turn(Absence::Restart), 60),
        (Step::Host(HostStep::AwaitOnline(node(0))), 240),
        (drain(), 30),
    ] {
        Lone::new(1, step, Attempt::NotYet("waiting".into())).assert_fails_after(seconds);
    }
}

#[test]
fn after_a_restart_only_pacemakers_steps_get_five_more_minutes() {
    for (step, seconds) in [(drain(), 330), (Step::AwaitLink(1), 10)] {
        let mut it = Lone::new(1, step, Attempt::NotYet("waiting".into()));
        it.run(5);
        it.service = Service::new(it.now, OWN.node, it.service.state().clone());
        it.assert_fails_after(seconds);
    }
}

#[test]
fn a_busy_step_is_stuck_after_35_minutes_and_a_blocked_one_at_once() {
    Lone::new(1, drain(), Attempt::Busy("moving".into())).assert_stuck_after(35 * 60, "moving");
    let job = Lone::new(1, drain(), Attempt::Blocked("banned".into())).run(0).current.unwrap();
    assert_eq!((job.stuck, job.delay.as_deref()), (true, Some("n1: banned")));
}

#[test]
fn a_job_waits_for_an_absent_node_and_says_why() {
    for (step, in_ring, seconds, why) in [
        (drain(), 1, 30, "cannot reach n2"),
        (drain(), 2, 30, "no reply from quorate-member on n2"),
        (Step::Host(HostStep::Restart(node(1), None)), 1, 600, "n2 restarts"),
        (Step::Host(HostStep::Restart(node(0), None)), 1, 30, "cannot reach n2"),
    ] {
        let mut it = Lone::new(2, step, Attempt::DONE);
        it.service.handle_input(it.now, Input::Ring((1..=in_ring).map(NodeId).collect()));
        it.assert_stuck_after(seconds, why);
        assert_eq!(it.tries, []);
    }
}

//! Each rule is broken by one history, and holds for a similar one.

use super::super::plan::{Cut, Layout};
use super::*;

const LIMIT: Duration = lab::DEADLINE;

fn plan(layout: Layout) -> Plan {
    let (standby, steps) = Default::default();
    Plan {
        layout,
        is_in_maintenance: false,
        has_shutdown_lock: false,
        standby,
        steps,
        ..Plan::draw(0)
    }
}

struct History<'a> {
    judge: Judge<'a>,
    facts: Facts,
    now: Duration,
}

/// A healthy cluster with all services on node 1.
fn start(plan: &Plan) -> History<'_> {
    let mut facts = Facts::new(plan.layout);
    facts.hosts.extend((1..=plan.layout.hosts()).map(|host| (host, State::Running)));
    let history = History { judge: Judge::new(plan, LIMIT), facts, now: Duration::ZERO };
    history.ring(&Vec::from_iter(plan.layout.nodes()), true).services_on(&[1])
}

impl History<'_> {
    fn then(mut self, change: impl FnOnce(&mut Facts)) -> Self {
        change(&mut self.facts);
        self.judge.handle_facts(self.now, &self.facts);
        self
    }

    fn event(mut self, event: Event) -> Self {
        self.judge.handle_event(self.now, &self.facts, &event);
        self.then(|facts| match event {
            Event::Step(Step::Cut(cut)) => facts.cuts.push(cut),
            Event::Step(Step::Boot(host)) => _ = facts.hosts.insert(host, State::Running),
            Event::Step(Step::PowerCut(host)) | Event::Fenced { target: host, .. } => {
                facts.hosts.remove(&host);
                facts.rings.remove(&host);
                facts.instances.retain(|it| it.node != host);
            }
            _ => {}
        })
    }

    fn step(self, step: Step) -> Self {
        self.event(Event::Step(step))
    }

    fn split(self, node: usize) -> Self {
        self.step(Step::Cut(Cut::Split([node].into())))
    }

    fn fence(self, by: usize, target: usize) -> Self {
        self.event(Event::Fenced { by, target })
    }

    fn ring(self, nodes: &[usize], is_quorate: bool) -> Self {
        let ring = Ring { members: nodes.iter().copied().collect(), is_quorate, serial: 0 };
        self.then(|facts| facts.rings.extend(nodes.iter().map(|n| (*n, ring.clone()))))
    }

    fn services_on(self, nodes: &[usize]) -> Self {
        let all = |&node| SERVICES.map(|service| Instance { service, node, pid: 9 });
        self.then(|facts| facts.instances = nodes.iter().flat_map(all).collect())
    }

    fn status(self, text: &str) -> Self {
        let nodes = self.facts.running_nodes().into_iter();
        nodes.fold(self, |it, node| it.event(Event::Status { node, text: text.into() }))
    }

    fn write(self, name: &str) -> Self {
        let ring = self.facts.rings[&1].clone();
        self.event(Event::Written { node: 1, name: name.into(), ring })
    }

    fn survey(self, cibs: [Option<&str>; 3]) -> Self {
        self.event(Event::Surveyed(cibs.map(|it| it.map(str::to_owned)).into()))
    }

    fn wait(mut self, time: Duration) -> Self {
        self.now += time;
        self.then(|_| {})
    }

    /// The state lasts beyond the limit, with a status that admits it.
    fn lasts(self) -> Self {
        self.status("act   a does not run.").wait(2 * LIMIT)
    }

    #[track_caller]
    fn breaks(self, rules: &[Rule]) -> Self {
        assert_eq!(Vec::from_iter(self.judge.violations().keys().copied()), rules);
        self
    }
}

/// Node 1 has won a split, and node 2 has booted again.
fn survivor(plan: &Plan) -> History<'_> {
    let fenced = start(plan).split(1).ring(&[1], true).fence(1, 2);
    fenced.step(Step::Boot(2)).ring(&[2], false).event(Event::Settled).lasts().breaks(&[])
}

#[test]
fn a_service_starts_elsewhere_only_after_it_has_ended() {
    let plan = plan(Layout::Plain(3));
    start(&plan).split(1).fence(2, 1).services_on(&[2]).lasts().breaks(&[]);
    start(&plan).split(1).services_on(&[1, 2]).breaks(&[Rule::ActiveTwice]);
}

#[test]
fn a_node_without_quorum_stops_its_services_except_in_maintenance() {
    let (three, two) = (plan(Layout::Plain(3)), plan(Layout::Witness(2)));
    // Its engine still reports quorum.
    start(&three).split(1).wait(LIMIT).breaks(&[]).lasts().breaks(&[Rule::RunsWithoutQuorum]);
    start(&two).split(1).ring(&[1], false).lasts().breaks(&[Rule::RunsWithoutQuorum]);
    survivor(&two).step(Step::PowerCut(3)).lasts().breaks(&[]);
    start(&Plan { is_in_maintenance: true, ..three }).split(1).lasts().breaks(&[]);
}

#[test]
fn a_repaired_cluster_comes_to_rest_with_one_cib() {
    let (plan, x) = (plan(Layout::Plain(3)), Some("x"));
    let repaired = || start(&plan).event(Event::Repaired);
    repaired().survey([x, x, Some("y")]).survey([x; 3]).lasts().breaks(&[]);
    repaired().survey([x, x, Some("y")]).lasts().breaks(&[Rule::CibsDiffer]);
    repaired().survey([x, x, None]).lasts().breaks(&[Rule::TransitionStuck]);
    repaired().lasts().breaks(&[Rule::TransitionStuck]);
}

#[test]
fn a_change_with_quorum_is_kept() {
    let (plan, cibs) = (plan(Layout::Plain(3)), [Some(r#"name="kept""#); 3]);
    start(&plan).write("kept").write("x").survey(cibs).breaks(&[]);
    start(&plan).write("lost").write("kept").survey(cibs).breaks(&[Rule::ChangeLost]);
    start(&plan).write("x").ring(&[1], false).write("y").write("z").survey(cibs).breaks(&[]);
}

#[test]
fn a_service_stops_only_for_a_reason() {
    let plan = plan(Layout::Plain(3));
    let new_pids = |facts: &mut Facts| {
        facts.instances = facts.instances.iter().map(|it| Instance { pid: 10, ..*it }).collect();
    };
    start(&plan).split(3).then(new_pids).breaks(&[Rule::RestartedForNothing]);
    start(&plan).split(3).split(2).then(new_pids).breaks(&[]);
    start(&plan).step(Step::Change(2, Change::Standby(1))).services_on(&[2]).breaks(&[]);
}

#[test]
fn a_sick_node_keeps_a_service_that_cannot_move() {
    let (plan, pause) = (plan(Layout::Plain(3)), Step::Pause(1, Duration::ZERO));
    start(&plan).step(pause.clone()).services_on(&[]).breaks(&[]);
    let plan = Plan { standby: [2, 3].into(), ..plan };
    start(&plan).step(pause).services_on(&[]).breaks(&[Rule::RestartedForNothing]);
}

#[test]
fn a_restart_of_the_witness_is_no_reason_to_stop() {
    let plan = plan(Layout::Witness(2));
    let restarted = survivor(&plan).step(Step::Kill(3, Daemon::Witness));
    restarted.services_on(&[]).breaks(&[Rule::RestartedForNothing]);
    survivor(&plan).step(Step::PowerCut(3)).services_on(&[]).breaks(&[]);
}

#[test]
fn a_daemon_ends_only_after_a_fault_and_in_order() {
    let (plan, kill) = (plan(Layout::Plain(3)), Step::Kill(2, Daemon::Based));
    let exit = |host, status| {
        start(&plan).step(kill.clone()).event(Event::Exited { host, daemon: Daemon::Attrd, status })
    };
    exit(2, 1).breaks(&[]);
    for (host, status) in [(3, 1), (3, KILLED_STATUS), (2, PANIC_STATUS), (2, 128 + libc::SIGSEGV)]
    {
        exit(host, status).breaks(&[Rule::DaemonCrashed]);
    }
    let panic = Event::Panicked { host: 2, line: String::new() };
    start(&plan).event(panic).breaks(&[Rule::DaemonCrashed]);
}

#[test]
fn only_the_sick_node_is_fenced() {
    let plan = plan(Layout::Plain(3));
    let sick = || start(&plan).step(Step::Cut(Cut::Loss(3, 50)));
    sick().ring(&[1, 2], true).fence(1, 3).breaks(&[]);
    sick().ring(&[1, 3], true).fence(1, 2).breaks(&[Rule::HealthyFenced]);
}

#[test]
fn a_minority_wins_only_against_a_majority_without_the_witness() {
    let plan = plan(Layout::Lms(3));
    let split = || start(&plan).split(1).ring(&[1], true);
    split().fence(1, 2).breaks(&[Rule::MajorityFenced]);
    split().step(Step::Cut(Cut::Pair(2, 4))).fence(1, 2).breaks(&[]);
}

#[test]
fn a_fenced_node_rejoins_before_it_fences() {
    let plan = plan(Layout::Witness(2));
    let restarted = survivor(&plan).step(Step::Kill(1, Daemon::Member));
    restarted.ring(&[2], true).fence(2, 1).breaks(&[Rule::SurvivorFenced]);
    survivor(&plan).ring(&[1, 2], true).split(1).ring(&[2], true).fence(2, 1).breaks(&[]);
}

#[test]
fn services_run_during_a_fault_if_they_can() {
    let (three, two) = (plan(Layout::Plain(3)), plan(Layout::Witness(2)));
    let lost = |plan| start(plan).step(Step::PowerCut(1));
    lost(&three).lasts().breaks(&[Rule::ServiceDown]);
    lost(&three).split(2).lasts().breaks(&[]);
    lost(&two).lasts().breaks(&[Rule::ServiceDown]);
    lost(&two).step(Step::PowerCut(3)).lasts().breaks(&[]);
    lost(&two).step(Step::Change(2, Change::Standby(2))).lasts().breaks(&[]);
    // Node 2 may be outdated.
    start(&two)
        .step(Step::PowerCut(2))
        .step(Step::PowerCut(1))
        .step(Step::Boot(2))
        .lasts()
        .breaks(&[]);
    survivor(&two).step(Step::PowerCut(1)).lasts().breaks(&[]);
}

#[test]
fn the_vote_goes_to_the_half_that_can_use_it() {
    let plan = plan(Layout::Witness(4));
    let cut = start(&plan).step(Step::Cut(Cut::Pair(1, 5)));
    let split = cut.step(Step::Cut(Cut::Split([1, 2].into()))).ring(&[3, 4], false);
    split.services_on(&[]).lasts().breaks(&[Rule::ServiceDown]);
}

#[test]
fn the_status_admits_that_a_service_stays_down() {
    let plan = plan(Layout::Plain(3));
    let says = |text| start(&plan).step(Step::PowerCut(1)).split(2).status(text).wait(2 * LIMIT);
    for text in ["Everything runs.", "n1 is offline. All services run.", "Nothing to do yet."] {
        says(text).breaks(&[Rule::StatusUntrue]);
    }
    says("act   No quorum.\nwait  No DC.\n      Nothing to do yet.").breaks(&[]);
}

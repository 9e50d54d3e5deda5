//! Nodes that are fenced, or are off, while actions run.

use cib::Op;

use super::*;
use crate::stack::admin;
use crate::stack::document::{FAR, REMOTE};
use crate::stack::host::ADMIN;
use crate::whole::commands::{Setting, terminal};
use crate::whole::mix::{Fencing, Mix};
use crate::whole::run::Run;

const DELAY: Duration = seconds(19);

fn place(cluster: &Cluster, resource: &str) -> Option<usize> {
    cluster.all().find(|at| cluster.runs(*at, resource))
}

fn configure(cluster: &mut Cluster, section: xml::Element) {
    let (name, at) = (section.name().to_owned(), terminal(cluster).unwrap());
    cluster
        .with_host(at, |host, env| admin::configure(host, env, ADMIN, Op::Modify, &name, section));
    cluster.events.push((0, Event::JobActs));
}

/// A slow action of `vm` runs on a node that is not the DC, and there the stop of [`SERVICE`] has
/// just failed. Returns that node. The token timeout is longer than any reboot.
fn after_a_failed_stop(task: Task) -> (Run<SlowAgents>, usize) {
    let mut run = Run::scripted(Mix { token_ms: 30_000, ..Mix::plain(5) }, SlowAgents::default());
    let at = run.cluster.all().find(|at| !run.cluster.hosts[*at].is_dc()).unwrap();
    let homes = ["vm", SERVICE].map(|rsc| {
        let (id, node) = (format!("home-{rsc}"), format!("n{}", at + 1));
        element("rsc_location", &[("id", &id), ("rsc", rsc), ("node", &node), ("score", "100")])
    });
    configure(&mut run.cluster, list("constraints", homes));
    run.run_for(seconds(10));
    assert_eq!([place(&run.cluster, "vm"), place(&run.cluster, SERVICE)], [Some(at); 2]);
    run.driver.delays.insert(("vm", task), DELAY);
    run.driver.crash(&mut run.cluster, "vm");
    run.wait_for(|it| it.driver.slow(&it.cluster).next().is_some());
    run.inject(Fault::Agent(at, SERVICE, "stop", AgentFault::Fails), seconds(3));
    run.inject(Fault::Setting(Setting::Disabled), seconds(3));
    (run, at)
}

#[test]
fn a_member_is_fenced_after_its_stops_but_during_its_starts() {
    for task in Task::ALL {
        let (mut run, at) = after_a_failed_stop(task);
        let end = run.driver.running[0].end;
        run.wait_for(|it| !it.cluster.machines[at].is_on());
        assert_eq!(run.cluster.found.violation, None);
        assert_eq!(run.cluster.now() > end, task == Task::Stop, "{task:?}");
        assert!(run.cluster.now() < end + seconds(2));
        assert_eq!(run.end(), None);
    }
}

#[test]
fn a_service_does_not_wait_for_its_start_on_a_node_that_has_rebooted() {
    let (mut run, at) = after_a_failed_stop(Task::Start);
    run.wait_for(|it| !it.cluster.machines[at].is_on());
    run.wait_for(|it| has_joined(&it.cluster, at));
    run.run_for(seconds(10));
    assert!(place(&run.cluster, "vm").is_some());
    assert_eq!(run.end(), None);
}

#[test]
fn the_wait_for_a_stop_ends_with_the_controller_of_its_node() {
    let (mut run, at) = after_a_failed_stop(Task::Stop);
    run.run_for(seconds(1));
    assert!(run.cluster.machines[at].is_on());
    run.inject(Fault::DaemonKilled(at, pacemaker::pacemakerd::Daemon::Controld), Duration::ZERO);
    let end = run.driver.running[0].end;
    run.wait_for(|it| !it.cluster.machines[at].is_on());
    assert!(run.cluster.now() < end + seconds(2));
    assert_eq!(run.end(), None);
}

/// The failure is older than `failure-timeout` when the DC reads it.
#[test]
fn a_failed_stop_that_arrives_late_is_counted_and_gets_its_node_fenced() {
    for is_clock_behind in [true, false] {
        let mut run = Run::scripted(Mix { first_node: 2, ..Mix::plain(3) }, ());
        let dc = run.cluster.all().find(|at| run.cluster.hosts[*at].is_dc()).unwrap();
        let at = place(&run.cluster, SERVICE).unwrap();
        assert_ne!(dc, at);
        run.inject(Fault::Agent(at, SERVICE, "stop", AgentFault::Hangs), seconds(60));
        run.inject(Fault::Setting(Setting::Standby(at)), seconds(90));
        if is_clock_behind {
            run.inject(Fault::ClockStep(at, -3600), Duration::ZERO);
        } else {
            run.run_for(seconds(19));
            run.inject(Fault::Frozen(dc), seconds(35));
        }
        let end = run.cluster.now() + seconds(if is_clock_behind { 23 } else { 38 });
        run.wait_for(|it| !it.cluster.machines[at].is_on());
        assert!(run.cluster.now() < end, "{is_clock_behind}");
        assert_eq!(run.end(), None);
    }
}

/// Removes `reconnect_interval`. An attempt to connect takes 20 s, and its failure expires after
/// 30 s, so one of three nodes can always try again.
struct EndlessAttempts;

impl Driver for EndlessAttempts {
    fn prepare(&mut self, cluster: &mut Cluster) {
        for host in &mut cluster.hosts {
            Arc::make_mut(&mut host.disk).for_each_mut(&mut |it| {
                it.retain_children(|pair| pair.get("name") != Some("reconnect_interval"));
            });
        }
    }
}

/// Sets the score of [`FAR`] for the remote node.
fn place_far(run: &mut Run<EndlessAttempts>, score: &str) {
    let location = element("rsc_location", &[("id", &format!("l-{FAR}")), ("score", score)]);
    configure(&mut run.cluster, list("constraints", [location]));
    run.run_for(seconds(5));
}

fn add_unprobed_service(run: &mut Run<EndlessAttempts>) {
    configure(&mut run.cluster, list("resources", [dummy("new", &["monitor 10s 20s"])]));
}

#[test]
fn a_remote_host_that_is_off_does_not_keep_other_services_down() {
    for fencing in [Fencing::Power(500), Fencing::None] {
        let mut run =
            Run::scripted(Mix { has_remote: true, fencing, ..Mix::plain(3) }, EndlessAttempts);
        let keep_off = |run: &mut Run<EndlessAttempts>, span: u32| {
            for _ in 0..span * 10 {
                run.cluster.remotes.power_off(run.cluster.now(), REMOTE);
                run.run_for(millis(100));
            }
        };
        // Without fencing, only a node without resources is known to run none.
        place_far(&mut run, if fencing == Fencing::None { "-1000" } else { "100" });
        run.inject(Fault::RemoteCrash, seconds(100));
        keep_off(&mut run, 60);
        add_unprobed_service(&mut run);
        keep_off(&mut run, 3);
        assert!(place(&run.cluster, "new").is_some(), "{fencing:?}");
        assert!(place(&run.cluster, FAR).is_some(), "{fencing:?}");
        place_far(&mut run, "100");
        assert_eq!(run.end(), None);
    }
}

#[test]
fn starts_wait_for_one_attempt_of_each_node_if_a_remote_host_is_lost_with_its_connection() {
    let mut run = Run::scripted(Mix { has_remote: true, ..Mix::plain(5) }, EndlessAttempts);
    place_far(&mut run, "-1000");
    let host = run.cluster.all().find(|at| run.cluster.remotes.is_held(REMOTE, *at)).unwrap();
    run.inject(Fault::PowerCut(host), seconds(150));
    run.inject(Fault::RemoteCrash, seconds(150));
    run.run_for(seconds(20));
    add_unprobed_service(&mut run);
    run.run_for(seconds(20));
    assert_eq!(place(&run.cluster, "new"), None);
    run.run_for(seconds(70));
    assert!(place(&run.cluster, "new").is_some());
    place_far(&mut run, "100");
    assert_eq!(run.end(), None);
}

/// Resources may have kept running there, so others start only after its fencing.
#[test]
fn a_remote_host_that_does_not_answer_after_a_restart_of_the_cluster_is_fenced() {
    let mut run = Run::scripted(Mix { has_remote: true, ..Mix::plain(3) }, EndlessAttempts);
    (0..3).for_each(|at| run.inject(Fault::PowerCut(at), seconds(1)));
    run.inject(Fault::RemoteCrash, seconds(200));
    let end = run.cluster.now() + seconds(120);
    run.wait_for(|it| place(&it.cluster, SERVICE).is_some());
    assert!(run.cluster.now() < end && run.cluster.remotes.is_on(REMOTE));
    assert_eq!(run.end(), None);
}

/// Collects the first request after each failed start.
#[derive(Default)]
struct AfterFailedStarts {
    failed: Nodes,
    requests: Vec<steps::Task>,
}

impl Driver for AfterFailedStarts {
    fn on_event(&mut self, cluster: &mut Cluster) {
        for (at, event) in &cluster.events {
            match event {
                Event::Executor(_, Step::ReportsFailure(steps::Task::Start)) => {
                    self.failed.insert(*at);
                }
                Event::Executor(id, Step::Requested(task)) if id == SERVICE => {
                    self.requests.extend(self.failed.remove(at).then_some(task));
                }
                _ => {}
            }
        }
    }
}

/// By the DC's clock, the failure is older than `failure-timeout` until its fail count is written.
#[test]
fn a_failed_start_is_recovered_under_a_dc_whose_clock_is_ahead() {
    let mut run = Run::scripted(Mix::plain(3), AfterFailedStarts::default());
    let dc = run.cluster.all().find(|at| run.cluster.hosts[*at].is_dc()).unwrap();
    run.inject(Fault::ClockStep(dc, 3600), Duration::ZERO);
    for at in run.cluster.all().filter(|at| *at != dc) {
        run.inject(Fault::Agent(at, SERVICE, "start", AgentFault::Fails), seconds(100));
    }
    run.inject(Fault::Setting(Setting::Standby(dc)), seconds(100));
    run.inject(Fault::ServiceDies, Duration::ZERO);
    let is_starting = |it: &Run<_>| it.cluster.hosts.iter().any(|it| it.faulty_calls().count() > 0);
    for _ in 0..4 {
        run.wait_for(is_starting);
        // This delays the fail count.
        let attrd = pacemaker::pacemakerd::Daemon::Attrd;
        run.inject(Fault::DaemonKilled(dc, attrd), Duration::ZERO);
        run.wait_for(|it| !is_starting(it));
    }
    run.run_for(seconds(5));
    assert_eq!(run.driver.requests, [steps::Task::Stop; 4]);
    assert_eq!(run.end(), None);
}

use cib::Op;
use generate::parts::pairs;

use super::*;
use crate::stack::admin;
use crate::stack::document::CLONED;
use crate::stack::host::ADMIN;
use crate::whole::commands::Setting;
use crate::whole::machine::Power;
use crate::whole::mix::{Cloned, Fencing, Mix};
use crate::whole::run::Run;

const DELAY: Duration = seconds(19);

/// `resource` has just begun a slow start.
fn during_a_start_of(resource: &'static str, options: &[(&str, &str)]) -> Run<SlowAgents> {
    let mut run = Run::scripted(Mix { token_ms: 1000, ..Mix::plain(5) }, SlowAgents::default());
    let set = pairs("cluster_property_set", "more", options);
    run.cluster.with_host(0, |host, env| {
        admin::configure(host, env, ADMIN, Op::Create, "crm_config", set)
    });
    run.run_for(seconds(1));
    begin_slow_start(&mut run, resource, DELAY);
    run
}

fn begin_slow_start(run: &mut Run<SlowAgents>, resource: &'static str, delay: Duration) {
    run.driver.delays.insert((resource, Task::Start), delay);
    run.driver.crash(&mut run.cluster, resource);
    run.wait_for(|it| is_slow(it, resource));
}

fn is_slow(run: &Run<SlowAgents>, resource: &str) -> bool {
    run.driver.slow(&run.cluster).any(|it| it.resource == resource)
}

fn wait_until_running(run: &mut Run<SlowAgents>, resource: &str) {
    run.wait_for(|it| it.cluster.all().any(|at| it.cluster.runs(at, resource)));
}

#[test]
fn only_an_independent_resource_recovers_during_a_slow_start() {
    for (resource, is_independent) in [(SERVICE, true), ("db", true), ("disk", false)] {
        let mut run = during_a_start_of("vm", &[]);
        run.driver.crash(&mut run.cluster, resource);
        wait_until_running(&mut run, resource);
        assert_eq!(is_slow(&run, "vm"), is_independent, "{resource}");
        assert_eq!(run.end(), None);
    }
}

#[test]
fn a_node_is_fenced_and_joins_again_during_a_slow_start() {
    let mut run = during_a_start_of("vm", &[]);
    let is_spare = |at: &usize| {
        !run.cluster.hosts[*at].is_dc() && run.driver.running.iter().all(|it| it.at != *at)
    };
    let at = run.cluster.all().find(is_spare).unwrap();
    run.inject(Fault::PowerCut(at), seconds(6));
    run.wait_for(|it| it.cluster.hosts.iter().any(|host| host.is_fencing()));
    assert!(is_slow(&run, "vm"));
    run.wait_for(|it| it.cluster.hosts.iter().all(|host| !host.is_fencing()));
    run.cluster.machines[at].power = Power::Off { until: run.cluster.now() };
    run.wait_for(|it| has_joined(&it.cluster, at));
    assert!(is_slow(&run, "vm"));
    assert_eq!(run.end(), None);
}

#[test]
fn what_follows_one_slow_action_does_not_wait_for_another() {
    let mut run = during_a_start_of("vm", &[]);
    begin_slow_start(&mut run, "db", seconds(6));
    run.inject(Fault::Change, Duration::ZERO);
    wait_until_running(&mut run, "app");
    assert!(is_slow(&run, "vm"));
    assert_eq!(run.end(), None);
}

/// This also shows that the rule finds a wait.
#[test]
fn the_option_and_a_limit_make_a_recovery_wait() {
    for option in [("concurrent-transitions", "false"), ("batch-limit", "1")] {
        let mut run = during_a_start_of("vm", &[option]);
        run.driver.crash(&mut run.cluster, SERVICE);
        assert!(run.end().unwrap().contains("a waits for the start of vm"), "{option:?}");
    }
}

#[test]
fn the_rule_finds_a_fencing_that_waits() {
    let mut run = during_a_start_of("vm", &[("concurrent-transitions", "false")]);
    let is_spare = |at: &usize| {
        !run.cluster.hosts[*at].is_dc() && run.driver.running.iter().all(|it| it.at != *at)
    };
    let at = run.cluster.all().find(is_spare).unwrap();
    run.inject(Fault::PowerCut(at), seconds(30));
    assert!(run.end().unwrap().contains("fencing waits for the start of vm"));
}

#[test]
fn a_new_dc_waits_for_a_stop_that_the_old_one_has_initiated() {
    let mut run = during_a_start_of("vm", &[]);
    let dc = run.cluster.all().find(|at| run.cluster.hosts[*at].is_dc()).unwrap();
    run.inject(Fault::Setting(Setting::Standby(dc)), seconds(90));
    run.run_for(DELAY + seconds(10));
    run.driver.delays.insert(("vm", Task::Stop), DELAY);
    run.driver.crash(&mut run.cluster, "disk");
    run.wait_for(|it| is_slow(it, "vm"));
    run.inject(Fault::PowerCut(dc), seconds(30));
    run.driver.crash(&mut run.cluster, SERVICE);
    wait_until_running(&mut run, SERVICE);
    assert!(is_slow(&run, "vm"));
    assert_eq!(run.end(), None);
}

#[test]
fn aborts_during_each_notification_do_not_block_a_clone() {
    for is_limited in [true, false] {
        let mut run = Run::scripted(Mix { cloned: Cloned::Promotable, ..Mix::plain(3) }, ());
        let option = ("concurrent-transitions", if is_limited { "true" } else { "false" });
        let sets = [
            ("crm_config", pairs("cluster_property_set", "more", &[option])),
            ("rsc_defaults", pairs("meta_attributes", "notifies", &[("notify", "true")])),
        ];
        for (section, set) in sets {
            run.cluster.with_host(0, |host, env| {
                admin::configure(host, env, ADMIN, Op::Create, section, set)
            });
        }
        for at in run.cluster.all() {
            let slow = Fault::Agent(at, CLONED, "notify", AgentFault::Slow(seconds(3)));
            run.inject(slow, seconds(100));
        }
        let promoted = |it: &Cluster| it.all().find(|at| it.hosts[*at].running.is_promoted());
        let first = promoted(&run.cluster).unwrap();
        run.inject(Fault::Setting(Setting::Standby(first)), seconds(100));
        for _ in 0..25 {
            run.run_for(seconds(2));
            run.inject(Fault::Change, Duration::ZERO);
        }
        assert_eq!(promoted(&run.cluster).unwrap() != first, is_limited);
        assert_eq!(run.end(), None);
    }
}

#[test]
fn a_service_is_monitored_again_after_its_failed_stop_has_expired() {
    let mut run = Run::scripted(Mix { fencing: Fencing::None, ..Mix::plain(1) }, ());
    run.inject(Fault::Agent(0, SERVICE, "stop", AgentFault::Hangs), seconds(20));
    run.inject(Fault::ServiceDies, Duration::ZERO);
    run.run_for(seconds(90));
    assert!(run.cluster.runs(0, SERVICE));
    assert_eq!(run.end(), None);
}

#[test]
fn a_start_is_swapped_only_with_the_stop_of_the_last_copy() {
    let mut run = Run::scripted(Mix::plain(3), SlowAgents::default());
    let host = run.cluster.all().find(|at| run.cluster.runs(*at, "disk")).unwrap();
    let now = run.cluster.now();
    let start = Action { at: host, resource: "app", task: Task::Start, requested: now, end: now };
    run.driver.crash(&mut run.cluster, "disk");
    for at in run.cluster.all() {
        run.driver.last.insert("disk", Action { at, resource: "disk", task: Task::Stop, ..start });
        run.driver.check_order(&mut run.cluster, &start);
        assert_eq!(run.cluster.found.violation.take().is_some(), at == host);
    }
}

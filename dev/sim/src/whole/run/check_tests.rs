//! The health check of a service, which the cluster does not probe.

use std::time::Duration;

use plans::service::{Parts, define};

use super::Run;
use crate::stack::admin;
use crate::whole::faults::Fault;
use crate::whole::mix::{Fencing, Mix, seconds};

#[test]
fn a_check_that_a_dead_engine_has_left_ends_with_its_unit() {
    let mut run = Run::scripted(Mix { fencing: Fencing::None, ..Mix::plain(3) }, ());
    let parts =
        Parts { units: vec!["unit".into()], check: Some("true".into()), ..Parts::default() };
    let old = run.cluster.hosts[0].document().unwrap();
    let new = define(old, "new", &parts, &Default::default()).unwrap();
    let patch = cib::merge::patch(old, &new).unwrap();
    run.cluster.with_host(0, |host, env| admin::patch(host, env, patch));
    run.run_for(seconds(10));
    let checks = |run: &Run<()>| {
        Vec::from_iter(run.cluster.all().filter(|at| run.cluster.runs(*at, "new-check")))
    };
    run.inject(Fault::EngineKilled(checks(&run)[0]), Duration::ZERO);
    run.wait_for(|run| checks(run).len() == 2);
    run.run_for(seconds(90));
    assert_eq!(checks(&run).len(), 1);
    assert_eq!(run.end(), None);
}

//! Checks that the cluster performs exactly the actions that a plan predicts.

use std::sync::Arc;

use cib::Op;
use cib::operation::call;
use cib::request::{Request, perform};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use scheduler::Input;
use scheduler::whatif::{Events, SettleOptions, apply, settle};
use sim::stack::{Device, Fencing, Scenario};
use xml::Element;

/// A random configuration change: operation, section and XML.
fn random_change(random: &mut StdRng, hosts: usize, serial: usize) -> (Op, &'static str, String) {
    let resource = ["a", "b", "c", "g", "k"][random.random_range(0..5)];
    let node = format!("n{}", random.random_range(1..=hosts));
    let score = ["-INFINITY", "INFINITY", "50", "-50"][random.random_range(0..4)];
    match random.random_range(0..5) {
        0 | 1 => (
            Op::Modify,
            "constraints",
            format!(
                "<constraints><rsc_location id='l-{resource}' rsc='{resource}' node='{node}' \
                 score='{score}'/></constraints>"
            ),
        ),
        2 => {
            let role = ["Stopped", "Started"][random.random_range(0..2)];
            (
                Op::Modify,
                "resources",
                format!(
                    "<primitive id='a'><meta_attributes id='a-m'><nvpair id='a-m-t' \
                     name='target-role' value='{role}'/></meta_attributes></primitive>"
                ),
            )
        }
        3 => (
            Op::Modify,
            "resources",
            format!(
                "<resources><primitive id='new{serial}' class='ocf' provider='heartbeat' \
                 type='Dummy'/></resources>"
            ),
        ),
        _ => {
            let standby = random.random_bool(0.5);
            let id = node.trim_start_matches('n');
            (
                Op::Modify,
                "nodes",
                format!(
                    "<nodes><node id='{id}' uname='{node}'><instance_attributes id='s-{id}'>\
                     <nvpair id='s-{id}-s' name='standby' value='{standby}'/></instance_attributes>\
                     </node></nodes>"
                ),
            )
        }
    }
}

/// Resource agent actions as (node, action, resource).
type Actions = Vec<(String, String, String)>;

/// The actions predicted for a change of the CIB from `now` to `changed`. `epoch` is the Unix time.
fn planned(now: &Element, changed: Element, epoch: i64) -> Actions {
    let mut cib = Arc::new(now.clone());
    let input = Input { now: epoch, ..Input::default() };
    let before = scheduler::status(&cib, input);
    let events = Events { configuration: Some(Arc::new(changed)), ..Events::default() };
    apply(&mut cib, &events, &before, epoch).unwrap_or_else(|error| panic!("{error}"));
    let end = settle(&cib, SettleOptions { input, ..SettleOptions::default() });
    let actions = end.executed.into_iter().map(|action| {
        // Strip the clone instance number, which the recorded agent actions do not have.
        let resource = action.resource.split(':').next().unwrap_or_default().to_owned();
        (action.node.to_string(), action.task.to_string(), resource)
    });
    // Starting a fence device involves no resource agent.
    actions.filter(|(_, _, resource)| resource != "f").collect()
}

#[test]
#[ignore = "long"]
fn long_the_cluster_does_what_the_plan_says() {
    let mut changes = 0;
    for seed in 0..20 {
        let mut random = StdRng::seed_from_u64(seed);
        let hosts = random.random_range(2..=5);
        let fencing = Fencing { devices: vec![Device::new("f")], ..Fencing::default() };
        let mut scenario =
            Scenario::new(seed, hosts, fencing).unwrap_or_else(|problems| panic!("{problems:#?}"));
        for serial in 0..10 {
            let (op, section, text) = random_change(&mut random, hosts, serial);
            let data = xml::parse(&text).unwrap_or_else(|error| panic!("{text}: {error}"));
            let now = scenario.document().unwrap_or_else(|| panic!("no document"));
            let options = call::CAN_CREATE;
            let request = Request { section, input: Some(&data), options, ..Request::default() };
            let changed = perform(&Arc::new(now.clone()), op, &request).document;
            let changed = changed.map_or_else(|| now.clone(), |changed| (*changed).clone());
            let mut plan = planned(&now, changed, scenario.epoch());
            scenario.actions();
            scenario.configure(op, section, data);
            scenario.run_for(std::time::Duration::from_secs(30));
            let mut done = scenario.actions();
            plan.sort();
            done.sort();
            assert_eq!(done, plan, "seed {seed}, change {serial}: {text}");
            changes += 1;
        }
    }
    assert_eq!(changes, 200);
}

//! Crosses every command with every configuration and state. The command refuses and changes
//! nothing, or the nodes do what its plan says, or it reports a failure of its own action. No node is
//! fenced unless the plan says so.

use std::sync::Arc;

use ::admin::review::Force;
use forecast::survival::Baseline;
use plans::Op;
use status::jobs::turn::Stage;
use status::model::build;

use super::commands::{self, Case, Command};
use super::configurations::{self, Configuration};
use super::run::Run;
use super::site::{Site, check_all};
use crate::stack::agents::AgentFault;
use crate::whole::faults::Fault;
use crate::whole::mix::{Fencing, Mix, Votes, seconds};
use crate::whole::report;

#[derive(Clone, Copy, Debug, PartialEq)]
enum State {
    Healthy,
    NodeOff,
    WitnessCut,
    StartFails,
    OneActionAtATime,
}

const STATES: [State; 5] =
    [State::Healthy, State::NodeOff, State::WitnessCut, State::StartFails, State::OneActionAtATime];

fn prepared(configuration: &Configuration, case: &Case, state: State) -> Result<Run, String> {
    let (mut mix, mut text) = (configuration.mix, configuration.text.to_owned());
    if case.has_spare_host {
        mix.nodes += 1;
        mix.votes = if mix.has_witness() { Votes::Lms } else { Votes::Majority };
    }
    match state {
        State::WitnessCut if mix.nodes.is_multiple_of(2) && !case.has_spare_host => {
            mix.votes = Votes::Ffsplit
        }
        State::WitnessCut => mix.votes = Votes::Lms,
        State::OneActionAtATime => text += "\nproperty batch-limit=1",
        _ => {}
    }
    let mut run = Run::new(Site::new(mix, &text, 0));
    case.preparation.iter().try_for_each(|it| run.run(it))?;
    (run.has_refused, run.has_failed) = (false, false);
    let (last, site) = (configuration.mix.nodes - 1, &mut run.site);
    match state {
        State::NodeOff => site.inject(Fault::PowerCut(last)),
        // The node that must go on if the target leaves.
        State::WitnessCut => site.inject(Fault::WitnessCut(1)),
        State::StartFails => {
            for id in [configuration.subject.1, "new-unit", "new-other"] {
                for action in ["start", "migrate_from"] {
                    site.inject(Fault::Agent(1, id, action, AgentFault::Fails));
                }
            }
        }
        State::Healthy | State::OneActionAtATime => {}
    }
    site.run_for(seconds(if state == State::Healthy { 0 } else { 15 }));
    run.log_in(usize::from(state != State::NodeOff || last > 1));
    Ok(run)
}

fn cross(every: usize) {
    let configurations = configurations::all();
    let mut cases = Vec::new();
    for configuration in &configurations {
        for case in commands::all(configuration) {
            cases.extend(STATES.map(|state| (configuration, case.clone(), state)));
        }
    }
    let only = std::env::var("QUORATE_SIM_CASE").unwrap_or_default();
    let name = |(configuration, case, state): &(&Configuration, Case, State)| {
        format!("{}, {state:?}, {}.", configuration.name, case.name)
    };
    cases.retain(|it| only.split('|').any(|part| name(it).contains(part)));
    let cases = Vec::from_iter(cases.into_iter().step_by(every));
    let counts = std::sync::Mutex::new([0; 3]);
    let check = |(configuration, case, state): &(&Configuration, Case, State)| {
        let mut run = prepared(configuration, case, *state)?;
        case.commands.iter().try_for_each(|it| run.run(it))?;
        counts.lock().unwrap()
            [if run.has_refused { 1 } else { 2 * usize::from(run.has_failed) }] += 1;
        let is_healthy = matches!(state, State::Healthy | State::OneActionAtATime);
        match is_healthy && (run.has_refused && !case.may_refuse || run.has_failed) {
            true => Err("it refuses or fails in a healthy cluster".to_owned()),
            false => Ok(()),
        }
    };
    check_all(&cases, |case| {
        let checked = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| check(case)));
        checked.unwrap_or(Err("it panics".into())).map_err(|why| format!("{} {why}", name(case)))
    });
    let [planned, refused, failed] = *counts.lock().unwrap();
    println!("{planned} as planned, {refused} refused, {failed} reported as failed");
}

#[test]
fn some_commands_do_what_their_plans_say() {
    cross(37);
}

#[test]
#[ignore = "long"]
fn long_every_command_does_what_its_plan_says() {
    cross(1);
}

#[test]
fn a_healthy_configuration_has_no_problem_and_each_node_can_be_drained() {
    check_all(&configurations::all(), |configuration| {
        let mut run = prepared(configuration, &Case::default(), State::Healthy)?;
        let complaint = |what: String| format!("{}: {what}", configuration.name);
        let (facts, snapshot) = (run.site.facts(), run.site.snapshot().unwrap());
        let (cib, input) =
            (Arc::new(snapshot.cib.clone()), build::input(&snapshot.cib, snapshot.now.s()));
        let verdicts = Baseline::new(&cib, input, facts).try_all(1, || false).unwrap();
        let problems = report::status(&mut run.site.cluster, 0).unwrap();
        if !problems.is_empty() || verdicts.iter().any(|it| !it.is_survived()) {
            return Err(complaint(format!("{problems:?} {verdicts:?}")));
        }
        let Mix { nodes, .. } = configuration.mix;
        for node in (1..=nodes).map(|id| format!("n{id}")) {
            run.operate(&Op::Drain { node: node.clone() }).map_err(complaint)?;
            let mut problems = report::status(&mut run.site.cluster, 0).unwrap();
            problems.retain(|it| it.level != status::problems::Level::Watch);
            let is_drained = run.turn().is_some_and(|it| it.stage == Stage::Drained);
            run.operate(&Op::Undrain { node: node.clone() }).map_err(complaint)?;
            if !is_drained || !problems.is_empty() || run.has_refused || run.turn().is_some() {
                return Err(complaint(format!("{node} is not drained and back: {problems:?}")));
            }
        }
        Ok(())
    });
}

#[test]
fn enabling_fencing_is_refused_if_it_would_fence_a_node_for_an_earlier_failure() {
    let mix = Mix { fencing: Fencing::None, expires: false, ..Mix::plain(3) };
    let mut run = Run::new(Site::new(mix, "", 1));
    run.site.inject(Fault::Agent(0, "a", "stop", AgentFault::Fails));
    assert_eq!(run.operate(&Op::Stop { resource: "a".into() }), Ok(()));
    assert_eq!(run.run(&Command::AddDevice), Ok(()));
    assert!(run.has_refused && run.site.fenced.is_empty());
    assert_eq!(run.add_device(Force::Yes), Ok(()));
    assert_eq!(run.site.fenced, ["n1".into()].into());
}

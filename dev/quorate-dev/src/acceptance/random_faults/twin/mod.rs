//! Twin runs: one configuration and one administrator's routines, on Debian's stack and on ours.
//! Ours must do no harm that Debian's does not.
//!
//! A *trial* is one routine of a seed's [`plan`], in one phase of the monitors. Its [`steps`] run on
//! a [`cluster`] of each stack, whose [`site`] is the lab's [`hosts`] or the [`machines`] with
//! systemd. Then the two [`outcome`]s are compared.
//!
//! On either stack, the harm depends on whether a monitor meets a command that is half done. So
//! that luck decides nothing, no monitor is ever due by itself: a step runs it, and the next step
//! waits until the cluster is at rest.

mod cib;
mod cluster;
mod hosts;
mod machines;
mod outcome;
mod plan;
mod site;
mod steps;

use std::io;
use std::path::Path;
use std::time::Instant;

use super::super::{HANDBOOK_CONF, Runner, mixed};
use super::TWIN_SEEDS;
use cluster::Cluster;
use hosts::Hosts;
use machines::Machines;
use outcome::Outcome;
use plan::{Place, Plan};
use site::{Site, Stack};

pub(super) fn run_seed(runner: &mut Runner, seed: u64) -> io::Result<()> {
    let plan = Plan::draw(seed, Place::Lab);
    if let Some(path) = hosts::missing(&plan) {
        let remedy = "`make test-clusters` installs Debian's cluster";
        runner.score.skipped.push(format!("twin seed {seed} needs {path}; {remedy}"));
        return Ok(());
    }
    let Some(debian) = mixed::debian_tree(runner)? else { return Ok(()) };
    let mut again = format!("{TWIN_SEEDS}={seed} {}/usr/bin/quorate", runner.tree.display());
    if let Ok(path) = std::env::var("QUORATE_REMOTED") {
        again = format!("QUORATE_REMOTED={path} {again}");
    }
    let logs = runner.logs();
    let mut hosts = Hosts { lab: &mut runner.lab, ours: &runner.tree, debian: &debian };
    let (title, result) = compare(&mut hosts, seed, &plan, &logs);
    // The other scenarios expect these hosts.
    runner.lab.replace_hosts(3, &runner.tree, HANDBOOK_CONF)?;
    let result = result.map_err(|why| format!("{why}\nagain: {again} acceptance random-faults"));
    runner.verdict(&title, result);
    Ok(())
}

/// `lab-twin FUNCTIONS MACHINES LOGS SEEDS AGAIN`, for `tests/machines/twin`. AGAIN is the command
/// that repeats a seed, without that seed.
pub(crate) fn on_machines(args: &[String]) -> i32 {
    let seeds = args.get(4).and_then(|text| super::parse_seeds(text));
    let ([_, functions, folder, logs, _, again], Some(seeds)) = (args, seeds) else {
        eprintln!("lab-twin: expected FUNCTIONS MACHINES LOGS SEED|FIRST..END AGAIN");
        return base::CrmExit::Usage.code();
    };
    let mut machines = Machines::new(functions.into(), folder.into());
    let mut status = 0;
    for seed in seeds {
        match compare(&mut machines, seed, &Plan::draw(seed, Place::Machines), Path::new(logs)) {
            (title, Ok(())) => println!("ok   {title}"),
            (title, Err(why)) => {
                println!("FAIL {title}");
                why.lines().for_each(|line| println!("     | {line}"));
                println!("     | again: {again} {seed}");
                status = 1;
            }
        }
    }
    status
}

/// Returns a line about the seed, and its verdict. Prints the harm of each trial.
fn compare(
    site: &mut dyn Site,
    seed: u64,
    plan: &Plan,
    logs: &Path,
) -> (String, Result<(), String>) {
    let (begun, logs) = (Instant::now(), logs.join(format!("twin-{seed}")));
    let mut failures = Vec::new();
    if let Err(error) = find_failures(site, plan, &logs, &mut failures) {
        failures.push(format!("the run was aborted: {error}"));
    }
    let title = format!("twin seed {seed}: {plan} ({} s)", begun.elapsed().as_secs());
    match failures.is_empty() {
        true => (title, Ok(())),
        false => (title, Err(format!("{}\nlogs: {}", failures.join("\n"), logs.display()))),
    }
}

fn find_failures(
    site: &mut dyn Site,
    plan: &Plan,
    logs: &Path,
    failures: &mut Vec<String>,
) -> io::Result<()> {
    let history = |stack, it: &Outcome| format!("{stack:?}:\n{}", it.history.join("\n"));
    let mut references: Vec<Outcome> = Vec::new();
    for stack in [Stack::Debian, Stack::Quorate] {
        let mut cluster = Cluster::new(site, stack, plan);
        for (number, (routine, phase)) in plan.trials().into_iter().enumerate() {
            let (trial, logs) = (format!("{routine:?}, {phase:?}"), logs.join(number.to_string()));
            if let Err(error) = cluster.try_out(routine, phase) {
                failures.push(format!("{trial}\n{}", history(stack, &cluster.outcome)));
                return cluster.keep_logs(&logs).and(Err(error));
            }
            if stack == Stack::Debian {
                references.push(cluster.outcome.clone());
                continue;
            }
            let (ours, debian) = (&cluster.outcome, &references[number]);
            println!("     {trial}: Debian {:?}, Quorate {:?}", debian.harms, ours.harms);
            let worse = ours.beyond(debian);
            if !worse.is_empty() {
                let both = [history(Stack::Debian, debian), history(stack, ours)].join("\n");
                failures.push(format!("{trial}: only Quorate has {worse:?}\n{both}"));
                cluster.keep_logs(&logs)?;
            }
        }
    }
    Ok(())
}

//! Benchmarks the simulation of every one-node and two-node failure: `cargo bench -p forecast
//! --bench survive [-- NODES RESOURCES]`. The default is 16 nodes and 500 resources, all running.

#![allow(clippy::unwrap_used)]

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use forecast::Facts;
use forecast::survival::Baseline;
use scheduler::{Input, PlanOptions};

fn main() {
    let sizes: Vec<usize> = std::env::args().filter_map(|word| word.parse().ok()).collect();
    let (nodes, resources) = match sizes[..] {
        [nodes, resources] => (nodes, resources),
        _ => (16, 500),
    };
    let cib =
        Arc::new(xml::parse(&generate::big(nodes, resources, generate::State::Running)).unwrap());
    let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let input = Input { now: 1_700_000_000, ..Input::default() };
    println!("{nodes} nodes, {resources} resources, {threads} threads");
    for (what, trace) in [("plan", false), ("plan with the trace", true)] {
        let start = Instant::now();
        let input = Input { trace, ..input };
        drop(scheduler::schedule(&cib, PlanOptions { input, ..PlanOptions::default() }));
        println!("{what:<28} {:>9.3} s", start.elapsed().as_secs_f64());
    }
    let start = Instant::now();
    let study = Baseline::new(&cib, input, Facts::default());
    // "rest" is the time to simulate the cluster until it is stable, before any failure.
    println!("{:<28} {:>9.3} s", "rest", start.elapsed().as_secs_f64());
    for failures in [1, 2] {
        let sets = study.sets(failures);
        let (next, lost) = (AtomicUsize::new(0), AtomicUsize::new(0));
        let start = Instant::now();
        std::thread::scope(|scope| {
            for _ in 0..threads {
                scope.spawn(|| {
                    study.simulate(|trial| {
                        while let Some(set) = sets.get(next.fetch_add(1, Ordering::Relaxed)) {
                            lost.fetch_add(trial.try_set(set).lost.len(), Ordering::Relaxed);
                        }
                    });
                });
            }
        });
        let what = format!("up to {failures} of {nodes}: {} sets", sets.len());
        let (seconds, lost) = (start.elapsed().as_secs_f64(), lost.into_inner());
        println!("{what:<28} {seconds:>9.3} s, {lost} losses");
    }
}

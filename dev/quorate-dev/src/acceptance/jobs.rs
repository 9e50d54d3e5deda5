//! Runs scenarios in parallel (`quorate acceptance --jobs N`), since they spend most of their time
//! waiting.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::process::{Output, Stdio};
use std::sync::Mutex;

use super::score::Score;
use super::versions;
use lab::sandbox::reexec;

/// A scenario, or one part of `versions`, which would take an hour in one piece.
struct Job {
    scenario: String,
    part: Option<String>,
}

impl Job {
    fn split(scenario: String) -> Vec<Job> {
        if scenario != "versions" {
            return vec![Job { scenario, part: None }];
        }
        let job = |part| Job { scenario: scenario.clone(), part: Some(part) };
        versions::selected_parts().into_iter().map(job).collect()
    }

    fn run(&self) -> io::Result<Output> {
        let selection = self.part.iter().map(|part| (versions::SELECTION, part));
        reexec("acceptance").arg(&self.scenario).envs(selection).stdin(Stdio::null()).output()
    }
}

/// Runs each scenario in a lab of its own, at most `jobs` at a time. Prints the output of each when
/// it has ended, and the totals at the end. Returns whether every step passed.
pub(crate) fn run(names: Vec<String>, jobs: usize) -> io::Result<bool> {
    let waiting = Mutex::new(names.into_iter().flat_map(Job::split).collect());
    let sum = Mutex::new(Score::default());
    std::thread::scope(|scope| {
        for _ in 0..jobs {
            scope.spawn(|| {
                while let Some(job) = next(&waiting) {
                    let ended = job.run();
                    let mut sum = sum.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
                    add(&mut sum, job.part.as_ref().unwrap_or(&job.scenario), ended);
                }
            });
        }
    });
    let sum = sum.into_inner().unwrap_or_else(|poisoned| poisoned.into_inner());
    println!("{sum}");
    Ok(sum.is_good())
}

fn next(waiting: &Mutex<VecDeque<Job>>) -> Option<Job> {
    waiting.lock().unwrap_or_else(|poisoned| poisoned.into_inner()).pop_front()
}

/// Prints what a scenario printed, and adds its score.
fn add(sum: &mut Score, name: &str, ended: io::Result<Output>) {
    let output = match ended {
        Ok(output) => output,
        Err(error) => {
            println!("FAIL {name} could not be started: {error}");
            sum.failed.push(name.to_owned());
            return;
        }
    };
    let reported = |sum: &Score| sum.failed.len() + sum.skipped.len();
    let reported_before = reported(sum);
    for line in String::from_utf8_lossy(&output.stdout).lines() {
        if !sum.take_line(line) {
            println!("{line}");
        }
    }
    let _ = io::stderr().write_all(&output.stderr);
    // A failure status without any failed or skipped entry: the scenario ended before its summary.
    if !output.status.success() && reported(sum) == reported_before {
        println!(
            "FAIL {name} ended with {}, but no step failed; see its output above",
            output.status
        );
        sum.failed.push(name.to_owned());
    }
}

//! Runs scenarios in parallel (`quorate acceptance --jobs N`), since they spend most of their time
//! waiting.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::process::{Output, Stdio};
use std::sync::Mutex;

use super::score::Score;
use super::{random_faults, versions};
use lab::sandbox::reexec;

/// A scenario, one part of `versions`, or one seed of `random-faults`. These two would take hours in
/// one piece.
struct Job {
    scenario: String,
    /// The variable that selects the part, and its value.
    part: Option<(&'static str, String)>,
}

impl Job {
    fn split(scenario: String) -> io::Result<Vec<Job>> {
        let job = |variable, part| Job { scenario: scenario.clone(), part: Some((variable, part)) };
        Ok(match scenario.as_str() {
            "versions" => {
                let parts = versions::selected_parts().into_iter();
                parts.map(|part| job(versions::SELECTION, part)).collect()
            }
            "random-faults" => {
                let seeds = random_faults::selected_seeds()?.into_iter();
                seeds.map(|(variable, seed)| job(variable, seed.to_string())).collect()
            }
            _ => vec![Job { scenario, part: None }],
        })
    }

    fn name(&self) -> String {
        match &self.part {
            Some((_, part)) => format!("{} {part}", self.scenario),
            None => self.scenario.clone(),
        }
    }

    fn run(&self) -> io::Result<Output> {
        let mut command = reexec("acceptance");
        for variable in random_faults::VARIABLES {
            command.env_remove(variable);
        }
        command.arg(&self.scenario).envs(self.part.clone()).stdin(Stdio::null()).output()
    }
}

/// Runs each scenario in a lab of its own, at most `jobs` at a time. Prints the output of each when
/// it has ended, and the totals at the end. Returns whether every step passed.
pub(crate) fn run(names: Vec<String>, jobs: usize) -> io::Result<bool> {
    let all = names.into_iter().map(Job::split).collect::<io::Result<Vec<_>>>()?;
    let waiting = Mutex::new(all.into_iter().flatten().collect());
    let sum = Mutex::new(Score::default());
    std::thread::scope(|scope| {
        for _ in 0..jobs {
            scope.spawn(|| {
                while let Some(job) = next(&waiting) {
                    let ended = job.run();
                    let mut sum = sum.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
                    add(&mut sum, &job.name(), ended);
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

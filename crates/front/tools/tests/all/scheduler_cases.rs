//! Runs the scheduler's conformance cases through `crm_simulate`.
//!
//! Each case is a CIB with its expected summary, scores, graph and dot file. Known failures are
//! listed in `scheduler_cases.todo`. A listed case that passes also fails the test, so that the
//! list stays current.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Reads case names and extra arguments from the index. Its layout is fixed, so no JSON parser is
/// needed.
fn index(dir: &Path) -> Vec<(String, Vec<String>)> {
    let text = fs::read_to_string(dir.join("index.json")).unwrap();
    let strings = |line: &str| -> Vec<String> {
        line.split('"').skip(1).step_by(2).map(str::to_owned).collect()
    };
    let mut cases: Vec<(String, Vec<String>)> = Vec::new();
    let mut in_args = false;
    for line in text.lines() {
        let trimmed = line.trim();
        if let Some(value) = trimmed.strip_prefix("\"name\":") {
            cases.push((strings(value)[0].clone(), Vec::new()));
        } else if let Some(value) = trimmed.strip_prefix("\"args\":") {
            in_args = !value.contains(']');
            cases.last_mut().unwrap().1.extend(strings(value));
        } else if in_args {
            in_args = !trimmed.starts_with(']');
            cases.last_mut().unwrap().1.extend(strings(trimmed));
        }
    }
    cases
}

/// Removes whitespace and empty lines for comparison.
fn normalized_lines(text: &str) -> Vec<String> {
    text.lines()
        .map(|line| line.split_whitespace().collect::<String>())
        .filter(|line| !line.is_empty())
        .collect()
}

/// Removes the graph attributes that vary between versions.
fn strip_graph(text: &str) -> String {
    let mut out = String::new();
    let mut rest = text;
    while let Some(at) =
        ["crm_feature_set=\"", "batch-limit=\""].iter().filter_map(|n| rest.find(n)).min()
    {
        out.push_str(&rest[..at]);
        let after = rest[at..].splitn(3, '"').nth(2).unwrap();
        rest = after;
    }
    out.push_str(rest);
    out
}

fn sorted_dot(text: &str) -> Vec<String> {
    let mut lines: Vec<&str> = text.lines().collect();
    let end = lines.len().saturating_sub(1);
    if end > 1 {
        lines[1..end].sort_unstable();
    }
    lines.dedup();
    normalized_lines(&lines.join("\n"))
}

fn sorted(text: &str) -> Vec<String> {
    let mut lines: Vec<&str> = text.lines().collect();
    lines.sort_unstable();
    normalized_lines(&lines.join("\n"))
}

/// Runs a case and returns the names of the outputs that differ.
fn run(dir: &Path, scratch: &Path, name: &str, args: &[String]) -> Vec<&'static str> {
    let file = |kind: &str| scratch.join(format!("{name}.{kind}")).to_string_lossy().into_owned();
    let input = dir.join("xml").join(format!("{name}.xml")).to_string_lossy().into_owned();
    let simulate = |extra: &[&str], to: &str| -> i32 {
        let mut line: Vec<String> = vec!["crm_simulate".into(), "-x".into(), input.clone()];
        line.extend(extra.iter().map(|word| (*word).to_owned()));
        line.push(format!("--output-to={to}"));
        line.extend(args.iter().cloned());
        tools::crm_simulate::main(&admin::source::CibLocation::local(), &line)
    };
    let (summary, scores, graph, dot) =
        (file("summary"), file("scores"), file("graph"), file("dot"));
    let mut failed = Vec::new();
    let exits =
        [simulate(&["-S"], &summary), simulate(&["-D", &dot, "-G", &graph, "-sSQ"], &scores)];
    if exits != [0, 0] {
        return vec!["exit status"];
    }
    let read = |path: &str| fs::read_to_string(path).unwrap_or_default();
    let want = |sub: &str, extension: &str| {
        fs::read_to_string(dir.join(sub).join(format!("{name}.{extension}"))).unwrap_or_default()
    };
    // The expected summary includes the messages on stderr.
    let warnings =
        fs::read_to_string(dir.join("stderr").join(format!("{name}.stderr"))).unwrap_or_default();
    if normalized_lines(&want("summary", "summary"))
        != normalized_lines(&format!("{warnings}\n{}", read(&summary)))
    {
        failed.push("summary");
    }
    if normalized_lines(&strip_graph(&want("exp", "exp")))
        != normalized_lines(&strip_graph(&read(&graph)))
    {
        failed.push("graph");
    }
    if sorted_dot(&want("dot", "dot")) != sorted_dot(&read(&dot)) {
        failed.push("dot");
    }
    if sorted(&want("scores", "scores")) != sorted(&read(&scores)) {
        failed.push("scores");
    }
    for path in [summary, scores, graph, dot] {
        fs::remove_file(path).unwrap();
    }
    failed
}

#[test]
fn the_scheduler_decides_as_upstream_does() {
    check("scheduler", 679);
    check("scheduler-2", 173);
}

/// Generated clusters that combine many features.
#[test]
fn the_scheduler_decides_as_upstream_does_on_generated_clusters() {
    check("scheduler-made-up", 20);
    check("scheduler-made-up-2", 14);
}

fn check(cases: &str, at_least: usize) {
    let Some(dir) = needs::cases(cases) else { return };
    let todo: BTreeSet<&str> = include_str!("../scheduler_cases.todo")
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .collect();
    let cases = index(&dir);
    assert!(cases.len() >= at_least, "only {} cases in {}", cases.len(), dir.display());
    let scratch = tempfile::TempDir::with_prefix(format!("cases-{at_least}-")).unwrap().keep();
    let next = AtomicUsize::new(0);
    let wrong: Mutex<Vec<String>> = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(2, usize::from) {
            scope.spawn(|| {
                while let Some((name, args)) = cases.get(next.fetch_add(1, Ordering::Relaxed)) {
                    let failed = run(&dir, &scratch, name, args);
                    let listed = todo.contains(name.as_str());
                    if failed.is_empty() && listed {
                        let text = format!("{name} passes: take it off scheduler_cases.todo");
                        wrong.lock().unwrap().push(text);
                    } else if !failed.is_empty() && !listed {
                        wrong.lock().unwrap().push(format!("{name}: {}", failed.join(", ")));
                    }
                }
            });
        }
    });
    fs::remove_dir_all(&scratch).unwrap();
    let mut wrong = wrong.into_inner().unwrap();
    wrong.sort();
    assert!(wrong.is_empty(), "{} of {} cases:\n{}", wrong.len(), cases.len(), wrong.join("\n"));
}

//! Formats an incident report.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use scheduler::summary::{Change, Item};

use super::{ConfigChange, Incident, Problem, Service};

/// How many names an abbreviated list shows.
const NAMES_MAX: usize = 5;

/// Formats milliseconds since 1970 as the local time of day.
pub fn time(ms: i64) -> String {
    format_time(ms, "%H:%M:%S")
}

fn format_time(ms: i64, format: &str) -> String {
    Timestamp::from_millisecond(ms).map_or_else(
        |_| ms.to_string(),
        |at| at.to_zoned(TimeZone::system()).strftime(format).to_string(),
    )
}

/// Formats a duration: `1.4 s`, `12 s`, `3 min 20 s`, `2 h 5 min`, `3 days`.
pub fn span(ms: i64) -> String {
    let seconds = ms.max(0) / 1000;
    match seconds {
        0..10 => format!("{}.{} s", seconds, ms.max(0) % 1000 / 100),
        10..60 => format!("{seconds} s"),
        60..3600 => format!("{} min {} s", seconds / 60, seconds % 60),
        3600..172_800 => format!("{} h {} min", seconds / 3600, seconds % 3600 / 60),
        _ => format!("{} days", seconds / 86_400),
    }
}

/// Joins names, abbreviating a long list with "and N more".
pub fn abbreviate(names: &[String]) -> String {
    if names.len() <= NAMES_MAX + 1 {
        return names.join(", ");
    }
    format!("{} and {} more", names[..NAMES_MAX].join(", "), names.len() - NAMES_MAX)
}

/// Splits an action into its verb, object and location.
pub fn of_item(item: &Item) -> (String, String, String) {
    match item {
        Item::Node { task, node, .. } => match task.strip_prefix("Fence ") {
            Some(how) => ("fence".into(), node.clone(), format!(" {how}")),
            None => (task.to_lowercase(), node.clone(), String::new()),
        },
        Item::Rsc(change) => {
            let Change { verb, rsc, from, to, blocked, .. } = change;
            let place = match (from.as_deref(), to.as_deref()) {
                (Some(from), Some(to)) if from != to => format!(" from {from} to {to}"),
                (_, Some(node)) | (Some(node), None) => format!(" on {node}"),
                (None, None) => String::new(),
            };
            let blocked_note = if *blocked { ", which cannot be done" } else { "" };
            (verb.to_lowercase(), rsc.clone(), place + blocked_note)
        }
    }
}

pub fn describe_problem(problem: &Problem) -> String {
    match problem {
        Problem::Lost(node) => format!("{node} was lost"),
        Problem::NoQuorum => "quorum was lost".into(),
        Problem::Failed { resource, task, node, outcome, .. } => {
            format!("{task} of {resource} on {node}: {outcome}")
        }
    }
}

/// One line per group of services with the same old and new nodes, with each service's downtime.
fn groups(services: &[Service]) -> Vec<String> {
    let mut groups: Vec<(String, Vec<String>)> = Vec::new();
    for service in services {
        let (from, to) = (service.from.join(" "), service.to.join(" "));
        let movement = match &service.to[..] {
            [] => format!("not running (was on {from})"),
            _ if from == to => format!("on {from} again"),
            _ => format!("{from} -> {to}"),
        };
        let downtime = span(service.downtime.ms);
        let text = if service.downtime.is_over {
            format!("{} {downtime}", service.id)
        } else {
            service.id.clone()
        };
        match groups.iter_mut().find(|(known, _)| *known == movement) {
            Some((_, all)) => all.push(text),
            None => groups.push((movement, vec![text])),
        }
    }
    groups.into_iter().map(|(movement, all)| format!("{}: {movement}", abbreviate(&all))).collect()
}

/// Keeps the first `limit` lines. If there were more, appends "(and N more `what`)" to the last.
fn at_most(lines: Vec<String>, limit: usize, what: &str) -> Vec<String> {
    if lines.len() <= limit {
        return lines;
    }
    let omitted = lines.len() - limit;
    let mut lines: Vec<String> = lines.into_iter().take(limit).collect();
    if let Some(last) = lines.last_mut() {
        last.push_str(&format!(" (and {omitted} more {what})"));
    }
    lines
}

/// Describes a configuration change in one line: its time, its author and the first difference.
pub fn change(edit: &ConfigChange) -> String {
    let by = format!(
        "{} by {} on {} with {}",
        time(edit.written * 1000),
        edit.user,
        edit.origin,
        edit.client
    );
    // List removals last: the object may only have been moved.
    let mut what: Vec<&str> = edit.what.iter().map(|line| line.trim()).collect();
    what.sort_by_key(|line| line.starts_with('-'));
    match what[..] {
        [] => by,
        [one] => format!("{by}: {one}"),
        [one, ref more @ ..] => format!("{by}: {one}, and {} more", more.len()),
    }
}

/// Describes the incident in at most ten lines. `now` is in milliseconds since 1970.
pub fn report(incident: &Incident, now: i64) -> Vec<String> {
    let ago = span(now - incident.begun);
    let mut lines = vec![format!(
        "Incident of {}, {ago} ago, over after {}",
        format_time(incident.begun, "%a %Y-%m-%d %H:%M:%S"),
        span(incident.ended - incident.begun)
    )];
    let mut add_section = |title: &str, all: Vec<String>| {
        for (n, line) in all.into_iter().enumerate() {
            lines.push(format!("  {:<8} {line}", if n == 0 { title } else { "" }));
        }
    };
    add_section(
        "failed",
        at_most(incident.problems.iter().map(describe_problem).collect(), 2, "failures"),
    );
    let decided = &incident.decisions;
    add_section(
        "decided",
        match decided.len() {
            0 => vec!["nothing was to be done".into()],
            1..=3 => vec![decided.join("; ")],
            n => vec![format!("{}; and {} more", decided[..2].join("; "), n - 2)],
        },
    );
    add_section("because", incident.why.iter().cloned().collect());
    add_section(
        "away",
        match &incident.services[..] {
            [] => vec!["no service".into()],
            all => {
                let mut groups = at_most(groups(all), 2, "ways in which services moved or stopped");
                if let (Some(last), false) =
                    (groups.last_mut(), incident.failure_time_unknown.is_empty())
                {
                    last.push_str(&format!(
                        " (since {} was missed), counted from when the loss was detected",
                        abbreviate(&incident.failure_time_unknown)
                    ));
                }
                groups
            }
        },
    );
    add_section("changed", incident.change.iter().cloned().collect());
    add_section(
        "now",
        match &incident.unresolved[..] {
            [] => vec!["everything that should run runs".into()],
            [one] => vec![one.clone()],
            [one, more @ ..] => vec![format!("{one} (and {} more: crm status)", more.len())],
        },
    );
    add_section("more", vec![format!("crm history transition {}", incident.transition)]);
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::incident::downtime::Downtime;

    #[test]
    fn durations_use_suitable_units() {
        for (ms, text) in [
            (-5, "0.0 s"),
            (1450, "1.4 s"),
            (12_900, "12 s"),
            (200_000, "3 min 20 s"),
            (7_500_000, "2 h 5 min"),
            (259_200_000, "3 days"),
        ] {
            assert_eq!(span(ms), text);
        }
    }

    #[test]
    fn a_report_has_at_most_ten_lines() {
        let names = |n: usize| (0..n).map(|n| format!("r{n}")).collect::<Vec<_>>();
        let service = |id: String, to: &str| Service {
            id,
            from: vec!["n1".into()],
            to: vec![to.into()],
            downtime: Downtime { ms: 1500, is_over: true },
        };
        let many = names(9).into_iter().map(|id| service(id, "n2"));
        let incident = Incident {
            problems: names(4).into_iter().map(Problem::Lost).collect(),
            decisions: names(9),
            why: Some("w".into()),
            services: many.chain([service("x".into(), "n3"), service("y".into(), "n1")]).collect(),
            change: Some("c".into()),
            unresolved: names(3),
            ..Incident::default()
        };
        let report = incident.report(0);
        assert_eq!(report.len(), 10, "{report:#?}");
        assert!(report[2].contains("r1 was lost (and 2 more failures)"), "{report:#?}");
        assert!(report[5].ends_with("r4 1.5 s and 4 more: n1 -> n2"), "{report:#?}");
        assert_eq!(incident.report(0), report);
    }
}

//! An incident in sentences.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use scheduler::summary::{Change, Item};

use super::{Edit, Incident, Problem, Service};

/// So many names are told of a list.
const NAMES: usize = 5;

/// A time of day, with the date unless it is of the same day as `now`, both in milliseconds.
pub fn time(ms: i64) -> String {
    format_time(ms, "%H:%M:%S")
}

fn format_time(ms: i64, format: &str) -> String {
    Timestamp::from_millisecond(ms).map_or_else(
        |_| ms.to_string(),
        |at| at.to_zoned(TimeZone::system()).strftime(format).to_string(),
    )
}

/// `1.4 s`, `12 s`, `3 min 20 s`, `2 h 5 min`, `3 days`.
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

/// A list of names that stays short.
pub fn some(names: &[String]) -> String {
    if names.len() <= NAMES + 1 {
        return names.join(", ");
    }
    format!("{} and {} more", names[..NAMES].join(", "), names.len() - NAMES)
}

/// What is done, to what, and where.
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
            let hindered = if *blocked { ", which cannot be done" } else { "" };
            (verb.to_lowercase(), rsc.clone(), place + hindered)
        }
    }
}

/// What is wrong.
pub fn trouble(trouble: &Problem) -> String {
    match trouble {
        Problem::Lost(node) => format!("{node} was lost"),
        Problem::NoQuorum => "quorum was lost".into(),
        Problem::Failed { resource, task, node, outcome, .. } => {
            format!("{task} of {resource} on {node}: {outcome}")
        }
    }
}

/// Services that took the same way, each with the time that it was away.
fn ways(services: &[Service]) -> Vec<String> {
    let mut ways: Vec<(String, Vec<String>)> = Vec::new();
    for service in services {
        let (from, to) = (service.from.join(" "), service.to.join(" "));
        let way = match &service.to[..] {
            [] => format!("not running (was on {from})"),
            _ if from == to => format!("on {from} again"),
            _ => format!("{from} -> {to}"),
        };
        let away = span(service.away.ms);
        let told = if service.away.is_over {
            format!("{} {away}", service.id)
        } else {
            service.id.clone()
        };
        match ways.iter_mut().find(|(known, _)| *known == way) {
            Some((_, all)) => all.push(told),
            None => ways.push((way, vec![told])),
        }
    }
    ways.into_iter().map(|(way, all)| format!("{}: {way}", some(&all))).collect()
}

/// At most so many lines; the last one tells of those that are left out.
fn at_most(lines: Vec<String>, most: usize, what: &str) -> Vec<String> {
    if lines.len() <= most {
        return lines;
    }
    let left = lines.len() - most;
    let mut lines: Vec<String> = lines.into_iter().take(most).collect();
    if let Some(last) = lines.last_mut() {
        last.push_str(&format!(" (and {left} more {what})"));
    }
    lines
}

/// Who changed what, and when.
pub fn change(edit: &Edit) -> String {
    let by = format!(
        "{} by {} on {} with {}",
        time(edit.written * 1000),
        edit.user,
        edit.origin,
        edit.client
    );
    // What went may only have gone to another place.
    let mut what: Vec<&str> = edit.what.iter().map(|line| line.trim()).collect();
    what.sort_by_key(|line| line.starts_with('-'));
    match what[..] {
        [] => by,
        [one] => format!("{by}: {one}"),
        [one, ref more @ ..] => format!("{by}: {one}, and {} more", more.len()),
    }
}

/// The story in ten lines at most. `now` is in milliseconds since 1970.
pub fn report(incident: &Incident, now: i64) -> Vec<String> {
    let ago = span(now - incident.begun);
    let mut lines = vec![format!(
        "Incident of {}, {ago} ago, over after {}",
        format_time(incident.begun, "%a %Y-%m-%d %H:%M:%S"),
        span(incident.ended - incident.begun)
    )];
    let mut tell = |title: &str, all: Vec<String>| {
        for (n, line) in all.into_iter().enumerate() {
            lines.push(format!("  {:<8} {line}", if n == 0 { title } else { "" }));
        }
    };
    tell("failed", at_most(incident.troubles.iter().map(trouble).collect(), 2, "failures"));
    let decided = &incident.decisions;
    tell(
        "decided",
        match decided.len() {
            0 => vec!["nothing was to be done".into()],
            1..=3 => vec![decided.join("; ")],
            n => vec![format!("{}; and {} more", decided[..2].join("; "), n - 2)],
        },
    );
    tell("because", incident.why.iter().cloned().collect());
    tell(
        "away",
        match &incident.services[..] {
            [] => vec!["no service".into()],
            all => {
                let mut ways = at_most(ways(all), 2, "ways");
                if let (Some(last), false) = (ways.last_mut(), incident.missed.is_empty()) {
                    last.push_str(&format!(" (since {} was missed)", some(&incident.missed)));
                }
                ways
            }
        },
    );
    tell("changed", incident.change.iter().cloned().collect());
    tell(
        "now",
        match &incident.left[..] {
            [] => vec!["everything that should run runs".into()],
            [one] => vec![one.clone()],
            [one, more @ ..] => vec![format!("{one} (and {} more: crm status)", more.len())],
        },
    );
    tell("more", vec![format!("crm history transition {}", incident.transition)]);
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::incident::away::Absence;

    #[test]
    fn times_are_told_as_people_do() {
        for (ms, told) in [
            (-5, "0.0 s"),
            (1450, "1.4 s"),
            (12_900, "12 s"),
            (200_000, "3 min 20 s"),
            (7_500_000, "2 h 5 min"),
            (259_200_000, "3 days"),
        ] {
            assert_eq!(span(ms), told);
        }
    }

    #[test]
    fn a_story_has_ten_lines_at_most() {
        let names = |n: usize| (0..n).map(|n| format!("r{n}")).collect::<Vec<_>>();
        let service = |id: String, to: &str| Service {
            id,
            from: vec!["n1".into()],
            to: vec![to.into()],
            away: Absence { ms: 1500, is_over: true },
        };
        let many = names(9).into_iter().map(|id| service(id, "n2"));
        let incident = Incident {
            troubles: names(4).into_iter().map(Problem::Lost).collect(),
            decisions: names(9),
            why: Some("w".into()),
            services: many.chain([service("x".into(), "n3"), service("y".into(), "n1")]).collect(),
            change: Some("c".into()),
            left: names(3),
            ..Incident::default()
        };
        let report = incident.report(0);
        assert_eq!(report.len(), 10, "{report:#?}");
        assert!(report[2].contains("r1 was lost (and 2 more failures)"), "{report:#?}");
        assert!(report[5].ends_with("r4 1.5 s and 4 more: n1 -> n2"), "{report:#?}");
        assert_eq!(incident.report(0), report);
    }
}

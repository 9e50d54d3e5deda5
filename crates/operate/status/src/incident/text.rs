//! An incident in words.

use events::{At, Step};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use scheduler::explain::list;

use super::{CauseKind, Downtime, FailureKind, Incident, IncidentFailure};

/// How many names an abbreviated list shows.
const NAMES_MAX: usize = 5;

/// Formats milliseconds since 1970 as the local time of day.
pub fn time_of_day(ms: i64) -> String {
    format_time(ms, "%H:%M:%S")
}

fn format_time(ms: i64, format: &str) -> String {
    Timestamp::from_millisecond(ms).map_or_else(
        |_| ms.to_string(),
        |at| at.to_zoned(TimeZone::system()).strftime(format).to_string(),
    )
}

/// Names a scheduler input for `crm history transition`. The DC uses each `title` again after some
/// thousand inputs, so the time of the decision follows.
pub fn input_at(title: &str, at: At) -> String {
    format!("{title}@{}", Timestamp::from_second(at.0.div_euclid(1000)).unwrap_or_default())
}

/// Formats a duration: `1.4 s`, `26.0 s`, `3 min 20 s`, `2 h 5 min`, `3 days`.
pub fn span(ms: i64) -> String {
    let seconds = ms.max(0).saturating_add(500) / 1000;
    match seconds {
        0..120 => format!("{:.1} s", ms.max(0) as f64 / 1000.0),
        120..3600 => format!("{} min {} s", seconds / 60, seconds % 60),
        3600..172_800 => format!("{} h {} min", seconds / 3600, seconds % 3600 / 60),
        _ => format!("{} days", seconds / 86_400),
    }
}

/// Joins names, abbreviating a long list with "and N more".
fn abbreviate(names: &[String]) -> String {
    if names.len() <= NAMES_MAX + 1 {
        return names.join(", ");
    }
    format!("{} and {} more", names[..NAMES_MAX].join(", "), names.len() - NAMES_MAX)
}

/// Like [`abbreviate`], for a sentence.
fn names(names: &[String]) -> String {
    if names.len() <= NAMES_MAX + 1 { list(names) } else { abbreviate(names) }
}

/// Groups the values by their keys, in the order in which the keys first occur.
fn grouped<K: PartialEq, V>(pairs: impl Iterator<Item = (K, V)>) -> Vec<(K, Vec<V>)> {
    let mut groups: Vec<(K, Vec<V>)> = Vec::new();
    for (key, value) in pairs {
        match groups.iter_mut().find(|(known, _)| *known == key) {
            Some((_, values)) => values.push(value),
            None => groups.push((key, vec![value])),
        }
    }
    groups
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

pub(super) fn is_blocked(step: &Step) -> bool {
    step.reason.as_deref().is_some_and(|reason| reason.starts_with("blocked"))
}

/// One text for the steps with the same verb and the same nodes. `name` gives the service of a
/// resource, which replaces several of its parts.
pub(super) fn decisions<'a>(steps: &'a [Step], name: impl Fn(&'a str) -> &'a str) -> Vec<String> {
    let parts = |step: &'a Step| {
        let place = match (&step.resource, &step.from, &step.node) {
            (Some(_), Some(from), Some(to)) => format!(" from {from} to {to}"),
            (Some(_), None, Some(node)) => format!(" on {node}"),
            _ => String::new(),
        };
        let note = if is_blocked(step) { ", which cannot be done" } else { "" };
        let object = step.resource.as_ref().or(step.node.as_ref());
        ((step.action.clone(), place + note), object.map_or("", String::as_str))
    };
    let groups = grouped(steps.iter().map(parts)).into_iter();
    let text = |((verb, place), objects): ((String, String), Vec<&'a str>)| {
        let services = grouped(objects.into_iter().map(|id| (name(id), id))).into_iter();
        let shown =
            services.map(|(service, parts)| if let [one] = parts[..] { one } else { service });
        format!("{verb} {}{place}", abbreviate(&Vec::from_iter(shown.map(Into::into))))
    };
    groups.map(text).collect()
}

/// "web was stopped on n1", for a failure of the kind [`FailureKind::Stopped`].
pub(super) fn interruption(failure: &IncidentFailure) -> String {
    let name = failure.service.as_ref().or(failure.resource.as_ref()).map_or("", String::as_str);
    let verb = match failure.task.as_deref() {
        Some("move") => "moved away from",
        Some("demote") => "demoted on",
        _ => "stopped on",
    };
    format!("{name} was {verb} {}", failure.node)
}

/// The text of the first event, unless that names a part of a service or a whole decision.
pub(super) fn headline(incident: &Incident) -> String {
    match incident.failures.first().map(|it| (it, it.kind, &incident.service)) {
        Some((first, FailureKind::Stopped, _)) => interruption(first) + ".",
        Some((first, FailureKind::Action, Some(name))) => {
            format!("{name} failed on {}.", first.node)
        }
        _ => incident.headline.clone(),
    }
}

impl Downtime {
    /// Such as `26.0 s`, `2.1 s to 12.1 s` or `at least 3.5 s`. `None` while the service is down.
    pub fn length(&self) -> Option<String> {
        let [most, least] = [self.down_s?, self.at_least_s?].map(|it| span(super::axis::ms(it)));
        Some(match (self.from_detection, most == least) {
            (true, _) => format!("at least {least}"),
            (false, true) => most,
            (false, false) => format!("{least} to {most}"),
        })
    }
}

impl Incident {
    /// A failure as a clause. `when` follows the verb of a node's failure.
    fn clause(&self, failure: &IncidentFailure, when: &str) -> String {
        let IncidentFailure { node, resource, task, outcome, .. } = failure;
        let fencing = self.fencing.iter().find(|it| it.target == *node);
        let end = match (failure.watchdog, fencing) {
            (Some(true), _) => " and reset by its watchdog".to_owned(),
            (_, Some(fencing)) if fencing.at.is_some() => " and fenced".to_owned(),
            (_, Some(fencing)) if fencing.went_down => {
                " and went down during its fencing".to_owned()
            }
            (_, Some(fencing)) if fencing.abandoned => ", and no fencing is recorded".to_owned(),
            (_, Some(_)) => " and is not fenced yet".to_owned(),
            (_, None) => String::new(),
        };
        match (failure.kind, resource, task, outcome) {
            (FailureKind::Lost, ..) => format!("{node} was lost{when}{end}"),
            (FailureKind::Reset, ..) => {
                let how = match failure.watchdog {
                    Some(true) => "was reset by its watchdog",
                    _ => "went down without a shutdown",
                };
                // An idle node may have run for another minute.
                let bound = if when.is_empty() { "" } else { " after its last sign of life" };
                format!("{node} {how}{bound}{when}")
            }
            (FailureKind::RanTwice, ..) => {
                let all = self.failures.iter().filter(|it| it.kind == FailureKind::RanTwice);
                let nodes = all.filter(|it| it.resource == *resource).map(|it| it.node.clone());
                let id = resource.as_deref().unwrap_or_default();
                format!("{id} ran on {} at once", names(&Vec::from_iter(nodes)))
            }
            (FailureKind::Stopped, ..) => format!("{}{when}", interruption(failure)),
            (_, Some(id), Some(task), Some(outcome)) if when.is_empty() => {
                format!("{task} of {id} on {node}: {outcome}")
            }
            (_, Some(id), Some(task), Some(outcome)) => match &failure.service {
                Some(name) => format!("{name} failed on {node}: {task} of {id}: {outcome}"),
                None => format!("The {task} of {id} failed on {node}: {outcome}"),
            },
            _ if when.is_empty() => "quorum was lost".into(),
            _ => "Quorum was lost".into(),
        }
    }

    /// The failures, and the fencing of nodes that were not lost.
    fn clauses(&self, with_time: bool) -> Vec<String> {
        let when = |at: crate::model::Time| match with_time {
            true => format_time(at.ms(), " at %H:%M"),
            false => String::new(),
        };
        let failures = self.failures.iter().map(|it| self.clause(it, &when(it.since)));
        let fenced =
            self.fencing.iter().filter(|it| !self.has_lost(&it.target)).map(|it| match it.at {
                Some(at) => format!("{} was fenced{}", it.target, when(at)),
                None if it.went_down => format!(
                    "{} went down during its fencing, and booted before that was confirmed",
                    it.target
                ),
                None if it.abandoned => {
                    format!("{} was to be fenced, but no success is recorded", it.target)
                }
                None => format!("{} is not fenced yet", it.target),
            });
        let mut all = Vec::from_iter(failures.chain(fenced));
        all.dedup();
        all
    }

    /// Describes the incident in at most sixteen lines. `why` is the reason for the most important
    /// decision, and `now` is in milliseconds since 1970.
    pub fn report(&self, why: Option<&str>, now: i64) -> Vec<String> {
        let length = self.until.ms() - self.since.ms();
        let is_over = self.finished && !self.has_open_downtime();
        let has_reset = self.failures.iter().any(|it| it.kind == FailureKind::Reset);
        let state = match (is_over, has_reset) {
            (true, false) => "over after",
            (true, true) => "over after at most",
            (false, _) => "not over after",
        };
        let mut lines = vec![format!(
            "Incident of {}, {} ago, {state} {}",
            format_time(self.since.ms(), "%a %Y-%m-%d %H:%M:%S"),
            span(now - self.last_recorded.0 + length),
            span(length)
        )];
        let mut add = |title: &str, all: Vec<String>| {
            for (n, line) in all.into_iter().enumerate() {
                lines.push(format!("  {:<8} {line}", if n == 0 { title } else { "" }));
            }
        };
        add("failed", at_most(self.clauses(false), 3, "failures"));
        add("cause", at_most(self.causes.iter().map(|it| it.text.clone()).collect(), 2, "nodes"));
        let evidence = self.causes.iter().flat_map(|it| it.evidence.iter().cloned());
        add("evidence", at_most(evidence.collect(), 2, "records"));
        let fenced = self.fencing.iter().filter_map(|it| {
            let by = Some(it.devices.join(", ")).filter(|it| !it.is_empty());
            let by = by.map(|devices| format!(" by {devices}")).unwrap_or_default();
            Some(format!("{} ({}){by} at {}", it.target, it.action, time_of_day(it.at?.ms())))
        });
        add("fenced", at_most(fenced.collect(), 1, "nodes"));
        let decided = match self.decisions.len() {
            0 => "nothing was to be done".into(),
            1..=3 => self.decisions.join("; "),
            n => format!("{}; and {} more", self.decisions[..2].join("; "), n - 2),
        };
        add("decided", vec![decided]);
        add("because", why.into_iter().map(str::to_owned).collect());
        add("away", self.away_lines());
        add("changed", self.change.iter().cloned().collect());
        let now = self.still_wrong.as_deref().map(|wrong| match wrong {
            [] => "everything that should run runs".into(),
            [one] => one.clone(),
            [one, more @ ..] => format!("{one} (and {} more: quorate status)", more.len()),
        });
        add("now", Vec::from_iter(now));
        add("more", self.commands());
        lines
    }

    /// The commands that show more, or that help.
    fn commands(&self) -> Vec<String> {
        let has_failed = self.failures.iter().any(|it| it.kind != FailureKind::Stopped);
        match &self.service {
            Some(name) if has_failed => {
                let retry =
                    self.has_open_downtime().then(|| format!("quorate service retry {name}"));
                [format!("quorate service logs {name}")].into_iter().chain(retry).collect()
            }
            Some(name) => vec![format!("quorate explain {name}")],
            None => Vec::from_iter(self.transition.as_ref().map(|title| {
                let input = self.transition_at.map_or(title.clone(), |at| input_at(title, at));
                format!("crm history transition {input}")
            })),
        }
    }

    /// The resources, with each group once in place of its parts.
    fn service_names(&self, ids: &[String]) -> Vec<String> {
        let names = ids.iter().map(|id| (self.groups.get(id).unwrap_or(id), ()));
        grouped(names).into_iter().map(|(name, _)| name.clone()).collect()
    }

    /// One line for the services with the same old and new nodes, with each one's downtime.
    fn away_lines(&self) -> Vec<String> {
        let parts = |service: &Downtime| {
            let (from, to) = (service.from.join(" "), service.to.join(" "));
            let movement = match (from.is_empty(), to.is_empty()) {
                (_, true) if service.down_s.is_some() => "then disabled or removed".to_owned(),
                (true, true) => "not running".to_owned(),
                (false, true) => format!("not running (was on {from})"),
                (true, false) => format!("on {to}"),
                _ if from == to => format!("on {from} again"),
                _ => format!("{from} -> {to}"),
            };
            let length = service.length().map(|it| format!(" {it}")).unwrap_or_default();
            (movement, format!("{}{length}", service.resource))
        };
        let groups = grouped(self.by_service.iter().map(parts)).into_iter();
        let lines = groups.map(|(movement, all)| format!("{}: {movement}", abbreviate(&all)));
        let mut lines = at_most(lines.collect(), 2, "ways in which services moved or stopped");
        match lines.last_mut() {
            Some(last) if self.services.iter().any(|it| it.from_detection) => {
                last.push_str(", counted from when the loss was detected");
            }
            Some(_) => {}
            None => {
                let others = [
                    (&self.down_before, "since an earlier incident"),
                    (&self.down_meanwhile, "in another incident"),
                ];
                for (ids, when) in others.into_iter().filter(|it| !it.0.is_empty()) {
                    lines.push(format!("{}: {when}", abbreviate(&self.service_names(ids))));
                }
                lines.extend(lines.is_empty().then(|| "no service".into()));
            }
        }
        lines
    }
}

/// "n1 was lost at 21:06 and fenced. web and db run on n2; they were down for 26.0 s."
pub(super) fn summary(incident: &Incident) -> String {
    let mut sentences = at_most(incident.clauses(true), 3, "failures");
    let groups = grouped(incident.by_service.iter().map(|it| ((&it.to, it.down_s.is_some()), it)))
        .into_iter();
    let outcomes = groups.map(|((to, _), services)| outcome(to, &services));
    sentences.extend(at_most(outcomes.collect(), 3, "groups of services"));
    if incident.services.is_empty() && !incident.down_before.is_empty() {
        sentences.push(format!(
            "{} had been down since an earlier incident",
            names(&incident.service_names(&incident.down_before))
        ));
    } else if incident.services.is_empty() && !incident.down_meanwhile.is_empty() {
        let names = names(&incident.service_names(&incident.down_meanwhile));
        sentences.push(format!("Another incident has the downtime of {names} at that time"));
    } else if incident.services.is_empty() && incident.finished {
        sentences.push("No service was down".into());
    }
    // The failures already say why the scheduler decided.
    let known = incident.causes.iter().filter(|it| match it.kind {
        CauseKind::Decided => false,
        // Nothing else in the summary would say why.
        CauseKind::Unknown => incident.failures.iter().any(|it| it.kind == FailureKind::Stopped),
        _ => true,
    });
    sentences.extend(at_most(known.map(|it| it.text.clone()).collect(), 1, "nodes"));
    sentences.join(". ") + "."
}

fn outcome(to: &[String], services: &[&Downtime]) -> String {
    let ids = names(&Vec::from_iter(services.iter().map(|it| it.resource.clone())));
    let (is_disabled, to) = (to.is_empty(), list(to));
    let lengths =
        grouped(services.iter().filter_map(|it| Some((it.length()?, it.resource.clone()))));
    match (&lengths[..], services.len()) {
        ([], 1) => format!("{ids} has not run since"),
        ([], _) => format!("{ids} have not run since"),
        (_, 1) if is_disabled => format!("{ids} was down until it was disabled or removed"),
        _ if is_disabled => format!("{ids} were down until they were disabled or removed"),
        ([(length, _)], 1) => format!("{ids} runs on {to}; it was down for {length}"),
        ([(length, _)], _) => format!("{ids} run on {to}; they were down for {length}"),
        (_, ..=3) => {
            let each = lengths.iter().map(|(length, ids)| format!("{} for {length}", names(ids)));
            format!("{ids} run on {to}; they were down: {}", Vec::from_iter(each).join(", "))
        }
        _ => {
            let longest = services.iter().filter_map(|it| it.down_s).fold(0.0, f64::max);
            let longest = span(super::axis::ms(longest));
            format!("{ids} run on {to}; they were down for up to {longest}")
        }
    }
}

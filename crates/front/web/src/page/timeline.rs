//! The views of the tab "Timeline": one incident, and the list of all events.

use events::{ActionResult, Event, EventData, FencingResult};
use maud::{Markup, html};
use scheduler::text::base_id;

use super::layout::{Tab, View};
use super::widgets::{Context, Weight, link_button, quote, resource_link, sentence, some_of};
use super::{time, url};
use crate::model::{Incident, Time};
use crate::services::timeline::Timeline;
use status::incident::{Downtime, span};

const EVENTS_MAX: usize = 300;
const INCIDENTS_MAX: usize = 15;
const LANES_MAX: usize = 12;
/// A gap of at least this length between two events is marked with a line.
const GAP_MS: i64 = 10_000;

fn at(event: &Event) -> Time {
    Time::from_ms(event.at.0)
}

/// Shows the incident `id`, or else the latest one, or else all events. `None` if `id` is unknown.
pub fn incident(
    context: Context<'_>,
    timeline: &Timeline,
    all: &[Incident],
    id: Option<&str>,
) -> Option<View> {
    let Some(incident) = all.iter().rfind(|it| id.is_none_or(|id| it.id == id)) else {
        return id.is_none().then(|| list(context, timeline, &Selection::default()));
    };
    let first = timeline.events.iter().position(|it| it.id.to_string() == incident.id)?;
    let (before, rest) = timeline.events.split_at(first);
    let own = &rest[..=rest.iter().rposition(|it| it.at == incident.last_recorded).unwrap_or(0)];
    let last_change = before.iter().rfind(|it| it.is_deliberate_change());
    let open = incident.away_s.iter().filter(|(_, away)| away.is_none()).map(|(id, _)| id);
    let open: Vec<&String> = open.collect();
    let content = html! {
        div.head {
            p.path { a href="/timeline" { "Timeline" } " / " (time::full(incident.since)) }
            div {
                h1 { (sentence(&incident.headline)) }
                p.lead.soft {
                    (incident.summary)
                    @if !open.is_empty() {
                        " Not started again during this incident: " (some_of(open.iter().map(|id| resource_link(id)))) "."
                    }
                }
                @for cause in &incident.causes {
                    @if !incident.summary.contains(&cause.text) { p.soft { (cause.text) "." } }
                    @for record in &cause.evidence { p.soft { "Evidence: " (record) } }
                }
                @if let Some(wrong) = incident.still_wrong.as_ref().filter(|it| !it.is_empty()) {
                    p.soft { "Still wrong: " (some_of(wrong)) "." }
                }
            }
            div.buttons {
                (link_button(&url::of("/timeline", "incident", &incident.id), "Link to this incident", Weight::Normal))
                (link_button("/events", "All events", Weight::Normal))
            }
            (unreachable(timeline))
        }
        (lanes(incident, own))
        div.columns {
            section.sheet {
                h2 { "Events" }
                @if let Some(change) = last_change {
                    p.soft {
                        "The last change was " (time::duration(incident.since.s() - at(change).s())) " earlier: "
                        (change.text)
                    }
                }
                (events(context, own, Some(incident.since)))
            }
            section.sheet {
                h2 { "Incidents" }
                table.rows { tbody {
                    @for it in all.iter().rev().take(INCIDENTS_MAX) {
                        tr {
                            td.soft { (context.clock(Some(it.since))) }
                            th scope="row" {
                                a.row href=(url::of("/timeline", "incident", &it.id)) { (it.headline) }
                                br; small.soft { (downtime(it)) }
                            }
                        }
                    }
                } }
            }
        }
    };
    Some(View::new(context, Tab::Timeline, "Timeline", |all| all.add("timeline", content)))
}

fn downtime(incident: &Incident) -> String {
    let longest = incident.by_service.iter().max_by_key(|it| it.down_s.map(ms));
    match longest.map(|it| (&it.resource, it.length())) {
        Some((id, Some(length))) => format!("{id} was down for {length}."),
        Some((id, None)) => format!("{id} has not run since."),
        None => "No downtime is recorded.".into(),
    }
}

fn ms(seconds: f64) -> i64 {
    (seconds * 1000.0) as i64
}

/// A chart with one row (lane) for each affected resource. Its bars show the downtime, and the node
/// on which the resource started again.
fn lanes(incident: &Incident, events: &[Event]) -> Markup {
    /// The part of the width, in percent, that the incident takes. The rest is for the time after.
    const WIDTH: f64 = 62.0;
    let length = (incident.until.ms() - incident.since.ms()).max(1);
    let position =
        |ms: i64| (ms - incident.since.ms()).clamp(0, length) as f64 / length as f64 * WIDTH;
    let lane = |service: &Downtime| {
        let (id, away) = (&service.resource, service.down_s);
        let is_start = |it: &&Event| {
            matches!(&it.data, EventData::Action { resource, task, result: ActionResult::Ok, .. }
                if base_id(resource) == id && ["start", "promote", "migrate_from"].contains(&task.as_str()))
        };
        let (bars, text) = match away.zip(events.iter().rfind(is_start)) {
            Some((seconds, start)) => {
                let (from, to) = (position(start.at.0 - ms(seconds)), position(start.at.0));
                let took = service.length().unwrap_or_else(|| span(ms(seconds)));
                let bars =
                    html! { (bar("down", from, to, &took)) (bar("on", to, 100.0, &start.node)) };
                (bars, format!("down for {took}, then on {}", start.node))
            }
            None if away.is_some() => {
                let took = service.length().unwrap_or_default();
                (bar("down", 0.0, WIDTH, &took), format!("down for {took}"))
            }
            None => (bar("down", 0.0, 100.0, "not started again"), "not started again".into()),
        };
        html! { div { span { (resource_link(id)) } svg role="img" aria-label=(text) { (bars) } } }
    };
    html! {
        @if !incident.away_s.is_empty() {
            div.lanes { @for it in incident.by_service.iter().take(LANES_MAX) { (lane(it)) } }
        }
    }
}

/// `from` and `to` are percentages of the lane's width. They are SVG attributes, because the
/// Content Security Policy forbids inline styles.
fn bar(class: &str, from: f64, to: f64, text: &str) -> Markup {
    let width = (to - from - 0.3).max(0.5);
    // On a phone, one character takes about 3 % of the lane, and the margin 4 %.
    let has_room = text.chars().count() as f64 * 3.0 + 4.0 <= width;
    html! {
        svg class=(class) x=(format!("{from:.1}%")) width=(format!("{width:.1}%")) {
            rect width="100%" height="100%" rx="4" {}
            @if has_room { text x="6" y="72%" { (text) } }
        }
    }
}

/// Which events to list.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Selection {
    pub node: Option<String>,
    pub resource: Option<String>,
    /// Only the events before this one.
    pub before: Option<events::EventId>,
}

/// The latest events of `timeline`, which already has only those of the node or resource.
pub fn list(context: Context<'_>, timeline: &Timeline, selection: &Selection) -> View {
    let all = &timeline.events;
    let end = selection.before.map_or(all.len(), |id| all.partition_point(|it| it.id < id));
    let start = end.saturating_sub(EVENTS_MAX / 3);
    let title = match selection.resource.as_ref().or(selection.node.as_ref()) {
        Some(name) => format!("Events of {name}"),
        None => "Events".to_owned(),
    };
    let earlier = all.get(start).filter(|_| start > 0).map(|first| {
        let (node, resource) = (selection.node.as_deref(), selection.resource.as_deref());
        let before = first.id.to_string();
        url::with("/events", &[("node", node), ("resource", resource), ("before", Some(&before))])
    });
    let newest_first: Vec<Event> = all[start..end].iter().rev().cloned().collect();
    let content = html! {
        div.head {
            h1 { (sentence(&title)) }
            p.soft { "The events of all nodes, newest first." }
            (unreachable(timeline))
        }
        div.columns.one {
            div.sheet {
                (events(context, &newest_first, None))
                @if let Some(href) = earlier { div.buttons { (link_button(&href, "Earlier events", Weight::Normal)) } }
            }
        }
    };
    View::new(context, Tab::Timeline, &title, |fragments| fragments.add("timeline", content))
}

fn unreachable(timeline: &Timeline) -> Markup {
    let nodes = timeline.unreachable.iter().map(|it| format!("{} ({})", it.node, it.why));
    html! {
        @if !timeline.unreachable.is_empty() {
            p.soft { "Events may be missing. The journals of these nodes were not read: " (some_of(nodes)) "." }
        }
    }
}

/// A list of events. With `start`, times are relative to it and gaps are marked.
pub fn events(context: Context<'_>, events: &[Event], start: Option<Time>) -> Markup {
    let gap = |index: usize| {
        let previous = events.get(index.checked_sub(1)?).filter(|_| start.is_some())?;
        Some(events[index].at.0 - previous.at.0).filter(|gap| *gap >= GAP_MS)
    };
    html! {
        @if events.is_empty() { p { "No event is recorded." } } @else {
            ol.events {
                @for (index, event) in events.iter().enumerate().take(EVENTS_MAX) {
                    @if let Some(gap) = gap(index) {
                        li.gap { span.t {} span.where {} span.what { "no event for " (time::duration(gap / 1000)) } }
                    }
                    li {
                        span.t {
                            @match start {
                                Some(start) => { "+" (time::precise(event.at.0.saturating_sub(start.ms()))) }
                                None => (context.clock(Some(at(event)))),
                            }
                        }
                        span.where { (event.node) }
                        span.what.key[is_important(event)] { (event.text) (details(event)) }
                    }
                }
            }
            @if let Some(last) = events.last().filter(|_| events.len() > EVENTS_MAX) {
                p { a href=(url::of("/events", "before", &last.id.to_string())) { "and " (events.len() - EVENTS_MAX) " more" } }
            }
        }
    }
}

/// Whether an event is important enough to be shown in bold.
fn is_important(event: &Event) -> bool {
    match &event.data {
        EventData::Node { .. } | EventData::Quorum { .. } | EventData::Decision { .. } => true,
        EventData::Action { result, .. } => *result != ActionResult::Ok,
        EventData::Fencing { result, .. } => *result != FencingResult::Requested,
        _ => false,
    }
}

fn details(event: &Event) -> Markup {
    let lines: Vec<Markup> = match &event.data {
        EventData::Decision { steps, .. } => steps
            .iter()
            .filter_map(|step| {
                let subject = step.resource.as_ref().or(step.node.as_ref())?;
                Some(html! { (step.action) " " (subject) ": " (step.reason.as_ref()?) })
            })
            .take(8)
            .collect(),
        EventData::Resource { details, .. } => {
            details.iter().map(|it| html! { code { (it) } }).collect()
        }
        _ => Vec::new(),
    };
    let says = event.data.says().filter(|says| !event.text.contains(says));
    html! {
        @if let Some(says) = says { small.because { (quote(says)) } }
        @for line in lines { small.because { (line) } }
    }
}

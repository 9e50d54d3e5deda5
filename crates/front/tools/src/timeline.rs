//! `quorate timeline`: lists the events of all nodes in causal order.

use admin::history::timeline::{self, Timeline};
use admin::history::times;
use admin::source::CibLocation;
use base::CrmExit;
use base::text::escape_line;
use cli::{Command, Parsed, value};
use events::{At, Cause, Event, EventData, Filter, Kind, Ran};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use scheduler::text::base_id;
use serde_json::json;
use status::incident::input_at;

use crate::output::{self, Fail, Out};

/// The default period, in seconds.
const DEFAULT_PERIOD: i64 = 86_400;

pub fn command() -> Command {
    output::with_old_options(
        cli::command("timeline", "list the events of all nodes in causal order")
            .args([
                value(
                    "since",
                    's',
                    "TIME",
                    "show events from TIME on (default: the last 24 hours)",
                ),
                value("until", 'u', "TIME", "show events up to TIME"),
                value("node", 'N', "NAMES", "show only events about these nodes"),
                value("resource", 'r', "IDS", "show only events about these resources"),
                value("kind", 'k', "KINDS", "show only these kinds, such as fencing,change"),
                cli::json().short('j'),
            ])
            .after_help(
                "TIME is \"2026-12-22 13:05\", 13:05, 2pm, -3H, -10M or 2026-12-22T12:05:00Z.\n\
             Separate the items of a list with commas.",
            ),
    )
}

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    output::run_own("quorate timeline", command(), args, |parsed, out| work(location, parsed, out))
}

fn filter(parsed: &Parsed, now: i64, zone: &TimeZone) -> Result<Filter, Fail> {
    // `milliseconds` is added to a time given in whole seconds, so that --until includes all of its
    // last second.
    let time = |name: &'static str, milliseconds: i64| {
        let Some(text) = parsed.value(name) else { return Ok(None) };
        let local = || times::parse_argument(text, now, zone)?.checked_mul(1000);
        let at = text.parse().ok().or_else(|| Some(At(local()?.checked_add(milliseconds)?)));
        at.map(Some).ok_or_else(|| {
            Fail::usage(format!(
                "`{text}` is not a valid time (--{name}); use \"2026-12-22 13:05\", 13:05 or -3H"
            ))
        })
    };
    let (since, until) = (time("since", 0)?, time("until", 999)?);
    let end = until.map_or(now * 1000, |until| until.0);
    let since = since.unwrap_or(At(end.saturating_sub(DEFAULT_PERIOD * 1000)));
    if until.is_some_and(|until| until < since) {
        return Err(Fail::usage("invalid period: --until is before --since"));
    }
    let list = |name: &'static str| parsed.value(name).into_iter().flat_map(|all| all.split(','));
    let kind = |name: &str| {
        Kind::parse(name).ok_or_else(|| {
            let known: Vec<&str> = Kind::ALL.iter().map(|kind| kind.name()).collect();
            Fail::usage(format!("`{name}` is not a kind of event; use {}", known.join(", ")))
        })
    };
    Ok(Filter {
        after: None,
        since: Some(since),
        until,
        nodes: list("node").map(str::to_owned).collect(),
        resources: list("resource").map(str::to_owned).collect(),
        kinds: list("kind").map(kind).collect::<Result<_, _>>()?,
    })
}

fn work(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let zone = TimeZone::system();
    let filter = filter(parsed, status::clock::now(), &zone)?;
    if !location.is_local() {
        return Err(Fail::usage(
            "the journal of events is stored on the cluster nodes: run this command on a node, \
             without CIB_file, CIB_shadow and CIB_server",
        ));
    }
    let timeline =
        timeline::read_masked(&filter).map_err(|why| Fail::new(CrmExit::Noinput, why))?;
    if parsed.has("json") {
        out.value(&to_json(&timeline));
        return Ok(CrmExit::Ok);
    }
    lines(&timeline.events, &zone).iter().for_each(|line| out.line(&escape_line(line)));
    if timeline.events.is_empty() {
        out.line("No event matches. To look further back, use --since.");
    }
    for skipped in &timeline.unreachable {
        out.err(&format!("The journal of {} was not read: {}", skipped.node, skipped.why));
    }
    Ok(CrmExit::Ok)
}

fn to_json(timeline: &Timeline) -> String {
    let unreachable = timeline.unreachable.iter();
    let unreachable: Vec<_> =
        unreachable.map(|one| json!({"node": one.node, "why": one.why})).collect();
    let events = &timeline.events;
    json!({"format": "quorate-timeline", "version": 1, "unreachable": unreachable, "events": events}).to_string()
}

/// Formats the events: a heading per day, then a line per event with indented details.
fn lines(events: &[Event], zone: &TimeZone) -> Vec<String> {
    let (mut lines, mut day) = (Vec::new(), None);
    for event in events {
        let time =
            Timestamp::from_millisecond(event.at.0).unwrap_or_default().to_zoned(zone.clone());
        if day.replace(time.date()) != Some(time.date()) {
            lines.push(time.strftime("%a %Y-%m-%d").to_string());
        }
        let (clock, kind) = (time.strftime("%H:%M:%S%.3f"), event.kind().name());
        lines.push(format!("{clock}  {kind:<8}  {}", event.text));
        let mut more = Vec::from_iter(event.data.says().map(|says| format!("message: {says}")));
        match &event.data {
            EventData::Decision { steps, input, ran, .. } => {
                // List the steps only if the event's text cannot name them all.
                let listed = steps.iter().filter(|_| steps.len() > events::NAMED_MAX);
                more.extend(listed.map(ToString::to_string));
                let cause = event.because.and_then(|id| {
                    events.binary_search_by_key(&id, |other| other.id).ok().map(|at| &events[at])
                });
                more.extend(cause.map(|cause| format!("because: {}", cause.text)));
                // A rule's input has no event.
                let is_ruled = |it: &&Ran| it.cause.is_some_and(|it| it != Cause::Unknown);
                let reason = ran.iter().find(is_ruled).and_then(|ran| {
                    let own = steps
                        .iter()
                        .filter(|it| it.resource.as_deref().map(base_id) == Some(&ran.resource));
                    own.filter_map(|it| it.reason.as_ref()).next()
                });
                more.extend(reason.map(|reason| format!("because: {reason}")));
                let input =
                    input.as_ref().map(|it| input_at(&format!("{}:{it}", event.node), event.at));
                more.extend(input.map(|input| format!("input: {input}")));
            }
            EventData::Resource { details, .. } => more.extend(details.iter().cloned()),
            _ => {}
        }
        lines.extend(more.iter().map(|line| format!("{:24}{line}", "")));
    }
    lines
}

#[cfg(test)]
mod tests {
    use events::{Clock, Draft, NodeState, Step};

    use super::*;

    /// 2026-12-23 03:12:07 UTC
    const NOW: i64 = 1_797_995_527;

    fn filter_of(line: &str) -> Result<Filter, String> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let parsed = cli::parse(command(), &words).map_err(|error| error.to_string())?;
        filter(&parsed, NOW, &TimeZone::UTC).map_err(|fail| fail.message)
    }

    #[test]
    fn options_become_a_filter() {
        let since = |line: &str| filter_of(line).unwrap().since.unwrap().to_string();
        assert_eq!(since(""), "2026-12-22T03:12:07.000Z");
        assert_eq!(since("--since -10M"), "2026-12-23T03:02:07.000Z");
        assert_eq!(since("--since 2026-12-01T01:00:00.250+01:00"), "2026-12-01T00:00:00.250Z");
        assert_eq!(since("--until 2026-12-02"), "2026-12-01T00:00:00.999Z");
        assert_eq!(filter_of("-k dc,fencing").unwrap().kinds, [Kind::Dc, Kind::Fencing]);
        for (line, message) in [
            ("--since soon", "`soon` is not a valid time (--since)"),
            ("--since @9223372036854775807", "is not a valid time"),
            ("--since 3:00 --until 2:00", "invalid period"),
            ("-k fence", "`fence` is not a kind of event; use node, quorum"),
            ("web", "unexpected argument 'web'"),
        ] {
            assert!(filter_of(line).unwrap_err().contains(message), "{line}");
        }
    }

    #[test]
    fn a_decision_is_listed_with_its_cause() {
        let mut clock = Clock::new("n1");
        let mut event = |draft: Draft| {
            Draft { at: At(NOW * 1000), ..draft }.into_event(clock.issue(NOW * 1000), "n1")
        };
        let lost = event(Draft::new(EventData::Node { state: NodeState::Lost }).on("n2"));
        let (node, reason) = (Some("n2".into()), Some("peer is gone".into()));
        let steps = vec![Step { action: "fence".into(), resource: None, from: None, node, reason }];
        let data = EventData::Decision {
            transition: 4,
            input: Some("pe-warn-0".into()),
            steps,
            omitted: 0,
            ran: Vec::new(),
        };
        let decision = event(Draft { because: Some(lost.id), ..Draft::new(data) });
        assert_eq!(
            lines(&[lost, decision], &TimeZone::UTC),
            [
                "Wed 2026-12-23",
                "03:12:07.000  node      n2 is lost.",
                "03:12:07.000  decision  Transition 4: fence n2 (peer is gone).",
                "                        because: n2 is lost.",
                "                        input: n1:pe-warn-0@2026-12-23T03:12:07Z",
            ]
        );
    }
}

//! `quorate events`: follows or publishes the events of a channel.

use ::events::At;
use ais::{Bytes, Error};
use ais_client::connection::nanos;
use ais_client::{CLUSTER_CHANNEL, Channel, Content, Event, Filter, LOST_ID};
use base::CrmExit;
use cli::{Parsed, flag, operands, value};
use serde_json::Value;

use crate::arguments::{self, bytes};
use crate::command::{Command, count, span};
use crate::failure::Failure;
use crate::output::{field, object, print_line};

pub(crate) const COMMAND: Command = Command {
    name: "events",
    describe,
    own_statuses: &[(
        CrmExit::Indeterminate,
        "the membership changed; the event may have been published",
    )],
};

fn describe() -> cli::Command {
    cli::command("events", "follow the cluster's events, or publish and follow your own")
        .override_usage(
            "\
quorate events [OPTIONS] [KIND [NODE]]
       quorate events [OPTIONS] --channel NAME [PATTERN...]
       quorate events [OPTIONS] --channel NAME --publish TEXT [PATTERN...]",
        )
        .before_help(
            "\
Prints each new event on one line. Without --channel these are the cluster's own events, as
`quorate timeline` lists them, optionally only those of one kind and node.

With --publish, the PATTERN arguments label the event. Otherwise they filter events: the first must
equal the event's first pattern, and so on. An empty argument ('') matches any pattern.",
        )
        .args([
            value("channel", ' ', "NAME", "the channel to use; it is created if necessary"),
            value("publish", ' ', "TEXT", "publish an event with this data and exit"),
            value("retain", ' ', "TIME", "with --publish: keep it this long for later subscribers"),
            value("count", ' ', "N", "exit after N events"),
            flag("json", ' ', "print one JSON object per line"),
            operands("PATTERN", "see above"),
        ])
}

pub(crate) fn main(args: &[String]) -> i32 {
    COMMAND.run(&arguments::words(args), |parsed| run(parsed).map(|()| 0))
}

fn run(parsed: &Parsed) -> Result<(), Failure> {
    let name = parsed.value("channel").unwrap_or(CLUSTER_CHANNEL);
    match parsed.value("publish") {
        Some(_) if name == CLUSTER_CHANNEL => {
            Err(Failure::usage("--publish requires --channel with a channel of your own"))
        }
        Some(text) => publish(parsed, name, text),
        None if parsed.has("retain") => Err(Failure::usage("--retain requires --publish")),
        None => follow(parsed, name),
    }
}

fn open(name: &str) -> Result<Channel, Failure> {
    Channel::open(bytes(name)).map_err(|error| match error {
        Error::Access if name == CLUSTER_CHANNEL => Failure::new(
            CrmExit::InsufficientPriv,
            format!("{error}. Only root and hacluster may follow the cluster's own events"),
        ),
        other => other.into(),
    })
}

fn publish(parsed: &Parsed, name: &str, text: &str) -> Result<(), Failure> {
    let content = Content {
        patterns: parsed.rest.iter().map(|pattern| Bytes(bytes(pattern))).collect(),
        retention: nanos(Some(span(parsed, "retain")?.unwrap_or_default())),
        publisher: base::paths::host_name().as_str().into(),
        data: Bytes(bytes(text)),
        ..Content::default()
    };
    let id = open(name)?.publish(content)?;
    if parsed.has("json") {
        print_line(serde_json::json!({ "id": id.to_string() }))?;
    }
    Ok(())
}

fn follow(parsed: &Parsed, name: &str) -> Result<(), Failure> {
    let is_cluster = name == CLUSTER_CHANNEL;
    if let Some(kind) = parsed.rest.first().filter(|kind| is_cluster && !kind.is_empty())
        && ::events::Kind::parse(kind).is_none()
    {
        let advice = "`quorate timeline --json` shows the kind of each event";
        return Err(Failure::usage(format!("unknown kind of event `{kind}`; {advice}")));
    }
    let filter = |word: &String| match word.as_str() {
        "" => Filter::All,
        word => Filter::Exact(Bytes(bytes(word))),
    };
    let (mut left, channel) = (count(parsed)?, open(name)?);
    channel.subscribe(parsed.rest.iter().map(filter).collect())?;
    while left > 0 {
        let Some(event) = channel.receive(None)? else { continue };
        if event.id == LOST_ID {
            eprintln!(
                "quorate events: missed events because this command read them too slowly or this \
                 node lost quorum; continuing with new events"
            );
            continue;
        }
        left -= 1;
        print_line(render(&event, is_cluster, parsed.has("json")))?;
    }
    Ok(())
}

fn render(event: &Event, is_cluster: bool, is_json: bool) -> String {
    let Content { patterns, publisher, data, priority, .. } = &event.content;
    let at = At(event.published.0 / 1_000_000);
    match (is_cluster, is_json) {
        (true, true) => String::from_utf8_lossy(data).into_owned(),
        (true, false) => match serde_json::from_slice::<::events::Event>(data) {
            Ok(own) => format!("{}\t{}\t{}", own.at, own.kind().name(), field(own.text.as_bytes())),
            Err(_) => field(data),
        },
        (false, true) => {
            let mut members = object(&[("publisher", publisher), ("data", data)]);
            let patterns = patterns.iter().map(|pattern| String::from_utf8_lossy(pattern));
            members.insert("patterns".into(), patterns.collect());
            // An id can exceed the numbers that JSON readers keep exactly.
            members.insert("id".into(), event.id.to_string().into());
            members.insert("at".into(), at.to_string().into());
            members.insert("priority".into(), (*priority).into());
            Value::from(members).to_string()
        }
        (false, false) => {
            let patterns: Vec<String> = patterns.iter().map(|pattern| field(pattern)).collect();
            format!("{at}\t{}\t{}\t{}", field(publisher), patterns.join(" "), field(data))
        }
    }
}

//! The cause of an incident on one node, with the records that show it.

use events::{Event, EventData};
use serde::Serialize;
use utoipa::ToSchema;

use super::time_of_day;
use crate::words;

/// How far the times of one moment may differ: the token rests on an idle ring, the last sign of
/// life is synced once a second, and clocks differ.
pub(super) const SLACK_MS: i64 = 3000;

words! {
    /// `halted`: the host stopped at once. A power cut, a crash and a freeze that never ended leave
    /// the same records. `frozen`: the engine stood still, and continued. `network`: the node ran,
    /// but was cut off. `decided`: the scheduler had a member fenced. `fencing_missed`: the node went
    /// down when another was fenced. The kinds from `attribute` on say why a healthy resource was
    /// stopped on the node.
    CauseKind { Unknown = "unknown", Halted = "halted", Frozen = "frozen", Network = "network",
        EngineEnded = "engine_ended", Unresponsive = "unresponsive",
        Decided = "decided", FencingMissed = "fencing_missed", Attribute = "attribute",
        Date = "date", Health = "health", Ticket = "ticket", MoveEnded = "move_ended",
        FailuresExpired = "failures_expired", }
}

#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct IncidentCause {
    pub node: String,
    pub kind: CauseKind,
    /// One sentence, without a final period.
    pub text: String,
    /// The records that show it, each after its time of day.
    pub evidence: Vec<String>,
}

/// An event with its time on the axis.
pub(super) type Placed<'a> = (i64, &'a Event);

pub(super) fn quote(event: &Event) -> String {
    match event.data {
        EventData::UncleanStart { last_alive, within_s, .. } => {
            let next =
                within_s.filter(|it| *it > 1).map(|it| format!(" The next was due {it} s later."));
            format!(
                "{} Last sign of life on the disk of {}; no shutdown followed.{}",
                time_of_day(last_alive.0),
                event.node,
                next.unwrap_or_default()
            )
        }
        EventData::EngineExit { says: Some(ref says), .. } => {
            format!("{} {} {says}", time_of_day(event.at.0), event.text)
        }
        _ => format!("{} {}", time_of_day(event.at.0), event.text),
    }
}

//! Why a node was lost or fenced. Each cause needs a record that shows it. A missing record shows
//! nothing, because it may not have reached the disk.

use std::collections::BTreeMap;

use events::{Cause, Event, EventData, NodeState};

use super::axis::{last_alive_on_axis, ms, unwatched_ms};
pub use super::finding::{CauseKind, IncidentCause};
pub(super) use super::finding::{Placed, SLACK_MS, quote};
use super::missed::Fencings;
use super::span;

/// A node may have run this long after its last sign of life.
const SYNC_MS: i64 = 1000;
/// A node's trouble this long before its end may belong to that end.
const RECENT_MS: i64 = 60_000;
const ENGINE: &str = "corosync";

/// The loss of a node, as the others saw it.
#[derive(Clone, Copy)]
pub(super) struct Loss {
    /// The last token, if its loss is recorded.
    pub last_token: Option<i64>,
    pub noticed: i64,
    /// The event, which identifies a node that continued.
    pub id: events::EventId,
}

#[derive(Default)]
pub(super) struct Evidence<'a> {
    by_node: BTreeMap<&'a str, Vec<Placed<'a>>>,
    losses: Vec<Placed<'a>>,
    fencings: Fencings<'a>,
}

/// Why a healthy resource was interrupted on a node. `reason` is that of the decision's step.
pub(super) fn of_interruption(
    what: &str,
    node: &str,
    cause: Cause,
    reason: Option<&str>,
) -> IncidentCause {
    let kind = match cause {
        Cause::Attribute => CauseKind::Attribute,
        Cause::Date => CauseKind::Date,
        Cause::Health => CauseKind::Health,
        Cause::Ticket => CauseKind::Ticket,
        Cause::MoveEnded => CauseKind::MoveEnded,
        Cause::FailuresExpired => CauseKind::FailuresExpired,
        Cause::Unknown => CauseKind::Unknown,
    };
    let text = match reason.filter(|_| kind != CauseKind::Unknown) {
        Some(reason) => format!("The reason: {reason}"),
        None => format!(
            "Why {what} is unknown: no failure, rule or change that explains it is recorded"
        ),
    };
    IncidentCause { node: node.into(), kind, text, evidence: Vec::new() }
}

fn cause(node: &str, kind: CauseKind, text: String, records: &[Placed<'_>]) -> IncidentCause {
    let evidence = records.iter().map(|(_, event)| quote(event)).collect();
    IncidentCause { node: node.into(), kind, text, evidence }
}

fn is_join((_, event): &Placed<'_>) -> bool {
    event.data == EventData::Node { state: NodeState::Online }
}

impl<'a> Evidence<'a> {
    pub(super) fn push(&mut self, event: &'a Event, time: i64) {
        self.fencings.push(event, time);
        match event.data {
            EventData::Node { state: NodeState::Lost } => self.losses.push((time, event)),
            EventData::Node { state: NodeState::Online }
            | EventData::Link { up: false, .. }
            | EventData::TokenLost { .. }
            | EventData::Paused { .. }
            | EventData::DaemonEnded { .. }
            | EventData::EngineExit { .. }
            | EventData::Unresponsive { .. }
            | EventData::Responsive {}
            | EventData::UncleanStart { .. } => {
                self.by_node.entry(&event.node).or_default().push((time, event));
            }
            _ => {}
        }
    }

    /// The events of a node since it last joined before `time`.
    fn since_join(&self, node: &str, time: i64) -> &[Placed<'a>] {
        let all = self.by_node.get(node).map_or(&[][..], Vec::as_slice);
        &all[all.iter().rposition(|it| is_join(it) && it.0 < time).map_or(0, |at| at + 1)..]
    }

    pub(super) fn of_loss(&self, node: &str, loss: Loss) -> IncidentCause {
        let since = loss.last_token.unwrap_or(loss.noticed);
        let own = self.since_join(node, since);
        let back = own.iter().find(|it| is_join(it)).map(|it| it.0);
        // The boot that followed the run in which it was lost, at the end of that run.
        let end = own
            .iter()
            .filter(|it| it.0 > since)
            .find_map(|(at, event)| Some((last_alive_on_axis(event, *at)?, *event)));
        let end = end.filter(|(alive, _)| back.is_none_or(|back| *alive < back));
        // An idle node writes rarely. Had it run on without the others, it would have written again.
        let end = end.map(|(alive, boot)| {
            let at_most = alive + unwatched_ms(boot);
            (loss.last_token.map_or(alive, |token| token.clamp(alive, at_most)), boot)
        });
        let failure = Failure { node, loss, since, own, end };
        let found = failure.engine_ended().or_else(|| failure.frozen());
        let found = found.or_else(|| self.fencings.hit_instead(node, end.map_or(since, |it| it.0)));
        found.or_else(|| failure.cut_off(&self.losses)).or_else(|| failure.halted()).unwrap_or_else(
            || {
                let why = match back.is_some() || end.is_some() {
                    true => "no record shows it; read that node's system log",
                    false => "run `quorate incident` again when it is back",
                };
                cause(
                    node,
                    CauseKind::Unknown,
                    format!("Why {node} was lost is unknown: {why}"),
                    end.as_slice(),
                )
            },
        )
    }

    /// For a node that went down at `alive`, and that no other node has recorded as lost.
    pub(super) fn of_reset(&self, node: &str, alive: i64) -> Option<IncidentCause> {
        self.fencings.hit_instead(node, alive)
    }

    /// For a node on which a second copy of a resource was found at `time`.
    pub(super) fn of_second_copy(&self, node: &str, time: i64) -> Option<IncidentCause> {
        self.fencings.survived(node, time)
    }

    /// For a node that was not lost before its fencing began. `decided` has the scheduler's reason,
    /// and its quoted decision.
    pub(super) fn of_fencing(
        &self,
        node: &str,
        begun: i64,
        decided: Option<&(String, String)>,
    ) -> IncidentCause {
        let before = || self.since_join(node, begun - SLACK_MS).iter().filter(|it| it.0 <= begun);
        let silence = before().rfind(|(_, event)| {
            matches!(event.data, EventData::Unresponsive { .. } | EventData::Responsive {})
        });
        let ended = before().find_map(|it| match &it.1.data {
            EventData::DaemonEnded { daemon, .. } if begun - it.0 <= RECENT_MS => {
                Some((daemon, *it))
            }
            _ => None,
        });
        match (silence.filter(|it| it.1.data != EventData::Responsive {}), decided, ended) {
            (Some(it), ..) => cause(
                node,
                CauseKind::Unresponsive,
                format!("Pacemaker on {node} did not respond"),
                &[*it],
            ),
            (_, Some((reason, decision)), _) => {
                let mut text = format!("The scheduler's reason to fence {node}: {reason}");
                text.extend(ended.map(|(daemon, _)| format!("; {daemon} had ended there")));
                let mut found =
                    cause(node, CauseKind::Decided, text, ended.map(|it| it.1).as_slice());
                found.evidence.push(decision.clone());
                found
            }
            _ => {
                let text = format!(
                    "Why {node} was to be fenced is unknown: `stonith_admin --history '*'` shows which program requested it"
                );
                cause(node, CauseKind::Unknown, text, ended.map(|it| it.1).as_slice())
            }
        }
    }
}

/// A loss, with the records of the lost node.
struct Failure<'a> {
    node: &'a str,
    loss: Loss,
    since: i64,
    own: &'a [Placed<'a>],
    /// When it went down, as far as its signs of life show, if it did so without a shutdown.
    end: Option<Placed<'a>>,
}

impl<'a> Failure<'a> {
    fn between(&self, first: i64, last: i64) -> impl Iterator<Item = Placed<'a>> {
        self.own.iter().copied().filter(move |(at, _)| (first..=last).contains(at))
    }

    fn engine_ended(&self) -> Option<IncidentCause> {
        // An engine that ends later does so because of the loss.
        let near = self.between(self.since - SLACK_MS, self.since + SLACK_MS);
        let ends = near.filter_map(|it| match &it.1.data {
            EventData::DaemonEnded { daemon, signal, status, .. } if daemon == ENGINE => {
                Some((u8::from(signal.is_some() || status.is_some()), it))
            }
            EventData::EngineExit { .. } => Some((2, it)),
            _ => None,
        });
        let (_, record) = ends.max_by_key(|(detail, _)| *detail)?;
        let text = format!("The engine of {} had ended, while the host kept running", self.node);
        Some(cause(self.node, CauseKind::EngineEnded, text, &[record]))
    }

    fn frozen(&self) -> Option<IncidentCause> {
        self.between(self.since, i64::MAX).find_map(|(at, event)| {
            let EventData::Paused { for_s } = event.data else { return None };
            (at - ms(for_s) <= self.since + SLACK_MS).then(|| {
                let text =
                    format!("{} or its engine was frozen for {}", self.node, span(ms(for_s)));
                cause(self.node, CauseKind::Frozen, text, &[(at, event)])
            })
        })
    }

    /// A lost token alone is not enough: another node may have failed just before this one.
    fn cut_off(&self, losses: &[Placed<'a>]) -> Option<IncidentCause> {
        let Loss { noticed, id, .. } = self.loss;
        let last = self.end.map_or(noticed, |(alive, _)| alive.min(noticed)) + SLACK_MS;
        let during = || self.between(self.since, last);
        let token = during().find(|it| matches!(it.1.data, EventData::TokenLost { .. }))?;
        let link = during()
            .find(|it| matches!(&it.1.data, EventData::Link { peer, .. } if id.is_from(peer)));
        let alone = || {
            losses.iter().copied().find(|(at, event)| {
                (token.0..=last).contains(at)
                    && event.id.is_from(self.node)
                    && id.is_from(&event.node)
            })
        };
        let alive = self.end.filter(|(alive, _)| *alive >= token.0.max(noticed - SLACK_MS));
        let mut records = [token, link.or_else(alone).or(alive)?];
        records.sort_by_key(|it| it.0);
        let text = format!("{} kept running, but the network or a firewall cut it off", self.node);
        Some(cause(self.node, CauseKind::Network, text, &records))
    }

    fn halted(&self) -> Option<IncidentCause> {
        let (alive, boot) = self.end?;
        let is_at_once = match self.loss.last_token {
            Some(token) => (alive - token).abs() <= SLACK_MS && alive < self.loss.noticed - SYNC_MS,
            // It was back before the token timed out.
            None => {
                (SLACK_MS..=RECENT_MS + unwatched_ms(boot)).contains(&(self.loss.noticed - alive))
            }
        };
        // If its clock is behind, a node that was cut off and then fenced seems to end in time.
        let had_trouble = self
            .between(alive - (self.loss.noticed - self.since), alive + SYNC_MS)
            .any(|(_, event)| matches!(event.data, EventData::TokenLost { .. }));
        let how = match boot.data {
            EventData::UncleanStart { watchdog: Some(true), .. } => ", and its watchdog reset it",
            _ => ": a power cut, a crash, or a freeze that lasted until its reset",
        };
        let text = format!("{} had stopped at once{how}", self.node);
        (is_at_once && !had_trouble)
            .then(|| cause(self.node, CauseKind::Halted, text, &[(alive, boot)]))
    }
}

//! Puts the events of all nodes on one time axis that no clock step distorts.

use std::collections::BTreeMap;

use events::{Event, EventData};

/// An event may be recorded this much later than it happened. One that seems older shows a clock
/// that was set back without a record, as during a boot.
const DELAY_MAX_MS: i64 = 120_000;

/// The limit keeps sums of times from overflowing, whatever a journal contains.
pub(super) fn ms(seconds: f64) -> i64 {
    (seconds.clamp(-1e11, 1e11) * 1000.0).round() as i64
}

/// The last sign of life that an unclean start at `now` reports.
pub(super) fn last_alive_on_axis(event: &Event, now: i64) -> Option<i64> {
    let EventData::UncleanStart { last_alive, .. } = event.data else { return None };
    Some(now - event.at.0.saturating_sub(last_alive.0).max(0))
}

/// How much later than its last sign of life the node of an unclean start may have gone down. The
/// second between two signs of a node in trouble counts as none.
pub(super) fn unwatched_ms(event: &Event) -> i64 {
    match event.data {
        EventData::UncleanStart { within_s: Some(seconds @ 2..), .. } => ms(seconds.into()),
        _ => 0,
    }
}

#[derive(Default)]
pub(super) struct Axis {
    /// How far each recorder's clock is ahead of the axis, in milliseconds.
    offsets: BTreeMap<u64, i64>,
    /// The time of the previous event, and the offset of its recorder.
    previous: Option<(i64, i64)>,
}

impl Axis {
    /// The event's time on the axis, in milliseconds.
    pub(super) fn place(&mut self, event: &Event) -> i64 {
        let at = event.at.0;
        let (last, other) = self.previous.unwrap_or((at, 0));
        let offset = self.offsets.entry(event.id.recorder()).or_default();
        if let EventData::ClockStep { by_s } = event.data {
            *offset = offset.saturating_add(ms(by_s));
        }
        // A step can also bring a clock into line with the others. Then their offset applies.
        let gaps = [*offset, other].map(|it| at.saturating_sub(it).saturating_sub(last));
        let plausible = gaps.into_iter().filter(|gap| *gap >= -DELAY_MAX_MS);
        let time = last.saturating_add(plausible.min_by_key(|gap| gap.abs()).unwrap_or(0));
        *offset = at.saturating_sub(time);
        self.previous = Some((time, *offset));
        time
    }
}

//! Puts the events of all nodes on one time axis that no clock step distorts.

use std::collections::BTreeMap;

use events::{Event, EventData};

/// An event may be recorded this much later than it happened. One that seems older shows a clock
/// that was set back without a record, as during a boot.
const DELAY_MAX_MS: i64 = 120_000;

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
            *offset = offset.saturating_add(super::tracker::ms(by_s));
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

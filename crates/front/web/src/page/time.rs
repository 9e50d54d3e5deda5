//! Times and durations. Times are in the server's time zone, like its logs.

use jiff::tz::TimeZone;
use jiff::{Timestamp, Zoned};
use maud::{Markup, html};

use crate::model::Time;

/// Must match `duration` in `assets/quorate.js`.
pub fn duration(seconds: i64) -> String {
    match seconds.max(0) {
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ ..7200 => format!("{} min", seconds / 60),
        seconds @ ..172_800 => format!("{} h", seconds / 3600),
        seconds => format!("{} days", seconds / 86400),
    }
}

/// A duration in milliseconds, with the precision that its size needs.
pub fn precise(ms: i64) -> String {
    match ms.max(0) {
        ms @ ..1000 => format!("{ms} ms"),
        ms @ ..120_000 => format!("{:.1} s", ms as f64 / 1000.0),
        ms => duration(ms / 1000),
    }
}

/// The time from `since` until now. The page's script keeps it current.
pub fn elapsed(since: Time, now: Time) -> Markup {
    html! { span data-since=(since.ms()) { (duration(now.ms().saturating_sub(since.ms()) / 1000)) } }
}

fn zoned(at: Time) -> Zoned {
    Timestamp::from_millisecond(at.ms()).unwrap_or_default().to_zoned(TimeZone::system())
}

/// The time of day, with the date unless that is today.
pub fn clock(at: Time, now: Time) -> Markup {
    let time = zoned(at);
    let format = if time.date() == zoned(now).date() { "%H:%M:%S" } else { "%-d %b %H:%M" };
    html! { time datetime=(at) { (time.strftime(format)) } }
}

/// The date, time and time zone.
pub fn full(at: Time) -> Markup {
    html! { time datetime=(at) { (zoned(at).strftime("%-d %B %Y, %H:%M:%S %Z")) } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_use_the_largest_useful_unit() {
        let found = [-5, 119, 120, 7199, 7200, 172_800].map(duration);
        assert_eq!(found, ["0 s", "119 s", "2 min", "119 min", "2 h", "2 days"]);
        assert_eq!([41, 1600, 300_000].map(precise), ["41 ms", "1.6 s", "5 min"]);
    }
}

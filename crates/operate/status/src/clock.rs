//! The current time, and the time formats used in tool output.

use std::time::{SystemTime, UNIX_EPOCH};

use jiff::{Timestamp, tz::TimeZone};

/// Seconds since 1970.
pub fn now() -> i64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| i64::try_from(since.as_secs()).unwrap_or(i64::MAX))
}

fn zoned(epoch: i64) -> Option<jiff::Zoned> {
    Timestamp::from_second(epoch).ok().map(|stamp| stamp.to_zoned(TimeZone::system()))
}

/// The C library's `ctime` layout in local time: `Sat Nov 21 00:46:14 2026`.
pub fn ctime(epoch: i64) -> String {
    zoned(epoch)
        .map_or_else(|| epoch.to_string(), |time| time.strftime("%a %b %e %H:%M:%S %Y").to_string())
}

/// Parses the output of [`ctime`].
pub fn from_ctime(text: &str) -> Option<i64> {
    let time = jiff::civil::DateTime::strptime("%a %b %e %H:%M:%S %Y", text).ok()?;
    time.to_zoned(TimeZone::system()).ok().map(|time| time.timestamp().as_second())
}

/// Local time in ISO format with the UTC offset: `2026-11-21 00:18:30Z`, `… +01:00`.
pub fn iso_local(epoch: i64) -> String {
    let Some(time) = zoned(epoch) else { return epoch.to_string() };
    let zone = match time.offset().seconds() {
        0 => "Z".to_owned(),
        seconds => {
            let (sign, seconds) = if seconds < 0 { ('-', -seconds) } else { ('+', seconds) };
            format!(" {sign}{:02}:{:02}", seconds / 3600, seconds / 60 % 60)
        }
    };
    format!("{}{zone}", time.strftime("%Y-%m-%d %H:%M:%S"))
}

/// Seconds east of UTC at a time.
pub fn local_offset(epoch: i64) -> i32 {
    zoned(epoch).map_or(0, |time| time.offset().seconds())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ctime_round_trips() {
        for epoch in [0, 1_795_248_000, 1_793_493_296] {
            assert_eq!(from_ctime(&ctime(epoch)), Some(epoch));
        }
        assert_eq!(from_ctime("soon"), None);
    }
}

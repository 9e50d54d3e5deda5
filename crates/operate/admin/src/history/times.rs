//! Parses times in command line arguments and log lines.

mod written;

use jiff::Timestamp;
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::TimeZone;

/// Converts a local time. In a repeated hour at the end of daylight saving time, the first is used.
fn stamp(time: DateTime, zone: &TimeZone) -> Option<Timestamp> {
    zone.to_ambiguous_timestamp(time).compatible().ok()
}

/// Parses a date and a time in most spellings (`Y-M-D H:M:S`, `Sep 5 12:30`, `20200901`), a time
/// today (`14:00`, `2pm`), a relative time (`-12H`, `-5d`) or `@SECONDS`. Returns seconds since
/// 1970.
pub fn parse_argument(text: &str, now: i64, zone: &TimeZone) -> Option<i64> {
    let text = text.trim();
    if text == "now" {
        return Some(now);
    }
    if let Some(span) = text.strip_prefix('-') {
        return now.checked_sub(seconds_of(span)?);
    }
    if let Some(seconds) = text.strip_prefix('@') {
        return seconds.parse().ok();
    }
    text.parse().ok().or_else(|| written::parse(text, now, zone)).map(Timestamp::as_second)
}

/// Converts a duration with a unit to seconds: `12H`, `5d`, `2w`, `90M` (minutes) or `30S`.
fn seconds_of(text: &str) -> Option<i64> {
    let span = base::interval::parse_span(text).filter(|_| text.ends_with(char::is_alphabetic))?;
    span.as_secs().try_into().ok()
}

/// Parses `H:M`, `H:M:S` with an optional fraction, or a 12-hour time such as `2:30pm`.
fn parse_time_of_day(text: &str) -> Option<Time> {
    let (text, am_pm_hours) = match (text.strip_suffix("am"), text.strip_suffix("pm")) {
        (Some(text), _) => (text, Some(0)),
        (_, Some(text)) => (text, Some(12)),
        _ => (text, None),
    };
    let mut parts = text.trim().split(':');
    let mut hour: i8 = parts.next()?.parse().ok()?;
    let minute = match (parts.next(), am_pm_hours) {
        (Some(minute), _) => minute.parse().ok()?,
        (None, Some(_)) => 0,
        (None, None) => return None,
    };
    if let Some(am_pm_hours) = am_pm_hours {
        hour = (1..=12).contains(&hour).then_some(hour % 12 + am_pm_hours)?;
    }
    let (second, fraction) = match parts.next() {
        Some(text) => {
            let (whole, fraction) = text.split_once(['.', ',']).unwrap_or((text, ""));
            let digits = fraction.bytes().take_while(u8::is_ascii_digit).take(9);
            let (value, n) = digits
                .fold((0, 0), |(value, n), digit| (value * 10 + i32::from(digit - b'0'), n + 1));
            (whole.parse().ok()?, value * 10_i32.pow(9 - n))
        }
        None => (0, 0),
    };
    if parts.next().is_some() {
        return None;
    }
    Time::new(hour, minute, second, fraction).ok()
}

const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

fn month_of(name: &str) -> Option<i8> {
    let month = MONTHS.iter().position(|known| *known == name)?;
    i8::try_from(month + 1).ok()
}

/// The most recent occurrence of a date without a year.
fn latest_stamp(month: i8, day: i8, time: Time, now: i64, zone: &TimeZone) -> Option<Timestamp> {
    let year = Timestamp::from_second(now).ok()?.to_zoned(zone.clone()).year();
    let in_year = |year| {
        Date::new(year, month, day).ok().and_then(|date| stamp(date.to_datetime(time), zone))
    };
    // Allow one day of clock skew.
    in_year(year).filter(|at| at.as_second() <= now + 86_400).or_else(|| in_year(year - 1))
}

/// Like [`timestamp_ms`], in seconds.
pub fn of_line(line: &str, now: i64, zone: &TimeZone) -> Option<i64> {
    timestamp_ms(line, now, zone).map(|ms| ms.div_euclid(1000))
}

/// A log line's time stamp, in milliseconds since 1970: `Nov 21 07:55:16[.123] …` (in the most
/// recent matching year) or `2026-11-21[T ]07:55:16…`. `None` for continuation lines.
pub fn timestamp_ms(line: &str, now: i64, zone: &TimeZone) -> Option<i64> {
    let mut words = line.split_ascii_whitespace();
    let first = words.next()?;
    if let Some(month) = month_of(first) {
        let day: i8 = words.next()?.parse().ok()?;
        let time = parse_time_of_day(words.next()?)?;
        return latest_stamp(month, day, time, now, zone).map(Timestamp::as_millisecond);
    }
    let (date, rest) = (line.get(..10)?, line.get(11..)?);
    if !matches!(line.as_bytes().get(10), Some(b'T' | b' ')) {
        return None;
    }
    // An explicit UTC offset overrides `zone`.
    if let Some(offset) = first.strip_prefix(date)
        && let Ok(stamp) = format!("{date}{offset}").parse::<Timestamp>()
    {
        return Some(stamp.as_millisecond());
    }
    let date: Date = date.parse().ok()?;
    let is_time_char = |c: char| c.is_ascii_digit() || matches!(c, ':' | '.' | ',');
    let time = rest.split(|c: char| !is_time_char(c)).next()?;
    stamp(date.to_datetime(parse_time_of_day(time)?), zone).map(Timestamp::as_millisecond)
}

/// The log lines written between `from` and `to`, with their continuation lines.
pub fn cut(log: &str, from: i64, to: i64, now: i64, zone: &TimeZone) -> String {
    let mut inside = false;
    let mut out = String::new();
    for line in log.split_inclusive('\n') {
        if let Some(at) = of_line(line, now, zone) {
            inside = (from..=to).contains(&at);
        }
        if inside {
            out.push_str(line);
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    // 2026-11-21 08:00:00 UTC
    const NOW: i64 = 1_795_248_000;

    #[test]
    fn time_arguments_are_parsed() {
        for (text, want) in [
            ("2026-11-21 08:00:00", Some(NOW)),
            ("2026-11-21", Some(NOW - 8 * 3600)),
            ("7:59", Some(NOW - 60)),
            ("07:59:30", Some(NOW - 30)),
            ("now", Some(NOW)),
            ("-12H", Some(NOW - 12 * 3600)),
            ("-5d", Some(NOW - 5 * 86_400)),
            ("2am", Some(NOW - 6 * 3600)),
            ("12:30am", Some(NOW - 7 * 3600 - 1800)),
            ("Nov 20 08:00", Some(NOW - 86_400)),
            ("2026/11/21 7:00", Some(NOW - 3600)),
            ("20261121", Some(NOW - 8 * 3600)),
            ("20261121 0759", Some(NOW - 60)),
            ("20261121T075930", Some(NOW - 30)),
            ("202611210759", Some(NOW - 60)),
            ("2026-11-21T07:59", Some(NOW - 60)),
            ("2026-11-21 07:59:59,5", Some(NOW - 1)),
            ("2026-11-21T09:00:00+01:00", Some(NOW)),
            ("21nov26 7:00", Some(NOW - 3600)),
            ("21-Nov-26 7 AM", Some(NOW - 3600)),
            ("November 20th, 2026 8:00", Some(NOW - 86_400)),
            ("11/20/2026 8:00", Some(NOW - 86_400)),
            ("20.11.2026 8:00", Some(NOW - 86_400)),
            ("Fri 20 8:00", Some(NOW - 86_400)),
            ("Sat Nov 21 08:00:00 UTC 2026", Some(NOW)),
            ("Sat, 21 Nov 2026 10:00:00 +0200", Some(NOW)),
            ("7h59m", Some(NOW - 60)),
            ("7h", Some(NOW - 3600)),
            ("Sat Nov 21 08:00:00 CEST 2026", None),
            ("7:00 8:00", None),
            ("Nov", None),
            ("20", None),
            ("é1é", None),
            ("-5", None),
            ("13pm", None),
            ("@1795248000", Some(NOW)),
            ("@", None),
            ("soon", None),
            ("2026-13-01", None),
            ("25:00", None),
            ("", None),
        ] {
            assert_eq!(parse_argument(text, NOW, &TimeZone::UTC), want, "{text}");
        }
    }

    #[test]
    fn log_time_stamps_are_parsed() {
        for (line, want) in [
            ("Nov 21 07:59:59.123 node pacemakerd", Some(NOW - 1)),
            ("Nov 21 08:00:00 node corosync[1]:", Some(NOW)),
            ("2026-11-21T09:00:00+01:00 node x", Some(NOW)),
            ("2026-11-21 08:00:00 x", Some(NOW)),
            ("    at something", None),
            ("é", None),
        ] {
            assert_eq!(of_line(line, NOW, &TimeZone::UTC), want, "{line}");
        }
        for (line, ms) in [
            ("Nov 21 07:59:59.123 node x", 123),
            ("2026-11-21T07:59:59.5+00:00 node x", 500),
            ("2026-11-21 07:59:59,25 node x", 250),
        ] {
            assert_eq!(
                timestamp_ms(line, NOW, &TimeZone::UTC),
                Some((NOW - 1) * 1000 + ms),
                "{line}"
            );
        }
        let december = of_line("Dec 25 00:00:00 node x", NOW, &TimeZone::UTC).unwrap();
        assert!(december < NOW && december > NOW - 366 * 86_400);
        let log = "Nov 21 07:00:00 a\n more\nNov 21 07:30:00 b\n more of b\nNov 21 08:00:00 c\n";
        let part = cut(log, NOW - 3_000, NOW - 60, NOW, &TimeZone::UTC);
        assert_eq!(part, "Nov 21 07:30:00 b\n more of b\n");
    }
}

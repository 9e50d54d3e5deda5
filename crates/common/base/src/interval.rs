//! Parses time spans of the configuration: `30s`, `1min`, `500ms`, `2h`, or a number of seconds.
//! ISO 8601 durations are parsed in [`crate::dates`]. Unlike [`crate::value::parse_ms`], this
//! parser rejects signs, fractions and text after the unit.

use std::time::Duration;

/// An invalid interval.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("expected a number with an optional unit (us, ms, s, sec, m, min, h, hr), found `{0}`")]
pub struct IntervalError(pub String);

/// Reads an interval. Units: `us`/`usec`, `ms`/`msec`, `s`/`sec` or none, `m`/`min`, `h`/`hr`,
/// in any letter case. White space around the text and before the unit is allowed.
///
/// Source: `spec/cib.md` §2 (data types).
pub fn parse(text: &str) -> Result<Duration, IntervalError> {
    let bad = || IntervalError(text.to_owned());
    let trimmed = text.trim();
    let end = trimmed.find(|c: char| !c.is_ascii_digit()).unwrap_or(trimmed.len());
    let (digits, unit) = trimmed.split_at(end);
    if digits.is_empty() {
        return Err(bad());
    }
    // Saturate on overflow, as upstream does.
    let number: u64 = digits.parse().unwrap_or(u64::MAX);
    let unit = micros_per(unit).filter(|micros| *micros <= HOUR).ok_or_else(bad)?;
    Ok(Duration::from_micros(number.saturating_mul(unit)))
}

/// Reads a time span on the command line or in another program's file. It is written as for
/// [`parse`], but may have a fraction, and the units `d`, `w` and `y` (365 days).
pub fn parse_span(text: &str) -> Option<Duration> {
    let text = text.trim();
    let end = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, unit) = text.split_at(end);
    let micros = number.parse::<f64>().ok()? * micros_per(unit)? as f64;
    // The conversion saturates.
    Some(Duration::from_micros(micros.round() as u64))
}

/// In microseconds.
const HOUR: u64 = 3_600_000_000;

fn micros_per(unit: &str) -> Option<u64> {
    Some(match unit.trim_start().to_ascii_lowercase().as_str() {
        "us" | "usec" => 1,
        "ms" | "msec" => 1_000,
        "" | "s" | "sec" => 1_000_000,
        "m" | "min" => 60_000_000,
        "h" | "hr" => HOUR,
        "d" => 24 * HOUR,
        "w" => 7 * 24 * HOUR,
        "y" => 365 * 24 * HOUR,
        _ => return None,
    })
}

/// Reads an interval as milliseconds, capped to `u32::MAX` (operation intervals on the wire are
/// 32 bits wide).
pub fn parse_ms(text: &str) -> Result<u32, IntervalError> {
    parse(text).map(|span| u32::try_from(span.as_millis()).unwrap_or(u32::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_are_understood() {
        for (text, ms) in [
            ("30", 30_000),
            ("30s", 30_000),
            ("1min", 60_000),
            (" 2 h ", 7_200_000),
            ("500ms", 500),
            ("1500us", 1),
            ("10SEC", 10_000),
            ("0", 0),
        ] {
            assert_eq!(parse_ms(text), Ok(ms), "{text:?}");
        }
        for text in ["", "s", "-5s", "10parsecs", "1.5s"] {
            assert!(parse(text).is_err(), "{text:?}");
        }
        assert_eq!(parse_ms("99999999999999999999h"), Ok(u32::MAX));
    }

    #[test]
    fn spans_have_fractions_and_long_units() {
        for (text, seconds) in [("90", 90), ("1.5min", 90), ("2 D", 172_800), ("1w", 604_800)] {
            assert_eq!(parse_span(text), Some(Duration::from_secs(seconds)), "{text}");
        }
        for text in ["", "d", "-1s", "1..5", "5 moons"] {
            assert_eq!(parse_span(text), None, "{text}");
        }
        assert!(parse("1d").is_err());
    }
}

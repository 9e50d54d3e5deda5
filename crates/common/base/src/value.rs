//! Parsers for configuration values: booleans, integers, durations and versions.
//!
//! As with C's `strtoll`, text after an integer is ignored. In a duration, that text is the unit.
//! As upstream, only its first letters count (`5sheep` is 5 s); if they match no unit, the duration
//! is invalid.
//! Source: `spec/cib.md` §13.

use std::cmp::Ordering;

/// A boolean word, in any case; `None` for anything else.
pub fn parse_bool(text: &str) -> Option<bool> {
    let is = |words: &[&str]| words.iter().any(|word| text.eq_ignore_ascii_case(word));
    if is(&["true", "on", "yes", "y", "1"]) {
        Some(true)
    } else if is(&["false", "off", "no", "n", "0"]) {
        Some(false)
    } else {
        None
    }
}

/// Whether the value is present and parses as true.
pub fn is_true(text: Option<&str>) -> bool {
    text.and_then(parse_bool) == Some(true)
}

/// Like C's `strtoll`: skips leading spaces, ignores trailing text and saturates.
pub fn scan_int(text: &str) -> Option<i64> {
    let text = text.trim_start();
    let negative = text.starts_with('-');
    let digits = text.strip_prefix(['-', '+']).unwrap_or(text).bytes();
    let digits = digits.map_while(|byte| char::from(byte).to_digit(10)).map(i64::from);
    let more = |value: i64, digit| value.saturating_mul(10).saturating_add(digit);
    let value = digits.fold(None, |value, digit| Some(more(value.unwrap_or(0), digit)))?;
    Some(if negative { -value } else { value })
}

/// Parses an integer. Returns `min` if the text is missing, invalid or a smaller number.
pub fn scan_min_int(text: Option<&str>, min: i32) -> i32 {
    let value = text.and_then(scan_int).unwrap_or(i64::from(min));
    value.clamp(i64::from(min), i64::from(i32::MAX)) as i32
}

/// Parses a duration such as `10s` or `2min` into milliseconds. A number without a unit means
/// seconds. Digits after a decimal point are ignored (`1.5s` is 1000). A negative duration stays
/// negative.
pub fn parse_ms(text: &str) -> Option<i64> {
    let number = scan_int(text)?;
    let rest = text.trim_start().trim_start_matches(['-', '+']);
    let rest = rest.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.').trim_start();
    let unit = rest.to_ascii_lowercase();
    let (multiplier, divisor) = if unit.is_empty() || unit.starts_with('s') {
        (1000, 1)
    } else if unit.starts_with("ms") {
        (1, 1)
    } else if unit.starts_with("us") {
        (1, 1000)
    } else if unit.starts_with('m') {
        (60_000, 1)
    } else if unit.starts_with('h') {
        (3_600_000, 1)
    } else {
        return None;
    };
    Some(number.saturating_mul(multiplier) / divisor)
}

/// Parses an interval, written as for [`parse_ms`] or in ISO 8601, into milliseconds. Returns 0 if
/// it is missing, invalid or negative.
pub fn parse_interval(text: Option<&str>) -> u32 {
    let Some(text) = text else { return 0 };
    let ms = if text.starts_with('P') {
        crate::dates::Duration::parse(text)
            .map(|span| span.approximate_seconds().saturating_mul(1000))
    } else {
        parse_ms(text)
    };
    ms.unwrap_or(0).clamp(0, i64::from(u32::MAX)) as u32
}

/// Rounds milliseconds to the nearest second, half up. A nonzero value gives at least 1.
pub fn ms_to_s(ms: u32) -> i64 {
    match ms {
        0 => 0,
        1..1000 => 1,
        _ => i64::from(ms / 1000) + i64::from(ms % 1000 >= 500),
    }
}

/// Compares dotted version numbers.
pub fn compare_versions(a: &str, b: &str) -> Ordering {
    let fields = |text: &str| -> Vec<i64> { text.trim().split('.').map_while(scan_int).collect() };
    let (a, b) = (fields(a), fields(b));
    for i in 0..a.len().max(b.len()) {
        let order = a.get(i).unwrap_or(&0).cmp(b.get(i).unwrap_or(&0));
        if order.is_ne() {
            return order;
        }
    }
    Ordering::Equal
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_read_as_upstream_reads_them() {
        for (text, ms) in [
            ("10", 10_000),
            ("10ms", 10),
            ("1min", 60_000),
            ("2hr", 7_200_000),
            ("1.5", 1000),
            ("100us", 0),
            ("5x", 0),
            ("-5", 0),
            ("PT1H", 3_600_000),
        ] {
            assert_eq!(parse_interval(Some(text)), ms, "{text}");
        }
    }
}

//! The HTTP statuses with which a health check passes.

use std::fmt;
use std::ops::RangeInclusive;

/// Sorted ranges that neither overlap nor touch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Statuses(Vec<RangeInclusive<u16>>);

impl Default for Statuses {
    fn default() -> Statuses {
        Statuses(vec![200..=399])
    }
}

impl Statuses {
    /// What [`parse`](Self::parse) accepts.
    pub const EXPECTED: &str = "statuses from 200 to 599, such as 401 or 200-299,401";

    pub fn parse(text: &str) -> Option<Statuses> {
        let status = |it: &str| it.trim().parse().ok().filter(|it| (200..=599).contains(it));
        let range = |it: &str| {
            let (first, last) = it.split_once('-').unwrap_or((it, it));
            Some(status(first)?..=status(last)?).filter(|it| !it.is_empty())
        };
        let mut ranges =
            text.split(',').map(range).collect::<Option<Vec<RangeInclusive<u16>>>>()?;
        ranges.sort_by_key(|it| *it.start());
        ranges.dedup_by(|next, kept| {
            let touches = *next.start() <= kept.end() + 1;
            if touches {
                *kept = *kept.start()..=*kept.end().max(next.end());
            }
            touches
        });
        Some(Statuses(ranges))
    }

    pub(super) fn contains(&self, status: u16) -> bool {
        self.0.iter().any(|it| it.contains(&status))
    }
}

impl fmt::Display for Statuses {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = |it: &RangeInclusive<u16>| match it.start() == it.end() {
            true => it.start().to_string(),
            false => format!("{}-{}", it.start(), it.end()),
        };
        out.write_str(&Vec::from_iter(self.0.iter().map(text)).join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statuses_have_one_spelling() {
        let parsed = |text| Statuses::parse(text).map(|it| it.to_string());
        assert_eq!(parsed("401, 300-399,200-299,204").as_deref(), Some("200-399,401"));
        for text in ["", "401,", "4xx", "99", "600", "299-200", "200-", "-200", "200-300-400"] {
            assert_eq!(parsed(text), None, "{text}");
        }
    }
}

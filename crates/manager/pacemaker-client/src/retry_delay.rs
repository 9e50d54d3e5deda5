//! The DC's notice that it is delaying retries of a repeated action. The notice is stored in a
//! private node attribute, so it reaches every node without being written to the CIB.

use std::fmt;

/// The attribute's name.
pub const ATTRIBUTE: &str = "#transition-brake";

/// The attribute with the exit reason of a clone's `notify` action that fails repeatedly. The CIB
/// does not record that reason.
/// Only a DC of 0.3.0 or earlier sets it.
pub const REASON_ATTRIBUTE: &str = "#transition-brake-reason";

/// How long a notice stays valid after its delay ends. This allows for slow actions; an older
/// notice was left behind by a controller that exited.
const STALE_AFTER_S: i64 = 600;

/// An action that keeps being repeated without progress, and its retry delay.
///
/// The text form has the fields in this order, separated by spaces. The key comes last, because
/// resource ids may contain any character.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notice {
    /// When the delay ends, in Unix time.
    pub until: i64,
    /// The delay in seconds.
    pub wait: u64,
    /// How many times the action has run.
    pub times: u32,
    /// Whether the action fails. Otherwise it succeeds but keeps being scheduled again.
    pub fails: bool,
    /// The node that it runs on.
    pub node: String,
    /// Its operation key, such as `db_start_0`.
    pub key: String,
}

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Notice { until, wait, times, fails, node, key } = self;
        write!(f, "{until} {wait} {times} {} {node} {key}", u8::from(*fails))
    }
}

impl Notice {
    /// Parses the attribute's value; `None` if it is not a valid notice.
    pub fn parse(text: &str) -> Option<Notice> {
        let mut parts = text.splitn(6, ' ');
        Some(Notice {
            until: parts.next()?.parse().ok()?,
            wait: parts.next()?.parse().ok()?,
            times: parts.next()?.parse().ok()?,
            fails: match parts.next()? {
                "0" => false,
                "1" => true,
                _ => return None,
            },
            node: parts.next()?.to_owned(),
            key: parts.next().filter(|key| !key.is_empty())?.to_owned(),
        })
    }

    /// Whether the notice is still valid at `now` (Unix time).
    pub fn is_current(&self, now: i64) -> bool {
        now.saturating_sub(self.until) < STALE_AFTER_S
    }

    /// The value of [`REASON_ATTRIBUTE`]. It names the action, so that a stale value is ignored.
    pub fn encode_reason(&self, reason: &str) -> String {
        format!("{} {} {reason}", self.node, self.key)
    }

    /// The exit reason in a value of [`REASON_ATTRIBUTE`], if that value is about this action.
    pub fn decode_reason<'a>(&self, value: &'a str) -> Option<&'a str> {
        value.strip_prefix(&self.encode_reason(""))
    }

    /// The former name of [`description`](Self::description).
    pub fn story(&self) -> String {
        self.description()
    }

    /// Describes the repetition, as a sentence fragment for logs and status output.
    pub fn description(&self) -> String {
        let Notice { times, node, key, .. } = self;
        let how = if self.fails { "fails again and again" } else { "is scheduled again and again" };
        format!("{key} {how} on {node} ({times} times)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_notice_round_trips() {
        let notice = Notice {
            until: 1_700_000_064,
            wait: 64,
            times: 17,
            fails: true,
            node: "n1".to_owned(),
            key: "my db_start_0".to_owned(),
        };
        assert_eq!(Notice::parse(&notice.to_string()), Some(notice.clone()));
        assert_eq!(notice.description(), "my db_start_0 fails again and again on n1 (17 times)");
        assert!(notice.is_current(notice.until - 60) && notice.is_current(notice.until + 60));
        assert!(!notice.is_current(notice.until + 3600));
        assert_eq!(notice.decode_reason(&notice.encode_reason("no pgdata")), Some("no pgdata"));
        assert_eq!(notice.decode_reason("n2 my db_start_0 no pgdata"), None);
    }

    #[test]
    fn invalid_notices_are_rejected() {
        for text in
            ["", "1", "1 2 3 4 n k", "1 2 3 1 n", "1 2 3 1 n ", "x 2 3 1 n k", "1 -2 3 1 n k"]
        {
            assert_eq!(Notice::parse(text), None, "{text:?}");
        }
    }
}

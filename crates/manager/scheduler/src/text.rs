//! Operation keys, the sort order of node names, and reasons that other crates read. Value parsers
//! are re-exported from [`base::value`].
//! Source: `spec/scheduler.md` §1.

use std::cmp::Ordering;

pub use base::value::{
    compare_versions, is_true, ms_to_s, parse_bool, parse_interval, parse_ms, scan_int,
    scan_min_int,
};
use cib::task::{split_op_key, write_op_key};
use ecow::{EcoString, eco_format};

/// The reason for fencing a node that has been absent since the cluster started.
pub const NEVER_SEEN: &str = "peer has not been seen by the cluster";
/// The reason for fencing a node that has left the ring.
pub const NO_MEMBER: &str = "peer is no longer part of the cluster";

/// Formats an interval for display: `1m30s`, `500ms`.
pub fn readable_interval(ms: u32) -> String {
    let mut text = String::new();
    for (part, unit) in
        [(ms / 86_400_000, "d"), (ms / 3_600_000 % 24, "h"), (ms / 60_000 % 60, "m")]
    {
        if part > 0 {
            text.push_str(&format!("{part}{unit}"));
        }
    }
    let (seconds, rest) = (ms / 1000 % 60, ms % 1000);
    if ms == 0 {
        text.push_str("0s");
    } else if rest > 0 && ms < 1000 {
        text.push_str(&format!("{rest}ms"));
    } else if rest > 0 {
        text.push_str(&format!("{seconds}.{rest:03}s"));
    } else if seconds > 0 {
        text.push_str(&format!("{seconds}s"));
    }
    text
}

/// Natural sort order: digit sequences compare as numbers, and letters case-insensitively.
pub fn compare_names(a: &str, b: &str) -> Ordering {
    let (a, b) = (a.as_bytes(), b.as_bytes());
    let (mut i, mut j) = (0, 0);
    while i < a.len() && j < b.len() {
        if a[i].is_ascii_digit() && b[j].is_ascii_digit() {
            let run =
                |s: &[u8], from: usize| s[from..].iter().take_while(|c| c.is_ascii_digit()).count();
            let (n, m) = (run(a, i), run(b, j));
            let number = |s: &[u8]| {
                let first = s.iter().position(|c| *c != b'0').unwrap_or(s.len());
                (s.len() - first, s[first..].to_vec())
            };
            let order = number(&a[i..i + n]).cmp(&number(&b[j..j + m])).then(n.cmp(&m));
            if order.is_ne() {
                return order;
            }
            i += n;
            j += m;
        } else {
            let order = a[i].to_ascii_lowercase().cmp(&b[j].to_ascii_lowercase());
            if order.is_ne() {
                return order;
            }
            i += 1;
            j += 1;
        }
    }
    (a.len() - i).cmp(&(b.len() - j))
}

/// Builds an operation key, `RSC_TASK_INTERVAL`.
pub fn op_key(rsc: &str, task: &str, interval_ms: u32) -> EcoString {
    let mut key = EcoString::with_capacity(rsc.len() + task.len() + 3);
    write_op_key(|part| key.push_str(part), rsc, task, interval_ms);
    key
}

/// The key of a notification. `kind` is `pre`, `post`, `confirmed-pre` or `confirmed-post`.
pub fn notify_key(rsc: &str, kind: &str, op: &str) -> EcoString {
    eco_format!("{rsc}_{kind}_notify_{op}_0")
}

/// Splits the key of an action into resource, task and interval. Unlike [`split_op_key`], it also
/// reads a [`notify_key`], whose task is the whole `KIND_notify_OP`.
pub fn parse_op_key(key: &str) -> Option<(&str, &str, u32)> {
    let (rsc, task, interval) = split_op_key(key)?;
    // Migrations have no notifications.
    if !rsc.ends_with("_notify") || task.starts_with("migrate_") {
        return Some((rsc, task, interval));
    }
    let kinds = ["_confirmed-pre_notify", "_confirmed-post_notify", "_pre_notify", "_post_notify"];
    let notified = kinds.iter().find_map(|kind| rsc.strip_suffix(kind)).unwrap_or(rsc);
    let task_end = rsc.len() + 1 + task.len();
    Some((notified, &key[notified.len() + 1..task_end], interval))
}

/// The id without its instance number (`web:1` → `web`).
pub fn base_id(id: &str) -> &str {
    match id.rsplit_once(':') {
        Some((base, digits))
            if !digits.is_empty() && digits.bytes().all(|c| c.is_ascii_digit()) =>
        {
            base
        }
        _ => id,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_sort_naturally() {
        for (a, b) in [
            ("node2", "node10"),
            ("lxc1", "node1"),
            ("a", "a1"),
            ("Node1", "node2"),
            ("n009", "n10"),
            ("n1", "n01"),
            ("r10n2", "r10n11"),
            ("n10", "n10a"),
            ("n9", "na"),
        ] {
            assert_eq!(compare_names(a, b), Ordering::Less, "{a} {b}");
            assert_eq!(compare_names(b, a), Ordering::Greater, "{a} {b}");
        }
    }

    #[test]
    fn operation_keys_are_parsed() {
        for (key, parts) in [
            ("a_b_monitor_10", ("a_b", "monitor", 10)),
            ("x_migrate_to_0", ("x", "migrate_to", 0)),
            ("x_notify_start_0", ("x_notify", "start", 0)),
            ("x_pre_notify_migrate_to_0", ("x_pre_notify", "migrate_to", 0)),
            ("x_pre_notify_start_0", ("x", "pre_notify_start", 0)),
            ("x_confirmed-post_notify_running_0", ("x", "confirmed-post_notify_running", 0)),
        ] {
            assert_eq!(parse_op_key(key), Some(parts));
        }
    }

    #[test]
    fn intervals_show_each_unit_that_is_not_zero() {
        for (ms, text) in [
            (0, "0s"),
            (999, "999ms"),
            (1000, "1s"),
            (1005, "1.005s"),
            (60_000, "1m"),
            (90_000, "1m30s"),
            (7_200_000, "2h"),
            (183_845_000, "2d3h4m5s"),
        ] {
            assert_eq!(readable_interval(ms), text);
        }
    }

    #[test]
    fn only_a_number_is_an_instance() {
        for (id, base) in
            [("web:12", "web"), ("web:", "web:"), ("web:1a", "web:1a"), ("web", "web")]
        {
            assert_eq!(base_id(id), base);
        }
    }
}

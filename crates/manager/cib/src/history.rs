//! Reads history entries: the `lrm_rsc_op` elements that record the results of operations.
//!
//! Source: `spec/scheduler-history.md` §3 and §6.

pub use base::ExecStatus;
use std::cmp::Ordering;

use base::value::scan_int;
use xml::Element;

pub use crate::task::Task;

macro_rules! codes {
    ($($(#[$doc:meta])* $name:ident = $number:literal,)*) => {
        /// The exit status of an agent, as OCF defines it.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum Code {
            $($(#[$doc])* $name,)*
            /// A number without a name. Create it with [`Code::from_number`].
            Other(i32),
        }

        impl Code {
            #[inline]
            pub const fn from_number(number: i32) -> Code {
                match number {
                    $($number => Code::$name,)*
                    other => Code::Other(other),
                }
            }

            #[inline]
            pub const fn number(self) -> i32 {
                match self {
                    $(Code::$name => $number,)*
                    Code::Other(number) => number,
                }
            }
        }
    };
}

codes! {
    Ok = 0,
    Error = 1,
    InvalidParameter = 2,
    Unimplemented = 3,
    InsufficientPrivileges = 4,
    NotInstalled = 5,
    NotConfigured = 6,
    NotRunning = 7,
    Promoted = 8,
    FailedPromoted = 9,
    Degraded = 190,
    DegradedPromoted = 191,
    /// The operation has no result yet.
    Pending = 193,
}

impl Code {
    /// A degraded resource counts as healthy in its role.
    #[must_use]
    pub const fn without_degradation(self) -> Code {
        match self {
            Code::Degraded => Code::Ok,
            Code::DegradedPromoted => Code::Promoted,
            other => other,
        }
    }
}

/// A history entry. A field that is missing or not a number is `None`.
///
/// Fields are parsed on access: a large cluster has 100,000 entries, and most callers need two
/// fields.
#[derive(Clone, Copy, Debug)]
pub struct Entry<'a>(pub &'a Element);

/// Nearly all codes and statuses have one digit.
#[inline]
fn small_number(text: &str) -> Option<i32> {
    match text.as_bytes() {
        [digit @ b'0'..=b'9'] => Some(i32::from(digit - b'0')),
        _ => Some(scan_int(text)?.clamp(i32::MIN.into(), i32::MAX.into()) as i32),
    }
}

impl<'a> Entry<'a> {
    /// `RSC_TASK_INTERVAL`. Old entries have it only as their id.
    pub fn key(self) -> Option<&'a str> {
        self.0.get("operation_key").or_else(|| self.0.id())
    }

    #[inline]
    pub fn task_name(self) -> Option<&'a str> {
        self.0.get("operation")
    }

    #[inline]
    pub fn task(self) -> Task {
        Task::from_attribute(self.task_name())
    }

    /// 0 unless the operation recurs.
    pub fn interval_ms(self) -> u32 {
        self.0.get("interval").and_then(scan_int).unwrap_or(0).clamp(0, u32::MAX.into()) as u32
    }

    #[inline]
    pub fn code(self) -> Option<Code> {
        self.code_text().and_then(small_number).map(Code::from_number)
    }

    /// For output that repeats the attribute.
    #[inline]
    pub fn code_text(self) -> Option<&'a str> {
        self.0.get("rc-code")
    }

    /// A number without a name is [`ExecStatus::Unknown`].
    #[inline]
    pub fn status(self) -> Option<ExecStatus> {
        Some(ExecStatus::from_code(self.status_number()?).unwrap_or(ExecStatus::Unknown))
    }

    /// For output and messages, which must keep a number that a later release has added.
    #[inline]
    pub fn status_number(self) -> Option<i32> {
        self.0.get("op-status").and_then(small_number)
    }

    /// `ACTION:TRANSITION:EXPECTED:UUID`.
    pub fn transition_key(self) -> Option<&'a str> {
        self.0.get("transition-key")
    }

    /// The number of the transition; -1 outside of any.
    pub fn transition(self) -> Option<i32> {
        small_number(self.transition_key()?.split(':').nth(1)?)
    }

    /// The exit status that the transition expected.
    pub fn expected(self) -> Option<Code> {
        small_number(self.transition_key()?.split(':').nth(2)?).map(Code::from_number)
    }

    /// The executor's number for the call; -1 while the operation is pending.
    pub fn call(self) -> Option<i64> {
        self.0.get("call-id").and_then(scan_int)
    }

    /// When the result last changed, in seconds since 1970.
    pub fn changed(self) -> Option<i64> {
        self.0.get("last-rc-change").and_then(scan_int)
    }

    pub fn exec_ms(self) -> Option<i64> {
        self.0.get("exec-time").and_then(scan_int)
    }

    pub fn queue_ms(self) -> Option<i64> {
        self.0.get("queue-time").and_then(scan_int)
    }

    /// The agent's exit reason, unless it is empty.
    pub fn reason(self) -> Option<&'a str> {
        self.0.get("exit-reason").filter(|reason| !reason.is_empty())
    }

    pub fn is_probe(self) -> bool {
        self.task() == Task::Monitor && self.interval_ms() == 0
    }

    pub fn is_pending(self) -> bool {
        self.status() == Some(ExecStatus::Pending)
    }

    /// Whether the agent ran to its end and returned `code`.
    pub fn ended_with(self, code: Code) -> bool {
        self.code() == Some(code) && self.status() == Some(ExecStatus::Done)
    }

    /// Whether a monitor with this result found the resource active and healthy.
    pub fn found_active(self) -> bool {
        matches!(self.code(), Some(Code::Ok | Code::Promoted))
    }

    /// Whether this is the entry that keeps a resource's last unexpected result.
    #[inline]
    pub fn is_last_failure(self) -> bool {
        self.0.id().is_some_and(|id| id.ends_with("_last_failure_0"))
    }

    /// Whether this is a probe that found the resource stopped, spelt as a controller writes it.
    /// This is for fast paths: it compares text.
    #[inline]
    pub fn is_usual_stopped_probe(self) -> bool {
        self.code_text() == Some("7")
            && self.0.get("op-status") == Some("0")
            && self.task_name() == Some("monitor")
            && self.0.get("interval") == Some("0")
            && !self.is_last_failure()
    }
}

/// The positions of the last start and of the last completed stop, in entries sorted oldest first.
/// Without a start, the last promotion or demotion counts, or else the monitor that found the
/// resource active.
pub fn last_start_and_stop<'a>(
    entries: impl Iterator<Item = Entry<'a>>,
) -> (Option<usize>, Option<usize>) {
    let (mut start, mut stop, mut monitor, mut promotion) = (None, None, None, None);
    for (at, entry) in entries.enumerate() {
        match entry.task() {
            Task::Stop if entry.status() == Some(ExecStatus::Done) => stop = Some(at),
            Task::Start | Task::MigrateFrom => start = Some(at),
            Task::Monitor if monitor <= stop && entry.found_active() => monitor = Some(at),
            Task::Promote | Task::Demote => promotion = Some(at),
            _ => {}
        }
    }
    (start.or(promotion).or(monitor), stop)
}

/// Orders two call ids of one executor, the older one first. The ids have 31 bits, and begin at 1
/// again after the last. So one in the first quarter is newer than one in the last quarter.
pub fn cmp_calls(a: i64, b: i64) -> Ordering {
    const QUARTER: i64 = 1 << 29;
    let spans_wrap = |old: i64, new: i64| {
        (3 * QUARTER..4 * QUARTER).contains(&old) && (1..QUARTER).contains(&new)
    };
    if spans_wrap(a, b) || spans_wrap(b, a) { b.cmp(&a) } else { a.cmp(&b) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn call_ids_keep_their_order_across_the_wrap() {
        let last = i64::from(i32::MAX);
        for (old, new) in [(1, 2), (-1, last), (5, 999_999_999), (last - 1, last), (last, 1)] {
            assert!(cmp_calls(old, new).is_lt() && cmp_calls(new, old).is_gt(), "{old} {new}");
        }
    }

    #[test]
    fn a_failed_monitor_is_read() {
        let xml = xml::parse(
            "<lrm_rsc_op id='db_last_failure_0' operation='monitor' interval='10000' rc-code='191' \
             op-status='2' transition-key='4:12:8:x' exit-reason=''/>",
        )
        .unwrap();
        let entry = Entry(&xml);
        assert_eq!((entry.task(), entry.interval_ms()), (Task::Monitor, 10_000));
        assert_eq!(entry.code(), Some(Code::DegradedPromoted));
        assert_eq!(entry.status(), Some(ExecStatus::Timeout));
        assert_eq!((entry.transition(), entry.expected()), (Some(12), Some(Code::Promoted)));
        assert!(entry.is_last_failure() && !entry.is_probe() && entry.reason().is_none());
    }

    #[test]
    fn an_invalid_result_is_not_a_success() {
        for (text, code, status) in [
            ("", None, None),
            ("ok", None, None),
            ("99", Some(Code::Other(99)), Some(ExecStatus::Unknown)),
            ("4294967296", Some(Code::Other(i32::MAX)), Some(ExecStatus::Unknown)),
        ] {
            let xml = Element::new("lrm_rsc_op").with("rc-code", text).with("op-status", text);
            assert_eq!((Entry(&xml).code(), Entry(&xml).status()), (code, status), "{text}");
        }
    }
}

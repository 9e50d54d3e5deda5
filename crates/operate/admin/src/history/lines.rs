//! Parses cluster log lines into priority, message and known events.
//! Source: the messages of `spec/pacemaker-cluster.md`.

use base::log::Priority;

/// Returns a line's priority and its message, without the prefix and the details after `|`. A line
/// in an unknown format is returned whole, with no priority.
pub fn split(line: &str) -> (Option<Priority>, &str) {
    let mut from = 0;
    // In all known formats, the priority is among the first 12 words.
    for word in line.split_whitespace().take(12) {
        let Some(at) = line[from..].find(word).map(|at| from + at) else { break };
        from = at + word.len();
        let rest = line[from..].trim_start();
        let name = word.strip_suffix(':').unwrap_or(word);
        // Pacemaker writes `notice: …`, Corosync `notice [TOTEM ] …`.
        let is_priority = word.ends_with(':') || rest.starts_with('[');
        if let Some(priority) = Priority::parse(name).filter(|_| is_priority) {
            let message = rest.split_once(" | ").map_or(rest, |(message, _)| message);
            return (Some(priority), message.trim_end());
        }
    }
    (None, line.trim_end())
}

/// The action counts logged at the end of a transition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    pub complete: u32,
    pub pending: u32,
    pub fired: u32,
    pub skipped: u32,
    pub incomplete: u32,
}

/// A recognized log message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event<'a> {
    /// The scheduler calculated a transition and saved its input in `file`.
    Planned { number: i64, file: &'a str },
    /// A transition ended.
    Ended {
        number: i64,
        counts: Counts,
        /// `Complete`, `Stopped` or `Terminated`.
        how: &'a str,
    },
    /// A resource operation ended.
    Operation {
        /// Includes the instance number, if any.
        resource: &'a str,
        /// `start`, `monitor`, ….
        task: &'a str,
        node: &'a str,
        /// `ok`, `not running`, ….
        outcome: &'a str,
        /// Whether the cluster expected this outcome.
        expected: bool,
    },
    /// A node is `member` or `lost`.
    Node { name: &'a str, state: &'a str },
    /// A fencing operation ended.
    Fenced {
        target: &'a str,
        /// `reboot`, `off` or `on`.
        action: &'a str,
        /// Whether it succeeded.
        done: bool,
    },
    /// Corosync's token timed out.
    TokenLost {
        /// The token timeout, or 0 if the line does not include it.
        after_ms: i64,
    },
}

/// The text between two delimiters, and the text after the second.
fn between<'a>(text: &'a str, before: &str, after: &str) -> Option<(&'a str, &'a str)> {
    text.split_once(before)?.1.split_once(after)
}

/// Parses a message as returned by [`split`].
pub fn event(message: &str) -> Option<Event<'_>> {
    if let Some(rest) = message.strip_prefix("Calculated transition ") {
        let (number, file) = rest.split_once(", saving inputs in ")?;
        return Some(Event::Planned { number: number.parse().ok()?, file });
    }
    if let Some(rest) = message.strip_prefix("Transition ") {
        let (number, rest) = rest.split_once(' ')?;
        let number = number.parse().ok()?;
        if rest.starts_with("(Complete=") {
            let count = |name: &str| {
                let digits = between(rest, name, ",").map(|(digits, _)| digits);
                digits.and_then(|digits| digits.parse().ok()).unwrap_or(0)
            };
            let counts = Counts {
                complete: count("Complete="),
                pending: count("Pending="),
                fired: count("Fired="),
                skipped: count("Skipped="),
                incomplete: count("Incomplete="),
            };
            return Some(Event::Ended { number, counts, how: rest.rsplit_once("): ")?.1 });
        }
        // `Transition 5 action 16 (web_start_0 on n1): expected 'ok' and got 'ok'`
        let (what, rest) = between(rest, "(", "): expected '")?;
        let (wanted, got) = rest.split_once("' and got '")?;
        let (key, node) = what.rsplit_once(" on ")?;
        let (resource, task, _) = scheduler::text::parse_op_key(key)?;
        let outcome = got.trim_end_matches('\'');
        return Some(Event::Operation {
            resource,
            task,
            node,
            outcome,
            expected: outcome == wanted,
        });
    }
    if let Some(rest) = message.strip_prefix("Result of ") {
        let (task, rest) = rest.split_once(" operation for ")?;
        let (resource, rest) = rest.split_once(" on ")?;
        let (node, outcome) = rest.split_once(": ")?;
        let expected = match outcome {
            "ok" | "promoted" | "master" => true,
            "not running" => task == "probe",
            _ => false,
        };
        let task = if task == "probe" { "monitor" } else { task };
        return Some(Event::Operation { resource, task, node, outcome, expected });
    }
    if let Some(rest) = message.strip_prefix("Node ") {
        let (name, state) = rest.split_once(" state is now ")?;
        return Some(Event::Node { name, state });
    }
    if let Some(rest) = message.strip_prefix("Operation '") {
        let (action, rest) = rest.split_once("' targeting ")?;
        let (target, rest) = rest.split_once(" by ")?;
        let (_, outcome) = rest.rsplit_once(": ")?;
        return Some(Event::Fenced { target, action, done: outcome.starts_with("OK") });
    }
    if message.contains("A processor failed, forming new configuration") {
        let after = between(message, "timed out (", "ms)").and_then(|(ms, _)| ms.parse().ok());
        return Some(Event::TokenLost { after_ms: after.unwrap_or(0) });
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_log_formats_are_split() {
        for (line, priority, message) in [
            (
                "Dec 22 13:26:56.873 n2 pacemaker-controld  [15] (perform) \tnotice: Node n1 state is \
                 now lost | nodeid=1 previous=member",
                Priority::Notice,
                "Node n1 state is now lost",
            ),
            (
                "Dec 22 13:26:56 n2 pacemaker-schedulerd[12]:  warning: Blind faith: not fencing",
                Priority::Warning,
                "Blind faith: not fencing",
            ),
            (
                "Dec 22 13:26:55 [7] n2 corosync notice  [TOTEM ] A processor failed",
                Priority::Notice,
                "[TOTEM ] A processor failed",
            ),
        ] {
            assert_eq!(split(line), (Some(priority), message), "{line}");
        }
        assert_eq!(split("  something else "), (None, "  something else"));
    }

    #[test]
    fn known_messages_are_parsed() {
        let operation = |task, node, outcome, expected| Event::Operation {
            resource: "web",
            task,
            node,
            outcome,
            expected,
        };
        let counts = Counts { complete: 6, skipped: 2, ..Counts::default() };
        for (message, expected) in [
            (
                "Calculated transition 4, saving inputs in /x/pe-input-4.bz2",
                Event::Planned { number: 4, file: "/x/pe-input-4.bz2" },
            ),
            (
                "Transition 4 (Complete=6, Pending=0, Fired=0, Skipped=2, Incomplete=0, \
                 Source=/x/pe-input-4.bz2): Stopped",
                Event::Ended { number: 4, counts, how: "Stopped" },
            ),
            (
                "Transition 5 action 16 (web_start_0 on n1): expected 'ok' and got 'error'",
                operation("start", "n1", "error", false),
            ),
            ("Result of stop operation for web on n1: ok", operation("stop", "n1", "ok", true)),
            (
                "Result of probe operation for web on n1: not running",
                operation("monitor", "n1", "not running", true),
            ),
            ("Node n1 state is now lost", Event::Node { name: "n1", state: "lost" }),
            (
                "Operation 'reboot' targeting n1 by n2 for pacemaker-controld.15@n3: OK (complete)",
                Event::Fenced { target: "n1", action: "reboot", done: true },
            ),
            (
                "[TOTEM ] A processor failed, forming new configuration: token timed out (1000ms), \
                 waiting 1200ms for consensus.",
                Event::TokenLost { after_ms: 1000 },
            ),
        ] {
            assert_eq!(event(message), Some(expected), "{message}");
        }
        for message in ["", "Transition 4 aborted: x", "Node", "Result of x", "Operation 'x"] {
            assert_eq!(event(message), None, "{message}");
        }
    }
}

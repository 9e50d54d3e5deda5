//! Filters log lines for the `history` commands.

use admin::history::lines::{self, Event};
use admin::history::records::Line;
use base::log::Priority;
use regex_lite::Regex;

#[derive(Debug)]
pub(super) enum Filter {
    /// All lines of these nodes, or of all nodes if the list is empty.
    All(Vec<String>),
    /// Errors; with `detail`, also warnings.
    Events,
    /// Actions on matching resources.
    Resources(Regex),
    /// State changes of matching nodes.
    Nodes(Regex),
}

/// Substrings that identify messages about a node's state. `encing` matches both "Fencing" and
/// "fencing".
const NODE_PHRASES: &[&str] = &[
    "state is now",
    "encing",
    "targeting",
    "was terminated",
    "left the cluster",
    "joined",
    "unclean",
    "shutdown",
    "Shutdown",
    "standby",
    "Actions: ",
];

pub(super) fn pattern(text: &str) -> Result<Regex, String> {
    Regex::new(text).map_err(|error| format!("`{text}` is not a valid regular expression: {error}"))
}

impl Filter {
    /// A filter for these resources. The names may be regular expressions.
    pub(super) fn resources(names: &[&str]) -> Result<Filter, String> {
        // A name may be followed by a clone instance number or by the rest of an operation key.
        let tail =
            r"(:\d+)?([^\w.:-]|_(start|stop|promote|demote|monitor|notify|migrate_\w+)_\d|$)";
        pattern(&format!(r"(^|[^\w.-])({}){tail}", names.join("|"))).map(Filter::Resources)
    }

    /// A filter for these nodes. The names may be regular expressions.
    pub(super) fn nodes(names: &[&str]) -> Result<Filter, String> {
        pattern(&format!(r"(^|[^\w.-])({})([^\w.-]|$)", names.join("|"))).map(Filter::Nodes)
    }

    /// Whether a line passes the filter. `detail` admits less important lines.
    pub(super) fn has(&self, line: &Line, detail: bool) -> bool {
        let (priority, message) = lines::split(&line.text);
        let is_at_least =
            |threshold: Priority| priority.is_some_and(|priority| priority <= threshold);
        match self {
            Filter::All(nodes) => nodes.is_empty() || nodes.contains(&line.node),
            Filter::Events => is_at_least(if detail { Priority::Warning } else { Priority::Error }),
            Filter::Resources(names) => {
                names.is_match(message)
                    && match lines::event(message) {
                        // Successful monitors are routine.
                        Some(Event::Operation { task: "monitor", expected: true, .. }) => detail,
                        Some(_) => message.starts_with("Result of ") || detail,
                        None => {
                            is_at_least(if detail { Priority::Info } else { Priority::Warning })
                                || message.starts_with("Actions: ")
                        }
                    }
            }
            Filter::Nodes(names) => {
                let is_logged_by_node = names.is_match(&line.node)
                    && ["Starting Pacemaker ", "Shutting down Pacemaker", "A processor failed"]
                        .iter()
                        .any(|words| message.contains(words));
                let is_about_node = names.is_match(message)
                    && NODE_PHRASES.iter().any(|words| message.contains(words))
                    && is_at_least(if detail { Priority::Info } else { Priority::Notice });
                is_logged_by_node || is_about_node
            }
        }
    }
}

/// Whether a line matches one of the `exclude` patterns.
pub(super) fn is_excluded(line: &Line, excludes: &[String]) -> bool {
    excludes.iter().any(|text| pattern(text).is_ok_and(|pattern| pattern.is_match(&line.text)))
}

/// Whether a line belongs in a transition's summary, which lists actions, warnings and errors.
pub(super) fn is_shown(line: &Line, detail: bool, excludes: &[String]) -> bool {
    let (priority, message) = lines::split(&line.text);
    let matters = match lines::event(message) {
        Some(Event::Operation { task: "monitor", expected: true, .. }) => detail,
        Some(Event::Operation { .. }) => message.starts_with("Result of ") || detail,
        Some(_) => true,
        None => priority.is_some_and(|priority| priority <= Priority::Warning),
    };
    matters && !is_excluded(line, excludes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_filtered_by_resource_and_node() {
        let line = |text: &str| Line { at: 0, node: "n2".into(), text: format!("x {text}") };
        let web = Filter::resources(&["web"]).unwrap();
        for (text, plain, detailed) in [
            ("notice: Result of start operation for web on n1: ok | x", true, true),
            ("info: Result of monitor operation for web on n1: ok | x", false, true),
            ("notice: Result of monitor operation for web on n1: not running | x", true, true),
            (
                "info: Transition 1 action 2 (web_start_0 on n1): expected 'ok' and got 'ok'",
                false,
                true,
            ),
            ("notice: Result of start operation for web-2 on n1: ok | x", false, false),
            ("warning: web:1 cannot run anywhere", true, true),
            ("notice: Actions: Start web ( n1 )", true, true),
        ] {
            let line = line(text);
            assert_eq!((web.has(&line, false), web.has(&line, true)), (plain, detailed), "{text}");
        }
        let node = Filter::nodes(&["n1"]).unwrap();
        for (text, expected) in [
            ("notice: Node n1 state is now lost | nodeid=1", true),
            ("notice: Operation 'reboot' targeting n1 by n2 for x: OK", true),
            ("notice: Node n11 state is now lost | nodeid=1", false),
            ("notice: Result of start operation for web on n1: ok | x", false),
        ] {
            assert_eq!(node.has(&line(text), false), expected, "{text}");
        }
        assert!(pattern("(").is_err());
        assert!(is_excluded(&line("notice: kernel ocfs2"), &["kernel.*ocfs2".into()]));
    }
}

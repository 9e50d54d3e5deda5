//! What a fencer with sbd says to the members of its ring that run no Pacemaker. No I/O.
//!
//! Such a member gives its vote to a maintenance that its own CIB lacks. It could later have quorum
//! with nodes that were off, and rely on an sbd that has stopped. So its node service stores the
//! doubt for its next fencer.
//!
//! After a stop that has left resources active, the node service repeats the fencer's last warning.
//! Its vote may give quorum to a node that has missed all of that.

use super::left_active::LeftActive;

/// The CPG group of the node services, and of the fencers with sbd.
pub const GROUP: &[u8] = b"quorate-left-active";

/// It is sent when it changes, and when the group does.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StopWarning {
    /// The sender.
    pub node: String,
    /// Whether a stop of its Pacemaker could leave resources active.
    pub may_leave_active: bool,
}

impl StopWarning {
    /// The payload of the CPG message.
    pub fn to_bytes(&self) -> Vec<u8> {
        format!("{} {}", self.may_leave_active, self.node).into_bytes()
    }

    /// Reads the payload of [`to_bytes`](Self::to_bytes).
    pub fn parse(bytes: &[u8]) -> Option<StopWarning> {
        let (flag, node) = str::from_utf8(bytes).ok()?.split_once(' ')?;
        let is_name = !node.is_empty() && !node.contains(char::is_control);
        is_name.then_some(StopWarning { node: node.into(), may_leave_active: flag.parse().ok()? })
    }

    /// The new text of the file of [`LeftActive`], if this warning changes it.
    pub fn apply(&self, stored: &str) -> Option<String> {
        let mut known = LeftActive::parse(stored);
        if self.may_leave_active {
            known.doubt(&self.node);
        } else {
            known.end(&self.node);
        }
        known.take_text()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warning(node: &str, may_leave_active: bool) -> StopWarning {
        StopWarning { node: node.into(), may_leave_active }
    }

    #[test]
    fn a_warning_changes_only_the_lines_of_its_sender() {
        assert_eq!(warning("N1", true).apply("a n2\n").as_deref(), Some("a n2\n? n1\n"));
        assert_eq!(warning("n1", true).apply("? n1\n"), None);
        assert_eq!(warning("n1", false).apply("a n1\n? n1\n? n2\n").as_deref(), Some("? n2\n"));
        assert_eq!(warning("n1", false).apply(""), None);
    }

    #[test]
    fn only_a_flag_and_a_name_are_a_warning() {
        for sent in [warning("n1", true), warning("n2.example.org", false)] {
            assert_eq!(StopWarning::parse(&sent.to_bytes()), Some(sent));
        }
        for bytes in [&b""[..], b"true", b"true ", b"1 n1", b"true n1\na n2", b"true \xff"] {
            assert_eq!(StopWarning::parse(bytes), None, "{bytes:?}");
        }
    }
}

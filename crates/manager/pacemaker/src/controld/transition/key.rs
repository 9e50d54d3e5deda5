//! Transition keys, which link an operation result to its graph action.
//!
//! Source: `spec/pacemaker-cluster.md` §6.6.

/// The UUID for operations that are not part of a transition.
pub const NO_UUID: &str = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Key {
    /// Number of the action in its graph.
    pub action: i32,
    /// Number of the graph; -1 for an event outside any transition.
    pub transition: i32,
    /// The result that was expected.
    pub target_rc: i32,
    /// Identifies the transition engine that requested the operation.
    pub uuid: String,
}

impl Key {
    /// Reads `ACTION:TRANSITION:RC:UUID`.
    pub fn parse(text: &str) -> Option<Key> {
        let mut parts = text.splitn(4, ':');
        let mut number = || parts.next()?.trim().parse::<i32>().ok();
        let (action, transition, target_rc) = (number()?, number()?, number()?);
        let uuid: String =
            parts.next()?.chars().take_while(|c| !c.is_whitespace()).take(36).collect();
        (!uuid.is_empty()).then_some(Key { action, transition, target_rc, uuid })
    }
}

impl std::fmt::Display for Key {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}:{}:{:<36}", self.action, self.transition, self.target_rc, self.uuid)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_captured_key_round_trips() {
        let text = "3:2:7:6786b6a2-3f80-428f-b0a3-a1a9af40dbae";
        let key = Key::parse(text).unwrap();
        assert_eq!(key.to_string(), text);
        assert_eq!((key.action, key.transition, key.target_rc), (3, 2, 7));
    }

    #[test]
    fn invalid_keys_are_rejected() {
        for text in ["", "1:2:3", "1:2:3:", "a:2:3:u", ":::", "1:2:3: u"] {
            assert_eq!(Key::parse(text), None, "{text:?}");
        }
    }
}

//! Formats JSON for commands that print it.

use std::fmt::Display;

use crate::text::is_terminal_control;

/// The indented text of a `serde_json::Value`, with escapes for all characters that control a
/// terminal. The type is not named, so that the client crates do not depend on `serde_json`.
pub fn pretty(value: &impl Display) -> String {
    let mut text = String::new();
    for c in format!("{value:#}").chars() {
        // Outside of strings, the text has only line breaks and printable ASCII. The code points
        // all fit in four hex digits.
        if c != '\n' && is_terminal_control(c) {
            text += &format!("\\u{:04x}", u32::from(c));
        } else {
            text.push(c);
        }
    }
    text
}

#[cfg(test)]
mod tests {
    #[test]
    fn controls_are_escaped() {
        assert_eq!(super::pretty(&"[\n  \"\u{9b}\u{202e}é\"\n]"), "[\n  \"\\u009b\\u202eé\"\n]");
    }
}

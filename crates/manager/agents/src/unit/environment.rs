//! Parses a unit's environment file. A value may have several lines.
//!
//! Source: systemd.exec(5), `EnvironmentFile`.

use std::str::Chars;

/// The name and value of each variable.
pub(super) fn variables(mut text: &str) -> Vec<(&str, String)> {
    let mut found = Vec::new();
    while !text.is_empty() {
        let (line, later_lines) = text.split_once('\n').unwrap_or((text, ""));
        let is_comment = line.trim_start().starts_with(['#', ';']);
        text = match line.split_once('=').filter(|_| !is_comment) {
            Some((name, _)) => {
                let mut rest = text[name.len() + 1..].chars();
                found.push((name.trim(), value(&mut rest)));
                rest.as_str()
            }
            None => later_lines,
        };
    }
    found
}

#[derive(Clone, Copy)]
enum State {
    /// At the beginning, or after a closing quote. Only here, a quote opens.
    Between,
    Unquoted,
    Quoted(char),
}

fn value(text: &mut Chars<'_>) -> String {
    let (mut value, mut state) = (String::new(), State::Between);
    while let Some(next) = text.next() {
        match (state, next) {
            (State::Quoted(quote), _) if next == quote => state = State::Between,
            (State::Quoted('"'), '\\') => match text.next() {
                Some('\n') | None => {}
                Some(escaped @ ('"' | '\\' | '`' | '$')) => value.push(escaped),
                Some(other) => value.extend(['\\', other]),
            },
            (State::Quoted(_), _) => value.push(next),
            (_, '\n') => break,
            (State::Between, ' ' | '\t' | '\r') => {}
            (State::Between, '"' | '\'') => state = State::Quoted(next),
            (_, '\\') => {
                value.extend(text.next().filter(|it| *it != '\n'));
                state = State::Unquoted;
            }
            _ => {
                value.push(next);
                state = State::Unquoted;
            }
        }
    }
    value.trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_backslashes_continue_a_value() {
        for (text, expected) in [
            (" A = one two \r\nB=x", "one two"),
            ("# C='\n; D=\"\nnothing\nA=it's\nB=x", "it's"),
            ("A='one\n#two=\\'\nB=x", "one\n#two=\\"),
            ("A=\"one\\\"\n\\n\\$t\\\nwo\" 'ä'\nB=x\n", "one\"\n\\n$twoä"),
            ("A=one\\\ntwo\\\\\nB=x", "onetwo\\"),
        ] {
            assert_eq!(variables(text), [("A", expected.into()), ("B", "x".into())], "{text}");
        }
        assert_eq!(variables("A=\"open\nB=x\\"), [("A", "open\nB=x".into())]);
    }
}

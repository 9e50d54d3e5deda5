//! Splits lines into words and quotes words, following POSIX shell rules (`spec/crmsh.md` §4.1).

/// Why a line cannot be split.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SplitError {
    /// A quote was opened and never closed.
    #[error("No closing quotation")]
    OpenQuote,
    /// The line ends with a backslash.
    #[error("No escaped character")]
    OpenEscape,
}

/// Splits a line: blanks separate, `'…'` and `"…"` quote, `\` escapes the next character (inside
/// double quotes only `"` and `\`).
pub fn split(line: &str) -> Result<Vec<String>, SplitError> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut chars = line.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            c if c.is_whitespace() => words.extend(word.take()),
            '\'' => {
                let word = word.get_or_insert_default();
                loop {
                    match chars.next() {
                        Some('\'') => break,
                        Some(c) => word.push(c),
                        None => return Err(SplitError::OpenQuote),
                    }
                }
            }
            '"' => {
                let word = word.get_or_insert_default();
                loop {
                    match chars.next() {
                        Some('"') => break,
                        Some('\\') if matches!(chars.peek(), Some('"' | '\\')) => {
                            word.extend(chars.next());
                        }
                        Some(c) => word.push(c),
                        None => return Err(SplitError::OpenQuote),
                    }
                }
            }
            '\\' => match chars.next() {
                Some(c) => word.get_or_insert_default().push(c),
                None => return Err(SplitError::OpenEscape),
            },
            c => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    Ok(words)
}

/// Removes literal quotes around an argument or its value (`ip="10.0.0.1"`). Configuration
/// management tools pass such arguments without a shell to remove the quotes.
pub fn unquote(word: &mut String) {
    let at = word.find('=').map_or(0, |at| at + 1);
    for at in [at, 0] {
        let value = &word[at..];
        let quote = value.chars().next().filter(|c| matches!(c, '"' | '\''));
        if let Some(quote) = quote
            && let Some(inner) = value[1..].strip_suffix(quote)
            && !inner.contains(quote)
        {
            *word = format!("{}{inner}", &word[..at]);
            return;
        }
    }
}

/// Joins the arguments between literal quotes, as in `"ward` `3"` or `room="ward` `3"`, and removes
/// these quotes. Tools that run no shell split a value like that.
pub fn join_quoted(words: &[String]) -> Vec<String> {
    let mut found = Vec::new();
    let mut rest = words;
    while let Some((word, later)) = rest.split_first() {
        rest = later;
        let opening = word.find(['"', '\'']).filter(|at| *at == 0 || word[..*at].ends_with('='));
        let joined = opening.and_then(|at| {
            let (head, quote, tail) = (&word[..at], &word[at..=at], &word[at + 1..]);
            let end = later.iter().position(|it| it.contains(quote))?;
            let middle = later[..=end].join(" ");
            let middle = middle.strip_suffix(quote)?;
            let is_plain = !tail.contains(quote) && !middle.contains(quote);
            is_plain.then(|| (format!("{head}{tail} {middle}"), end))
        });
        found.push(match joined {
            Some((joined, end)) => {
                rest = &later[end + 1..];
                joined
            }
            None => word.clone(),
        });
    }
    found
}

/// A value as `show` prints it: in double quotes unless it is only letters, digits, `_`, `.`, `-`.
pub fn quote(value: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-');
    if !value.is_empty() && value.chars().all(is_plain) {
        return value.to_owned();
    }
    let mut quoted = String::with_capacity(value.len() + 2);
    quoted.push('"');
    for c in value.chars() {
        if matches!(c, '"' | '\\') {
            quoted.push('\\');
        }
        quoted.push(c);
    }
    quoted.push('"');
    quoted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_split_as_in_a_shell() {
        for (line, words) in [
            ("a b  c", vec!["a", "b", "c"]),
            ("p device=\"a b\" x='c d'", vec!["p", "device=a b", "x=c d"]),
            ("a\\ b \"q\\\"r\" ''", vec!["a b", "q\"r", ""]),
            ("", vec![]),
        ] {
            assert_eq!(split(line).unwrap(), words, "{line:?}");
        }
        assert_eq!(split("a 'b"), Err(SplitError::OpenQuote));
        assert_eq!(split("a \\"), Err(SplitError::OpenEscape));
    }

    #[test]
    fn quotes_around_an_argument_are_removed() {
        for (word, plain) in [
            ("ip=\"10.0.0.1\"", "ip=10.0.0.1"),
            ("$id='a'", "$id=a"),
            ("\"a b\"", "a b"),
            ("x=\"a\" \"b\"", "x=\"a\" \"b\""),
            ("x={\"a\":1}", "x={\"a\":1}"),
            ("x=it's", "x=it's"),
            ("x=\"", "x=\""),
            ("x=", "x="),
            ("", ""),
        ] {
            let mut word = word.to_owned();
            unquote(&mut word);
            assert_eq!(word, plain);
        }
    }

    #[test]
    fn arguments_between_quotes_are_joined() {
        for (typed, joined) in [
            ("a|\"b|c|d\"|e", "a|b c d|e"),
            ("x='é|2'|y='3|4'", "x=é 2|y=3 4"),
            ("\"|\"", " "),
            ("x=it's|y=dogs'", "x=it's|y=dogs'"),
            ("x=\"a\"|y=\"b\"", "x=\"a\"|y=\"b\""),
            ("x=\"a|y=\"b\"", "x=\"a|y=\"b\""),
            ("\"a|b", "\"a|b"),
        ] {
            let words: Vec<String> = typed.split('|').map(str::to_owned).collect();
            assert_eq!(join_quoted(&words).join("|"), joined);
        }
    }

    #[test]
    fn quoting_is_undone_by_splitting() {
        for value in ["", "a", "a b", "\"", "\\", "a'b", "/etc/x", "1.2-3_4"] {
            assert_eq!(split(&quote(value)).unwrap(), [value], "{value:?}");
        }
    }
}

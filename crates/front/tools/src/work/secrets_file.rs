//! The file of `quorate apply --secrets`: lines `NAME=VALUE`, also as a shell would read them.

use std::collections::{BTreeMap, BTreeSet};

use plans::declared::is_secret_name;

/// Adds the file's secrets to `values`, and returns warnings. `used` has the placeholders' names.
///
/// # Errors
/// A line is invalid, or has the misspelt name of a secret that would keep its current value.
pub(super) fn read(
    path: &str,
    content: &str,
    used: &BTreeSet<&str>,
    values: &mut BTreeMap<String, String>,
) -> Result<Vec<String>, String> {
    let mut ignored = Vec::new();
    let lines = (1..).zip(content.lines().map(str::trim));
    for (number, line) in lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#')) {
        let invalid = || format!("{path}:{number}: invalid line: expected NAME=VALUE");
        let (name, value) = line.split_once('=').ok_or_else(invalid)?;
        let name = match name.trim().split_once(char::is_whitespace) {
            Some(("export", name)) => name.trim(),
            _ => name.trim(),
        };
        let value = unquoted(value.trim()).unwrap_or_else(|| without_comment(value).to_owned());
        if value.is_empty() || !used.contains(name) {
            values.remove(name);
            ignored.push((number, name));
        } else {
            values.insert(name.to_owned(), value);
        }
    }
    let without_value = || used.iter().copied().filter(|name| !values.contains_key(*name));
    let warning = |(number, name): (usize, &str)| {
        let place = format!("{path}:{number}");
        if used.contains(name) {
            Ok(format!("{place}: {name} is empty, so the line is ignored."))
        } else if let Some(near) = base::spelling::nearest(name, without_value()) {
            Err(format!(
                "{place}: the configuration uses no secret {name}, and {near} has no value. \
                 Correct the name, or remove the line; nothing was changed"
            ))
        } else if is_secret_name(name) {
            Ok(format!("{place}: the configuration uses no secret {name}, so the line is ignored."))
        } else {
            // The text may be part of a password.
            Ok(format!("{place}: the name is invalid, so the line is ignored."))
        }
    };
    ignored.into_iter().map(warning).collect()
}

/// As in a shell, `#` begins a comment only after white space.
fn without_comment(value: &str) -> &str {
    let mut signs = value.match_indices('#').map(|(at, _)| &value[..at]);
    signs.find(|before| before.ends_with(char::is_whitespace)).unwrap_or(value).trim()
}

/// The text between the quotes, if they enclose all of `value` but a comment.
fn unquoted(value: &str) -> Option<String> {
    let mut rest = value.chars();
    let quote = rest.next().filter(|c| matches!(c, '"' | '\''))?;
    let mut text = String::new();
    loop {
        match rest.next()? {
            c if c == quote => break,
            '\\' if quote == '"' && rest.as_str().starts_with(['"', '\\', '$', '`']) => {
                text.extend(rest.next());
            }
            c => text.push(c),
        }
    }
    let rest = rest.as_str();
    let is_comment = rest.starts_with(char::is_whitespace) && rest.trim_start().starts_with('#');
    (rest.is_empty() || is_comment).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The value of the only placeholder, and the warnings.
    fn password(content: &str) -> Result<(Option<String>, String), String> {
        let mut values = BTreeMap::new();
        let warnings = read("f", content, &["DB_PASSWORD"].into(), &mut values)?;
        Ok((values.remove("DB_PASSWORD"), warnings.concat()))
    }

    #[test]
    fn usual_spellings_give_the_value() {
        for (content, value) in [
            ("DB_PASSWORD=a b#=c", "a b#=c"),
            ("DB_PASSWORD=tulip77 # rack 2", "tulip77"),
            ("DB_PASSWORD=#a#b\t#note", "#a#b"),
            ("DB_PASSWORD='a #b' # it's new", "a #b"),
            ("  # note\r\nexport  DB_PASSWORD=new \r\n", "new"),
            ("DB_PASSWORD = \"new\" # note", "new"),
            (r#"DB_PASSWORD=' "a\" '"#, r#" "a\" "#),
            (r#"DB_PASSWORD="a\"\$\b""#, r#"a"$\b"#),
            ("DB_PASSWORD='a'b", "'a'b"),
            ("DB_PASSWORD=\"", "\""),
        ] {
            assert_eq!(password(content), Ok((Some(value.into()), String::new())), "{content}");
        }
    }

    #[test]
    fn no_line_is_ignored_silently() {
        for content in ["DB_PASWORD=new", "db_password=new", "DB-PASSWORD=new"] {
            assert!(password(content).unwrap_err().contains("DB_PASSWORD has no value"));
        }
        for (content, warning) in [
            ("OTHER=new", "f:1: the configuration uses no secret OTHER"),
            ("DB_PASSWORD=new\nDB2_PASSWORD=x", "f:2: the configuration uses no secret DB2_"),
            ("DB_PASSWORD=''", "f:1: DB_PASSWORD is empty"),
            ("DB_PASSWORD= # later", "f:1: DB_PASSWORD is empty"),
            ("hunter+2==", "f:1: the name is invalid"),
        ] {
            assert!(password(content).unwrap().1.starts_with(warning), "{content}");
        }
    }
}

//! JSON output for commands: a tree of values whose members keep their order.
//!
//! There is no parser, and numbers are integers because no command needs more.
//! [`std::fmt::Display`] produces indented text.

use std::fmt;

use crate::text::is_terminal_control;

/// A value.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "some names need no comment")]
pub enum Json {
    Null,
    /// `true` or `false`
    Bool(bool),
    Int(i64),
    Text(String),
    List(Vec<Json>),
    /// Members in the order in which they are printed.
    Object(Vec<(&'static str, Json)>),
    /// An object whose keys are determined at run time.
    Map(Vec<(String, Json)>),
}

impl From<bool> for Json {
    fn from(value: bool) -> Json {
        Json::Bool(value)
    }
}

impl From<i32> for Json {
    fn from(value: i32) -> Json {
        Json::Int(value.into())
    }
}

impl From<usize> for Json {
    fn from(value: usize) -> Json {
        Json::Int(i64::try_from(value).unwrap_or(i64::MAX))
    }
}

impl From<&str> for Json {
    fn from(value: &str) -> Json {
        Json::Text(value.to_owned())
    }
}

impl From<String> for Json {
    fn from(value: String) -> Json {
        Json::Text(value)
    }
}

impl<T: Into<Json>> From<Option<T>> for Json {
    fn from(value: Option<T>) -> Json {
        value.map_or(Json::Null, Into::into)
    }
}

impl<T: Into<Json>> From<Vec<T>> for Json {
    fn from(values: Vec<T>) -> Json {
        Json::List(values.into_iter().map(Into::into).collect())
    }
}

impl Json {
    fn write(&self, out: &mut impl fmt::Write, depth: usize) -> fmt::Result {
        match self {
            Json::Null => out.write_str("null"),
            Json::Bool(value) => write!(out, "{value}"),
            Json::Int(value) => write!(out, "{value}"),
            Json::Text(text) => quote(out, text),
            Json::List(values) if values.is_empty() => out.write_str("[]"),
            Json::List(values) => {
                out.write_char('[')?;
                for (n, value) in values.iter().enumerate() {
                    separate(out, n, depth + 1)?;
                    value.write(out, depth + 1)?;
                }
                write!(out, "\n{:width$}]", "", width = 2 * depth)
            }
            Json::Object(members) => {
                let members = members.iter().map(|(name, value)| (*name, value));
                write_members(out, members, depth)
            }
            Json::Map(members) => {
                let members = members.iter().map(|(name, value)| (name.as_str(), value));
                write_members(out, members, depth)
            }
        }
    }
}

fn write_members<'a>(
    out: &mut impl fmt::Write,
    members: impl ExactSizeIterator<Item = (&'a str, &'a Json)>,
    depth: usize,
) -> fmt::Result {
    if members.len() == 0 {
        return out.write_str("{}");
    }
    out.write_char('{')?;
    for (n, (name, value)) in members.enumerate() {
        separate(out, n, depth + 1)?;
        quote(out, name)?;
        out.write_str(": ")?;
        value.write(out, depth + 1)?;
    }
    write!(out, "\n{:width$}}}", "", width = 2 * depth)
}

fn separate(out: &mut impl fmt::Write, n: usize, depth: usize) -> fmt::Result {
    let comma = if n > 0 { "," } else { "" };
    write!(out, "{comma}\n{:width$}", "", width = 2 * depth)
}

fn quote(out: &mut impl fmt::Write, text: &str) -> fmt::Result {
    out.write_char('"')?;
    for c in text.chars() {
        match c {
            '"' => out.write_str("\\\"")?,
            '\\' => out.write_str("\\\\")?,
            '\n' => out.write_str("\\n")?,
            '\t' => out.write_str("\\t")?,
            '\r' => out.write_str("\\r")?,
            // These code points all fit in four hex digits.
            c if is_terminal_control(c) => write!(out, "\\u{:04x}", u32::from(c))?,
            c => out.write_char(c)?,
        }
    }
    out.write_char('"')
}

impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write(f, 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_written_indented_and_quoted() {
        for (value, want) in [
            (Json::Null, "null"),
            (Json::from(-3), "-3"),
            (Json::from("a\"b\\\n\u{1}\u{9b}\u{202e}é"), "\"a\\\"b\\\\\\n\\u0001\\u009b\\u202eé\""),
            (Json::List(Vec::new()), "[]"),
            (Json::from(vec![1, 2]), "[\n  1,\n  2\n]"),
            (Json::from(Some(true)), "true"),
            (Json::Map(Vec::new()), "{}"),
            (Json::Map(vec![("a".to_owned(), Json::Null)]), "{\n  \"a\": null\n}"),
            (
                Json::Object(vec![("a", Json::Object(vec![("b", Json::from(None::<bool>))]))]),
                "{\n  \"a\": {\n    \"b\": null\n  }\n}",
            ),
        ] {
            assert_eq!(value.to_string(), want);
        }
    }
}

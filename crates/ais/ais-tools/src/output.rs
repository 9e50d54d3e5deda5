//! Prints keys, values and events, which can contain any bytes.

use std::io::{self, Write};

use base::CrmExit;
use base::os_error::with_remedy;
use serde_json::{Map, Value};

use crate::failure::Failure;

/// The exit status for a closed output pipe, as a shell reports termination by SIGPIPE.
pub(crate) const BROKEN_PIPE: i32 = 141;

/// Writes to standard output.
pub(crate) fn print(bytes: &[u8]) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    out.write_all(bytes).and_then(|()| out.flush()).map_err(|error| match error.kind() {
        io::ErrorKind::BrokenPipe => Failure { status: BROKEN_PIPE, message: String::new() },
        _ => Failure::new(
            CrmExit::Ioerr,
            format!("cannot write the output: {}", with_remedy(&error)),
        ),
    })
}

pub(crate) fn print_line(line: impl std::fmt::Display) -> Result<(), Failure> {
    print(format!("{line}\n").as_bytes())
}

/// Formats bytes as one field of a tab-separated line. Tabs, line ends, other control characters
/// and invalid UTF-8 are escaped.
pub(crate) fn field(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes);
    match std::str::from_utf8(bytes) {
        Ok(_) if !text.contains(|c| c == '\\' || char::is_control(c)) => {
            base::text::escape_line(&text).into_owned()
        }
        _ => bytes.escape_ascii().to_string(),
    }
}

/// A JSON object from names and values. A value that is not UTF-8 is written in hexadecimal, as the
/// member `NAME_hex`.
pub(crate) fn object(members: &[(&str, &[u8])]) -> Map<String, Value> {
    let member = |(name, bytes): &(&str, &[u8])| match std::str::from_utf8(bytes) {
        Ok(text) => ((*name).to_owned(), text.into()),
        Err(_) => (format!("{name}_hex"), hex::encode(bytes).into()),
    };
    members.iter().map(member).collect()
}

/// Reads a member that [`object`] has written.
pub(crate) fn member(object: &Value, name: &str) -> Option<Vec<u8>> {
    if let Some(text) = object.get(name) {
        return Some(text.as_str()?.into());
    }
    hex::decode(object.get(format!("{name}_hex"))?.as_str()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_bytes_fit_into_a_field_and_into_json() {
        assert_eq!(field("é 'a'".as_bytes()), "é 'a'");
        assert_eq!(field(b"a\tb\n\\\xff"), r"a\tb\n\\\xff");
        let json = Value::from(object(&[("key", b"a\n"), ("value", b"\xff\x00")]));
        assert_eq!(json.to_string(), r#"{"key":"a\n","value_hex":"ff00"}"#);
    }
}

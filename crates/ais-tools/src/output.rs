//! Prints keys, values and events, which can contain any bytes.

use serde_json::{Map, Value};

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
        Err(_) => {
            let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
            (format!("{name}_hex"), hex.into())
        }
    };
    members.iter().map(member).collect()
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

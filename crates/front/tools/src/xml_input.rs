//! Parses XML input and reports errors in libxml2's format.
//!
//! Users and scripts expect the three lines that upstream's tools log: the reason, the offending
//! line, and a caret under the error position.

use admin::source::CibLocation;
use base::options::Parsed;
use xml::{Element, Malformed, ParseError};

/// The file that `--xml-file` names, as if it were `CIB_file`; without that option, `default`.
pub fn location(default: &CibLocation, parsed: &Parsed) -> CibLocation {
    match parsed.value("xml-file") {
        Some(file) => CibLocation { file: Some(file.to_owned()), ..default.with_shadow(None) },
        None => default.clone(),
    }
}

/// Parses a document and logs any syntax error.
pub fn parse(text: &str) -> Result<Element, ParseError> {
    xml::parse(text.trim_end()).inspect_err(|error| {
        for line in explain(text, error) {
            base::error!("XML Error: {line}");
        }
    })
}

/// The three lines of an error report.
fn explain(text: &str, error: &ParseError) -> [String; 3] {
    let body = text.trim_start();
    let (mut line, mut column) = (error.line as usize, error.column as usize);
    let reason = if body.is_empty() {
        "Document is empty".to_owned()
    } else if !body.starts_with('<') {
        let before = &text[..text.len() - body.len()];
        line = before.matches('\n').count() + 1;
        column = before.len() - before.rfind('\n').map_or(0, |at| at + 1) + 1;
        "Start tag expected, '<' not found".to_owned()
    } else {
        reason(text, &error.what)
    };
    let shown = text.lines().nth(line.saturating_sub(1)).unwrap_or("").to_owned();
    let caret = format!("{}^", " ".repeat(column.saturating_sub(1).min(shown.len())));
    [format!("Entity: line {line}: parser error : {reason}"), shown, caret]
}

/// Translates our parser's error to libxml2's message. `text` is the document.
fn reason(text: &str, what: &Malformed) -> String {
    let opening_line = |name: &str| {
        let at = text.rfind(&format!("<{name}")).unwrap_or(0);
        text[..at].matches('\n').count() + 1
    };
    match what {
        Malformed::Unclosed(name) => {
            format!("Premature end of data in tag {name} line {}", opening_line(name))
        }
        Malformed::WrongEndTag { expected, found } => {
            let line = opening_line(expected);
            format!("Opening and ending tag mismatch: {expected} line {line} and {found}")
        }
        Malformed::UnknownEntity(name) => format!("Entity '{name}' not defined"),
        Malformed::SecondRoot | Malformed::TextOutsideRoot => {
            "Extra content at the end of the document".to_owned()
        }
        Malformed::Other(text) => text.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_match_libxml2() {
        for (text, reason, caret) in [
            ("invalidxml\n", "Start tag expected, '<' not found", "^"),
            ("\n  x", "Start tag expected, '<' not found", "  ^"),
            ("<a><b/>", "Premature end of data in tag a line 1", "       ^"),
            ("<a/><b/>", "Extra content at the end of the document", "    ^"),
            ("", "Document is empty", "^"),
        ] {
            let error = xml::parse(text.trim_end()).unwrap_err();
            let lines = explain(text, &error);
            assert!(lines[0].ends_with(&format!("parser error : {reason}")), "{lines:?}");
            assert_eq!(lines[2], caret, "{text}");
        }
        let error = xml::parse("<a>\n</b>").unwrap_err();
        let [reason, _, _] = explain("<a>\n</b>", &error);
        assert!(reason.ends_with("Opening and ending tag mismatch: a line 1 and b"), "{reason}");
    }
}

//! Parses the input of `corosync-cmapctl`: typed values and the file given with `-p`.
//!
//! Source: `spec/corosync-conf-and-tools.md` §6.2, and the behaviour of Debian's command.

use corosync_client::cmap::{Value, ValueType};

/// C's whitespace characters. Other Unicode whitespace is part of the text.
const BLANKS: [char; 6] = [' ', '\t', '\n', '\x0b', '\x0c', '\r'];

/// What a line of the file asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change<'a> {
    /// `KEY TYPE VALUE`. [`read_value`] parses the last two.
    Set { key: &'a str, kind: &'a str, value: &'a str },
    /// `^KEY`.
    Delete(&'a str),
    /// `^^PREFIX`: delete all keys with this prefix.
    DeletePrefix(&'a str),
}

/// Reads a line of the file; `None` if it is empty or a comment.
///
/// Words end at spaces, not at tabs. Text after the third word is ignored.
///
/// The line has a key but lacks the type or the value.
pub fn read_line(line: &str) -> Option<Result<Change<'_>, String>> {
    let line = line.split('\0').next()?.trim_start_matches([' ', '\t']);
    if line.starts_with('#') {
        return None;
    }
    let mut words = line.split(' ').filter(|word| !word.is_empty());
    let key = words.next()?;
    Some(if let Some(prefix) = key.strip_prefix("^^") {
        Ok(Change::DeletePrefix(prefix))
    } else if let Some(key) = key.strip_prefix('^') {
        Ok(Change::Delete(key))
    } else {
        match (words.next(), words.next()) {
            (Some(kind), Some(value)) => Ok(Change::Set { key, kind, value }),
            _ => Err(format!("Both type and value for key {key} are required")),
        }
    })
}

/// Parses a value of the type named `word`. A binary value is given as a file name, which is passed
/// to `read_file`.
///
/// # Errors
/// The type is unknown, the value is invalid, or `read_file` fails.
pub fn read_value(
    word: &str,
    text: &str,
    read_file: impl FnOnce(&str) -> Result<Vec<u8>, String>,
) -> Result<Value, String> {
    let kind = ValueType::parse(word).ok_or_else(|| format!("Unknown type {word}"))?;
    let no_value = || format!("{text} is not valid {word} type value");
    let signed = |min: i64, max: i64| {
        let number = scan_signed(text).ok_or_else(no_value)?;
        if (min..=max).contains(&number) {
            Ok(number)
        } else {
            Err(format!("{text} is not valid {word} integer"))
        }
    };
    Ok(match kind {
        ValueType::I8 => Value::I8(signed(i8::MIN.into(), i8::MAX.into())? as i8),
        ValueType::U8 => Value::U8(signed(0, u8::MAX.into())? as u8),
        ValueType::I16 => Value::I16(signed(i16::MIN.into(), i16::MAX.into())? as i16),
        ValueType::U16 => Value::U16(signed(0, u16::MAX.into())? as u16),
        ValueType::I32 => Value::I32(signed(i32::MIN.into(), i32::MAX.into())? as i32),
        ValueType::U32 => Value::U32(signed(0, u32::MAX.into())? as u32),
        ValueType::I64 => Value::I64(signed(i64::MIN, i64::MAX)?),
        ValueType::U64 => Value::U64(scan_unsigned(text).ok_or_else(no_value)?),
        ValueType::Float => Value::Float(scan_float(text).ok_or_else(no_value)? as f32),
        ValueType::Double => Value::Double(scan_float(text).ok_or_else(no_value)?),
        ValueType::Str => Value::Str(text.to_owned()),
        ValueType::Bin => Value::Bin(read_file(text)?),
    })
}

/// Scans a decimal integer as `sscanf` does: blanks, a sign, then digits. Returns whether it is
/// negative, and the digits.
fn scan(text: &str) -> Option<(bool, &str)> {
    let text = text.trim_start_matches(BLANKS);
    let (negative, digits) = match text.strip_prefix('-') {
        Some(rest) => (true, rest),
        None => (false, text.strip_prefix('+').unwrap_or(text)),
    };
    let end = digits.find(|c: char| !c.is_ascii_digit()).unwrap_or(digits.len());
    (end > 0).then(|| (negative, &digits[..end]))
}

fn scan_signed(text: &str) -> Option<i64> {
    let (negative, digits) = scan(text)?;
    let number: i128 = digits.parse().unwrap_or(i128::from(i64::MAX) + 1);
    let number = if negative { -number } else { number };
    Some(number.clamp(i64::MIN.into(), i64::MAX.into()) as i64)
}

fn scan_unsigned(text: &str) -> Option<u64> {
    let (negative, digits) = scan(text)?;
    let number: u64 = digits.parse().unwrap_or(u64::MAX);
    Some(if negative { number.wrapping_neg() } else { number })
}

/// Parses the longest prefix that is a decimal or hexadecimal floating-point number.
fn scan_float(text: &str) -> Option<f64> {
    let text = text.trim_start_matches(BLANKS);
    let (sign, digits) = match text.strip_prefix('-') {
        Some(rest) => (-1.0, rest),
        None => (1.0, text.strip_prefix('+').unwrap_or(text)),
    };
    if let Some(digits) = digits.strip_prefix("0x").or_else(|| digits.strip_prefix("0X")) {
        return scan_hexadecimal(digits).map(|number| sign * number);
    }
    (1..=text.len()).rev().filter_map(|end| text.get(..end)).find_map(|prefix| prefix.parse().ok())
}

/// Parses the part after `0x` in `0x1.8p3`. The fraction and the exponent are optional.
fn scan_hexadecimal(text: &str) -> Option<f64> {
    let (mut number, mut unit, mut has_digit, mut end) = (0.0, None, false, text.len());
    for (at, letter) in text.char_indices() {
        if let Some(digit) = letter.to_digit(16) {
            has_digit = true;
            match &mut unit {
                None => number = number * 16.0 + f64::from(digit),
                Some(unit) => {
                    *unit /= 16.0;
                    number += f64::from(digit) * *unit;
                }
            }
        } else if letter == '.' && unit.is_none() {
            unit = Some(1.0);
        } else {
            end = at;
            break;
        }
    }
    if !has_digit {
        return None;
    }
    let power = text[end..].strip_prefix(['p', 'P']).and_then(scan_signed).unwrap_or(0);
    let power = power.clamp(-5000, 5000) as i32;
    Some(number * 2f64.powi(power))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn no_file(_: &str) -> Result<Vec<u8>, String> {
        Err("Can't open input file: No such file or directory".to_owned())
    }

    #[test]
    fn values_are_read_as_upstream_reads_them() {
        for (kind, text, value) in [
            ("u8", "7x", Ok(Value::U8(7))),
            ("u8", "256", Err("256 is not valid u8 integer")),
            ("u8", "-1", Err("-1 is not valid u8 integer")),
            ("u8", "x", Err("x is not valid u8 type value")),
            ("i8", "-128", Ok(Value::I8(-128))),
            ("i8", "-129", Err("-129 is not valid i8 integer")),
            ("u16", "0x10", Ok(Value::U16(0))),
            ("u16", " 5", Ok(Value::U16(5))),
            ("u32", "4294967296", Err("4294967296 is not valid u32 integer")),
            ("u64", "-1", Ok(Value::U64(u64::MAX))),
            ("u64", "99999999999999999999", Ok(Value::U64(u64::MAX))),
            ("i64", "99999999999999999999", Ok(Value::I64(i64::MAX))),
            ("flt", "1.5x", Ok(Value::Float(1.5))),
            ("flt", "x", Err("x is not valid flt type value")),
            ("dbl", "1e400", Ok(Value::Double(f64::INFINITY))),
            ("dbl", "0x1p4", Ok(Value::Double(16.0))),
            ("dbl", "-0X1.8x", Ok(Value::Double(-1.5))),
            ("dbl", "0x", Err("0x is not valid dbl type value")),
            ("flt", "-0xg", Err("-0xg is not valid flt type value")),
            ("str", "", Ok(Value::Str(String::new()))),
            ("zz", "1", Err("Unknown type zz")),
            ("bin", "/nope", Err("Can't open input file: No such file or directory")),
        ] {
            assert_eq!(
                read_value(kind, text, no_file),
                value.map_err(str::to_owned),
                "{kind} {text}"
            );
        }
    }

    #[test]
    fn lines_are_read_as_upstream_reads_them() {
        let set = |key, kind, value| Some(Ok(Change::Set { key, kind, value }));
        let lacks = |key| Some(Err(format!("Both type and value for key {key} are required")));
        for (line, change) in [
            ("a str hello world", set("a", "str", "hello")),
            (" \ta  str   x \t", set("a", "str", "x")),
            ("a str b\tc", set("a", "str", "b\tc")),
            ("a str \u{a0}b\u{2003}c", set("a", "str", "\u{a0}b\u{2003}c")),
            ("a str x\0y", set("a", "str", "x")),
            ("a\tstr\tx", lacks("a\tstr\tx")),
            ("\x0ba str", lacks("\x0ba")),
            ("a str ", lacks("a")),
            ("  # a str x", None),
            (" \t ", None),
            ("\0a str x", None),
            ("^a b", Some(Ok(Change::Delete("a")))),
            ("^ a", Some(Ok(Change::Delete("")))),
            ("^^a.", Some(Ok(Change::DeletePrefix("a.")))),
        ] {
            assert_eq!(read_line(line), change, "{line:?}");
        }
    }
}

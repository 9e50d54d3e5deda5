//! Reads lines from a pipe, in UTF-8 or UTF-16 and with any style of line ending.

use std::io::BufRead;

/// Yields each line, or an error message if it cannot be read or decoded.
pub(crate) fn lines(mut reader: impl BufRead) -> impl Iterator<Item = Result<String, String>> {
    // UTF-16 cannot be split at newline bytes, so decode all of it at once.
    let is_utf16 = reader
        .fill_buf()
        .is_ok_and(|bytes| bytes.starts_with(b"\xff\xfe") || bytes.starts_with(b"\xfe\xff"));
    let whole: Vec<Result<String, String>> = match is_utf16.then(|| xml::read(&mut reader)) {
        Some(Ok(text)) => text.lines().map(|line| Ok(line.to_owned())).collect(),
        Some(Err(error)) => vec![Err(error.to_string())],
        None => Vec::new(),
    };
    let mut number = 0;
    let one_by_one = std::iter::from_fn(move || {
        let mut line = Vec::new();
        number += 1;
        match reader.read_until(b'\n', &mut line) {
            Ok(0) => None,
            Ok(_) => Some(text(&line, number)),
            Err(error) => Some(Err(format!("line {number}: {error}"))),
        }
    });
    // Classic Mac OS ends lines with a bare carriage return.
    whole.into_iter().chain(one_by_one).flat_map(|line| match line {
        Ok(line) if line.contains('\r') => line.split('\r').map(|one| Ok(one.to_owned())).collect(),
        line => vec![line],
    })
}

fn text(line: &[u8], number: usize) -> Result<String, String> {
    // Some editors begin a file with a byte-order mark.
    let line =
        line.strip_prefix(b"\xef\xbb\xbf".as_slice()).filter(|_| number == 1).unwrap_or(line);
    match std::str::from_utf8(line) {
        Ok(text) => Ok(text.trim_end_matches(['\n', '\r']).to_owned()),
        Err(error) => {
            let at = error.valid_up_to();
            let column = String::from_utf8_lossy(&line[..at]).chars().count() + 1;
            Err(format!(
                "line {number}, column {column}: the byte {:#04x} is not valid UTF-8; skipping \
                 this line. Convert the input to UTF-8",
                line[at]
            ))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encodings_and_line_endings_are_accepted() {
        let read = |bytes: &[u8]| lines(bytes).collect::<Vec<_>>();
        let wide: Vec<u8> = "\u{feff}a é\r\nb".encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in ["a é\nb\n".as_bytes(), "\u{feff}a é\r\nb".as_bytes(), &wide] {
            assert_eq!(read(bytes), [Ok("a é".to_owned()), Ok("b".to_owned())], "{bytes:?}");
        }
        let latin = read(b"a\nb \xe9\nc\n");
        assert_eq!(
            latin[1],
            Err("line 2, column 3: the byte 0xe9 is not valid UTF-8; skipping this line. Convert \
                 the input to UTF-8"
                .to_owned())
        );
        assert_eq!(latin[2], Ok("c".to_owned()));
        assert!(read(b"").is_empty());
    }
}

//! Keeps the bytes of arguments that are not UTF-8.
//!
//! Commands receive their arguments as text, with escapes that cannot be reversed, and the parser
//! of options needs text. So each invalid byte is carried as a NUL, which no argument contains,
//! followed by the character with that byte's number.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;

fn encode(bytes: &[u8]) -> String {
    let mut word = String::new();
    for chunk in bytes.utf8_chunks() {
        word.push_str(chunk.valid());
        word.extend(chunk.invalid().iter().flat_map(|byte| ['\0', char::from(*byte)]));
    }
    word
}

/// The words after the command's name in `args`, which end as this process's arguments do.
pub(crate) fn words(args: &[String]) -> Vec<String> {
    let mut originals = std::env::args_os().rev().map(OsString::into_vec);
    let word = |text: &String| match originals.next() {
        Some(bytes) if base::text::from_bytes(&bytes) == **text => encode(&bytes),
        _ => text.clone(),
    };
    let mut words: Vec<String> = args.iter().skip(1).rev().map(word).collect();
    words.reverse();
    words
}

/// The original bytes of one of the [`words`], or of a part of it.
pub(crate) fn bytes(word: &str) -> Vec<u8> {
    let (mut bytes, mut characters) = (Vec::new(), word.chars());
    while let Some(character) = characters.next() {
        match character {
            '\0' => bytes.extend(characters.next().and_then(|next| u8::try_from(next).ok())),
            _ => bytes.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }
    bytes
}

pub(crate) fn os_string(word: &str) -> OsString {
    OsString::from_vec(bytes(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_argument_keeps_its_bytes() {
        for original in [&b"caf\xe9"[..], "café".as_bytes(), b"\xc3\xff\\351", b""] {
            assert_eq!(bytes(&encode(original)), original);
        }
    }
}

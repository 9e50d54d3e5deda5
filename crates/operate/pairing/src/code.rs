//! The join code, with which a joining host and the cluster authenticate each other. It is short
//! enough to read out over the phone.
//!
//! ```text
//! 16 bytes  truncated SHA-256 of the server's certificate: authenticates the cluster
//!  8 bytes  secret: authenticates the joining host
//!  1 byte   truncated SHA-256 of the first 24 bytes: detects typos
//! ```
//! The text form is base 32, in groups of five characters.

use std::fmt;
use std::str::FromStr;

use ring::digest::{SHA256, digest};
use subtle::ConstantTimeEq;

/// Crockford's base 32, which omits I, L, O and U.
const DIGITS: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const FINGERPRINT_BYTES: usize = 16;
const SECRET_BYTES: usize = 8;
const BYTES: usize = FINGERPRINT_BYTES + SECRET_BYTES + 1;
/// Characters in a code. Each holds five bits, so the 200 bits need no padding.
const LENGTH: usize = BYTES * 8 / 5;
const GROUP_LENGTH: usize = 5;

/// A truncated hash of a certificate.
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub struct Fingerprint([u8; FINGERPRINT_BYTES]);

impl Fingerprint {
    /// Hashes a DER-encoded certificate.
    pub fn of(certificate: &[u8]) -> Fingerprint {
        let mut bytes = [0; FINGERPRINT_BYTES];
        bytes.copy_from_slice(&digest(&SHA256, certificate).as_ref()[..FINGERPRINT_BYTES]);
        Fingerprint(bytes)
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

/// Proves that a host may join. It is only ever printed as part of a join code.
#[derive(Clone, Copy, serde::Serialize, serde::Deserialize)]
pub struct Secret([u8; SECRET_BYTES]);

impl Secret {
    pub fn new(random: [u8; SECRET_BYTES]) -> Secret {
        Secret(random)
    }

    /// The form in which the witness's protocol sends it.
    pub fn number(self) -> u64 {
        u64::from_be_bytes(self.0)
    }

    /// Compares in constant time.
    pub fn matches(&self, other: &Secret) -> bool {
        self.0.ct_eq(&other.0).into()
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

/// What the administrator carries from one host to the other.
#[derive(Clone, Copy, Debug)]
pub struct JoinCode {
    pub fingerprint: Fingerprint,
    pub secret: Secret,
}

/// Why a text is not a valid join code.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CodeError {
    #[error(
        "invalid join code: expected {LENGTH} letters and digits, found {0}. Copy the whole code"
    )]
    Length(usize),
    #[error("invalid character `{0}` in the join code. Copy the code again")]
    InvalidCharacter(char),
    #[error("the join code has a typing error (checksum mismatch). Copy the code again")]
    Checksum,
}

fn checksum(bytes: &[u8]) -> u8 {
    digest(&SHA256, bytes).as_ref()[0]
}

impl fmt::Display for JoinCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut bytes = [&self.fingerprint.0[..], &self.secret.0[..]].concat();
        bytes.push(checksum(&bytes));
        // Each block of five bytes encodes to eight characters.
        let mut count = 0;
        for five in bytes.chunks(5) {
            let bits = five.iter().fold(0u64, |bits, byte| bits << 8 | u64::from(*byte));
            for shift in (0..8).rev() {
                if count > 0 && count % GROUP_LENGTH == 0 {
                    f.write_str("-")?;
                }
                count += 1;
                let digit = DIGITS[(bits >> (shift * 5) & 31) as usize];
                write!(f, "{}", char::from(digit))?;
            }
        }
        Ok(())
    }
}

/// Accepts whitespace, all kinds of dashes and zero-width characters, because word processors, chat
/// programs and web pages alter a pasted code.
fn is_separator(letter: char) -> bool {
    letter.is_whitespace()
        || matches!(
            letter,
            '-' | '\u{ad}' | '\u{2010}'
                ..='\u{2015}' | '\u{2212}' | '\u{fe58}' | '\u{fe63}' | '\u{ff0d}'
        )
        || matches!(letter, '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}')
}

/// Whether the text could be the first line of a code that was wrapped.
pub fn is_incomplete(text: &str) -> bool {
    (1..LENGTH).contains(&text.chars().filter(|letter| !is_separator(*letter)).count())
}

impl FromStr for JoinCode {
    type Err = CodeError;

    fn from_str(text: &str) -> Result<JoinCode, CodeError> {
        let mut digits = Vec::new();
        for letter in text.chars().filter(|letter| !is_separator(*letter)) {
            let plain = match letter.to_ascii_uppercase() {
                'O' => '0',
                'I' | 'L' => '1',
                other => other,
            };
            let digit = DIGITS.iter().position(|digit| char::from(*digit) == plain);
            digits.push(digit.ok_or(CodeError::InvalidCharacter(letter))? as u64);
            if digits.len() > LENGTH {
                return Err(CodeError::Length(
                    text.chars().filter(|c| c.is_alphanumeric()).count(),
                ));
            }
        }
        if digits.len() != LENGTH {
            return Err(CodeError::Length(digits.len()));
        }
        let mut bytes = Vec::with_capacity(BYTES);
        for eight in digits.chunks(8) {
            let bits = eight.iter().fold(0, |bits, digit| bits << 5 | digit);
            // Eight characters hold 40 bits: the last five bytes of the `u64`.
            bytes.extend_from_slice(&bits.to_be_bytes()[3..]);
        }
        let (content, checked) = bytes.split_at(BYTES - 1);
        if checked != [checksum(content)] {
            return Err(CodeError::Checksum);
        }
        let (mut fingerprint, mut secret) = ([0; FINGERPRINT_BYTES], [0; SECRET_BYTES]);
        fingerprint.copy_from_slice(&content[..FINGERPRINT_BYTES]);
        secret.copy_from_slice(&content[FINGERPRINT_BYTES..]);
        Ok(JoinCode { fingerprint: Fingerprint(fingerprint), secret: Secret(secret) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn code() -> JoinCode {
        let secret = Secret::new([1, 2, 3, 4, 5, 6, 7, 255]);
        JoinCode { fingerprint: Fingerprint::of(b"a certificate"), secret }
    }

    #[test]
    fn parsing_tolerates_case_separators_and_lookalikes() {
        let text = code().to_string();
        assert_eq!(text.split('-').map(str::len).collect::<Vec<_>>(), [5; 8]);
        let sloppy = text.to_lowercase().replace('-', " ").replace('0', "o").replace('1', "l");
        let pasted = format!("\u{feff}{}\u{200b}", text.replace('-', "\u{2013}"));
        for written in [text.clone(), text.replace('-', ""), sloppy, pasted] {
            let read: JoinCode = written.parse().unwrap();
            assert_eq!(read.fingerprint, code().fingerprint, "{written}");
            assert!(read.secret.matches(&code().secret), "{written}");
        }
    }

    #[test]
    fn typos_are_detected() {
        let text = code().to_string();
        let wrong = |text: &str| text.parse::<JoinCode>().unwrap_err();
        assert_eq!(wrong(&text[..12]), CodeError::Length(10));
        assert_eq!(wrong(&format!("{text}AB")), CodeError::Length(42));
        assert_eq!(wrong(&text.replacen('-', "?", 1)), CodeError::InvalidCharacter('?'));
        assert_eq!(wrong(""), CodeError::Length(0));
        let first = if text.starts_with('A') { "B" } else { "A" };
        assert_eq!(wrong(&format!("{first}{}", &text[1..])), CodeError::Checksum);
    }

    #[test]
    fn an_incomplete_code_is_detected() {
        let text = code().to_string();
        assert!(is_incomplete(&text[..24]));
        assert!(!is_incomplete(&text) && !is_incomplete("") && !is_incomplete(" \n"));
    }

    #[test]
    fn debug_output_hides_the_secret() {
        assert_eq!(format!("{:?}", code().secret), "***");
    }
}

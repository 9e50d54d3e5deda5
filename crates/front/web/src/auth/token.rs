//! The format of API tokens: `quorate_CLAIMS.SIGNATURE`, both parts in URL-safe Base64.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use ring::hmac;
use ring::rand::{SecureRandom, SystemRandom};
use serde::{Deserialize, Serialize};

use super::error::AuthError;
use super::role::Role;

pub const PREFIX: &str = "quorate_";
/// Base64 has no `~`, so the signed part of a token never begins with this.
const SESSION_PREFIX: &str = "s~";
pub const LIFETIME_MAX: Duration = Duration::from_secs(366 * DAY);
const DAY: u64 = 86_400;
const NAME_MAX: usize = 64;

/// A configuration's `admin_epoch` and `epoch`.
pub type ConfigurationVersion = (u64, u64);

/// The signed content of a token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claims {
    pub name: String,
    /// Random. Distinguishes the token from earlier ones of the same name.
    pub id: String,
    pub role: Role,
    /// Seconds since 1970.
    pub expires: i64,
    /// The user whose ACLs apply.
    pub user: Option<String>,
    /// The configuration's version just after the token was added. Older ones cannot list it.
    pub listed_in: ConfigurationVersion,
    /// When it was added, in seconds since 1970. Tokens of 0.2.0 lack it.
    #[serde(default)]
    pub issued: i64,
}

/// The signed content of a session cookie.
#[derive(Serialize, Deserialize)]
pub(super) struct SignedLogin {
    pub user: String,
    /// Seconds since 1970.
    pub at: i64,
    pub random: String,
}

/// Signs and verifies tokens and session cookies. It is the same on all nodes.
#[derive(Clone)]
pub struct TokenKey(hmac::Key);

impl TokenKey {
    pub fn new(secret: &[u8; 32]) -> TokenKey {
        TokenKey(hmac::Key::new(hmac::HMAC_SHA256, secret))
    }

    pub(super) fn sign(&self, claims: &Claims) -> String {
        let claims = BASE64.encode(serde_json::json!(claims).to_string());
        let signature = BASE64.encode(hmac::sign(&self.0, claims.as_bytes()));
        format!("{PREFIX}{claims}.{signature}")
    }

    /// The signature covers [`SESSION_PREFIX`], so a cookie and a token cannot replace each other.
    pub(super) fn sign_session(&self, login: &SignedLogin) -> String {
        let text =
            format!("{SESSION_PREFIX}{}", BASE64.encode(serde_json::json!(login).to_string()));
        format!("{text}.{}", BASE64.encode(hmac::sign(&self.0, text.as_bytes())))
    }

    pub(super) fn verify_session(&self, cookie: &str) -> Option<SignedLogin> {
        let (text, signature) = cookie.split_once('.')?;
        hmac::verify(&self.0, text.as_bytes(), &BASE64.decode(signature).ok()?).ok()?;
        serde_json::from_slice(&BASE64.decode(text.strip_prefix(SESSION_PREFIX)?).ok()?).ok()
    }

    /// Checks only the signature.
    pub(super) fn verify(&self, token: &str) -> Option<Claims> {
        let (claims, signature) = token.strip_prefix(PREFIX)?.split_once('.')?;
        hmac::verify(&self.0, claims.as_bytes(), &BASE64.decode(signature).ok()?).ok()?;
        serde_json::from_slice(&BASE64.decode(claims).ok()?).ok()
    }
}

/// `N` random bytes as text.
pub(super) fn random<const N: usize>() -> Result<String, AuthError> {
    let mut bytes = [0; N];
    let failed = |_| AuthError::LoginUnavailable("the kernel provides no random numbers".into());
    SystemRandom::new().fill(&mut bytes).map_err(failed)?;
    Ok(BASE64.encode(bytes))
}

pub(super) fn check_name(name: &str) -> Result<(), AuthError> {
    let is_valid = name.len() <= NAME_MAX
        && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c));
    is_valid.then_some(()).ok_or_else(|| {
        AuthError::Invalid(format!(
            "Invalid token name: use up to {NAME_MAX} letters, digits, `.`, `_` and `-`, starting \
             with a letter or digit."
        ))
    })
}

/// Parses a lifetime such as `90d`.
///
/// # Errors
/// The text is not a number with a unit.
pub fn parse_lifetime(text: &str) -> Result<Duration, AuthError> {
    // A bare number could mean days, and `m` months.
    let is_clear = !text.ends_with(|c: char| c.is_ascii_digit() || matches!(c, 'm' | 'M'));
    let is_finite = |span: &Duration| span.as_micros() < u64::MAX.into();
    base::interval::parse_span(text).filter(|span| is_clear && is_finite(span)).ok_or_else(|| {
        AuthError::Invalid(
            "Invalid lifetime: use a number with s, min, h, d, w or y, such as 90d.".into(),
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unchanged_tokens_of_this_cluster_verify() {
        let claims = Claims {
            name: "ci".into(),
            id: "x".into(),
            role: Role::Read,
            expires: 5,
            user: None,
            listed_in: (0, 7),
            issued: 1,
        };
        let key = TokenKey::new(&[1; 32]);
        let token = key.sign(&claims);
        assert_eq!(key.verify(&token), Some(claims));
        assert_eq!(TokenKey::new(&[2; 32]).verify(&token), None);
        for at in 0..token.len() {
            let mut changed = token.clone().into_bytes();
            changed[at] = if changed[at] == b'A' { b'B' } else { b'A' };
            assert_eq!(key.verify(&String::from_utf8(changed).unwrap()), None, "{at}");
            assert_eq!(key.verify(&token[..at]), None, "{at}");
        }
    }

    #[test]
    fn names_and_lifetimes_are_checked() {
        assert!(check_name("ci-2.x_y").is_ok());
        for name in ["", "-x", "a b", "ä", "a'", &"x".repeat(65)] {
            assert!(check_name(name).is_err(), "{name}");
        }
        assert_eq!(parse_lifetime("90d"), Ok(Duration::from_secs(90 * DAY)));
        assert_eq!(parse_lifetime("5min"), Ok(Duration::from_secs(300)));
        for text in ["", "90", "d", "-1d", "3m", "99999999999999999y"] {
            assert!(parse_lifetime(text).is_err(), "{text}");
        }
    }
}

//! Why a request is not accepted.

use axum::response::{IntoResponse, Response};

use super::role::Role;
use crate::error::{Error, ErrorKind};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AuthError {
    #[error("The request has no session and no token.")]
    NoCredential,
    #[error("The session has ended.")]
    SessionEnded,
    #[error("The token is invalid, has expired, or was removed.")]
    InvalidToken,
    /// Covers a wrong name, a wrong password and a user outside `haclient` alike, so that a client
    /// cannot find out which accounts exist.
    #[error("The user name or the password is wrong, or the user is not in the group haclient.")]
    WrongPassword,
    /// Only a client with the right password learns this.
    #[error("This account cannot log in: {0}.")]
    Disabled(String),
    #[error("Too many failed logins from this address.")]
    TooManyLogins { retry_after_s: u64 },
    #[error("This request needs the role `{0}`.")]
    Needs(Role),
    #[error("The request comes from another site.")]
    CrossSite,
    /// An invalid token name or lifetime.
    #[error("{0}")]
    Invalid(String),
    #[error("A token named `{0}` exists already.")]
    TokenExists(String),
    #[error("There is no token named `{0}`.")]
    UnknownToken(String),
    #[error("Cannot use the cluster's configuration: {0}.")]
    Cluster(String),
    #[error("Cannot check passwords: {0}.")]
    LoginUnavailable(String),
}

impl AuthError {
    pub fn kind(&self) -> ErrorKind {
        use AuthError::*;
        match self {
            NoCredential | SessionEnded | InvalidToken | WrongPassword | Disabled(_) => {
                ErrorKind::Login
            }
            TooManyLogins { .. } => ErrorKind::TooManyRequests,
            Needs(_) | CrossSite => ErrorKind::Role,
            Invalid(_) => ErrorKind::Invalid,
            TokenExists(_) => ErrorKind::Conflict,
            UnknownToken(_) => ErrorKind::Unknown,
            Cluster(_) => ErrorKind::ClusterDown,
            LoginUnavailable(_) => ErrorKind::Busy,
        }
    }

    /// What to do about it.
    pub fn help(&self) -> String {
        use AuthError::*;
        match self {
            NoCredential => "Log in, or send the header `Authorization: Bearer TOKEN`.".into(),
            SessionEnded => "Log in again.".into(),
            InvalidToken => "Create a token with `quorate token add`.".into(),
            WrongPassword => "Use an account of this host that is in the group haclient.".into(),
            Disabled(_) => "Log in on the host to correct that, or ask an administrator.".into(),
            TooManyLogins { retry_after_s } => format!("Try again in {retry_after_s} s."),
            Needs(_) => "Ask an administrator for that role.".into(),
            CrossSite => "Use the cluster's own page, or a token.".into(),
            Invalid(_) => "Correct the request.".into(),
            TokenExists(_) => "Choose another name, or remove that token first.".into(),
            UnknownToken(_) => "`quorate token list` shows the tokens.".into(),
            Cluster(_) => "Check that the cluster runs on this node, or use another node.".into(),
            LoginUnavailable(_) => "Try again, or see `systemctl status quorate-web-auth`.".into(),
        }
    }
}

impl From<AuthError> for Error {
    fn from(cause: AuthError) -> Error {
        let mut error = Error::new(cause.kind(), cause.to_string()).with_help(cause.help());
        match cause {
            AuthError::Needs(role) => error.more.needs = Some(role),
            AuthError::TooManyLogins { retry_after_s } => {
                error.more.retry_after_s = Some(retry_after_s);
            }
            _ => {}
        }
        error
    }
}

impl IntoResponse for AuthError {
    fn into_response(self) -> Response {
        Error::from(self).into_response()
    }
}

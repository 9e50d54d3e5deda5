//! Why a request is not accepted.

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::json;

use super::role::Role;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AuthError {
    #[error("The request has no session and no token.")]
    NoCredential,
    #[error("The session has ended.")]
    SessionEnded,
    #[error("The token is invalid, has expired, or was removed.")]
    InvalidToken,
    /// Does not say which, so that a client cannot find out which accounts exist.
    #[error("The user name or the password is wrong, or the user is not in the group haclient.")]
    WrongPassword,
    #[error("Too many failed logins from this address.")]
    TooManyLogins { retry_after_s: u64 },
    #[error("This needs the role {0}.")]
    Needs(Role),
    #[error("Your access-control roles do not allow fencing {0}.")]
    MayNotFence(String),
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
    pub fn status(&self) -> StatusCode {
        self.class().0
    }

    /// The error's `type` in the API, without the address before the `#`.
    pub fn kind(&self) -> &'static str {
        self.class().1
    }

    pub fn title(&self) -> &'static str {
        self.class().2
    }

    fn class(&self) -> (StatusCode, &'static str, &'static str) {
        use AuthError::*;
        match self {
            NoCredential | SessionEnded | InvalidToken | WrongPassword => {
                (StatusCode::UNAUTHORIZED, "login", "Login required")
            }
            TooManyLogins { .. } => (StatusCode::TOO_MANY_REQUESTS, "slower", "Too many requests"),
            Needs(_) | MayNotFence(_) | CrossSite => (StatusCode::FORBIDDEN, "role", "Not allowed"),
            Invalid(_) => (StatusCode::BAD_REQUEST, "invalid", "Invalid request"),
            TokenExists(_) => (StatusCode::CONFLICT, "conflict", "Conflict"),
            UnknownToken(_) => (StatusCode::NOT_FOUND, "unknown", "Not found"),
            Cluster(_) => {
                (StatusCode::SERVICE_UNAVAILABLE, "cluster-down", "The cluster is unavailable")
            }
            LoginUnavailable(_) => {
                (StatusCode::SERVICE_UNAVAILABLE, "busy", "Login is unavailable")
            }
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
            TooManyLogins { retry_after_s } => format!("Try again in {retry_after_s} s."),
            Needs(_) => "Ask an administrator for that role.".into(),
            MayNotFence(_) => "Ask an administrator for write access to the node.".into(),
            CrossSite => "Use the cluster's own page, or a token.".into(),
            Invalid(_) => "Correct the request.".into(),
            TokenExists(_) => "Choose another name, or remove that token first.".into(),
            UnknownToken(_) => "`quorate token list` shows the tokens.".into(),
            Cluster(_) => "Check that the cluster runs on this node, or use another node.".into(),
            LoginUnavailable(_) => "Try again, or see `systemctl status quorate-web-auth`.".into(),
        }
    }
}

/// Responds with `application/problem+json`.
impl IntoResponse for AuthError {
    fn into_response(self) -> Response {
        let mut body = json!({
            "type": format!("/api/errors#{}", self.kind()),
            "title": self.title(),
            "status": self.status().as_u16(),
            "detail": self.to_string(),
            "help": self.help(),
        });
        if let AuthError::Needs(role) = &self {
            body["needs"] = role.name().into();
        }
        let content_type = [(header::CONTENT_TYPE, "application/problem+json")];
        let mut response = (self.status(), content_type, body.to_string()).into_response();
        let headers = response.headers_mut();
        if let AuthError::TooManyLogins { retry_after_s } = self {
            headers.insert(header::RETRY_AFTER, retry_after_s.into());
        } else if self.status() == StatusCode::UNAUTHORIZED {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response
    }
}

//! The errors of the page and the API. As a response, an error is a problem document (RFC 9457).

use std::sync::atomic::{AtomicU32, Ordering};

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use utoipa::ToSchema;

use crate::auth::Role;
use crate::model::Plan;
pub use plans::error::{Conflict, Place, near};

pub const CONTENT_TYPE: &str = "application/problem+json";

pub type Result<T> = std::result::Result<T, Error>;

/// Defines `ErrorKind`. Each row has the HTTP status, the name in the error's `type`, the title and
/// the default advice.
macro_rules! kinds {
    ($($kind:ident = ($status:literal, $word:literal, $title:literal, $help:literal),)*) => {
        /// The types of errors that `/api/errors` lists.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum ErrorKind { $($kind,)* }

        impl ErrorKind {
            pub const ALL: &[ErrorKind] = &[$(ErrorKind::$kind,)*];

            fn row(self) -> (u16, &'static str, &'static str, &'static str) {
                match self { $(ErrorKind::$kind => ($status, $word, $title, $help),)* }
            }
        }
    };
}

kinds! {
    Invalid = (400, "invalid", "Invalid request", "Correct the request and send it again."),
    Login = (401, "login", "Not logged in", "Log in, or send a valid token."),
    Role = (403, "role", "Not allowed", "Ask an administrator for the required role."),
    Unknown = (404, "unknown", "Not found", "Check the name."),
    Method = (405, "method", "Method not allowed", "Use a method from the Allow header."),
    NotAcceptable = (406, "format", "Format not available", "Change the Accept header."),
    Conflict = (409, "conflict", "Conflicting change", "Make the plan again."),
    PlanOutdated = (409, "plan-outdated", "The plan is outdated",
        "Read the new plan, then commit it."),
    PlanEnded = (409, "plan-ended", "The plan has expired", "Make the plan again."),
    InTheWay = (409, "in-the-way", "Later changes conflict with this undo",
        "Undo the later changes first."),
    Timeout = (408, "timeout", "Request too slow", "Send it again."),
    Size = (413, "size", "Request too large", "Split the request."),
    MediaType = (415, "format", "Unsupported format", "Send Content-Type: application/json."),
    Refused = (422, "refused", "The change was refused", "Correct the change and plan it again."),
    TooManyRequests = (429, "slower", "Too many requests", "Retry after the time in Retry-After."),
    HeaderSize = (431, "size", "Headers too large",
        "Send fewer headers, or delete this host's cookies."),
    Internal = (500, "internal", "Internal error",
        "This is a bug. Report it with the output of `journalctl -u quorate-web`."),
    NoQuorum = (503, "no-quorum", "This node has no quorum", "Use a node that has quorum."),
    ClusterDown = (503, "cluster-down", "The cluster does not run on this node",
        "Start it with `crm cluster start`, or use another node."),
    Busy = (503, "busy", "The cluster is busy", "Retry in a few seconds."),
}

impl ErrorKind {
    pub fn status(self) -> StatusCode {
        StatusCode::from_u16(self.row().0).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    }

    /// The kind's name in the API. The error's `type` is `/api/errors#WORD`.
    pub fn word(self) -> &'static str {
        self.row().1
    }

    pub fn title(self) -> &'static str {
        self.row().2
    }

    /// The advice for errors that have none of their own.
    pub fn help(self) -> &'static str {
        self.row().3
    }
}

/// The fields that only some errors have.
#[derive(Clone, Debug, Default, Serialize, ToSchema)]
pub struct Details {
    /// For `invalid` and `refused`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<Place>,
    /// For `unknown`: existing names that are similar.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub near: Vec<String>,
    /// For `role`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub needs: Option<Role>,
    /// For `conflict` and `in-the-way`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub conflicts: Vec<Conflict>,
    /// For `plan-outdated`: the new plan.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plan: Option<Plan>,
    /// For `refused`: the same request would be accepted with `force`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub needs_force: bool,
    /// For `slower`: the value of `Retry-After`.
    #[serde(skip)]
    pub retry_after_s: Option<u64>,
}

/// A failed request. All texts are plain text without secrets.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{detail}")]
pub struct Error {
    pub kind: ErrorKind,
    /// What failed, and why.
    pub detail: String,
    /// What to do.
    pub help: String,
    pub more: Box<Details>,
}

impl Error {
    pub fn new(kind: ErrorKind, detail: impl Into<String>) -> Error {
        Error { kind, detail: detail.into(), help: kind.help().into(), more: Box::default() }
    }

    #[must_use]
    pub fn with_help(self, help: impl Into<String>) -> Error {
        Error { help: help.into(), ..self }
    }

    /// The JSON field or the parameter `at` is invalid. `""` means the whole body, and `"?"` the
    /// whole query.
    pub fn invalid(at: impl Into<String>, detail: impl Into<String>) -> Error {
        Error::new(ErrorKind::Invalid, detail).at(at)
    }

    /// A 404 error: no `what` ("node", "resource") has this name. It suggests similar `known`
    /// names.
    pub fn unknown<'a>(what: &str, name: &str, known: impl IntoIterator<Item = &'a str>) -> Error {
        plans::Error::unknown(what, name, known).into()
    }

    /// Attributes the error to a JSON field or a parameter. `Unknown` becomes `Invalid`, because
    /// the unknown name is then part of the request's input.
    #[must_use]
    pub fn at(mut self, at: impl Into<String>) -> Error {
        if self.kind == ErrorKind::Unknown {
            self.kind = ErrorKind::Invalid;
        }
        let near = std::mem::take(&mut self.more.near);
        self.more.errors.push(Place { at: at.into(), detail: self.detail.clone(), near });
        self
    }

    /// A 429 error: the client must wait before it retries.
    pub fn too_many_requests(detail: impl Into<String>, retry_after_s: u64) -> Error {
        let mut error = Error::new(ErrorKind::TooManyRequests, detail);
        error.more.retry_after_s = Some(retry_after_s);
        error
    }
}

impl From<plans::Error> for Error {
    fn from(cause: plans::Error) -> Error {
        use plans::ErrorKind as Cause;
        let kind = match cause.kind {
            Cause::Invalid => ErrorKind::Invalid,
            Cause::Unknown => ErrorKind::Unknown,
            Cause::Denied => ErrorKind::Role,
            Cause::Refused => ErrorKind::Refused,
            Cause::Conflict => ErrorKind::Conflict,
            Cause::InTheWay => ErrorKind::InTheWay,
            Cause::Outdated => ErrorKind::PlanOutdated,
            Cause::Busy => ErrorKind::Busy,
            Cause::Unreachable => ErrorKind::ClusterDown,
        };
        let plans::error::Details { errors, near, conflicts, needs_force } = *cause.more;
        let more = Box::new(Details { errors, near, conflicts, needs_force, ..Details::default() });
        Error { kind, detail: cause.detail, help: cause.help.unwrap_or(kind.help()).into(), more }
    }
}

/// An error, as the API sends it (RFC 9457).
#[derive(Serialize, ToSchema)]
#[schema(as = Error)]
pub struct Document {
    /// An address on this host that explains the error.
    #[serde(rename = "type")]
    kind: String,
    title: &'static str,
    status: u16,
    detail: String,
    help: String,
    /// Identifies the request in the log.
    request: String,
    #[serde(flatten)]
    more: Details,
}

impl IntoResponse for Error {
    fn into_response(self) -> Response {
        static SERIAL: AtomicU32 = AtomicU32::new(1);
        let serial = SERIAL.fetch_add(1, Ordering::Relaxed);
        let request = format!("r-{:x}-{serial:x}", std::process::id());
        let Error { kind, detail, help, more } = self;
        let (status, retry_after_s) = (kind.status(), more.retry_after_s);
        base::info!("Request {request}: {status}: {}", base::text::escape_line(&detail));
        let document = Document {
            kind: format!("/api/errors#{}", kind.word()),
            title: kind.title(),
            status: status.as_u16(),
            detail,
            help,
            request,
            more: *more,
        };
        let mut response = (status, axum::Json(document)).into_response();
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(CONTENT_TYPE));
        if let Some(seconds) = retry_after_s {
            headers.insert(header::RETRY_AFTER, seconds.into());
        }
        if kind == ErrorKind::Login {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response
    }
}

//! Why a plan cannot be made or committed. All texts are plain text without secrets.

use cib::ResultCode;
use serde::Serialize;
use status::jobs::Unreadable;
use utoipa::ToSchema;

pub type Result<T> = std::result::Result<T, Error>;

const NAME_SHOWN_MAX: usize = 200;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    Invalid,
    Unknown,
    /// The caller's ACLs do not allow it.
    Denied,
    Refused,
    Conflict,
    /// Later changes conflict with an undo.
    InTheWay,
    /// The cluster would now do something that the plan does not show.
    Outdated,
    Busy,
    Unreachable,
}

#[derive(Clone, Debug, thiserror::Error)]
#[error("{detail}")]
pub struct Error {
    pub kind: ErrorKind,
    /// What failed, and why.
    pub detail: String,
    /// What to do, if the kind does not say that.
    pub help: Option<&'static str>,
    pub more: Box<Details>,
}

#[derive(Clone, Debug, Default)]
pub struct Details {
    pub errors: Vec<Place>,
    /// Existing names that are similar to an unknown one.
    pub near: Vec<String>,
    pub conflicts: Vec<Conflict>,
    /// The same request would be accepted with force.
    pub needs_force: bool,
}

/// One invalid part of a request.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Place {
    /// A JSON pointer into the body, or the name of a parameter.
    pub at: String,
    pub detail: String,
    /// Existing names that are similar.
    pub near: Vec<String>,
}

/// Something that another administrator changed too.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Conflict {
    pub object: String,
    pub name: Option<String>,
    pub yours: Option<String>,
    pub theirs: Option<String>,
    pub was: Option<String>,
    pub text: String,
}

/// Up to five of the `known` names that resemble `name`, the most similar first.
pub fn near<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    base::spelling::near(name, known).into_iter().take(5).map(str::to_owned).collect()
}

impl Error {
    pub fn new(kind: ErrorKind, detail: impl Into<String>) -> Error {
        Error { kind, detail: detail.into(), help: None, more: Box::default() }
    }

    pub(crate) fn with_help(self, help: &'static str) -> Error {
        Error { help: Some(help), ..self }
    }

    /// The field at the JSON pointer `at` is invalid.
    pub(crate) fn invalid(at: impl Into<String>, detail: impl Into<String>) -> Error {
        Error::new(ErrorKind::Invalid, detail).at(at)
    }

    /// No `what` ("node", "resource") has this name. The error suggests similar `known` names.
    pub fn unknown<'a>(what: &str, name: &str, known: impl IntoIterator<Item = &'a str>) -> Error {
        let shown: String = name.chars().take(NAME_SHOWN_MAX).collect();
        let mut error = Error::new(ErrorKind::Unknown, format!("There is no {what} `{shown}`."));
        error.more.near = near(&shown, known);
        error
    }

    pub fn denied() -> Error {
        Error::new(ErrorKind::Denied, "Your access-control roles do not allow this change.")
            .with_help("Ask an administrator for write access to these objects.")
    }

    pub fn unreachable(rc: ResultCode) -> Error {
        Error::new(ErrorKind::Unreachable, format!("Cannot use the CIB manager: {rc}."))
    }

    /// Attributes the error to a field. An unknown name then is invalid input.
    pub(crate) fn at(mut self, at: impl Into<String>) -> Error {
        if self.kind == ErrorKind::Unknown {
            self.kind = ErrorKind::Invalid;
        }
        let near = std::mem::take(&mut self.more.near);
        self.more.errors.push(Place { at: at.into(), detail: self.detail.clone(), near });
        self
    }
}

impl From<Unreadable> for Error {
    fn from(job: Unreadable) -> Error {
        Error::new(ErrorKind::Refused, job.to_string()).with_help(Unreadable::HELP)
    }
}

//! How a request to the nodes has failed.

/// Each text says what failed, why, and what to do. The variant says what state the cluster is in.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, serde::Serialize, serde::Deserialize)]
pub enum Error {
    /// Nothing was changed, or the change was undone. The same request would fail again.
    #[error("{0}")]
    Refused(String),
    /// Nothing was changed. The request can succeed when a node or a daemon is back.
    #[error("{0}")]
    NotYet(String),
    /// The state of a node, or the result of the request, could not be determined.
    #[error("{0}")]
    Unknown(String),
    /// A part of the change is in effect.
    #[error("{0}")]
    PartlyDone(String),
}

impl Error {
    pub fn refused(why: impl ToString) -> Error {
        Error::Refused(why.to_string())
    }
}

/// For the checks and parsers that run before anything is changed.
impl From<String> for Error {
    fn from(why: String) -> Error {
        Error::Refused(why)
    }
}

impl From<&str> for Error {
    fn from(why: &str) -> Error {
        Error::refused(why)
    }
}

/// For callers that only print or forward the error.
impl From<Error> for String {
    fn from(error: Error) -> String {
        error.to_string()
    }
}

//! How a request to the nodes has failed.

/// Each text says what failed, why, and what to do. The variant says what the failed function has
/// changed, so the place that knows that must choose it: no other type converts to this one. A caller
/// that has already changed something passes the error through [`after_change`](Self::after_change).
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
    /// A part of the change is, or may be, in effect.
    #[error("{0}")]
    PartlyDone(String),
}

impl Error {
    /// For a check, a parser or a read that has failed before any change.
    pub fn refused(why: impl ToString) -> Error {
        Error::Refused(why.to_string())
    }

    /// For an action that has failed with an unknown effect, such as a call of `systemctl`.
    pub fn unknown(why: impl ToString) -> Error {
        Error::Unknown(why.to_string())
    }

    /// For a failure that follows a change.
    pub fn partly_done(why: impl ToString) -> Error {
        Error::PartlyDone(why.to_string())
    }

    /// The error of a later step, after an earlier one has changed something.
    #[must_use]
    pub fn after_change(self) -> Error {
        match self {
            Error::Refused(why) | Error::NotYet(why) => Error::PartlyDone(why),
            other => other,
        }
    }
}

/// For callers that only print or forward the error.
impl From<Error> for String {
    fn from(error: Error) -> String {
        error.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_a_change_no_error_claims_that_nothing_was_changed() {
        let all = [Error::Refused, Error::NotYet, Error::Unknown, Error::PartlyDone];
        let after = [Error::PartlyDone, Error::PartlyDone, Error::Unknown, Error::PartlyDone];
        assert_eq!(all.map(|it| it("why".into()).after_change()), after.map(|it| it("why".into())));
    }
}

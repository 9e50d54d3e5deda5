//! The messages and exit statuses of failed commands.

use ais::Error;
use base::CrmExit;

pub(crate) struct Failure {
    pub status: i32,
    pub message: String,
}

impl Failure {
    pub fn new(status: CrmExit, message: impl Into<String>) -> Failure {
        Failure { status: status.code(), message: message.into() }
    }

    pub fn usage(message: impl Into<String>) -> Failure {
        Failure::new(CrmExit::Usage, message)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        let (status, advice) = match error {
            Error::Library => {
                let text = "cannot reach quorate-ais on this node. Start it with `systemctl enable \
                            --now quorate-ais`";
                return Failure::new(CrmExit::Disconnect, text);
            }
            Error::Version => (CrmExit::Protocol, "Run `systemctl restart quorate-ais`"),
            Error::Access => (
                CrmExit::InsufficientPriv,
                "Members of haclient may use the services. Only root and hacluster may read the \
                 cluster's events, and no user may publish there",
            ),
            Error::TryAgain => (
                CrmExit::Quorum,
                "Use a node in the quorate partition. If this node is in it, a membership change \
                 has interrupted the request; repeat it",
            ),
            Error::Timeout => (
                CrmExit::Indeterminate,
                "The membership changed meanwhile; check whether the change was applied",
            ),
            Error::NoResources | Error::NoSpace => (CrmExit::Cantcreat, LIMITS),
            Error::TooBig | Error::NameTooLong | Error::InvalidParam => (CrmExit::Dataerr, LIMITS),
            _ => return Failure::new(CrmExit::Error, error.to_string()),
        };
        Failure::new(status, format!("{error}. {advice}"))
    }
}

const LIMITS: &str = "`man quorate-ais` lists the limits";

//! The messages and exit statuses of failed commands.

use ais::Error;
use base::CrmExit;

#[derive(Debug)]
pub(crate) struct Failure {
    pub status: i32,
    /// Empty for a silent exit.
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
            Error::Version => {
                let text = "this request needs a newer quorate-ais on this node or another. Update \
                            all nodes, then run `systemctl restart quorate-ais` on one after the other";
                return Failure::new(CrmExit::Protocol, text);
            }
            Error::Access => (
                CrmExit::InsufficientPriv,
                "Run the command as root or as a member of the group quorate-ais or haclient",
            ),
            Error::TryAgain => (
                CrmExit::Quorum,
                "Repeat the request on a node that has quorum; `corosync-quorumtool -s` shows \
                 whether this one has",
            ),
            Error::Timeout => (
                CrmExit::Indeterminate,
                "The membership changed during the request; check whether the request took effect \
                 before you repeat it",
            ),
            Error::NoResources | Error::NoSpace => (CrmExit::Cantcreat, LIMITS),
            Error::TooBig | Error::NameTooLong | Error::InvalidParam => (CrmExit::Dataerr, LIMITS),
            _ => return Failure::new(CrmExit::Error, error.to_string()),
        };
        Failure::new(status, format!("{error}. {advice}"))
    }
}

const LIMITS: &str = "`man quorate-ais` lists the limits";

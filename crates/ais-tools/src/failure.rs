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
                "Run the command as root or as a member of haclient. Only root and hacluster may \
                 follow the cluster's own events, and no user may publish to that channel",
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

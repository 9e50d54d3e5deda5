//! The errors of all services (`spec/ais.md` §1.3).

use std::fmt;

wire! {
    /// Why a request failed. The numbers are those of `SaAisErrorT`.
    #[derive(Copy)]
    pub enum Error {
        /// The connection to the daemon is lost.
        Library = 2,
        Version = 3,
        /// The program has not registered the callback that the request needs.
        Init = 4,
        /// A change that fails with this error may still have been applied.
        Timeout = 5,
        TryAgain = 6,
        InvalidParam = 7,
        NoMemory = 8,
        BadHandle = 9,
        Busy = 10,
        Access = 11,
        NotExist = 12,
        NameTooLong = 13,
        Exist = 14,
        NoSpace = 15,
        Interrupt = 16,
        /// One of the [limits](crate::limits) is reached.
        NoResources = 18,
        BadOperation = 20,
        FailedOperation = 21,
        QueueFull = 23,
        QueueNotAvailable = 24,
        BadFlags = 25,
        TooBig = 26,
        NoSections = 27,
    }
}

impl Error {
    /// Fails with this error if the condition is true.
    pub fn when(self, condition: bool) -> Result<(), Error> {
        if condition { Err(self) } else { Ok(()) }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Error::Library => "the connection to quorate-ais is lost",
            Error::Version => "quorate-ais uses another version of the protocol",
            Error::Init => "the callback is not registered",
            Error::Timeout => "the request timed out",
            Error::TryAgain => {
                "this node has no quorum, or a membership change interrupted the request"
            }
            Error::InvalidParam => "invalid argument",
            Error::NoMemory => "out of memory",
            Error::BadHandle => "invalid handle",
            Error::Busy => "in use by another client",
            Error::Access => "permission denied",
            Error::NotExist => "does not exist",
            Error::NameTooLong => "the name is longer than 256 bytes",
            Error::Exist => "exists already",
            Error::NoSpace => "the object is full",
            Error::Interrupt => "cancelled by another request",
            Error::NoResources => "a limit of the service is reached",
            Error::BadOperation => "not possible for this kind of object",
            Error::FailedOperation => "the component reported a failure",
            Error::QueueFull => "the queue is full",
            Error::QueueNotAvailable => "the group has no queue",
            Error::BadFlags => "invalid flags",
            Error::TooBig => "the data is too large",
            Error::NoSections => "no more sections",
        })
    }
}

impl std::error::Error for Error {}

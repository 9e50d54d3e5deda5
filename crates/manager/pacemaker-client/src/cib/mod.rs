//! Client of the CIB manager: query and change the document, follow its changes.
//!
//! [`Live`] performs operations synchronously ([`Live::call`]) or asynchronously ([`Live::send`],
//! whose result arrives as an [`Event`]). The manager may be on another host ([`remote`]). Clients
//! that need the whole document after each change should use [`Live::keep_copy`]. CIB files are
//! handled by the tools, not here.
//!
//! Source: `spec/pacemaker-ipc.md` §4.

pub mod calls;
mod copy;
pub mod kept;
mod live;
pub mod remote;
pub mod unit_log;

pub use ::cib::operation::{Op, call};
pub use calls::Event;
pub use live::Live;

use std::time::Duration;

use ::cib::ResultCode;
use xml::Element;

/// The timeout of a synchronous call; the same default as in upstream's library.
pub const CALL_TIMEOUT: Duration = Duration::from_secs(120);

/// A failed operation, with any data from the reply, such as the rejected document or the
/// conflicting objects.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
#[error("{rc}")]
pub struct Failure {
    /// The result code.
    pub rc: ResultCode,
    /// The answer's data.
    pub output: Option<Element>,
}

impl From<ResultCode> for Failure {
    fn from(rc: ResultCode) -> Failure {
        Failure { rc, output: None }
    }
}

/// The arguments of an operation.
#[derive(Debug, Clone, Default)]
pub struct Request<'a> {
    /// Section name, or XPath with [`call::XPATH`].
    pub section: Option<&'a str>,
    /// The operation's data.
    pub data: Option<Element>,
    /// Bits of [`call`].
    pub options: u32,
    /// The user whose permissions apply. Only root and hacluster may name another user.
    pub user: Option<&'a str>,
    /// The node that performs the operation.
    pub host: Option<&'a str>,
}

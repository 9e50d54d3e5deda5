//! The CIB document: the cluster's configuration and status as one versioned XML tree.
//!
//! [`request`] performs operations, using the tree edits in [`ops`]. [`diff`] creates patches and
//! [`patch`] applies them. Documents are ordered by [`version`], compared by [`digest`], validated
//! by [`schema`] and saved by [`store`]. There is no daemon or socket code here, so the daemon, the
//! tools and the tests all use the same functions.
//!
//! Source: `spec/cib.md`.

pub mod acl;
pub mod authors;
pub mod connections;
pub mod diff;
pub mod digest;
pub mod document;
pub mod feature_set;
pub mod fencing;
pub mod history;
pub mod invalid;
pub mod jobs;
pub mod journal;
pub mod merge;
pub mod operation;
pub mod ops;
pub mod patch;
pub mod presence;
pub mod rc;
pub mod request;
pub mod schema;
pub mod settings;
pub mod store;
pub mod task;
pub mod upgrade;
pub mod version;

pub use document::empty;
pub use feature_set::FeatureSet;
pub use operation::Op;
pub use rc::ResultCode;
pub use version::{CibVersion, FEATURE_SET, NEWEST_FEATURE_SET};

/// The former name of [`ResultCode`], kept for programs built on `pacemaker-client`.
pub type Rc = ResultCode;

//! Reconstructs what a cluster did from the files on its nodes or in a `crm_report` archive.
//!
//! [`records`] finds each node's scheduler inputs and logs, [`lines`] parses log lines,
//! [`transitions`] lists the transitions, and [`incident`] describes the last failure and the
//! recovery from it. [`timeline`] merges the nodes' journals of events.

pub mod archive;
pub mod incident;
pub mod lines;
pub mod logs;
pub mod peers;
pub mod records;
pub mod timeline;
pub mod times;
pub mod transitions;
pub mod unit_logs;

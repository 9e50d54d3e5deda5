//! What a cluster did: from what its nodes kept, or from a report of that.
//!
//! [`records`] is what there is: the scheduler's inputs and the logs of each node. [`lines`] reads the
//! logs, [`transitions`] finds what the cluster decided and when, [`incident`] tells what failed last
//! and what became of it.

pub mod archive;
pub mod incident;
pub mod lines;
pub mod logs;
pub mod peers;
pub mod records;
pub mod times;
pub mod transitions;

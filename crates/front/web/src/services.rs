//! The queries that the page and the API share. Each applies the caller's ACLs and masks secrets.
//! Changes go through [`plans`](crate::plans).

pub mod agents;
pub mod changes;
pub mod configuration;
pub mod incidents;
pub mod insight;
pub mod logs;
pub mod timeline;

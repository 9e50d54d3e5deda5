//! The journal of cluster events.

//! The integration tests. They are one executable, because each one takes time to link.
#![allow(clippy::unwrap_used, reason = "a test that cannot be set up fails")]

mod incident;
mod undo;

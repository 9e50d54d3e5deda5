//! The integration tests. They are one executable, because each one takes time to link.
#![allow(clippy::unwrap_used, reason = "a test that cannot be set up fails")]

mod common;
mod linear;
mod properties;
mod relaxng;
mod schema_cases;

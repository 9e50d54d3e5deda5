//! The integration tests. They are one executable, because each one takes time to link.
#![allow(clippy::unwrap_used, reason = "a test that cannot be set up fails")]

mod debian;
mod export_cases;
mod installed_schemas;
mod scheduler_cases;
mod scheduler_reference;
mod simulate_hostile;
mod two_cibs;

//! Differential tests against Debian's Pacemaker 2.1.5. Both implementations run the same, mostly
//! invalid, command lines on the same files. Exit status, output and resulting file must match.
//! Each intended difference has a reason here that must appear in the compatibility documentation.
//!
//! The tests need Debian's commands in `/usr/sbin` (or `QUORATE_DEBIAN`), so they run only on
//! request: `cargo test -p quorate --test debian -- --ignored`. `QUORATE_SHOW=1` also prints the
//! intended differences; `QUORATE_ROUNDS` makes the runs longer.

#![allow(clippy::unwrap_used)]

mod cibadmin;
mod engine;
mod side;
mod tools;

//! The configuration language of the crm shell (`primitive …`, `order …`).
//!
//! [`words`] splits a line, [`grammar`] parses *definitions* into CIB elements, [`session`] edits a
//! copy of the CIB, [`checks`] looks for mistakes, and [`show`] turns the CIB back into text.
//! [`embedded`] combines these steps for callers without a shell.
//!
//! Source: `spec/crmsh.md`.

pub mod as_xml;
pub mod checks;
pub mod embedded;
mod equivalence;
pub mod grammar;
pub mod ids;
mod installed;
mod note;
pub mod running;
pub mod secrets;
pub mod select;
pub mod session;
pub mod show;
mod spelling;
pub mod text;
pub mod words;

pub use installed::InstalledAgents;
pub use note::Note;

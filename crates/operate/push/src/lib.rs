//! The I/O of `quorate service push`. `plans::jobs::push` decides when each node does what.
//!
//! The command describes its files in a [`Manifest`], and sends it to each node service in
//! [`Request`]s. Each node answers with its [`Difference`], and then receives the contents that it
//! lacks. It keeps both in its [`Store`]. When the job says so, the node's worker [performs](perform)
//! a task with them.

mod attributes;
mod contents;
mod difference;
mod entry;
mod folder;
mod manifest;
pub mod protected;
mod request;
mod scan;
mod sealing;
mod store;
mod tasks;
#[cfg(test)]
mod tests;
mod verify;
mod write;

pub use contents::collect;
pub use difference::{Difference, Listed};
pub use manifest::{Manifest, Service};
pub use request::{Offer, Reply, Request, Upload, answer};
pub use sealing::Sealer;
pub use store::Store;
pub use tasks::{perform, restore_unchecked};
pub use verify::ready_command;

/// The error is a clause that names the file.
pub type Result<T> = std::result::Result<T, String>;

/// For `map_err`: says that `verb` has failed for `path`.
fn cannot<E: Into<std::io::Error>>(verb: &str, path: &std::path::Path) -> impl FnOnce(E) -> String {
    move |error| {
        format!("cannot {verb} {}: {}", path.display(), base::text::strerror(&error.into()))
    }
}

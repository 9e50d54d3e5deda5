//! When the witness's client votes, and when it gives its vote up. No I/O.
//!
//! The node service reads a [`DesiredState`] from the files, and [`AcceptedState`] decides when the
//! client follows a new one. The client runs one [`Session`] for each set of [`VoteSettings`]. `K` is
//! the type of the credentials.

mod desired_state;
mod session;
#[cfg(test)]
mod tests;

pub use desired_state::{AcceptedState, DesiredState, VoteSettings};
pub use session::{Input, Output, Session, Test};

/// corosync-qdevice uses the same name, so one cluster can have both clients.
pub const DEVICE_NAME: &str = "Qdevice";
/// The cmap key that exists while the engine has a quorum device.
pub const DEVICE_KEY: &str = "quorum.device.model";

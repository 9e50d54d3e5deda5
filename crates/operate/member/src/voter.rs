//! When the witness's client votes, and when it gives its vote up. No I/O.
//!
//! The node service reads a [`Duty`] from the files, and [`Orders`] selects those that the client
//! gets. The client runs one [`Session`] for each set of settings. `K` is the type of the
//! credentials.

mod duty;
mod session;
#[cfg(test)]
mod tests;

pub use duty::{Duty, Orders, Wanted};
pub use session::{Input, Output, Session, Test};

/// corosync-qdevice uses the same name, so one cluster can have both clients.
pub const DEVICE_NAME: &str = "Qdevice";
/// The cmap key that exists while the engine has a quorum device.
pub const DEVICE_KEY: &str = "quorum.device.model";

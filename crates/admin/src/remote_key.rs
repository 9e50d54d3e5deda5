//! The key with which this node connects to remote nodes.

use pacemaker_client::remote::key::{Key, KeyError};

/// Whether this node has one.
///
/// # Errors
/// It has none; the text says where it was looked for.
pub fn check() -> Result<(), KeyError> {
    Key::find(|name| std::env::var(name).ok()).map(|_| ())
}

//! Checks that this node has the Pacemaker Remote key, which it needs to connect to remote nodes.

use pacemaker_client::remote::key::{Key, KeyError};

/// If the key is missing, the error names the paths that were searched.
pub fn check() -> Result<(), KeyError> {
    Key::find(|name| std::env::var(name).ok()).map(|_| ())
}

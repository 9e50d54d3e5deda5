//! Installs and uninstalls Quorate. The executable contains the files to install.
//!
//! * [`contents`]: the list of files for a given [`prefix`]. Installations, packages and test hosts
//!   are all built from it.
//! * `libraries`: the AIS C libraries (`libSa*`), the only files that are not in the executable.
//! * [`files`]: writes those files under a root folder, records them, and removes them again.
//! * `settings`: creates the default files in `/etc` at a first installation, among them the
//!   [`remote_key`].
//! * [`machine`]: accounts, folders, systemd, and queries to the package manager.
//! * [`command`]: `quorate install` and `quorate uninstall`.

pub mod contents;
pub mod files;
pub mod machine;
pub mod prefix;
pub mod remote_key;

mod command;
mod folders;
mod libraries;
mod program;
mod settings;

use std::path::Path;
use std::sync::OnceLock;

use base::Applet;

pub use contents::{Content, Entry, Hooks, contents};
pub use prefix::Prefix;

/// The commands of this crate.
pub fn applets() -> Vec<Applet> {
    vec![
        Applet { name: "install", dir: "", run: command::install },
        Applet { name: "uninstall", dir: "", run: command::uninstall },
    ]
}

static HOOKS: OnceLock<Hooks> = OnceLock::new();

/// The executable calls this once at start-up.
pub fn register(hooks: Hooks) {
    // Repeated calls pass the same hooks.
    let _ = HOOKS.set(hooks);
}

/// Lists all files of an installation. Empty before [`register`] is called.
pub fn all_entries(prefix: &Prefix) -> Vec<Entry> {
    HOOKS.get().map(|hooks| contents(prefix, hooks)).unwrap_or_default()
}

fn can_join() -> Result<Option<String>, String> {
    HOOKS.get().map_or(Ok(None), |hooks| (hooks.can_join)())
}

/// Installs the running executable and all files under `root`, with the prefix `/usr`.
pub fn lay_out(root: &Path) -> std::io::Result<()> {
    let prefix = Prefix::default();
    let entries = [all_entries(&prefix), libraries::entries(root, &prefix)?].concat();
    let settings = settings::Selection::new(root, &prefix, &entries, None, &[])?;
    files::put(root, &prefix, &entries, &program::source()?)?;
    settings.create(root, &entries).map(drop)
}

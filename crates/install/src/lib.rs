//! Getting Quorate onto a machine and off it again, with nothing but the executable.
//!
//! * [`contents`]: what lies where, for any [`prefix`]: the one list that installing, packages and
//!   the lab's hosts are made from.
//! * [`place`]: writes that list below a root, and remembers what it wrote; takes it away again.
//! * [`machine`]: what a machine needs beside files: accounts, folders, systemd, and whose files
//!   would be replaced.
//! * [`command`]: `quorate install` and `quorate uninstall`.

pub mod contents;
pub mod files;
pub mod machine;
pub mod prefix;

mod command;
mod folders;

use std::path::Path;
use std::sync::OnceLock;

use base::Applet;

pub use contents::{Carried, Content, Entry, contents};
pub use prefix::Prefix;

/// The commands of this crate.
pub fn applets() -> Vec<Applet> {
    vec![
        Applet { name: "install", dir: "", run: command::install },
        Applet { name: "uninstall", dir: "", run: command::uninstall },
    ]
}

static HOOKS: OnceLock<Carried> = OnceLock::new();

/// Told by the executable when it starts: what else it carries.
pub fn know(hooks: Carried) {
    // It is the same each time.
    let _ = HOOKS.set(hooks);
}

/// All that an installation consists of.
pub fn all_entries(prefix: &Prefix) -> Vec<Entry> {
    HOOKS.get().map(|hooks| contents(prefix, hooks)).unwrap_or_default()
}

/// Whether this machine, as a node of its cluster, can run this version.
fn can_join() -> Result<Option<String>, String> {
    HOOKS.get().map_or(Ok(None), |hooks| (hooks.can_join)())
}

/// Lays out a tree for `/usr` in an empty folder, the executable being this one.
pub fn lay_out(root: &Path) -> std::io::Result<()> {
    let prefix = Prefix::default();
    files::put(root, &prefix, &all_entries(&prefix), Path::new("/proc/self/exe")).map(drop)
}

//! Installs and uninstalls Quorate. The executable contains the files to install.
//!
//! * [`contents`]: the list of files for a given [`prefix`]. Installations, packages and test hosts
//!   are all built from it.
//! * `extras`: the files that are not in the executable: the C libraries and `quorate-dev`.
//! * [`files`]: writes those files under a root folder, records them, and removes them again.
//! * `settings`: creates the default files in `/etc` at a first installation, among them the
//!   [`remote_key`].
//! * `stand_ins`: the files that pcs expects from the package `corosync-qdevice`.
//! * [`machine`]: accounts, folders, systemd, and queries to the package manager.
//! * [`command`]: `quorate install` and `quorate uninstall`.

pub mod contents;
pub mod files;
pub mod machine;
pub mod prefix;
pub mod remote_key;

mod command;
mod extras;
mod folders;
mod program;
mod settings;
mod stand_ins;

pub use command::{RPM_AGENT, commands, install, uninstall};
pub use contents::{Content, Entry, Product, contents};
pub use extras::DEV_PROGRAM;
pub use prefix::Prefix;

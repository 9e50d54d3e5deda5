//! The `corosync-*` commands: clients of the engine, with upstream's options, output and exit
//! statuses.
//!
//! Each is a module with a `run` function, and [`getopt`] parses the command lines. They work with
//! our engine and with any Corosync 3.
//!
//! Source: `spec/corosync-conf-and-tools.md` §6.

mod blackbox;
pub mod cfgtool;
pub mod cmap_text;
mod cmapctl;
mod cpgtool;
pub mod getopt;
mod keygen;
mod qdevice_tool;
mod quorumtool;
mod votes;
mod xmlproc;

use base::Applet;
use std::io::Write;

/// The commands of this crate, except [`cfgtool`], which needs a check from a higher crate.
pub fn applets() -> Vec<Applet> {
    let sbin = |name, run| Applet { name, dir: "sbin", run };
    vec![
        sbin("corosync-cmapctl", cmapctl::run),
        sbin("corosync-cpgtool", cpgtool::run),
        sbin("corosync-keygen", keygen::run),
        sbin("corosync-quorumtool", quorumtool::run),
        Applet { name: "corosync-blackbox", dir: "bin", run: blackbox::run },
        Applet { name: "corosync-xmlproc", dir: "bin", run: xmlproc::run },
        // Its path belongs to the package corosync-qdevice; see `install::stand_ins`.
        Applet { name: qdevice_tool::NAME, dir: "", run: qdevice_tool::run },
    ]
}

/// Writes to stdout. Ignores a closed pipe (`| head`), and exits after any other error.
pub fn print_out(text: &str) {
    let mut stdout = std::io::stdout().lock();
    if let Err(error) = stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush())
        && error.kind() != std::io::ErrorKind::BrokenPipe
    {
        print_error(format_args!("could not write output: {error}; the output is incomplete"));
        std::process::exit(1);
    }
}

/// Writes a line to stderr.
pub fn print_error(text: impl std::fmt::Display) {
    let _ = writeln!(std::io::stderr().lock(), "{text}");
}

/// Parses a positive decimal number. As upstream, trailing characters are rejected.
fn positive(word: &str) -> Option<u32> {
    word.parse().ok().filter(|number| *number > 0)
}

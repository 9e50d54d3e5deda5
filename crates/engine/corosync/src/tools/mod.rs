//! The `corosync-*` commands: clients of the engine, with upstream's options, output and exit
//! statuses.
//!
//! Each is a module with a `run` function, and [`getopt`] parses the command lines. They work with
//! our engine and with any Corosync 3. `bare-ring`, `cpg-load` and `ipc-storm` are our own test
//! tools and run only as `quorate NAME`.
//!
//! Source: `spec/corosync-conf-and-tools.md` §6.

mod bare_ring;
mod blackbox;
mod cfgtool;
pub mod cmap_text;
mod cmapctl;
mod cpg_load;
mod cpgtool;
mod getopt;
mod ipc_storm;
mod keygen;
mod notifyd;
mod quorumtool;
mod votes;
mod vqsim;
mod xmlproc;

use base::Applet;
use std::io::Write;

/// The commands of this module.
pub fn applets() -> Vec<Applet> {
    let sbin = |name, run| Applet { name, dir: "sbin", run };
    vec![
        sbin("corosync-cfgtool", cfgtool::run),
        sbin("corosync-cmapctl", cmapctl::run),
        sbin("corosync-cpgtool", cpgtool::run),
        sbin("corosync-keygen", keygen::run),
        sbin("corosync-notifyd", notifyd::run),
        sbin("corosync-quorumtool", quorumtool::run),
        Applet { name: "corosync-blackbox", dir: "bin", run: blackbox::run },
        Applet { name: "corosync-vqsim", dir: "bin", run: vqsim::run },
        Applet { name: "corosync-xmlproc", dir: "bin", run: xmlproc::run },
        Applet { name: "bare-ring", dir: "", run: bare_ring::run },
        Applet { name: "cpg-load", dir: "", run: cpg_load::run },
        Applet { name: "ipc-storm", dir: "", run: ipc_storm::run },
    ]
}

/// Writes to stdout. Ignores a closed pipe (`| head`), and exits after any other error.
fn print_out(text: &str) {
    let mut stdout = std::io::stdout().lock();
    if let Err(error) = stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush())
        && error.kind() != std::io::ErrorKind::BrokenPipe
    {
        print_error(format_args!("could not write output: {error}; the output is incomplete"));
        std::process::exit(1);
    }
}

fn print_error(text: impl std::fmt::Display) {
    let _ = writeln!(std::io::stderr().lock(), "{text}");
}

/// Parses a positive decimal number. As upstream, trailing characters are rejected.
fn positive(word: &str) -> Option<u32> {
    word.parse().ok().filter(|number| *number > 0)
}

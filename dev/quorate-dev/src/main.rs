//! `quorate-dev`: the scenarios, the simulator and the benchmarks. They are not part of `quorate`,
//! which runs this executable for `quorate acceptance`, `quorate sim` and `quorate bench`.
//!
//! It is a second binary of the package `quorate`, so that `cargo install` installs both. Its
//! dependencies are in that package's feature `dev`.

mod acceptance;
mod bench;
mod gray;
mod helpers;
mod shown;

use std::io;
use std::path::Path;
use std::process::exit;

use base::{Applet, CrmExit};
use helpers::{bare_ring, cpg_load, ipc_storm, ssh, systemd, talk};
use lab::control::Ended;

const USAGE: &str = "\
Usage: quorate-dev COMMAND [ARGUMENTS]
       quorate-dev COMMAND --help

  acceptance  run the acceptance tests
  sim         simulate rings and clusters with random faults, reproducible by seed
  bench       run benchmarks
";

fn applets() -> Vec<Applet> {
    let own = [
        ("acceptance", acceptance::command::main as fn(&[String]) -> i32),
        ("bench", bench::command::main),
        ("bare-ring", bare_ring::run),
        ("cpg-load", cpg_load::run),
        ("ipc-storm", ipc_storm::run),
        ("lab-director", |args| lab::control::director(args, direct)),
        ("lab-scp", ssh::scp),
        ("lab-services", bench::services::measure),
        ("lab-shown", shown::main),
        ("lab-ssh", ssh::ssh),
        ("lab-sshd", ssh::server),
        ("lab-systemd", systemd::main),
        ("lab-talk", talk::main),
        ("lab-twin", acceptance::random_faults::twin::on_machines),
    ];
    let own = own.map(|(name, run)| Applet { name, dir: "", run });
    [&own[..], &lab::steps(), &sim::applets()].concat()
}

fn direct(what: &str, tree: &Path, args: &[String]) -> io::Result<Ended> {
    let task = if what == "bench" { bench::command::direct } else { acceptance::run };
    Ok(if task(tree, args)? { Ended::Passed } else { Ended::Failed })
}

/// The words that the shell completes after a command.
fn candidates(command: &str) -> Vec<String> {
    match command {
        "acceptance" => acceptance::command::candidates(),
        "sim" => sim::candidates(),
        _ => Vec::new(),
    }
}

fn main() {
    tools::output::exit_on_write_errors();
    let args: Vec<String> =
        std::env::args_os().skip(1).map(|arg| arg.to_string_lossy().into_owned()).collect();
    let name = args.first().map_or("--help", String::as_str);
    if let Some(applet) = applets().iter().find(|applet| applet.name == name) {
        let status = (applet.run)(&args);
        base::log::flush();
        exit(status);
    }
    match name {
        "--help" | "-h" | "help" => print!("{USAGE}"),
        "--complete" => {
            args[1..].iter().flat_map(|it| candidates(it)).for_each(|it| println!("{it}"))
        }
        "--version" | "-V" => println!("Quorate {}", env!("CARGO_PKG_VERSION")),
        _ => {
            eprintln!("quorate-dev: no command `{name}`; `quorate-dev --help` lists the commands");
            exit(CrmExit::Usage.code());
        }
    }
}

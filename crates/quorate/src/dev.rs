//! The commands that run the second executable, `quorate-dev`.

use std::io::ErrorKind;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;

use base::{Applet, CrmExit};

pub fn applets() -> Vec<Applet> {
    let names = ["acceptance", "bench", "sim", "bare-ring", "cpg-load", "ipc-storm"];
    names.map(|name| Applet { name, dir: "", run }).to_vec()
}

/// `quorate-dev` parses their arguments itself.
pub fn commands() -> Vec<cli::Command> {
    let all = [
        ("acceptance", "run the acceptance tests"),
        ("sim", "simulate rings and clusters with random faults, reproducible by seed"),
        ("bench", "run benchmarks"),
    ];
    let note = "It needs the executable quorate-dev, whose --help lists the arguments.";
    all.map(|(name, about)| {
        cli::command(name, about).before_help(note).arg(cli::operands("ARGUMENT", ""))
    })
    .to_vec()
}

pub fn program() -> PathBuf {
    base::program::path().with_file_name(install::DEV_PROGRAM)
}

fn run(args: &[String]) -> i32 {
    let program = program();
    let error = Command::new(&program).args(args).exec();
    let (name, program) = (&args[0], program.display());
    if error.kind() == ErrorKind::NotFound {
        eprintln!(
            "quorate {name}: this command needs {program}, which is missing. Install the package \
             quorate-tests, or build both executables with `make`."
        );
    } else {
        eprintln!("quorate {name}: cannot run {program}: {error}");
    }
    CrmExit::NotInstalled.code()
}

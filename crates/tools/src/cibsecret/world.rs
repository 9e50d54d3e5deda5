//! What the tool does outside of itself: other programs, and what it says. Tests have another.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use admin::cluster::Cluster;
use admin::nodes;
use admin::params::{self, Parameter};
use admin::progress::Progress;
use admin::source::{CibLocation, OpenMode, PATIENCE};
use base::CrmExit;
use pacemaker_client::client::ClientError;
use pacemaker_client::controld::Controld;

const TOOL: &str = "cibsecret";

/// Everything outside.
pub(super) trait World {
    /// Whether a program of this name can be run.
    fn has(&self, program: &str) -> bool;
    /// Whether this node's controller runs.
    fn is_controller_running(&self) -> bool;
    /// This node's name.
    fn local_name(&mut self) -> Result<String, String>;
    /// The names of all nodes; `None` when the cluster does not tell.
    fn nodes(&mut self) -> Option<Vec<String>>;
    /// A parameter's value in the CIB, if it has one; the reason, if there is no such resource.
    fn value(&mut self, resource: &str, parameter: &str) -> Result<Option<String>, String>;
    /// Sets a parameter in the CIB, or removes it, and says so.
    fn change(
        &mut self,
        resource: &str,
        parameter: &str,
        value: Option<&str>,
    ) -> Result<(), CrmExit>;
    /// Runs another program and returns its standard output.
    fn probe(&mut self, words: &[&str]) -> String;
    /// Which of these hosts answer `ping`.
    fn pinged(&mut self, hosts: &[String]) -> Vec<String>;
    /// Runs another program that talks to the user itself; its exit status.
    fn command(&mut self, words: &[&str]) -> i32;
    /// Says a line.
    fn say(&mut self, text: &str);
    /// Says a line that is no answer.
    fn remark(&mut self, text: &str);
    /// Says a line to the administrator's standard error.
    fn print_error(&mut self, text: &str);
    /// No remarks from now on.
    fn set_quiet(&mut self);
    /// Show what is run on other nodes.
    fn set_verbose(&mut self);
}

impl dyn World + '_ {
    pub(super) fn error(&mut self, text: &str) {
        self.say(&format!("ERROR: {text}"));
    }

    pub(super) fn warn(&mut self, text: &str) {
        self.say(&format!("WARNING: {text}"));
    }

    pub(super) fn info(&mut self, text: &str) {
        self.remark(&format!("INFO: {text}"));
    }
}

/// The machine.
pub(super) struct Real {
    location: CibLocation,
    quiet: bool,
    verbose: bool,
}

impl Real {
    pub(super) fn new(location: CibLocation) -> Real {
        Real { location, quiet: false, verbose: false }
    }
}

/// A program of `PATH`.
fn find(program: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    let is_program = |path: &Path| {
        use std::os::unix::fs::PermissionsExt;
        path.metadata().is_ok_and(|meta| meta.is_file() && meta.permissions().mode() & 0o111 != 0)
    };
    std::env::split_paths(&path).map(|dir| dir.join(program)).find(|path| is_program(path))
}

fn other(words: &[&str]) -> Command {
    let mut command = Command::new(words.first().copied().unwrap_or_default());
    command.args(words.iter().skip(1));
    command
}

impl World for Real {
    fn has(&self, program: &str) -> bool {
        find(program).is_some()
    }

    fn is_controller_running(&self) -> bool {
        // One that refuses this user runs.
        use std::io::ErrorKind::{ConnectionRefused, NotFound};
        match Controld::connect_patiently(TOOL, PATIENCE) {
            Err(ClientError::Io(error)) => !matches!(error.kind(), NotFound | ConnectionRefused),
            _ => true,
        }
    }

    fn local_name(&mut self) -> Result<String, String> {
        nodes::local_name().map_err(|rc| rc.to_string())
    }

    fn nodes(&mut self) -> Option<Vec<String>> {
        let document = self
            .location
            .open(TOOL, OpenMode::ReadOnly)
            .and_then(|mut source| source.document())
            .ok()?;
        Some(nodes::all(&document).into_iter().map(|node| node.name).collect())
    }

    fn value(&mut self, resource: &str, parameter: &str) -> Result<Option<String>, String> {
        let wanted = Parameter { resource, name: parameter, ..Parameter::default() };
        let cluster = Cluster::open(&self.location, TOOL).map_err(|trouble| trouble.to_string())?;
        params::get(&cluster, &wanted).map_err(|trouble| trouble.to_string())
    }

    fn change(
        &mut self,
        resource: &str,
        parameter: &str,
        value: Option<&str>,
    ) -> Result<(), CrmExit> {
        let cluster = Cluster::open(&self.location, TOOL);
        let wanted = Parameter { resource, name: parameter, ..Parameter::default() };
        let mut say = |told: Progress| self.remark(&told.to_string());
        let done = cluster.and_then(|mut cluster| match value {
            Some(value) => params::set(&mut cluster, &wanted, value, &mut say),
            None => params::delete(&mut cluster, &wanted, &mut say),
        });
        done.map_err(|trouble| {
            self.print_error(&trouble.to_string());
            trouble.exit()
        })
    }

    fn probe(&mut self, words: &[&str]) -> String {
        let output = other(words).stdin(Stdio::null()).output();
        output.map_or_else(|_| String::new(), |said| String::from_utf8_lossy(&said.stdout).into())
    }

    fn pinged(&mut self, hosts: &[String]) -> Vec<String> {
        // All at once: a host that is off costs its time but once.
        let ping = |host: &String| {
            let mut command = Command::new("ping");
            command.args(["-c", "2", "-q", host]).stdin(Stdio::null());
            command.stdout(Stdio::null()).stderr(Stdio::null()).spawn()
        };
        let children: Vec<_> = hosts.iter().map(|host| (host, ping(host))).collect();
        let mut alive = Vec::new();
        for (host, child) in children {
            if child.and_then(|mut child| child.wait()).is_ok_and(|status| status.success()) {
                alive.push(host.clone());
            }
        }
        alive
    }

    fn command(&mut self, words: &[&str]) -> i32 {
        if self.verbose {
            crate::output::print_error(&format!("+ {}", words.join(" ")));
        }
        run(other(words).stdin(Stdio::null()))
    }

    fn say(&mut self, text: &str) {
        crate::output::print_best_effort(&format!("{text}\n"));
    }

    fn remark(&mut self, text: &str) {
        if !self.quiet {
            self.say(text);
        }
    }

    fn print_error(&mut self, text: &str) {
        crate::output::print_error(&format!("cibsecret: {text}"));
    }

    fn set_quiet(&mut self) {
        self.quiet = true;
    }

    fn set_verbose(&mut self) {
        self.verbose = true;
    }
}

/// Runs a program to its end; its exit status, that of shells where it has none.
fn run(command: &mut Command) -> i32 {
    // What was said before must come before what the program says.
    drop(std::io::stdout().flush());
    match command.status() {
        Ok(status) => status.code().unwrap_or(255),
        Err(error) => {
            crate::output::print_error(&format!(
                "cibsecret: {}: {error}",
                command.get_program().to_string_lossy()
            ));
            127
        }
    }
}

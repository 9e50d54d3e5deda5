//! Access to the cluster, external programs and the terminal, behind a trait so that tests can
//! replace it.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use admin::cluster::Cluster;
use admin::nodes;
use admin::params::{self, Parameter};
use admin::progress::Progress;
use admin::source::{CibLocation, OpenMode, STARTUP_TIMEOUT};
use admin::ssh::{self, Streams};
use base::CrmExit;
use pacemaker_client::client::ClientError;
use pacemaker_client::controld::Controld;
use programs::Program;

const TOOL: &str = "cibsecret";
const PING_TIMEOUT: Duration = Duration::from_secs(600);

pub(super) trait System {
    /// Whether the program is installed.
    fn has(&self, program: &str) -> bool;
    fn is_controller_running(&self) -> bool;
    fn local_name(&mut self) -> Result<String, String>;
    /// The names of all nodes, or `None` if the CIB cannot be read.
    fn nodes(&mut self) -> Option<Vec<String>>;
    /// A parameter's value in the CIB, if set. Fails if the resource does not exist.
    fn value(&mut self, resource: &str, parameter: &str) -> Result<Option<String>, String>;
    /// Sets or deletes a parameter in the CIB, and prints the result.
    fn change(
        &mut self,
        resource: &str,
        parameter: &str,
        value: Option<&str>,
    ) -> Result<(), CrmExit>;
    /// Runs a program and returns its stdout.
    fn capture_output(&mut self, words: &[&str]) -> String;
    /// Which of these hosts answer `ping`.
    fn reachable(&mut self, hosts: &[String]) -> Vec<String>;
    /// Runs a program on the user's terminal and returns its exit status.
    fn command(&mut self, words: &[&str]) -> i32;
    /// Prints a line to stdout.
    fn print(&mut self, text: &str);
    /// Prints a line unless `--quiet` was given.
    fn print_info(&mut self, text: &str);
    /// Prints a line to stderr.
    fn print_error(&mut self, text: &str);
    fn set_quiet(&mut self);
    /// Enables printing of the commands run on other nodes.
    fn set_verbose(&mut self);
}

impl dyn System + '_ {
    /// Unlike [`System::print_error`], this prints to stdout.
    pub(super) fn error(&mut self, text: &str) {
        self.print(&format!("ERROR: {text}"));
    }

    pub(super) fn warn(&mut self, text: &str) {
        self.print(&format!("WARNING: {text}"));
    }

    pub(super) fn info(&mut self, text: &str) {
        self.print_info(&format!("INFO: {text}"));
    }
}

pub(super) struct RealSystem {
    location: CibLocation,
    quiet: bool,
    verbose: bool,
}

impl RealSystem {
    pub(super) fn new(location: CibLocation) -> RealSystem {
        RealSystem { location, quiet: false, verbose: false }
    }
}

/// Searches `PATH` for a program.
fn find(program: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    let is_program = |path: &Path| {
        use std::os::unix::fs::PermissionsExt;
        path.metadata().is_ok_and(|meta| meta.is_file() && meta.permissions().mode() & 0o111 != 0)
    };
    std::env::split_paths(&path).map(|dir| dir.join(program)).find(|path| is_program(path))
}

impl System for RealSystem {
    fn has(&self, program: &str) -> bool {
        find(program).is_some()
    }

    fn is_controller_running(&self) -> bool {
        // A controller that rejects this user is still running.
        use std::io::ErrorKind::{ConnectionRefused, NotFound};
        match Controld::connect_patiently(TOOL, STARTUP_TIMEOUT) {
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
        let cluster = Cluster::open(&self.location, TOOL).map_err(|error| error.to_string())?;
        params::get(&cluster, &wanted).map_err(|error| error.to_string())
    }

    fn change(
        &mut self,
        resource: &str,
        parameter: &str,
        value: Option<&str>,
    ) -> Result<(), CrmExit> {
        let cluster = Cluster::open(&self.location, TOOL);
        let wanted = Parameter { resource, name: parameter, ..Parameter::default() };
        let mut print = |progress: Progress| self.print_info(&progress.to_string());
        let done = cluster.and_then(|mut cluster| match value {
            Some(value) => params::set(&mut cluster, &wanted, value, &mut print),
            None => params::delete(&mut cluster, &wanted, &mut print),
        });
        done.map_err(|error| {
            self.print_error(&error.to_string());
            error.exit()
        })
    }

    fn capture_output(&mut self, words: &[&str]) -> String {
        let Some((program, args)) = words.split_first() else { return String::new() };
        let output = Program::new(program).args(args).output(PING_TIMEOUT);
        output
            .map_or_else(|_| String::new(), |output| String::from_utf8_lossy(&output.stdout).into())
    }

    fn reachable(&mut self, hosts: &[String]) -> Vec<String> {
        // Ping in parallel, so that the timeouts of unreachable hosts do not add up.
        let ping =
            |host: &str| Program::new("ping").args(["-c", "2", "-q", host]).text(PING_TIMEOUT);
        let answers = ssh::on_each(hosts, ping).into_iter();
        answers.filter(|(_, answer)| answer.is_ok()).map(|(host, _)| host.to_owned()).collect()
    }

    fn command(&mut self, words: &[&str]) -> i32 {
        if self.verbose {
            crate::output::print_error(&format!("+ {}", words.join(" ")));
        }
        run(words)
    }

    fn print(&mut self, text: &str) {
        crate::output::print_best_effort(&format!("{text}\n"));
    }

    fn print_info(&mut self, text: &str) {
        if !self.quiet {
            self.print(text);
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

/// Runs a program and returns its exit status: 255 if a signal killed it, 127 if it could not
/// start.
fn run(words: &[&str]) -> i32 {
    // Our output must appear before the program's.
    drop(std::io::stdout().flush());
    match ssh::run(words, Streams::Shown) {
        Ok(output) => output.status.code().unwrap_or(255),
        Err(error) => {
            crate::output::print_error(&format!("cibsecret: {}: {}", error.program, error.cause));
            127
        }
    }
}

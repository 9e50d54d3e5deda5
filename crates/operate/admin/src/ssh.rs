//! Runs the commands that reach another host, such as `ssh` and `scp`.

use std::fs::File;
use std::process::{Output, Stdio};
use std::time::Duration;

use programs::Program;

/// A remote command may be the user's own, or wait until a node's services have stopped.
pub const TIMEOUT: Duration = Duration::from_secs(7 * 24 * 3600);

/// Exit status of `ssh` when the connection fails.
pub const UNREACHABLE: i32 = 255;

/// A program, and the options before the host.
#[derive(Clone, Debug)]
pub struct Ssh {
    pub program: String,
    pub options: Vec<String>,
}

impl Ssh {
    /// `ssh` that accepts new host keys and rejects changed ones. It must not prompt if several
    /// hosts are contacted in parallel.
    pub fn new(may_prompt: bool) -> Ssh {
        let batch = if may_prompt { "BatchMode=no" } else { "BatchMode=yes" };
        Ssh::with_settings(&[batch, "StrictHostKeyChecking=accept-new", "ConnectTimeout=10"])
    }

    /// `ssh` with these settings of ssh_config(5).
    pub fn with_settings(settings: &[&str]) -> Ssh {
        let options = settings.iter().flat_map(|setting| ["-o", setting]).map(str::to_owned);
        Ssh { program: "ssh".into(), options: options.collect() }
    }

    /// The program and arguments that run a command on `host`. Its shell splits the command again.
    pub fn run_words<'a>(&'a self, host: &'a str, command: &[&'a str]) -> Vec<&'a str> {
        let options = self.options.iter().map(String::as_str);
        let head = [self.program.as_str()].into_iter().chain(options).chain([host, "--"]);
        head.chain(command.iter().copied()).collect()
    }

    /// The program and arguments that copy files to `target`, which is `HOST:FOLDER`.
    pub fn copy_words<'a>(
        &'a self,
        flags: &'a str,
        files: &[&'a str],
        target: &'a str,
    ) -> Vec<&'a str> {
        let head = ["scp", flags].into_iter().chain(self.options.iter().map(String::as_str));
        head.chain(files.iter().copied()).chain([target]).collect()
    }

    /// Runs a shell line on `host`.
    pub fn run(
        &self,
        host: &str,
        line: &str,
        streams: Streams<'_>,
    ) -> Result<Output, programs::Error> {
        run(&self.run_words(host, &[line]), streams)
    }

    /// Copies a file or folder to `target`, which is `HOST:FOLDER`.
    pub fn copy(&self, file: &str, target: &str) -> Result<Output, programs::Error> {
        run(&self.copy_words("-qr", &[file], target), Streams::Captured)
    }
}

/// Where the input and output of a remote command go.
#[derive(Debug)]
pub enum Streams<'a> {
    Captured,
    /// Like `Captured`, with this input.
    Fed(&'a [u8]),
    /// The command prints where this process prints.
    Shown,
    /// Like `Shown`, but the standard output goes to this file.
    Saved(File),
}

/// Runs a remote shell or copy program, given with its arguments.
pub fn run(words: &[&str], streams: Streams<'_>) -> Result<Output, programs::Error> {
    let program = Program::new(words.first().unwrap_or(&"")).args(words.iter().skip(1));
    let program = match streams {
        Streams::Captured => program,
        Streams::Fed(input) => program.input(input),
        Streams::Shown => program.stdout(Stdio::inherit()).stderr(Stdio::inherit()),
        Streams::Saved(file) => program.stdout(file).stderr(Stdio::inherit()),
    };
    program.output(TIMEOUT)
}

/// Runs `work` for all nodes in parallel. The results are in the order of `nodes`.
pub fn on_each<T: Send>(nodes: &[String], work: impl Fn(&str) -> T + Sync) -> Vec<(&str, T)> {
    std::thread::scope(|scope| {
        let work = &work;
        let started: Vec<_> =
            nodes.iter().map(|node| (node.as_str(), scope.spawn(move || work(node)))).collect();
        started
            .into_iter()
            .map(|(node, thread)| {
                (node, thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
            })
            .collect()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_keep_the_order_of_the_nodes() {
        let nodes = ["b".to_owned(), "a".to_owned()];
        assert_eq!(on_each(&nodes, str::to_uppercase), [("b", "B".into()), ("a", "A".to_owned())]);
    }

    #[test]
    fn options_come_before_the_host() {
        let ssh = Ssh::with_settings(&["A=b"]);
        assert_eq!(
            ssh.run_words("n2", &["ls", "-l"]),
            ["ssh", "-o", "A=b", "n2", "--", "ls", "-l"]
        );
        assert_eq!(ssh.copy_words("-p", &["f"], "n2:/"), ["scp", "-p", "-o", "A=b", "f", "n2:/"]);
    }
}

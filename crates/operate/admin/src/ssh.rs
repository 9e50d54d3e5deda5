//! Builds the commands that reach another host with `ssh` and `scp`.

use std::process::Command;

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

    /// The process that runs a shell line on `host`.
    pub fn run(&self, host: &str, line: &str) -> Command {
        process(&self.run_words(host, &[line]))
    }

    /// The process that copies a file or folder to `target`, which is `HOST:FOLDER`.
    pub fn copy(&self, file: &str, target: &str) -> Command {
        process(&self.copy_words("-qr", &[file], target))
    }
}

fn process(words: &[&str]) -> Command {
    let mut command = Command::new(words[0]);
    command.args(&words[1..]);
    command
}

#[cfg(test)]
mod tests {
    use super::*;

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

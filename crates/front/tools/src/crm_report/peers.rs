//! Collects data from other nodes by running `crm_report` there. Each node masks its own data
//! before sending the archive, so secrets never leave it.

use std::io::{self, Seek as _};
use std::path::Path;

use admin::history::archive;
use admin::ssh::{Ssh, Streams};

/// How to run commands on other nodes.
pub(super) struct RemoteShell<'a> {
    /// The command with its options; `ssh -T` by default.
    pub(super) shell: &'a str,
    /// Additional options from `--ssh-options`.
    pub(super) options: &'a [String],
    pub(super) user: &'a str,
}

/// The `crm_report` command line with the arguments `words`, quoted for the remote shell.
fn line(words: &[String]) -> String {
    let words: Vec<String> = words.iter().map(|word| base::text::shell_word(word)).collect();
    // A non-login shell may not have the sbin directories in its PATH.
    format!("PATH=$PATH:/usr/sbin:/sbin crm_report {}", words.join(" "))
}

impl RemoteShell<'_> {
    fn ssh(&self) -> Option<Ssh> {
        let options = self.options.iter().flat_map(|text| text.split_whitespace());
        let mut words = self.shell.split_whitespace();
        let program = words.next()?.to_owned();
        let options = words.chain(options).chain(["-l", self.user]);
        Some(Ssh { program, options: options.map(str::to_owned).collect() })
    }
}

/// Fetches a node's data into `dest`. The error is a message for the user.
pub(super) fn fetch(
    remote: &RemoteShell<'_>,
    node: &str,
    words: &[String],
    dest: &Path,
) -> Result<(), String> {
    if node.starts_with('-') || node.contains('/') || matches!(node, "." | "..") {
        return Err("invalid node name".into());
    }
    let ssh = remote.ssh().ok_or("the remote shell command (-e) is empty")?;
    let unsaved = |error: io::Error| format!("cannot write to {}: {error}", dest.display());
    let mut received = tempfile::tempfile_in(dest).map_err(unsaved)?;
    let streams = Streams::Saved(received.try_clone().map_err(unsaved)?);
    let output = ssh
        .run(node, &line(words), streams)
        .map_err(|error| format!("cannot run the remote shell {}: {}", ssh.program, error.cause))?;
    let status = output.status;
    let unpacked = received.rewind().and_then(|()| archive::unpack(received, node, dest));
    match (unpacked, status.success()) {
        (Ok(_), true) => Ok(()),
        (Ok(0), false) => Err(format!("the remote shell sent no data and ended with {status}")),
        // The command failed, but its archive is valid, so keep it. The command has already printed
        // its error.
        (Ok(_), false) => Ok(()),
        (Err(error), _) => Err(format!(
            "no valid report was received ({error}), and the remote shell ended with {status}"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_lines() {
        let remote = RemoteShell { shell: "ssh -T", options: &["-p 22".to_owned()], user: "root" };
        let words = ["-p".to_owned(), "a'b c".to_owned()];
        let (ssh, line) = (remote.ssh().unwrap(), line(&words));
        let all = ssh.run_words("n2", &[&line]);
        assert_eq!(all[..8], ["ssh", "-T", "-p", "22", "-l", "root", "n2", "--"]);
        assert_eq!(all[8], r"PATH=$PATH:/usr/sbin:/sbin crm_report -p 'a'\''b c'");
        assert_eq!(base::text::shell_word(""), "''");
        assert!(fetch(&remote, "-oProxyCommand=x", &words, Path::new("/nonexistent")).is_err());
    }

    #[test]
    fn remote_failures_are_reported() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().to_owned();
        for shell in ["false", "true", "echo text", "/nonexistent/ssh", ""] {
            let remote = RemoteShell { shell, options: &[], user: "root" };
            assert!(fetch(&remote, "n2", &[], &dir).is_err(), "{shell}");
        }
        assert_eq!(std::fs::read_dir(&dir).unwrap().count(), 0);
    }
}

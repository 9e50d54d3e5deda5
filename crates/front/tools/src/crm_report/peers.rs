//! Collects data from other nodes by running `crm_report` there. Each node masks its own data
//! before sending the archive, so secrets never leave it.

use std::io;
use std::path::Path;
use std::process::{Command, Stdio};

use admin::history::archive;

/// How to run commands on other nodes.
pub(super) struct RemoteShell<'a> {
    /// The command with its options; `ssh -T` by default.
    pub(super) shell: &'a str,
    /// Additional options from `--ssh-options`.
    pub(super) options: &'a [String],
    pub(super) user: &'a str,
}

/// Quotes a word for the remote shell.
fn quoted(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-./:=@%+,".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', "'\\''"))
    }
}

/// The `crm_report` command line with the arguments `words`, quoted for the remote shell.
fn line(words: &[String]) -> String {
    let words: Vec<String> = words.iter().map(|word| quoted(word)).collect();
    // A non-login shell may not have the sbin directories in its PATH.
    format!("PATH=$PATH:/usr/sbin:/sbin crm_report {}", words.join(" "))
}

/// The local command that starts the remote shell.
fn command(remote: &RemoteShell<'_>, node: &str, words: &[String]) -> Vec<String> {
    let mut all: Vec<String> = remote.shell.split_whitespace().map(str::to_owned).collect();
    all.extend(remote.options.iter().flat_map(|text| text.split_whitespace()).map(str::to_owned));
    all.extend(["-l", remote.user, node, "--"].map(str::to_owned));
    all.push(line(words));
    all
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
    let all = command(remote, node, words);
    let Some((program, rest)) = all.split_first() else {
        return Err("the remote shell command (-e) is empty".into());
    };
    let child = Command::new(program)
        .args(rest)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()
        .map_err(|error| format!("cannot run the remote shell {program}: {error}"))?;
    unpack(child, node, dest)
}

fn unpack(mut child: std::process::Child, node: &str, dest: &Path) -> Result<(), String> {
    let unpacked = match child.stdout.take() {
        Some(pipe) => archive::unpack(pipe, node, dest),
        None => Err(io::Error::other("cannot read the remote shell's output")),
    };
    let status = child.wait().map_err(|error| error.to_string())?;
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
        let all = command(&remote, "n2", &words);
        assert_eq!(all[..8], ["ssh", "-T", "-p", "22", "-l", "root", "n2", "--"]);
        assert_eq!(all[8], r"PATH=$PATH:/usr/sbin:/sbin crm_report -p 'a'\''b c'");
        assert_eq!(quoted(""), "''");
        assert!(fetch(&remote, "-oProxyCommand=x", &words, Path::new("/nonexistent")).is_err());
    }

    #[test]
    fn remote_failures_are_reported() {
        let dir = std::env::temp_dir().join(format!("report-peers-{}", std::process::id()));
        std::fs::create_dir_all(&dir).unwrap();
        for shell in ["false", "true", "echo text", "/nonexistent/ssh", ""] {
            let remote = RemoteShell { shell, options: &[], user: "root" };
            assert!(fetch(&remote, "n2", &[], &dir).is_err(), "{shell}");
        }
        assert_eq!(std::fs::read_dir(&dir).unwrap().count(), 0);
        std::fs::remove_dir_all(dir).unwrap();
    }
}

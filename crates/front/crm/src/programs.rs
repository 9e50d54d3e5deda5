//! Runs external programs (`ssh`, `scp`, `systemctl`), and other commands of this executable within
//! this process.

use std::io::Write;
use std::process::{Command, Stdio};

use admin::source::CibLocation;

/// A program's exit status and captured output.
#[derive(Debug, Clone, Default)]
pub struct Output {
    /// Exit status; 128 + N for signal N.
    pub status: i32,
    pub stdout: String,
    pub stderr: String,
}

impl Output {
    pub fn is_ok(&self) -> bool {
        self.status == 0
    }
}

/// Runs one of Pacemaker's tools on the given CIB and returns its exit status.
pub(crate) fn run_tool(location: &CibLocation, words: &[&str]) -> i32 {
    let Some(command) = words.first().and_then(|name| tools::cib_command(name)) else {
        return run_applet(words);
    };
    let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
    command(location, &words)
}

/// Like [`run_tool`], for commands that do not take a CIB.
pub(crate) fn run_applet(words: &[&str]) -> i32 {
    let name = words.first().copied().unwrap_or("");
    let applets = [tools::applets(), corosync_tools::applets(), setup::applets()].concat();
    let Some(applet) = applets.iter().find(|applet| applet.name == name) else {
        crate::console::error(&format!("cannot run `{name}`; please report this bug"));
        return 1;
    };
    let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
    (applet.run)(&words)
}

fn status_of(status: std::process::ExitStatus) -> i32 {
    use std::os::unix::process::ExitStatusExt;
    status.code().or(status.signal().map(|signal| 128 + signal)).unwrap_or(1)
}

/// Converts the result of [`capture`] to text. A failure to run the program becomes status 1.
pub fn decode(name: &str, result: std::io::Result<std::process::Output>) -> Output {
    match result {
        Ok(output) => Output {
            status: status_of(output.status),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        },
        Err(error) => {
            Output { status: 1, stderr: format!("cannot run {name}: {error}"), ..Output::default() }
        }
    }
}

/// Runs a program with `input` on its stdin and captures its output.
pub fn capture(
    mut command: Command,
    input: Option<&[u8]>,
) -> std::io::Result<std::process::Output> {
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    command.stdin(if input.is_some() { Stdio::piped() } else { Stdio::null() });
    let mut child = command.spawn()?;
    // Write from a thread, to avoid a deadlock if the program prints before it has read all input.
    let feeder = input.map(<[u8]>::to_vec).zip(child.stdin.take()).map(|(bytes, mut stdin)| {
        std::thread::spawn(move || {
            // The program may exit without reading all input.
            let _ = stdin.write_all(&bytes);
        })
    });
    let output = child.wait_with_output()?;
    if let Some(feeder) = feeder {
        // The thread cannot panic.
        let _ = feeder.join();
    }
    Ok(output)
}

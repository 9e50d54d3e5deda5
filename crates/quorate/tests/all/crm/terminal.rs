//! Tests the interactive shell: Tab, arrow keys, Ctrl-C, Ctrl-D and concurrent changes.

use std::io::{Read, Write};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use super::Fixture;

/// How long to wait for expected output.
const TIMEOUT: Duration = needs::DEADLINE;

/// A shell on a pseudo-terminal created by `script`.
struct Terminal {
    child: Child,
    keys: ChildStdin,
    screen: Receiver<Vec<u8>>,
    /// Output that has not been matched yet.
    text: String,
}

impl Terminal {
    fn new(fixture: &Fixture) -> Terminal {
        Terminal::with_options(fixture, "")
    }

    fn with_options(fixture: &Fixture, options: &str) -> Terminal {
        let crm = fixture.0.join("crm");
        let line = format!("stty cols 120 rows 50; exec {} {options}", crm.display());
        let mut child = Command::new("script")
            .args(["-qfec", &line, "/dev/null"])
            .env("CIB_file", fixture.0.join("cib.xml"))
            .env("CIB_shadow_dir", &fixture.0)
            .env("OCF_RA_PATH", fixture.0.join("agents"))
            .env("HOME", &fixture.0)
            .env("TERM", "xterm")
            .env_remove("XDG_CONFIG_HOME")
            .env_remove("XDG_CACHE_HOME")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("script(1) from util-linux is installed");
        let keys = child.stdin.take().unwrap();
        let mut output = child.stdout.take().unwrap();
        let (sender, screen) = channel();
        std::thread::spawn(move || {
            let mut bytes = [0; 4096];
            while let Ok(count @ 1..) = output.read(&mut bytes) {
                if sender.send(bytes[..count].to_vec()).is_err() {
                    return;
                }
            }
        });
        let mut terminal = Terminal { child, keys, screen, text: String::new() };
        terminal.wait_for(")# ");
        terminal
    }

    fn send(&mut self, keys: &str) -> &mut Terminal {
        self.keys.write_all(keys.as_bytes()).unwrap();
        self.keys.flush().unwrap();
        self
    }

    /// Waits for this text and returns the output up to and including it.
    fn wait_for(&mut self, wanted: &str) -> String {
        let until = Instant::now() + TIMEOUT;
        loop {
            if let Some(at) = self.text.find(wanted) {
                let rest = self.text.split_off(at + wanted.len());
                return std::mem::replace(&mut self.text, rest);
            }
            let left = until.saturating_duration_since(Instant::now());
            match self.screen.recv_timeout(left) {
                Ok(bytes) => self.text.push_str(&plain(&String::from_utf8_lossy(&bytes))),
                Err(_) => panic!("no `{wanted}` on the screen, but:\n{}", self.text),
            }
        }
    }

    fn exit_code(mut self) -> Option<i32> {
        self.wait_for("bye");
        self.child.wait().unwrap().code()
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        // After a failed test the shell is still running. Killing `script` ends it.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Strips cursor movement and colour sequences.
fn plain(text: &str) -> String {
    let mut out = String::new();
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        match c {
            '\x1b' => {
                if chars.next() == Some('[') {
                    chars.by_ref().find(|c| c.is_ascii_alphabetic());
                }
            }
            '\r' => {}
            c => out.push(c),
        }
    }
    out
}

#[test]
fn tab_completes() {
    let fixture = Fixture::new("tab");
    assert_eq!(fixture.configure("primitive web ocf:test:Counted params password=x").0, 0);
    let mut terminal = Terminal::new(&fixture);
    terminal.send("conf\t").wait_for("configure");
    terminal.send("\n").wait_for("configure# ");
    terminal.send("primitive mail ocf:test:Cou\t").wait_for("ocf:test:Counted");
    terminal.send(" params pass\t").wait_for("password=");
    terminal.send("y op mon\t").wait_for("monitor");
    // The only candidate is the interval that the agent advises.
    terminal.send(" inter\t").wait_for("interval");
    terminal.send("=\t").wait_for("interval=10s");
    terminal.send("\n").wait_for("configure# ");
    terminal.send("show mail\n").wait_for("op monitor interval=10s");
    terminal.send("property stonith-en\t").wait_for("stonith-enabled=");
    terminal.send("f\t").wait_for("false");
    terminal.send("\n").wait_for("configure# ");
    terminal.send("up\n").wait_for("commit them (y/n)? ");
    terminal.send("y\n").wait_for(")# ");
    // A second Tab lists all candidates with their descriptions.
    terminal.send("resource \t\t").wait_for("Ban a resource from a node");
    terminal.send("locate w\t").wait_for("web");
    // `\x15` is Ctrl-U, which clears the line.
    terminal.send("\x15node standby \t\t").wait_for("n1");
    terminal.send("\x15quit\n");
    assert_eq!(terminal.exit_code(), Some(0));
}

#[test]
fn history_ctrl_c_and_ctrl_d() {
    let fixture = Fixture::new("keys");
    let mut terminal = Terminal::new(&fixture);
    terminal.send("configure\n").wait_for("configure# ");
    // Ctrl-C discards only the current line.
    terminal.send("primitive a ocf:test:Counted\n").wait_for("configure# ");
    terminal.send("primitive unwanted ocf").wait_for("unwanted");
    terminal.send("\x03").wait_for("configure# ");
    terminal.send("show\n").wait_for("primitive a ocf:test:Counted");
    terminal.wait_for("configure# ");
    // The up arrow recalls earlier lines.
    terminal.send("\x1b[A\x1b[A").wait_for("primitive a");
    terminal.send("\x15");
    // Ctrl-D exits, after asking whether to commit.
    terminal.send("\x04").wait_for("commit them (y/n)? ");
    terminal.send("maybe\n").wait_for("commit them (y/n)? ");
    terminal.send("n\n");
    assert_eq!(terminal.exit_code(), Some(0));
    assert!(!fixture.show(&[]).contains("primitive"));
    let mut terminal = Terminal::new(&fixture);
    terminal.send("\x1b[A").wait_for("show");
    terminal.send("\x15\x04");
    assert_eq!(terminal.exit_code(), Some(0));
}

#[test]
fn concurrent_changes_merge_or_conflict() {
    let fixture = Fixture::new("meanwhile");
    let mut terminal = Terminal::new(&fixture);
    terminal.send("configure\n").wait_for("configure# ");
    terminal.send("property batch-limit=5\n").wait_for("configure# ");
    assert_eq!(fixture.configure("property no-quorum-policy=freeze").0, 0);
    terminal.send("commit\n").wait_for("configure# ");
    let shown = fixture.show(&["type:property"]);
    assert!(
        shown.contains("batch-limit=5") && shown.contains("no-quorum-policy=freeze"),
        "{shown}"
    );
    terminal.send("property batch-limit=6\n").wait_for("configure# ");
    assert_eq!(fixture.configure("property batch-limit=7").0, 0);
    terminal.send("commit\n").wait_for("batch-limit is `6` in your edit but `7` in the CIB");
    terminal.wait_for("configure# ");
    terminal.send("refresh\n").wait_for("proceed (y/n)? ");
    terminal.send("y\n").wait_for("configure# ");
    terminal.send("show type:property\n").wait_for("batch-limit=7");
    terminal.send("quit\n");
    assert_eq!(terminal.exit_code(), Some(0));
}

#[test]
fn the_option_no_answers_every_question() {
    let fixture = Fixture::new("answer-no");
    let mut terminal = Terminal::with_options(&fixture, "-n");
    let shown = terminal.send("node fence n1\n").wait_for("not confirmed");
    assert!(!shown.contains("(y/n)"), "{shown}");
}

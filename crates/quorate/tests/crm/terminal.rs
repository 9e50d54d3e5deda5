//! Tests the interactive shell: Tab, arrow keys, Ctrl-C, Ctrl-D and concurrent changes.

use std::io::{Read, Write};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use super::Place;

/// How long to wait for expected output.
const PATIENCE: Duration = Duration::from_secs(15);

/// A shell on a pseudo-terminal created by `script`.
struct Terminal {
    child: Child,
    keys: ChildStdin,
    screen: Receiver<Vec<u8>>,
    /// Output that has not been matched yet.
    text: String,
}

impl Terminal {
    fn new(place: &Place) -> Terminal {
        let line = format!("stty cols 120 rows 50; exec {}", place.0.join("crm").display());
        let mut child = Command::new("script")
            .args(["-qfec", &line, "/dev/null"])
            .env("CIB_file", place.0.join("cib.xml"))
            .env("CIB_shadow_dir", &place.0)
            .env("OCF_RA_PATH", place.0.join("agents"))
            .env("HOME", &place.0)
            .env("TERM", "xterm")
            .env_remove("XDG_CONFIG_HOME")
            .env_remove("XDG_CACHE_HOME")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("script, of every Debian, gives a terminal");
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
        terminal.sees(")# ");
        terminal
    }

    fn types(&mut self, keys: &str) -> &mut Terminal {
        self.keys.write_all(keys.as_bytes()).unwrap();
        self.keys.flush().unwrap();
        self
    }

    /// Waits for this text and returns the output that preceded it.
    fn sees(&mut self, wanted: &str) -> String {
        let until = Instant::now() + PATIENCE;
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

    fn ends(mut self) -> Option<i32> {
        self.sees("bye");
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
fn the_tab_key_knows_what_comes_next() {
    let place = Place::new("tab");
    assert_eq!(place.configure("primitive web ocf:test:Counted params password=x").0, 0);
    let mut at = Terminal::new(&place);
    at.types("conf\t").sees("configure");
    at.types("\n").sees("configure# ");
    at.types("primitive mail ocf:test:Cou\t").sees("ocf:test:Counted");
    at.types(" params pass\t").sees("password=");
    at.types("y op mon\t").sees("monitor");
    // The only candidate is the interval that the agent advises.
    at.types(" inter\t").sees("interval");
    at.types("=\t").sees("interval=10s");
    at.types("\n").sees("configure# ");
    at.types("show mail\n").sees("op monitor interval=10s");
    // A second Tab lists all candidates with their descriptions.
    at.types("property stonith-en\t").sees("stonith-enabled=");
    at.types("f\t").sees("false");
    at.types("\n").sees("configure# ");
    at.types("up\n").sees("commit them (y/n)? ");
    at.types("y\n").sees(")# ");
    at.types("resource \t\t").sees("Ban a resource from a node");
    at.types("locate w\t").sees("web");
    at.types("\x15node standby \t\t").sees("n1");
    at.types("\x15quit\n");
    assert_eq!(at.ends(), Some(0));
}

#[test]
fn lines_are_remembered_and_thrown_away() {
    let place = Place::new("keys");
    let mut at = Terminal::new(&place);
    at.types("configure\n").sees("configure# ");
    // Ctrl-C discards only the current line.
    at.types("primitive a ocf:test:Counted\n").sees("configure# ");
    at.types("primitive unwanted ocf").sees("unwanted");
    at.types("\x03").sees("configure# ");
    at.types("show\n").sees("primitive a ocf:test:Counted");
    at.sees("configure# ");
    // The up arrow recalls earlier lines.
    at.types("\x1b[A\x1b[A").sees("primitive a");
    at.types("\x15");
    // Ctrl-D exits, after asking whether to commit.
    at.types("\x04").sees("commit them (y/n)? ");
    at.types("maybe\n").sees("commit them (y/n)? ");
    at.types("n\n");
    assert_eq!(at.ends(), Some(0));
    assert!(!place.show(&[]).contains("primitive"));
    let mut at = Terminal::new(&place);
    at.types("\x1b[A").sees("show");
    at.types("\x15\x04");
    assert_eq!(at.ends(), Some(0));
}

#[test]
fn somebody_else_changes_the_same_meanwhile() {
    let place = Place::new("meanwhile");
    let mut at = Terminal::new(&place);
    at.types("configure\n").sees("configure# ");
    at.types("property batch-limit=5\n").sees("configure# ");
    assert_eq!(place.configure("property no-quorum-policy=freeze").0, 0);
    at.types("commit\n").sees("configure# ");
    let shown = place.show(&["type:property"]);
    assert!(
        shown.contains("batch-limit=5") && shown.contains("no-quorum-policy=freeze"),
        "{shown}"
    );
    at.types("property batch-limit=6\n").sees("configure# ");
    assert_eq!(place.configure("property batch-limit=7").0, 0);
    at.types("commit\n").sees("batch-limit is `6` here and `7` there");
    at.sees("configure# ");
    at.types("refresh\n").sees("proceed (y/n)? ");
    at.types("y\n").sees("configure# ");
    at.types("show type:property\n").sees("batch-limit=7");
    at.types("quit\n");
    assert_eq!(at.ends(), Some(0));
}

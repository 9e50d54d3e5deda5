//! Runs our command and Debian's on separate copies of a file, and compares the results.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// xorshift rather than `rand`, so that an update of that crate does not change the command lines
/// that are compared with Debian's programs.
pub struct Rng(pub u64);

impl Rng {
    pub fn below(&mut self, bound: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 % bound.max(1) as u64) as usize
    }

    pub fn pick<'a, T>(&mut self, from: &'a [T]) -> &'a T {
        &from[self.below(from.len())]
    }
}

/// The result of a command.
#[derive(Clone, Debug)]
pub struct Outcome {
    pub code: i32,
    pub out: String,
    pub err: String,
    /// The content of the input file after the command.
    pub file: String,
}

/// The reason for a difference, quoted from the compatibility documentation.
pub type Reason = &'static str;

/// Runs commands on both sides (ours and Debian's) and collects the differences.
pub struct Sides {
    folder: PathBuf,
    /// The directory with Debian's commands.
    debian: PathBuf,
    ran: usize,
    /// The number of command lines that failed on Debian's side.
    refused: usize,
    wrong: Vec<String>,
    explained: BTreeMap<Reason, usize>,
}

impl Sides {
    pub fn new(name: &str) -> Sides {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
        let _ = fs::remove_dir_all(&folder);
        for side in ["ours", "debian"] {
            fs::create_dir_all(folder.join(side)).unwrap();
        }
        let debian = std::env::var_os("QUORATE_DEBIAN").map_or("/usr/sbin".into(), PathBuf::from);
        Sides { folder, debian, ran: 0, refused: 0, wrong: Vec::new(), explained: BTreeMap::new() }
    }

    fn run(&self, is_ours: bool, document: &str, line: &[String]) -> Outcome {
        let folder = self.folder.join(if is_ours { "ours" } else { "debian" });
        let file = folder.join("cib.work");
        let _ = fs::remove_file(&file);
        if !document.is_empty() {
            fs::write(&file, document).unwrap();
        }
        let mut command = if is_ours {
            let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
            command.args(line);
            command
        } else {
            let mut command = Command::new(self.debian.join(&line[0]));
            command.args(&line[1..]);
            command
        };
        let output = command
            .current_dir(&folder)
            .env("CIB_file", "cib.work")
            .env("TZ", "UTC")
            .env("LC_ALL", "C")
            .env_remove("CIB_shadow")
            .env_remove("CIB_user")
            // Both sides must see the same files, and Debian's knows only the standard paths.
            .env_remove("QUORATE_ROOT")
            .stdin(Stdio::null())
            .output()
            .expect("Debian's commands (pacemaker-cli-utils) run");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Outcome {
            code: output.status.code().unwrap_or(-1),
            out: text(&output.stdout),
            err: text(&output.stderr),
            file: fs::read_to_string(&file).unwrap_or_default(),
        }
    }

    /// Runs a command line on both sides and classifies the results with a callback.
    pub fn compare(
        &mut self,
        document: &str,
        line: &[String],
        classify: impl Fn(&Outcome, &Outcome) -> Verdict,
    ) {
        let theirs = self.run(false, document, line);
        let ours = self.run(true, document, line);
        self.ran += 1;
        self.refused += usize::from(theirs.code != 0);
        let shows = std::env::var_os("QUORATE_SHOW").is_some();
        let printed = || {
            format!(
                "{line:?}\n  debian {}: {}| {}\n  ours   {}: {}| {}",
                theirs.code,
                short(&theirs.out),
                short(&theirs.err),
                ours.code,
                short(&ours.out),
                short(&ours.err)
            )
        };
        match classify(&theirs, &ours) {
            Verdict::Same => {}
            Verdict::Explained(reason) => {
                *self.explained.entry(reason).or_default() += 1;
                if shows {
                    println!("({reason}) {}", printed());
                }
            }
            Verdict::Wrong(what) => self.wrong.push(format!("{what}: {}", printed())),
        }
    }

    /// Fails if a difference is unexplained or its reason is in no page of differences. Also
    /// fails unless `least` command lines ran and Debian's commands rejected `least_refused`.
    pub fn finish(self, least: usize, least_refused: usize) {
        let Sides { ran, refused, wrong, explained, .. } = self;
        println!("{ran} command lines, {refused} refused; explained: {explained:?}");
        let docs = concat!(
            include_str!("../../../../docs/differences-corosync.md"),
            include_str!("../../../../docs/differences-pacemaker.md"),
            include_str!("../../../../spec/differences.md")
        );
        for reason in explained.keys() {
            assert!(docs.contains(reason), "no page of differences mentions: {reason}");
        }
        let all = std::env::var_os("QUORATE_SHOW").is_some();
        let shown = if all { wrong.len() } else { 10 };
        let text: Vec<&str> = wrong.iter().take(shown).map(String::as_str).collect();
        assert!(wrong.is_empty(), "{} differences:\n{}", wrong.len(), text.join("\n"));
        assert!(ran >= least && refused >= least_refused, "too few: {ran}, {refused} refused");
    }
}

/// The result of comparing both sides.
pub enum Verdict {
    Same,
    Explained(Reason),
    Wrong(String),
}

fn short(text: &str) -> String {
    let text: String = text.chars().take(300).collect();
    text.replace('\n', "⏎")
}

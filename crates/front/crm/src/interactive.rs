//! The interactive shell: line editing, history, completion.

use std::cell::OnceCell;
use std::path::PathBuf;

use admin::source::CibLocation;
use rustyline::completion::{Completer, Pair};
use rustyline::error::ReadlineError;
use rustyline::highlight::Highlighter;
use rustyline::hint::Hinter;
use rustyline::validate::{ValidationContext, ValidationResult, Validator};
use rustyline::{CompletionType, Config, Context, Editor, Helper};
use xml::Element;

use crate::complete::{self, Candidate, Names};
use crate::console;
use crate::levels::Level;
use crate::live;
use crate::outcome::Outcome;
use crate::shell::Shell;
use crm_language::InstalledAgents;

/// The maximum number of lines in the command history.
const HISTORY_MAX: usize = 100;

/// Provides completions to rustyline. Names come from the edited configuration or, without one,
/// from the CIB, which is read when Tab is first pressed.
struct LineHelper {
    level: &'static Level,
    location: CibLocation,
    edited: Option<Element>,
    names: OnceCell<Names>,
    agents: InstalledAgents,
}

impl LineHelper {
    fn names(&self) -> &Names {
        self.names.get_or_init(|| {
            Names::of(&self.agents, self.edited.clone().or_else(|| live::read(&self.location).ok()))
        })
    }
}

impl Completer for LineHelper {
    type Candidate = Pair;

    fn complete(
        &self,
        line: &str,
        at: usize,
        _: &Context<'_>,
    ) -> rustyline::Result<(usize, Vec<Pair>)> {
        let line = &line[..at];
        let start = line.rfind(char::is_whitespace).map_or(0, |blank| blank + 1);
        let pairs = complete::candidates(self.level, line, self.names(), &|agent| {
            complete::AgentInfo::of(agent, &self.agents)
        })
        .into_iter()
        .map(|Candidate { word, about }| Pair {
            display: if about.is_empty() { word.clone() } else { format!("{word:<24} {about}") },
            replacement: word,
        })
        .collect();
        Ok((start, pairs))
    }
}

impl Hinter for LineHelper {
    type Hint = String;
}

impl Highlighter for LineHelper {}

impl Validator for LineHelper {
    /// A trailing backslash continues the line.
    fn validate(&self, context: &mut ValidationContext<'_>) -> rustyline::Result<ValidationResult> {
        let continues = context.input().trim_end_matches(' ').ends_with('\\');
        Ok(if continues { ValidationResult::Incomplete } else { ValidationResult::Valid(None) })
    }
}

impl Helper for LineHelper {}

fn history_file() -> Option<PathBuf> {
    let cache = std::env::var_os("XDG_CACHE_HOME")
        .map(PathBuf::from)
        .or_else(|| std::env::var_os("HOME").map(|home| PathBuf::from(home).join(".cache")))?;
    let dir = cache.join("crm");
    std::fs::create_dir_all(&dir).ok()?;
    Some(dir.join("history"))
}

/// Reads and runs lines until the user quits. Returns whether the last command succeeded.
pub(crate) fn run(shell: &mut Shell) -> bool {
    let config = Config::builder()
        .completion_type(CompletionType::List)
        .max_history_size(HISTORY_MAX)
        .map(rustyline::config::Builder::build);
    let editor = config.and_then(Editor::<LineHelper, _>::with_config);
    let mut editor = match editor {
        Ok(editor) => editor,
        Err(error) => {
            console::error(&format!(
                "cannot use the terminal: {error}; pass the command as arguments, as in `crm \
                 status`"
            ));
            return false;
        }
    };
    let history = history_file();
    if let Some(file) = &history {
        // The file does not exist on first use.
        let _ = editor.load_history(file);
    }
    let mut ok = true;
    loop {
        let level = shell.level();
        editor.set_helper(Some(LineHelper {
            level,
            location: shell.location.clone(),
            edited: shell.edited().cloned(),
            names: OnceCell::new(),
            agents: shell.agents.clone(),
        }));
        match editor.readline(&shell.prompt()) {
            Ok(line) => {
                let line = line.replace("\\\n", " ");
                if !line.trim().is_empty() {
                    // Run the command even if it cannot be added to the history.
                    let _ = editor.add_history_entry(line.as_str());
                }
                match shell.line(&line) {
                    Outcome::Done => ok = true,
                    Outcome::Failed | Outcome::UsageError => ok = false,
                    Outcome::Quit { ok: left } => {
                        ok &= left;
                        break;
                    }
                }
            }
            Err(ReadlineError::Interrupted) => {}
            Err(ReadlineError::Eof) => {
                shell.leave();
                break;
            }
            Err(error) => {
                console::error(&format!(
                    "cannot read from the terminal: {error}; leaving the shell"
                ));
                shell.leave();
                ok = false;
                break;
            }
        }
    }
    if let Some(file) = &history {
        let _ = editor.save_history(file);
    }
    console::out("bye\n");
    ok
}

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
use crate::levels::Level;
use crate::live;
use crate::ra::Installed;
use crate::say;
use crate::shell::Shell;
use crate::verdict::Verdict;

/// At most this many lines are kept.
const HISTORY_MAX: usize = 100;

/// Provides completions to rustyline. Names come from the edited configuration or, without one,
/// from the CIB, which is read when Tab is first pressed.
struct Assistant {
    level: &'static Level,
    location: CibLocation,
    edited: Option<Element>,
    names: OnceCell<Names>,
    agents: Installed,
}

impl Assistant {
    fn names(&self) -> &Names {
        self.names.get_or_init(|| {
            Names::of(&self.agents, self.edited.clone().or_else(|| live::read(&self.location).ok()))
        })
    }
}

impl Completer for Assistant {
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
            complete::Takes::of(agent, &self.agents)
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

impl Hinter for Assistant {
    type Hint = String;
}

impl Highlighter for Assistant {}

impl Validator for Assistant {
    /// A trailing backslash continues the line.
    fn validate(&self, context: &mut ValidationContext<'_>) -> rustyline::Result<ValidationResult> {
        let goes_on = context.input().trim_end_matches(' ').ends_with('\\');
        Ok(if goes_on { ValidationResult::Incomplete } else { ValidationResult::Valid(None) })
    }
}

impl Helper for Assistant {}

fn history_file() -> Option<PathBuf> {
    let cache = std::env::var_os("XDG_CACHE_HOME")
        .map(PathBuf::from)
        .or_else(|| std::env::var_os("HOME").map(|home| PathBuf::from(home).join(".cache")))?;
    let dir = cache.join("crm");
    std::fs::create_dir_all(&dir).ok()?;
    Some(dir.join("history"))
}

/// Reads and runs lines until the user leaves. `true` when the last command succeeded.
pub(crate) fn run(shell: &mut Shell) -> bool {
    let config = Config::builder()
        .completion_type(CompletionType::List)
        .max_history_size(HISTORY_MAX)
        .map(rustyline::config::Builder::build);
    let editor = config.and_then(Editor::<Assistant, _>::with_config);
    let mut editor = match editor {
        Ok(editor) => editor,
        Err(error) => {
            say::error(&format!("cannot use the terminal: {error}"));
            return false;
        }
    };
    let history = history_file();
    if let Some(file) = &history {
        // The file does not exist on first use.
        let _ = editor.load_history(file);
    }
    let mut well = true;
    loop {
        let level = shell.level();
        editor.set_helper(Some(Assistant {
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
                    Verdict::Done => well = true,
                    Verdict::Failed | Verdict::Misused => well = false,
                    Verdict::Quit { well: left } => {
                        well &= left;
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
                say::error(&format!("cannot read from the terminal: {error}"));
                shell.leave();
                well = false;
                break;
            }
        }
    }
    if let Some(file) = &history {
        let _ = editor.save_history(file);
    }
    say::out("bye\n");
    well
}

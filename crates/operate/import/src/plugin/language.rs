//! Reads a resource configuration in crm shell syntax.

use crm_language::grammar::{self, Definition};
use crm_language::session::{Scope, Session};
use crm_language::words;

use super::Configuration;
use super::cib::{NoResolver, check_placeholder, nodes};
use super::outcome::record_outcome;
use crate::draft::Draft;
use crate::input::{ImportError, Input};
use crate::ledger::mask_secret;

/// Shell commands that define no objects.
const SHELL: &[&str] =
    &["commit", "quit", "exit", "bye", "end", "up", "cd", "configure", "verify", "edit", "show"];

pub(super) fn read(draft: &mut Draft, input: &Input) -> Result<Configuration, ImportError> {
    let mut definitions = Vec::new();
    let (mut pending, mut first) = (String::new(), 0);
    let mut lines = input.text.lines().enumerate().peekable();
    while let Some((n, line)) = lines.next() {
        let line = line.trim_end();
        if pending.is_empty() {
            if line.trim().is_empty() || line.trim_start().starts_with('#') {
                continue;
            }
            first = n + 1;
        }
        let (text, is_continued) =
            line.strip_suffix('\\').map_or((line, false), |text| (text, true));
        // Check values line by line, so that an error has the right line number.
        for word in words::split(text).unwrap_or_default() {
            if let Some((name, value)) = word.split_once('=') {
                check_placeholder(draft, input, n + 1, name, value)?;
            }
        }
        pending.push_str(text);
        pending.push(' ');
        if is_continued && lines.peek().is_some() {
            continue;
        }
        let whole = std::mem::take(&mut pending);
        definitions.extend(statement(draft, input, first, whole.trim())?);
    }
    let mut session = Session::new(::cib::empty(0));
    session
        .load(Scope::Update, definitions)
        .map_err(|error| ImportError::whole(&input.path, error.to_string()))?;
    let document = session.cib().clone();
    Ok(Configuration { nodes: nodes(&document), document, path: input.path.clone() })
}

/// Registers and parses one statement. Returns `None` for a shell command such as `commit`.
fn statement(
    draft: &mut Draft,
    input: &Input,
    line: usize,
    text: &str,
) -> Result<Option<Definition>, ImportError> {
    let refuse = |why: String| ImportError::at(&input.file(), line, why);
    let mut all = words::split(text).map_err(|error| refuse(error.to_string()))?;
    // Text copied from guides has whole commands: `crm configure primitive …`.
    if all.first().is_some_and(|word| word == "crm") {
        all.remove(0);
        if all.first().is_some_and(|word| word == "configure") {
            all.remove(0);
        }
    }
    let head = all.iter().take(2).cloned().collect::<Vec<_>>().join(" ");
    let rest = all.iter().skip(2).map(|word| match word.split_once('=') {
        Some((name, value)) => format!(" {name}={}", mask_secret(name, value)),
        None => format!(" {word}"),
    });
    let id = draft.ledger.read(&input.file(), line, "", &(head + &rest.collect::<String>()));
    if all.first().is_none_or(|word| SHELL.contains(&word.as_str())) {
        draft.ledger.not_needed(id, "it is a shell command, not a definition");
        return Ok(None);
    }
    let definition =
        grammar::parse(&all, &NoResolver).map_err(|error| refuse(error.to_string()))?;
    match &definition {
        Definition::Object { element, .. } => record_outcome(&mut draft.ledger, id, "", &[element]),
        Definition::Defaults { set, kind } => {
            let options: Vec<_> = set.children_named("nvpair").collect();
            record_outcome(&mut draft.ledger, id, kind.section(), &options);
        }
        _ => draft.ledger.carried(id, "the same"),
    }
    Ok(Some(definition))
}

//! Parses `keepalived.conf`: statements, blocks, variable definitions, per-node lines and includes.

use std::collections::BTreeMap;

use crate::draft::Draft;
use crate::input::{ImportError, Input, placeholder};
use crate::ledger::{Directive, Ledger, Risk, mask_secret};

/// A statement, with its block if it has one.
#[derive(Clone, Debug)]
pub(super) struct Statement {
    pub directive: Directive,
    /// Its first line, counted from 1.
    pub line: usize,
    /// The last line of its block.
    pub end: usize,
    pub path: String,
    pub words: Vec<String>,
    pub block: Vec<Statement>,
}

impl Statement {
    pub(super) fn name(&self) -> &str {
        self.words.first().map_or("", String::as_str)
    }

    pub(super) fn arg(&self, at: usize) -> &str {
        self.words.get(at + 1).map_or("", String::as_str)
    }

    /// Everything after the name.
    pub(super) fn rest(&self) -> String {
        self.words.get(1..).unwrap_or_default().join(" ")
    }

    /// The last statement with this name in the block, which overrides earlier ones.
    pub(super) fn get(&self, name: &str) -> Option<&Statement> {
        self.block.iter().rev().find(|one| one.name() == name)
    }

    /// The statement and its descendants.
    pub(super) fn all(&self) -> Vec<&Statement> {
        let mut found = vec![self];
        self.block.iter().for_each(|one| found.extend(one.all()));
        found
    }

    /// Builds an error located at this statement.
    pub(super) fn error_at(&self, why: impl Into<String>) -> ImportError {
        ImportError { file: self.path.clone(), line: Some(self.line), why: why.into() }
    }

    /// Lists the statement as carried over. Only the code that translates it calls this, with the
    /// number of words after the keyword that it has `used`. Further words are reported as lost.
    pub(super) fn carry(&self, ledger: &mut Ledger, used: usize, what: impl Into<String>) {
        match self.words.get(used + 1..).unwrap_or_default() {
            [] => ledger.carried(self.directive, what),
            rest => {
                let what = format!("{}, without `{}`", what.into(), rest.join(" "));
                ledger.different(self.directive, Risk::Service, what);
            }
        }
    }

    /// The first argument, a number of seconds, in milliseconds.
    pub(super) fn milliseconds(&self) -> Result<u64, ImportError> {
        let text = self.arg(0);
        crate::rules::milliseconds(text)
            .ok_or_else(|| self.error_at(format!("{} needs a number, not `{text}`", self.name())))
    }

    pub(super) fn number<N: std::str::FromStr>(&self) -> Result<N, ImportError> {
        let text = self.arg(0);
        text.parse()
            .map_err(|_| self.error_at(format!("{} needs a number, not `{text}`", self.name())))
    }
}

/// Given the including file's path and an `include` pattern, reads the files that match.
pub type Include<'a> = &'a dyn Fn(&str, &str) -> Result<Vec<Input>, ImportError>;

/// Limits recursive includes.
const DEPTH_MAX: usize = 10;
/// The most blocks within each other, and the most `~SEQ` and `~LST` on one line.
const NESTING_MAX: usize = 16;
/// The most lines that `~SEQ`, `~LST` and variables with several lines add to a node's configuration.
const ADDED_LINES_MAX: usize = 10_000;
/// The most bytes that they and all other variables add.
const ADDED_BYTES_MAX: usize = 4 << 20;

/// Statements with user-chosen names, which are exempt from placeholder detection.
const NAMES: &[&str] = &[
    "vrrp_instance",
    "vrrp_script",
    "vrrp_sync_group",
    "vrrp_track_process",
    "vrrp_track_file",
    "track_file",
    "router_id",
    "auth_pass",
    "notification_email_from",
    "bfd_instance",
];
/// Blocks whose statements are exempt for the same reason.
const BLOCKS_OF_NAMES: &[&str] =
    &["group", "track_script", "track_process", "track_file", "track_bfd", "authentication"];

/// Parser state for one node's configuration.
struct Reader<'a> {
    include: Include<'a>,
    /// The node's short name, if the user gave it.
    id: Option<String>,
    /// The variables defined with `$NAME=VALUE`.
    values: BTreeMap<String, String>,
    /// Lines for other nodes, each with its condition: `NODE` for `@NODE`, `^NODE` for `@^NODE`.
    excluded: Vec<(Directive, String)>,
    /// The lines and the bytes that expansion has added so far.
    added: (usize, usize),
}

/// Parses a node's file. Also returns the lines that apply only to other nodes.
pub(super) fn read(
    draft: &mut Draft,
    input: &Input,
    include: Include<'_>,
) -> Result<(Vec<Statement>, Vec<(Directive, String)>), ImportError> {
    let id = input.node.as_deref().map(|node| node.split('.').next().unwrap_or(node).to_owned());
    let mut reader =
        Reader { include, id, values: BTreeMap::new(), excluded: Vec::new(), added: (0, 0) };
    let mut open = Vec::new();
    let mut top = Vec::new();
    reader.file(draft, input, 0, &mut open, &mut top)?;
    if let Some(statement) = open.first() {
        let statement: &Statement = statement;
        return Err(statement.error_at(format!(
            "the block of `{}` is never closed with `}}`",
            statement.words.join(" ")
        )));
    }
    Ok((top, reader.excluded))
}

#[derive(Debug, PartialEq)]
enum Token {
    Word(String),
    Open,
    Close,
}

/// Splits a line. `None`: a quote is never closed.
fn tokens(line: &str) -> Option<Vec<Token>> {
    let mut found = Vec::new();
    let mut word: Option<String> = None;
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        match c {
            '#' | '!' => break,
            '"' | '\'' => {
                let word = word.get_or_insert_default();
                loop {
                    match chars.next()? {
                        end if end == c => break,
                        '\\' => word.extend(escaped(&mut chars)),
                        other => word.push(other),
                    }
                }
            }
            '{' | '}' => {
                found.extend(word.take().map(Token::Word));
                found.push(if c == '{' { Token::Open } else { Token::Close });
            }
            c if c.is_whitespace() => found.extend(word.take().map(Token::Word)),
            c => word.get_or_insert_default().push(c),
        }
    }
    found.extend(word.map(Token::Word));
    Some(found)
}

/// The character for what follows a backslash within quotes.
fn escaped(chars: &mut std::str::Chars<'_>) -> Option<char> {
    let rest = chars.as_str();
    let (digits, radix, most) = rest.strip_prefix('x').map_or((rest, 8, 3), |rest| (rest, 16, 2));
    let length = digits.chars().take(most).take_while(|c| c.is_digit(radix)).count();
    if let Ok(code) = u8::from_str_radix(&digits[..length], radix) {
        *chars = digits[length..].chars();
        return Some(code.into());
    }
    Some(match chars.next()? {
        'a' => '\x07',
        'b' => '\x08',
        'E' => '\x1b',
        'f' => '\x0c',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'v' => '\x0b',
        other => other,
    })
}

impl Reader<'_> {
    /// Counts text that expansion adds. A few lines could otherwise fill the memory.
    fn add(
        &mut self,
        input: &Input,
        line: usize,
        lines: usize,
        bytes: usize,
    ) -> Result<(), ImportError> {
        self.added = (self.added.0 + lines, self.added.1 + bytes);
        if self.added.0 <= ADDED_LINES_MAX && self.added.1 <= ADDED_BYTES_MAX {
            return Ok(());
        }
        let why = format!(
            "~SEQ, ~LST and variables add too much text: the limits are {ADDED_LINES_MAX} lines \
             and {} MiB. Split the configuration into several clusters",
            ADDED_BYTES_MAX >> 20
        );
        Err(ImportError::at(&input.file(), line, why))
    }

    /// Parses a file. `depth` counts nested includes. `open` is the stack of statements whose block
    /// is not closed yet; `top` receives the complete top-level statements.
    fn file(
        &mut self,
        draft: &mut Draft,
        input: &Input,
        depth: usize,
        open: &mut Vec<Statement>,
        top: &mut Vec<Statement>,
    ) -> Result<(), ImportError> {
        let mut lines = input.text.lines().enumerate();
        while let Some((n, line)) = lines.next() {
            let mut text = line.trim().to_owned();
            if text.starts_with('$') && is_definition(&text) {
                // A definition may have several lines.
                let mut value = String::new();
                while let Some(head) = text.trim_end().strip_suffix('\\') {
                    value.push_str(head);
                    value.push('\n');
                    text = lines.next().map_or(String::new(), |(_, line)| line.trim().to_owned());
                }
                value.push_str(&text);
                self.define(draft, input, n + 1, &value)?;
                continue;
            }
            if text.matches("~SEQ(").count() + text.matches("~LST(").count() > NESTING_MAX {
                let why = format!("too many ~SEQ and ~LST on one line: the limit is {NESTING_MAX}");
                return Err(ImportError::at(&input.file(), n + 1, why));
            }
            for text in self.expand(draft, input, n + 1, &text)? {
                for text in text.split('\n') {
                    self.line(draft, input, (n + 1, text), depth, open, top)?;
                }
            }
        }
        Ok(())
    }

    fn define(
        &mut self,
        draft: &mut Draft,
        input: &Input,
        line: usize,
        text: &str,
    ) -> Result<(), ImportError> {
        let (name, value) = text[1..].split_once('=').unwrap_or((&text[1..], ""));
        let value = value.split(['#', '!']).next().unwrap_or("").trim();
        let value = value.trim_matches('"').to_owned();
        let value = self.substitute(input, line, &value)?;
        let directive = draft.ledger.read(
            &input.file(),
            line,
            "",
            &format!("${name}={}", mask_secret(name, &value)),
        );
        draft.ledger.carried(directive, "its value was substituted wherever it was used");
        self.values.insert(name.trim().to_owned(), value);
        Ok(())
    }

    /// Expands variables, repetitions (`~SEQ`, `~LST`) and `@node` conditions.
    fn expand(
        &mut self,
        draft: &mut Draft,
        input: &Input,
        line: usize,
        text: &str,
    ) -> Result<Vec<String>, ImportError> {
        let mut text = text;
        if let Some(rest) = text.strip_prefix('@') {
            let (id, rest) = rest.split_once([' ', '\t']).unwrap_or((rest, ""));
            let (wanted, is_other) = id.strip_prefix('^').map_or((id, false), |id| (id, true));
            let Some(own) = &self.id else {
                let why = format!(
                    "the line applies to some nodes only: name the node on the command line, as \
                     `{wanted}={}`, once for each node",
                    input.path
                );
                return Err(ImportError::at(&input.file(), line, why));
            };
            if (own == wanted) == is_other {
                let directive = draft.ledger.read(&input.file(), line, "", text);
                self.excluded.push((directive, id.to_owned()));
                return Ok(Vec::new());
            }
            text = rest.trim_start();
        }
        for kind in ["~SEQ(", "~LST("] {
            let Some(at) = text.find(kind) else { continue };
            let (head, rest) = (&text[..at], &text[at + kind.len()..]);
            let Some((args, tail)) = rest.split_once(')') else { continue };
            let mut args = args.split(',').map(str::trim);
            let name = args.next().unwrap_or("").trim_start_matches('$').to_owned();
            let args: Vec<&str> = args.collect();
            let values = if kind == "~LST(" {
                args.iter().map(|value| (*value).to_owned()).collect()
            } else {
                sequence(&args).ok_or_else(|| {
                    ImportError::at(
                        &input.file(),
                        line,
                        "invalid ~SEQ: expected ~SEQ(NAME, [FIRST, [STEP,]] LAST), with whole \
                         numbers and at most 1000 steps",
                    )
                })?
            };
            let old = self.values.get(&name).cloned();
            let mut lines = Vec::new();
            for value in values {
                self.add(input, line, 1, text.len())?;
                self.values.insert(name.clone(), value);
                lines.extend(self.expand(
                    draft,
                    input,
                    line,
                    &format!("{head}{}", tail.trim_start()),
                )?);
            }
            match old {
                Some(old) => self.values.insert(name, old),
                None => self.values.remove(&name),
            };
            return Ok(lines);
        }
        Ok(vec![self.substitute(input, line, text)?])
    }

    fn substitute(
        &mut self,
        input: &Input,
        line: usize,
        text: &str,
    ) -> Result<String, ImportError> {
        let mut out = String::new();
        let mut rest = text;
        while let Some(at) = rest.find('$') {
            out.push_str(&rest[..at]);
            let behind = &rest[at + 1..];
            let (name, after) = match behind.strip_prefix('{') {
                Some(inner) => inner.split_once('}').unwrap_or((inner, "")),
                None => {
                    let is_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
                    behind.split_at(behind.find(|c| !is_name(c)).unwrap_or(behind.len()))
                }
            };
            let folder = input.path.rsplit_once('/').map_or(".", |(folder, _)| folder);
            let value = match name {
                "_PWD" => Some(folder.to_owned()),
                "_HASH" => Some("#".to_owned()),
                "_BANG" => Some("!".to_owned()),
                "_INSTANCE" => self.id.clone(),
                _ if name.starts_with("_RANDOM") => {
                    let why = "cannot import a random value; replace it with a fixed one";
                    return Err(ImportError::at(&input.file(), line, why));
                }
                _ => self.values.get(name).cloned(),
            };
            match value {
                Some(value) => {
                    self.add(input, line, value.matches('\n').count(), value.len())?;
                    out.push_str(&value);
                    rest = after;
                }
                None => {
                    out.push('$');
                    rest = behind;
                }
            }
        }
        out.push_str(rest);
        Ok(out)
    }

    fn line(
        &mut self,
        draft: &mut Draft,
        input: &Input,
        (line, text): (usize, &str),
        depth: usize,
        open: &mut Vec<Statement>,
        top: &mut Vec<Statement>,
    ) -> Result<(), ImportError> {
        let at = |why: &str| ImportError::at(&input.file(), line, why);
        if ["{{", "{%", "<%"]
            .iter()
            .any(|mark| text.split(['#', '!']).next().unwrap_or("").contains(mark))
        {
            return Err(ImportError::at(
                &input.file(),
                line,
                placeholder(text.trim()).unwrap_or_default(),
            ));
        }
        let tokens =
            tokens(text).ok_or_else(|| at("a quote is opened and never closed on this line"))?;
        let mut words: Vec<String> = Vec::new();
        for token in tokens {
            match token {
                Token::Word(word) => words.push(word),
                Token::Open if open.len() == NESTING_MAX => {
                    return Err(at(&format!(
                        "blocks are nested too deeply: the limit is {NESTING_MAX}. Look for a \
                         missing `}}`"
                    )));
                }
                Token::Open if words.is_empty() => {
                    // The brace may be on a line of its own.
                    let list = open.last_mut().map_or(&mut *top, |outer| &mut outer.block);
                    let Some(statement) = list.pop() else {
                        return Err(at("`{` without a keyword before it"));
                    };
                    open.push(statement);
                }
                Token::Open => {
                    let statement =
                        register_statement(draft, input, line, std::mem::take(&mut words), open)?;
                    open.push(statement);
                }
                Token::Close => {
                    if !words.is_empty() {
                        let statement = register_statement(
                            draft,
                            input,
                            line,
                            std::mem::take(&mut words),
                            open,
                        )?;
                        open.last_mut().map_or(&mut *top, |outer| &mut outer.block).push(statement);
                    }
                    let Some(mut statement) = open.pop() else {
                        return Err(at("`}` without a `{` before it"));
                    };
                    statement.end = line;
                    open.last_mut().map_or(&mut *top, |outer| &mut outer.block).push(statement);
                }
            }
        }
        if words.is_empty() {
            return Ok(());
        }
        if words[0].starts_with("include") && words.len() == 2 {
            let files = (self.include)(&input.path, &words[1])?;
            let directive = draft.ledger.read(&input.file(), line, "", &words.join(" "));
            if files.is_empty() {
                draft.ledger.dropped_placement(
                    directive,
                    "no file on this machine matches. If the old node has one, copy it here and \
                     repeat the import",
                );
                return Ok(());
            }
            if depth == DEPTH_MAX {
                return Err(at("includes are nested too deeply; check for a cycle"));
            }
            let names: Vec<&str> = files.iter().map(|file| file.path.as_str()).collect();
            draft.ledger.carried(directive, format!("read: {}", names.join(", ")));
            for mut file in files {
                file.reading = input.reading;
                self.file(draft, &file, depth + 1, open, top)?;
            }
            return Ok(());
        }
        let statement = register_statement(draft, input, line, words, open)?;
        open.last_mut().map_or(&mut *top, |outer| &mut outer.block).push(statement);
        Ok(())
    }
}

fn is_definition(text: &str) -> bool {
    text[1..].split_once('=').is_some_and(|(name, _)| {
        let name = name.trim();
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    })
}

/// The values of `~SEQ`, from the arguments `[FIRST, [STEP,]] LAST`. `None` if they are invalid or
/// need more than 1000 steps.
fn sequence(args: &[&str]) -> Option<Vec<String>> {
    let numbers: Vec<i64> = args.iter().map(|text| text.parse().ok()).collect::<Option<_>>()?;
    let (from, step, to) = match numbers.as_slice() {
        [to] => (1, 1, *to),
        [from, to] => (*from, 1, *to),
        [from, step, to] => (*from, *step, *to),
        _ => return None,
    };
    let count = to.checked_sub(from)?.checked_div(step)?;
    (0..=1000)
        .contains(&count)
        .then(|| (0..=count).map(|n| (from + n * step).to_string()).collect())
}

/// Builds a statement and registers it in the ledger.
fn register_statement(
    draft: &mut Draft,
    input: &Input,
    line: usize,
    words: Vec<String>,
    open: &[Statement],
) -> Result<Statement, ImportError> {
    let outer = open.last().map_or("", Statement::name);
    if !NAMES.contains(&words[0].as_str())
        && !BLOCKS_OF_NAMES.contains(&outer)
        && let Some(why) = words.iter().find_map(|word| placeholder(word))
    {
        return Err(ImportError::at(&input.file(), line, why));
    }
    let shown: Vec<&str> = match words.as_slice() {
        [name, rest @ ..] => std::iter::once(name.as_str())
            .chain(rest.iter().map(|word| mask_secret(name, word)))
            .collect(),
        [] => Vec::new(),
    };
    let directive = draft.ledger.read(&input.file(), line, "", &shown.join(" "));
    Ok(Statement { directive, line, end: line, path: input.path.clone(), words, block: Vec::new() })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str, node: Option<&str>) -> Result<Vec<Statement>, ImportError> {
        let input = Input {
            path: "k.conf".into(),
            node: node.map(str::to_owned),
            text: text.into(),
            reading: 1,
        };
        read(&mut Draft::default(), &input, &|_, _| Ok(Vec::new())).map(|(top, _)| top)
    }

    fn shape(all: &[Statement]) -> String {
        let one = |statement: &Statement| {
            let block = if statement.block.is_empty() {
                String::new()
            } else {
                format!("({})", shape(&statement.block))
            };
            statement.words.join("_") + &block
        };
        all.iter().map(one).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn statements_and_blocks() {
        for (text, want) in [
            ("a b # c\nd {! e\n f 'g h' \"i\\\"j\"\n}\n", "a_b d(f_g h_i\"j)"),
            ("a 80{\n b\n}", "a_80(b)"),
            ("a\n{\n b { c }\n}\nd", "a(b(c)) d"),
            ("$X=10.0.0.1\na $X/24 ${X}0", "a_10.0.0.1/24_10.0.0.10"),
            ("~SEQ(n, 1, 2, 5) a 10.0.0.$n", "a_10.0.0.1 a_10.0.0.3 a_10.0.0.5"),
            ("a ~LST(v, x, y) $v", "a_x a_y"),
        ] {
            assert_eq!(shape(&parse(text, None).unwrap()), want, "{text:?}");
        }
    }

    #[test]
    fn lines_for_one_node() {
        let text = "@a x 1\n@b x 2\n@^a y\n";
        assert_eq!(shape(&parse(text, Some("a.example")).unwrap()), "x_1");
        assert_eq!(shape(&parse(text, Some("b")).unwrap()), "x_2 y");
        assert!(parse(text, None).unwrap_err().why.contains("=k.conf"));
    }

    #[test]
    fn mistakes_have_a_line() {
        for (text, line) in [
            ("a {\n", 1),
            ("a\n}\n", 2),
            ("a\nb \"c\n", 2),
            ("{\n", 1),
            ("a {\n ip {{ vip }}\n}", 2),
            ("interface <interface>", 1),
            ("x $UNDEFINED", 1),
            ("x ${_RANDOM 1 2}", 1),
            ("a {\n".repeat(100_000).as_str(), 17),
            ("a\n{\n".repeat(100_000).as_str(), 34),
            ("~SEQ(a, 250) ~SEQ(b, 250) ~SEQ(c, 250) x $a.$b.$c", 1),
            ("~SEQ(a, 1) ".repeat(100_000).as_str(), 1),
            (format!("$A=12345678\n{}", "$A=$A$A\n".repeat(100)).as_str(), 20),
        ] {
            assert_eq!(parse(text, None).unwrap_err().line, Some(line), "{text:.80}");
        }
    }
}

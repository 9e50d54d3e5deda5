//! Parses multi-line configuration text. A trailing `\` continues a line, and comments belong to
//! the following definition.

use xml::{Element, Node};

use crate::grammar::{self, AgentResolver, Definition};
use crate::words;

/// Parses all definitions. The error lists every syntax error, each prefixed with its line number.
pub fn definitions(text: &str, agents: &dyn AgentResolver) -> Result<Vec<Definition>, String> {
    let mut definitions = Vec::new();
    let mut errors: Vec<String> = Vec::new();
    let mut comments: Vec<String> = Vec::new();
    let mut pending = String::new();
    let mut first_line = 0;
    // Some editors begin a file with a byte-order mark.
    for (n, line) in lines(text.trim_start_matches('\u{feff}')).enumerate() {
        if ends_a_script(line) {
            // Ignore the command, since the definitions are committed together.
            pending.truncate(pending.trim_end().len());
            if pending.is_empty() {
                continue;
            }
        } else if pending.is_empty() {
            first_line = n + 1;
        }
        let line = if ends_a_script(line) { "" } else { line };
        if let Some(head) = line.trim_end().strip_suffix('\\') {
            pending.push_str(head);
            pending.push(' ');
            continue;
        }
        let whole = std::mem::take(&mut pending) + line;
        let whole = whole.trim();
        if whole.starts_with('#') {
            comments.push(whole.to_owned());
        } else if !whole.is_empty() {
            let own = std::mem::take(&mut comments);
            match parse_line(whole, agents) {
                Ok(mut definition) => {
                    add_comments(&mut definition, &own);
                    definitions.push(definition);
                }
                Err(error) => errors.push(format!("{first_line}: {error}")),
            }
        }
    }
    if !pending.trim().is_empty() {
        errors.push(format!(
            "{first_line}: unexpected end of input after `\\`; remove the backslash or \
             complete the definition"
        ));
    }
    if errors.is_empty() { Ok(definitions) } else { Err(errors.join("\n")) }
}

/// Splits text at LF, CRLF or a bare CR.
pub fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().flat_map(|line| line.split('\r'))
}

/// Whether the line is a command that ends a crm script. Some published examples have a stray `\`
/// before it, which would otherwise make it part of the last definition.
pub fn ends_a_script(line: &str) -> bool {
    matches!(line.trim(), "commit" | "quit" | "exit" | "bye" | "end" | "up")
}

/// Parses one logical line. Raw XML is not split into words, because that would remove its quotes.
fn parse_line(line: &str, agents: &dyn AgentResolver) -> Result<Definition, String> {
    let words = match line.split_once(char::is_whitespace) {
        Some((head, rest)) if head.eq_ignore_ascii_case("xml") => {
            vec![head.to_owned(), rest.to_owned()]
        }
        _ => words::split(line).map_err(|error| error.to_string())?,
    };
    grammar::parse(&words, agents).map_err(|error| error.to_string())
}

/// Attaches comments to a definition, as the first children of its element.
fn add_comments(definition: &mut Definition, lines: &[String]) {
    let element = match definition {
        Definition::Object { element, .. } => element,
        Definition::Defaults { set, .. } => set,
        Definition::Fencing { comments, .. } => {
            comments.extend_from_slice(lines);
            return;
        }
        Definition::Monitor { .. } => return,
    };
    prepend(element, lines);
}

/// Inserts lines as XML comments before an element's children.
pub fn prepend(element: &mut Element, lines: &[String]) {
    let comments = lines.iter().map(|line| Node::comment(line.as_str()));
    element.nodes_mut().splice(0..0, comments);
}

/// The lines of an element's direct comments, each starting with `#`.
pub fn comments_in(element: &Element) -> Vec<String> {
    lines_of(element.nodes())
}

/// The comment lines in a list of XML nodes, with terminal controls escaped.
pub fn lines_of<'a>(nodes: impl IntoIterator<Item = &'a Node>) -> Vec<String> {
    let comments = nodes.into_iter().filter_map(|node| match node {
        Node::Comment(text) => Some(text.trim()),
        _ => None,
    });
    let lines = comments.flat_map(str::lines).map(str::trim).filter(|line| !line.is_empty());
    lines
        .map(base::text::escape_lines)
        .map(|line| if line.starts_with('#') { line.into_owned() } else { format!("# {line}") })
        .collect()
}

#[cfg(test)]
mod tests;

//! `corosync.conf` as text, with the position of each section and key. No I/O.
//!
//! It uses the engine's lexer, so both always interpret a line in the same way.

mod edit;

pub use edit::EditError;

use crate::lexer::{Line, LineError, lex};

const LINK_MAX: u8 = 7;

/// Why a file cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConfError {
    #[error("line {0}: {1}")]
    Line(usize, LineError),
    /// `}` without a `{`.
    #[error("line {0}: this closing brace has no opening brace; remove it or add one")]
    NotOpen(usize),
    /// A section without an end.
    #[error("line {0}: the section `{1}` that begins here has no closing brace; add one")]
    NotClosed(usize, String),
    /// A path that is not `SECTION.KEY`.
    #[error("expected the path of a value, such as totem.token, found `{0}`")]
    NoPath(String),
}

/// A `key: value` line. `line` is its index, from 0.
#[derive(Debug)]
struct Pair {
    line: usize,
    key: String,
    value: Vec<u8>,
}

/// A section. `open` and `close` are the indices, from 0, of the lines with its braces.
#[derive(Debug, Default)]
struct Section {
    name: String,
    open: usize,
    close: usize,
    pairs: Vec<Pair>,
    sections: Vec<Section>,
}

impl Section {
    /// All subsections with this path.
    fn below<'a>(&'a self, path: &[&str]) -> Vec<&'a Section> {
        let Some((first, rest)) = path.split_first() else { return vec![self] };
        self.sections.iter().filter(|s| s.name == *first).flat_map(|s| s.below(rest)).collect()
    }

    fn value(&self, key: &str) -> Option<String> {
        let pair = self.pairs.iter().rfind(|pair| pair.key == key)?;
        Some(String::from_utf8_lossy(&pair.value).into_owned())
    }
}

/// A nodelist entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    pub name: Option<String>,
    pub id: Option<String>,
    /// Its address on each link, by the link's number.
    pub addresses: Vec<(u8, String)>,
}

/// A file's lines, including their line feeds, and its section tree.
#[derive(Debug)]
pub struct Conf {
    lines: Vec<Vec<u8>>,
    root: Section,
}

impl Conf {
    /// Reads a file.
    ///
    /// # Errors
    /// A line is invalid or the braces do not match.
    pub fn parse(text: &[u8]) -> Result<Conf, ConfError> {
        let lines: Vec<Vec<u8>> =
            text.split_inclusive(|c| *c == b'\n').map(<[u8]>::to_vec).collect();
        let mut open: Vec<Section> = Vec::new();
        let mut here = Section::default();
        for (at, raw) in lines.iter().enumerate() {
            let raw = raw.strip_suffix(b"\n").unwrap_or(raw);
            match lex(raw).map_err(|error| ConfError::Line(at + 1, error))?.0 {
                Line::Blank => {}
                Line::Pair(key, value) => here.pairs.push(Pair { line: at, key, value }),
                Line::Open(name) => {
                    let inner = Section { name, open: at, ..Section::default() };
                    open.push(std::mem::replace(&mut here, inner));
                }
                Line::Close => {
                    let outer = open.pop().ok_or(ConfError::NotOpen(at + 1))?;
                    let mut inner = std::mem::replace(&mut here, outer);
                    inner.close = at;
                    here.sections.push(inner);
                }
            }
        }
        if !open.is_empty() {
            return Err(ConfError::NotClosed(here.open + 1, here.name));
        }
        Ok(Conf { lines, root: here })
    }

    /// All values at a path such as `nodelist.node.ring0_addr`.
    pub fn get(&self, path: &str) -> Result<Vec<String>, ConfError> {
        let (sections, key) = split(path)?;
        let found = self.root.below(&sections).into_iter().flat_map(|section| &section.pairs);
        Ok(found
            .filter(|pair| pair.key == key)
            .map(|pair| String::from_utf8_lossy(&pair.value).into_owned())
            .collect())
    }

    /// The value that counts if a key is repeated. An empty one counts as not set.
    pub fn last(&self, path: &str) -> Option<String> {
        self.get(path).ok()?.pop().filter(|value| !value.is_empty())
    }

    /// The keys and values of the sections with this path.
    pub fn pairs(&self, path: &[&str]) -> Vec<(String, String)> {
        pairs_of(&self.root.below(path))
    }

    /// The keys and values in the link's section `interface`, without its number.
    pub fn link_options(&self, link: u8) -> Vec<(String, String)> {
        let mut pairs = pairs_of(&self.interfaces(link));
        pairs.retain(|(key, _)| key != "linknumber");
        pairs
    }

    /// A section without `linknumber` belongs to link 0.
    fn interfaces(&self, link: u8) -> Vec<&Section> {
        let mut all = self.root.below(&["totem", "interface"]);
        all.retain(|it| it.value("linknumber").map_or(Ok(0), |it| it.parse()) == Ok(link));
        all
    }

    pub fn nodes(&self) -> Vec<Node> {
        let nodes = self.root.below(&["nodelist", "node"]);
        let node = |n: &&Section| Node {
            name: n.value("name"),
            id: n.value("nodeid"),
            addresses: (0..=LINK_MAX)
                .filter_map(|link| Some((link, n.value(&format!("ring{link}_addr"))?)))
                .collect(),
        };
        nodes.iter().map(node).collect()
    }
}

fn pairs_of(sections: &[&Section]) -> Vec<(String, String)> {
    let found = sections.iter().flat_map(|section| &section.pairs);
    found.map(|it| (it.key.clone(), String::from_utf8_lossy(&it.value).into_owned())).collect()
}

/// Splits a path such as `totem.interface.ttl` into its section names and its key.
fn split(path: &str) -> Result<(Vec<&str>, &str), ConfError> {
    let no_path = || ConfError::NoPath(path.to_owned());
    let (sections, key) = path.rsplit_once('.').ok_or_else(no_path)?;
    if key.is_empty() || sections.split('.').any(str::is_empty) {
        return Err(no_path());
    }
    Ok((sections.split('.').collect(), key))
}

/// A unified diff with this many lines of context.
pub fn diff(old: &[u8], new: &[u8], context: usize) -> String {
    let (old, new) = (String::from_utf8_lossy(old), String::from_utf8_lossy(new));
    similar::TextDiff::from_lines(&*old, &*new).unified_diff().context_radius(context).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "totem {\n  token:  1000  # one second\n  interface {\n    linknumber: 0\n  }\n}\nnodelist {\n  node {\n    ring0_addr: 10.0.0.1\n  }\n  node {\n    ring0_addr: 10.0.0.2\n  }\n}\n";

    #[test]
    fn values_are_found_by_their_path() {
        let conf = Conf::parse(FILE.as_bytes()).unwrap();
        for (path, values) in [
            ("totem.token", vec!["1000"]),
            ("totem.interface.linknumber", vec!["0"]),
            ("nodelist.node.ring0_addr", vec!["10.0.0.1", "10.0.0.2"]),
            ("totem.nosuch", vec![]),
            ("nosuch.token", vec![]),
        ] {
            assert_eq!(conf.get(path).unwrap(), values, "{path}");
        }
        for path in ["totem", "", ".", "totem.", ".token", "a..b"] {
            assert_eq!(conf.get(path), Err(ConfError::NoPath(path.into())));
        }
    }

    #[test]
    fn syntax_errors_report_their_line() {
        for (text, error) in [
            ("totem {\n", ConfError::NotClosed(1, "totem".into())),
            ("a: b\n}\n", ConfError::NotOpen(2)),
            ("a\n", ConfError::Line(1, LineError::Unknown)),
        ] {
            assert_eq!(Conf::parse(text.as_bytes()).unwrap_err(), error, "{text:?}");
        }
    }
}

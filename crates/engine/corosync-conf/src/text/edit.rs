//! Edits the text of `corosync.conf`. No I/O.
//!
//! Only the affected lines change. Comments, order, whitespace and encoding are preserved.

use std::ops::Range;

use crate::lexer::{Line, lex};

use super::{Conf, ConfError, Pair, Section, split};

/// Why a file cannot be edited.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EditError {
    /// The file or the path is invalid.
    #[error(transparent)]
    Conf(#[from] ConfError),
    /// The section of a value to be set is missing.
    #[error("section `{0}` does not exist; add it with `crm corosync edit`")]
    NoSection(String),
    /// The path matches more than one location.
    #[error(
        "`{path}` is ambiguous: it matches {places} places (lines {lines}); change the right one with \
         `crm corosync edit`"
    )]
    Several { path: String, places: usize, lines: String },
    /// A value that cannot be written on one line.
    #[error(
        "`{0}` is not a valid value: expected one non-empty line without `{{`, a comment or \
         surrounding spaces; a node's name or address may contain no spaces"
    )]
    Value(String),
    /// A node with this address or name already exists, on this line.
    #[error("a node with `{0}` is on line {1} already; each node needs its own name and address")]
    Known(String, usize),
    #[error("no node has the address or name `{0}`; known nodes: {1}")]
    NoNode(String, String),
}

impl Section {
    /// The strings that identify a node, each with its line index: its addresses, then its name.
    fn names(&self) -> impl Iterator<Item = (usize, String)> + '_ {
        let is_address = |key: &str| key.starts_with("ring") && key.ends_with("_addr");
        let pairs = move |addresses: bool| {
            self.pairs.iter().filter(move |pair| match addresses {
                true => is_address(&pair.key),
                false => pair.key == "name",
            })
        };
        pairs(true)
            .chain(pairs(false))
            .map(|pair| (pair.line, String::from_utf8_lossy(&pair.value).into_owned()))
    }
}

impl Conf {
    pub fn text(&self) -> Vec<u8> {
        self.lines.concat()
    }

    /// Sets the value at a path; a missing one is added to its section.
    ///
    /// # Errors
    /// The section is missing or the path is ambiguous.
    pub fn set(&mut self, path: &str, value: &str) -> Result<(), EditError> {
        let (at, line) = self.line_for(&self.root.below(&split(path)?.0), path, value)?;
        self.splice(at, vec![line])
    }

    /// The line that sets the key of `path` in one of `sections`, and the lines that it replaces.
    fn line_for(
        &self,
        sections: &[&Section],
        path: &str,
        value: &str,
    ) -> Result<(Range<usize>, Vec<u8>), EditError> {
        let (names, key) = split(path)?;
        let pairs: Vec<&Pair> =
            sections.iter().flat_map(|s| &s.pairs).filter(|pair| pair.key == key).collect();
        let several = |lines: Vec<usize>| EditError::Several {
            path: path.to_owned(),
            places: lines.len(),
            lines: lines.iter().map(|at| (at + 1).to_string()).collect::<Vec<_>>().join(", "),
        };
        let (at, line) = match (&pairs[..], sections) {
            ([pair], _) => {
                (pair.line..pair.line + 1, replaced(&self.lines[pair.line], pair, value))
            }
            ([], []) => return Err(EditError::NoSection(names.join("."))),
            ([], [section]) => {
                let at = section.pairs.last().map_or(section.open, |pair| pair.line) + 1;
                (at..at, self.new_pair_line(section, key, value))
            }
            ([], _) => return Err(several(sections.iter().map(|s| s.open).collect())),
            _ => return Err(several(pairs.iter().map(|pair| pair.line).collect())),
        };
        let wanted = Line::Pair(key.to_owned(), value.as_bytes().to_vec());
        let is_one_line = line.iter().filter(|c| **c == b'\n').count() <= 1;
        let read = lex(line.strip_suffix(b"\n").unwrap_or(&line));
        if value.is_empty() || !is_one_line || read.map(|read| read.0) != Ok(wanted) {
            return Err(EditError::Value(value.to_owned()));
        }
        Ok((at, line))
    }

    /// Sets the address on a link of the node at this position of [`Conf::nodes`].
    pub fn set_address(&mut self, node: usize, link: u8, address: &str) -> Result<(), EditError> {
        let node = Vec::from_iter(self.root.below(&["nodelist", "node"]).get(node).copied());
        let (at, line) =
            self.line_for(&node, &format!("nodelist.node.ring{link}_addr"), address)?;
        self.splice(at, vec![line])
    }

    /// Sets a key in the link's section `interface`, which is added if it is missing.
    pub fn set_link_option(&mut self, link: u8, key: &str, value: &str) -> Result<(), EditError> {
        if self.interfaces(link).is_empty()
            && let Some(totem) = self.root.below(&["totem"]).last()
        {
            let (outer, at) = (self.inner_indent(totem), totem.close);
            let line = |text: &str| [&outer[..], text.as_bytes()].concat();
            let number = [deeper(&outer), format!("linknumber: {link}\n").into_bytes()].concat();
            self.splice(at..at, vec![line("interface {\n"), number, line("}\n")])?;
        }
        let path = format!("totem.interface.{key}");
        let (at, line) = self.line_for(&self.interfaces(link), &path, value)?;
        self.splice(at, vec![line])
    }

    pub fn remove_link_option(&mut self, link: u8, key: &str) -> Result<(), EditError> {
        let pairs = self.interfaces(link).into_iter().flat_map(|section| &section.pairs);
        let lines = Vec::from_iter(pairs.filter(|it| it.key == key).map(|it| it.line));
        lines.into_iter().rev().try_for_each(|at| self.splice(at..at + 1, Vec::new()))
    }

    /// Removes the link's addresses and its section `interface`.
    pub fn remove_link(&mut self, link: u8) -> Result<(), EditError> {
        let all = Vec::from_iter(self.interfaces(link).iter().map(|it| it.open..it.close + 1));
        all.into_iter().rev().try_for_each(|lines| self.splice(lines, Vec::new()))?;
        self.remove(&format!("nodelist.node.ring{link}_addr"))
    }

    /// As [`Conf::set`], but adds the missing sections below the outermost one.
    pub fn set_with_sections(&mut self, path: &str, value: &str) -> Result<(), EditError> {
        let (names, _) = split(path)?;
        for depth in 1..names.len() {
            if self.root.below(&names[..=depth]).is_empty()
                && let Some(outer) = self.root.below(&names[..depth]).last()
            {
                let (before, at) = (self.inner_indent(outer), outer.close);
                let line = |text: &str| [&before[..], text.as_bytes()].concat();
                self.splice(at..at, vec![line(&format!("{} {{\n", names[depth])), line("}\n")])?;
            }
        }
        self.set(path, value)
    }

    /// Removes all sections with this path.
    pub fn remove_section(&mut self, path: &[&str]) -> Result<(), EditError> {
        let all = Vec::from_iter(self.root.below(path).iter().map(|it| it.open..it.close + 1));
        all.into_iter().rev().try_for_each(|lines| self.splice(lines, Vec::new()))
    }

    /// Removes all values at a path.
    ///
    /// # Errors
    /// The path is invalid.
    pub fn remove(&mut self, path: &str) -> Result<(), EditError> {
        let (names, key) = split(path)?;
        let pairs = self.root.below(&names).into_iter().flat_map(|section| &section.pairs);
        let lines: Vec<usize> = pairs.filter(|pair| pair.key == key).map(|p| p.line).collect();
        lines.into_iter().rev().try_for_each(|at| self.splice(at..at + 1, Vec::new()))
    }

    /// Appends a node with one link. Returns its id, which is the highest existing id plus one.
    ///
    /// # Errors
    /// The nodelist is missing or already contains the node.
    pub fn add_node(&mut self, address: &str, name: Option<&str>) -> Result<u32, EditError> {
        self.add_linked_node(&[(0, address.to_owned())], name)
    }

    /// As [`Conf::add_node`], with an address for each link.
    pub fn add_linked_node(
        &mut self,
        addresses: &[(u8, String)],
        name: Option<&str>,
    ) -> Result<u32, EditError> {
        let lists = self.root.below(&["nodelist"]);
        let Some(list) = lists.last() else {
            return Err(EditError::NoSection("nodelist".into()));
        };
        let nodes = self.root.below(&["nodelist", "node"]);
        for word in addresses.iter().map(|(_, address)| address.as_str()).chain(name) {
            let known = nodes.iter().flat_map(|node| node.names()).find(|(_, known)| known == word);
            if let Some((line, _)) = known {
                return Err(EditError::Known(word.to_owned(), line + 1));
            }
        }
        let ids = nodes.iter().filter_map(|node| node.value("nodeid")?.parse::<u32>().ok());
        let id = ids.max().unwrap_or(0).saturating_add(1);
        let outer = indent(&self.lines[list.open]);
        // Copy the indentation of the last node: of its braces and of its keys.
        let (before, at, inner) = match list.sections.last() {
            Some(last) => {
                let pair = last.pairs.first().map(|pair| indent(&self.lines[pair.line]));
                (indent(&self.lines[last.open]), last.close + 1, pair)
            }
            None => ([&outer[..], b"\t"].concat(), list.open + 1, None),
        };
        let inner = inner.unwrap_or_else(|| [&before[..], b"\t"].concat());
        let mut lines = vec![[&before[..], b"node {\n"].concat()];
        let links = addresses.iter().map(|(link, address)| (format!("ring{link}_addr"), address));
        let links = links.map(|(key, address)| (key, address.clone()));
        let name = name.map(|name| ("name".to_owned(), name.to_owned()));
        let id_pair = ("nodeid".to_owned(), id.to_string());
        for (key, value) in links.chain(name).chain([id_pair]) {
            let line = format!("{key}: {value}");
            if lex(line.as_bytes()).map(|read| read.0)
                != Ok(Line::Pair(key, value.as_bytes().to_vec()))
                || value.is_empty()
                || value.contains(char::is_whitespace)
            {
                return Err(EditError::Value(value));
            }
            lines.push([&inner[..], line.as_bytes(), b"\n"].concat());
        }
        lines.push([&before[..], b"}\n"].concat());
        let old_count = nodes.len();
        self.splice(at..at, lines)?;
        self.update_quorum_settings(old_count)?;
        Ok(id)
    }

    /// Removes the node with this address or name.
    pub fn delete_node(&mut self, word: &str) -> Result<(), EditError> {
        let nodes = self.root.below(&["nodelist", "node"]);
        let Some(node) = nodes.iter().find(|node| node.names().any(|(_, known)| known == word))
        else {
            let known = nodes.iter().filter_map(|node| node.names().next()).map(|(_, name)| name);
            let known: Vec<String> = known.collect();
            return Err(EditError::NoNode(word.to_owned(), known.join(" ")));
        };
        let (mut lines, old_count) = (node.open..node.close + 1, nodes.len());
        // Also remove the blank line after the node.
        let is_empty = |line: &Vec<u8>| line.trim_ascii().is_empty();
        if self.lines.get(lines.end).is_some_and(is_empty) {
            lines.end += 1;
        }
        self.splice(lines, Vec::new())?;
        self.update_quorum_settings(old_count)
    }

    /// Sets `two_node` if there are exactly two nodes and no quorum device, and clears it
    /// otherwise.
    pub fn update_two_node(&mut self) -> Result<(), EditError> {
        if self.get("quorum.provider")?.first().is_some_and(|it| it == "corosync_votequorum") {
            let wanted =
                self.nodes().len() == 2 && self.root.below(&["quorum", "device"]).is_empty();
            let has = self.get("quorum.two_node")?.first().is_some_and(|value| value != "0");
            if wanted != has {
                self.set("quorum.two_node", if wanted { "1" } else { "0" })?;
            }
        }
        Ok(())
    }

    /// Updates `two_node`, and `expected_votes` if it equalled the old number of nodes.
    fn update_quorum_settings(&mut self, old_count: usize) -> Result<(), EditError> {
        self.update_two_node()?;
        if self.get("quorum.expected_votes")?.first() == Some(&old_count.to_string()) {
            self.set("quorum.expected_votes", &self.nodes().len().to_string())?;
        }
        Ok(())
    }

    /// That of the section's last key, or one level more than the section has.
    fn inner_indent(&self, section: &Section) -> Vec<u8> {
        if let Some(pair) = section.pairs.last() {
            return indent(&self.lines[pair.line]);
        }
        deeper(&indent(&self.lines[section.open]))
    }

    fn new_pair_line(&self, section: &Section, key: &str, value: &str) -> Vec<u8> {
        [&self.inner_indent(section)[..], format!("{key}: {value}\n").as_bytes()].concat()
    }

    /// Replaces a range of lines and parses the result. On error, nothing changes.
    fn splice(&mut self, at: Range<usize>, new: Vec<Vec<u8>>) -> Result<(), EditError> {
        let mut lines = self.lines.clone();
        lines.splice(at, new);
        *self = Conf::parse(&lines.concat())?;
        Ok(())
    }
}

fn indent(line: &[u8]) -> Vec<u8> {
    line.iter().take_while(|c| matches!(c, b' ' | b'\t')).copied().collect()
}

fn deeper(outer: &[u8]) -> Vec<u8> {
    let level: &[u8] = if outer.ends_with(b"    ") { b"    " } else { b"\t" };
    [outer, level].concat()
}

/// Replaces the value in a line and keeps the text around it.
fn replaced(line: &[u8], pair: &Pair, value: &str) -> Vec<u8> {
    let colon = line.iter().position(|c| *c == b':').map_or(line.len(), |at| at + 1);
    let (head, tail) = line.split_at(colon);
    if pair.value.is_empty() {
        return [head, b" ", value.as_bytes(), tail].concat();
    }
    match tail.windows(pair.value.len()).position(|part| part == pair.value) {
        Some(at) => [head, &tail[..at], value.as_bytes(), &tail[at + pair.value.len()..]].concat(),
        // Cannot happen, since the lexer found the value in this line. The caller would see no
        // change.
        None => line.to_vec(),
    }
}

#[cfg(test)]
#[path = "edit_tests.rs"]
mod tests;

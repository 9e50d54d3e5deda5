//! Parses `corosync.conf` and `uidgid.d/*` into cmap keys.
//!
//! Section names become key prefixes. Repeatable sections get a distinct prefix: an interface its
//! link number, a node its position, and a logging subsystem its name. `uidgid` entries become
//! `uidgid.config.uid.N` or `uidgid.config.gid.N`. Parsing stops at the first error. Unknown and
//! obsolete keys are kept and reported as warnings.
//!
//! Source: `spec/corosync-conf-and-tools.md` §1, §1.1.

use std::collections::{BTreeMap, BTreeSet};

use base::limits::NODES_MAX;

use super::dscp;
use super::keys::{self, KeyStatus};
use super::lexer::{self, LINE_MAX, Line, LineError};
use crate::cmap::{self, Value};

/// An error and its location. Prints as upstream's `parser error: FILE:LINE: TEXT`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("parser error: {file}:{line}: {what}")]
pub struct ParseError {
    pub file: String,
    /// The line, from 1.
    pub line: usize,
    /// What is wrong and, for values, what is allowed.
    pub what: String,
}

/// Resolves user and group names for `uidgid {}`.
pub trait Accounts {
    fn uid(&self, name: &str) -> Option<u32>;
    fn gid(&self, name: &str) -> Option<u32>;
}

#[derive(Debug, Default, Clone, PartialEq)]
pub struct Parsed {
    pub keys: BTreeMap<String, Value>,
    /// At most one warning per key.
    pub warnings: Vec<String>,
}

/// The kind of an open section. The keys of a `Plain` one are stored under its own path.
#[derive(Debug, Clone, PartialEq)]
enum Section {
    Plain,
    Interface(Interface),
    Member,
    Node,
    LoggerSubsys { subsys: Option<String>, items: Vec<(String, Vec<u8>)> },
    LoggingDaemon { name: Option<String>, subsys: Option<String>, items: Vec<(String, Vec<u8>)> },
    UidGid,
}

#[derive(Debug, Clone, PartialEq, Default)]
struct Interface {
    link: u8,
    /// The legacy `ringnumber`, if the section has no `linknumber`.
    ring: Option<u8>,
    /// The line on which the section begins.
    line: usize,
    keys: BTreeMap<&'static str, Value>,
    members: Vec<Vec<u8>>,
}

const INTERFACE_KEYS: &[&str] = &[
    "bindnetaddr",
    "mcastaddr",
    "broadcast",
    "mcastport",
    "ttl",
    "knet_link_priority",
    "knet_ping_interval",
    "knet_ping_timeout",
    "knet_ping_precision",
    "knet_pong_count",
    "knet_transport",
];

/// Reads `corosync.conf`.
///
/// # Errors
/// The first error. `into` is then incomplete and must not be used.
pub fn parse(
    file: &str,
    content: &[u8],
    accounts: &dyn Accounts,
    into: &mut Parsed,
) -> Result<(), ParseError> {
    Parser::new(file, accounts, into, false).run(content)
}

/// Reads one file of `uidgid.d`.
///
/// # Errors
/// As [`parse`]. Sections other than `uidgid` are an error.
pub fn parse_uidgid_file(
    file: &str,
    content: &[u8],
    accounts: &dyn Accounts,
    into: &mut Parsed,
) -> Result<(), ParseError> {
    Parser::new(file, accounts, into, true).run(content)
}

struct Parser<'a> {
    file: &'a str,
    accounts: &'a dyn Accounts,
    into: &'a mut Parsed,
    only_uidgid: bool,
    line: usize,
    /// The open sections with their names, outermost first.
    stack: Vec<(String, Section)>,
    /// The number of closed `node` sections, which is also the position of the current one.
    nodes: usize,
    /// Interfaces of legacy redundant rings. Their meaning depends on the rest of the file.
    rings: Vec<Interface>,
    /// The keys and other topics that already have a warning.
    warned: BTreeSet<String>,
}

impl<'a> Parser<'a> {
    fn new(
        file: &'a str,
        accounts: &'a dyn Accounts,
        into: &'a mut Parsed,
        only_uidgid: bool,
    ) -> Parser<'a> {
        Parser {
            file,
            accounts,
            into,
            only_uidgid,
            line: 0,
            stack: Vec::new(),
            nodes: 0,
            rings: Vec::new(),
            warned: BTreeSet::new(),
        }
    }

    fn error(&self, what: impl Into<String>) -> ParseError {
        ParseError { file: self.file.to_owned(), line: self.line, what: what.into() }
    }

    fn run(mut self, content: &[u8]) -> Result<(), ParseError> {
        let body = content.strip_suffix(b"\n").unwrap_or(content);
        if !body.is_empty() {
            for raw in body.split(|c| *c == b'\n') {
                self.line += 1;
                let lexed = lexer::lex(raw);
                let (line, had_comment) =
                    lexed.map_err(|bad| self.error(describe_line_error(bad, raw)))?;
                if had_comment {
                    self.warn(
                        "annotation".into(),
                        "text after ` #` or ` //` at the end of a line is ignored; move the \
                         comment to its own line, because upstream Corosync does not support \
                         comments there"
                            .into(),
                    );
                }
                match line {
                    Line::Blank => {}
                    Line::Open(name) => self.open(name)?,
                    Line::Pair(key, value) => self.pair(key, value)?,
                    Line::Close => self.close()?,
                }
            }
        }
        if !self.stack.is_empty() {
            return Err(self.error("Missing closing brace"));
        }
        self.store_legacy_rings()
    }

    /// Stores the interfaces that have a nonzero `ringnumber`. With a nodelist (Corosync 3),
    /// `ringnumber` is ignored and the section applies to link 0. In older files it describes a
    /// second ring, whose settings must not replace those of the first.
    fn store_legacy_rings(&mut self) -> Result<(), ParseError> {
        for mut interface in std::mem::take(&mut self.rings) {
            self.line = interface.line;
            if let Some(ring) = interface.ring
                && self.nodes == 0
            {
                self.warn(
                    format!("ring {ring}"),
                    format!(
                        "ignoring the interface with ringnumber {ring}: a redundant ring needs a \
                         nodelist. Set `transport: knet`, replace `ringnumber` with `linknumber`, \
                         and add a nodelist with ring0_addr and ring{ring}_addr for each node"
                    ),
                );
                interface.link = ring;
            }
            self.close_interface(interface)?;
        }
        Ok(())
    }

    fn warn(&mut self, about: String, text: String) {
        if self.warned.insert(about) {
            self.into.warnings.push(format!("{}:{}: {text}", self.file, self.line));
        }
    }

    /// The path of the open sections, as the file has them.
    fn path(&self) -> String {
        let names: Vec<&str> = self.stack.iter().map(|(name, _)| name.as_str()).collect();
        names.join(".")
    }

    fn open(&mut self, name: String) -> Result<(), ParseError> {
        let outer = self.path();
        let path = if outer.is_empty() { name.clone() } else { format!("{outer}.{name}") };
        if is_too_long(&outer, &name) {
            return Err(self.error("Start of section makes total cmap path too long"));
        }
        let section = match path.as_str() {
            "totem.interface" => {
                Section::Interface(Interface { line: self.line, ..Interface::default() })
            }
            "totem.interface.member" => Section::Member,
            "nodelist.node" => Section::Node,
            "logging.logger_subsys" => Section::LoggerSubsys { subsys: None, items: Vec::new() },
            "logging.logging_daemon" => {
                Section::LoggingDaemon { name: None, subsys: None, items: Vec::new() }
            }
            "uidgid" => Section::UidGid,
            _ => Section::Plain,
        };
        if self.only_uidgid && section != Section::UidGid {
            return Err(self.error("uidgid: Can't add subsection different than uidgid"));
        }
        if path == "nodelist" {
            // As upstream: a second nodelist starts over, its nodes replace those of the first.
            self.nodes = 0;
        }
        if path == "service" {
            self.warn(
                "service".into(),
                "section `service` is obsolete and ignored: start pacemakerd separately".into(),
            );
        }
        if section == Section::Node && self.nodes >= NODES_MAX {
            let what = format!("nodelist: too many nodes; a ring has at most {NODES_MAX} nodes");
            return Err(self.error(what));
        }
        self.stack.push((name, section));
        Ok(())
    }

    fn pair(&mut self, key: String, value: Vec<u8>) -> Result<(), ParseError> {
        let path = self.path();
        let full = if path.is_empty() { key.clone() } else { format!("{path}.{key}") };
        if is_too_long(&path, &key) {
            return Err(self.error("New key makes total cmap path too long"));
        }
        self.warn_about_key(&path, &key, &full);
        if keys::is_ignored_switch(&path, &key, &String::from_utf8_lossy(&value)) {
            let value = String::from_utf8_lossy(&value);
            let text = format!("the value `{value}` of `{full}` has no effect: expected yes or no");
            self.warn(full.clone(), text);
        }
        let typed = self.typed(&path, &key, &full, &value)?;
        let line_error = |parser: &Parser<'_>, what: &str| Err(parser.error(what));
        let Some((_, section)) = self.stack.last_mut() else {
            return self.store(full, typed);
        };
        match section {
            Section::Plain => self.store(full, typed),
            Section::Interface(interface) => {
                if let Value::U8(link) = typed
                    && key == "linknumber"
                {
                    interface.link = link;
                    interface.ring = None;
                    return Ok(());
                }
                if key == "ringnumber" && interface.link == 0 {
                    interface.ring =
                        String::from_utf8_lossy(&value).parse().ok().filter(|ring| *ring > 0);
                }
                match INTERFACE_KEYS.iter().find(|known| **known == key) {
                    Some(known) => {
                        interface.keys.insert(known, typed);
                        Ok(())
                    }
                    None => self.store(full, typed),
                }
            }
            Section::Member => {
                if key != "memberaddr" {
                    return line_error(self, "Only memberaddr is allowed in member section");
                }
                let depth = self.stack.len();
                if let Some((_, Section::Interface(outer))) = self.stack.get_mut(depth - 2) {
                    outer.members.push(value);
                }
                Ok(())
            }
            Section::Node => {
                let node = self.nodes;
                self.store(format!("nodelist.node.{node}.{key}"), typed)
            }
            Section::LoggerSubsys { subsys, items } => {
                if key == "subsys" {
                    *subsys = Some(String::from_utf8_lossy(&value).into_owned());
                }
                items.push((key, value));
                Ok(())
            }
            Section::LoggingDaemon { name, subsys, items } => {
                match key.as_str() {
                    "name" => *name = Some(String::from_utf8_lossy(&value).into_owned()),
                    "subsys" => {
                        *subsys = Some(String::from_utf8_lossy(&value).into_owned());
                        items.push((key, value));
                    }
                    _ => items.push((key, value)),
                }
                Ok(())
            }
            Section::UidGid => self.uidgid(&key, &value),
        }
    }

    fn warn_about_key(&mut self, path: &str, key: &str, full: &str) {
        let suggestion =
            keys::suggestion(path, key).map(|name| format!(": did you mean `{name}`?"));
        match keys::key_status(path, key) {
            // Other programs may add keys to this section, so only warn about likely typos.
            KeyStatus::Known => {
                if let Some(suggestion) = suggestion {
                    self.warn(full.to_owned(), format!("key `{full}` is not known{suggestion}"));
                }
            }
            KeyStatus::Legacy if path == "service" => {}
            // Whether it has an effect depends on the rings; `totem::read` reports that.
            KeyStatus::Legacy if full == "totem.rrp_mode" => {
                let text = format!(
                    "key `{full}` belongs to an older corosync; use `link_mode` with transport \
                     knet instead"
                );
                self.warn(full.to_owned(), text);
            }
            KeyStatus::Legacy => self.warn(
                full.to_owned(),
                format!("key `{full}` belongs to an older corosync and has no effect; remove it"),
            ),
            KeyStatus::Unknown => {
                let suggestion =
                    suggestion.unwrap_or_else(|| "; corosync.conf(5) lists the keys".into());
                let text = format!("key `{full}` is not known and has no effect{suggestion}");
                self.warn(full.to_owned(), text);
            }
        }
    }

    /// The key as shown in error messages; node keys include the node's index.
    fn shown(&self, path: &str, key: &str, full: &str) -> String {
        match path {
            "nodelist.node" => format!("{path}.{}.{key}", self.nodes),
            _ => full.to_owned(),
        }
    }

    /// Validates a value and converts it to the key's type.
    fn typed(&self, path: &str, key: &str, full: &str, value: &[u8]) -> Result<Value, ParseError> {
        let text = String::from_utf8_lossy(value);
        if let Some(kind) = keys::number_kind(path, key) {
            let (min, max) = kind.range();
            return kind.read(&text).ok_or_else(|| {
                let shown = self.shown(path, key, full);
                self.error(format!(
                    "Value of key \"{shown}\" is expected to be integer in range ({min}..{max}), \
                     but \"{text}\" was given"
                ))
            });
        }
        if path == "totem" && key == "ip_dscp" {
            return dscp::parse(&text).map(Value::U8).ok_or_else(|| {
                self.error(format!(
                    "Value of key \"{full}\" is expected to be number (0..63) or symbolical dscp \
                     value, but \"{text}\" was given"
                ))
            });
        }
        if let Some(refusal) = keys::invalid_choice_error(path, key, &text) {
            return Err(self.error(refusal));
        }
        Ok(Value::Str(value.to_vec()))
    }

    fn store(&mut self, key: String, value: Value) -> Result<(), ParseError> {
        if !cmap::is_valid_key(key.as_bytes()) {
            return Err(self.error(format!(
                "Can't store key \"{key}\" into icmap, returned error is CS_ERR_NAME_TOO_LONG"
            )));
        }
        self.into.keys.insert(key, value);
        Ok(())
    }

    fn uidgid(&mut self, key: &str, value: &[u8]) -> Result<(), ParseError> {
        let text = String::from_utf8_lossy(value).into_owned();
        let number: Option<u32> = text.parse().ok();
        let (kind, id) = match key {
            "uid" => {
                let id = number.or_else(|| self.accounts.uid(&text)).ok_or_else(|| {
                    self.error(format!(
                        "The '{text}' user is not found in /etc/passwd, please read the documentation."
                    ))
                })?;
                ("uid", id)
            }
            "gid" => {
                let id = number.or_else(|| self.accounts.gid(&text)).ok_or_else(|| {
                    self.error(format!(
                        "The '{text}' group is not found in /etc/group, please read the documentation."
                    ))
                })?;
                ("gid", id)
            }
            _ => return Err(self.error("uidgid: Only uid and gid are allowed items")),
        };
        self.store(format!("uidgid.config.{kind}.{id}"), Value::U8(1))
    }

    fn close(&mut self) -> Result<(), ParseError> {
        let Some((_, section)) = self.stack.pop() else {
            return Err(self.error("Unexpected closing brace"));
        };
        match section {
            Section::Plain | Section::Member | Section::UidGid => Ok(()),
            Section::Node => {
                self.nodes += 1;
                Ok(())
            }
            Section::Interface(interface) if interface.ring.is_some() => {
                self.rings.push(interface);
                Ok(())
            }
            Section::Interface(interface) => self.close_interface(interface),
            Section::LoggerSubsys { subsys, items } => {
                let Some(subsys) = subsys else {
                    return Err(self.error("No subsys key in logger_subsys directive"));
                };
                self.store_all(&format!("logging.logger_subsys.{subsys}"), items)
            }
            Section::LoggingDaemon { name, subsys, items } => {
                let Some(name) = name else {
                    return Err(self.error("No name key in logging_daemon directive"));
                };
                let base = match (name.as_str(), subsys) {
                    ("corosync", None) => "logging".to_owned(),
                    ("corosync", Some(subsys)) => format!("logging.logger_subsys.{subsys}"),
                    (name, None) => format!("logging.logging_daemon.{name}"),
                    (name, Some(subsys)) => format!("logging.logging_daemon.{name}.{subsys}"),
                };
                self.store_all(&base, items)
            }
        }
    }

    fn close_interface(&mut self, interface: Interface) -> Result<(), ParseError> {
        let link = interface.link;
        for (key, value) in interface.keys {
            self.store(format!("totem.interface.{link}.{key}"), value)?;
        }
        for (nth, member) in interface.members.into_iter().enumerate() {
            self.store(format!("totem.interface.{link}.member.{nth}"), Value::Str(member))?;
        }
        Ok(())
    }

    fn store_all(&mut self, base: &str, items: Vec<(String, Vec<u8>)>) -> Result<(), ParseError> {
        for (key, value) in items {
            self.store(format!("{base}.{key}"), Value::Str(value))?;
        }
        Ok(())
    }
}

/// Whether a key or section name below `path` is too long. Upstream counts the dot and the NUL even
/// if the path is empty (tested with Debian's 3.1.7).
fn is_too_long(path: &str, name: &str) -> bool {
    path.len() + name.len() + 2 > cmap::KEY_MAX
}

/// Upstream's message for an invalid line, followed by what was expected and what was found.
fn describe_line_error(bad: LineError, raw: &[u8]) -> String {
    const SHOWN_MAX: usize = 60;
    if bad == LineError::TooLong {
        return format!("{bad}: expected at most {LINE_MAX} characters, found {}", raw.len());
    }
    if bad == LineError::NotText {
        return bad.to_string();
    }
    let found = String::from_utf8_lossy(raw);
    let found: String = found.trim().chars().take(SHOWN_MAX).collect();
    format!("{bad}: expected `section {{`, `key: value` or `}}`, found `{found}`")
}

#[cfg(test)]
#[path = "parse_tests.rs"]
mod tests;

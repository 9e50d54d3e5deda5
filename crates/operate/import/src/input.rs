//! Decodes input files and detects their format from the content.

use std::net::IpAddr;

use base::limits::NODES_MAX;

use crate::ledger::File;

/// An input file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    /// Its path as the user typed it.
    pub path: String,
    /// The node that the file comes from, if the user gave it as `NODE=FILE`.
    pub node: Option<String>,
    /// Its text; see [`decode`].
    pub text: String,
    /// Which pass over the file this is, from 1. The same file can be given for several nodes.
    pub reading: usize,
}

impl Input {
    /// Identifies this file for the ledger.
    pub fn file(&self) -> File<'_> {
        File { name: &self.path, reading: self.reading }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{file}{}: {why}", line.map(|line| format!(":{line}")).unwrap_or_default())]
pub struct ImportError {
    pub file: String,
    /// Counted from 1.
    pub line: Option<usize>,
    /// What is wrong, and what to do.
    pub why: String,
}

impl ImportError {
    pub fn at(file: &File<'_>, line: usize, why: impl Into<String>) -> ImportError {
        ImportError { file: file.name.to_owned(), line: Some(line), why: why.into() }
    }

    /// An error without a line number.
    pub fn whole(file: &str, why: impl Into<String>) -> ImportError {
        ImportError { file: file.to_owned(), line: None, why: why.into() }
    }
}

/// The format of an input file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Kind {
    /// `cluster.conf` of cman.
    Cman,
    Cib,
    /// `cluster.conf` of OCFS2.
    O2cb,
    /// `corosync.conf`, or a file of `service.d`.
    Corosync,
    Keepalived,
    Authkeys,
    /// `ha.cf` of Heartbeat.
    HaCf,
    Haresources,
    /// Text for the crm shell.
    Crm,
    Hosts,
}

/// Directives of `ha.cf`.
pub const HA_CF: &[&str] = &[
    "apiauth",
    "auto_failback",
    "autojoin",
    "baud",
    "bcast",
    "compression",
    "compression_threshold",
    "conn_logd_time",
    "coredumps",
    "crm",
    "crm_daemon_dir",
    "crmd_spawns_pengine",
    "deadping",
    "deadtime",
    "debug",
    "debugfile",
    "env",
    "failback",
    "hbaping",
    "hbgenmethod",
    "hopfudge",
    "initdead",
    "keepalive",
    "logfacility",
    "logfile",
    "mcast",
    "mcast6",
    "memreserve",
    "msgfmt",
    "nice_failback",
    "node",
    "pacemaker",
    "ping",
    "ping6",
    "ping_group",
    "realtime",
    "respawn",
    "rtprio",
    "serial",
    "stonith",
    "stonith_host",
    "traditional_compression",
    "ucast",
    "ucast6",
    "udpport",
    "use_logd",
    "uuidfrom",
    "warntime",
    "watchdog",
];

/// Top-level keywords of `keepalived.conf`. [`kind`] recognizes others by their prefix.
const KEEPALIVED: &[&str] = &[
    "global_defs",
    "bfd_instance",
    "garp_group",
    "include",
    "includer",
    "includem",
    "includew",
    "includeb",
    "includea",
    "linkbeat_use_polling",
    "linkbeat_interfaces",
    "namespace",
    "net_namespace",
    "instance",
    "process_names",
    "lvs_sync_daemon",
    "track_file",
    "real_server_group",
    "SSL",
];

/// Keywords unique to the crm shell. `master` and `group` are omitted because they may be host
/// names.
const CRM: &[&str] = &[
    "primitive",
    "property",
    "rsc_defaults",
    "op_defaults",
    "rsc_template",
    "location",
    "colocation",
    "collocation",
    "order",
    "fencing_topology",
];

/// The lines that are neither blank nor comments.
fn significant_lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['#', '!']))
}

/// Whether a file has nothing but comments.
pub fn is_empty(text: &str) -> bool {
    significant_lines(text).next().is_none()
}

/// Detects the format. Returns `None` for XML with an unknown root element, or if the text has only
/// comments. Any other text that matches no format counts as `haresources`.
pub fn kind(text: &str) -> Option<Kind> {
    let trimmed = text.trim_start();
    if trimmed.starts_with('<') {
        return xml_kind(trimmed);
    }
    let lines: Vec<&str> = significant_lines(text).collect();
    let first = lines.first()?;
    // XML after `#` comments is invalid, but leave that error to the XML parser.
    if first.starts_with('<') {
        return xml_kind(&text[text.find(first)?..]);
    }
    let stanza = |line: &str| matches!(line, "cluster:" | "node:" | "heartbeat:");
    if stanza(first) && lines.iter().any(|line| line.contains('=')) {
        return Some(Kind::O2cb);
    }
    // A misspelt line may precede the first section.
    let section = |line: &&&str| {
        let name = line.split('{').next().unwrap_or("").trim();
        line.contains('{')
            && matches!(
                name,
                "totem" | "service" | "aisexec" | "amf" | "quorum" | "nodelist" | "logging"
            )
    };
    let keepalived = |line: &&str| {
        let word = line.split([' ', '\t', '{']).next().unwrap_or("");
        KEEPALIVED.contains(&word)
            || ["vrrp_", "virtual_server", "static_"].iter().any(|start| word.starts_with(start))
            || word.starts_with('@') && word.len() > 1
            || word.starts_with('$') && word.contains('=')
    };
    let heads = lines.iter().filter(|line| line.contains('{') || keepalived(line));
    for line in heads {
        if section(&line) {
            return Some(Kind::Corosync);
        }
        if keepalived(line) {
            return Some(Kind::Keepalived);
        }
    }
    let mut words = first.split_whitespace();
    let word = words.next().unwrap_or("");
    let second = words.next();
    if word == "auth" && second.is_some_and(|number| number.parse::<u32>().is_ok()) {
        return Some(Kind::Authkeys);
    }
    let is_address = |text: &str| text.parse::<IpAddr>().is_ok();
    if is_address(word) && second.is_some_and(|name| !is_address(name)) {
        return Some(Kind::Hosts);
    }
    let begins = |words: &[&str], line: &&str| {
        line.split_whitespace().next().is_some_and(|word| words.contains(&word))
    };
    // Both ha.cf and crm text have `node` lines, so other keywords must decide.
    let is_crm = |line: &&&str| begins(CRM, line) || line.starts_with("crm configure ");
    let crm_lines = lines.iter().filter(is_crm).count();
    let ha_cf_lines = lines.iter().filter(|line| begins(HA_CF, line)).count();
    let is_node = |line: &&str| begins(&["node"], line);
    let nodes = lines.iter().filter(|line| is_node(line)).count();
    let has_attributes = lines.iter().any(|line| is_node(line) && line.contains(['=', ':', '\\']));
    if crm_lines > 0 && (crm_lines >= ha_cf_lines - nodes || word == "node") || has_attributes {
        return Some(Kind::Crm);
    }
    if ha_cf_lines > 0 && begins(HA_CF, first) || ha_cf_lines * 2 > lines.len() {
        return Some(Kind::HaCf);
    }
    let is_method = |word: &str| matches!(word, "crc" | "md5" | "sha1");
    if word.parse::<u32>().is_ok() && second.is_some_and(is_method) {
        return Some(Kind::Authkeys);
    }
    Some(Kind::Haresources)
}

/// Detects the format from the root element, skipping declarations and comments.
fn xml_kind(mut text: &str) -> Option<Kind> {
    loop {
        text = text.trim_start();
        let end = match text {
            _ if text.starts_with("<!--") => "-->",
            _ if text.starts_with("<?") => "?>",
            _ if text.starts_with("<!") => ">",
            _ => break,
        };
        text = &text[text.find(end)? + end.len()..];
    }
    let name = text.strip_prefix('<')?.split(|c: char| !c.is_alphanumeric() && c != '_').next()?;
    match name {
        "cluster" => Some(Kind::Cman),
        "cib" | "configuration" => Some(Kind::Cib),
        _ => None,
    }
}

/// Decodes a file and normalizes line endings to `\n`. Comments may contain invalid UTF-8.
///
/// # Errors
/// Invalid encoding, with the line number.
pub fn decode(file: &str, bytes: Vec<u8>) -> Result<String, ImportError> {
    let is_xml = bytes.trim_ascii_start().starts_with(b"<");
    let bytes = match bytes.as_slice() {
        // UTF-16 without a byte order mark.
        [first, 0, ..] if *first != 0 && *first != 0xff => {
            [&[0xff, 0xfe], bytes.as_slice()].concat()
        }
        [0, second, ..] if *second != 0 => [&[0xfe, 0xff], bytes.as_slice()].concat(),
        _ => bytes,
    };
    let text = match xml::decode(bytes.clone()) {
        Ok(text) => text,
        Err(xml::InputError::InvalidByte { .. })
            if !is_xml && !bytes.starts_with(&[0xff, 0xfe]) =>
        {
            decode_with_invalid_comments(file, &bytes)?
        }
        Err(error) => return Err(ImportError::whole(file, error.to_string())),
    };
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    if let Some(at) = text.find('\0') {
        let line = 1 + text[..at].matches('\n').count();
        let why = "the file contains a NUL byte; save the file as UTF-8";
        return Err(ImportError { file: file.to_owned(), line: Some(line), why: why.to_owned() });
    }
    Ok(text)
}

/// Decodes text that has invalid UTF-8 in comments only. The invalid bytes become octal escapes.
fn decode_with_invalid_comments(file: &str, bytes: &[u8]) -> Result<String, ImportError> {
    let mut out = String::new();
    for (n, line) in bytes.split(|byte| *byte == b'\n').enumerate() {
        if n > 0 {
            out.push('\n');
        }
        match std::str::from_utf8(line) {
            Ok(line) => out.push_str(line),
            Err(error) => {
                let good = error.valid_up_to();
                if !line[..good].iter().any(|byte| matches!(byte, b'#' | b'!')) {
                    let why = format!(
                        "column {}: the byte 0x{:02x} is not valid UTF-8; save the file as UTF-8",
                        good + 1,
                        line[good]
                    );
                    return Err(ImportError { file: file.to_owned(), line: Some(n + 1), why });
                }
                out.push_str(&base::text::from_bytes(line));
            }
        }
    }
    Ok(out)
}

/// Fails with a message if a cluster cannot have this many nodes.
pub fn too_many_nodes(count: usize) -> Result<(), String> {
    if count <= NODES_MAX {
        return Ok(());
    }
    Err(format!("the files name more than {NODES_MAX} nodes, the most that a cluster can have"))
}

/// Returns an error message if the value is an unfilled template placeholder.
pub fn placeholder(value: &str) -> Option<String> {
    let is_word = |text: &str| {
        !text.is_empty() && text.chars().all(|c| c.is_alphanumeric() || "_- .".contains(c))
    };
    let variable = |text: &str| {
        let name = text.strip_prefix('$')?;
        let name = name.strip_prefix('{').and_then(|name| name.strip_suffix('}')).unwrap_or(name);
        let is_name = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        (is_name && name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')).then_some(())
    };
    let is_template = ["{{", "{%", "<%"].iter().any(|mark| value.contains(mark))
        || value.strip_prefix('<').and_then(|rest| rest.strip_suffix('>')).is_some_and(is_word)
        || value.len() > 4 && value.starts_with("__") && value.ends_with("__")
        || value.len() > 2
            && value.starts_with('@')
            && value.ends_with('@')
            && is_word(value.trim_matches('@'))
        || value.split([' ', ':', '/', ',']).any(|word| variable(word).is_some())
        || value.split([' ', ':', '/', ',']).any(is_uppercase_placeholder);
    is_template.then(|| {
        format!(
            "`{value}` is a placeholder of a template: insert the real value, then repeat the \
                 import"
        )
    })
}

/// Detects upper-case placeholders such as `VIRTUAL_IP` and `YOUR_INTERFACE`.
fn is_uppercase_placeholder(word: &str) -> bool {
    const WHAT: &[&str] = &[
        "IP",
        "VIP",
        "IPADDR",
        "ADDR",
        "ADDRESS",
        "HOSTNAME",
        "INTERFACE",
        "IFACE",
        "NETMASK",
        "PASSWORD",
    ];
    let is_capital = |c: char| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_';
    word.contains('_')
        && word.chars().all(is_capital)
        && word
            .split('_')
            .any(|part| WHAT.contains(&part.trim_end_matches(|c: char| c.is_ascii_digit())))
}

/// Detects a value in brackets, which may be either a placeholder or a real value.
pub fn is_bracketed(value: &str) -> bool {
    let inner = value.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    inner.is_some_and(|inner| {
        inner.parse::<IpAddr>().is_err() && inner.chars().any(char::is_alphabetic)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_is_detected_from_content() {
        for (text, want) in [
            ("<?xml version='1.0'?>\n<!-- a -->\n<cluster name='a'/>", Some(Kind::Cman)),
            ("<cib/>", Some(Kind::Cib)),
            ("# not a comment of XML\n<cluster/>", Some(Kind::Cman)),
            ("<html/>", None),
            ("cluster:\n\tname = a\nnode:\n\tname = b\n", Some(Kind::O2cb)),
            ("compatibility whitetank\ntotem {\n}\n", Some(Kind::Corosync)),
            ("service {\n name: pacemaker\n}", Some(Kind::Corosync)),
            ("! a\nglobal_defs {\n}", Some(Kind::Keepalived)),
            ("$A=1\nvrrp_instance a {\n}", Some(Kind::Keepalived)),
            ("include *.conf", Some(Kind::Keepalived)),
            ("auth 1\n1 crc", Some(Kind::Authkeys)),
            ("1 md5 x\nauth 1", Some(Kind::Authkeys)),
            ("node a b\ndeadtime 3", Some(Kind::HaCf)),
            ("keepalive 2", Some(Kind::HaCf)),
            ("a 10.0.0.1 httpd", Some(Kind::Haresources)),
            ("master 10.0.0.1 httpd\nslave 10.0.0.2 mysql", Some(Kind::Haresources)),
            ("node a\nprimitive x Dummy", Some(Kind::Crm)),
            ("property a=b", Some(Kind::Crm)),
            ("10.0.0.1 a a.example", Some(Kind::Hosts)),
            ("# nothing\n", None),
        ] {
            assert_eq!(kind(text), want, "{text:?}");
        }
    }

    #[test]
    fn common_encodings_are_decoded() {
        let wide = |mark: &[u8]| {
            let bytes = "node a\r\n".encode_utf16().flat_map(u16::to_le_bytes);
            mark.iter().copied().chain(bytes).collect::<Vec<u8>>()
        };
        for bytes in [
            b"node a\r\n".to_vec(),
            b"\xef\xbb\xbfnode a\n".to_vec(),
            b"node a\r".to_vec(),
            wide(&[0xff, 0xfe]),
            wide(&[]),
        ] {
            assert_eq!(decode("f", bytes).unwrap(), "node a\n");
        }
        assert!(decode("f", b"a\n# caf\xe9\n".to_vec()).unwrap().starts_with("a\n# caf"));
        let error = decode("f", b"a\ncaf\xe9 # b\n".to_vec()).unwrap_err();
        assert_eq!((error.line, error.file.as_str()), (Some(2), "f"));
        assert!(decode("f", b"abc\0d".to_vec()).is_err());
    }

    #[test]
    fn placeholders_are_detected() {
        for value in
            ["{{ vip }}", "<interface>", "$VIP", "${VIP}/24", "VIRTUAL_IP", "@NODE@", "__IP__"]
        {
            assert!(placeholder(value).is_some(), "{value}");
        }
        for value in [
            "10.0.0.1",
            "GROUP_FTP03",
            "VI_1",
            "$(cat /x)",
            "a@b.example",
            "eth0",
            "admin@x@y",
            "$1",
        ] {
            assert!(placeholder(value).is_none(), "{value}");
        }
        assert!(is_bracketed("[the password]") && !is_bracketed("[::1]") && !is_bracketed("a"));
    }
}

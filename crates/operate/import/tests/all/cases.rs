//! Imports real configurations, checks the results, and checks that the report covers every
//! directive.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;

use corosync_conf::host::{Host, LocalAddress};
use corosync_conf::parse::{Accounts, Parsed, parse};
use crm_language::grammar::{self, AgentResolver, Definition};
use crm_language::session::{Scope, Session};
use import::input::decode;
use import::{Imported, Input, import};
use xml::Element;

/// Finds no agent, so the parser uses its default, `ocf:heartbeat`, for unqualified ones.
struct Heartbeat;

impl AgentResolver for Heartbeat {
    fn resolve_agent(&self, _: &str) -> Option<(String, Option<String>, String)> {
        None
    }
}

/// Reads the files of a case. For keepalived, the preferred node's file comes first.
fn inputs(folder: &Path) -> Vec<Input> {
    let mut paths: Vec<_> =
        std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths.sort_by_key(|path| !path.to_string_lossy().ends_with("master.conf"));
    let read = |path: &std::path::PathBuf| {
        let name = path.file_name().unwrap().to_str().unwrap().to_owned();
        let text = decode(&name, std::fs::read(path).unwrap()).unwrap();
        Input { path: name, node: None, text, reading: 1 }
    };
    paths.iter().map(read).collect()
}

fn imported(folder: &Path) -> Imported {
    import(inputs(folder), &|_, _| Ok(Vec::new()))
        .unwrap_or_else(|error| panic!("{}: {error}", folder.display()))
}

/// Parses crm shell text into a CIB.
fn document(text: &str) -> Element {
    let joined = text.replace("\\\n", " ");
    let lines = joined.lines().filter(|line| !line.trim().is_empty() && !line.starts_with('#'));
    let definitions: Vec<Definition> = lines
        .map(|line| {
            grammar::parse(&crm_language::words::split(line).unwrap(), &Heartbeat)
                .unwrap_or_else(|error| panic!("{error}"))
        })
        .collect();
    let mut session = Session::new(cib::empty(0));
    session.load(Scope::Update, definitions).unwrap_or_else(|error| panic!("{error}"));
    let document = session.cib().clone();
    if let Err(problems) = cib::schema::validate(&document) {
        panic!("{}\n{text}", problems[0]);
    }
    document
}

/// Renders a CIB without IDs, one object per line. References are replaced by their target's
/// content.
fn content(document: &Element) -> BTreeSet<String> {
    fn describe(element: &Element, names: &BTreeMap<String, String>) -> String {
        const REFERENCES: &[&str] = &["rsc", "with-rsc", "first", "then"];
        let attributes =
            element.attrs().filter(|(name, _)| !matches!(*name, "id" | "interval-origin"));
        let mut parts: Vec<String> = attributes
            .map(|(name, value)| match names.get(value).filter(|_| REFERENCES.contains(&name)) {
                Some(meant) => format!("{name}=[{meant}]"),
                None => format!("{name}={value}"),
            })
            .collect();
        parts.sort();
        let mut children: Vec<String> =
            element.children().map(|child| describe(child, names)).collect();
        // Order matters only in groups.
        if element.name() != "group" {
            children.sort();
        }
        format!("{} {}({})", element.name(), parts.join(" "), children.join(", "))
    }
    let none = BTreeMap::new();
    let with_ids =
        document.descendants().filter(|one| matches!(one.name(), "primitive" | "group" | "clone"));
    let names = with_ids.map(|one| (one.id().unwrap().to_owned(), describe(one, &none))).collect();
    let sections = document.child("configuration").unwrap().children();
    sections.flat_map(Element::children).map(|object| describe(object, &names)).collect()
}

/// Lines of a `corosync.conf`, with the section that each is in.
fn keys(text: &str) -> Vec<String> {
    let mut sections: Vec<&str> = Vec::new();
    let mut found = Vec::new();
    for line in text.lines().map(str::trim) {
        match line.strip_suffix('{') {
            Some(name) => sections.push(name.trim()),
            None if line == "}" => drop(sections.pop()),
            None if line.is_empty() => {}
            None => found.push(format!("{}.{line}", sections.join("."))),
        }
    }
    found.sort();
    found
}

/// A mock host for the first node: all names resolve, and the key exists.
struct FirstNode {
    own: IpAddr,
    names: Vec<String>,
}

impl Host for FirstNode {
    fn nodename(&self) -> String {
        self.names[0].clone()
    }
    fn addresses(&self) -> Vec<LocalAddress> {
        let netmask = "255.255.255.0".parse().unwrap();
        vec![LocalAddress {
            interface: "eth0".into(),
            index: 2,
            ip: self.own,
            netmask,
            is_up: true,
        }]
    }
    fn resolve(&self, name: &str) -> Vec<IpAddr> {
        let at = self.names.iter().position(|known| known == name);
        let made = at.map(|at| format!("10.77.0.{}", at + 1).parse().unwrap());
        name.parse().ok().or(made).into_iter().collect()
    }
    fn read_file(&self, _: &Path, most: usize) -> std::io::Result<Vec<u8>> {
        Ok(vec![7; most.min(256)])
    }
    fn reverse(&self, _: IpAddr) -> Option<String> {
        None
    }
    fn has_sctp(&self) -> bool {
        false
    }
}

impl Accounts for FirstNode {
    fn uid(&self, _: &str) -> Option<u32> {
        Some(0)
    }
    fn gid(&self, _: &str) -> Option<u32> {
        Some(0)
    }
}

/// Validates the file as `corosync -t` would on the first node.
fn validate_conf(conf: &str) -> Result<(), String> {
    let nodes = corosync_conf::text::Conf::parse(conf.as_bytes()).unwrap().nodes();
    let names: Vec<String> = nodes.iter().map(|node| node.addresses[0].1.clone()).collect();
    let own = names[0].parse().unwrap_or("10.77.0.1".parse().unwrap());
    let host = FirstNode { own, names };
    // Ignore log destinations, which depend on the machine.
    let conf: String = conf
        .lines()
        .filter(|line| !line.contains("logfile:"))
        .map(|line| format!("{line}\n"))
        .collect();
    let mut parsed = Parsed::default();
    parse("corosync.conf", conf.as_bytes(), &host, &mut parsed)
        .map_err(|error| error.to_string())?;
    match corosync_conf::check(parsed, &host)? {
        warnings if warnings.is_empty() => Ok(()),
        warnings => Err(warnings.join("; ")),
    }
}

fn folders() -> Option<Vec<std::path::PathBuf>> {
    let sets = [needs::cases("import")?, needs::cases("import-2")?];
    let entries = sets.iter().flat_map(|cases| std::fs::read_dir(cases).unwrap());
    let mut folders: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    // OCFS2's file is refused, which `errors_name_file_and_line` tests.
    folders.retain(|path| path.is_dir() && !path.ends_with("ocfs2-cluster-conf"));
    folders.sort();
    assert!(folders.len() >= 40, "{} cases", folders.len());
    Some(folders)
}

/// Applies the intended differences from the expected results of keepalived's cases.
fn corrected(expected: &str) -> String {
    const DIFFERENCES: &[(&str, &str)] = &[
        // ethmonitor needs arping, and takes 48 s to report a lost link.
        (
            "link-eth0 ethmonitor \\\n\tparams interface=eth0 name=link-eth0 link_status_only=true \\\n\
             \top monitor interval=5s timeout=60s \\\n\top start timeout=60s interval=0",
            "link-eth0 ocf:quorate:Check params link=eth0 name=link-eth0 op monitor interval=1s",
        ),
        // keepalived uses no shell, ignores a missing program, and waits for one interval.
        ("command=\"pidof nginx\"", "command=\"exec pidof nginx\" needs=pidof timeout=2s"),
        // The master keeps and announces its address when a cut network heals.
        ("nic=eth0", "nic=eth0 arp_count_refresh=1 meta multiple-active=stop_unexpected"),
    ];
    if !expected.contains("VI_1") {
        return expected.to_owned();
    }
    let text =
        DIFFERENCES.iter().fold(expected.to_owned(), |text, (old, new)| text.replace(old, new));
    // A node gets no address before its checks have a result.
    let line = |line: &str| match line.split(' ').collect::<Vec<_>>()[..] {
        ["location", id, ip, "rule", "-inf:", check, "eq", "0"] => format!(
            "location {id} {ip} rule -inf: not_defined {check} or {check} eq 0\n\
             order {id}-order Optional: {check}-clone {ip}\n"
        ),
        _ => format!("{line}\n"),
    };
    text.lines().map(line).collect()
}

#[test]
fn results_are_as_expected() {
    let Some(folders) = folders() else { return };
    let (mut wrong, mut compared) = (Vec::new(), 0);
    for folder in folders {
        let Ok(expected) = std::fs::read_to_string(folder.with_extension("crm")) else { continue };
        let conf = std::fs::read_to_string(folder.with_extension("corosync.conf")).unwrap();
        let expected = corrected(&expected);
        compared += 1;
        let imported = imported(&folder);
        let (ours, theirs) =
            (content(&document(&imported.definitions)), content(&document(&expected)));
        let name = folder.file_name().unwrap().to_string_lossy().into_owned();
        wrong.extend(ours.difference(&theirs).map(|line| format!("{name} has: {line}")));
        wrong.extend(theirs.difference(&ours).map(|line| format!("{name} lacks: {line}")));
        let (ours, theirs) = (keys(&imported.corosync_conf.unwrap()), keys(&conf));
        if ours != theirs {
            wrong.push(format!("{name}: corosync.conf has\n{ours:#?}\nnot\n{theirs:#?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(compared >= 6, "{compared} compared");
}

#[test]
fn all_load_and_every_directive_is_in_the_report() {
    let Some(folders) = folders() else { return };
    let mut wrong = Vec::new();
    for folder in folders {
        let imported = imported(&folder);
        document(&imported.definitions);
        let name = folder.file_name().unwrap().to_string_lossy().into_owned();
        let shown = Path::new(env!("CARGO_TARGET_TMPDIR")).join("imported").join(&name);
        std::fs::create_dir_all(&shown).unwrap();
        let write = |file: &str, text: &str| std::fs::write(shown.join(file), text).unwrap();
        write("cluster.crm", &imported.definitions);
        write("report.txt", &imported.report);
        imported.corosync_conf.iter().for_each(|text| write("corosync.conf", text));
        imported.files.iter().for_each(|(file, text)| write(file, text));
        if let Some(Err(why)) = imported.corosync_conf.as_deref().map(validate_conf) {
            wrong.push(format!("{name}: corosync.conf: {why}"));
        }
        let words: Vec<&str> = imported.report.split_whitespace().collect();
        let report = words.join(" ");
        for entry in imported.ledger.entries() {
            let place = format!("{}:{} {} {}", entry.file, entry.line, entry.head, entry.text);
            if entry.outcome.is_none() {
                wrong.push(format!("{name}: no rule takes {place}"));
            }
            let text: Vec<&str> = entry.text.split_whitespace().collect();
            if !report.contains(&text.join(" ")) {
                wrong.push(format!("{name}: the report lacks {place}"));
            }
        }
        // Every significant input line must be in the ledger, the importer's list of directives.
        for input in inputs(&folder) {
            for (line, text) in significant_lines(&input.text) {
                let is_there = imported.ledger.entries().iter().any(|entry| {
                    entry.file == input.path
                        && (entry.line == line || entry.line < line && entry.text.contains(text))
                });
                if !is_there {
                    wrong.push(format!("{name}: {}:{line} is nowhere: {text}", input.path));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// The lines that are neither comments nor section delimiters, in any format.
fn significant_lines(text: &str) -> Vec<(usize, &str)> {
    let mut found = Vec::new();
    let mut in_comment = false;
    for (n, line) in text.lines().enumerate() {
        let line = line.trim();
        if line.starts_with("<!--") || in_comment {
            in_comment = !line.contains("-->");
            continue;
        }
        let line = if line.starts_with('<') {
            line
        } else {
            line.split(['#', '!']).next().unwrap_or("").trim()
        };
        let word = line.trim_end_matches('{').trim();
        let is_mark = line.ends_with('{') && !word.contains(' ')
            || line.starts_with("</")
            || line.starts_with("<?");
        let is_container = line.starts_with('<') && !line.contains('=') && !line.ends_with("/>");
        // A multi-line crm definition is registered under its first line.
        let continues = line.ends_with('\\') || line.contains("=\"") && !line.starts_with('<');
        if !(line.is_empty() || is_mark || is_container || continues || matches!(line, "}" | "{")) {
            found.push((n + 1, line));
        }
    }
    found
}

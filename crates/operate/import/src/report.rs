//! Renders `report.txt`: the outcome of each directive, and migration instructions.

use std::fmt::{self, Write as _};

use crate::ledger::{Entry, Ledger, List, Risk};
use crate::model::Cluster;

/// The old system.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum System {
    Heartbeat,
    /// cman with rgmanager.
    Cman,
    Keepalived,
    /// Pacemaker as a plug-in of Corosync 1.
    Plugin,
}

impl fmt::Display for System {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            System::Heartbeat => "Heartbeat",
            System::Cman => "cman",
            System::Keepalived => "keepalived",
            System::Plugin => "Corosync 1",
        })
    }
}

const WIDTH: usize = 100;

const LISTS: &[(List, &str)] = &[
    (List::Different, "Different now"),
    (List::Dropped, "Not carried over"),
    (List::Manual, "To do by hand"),
    (List::Carried, "Carried over"),
    (List::NoEffect, "Had no effect in the old cluster either"),
];

/// Reported for a directive that no rule handled.
const UNKNOWN: &str = "the import does not know this directive. Find out what it did, and whether \
                       the new cluster needs it";

/// A report entry: one or more directives with their outcome, or a general note.
struct Line<'a> {
    risk: Risk,
    /// `FILE:LINE` and the directive's text; empty for a general note.
    place: String,
    outcome: &'a str,
}

/// The whole report.
pub fn text(system: System, cluster: &Cluster, ledger: &Ledger) -> String {
    let mut out = String::new();
    let headlines = ledger.headlines();
    headlines.iter().for_each(|outcome| wrap(&mut out, "! ", &outcome.what));
    if !headlines.is_empty() {
        out.push('\n');
    }
    let nodes: Vec<&str> = cluster.nodes.iter().map(name_of).collect();
    let nodes = if nodes.is_empty() {
        "nodes that the files do not name".to_owned()
    } else {
        nodes.join(", ")
    };
    let count = ledger.entries().len();
    wrap(
        &mut out,
        "",
        &format!(
            "Imported a {system} cluster with {nodes}. Each of its {count} directives is in one of \
             the lists below. In each list, entries that can lose data or stop a service come \
             first."
        ),
    );
    for (list, title) in LISTS {
        let mut lines = section_lines(ledger, *list);
        if lines.is_empty() {
            continue;
        }
        lines.sort_by_key(|line| line.risk);
        let _ = write!(out, "\n{title}\n{}\n", "-".repeat(title.len()));
        for line in lines {
            let mark = if *list == List::Manual { "[ ] " } else { "  - " };
            let text = if line.place.is_empty() {
                line.outcome.to_owned()
            } else {
                format!("{}: {}", line.place, line.outcome)
            };
            wrap(&mut out, mark, &text);
        }
    }
    change_over(&mut out, system, cluster);
    out
}

/// The node's name, or its first address if the name is unknown.
fn name_of(node: &crate::model::Node) -> &str {
    if node.name.is_empty() {
        node.addresses.first().map_or("", String::as_str)
    } else {
        &node.name
    }
}

/// The entries of one section: general notes first, then directives in input order. An element's
/// attributes with the same outcome share an entry.
fn section_lines(ledger: &Ledger, list: List) -> Vec<Line<'_>> {
    let notes = ledger.notes().iter().filter(|outcome| outcome.list == list);
    let mut lines: Vec<Line<'_>> = notes
        .map(|outcome| Line { risk: outcome.risk, place: String::new(), outcome: &outcome.what })
        .collect();
    let mut last: Option<&Entry> = None;
    for entry in ledger.entries() {
        let (of, risk, what) = match &entry.outcome {
            Some(outcome) => (outcome.list, outcome.risk, outcome.what.as_str()),
            None => (List::Dropped, Risk::Service, UNKNOWN),
        };
        if of != list {
            continue;
        }
        let continues = last.is_some_and(|last| {
            !entry.head.is_empty()
                && last.file == entry.file
                && last.line == entry.line
                && last.head == entry.head
        });
        match lines.last_mut().filter(|line| continues && line.outcome == what) {
            Some(line) => {
                let _ = write!(line.place, " {}", entry.text);
            }
            None => lines.push(Line { risk, place: entry.place(), outcome: what }),
        }
        last = Some(entry);
    }
    lines
}

/// Appends wrapped text. The first line starts with `mark`; the others are indented by its width.
fn wrap(out: &mut String, mark: &str, text: &str) {
    let indent = " ".repeat(mark.chars().count());
    let mut line = mark.to_owned();
    let mut has_words = false;
    for word in text.split(' ') {
        if has_words && line.chars().count() + 1 + word.chars().count() > WIDTH {
            out.push_str(line.trim_end());
            out.push('\n');
            line.clone_from(&indent);
            has_words = false;
        }
        if has_words {
            line.push(' ');
        }
        line.push_str(word);
        has_words = true;
    }
    out.push_str(line.trim_end());
    out.push('\n');
}

/// The migration instructions, with this cluster's node names.
fn change_over(out: &mut String, system: System, cluster: &Cluster) {
    let nodes: Vec<&str> = cluster.nodes.iter().map(name_of).collect();
    let all = if nodes.is_empty() { "all nodes".to_owned() } else { nodes.join(", ") };
    let first = nodes.first().copied().unwrap_or("the first node");
    let title = "How to change over";
    let _ = write!(out, "\n{title}\n{}\n", "-".repeat(title.len()));
    let stop = match system {
        System::Heartbeat => "heartbeat",
        System::Cman => "rgmanager, then clvmd, gfs2 and cman (and qdiskd, ricci)",
        System::Keepalived => "keepalived",
        System::Plugin => "pacemaker, if it is a service of its own, then corosync",
    };
    let mut steps = [
        format!(
            "On {all}: install Quorate (docs/install.md), and do what \"To do by hand\" says. Put \
             corosync.conf and \
             authkey into /etc/corosync. Check both: `corosync -t`, `quorate doctor`."
        ),
        format!(
            "On {all}: run `quorate import --check FOLDER` as root, with a copy of this folder. \
             Correct what would fail, and check by hand what it could not check."
        ),
        format!(
            "On {all}: stop {stop}, and keep it from starting at boot (`systemctl disable`, \
             `chkconfig … off`): otherwise the old and the new cluster would claim the same \
             addresses. From here on the services are down."
        ),
        format!(
            "On {all}: `systemctl enable --now pacemaker`. On {first}: `crm configure load update \
             cluster.crm`, then check with `crm_mon -1`, `quorate survive`. (`quorate cluster \
             create --from FOLDER` does the first node's part.)"
        ),
        format!(
            "Cut the power of {first} once, and check that the services move, before you remove \
             the old packages."
        ),
    ];
    if system == System::Plugin {
        // The installation replaces the packages of Corosync 1, so it must be stopped first.
        steps[1].push_str(" It works before the installation: copy only the executable `quorate`.");
        steps[..3].rotate_left(1);
    }
    for (n, step) in steps.iter().enumerate() {
        wrap(out, &format!("{}. ", n + 1), step);
    }
    let words: &[(&str, &str)] = match system {
        System::Heartbeat => &[("hb_standby, hb_takeover", "crm node standby; crm node online")],
        System::Cman => &[
            ("clustat, cman_tool status, cman_tool nodes", "crm_mon -1; corosync-quorumtool"),
            ("clusvcadm -r SERVICE -m NODE", "crm resource move SERVICE NODE"),
            ("clusvcadm -d, -e, -R SERVICE", "crm resource stop, start, restart SERVICE"),
            ("clusvcadm -Z, -U SERVICE", "crm resource unmanage, manage SERVICE"),
            (
                "fence_node NODE, fence_ack_manual NODE",
                "stonith_admin --reboot NODE, --confirm NODE",
            ),
            (
                "ccs_tool update, cman_tool version -r",
                "no command: a change reaches all nodes at once",
            ),
        ],
        System::Keepalived => {
            &[("a lower priority and a reload", "crm resource move SERVICE NODE")]
        }
        System::Plugin => &[],
    };
    if !words.is_empty() {
        out.push_str("\nOld commands (left) and their replacements (right):\n");
        for (old, new) in words {
            let _ = writeln!(out, "  {old:<44} {new}");
        }
    }
}

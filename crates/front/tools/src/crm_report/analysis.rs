//! Compares the files collected from each node and merges their log findings.

use std::fs;
use std::io;
use std::path::Path;

/// Files that should be identical on all nodes.
const COMPARED_FILES: [&str; 5] =
    ["members.txt", "cib.xml", "corosync.conf", "crm_mon.txt", "sysinfo.txt"];

/// Limits the lines shown per difference.
const DIFF_LINES_MAX: usize = 20;

/// Writes the top-level `analysis.txt` and `events.txt` from the per-node files.
pub(super) fn write(dest: &Path, nodes: &[String]) -> io::Result<()> {
    let read = |node: &str, file: &str| {
        let text = fs::read_to_string(dest.join(node).join(file)).ok()?;
        Some(if file == "cib.xml" { with_sorted_attributes(text) } else { text })
    };
    let mut text = String::new();
    for file in COMPARED_FILES {
        let mut parts = nodes.iter().filter_map(|node| Some((node, read(node, file)?)));
        let Some((first, mine)) = parts.next() else { continue };
        let mut differs = String::new();
        for (node, theirs) in parts {
            if theirs != mine {
                differs.push_str(&difference((first, &mine), (node, &theirs)));
            }
        }
        let verdict = if differs.is_empty() { "OK\n" } else { "differs\n" };
        text.push_str(&format!("Diff {file}... {verdict}{differs}"));
    }
    let mut events = String::new();
    for node in nodes {
        if let Some(found) = read(node, "analysis.txt").filter(|found| !found.is_empty()) {
            text.push_str(&format!("\nLog pattern matches from {node}:\n{found}"));
        }
        if let Some(found) = read(node, "events.txt").filter(|found| !found.is_empty()) {
            events.push_str(&format!("==== {node} ====\n{found}"));
        }
    }
    fs::write(dest.join("analysis.txt"), text)?;
    fs::write(dest.join("events.txt"), events)
}

/// Sorts XML attributes, so that their order does not show up as a difference.
fn with_sorted_attributes(text: String) -> String {
    fn sort(element: &mut xml::Element) {
        element.sort_attrs();
        element.children_mut().for_each(sort);
    }
    match xml::parse(&text) {
        Ok(mut document) => {
            sort(&mut document);
            document.to_pretty()
        }
        Err(_) => text,
    }
}

/// A simple diff: the lines between the common prefix and the common suffix. Each argument is a
/// node's name and the content of its file.
fn difference(a: (&str, &str), b: (&str, &str)) -> String {
    let (one, other): (Vec<&str>, Vec<&str>) = (a.1.lines().collect(), b.1.lines().collect());
    let head = one.iter().zip(&other).take_while(|(x, y)| x == y).count();
    let (one, other) = (&one[head..], &other[head..]);
    let tail = one.iter().rev().zip(other.iter().rev()).take_while(|(x, y)| x == y).count();
    let mut out = format!("--- {}\n+++ {}\n@@ from line {} @@\n", a.0, b.0, head + 1);
    for (mark, lines) in [('-', &one[..one.len() - tail]), ('+', &other[..other.len() - tail])] {
        for line in lines.iter().take(DIFF_LINES_MAX) {
            out.push_str(&format!("{mark}{line}\n"));
        }
        if lines.len() > DIFF_LINES_MAX {
            out.push_str(&format!("{mark}({} more)\n", lines.len() - DIFF_LINES_MAX));
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn differences_are_shown() {
        let text = difference(("n1", "a\nb\nc\n"), ("n2", "a\nx\ny\nc\n"));
        assert_eq!(text, "--- n1\n+++ n2\n@@ from line 2 @@\n-b\n+x\n+y\n");
        assert_eq!(
            difference(("n1", "a\n"), ("n2", "")),
            "--- n1\n+++ n2\n@@ from line 1 @@\n-a\n"
        );
        let (a, b) = (r#"<a x="1" y="2"><b/></a>"#, "<a y='2' x='1'>\n<b/>\n</a>");
        assert_eq!(with_sorted_attributes(a.to_owned()), with_sorted_attributes(b.to_owned()));
        assert_eq!(with_sorted_attributes("<a".to_owned()), "<a");
        let many = "z\n".repeat(50);
        assert!(difference(("n1", ""), ("n2", &many)).ends_with("+z\n+(30 more)\n"));
    }
}

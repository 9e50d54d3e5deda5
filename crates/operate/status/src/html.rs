//! Renders the status as HTML. Source: `spec/cli-pacemaker.md` §2.2.

use scheduler::status_text::{Condition, LineSubject};
use xml::{escape_attr, escape_text};

use super::text::Block;

/// Options for the page header.
#[derive(Clone, Debug, Default)]
pub struct Page {
    /// The title; `Cluster Status` when empty.
    pub title: String,
    /// A style sheet to link to.
    pub stylesheet: Option<String>,
    /// Write a CGI header first.
    pub cgi: bool,
    /// The reload interval, in seconds.
    pub refresh: Option<u64>,
}

const STYLE: &str = "<style>.bold { font-weight: bold }\n.online { color: green }\n.offline { color: red }\n\
.maint { color: blue }\n.standby { color: blue }\n.health_red { color: red }\n.health_yellow { color: GoldenRod }\n\
.rsc-failed { color: red }\n.rsc-failure-ignored { color: DarkGreen }\n.rsc-managed { color: blue }\n\
.rsc-multiple { color: orange }\n.rsc-ok { color: green }\n.warning { color: red; font-weight: bold }</style>\n";

/// The CSS class of a line.
fn class(subject: &LineSubject) -> Option<&'static str> {
    let (LineSubject::Node(_, condition) | LineSubject::Resource(condition)) = subject else {
        return None;
    };
    Some(match condition {
        Condition::Online => "online",
        Condition::Offline => "offline",
        Condition::Standby => "standby",
        Condition::Maintenance => "maint",
        Condition::Running => "rsc-ok",
        Condition::Down => "rsc-failed",
        Condition::FailureIgnored => "rsc-failure-ignored",
        Condition::Unmanaged => "rsc-managed",
        Condition::MultiplyActive => "rsc-multiple",
    })
}

pub fn page(blocks: &[Block], page: &Page) -> String {
    let mut out = String::new();
    if page.cgi {
        out.push_str("Content-Type: text/html\n\n");
    }
    out.push_str("<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<title>");
    escape_text(if page.title.is_empty() { "Cluster Status" } else { &page.title }, &mut out);
    out.push_str("</title>\n<meta charset=\"utf-8\">\n");
    if let Some(seconds) = page.refresh {
        out.push_str(&format!("<meta http-equiv=\"refresh\" content=\"{seconds}\">\n"));
    }
    out.push_str(STYLE);
    if let Some(uri) = &page.stylesheet {
        out.push_str("<link rel=\"stylesheet\" href=\"");
        escape_attr(uri, &mut out);
        out.push_str("\">\n");
    }
    out.push_str("</head>\n<body>\n");
    for block in blocks {
        match block {
            Block::Plain(text) => {
                out.push_str("<p class=\"bold\">");
                escape_text(text.trim(), &mut out);
                out.push_str("</p>\n");
            }
            Block::List(title, items) => {
                out.push_str("<h2>");
                escape_text(title, &mut out);
                out.push_str("</h2>\n<ul>\n");
                list(items, &mut out);
                out.push_str("</ul>\n");
            }
        }
    }
    out.push_str("</body>\n</html>\n");
    out
}

/// Writes indented lines as nested lists. A line with deeper lines below it becomes a heading.
fn list(items: &[scheduler::status_text::Line], out: &mut String) {
    let mut depth = 1;
    for (at, line) in items.iter().enumerate() {
        while depth > line.level {
            out.push_str("</ul>\n</li>\n");
            depth -= 1;
        }
        while depth < line.level {
            out.push_str("<li>\n<ul>\n");
            depth += 1;
        }
        let opens = items.get(at + 1).is_some_and(|next| next.level > line.level);
        out.push_str("<li>\n");
        if opens {
            out.push_str(&format!("<h{0}>", (line.level + 2).min(6)));
            escape_text(line.text.trim_end_matches(':'), out);
            out.push_str(&format!("</h{0}>\n<ul>\n", (line.level + 2).min(6)));
            depth += 1;
            continue;
        }
        match (class(&line.subject), line.text.split_once(": ")) {
            (Some(class), _) => {
                out.push_str(&format!("<span class=\"{class}\">"));
                escape_text(&line.text, out);
            }
            (None, Some((name, value))) => {
                out.push_str("<span class=\"bold\">");
                escape_text(name, out);
                out.push_str(": </span><span>");
                escape_text(value, out);
            }
            (None, None) => {
                out.push_str("<span>");
                escape_text(&line.text, out);
            }
        }
        out.push_str("</span>\n</li>\n");
    }
    while depth > 1 {
        out.push_str("</ul>\n</li>\n");
        depth -= 1;
    }
}

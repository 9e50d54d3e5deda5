//! Generates manual pages in roff format.

use std::fmt::Write as _;

use agents::Metadata;
use cib::settings::{self, Kind, Setting};

use base::options::{Arg, Opt, Table};

fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len() + 8);
    for (index, line) in text.split('\n').enumerate() {
        if index > 0 {
            out.push('\n');
        }
        // roff treats lines that start with these characters as requests.
        if line.starts_with(['.', '\'']) {
            out.push_str("\\&");
        }
        for c in line.chars() {
            match c {
                '\\' => out.push_str("\\e"),
                '-' => out.push_str("\\-"),
                other => out.push(other),
            }
        }
    }
    out
}

/// Writes the title line and the NAME section. `what` is the one-line summary.
fn head(out: &mut String, name: &str, section: u8, what: &str) {
    let _ = writeln!(out, ".TH {} {section} \"\" Quorate \"Pacemaker\"", name.to_uppercase());
    let _ = writeln!(out, ".SH NAME\n{} \\- {}", escaped(name), escaped(what));
}

/// Builds the manual page of a command that has no option [`Table`].
#[derive(Debug)]
pub struct Manual(String);

impl Manual {
    /// Starts a page in section 8. `what` is the summary in its NAME line.
    pub fn new(name: &str, what: &str, usage: &[&str]) -> Manual {
        let mut out = String::new();
        head(&mut out, name, 8, what);
        let _ = writeln!(out, ".SH SYNOPSIS\n.nf\n{}\n.fi", escaped(&usage.join("\n")));
        Manual(out)
    }

    pub fn section(mut self, title: &str) -> Manual {
        let _ = writeln!(self.0, ".SH \"{}\"", escaped(&title.to_uppercase()));
        self
    }

    /// Adds a paragraph.
    pub fn text(mut self, text: &str) -> Manual {
        let _ = writeln!(self.0, ".PP\n{}", escaped(text));
        self
    }

    /// Adds a term and its description.
    pub fn item(mut self, item: &str, what: &str) -> Manual {
        let _ = writeln!(self.0, ".TP\n\\fB{}\\fR\n{}", escaped(item), escaped(what));
        self
    }

    pub fn finish(mut self, see_also: &str) -> String {
        let _ = writeln!(self.0, ".SH \"SEE ALSO\"\n{}", escaped(see_also));
        self.0
    }
}

/// The page of a resource agent, generated from its metadata.
pub(super) fn agent_page(name: &str, agent: &Metadata) -> String {
    let mut out = String::new();
    head(&mut out, name, 7, &agent.shortdesc);
    let id = agent.name.to_lowercase();
    // An agent such as `Check` requires one of several parameters: show the first.
    let is_shown =
        |(at, parameter): &(usize, &agents::meta::Parameter)| parameter.required || *at == 0;
    let required = agent.parameters.iter().enumerate().filter(is_shown).map(|(_, one)| one);
    let required: Vec<String> =
        required.map(|parameter| format!(" {}=…", parameter.name)).collect();
    let params =
        if required.is_empty() { String::new() } else { format!(" params{}", required.concat()) };
    let monitor =
        agent.action("monitor").and_then(|action| action.interval.as_deref()).unwrap_or("10s");
    let usage = format!(
        "crm configure primitive {id} ocf:quorate:{}{params} op monitor interval={monitor}",
        agent.name
    );
    let _ = writeln!(out, ".SH SYNOPSIS\n.nf\n{}\n.fi", escaped(&usage));
    let _ = writeln!(out, ".SH DESCRIPTION\n{}", escaped(agent.longdesc.trim()));
    let _ = writeln!(out, ".SH PARAMETERS");
    for parameter in &agent.parameters {
        let default = parameter
            .default
            .as_ref()
            .map(|value| format!(" Default: {value}."))
            .unwrap_or_default();
        let required = if parameter.required { " Required." } else { "" };
        let text = format!("{}{required}{default}", parameter.longdesc.trim());
        let _ = writeln!(out, ".TP\n\\fB{}\\fR\n{}", escaped(&parameter.name), escaped(&text));
    }
    let _ = writeln!(out, ".SH \"SEE ALSO\"\n.BR crm (8),\n.BR crm_resource (8)");
    out
}

fn option(out: &mut String, option: &Opt) {
    let mut spellings = match option.short {
        Some(short) => format!("-{short}, --{}", option.long),
        None => format!("--{}", option.long),
    };
    match option.arg {
        Arg::None => {}
        Arg::Required(arg) => spellings.push_str(&format!("={arg}")),
        Arg::Optional(arg) => spellings.push_str(&format!("[={arg}]")),
    }
    let _ = writeln!(out, ".TP\n\\fB{}\\fR\n{}", escaped(&spellings), escaped(option.help));
}

/// The page of a tool.
pub(super) fn page(table: &Table) -> String {
    let mut out = String::new();
    let (what, more) = table.summary.split_once("\n\n").unwrap_or((table.summary, ""));
    head(&mut out, table.tool, 8, what);
    let usage = escaped(table.usage);
    let _ = writeln!(out, ".SH SYNOPSIS\n.B {}\n{usage}", escaped(table.tool));
    if !more.is_empty() {
        let _ = writeln!(out, ".SH DESCRIPTION\n{}", escaped(more));
    }
    let listed = table.listed();
    let groups = table.all_groups();
    for (key, title) in groups.iter().chain([&("", "Options")]) {
        let mut of_group = listed.iter().filter(|option| option.group == *key).peekable();
        if of_group.peek().is_none() {
            continue;
        }
        let title = title.trim_end_matches(':').to_uppercase();
        let _ = writeln!(out, ".SH {}", escaped(&title));
        of_group.for_each(|one| option(&mut out, one));
    }
    if !table.notes.is_empty() {
        let _ = writeln!(out, ".SH NOTES\n.nf\n{}\n.fi", escaped(table.notes));
    }
    let _ = writeln!(
        out,
        ".SH \"EXIT STATUS\"\n0 on success; other codes are explained by\n.BR \"crm_error \\-X\" ."
    );
    let _ = writeln!(
        out,
        ".SH \"SEE ALSO\"\n.BR crm (8),\n.BR crm_error (8),\n.BR pacemaker\\-options (7)"
    );
    out
}

fn setting(out: &mut String, setting: &Setting) {
    let _ = writeln!(out, ".TP\n\\fB{}\\fR", escaped(setting.name));
    let _ = writeln!(out, "{}", escaped(setting.short));
    if setting.has_long() {
        let _ = writeln!(out, ".IP\n{}", escaped(setting.long()));
    }
    let values = match setting.kind {
        Kind::Select(values) => values.join(", "),
        other => other.name().to_owned(),
    };
    let default = setting.default.map(|value| format!("; default {value}")).unwrap_or_default();
    let mark = match (setting.deprecated, setting.advanced) {
        (true, _) => "; deprecated",
        (false, true) => "; for experts",
        (false, false) => "",
    };
    let _ = writeln!(out, ".IP\nValues: {}", escaped(&format!("{values}{default}{mark}")));
}

/// pacemaker-options(7), which lists cluster, resource and operation options.
pub(super) fn options_page() -> String {
    let mut out = String::new();
    head(&mut out, "pacemaker-options", 7, "cluster, resource and operation options");
    for (title, table) in [
        ("CLUSTER OPTIONS", settings::CLUSTER),
        ("RESOURCE META-ATTRIBUTES", settings::PRIMITIVE),
        ("GROUP META-ATTRIBUTES", settings::GROUP),
        ("CLONE META-ATTRIBUTES", settings::CLONE),
        ("OPERATION ATTRIBUTES", settings::OPERATION),
        ("FENCING PARAMETERS", settings::FENCING),
    ] {
        let _ = writeln!(out, ".SH \"{}\"", escaped(title));
        table.iter().for_each(|one| setting(&mut out, one));
    }
    out
}

//! `crm_mon`: the cluster's status, once or continuously. Source: `spec/cli-pacemaker.md` §6.

mod background;
mod keys;
mod screen;
mod simple;
mod watch;

use std::time::Duration;

use admin::source::CibLocation;
use base::CrmExit;
use base::options::{Arg, Outcome, Parsed, Table, flag, hidden_alias, optional_value, value};
use status::html::{self, Page};
use status::{Sections, Show, View, document, text};

use crate::output::{self, Fail, Format, Out};

#[rustfmt::skip]
pub(crate) const TABLE: Table = Table {
    tool: "crm_mon",
    summary: "Provides a summary of cluster's current state.",
    usage: "[OPTION…]",
    groups: &[
        ("display", "Display Options:"),
        ("additional", "Additional Options:"),
        ("deprecated", "Deprecated Options:"),
    ],
    options: &[
        value("include", 'I', "SECTION(s)", "display", "A list of sections to include in the output (`list` shows them)"),
        value("exclude", 'U', "SECTION(s)", "display", "A list of sections to exclude from the output (`list` shows them)"),
        value("node", ' ', "NODE", "display", "Show only what is related to this node, or to all nodes with this tag"),
        value("resource", ' ', "RSC", "display", "Show only what is related to this resource, or to all resources with this tag"),
        flag("group-by-node", 'n', "display", "Group resources by node"),
        flag("inactive", 'r', "display", "Display inactive resources"),
        flag("failcounts", 'f', "display", "Display resource fail counts"),
        flag("operations", 'o', "display", "Display resource operation history"),
        flag("timing-details", 't', "display", "Display resource operation history with timing details"),
        flag("tickets", 'c', "display", "Display cluster tickets"),
        optional_value(
            "fence-history",
            'm',
            "LEVEL",
            "display",
            "Show fence history: 0=off, 1=failures and pending (default without option), 2=add successes (default without value for option), 3=full history without reduction to the most recent of each flavor",
        ),
        optional_value("neg-locations", 'L', "PREFIX", "display", "Display negative location constraints (optionally filtered by id prefix)"),
        flag("show-node-attributes", 'A', "display", "Display node attributes"),
        flag("hide-headers", 'D', "display", "Hide all headers"),
        flag("show-detail", 'R', "display", "Show more details (node IDs, individual clone instances)"),
        flag("show-description", ' ', "display", "Show resource descriptions"),
        flag("brief", 'b', "display", "Brief output"),
        flag("pending", 'j', "display", "Display pending state if 'record-pending' is enabled (default)"),
        flag("simple-status", 's', "display", "Display the cluster status once as a simple one line output (suitable for nagios)"),
        value("interval", 'i', "TIMESPEC", "additional", "Update frequency (default is 5 seconds)"),
        flag("one-shot", '1', "additional", "Display the cluster status once and exit"),
        flag("daemonize", 'd', "additional", "Run in the background. Requires at least one of --output-to and --external-agent."),
        value("pid-file", 'p', "FILE", "additional", "(Advanced) Daemon pid file location"),
        value("external-agent", 'E', "FILE", "additional", "A program to run when resource operations take place"),
        value("external-recipient", 'e', "RCPT", "additional", "A recipient for your program (assuming you want the program to send something to someone)"),
        flag("watch-fencing", 'W', "additional", "Listen for fencing events. For use with --external-agent."),
        value("as-html", 'h', "FILE", "deprecated", "Write cluster status to this HTML file. Use --output-as=html --output-to=FILE instead."),
        flag("as-xml", 'X', "deprecated", "Write cluster status as XML to stdout, once. Use --output-as=xml instead."),
        flag("disable-ncurses", 'N', "deprecated", "Disable the redrawn screen. Use --output-as=text instead."),
        flag("web-cgi", 'w', "deprecated", "Web mode with output suitable for CGI (preselected when run as *.cgi). Use --output-as=html --html-cgi instead."),
        hidden_alias("xml-file", 'x', "xml-file", Arg::Required("")),
        hidden_alias("inactive-", ' ', "inactive", Arg::None),
    ],
    formats: &["console", "text", "html", "xml", "none"],
    notes: "Output control: by default text and HTML show the summary, nodes, resources and failures, XML everything. \
            --include and --exclude change that, from left to right.\n\nInteractive use: press '?' to list the keys.\n\n\
            TIMESPEC is a number of seconds, or a number with a unit (ms, us, s, sec, m, min, h, hr).",
};

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    let mut args = args.to_vec();
    if args.first().is_some_and(|name| name.ends_with(".cgi")) {
        args.extend(["--output-as=html".to_owned(), "--html-cgi".to_owned()]);
    }
    // For help, version and usage errors, `output::run` parses again and prints the text.
    let Outcome::Run(parsed) = TABLE.parse(&args) else {
        return output::run(&TABLE, &args, |_, _| Ok(CrmExit::Ok));
    };
    // Translate deprecated options to their replacements.
    for (old, new) in [
        ("as-xml", "--output-as=xml"),
        ("web-cgi", "--output-as=html"),
        ("disable-ncurses", "--output-as=text"),
    ] {
        if parsed.has(old) {
            args.push(new.to_owned());
        }
    }
    if let Some(file) = parsed.value("as-html") {
        args.extend(["--output-as=html".to_owned(), format!("--output-to={file}")]);
    }
    let has_format = args.iter().any(|word| word.starts_with("--output-as"));
    if !has_format && is_one_shot(&parsed) {
        args.push("--output-as=text".to_owned());
    }
    let location = &crate::xml_input::location(location, &parsed);
    output::run(&TABLE, &args, |parsed, out| work(location, &args, parsed, out))
}

fn is_one_shot(parsed: &Parsed) -> bool {
    parsed.has("one-shot") || parsed.has("xml-file")
}

/// The display options selected on the command line.
fn display_options(parsed: &Parsed, format: Format) -> Result<Show, Fail> {
    let default = if format == Format::Xml { Sections::ALL } else { Sections::DEFAULT };
    let mut show = if format == Format::Xml { Show::everything() } else { Show::default() };
    for item in &parsed.items {
        let argument = item.value.as_deref().unwrap_or("");
        match item.name {
            "include" | "exclude" => {
                let option = format!("--{}", item.name);
                show.sections = show
                    .sections
                    .apply(&option, argument, default, &mut show.ban_prefix)
                    .map_err(Fail::usage)?;
            }
            "group-by-node" => show.by_node = true,
            "inactive" => show.inactive = true,
            "failcounts" => show.sections = show.sections.with(Sections::FAILCOUNTS),
            "operations" => show.sections = show.sections.with(Sections::OPERATIONS),
            "timing-details" => {
                show.timing = true;
                show.sections = show.sections.with(Sections::OPERATIONS);
            }
            "tickets" => show.sections = show.sections.with(Sections::TICKETS),
            "fence-history" => {
                show.fence_level = match item.value.as_deref() {
                    None | Some("2") => 2,
                    Some("0") => 0,
                    Some("1") => 1,
                    Some("3") => 3,
                    Some(_) => return Err(Fail::usage("Fence history must be 0-3")),
                };
                show.sections = match show.fence_level {
                    0 => show.sections.without(Sections::FENCING),
                    1 => show.sections.with(Sections::FENCE_FAILED).with(Sections::FENCE_PENDING),
                    _ => show.sections.with(Sections::FENCING),
                };
            }
            "neg-locations" => {
                show.sections = show.sections.with(Sections::BANS);
                show.ban_prefix = argument.to_owned();
            }
            "show-node-attributes" => show.sections = show.sections.with(Sections::ATTRIBUTES),
            "hide-headers" => show.sections = show.sections.without(Sections::SUMMARY),
            "show-detail" => show.detail = true,
            "show-description" => show.description = true,
            "brief" => show.brief = true,
            _ => {}
        }
    }
    if parsed.items.iter().any(|item| item.name == "include")
        && parsed.value("fence-history").is_none()
        && show.sections.has(Sections::FENCE_SUCCEEDED)
    {
        show.fence_level = show.fence_level.max(2);
    }
    Ok(show)
}

/// Restricts the display to the nodes and resources named on the command line.
fn restrict(parsed: &Parsed, view: &View, show: &mut Show) {
    show.only_nodes = parsed.value("node").map(|word| view.nodes_of(word));
    show.only_resources = parsed.value("resource").map(|word| view.resources_of(word));
}

fn page(parsed: &Parsed) -> Page {
    Page {
        title: parsed.value("html-title").unwrap_or("").to_owned(),
        stylesheet: parsed.value("html-stylesheet").map(str::to_owned),
        cgi: parsed.has("html-cgi") || parsed.has("web-cgi"),
        refresh: None,
    }
}

fn work(
    location: &CibLocation,
    args: &[String],
    parsed: &Parsed,
    out: &mut Out,
) -> Result<CrmExit, Fail> {
    let show = display_options(parsed, out.format)?;
    let interval = match parsed.value("interval") {
        None => Duration::from_secs(5),
        Some(text) => base::interval::parse(text)
            .map_err(|_| Fail::usage(format!("Invalid value for -i: {text}")))?,
    };
    if parsed.has("daemonize")
        && parsed.value("output-to").is_none_or(|file| file == "-")
        && parsed.value("as-html").is_none()
        && !parsed.has("external-agent")
    {
        return Err(Fail::usage(
            "--daemonize requires at least one of --output-to (with value not set to '-') and --external-agent",
        ));
    }
    if parsed.has("daemonize") && !background::is_background() {
        return background::start(parsed, args);
    }
    if parsed.has("simple-status") {
        return simple::run(location);
    }
    let terminal = rustix::termios::isatty(rustix::stdio::stdout());
    let to_file = parsed.value("output-to").is_some_and(|file| file != "-");
    let in_background = parsed.has("daemonize")
        || parsed.has("external-agent")
        || out.format == Format::Html && to_file && !is_one_shot(parsed);
    if in_background {
        return background::run(location, parsed, &show, interval, out.format);
    }
    let once = is_one_shot(parsed)
        || matches!(out.format, Format::Xml | Format::None)
        || out.format == Format::Html && !to_file;
    if once {
        return one_shot(location, parsed, &show, out);
    }
    screen::run(location, parsed, show, interval, out.format == Format::Console && terminal)
}

fn one_shot(
    location: &CibLocation,
    parsed: &Parsed,
    show: &Show,
    out: &mut Out,
) -> Result<CrmExit, Fail> {
    let mut show = show.clone();
    let mut view = match admin::query::cluster_state(location, "crm_mon") {
        Ok(view) => view,
        Err(rc) => return Err(Fail::new(rc.exit(), format!("Connection to cluster failed: {rc}"))),
    };
    admin::log::scheduler_messages(&view);
    restrict(parsed, &view, &mut show);
    if out.format == Format::Xml
        && let Some(words) = view.retry_delay_text()
    {
        // Put the note about delayed retries among the errors, where every version of the schema
        // allows free text.
        out.err(&words);
    }
    match out.format {
        Format::Xml if parsed.has("as-xml") => {
            out.replace_document(document::legacy_status(view.elements(&show)));
        }
        Format::Xml => {
            for element in view.elements(&show) {
                out.xml(|| element);
            }
        }
        Format::Html => out.set_html(html::page(&view.blocks(&show), &page(parsed))),
        Format::Console => output::print_best_effort(&text::render(&view.blocks(&show))),
        Format::Text | Format::None => {
            let blocks = view.blocks(&show);
            out.text(&text::render(&blocks));
        }
    }
    Ok(CrmExit::Ok)
}

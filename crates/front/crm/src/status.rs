//! The root level's own commands: `status` and `verify`.

use std::io::IsTerminal;

use admin::source::CibLocation;
use admin::{log, query};
use cib::ResultCode;
use status::html::{self, Page};
use status::problems::{self, Level};
use status::{OneLine, Sections, Show, document, text};

use crate::builtin;
use crate::console;
use crate::outcome::Outcome;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Text,
    Html,
    Xml,
    OneLine,
    /// Text, followed by the problem list if there are problems.
    TextAndProblems,
    Problems,
}

/// The effect of an argument of `status`.
#[derive(Clone, Copy)]
enum Word {
    Format(Format),
    Show(fn(&mut Show)),
    /// Also print the scheduler's messages.
    Verbose,
}

/// The arguments of `status`. An abbreviation selects the first one that it matches.
const STATUS: &[(&str, Word)] = &[
    ("bynode", Word::Show(|show| show.by_node = true)),
    ("inactive", Word::Show(|show| show.inactive = true)),
    ("ops", Word::Show(|show| add(show, Sections::OPERATIONS))),
    ("timing", Word::Show(timing)),
    ("failcounts", Word::Show(|show| add(show, Sections::FAILCOUNTS))),
    ("verbose", Word::Verbose),
    // Accepted for compatibility; has no effect.
    ("quiet", Word::Show(|_| {})),
    ("html", Word::Format(Format::Html)),
    ("xml", Word::Format(Format::Xml)),
    ("simple", Word::Format(Format::OneLine)),
    ("tickets", Word::Show(|show| add(show, Sections::TICKETS))),
    ("noheaders", Word::Show(|show| show.sections = show.sections.without(Sections::SUMMARY))),
    ("detail", Word::Show(|show| show.detail = true)),
    ("brief", Word::Show(|show| show.brief = true)),
    ("full", Word::Show(full)),
    ("problems", Word::Format(Format::Problems)),
];

fn add(show: &mut Show, sections: Sections) {
    show.sections = show.sections.with(sections);
}

fn timing(show: &mut Show) {
    show.timing = true;
    add(show, Sections::OPERATIONS);
}

fn full(show: &mut Show) {
    show.inactive = true;
    show.by_node = true;
    add(show, Sections::TICKETS);
    add(show, Sections::FAILCOUNTS);
    timing(show);
}

/// The option of `crm_mon` for each argument that has one.
const CRM_MON: &[(&str, &str)] = &[
    ("bynode", "-n"),
    ("inactive", "-r"),
    ("ops", "-o"),
    ("timing", "-t"),
    ("failcounts", "-f"),
    ("verbose", "-V"),
    ("quiet", "-Q"),
    ("html", "--output-as=html"),
    ("xml", "--as-xml"),
    ("simple", "-s"),
    ("tickets", "-c"),
    ("noheaders", "-D"),
    ("detail", "-R"),
    ("brief", "-b"),
    ("full", "-ncrft"),
];

/// Runs `crm_mon` with the options among the arguments.
fn with_options(location: &CibLocation, args: &[String]) -> Outcome {
    let mut line = vec!["crm_mon", "-1"];
    for arg in args {
        // The values of these options can look like an argument of `status`.
        let takes_word =
            |option: &&str| ["--output-as", "--include", "--exclude", "-I", "-U"].contains(option);
        let option =
            CRM_MON.iter().find(|(word, _)| word == arg && !line.last().is_some_and(takes_word));
        line.push(option.map_or(arg, |(_, option)| option));
    }
    Outcome::of(builtin::run_tool(location, &line) == 0)
}

pub(crate) fn run(location: &CibLocation, args: &[String]) -> Outcome {
    if args.iter().any(|arg| arg.starts_with('-')) {
        return with_options(location, args);
    }
    let mut words = Vec::new();
    for arg in args {
        match STATUS.iter().find(|(word, _)| word.starts_with(arg.as_str())) {
            Some((_, word)) => words.push(*word),
            None => {
                let known: Vec<&str> = STATUS.iter().map(|(word, _)| *word).collect();
                console::error(&format!(
                    "status: expected one of {}, found `{arg}`",
                    known.join(", ")
                ));
                return Outcome::Failed;
            }
        }
    }
    let output_format = |word: &Word| match word {
        Word::Format(output_format) => Some(*output_format),
        Word::Show(_) | Word::Verbose => None,
    };
    let output_format = words.iter().rev().find_map(output_format).unwrap_or(Format::Text);
    let mut show = if output_format == Format::Xml { Show::everything() } else { Show::default() };
    // Text output with arguments lists inactive resources only on request.
    show.inactive = words.is_empty() || output_format != Format::Text;
    for word in &words {
        if let Word::Show(change) = word {
            change(&mut show);
        }
    }
    log::start(words.iter().filter(|word| matches!(word, Word::Verbose)).count());
    // Add the problem list only on a terminal, so that scripts get exactly crm_mon's output.
    let is_interactive = words.is_empty() && std::io::stdout().is_terminal();
    let output_format = if is_interactive { Format::TextAndProblems } else { output_format };
    Outcome::of(print(location, output_format, &show))
}

/// Prints the status as text. Returns `false` if the cluster is unreachable.
pub(crate) fn print_text(location: &CibLocation, show: &Show) -> bool {
    print(location, Format::Text, show)
}

fn print(location: &CibLocation, output_format: Format, show: &Show) -> bool {
    let view = query::cluster_state(location, "crm_mon");
    if output_format == Format::OneLine {
        let line = view.map_or_else(|rc| OneLine::unreachable(&rc), |view| view.one_line());
        console::out_escaped(&format!("{line}\n"));
        return matches!(line, OneLine::Ok(_));
    }
    let mut view = match view {
        Ok(view) => view,
        Err(rc) => {
            let why = format!("crm_mon: Connection to cluster failed: {rc}");
            if output_format == Format::Xml {
                let request = "crm_mon -1 -r --as-xml --output-as=xml";
                console::out(&document::result(request, &[], rc.exit(), &[why]));
            } else if output_format == Format::Problems
                && location.is_local()
                && [ResultCode::ENOTCONN, ResultCode::ECONNREFUSED].contains(&rc)
            {
                let found = admin::problems::without_pacemaker();
                console::out(&problems::text(&found));
                return base::paths::is_engine_only()
                    && found.iter().all(|it| it.level != Level::Act);
            } else {
                log::print_error(&why);
            }
            return false;
        }
    };
    log::scheduler_messages(&view);
    match output_format {
        Format::Html => console::out(&html::page(&view.blocks(show), &Page::default())),
        Format::Xml => console::out(&document::legacy_status(view.elements(show))),
        Format::Text | Format::OneLine => console::out_escaped(&text::render(&view.blocks(show))),
        Format::TextAndProblems => {
            console::out_escaped(&text::render(&view.blocks(show)));
            let found = admin::problems::of(&view);
            if !found.is_empty() {
                console::out(&format!("\nProblems:\n{}", problems::text(&found)));
            }
        }
        Format::Problems => {
            let found = admin::problems::of(&view);
            console::out(&problems::text(&found));
            return found.iter().all(|problem| problem.level != Level::Act);
        }
    }
    true
}

/// `crm verify`: runs `crm_verify` and then `crm_simulate` on the CIB in use.
pub(crate) fn verify(location: &CibLocation, args: &[String]) -> Outcome {
    let verified = builtin::run_tool(location, &["crm_verify", "-LVVV"]);
    let mut simulate = vec!["crm_simulate", "-L", "-S"];
    if args.iter().any(|arg| arg == "scores") {
        simulate.push("-s");
    }
    let simulated = builtin::run_tool(location, &simulate);
    Outcome::of(verified == 0 && simulated == 0)
}

//! The root level's own commands: `status` and `verify`.

use admin::source::CibLocation;
use admin::{log, query};
use status::html::{self, Page};
use status::{OneLine, Sections, Show, document, text};

use crate::programs;
use crate::say;
use crate::verdict::Verdict;

/// The output format.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    Text,
    Html,
    Xml,
    OneLine,
}

/// The effect of an argument of `status`.
#[derive(Clone, Copy)]
enum Word {
    Form(Form),
    Show(fn(&mut Show)),
    /// Also print the scheduler's messages.
    Verbose,
}

const STATUS: &[(&str, Word)] = &[
    ("bynode", Word::Show(|show| show.by_node = true)),
    ("inactive", Word::Show(|show| show.inactive = true)),
    ("ops", Word::Show(|show| add(show, Sections::OPERATIONS))),
    ("timing", Word::Show(timing)),
    ("failcounts", Word::Show(|show| add(show, Sections::FAILCOUNTS))),
    ("verbose", Word::Verbose),
    // Accepted for compatibility; has no effect.
    ("quiet", Word::Show(|_| {})),
    ("html", Word::Form(Form::Html)),
    ("xml", Word::Form(Form::Xml)),
    ("simple", Word::Form(Form::OneLine)),
    ("tickets", Word::Show(|show| add(show, Sections::TICKETS))),
    ("noheaders", Word::Show(|show| show.sections = show.sections.without(Sections::SUMMARY))),
    ("detail", Word::Show(|show| show.detail = true)),
    ("brief", Word::Show(|show| show.brief = true)),
    ("full", Word::Show(full)),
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

pub(crate) fn run(location: &CibLocation, args: &[String]) -> Verdict {
    let mut words = Vec::new();
    for arg in args {
        match STATUS.iter().find(|(word, _)| word.starts_with(arg.as_str())) {
            Some((_, word)) => words.push(*word),
            None => {
                let known: Vec<&str> = STATUS.iter().map(|(word, _)| *word).collect();
                say::error(&format!("status: expected one of {}, found `{arg}`", known.join(", ")));
                return Verdict::Failed;
            }
        }
    }
    let form = |word: &Word| match word {
        Word::Form(form) => Some(*form),
        Word::Show(_) | Word::Verbose => None,
    };
    let form = words.iter().rev().find_map(form).unwrap_or(Form::Text);
    let mut show = if form == Form::Xml { Show::everything() } else { Show::default() };
    // Text output with arguments lists inactive resources only on request.
    show.inactive = words.is_empty() || form != Form::Text;
    for word in &words {
        if let Word::Show(change) = word {
            change(&mut show);
        }
    }
    log::start(words.iter().filter(|word| matches!(word, Word::Verbose)).count());
    Verdict::of(print(location, form, &show))
}

/// Prints the status as text. Returns `false` if the cluster is unreachable.
pub(crate) fn print_text(location: &CibLocation, show: &Show) -> bool {
    print(location, Form::Text, show)
}

fn print(location: &CibLocation, form: Form, show: &Show) -> bool {
    let view = query::cluster_state(location, "crm_mon");
    if form == Form::OneLine {
        let line = view.map_or_else(|rc| OneLine::unreachable(&rc), |view| view.one_line());
        say::page(&format!("{line}\n"));
        return matches!(line, OneLine::Ok(_));
    }
    let mut view = match view {
        Ok(view) => view,
        Err(rc) => {
            let why = format!("crm_mon: Connection to cluster failed: {rc}");
            if form == Form::Xml {
                let request = "crm_mon -1 -r --as-xml --output-as=xml";
                say::out(&document::result(request, &[], rc.exit(), &[why]));
            } else {
                log::print_error(&why);
            }
            return false;
        }
    };
    log::scheduler_messages(&view);
    match form {
        Form::Html => say::out(&html::page(&mut view, show, &Page::default())),
        Form::Xml => say::out(&document::old_status(view.elements(show))),
        Form::Text | Form::OneLine => say::page(&text::render(&view.blocks(show))),
    }
    true
}

pub(crate) fn verify(location: &CibLocation, args: &[String]) -> Verdict {
    let verified = programs::run_tool(location, &["crm_verify", "-LVVV"]);
    let mut simulate = vec!["crm_simulate", "-L", "-S"];
    if args.iter().any(|arg| arg == "scores") {
        simulate.push("-s");
    }
    let simulated = programs::run_tool(location, &simulate);
    Verdict::of(verified == 0 && simulated == 0)
}

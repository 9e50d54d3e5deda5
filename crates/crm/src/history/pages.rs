//! The `history` commands that show transitions and their scheduler inputs.

use admin::history::lines::Counts;
use admin::history::records::{Line, Span, number_of};
use admin::history::transitions::Transition;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use similar::{ChangeTag, DiffTag, TextDiff};
use status::{Sections, Show, View, clock, text};
use xml::Element;

use super::Record;
use crate::cib_level;
use crate::commands::HistoryPage as Cmd;
use crate::graph;
use crate::live;
use crate::programs;
use crate::ra::Installed;
use crate::say;
use crate::secrets;
use crate::session::Session;
use crate::show as language;
use crate::simulate::{self, Depth};

/// Selects the log lines to print with a transition.
type Shown<'a> = &'a dyn Fn(&Line) -> bool;

pub(super) fn show(
    record: &Record,
    cmd: Cmd,
    words: &[&str],
    source: &str,
    shown: Shown<'_>,
) -> Result<Option<bool>, String> {
    let page = match (cmd, words) {
        (Cmd::Info, []) => info(record, source),
        (Cmd::Transitions, []) => {
            let rows: String = record.transitions.iter().map(row).collect();
            format!("{:<45} {:<15} {:<15} Tags\n", "Time", "Name", "Node") + &rows
        }
        (Cmd::Peinputs, words) => inputs(record, words)?,
        (Cmd::Latest, []) => {
            // Wait for a transition in progress, since that is the latest one.
            if source == "live" && live::is_live(&record.location) {
                admin::wait_idle::wait(
                    &record.location,
                    "crm_resource",
                    admin::wait_idle::DEFAULT_TIMEOUT,
                )
                .map_err(|trouble| trouble.report())?;
            }
            return transition(record, &[], shown).map(Some);
        }
        (Cmd::Transition, ["log", word]) => {
            let of = record.transition(word)?;
            lines(record, of, &|_| true)
        }
        (Cmd::Transition, ["tags", word]) => {
            let tags = &record.transition(word)?.tags;
            format!("{}\n", tags.iter().cloned().collect::<Vec<_>>().join(" "))
        }
        (Cmd::Transition, ["showdot", word]) => {
            let file = record.file(record.transition(word)?)?.to_string_lossy();
            let words = ["crm_simulate", "-Q", "-x", &file, "-S", "-D", "/dev/stdout"];
            return Ok(Some(programs::run_tool(&record.location, &words) == 0));
        }
        (Cmd::Transition, ["save", word, more @ ..]) if more.len() < 2 => {
            let of = record.transition(word)?;
            let name = more.first().copied().unwrap_or(&of.name);
            cib_level::keep(&record.location, name, &record.input(of)?)?;
            format!("transition {} saved to shadow {name}\n", of.title())
        }
        (Cmd::Transition, words) => return transition(record, words, shown).map(Some),
        (Cmd::Show, [word]) => configuration(&document(record, word)?)?,
        (Cmd::Show, [word, "status"]) => state(document(record, word)?),
        (Cmd::Diff, [old, new, how @ ..])
            if how.iter().all(|how| ["status", "html"].contains(how)) =>
        {
            let texts = both(record, old, new, how.contains(&"status"))?;
            difference(&texts, (old, new), how.contains(&"html"))
        }
        (Cmd::Wdiff, [old, new, how @ ..]) if how.iter().all(|how| *how == "status") => {
            words_changed(&both(record, old, new, !how.is_empty())?)
        }
        (Cmd::Graph, [word, how @ ..]) if how.len() <= 3 => {
            return graph::show(&Session::new(document(record, word)?), how).map(Some);
        }
        (
            Cmd::Diff
            | Cmd::Graph
            | Cmd::Info
            | Cmd::Latest
            | Cmd::Show
            | Cmd::Transitions
            | Cmd::Wdiff,
            _,
        ) => return Ok(None),
    };
    say::page(&page);
    Ok(Some(true))
}

/// Formats a Unix time given in milliseconds.
fn time(ms: i64, format: &str) -> String {
    Timestamp::from_millisecond(ms).map_or_else(
        |_| ms.to_string(),
        |at| at.to_zoned(TimeZone::system()).strftime(format).to_string(),
    )
}

const DAY: &str = "%Y-%m-%d %H:%M:%S";
const CLOCK: &str = "%H:%M:%S";

fn end(transition: &Transition) -> String {
    transition.ended.map_or_else(|| "--:--:--".to_owned(), |at| time(at, CLOCK))
}

fn row(of: &Transition) -> String {
    let tags: Vec<&str> = of.tags.iter().map(String::as_str).collect();
    let when = format!("{} - {}:", time(of.begun, DAY), end(of));
    format!("{when:<45} {:<15} {:<15} {}", of.name, of.node, tags.join(" ")).trim_end().to_owned()
        + "\n"
}

fn info(record: &Record, source: &str) -> String {
    let mut text = format!("Source: {source}\n");
    let period = |at: i64| time(at.saturating_mul(1000), DAY);
    let first = record.transitions.first().map(|of| of.begun / 1000);
    let from = if record.span.from == 0 { first.unwrap_or(0) } else { record.span.from };
    let to = record.span.to.min(record.clock.now);
    text.push_str(&format!("Period: {} - {}\n", period(from), period(to)));
    let mut list = |title: &str, names: Vec<String>| {
        text.push_str(format!("{title}: {}", names.join(" ")).trim_end());
        text.push('\n');
    };
    list("Nodes", record.nodes.iter().map(|node| node.name.clone()).collect());
    let document = record.document().unwrap_or_default();
    let resources = document.at(&["configuration", "resources"]);
    let all: Vec<&Element> = resources.into_iter().flat_map(Element::descendants).collect();
    let of = |kinds: &[&str]| -> Vec<String> {
        let found = all.iter().filter(|element| kinds.contains(&element.name()));
        found.filter_map(|element| element.id().map(str::to_owned)).collect()
    };
    list("Groups", of(&["group"]));
    list("Clones", of(&["clone", "master", "bundle"]));
    list("Resources", of(&["primitive"]));
    // An asterisk marks transitions that had actions.
    let number = |of: &Transition| {
        let number = number_of(&of.name).map_or_else(|| of.name.clone(), |n| n.to_string());
        if of.tags.is_empty() { number } else { number + "*" }
    };
    list("Transitions", record.transitions.iter().map(number).collect());
    text
}

/// `[N|FROM:TO…] [v]`
fn inputs(record: &Record, words: &[&str]) -> Result<String, String> {
    let is_long = words.last() == Some(&"v");
    let mut ranges = Vec::new();
    for word in words.iter().filter(|word| **word != "v") {
        let (from, to) = word.split_once(':').unwrap_or((word, word));
        let number = |text: &str| {
            text.parse::<u64>().map_err(|_| format!("expected N or FROM:TO, found `{word}`"))
        };
        ranges.push(number(from)?..=number(to)?);
    }
    let mut text = String::new();
    if is_long {
        text.push_str(
            "Date       Start    End       Filename             Client  User    Origin  Tags\n",
        );
    }
    for of in &record.transitions {
        let (Some(path), Some(number)) = (&of.file, number_of(&of.name)) else { continue };
        if !ranges.is_empty() && !ranges.iter().any(|range| range.contains(&number)) {
            continue;
        }
        if !is_long {
            text.push_str(&format!("{}\n", path.display()));
            continue;
        }
        let document = record.input(of).unwrap_or_default();
        let by = |name: &str| document.get(name).unwrap_or("-").to_owned();
        let tags: Vec<&str> = of.tags.iter().map(String::as_str).collect();
        let line = format!(
            "{} {} {}  {:<20} {:<7} {:<7} {:<7} {}",
            time(of.begun, "%Y-%m-%d"),
            time(of.begun, CLOCK),
            end(of),
            of.name,
            by("update-client"),
            by("update-user"),
            by("update-origin"),
            tags.join(" ")
        );
        text.push_str(line.trim_end());
        text.push('\n');
    }
    Ok(text)
}

/// `[PE] [nograph] [v…] [scores] [actions] [utilization]`
fn transition(record: &Record, words: &[&str], shown: Shown<'_>) -> Result<bool, String> {
    let is_option = |word: &&str| {
        matches!(*word, "nograph" | "scores" | "actions" | "utilization")
            || word.bytes().all(|byte| byte == b'v')
    };
    let (word, options) = match words {
        [word, options @ ..] if !is_option(word) => (*word, options),
        options => ("0", options),
    };
    let of = record.transition(word)?;
    let options: Vec<String> = options.iter().map(|word| (*word).to_owned()).collect();
    let well = match &of.file {
        Some(file) => {
            simulate::input(&record.location, &file.to_string_lossy(), Depth::Plan, &options)?
        }
        None => {
            say::warning(&format!("the input of {} is not kept any more", of.title()));
            true
        }
    };
    let mut text =
        format!("\nTransition {} ({} - {}):\n", of.title(), time(of.begun, CLOCK), end(of));
    if let Some((counts, how)) = &of.outcome {
        text.push_str(&format!("{}, {how}\n", totals(counts)));
    }
    say::page(&(text + &lines(record, of, shown)));
    Ok(well)
}

/// `total 4 actions: 1 Complete, 3 Skipped`
fn totals(counts: &Counts) -> String {
    let all = [
        (counts.complete, "Complete"),
        (counts.pending, "Pending"),
        (counts.fired, "Fired"),
        (counts.skipped, "Skipped"),
        (counts.incomplete, "Incomplete"),
    ];
    let total: u32 = all.iter().map(|(n, _)| n).sum();
    let parts = all.iter().filter(|(n, _)| *n > 0).map(|(n, name)| format!("{n} {name}"));
    format!("total {total} actions: {}", parts.collect::<Vec<_>>().join(", "))
}

/// The log lines of all nodes from the start to the end of a transition.
fn lines(record: &Record, of: &Transition, shown: Shown<'_>) -> String {
    let until = of.ended.unwrap_or(of.begun);
    let span = Span { from: of.begun / 1000, to: until / 1000 + 1 };
    let lines = record.lines(span);
    let own = lines.iter().filter(|line| (of.begun..=until).contains(&line.at) && shown(line));
    own.map(|line| format!("{}\n", line.text)).collect()
}

/// The scheduler input that `word` names, or the current CIB for `live`.
fn document(record: &Record, word: &str) -> Result<Element, String> {
    if word == "live" {
        return live::read(&record.location);
    }
    record.input(record.transition(word)?)
}

/// Formats a configuration like `configure show`.
fn configuration(document: &Element) -> Result<String, String> {
    let session = Session::new(document.clone());
    let session = secrets::masked(&session, &secrets::patterns(&[]));
    language::render(&session, &[], &Installed::system()).map_err(|error| error.to_string())
}

/// Formats the status of nodes and resources.
fn state(document: Element) -> String {
    let date = document.get("execution-date").and_then(scheduler::text::scan_int);
    let mut view = View::new(document, date.unwrap_or_else(clock::now), None);
    let mut show = Show { inactive: true, ..Show::default() };
    // The summary has timestamps, which would appear in every diff.
    show.sections = show.sections.without(Sections::SUMMARY);
    text::render(&view.blocks(&show))
}

fn both(record: &Record, old: &str, new: &str, status: bool) -> Result<(String, String), String> {
    let text = |word: &str| {
        let document = document(record, word)?;
        if status { Ok(state(document)) } else { configuration(&document) }
    };
    // Join continuation lines, so that each object is one line.
    let joined = |text: String| text.replace(" \\\n\t", " ");
    Ok((joined(text(old)?), joined(text(new)?)))
}

fn difference(texts: &(String, String), names: (&str, &str), html: bool) -> String {
    let diff = TextDiff::from_lines(&texts.0, &texts.1);
    if !html {
        return diff.unified_diff().context_radius(0).header(names.0, names.1).to_string();
    }
    let mut rows = String::new();
    for change in diff.iter_all_changes().filter(|change| change.tag() != ChangeTag::Equal) {
        let kind = if change.tag() == ChangeTag::Delete { "del" } else { "ins" };
        let mut line = String::new();
        xml::escape_text(change.value().trim_end(), &mut line);
        rows.push_str(&format!("<{kind}>{line}</{kind}><br/>\n"));
    }
    format!("<html><body>\n{rows}</body></html>\n")
}

/// A word diff that marks changes as `[-old-]` and `{+new+}`.
fn words_changed(texts: &(String, String)) -> String {
    let diff = TextDiff::from_lines(&texts.0, &texts.1);
    let mut text = String::new();
    let lines = |all: &str, range: std::ops::Range<usize>| -> String {
        all.split_inclusive('\n').skip(range.start).take(range.len()).collect()
    };
    for op in diff.ops().iter().filter(|op| op.tag() != DiffTag::Equal) {
        let (old, new) = (lines(&texts.0, op.old_range()), lines(&texts.1, op.new_range()));
        for change in TextDiff::from_words(&old, &new).iter_all_changes() {
            text.push_str(&match (change.tag(), change.value()) {
                (ChangeTag::Equal, same) => same.to_owned(),
                (_, blank) if blank.trim().is_empty() => blank.to_owned(),
                (ChangeTag::Delete, gone) => format!("[-{gone}-]"),
                (ChangeTag::Insert, new) => format!("{{+{new}+}}"),
            });
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn differences_are_told_by_line_and_by_word() {
        let texts = ("a 1\nb 2\nc 3\n".to_owned(), "a 1\nb 5\nc 3\n".to_owned());
        let lines = difference(&texts, ("x", "y"), false);
        assert_eq!(lines, "--- x\n+++ y\n@@ -2 +2 @@\n-b 2\n+b 5\n");
        assert_eq!(words_changed(&texts), "b [-2-]{+5+}\n");
        assert!(difference(&texts, ("x", "y"), true).contains("<del>b 2</del>"));
        let same = (texts.0.clone(), texts.0);
        assert_eq!(
            (difference(&same, ("x", "y"), false), words_changed(&same)),
            Default::default()
        );
    }

    #[test]
    fn actions_are_counted() {
        let counts = Counts { complete: 1, skipped: 3, ..Counts::default() };
        assert_eq!(totals(&counts), "total 4 actions: 1 Complete, 3 Skipped");
    }
}

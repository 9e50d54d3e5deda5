//! The `history` commands that show transitions and their scheduler inputs.

use admin::history::lines::Counts;
use admin::history::records::{Line, Span, number_of};
use admin::history::transitions::Transition;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use similar::{ChangeTag, DiffTag, TextDiff};
use status::{Sections, Show, View, clock, text};
use xml::Element;

use super::HistoryData;
use crate::builtin;
use crate::cib_level;
use crate::commands::HistoryPage as Cmd;
use crate::console;
use crate::graph;
use crate::live;
use crate::simulate::{self, Depth};
use crm_language::InstalledAgents;
use crm_language::secrets;
use crm_language::session::Session;
use crm_language::show as language;

/// Selects the log lines to print with a transition.
type LineFilter<'a> = &'a dyn Fn(&Line) -> bool;

/// Runs a command. Returns whether it succeeded, or `None` if its arguments are invalid.
pub(super) fn show(
    data: &HistoryData,
    cmd: Cmd,
    words: &[&str],
    source: &str,
    shown: LineFilter<'_>,
) -> Result<Option<bool>, String> {
    let page = match (cmd, words) {
        (Cmd::Info, []) => info(data, source),
        (Cmd::Transitions, []) => {
            let rows: String = data.transitions.iter().map(row).collect();
            format!("{:<45} {:<15} {:<15} Tags\n", "Time", "Name", "Node") + &rows
        }
        (Cmd::Peinputs, words) => inputs(data, words)?,
        (Cmd::Latest, []) => {
            // Wait for a transition in progress, since that is the latest one.
            if source == "live" && live::is_live(&data.location) {
                admin::wait_idle::wait(
                    &data.location,
                    "crm_resource",
                    admin::wait_idle::DEFAULT_TIMEOUT,
                )
                .map_err(|error| error.report())?;
            }
            return show_transition(data, &[], shown).map(Some);
        }
        (Cmd::Transition, [what @ ("log" | "tags" | "showdot" | "save")]) => {
            return show(data, cmd, &[what, "0"], source, shown);
        }
        (Cmd::Transition, ["log", word]) => {
            let transition = data.transition(word)?;
            lines(data, transition, &|_| true)
        }
        (Cmd::Transition, ["tags", word]) => {
            let tags = &data.transition(word)?.tags;
            format!("{}\n", tags.iter().cloned().collect::<Vec<_>>().join(" "))
        }
        (Cmd::Transition, ["showdot", word]) => {
            let file = data.file(data.transition(word)?)?.to_string_lossy();
            let words = ["crm_simulate", "-Q", "-x", &file, "-S", "-D", "/dev/stdout"];
            return Ok(Some(builtin::run_tool(&data.location, &words) == 0));
        }
        (Cmd::Transition, ["save", word, more @ ..]) if more.len() < 2 => {
            let transition = data.transition(word)?;
            let name = more.first().copied().unwrap_or(&transition.name);
            cib_level::save_shadow(&data.location, name, &data.input(transition)?)?;
            format!("transition {} saved to shadow {name}\n", transition.title())
        }
        (Cmd::Transition, words) => return show_transition(data, words, shown).map(Some),
        (Cmd::Show, [word]) => configuration(&document(data, word)?)?,
        (Cmd::Show, [word, "status"]) => status_text(document(data, word)?),
        (Cmd::Diff, [old, new, how @ ..])
            if how.iter().all(|how| ["status", "html"].contains(how)) =>
        {
            let texts = render_pair(data, old, new, how.contains(&"status"))?;
            difference(&texts, (old, new), how.contains(&"html"))
        }
        (Cmd::Wdiff, [old, new, how @ ..]) if how.iter().all(|how| *how == "status") => {
            word_diff(&render_pair(data, old, new, !how.is_empty())?)
        }
        (Cmd::Graph, [word, how @ ..]) if how.len() <= 3 => {
            return graph::show(&Session::new(document(data, word)?), how).map(Some);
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
    console::out_escaped(&page);
    Ok(Some(true))
}

/// Formats a Unix time given in milliseconds.
fn time(ms: i64, format: &str) -> String {
    Timestamp::from_millisecond(ms).map_or_else(
        |_| ms.to_string(),
        |at| at.to_zoned(TimeZone::system()).strftime(format).to_string(),
    )
}

const DATE_AND_TIME: &str = "%Y-%m-%d %H:%M:%S";
const TIME_OF_DAY: &str = "%H:%M:%S";

fn end(transition: &Transition) -> String {
    transition.ended.map_or_else(|| "--:--:--".to_owned(), |at| time(at, TIME_OF_DAY))
}

fn row(transition: &Transition) -> String {
    let tags: Vec<&str> = transition.tags.iter().map(String::as_str).collect();
    let when = format!("{} - {}:", time(transition.begun, DATE_AND_TIME), end(transition));
    format!("{when:<45} {:<15} {:<15} {}", transition.name, transition.node, tags.join(" "))
        .trim_end()
        .to_owned()
        + "\n"
}

fn info(data: &HistoryData, source: &str) -> String {
    let mut text = format!("Source: {source}\n");
    let period = |at: i64| time(at.saturating_mul(1000), DATE_AND_TIME);
    let first = data.transitions.first().map(|transition| transition.begun / 1000);
    let from = if data.span.from == 0 { first.unwrap_or(0) } else { data.span.from };
    let to = data.span.to.min(data.clock.now);
    text.push_str(&format!("Period: {} - {}\n", period(from), period(to)));
    let mut list = |title: &str, names: Vec<String>| {
        text.push_str(format!("{title}: {}", names.join(" ")).trim_end());
        text.push('\n');
    };
    list("Nodes", data.nodes.iter().map(|node| node.name.clone()).collect());
    let document = data.document().unwrap_or_default();
    let resources = document.at(&["configuration", "resources"]);
    let all: Vec<&Element> = resources.into_iter().flat_map(Element::descendants).collect();
    let ids_of = |kinds: &[&str]| -> Vec<String> {
        let found = all.iter().filter(|element| kinds.contains(&element.name()));
        found.filter_map(|element| element.id().map(str::to_owned)).collect()
    };
    list("Groups", ids_of(&["group"]));
    list("Clones", ids_of(&["clone", "master", "bundle"]));
    list("Resources", ids_of(&["primitive"]));
    // An asterisk marks transitions that had actions.
    let number = |transition: &Transition| {
        let number =
            number_of(&transition.name).map_or_else(|| transition.name.clone(), |n| n.to_string());
        if transition.tags.is_empty() { number } else { number + "*" }
    };
    list("Transitions", data.transitions.iter().map(number).collect());
    text
}

/// `peinputs [N|FROM:TO…] [v]`: lists scheduler inputs by number; with `v`, as a table.
fn inputs(data: &HistoryData, words: &[&str]) -> Result<String, String> {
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
    for transition in &data.transitions {
        let (Some(path), Some(number)) = (&transition.file, number_of(&transition.name)) else {
            continue;
        };
        if !ranges.is_empty() && !ranges.iter().any(|range| range.contains(&number)) {
            continue;
        }
        if !is_long {
            text.push_str(&format!("{}\n", path.display()));
            continue;
        }
        let document = data.input(transition).unwrap_or_default();
        let by = |name: &str| document.get(name).unwrap_or("-").to_owned();
        let tags: Vec<&str> = transition.tags.iter().map(String::as_str).collect();
        let line = format!(
            "{} {} {}  {:<20} {:<7} {:<7} {:<7} {}",
            time(transition.begun, "%Y-%m-%d"),
            time(transition.begun, TIME_OF_DAY),
            end(transition),
            transition.name,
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

/// `transition [PE] [nograph] [v…] [scores] [actions] [utilization]`: prints a transition's plan
/// and log lines. PE names its scheduler input; the default, `0`, is the latest.
fn show_transition(
    data: &HistoryData,
    words: &[&str],
    shown: LineFilter<'_>,
) -> Result<bool, String> {
    let is_option = |word: &&str| {
        matches!(*word, "nograph" | "scores" | "actions" | "utilization")
            || word.bytes().all(|byte| byte == b'v')
    };
    let (word, options) = match words {
        [word, options @ ..] if !is_option(word) => (*word, options),
        options => ("0", options),
    };
    let transition = data.transition(word)?;
    let options: Vec<String> = options.iter().map(|word| (*word).to_owned()).collect();
    let ok = match &transition.file {
        Some(file) => {
            simulate::input(&data.location, &file.to_string_lossy(), Depth::Plan, &options)?
        }
        None => {
            console::warning(&format!(
                "the scheduler input of {} is no longer stored; `history peinputs` lists those \
                 that are",
                transition.title()
            ));
            true
        }
    };
    let mut text = format!(
        "\nTransition {} ({} - {}):\n",
        transition.title(),
        time(transition.begun, TIME_OF_DAY),
        end(transition)
    );
    if let Some((counts, how)) = &transition.outcome {
        text.push_str(&format!("{}, {how}\n", totals(counts)));
    }
    console::out_escaped(&(text + &lines(data, transition, shown)));
    Ok(ok)
}

/// Formats the counts, as in `total 4 actions: 1 Complete, 3 Skipped`.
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
fn lines(data: &HistoryData, transition: &Transition, shown: LineFilter<'_>) -> String {
    let until = transition.ended.unwrap_or(transition.begun);
    let span = Span { from: transition.begun / 1000, to: until / 1000 + 1 };
    let lines = data.lines(span);
    let own =
        lines.iter().filter(|line| (transition.begun..=until).contains(&line.at) && shown(line));
    own.map(|line| format!("{}\n", line.text)).collect()
}

/// The scheduler input that `word` names, or the current CIB for `live`.
fn document(data: &HistoryData, word: &str) -> Result<Element, String> {
    if word == "live" {
        return live::read(&data.location);
    }
    data.input(data.transition(word)?)
}

/// Formats a configuration like `configure show`.
fn configuration(document: &Element) -> Result<String, String> {
    let session = Session::new(document.clone());
    let session = secrets::masked(&session, &crate::preferences::secret_patterns(&[]));
    language::render(&session, &[], &InstalledAgents::system()).map_err(|error| error.to_string())
}

/// Formats the status of nodes and resources.
fn status_text(document: Element) -> String {
    let date = document.get("execution-date").and_then(scheduler::text::scan_int);
    let mut view = View::new(document, date.unwrap_or_else(clock::now), None);
    let mut show = Show { inactive: true, ..Show::default() };
    // The summary has timestamps, which would appear in every diff.
    show.sections = show.sections.without(Sections::SUMMARY);
    text::render(&view.blocks(&show))
}

/// The configuration (or the status) at two transitions, as text to compare.
fn render_pair(
    data: &HistoryData,
    old: &str,
    new: &str,
    status: bool,
) -> Result<(String, String), String> {
    let text = |word: &str| {
        let document = document(data, word)?;
        if status { Ok(status_text(document)) } else { configuration(&document) }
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
fn word_diff(texts: &(String, String)) -> String {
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
    fn line_and_word_diffs() {
        let texts = ("a 1\nb 2\nc 3\n".to_owned(), "a 1\nb 5\nc 3\n".to_owned());
        let lines = difference(&texts, ("x", "y"), false);
        assert_eq!(lines, "--- x\n+++ y\n@@ -2 +2 @@\n-b 2\n+b 5\n");
        assert_eq!(word_diff(&texts), "b [-2-]{+5+}\n");
        assert!(difference(&texts, ("x", "y"), true).contains("<del>b 2</del>"));
        let same = (texts.0.clone(), texts.0);
        assert_eq!((difference(&same, ("x", "y"), false), word_diff(&same)), Default::default());
    }

    #[test]
    fn actions_are_counted() {
        let counts = Counts { complete: 1, skipped: 3, ..Counts::default() };
        assert_eq!(totals(&counts), "total 4 actions: 1 Complete, 3 Skipped");
    }
}

//! Lists past transitions, using the logs and saved scheduler inputs of the DCs.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use events::At;

use super::lines::{self, Counts, Event};
use super::records::{Clock, Line, Node, Span, number_of};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transition {
    /// The DC at the time.
    pub node: String,
    /// The name of the scheduler input, such as `pe-input-5`.
    pub name: String,
    /// The input file, if it still exists.
    pub file: Option<PathBuf>,
    /// When it was calculated, in milliseconds since 1970.
    pub begun: i64,
    pub ended: Option<i64>,
    /// The action counts and the final status.
    pub outcome: Option<(Counts, String)>,
    /// The resources and nodes that were acted on or failed.
    pub tags: BTreeSet<String>,
}

impl Transition {
    /// A cluster-wide name, such as `n2:pe-input-5`.
    pub fn title(&self) -> String {
        format!("{}:{}", self.node, self.name)
    }
}

/// The transitions in a node's logs, plus those known only from its input files.
pub fn of_node(node: &Node, span: Span, clock: &Clock) -> Vec<Transition> {
    let mut found: Vec<Transition> = Vec::new();
    // The transitions that have not ended: their number, and their index in `found`.
    let mut open: BTreeMap<i64, usize> = BTreeMap::new();
    for Line { at, text, .. } in node.lines(span, clock) {
        match lines::event(lines::split(&text).1) {
            Some(Event::Planned { number, file }) => {
                open.insert(number, found.len());
                found.push(Transition {
                    node: node.name.clone(),
                    name: name_of(file),
                    file: None,
                    begun: at,
                    ended: None,
                    outcome: None,
                    tags: BTreeSet::new(),
                });
            }
            Some(Event::Ended { number, counts, how }) => {
                if let Some(transition) = open.remove(&number).and_then(|at| found.get_mut(at)) {
                    transition.ended = Some(at);
                    transition.outcome = Some((counts, how.to_owned()));
                }
            }
            Some(Event::Operation { resource, task, node, expected, .. }) => {
                if let Some(transition) =
                    found.last_mut().filter(|_| task != "monitor" || !expected)
                {
                    transition.tags.extend([resource.to_owned(), node.to_owned()]);
                }
            }
            Some(Event::Node { name, state: "lost" } | Event::Fenced { target: name, .. }) => {
                if let Some(transition) =
                    found.last_mut().filter(|transition| transition.ended.is_none())
                {
                    transition.tags.insert(name.to_owned());
                }
            }
            _ => {}
        }
    }
    // Input numbers wrap around, so a file belongs to the latest transition that used its name.
    let mut files: BTreeMap<&str, &Path> =
        node.inputs.iter().map(|input| (input.name.as_str(), input.path.as_path())).collect();
    for transition in found.iter_mut().rev() {
        transition.file = files.remove(transition.name.as_str()).map(Path::to_owned);
    }
    let unlogged = node.inputs.iter().filter(|input| {
        files.contains_key(input.name.as_str()) && (span.from..=span.to).contains(&input.written)
    });
    found.extend(unlogged.map(|input| Transition {
        node: node.name.clone(),
        name: input.name.clone(),
        file: Some(input.path.clone()),
        begun: input.written.saturating_mul(1000),
        ended: None,
        outcome: None,
        tags: BTreeSet::new(),
    }));
    found
}

/// The transitions of all nodes, oldest first.
pub fn of_all(nodes: &[Node], span: Span, clock: &Clock) -> Vec<Transition> {
    let mut all: Vec<Transition> =
        nodes.iter().flat_map(|node| of_node(node, span, clock)).collect();
    all.sort_by_key(|transition| (transition.begun, number_of(&transition.name)));
    all
}

/// An input's name: its path without the directory and `.bz2`.
fn name_of(file: &str) -> String {
    let name = file.rsplit('/').next().unwrap_or(file);
    name.strip_suffix(".bz2").unwrap_or(name).to_owned()
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotFound {
    #[error("no transitions found in the source")]
    None,
    #[error("PE input file for index {0} not found")]
    Index(i64),
    #[error("PE file {0} not found")]
    Name(String),
    #[error(
        "the scheduler input {0} of {1} is gone: the DC has used that name again. \
         `quorate timeline` lists the decision while the journal of events has it"
    )]
    Replaced(String, At),
}

/// The DC saves and logs an input at most this long after its decision.
const SAVED_WITHIN_MS: i64 = 5000;

/// The position of the transition whose file is the input that `title` named at the time `at`.
///
/// # Errors
/// There is none, or the file is a later input.
pub fn of_decision(all: &[Transition], title: &str, at: At) -> Result<usize, NotFound> {
    let last = all.iter().rposition(|it| it.title() == title);
    let last = last.ok_or_else(|| NotFound::Name(title.into()))?;
    // While the CIB does not change, the DC names the same input again.
    let of_node = all[..=last].iter().rev().filter(|it| it.node == all[last].node);
    let first = of_node.take_while(|it| it.name == all[last].name).last();
    match first.is_some_and(|it| it.begun <= at.0.saturating_add(SAVED_WITHIN_MS)) {
        true => Ok(last),
        false => Err(NotFound::Replaced(title.into(), at)),
    }
}

/// Finds a transition by its input's name (whole or partial, with or without the node), by its
/// positive input number, or by an index counting back from the latest (0, -1, -2, …). If several
/// match, returns the latest. `NODE:NAME@TIME` selects the input of the decision at that time.
pub fn named<'a>(all: &'a [Transition], word: &str) -> Result<&'a Transition, NotFound> {
    if all.is_empty() {
        return Err(NotFound::None);
    }
    if let Some((title, Ok(at))) = word.rsplit_once('@').map(|(title, at)| (title, at.parse())) {
        return of_decision(all, title, at).map(|found| &all[found]);
    }
    let number: Option<i64> = word.parse().ok();
    if let Some(back) = number.filter(|number| *number <= 0) {
        let steps_back = usize::try_from(back.unsigned_abs()).unwrap_or(usize::MAX);
        return all.iter().rev().nth(steps_back).ok_or(NotFound::Index(back));
    }
    let wanted = name_of(word);
    let fits = |transition: &&Transition| match number {
        Some(number) => number_of(&transition.name) == u64::try_from(number).ok(),
        None => transition.name == wanted || transition.title() == wanted,
    };
    let is_part = |transition: &&Transition| transition.title().contains(&wanted);
    let found = all.iter().rev().find(fits);
    let found = found.or_else(|| all.iter().rev().find(is_part).filter(|_| number.is_none()));
    found.ok_or_else(|| NotFound::Name(word.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::records::Input;
    use jiff::tz::TimeZone;

    #[test]
    fn an_input_whose_name_was_used_again_is_gone() {
        let transition = |(number, second): (u32, i64)| Transition {
            node: "n1".into(),
            name: format!("pe-input-{number}"),
            file: None,
            begun: second * 1000,
            ended: None,
            outcome: None,
            tags: BTreeSet::new(),
        };
        let word = status::incident::input_at("n1:pe-input-1", At(100_400));
        assert_eq!(word, "n1:pe-input-1@1970-01-01T00:01:40Z");
        for (all, found) in [
            (&[(1, 100), (2, 110)][..], Some(100)),
            (&[(1, 100), (1, 900)], Some(900)),
            (&[(1, 100), (0, 110), (1, 120)], None),
            (&[(1, 120)], None),
        ] {
            let all = Vec::from_iter(all.iter().copied().map(transition));
            let gone = NotFound::Replaced("n1:pe-input-1".into(), At(100_000));
            assert_eq!(named(&all, &word).map(|it| it.begun / 1000), found.ok_or(gone));
        }
    }

    #[test]
    fn logs_and_inputs_give_transitions() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().to_owned();
        let log = dir.join("pacemaker.log");
        let line = |second: u32, text: &str| {
            format!("Nov 21 08:00:{second:02}.500 n1 pacemaker-controld[1] notice: {text}\n")
        };
        let text = line(1, "Calculated transition 0, saving inputs in /p/pe-input-1.bz2")
            + &line(2, "Transition 0 action 3 (web_start_0 on n2): expected 'ok' and got 'ok'")
            + &line(2, "Transition 0 action 4 (web_monitor_9 on n1): expected 'ok' and got 'ok'")
            + &line(
                3,
                "Transition 0 (Complete=2, Pending=0, Fired=0, Skipped=0, Incomplete=0, \
                      Source=/p/pe-input-1.bz2): Complete",
            )
            + &line(7, "Calculated transition 1, saving inputs in /p/pe-warn-1.bz2");
        std::fs::write(&log, text).unwrap();
        // 2026-11-21 08:00:00 UTC
        let now = 1_795_248_000;
        let input = |name: &str, after: i64| Input {
            name: name.to_owned(),
            path: name.into(),
            written: now + after,
        };
        let node = Node {
            name: "n1".into(),
            inputs: vec![input("pe-input-1", 1), input("pe-input-2", 4), input("pe-input-3", 90)],
            logs: vec![log],
            document: None,
        };
        let clock = Clock { now, zone: TimeZone::UTC };
        let all = of_all(&[node], Span { from: now, to: now + 60 }, &clock);
        let actual: Vec<(&str, i64, Option<i64>, bool)> = all
            .iter()
            .map(|t| {
                let after = |at: i64| at - now * 1000;
                (t.name.as_str(), after(t.begun), t.ended.map(after), t.file.is_some())
            })
            .collect();
        assert_eq!(
            actual,
            [
                ("pe-input-1", 1500, Some(3500), true),
                ("pe-input-2", 4000, None, true),
                ("pe-warn-1", 7500, None, false)
            ]
        );
        assert_eq!(all[0].tags, BTreeSet::from(["n2".to_owned(), "web".to_owned()]));
        for (word, name) in [
            ("0", Ok("pe-warn-1")),
            ("-2", Ok("pe-input-1")),
            ("2", Ok("pe-input-2")),
            ("pe-input-1", Ok("pe-input-1")),
            ("n1:pe-input-2", Ok("pe-input-2")),
            ("/x/pe-input-2.bz2", Ok("pe-input-2")),
            ("warn", Ok("pe-warn-1")),
            ("-3", Err("PE input file for index -3 not found")),
            ("99", Err("PE file 99 not found")),
            ("pe-x", Err("PE file pe-x not found")),
        ] {
            let found = named(&all, word).map(|t| t.name.as_str()).map_err(|e| e.to_string());
            assert_eq!(found, name.map_err(str::to_owned), "{word}");
        }
    }
}

//! Reports the running cluster's problem list. Scripts use the exit status to judge the host, so no
//! entry is more than a warning, except that this host cannot save the CIB.

use base::text::escape_line;
use status::problems::{Kind, Level, Problem, Subject};

use crate::facts::Facts;
use crate::finding::Finding;

const CHECK: &str = "cluster";

/// The checks `ring` and `fencing` already report these, even while Pacemaker is down.
const REPORTED_ELSEWHERE: [Kind; 7] = [
    Kind::NoQuorum,
    Kind::LinkDown,
    Kind::NoFenceDevice,
    Kind::NodeNotFenceable,
    Kind::FencingUnsafe,
    Kind::FencingDisabled,
    Kind::Maintenance,
];

pub(super) fn check(facts: &Facts) -> Vec<Finding> {
    let problems = facts.problems.iter();
    problems
        .filter(|problem| !REPORTED_ELSEWHERE.contains(&problem.kind))
        .map(|problem| finding(problem, &facts.node))
        .collect()
}

fn finding(problem: &Problem, host: &str) -> Finding {
    let reason = problem.reason.as_ref().map(|text| format!(" Reason: \"{text}\""));
    let what = escape_line(&format!("{}{}", problem.text, reason.unwrap_or_default())).into_owned();
    let command = problem.command.as_ref().map(|command| format!(" ({command})"));
    let advice = format!("{}{}", problem.help, command.unwrap_or_default());
    let is_local = matches!(&problem.subject, Subject::Node(node) if node == host);
    match problem.level {
        _ if problem.kind == Kind::CibNotSaved && is_local => {
            Finding::problem(CHECK, what, escape_line(&advice))
        }
        _ if problem.kind.is_sickness() => Finding::warning(CHECK, what, escape_line(&advice)),
        Level::Act => Finding::warning(CHECK, what, escape_line(&advice)),
        Level::Wait | Level::Watch => Finding::note(CHECK, what),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::tests::messages;
    use status::problems::{Observed, problems};

    #[test]
    fn problems_are_at_most_warnings_and_are_reported_once() {
        let problem = |level, kind| Problem {
            level,
            kind,
            text: "Text.".into(),
            reason: Some("a\nb".into()),
            ..problems(None, &Observed::default()).remove(0)
        };
        let problems = vec![
            problem(Level::Act, Kind::NoQuorum),
            problem(Level::Act, Kind::ResourceStopped),
            problem(Level::Watch, Kind::ResourceFailed),
        ];
        assert_eq!(
            messages(&check(&Facts { problems, ..Facts::default() })),
            [r#"warning: Text. Reason: "a\nb""#, r#"note: Text. Reason: "a\nb""#]
        );
    }
}

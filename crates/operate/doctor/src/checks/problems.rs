//! Reports the cluster's problem list. Scripts use the exit status to judge the host, so no entry
//! fails a check, except that this host cannot save the CIB.

use base::text::escape_line;
use status::problems::{Kind, Problem, Severity, Subject};

use crate::facts::Facts;

/// The entries that add something to the `earlier` results.
pub(super) fn check(facts: &Facts, earlier: &[Problem]) -> Vec<Problem> {
    let is_new = |new: &&Problem| !earlier.iter().any(|it| crate::scale::covers(it, new));
    let own = Subject::Node(facts.node.clone());
    let grade = |problem: &Problem| match problem.kind {
        Kind::CibNotSaved if problem.subject == own => {
            Problem { severity: Severity::Error, ..problem.clone() }
        }
        _ => problem.clone(),
    };
    facts.problems.iter().filter(is_new).map(grade).map(in_two_lines).collect()
}

/// Moves the reason into the text, and the command into the advice.
pub(super) fn in_two_lines(mut problem: Problem) -> Problem {
    problem.text.extend(problem.reason.take().map(|text| format!(" Reason: \"{text}\"")));
    problem.help.extend(problem.command.take().map(|command| format!(" ({command})")));
    let has_advice = problem.severity > Severity::Note || problem.kind.is_listed();
    let help = if has_advice { problem.help.as_str() } else { "" };
    Problem { text: escape_line(&problem.text).into(), help: escape_line(help).into(), ..problem }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::tests::messages;
    use status::problems::{Observed, Votes, problems};

    #[test]
    fn problems_are_at_most_warnings_and_are_reported_once() {
        let observed = Observed {
            node: Some("n1".into()),
            votes: Some(Votes { total: 1, expected: 2, needed: 2, ..Votes::default() }),
            absent: vec!["n2".into()],
            is_engine_only: true,
            ..Observed::default()
        };
        let mut facts = Facts { problems: problems(None, &observed), ..Facts::default() };
        facts.problems[1].reason = Some("a\nb".into());
        let expected = [
            "warning: n1 has no quorum: 1 of 2 votes, 2 needed.",
            r#"note: n2 is not in the ring. Reason: "a\nb""#,
        ];
        assert_eq!(messages(&check(&facts, &[])), expected);
        let other_node = Problem::note(Kind::NodeAbsent, "").about(Subject::Node("n3".into()));
        let earlier = [Problem::error(Kind::NoQuorum, "", ""), other_node];
        assert_eq!(messages(&check(&facts, &earlier)), expected[1..]);
    }
}

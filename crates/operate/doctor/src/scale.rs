//! Puts the doctor's findings on the scale of `quorate status`, so that the two agree.

use status::problems::{Kind, Level, Problem, Subject};

/// Whether a result of the doctor's own checks already reports this entry of the problem list. One
/// without a subject covers its whole kind.
pub(crate) fn covers(finding: &Problem, listed: &Problem) -> bool {
    finding.kind == listed.kind
        && (finding.subject == listed.subject || finding.subject == Subject::Cluster)
}

/// Gives each finding the level that it has in the problem list. A finding that the list lacks only
/// puts the services at risk, unless this node cannot run any.
pub(crate) fn apply(findings: &mut [Problem], listed: &[Problem]) {
    let is_stopped = listed
        .iter()
        .any(|it| it.needs_action() && matches!(it.kind, Kind::ClusterDown | Kind::NoQuorum));
    for finding in findings {
        let own = if is_stopped { finding.level } else { Level::Watch };
        let same = listed.iter().filter(|it| it.id == finding.id).map(|it| it.level).min();
        let alike = || listed.iter().filter(|it| covers(finding, it)).map(|it| it.level).min();
        finding.level = same.or_else(alike).unwrap_or(own);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn worst(findings: &[Problem], listed: &[Problem]) -> Vec<Level> {
        let mut findings = findings.to_vec();
        apply(&mut findings, listed);
        findings.iter().map(|it| it.level).collect()
    }

    #[test]
    fn the_doctor_says_act_only_if_the_status_does() {
        let host = [Problem::error(Kind::Ring, "", ""), Problem::warning(Kind::Clock, "", "")];
        assert_eq!(worst(&host, &[]), [Level::Watch, Level::Watch]);
        let down = Problem::error(Kind::ClusterDown, "", "");
        assert_eq!(worst(&host, &[down]), [Level::Act, Level::Watch]);
    }

    #[test]
    fn a_problem_has_the_same_level_in_both() {
        let node = || Subject::Node("n1".into());
        let kind = Kind::NodeNotFenceable;
        let (act, watch) = (Problem::error(kind, "", ""), Problem::warning(kind, "", ""));
        let listed = [act.clone().about(node()), watch.clone().about(Subject::Node("n2".into()))];
        assert_eq!(worst(&listed, &listed), [Level::Act, Level::Watch]);
        assert_eq!(worst(std::slice::from_ref(&watch), &listed), [Level::Act]);
        assert_eq!(worst(&[act.about(node())], &[watch.about(node())]), [Level::Watch]);
    }
}

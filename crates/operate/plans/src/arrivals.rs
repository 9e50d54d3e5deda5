//! Finds the services that a change would send to a node that is not ready for them.

use scheduler::whatif::Placement;
use status::problems::{Kind, Problem, rules, texts};
use status::readiness::Readiness;
use status::{View, clock};
use xml::Element;

use crate::error::{Error, ErrorKind, Result};

/// `placement` is the result of the change, which also restarts the resources `restarted`. Also lists
/// the nodes whose readiness is unknown.
pub fn check(
    readiness: Readiness,
    (before, after): (&Element, &Element),
    placement: &Placement,
    restarted: &[&str],
) -> Vec<Problem> {
    if readiness.hosts.is_empty() {
        return Vec::from_iter(rules::of_late_nodes(&readiness));
    }
    let view = View::new(before.clone(), clock::now(), None);
    let (was, readiness) = (view.sched.placement(), readiness.valid_for(before, after));
    let judge = readiness.judge(&was, clock::now());
    let mut found = rules::of_arrivals(&view, judge, placement);
    if !restarted.is_empty() {
        found.extend(rules::of_restarts(&view, judge, restarted));
    }
    found
}

/// # Errors
/// One of the findings is a node that is not ready.
pub fn require_ready(found: &[Problem]) -> Result<()> {
    let reasons =
        texts(found.iter().filter(|it| matches!(it.kind, Kind::NotReady | Kind::WouldNotRejoin)));
    if reasons.is_empty() {
        return Ok(());
    }
    let mut error =
        Error::new(ErrorKind::Refused, format!("Nothing was changed. {}", reasons.join(" ")))
            .with_help("Repair the node first. An administrator can also force this.");
    error.more.needs_force = true;
    Err(error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_without_any_answer_warns_and_does_not_refuse() {
        let cib = xml::parse("<cib/>").unwrap();
        let silent = Readiness { late: vec!["a".into()], ..Readiness::default() };
        let found = check(silent, (&cib, &cib), &Placement::default(), &[]);
        assert!(found[0].text.starts_with("The readiness of a is unknown"), "{found:?}");
        assert!(require_ready(&found).is_ok());
    }
}

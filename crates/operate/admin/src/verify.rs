//! Checks a configuration against its schema and with the scheduler.

use std::sync::Arc;

use scheduler::{Input, PlanOptions};
use status::problems::{Kind, Problem, Severity, rules};
use status::{Wording, clock, messages};
use xml::Element;

/// Whether the configuration is valid, without a warning.
pub fn is_clean(found: &[Problem]) -> bool {
    !found.iter().any(Problem::needs_action)
}

pub fn has_errors(found: &[Problem]) -> bool {
    found.iter().any(|it| it.needs_action() && it.severity == Severity::Error)
}

/// If so, there is nothing else, because the scheduler was not run.
pub fn violates_schema(found: &[Problem]) -> bool {
    found.iter().any(|it| it.kind == Kind::SchemaViolation)
}

/// Checks a whole CIB, in the words of its own Pacemaker version.
pub fn verify(cib: Element) -> Vec<Problem> {
    let (wording, feature_set) = (Wording::of(&cib), cib::FeatureSet::of(&cib));
    verify_as(cib, None, wording, feature_set)
}

/// Like [`verify`]. A schema violation begins with its position in `file`, if that is given.
///
/// `feature_set` matters only with [`Wording::Newest`]. The message about missing fence devices
/// then names `stonith-enabled` or `fencing-enabled`, whichever that feature set has. `None`
/// selects the newer name, `fencing-enabled`.
pub fn verify_as(
    mut cib: Element,
    file: Option<&str>,
    wording: Wording,
    feature_set: Option<cib::FeatureSet>,
) -> Vec<Problem> {
    cib.child_or_new("status");
    if let Err(problems) = cib::schema::validate(&cib) {
        let text = |mut it: cib::schema::Problem| match file
            .and_then(|file| Some((file, it.line.take()?)))
        {
            Some((file, line)) => format!("{file}:{line}:{}: {it}", it.column.unwrap_or(1)),
            None => it.to_string(),
        };
        return problems
            .into_iter()
            .map(|it| Problem::error(Kind::SchemaViolation, text(it), ""))
            .collect();
    }
    let now = clock::now();
    let input = Input { now, local_offset: clock::local_offset(now), ..Input::default() };
    // Pacemaker 2 ignores invalid parts of a rule expression; in Pacemaker 3, the expression is
    // false. With Pacemaker 2's wording, the CIB's feature set selects the behaviour, as it does on
    // the DC. Otherwise the scheduler uses the newest behaviour.
    let input = if wording == Wording::Pacemaker2 { input.in_cluster(&cib) } else { input };
    let options = PlanOptions { input, compat_2_1: true, ..PlanOptions::default() };
    let acls = cib::acl::invalid_permissions(&cib).into_iter().map(|it| Problem {
        check: "acl".into(),
        ..Problem::error(Kind::ConfigurationError, it.to_string(), "")
    });
    let errors: Vec<Problem> = acls.chain(rules::invalid_values(&cib)).collect();
    let found = scheduler::schedule(&Arc::new(cib), options).messages;
    let messages = match wording {
        Wording::Pacemaker2 => found,
        Wording::Newest => messages::in_newest_wording(&found, feature_set),
    };
    messages.iter().map(rules::of_message).chain(errors).collect()
}

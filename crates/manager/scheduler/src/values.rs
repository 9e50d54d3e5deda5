//! Reports invalid configuration values, and the value used instead.
//!
//! Typos and trailing spaces are hard to spot, and can make the cluster do the opposite of what was
//! intended. Invalid values are interpreted as by Pacemaker in Debian 12; see
//! `tests/all/values.rs`.

use cib::settings::{self, OPERATION, PRIMITIVE, Setting};
use ecow::EcoString;
use xml::Element;

use crate::ids::RscIx;
use crate::model::{Role, Severity, Variant};
use crate::rules::is_range;
use crate::text::{parse_bool, parse_interval, readable_interval, scan_int};
use crate::{Cluster, score};

/// Boolean meta attributes, and how an invalid value is treated.
const BOOLEANS: [(&str, &str); 13] = [
    ("is-managed", "false"),
    ("maintenance", "false"),
    ("critical", "true"),
    ("allow-migrate", "false"),
    ("allow-unhealthy-nodes", "false"),
    ("remote-allow-migrate", "false"),
    ("notify", "false"),
    ("interleave", "false"),
    ("globally-unique", "false"),
    ("promotable", "false"),
    ("ordered", "true in a group and false in a clone"),
    ("collocated", "true"),
    (crate::services::EXPENDABLE, "false"),
];

/// Meta attributes that are scores, and their defaults.
const SCORES: [(&str, &str); 3] =
    [("resource-stickiness", "0"), ("priority", "0"), ("migration-threshold", "INFINITY")];

/// Meta attributes that are numbers of instances.
const COUNTS: [&str; 4] = ["clone-max", "clone-node-max", "promoted-max", "promoted-node-max"];

/// The attributes of a `date_spec` that are ranges.
const RANGES: [&str; 10] = [
    "years",
    "months",
    "monthdays",
    "hours",
    "minutes",
    "seconds",
    "yeardays",
    "weekyears",
    "weeks",
    "weekdays",
];

/// Whether the whole text, not just a prefix, is a valid duration.
fn is_duration(text: &str) -> bool {
    base::interval::parse(text).is_ok() || text.starts_with('P') && parse_interval(Some(text)) > 0
}

/// Reports invalid values in a resource's meta attributes and operations.
pub(crate) fn check_values(cluster: &mut Cluster, rsc: RscIx) {
    let r = &cluster.rscs[rsc];
    let id = r.id.clone();
    let parent = r.parent.map(|parent| &cluster.rscs[parent].meta);
    // Inherited values have already been reported for the parent.
    let own = r.meta.iter().filter(|(name, value)| {
        parent.is_none_or(|parent| parent.get(name.as_str()) != Some(*value))
    });
    let mut found: Vec<(Severity, &'static str, String)> = Vec::new();
    for (name, value) in own {
        let message = check_meta_value(cluster, rsc, name, value);
        found.extend(message);
    }
    if r.variant == Variant::Primitive && r.clone_number.as_deref().is_none_or(|n| n == "0") {
        let operations = r.xml.child("operations").into_iter().flat_map(Element::children);
        for op in operations.filter(|op| op.name() == "op") {
            found.extend(check_operation(&id, op));
        }
    }
    for (severity, source, text) in found {
        cluster.add_message(severity, source, text);
    }
}

/// The severity, source and text of the message for an invalid value.
fn check_meta_value(
    cluster: &Cluster,
    rsc: RscIx,
    name: &str,
    value: &EcoString,
) -> Option<(Severity, &'static str, String)> {
    let id = &cluster.rscs[rsc].id;
    let warning = |text: String| Some((Severity::ConfigWarning, "unpack_meta", text));
    if name == "target-role" {
        let error = |why: &str| {
            let text = format!("Ignoring 'target-role' for {id} because '{value}' {why}");
            Some((Severity::ConfigError, "get_target_role", text))
        };
        let is_promotable = cluster.rscs[cluster.top_below_bundle(rsc)].promotable;
        return match Role::parse(value) {
            _ if value.eq_ignore_ascii_case("default") => None,
            None | Some(Role::Unknown) => error("is not valid"),
            Some(Role::Promoted | Role::Unpromoted) if !is_promotable => {
                error("only makes sense for promotable clones")
            }
            Some(_) => None,
        };
    }
    if let Some((_, counts_as)) = BOOLEANS.iter().find(|(known, _)| *known == name) {
        let is_valid = parse_bool(value).is_some()
            || name == "is-managed" && value.eq_ignore_ascii_case("default");
        return if is_valid {
            None
        } else {
            warning(format!(
                "'{name}' of {id} counts as {counts_as} because '{value}' is neither true nor false"
            ))
        };
    }
    if let Some((_, default)) = SCORES.iter().find(|(known, _)| *known == name) {
        return match score::parse(value, cluster.options.health) {
            Some(_) => None,
            None => warning(format!(
                "Using default ({default}) for resource {id} {name} because '{value}' is not a \
                     valid value"
            )),
        };
    }
    if name == "multiple-active" {
        return invalid_choice(PRIMITIVE, name, value, id).and_then(warning);
    }
    if name == "provides" && value != "unfencing" {
        return warning(format!("Ignoring '{name}' of {id} because '{value}' is not 'unfencing'"));
    }
    if COUNTS.contains(&name) && scan_int(value).is_none() {
        return warning(format!("'{name}' of {id} counts as 0 because '{value}' is not a number"));
    }
    if name == "failure-timeout" && !is_duration(value) {
        return warning(invalid_duration_message(&format!("'{name}' of {id}"), value));
    }
    None
}

/// The message for an attribute in `table` whose value is not one of its fixed set.
fn invalid_choice(table: &'static [Setting], name: &str, value: &str, id: &str) -> Option<String> {
    let setting = settings::find(table, name)?;
    let choices = setting.kind.values();
    // The scheduler still reads these, but they are no longer offered.
    let is_former = matches!(
        (name, value.to_ascii_lowercase().as_str()),
        ("on-fail", "nothing" | "migrate") | ("role", "master" | "slave")
    );
    (!choices.is_empty() && !setting.accepts(value) && !is_former).then(|| {
        format!(
            "'{value}' is not a valid value for '{name}' of {id}; use one of {}",
            choices.join(", ")
        )
    })
}

/// Reports invalid choices in the meta attributes of operations and in `op_defaults`. The schema
/// checks only the attributes of `op` itself.
pub(crate) fn check_operation_meta(cluster: &mut Cluster, configuration: &Element) {
    let resources = configuration.child("resources").into_iter().flat_map(Element::descendants);
    let owners = resources.filter(|e| e.name() == "op").chain(configuration.child("op_defaults"));
    for owner in owners {
        for pair in owner.children_named("meta_attributes").flat_map(Element::children) {
            let (Some(name), Some(value)) = (pair.get("name"), pair.get("value")) else { continue };
            let id = owner.id().unwrap_or(owner.name());
            if value != "#default"
                && let Some(text) = invalid_choice(OPERATION, name, value, id)
            {
                cluster.add_message(Severity::ConfigWarning, "unpack_operation", text);
            }
        }
    }
}

/// Reports invalid `date_spec` ranges in rules.
pub(crate) fn check_rules(cluster: &mut Cluster, configuration: &Element) {
    let mut found = Vec::new();
    for section in configuration.children() {
        for date in section.descendants().filter(|e| e.name() == "date_expression") {
            let specs = date.children_named("date_spec");
            let invalid = specs
                .flat_map(|spec| RANGES.iter().filter_map(|name| Some((*name, spec.get(name)?))));
            found.extend(invalid.filter(|(_, range)| !is_range(range)).map(|(name, range)| {
                let id = date.id().unwrap_or("");
                let effect = if cluster.is_pacemaker_2() {
                    format!("Ignoring {name} (expected N or N-M) in date_expression {id}")
                } else {
                    format!("Treating date_expression {id} as not passing")
                };
                format!(
                    "{effect} because '{range}' is not a valid range for date_spec attribute {name}"
                )
            }));
        }
    }
    for text in found {
        cluster.add_message(Severity::ConfigError, "evaluate_date_spec", text);
    }
}

fn invalid_duration_message(what: &str, value: &str) -> String {
    match parse_interval(Some(value)) {
        0 => format!(
            "{what} counts as 0 because '{value}' is not a valid duration; use a whole number \
             with one unit (ms, s, min or h)"
        ),
        ms => format!(
            "{what} counts as {} because '{value}' is not a valid duration; use a whole number \
             with one unit (ms, s, min or h)",
            readable_interval(ms)
        ),
    }
}

/// Reports invalid durations in an operation. A monitor whose interval becomes 0 runs only once, as
/// a probe.
fn check_operation(
    rsc: &str,
    op: &Element,
) -> impl Iterator<Item = (Severity, &'static str, String)> {
    let name = op.get("name").unwrap_or("");
    let times = ["interval", "timeout", "start-delay"].into_iter();
    let invalid = times.filter_map(|time| Some((time, op.get(time)?)));
    let invalid = invalid.filter(|(_, value)| !is_duration(value));
    invalid.map(move |(time, value)| {
        let what = format!("'{time}' of the operation {name} of {rsc}");
        (Severity::LogWarning, "unpack_operation", invalid_duration_message(&what, value))
    })
}

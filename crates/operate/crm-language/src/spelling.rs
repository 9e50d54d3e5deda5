//! Warns about unknown (usually misspelt) options, meta-attributes and operations, and about
//! invalid values. They are stored anyway.

use std::collections::BTreeSet;

use base::spelling::nearest;
use cib::settings::{CLONE, CLUSTER, GROUP, Kind, OPERATION, PRIMITIVE, Setting};
use xml::Element;

use crate::grammar::DefaultsKind;

/// Names in common use that are not in the settings tables.
const EXTRA_NAMES: &[&str] = &[
    status::last_test::ATTRIBUTE,
    scheduler::services::EXPENDABLE,
    agents::systemd::START_TIMEOUT,
    agents::systemd::STOP_TIMEOUT,
    "container",
    "last-lrm-refresh",
    "master-max",
    "master-node-max",
    "provides",
    "restart-type",
    "role",
    "resource-failure-stickiness",
];

/// Operations that the cluster itself runs.
const OPERATIONS: &[&str] = &[
    "start",
    "stop",
    "monitor",
    "promote",
    "demote",
    "notify",
    "migrate_to",
    "migrate_from",
    "reload",
    "reload-agent",
    "validate-all",
    "meta-data",
    "on",
    "off",
    "reboot",
    "status",
];

/// Warnings for the problems in `now` that are not in `before`.
pub(crate) fn new_warnings(before: Option<&Element>, now: &Element) -> Vec<String> {
    let old: BTreeSet<Finding> = before.into_iter().flat_map(findings).collect();
    let new = findings(now).into_iter().filter(|finding| !old.contains(finding));
    new.map(|finding| finding.to_string()).collect()
}

/// An unknown name or invalid value, and the object that has it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Finding {
    /// The id of the resource or set, followed by `: op NAME` for a finding inside an operation.
    owner: String,
    /// The name of the attribute or operation.
    word: String,
    what: Flaw,
    /// The known name to suggest instead.
    nearest: Option<&'static str>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Flaw {
    Attribute,
    Operation,
    /// The invalid value (`None` if missing), and a description of the valid ones.
    Value(Option<String>, String),
}

impl std::fmt::Display for Finding {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let what = match &self.what {
            Flaw::Attribute => "attribute",
            Flaw::Operation => "operation",
            Flaw::Value(None, _) => {
                return write!(f, "{0}: {1} has no value; write {1}=VALUE", self.owner, self.word);
            }
            Flaw::Value(Some(value), expected) => {
                return write!(
                    f,
                    "{}: '{value}' is not a valid {}: expected {expected}",
                    self.owner, self.word
                );
            }
        };
        write!(f, "{}: unknown {what} '{}'", self.owner, self.word)?;
        match self.nearest {
            Some(nearest) => write!(f, "; did you mean '{nearest}'?"),
            None => Ok(()),
        }
    }
}

fn findings(configuration: &Element) -> Vec<Finding> {
    let mut found = Vec::new();
    for kind in [DefaultsKind::Property, DefaultsKind::Resources, DefaultsKind::Operations] {
        let tables: &[&'static [Setting]] = match kind {
            DefaultsKind::Property => &[CLUSTER],
            DefaultsKind::Resources => &[PRIMITIVE, GROUP, CLONE],
            DefaultsKind::Operations => &[OPERATION],
        };
        for set in configuration.child(kind.section()).into_iter().flat_map(Element::children) {
            // Some agents store private properties in separate sets.
            if kind == DefaultsKind::Property && set.id() != Some(kind.default_id()) {
                continue;
            }
            check_attributes(set.id().unwrap_or(""), set, tables, &mut found);
        }
    }
    for element in configuration.child("resources").into_iter().flat_map(Element::descendants) {
        let tables: &[&'static [Setting]] = match element.name() {
            "primitive" | "template" => &[PRIMITIVE],
            "group" => &[PRIMITIVE, GROUP],
            // These also accept the meta-attributes of the resource that they contain.
            "clone" | "master" | "bundle" => &[PRIMITIVE, GROUP, CLONE],
            _ => continue,
        };
        let id = element.id().unwrap_or("");
        for set in element.children_named("meta_attributes") {
            check_attributes(id, set, tables, &mut found);
        }
        for op in element.children_named("operations").flat_map(Element::children) {
            check_operation(id, op, &mut found);
        }
    }
    found
}

fn check_attributes(
    owner: &str,
    set: &Element,
    tables: &[&'static [Setting]],
    found: &mut Vec<Finding>,
) {
    let known = || tables.iter().flat_map(|table| table.iter()).map(|setting| setting.name);
    for name in set.children_named("nvpair").filter_map(|pair| pair.get("name")) {
        if !known().chain(EXTRA_NAMES.iter().copied()).any(|known| known == name) {
            found.push(Finding {
                owner: owner.to_owned(),
                word: name.to_owned(),
                what: Flaw::Attribute,
                nearest: nearest(name, known()),
            });
        }
    }
    // The scheduler's verification already reports invalid values of cluster options.
    if tables.iter().any(|table| std::ptr::eq(*table, CLUSTER)) {
        return;
    }
    for pair in set.children_named("nvpair").filter(|pair| !pair.has("id-ref")) {
        let mut settings = tables.iter().flat_map(|table| table.iter());
        let setting = settings.find(|setting| pair.get("name") == Some(setting.name));
        found.extend(setting.and_then(|setting| check_value(owner, setting, pair.get("value"))));
    }
}

/// Returns a finding if the value is missing or invalid for the setting.
fn check_value(owner: &str, setting: &Setting, value: Option<&str>) -> Option<Finding> {
    let is_valid = |value: &str| match setting.kind {
        // The review of the change refuses an invalid time.
        Kind::Duration | Kind::Timeout => true,
        // Also accept the legacy role names.
        Kind::Select(roles) if roles.contains(&"Promoted") => {
            setting.accepts(value) || ["master", "slave"].contains(&&*value.to_ascii_lowercase())
        }
        _ => setting.accepts(value),
    };
    if value.is_some_and(is_valid) {
        return None;
    }
    let expected = match setting.kind {
        Kind::Boolean => "true or false".to_owned(),
        Kind::Select(values) => format!("one of {}", values.join(", ")),
        kind => format!("a value of type {}", kind.name().replace('_', " ")),
    };
    Some(Finding {
        owner: owner.to_owned(),
        word: setting.name.to_owned(),
        what: Flaw::Value(value.map(str::to_owned), expected),
        nearest: None,
    })
}

fn check_operation(owner: &str, op: &Element, found: &mut Vec<Finding>) {
    let name = op.get("name").unwrap_or("");
    // Agents may define custom operations, so warn only about near matches of standard ones.
    if !OPERATIONS.contains(&name)
        && let Some(nearest) = nearest(name, OPERATIONS.iter().copied())
    {
        let (owner, word) = (owner.to_owned(), name.to_owned());
        found.push(Finding { owner, word, what: Flaw::Operation, nearest: Some(nearest) });
    }
    // A misspelt operation attribute ends up as a parameter of the agent.
    let pairs = op.children_named("instance_attributes").flat_map(Element::children);
    for name in pairs.filter_map(|pair| pair.get("name")) {
        if let Some(nearest) = nearest(name, OPERATION.iter().map(|setting| setting.name)) {
            let (owner, word) =
                (format!("{owner}: op {}", op.get("name").unwrap_or("")), name.to_owned());
            found.push(Finding { owner, word, what: Flaw::Attribute, nearest: Some(nearest) });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn configuration(options: &str, primitive: &str) -> Element {
        xml::parse(&format!(
            "<configuration><crm_config><cluster_property_set id='cib-bootstrap-options'>{options}\
             </cluster_property_set><cluster_property_set id='SAPHanaSR'>\
             <nvpair id='s' name='hana_site' value='A'/></cluster_property_set></crm_config>\
             <resources><primitive id='a' class='ocf' provider='pacemaker' type='Dummy'>{primitive}\
             </primitive></resources></configuration>"
        ))
        .unwrap()
    }

    #[test]
    fn misspelt_names_get_a_suggestion() {
        let good = configuration(
            "<nvpair id='1' name='stonith-enabled' value='true'/>\
             <nvpair id='2' name='fencing-enabled' value='true'/>",
            "<meta_attributes id='m'><nvpair id='3' name='target-role' value='Started'/>\
             </meta_attributes><operations><op id='o' name='monitor' interval='10s'>\
             <instance_attributes id='i'><nvpair id='4' name='OCF_CHECK_LEVEL' value='1'/>\
             </instance_attributes></op><op id='o2' name='flush-caches' interval='0'/></operations>",
        );
        assert_eq!(new_warnings(None, &good), [""; 0]);
        let bad = configuration(
            "<nvpair id='1' name='stonith-enabld' value='true'/>",
            "<meta_attributes id='m'><nvpair id='3' name='target-rol' value='Started'/>\
             <nvpair id='5' name='colour' value='red'/></meta_attributes>\
             <operations><op id='o' name='monitr' interval='10s'>\
             <instance_attributes id='i'><nvpair id='4' name='timout' value='1'/>\
             </instance_attributes></op></operations>",
        );
        assert_eq!(
            new_warnings(Some(&good), &bad),
            [
                "cib-bootstrap-options: unknown attribute 'stonith-enabld'; did you mean \
                 'stonith-enabled'?",
                "a: unknown attribute 'target-rol'; did you mean 'target-role'?",
                "a: unknown attribute 'colour'",
                "a: unknown operation 'monitr'; did you mean 'monitor'?",
                "a: op monitr: unknown attribute 'timout'; did you mean 'timeout'?",
            ]
        );
        // Warnings are not repeated for unchanged settings.
        assert_eq!(new_warnings(Some(&bad), &bad), [""; 0]);
    }

    #[test]
    fn invalid_values_are_reported() {
        let of = |value: &str| {
            let text = format!(
                "<meta_attributes id='m'><nvpair id='1' name='target-role' value='{value}'/>\
                 </meta_attributes>"
            );
            new_warnings(None, &configuration("", &text))
        };
        for role in ["Started", "master", "Promoted"] {
            assert_eq!(of(role), [""; 0], "{role}");
        }
        assert!(of("Stopped ")[0].contains("'Stopped ' is not a valid target-role"));
    }
}

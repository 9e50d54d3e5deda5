//! Finds the new names of cluster options, which a node with Pacemaker up to 3.0.1 ignores.

use cib::jobs::{SUPPORT_ATTRIBUTE, value};
use cib::settings::CLUSTER;
use status::problems::{Kind, Level, Problem};
use xml::Element;

/// One danger for each such option that the change sets. With that node as the DC, the cluster
/// would run without the option, for example without the fencing that it enables.
pub(crate) fn ignored_by_a_node(before: &Element, after: &Element) -> Vec<Problem> {
    let Some(node) = node_with_old_names(before) else { return Vec::new() };
    let renamed = CLUSTER.iter().filter_map(|it| Some((it.name, it.replaced_with?)));
    let danger = |(old, new): (&str, &str)| {
        let set = option(after, new).filter(|it| option(before, new) != Some(it))?;
        (option(after, old) != Some(set)).then_some(())?;
        let text = format!(
            "{node} runs an earlier release, and Pacemaker up to 3.0.1 ignores {new}. Set {old} instead"
        );
        Some(Problem {
            level: Level::Act,
            ..Problem::warning(Kind::ConfigurationWarning, text, "")
        })
    };
    renamed.filter_map(danger).collect()
}

fn option<'a>(cib: &'a Element, name: &str) -> Option<&'a str> {
    value(cib.at(&["configuration", "crm_config"])?, name)
}

fn node_with_old_names(cib: &Element) -> Option<&str> {
    let has_old_names = |state: &&Element| {
        let has = |name| value(state.child("transient_attributes")?, name);
        let set = has("#feature-set").and_then(|it| it.parse().ok());
        has(SUPPORT_ATTRIBUTE).is_none() && set.is_some_and(status::messages::has_old_option_names)
    };
    cib.child("status")?.children_named("node_state").find(has_old_names)?.get("uname")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(attributes: &str, options: &str) -> Element {
        let pairs = |words: &str| -> String {
            let pairs = words.split_whitespace().filter_map(|word| word.split_once('='));
            pairs.map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>")).collect()
        };
        let text = format!(
            "<cib><configuration><crm_config>{}</crm_config></configuration><status><node_state \
             uname='n1'><transient_attributes>{}</transient_attributes></node_state></status></cib>",
            pairs(options),
            pairs(attributes)
        );
        xml::parse(&text).unwrap()
    }

    #[test]
    fn a_new_name_is_a_danger_only_next_to_a_node_that_ignores_it() {
        let (old, new) = ("#feature-set=3.16.1", "fencing-enabled=true");
        for (attributes, before, after, count) in [
            (old, "", new, 1),
            (old, new, "fencing-enabled=false", 1),
            (old, new, new, 0),
            (old, "", "stonith-enabled=true", 0),
            (old, "", "stonith-enabled=true fencing-enabled=true", 0),
            ("#feature-set=3.16.1 #job-records=1", "", new, 0),
            ("#feature-set=3.20.5", "", new, 0),
        ] {
            let found = ignored_by_a_node(&cib(attributes, before), &cib(attributes, after));
            assert_eq!(found.len(), count, "{attributes}: {before} -> {after}");
            assert!(
                found.iter().all(|it| it.needs_action() && it.text.contains("stonith-enabled"))
            );
        }
    }
}

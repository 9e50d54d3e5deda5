//! Finds values that the schema accepts, but that the cluster would ignore or read only in part.

use std::collections::BTreeSet;

use xml::Element;

use crate::document::primitives;
use crate::fencing::{Parameters, check_time};
use crate::settings::{CLUSTER, Kind, Reader, Setting};

/// The times of operations and resources. An invalid one counts as 0, or is read only in part.
pub const TIMES: [&str; 5] =
    ["interval", "timeout", "start-delay", "failure-timeout", "remote-connect-timeout"];

/// A cluster option, a time, or a parameter of a fence device, whose value does not parse.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, thiserror::Error)]
#[error("{owner}: invalid value '{value}' for {name}: {why}")]
pub struct InvalidValue {
    /// The id of the device, the operation or the option set.
    pub owner: String,
    pub name: String,
    pub value: String,
    /// What was expected.
    pub why: String,
}

/// The values to report in a stored configuration, besides those that the scheduler reports. An
/// option counts only if the cluster falls back to its default.
pub fn stored(cib: &Element) -> Vec<InvalidValue> {
    let is_missed = |setting: &Setting, value: &str| {
        !setting.accepts(value) && !setting.readers.contains(&Reader::Scheduler)
    };
    [in_options(cib, is_missed), in_devices(cib)].concat()
}

/// The invalid values that `after` has and `before` lacks.
pub fn entered(before: &Element, after: &Element) -> Vec<InvalidValue> {
    let all = |cib| [in_options(cib, |_, _| true), in_devices(cib), in_times(cib)].concat();
    let known: BTreeSet<InvalidValue> = all(before).into_iter().collect();
    all(after).into_iter().filter(|found| !known.contains(found)).collect()
}

/// The cluster option with this name or former name.
pub fn cluster_option(name: &str) -> Option<&'static Setting> {
    let current = CLUSTER.iter().filter(|setting| setting.replaced_with.is_none());
    { current }.find(|setting| setting.name == name || setting.aliases.contains(&name))
}

fn in_options(cib: &Element, counts: impl Fn(&Setting, &str) -> bool) -> Vec<InvalidValue> {
    let mut found = Vec::new();
    for set in cib.at(&["configuration", "crm_config"]).into_iter().flat_map(Element::children) {
        for (name, value) in pairs(cib, set) {
            if let Some(setting) = cluster_option(name).filter(|setting| counts(setting, value))
                && let Err(why) = check_option(setting, value)
            {
                let owner = set.id().unwrap_or_default().to_owned();
                found.push(InvalidValue { owner, name: name.into(), value: value.into(), why });
            }
        }
    }
    found
}

fn check_option(setting: &Setting, value: &str) -> Result<(), String> {
    let number = value.trim().trim_end_matches('%');
    // `accepts` ignores what follows a number, as the cluster does.
    let is_whole = !number.contains(|c: char| c.is_ascii_digit()) || number.parse::<i64>().is_ok();
    let (is_whole, expected) = match setting.kind {
        Kind::String | Kind::Version => return Ok(()),
        Kind::Duration => return check_time(value),
        Kind::Timeout => {
            let positive = value.strip_prefix('-').filter(|rest| !rest.starts_with('P'));
            return check_time(positive.unwrap_or(value));
        }
        Kind::Boolean => (true, "true or false".to_owned()),
        Kind::Select(choices) => (true, format!("one of {}", choices.join(", "))),
        Kind::Integer | Kind::Score => (is_whole, "a whole number".to_owned()),
        Kind::NonnegativeInteger | Kind::Port => (is_whole, "a whole number, 0 or more".to_owned()),
        Kind::Percentage => (is_whole, "a percentage such as 80%".to_owned()),
    };
    if is_whole && setting.accepts(value) { Ok(()) } else { Err(format!("expected {expected}")) }
}

fn in_devices(cib: &Element) -> Vec<InvalidValue> {
    let Some(resources) = cib.at(&["configuration", "resources"]) else { return Vec::new() };
    let is_stonith = |element: &Element| element.get("class") == Some("stonith");
    let templates: Vec<&Element> =
        resources.children_named("template").filter(|template| is_stonith(template)).collect();
    let is_device = |primitive: &&Element| {
        let template = primitive.get("template");
        is_stonith(primitive) || templates.iter().any(|known| known.id() == template)
    };
    let mut found = Vec::new();
    for device in templates.iter().copied().chain(primitives(resources).filter(is_device)) {
        let sets = device.children_named("instance_attributes");
        let parameters = Parameters::parse(sets.flat_map(|set| pairs(cib, set)));
        found.extend(parameters.errors().iter().cloned().map(|error| InvalidValue {
            owner: device.id().unwrap_or_default().to_owned(),
            name: error.name,
            value: error.value,
            why: error.why,
        }));
    }
    found
}

fn in_times(cib: &Element) -> Vec<InvalidValue> {
    let section = |name| cib.at(&["configuration", name]);
    let sections = ["resources", "rsc_defaults", "op_defaults"].into_iter().filter_map(section);
    let mut found = Vec::new();
    for element in sections.flat_map(Element::descendants) {
        let values: Vec<(&str, &str)> = match element.name() {
            "op" => element.attrs().collect(),
            // A reference is checked where it leads.
            "meta_attributes" => {
                let pairs = element.children_named("nvpair");
                pairs.filter_map(|pair| pair.get("name").zip(pair.get("value"))).collect()
            }
            _ => continue,
        };
        for (name, value) in values {
            if TIMES.contains(&name)
                && !value.eq_ignore_ascii_case("#default")
                && let Err(why) = check_time(value)
            {
                let owner = element.id().unwrap_or_default().to_owned();
                found.push(InvalidValue { owner, name: name.into(), value: value.into(), why });
            }
        }
    }
    found
}

/// The names and values of a set, whatever its rule says. References are followed.
pub fn pairs<'a>(cib: &'a Element, set: &'a Element) -> impl Iterator<Item = (&'a str, &'a str)> {
    let resolved = |element: &'a Element| {
        let target = element.get("id-ref").and_then(|id| cib.child("configuration")?.find_id(id));
        target.unwrap_or(element)
    };
    resolved(set).children_named("nvpair").filter_map(move |pair| {
        let name = pair.get("name").or_else(|| resolved(pair).get("name"))?;
        let value = resolved(pair).get("value")?;
        (!value.eq_ignore_ascii_case("#default")).then_some((name, value))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(options: &str, resources: &str) -> Element {
        let text = format!(
            "<cib><configuration><crm_config><cluster_property_set id='o'>{options}\
             </cluster_property_set></crm_config><resources>{resources}</resources>\
             </configuration></cib>"
        );
        xml::parse(&text).unwrap()
    }

    fn pair(name: &str, value: &str) -> String {
        format!("<nvpair id='p' name='{name}' value='{value}'/>")
    }

    #[test]
    fn options_must_parse_completely_when_they_are_entered() {
        for (name, valid, invalid) in [
            ("stonith-watchdog-timeout", &["10s", "-1", "PT1M"][..], &["soon", "0.5", "-PT1S"][..]),
            ("stonith-timeout", &["60", "#default"], &["1h30m", "-1", ""]),
            ("stonith-enabled", &["Yes"], &["flase"]),
            ("no-quorum-policy", &["freeze", "suicide"], &["frozen"]),
            ("batch-limit", &["-1", "INFINITY"], &["1O", "x"]),
            ("load-threshold", &["80%", "80"], &["high"]),
            ("of-an-agent", &["anything"], &[]),
        ] {
            let count = |value| entered(&cib("", ""), &cib(&pair(name, value), "")).len();
            valid.iter().for_each(|value| assert_eq!(count(value), 0, "{name}={value}"));
            invalid.iter().for_each(|value| assert_eq!(count(value), 1, "{name}={value}"));
        }
        for setting in CLUSTER {
            assert_eq!(setting.default.map_or(Ok(()), |it| check_option(setting, it)), Ok(()));
        }
        let old = cib(&pair("stonith-watchdog-timeout", "soon"), "");
        assert_eq!((entered(&old, &old).len(), stored(&old).len()), (0, 1));
    }

    #[test]
    fn times_of_operations_and_resources_must_parse_when_they_are_entered() {
        let count = |op: &str, meta: &str| {
            let resource = format!(
                "<primitive id='r'><meta_attributes id='m'>{meta}</meta_attributes>\
                 <operations><op id='o' name='monitor' {op}/></operations></primitive>"
            );
            entered(&cib("", ""), &cib("", &resource)).len()
        };
        assert_eq!(count("interval='0' timeout='2min'", &pair("failure-timeout", "P1D")), 0);
        assert_eq!(count("interval='often' timeout='1m30s'", &pair("failure-timeout", "1d")), 3);
    }

    #[test]
    fn devices_are_checked_through_templates_and_references() {
        let set = format!(
            "<instance_attributes id='s'>{}</instance_attributes>",
            pair("pcmk_delay_max", "soon")
        );
        let resources = format!(
            "<template id='t' class='stonith' type='x'/>\
             <primitive id='other' class='ocf' type='x'>{set}</primitive>\
             <group id='g'><primitive id='a' template='t'><instance_attributes id-ref='s'/>\
             </primitive></group><primitive id='b' class='stonith' type='x'>\
             <instance_attributes id='i'><nvpair id-ref='p'/></instance_attributes></primitive>"
        );
        let found = stored(&cib("", &resources));
        assert_eq!(found.iter().map(|it| &it.owner).collect::<Vec<_>>(), ["a", "b"]);
        let text = found[0].to_string();
        assert!(text.starts_with("a: invalid value 'soon' for pcmk_delay_max: expected"), "{text}");
    }
}

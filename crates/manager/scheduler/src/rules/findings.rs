//! Names the expressions and values that decide a rule. Planning never calls this.

use base::dates::DateTime;
use events::Cause;
use xml::Element;

use super::{
    RuleInput, condition_passes, expand_submatches, in_range, needs_only_one, spec_fields,
};

/// The node attributes that never change.
const FIXED: [&str; 3] = ["#uname", "#id", "#kind"];
/// A longer value is abbreviated.
const VALUE_MAX: usize = 80;

/// An expression that decided a rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Finding {
    /// [`Cause::Attribute`] or [`Cause::Date`].
    pub cause: Cause,
    /// Such as `uplink is 0 ("uplink lt 1" is true)`.
    pub text: String,
}

/// The expressions that decide the rule, and whose result can change while the configuration stays
/// the same. Empty if the result cannot.
pub(crate) fn findings(rule: &Element, input: &RuleInput<'_>) -> Vec<Finding> {
    let Some(any) = needs_only_one(rule) else { return Vec::new() };
    let results = rule.children().filter_map(|it| Some((it, condition_passes(it, input)?)));
    let (sufficient, others): (Vec<_>, Vec<_>) = results.partition(|(_, passed)| *passed == any);
    let of = |(condition, passed): (&Element, bool)| match condition.name() {
        "rule" => findings(condition, input),
        "expression" => Vec::from_iter(of_attribute(condition, passed, input)),
        "date_expression" => vec![of_date(condition, passed, input)],
        _ => Vec::new(),
    };
    // A condition that cannot change decides alone.
    let shortest = sufficient.into_iter().map(of).min_by_key(Vec::len);
    shortest.unwrap_or_else(|| others.into_iter().flat_map(of).collect())
}

/// `uplink is 0`, or `uplink is not set`.
pub(crate) fn attribute_value(name: &str, value: Option<&str>) -> String {
    match value {
        None => format!("{name} is not set"),
        Some("") => format!("{name} is empty"),
        Some(value) => match value.char_indices().nth(VALUE_MAX) {
            Some((end, _)) => format!("{name} is {}…", &value[..end]),
            None => format!("{name} is {value}"),
        },
    }
}

fn of_attribute(condition: &Element, passed: bool, input: &RuleInput<'_>) -> Option<Finding> {
    let name = expand_submatches(condition.get("attribute")?, input.submatches);
    if FIXED.contains(&name.as_str()) {
        return None;
    }
    let op = condition.get("operation")?;
    // As in the language of `crm`.
    let expression = match (condition.get("value"), condition.get("value-source")) {
        (None, _) => format!("{op} {name}"),
        (Some(value), Some(source @ ("param" | "meta"))) => {
            format!("{name} {op} {source}{{{value}}}")
        }
        (Some(value), _) => format!("{name} {op} {value}"),
    };
    let value = attribute_value(&name, input.node_attrs?.get(&name).map(|it| it.as_str()));
    let text = format!("{value} (\"{expression}\" is {passed})");
    Some(Finding { cause: Cause::Attribute, text })
}

/// The text has no current time, so that it stays the same while the result does.
fn of_date(condition: &Element, passed: bool, input: &RuleInput<'_>) -> Finding {
    let bound = |name| condition.get(name).and_then(|text| Some((text, input.time(text)?)));
    let (value, expression) = match condition.child("date_spec") {
        Some(spec) => {
            let fields = Vec::from_iter(spec_fields(spec, input));
            let deciding = fields.iter().filter(|(_, range, now)| in_range(range, *now) == passed);
            let values = deciding.map(|(name, _, now)| format!("{name}={now}"));
            let ranges = fields.iter().map(|(name, range, _)| format!(" {name}={range}"));
            (
                format!("the time has {}", Vec::from_iter(values).join(" ")),
                format!("date spec{}", String::from_iter(ranges)),
            )
        }
        None => {
            let value = match (bound("start"), bound("end")) {
                (Some((start, at)), _) if input.now < at => format!("the time is before {start}"),
                (_, Some((end, at))) if input.now >= at => format!("the time is past {end}"),
                (Some((start, _)), _) => format!("the time is past {start}"),
                (_, Some((end, _))) => format!("the time is before {end}"),
                (None, None) => "the rule has no valid date".to_owned(),
            };
            let bounds = ["start", "end"].into_iter();
            let bounds = bounds.filter_map(|it| Some(format!(" {it}={}", condition.get(it)?)));
            let duration = condition.child("duration").into_iter().flat_map(Element::attrs);
            let duration = duration.filter(|(name, _)| *name != "id");
            let parts = bounds.chain(duration.map(|(name, value)| format!(" {name}={value}")));
            let op = condition.get("operation").unwrap_or("in_range");
            (value, format!("date {op}{}", String::from_iter(parts)))
        }
    };
    let zone = match (depends_on_time_zone(condition), input.local_offset / 60) {
        (false, _) => String::new(),
        (true, 0) => " in UTC".to_owned(),
        (true, minutes) => {
            let sign = if minutes < 0 { '-' } else { '+' };
            format!(" in UTC{sign}{:02}:{:02}", minutes.abs() / 60, minutes.abs() % 60)
        }
    };
    Finding { cause: Cause::Date, text: format!("{value}{zone} (\"{expression}\" is {passed})") }
}

/// Whether the result of a `date_expression` depends on the time zone of the DC.
pub fn depends_on_time_zone(expression: &Element) -> bool {
    let is_local = |text: &str| {
        let [east, west] = [3600, -3600].map(|it| DateTime::parse(text, 0, it).map(|it| it.epoch));
        east != west
    };
    let is_in_spec = |spec: &Element| spec.attrs().any(|it| !matches!(it.0, "id" | "seconds"));
    expression.child("date_spec").is_some_and(is_in_spec)
        || ["start", "end"].iter().filter_map(|name| expression.get(name)).any(is_local)
}

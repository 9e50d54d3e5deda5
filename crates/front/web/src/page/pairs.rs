//! The form fields for names with values: parameters, meta attributes and cluster options.

use std::collections::BTreeMap;

use cib::settings::Setting;
use maud::{Markup, html};
use status::secrets::HIDDEN;

use super::action::Fields;
use crate::model::AgentParameter;

/// The prefixes of a parameter's two fields: the edited value, and the value that the form showed.
const VALUE: &str = "value.";
const SHOWN: &str = "shown.";
/// A form that would otherwise be empty shows up to this many optional fields.
const OPEN_MAX: usize = 20;

pub type Values = BTreeMap<String, String>;

/// The names and new values of the fields that the user edited. An empty field has no value.
pub fn edited(fields: &Fields) -> impl Iterator<Item = (String, Option<String>)> {
    // A text field drops the line breaks of its value.
    let one_line = |text: &str| text.replace(['\r', '\n'], "");
    fields.0.iter().filter_map(move |(key, value)| {
        let name = key.strip_prefix(VALUE)?;
        let shown = fields.get(&format!("{SHOWN}{name}")).unwrap_or_default();
        let new = Some(value.clone()).filter(|value| !value.is_empty());
        (one_line(shown) != one_line(value)).then(|| (name.to_owned(), new))
    })
}

/// Describes the cluster's own settings as an agent describes its parameters.
pub fn described(table: &[Setting]) -> impl Iterator<Item = AgentParameter> {
    table.iter().filter(|it| !it.generated).map(|it| AgentParameter {
        name: it.name.into(),
        kind: it.kind.ocf_name().into(),
        required: false,
        secret: false,
        reloadable: false,
        deprecated: it.deprecated || it.replaced_with.is_some(),
        default: it.default.map(str::to_owned),
        options: it.kind.values().iter().map(|it| (*it).to_owned()).collect(),
        summary: it.short.into(),
        description: it.long().into(),
    })
}

/// An agent's parameters. A fence device also has those of the fencer.
pub fn of_agent(agent: &crate::model::Agent) -> Vec<AgentParameter> {
    let fencer = described(cib::settings::FENCING).filter(|_| agent.name.starts_with("stonith:"));
    let is_new = |it: &AgentParameter| agent.parameters.iter().all(|own| own.name != it.name);
    agent.parameters.iter().cloned().chain(fencer.filter(is_new)).collect()
}

/// The parameters that are set or required come first. The others are in a collapsed section.
/// `typed` is the input of a rejected form, which is shown in place of the current values.
pub fn fields(values: &Values, known: &[AgentParameter], typed: Option<&Fields>) -> Markup {
    let is_set = |it: &AgentParameter| values.contains_key(&it.name);
    let offered = known.iter().filter(|it| is_set(it) || !it.deprecated);
    let (main, others): (Vec<_>, Vec<_>) = offered.partition(|it| it.required || is_set(it));
    let is_all_optional = main.is_empty() && others.len() <= OPEN_MAX;
    let unknown = values.keys().filter(|name| known.iter().all(|it| it.name != **name));
    html! {
        @for it in main { (field(values, &it.name, Some(it), typed)) }
        @for name in unknown { (field(values, name, None, typed)) }
        @if !others.is_empty() {
            details open[typed.is_some() || is_all_optional] {
                summary { "Other parameters (" (others.len()) ")" }
                div { @for it in others { (field(values, &it.name, Some(it), typed)) } }
            }
        }
    }
}

fn field(
    values: &Values,
    name: &str,
    about: Option<&AgentParameter>,
    typed: Option<&Fields>,
) -> Markup {
    let (value_key, shown_key) = (format!("{VALUE}{name}"), format!("{SHOWN}{name}"));
    let current = values.get(name).map_or("", String::as_str);
    let is_secret = current == HIDDEN || about.is_some_and(|about| about.secret);
    // A secret that the user typed is not sent back.
    let (shown, value) = match typed.filter(|_| !is_secret) {
        Some(typed) => {
            (typed.get(&shown_key).unwrap_or_default(), typed.get(&value_key).unwrap_or_default())
        }
        None => (current, current),
    };
    let options = about.map_or(&[][..], |about| &about.options);
    let default = about.and_then(|about| about.default.as_deref()).filter(|it| !it.is_empty());
    html! {
        label {
            span { (name) @if about.is_some_and(|about| about.required) { " " small.soft { "(required)" } } }
            @if let Some(about) = about {
                small.soft {
                    (about.summary.trim().trim_end_matches('.'))
                    @if let Some(default) = default { ". Default: " (default) }
                }
            }
            @if options.is_empty() {
                input.mono name=(value_key) value=(value) type=(if is_secret { "password" } else { "text" })
                    autocomplete=(if is_secret { "new-password" } else { "off" }) autocapitalize="off" spellcheck="false";
            } @else {
                select name=(value_key) {
                    option value="" { "not set" }
                    @if !value.is_empty() && !options.iter().any(|it| it == value) { option value=(value) selected { (value) } }
                    @for option in options { option value=(option) selected[option == value] { (option) } }
                }
            }
        }
        input type="hidden" name=(shown_key) value=(shown);
    }
}

//! The forms that edit the configuration: a resource's parameters, or text for `crm configure`.

use std::hash::{DefaultHasher, Hash, Hasher};

use maud::{Markup, html};

use super::action::Fields;
use super::layout::{Tab, View};
use super::plan::force_button;
use super::url;
use super::widgets::{Context, error_box, sentence, working};
use crate::error::{Error, ErrorKind, Result};
use crate::model::{Agent, AgentParameter, Op, Resource, Section};
use status::secrets::HIDDEN;

/// The prefixes of a parameter's two fields: the edited value, and the value that the form showed.
const VALUE: &str = "value.";
const SHOWN: &str = "shown.";

/// What a form edits.
pub struct Subject<'a> {
    /// The resource; `None` for the whole configuration.
    pub id: Option<&'a str>,
    /// The primitive whose parameters the form has, and the metadata of its agent. If `id` is a
    /// clone or bundle, this is the primitive inside it.
    pub primitive: Option<(&'a Resource, Result<Agent>)>,
    /// The current output of `crm configure show` for `id`.
    pub text: &'a str,
}

/// A form that was rejected. Its input is shown again.
pub struct Rejected<'a> {
    pub fields: &'a Fields,
    pub error: &'a Error,
}

/// A hash of the text that the form showed. It reveals a concurrent change by another
/// administrator.
fn digest(text: &str) -> String {
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    format!("{:x}", hasher.finish())
}

/// Whether the fields come from the text form rather than the parameter form.
pub fn is_text(fields: &Fields) -> bool {
    fields.get("digest").is_some()
}

/// The operation for the text form. `current` is the cluster's current text of the edited objects.
pub fn text_operation(fields: &Fields, current: &str) -> Result<Op> {
    if fields.get("digest") != Some(&digest(current)) {
        let detail = "Another administrator changed these objects while you edited them.";
        let help = "Compare your text with the current one below, then preview it again.";
        return Err(Error::new(ErrorKind::Conflict, detail).with_help(help));
    }
    let objects: Vec<String> = fields.get("resource").map(str::to_owned).into_iter().collect();
    let text = fields.require("text")?.replace("\r\n", "\n");
    Ok(Op::Configure { text: Some(text), xml: None, replace: objects.is_empty(), objects })
}

/// One operation for each parameter that the user edited. An empty field deletes its parameter.
pub fn parameter_operations(fields: &Fields) -> Result<Vec<Op>> {
    let primitive = fields.require("primitive")?;
    // A text field drops the line breaks of its value.
    let one_line = |text: &str| text.replace(['\r', '\n'], "");
    let edited = fields.0.iter().filter_map(|(key, value)| {
        let name = key.strip_prefix(VALUE)?;
        let shown = fields.get(&format!("{SHOWN}{name}")).unwrap_or_default();
        (one_line(shown) != one_line(value)).then(|| Op::Set {
            resource: Some(primitive.to_owned()),
            node: None,
            section: Some(Section::Parameter),
            name: name.to_owned(),
            value: Some(value.clone()).filter(|value| !value.is_empty()),
        })
    });
    let operations: Vec<Op> = edited.collect();
    if operations.is_empty() {
        let error = Error::new(ErrorKind::Invalid, "No parameter was changed.");
        return Err(error.with_help("Edit a field first."));
    }
    Ok(operations)
}

pub fn view(context: Context<'_>, subject: &Subject<'_>, rejected: Option<&Rejected<'_>>) -> View {
    let title = format!("Change {}", subject.id.unwrap_or("the configuration"));
    let of_text = rejected.filter(|it| is_text(it.fields));
    let of_parameters = rejected.filter(|it| !is_text(it.fields));
    let text = of_text.map_or(subject.text, |it| it.fields.get("text").unwrap_or_default());
    View::new(context, Tab::Changes, &title, |_| {
        html! {
            div.head {
                p.path {
                    a href="/changes" { "Changes" } " / edit"
                    @if let Some(id) = subject.id { " · " a href=(url::resource(id)) { (id) } }
                }
                h1 { (sentence(&title)) }
            }
            div.columns.even.one[subject.primitive.is_none()] {
                @if let Some((primitive, agent)) = &subject.primitive {
                    section.sheet {
                        h2 { "Parameters" }
                        @if let Err(error) = agent { p.warning { (error.detail) " So the form shows only the parameters that are already set." } }
                        form method="post" action="/plan" {
                            input type="hidden" name="resource" value=[subject.id];
                            input type="hidden" name="primitive" value=(primitive.id);
                            div.fields {
                                (parameters(primitive, agent.as_ref().ok(), of_parameters.map(|it| it.fields)))
                                @if let Some(rejected) = of_parameters { (error_box(rejected.error)) }
                            }
                            div.buttons.commit {
                                button.first { "Preview the parameters…" }
                                @if let Some(rejected) = of_parameters { (force_button(rejected.error)) }
                                (working())
                            }
                        }
                    }
                }
                section.sheet {
                    h2 { "As text" }
                    form method="post" action="/plan" {
                        input type="hidden" name="resource" value=[subject.id];
                        input type="hidden" name="digest" value=(digest(subject.text));
                        div.fields.wide {
                            label for="text" {
                                "Configuration text"
                                small.soft { "The syntax of crm configure. " (HIDDEN) " keeps a secret unchanged." }
                            }
                            // Browsers drop the first line break of a text area.
                            textarea #text name="text" rows=(text.lines().count().clamp(8, 30)) spellcheck="false" { "\n" (text) }
                            @if let Some(rejected) = of_text {
                                (error_box(rejected.error))
                                @if rejected.error.kind == ErrorKind::Conflict { pre.commands { (subject.text) } }
                            }
                        }
                        div.buttons.commit {
                            button.first[subject.primitive.is_none()] { "Preview the text…" }
                            @if let Some(rejected) = of_text { (force_button(rejected.error)) }
                            (working())
                        }
                    }
                }
            }
        }
    })
}

/// The parameters that are set or required come first. The others are in a collapsed section.
/// `typed` is the input of a rejected form, which is shown in place of the current values.
fn parameters(primitive: &Resource, agent: Option<&Agent>, typed: Option<&Fields>) -> Markup {
    let known = agent.map_or(&[][..], |agent| &agent.parameters);
    let is_set = |it: &AgentParameter| primitive.parameters.contains_key(&it.name);
    let offered = known.iter().filter(|it| is_set(it) || !it.deprecated);
    let (main, others): (Vec<_>, Vec<_>) = offered.partition(|it| it.required || is_set(it));
    let unknown =
        primitive.parameters.keys().filter(|name| known.iter().all(|it| it.name != **name));
    html! {
        @for it in main { (field(primitive, &it.name, Some(it), typed)) }
        @for name in unknown { (field(primitive, name, None, typed)) }
        @if !others.is_empty() {
            details open[typed.is_some()] {
                summary { "Other parameters (" (others.len()) ")" }
                div { @for it in others { (field(primitive, &it.name, Some(it), typed)) } }
            }
        }
    }
}

fn field(
    primitive: &Resource,
    name: &str,
    about: Option<&AgentParameter>,
    typed: Option<&Fields>,
) -> Markup {
    let (value_key, shown_key) = (format!("{VALUE}{name}"), format!("{SHOWN}{name}"));
    let current = primitive.parameters.get(name).map_or("", String::as_str);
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

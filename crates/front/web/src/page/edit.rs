//! The forms that edit the configuration: a resource's parameters, or text for `crm configure`.

use maud::html;

use super::action::Fields;
use super::build::{self, digest};
use super::layout::{Tab, View};
use super::plan::force_button;
use super::widgets::{Context, error_box, sentence, working};
use super::{pairs, url};
use crate::error::{Error, ErrorKind, Result};
use crate::model::{Agent, Op, Resource, Section};
use status::secrets::HIDDEN;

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
    let set = |(name, value)| {
        let (resource, section) = (Some(primitive.to_owned()), Some(Section::Parameter));
        Op::Set { resource, node: None, section, name, value }
    };
    let operations: Vec<Op> = pairs::edited(fields).map(set).collect();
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
                (build::links(context, subject.id, None))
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
                                (pairs::fields(&primitive.parameters, &agent.as_ref().map(pairs::of_agent).unwrap_or_default(), of_parameters.map(|it| it.fields)))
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

//! The forms that build a configuration without the `crm` language. Each has a view, and turns its
//! submitted fields into the operations of a plan. None does I/O.

pub mod add;
pub mod constraints;
pub mod group;
mod operations;
pub mod search;
pub mod service;
pub mod settings;

use std::hash::{DefaultHasher, Hash, Hasher};

use maud::{Markup, html};
use xml::Element;

use super::action::Fields;
use super::layout::{Tab, View};
use super::plan::force_button;
use super::url;
use super::widgets::{Context, error_box, sentence, working};
use crate::error::{Error, ErrorKind, Result};
use crate::model::{Op, ResourceKind};

/// The field that holds a hash of the edited object, as the form showed it.
const SEEN: &str = "seen";

status::words! {
    Form {
        Service = "service",
        Agents = "agents",
        Add = "add",
        Settings = "settings",
        Group = "group",
        Options = "options",
        Constraints = "constraints",
        Constraint = "constraint",
    }
}

impl Form {
    pub fn of(fields: &Fields) -> Result<Option<Form>> {
        let find = |word| Form::ALL.iter().copied().find(|it| it.word() == word);
        let unknown = || Error::invalid("form", "Unknown form.");
        fields.get("form").map(|word| find(word).ok_or_else(unknown)).transpose()
    }

    pub fn url(self, parameters: &[(&str, &str)]) -> String {
        let all = [("form", self.word())].into_iter().chain(parameters.iter().copied());
        url::with("/edit", &Vec::from_iter(all.map(|(name, value)| (name, Some(value)))))
    }
}

/// The links between the forms that change one resource. The form `None` is that of `edit`.
pub fn links(context: Context<'_>, resource: Option<&str>, current: Option<Form>) -> Markup {
    let Some(resource) = resource.and_then(|id| context.model.resource(id)) else {
        return html! {};
    };
    let is_primitive = resource.kind == ResourceKind::Primitive;
    let forms = [
        resource.has_parts().then_some((Some(Form::Service), "Service")),
        Some((None, if resource.agent.is_some() { "Parameters" } else { "As text" })),
        Some((
            Some(Form::Settings),
            if is_primitive { "Operations and meta attributes" } else { "Meta attributes" },
        )),
        group::can_change(context.model, resource).then_some((Some(Form::Group), "Group")),
        Some((Some(Form::Constraints), "Constraints")),
    ];
    html! {
        nav.parts aria-label="What to change" {
            @for (form, label) in forms.into_iter().flatten() {
                @let href = url::with("/edit", &[("form", form.map(Form::word)), ("resource", Some(&resource.id))]);
                a href=(href) aria-current=[(form == current).then_some("page")] { (label) }
            }
        }
    }
}

/// What every form gets.
#[derive(Clone, Copy)]
pub struct Input<'a> {
    pub context: Context<'a>,
    /// The section `configuration`, with masked secrets. Loading a mask keeps the secret.
    pub configuration: &'a Element,
    pub fields: &'a Fields,
    /// Why the submitted form was rejected.
    pub error: Option<&'a Error>,
}

impl<'a> Input<'a> {
    /// The fields of a rejected form, which are shown again.
    fn typed(&self) -> Option<&'a Fields> {
        self.error.filter(|it| it.kind != ErrorKind::Conflict).map(|_| self.fields)
    }

    /// What a field shows: the user's input, or else `current`.
    fn value<'b>(&self, name: &str, current: Option<&'b str>) -> &'b str
    where
        'a: 'b,
    {
        self.typed().map_or(current, |typed| typed.get(name)).unwrap_or_default()
    }

    fn text_field(&self, label: &str, name: &str, current: Option<&str>, hint: &str) -> Markup {
        html! {
            label {
                span { (label) }
                @if !hint.is_empty() { small.soft { (hint) } }
                input.mono name=(name) value=(self.value(name, current)) autocomplete="off" autocapitalize="off" spellcheck="false";
            }
        }
    }

    /// `choices` are values with their texts. A current value that they lack is offered, too.
    fn choice(
        &self,
        label: &str,
        name: &str,
        current: Option<&str>,
        choices: &[(&str, &str)],
    ) -> Markup {
        let value = self.value(name, current);
        html! {
            label {
                span { (label) }
                select name=(name) {
                    @if !value.is_empty() && choices.iter().all(|it| it.0 != value) { option value=(value) selected { (value) } }
                    @for (choice, text) in choices { option value=(choice) selected[*choice == value] { (text) } }
                }
            }
        }
    }

    fn resource(&self, id: &str) -> Result<&'a Element> {
        let all = self.configuration.child("resources").into_iter().flat_map(Element::descendants);
        let mut all = all.filter(|it| crm_language::show::is_resource(it.name()));
        let unknown = || Error::unknown("resource", id, self.context.model.resource_ids());
        all.find(|it| it.id() == Some(id)).ok_or_else(unknown)
    }

    /// The id in the field `id`, for a new object.
    fn new_id(&self) -> Result<&'a str> {
        let id = self.fields.get("id").map(str::trim).unwrap_or_default();
        self.require_free(id).map(|()| id)
    }

    fn require_free(&self, id: &str) -> Result<()> {
        let is_valid = id.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
            && id.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c));
        if !is_valid {
            let error = Error::invalid("id", format!("Invalid name `{id:.100}`."));
            return Err(
                error.with_help("Use letters, digits, _, - and dots, and begin with a letter.")
            );
        }
        match self.configuration.find_id(id) {
            Some(_) => Err(Error::invalid("id", format!("The name {id} is in use."))
                .with_help("Choose another.")),
            None => Ok(()),
        }
    }

    /// Rejects the form if another administrator has changed the object that it showed.
    fn require_unchanged(&self, object: &Element) -> Result<()> {
        (self.fields.get(SEEN) == Some(&digest(&object.to_text()))).then_some(()).ok_or_else(|| {
            Error::new(
                ErrorKind::Conflict,
                "Another administrator changed this while you edited it.",
            )
            .with_help("The form now shows the current values. Repeat your change.")
        })
    }

    fn page(&self, title: &str, content: &Markup) -> View {
        View::new(self.context, Tab::Changes, title, |_| {
            html! {
                div.head {
                    p.path { a href="/changes" { "Changes" } " / edit" }
                    h1 { (sentence(title)) }
                    (links(self.context, self.fields.get("resource"), Form::of(self.fields).ok().flatten()))
                }
                div.columns.one { section.sheet { (content) } }
            }
        })
    }

    /// A form that leads to a plan. `kept` names the request's fields that it submits again.
    fn form(&self, title: &str, kept: &[&str], edited: Option<&Element>, content: &Markup) -> View {
        let form = html! {
            form method="post" action="/plan" {
                @for name in ["form"].iter().chain(kept) { input type="hidden" name=(name) value=[self.fields.get(name)]; }
                @if let Some(object) = edited { input type="hidden" name=(SEEN) value=(digest(&object.to_text())); }
                div.fields {
                    @if let Some(error) = self.error { (error_box(error)) }
                    (content)
                }
                div.buttons.commit {
                    button.first { "Preview…" }
                    @if let Some(error) = self.error { (force_button(error)) }
                    (working())
                }
            }
        };
        self.page(title, &form)
    }
}

/// A hash of the text that the form showed. It reveals a concurrent change by another
/// administrator.
pub fn digest(text: &str) -> String {
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    format!("{:x}", hasher.finish())
}

/// Creates or replaces an object of a section. The cluster generates the missing ids.
fn load(section: &str, object: Element) -> Op {
    load_all(section, [object])
}

fn load_all(section: &str, objects: impl IntoIterator<Item = Element>) -> Op {
    let section = objects.into_iter().fold(Element::new(section), Element::with_child);
    let xml = Element::new("configuration").with_child(section);
    Op::Configure { text: None, xml: Some(xml.to_text()), replace: false, objects: Vec::new() }
}

/// Sets an attribute to the value of a field, or removes it if the field is empty.
fn set_or_unset(element: &mut Element, name: &str, value: Option<&str>) {
    match value.map(str::trim).filter(|it| !it.is_empty()) {
        Some(value) => element.set(name, value),
        None => drop(element.unset(name)),
    }
}

fn require_change(operations: Vec<Op>) -> Result<Vec<Op>> {
    if operations.is_empty() {
        return Err(
            Error::new(ErrorKind::Invalid, "Nothing was changed.").with_help("Edit a field first.")
        );
    }
    Ok(operations)
}

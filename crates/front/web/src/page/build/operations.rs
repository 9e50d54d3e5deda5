//! The fields for the operations of a primitive.

use maud::{Markup, html};
use xml::Element;

use super::{Input, set_or_unset};
use crate::model::Agent;

/// The attributes that the form shows, with their labels. It keeps all others.
const COLUMNS: [(&str, &str); 5] = [
    ("name", "Action"),
    ("interval", "Interval"),
    ("timeout", "Timeout"),
    ("role", "Role"),
    ("on-fail", "On failure"),
];
const ADVISED: [&str; 7] =
    ["start", "stop", "monitor", "promote", "demote", "migrate_to", "migrate_from"];

/// The operations that an agent advises, with one monitor for each role.
pub fn advised(agent: &Agent) -> Vec<Element> {
    let mut all: Vec<Element> = Vec::new();
    for action in agent.actions.iter().filter(|it| ADVISED.contains(&it.name.as_str())) {
        let is_monitor = action.name == "monitor";
        let is_promoted =
            is_monitor && matches!(action.role.as_deref(), Some("Promoted" | "Master"));
        let is_same =
            |it: &Element| it.get("name") == Some(&action.name) && it.has("role") == is_promoted;
        if all.iter().any(is_same) {
            continue;
        }
        let mut interval = if is_monitor { action.interval_s.unwrap_or(60.0).ceil() } else { 0.0 };
        // Two monitors must differ in their intervals.
        if is_monitor && all.iter().any(|it| it.get("interval") == Some(&format!("{interval}s"))) {
            interval += 1.0;
        }
        let mut op =
            Element::new("op").with("name", &action.name).with("interval", format!("{interval}s"));
        set_or_unset(
            &mut op,
            "timeout",
            action.timeout_s.map(|it| format!("{}s", it.ceil())).as_deref(),
        );
        set_or_unset(&mut op, "role", is_promoted.then_some("Promoted"));
        all.push(op);
    }
    if all.iter().all(|it| it.get("name") != Some("monitor")) {
        all.push(Element::new("op").with("name", "monitor").with("interval", "60s"));
    }
    all
}

/// One row for each operation, and an empty one for a new operation.
pub fn fields(input: &Input<'_>, operations: &[Element]) -> Markup {
    html! {
        p.soft { "To delete an operation, empty its action." }
        @for (row, op) in operations.iter().map(Some).chain([None]).enumerate() {
            fieldset {
                legend { @if op.is_some() { "Operation " (row + 1) } @else { "New operation" } }
                @for (name, label) in COLUMNS {
                    (input.text_field(label, &format!("op.{row}.{name}"), op.and_then(|it| it.get(name)), ""))
                }
            }
        }
    }
}

/// The operations after the user's edits. `shown` are those that [`fields`] got.
pub fn submitted(input: &Input<'_>, shown: &[Element]) -> Vec<Element> {
    let new = Element::new("op");
    let edit = |(row, op): (usize, &Element)| {
        let mut op = op.clone();
        for (name, _) in COLUMNS {
            set_or_unset(&mut op, name, input.fields.get(&format!("op.{row}.{name}")));
        }
        if !op.has("interval") {
            op.set("interval", "0s");
        }
        op.has("name").then_some(op)
    };
    shown.iter().chain([&new]).enumerate().filter_map(edit).collect()
}

/// Replaces the operations of a primitive.
pub fn set(primitive: &mut Element, operations: Vec<Element>) {
    let all = primitive.child_or_new("operations");
    all.clear_children();
    operations.into_iter().for_each(|op| all.push(op));
    primitive.retain_children(|it| it.name() != "operations" || !it.is_leaf() || it.has("id-ref"));
}

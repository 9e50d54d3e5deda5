//! Merge conflicts and their messages.

use std::fmt;

use xml::Element;

use crate::schema::Problem;

/// Which side deleted an element: the edit being merged (`Ours`) or the current CIB (`Theirs`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deletion {
    Ours,
    Theirs,
}

/// Incompatible changes by the two sides.
///
/// `place` describes the element for messages. `read` is the common ancestor, `ours` the change
/// being merged, and `theirs` the current state.
#[derive(Debug, Clone, PartialEq)]
pub enum Conflict {
    /// An option or attribute got two values; `None` is "not set".
    Value {
        place: String,
        name: String,
        read: Option<String>,
        ours: Option<String>,
        theirs: Option<String>,
    },
    /// An element was deleted on one side and changed on the other.
    Deleted {
        place: String,
        by: Deletion,
        /// The element as the other side changed it.
        changed: Box<Element>,
    },
    /// Both sides created the same id with different contents.
    CreatedTwice { place: String, ours: Box<Element>, theirs: Box<Element> },
    /// The sides moved an element to different parents.
    Moved { place: String, ours: String, theirs: String },
    /// The sides reordered an element's children differently.
    Order { place: String, ours: Vec<String>, theirs: Vec<String> },
    /// An element refers to one that was deleted.
    Dangling { place: String, missing: String, deleted: Deletion },
    /// Each side is valid alone, but the merged result violates the schema.
    Invalid(Problem),
}

/// Describes an element for messages, such as `primitive web` or `node n1`.
pub(super) fn describe(element: &Element) -> String {
    let name = element.get("uname").filter(|_| element.name() == "node").or(element.id());
    match name {
        Some(name) => format!("{} {name}", element.name()),
        None => element.name().to_owned(),
    }
}

fn value(value: Option<&String>) -> String {
    value.map_or("not set".into(), |value| format!("`{}`", base::text::escape_for_terminal(value)))
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Conflict::Value { place, name, read, ours, theirs } => write!(
                f,
                "{place}: {name} is {} in your edit but {} in the CIB (it was {})",
                value(ours.as_ref()),
                value(theirs.as_ref()),
                value(read.as_ref())
            ),
            Conflict::Deleted { place, by: Deletion::Ours, changed } => {
                write!(
                    f,
                    "{place} is deleted in your edit but was changed in the CIB: {}",
                    changed.to_text()
                )
            }
            Conflict::Deleted { place, by: Deletion::Theirs, changed } => {
                write!(
                    f,
                    "{place} is changed in your edit but was deleted from the CIB: {}",
                    changed.to_text()
                )
            }
            Conflict::CreatedTwice { place, ours, theirs } => write!(
                f,
                "{place} was created twice; in your edit: {}; in the CIB: {}",
                ours.to_text(),
                theirs.to_text()
            ),
            Conflict::Moved { place, ours, theirs } => {
                write!(f, "{place} is in {ours} in your edit but in {theirs} in the CIB")
            }
            Conflict::Order { place, ours, theirs } => write!(
                f,
                "{place}: the order is `{}` in your edit but `{}` in the CIB",
                ours.join(" "),
                theirs.join(" ")
            ),
            Conflict::Dangling { place, missing, deleted } => write!(
                f,
                "{place} refers to {missing}, which {}",
                match deleted {
                    Deletion::Ours => "is deleted in your edit",
                    Deletion::Theirs => "was deleted from the CIB",
                }
            ),
            Conflict::Invalid(problem) => {
                write!(
                    f,
                    "combining your edit with newer changes in the CIB gives an invalid \
                     configuration: {problem}"
                )
            }
        }
    }
}

//! An XML tree with a parser, editing methods, canonical output and XPath.
//!
//! An [`Element`] owns its name, its attributes in document order and its children. Children are
//! shared ([`Arc`](std::sync::Arc)) and copied when written to. A clone therefore copies only the
//! root, and a change copies only the elements from the root to the changed one. A comparison can
//! skip the subtrees that two documents share ([`Element::shared_children`]). There are no parent
//! pointers; code that needs an ancestor keeps a [`NodePath`].
//!
//! DTDs are rejected to prevent entity attacks. Processing instructions and white space between
//! elements are dropped.

#![warn(missing_docs)]

mod attrs;
mod element;
mod input;
mod parse;
mod path;
mod plain;
mod write;
pub mod xpath;

pub use element::{Element, Node, Nodes};
pub use input::{InputError, decode, read, read_bytes};
pub use parse::{Malformed, ParseError, Parsed, parse, parse_counting_escapes, parse_unsanitized};
pub use path::NodePath;
pub use write::{escape_attr, escape_text};
pub use xpath::XPath;

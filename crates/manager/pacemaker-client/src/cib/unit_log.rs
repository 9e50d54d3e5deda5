//! The messages with which a client reads the lines that systemd units have logged on a node.
//!
//! They travel as [`Op::Kept`](super::Op::Kept). Release 0.4.0 rejects the question as invalid.

use xml::Element;

/// The name of the element of both messages.
pub const NAME: &str = "unit-log";

/// A request for the last lines of some units.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question {
    /// Complete names, such as `nginx.service`.
    pub units: Vec<String>,
    /// How many lines are wanted.
    pub lines: usize,
}

impl Question {
    /// Encodes the request.
    pub fn to_xml(&self) -> Element {
        Element::new(NAME).with("units", self.units.join(" ")).with("lines", self.lines.to_string())
    }

    /// Parses a request; `None` if it is invalid.
    pub fn read(xml: &Element) -> Option<Question> {
        let units = xml.get("units")?.split_whitespace().map(str::to_owned).collect();
        Some(Question { units, lines: xml.get("lines")?.parse().ok()? })
    }
}

/// A node's reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The text of an `agents::unit::excerpt::Excerpt`.
    Lines(String),
    /// Why the node cannot read them, as a clause.
    Failed(String),
}

impl Answer {
    /// Encodes the reply.
    pub fn to_xml(&self) -> Element {
        match self {
            Answer::Lines(text) => Element::new(NAME).with("text", text.as_str()),
            Answer::Failed(why) => Element::new(NAME).with("error", why.as_str()),
        }
    }

    /// Parses a reply.
    pub fn read(xml: &Element) -> Answer {
        match xml.get("text") {
            Some(text) => Answer::Lines(text.into()),
            None => Answer::Failed(xml.get("error").unwrap_or("its reply is invalid").into()),
        }
    }
}

//! Identifies a view. The page and its event stream parse the same parameters.

use std::collections::BTreeSet;

use super::action::Fields;
use super::board::PARTS;
use super::find::Search;
use super::timeline::Selection;
use crate::error::{Error, Result};
use crate::model::ChangeNumber;

/// The paths of the views that the event stream keeps current.
pub const PATHS: [&str; 9] =
    ["/", "/resource", "/node", "/find", "/changes", "/change", "/result", "/timeline", "/events"];

/// The URL of the event stream for a page whose content does not change, such as a form. It updates
/// only the top bar.
pub const FRAME_STREAM: &str = "/live?view=frame";

#[derive(Clone, Debug, PartialEq)]
pub enum Address {
    /// The overview, with the groups whose parts it shows.
    Now(BTreeSet<String>),
    Resource(String),
    Node(String),
    Find(Search),
    Changes {
        before: Option<ChangeNumber>,
    },
    Change(ChangeNumber),
    /// The result of committing the plan with this id.
    Result(String),
    Timeline {
        incident: Option<String>,
    },
    Events(Selection),
    /// Only the top bar.
    Frame,
}

impl Address {
    pub fn parse(path: &str, fields: &Fields) -> Result<Address> {
        let optional = |name| fields.get(name).map(str::to_owned);
        let required = |name| fields.require(name).map(str::to_owned);
        Ok(match path {
            "/" => Address::Now(fields.all(PARTS).map(str::to_owned).collect()),
            "/resource" => Address::Resource(required("id")?),
            "/node" => Address::Node(required("name")?),
            "/find" => Address::Find(Search {
                pattern: optional("q").unwrap_or_default(),
                only_problems: fields.get("problems").is_some(),
                skip: fields.parse("skip")?.unwrap_or(0),
            }),
            "/changes" => Address::Changes { before: fields.parse("before")? },
            "/change" => {
                let missing = || Error::invalid("number", "The request lacks `number`.");
                Address::Change(fields.parse("number")?.ok_or_else(missing)?)
            }
            "/result" => Address::Result(required("plan")?),
            "/timeline" => Address::Timeline { incident: optional("incident") },
            "/events" => Address::Events(Selection {
                node: optional("node"),
                resource: optional("resource"),
                before: fields.parse("before")?,
            }),
            "frame" => Address::Frame,
            _ => return Err(Error::unknown("page", path, PATHS)),
        })
    }
}

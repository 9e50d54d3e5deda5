//! Removes stale transient attributes: those that are in the CIB but unknown to the attribute
//! managers.
//!
//! The attribute managers (`pacemaker-attrd`) drop a node's attributes when the node leaves. An
//! attribute that remains in the CIB must be deleted there directly, because they ignore requests
//! to delete unknown attributes.

use cib::ResultCode;
use pacemaker_client::attrd::Attrd;
use xml::Element;

use crate::nodes::Node;
use crate::nvpairs::AttributeError;
use crate::source::{Call, STARTUP_TIMEOUT, Source, call, result_code};

/// A transient attribute in the CIB.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Pair {
    id: String,
    pub(crate) name: String,
    pub(crate) value: String,
}

/// A node's transient attributes in the CIB whose names satisfy the predicate.
pub(crate) fn in_document(
    source: &mut Source,
    node: &Node,
    is_selected: &dyn Fn(&str) -> bool,
) -> Result<Vec<Pair>, AttributeError> {
    let quote = if node.id.contains('\'') { '"' } else { '\'' };
    let xpath =
        format!("/cib/status/node_state[@id={quote}{}{quote}]/transient_attributes", node.id);
    let answer = source
        .call(&Call {
            op: "cib_query",
            section: Some(&xpath),
            options: call::XPATH,
            ..Call::default()
        })
        .map_err(AttributeError::Cib)?;
    match answer.rc {
        ResultCode::OK => {}
        ResultCode::ENXIO => return Ok(Vec::new()),
        other => return Err(AttributeError::Cib(other)),
    }
    let all = answer.output.iter().flat_map(Element::descendants);
    let pairs = all.filter(|pair| pair.name() == "nvpair").map(|pair| {
        let get = |name: &str| pair.get(name).unwrap_or("").to_owned();
        Pair { id: get("id"), name: get("name"), value: get("value") }
    });
    Ok(pairs.filter(|pair| is_selected(&pair.name)).collect())
}

/// Removes a node's matching stale attributes. Call this before deleting through the attribute
/// manager; afterwards, the attributes that it is still removing from the CIB would look stale.
pub fn remove(
    source: &mut Source,
    tool: &'static str,
    node: &Node,
    is_selected: &dyn Fn(&str) -> bool,
) -> Result<(), AttributeError> {
    let found = in_document(source, node, is_selected)?;
    if found.is_empty() {
        return Ok(());
    }
    let to_error = |error| AttributeError::Cib(result_code(error));
    let mut attrd = Attrd::connect_patiently(tool, STARTUP_TIMEOUT).map_err(to_error)?;
    for pair in found {
        let known = attrd.query(&pair.name, Some(&node.name)).map_err(to_error)?;
        if known.is_some_and(|values| values.iter().any(|(_, value)| value.is_some())) {
            continue;
        }
        let data = Element::new("nvpair").with("id", pair.id.as_str()).with("name", pair.name);
        let call = Call {
            op: "cib_delete",
            section: Some("status"),
            data: Some(&data),
            ..Call::default()
        };
        let answer = source.call(&call).map_err(AttributeError::Cib)?;
        if !matches!(answer.rc, ResultCode::OK | ResultCode::ENXIO) {
            return Err(AttributeError::Refused(answer.rc));
        }
    }
    Ok(())
}

//! Transient attributes as the document has them, apart from what the attribute managers know.
//!
//! The managers hold these attributes and write them into the document. They forget those of a node
//! that left; one that stays in the document all the same cannot be deleted through them, since they
//! write nothing about what they do not know.

use cib::Rc;
use pacemaker_client::attrd::Attrd;
use xml::Element;

use crate::nodes::Node;
use crate::nvpairs::AttributeError;
use crate::source::{Call, PATIENCE, Source, call, result_code};

/// One that the document has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Pair {
    /// Its XML id.
    id: String,
    /// Its name.
    pub(crate) name: String,
    /// Its value.
    pub(crate) value: String,
}

/// A node's attributes in the document whose names are meant.
///
/// # Errors
/// [`AttributeError::Cib`].
pub(crate) fn in_document(
    source: &mut Source,
    node: &Node,
    is_meant: &dyn Fn(&str) -> bool,
) -> Result<Vec<Pair>, AttributeError> {
    let quote = if node.id.contains('\'') { '"' } else { '\'' };
    let xpath = format!("//node_state[@id={quote}{}{quote}]/transient_attributes", node.id);
    let answer = source
        .call(&Call {
            op: "cib_query",
            section: Some(&xpath),
            options: call::XPATH,
            ..Call::default()
        })
        .map_err(AttributeError::Cib)?;
    match answer.rc {
        Rc::OK => {}
        Rc::ENXIO => return Ok(Vec::new()),
        other => return Err(AttributeError::Cib(other)),
    }
    let all = answer.output.iter().flat_map(Element::descendants);
    let pairs = all.filter(|pair| pair.name() == "nvpair").map(|pair| {
        let get = |name: &str| pair.get(name).unwrap_or("").to_owned();
        Pair { id: get("id"), name: get("name"), value: get("value") }
    });
    Ok(pairs.filter(|pair| is_meant(&pair.name)).collect())
}

/// Removes those of a node that are meant and that no attribute manager knows. Call it before the
/// managers are asked to delete the others: afterwards they know none.
///
/// # Errors
/// [`AttributeError::Cib`], [`AttributeError::Refused`].
pub fn remove(
    source: &mut Source,
    tool: &'static str,
    node: &Node,
    is_meant: &dyn Fn(&str) -> bool,
) -> Result<(), AttributeError> {
    let found = in_document(source, node, is_meant)?;
    if found.is_empty() {
        return Ok(());
    }
    let asked = |error| AttributeError::Cib(result_code(error));
    let mut attrd = Attrd::connect_patiently(tool, PATIENCE).map_err(asked)?;
    for pair in found {
        let known = attrd.query(&pair.name, Some(&node.name)).map_err(asked)?;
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
        if !matches!(answer.rc, Rc::OK | Rc::ENXIO) {
            return Err(AttributeError::Refused(answer.rc));
        }
    }
    Ok(())
}

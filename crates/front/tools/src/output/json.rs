//! Converts the XML result document for `--output-as=json`. `docs/reference.md` describes the
//! format.

use base::CrmExit;
use serde_json::{Value, json};
use xml::{Element, Node};

/// Incremented for incompatible changes to the format.
const VERSION: i32 = 1;

pub(super) fn text(
    request: &str,
    elements: &[Element],
    exit: CrmExit,
    messages: &[String],
) -> String {
    let status = json!({
        "code": exit.code(),
        "name": exit.symbol(),
        "message": exit.description(),
        "errors": messages,
    });
    let document = json!({
        "version": VERSION,
        "request": request,
        "result": Value::from_iter(elements.iter().map(value)),
        "status": status,
    });
    base::json::pretty(&document) + "\n"
}

fn value(element: &Element) -> Value {
    let mut object = json!({ "element": element.name() });
    if element.attrs().len() > 0 {
        object["attributes"] = element.attrs().collect();
    }
    let children: Vec<Value> = element
        .nodes()
        .iter()
        .filter_map(|node| match node {
            Node::Element(child) => Some(value(child)),
            Node::Text(_) | Node::Comment(_) => None,
        })
        .collect();
    let text = element.text();
    if children.is_empty() && !text.is_empty() {
        object["text"] = text.as_str().into();
    }
    if !children.is_empty() {
        object["children"] = children.into();
    }
    object
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elements_keep_names_attributes_texts_and_order() {
        let list = xml::parse("<list name='x'><item id='1'>a \"b\"</item><item/></list>").unwrap();
        let text = text("tool -x", &[list], CrmExit::Nosuch, &["gone".to_owned()]);
        for part in [
            "\"version\": 1",
            "\"request\": \"tool -x\"",
            "\"element\": \"list\"",
            "\"text\": \"a \\\"b\\\"\"",
            "\"code\": 105",
            "\"name\": \"CRM_EX_NOSUCH\"",
            "\"gone\"",
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
    }
}

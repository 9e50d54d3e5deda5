//! Writes the `<pacemaker-result>` document of `--output-as=xml`.
//!
//! Source: `spec/cli-pacemaker.md` §2.2.

use base::CrmExit;
use base::text::escape_lines;
use xml::{Element, Node};

pub const API_VERSION: &str = "2.38";

pub use base::options::VERSION;

/// Wraps `elements` in a result document, followed by the exit status and error messages.
pub fn result(request: &str, elements: &[Element], exit: CrmExit, messages: &[String]) -> String {
    let mut root =
        Element::new("pacemaker-result").with("api-version", API_VERSION).with("request", request);
    elements.iter().for_each(|element| root.push(element.clone()));
    let mut status = Element::new("status")
        .with("code", exit.code().to_string())
        .with("message", exit.description());
    if !messages.is_empty() {
        let mut errors = Element::new("errors");
        for message in messages {
            let mut error = Element::new("error");
            error.push_text(message.as_str());
            errors.push(error);
        }
        status.push(errors);
    }
    root.push(status);
    let mut text = String::new();
    write(&root, 0, &mut text);
    text
}

/// The legacy format of `crm_mon --as-xml`: a `<crm_mon>` root and no `<status>` element.
pub fn legacy_status(elements: Vec<Element>) -> String {
    let mut root = Element::new("crm_mon").with("version", VERSION);
    elements.into_iter().for_each(|element| root.push(element));
    root.to_pretty()
}

/// Elements whose text is written as CDATA.
const CDATA: &[&str] =
    &["output", "xml", "metadata", "xml-patchset", "content", "updated", "patchset"];

fn write(element: &Element, depth: usize, out: &mut String) {
    let has_elements = element.nodes().iter().any(|node| matches!(node, Node::Element(_)));
    if !has_elements && !element.nodes().is_empty() && CDATA.contains(&element.name()) {
        out.push_str(&"  ".repeat(depth));
        out.push_str(empty_tag(element).trim_end_matches("/>"));
        out.push_str("><![CDATA[");
        // CDATA has no character references, so `]]>` is split across two sections.
        let text = element.text().replace("]]>", "]]]]><![CDATA[>");
        out.push_str(&escape_lines(&text));
        out.push_str("]]></");
        out.push_str(element.name());
        out.push_str(">\n");
    } else if has_elements {
        out.push_str(&"  ".repeat(depth));
        out.push_str(empty_tag(element).trim_end_matches("/>"));
        out.push_str(">\n");
        for node in element.nodes() {
            if let Node::Element(child) = node {
                write(child, depth + 1, out);
            }
        }
        out.push_str(&"  ".repeat(depth));
        out.push_str("</");
        out.push_str(element.name());
        out.push_str(">\n");
    } else {
        element.write_pretty(out, depth);
    }
}

/// An element without its content, as a self-closing tag.
fn empty_tag(element: &Element) -> String {
    let mut bare = Element::new(element.name());
    for (name, value) in element.attrs() {
        bare.set(name, value);
    }
    bare.to_text()
}

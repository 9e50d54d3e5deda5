//! `configure graph`: draws resources, nodes and constraints as a Graphviz graph.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::Path;

use programs::Program;
use xml::Element;

use crate::captured::{self, Output};
use crate::console;
use crm_language::session::Session;
use crm_language::show::is_resource;

/// `[dot [FILE [FORMAT]]]`: writes the graph to stdout or FILE. With FORMAT, `dot` renders it.
pub(crate) fn show(session: &Session, words: &[&str]) -> Result<bool, String> {
    let (file, format) = match words {
        [] | ["dot"] => (None, None),
        ["dot", file] => (Some(*file), None),
        ["dot", file, format] => (Some(*file), Some(*format)),
        [kind, ..] => return Err(format!("graph type {kind} is not supported, only dot")),
    };
    let text = to_dot(session);
    match (file, format) {
        (None, _) => console::out(&text),
        (Some(file), None) => {
            std::fs::write(file, text).map_err(|error| format!("cannot write {file}: {error}"))?;
        }
        (Some(file), Some(format)) => {
            let dot = Program::new("dot").arg(format!("-T{format}")).arg("-o").arg(Path::new(file));
            let output = Output::of(dot.input(text).output(captured::LONG_TIMEOUT));
            if !output.is_ok() {
                return Err(format!(
                    "cannot render the graph with Graphviz's dot: {}; omit the format to save the \
                     graph without running dot",
                    output.stderr.trim()
                ));
            }
        }
    }
    Ok(true)
}

/// Escapes text for use inside a quoted Graphviz string.
fn escaped(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"")
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", escaped(text))
}

struct Drawing<'a> {
    text: String,
    /// The first and last primitive of each resource, where its edges attach.
    ends: BTreeMap<&'a str, (&'a str, &'a str)>,
}

fn to_dot(session: &Session) -> String {
    let mut drawing = Drawing { text: String::new(), ends: BTreeMap::new() };
    drawing.line(0, "digraph cluster {");
    drawing.line(
        1,
        "compound=true; node [shape=box, style=rounded, fontname=Helvetica, fontsize=11];",
    );
    let configuration = session.cib().child("configuration");
    let section = |name: &str| {
        let section = configuration.and_then(|configuration| configuration.child(name));
        section.into_iter().flat_map(Element::children)
    };
    for node in section("nodes") {
        let name = quoted(node.get("uname").unwrap_or(""));
        drawing.line(1, &format!("{name} [style=bold, color=\"#7ac142\"];"));
    }
    for resource in section("resources").filter(|resource| is_resource(resource.name())) {
        drawing.resource(resource, 1, "");
    }
    for constraint in section("constraints") {
        match constraint.name() {
            "rsc_order" => drawing.order(constraint),
            "rsc_location" => drawing.location(constraint),
            "rsc_colocation" => drawing.colocation(constraint),
            _ => {}
        }
    }
    drawing.line(0, "}");
    drawing.text
}

impl<'a> Drawing<'a> {
    fn line(&mut self, depth: usize, line: &str) {
        // Writing to a string cannot fail.
        let _ = writeln!(self.text, "{}{line}", "\t".repeat(depth));
    }

    /// Draws a resource and its members. `within` is the label prefix for primitives, such as
    /// `clone:`.
    fn resource(&mut self, resource: &'a Element, depth: usize, within: &str) {
        let id = resource.id().unwrap_or("");
        let kind = resource.name();
        if kind == "primitive" {
            let agent = resource.get("type").or(resource.get("template")).unwrap_or("");
            let label = format!("\"{within}{}\\n{}\"", escaped(id), escaped(agent));
            let dashed =
                if resource.get("class") == Some("stonith") { ", style=dashed" } else { "" };
            self.line(depth, &format!("{} [label={label}{dashed}];", quoted(id)));
            self.ends.insert(id, (id, id));
            return;
        }
        let members: Vec<&Element> =
            resource.children().filter(|child| is_resource(child.name())).collect();
        let (inner, within) = if kind == "group" {
            self.line(depth, &format!("subgraph {} {{", quoted(&format!("cluster_{id}"))));
            self.line(depth + 1, &format!("label={}; color=\"#00aeef\";", quoted(id)));
            (depth + 1, within.to_owned())
        } else {
            (depth, format!("{kind}:"))
        };
        members.iter().for_each(|member| self.resource(member, inner, &within));
        if kind == "group" {
            for pair in members.windows(2) {
                let (from, to) = (pair[0].id().unwrap_or(""), pair[1].id().unwrap_or(""));
                self.line(inner, &format!("{} -> {};", quoted(from), quoted(to)));
            }
            self.line(depth, "}");
        }
        let end = |member: Option<&&'a Element>| {
            let id = member.and_then(|member| member.id())?;
            self.ends.get(id).copied()
        };
        if let (Some((first, _)), Some((_, last))) = (end(members.first()), end(members.last())) {
            self.ends.insert(id, (first, last));
        }
    }

    fn edge(&mut self, from: &str, to: &str, attributes: &str) {
        let from = self.ends.get(from).map_or(from, |ends| ends.1);
        let to = self.ends.get(to).map_or(to, |ends| ends.0);
        let line = format!("{} -> {} [{attributes}];", quoted(from), quoted(to));
        self.line(1, &line);
    }

    /// Draws edges from each set to the next, and between the members of a sequential set.
    fn order(&mut self, constraint: &Element) {
        let kind = constraint.get("kind").unwrap_or("Mandatory");
        let attributes =
            if kind == "Mandatory" { String::new() } else { format!("label={}", quoted(kind)) };
        if let (Some(first), Some(then)) = (constraint.get("first"), constraint.get("then")) {
            return self.edge(first, then, &attributes);
        }
        let mut before: Vec<&str> = Vec::new();
        for set in constraint.children_named("resource_set") {
            let members: Vec<&str> = set.children().filter_map(Element::id).collect();
            let sequential = set.get("sequential") != Some("false");
            for (n, member) in members.iter().enumerate() {
                if n == 0 || !sequential {
                    before.iter().for_each(|from| self.edge(from, member, &attributes));
                } else {
                    self.edge(members[n - 1], member, &attributes);
                }
            }
            before =
                if sequential { members.last().copied().into_iter().collect() } else { members };
        }
    }

    fn location(&mut self, constraint: &Element) {
        if let (Some(rsc), Some(node)) = (constraint.get("rsc"), constraint.get("node")) {
            let score = quoted(constraint.get("score").unwrap_or(""));
            self.edge(node, rsc, &format!("style=dashed, dir=none, label={score}"));
        }
    }

    fn colocation(&mut self, constraint: &Element) {
        if let (Some(rsc), Some(with)) = (constraint.get("rsc"), constraint.get("with-rsc")) {
            let score = quoted(constraint.get("score").unwrap_or(""));
            self.edge(rsc, with, &format!("style=dotted, constraint=false, label={score}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_and_constraints_are_drawn() {
        let cib = xml::parse(
            "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources>\
             <primitive id='a' type='D'/><group id='g'><primitive id='b' type='D'/>\
             <primitive id='c' type='D'/></group><clone id='k'><primitive id='d' type='D'/></clone>\
             </resources><constraints><rsc_order id='o' first='a' then='g'/>\
             <rsc_order id='p' kind='Optional'><resource_set id='p0' sequential='false'>\
             <resource_ref id='g'/><resource_ref id='a'/></resource_set><resource_set id='p1'>\
             <resource_ref id='k'/></resource_set></rsc_order>\
             <rsc_location id='l' rsc='a' node='n1' score='5'/></constraints></configuration></cib>",
        );
        let text = to_dot(&Session::new(cib.unwrap()));
        for line in [
            "subgraph \"cluster_g\" {",
            "\"b\" -> \"c\";",
            "\"a\" -> \"b\" [];",
            "\"c\" -> \"d\" [label=\"Optional\"];",
            "\"a\" -> \"d\" [label=\"Optional\"];",
            "\"n1\" -> \"a\" [style=dashed, dir=none, label=\"5\"];",
            "\"d\" [label=\"clone:d\\nD\"];",
        ] {
            assert!(text.contains(line), "{line}\n{text}");
        }
        assert!(show(&Session::new(Element::new("cib")), &["svg"]).is_err());
    }
}

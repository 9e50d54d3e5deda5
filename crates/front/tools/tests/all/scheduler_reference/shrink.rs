//! Reduces a CIB on which our scheduler and Pacemaker's differ, by removing every element that the
//! difference does not depend on.

use xml::Element;

/// The elements to try, large ones first.
const STAGES: [&[&str]; 4] = [
    &["constraints"],
    &["bundle", "clone", "group", "primitive", "node"],
    &["rsc_location", "rsc_colocation", "rsc_order", "rsc_ticket", "rsc_defaults", "op_defaults"],
    &["meta_attributes", "operations", "utilization", "instance_attributes", "nvpair"],
];

/// The attributes by which an element refers to a resource or a node.
const REFERENCES: [&str; 7] = ["id", "rsc", "with-rsc", "first", "then", "node", "uname"];

pub fn shrink(mut cib: Element, still_differs: &dyn Fn(&Element) -> bool) -> Element {
    // Validation takes most of the time of a small run.
    let schema = cib.get("validate-with").unwrap_or("none").to_owned();
    cib.set("validate-with", "none");
    for names in STAGES {
        let mut at = 0;
        while let Some(smaller) = without(&cib, names, at) {
            if still_differs(&smaller) {
                cib = smaller;
            } else {
                at += 1;
            }
        }
    }
    cib.with("validate-with", schema)
}

/// Removes the element at index `at` among those with one of the names, and all references to it.
fn without(cib: &Element, names: &[&str], at: usize) -> Option<Element> {
    let is_candidate = |element: &&Element| match element.name() {
        "constraints" if element.is_leaf() => false,
        "primitive" if is_bundled(cib, element) => false,
        // The history of a resource has digests of its parameters.
        "instance_attributes" | "nvpair" if is_parameter(cib, element) => false,
        name => names.contains(&name),
    };
    let victim = cib.descendants().filter(is_candidate).nth(at)?;
    let definitions = victim.descendants().filter(|it| it.name() != "resource_ref");
    let mut gone: Vec<&str> = definitions.filter_map(Element::id).collect();
    gone.extend(victim.get("uname"));
    let guests = victim.descendants().filter(|pair| pair.get("name") == Some("remote-node"));
    gone.extend(guests.filter_map(|pair| pair.get("value")));
    // The ids of instances, of a bundle's parts and of history entries start with the removed id.
    let is_gone = |id: &str| {
        let is_extension = |rest: &str| rest.is_empty() || rest.starts_with([':', '-']);
        gone.iter().any(|known| id.strip_prefix(known).is_some_and(is_extension))
    };
    let mut smaller = cib.clone();
    smaller.for_each_mut(&mut |parent| {
        parent.retain_children(|child| {
            let is_referring = REFERENCES.iter().filter_map(|name| child.get(name)).any(is_gone);
            !is_referring && (child != victim || child.name() == "constraints")
        });
    });
    for _ in 0..2 {
        smaller.for_each_mut(&mut |parent| parent.retain_children(|child| !is_incomplete(child)));
    }
    Some(smaller)
}

fn is_parameter(cib: &Element, element: &Element) -> bool {
    let primitives = cib.descendants().filter(|it| it.name() == "primitive");
    let blocks = primitives.flat_map(|primitive| primitive.children_named("instance_attributes"));
    blocks.flat_map(Element::descendants).any(|it| std::ptr::eq(it, element))
}

fn is_bundled(cib: &Element, primitive: &Element) -> bool {
    let bundles = cib.descendants().filter(|it| it.name() == "bundle");
    bundles.flat_map(Element::children).any(|it| std::ptr::eq(it, primitive))
}

fn is_incomplete(element: &Element) -> bool {
    match element.name() {
        "group" | "clone" => !element.descendants().any(|inner| inner.name() == "primitive"),
        "resource_set" | "tag" | "tags" => element.is_leaf(),
        "rsc_order" | "rsc_colocation" | "rsc_ticket" | "rsc_location" => {
            element.child("resource_set").is_none()
                && !["rsc", "rsc-pattern", "first"].iter().any(|name| element.has(name))
        }
        _ => false,
    }
}

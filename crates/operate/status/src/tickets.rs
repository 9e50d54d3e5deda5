//! Finds tickets that constraints refer to but that have no state yet.

use xml::Element;

/// Default states for the tickets that appear in constraints but not in the status section.
pub fn without_state(document: &Element) -> Vec<Element> {
    let known = document.at(&["status", "tickets"]);
    let mut found: Vec<Element> = Vec::new();
    let all =
        document.at(&["configuration", "constraints"]).into_iter().flat_map(Element::children);
    for id in
        all.filter(|child| child.name() == "rsc_ticket").filter_map(|child| child.get("ticket"))
    {
        let is_known =
            known.is_some_and(|tickets| tickets.child_with_id("ticket_state", id).is_some());
        if !is_known && !found.iter().any(|state| state.id() == Some(id)) {
            found.push(Element::new("ticket_state").with("id", id));
        }
    }
    found
}

//! The hints that an administrator has silenced.

use xml::Element;

use crate::problems::Problem;

/// The id of the property set in which each name is the [id](Problem::id) of a hint. The value is
/// free, such as the reason.
pub const SET: &str = "quorate-silenced";

pub(super) fn is_silenced(cib: &Element, problem: &Problem) -> bool {
    let set =
        || cib.at(&["configuration", "crm_config"])?.child_with_id("cluster_property_set", SET);
    let names = |set: &Element| set.children().any(|it| it.get("name") == Some(&problem.id));
    problem.kind.is_hint() && set().is_some_and(names)
}

/// The command that silences a hint.
pub fn silencing_command(hint: &Problem) -> String {
    let id = base::text::shell_word(&hint.id);
    format!("crm_attribute --set-name {SET} --name {id} --update REASON")
}

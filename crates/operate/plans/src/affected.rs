//! Finds the services that a change affects.

use std::collections::BTreeSet;

use scheduler::text::base_id;
use scheduler::whatif::Settled;
use xml::Element;

use crate::changed_objects;

/// The ids of the resources whose definition changes or on which the cluster acts, with all of
/// their group, clone or bundle. `end` is the simulation of the change. `anyway` is that of a busy
/// cluster without it.
pub(crate) fn resources(
    (before, after): (&Element, &Element),
    end: &Settled,
    anyway: Option<&Settled>,
) -> BTreeSet<String> {
    let changed = changed_objects(before, after);
    let unrelated = BTreeSet::from_iter(anyway.iter().flat_map(|it| &it.executed));
    let actions = end.executed.iter().filter(|it| !unrelated.contains(it));
    let state = &end.state;
    let acted_on = actions.map(|it| match state.find_resource(&it.resource) {
        Some(rsc) => state.rscs[state.top_of(rsc, true)].id.as_str(),
        None => base_id(&it.resource),
    });
    let ids: BTreeSet<&str> = changed.iter().map(String::as_str).chain(acted_on).collect();
    let section = |name| after.at(&["configuration", name]).into_iter().flat_map(Element::children);
    let is_named = |it: &Element| {
        ["id", "template"].iter().any(|name| it.get(name).is_some_and(|id| ids.contains(id)))
    };
    // A default timeout applies to the monitors of all resources.
    let is_global = section("op_defaults").any(is_named);
    let tops = section("resources").filter(|top| is_global || top.descendants().any(is_named));
    let parts = tops.flat_map(Element::descendants);
    let parts = parts.filter(|it| crm_language::show::is_resource(it.name()));
    parts.filter_map(Element::id).map(str::to_owned).collect()
}

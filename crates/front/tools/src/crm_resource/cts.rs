//! `--list-cts`: one line for each resource and colocation, as Pacemaker's cluster test lab reads
//! them. The format and the flags were found by running Pacemaker 2.1.5 and 3.0.3.

use base::CrmExit;
use scheduler::ClusterState;
use scheduler::ids::RscIx;
use scheduler::model::{Resource, Variant};
use xml::Element;

use super::Job;

pub(super) fn list(job: &mut Job<'_>) -> CrmExit {
    let view = &job.cluster.view;
    for rsc in view.sched.top.iter().flat_map(|top| view.sched.tree(*top)) {
        job.out.line(&resource_line(&view.sched, rsc));
    }
    let constraints = view.cib.at(&["configuration", "constraints"]).into_iter();
    for colocation in constraints.flat_map(|all| all.children_named("rsc_colocation")) {
        job.out.line(&colocation_line(colocation));
    }
    CrmExit::Ok
}

fn resource_line(sched: &ClusterState, rsc: RscIx) -> String {
    let r = &sched.rscs[rsc];
    let kind = match r.variant {
        Variant::Primitive => "primitive",
        Variant::Group => "group",
        Variant::Clone => "clone",
        Variant::Bundle => "bundle",
    };
    let parent = r.parent.map_or("NA", |parent| sched.rscs[parent].id.as_str());
    let attribute = |name: &str, absent| r.xml.get(name).unwrap_or(absent);
    let node = sched.current_node(rsc).map_or("NA", |node| sched.nodes[node].name.as_str());
    format!(
        "Resource: {kind} {} {} {parent} {} {} {} {node} {} {flags} {flags:#018x}",
        r.id,
        sched.history_name(rsc),
        attribute("provider", "NA"),
        attribute("class", "(null)"),
        attribute("type", "(null)"),
        u8::from(r.xml.get("class") != Some("stonith")),
        flags = flags(r),
    )
}

/// The flags that describe the configuration. Pacemaker adds bits for the working state of its
/// scheduler, which differ between its releases.
fn flags(r: &Resource) -> u64 {
    let bits = [
        (r.removed, 0x1),
        (r.managed, 0x2),
        (r.notify, 0x10),
        (r.unique, 0x20),
        (r.fence_device, 0x40),
        (r.promotable, 0x80),
    ];
    bits.iter().filter(|(is_set, _)| *is_set).map(|(_, bit)| bit).sum()
}

fn colocation_line(colocation: &Element) -> String {
    let names = ["id", "rsc", "with-rsc", "score", "rsc-role", "with-rsc-role"];
    let words = names.map(|name| colocation.get(name).unwrap_or("NA"));
    format!("Constraint rsc_colocation {}", words.join(" "))
}

//! The problem of a resource that ran on several nodes. The CIB forgets that with the restart, but
//! the data may be damaged, and the next boot may repeat it.

use super::services::Service;
use super::table::{names, row};
use super::{Kind, Level, Observed, Problem, Subject};
use crate::View;
use crate::incident::RanTwice;

/// Skips the resources that still run twice according to `found`, and those that were removed.
pub(super) fn problems(
    view: &View,
    observed: &Observed,
    services: &[Service],
    found: &[Problem],
) -> Vec<Problem> {
    let problem = |RanTwice { resource, nodes, at, not_fenced }: &RanTwice| {
        let xml = &view.sched.rscs[services.iter().find(|it| it.id == *resource)?.first()].xml;
        let remedy = match (xml.get("class"), xml.get("type")) {
            (Some("systemd" | "service"), Some(unit)) => {
                format!("quorate doctor shows what starts {unit} at boot, and how to end that")
            }
            _ => "if a unit starts it at boot, turn that off with systemctl disable".to_owned(),
        };
        let remedy = match not_fenced {
            Some(node) => format!(
                "The fencing of {node} missed its target: {node} kept running. Correct its fence \
                 device, such as the plugs in pcmk_host_map"
            ),
            None => format!("Only the cluster may start it: {remedy}"),
        };
        let text = format!("{resource} ran on {} at once.", names(nodes));
        let problem =
            row(Level::Act, Kind::MultipleActive, Subject::Resource(resource.clone()), text)
                .help(format!("Check its data. {remedy}. Then clean it up, as root."))
                .command("crm resource cleanup", Some(resource));
        Some(Problem { since: Some(at.s()), ..problem })
    };
    let all = observed.ran_twice.iter().filter_map(problem);
    all.filter(|new| found.iter().all(|it| it.id != new.id)).collect()
}

//! Turns the elements of a service into resources, and collects what the service depends on.

use std::collections::BTreeMap;

use super::attributes::Attributes;
use super::branch::{Branch, Reader};
use super::members::{Converted, Inherited, convert};
use super::{operations, recovery};
use crate::draft::Draft;
use crate::input::ImportError;
use crate::ledger::{List, Risk};
use crate::model::{Cluster, Container, Primitive, Settings, pair};
use crate::rules;

/// The resources and dependencies collected from the elements of one service.
#[derive(Default)]
pub(super) struct Parts {
    /// Resource IDs, in start order.
    pub members: Vec<String>,
    /// DRBD devices: the DRBD resource name, and the ID of its promotable clone.
    pub devices: Vec<(String, String)>,
    /// Clones that must run where the service does.
    pub required_clones: Vec<String>,
    /// Network interfaces whose link must be up where the service runs.
    pub interfaces: Vec<String>,
    /// Non-critical subtrees, whose failure does not affect the service: a preferred group ID, and
    /// the members.
    pub non_critical: Vec<(String, Vec<String>)>,
}

impl Parts {
    /// Ties `target` to the clones that it needs, and the non-critical subtrees to `target`.
    pub(super) fn constrain(&self, cluster: &mut Cluster, target: &str) {
        for (resource, clone) in &self.devices {
            rules::follow_drbd(cluster, target, &format!("drbd-{resource}"), clone);
        }
        for base in &self.required_clones {
            follow(cluster, target, base);
        }
        for (name, members) in self.non_critical.iter().filter(|(_, all)| !all.is_empty()) {
            let id = group(cluster, name, members);
            follow(cluster, &id, target);
        }
    }
}

/// Runs a resource where `base` runs, and after it.
fn follow(cluster: &mut Cluster, id: &str, base: &str) {
    cluster.add_colocation(&format!("{id}-with-{base}"), id, base);
    cluster.add_order(&format!("{base}-before-{id}"), base, id, true);
}

/// Groups resources, unless there is only one. Returns the ID that stands for all of them.
pub(super) fn group(cluster: &mut Cluster, preferred_id: &str, members: &[String]) -> String {
    if let [only] = members {
        return only.clone();
    }
    let id = cluster.names.claim(preferred_id, "group");
    let members = members.to_vec();
    cluster.resources.groups.push(Container { id: id.clone(), members, meta: Vec::new() });
    id
}

/// Converts the services of one file.
pub(super) struct Builder<'a> {
    pub draft: &'a mut Draft,
    pub attrs: &'a Attributes,
    /// The mount points of the cluster file systems that several services use, each with the clone
    /// that mounts it once that exists.
    pub common_mounts: BTreeMap<String, Option<String>>,
    /// Resources already converted: agent, parameters, owning service.
    pub started: Vec<(String, Settings, String)>,
}

impl Builder<'_> {
    /// Adds the resources of a service, whose reserved ID is `group`.
    pub(super) fn add(&mut self, group: &str, service: &Branch<'_>) -> Result<Parts, ImportError> {
        let mut parts = Parts::default();
        let above = Inherited::of(service, super::fencing::has_device(&self.draft.cluster));
        // A virtual machine is both a service and its resource.
        let tops =
            if service.kind() == "vm" { std::slice::from_ref(service) } else { &service.children };
        for branch in tops {
            self.add_subtree(group, branch, &above, &mut parts)?;
        }
        Ok(parts)
    }

    /// Adds an element and its descendants, depth first.
    fn add_subtree<'a>(
        &mut self,
        group: &str,
        branch: &'a Branch<'a>,
        above: &Inherited<'a>,
        parts: &mut Parts,
    ) -> Result<(), ImportError> {
        let first = parts.members.len();
        self.add_element(group, branch, above, parts)?;
        for child in &branch.children {
            self.add_subtree(group, child, &above.below(branch), parts)?;
        }
        // The value 2 marks a non-critical subtree.
        if branch.get("__independent_subtree") == Some("2") && !std::ptr::eq(branch, above.service)
        {
            let members = parts.members.split_off(first);
            for id in &members {
                if let Some(member) = self.draft.cluster.primitive(id) {
                    recovery::stop_on_fail(member, &["monitor"]);
                }
            }
            parts.non_critical.push((format!("{group}-{}", branch.name()), members));
        }
        Ok(())
    }

    fn add_element(
        &mut self,
        group: &str,
        branch: &Branch<'_>,
        above: &Inherited<'_>,
        parts: &mut Parts,
    ) -> Result<(), ImportError> {
        let (attrs, name) = (self.attrs, branch.name());
        let Draft { cluster, ledger, .. } = &mut *self.draft;
        let mut from = Reader::new(branch, attrs, ledger);
        match convert(&mut from, above).map_err(|why| attrs.error_at(branch.element, why))? {
            Converted::Nothing => from.finish("the resources nested in it are exported"),
            Converted::Unknown => {
                let what = format!(
                    "`{}` is an agent of your own in /usr/share/cluster, so the new cluster does \
                     not start {name}. Add a resource for it to {group}, for instance with \
                     ocf:quorate:Script",
                    branch.kind(),
                );
                ledger.headline(Risk::Service, &what);
                for part in branch.parts() {
                    attrs.record_rest(ledger, part, |ledger, id| {
                        ledger.by_hand(id, Risk::Service, &what);
                    });
                }
            }
            Converted::Drbd(resource) => {
                let clone = rules::drbd(cluster, from.ledger, &resource);
                from.finish(&format!("{clone}, promoted where {group} runs"));
                parts.devices.push((resource, clone));
            }
            Converted::Shared(mut agent) => {
                operations::convert(&mut from, &mut agent);
                recovery::of_member(&mut from, &mut agent);
                let common = self.common_mounts.get_mut(agent.get("directory").unwrap_or(""));
                mount(&mut from, cluster, common, agent, parts);
                from.finish(&format!("{name} (Filesystem), started after dlm"));
            }
            Converted::Resources(members) => {
                let mut made = Vec::new();
                for mut member in members {
                    let agent = &mut member.agent;
                    operations::convert(&mut from, agent);
                    recovery::of_member(&mut from, agent);
                    let mut started = self.started.iter();
                    let same =
                        started.find(|one| (&one.0, &one.1) == (&agent.agent, &agent.params));
                    if let Some((.., other)) = same {
                        let why = format!(
                            "{name} is in the service {other} already, and a resource can be in \
                             only one group. Give it a service of its own that both depend on, \
                             then repeat the import"
                        );
                        return Err(attrs.error_at(branch.element, why));
                    }
                    let kind = agent.agent.clone();
                    self.started.push((kind.clone(), agent.params.clone(), group.to_owned()));
                    let id = cluster.add(member.agent, &member.preferred_id, member.kind);
                    if let Some(what) = member.lacks {
                        from.ledger.incomplete(&id, what);
                    }
                    if branch.kind() == "ip" {
                        monitor_link(&mut from, parts, &id);
                    }
                    made.push(format!("{id} ({kind})"));
                    parts.members.push(id);
                }
                from.finish(&made.join(" and "));
            }
        }
        Ok(())
    }
}

/// Converts the link monitoring of an IP address.
fn monitor_link(from: &mut Reader<'_, '_>, parts: &mut Parts, id: &str) {
    if from.branch.is_off("monitor_link") {
        from.carried("monitor_link", "the link is not monitored");
    } else if let Some(interface) = from.branch.get("prefer_interface") {
        if !parts.interfaces.iter().any(|known| known == interface) {
            parts.interfaces.push(interface.to_owned());
        }
        from.carried(
            "monitor_link",
            "a check of the link on each node, and a rule for the service",
        );
    } else {
        from.ledger.headline(
            Risk::Service,
            format!(
                "{id} stays on a node whose network card has lost its link; rgmanager moved it. \
                 The file does not name the card: add `prefer_interface=\"CARD\"` to the <ip> in \
                 cluster.conf, then repeat the import"
            ),
        );
        let why = "the file does not name the network card; see the top of this report";
        from.dropped("monitor_link", Risk::Service, why);
    }
}

/// Adds a cluster file system, ordered after dlm. It is cloned if several services use it; `common`
/// then has the clone.
fn mount(
    from: &mut Reader<'_, '_>,
    cluster: &mut Cluster,
    common: Option<&mut Option<String>>,
    agent: Primitive,
    parts: &mut Parts,
) {
    const DLM_AGENT: &str = "ocf:pacemaker:controld";
    let name = from.branch.name();
    let known = cluster.resources.primitives.iter().find(|one| one.agent == DLM_AGENT);
    let known = known.and_then(|dlm| {
        cluster.resources.clones.iter().find(|clone| clone.members.contains(&dlm.id))
    });
    let locks = known.map(|clone| clone.id.clone()).unwrap_or_else(|| {
        let id = cluster.add(Primitive::new(DLM_AGENT).monitor("30s"), "dlm", "locks");
        cluster.add_clone(&id, vec![pair("interleave", "true")])
    });
    let base = match common {
        Some(clone) => {
            let clone = clone.get_or_insert_with(|| {
                let id = cluster.add(agent, name, "fs");
                let clone = cluster.add_clone(&id, vec![pair("interleave", "true")]);
                follow(cluster, &clone, &locks);
                clone
            });
            let what = "the file system stays mounted on its nodes, as several services use it";
            from.ledger.note(List::Different, Risk::Low, format!("{clone}: {what}"));
            clone.clone()
        }
        None => {
            parts.members.push(cluster.add(agent, name, "fs"));
            locks
        }
    };
    if !parts.required_clones.contains(&base) {
        parts.required_clones.push(base);
    }
}

//! Names a resource in the words of its owner. A group at the top of the configuration is one
//! service, as for `quorate service`, and its members are its parts.

use std::collections::{HashMap, HashSet};

use base::text::shell_word;
use scheduler::ClusterState;
use scheduler::model::Variant;
use xml::Element;

use crate::facts::Failure;

/// The service of each part, by the part's id.
#[derive(Default)]
pub(super) struct Parts<'a>(HashMap<&'a str, Part<'a>>);

struct Part<'a> {
    service: &'a str,
    xml: &'a Element,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum PartKind<'a> {
    Unit(&'a str),
    Check,
    Address,
    FileSystem,
    Other,
}

impl Part<'_> {
    fn kind(&self) -> PartKind<'_> {
        match (self.xml.get("class"), self.xml.get("type")) {
            (Some("systemd" | "service"), Some(unit)) => PartKind::Unit(unit),
            (Some("ocf"), Some("HealthCheck")) => PartKind::Check,
            (Some("ocf"), Some("IPaddr" | "IPaddr2")) => PartKind::Address,
            (Some("ocf"), Some("Filesystem")) => PartKind::FileSystem,
            _ => PartKind::Other,
        }
    }
}

impl<'a> Parts<'a> {
    pub fn of(sched: &'a ClusterState) -> Parts<'a> {
        let tops = sched.top.iter().map(|it| &sched.rscs[*it]);
        let parts = tops.filter(|it| it.variant == Variant::Group).flat_map(|group| {
            let members = group.children.iter().map(|it| &sched.rscs[*it]);
            let members = members.filter(|it| !it.fence_device);
            members.map(|it| (it.id.as_str(), Part { service: &group.id, xml: &it.xml }))
        });
        Parts(parts.collect())
    }

    /// The service that has this part.
    pub fn service(&self, id: &str) -> Option<&'a str> {
        self.0.get(id).map(|it| it.service)
    }

    pub fn is_service(&self, name: &str) -> bool {
        self.0.values().any(|it| it.service == name)
    }

    /// Replaces the parts by their services, and names each once.
    pub fn services_of(&self, ids: &[String]) -> Vec<String> {
        let mut seen = HashSet::new();
        let names = ids.iter().map(|id| self.service(id).unwrap_or(id));
        names.filter(|it| seen.insert(*it)).map(str::to_owned).collect()
    }

    pub fn name(&'a self, id: &'a str) -> Name<'a> {
        Name { id, parts: self }
    }
}

/// A primitive or bundle, with the words and commands for it.
#[derive(Clone, Copy)]
pub(super) struct Name<'a> {
    pub id: &'a str,
    pub parts: &'a Parts<'a>,
}

/// The name of its service, or else its id.
impl std::fmt::Display for Name<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.service().unwrap_or(self.id))
    }
}

impl<'a> Name<'a> {
    pub fn service(self) -> Option<&'a str> {
        self.parts.service(self.id)
    }

    /// The name of its service, if `quorate service add` has named it after that. An id that an
    /// administrator has chosen says more.
    pub fn chosen(self) -> &'a str {
        let is_prefix = |it: &&str| self.id.strip_prefix(it).is_some_and(|it| it.starts_with('-'));
        self.service().filter(is_prefix).unwrap_or(self.id)
    }

    /// `quorate service VERB NAME`, if it is part of a service.
    pub fn verb(self, verb: &str) -> Option<String> {
        Some(format!("quorate service {verb} {}", shell_word(self.service()?)))
    }

    /// The command that forgets its failures.
    pub fn retry(self) -> String {
        self.verb("retry")
            .unwrap_or_else(|| format!("crm resource cleanup {}", shell_word(self.id)))
    }

    /// The command that shows the log of its service, if that has a unit to write one.
    pub fn logs(self) -> Option<String> {
        let is_unit = |it: &Part<'_>| matches!(it.kind(), PartKind::Unit(_));
        let has_unit =
            self.parts.0.values().any(|it| Some(it.service) == self.service() && is_unit(it));
        self.verb("logs").filter(|_| has_unit)
    }

    /// Likewise, but only if that log can explain a failure of the part `id`.
    pub fn logs_about(self, id: &str) -> Option<String> {
        let kind = self.parts.0.get(id)?.kind();
        self.logs().filter(|_| matches!(kind, PartKind::Unit(_) | PartKind::Check))
    }

    /// Such as "its unit nginx". `None` if `id` is not a part.
    pub fn part(self, id: &str) -> Option<String> {
        let part = self.parts.0.get(id)?;
        let is_alike = |it: &&Part<'_>| it.service == part.service && it.kind() == part.kind();
        let noun = match part.kind() {
            PartKind::Unit(unit) => return Some(format!("its unit {unit}")),
            PartKind::Other => return Some(format!("its part {id}")),
            PartKind::Check => "check",
            PartKind::Address => "address",
            PartKind::FileSystem => "file system",
        };
        Some(match self.parts.0.values().filter(is_alike).count() {
            1 => format!("its {noun}"),
            _ => format!("its {noun} {id}"),
        })
    }

    /// Such as "its start failed on n1", or "its unit nginx failed to start on n1".
    pub fn clause(self, failure: &Failure) -> String {
        let is_probe = failure.task == "monitor" && failure.interval_ms == 0;
        let (task, node) = (if is_probe { "probe" } else { &failure.task }, &failure.node);
        let Some(part) = self.part(&failure.rsc) else {
            return format!("its {task} failed on {node}");
        };
        let is_check =
            self.parts.0.get(&*failure.rsc).is_some_and(|it| it.kind() == PartKind::Check);
        match task {
            "monitor" => format!("{part} failed on {node}"),
            "start" if is_check => format!("{part} failed after the start on {node}"),
            "start" | "stop" => format!("{part} failed to {task} on {node}"),
            "probe" => format!("{node} could not read the state of {part}"),
            _ => format!("the {task} of {part} failed on {node}"),
        }
    }
}

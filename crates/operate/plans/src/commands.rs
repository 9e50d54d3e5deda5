//! The shell command for each operation, and the operation for a command of `crm`.

use crate::service::{Parts, group_of};
use crate::{FenceAction, Op, Options, Section};
use base::dates::Duration;
use status::model::{ResourceRole, Time};
use status::secrets::Secrets;

/// The ISO 8601 duration from now until `until`.
pub(crate) fn lifetime(until: Time) -> String {
    format!("PT{}S", (until.s() - Time::now().s()).max(1))
}

pub(crate) fn command(op: &Op, cib: &xml::Element, secrets: &Secrets) -> String {
    let mut words: Vec<String> = Vec::new();
    let mut add = |fixed: &str, values: &[Option<&String>]| {
        words.extend(fixed.split_whitespace().map(str::to_owned));
        words.extend(values.iter().flatten().map(|value| base::text::shell_word(value)));
    };
    let is_service = |name: &str| group_of(cib, name).is_some();
    match op {
        Op::Start { resource } if is_service(resource) => {
            add("quorate service start", &[Some(resource)])
        }
        Op::Stop { resource } if is_service(resource) => {
            add("quorate service stop", &[Some(resource)])
        }
        Op::Restart { resource } if is_service(resource) => {
            add("quorate service restart", &[Some(resource)])
        }
        Op::Relocate { resource, to } if is_service(resource) => {
            add("quorate service move", &[Some(resource), to.as_ref()]);
        }
        Op::Cleanup { resource: Some(resource), node: None } if is_service(resource) => {
            add("quorate service retry", &[Some(resource)]);
        }
        Op::Start { resource } => add("crm resource start", &[Some(resource)]),
        Op::Stop { resource } => add("crm resource stop", &[Some(resource)]),
        Op::Restart { resource } => add("crm_resource --restart -r", &[Some(resource)]),
        Op::Manage { resource } => add("crm resource manage", &[Some(resource)]),
        Op::Unmanage { resource } => add("crm resource unmanage", &[Some(resource)]),
        Op::Move { resource, to, role: Some(ResourceRole::Promoted), until } => {
            add("crm_resource --move --promoted -r", &[Some(resource)]);
            to.iter().for_each(|to| add("-N", &[Some(to)]));
            until.iter().for_each(|until| add("--lifetime", &[Some(&lifetime(*until))]));
        }
        Op::Move { resource, to: to @ Some(_), until, .. } => {
            add("crm resource move", &[Some(resource), to.as_ref(), until.map(lifetime).as_ref()]);
        }
        Op::Move { resource, to: node, until, .. } | Op::Ban { resource, node, until } => {
            add("crm resource ban", &[Some(resource), node.as_ref(), until.map(lifetime).as_ref()]);
        }
        Op::Relocate { resource, to } => add("quorate move", &[Some(resource), to.as_ref()]),
        Op::Clear { resource, node } => add("crm resource clear", &[Some(resource), node.as_ref()]),
        Op::Cleanup { resource: None, node: Some(node) } => {
            add("crm_resource --cleanup -N", &[Some(node)]);
        }
        Op::Cleanup { resource, node } => {
            add("crm resource cleanup", &[resource.as_ref(), node.as_ref()]);
        }
        Op::Standby { node, .. } => add("crm node standby", &[Some(node)]),
        Op::Online { node } => add("crm node online", &[Some(node)]),
        Op::Drain { node } => add("quorate drain", &[Some(node)]),
        Op::Undrain { node } => add("quorate undrain", &[Some(node)]),
        Op::Maintenance { node, .. } => add("crm node maintenance", &[Some(node)]),
        Op::Ready { node } => add("crm node ready", &[Some(node)]),
        Op::Fence { node, action: Some(FenceAction::Off), .. } => {
            add("stonith_admin --fence", &[Some(node)]);
        }
        Op::Fence { node, .. } => add("crm node fence", &[Some(node)]),
        Op::ConfirmOff { node, .. } => add("stonith_admin --confirm", &[Some(node)]),
        Op::Set { resource, node, section, name, value } => {
            let value = value.as_ref().map(|value| secrets.shown(name, value));
            let level = match (resource, node, section) {
                (Some(_), _, Some(Section::Meta)) => Some("crm resource meta"),
                (Some(_), ..) => Some("crm resource param"),
                (None, Some(_), _) => Some("crm node attribute"),
                (None, None, _) => None,
            };
            match (level, &value) {
                (Some(level), value) => {
                    add(level, &[resource.as_ref(), node.as_ref()]);
                    add(
                        if value.is_some() { "set" } else { "delete" },
                        &[Some(name), value.as_ref()],
                    );
                }
                (None, Some(value)) => {
                    add("crm configure property", &[Some(&format!("{name}={value}"))]);
                }
                (None, None) => add("crm_attribute --delete --name", &[Some(name)]),
            }
        }
        Op::Configure { objects, .. } if !objects.is_empty() => {
            add("crm configure edit", &objects.iter().map(Some).collect::<Vec<_>>());
        }
        Op::Configure { replace: true, .. } => add("crm configure load replace FILE", &[]),
        Op::Configure { .. } => add("crm configure load update FILE", &[]),
        Op::Delete { objects } => {
            add("crm configure delete", &objects.iter().map(Some).collect::<Vec<_>>())
        }
        Op::Apply { prune: true, .. } => add("quorate apply --prune FILE", &[]),
        Op::Apply { .. } => add("quorate apply FILE", &[]),
        Op::Service { name, .. } => {
            let is_new = !is_service(name);
            add(if is_new { "quorate service add" } else { "quorate service set" }, &[Some(name)]);
            let none = [String::new()];
            for (option, values) in Parts::of_operation(op).by_option() {
                let values = if values.is_empty() && !is_new { &none } else { values };
                values.iter().for_each(|it| add(option, &[Some(&secrets.redact(it))]));
            }
        }
        Op::Test { resource } => add("quorate service test", &[Some(resource)]),
        Op::Cancel { job } => add("quorate jobs cancel", &[Some(job)]),
        Op::Undo { change } => add("quorate undo", &[Some(&change.to_string())]),
    }
    words.join(" ")
}

impl Op {
    /// The operation of `crm LEVEL COMMAND ARGUMENTS…`. Returns `None` if the arguments do not fit,
    /// or if no operation exists for the command.
    pub fn of_shell<'a>(words: &[&'a str]) -> Option<(Op, Options<'a>)> {
        let [level, command, arguments @ ..] = words else { return None };
        let mut options = Options::default();
        let own = |word: &&str| (*word).to_owned();
        let op = match (*level, *command, arguments) {
            ("resource", "start", [id]) => Op::Start { resource: own(id) },
            ("resource", "stop", [id]) => Op::Stop { resource: own(id) },
            ("resource", "manage", [id]) => Op::Manage { resource: own(id) },
            ("resource", "unmanage", [id]) => Op::Unmanage { resource: own(id) },
            ("resource", "restart", [id]) => Op::Restart { resource: own(id) },
            ("resource", "move" | "migrate" | "ban", [id, rest @ ..]) => {
                options.force = rest.contains(&"force");
                let rest: Vec<&str> = rest.iter().copied().filter(|it| *it != "force").collect();
                let node;
                (node, options.lifetime) = match rest[..] {
                    [] => (None, None),
                    // A lifetime may be given without a node.
                    [it] if it.starts_with('P') && Duration::parse(it).is_some() => {
                        (None, Some(it))
                    }
                    [node] => (Some(own(&node)), None),
                    [node, lifetime] => (Some(own(&node)), Some(lifetime)),
                    _ => return None,
                };
                match *command {
                    "ban" => Op::Ban { resource: own(id), node, until: None },
                    _ => Op::Move { resource: own(id), to: node, role: None, until: None },
                }
            }
            ("resource", "clear", [id, rest @ ..]) => Op::Clear {
                resource: own(id),
                node: rest.iter().find(|it| **it != "force").map(own),
            },
            ("resource", "cleanup", all) => {
                options.force = all.last() == Some(&"force");
                let rest = all.strip_suffix(&["force"]).unwrap_or(all);
                let op =
                    Op::Cleanup { resource: rest.first().map(own), node: rest.get(1).map(own) };
                (rest.len() <= 2).then_some(op)?
            }
            ("resource", "failcount", [id, "delete", node]) => {
                Op::Cleanup { resource: Some(own(id)), node: Some(own(node)) }
            }
            (
                "resource",
                "param" | "meta",
                [id, "set", name, value @ ..] | [id, "delete", name, value @ ..],
            ) if value.len() == usize::from(arguments[1] == "set") => Op::Set {
                resource: Some(own(id)),
                node: None,
                section: Some(if *command == "meta" { Section::Meta } else { Section::Parameter }),
                name: own(name),
                value: value.first().map(own),
            },
            ("node", "standby", [node] | [node, "forever" | "reboot"]) => {
                options.until_reboot = arguments.get(1) == Some(&"reboot");
                Op::Standby { node: own(node), reason: None }
            }
            // `online` ends a standby of either lifetime.
            ("node", "online", [node] | [node, "forever" | "reboot"]) => {
                Op::Online { node: own(node) }
            }
            ("node", "maintenance", [node] | [node, "on"]) => {
                Op::Maintenance { node: own(node), reason: None }
            }
            ("node", "ready", [node]) | ("node", "maintenance", [node, "off"]) => {
                Op::Ready { node: own(node) }
            }
            ("node", "fence", [node]) => {
                Op::Fence { node: own(node), sure: own(node), action: None }
            }
            _ => return None,
        };
        Some((op, options))
    }
}

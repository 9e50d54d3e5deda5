//! The shell command for each operation, and the operation for a command of `crm`.

use crate::{FenceAction, Op, Section};
use status::model::{ResourceRole, Time};
use status::secrets::Secrets;

/// The ISO 8601 duration from now until `until`.
pub(crate) fn lifetime(until: Time) -> String {
    format!("PT{}S", (until.s() - Time::now().s()).max(1))
}

pub(crate) fn command(op: &Op, secrets: &Secrets) -> String {
    let mut words: Vec<String> = Vec::new();
    let mut add = |fixed: &str, values: &[Option<&String>]| {
        words.extend(fixed.split_whitespace().map(str::to_owned));
        words.extend(values.iter().flatten().map(|value| base::text::shell_word(value)));
    };
    match op {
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
        Op::Clear { resource, node } => add("crm resource clear", &[Some(resource), node.as_ref()]),
        Op::Cleanup { resource: None, node: Some(node) } => {
            add("crm_resource --cleanup -N", &[Some(node)]);
        }
        Op::Cleanup { resource, node } => {
            add("crm resource cleanup", &[resource.as_ref(), node.as_ref()]);
        }
        Op::Standby { node, .. } => add("crm node standby", &[Some(node)]),
        Op::Online { node } => add("crm node online", &[Some(node)]),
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
        Op::Undo { change } => add("quorate undo", &[Some(&change.to_string())]),
    }
    words.join(" ")
}

impl Op {
    /// The operation that `crm WORDS…` performs, if there is one. A lifetime is left out.
    pub fn of_shell(words: &[&str]) -> Option<Op> {
        let word =
            |at: usize| words.get(at).filter(|it| **it != "force").map(|it| (*it).to_owned());
        // A lifetime may take the place of the node.
        let node = word(3).filter(|it| base::dates::Duration::parse(it).is_none());
        Some(match (*words.first()?, *words.get(1)?) {
            ("resource", "start") => Op::Start { resource: word(2)? },
            ("resource", "stop") => Op::Stop { resource: word(2)? },
            ("resource", "restart") if words.len() == 3 => Op::Restart { resource: word(2)? },
            ("resource", "move" | "migrate") => {
                Op::Move { resource: word(2)?, to: node, role: None, until: None }
            }
            ("resource", "ban") => Op::Ban { resource: word(2)?, node, until: None },
            ("resource", "cleanup") => Op::Cleanup { resource: word(2), node },
            ("node", "standby") => Op::Standby { node: word(2)?, reason: None },
            ("node", "fence") => Op::Fence { node: word(2)?, sure: word(2)?, action: None },
            _ => return None,
        })
    }
}

//! `quorate lock --list`.

use ais::protocol::locks::{LockInfo, LockState};
use ais_client::Locks;
use ais_client::connection::Evidence;
use base::options::Parsed;
use base::{CrmExit, NodeId};
use serde_json::{Value, json};

use super::{COMMAND, mode_name};
use crate::arguments::bytes;
use crate::command::span;
use crate::deadline::within;
use crate::failure::Failure;
use crate::kv::{Freshness, STALE};
use crate::output::{field, object, print_line};

pub(super) fn run(parsed: &Parsed) -> Result<(), Failure> {
    let prefix = match &parsed.rest[..] {
        [] => Vec::new(),
        [prefix] => bytes(prefix),
        _ => return Err(Failure::usage("--list takes at most one prefix")),
    };
    let read = move || {
        let locks = Locks::connect()?;
        let is_fresh = locks.connection().is_fresh(Evidence::Local)?;
        Ok::<_, Failure>((is_fresh, locks.list(prefix)?, locks.connection().view()?))
    };
    let (is_fresh, list, view) = within(span(parsed, "timeout")?, read)?
        .ok_or_else(|| Failure::new(CrmExit::Timeout, "quorate-ais did not answer in time"))??;
    if !is_fresh {
        COMMAND.warn(&format!("warning: the list may be stale: {STALE}"));
    }
    for node in list.awaited {
        COMMAND.warn(&format!(
            "waiting for the fencing of node {node}. If it is powered off and cannot be fenced, \
             run `stonith_admin --confirm NAME`; `crm_node -l` shows its name"
        ));
    }
    let node_name = |node: NodeId| {
        let member = view.members.iter().find(|member| member.node == node);
        member.map(|member| member.identity.name.clone())
    };
    let mut objects = Vec::new();
    for LockInfo { name, mode, state, owner } in list.locks {
        let (state, token) = match state {
            LockState::Held { token } if owner.is_some_and(|it| it.is_lost) => {
                ("lost", Some(token))
            }
            LockState::Held { token } => ("held", Some(token)),
            LockState::Waiting => ("waiting", None),
            LockState::Orphaned => ("orphaned", None),
        };
        let (mode, node, pid) =
            (mode_name(mode), owner.map(|it| it.node), owner.and_then(|it| it.pid));
        if parsed.has("json") {
            let mut members = object(&[("name", &name)]);
            let others = [
                ("state", json!(state)),
                ("mode", json!(mode)),
                ("node", json!(node.and_then(node_name))),
                ("node_id", json!(node.map(|node| node.0))),
                ("pid", json!(pid)),
                ("token", json!(token)),
            ];
            members.extend(others.map(|(name, value)| (name.to_owned(), value)));
            objects.push(if is_fresh { Freshness::Fresh } else { Freshness::Stale }.mark(members));
        } else {
            let node = node.map(|node| node_name(node).unwrap_or_else(|| node.to_string()));
            let rest = [node, pid.map(|it| it.to_string()), token.map(|it| it.to_string())];
            let rest = rest.map(|text| text.map_or("-".to_owned(), |text| field(text.as_bytes())));
            print_line(format!("{}\t{state}\t{mode}\t{}", field(&name), rest.join("\t")))?;
        }
    }
    if parsed.has("json") { print_line(Value::from(objects)) } else { Ok(()) }
}

//! Converts notify scripts to the two resources of the agent `Notify`.

use super::commands::{self, Command, Purpose};
use super::context::{Context, Side};
use super::grammar::Statement;
use super::placement::Candidate;
use crate::input::ImportError;
use crate::ledger::{List, Risk};
use crate::model::{Settings, pair};

const AGENT: &str = "ocf:quorate:Notify";
const STATES: [&str; 4] = ["master", "backup", "fault", "stop"];

/// Whether a node has a notify script for the service.
pub(super) fn is_used(side: &Side<'_>) -> bool {
    let is_script = |line: &Statement| {
        let state = line.name().strip_prefix("notify_");
        line.name() == "notify" || state.is_some_and(|state| STATES.contains(&state))
    };
    let blocks = side.instances.iter().map(|one| one.tree).chain(side.sync);
    blocks.flat_map(|block| &block.block).any(is_script)
}

/// Adds the resources. Returns the member for the service's group, and the clone if one is needed.
pub(super) fn import(
    context: &mut Context<'_>,
    name: &str,
    sides: &[Side<'_>],
    candidates: &[Candidate<'_>],
) -> Result<(String, Option<String>), ImportError> {
    let mut all: Vec<(usize, Settings)> = Vec::new();
    let mut needs_clone = false;
    for (side, candidate) in sides.iter().zip(candidates) {
        let mut params = vec![pair("name", name)];
        for state in STATES {
            let lines = lines(context, side, state, candidate.has_weights())?;
            if !lines.is_empty() {
                needs_clone |= state != "master";
                params.push(pair(state, lines.join("; ")));
            }
        }
        let faults: Vec<String> = (candidate.tracks.iter())
            .filter_map(|track| Some(format!("{}={}", track.id, track.effect.fault()?)))
            .collect();
        if !faults.is_empty() {
            params.push(pair("faults", faults.join(" ")));
        }
        all.push((side.host, params));
    }
    let without = |unused: &str| {
        let mut all = all.clone();
        all.iter_mut().for_each(|(_, params)| params.retain(|(name, _)| name != unused));
        all
    };
    let member = context.for_each_node(AGENT, without("stop")).monitor("30s");
    let member = context.draft.cluster.add(member, &format!("{name}-notify"), "script");
    let what = format!(
        "{member}: the cluster waits for notify scripts, and kills one that runs for 178 s, with \
         all that it started. Start a program that keeps running in the background. A master that \
         is shut down runs its scripts for the backup state before those for the stop"
    );
    context.ledger().note(List::Different, Risk::Service, what);
    if !needs_clone {
        return Ok((member, None));
    }
    let node = context.for_each_node(AGENT, without("master")).param("part", "node").monitor("2s");
    let node = context.draft.cluster.add(node, &format!("{name}-notify-node"), "script");
    let clone = context.draft.cluster.add_clone(&node, Vec::new());
    sides.iter().for_each(|side| context.needs_clone(&node, side.host));
    Ok((member, Some(clone)))
}

/// The commands that a node runs when it enters a state.
fn lines(
    context: &mut Context<'_>,
    side: &Side<'_>,
    state: &str,
    has_weights: bool,
) -> Result<Vec<String>, ImportError> {
    let (file, include) = (&context.hosts[side.host], context.include);
    let ledger = context.ledger();
    let mut blocks: Vec<_> =
        side.instances.iter().map(|one| ("INSTANCE", one.tree, one.priority)).collect();
    // By experiment, a group has the priority 0, and is the last to become master.
    blocks.extend(side.sync.map(|sync| ("GROUP", sync, 0)));
    let mut lines = Vec::new();
    for (kind, block, priority) in blocks {
        for keyword in [format!("notify_{state}").as_str(), "notify"] {
            // Here the first of several lines counts.
            let Some(line) = block.block.iter().find(|line| line.name() == keyword) else {
                continue;
            };
            let mut command = Command::of(line)?;
            commands::review(ledger, include, line, &command, Purpose::Notification);
            if keyword == "notify" {
                let more = [kind, block.arg(0), &state.to_uppercase(), &priority.to_string()];
                command.words.extend(more.map(str::to_owned));
                if has_weights && kind == "INSTANCE" {
                    let what =
                        format!("{AGENT}; the last argument is the priority without weights");
                    ledger.different(line.directive, Risk::Low, what);
                }
            }
            let mut prefix = String::new();
            if let Some((setting, at)) = commands::user(ledger, file, Some((line, 1))) {
                let (user, group) = (setting.arg(at), setting.arg(at + 1));
                if user != "root" || !matches!(group, "" | "root") {
                    let group = if group.is_empty() {
                        String::new()
                    } else {
                        format!(" -g {}", base::text::shell_word(group))
                    };
                    prefix = format!("runuser -u {}{group} -- ", base::text::shell_word(user));
                }
                if !std::ptr::eq(setting, line) {
                    setting.carry(ledger, 2, "the user of scripts");
                }
            }
            line.carry(ledger, 3, AGENT);
            lines.push(prefix + &command.line());
        }
    }
    Ok(lines)
}

//! Converts the scripts, processes, files and interfaces that VRRP instances track.

use super::grammar::Statement;
use super::{Host, record_subtree};
use crate::draft::Draft;
use crate::input::ImportError;
use crate::ledger::Risk;
use crate::model::{Condition, Primitive, Score};
use crate::rules;

/// A check that an instance tracks, and its effect on the instance.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Track {
    /// The node attribute, which is 1 while the check passes.
    pub attribute: String,
    /// Added to the priority: a positive weight while the check passes, a negative one while it
    /// fails. With 0, a failed check bans the node.
    pub weight: i64,
    /// keepalived's `reverse`: passing and failing swap their effects.
    pub is_reversed: bool,
    /// Used in the constraint's ID.
    pub name: String,
}

impl Track {
    /// The score and condition of the location rule.
    pub(super) fn rule(&self) -> (Score, Condition) {
        let (score, value) = match self.weight {
            0 => (Score::Never, "0"),
            weight => (Score::Points(rules::RANK * weight), if weight > 0 { "1" } else { "0" }),
        };
        let value = match (self.is_reversed, value) {
            (false, value) => value,
            (true, "0") => "1",
            (true, _) => "0",
        };
        (score, Condition::Is(self.attribute.clone(), "eq", value.to_owned()))
    }
}

/// Parses `NAME [weight W] [reverse]` into the weight and whether it is reversed. Returns `None`
/// without a `weight`.
fn weight(statement: &Statement, from: &[String]) -> Result<Option<(i64, bool)>, ImportError> {
    let is_reversed = from.iter().any(|word| word == "reverse");
    let at = from.iter().position(|word| word == "weight");
    let Some(text) = at.and_then(|at| from.get(at + 1)) else { return Ok(None) };
    let weight: i64 = text
        .parse()
        .map_err(|_| statement.error_at(format!("weight needs a number, not `{text}`")))?;
    // keepalived's range of weights.
    Ok(Some((weight.clamp(-254, 254), is_reversed)))
}

/// Reads the checks of an instance or sync group and adds resources for them.
pub(super) fn read(
    draft: &mut Draft,
    hosts: &[Host],
    block: &Statement,
    host: usize,
) -> Result<Vec<Track>, ImportError> {
    let mut tracks = Vec::new();
    for statement in &block.block {
        let kinds: &[&str] = match statement.name() {
            "track_script" => &["vrrp_script"],
            "track_process" => &["vrrp_track_process"],
            "track_file" => &["vrrp_track_file", "track_file"],
            "track_interface" => &[],
            "track_bfd" => {
                record_subtree(&mut draft.ledger, statement, |ledger, one| {
                    ledger.dropped(
                        one.directive,
                        Risk::Service,
                        "BFD has no counterpart: the ring detects failed nodes",
                    );
                });
                continue;
            }
            _ => continue,
        };
        for one in &statement.block {
            let own = weight(one, &one.words)?;
            // A tracked interface has no definition to look up.
            if kinds.is_empty() {
                let attribute = rules::watch_link(&mut draft.cluster, one.name());
                let (weight, is_reversed) = own.unwrap_or((0, false));
                tracks.push(Track { attribute, weight, is_reversed, name: one.name().to_owned() });
                draft.ledger.carried(
                    one.directive,
                    format!("a clone of ethmonitor for {}, and a rule", one.name()),
                );
                continue;
            }
            let definition = kinds
                .iter()
                .flat_map(|kind| hosts[host].all(kind))
                .find(|definition| definition.arg(0) == one.name());
            let Some(definition) = definition else {
                let why = format!(
                    "no {} defines {}, so keepalived did not track it",
                    kinds[0],
                    one.name()
                );
                draft.ledger.no_effect(one.directive, why);
                continue;
            };
            let of_definition = definition
                .get("weight")
                .map(|weight_| weight(definition, &weight_.words))
                .transpose()?
                .flatten();
            let reversed = one.words.iter().any(|word| word == "reverse");
            let (weight, is_reversed) = own.or(of_definition).unwrap_or((0, reversed));
            let Some(attribute) = agent(draft, &hosts[host], definition, weight)? else { continue };
            tracks.push(Track { attribute, weight, is_reversed, name: one.name().to_owned() });
            draft.ledger.carried(one.directive, format!("a rule for {}", one.name()));
        }
        draft.ledger.carried(statement.directive, "location constraints with rules");
    }
    Ok(tracks)
}

/// Adds the resource for a check unless it exists, and returns its node attribute. Returns `None`
/// for a tracked file with a weight, which cannot be converted.
fn agent(
    draft: &mut Draft,
    host: &Host,
    definition: &Statement,
    weight: i64,
) -> Result<Option<String>, ImportError> {
    let name = definition.arg(0);
    let get = |name: &str| definition.get(name);
    let text = |name: &str| get(name).map_or("", |one| one.arg(0));
    let time = |name: &str| -> Result<Option<u64>, ImportError> {
        let Some(one) = get(name) else { return Ok(None) };
        let wrong =
            || one.error_at(format!("{name} needs a number of seconds, not `{}`", one.arg(0)));
        rules::milliseconds(one.arg(0)).map(Some).ok_or_else(wrong)
    };
    let user = host.global("script_user").map_or("", |one| one.arg(0));
    let user = if text("user").is_empty() { user } else { text("user") };
    let mut check = Primitive::new("ocf:quorate:Check");
    let mut interval = "1s".to_owned();
    match definition.name() {
        "vrrp_script" => {
            let script = get("script").map(Statement::rest).unwrap_or_default();
            if script.is_empty() {
                return Err(definition.error_at(format!(
                    "the vrrp_script {name} has no `script` line; add one, or remove the block"
                )));
            }
            interval = rules::interval(time("interval")?.unwrap_or(1000).max(1000));
            let timeout = time("timeout")?.map(rules::interval).unwrap_or_default();
            check = check
                .param("command", &script)
                .param("name", name)
                .param("timeout", timeout)
                .param("fall", text("fall"))
                .param("rise", text("rise"))
                .param("user", user)
                .param("init_fail", if get("init_fail").is_some() { "true" } else { "" });
            advise(draft, name, &script);
        }
        "vrrp_track_process" => {
            let process = get("process").map(Statement::rest).unwrap_or_default();
            let command = match get("quorum") {
                None => format!("pidof {process}"),
                Some(quorum) => {
                    let wanted: u32 = quorum.number()?;
                    format!("test \"$(pgrep -c -x {process})\" -ge {wanted}")
                }
            };
            check = check.param("command", &command).param("name", name);
            advise(draft, name, &command);
        }
        _ if weight == 0 => {
            let file = text("file");
            check =
                check.param("command", format!("test \"$(cat {file})\" = 0")).param("name", name);
        }
        _ => {
            record_subtree(&mut draft.ledger, definition, |ledger, one| {
                let why = "adding a number from a file to the priority has no counterpart. Use a \
                           node attribute as the score instead: `attrd_updater -n NAME -U VALUE`, \
                           and `location … rule NAME: defined NAME`";
                ledger.dropped(one.directive, Risk::Service, why);
            });
            return Ok(None);
        }
    }
    let Draft { cluster, ledger, .. } = draft;
    let is_same = |one: &&Primitive| one.agent == check.agent && one.get("name") == Some(name);
    if let Some(known) = cluster.resources.primitives.iter().find(is_same) {
        if known.get("command") != check.get("command") {
            let what = format!(
                "the command of {name} differs between the nodes' files; all nodes now use the \
                 command that was read first"
            );
            record_subtree(ledger, definition, |ledger, one| {
                ledger.different(one.directive, Risk::Service, what.clone())
            });
        }
    } else {
        let id = cluster.add(check.monitor(&interval), name, "check");
        cluster.add_clone(&id, Vec::new());
    }
    record_subtree(ledger, definition, |ledger, one| {
        ledger.carried(one.directive, format!("ocf:quorate:Check, attribute {name}"))
    });
    Ok(Some(name.to_owned()))
}

/// Many checks only test whether a service runs. Suggests letting the cluster manage that service.
fn advise(draft: &mut Draft, name: &str, command: &str) {
    let words: Vec<&str> = command.split_whitespace().collect();
    let program = |word: &&str| word.rsplit('/').next().unwrap_or("").to_owned();
    let service = match words.as_slice() {
        [first, rest @ ..]
            if matches!(program(first).as_str(), "pidof" | "killall" | "pgrep" | "pkill") =>
        {
            rest.iter().rev().find(|word| !word.starts_with('-')).copied()
        }
        [first, "is-active", rest @ ..] if program(first) == "systemctl" => rest.last().copied(),
        [first, service, "status"] if program(first) == "service" => Some(*service),
        _ => None,
    };
    if let Some(service) = service {
        draft.ledger.to_do(
            Risk::Low,
            format!(
                "advice: {name} only checks whether {service} runs. If the cluster manages the \
                 service, it also restarts it after a failure: `crm configure primitive {service} \
                 service:{service} op monitor interval=10s`, `crm configure clone {service}-clone \
                 {service}`, and a colocation of the address with {service}-clone"
            ),
        );
    }
}

//! Converts `haresources`. Each line names a preferred node and resources that move together.

use super::scripts::{Converted, convert};
use super::{HaCfSettings, refuse_templates};
use crate::draft::Draft;
use crate::input::{ImportError, Input};
use crate::ledger::{Directive, Risk};
use crate::model::{Failback, Primitive, Score};
use crate::rules::{self, RANK};

/// A line, joined with its continuation lines. Each word is a directive of its own.
struct Line {
    number: usize,
    /// The preferred node.
    owner: (Directive, String),
    resources: Vec<(Directive, String)>,
}

fn read(draft: &mut Draft, input: &Input) -> Result<Vec<Line>, ImportError> {
    let mut lines = Vec::new();
    let mut words: Vec<(usize, String)> = Vec::new();
    let mut texts = input.text.lines().enumerate().peekable();
    while let Some((n, line)) = texts.next() {
        let text = line.split('#').next().unwrap_or("").trim_end();
        let (text, is_continued) =
            text.strip_suffix('\\').map_or((text, false), |text| (text, true));
        words.extend(text.split_whitespace().map(|word| (n + 1, word.to_owned())));
        if is_continued && texts.peek().is_some() {
            continue;
        }
        let mut found = Vec::new();
        for (number, word) in std::mem::take(&mut words) {
            refuse_templates(&input.file(), number, std::slice::from_ref(&word))?;
            let directive = draft.ledger.read(&input.file(), number, "", &word);
            found.push((number, (directive, word)));
        }
        let mut found = found.into_iter();
        if let Some((number, owner)) = found.next() {
            let resources = found.map(|(_, word)| word).collect();
            lines.push(Line { number, owner, resources });
        }
    }
    Ok(lines)
}

/// Reports the file as having had no effect, because the resources were in a CIB.
pub(super) fn unused(draft: &mut Draft, inputs: &[&Input]) {
    for input in inputs {
        for line in read(draft, input).unwrap_or_default() {
            for (id, _) in std::iter::once(line.owner).chain(line.resources) {
                draft.ledger.no_effect(id, "with `crm` on in ha.cf, haresources is not read");
            }
        }
    }
}

pub(super) fn import(
    draft: &mut Draft,
    inputs: &[&Input],
    config: &HaCfSettings,
) -> Result<(), ImportError> {
    let Some((first, others)) = inputs.split_first() else {
        draft.ledger.to_do(
            Risk::Service,
            "haresources, which lists the resources, is missing. Repeat the import and include it",
        );
        return Ok(());
    };
    let lines = read(draft, first)?;
    if draft.cluster.lacks_nodes {
        // The owners are the only known node names.
        lines.iter().for_each(|line| draft.cluster.names.reserve(&line.owner.1));
    }
    let ownerless = compare(draft, first, &lines, others)?;
    let has_ldirectord = lines
        .iter()
        .flat_map(|line| &line.resources)
        .any(|(_, word)| word.starts_with("ldirectord"));
    for (at, line) in lines.iter().enumerate() {
        let is_ownerless = ownerless.contains(&at);
        service(draft, first, line, config, is_ownerless, has_ldirectord)?;
    }
    Ok(())
}

/// Checks that all nodes' files list the same resources. Returns the indexes of the lines whose
/// owner differs between the files; their resources get no preferred node.
fn compare(
    draft: &mut Draft,
    first: &Input,
    lines: &[Line],
    others: &[&Input],
) -> Result<Vec<usize>, ImportError> {
    let words = |line: &Line| -> Vec<String> {
        line.resources.iter().map(|(_, word)| word.clone()).collect()
    };
    let mut ownerless = Vec::new();
    for other in others {
        let theirs = read(draft, other)?;
        for (at, line) in theirs.iter().enumerate() {
            let same = lines.get(at).filter(|own| words(own) == words(line));
            let Some(own) = same else {
                let why = format!(
                    "the resources of this line differ from those in {}: Heartbeat needs the same \
                     haresources on all nodes. Correct one of the files, then repeat the import",
                    first.path
                );
                return Err(ImportError::at(&other.file(), line.number, why));
            };
            for ((copy, _), (original, _)) in line.resources.iter().zip(&own.resources) {
                draft.ledger.same_as(*copy, *original);
            }
            if !own.owner.1.eq_ignore_ascii_case(&line.owner.1) {
                ownerless.push(at);
                draft.ledger.different(
                    line.owner.0,
                    Risk::Data,
                    format!(
                        "an error in the old cluster: {} has {} as the owner of the same \
                         resources, so Heartbeat would \
                         have started them on both nodes. They now have no preferred node",
                        first.path, own.owner.1
                    ),
                );
            } else {
                draft.ledger.same_as(line.owner.0, own.owner.0);
            }
        }
        if theirs.len() < lines.len() {
            let why = format!(
                "lines of {} are missing here; Heartbeat needs the same file on all nodes. Correct \
                 one of the files, then repeat the import",
                first.path
            );
            return Err(ImportError::whole(&other.path, why));
        }
    }
    Ok(ownerless)
}

/// Converts one line to a service. `is_ownerless` is true if the files disagree about its owner.
fn service(
    draft: &mut Draft,
    input: &Input,
    line: &Line,
    config: &HaCfSettings,
    is_ownerless: bool,
    has_ldirectord: bool,
) -> Result<(), ImportError> {
    let owner = &line.owner.1;
    let group = draft.cluster.names.claim_numbered(&format!("{owner}-services"), "group");
    let mut members = Vec::new();
    let mut devices = Vec::new();
    let mut addresses: Vec<String> = Vec::new();
    for (id, word) in &line.resources {
        let converted = convert(word, has_ldirectord)
            .map_err(|why| ImportError::at(&input.file(), line.number, why))?;
        let Draft { cluster, ledger, .. } = draft;
        let (agent, preferred_id, kind, review_note) = match converted {
            Converted::Resource(agent, preferred_id, kind) => (agent, preferred_id, kind, None),
            Converted::NeedsReview(agent, preferred_id, kind, review_note) => {
                (agent, preferred_id, kind, Some(review_note))
            }
            Converted::Nothing(why) => {
                ledger.dropped_placement(*id, why);
                continue;
            }
            Converted::Drbd(resource) => {
                let clone = rules::drbd(cluster, ledger, &resource);
                ledger.different(
                    *id,
                    Risk::Low,
                    format!("{clone} runs on all nodes, and is promoted where {group} is to run"),
                );
                if !devices.iter().any(|(known, _)| *known == resource) {
                    devices.push((resource, clone));
                }
                continue;
            }
        };
        if agent.agent == "SendArp"
            && agent.get("ip").is_some_and(|ip| addresses.iter().any(|known| known == ip))
        {
            ledger.not_needed(*id, "IPaddr2 announces its address itself");
            continue;
        }
        addresses.extend(agent.get("ip").map(str::to_owned));
        let monitor_interval = interval(&agent);
        let agent_name = agent.agent.clone();
        let resource = cluster.add(agent, &preferred_id, kind);
        if let Some(("service" | "lsb", name)) = agent_name.split_once(':') {
            rules::check_script(ledger, name);
        }
        if let Some(review_note) = review_note {
            ledger.to_do(Risk::Service, format!("{resource}: {review_note}"));
        }
        match monitor_interval {
            Some(interval) => ledger.different(
                *id,
                Risk::Low,
                format!(
                    "{resource} ({agent_name}) is monitored every {interval}; Heartbeat did not \
                     monitor it"
                ),
            ),
            None => ledger.carried(*id, format!("{resource} ({agent_name})")),
        }
        members.push(resource);
    }
    place(draft, line, config, is_ownerless, group, members, &devices);
    Ok(())
}

fn interval(agent: &Primitive) -> Option<String> {
    let (_, settings) = agent.ops.iter().find(|(name, _)| name == "monitor")?;
    settings.iter().find(|(name, _)| name == "interval").map(|(_, value)| value.clone())
}

/// Adds the service with its location and DRBD constraints. `devices` has each DRBD resource name
/// with the ID of its clone.
fn place(
    draft: &mut Draft,
    line: &Line,
    config: &HaCfSettings,
    is_ownerless: bool,
    group: String,
    members: Vec<String>,
    devices: &[(String, String)],
) {
    let Draft { cluster, ledger, .. } = draft;
    let (id, owner) = &line.owner;
    let failback = if config.fails_back { Failback::Returns } else { Failback::Stays };
    let name = group.clone();
    let target = cluster.add_service(group, members, failback, Vec::new());
    // A line may contain only a DRBD device.
    let target = match (&target, devices) {
        (Some(target), devices) => {
            for (resource, clone) in devices {
                rules::follow_drbd(cluster, target, &format!("drbd-{resource}"), clone);
            }
            target.clone()
        }
        (None, [(_, clone), ..]) => {
            let why = format!(
                "the line has only DRBD, and its agent decides where {clone} is promoted. For a \
                 preference, add `location {name}-home {clone} role=Promoted {RANK}: {owner}` to \
                 cluster.crm"
            );
            return ledger.dropped_placement(*id, why);
        }
        (None, []) => {
            ledger.no_effect(*id, "the line has no resource");
            return;
        }
    };
    // Heartbeat ignored the case of node names.
    let node =
        cluster.nodes.iter().map(|node| &node.name).find(|name| name.eq_ignore_ascii_case(owner));
    let node = node.or(cluster.lacks_nodes.then_some(owner)).cloned();
    if is_ownerless {
        let what = format!(
            "an error in the old cluster: haresources names another owner on the other node, so \
             Heartbeat would have started {target} on both. It now has no preferred node"
        );
        ledger.headline(Risk::Data, &what);
        ledger.different(*id, Risk::Data, what);
    } else if let Some(node) = node {
        cluster.add_location(&format!("{name}-home"), &target, Score::Points(RANK), &node);
        ledger.carried(*id, format!("{target} prefers {node}"));
    } else {
        let why = format!(
            "{owner} is not a node of ha.cf, so {target} has no preferred node. With auto_failback \
             on it did not start by itself; now it starts on any node"
        );
        ledger.dropped_placement(*id, why);
    }
}

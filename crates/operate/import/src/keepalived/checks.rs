//! Converts the scripts, processes, files and network cards that VRRP instances track.
//!
//! The rules come from keepalived's manual page and, where noted, from running keepalived 2.2.7.

use super::commands::{self, Command, Purpose};
use super::context::{Context, Side};
use super::grammar::Statement;
use super::instance::Instance;
use crate::input::ImportError;
use crate::ledger::{Ledger, List, Risk};
use crate::model::Primitive;
use crate::rules::{self, RANK};

/// A tracked file whose number, times its weight, is this low puts the instance into a fault.
pub(super) const FILE_FAULT: i64 = -254;

/// A check that a node tracks for a service.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Track {
    /// The resource, and its node attribute.
    pub id: String,
    pub effect: Effect,
    /// Used in the IDs of constraints.
    pub name: String,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Effect {
    /// The node cannot have the service while the attribute has this value.
    Fault(i64),
    /// While the attribute has this value, the points are added to the priority.
    Weight { value: i64, points: i64 },
    /// The attribute is itself a score: a file's number times its weight.
    Score,
}

impl Effect {
    /// The value of the attribute that keeps the service away.
    pub(super) fn fault(self) -> Option<i64> {
        match self {
            Effect::Fault(value) => Some(value),
            Effect::Weight { .. } => None,
            Effect::Score => Some(RANK * FILE_FAULT),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Script,
    Process,
    File,
    Link,
}

/// `weight POINTS [reverse]`.
#[derive(Clone, Copy)]
struct Weight {
    points: i64,
    is_reversed: bool,
}

impl Weight {
    /// Reads the words after `weight`, and returns how many it used. What they omit is kept.
    fn read(&mut self, statement: &Statement, words: &[String]) -> Result<usize, ImportError> {
        let text = words.first().map_or("", String::as_str);
        let points: i64 = text
            .parse()
            .map_err(|_| statement.error_at(format!("weight needs a number, not `{text}`")))?;
        self.points = points.clamp(-254, 254);
        self.is_reversed = match words.get(1).map(String::as_str) {
            Some("reverse") => true,
            Some("noreverse" | "no_reverse") => false,
            _ => return Ok(1),
        };
        Ok(2)
    }

    /// A positive weight counts while the check passes, a negative one while it fails. `reverse`
    /// changes the sign, not the condition. With a weight of 0, it makes a success the fault.
    fn effect(self) -> Effect {
        match self.points {
            0 => Effect::Fault(self.is_reversed.into()),
            points => Effect::Weight { value: (points > 0).into(), points: self.signed() },
        }
    }

    fn signed(self) -> i64 {
        if self.is_reversed { -self.points } else { self.points }
    }
}

/// What becomes of the weights in a block.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Weights {
    Count,
    /// Priority 255 never changes.
    OfOwner,
    /// In a sync group without `sync_group_tracking_weight`.
    OfMember,
    /// They count in keepalived, but only for this instance of a sync group.
    OfOtherInstance,
}

/// Reads what one node tracks for a service, and adds the resources.
pub(super) fn read(context: &mut Context<'_>, side: &Side<'_>) -> Result<Vec<Track>, ImportError> {
    let allowing = side.sync.and_then(|sync| {
        ["sync_group_tracking_weight", "global_tracking"].iter().find_map(|name| sync.get(name))
    });
    let own = if side.lead().is_owner() { Weights::OfOwner } else { Weights::Count };
    let mut tracks = Vec::new();
    if let Some(sync) = side.sync {
        block(context, side.host, sync, None, own, &mut tracks)?;
    }
    for one in &side.instances {
        let weights = match (side.sync, allowing) {
            (Some(_), None) => Weights::OfMember,
            _ if std::ptr::eq(*one, side.lead()) => own,
            _ => Weights::OfOtherInstance,
        };
        let before = tracks.len();
        block(context, side.host, one.tree, Some(one), weights, &mut tracks)?;
        let has_weight = |track: &Track| !matches!(track.effect, Effect::Fault(_));
        if let Some(allowing) = allowing.filter(|_| tracks[before..].iter().any(has_weight)) {
            allowing.carry(context.ledger(), 0, "the weights of its instances count");
        }
    }
    for one in &side.instances {
        match one.tree.get("dont_track_primary") {
            Some(statement) => {
                statement.carry(context.ledger(), 0, "the instance's own card is not monitored");
            }
            None if one.interface.is_empty() => {}
            None => {
                add_link(context, side.host, one.interface, &mut tracks);
                if let Some(statement) = one.tree.get("interface") {
                    statement.carry(context.ledger(), 1, "the card, and a check of its link");
                }
            }
        }
        // By experiment, the cards of addresses and routes count too, unless they have `no_track`.
        let entries =
            one.entries(&["virtual_ipaddress", "virtual_ipaddress_excluded", "virtual_routes"]);
        for entry in entries.filter(|entry| !entry.words.iter().any(|word| word == "no_track")) {
            let device = entry.words.iter().skip_while(|word| *word != "dev").nth(1);
            let card = device.map(|device| context.hosts[side.host].card(device));
            if let Some(card) = card.filter(|card| *card != one.interface) {
                add_link(context, side.host, card, &mut tracks);
            }
        }
    }
    Ok(tracks)
}

fn add_link(context: &mut Context<'_>, host: usize, card: &str, tracks: &mut Vec<Track>) {
    if card != "lo" {
        let id = rules::watch_link(&mut context.draft.cluster, card);
        add(context, host, Track { id, effect: Effect::Fault(0), name: card.to_owned() }, tracks);
    }
}

fn add(context: &mut Context<'_>, host: usize, track: Track, tracks: &mut Vec<Track>) {
    context.needs_clone(&track.id, host);
    if !tracks.contains(&track) {
        tracks.push(track);
    }
}

/// Reads the `track_…` blocks of an instance or a sync group.
fn block(
    context: &mut Context<'_>,
    host: usize,
    tree: &Statement,
    instance: Option<&Instance<'_>>,
    weights: Weights,
    tracks: &mut Vec<Track>,
) -> Result<(), ImportError> {
    let mut seen = Vec::new();
    for list in &tree.block {
        let kind = match list.name() {
            "track_script" => Kind::Script,
            "track_process" => Kind::Process,
            "track_file" => Kind::File,
            "track_interface" => Kind::Link,
            _ => continue,
        };
        for one in &list.block {
            // All three by experiment.
            let ignored = if seen.contains(&(kind, one.name())) {
                "keepalived ignores the second entry for a check"
            } else if kind == Kind::Link && instance.is_some_and(|own| own.interface == one.name())
            {
                "keepalived ignores the instance's own card in this list"
            } else if kind == Kind::Script && !matches!(one.arg(0), "" | "weight") {
                "keepalived ignores an entry with another option than `weight`"
            } else {
                seen.push((kind, one.name()));
                if let Some(track) = entry(context, host, one, kind, weights)? {
                    add(context, host, track, tracks);
                    list.carry(context.ledger(), 0, "location constraints with rules");
                }
                continue;
            };
            context.ledger().no_effect(one.directive, ignored);
        }
    }
    Ok(())
}

/// Converts `NAME [weight POINTS [reverse]]` in a `track_…` block.
fn entry(
    context: &mut Context<'_>,
    host: usize,
    one: &Statement,
    kind: Kind,
    weights: Weights,
) -> Result<Option<Track>, ImportError> {
    let (name, file) = (one.name(), &context.hosts[host]);
    let keywords: &[&str] = match kind {
        Kind::Script => &["vrrp_script"],
        Kind::Process => &["vrrp_track_process"],
        Kind::File => &["track_file", "vrrp_track_file"],
        Kind::Link => &[],
    };
    let definition = keywords.iter().flat_map(|word| file.all(word)).find(|it| it.arg(0) == name);
    if let (None, Some(keyword)) = (definition, keywords.first()) {
        let why = format!("no {keyword} defines {name} in the files that were given");
        context.ledger().dropped_placement(one.directive, why);
        return Ok(None);
    }
    // The manual gives 1 as the default for processes too; keepalived 2.2.7 uses 0.
    let mut weight = Weight { points: (kind == Kind::File).into(), is_reversed: false };
    let default = match definition.and_then(|definition| definition.get("weight")) {
        Some(line) => Some((line, weight.read(line, &line.words[1..])?)),
        None => None,
    };
    let used = if one.arg(0) == "weight" { 1 + weight.read(one, &one.words[2..])? } else { 0 };
    let mut what = format!("a rule for {name}");
    if weight.points != 0 && weights != Weights::Count {
        let ledger = context.ledger();
        match (weights, kind) {
            (Weights::OfOwner | Weights::OfMember, Kind::File) => {
                weight.points = 0;
                what.push_str(
                    ". As in keepalived, its weight is 0 here: any number but 0 is a fault",
                );
            }
            (Weights::OfOwner, _) => {
                ledger.no_effect(one.directive, "keepalived ignores weights at priority 255");
                return Ok(None);
            }
            (Weights::OfMember, Kind::Script) => {
                let why = "keepalived ignores a script with a weight in a member of a sync group, \
                           unless the group has sync_group_tracking_weight";
                ledger.no_effect(one.directive, why);
                return Ok(None);
            }
            _ => {
                let why = "its weight changed the priority of one instance of a sync group. The \
                           group now has one priority, with the weights of the vrrp_sync_group \
                           block: move the entry there and repeat the import";
                ledger.dropped_placement(one.directive, why);
                return Ok(None);
            }
        }
    }
    let mut effect = weight.effect();
    let id = match definition {
        None => rules::watch_link(&mut context.draft.cluster, file.card(name)),
        Some(definition) => {
            let check = match kind {
                Kind::Script => script(context, host, definition)?,
                Kind::Process => process(context.ledger(), definition)?,
                _ if weight.points == 0 => tracked_file(context.ledger(), definition, None)?,
                _ => {
                    effect = Effect::Score;
                    tracked_file(context.ledger(), definition, Some(weight.signed()))?
                }
            };
            let id = rules::add_check(&mut context.draft.cluster, check, name);
            definition.carry(context.ledger(), 1, format!("{id} (ocf:quorate:Check)"));
            id
        }
    };
    if let Some((line, words)) = default.filter(|_| used == 0 || used == 2 && weight.is_reversed) {
        line.carry(context.ledger(), words, what.clone());
    }
    one.carry(context.ledger(), used, what);
    Ok(Some(Track { id, effect, name: name.to_owned() }))
}

/// The line of a definition without which it tracks nothing.
fn required<'a>(definition: &'a Statement, name: &str) -> Result<&'a Statement, ImportError> {
    definition.get(name).filter(|line| !line.arg(0).is_empty()).ok_or_else(|| {
        definition.error_at(format!(
            "the {} {} has no `{name}` line; add one, or remove the block",
            definition.name(),
            definition.arg(0)
        ))
    })
}

fn script(
    context: &mut Context<'_>,
    host: usize,
    definition: &Statement,
) -> Result<Primitive, ImportError> {
    /// The executor's default timeout, less what the agent needs itself, in seconds.
    const COMMAND_TIME_MAX: u64 = 18;
    let (file, include) = (&context.hosts[host], context.include);
    let ledger = context.ledger();
    let line = required(definition, "script")?;
    let command = Command::of(line)?;
    let mut check = Primitive::new(rules::CHECK);
    // By experiment, this is the only command that keepalived gives to a shell.
    if command.program().starts_with("</") {
        check = check.param("command", line.arg(0));
        let what = format!(
            "{}: `{}` works only where /bin/sh is bash, as under keepalived. Elsewhere, write it \
             as `bash -c '…'`",
            definition.arg(0),
            line.arg(0)
        );
        ledger.to_do(Risk::Service, what);
    } else {
        // With `exec`, no builtin replaces the program, and `pgrep -f` does not find the shell.
        check = check.param("command", format!("exec {}", command.line()));
        check = check.param("needs", command.program());
        commands::review(ledger, include, line, &command, Purpose::Check);
        advise(ledger, definition.arg(0), &command);
    }
    let mut what =
        "command. As in keepalived, the check is off on a node that lacks the program".to_owned();
    if line.words.len() > 2 {
        what.push_str("; and only the first word counts, because the command is not in quotes");
    }
    line.carry(ledger, line.words.len(), what);
    // keepalived reads whole numbers, and takes 1 for a lower one.
    let mut number = |name: &str| -> Result<Option<u64>, ImportError> {
        let Some(one) = definition.get(name) else { return Ok(None) };
        let number = one.milliseconds()? / 1000;
        one.carry(ledger, 1, format!("{name} of the check"));
        Ok(Some(number.max(1)))
    };
    let interval = number("interval")?.unwrap_or(1);
    let timeout = number("timeout")?.unwrap_or(interval);
    check = check.param("timeout", format!("{timeout}s"));
    for name in ["fall", "rise"] {
        if let Some(count) = number(name)? {
            check = check.param(name, count);
        }
    }
    if let Some(one) = definition.get("init_fail") {
        ledger.not_needed(one.directive, "a node gets no service before its first result");
    }
    if let Some((one, _)) = commands::user(ledger, file, definition.get("user").map(|it| (it, 0))) {
        check = check.param("user", one.arg(0));
        one.carry(ledger, if one.arg(1) == one.arg(0) { 2 } else { 1 }, "the user of scripts");
    }
    let interval = format!("{interval}s");
    if timeout <= COMMAND_TIME_MAX {
        return Ok(check.monitor(&interval));
    }
    let timeout = format!("{}s", timeout + 5);
    Ok(check
        .op("monitor", &[("interval", &interval), ("timeout", &timeout)])
        .op("start", &[("interval", "0"), ("timeout", &timeout)]))
}

fn process(ledger: &mut Ledger, definition: &Statement) -> Result<Primitive, ImportError> {
    let line = required(definition, "process")?;
    let arguments = line.words[2..].join(" ");
    line.carry(ledger, line.words.len(), "process and arguments; looked for every second");
    let (mode, full) = (definition.get("param_match"), definition.get("full_command"));
    let by = match mode.map(|one| one.arg(0)) {
        Some(by @ ("partial" | "initial")) => by,
        Some(_) => "exact",
        None if !arguments.is_empty() => "exact",
        None if full.is_some() => "program",
        None => "",
    };
    for one in [mode, full].into_iter().flatten() {
        one.carry(ledger, usize::from(one.arg(0) == by), format!("match={by}"));
    }
    let mut check = Primitive::new(rules::CHECK)
        .param("process", line.arg(0))
        .param("arguments", arguments)
        .param("match", by);
    for (keyword, name) in [("quorum", "min"), ("quorum_max", "max")] {
        if let Some(one) = definition.get(keyword) {
            check = check.param(name, one.number::<u32>()?);
            one.carry(ledger, 1, format!("{name} of the check"));
        }
    }
    // `quorum_max 0` means that the process must not run.
    if check.get("max") == Some("0") && check.get("min").is_none() {
        check = check.param("min", 0);
    }
    for (keyword, name) in [("terminate_delay", "fall"), ("fork_delay", "rise")] {
        let last = definition.block.iter().rfind(|one| [keyword, "delay"].contains(&one.name()));
        if let Some(one) = last {
            check = check.param(name, one.milliseconds()?.div_ceil(1000) + 1);
            one.carry(ledger, 1, "fall or rise of the check, rounded up to whole seconds");
        }
    }
    Ok(check.monitor("1s"))
}

/// With a `weight`, the check's attribute is a score.
fn tracked_file(
    ledger: &mut Ledger,
    definition: &Statement,
    weight: Option<i64>,
) -> Result<Primitive, ImportError> {
    let line = required(definition, "file")?;
    line.carry(ledger, 1, "file of the check; read every second");
    let mut check = Primitive::new(rules::CHECK).param("file", line.arg(0));
    if let Some(weight) = weight {
        check = check.param("multiplier", RANK * weight).param("limit", -RANK * FILE_FAULT);
        let what = format!(
            "{}: keepalived kept priorities between 1 and 254. Now, numbers in the file that go \
             beyond that on two nodes still decide between them",
            line.arg(0)
        );
        ledger.note(List::Different, Risk::Low, what);
    }
    if let Some(one) = definition.get("init_file") {
        let number = one.words[1..].iter().find_map(|word| word.parse::<i64>().ok());
        let overwrites = one.words.iter().any(|word| word == "overwrite");
        check = check.param("initial", number.unwrap_or(0));
        check = check.param("overwrite", if overwrites { "true" } else { "" });
        let used = usize::from(number.is_some()) + usize::from(overwrites);
        one.carry(ledger, used, "the check writes the file when it starts");
    }
    Ok(check.monitor("1s"))
}

/// Many checks only test whether a service runs. Suggests letting the cluster manage that service.
fn advise(ledger: &mut Ledger, name: &str, command: &Command) {
    let words: Vec<&str> = command.words.iter().map(String::as_str).collect();
    let program = command.program().rsplit('/').next().unwrap_or("");
    let service = match (program, &words[1..]) {
        ("pidof" | "killall" | "pgrep" | "pkill", rest) => {
            rest.iter().rev().find(|word| !word.starts_with('-')).copied()
        }
        ("systemctl", ["is-active", rest @ ..]) => rest.last().copied(),
        ("service", [service, "status"]) => Some(*service),
        _ => None,
    };
    if let Some(service) = service.filter(|_| command.shell_operator().is_none()) {
        ledger.to_do(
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

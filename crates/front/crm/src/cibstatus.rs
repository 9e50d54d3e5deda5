//! The `cibstatus` level: edits a simulated status of nodes, operations, quorum and tickets, as
//! input for simulations. It never changes the cluster.
//! Source: `spec/crmsh-more.md` §4.2.

use std::sync::Arc;

use admin::shadow;
use admin::source::CibLocation;
use scheduler::simulate::{Injections, inject};
use status::{View, clock};
use xml::Element;

use crate::cib_level;
use crate::commands::CibstatusCmd as Cmd;
use crate::console;
use crate::live;
use crate::outcome::Outcome;
use crate::simulate::{self, Depth};

/// The simulated status, loaded on first use.
#[derive(Debug, Default)]
pub struct SimulatedStatus {
    snapshot: Option<Snapshot>,
}

#[derive(Debug)]
struct Snapshot {
    /// The CIB that holds the status.
    cib: Arc<Element>,
    /// Where it came from: `live`, `shadow:NAME` or a file.
    origin: String,
    /// One line of description per change.
    changes: Vec<String>,
}

/// Names accepted for an agent's exit status, with their OCF codes.
const EXIT_CODES: &[(&str, i32)] = &[
    ("success", 0),
    ("ok", 0),
    ("unknown", 1),
    ("error", 1),
    ("args", 2),
    ("unimplemented", 3),
    ("perm", 4),
    ("installed", 5),
    ("configured", 6),
    ("not_running", 7),
    ("master", 8),
    ("promoted", 8),
    ("failed_master", 9),
    ("failed_promoted", 9),
];

/// Names accepted for an operation's execution status, with their `op-status` values.
const OP_STATUSES: &[(&str, i32)] = &[
    ("pending", -1),
    ("done", 0),
    ("cancelled", 1),
    ("timeout", 2),
    ("notsupported", 3),
    ("error", 4),
];

/// Parses a number, or one of the names in `known`.
fn number(word: &str, known: &[(&str, i32)]) -> Result<i32, String> {
    let found = known.iter().find(|(name, _)| *name == word).map(|(_, number)| *number);
    found.or_else(|| word.parse().ok()).ok_or_else(|| {
        let names: Vec<&str> = known.iter().map(|(name, _)| *name).collect();
        format!("expected a number or one of {}, found `{word}`", names.join(", "))
    })
}

impl Snapshot {
    fn new(cib: Element, origin: &str) -> Snapshot {
        Snapshot { cib: Arc::new(cib), origin: origin.to_owned(), changes: Vec::new() }
    }

    /// Loads the status of the CIB in use.
    fn in_use(location: &CibLocation) -> Result<Snapshot, String> {
        let origin =
            location.shadow.as_ref().map_or("live".to_owned(), |name| format!("shadow:{name}"));
        Ok(Snapshot::new(live::read(location)?, &origin))
    }

    fn view(&self) -> View {
        View::new(Element::clone(&self.cib), clock::now(), None)
    }

    fn inject(&mut self, what: &Injections, description: String) {
        let sched = self.view().sched;
        inject(&mut self.cib, what, &sched, clock::now());
        self.changes.push(description);
    }

    fn node(&mut self, name: &str, state: &str) -> Result<(), String> {
        let name = self.known_node(name)?;
        let list = vec![name.as_str().into()];
        let what = match state {
            "online" => Injections { node_up: list, ..Injections::default() },
            "offline" => Injections { node_down: list, ..Injections::default() },
            "unclean" => Injections { node_fail: list, ..Injections::default() },
            _ => return Err(format!("expected online, offline or unclean, found `{state}`")),
        };
        self.inject(&what, format!("{name} {state}"));
        Ok(())
    }

    fn known_node(&self, name: &str) -> Result<String, String> {
        let view = self.view();
        if view.sched.node_by_name(name).is_some() {
            return Ok(name.to_owned());
        }
        let names: Vec<&str> = view.sched.nodes.iter().map(|node| node.name.as_str()).collect();
        Err(format!("there is no node {name} (nodes: {})", names.join(" ")))
    }

    /// `OP RSC EXIT [STATUS] [NODE]`: injects an operation result.
    fn operation(&mut self, words: &[&str]) -> Result<(), String> {
        let [operation, resource, exit, more @ ..] = words else {
            return Err("expected an operation, a resource and an exit status".into());
        };
        let view = self.view();
        let sched = &view.sched;
        let rsc = sched.find_resource(resource).ok_or_else(|| {
            format!("there is no resource {resource}; `crm resource status` lists the resources")
        })?;
        let (state, node) = match more {
            [] => (0, None),
            [one] => match number(one, OP_STATUSES) {
                Ok(state) => (state, None),
                Err(_) => (0, Some(self.known_node(one)?)),
            },
            [state, node] => (number(state, OP_STATUSES)?, Some(self.known_node(node)?)),
            _ => {
                return Err(
                    "too many arguments; expected OPERATION RSC EXIT [STATUS] [NODE]".into()
                );
            }
        };
        let active_node =
            sched.rscs[rsc].active.first().map(|node| sched.nodes[*node].name.to_string());
        let node = node.or(active_node).ok_or_else(|| {
            format!("{resource} is not running; specify a node as the last argument")
        })?;
        let (task, interval) = match operation.split_once(':') {
            Some((task, interval)) => (
                task,
                base::interval::parse_ms(interval).map_err(|_| {
                    format!("`{interval}` is not a valid interval; expected a time such as 10s")
                })?,
            ),
            None if *operation == "probe" => ("monitor", 0),
            None if *operation == "monitor" => ("monitor", monitor_interval(&sched.rscs[rsc].xml)?),
            None => (*operation, 0),
        };
        let exit = number(exit, EXIT_CODES)?;
        let key = format!("{resource}_{task}_{interval}");
        let op_inject = vec![format!("{key}@{node}={exit}").into()];
        let what = Injections { op_inject, ..Injections::default() };
        self.inject(&what, format!("{node}:{resource}:{operation} rc={exit},op-status={state}"));
        if state != 0 {
            set_op_status(Arc::make_mut(&mut self.cib), &node, &key, state);
        }
        Ok(())
    }
}

/// The interval of the resource's monitor in milliseconds. Fails unless it has exactly one.
fn monitor_interval(resource: &Element) -> Result<u32, String> {
    let ops = resource.children_named("operations").flat_map(Element::children);
    let monitors = ops.filter(|op| op.get("name") == Some("monitor"));
    let intervals: Vec<u32> =
        monitors.filter_map(|op| base::interval::parse_ms(op.get("interval")?).ok()).collect();
    match intervals[..] {
        [one] => Ok(one),
        _ => Err("need interval for the monitor op: `monitor:10s`".into()),
    }
}

/// Sets the execution status of a recorded operation.
fn set_op_status(cib: &mut Element, node: &str, key: &str, state: i32) {
    let Some(status) = cib.child_mut("status") else { return };
    for of_node in status.children_mut().filter(|child| child.get("uname") == Some(node)) {
        of_node.for_each_mut(&mut |op| {
            if op.name() == "lrm_rsc_op" && op.get("operation_key") == Some(key) {
                op.set("op-status", state.to_string());
                let magic = op.get("transition-magic").and_then(|magic| magic.split_once(':'));
                if let Some(magic) = magic.map(|(_, rest)| format!("{state}:{rest}")) {
                    op.set("transition-magic", magic);
                }
            }
        });
    }
}

impl SimulatedStatus {
    /// Discards the simulated status, for when the CIB in use changes.
    pub fn reset(&mut self) {
        self.snapshot = None;
    }

    /// A copy of `configuration` with the simulated status, if there is one.
    pub fn apply_to(&self, configuration: &Element) -> Element {
        let mut cib = configuration.clone();
        if let Some(snapshot) = &self.snapshot {
            let simulated = snapshot.cib.child("status").cloned();
            *cib.child_or_new("status") = simulated.unwrap_or_else(|| Element::new("status"));
            if let Some(quorum) = snapshot.cib.get("have-quorum") {
                cib.set("have-quorum", quorum);
            }
        }
        cib
    }

    fn snapshot(&mut self, location: &CibLocation) -> Result<&mut Snapshot, String> {
        let snapshot = match self.snapshot.take() {
            Some(snapshot) => snapshot,
            None => Snapshot::in_use(location)?,
        };
        Ok(self.snapshot.insert(snapshot))
    }

    /// Runs a command. `configuration` is the edited CIB, if a session is open.
    pub fn run(
        &mut self,
        location: &CibLocation,
        cmd: Cmd,
        name: &str,
        args: &[String],
        configuration: Option<&Element>,
    ) -> Outcome {
        match self.command(location, cmd, args, configuration) {
            Ok(Some(ok)) => Outcome::of(ok),
            Ok(None) => crate::usage("cibstatus", name),
            Err(why) => {
                console::error(&format!("cibstatus.{name}: {why}"));
                Outcome::Failed
            }
        }
    }

    /// Returns whether the command succeeded, or `None` if its arguments are invalid.
    fn command(
        &mut self,
        location: &CibLocation,
        cmd: Cmd,
        args: &[String],
        configuration: Option<&Element>,
    ) -> Result<Option<bool>, String> {
        let words: Vec<&str> = args.iter().map(String::as_str).collect();
        match (cmd, &words[..]) {
            (Cmd::Load, ["live"]) => {
                self.snapshot = Some(Snapshot::in_use(location)?);
            }
            (Cmd::Load, [from]) => {
                let document = match from.strip_prefix("shadow:") {
                    Some(name) => {
                        shadow::read(location, name).map_err(|error| error.to_string())?
                    }
                    None => cib_level::read_input(from.as_ref())?,
                };
                self.snapshot = Some(Snapshot::new(document, from));
            }
            (Cmd::Origin, []) => {
                let snapshot = self.snapshot(location)?;
                let modified = if snapshot.changes.is_empty() { "" } else { " (modified)" };
                console::out(&format!("{}{modified}\n", snapshot.origin));
            }
            (Cmd::Show, []) => {
                let snapshot = self.snapshot(location)?;
                let status =
                    snapshot.cib.child("status").map_or_else(String::new, Element::to_pretty);
                console::out(&status);
            }
            (Cmd::Show, ["changed"]) => {
                self.snapshot(location)?
                    .changes
                    .iter()
                    .for_each(|line| console::out(&format!("{line}\n")));
            }
            (Cmd::Save, [] | [_]) => self.save(location, words.first().copied())?,
            (Cmd::Node, [node, state]) => self.snapshot(location)?.node(node, state)?,
            (Cmd::Op, [_, _, _, ..]) => self.snapshot(location)?.operation(&words)?,
            (Cmd::Quorum, [value]) => {
                let has = scheduler::text::parse_bool(value)
                    .ok_or_else(|| format!("expected true or false, found `{value}`"))?;
                let quorum = Some(has.to_string().into());
                let what = Injections { quorum, ..Injections::default() };
                self.snapshot(location)?.inject(&what, format!("quorum: {has}"));
            }
            (Cmd::Ticket, [ticket, action]) => {
                let list = vec![(*ticket).into()];
                let what = match *action {
                    "grant" => Injections { ticket_grant: list, ..Injections::default() },
                    "revoke" => Injections { ticket_revoke: list, ..Injections::default() },
                    "standby" => Injections { ticket_standby: list, ..Injections::default() },
                    "activate" => Injections { ticket_activate: list, ..Injections::default() },
                    _ => {
                        return Err(format!(
                            "expected grant, revoke, standby or activate, found `{action}`"
                        ));
                    }
                };
                self.snapshot(location)?.inject(&what, format!("{ticket} {action}"));
            }
            (Cmd::Run | Cmd::Simulate, _) => {
                let own = Element::clone(&self.snapshot(location)?.cib);
                let cib = self.apply_to(configuration.unwrap_or(&own));
                let depth = if cmd == Cmd::Run { Depth::Plan } else { Depth::Execution };
                return simulate::document(location, &cib, depth, args).map(Some);
            }
            (
                Cmd::Load
                | Cmd::Node
                | Cmd::Op
                | Cmd::Origin
                | Cmd::Quorum
                | Cmd::Save
                | Cmd::Show
                | Cmd::Ticket,
                _,
            ) => return Ok(None),
        }
        Ok(Some(true))
    }

    /// Saves the simulated status to a file or shadow CIB.
    fn save(&mut self, location: &CibLocation, to: Option<&str>) -> Result<(), String> {
        let snapshot = self.snapshot(location)?;
        if snapshot.changes.is_empty() {
            console::info("apparently you didn't modify status");
            return Ok(());
        }
        let to = to.unwrap_or(&snapshot.origin);
        match to.strip_prefix("shadow:") {
            Some(name) => cib_level::save_shadow(location, name, &snapshot.cib),
            None if to == "live" => {
                Err("cannot save a simulated status to the live cluster; specify a file or \
                     shadow:NAME"
                    .into())
            }
            None => std::fs::write(to, snapshot.cib.to_pretty())
                .map_err(|error| format!("cannot write {to}: {error}")),
        }
    }
}

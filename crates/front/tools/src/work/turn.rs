//! The steps of a node's turn, which `maintain`, `drain` and `undrain` share.

use std::time::{Duration, Instant};

use admin::source::CibLocation;
use cli::{Arg, Parsed, flag, value};
use plans::jobs::{QUIET, Step, Watch};
use plans::{ErrorKind, Seen, turns};
use status::jobs::Job;
use status::turn::{Stage, Turn};
use xml::Element;

use super::{Console, failed, seconds};
use crate::output::Fail;

const DEFAULT_WAIT_S: u32 = 4 * 3600;
/// An agent may need a few monitors before it allows a promotion.
const LOST_FOR: Duration = Duration::from_secs(30);

pub(super) fn timeout_option() -> Arg {
    value("timeout", ' ', "TIME", "how long each step may take (default 30min)")
}

pub(super) fn waiting_options() -> [Arg; 3] {
    [
        value("wait", ' ', "TIME", "how long to wait for the turn (default 4h)"),
        timeout_option(),
        flag("force", ' ', "start although the cluster is not healthy, or needs the node"),
    ]
}

/// What a step does with the state that it has seen.
enum Then {
    Wait(String),
    /// Ends the step if this CIB can be written.
    Write(Element),
    End,
}

pub(super) struct Work {
    location: CibLocation,
    watch: Watch,
    pub console: Console,
    node: String,
    timeout_s: u32,
    wait_s: u32,
    is_forced: bool,
}

impl Work {
    /// `node` defaults to this node.
    pub fn new(location: &CibLocation, parsed: &Parsed, node: Option<&str>) -> Result<Work, Fail> {
        let timeout_s = seconds(parsed, "timeout", turns::DEFAULT_TIMEOUT_S)?;
        let wait_s = seconds(parsed, "wait", DEFAULT_WAIT_S)?;
        let watch = super::watch(location)?;
        let node = match node {
            Some(node) => node.to_owned(),
            None => admin::nodes::local_name().map_err(plans::Error::unreachable)?,
        };
        let model = &watch.seen.model;
        if model.node(&node).is_none() {
            return Err(plans::Error::unknown("node", &node, model.node_names()).into());
        }
        let (location, console, is_forced) =
            (location.clone(), Console::new(parsed), parsed.has("force"));
        Ok(Work { location, watch, console, node, timeout_s, wait_s, is_forced })
    }

    pub fn node(&self) -> Option<&status::model::Node> {
        self.watch.seen.model.node(&self.node)
    }

    /// Repeats `step` for up to `limit_s`. An update may restart the cluster on this node meanwhile.
    fn repeat(
        &mut self,
        limit_s: u32,
        mut step: impl FnMut(&Seen) -> Result<Then, Fail>,
    ) -> Result<(), Fail> {
        let began = Instant::now();
        loop {
            let then = match self.watch.update() {
                // A node that has not joined has only its stored configuration.
                Ok(()) if !self.watch.seen.model.status.live => Then::Wait("quorum".into()),
                Ok(()) => step(&self.watch.seen)?,
                Err(_) => {
                    if let Ok(watch) = Watch::open(&self.location) {
                        self.watch = watch;
                    }
                    Then::Wait("the cluster to run on this node".into())
                }
            };
            match then {
                Then::End => return Ok(()),
                Then::Write(cib) => match self.watch.write(&cib) {
                    Ok(true) => return Ok(()),
                    Err(error) if error.kind != ErrorKind::Unreachable => return Err(error.into()),
                    _ => {}
                },
                Then::Wait(what) if began.elapsed().as_secs() > limit_s.into() => {
                    let what = what.trim_end_matches('.');
                    return Err(failed(format!(
                        "timed out after {limit_s} s of waiting for {what}. `quorate status` shows what to do"
                    )));
                }
                Then::Wait(what) => self.console.waiting(&what),
            }
        }
    }

    /// Why the cluster cannot do without the node, to follow "Waiting for".
    fn obstacle(&self) -> impl Fn(&Seen) -> Option<String> + use<> {
        let votes = self.node().and_then(|it| it.id).and_then(admin::problems::votes_of);
        let (node, is_forced) = (self.node.clone(), self.is_forced);
        move |seen| {
            let why = (!is_forced).then(|| turns::obstacle(seen, &node, votes.unwrap_or(1)))??;
            Some(format!("the cluster to be able to do without {node}. {why}"))
        }
    }

    /// Waits for the turn, and moves the services away.
    pub fn drain(&mut self, stage: &Stage) -> Result<(), Fail> {
        let (node, timeout_s, obstacle) = (self.node.clone(), self.timeout_s, self.obstacle());
        let (mut free_since, mut placement) = (None, None);
        self.repeat(self.wait_s, |seen| {
            let is_over = |it: &Turn| matches!(it.stage, Stage::Drained | Stage::Failed { .. });
            let holder = Turn::of(&seen.cib)?.filter(|it| it.node != node || !is_over(it));
            if let Some(turn) = holder.as_ref().filter(|it| it.is_stuck(seen.now)) {
                return Err(failed(format!(
                    "{node} does not start, because the work on {} has failed or takes too long: {}. \
                     `quorate status` shows what to do",
                    turn.node,
                    turn.activity()
                )));
            }
            let turn = holder.map(|it| format!("the turn, which {} has: {}", it.node, it.activity()));
            if let Some(what) = turn.or_else(|| obstacle(seen)) {
                free_since = None;
                return Ok(Then::Wait(what));
            }
            let free_for = free_since.get_or_insert_with(Instant::now).elapsed();
            if *stage != Stage::Drained && free_for < turns::delay(seen, &node) {
                return Ok(Then::Wait("nodes with fewer services to go first".into()));
            }
            placement = Some(turns::placement_without(seen, &node)?);
            Ok(Then::Write(turns::take(seen, &node, stage.clone(), timeout_s)?))
        })?;
        self.console.line(&format!("{node} has the turn."));
        let (placement, is_forced, mut lost) =
            (placement.unwrap_or_default(), self.is_forced, None);
        self.repeat(timeout_s, |seen| {
            own_turn(seen, &node)?;
            let remaining =
                seen.model.node(&node).and_then(|it| it.ran.first()).filter(|_| !is_forced);
            let missing = seen.missing_from(&placement);
            let missing = missing.into_iter().find(|it| seen.enabled(&it.resource).is_some());
            Ok(match (missing, remaining) {
                _ if !seen.is_idle_for(QUIET) => Then::Wait(seen.activity()),
                (Some(it), _) if seen.is_idle_for(LOST_FOR) || has_failed(seen, &it.resource) => {
                    let why = format!("{} did not run on another node", it.resource);
                    lost = Some(format!(
                        "{why}, so {node} is online again and keeps the turn. {}",
                        it.why
                    ));
                    Then::Write(turns::end_standby(seen, &node, Stage::Failed { why })?.0)
                }
                (Some(it), _) => Then::Wait(format!("{} to run on another node", it.resource)),
                (None, Some(id)) => Then::Wait(format!("{id} to stop on {node}")),
                (None, None) => Then::End,
            })
        })?;
        lost.map_or(Ok(()), |why| Err(failed(why)))?;
        self.console.line(&format!("{node} is drained."));
        Ok(())
    }

    /// Records the stage. Before a reboot, waits until the cluster can still do without the node.
    pub fn enter(&mut self, stage: &Stage) -> Result<(), Fail> {
        let (node, obstacle) = (self.node.clone(), self.obstacle());
        self.repeat(self.timeout_s, |seen| {
            let turn = own_turn(seen, &node)?;
            if let (Stage::Rebooting { .. }, Some(what)) = (stage, obstacle(seen)) {
                return Ok(Then::Wait(what));
            }
            let mut cib = seen.cib.clone();
            turn.at(stage.clone(), seen.now).store(&mut cib);
            Ok(Then::Write(cib))
        })
    }

    /// Ends the standby, and the turn when the node's replicas are healthy.
    pub fn undrain(&mut self) -> Result<(), Fail> {
        let (node, mut notes) = (self.node.clone(), Vec::new());
        self.repeat(self.timeout_s, |seen| {
            if !turns::is_online(seen, &node) {
                return Ok(Then::Wait(format!("{node} to join the cluster")));
            }
            let cib;
            (cib, notes) = turns::end_standby(seen, &node, Stage::Returning)?;
            Ok(Then::Write(cib))
        })?;
        notes.iter().for_each(|note| self.console.line(note));
        self.repeat(self.timeout_s, |seen| {
            let turn =
                Turn::of(&seen.cib)?.filter(|it| it.node == node && it.stage == Stage::Returning);
            Ok(match turn.map(|turn| turns::next(&turn, seen, ("", ""))) {
                Some(Step::Wait(what)) => Then::Wait(what),
                Some(Step::Change(_, cib)) => Then::Write(cib),
                None if seen.idle_for.is_none() => Then::Wait(seen.activity()),
                None => Then::End,
            })
        })?;
        self.console.line(&match self.node().is_some_and(|it| it.standby) {
            true => format!("{node} has finished, and stays in its earlier standby. To end that: crm node online {node}"),
            false => format!("{node} is back."),
        });
        Ok(())
    }

    /// Ends the turn of any node, and changes nothing else.
    pub fn release(&mut self) -> Result<(), Fail> {
        let mut turn = Ok(None);
        self.repeat(self.timeout_s, |seen| {
            let mut cib = seen.cib.clone();
            turn = Turn::of(&cib);
            Turn::remove(&mut cib);
            Ok(Then::Write(cib))
        })?;
        self.console.line(&match turn {
            Ok(Some(Turn { node, .. })) => format!(
                "The turn of {node} is released. `quorate undrain {node}` ends its standby."
            ),
            Ok(None) => "No node has the turn.".into(),
            Err(_) => {
                "The turn is released. `quorate status` shows if a node is in standby.".into()
            }
        });
        Ok(())
    }
}

fn has_failed(seen: &Seen, id: &str) -> bool {
    seen.model.resource(id).is_some_and(|it| it.failures.iter().any(|it| it.is_final))
}

fn own_turn(seen: &Seen, node: &str) -> Result<Turn, Fail> {
    let turn = Turn::of(&seen.cib)?.filter(|it| it.node == node && it.stage != Stage::Returning);
    turn.ok_or_else(|| {
        failed(format!(
            "an administrator has ended the turn of {node}; `quorate status` shows its state"
        ))
    })
}

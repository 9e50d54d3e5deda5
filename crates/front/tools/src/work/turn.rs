//! Asks for a node's turn and follows it, for `maintain`, `drain` and `undrain`.
//!
//! The cluster would perform each [step](turns::next) without these commands, a few seconds later.

use std::time::{Duration, Instant};

use admin::source::CibLocation;
use cli::{Arg, Parsed, flag, value};
use plans::comparison::Reader;
use plans::jobs::turns::{self, Answer, DecidingHost, Request};
use plans::jobs::{Step, Watch};
use plans::{ClusterSnapshot, ErrorKind, Host, Local, Op, Prediction, Summary, refusal};
use status::jobs::turn::{Holder, Stage, Turn};
use status::jobs::{Job, Unreadable};
use status::model::NodeKind;
use status::readiness::Readiness;
use xml::Element;

use super::{Console, failed, seconds};
use crate::output::Fail;

const DEFAULT_WAIT_S: u32 = 4 * 3600;
/// A step that is late ends with its own reason, which is better than the command's timeout.
const GRACE_S: u32 = 2;
const CHECK_VALID: Duration = Duration::from_secs(30);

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
    /// Like `Write`, for a CIB that begins or ends the standby.
    Commit(Element, Box<Summary>),
    Repeat,
    End,
}

pub(super) struct Work {
    location: CibLocation,
    watch: Watch,
    pub console: Console,
    /// The name of this host, if it is a node.
    local: String,
    request: Request,
    wait_s: u32,
    /// For the latest change of the node's standby, until it is compared.
    reader: Option<Reader>,
}

impl Work {
    /// `node` defaults to this node.
    pub fn new(
        location: &CibLocation,
        parsed: &Parsed,
        node: Option<&str>,
        holder: Holder,
    ) -> Result<Work, Fail> {
        let timeout_s = seconds(parsed, "timeout", turns::DEFAULT_TIMEOUT_S)?;
        let wait_s = seconds(parsed, "wait", DEFAULT_WAIT_S)?;
        let watch = super::watch(location)?;
        let local = location.is_local().then(admin::nodes::local_name).and_then(Result::ok);
        let node = match node {
            Some(node) => node.to_owned(),
            None => admin::nodes::local_name().map_err(plans::Error::unreachable)?,
        };
        let model = &watch.snapshot.model;
        if model.node(&node).is_none() {
            return Err(plans::Error::unknown("node", &node, model.node_names()).into());
        }
        let (owner, is_forced) = (Local(location.clone()).owner(), parsed.has("force"));
        Ok(Work {
            location: location.clone(),
            watch,
            console: Console::new(parsed),
            local: local.unwrap_or_default(),
            request: Request { node, holder, owner, timeout_s, is_forced },
            wait_s,
            reader: None,
        })
    }

    pub fn node(&self) -> Option<&status::model::Node> {
        self.watch.snapshot.model.node(&self.request.node)
    }

    /// Performs the turn's step, if one is due. Otherwise, returns what the turn waits for.
    fn advance(&mut self) -> Option<String> {
        let snapshot = &self.watch.snapshot;
        let Ok(Some(turn)) = Turn::of(&snapshot.cib) else { return Some(snapshot.activity()) };
        // The user's roles may not allow the step.
        let left = |_| "the cluster to perform the next step".to_owned();
        let cib =
            match turns::next(&turn, snapshot, &DecidingHost::read(&self.local, &snapshot.cib)) {
                Step::Wait(what) => return Some(what),
                Step::Change(requests, cib) if requests.is_empty() => cib,
                step @ Step::Change(..) => {
                    return self.watch.perform(step, &mut |_| {}).err().map(left);
                }
            };
        let is_own = turn.node == self.request.node && turn.stage == Stage::Working;
        let notes = if is_own { turns::notes(snapshot, &cib) } else { Vec::new() };
        let ends_standby = is_own
            && Turn::of(&cib).is_ok_and(|it| it.is_some_and(|it| it.stage == Stage::Returning));
        let written = match ends_standby.then(|| predict(snapshot, &cib, &[]).summary) {
            Some(summary) => self.commit(&cib, &summary),
            None => self.watch.write(&cib),
        };
        match written {
            Ok(true) => notes.iter().for_each(|note| self.console.line(note)),
            Ok(false) => {}
            Err(error) => return Some(left(error)),
        }
        None
    }

    /// Writes `cib`, and shows its plan. Returns false if the CIB has changed since.
    fn commit(&mut self, cib: &Element, summary: &Summary) -> Result<bool, plans::Error> {
        let reader = Reader::begin(&self.location, summary.announced());
        let is_written = self.watch.write(cib)?;
        if is_written {
            self.console.summary(summary);
            self.reader = Some(reader);
        }
        Ok(is_written)
    }

    /// Prints how the cluster has differed from the latest plan, and returns the failed actions.
    pub fn failures(&mut self) -> Vec<String> {
        self.reader.take().map(|it| self.console.differences(it.compare())).unwrap_or_default()
    }

    /// Like [`failures`](Self::failures), for the end of the command.
    pub fn conclude(&mut self, result: Result<(), Fail>) -> Result<(), Fail> {
        match self.reader.take() {
            Some(reader) => self.console.conclude(&reader, result),
            None => result,
        }
    }

    /// Repeats `step` for up to `limit_s`, with what the turn waits for. An update may restart the
    /// cluster on this node meanwhile.
    fn repeat(
        &mut self,
        limit_s: u32,
        mut step: impl FnMut(&ClusterSnapshot, String) -> Result<Then, Fail>,
    ) -> Result<(), Fail> {
        let began = Instant::now();
        loop {
            let then = match self.watch.update() {
                // A node that has not joined has only its stored configuration.
                Ok(()) if !self.watch.snapshot.model.status.live => Then::Wait("quorum".into()),
                Ok(()) if !self.watch.snapshot.can_decide() => {
                    Then::Wait(self.watch.snapshot.activity())
                }
                Ok(()) => match self.advance() {
                    Some(what) => step(&self.watch.snapshot, what)?,
                    None => continue,
                },
                Err(_) => {
                    if let Ok(watch) = Watch::open(&self.location) {
                        self.watch = watch;
                    }
                    Then::Wait("the cluster to run on this node".into())
                }
            };
            let written = match then {
                Then::End => return Ok(()),
                Then::Repeat => continue,
                Then::Write(cib) => self.watch.write(&cib),
                Then::Commit(cib, summary) => self.commit(&cib, &summary),
                Then::Wait(what) if began.elapsed().as_secs() > limit_s.into() => {
                    let what = what.trim_end_matches('.');
                    return Err(failed(format!(
                        "timed out after {limit_s} s of waiting for {what}. `quorate status` shows what to do"
                    )));
                }
                Then::Wait(what) => {
                    self.console.waiting(&what);
                    continue;
                }
            };
            match written {
                Ok(true) => return Ok(()),
                Err(error) if error.kind != ErrorKind::Unreachable => return Err(error.into()),
                _ => {}
            }
        }
    }

    /// Waits for the turn, and until the services have moved away.
    pub fn drain(&mut self) -> Result<(), Fail> {
        let request = self.request.clone();
        let (node, mut free_since, mut warnings) = (&request.node, None, Vec::new());
        let (began, wait_s) = (Instant::now(), self.wait_s);
        let (host, mut checked) = (Local(self.location.clone()), None::<(Instant, Readiness)>);
        self.repeat(wait_s, |snapshot, _| {
            let mut cib = match turns::ask(snapshot, &request)? {
                Answer::Take(cib) => cib,
                Answer::Wait(what) => {
                    (free_since, checked) = (None, None);
                    return Ok(Then::Wait(what));
                }
            };
            let free_for = free_since.get_or_insert_with(Instant::now).elapsed();
            // The order of the nodes must not cause a timeout.
            let may_yield = request.holder != Holder::Hand
                && began.elapsed().as_secs() < wait_s.into()
                && Turn::of(&snapshot.cib)?.is_none();
            if may_yield && free_for < turns::delay(snapshot, node) {
                return Ok(Then::Wait("nodes with fewer services to go first".into()));
            }
            // The state that was seen is older than the checks, so the next pass decides again.
            let Some((_, readiness)) = checked.as_ref().filter(|it| it.0.elapsed() < CHECK_VALID)
            else {
                let readiness = host.readiness(true);
                checked = Some((Instant::now(), readiness));
                return Ok(Then::Repeat);
            };
            keep_defaults_if_denied(&snapshot.cib, &mut cib);
            warnings = drain_warnings(snapshot, &cib, &request, readiness.clone())?;
            let summary = predict(snapshot, &cib, &[]).summary;
            Ok(Then::Commit(cib, summary.into()))
        })?;
        self.console.line(&format!("{node} has the turn."));
        self.console.section("Warnings", warnings);
        self.wait_during(&Stage::Draining)?;
        self.console.line(&format!("{node} is drained."));
        Ok(())
    }

    /// Prints the plan of the drain. Fails if the drain would not begin now.
    pub fn show_drain(&mut self) -> Result<(), Fail> {
        let (snapshot, request) = (&self.watch.snapshot, &self.request);
        let answer = match snapshot.can_decide() {
            true => turns::ask(snapshot, request)?,
            false => Answer::Wait(snapshot.activity()),
        };
        let cib = match answer {
            Answer::Take(cib) => cib,
            Answer::Wait(what) => return Err(would_wait(&what)),
        };
        let readiness = Local(self.location.clone()).readiness(true);
        let warnings = drain_warnings(snapshot, &cib, request, readiness)?;
        self.console.section("Changes", [format!("{} goes into standby", request.node)]);
        self.console.summary(&predict(snapshot, &cib, &[]).summary);
        self.console.section("Warnings", warnings);
        Ok(())
    }

    /// Prints the plan of `undrain`. Fails if the standby would not end now.
    pub fn show_undrain(&mut self) -> Result<(), Fail> {
        let (snapshot, node) = (&self.watch.snapshot, &self.request.node);
        match end_of_standby(snapshot, &self.request)? {
            Then::Commit(cib, summary) => {
                let is_on = self.node().is_some_and(|it| it.standby);
                self.console
                    .section("Changes", is_on.then(|| format!("the standby of {node} ends")));
                self.console.summary(&summary);
                self.console.section("Warnings", turns::notes(snapshot, &cib));
                if !is_on {
                    self.console.line(&format!("{node} is not in standby."));
                }
                if Turn::of(&snapshot.cib)?.is_some_and(|it| it.node == *node) {
                    self.console.line(&format!("The turn ends when {node} is healthy again."));
                }
                Ok(())
            }
            Then::Wait(what) => Err(would_wait(&what)),
            Then::Write(_) | Then::Repeat | Then::End => Ok(()),
        }
    }

    /// Waits until the command's turn has reached the next stage.
    pub fn wait_during(&mut self, stage: &Stage) -> Result<(), Fail> {
        let request = self.request.clone();
        self.repeat(request.timeout_s.saturating_add(GRACE_S), |snapshot, what| {
            let turn = own_turn(snapshot, &request)?;
            match &turn.stage {
                Stage::Failed { why } => Err(failure(&turn, why, snapshot)),
                now if now == stage => Ok(Then::Wait(what)),
                _ => Ok(Then::End),
            }
        })
    }

    /// Records the end of a program. `failure` is a clause.
    pub fn report(&mut self, failure: Option<&str>) -> Result<(), Fail> {
        let request = self.request.clone();
        self.repeat(request.timeout_s, |snapshot, _| {
            let turn = own_turn(snapshot, &request)?;
            Ok(match snapshot.model.status.dc {
                Some(_) => Then::Write(turns::report(&turn, snapshot, failure)?),
                None => Then::Wait(snapshot.activity()),
            })
        })
    }

    /// Ends the standby, and waits for the end of the turn.
    pub fn undrain(&mut self) -> Result<(), Fail> {
        let (request, mut notes) = (self.request.clone(), Vec::new());
        self.repeat(request.timeout_s, |snapshot, _| {
            let then = end_of_standby(snapshot, &request)?;
            if let Then::Commit(cib, _) = &then {
                notes = turns::notes(snapshot, cib);
            }
            Ok(then)
        })?;
        notes.iter().for_each(|note| self.console.line(note));
        self.wait_for_return()
    }

    /// Waits until the node is online and its replicas are healthy.
    pub fn wait_for_return(&mut self) -> Result<(), Fail> {
        let Request { node, timeout_s, holder, .. } = self.request.clone();
        for stage in [Stage::Working, Stage::Returning] {
            self.repeat(timeout_s, |snapshot, what| {
                let Some(turn) = Turn::of(&snapshot.cib)? else {
                    return Ok(if snapshot.idle_for.is_some() {
                        Then::End
                    } else {
                        Then::Wait(what)
                    });
                };
                let is_own =
                    turn.node == node && (turn.holder == holder || turn.stage == Stage::Returning);
                match &turn.stage {
                    Stage::Failed { why } if is_own => Err(failure(&turn, why, snapshot)),
                    now if is_own && *now == stage => Ok(Then::Wait(what)),
                    _ => Ok(Then::End),
                }
            })?;
        }
        self.console.line(&match self.node().is_some_and(|it| it.standby) {
            true => format!("{node} has finished, and stays in its earlier standby. To end that: crm node online {node}"),
            false => format!("{node} is back."),
        });
        self.console.line(&turns::prospect(&self.watch.snapshot, &node, true));
        Ok(())
    }

    /// Ends the turn of any node, and changes nothing else.
    pub fn release(&mut self, is_plan: bool) -> Result<(), Fail> {
        if is_plan {
            self.console.line(&match Turn::of(&self.watch.snapshot.cib) {
                Ok(Some(turn)) => {
                    format!("The turn of {} would end, but not its standby.", turn.node)
                }
                Ok(None) => "No node has the turn.".into(),
                Err(_) => "The unreadable turn would end.".into(),
            });
            self.say_prospect(&Turn::of(&self.watch.snapshot.cib));
            return Ok(());
        }
        let mut turn = Ok(None);
        self.repeat(self.request.timeout_s, |snapshot, _| {
            let mut cib = snapshot.cib.clone();
            turn = Turn::of(&cib);
            Turn::remove(&mut cib);
            Ok(Then::Write(cib))
        })?;
        self.console.line(&match &turn {
            Ok(Some(Turn { node, .. })) if self.is_in_standby(node) => format!(
                "The turn of {node} is released. `quorate undrain {node}` ends its standby."
            ),
            Ok(Some(Turn { node, .. })) => format!("The turn of {node} is released."),
            Ok(None) => "No node has the turn.".into(),
            Err(_) => {
                "The turn is released. `quorate status` shows if a node is in standby.".into()
            }
        });
        self.say_prospect(&turn);
        Ok(())
    }

    fn is_in_standby(&self, node: &str) -> bool {
        self.watch.snapshot.model.node(node).is_some_and(|it| it.standby)
    }

    /// For a release, which leaves the standby as it is.
    fn say_prospect(&self, turn: &Result<Option<Turn>, Unreadable>) {
        if let Ok(Some(turn)) = turn {
            self.console.line(&turns::prospect(&self.watch.snapshot, &turn.node, true));
        }
    }
}

fn predict(snapshot: &ClusterSnapshot, cib: &Element, ops: &[Op]) -> Prediction {
    snapshot.predict(cib, ops, &admin::secrets::of(&[&snapshot.cib]))
}

fn would_wait(what: &str) -> Fail {
    failed(format!("the command would wait for {}", what.trim_end_matches('.')))
}

/// `cib` begins the drain. Fails if a node is not ready for it.
fn drain_warnings(
    snapshot: &ClusterSnapshot,
    cib: &Element,
    request: &Request,
    readiness: Readiness,
) -> Result<Vec<String>, Fail> {
    let node = &request.node;
    let reboots = matches!(request.holder, Holder::Command { reboots: true, .. });
    let found = turns::unready(snapshot, node, reboots, readiness);
    if !request.is_forced {
        plans::arrivals::require_ready(&found)?;
    }
    let forced = request.is_forced.then(|| turns::obstacle(snapshot, node)).flatten();
    let all = [
        Vec::from_iter(forced.map(|it| it.reason)),
        turns::warnings(snapshot, node),
        Vec::from_iter(turns::stickiness_note(&snapshot.cib, cib)),
        status::problems::texts(&found),
    ];
    Ok(all.concat())
}

/// The step with which `undrain` begins.
fn end_of_standby(snapshot: &ClusterSnapshot, request: &Request) -> Result<Then, Fail> {
    let node = request.node.clone();
    // A remote node cannot join by itself.
    let is_remote = snapshot.model.node(&node).is_some_and(|it| it.kind == NodeKind::Remote);
    if !is_remote && !turns::is_online(snapshot, &node) {
        return Ok(Then::Wait(format!("{node} to join the cluster")));
    }
    let mut cib = turns::undrain(snapshot, &node, request.is_forced)?;
    keep_defaults_if_denied(&snapshot.cib, &mut cib);
    let Prediction { summary, harms, .. } = predict(snapshot, &cib, &[Op::Undrain { node }]);
    refusal::require_none(&harms, request.is_forced.into())?;
    Ok(Then::Commit(cib, summary.into()))
}

/// A role may begin or end a standby without the right to add the default stickiness.
pub(super) fn keep_defaults_if_denied(old: &Element, new: &mut Element) {
    let user = admin::source::own_user();
    let groups = || pacemaker_client::account::groups_of_user(&user);
    if !cib::acl::applies(old, &user) || cib::acl::check_change(old, new, &user, &groups()).is_ok()
    {
        return;
    }
    let configuration = new.child_or_new("configuration");
    match old.at(&["configuration", "rsc_defaults"]) {
        Some(defaults) => configuration.child_or_new("rsc_defaults").clone_from(defaults),
        None => configuration.retain_children(|it| it.name() != "rsc_defaults"),
    }
}

fn failure(turn: &Turn, why: &str, snapshot: &ClusterSnapshot) -> Fail {
    let node = &turn.node;
    let is_in_standby = snapshot.model.node(node).is_some_and(|it| it.standby);
    let state = if is_in_standby { "stays in standby" } else { "is online again" };
    let expected = turn.expected.iter().filter_map(|it| snapshot.enabled(&it.resource));
    // The service may already run on the node again.
    let mut failing = expected
        .filter(|it| it.failures.iter().any(|it| it.at.is_some_and(|at| at.s() >= turn.since.s())));
    let cause = failing.next().or_else(|| turns::missing(turn, snapshot).next());
    let help =
        cause.map_or("`quorate status` shows what to do".into(), |it| snapshot.explain(it).why);
    failed(format!("{why}, so {node} {state} and keeps the turn. {help}"))
}

fn own_turn(snapshot: &ClusterSnapshot, request: &Request) -> Result<Turn, Fail> {
    let node = &request.node;
    let turn = Turn::of(&snapshot.cib)?.filter(|it| match it.stage {
        _ if it.node != *node => false,
        Stage::Drained => request.holder == Holder::Hand,
        Stage::Returning => false,
        _ => it.holder == request.holder,
    });
    turn.ok_or_else(|| {
        failed(format!(
            "an administrator has ended the turn of {node}; `quorate status` shows its state"
        ))
    })
}

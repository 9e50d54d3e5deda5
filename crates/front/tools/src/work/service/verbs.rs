//! `quorate service start`, `stop`, `restart`, `retry` and `move`.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use plans::jobs::failover_test::active_node;
use plans::jobs::push::parts;
use plans::jobs::{QUIET, Watch};
use plans::service::Parts;
use plans::{ClusterSnapshot, Local, Op, Plan, Proposal};
use status::model::{Failure, NodeState, Resource, ResourceRole, ResourceState};

use super::effects::Effects;
use super::work::{End, Work, find, state};
use crate::output::Fail;
use crate::work::{FOLLOW_LIMIT, failed, relocate, watch};

/// The state in which a command has succeeded.
#[derive(Clone, Copy, PartialEq)]
enum Goal {
    Running,
    Stopped,
}

fn runs(part: &Resource) -> bool {
    let mut states = part.instances.iter().map(|it| it.state);
    states.any(|it| matches!(it, ResourceState::Running | ResourceState::Degraded))
}

fn is_disabled(part: &Resource) -> bool {
    part.wanted == ResourceRole::Stopped
}

impl Goal {
    fn is_wanted(self, snapshot: &ClusterSnapshot, name: &str) -> bool {
        parts(snapshot, name).into_iter().all(|it| is_disabled(it) == (self == Goal::Stopped))
    }

    fn is_reached(self, snapshot: &ClusterSnapshot, name: &str) -> bool {
        let all = parts(snapshot, name);
        match self {
            // An administrator may have stopped only the last members of a group.
            Goal::Running => {
                all.first().is_some_and(|it| runs(it))
                    && all.into_iter().take_while(|it| !is_disabled(it)).all(runs)
            }
            Goal::Stopped => all.iter().all(|it| it.instances.is_empty()),
        }
    }

    /// The sentence for a service that has reached the goal.
    fn text(self, snapshot: &ClusterSnapshot, name: &str) -> String {
        match self {
            Goal::Stopped => format!("{name} is stopped."),
            Goal::Running if active_node(snapshot, name).is_some() => state(snapshot, name),
            Goal::Running => format!("{name} runs on {}.", nodes(snapshot, name)),
        }
    }
}

/// The nodes on which a part is active.
fn nodes(snapshot: &ClusterSnapshot, name: &str) -> String {
    let all = parts(snapshot, name).into_iter().flat_map(|it| &it.instances);
    Vec::from_iter(BTreeSet::from_iter(all.map(|it| &*it.node))).join(", ")
}

fn has_failures(snapshot: &ClusterSnapshot, name: &str) -> bool {
    parts(snapshot, name).iter().any(|it| !it.failures.is_empty())
}

/// Why the service does not run: a part's failure, or else what keeps the first part stopped.
fn cause(snapshot: &ClusterSnapshot, name: &str) -> Option<String> {
    let all = parts(snapshot, name);
    let failed = all.iter().find(|it| !it.failures.is_empty());
    Some(snapshot.explain(failed.or(all.iter().find(|it| !runs(it)))?).why)
}

fn advice(snapshot: &ClusterSnapshot, name: &str) -> Option<String> {
    let has_log = parts(snapshot, name).iter().any(|it| {
        it.agent.as_ref().is_some_and(|it| it.starts_with("systemd:") || it.starts_with("service:"))
    });
    let log = has_log.then(|| format!("`quorate service logs {name}` shows its log. "));
    let log = log.unwrap_or_default();
    has_failures(snapshot, name)
        .then(|| format!("{log}Correct the cause, then run `quorate service retry {name}`."))
}

fn error(lines: impl IntoIterator<Item = String>) -> Fail {
    failed(Vec::from_iter(lines).join("\n"))
}

/// The starts of a service that fail while a command waits.
struct FailedStarts {
    known: Vec<Failure>,
    nodes: Vec<String>,
}

impl FailedStarts {
    fn all(snapshot: &ClusterSnapshot, name: &str) -> impl Iterator<Item = Failure> {
        let failures = parts(snapshot, name).into_iter().flat_map(|it| &it.failures);
        // The count of a failure arrives a moment after it.
        let starts = failures.filter(|it| it.task == "start");
        starts.map(|it| Failure { count: 0, is_final: false, ..it.clone() })
    }

    fn since(snapshot: &ClusterSnapshot, name: &str) -> FailedStarts {
        FailedStarts { known: FailedStarts::all(snapshot, name).collect(), nodes: Vec::new() }
    }

    /// Returns a sentence about each new one.
    fn update(&mut self, snapshot: &ClusterSnapshot, name: &str) -> Vec<String> {
        let new =
            Vec::from_iter(FailedStarts::all(snapshot, name).filter(|it| !self.known.contains(it)));
        self.nodes.extend(new.iter().map(|it| it.node.clone()));
        self.known.extend(new.iter().cloned());
        new.iter()
            .map(|it| format!("{} has failed to start on {}.", it.resource, it.node))
            .collect()
    }

    /// Whether there are as many as nodes. With a check, the nodes would keep trying in turn.
    fn is_hopeless(&self, snapshot: &ClusterSnapshot) -> bool {
        let online = snapshot.model.nodes.iter().filter(|it| it.state == NodeState::Online);
        self.nodes.len() >= online.count().max(1)
    }
}

impl Work<'_> {
    pub(super) fn start(&mut self) -> Result<End, Fail> {
        let (name, snapshot) = (self.name, self.controllable("start")?.snapshot);
        let is_wanted = Goal::Running.is_wanted(&snapshot, name);
        if is_wanted && Goal::Running.is_reached(&snapshot, name) {
            return Ok(self.unchanged(&snapshot, Goal::Running));
        }
        let proposal = self.propose(Op::Start { resource: name.into() })?;
        let mut own = parts(&snapshot, name).into_iter();
        let down = own.find(|it| proposal.placement.of(&it.id).is_empty());
        if let Some(down) = down.filter(|_| !self.parsed.has("force")) {
            let predicted = proposal.plan.not_running.iter().find(|it| it.resource == down.id);
            let why = match predicted.filter(|_| !has_failures(&snapshot, name)) {
                Some(it) => it.why.clone(),
                None => cause(&snapshot, name).unwrap_or_default(),
            };
            let first = format!("nothing was changed, because {name} would not start. {why}");
            return Err(error([first].into_iter().chain(advice(&snapshot, name))));
        }
        let change = format!("let the cluster run {name}");
        self.perform(&proposal, change, &format!("Start {name}?"), Goal::Running)
    }

    pub(super) fn stop(&mut self) -> Result<End, Fail> {
        let (name, snapshot) = (self.name, self.controllable("stop")?.snapshot);
        if Goal::Stopped.is_wanted(&snapshot, name) && Goal::Stopped.is_reached(&snapshot, name) {
            return Ok(self.unchanged(&snapshot, Goal::Stopped));
        }
        let proposal = self.propose(Op::Stop { resource: name.into() })?;
        let change = format!("keep {name} stopped until `quorate service start {name}`");
        self.perform(&proposal, change, &format!("Stop {name}?"), Goal::Stopped)
    }

    pub(super) fn restart(&mut self) -> Result<End, Fail> {
        let (name, snapshot) = (self.name, self.controllable("restart")?.snapshot);
        require_active(&snapshot, name)?;
        let proposal = self.propose(Op::Restart { resource: name.into() })?;
        let change = format!("stop {name}, and start it again");
        self.perform(&proposal, change, &format!("Restart {name}?"), Goal::Running)
    }

    pub(super) fn retry(&mut self) -> Result<End, Fail> {
        let (name, snapshot) = (self.name, self.decidable("retry")?.snapshot);
        let is_stopped = Goal::Stopped.is_wanted(&snapshot, name);
        let goal = if is_stopped { Goal::Stopped } else { Goal::Running };
        // A cleanup also ends problems that are not failures, such as a second copy.
        let proposal = self.propose(Op::Cleanup { resource: Some(name.into()), node: None })?;
        let change = format!("forget the failures of {name} on all nodes");
        self.perform(&proposal, change, &format!("Forget the failures of {name}?"), goal)
    }

    pub(super) fn relocate(&mut self, to: Option<&String>) -> Result<End, Fail> {
        let (name, snapshot) = (self.name, self.controllable("move")?.snapshot);
        require_active(&snapshot, name)?;
        let service = find(&snapshot.model, name)?;
        if to.is_some_and(|node| relocate::has_arrived(service, node)) {
            return Ok(self.unchanged(&snapshot, Goal::Running));
        }
        let propose = |to| relocate::propose(&self.host, &snapshot, name, to, self.force());
        // The scheduler's choice may be a node that is not ready.
        let others = snapshot.model.nodes.iter().map(|it| &it.name);
        let mut others =
            others.filter(|node| to.is_none() && !relocate::has_arrived(service, node));
        let proposal = propose(to)
            .or_else(|fail| others.find_map(|node| propose(Some(node)).ok()).ok_or(fail));
        let proposal = proposal.map_err(|fail| {
            // Only a failure on that node can be the obstacle.
            let is_there = |node: &String| to.is_none_or(|to| to == node);
            let has_failed = service.failures.iter().any(|it| it.is_final && is_there(&it.node));
            error([fail.message].into_iter().chain(advice(&snapshot, name).filter(|_| has_failed)))
        })?;
        let change = format!("move {name} to {}", to.map_or("another node", String::as_str));
        if !self.agrees(&proposal, change, &format!("Move {name}?"))? {
            return Ok(End::Planned);
        }
        self.commit(&proposal)?;
        let snapshot = relocate::await_end(&self.host.0, &mut self.console)?.snapshot;
        let missing =
            relocate::arrivals(&snapshot, &proposal.plan).into_iter().find_map(Result::err);
        self.judge(&snapshot, &proposal, Goal::Running, missing)
    }

    fn decidable(&self, verb: &str) -> Result<Watch, Fail> {
        let (name, watch) = (self.name, watch(&self.host.0)?);
        find(&watch.snapshot.model, name)?;
        if !watch.snapshot.can_decide() {
            return Err(failed(format!(
                "the cluster cannot {verb} {name} without quorum and a DC; see `quorate status`"
            )));
        }
        Ok(watch)
    }

    fn controllable(&self, verb: &str) -> Result<Watch, Fail> {
        let (name, watch) = (self.name, self.decidable(verb)?);
        if !watch.snapshot.is_managed(name) {
            return Err(failed(format!(
                "the cluster cannot {verb} {name}, because it does not manage it now; see `quorate status`"
            )));
        }
        Ok(watch)
    }

    fn unchanged(&self, snapshot: &ClusterSnapshot, goal: Goal) -> End {
        self.console.line(&format!("{} Nothing to change.", goal.text(snapshot, self.name)));
        End::Unchanged
    }

    /// Shows the plan with `change` instead of the settings that it edits, and asks.
    fn agrees(
        &mut self,
        proposal: &Proposal,
        change: String,
        question: &str,
    ) -> Result<bool, Fail> {
        let plan = Plan { changes: vec![change], ..proposal.plan.clone() };
        self.console.plan(self.report.plan.insert(plan));
        self.may_continue(question)
    }

    fn perform(
        &mut self,
        proposal: &Proposal,
        change: String,
        question: &str,
        goal: Goal,
    ) -> Result<End, Fail> {
        if !self.agrees(proposal, change, question)? {
            return Ok(End::Planned);
        }
        self.commit(proposal)?;
        self.report.changed |= !proposal.effects.is_empty();
        let mut watch = watch(&self.host.0)?;
        let mut starts = FailedStarts::since(&watch.snapshot, self.name);
        // A restart returns only when the service runs again, and the cluster may keep trying.
        let mut effects = Effects::begin(Local(self.host.0.clone()), proposal.effects.clone())?;
        let extra_s = Parts::of(&watch.snapshot.cib, self.name).map_or(0, |it| it.extra_time_s());
        let limit = FOLLOW_LIMIT + Duration::from_secs(extra_s.into());
        let mut ended: Option<Instant> = None;
        loop {
            watch.update()?;
            effects.check_interrupt()?;
            let snapshot = &watch.snapshot;
            ended = ended.or_else(|| effects.is_finished().then(Instant::now));
            let waited = ended.map(|it| it.elapsed()).unwrap_or_default();
            starts.update(snapshot, self.name).iter().for_each(|it| self.console.line(it));
            // A restart must not be left while it keeps the service stopped.
            let has_failed =
                starts.is_hopeless(snapshot) && Goal::Running.is_wanted(snapshot, self.name);
            if has_failed || waited >= QUIET && snapshot.is_idle_for(QUIET) {
                break;
            }
            if waited >= limit {
                self.console
                    .line("The cluster has not finished; `quorate status --watch` follows it.");
                break;
            }
            if snapshot.idle_for.is_none() {
                self.console.waiting(&snapshot.activity());
            }
        }
        let refusal = effects.is_finished().then(|| effects.end()).flatten();
        self.judge(&watch.snapshot, proposal, goal, refusal)
    }

    /// Says how the command has ended. `problem` is what has gone wrong so far.
    fn judge(
        &mut self,
        snapshot: &ClusterSnapshot,
        proposal: &Proposal,
        goal: Goal,
        problem: Option<String>,
    ) -> Result<End, Fail> {
        let (name, mut failures) = (self.name, self.compare());
        let is_reached = goal.is_reached(snapshot, name);
        let own = parts(snapshot, name);
        let mut others = snapshot.missing_from(&proposal.placement);
        others.retain(|it| {
            proposal.affected.contains(&it.resource) && own.iter().all(|own| own.id != it.resource)
        });
        // A failed action is the more exact cause.
        if failures.is_empty() {
            failures.extend(cause(snapshot, name).filter(|_| !is_reached && goal == Goal::Running));
            failures.extend(problem);
        }
        failures
            .extend(others.iter().map(|it| format!("{} does not run. {}", it.resource, it.why)));
        let result = match goal {
            _ if is_reached && failures.is_empty() => {
                self.console.line(&goal.text(snapshot, name));
                return Ok(End::Applied);
            }
            _ if is_reached => {
                format!("{} But not all went as planned.", goal.text(snapshot, name))
            }
            Goal::Running => format!("{name} does not run."),
            Goal::Stopped => format!("{name} has not stopped on {}.", nodes(snapshot, name)),
        };
        Err(error([result].into_iter().chain(failures).chain(advice(snapshot, name))))
    }
}

fn require_active(snapshot: &ClusterSnapshot, name: &str) -> Result<(), Fail> {
    if Goal::Stopped.is_wanted(snapshot, name) {
        return Err(failed(format!(
            "{name} is stopped. `quorate service start {name}` starts it."
        )));
    }
    if Goal::Stopped.is_reached(snapshot, name) {
        let lines = [format!("{name} does not run.")].into_iter().chain(cause(snapshot, name));
        return Err(error(lines.chain(advice(snapshot, name))));
    }
    Ok(())
}

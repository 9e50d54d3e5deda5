//! `quorate move`: moves a resource, and leaves no constraint.

use admin::review::Force;
use admin::source::CibLocation;
use cli::{Command, flag, operand};
use plans::comparison::Reader;
use plans::jobs::Watch;
use plans::jobs::relocation::Relocation;
use plans::{ClusterSnapshot, Local, Op, Plan, Proposal};
use status::jobs::Job;
use status::model::{Location, Resource, ResourceRole, ResourceState};

use super::{Console, failed, read_cib};
use crate::output::Fail;

/// How long to follow the cluster after the constraint is removed.
const AFTERWARDS_S: u32 = 600;

pub fn command() -> Command {
    cli::command("move", "move a resource to another node, and leave no constraint")
        .before_help(
            "Waits until the resource has arrived. Changes nothing if it cannot run there, or would\n\
             move back. A promotable clone moves its promoted role.",
        )
        .args([
            operand("RESOURCE", "the resource").required(true),
            operand("NODE", "its new node (default: the best other one)"),
            super::plan_option(),
            flag("check", ' ', "the same as --plan"),
            flag("force", ' ', "move it although the node is not ready, or another service would stop"),
        ])
}

pub(super) fn has_arrived(resource: &Resource, node: &str) -> bool {
    let all = resource.instances.iter();
    let moving = all.filter(|it| !resource.promotable || it.role == ResourceRole::Promoted);
    resource.next.is_empty()
        && moving.map(|it| (&*it.node, it.state)).eq([(node, ResourceState::Running)])
}

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    super::run(command(), args, |parsed| {
        let (mut console, host) = (Console::new(parsed), Local(location.clone()));
        let resource = parsed.rest.first().cloned().unwrap_or_default();
        let is_plan = parsed.has("plan") || parsed.has("check");
        if !is_plan {
            super::await_join(location, &mut console)?;
        }
        let snapshot = ClusterSnapshot::new(read_cib(location)?, None, &Default::default());
        let target = snapshot.model.resource(&resource).zip(parsed.rest.get(1));
        if let Some((service, node)) = target.filter(|(it, node)| has_arrived(it, node)) {
            let verb = if service.promotable { "is promoted" } else { "runs" };
            console.line(&format!("{resource} {verb} on {node}. Nothing to change."));
            return Ok(0);
        }
        let proposal =
            propose(&host, &snapshot, &resource, parsed.rest.get(1), parsed.has("force").into())?;
        let plan = &proposal.plan;
        console.plan(plan);
        if is_plan {
            return Ok(0);
        }
        let cib = super::watch(location)?.snapshot.cib;
        let reader = Reader::begin(location, proposal.announced.clone());
        plans::commit::write(&host, cib.into(), &proposal)?;
        let arrived = follow(location, plan, &mut console);
        console.conclude(&reader, arrived).map(|()| 0)
    })
}

/// Refuses a move that would not succeed.
pub(super) fn propose(
    host: &Local,
    snapshot: &ClusterSnapshot,
    resource: &str,
    to: Option<&String>,
    force: Force,
) -> Result<Proposal, Fail> {
    let op = Op::Relocate { resource: resource.into(), to: to.cloned() };
    let proposal = plans::propose(host, &snapshot.cib, vec![op], force, &|| false)?;
    let plan = &proposal.plan;
    // Not even a forced move may stop the resource that it moves.
    let element =
        snapshot.cib.at(&["configuration", "resources"]).and_then(|it| it.find_id(resource));
    let is_own = |id: &str| id == resource || element.is_some_and(|it| it.find_id(id).is_some());
    let stopped = plan.in_the_end.iter().filter(|it| it.to.is_empty() && is_own(&it.resource));
    let stopped = stopped.map(|it| format!("{} would stop.", it.resource));
    let reasons: Vec<String> = plan.unmet.iter().cloned().chain(stopped).collect();
    if !reasons.is_empty() {
        return Err(failed(format!("nothing was changed. {}", reasons.join("\n"))));
    }
    Ok(proposal)
}

fn follow(location: &CibLocation, plan: &Plan, console: &mut Console) -> Result<(), Fail> {
    let mut problems = Vec::new();
    for arrival in arrivals(&await_end(location, console)?.snapshot, plan) {
        match arrival {
            Ok(text) => console.line(&text),
            Err(text) => problems.push(text),
        }
    }
    if problems.is_empty() { Ok(()) } else { Err(failed(problems.join("\n"))) }
}

/// Carries out the job of a committed move, and waits until the cluster is idle.
pub(super) fn await_end(location: &CibLocation, console: &mut Console) -> Result<Watch, Fail> {
    let mut watch = super::watch(location)?;
    while let Some(job) = Relocation::of(&watch.snapshot.cib)? {
        watch.perform(job.next(&watch.snapshot), &mut |what| console.waiting(what))?;
        watch.update()?;
    }
    watch.until_idle(AFTERWARDS_S, &mut |what| console.waiting(what))?;
    Ok(watch)
}

/// For each resource that the plan moves, a sentence: where it has arrived, or why it has not.
pub(super) fn arrivals(snapshot: &ClusterSnapshot, plan: &Plan) -> Vec<Result<String, String>> {
    let mut all = Vec::new();
    for outcome in &plan.in_the_end {
        let Some(service) = snapshot.model.resource(&outcome.resource) else { continue };
        let is_reached = |to: &Location| {
            let is_promoted = |role| role == ResourceRole::Promoted;
            (service.instances.iter())
                .any(|it| it.node == to.node && is_promoted(it.role) == is_promoted(to.role))
        };
        let promoted = outcome.to.iter().find(|it| it.role == ResourceRole::Promoted);
        let Some(place) = promoted.or(outcome.to.first()) else { continue };
        let verb = if promoted.is_some() { "is promoted" } else { "runs" };
        match promoted.into_iter().chain(&outcome.to).find(|to| !is_reached(to)) {
            None => all.push(Ok(format!("{} {verb} on {}.", service.id, place.node))),
            Some(to) => {
                let why = snapshot.explain(service).why;
                let is_promotion = to.role == ResourceRole::Promoted;
                let what = if is_promotion { "is not promoted" } else { "has not arrived" };
                all.push(Err(format!("{} {what} on {}. {why}", service.id, to.node)));
            }
        }
    }
    all
}

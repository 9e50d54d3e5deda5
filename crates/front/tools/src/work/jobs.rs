//! `quorate jobs`: lists the jobs in the CIB and that of the node service, or cancels one.

use admin::source::CibLocation;
use base::text::escape_line;
use cli::{Command, Parsed, flag, operand};
use member::published::{Ended, Published};
use plans::comparison::Reader;
use plans::jobs::{Cancellation, Step, turns};
use plans::{ClusterSnapshot, Summary, refusal};
use status::incident::span;
use status::jobs::turn::Turn;
use status::jobs::{self, Job, JobSummary, PREFIX};
use status::model::Time;

use super::{Console, FOLLOW_LIMIT, failed};
use crate::output::{Fail, print_best_effort, print_error};

/// An action that hangs is a common reason to cancel, and the administrator must attend to it.
const LIMIT_IF_BUSY: std::time::Duration = std::time::Duration::from_secs(3);

pub fn command() -> Command {
    let cancel = cli::command("cancel", "end a job, and undo what it has begun").args([
        operand("ID", "the job (default: the only one)"),
        flag("force", ' ', "also if a node is absent or at work, or the job is unreadable"),
        super::plan_option(),
    ]);
    cli::command("jobs", "list the planned work in progress, or cancel it")
        .arg(cli::json())
        .subcommand(cancel)
}

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    super::run(command(), args, |parsed| {
        let of_nodes = location.is_local().then(admin::node_job::current).flatten();
        let stored = match super::read_cib(location) {
            Ok(cib) => jobs::summaries(&cib, Time::now()),
            Err(_) if location.is_local() && qb::access::advice().is_none() => {
                print_error("Pacemaker does not run here, so a turn, trial or move is not listed.");
                Vec::new()
            }
            Err(fail) => return Err(fail),
        };
        let all = Vec::from_iter(of_nodes.iter().cloned().chain(stored));
        if parsed.rest.is_empty() {
            let last = location.is_local().then(last_on_all_nodes).flatten();
            let result = last.as_ref().map(|it| {
                serde_json::json!({
                    "id": it.id.to_string(),
                    "title": it.title,
                    "error": it.result.as_ref().err().map(ToString::to_string),
                })
            });
            print_best_effort(&match parsed.has("json") {
                true => format!(
                    "{}\n",
                    serde_json::json!({ "items": all, "next": null, "last": result })
                ),
                false if all.is_empty() => "No jobs.\n".into(),
                false => text(&all),
            });
            if let Some(Ended { id, title, result, .. }) = last {
                let end =
                    result.map_or_else(|why| format!("has ended: {why}"), |()| "is done".into());
                Console::new(parsed)
                    .line(&format!("The last job on all nodes, {id} ({title}), {end}."));
            }
            return Ok(0);
        }
        let (job, mut console) = (select(&all, parsed)?, Console::new(parsed));
        let is_forced = parsed.has("force");
        if parsed.has("plan") {
            return show_cancel(location, job, of_nodes.as_ref() == Some(job), parsed).map(|()| 0);
        }
        if of_nodes.as_ref() == Some(job) {
            let result = member::cancel(&job.id, is_forced, &|text| console.line(text));
            console.line(&result.map_err(|error| failed(error.to_string()))?);
        } else {
            cancel(location, job, is_forced, &mut console)?;
        }
        Ok(0)
    })
}

/// Its command may have been interrupted, and so may not have shown the result.
fn last_on_all_nodes() -> Option<Ended> {
    Published::read().ok().filter(|it| it.current.is_none())?.ended.pop()
}

pub(crate) fn text(jobs: &[JobSummary]) -> String {
    let lines = jobs.iter().flat_map(|job| {
        let age = span((Time::now().ms() - job.since.ms()).max(0));
        [
            format!("Job {}: {} (started {age} ago by {})", job.id, job.title, job.owner),
            format!("  {}: {}", if job.stuck { "Stuck" } else { "Now" }, job.progress()),
        ]
    });
    lines.map(|line| format!("{}\n", escape_line(&line))).collect()
}

fn select<'a>(all: &'a [JobSummary], parsed: &Parsed) -> Result<&'a JobSummary, Fail> {
    let ids = || all.iter().map(|it| it.id.as_str());
    match (parsed.rest.get(1).map(|id| id.trim_start_matches(PREFIX)), all) {
        (Some(id), _) => (all.iter().find(|it| it.id == id))
            .ok_or_else(|| plans::Error::unknown("job", id, ids()).into()),
        (None, [only]) => Ok(only),
        (None, []) => Err(failed("there is no job to cancel")),
        (None, _) => {
            Err(Fail::usage(format!("name one of the jobs: {}", Vec::from_iter(ids()).join(", "))))
        }
    }
}

/// Prints what `cancel` would do.
fn show_cancel(
    location: &CibLocation,
    job: &JobSummary,
    is_on_all_nodes: bool,
    parsed: &Parsed,
) -> Result<(), Fail> {
    let console = Console::new(parsed);
    let change =
        format!("cancel job {} ({}), and undo its steps where possible", job.id, job.title);
    if is_on_all_nodes {
        console.section("Changes", [change]);
        return Ok(());
    }
    let snapshot = super::watch(location)?.snapshot;
    let step = undoing(&snapshot, &job.id, parsed.has("force"))?.step;
    let summary = checked(&snapshot, &step, parsed.has("force"))?;
    console.section("Changes", [change]);
    summary.iter().for_each(|it| console.summary(it));
    if let (Turn::NAME, Ok(Some(turn))) = (job.id.as_str(), Turn::of(&snapshot.cib)) {
        console.line(&turns::prospect(&snapshot, &turn.node, turn.keeps_standby));
    }
    Ok(())
}

/// What the cluster does after the step. Fails if the command must refuse that.
fn checked(
    snapshot: &ClusterSnapshot,
    step: &Step,
    is_forced: bool,
) -> Result<Option<Summary>, Fail> {
    let Step::Change(_, cib) = step else { return Ok(None) };
    let predicted = snapshot.predict(cib, &[], &admin::secrets::of(&[&snapshot.cib, cib]));
    refusal::require_none(&predicted.harms, is_forced.into())?;
    Ok(Some(predicted.summary))
}

/// Cancels a job in the CIB, and compares what the cluster does next with the plan.
fn cancel(
    location: &CibLocation,
    job: &JobSummary,
    is_forced: bool,
    console: &mut Console,
) -> Result<(), Fail> {
    let mut watch = super::watch(location)?;
    loop {
        let snapshot = &watch.snapshot;
        if !snapshot.can_decide() {
            return Err(failed(format!(
                "cannot cancel the job while the cluster waits for {}; see `quorate status`",
                snapshot.activity()
            )));
        }
        // The next node may have taken the turn meanwhile.
        let is_same =
            |it: &JobSummary| (&it.id, &it.title, &it.owner) == (&job.id, &job.title, &job.owner);
        if !jobs::summaries(&snapshot.cib, snapshot.now).iter().any(is_same) {
            return Err(failed("the job has ended by itself; nothing was changed"));
        }
        let Cancellation { step, result } = undoing(snapshot, &job.id, is_forced)?;
        let announced = checked(snapshot, &step, is_forced)?.unwrap_or_default().announced();
        let reader = Reader::begin(location, announced);
        let limit = if snapshot.idle_for.is_some() { FOLLOW_LIMIT } else { LIMIT_IF_BUSY };
        if let Step::Change(_, cib) = step
            && !watch.write(&cib)?
        {
            watch.update()?;
            continue;
        }
        result.lines().for_each(|line| console.line(line));
        let followed = console.follow(&reader, &mut watch, limit);
        return console.conclude(&reader, followed);
    }
}

/// The step that cancels a job, as far as the user's roles allow it.
fn undoing(snapshot: &ClusterSnapshot, name: &str, is_forced: bool) -> Result<Cancellation, Fail> {
    let mut cancellation = Cancellation::of(snapshot, name, is_forced)?;
    if let (Turn::NAME, Step::Change(_, cib)) = (name, &mut cancellation.step) {
        super::turn::keep_defaults_if_denied(&snapshot.cib, cib);
    }
    Ok(cancellation)
}

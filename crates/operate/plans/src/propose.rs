//! Makes a plan from operations.

use std::collections::BTreeSet;

use crate::comparison::Announced;
use crate::{Effect, Host, Op, Plan, Prediction, affected, commands, configure, refusal};
use admin::describe::{Detail, describe_change};
use admin::review::{Force, Refusal, Review};
use cib::merge;
use scheduler::whatif::Placement;
use status::model::{Time, build};
use status::problems::{Problem, texts};
use xml::Element;

use super::draft::Draft;
use crate::error::{Error, ErrorKind, Result};
use crate::jobs::trial::Limits;
use crate::service::{self, Adoption};
use crate::service_test::{Moved, Order};
use status::secrets::Secrets;

const LIFETIME_MS: i64 = 600_000;
/// What a commit needs. It contains secrets.
#[derive(Clone)]
pub struct Proposal {
    pub plan: Plan,
    pub ops: Vec<Op>,
    pub force: Force,
    /// The configuration and the jobs, before and after the plan.
    pub read: Element,
    pub wanted: Element,
    pub effects: Vec<Effect>,
    /// The services that run or are promoted now, but not after the plan.
    pub stopped: Vec<String>,
    pub announced: Announced,
    /// Where the resources are expected to end.
    pub placement: Placement,
    /// The resources that change or on which the cluster acts, with their groups and clones.
    pub affected: BTreeSet<String>,
    /// Set it to put the change on [trial](crate::jobs::trial) when it is committed.
    pub trial: Option<Limits>,
    /// Set if the nodes were asked about a service. The change is then always on trial.
    pub adoption: Option<Adoption>,
    /// Set if the plan begins or cancels a failover test, and then does nothing else.
    pub test: Option<Order>,
}

impl Proposal {
    pub fn changes_configuration(&self) -> bool {
        !cib::diff::same(&self.read, &self.wanted)
    }
}

/// Merges the caller's change, from `read` to `wanted`, into the unfiltered CIB `real`. Checks the
/// caller's ACLs.
pub(crate) fn merge_into(
    real: &Element,
    (read, wanted): (&Element, &Element),
    host: &dyn Host,
    secrets: &Secrets,
) -> Result<Element> {
    let mut merged = merge::merge(read, wanted, real).map_err(|conflicts| {
        let visible = host.readable(real).unwrap_or_default();
        // A conflict with a hidden element must not reveal that element.
        match merge::merge(read, wanted, &visible) {
            Err(_) if host.restricted(real).is_none() => {
                configure::conflict(ErrorKind::Conflict, &conflicts, secrets)
            }
            Err(visible) => configure::conflict(ErrorKind::Conflict, &visible, secrets),
            Ok(_) => Error::denied(),
        }
    })?;
    if !cib::jobs::merge(read, wanted, &mut merged) {
        return Err(Error::new(ErrorKind::Busy, admin::change::CommitError::OtherJob.to_string()));
    }
    if host.may_change(real, &merged) { Ok(merged) } else { Err(Error::denied()) }
}

/// Refuses an invalid value or the loss of fencing, unless it is forced. Returns the warnings.
pub(crate) fn review(
    host: &dyn Host,
    (real, merged): (&Element, &Element),
    force: Force,
    secrets: &Secrets,
) -> Result<Vec<Problem>> {
    let review = Review::of(real, merged, host.voters().map(|it| it.votes)).permit(force).map_err(
        |Refusal(reasons)| {
            // The reasons may name objects that ACLs hide.
            let reads_all = host
                .readable(real)
                .is_ok_and(|read| read.child("configuration") == real.child("configuration"));
            let reasons = match reads_all {
                true => reasons.iter().map(|reason| secrets.redact(reason)).collect(),
                false => vec!["The change has an invalid value, or breaks fencing.".to_owned()],
            };
            let mut error = configure::refused("/do", reasons)
                .with_help("Correct the change. An administrator can also force it.");
            error.more.needs_force = true;
            error
        },
    )?;
    Ok(review.concerns().cloned().collect())
}

/// The resources that [stop](crate::jobs::stops) before the change.
pub(crate) fn stops_before(
    host: &dyn Host,
    (real, merged): (&Element, &Element),
    ops: &[Op],
    effects: &[Effect],
) -> Result<Vec<String>> {
    let stops = match host.is_live() {
        true => crate::jobs::stops::needed(real, merged, host.now())?,
        false => Vec::new(),
    };
    match stops.first() {
        // They would begin before the change.
        Some(id) if !effects.is_empty() || ops.iter().any(Op::is_job) => {
            let detail = format!(
                "The change must stop {id} first, so its plan cannot also clean up, restart, \
                 relocate, drain or fence."
            );
            Err(Error::new(ErrorKind::Refused, detail).with_help("Make two plans."))
        }
        _ => Ok(stops),
    }
}

/// Makes a plan, without an id. Errors locate their cause with the JSON pointer `/do/INDEX/FIELD`.
///
/// # Errors
/// An operation is invalid, refused or not allowed, or the plan was cancelled.
pub fn propose(
    host: &dyn Host,
    real: &Element,
    ops: Vec<Op>,
    force: Force,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<Proposal> {
    let is_test = |op: &Op| matches!(op, Op::Test { .. } | Op::Cancel { .. });
    if let Some(index) = ops.iter().position(is_test).filter(|_| ops.len() > 1) {
        let detail = "`test` and `cancel` must be the only operation of their plan.";
        return Err(Error::invalid(format!("/do/{index}"), detail));
    }
    let (read, secrets) = (host.readable(real)?, host.secrets(&[real]));
    let (effects, warnings, goals, adoption) = Default::default();
    let mut draft = Draft {
        host,
        secrets: &secrets,
        real,
        cib: read.clone(),
        force,
        effects,
        warnings,
        goals,
        adoption,
        test: None,
        plan_move: |host, cib, op| {
            let Proposal { plan, placement, stopped, .. } =
                propose(host, cib, vec![op], Force::No, &|| false)?;
            Ok(Moved { plan, placement, stopped })
        },
    };
    for (index, op) in ops.iter().enumerate() {
        if is_cancelled() {
            return Err(Error::new(ErrorKind::Busy, "The client has disconnected."));
        }
        draft.apply(op, &format!("/do/{index}"))?;
    }
    let Draft { cib: mut wanted, effects, mut warnings, goals, adoption, test, .. } = draft;
    let (mut found, mut stops) = (Vec::new(), Vec::new());
    configure::keep_tokens(&read, &mut wanted);
    let secrets = host.secrets(&[real, &wanted]);
    let changes = match &ops[..] {
        [Op::Service { name, .. }] if service::group_of(&read, name).is_none() => {
            service::describe(&wanted, name, &secrets)
        }
        _ => describe_change(&read, &wanted, &secrets, Detail::Whole),
    };
    if changes.is_empty() && merge::patch(&read, &wanted).is_none() {
        wanted = read.clone();
    } else {
        let merged = merge_into(real, (&read, &wanted), host, &secrets)?;
        let mut added = review(host, (real, &merged), force, &secrets)?;
        stops = stops_before(host, (real, &merged), &ops, &effects)?;
        // A resource that stops first may be renamed.
        let stopped = (!stops.is_empty()).then(|| status::secrets::without_status(real));
        added.extend(configure::verify(
            stopped.as_ref().unwrap_or(real),
            &merged,
            &ops,
            force,
            &secrets,
        )?);
        // The checks cover the whole configuration, so their warnings may name objects that ACLs
        // hide. Only a caller who can read everything gets them.
        if read.child("configuration") == real.child("configuration") {
            found = added;
        }
    }
    let input = build::input(&read, host.now().s());
    let Prediction { objects, forecast, summary, harms, unmet, warnings: more } = Prediction::new(
        &stops,
        (&read, &wanted),
        &[&ops[..], &goals].concat(),
        &effects,
        (input, host.voters()),
        &secrets,
    );
    adoption
        .iter()
        .try_for_each(|it| it.require_start(&summary.not_running, &forecast.end.state))?;
    refusal::require_none(&harms, force)?;
    warnings.extend(harms.iter().map(forecast::harm::Harm::reason));
    let announced = summary.announced().with_stops(adoption.iter().flat_map(Adoption::copies));
    let affected = affected::resources((&read, &wanted), &forecast.end, None);
    if ops.iter().any(|op| matches!(op, Op::Apply { .. })) {
        found.extend(crate::warnings::untested(&forecast.end.state, &objects));
    }
    found.extend(more);
    let is_restart = ops.iter().any(|op| matches!(op, Op::Restart { .. }));
    let needs_ready =
        is_restart || ops.iter().any(|op| matches!(op, Op::Relocate { .. } | Op::Drain { .. }));
    let restarted = summary.in_the_end.iter().filter(|it| is_restart && it.what == "restarts");
    let restarted = Vec::from_iter(restarted.map(|it| it.resource.as_str()));
    let readiness = host.readiness(needs_ready);
    let arrivals =
        crate::arrivals::check(readiness, (real, &wanted), &forecast.placement, &restarted);
    if needs_ready && force == Force::No {
        crate::arrivals::require_ready(&arrivals)?;
    }
    found.extend(arrivals);
    let all = [texts(&unmet), warnings, texts(&found)]
        .concat()
        .into_iter()
        .map(|text| secrets.redact(&text));
    let mut listed = std::collections::HashSet::new();
    let warnings = all.filter(|text| listed.insert(text.clone())).collect();
    let problems = unmet.iter().chain(&found).map(|it| build::problem(it, &secrets));
    let problems = problems.filter(|it| listed.remove(&it.text)).collect();
    let mut plan = Plan {
        id: String::new(),
        by: host.author(),
        on_version: build::version(real),
        ends_at: Time::from_ms(host.now().ms() + LIFETIME_MS),
        undoable: !changes.is_empty() && !ops.iter().any(Op::is_job),
        changes,
        objects,
        steps: summary.steps,
        in_the_end: summary.in_the_end,
        not_running: summary.not_running,
        away_s: summary.away_s,
        unmet: texts(&unmet),
        warnings,
        problems,
        commands: ops.iter().map(|op| commands::command(op, &read, &secrets)).collect(),
    };
    let test = test.map(|it| it.fill(&mut plan, &secrets));
    // The start of a service includes its check, so a monitor would add nothing.
    let trial = adoption.is_some().then(|| {
        let extra_s = ops.iter().map(|it| service::Parts::of_operation(it).extra_time_s()).max();
        let timeout_s = Limits::default().timeout_s.saturating_add(extra_s.unwrap_or(0));
        Limits { covers_monitors: false, timeout_s, ..Limits::default() }
    });
    let mut read = read;
    [&mut read, &mut wanted].into_iter().for_each(cib::jobs::drop_other_status);
    Ok(Proposal {
        plan,
        ops,
        force,
        read,
        wanted,
        effects,
        stopped: forecast.stopped(),
        announced,
        placement: forecast.placement,
        affected,
        trial,
        adoption,
        test,
    })
}

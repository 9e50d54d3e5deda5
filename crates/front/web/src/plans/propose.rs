//! Makes a plan from operations.

use admin::review::{Force, Refusal, Review};
use cib::merge;
use ring::rand::SystemRandom;
use xml::Element;

use super::draft::Draft;
use super::{access, commands, configure, simulate};
use crate::auth::Caller;
use crate::error::{Error, ErrorKind, Result};
use crate::model::{Op, Plan, Time, build};
use crate::services::changes;
use crate::state::{AppState, Cancelled, Proposal};
use status::secrets::{Secrets, without_status};

const LIFETIME_MS: i64 = 600_000;
const ID_DIGITS: usize = 16;

pub(super) fn is_id(text: &str) -> bool {
    text.len() == ID_DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn new_id() -> Result<String> {
    let failed = |_| Error::new(ErrorKind::Internal, "The kernel gives no random numbers.");
    let bytes = ring::rand::generate(&SystemRandom::new()).map_err(failed)?.expose();
    Ok(format!("{:0ID_DIGITS$x}", u64::from_le_bytes(bytes)))
}

/// The secrets of two versions of the configuration.
pub(super) fn secrets_of(state: &AppState, old: &Element, new: &Element) -> Secrets {
    state.catalog().secrets(&[old, new])
}

/// Merges the caller's change, from `read` to `wanted`, into the unfiltered CIB `real`. Checks the
/// caller's ACLs.
pub(super) fn merge_into(
    real: &Element,
    (read, wanted): (&Element, &Element),
    caller: &Caller,
    secrets: &Secrets,
) -> Result<Element> {
    let merged = merge::merge(read, wanted, real).map_err(|conflicts| {
        let visible = caller.readable(real).unwrap_or_default();
        // A conflict with a hidden element must not reveal that element.
        match merge::merge(read, wanted, &visible) {
            Err(_) if caller.restricted(real).is_none() => {
                configure::conflict(ErrorKind::Conflict, &conflicts, secrets)
            }
            Err(visible) => configure::conflict(ErrorKind::Conflict, &visible, secrets),
            Ok(_) => access::denied(),
        }
    })?;
    if access::may_change(caller, real, &merged) { Ok(merged) } else { Err(access::denied()) }
}

/// Refuses an invalid value or the loss of fencing, unless it is forced. Returns the warnings.
pub(super) fn review(
    state: &AppState,
    caller: &Caller,
    (real, merged): (&Element, &Element),
    force: Force,
    secrets: &Secrets,
) -> Result<Vec<String>> {
    let votes = state.snapshot().readings.observed.votes;
    let review = Review::of(real, merged, votes).permit(force).map_err(|Refusal(reasons)| {
        // The reasons may name objects that ACLs hide.
        let reads_all = caller
            .readable(real)
            .is_some_and(|read| read.child("configuration") == real.child("configuration"));
        let reasons = match reads_all {
            true => reasons.iter().map(|reason| secrets.redact(reason)).collect(),
            false => vec!["The change has an invalid value, or breaks fencing.".to_owned()],
        };
        let mut error = configure::refused("/do", reasons)
            .with_help("Correct the change. An administrator can also force it.");
        error.more.needs_force = true;
        error
    })?;
    Ok([review.refusals, review.warnings].concat())
}

/// Makes a plan and stores it.
pub(super) fn propose(
    state: &AppState,
    caller: &Caller,
    ops: Vec<Op>,
    force: Force,
    cancelled: &Cancelled,
) -> Result<Plan> {
    access::require_live(state)?;
    let real = access::current(state)?;
    let read = access::readable(caller, &real)?;
    let secrets = secrets_of(state, &real, &real);
    let (effects, warnings) = Default::default();
    let mut draft = Draft {
        state,
        caller,
        secrets: &secrets,
        real: &real,
        cib: read.clone(),
        effects,
        warnings,
    };
    for (index, op) in ops.iter().enumerate() {
        if cancelled.is_set() {
            return Err(Error::new(ErrorKind::Busy, "The client has disconnected."));
        }
        draft.apply(op, &format!("/do/{index}"))?;
    }
    let Draft { cib: mut wanted, effects, mut warnings, .. } = draft;
    configure::keep_tokens(&read, &mut wanted);
    let secrets = secrets_of(state, &real, &wanted);
    let changes = admin::describe::describe_change(&read, &wanted, &secrets);
    if changes.is_empty() && merge::patch(&read, &wanted).is_none() {
        wanted = read.clone();
    } else {
        let merged = merge_into(&real, (&read, &wanted), caller, &secrets)?;
        let mut added = review(state, caller, (&real, &merged), force, &secrets)?;
        added.extend(configure::verify(&real, &merged, &ops, &secrets)?);
        // The checks cover the whole configuration, so their warnings may name objects that ACLs
        // hide. Only a caller who can read everything gets them.
        if read.child("configuration") == real.child("configuration") {
            warnings.extend(added);
        }
    }
    let objects = changes::changed_objects(&read, &wanted);
    let (forecast, placement) = simulate::forecast(&read, &wanted, &effects, &objects, &secrets);
    if !forecast.stable {
        warnings.push(
            "The cluster would not become idle after this change: a transition cannot be \
             completed, or the transitions never end."
                .to_owned(),
        );
    }
    let plan = Plan {
        id: new_id()?,
        by: changes::author(caller),
        on_version: build::version(&real),
        ends_at: Time::from_ms(Time::now().ms() + LIFETIME_MS),
        undoable: !changes.is_empty(),
        changes,
        objects,
        steps: forecast.steps,
        in_the_end: forecast.in_the_end,
        not_running: forecast.not_running,
        away_s: forecast.away_s,
        warnings: warnings.iter().map(|text| secrets.redact(text)).collect(),
        commands: ops.iter().map(|op| commands::command(op, &secrets)).collect(),
    };
    let (read, wanted) = (without_status(&read), without_status(&wanted));
    let proposal = Proposal { plan: plan.clone(), ops, force, read, wanted, effects, placement };
    state.plans().add(caller, proposal);
    Ok(plan)
}

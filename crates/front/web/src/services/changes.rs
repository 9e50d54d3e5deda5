//! The recorded changes of the configuration.

use std::ops::ControlFlow::{Break, Continue};
use std::sync::Arc;
use std::time::Duration;

use admin::describe::{Detail, describe_change};
use cib::journal::{Journal, Step};
use cib::store::Store;
use programs::wait;
use xml::Element;

use crate::auth::{Caller, CallerKind};
use crate::error::{Error, ErrorKind, Result};
use crate::model::{Change, ChangeNumber, Time};
use crate::state::AppState;

/// The CIB manager writes the journal up to three seconds after a change.
const JOURNAL_TIMEOUT: Duration = Duration::from_secs(6);
const CHANGES_MAX: usize = 200;

/// The client name that is recorded with changes.
pub(crate) const TOOL: &str = "web";
const TOKEN_PREFIX: &str = "token:";

/// The name under which a caller's changes appear.
pub fn author(caller: &Caller) -> String {
    match caller.kind {
        CallerKind::User => caller.name.clone(),
        CallerKind::Token => format!("{TOKEN_PREFIX}{}", caller.name),
    }
}

/// The client name for a caller's changes. A token's name is recorded here, as `web/token:NAME`. It
/// cannot be passed as the user, because the CIB manager selects ACLs by that name.
pub(crate) fn client_name(caller: &Caller) -> String {
    match caller.kind {
        CallerKind::User => TOOL.to_owned(),
        CallerKind::Token => format!("{TOOL}/{}", author(caller)),
    }
}

/// Selects changes. Empty lists select all.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    pub by: Vec<String>,
    pub objects: Vec<String>,
    /// Only changes older than this one.
    pub before: Option<ChangeNumber>,
    pub number: Option<ChangeNumber>,
    /// The default and the maximum are 200.
    pub limit: Option<usize>,
}

/// The selected changes among the last 200, newest first.
pub async fn list(state: &AppState, caller: &Caller, wanted: Selection) -> Result<Vec<Change>> {
    let caller = caller.clone();
    let work = move |state: &AppState, _: &_| {
        let Some((journal, now)) = journal(state, || Ok(state.snapshot().readings.cib.clone()))?
        else {
            return Ok(Vec::new());
        };
        let any = |wanted: &[String], found: &[String]| {
            wanted.is_empty() || found.iter().any(|it| wanted.contains(it))
        };
        let steps = journal.walk(&now).into_iter().flatten().take(CHANGES_MAX);
        let changes = steps
            .filter(|step| wanted.before.is_none_or(|before| step.change.version < before.0))
            .filter(|step| wanted.number.is_none_or(|number| step.change.version == number.0))
            .filter_map(|step| describe(state, &caller, &now, step))
            .filter(|change| any(&wanted.by, std::slice::from_ref(&change.by)))
            .filter(|change| any(&wanted.objects, &change.objects));
        Ok(changes.take(wanted.limit.unwrap_or(CHANGES_MAX)).collect())
    };
    state.compute(work).await
}

pub async fn get(state: &AppState, caller: &Caller, number: ChangeNumber) -> Result<Change> {
    let wanted = Selection { number: Some(number), limit: Some(1), ..Selection::default() };
    let found = list(state, caller, wanted).await?.pop();
    found.ok_or_else(|| Error::unknown("change", &number.to_string(), []))
}

/// Waits until the change journal has caught up with the CIB that `current` returns, and returns
/// both. `None` if either does not exist.
pub(crate) fn journal(
    state: &AppState,
    mut current: impl FnMut() -> Result<Option<Arc<Element>>>,
) -> Result<Option<(Journal, Arc<Element>)>> {
    let store = Store::new(&state.backend().store, None);
    let mut read = || Ok(store.journal().zip(current()?));
    let waited = wait::until(JOURNAL_TIMEOUT, Duration::from_millis(100), || match read() {
        Ok(Some((journal, now))) if !journal.ends_with_change_of(&now) => Continue((journal, now)),
        result => Break(result),
    });
    waited.unwrap_or_else(|(journal, now)| {
        // Not every update is journaled, so after the timeout a matching epoch is enough.
        if journal.covers_epoch_of(&now) {
            return Ok(Some((journal, now)));
        }
        let detail = "The change journal has not caught up with the configuration.";
        Err(Error::new(ErrorKind::Busy, detail))
    })
}

/// `None` if the caller may see no part of the change.
fn describe(state: &AppState, caller: &Caller, now: &Element, step: Step<'_>) -> Option<Change> {
    let Step { change, mut before, mut after } = step;
    let secrets = state.catalog().secrets(&[&before, &after]);
    let restricted = caller.restricted(now);
    if let Some(account) = restricted {
        // The current ACLs apply, not those at the time of the change.
        let acls = now.at(&["configuration", "acls"])?;
        for cib in [&mut before, &mut after] {
            cib.child_or_new("configuration").child_or_new("acls").clone_from(acls);
            let readable = cib::acl::readable(cib, &account.name, &account.groups);
            *cib = readable.unwrap_or_else(|| Element::new("cib"));
        }
    }
    let mut changes = describe_change(&before, &after, &secrets, Detail::Name);
    if restricted.is_none() && !change.note.is_empty() {
        changes.push(change.note.clone());
    }
    if restricted.is_some() && changes.is_empty() {
        return None;
    }
    let (with, by) = match change.client.split_once('/') {
        Some((TOOL, token)) if token.starts_with(TOKEN_PREFIX) => (TOOL, token),
        _ => (change.client.as_str(), change.user.as_str()),
    };
    let number = ChangeNumber(change.version);
    Some(Change {
        number,
        by: by.to_owned(),
        on: change.origin.clone(),
        with: with.to_owned(),
        at: status::clock::from_ctime(&change.written).map(Time::from_s),
        manual: admin::undo::is_manual(&change.client),
        undoes: state.plans().change_reverted_by(number),
        objects: plans::changed_objects(&before, &after),
        changes,
    })
}

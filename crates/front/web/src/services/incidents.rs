//! The incidents, as a caller may see them.

use events::Filter;
use status::{View, incident};

use super::timeline::{self, Timeline};
use crate::auth::Caller;
use crate::error::{Error, Result};
use crate::model::{Incident, Time};
use crate::state::AppState;

/// All events, and their incidents, oldest first.
pub async fn with_events(state: &AppState, caller: &Caller) -> Result<(Timeline, Vec<Incident>)> {
    let timeline = timeline::list(state, caller, Filter::default()).await?;
    let visible = state.visible(caller).await?;
    let work = move |state: &AppState, _: &_| {
        let mut all = incident::all(&timeline.events);
        let cib = visible.cib.filter(|_| state.snapshot().readings.is_running());
        if let (Some(last), Some(cib)) = (all.last_mut(), cib) {
            let view = View::new(visible.secrets.mask_for_scheduler(&cib), Time::now().s(), None);
            last.still_wrong = Some(incident::still_wrong(last, &view));
        }
        Ok((timeline, all))
    };
    state.compute(work).await
}

/// The incidents that ended at or after `since`, newest first.
pub async fn list(state: &AppState, caller: &Caller, since: Option<Time>) -> Result<Vec<Incident>> {
    let recent = |incident: &Incident| since.is_none_or(|since| incident.until >= since);
    Ok(with_events(state, caller).await?.1.into_iter().rev().filter(recent).collect())
}

pub async fn get(state: &AppState, caller: &Caller, id: &str) -> Result<Incident> {
    let found = list(state, caller, None).await?.into_iter().find(|it| it.id == id);
    found.ok_or_else(|| Error::unknown("incident", id, []))
}

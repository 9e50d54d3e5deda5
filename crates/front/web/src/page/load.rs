//! Gathers what a view shows from the services, and renders it.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use ::plans::jobs::failover_test::FailoverTest;
use ::plans::service::Parts;
use admin::leftovers;
use cib::store::Store;
use events::{At, Event, EventData, Filter};
use status::jobs::Job;
use tokio::sync::watch;

use super::address::Address;
use super::layout::{Tab, View};
use super::widgets::Context;
use super::{changes, find, node, now, resource, timeline};
use crate::auth::{Account, Caller};
use crate::error::{Error, ErrorKind, Result};
use crate::model::{Change, ChangeNumber, NodeState, Time};
use crate::plans;
use crate::services::insight::{self, Explained};
use crate::services::{self, configuration};
use crate::snapshot::Visible;
use crate::state::{AppState, blocking};

/// How long a view waits for the recent changes, which it can omit.
const RECENT_TIMEOUT: Duration = Duration::from_millis(50);
const LATEST_EVENTS: usize = 6;

type Changes = Result<Arc<Vec<Change>>>;

/// Caches the latest changes by configuration version and ACL account. They are read in the
/// background, because the change journal is written seconds after a change, and the headline must
/// not wait for it.
#[derive(Default)]
pub struct RecentChanges(Mutex<Vec<Reading>>);

/// One read of the change journal. `result` holds `None` until it has finished.
struct Reading {
    version: Option<String>,
    account: Option<Account>,
    result: watch::Receiver<Option<Changes>>,
}

/// Renders views for one caller.
pub struct Loader<'a> {
    pub state: &'a AppState,
    pub recent: &'a RecentChanges,
    pub caller: &'a Caller,
    pub visible: &'a Visible,
    pub port: u16,
}

/// A view, and whether it may change without a new snapshot or event.
pub struct Loaded {
    pub view: View,
    pub is_provisional: bool,
}

impl Loader<'_> {
    fn context(&self) -> Context<'_> {
        Context {
            model: &self.visible.model,
            role: self.caller.role,
            now: Time::now(),
            is_denied: false,
        }
    }

    pub async fn load(&self, address: &Address) -> Result<Loaded> {
        let (state, caller, context) = (self.state, self.caller, self.context());
        let view = match address {
            Address::Now(open) => return self.now(open).await,
            Address::Resource(id) => return self.resource(id).await,
            Address::Result(plan) => return self.result(plan).await,
            Address::Node(name) => self.node(name).await?,
            Address::Find(search) => {
                let (changes, is_provisional) = self.recent_if_ready(true).await;
                return Ok(Loaded { view: find::view(context, search, &changes), is_provisional });
            }
            Address::Changes { before: None } => changes::list(context, &self.recent().await?),
            Address::Changes { before } => {
                changes::list(context, &list_changes(state, caller, *before).await?)
            }
            Address::Change(number) => {
                let change = services::changes::get(state, caller, *number).await?;
                let events = match change.at {
                    Some(at) => self.events_between(at, Some(at.ms() + 60_000)).await?,
                    None => Vec::new(),
                };
                changes::one(context, &change, &events)
            }
            Address::Timeline { incident } => {
                let (events, all) = services::incidents::with_events(state, caller).await?;
                let id = incident.as_deref();
                let unknown = || Error::unknown("incident", id.unwrap_or_default(), []);
                timeline::incident(context, &events, &all, id).ok_or_else(unknown)?
            }
            Address::Events(selection) => {
                let nodes = selection.node.iter().cloned().collect();
                let resources = self.with_members(selection.resource.as_deref());
                let filter = Filter { nodes, resources, ..Filter::default() };
                let found = services::timeline::list(state, caller, filter).await?;
                timeline::list(context, &found, selection)
            }
            Address::Frame => View::frame(context, Tab::Changes),
        };
        Ok(Loaded { view, is_provisional: false })
    }

    /// A resource and everything that it contains.
    fn with_members(&self, id: Option<&str>) -> Vec<String> {
        let mut ids: Vec<String> = id.map(str::to_owned).into_iter().collect();
        for resource in &self.visible.model.resources {
            if resource.parent.as_ref().is_some_and(|parent| ids.contains(parent)) {
                ids.push(resource.id.clone());
            }
        }
        ids
    }

    async fn now(&self, open: &BTreeSet<String>) -> Result<Loaded> {
        let has_failure = self.visible.model.resources.iter().any(|it| !it.failures.is_empty());
        let (changes, is_provisional) = self.recent_if_ready(has_failure).await;
        let journal = self.state.backend().journal.clone();
        // The overview is needed most when something is broken, so errors of the journal of events
        // are ignored. More events are read than shown, because some are filtered out.
        let tail =
            blocking(move || Ok(journal.tail(10 * LATEST_EVENTS).unwrap_or_default())).await?;
        let events = self.shown(tail.into_iter().rev().map(|record| record.event));
        let events: Vec<Event> = events.take(LATEST_EVENTS).collect();
        let survival = self.state.snapshot().readings.survival.clone();
        let survives_any_node =
            survival.is_some_and(|it| it.survived.len() > 1 && it.not_survived.is_empty());
        let (cib, store) =
            (self.visible.cib.clone(), Store::new(&self.state.backend().store, None));
        let list = move || cib.map(|cib| leftovers::list(&cib, || store.journal()));
        let moves = blocking(move || Ok(list().unwrap_or_default())).await?;
        let extras = now::Extras {
            changes: &changes,
            events: &events,
            survives_any_node,
            moves: &moves,
            port: self.port,
        };
        Ok(Loaded { view: now::view(self.context(), open, &extras), is_provisional })
    }

    async fn resource(&self, id: &str) -> Result<Loaded> {
        let (state, caller, model) = (self.state, self.caller, &self.visible.model);
        let unknown = || Error::unknown("resource", id, model.resource_ids());
        let found = model.resource(id).ok_or_else(unknown)?;
        let subject = format!("resource:{id}");
        let explained = insight::explain(state, caller, &subject, None, None).await;
        let report = explained.and_then(|it| match it.report {
            Explained::Resource(report) => Ok(report),
            _ => Err(unknown()),
        });
        let operations = configuration::operations(state, caller, id).await?;
        let (changes, is_provisional) = self.recent_if_ready(!found.failures.is_empty()).await;
        let cib = self.visible.cib.as_deref();
        let constraints = cib.and_then(|cib| cib.at(&["configuration", "constraints"]));
        let real = state.snapshot().readings.cib.clone();
        let is_restricted = real.as_ref().is_some_and(|it| caller.restricted(it).is_some());
        let test = cib.and_then(|cib| FailoverTest::of(cib).ok()?);
        let extras = resource::Extras {
            report,
            operations: &operations,
            constraints,
            changes: &changes,
            is_restricted,
            test_step: test.filter(|it| it.resource == id).map(|it| it.summary()),
            parts: cib.and_then(|cib| Parts::of(cib, id)).unwrap_or_default(),
        };
        let is_denied = real
            .is_some_and(|real| !::plans::may_operate(&plans::Request(state, caller), &real, id));
        Ok(Loaded {
            view: resource::view(Context { is_denied, ..self.context() }, found, &extras),
            is_provisional,
        })
    }

    async fn node(&self, name: &str) -> Result<View> {
        let model = &self.visible.model;
        let unknown = || Error::unknown("node", name, model.node_names());
        let found = model.node(name).ok_or_else(unknown)?;
        // The nodes whose failure is simulated. A lost node has failed already, so its list is
        // empty. `None` skips the simulation.
        let node_fail = match found.state {
            _ if !model.status.live => None,
            NodeState::Online => Some(vec![name.to_owned()]),
            NodeState::Lost => Some(Vec::new()),
            _ => None,
        };
        let mut forecast = None;
        if let Some(node_fail) = node_fail {
            let events = insight::Events { node_fail, ..insight::Events::default() };
            let simulated = insight::whatif(self.state, self.caller, events).await;
            forecast = Some(simulated.map(|it| it.forecast));
        }
        Ok(node::view(self.context(), found, forecast.as_ref()))
    }

    async fn result(&self, id: &str) -> Result<Loaded> {
        let (plan, commit) =
            (plans::get(self.state, self.caller, id), plans::result(self.state, self.caller, id));
        let (Ok(plan), Ok(Some(commit))) = (plan, commit) else {
            let error = Error::new(ErrorKind::Unknown, "The result of this plan is not available.");
            return Err(error.with_help(
                "A plan and its result are kept for 10 minutes. The page Changes lists the \
                 committed changes.",
            ));
        };
        let end = commit.took_s.map(|took| commit.at.ms() + (took * 1000.0) as i64 + 1000);
        let events = self.events_between(commit.at, end).await?;
        let view = changes::result(self.context(), &plan, &commit, &events);
        Ok(Loaded { view, is_provisional: !commit.at_rest })
    }

    /// The events in this node's journal. Reading them contacts no daemon.
    async fn events_between(&self, since: Time, until_ms: Option<i64>) -> Result<Vec<Event>> {
        let filter =
            Filter { since: Some(At(since.ms())), until: until_ms.map(At), ..Filter::default() };
        let journal = self.state.backend().journal.clone();
        let events = blocking(move || Ok(journal.read(&filter).unwrap_or_default())).await?;
        Ok(self.shown(events.into_iter()).collect())
    }

    /// The events that the caller may see, without problem events, which duplicate others.
    fn shown(&self, events: impl Iterator<Item = Event>) -> impl Iterator<Item = Event> {
        events
            .filter(|it| {
                !matches!(it.data, EventData::Problem { .. } | EventData::ProblemOver { .. })
            })
            .filter_map(|event| services::timeline::shown(event, self.visible))
    }

    /// The latest changes, or an empty list if they are not needed or not read within
    /// [`RECENT_TIMEOUT`]. The flag is true after that timeout.
    async fn recent_if_ready(&self, are_needed: bool) -> (Arc<Vec<Change>>, bool) {
        if !are_needed {
            return (Arc::default(), false);
        }
        match tokio::time::timeout(RECENT_TIMEOUT, self.recent()).await {
            Ok(changes) => (changes.unwrap_or_default(), false),
            Err(_) => (Arc::default(), true),
        }
    }

    async fn recent(&self) -> Changes {
        let mut result = self.start_reading();
        let done = result.wait_for(Option::is_some).await.ok().and_then(|done| done.clone());
        done.unwrap_or_else(|| Err(Error::new(ErrorKind::Internal, "Cannot read the changes.")))
    }

    fn start_reading(&self) -> watch::Receiver<Option<Changes>> {
        let snapshot = self.state.snapshot();
        let version = snapshot.model.status.version.clone();
        let cib = snapshot.readings.cib.as_deref();
        let account = cib.and_then(|cib| self.caller.restricted(cib)).cloned();
        let mut readings = self.recent.0.lock().unwrap_or_else(PoisonError::into_inner);
        readings.retain(|it| it.version == version && !matches!(*it.result.borrow(), Some(Err(_))));
        if let Some(known) = readings.iter().find(|it| it.account == account) {
            return known.result.clone();
        }
        let (sender, result) = watch::channel(None);
        let (state, caller) = (self.state.clone(), self.caller.clone());
        tokio::spawn(async move {
            sender.send_replace(Some(list_changes(&state, &caller, None).await.map(Arc::new)));
        });
        readings.push(Reading { version, account, result: result.clone() });
        result
    }
}

async fn list_changes(
    state: &AppState,
    caller: &Caller,
    before: Option<ChangeNumber>,
) -> Result<Vec<Change>> {
    let limit = Some(changes::PAGE_SIZE);
    let wanted = services::changes::Selection { before, limit, ..Default::default() };
    services::changes::list(state, caller, wanted).await
}

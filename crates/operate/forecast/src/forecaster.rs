//! Makes a [`Forecast`] from a state of the cluster, and events or a changed CIB.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ecow::EcoString;
use scheduler::options::NoQuorum;
use scheduler::services::Exempt;
use scheduler::text::base_id;
use scheduler::unready::{self, Unready};
use scheduler::whatif::{
    self, Change, EventError, Events, Placement, SettleOptions, Settled, Unfenceable,
};
use scheduler::{ClusterState, Input};
use status::coverage::{Coverage, Known, coverage};
use status::model::ReadyState;
use status::readiness::Readiness;
use status::readings::Readings;
use status::{View, problems};
use xml::Element;

use crate::Voters;

/// What is known besides the CIB.
#[derive(Clone, Debug, Default)]
pub struct Facts {
    /// `None` if the engine cannot be asked. Each cluster node then has one vote.
    pub voters: Option<Voters>,
    /// A start fails on a node that is not ready. Without reports, every start succeeds.
    pub readiness: Arc<Readiness>,
}

impl Facts {
    /// What the daemons of this node have reported.
    pub fn of_readings(readings: &Readings) -> Facts {
        Facts { voters: Voters::of_readings(readings), readiness: readings.readiness.clone() }
    }

    /// For a plan, which shows what the cluster tries first.
    pub fn of_voters(voters: Option<Voters>) -> Facts {
        Facts { voters, ..Facts::default() }
    }
}

/// A service that must keep running, and is stopped or no longer promoted.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Loss {
    pub resource: EcoString,
    /// Where it ran.
    pub was: Vec<EcoString>,
    /// Why it does not run.
    pub why: String,
    /// It still runs, but no instance is promoted.
    pub demoted: bool,
}

/// What the cluster will have done when it is idle again.
pub struct Forecast {
    /// A description of each event.
    pub events: Vec<String>,
    /// Whether the partition has quorum at the end.
    pub quorate: bool,
    pub loses_quorum: bool,
    /// The nodes that their watchdog resets, because they have no quorum.
    pub reset: Vec<EcoString>,
    /// How the placement of resources changes.
    pub changes: Vec<Change>,
    pub lost: Vec<Loss>,
    /// The resources that stop without being lost: they are expendable, or belong to one node.
    pub given_up: Vec<EcoString>,
    /// The services that a changed configuration stops, demotes or deletes on purpose.
    pub disabled: Vec<EcoString>,
    /// Each resource that may still be active on a leaving node, with that node.
    pub left_behind: Vec<(EcoString, EcoString)>,
    /// Sentences on the nodes that are not known to be ready for a resource that moves.
    pub readiness: Vec<String>,
    /// Where the resources run at the end.
    pub placement: Placement,
    /// The simulated transitions and the final state.
    pub end: Settled,
}

impl Forecast {
    /// What the cluster does without any event, if only its CIB is known.
    pub fn of(cib: &Arc<Element>, input: Input) -> Forecast {
        let state = scheduler::status(cib, input);
        Forecaster::new(&state, input, &Facts::default()).after_change(cib)
    }

    /// The services that stop or lose their promoted instance, on purpose or not.
    pub fn stopped(&self) -> Vec<String> {
        let all = self.lost.iter().map(|it| &it.resource).chain(&self.disabled);
        BTreeSet::from_iter(all.map(ToString::to_string)).into_iter().collect()
    }

    /// The cluster does not stop an unmanaged resource, which may also be active after a failure.
    fn find_left_behind(&mut self, leaving: &[String]) {
        let (state, leaves) =
            (&self.end.state, |node: &EcoString| leaving.iter().any(|it| node == it));
        let active = self.placement.0.iter().flat_map(|(id, places)| {
            places.iter().filter(|at| leaves(&at.0)).map(|at| (id.clone(), at.0.clone()))
        });
        let is_unmanaged =
            |id: &str| state.find_resource(id).is_some_and(|it| !state.rscs[it].managed);
        let failed = state.failed_ops.iter().filter(|it| leaves(&it.node) && is_unmanaged(&it.rsc));
        let failed = failed.map(|it| (base_id(&it.rsc).into(), it.node.clone()));
        self.left_behind = BTreeSet::from_iter(active.chain(failed)).into_iter().collect();
    }
}

/// Predicts from one state. Each thread needs its own.
pub struct Forecaster<'a> {
    before: &'a ClusterState,
    input: Input,
    facts: &'a Facts,
    placement: Placement,
    pub(crate) unready: Vec<Unready>,
    /// What would fence each node in `before`.
    coverage: OnceCell<Coverage>,
    /// See [`brief`](Self::brief).
    is_brief: bool,
}

impl<'a> Forecaster<'a> {
    pub fn new(before: &'a ClusterState, input: Input, facts: &'a Facts) -> Forecaster<'a> {
        let placement = before.placement();
        let unready = facts.readiness.judge(&placement, input.now).unready();
        let coverage = OnceCell::new();
        Forecaster { before, input, facts, placement, unready, coverage, is_brief: false }
    }

    /// Skips the last transition of each forecast, if it only confirms that nothing is lost.
    pub(crate) fn brief(self) -> Forecaster<'a> {
        Forecaster { is_brief: true, ..self }
    }

    /// How the cluster reacts to the events.
    ///
    /// # Errors
    /// An event names an unknown node, or a resource that is unknown or cannot fail.
    pub fn after_events(&self, events: &Events) -> Result<Forecast, EventError> {
        self.predict(&self.before.cib, events)
    }

    /// How the cluster reacts to `cib`, which is the current one or a changed copy.
    pub fn after_change(&self, cib: &Arc<Element>) -> Forecast {
        self.simulate(cib, &Events::default(), Vec::new(), None)
    }

    /// How the cluster reacts to `cib` and the events together.
    ///
    /// # Errors
    /// As for [`after_events`](Self::after_events).
    pub fn predict(&self, cib: &Arc<Element>, events: &Events) -> Result<Forecast, EventError> {
        let quorum_at_end = events.quorum.or_else(|| self.count_votes(events));
        let during = match events.leaving.is_empty() {
            true => quorum_at_end,
            false => self.count_votes(&Events { leaving: Vec::new(), ..events.clone() }),
        };
        let quorum = events.quorum.or(during.filter(|it| *it != self.before.quorate));
        let (mut cib, events) = (cib.clone(), Events { quorum, ..events.clone() });
        let mut descriptions = whatif::apply(&mut cib, &events, self.before, self.input.now)?;
        descriptions.extend(events.witness_fails.then(|| "the witness fails".into()));
        let mut forecast = self.simulate(&cib, &events, descriptions, quorum_at_end);
        forecast.find_left_behind(&events.leaving);
        Ok(forecast)
    }

    fn count_votes(&self, events: &Events) -> Option<bool> {
        let before = self.before;
        let node = |word: &str| Some(&before.nodes[before.find_node(Some(word), Some(word))?]);
        match &self.facts.voters {
            Some(voters) => voters.quorum_after(events, &|word| Some(node(word)?.id.to_string())),
            None => Voters::assumed(before)
                .quorum_after(events, &|word| Some(node(word)?.name.to_string())),
        }
    }

    fn simulate(
        &self,
        cib: &Arc<Element>,
        events: &Events,
        descriptions: Vec<String>,
        quorum: Option<bool>,
    ) -> Forecast {
        let cib = unready::with_bans(cib, self.before, &self.unready);
        // A changed device, or the loss of a second node, changes what can fence a node.
        let configuration = |it| Element::child(it, "configuration");
        let own_coverage = OnceCell::new();
        let coverage = || {
            let is_same = events.node_fail.len() + events.node_down.len() <= 1
                && events.online.is_empty()
                && events.resource_fail.is_empty()
                && configuration(&cib) == configuration(&self.before.cib);
            let (known, cib) = match is_same {
                true => (&self.coverage, &self.before.cib),
                false => (&own_coverage, &cib),
            };
            known.get_or_init(|| coverage_of(cib, self.input, &self.facts.readiness))
        };
        let unfenceable = |node: &str| {
            let found = coverage().node(node).filter(|it| !it.verdict().is_possible())?;
            Some(Unfenceable { node: node.to_owned(), why: found.obstacles() })
        };
        let run = |stop_when_placed| {
            let options =
                SettleOptions { input: self.input, op_fail: &events.op_fail, stop_when_placed };
            let end = whatif::settle_with_fencing(&cib, options, &unfenceable);
            let is_reset = |node: &&scheduler::model::Node| {
                let covered = || coverage().node(&node.name);
                node.online && covered().is_some_and(|it| it.relies_on_watchdog())
            };
            let state = &end.state;
            let expires = self.before.quorate
                && !state.quorate
                && state.options.no_quorum_configured != NoQuorum::Ignore;
            let reset = state.nodes.iter().filter(|it| expires && is_reset(it));
            let reset = reset.map(|it| it.name.clone()).collect();
            self.judge(descriptions.clone(), quorum, reset, end)
        };
        match run(self.is_brief) {
            // A later transition may still start or promote it.
            brief if self.is_brief && !brief.lost.is_empty() => run(false),
            forecast => forecast,
        }
    }

    fn judge(
        &self,
        events: Vec<String>,
        quorum: Option<bool>,
        reset: Vec<EcoString>,
        end: Settled,
    ) -> Forecast {
        let mut placement = end.placement();
        reset.iter().for_each(|node| placement.clear_node(node));
        let quorate = quorum.unwrap_or(end.state.quorate);
        let mut forecast = Forecast {
            events,
            quorate,
            loses_quorum: self.before.quorate && !quorate,
            reset,
            changes: self.placement.changes(&placement),
            lost: Vec::new(),
            given_up: Vec::new(),
            disabled: Vec::new(),
            left_behind: Vec::new(),
            readiness: Vec::new(),
            placement,
            end,
        };
        self.find_losses(&mut forecast);
        self.add_readiness(&mut forecast);
        forecast
    }

    fn find_losses(&self, forecast: &mut Forecast) {
        let (was, now) = (&self.placement, &forecast.placement);
        let is_down = |id: &str| {
            !was.of(id).is_empty() && now.of(id).is_empty()
                || was.is_promoted(id) && !now.is_promoted(id)
        };
        if !forecast.changes.iter().any(|it| is_down(&it.resource) || it.to.is_empty()) {
            return;
        }
        let (end, mut missing) = (&forecast.end.state, Vec::new());
        let later = end.services();
        for (id, earlier) in self.before.services().into_iter().filter(|(id, _)| is_down(id)) {
            match later.get(&id).copied().unwrap_or(Some(Exempt::Removed)) {
                _ if matches!(earlier, Some(Exempt::Disabled | Exempt::Removed)) => {}
                None if now.of(&id).is_empty() || end.should_promote(&id) => missing.push(id),
                None | Some(Exempt::Disabled | Exempt::Removed) => forecast.disabled.push(id),
                Some(Exempt::Expendable | Exempt::OwnNodeAway) => forecast.given_up.push(id),
                Some(Exempt::Unmanaged | Exempt::FenceDevice | Exempt::NotRunning) => {}
            }
        }
        let reasons = forecast.end.reasons(&missing);
        forecast.lost = missing.iter().map(|id| self.loss(forecast, id, &reasons)).collect();
    }

    fn loss(
        &self,
        forecast: &Forecast,
        id: &EcoString,
        reasons: &BTreeMap<EcoString, String>,
    ) -> Loss {
        let was = Vec::from_iter(self.placement.of(id).iter().map(|(node, _)| node.clone()));
        let has_quorum = forecast.reset.is_empty();
        let mut why = match has_quorum {
            true => reasons.get(id).cloned().unwrap_or_default(),
            false => "This partition has no quorum, so its watchdogs reset the nodes.".into(),
        };
        unready::explain(&self.unready, id, &mut why);
        Loss { resource: id.clone(), was, why, demoted: !forecast.placement.of(id).is_empty() }
    }

    /// A resource that starts on a node with the wrong files counts as lost.
    fn add_readiness(&self, forecast: &mut Forecast) {
        let services = std::cell::LazyCell::new(|| forecast.end.state.services());
        for it in &self.unready {
            let moves = |to: &Change| to.resource == it.resource && !to.to.is_empty();
            let is_needed = || services.get(&it.resource).is_none_or(Option::is_none);
            if it.is_used(&self.placement, &forecast.placement) && is_needed() {
                let was = self.placement.of(&it.resource).iter().map(|at| at.0.clone()).collect();
                let (resource, why) = (it.resource.clone(), it.to_string());
                forecast.lost.push(Loss { resource, was, why, demoted: false });
            } else if forecast.changes.iter().any(moves) {
                forecast.readiness.push(format!("{it} The cluster may try that node first."));
            }
        }
        let judge = self.facts.readiness.judge(&self.placement, self.input.now);
        let arrivals = judge.arrivals(&forecast.placement).into_iter();
        let unknown = arrivals.filter(|it| it.1.state == ReadyState::Unknown);
        forecast.readiness.extend(unknown.map(|(id, it)| it.sentence(id)));
    }

    /// Adds the services that were down before the events, and still are.
    pub fn add_earlier_outages(&self, forecast: &mut Forecast) {
        let is_new = |id: &EcoString| {
            forecast.placement.of(id).is_empty()
                && forecast.lost.iter().all(|it| it.resource != *id)
        };
        let down = unavailable(&forecast.end.cib, self.input).into_iter().map(EcoString::from);
        let reasons = forecast.end.reasons(&Vec::from_iter(down.filter(is_new)));
        let more = Vec::from_iter(reasons.keys().map(|id| self.loss(forecast, id, &reasons)));
        forecast.lost.extend(more);
        forecast.lost.sort();
    }
}

fn view(cib: &Arc<Element>, input: Input, readiness: Arc<Readiness>) -> View {
    let sched = scheduler::status(cib, input);
    View { sched, cib: cib.clone(), now: input.now, live: None, readiness }
}

/// What would fence each node, given the nodes' reports on their fence devices.
pub fn coverage_of(cib: &Arc<Element>, input: Input, readiness: &Arc<Readiness>) -> Coverage {
    coverage(&view(cib, input, readiness.clone()), &Known::default())
}

/// The services that the problem list calls unavailable.
pub(crate) fn unavailable(cib: &Arc<Element>, input: Input) -> Vec<String> {
    problems::unavailable(&view(cib, input, Arc::default()))
}

//! What the daemons of this node report, and the model that follows from it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use events::EventId;
use pacemaker_client::retry_delay::Notice;
use scheduler::{Plan, PlanOptions};
use xml::Element;

use crate::View;
use crate::model::build::{self, Context};
use crate::model::{Model, Time};
use crate::problems::rules::Setup;
use crate::problems::{self, NotSurvived, Observed, Problem};
use crate::readiness::Readiness;
use crate::secrets::Secrets;

/// Where the CIB comes from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Source {
    /// The running CIB manager.
    Cluster,
    /// The last copy received before the CIB manager stopped or a daemon hung.
    LastKnown,
    /// `cib.xml`, which has no status section. The cluster has not run since this process started.
    #[default]
    Disk,
}

#[derive(Clone, Debug, Default)]
pub struct Readings {
    /// The name of this node.
    pub node: String,
    /// `None` if this node has never had a configuration.
    pub cib: Option<Arc<Element>>,
    pub source: Source,
    /// When `cib` was last known to be current.
    pub as_of: Time,
    /// Votes, links, the daemons that are down, and the fencing history.
    pub observed: Observed,
    /// `None` while Corosync is down.
    pub engine: Option<Engine>,
    /// Each daemon of this node by process name, and whether it accepts connections.
    pub daemons: Vec<(&'static str, bool)>,
    /// Set while the DC delays the retries of an action.
    pub retry_notice: Option<Notice>,
    /// The exit reason of that action, if it is a notification.
    pub retry_reason: Option<String>,
    pub readiness: Arc<Readiness>,
    /// `None` until the first simulation has ended, and without quorum.
    pub survival: Option<Arc<Survival>>,
    /// The latest incidents, oldest first.
    pub incidents: Arc<Vec<crate::incident::Incident>>,
    /// The parameters that the configured agents mark as private.
    pub private_parameters: BTreeSet<String>,
    /// The last event before these readings.
    pub cursor: EventId,
}

impl Readings {
    /// The readings of a running cluster of which only the CIB is known.
    pub fn of_cib(cib: Element, node: &str) -> Readings {
        Readings {
            node: node.to_owned(),
            cib: Some(Arc::new(cib)),
            source: Source::Cluster,
            as_of: Time::now(),
            observed: Observed { node: Some(node.to_owned()), ..Observed::default() },
            ..Readings::default()
        }
    }

    /// Whether the cluster runs on this node, with or without quorum.
    pub fn is_running(&self) -> bool {
        self.source == Source::Cluster
    }

    /// `cib` is that of these readings, or a part of it.
    pub fn view_of(&self, cib: &Element) -> View {
        let live = crate::Live {
            pacemakerd: None,
            node: Some(self.node.clone()),
            fencing: Ok(self.observed.fencing.clone()),
            retry_notice: self.retry_notice.clone(),
            retry_reason: self.retry_reason.clone(),
        };
        View {
            readiness: self.readiness_of(cib),
            ..View::new(cib.clone(), self.as_of.s(), Some(live))
        }
    }

    /// A reason can quote a parameter, so it is only for users who may read the whole resource.
    pub fn readiness_of(&self, cib: &Element) -> Arc<Readiness> {
        match self.cib.as_deref().filter(|all| !std::ptr::eq(*all, cib)) {
            Some(all) if *self.readiness != Readiness::default() => {
                Readiness::clone(&self.readiness).valid_for(all, cib).into()
            }
            _ => self.readiness.clone(),
        }
    }

    /// Runs the scheduler, and derives the model and the problems, followed by the hints. `stamp`
    /// sets their start times.
    pub fn evaluate(
        &self,
        cib: Option<&Element>,
        secrets: &Secrets,
        stamp: impl FnOnce(&mut [Problem]),
    ) -> (Model, Vec<Problem>) {
        let cluster: Option<(View, Plan)> = cib.map(|cib| {
            let view = self.view_of(cib);
            let input = build::input(cib, view.now);
            let plan =
                scheduler::schedule(&view.cib, PlanOptions { input, ..PlanOptions::default() });
            (view, plan)
        });
        let cluster = cluster.as_ref().map(|(view, plan)| (view, plan));
        let running = cluster.filter(|_| self.is_running());
        let observed = &self.observed;
        let mut problems = match running {
            Some((view, plan)) => problems::problems_with_plan(view, plan, observed),
            None => problems::problems(None, observed),
        };
        let (hints, silenced) =
            running.map(|(view, _)| Setup::new(view).hints()).unwrap_or_default();
        problems.extend(hints);
        stamp(&mut problems);
        let is_quorate =
            |view: &View| observed.votes.map_or(view.sched.quorate, |votes| votes.quorate);
        let no_addresses = BTreeMap::new();
        let context = Context {
            node: &self.node,
            live: running.is_some_and(|(view, _)| is_quorate(view)),
            as_of: self.as_of,
            has_status: self.source != Source::Disk,
            observed,
            addresses: self.engine.as_ref().map_or(&no_addresses, |engine| &engine.addresses),
            problems: &problems,
            secrets,
        };
        let mut model = build::model(cluster, &context);
        model.status.silenced_hints = silenced.into_iter().map(|it| it.id).collect();
        model.status.cursor = Some(self.cursor.to_string());
        (model, problems)
    }
}

/// What Corosync reports besides votes and link states.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Engine {
    pub node_id: u32,
    /// The current ring, as `REPRESENTATIVE.SEQUENCE` in hexadecimal.
    pub ring_id: Option<String>,
    /// The members of this partition.
    pub members: Vec<Member>,
    /// This node's address on each link.
    pub own_addresses: BTreeMap<u8, String>,
    /// The other nodes' addresses, by node name and link number.
    pub addresses: BTreeMap<(String, u8), String>,
    pub token_timeout_ms: Option<u32>,
    pub quorum_options: QuorumOptions,
}

/// A member of the ring.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Member {
    pub id: u32,
    pub name: String,
    pub votes: u32,
}

/// The options of votequorum that do not show in its numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct QuorumOptions {
    /// With `auto_tie_breaker`, the id of the member whose half wins.
    pub tie_breaker: Option<u32>,
    pub waits_for_all: bool,
}

/// The result of simulating the failure of each online node, when the cluster was last idle.
/// The crate `forecast` computes it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Survival {
    /// The nodes whose failure was simulated, and whether the cluster survives it.
    pub survived: BTreeMap<String, bool>,
    /// What happens after the failures that it does not survive.
    pub not_survived: Vec<NotSurvived>,
}

//! Runs the scheduler to answer the queries of `quorate explain`, `whatif` and `survive`.

use std::sync::Arc;

use forecast::survival::Baseline;
use forecast::{Facts, Forecaster};
use scheduler::explain::{ActionReport, NodeReport, ResourceReport, Subject};
use scheduler::whatif::EventError;
use scheduler::{Input, PlanOptions, explain};
use serde_json::{Value, json};
use xml::Element;

use super::configuration::cib_of;
use crate::auth::Caller;
use crate::error::{Error, ErrorKind, Result};
use crate::model::{Summary, build};
use crate::snapshot::Visible;
use crate::state::{AppState, Cancelled};

pub use scheduler::whatif::Events;

pub enum Explained {
    Resource(ResourceReport),
    Node(NodeReport),
    Action(ActionReport),
}

pub struct Explanation {
    /// Conditions of the whole cluster, such as maintenance mode.
    pub notes: Vec<String>,
    pub report: Explained,
}

impl Explanation {
    /// What `quorate explain --json` prints.
    pub fn json(&self) -> Value {
        let report = match &self.report {
            Explained::Resource(report) => ("resource", Value::from(report)),
            Explained::Node(report) => ("node", Value::from(report)),
            Explained::Action(report) => ("action", Value::from(report)),
        };
        let contents = json!({ "reports": [Value::from_iter([report])] });
        explain::json::document("explain", self.notes.clone(), contents)
    }
}

/// The CIB that the caller may see, and the scheduler's settings for it.
fn current_input(visible: &Visible) -> Result<(Arc<Element>, Input)> {
    let mut cib = visible.secrets.mask_for_scheduler(&*cib_of(visible)?);
    cib.child_or_new("status");
    let input = build::input(&cib, visible.model.status.as_of.s());
    Ok((Arc::new(cib), input))
}

/// Explains a resource, a node or an action. `what` may start with `resource:` or `node:`. `at`
/// names a scheduler input that this node saved, such as `pe-input-12`.
pub async fn explain(
    state: &AppState,
    caller: &Caller,
    what: &str,
    on: Option<String>,
    at: Option<String>,
) -> Result<Explanation> {
    let (visible, what) = (state.visible(caller).await?, what.to_owned());
    let work = move |state: &AppState, _: &_| {
        let (cib, input) = match at {
            Some(name) => saved_input(state, &visible, &name)?,
            None => current_input(&visible)?,
        };
        let input = Input { trace: true, ..input };
        let plan = scheduler::schedule(&cib, PlanOptions { input, ..PlanOptions::default() });
        let model = &visible.model;
        let node = |name: String| {
            let found = plan.cluster().node_by_name(&name);
            found.ok_or_else(|| Error::unknown("node", &name, model.node_names()).at("on"))
        };
        let on = on.map(node).transpose()?;
        let report = match plan.subject(&what, on) {
            Some(Subject::Resource(rsc)) => {
                Explained::Resource(explain::explain_resource(&plan, rsc, on))
            }
            Some(Subject::Node(node)) => Explained::Node(explain::explain_node(&plan, node)),
            Some(Subject::Action(it)) => Explained::Action(explain::explain_action(&plan, it)),
            None => {
                let known = model.resource_ids().chain(model.node_names());
                return Err(Error::unknown("resource, node or action", &what, known));
            }
        };
        Ok(Explanation { notes: plan.cluster().cluster_notes(), report })
    };
    state.compute(work).await
}

fn saved_input(state: &AppState, visible: &Visible, name: &str) -> Result<(Arc<Element>, Input)> {
    if !visible.is_complete {
        let detail = "Explaining an earlier transition needs read access to the whole CIB.";
        return Err(Error::new(ErrorKind::Role, detail));
    }
    let is_valid = name.rsplit_once('-').is_some_and(|(series, number)| {
        matches!(series, "pe-input" | "pe-warn" | "pe-error") && number.parse::<u32>().is_ok()
    });
    if !is_valid {
        return Err(Error::invalid("at", "`at` must name a scheduler input, such as pe-input-12."));
    }
    let path = base::paths::SCHEDULER_INPUTS.path().join(format!("{name}.bz2"));
    let text = std::fs::read(&path).and_then(|bytes| admin::source::decode_file(&path, bytes));
    let cib = text.ok().and_then(|text| xml::parse(&text).ok()).ok_or_else(|| {
        Error::new(ErrorKind::Unknown, format!("This node has no readable scheduler input {name}."))
            .with_help("Send the request to the node that recorded the decision.")
    })?;
    let now = cib.get("execution-date").and_then(scheduler::text::scan_int);
    let input = build::input(&cib, now.unwrap_or_else(status::clock::now));
    let secrets = state.catalog().secrets(&[&cib]);
    Ok((Arc::new(secrets.mask_for_scheduler(&cib)), input))
}

fn facts(state: &AppState, visible: &Visible) -> Facts {
    Facts {
        voters: forecast::Voters::of_readings(&state.snapshot().readings),
        readiness: visible.readiness.clone(),
    }
}

pub struct WhatIf {
    pub forecast: Summary,
    /// What `quorate whatif --json` prints.
    pub json: Value,
}

/// Simulates events.
pub async fn whatif(state: &AppState, caller: &Caller, events: Events) -> Result<WhatIf> {
    let visible = state.visible(caller).await?;
    let facts = facts(state, &visible);
    let work = move |_: &AppState, _: &_| {
        let (cib, input) = current_input(&visible)?;
        let before = scheduler::status(&cib, input);
        let model = &visible.model;
        let forecaster = Forecaster::new(&before, input, &facts);
        let mut forecast = forecaster.predict(&cib, &events).map_err(|it| match it {
            EventError::NoNode(name) => Error::unknown("node", &name, model.node_names()),
            EventError::NoResource(id) => Error::unknown("resource", &id, model.resource_ids()),
            other => Error::invalid("resource_fail", other.to_string()),
        })?;
        forecaster.add_earlier_outages(&mut forecast);
        Ok(WhatIf {
            forecast: Summary::of(&forecast, &cib),
            json: forecast::json::whatif_json(&forecast),
        })
    };
    state.compute(work).await
}

/// What `quorate survive --json` prints. `Readings::survival` has the result for one failure.
pub async fn survive(state: &AppState, caller: &Caller, failures: usize) -> Result<Value> {
    let visible = state.visible(caller).await?;
    let facts = facts(state, &visible);
    let work = move |_: &AppState, cancelled: &Cancelled| {
        let (cib, input) = current_input(&visible)?;
        let baseline = Baseline::new(&cib, input, facts);
        let verdicts = baseline.try_all(failures, || cancelled.is_set());
        let verdicts =
            verdicts.ok_or_else(|| Error::new(ErrorKind::Busy, "The client has disconnected."))?;
        Ok(forecast::json::survival_json(&baseline, failures, &verdicts))
    };
    state.compute(work).await
}

//! What the commands that change a service share: the question, the commit, and the report.

use admin::review::Force;
use admin::source::CibLocation;
use cli::Parsed;
use plans::commit::Written;
use plans::comparison::Reader;
use plans::jobs::failover_test::active_node;
use plans::{ChangeNumber, ClusterSnapshot, Local, Op, Plan, Proposal};
use serde::Serialize;
use status::model::{Model, NodeReadiness, Resource};

use crate::output::{Fail, print_best_effort};
use crate::work::{Console, await_join, confirm, failed, read_cib, watch};

#[derive(Clone, Copy, Default, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum End {
    Unchanged,
    Planned,
    Applied,
    Reverted,
    #[default]
    Error,
}

/// The output of `--json`.
#[derive(Default, Serialize)]
pub(super) struct Report {
    pub result: End,
    pub changed: bool,
    change: Option<ChangeNumber>,
    nodes: Vec<NodeReadiness>,
    pub plan: Option<Plan>,
    failures: Vec<String>,
    differences: Vec<String>,
    error: Option<String>,
}

pub(super) struct Work<'a> {
    pub host: Local,
    pub parsed: &'a Parsed,
    pub name: &'a str,
    pub console: Console,
    pub report: Report,
    /// Set by the commit.
    reader: Option<Reader>,
}

/// Runs a command, and prints its report.
pub(super) fn run(
    location: &CibLocation,
    parsed: &Parsed,
    name: &str,
    command: impl FnOnce(&mut Work) -> Result<End, Fail>,
) -> Result<i32, Fail> {
    let (host, console) = (Local(location.clone()), Console::new(parsed).with_few_waits());
    let mut work = Work { host, parsed, name, console, report: Report::default(), reader: None };
    let result = await_join(location, &mut work.console).and_then(|()| command(&mut work));
    let result = work.conclude(result);
    match &result {
        Ok(end) => work.report.result = *end,
        Err(fail) => work.report.error = Some(fail.message.clone()),
    }
    if parsed.has("json") {
        print_best_effort(&format!("{}\n", serde_json::json!(work.report)));
    }
    result.map(|_| 0)
}

/// A service is any resource that `quorate service list` shows.
pub(super) fn find<'a>(model: &'a Model, name: &str) -> Result<&'a Resource, Fail> {
    let is_service = |it: &&Resource| it.parent.is_none() && !it.fence_device;
    let known = model.resources.iter().filter(is_service).map(|it| &*it.id);
    match model.resource(name) {
        None => Err(plans::Error::unknown("service", name, known).into()),
        Some(it) if is_service(&it) => Ok(it),
        Some(it) => {
            let owner = it.parent.as_ref().map(|it| format!(", but a part of {it}"));
            let owner = owner.unwrap_or_default();
            Err(failed(format!("{name} is not a service{owner}; see `quorate service list`")))
        }
    }
}

/// Says where the service runs, in one sentence.
pub(super) fn state(snapshot: &ClusterSnapshot, name: &str) -> String {
    let answers = snapshot.model.resource(name).is_some_and(|it| it.answers == Some(true));
    match active_node(snapshot, name) {
        Some(node) => format!("{name} {} on {node}.", if answers { "answers" } else { "runs" }),
        None => format!("{name} does not run; see `quorate status`."),
    }
}

impl Work<'_> {
    pub fn force(&self) -> Force {
        self.parsed.has("force").into()
    }

    pub fn propose(&self, op: Op) -> Result<Proposal, Fail> {
        Ok(plans::propose(&self.host, &read_cib(&self.host.0)?, vec![op], self.force(), &|| false)?)
    }

    /// Returns false for `--plan`.
    pub fn may_continue(&self, question: &str) -> Result<bool, Fail> {
        if !self.parsed.has("plan") && !self.parsed.has("yes") {
            confirm(question)?;
        }
        Ok(!self.parsed.has("plan"))
    }

    pub fn commit(&mut self, proposal: &Proposal) -> Result<(), Fail> {
        let reader = Reader::begin(&self.host.0, proposal.announced.clone());
        let Written { number, deletion } =
            plans::commit::write(&self.host, read_cib(&self.host.0)?.into(), proposal)?;
        self.reader = self.host.0.is_local().then_some(reader);
        number.iter().for_each(|it| self.console.line(&format!("Committed as change {it}.")));
        self.report.change = number;
        if let Some(deletion) = &deletion {
            deletion.follow(&mut watch(&self.host.0)?, &mut |what| self.console.waiting(what))?;
        }
        self.report.changed = number.is_some() || deletion.is_some();
        Ok(())
    }

    /// Prints how the cluster has differed from the committed plan, and returns the failures of the
    /// plan's own actions. The caller then reports these.
    pub fn compare(&mut self) -> Vec<String> {
        self.comparison().map(|it| self.console.differences(it)).unwrap_or_default()
    }

    fn comparison(&mut self) -> Option<plans::comparison::Comparison> {
        let mut comparison = self.reader.take()?.compare();
        if self.report.result == End::Reverted {
            // They are the actions of the revert.
            comparison.differences.clear();
        }
        self.report.failures.clone_from(&comparison.failures);
        self.report.differences.clone_from(&comparison.differences);
        Some(comparison)
    }

    fn conclude(&mut self, result: Result<End, Fail>) -> Result<End, Fail> {
        match self.comparison() {
            Some(comparison) => self.console.conclude_with(comparison, result),
            None => result,
        }
    }

    pub fn show_nodes(&mut self, nodes: &[NodeReadiness]) {
        let line = |it: &NodeReadiness| {
            let why = it.reason.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
            format!("{} {}{why}", it.node, it.state.text())
        };
        self.console.section("Nodes", nodes.iter().map(line));
        self.report.nodes = nodes.to_vec();
    }

    pub fn show_state(&self, snapshot: &ClusterSnapshot) {
        self.console.line(&state(snapshot, self.name));
    }
}

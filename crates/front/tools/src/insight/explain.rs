//! `quorate explain`: explains a resource's placement, the reason for an action, or a node's state.

use admin::source::CibLocation;
use base::CrmExit;
use base::options::{Parsed, Table, value};
use scheduler::explain::{Subject, json, text};
use scheduler::{Input, PlanOptions};
use serde_json::Value;

use super::{FILE, JSON, State, node_named};
use crate::output::{self, Fail, Out};

const TABLE: Table = Table {
    tool: "quorate explain",
    summary: "explain a resource's placement, an action or a node's state",
    usage: "[OPTION…] RESOURCE|NODE|ACTION…",
    groups: &[],
    options: &[
        value(
            "on",
            'n',
            "NODE",
            "",
            "Explain why the resource does or does not run on this node, or select the action on \
             it",
        ),
        FILE,
        JSON,
    ],
    formats: &[],
    notes: "",
};

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    output::run(&TABLE, args, |parsed, out| work(location, parsed, out))
}

fn work(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    if parsed.rest.is_empty() {
        return Err(Fail::usage(
            "name a resource, a node or an action (like `vip_start_0`, or `#12` for its number in \
             the transition)",
        ));
    }
    let state = State::read(location, "explain", parsed)?;
    let input = Input { trace: true, ..state.input() };
    let plan = scheduler::schedule(&state.cib, PlanOptions { input, ..PlanOptions::default() });
    let sched = plan.cluster();
    let on = parsed.value("on").map(|word| node_named(sched, word)).transpose()?;
    let detail = parsed.has("verbose");
    let notes = sched.cluster_notes();
    let mut reports: Vec<Value> = Vec::new();
    let mut texts = Vec::new();
    for word in &parsed.rest {
        let Some(subject) = plan.subject(word, on) else {
            let message = format!(
                "there is no resource, node or action `{word}`; `crm_mon -1r` lists the cluster's \
                 resources and nodes"
            );
            return Err(Fail::new(CrmExit::Nosuch, message));
        };
        match subject {
            Subject::Resource(rsc) => {
                let report = scheduler::explain::explain_resource(&plan, rsc, on);
                texts.push(text::resource(&report, detail));
                reports.push(Value::from_iter([("resource", &report)]));
            }
            Subject::Node(node) => {
                let report = scheduler::explain::explain_node(&plan, node);
                texts.push(text::node(&report));
                reports.push(Value::from_iter([("node", &report)]));
            }
            Subject::Action(action) => {
                let report = scheduler::explain::explain_action(&plan, action);
                texts.push(text::action(&report));
                reports.push(Value::from_iter([("action", &report)]));
            }
        }
    }
    if parsed.has("json") {
        let contents = serde_json::json!({ "reports": reports });
        out.line(&base::json::pretty(&json::document("explain", notes, contents)));
    } else {
        if !notes.is_empty() {
            out.line(&format!("{}\n", notes.join("\n")));
        }
        out.text(&texts.join("\n"));
    }
    Ok(CrmExit::Ok)
}

//! `quorate explain`: explains a resource's placement, the reason for an action, or a node's state.

use admin::source::CibLocation;
use base::CrmExit;
use cli::{Command, Parsed, flag, operands, value};
use scheduler::explain::{Subject, json, text};
use scheduler::{Input, PlanOptions};
use serde_json::Value;

use super::{State, common_options, node_named};
use crate::output::{self, Fail, Out};

pub fn command() -> Command {
    output::with_old_options(
        cli::command("explain", "explain the cluster's decisions about a resource, action or node")
            .arg(
                operands("NAME", "a resource, a node, or an action such as vip_start_0 or #12")
                    .required(true),
            )
            .arg(value(
                "on",
                'n',
                "NODE",
                "explain why the resource does or does not run there, or select the action there",
            ))
            .arg(flag("verbose", 'V', "show every score"))
            .args(common_options()),
    )
}

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    output::run_own("quorate explain", command(), args, |parsed, out| work(location, parsed, out))
}

fn work(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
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
                let mut report = scheduler::explain::explain_node(&plan, node);
                let observed = state.observed(location);
                report.summary.extend(status::problems::evidence::about(&report.name, &observed));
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

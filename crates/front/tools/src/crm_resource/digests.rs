//! `--digests`: shows the digests that the cluster uses to detect changes to a resource's
//! parameters.
//!
//! Source: `spec/cli-pacemaker.md` §8.1, `spec/scheduler-history.md` §10.

use base::CrmExit;
use cib::history::Entry;
use scheduler::digest::digest_of;
use scheduler::model::{Attrs, Variant};
use xml::Element;

use super::{Job, operation_failure};
use crate::output::Fail;

/// `NAME=VALUE` arguments override the configured parameters.
pub(super) fn show(job: &mut Job<'_>) -> Result<CrmExit, Fail> {
    let node = job.node()?.ok_or_else(|| Fail::usage("Must supply a node name with -N"))?;
    let rsc = job.resource()?;
    if job.cluster.view.sched.rscs[rsc].variant != Variant::Primitive {
        return Err(operation_failure(CrmExit::UnimplementFeature));
    }
    let mut overrides = Attrs::new();
    let mut interval_ms = 0;
    for word in &job.parsed.rest {
        let Some((name, value)) = word.split_once('=').filter(|(name, _)| !name.is_empty()) else {
            return Err(Fail::usage(format!("Error parsing '{word}' as a name=value pair")));
        };
        if name == "CRM_meta_interval" {
            // Here a number without a unit means milliseconds.
            interval_ms = value
                .trim()
                .parse()
                .unwrap_or_else(|_| base::interval::parse_ms(value).unwrap_or(0));
        }
        overrides.insert(name.into(), value.into());
    }
    let (name, host) = (
        job.cluster.view.sched.rscs[rsc].id.to_string(),
        job.cluster.view.sched.nodes[node].name.to_string(),
    );
    let history = last_operation(&job.cluster.view.cib, &job.cluster.config_id(rsc), &host);
    let task = history.as_ref().and_then(|op| op.get("operation")).unwrap_or("start").to_owned();
    let report = job.cluster.view.sched.digest_report(
        rsc,
        node,
        (&task, interval_ms),
        &overrides,
        history.as_ref(),
    );
    let kinds = [
        ("all", "all parameters", Some(&report.all)),
        ("nonprivate", "non-private parameters", report.nonprivate.as_ref()),
        ("nonreloadable", "non-reloadable parameters", report.nonreloadable.as_ref()),
    ];
    let mut element = Element::new("digests")
        .with("resource", name)
        .with("node", host)
        .with("task", task)
        .with("interval", format!("{interval_ms}ms"));
    let escaping = job.cluster.view.sched.digest_escaping();
    for (kind, words, params) in kinds {
        let Some(params) = params else { continue };
        let hash = digest_of(params);
        let hash = hash.escaped(escaping);
        job.out.line(&format!("{hash} ({words})"));
        let mut shown = Element::new("parameters");
        // Reverse order puts the `CRM_meta_*` attributes last.
        for (name, value) in params.iter().rev() {
            shown.set(name, value.as_str());
        }
        element
            .push(Element::new("digest").with("type", kind).with("hash", hash).with_child(shown));
    }
    job.out.xml(|| element);
    Ok(CrmExit::Ok)
}

/// The resource's last non-recurring operation on a node.
fn last_operation(cib: &Element, rsc: &str, host: &str) -> Option<Element> {
    let state = cib.child("status")?.children().find(|state| state.get("uname") == Some(host))?;
    let history =
        state.descendants().find(|e| e.name() == "lrm_resource" && e.id() == Some(rsc))?;
    let call = |op: &Element| Entry(op).call().unwrap_or(-1);
    history
        .children_named("lrm_rsc_op")
        .filter(|op| op.get("interval").is_none_or(|interval| interval == "0"))
        .filter(|op| !op.id().is_some_and(|id| id.contains("_last_failure_")))
        .max_by_key(|op| call(op))
        .cloned()
}

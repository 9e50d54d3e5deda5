//! A resource: its state, the reasons for its placement, its operations and its parameters.

mod actions;

use agents::exit_status::split_last_lines;
use maud::{Markup, html};
use plans::service::Parts;
use scheduler::explain::{NodeView, ResourceReport, Term};
use scheduler::score;
use status::problems::Subject;
use xml::Element;

use super::layout::{Tab, View, is_outage};
use super::widgets::{
    Context, Icon, error_box, last_lines, last_test, node_link, quote, readiness_table,
    resource_link, sentence, some_of,
};
use super::{board, headline, time};
use crate::error::Result;
use crate::model::{
    Change, Failure, Operation, ReadyState, Resource, ResourceKind, ResourceRole, ResourceState,
};
use status::secrets::HIDDEN;

const FAILURES_MAX: usize = 3;
const OPERATIONS_MAX: usize = 30;
/// The number of clone instances whose placement is explained.
const REPORTS_MAX: usize = 20;

/// What the view shows in addition to the model.
pub struct Extras<'a> {
    pub report: Result<ResourceReport>,
    pub operations: &'a [Operation],
    /// The section `constraints` of the CIB.
    pub constraints: Option<&'a Element>,
    /// Newest first.
    pub changes: &'a [Change],
    /// Whether ACLs apply to the user.
    pub is_restricted: bool,
    /// The step of its failover test, while one runs.
    pub test_step: Option<String>,
    /// Empty unless it is a service.
    pub parts: Parts,
}

pub fn view(context: Context<'_>, resource: &Resource, extras: &Extras<'_>) -> View {
    let title = state(context, resource);
    View::new(context, Tab::Now, &title, |fragments| {
        let mut sheet = |id, name: &str, content| {
            html! { section.sheet { h2 { (name) } (fragments.add(id, content)) } }
        };
        let sheets = [
            sheet("placement", "Placement", placement(context, resource, &extras.report)),
            sheet(
                "readiness",
                "Readiness",
                readiness(context, resource, !extras.parts.files.is_empty()),
            ),
            sheet("operations", "Operations", operations(context, resource, extras.operations)),
            sheet("related", "Dependencies", related(context, resource, extras.constraints)),
            sheet("parameters", "Parameters", parameters(resource)),
        ];
        html! {
            (fragments.add("head", head(context, resource, &title, extras)))
            (fragments.add("actions", actions::view(context, resource, extras)))
            div.columns { @for sheet in sheets { (sheet) } }
        }
    })
}

/// The state of a resource in one sentence.
fn state(context: Context<'_>, resource: &Resource) -> String {
    let id = &resource.id;
    let nodes = |wanted: &dyn Fn(ResourceState, ResourceRole) -> bool| {
        let instances = resource.instances.iter().filter(|it| wanted(it.state, it.role));
        match instances.map(|it| it.node.as_str()).collect::<Vec<_>>()[..] {
            [] => None,
            ref few @ ([_] | [_, _] | [_, _, _]) => Some(few.join(", ")),
            ref many => Some(format!("{} nodes", many.len())),
        }
    };
    let promoted =
        nodes(&|state, role| state == ResourceState::Running && role == ResourceRole::Promoted);
    match (resource.state, nodes(&|_, _| true), promoted) {
        (_, Some(nodes), _) if context.is_down() => format!("{id} last ran on {nodes}."),
        _ if context.is_down() => format!("The state of {id} is not known."),
        (ResourceState::Unknown, Some(nodes), _) => format!("{id} was on {nodes}, which is lost."),
        (ResourceState::Starting, ..) => format!("{id} is starting."),
        (ResourceState::Stopping, ..) => format!("{id} is stopping."),
        (ResourceState::Failed, Some(nodes), _) => format!("{id} has failed on {nodes}."),
        (.., Some(nodes)) => format!("{id} is promoted on {nodes}."),
        (_, Some(_), None) if resource.promotable => format!("{id} has no promoted instance."),
        (ResourceState::Degraded, ..) => format!("Only a part of {id} runs."),
        (_, Some(nodes), _) if resource.answers == Some(true) => {
            format!("{id} answers on {nodes}.")
        }
        (_, Some(nodes), _) => format!("{id} runs on {nodes}."),
        _ if resource.wanted == ResourceRole::Stopped => format!("{id} is disabled."),
        _ if !context.model.status.live => format!("{id} does not run in this partition."),
        _ => format!("{id} does not run."),
    }
}

fn head(context: Context<'_>, resource: &Resource, title: &str, extras: &Extras<'_>) -> Markup {
    let model = context.model;
    let problem = model.problems.iter().find(|it| {
        matches!(&it.typed.1, Subject::Resource(id) if *id == resource.id)
            || it.service.as_ref() == Some(&resource.id)
            || it.away.contains(&resource.id)
            || !model.status.live
    });
    let since = resource.instances.iter().filter_map(|it| it.since).max();
    html! {
        div.head {
            p.path {
                a href="/" { "Now" } " / " (resource.id) " · "
                @if resource.kind != ResourceKind::Primitive { (resource.kind.word()) " " }
                (resource.agent.as_deref().unwrap_or(""))
                @if let Some(parent) = &resource.parent { " · in " (resource_link(parent)) }
            }
            div {
                h1 { (sentence(title)) }
                @if let Some(problem) = problem {
                    p.lead.(if is_outage(problem) { "is-bad" } else { "is-warn" }) {
                        (problem.text) " " (headline::advice(problem))
                    }
                } @else if let Some(since) = since {
                    p.lead.soft { "Since " (time::full(since)) "." }
                }
                @if let Some(step) = &extras.test_step {
                    p { "A failover test is running. " (step) }
                } @else if let Some(test) = resource.last_test {
                    p.soft { "Failover: " (last_test(context, test)) ", on " (time::full(test.at)) "." }
                } @else if resource.has_parts() {
                    p.soft { "Failover: not tested yet." }
                }
                @if resource.has_parts() {
                    p.soft { code { "quorate service logs " (resource.id) } " shows what its units have logged." }
                }
                @if let Some(description) = &resource.description { p.soft { (description) } }
            }
            (failures(context, resource, extras.changes))
        }
    }
}

/// The latest failures that differ. In a group, that of a check must not hide the unit's log.
fn failures(context: Context<'_>, resource: &Resource, changes: &[Change]) -> Markup {
    let is_alike = |a: &Failure, b: &Failure| {
        (&a.resource, &a.task, &a.says) == (&b.resource, &b.task, &b.says)
    };
    let mut all = Vec::from_iter(&resource.failures);
    all.sort_by_key(|it| std::cmp::Reverse(it.at));
    let mut shown: Vec<&Failure> = Vec::new();
    for failure in all {
        if shown.len() < FAILURES_MAX && !shown.iter().any(|it| is_alike(it, failure)) {
            shown.push(failure);
        }
    }
    html! {
        @for last in shown {
            @let alike = resource.failures.iter().filter(|it| is_alike(it, last));
            div.reason {
                @if let Some((text, lines)) = last.says.as_deref().map(split_last_lines) {
                    pre { (text) } (last_lines(&lines))
                }
                p {
                    (last.task) " of " (last.resource) " failed on " (some_of(alike.map(|it| &it.node)))
                    ", last at " (context.clock(last.at)) ": " (last.name) " (" (last.code) ")"
                }
            }
        }
        @if let Some((change, failed)) = headline::suspect(resource, changes) {
            p.soft { (headline::suspect_text(change, failed)) }
        }
    }
}

fn placement(context: Context<'_>, resource: &Resource, report: &Result<ResourceReport>) -> Markup {
    let members: Vec<&Resource> =
        resource.members.iter().filter_map(|id| context.model.resource(id)).collect();
    html! {
        @if !members.is_empty() { (board::of(context, &members)) }
        @match report {
            _ if context.is_down() => p { "Not known while the cluster is down on this node." },
            Err(error) => (error_box(error)),
            Ok(report) => {
                (explanation(report))
                // The members of a group have their own pages. The instances of a clone do not.
                @if resource.kind != ResourceKind::Group {
                    @for instance in report.members.iter().take(REPORTS_MAX) {
                        @for line in &instance.summary { p { (sentence(line)) } }
                        (promotion(instance))
                    }
                }
            }
        }
    }
}

fn explanation(report: &ResourceReport) -> Markup {
    let key = |view: &NodeView| {
        let terms: Vec<_> = view.terms.iter().map(|it| (it.change, it.text.clone())).collect();
        (view.score, view.text.clone(), terms)
    };
    // Nodes with the same score and reasons share one entry.
    let mut alike: Vec<(&NodeView, Vec<&str>)> = Vec::new();
    for view in &report.nodes {
        match alike.iter_mut().find(|(first, _)| key(first) == key(view)) {
            Some((_, nodes)) => nodes.push(&view.node),
            None => alike.push((view, vec![&view.node])),
        }
    }
    // The summary would only repeat the reason of each node.
    let is_banned = !alike.is_empty() && report.nodes.iter().all(|view| view.verdict == "banned");
    html! {
        @if !is_banned { @for line in &report.summary { p { (sentence(line)) } } }
        @if !alike.is_empty() {
            ul.scores {
                @for (view, nodes) in alike {
                    li {
                        @for (index, node) in nodes.iter().enumerate() {
                            @if index > 0 { ", " } b { (node_link(node)) }
                        }
                        ": " (view.text)
                        @if let Some(score) = view.score { ", score " span.name { (score::text(score)) } }
                        (terms(&view.terms))
                    }
                }
            }
        }
        (promotion(report))
    }
}

fn promotion(report: &ResourceReport) -> Markup {
    html! {
        @if let Some(view) = &report.promotion {
            p { "Promotion score " (score::text(view.score)) ": " (view.text) }
            (terms(&view.terms))
        }
    }
}

/// Lists the contributions to a score.
fn terms(terms: &[Term]) -> Markup {
    let amount = |term: &Term| match (term.change, term.score) {
        (Some(change @ 0..), _) => format!("+{}", score::text(change)),
        (Some(change), _) => score::text(change),
        (None, Some(score)) => format!("= {}", score::text(score)),
        (None, None) => String::new(),
    };
    html! {
        @if !terms.is_empty() {
            ul.soft { @for term in terms { li { span.name { (amount(term)) } " " (term.text) } } }
        }
    }
}

/// A phrase for how a constraint relates the resource `id` to others, and the ids of those others.
fn relation<'a>(constraint: &'a Element, id: &str) -> Option<(&'static str, Vec<&'a str>)> {
    let is_apart = constraint.get("score").is_some_and(|score| score.starts_with('-'));
    // The phrases apply if `id` is in the first attribute, in the second, or in a resource set.
    let (names, phrases) = match constraint.name() {
        "rsc_order" => {
            (["then", "first"], ["ordered after", "ordered before", "in an order set with"])
        }
        "rsc_colocation" if is_apart => (["rsc", "with-rsc"], ["placed apart from"; 3]),
        "rsc_colocation" => (
            ["rsc", "with-rsc"],
            ["placed with", "required on the same node by", "in a colocation set with"],
        ),
        _ => return None,
    };
    let refs = constraint.descendants().filter(|it| it.name() == "resource_ref");
    let set: Vec<&str> = refs.filter_map(Element::id).collect();
    match names.map(|name| constraint.get(name)) {
        [Some(own), Some(other)] if own == id => Some((phrases[0], vec![other])),
        [Some(other), Some(own)] if own == id => Some((phrases[1], vec![other])),
        _ if set.contains(&id) => {
            Some((phrases[2], set.into_iter().filter(|it| *it != id).collect()))
        }
        _ => None,
    }
}

fn related(context: Context<'_>, resource: &Resource, constraints: Option<&Element>) -> Markup {
    // The phrase, the other resources, and the id of the group or constraint that relates them.
    let mut rows: Vec<(&str, Vec<&str>, &str)> = Vec::new();
    if let Some(group) = resource.group.as_ref().and_then(|id| context.model.resource(id)) {
        let members = group.members.iter().map(String::as_str);
        let before = members.clone().take_while(|id| *id != resource.id);
        let after = members.skip_while(|id| *id != resource.id).skip(1);
        rows.push(("starts after", before.collect(), &group.id));
        rows.push(("starts before", after.collect(), &group.id));
    }
    let family =
        std::iter::successors(Some(resource), |it| context.model.resource(it.parent.as_ref()?));
    for own in family {
        for constraint in constraints.into_iter().flat_map(Element::children) {
            let found = relation(constraint, &own.id);
            rows.extend(found.map(|(how, ids)| (how, ids, constraint.id().unwrap_or_default())));
        }
    }
    rows.retain(|(_, others, _)| !others.is_empty());
    html! {
        @if rows.is_empty() { p { "No order or colocation applies." } } @else {
            table.rows { tbody {
                @for (how, others, source) in rows {
                    tr {
                        th.soft scope="row" { (how) }
                        td { (some_of(others.into_iter().map(resource_link))) " " small.soft { "(" (source) ")" } }
                    }
                }
            } }
        }
    }
}

fn operations(context: Context<'_>, resource: &Resource, operations: &[Operation]) -> Markup {
    html! {
        @if operations.is_empty() { p { "No operation is recorded." } } @else {
            table.rows.ops {
                thead { tr { th { "When" } th { "Operation" } th.num.took { "Took" } th { "Result" } } }
                tbody {
                    @for it in operations.iter().take(OPERATIONS_MAX) {
                        tr {
                            td.soft { (context.clock(it.at)) }
                            td {
                                (it.task) @if it.resource != resource.id { " " (it.resource) } " on " (it.node)
                                @if it.interval_s > 0.0 { span.soft { ", every " (time::duration(it.interval_s.ceil() as i64)) } }
                                @if let Some(says) = &it.says { br; (quote(says)) }
                            }
                            td.num.took { @if let Some(took) = it.took_s { (time::precise((took * 1000.0) as i64)) } }
                            td.result.is-bad[it.failed] { @if it.failed { (Icon::Failed) " " } (it.name) }
                        }
                    }
                }
            }
        }
    }
}

fn readiness(context: Context<'_>, resource: &Resource, has_files: bool) -> Markup {
    html! {
        @if resource.readiness.is_empty() { p { "No node has published a check of it." } } @else {
            (readiness_table(context, &resource.readiness))
        }
        @if has_files && resource.readiness.iter().any(|it| it.state == ReadyState::NotReady) {
            p.soft {
                "If its files differ, run " code { "quorate service push " (resource.id) }
                " as root on the node that has the right ones."
            }
        }
    }
}

fn parameters(resource: &Resource) -> Markup {
    html! {
        @if resource.parameters.is_empty() { p { "No parameter is set." } } @else {
            table.rows { tbody {
                @for (name, value) in &resource.parameters {
                    tr {
                        th scope="row" { (name) }
                        @if value == HIDDEN { td { span aria-hidden="true" { "•••••• " } small.soft { "secret" } } }
                        @else { td.mono { (value) } }
                    }
                }
            } }
        }
    }
}

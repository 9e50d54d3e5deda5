//! A node: what its failure would cause, its resources, its links and its fencing.

use maud::{Markup, html};
use status::problems::{Kind, Subject};

use super::action::{Action, Verb};
use super::board::{self, Mark};
use super::layout::{Tab, View, is_outage};
use super::widgets::{
    Context, Icon, Weight, count, error_box, link_button, quote, resource_link, sentence, some_of,
};
use super::{headline, plan, time, url};
use crate::error::Result;
use crate::model::{FencingState, Node, NodeState, Resource, Summary};

/// `forecast` simulates the failure of an online node, or the recovery from a lost one.
pub fn view(context: Context<'_>, node: &Node, forecast: Option<&Result<Summary>>) -> View {
    let title = state(context, node);
    View::new(context, Tab::Now, &title, |fragments| {
        let head = fragments.add("head", head(context, node, &title));
        let buttons = fragments.add("actions", buttons(context, node));
        let mut sheet = |id, content| html! { section { (fragments.add(id, html! { div.sheet { (content) } })) } };
        html! {
            (head) (buttons)
            div.columns {
                (sheet("failure", failure(node, forecast)))
                (sheet("resources", resources(context, node)))
                (sheet("links", links(context, node)))
                (sheet("fencing", fencing(context, node)))
                (sheet("attributes", attributes(node)))
            }
        }
    })
}

fn state(context: Context<'_>, node: &Node) -> String {
    let name = &node.name;
    let resources = count(node.ran.len(), "resource");
    match node.state {
        _ if !context.model.status.live => {
            format!("{name}: {}.", board::node_state(context, node).1)
        }
        NodeState::Online if node.maintenance => format!("{name} is in maintenance mode."),
        NodeState::Online if node.standby => format!("{name} is in standby."),
        NodeState::Online => format!("{name} is online and runs {resources}."),
        state => format!("{name} is {}.", state.word()),
    }
}

fn head(context: Context<'_>, node: &Node, title: &str) -> Markup {
    let is_live = context.model.status.live;
    let problem = context.model.problems.iter().find(|it| {
        !is_live || matches!(&it.typed.1, Subject::Node(name) | Subject::Link { peer: name, .. } if *name == node.name)
    });
    html! {
        div.head {
            p.path {
                a href="/" { "Now" } " / " (node.name) " · " (node.kind.word())
                @if let Some(id) = node.id { " " (id) }
            }
            div {
                h1 { (sentence(title)) }
                @if let Some(problem) = problem {
                    p.lead.(if is_outage(problem) { "is-bad" } else { "is-warn" }) {
                        @if problem.text != title { (problem.text) " " } (headline::advice(problem))
                    }
                }
                @if is_live {
                    p.soft {
                        @if node.dc { "It is the DC. " }
                        @if let Some(since) = node.since { "Since " (time::full(since)) "." }
                    }
                }
            }
        }
    }
}

fn buttons(context: Context<'_>, node: &Node) -> Markup {
    let name = &node.name;
    let button =
        |verb, label: &str| context.button(&Action::new(verb, name), label, Weight::Normal);
    let has_turn = context.model.problems.iter().any(|it| {
        matches!(it.typed.0, Kind::PlannedWork | Kind::PlannedWorkStuck) && it.subject == *name
    });
    html! {
        div.buttons {
            @if node.state == NodeState::Lost { (button(Verb::ConfirmOff, &format!("Confirm that {name} is off"))) }
            @if has_turn { (button(Verb::Undrain, "Bring back")) }
            @else if node.standby { (button(Verb::Online, "End standby")) }
            @else { (button(Verb::Drain, "Drain")) (button(Verb::Standby, "Standby")) }
            @if node.maintenance { (button(Verb::Ready, "End maintenance")) }
            @else { (button(Verb::Maintenance, "Maintenance")) }
            @if context.model.status.fencing.enabled == Some(true) { (button(Verb::Fence, "Fence")) }
            (link_button(&url::of("/events", "node", name), "Events", Weight::Normal))
        }
    }
}

fn failure(node: &Node, forecast: Option<&Result<Summary>>) -> Markup {
    html! {
        h2 { @if node.state == NodeState::Lost { "Recovery" } @else { "If " (node.name) " failed now" } }
        @match forecast {
            None => p { "This is simulated only for an active node of a cluster with quorum." },
            Some(Err(error)) => (error_box(error)),
            Some(Ok(forecast)) => {
                @if !forecast.stable { p.warning { "In the simulation, the recovery does not finish." } }
                @else if forecast.not_running.is_empty() { p.outcome { "All resources would recover." } }
                @for it in &forecast.not_running {
                    p.warning { (resource_link(&it.resource)) " would not run: " (it.why) }
                }
                (plan::steps(&forecast.steps))
            }
        }
    }
}

fn resources(context: Context<'_>, node: &Node) -> Markup {
    let is_here = |it: &&Resource| node.ran.contains(&it.id);
    let is_past = node.state == NodeState::Lost || context.is_down();
    html! {
        h2 { @if is_past { "Ran here" } @else { "Runs here" } }
        @if node.ran.is_empty() { p { "No resource." } } @else {
            table.rows { tbody {
                @for resource in context.model.resources.iter().filter(is_here) {
                    tr {
                        th scope="row" { a.row href=(url::resource(&resource.id)) { (resource.id) } }
                        td { @if let Some(mark) = Mark::of(context, resource, &node.name) { (mark.render(None)) } }
                    }
                }
            } }
        }
    }
}

fn links(context: Context<'_>, node: &Node) -> Markup {
    let own = &context.model.status.seen_from;
    html! {
        h2 { "Links from " (own) }
        @if node.name == *own { p { "This node serves the page. Select another node to see the links to that node." } }
        @else if node.links.is_empty() || context.is_down() { p { "Not known." } }
        @else {
            table.rows { tbody {
                @for link in &node.links {
                    tr {
                        th scope="row" { "link " (link.number) }
                        td.mono { (link.address.as_deref().unwrap_or("")) }
                        td.result.is-bad[!link.up] { @if link.up { "up" } @else { (Icon::Failed) " down" } }
                    }
                }
            } }
        }
    }
}

fn fencing(context: Context<'_>, node: &Node) -> Markup {
    html! {
        h2 { "Fencing" }
        table.rows { tbody {
            tr {
                th.soft scope="row" { "devices" }
                td {
                    @if node.fence_devices.is_empty() { "none" }
                    (some_of(node.fence_devices.iter().map(|id| resource_link(id))))
                }
            }
            @if let Some(last) = &node.fencing {
                tr {
                    th.soft scope="row" { "last " (last.action) }
                    td {
                        @match last.state {
                            FencingState::Running => { "attempt " (last.attempt) " is running" }
                            FencingState::Failed => { span.is-bad { (Icon::Failed) " failed" } " at " (context.clock(last.at)) }
                            FencingState::Done => { "succeeded at " (context.clock(last.at)) }
                        }
                        @if let Some(says) = &last.says { br; (quote(says)) }
                    }
                }
            }
        } }
    }
}

fn attributes(node: &Node) -> Markup {
    html! {
        h2 { "Attributes" }
        @if node.attributes.is_empty() { p { "No attribute is set." } } @else {
            table.rows { tbody {
                @for (name, value) in &node.attributes { tr { th scope="row" { (name) } td.mono { (value) } } }
            } }
        }
    }
}

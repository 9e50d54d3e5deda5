//! The board: a table with a row for each resource and a column for each node. On a narrow screen,
//! the stylesheet displays it as a list.

use std::collections::{BTreeMap, HashMap};

use maud::{Markup, html};

use super::url;
use super::widgets::{Context, Icon, count, last_test, node_link, some_of};
use crate::model::{
    Instance, Node, NodeState, ReadyState, Resource, ResourceKind, ResourceRole, ResourceState,
};

/// With more rows than this, healthy resources are counted instead of listed.
const ROWS_MAX: usize = 50;
/// Replaces "runs" while a health check passes.
const ANSWERS: &str = "answers";

/// The state of a resource on one node.
#[derive(Clone, Copy, PartialEq)]
pub struct Mark {
    icon: Icon,
    word: &'static str,
}

impl Mark {
    pub fn of(context: Context<'_>, resource: &Resource, node: &str) -> Option<Mark> {
        // While the cluster is down on this node, the model has only the last known state.
        let is_past = context.is_down();
        let next = resource.next.iter().find(|next| next.node == node).filter(|_| !is_past);
        let instance = resource.instances.iter().find(|instance| instance.node == node);
        let is = |state| resource.readiness.iter().any(|it| it.node == node && it.state == state);
        let may_run = resource.may_run.iter().any(|it| it == node);
        let (icon, word) = match (instance, next.map(|next| next.role)) {
            (Some(it), Some(ResourceRole::Promoted)) if it.role != ResourceRole::Promoted => {
                (Icon::Next, "promoted next")
            }
            (Some(it), next) if !is_past && lacks_member(context, resource, it) => match next {
                Some(_) => (Icon::Next, "starting"),
                None => (Icon::Off, "runs in part"),
            },
            (Some(instance), _) => instance_mark(resource, instance, is_past),
            (None, Some(ResourceRole::Promoted)) => (Icon::Next, "promoted next"),
            (None, Some(_)) => (Icon::Next, "starts next"),
            _ if resource.failures.iter().any(|it| it.node == node) => (Icon::Failed, "failed"),
            _ if is_past => return None,
            _ if is(ReadyState::NotReady) => (Icon::Warn, "not ready"),
            // The row of its group says whether the node is ready.
            _ if may_run && is(ReadyState::Ready) && resource.group.is_none() => {
                (Icon::Fine, "ready")
            }
            _ if may_run => (Icon::May, "may run here"),
            _ => return None,
        };
        Some(Mark { icon, word })
    }

    /// Whether it says only if the node could take the resource over.
    fn is_standby(self) -> bool {
        matches!(self.icon, Icon::May | Icon::Fine | Icon::Warn)
    }

    /// With `node`, the mark includes the node's name, for narrow boards without column headings.
    pub fn render(self, node: Option<&str>) -> Markup {
        // `unseen` text is only for screen readers. The stylesheet hides `word` where space is
        // short.
        let class = match self.icon {
            Icon::May => Some("unseen"),
            Icon::Failed | Icon::Warn => None,
            _ if self.word == ANSWERS => Some("word checked"),
            _ => Some("word"),
        };
        html! {
            span class={ "mark m-" (self.icon.name()) } {
                (self.icon)
                @if let Some(node) = node.filter(|_| self.icon != Icon::May) { span.at { (node) " " } }
                span class=[class] { (self.word) }
            }
        }
    }
}

/// The instance of a group has the state of only those members that are active on its node.
fn lacks_member(context: Context<'_>, resource: &Resource, instance: &Instance) -> bool {
    let mut members = resource.members.iter().filter_map(|id| context.model.resource(id));
    instance.state == ResourceState::Running
        && members.any(|member| member.instances.iter().all(|it| it.node != instance.node))
}

fn nodes_not_ready(resource: &Resource) -> impl Iterator<Item = &String> {
    resource.readiness.iter().filter(|it| it.state == ReadyState::NotReady).map(|it| &it.node)
}

/// The icon and text for an active instance.
fn instance_mark(resource: &Resource, instance: &Instance, is_past: bool) -> (Icon, &'static str) {
    let tense = |present, past| if is_past { past } else { present };
    match (instance.state, instance.role) {
        (ResourceState::Unknown, ResourceRole::Promoted) => (Icon::Unknown, "was promoted"),
        (ResourceState::Unknown, _) => (Icon::Unknown, "was here"),
        (ResourceState::Failed | ResourceState::Degraded, _) => (Icon::Failed, "failed"),
        (ResourceState::Starting, _) => (Icon::Next, tense("starting", "was starting")),
        (ResourceState::Stopping, _) => (Icon::Off, tense("stopping", "was stopping")),
        _ if !resource.managed => (Icon::Hold, "unmanaged"),
        (_, ResourceRole::Promoted) => (Icon::Promoted, tense("promoted", "was promoted")),
        _ if resource.promotable => (Icon::Unpromoted, tense("unpromoted", "ran")),
        _ if resource.answers == Some(true) => (Icon::Run, tense(ANSWERS, "ran")),
        _ => (Icon::Run, tense("runs", "ran")),
    }
}

/// A node's state in a few words, with an icon unless it is healthy.
pub fn node_state(context: Context<'_>, node: &Node) -> (Option<Icon>, String) {
    let status = &context.model.status;
    let links_down = node.links.iter().filter(|link| !link.up).count();
    let is_local = node.name == status.seen_from;
    let (icon, word) = match node.state {
        _ if context.is_down() && is_local => (Icon::Failed, "down"),
        _ if context.is_down() => (Icon::Unknown, "unknown"),
        NodeState::Lost | NodeState::Offline if !status.live => (Icon::Failed, "unreachable"),
        _ if !status.live => (Icon::Failed, "no quorum"),
        NodeState::Lost => (Icon::Failed, "lost"),
        _ if !node.clean => (Icon::Failed, "unclean"),
        NodeState::Offline => (Icon::Warn, "offline"),
        NodeState::Joining | NodeState::Leaving => (Icon::Next, node.state.word()),
        _ if node.maintenance => (Icon::Hold, "maintenance"),
        _ if node.standby => (Icon::Hold, "standby"),
        _ if links_down > 0 => {
            return (Some(Icon::Warn), format!("{} down", count(links_down, "link")));
        }
        NodeState::Online => return (None, "online".into()),
    };
    (Some(icon), word.into())
}

/// A line of the board.
enum Row<'a> {
    Heading(&'static str),
    /// The name of a clone or bundle, above its members.
    Parent(&'a Resource),
    Resource {
        resource: &'a Resource,
        is_member: bool,
    },
    /// Healthy resources, counted by node. The row links to a search for `pattern`.
    Counted {
        label: String,
        pattern: String,
        resources: Vec<&'a Resource>,
    },
    /// The number of resources with problems that have no row.
    More(usize),
}

type ById<'a> = HashMap<&'a str, &'a Resource>;

/// Adds the rows of a resource. A clone of one primitive needs only one.
fn add_rows<'a>(resource: &'a Resource, is_member: bool, all: &ById<'a>, rows: &mut Vec<Row<'a>>) {
    let members: Vec<&Resource> =
        resource.members.iter().filter_map(|id| all.get(id.as_str()).copied()).collect();
    let wraps_primitive = resource.kind != ResourceKind::Group
        && matches!(members[..], [only] if only.kind == ResourceKind::Primitive);
    if members.is_empty() || wraps_primitive {
        rows.push(Row::Resource { resource, is_member });
        return;
    }
    rows.push(match resource.kind {
        ResourceKind::Group => Row::Resource { resource, is_member },
        _ => Row::Parent(resource),
    });
    members.into_iter().for_each(|member| add_rows(member, true, all, rows));
}

/// Whether a resource is in its configured state, without failures or nodes that are not ready.
pub fn is_healthy(resource: &Resource) -> bool {
    let wanted = match resource.wanted {
        ResourceRole::Stopped => ResourceState::Stopped,
        _ => ResourceState::Running,
    };
    // An entry in `next` is not always a move: it can name a node on which the resource runs.
    let stays =
        resource.next.iter().all(|to| resource.instances.iter().any(|it| it.node == to.node));
    resource.state == wanted
        && resource.failures.is_empty()
        && stays
        && nodes_not_ready(resource).next().is_none()
}

/// `vm-` for `vm-0417`, `web` for `web12`.
fn prefix(id: &str) -> &str {
    match id.find(['-', '_', '.']) {
        Some(at) => &id[..=at],
        None => id.trim_end_matches(|c: char| c.is_ascii_digit()),
    }
}

/// The rows of a board that would exceed [`ROWS_MAX`]. Resources with problems are listed; healthy
/// ones are counted by the [`prefix`] of their id. `tops` are the resources without a parent.
fn condensed_rows<'a>(tops: &[&'a Resource], all: &ById<'a>) -> Vec<Row<'a>> {
    let mut rows = Vec::new();
    let (healthy, mut others): (Vec<&Resource>, Vec<_>) =
        tops.iter().partition(|it| is_healthy(it));
    others.sort_by_key(|it| it.state != ResourceState::Failed);
    for (index, resource) in others.iter().enumerate() {
        if rows.len() >= ROWS_MAX {
            rows.push(Row::More(others.len() - index));
            break;
        }
        add_rows(resource, false, all, &mut rows);
    }
    let mut by_prefix: BTreeMap<&str, Vec<&Resource>> = BTreeMap::new();
    for resource in healthy {
        by_prefix.entry(prefix(&resource.id)).or_default().push(resource);
    }
    let mut sets: Vec<_> = by_prefix.into_iter().collect();
    sets.sort_by_key(|(_, resources)| std::cmp::Reverse(resources.len()));
    let rest = sets.split_off(sets.len().min(ROWS_MAX / 2));
    if !rows.is_empty() && !sets.is_empty() {
        rows.push(Row::Heading("Without problems"));
    }
    for (prefix, resources) in sets {
        let pattern = format!("{prefix}*");
        rows.push(match resources[..] {
            [resource] => Row::Resource { resource, is_member: false },
            _ => Row::Counted { label: pattern.clone(), pattern, resources },
        });
    }
    if !rest.is_empty() {
        let resources = rest.into_iter().flat_map(|(_, resources)| resources).collect();
        rows.push(Row::Counted { label: "others".into(), pattern: "*".into(), resources });
    }
    rows
}

/// The board of the whole cluster.
pub fn overview(context: Context<'_>) -> Markup {
    let resources = &context.model.resources;
    let all: ById<'_> = resources.iter().map(|it| (it.id.as_str(), it)).collect();
    let tops: Vec<&Resource> = resources.iter().filter(|it| it.parent.is_none()).collect();
    let (devices, services): (Vec<&Resource>, Vec<_>) = tops.iter().partition(|it| it.fence_device);
    let mut rows = Vec::new();
    services.into_iter().for_each(|resource| add_rows(resource, false, &all, &mut rows));
    rows.extend(devices.first().map(|_| Row::Heading("Fencing")));
    devices.into_iter().for_each(|device| add_rows(device, false, &all, &mut rows));
    if rows.len() > ROWS_MAX {
        rows = condensed_rows(&tops, &all);
    }
    table(context, &rows)
}

/// A board with one row for each of these resources.
pub fn of(context: Context<'_>, resources: &[&Resource]) -> Markup {
    let rows = resources.iter().map(|resource| Row::Resource { resource, is_member: false });
    table(context, &rows.collect::<Vec<_>>())
}

// The ARIA `role` attributes are explicit, because browsers drop the implicit ones when the
// stylesheet displays a table as a list.
fn table(context: Context<'_>, rows: &[Row<'_>]) -> Markup {
    let nodes = &context.model.nodes;
    // CSS classes that set the width below which the board becomes a list.
    let size = match nodes.len() {
        ..=3 => "",
        4 => "four",
        5..=6 => "six",
        7..=16 => "many",
        _ => "many list",
    };
    let is_many = nodes.len() > 6;
    let states: Vec<_> = nodes.iter().map(|node| node_state(context, node)).collect();
    let healthy = states.iter().filter(|(icon, _)| icon.is_none()).count();
    let has_counts = rows.iter().any(|row| matches!(row, Row::Counted { .. }));
    let symbols = [
        (Icon::Run, "runs"),
        (Icon::Promoted, "promoted"),
        (Icon::Unpromoted, "unpromoted"),
        (Icon::Fine, "ready"),
        (Icon::Next, "next"),
        (Icon::Unknown, "was here"),
    ];
    html! {
        div class={ "fits " (size) } {
            table.board.stale[!context.model.status.live] role="table" aria-label="Resources by node" {
                thead role="rowgroup" {
                    tr role="row" {
                        th role="columnheader" { span.unseen { "Resource" } }
                        @for (node, (icon, word)) in nodes.iter().zip(&states) {
                            th.plain[icon.is_none()] role="columnheader" scope="col" {
                                (node_link(&node.name))
                                small class=[icon.and_then(Icon::colour)] {
                                    @if let Some(icon) = icon { (icon) " " }
                                    (word)
                                    @if node.dc && context.model.status.live { " · DC" }
                                }
                            }
                        }
                        @if is_many && healthy > 0 {
                            th.rest role="columnheader" {
                                a href=(url::find("*")) { (count(healthy, "node")) } small { "online" }
                            }
                        }
                    }
                }
                tbody role="rowgroup" { @for one in rows { (row(context, one)) } }
            }
            p.legend {
                span.mark.grid { (Icon::May) "may run there" }
                @if is_many { @for (icon, word) in symbols { span.mark.grid { (icon) (word) } } }
                @if has_counts { span { "A number counts running resources. Open a row to list them." } }
            }
        }
    }
}

fn row(context: Context<'_>, row: &Row<'_>) -> Markup {
    let nodes = &context.model.nodes;
    let name = |resource: &Resource| {
        heading(
            &url::resource(&resource.id),
            &resource.id,
            about(resource),
            resource.last_test.map(|it| last_test(context, it)),
        )
    };
    match row {
        Row::Heading(text) => html! {
            tr.part role="row" { th role="rowheader" colspan=(nodes.len() + 1) { (text) } }
        },
        Row::More(more) => html! {
            tr role="row" {
                th role="rowheader" colspan=(nodes.len() + 1) {
                    a.row href="/find?problems=1" { (count(*more, "more resource")) " with problems" }
                }
            }
        },
        Row::Parent(resource) => html! {
            tr.group role="row" { (name(resource)) td role="cell" colspan=(nodes.len().max(1)) {} }
        },
        Row::Resource { resource, is_member } => {
            let marks: Vec<_> =
                nodes.iter().map(|it| Mark::of(context, resource, &it.name)).collect();
            let icons = marks.iter().flatten().filter(|it| !it.is_standby()).map(|it| it.icon);
            let active = icons.clone().count();
            // A narrow board then shows "on N nodes" instead of each node.
            let is_brief = active > 2
                && icons.clone().all(|icon| icon == Icon::Run)
                && nodes_not_ready(resource).next().is_none();
            html! {
                tr.whole[resource.kind == ResourceKind::Group].member[*is_member].in-brief[is_brief] role="row" {
                    (name(resource))
                    @if active == 0 {
                        td role="cell" colspan=(nodes.len().max(1)) { (inactive(context, resource)) }
                    } @else {
                        @for (node, mark) in nodes.iter().zip(&marks) {
                            td.spare[mark.is_some_and(|mark| mark.icon == Icon::May)] role="cell" {
                                @if let Some(mark) = mark { (mark.render(Some(&node.name))) }
                            }
                        }
                    }
                    @if is_brief { (brief(&format!("on {active} nodes"))) }
                }
            }
        }
        Row::Counted { label, pattern, resources } => {
            let mut counts: HashMap<&str, usize> = HashMap::new();
            for instance in resources.iter().flat_map(|resource| &resource.instances) {
                *counts.entry(&instance.node).or_default() += 1;
            }
            let stopped = resources.iter().filter(|it| it.instances.is_empty()).count();
            let about = match stopped {
                0 => resources.len().to_string(),
                _ => format!("{}, {stopped} disabled", resources.len()),
            };
            html! {
                tr.in-brief role="row" {
                    (heading(&url::find(pattern), label, &about, None))
                    @for node in nodes {
                        td role="cell" {
                            @if let Some(count) = counts.get(node.name.as_str()) { span.mark.m-count { (count) } }
                        }
                    }
                    (brief(&format!("{} on {}", resources.len() - stopped, count(counts.len(), "node"))))
                }
            }
        }
    }
}

fn heading(href: &str, name: &str, about: &str, tested: Option<Markup>) -> Markup {
    html! {
        th role="rowheader" scope="row" {
            a.row href=(href) { (name) } " " span.about.name { (about) }
            @if let Some(tested) = tested { " " small.tested { (tested) } }
        }
    }
}

/// Replaces the cells of a row on a narrow board.
fn brief(text: &str) -> Markup {
    html! { td.brief role="cell" { span.mark.m-run { (Icon::Run) (text) } } }
}

fn inactive(context: Context<'_>, resource: &Resource) -> Markup {
    let (class, word) = match (resource.wanted, context.is_down()) {
        (_, true) => ("m-off", "not known"),
        (ResourceRole::Stopped, _) => ("m-off", "disabled on all nodes"),
        _ if !context.model.status.live => ("m-off", "not running in this partition"),
        _ => ("m-failed", "stopped on all nodes"),
    };
    html! {
        span class={ "mark " (class) } { (Icon::Off) (word) }
        @if !context.is_down() && nodes_not_ready(resource).next().is_some() {
            " " span.mark.m-warn { (Icon::Warn) "not ready: " (some_of(nodes_not_ready(resource))) }
        }
    }
}

/// A short hint at what a resource is.
fn about(resource: &Resource) -> &str {
    let parameter = ["ip", "directory"].into_iter().find_map(|name| resource.parameters.get(name));
    let agent = resource.agent.as_deref().and_then(|agent| agent.rsplit(':').next());
    let is_short = |text: &&str| text.len() <= 40;
    let specific = resource.description.iter().chain(parameter).map(String::as_str).find(is_short);
    specific.or(agent).unwrap_or(resource.kind.word())
}

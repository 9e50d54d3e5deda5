//! The board: a table with a row for each resource and a column for each node. On a narrow screen,
//! the stylesheet displays it as a list.
//!
//! A group has one row. Its parts follow if the address of the page names the group, or if they have
//! failed. So they need no script, and an update of the board cannot hide them again.

mod mark;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use maud::{Markup, html};

pub use mark::Mark;

use super::url;
use super::widgets::{Context, Icon, count, last_test, node_link, some_of};
use crate::model::{
    Node, NodeState, ReadyState, Resource, ResourceKind, ResourceRole, ResourceState,
};

/// With more rows than this, healthy resources are counted instead of listed.
const ROWS_MAX: usize = 50;
/// The parameter of the overview that names a group whose parts are shown.
pub const PARTS: &str = "parts";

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
    /// A group, with the link that shows or hides its parts.
    Group {
        resource: &'a Resource,
        is_member: bool,
        is_open: bool,
        toggle: String,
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

/// What decides the rows of the overview.
struct Listing<'a> {
    by_id: HashMap<&'a str, &'a Resource>,
    /// The groups whose parts the user has asked for.
    open: &'a BTreeSet<String>,
}

impl Listing<'_> {
    /// The overview in which this group is open if it is now closed, and the reverse.
    fn toggle(&self, id: &str) -> String {
        let this = BTreeSet::from([id.to_owned()]);
        let open = self.open.symmetric_difference(&this).map(|it| (PARTS, Some(it.as_str())));
        url::at(&url::with("/", &Vec::from_iter(open)), &anchor(id))
    }
}

/// The id of a group's link to its parts.
fn anchor(id: &str) -> String {
    format!("parts-of-{id}")
}

fn has_failed(part: &Resource) -> bool {
    part.state == ResourceState::Failed || !part.failures.is_empty()
}

fn nodes_not_ready(resource: &Resource) -> impl Iterator<Item = &String> {
    resource.readiness.iter().filter(|it| it.state == ReadyState::NotReady).map(|it| &it.node)
}

/// Adds the rows of a resource. A clone of one primitive needs only one.
fn add_rows<'a>(
    resource: &'a Resource,
    is_member: bool,
    all: &Listing<'a>,
    rows: &mut Vec<Row<'a>>,
) {
    let members: Vec<&Resource> =
        resource.members.iter().filter_map(|id| all.by_id.get(id.as_str()).copied()).collect();
    let wraps_primitive = resource.kind != ResourceKind::Group
        && matches!(members[..], [only] if only.kind == ResourceKind::Primitive);
    if members.is_empty() || wraps_primitive {
        rows.push(Row::Resource { resource, is_member });
        return;
    }
    let is_group = resource.kind == ResourceKind::Group;
    let is_open = !is_group || all.open.contains(&resource.id);
    rows.push(match is_group {
        true => Row::Group { resource, is_member, is_open, toggle: all.toggle(&resource.id) },
        false => Row::Parent(resource),
    });
    let shown = members.into_iter().filter(|it| is_open || has_failed(it));
    shown.for_each(|member| add_rows(member, true, all, rows));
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
fn condensed_rows<'a>(tops: &[&'a Resource], all: &Listing<'a>) -> Vec<Row<'a>> {
    let mut rows = Vec::new();
    let (healthy, mut others): (Vec<&Resource>, Vec<_>) =
        tops.iter().partition(|it| is_healthy(it) && !all.open.contains(&it.id));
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

/// The board of the whole cluster, with all parts of the groups in `open`.
pub fn overview(context: Context<'_>, open: &BTreeSet<String>) -> Markup {
    let resources = &context.model.resources;
    let all = Listing { by_id: resources.iter().map(|it| (it.id.as_str(), it)).collect(), open };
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
        (Icon::Fine, ReadyState::Ready.text()),
        (Icon::Unchecked, mark::UNCHECKED),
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
        let tested = resource.last_test.map(|it| last_test(context, it));
        let mut notes = Vec::from_iter(tested);
        if let Row::Group { is_open, toggle, .. } = row {
            let check = check_note(context, resource).map(|text| html! { (text) });
            notes.splice(0..0, [parts_link(resource, *is_open, toggle)].into_iter().chain(check));
        }
        heading(&url::resource(&resource.id), &resource.id, about(context, resource), &notes)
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
        Row::Resource { resource, is_member } | Row::Group { resource, is_member, .. } => {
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
                    (heading(&url::find(pattern), label, &about, &[]))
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

fn heading(href: &str, name: &str, about: &str, notes: &[Markup]) -> Markup {
    html! {
        th role="rowheader" scope="row" {
            a.row href=(href) { (name) } " " span.about.name { (about) }
            @if !notes.is_empty() {
                " " small.notes { @for (index, note) in notes.iter().enumerate() { @if index > 0 { " · " } (note) } }
            }
        }
    }
}

/// A check that passes needs no note, because the node's mark then says "answers".
fn check_note(context: Context<'_>, group: &Resource) -> Option<&'static str> {
    let mut parts = group.members.iter().filter_map(|id| context.model.resource(id));
    match group.answers {
        _ if !parts.any(Resource::is_health_check) => Some("no check"),
        Some(false) if !group.instances.is_empty() && !context.is_down() => Some("no answer"),
        _ => None,
    }
}

fn parts_link(group: &Resource, is_open: bool, toggle: &str) -> Markup {
    let verb = if is_open { "hide " } else { "show " };
    html! {
        a id=(anchor(&group.id)) href=(toggle) {
            (verb) (count(group.members.len(), "part")) span.unseen { " of " (group.id) }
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

/// A short hint at what a resource is. For a group, that is its address.
fn about<'a>(context: Context<'a>, resource: &'a Resource) -> &'a str {
    let own = ["ip", "directory"].into_iter().find_map(|name| resource.parameters.get(name));
    let mut members = resource.members.iter().filter_map(|id| context.model.resource(id));
    let parameter = own.or_else(|| members.find_map(|it| it.parameters.get("ip")));
    let agent = resource.agent.as_deref().and_then(|agent| agent.rsplit(':').next());
    let is_short = |text: &&str| text.len() <= 40;
    let specific = resource.description.iter().chain(parameter).map(String::as_str).find(is_short);
    specific.or(agent).unwrap_or(resource.kind.word())
}

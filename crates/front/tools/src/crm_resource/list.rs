//! Queries: resource lists, operation history, locations and XML configuration.

use base::CrmExit;
use cib::history::{Entry, last_start_and_stop};
use scheduler::model::Variant;
use scheduler::status_text::{self, Line};
use xml::Element;

use super::Job;
use crate::output::{Fail, text_element};
use status::clock::ctime;
use status::{Sections, Show};

fn all_resources() -> Show {
    Show { sections: Sections::RESOURCES, inactive: true, ..Show::default() }
}

/// `-L`: every resource with its state.
pub(super) fn all(job: &mut Job<'_>) -> Result<CrmExit, Fail> {
    let mut show = Show { description: true, ..all_resources() };
    show.only_resources = job.name().map(|name| vec![name.to_owned()]);
    let items = without_nodes(job, &show);
    let mut lines = vec![Line::plain(0, "Full List of Resources:")];
    if items.is_empty() {
        lines.push(Line::plain(1, "No resources"));
    }
    lines.extend(items);
    job.out.text(&status_text::render(&lines));
    job.out.xml(|| job.cluster.view.resources_xml(&show));
    Ok(CrmExit::Ok)
}

/// The resource list without the nodes on which primitives run; `-W` shows those.
fn without_nodes(job: &Job<'_>, show: &Show) -> Vec<Line> {
    let (view, style) = (&job.cluster.view, job.cluster.view.style(show));
    let plain = |rsc, level| {
        let text = view.sched.primitive_text(rsc, view.sched.printable_id(rsc), None, 1, style);
        view.sched.resource_line(rsc, level, text)
    };
    let mut items = Vec::new();
    for rsc in view.sched.top.iter().copied().filter(|rsc| view.is_resource_selected(show, *rsc)) {
        let r = &view.sched.rscs[rsc];
        if r.removed && !view.sched.is_active(rsc, false) {
            continue;
        }
        match r.variant {
            Variant::Primitive => items.push(plain(rsc, 1)),
            Variant::Group => {
                let mut lines = view.resource_lines(rsc, 1, show);
                lines.truncate(1);
                items.extend(lines);
                items.extend(r.children.iter().map(|member| plain(*member, 2)));
            }
            Variant::Clone | Variant::Bundle => items.extend(view.resource_lines(rsc, 1, show)),
        }
    }
    items
}

/// `-l`: the ids of all primitives, instances included.
pub(super) fn raw(job: &mut Job<'_>) -> Result<CrmExit, Fail> {
    let sched = &job.cluster.view.sched;
    let mut ids = Vec::new();
    for top in &sched.top {
        for leaf in sched.leaves(*top) {
            ids.push(sched.rscs[leaf].id.to_string());
        }
    }
    for id in &ids {
        job.out.line(id);
    }
    if ids.is_empty() {
        job.out.line("NO resources configured");
    }
    job.out.xml(|| {
        let mut list = Element::new("list")
            .with("name", "resource names")
            .with("count", ids.len().to_string());
        for id in &ids {
            let mut item = text_element("item", id);
            item.set("name", "resource");
            list.push(item);
        }
        list
    });
    Ok(CrmExit::Ok)
}

/// `-O` and `-o`: lists recorded operations. `active` (`-O`) omits those superseded by a later
/// start or stop.
pub(super) fn operations(job: &mut Job<'_>, active: bool) -> Result<CrmExit, Fail> {
    let wanted_node = job.node()?.map(|node| job.cluster.view.sched.nodes[node].name.to_string());
    let wanted = job.name().map(str::to_owned);
    let cib = job.cluster.view.cib.clone();
    let mut xml = Element::new("operations");
    for state in cib.child("status").into_iter().flat_map(Element::children) {
        let node = state.get("uname").unwrap_or("");
        if state.name() != "node_state"
            || wanted_node.as_deref().is_some_and(|wanted| wanted != node)
        {
            continue;
        }
        let online = job
            .cluster
            .view
            .sched
            .node_by_name(node)
            .is_some_and(|ix| job.cluster.view.sched.nodes[ix].online);
        if !online {
            continue;
        }
        for history in state.at(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::children) {
            let id = history.id().unwrap_or("");
            if wanted.as_deref().is_some_and(|wanted| wanted != id) {
                continue;
            }
            let mut ops: Vec<&Element> =
                history.children().filter(|op| op.name() == "lrm_rsc_op").collect();
            ops.sort_by_key(|op| Entry(op).call().unwrap_or(0));
            if active {
                ops = still_active(ops);
            }
            for op in ops {
                show_operation(job, node, id, history, op, &mut xml);
            }
        }
    }
    job.out.xml(|| xml);
    Ok(CrmExit::Ok)
}

/// The operations since the last start, unless a stop followed.
fn still_active(ops: Vec<&Element>) -> Vec<&Element> {
    let (start, stop) = last_start_and_stop(ops.iter().copied().map(Entry));
    if stop.is_some() && stop > start {
        return Vec::new();
    }
    ops.into_iter().skip(start.unwrap_or(0)).collect()
}

fn show_operation(
    job: &mut Job<'_>,
    node: &str,
    id: &str,
    history: &Element,
    op: &Element,
    xml: &mut Element,
) {
    let attr = |name: &str| op.get(name).unwrap_or("").to_owned();
    let entry = Entry(op);
    let key = entry.key().unwrap_or("").to_owned();
    let (code, status) = (entry.code_text().unwrap_or(""), entry.status_number().unwrap_or(0));
    let agent_part = |name: &str| history.get(name).unwrap_or("").to_owned();
    let (class, provider, kind) = (agent_part("class"), agent_part("provider"), agent_part("type"));
    let head = match job.cluster.find(id) {
        Some(rsc) => {
            let style = job.cluster.view.style(&all_resources());
            job.cluster.view.sched.primitive_text(rsc, id, None, 1, style)
        }
        None => format!("{id}\t(unknown):\t Unknown"),
    };
    let changed = entry.changed().filter(|at| *at > 0);
    let when = changed.map(|at| format!(", last-rc-change='{}'", ctime(at))).unwrap_or_default();
    job.out.line(&format!(
        "{}: {key} (node={node}, call={}, rc={}{when}, exec={}ms): {}",
        head.trim_end(),
        attr("call-id"),
        code,
        attr("exec-time"),
        job.cluster.view.wording().status(status)
    ));
    let mut element = Element::new("operation")
        .with("op", key)
        .with("node", node)
        .with("call", attr("call-id"))
        .with("rc", code)
        .with("status", job.cluster.view.wording().status(status))
        .with("rsc", id)
        .with("agent", format!("{class}:{provider}:{kind}"));
    if let Some(at) = changed {
        element.set("last-rc-change", ctime(at));
    }
    element.set("exec-time", attr("exec-time"));
    xml.push(element);
}

/// `-W`: where a resource runs.
pub(super) fn locate(job: &mut Job<'_>) -> Result<CrmExit, Fail> {
    let name = job.required_name()?;
    let found = job.cluster.running_on(name)?;
    if found.is_empty() {
        job.out.err(&format!("resource {name} is NOT running"));
    }
    for place in &found {
        if job.out.quiet {
            job.out.line(&place.node);
        } else {
            job.out.line(&format!("resource {name} is running on: {place}"));
        }
    }
    job.out.xml(|| {
        let mut nodes = Element::new("nodes").with("resource", name);
        for place in &found {
            let mut element = text_element("node", &place.node);
            if place.promoted {
                element.set("state", "promoted");
            }
            nodes.push(element);
        }
        nodes
    });
    Ok(CrmExit::Ok)
}

/// `-q` and `-w`: prints a resource's XML, with or without template expansion.
pub(super) fn xml(job: &mut Job<'_>, expanded: bool) -> Result<CrmExit, Fail> {
    let rsc = job.cluster.configured_as(job.required_name()?)?;
    let shown = rsc;
    let r = &job.cluster.view.sched.rscs[rsc];
    let id = r.xml.id().unwrap_or("").to_owned();
    let element = if expanded {
        (*r.xml).clone()
    } else {
        let resources = job.cluster.view.cib.at(&["configuration", "resources"]);
        resources.and_then(|all| all.find_id(&id)).cloned().unwrap_or_else(|| (*r.xml).clone())
    };
    let show = all_resources();
    let lines = job.cluster.view.resource_lines(shown, 0, &show);
    // For a group, show only the members.
    let members = job.cluster.view.sched.rscs[shown].variant == Variant::Group;
    let text: String = lines
        .into_iter()
        .filter_map(|line| match (members, line.level) {
            (true, 0) => None,
            (true, level) => Some(Line { level: level - 1, ..line }),
            (false, _) => Some(line),
        })
        .map(|line| {
            if line.level == 0 {
                format!("{}\n", line.text)
            } else {
                format!("{:w$}* {}\n", "", line.text, w = 2 * line.level)
            }
        })
        .collect();
    job.out.text(&format!("{text}Resource XML:\n{}", element.to_pretty()));
    let status = job.cluster.view.resource_xml(shown, &show);
    job.out.xml(|| {
        let mut config = Element::new("resource_config");
        if let Some(status) = status {
            config.push(status);
        }
        config.push(text_element("xml", &element.to_pretty()));
        config
    });
    Ok(CrmExit::Ok)
}

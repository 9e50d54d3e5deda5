//! The series that come from the CIB.

use base::Score;
use scheduler::ClusterState;
use scheduler::ids::{NodeIx, RscIx};
use scheduler::model::{Attrs, NodeKind, Role, Variant};
use scheduler::rules::{RuleInput, unpack_blocks};
use status::facts::{Operation, ResourceHistory};
use status::{Show, View};
use xml::Element;

use super::exposition::Exposition;

/// The timeout of an action for which none is configured.
const DEFAULT_TIMEOUT_MS: u32 = 20_000;

pub fn write(out: &mut Exposition, mut view: View) {
    let histories = view.histories(&Show::everything());
    // As in `crm_mon`, a resource that was only probed on a node has no history there.
    let histories: Vec<(NodeIx, ResourceHistory)> = histories
        .into_iter()
        .flat_map(|(node, all)| all.into_iter().map(move |history| (node, history)))
        .filter(|(_, history)| history.fail_count > 0 || !history.operations.is_empty())
        .collect();
    options(out, &view);
    nodes(out, &view);
    resources(out, &view);
    locations(out, &view);
    failures(out, &view.sched, &histories);
    actions(out, &view, &histories);
}

fn score(value: i32) -> f64 {
    match value {
        _ if value >= Score::INFINITY.value() => f64::INFINITY,
        _ if value <= -Score::INFINITY.value() => f64::NEG_INFINITY,
        _ => value.into(),
    }
}

fn options(out: &mut Exposition, view: &View) {
    let options = &view.sched.options;
    out.gauge("ha_cluster_pacemaker_stonith_enabled", "Whether fencing is enabled.")
        .flag(&[], options.fencing);
    let help = "Whether the whole cluster is in maintenance mode.";
    out.gauge("ha_cluster_pacemaker_maintenance_mode_enabled", help).flag(&[], options.maintenance);
    if let Some(time) = view.cib.get("cib-last-written").and_then(status::clock::from_ctime) {
        let help = "When the configuration was last changed, in seconds since 1970.";
        out.gauge("ha_cluster_pacemaker_config_last_change", help).add(&[], time as f64);
    }
}

fn nodes(out: &mut Exposition, view: &View) {
    let sched = &view.sched;
    let help = "Whether a node is in a state (1) or not (0).";
    let mut family = out.gauge("ha_cluster_pacemaker_nodes", help);
    for n in sched.node_order.iter().map(|node| &sched.nodes[*node]) {
        let kind = if n.kind == NodeKind::Cluster { "member" } else { "remote" };
        for (status, value) in [
            ("online", n.online),
            ("standby", n.standby),
            ("standby_onfail", n.fail_standby),
            ("maintenance", n.maintenance),
            ("pending", n.pending),
            ("unclean", n.unclean),
            ("shutdown", n.shutdown),
            ("expected_up", n.expected_up),
            ("dc", n.is_dc),
        ] {
            family.flag(&[("node", &n.name), ("status", status), ("type", kind)], value);
        }
    }
    let help = "An attribute of a node; always 1.";
    let mut family = out.gauge("ha_cluster_pacemaker_node_attributes", help);
    for node in sched.node_order.iter().copied().filter(|node| sched.nodes[*node].online) {
        for (name, value, _) in view.attributes(node) {
            // Secrets are masked, because the metrics port needs no login.
            let value = status::secrets::Secrets::default().shown(&name, &value);
            family.add(&[("name", &name), ("node", &sched.nodes[node].name), ("value", &value)], 1);
        }
    }
}

fn resources(out: &mut Exposition, view: &View) {
    let sched = &view.sched;
    let help = "Whether a resource is in a state (1) or not (0), for each node where it is active.";
    let mut family = out.gauge("ha_cluster_pacemaker_resources", help);
    for (top, rsc) in sched
        .top
        .iter()
        .flat_map(|top| view.parts_of(*top).into_iter().map(move |rsc| (&sched.rscs[*top], rsc)))
    {
        let r = &sched.rscs[rsc];
        let is_active = sched.is_active(rsc, true);
        if r.removed && !is_active {
            continue;
        }
        let parent = r.parent.map(|parent| &sched.rscs[parent]);
        let group = parent.filter(|parent| parent.variant == Variant::Group);
        let is_cloned = matches!(top.variant, Variant::Clone | Variant::Bundle);
        let role = match r.orig_role {
            Role::Started if sched.rscs[sched.top_below_bundle(rsc)].promotable => Role::Unpromoted,
            role => role,
        };
        let (agent, role) = (view.agent_text(rsc), role.name().to_lowercase());
        let nodes = r.active.iter().map(|node| sched.nodes[*node].name.as_str());
        for node in nodes.chain(r.active.is_empty().then_some("")) {
            for (status, value) in [
                ("active", is_active),
                ("orphaned", r.removed),
                ("blocked", r.blocked),
                ("failed", r.failed),
                ("failure_ignored", r.ignore_failure),
            ] {
                let labels = [
                    ("agent", agent.as_str()),
                    ("clone", if is_cloned { &top.id } else { "" }),
                    ("group", group.map_or("", |group| &group.id)),
                    ("managed", if r.managed { "true" } else { "false" }),
                    ("node", node),
                    ("resource", sched.printable_id(rsc)),
                    ("role", &role),
                    ("status", status),
                ];
                family.flag(&labels, value);
            }
        }
    }
}

fn locations(out: &mut Exposition, view: &View) {
    let help = "The score of a location constraint, for each node that it matches.";
    let mut family = out.gauge("ha_cluster_pacemaker_location_constraints", help);
    let section = view.cib.at(&["configuration", "constraints"]).into_iter();
    for constraint in section.flat_map(|section| section.children_named("rsc_location")) {
        let resource = constraint.get("rsc").or(constraint.get("rsc-pattern")).unwrap_or("");
        let role = constraint.get("role").or_else(|| constraint.child("rule")?.get("role"));
        let role = role.unwrap_or("").to_lowercase();
        for (node, value) in view.location_scores(constraint) {
            let labels = [
                ("constraint", constraint.id().unwrap_or("")),
                ("node", &view.sched.nodes[node].name),
                ("resource", resource),
                ("role", &role),
            ];
            family.add(&labels, score(value));
        }
    }
}

fn failures(out: &mut Exposition, sched: &ClusterState, histories: &[(NodeIx, ResourceHistory)]) {
    let mut write = |name, help, value: fn(&ResourceHistory) -> f64| {
        let mut family = out.gauge(name, help);
        for (node, history) in histories {
            let labels = [("node", sched.nodes[*node].name.as_str()), ("resource", &history.id)];
            family.add(&labels, value(history));
        }
    };
    write(
        "ha_cluster_pacemaker_fail_count",
        "The failures of a resource on a node since the last cleanup; +Inf bans it from the node.",
        |history| score(history.fail_count),
    );
    write(
        "ha_cluster_pacemaker_migration_threshold",
        "The number of failures after which a resource leaves a node.",
        |history| history.migration_threshold.into(),
    );
}

fn actions(out: &mut Exposition, view: &View, histories: &[(NodeIx, ResourceHistory)]) {
    let sched = &view.sched;
    let mut rows = Vec::new();
    for (node, history) in histories {
        let id = &history.id;
        let rsc = sched.find_resource(id).or_else(|| sched.find_resource(&format!("{id}:0")));
        let Some(rsc) = rsc else { continue };
        // Newest first: if a task was recorded twice, `Family::add` keeps only the first series. A
        // negative call id marks a pending action.
        for op in history.operations.iter().rev().filter(|op| op.task != "probe" && op.call >= 0) {
            let Some(took) = op.exec_ms.as_deref().and_then(|ms| ms.parse::<u32>().ok()) else {
                continue;
            };
            let labels =
                [("node", sched.nodes[*node].name.as_str()), ("resource", id), ("task", &op.task)];
            rows.push((labels, [took, timeout_ms(view, rsc, *node, op)]));
        }
    }
    let families = [
        ("quorate_action_duration_seconds", "How long the last recorded action took."),
        ("quorate_action_timeout_seconds", "The timeout of an action."),
    ];
    for (column, (name, help)) in families.into_iter().enumerate() {
        let mut family = out.gauge(name, help);
        for (labels, ms) in &rows {
            family.add(labels, f64::from(ms[column]) / 1000.0);
        }
    }
}

/// Computes an action's timeout from the configuration, because the history does not record it.
/// Source: `spec/scheduler-actions.md` §2.
fn timeout_ms(view: &View, rsc: RscIx, node: NodeIx, op: &Operation) -> u32 {
    let sched = &view.sched;
    let ms = |text: &str| base::interval::parse_ms(text).ok();
    let interval = u32::try_from(op.interval_ms).unwrap_or(0);
    let input = RuleInput {
        now: view.now,
        node_attrs: Some(&sched.nodes[node].attrs),
        agent: Some(sched.agent(rsc)),
        op: Some((&op.task, interval)),
        ..RuleInput::default()
    };
    let from_meta = |parent: &Element| {
        let mut meta = Attrs::new();
        unpack_blocks(parent, "meta_attributes", None, &input, false, &mut meta);
        ms(meta.get("timeout")?)
    };
    let r = &sched.rscs[rsc];
    let of_device = || {
        let params = (r.fence_device && op.task == "start").then(|| sched.params(rsc, Some(node)));
        ms(params?.get("pcmk_monitor_timeout")?)
    };
    let configured = r.xml.child("operations").into_iter().flat_map(Element::children).find(|it| {
        it.get("name") == Some(&op.task) && it.get("interval").and_then(ms).unwrap_or(0) == interval
    });
    of_device()
        .or_else(|| ms(configured?.get("timeout")?))
        .or_else(|| from_meta(configured?))
        .or_else(|| from_meta(view.cib.at(&["configuration", "op_defaults"])?))
        .filter(|ms| *ms > 0)
        .unwrap_or(DEFAULT_TIMEOUT_MS)
}

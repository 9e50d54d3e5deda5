//! What the administrator does, and how the CIB shows it.

use ::admin::cleanup::Cleanup;
use generate::parts::{element, list, pairs};
use pacemaker_client::cib::Op;
use status::jobs::Job;
use status::jobs::turn::{Stage, Turn};
use xml::Element;

use super::cluster::{Cluster, Event};
use super::mix::{SERVICE, pick};
pub(super) use super::setting::Setting;
use crate::stack::admin::{self, has_node_attribute, value_in};
use crate::stack::agents::INVALID;
use crate::stack::host::ADMIN;

impl Setting {
    pub fn all(nodes: usize) -> impl Iterator<Item = Setting> {
        use Setting::*;
        let of_nodes = (0..nodes).flat_map(|at| [NodeMaintenance(at), Standby(at)]);
        [Maintenance, Unmanaged, OnlyMonitored, Disabled, InvalidParameter, Turn]
            .into_iter()
            .chain(of_nodes)
    }

    pub fn is_on(self, cib: &Element) -> bool {
        let service = || cib.at(&["configuration", "resources", "primitive"]);
        match self {
            Setting::Maintenance => {
                value_in(cib.at(&["configuration", "crm_config"]), "maintenance-mode")
                    == Some("true")
            }
            Setting::NodeMaintenance(at) => {
                has_node_attribute(cib, &format!("n{}", at + 1), "maintenance")
            }
            Setting::Standby(at) => has_node_attribute(cib, &format!("n{}", at + 1), "standby"),
            Setting::Unmanaged => value_in(service(), "maintenance") == Some("true"),
            Setting::OnlyMonitored => value_in(service(), "is-managed") == Some("false"),
            Setting::Disabled => value_in(service(), "target-role") == Some("Stopped"),
            Setting::InvalidParameter => value_in(service(), INVALID) == Some("true"),
            Setting::Turn => status::jobs::has_any(cib),
        }
    }

    pub fn set(self, cluster: &mut Cluster, on: bool) {
        let Some(at) = terminal(cluster) else { return };
        cluster.log(format_args!("n{}: the administrator sets {self:?} to {on}", at + 1));
        cluster.events.extend([(at, Event::SettingChanged), (at, Event::Sets(self, on))]);
        let of_service = |kind, name, value: &str| {
            let set = pairs(kind, &format!("{SERVICE}-{kind}"), &[(name, value)]);
            (Op::Modify, "resources", element("primitive", &[("id", SERVICE)]).with_child(set))
        };
        let word = on.to_string();
        cluster.with_host(at, |host, env| {
            let (op, section, data) = match self {
                Setting::NodeMaintenance(node) => {
                    return admin::set_node_attribute(host, env, node, "maintenance", on);
                }
                Setting::Standby(node) => {
                    return admin::set_node_attribute(host, env, node, "standby", on);
                }
                Setting::Maintenance => (
                    Op::Modify,
                    "crm_config",
                    pairs(
                        "cluster_property_set",
                        "cib-bootstrap-options",
                        &[("maintenance-mode", &word)],
                    ),
                ),
                Setting::Unmanaged => of_service("meta_attributes", "maintenance", &word),
                Setting::OnlyMonitored => {
                    of_service("meta_attributes", "is-managed", &(!on).to_string())
                }
                Setting::Disabled => of_service(
                    "meta_attributes",
                    "target-role",
                    if on { "Stopped" } else { "Started" },
                ),
                Setting::InvalidParameter => of_service("instance_attributes", INVALID, &word),
                Setting::Turn if on => {
                    (Op::Modify, "configuration", turn(&host.name, env.clocks().unix_seconds))
                }
                Setting::Turn => (Op::Delete, "configuration", Element::new("alerts")),
            };
            admin::configure(host, env, ADMIN, op, section, data);
        });
    }
}

pub(super) const TURN_TIMEOUT_S: u32 = 10;

fn turn(node: &str, now: i64) -> Element {
    let (since, mut cib) = (status::model::Time::from_s(now), Element::new("cib"));
    let (node, stage, replicas) = (node.to_owned(), Stage::Working, Vec::new());
    Turn {
        node,
        since,
        stage,
        stage_since: since,
        timeout_s: TURN_TIMEOUT_S,
        keeps_standby: false,
        replicas,
        ..Turn::default()
    }
    .store(&mut cib);
    // The path of this program must not change the run.
    let entry =
        cib.at(&["configuration", "alerts", "alert"]).map(|it| it.clone().with("path", "/jobs"));
    list("configuration", [list("alerts", entry)])
}

/// Whether the cluster may neither start nor stop a service on a host.
pub(super) fn is_unmanaged(cib: &Element, service: &str, at: usize) -> bool {
    Setting::Maintenance.is_on(cib)
        || Setting::NodeMaintenance(at).is_on(cib)
        || service == SERVICE
            && (Setting::Unmanaged.is_on(cib) || Setting::OnlyMonitored.is_on(cib))
}

/// Any node on which commands work. It need not have quorum.
pub(super) fn terminal(cluster: &mut Cluster) -> Option<usize> {
    let works = |at: &usize| cluster.responds(*at) && cluster.hosts[*at].controller().is_some();
    let all: Vec<usize> = cluster.all().filter(works).collect();
    (!all.is_empty()).then(|| pick(&mut cluster.random, &all))
}

/// `crm resource refresh`, without a node.
pub(super) fn refresh(cluster: &mut Cluster) {
    let Some(at) = terminal(cluster) else { return };
    cluster.log(format_args!("n{}: the administrator refreshes {SERVICE}", at + 1));
    cluster.with_host(at, |host, env| {
        let Some(cib) = host.document().cloned() else { return };
        let view = status::View::new(cib, env.clocks().unix_seconds, None);
        admin::clear_failures(host, env, SERVICE);
        let all = view
            .sched
            .node_order
            .iter()
            .filter(|it| Cleanup::default().may_erase(&view.sched, **it));
        for node in all.map(|it| &view.sched.nodes[*it]).filter(|it| it.connection.is_none()) {
            admin::refresh(host, env, SERVICE, &node.name, node.online);
        }
    });
}

pub(super) fn has_failed_stop(cib: &Element, id: &str) -> bool {
    let name = format!("fail-count-{id}#stop_0");
    let nodes = cib.child("status").into_iter().flat_map(Element::children);
    let attributes = nodes.flat_map(|it| it.children_named("transient_attributes"));
    attributes.flat_map(Element::descendants).any(|it| it.get("name") == Some(&name))
}

//! The configuration of a plan, which both stacks get, and what their CIB says about failures.

use std::collections::BTreeMap;

use xml::Element;

use super::plan::{Plan, Service, Setting};

pub(super) const ADDRESS: &str = "10.98.0.100";
/// The command of [`Service::Daemon`].
pub(super) const DAEMON: &str = "sleep 99999";
pub(super) const PID_FILE: &str = "/run/daemon.pid";
/// The daemon's working folder, and the mount point of [`Service::Mount`].
pub(super) const FOLDER: &str = "/run/data";
pub(super) const ADMINISTRATOR: &str = "clerk";

/// The first CIB of node 1, with which it becomes the DC at once.
pub(super) const FIRST: &str = "<cib validate-with='pacemaker-3.7' admin_epoch='1' epoch='1' \
    num_updates='0'><configuration><crm_config><cluster_property_set id='cib-bootstrap-options'>\
    <nvpair id='option-dc-deadtime' name='dc-deadtime' value='1s'/>\
    <nvpair id='option-stonith-enabled' name='stonith-enabled' value='false'/>\
    </cluster_property_set></crm_config><nodes/><resources/><constraints/></configuration>\
    <status/></cib>";

pub(super) fn id(service: Service) -> String {
    format!("{service:?}").to_lowercase()
}

pub(super) fn unit(service: Service) -> Option<&'static str> {
    match service {
        Service::Nginx => Some("nginx"),
        Service::Postgres => Some("postgresql@15-main"),
        _ => None,
    }
}

fn is_in_group(plan: &Plan, service: Service) -> bool {
    matches!(service, Service::Mount | Service::Daemon | Service::Slow)
        || (service == Service::Address && plan.has(Setting::AddressInGroup))
}

fn pairs(kind: &str, id: &str, prefix: &str, pairs: &[(&str, &str)]) -> String {
    let pair = |(name, value): &(&str, &str)| {
        format!("<nvpair id='{prefix}-{name}' name='{name}' value='{value}'/>")
    };
    format!("<{kind} id='{id}'>{}</{kind}>", pairs.iter().map(pair).collect::<String>())
}

fn primitive(plan: &Plan, service: Service, monitor_count: usize) -> String {
    let (program, argument) = DAEMON.split_once(' ').unwrap_or_default();
    let program = format!("/bin/{program}");
    let (agent, parameters): (&str, &[(&str, &str)]) = match service {
        Service::Mount => (
            "Filesystem",
            &[
                ("device", "data"),
                ("directory", FOLDER),
                ("fstype", "tmpfs"),
                ("force_unmount", "false"),
            ],
        ),
        Service::Address => ("IPaddr2", &[("ip", ADDRESS), ("cidr_netmask", "24")]),
        Service::Daemon => (
            "anything",
            &[
                ("binfile", &program),
                ("cmdline_options", argument),
                ("pidfile", PID_FILE),
                ("workdir", FOLDER),
            ],
        ),
        Service::Slow => ("Delay", &[("startdelay", "0"), ("mondelay", "0"), ("stopdelay", "30")]),
        _ => ("Dummy", &[]),
    };
    let agent = match unit(service) {
        Some(unit) => format!("class='systemd' type='{unit}'"),
        None => format!("class='ocf' provider='heartbeat' type='{agent}'"),
    };
    let id = id(service);
    let mut sets = pairs("instance_attributes", &format!("{id}-parameters"), &id, parameters);
    if service == Service::Migrant {
        sets += &pairs("meta_attributes", "migrates", &id, &[("allow-migrate", "true")]);
    }
    // No monitor is ever due by itself, but a new one runs at once. The earlier ones stay, because
    // their removal would clear the failures.
    let seconds = 36_000 + monitor_count;
    let on_fail = if plan.has(Setting::FenceOnFailure) { "fence" } else { "restart" };
    format!(
        "<primitive id='{id}' {agent}>{sets}<operations><op id='{id}-{seconds}' name='monitor' \
         interval='{seconds}s' on-fail='{on_fail}'/></operations></primitive>"
    )
}

/// The services, each with only its `monitor_count`th monitor.
fn resources(plan: &Plan, monitor_count: usize) -> String {
    let (mut group, mut others) = (String::new(), String::new());
    for service in plan.services.iter().copied() {
        let primitive = primitive(plan, service, monitor_count);
        if is_in_group(plan, service) {
            group += &primitive;
        } else if service == Service::Bundled {
            others += &format!(
                "<bundle id='box'><podman image='none' replicas='1'/><network \
                 ip-range-start='192.168.100.150' host-netmask='24'/>{primitive}</bundle>"
            );
        } else {
            others += &primitive;
        }
    }
    if group.is_empty() { others } else { format!("<group id='group'>{group}</group>{others}") }
}

/// Leaves the scheduler no choice between nodes.
fn constraints(plan: &Plan, names: &[String]) -> String {
    // On the services' node, the fence device alone would get that node fenced after maintenance.
    let mut text = format!("<rsc_location id='away' rsc='power' node='{}' score='9'/>", names[1]);
    for service in plan.services.iter().copied() {
        let id = match service {
            Service::Migrant => {
                text +=
                    "<rsc_colocation id='follow' rsc='migrant' with-rsc='address' score='500'/>";
                id(service)
            }
            Service::Daemon => "group".to_owned(),
            _ if is_in_group(plan, service) => continue,
            Service::Bundled => "box".to_owned(),
            _ => id(service),
        };
        for (rank, name) in names.iter().enumerate() {
            let score = match rank {
                1.. if service == Service::Pinned => {
                    "'-INFINITY' resource-discovery='never'".into()
                }
                _ => format!("'{}'", 9 - rank),
            };
            text +=
                &format!("<rsc_location id='{id}-{name}' rsc='{id}' node='{name}' score={score}/>");
        }
    }
    text
}

fn acls() -> String {
    let permission = |(kind, path): (&str, &str)| {
        let name = path.trim_start_matches('/');
        format!("<acl_permission id='{kind}-{name}' kind='{kind}' xpath='{path}'/>")
    };
    let written = ["//crm_config", "//nodes", "//resources", "//status"].map(|it| ("write", it));
    let permissions: String =
        [("read", "/cib")].into_iter().chain(written).map(permission).collect();
    format!(
        "<acls><acl_role id='routines'>{permissions}</acl_role>\
         <acl_target id='{ADMINISTRATOR}'><role id='routines'/></acl_target></acls>"
    )
}

fn update(sections: &str) -> String {
    format!(
        "cibadmin -M --allow-create -o configuration -X \"<configuration>{sections}</configuration>\""
    )
}

/// The command that configures the cluster. `names` are those of [`Plan::nodes`].
pub(super) fn configure(plan: &Plan, names: &[String], fence_agent: &str) -> String {
    let either = |setting, yes, no| if plan.has(setting) { yes } else { no };
    let options = [
        ("dc-deadtime", "60s"),
        ("stonith-enabled", "true"),
        // The hosts share their processors with other tests.
        ("load-threshold", "10000%"),
        ("batch-limit", either(Setting::OneActionAtATime, "1", "0")),
        ("enable-acl", either(Setting::Acls, "true", "false")),
    ];
    let threshold = either(Setting::MoveOnFailure, "1", "INFINITY");
    let defaults = [("resource-stickiness", "100"), ("migration-threshold", threshold)];
    update(&format!(
        "<crm_config>{}</crm_config><resources><primitive id='power' class='stonith' \
         type='{fence_agent}'>{}</primitive>{}</resources><constraints>{}</constraints>\
         <rsc_defaults>{}</rsc_defaults><op_defaults>{}</op_defaults>{}",
        pairs("cluster_property_set", "cib-bootstrap-options", "option", &options),
        pairs("instance_attributes", "plugs", "power", &[("pcmk_host_list", &names.join(","))]),
        resources(plan, 0),
        constraints(plan, names),
        pairs("meta_attributes", "resource-defaults", "default", &defaults),
        pairs("meta_attributes", "operation-defaults", "default", &[("timeout", "120s")]),
        acls(),
    ))
}

/// The command that adds the `count`th monitor to each service.
pub(super) fn monitor(plan: &Plan, count: usize) -> String {
    update(&format!("<resources>{}</resources>", resources(plan, count)))
}

/// The fail count from which a resource is banned from a node.
pub(super) fn threshold(plan: &Plan) -> u64 {
    if plan.has(Setting::MoveOnFailure) { 1 } else { INFINITY }
}

const INFINITY: u64 = 1_000_000;

/// The fail count of each resource on the node with this ID.
pub(super) fn fail_counts(cib: &Element, node: usize) -> BTreeMap<String, u64> {
    let state =
        cib.child("status").and_then(|it| it.child_with_id("node_state", &node.to_string()));
    let mut counts = BTreeMap::new();
    for pair in state.into_iter().flat_map(Element::descendants) {
        let name = pair.get("name").and_then(|it| it.strip_prefix("fail-count-")?.split_once('#'));
        if let Some(((resource, _), value)) = name.zip(pair.get("value")) {
            *counts.entry(resource.to_owned()).or_default() += value.parse().unwrap_or(INFINITY);
        }
    }
    counts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_failures_of_all_operations_are_added_for_each_node() {
        let cib = "<cib><status><node_state id='2'><transient_attributes><instance_attributes>\
            <nvpair name='fail-count-a#monitor_1000' value='1'/>\
            <nvpair name='fail-count-a#monitor_2000' value='2'/>\
            <nvpair name='last-failure-a#monitor_2000' value='99'/>\
            <nvpair name='fail-count-b#start_0' value='INFINITY'/>\
            </instance_attributes></transient_attributes></node_state></status></cib>";
        let cib = xml::parse(cib).unwrap();
        assert_eq!(fail_counts(&cib, 2), [("a".into(), 3), ("b".into(), INFINITY)].into());
        assert_eq!(fail_counts(&cib, 1), [].into());
    }
}

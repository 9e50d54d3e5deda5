//! Constants and conversion rules shared by all input formats.

use crate::ledger::{Ledger, List, Risk};
use crate::model::{Cluster, Failback, Primitive, pair};

/// The difference in location score between a node and the next preferred one. It is also the score
/// for one point of keepalived's priorities and weights.
pub const RANK: i64 = 100;
/// The largest group for which these scores work. A group's stickiness is the sum over its members.
/// In a larger group, it would prevent failback (`RANK`) or a move after the loss of a ping node
/// (`PING`).
const MEMBERS_MAX: usize = 99;
/// Less than `RANK`, so a service returns to a more preferred node.
const STICKINESS_FAILBACK: &str = "1";
/// More than `RANK`, so a service stays where it runs.
const STICKINESS_STAY: &str = "1000";
/// With more ping nodes, the summed score reaches `INFINITY`.
pub const PINGS_MAX: usize = 9;
/// Score for each ping node (an address that Heartbeat pinged to test connectivity) that a node
/// reaches.
pub const PING: &str = "100000";

/// The token timeout of a new cluster, in milliseconds. It replaces a shorter default of the old one.
pub const TOKEN_DEFAULT: u64 = 3000;
/// The shortest token timeout that is stable under load, in milliseconds.
const TOKEN_MIN: u64 = 1000;
/// Milliseconds that the engine adds to the token timeout for each node beyond the second.
const TOKEN_PER_NODE: u64 = 650;

/// Computes `token` so that token plus consensus (1.2 × token) equals `silence`, the old cluster's
/// failure detection time. Both are in milliseconds. Also returns whether `token` was raised to the
/// minimum.
pub fn token(silence: u64, nodes: usize) -> (u64, bool) {
    let more = u64::try_from(nodes.saturating_sub(2)).unwrap_or(0).saturating_mul(TOKEN_PER_NODE);
    // 5 / 11 is 1 / 2.2. The result is rounded down to a multiple of 10 ms.
    let token = (silence.saturating_mul(5) / 11).saturating_sub(more) / 10 * 10;
    if token < TOKEN_MIN { (TOKEN_MIN, true) } else { (token, false) }
}

/// Parses a duration of up to a year into milliseconds. A number without a unit means seconds.
pub fn milliseconds(text: &str) -> Option<u64> {
    let ms = (base::interval::parse_span(text)?.as_micros() + 500) / 1000;
    u64::try_from(ms).ok().filter(|ms| *ms < 32_000_000_000)
}

/// Formats milliseconds as a CIB duration.
pub fn interval(milliseconds: u64) -> String {
    if milliseconds.is_multiple_of(1000) {
        format!("{}s", milliseconds / 1000)
    } else {
        format!("{milliseconds}ms")
    }
}

/// Parses a boolean of the old formats.
pub fn boolean(text: &str) -> Option<bool> {
    match text.trim().to_ascii_lowercase().as_str() {
        "true" | "on" | "yes" | "y" | "1" => Some(true),
        "false" | "off" | "no" | "n" | "0" => Some(false),
        _ => None,
    }
}

/// Converts a script's path or name to a resource. For an init script, also returns the name of the
/// system service.
pub fn script(path: &str) -> (Primitive, Option<String>) {
    for folder in ["/etc/init.d/", "/etc/rc.d/init.d/"] {
        if let Some(name) = path.strip_prefix(folder).filter(|name| !name.contains('/')) {
            return (service(name), Some(name.to_owned()));
        }
    }
    if path.starts_with('/') {
        return (Primitive::new(&format!("lsb:{path}")).monitor("30s"), None);
    }
    (service(path), Some(path.to_owned()))
}

/// A resource for a system service.
pub fn service(name: &str) -> Primitive {
    Primitive::new(&format!("service:{name}")).monitor("30s")
}

/// Adds a task to verify that a script is LSB-compliant.
pub fn check_script(ledger: &mut Ledger, name: &str) {
    ledger.to_do(
        Risk::Service,
        format!(
            "{name}: disable its start at boot, because the cluster starts it now. Test the script \
             in this order: `start`, `status` (exit status 0), `stop`, `status` (3), `stop` (0). A \
             script whose `status` always gives 0 looks active on every node, and the cluster \
             stops it everywhere"
        ),
    );
}

/// The agent that stores the result of a test in a node attribute.
pub const CHECK: &str = "ocf:quorate:Check";

/// Adds a clone of a [`CHECK`], unless the same one exists. Returns the resource's ID, which is also
/// its attribute.
pub fn add_check(cluster: &mut Cluster, check: Primitive, name: &str) -> String {
    let is_same = |one: &&Primitive| {
        let params = one.params.iter().filter(|(name, _)| name != "name");
        one.agent == check.agent && one.ops == check.ops && params.eq(&check.params)
    };
    if let Some(known) = cluster.resources.primitives.iter().find(is_same) {
        return known.id.clone();
    }
    let id = cluster.add(check, name, "check");
    if let Some(added) = cluster.primitive(&id) {
        added.params.push(pair("name", &id));
    }
    cluster.add_clone(&id, Vec::new());
    id
}

/// Tests an interface every second on every node. Returns the attribute that is 0 while its link is
/// down.
pub fn watch_link(cluster: &mut Cluster, interface: &str) -> String {
    let check = Primitive::new(CHECK).param("link", interface).monitor("1s");
    add_check(cluster, check, &format!("link-{interface}"))
}

/// Adds a promotable clone for a DRBD device and returns its ID.
pub fn drbd(cluster: &mut Cluster, ledger: &mut Ledger, resource: &str) -> String {
    let is_match = |one: &&Primitive| {
        one.agent == "ocf:linbit:drbd" && one.get("drbd_resource") == Some(resource)
    };
    let known = cluster.resources.primitives.iter().find(is_match).map(|one| one.id.clone());
    if let Some(known) = known {
        let clones = &cluster.resources.clones;
        let clone = clones.iter().find(|clone| clone.members.contains(&known));
        return clone.map_or(known, |clone| clone.id.clone());
    }
    let agent = Primitive::new("ocf:linbit:drbd")
        .param("drbd_resource", resource)
        .op("monitor", &[("interval", "29s"), ("role", "Promoted")])
        .op("monitor", &[("interval", "31s"), ("role", "Unpromoted")]);
    let id = cluster.add(agent, &format!("drbd-{resource}"), "drbd");
    ledger.to_do(
        Risk::Data,
        format!(
            "DRBD {resource}: the cluster starts it now. Keep DRBD's own service from starting at \
             boot (`systemctl disable drbd`), remove `become-primary-on` from its configuration, \
             and install drbd-utils, which has the agent"
        ),
    );
    cluster.add_clone(&id, vec![pair("promotable", "true"), pair("notify", "true")])
}

/// Constrains a service to the node where its DRBD device is promoted.
pub fn follow_drbd(cluster: &mut Cluster, service: &str, resource: &str, clone: &str) {
    cluster.add_colocation(
        &format!("{service}-with-{resource}"),
        service,
        &format!("{clone}:Promoted"),
    );
    let (first, then) = (format!("{clone}:promote"), format!("{service}:start"));
    cluster.add_order(&format!("{resource}-before-{service}"), &first, &then, true);
}

/// Adds a task to generate a new authkey.
pub fn new_key(ledger: &mut Ledger) {
    ledger.to_do(
        Risk::Service,
        "make a key for the ring with `corosync-keygen`, and copy /etc/corosync/authkey to all \
         nodes, mode 0400 (`quorate cluster create --from` makes one)",
    );
}

/// Adds a task to create the log directory, without which the engine does not start.
pub fn log_folder(cluster: &Cluster, ledger: &mut Ledger) {
    let file = cluster.logging.iter().find(|(name, _)| name == "logfile");
    let folder = file.and_then(|(_, file)| file.rsplit_once('/')).map(|(folder, _)| folder);
    if let Some(folder) = folder.filter(|folder| !matches!(*folder, "" | "/var/log")) {
        ledger.to_do(
            Risk::Service,
            format!("the log folder must exist on all nodes: `mkdir -p {folder}`"),
        );
    }
}

/// Derives the cluster-wide settings: stickiness, fencing, quorum and operation timeouts.
/// `had_no_timeouts` means that the old cluster waited indefinitely for a start or stop.
pub fn finish(cluster: &mut Cluster, ledger: &mut Ledger, had_no_timeouts: bool) {
    stickiness(cluster, ledger);
    fencing(cluster, ledger);
    quorum(cluster, ledger);
    let resources = &mut cluster.resources;
    if had_no_timeouts && resources.primitives.iter().any(Primitive::can_be_slow) {
        resources.op_defaults.push(pair("timeout", "180s"));
        let slow = |one: &&Primitive| {
            let database =
                ["mysql", "pgsql", "oracle", "oralsnr", "db2", "sybaseASE", "SAPDatabase"];
            one.agent.starts_with("service:") || database.contains(&one.agent.as_str())
        };
        for one in resources.primitives.iter().filter(slow) {
            ledger.note(
                List::Different,
                Risk::Service,
                format!(
                    "{}: a start or stop that takes longer than 180 s fails now; the old cluster \
                     had no such limit. To allow more time: `crm configure op_defaults \
                     timeout=600s`",
                    one.id
                ),
            );
        }
    }
}

/// Sets `resource-stickiness`: as a default if all services need the same value, otherwise on each
/// service.
fn stickiness(cluster: &mut Cluster, ledger: &mut Ledger) {
    let services = cluster.resources.services.clone();
    let value = |failback: Failback, size: usize| match failback {
        Failback::Returns => STICKINESS_FAILBACK,
        Failback::Stays if size <= MEMBERS_MAX => STICKINESS_STAY,
        Failback::Stays | Failback::AlwaysStays => "INFINITY",
    };
    for service in services.iter().filter(|service| service.size > MEMBERS_MAX) {
        ledger.note(
            List::Different,
            Risk::Service,
            format!(
                "{} has {} resources: the generated scores work for up to {MEMBERS_MAX}. Check \
                 with `quorate whatif` whether it moves as it should",
                service.target, service.size
            ),
        );
    }
    let mut values: Vec<&str> =
        services.iter().map(|service| value(service.failback, service.size)).collect();
    values.sort_unstable();
    values.dedup();
    match values.as_slice() {
        [] => {}
        [only] => cluster.resources.rsc_defaults.push(pair("resource-stickiness", only)),
        _ => {
            for service in services {
                let stickiness = pair("resource-stickiness", value(service.failback, service.size));
                if let Some(meta) = cluster.meta(&service.target) {
                    meta.push(stickiness);
                }
            }
        }
    }
}

/// Sets `stonith-enabled`, and warns if there is no fence device.
fn fencing(cluster: &mut Cluster, ledger: &mut Ledger) {
    let resources = &mut cluster.resources;
    let has_devices = resources.primitives.iter().any(|one| one.agent.starts_with("stonith:"));
    let setting = pair("stonith-enabled", has_devices);
    resources.properties.insert(0, setting);
    if has_devices {
        return;
    }
    let data: Vec<&str> = resources
        .primitives
        .iter()
        .filter(|one| one.holds_data())
        .map(|one| one.id.as_str())
        .collect();
    let advice = "Add a fence device with `quorate cluster add-fence` (docs/fencing.md), then `crm \
                  configure property stonith-enabled=true`";
    let text = if data.is_empty() {
        format!(
            "the files have no fence device, so fencing is off (stonith-enabled=false). A node \
             that hangs can keep its services while another node starts them. {advice}"
        )
    } else {
        format!(
            "the files have no fence device, so fencing is off (stonith-enabled=false), and DATA \
             CAN BE LOST: when the network between the nodes is cut, several nodes can write to \
             {}. {advice}",
            data.join(", ")
        )
    };
    let risk = if data.is_empty() { Risk::Service } else { Risk::Data };
    ledger.headline(risk, text);
    ledger.note(
        List::Different,
        Risk::Service,
        "without fencing, a resource that fails to stop stays blocked until you run `crm resource \
         cleanup NAME`",
    );
}

/// Adds the quorum settings for a two-node cluster.
pub fn quorum(cluster: &mut Cluster, ledger: &mut Ledger) {
    if cluster.nodes.len() != 2 || cluster.lacks_nodes {
        return;
    }
    let is_set = |name: &str| cluster.quorum.iter().any(|(known, _)| known == name);
    let waits = is_set("wait_for_all");
    if !is_set("two_node") {
        cluster.quorum.insert(0, pair("two_node", "1"));
    }
    if waits {
        return;
    }
    let at = cluster.quorum.iter().position(|(name, _)| name == "two_node").map_or(0, |at| at + 1);
    cluster.quorum.insert(at, pair("wait_for_all", "0"));
    let why = if cluster.resources.properties.contains(&pair("stonith-enabled", "true")) {
        "it prevents the nodes from fencing each other repeatedly when the network between the \
         nodes is cut"
    } else {
        "it stops both nodes from starting everything when they do not see each other at boot"
    };
    ledger.note(
        List::Carried,
        Risk::Low,
        format!(
            "a node that starts alone does not wait for the other one (wait_for_all: 0), as \
             before. Safer is `wait_for_all: 1` in corosync.conf: {why}"
        ),
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_follows_detection_time() {
        assert_eq!(token(10_000, 2), (4540, false));
        assert_eq!(token(30_000, 2), (13_630, false));
        assert_eq!(token(3500, 2), (1590, false));
        assert_eq!(token(200, 2), (1000, true));
        assert_eq!(token(10_000, 4), (3240, false));
    }

    #[test]
    fn times_have_units() {
        for (text, want) in [
            ("10", Some(10_000)),
            ("1.7", Some(1700)),
            ("1500ms", Some(1500)),
            ("10 ms", Some(10)),
            ("", None),
            ("ten", None),
            ("1e99", None),
        ] {
            assert_eq!(milliseconds(text), want, "{text}");
        }
        assert_eq!((interval(10_000).as_str(), interval(1700).as_str()), ("10s", "1700ms"));
    }
}

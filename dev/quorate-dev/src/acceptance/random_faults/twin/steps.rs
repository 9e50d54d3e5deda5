//! The commands of each routine. Both stacks get the same ones.

use super::cib::{self, DAEMON, FOLDER, PID_FILE};
use super::plan::{Phase, Plan, Routine, Service};

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Step {
    /// A command of root on a node. It is left out if that node has been fenced.
    On(usize, String),
    /// A command of the administrator, on any node that runs the cluster.
    Ask(String),
    /// Lets the time of a gap pass.
    Wait,
    /// Runs each monitor once.
    Monitor,
    /// Waits until the cluster has nothing left to do.
    Rest,
    /// Like `Rest`. A service that does not run then counts as down.
    Check,
    Pause(usize),
    StopCluster(usize),
    /// Boots the fenced nodes, and starts the cluster on the stopped ones.
    Rejoin,
}

/// Gives a node the link of the floating address. The ring uses another one.
pub(super) fn add_link(node: usize) -> String {
    format!(
        "ip link add svc type veth peer name far && ip link set far up && {}",
        interface_up(node)
    )
}

fn interface_up(node: usize) -> String {
    format!("ip link set svc up && ip address add 10.98.0.{node}/24 dev svc")
}

/// `name` gives the name of a node.
pub(super) fn of(
    plan: &Plan,
    routine: Routine,
    phase: Phase,
    name: impl Fn(usize) -> String,
) -> Vec<Step> {
    use Step::*;
    let home = plan.home();
    let ask = |line: String| vec![Ask(line), Check];
    let on = |node, line: &str| vec![On(node, line.to_owned()), Check];
    let gap = |node, [begin, end]: [&str; 2]| {
        let between = if phase == Phase::After { vec![Wait] } else { vec![Monitor, Rest] };
        [vec![On(node, begin.to_owned())], between, on(node, end)].concat()
    };
    let in_turn = |begin| {
        let turn =
            |node: &usize| [gap(*node, [begin, &interface_up(*node)]), vec![Rejoin]].concat();
        plan.nodes.iter().map(turn).collect()
    };
    let parts = match routine {
        Routine::LinkDown => vec![gap(home, ["ip link set svc down", "ip link set svc up"])],
        Routine::NetworkRestart => in_turn("ip address flush dev svc && ip link set svc down"),
        Routine::DhcpRenewal => in_turn("ip address flush dev svc"),
        Routine::WorkUnmanaged(service) => {
            let id = cib::id(service);
            let manage = |value| ask(format!("crm_resource -r {id} -m -p is-managed -v {value}"));
            let [stop, start] = by_hand(service);
            vec![manage(false), gap(home, [&stop, &start]), manage(true)]
        }
        Routine::Maintenance { ends_early } => {
            let mode = |value| ask(format!("crm_attribute -n maintenance-mode -v {value}"));
            // Debian's command fails for a bundle whose container it cannot reach.
            let refreshed = plan.services.iter().filter(|it| **it != Service::Bundled);
            let refresh = |it: &Service| Ask(format!("crm_resource --refresh -r {}", cib::id(*it)));
            let refreshes = refreshed.map(refresh).collect();
            let back = Vec::from_iter((!ends_early).then_some(Rejoin));
            vec![
                mode(true),
                vec![StopCluster(home), Rest],
                refreshes,
                vec![Rest],
                back,
                mode(false),
            ]
        }
        Routine::Pause => vec![vec![Pause(home), Check]],
        Routine::OldFiles => old_files().map(|line| on(home, &line)).into(),
        Routine::Standby => {
            let line = |value| format!("crm_attribute -N {} -n standby -v {value}", name(home));
            vec![ask(line("on")), ask(line("off"))]
        }
        Routine::PackageUpdate(service) => {
            let package = if service == Service::Nginx { "nginx" } else { "postgresql-15" };
            let unpack = format!("dpkg --unpack /var/cache/apt/archives/{package}_*.deb");
            vec![gap(home, [&unpack, "dpkg --configure --pending"])]
        }
        Routine::Reload => {
            let units = Vec::from_iter(plan.services.iter().filter_map(|it| cib::unit(*it)));
            let line = format!("systemctl daemon-reload && systemctl reload {}", units.join(" "));
            vec![on(home, &line)]
        }
        Routine::Restart(service) => cib::unit(service)
            .iter()
            .map(|it| on(home, &format!("systemctl restart {it}")))
            .collect(),
        Routine::StopAndStart(service) => {
            let [stop, start] = by_hand(service);
            vec![gap(home, [&stop, &start])]
        }
        Routine::Logrotate => {
            // Logs that are named by their date can be rotated only once a day.
            let line = "rm -f /var/log/*/*.log-* && logrotate --force /etc/logrotate.conf";
            plan.nodes.iter().map(|it| on(*it, line)).collect()
        }
    };
    [parts.concat(), vec![Rejoin, Monitor, Check]].concat()
}

/// The commands that stop and start a unit or the daemon without the cluster.
fn by_hand(service: Service) -> [String; 2] {
    if let Some(unit) = cib::unit(service) {
        return ["stop", "start"].map(|verb| format!("systemctl {verb} {unit}"));
    }
    let start = format!(
        "kill -0 $(cat {PID_FILE}) || {{ cd {FOLDER}; {DAEMON} >/dev/null 2>&1 & echo $! >{PID_FILE}; }}"
    );
    [terminate(PID_FILE), start]
}

/// Ends the process of a pid file, and waits for that.
pub(super) fn terminate(file: &str) -> String {
    format!("pid=$(cat {file}) && kill $pid && while [ -d /proc/$pid ]; do sleep 0.1; done")
}

/// Changes both files, and restores them. The change of the CIB restarts the address.
fn old_files() -> [String; 2] {
    let conf = "/etc/corosync/corosync.conf";
    [
        format!(
            "cp {conf} /run/old.conf && cibadmin -Q -o configuration >/run/old.xml && \
             sed -i 's/token: 10000/token: 12000/' {conf} && corosync-cfgtool -R && \
             crm_resource -r address -p arp_count -v 3"
        ),
        format!(
            "cp /run/old.conf {conf} && corosync-cfgtool -R && \
             cibadmin --replace -o configuration -x /run/old.xml"
        ),
    ]
}

//! Suggests fence devices for the hardware that was detected on a host. No I/O.

use super::host::{Bmc, Disk, Host, Kind};

/// A fencing method and how to set it up.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Proposal {
    pub description: String,
    /// The commands or steps to carry out.
    pub lines: Vec<String>,
}

/// Returns the suitable methods, best first. `node` is the local node, `count` the number of nodes.
pub fn proposals(host: &Host, node: &str, count: usize) -> Vec<Proposal> {
    let mut found = Vec::new();
    found.extend(host.bmc.map(|bmc| by_bmc(bmc, node)));
    found.extend(by_hypervisor(host, node));
    found.extend(by_disk(&host.disks));
    found.extend(by_watchdog(host, count));
    found
}

fn add_fence_command(agent: &str, words: &str) -> String {
    format!("quorate cluster add-fence {agent} {words}")
}

fn by_bmc(bmc: Bmc, node: &str) -> Proposal {
    let (agent, name, more) = match bmc {
        Bmc::Ipmi => ("fence_ipmilan", "IPMI", "lanplus=1"),
        Bmc::Redfish => ("fence_redfish", "Redfish", "ssl_insecure=1"),
    };
    Proposal {
        description: format!(
            "This host has a management controller ({name}) that can power it off even if the \
             operating system hangs. Run this once, with the address of each node's \
             controller:"
        ),
        lines: vec![add_fence_command(
            agent,
            &format!("{node}:ip=ADDRESS NODE:ip=ADDRESS … username=USER password=- {more}"),
        )],
    }
}

fn by_hypervisor(host: &Host, node: &str) -> Option<Proposal> {
    let (name, agent, words) = match host.kind {
        Kind::BareMetal | Kind::HyperV => return None,
        Kind::Kvm => ("KVM", "fence_virsh", "ip=HOST username=root identity_file=/root/.ssh/KEY"),
        Kind::Vmware => {
            ("VMware", "fence_vmware_rest", "ip=VCENTER username=USER password=- ssl_insecure=1")
        }
        Kind::Azure => {
            ("Azure", "fence_azure_arm", "msi=true subscriptionId=ID resourceGroup=GROUP")
        }
        Kind::Ec2 => ("EC2", "fence_aws", "region=REGION"),
        Kind::Google => ("Google Compute Engine", "fence_gce", "project=PROJECT zone=ZONE"),
        Kind::OpenStack => ("OpenStack", "fence_openstack", "cloud=CLOUD"),
        Kind::VirtualBox => ("VirtualBox", "fence_vbox", "ip=HOST username=USER password=-"),
        Kind::Xen => ("Xen", "fence_xenapi", "session_url=https://HOST username=USER password=-"),
    };
    let own = host.instance.as_deref().unwrap_or("VM-NAME");
    Some(Proposal {
        description: format!(
            "This is a virtual machine on {name}, which can power it off. Run this once for the \
             whole cluster, with the VM name of each node:"
        ),
        lines: vec![add_fence_command(
            agent,
            &format!("--node {node}={own} --node NODE=NAME … {words}"),
        )],
    })
}

fn by_disk(disks: &[Disk]) -> Option<Proposal> {
    let mut disks: Vec<&Disk> = disks.iter().collect();
    // Prefer a disk that is initialized for sbd, then the smallest: sbd needs only a megabyte.
    disks.sort_by_key(|disk| (!disk.is_sbd, disk.size));
    let disk = disks.first()?;
    let state = if disk.is_sbd { "has an sbd header" } else { "appears to be unused" };
    Some(Proposal {
        description: format!(
            "The disk {} ({}, {} MB) {state}. If all nodes can access it, sbd can use it for \
             fencing:",
            disk.device,
            disk.bus,
            disk.size >> 20
        ),
        lines: vec![add_fence_command("sbd", &disk.device)],
    })
}

fn by_watchdog(host: &Host, count: usize) -> Option<Proposal> {
    let watchdog =
        host.watchdogs.iter().find(|watchdog| !watchdog.is_software).or(host.watchdogs.first())?;
    let weak = if watchdog.is_software {
        "; a software watchdog does not work if the kernel hangs"
    } else {
        ""
    };
    let votes = if count < 3 { " It needs three nodes or a witness." } else { "" };
    let option = if watchdog.is_software { " --watchdog softdog" } else { "" };
    Some(Proposal {
        description: format!(
            "A watchdog alone ({}, {}{weak}) can reset a node that has lost quorum, without any \
             other device.{votes}",
            watchdog.device, watchdog.identity
        ),
        lines: vec![format!("quorate cluster add-fence watchdog{option}")],
    })
}

/// Formats the proposals for the terminal.
pub fn text(proposals: &[Proposal]) -> String {
    if proposals.is_empty() {
        return "No fence device was detected on this host. You can still use a network \
                power switch or another agent (`stonith_admin --list-installed`):\n\n    \
                quorate cluster add-fence AGENT --node NODE … NAME=VALUE …\n\n"
            .to_owned();
    }
    let one = |proposal: &Proposal| {
        let lines: String = proposal.lines.iter().map(|line| format!("    {line}\n")).collect();
        format!("{}\n\n{lines}\n", proposal.description)
    };
    proposals.iter().map(one).collect()
}

#[cfg(test)]
mod tests {
    use super::super::host::Watchdog;
    use super::*;

    fn host(kind: Kind) -> Host {
        Host { kind, instance: None, bmc: None, watchdogs: vec![], disks: vec![] }
    }

    /// The agent in each proposal's last line, `quorate cluster add-fence AGENT …`.
    fn agents(host: &Host) -> Vec<String> {
        let last = |proposal: Proposal| {
            let words = proposal.lines.last()?.split(' ').map(str::to_owned).collect::<Vec<_>>();
            words.get(3).cloned()
        };
        proposals(host, "m1", 3).into_iter().filter_map(last).collect()
    }

    #[test]
    fn proposals_match_the_platform() {
        assert_eq!(agents(&host(Kind::BareMetal)), [""; 0]);
        assert_eq!(
            agents(&Host { bmc: Some(Bmc::Ipmi), ..host(Kind::BareMetal) }),
            ["fence_ipmilan"]
        );
        assert_eq!(agents(&host(Kind::Vmware)), ["fence_vmware_rest"]);
        let disk =
            |device: &str, size, is_sbd| Disk { device: device.into(), bus: "SAS", size, is_sbd };
        let disks = vec![disk("/dev/a", 1 << 40, false), disk("/dev/b", 1 << 30, true)];
        let shared = Host { disks, ..host(Kind::HyperV) };
        assert_eq!(agents(&shared), ["sbd"]);
        assert!(
            proposals(&shared, "m1", 2)[0]
                .description
                .starts_with("The disk /dev/b (SAS, 1024 MB) has")
        );
        assert!(text(&[]).starts_with("No fence device was detected"));
    }

    #[test]
    fn proposals_use_the_instance_id_and_warn_about_softdog() {
        let watchdog = Watchdog {
            device: "/dev/watchdog0".into(),
            identity: "Software Watchdog".into(),
            module: None,
            is_software: true,
            is_in_use: false,
        };
        let host =
            Host { instance: Some("i-5".into()), watchdogs: vec![watchdog], ..host(Kind::Ec2) };
        let found = proposals(&host, "m1", 2);
        assert!(found[0].lines[0].contains("--node m1=i-5"), "{found:?}");
        assert_eq!(found[1].lines, ["quorate cluster add-fence watchdog --watchdog softdog"]);
        assert!(
            found[1].description.contains("if the kernel hangs")
                && found[1].description.contains("three nodes")
        );
    }
}

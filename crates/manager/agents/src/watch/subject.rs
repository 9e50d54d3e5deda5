//! Derives from a resource's agent and parameters what to watch.

use std::net::IpAddr;
use std::path::PathBuf;

use crate::call::Call;
use crate::class::{AgentName, Class};
use crate::systemd::unit_name;

/// These agents leave only a process behind that announces the address for a few seconds.
const ADDRESS_AGENTS: [&str; 3] = ["IPaddr", "IPaddr2", "IPv6addr"];

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    Unit(String),
    /// An address, and the link that has it.
    Address(IpAddr),
    Link(String),
    Mount(PathBuf),
    Processes(PidFiles),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct PidFiles {
    pub(super) configured: Vec<PathBuf>,
    /// Where agents usually have theirs by default.
    pub(super) usual: Vec<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Change {
    ProcessEnded,
    AddressRemoved,
    /// It went down or up.
    Link,
    Unmounted,
    /// systemd may repeat each of these three without a change.
    UnitActive,
    UnitInactive,
    UnitFailed,
}

impl Subject {
    pub fn unit(agent: &AgentName) -> Option<Subject> {
        matches!(agent.class, Class::Systemd | Class::Service)
            .then(|| Subject::Unit(unit_name(&agent.kind)))
    }

    /// Parameters count by their names. A service that merely uses an address or a folder must not
    /// be checked when the cluster moves that.
    pub fn all_of(monitor: &Call) -> Vec<Subject> {
        let Call { agent, resource, params, .. } = monitor;
        let mut all = Vec::from_iter(Subject::unit(agent));
        if !matches!(agent.class, Class::Ocf | Class::Lsb | Class::Service) {
            return all;
        }
        let mut configured = Vec::new();
        for (name, value) in params {
            match name.to_ascii_lowercase().as_str() {
                "ip" | "ipv6addr" => {
                    let address = value.split('/').next().and_then(|it| it.trim().parse().ok());
                    all.extend(address.map(Subject::Address));
                }
                "nic" | "interface" => all.push(Subject::Link(value.clone())),
                "directory" | "mountpoint" => all.push(Subject::Mount(value.into())),
                name if value.starts_with('/')
                    && ["pid", "pidfile", "pid_file"].iter().any(|it| name.ends_with(it)) =>
                {
                    configured.push(value.into());
                }
                _ => {}
            }
        }
        let kind = agent.kind.as_str();
        if !ADDRESS_AGENTS.contains(&kind) {
            let usual = [kind, &format!("{kind}/{kind}"), &format!("{kind}_{resource}")]
                .map(|name| base::paths::RUN.path().join(format!("{name}.pid")));
            all.push(Subject::Processes(PidFiles { configured, usual: usual.into() }));
        }
        all
    }

    pub(super) fn pid_files(&self) -> Option<&PidFiles> {
        match self {
            Subject::Processes(files) => Some(files),
            _ => None,
        }
    }
}

//! Derives from a resource's agent and parameters what to watch.

use std::path::PathBuf;

use crate::call::Call;
use crate::class::{AgentName, Class};
use crate::systemd::unit_name;

/// These agents leave only a process behind that announces the address for a few seconds.
const ADDRESS_AGENTS: [&str; 3] = ["IPaddr", "IPaddr2", "IPv6addr"];

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    Unit(String),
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
    /// systemd may repeat each of these three without a change.
    UnitActive,
    /// It has ended without an error, or after a request to stop it.
    UnitInactive,
    UnitFailed,
}

impl Subject {
    pub fn unit(agent: &AgentName) -> Option<Subject> {
        matches!(agent.class, Class::Systemd | Class::Service)
            .then(|| Subject::Unit(unit_name(&agent.kind)))
    }

    /// The parameters for pid files are recognized by their names.
    pub fn all_of(monitor: &Call) -> Vec<Subject> {
        let Call { agent, resource, params, .. } = monitor;
        let mut all = Vec::from_iter(Subject::unit(agent));
        if !matches!(agent.class, Class::Ocf | Class::Lsb | Class::Service) {
            return all;
        }
        let is_pid_file = |(name, value): &(&String, &String)| {
            let name = name.to_ascii_lowercase();
            value.starts_with('/')
                && ["pid", "pidfile", "pid_file"].iter().any(|it| name.ends_with(it))
        };
        let configured = params.iter().filter(is_pid_file).map(|it| it.1.into()).collect();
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

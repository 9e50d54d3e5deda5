//! Checks what one resource needs on this node.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use admin::validate_all;
use agents::fence::FenceCall;
use agents::plugin::FenceProgram;
use agents::{AgentDirs, AgentName, Class, Ended};

use super::commands;
use super::finding::{Finding, Verdict};
use crate::heartbeat::SCRIPTS;

/// How long one call of an agent may take.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Agents that make block devices appear.
const ACTIVATORS: &[&str] = &["LVM", "LVM-activate", "Raid1", "crypt", "drbd", "iscsi", "mdraid"];

/// Parameters that name a file which must exist.
const FILES: &[&str] = &[
    "binfile",
    "config",
    "configfile",
    "identity_file",
    "mdadm_conf",
    "named_config",
    "password_script",
];

pub struct Resource {
    pub id: String,
    pub agent: AgentName,
    /// The values for this node.
    pub params: BTreeMap<String, String>,
    /// Whether the constraints let it run on this node.
    pub runs_here: bool,
}

impl Resource {
    fn get(&self, name: &str) -> Option<&str> {
        self.params.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    fn is_ours(&self) -> bool {
        self.agent.provider.as_deref() == Some("quorate")
    }

    /// `all` are the cluster's resources, some of which provide what this one needs.
    pub fn check(&self, all: &[Resource], installed: &AgentDirs) -> Vec<Finding> {
        let has_agent = installed.exists(&self.agent);
        if !self.runs_here {
            let but = ", but its agent is missing, so load cluster.crm on another node";
            return vec![(
                Verdict::Passed,
                format!("it never runs here{}", if has_agent { "" } else { but }),
            )];
        }
        let mut found = vec![self.agent_finding(has_agent)];
        found.extend(self.cards(all));
        found.extend(self.devices(all));
        let files =
            FILES.iter().filter_map(|name| self.get(name)).filter(|path| path.starts_with('/'));
        found.extend(files.map(|path| match self.mounted_by(path, all) {
            Some(id) if !Path::new(path).exists() => {
                (Verdict::Unchecked, format!("{path}, which appears when {id} is mounted"))
            }
            _ => commands::file(path),
        }));
        if self.is_ours() {
            let names = ["start", "stop", "status", "master", "backup", "fault", "needs"];
            for finding in names.iter().filter_map(|name| self.get(name)).flat_map(commands::check)
            {
                if !found.contains(&finding) {
                    found.push(finding);
                }
            }
        }
        // The agent would repeat a failure in other words.
        if found.iter().all(|(verdict, _)| *verdict != Verdict::Fails) {
            match self.agent.class {
                Class::Ocf => found.push(self.validate(all, installed)),
                Class::Stonith => found.extend(self.validate_device(installed)),
                _ => found.push((
                    Verdict::Unchecked,
                    "whether it starts, stops and reports its status".into(),
                )),
            }
        }
        found.sort_by_key(|(verdict, _)| *verdict);
        found
    }

    fn agent_finding(&self, has_agent: bool) -> Finding {
        let agent = &self.agent;
        let script = format!("{SCRIPTS}/{}", agent.kind);
        if agent.class == Class::Service && Path::new(&script).exists() {
            let what = format!(
                "Heartbeat ran {script}, not the service {}; change the agent to `lsb:{script}`",
                agent.kind
            );
            return (Verdict::Fails, what);
        }
        let what = match agent.class {
            _ if has_agent => return (Verdict::Passed, format!("{agent} is installed")),
            Class::Service | Class::Systemd => {
                format!("this node has no init script or unit {}", agent.kind)
            }
            Class::Lsb => format!("the script {} is missing or not executable", agent.kind),
            _ => format!("the agent {agent} is missing; install its package"),
        };
        (Verdict::Fails, what)
    }

    fn cards(&self, all: &[Resource]) -> Vec<Finding> {
        let names: &[&str] = match self.agent.kind.as_str() {
            "Route" => &["device"],
            "Check" => &["link"],
            _ => &["nic", "interface"],
        };
        // `interface` of a fence device is a protocol.
        let cards = names
            .iter()
            .filter(|_| self.agent.class == Class::Ocf)
            .filter_map(|name| self.get(name));
        let check = |card: &str| {
            let card = card.split(':').next().unwrap_or(card);
            let maker =
                all.iter().find(|one| one.id != self.id && one.agent.kind.starts_with("iface-"));
            // Unlike /sys, this file always shows the caller's network namespace.
            let known = std::fs::read_to_string("/proc/net/dev").map(|text| {
                text.lines()
                    .any(|line| line.split(':').next().is_some_and(|name| name.trim() == card))
            });
            match (known, maker) {
                (Ok(true), _) => (Verdict::Passed, format!("the network card {card} exists")),
                (Ok(false), None) => {
                    (Verdict::Fails, format!("this node has no network card {card}"))
                }
                (Ok(false), Some(maker)) => (
                    Verdict::Unchecked,
                    format!("the network card {card}, which {} may create", maker.id),
                ),
                (Err(error), _) => {
                    (Verdict::Unchecked, format!("the network card {card}: {error}"))
                }
            }
        };
        cards.map(check).collect()
    }

    fn devices(&self, all: &[Resource]) -> Vec<Finding> {
        let named = ["device", "devices"].iter().filter_map(|name| self.get(name));
        let paths = named.flat_map(|list| list.split(',')).filter(|path| path.starts_with("/dev/"));
        let is_plain_disk = |path: &str| {
            ["/dev/sd", "/dev/vd", "/dev/nvme"].iter().any(|start| path.starts_with(start))
        };
        let check = |path: &str| {
            let activator = all.iter().find(|one| match one.agent.kind.as_str() {
                "iscsi" => true,
                kind => ACTIVATORS.contains(&kind) && !is_plain_disk(path),
            });
            match activator {
                Some(one) if !Path::new(path).exists() => {
                    (Verdict::Unchecked, format!("{path}, which may appear when {} starts", one.id))
                }
                _ => commands::file(path),
            }
        };
        paths.map(check).collect()
    }

    /// The other resource that mounts the file system with `path`.
    fn mounted_by<'a>(&self, path: &str, all: &'a [Resource]) -> Option<&'a str> {
        let has = |one: &&Resource| {
            one.get("directory").is_some_and(|top| Path::new(path).starts_with(top))
        };
        let mut mounts =
            all.iter().filter(|one| one.agent.kind == "Filesystem" && one.id != self.id);
        mounts.find(has).map(|one| one.id.as_str())
    }

    /// Lets an OCF agent check its parameters. `ocf:quorate:Check` also runs its test.
    fn validate(&self, all: &[Resource], installed: &AgentDirs) -> Finding {
        if validate_all::may_write(&self.agent) != Some(false) {
            return (
                Verdict::Unchecked,
                "the values of its parameters: the agent's own check may change files".into(),
            );
        }
        let is_check = self.is_ours() && self.agent.kind == "Check";
        let mut params = self.params.clone();
        params.insert("OCF_CHECK_LEVEL".into(), if is_check { "10" } else { "0" }.into());
        let result = validate_all::run(&self.agent, &self.id, params, installed, TIMEOUT);
        let why = match result.as_deref().map(str::trim) {
            Ok(_) if !is_check => {
                return (Verdict::Passed, "the agent accepts its parameters".into());
            }
            Ok("") => {
                return (Verdict::Unchecked, "its test: the installed agent is too old".into());
            }
            Ok(said) => return (Verdict::Passed, said.to_owned()),
            Err(rejection) => rejection.why.clone(),
        };
        // Without the resources that start before it, an agent can fail here and work later.
        let paths = self.params.values().filter(|value| value.starts_with('/'));
        let mount = paths
            .filter(|path| !Path::new(path).exists())
            .find_map(|path| self.mounted_by(path, all));
        let address = all.iter().find(|one| one.runs_here && one.agent.kind.starts_with("IPaddr"));
        let address = address.filter(|_| matches!(self.agent.kind.as_str(), "Route" | "IPsrcaddr"));
        match mount.or(address.map(|one| one.id.as_str())) {
            Some(id) => (Verdict::Unchecked, format!("it may need {id} to run first: {why}")),
            None => (Verdict::Fails, why),
        }
    }

    /// Lets a fence agent check its parameters, which does not contact the device.
    fn validate_device(&self, installed: &AgentDirs) -> Vec<Finding> {
        let test = "whether the device answers and fences: test that after the change-over";
        let mut found = vec![(Verdict::Unchecked, test.to_owned())];
        let Some(program @ FenceProgram::Agent(_)) = installed.fence_program(&self.agent.kind)
        else {
            return found;
        };
        let Ok(metadata) = agents::run::metadata(&self.agent, installed) else { return found };
        // These agents create their key file in any action.
        if metadata.action("validate-all").is_none()
            || matches!(self.agent.kind.as_str(), "fence_scsi" | "fence_mpath")
        {
            return found;
        }
        let call = FenceCall {
            action: "validate-all".into(),
            target: Some("node".into()),
            params: self.params.clone(),
            capabilities: agents::fence::Capabilities::of(&metadata),
            ..FenceCall::default()
        };
        let ran = agents::run::command(&program.command(&call), TIMEOUT);
        found.push(match ran.ended {
            Ended::Exited(0) => (Verdict::Passed, "the agent accepts its parameters".into()),
            ended => {
                // The first error has the cause; the last one only says that the check failed.
                let first = ran.stderr.lines().find_map(|line| line.split_once("ERROR: "));
                let why = first.map(|(_, why)| why.to_owned());
                let why = why
                    .or(agents::fence::outcome_of(&ended, &ran.stderr).reason)
                    .unwrap_or_default();
                (Verdict::Fails, format!("the agent refuses its parameters: {why}"))
            }
        });
        found
    }
}

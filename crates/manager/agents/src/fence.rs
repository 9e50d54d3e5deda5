//! Fence agents: builds their standard input, interprets their results, and adjusts
//! their metadata.
//!
//! Source: `spec/agents.md` §5; `spec/pacemaker-cluster.md` §15.5.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use xml::{Element, Node};

use crate::call::Command;
use crate::exit_status::{Ended, ExecStatus, Outcome};
use crate::meta::{Metadata, MetadataError, without_doctype};

/// What a fence agent can do, from its metadata.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Capabilities {
    /// It can list its targets.
    pub list: bool,
    /// It can report the power state of a target.
    pub status: bool,
    /// It can reboot a target in a single action.
    pub reboot: bool,
    /// It can power a target on.
    pub on: bool,
    /// It has a parameter `plug`.
    pub plug: bool,
    /// It has a parameter `port`.
    pub port: bool,
    /// It has a parameter `nodeid`.
    pub nodeid: bool,
    /// `on` is done when a node joins (unfencing).
    pub automatic: bool,
    /// `on` must run on the target itself.
    pub on_target: bool,
}

impl Capabilities {
    pub fn of(meta: &Metadata) -> Capabilities {
        let on = meta.action("on");
        Capabilities {
            list: meta.action("list").is_some(),
            status: meta.action("status").is_some(),
            reboot: meta.action("reboot").is_some(),
            on: on.is_some(),
            plug: meta.parameter("plug").is_some(),
            port: meta.parameter("port").is_some(),
            nodeid: meta.parameter("nodeid").is_some(),
            automatic: on.is_some_and(|on| on.automatic),
            on_target: on.is_some_and(|on| on.on_target),
        }
    }

    /// Reads the result of [`metadata_command`]. The error says why the agent is unusable.
    pub fn read(ended: &Ended, stdout: &str, stderr: &str) -> Result<Capabilities, Outcome> {
        let mut outcome = outcome_of(ended, stderr);
        let why = match ended {
            Ended::Exited(0) => match Metadata::parse(stdout) {
                Ok(meta) => return Ok(Capabilities::of(&meta)),
                Err(error) => error.to_string(),
            },
            Ended::StartFailed { .. } => return Err(outcome),
            _ => outcome.reason.take().unwrap_or_default(),
        };
        let reason = format!("cannot read the agent's metadata: {why}");
        Err(Outcome::new(1, ExecStatus::Error).with_reason(reason))
    }

    /// The value of `st_device_support_flags`, an attribute of the fencer's query replies.
    pub fn support_flags(self) -> u32 {
        [
            (self.list, 1),
            (self.status, 2),
            (self.reboot, 4),
            (self.plug, 8),
            (self.port, 16),
            (self.on, 32),
        ]
        .iter()
        .map(|(has, bit)| if *has { *bit } else { 0 })
        .sum()
    }
}

/// One call of a fence agent.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct FenceCall {
    /// `off`, `reboot`, `on`, `list`, `status`, `monitor`.
    pub action: String,
    /// The node to act on.
    pub target: Option<String>,
    /// Its cluster node id, if known.
    pub nodeid: Option<u32>,
    /// The device's name for the target, if `pcmk_host_map` gives one.
    pub alias: Option<String>,
    /// The device's parameters.
    pub params: BTreeMap<String, String>,
    pub capabilities: Capabilities,
}

impl FenceCall {
    /// The `name=value` lines for the agent's standard input.
    pub fn input(&self) -> String {
        let mut text = String::new();
        let mut line = |name: &str, value: &str| {
            // A newline in a value would inject a parameter.
            if !value.contains('\n') {
                text.push_str(&format!("{name}={value}\n"));
            }
        };
        let param = |name: &str| self.params.get(name).filter(|value| !value.is_empty());
        let renamed = param(&format!("pcmk_{}_action", self.action));
        line("action", renamed.unwrap_or(&self.action));
        let mut host_argument = None;
        if let Some(target) = self.target.as_deref() {
            line("nodename", target);
            if let (true, Some(nodeid)) = (self.capabilities.nodeid, self.nodeid) {
                line("nodeid", &nodeid.to_string());
            }
            let name = match param("pcmk_host_argument").map(String::as_str) {
                Some("none") => None,
                Some(name) => Some(name),
                None if self.capabilities.port => Some("port"),
                None if self.capabilities.plug => Some("plug"),
                // Otherwise the agent would never receive the name from the host map.
                None => self.alias.as_ref().map(|_| "port"),
            };
            if let Some(name) = name {
                let configured = self.params.get(name);
                if configured.is_none_or(|value| value.eq_ignore_ascii_case("dynamic")) {
                    line(name, self.alias.as_deref().unwrap_or(target));
                    host_argument = Some(name);
                }
            }
        }
        for (name, value) in &self.params {
            let internal = matches!(
                name.as_str(),
                "action" | "provides" | "stonith-timeout" | "crm_feature_set"
            ) || name.starts_with("pcmk_")
                || name.contains("CRM_meta")
                || name.contains(['\n', '='])
                || host_argument == Some(name.as_str());
            if !internal {
                line(name, value);
            }
        }
        text
    }

    /// The process to run.
    pub fn command(&self, program: &Path) -> Command {
        command(program, self.input())
    }
}

/// The process that prints a fence agent's metadata.
pub fn metadata_command(program: &Path) -> Command {
    command(program, "action=metadata\n".to_owned())
}

fn command(program: &Path, input: String) -> Command {
    let mut command = Command::new(program, &[]);
    command.env.push(("LC_ALL".into(), "C".into()));
    // With this value, fence-agents disable their own timeouts (20 s for the power to change, 5 s
    // for a login), so that only the caller's timeout applies.
    command.env.push(("PCMK_service".into(), "pacemaker-fenced".into()));
    command.stdin = Some(input.into_bytes());
    command
}

/// Adjusts an agent's metadata for clients: makes the parameters that the cluster supplies
/// optional, and adds the actions `stop` and `start`.
pub fn patched_metadata(text: &str) -> Result<String, MetadataError> {
    let mut root = xml::parse(&without_doctype(text))?;
    if root.name() != "resource-agent" {
        return Err(MetadataError::Root(root.name().to_owned()));
    }
    if let Some(parameters) = root.child_mut("parameters") {
        for parameter in parameters.children_mut() {
            if matches!(parameter.get("name"), Some("action" | "plug" | "port")) {
                parameter.set("required", "0");
            }
        }
    }
    if let Some(actions) = root.child_mut("actions")
        && !actions.children().any(|action| action.get("name") == Some("stop"))
    {
        for name in ["stop", "start"] {
            let action = Element::new("action").with("name", name).with("timeout", "20s");
            actions.nodes_mut().push(Node::Element(Arc::new(action)));
        }
    }
    Ok(root.to_pretty())
}

/// The line of an agent's error output that names the error.
fn error_line(stderr: &str) -> Option<&str> {
    let mut lines = Vec::new();
    let mut all = stderr.lines().peekable();
    while let Some(line) = all.next() {
        if line.contains(": DeprecationWarning: ") || line.contains(": SyntaxWarning: ") {
            // Python adds the source line.
            all.next_if(|source| source.starts_with(' '));
        } else if !line.trim().is_empty() && !line.contains("Please use '-h' for usage") {
            lines.push(line.trim());
        }
    }
    // Lines of fence-agents begin with a time and a level, and debug lines may follow the error.
    let logged = lines.iter().rev().find_map(|line| Some(line.split_once(" ERROR: ")?.1));
    logged.or(lines.last().copied())
}

/// Derives the outcome of a fence agent's run.
pub fn outcome_of(ended: &Ended, stderr: &str) -> Outcome {
    match ended {
        Ended::Exited(0) => Outcome::new(0, ExecStatus::Done),
        Ended::TimedOut => {
            Outcome::new(1, ExecStatus::Timeout).with_reason("Fence agent did not complete in time")
        }
        // The exit code itself matters for `status` (2 = off).
        Ended::Exited(code) => Outcome::new(*code, ExecStatus::Error)
            .with_reason(error_line(stderr).unwrap_or("Fence agent did not complete successfully")),
        Ended::Signaled(signal) => Outcome::new(1, ExecStatus::Error).with_reason(format!(
            "Fence agent was killed by a signal ({})",
            crate::exit_status::signal_name(*signal)
        )),
        Ended::StartFailed { path, errno } => Outcome::new(5, ExecStatus::NotInstalled)
            .with_reason(format!("{path}: {}", crate::exit_status::error_text(*errno))),
        Ended::NoSecrets(why) => crate::exit_status::no_secrets(why),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_input_has_action_target_and_parameters() {
        let params: BTreeMap<String, String> = [
            ("ip", "10.0.0.1"),
            ("pcmk_host_list", "a b"),
            ("pcmk_off_action", "reset"),
            ("x", "1\ny=2"),
        ]
        .map(|(k, v)| (k.to_owned(), v.to_owned()))
        .into();
        let call = FenceCall {
            action: "off".into(),
            target: Some("node2".into()),
            nodeid: Some(2),
            alias: None,
            params,
            capabilities: Capabilities {
                plug: true,
                port: true,
                nodeid: true,
                ..Capabilities::default()
            },
        };
        assert_eq!(
            call.input(),
            "action=reset\nnodename=node2\nnodeid=2\nport=node2\nip=10.0.0.1\n"
        );
        let monitor = FenceCall { action: "monitor".into(), target: None, ..call };
        assert_eq!(monitor.input(), "action=monitor\nip=10.0.0.1\n");
    }

    #[test]
    fn the_target_is_passed_in_a_parameter_that_the_agent_has() {
        for (port, plug, alias, want) in [
            (true, true, None, "port=n\n"),
            (false, true, Some("shop two"), "plug=shop two\n"),
            (false, false, None, ""),
            (false, false, Some("4"), "port=4\n"),
        ] {
            let call = FenceCall {
                action: "off".into(),
                target: Some("n".into()),
                alias: alias.map(str::to_owned),
                capabilities: Capabilities { port, plug, ..Capabilities::default() },
                ..FenceCall::default()
            };
            assert_eq!(call.input(), format!("action=off\nnodename=n\n{want}"));
        }
    }

    #[test]
    fn every_call_disables_the_timeouts_of_the_agent() {
        let path = Path::new("fence_x");
        for command in [FenceCall::default().command(path), metadata_command(path)] {
            assert!(command.env.contains(&("PCMK_service".into(), "pacemaker-fenced".into())));
        }
    }

    #[test]
    fn the_reason_is_the_error_that_the_agent_printed() {
        for (stderr, want) in [
            (
                "2026-01-02 03:04:05,678 ERROR: Failed: No key\n\n\
                 2026-01-02 03:04:05,679 ERROR: Please use '-h' for usage\n\n",
                "Failed: No key",
            ),
            ("Failed: No key\r\nPlease use '-h' for usage\r\n", "Failed: No key"),
            ("03:04:05 ERROR: Connection timed out\n03:04:05 DEBUG: bye", "Connection timed out"),
            ("first\ninvalid login_timeout\n", "invalid login_timeout"),
            (
                "x:5: DeprecationWarning: old\n  import pipes\n \n",
                "Fence agent did not complete successfully",
            ),
        ] {
            let want = Outcome::new(1, ExecStatus::Error).with_reason(want);
            assert_eq!(outcome_of(&Ended::Exited(1), stderr), want);
        }
    }

    #[test]
    fn metadata_is_patched() {
        let text = "<resource-agent name='f'><parameters><parameter name='port' required='1'/></parameters><actions><action name='off'/></actions></resource-agent>";
        let meta = Metadata::parse(&patched_metadata(text).unwrap()).unwrap();
        assert!(!meta.parameter("port").unwrap().required);
        assert!(meta.action("stop").is_some() && meta.action("start").is_some());
    }
}

//! Translates an agent action and its parameters into the process to run. No I/O: a [`Plan`] is data.
//!
//! Source: `spec/agents.md` §2.1–2.4, §3, §4; `spec/pacemaker-cluster.md` §16.2–16.4.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use base::paths;

use crate::class::{AgentName, Class};
use crate::exit_status::{
    COMMAND_FAILED, EXIT_REASON_PREFIX, Ended, ExecStatus, Finished, Outcome, Rules, ocf,
    outcome_of, quote,
};
use crate::find::AgentDirs;
use crate::systemd;
use crate::unit::excerpt;

/// For these actions, every exit status but 0 is a failure.
const QUOTED_ACTIONS: [&str; 4] = ["start", "stop", "promote", "demote"];

/// A request to run one action of an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    pub agent: AgentName,
    /// The resource's id (with `:N` for instances of globally unique clones).
    pub resource: String,
    pub action: String,
    /// Instance parameters, `CRM_meta_*` and `crm_feature_set` together.
    pub params: BTreeMap<String, String>,
    pub timeout: Duration,
}

/// A process to run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command {
    pub program: PathBuf,
    pub args: Vec<String>,
    /// Variables added to the environment.
    pub env: Vec<(String, String)>,
    /// Data for standard input; `None` means `/dev/null`.
    pub stdin: Option<Vec<u8>>,
    /// User and group to run as; otherwise the caller's.
    pub run_as: Option<(u32, u32)>,
}

impl Command {
    /// The secret parameters, and the secrets within the others.
    fn secrets(&self) -> Vec<String> {
        let values =
            self.env.iter().flat_map(|(name, value)| match base::secrets::is_secret(name) {
                true => vec![value.as_str()],
                false => base::secrets::labelled_values(value),
            });
        values.map(str::to_owned).collect()
    }

    /// A command with no additional environment variables and no input.
    pub fn new(program: impl Into<PathBuf>, args: &[&str]) -> Command {
        Command {
            program: program.into(),
            args: args.iter().map(|arg| (*arg).to_owned()).collect(),
            env: Vec::new(),
            stdin: None,
            run_as: None,
        }
    }
}

/// What carries out a [`Call`]. Unrelated to the scheduler's plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Plan {
    /// A process, and the rules for interpreting its exit status.
    Run(Command, Rules),
    /// Nothing needs to run: this is the result.
    Done(Outcome),
}

impl Plan {
    /// Like [`Plan::outcome_of`], and quotes what a user's failed command has printed. The agent
    /// cannot collect that: processes that the command leaves behind keep its descriptors. Also
    /// quotes the error output of an agent that fails without an exit reason.
    pub fn outcome_with_output(&self, finished: &Finished, timeout: Duration) -> Outcome {
        let Finished { ended, stdout, stderr } = finished;
        let mut outcome = self.outcome_of(ended, stderr, timeout);
        if let Plan::Run(agent, Rules::Builtin) = self
            && let Some(reason) =
                outcome.reason.as_mut().filter(|it| it.starts_with(COMMAND_FAILED))
        {
            let secrets = agent.secrets();
            let errors = stderr.rsplit_once(EXIT_REASON_PREFIX).map_or("", |(before, _)| before);
            // The end of longer output was discarded.
            let complete =
                [errors, stdout].into_iter().filter(|it| it.len() < base::limits::AGENT_OUTPUT_MAX);
            let mut quotes = complete.filter_map(|it| quote::last_lines(it, &secrets));
            reason.extend(quotes.next().map(|lines| format!("; output: {lines}")));
        }
        if let Plan::Run(agent, Rules::Ocf | Rules::Builtin | Rules::Lsb) = self
            && let Ended::Exited(code @ 1..) = ended
            && agent.args.first().is_some_and(|it| QUOTED_ACTIONS.contains(&&**it))
            && outcome.reason.is_none()
            && stderr.len() < base::limits::AGENT_OUTPUT_MAX
        {
            let lines = quote::lines_with_cause(stderr, &agent.secrets());
            outcome.reason = lines.map(|it| format!("exit status {code}; output: {it}"));
        }
        outcome
    }

    /// Derives the outcome from how the process ended.
    pub fn outcome_of(&self, ended: &Ended, stderr: &str, timeout: Duration) -> Outcome {
        match self {
            Plan::Run(_, rules) => outcome_of(*rules, ended, stderr, timeout),
            Plan::Done(outcome) => outcome.clone(),
        }
    }
}

impl Call {
    /// Plans the call, resolving the class `service` to LSB or systemd.
    pub fn plan(&self, agent_dirs: &AgentDirs) -> Plan {
        match self.agent.class {
            Class::Ocf => self.plan_ocf(agent_dirs),
            Class::Lsb => self.plan_lsb(agent_dirs),
            Class::Systemd => self.plan_systemd(),
            Class::Service => {
                let agent = agent_dirs.resolve(&self.agent);
                Call { agent, ..self.clone() }.plan(agent_dirs)
            }
            // Only the fencer runs fence agents: it has the target and the secrets.
            Class::Stonith => Plan::Done(
                Outcome::new(ocf::UNIMPLEMENTED, ExecStatus::Error)
                    .with_reason("Manual execution of the stonith standard is unsupported"),
            ),
            Class::Upstart | Class::Nagios | Class::Heartbeat => Plan::Done(
                Outcome::new(ocf::NOT_INSTALLED, ExecStatus::NotInstalled).with_reason(format!(
                    "agents of class {} are not supported; use an ocf, systemd or lsb agent",
                    self.agent.class
                )),
            ),
        }
    }

    fn plan_ocf(&self, agent_dirs: &AgentDirs) -> Plan {
        let provider = self.agent.provider.as_deref().unwrap_or_default();
        let mut command =
            Command::new(agent_dirs.ocf_agent(provider, &self.agent.kind), &[&self.action]);
        command.env = self.ocf_environment(agent_dirs);
        let rules =
            if matches!(provider, "quorate" | "pacemaker") { Rules::Builtin } else { Rules::Ocf };
        Plan::Run(command, rules)
    }

    /// The variables an OCF agent gets on top of the daemon's environment.
    pub fn ocf_environment(&self, agent_dirs: &AgentDirs) -> Vec<(String, String)> {
        let mut env: Vec<(String, String)> = Vec::with_capacity(self.params.len() + 8);
        for (name, value) in &self.params {
            // Skip variables that execve cannot pass.
            if name.is_empty() || name.contains(['\0', '=']) || value.contains('\0') {
                continue;
            }
            let name = match name.as_str() {
                "OCF_CHECK_LEVEL" => name.clone(),
                _ => format!("OCF_RESKEY_{name}"),
            };
            env.push((name, value.clone()));
        }
        let mut add = |name: &str, value: &str| env.push((name.to_owned(), value.to_owned()));
        add("OCF_RA_VERSION_MAJOR", "1");
        add("OCF_RA_VERSION_MINOR", "1");
        add("OCF_ROOT", &agent_dirs.ocf_root.to_string_lossy());
        add("OCF_EXIT_REASON_PREFIX", EXIT_REASON_PREFIX);
        add("OCF_OUTPUT_FORMAT", "text");
        add("OCF_RESOURCE_INSTANCE", &self.resource);
        add("OCF_RESOURCE_TYPE", &self.agent.kind);
        if let Some(provider) = &self.agent.provider {
            add("OCF_RESOURCE_PROVIDER", provider);
        }
        if paths::is_relocated() {
            add("HA_RSCTMP", &paths::AGENTS_RUN);
            add("HA_VARRUN", &paths::RUN);
            add("HA_VARLIB", &paths::AGENT_STATE);
        }
        env
    }

    fn plan_lsb(&self, agent_dirs: &AgentDirs) -> Plan {
        let (action, rules) = match self.action.as_str() {
            "monitor" | "status" => ("status", Rules::LsbStatus),
            "meta-data" | "notify" | "validate-all" | systemd::WATCH | systemd::FIND_COPY => {
                return Plan::Done(Outcome::new(ocf::UNIMPLEMENTED, ExecStatus::NotSupported));
            }
            other => (other, Rules::Lsb),
        };
        let command = Command::new(agent_dirs.init_script(&self.agent.kind), &[action]);
        Plan::Run(command, rules)
    }

    fn plan_systemd(&self) -> Plan {
        let unit = systemd::unit_name(&self.agent.kind);
        let helper = |args: &[&str]| {
            Command::new(base::program::path(), &[&["systemd-unit"], args].concat())
        };
        let run = |args: &[&str]| {
            let mut command = helper(args);
            let timeout_ms = self.timeout.as_millis().to_string();
            command.env.push((crate::unit::TIMEOUT_VARIABLE.into(), timeout_ms));
            if let Some(interval) = self.params.get("CRM_meta_interval") {
                command.env.push((crate::unit::INTERVAL_VARIABLE.into(), interval.clone()));
            }
            Plan::Run(command, Rules::Systemd)
        };
        match self.action.as_str() {
            "monitor" | "status" => run(&["monitor", &unit]),
            action @ ("start" | "stop") => {
                let [start_s, stop_s] = [systemd::START_TIMEOUT, systemd::STOP_TIMEOUT]
                    .map(|meta| systemd::timeout_s(&self.params, meta).to_string());
                run(&[action, &unit, &start_s, &stop_s])
            }
            excerpt::ACTION => {
                let param = |name| self.params.get(name).map_or("", String::as_str);
                Plan::Run(
                    helper(&[excerpt::ACTION, param("units"), param("lines")]),
                    Rules::Systemd,
                )
            }
            action @ ("restart" | systemd::WATCH | systemd::FIND_COPY) => run(&[action, &unit]),
            _ => Plan::Done(Outcome::new(ocf::UNIMPLEMENTED, ExecStatus::NotSupported)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn call(agent: &str, action: &str) -> Call {
        Call {
            agent: agent.parse().unwrap(),
            resource: "R:0".into(),
            action: action.into(),
            params: [
                ("fake", "x y"),
                ("OCF_CHECK_LEVEL", "10"),
                ("CRM_meta_timeout", "20000"),
                ("a=b", "c"),
            ]
            .map(|(k, v)| (k.to_owned(), v.to_owned()))
            .into(),
            timeout: Duration::from_secs(20),
        }
    }

    #[test]
    fn ocf_agents_get_their_parameters_in_the_environment() {
        let agent_dirs = AgentDirs::under(Path::new("/nowhere"));
        let Plan::Run(command, Rules::Builtin) =
            call("ocf:pacemaker:Dummy", "start").plan(&agent_dirs)
        else {
            panic!("an agent needs a process");
        };
        assert!(command.program.ends_with("resource.d/pacemaker/Dummy"));
        assert_eq!(command.args, ["start"]);
        let get = |name: &str| {
            command.env.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
        };
        assert_eq!(get("OCF_RESKEY_fake"), Some("x y"));
        assert_eq!(get("OCF_CHECK_LEVEL"), Some("10"));
        assert_eq!(get("OCF_RESKEY_CRM_meta_timeout"), Some("20000"));
        assert_eq!(get("OCF_RESOURCE_INSTANCE"), Some("R:0"));
        assert_eq!(get("OCF_RESOURCE_PROVIDER"), Some("pacemaker"));
        assert!(command.env.iter().all(|(key, _)| !key.contains('=')));
    }

    #[test]
    fn classes_other_than_ocf_are_planned() {
        let agent_dirs = AgentDirs::under(Path::new("/nowhere"));
        let run = |agent: &str, action: &str| match call(agent, action).plan(&agent_dirs) {
            Plan::Run(command, rules) => Some((command.args.join(" "), rules)),
            Plan::Done(_) => None,
        };
        assert_eq!(run("lsb:x", "monitor"), Some(("status".into(), Rules::LsbStatus)));
        assert_eq!(run("service:x", "stop"), Some(("stop".into(), Rules::Lsb)));
        assert_eq!(
            run("systemd:x", "stop"),
            Some(("systemd-unit stop x.service 0 0".into(), Rules::Systemd))
        );
        assert_eq!(run("systemd:x", "promote"), None);
        assert_eq!(run("nagios:x", "start"), None);
        let Plan::Done(refused) = call("stonith:null", "monitor").plan(&agent_dirs) else {
            panic!("only the fencer runs fence agents");
        };
        assert_eq!((refused.rc, refused.status), (ocf::UNIMPLEMENTED, ExecStatus::Error));
    }

    fn reason(call: &Call, stdout: &str, stderr: &str) -> String {
        let finished =
            Finished { ended: Ended::Exited(1), stdout: stdout.into(), stderr: stderr.into() };
        let plan = call.plan(&AgentDirs::under(Path::new("/nowhere")));
        plan.outcome_with_output(&finished, call.timeout).reason.unwrap()
    }

    #[test]
    fn only_our_agents_have_long_exit_reasons() {
        let stderr = format!("noise\nocf-exit-reason:{}", "x".repeat(300));
        assert_eq!(reason(&call("ocf:quorate:IPaddr", "start"), "", &stderr).len(), 300);
        assert_eq!(reason(&call("ocf:heartbeat:IPaddr", "start"), "", &stderr).len(), 128);
    }

    #[test]
    fn an_agent_that_fails_without_an_exit_reason_is_quoted() {
        let mut stop = call("ocf:heartbeat:Filesystem", "stop");
        stop.params.insert("password".into(), "hunter2".into());
        assert_eq!(
            reason(&stop, "", "as hunter2\numount: /x: target is busy.\n"),
            "exit status 1; output: as ****** | umount: /x: target is busy."
        );
        assert_eq!(reason(&stop, "", "noise\nocf-exit-reason:own"), "own");
        let (stdout, stderr) = (String::new(), "noise".into());
        let finished = Finished { ended: Ended::Exited(7), stdout, stderr };
        let probe = call("ocf:heartbeat:Filesystem", "monitor");
        let plan = probe.plan(&AgentDirs::under(Path::new("/nowhere")));
        assert_eq!(plan.outcome_with_output(&finished, probe.timeout).reason, None);
    }

    #[test]
    fn systemd_gets_the_timeouts_of_a_service() {
        let mut call = call("systemd:x", "start");
        call.params.insert("CRM_meta_service_stop_timeout".into(), "5min".into());
        let Plan::Run(command, _) = call.plan(&AgentDirs::under(Path::new("/nowhere"))) else {
            panic!("a start needs a process");
        };
        assert_eq!(command.args, ["systemd-unit", "start", "x.service", "0", "300"]);
    }

    #[test]
    fn a_failed_command_is_quoted_without_its_secrets() {
        let mut call = call("ocf:quorate:Script", "start");
        call.params.insert("start".into(), "login --password hunter2".into());
        let end = "ocf-exit-reason:command failed\n";
        assert_eq!(
            reason(&call, "hello", &format!("bad hunter2{end}")),
            "command failed; output: bad ******"
        );
        assert_eq!(reason(&call, "disk full\n", end), "command failed; output: disk full");
        assert_eq!(reason(&call, "", end), "command failed");
    }
}

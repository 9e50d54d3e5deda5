//! Tries the new files: with the ready command, a reload, and the health check.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::{Duration, Instant};

use agents::builtin::HEALTH_CHECK;
use agents::{AgentDirs, AgentName, Call, Class, ExecStatus};
use plans::service::ready_command::{self, Outcome};
use programs::Program;

use crate::{Result, Service};

/// Above systemd's default limit for a reload.
const SYSTEMCTL_TIMEOUT: Duration = Duration::from_secs(100);
/// A reload returns before the program has read its files. So the service must work for this long.
const WATCH_TIME: Duration = Duration::from_secs(3);
const WATCH_INTERVAL: Duration = Duration::from_millis(500);
/// The agent tries for 2 s less. The cluster's own check tolerates 8 s, which leaves time to restore
/// the old files before it restarts the service.
const CHECK_TIMEOUT: Duration = Duration::from_secs(7);
/// The bounds for a program's output in a message.
const LINES_MAX: usize = 10;
const LINE_CHARS_MAX: usize = 300;

/// The last lines of `output`, each after a line break, without secrets.
fn quote(service: &Service, output: &str) -> String {
    let masked = base::secrets::redact_output(output, &service.secrets);
    let lines = Vec::from_iter(masked.lines().map(str::trim_end).filter(|it| !it.is_empty()));
    let short = |it: &&str| format!("\n  {}", String::from_iter(it.chars().take(LINE_CHARS_MAX)));
    lines[lines.len().saturating_sub(LINES_MAX)..].iter().map(short).collect()
}

fn is_mounted(folder: &Path) -> bool {
    let mount = |path: &Path| {
        let stat = rustix::fs::statx(
            rustix::fs::CWD,
            path,
            rustix::fs::AtFlags::empty(),
            rustix::fs::StatxFlags::MNT_ID,
        );
        Some((path.metadata().ok()?.dev(), stat.map_or(0, |it| it.stx_mnt_id)))
    };
    mount(folder).zip(mount(&folder.join(".."))).is_some_and(|(own, outer)| own != outer)
}

/// Runs the ready command. With success, it returns a sentence if the command could not judge.
pub fn ready_command(service: &Service) -> Result<Option<String>> {
    let Some(line) = &service.ready_command else { return Ok(None) };
    // Without the file system, the command could create files below its folder.
    if let Some(folder) = service.mount.as_ref().filter(|it| !is_mounted(it.as_ref())) {
        return Ok(Some(format!(
            "The ready command has not run, because {folder} is not mounted."
        )));
    }
    let ran = ready_command::run(line, service.command_timeout);
    let output = format!("{}\n{}", ran.stdout, ran.stderr);
    let how = match ran.outcome {
        Outcome::Passed => return Ok(None),
        Outcome::NeedsAddress => {
            return Ok(Some("The ready command needs an address of another node.".into()));
        }
        Outcome::Failed(how) => how,
        Outcome::TimedOut => format!("does not finish in {} s", service.command_timeout.as_secs()),
    };
    Err(format!("the ready command {how}{}", quote(service, &output)))
}

fn systemctl(args: &[&str]) -> Result<String> {
    let ran = Program::new("systemctl").args(args).text(SYSTEMCTL_TIMEOUT);
    ran.map_err(|it| format!("`systemctl {}` has failed: {}", args.join(" "), it.cause))
}

/// Lets systemd read changed units.
pub(crate) fn reload_systemd() -> Result<()> {
    systemctl(&["daemon-reload"]).map(drop)
}

/// The service's units that run on this node.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Units {
    pub with_reload: Vec<String>,
    pub without_reload: Vec<String>,
}

impl Units {
    pub fn running(service: &Service) -> Result<Units> {
        let mut all = Units::default();
        for unit in &service.units {
            let shown = systemctl(&["show", "--property=ActiveState,CanReload", "--", unit])?;
            let has = |line| shown.lines().any(|it| it == line);
            if has("ActiveState=active") || has("ActiveState=reloading") {
                let list = if has("CanReload=yes") {
                    &mut all.with_reload
                } else {
                    &mut all.without_reload
                };
                list.push(unit.clone());
            }
        }
        Ok(all)
    }

    pub fn reload(&self, service: &Service) -> Result<()> {
        self.with_reload.iter().try_for_each(|unit| {
            agents::unit::reload(unit, SYSTEMCTL_TIMEOUT).map_err(|why| {
                format!(
                    "`systemctl reload {unit}` has failed{}",
                    quote(service, &why.replace("; log: ", "\n"))
                )
            })
        })
    }

    /// Checks that the units keep running, and that the health check passes.
    pub fn watch(&self, service: &Service) -> Result<()> {
        let (began, mut result) = (Instant::now(), Ok(()));
        let count = |it: &Units| it.with_reload.len() + it.without_reload.len();
        programs::wait::until_true(Duration::MAX, WATCH_INTERVAL, || {
            let is_last = began.elapsed() >= WATCH_TIME;
            result = check(service).and_then(|()| {
                match count(&Units::running(service)?) < count(self) {
                    true => Err("a unit has stopped after the reload".into()),
                    false => Ok(()),
                }
            });
            is_last || result.is_err()
        });
        result
    }
}

/// The start of the agent repeats the check until it passes. The agent gets a name of its own, so the
/// cluster's resource is not affected.
fn check(service: &Service) -> Result<()> {
    let Some(mut params) = service.check.clone() else { return Ok(()) };
    params.insert("CRM_meta_timeout".into(), CHECK_TIMEOUT.as_millis().to_string());
    let agent = AgentName::new(Class::Ocf, Some("quorate"), HEALTH_CHECK);
    let call = |action: &str| {
        let (agent, params, resource) = (agent.clone(), params.clone(), "quorate@push".into());
        let call = Call { agent, resource, action: action.into(), params, timeout: CHECK_TIMEOUT };
        agents::run::call(&call, &AgentDirs::system()).outcome
    };
    let outcome = call("start");
    call("stop");
    if outcome.status == ExecStatus::Done && outcome.rc == 0 {
        return Ok(());
    }
    Err(format!(
        "the check fails after the reload{}",
        quote(service, &outcome.reason.unwrap_or_default())
    ))
}

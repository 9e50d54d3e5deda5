//! `ocf:quorate:HealthCheck`: a resource that runs while an application answers.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use super::endpoint::{CheckOutcome, Endpoint};
use super::shell::{Completion, Shell, command_in};
use super::{
    Invalid, Params, failed, guard, instance, meta, time_for_commands, usage, write_state,
};
use crate::exit_status::{COMMAND_FAILED, ocf};
use crate::{systemd, unit};

pub(super) const METADATA: &str = r#"<?xml version="1.0"?>
<resource-agent name="HealthCheck" version="1.0">
<version>1.1</version>
<longdesc lang="en">
Checks that an application answers. The start and the monitor repeat the check until it passes, and fail shortly before their timeout. Put this resource after the application in its group, and set the meta attribute "container" to the application's resource, so that a failure restarts the application. If a name cannot be looked up, or the server's TLS settings exclude the check, the start succeeds and the monitor reports "degraded", which restarts nothing.
</longdesc>
<shortdesc lang="en">Health check over HTTP, HTTPS, TCP or a command</shortdesc>
<parameters>
<parameter name="url">
<longdesc lang="en">What to ask, such as http://:80/health, https://shop.example/ or tcp://:5432. A page may need a login, as in http://USER:PASSWORD@:80/. The certificate is not checked.</longdesc>
<shortdesc lang="en">Page or port</shortdesc>
<content type="string"/>
</parameter>
<parameter name="address">
<longdesc lang="en">The IP address to connect to. The default is the host in "url", or else localhost.</longdesc>
<shortdesc lang="en">IP address</shortdesc>
<content type="string"/>
</parameter>
<parameter name="accept_status">
<longdesc lang="en">The HTTP statuses with which the check passes, such as 401 or 200-299,401.</longdesc>
<shortdesc lang="en">Accepted statuses</shortdesc>
<content type="string" default="200-399"/>
</parameter>
<parameter name="units">
<longdesc lang="en">The application's systemd units, with spaces between them. After "systemctl restart" of one, the check gets the time of its start again, and reports "degraded" until it passes.</longdesc>
<shortdesc lang="en">Units that may restart</shortdesc>
<content type="string"/>
</parameter>
<parameter name="command">
<longdesc lang="en">A command for "sh -c" that must exit with 0, instead of "url".</longdesc>
<shortdesc lang="en">Command</shortdesc>
<content type="string"/>
</parameter>
<parameter name="user">
<longdesc lang="en">User that runs the command.</longdesc>
<shortdesc lang="en">User</shortdesc>
<content type="string" default="root"/>
</parameter>
<parameter name="move_after">
<longdesc lang="en">After so many failed monitors within 15 minutes, the resource leaves the node. Unlike migration-threshold, this also works with a short failure-timeout.</longdesc>
<shortdesc lang="en">Failures before a move</shortdesc>
<content type="integer"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="20s"/>
<action name="stop" timeout="20s"/>
<action name="monitor" timeout="10s" interval="5s" depth="0"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
"#;

/// For a call by hand, which has no timeout.
const DEFAULT_TIME: Duration = Duration::from_secs(8);
const MEMORY_S: u64 = 900;
/// For a question to systemd after the check has failed. The action has 2 s left then.
const SYSTEMD_LIMIT: Duration = Duration::from_millis(300);
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(1);

pub(super) enum Test {
    Endpoint(Endpoint),
    Command(String),
}

pub(super) fn settings(params: &Params) -> Result<Test, Invalid> {
    params.number("move_after")?;
    match (Endpoint::of(params)?, params.word("command")) {
        (Some(endpoint), None) => Ok(Test::Endpoint(endpoint)),
        (None, Some(_)) => command_in(params, "command").map(Test::Command),
        _ => {
            Err(Invalid { name: "url", why: "set either the parameter `url` or `command`".into() })
        }
    }
}

pub(super) fn main(args: &[String]) -> i32 {
    let marker = base::paths::RUN.path().join(format!("quorate-HealthCheck-{}", instance()));
    let action = match args.get(1).map(String::as_str) {
        Some("meta-data") => {
            print!("{METADATA}");
            return ocf::OK;
        }
        Some("stop") => return super::remove_state(&marker),
        // A floating address also answers to the nodes that do not have it.
        Some("monitor" | "status") if !marker.exists() => return ocf::NOT_RUNNING,
        Some(action @ ("start" | "monitor" | "status" | "validate-all")) => action,
        other => return usage("HealthCheck", other),
    };
    let params = Params::of_operation();
    let test = match settings(&params) {
        Ok(test) => test,
        Err(invalid) => return failed(ocf::NOT_CONFIGURED, &invalid.why),
    };
    let user = params.word("user");
    if let Some(Err(why)) = user.map(guard::find_user) {
        return failed(ocf::NOT_INSTALLED, &why);
    }
    if action == "validate-all" {
        return ocf::OK;
    }
    let time = time_for_commands().unwrap_or(DEFAULT_TIME);
    let result = test.run(user, &marker, time);
    if action == "start" {
        Start::now().record(&marker);
    } else if let Err(why) = &result
        && let Some(unit) = restarted_unit(&params, &marker)
    {
        return failed(
            ocf::DEGRADED,
            &format!("{unit} was restarted, and is not ready yet: {why}"),
        );
    }
    let with_cause = |why| match failed_part(&params) {
        Some(cause) => format!("{why}; {cause}"),
        None => why,
    };
    match result.map_err(with_cause) {
        Ok(CheckOutcome::Passed) if action == "start" => write_state(&marker, ""),
        Ok(CheckOutcome::Passed) => ocf::OK,
        // Neither a restart nor a move would help. The first monitor reports the problem.
        Ok(CheckOutcome::Unknown(why)) if action == "start" => {
            eprintln!("{why}");
            write_state(&marker, "")
        }
        Ok(CheckOutcome::Unknown(why)) => failed(ocf::DEGRADED, &why),
        Err(why) if action == "start" => failed(ocf::UNKNOWN_ERROR, &why),
        Err(why) => match (count_failure(&marker), params.integer("move_after")) {
            // This is the most general of the codes that ban a resource from one node.
            (count, Ok(Some(limit))) if count >= limit => {
                failed(ocf::NOT_INSTALLED, &format!("failure {count} within 15 minutes: {why}"))
            }
            _ => failed(ocf::UNKNOWN_ERROR, &why),
        },
    }
}

/// When the check's start has ended, and how long it was allowed to take.
struct Start {
    at_us: u64,
    limit_us: u64,
}

impl Start {
    fn now() -> Start {
        let limit_us = meta("timeout").unwrap_or_default().as_micros().try_into().unwrap_or(0);
        Start { at_us: unit::monotonic_us(), limit_us }
    }

    /// Without the file, a restart by hand counts as a failure.
    fn record(&self, marker: &Path) {
        let text = format!("{} {}", self.at_us, self.limit_us);
        _ = fs::write(marker.with_added_extension("start"), text);
    }

    fn read(marker: &Path) -> Option<Start> {
        let text = fs::read_to_string(marker.with_added_extension("start")).ok()?;
        let (at, limit) = text.split_once(' ')?;
        Some(Start { at_us: at.parse().ok()?, limit_us: limit.parse().ok()? })
    }

    /// The cluster starts the units before the check, so a later start is an administrator's.
    fn allows_for(&self, unit_started_us: u64, now_us: u64) -> bool {
        unit_started_us > self.at_us && now_us.saturating_sub(unit_started_us) < self.limit_us
    }
}

fn failed_part(params: &Params) -> Option<String> {
    let (units, began) = (params.word("units")?.split_whitespace(), Instant::now());
    let mut units = units.take_while(|_| began.elapsed() < SYSTEMD_LIMIT);
    units.find_map(|it| unit::failed_part(&systemd::unit_name(it), SYSTEMD_LIMIT))
}

/// A unit that was restarted outside the cluster, and may still need time for its first answer.
fn restarted_unit<'a>(params: &'a Params, marker: &Path) -> Option<&'a str> {
    let (start, began) = (Start::read(marker)?, Instant::now());
    let units = params.word("units")?.split_whitespace();
    units.take_while(|_| began.elapsed() < SYSTEMD_LIMIT).find(|it| {
        let started = unit::started_at_us(&systemd::unit_name(it), SYSTEMD_LIMIT);
        started.is_some_and(|at| start.allows_for(at, unit::monotonic_us()))
    })
}

/// Returns the number of recent failures on this node. One counts for each start.
fn count_failure(marker: &Path) -> usize {
    let file = marker.with_added_extension("failures");
    let now = rustix::time::clock_gettime(rustix::time::ClockId::Boottime).tv_sec;
    let mut text = fs::read_to_string(&file).unwrap_or_default();
    if fs::read(marker).is_ok_and(|it| it.is_empty()) {
        text += &format!(" {now}");
    }
    let is_recent = |it: &&str| it.parse().is_ok_and(|at| now.abs_diff(at) < MEMORY_S);
    let recent = Vec::from_iter(text.split(' ').filter(is_recent));
    // Without the files, the application is only restarted.
    _ = fs::write(&file, recent.join(" ")).and(fs::write(marker, "failed"));
    recent.len()
}

impl Test {
    fn run(&self, user: Option<&str>, lock: &Path, time: Duration) -> Result<CheckOutcome, String> {
        let began = Instant::now();
        match self {
            Test::Endpoint(endpoint) => match endpoint.look_up(time / 2) {
                Ok(at) => {
                    repeat(time.saturating_sub(began.elapsed()), |limit| endpoint.ask(&at, limit))
                }
                Err(why) => Ok(CheckOutcome::Unknown(why)),
            },
            Test::Command(command) => repeat(time, |limit| {
                let shell = Shell { user, lock, timeout: Some(limit) };
                match shell.run(command, std::process::Stdio::inherit)? {
                    Completion::Ended(0) => Ok(CheckOutcome::Passed),
                    Completion::Ended(code) => {
                        Err(format!("{COMMAND_FAILED} with exit status {code}"))
                    }
                    Completion::TimedOut => {
                        Err(format!("the command did not end within {:.1} s", limit.as_secs_f64()))
                    }
                }
            }),
        }
    }
}

/// Repeats `attempt` while it fails. Each gets half of the time, so one lost request is harmless.
fn repeat(
    time: Duration,
    attempt: impl Fn(Duration) -> Result<CheckOutcome, String>,
) -> Result<CheckOutcome, String> {
    let began = Instant::now();
    let mut result = attempt(time / 2);
    while result.is_err() {
        let pause = (began.elapsed() / 5).clamp(PAUSE_MIN, PAUSE_MAX);
        let Some(left) = time.checked_sub(began.elapsed() + pause) else { break };
        std::thread::sleep(pause);
        let next = attempt(left.min(time / 2));
        // An attempt that was cut short says nothing about the cause.
        if next.is_ok() || began.elapsed() < time {
            result = next;
        }
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_recent_restart_after_the_start_of_the_check_excuses_a_failure() {
        let start = Start { at_us: 100, limit_us: 30 };
        assert!(start.allows_for(200, 229));
        assert!(!start.allows_for(200, 230) && !start.allows_for(99, 101));
    }
}

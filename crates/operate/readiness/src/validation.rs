//! The checks that run a program: an agent's validation, and the administrator's command.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::time::Duration;

use admin::validate_all;
use agents::fence::FenceCall;
use agents::plugin::FenceProgram;
use agents::{AgentDirs, Ended};
use pacemaker_client::account;
use plans::service::ready_command::{self, Outcome};
use programs::{Cause, Error, Program};
use status::readiness::CheckResult::{Fails, Passed, Unchecked};
use status::readiness::Note;

use crate::Resource;

/// The user and group id that own no files.
const UNPRIVILEGED: u32 = 65534;

/// Lets an OCF agent check its parameters. With `runs_test`, `ocf:quorate:Check` also runs its test.
pub(crate) fn of_agent(
    it: &Resource,
    mut params: BTreeMap<String, String>,
    runs_test: bool,
    installed: &AgentDirs,
) -> Note {
    params.insert("OCF_CHECK_LEVEL".into(), if runs_test { "10" } else { "0" }.into());
    let result = validate_all::run(&it.agent, it.id(), params, installed, it.options.timeout);
    match result.as_deref().map(str::trim) {
        Ok(_) if !runs_test => Passed.note("the agent accepts its parameters"),
        Ok("") => Unchecked.note("its test: the installed agent is too old"),
        Ok(said) => Passed.note(said),
        Err(no) if matches!(no.status, None | Some(agents::exit_status::ocf::UNIMPLEMENTED)) => {
            Unchecked.note(format!("its parameters: {}", no.why))
        }
        Err(no) => Fails.note(&no.why),
    }
}

/// The note names only the program, because the arguments may be secret.
pub(crate) fn of_command(line: &str, timeout: Duration) -> Note {
    let ran = ready_command::run(line, timeout);
    let name = line.split_whitespace().find(|it| !it.contains('=')).unwrap_or_default();
    let name = format!("its readiness command ({name})");
    let lines = || ran.stderr.lines().map(str::trim).filter(|it| !it.is_empty());
    // The last line often says only that the test has failed.
    let is_error =
        |it: &&str| ["emerg", "error"].iter().any(|word| it.to_lowercase().contains(word));
    let said = lines().find(is_error).or(lines().next_back()).map(|it| format!(": {it}"));
    let said = said.unwrap_or_default();
    match &ran.outcome {
        Outcome::Passed => Passed.note(format!("{name} succeeds")),
        Outcome::NeedsAddress => {
            Unchecked.note(format!("{name}, which needs an address of another node"))
        }
        Outcome::Failed(how) => Fails.note(format!("{name} {how}{said}")),
        Outcome::TimedOut => {
            Unchecked.note(format!("{name}, which did not finish in {} s", timeout.as_secs()))
        }
    }
}

/// Looks for the shared libraries of a program that `user` runs.
pub(crate) fn of_libraries(program: &str, user: Option<&str>) -> Note {
    let real = crate::files::resolved(program);
    if crate::files::interpreter(program).is_some() {
        return Passed.note(format!("{program} exists"));
    }
    let mut ldd = Program::new("ldd").arg(&real).env("LC_ALL", "C").own_group();
    // `ldd` can run the program's code, which another user may have replaced.
    let is_trusted = |it: std::fs::Metadata| it.uid() == 0 && it.mode() & 0o022 == 0;
    if !real.ancestors().all(|it| it.metadata().is_ok_and(is_trusted)) {
        let user = user.and_then(account::user).filter(|it| it.uid != 0);
        let (uid, gid) = user.map_or((UNPRIVILEGED, UNPRIVILEGED), |it| (it.uid, it.gid));
        ldd = ldd.user(uid, gid);
    }
    let list = match ldd.text(Duration::from_secs(20)) {
        Ok(list) => list,
        Err(Error { cause: Cause::Failed { stderr, .. }, .. })
            if stderr.contains("not a dynamic executable") =>
        {
            String::new()
        }
        Err(error) => {
            return Unchecked.note(format!("the libraries of {program}: {}", error.cause));
        }
    };
    match list.lines().find_map(|it| it.trim().strip_suffix(" => not found")) {
        Some(library) => Fails.note(format!("{library}, a library of {program}, is missing")),
        None => Passed.note(format!("{program} exists")),
    }
}

/// Lets a fence agent check its parameters, which does not contact the device.
pub(crate) fn of_device(device: &Resource, installed: &AgentDirs) -> Vec<Note> {
    let test = "whether the device answers and fences: test that after the change-over";
    let mut found = vec![Unchecked.note(test.to_owned())];
    let Some(program @ FenceProgram::Agent(_)) = installed.fence_program(&device.agent.kind) else {
        return found;
    };
    let Ok(metadata) = agents::run::metadata(&device.agent, installed) else { return found };
    // These agents create their key file in any action.
    if metadata.action("validate-all").is_none()
        || matches!(device.agent.kind.as_str(), "fence_scsi" | "fence_mpath")
    {
        return found;
    }
    let call = FenceCall {
        action: "validate-all".into(),
        target: Some("node".into()),
        params: device.config.params.clone(),
        capabilities: agents::fence::Capabilities::of(&metadata),
        ..FenceCall::default()
    };
    let ran = agents::run::command(&program.command(&call), device.options.timeout);
    found.push(match ran.ended {
        Ended::Exited(0) => Passed.note("the agent accepts its parameters"),
        ended => {
            // The first error has the cause; the last one only says that the check failed.
            let first = ran.stderr.lines().find_map(|line| line.split_once("ERROR: "));
            let why = first.map(|(_, why)| why.to_owned());
            let why =
                why.or(agents::fence::outcome_of(&ended, &ran.stderr).reason).unwrap_or_default();
            Fails.note(format!("the agent refuses its parameters: {why}"))
        }
    });
    found
}

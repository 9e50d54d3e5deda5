//! `quorate maintain`: runs a command or reboots this node, when it is its turn.

use std::time::Duration;

use admin::source::CibLocation;
use cli::{Command, flag, operands};
use plans::{Host, Local};
use programs::{Cause, Program};
use status::jobs::turn::{Holder, Stage};
use status::model::NodeKind;

use super::failed;
use super::turn::{self, Work};
use crate::output::Fail;

pub fn command() -> Command {
    cli::command("maintain", "run a command or reboot this node, one node at a time")
        .before_help(
            "Waits for this node's turn, moves its services away, runs COMMAND, reboots if asked, and\n\
             passes the turn on when the node is healthy again. Start it on all nodes at once to\n\
             update a cluster. If it fails on one node, the others do not start.",
        )
        .args([
            operands("COMMAND", "the program and its arguments, after --").last(true),
            flag("reboot", ' ', "then reboot; the cluster ends the turn when the node is back"),
            flag("release", ' ', "only end the turn of the node that has it; that node stays in standby").conflicts_with_all(["COMMAND", "reboot"]),
        ])
        .args(turn::waiting_options())
        .arg(super::plan_option())
        .after_help("Exit status: 0 the node is back or reboots, 1 the work has failed or has not begun.")
}

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    super::run(command(), args, |parsed| {
        let reboots = parsed.has("reboot");
        if parsed.rest.is_empty() && !reboots && !parsed.has("release") {
            return Err(Fail::usage("nothing to do: add --reboot, or a command after --"));
        }
        if !location.is_local() {
            return Err(Fail::usage(
                "run this on the node, without CIB_file, CIB_shadow and CIB_server",
            ));
        }
        let process = plans::jobs::turns::this_process().map_err(|error| {
            failed(format!("cannot read /proc/self/stat: {error}. Mount /proc"))
        })?;
        let mut work = Work::new(location, parsed, None, Holder::Command { process, reboots })?;
        if parsed.has("release") {
            return work.release(parsed.has("plan")).map(|()| 0);
        }
        if reboots {
            check_reboot(&work)?;
        }
        if parsed.has("plan") {
            work.show_drain()?;
            let run = parsed.rest.first().map(|program| format!("run {program}"));
            let rest =
                reboots.then(|| "reboot".into()).into_iter().chain(["end its standby".into()]);
            work.console.section("Then this node will", run.into_iter().chain(rest));
            return Ok(0);
        }
        drain(&mut work)?;
        perform(&mut work, &parsed.rest)?;
        work.report(None)?;
        if !reboots {
            let returned = work.wait_for_return();
            return work.conclude(returned).map(|()| 0);
        }
        work.wait_during(&Stage::Working)?;
        perform(&mut work, &["systemctl".into(), "reboot".into()])?;
        work.console
            .line("The node reboots. `quorate status` on another node shows when it is back.");
        Ok(0)
    })
}

/// If an action of the drain fails, the next node's drain would fail in the same way.
fn drain(work: &mut Work) -> Result<(), Fail> {
    let drained = work.drain();
    if drained.is_err() {
        return work.conclude(drained);
    }
    let failures = work.failures();
    if failures.is_empty() {
        return Ok(());
    }
    let fail = give_up(work, "an action of the drain has failed, so the work has not begun");
    Err(failed(format!("{}.\n{}", fail.message, failures.join("\n"))))
}

/// Rejects a reboot after which the turn would not end.
fn check_reboot(work: &Work) -> Result<(), Fail> {
    if work.node().is_some_and(|it| it.kind != NodeKind::Member) {
        return Err(failed(
            "--reboot works only on cluster nodes; use `quorate drain` and `undrain`",
        ));
    }
    let enabled = Program::new("systemctl")
        .args(["is-enabled", "pacemaker.service"])
        .output(Duration::from_secs(120));
    enabled.is_ok_and(|it| it.status.success()).then_some(()).ok_or_else(|| {
        failed(
            "the node would not return, because systemd does not start Pacemaker at boot. Run \
             `systemctl enable pacemaker`, or use `quorate drain` and `undrain`",
        )
    })
}

/// Runs a program. If that fails, the node keeps the turn.
fn perform(work: &mut Work, words: &[String]) -> Result<(), Fail> {
    let Some((program, arguments)) = words.split_first() else { return Ok(()) };
    // The arguments may contain secrets.
    work.console.line(&format!("Running {program}"));
    let why = match Program::new(program).args(arguments).interactive() {
        Ok(status) if status.success() => return Ok(()),
        Ok(status) => format!("{program} has failed ({status})"),
        Err(programs::Error { cause: Cause::System(error), .. }) => {
            format!("cannot run {program} ({})", base::text::strerror(&error))
        }
        Err(error) => error.to_string(),
    };
    let fail = give_up(work, &why);
    // The program may have removed what a service needs, so the status must not call the node ready.
    Local(CibLocation::local()).readiness(true);
    Err(fail)
}

/// Records the failure in the turn. `why` is a clause.
fn give_up(work: &mut Work, why: &str) -> Fail {
    let recorded = work.report(Some(why));
    let is_in_standby = work.node().is_some_and(|it| it.standby);
    let state = if is_in_standby { "stays in standby" } else { "is online again" };
    failed(match recorded {
        Ok(()) => format!(
            "{why}. This node {state} and keeps the turn, so no other node starts. Repeat \
             the command, or run `quorate undrain`"
        ),
        Err(fail) => format!("{why}, and {}", fail.message),
    })
}

//! The processes and signals of `quorate lock`.

use std::io;

use super::{Runner, eventually, expect, kill, prints, spawn};

/// `worker NAME` writes its pid to `NAME.pid`, and runs until `NAME.end` exists. It ignores SIGTERM.
/// It has no `#!`, which flock(1) does not need either.
const WORKER: &str = "trap '' TERM; cd \"$(dirname \"$0\")\"; echo $$ >$1.pid; \
                      until [ -e $1.end ]; do sleep 0.1; done\n";

fn await_worker(runner: &mut Runner, n: usize, name: &str) {
    eventually(
        runner,
        &format!("the worker `{name}` runs"),
        n,
        &format!("cat /run/lab/{name}.pid"),
        &[],
    );
}

/// Checks on another node that the lock is held exactly until the worker ends.
fn expect_held_by_worker(runner: &mut Runner, what: &str, name: &str) {
    let line = format!(
        "quorate lock -n -E 7 {name} true; echo status $?; touch /run/lab/{name}.end; \
         quorate lock {name} true"
    );
    expect(runner, what, 2, &line, &["status 7"]);
}

fn expect_stopped(runner: &mut Runner, what: &str, n: usize, name: &str) {
    eventually(runner, what, n, &format!("! kill -0 $(cat /run/lab/{name}.pid)"), &[]);
}

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    runner.lab.share("worker", WORKER)?;
    let line =
        "echo got $(quorate lock child -c '/run/lab/worker child >/dev/null 2>&1 & echo it')";
    expect(runner, "quorate lock returns when its command leaves a child", 1, line, &["got it"]);
    expect_held_by_worker(runner, "  the child keeps the lock", "child");
    let line = "quorate lock --close left -c '/run/lab/worker left >/dev/null 2>&1 &' && \
                quorate lock -n left touch /run/lab/left.end";
    expect(runner, "  with --close it does not", 1, line, &[]);

    spawn(runner, 1, "step", "quorate lock step sh -c '/run/lab/worker step; true'")?;
    await_worker(runner, 1, "step");
    runner.lab.sh(1, "kill $(cat /run/step.pid)")?;
    expect_held_by_worker(runner, "  it keeps the lock after its shell was terminated", "step");

    let script = "trap \"echo reopened\" USR1; trap \"echo real time; exit\" 40; echo running; \
                  while sleep 0.1; do :; done";
    spawn(runner, 1, "leader", &format!("quorate lock leader sh -c '{script}'"))?;
    prints(runner, "a command handles signals", 1, "leader", &["running"]);
    runner.lab.sh(1, "kill -USR1 $(cat /run/leader.pid); kill -40 $(cat /run/leader.pid)")?;
    prints(runner, "  they are forwarded to it", 1, "leader", &["reopened", "real time"]);

    spawn(
        runner,
        1,
        "bare",
        "quorate lock bare sh -c '(setsid /run/lab/worker bare &); sleep 600'",
    )?;
    await_worker(runner, 1, "bare");
    runner.lab.sh(1, "kill -KILL $(quorate lock --list bare | cut -f 5)")?;
    expect_stopped(runner, "  it is stopped when the lock's supervisor is killed", 1, "bare");
    prints(runner, "  the message says so", 1, "bare", &["supervisor*was killed. sh was stopped"]);

    let line = "w=$(printf 'caf\\351'); quorate lock \"$w\" quorate kv put \"$w\" \"$w\" && \
                quorate kv get \"$w\" --json";
    let hex = "{\"key_hex\":\"636166e9\",\"value_hex\":\"636166e9\"}";
    expect(runner, "arguments that are not UTF-8 keep their bytes", 1, line, &[hex]);
    let line = "quorate lock --once-per 36500d -E 9 cron true; echo status $?";
    expect(runner, "a job runs once per period", 1, line, &["status 0"]);
    expect(runner, "  another node skips it", 2, line, &["status 9"]);
    Ok(())
}

/// Starts a job whose worker has no parent and a session of its own, and kills its `quorate lock`.
pub(super) fn start_detached(runner: &mut Runner, n: usize) -> io::Result<()> {
    spawn(
        runner,
        n,
        "lost",
        "quorate lock lost sh -c '(setsid /run/lab/worker lost &); sleep 600'",
    )?;
    await_worker(runner, n, "lost");
    kill(runner, n, "lost")
}

pub(super) fn expect_detached_stopped(runner: &mut Runner, n: usize) {
    expect_stopped(
        runner,
        "  it is stopped when the lock is lost, without quorate lock",
        n,
        "lost",
    );
}

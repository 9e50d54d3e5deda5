//! Tests the application services (`quorate-ais`) on three hosts: the commands, one C program per
//! library (`dev/quorate-dev/c/ais`), clients that misbehave, daemons that die or hang, a partition and
//! a power cut.
//!
//! `docs/commands.md` lists the exit statuses that the steps expect.

mod jobs;
mod stores;
pub(super) mod two_nodes;

use std::io;
use std::path::Path;
use std::process::Command;

use super::wait::{DEADLINE, wait_for};
use super::{FAILING_NETWORK, MODERN_CONF, Runner};
use crate::shown::{difference, examples};
use lab::name;

macro_rules! source {
    ($name:literal) => {
        include_str!(concat!("../../c/ais/", $name))
    };
}

/// Each program's name, library and source.
const PROGRAMS: &[(&str, &str, &str)] = &[
    ("clm", "-lSaClm", source!("clm.c")),
    ("tmr", "-lSaTmr", source!("tmr.c")),
    ("lck", "-lSaLck", source!("lck.c")),
    ("ckpt", "-lSaCkpt", source!("ckpt.c")),
    ("evt", "-lSaEvt", source!("evt.c")),
    ("msg", "-lSaMsg", source!("msg.c")),
    ("amf", "-lSaAmf", source!("amf.c")),
    ("proxy", "-lSaAmf", source!("proxy.c")),
    ("abuse", "-lc", source!("abuse.c")),
];

const PAGE: &str = include_str!("../../../../docs/locks.md");
const SOCKET: &str = "/run/quorate-ais/socket";
/// The memory that misbehaving clients may cost the daemon, in kB.
const GROWTH_KB: u64 = 30_000;

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    if !runner.tree.join("usr/lib/libSaLck.so").exists() {
        runner.score.skipped.push("services needs the C libraries of `make tree`".to_owned());
        return Ok(());
    }
    compile(&runner.lab.shared(), &runner.tree)?;
    (1..=3).try_for_each(|n| runner.lab.reset(n, MODERN_CONF))?;
    super::fencing::agents_everywhere(runner)?;
    runner.start_all()?;
    expect(runner, "fencing is off", 1, "crm_attribute -n stonith-enabled -v false", &[]);
    joining(runner)?;
    // The remaining programs need a configured component or arguments, and run later.
    for (program, ..) in &PROGRAMS[..6] {
        let line = format!("timeout {DEADLINE} /run/lab/{program}");
        expect(runner, &format!("the checks of {program}.c pass"), 2, &line, &["passed"]);
    }
    commands(runner)?;
    jobs::run(runner)?;
    stores::run(runner);
    components(runner)?;
    proxied_component(runner);
    misbehaving_clients(runner)?;
    killed_daemon(runner)?;
    frozen_daemon(runner)?;
    rolling_restart(runner)?;
    if runner.can("services: a partition", FAILING_NETWORK) {
        partition(runner)?;
    }
    power_cut(runner)
}

fn compile(folder: &Path, tree: &Path) -> io::Result<()> {
    fs_err::write(folder.join("check.h"), source!("check.h"))?;
    let (headers, libraries) = (tree.join("usr/include/openais"), tree.join("usr/lib"));
    for (program, library, text) in PROGRAMS {
        let source = format!("{program}.c");
        fs_err::write(folder.join(&source), text)?;
        let mut cc = Command::new("cc");
        cc.current_dir(folder)
            .args(["-Wall", "-Wextra", "-Werror", "-pthread", "-o", program, &source]);
        cc.arg("-I").arg(&headers).arg("-L").arg(&libraries).arg(library);
        let output = cc
            .arg(format!("-Wl,-rpath,{}", libraries.display()))
            .output()
            .map_err(|error| io::Error::other(format!("cannot run cc: {error}; install gcc")))?;
        if !output.status.success() {
            let why = String::from_utf8_lossy(&output.stderr);
            return Err(io::Error::other(format!("cannot compile {source}:\n{why}")));
        }
    }
    Ok(())
}

/// Runs a command once on host `n`. It must succeed, and its output must have the patterns.
fn expect(runner: &mut Runner, what: &str, n: usize, line: &str, output: &[&str]) -> String {
    runner.step(what, n, line).has(output).check()
}

/// Like [`expect`], but waits for the result.
fn eventually(runner: &mut Runner, what: &str, n: usize, line: &str, output: &[&str]) {
    runner.step(what, n, line).has(output).eventually().check();
}

/// Starts a job in the background. Its output goes to `/var/log/JOB.out`.
fn spawn(runner: &Runner, n: usize, job: &str, line: &str) -> io::Result<()> {
    let line = format!("echo $$ >/run/{job}.pid; exec {line}");
    runner.lab.start(n, &["sh", "-c", &line], &format!("/var/log/{job}.out"))
}

/// Waits until the output of a job from [`spawn`] has the patterns.
fn prints(runner: &mut Runner, what: &str, n: usize, job: &str, output: &[&str]) {
    eventually(runner, what, n, &format!("cat /var/log/{job}.out"), output);
}

fn kill(runner: &Runner, n: usize, job: &str) -> io::Result<()> {
    runner.lab.sh(n, &format!("kill -KILL $(cat /run/{job}.pid)")).map(drop)
}

fn start_daemon(runner: &Runner, n: usize) -> io::Result<()> {
    spawn(runner, n, "ais", "quorate-ais --foreground")
}

/// Starts a job that holds the lock named `job` until a line is written to `/run/JOB.fifo`.
fn hold(runner: &mut Runner, n: usize, job: &str) -> io::Result<()> {
    runner.lab.sh(n, &format!("mkfifo /run/{job}.fifo"))?;
    spawn(runner, n, job, &format!("/run/lab/lck hold {job} <>/run/{job}.fifo"))?;
    prints(runner, &format!("{} holds the lock `{job}`", name(n)), n, job, &["held"]);
    Ok(())
}

fn joining(runner: &mut Runner) -> io::Result<()> {
    let line = "quorate kv get a; echo status $?";
    expect(
        runner,
        "without the daemon, a command fails with advice",
        1,
        line,
        &["enable --now", "status 102"],
    );
    (1..=2).try_for_each(|n| start_daemon(runner, n))?;
    eventually(runner, "the stores are ready", 1, "quorate kv list --fresh", &[]);
    expect(runner, "two quorate-ais daemons store 3 MB", 1, "/run/lab/ckpt write", &["passed"]);
    spawn(runner, 1, "members", "/run/lab/clm track")?;
    prints(runner, "  both are members", 1, "members", &["pacemaker02 192.168.100.11"]);
    start_daemon(runner, 3)?;
    eventually(runner, "a third daemon receives the data", 3, "/run/lab/ckpt read", &["passed"]);
    prints(runner, "  its join is reported", 1, "members", &["joined pacemaker03"]);
    runner
        .step("a second daemon on a node is rejected", 1, "quorate-ais -f")
        .fails()
        .has(&["already"])
        .check();
    Ok(())
}

fn commands(runner: &mut Runner) -> io::Result<()> {
    for (example, n) in examples(PAGE).into_iter().zip((1..=3).cycle()) {
        let output = runner.lab.sh(n, &example.command)?;
        let result = difference(&example.printed, &output.text).map_or(Ok(()), Err);
        runner.verdict(&format!("locks.md: {}", example.command), result);
    }
    spawn(runner, 3, "watch", "quorate kv watch --json w/")?;
    expect(runner, "a key is stored for 2 s", 1, "quorate kv put w/a 1 --ttl 2s", &[]);
    prints(
        runner,
        "  a watch reports that the key expires",
        3,
        "watch",
        &["{*\"delete\"*\"w/a\"}"],
    );
    let line = "head -c 2000000 /dev/zero | quorate kv put big; echo status $?";
    expect(runner, "a value above the limit is rejected", 1, line, &["too large", "status 65"]);
    let line = "quorate events --channel news --publish hello --retain 1h";
    expect(runner, "an event is published", 1, line, &[]);
    spawn(runner, 2, "server", "/run/lab/msg serve")?;
    prints(runner, "a server opens its queue", 2, "server", &["serving"]);
    expect(runner, "a request to another node is answered", 1, "/run/lab/msg ask", &["pong"]);

    // Without mutual exclusion, increments would be lost.
    let add = "quorate lock counter sh -c 'quorate kv put n $(($(quorate kv get n) + 1))'";
    runner.lab.sh(1, "quorate kv put n 0")?;
    for n in 1..=3 {
        runner.lab.start(n, &["sh", "-c", &[add; 5].join("; ")], "/var/log/counter.out")?;
    }
    eventually(
        runner,
        "three nodes increment a counter under a lock",
        1,
        "quorate kv list n",
        &["n\t15"],
    );
    Ok(())
}

fn components(runner: &mut Runner) -> io::Result<()> {
    spawn(runner, 2, "events", "quorate events")?;
    let script = "#!/bin/sh\nexec /run/lab/$PROGRAM >>$QUORATE_ROOT/var/log/$PROGRAM.out\n";
    runner.lab.share("component", script)?;
    let line = "crm configure load update - <<EOF\n\
                primitive comp ocf:quorate:amf params instantiate=/run/lab/component env=PROGRAM=amf \
                component=c csi_attributes=port=80 quiesce=true \
                healthchecks=alive:300ms:30s op start timeout=90s op stop timeout=90s \
                op promote timeout=90s op demote timeout=90s \
                op monitor interval=1s role=Promoted op monitor interval=9s\n\
                clone pair comp meta promotable=true\n\
                location first pair role=Promoted 100: pacemaker01\n\
                location second pair role=Promoted 50: pacemaker02\nEOF";
    expect(runner, "a component is configured", 1, line, &[]);
    let first = ["standby with port=80", "active after: new", "safCsi=comp has 3", "checked twice"];
    prints(runner, "  one instance becomes active", 1, "amf", &first);
    prints(
        runner,
        "  quorate events shows the promotion",
        2,
        "events",
        &["action*promote of comp"],
    );
    let line = "crm configure location third pair role=Promoted 200: pacemaker03";
    expect(runner, "a switchover is requested", 1, line, &[]);
    prints(
        runner,
        "  the successor takes over after the first instance quiesced",
        3,
        "amf",
        &["active after: quiesced"],
    );
    prints(runner, "  the first instance was asked to quiesce", 1, "amf", &["quiescing"]);
    // 3 is SA_AMF_COMPONENT_FAILOVER.
    expect(
        runner,
        "an error report recommends a failover",
        3,
        "/run/lab/amf report c 3",
        &["passed"],
    );
    prints(
        runner,
        "  the successor is notified of the failure",
        1,
        "amf",
        &["active after: not quiesced"],
    );
    expect(runner, "the component is stopped", 1, "crm resource stop pair", &[]);
    prints(
        runner,
        "  its assignment is removed, and it is terminated",
        2,
        "amf",
        &["remove", "terminate", "passed"],
    );
    Ok(())
}

fn proxied_component(runner: &mut Runner) {
    let line = "crm configure load update - <<EOF\n\
                primitive near ocf:quorate:amf params instantiate=/run/lab/component \
                env=PROGRAM=proxy op start timeout=90s op stop timeout=90s\n\
                primitive far ocf:quorate:amf params proxied=true component=far \
                op start timeout=90s op stop timeout=90s op monitor interval=1s\n\
                group both near far\n\
                location here both 100: pacemaker02\nEOF";
    expect(runner, "a proxy and a proxied component are configured", 1, line, &[]);
    prints(runner, "  both start", 2, "proxy", &["instantiate far", "active safCsi=far"]);
    // 8 is SA_AMF_APPLICATION_RESTART.
    expect(
        runner,
        "an error report recommends an application restart",
        2,
        "/run/lab/amf report far 8",
        &[],
    );
    prints(runner, "  both restart", 2, "proxy", &["cleanup far", "terminate safComp=near"]);
    eventually(
        runner,
        "  the proxied component runs again",
        2,
        "crm_resource --wait; crm_mon -1",
        &["far*Started*02"],
    );
    // 5 is SA_AMF_NODE_FAILOVER.
    expect(
        runner,
        "an error report recommends a node failover",
        2,
        "/run/lab/amf report far 5",
        &[],
    );
    eventually(runner, "  the node goes to standby", 1, "crm_mon -1", &["pacemaker02: standby"]);
    let line = "crm resource stop both && crm_attribute -N pacemaker02 -l reboot -n standby -D && \
                crm_resource --wait";
    expect(runner, "  both components are stopped, and the standby ends", 1, line, &[]);
}

fn misbehaving_clients(runner: &mut Runner) -> io::Result<()> {
    let memory = |runner: &Runner| {
        let output =
            runner.lab.sh(1, "awk '/^VmRSS/ { print $2 }' /proc/$(cat /run/ais.pid)/status")?;
        output.text.trim().parse::<u64>().map_err(io::Error::other)
    };
    let before = memory(runner)?;
    let line = format!("timeout {DEADLINE} /run/lab/abuse garbage {SOCKET}");
    expect(runner, "a client that sends garbage is disconnected", 1, &line, &["passed"]);
    spawn(runner, 1, "deaf", &format!("/run/lab/abuse deaf {SOCKET}"))?;
    prints(runner, "a client that never reads is blocked", 1, "deaf", &["blocked"]);
    spawn(runner, 1, "crowd", &format!("/run/lab/abuse crowd {SOCKET}"))?;
    prints(runner, "a process gets a limited number of connections", 1, "crowd", &["256 accepted"]);
    prints(runner, "  the log names the limit", 1, "ais", &["has 256 connections, the limit"]);
    spawn(runner, 1, "flood", &format!("/run/lab/abuse flood {SOCKET}"))?;
    prints(runner, "a client floods the daemon", 1, "flood", &["flooding"]);
    for n in [1, 2] {
        expect(
            runner,
            "  other clients are served",
            n,
            &format!("timeout {DEADLINE} quorate lock a quorate kv put a b"),
            &[],
        );
    }
    let growth = memory(runner)?.saturating_sub(before);
    let result = if growth < GROWTH_KB {
        Ok(())
    } else {
        Err(format!("it grew by {growth} kB; expected less than {GROWTH_KB} kB"))
    };
    runner.verdict("  the daemon's memory is bounded", result);
    ["flood", "deaf", "crowd"].into_iter().try_for_each(|job| kill(runner, 1, job))?;
    runner.step("  no member was lost", 1, "cat /var/log/members.out").lacks(&["left"]).check();
    hold(runner, 1, "dying")?;
    let line = "quorate lock -n dying true; echo status $?; quorate lock -w 100ms dying true; echo status $?";
    expect(runner, "  other nodes cannot take the lock", 2, line, &["status 75", "status 124"]);
    kill(runner, 1, "dying")?;
    expect(
        runner,
        "  the lock is released when its holder dies",
        2,
        "quorate lock -w 1h dying true",
        &[],
    );
    Ok(())
}

fn killed_daemon(runner: &mut Runner) -> io::Result<()> {
    spawn(runner, 3, "job", "quorate lock job sh -c 'echo running; sleep 600'")?;
    prints(runner, "a command runs under a lock", 3, "job", &["running"]);
    jobs::start_detached(runner, 3)?;
    kill(runner, 3, "ais")?;
    jobs::expect_detached_stopped(runner, 3);
    spawn(runner, 3, "standby", "quorate lock --standby job echo took over")?;
    prints(
        runner,
        "  the command is stopped when its node's daemon is killed",
        3,
        "job",
        &["lost the lock"],
    );
    expect(runner, "  another node gets the lock", 1, "quorate lock job true", &[]);
    start_daemon(runner, 3)?;
    prints(runner, "  a standby has waited for the daemon", 3, "standby", &["took over"]);
    eventually(runner, "  the restarted daemon has the data", 3, "/run/lab/ckpt read", &["passed"]);
    expect(
        runner,
        "  it also has the retained event",
        3,
        &format!("timeout {DEADLINE} /run/lab/evt read news"),
        &["hello"],
    );
    Ok(())
}

fn frozen_daemon(runner: &mut Runner) -> io::Result<()> {
    hold(runner, 3, "frozen")?;
    runner.lab.sh(3, "kill -STOP $(cat /run/ais.pid)")?;
    let line = "for words in 'lock -w 0.2 free true' 'lock -n free true' 'kv -w 0.2 get a'; do \
                quorate $words; s=\"$s $?\"; done; echo \"statuses:$s\"";
    expect(
        runner,
        "  timeouts are kept while the daemon hangs",
        3,
        line,
        &["statuses: 124 75 124"],
    );
    expect(
        runner,
        "  other nodes continue while the holder's daemon hangs",
        1,
        &format!("timeout {DEADLINE} quorate kv put a d"),
        &[],
    );
    expect(runner, "  the lock stays held", 1, "quorate lock -w 2s frozen true; echo $?", &["124"]);
    runner.lab.sh(3, "kill -CONT $(cat /run/ais.pid)")?;
    prints(runner, "  the daemon exits when it is resumed", 3, "ais", &["node 3 is excluded"]);
    expect(runner, "  then the lock is released", 1, "quorate lock frozen true", &[]);
    start_daemon(runner, 3)?;
    eventually(runner, "  the restarted daemon has the change", 3, "quorate kv list a", &["a\td"]);
    Ok(())
}

/// Each daemon gets SIGTERM as soon as the previous one has started again, before that one has
/// the data.
fn rolling_restart(runner: &mut Runner) -> io::Result<()> {
    let line = "for n in $(seq 8); do head -c 1000000 /dev/zero | quorate kv put ballast/$n; done";
    expect(runner, "the stores hold 11 MB", 1, line, &[]);
    for n in 1..=3 {
        let line = "kill $(cat /run/ais.pid); \
                    while quorate kv stores >/dev/null; [ $? != 102 ]; do sleep 0.05; done";
        runner.step("  a daemon is stopped", n, line).check();
        start_daemon(runner, n)?;
    }
    eventually(runner, "  they survive a rolling restart", 3, "/run/lab/ckpt read", &["passed"]);
    let line = "quorate kv delete --prefix ballast/ && echo left: $(quorate kv list ballast/).";
    expect(runner, "  keys are deleted by prefix", 1, line, &["left: ."]);
    spawn(runner, 1, "members", "/run/lab/clm track")
}

fn partition(runner: &mut Runner) -> io::Result<()> {
    hold(runner, 3, "split")?;
    spawn(runner, 3, "cut-watch", "quorate kv watch")?;
    prints(runner, "a watch runs on pacemaker03", 3, "cut-watch", &["put\tn\t15"]);
    spawn(runner, 3, "minority", "quorate lock minority sh -c 'echo running; sleep 600'")?;
    prints(runner, "a command runs under a lock on pacemaker03", 3, "minority", &["running"]);
    spawn(runner, 3, "waiter", "quorate lock minority echo granted")?;
    let waiting = ["minority\theld\texclusive\tpacemaker03", "minority\twaiting"];
    eventually(runner, "  another one waits for it", 1, "quorate lock --list", &waiting);
    runner.lab.partition(&[3])?;
    prints(
        runner,
        "  the command is stopped when its node is cut off",
        3,
        "minority",
        &["lost the lock*no quorum"],
    );
    expect(
        runner,
        "  writes fail on that node",
        3,
        "quorate kv put a c; echo status $?",
        &["status 106"],
    );
    expect(runner, "  reads still work on that node", 3, "/run/lab/ckpt read", &["passed"]);
    let line = "quorate kv get a --json; quorate kv get a --fresh; echo status $?";
    let stale = ["may be stale", "\"stale\":true", "status 106"];
    expect(runner, "  they are marked as stale, and fail with --fresh", 3, line, &stale);
    let line = "quorate lock split quorate kv put w/b majority";
    expect(runner, "  without fencing, the majority gets the lock", 1, line, &[]);
    runner.lab.heal()?;
    prints(
        runner,
        "after the partition heals, the watch catches up",
        3,
        "cut-watch",
        &["reset", "w/b*majority"],
    );
    prints(runner, "  the waiting command gets its lock", 3, "waiter", &["granted"]);
    runner.lab.sh(3, "echo >/run/split.fifo")?;
    // 12 is SA_AIS_ERR_NOT_EXIST.
    prints(runner, "  the old holder has lost its lock", 3, "split", &["unlock: 12"]);
    eventually(runner, "  all nodes are online", 1, "crm_mon -1", &["Online: [*01*02*03 ]"]);
    Ok(())
}

fn power_cut(runner: &mut Runner) -> io::Result<()> {
    let line = "crm configure primitive power stonith:fence_lab_switch params \
                pcmk_host_list='pacemaker01 pacemaker02 pacemaker03' && \
                crm_attribute -n stonith-enabled -v true && crm_resource --wait";
    expect(runner, "fencing is enabled", 1, line, &[]);
    hold(runner, 2, "fenced")?;
    runner.lab.power_off(2)?;
    prints(
        runner,
        "  the holder's node loses power and leaves",
        1,
        "members",
        &["left pacemaker02"],
    );
    // The fence agent creates this file, and reports success once it is removed.
    let power_request = runner.lab.shared().join("orders").join(name(2));
    let asked = wait_for(|| power_request.exists());
    runner.verdict(
        "  the fence agent runs",
        asked.map(drop).ok_or_else(|| "no fence agent requested the power cut".to_owned()),
    );
    let line = "quorate lock -w 2s fenced true; echo status $?; /run/lab/lck try other";
    expect(
        runner,
        "  until fencing completes, only that lock is blocked",
        3,
        line,
        &["status 124", "free"],
    );
    fs_err::remove_file(&power_request)?;
    expect(runner, "  the lock is released after fencing", 3, "quorate lock fenced true", &[]);
    expect(runner, "  the data remains", 1, "/run/lab/ckpt read", &["passed"]);
    spawn(runner, 1, "server", "/run/lab/msg serve")?;
    prints(runner, "  a server starts", 1, "server", &["serving"]);
    expect(
        runner,
        "  another node takes over the lost node's message queue",
        3,
        "/run/lab/msg ask",
        &["pong"],
    );
    Ok(())
}

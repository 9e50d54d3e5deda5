//! Tests the commands for planned work, also when the command or its node is lost.

use std::io;

use super::Runner;
use super::wait::DEADLINE;

const FILE: &str = "primitive web ocf:pacemaker:Dummy params passwd=\"${secret:WEB_PASSWD}\" \
                    op monitor interval=10s\n\
                    property stonith-enabled=false\n";
const APPLY: &str = "quorate apply --settle 1s --yes";
const HAS_NO_JOB: &str = "! cibadmin -Q | grep quorate-job";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    runner.start_all()?;
    apply(runner)?;
    lasting_failure(runner);
    corrections(runner);
    deletions(runner)?;
    maintain(runner)?;
    moves(runner);
    lost_node(runner)
}

fn apply(runner: &mut Runner) -> io::Result<()> {
    runner.lab.share("good.crm", FILE)?;
    // The agent cannot create this file, so its start fails on every node.
    runner.lab.share("bad.crm", &FILE.replace("params", "params state=/nonexistent/web"))?;
    runner
        .step(
            "apply starts a service",
            1,
            &format!("WEB_PASSWD=hunter22 {APPLY} /run/lab/good.crm"),
        )
        .has(&["+ primitive web", "start web on", "The change is applied."])
        .lacks(&["hunter22"])
        .check();
    runner
        .step("  a second run changes nothing", 2, &format!("{APPLY} --json /run/lab/good.crm"))
        .has(&["\"result\":\"unchanged\",\"changed\":false"])
        .check();
    let line = "quorate export | quorate apply --check --prune -";
    runner.step("  nor does the export", 3, line).has(&["Nothing to change."]).check();
    let line = "quorate apply --check /run/lab/bad.crm; echo status $?";
    runner.step("  --check reports a difference", 1, line).has(&["status 2"]).check();
    let line = format!(
        "printf 'primitive %s ocf:quorate:IPaddr params ip=%s\\n' \
         a 10.9.0.9 b 10.9.0.9/24 | {APPLY} -"
    );
    runner
        .step("  two spellings of one address are refused", 1, &line)
        .has(&["violate uniqueness"])
        .fails()
        .check();
    let line = "quorate apply /run/lab/bad.crm </dev/null";
    runner.step("  a script needs --yes", 1, line).has(&["Add --yes"]).fails().check();
    runner
        .step("the configuration is saved", 1, "cibadmin -Q -o configuration >/run/lab/old")
        .check();
    runner
        .step("a file that breaks the service is reverted", 1, &format!("{APPLY} /run/lab/bad.crm"))
        .has(&["web: Its start failed on", "The change was reverted, and the services run again."])
        .fails()
        .check();
    is_as_before(runner, 1);
    Ok(())
}

/// The cleanup after a revert must not repeat while the service keeps failing.
fn lasting_failure(runner: &mut Runner) {
    let primitive = "primitive db ocf:quorate:Script params stop=true \
                     start=\"echo >>/run/lab/starts; test ! -e /run/lab/broken\"";
    let line = format!("echo '{primitive}' | {APPLY} -");
    runner.step("a second service starts", 1, &line).check();
    let changed = primitive.replace("stop=true", "stop=:");
    let line = format!("touch /run/lab/broken; rm /run/lab/starts; echo '{changed}' | {APPLY} -");
    runner.step("  a revert does not repair it", 1, &line).has(&["reverted"]).fails().check();
    // After the change, after the revert, and after the cleanup.
    let line = "wc -l /run/lab/starts; test $(wc -l </run/lab/starts) -le 9";
    runner.step("  each node tries at most three starts", 1, line).check();
    let line = "crm configure delete db && crm_resource --cleanup && crm_resource --wait";
    runner.step("  it is deleted", 1, line).check();
}

fn corrections(runner: &mut Runner) {
    let line =
        format!("echo 'location no web rule -inf: defined #uname' | {APPLY} --no-stop --json -");
    runner
        .step("--no-stop refuses a rule that stops the service", 1, &line)
        .has(&["\"result\":\"error\",\"changed\":false", "the plan stops web"])
        .fails()
        .check();
    let line = format!(
        "sed 's/params/params fake=1/' /run/lab/good.crm | quorate apply --yes --settle 1h - >/run/lab/first & \
         timeout {DEADLINE} sh -c 'until grep -qs \"keep running\" /run/lab/first; do sleep 0.1; done'; \
         {APPLY} /run/lab/good.crm && ! wait $! && cat /run/lab/first"
    );
    runner
        .step("a correction replaces a change on trial", 1, &line)
        .has(&["The change is applied.", "has replaced this one"])
        .check();
}

/// `disk` cannot stop while `db` runs, like a file system. `db` stops once its gate is open.
const GROUP: &str = "\
primitive disk ocf:quorate:Script params start=true stop=\"test ! -e /run/lab/db\"
primitive db ocf:quorate:Script params start=\"touch /run/lab/db\" \
    stop=\"until test -e /run/lab/gate; do sleep 0.1; done; sleep 0.5; rm -f /run/lab/db\" \
    op stop timeout=300s
group data disk db
";
/// ann may stop any resource, but delete none. bob may delete one, but store no job. eve may
/// write the resources, but only some of the constraints.
const OPERATOR: &str = "\
role operator read xpath:/cib write xpath://meta_attributes
acl_target ann operator
role limited deny xpath://tags write xpath:/cib
acl_target bob limited
role owner read xpath:/cib write xpath://resources write xpath://rsc_location
acl_target eve owner
role everything write xpath:/cib
acl_target all everything
property enable-acl=true
";

fn deletions(runner: &mut Runner) -> io::Result<()> {
    const RUNS: &str = "crm_resource --wait && test -e /run/lab/db";
    const IS_GONE: &str = "crm_resource --wait && test ! -e /run/lab/db && \
                           ! cibadmin -Q | grep -E '\"(data|disk_last_failure_0)\"|quorate-job'";
    let broken = FILE.replace("params", "params state=/nonexistent/web");
    runner.lab.share("group.crm", GROUP)?;
    runner.lab.share("both.crm", &format!("{GROUP}{broken}"))?;
    runner.lab.share("operator.crm", OPERATOR)?;
    let line = format!("touch /run/lab/gate; {APPLY} /run/lab/both.crm; {IS_GONE}");
    runner.step("a revert stops a new group in order", 1, &line).has(&["was reverted"]).check();
    let line = format!(
        "quorate export >/run/lab/without.crm && crm configure load update /run/lab/group.crm && \
         {RUNS} && quorate undo && {IS_GONE}"
    );
    runner.step("  so does an undo", 1, &line).has(&["- group data"]).check();
    runner.step("  its undo starts the group", 2, &format!("quorate undo && {RUNS}")).check();
    for keep in ["", "--keep"] {
        let line = format!(
            "{APPLY} {keep} --prune /run/lab/without.crm && {IS_GONE} && quorate undo && {RUNS}"
        );
        runner.step(&format!("  apply --prune {keep} stops it in order"), 1, &line).check();
    }
    let line = "crm configure load update /run/lab/operator.crm && \
                CIB_user=ann quorate service remove data --yes";
    runner.step("  an operator cannot remove it", 1, line).has(&["do not allow"]).fails().check();
    let line = "CIB_user=ann quorate service add x --unit cron --plan";
    runner.step("    nor ask the nodes", 1, line).has(&["do not allow"]).fails().check();
    runner.step("    it still runs", 1, RUNS).check();
    let line = format!(
        "CIB_user=bob quorate service remove data --yes && {IS_GONE} && quorate undo && {RUNS}"
    );
    runner.step("  a user who may store no job removes it", 1, &line).check();
    let line = format!(
        "crm configure location data-home data 0: pacemaker01 && \
         CIB_user=eve quorate service remove data --yes && {IS_GONE} && quorate undo && {RUNS} && \
         crm configure delete data-home"
    );
    runner.step("  so does a user who may write a part of the constraints", 1, &line).check();
    let line = format!(
        "CIB_user=all quorate service remove data --yes && {IS_GONE} && quorate undo && {RUNS}"
    );
    runner.step("  so does a user who may store the job", 1, &line).check();
    let line = "quorate undo --plan && crm configure property enable-acl=false";
    runner.step("  an undo has a plan", 1, line).has(&["Stop*db"]).check();
    let killed = "rm /run/lab/gate; quorate service remove data --yes >/run/lab/out & \
                  until grep -q -e Waiting -e removed /run/lab/out; do sleep 0.1; done; kill $!";
    let line = format!("{killed}; quorate jobs cancel deletion && touch /run/lab/gate && {RUNS}");
    runner.step("  a removal is cancelled", 1, &line).has(&["is not made"]).check();
    let line = format!("rm /run/lab/out; {killed}; touch /run/lab/gate");
    runner.step("  the command of a removal is killed", 1, &line).check();
    runner.step("    the cluster finishes it", 2, IS_GONE).eventually().check();
    Ok(())
}

fn is_as_before(runner: &mut Runner, host: usize) {
    let line = format!("{HAS_NO_JOB} && cibadmin -Q -o configuration | diff /run/lab/old -");
    runner.step("  the configuration is the old one", host, &line).eventually().check();
    runner
        .step("  the service runs, without failures", host, "crm_mon -1f")
        .has(&["web*Started"])
        .lacks(&["Failed", "fail-count"])
        .eventually()
        .check();
}

fn maintain(runner: &mut Runner) -> io::Result<()> {
    // The folder is a lock: `mkdir` fails if two nodes work at the same time.
    let work = "#!/bin/sh -e\nmkdir /run/lab/working\n\
                if crm_resource -W -r web | grep \"$(crm_node -n)\"; then exit 1; fi\n\
                crm_node -n >>/run/lab/worked\n\
                until grep -qs 'Waiting for the turn' /run/lab/maintain?; do sleep 0.1; done\n\
                sleep 1\nrmdir /run/lab/working\n";
    runner.lab.share("work", work)?;
    for n in 1..=3 {
        let line = format!(
            "(quorate maintain -- sh -e /run/lab/work; echo status $?) >/run/lab/maintain{n} 2>&1 &"
        );
        runner.lab.sh(n, &line)?;
    }
    let line = "cat /run/lab/maintain?; echo $(cat /run/lab/maintain? | grep -c 'status 0') ended, $(sort -u /run/lab/worked | wc -l) worked";
    runner
        .step("three nodes that start together work one at a time, without the service", 1, line)
        .has(&["3 ended, 3 worked", "Waiting for the turn, which pacemaker0* has"])
        .eventually()
        .check();
    runner
        .step("a command fails", 1, "quorate maintain -- false")
        .has(&["false has failed", "keeps the turn"])
        .fails()
        .check();
    runner
        .step("  the next node does not start", 2, "quorate maintain -- echo has begun")
        .has(&["pacemaker02 does not start, because the work on pacemaker01"])
        .lacks(&["has begun"])
        .fails()
        .check();
    runner
        .step("  that is a problem", 3, "quorate status problems")
        .has(&["act*The planned work on pacemaker01 has failed", "quorate undrain pacemaker01"])
        .fails()
        .check();
    runner
        .step("  undrain ends it", 3, &format!("quorate undrain pacemaker01 && {HAS_NO_JOB}"))
        .has(&["is back"])
        .check();
    let line = "quorate drain pacemaker02 && quorate status; quorate maintain --release && quorate undrain pacemaker02";
    runner
        .step(
            "a node is drained by hand, and its turn released",
            1,
            &format!("{line} && {HAS_NO_JOB}"),
        )
        .has(&[
            "pacemaker02 has the turn: it is drained",
            "The turn of pacemaker02 is released",
            "is back",
        ])
        .check();
    Ok(())
}

fn moves(runner: &mut Runner) {
    let from = runner.host_of(1, "web").unwrap_or(1);
    let (from, to) = (lab::name(from), lab::name(from % 3 + 1));
    let is_clean = format!("{HAS_NO_JOB} && ! cibadmin -Q | grep cli-");
    runner
        .step("move leaves no constraint", 1, &format!("quorate move web {to} && {is_clean}"))
        .has(&[&format!("web runs on {to}.")])
        .check();
    let line = format!("quorate move web {to}");
    runner.step("  a second one succeeds", 1, &line).has(&["Nothing to change."]).check();
    let line = format!("crm resource ban web {from} && quorate move --check web {from}");
    runner.step("  --check shows the plan", 1, &line).has(&["- rsc_location cli-ban-web"]).check();
    runner
        .step("  the status lists a ban with its age", 2, "quorate status")
        .has(&[&format!("web is banned from {from} (cli-ban-web-on-{from}, set * ago)")])
        .any_status()
        .eventually()
        .check();
    let line = format!(
        "crm resource clear web && crm configure location home web 50: {to} && quorate move web {from}"
    );
    runner
        .step("  a resource that would move back stays", 1, &line)
        .has(&[&format!("web would move back to {to}")])
        .fails()
        .check();
    runner
        .step("  and nothing is left", 1, &format!("crm configure delete home && {is_clean}"))
        .check();
}

fn lost_node(runner: &mut Runner) -> io::Result<()> {
    let dc = runner.dc(1).unwrap_or(1);
    let other = dc % 3 + 1;
    runner
        .step("the configuration is saved", dc, "cibadmin -Q -o configuration >/run/lab/old")
        .check();
    let line = format!(
        "WEB_PASSWD=another {APPLY} /run/lab/bad.crm >/run/lab/out 2>&1 & \
         timeout {DEADLINE} sh -c 'until grep -qs Committed /run/lab/out; do sleep 0.02; done' && kill -KILL $!"
    );
    runner.step("apply is killed after its commit, and its node loses power", dc, &line).check();
    runner.lab.power_off(dc)?;
    let line = "quorate changes";
    runner
        .step("  another node reverts the change, and records why", other, line)
        .has(&["The change was reverted. web did not run. Its start failed"])
        .lacks(&["hunter22", "another"])
        .eventually()
        .check();
    is_as_before(runner, other);
    Ok(())
}

//! Concurrent configuration changes: no acknowledged change may be lost.
//!
//! Three crm shells, `cibadmin` and `crm_attribute` run on three nodes at once and record which
//! changes were acknowledged. All of those must be in the final CIB. Later steps test conflicts.

use std::io;
use std::process::{Child, Stdio};

use super::Runner;

/// Number of changes per worker.
const CHANGES: usize = 8;

/// Name, host, and the command that makes change `$i`. The change appears in the CIB as `NAME-$i`.
const WORKERS: &[(&str, usize, &str)] = &[
    ("shell", 1, "crm configure location shell-$i a $i: pacemaker02"),
    (
        "loads",
        2,
        "printf 'location loads-%s a 5: pacemaker01\\nproperty batch-limit=%s\\n' $i $i >/tmp/load.crm \
         && crm configure load update /tmp/load.crm",
    ),
    ("makes", 3, "crm configure primitive makes-$i ocf:pacemaker:Dummy meta target-role=Stopped"),
    (
        "admin",
        3,
        "cibadmin -C -o constraints \
         -X \"<rsc_location id='admin-$i' rsc='a' node='pacemaker03' score='$i'/>\"",
    ),
    ("attribute", 1, "crm_attribute -n attribute-$i -v yes"),
];

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    runner.start_all()?;
    let line = "crm configure property stonith-enabled=false && \
                crm configure primitive a ocf:pacemaker:Dummy";
    runner.step("a resource for the constraints is created", 1, line).check();
    concurrent_changes(runner)?;
    conflicts(runner);
    show_load_round_trip(runner);
    running_resources(runner)?;
    undo(runner);
    Ok(())
}

fn concurrent_changes(runner: &mut Runner) -> io::Result<()> {
    let workers: io::Result<Vec<Child>> = WORKERS
        .iter()
        .map(|(name, host, change)| {
            let line =
                format!("for i in $(seq {CHANGES}); do {change} >&2 && echo {name}-$i; done");
            let mut command = runner.lab.command(*host, &["sh", "-c", &line])?;
            command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()
        })
        .collect();
    let mut acknowledged = Vec::new();
    for (worker, (name, ..)) in workers?.into_iter().zip(WORKERS) {
        let output = worker.wait_with_output()?;
        let done: Vec<String> =
            String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect();
        let result = if done.len() == CHANGES {
            Ok(())
        } else {
            let why = String::from_utf8_lossy(&output.stderr).into_owned();
            Err(format!("only {} of {CHANGES} changes were accepted\n{why}", done.len()))
        };
        runner.verdict(&format!("client `{name}`: every change is accepted"), result);
        acknowledged.extend(done);
    }
    for host in 1..=3 {
        let marks: Vec<String> = acknowledged.iter().map(|mark| format!("{mark}\"")).collect();
        let marks: Vec<&str> = marks.iter().map(String::as_str).collect();
        runner
            .step("  the CIB contains all accepted changes", host, "cibadmin -Q -l")
            .has(&marks)
            .eventually()
            .check();
    }
    Ok(())
}

/// A command line in which a crm shell makes the change `pending`, but commits it only after the
/// command `meanwhile` has run, as if by another administrator.
pub(super) fn slow_shell(pending: &str, meanwhile: &str) -> String {
    format!(
        "rm -f /tmp/seen; {{ echo configure; echo '{pending}'; echo 'save /tmp/seen'; \
         until [ -s /tmp/seen ]; do sleep 0.1; done; {meanwhile} >&2; echo commit; }} | crm"
    )
}

fn conflicts(runner: &mut Runner) {
    let line = slow_shell("property cluster-delay=70s", "crm_attribute -n cluster-delay -v 80s");
    runner
        .step("conflicting values for one option are rejected", 2, &line)
        .has(&["cluster-delay is `70s` in your edit but `80s` in the CIB", "nothing was written"])
        .fails()
        .check();
    runner
        .step("  the first value is kept", 1, "crm_attribute -G -n cluster-delay -q")
        .has(&["80s"])
        .check();
    let line = slow_shell(
        "location on-gone makes-1 5: pacemaker01",
        "cibadmin -D -o resources -X '<primitive id=\"makes-1\"/>'",
    );
    runner
        .step("a constraint on a deleted resource is rejected", 2, &line)
        .has(&["on-gone refers to makes-1, which was deleted from the CIB"])
        .fails()
        .check();
    let line = slow_shell("property cluster-delay=90s", "crm_attribute -n batch-limit -v 17");
    runner.step("changes of different options are both accepted", 3, &line).check();
    runner
        .step("  the CIB contains both", 1, "crm configure show type:property")
        .has(&["cluster-delay=90s", "batch-limit=17"])
        .check();
}

/// Loading the output of `crm configure show` leaves the CIB unchanged.
fn show_load_round_trip(runner: &mut Runner) {
    let line = "printf '# the first\\nprimitive lines ocf:pacemaker:Dummy\\n' >/tmp/c.crm && \
                crm configure load update /tmp/c.crm && \
                crm_resource -r lines -p fake -v \"$(printf 'one\\ntwo \"three\"')\" && \
                cibadmin -Q -o configuration >/tmp/before && crm configure show >/tmp/all && \
                crm configure load replace /tmp/all && cibadmin -Q -o configuration >/tmp/after && \
                grep -A1 '# the first' /tmp/all && cmp /tmp/before /tmp/after";
    runner
        .step("the output of `crm configure show` can be loaded", 1, line)
        .has(&["# the first"])
        .check();
}

/// A configuration change must not stop a running service as a side effect.
fn running_resources(runner: &mut Runner) -> io::Result<()> {
    let line = "crm configure primitive vip ocf:quorate:IPaddr params ip=192.168.100.77 \
                cidr_netmask=24 op monitor interval=10s && crm_resource --wait";
    runner.step("a resource for an IP address is started", 1, line).check();
    let Some(active_host) = runner.host_of(1, "vip") else {
        return Err(io::Error::other("no host is running the resource vip"));
    };
    const LIST_ADDRESSES: &str = "crm_resource --wait; ip -4 -br address";
    let text = "crm configure show | sed 's/primitive vip /primitive web /' >/tmp/renamed";
    for (name, line) in [
        ("a running resource cannot be renamed", "crm configure rename vip web".to_owned()),
        (
            "  `load replace` cannot rename it",
            format!("{text}; crm configure load replace /tmp/renamed"),
        ),
        (
            "  `load replace` with --force cannot rename it",
            format!("{text}; crm -F configure load replace /tmp/renamed"),
        ),
        ("  `filter` cannot rename it", "crm configure filter 'sed s/vip/web/' vip".to_owned()),
    ] {
        runner
            .step(name, 1, &line)
            .has(&["cannot rename a running resource (vip)"])
            .fails()
            .check();
    }
    runner
        .step("  its address is still configured", active_host, LIST_ADDRESSES)
        .has(&["192.168.100.77"])
        .check();
    let line = "crm resource maintenance vip on && crm -F configure delete vip";
    runner
        .step("a resource in maintenance cannot be deleted", 1, line)
        .has(&["maintenance"])
        .fails()
        .check();
    let line = "crm configure show | grep -v 192.168.100.77 | sed '/^primitive vip/,/monitor/d' \
                >/tmp/without; crm configure load replace /tmp/without";
    runner
        .step("  loading a file that lacks it cannot delete it", 1, line)
        .has(&["maintenance"])
        .fails()
        .check();
    runner
        .step("  its address is still configured", active_host, LIST_ADDRESSES)
        .has(&["192.168.100.77"])
        .check();
    let line = "crm resource maintenance vip off && crm_resource --wait && \
                printf 'property batch-limit=31\\ndelete --force vip\\nrefresh\\n' | crm -F configure; \
                crm configure show";
    runner
        .step("a forced deletion stops the resource first, and commits nothing else", 1, line)
        .has(&["stopping vip first"])
        .lacks(&["batch-limit=31"])
        .check();
    runner
        .step("  its address is removed", active_host, LIST_ADDRESSES)
        .lacks(&["192.168.100.77"])
        .check();
    Ok(())
}

/// `undo` reverts the intended change.
fn undo(runner: &mut Runner) {
    let line = "crm configure property batch-limit=23 && crm resource ban a PT1H && \
                number=$(quorate changes -n 9 | awk '/^[0-9]/ { last = $1 } /batch-limit=23/ { print last; exit }') && \
                quorate undo $number && crm configure show && crm resource clear a";
    runner
        .step("undo reverts the given change", 1, line)
        .has(&["Change * is taken back:", "cli-ban-a-on-pacemaker0"])
        .lacks(&["\tbatch-limit=23"])
        .check();
    let line = "crm node standby pacemaker03 && \
                OCF_RESOURCE_INSTANCE=db crm_attribute -N pacemaker03 -n db-data -v LATEST && \
                quorate changes -n 1 && quorate undo && crm node show pacemaker03";
    runner
        .step("  undo skips changes made by agents", 1, line)
        .has(&["crm_attribute@db by root", "db-data=LATEST"])
        .lacks(&["\tstandby=on"])
        .check();
    let line = "crm node standby reboot && crm_attribute -N pacemaker01 -n standby -l reboot -G -q && \
                crm node online";
    runner.step("standby accepts a lifetime without a node", 1, line).has(&["on"]).check();
}

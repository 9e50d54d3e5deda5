//! Runs a promotable bundle on two hosts, first with our cluster and then with Debian's. Status
//! output and operation history must match.
//!
//! Lab hosts cannot run podman. They have a substitute.

use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use super::super::{Runner, mixed};
use super::{debian, install_key, two_nodes};
use crate::acceptance::wait::{DEADLINE, listens};

const AGENT: &str = "/usr/lib/ocf/resource.d/heartbeat/podman";
/// Path of Debian's remote daemon, on the hosts and in containers.
const THEIRS: &str = "/var/opt/pacemaker-remoted";
/// A wrapper for the podman substitute. After `run`, it waits until the remote daemon listens,
/// because a published port opens earlier. An early connection is dropped, which Debian's controller
/// treats as a wrong key. The start's timeout ends the wait.
const PODMAN: &str = r#"#!/bin/sh
/run/lab/bin/stand-in "$@" || exit
[ "$1" = run ] || exit 0
name=$(echo "$*" | grep -o '[a-z]*-podman-[0-9]' | head -n 1)
until /run/lab/bin/stand-in exec "$name" LISTENS; do sleep 0.5; done
"#;
pub(in super::super) const KEY: &str = "a key for tests, which is not a secret";

/// The status and history of a cluster.
#[derive(Debug, PartialEq, Eq)]
struct Snapshot {
    /// `crm_mon -1`, without versions and times.
    shown: Vec<String>,
    /// Each entry of the operation history: node, resource, entry ID, operation key and result.
    history: Vec<String>,
}

pub(in super::super) fn run(runner: &mut Runner) -> io::Result<()> {
    if !Path::new(AGENT).exists() {
        println!("SKIPPED: there is no {AGENT} (package resource-agents), so NO bundle is tested");
        return Ok(());
    }
    share_podman(&runner.lab)?;

    let ours = runner.lab.tree(1).to_owned();
    let mine = lifecycle(runner, None)?;
    let theirs = debian::remoted();
    let debian = match mixed::debian_tree(runner)? {
        Some(tree) if Path::new("/usr/sbin/pacemakerd").exists() && Path::new(&theirs).exists() => {
            tree
        }
        _ => {
            println!(
                "SKIPPED: Debian's pacemaker or its remote daemon ({theirs}) is not here, so bundles"
            );
            println!("         are NOT compared with it (`make test-clusters` installs both)");
            return Ok(());
        }
    };
    for n in 1..=2 {
        // Switch this host to Debian's programs.
        runner.lab.set_tree(n, &debian, false);
    }
    let other = lifecycle(runner, Some(Path::new(&theirs)));
    for n in 1..=2 {
        runner.lab.power_off(n)?;
        runner.lab.set_tree(n, &ours, true);
    }
    for ((when, mine), (_, other)) in mine.iter().zip(&other?) {
        let result = if mine == other { Ok(()) } else { Err(difference(mine, other)) };
        runner.verdict(&format!("Debian's cluster reports the same for a bundle {when}"), result);
    }
    Ok(())
}

/// Puts the substitute for podman into `/run/lab/bin`.
pub(in super::super) fn share_podman(lab: &lab::Lab) -> io::Result<()> {
    let programs = lab.shared().join("bin");
    fs_err::create_dir_all(&programs)?;
    fs_err::write(programs.join("stand-in"), include_str!("../../../agents/podman"))?;
    fs_err::write(programs.join("podman"), PODMAN.replace("LISTENS", &listens(3121)))?;
    for program in ["podman", "stand-in"] {
        fs_err::set_permissions(programs.join(program), std::fs::Permissions::from_mode(0o755))?;
    }
    Ok(())
}

fn difference(mine: &Snapshot, other: &Snapshot) -> String {
    let only = |of: &Snapshot, not: &Snapshot, whose: &str| {
        let lines = |snapshot: &Snapshot| [&snapshot.shown[..], &snapshot.history].concat();
        let known = lines(not);
        let lines = lines(of).into_iter().filter(|line| !known.contains(line));
        lines.map(|line| format!("\n  only {whose}: {line}")).collect::<String>()
    };
    only(mine, other, "ours") + &only(other, mine, "Debian's")
}

/// Starts a bundle, kills a container and waits for recovery. `remoted` replaces our daemon in the
/// containers. Returns a labelled snapshot from before the failure and one from after it.
fn lifecycle(
    runner: &mut Runner,
    remoted: Option<&Path>,
) -> io::Result<Vec<(&'static str, Snapshot)>> {
    for n in 1..=2 {
        runner.lab.reset(n, &two_nodes())?;
        install_key(runner, n, KEY)?;
        if let Some(remoted) = remoted {
            let folder = runner.lab.host(n).disk().join("var/opt");
            fs_err::create_dir_all(&folder)?;
            fs_err::copy(remoted, folder.join("pacemaker-remoted"))?;
        }
        runner.lab.power_on(n)?;
        runner.lab.start_engine(n)?;
        let path = "PATH=/run/lab/bin:/usr/sbin:/usr/bin:/sbin:/bin";
        runner.lab.start(
            n,
            &["/usr/bin/env", path, "pacemakerd", "-f"],
            "/var/log/pacemakerd.out",
        )?;
    }
    runner
        .step("two nodes form a cluster", 1, "crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 ]"])
        .eventually()
        .check();
    let command = remoted.map(|_| format!("run-command='{THEIRS}'")).unwrap_or_default();
    let line = format!(
        "crm_attribute -n stonith-enabled -v false; crm_attribute -t op_defaults -n timeout -v {DEADLINE}s; \
         cibadmin -C -o resources -X \"<bundle id='b'>\
         <podman image='none' replicas='2' promoted-max='1' {command}/>\
         <network ip-range-start='192.168.100.150' host-netmask='24'/>\
         <primitive id='app' class='ocf' provider='pacemaker' type='Stateful'><operations>\
         <op id='app-p' name='monitor' interval='5s' role='Promoted'/>\
         <op id='app-u' name='monitor' interval='6s' role='Unpromoted'/></operations></primitive>\
         </bundle>\""
    );
    runner.step("a bundle with a promotable service is configured", 1, &line).check();
    let healthy = ["b-0*Promoted*pacemaker0", "b-1*Unpromoted*pacemaker0"];
    runner
        .step("the service runs in containers on both nodes", 1, "crm_mon -1")
        .has(&healthy)
        .eventually()
        .check();
    let mut snapshots = vec![("that runs", snapshot(runner)?)];

    let line =
        "PATH=/run/lab/bin:$PATH podman kill b-podman-1 || PATH=/run/lab/bin:$PATH podman ps";
    let Some(place) = runner.host_of(1, "b-podman-1") else {
        runner
            .verdict("the second container runs", Err("no host is running b-podman-1".to_owned()));
        return Ok(snapshots);
    };
    runner.step("a container dies", place, line).check();
    let line = "crm_mon -1rf";
    runner
        .step("the cluster counts the failure", 1, line)
        .has(&["b-1: *fail-count=1"])
        .eventually()
        .check();
    let line = &format!(
        "crm_resource --wait --timeout={DEADLINE}; crm_resource --cleanup; crm_resource --wait \
                --timeout={DEADLINE}; crm_mon -1"
    );
    runner.step("the container is started again", 1, line).has(&healthy).check();
    snapshots.push(("that has lost a container", snapshot(runner)?));
    Ok(snapshots)
}

fn snapshot(runner: &Runner) -> io::Result<Snapshot> {
    runner.lab.sh(1, &format!("crm_resource --wait --timeout={DEADLINE}"))?;
    let shown = runner.lab.sh(1, "crm_mon -1r")?.text;
    let shown = shown.lines().map(str::trim).filter(|line| {
        let varies =
            ["Status of pacemakerd", "* Current DC", "* Last updated", "* Last change", "* Stack"];
        !line.is_empty() && !varies.iter().any(|start| line.starts_with(start))
    });
    let status = runner.lab.sh(1, "cibadmin -Q -o status")?.text;
    let status = xml::parse(&status).map_err(|error| {
        io::Error::new(io::ErrorKind::InvalidData, format!("{error}: {status}"))
    })?;
    let mut history = Vec::new();
    for node in status.children_named("node_state") {
        let name = node.get("uname").unwrap_or("");
        let resources = node.at(&["lrm", "lrm_resources"]);
        for resource in resources.into_iter().flat_map(|all| all.children_named("lrm_resource")) {
            let id = resource.id().unwrap_or("");
            for op in resource.children_named("lrm_rsc_op") {
                let text = |name: &str| op.get(name).unwrap_or("-").to_owned();
                let (record, key) = (text("id"), text("operation_key"));
                history.push(format!("{name}: {id}: {record} {key} {}", text("rc-code")));
            }
        }
    }
    history.sort();
    Ok(Snapshot { shown: shown.map(str::to_owned).collect(), history })
}

//! Starts nodes on the files that earlier releases left (`tests/releases`).

use std::collections::BTreeSet;
use std::io;

use serde_json::Value;

use super::web::{LOG, output};
use super::{HANDBOOK_CONF, Runner, knet};

macro_rules! stored {
    ($include:ident, $release:literal, $file:literal) => {
        $include!(concat!("../../../../tests/releases/", $release, "/", $file))
    };
}

macro_rules! node_of {
    ($release:literal) => {
        Node {
            state: stored!(include_bytes, $release, "state.tar"),
            offered: stored!(include_str, $release, "offered.txt"),
            stopped: stored!(include_str, $release, "stopped"),
        }
    };
}

struct Node {
    state: &'static [u8],
    offered: &'static str,
    /// Later events are not those of the release.
    stopped: &'static str,
}

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    one_node(runner, &node_of!("c2a89850"))?;
    one_node(runner, &node_of!("17c4d71c"))?;
    pair_with_witness(runner)
}

fn restore(runner: &mut Runner, n: usize, archive: &[u8]) -> io::Result<()> {
    fs_err::write(runner.lab.shared().join("state.tar"), archive)?;
    runner.lab.reset(n, HANDBOOK_CONF)?;
    runner.lab.power_on(n)?;
    fs_err::write(runner.lab.host(n).disk().join("etc/corosync/authkey"), knet::KEY)?;
    output(runner, n, "tar xf /run/lab/state.tar -C / && chown -R hacluster: /var/lib/pacemaker")?;
    Ok(())
}

/// The files of `tests/releases/snapshot-pair`: node 2 is drained, and a change is on trial.
fn pair_with_witness(runner: &mut Runner) -> io::Result<()> {
    restore(runner, 1, stored!(include_bytes, "17c4d71c", "node1.tar"))?;
    restore(runner, 2, stored!(include_bytes, "17c4d71c", "node2.tar"))?;
    restore(runner, 3, stored!(include_bytes, "17c4d71c", "witness.tar"))?;
    runner.lab.share("kv.dump", stored!(include_str, "17c4d71c", "kv.dump"))?;
    runner.lab.start(3, &["quorate", "witness", "run"], "/var/log/witness.log")?;
    (1..=2).try_for_each(|n| runner.lab.start_cluster(n))?;
    for n in 1..=2 {
        runner
            .step("a node of the pair starts", n, "crm_mon -1")
            .has(&["Online:"])
            .eventually()
            .check();
        runner.start_member(n)?;
        runner.lab.start(n, &["quorate-ais"], "/var/log/ais.log")?;
    }
    runner
        .step("the witness and its clients accept each other", 3, "quorate witness status")
        .has(&["node 1 has the vote", "node 2 has the vote"])
        .eventually()
        .check();
    let line = "test -e /run/good && cibadmin -Q -o configuration";
    runner
        .step("the open trial ends with a revert", 1, line)
        .lacks(&["/run/bad", "quorate-job-trial"])
        .eventually()
        .check();
    runner
        .step("the drained node still has the turn", 1, "quorate status")
        .has(&["pacemaker02 has the turn: it is drained"])
        .any_status()
        .check();
    let line = "quorate undrain pacemaker02 && cibadmin -Q -o configuration";
    runner.step("  undrain ends it", 1, line).has(&["is back"]).lacks(&["quorate-job"]).check();
    runner.step("the stores are ready", 1, "quorate kv stores").eventually().check();
    runner.step("  a dump is restored", 1, "quorate kv restore </run/lab/kv.dump").check();
    let line = "quorate kv get colour && quorate kv get --store other bytes | od -An -tx1";
    runner.step("  with its values", 2, line).has(&["blue 00 ff 0a"]).eventually().check();
    Ok(())
}

/// The node must list its changes and events, and have the routes, fields and metrics of its release.
fn one_node(runner: &mut Runner, node: &Node) -> io::Result<()> {
    restore(runner, 1, node.state)?;
    runner.lab.start_cluster(1)?;
    runner.step("the node starts", 1, "crm_mon -1").has(&["r1*Started"]).eventually().check();
    runner.lab.start(1, &["quorate", "web"], LOG)?;
    let metrics = "curl -sf http://127.0.0.1:9664/metrics | grep '^# TYPE'";
    // Several threads collect them, each at its own pace.
    let offered: Vec<&str> =
        node.offered.lines().filter_map(|line| line.strip_prefix("metric ")).collect();
    let metrics = runner
        .step("it has metrics", 1, metrics)
        .has(&["ha_cluster_pacemaker_resources"])
        .has(&offered)
        .eventually()
        .check();
    let api = "curl -sfk https://127.0.0.1:7630/api/v1/openapi.json";
    let api = runner.step("it describes its API", 1, api).eventually().check();
    let api: Value = serde_json::from_str(&api)?;

    let names = metrics.lines().filter_map(|line| line.split(' ').nth(2));
    let mut found: BTreeSet<String> = names.map(|name| format!("metric {name}")).collect();
    for (path, methods) in api["paths"].as_object().into_iter().flatten() {
        for (method, route) in methods.as_object().into_iter().flatten() {
            found.insert(format!("route {method} {path}"));
            let parameters = route["parameters"].as_array().into_iter().flatten();
            let names = parameters.filter_map(|parameter| parameter["name"].as_str());
            found.extend(names.map(|name| format!("parameter {method} {path} {name}")));
        }
    }
    add_fields(&api["components"]["schemas"], &mut found);
    for (what, line) in [
        ("the stored changes", "quorate changes -n 500"),
        (
            "the stored events",
            &format!("quorate timeline --since 2026-12-01 --until '{}'", node.stopped.trim()),
        ),
    ] {
        found.extend(output(runner, 1, line)?.contains("r1").then(|| what.to_owned()));
    }
    let gone: Vec<&str> = node.offered.lines().filter(|line| !found.contains(*line)).collect();
    runner.verdict(
        &format!(
            "all {} routes, fields, metrics and stores are kept",
            node.offered.lines().count()
        ),
        if gone.is_empty() { Ok(()) } else { Err(gone.join("\n")) },
    );
    Ok(())
}

fn add_fields(schema: &Value, found: &mut BTreeSet<String>) {
    let names = schema["properties"].as_object().into_iter().flat_map(|all| all.keys());
    found.extend(names.map(|name| format!("field {name}")));
    let members = schema.as_object().into_iter().flat_map(|all| all.values());
    for part in members.chain(schema.as_array().into_iter().flatten()) {
        add_fields(part, found);
    }
}

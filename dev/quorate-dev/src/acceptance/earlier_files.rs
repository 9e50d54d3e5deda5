//! Starts a node on the files that release 0.2.0 left (`tests/releases`). Its changes and events
//! must be listed, and the routes, fields and metrics of that release must exist.

use std::collections::BTreeSet;
use std::io;

use serde_json::Value;

use super::web::{LOG, output};
use super::{Runner, knet};

const STATE: &[u8] = include_bytes!("../../../../tests/releases/c2a89850/state.tar");
const OFFERED: &str = include_str!("../../../../tests/releases/c2a89850/offered.txt");

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    fs_err::write(runner.lab.shared().join("state.tar"), STATE)?;
    runner.lab.power_on(1)?;
    fs_err::write(runner.lab.host(1).disk().join("etc/corosync/authkey"), knet::KEY)?;
    output(runner, 1, "tar xf /run/lab/state.tar -C / && chown -R hacluster: /var/lib/pacemaker")?;
    runner.lab.start_cluster(1)?;
    runner.step("the node starts", 1, "crm_mon -1").has(&["r1*Started"]).within(60).check();
    runner.lab.start(1, &["quorate", "web"], LOG)?;
    let metrics = "curl -sf http://127.0.0.1:9664/metrics | grep '^# TYPE'";
    let metrics = runner
        .step("it has metrics", 1, metrics)
        .has(&["ha_cluster_pacemaker_resources"])
        .within(30)
        .check();
    let api = "curl -sfk https://127.0.0.1:7630/api/v1/openapi.json";
    let api = runner.step("it describes its API", 1, api).within(30).check();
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
        ("the stored events", "quorate timeline --since 2026-12-01 --until '2026-12-26 21:31:20Z'"),
    ] {
        found.extend(output(runner, 1, line)?.contains("r1").then(|| what.to_owned()));
    }
    let gone: Vec<&str> = OFFERED.lines().filter(|line| !found.contains(*line)).collect();
    runner.verdict(
        &format!("all {} routes, fields, metrics and stores are kept", OFFERED.lines().count()),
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

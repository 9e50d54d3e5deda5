//! The `cluster` level: cluster setup, and services, commands and files across nodes.

mod aliases;
mod crash;
mod file_system;
mod geo;
mod init;
mod join;
mod options;
mod ssh;
mod witness;

use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;

use admin::query::cluster_state;
use admin::source::CibLocation;
use base::options::Opt;
use programs::{Program, wait};
use status::{Sections, Show};

use options::Args;

use crate::builtin;
use crate::captured::{self, Output};
use crate::commands::ClusterCmd as Cmd;
use crate::compare;
use crate::conf_file;
use crate::console;
use crate::nodes::{self, Nodes, UNREACHABLE};
use crate::option_tables::of_cluster;
use crate::outcome::Outcome;
use corosync_conf::text::Conf;

/// Default timeout of `wait_for_startup`.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(120);

pub(crate) fn run(
    location: &CibLocation,
    cmd: Cmd,
    name: &str,
    words: &[String],
    force: bool,
) -> Outcome {
    let result = match (cmd, words) {
        (Cmd::Status, []) => {
            status();
            Ok(true)
        }
        (Cmd::WaitForStartup, [] | [_]) => wait_for_startup(location, words.first()),
        (Cmd::Run, [line, named @ ..]) => run_line(location, line, named),
        (Cmd::Health, []) => health(location),
        (Cmd::Health, [topic, options @ ..]) if topic == "sbd" => sbd_health(location, options),
        (Cmd::Copy, [file, named @ ..]) => copy(location, file, named),
        (Cmd::Diff, [_, ..]) => compare::run(location, words),
        (Cmd::Init, _) => {
            return with_options(name, of_cluster(cmd), words, |args| init::run(location, args));
        }
        (Cmd::Join, _) => return with_options(name, of_cluster(cmd), words, join::run),
        (Cmd::Remove, _) => {
            return with_options(name, of_cluster(cmd), words, |args| join::remove(args, force));
        }
        (Cmd::CrashTest, _) => {
            return with_options(name, of_cluster(cmd), words, |args| {
                crash::run::run(location, args)
            });
        }
        (Cmd::GeoInit, _) => {
            return with_options(name, of_cluster(cmd), words, |args| geo::init(location, args));
        }
        (Cmd::GeoJoin, _) => {
            return with_options(name, of_cluster(cmd), words, |args| geo::join(location, args));
        }
        (Cmd::GeoInitArbitrator, _) => {
            return with_options(name, of_cluster(cmd), words, geo::init_arbitrator);
        }
        (Cmd::Rename, [cluster]) => join::rename(location, cluster).map(|()| true),
        (
            Cmd::Copy
            | Cmd::Diff
            | Cmd::Health
            | Cmd::Rename
            | Cmd::Run
            | Cmd::Status
            | Cmd::WaitForStartup,
            _,
        ) => return crate::usage("cluster", name),
    };
    match result {
        Ok(ok) => Outcome::of(ok),
        Err(why) => {
            console::error(&format!("cluster.{name}: {why}"));
            Outcome::Failed
        }
    }
}

/// Parses a command's options and runs it. The outer `Err` of `handler` is a usage error, which
/// gives exit status 2, as in crmsh. The inner `Err` is any other failure.
fn with_options(
    name: &str,
    table: &[Opt],
    words: &[String],
    handler: impl FnOnce(&Args) -> Result<Result<(), String>, String>,
) -> Outcome {
    if words.iter().any(|arg| arg == "-h" || arg == "--help") {
        console::out(
            &crate::help::topic(&crate::levels::CLUSTER, &[name.to_owned()]).unwrap_or_default(),
        );
        return Outcome::Done;
    }
    let result = options::parse(table, words).and_then(|args| {
        console::set_quiet(args.quiet);
        handler(&args)
    });
    console::set_quiet(false);
    match result {
        Ok(Ok(())) => Outcome::Done,
        Ok(Err(why)) => {
            console::error(&format!("cluster.{name}: {why}"));
            Outcome::Failed
        }
        Err(why) => {
            crate::print_usage("cluster", name);
            console::error(&format!("cluster.{name}: {why}"));
            Outcome::UsageError
        }
    }
}

fn status() {
    let conf = conf_file::read().ok().and_then(|text| Conf::parse(&text).ok());
    let name = conf.and_then(|conf| conf.get("totem.cluster_name").ok()?.pop());
    console::out(&format!("Name: {}\n\nServices:\n", name.as_deref().unwrap_or("")));
    for unit in ["corosync", "pacemaker"] {
        console::out(&format!("{unit:<16} {}\n", state_of(unit)));
    }
    console::out("\n");
    builtin::run_applet(&["corosync-cfgtool", "-s"]);
}

/// The state of a systemd unit, such as `enabled/active/running`.
fn state_of(unit: &str) -> String {
    const PROPERTIES: [&str; 3] = ["UnitFileState", "ActiveState", "SubState"];
    let show = Program::new("systemctl")
        .arg("show")
        .args(PROPERTIES.map(|name| format!("--property={name}")));
    let output = Output::of(show.arg(format!("{unit}.service")).output(captured::TIMEOUT));
    let value = |name: &str| {
        let mut lines = output.stdout.lines();
        lines.find_map(|line| line.strip_prefix(name)?.strip_prefix('=')).filter(|v| !v.is_empty())
    };
    let states: Vec<&str> = PROPERTIES.into_iter().filter_map(value).collect();
    if states.is_empty() { "unknown".into() } else { states.join("/") }
}

/// Polls the cluster until the local node is online.
fn wait_for_startup(location: &CibLocation, timeout: Option<&String>) -> Result<bool, String> {
    let wrong = |text: &String| format!("expected a number of seconds, found `{text}`");
    let timeout = match timeout {
        None => STARTUP_TIMEOUT,
        Some(text) => text
            .parse()
            .ok()
            .and_then(|seconds| Duration::try_from_secs_f64(seconds).ok())
            .ok_or_else(|| wrong(text))?,
    };
    let is_online = || match cluster_state(location, "crm_mon") {
        Ok(view) if view.has_joined(&crate::local_node()) => Break(()),
        Ok(_) => Continue("its daemons respond, but it has not joined the cluster".to_owned()),
        Err(rc) => Continue(rc.to_string()),
    };
    wait::until(timeout, Duration::from_secs(1), is_online).map_err(|why| {
        format!(
            "this node was not online within {} s ({why}); `crm cluster status` shows its services",
            timeout.as_secs_f64()
        )
    })?;
    let sections = Sections::DEFAULT.without(Sections::SUMMARY);
    let show = Show { brief: true, sections, ..Show::default() };
    Ok(crate::status::print_text(location, &show))
}

/// Runs a shell command on nodes. As in crmsh, a failing command is only reported; the result is
/// `false` only if a node is unreachable.
fn run_line(location: &CibLocation, line: &str, named: &[String]) -> Result<bool, String> {
    let cluster = Nodes::new(location);
    let nodes = cluster.named_or_all(named)?;
    let mut ok = true;
    for (node, output) in nodes::on_each(&nodes, |node| cluster.run(node, line)) {
        if output.is_ok() {
            console::info_stdout(&format!("[{node}]\n{}", output.stdout));
        } else {
            console::out(&output.stdout);
            console::error(&format!("[{node}]: {}", nodes::describe_failure(&output)));
            ok &= output.status != UNREACHABLE || node == cluster.here;
        }
    }
    Ok(ok)
}

/// The doctor checks sbd only in a cluster that uses it, so its silence alone proves nothing.
fn sbd_health(location: &CibLocation, options: &[String]) -> Result<bool, String> {
    if let Some(option) = options.first() {
        return Err(format!(
            "{option} is not supported; `quorate doctor --apply` adapts sbd's timeouts"
        ));
    }
    if !setup::sbd::is_used() {
        return Err(
            "sbd runs neither here nor on the DC; start the cluster, or set sbd up with `crm \
                    cluster init sbd`"
                .into(),
        );
    }
    health(location)
}

/// Runs `quorate doctor` on every node: through its node service, or else over ssh.
fn health(location: &CibLocation) -> Result<bool, String> {
    let cluster = Nodes::new(location);
    let nodes = cluster.all()?;
    let mut ok = true;
    let reports = setup::health::of_other_nodes().unwrap_or_default();
    let report_of = |node: &str| reports.iter().find(|(name, _)| name == node).map(|(_, it)| it);
    let answers = nodes::on_each(&nodes, |node| {
        (node != cluster.here).then(|| match report_of(node) {
            Some(Ok(report)) => Output {
                status: report.has_problems().into(),
                stdout: report.text(false),
                ..Output::default()
            },
            _ => cluster.run(node, "quorate doctor"),
        })
    });
    for (node, output) in answers {
        let Some(output) = output else {
            console::info_stdout(&format!("[{node}]"));
            ok &= builtin::run_applet(&["doctor"]) == 0;
            console::out("\n");
            continue;
        };
        ok &= output.is_ok();
        if output.stdout.is_empty() {
            if let Some(Err(why)) = report_of(node) {
                console::error(&format!("[{node}]: not checked: {why}"));
            }
            console::error(&format!("[{node}]: {}", nodes::describe_failure(&output)));
        } else {
            console::info_stdout(&format!("[{node}]\n{}", output.stdout));
        }
    }
    Ok(ok)
}

/// Copies a file or directory to the same path on other nodes.
fn copy(location: &CibLocation, file: &str, named: &[String]) -> Result<bool, String> {
    let path = std::path::absolute(file).map_err(|error| format!("{file}: {error}"))?;
    std::fs::metadata(&path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    let Some(dir) = path.parent() else { return Err("expected a file, found `/`".into()) };
    let cluster = Nodes::new(location);
    let nodes = cluster.named_or_others(named)?;
    let mut ok = true;
    let answers = nodes::on_each(&nodes, |node| {
        // Target the parent, or scp would nest the copy inside an existing directory.
        let target = format!("{node}:{}/", dir.display().to_string().trim_end_matches('/'));
        Output::of(admin::ssh::Ssh::new(false).copy(&path.to_string_lossy(), &target))
    });
    for (node, output) in answers {
        if output.is_ok() {
            console::info_stdout(node);
        } else {
            let why = nodes::describe_failure(&output);
            console::error(&format!("Failed to push {} to {node}: {why}", path.display()));
            ok = false;
        }
    }
    Ok(ok)
}

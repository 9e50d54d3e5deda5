//! The `corosync` level: shows corosync's status and manages its configuration file.

use std::io::{IsTerminal, Write};

use admin::source::CibLocation;
use corosync_client::cfg::Cfg;
use programs::Program;

use crate::builtin;
use crate::commands::CorosyncCmd as Cmd;
use crate::compare;
use crate::conf_file;
use crate::console;
use crate::editor;
use crate::nodes::{self, Nodes};
use crate::outcome::Outcome;
use corosync_conf::text::{Conf, EditError};

/// Exit status of `corosync-quorumtool -s` without quorum.
const NO_QUORUM: i32 = 2;

pub(crate) fn run(
    location: &CibLocation,
    cmd: Cmd,
    name: &str,
    args: &[String],
    interactive: bool,
) -> Outcome {
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    let result = match (cmd, &words[..]) {
        (Cmd::Status, []) => status(location, "ring"),
        (Cmd::Status, [kind]) => status(location, kind),
        (Cmd::Reload, []) => Ok(builtin::run_applet(&["corosync-cfgtool", "-R"]) == 0),
        (Cmd::Show, []) => conf_file::read().and_then(|text| print(&text)),
        (Cmd::Get, [path]) => get(path),
        (Cmd::Set, [path, value]) => set(path, value),
        (Cmd::Edit, []) => edit_file(interactive),
        (Cmd::AddNode, [address]) => add_node(address, None),
        (Cmd::AddNode, [address, name]) => add_node(address, Some(name)),
        (Cmd::DelNode, [node]) => delete_node(node),
        (Cmd::Log, []) => log(),
        (Cmd::Diff, _) => compare::run(location, &[&[conf_file::PATH.to_owned()], args].concat()),
        (Cmd::Pull, [node]) => pull(location, node),
        (Cmd::Push, _) => push(location, args),
        (
            Cmd::AddNode
            | Cmd::DelNode
            | Cmd::Edit
            | Cmd::Get
            | Cmd::Log
            | Cmd::Pull
            | Cmd::Reload
            | Cmd::Set
            | Cmd::Show
            | Cmd::Status,
            _,
        ) => return crate::usage("corosync", name),
    };
    match result {
        Ok(ok) => Outcome::of(ok),
        Err(why) => {
            console::error(&format!("corosync.{name}: {why}"));
            Outcome::Failed
        }
    }
}

fn conf() -> Result<Conf, String> {
    in_file(Conf::parse(&conf_file::read()?))
}

/// Prefixes an error with the path of `corosync.conf`.
fn in_file<T>(result: Result<T, impl std::fmt::Display>) -> Result<T, String> {
    result.map_err(|error| format!("{}: {error}", conf_file::PATH))
}

fn set(path: &str, value: &str) -> Result<bool, String> {
    let mut conf = conf()?;
    in_file(conf.set(path, value))?;
    conf_file::replace(&conf.text()).map(|()| true)
}

fn print(text: &[u8]) -> Result<bool, String> {
    let mut stdout = std::io::stdout().lock();
    check_written(stdout.write_all(text).and_then(|()| stdout.flush()))
}

/// A closed pipe, as in `crm corosync show | head`, is not an error.
fn check_written(result: std::io::Result<()>) -> Result<bool, String> {
    match result {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
            Err(format!("could not write output: {error}"))
        }
        _ => Ok(true),
    }
}

fn status(location: &CibLocation, kind: &str) -> Result<bool, String> {
    if !matches!(kind, "ring" | "quorum" | "qdevice" | "qnetd" | "cpg") {
        return Err(format!(
            "Wrong type \"{kind}\" to query status; expected ring, quorum, qdevice, qnetd or cpg"
        ));
    }
    Cfg::connect().map_err(|error| {
        format!("corosync.service is not running! ({error}); `crm cluster start` starts it")
    })?;
    match kind {
        "ring" => Ok(builtin::run_applet(&["corosync-cfgtool", "-s"]) == 0),
        "cpg" => Ok(builtin::run_applet(&["corosync-cpgtool", "-e"]) == 0),
        "quorum" => {
            builtin::run_tool(location, &["crm_node", "-l"]);
            console::out("\n");
            // The query succeeded even if the partition has no quorum.
            Ok(matches!(builtin::run_applet(&["corosync-quorumtool", "-s"]), 0 | NO_QUORUM))
        }
        _ => device_status(location, kind),
    }
}

/// Prints the status of the quorum device (`qdevice`) or of its server (`qnetd`).
fn device_status(location: &CibLocation, kind: &str) -> Result<bool, String> {
    let conf = conf()?;
    let value = |path| in_file(conf.get(path)).map(|mut values| values.pop());
    let Some(host) = value("quorum.device.net.host")? else {
        return Err("QDevice/QNetd not configured!".into());
    };
    let cluster = Nodes::new(location);
    let is_ours = setup::witness::is_ours();
    if is_ours && kind == "qdevice" {
        let witness = admin::daemons::observe_engine().witness.unwrap_or_default();
        let vote = if witness.is_counted { "yes" } else { "no" };
        console::out(&format!("Witness: {host}\nThis node has its vote: {vote}\n"));
        witness.trouble.iter().for_each(|why| console::out_escaped(&format!("Reason: {why}\n")));
        return Ok(true);
    }
    let (node, line) = if is_ours && value("quorum.device.net.tls")?.as_deref() != Some("off") {
        (host, "quorate witness status".to_owned())
    } else if kind == "qdevice" {
        (cluster.here.clone(), "corosync-qdevice-tool -sv".to_owned())
    } else {
        let name = value("totem.cluster_name")?.unwrap_or_default();
        (host, format!("corosync-qnetd-tool -lv -c {}", base::text::shell_word(&name)))
    };
    let output = cluster.run(&node, &line);
    if !output.is_ok() {
        return Err(format!("`{line}` failed on {node}: {}", nodes::describe_failure(&output)));
    }
    console::out(&output.stdout);
    Ok(true)
}

fn get(path: &str) -> Result<bool, String> {
    // A section has no value. Print nothing, as crmsh does.
    if !path.contains('.') {
        return Ok(true);
    }
    for value in in_file(conf()?.get(path))? {
        console::out(&format!("{value}\n"));
    }
    Ok(true)
}

fn edit_file(interactive: bool) -> Result<bool, String> {
    let before = String::from_utf8(conf_file::read()?)
        .map_err(|_| format!("{} is not UTF-8; edit it with another program", conf_file::PATH))?;
    let mut text = before.clone();
    loop {
        text = editor::change(&text)?;
        if text == before {
            return Ok(true);
        }
        let Err(why) = conf_file::replace(text.as_bytes()) else { return Ok(true) };
        if !interactive && !std::io::stdin().is_terminal() {
            return Err(why);
        }
        console::error(&why);
        if !console::confirm("Edit again", true) {
            return Ok(false);
        }
    }
}

/// As in crmsh, adding an existing node succeeds, so that automation can repeat the command.
fn add_node(address: &str, name: Option<&str>) -> Result<bool, String> {
    let mut conf = conf()?;
    let id = match conf.add_node(address, name) {
        Err(EditError::Known(word, _)) if word == address => {
            console::warning(&format!("{address} already in corosync.conf"));
            return Ok(true);
        }
        result => in_file(result)?,
    };
    conf_file::replace(&conf.text())?;
    console::info(&format!(
        "{} was added to the local corosync.conf with node id {id}; now run `crm corosync push` \
         and `crm corosync reload` here, then `crm cluster start` on the new node",
        name.unwrap_or(address)
    ));
    Ok(true)
}

/// Deleting an unknown node only prints a warning.
fn delete_node(node: &str) -> Result<bool, String> {
    let mut conf = conf()?;
    match conf.delete_node(node) {
        Err(error @ EditError::NoNode(..)) => {
            console::warning(&error.to_string());
            return Ok(true);
        }
        result => in_file(result)?,
    }
    conf_file::replace(&conf.text())?;
    console::info(&format!(
        "{node} was removed from the local corosync.conf; now run `crm corosync push`, `crm \
         corosync reload`, then `crm_node --force --remove NAME` with the node's name"
    ));
    Ok(true)
}

fn log() -> Result<bool, String> {
    let Some(path) = in_file(conf()?.get("logging.logfile"))?.pop() else {
        return Err("No corosync log file configured (logging.logfile); see `journalctl -u \
                    corosync` instead"
            .into());
    };
    if std::io::stdout().is_terminal() {
        let pager = std::env::var("PAGER").ok().filter(|pager| !pager.trim().is_empty());
        let pager = pager.unwrap_or_else(|| "less".into());
        let line = format!("{pager} {}", base::text::shell_word(&path));
        let status = Program::shell(&line).interactive();
        return status
            .map(|status| status.success())
            .map_err(|error| format!("cannot run the pager `{pager}`: {}", error.cause));
    }
    let mut file =
        std::fs::File::open(&path).map_err(|error| format!("cannot read {path}: {error}"))?;
    check_written(std::io::copy(&mut file, &mut std::io::stdout().lock()).map(drop))
}

fn pull(location: &CibLocation, node: &str) -> Result<bool, String> {
    nodes::validate_names(&[node.to_owned()])?;
    let path = &*conf_file::PATH;
    console::out(&format!("Retrieving {node}:{path}...\n"));
    let text = Nodes::new(location)
        .fetch(node, path)
        .map_err(|why| format!("Failed to retrieve {path} from {node}: {why}"))?;
    if conf_file::read().is_ok_and(|old| old == text) {
        console::out("No change.\n");
    } else {
        conf_file::replace(&text)?;
    }
    Ok(true)
}

/// Copies the local file to other nodes.
fn push(location: &CibLocation, named: &[String]) -> Result<bool, String> {
    let text = conf_file::read()?;
    corosync_conf::proxmox::check_change(Some(&text))?;
    conf_file::check(conf_file::PATH.path())
        .map_err(|why| format!("nothing was sent, because corosync.conf is invalid: {why}"))?;
    let cluster = Nodes::new(location);
    let nodes = cluster.named_or_others(named)?;
    let mut ok = true;
    for (node, done) in nodes::on_each(&nodes, |node| cluster.put(node, &conf_file::PATH, &text)) {
        match done {
            Ok(()) => console::info_stdout(node),
            Err(why) => {
                console::error(&format!("Failed to push {} to {node}: {why}", conf_file::PATH));
                ok = false;
            }
        }
    }
    Ok(ok)
}

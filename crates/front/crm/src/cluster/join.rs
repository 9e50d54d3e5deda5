//! `crm cluster join`, `remove` and `rename`.

use std::io::IsTerminal as _;

use admin::source::CibLocation;
use pairing::code::JoinCode;
use setup::create;
use setup::join::Invitation;
use setup::remove::Progress;

use super::options::Args;
use super::ssh::{as_root, ssh};
use super::{aliases, init};
use crate::console;
use crate::nodes::{self};
use crate::options::Options;
use crate::outcome::Outcome;
use crate::shell::Shell;

/// `join`. The outer `Err` is a usage error.
pub(super) fn run(args: &Args) -> Result<Result<(), String>, String> {
    match &args.words[..] {
        [] => {}
        [stage] if stage == "cluster" => {}
        [stage] if ["ssh", "csync2", "firewalld", "ssh_merge"].contains(&stage.as_str()) => {
            console::info(
                "Nothing to do: this stage is not needed, because hosts join over TLS with a \
                 join code",
            );
            return Ok(Ok(()));
        }
        [stage] => return Err(format!("Invalid stage ({stage})")),
        _ => return Err("expected at most one stage".into()),
    }
    let host = match &args.host {
        Some(host) => host.clone(),
        None if args.yes || !std::io::stdin().is_terminal() => {
            return Err("-c HOST is missing; specify an existing cluster node".into());
        }
        None => {
            console::out("IP address or hostname of existing node (e.g.: 192.168.1.1) []: ");
            let mut line = String::new();
            std::io::stdin().read_line(&mut line).map_err(|error| error.to_string())?;
            line.trim().to_owned()
        }
    };
    nodes::validate_names(std::slice::from_ref(&host))?;
    Ok(join(&host, args))
}

fn join(host: &str, args: &Args) -> Result<(), String> {
    // This configuration is used only for the pre-flight checks, so its name does not matter.
    let wanted = create::CreateOptions {
        cluster: "any".into(),
        links: args.interfaces.clone(),
        ..create::CreateOptions::default()
    };
    let draft = create::draft(&wanted).map_err(|error| error.to_string())?;
    init::check_host(&draft.conf, args.yes)?;
    setup::join::join_invited(
        &|| invitation(host).map_err(setup::Error::Refused),
        &args.interfaces,
        &console::info,
    )?;
    console::info("Done");
    Ok(())
}

fn invitation(host: &str) -> Result<Invitation, String> {
    let output = ssh(host, &as_root(host, "quorate cluster code --quiet"));
    if !output.is_ok() {
        return Err(format!(
            "cannot get a join code from {host}: {}; to join without ssh, run `quorate cluster \
             code` on that node, then run the printed command on this host",
            nodes::describe_failure(&output)
        ));
    }
    // The last line is `ADDRESS CODE`. Any lines before it come from login scripts.
    let last = output.stdout.lines().next_back().unwrap_or("");
    let (address, code) = last.split_once(' ').unwrap_or((last, ""));
    let code: JoinCode = code.parse().map_err(|error| {
        format!("`quorate cluster code --quiet` on {host} did not print a valid join code: {error}")
    })?;
    Ok((address.to_owned(), code))
}

/// `remove`. The outer `Err` is a usage error. `is_shell_forced` (`crm -F`) allows removing this
/// node, but not an unfenced one.
pub(super) fn remove(args: &Args, is_shell_forced: bool) -> Result<Result<(), String>, String> {
    if args.removes_witness {
        return match args.words.is_empty() && args.host.is_none() {
            true => Ok(super::witness::remove(args.yes)),
            false => Err("--qdevice cannot be combined with a node".into()),
        };
    }
    let here = crate::local_node();
    let (words, host) = match (&args.words[..], &args.host) {
        ([], None) => return Err("expected the name of a node".into()),
        // In crmsh, `-c` names the node to remove.
        ([], Some(node)) => (std::slice::from_ref(node), None),
        (words, host) => (words, host.clone()),
    };
    let words = nodes::validate_names(words)?.iter().map(|it| aliases::node_name(it)).collect();
    let args = &Args { words, host, ..args.clone() };
    if args.words.contains(&here) && !args.force && !is_shell_forced && args.host.is_none() {
        return Ok(Err("Removing self requires --force".into()));
    }
    for node in &args.words {
        let question = format!("Removing node \"{node}\" from the cluster: Are you sure");
        if !args.yes && !console::confirm(&question, false) {
            return Ok(Err(format!(
                "the removal of {node} was not confirmed; use -y to skip the confirmation"
            )));
        }
    }
    Ok(remove_all(&here, args))
}

fn remove_all(here: &str, args: &Args) -> Result<(), String> {
    let done = |node: &str| console::info(&format!("{node} was removed from the cluster"));
    if let Some(host) = &args.host {
        let force = if args.force { "--force " } else { "" };
        let words: Vec<String> =
            args.words.iter().map(|node| base::text::shell_word(node)).collect();
        let output =
            ssh(host, &format!("quorate cluster remove --yes {force}-- {}", words.join(" ")));
        if !output.is_ok() {
            let (names, why) = (args.words.join(", "), nodes::describe_failure(&output));
            return Err(format!("cannot remove {names} through {host}: {why}"));
        }
        args.words.iter().for_each(|node| done(node));
        return Ok(());
    }
    let others: Vec<String> = args.words.iter().filter(|node| *node != here).cloned().collect();
    if !others.is_empty() {
        setup::remove::remove_nodes(&others, args.force, &|progress| match progress {
            Progress::Removed(node) => done(node),
            Progress::Warning(text) => console::warning(text),
        })?;
    }
    if others.len() < args.words.len() {
        setup::remove::leave(false)?;
        done(here);
    }
    Ok(())
}

pub(super) fn rename(location: &CibLocation, name: &str) -> Result<(), String> {
    setup::rename::rename(name)?;
    let mut shell = Shell::new(location, Options::default(), false);
    if shell.line(&format!("configure property cluster-name={name}")) != Outcome::Done {
        return Err(format!(
            "`crm configure property cluster-name={name}` failed; fix the error above and run \
             that command"
        ));
    }
    console::info("Corosync uses the new name after a restart: `crm cluster restart --all`");
    Ok(())
}

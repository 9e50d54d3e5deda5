//! `crm cluster join`, `remove` and `rename`.

use std::io::IsTerminal as _;
use std::process::Command;

use admin::source::CibLocation;
use setup::code::JoinCode;
use setup::create;
use setup::message::Role;

use super::init;
use super::options::Wish;
use crate::nodes::{self, SSH_OPTIONS};
use crate::programs::{self, Output};
use crate::say;
use crate::shell::{Options, Shell};
use crate::verdict::Verdict;

/// `join`. The outer `Err` is a usage error.
pub(super) fn run(wish: &Wish) -> Result<Result<(), String>, String> {
    match &wish.words[..] {
        [] => {}
        [stage] if stage == "cluster" => {}
        [stage] if ["ssh", "csync2", "firewalld", "ssh_merge"].contains(&stage.as_str()) => {
            say::info("Nothing to do: machines join over TLS, with a code");
            return Ok(Ok(()));
        }
        [stage] => return Err(format!("Invalid stage ({stage})")),
        _ => return Err("expected one stage, or none".into()),
    }
    let host = match &wish.host {
        Some(host) => host.clone(),
        None if wish.yes || !std::io::stdin().is_terminal() => {
            return Err("-c HOST is missing: a node of the cluster".into());
        }
        None => {
            say::out("IP address or hostname of existing node (e.g.: 192.168.1.1) []: ");
            let mut line = String::new();
            std::io::stdin().read_line(&mut line).map_err(|error| error.to_string())?;
            line.trim().to_owned()
        }
    };
    nodes::checked(std::slice::from_ref(&host))?;
    Ok(join(&host, wish))
}

/// Builds an ssh command. It may prompt for a password if stdin is a terminal.
pub(super) fn command(host: &str, line: &str) -> Command {
    let mut command = Command::new("ssh");
    let asks = std::io::stdin().is_terminal();
    command.args(SSH_OPTIONS.iter().map(|word| match *word {
        "BatchMode=yes" if asks => "BatchMode=no",
        word => word,
    }));
    command.args([host, "--", line]);
    command
}

fn ssh(host: &str, line: &str) -> Output {
    programs::said("ssh", programs::gather(command(host, line), None))
}

fn join(host: &str, wish: &Wish) -> Result<(), String> {
    let wanted = create::Wish {
        cluster: "any".into(),
        links: wish.interfaces.clone(),
        ..create::Wish::default()
    };
    let draft = create::draft(&wanted).map_err(|error| error.to_string())?;
    init::consider(&draft.conf, wish.yes)?;
    let output = ssh(host, "quorate cluster code --quiet");
    if !output.is_ok() {
        return Err(format!(
            "no code from {host}: {}; without ssh, run `quorate cluster code` there and the line \
             that it prints here",
            nodes::failure(&output)
        ));
    }
    // Skip any output of login scripts.
    let last = output.stdout.lines().next_back().unwrap_or("");
    let (address, code) = last.split_once(' ').unwrap_or((last, ""));
    let code: JoinCode = code.parse().map_err(|error| format!("{host}: {error}"))?;
    setup::join::join(address, &code, Role::Node, &wish.interfaces, &|text| say::info(text))?;
    say::info("Done");
    Ok(())
}

/// `remove`. The outer `Err` is a usage error.
pub(super) fn remove(wish: &Wish) -> Result<Result<(), String>, String> {
    let here = crate::local_node();
    if wish.words.is_empty() {
        return Err("expected the name of a node".into());
    }
    nodes::checked(&wish.words)?;
    if wish.words.contains(&here) && !wish.force && wish.host.is_none() {
        return Ok(Err("Removing self requires --force".into()));
    }
    for node in &wish.words {
        let question = format!("Removing node \"{node}\" from the cluster: Are you sure");
        if !wish.yes && !say::ask(&question, false) {
            return Ok(Err("Nothing was changed; -y removes without a question".into()));
        }
        if let Err(why) = remove_one(node, &here, wish) {
            return Ok(Err(why));
        }
        say::info(&format!("{node} is no node of the cluster any more"));
    }
    Ok(Ok(()))
}

fn remove_one(node: &str, here: &str, wish: &Wish) -> Result<(), String> {
    if let Some(host) = &wish.host {
        let force = if wish.force { "--force " } else { "" };
        let line = format!("quorate cluster remove --yes {force}-- {}", nodes::quoted(node));
        let output = ssh(host, &line);
        return if output.is_ok() { Ok(()) } else { Err(nodes::failure(&output)) };
    }
    if node == here {
        return setup::remove::leave(false);
    }
    setup::remove::take_out(node, wish.force).map(drop)
}

pub(super) fn rename(location: &CibLocation, name: &str) -> Result<(), String> {
    setup::rename::rename(name)?;
    let mut shell = Shell::new(location, Options::default(), false);
    if shell.line(&format!("configure property cluster-name={name}")) != Verdict::Done {
        return Err(format!("`crm configure property cluster-name={name}` is left to do"));
    }
    say::info("The ring takes the new name with its next start: `crm cluster restart --all`");
    Ok(())
}

//! `quorate service`: adds, operates, changes and tests a service.

mod change;
mod downtime;
mod effects;
mod list;
mod logs;
mod proposals;
mod push;
mod reload;
mod report;
mod test;
mod verbs;
mod work;

use admin::source::CibLocation;
use cli::{Arg, Command, Parsed, flag, operand, value};

use crate::output::Fail;

fn parts() -> [Arg; 10] {
    [
        value(
            "unit",
            ' ',
            "UNIT",
            "a systemd unit or timer; repeat it in the order of their start",
        ),
        value(
            "address",
            ' ',
            "ADDRESS",
            "a floating IPv4 or IPv6 address, such as 10.0.0.100/24; repeatable",
        ),
        value("mount", ' ', "DEVICE:FOLDER:TYPE", "a file system that every node can reach"),
        value(
            "check",
            ' ',
            "CHECK",
            "such as http://:80/health, https://:443/ or tcp://:5432, or a command",
        ),
        value(
            "ready-command",
            ' ',
            "COMMAND",
            "succeeds on a node that could take over, such as 'nginx -t'",
        ),
        value("files", ' ', "PATH", "a file or folder that must be equal on all nodes; repeatable"),
        value(
            "start-timeout",
            ' ',
            "TIME",
            "how long each unit may need to start, and the check to pass",
        ),
        value("stop-timeout", ' ', "TIME", "how long each unit may need to stop"),
        value(
            "accept-status",
            ' ',
            "LIST",
            "the HTTP statuses with which the check passes, such as 401 (default 200-399)",
        ),
        flag("force", ' ', "continue although a node is not ready or does not answer"),
    ]
}

pub fn command() -> Command {
    let changing = |name, about, own: &[Arg]| {
        cli::command(name, about)
            .arg(operand("NAME", "the service").required(true))
            .args(own)
            .args([super::plan_option(), flag("yes", 'y', "do not ask"), cli::json()])
    };
    let of_test = [
        flag("fence", ' ', "also fence the active node"),
        value(
            "report",
            ' ',
            "FILE",
            "also write the report to a new file: NAME.html, NAME.json, or else text",
        ),
        value("timeout", ' ', "TIME", "the limit for each step (default 10min)"),
        flag("force", ' ', "try nodes that are not ready, and leave out those that are away"),
    ];
    let force = |about| [flag("force", ' ', about)];
    let of_move = [
        operand("NODE", "its new node (default: the best other one)"),
        flag("force", ' ', "move it although the node is not ready, or another service would stop"),
    ];
    let of_logs = [
        operand("NAME", "the service").required(true),
        value(
            "lines",
            'n',
            "COUNT",
            "show the last COUNT lines, at most 1000 (default 50, with --since 1000)",
        ),
        value("since", 's', "TIME", "show lines from TIME on, such as 13:05 or -10M"),
        cli::json(),
    ];
    cli::command("service", "make a service highly available, and test its failover")
        .before_help("A service is an ordinary group of resources, so `crm` and `quorate export` work on it.")
        .subcommands([
            changing("add", "ask every node, start the service, and undo all if that fails", &parts()).arg(proposals::option()),
            changing("set", "replace the named parts; an empty value removes one", &parts()),
            cli::command("list", "show the services and their parts").arg(cli::json()),
            changing("start", "start a stopped service", &force("continue although it would not start, or another service would stop")),
            changing("stop", "stop the service, and keep it stopped", &force("continue although another service would stop")),
            changing("restart", "stop the service, and start it again", &force("continue although another service would stop")),
            changing("move", "move the service to another node", &of_move),
            changing("retry", "forget the service's failures, so that all nodes may run it again", &force("continue although another service would stop")),
            cli::command("logs", "show what the service's units have logged on all nodes").args(of_logs),
            changing("remove", "stop the service, and delete it", &[]),
            changing("reload", "let the service's units read their configuration again; `push` also copies it to all nodes", &force("reload although the active node is not ready")),
            changing("push", "copy the service's --files from this node to the others, and reload it", &[flag("force", ' ', "push without a ready command, from a node that has missed a push, from the active node in maintenance, or without the nodes that cannot take the files")]),
            changing("test", "run the service on each node, and report its downtime", &of_test),
        ])
        .after_help("Example: quorate service add web --unit nginx --address 10.0.0.100/24 --check http://:80/")
}

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    super::run(command(), args, |parsed| {
        let word = |at: usize| parsed.rest.get(at).map(String::as_str);
        let (verb, name) = (word(0).unwrap_or("list"), word(1).unwrap_or_default());
        require_own_options(verb, parsed)?;
        match verb {
            "list" => list::run(location, parsed),
            "push" => push::run(location, parsed, name),
            "test" => test::run(location, parsed, name),
            "logs" => logs::run(location, parsed, name),
            _ => work::run(location, parsed, name, |work| match verb {
                "start" => work.start(),
                "stop" => work.stop(),
                "restart" => work.restart(),
                "move" => work.relocate(parsed.rest.get(2)),
                "retry" => work.retry(),
                "reload" => work.reload(),
                "remove" => work.remove(),
                _ => work.define(verb == "set"),
            }),
        }
    })
}

/// The parser accepts those of all subcommands, but `remove --address` must not remove everything.
fn require_own_options(verb: &str, parsed: &Parsed) -> Result<(), Fail> {
    let all = command();
    let own = || all.find_subcommand(verb).into_iter().flat_map(Command::get_arguments);
    if let Some(it) = parsed.items.iter().find(|it| own().all(|arg| arg.get_id() != it.name)) {
        return Err(Fail::usage(format!(
            "`{verb}` has no option {}; see `quorate service --help`",
            it.typed
        )));
    }
    let single =
        ["mount", "check", "ready-command", "start-timeout", "stop-timeout", "accept-status"];
    match single.into_iter().find(|it| parsed.count(it) > 1) {
        Some(name) => Err(Fail::usage(format!("a service has only one --{name}"))),
        None => Ok(()),
    }
}

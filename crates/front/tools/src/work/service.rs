//! `quorate service`: adds, changes and tests a service.

mod change;
mod downtime;
mod list;
mod push;
mod report;
mod test;

use admin::source::CibLocation;
use cli::{Arg, Command, Parsed, flag, operand, value};

use crate::output::Fail;

fn parts() -> [Arg; 7] {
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
    cli::command("service", "make a service highly available, and test its failover")
        .before_help("A service is an ordinary group of resources, so `crm` and `quorate export` work on it.")
        .subcommands([
            changing("add", "ask every node, start the service, and undo all if that fails", &parts()),
            changing("set", "replace the named parts; an empty value removes one", &parts()),
            cli::command("list", "show the services and their parts").arg(cli::json()),
            changing("remove", "stop the service, and delete it", &[]),
            changing("reload", "let the service's units read their configuration again", &[flag("force", ' ', "reload although the active node is not ready")]),
            changing("push", "copy the service's --files from this node to the others, and reload it", &[flag("force", ' ', "leave out the nodes that cannot take the files")]),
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
            _ => change::run(location, parsed, verb, name),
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
    match ["mount", "check", "ready-command"].into_iter().find(|it| parsed.count(it) > 1) {
        Some(name) => Err(Fail::usage(format!("a service has only one --{name}"))),
        None => Ok(()),
    }
}

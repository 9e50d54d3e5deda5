//! The `quorate cluster` command: options, prompts and output.

use std::io::{IsTerminal as _, Write as _};
use std::ops::RangeInclusive;

use base::options::{self, Arg, Opt, UsageError, flag, value};
use doctor::finding::{self, Finding, Level};
use doctor::token;

use crate::code::{self, JoinCode};
use crate::message::Role;
use crate::remove::Progress;
use crate::{
    create, fence, imported, join, join_listener, machine, member, remote, remove, rename, units,
};

const USAGE: &str = "\
Usage: quorate cluster COMMAND

  create NAME            create a cluster on this host and print a join code for the next host
  create --from DIR      the same, from the files that `quorate import` wrote to DIR
  join ADDRESS [CODE]    join the cluster of the node at ADDRESS, with the code it printed
  code                   print a new join code, valid for one host and for ten minutes
  leave                  remove this host from its cluster
  remove NODE...         remove other nodes, even if they are down
  rename NAME            rename the cluster
  add-fence              suggest fence devices for this host
  add-fence AGENT [NAME=VALUE]...
                         test a fence device and add it to the cluster if it works; use - as a
                         VALUE to be prompted for it

  -l, --link ADDRESS     with create and join: local address or interface for cluster traffic;
                         repeat for redundant links (default: one link per network)
      --from DIR         with create: a folder with corosync.conf and cluster.crm
      --token MS         with create NAME: the token timeout in milliseconds (default 1000, for a
                         LAN); a failed node is detected after 2.2 times this time
      --remote           with join: join as a remote node, which runs resources but has no vote
  -n, --node NODE[=NAME] with add-fence: a node that the device can fence, and its name on the
                         device; repeat for each node
      --name ID          with add-fence: the resource id of the device
  -y, --yes              do not ask for confirmation; continue despite warnings
  -f, --force            with leave: do not notify the other nodes; with remove: confirm that the
                         nodes are powered off although the cluster could not fence them
  -q, --quiet            with code: print only this host's address and the code
  -h, --help             show this help

Hosts join over TLS on TCP port 5405; ssh is not needed. For a tutorial, see docs/first-cluster.md.

Exit status: 0 success, 1 failure (nothing was changed unless the message says so), 64 invalid
command line, 77 permission denied.
";

const OK: i32 = 0;
const FAILED: i32 = 1;
const USAGE_ERROR: i32 = 64;
const NOT_ALLOWED: i32 = 77;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Args {
    command: String,
    /// The arguments after the subcommand.
    words: Vec<String>,
    links: Vec<String>,
    yes: bool,
    force: bool,
    quiet: bool,
    nodes: Vec<String>,
    name: Option<String>,
    remote: bool,
    from: Option<String>,
    token: Option<String>,
    help: bool,
}

/// The options' help strings are empty because [`USAGE`] is the help text.
const OPTIONS: &[Opt] = &[
    value("link", 'l', "ADDRESS", "", ""),
    value("from", ' ', "DIR", "", ""),
    value("token", ' ', "MS", "", ""),
    flag("remote", ' ', "", ""),
    value("node", 'n', "NODE", "", ""),
    value("name", ' ', "ID", "", ""),
    flag("yes", 'y', "", ""),
    flag("force", 'f', "", ""),
    flag("quiet", 'q', "", ""),
    flag("help", 'h', "", ""),
];

/// Strips the value from a flag such as `--yes=ANYTHING`, which released versions accept.
fn without_flag_value(word: &str) -> &str {
    let is_flag = |long| OPTIONS.iter().any(|row| row.long == long && row.arg == Arg::None);
    match word.split_once('=') {
        Some((name, _)) if name.strip_prefix("--").is_some_and(is_flag) => name,
        _ => word,
    }
}

fn parse(argv: &[String]) -> Result<Args, UsageError> {
    let words: Vec<&str> = argv.iter().map(|word| without_flag_value(word)).collect();
    let parsed = options::parse(OPTIONS, &words)?;
    // Reject a lone `-` as an unknown option, unless the command line contains `--`.
    if parsed.rest.iter().any(|word| word == "-") && !words.contains(&"--") {
        return Err(UsageError::Unknown("-".into()));
    }
    let mut operands = parsed.rest.iter().skip_while(|word| word.is_empty()).cloned();
    Ok(Args {
        command: operands.next().unwrap_or_default(),
        words: operands.collect(),
        links: parsed.values("link").map(str::to_owned).collect(),
        yes: parsed.has("yes"),
        force: parsed.has("force"),
        quiet: parsed.has("quiet"),
        nodes: parsed.values("node").map(str::to_owned).collect(),
        name: parsed.value("name").map(str::to_owned),
        remote: parsed.has("remote"),
        from: parsed.value("from").map(str::to_owned),
        token: parsed.value("token").map(str::to_owned),
        help: parsed.has("help"),
    })
}

pub(crate) fn run(argv: &[String]) -> i32 {
    let args = match parse(argv.get(1..).unwrap_or_default()) {
        Ok(args) => args,
        Err(error) => return usage_error(&format!("{error}; see --help")),
    };
    if args.help {
        print!("{USAGE}");
        return OK;
    }
    if args.command.is_empty() {
        print!("{USAGE}");
        return USAGE_ERROR;
    }
    let Some((_, counts)) = COMMANDS.iter().find(|(name, _)| *name == args.command) else {
        return usage_error(&format!("unknown command `{}`; see --help", args.command));
    };
    if !counts.contains(&args.words.len()) {
        return usage_error(&format!(
            "wrong number of arguments for `{}`; see --help",
            args.command
        ));
    }
    if args.from.is_some() && args.command != "create" {
        return usage_error("`--from` can only be used with `create`");
    }
    if args.command == "create" && args.from.is_none() && args.words.is_empty() {
        return usage_error(
            "`create` needs a cluster name, or --from with a folder written by `quorate import`",
        );
    }
    if args.token.is_some() && (args.command != "create" || args.from.is_some()) {
        return usage_error("`--token` can only be used with `create NAME`, without `--from`");
    }
    if let Err(reason) = token_timeout(&args) {
        return usage_error(&reason);
    }
    if args.remote && args.command != "join" {
        return usage_error("`--remote` can only be used with `join`");
    }
    if !rustix::process::geteuid().is_root() {
        eprintln!("quorate cluster: permission denied; run this command as root");
        return NOT_ALLOWED;
    }
    match perform(&args) {
        Ok(()) => OK,
        Err(reason) => {
            eprintln!("quorate cluster: {}", base::text::escape_lines(&reason));
            FAILED
        }
    }
}

/// Subcommands and the number of arguments that each accepts. A join code may be typed as up to
/// eight separate groups. `member` and `door` (the join server) are internal; systemd units run
/// them by these names.
const COMMANDS: [(&str, RangeInclusive<usize>); 9] = [
    ("add-fence", 0..=99),
    ("create", 0..=1),
    ("join", 1..=9),
    ("code", 0..=0),
    ("leave", 0..=0),
    ("remove", 1..=usize::MAX),
    ("rename", 1..=1),
    ("member", 0..=0),
    ("door", 0..=0),
];

fn perform(args: &Args) -> Result<(), String> {
    let first = args.words.first().map_or("", String::as_str);
    match args.command.as_str() {
        "create" => match &args.from {
            Some(folder) => create_imported(first, folder, args),
            None => create_cluster(first, args),
        },
        "join" => join_cluster(first, args.words.get(1..).unwrap_or_default(), args),
        "code" => {
            let code = create::new_code()?;
            if args.quiet {
                println!("{} {code}", create::own_address());
            } else {
                print_join_command(&code);
            }
            Ok(())
        }
        "leave" => leave(args),
        "remove" => remove::remove_nodes(&args.words, args.force, &|progress| match progress {
            Progress::Removed(name) => println!("{name} is no node of this cluster any more"),
            Progress::Warning(text) => eprintln!("quorate cluster: warning: {text}"),
        }),
        "rename" => {
            rename::rename(first)?;
            println!("the cluster is called {first} from its next start on");
            Ok(())
        }
        "add-fence" => add_fence(args),
        "member" => member::run(),
        _ => join_listener::run(),
    }
}

fn usage_error(reason: &str) -> i32 {
    eprintln!("quorate cluster: {}", base::text::escape_for_terminal(reason));
    USAGE_ERROR
}

/// Prints the findings. Fails on a problem, or on a warning that the user does not confirm.
fn review_findings(findings: &[Finding], yes: bool) -> Result<(), String> {
    let worst = findings.iter().map(|finding| finding.level).max();
    if worst > Some(Level::Good) {
        print!("{}", finding::text(findings, false));
    }
    match worst {
        Some(Level::Problem) => Err(create::preflight_error(findings)),
        Some(Level::Warning) if !yes => confirm("Continue despite the warnings"),
        _ => Ok(()),
    }
}

fn confirm(question: &str) -> Result<(), String> {
    if !std::io::stdin().is_terminal() {
        return Err(
            "cannot ask for confirmation without a terminal; nothing was changed. Add --yes to \
             continue"
                .into(),
        );
    }
    match ask(&format!("{question} (y/n)? ")).to_ascii_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err("nothing was changed".into()),
    }
}

/// Prompts for a join code. A code copied from a narrow window may span several lines.
fn ask_code() -> String {
    let mut code = ask("Code: ");
    while code::is_incomplete(&code) {
        let rest = ask("The code is incomplete. Enter the rest: ");
        if rest.is_empty() {
            break;
        }
        code.push_str(&rest);
    }
    code
}

fn ask(prompt: &str) -> String {
    print!("{prompt}");
    // Read the answer even if the prompt cannot be shown.
    let _ = std::io::stdout().flush();
    let mut answer = String::new();
    let _ = std::io::stdin().read_line(&mut answer);
    answer.trim().to_owned()
}

fn draft(cluster: &str, args: &Args) -> Result<create::Draft, String> {
    let request = create::CreateOptions {
        cluster: cluster.to_owned(),
        links: args.links.clone(),
        ..create::CreateOptions::default()
    };
    create::draft(&request).map_err(|error| error.to_string())
}

/// Cleans up after a `create` or `join` that was killed.
fn clear_unfinished() -> Result<(), String> {
    if machine::clear_unfinished()? {
        println!(
            "an earlier `quorate cluster` command was interrupted; its changes were rolled back"
        );
    }
    Ok(())
}

fn token_timeout(args: &Args) -> Result<u32, String> {
    args.token.as_deref().map_or(Ok(token::LAN_MS), token::parse_timeout)
}

/// Prints the findings about the token timeout that the administrator can act on.
fn print_token_advice() {
    let mut findings = doctor::token_findings();
    findings.retain(|finding| !finding.advice.is_empty());
    print!("{}", finding::lines(&findings, false));
}

fn create_cluster(name: &str, args: &Args) -> Result<(), String> {
    clear_unfinished()?;
    let timeout_ms = token_timeout(args)?;
    let draft = draft(name, args)?.with_token(timeout_ms).map_err(|error| error.to_string())?;
    review_findings(&create::preflight(&draft.conf)?, args.yes)?;
    for (link, (ip, interface)) in draft.links.iter().enumerate() {
        println!("link {link}: {ip} ({interface})");
    }
    create::create(&draft)?;
    println!("token timeout: {timeout_ms} ms; not measured yet, `quorate doctor` checks it later");
    print_token_advice();
    println!("the cluster {name} runs, with this machine as its first node\n");
    print_join_command(&create::new_code()?);
    Ok(())
}

/// Creates the cluster from the output folder of `quorate import`.
fn create_imported(name: &str, folder: &str, args: &Args) -> Result<(), String> {
    clear_unfinished()?;
    let links = args.links.clone();
    let request = create::CreateOptions {
        cluster: name.to_owned(),
        links,
        ..create::CreateOptions::default()
    };
    let imported = imported::imported(std::path::Path::new(folder), &request)?;
    let mut findings = create::preflight(&imported.draft.conf)?;
    findings.extend(conflicting_services());
    review_findings(&findings, args.yes)?;
    for (link, (ip, interface)) in imported.draft.links.iter().enumerate() {
        println!("link {link}: {ip} ({interface})");
    }
    create::create(&imported.draft)?;
    let later = imported.load()?;
    println!("the cluster runs with its resources, and this machine is its first node\n");
    if !imported.others.is_empty() {
        println!("{} can join now.", imported.others.join(" and "));
    }
    print_join_command(&create::new_code()?);
    if let Some(file) = later {
        println!(
            "After all nodes have joined, load their settings:\n\n    crm configure load update \
             {}\n",
            file.display()
        );
    }
    Ok(())
}

/// Warns about other HA software that would compete for the same addresses.
fn conflicting_services() -> Vec<Finding> {
    let running = ["heartbeat", "rgmanager", "cman", "keepalived"]
        .into_iter()
        .filter(|unit| units::is_active(unit));
    let warn = |unit: &str| {
        let what = format!("{unit} is running on this host, so its services would run twice");
        Finding::warning("services", what, format!("on all nodes: systemctl disable --now {unit}"))
    };
    running.map(warn).collect()
}

fn print_join_command(code: &str) {
    println!("On the next machine, within ten minutes:\n");
    println!("    quorate cluster join {} {code}\n", create::own_address());
}

fn join_cluster(host: &str, code: &[String], args: &Args) -> Result<(), String> {
    let code = if code.is_empty() { ask_code() } else { code.concat() };
    let code: JoinCode = code.parse().map_err(|error| format!("{error}"))?;
    clear_unfinished()?;
    // The checks of this host do not depend on the cluster, so a placeholder name is enough.
    let draft = draft("any", args)?;
    review_findings(&create::preflight(&draft.conf)?, args.yes)?;
    let (role, what, option) = match args.remote {
        true => (Role::Remote, "a remote node", "--remote "),
        false => (Role::Node, "a node", ""),
    };
    let next = join::join(host, &code, role, &args.links, &|text| println!("{text}"))?;
    if role == Role::Node {
        print_token_advice();
    }
    println!("{} is {what} of the cluster\n", machine::name());
    println!(
        "One more machine? Within ten minutes:\n\n    quorate cluster join {option}{host} {next}\n"
    );
    Ok(())
}

fn add_fence(args: &Args) -> Result<(), String> {
    let Some((agent, words)) = args.words.split_first() else {
        print!("{}", fence::propose());
        return Ok(());
    };
    let progress = |what: &str| println!("{what}");
    let added = fence::add(agent, words, &args.nodes, args.name.as_deref(), &progress)?;
    print!("{added}");
    Ok(())
}

fn leave(args: &Args) -> Result<(), String> {
    if !args.yes {
        confirm(
            "This moves all resources off this host and removes it from the cluster. Continue",
        )?;
    }
    if units::is_active(remote::UNIT) {
        remote::stop()?;
        machine::remove_remote_key()?;
        let name = machine::name();
        println!(
            "{name} runs no resources any more. To remove it from the configuration, run on a \
             cluster node:\n"
        );
        println!("    crm resource stop {name} && crm configure delete {name}\n");
        return Ok(());
    }
    if machine::clear_unfinished()? {
        println!(
            "an earlier `quorate cluster` command was interrupted; its changes were rolled back"
        );
        return Ok(());
    }
    println!("stopping cluster services; this takes about 30 s if no other node responds");
    remove::leave(args.force)?;
    println!("{} is no node any more", machine::name());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options() {
        let parse =
            |line: &str| parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>());
        let expected = Args {
            command: "create".into(),
            words: vec!["web".into()],
            links: vec!["10.0.0.1".into(), "eth1".into()],
            yes: true,
            ..Args::default()
        };
        assert_eq!(parse("create web -l 10.0.0.1 --link=eth1 -y"), Ok(expected));
        assert_eq!(parse("remove --yes -- -x").unwrap().words, ["-x"]);
        assert!(parse("leave --yes=1").unwrap().yes);
        for bad in ["create -", "create x --link", "--what"] {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn problems_abort_and_warnings_need_confirmation() {
        let warning = Finding::warning("clock", "late", "run chrony");
        let problem = Finding::problem("cluster", "taken", "leave");
        assert!(review_findings(&[], false).is_ok());
        assert!(review_findings(&[Finding::note("firewall", "closed")], false).is_ok());
        assert!(review_findings(std::slice::from_ref(&warning), true).is_ok());
        assert!(
            review_findings(&[warning, problem], true)
                .unwrap_err()
                .contains("nothing was changed: taken")
        );
    }
}

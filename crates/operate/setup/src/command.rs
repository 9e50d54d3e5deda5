//! The `quorate cluster` command: options, prompts and output.

use std::io::{IsTerminal as _, Write as _};

use cli::{Command, Parsed, flag, operand, operands, value};
use doctor::finding::{self, Kind, Problem, Severity};
use doctor::token;
use member::Error;
use member::nodes::names;

use crate::host::ThisHost;
use crate::join::{JoinOptions, Joined};
use crate::message::{Forecast, Report, Role};
use crate::plan::Plan;
use crate::reaction::with_failures;
use crate::remove::Progress;
use crate::rotate::{self, Ring};
use crate::start::{self, Start};
use crate::stop::{Stop, stores};
use crate::witness::{self, Change};
use crate::{
    create, fence, imported, join, join_listener, machine, remote, remove, rename, sbd, units,
};
use pairing::code::{self, JoinCode};

pub(crate) fn command() -> Command {
    let link = || {
        value(
            "link",
            'l',
            "ADDRESS",
            "a local address or interface; repeat for redundant links (default: one per network)",
        )
    };
    let yes = || flag("yes", 'y', "do not ask for confirmation; continue despite warnings");
    let witness = || {
        [
            operand("ADDRESS", "the host on which `quorate witness setup` has run").required(true),
            operands("CODE", "the code that it has printed (default: ask for it)"),
            value("port", 'p', "PORT", "its TCP port (default 5403)"),
            flag("no-tls", ' ', "use neither TLS nor a code, as for corosync-qnetd"),
        ]
    };
    let with_plan = |it: Command| match planner(it.get_name()) {
        Some(_) => it.arg(flag("plan", ' ', "only check, and print the steps")),
        None => it,
    };
    let subcommands = [
        cli::command(
            "create",
            "create a cluster on this host, and print a join code for the next host",
        )
        .args([
            operand("NAME", "the cluster's name"),
            value("from", ' ', "DIR", "use the files that `quorate import` wrote to DIR"),
            link(),
            value(
                "token",
                ' ',
                "MS",
                "the token timeout (default 3000); a failure is detected after 2.2 times this",
            ),
            yes(),
        ]),
        cli::command("join", "join the cluster of another host").args([
            operand("ADDRESS", "the node that printed the code").required(true),
            // A code may be typed as separate groups.
            operands("CODE", "the join code (default: ask for it)"),
            link(),
            flag("remote", ' ', "join as a remote node, which runs resources but has no vote"),
            flag("force", 'f', "join even if the cluster will then fence a node, or stop a service"),
            yes(),
        ]),
        cli::command("code", "print a new join code, valid for one host and for ten minutes")
            .arg(flag("quiet", 'q', "print only this host's address and the code")),
        cli::command("leave", "remove this host from its cluster")
            .args([flag("force", 'f', "do not notify the other nodes"), yes()]),
        cli::command("remove", "remove other nodes, even if they are down").args([
            operands("NODE", "the nodes' names").required(true),
            flag(
                "force",
                'f',
                "confirm that they are powered off, although the cluster could not fence them; stop running ones even if a service needs them",
            ),
        ]),
        cli::command("start", "start the cluster on this node, and on those that ssh reaches")
            .before_help(
                "It prints the command for the other nodes. After a stop of the whole cluster, the services start\n\
                 when all nodes are there, so that none is fenced for being late.",
            )
            .arg(flag("force", 'f', "start the services without the missing nodes; the cluster fences those")),
        cli::command("stop", "stop all services, and then the cluster on all nodes").args([
            flag("force", 'f', "stop despite a job in progress, or a lost node that is not fenced"),
            yes(),
        ]),
        cli::command("rename", "rename the cluster")
            .arg(operand("NAME", "the new name").required(true)),
        cli::command(
            "rotate-key",
            "replace the cluster key on all nodes, and encrypt a clear ring",
        )
        .arg(yes()),
        cli::command(
            "add-fence",
            "test a fence device and add it, or suggest devices for this host",
        )
        .args([
            operand("AGENT", "a fence agent, `watchdog`, or `sbd` with 1 to 3 shared disks; without it, devices are suggested"),
            operands("NAME=VALUE", "its parameters; NODE:NAME=VALUE is for one node, and the VALUE - prompts for it"),
            value(
                "node",
                'n',
                "NODE[=NAME]",
                "a node that it can fence, and its name on the device; repeat for each",
            ),
            value("name", ' ', "ID", "the resource id of the device"),
            value("timeout", ' ', "SECONDS", "the limit for each call of a slow agent (default 60)"),
            value("watchdog", ' ', "DEVICE|DRIVER", "for `watchdog` and `sbd`, which restart one node at a time (default: a hardware watchdog)"),
            flag("force", 'f', "continue even if the cluster will then fence a node, or stop a service"),
        ]),
        cli::command("add-witness", "get a deciding vote from a witness").args(witness()).args([
            value("algorithm", ' ', "ffsplit|lms", "with lms, the last node continues alone (default: ffsplit)"),
            value("tie-breaker", ' ', "lowest|highest|ID", "the node whose half wins if nothing else decides"),
            value("heuristic", ' ', "COMMAND", "prefer the half where this succeeds, not the one that runs the services; repeatable"),
        ]),
        cli::command("replace-witness", "use another witness, even if the old one is lost").args(witness()),
        cli::command("remove-witness", "stop using the witness"),
        cli::command("force-quorum", "continue without the missing nodes, although the witness gives no vote").arg(yes()),
        // systemd units run these. `door` is the join server.
        cli::command("member", "").hide(true),
        cli::command("remove-on-request", "").hide(true).arg(operand("NODE", "").required(true)),
        cli::command(start::local::SUBCOMMAND, "").hide(true).args([flag("force", 'f', ""), flag("check", ' ', "")]),
        cli::command(start::local::WAITING_SUBCOMMAND, "").hide(true),
        cli::command("examine", "").hide(true),
        cli::command("door", "").hide(true),
        cli::command("qdevice-condition", "").hide(true),
        cli::command("sbd-start", "").hide(true),
        cli::command("sbd-restart", "").hide(true).arg(operand("SETTINGS", "").required(true)),
    ];
    cli::command("cluster", "create, start or stop a cluster, and add or remove nodes")
        .before_help("Hosts join over TLS on TCP port 5405; ssh is not needed.")
        .subcommand_required(true)
        .arg_required_else_help(true)
        .subcommands(subcommands.map(with_plan))
        .after_help(
            "Exit status: 0 success, 1 failure (nothing was changed unless the message says so), 64 invalid\n\
             command line, 77 permission denied.",
        )
}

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
    plan: bool,
    check: bool,
    quiet: bool,
    nodes: Vec<String>,
    name: Option<String>,
    timeout: Option<String>,
    watchdog: Option<String>,
    remote: bool,
    from: Option<String>,
    token: Option<String>,
    no_tls: bool,
    /// The options of `add-witness`.
    witness: witness::Request,
}

/// Strips the value from a flag such as `--yes=ANYTHING`, which released versions accept.
fn without_flag_value(word: &str) -> &str {
    match word.split_once('=') {
        Some((name @ ("--yes" | "--force" | "--quiet" | "--remote" | "--help"), _)) => name,
        _ => word,
    }
}

fn read_args(parsed: &Parsed) -> Args {
    let mut operands = parsed.rest.iter().cloned();
    Args {
        command: operands.next().unwrap_or_default(),
        words: operands.collect(),
        links: parsed.values("link").map(str::to_owned).collect(),
        yes: parsed.has("yes"),
        force: parsed.has("force"),
        plan: parsed.has("plan"),
        check: parsed.has("check"),
        quiet: parsed.has("quiet"),
        nodes: parsed.values("node").map(str::to_owned).collect(),
        name: parsed.value("name").map(str::to_owned),
        timeout: parsed.value("timeout").map(str::to_owned),
        watchdog: parsed.value("watchdog").map(str::to_owned),
        remote: parsed.has("remote"),
        from: parsed.value("from").map(str::to_owned),
        token: parsed.value("token").map(str::to_owned),
        no_tls: parsed.has("no-tls"),
        witness: witness::Request {
            port: parsed.value("port").map(str::to_owned),
            algorithm: parsed.value("algorithm").map(str::to_owned),
            tie_breaker: parsed.value("tie-breaker").map(str::to_owned),
            heuristics: parsed.values("heuristic").map(str::to_owned).collect(),
            ..witness::Request::default()
        },
    }
}

pub(crate) fn run(argv: &[String]) -> i32 {
    let argv: Vec<String> = argv.iter().map(|word| without_flag_value(word).to_owned()).collect();
    cli::run(command(), &argv, |parsed| check_and_perform(&read_args(parsed)))
}

fn check_and_perform(args: &Args) -> i32 {
    if args.words.iter().any(|word| word == "-") {
        return usage_error("invalid argument `-`; see --help");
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
    if let Err(reason) = token_timeout(args) {
        return usage_error(&reason.to_string());
    }
    if args.remote && args.command != "join" {
        return usage_error("`--remote` can only be used with `join`");
    }
    let planner = planner(&args.command).filter(|_| args.plan);
    if args.plan && planner.is_none() {
        return usage_error(&format!("`--plan` cannot be used with `{}`", args.command));
    }
    if let Some(reason) = fence_usage_error(args).filter(|_| args.command == "add-fence") {
        return usage_error(reason);
    }
    if !rustix::process::geteuid().is_root() {
        eprintln!("quorate cluster: permission denied; run this command as root");
        return NOT_ALLOWED;
    }
    match planner.map_or_else(|| perform(args), |plan| plan(args).map(print_plan)) {
        Ok(()) => OK,
        Err(reason) => {
            eprintln!("quorate cluster: {}", base::text::escape_lines(&reason.to_string()));
            FAILED
        }
    }
}

impl Args {
    fn first(&self) -> &str {
        self.words.first().map_or("", String::as_str)
    }

    fn rest(&self) -> &[String] {
        self.words.get(1..).unwrap_or_default()
    }
}

/// Performs the checks of a command, and changes nothing.
type Planner = fn(&Args) -> Result<Plan, Error>;

/// Each subcommand that changes a running cluster has one.
fn planner(command: &str) -> Option<Planner> {
    Some(match command {
        "join" => plan_join,
        "leave" => plan_leave,
        "remove" => |args| remove::plan_removal(&args.words, args.force, &print_removal),
        "start" => |args| Ok(Start::check(args.force.into())?.plan()),
        "stop" => |args| Ok(check_stop(args)?.plan()),
        "rename" => |args| rename::plan(args.first()),
        "rotate-key" => |_| rotate::plan().map(|(plan, ring)| plan.and(key_effects(ring).lines())),
        "add-fence" => |args| match args.words.first().map(String::as_str) {
            None => Ok(Plan::default().and(fence::propose().lines())),
            Some("watchdog" | "sbd") => {
                sbd::plan_change(&sbd_request(args), args.force.into(), &print_line)
            }
            _ => test_device(args)?.plan(args.force.into()),
        },
        "add-witness" => |args| witness::plan_install(&witness_request(args)?, Change::Add),
        "replace-witness" => |args| witness::plan_install(&witness_request(args)?, Change::Replace),
        "remove-witness" => |_| Plan::of_job(witness::removal_job),
        "force-quorum" => |_| witness::plan_forced_quorum(),
        _ => return None,
    })
}

fn print_plan(plan: Plan) {
    for line in plan.and(["Nothing was changed."]).0 {
        println!("{}", base::text::escape_line(&line));
    }
}

fn print_line(text: &str) {
    println!("{}", base::text::escape_lines(text));
}

fn print_removal(progress: Progress<'_>) {
    match progress {
        Progress::Removed(name) => println!("{name} is no node of this cluster any more"),
        Progress::Warning(text) => eprintln!("quorate cluster: warning: {text}"),
    }
}

fn witness_request(args: &Args) -> Result<witness::Request, Error> {
    let code = match (args.no_tls, args.rest()) {
        (true, []) => None,
        (true, _) => return Err(Error::refused("a code needs TLS; omit --no-tls")),
        (false, []) => Some(ask_code()),
        (false, words) => Some(words.concat()),
    };
    Ok(witness::Request { host: args.first().to_owned(), code, ..args.witness.clone() })
}

fn perform(args: &Args) -> Result<(), Error> {
    let first = args.first();
    match args.command.as_str() {
        "create" => match &args.from {
            Some(folder) => create_imported(first, folder, args),
            None => create_cluster(first, args),
        },
        "join" => join_cluster(first, args),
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
        "remove" => {
            remove::remove_nodes(&args.words, args.force, &print_removal)?;
            eprintln!(
                "A removed host may still have the cluster key. To replace it: quorate cluster rotate-key"
            );
            Ok(())
        }
        "start" => Start::check(args.force.into())?.perform(&print_line),
        start::local::SUBCOMMAND => start::local::on_request(args.force.into(), args.check),
        start::local::WAITING_SUBCOMMAND => start::local::start_when_complete(),
        "stop" => stop_cluster(args),
        "examine" => crate::health::examine(),
        "rotate-key" => rotate_key(args),
        "rename" => {
            rename::rename(first)?;
            if let Some(warning) = rename::rename_in_cib(first) {
                eprintln!("quorate cluster: warning: {warning}");
            }
            println!("the cluster is called {first} from its next start on");
            Ok(())
        }
        "add-fence" => add_fence(args),
        "add-witness" | "replace-witness" => {
            let change = if args.command == "add-witness" { Change::Add } else { Change::Replace };
            witness::install(&witness_request(args)?, change).map(|done| println!("{done}"))
        }
        "remove-witness" => witness::remove().map(|done| println!("{done}")),
        "force-quorum" => {
            let verify = |checks: &str| {
                println!("{}", base::text::escape_lines(checks));
                if args.yes { Ok(()) } else { confirm("Have you verified all of this") }
            };
            witness::force_quorum(verify, &print_line)
        }
        "qdevice-condition" => witness::qdevice::condition(),
        "sbd-start" => sbd::restart::before_start(),
        "sbd-restart" => sbd::restart::perform(first),
        "member" => member::daemon::run(&ThisHost),
        "remove-on-request" => remove::on_request(first),
        _ => join_listener::run(),
    }
}

fn check_stop(args: &Args) -> Result<Stop, Error> {
    let stop = Stop::check(args.force.into())?;
    if let Some(absent) = names(&stop.absent) {
        eprintln!("quorate cluster: warning: {absent} is not in the ring, and is skipped");
    }
    Ok(stop)
}

fn stop_cluster(args: &Args) -> Result<(), Error> {
    stores::effect().iter().for_each(|it| eprintln!("quorate cluster: warning: {it}"));
    // The checks follow the question, which may stay open for a long time.
    if !args.yes {
        confirm("Stop all services, and the cluster on all nodes")?;
    }
    let stop = check_stop(args)?;
    stop.warnings().iter().for_each(|it| eprintln!("quorate cluster: warning: {it}"));
    println!("stopping {}", names(&stop.running).unwrap_or_default());
    stop.perform(&print_line)?;
    println!("The cluster has stopped. To start it, run `quorate cluster start`.");
    Ok(())
}

fn key_effects(ring: Ring) -> String {
    let encrypts = "\n  The ring is not encrypted now, and will use aes256.";
    format!(
        "A new cluster key has these effects:\n  \
         All API tokens become invalid. Remove them and add new ones with `quorate token`.\n  \
         The page ends its logins, and gets a new certificate authority. Import it again from `quorate web ca`.\n  \
         Your own certificates and the Pacemaker Remote key do not change.{}",
        if ring == Ring::BecomesEncrypted { encrypts } else { "" }
    )
}

fn rotate_key(args: &Args) -> Result<(), Error> {
    let ring = rotate::rotate(|ring| {
        println!("{}", key_effects(ring));
        if args.yes { Ok(()) } else { confirm("Replace the key on all nodes") }
    })?;
    println!(
        "{}",
        match ring {
            Ring::StaysClear =>
                "All nodes have the new key. The ring is not encrypted, because only the transport knet can encrypt.",
            _ => "All nodes have the new key, and the ring is encrypted with it.",
        }
    );
    Ok(())
}

fn usage_error(reason: &str) -> i32 {
    eprintln!("quorate cluster: {}", base::text::escape_for_terminal(reason));
    USAGE_ERROR
}

/// Prints the findings. Fails on a problem, or on a warning that the user does not confirm.
fn review_findings(findings: &[Problem], yes: bool) -> Result<(), Error> {
    let worst = findings.iter().map(|finding| finding.severity).max();
    if worst > Some(Severity::Good) {
        print!("{}", finding::text(findings, false));
    }
    match worst {
        Some(Severity::Error) => Err(Error::refused(create::preflight_error(findings))),
        Some(Severity::Warning) if !yes => confirm("Continue despite the warnings"),
        _ => Ok(()),
    }
}

fn confirm(question: &str) -> Result<(), Error> {
    if !std::io::stdin().is_terminal() {
        return Err(Error::refused(
            "cannot ask for confirmation without a terminal; nothing was changed. Add --yes to \
             continue",
        ));
    }
    match ask(&format!("{question} (y/n)? ")).to_ascii_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(Error::refused("nothing was changed")),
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

fn draft(cluster: &str, args: &Args) -> Result<create::Draft, Error> {
    let request = create::CreateOptions {
        cluster: cluster.to_owned(),
        links: args.links.clone(),
        ..create::CreateOptions::default()
    };
    create::draft(&request).map_err(Error::refused)
}

/// Cleans up after a `create` or `join` that was killed.
fn clear_unfinished() -> Result<(), Error> {
    if machine::clear_unfinished()? {
        println!(
            "an earlier `quorate cluster` command was interrupted; its changes were rolled back"
        );
    }
    Ok(())
}

fn token_timeout(args: &Args) -> Result<u32, Error> {
    args.token
        .as_deref()
        .map_or(Ok(token::DEFAULT_MS), token::parse_timeout)
        .map_err(Error::Refused)
}

/// Prints the findings about the token timeout that the administrator can act on.
fn print_token_advice() {
    let mut findings = doctor::token_findings();
    findings.retain(|finding| !finding.help.is_empty());
    print!("{}", finding::lines(&findings, false));
}

fn create_cluster(name: &str, args: &Args) -> Result<(), Error> {
    clear_unfinished()?;
    let timeout_ms = token_timeout(args)?;
    let draft = draft(name, args)?.with_token(timeout_ms).map_err(Error::refused)?;
    review_findings(&create::preflight(&draft.conf)?, args.yes)?;
    for (link, (ip, interface)) in draft.links.iter().enumerate() {
        println!("link {link}: {ip} ({interface})");
    }
    create::create(&draft)?;
    if let Err(why) = imported::load(create::RESOURCE_DEFAULTS, None) {
        let defaults = create::RESOURCE_DEFAULTS;
        eprintln!("cannot set the resource defaults: {why}. Run `crm configure {defaults}`");
    }
    println!("token timeout: {timeout_ms} ms; not measured yet, `quorate doctor` checks it later");
    print_token_advice();
    println!("the cluster {name} runs, with this machine as its first node\n");
    print_join_command(&create::new_code().map_err(Error::after_change)?);
    Ok(())
}

/// Creates the cluster from the output folder of `quorate import`.
fn create_imported(name: &str, folder: &str, args: &Args) -> Result<(), Error> {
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
    findings.extend(imported.fencing_warning());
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
    print_join_command(&create::new_code().map_err(Error::after_change)?);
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
fn conflicting_services() -> Vec<Problem> {
    let running = ["heartbeat", "rgmanager", "cman", "keepalived"]
        .into_iter()
        .filter(|unit| units::is_active(unit));
    let warn = |unit: &str| {
        let what = format!("{unit} is running on this host, so its services would run twice");
        Problem::warning(
            Kind::Services,
            what,
            format!("on all nodes: systemctl disable --now {unit}"),
        )
    };
    running.map(warn).collect()
}

fn print_join_command(code: &str) {
    println!("On the next machine, within ten minutes:\n");
    println!("    quorate cluster join {} {code}\n", create::own_address());
}

fn join_code(args: &Args) -> Result<JoinCode, Error> {
    let code = if args.rest().is_empty() { ask_code() } else { args.rest().concat() };
    code.parse().map_err(Error::refused)
}

fn check_for_join(args: &Args, yes: bool) -> Result<(), Error> {
    // The checks of this host do not depend on the cluster, so a placeholder name is enough.
    review_findings(&create::preflight(&draft("any", args)?.conf)?, yes)
}

fn plan_join(args: &Args) -> Result<Plan, Error> {
    let code = join_code(args)?;
    if machine::is_unfinished()? {
        return Err(Error::Unknown(
            "cannot check this host, because an earlier `quorate cluster` command was interrupted. \
             `quorate cluster leave` rolls that back"
                .into(),
        ));
    }
    check_for_join(args, true)?;
    join::plan(args.first(), &code, &join_options(args))
}

fn join_options(args: &Args) -> JoinOptions<'_> {
    JoinOptions {
        role: if args.remote { Role::Remote } else { Role::Node },
        links: &args.links,
        forecast: if args.force { Forecast::AcceptHarm } else { Forecast::RefuseHarm },
    }
}

fn join_cluster(host: &str, args: &Args) -> Result<(), Error> {
    let code = join_code(args)?;
    clear_unfinished()?;
    check_for_join(args, args.yes)?;
    let options = join_options(args);
    let Joined { next, report } = join::join(host, &code, &options, &print_line)?;
    let (what, option) = match options.role {
        Role::Remote => ("a remote node", "--remote "),
        Role::Node => {
            print_token_advice();
            ("a node", "")
        }
    };
    println!("{} is {what} of the cluster", machine::name());
    let Report { notes, failures } = report.unwrap_or_else(|| Report {
        notes: vec![format!(
            "What the resources do is unknown, because {host} runs an earlier release."
        )],
        failures: Vec::new(),
    });
    notes.iter().for_each(|it| print_line(it));
    println!(
        "\nOne more machine? Within ten minutes:\n\n    quorate cluster join {option}{host} {next}\n"
    );
    with_failures(Ok(()), &failures)
}

fn fence_usage_error(args: &Args) -> Option<&'static str> {
    let is_seconds = |text: &String| text.parse().is_ok_and(|it: u32| (1..=86_400).contains(&it));
    let words = Vec::from_iter(args.words.iter().map(String::as_str));
    match words[..] {
        ["sbd"] => Some("`sbd` needs a shared disk; without one, use `add-fence watchdog`"),
        ["watchdog", _, ..] => Some("`watchdog` takes no arguments; name a device with --watchdog"),
        ["watchdog"] if args.name.is_some() => Some("`watchdog` has no resource to name"),
        ["sbd" | "watchdog", ..] => (!args.nodes.is_empty() || args.timeout.is_some())
            .then_some("`watchdog` and `sbd` apply to all nodes; omit --node and --timeout"),
        _ if args.watchdog.is_some() => {
            Some("--watchdog can only be used with `watchdog` or `sbd`")
        }
        _ => (!args.timeout.iter().all(is_seconds))
            .then_some("invalid --timeout: expected seconds from 1 to 86400"),
    }
}

fn sbd_request(args: &Args) -> sbd::Request {
    let (watchdog, name) = (args.watchdog.clone(), args.name.clone());
    sbd::Request {
        disks: sbd::Disks::Set(args.rest().to_vec()),
        watchdog,
        name,
        ..Default::default()
    }
}

fn test_device(args: &Args) -> Result<fence::Tested, Error> {
    let timeout_s = args.timeout.as_deref().and_then(|it| it.parse().ok());
    fence::prepare(
        args.first(),
        args.rest(),
        &args.nodes,
        args.name.as_deref(),
        timeout_s,
        &print_line,
    )
}

fn add_fence(args: &Args) -> Result<(), Error> {
    match args.words.first().map(String::as_str) {
        None => print!("{}", fence::propose()),
        Some("watchdog" | "sbd") => {
            sbd::change(&sbd_request(args), args.force.into(), &print_line)?
        }
        Some(_) => test_device(args)?.add(args.force.into(), &print_line)?,
    }
    Ok(())
}

fn plan_leave(args: &Args) -> Result<Plan, Error> {
    if units::is_active(remote::UNIT) {
        let steps =
            ["stop the resources here, and the remote daemon", "remove the Pacemaker Remote key"];
        return Ok(Plan::of_steps("leave as a remote node", steps));
    }
    if machine::is_unfinished()? {
        return Ok(Plan::of_steps("leave", ["roll back an interrupted `quorate cluster` command"]));
    }
    remove::plan_leave(args.force)
}

fn leave(args: &Args) -> Result<(), Error> {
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
    let name = machine::node_name();
    remove::leave(args.force)?;
    println!("{name} is no node any more");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options() {
        let parse = |line: &str| {
            let words = Vec::from_iter(line.split_whitespace().map(without_flag_value));
            cli::parse(command(), &words).map(|parsed| read_args(&parsed)).map_err(drop)
        };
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
        for bad in ["create x y", "create x --link", "--what"] {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn each_command_that_changes_a_running_cluster_has_a_plan() {
        let command = command();
        let shown = command.get_subcommands().filter(|it| !it.is_hide_set()).map(Command::get_name);
        assert_eq!(Vec::from_iter(shown.filter(|it| planner(it).is_none())), ["create", "code"]);
    }

    #[test]
    fn problems_abort_and_warnings_need_confirmation() {
        let warning = Problem::warning(Kind::Clock, "late", "run chrony");
        let problem = Problem::error(Kind::HostInUse, "taken", "leave");
        assert!(review_findings(&[], false).is_ok());
        assert!(review_findings(&[Problem::note(Kind::Firewall, "closed")], false).is_ok());
        assert!(review_findings(std::slice::from_ref(&warning), true).is_ok());
        assert!(
            review_findings(&[warning, problem], true)
                .unwrap_err()
                .to_string()
                .contains("nothing was changed: taken")
        );
    }
}

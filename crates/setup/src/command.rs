//! `quorate cluster`: options, questions and what is printed.

use std::io::{IsTerminal as _, Write as _};
use std::ops::RangeInclusive;

use base::options::{self, Arg, Opt, UsageError, flag, value};
use doctor::finding::{self, Finding, Level};

use crate::code::{self, JoinCode};
use crate::message::Role;
use crate::{
    create, fence, imported, join, machine, member, porter, remote, remove, rename, units,
};

const USAGE: &str = "\
Usage: quorate cluster COMMAND

  create NAME            make a cluster of this machine, and print a code for the next one
  create --from DIR      the same with what `quorate import` wrote into that folder
  join ADDRESS [CODE]    join the cluster of that machine, with the code that it printed
  code                   print a new code; each lets one machine in, within ten minutes
  leave                  take this machine out of its cluster
  remove NODE            take another one out, also one that does not run any more
  rename NAME            give the cluster another name
  add-fence              say which fence devices fit this machine
  add-fence AGENT [NAME=VALUE]...
                         try a fence device, and give it to the cluster if it works; a VALUE of -
                         is asked for

  -l, --link ADDRESS     with create and join: an address or interface of this machine for the
                         cluster's packets; several are several links (default: one in each network)
      --from DIR         with create: a folder with corosync.conf and cluster.crm
      --remote           with join: as a remote node, which runs resources and has no vote
  -n, --node NODE[=NAME] with add-fence: a node that the device can switch off, and what the device
                         calls it; once for each node
      --name ID          with add-fence: the name of the device in the configuration
  -y, --yes              ask nothing: go on in spite of warnings
  -f, --force            with leave: also when no other node can be told; with remove: the node is off,
                         though the cluster could not make sure
  -q, --quiet            with code: only the address of this machine and the code
  -h, --help             this text

Machines join over TLS at TCP port 5405; no ssh is needed. docs/first-cluster.md begins with bare
machines and ends with a floating address.

Exit status: 0 done, 1 not done (then nothing was changed, or the text says what), 64 wrong command
line, 77 not allowed.
";

const OK: i32 = 0;
const FAILED: i32 = 1;
const USAGE_ERROR: i32 = 64;
const NOT_ALLOWED: i32 = 77;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Wish {
    command: String,
    words: Vec<String>,
    links: Vec<String>,
    yes: bool,
    force: bool,
    quiet: bool,
    nodes: Vec<String>,
    name: Option<String>,
    remote: bool,
    from: Option<String>,
    help: bool,
}

/// The help text describes these, so the rows have no help of their own.
const OPTIONS: &[Opt] = &[
    value("link", 'l', "ADDRESS", "", ""),
    value("from", ' ', "DIR", "", ""),
    flag("remote", ' ', "", ""),
    value("node", 'n', "NODE", "", ""),
    value("name", ' ', "ID", "", ""),
    flag("yes", 'y', "", ""),
    flag("force", 'f', "", ""),
    flag("quiet", 'q', "", ""),
    flag("help", 'h', "", ""),
];

/// Released versions accept `--yes=ANYTHING` and ignore the value.
fn without_flag_value(word: &str) -> &str {
    let is_flag = |long| OPTIONS.iter().any(|row| row.long == long && row.arg == Arg::No);
    match word.split_once('=') {
        Some((name, _)) if name.strip_prefix("--").is_some_and(is_flag) => name,
        _ => word,
    }
}

fn parse(argv: &[String]) -> Result<Wish, UsageError> {
    let words: Vec<&str> = argv.iter().map(|word| without_flag_value(word)).collect();
    let parsed = options::parse(OPTIONS, &words)?;
    if parsed.rest.iter().any(|word| word == "-") && !words.contains(&"--") {
        return Err(UsageError::Unknown("-".into()));
    }
    let mut operands = parsed.rest.iter().skip_while(|word| word.is_empty()).cloned();
    Ok(Wish {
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
        help: parsed.has("help"),
    })
}

pub(crate) fn run(args: &[String]) -> i32 {
    let wish = match parse(args.get(1..).unwrap_or_default()) {
        Ok(wish) => wish,
        Err(error) => return wrong(&format!("{error}; see --help")),
    };
    if wish.help {
        print!("{USAGE}");
        return OK;
    }
    if wish.command.is_empty() {
        print!("{USAGE}");
        return USAGE_ERROR;
    }
    let Some((_, counts)) = COMMANDS.iter().find(|(name, _)| *name == wish.command) else {
        return wrong(&format!("no command `{}`; --help lists them", wish.command));
    };
    if !counts.contains(&wish.words.len()) {
        return wrong(&format!("`{}` takes other words; see --help", wish.command));
    }
    if wish.from.is_some() && wish.command != "create" {
        return wrong("`--from` goes with `create`");
    }
    if wish.command == "create" && wish.from.is_none() && wish.words.is_empty() {
        return wrong("`create` takes a name, or --from with a folder of `quorate import`");
    }
    if wish.remote && wish.command != "join" {
        return wrong("`--remote` goes with `join`");
    }
    if !rustix::process::geteuid().is_root() {
        eprintln!("quorate cluster: only root can do this");
        return NOT_ALLOWED;
    }
    match perform(&wish) {
        Ok(()) => OK,
        Err(why) => {
            eprintln!("quorate cluster: {}", base::text::shown_lines(&why));
            FAILED
        }
    }
}

/// Commands, and how many words each takes. (A code may be written in groups.)
const COMMANDS: [(&str, RangeInclusive<usize>); 9] = [
    ("add-fence", 0..=99),
    ("create", 0..=1),
    ("join", 1..=9),
    ("code", 0..=0),
    ("leave", 0..=0),
    ("remove", 1..=1),
    ("rename", 1..=1),
    ("member", 0..=0),
    ("door", 0..=0),
];

fn perform(wish: &Wish) -> Result<(), String> {
    let first = wish.words.first().map_or("", String::as_str);
    match wish.command.as_str() {
        "create" => match &wish.from {
            Some(folder) => make_imported(first, folder, wish),
            None => make(first, wish),
        },
        "join" => enter(first, wish.words.get(1..).unwrap_or_default(), wish),
        "code" => {
            let code = create::new_code()?;
            if wish.quiet {
                println!("{} {code}", create::own_address());
            } else {
                invite(&code);
            }
            Ok(())
        }
        "leave" => leave(wish),
        "remove" => {
            let name = remove::take_out(first, wish.force)?;
            println!("{name} is no node of this cluster any more");
            Ok(())
        }
        "rename" => {
            rename::rename(first)?;
            println!("the cluster is called {first} from its next start on");
            Ok(())
        }
        "add-fence" => add_fence(wish),
        "member" => member::run(),
        _ => porter::run(),
    }
}

fn wrong(why: &str) -> i32 {
    eprintln!("quorate cluster: {}", base::text::shown(why));
    USAGE_ERROR
}

/// Shows what was found. `Err`: it is too bad, or nobody wants to go on.
fn consider(troubles: &[Finding], yes: bool) -> Result<(), String> {
    let worst = troubles.iter().map(|finding| finding.level).max();
    if worst > Some(Level::Good) {
        print!("{}", finding::text(troubles, false));
    }
    match worst {
        Some(Level::Problem) => Err(create::refusal(troubles)),
        Some(Level::Warning) if !yes => confirm("Go on in spite of the warnings"),
        _ => Ok(()),
    }
}

fn confirm(question: &str) -> Result<(), String> {
    if !std::io::stdin().is_terminal() {
        return Err("nothing was changed; --yes goes on without a question".into());
    }
    match ask(&format!("{question} (y/n)? ")).to_ascii_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err("nothing was changed".into()),
    }
}

/// Asks for a join code, which may come in two lines when it was copied out of a narrow window.
fn ask_code() -> String {
    let mut code = ask("Code: ");
    while code::is_cut(&code) {
        let rest = ask("Rest of the code: ");
        if rest.is_empty() {
            break;
        }
        code.push_str(&rest);
    }
    code
}

fn ask(prompt: &str) -> String {
    print!("{prompt}");
    // A prompt that cannot be shown is no reason not to listen.
    let _ = std::io::stdout().flush();
    let mut answer = String::new();
    let _ = std::io::stdin().read_line(&mut answer);
    answer.trim().to_owned()
}

fn draft(cluster: &str, wish: &Wish) -> Result<create::Draft, String> {
    let wish = create::Wish {
        cluster: cluster.to_owned(),
        links: wish.links.clone(),
        ..create::Wish::default()
    };
    create::draft(&wish).map_err(|error| error.to_string())
}

/// Makes this machine free again if an earlier `create` or `join` was killed.
fn clear_unfinished() -> Result<(), String> {
    if machine::clear_unfinished()? {
        println!("an earlier `quorate cluster` command was interrupted; its changes are removed");
    }
    Ok(())
}

fn make(name: &str, wish: &Wish) -> Result<(), String> {
    clear_unfinished()?;
    let draft = draft(name, wish)?;
    consider(&create::troubles(&draft.conf)?, wish.yes)?;
    for (link, (ip, interface)) in draft.links.iter().enumerate() {
        println!("link {link}: {ip} ({interface})");
    }
    create::create(&draft)?;
    println!("the cluster {name} runs, with this machine as its first node\n");
    invite(&create::new_code()?);
    Ok(())
}

/// The cluster that `quorate import` wrote into a folder.
fn make_imported(name: &str, folder: &str, wish: &Wish) -> Result<(), String> {
    clear_unfinished()?;
    let links = wish.links.clone();
    let wanted = create::Wish { cluster: name.to_owned(), links, ..create::Wish::default() };
    let imported = imported::imported(std::path::Path::new(folder), &wanted)?;
    let mut troubles = create::troubles(&imported.draft.conf)?;
    troubles.extend(old_systems());
    consider(&troubles, wish.yes)?;
    for (link, (ip, interface)) in imported.draft.links.iter().enumerate() {
        println!("link {link}: {ip} ({interface})");
    }
    create::create(&imported.draft)?;
    let later = imported.load()?;
    println!("the cluster runs with its resources, and this machine is its first node\n");
    if !imported.others.is_empty() {
        println!("{} can join now.", imported.others.join(" and "));
    }
    invite(&create::new_code()?);
    if let Some(file) = later {
        println!(
            "When all have joined, for their settings:\n\n    crm configure load update {}\n",
            file.display()
        );
    }
    Ok(())
}

/// Systems that would fight with the cluster for the same addresses.
fn old_systems() -> Vec<Finding> {
    let running = ["heartbeat", "rgmanager", "cman", "keepalived"]
        .into_iter()
        .filter(|unit| units::is_active(unit));
    let say = |unit: &str| {
        let what = format!("{unit} runs here, and its services would run twice");
        Finding::warning("services", what, format!("on all nodes: systemctl disable --now {unit}"))
    };
    running.map(say).collect()
}

fn invite(code: &str) {
    println!("On the next machine, within ten minutes:\n");
    println!("    quorate cluster join {} {code}\n", create::own_address());
}

fn enter(host: &str, code: &[String], wish: &Wish) -> Result<(), String> {
    let code = if code.is_empty() { ask_code() } else { code.concat() };
    let code: JoinCode = code.parse().map_err(|error| format!("{error}"))?;
    clear_unfinished()?;
    // What the clock and names of this machine are worth does not depend on the cluster's file.
    let draft = draft("any", wish)?;
    consider(&create::troubles(&draft.conf)?, wish.yes)?;
    let (role, what, option) = match wish.remote {
        true => (Role::Remote, "a remote node", "--remote "),
        false => (Role::Node, "a node", ""),
    };
    let next = join::join(host, &code, role, &wish.links, &|text| println!("{text}"))?;
    println!("{} is {what} of the cluster\n", machine::name());
    println!(
        "One more machine? Within ten minutes:\n\n    quorate cluster join {option}{host} {next}\n"
    );
    Ok(())
}

fn add_fence(wish: &Wish) -> Result<(), String> {
    let Some((agent, words)) = wish.words.split_first() else {
        print!("{}", fence::propose());
        return Ok(());
    };
    let tell = |what: &str| println!("{what}");
    let added = fence::add(agent, words, &wish.nodes, wish.name.as_deref(), &tell)?;
    println!("the cluster has the device {}", added.id);
    if added.without.is_empty() {
        println!(
            "every node has a device. `stonith_admin --reboot NODE` shows that it works (it does)"
        );
    } else {
        println!("still without one: {}", added.without.join(", "));
    }
    if let Some(line) = added.delay {
        println!(
            "two nodes that lose sight of each other both shoot; one survives with\n    {line}"
        );
    }
    Ok(())
}

fn leave(wish: &Wish) -> Result<(), String> {
    if !wish.yes {
        confirm("This machine's resources move away, and it forgets the cluster. Go on")?;
    }
    if units::is_active(remote::UNIT) {
        remote::stop()?;
        machine::forget_remote_key()?;
        let name = machine::name();
        println!("{name} runs no resources any more. On a node of the cluster, to forget it:\n");
        println!("    crm resource stop {name} && crm configure delete {name}\n");
        return Ok(());
    }
    if machine::clear_unfinished()? {
        println!("a `quorate cluster` command was interrupted here; its changes are removed");
        return Ok(());
    }
    println!("stopping; that takes half a minute when no other node answers");
    remove::leave(wish.force)?;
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
        let expected = Wish {
            command: "create".into(),
            words: vec!["web".into()],
            links: vec!["10.0.0.1".into(), "eth1".into()],
            yes: true,
            ..Wish::default()
        };
        assert_eq!(parse("create web -l 10.0.0.1 --link=eth1 -y"), Ok(expected));
        assert_eq!(parse("remove --yes -- -x").unwrap().words, ["-x"]);
        assert!(parse("leave --yes=1").unwrap().yes);
        for bad in ["create -", "create x --link", "--what"] {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn problems_end_it_and_warnings_want_a_word() {
        let warning = Finding::warning("clock", "late", "run chrony");
        let problem = Finding::problem("cluster", "taken", "leave");
        assert!(consider(&[], false).is_ok());
        assert!(consider(&[Finding::note("firewall", "closed")], false).is_ok());
        assert!(consider(std::slice::from_ref(&warning), true).is_ok());
        assert!(
            consider(&[warning, problem], true).unwrap_err().contains("nothing was changed: taken")
        );
    }
}

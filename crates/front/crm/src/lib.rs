//! The crm shell (`crm status`, `crm configure …`).
//!
//! [`words`] splits a line and [`levels`] finds the command. A *level* is a group of commands, such
//! as `configure`. [`shell`] holds the current level, the CIB in use (live, shadow or file) and the
//! pending changes. The crate `crm-language` parses and shows the configuration, and `admin`
//! communicates with the cluster.
//!
//! Source: `spec/crmsh.md`.

mod assist;
mod builtin;
mod captured;
mod cib_level;
mod cibstatus;
mod cluster;
mod commands;
mod compare;
mod complete;
mod conf_file;
mod configure;
mod console;
mod corosync_level;
mod edit;
mod editor;
pub mod examples;
mod failcount;
mod graph;
mod help;
mod history;
mod input;
mod interactive;
pub mod levels;
mod link_level;
mod live;
mod maintenance;
mod modify;
mod node;
mod node_attributes;
mod nodes;
mod option_tables;
mod options;
mod outcome;
mod overrides;
mod preferences;
mod ra;
mod ra_commands;
mod report;
mod resource;
mod rsctest;
mod run_agent;
mod sbd_level;
mod script;
mod services;
mod shell;
mod simulate;
mod site;
mod status;
mod template;
mod topics;
mod trace;

use std::collections::VecDeque;
use std::io::IsTerminal;

use admin::source::CibLocation;
use base::Applet;
use crm_language::{InstalledAgents, text, words};

use options::Options;
use outcome::Outcome;
use shell::Shell;

/// The commands this crate contributes to the `quorate` executable.
pub fn applets() -> Vec<Applet> {
    vec![Applet {
        name: "crm",
        dir: "sbin",
        run: |args| run(&CibLocation::from_environment(), args),
    }]
}

/// The local node's name, or the host name if the cluster is not running.
pub(crate) fn local_node() -> String {
    if let Ok(name) = admin::nodes::local_name() {
        return name;
    }
    base::paths::host_name()
}

/// The terminal width from `COLUMNS`; 80 by default.
pub(crate) fn terminal_width() -> usize {
    std::env::var("COLUMNS").ok().and_then(|text| text.parse().ok()).unwrap_or(80)
}

/// Reports invalid arguments and prints the command's usage.
pub(crate) fn usage(level: &str, name: &str) -> Outcome {
    console::error(&format!("{level}.{name}: wrong number or kind of arguments"));
    print_usage(level, name);
    Outcome::Failed
}

pub(crate) fn print_usage(level: &str, name: &str) {
    let command = levels::level(level)
        .and_then(|level| level.commands.iter().find(|command| command.name == name));
    if let Some(command) = command {
        console::info(&format!("usage: {} {}", command.name, command.usage));
    }
}

/// With `-w`, waits after a successful change until the cluster is idle.
pub(crate) fn wait_if_requested(shell: &Shell, outcome: Outcome) -> Outcome {
    if outcome == Outcome::Done && shell.options.wait && live::is_live(&shell.location) {
        return Outcome::of(resource::wait(&shell.location));
    }
    outcome
}

/// Scripts choose their commands by the first or the last version in this line, so it has only one.
pub(crate) const VERSION: &str = "crm 4.4.1 (Quorate)\n";

/// The command-line options and their descriptions.
pub const OPTIONS: &[(&str, &str)] = &[
    ("-f, --file=FILE", "read commands from FILE (- is standard input)"),
    ("-c, --cib=CIB", "work on this shadow CIB"),
    ("-F, --force", "skip confirmations and treat semantic errors as warnings"),
    ("-w, --wait", "after a change, wait until the cluster is idle"),
    ("-n, --no", "answer every question with no"),
    ("-H, --history=REPORT", "use this report as the source for the history level"),
    ("--scriptdir=DIRS", "look for scripts here first (separate directories with `;`)"),
    ("-o, --opt=NAME=VALUE", "set a preference for this run, such as core.check_mode=relaxed"),
    ("-d, --debug", "print `DEBUG: CIB commit successful` after each commit"),
    ("-D, --display=TYPE", "output style, such as plain or color (ignored)"),
    ("--plan", "preview the change and its effects without applying it (must be first)"),
    ("--version", "print the compatible version of crmsh; see also `quorate --version`"),
];

/// The spellings of each option that takes a value, and a description of the value.
const WITH_VALUE: &[(&[&str], &str)] = &[
    (&["-f", "--file"], "a file name, or - for standard input"),
    (&["-c", "--cib"], "the name of a shadow CIB"),
    (&["-H", "--history"], "the name of a report"),
    (&["--scriptdir"], "a list of directories"),
    (&["-D", "--display"], "an output style"),
    (&["-X", "--profile"], "a file name"),
    (&["-o", "--opt"], "OPTION=VALUE"),
];

/// The long options without a value that may be abbreviated.
const FLAGS: [&str; 6] = ["--force", "--wait", "--no", "--debug", "--help", "--version"];

/// Expands an abbreviated option. crmsh accepts `--ci=test`; ignoring it as
/// unknown would select the live CIB.
fn in_full(name: &str) -> &str {
    let mut all = WITH_VALUE.iter().flat_map(|(names, _)| names.iter().copied()).chain(FLAGS);
    let is_abbreviated = name.starts_with("--") && name.len() > 2;
    // `--d`, `--f`, `--h` and `--p` begin several options.
    let is_ambiguous = matches!(name, "--d" | "--f" | "--h" | "--p");
    all.find(|long| is_abbreviated && !is_ambiguous && long.starts_with(name)).unwrap_or(name)
}

fn usage_text() -> String {
    let rows = OPTIONS.iter().map(|(option, what)| {
        let indent = if option.starts_with("--") { "    " } else { "" };
        format!("  {:<20} {what}\n", format!("{indent}{option}"))
    });
    format!(
        "Usage: crm [-h|--help] [OPTIONS] [SUBCOMMAND ARGS...]\n\n{}\n\
         Without a subcommand the shell is interactive; `help` there lists the commands.\n",
        rows.collect::<String>()
    )
}

/// Whether `--plan` is still among the arguments, other than as the value in `set NAME VALUE`. The
/// executable removes it if it comes first. Anywhere else, the command would make a real change.
fn has_late_plan(args: &[String]) -> bool {
    let is_value = |at: usize| at >= 2 && args[at - 2] == "set";
    args.iter().enumerate().any(|(at, arg)| arg == "--plan" && !is_value(at))
}

/// Runs the `crm` command line, starting on the given CIB. Returns the exit status.
pub fn run(location: &CibLocation, args: &[String]) -> i32 {
    let is_dry_run = admin::plan::is_dry_run(location);
    if !is_dry_run && has_late_plan(args) {
        console::error(
            "nothing was done: --plan must be the first option, as in `crm --plan -F resource \
             stop web`",
        );
        return 2;
    }
    console::set_quiet(is_dry_run);
    let mut location = location.clone();
    // Only the first `-c` counts. `--plan` ignores `-c`, to stay on its temporary copy of the CIB.
    let mut is_cib_chosen = is_dry_run;
    admin::log::start(0);
    preferences::read_rc_file();
    let mut options = Options::default();
    let mut file: Option<String> = None;
    let mut report: Option<String> = None;
    let mut script_dirs: Option<String> = None;
    let mut rest = VecDeque::from_iter(args[1..].iter().cloned());
    let mut words: Vec<String> = Vec::new();
    while let Some(arg) = rest.pop_front() {
        let (name, value) = match (arg.split_once('='), arg.split_at_checked(2)) {
            (Some((name, value)), _) if name.starts_with("--") => (name, Some(value.to_owned())),
            (_, Some((_, ""))) => (arg.as_str(), None),
            (_, Some((name @ ("-F" | "-w" | "-n" | "-d" | "-R"), more))) => {
                rest.push_front(format!("-{more}"));
                (name, None)
            }
            (_, Some((name, value))) if WITH_VALUE.iter().any(|it| it.0.contains(&name)) => {
                (name, Some(value.to_owned()))
            }
            _ => (arg.as_str(), None),
        };
        let name = in_full(name);
        let mut given = None;
        if let Some((_, what)) = WITH_VALUE.iter().find(|(names, _)| names.contains(&name)) {
            // An unset shell variable must not turn the next option into the value, or select the
            // live CIB.
            let is_value = |word: &String| word == "-" || !word.starts_with('-');
            given = value.or_else(|| rest.pop_front().filter(is_value));
            if given.as_ref().is_none_or(|value| value.trim().is_empty()) {
                console::error(&format!("{name} requires {what}; nothing was done"));
                return 2;
            }
        }
        match name {
            "-h" | "--help" => {
                console::out(&usage_text());
                return 0;
            }
            "--version" => {
                console::out(VERSION);
                return 0;
            }
            "-f" | "--file" => file = given,
            "-c" | "--cib" if is_cib_chosen => {}
            "-c" | "--cib" => {
                location.shadow = given;
                is_cib_chosen = true;
            }
            "-F" | "--force" => options.force = true,
            "-w" | "--wait" => options.wait = true,
            "-n" | "--no" => options.assume_no = true,
            "-R" | "--regression-tests" => {}
            "-d" | "--debug" | "-o" | "--opt" => {
                let pair = given.as_deref().unwrap_or("core.debug=yes");
                let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
                if let Err(why) = preferences::set_for_now(name, value) {
                    console::warning(&format!("ignoring -o {pair}: {why}"));
                }
            }
            "-H" | "--history" => report = given,
            "--scriptdir" => script_dirs = given,
            "-D" | "--display" | "-X" | "--profile" => {}
            "--compgen" => return compgen(&location, rest.make_contiguous()),
            "--plan" => {}
            // crmsh 4 accepts unknown long options, too.
            _ if arg.starts_with("--") => console::warning(&format!(
                "ignoring the unknown option {name}; `crm --help` lists the options"
            )),
            _ => {
                words.push(arg.clone());
                words.extend(rest.drain(..));
            }
        }
    }
    console::set_assume_no(options.assume_no);
    options.wait |= preferences::is_on("core.wait");
    options.force |= preferences::is_on("core.force");
    let words = without_quotes(words);
    let on_terminal = std::io::stdin().is_terminal();
    let interactive = words.is_empty() && file.is_none() && on_terminal;
    let mut shell = Shell::new(&location, options, interactive);
    shell.scripts = script_dirs.as_deref().map(script::parse_search_path).unwrap_or_default();
    if let Some(Err(why)) = report.map(|report| shell.history.set_source(&report)) {
        console::error(&why);
        return 1;
    }
    let ok = if !words.is_empty() {
        let outcome = shell.words(&words);
        if outcome == Outcome::UsageError {
            return 2;
        }
        // If the arguments only name a level, read commands for that level from stdin.
        let entered_level = outcome == Outcome::Done && !shell.level().name.is_empty();
        let shows_incident = entered_level && shell.level().name == levels::HISTORY_NAME;
        if entered_level && on_terminal {
            let shown = !shows_incident || shell.history.incident(&shell.location) == Outcome::Done;
            // Do not open a prompt if the output is redirected.
            if shows_incident && !std::io::stdout().is_terminal() {
                return i32::from(!shown);
            }
            shell.interactive = true;
            interactive::run(&mut shell)
        } else if entered_level {
            let mut lines = input::lines(std::io::stdin().lock()).peekable();
            if shows_incident && lines.peek().is_none() {
                shell.history.incident(&shell.location) == Outcome::Done
            } else {
                shell.script(lines)
            }
        } else {
            outcome != Outcome::Failed && shell.leave() != Outcome::Failed
        }
    } else if interactive {
        interactive::run(&mut shell)
    } else {
        match file.as_deref() {
            None | Some("-") => shell.script(input::lines(std::io::stdin().lock())),
            Some(path) => match std::fs::File::open(path).and_then(xml::read) {
                Ok(text) => shell.script(text::lines(&text).map(|line| Ok(line.to_owned()))),
                Err(error) => {
                    console::error(&format!("cannot read {path}: {error}"));
                    console::out(&usage_text());
                    return 2;
                }
            },
        }
    };
    i32::from(!ok)
}

/// crmsh splits its arguments again, so tools pass it quotes that no shell has removed.
fn without_quotes(words: Vec<String>) -> Vec<String> {
    if let [line] = &words[..] {
        return words::split(line).ok().filter(|it| !it.is_empty()).unwrap_or(words);
    }
    let level = match words.first().and_then(|word| levels::find(&levels::ROOT, word)) {
        Some(levels::Found::Level(level)) => level.name,
        _ => "",
    };
    if !matches!(level, "configure" | "node" | "resource") {
        return words;
    }
    let mut words = words::join_quoted(&words);
    // Any other quotes belong to the value of an attribute.
    let is_quoted = |word: &str| word.starts_with(['"', '\'']) && !word.contains([' ', '\t', '=']);
    words.iter_mut().filter(|it| level == "configure" || is_quoted(it)).for_each(words::unquote);
    words
}

/// `--compgen POINT LINE`: prints candidates for bash completion, one per line. POINT is the
/// cursor's offset in LINE.
fn compgen(location: &CibLocation, args: &[String]) -> i32 {
    let Some(line) = args.get(1) else { return 1 };
    let point = args[0].parse().unwrap_or(line.len()).min(line.len());
    let Some(line) = line.get(..point) else { return 1 };
    let line = line.strip_prefix("crm").map_or(line, str::trim_start);
    let first = line.split_whitespace().next().unwrap_or("");
    let level = match levels::find(&levels::ROOT, first) {
        Some(levels::Found::Level(level)) => level,
        _ => &levels::ROOT,
    };
    let agents = InstalledAgents::system();
    let cib = live::read(location).ok().filter(|_| !matches!(level.name, "" | "ra"));
    let names = complete::Names::of(&agents, cib);
    let agent_info = |agent: &str| complete::AgentInfo::of(agent, &agents);
    for candidate in complete::candidates(&levels::ROOT, line, &names, &agent_info) {
        console::out(&format!("{}\n", candidate.word));
    }
    0
}

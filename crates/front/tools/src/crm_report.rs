//! `crm_report`: collects logs, configuration and state into an archive for troubleshooting.
//!
//! Each node's data goes to `DEST/NODE/` ([`collect`], [`logs`]), with secrets removed by [`mask`].
//! Data from other nodes is collected by running this tool there over `ssh` ([`peers`]). Source:
//! `spec/cli-pacemaker.md` §10.4.

mod analysis;
mod collect;
mod cts;
mod mask;
mod peers;

use std::fs;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use admin::history::{archive, logs, times};
use base::CrmExit;
use base::options::{Arg, Opt, Outcome, Parsed, Table, VERSION, flag, hidden_alias, value};
use jiff::tz::TimeZone;

use crate::output::{print_best_effort, print_error};

#[rustfmt::skip]
pub(crate) const TABLE: Table = Table {
    tool: "crm_report",
    summary: "Create archive of everything needed when reporting cluster problems",
    usage: "-f TIME [options] [DEST]",
    groups: &[],
    options: &[
        value("from", 'f', "TIME", "", "Time prior to problems beginning, as \"YYYY-M-D H:M:S\" (required)"),
        value("to", 't', "TIME", "", "Time at which all problems were resolved (default: now)"),
        value("nodes", 'n', "NODES", "", "Node names of this cluster (-n \"a b\" or -n a -n b)"),
        flag("no-search", 'M', "", "Do not search for cluster logs"),
        value("logfile", 'l', "FILE", "", "Additional log file to collect (may be specified multiple times)"),
        value("mask", 'p', "PATT", "", "Regular expression for additional variables to mask (always: passw.*)"),
        value("log-pattern", 'L', "PATT", "", "Regular expression to look for in logs (always: CRIT: ERROR:)"),
        flag("single-node", 'S', "", "Don't collect data from other nodes"),
        value("cluster", 'c', "TYPE", "", "Cluster type (only corosync is supported)"),
        flag("corosync", 'C', "", "The cluster type is corosync"),
        flag("as-directory", 'd', "", "Leave result as a directory tree instead of archiving"),
        flag("quick", ' ', "", "Collect only logs, configuration and scheduler inputs; run no programs"),
        flag("sos-mode", ' ', "", "Use defaults suitable for sosreport: this node, no log search"),
        value("user", 'u', "USER", "", "User name for ssh to other nodes (default: root)"),
        value("rsh", 'e', "COMMAND", "", "Command to use to run commands on other nodes (default: ssh -T)"),
        value("ssh-options", 'X', "OPTIONS", "", "Additional options for the remote shell"),
        value("cts", 'T', "TEST", "", "CTS test to extract (a number, or FIRST-LAST), instead of -f"),
        value("cts-log", ' ', "FILE", "", "CTS log file, used to find when the tests ran"),
        value("max-depth", 'D', "DEPTH", "", "Ignored (accepted for compatibility)"),
        flag("features", ' ', "", "Display software features"),
        flag("version", 'v', "", "Display software version"),
        value("dest", ' ', "DEST", "", "Destination directory or file name"),
        hidden_alias("cluster-log", ' ', "logfile", Arg::Required("")),
        COLLECT,
    ],
    formats: &[],
    notes: "Collects data from all nodes (from -n, the CIB or corosync.conf) by running\n\
            crm_report on each, using the remote shell (-e) and user (-u). Unreachable nodes\n\
            are listed and skipped. Secrets are masked in every file before it leaves its\n\
            node. Examples:\n\
            crm_report -f \"2011-12-14 13:05:00\" unexplained-apache-failure\n\
            crm_report -f 13:05:00 -t 13:12:00 brief-outage",
};

/// Internal option: collect this host's data under the name `NODE` and write the archive to stdout.
const COLLECT: Opt = Opt {
    long: "collect",
    short: None,
    arg: Arg::Required("NODE"),
    group: "hidden",
    help: "",
    alias_of: None,
};

/// A template for describing the problem.
const DESCRIPTION: &str = "\
Please describe your issue in this file. Two questions help most:

1. What did you expect, and what happened instead?
2. When? What was changed shortly before?
";

/// The time range and destination of a report.
struct Plan {
    /// Seconds since 1970, like `to`.
    from: i64,
    to: i64,
    /// The directory in which the report is assembled.
    dest: PathBuf,
    /// The name of the archive's top-level directory.
    top: String,
}

pub fn main(args: &[String]) -> i32 {
    let parsed = match TABLE.parse(args) {
        Outcome::Run(parsed) => parsed,
        Outcome::Print(text) if args.iter().any(|arg| arg == "-v" || arg == "--version") => {
            drop(text);
            print_best_effort(&format!("crm_report {VERSION}\n"));
            return CrmExit::Ok.code();
        }
        Outcome::Print(text) => {
            print_best_effort(&text);
            return CrmExit::Ok.code();
        }
        Outcome::Invalid(message) => return fail(CrmExit::Usage, &message),
    };
    if args.len() < 2 {
        print_best_effort(&TABLE.help(true, None));
        return CrmExit::Ok.code();
    }
    let done = if parsed.has("features") {
        print_best_effort(&format!("{VERSION}: {}\n", pacemaker_client::FEATURES));
        Ok(())
    } else if let Some(node) = parsed.value("collect") {
        collect_to_stdout(&parsed, node)
    } else {
        work(&parsed)
    };
    match done {
        Ok(()) => CrmExit::Ok.code(),
        Err((exit, message)) => fail(exit, &format!("crm_report: {message}")),
    }
}

fn fail(exit: CrmExit, message: &str) -> i32 {
    print_error(message);
    exit.code()
}

/// The exit status and the error message.
type Failure = (CrmExit, String);

/// The report's start and end, in seconds since 1970.
fn range(parsed: &Parsed, now: i64) -> Result<(i64, i64), Failure> {
    let zone = TimeZone::system();
    let usage = |message: String| (CrmExit::Usage, message);
    let time = |text: &str| {
        times::parse_argument(text, now, &zone)
            .ok_or_else(|| usage(format!("\"{text}\" is not a valid time; use \"YYYY-M-D H:M:S\"")))
    };
    if parsed.has("cts") {
        let log = parsed
            .value("cts-log")
            .ok_or_else(|| usage("no CTS log given; specify it with --cts-log".to_owned()))?;
        let text = logs::read(Path::new(log)).map_err(|error| {
            (CrmExit::Noinput, format!("cannot read the CTS log {log}: {error}"))
        })?;
        let tests = cts::numbers(parsed.values("cts")).map_err(usage)?;
        return cts::range(&text, &tests, now, &zone).ok_or_else(|| {
            (
                CrmExit::Nosuch,
                format!(
                    "{log} contains none of the tests given with -T; check their numbers and \
                     --cts-log"
                ),
            )
        });
    }
    let from = match parsed.value("from") {
        Some(text) => time(text)?,
        None if parsed.has("sos-mode") => now - 86_400,
        None => {
            let text = "no start time given; use -f TIME, or -T for CTS tests (see --help)";
            return Err((CrmExit::Error, text.into()));
        }
    };
    let to = parsed.value("to").map_or(Ok(now), time)?;
    if to < from {
        return Err(usage("the end time (-t) is before the start time (-f)".into()));
    }
    Ok((from, to))
}

fn plan(parsed: &Parsed) -> Result<Plan, Failure> {
    let usage = |message: String| (CrmExit::Usage, message);
    if let Some(kind) = parsed.value("cluster").filter(|kind| *kind != "corosync") {
        return Err(usage(format!("cluster type {kind} is not supported, only corosync")));
    }
    let now = status::clock::now();
    let (from, to) = range(parsed, now)?;
    let stamp = status::clock::iso_local(now);
    // Keep the date and time, without separators and UTC offset.
    let stamp: String = stamp.chars().take(19).filter(char::is_ascii_alphanumeric).collect();
    let named = parsed.value("dest").or(parsed.rest.first().map(String::as_str));
    let named = named.map_or_else(|| format!("pcmk-{stamp}"), str::to_owned);
    let named = named.trim_end_matches('/');
    let named = named.strip_suffix(".tar.bz2").unwrap_or(named);
    let dest = std::path::absolute(named)
        .map_err(|error| usage(format!("invalid report name \"{named}\": {error}")))?;
    let top = dest.file_name().map(|name| name.to_string_lossy().into_owned());
    let top = top.ok_or_else(|| {
        usage(format!("{named} is not a valid report name; give a path that ends in a file name"))
    })?;
    Ok(Plan { from, to, dest, top })
}

fn io_failure(path: &Path, error: &std::io::Error) -> Failure {
    (
        CrmExit::Cantcreat,
        format!(
            "cannot write {}: {error}; check the directory's permissions and free space",
            path.display()
        ),
    )
}

/// Creates a directory that only its owner can read. An existing one is rejected, because its
/// content would be mixed into the report and then deleted.
fn new_directory(path: &Path) -> Result<(), Failure> {
    let mut builder = fs::DirBuilder::new();
    builder.mode(0o700).create(path).map_err(|error| match error.kind() {
        std::io::ErrorKind::AlreadyExists => already_exists(path),
        _ => io_failure(path, &error),
    })
}

fn already_exists(path: &Path) -> Failure {
    let text = format!("{} already exists, choose another name with --dest", path.display());
    (CrmExit::Error, text)
}

fn collector(parsed: &Parsed, plan: &Plan, node: String) -> Result<collect::Collector, Failure> {
    let usage_failure = |message| (CrmExit::Usage, message);
    Ok(collect::Collector {
        node,
        root: base::paths::root().to_owned(),
        dest: plan.dest.clone(),
        from: plan.from,
        to: plan.to,
        now: status::clock::now(),
        zone: TimeZone::system(),
        masker: mask::Masker::new(parsed.values("mask")).map_err(usage_failure)?,
        problems: collect::problems(parsed.values("log-pattern")).map_err(usage_failure)?,
        extra_logs: parsed.values("logfile").map(PathBuf::from).collect(),
        search: !parsed.has("no-search") && !parsed.has("sos-mode"),
        quick: parsed.has("quick"),
        members: words(parsed, "nodes"),
        notes: Vec::new(),
    })
}

/// All values of an option, split at spaces and commas.
fn words(parsed: &Parsed, option: &str) -> Vec<String> {
    let words = parsed.values(option).flat_map(|names| names.split([' ', ',']));
    words.filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

/// Prints a progress message to stderr, prefixed with the host name.
fn print_progress(text: &str) {
    print_error(&format!("{}:  {text}", collect::host_name()));
}

/// Implements `--collect`: writes this node's archive to stdout.
fn collect_to_stdout(parsed: &Parsed, node: &str) -> Result<(), Failure> {
    if node.contains('/') || node.starts_with('.') {
        return Err((
            CrmExit::Usage,
            format!("{node} is not a valid node name: it contains a slash or starts with a dot"),
        ));
    }
    let (from, to) = range(parsed, status::clock::now())?;
    let folder = tempfile::tempdir().map_err(|error| io_failure(&std::env::temp_dir(), &error))?;
    let dest = folder.path().join("report");
    let plan = Plan { from, to, dest: dest.clone(), top: node.to_owned() };
    let mut collector = collector(parsed, &plan, node.to_owned())?;
    new_directory(&dest)?;
    let sent = collector.run().and_then(|_| {
        archive::pack_to(&dest.join(node), node, std::io::stdout().lock())
            .and_then(|mut out| std::io::Write::flush(&mut out))
    });
    // An earlier error takes precedence over a failed cleanup.
    let removed = folder.close();
    collector.notes.iter().for_each(|note| print_progress(note));
    sent.and(removed).map_err(|error| io_failure(&dest, &error))
}

fn work(parsed: &Parsed) -> Result<(), Failure> {
    let plan = plan(parsed)?;
    let archive = plan.dest.with_file_name(format!("{}.tar.bz2", plan.top));
    let as_directory = parsed.has("as-directory");
    if !as_directory && archive.exists() {
        return Err(already_exists(&archive));
    }
    let host = collect::host_name();
    let mut collector = collector(parsed, &plan, host.clone())?;
    new_directory(&plan.dest)?;
    let (from, to) = (status::clock::iso_local(plan.from), status::clock::iso_local(plan.to));
    print_progress(&format!("Collecting data from {host} ({from} to {to})"));
    let members = collector.run().map_err(|error| io_failure(&plan.dest, &error))?;
    collector.notes.iter().for_each(|note| print_progress(note));
    let mut nodes = vec![host.clone()];
    if !parsed.has("single-node") && !parsed.has("sos-mode") {
        let others: Vec<String> = members.iter().filter(|name| **name != host).cloned().collect();
        nodes.extend(collect_from_peers(parsed, &plan, others));
    }
    let finish = || {
        analysis::write(&plan.dest, &nodes)?;
        fs::write(plan.dest.join("members.txt"), format!("{}\n", members.join(" ")))?;
        fs::write(plan.dest.join("description.txt"), DESCRIPTION)?;
        let missing: Vec<&str> =
            members.iter().filter(|name| !nodes.contains(name)).map(String::as_str).collect();
        let summary = format!(
            "crm_report of {}\nfrom {from}\nto   {to}\nmissing: {}\n",
            nodes.join(" "),
            missing.join(" ")
        );
        fs::write(plan.dest.join("report.out"), summary)
    };
    finish().map_err(|error| io_failure(&plan.dest, &error))?;
    let result = if as_directory {
        &plan.dest
    } else {
        archive::pack(&plan.dest, &plan.top, &archive)
            .map_err(|error| io_failure(&archive, &error))?;
        fs::remove_dir_all(&plan.dest).map_err(|error| io_failure(&plan.dest, &error))?;
        &archive
    };
    print_progress(&format!("Collected results are available in {}", result.display()));
    Ok(())
}

/// Fetches the other nodes' data and returns the nodes that delivered it. Unreachable nodes are
/// skipped, since reports are usually made when something is broken.
fn collect_from_peers(parsed: &Parsed, plan: &Plan, others: Vec<String>) -> Vec<String> {
    let options: Vec<String> = parsed.values("ssh-options").map(str::to_owned).collect();
    let remote = peers::RemoteShell {
        shell: parsed.value("rsh").unwrap_or("ssh -T"),
        options: &options,
        user: parsed.value("user").unwrap_or("root"),
    };
    let mut collected = Vec::new();
    for node in others {
        print_progress(&format!("Collecting data from {node}"));
        let mut words = vec![
            format!("--collect={node}"),
            format!("--from=@{}", plan.from),
            format!("--to=@{}", plan.to),
        ];
        for option in ["nodes", "logfile", "mask", "log-pattern"] {
            words.extend(parsed.values(option).map(|value| format!("--{option}={value}")));
        }
        if parsed.has("no-search") {
            words.push("--no-search".into());
        }
        match peers::fetch(&remote, &node, &words, &plan.dest) {
            Ok(()) => collected.push(node),
            Err(error) => print_progress(&format!(
                "WARN: {node} is not part of this report: {error}; run \"crm_report -S\" on that \
                 node"
            )),
        }
    }
    collected
}

//! Startup code shared by all daemons: options, logging and the working directory.
//!
//! Source: `spec/pacemaker-cluster.md` §20, `spec/cli-pacemaker.md` §5, §10.3.

use base::CrmExit;
use base::options::{self, Opt, Parsed, UsageError, VERSION, flag, value};
use cib::settings::{self, Daemon};
use rustix::fs::Mode;

/// The build name shown after the version.
pub const BUILD: &str = "quorate";

/// Without a provider, Corosync reports quorum even to a node that is alone.
pub(crate) const NO_QUORUM_PROVIDER: &str = "Corosync quorum is not configured: Pacemaker does not \
    start, because this node could fence the majority. Add `provider: corosync_votequorum` to the \
    section `quorum` of corosync.conf, then restart Corosync and Pacemaker";
/// The feature set that `pacemakerd --features` prints. The controllers negotiate the one in use.
pub const FEATURE_SET: &str = "3.16.1";

/// The command line options common to all daemons.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Options {
    /// The number of `-V` options.
    pub verbose: u8,
    /// `-l`: log to this file.
    pub logfile: Option<String>,
    /// Positional arguments.
    pub words: Vec<String>,
}

/// An option or variable and its description, for help pages.
pub type HelpEntry = (&'static str, &'static str);

/// The options that all daemons have.
pub const OPTIONS: [HelpEntry; 4] = [
    ("-?, --help", "This text"),
    ("-$, --version", "Version information"),
    ("-V, --verbose", "Increase debug output"),
    ("-l, --logfile=value", "Send logs to the additional named logfile"),
];

/// Parses a daemon's options. `Err` is the status to exit with immediately.
pub fn parse_options(name: &str, args: &[String]) -> Result<Options, i32> {
    parse_options_with(name, args, &[])
}

/// Extracts the options in `table` from a command line, and returns them with the remaining words.
/// A daemon uses this for its own options and passes the rest to [`parse_options`].
///
/// An option at the very end that lacks its argument is returned without a value.
pub(crate) fn extract_options(table: &[Opt], args: &[String]) -> (Parsed, Vec<String>) {
    let mut extracted = Parsed::default();
    let mut rest = Vec::new();
    let mut words = args.iter();
    while let Some(word) = words.next() {
        let items = match options::parse(table, &[word]) {
            Err(UsageError::MissingArgument(_)) => {
                let mut items =
                    options::parse(table, &[word.as_str(), ""]).unwrap_or_default().items;
                if let Some(last) = items.last_mut() {
                    last.value = words.next().cloned();
                }
                items
            }
            result => result.unwrap_or_default().items,
        };
        if items.is_empty() {
            rest.push(word.clone());
        }
        extracted.items.extend(items);
    }
    (extracted, rest)
}

/// Like [`parse_options`], but `--help` also lists `own`, the options that the daemon has already
/// extracted.
pub fn parse_options_with(name: &str, args: &[String], own: &[HelpEntry]) -> Result<Options, i32> {
    const TABLE: &[Opt] = &[flag("verbose", 'V', "", ""), value("logfile", 'l', "FILE", "", "")];
    let (parsed, words) = extract_options(TABLE, args.get(1..).unwrap_or_default());
    match words.iter().map(String::as_str).find(|word| word.starts_with('-')) {
        Some("-$" | "--version") => {
            println!("Pacemaker {VERSION}");
            println!("Quorate {}", env!("CARGO_PKG_VERSION"));
            Err(CrmExit::Ok.code())
        }
        Some("-?" | "-h" | "--help") => {
            println!("Usage: {name} [options]");
            println!("Options:");
            for (option, what) in OPTIONS.iter().chain(own) {
                let tabs = if option.len() < 14 { "\t\t" } else { "\t" };
                println!(" {option}{tabs}{what}");
            }
            Err(CrmExit::Ok.code())
        }
        Some(other) => {
            eprintln!("{name}: unrecognized option '{other}'");
            eprintln!("Run `{name} --help` for the options");
            Err(CrmExit::Usage.code())
        }
        None if parsed.has("logfile") && parsed.value("logfile").is_none() => {
            eprintln!("{name}: --logfile requires a file name");
            Err(CrmExit::Usage.code())
        }
        None => Ok(Options {
            verbose: u8::try_from(parsed.count("verbose")).unwrap_or(u8::MAX),
            logfile: parsed.value("logfile").map(str::to_owned),
            words,
        }),
    }
}

/// The output of a daemon's `metadata` command: the cluster options that it uses.
pub fn metadata(daemon: Daemon) -> String {
    let (name, title, description) = match daemon {
        Daemon::Based => (
            "pacemaker-based",
            "Cluster Information Base manager options",
            "Cluster options used by Pacemaker's Cluster Information Base manager",
        ),
        Daemon::Controld => (
            "pacemaker-controld",
            "Pacemaker controller options",
            "Cluster options used by Pacemaker's controller",
        ),
        Daemon::Schedulerd => (
            "pacemaker-schedulerd",
            "Pacemaker scheduler options",
            "Cluster options used by Pacemaker's scheduler",
        ),
    };
    let own = settings::UPSTREAM_CLUSTER.iter().filter(|setting| setting.daemon == Some(daemon));
    settings::daemon_metadata(name, VERSION, title, description, own)
}

/// What the fencer prints when asked for its `metadata`: the parameters of all fencing resources.
pub fn fencer_metadata() -> String {
    settings::daemon_metadata(
        "pacemaker-fenced",
        VERSION,
        "Instance attributes available for all \"stonith\"-class resources",
        "Instance attributes available for all \"stonith\"-class resources and used by Pacemaker's \
         fence daemon",
        settings::FENCING.iter(),
    )
}

/// Sets the umask of this daemon and its agents, regardless of the inherited one: files are created
/// with mode 0640, directories with 0751.
pub(crate) fn restrict_files() {
    rustix::process::umask(Mode::from_raw_mode(0o026));
}

/// Parses the options, opens the log and changes to the directory for core dumps. `Err` is the
/// status to exit with immediately.
pub fn start(name: &str, args: &[String]) -> Result<Options, i32> {
    let options = parse_options(name, args)?;
    restrict_files();
    if let Some(word) = options.words.first() {
        // Probably a mistyped command, so do not start the daemon.
        eprintln!("{name}: unexpected argument '{word}'; run `{name} --help` for the usage");
        return Err(CrmExit::Usage.code());
    }
    crate::logging::open(name, &options, &|name| std::env::var(name).ok());
    if let Err(error) = qb::progress::open() {
        base::info!(
            "Cannot publish the progress counter for pacemakerd's health checks: {error}. They \
             will use only this daemon's processor time"
        );
    }
    let cores = base::paths::CORES.path();
    if let Err(error) = std::env::set_current_dir(cores) {
        base::info!(
            "Cannot change directory to {}: {error}. Core dumps will not be written there",
            cores.display()
        );
    }
    Ok(options)
}

/// The log line for an error that ends a daemon. An error of the system without any context comes
/// from the event loop, the signal handling or a new thread.
pub fn fatal_error(error: &std::io::Error) -> String {
    match error.raw_os_error() {
        Some(_) => format!(
            "Exiting because a system call failed: {error}. Check that the node has enough memory, \
             threads and file descriptors"
        ),
        None => format!("Exiting after a fatal error: {error}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_are_read() {
        let parse = |words: &[&str]| {
            let args: Vec<String> =
                std::iter::once("d").chain(words.iter().copied()).map(str::to_owned).collect();
            parse_options("d", &args)
        };
        assert_eq!(parse(&["-V", "-V", "-l", "x"]).unwrap().verbose, 2);
        assert_eq!(parse(&["-VVV", "-V"]).unwrap().verbose, 4);
        assert_eq!(parse(&["-VX"]), Err(64));
        assert_eq!(parse(&["--logfile=y"]).unwrap().logfile.as_deref(), Some("y"));
        assert_eq!(parse(&["metadata"]).unwrap().words, ["metadata"]);
        assert_eq!(parse(&["--odd"]), Err(64));
        assert_eq!(parse(&["-$"]), Err(0));
        assert_eq!(parse(&["-$", "--odd"]), Err(0));
        assert_eq!(parse(&["-l"]), Err(64));
    }
}

//! The description of a command, from which its help, manual page and completions are generated.

use std::time::Duration;

use base::CrmExit;
use base::options::{Arg, Opt, Parsed, UsageError, flag};

use crate::failure::Failure;

pub(crate) const HELP: Opt = flag("help", 'h', "", "show this help");

/// The exit statuses that `quorate lock`, `kv` and `events` have in common.
const STATUSES: &[(CrmExit, &str)] = &[
    (CrmExit::InsufficientPriv, "permission denied"),
    (CrmExit::Usage, "invalid command line"),
    (CrmExit::Dataerr, "a name or value is invalid or too long"),
    (CrmExit::Cantcreat, "a limit of the service is reached"),
    (CrmExit::Disconnect, "quorate-ais is not running on this node"),
    (CrmExit::Quorum, "this node has no quorum, or a membership change interrupted the request"),
];

pub struct Command {
    pub name: &'static str,
    pub about: &'static str,
    pub usage: &'static [&'static str],
    /// The words that can follow the name.
    pub subcommands: &'static [&'static str],
    /// Paragraphs, separated by empty lines.
    pub description: &'static str,
    pub options: &'static [Opt],
    /// This command's exit statuses in addition to `STATUSES`, each with its meaning.
    pub(crate) own_statuses: &'static [(CrmExit, &'static str)],
}

/// An option as it is typed: `-n, --name VALUE`.
pub fn spelling(option: &Opt) -> String {
    let short = option.short.map(|short| format!("-{short}, ")).unwrap_or_default();
    match option.arg {
        Arg::None => format!("{short}--{}", option.long),
        Arg::Required(arg) | Arg::Optional(arg) => format!("{short}--{} {arg}", option.long),
    }
}

impl Command {
    /// Each exit status of a failure with its meaning, in ascending order.
    pub fn statuses(&self) -> Vec<(i32, &'static str)> {
        let all = self.own_statuses.iter().chain(STATUSES);
        let mut all: Vec<_> = all.map(|(status, meaning)| (status.code(), *meaning)).collect();
        all.sort_unstable();
        all
    }

    fn help(&self) -> String {
        let options = self.options.iter().map(|it| format!("  {:<22} {}\n", spelling(it), it.help));
        let statuses =
            self.statuses().into_iter().map(|(code, text)| format!("  {code:<4} {text}\n"));
        format!(
            "Usage: {}\n\n{}\n\n{}\nExit status:\n{}",
            self.usage.join("\n       "),
            self.description,
            options.collect::<String>(),
            statuses.collect::<String>()
        )
    }

    /// Handles `--help` and errors around `work`, which returns the exit status.
    pub(crate) fn run(
        &self,
        parsed: Result<Parsed, UsageError>,
        work: impl FnOnce(&Parsed) -> Result<i32, Failure>,
    ) -> i32 {
        let result = parsed.map_err(|error| Failure::usage(error.to_string())).and_then(|parsed| {
            if !parsed.has(HELP.long) {
                return work(&parsed);
            }
            print!("{}", self.help());
            Ok(CrmExit::Ok.code())
        });
        result.unwrap_or_else(|Failure { status, message }| {
            eprintln!("quorate {}: {}", self.name, base::text::escape_line(&message));
            if status == CrmExit::Usage.code() {
                eprintln!("Usage: {}", self.usage.join("\n       "));
            }
            status
        })
    }
}

/// The value of an option that takes a time span.
pub(crate) fn span(parsed: &Parsed, option: &str) -> Result<Option<Duration>, Failure> {
    let span = parsed.value(option).map(base::interval::parse).transpose();
    span.map_err(|error| Failure::usage(format!("invalid --{option}: {error}")))
}

/// The value of `--count`. Without it there is no limit.
pub(crate) fn count(parsed: &Parsed) -> Result<u64, Failure> {
    let count = parsed.value("count").map_or(Ok(u64::MAX), str::parse);
    count.map_err(|_| Failure::usage("invalid --count: expected a number"))
}

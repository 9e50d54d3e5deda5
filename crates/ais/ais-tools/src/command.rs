//! The description of a command, from which its help, manual page and completions are generated.

use std::io::Write;
use std::time::Duration;

use base::CrmExit;
use base::interval::parse_span;
use base::options::{Arg, Opt, Parsed, UsageError, flag};

use crate::arguments;
use crate::failure::Failure;
use crate::output::print;

pub(crate) const HELP: Opt = flag("help", 'h', "", "show this help");

/// The exit statuses that `quorate lock`, `kv` and `events` have in common.
const STATUSES: &[(CrmExit, &str)] = &[
    (CrmExit::InsufficientPriv, "permission denied"),
    (CrmExit::Usage, "invalid command line"),
    (CrmExit::Dataerr, "a name or value is invalid or too long"),
    (CrmExit::Cantcreat, "a limit of the service is reached"),
    (CrmExit::Ioerr, "cannot read the input or write the output"),
    (CrmExit::Protocol, "the request needs a newer quorate-ais, on this node or another"),
    (CrmExit::Disconnect, "quorate-ais is not running on this node"),
    (CrmExit::Quorum, "this node has no quorum, or a membership change interrupted the request"),
];

pub struct Command {
    pub name: &'static str,
    pub about: &'static str,
    pub usage: &'static [&'static str],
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
        let options: Vec<_> = self.options.iter().map(|it| (spelling(it), it.help)).collect();
        let width = options.iter().map(|(name, _)| name.len()).fold(22, usize::max);
        let options = options.iter().map(|(name, help)| format!("  {name:<width$} {help}\n"));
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
            print(self.help().as_bytes()).map(|()| CrmExit::Ok.code())
        });
        result.unwrap_or_else(|Failure { status, message }| {
            if !message.is_empty() {
                self.warn(&message);
            }
            if status == CrmExit::Usage.code() {
                let _ = writeln!(std::io::stderr(), "Usage: {}", self.usage.join("\n       "));
            }
            status
        })
    }

    /// Prints a message, which can include [`arguments::words`], to standard error.
    pub(crate) fn warn(&self, message: &str) {
        let text = base::text::from_bytes(&arguments::bytes(message)).into_owned();
        // If this fails, the exit status remains.
        let _ = writeln!(
            std::io::stderr(),
            "quorate {}: {}",
            self.name,
            base::text::escape_line(&text)
        );
    }
}

/// The value of an option that takes a time span.
pub(crate) fn span(parsed: &Parsed, option: &str) -> Result<Option<Duration>, Failure> {
    let invalid = |text| {
        Failure::usage(format!(
            "invalid --{option}: expected a number with an optional unit (us, ms, s, min, h, d), \
             found `{text}`"
        ))
    };
    parsed.value(option).map(|text| parse_span(text).ok_or_else(|| invalid(text))).transpose()
}

/// The value of an option that takes a number.
pub(crate) fn number<T: std::str::FromStr>(
    parsed: &Parsed,
    option: &str,
    expected: &str,
) -> Result<Option<T>, Failure> {
    let number = parsed.value(option).map(str::parse).transpose();
    number.map_err(|_| Failure::usage(format!("invalid --{option}: expected {expected}")))
}

/// The value of `--count`. Without it there is no limit.
pub(crate) fn count(parsed: &Parsed) -> Result<u64, Failure> {
    Ok(number(parsed, "count", "a number")?.unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_span_may_have_a_fraction_or_days() {
        for (text, millis) in
            [("30", 30_000), ("0.5", 500), (".007", 7), ("1.5 min", 90_000), ("1d", 86_400_000)]
        {
            assert_eq!(parse_span(text), Some(Duration::from_millis(millis)), "{text}");
        }
        for text in ["", ".", "s", "-1", "1.2.3", "1e3", "inf", "1 2", "1x"] {
            assert_eq!(parse_span(text), None, "{text}");
        }
        assert_eq!(parse_span(&"9".repeat(400)), Some(Duration::from_micros(u64::MAX)));
    }
}

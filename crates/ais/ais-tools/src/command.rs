//! What the commands have in common: exit statuses, messages and option values.

use std::io::Write;
use std::time::Duration;

use base::CrmExit;
use base::interval::parse_span;
use cli::Parsed;

use crate::arguments;
use crate::failure::Failure;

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

pub(crate) struct Command {
    pub name: &'static str,
    pub describe: fn() -> cli::Command,
    /// This command's exit statuses in addition to `STATUSES`, each with its meaning.
    pub own_statuses: &'static [(CrmExit, &'static str)],
}

impl Command {
    /// The description, with the exit statuses.
    pub(crate) fn described(&self) -> cli::Command {
        let mut all = Vec::from_iter(self.own_statuses.iter().chain(STATUSES));
        all.sort_by_key(|(status, _)| status.code());
        let lines = all.iter().map(|(status, text)| format!("\n  {:<4} {text}", status.code()));
        (self.describe)().after_help(format!("Exit status:{}", lines.collect::<String>()))
    }

    /// Parses the words after the command's name, and reports the failure of `work`, which returns
    /// the exit status.
    pub(crate) fn run(
        &self,
        words: &[String],
        work: impl FnOnce(&Parsed) -> Result<i32, Failure>,
    ) -> i32 {
        cli::run(self.described(), &[&[self.name.to_owned()], words].concat(), |parsed| {
            work(parsed).unwrap_or_else(|Failure { status, message }| {
                if status == CrmExit::Usage.code() {
                    self.warn(&format!("{message}; see --help"));
                } else if !message.is_empty() {
                    self.warn(&message);
                }
                status
            })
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

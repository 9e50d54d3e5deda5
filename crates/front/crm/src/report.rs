//! `crm report`: translates crmsh's options and runs `crm_report` to collect diagnostic data.
//! Source: `spec/crmsh-more.md` §4.3.

use std::path::{Path, PathBuf};

use base::options::{self, UsageError};
use jiff::Zoned;

use crate::builtin;
use crate::console;
use crate::option_tables::REPORT;
use crate::outcome::Outcome;
use crate::preferences;

/// The default start of the report period.
const DEFAULT_FROM: &str = "-12H";

#[derive(Debug, Default, PartialEq, Eq)]
struct Args {
    /// Options of `crm_report`.
    options: Vec<String>,
    from: Option<String>,
    dest: Option<String>,
    as_directory: bool,
    overwrite: bool,
    help: bool,
}

fn parse(words: &[String]) -> Result<Args, String> {
    let mut parsed = options::parse(REPORT, words).map_err(|error| match error {
        UsageError::Unknown(option) => format!("unknown option {option}; see `crm help report`"),
        error => error.to_string(),
    })?;
    if let [first, second, ..] = &parsed.rest[..] {
        return Err(format!("expected one report name, found {first} and {second}"));
    }
    let mut args = Args {
        dest: parsed.rest.pop(),
        as_directory: parsed.has("as-directory"),
        overwrite: parsed.has("overwrite"),
        help: parsed.has("help"),
        ..Args::default()
    };
    for item in parsed.items {
        match (item.name, item.value) {
            ("ignored" | "overwrite" | "help", _) => {}
            // `-f cts:N` selects a test of the Cluster Test Suite (CTS) instead of a start time.
            ("from", Some(time)) => match time.strip_prefix("cts:") {
                Some(test) => args.options.push(format!("--cts={test}")),
                None => args.from = Some(time),
            },
            (name, Some(value)) => args.options.push(format!("--{name}={value}")),
            (name, None) => args.options.push(format!("--{name}")),
        }
    }
    Ok(args)
}

pub(crate) fn run(words: &[String]) -> Outcome {
    match parse(words) {
        Ok(Args { help: true, .. }) => {
            let topic = ["report".to_owned()];
            console::out(&crate::help::topic(&crate::levels::ROOT, &topic).unwrap_or_default());
            Outcome::Done
        }
        Ok(args) => match create(args) {
            Ok(ok) => Outcome::of(ok),
            Err(why) => {
                console::error(&format!("report: {why}"));
                Outcome::Failed
            }
        },
        Err(why) => {
            console::error(&format!("report: {why}"));
            Outcome::UsageError
        }
    }
}

/// Runs `crm_report` and returns whether it succeeded.
fn create(args: Args) -> Result<bool, String> {
    let now = || Zoned::now().strftime("crm_report-%Y-%m-%d-%H%M%S").to_string();
    let dest = args.dest.unwrap_or_else(now);
    let archive = format!("{}.tar.bz2", dest.strip_suffix(".tar.bz2").unwrap_or(&dest));
    let result = PathBuf::from(if args.as_directory { &dest } else { &archive });
    if args.overwrite {
        remove(&result)?;
    }
    let mut line = vec!["crm_report".to_owned(), format!("--dest={dest}")];
    if !args.options.iter().any(|option| option.starts_with("--cts=")) {
        let from = args.from.or_else(|| preferences::value("report.from_time"));
        line.push(format!("--from={}", from.unwrap_or_else(|| DEFAULT_FROM.into())));
    }
    for rule in
        preferences::patterns(&preferences::value("report.sanitize_rule").unwrap_or_default())
    {
        // A node with another release takes the suffix for a part of the pattern.
        line.extend(rule.strip_suffix(":raw").map(|name| format!("--mask={name}")));
        line.push(format!("--mask={rule}"));
    }
    line.extend(args.options);
    let words: Vec<&str> = line.iter().map(String::as_str).collect();
    if builtin::run_applet(&words) != 0 {
        return Ok(false);
    }
    let path = std::path::absolute(&result).unwrap_or(result);
    console::out(&format!("The report is saved in {}\n", path.display()));
    Ok(true)
}

/// Removes an earlier report. Refuses to remove a directory that is not a report.
fn remove(path: &Path) -> Result<(), String> {
    let removed = if path.is_dir() {
        if !path.join("report.out").is_file() {
            return Err(format!(
                "cannot overwrite {}: it is not a report. Choose another name",
                path.display()
            ));
        }
        std::fs::remove_dir_all(path)
    } else if path.exists() {
        std::fs::remove_file(path)
    } else {
        Ok(())
    };
    removed.map_err(|error| {
        format!("cannot overwrite {}: {error}. Choose another name", path.display())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_are_those_of_crmsh() {
        let parsed = |line: &str| parse(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        let args = parsed("-f 14:00 -SDd -n n1 -e vi -E/var/log/x /tmp/r").unwrap();
        assert_eq!(
            args.options,
            ["--single-node", "--as-directory", "--nodes=n1", "--logfile=/var/log/x"]
        );
        assert_eq!((args.from.as_deref(), args.dest.as_deref()), (Some("14:00"), Some("/tmp/r")));
        assert_eq!(parsed("-f cts:3").unwrap().options, ["--cts=3"]);
        assert!(parsed("-Z x").unwrap().overwrite && parsed("-h").unwrap().help);
        for line in ["-f", "-w", "a b"] {
            assert!(parsed(line).is_err(), "{line}");
        }
    }
}

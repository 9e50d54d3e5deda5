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
    version: bool,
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
        version: parsed.has("version"),
        ..Args::default()
    };
    for item in parsed.items {
        match (item.name, item.value) {
            ("ignored" | "overwrite" | "help" | "version", _) => {}
            ("to", Some(time)) => args.options.push(format!("--to={}", with_sign(&time))),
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

/// crmsh 5 writes a time in the past as `75H`, `10M` (minutes), `2d`, `1m` (30 days) or `1Y`.
fn with_sign(time: &str) -> String {
    let span = time.split_at_checked(time.len().saturating_sub(1));
    match span.and_then(|(count, unit)| Some((u64::from(count.parse::<u32>().ok()?), unit))) {
        Some((months, "m")) => format!("-{}d", months * 30),
        Some((count, unit @ ("Y" | "d" | "H" | "M"))) => format!("-{count}{unit}"),
        _ => time.to_owned(),
    }
}

/// The options that `crm.conf` adds to every report.
fn preferred_options() -> Vec<String> {
    let text = |name| preferences::value(name).unwrap_or_default();
    let mut words =
        crm_language::words::split(&text("core.report_tool_options")).unwrap_or_default();
    let flags = [
        ("report.speed_up", "-Q"),
        ("report.single_node", "-S"),
        ("report.remove_exist_dest", "-Z"),
    ];
    words.extend(flags.iter().filter(|it| preferences::is_on(it.0)).map(|it| it.1.to_owned()));
    if scheduler::text::parse_bool(&text("report.compress")) == Some(false) {
        words.push("-d".into());
    }
    let logs = text("report.collect_extra_logs");
    words.extend(
        logs.split([' ', ',']).filter(|it| it.starts_with('/')).map(|it| format!("-E{it}")),
    );
    words
}

pub(crate) fn run(words: &[String]) -> Outcome {
    match parse(&[&preferred_options(), words].concat()) {
        Ok(Args { version: true, .. }) => {
            console::out(crate::VERSION);
            Outcome::Done
        }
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
    if args.overwrite && result.is_dir() {
        remove(&result)?;
    }
    let mut line = vec!["crm_report".to_owned(), format!("--dest={dest}")];
    if !args.options.iter().any(|option| option.starts_with("--cts=")) {
        let from = args.from.or_else(|| preferences::value("report.from_time"));
        line.push(format!("--from={}", with_sign(from.as_deref().unwrap_or(DEFAULT_FROM))));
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
    let may_replace = args.overwrite || !args.as_directory;
    let collect = || builtin::run_applet(&words) == 0;
    if !(if may_replace && result.is_file() { replacing(&result, collect)? } else { collect() }) {
        return Ok(false);
    }
    let path = std::path::absolute(&result).unwrap_or(result);
    console::out(&format!("The report is saved in {}\n", path.display()));
    Ok(true)
}

fn overwrite_error(path: &Path, error: &std::io::Error) -> String {
    format!("cannot overwrite {}: {error}. Choose another name", path.display())
}

/// Runs `create` while an earlier archive is out of its way. That archive returns if it fails.
fn replacing(path: &Path, create: impl Fn() -> bool) -> Result<bool, String> {
    let named = |error| overwrite_error(path, &error);
    let earlier = path.with_added_extension(std::process::id().to_string());
    std::fs::rename(path, &earlier).map_err(named)?;
    let is_created = create();
    if is_created { std::fs::remove_file(earlier) } else { std::fs::rename(earlier, path) }
        .map_err(named)?;
    Ok(is_created)
}

/// Removes the directory of an earlier report, and refuses to remove any other.
fn remove(path: &Path) -> Result<(), String> {
    if !path.join("report.out").is_file() {
        return Err(format!(
            "cannot overwrite {}: it is not a report. Choose another name",
            path.display()
        ));
    }
    std::fs::remove_dir_all(path).map_err(|error| overwrite_error(path, &error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_span_without_a_sign_is_in_the_past() {
        let found = ["75H", "10M", "2m", "-5m", "16h", "2pm", "é", ""].map(with_sign);
        assert_eq!(found, ["-75H", "-10M", "-60d", "-5m", "16h", "2pm", "é", ""]);
    }

    #[test]
    fn an_archive_is_replaced_only_by_a_complete_one() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("r.tar.bz2");
        std::fs::write(&path, "old").unwrap();
        for (succeeds, content) in [(false, "old"), (true, "new")] {
            let create = || !path.exists() && std::fs::write(&path, "new").is_ok() && succeeds;
            assert_eq!(replacing(&path, create), Ok(succeeds));
            assert_eq!(std::fs::read_to_string(&path).unwrap(), content);
            assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1);
        }
    }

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

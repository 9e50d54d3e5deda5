//! `crm report`: translates crmsh's options and runs `crm_report` to collect diagnostic data.
//! Source: `spec/crmsh-more.md` §4.3.

use std::path::{Path, PathBuf};

use jiff::Zoned;

use crate::preferences;
use crate::programs;
use crate::say;
use crate::verdict::Verdict;

/// The default start of the report period.
const USUAL: &str = "-12H";

/// Options with a value: crmsh's letter and `crm_report`'s name. An empty name means that the
/// option is ignored.
const VALUES: &[(char, &str)] = &[
    ('f', "from"),
    ('t', "to"),
    ('n', "nodes"),
    ('u', "user"),
    ('X', "ssh-options"),
    ('l', "logfile"),
    ('E', "logfile"),
    ('p', "mask"),
    ('L', "log-pattern"),
    // Editor for the description, which can be edited in the finished report instead.
    ('e', ""),
];

const FLAGS: &[(char, &str)] = &[
    ('S', "single-node"),
    ('M', "no-search"),
    ('d', "as-directory"),
    ('Q', "quick"),
    // Ignored: secrets are always masked, there are no prompts, and there is only one cluster
    // stack.
    ('s', ""),
    ('D', ""),
    ('A', ""),
    ('v', ""),
];

#[derive(Debug, Default, PartialEq, Eq)]
struct Wish {
    /// Options of `crm_report`.
    options: Vec<String>,
    from: Option<String>,
    dest: Option<String>,
    as_directory: bool,
    overwrites: bool,
    helps: bool,
}

fn parse(args: &[String]) -> Result<Wish, String> {
    let mut wish = Wish::default();
    let mut rest = args.iter();
    while let Some(arg) = rest.next() {
        let Some(letters) = arg.strip_prefix('-').filter(|letters| !letters.is_empty()) else {
            if let Some(other) = wish.dest.replace(arg.clone()) {
                return Err(format!("one name for the report: {other} or {arg}?"));
            }
            continue;
        };
        if matches!(letters, "h" | "-help") {
            wish.helps = true;
            continue;
        }
        for (at, letter) in letters.char_indices() {
            if letter == 'Z' {
                wish.overwrites = true;
            } else if let Some((_, name)) = FLAGS.iter().find(|(known, _)| *known == letter) {
                wish.as_directory |= letter == 'd';
                wish.options.extend((!name.is_empty()).then(|| format!("--{name}")));
            } else if let Some((_, name)) = VALUES.iter().find(|(known, _)| *known == letter) {
                let joined = &letters[at + letter.len_utf8()..];
                let value =
                    if joined.is_empty() { rest.next().cloned() } else { Some(joined.into()) };
                let value = value.ok_or_else(|| format!("-{letter} wants a value"))?;
                match (letter, value.strip_prefix("cts:")) {
                    ('f', Some(test)) => wish.options.push(format!("--cts={test}")),
                    ('f', None) => wish.from = Some(value),
                    _ if name.is_empty() => {}
                    _ => wish.options.push(format!("--{name}={value}")),
                }
                break;
            } else {
                return Err(format!("there is no option -{letter}; `help report` has them all"));
            }
        }
    }
    Ok(wish)
}

pub(crate) fn run(args: &[String]) -> Verdict {
    match parse(args) {
        Ok(Wish { helps: true, .. }) => {
            let topic = ["report".to_owned()];
            say::out(&crate::help::topic(&crate::levels::ROOT, &topic).unwrap_or_default());
            Verdict::Done
        }
        Ok(wish) => match make(wish) {
            Ok(well) => Verdict::of(well),
            Err(why) => {
                say::error(&format!("report: {why}"));
                Verdict::Failed
            }
        },
        Err(why) => {
            say::error(&format!("report: {why}"));
            Verdict::Misused
        }
    }
}

fn make(wish: Wish) -> Result<bool, String> {
    let now = || Zoned::now().strftime("crm_report-%Y-%m-%d-%H%M%S").to_string();
    let dest = wish.dest.unwrap_or_else(now);
    let packed = format!("{}.tar.bz2", dest.strip_suffix(".tar.bz2").unwrap_or(&dest));
    let result = PathBuf::from(if wish.as_directory { &dest } else { &packed });
    if wish.overwrites {
        remove(&result)?;
    }
    let mut line = vec!["crm_report".to_owned(), format!("--dest={dest}")];
    if !wish.options.iter().any(|option| option.starts_with("--cts=")) {
        let from = wish.from.or_else(|| preferences::value("report.from_time"));
        line.push(format!("--from={}", from.unwrap_or_else(|| USUAL.into())));
    }
    line.extend(wish.options);
    let words: Vec<&str> = line.iter().map(String::as_str).collect();
    if programs::page(&words) != 0 {
        return Ok(false);
    }
    let path = std::path::absolute(&result).unwrap_or(result);
    say::out(&format!("The report is saved in {}\n", path.display()));
    Ok(true)
}

/// Removes an earlier report. Refuses to remove a directory that is not a report.
fn remove(path: &Path) -> Result<(), String> {
    let gone = if path.is_dir() {
        if !path.join("report.out").is_file() {
            return Err(format!("{} is no report: it stays", path.display()));
        }
        std::fs::remove_dir_all(path)
    } else if path.exists() {
        std::fs::remove_file(path)
    } else {
        Ok(())
    };
    gone.map_err(|error| format!("{} cannot be removed: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_are_those_of_crmsh() {
        let parsed = |line: &str| parse(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        let wish = parsed("-f 14:00 -SDd -n n1 -e vi -E/var/log/x /tmp/r").unwrap();
        assert_eq!(
            wish.options,
            ["--single-node", "--as-directory", "--nodes=n1", "--logfile=/var/log/x"]
        );
        assert_eq!((wish.from.as_deref(), wish.dest.as_deref()), (Some("14:00"), Some("/tmp/r")));
        assert_eq!(parsed("-f cts:3").unwrap().options, ["--cts=3"]);
        assert!(parsed("-Z x").unwrap().overwrites && parsed("-h").unwrap().helps);
        for line in ["-f", "-w", "a b"] {
            assert!(parsed(line).is_err(), "{line}");
        }
    }
}

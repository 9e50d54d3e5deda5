//! Command line options as data: one table per tool gives its parser and its help pages.
//!
//! A table names each option once: long and short spelling, what argument it takes, the group it
//! is listed in, a line of help. [`Table::parse`] reads a command line into the options *in the
//! order typed* (several tools let a later option change the meaning of an earlier one), and
//! [`Table::help`] prints the pages of `--help`, `--help-all` and `--help-GROUP`.
//!
//! Source: `spec/cli-pacemaker.md` §2.1.

use std::fmt::Write as _;

/// Whether an option takes an argument, and how the help names it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Arg {
    /// No argument.
    None,
    /// A required argument: `--name=VALUE`, `--name VALUE`, `-n VALUE`, `-nVALUE`.
    Required(&'static str),
    /// An optional argument. The next word is taken as the value unless it begins with `-`.
    Optional(&'static str),
}

/// One option.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs, reason = "some names need no comment")]
pub struct Opt {
    /// The long name, without dashes. Also the lookup key in [`Parsed`].
    pub long: &'static str,
    pub short: Option<char>,
    pub arg: Arg,
    /// The help group it is listed in. Empty means the section "Application Options". `hidden` is
    /// for old spellings that are accepted but not listed.
    pub group: &'static str,
    pub help: &'static str,
    /// The option that this one is an alias of.
    pub alias_of: Option<&'static str>,
}

/// An option without an argument. Here and in the functions below, `' '` as `short` means that the
/// option has no short form.
pub const fn flag(long: &'static str, short: char, group: &'static str, help: &'static str) -> Opt {
    Opt { long, short: short_of(short), arg: Arg::None, group, help, alias_of: None }
}

/// An option with an argument.
pub const fn value(
    long: &'static str,
    short: char,
    arg: &'static str,
    group: &'static str,
    help: &'static str,
) -> Opt {
    Opt { long, short: short_of(short), arg: Arg::Required(arg), group, help, alias_of: None }
}

/// An option whose argument may be left out.
pub const fn optional_value(
    long: &'static str,
    short: char,
    arg: &'static str,
    group: &'static str,
    help: &'static str,
) -> Opt {
    Opt { long, short: short_of(short), arg: Arg::Optional(arg), group, help, alias_of: None }
}

/// A hidden alias of the option `of`, which takes `arg`.
pub const fn hidden_alias(long: &'static str, short: char, of: &'static str, arg: Arg) -> Opt {
    Opt { long, short: short_of(short), arg, group: "hidden", help: "", alias_of: Some(of) }
}

impl Opt {
    /// Moves the option to another help group, so that tools can share its definition.
    pub const fn in_group(self, group: &'static str) -> Opt {
        Opt { group, ..self }
    }
}

const fn short_of(short: char) -> Option<char> {
    if short == ' ' { None } else { Some(short) }
}

/// Everything about a tool's command line.
#[derive(Clone, Copy, Debug)]
pub struct Table {
    /// The tool's name.
    pub tool: &'static str,
    /// Its purpose, printed as `TOOL - …`.
    pub summary: &'static str,
    /// What follows the name in the usage line.
    pub usage: &'static str,
    /// Groups of options: the word of `--help-WORD` and the title of the page.
    pub groups: &'static [(&'static str, &'static str)],
    /// The tool's options, in the order of the help.
    pub options: &'static [Opt],
    /// Formats of `--output-as`, the default first. Empty if the tool has no such option.
    pub formats: &'static [&'static str],
    /// Printed after the options of `--help-all`.
    pub notes: &'static str,
}

/// Options all tools have.
const COMMON: &[Opt] = &[
    flag("version", '$', "", "Display software version and exit"),
    flag("verbose", 'V', "", "Increase debug output (may be specified multiple times)"),
    flag("quiet", 'Q', "", "Be less descriptive in output."),
];

/// Options of tools that have output formats.
const OUTPUT: &[Opt] = &[
    value("output-as", ' ', "FORMAT", "output", "Specify output format"),
    value("output-to", ' ', "DEST", "output", "Specify file name for output (or \"-\" for stdout)"),
];
const FANCY: Opt = flag(
    "text-fancy",
    ' ',
    "output",
    "Use more highly formatted output (requires --output-as=text)",
);
#[rustfmt::skip]
const HTML: &[Opt] = &[
    flag("html-cgi", ' ', "output", "Add CGI headers (requires --output-as=html)"),
    value("html-stylesheet", ' ', "URI", "output", "Link to an external stylesheet (requires --output-as=html)"),
    value("html-title", ' ', "TITLE", "output", "Specify a page title (requires --output-as=html)"),
];

/// A parsed command line.
#[derive(Clone, Debug, Default)]
pub struct Parsed {
    /// Options in the order typed, by their canonical long name.
    pub items: Vec<Item>,
    /// Positional arguments.
    pub rest: Vec<String>,
}

/// One option that was typed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    /// The canonical long name.
    pub name: &'static str,
    /// How it was written (`--host-uname`, `-H`), for messages.
    pub typed: String,
    /// Its argument.
    pub value: Option<String>,
}

impl Parsed {
    /// Whether the option was typed.
    pub fn has(&self, name: &str) -> bool {
        self.items.iter().any(|item| item.name == name)
    }

    /// How often it was typed.
    pub fn count(&self, name: &str) -> usize {
        self.items.iter().filter(|item| item.name == name).count()
    }

    /// The argument it was last given.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.items
            .iter()
            .rev()
            .find(|item| item.name == name)
            .and_then(|item| item.value.as_deref())
    }

    /// All arguments it was given.
    pub fn values<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.items
            .iter()
            .filter(move |item| item.name == name)
            .filter_map(|item| item.value.as_deref())
    }
}

/// The result of parsing a command line.
#[derive(Debug)]
pub enum Outcome {
    /// Run the command.
    Run(Parsed),
    /// Print this text and exit successfully.
    Print(String),
    /// A usage error: print the message to stderr and exit with status 64.
    Invalid(String),
}

impl Table {
    /// All options: the tool's own, the output options and the common ones. If the tool already
    /// uses the long name of one of the latter, that option is omitted; if only its letter, it
    /// loses its short form.
    fn all(&self) -> Vec<Opt> {
        let mut options: Vec<Opt> = self.options.to_vec();
        let mut add = |option: &Opt| {
            let mut option = *option;
            if options.iter().any(|own| own.long == option.long) {
                return;
            }
            if option.short.is_some() && options.iter().any(|own| own.short == option.short) {
                option.short = None;
            }
            options.push(option);
        };
        if !self.formats.is_empty() {
            OUTPUT.iter().for_each(&mut add);
            if self.formats.contains(&"text") {
                add(&FANCY);
            }
            if self.formats.contains(&"html") {
                HTML.iter().for_each(&mut add);
            }
        }
        COMMON.iter().for_each(&mut add);
        options
    }

    /// What `--output-as` takes, the default first.
    pub fn output_formats(&self) -> Vec<&'static str> {
        let mut formats = self.formats.to_vec();
        if formats.contains(&"xml") {
            formats.push("json");
        }
        formats
    }

    /// The short form of `--help`: `h`, or `?` if the tool uses `-h` for something else.
    fn help_letter(&self) -> char {
        if self.options.iter().any(|option| option.short == Some('h')) { '?' } else { 'h' }
    }

    /// Parses a command line (`args[0]` is the tool's name).
    pub fn parse(&self, args: &[String]) -> Outcome {
        let error = match parse(&self.all(), args.get(1..).unwrap_or_default()) {
            Ok(parsed) if parsed.has("version") => return Outcome::Print(version_text()),
            Ok(parsed) => return Outcome::Run(parsed),
            Err(error) => error,
        };
        // Help options are not in the table, so the parser reports the first one as unknown.
        if let UsageError::Unknown(option) = &error
            && let Some(page) = self.help_page(option)
        {
            return Outcome::Print(page);
        }
        Outcome::Invalid(format!("{}: {error}", self.tool))
    }

    fn help_page(&self, option: &str) -> Option<String> {
        if option == "--help" || option == format!("-{}", self.help_letter()) {
            return Some(self.help(false, None));
        }
        match option.strip_prefix("--help-")? {
            "all" => Some(self.help(true, None)),
            group => {
                let exists = self.all_groups().iter().any(|(key, _)| *key == group);
                exists.then(|| self.help(false, Some(group)))
            }
        }
    }

    /// The options shown in the help, which excludes hidden aliases.
    pub fn listed(&self) -> Vec<Opt> {
        self.all().into_iter().filter(|option| option.group != "hidden").collect()
    }

    /// The option groups, output options first.
    pub fn all_groups(&self) -> Vec<(&'static str, &'static str)> {
        let mut groups: Vec<_> = Vec::new();
        if !self.formats.is_empty() {
            groups.push(("output", "Output Options:"));
        }
        groups.extend(self.groups.iter().copied());
        groups
    }

    /// A help page. By default it lists the options that are in no group (`--help`). `all` adds
    /// every group (`--help-all`). `only` lists that group instead (`--help-GROUP`).
    pub fn help(&self, all: bool, only: Option<&str>) -> String {
        let options = self.all();
        let groups = self.all_groups();
        let mut out = format!(
            "Usage:\n  {} {}\n\n{} - {}\n\n",
            self.tool, self.usage, self.tool, self.summary
        );
        let mut lines: Vec<(String, String)> =
            vec![(format!("-{}, --help", self.help_letter()), "Show help options".to_owned())];
        if !groups.is_empty() {
            lines.push(("--help-all".to_owned(), "Show all help options".to_owned()));
        }
        for (key, title) in &groups {
            let topic = title.trim_end_matches(':').to_lowercase();
            let topic = match *key {
                "output" => "output help".to_owned(),
                _ if topic.ends_with("options") => topic,
                _ => format!("{topic} help"),
            };
            lines.push((format!("--help-{key}"), format!("Show {topic}")));
        }
        // Use the same column width on all pages.
        let own = self.lines(&options, "");
        let of_groups: Vec<_> = groups.iter().map(|(key, _)| self.lines(&options, key)).collect();
        let width = lines
            .iter()
            .chain(&own)
            .chain(of_groups.iter().flatten())
            .map(|(name, _)| name.chars().count())
            .max()
            .unwrap_or(0)
            .min(32)
            + 3;
        section(&mut out, "Help Options:", &lines, width);
        for ((key, title), of_group) in groups.iter().zip(&of_groups) {
            if all || only == Some(*key) {
                section(&mut out, title, of_group, width);
            }
        }
        if only.is_none() {
            section(&mut out, "Application Options:", &own, width);
        }
        if all && !self.notes.is_empty() {
            let _ = writeln!(out, "{}\n", self.notes);
        }
        out
    }

    /// The help lines of a group: the spelling and the description of each option.
    fn lines(&self, options: &[Opt], group: &str) -> Vec<(String, String)> {
        let listed = options.iter().filter(|option| option.group == group);
        listed
            .map(|option| {
                let mut name = match option.short {
                    Some(short) => format!("-{short}, --{}", option.long),
                    None => format!("--{}", option.long),
                };
                match option.arg {
                    Arg::None => {}
                    Arg::Required(arg) => name.push_str(&format!("={arg}")),
                    Arg::Optional(arg) => name.push_str(&format!("[={arg}]")),
                }
                let help = if option.long == "output-as" {
                    let default = self.formats.first().copied().unwrap_or("text");
                    let formats = self.output_formats();
                    format!(
                        "Specify output format as one of: {default} (default), {}",
                        formats.get(1..).unwrap_or_default().join(", ")
                    )
                } else {
                    option.help.to_owned()
                };
                (name, help)
            })
            .collect()
    }
}

/// An invalid command line. Each variant has the option as it was typed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum UsageError {
    /// The command has no such option.
    #[error("Unknown option {0}")]
    Unknown(String),
    /// The command line ends where an argument must follow.
    #[error("Missing argument for {0}")]
    MissingArgument(String),
    /// A flag was typed as `--name=VALUE`.
    #[error("Error parsing option {0}: no argument is expected")]
    UnexpectedArgument(String),
}

/// Parses the words after a command's name. Unlike [`Table::parse`], it adds no common options.
pub fn parse(options: &[Opt], words: &[impl AsRef<str>]) -> Result<Parsed, UsageError> {
    let mut parsed = Parsed::default();
    let mut words = words.iter().map(AsRef::as_ref).peekable();
    while let Some(word) = words.next() {
        if word == "--" {
            parsed.rest.extend(words.by_ref().map(str::to_owned));
            break;
        }
        if let Some(long) = word.strip_prefix("--") {
            let (name, inline) = match long.split_once('=') {
                Some((name, value)) => (name, Some(value.to_owned())),
                None => (long, None),
            };
            let Some(option) = options.iter().find(|option| option.long == name) else {
                return Err(UsageError::Unknown(format!("--{name}")));
            };
            let value = match (option.arg, inline) {
                (Arg::None, Some(_)) => {
                    return Err(UsageError::UnexpectedArgument(format!("--{name}")));
                }
                (Arg::None, None) => None,
                (_, Some(value)) => Some(value),
                (Arg::Required(_), None) => match words.next() {
                    Some(value) => Some(value.to_owned()),
                    None => return Err(UsageError::MissingArgument(format!("--{name}"))),
                },
                (Arg::Optional(_), None) => {
                    words.next_if(|next| !next.starts_with('-')).map(str::to_owned)
                }
            };
            push(&mut parsed, option, format!("--{name}"), value);
        } else if word.len() > 1 && word.starts_with('-') {
            let mut letters = word[1..].chars();
            while let Some(letter) = letters.next() {
                let Some(option) = options.iter().find(|option| option.short == Some(letter))
                else {
                    return Err(UsageError::Unknown(format!("-{letter}")));
                };
                let attached = letters.as_str();
                let value = match option.arg {
                    Arg::None => None,
                    _ if !attached.is_empty() => Some(attached.trim_start_matches('=').to_owned()),
                    Arg::Required(_) => match words.next() {
                        Some(value) => Some(value.to_owned()),
                        None => return Err(UsageError::MissingArgument(format!("-{letter}"))),
                    },
                    Arg::Optional(_) => {
                        words.next_if(|next| !next.starts_with('-')).map(str::to_owned)
                    }
                };
                if option.arg != Arg::None {
                    letters = "".chars();
                }
                push(&mut parsed, option, format!("-{letter}"), value);
            }
        } else {
            parsed.rest.push(word.to_owned());
        }
    }
    Ok(parsed)
}

fn push(parsed: &mut Parsed, option: &Opt, typed: String, value: Option<String>) {
    let name = option.alias_of.unwrap_or(option.long);
    parsed.items.push(Item { name, typed, value });
}

fn section(out: &mut String, title: &str, lines: &[(String, String)], width: usize) {
    if lines.is_empty() {
        return;
    }
    let _ = writeln!(out, "{title}");
    for (name, help) in lines {
        let mut first = true;
        for line in wrap(help, 100usize.saturating_sub(width + 2)) {
            if first {
                let _ = writeln!(out, "{}", format!("  {name:width$}{line}").trim_end());
            } else {
                let _ = writeln!(out, "  {:width$}{line}", "");
            }
            first = false;
        }
    }
    out.push('\n');
}

/// Breaks a text into lines of at most `width` characters, at blanks.
fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split(' ') {
        let last = lines.len() - 1;
        let line = &mut lines[last];
        if !line.is_empty() && line.chars().count() + 1 + word.chars().count() > width {
            lines.push(word.to_owned());
        } else {
            if !line.is_empty() {
                line.push(' ');
            }
            line.push_str(word);
        }
    }
    lines
}

/// The Pacemaker version that commands report.
pub const VERSION: &str = "2.1.5";

/// What `--version` prints. The first line is what scripts parse.
pub fn version_text() -> String {
    format!("Pacemaker {VERSION}\nWritten by the Quorate project, compatible with Pacemaker\n")
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    const TABLE: Table = Table {
        tool: "crm_test",
        summary: "test",
        usage: "[OPTION…]",
        groups: &[("commands", "Commands:")],
        options: &[
            flag("list", 'L', "commands", "List"),
            value("node", 'N', "NAME", "commands", "Node"),
            optional_value("history", 'm', "LEVEL", "commands", "History"),
            hidden_alias("uname", 'U', "node", Arg::Required("")),
            flag("one", '1', "", "Once"),
        ],
        formats: &["text", "xml"],
        notes: "",
    };

    fn typed(words: &[&str]) -> Result<String, String> {
        let args: Vec<String> =
            std::iter::once("crm_test").chain(words.iter().copied()).map(str::to_owned).collect();
        match TABLE.parse(&args) {
            Outcome::Run(parsed) => {
                let items: Vec<_> = parsed
                    .items
                    .iter()
                    .map(|item| match &item.value {
                        Some(value) => format!("{}={value}", item.name),
                        None => item.name.to_owned(),
                    })
                    .collect();
                Ok(format!("{}|{}", items.join(" "), parsed.rest.join(" ")))
            }
            Outcome::Print(_) => Ok("printed".to_owned()),
            Outcome::Invalid(message) => Err(message),
        }
    }

    #[test]
    fn all_option_forms_parse() {
        for (words, want) in [
            (vec!["-L1", "--node", "a", "x"], Ok("list one node=a|x")),
            (vec!["-La"], Err("crm_test: Unknown option -a")),
            (vec!["--node=a=b", "-Nc", "-U", "d"], Ok("node=a=b node=c node=d|")),
            (vec!["-m", "-L"], Ok("history list|")),
            (vec!["-m3"], Ok("history=3|")),
            (vec!["-m", "2"], Ok("history=2|")),
            (vec!["--history=2"], Ok("history=2|")),
            (vec!["-1m3"], Ok("one history=3|")),
            (vec!["--node"], Err("crm_test: Missing argument for --node")),
            (vec!["--nosuch=1"], Err("crm_test: Unknown option --nosuch")),
            (vec!["-VVQ", "--", "-L"], Ok("verbose verbose quiet|-L")),
            (vec!["-$"], Ok("printed")),
            (vec!["-h"], Ok("printed")),
            (vec!["--help-commands"], Ok("printed")),
            (vec!["--output-as", "xml"], Ok("output-as=xml|")),
            (vec!["-"], Ok("|-")),
        ] {
            assert_eq!(typed(&words), want.map(str::to_owned).map_err(str::to_owned), "{words:?}");
        }
    }

    #[test]
    fn random_arguments_never_panic() {
        let pieces = [
            "-",
            "--",
            "=",
            "node",
            "L",
            "é",
            "\u{0}",
            "-m",
            "--history",
            "1",
            " ",
            "--help-",
            "$",
        ];
        let mut rng = StdRng::seed_from_u64(1);
        let mut below = |bound: usize| rng.random_range(0..bound);
        for _ in 0..5_000 {
            let count = below(5);
            let words: Vec<String> = (0..count)
                .map(|_| (0..below(4)).map(|_| pieces[below(pieces.len())]).collect())
                .collect();
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            drop(typed(&words));
        }
    }

    #[test]
    fn help_lists_every_option_but_the_old_spellings() {
        let all = TABLE.help(true, None);
        for name in
            ["-L, --list", "--node=NAME", "--history[=LEVEL]", "-1, --one", "--output-as=FORMAT"]
        {
            assert!(all.contains(name), "{name} in {all}");
        }
        assert!(!all.contains("uname"));
        assert!(!TABLE.help(false, None).contains("--history"));
        assert!(TABLE.help(false, Some("commands")).contains("--history"));
    }
}

//! Quorate's own commands are each described once, as a `clap` [`Command`]. Their parser, help,
//! manual page and completion come from that. Upstream's tools keep `base::options`.

use std::io::Write;

use base::CrmExit;
use base::options::Item;
pub use base::options::Parsed;
use clap::error::ErrorKind;
pub use clap::{Arg, Command};
use clap::{ArgAction, ArgMatches};

const TEMPLATE: &str = "{usage-heading} {usage}\n\n{about}\n\n{before-help}{all-args}{after-help}";

/// A command or subcommand. Add paragraphs with `before_help`, and closing notes with `after_help`.
pub fn command(name: &'static str, about: &'static str) -> Command {
    Command::new(name).about(about).help_template(TEMPLATE).disable_help_subcommand(true)
}

/// An option without a value. `' '` as `short` means that it has no short form.
pub fn flag(long: &'static str, short: char, help: &'static str) -> Arg {
    // Each occurrence is recorded, because a later option may override an earlier one.
    let flag = Arg::new(long).long(long).short((short != ' ').then_some(short)).help(help);
    flag.action(ArgAction::Append).num_args(0).default_missing_value("")
}

/// An option with a value.
pub fn value(long: &'static str, short: char, name: &'static str, help: &'static str) -> Arg {
    let option = Arg::new(long).long(long).short((short != ' ').then_some(short)).help(help);
    option.action(ArgAction::Append).value_name(name).allow_hyphen_values(true)
}

pub fn json() -> Arg {
    flag("json", ' ', "print JSON")
}

/// An optional argument. Its value goes into [`Parsed::rest`].
pub fn operand(name: &'static str, help: &'static str) -> Arg {
    Arg::new(name).help(help)
}

/// Any number of arguments.
pub fn operands(name: &'static str, help: &'static str) -> Arg {
    operand(name, help).action(ArgAction::Append).num_args(1..)
}

/// The command as `quorate NAME`, ready to parse or to be documented.
pub fn complete(command: Command) -> Command {
    fn options(command: &Command) -> Vec<Arg> {
        let own = command.get_arguments().filter(|it| !it.is_positional()).cloned();
        own.chain(command.get_subcommands().flat_map(options)).collect()
    }
    // Released versions accept every option before and after any subcommand.
    fn accept(mut command: Command, all: &[Arg]) -> Command {
        for option in all {
            if command.get_arguments().all(|it| it.get_id() != option.get_id()) {
                command = command.arg(option.clone().hide(true).required(false));
            }
        }
        let help =
            Arg::new("help").long("help").short('h').alias("help-all").help("show this help");
        let version = Arg::new("version").long("version").short('$').hide(true);
        let command = command.disable_help_flag(true).disable_version_flag(true);
        let command = command.version(env!("CARGO_PKG_VERSION")).display_name("Quorate");
        let command =
            command.args([help.action(ArgAction::Help), version.action(ArgAction::Version)]);
        command.mut_subcommands(|it| accept(it, all))
    }
    let (name, all) = (format!("quorate {}", command.get_name()), options(&command));
    let mut command = accept(command, &all).bin_name(name);
    command.build();
    command
}

/// Parses the words after the command's name. Subcommands and arguments go into [`Parsed::rest`].
///
/// # Errors
/// The command line is invalid, or asks for the help or the version.
pub fn parse(command: Command, words: &[impl AsRef<str>]) -> Result<Parsed, clap::Error> {
    let mut command = complete(command);
    let mut words: Vec<&str> = words.iter().map(AsRef::as_ref).collect();
    if words == ["help"] && command.get_positionals().next().is_none() {
        words = vec!["--help"];
    }
    let matches = command.try_get_matches_from_mut([""].into_iter().chain(words))?;
    let mut parsed = Parsed::default();
    collect(&command, &matches, &mut parsed);
    Ok(parsed)
}

fn collect(command: &Command, matches: &ArgMatches, parsed: &mut Parsed) {
    let mut typed: Vec<(usize, &Arg, &String)> = Vec::new();
    for arg in command.get_arguments() {
        let id = arg.get_id().as_str();
        if let Ok(Some(values)) = matches.try_get_many::<String>(id) {
            let places = matches.indices_of(id).into_iter().flatten();
            typed.extend(places.zip(values).map(|(at, value)| (at, arg, value)));
        }
    }
    typed.sort_by_key(|(at, ..)| *at);
    for (_, arg, value) in typed {
        let Some(long) = arg.get_long() else {
            parsed.rest.push(value.clone());
            continue;
        };
        let value = arg.get_value_names().map(|_| value.clone());
        // A process parses one command line, so this leaks a few bytes once.
        parsed.items.push(Item { name: long.to_owned().leak(), typed: format!("--{long}"), value });
    }
    if let Some((name, matches)) = matches.subcommand()
        && let Some(command) = command.find_subcommand(name)
    {
        parsed.rest.push(name.to_owned());
        collect(command, matches, parsed);
    }
}

/// Parses `args`, which begin with the command's name, and calls `work`. Returns the exit status.
pub fn run(command: Command, args: &[String], work: impl FnOnce(&Parsed) -> i32) -> i32 {
    let name = command.get_name().to_owned();
    let error = match parse(command, args.get(1..).unwrap_or_default()) {
        Ok(parsed) => return work(&parsed),
        Err(error) => error,
    };
    let text = base::text::escape_lines(&error.render().to_string()).into_owned();
    if !matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion) {
        let text = text
            .strip_prefix("error: ")
            .map_or(text.clone(), |why| format!("quorate {name}: {why}"));
        eprint!("{text}");
        return CrmExit::Usage.code();
    }
    let mut out = std::io::stdout();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
            eprintln!("quorate {name}: could not write output: {error}");
            CrmExit::Ioerr.code()
        }
        _ => CrmExit::Ok.code(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_keep_their_order_and_may_precede_a_subcommand() {
        let put = command("put", "").args([
            flag("all", 'a', ""),
            value("to", 't', "X", ""),
            operands("KEY", ""),
        ]);
        let parse = |line: &str| {
            parse(command("kv", "").subcommand(put.clone()), &Vec::from_iter(line.split(' ')))
        };
        let parsed = parse("-t -1 put k -a --to=2 -a -- -x").unwrap();
        let items: Vec<_> = parsed.items.iter().map(|it| (it.name, it.value.as_deref())).collect();
        assert_eq!(items, [("to", Some("-1")), ("all", None), ("to", Some("2")), ("all", None)]);
        assert_eq!(parsed.rest, ["put", "k", "-x"]);
        assert_eq!(
            parse("put --version").unwrap_err().to_string(),
            concat!("Quorate ", env!("CARGO_PKG_VERSION"), "\n")
        );
        assert!(parse("put --al").unwrap_err().to_string().contains("'--all'"));
    }
}

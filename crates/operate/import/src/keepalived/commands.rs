//! Converts keepalived's commands to lines for `sh -c`, and looks for scripts that stop keepalived.

use super::Host;
use super::grammar::{Include, Statement};
use crate::input::ImportError;
use crate::ledger::{Ledger, List, Risk};

/// The command of a statement such as `script` or `notify_master`.
pub(super) struct Command {
    /// The program and its arguments. Never empty.
    pub words: Vec<String>,
}

impl Command {
    /// Splits the statement's first argument as keepalived does: at spaces, except within quotes or
    /// after a backslash. keepalived uses no shell, so nothing else is special.
    pub(super) fn of(statement: &Statement) -> Result<Command, ImportError> {
        let mut words = Vec::new();
        let (mut word, mut quote): (Option<String>, Option<char>) = (None, None);
        let mut chars = statement.arg(0).chars();
        while let Some(c) = chars.next() {
            match (c, quote) {
                ('\\', _) => word.get_or_insert_default().extend(chars.next()),
                (_, Some(end)) if c == end => quote = None,
                ('"' | '\'', None) => {
                    quote = Some(c);
                    word.get_or_insert_default();
                }
                (_, None) if c.is_ascii_whitespace() => words.extend(word.take()),
                _ => word.get_or_insert_default().push(c),
            }
        }
        words.extend(word);
        if words.is_empty() || words.iter().any(|word| word.contains(char::is_control)) {
            return Err(statement.error_at(format!(
                "{} needs a command without control characters; put the command into a script file",
                statement.name()
            )));
        }
        Ok(Command { words })
    }

    pub(super) fn program(&self) -> &str {
        &self.words[0]
    }

    /// The words, quoted so that a shell passes them on unchanged.
    pub(super) fn line(&self) -> String {
        self.words.iter().map(|word| base::text::shell_word(word)).collect::<Vec<_>>().join(" ")
    }

    /// The first argument that a shell would take for an operator, such as `||`.
    pub(super) fn shell_operator(&self) -> Option<&str> {
        let is_operator = |word: &&String| {
            word.trim_start_matches(['1', '2']).starts_with(['|', '&', ';', '>', '<'])
        };
        self.words[1..].iter().find(is_operator).map(String::as_str)
    }

    /// The files that the command runs and that belong to the user, not to a package.
    fn script_files(&self) -> Vec<&str> {
        const INTERPRETERS: &[&str] =
            &["sh", "bash", "dash", "env", "sudo", "timeout", "python", "perl", "ruby", "php"];
        let base = |path: &'_ str| path.rsplit('/').next().unwrap_or("").to_owned();
        let name = base(self.program());
        let is_interpreter =
            INTERPRETERS.contains(&name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.'));
        let words = if is_interpreter { &self.words[1..] } else { &self.words[..1] };
        let is_script = |word: &&str| {
            let is_packaged = ["/bin/", "/sbin/", "/usr/bin/", "/usr/sbin/", "/dev/"]
                .iter()
                .any(|folder| word.starts_with(folder));
            word.ends_with(".sh") || word.starts_with('/') && !is_packaged
        };
        words.iter().flat_map(|word| word.split_whitespace()).filter(is_script).collect()
    }
}

/// The statement that names a script's user, and the index of the user among its arguments. `own`
/// is the script's own setting.
pub(super) fn user<'a>(
    ledger: &mut Ledger,
    host: &'a Host,
    own: Option<(&'a Statement, usize)>,
) -> Option<(&'a Statement, usize)> {
    let own = own.filter(|(statement, at)| !statement.arg(*at).is_empty());
    let found = own.or_else(|| host.global("script_user").map(|statement| (statement, 0)));
    if found.is_none() {
        ledger.note(
            List::Different,
            Risk::Low,
            "scripts without a user run as root. keepalived ran them as keepalived_script on nodes \
             that have this account: there, add `script_user keepalived_script` to global_defs and \
             repeat the import",
        );
    }
    found
}

/// What a script is used for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Check,
    Notification,
}

/// Reports a command that expects a shell, that stops keepalived to move the addresses, or that
/// could not be read.
pub(super) fn review(
    ledger: &mut Ledger,
    include: Include<'_>,
    statement: &Statement,
    command: &Command,
    purpose: Purpose,
) {
    let remedy = match purpose {
        Purpose::Check => "Let it exit with a status other than 0 instead",
        Purpose::Notification => "Let it run `crm node standby` instead",
    };
    let stops = |what: String| {
        format!("{what} seems to stop keepalived. That no longer moves the addresses. {remedy}")
    };
    let place = format!("{}:{} {}", statement.path, statement.line, statement.name());
    if let Some(operator) = command.shell_operator() {
        let what = format!(
            "{place}: the program gets `{operator}` as an argument, as in keepalived 2.2. If your \
             keepalived used a shell, write the command as `sh -c '…'`, and repeat the import"
        );
        ledger.headline(Risk::Service, what);
    }
    if line_that_stops_keepalived(&command.words.join(" ")).is_some() {
        ledger.headline(Risk::Service, stops(place));
    }
    for path in command.script_files() {
        let task = match read(include, statement, path) {
            Some((file, text)) => match line_that_stops_keepalived(&text) {
                Some(line) => {
                    let text = stops(format!("{file}:{line}: this script"));
                    ledger.headline(Risk::Service, text.clone());
                    text
                }
                None => format!(
                    "{path}: keep this script on its nodes. {file} has no line that stops \
                     keepalived; look at the scripts that it calls"
                ),
            },
            None => {
                let text = format!(
                    "{path} could not be read here: look whether it stops keepalived, which no \
                     longer moves the addresses. {remedy}. The import reads a copy that is next to \
                     the node's keepalived.conf"
                );
                if purpose == Purpose::Check {
                    ledger.headline(Risk::Service, text.clone());
                }
                text
            }
        };
        ledger.to_do(Risk::Service, task);
    }
}

/// A script's place and text: the copy next to the statement's file, or else the one at `path`.
fn read(include: Include<'_>, statement: &Statement, path: &str) -> Option<(String, String)> {
    if path.contains(['*', '?']) {
        return None;
    }
    [path.rsplit('/').next()?, path].into_iter().find_map(|name| {
        let file = include(&statement.path, name).ok()?.pop()?;
        Some((file.path, file.text))
    })
}

/// The first line that names keepalived's process or service, if the text can also stop something.
/// The two may be apart, as with `pid=$(pidof keepalived)` and `kill $pid`.
fn line_that_stops_keepalived(text: &str) -> Option<usize> {
    let code = || text.lines().enumerate().filter(|(_, line)| !line.trim_start().starts_with('#'));
    let has = |line: &str, is_wanted: &dyn Fn(&str) -> bool| {
        line.split(|c: char| !c.is_alphanumeric() && !"/._".contains(c))
            .any(|word| is_wanted(word.rsplit('/').next().unwrap_or(word)))
    };
    let is_name = |word: &str| {
        matches!(word, "keepalived" | "keepalived.service" | "keepalived.pid" | "vrrp.pid")
    };
    let is_verb = |word: &str| {
        matches!(word, "stop" | "restart" | "kill" | "pkill" | "killall" | "killproc" | "os.kill")
    };
    let both = code().find(|(_, line)| has(line, &is_name) && has(line, &is_verb));
    let can_stop = code().any(|(_, line)| has(line, &is_verb));
    both.or_else(|| code().find(|(_, line)| can_stop && has(line, &is_name))).map(|(at, _)| at + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_ways_to_stop_keepalived_are_found() {
        for (text, line) in [
            ("#!/bin/sh\npidof nginx || systemctl stop keepalived.service", Some(2)),
            ("/etc/init.d/keepalived stop", Some(1)),
            ("test -e x || kill $(cat /run/keepalived.pid); exit 0", Some(1)),
            ("\npid=`pidof keepalived`\nkill -9 $pid", Some(2)),
            ("logger keepalived\n/usr/bin/killall keepalived", Some(2)),
            ("# killall keepalived\nexit 1", None),
            ("killall -0 nginx >>/etc/keepalived/log", None),
        ] {
            assert_eq!(line_that_stops_keepalived(text), line, "{text}");
        }
    }
}

//! Reads the last lines that a unit has logged.

use std::time::Duration;

use base::secrets::{is_secret, labelled_values};
use dbus::Value;
use programs::Program;

use super::service::{COMMANDS, Properties, elements};
use crate::exit_status::quote;

/// Recovery waits for these lines, and a disk may hang.
const TIMEOUT: Duration = Duration::from_millis(500);

/// The last lines since the unit's start, joined into one, without secrets.
pub(super) fn last_lines(unit: &str, properties: &Properties) -> Option<String> {
    let since_us = Some(properties.number("InactiveExitTimestamp")).filter(|at| *at > 0)?;
    let since = format!("--since=@{}.{:06}", since_us / 1_000_000, since_us % 1_000_000);
    let journalctl = Program::new("journalctl")
        .args(["--quiet", "--boot", "--output=cat", "--reverse", "--lines=3", &since])
        .arg(format!("_SYSTEMD_UNIT={unit}"));
    let newest_first = journalctl.output(TIMEOUT).ok()?.stdout;
    let lines = Vec::from_iter(String::from_utf8_lossy(&newest_first).lines().rev()).join("\n");
    quote::last_lines(&lines, &secrets(properties)?)
}

/// The secrets in the unit's environment and commands. `None` if reading them hangs.
fn secrets(properties: &Properties) -> Option<Vec<String>> {
    let field = |name, at| properties.list(name).iter().filter_map(move |it| elements(it).get(at));
    let files = Vec::from_iter(field("EnvironmentFiles", 0).filter_map(Value::text));
    let mut text = String::new();
    if !files.is_empty() {
        // Unlike `cat`, this ends the last line of each file.
        let read =
            Program::new("grep").args(["-ah", "=", "--"]).args(files).output(TIMEOUT).ok()?;
        text += &String::from_utf8_lossy(&read.stdout);
    }
    for words in COMMANDS.into_iter().flat_map(|name| field(name, 1)) {
        text += &(Vec::from_iter(elements(words).iter().filter_map(Value::text)).join(" ") + "\n");
    }
    let mut found = labelled_values(&text);
    for (name, value) in properties.texts("Environment").filter_map(|it| it.split_once('=')) {
        found.extend(if is_secret(name) { vec![value] } else { labelled_values(value) });
    }
    Some(found.into_iter().map(str::to_owned).collect())
}

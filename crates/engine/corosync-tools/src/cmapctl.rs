//! `corosync-cmapctl`: read, change and watch the engine's map.
//!
//! Source: `spec/corosync-conf-and-tools.md` §6.2.

use super::cmap_text::{Change, read_line, read_value};
use super::{getopt, print_error, print_out};
use base::text::strerror;
use corosync_client::cmap::{
    Cmap, Map, TRACK_ADD_EVENTS, TRACK_DELETE_EVENTS, TRACK_MODIFY_EVENTS, TRACK_PREFIX, Value,
};
use corosync_client::{CsError, retry};
use std::fmt::Write;
use std::io::{BufRead, Read};
use std::time::Duration;

const USAGE: &str = include_str!("cmapctl_usage.txt");
const CLEARABLE: [&str; 5] = ["knet", "ipc", "totem", "schedmiss", "all"];

#[derive(Clone, PartialEq, Eq)]
enum Action {
    Print,
    Get,
    Set,
    Delete,
    DeletePrefix,
    Load(String),
    Clear(String),
    Track,
    TrackPrefix,
}

/// How values are shown.
#[derive(Clone, Copy, Default)]
struct Style {
    /// Print the content of binary values (`-b`).
    binary: bool,
    /// Omit the key and the type (`-q`).
    quiet: bool,
}

pub(super) fn run(args: &[String]) -> i32 {
    let program = args.first().map_or("corosync-cmapctl", String::as_str);
    let flag = |letter| getopt::short(letter, false);
    let with = |letter| getopt::short(letter, true);
    let known = [
        flag('h'),
        flag('g'),
        flag('s'),
        flag('d'),
        flag('D'),
        flag('t'),
        flag('T'),
        flag('b'),
        flag('q'),
        with('p'),
        with('m'),
        with('C'),
    ];
    let parsed = getopt::parse(args.get(1..).unwrap_or_default(), &known);
    let (mut action, mut style, mut map) = (Action::Print, Style::default(), Map::Icmap);
    let before_error = parsed.errors.first().map_or(usize::MAX, |(at, _)| *at);
    for (letter, value) in parsed.options.iter().take(before_error) {
        let value = value.clone().unwrap_or_default();
        match letter {
            'h' => {
                print_out(USAGE);
                return 0;
            }
            'g' => action = Action::Get,
            's' => action = Action::Set,
            'd' => action = Action::Delete,
            'D' => action = Action::DeletePrefix,
            't' => action = Action::Track,
            'T' => action = Action::TrackPrefix,
            'b' => style.binary = true,
            'q' => style.quiet = true,
            'p' => action = Action::Load(value),
            'C' if CLEARABLE.contains(&value.as_str()) => {
                map = Map::Stats;
                action = Action::Clear(value);
            }
            'C' => {
                print_error(
                    "argument to -C should be 'knet', 'totem', 'ipc', 'schedmiss' or 'all'",
                );
                return 1;
            }
            'm' => match value.as_str() {
                "icmap" | "default" => map = Map::Icmap,
                "stats" => map = Map::Stats,
                _ => {
                    print_error("invalid map name, must be 'default', 'icmap' or 'stats'");
                    return 1;
                }
            },
            _ => {}
        }
    }
    if parsed.print_error(program) {
        return 1;
    }
    let keys = parsed.words;
    match action {
        Action::Get
        | Action::Set
        | Action::Delete
        | Action::DeletePrefix
        | Action::Track
        | Action::TrackPrefix
            if keys.is_empty() =>
        {
            print_error("Expected key after options");
            return 1;
        }
        _ => {}
    }
    let connected = retry(10, Duration::from_secs(1), || Cmap::connect_to(map));
    let mut cmap = match connected {
        Ok(cmap) => cmap,
        Err(error) => {
            print_error(format_args!("Failed to initialize the cmap API. Error {error}"));
            return 1;
        }
    };
    match perform(&mut cmap, &action, &keys, style) {
        Ok(status) => status,
        Err(error_text) => {
            print_error(error_text);
            1
        }
    }
}

fn perform(cmap: &mut Cmap, action: &Action, keys: &[String], style: Style) -> Result<i32, String> {
    match action {
        Action::Print => print(cmap, keys, style),
        Action::Get => {
            for key in keys {
                let value =
                    cmap.get(key).map_err(|error| format!("Can't get key {key}. Error {error}"))?;
                print_out(&line(key, &value, style));
            }
            Ok(0)
        }
        Action::Set => match keys {
            [key, kind, value, ..] => set(cmap, key, kind, value).map(|()| 0),
            _ => Err("At least 3 parameters are expected for set".into()),
        },
        Action::Delete => {
            for key in keys {
                delete(cmap, key)?;
            }
            Ok(0)
        }
        Action::DeletePrefix => {
            for prefix in keys {
                delete_prefix(cmap, prefix);
            }
            Ok(0)
        }
        Action::Load(file) => load(cmap, file),
        Action::Clear(what) => cmap
            .set(&format!("stats.clear.{what}"), &Value::U32(1))
            .map(|()| 0)
            .map_err(|error| format!("Failed to clear {what} stats. Error {error}")),
        Action::Track => track(cmap, keys, 0, style),
        Action::TrackPrefix => track(cmap, keys, TRACK_PREFIX, style),
    }
}

fn print(cmap: &mut Cmap, prefixes: &[String], style: Style) -> Result<i32, String> {
    let mut found = prefixes.is_empty();
    let all = [String::new()];
    let prefixes = if prefixes.is_empty() { &all } else { prefixes };
    for prefix in prefixes {
        let entries = cmap
            .entries(prefix)
            .map_err(|error| format!("Can't get iteration of {prefix}. Error {error}"))?;
        found |= !entries.is_empty();
        let mut text = String::new();
        for (key, value) in &entries {
            text.push_str(&line(key, value, style));
        }
        print_out(&text);
    }
    Ok(i32::from(!found))
}

fn line(key: &str, value: &Value, style: Style) -> String {
    let kind = value.kind().as_str();
    let mut text = match (style.quiet, value) {
        (false, Value::Bin(_)) => format!("{key} ({kind})"),
        (false, _) => format!("{key} ({kind}) = "),
        // In quiet mode, upstream still prints this end of `KEY (bin)`.
        (true, Value::Bin(_)) => "bin)".to_owned(),
        (true, _) => String::new(),
    };
    match value {
        Value::Str(value) => text.push_str(value),
        Value::Float(value) => text.push_str(&fixed(f64::from(*value))),
        Value::Double(value) => text.push_str(&fixed(*value)),
        Value::Bin(bytes) if style.binary => {
            text.push_str(" = ");
            text.push_str(&escaped(bytes));
        }
        Value::Bin(_) => {}
        integer => {
            if let Some(number) = integer.as_i128() {
                let _ = write!(text, "{number}");
            }
        }
    }
    text.push('\n');
    text
}

/// Formats a number like C's `%f`.
fn fixed(value: f64) -> String {
    if value.is_nan() { "nan".to_owned() } else { format!("{value:.6}") }
}

fn escaped(bytes: &[u8]) -> String {
    if bytes.is_empty() {
        return "*empty*".to_owned();
    }
    let mut text = String::new();
    for byte in bytes {
        match byte {
            b'\\' => text.push_str("\\\\"),
            0x20..=0x7e => text.push(char::from(*byte)),
            // Sign extension: upstream prints a signed char as an int.
            0x80.. => {
                let _ = write!(text, "\\xFFFFFF{byte:02X}");
            }
            _ => {
                let _ = write!(text, "\\x{byte:02X}");
            }
        }
    }
    text
}

fn set(cmap: &mut Cmap, key: &str, kind: &str, text: &str) -> Result<(), String> {
    let value = read_value(kind, text, read_binary)?;
    // Upstream's library rejects an empty binary value, although the engine would accept it.
    let done = if value == Value::Bin(Vec::new()) {
        Err(CsError::INVALID_PARAM)
    } else {
        cmap.set(key, &value)
    };
    done.map_err(|error| format!("Failed to set key {key}. Error {error}"))
}

fn read_binary(path: &str) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let read = if path == "-" {
        std::io::stdin().lock().read_to_end(&mut bytes).map(|_| ())
    } else {
        std::fs::read(path).map(|content| bytes = content)
    };
    read.map(|()| bytes).map_err(|error| format!("Can't open input file: {}", strerror(&error)))
}

fn delete(cmap: &mut Cmap, key: &str) -> Result<(), String> {
    cmap.delete(key).map_err(|error| format!("Can't delete key {key}. Error {error}"))
}

/// Deletes all keys with a prefix, and reports failures without stopping.
fn delete_prefix(cmap: &mut Cmap, prefix: &str) {
    match cmap.keys(prefix) {
        Ok(keys) => {
            for (key, _) in keys {
                if let Err(error_text) = delete(cmap, &key) {
                    print_error(error_text);
                }
            }
        }
        Err(error) => print_error(format_args!("Can't get iteration of {prefix}. Error {error}")),
    }
}

fn load(cmap: &mut Cmap, path: &str) -> Result<i32, String> {
    let text = match std::fs::read(path) {
        Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
        Err(error) => {
            print_error(format_args!("Couldn't open file.: {}", strerror(&error)));
            // Upstream also exits with status 0 here.
            return Ok(0);
        }
    };
    for change in text.lines().filter_map(read_line) {
        match change? {
            Change::Set { key, kind, value } => set(cmap, key, kind, value)?,
            Change::DeletePrefix(prefix) => delete_prefix(cmap, prefix),
            Change::Delete(key) => {
                if let Err(error_text) = delete(cmap, key) {
                    print_error(error_text);
                }
            }
        }
    }
    Ok(0)
}

/// Prints changes until the user quits. `prefix` is `TRACK_PREFIX`, or 0 for exact keys.
fn track(cmap: &mut Cmap, keys: &[String], prefix: u32, style: Style) -> Result<i32, String> {
    let events = TRACK_ADD_EVENTS | TRACK_DELETE_EVENTS | TRACK_MODIFY_EVENTS;
    let mut tracks = Vec::new();
    for key in keys {
        let track = cmap
            .track(key, events | prefix)
            .map_err(|error| format!("Failed to add tracking function. Error {error}"))?;
        tracks.push(track);
    }
    print_out("Type \"q\" to finish\n");
    let lost = |error: CsError| format!("Could not dispatch cmap events. Error {error}");
    let mut input = std::io::stdin().lock();
    loop {
        let (event_came, input_came) = wait(cmap, &input);
        if event_came {
            while let Some(event) = cmap.dispatch().map_err(lost)? {
                let (word, value) = match event.event {
                    TRACK_ADD_EVENTS => ("create", event.new),
                    TRACK_DELETE_EVENTS => ("delete", event.old),
                    _ => ("modify", event.new),
                };
                // A counter's notification may lack the value; fetch the current one.
                let value = match value {
                    Some(value) => Some(value),
                    None => cmap.get(&event.key).ok(),
                };
                if let Some(value) = value {
                    print_out(&format!("{word}> {}", line(&event.key, &value, style)));
                }
            }
        }
        if input_came {
            let mut typed = String::new();
            // Treat a read error as end of input.
            let got = input.read_line(&mut typed).unwrap_or(0);
            if got == 0 || typed.starts_with('q') {
                break;
            }
        }
    }
    for track in tracks {
        cmap.untrack(track).map_err(lost)?;
    }
    Ok(0)
}

/// Waits for an event or a line of input. Returns whether each of them has arrived, in this order.
fn wait(cmap: &Cmap, input: &std::io::StdinLock<'_>) -> (bool, bool) {
    use rustix::event::{PollFd, PollFlags, poll};
    use std::os::fd::AsFd;
    let mut fds = [
        PollFd::from_borrowed_fd(cmap.fd(), PollFlags::IN),
        PollFd::from_borrowed_fd(input.as_fd(), PollFlags::IN),
    ];
    // If interrupted, report nothing; the caller retries.
    match poll(&mut fds, None) {
        Ok(_) => (!fds[0].revents().is_empty(), !fds[1].revents().is_empty()),
        Err(_) => (false, false),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_shown_as_upstream_shows_them() {
        let plain = Style::default();
        let quiet = Style { quiet: true, ..plain };
        let both = Style { quiet: true, binary: true };
        let binary = Style { binary: true, ..plain };
        let bin = Value::Bin(b"a\\b\xff\n".to_vec());
        for (value, style, text) in [
            (Value::I8(-5), plain, "k (i8) = -5\n"),
            (Value::Float(1.5), plain, "k (flt) = 1.500000\n"),
            (Value::Double(f64::NAN), plain, "k (dbl) = nan\n"),
            (Value::Str("a b".to_owned()), quiet, "a b\n"),
            (bin.clone(), plain, "k (bin)\n"),
            (bin.clone(), quiet, "bin)\n"),
            (bin.clone(), binary, "k (bin) = a\\\\b\\xFFFFFFFF\\x0A\n"),
            (bin, both, "bin) = a\\\\b\\xFFFFFFFF\\x0A\n"),
            (Value::Bin(vec![]), binary, "k (bin) = *empty*\n"),
        ] {
            assert_eq!(line("k", &value, style), text);
        }
    }
}

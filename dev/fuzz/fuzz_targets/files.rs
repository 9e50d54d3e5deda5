//! Fuzzes the input of the engine's tools: flight recorder files (`corosync-blackbox`), XML
//! configurations (`corosync-xmlproc`), cmap changes (`corosync-cmapctl -p`), and the D-Bus
//! daemon's reply when `corosync-notifyd` authenticates.
#![no_main]

use std::io::{self, Read, Write};

use corosync_tools::cmap_text::{Change, read_line, read_value};
use dbus::authenticate;
use libfuzzer_sys::fuzz_target;

fn run(name: &str, args: &[&str]) -> i32 {
    let applets = corosync_tools::applets();
    let applet = applets.iter().find(|applet| applet.name == name).expect("a tool of ours");
    let args: Vec<String> =
        std::iter::once(&name).chain(args).map(|word| word.to_string()).collect();
    (applet.run)(&args)
}

/// Prepends a consistent flight recorder header, which the fuzzer would not guess.
fn as_flight_data(data: &[u8]) -> Vec<u8> {
    let words = (data.len() / 4) as u32;
    let (end, start) = (words.saturating_sub(1), 0);
    let head = [0, 0xccbb_ccbb, 0xbbcc_bbcc, 2, 0, words, end, start, 1, words + end + start + 1];
    let mut file: Vec<u8> = head.iter().flat_map(|word| word.to_ne_bytes()).collect();
    file.extend_from_slice(data);
    file
}

/// Values that these lines set must survive printing and parsing by `corosync-cmapctl`.
fn change_map(text: &str) {
    for change in text.lines().filter_map(read_line).flatten() {
        let Change::Set { key, kind, value } = change else { continue };
        let is_word = |word: &str| !word.is_empty() && !word.contains([' ', '\0']);
        assert!([key, kind, value].into_iter().all(is_word));
        let read = |text: &str| read_value(kind, text, |name| Ok(name.as_bytes().to_vec()));
        let Ok(set) = read(value) else { continue };
        assert_eq!(set.kind().as_str(), kind);
        if let Some(number) = set.as_i128() {
            assert_eq!(read(&number.to_string()), Ok(set));
        }
    }
}

/// A fake bus daemon with a fixed reply.
struct Daemon<'a> {
    says: &'a [u8],
    heard: Vec<u8>,
}

impl Read for Daemon<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.says.read(buffer)
    }
}

impl Write for Daemon<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.heard.write(bytes)
    }
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Only a complete "OK" line authenticates the client, and later bytes stay unread.
fn greet(says: &[u8]) {
    let mut daemon = Daemon { says, heard: Vec::new() };
    let is_in = authenticate(&mut daemon, 0).is_ok();
    let line = says.windows(2).position(|end| end == b"\r\n").map(|end| &says[..end + 2]);
    let welcome = line.filter(|line| line.starts_with(b"OK ") && line.len() <= 512);
    assert_eq!(is_in, welcome.is_some());
    assert_eq!(is_in, daemon.heard.ends_with(b"BEGIN\r\n"));
    if let Some(line) = welcome {
        assert_eq!(daemon.says.len(), says.len() - line.len());
    }
}

fuzz_target!(|data: &[u8]| {
    let Some((which, data)) = data.split_first() else { return };
    match which & 12 {
        4 => return greet(data),
        8 => return change_map(&String::from_utf8_lossy(data)),
        _ => {}
    }
    let path = format!("/dev/shm/fuzz-files-{}", std::process::id());
    // Run the tools only on readable input; otherwise they just print errors.
    if which & 1 == 0 {
        let bytes = if which & 2 == 0 { as_flight_data(data) } else { data.to_vec() };
        let Ok(entries) = qb::log::blackbox::decode(&bytes) else { return };
        let text: usize = entries.iter().map(|entry| entry.message.len()).sum();
        // The limit is high because a width in a format string expands a few bytes into many.
        assert!(text <= 1000 * bytes.len(), "{text} bytes of text");
        std::fs::write(&path, bytes).expect("room");
        assert_eq!(run("corosync-blackbox", &["-f", &path, "-j"]), 0);
    } else if std::str::from_utf8(data).is_ok_and(|text| xml::parse(text).is_ok()) {
        std::fs::write(&path, data).expect("room");
        assert_eq!(run("corosync-xmlproc", &[&path, "/dev/null"]), 0);
    }
    let _ = std::fs::remove_file(&path);
});

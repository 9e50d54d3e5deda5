//! The values that Quorate manages in sbd's settings file. No I/O.

use cib::fencing::watchdog::{DERIVED, SbdTimeout, setting};
use pacemaker_client::sbd::arguments;
use serde::{Deserialize, Serialize};

/// The kernel module that provides the watchdog.
const DRIVER: &str = "QUORATE_WATCHDOG_DRIVER";
const ACTION: &str = "SBD_TIMEOUT_ACTION";

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Settings {
    /// Empty for watchdog-only fencing.
    pub disks: Vec<String>,
    pub watchdog: Watchdog,
    pub timeout_s: u32,
    pub is_derived: bool,
    /// The time for a crash dump before the reset; 0 for none.
    pub crashdump_s: u32,
    /// `SBD_PACEMAKER=no`: sbd watches only the disks.
    pub ignores_pacemaker: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Watchdog {
    pub device: String,
    /// The kernel module to load before sbd starts.
    pub driver: Option<String>,
}

fn options(text: &str) -> Vec<(char, &str)> {
    arguments::options(setting(text, "SBD_OPTS").unwrap_or_default().split_whitespace())
}

/// Returns `file` with this value of an option in `SBD_OPTS`, or without the option.
fn with_option(file: &[u8], letter: char, value: Option<&str>) -> Vec<u8> {
    let text = String::from_utf8_lossy(file);
    let mut options = options(&text);
    if arguments::value(&options, letter) == value {
        return file.to_vec();
    }
    options.retain(|it| it.0 != letter);
    options.extend(value.map(|value| (letter, value)));
    let words =
        options.iter().map(|(letter, value)| format!("-{letter} {value}").trim_end().to_owned());
    with_values(file, &[("SBD_OPTS", Vec::from_iter(words).join(" "))])
}

/// Returns `file` with the name under which sbd looks for its node and its slot. Without one, sbd
/// takes the host name.
pub fn with_node(file: &[u8], node: Option<&str>) -> Vec<u8> {
    with_option(file, 'n', node)
}

impl Settings {
    pub fn read(file: &[u8]) -> Settings {
        let text = String::from_utf8_lossy(file);
        let value = |name| setting(&text, name).filter(|it| !it.is_empty());
        let timeout = SbdTimeout::of_settings(&text);
        let option = |letter| arguments::value(&options(&text), letter);
        Settings {
            disks: cib::fencing::watchdog::disks(&text),
            watchdog: Watchdog {
                device: option('w')
                    .or(value("SBD_WATCHDOG_DEV"))
                    .unwrap_or("/dev/watchdog")
                    .to_owned(),
                driver: value(DRIVER).map(str::to_owned),
            },
            timeout_s: timeout.seconds(),
            is_derived: timeout.is_derived(value(DERIVED)),
            crashdump_s: option('C').and_then(|it| it.parse().ok()).unwrap_or(0),
            ignores_pacemaker: value("SBD_PACEMAKER").and_then(base::value::parse_bool)
                == Some(false),
        }
    }

    /// The longest time from a fault to the reset.
    pub fn reset_s(&self) -> u32 {
        self.timeout_s.saturating_add(self.crashdump_s)
    }

    /// Returns `file` with these settings.
    pub fn written_to(&self, file: &[u8]) -> Vec<u8> {
        let text = String::from_utf8_lossy(file);
        let timeout = self.timeout_s.to_string();
        let mut values = vec![
            ("SBD_WATCHDOG_DEV", self.watchdog.device.clone()),
            ("SBD_WATCHDOG_TIMEOUT", timeout.clone()),
            ("SBD_DEVICE", self.disks.join(";")),
            ("SBD_PACEMAKER", if self.ignores_pacemaker { "no" } else { "yes" }.into()),
            (DERIVED, if self.is_derived { timeout } else { String::new() }),
            (DRIVER, self.watchdog.driver.clone().unwrap_or_default()),
        ];
        // sbd and Pacemaker have different defaults.
        if setting(&text, "SBD_SYNC_RESOURCE_STARTUP").is_none() {
            values.push(("SBD_SYNC_RESOURCE_STARTUP", "yes".into()));
        }
        let mut file = with_option(file, 'w', None);
        if Settings::read(&file).crashdump_s != self.crashdump_s {
            let seconds = (self.crashdump_s > 0).then(|| self.crashdump_s.to_string());
            file = with_option(&file, 'C', seconds.as_deref());
            let action = if self.crashdump_s > 0 { "flush,crashdump" } else { "flush,reboot" };
            values.push((ACTION, action.into()));
        }
        with_values(&file, &values)
    }
}

/// Sets these values in a file of `NAME=VALUE` lines, preserving all other lines.
fn with_values(text: &[u8], values: &[(&str, String)]) -> Vec<u8> {
    let mut lines: Vec<Vec<u8>> =
        text.split_inclusive(|c| *c == b'\n').map(<[u8]>::to_vec).collect();
    if let Some(last) = lines.last_mut().filter(|line| !line.ends_with(b"\n")) {
        last.push(b'\n');
    }
    for (name, value) in values {
        let new = format!("{name}=\"{value}\"\n").into_bytes();
        let sets_name = |line: &Vec<u8>| {
            let line = line.trim_ascii_start();
            line.strip_prefix(name.as_bytes()).is_some_and(|rest| rest.starts_with(b"="))
        };
        // The last assignment wins when the file is read.
        match lines.iter().rposition(sets_name) {
            Some(at) => lines[at] = new,
            None if value.is_empty() => {}
            None => lines.push(new),
        }
    }
    lines.concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_another_node_is_replaced() {
        for options in ["-v", "\"-n v1 -v\"", "'-vnv1'\r", "\"-v -n 'v1'\""] {
            let file = with_node(format!("SBD_OPTS={options}\n").as_bytes(), Some("v3"));
            assert_eq!(file, b"SBD_OPTS=\"-v -n v3\"\n", "{options}");
            assert_eq!(with_node(&file, None), b"SBD_OPTS=\"-v\"\n");
        }
    }

    #[test]
    fn settings_change_and_comments_stay() {
        let before = b"# SBD_DEVICE=\"\" is a list\r\nSBD_DEVICE=\"/old\"\nSBD_OPTS=\"-v\"";
        let wanted = Settings {
            disks: vec!["/a".into(), "/b".into()],
            watchdog: Watchdog { device: "/dev/w".into(), driver: Some("softdog".into()) },
            timeout_s: 11,
            is_derived: true,
            crashdump_s: 60,
            ignores_pacemaker: false,
        };
        let after = String::from_utf8(wanted.written_to(before)).unwrap();
        let start = "# SBD_DEVICE=\"\" is a list\r\nSBD_DEVICE=\"/a;/b\"\nSBD_OPTS=\"-v -C 60\"\n";
        assert!(after.starts_with(start), "{after}");
        assert_eq!(Settings::read(after.as_bytes()), wanted);
        assert!(!Settings::read(format!("{after}SBD_WATCHDOG_TIMEOUT=30").as_bytes()).is_derived);
        let plain = Settings { timeout_s: 5, ..Settings::read(b"") };
        assert_eq!(Settings::read(&plain.written_to(after.as_bytes())), plain);
    }
}

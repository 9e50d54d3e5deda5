//! How systemd starts sbd.

use std::fs;
use std::path::Path;

use ::cib::fencing::watchdog::setting;
use base::paths;

/// The properties of `sbd.service`. There are none without systemd.
pub(super) struct Unit(String);

impl Unit {
    pub(super) fn query() -> Unit {
        let args = ["show", "-p", "MainPID,ExecStart,Environment,EnvironmentFiles", "sbd.service"];
        let is_installed = !paths::is_relocated() && Path::new(super::PROGRAM).exists();
        Unit(
            is_installed.then(|| super::run("systemctl", &args).ok()).flatten().unwrap_or_default(),
        )
    }

    fn values(&self, name: &str) -> impl Iterator<Item = &str> {
        self.0.lines().filter_map(move |line| line.strip_prefix(name)?.strip_prefix('='))
    }

    pub(super) fn has_started(&self, pid: u32) -> bool {
        self.values("MainPID").any(|it| it.parse() == Ok(pid))
    }

    pub(super) fn files(&self) -> impl Iterator<Item = &str> {
        self.values("EnvironmentFiles").filter_map(|it| Some(it.rsplit_once(" (")?.0))
    }

    /// All assignments, in the form of one settings file.
    pub(super) fn environment(&self) -> String {
        let own = self.values("Environment").flat_map(words);
        let files = self.files().filter_map(|it| fs::read(it).ok());
        let files = files.map(|it| String::from_utf8_lossy(&it).into_owned());
        Vec::from_iter(own.chain(files)).join("\n")
    }

    pub(super) fn arguments(&self, environment: &str) -> Vec<String> {
        let mut fields = self.values("ExecStart").flat_map(|it| it.split(" ; "));
        let line = fields.find_map(|it| it.strip_prefix("argv[]=")).unwrap_or_default();
        let expand = |word: &str| match word.strip_prefix('$') {
            Some(name) => words(setting(environment, name.trim_matches(['{', '}'])).unwrap_or("")),
            None => vec![word.to_owned()],
        };
        line.split_whitespace().skip(1).flat_map(expand).collect()
    }
}

/// Splits at the blanks outside of quotes.
fn words(text: &str) -> Vec<String> {
    let mut is_quoted = false;
    let words = text.split(|c: char| {
        is_quoted ^= matches!(c, '"' | '\'');
        c.is_whitespace() && !is_quoted
    });
    words.filter(|it| !it.is_empty()).map(|it| it.replace(['"', '\''], "")).collect()
}

/// The settings file that sbd's unit reads, which need not exist.
pub fn settings_path() -> String {
    let usual: [&str; 2] = [&paths::SBD_SYSCONFIG, &paths::SBD_DEFAULT];
    let rank = |file: &&str| {
        let path = Path::new(file);
        (path.exists(), usual.contains(file), path.parent().is_some_and(Path::exists))
    };
    let unit = Unit::query();
    let found = unit.files().max_by_key(rank).or_else(|| usual.into_iter().max_by_key(rank));
    found.unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_expanded() {
        let unit = Unit(
            "MainPID=7\nExecStart={ path=/usr/sbin/sbd ; argv[]=/usr/sbin/sbd $SBD_OPTS watch ; \
             pid=6 }\nEnvironment=A=1 \"SBD_OPTS=-n a\"\nEnvironmentFiles=/none/sbd (ignore_errors=yes)"
                .into(),
        );
        assert!(unit.has_started(7) && !unit.has_started(6));
        assert_eq!(Vec::from_iter(unit.files()), ["/none/sbd"]);
        assert_eq!(unit.arguments(&unit.environment()), ["-n", "a", "watch"]);
        assert_eq!(unit.arguments("SBD_OPTS=\"-n 'b'\"\r\n"), ["-n", "b", "watch"]);
    }
}

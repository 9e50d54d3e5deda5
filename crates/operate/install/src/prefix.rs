//! The installation prefix. Some files ignore it, because other software expects them at fixed
//! locations.

use std::path::{Component, Path, PathBuf};

/// The base folder for programs, manual pages and schemas: `/usr`, `/usr/local`, `/opt/quorate`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prefix(String);

impl Default for Prefix {
    fn default() -> Prefix {
        Prefix("/usr".into())
    }
}

impl Prefix {
    pub fn parse(text: &str) -> Result<Prefix, String> {
        let refuse = |reason: &str| Err(format!("invalid prefix `{text}`: {reason}"));
        let trimmed = text.trim_end_matches('/');
        if !text.starts_with('/') {
            return refuse("expected an absolute path, such as /usr, /usr/local or /opt/quorate");
        }
        if trimmed.is_empty() {
            return refuse("files would be installed into /share; use /usr instead");
        }
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._+-".contains(c);
        if let Some(odd) = trimmed.chars().find(|c| !is_plain(*c)) {
            return refuse(&format!(
                "it contains {odd:?}; the path is used in unit files and scripts, so only \
                 letters, digits and . _ + - are allowed"
            ));
        }
        let parts: Vec<_> = Path::new(trimmed).components().collect();
        if parts.contains(&Component::ParentDir) || trimmed.contains("//") {
            return refuse("expected a path without `..` and `//`");
        }
        for volatile in ["/tmp", "/run", "/proc", "/sys", "/dev", "/var/run", "/var/tmp"] {
            if Path::new(trimmed).starts_with(volatile) {
                return refuse(&format!(
                    "files under {volatile} do not survive a reboot or a clean-up; use /usr, \
                     /usr/local or /opt/quorate"
                ));
            }
        }
        Ok(Prefix(trimmed.to_owned()))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    pub fn is_default(&self) -> bool {
        self.0 == "/usr"
    }

    /// The path of the executable.
    pub fn program(&self) -> PathBuf {
        self.path(base::program::MAIN)
    }

    /// Where to install a file whose default path is `/usr/FILE`.
    pub fn path(&self, file: &str) -> PathBuf {
        if self.is_default() {
            return Path::new("/usr").join(file);
        }
        // OCF agents and fence agents are only searched for under /usr. systemd and D-Bus read
        // locally installed files from /etc.
        if file.starts_with("lib/ocf/") || file.starts_with("sbin/fence_") {
            return Path::new("/usr").join(file);
        }
        for (usual, local) in [
            ("lib/systemd/", "systemd"),
            ("lib/sysusers.d/", "sysusers.d"),
            ("lib/tmpfiles.d/", "tmpfiles.d"),
            ("share/dbus-1/", "dbus-1"),
        ] {
            if let Some(rest) = file.strip_prefix(usual) {
                return Path::new("/etc").join(local).join(rest);
            }
        }
        Path::new(&self.0).join(file)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_works_or_is_refused_with_the_reason() {
        for (text, path) in
            [("/usr", "/usr"), ("/usr/local/", "/usr/local"), ("/opt/q-1", "/opt/q-1")]
        {
            assert_eq!(Prefix::parse(text).map(|p| p.0), Ok(path.to_owned()));
        }
        for (text, reason) in [
            ("", "absolute"),
            ("usr", "absolute"),
            ("/", "/share"),
            ("/opt/my programs", "' '"),
            ("/opt/100%", "'%'"),
            ("/opt/../usr", "`..`"),
            ("/tmp/x", "reboot"),
        ] {
            let refusal = Prefix::parse(text).unwrap_err();
            assert!(refusal.contains(reason), "{refusal}");
        }
    }

    #[test]
    fn fixed_locations_ignore_the_prefix() {
        let local = Prefix::parse("/usr/local").unwrap();
        for (file, path) in [
            ("sbin/corosync", "/usr/local/sbin/corosync"),
            ("share/man/man8/crm.8", "/usr/local/share/man/man8/crm.8"),
            ("lib/pacemaker/pacemaker-based", "/usr/local/lib/pacemaker/pacemaker-based"),
            ("lib/ocf/resource.d/pacemaker/ping", "/usr/lib/ocf/resource.d/pacemaker/ping"),
            ("sbin/fence_watchdog", "/usr/sbin/fence_watchdog"),
            ("lib/systemd/system/corosync.service", "/etc/systemd/system/corosync.service"),
            ("lib/tmpfiles.d/quorate.conf", "/etc/tmpfiles.d/quorate.conf"),
        ] {
            assert_eq!(local.path(file), Path::new(path));
        }
        let usual = Prefix::default();
        assert_eq!(usual.path("sbin/corosync"), Path::new("/usr/sbin/corosync"));
        assert_eq!(usual.path("lib/tmpfiles.d/q"), Path::new("/usr/lib/tmpfiles.d/q"));
    }
}

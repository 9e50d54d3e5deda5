//! Keeps commands from changing `corosync.conf` on Proxmox VE.
//!
//! Its cluster file system has the original, and copies it over the local file at its start and
//! after each change. A local change would be undone on one node after the other.

use std::path::Path;

use base::paths::{COROSYNC_CONF, PROXMOX_CONF};

use crate::text::Conf;

const VERSION: &str = "totem.config_version";

/// Checks that a command may replace the local file with `new`, or delete it (`None`).
///
/// # Errors
/// Proxmox VE manages the file. The message has the lines to change in the original.
pub fn check_change(new: Option<&[u8]>) -> Result<(), String> {
    check_at(PROXMOX_CONF.path(), new)
}

fn check_at(path: &Path, new: Option<&[u8]>) -> Result<(), String> {
    if !path.exists() {
        return Ok(());
    }
    let original = std::fs::read(path).ok();
    let advice = match original.zip(new).and_then(|(original, new)| changes(&original, new)) {
        Some(lines) => format!("Change these lines in that file instead:\n{}", lines.trim_end()),
        None => "Use `pvecm`, or edit that file and raise its config_version".to_owned(),
    };
    Err(format!(
        "nothing was changed: Proxmox VE overwrites {COROSYNC_CONF} with {}. {advice}",
        path.display()
    ))
}

/// The difference between the files, with the higher `config_version` that Proxmox VE requires.
/// `None` if they are the same or cannot be parsed.
fn changes(original: &[u8], new: &[u8]) -> Option<String> {
    let version = |text| Conf::parse(text).ok()?.get(VERSION).ok()?.pop()?.parse::<u64>().ok();
    let next = version(original).unwrap_or(0).checked_add(1)?.max(version(new).unwrap_or(0));
    let mut conf = Conf::parse(new).ok().filter(|_| original != new)?;
    conf.set(VERSION, &next.to_string()).ok()?;
    Some(crate::text::diff(original, &conf.text(), 2))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scratch::temp_file;

    #[test]
    fn a_change_is_refused_with_its_lines_and_a_higher_version() {
        let conf = |token| format!("totem {{\n  config_version: 7\n  token: {token}\n}}\n");
        let file = temp_file(&std::env::temp_dir(), "pve", conf(1000).as_bytes()).unwrap();
        let refusal = check_at(file.path(), Some(conf(5000).as_bytes())).unwrap_err();
        let lines = "-  config_version: 7\n-  token: 1000\n+  config_version: 8\n+  token: 5000\n";
        assert!(refusal.contains(lines), "{refusal}");
        assert!(check_at(file.path(), None).unwrap_err().contains("pvecm"));
        assert_eq!(check_at(Path::new("/no/such/file"), None), Ok(()));
    }
}

//! Temporary files that are deleted on drop, and cleanup of those that killed processes left.

use std::io::{self, Write};
use std::path::Path;

use tempfile::NamedTempFile;

/// Creates a file in `dir` whose name begins with `name`. Only its owner can read it, because
/// configurations contain passwords.
///
/// # Errors
/// On error, no file is left behind.
pub fn temp_file(dir: &Path, name: &str, bytes: &[u8]) -> io::Result<NamedTempFile> {
    let prefix = format!("{name}-{}-", std::process::id());
    let file = tempfile::Builder::new().prefix(&prefix).suffix(".txt").tempfile_in(dir)?;
    file.as_file().write_all(bytes)?;
    file.as_file().sync_all()?;
    Ok(file)
}

/// Removes temporary files with this name that killed processes left behind.
pub fn remove_leftovers(dir: &Path, name: &str) {
    let Ok(entries) = std::fs::read_dir(dir) else { return };
    for entry in entries.flatten() {
        let file = entry.file_name();
        let numbers = file.to_str().and_then(|file| file.strip_prefix(name)?.strip_prefix('-'));
        let Some((pid, rest)) = numbers.and_then(|numbers| numbers.split_once('-')) else {
            continue;
        };
        let is_scratch =
            pid.parse::<u32>().is_ok() && (rest.ends_with(".txt") || rest.ends_with(".old"));
        if is_scratch && !Path::new("/proc").join(pid).exists() {
            // Another command may have removed it at the same moment.
            let _ = std::fs::remove_file(entry.path());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_of_killed_processes_are_removed() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().to_owned();
        // This pid is above the kernel's limit.
        let names =
            ["key-4194305-0.txt", "key-4194305-0.old", "key-x-0.txt", "key-4194305.txt", "key"];
        for name in names {
            std::fs::write(dir.join(name), "").unwrap();
        }
        let ours = temp_file(&dir, "key", b"1").unwrap();
        remove_leftovers(&dir, "key");
        assert_eq!(std::fs::read(ours.path()).unwrap(), b"1");
        let left = names.map(|name| dir.join(name).exists());
        assert_eq!(left, [false, false, true, true, true]);
        drop(ours);
    }
}

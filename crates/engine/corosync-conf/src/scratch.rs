//! Temporary files that are deleted on drop, and cleanup of those that killed processes left.

use std::fs::OpenOptions;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

/// A newly created file that is deleted on drop. Only its owner can read it, because configurations
/// contain passwords.
#[derive(Debug)]
pub struct TempFile {
    path: PathBuf,
}

impl TempFile {
    /// A file in `dir` whose name begins with `name`.
    ///
    /// # Errors
    /// On error, no file is left behind.
    pub fn new(dir: &Path, name: &str, bytes: &[u8]) -> io::Result<TempFile> {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let count = COUNT.fetch_add(1, Ordering::Relaxed);
        let path = dir.join(format!("{name}-{}-{count}.txt", std::process::id()));
        // A killed process with the same pid may have left this file.
        let _ = std::fs::remove_file(&path);
        let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path)?;
        let scratch = TempFile { path };
        file.write_all(bytes)?;
        file.sync_all()?;
        Ok(scratch)
    }

    pub fn path(&self) -> &Path {
        &self.path
    }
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

impl Drop for TempFile {
    fn drop(&mut self) {
        // The file no longer exists if the caller has renamed it to keep it.
        let _ = std::fs::remove_file(&self.path);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_of_killed_processes_are_removed() {
        let dir = std::env::temp_dir().join(format!("scratch-{}", std::process::id()));
        std::fs::create_dir_all(&dir).unwrap();
        // This pid is above the kernel's limit.
        let names =
            ["key-4194305-0.txt", "key-4194305-0.old", "key-x-0.txt", "key-4194305.txt", "key"];
        for name in names {
            std::fs::write(dir.join(name), "").unwrap();
        }
        let ours = TempFile::new(&dir, "key", b"1").unwrap();
        remove_leftovers(&dir, "key");
        assert_eq!(std::fs::read(ours.path()).unwrap(), b"1");
        let left = names.map(|name| dir.join(name).exists());
        assert_eq!(left, [false, false, true, true, true]);
        drop(ours);
        std::fs::remove_dir_all(&dir).unwrap();
    }
}

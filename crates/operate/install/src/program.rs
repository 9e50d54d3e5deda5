//! Finds the running executable, also in a chroot without `/proc`.

use std::env;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

const IN_PROC: &str = "/proc/self/exe";

/// The path of the executable under its own name, without symbolic links.
pub(crate) fn path() -> io::Result<PathBuf> {
    let file = fs::read_link(IN_PROC).or_else(|error| {
        let name = PathBuf::from(env::args_os().next().unwrap_or_default());
        let folders = env::split_paths(&env::var_os("PATH").unwrap_or_default()).collect();
        search(&name, folders).ok_or_else(|| {
            io::Error::new(
                error.kind(),
                format!("{IN_PROC}: {error}; mount /proc, or run quorate by its full path"),
            )
        })
    })?;
    Ok(base::program::main_file(&file))
}

/// A path from which the executable can be read. The one in `/proc` also works after the file has
/// been replaced.
pub(crate) fn source() -> io::Result<PathBuf> {
    if Path::new(IN_PROC).exists() { Ok(IN_PROC.into()) } else { path() }
}

/// Finds a command as a shell does.
fn search(name: &Path, folders: Vec<PathBuf>) -> Option<PathBuf> {
    let folders = if name.components().count() > 1 { vec![PathBuf::new()] } else { folders };
    let mut found = folders.iter().filter_map(|folder| folder.join(name).canonicalize().ok());
    found.find(|path| path.is_file())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::tests::Root;

    #[test]
    fn the_executable_is_found_by_its_path_or_its_name() {
        let root = Root::new("search");
        let program = root.0.join("program").canonicalize().ok();
        assert_eq!(search(&root.0.join("program"), Vec::new()), program);
        assert_eq!(search(Path::new("program"), vec!["/no".into(), root.0.clone()]), program);
        assert_eq!(search(Path::new("program"), vec!["/no".into()]), None);
    }
}

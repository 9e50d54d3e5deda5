//! Reads an installed tree and groups its files by package.

use std::fs;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use crate::table::{PACKAGES, Package};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    /// The absolute path on the target system.
    pub path: String,
    pub content: Content,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    /// A symbolic link with this target.
    Link(String),
    Regular {
        bytes: Vec<u8>,
        is_executable: bool,
    },
}

/// Reads all files of a tree, sorted by path.
pub fn files(tree: &Path) -> io::Result<Vec<File>> {
    let mut files = Vec::new();
    collect(tree, "", &mut files)?;
    Ok(files)
}

/// Assigns the files to their packages. Packages without files are omitted.
pub fn group_by_package(files: &[File]) -> io::Result<Vec<(&'static Package, Vec<File>)>> {
    let of = |package: &Package| {
        files.iter().filter(|file| package.has(&file.path)).cloned().collect::<Vec<_>>()
    };
    let all = PACKAGES.iter().map(|package| (package, of(package)));
    let all: Vec<_> = all.filter(|(_, files)| !files.is_empty()).collect();
    if all.is_empty() {
        return Err(io::Error::other(
            "the folder contains no installed files; create them with `make packed`",
        ));
    }
    Ok(all)
}

fn collect(folder: &Path, path: &str, files: &mut Vec<File>) -> io::Result<()> {
    let mut entries = fs::read_dir(folder)?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(fs::DirEntry::file_name);
    for entry in entries {
        let name = entry.file_name().into_string().map_err(|name| {
            io::Error::other(format!(
                "{}: file name is not valid UTF-8: {name:?}; rename or remove the file",
                folder.display()
            ))
        })?;
        let (here, path) = (entry.path(), format!("{path}/{name}"));
        let kind = entry.file_type()?;
        if kind.is_dir() {
            collect(&here, &path, files)?;
            continue;
        }
        let content = if kind.is_symlink() {
            Content::Link(fs::read_link(&here)?.to_string_lossy().into_owned())
        } else {
            let is_executable = entry.metadata()?.permissions().mode() & 0o100 != 0;
            Content::Regular { bytes: fs::read(&here)?, is_executable }
        };
        files.push(File { path, content });
    }
    Ok(())
}

/// The highest glibc symbol version that an executable refers to, such as 2.34.
pub fn required_glibc(program: &[u8]) -> Option<(u32, u32)> {
    const MARK: &[u8] = b"GLIBC_";
    let version = |at: usize| {
        let rest = &program[at + MARK.len()..];
        let end = rest.iter().position(|byte| !byte.is_ascii_digit() && *byte != b'.')?;
        let text = std::str::from_utf8(&rest[..end]).ok()?;
        let mut numbers = text.split('.').map(str::parse);
        Some((numbers.next()?.ok()?, numbers.next()?.ok()?))
    };
    let marks = program.windows(MARK.len()).enumerate().filter(|(_, bytes)| *bytes == MARK);
    marks.filter_map(|(at, _)| version(at)).max()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_highest_glibc_version_is_required() {
        let program = b"\0GLIBC_2.2.5\0GLIBC_2.34\0GLIBC_PRIVATE\0GLIBC_2.9\0";
        assert_eq!(required_glibc(program), Some((2, 34)));
        assert_eq!(required_glibc(b"static"), None);
    }
}

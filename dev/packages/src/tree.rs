//! Reads an installed tree, with the changes that all distributions require.

use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use crate::architecture::Architecture;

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

const ELF: &[u8] = b"\x7fELF";

impl File {
    pub fn text(path: String, text: impl Into<Vec<u8>>) -> File {
        File { path, content: Content::Regular { bytes: text.into(), is_executable: false } }
    }

    /// The soname, such as `libSaLck.so.3`, if the file is one of the C libraries.
    pub fn soname(&self) -> Option<&str> {
        self.path.strip_prefix("/usr/lib/")?.strip_suffix(".0.0")
    }
}

/// A file at `path` plus `.gz`. Its header has no name and no time.
pub fn gzipped(path: &str, bytes: &[u8]) -> io::Result<File> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::best());
    encoder.write_all(bytes)?;
    let content = Content::Regular { bytes: encoder.finish()?, is_executable: false };
    Ok(File { path: format!("{path}.gz"), content })
}

/// Reads all files of a tree, sorted by path. Compresses manual pages, and strips programs and
/// libraries, for which it uses the temporary file `scratch`. Also returns their architecture.
pub fn files(tree: &Path, scratch: &Path) -> io::Result<(Vec<File>, Architecture)> {
    let mut files = Vec::new();
    collect(tree, "", &mut files)?;
    let architecture = architecture(&files)?;
    for file in &mut files {
        let Content::Regular { bytes, .. } = &mut file.content else { continue };
        if file.path.starts_with("/usr/share/man/") {
            *file = gzipped(&file.path, bytes)?;
        } else if bytes.starts_with(ELF) {
            *bytes =
                stripped(&tree.join(file.path.trim_start_matches('/')), architecture, scratch)?;
        }
    }
    Ok((files, architecture))
}

/// The architecture of the executable, which all other ELF files must have, too.
fn architecture(files: &[File]) -> io::Result<Architecture> {
    const PROGRAM: &str = "/usr/bin/quorate";
    let programs = || {
        files.iter().filter_map(|file| match &file.content {
            Content::Regular { bytes, .. } if bytes.starts_with(ELF) => {
                Some((&file.path, Architecture::of(bytes)))
            }
            _ => None,
        })
    };
    let fail = |text: String| Err(io::Error::other(text));
    let Some((_, found)) = programs().find(|(path, _)| *path == PROGRAM) else {
        return fail(
            "the folder contains no installed files; create them with `make packed`".into(),
        );
    };
    let Some(architecture) = found else {
        return fail(format!(
            "{PROGRAM} has an unknown architecture; add it to dev/packages/src/architecture.rs"
        ));
    };
    match programs().find(|(_, other)| *other != found) {
        Some((path, _)) => fail(format!(
            "{path} is not built for {}, as {PROGRAM} is; run `make clean` and build again",
            architecture.debian
        )),
        None => Ok(architecture),
    }
}

fn stripped(program: &Path, architecture: Architecture, scratch: &Path) -> io::Result<Vec<u8>> {
    let prefix = architecture.tool_prefix();
    let mut strip = Command::new(format!("{prefix}strip"));
    strip.args(["--strip-unneeded", "--remove-section=.comment", "-o"]).arg(scratch).arg(program);
    let status = strip.status().map_err(|error| {
        io::Error::other(format!(
            "cannot run {prefix}strip: {error}; install binutils for {}",
            architecture.debian
        ))
    })?;
    if !status.success() {
        return Err(io::Error::other(format!("cannot strip {}: {status}", program.display())));
    }
    let bytes = fs::read(scratch)?;
    fs::remove_file(scratch)?;
    Ok(bytes)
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
    if !program.starts_with(ELF) {
        return None;
    }
    memchr::memmem::find_iter(program, MARK).filter_map(version).max()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn elf(path: &str, machine: u8) -> File {
        File::text(path.into(), [ELF, &[2, 1], &[0; 12], &[machine, 0]].concat())
    }

    #[test]
    fn the_architecture_is_that_of_the_files() {
        for (machine, debian, rpm) in
            [(62, "amd64", "x86_64"), (183, "arm64", "aarch64"), (21, "ppc64el", "ppc64le")]
        {
            let files = [File::text("/etc/a".into(), "text"), elf("/usr/bin/quorate", machine)];
            let found = architecture(&files).unwrap();
            assert_eq!((found.debian, found.rpm), (debian, rpm));
        }
    }

    #[test]
    fn mixed_and_unknown_architectures_are_rejected() {
        let error = |files: &[File]| architecture(files).unwrap_err().to_string();
        let mixed = [elf("/usr/bin/quorate", 21), elf("/usr/lib/a.so", 62)];
        assert!(error(&mixed).starts_with("/usr/lib/a.so is not built for ppc64el"));
        assert!(error(&[elf("/usr/bin/quorate", 1)]).contains("unknown architecture"));
        assert!(error(&[File::text("/usr/bin/quorate".into(), ELF)]).contains("unknown"));
        assert!(error(&[]).contains("make packed"));
    }

    #[test]
    fn the_highest_glibc_version_is_required() {
        let program = b"\x7fELF\0GLIBC_2.2.5\0GLIBC_2.34\0GLIBC_PRIVATE\0GLIBC_2.9\0";
        assert_eq!(required_glibc(program), Some((2, 34)));
        assert_eq!(required_glibc(b"a text about GLIBC_2.99."), None);
    }
}

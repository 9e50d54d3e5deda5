//! The files that the executable does not contain, so that it can be built without them: the C
//! libraries of the AIS services (`libSaLck` and others, as in OpenAIS), the library for DLM
//! (`stonith-c`), and `quorate-dev`.

use std::borrow::Cow;
use std::fs;
use std::io;
use std::path::Path;

use crate::contents::{Content, Entry};
use crate::files::{below, with_path};
use crate::prefix::Prefix;

/// The executable with the scenarios, the simulator and the benchmarks.
pub const DEV_PROGRAM: &str = "quorate-dev";

/// Each library's name and the version in its soname.
const LIBRARIES: [(&str, u32); 7] = [
    ("SaAmf", 3),
    ("SaCkpt", 3),
    ("SaClm", 3),
    ("SaEvt", 3),
    ("SaLck", 3),
    ("SaMsg", 4),
    ("SaTmr", 3),
];

/// The libraries with their links and pkg-config files, and [`DEV_PROGRAM`]. They come from the folder where `make`
/// builds them, or from the installation that this executable belongs to. If neither has a library,
/// the copy installed below `root` is listed, so that an update does not remove it.
pub(crate) fn entries(root: &Path, prefix: &Prefix) -> io::Result<Vec<Entry>> {
    let program = crate::program::path()?;
    let (built, installed) =
        (program.with_file_name("libraries"), program.with_file_name("../lib"));
    let target = below(root, &prefix.path("lib"));
    let folders = [built.as_path(), &installed, &target];
    let mut entries = from_folders(&folders, prefix)?;
    entries.extend(dlm_library(&folders, &target, prefix)?);
    let path = prefix.program().with_file_name(DEV_PROGRAM);
    let sources = [program.with_file_name(DEV_PROGRAM), below(root, &path)];
    if let Some(source) = sources.iter().find(|source| source.is_file()) {
        let text = Cow::Owned(fs::read(source).map_err(with_path(source))?);
        entries.push(Entry { path, content: Content::File { text, is_executable: true } });
    }
    Ok(entries)
}

fn from_folders(folders: &[&Path], prefix: &Prefix) -> io::Result<Vec<Entry>> {
    let mut entries = Vec::new();
    for (name, major) in LIBRARIES {
        let (soname, file) = (format!("lib{name}.so.{major}"), format!("lib{name}.so.{major}.0.0"));
        let source = folders.iter().map(|folder| folder.join(&file)).find(|path| path.is_file());
        let Some(source) = source else { continue };
        let data = |bytes| Content::File { text: Cow::Owned(bytes), is_executable: false };
        let files = [
            (file.clone(), data(fs::read(&source).map_err(with_path(&source))?)),
            (soname.clone(), Content::Link(file.into())),
            (format!("lib{name}.so"), Content::Link(soname.into())),
            (format!("pkgconfig/lib{name}.pc"), data(pkg_config(name, prefix).into_bytes())),
        ];
        let entry = |(file, content)| Entry { path: prefix.path(&format!("lib/{file}")), content };
        entries.extend(files.map(entry));
    }
    Ok(entries)
}

/// The library with its links. `target` is the folder where they will be installed.
fn dlm_library(folders: &[&Path], target: &Path, prefix: &Prefix) -> io::Result<Vec<Entry>> {
    const FILE: &str = "libstonithd-quorate.so.1.0.0";
    const LOADED_AS: &str = "libstonithd.so.26";
    let source = folders.iter().map(|folder| folder.join(FILE)).find(|path| path.is_file());
    // Some distributions have Pacemaker's library in the same folder.
    let is_taken = target.join(LOADED_AS).canonicalize().is_ok_and(|file| !file.ends_with(FILE));
    let Some(source) = source.filter(|_| !is_taken) else { return Ok(Vec::new()) };
    let text = Cow::Owned(fs::read(&source).map_err(with_path(&source))?);
    let files = [
        (FILE, Content::File { text, is_executable: false }),
        ("libstonithd-quorate.so.1", Content::Link(FILE.into())),
        (LOADED_AS, Content::Link(FILE.into())),
    ];
    let entry = |(file, content)| Entry { path: prefix.path(&format!("lib/{file}")), content };
    Ok(files.map(entry).into())
}

fn pkg_config(name: &str, prefix: &Prefix) -> String {
    // The version is that of the last release of OpenAIS, which build scripts compare with.
    format!(
        "prefix={}\nlibdir=${{prefix}}/lib\nincludedir=${{prefix}}/include\n\nName: lib{name}\n\
         Description: an AIS service of Quorate\nVersion: 1.1.4\nLibs: -L${{libdir}} -l{name}\n\
         Cflags: -I${{includedir}} -I${{includedir}}/openais\n",
        prefix.as_str()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_library_for_dlm_does_not_replace_that_of_pacemaker() {
        let temporary = tempfile::tempdir().unwrap();
        let folder = temporary.path();
        let count = || dlm_library(&[folder], folder, &Prefix::default()).unwrap().len();
        fs::write(folder.join("libstonithd-quorate.so.1.0.0"), "ours").unwrap();
        assert_eq!(count(), 3);
        fs::write(folder.join("libstonithd.so.26"), "theirs").unwrap();
        assert_eq!(count(), 0);
    }

    #[test]
    fn a_built_library_gets_its_links_and_a_pkg_config_file() {
        let temporary = tempfile::tempdir().unwrap();
        let folder = temporary.path().to_owned();
        fs::write(folder.join("libSaMsg.so.4.0.0"), "code").unwrap();
        let entries =
            from_folders(&[&folder.join("missing"), &folder], &Prefix::parse("/opt/q").unwrap());
        fs::remove_dir_all(&folder).unwrap();
        let entries = entries.unwrap();
        let paths: Vec<_> =
            entries.iter().map(|it| it.path.strip_prefix("/opt/q/lib").unwrap()).collect();
        let expected =
            ["libSaMsg.so.4.0.0", "libSaMsg.so.4", "libSaMsg.so", "pkgconfig/libSaMsg.pc"];
        assert_eq!(paths, expected.map(Path::new));
        assert_eq!(entries[1].content, Content::Link(expected[0].into()));
    }
}

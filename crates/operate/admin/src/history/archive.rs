//! Creates and extracts the compressed tar archives of reports.
//!
//! Archives come from other nodes and are not trusted: extraction creates only directories and new
//! regular files, and only below the destination.

use std::fs;
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use super::logs;
use tar::{Archive, Builder, EntryType, Header};

/// The maximum extracted size of an archive, in bytes.
const EXTRACTED_MAX: u64 = 8 << 30;

/// Archives `dir` recursively, under the top-level directory name `top`.
pub fn pack(dir: &Path, top: &str, archive: &Path) -> io::Result<()> {
    // Owner only: even with secrets masked, a report reveals the cluster's internals.
    let file = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(archive)?;
    pack_to(dir, top, file)?.sync_all()
}

/// Like [`pack`], but writes to `out` and returns it.
pub fn pack_to<W: Write>(dir: &Path, top: &str, out: W) -> io::Result<W> {
    let out = bzip2::write::BzEncoder::new(out, bzip2::Compression::best());
    let mut out = Builder::new(out);
    append_tree(&mut out, dir, Path::new(top))?;
    out.into_inner()?.finish()
}

fn append_tree(out: &mut Builder<impl Write>, path: &Path, name: &Path) -> io::Result<()> {
    let meta = fs::symlink_metadata(path)?;
    let mut header = Header::new_gnu();
    header.set_mtime(u64::try_from(meta.mtime()).unwrap_or(0));
    header.set_username("root")?;
    header.set_groupname("root")?;
    if meta.is_dir() {
        header.set_entry_type(EntryType::Directory);
        header.set_mode(0o700);
        header.set_size(0);
        out.append_data(&mut header, name, io::empty())?;
        let mut entries = fs::read_dir(path)?.collect::<io::Result<Vec<_>>>()?;
        entries.sort_by_key(fs::DirEntry::file_name);
        for entry in entries {
            append_tree(out, &entry.path(), &name.join(entry.file_name()))?;
        }
    } else if meta.is_file() {
        // The file may still be growing, so take the size from the content read.
        let content = fs::read(path)?;
        header.set_entry_type(EntryType::Regular);
        header.set_mode(0o600);
        header.set_size(content.len() as u64);
        out.append_data(&mut header, name, content.as_slice())?;
    }
    Ok(())
}

/// Extracts an archive into `dest` and returns the number of entries. All must be under `top`.
pub fn unpack(archive: impl Read, top: &str, dest: &Path) -> io::Result<usize> {
    let archive = bzip2::read::BzDecoder::new(archive);
    unpack_tar(archive, dest, &|name| is_below(name, top), Links::Reject)
}

/// Extracts a report into `dest`, with any supported compression and any top-level directory.
pub fn unpack_report(archive: &Path, dest: &Path) -> io::Result<usize> {
    let is_inside = |name: &Path| {
        name.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
    };
    unpack_tar(logs::open(archive)?, dest, &is_inside, Links::Resolve)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Links {
    Reject,
    /// A link to a file of the archive becomes another name of that file; other links are skipped.
    /// Upstream's reports store a file once if all nodes have the same.
    Resolve,
}

/// Creates the links, given as their path and their target's, that lead to a file below `dest`.
fn resolve_links(links: &[(PathBuf, PathBuf)], dest: &Path) -> io::Result<()> {
    let dest = dest.canonicalize()?;
    for (path, target) in links {
        let target = target.canonicalize().ok();
        if let Some(target) = target.filter(|it| it.starts_with(&dest) && it.is_file()) {
            fs::hard_link(target, path)?;
        }
    }
    Ok(())
}

fn unpack_tar(
    archive: impl Read,
    dest: &Path,
    is_allowed: &dyn Fn(&Path) -> bool,
    links: Links,
) -> io::Result<usize> {
    let mut archive = Archive::new(archive.take(EXTRACTED_MAX));
    let (mut count, mut found_links) = (0, Vec::new());
    for entry in archive.entries()? {
        let mut entry = entry?;
        let name = entry.path()?.into_owned();
        if !is_allowed(&name) {
            return Err(invalid_data(&format!(
                "entry {} is outside the expected directory",
                name.display()
            )));
        }
        let path = dest.join(name);
        let folder = path.parent().unwrap_or(dest);
        let kind = entry.header().entry_type();
        if links == Links::Resolve {
            // An archive that was made from a list of files has no entries for their folders.
            fs::DirBuilder::new().mode(0o700).recursive(true).create(folder)?;
        }
        match kind {
            EntryType::Symlink | EntryType::Link if links == Links::Resolve => {
                let base = if kind == EntryType::Link { dest } else { folder };
                let target = base.join(entry.link_name()?.unwrap_or_default());
                found_links.push((path, target));
            }
            EntryType::Directory => {
                fs::DirBuilder::new().mode(0o700).recursive(true).create(path)?;
            }
            EntryType::Regular => {
                let mut options = fs::OpenOptions::new();
                let mut file = options.write(true).create_new(true).mode(0o600).open(path)?;
                if io::copy(&mut entry, &mut file)? < entry.size() {
                    return Err(io::ErrorKind::UnexpectedEof.into());
                }
                // Preserve the modification time: it is used to date transitions.
                let written = Duration::from_secs(entry.header().mtime().unwrap_or(0));
                file.set_modified(UNIX_EPOCH.checked_add(written).unwrap_or(UNIX_EPOCH))?;
            }
            _ => {
                return Err(invalid_data(
                    "it contains a link or special file, but only directories and regular files \
                     are accepted",
                ));
            }
        }
        count += 1;
    }
    if count == 0 {
        return Err(invalid_data("the archive is empty or invalid"));
    }
    resolve_links(&found_links, dest)?;
    // Drain the input so that the sender does not get a broken pipe.
    io::copy(&mut archive.into_inner(), &mut io::sink())?;
    Ok(count)
}

fn invalid_data(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why.to_owned())
}

fn is_below(name: &Path, top: &str) -> bool {
    let mut parts = name.components();
    parts.next() == Some(Component::Normal(top.as_ref()))
        && parts.all(|part| matches!(part, Component::Normal(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn archives_round_trip() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().join("dir");
        fs::create_dir_all(dir.join("in/sub")).unwrap();
        fs::create_dir_all(dir.join("out")).unwrap();
        let long = format!("sub/{}", "f".repeat(240));
        for (name, content) in [("a", vec![7; 1000]), ("empty", Vec::new()), (&long, vec![1; 512])]
        {
            fs::write(dir.join("in").join(name), content).unwrap();
        }
        let packed = pack_to(&dir.join("in"), "n1", Vec::new()).unwrap();
        assert_eq!(unpack(packed.as_slice(), "n1", &dir.join("out")).unwrap(), 5);
        for name in ["a", "empty", &long] {
            let read = |top: &str| fs::read(dir.join(top).join(name)).unwrap();
            assert_eq!(read("in"), read("out/n1"), "{name}");
        }
        // Existing files, a different top-level directory and a truncated archive are all errors.
        assert!(unpack(packed.as_slice(), "n1", &dir.join("out")).is_err());
        assert!(unpack(packed.as_slice(), "n2", &dir.join("out")).is_err());
        assert!(unpack(&packed[..packed.len() / 2], "n1", &dir.join("in")).is_err());
    }

    #[test]
    fn paths_outside_the_top_directory_are_rejected() {
        for name in ["n1/../a", "../n1", "/n1/a", "n2/a", "", "/", ".", "n1/a/.."] {
            assert!(!is_below(Path::new(name), "n1"), "{name}");
        }
        assert!(is_below(Path::new("n1"), "n1") && is_below(Path::new("n1/a/b"), "n1"));
    }

    #[test]
    fn links_and_devices_are_refused() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().to_owned();
        for kind in [EntryType::Symlink, EntryType::Link, EntryType::Char, EntryType::Fifo] {
            let mut builder =
                Builder::new(bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::fast()));
            let mut header = Header::new_gnu();
            header.set_entry_type(kind);
            header.set_size(0);
            builder.append_link(&mut header, "n1", "/etc/passwd").unwrap();
            let packed = builder.into_inner().unwrap().finish().unwrap();
            assert!(unpack(packed.as_slice(), "n1", &dir).is_err(), "{kind:?}");
        }
    }

    #[test]
    fn links_of_a_report_lead_only_to_its_own_files() {
        let temporary = tempfile::tempdir().unwrap();
        let (file, dest) = (temporary.path().join("r.tar"), temporary.path().join("out"));
        let mut builder = Builder::new(fs::File::create(&file).unwrap());
        let mut header = Header::new_gnu();
        header.set_size(0);
        for (kind, name, target) in [
            (EntryType::Symlink, "r/n1/cib.xml", "../cib.xml"),
            (EntryType::Link, "r/n2/cib.xml", "r/cib.xml"),
            (EntryType::Symlink, "r/n1/absolute", file.to_str().unwrap()),
            (EntryType::Symlink, "r/n1/relative", "../../../r.tar"),
            (EntryType::Symlink, "r/n1/folder", ".."),
            (EntryType::Symlink, "r/n1/dangling", "nothing"),
        ] {
            header.set_entry_type(kind);
            builder.append_link(&mut header, name, target).unwrap();
        }
        let mut header = Header::new_gnu();
        header.set_size(3);
        builder.append_data(&mut header, "r/cib.xml", &b"cib"[..]).unwrap();
        builder.finish().unwrap();
        unpack_report(&file, &dest).unwrap();
        for node in ["r/n1", "r/n2"] {
            assert_eq!(fs::read(dest.join(node).join("cib.xml")).unwrap(), b"cib");
            assert_eq!(fs::read_dir(dest.join(node)).unwrap().count(), 1);
        }
    }

    #[test]
    fn an_impossible_modification_time_is_ignored() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().to_owned();
        let mut builder =
            Builder::new(bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::fast()));
        let mut header = Header::new_gnu();
        header.set_size(0);
        header.set_mtime(u64::MAX);
        builder.append_data(&mut header, "n1", io::empty()).unwrap();
        let packed = builder.into_inner().unwrap().finish().unwrap();
        assert_eq!(unpack(packed.as_slice(), "n1", &dir).unwrap(), 1);
    }
}

//! Backs up a host's existing CIB when the host creates, joins or leaves a cluster.

use std::fs;
use std::io;
use std::os::unix::fs::{MetadataExt, chown, symlink};
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use jiff::tz::TimeZone;
use xml::Element;

/// The CIB folder, moved to a backup location. Dropping this value without calling
/// [`CibBackup::commit`] restores the folder. Holds `None` if the host had no CIB folder.
#[derive(Debug)]
pub(crate) struct CibBackup(Option<Moved>);

#[derive(Debug)]
struct Moved {
    dir: PathBuf,
    backup_dir: PathBuf,
    /// Whether the CIB has more than nodes and cluster options, or is damaged.
    is_worth_keeping: bool,
}

impl CibBackup {
    /// Moves the CIB folder to `cib.before` and creates an empty one in its place. A CIB with only
    /// nodes and cluster options goes to `cib.empty` instead, which [`CibBackup::commit`] deletes.
    ///
    /// An existing backup with more than nodes and options gets a timestamp added to its name.
    pub(crate) fn move_aside(dir: &Path) -> io::Result<CibBackup> {
        let meta = match fs::metadata(dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(CibBackup(None)),
            meta => meta?,
        };
        let is_worth_keeping = has_configuration(dir);
        let backup_dir = match is_worth_keeping {
            true => dir.with_extension("before"),
            false => dir.with_extension("empty"),
        };
        if has_configuration(&backup_dir) {
            fs::rename(&backup_dir, timestamped_name(&backup_dir)?)?;
        } else {
            remove(&backup_dir)?;
        }
        move_folder(dir, &backup_dir)?;
        let backup = CibBackup(Some(Moved { dir: dir.to_owned(), backup_dir, is_worth_keeping }));
        fs::create_dir(dir)?;
        chown(dir, Some(meta.uid()), Some(meta.gid()))?;
        fs::set_permissions(dir, meta.permissions())?;
        Ok(backup)
    }

    /// Makes the move permanent.
    pub(crate) fn commit(mut self) {
        if let Some(moved) = self.0.take()
            && !moved.is_worth_keeping
        {
            // A leftover empty CIB is harmless.
            let _ = remove(&moved.backup_dir);
        }
    }
}

impl Drop for CibBackup {
    fn drop(&mut self) {
        if let Some(Moved { dir, backup_dir, .. }) = self.0.take() {
            let restored = remove(&dir).and_then(|()| move_folder(&backup_dir, &dir));
            if let Err(error) = restored {
                eprintln!(
                    "cannot restore the previous CIB to {}: {error}. Its backup is in {}; move it \
                     back before you start the cluster",
                    dir.display(),
                    backup_dir.display()
                );
            }
        }
    }
}

fn remove(dir: &Path) -> io::Result<()> {
    match fs::remove_dir_all(dir) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Whether the folder holds a configured CIB. One that cannot be read or parsed also counts, and
/// so does a folder with only earlier revisions: an administrator may be able to recover them.
fn has_configuration(dir: &Path) -> bool {
    match fs::read_to_string(dir.join("cib.xml")) {
        Ok(text) => xml::parse(&text).map_or(true, |cib| is_configured(&cib)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => has_revisions(dir),
        Err(_) => true,
    }
}

/// Whether the folder has a file `cib-N.raw`.
pub(crate) fn has_revisions(dir: &Path) -> bool {
    let mut files = fs::read_dir(dir).into_iter().flatten().flatten();
    files.any(|file| file.path().extension().is_some_and(|extension| extension == "raw"))
}

/// Whether a CIB has more than the sections that the cluster fills in itself: nodes and options.
fn is_configured(cib: &Element) -> bool {
    let sections = cib.at(&["configuration"]).into_iter().flat_map(Element::children);
    sections
        .filter(|section| !matches!(section.name(), "crm_config" | "nodes"))
        .any(|section| section.children().next().is_some())
}

/// Returns an unused name that includes the CIB's modification time.
fn timestamped_name(dir: &Path) -> io::Result<PathBuf> {
    let meta = fs::metadata(dir.join("cib.xml")).or_else(|_| fs::metadata(dir))?;
    let changed = Timestamp::try_from(meta.modified()?);
    let changed = changed.map_err(io::Error::other)?.to_zoned(TimeZone::system());
    let name = format!("{}-{}", dir.display(), changed.strftime("%Y%m%d-%H%M%S"));
    let names = (2..).map(|count| format!("{name}-{count}"));
    let mut free = std::iter::once(name.clone()).chain(names).map(PathBuf::from);
    free.find(|path| !path.exists()).ok_or_else(|| io::ErrorKind::AlreadyExists.into())
}

/// Renames a folder, falling back to copy and delete. Folders in the lower layer of an overlay file
/// system, common on hosts booted from an image, cannot be renamed.
fn move_folder(from: &Path, to: &Path) -> io::Result<()> {
    match fs::rename(from, to) {
        Err(error) if error.kind() == io::ErrorKind::CrossesDevices => {
            copy_folder(from, to)?;
            fs::remove_dir_all(from)
        }
        other => other,
    }
}

fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    let meta = fs::metadata(from)?;
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (source, target) = (entry.path(), to.join(entry.file_name()));
        let kind = entry.file_type()?;
        if kind.is_dir() {
            copy_folder(&source, &target)?;
        } else if kind.is_symlink() {
            symlink(fs::read_link(&source)?, &target)?;
        } else {
            fs::copy(&source, &target)?;
            let meta = entry.metadata()?;
            chown(&target, Some(meta.uid()), Some(meta.gid()))?;
        }
    }
    chown(to, Some(meta.uid()), Some(meta.gid()))?;
    fs::set_permissions(to, meta.permissions())
}

#[cfg(test)]
mod tests {
    use super::*;

    struct TempDir(PathBuf);

    impl TempDir {
        fn new(name: &str) -> TempDir {
            let root = tempfile::TempDir::with_prefix(format!("aside-{name}-")).unwrap().keep();
            fs::create_dir_all(root.join("cib")).unwrap();
            TempDir(root)
        }

        fn write(&self, resources: &str) {
            let text = format!(
                "<cib><configuration><crm_config><cluster_property_set id='o'/></crm_config>\
                 <nodes/><resources>{resources}</resources></configuration></cib>"
            );
            fs::write(self.0.join("cib/cib.xml"), text).unwrap();
        }

        /// Returns (folder name, resource id) for each folder whose CIB has a resource.
        fn kept(&self) -> Vec<(String, String)> {
            let mut found = Vec::new();
            for entry in fs::read_dir(&self.0).unwrap().flatten() {
                let text = fs::read_to_string(entry.path().join("cib.xml")).unwrap_or_default();
                if let Some((_, rest)) = text.split_once("<primitive id='") {
                    let id = rest.split('\'').next().unwrap().to_owned();
                    found.push((entry.file_name().into_string().unwrap(), id));
                }
            }
            found.sort();
            found
        }
    }

    impl Drop for TempDir {
        fn drop(&mut self) {
            fs::remove_dir_all(&self.0).unwrap();
        }
    }

    #[test]
    fn an_empty_cib_does_not_replace_a_backup() {
        let temp = TempDir::new("empty");
        temp.write("<primitive id='web'/>");
        CibBackup::move_aside(&temp.0.join("cib")).unwrap().commit();
        assert_eq!(temp.kept(), [("cib.before".into(), "web".into())]);
        temp.write("");
        CibBackup::move_aside(&temp.0.join("cib")).unwrap().commit();
        assert_eq!(temp.kept(), [("cib.before".into(), "web".into())]);
        assert_eq!(fs::read_dir(&temp.0).unwrap().count(), 2, "cib and cib.before");
    }

    #[test]
    fn two_configurations_are_both_kept() {
        let temp = TempDir::new("two");
        for id in ["one", "two", "three"] {
            temp.write(&format!("<primitive id='{id}'/>"));
            CibBackup::move_aside(&temp.0.join("cib")).unwrap().commit();
        }
        let kept = temp.kept();
        assert_eq!(kept[0], ("cib.before".into(), "three".into()));
        let ids: Vec<&str> = kept.iter().map(|(_, id)| id.as_str()).collect();
        assert_eq!(ids, ["three", "one", "two"]);
        assert!(kept[1].0.starts_with("cib.before-20"), "{kept:?}");
    }

    #[test]
    fn a_damaged_cib_is_kept_for_repair() {
        let latin_1: &[u8] =
            b"<cib><configuration><resources><primitive id='w' description='\xe4'/>";
        for (file, content) in
            [("cib.xml", latin_1), ("cib.xml", b"<cib"), ("cib-7.raw", b"<cib/>")]
        {
            let temp = TempDir::new("damaged");
            // The second backup must not replace the first.
            for _ in 0..2 {
                fs::write(temp.0.join("cib").join(file), content).unwrap();
                CibBackup::move_aside(&temp.0.join("cib")).unwrap().commit();
            }
            let folders = fs::read_dir(&temp.0).unwrap().flatten();
            assert_eq!(folders.filter(|it| it.path().join(file).exists()).count(), 2, "{file}");
        }
    }

    #[test]
    fn an_uncommitted_backup_is_restored() {
        let temp = TempDir::new("back");
        temp.write("<primitive id='web'/>");
        let backup = CibBackup::move_aside(&temp.0.join("cib")).unwrap();
        fs::write(temp.0.join("cib/cib.xml"), "<cib/>").unwrap();
        drop(backup);
        assert_eq!(temp.kept(), [("cib".into(), "web".into())]);
    }

    #[test]
    fn copy_includes_subfolders_and_symlinks() {
        let temp = TempDir::new("copy");
        temp.write("<primitive id='web'/>");
        fs::create_dir(temp.0.join("cib/sub")).unwrap();
        symlink("cib.xml", temp.0.join("cib/sub/link")).unwrap();
        copy_folder(&temp.0.join("cib"), &temp.0.join("copy")).unwrap();
        assert_eq!(temp.kept().len(), 2);
        assert_eq!(fs::read_link(temp.0.join("copy/sub/link")).unwrap(), Path::new("cib.xml"));
    }
}

//! Reads and atomically replaces this node's `corosync.conf`.

use std::fs::File;
use std::io;
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::{Path, PathBuf};

use crate::scratch::temp_file;
use crate::text::Conf;
use base::NodeId;
use base::os_error::with_remedy;

pub use base::paths::COROSYNC_CONF as PATH;

pub fn read() -> Result<Vec<u8>, String> {
    std::fs::read(&PATH).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => format!(
            "cannot read {PATH}: {error}; `quorate cluster create` or `quorate cluster join` \
             creates the file"
        ),
        _ => format!("cannot read {PATH}: {}", with_remedy(&error)),
    })
}

/// The id and the name of each node in the file's text, ordered by id. A node without a name has its
/// first address instead.
pub fn nodes(text: &[u8]) -> Result<Vec<(NodeId, String)>, String> {
    let conf = Conf::parse(text).map_err(|error| format!("{PATH}: {error}"))?;
    let mut nodes = Vec::new();
    for node in conf.nodes() {
        let id = node.id.as_deref().and_then(|id| id.parse().ok()).map(NodeId);
        let first = node.addresses.first().map(|(_, address)| address.clone());
        let name = node.name.or(first).unwrap_or_default();
        let id = id.ok_or_else(|| format!("{PATH}: node {name} has no `nodeid`; add one"))?;
        nodes.push((id, name));
    }
    nodes.sort_by_key(|(id, _)| *id);
    Ok(nodes)
}

/// Writes `text` to a temporary file in the same directory. If `check` accepts that file, it
/// replaces `corosync.conf`, keeping the owner and mode.
///
/// # Errors
/// On error, the old file is unchanged.
pub fn replace(text: &[u8], check: impl Fn(&Path) -> Result<(), String>) -> Result<(), String> {
    crate::proxmox::check_change(Some(text))?;
    replace_at(PATH.path(), text, check)
}

fn replace_at(
    path: &Path,
    text: &[u8],
    check: impl Fn(&Path) -> Result<(), String>,
) -> Result<(), String> {
    let describe =
        |error: io::Error| format!("cannot write {}: {}", path.display(), with_remedy(&error));
    // Replace the target of a symlink, not the link.
    let target = match path.canonicalize() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => PathBuf::from(path),
        found => found.map_err(describe)?,
    };
    let dir = target.parent().unwrap_or(Path::new("/"));
    let file = temp_file(dir, ".corosync.conf", text).map_err(describe)?;
    check(file.path()).map_err(|why| {
        format!("invalid configuration; {} was not changed: {why}", path.display())
    })?;
    rename_into_place(&file, &target, dir).map_err(describe)
}

/// Copies the owner and mode of `target`, then renames the new file over it.
fn rename_into_place(file: &tempfile::NamedTempFile, target: &Path, dir: &Path) -> io::Result<()> {
    let handle = File::open(file.path())?;
    match std::fs::metadata(target) {
        Ok(old) => {
            handle.set_permissions(old.permissions())?;
            let new = handle.metadata()?;
            if (old.uid(), old.gid()) != (new.uid(), new.gid()) {
                fchown(&handle, Some(old.uid()), Some(old.gid()))?;
            }
        }
        Err(_) => handle.set_permissions(std::os::unix::fs::PermissionsExt::from_mode(0o644))?,
    }
    handle.sync_all()?;
    std::fs::rename(file.path(), target)?;
    File::open(dir)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn a_rejected_file_changes_nothing_and_an_accepted_one_keeps_the_mode() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().to_owned();
        let (path, link) = (dir.join("real"), dir.join("link"));
        std::fs::write(&path, "old").unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o640)).unwrap();
        std::os::unix::fs::symlink(&path, &link).unwrap();

        let error = replace_at(&link, b"new", |_| Err("no".into())).unwrap_err();
        assert!(error.contains("was not changed: no"), "{error}");
        assert_eq!(std::fs::read(&path).unwrap(), b"old");

        let seen = |file: &Path| {
            assert_eq!(std::fs::read(file).unwrap(), b"new");
            Ok(())
        };
        replace_at(&link, b"new", seen).unwrap();
        assert_eq!(std::fs::read(&path).unwrap(), b"new");
        assert_eq!(std::fs::metadata(&path).unwrap().mode() & 0o777, 0o640);
        assert!(std::fs::symlink_metadata(&link).unwrap().is_symlink());
        assert_eq!(std::fs::read_dir(&dir).unwrap().count(), 2, "nothing is left over");
    }
}

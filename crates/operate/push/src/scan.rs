//! Lists what one node has at the declared paths, and refuses what must not be copied.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Component, Path, PathBuf};

use plans::service::files::{BYTES_MAX, EXCLUDED, FILES_MAX, FileSet};
use serde::{Deserialize, Serialize};

use crate::entry::{Content, Entries};
use crate::folder::{self, Folder};
use crate::write::TEMPORARY;
use crate::{Result, cannot, protected};

/// Where a push may write.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Scope {
    pub files: FileSet,
    /// The folders that the cluster mounts, each with its resource.
    pub mounts: Vec<(PathBuf, String)>,
}

/// What one node has.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Tree {
    /// Where each declared path is, after the links in its folders.
    pub tops: Vec<PathBuf>,
    pub entries: Entries,
    /// The excluded files that exist. The folders around them must stay.
    #[serde(skip)]
    pub own: Vec<PathBuf>,
}

/// Follows the links in the folders of a declared path, but not the path itself.
fn locate(declared: &str) -> Result<PathBuf> {
    let path = Path::new(declared);
    let is_plain = path.is_absolute()
        && !declared.contains('*')
        && path.components().all(|it| it != Component::ParentDir);
    let (parent, name) =
        path.parent().zip(path.file_name()).filter(|_| is_plain).ok_or_else(|| {
            format!(
                "`{declared}` cannot be copied; --files needs absolute paths without `*` and `..`"
            )
        })?;
    let is_untrusted =
        |it: &&Path| it.symlink_metadata().is_ok_and(|it| it.is_symlink() && it.uid() != 0);
    if let Some(link) = parent.ancestors().find(is_untrusted) {
        let link = link.display();
        return Err(format!("{link} is a link that root does not own; declare the real path"));
    }
    match parent.canonicalize() {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            Err(format!("the folder {} does not exist; create it", parent.display()))
        }
        found => Ok(found.map_err(cannot("read", parent))?.join(name)),
    }
}

impl Scope {
    /// `shown` is the path as it is declared, and `path` the real one.
    fn require_allowed(&self, shown: &Path, path: &Path) -> Result<()> {
        let mut mounts = self.mounts.iter();
        let mount =
            mounts.find(|(folder, _)| path.starts_with(folder) || shown.starts_with(folder));
        let why = match (protected::reason(path), mount) {
            (Some(why), _) => why.to_owned(),
            (_, Some((_, id))) => format!("is on the shared file system {id}"),
            _ => return Ok(()),
        };
        let shown = shown.display();
        Err(format!(
            "{shown} {why}, so it must not be copied. Remove it from --files, or exclude it with \
             --files '{EXCLUDED}{shown}'"
        ))
    }

    pub fn scan(&self) -> Result<Tree> {
        let real =
            |(folder, id): &(PathBuf, String)| Some((folder.canonicalize().ok()?, id.clone()));
        let mut scope = self.clone();
        scope.mounts.extend(self.mounts.iter().filter_map(real));
        // An exclusion may spell its path otherwise than the declared folder around it.
        let located = self.files.excluded.iter().filter_map(|it| locate(it).ok());
        scope.files.excluded.extend(located.map(|it| it.to_string_lossy().into_owned()));
        let mut tree = Tree::default();
        for declared in &self.files.paths {
            // On a standby, the folder of a file on a shared file system does not exist.
            if !scope.files.excludes(declared.as_ref()) {
                scope.require_allowed(declared.as_ref(), declared.as_ref())?;
            }
            let top = locate(declared)?;
            scope.scan_one(declared.as_ref(), &top, &mut tree)?;
            tree.tops.push(top);
        }
        Ok(tree)
    }

    fn scan_one(&self, declared: &Path, top: &Path, tree: &mut Tree) -> Result<()> {
        let (mut open, mut count, mut bytes) = (vec![(declared.to_owned(), top.to_owned())], 0, 0);
        while let Some((shown, path)) = open.pop() {
            if self.files.excludes(&shown) || self.files.excludes(&path) {
                tree.own.extend(path.symlink_metadata().is_ok().then_some(path));
                continue;
            }
            self.require_allowed(&shown, &path)?;
            let Some((entry, content)) = folder::read(&path).map_err(cannot("read", &shown))?
            else {
                continue;
            };
            let has_odd_target =
                matches!(&entry.content, Content::Link(it) if it.to_str().is_none());
            if path.to_str().is_none() || has_odd_target {
                return Err(format!(
                    "the name or link {} is not UTF-8; rename it",
                    shown.display()
                ));
            }
            if entry.is_folder() {
                let names = Folder::open(&path).and_then(|it| it.names(FILES_MAX + 1));
                let mut names = names.map_err(cannot("read", &shown))?;
                names.retain(|it| it != TEMPORARY);
                names.sort_by(|a, b| b.cmp(a));
                count += names.len();
                open.extend(names.iter().map(|it| (shown.join(it), path.join(it))));
            }
            bytes += content.len() as u64;
            if count > FILES_MAX || bytes > BYTES_MAX {
                return Err(format!(
                    "{} has over {FILES_MAX} files or {} MB; declare only the configuration",
                    declared.display(),
                    BYTES_MAX >> 20
                ));
            }
            tree.entries.insert(path, entry);
        }
        Ok(())
    }
}

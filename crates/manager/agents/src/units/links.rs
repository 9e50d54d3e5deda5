//! Finds the links in folders such as `multi-user.target.wants`. systemd reports the dependencies
//! that result, but not where they come from.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::unit::Definition;

/// Why one unit starts another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    /// A link as `systemctl enable` creates it.
    Link(PathBuf),
    /// The links of the runlevels to an init script.
    InitScript,
    /// A link of a package or a generator, which would return. A link to /dev/null at `mask`
    /// overrides it.
    ForeignLink { mask: PathBuf },
    /// `by` is a socket that the unit may need, and that a start of the unit would not start.
    Socket,
    /// A setting in a unit file.
    Dependency,
}

const ENDINGS: [&str; 3] = ["wants", "requires", "upholds"];

pub(crate) struct Link {
    /// The unit that the folder is named after. It may be an alias.
    pub owner: String,
    pub cause: Cause,
}

/// What writes to a folder.
#[derive(Clone, Copy)]
enum Origin {
    Administrator,
    /// A package or a generator.
    Foreign,
    /// The same, but the folder takes precedence over the administrator's.
    Overriding,
}

/// The folders of links, by precedence.
pub(crate) struct Links {
    folders: Vec<(PathBuf, Origin)>,
    permanent: PathBuf,
}

impl Links {
    /// `search_path` is systemd's. The administrator's folders are `permanent` and `runtime`.
    pub(crate) fn read(search_path: &[PathBuf], permanent: &Path, runtime: &Path) -> Links {
        let (mut folders, mut other) = (Vec::new(), Origin::Overriding);
        for top in search_path {
            if top == permanent {
                other = Origin::Foreign;
            }
            let origin =
                if top == permanent || top == runtime { Origin::Administrator } else { other };
            let all = std::fs::read_dir(top).into_iter().flatten().flatten().map(|it| it.path());
            let has_links = |it: &PathBuf| {
                it.extension().is_some_and(|it| ENDINGS.iter().any(|end| it == *end))
            };
            folders.extend(all.filter(has_links).map(|it| (it, origin)));
        }
        Links { folders, permanent: permanent.into() }
    }

    /// The links to any name of the unit, without those that are masked.
    pub(crate) fn to(&self, unit: &Definition) -> Vec<Link> {
        let (mut found, mut masked) = (Vec::new(), BTreeSet::new());
        for (folder, origin) in &self.folders {
            let (Some(folder_name), Some(owner)) = (folder.file_name(), folder.file_stem()) else {
                continue;
            };
            for name in &unit.names {
                let path = folder.join(name);
                let Ok(target) = path.read_link() else { continue };
                if target == Path::new("/dev/null") {
                    masked.insert((folder_name, name));
                }
                if masked.contains(&(folder_name, name)) {
                    continue;
                }
                let cause = match origin {
                    Origin::Administrator => Cause::Link(path),
                    Origin::Foreign => {
                        Cause::ForeignLink { mask: self.permanent.join(folder_name).join(name) }
                    }
                    Origin::Overriding => Cause::Dependency,
                };
                found.push(Link { owner: owner.to_string_lossy().into(), cause });
            }
        }
        found
    }
}

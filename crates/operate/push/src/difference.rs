//! What a push changes on one node. No I/O, except for looking up accounts.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::Result;
use crate::entry::{Content, Entry};
use crate::scan::Tree;

/// How many paths of each kind an answer names.
const LISTED_MAX: usize = 200;

/// A path before and after the push.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Change {
    pub path: PathBuf,
    pub old: Option<Entry>,
    pub new: Option<Entry>,
}

/// The changes that make `own` equal to `wanted`, sorted by their paths.
pub(crate) fn changes(own: &Tree, wanted: &Tree) -> Result<Vec<Change>> {
    if let Some((here, there)) = own.tops.iter().zip(&wanted.tops).find(|(a, b)| a != b) {
        let (here, there) = (here.display(), there.display());
        return Err(format!("a link leads to {here} instead of {there}; make the folders equal"));
    }
    let special = own.entries.iter().filter(|it| it.1.content == Content::Special).map(|it| it.0);
    let staying = BTreeSet::from_iter(special.chain(&own.own).flat_map(|it| it.ancestors()));
    let paths = BTreeSet::from_iter(own.entries.keys().chain(wanted.entries.keys()));
    let mut all = Vec::new();
    for path in paths {
        let (old, mut new) = (own.entries.get(path).cloned(), wanted.entries.get(path).cloned());
        let stays = staying.contains(path.as_path());
        match (&old, &mut new) {
            (Some(old), Some(new)) if old.is_like(new) => continue,
            (_, None) if stays => continue,
            (Some(old), Some(new)) if stays && old.content != new.content => {
                return Err(format!(
                    "{} cannot be replaced: it is or contains a socket, a device or an excluded file",
                    path.display()
                ));
            }
            // The files may come from a node without SELinux.
            (Some(old), Some(new))
                if new.attributes.label.is_none() && old.is_folder() == new.is_folder() =>
            {
                new.attributes.label.clone_from(&old.attributes.label);
            }
            _ => {}
        }
        for account in new.iter().flat_map(|it| it.attributes.accounts()) {
            account.id().map_err(|why| format!("{why}, which {} needs", path.display()))?;
        }
        all.push(Change { path: path.clone(), old, new });
    }
    Ok(all)
}

/// Some paths, and how many there are.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Listed {
    pub count: usize,
    pub paths: Vec<PathBuf>,
}

impl Listed {
    fn add(&mut self, path: &Path) {
        self.count += 1;
        if self.paths.len() < LISTED_MAX {
            self.paths.push(path.to_owned());
        }
    }
}

/// What the plan shows for one node.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Difference {
    pub added: Listed,
    pub changed: Listed,
    pub removed: Listed,
}

impl Difference {
    pub(crate) fn of(changes: &[Change]) -> Difference {
        let mut all = Difference::default();
        for Change { path, old, new } in changes {
            match (old, new) {
                (None, _) => all.added.add(path),
                (_, None) => all.removed.add(path),
                _ => all.changed.add(path),
            }
        }
        all
    }

    pub fn is_empty(&self) -> bool {
        *self == Difference::default()
    }
}

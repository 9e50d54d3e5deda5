//! What a node stores for each push, in a folder that only root reads.

use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use plans::jobs::push::PushId;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::Result;

/// A command that was interrupted before it stored its job leaves a folder behind.
const AGE_MAX: Duration = Duration::from_secs(24 * 3600);

/// The files of one push, in the order of their creation.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Item {
    Manifest,
    /// The changes that the plan has shown.
    Changes,
    NewContents,
    OldContents,
    /// Exists from before the first change of a file until all are kept or restored.
    Begun,
    /// Exists once all files are written, and the ready command has passed.
    Checked,
}

impl Item {
    fn name(self) -> &'static str {
        match self {
            Item::Manifest => "manifest.json",
            Item::Changes => "changes.json",
            Item::NewContents => "new",
            Item::OldContents => "old",
            Item::Begun => "begun",
            Item::Checked => "checked",
        }
    }
}

#[derive(Clone, Debug)]
pub struct Store(pub(crate) PathBuf);

fn sync(folder: &Path) -> io::Result<()> {
    fs_err::File::open(folder)?.sync_all()
}

fn text(error: io::Error) -> String {
    error.to_string()
}

impl Store {
    pub fn of_this_node() -> Store {
        Store(base::paths::PUSHES.path().to_owned())
    }

    fn folder(&self, id: PushId) -> PathBuf {
        self.0.join(id.0.to_string())
    }

    fn path(&self, id: PushId, item: Item) -> PathBuf {
        self.folder(id).join(item.name())
    }

    fn ids(&self) -> impl Iterator<Item = PushId> + use<> {
        let entries = std::fs::read_dir(&self.0).into_iter().flatten().flatten();
        entries.filter_map(|it| it.file_name().to_str()?.parse().ok().map(PushId))
    }

    /// The push for which this node has saved its old files.
    pub fn saved(&self) -> Option<PushId> {
        self.ids().find(|id| self.has(*id, Item::Begun))
    }

    fn serial_file(&self, service: &str) -> PathBuf {
        self.0.join(format!("serial-{service}"))
    }

    /// The number of the last push of the service that has reached this node. Without one, it is 0.
    pub fn serial(&self, service: &str) -> u64 {
        let text = std::fs::read_to_string(self.serial_file(service)).unwrap_or_default();
        text.parse().unwrap_or(0)
    }

    pub(crate) fn set_serial(&self, service: &str, serial: u64) -> Result<()> {
        let (new, file) = (self.0.join("new-serial"), self.serial_file(service));
        let write = || {
            fs_err::write(&new, serial.to_string())?;
            fs_err::File::open(&new)?.sync_all()?;
            fs_err::rename(&new, &file)?;
            sync(&self.0)
        };
        write().map_err(text)
    }

    pub(crate) fn has(&self, id: PushId, item: Item) -> bool {
        self.path(id, item).exists()
    }

    pub(crate) fn create(&self, id: PushId) -> Result<()> {
        let is_old = |id: &PushId| {
            let changed = self.folder(*id).metadata().and_then(|it| it.modified());
            !self.has(*id, Item::Begun)
                && changed.is_ok_and(|it| it.elapsed().is_ok_and(|it| it > AGE_MAX))
        };
        self.ids().filter(is_old).try_for_each(|it| self.delete(it))?;
        let folder = self.folder(id);
        let made = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&folder);
        made.and_then(|()| folder.ancestors().skip(1).take(2).try_for_each(sync))
            .map_err(crate::cannot("create", &folder))
    }

    /// Replaces the item from `offset` on. It is on the disk afterwards.
    pub(crate) fn write_at(&self, id: PushId, item: Item, offset: u64, bytes: &[u8]) -> Result<()> {
        let write = || {
            let mut file =
                fs_err::File::options().create(true).append(true).open(self.path(id, item))?;
            if file.metadata()?.len() < offset {
                return Err(io::Error::other("an earlier part of the files has not arrived"));
            }
            file.set_len(offset)?;
            file.write_all(bytes)?;
            file.sync_all()?;
            sync(&self.folder(id))
        };
        write().map_err(text)
    }

    pub(crate) fn write(&self, id: PushId, item: Item, bytes: &[u8]) -> Result<()> {
        self.write_at(id, item, 0, bytes)
    }

    pub(crate) fn write_json(&self, id: PushId, item: Item, value: &impl Serialize) -> Result<()> {
        self.write(id, item, &serde_json::to_vec(value).map_err(|it| it.to_string())?)
    }

    pub(crate) fn read(&self, id: PushId, item: Item) -> Result<Vec<u8>> {
        fs_err::read(self.path(id, item)).map_err(text)
    }

    pub(crate) fn read_json<T: DeserializeOwned>(&self, id: PushId, item: Item) -> Result<T> {
        serde_json::from_slice(&self.read(id, item)?)
            .map_err(|why| format!("{} is damaged: {why}", self.path(id, item).display()))
    }

    pub(crate) fn remove(&self, id: PushId, item: Item) -> Result<()> {
        match fs_err::remove_file(self.path(id, item)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed.and_then(|()| sync(&self.folder(id))).map_err(text),
        }
    }

    /// Deletes all items. No restore begins once the first is gone.
    pub(crate) fn delete(&self, id: PushId) -> Result<()> {
        self.remove(id, Item::Begun)?;
        self.remove(id, Item::Manifest)?;
        match fs_err::remove_dir_all(self.folder(id)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed.map_err(text),
        }
    }
}

//! Performs a node's tasks in a push. Each can be repeated after a power cut at any moment.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;

use plans::jobs::push::{Action, PushId, Task, TaskError, TaskResult};

use crate::difference::{self, Change};
use crate::entry::Entry;
use crate::store::{Item, Store};
use crate::verify::{self, Units};
use crate::{Manifest, Result, Service, cannot, contents, folder, write};

pub fn perform(store: &Store, Task { push: id, action }: Task) -> TaskResult {
    match action {
        Action::Install | Action::Activate => {
            let stored = Stored::read(store, id)?;
            let installed = stored.install();
            let result = installed.and_then(|remark| match action {
                Action::Activate => stored.activate().map(|it| it.or(remark)),
                _ => Ok(remark),
            });
            // If this fails, too, the job's own restore reports it.
            result.inspect_err(|_| _ = stored.restore())
        }
        Action::Keep if !store.has(id, Item::Manifest) => Ok(None),
        Action::Keep if store.has(id, Item::Checked) => {
            let Manifest { service, serial, .. } = store.read_json(id, Item::Manifest)?;
            store.set_serial(&service.name, serial)?;
            store.delete(id)?;
            Ok(None)
        }
        Action::Keep => {
            perform(store, Task { push: id, action: Action::Restore })?;
            Err(String::from("it has restored its old files").into())
        }
        Action::Restore => {
            if store.has(id, Item::Begun) {
                Stored::read(store, id)?.restore()?;
            }
            store.delete(id)?;
            Ok(None)
        }
    }
}

/// For the start of a node, before it can run the service. Files that have passed the ready command
/// stay until the node learns how the push has ended.
pub fn restore_unchecked(store: &Store) -> Result<()> {
    match store.saved().filter(|id| !store.has(*id, Item::Checked)) {
        Some(id) => Stored::read(store, id)?.restore(),
        None => Ok(()),
    }
}

fn is_unit(path: &Path) -> bool {
    path.to_string_lossy().contains("/systemd/system/")
}

/// What this node has stored for a push.
pub(crate) struct Stored<'a> {
    store: &'a Store,
    id: PushId,
    manifest: Manifest,
    pub changes: Vec<Change>,
}

impl Stored<'_> {
    pub fn read(store: &Store, id: PushId) -> Result<Stored<'_>> {
        let (manifest, changes) =
            (store.read_json(id, Item::Manifest)?, store.read_json(id, Item::Changes)?);
        Ok(Stored { store, id, manifest, changes })
    }

    fn service(&self) -> &Service {
        &self.manifest.service
    }

    fn install(&self) -> TaskResult {
        if !self.store.has(self.id, Item::Checked) {
            self.restore()?;
            self.save_old_files()?;
            let new = self.changes.iter().map(|it| (it.path.as_path(), it.new.as_ref()));
            self.write(&Vec::from_iter(new), Item::NewContents)?;
        }
        let remark = verify::ready_command(self.service())?;
        self.store.write(self.id, Item::Checked, &[])?;
        Ok(remark)
    }

    pub fn save_old_files(&self) -> Result<()> {
        let now = difference::changes(&self.service().scope.scan()?, &self.manifest.tree)?;
        let mut both = now
            .iter()
            .zip(&self.changes)
            .filter(|(a, b)| a != b)
            .map(|(a, b)| (&a.path).min(&b.path));
        let extra =
            || now.get(self.changes.len()).or(self.changes.get(now.len())).map(|it| &it.path);
        if let Some(path) = both.next().or_else(extra) {
            return Err(format!("{} has changed since the plan was made", path.display()));
        }
        let old = self
            .changes
            .iter()
            .filter_map(|it| Some((it.path.as_path(), it.old.as_ref()?.digest()?)));
        self.store.write(self.id, Item::OldContents, &contents::pack(old)?)?;
        self.store.write(self.id, Item::Begun, &[])
    }

    pub fn write(&self, wanted: &[(&Path, Option<&Entry>)], from: Item) -> Result<()> {
        if wanted.is_empty() {
            return Ok(());
        }
        write::all(wanted, &contents::unpack(&self.store.read(self.id, from)?))?;
        let has_unit = wanted.iter().any(|it| is_unit(it.0));
        if has_unit { verify::reload_systemd() } else { Ok(()) }
    }

    fn activate(&self) -> TaskResult {
        let units = Units::running(self.service())?;
        // The files of the node that sends them are already in place, and so may be its units.
        if self.manifest.tree.entries.keys().any(|it| is_unit(it)) {
            verify::reload_systemd()?;
        }
        units.reload(self.service())?;
        units.watch(self.service()).map_err(|why| TaskError { why, is_service_down: true })?;
        Ok(match units.without_reload.join(", ") {
            _ if units == Units::default() => {
                Some("No unit runs there, so nothing was reloaded.".into())
            }
            all if all.is_empty() => None,
            all => Some(format!("{all} has no reload, and reads the new files when it restarts.")),
        })
    }

    /// Leaves a file alone that an administrator or a program has changed since. The node may have
    /// been off for days.
    fn restore(&self) -> Result<()> {
        if !self.store.has(self.id, Item::Begun) {
            return Ok(());
        }
        self.store.remove(self.id, Item::Checked)?;
        let mut wanted = BTreeMap::new();
        for Change { path, old, new } in self.changes.iter().rev() {
            write::remove_temporary(path);
            let now = folder::read(path).map_err(cannot("read", path))?.map(|it| it.0);
            let is_ours = match (&now, new) {
                (Some(now), Some(new)) => now.content == new.content,
                (Some(_), None) => false,
                (None, _) => old.is_some(),
            };
            // An application may have put a file of its own into a new folder.
            let is_in_use = || {
                let names = folder::Folder::open(path).and_then(|it| it.names(usize::MAX));
                let is_removed = |name: &OsString| wanted.contains_key(path.join(name).as_path());
                old.is_none() && names.is_ok_and(|all| !all.iter().all(is_removed))
            };
            if is_ours && !is_in_use() {
                wanted.insert(path.as_path(), old.as_ref());
            }
        }
        self.write(&Vec::from_iter(wanted), Item::OldContents)?;
        let reloaded = match self.changes.is_empty() {
            true => Ok(()),
            false => Units::running(self.service()).and_then(|it| it.reload(self.service())),
        };
        self.store.remove(self.id, Item::Begun)?;
        reloaded.map_err(|why| format!("its old files are back, but {why}"))
    }
}

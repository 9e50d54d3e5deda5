//! Keeps this node's copy of a ledger on disk. The shared copies end with the cluster, but a pager
//! still waits for the end of each problem.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::sync::mpsc;
use std::thread::Scope;

use status::alerts::ledger::Ledger;

pub struct Saved {
    ledger: Ledger,
    writer: mpsc::Sender<Ledger>,
}

impl Saved {
    /// A missing or damaged file counts as empty. A thread writes, so that a hung disk delays no
    /// message.
    pub fn open<'a>(
        path: &'a Path,
        scope: &'a Scope<'a, '_>,
        on_error: impl Fn(io::Error) + Send + 'a,
    ) -> Saved {
        let ledger = fs::read(path).ok().and_then(|it| serde_json::from_slice(&it).ok());
        let (writer, changes) = mpsc::channel();
        scope.spawn(move || {
            changes.iter().filter_map(|it| write(path, &it).err()).for_each(on_error);
        });
        Saved { ledger: ledger.unwrap_or_default(), writer }
    }

    pub fn get(&self) -> Ledger {
        self.ledger.clone()
    }

    pub fn set(&mut self, ledger: &Ledger) {
        if self.ledger != *ledger {
            self.ledger.clone_from(ledger);
            // The thread runs until `self` is dropped.
            let _ = self.writer.send(ledger.clone());
        }
    }
}

fn write(path: &Path, ledger: &Ledger) -> io::Result<()> {
    if *ledger == Ledger::default() {
        return fs::remove_file(path);
    }
    let new = path.with_extension("new");
    let mut file =
        File::options().write(true).create(true).truncate(true).mode(0o600).open(&new)?;
    file.write_all(&serde_json::to_vec(ledger)?)?;
    file.sync_all()?;
    fs::rename(new, path)?;
    path.parent().map_or(Ok(()), |folder| File::open(folder)?.sync_all())
}

//! Fault injection tests: no acknowledged write may be lost. Each file system call in turn suffers
//! an error, a crash or a power failure. Other tests corrupt the stored files.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use xml::Element;

use super::{Disk, Loaded, Source, Store, StoreError};
use crate::document::empty;

/// What happens at the chosen call.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Fault {
    /// This call and all later modifying calls fail with this errno.
    Error(i32),
    /// Only this call fails.
    Once(i32),
    /// The process is killed before the call.
    Kill,
    /// The process is killed during the call, leaving a partial file.
    Torn,
    /// Power fails. Unsynced directory entries survive only if the flag is true.
    Power(bool),
}

#[derive(Debug, Default)]
struct State {
    /// The content of each file, and the value of `clock` at its last change.
    files: BTreeMap<PathBuf, (Arc<str>, u64)>,
    /// The files that survive a power failure.
    durable: BTreeMap<PathBuf, (Arc<str>, u64)>,
    clock: u64,
    /// The number of modifying calls so far.
    calls: usize,
    /// The fault to inject, and the number of the call that triggers it.
    fault: Option<(usize, Fault)>,
    /// The process was killed or lost power, and has not restarted yet.
    dead: bool,
}

#[derive(Debug, Default)]
struct FaultyDisk(Mutex<State>);

impl FaultyDisk {
    /// Counts a modifying call and injects the fault if it is due. Returns true for a torn write.
    fn step(&self) -> Result<bool, io::Error> {
        let mut state = self.0.lock().unwrap();
        let died = || io::Error::other("killed");
        if state.dead {
            return Err(died());
        }
        let at = state.calls;
        state.calls += 1;
        state.clock += 1;
        match state.fault {
            Some((chosen, Fault::Error(number))) if at >= chosen => {
                Err(io::Error::from_raw_os_error(number))
            }
            Some((chosen, Fault::Once(number))) if at == chosen => {
                Err(io::Error::from_raw_os_error(number))
            }
            Some((chosen, Fault::Kill)) if at == chosen => {
                state.dead = true;
                Err(died())
            }
            Some((chosen, Fault::Torn)) if at == chosen => {
                state.dead = true;
                Ok(true)
            }
            Some((chosen, Fault::Power(kept))) if at == chosen => {
                state.dead = true;
                if !kept {
                    state.files = state.durable.clone();
                }
                Err(died())
            }
            _ => Ok(false),
        }
    }

    /// Simulates a restart with a healthy disk.
    fn restart(&self) {
        let mut state = self.0.lock().unwrap();
        state.dead = false;
        state.fault = None;
    }

    /// Schedules a fault. Its call number counts from the next modifying call, which is 0.
    fn arm(&self, fault: Option<(usize, Fault)>) {
        let mut state = self.0.lock().unwrap();
        let now = state.calls;
        state.fault = fault.map(|(at, fault)| (now + at, fault));
    }

    fn calls(&self) -> usize {
        self.0.lock().unwrap().calls
    }

    /// Overwrites a file, or deletes it if `text` is `None`.
    fn damage(&self, name: &str, text: Option<&str>) {
        let mut state = self.0.lock().unwrap();
        let path = Path::new("/cib").join(name);
        match text {
            Some(text) => {
                let changed = state.clock;
                state.files.insert(path, (text.into(), changed));
            }
            None => {
                state.files.remove(&path);
            }
        }
    }

    fn text(&self, name: &str) -> Option<String> {
        let state = self.0.lock().unwrap();
        state.files.get(&Path::new("/cib").join(name)).map(|(text, _)| text.to_string())
    }
}

/// `ENOENT`.
fn missing() -> io::Error {
    io::Error::from_raw_os_error(2)
}

impl Disk for FaultyDisk {
    fn make_dir(&self, _: &Path) -> io::Result<()> {
        Ok(())
    }

    fn exists(&self, path: &Path) -> bool {
        self.0.lock().unwrap().files.contains_key(path)
    }

    fn check_writable(&self, _: &Path) -> io::Result<()> {
        match self.0.lock().unwrap().fault {
            // 30 is `EROFS`.
            Some((0, Fault::Error(30))) => Err(io::Error::from_raw_os_error(30)),
            _ => Ok(()),
        }
    }

    fn read(&self, path: &Path) -> io::Result<String> {
        let state = self.0.lock().unwrap();
        if state.dead {
            return Err(io::Error::other("killed"));
        }
        state.files.get(path).map(|(text, _)| text.to_string()).ok_or_else(missing)
    }

    fn list(&self, _: &Path) -> io::Result<Vec<PathBuf>> {
        let state = self.0.lock().unwrap();
        let mut files: Vec<(u64, PathBuf)> =
            state.files.iter().map(|(path, (_, changed))| (*changed, path.clone())).collect();
        files.sort();
        Ok(files.into_iter().map(|(_, path)| path).collect())
    }

    fn create(&self, path: &Path, text: &str, _: Option<(u32, u32)>, _: u32) -> io::Result<()> {
        // Creating, writing and syncing can each fail.
        for part in [0, text.len() / 2, text.len()] {
            let torn = self.step()?;
            let mut state = self.0.lock().unwrap();
            let changed = state.clock;
            if torn {
                let part: Arc<str> = text[..part / 2].into();
                state.files.insert(path.to_owned(), (part, changed));
                return Err(io::Error::other("killed"));
            }
            state.files.insert(path.to_owned(), (text[..part].into(), changed));
        }
        Ok(())
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let is_torn = self.step()?;
        let mut state = self.0.lock().unwrap();
        let changed = state.clock;
        let (text, _) = state.files.remove(from).ok_or_else(missing)?;
        state.files.insert(to.to_owned(), (text, changed));
        if is_torn { Err(io::Error::other("killed")) } else { Ok(()) }
    }

    fn link(&self, from: &Path, to: &Path) -> io::Result<()> {
        let is_torn = self.step()?;
        let mut state = self.0.lock().unwrap();
        let changed = state.clock;
        let (text, _) = state.files.get(from).cloned().ok_or_else(missing)?;
        state.files.insert(to.to_owned(), (text, changed));
        if is_torn { Err(io::Error::other("killed")) } else { Ok(()) }
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        if !self.exists(path) {
            return Err(missing());
        }
        let is_torn = self.step()?;
        self.0.lock().unwrap().files.remove(path);
        if is_torn { Err(io::Error::other("killed")) } else { Ok(()) }
    }

    fn sync(&self, _: &Path) -> io::Result<()> {
        self.step()?;
        let mut state = self.0.lock().unwrap();
        state.durable = state.files.clone();
        Ok(())
    }
}

fn document(epoch: u32) -> Element {
    let mut document = empty(epoch);
    let resources = document.at_mut(&["configuration", "resources"]).unwrap();
    resources.push(
        Element::new("primitive")
            .with("id", format!("rsc{epoch}"))
            .with("class", "systemd")
            .with("type", "x"),
    );
    document
}

fn epoch(loaded: &Loaded) -> u32 {
    loaded.document.get("epoch").unwrap().parse().unwrap()
}

/// A store in which the given number of documents were written and acknowledged.
fn prepared(written: u32) -> (Arc<FaultyDisk>, Store) {
    prepared_at(written, None)
}

/// Like [`prepared`], and sets the number of the next backup.
fn prepared_at(written: u32, last: Option<&str>) -> (Arc<FaultyDisk>, Store) {
    let disk = Arc::new(FaultyDisk::default());
    let store = Store::on(disk.clone(), "/cib", None);
    for number in 1..=written {
        store.write(&document(number), "then").unwrap();
    }
    if let Some(last) = last {
        disk.damage("cib.last", Some(last));
    }
    (disk, store)
}

/// How many calls one write makes.
fn calls_of_a_write(written: u32, last: Option<&str>) -> usize {
    let (disk, store) = prepared_at(written, last);
    let before = disk.calls();
    store.write(&document(written + 1), "then").unwrap();
    disk.calls() - before
}

#[test]
fn no_fault_at_any_call_loses_what_was_acknowledged() {
    let faults = [
        Fault::Error(28), // no space left
        Fault::Error(30), // read-only
        Fault::Error(5),  // input/output error
        Fault::Once(28),
        Fault::Once(5),
        Fault::Kill,
        Fault::Torn,
        Fault::Power(false),
        Fault::Power(true),
    ];
    let mut tried = 0;
    for (written, last) in [(0, None), (1, None), (3, None), (3, Some("99")), (3, Some("2"))] {
        let calls = calls_of_a_write(written, last);
        assert!(calls >= 10, "only {calls} calls");
        for at in 0..calls {
            for fault in faults {
                let what = format!("{fault:?} at call {at} of write {}", written + 1);
                let (disk, store) = prepared_at(written, last);
                disk.arm(Some((at, fault)));
                let result = store.write(&document(written + 1), "then");
                let acknowledged = if result.is_ok() { written + 1 } else { written };
                disk.restart();

                let loaded = store.load().unwrap_or_else(|error| panic!("{what}: {error}"));
                let found = epoch(&loaded);
                assert!(found >= acknowledged, "{what}: {found} after {acknowledged}");
                assert!(found <= written + 1, "{what}: {found}");
                if loaded.source != Source::File && written > 0 {
                    assert!(!loaded.notes.is_empty(), "{what}: says nothing");
                }
                let names: Vec<&str> = loaded
                    .document
                    .descendants()
                    .filter(|element| element.name() == "primitive")
                    .filter_map(Element::id)
                    .collect();
                assert_eq!(names.len(), usize::from(found > 0), "{what}");

                // The store must still work afterwards.
                store.write(&document(500), "then").unwrap_or_else(|rc| panic!("{what}: {rc}"));
                assert_eq!(epoch(&store.load().unwrap()), 500, "{what}");
                tried += 1;
            }
        }
    }
    assert!(tried > 500, "only {tried} faults");
}

#[test]
fn truncated_file_falls_back_to_backup() {
    let (disk, store) = prepared(3);
    let text = disk.text("cib.xml").unwrap();
    for length in (0..text.len()).step_by(7) {
        let (disk, _) = prepared(3);
        let store = Store { disk: disk.clone(), ..store.clone() };
        disk.damage("cib.xml", Some(&text[..length]));
        let loaded = store.load().unwrap();
        assert_eq!(epoch(&loaded), 2, "torn at {length}");
        assert!(matches!(&loaded.source, Source::Backup(path) if path.ends_with("cib-2.raw")));
        let notes = loaded.notes.join("\n");
        assert!(notes.contains("cib.xml") && notes.contains("kept"), "{notes}");
        assert_eq!(disk.text("cib.auto.000000").as_deref(), Some(&text[..length]));
    }
}

#[test]
fn wrong_signature_is_reported_and_file_preserved() {
    for signature in ["", "0", "00000000000000000000000000000000"] {
        let (disk, store) = prepared(3);
        disk.damage("cib.xml.sig", Some(signature));
        let before = disk.text("cib.xml");
        assert!(matches!(store.write(&document(4), "then"), Err(StoreError::Modified)));
        assert_eq!(disk.text("cib.xml"), before);
        let loaded = store.load().unwrap();
        assert_eq!(epoch(&loaded), 2);
        assert!(!loaded.notes.is_empty());
    }
    // A missing signature is accepted.
    let (disk, store) = prepared(3);
    disk.damage("cib.xml.sig", None);
    assert_eq!(epoch(&store.load().unwrap()), 3);
}

#[test]
fn corrupt_backups_are_skipped() {
    let (disk, store) = prepared(5);
    disk.damage("cib.xml", Some("<cib"));
    disk.damage("cib-4.raw", Some(""));
    disk.damage("cib-3.raw.sig", Some("wrong"));
    let loaded = store.load().unwrap();
    assert_eq!(epoch(&loaded), 2);
    let notes = loaded.notes.join("\n");
    for name in ["cib.xml", "cib-4.raw", "cib-3.raw"] {
        assert!(notes.contains(name), "{notes}");
    }
    // No usable file is left.
    let (disk, store) = prepared(1);
    disk.damage("cib.xml", Some("no xml"));
    let loaded = store.load().unwrap();
    assert_eq!((epoch(&loaded), &loaded.source), (0, &Source::Nothing));
    assert!(!loaded.notes.is_empty());
}

#[test]
fn read_only_disk_fails_on_load() {
    let (disk, store) = prepared(2);
    disk.0.lock().unwrap().fault = Some((0, Fault::Error(30)));
    assert_eq!(store.load().unwrap_err().raw_os_error(), Some(30));
}

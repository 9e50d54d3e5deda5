//! Injects an error, a kill or a power loss at each step of a replacement, then tests real files.

use std::os::unix::fs::{PermissionsExt, symlink};

use super::*;

/// The fault to inject at the chosen call.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    /// The disk is full from this call until the restart. Overwriting still works.
    Full,
    /// This call fails.
    Once,
    /// The process is killed before the call.
    Kill,
    /// The process is killed during the call.
    Torn,
    /// Power is lost, along with all unsynced writes.
    Power,
    /// Power is lost, along with all unsynced writes except the last.
    PowerButLast,
}

/// A simulated file and its recovery copy.
#[derive(Clone, Default)]
struct Fake {
    file: Vec<u8>,
    /// The content of the file that would survive a power loss.
    synced: Vec<u8>,
    /// The offset and bytes of the last unsynced write.
    last: Option<(usize, Vec<u8>)>,
    copy: Option<Vec<u8>>,
    calls: usize,
    /// The index of the call to fail, and how it fails.
    fault: Option<(usize, Fault)>,
    dead: bool,
}

fn put(file: &mut Vec<u8>, at: usize, bytes: &[u8]) {
    if !bytes.is_empty() {
        file.resize(file.len().max(at + bytes.len()), 0);
        file[at..at + bytes.len()].copy_from_slice(bytes);
    }
}

impl Fake {
    /// Counts a call and returns how much of it takes effect: 2 for all of it, 1 for half. `grows`
    /// means that the call needs more disk space.
    fn step(&mut self, grows: bool) -> io::Result<usize> {
        let at = self.calls;
        self.calls += 1;
        if self.dead {
            return Err(io::Error::other("killed"));
        }
        match self.fault {
            Some((chosen, Fault::Full)) if at >= chosen && grows => {
                Err(io::ErrorKind::StorageFull.into())
            }
            Some((chosen, Fault::Full)) if at >= chosen => Ok(2),
            Some((chosen, fault)) if at == chosen => {
                self.dead = fault != Fault::Once;
                if matches!(fault, Fault::Power | Fault::PowerButLast) {
                    self.file = self.synced.clone();
                    if let (Fault::PowerButLast, Some((at, bytes))) = (fault, self.last.take()) {
                        put(&mut self.file, at, &bytes);
                    }
                }
                if fault == Fault::Torn { Ok(1) } else { Err(io::Error::other("fault")) }
            }
            _ => Ok(2),
        }
    }

    fn restart(&mut self) {
        (self.dead, self.fault) = (false, None);
    }
}

impl Storage for Fake {
    fn write_copy(&mut self, content: &[u8]) -> io::Result<()> {
        let halves = self.step(true)?;
        self.copy = Some(content[..content.len() * halves / 2].to_vec());
        if halves == 2 { Ok(()) } else { Err(io::Error::other("killed")) }
    }

    fn read_copy(&mut self) -> io::Result<Option<Vec<u8>>> {
        Ok(self.copy.clone())
    }

    fn remove_copy(&mut self) -> io::Result<()> {
        self.step(false)?;
        self.copy = None;
        Ok(())
    }

    fn length(&mut self) -> io::Result<u64> {
        Ok(self.file.len() as u64)
    }

    fn first(&mut self) -> io::Result<Option<u8>> {
        Ok(self.file.first().copied())
    }

    fn write(&mut self, at: u64, bytes: &[u8]) -> io::Result<()> {
        let at = at as usize;
        let halves = self.step(at + bytes.len() > self.file.len())?;
        let part = &bytes[..bytes.len() * halves / 2];
        put(&mut self.file, at, part);
        self.last = Some((at, part.to_vec()));
        if halves == 2 { Ok(()) } else { Err(io::Error::other("killed")) }
    }

    fn truncate(&mut self, length: u64) -> io::Result<()> {
        self.step(false)?;
        self.file.truncate(length as usize);
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        self.step(false)?;
        self.synced = self.file.clone();
        self.last = None;
        Ok(())
    }
}

fn change(storage: &mut Fake, content: &[u8]) -> io::Result<()> {
    storage.write_copy(content)?;
    replace(storage, content)
}

#[test]
fn no_interruption_leaves_half_a_document() {
    let (short, long) = (&b"<old/>\n"[..], &b"<a new=\"and longer\"/>\n"[..]);
    let faults =
        [Fault::Full, Fault::Once, Fault::Kill, Fault::Torn, Fault::Power, Fault::PowerButLast];
    let mut tried = 0;
    for (old, new) in [(short, long), (long, short), (&b""[..], short), (long, long)] {
        let fresh = Fake { file: old.to_vec(), synced: old.to_vec(), ..Fake::default() };
        let mut whole = fresh.clone();
        change(&mut whole, new).unwrap();
        assert_eq!((whole.file.as_slice(), &whole.copy), (new, &None));
        for at in 0..whole.calls {
            for fault in faults {
                let what = format!("{fault:?} at call {at} from {} to {}", old.len(), new.len());
                let mut storage = fresh.clone();
                storage.fault = Some((at, fault));
                let done = change(&mut storage, new);
                if fault == Fault::Full && done.is_err() {
                    // Other programs must be able to read the file without recovery.
                    assert_eq!(storage.file, old, "{what}");
                }
                storage.restart();
                recover(&mut storage).unwrap();
                assert!(storage.file == old || storage.file == new, "{what}: {:?}", storage.file);
                assert!(done.is_err() || storage.file == new, "{what}: lost");
                // Later changes still work.
                change(&mut storage, b"<next/>").unwrap();
                assert_eq!(storage.file, b"<next/>", "{what}");
                tried += 1;
            }
        }
    }
    assert!(tried > 200, "only {tried}");
}

struct Dir(PathBuf);

impl Dir {
    fn new(name: &str) -> Dir {
        let dir = tempfile::TempDir::with_prefix(format!("in-place-{name}-")).unwrap().keep();
        Dir(dir)
    }
}

impl Drop for Dir {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

#[test]
fn replacing_keeps_the_inode() {
    let dir = Dir::new("same");
    let (path, link) = (dir.0.join("f.xml"), dir.0.join("link"));
    std::fs::write(&path, "<old/>").unwrap();
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o640)).unwrap();
    symlink("f.xml", &link).unwrap();
    let mut held = File::open(&path).unwrap();
    let before = held.metadata().unwrap();

    LockedFile::new(&link).unwrap().replace(b"<much-newer/>").unwrap();
    let mut text = String::new();
    held.read_to_string(&mut text).unwrap();
    let after = std::fs::metadata(&path).unwrap();
    assert_eq!(text, "<much-newer/>");
    assert_eq!((after.ino(), after.mode()), (before.ino(), before.mode()));
    assert!(std::fs::symlink_metadata(&link).unwrap().is_symlink());
    assert_eq!(std::fs::read_dir(&dir.0).unwrap().count(), 2, "the copy is gone");
}

#[test]
fn a_torn_file_is_repaired_on_open() {
    let dir = Dir::new("torn");
    let path = dir.0.join("f.xml");
    let copy = dir.0.join(".f.xml.new");
    std::fs::write(&path, "\0half").unwrap();
    std::fs::write(&copy, "<whole/>").unwrap();
    assert_eq!(read(&path).unwrap().0, b"<whole/>");
    assert_eq!(
        (std::fs::read(&path).unwrap().as_slice(), copy.exists()),
        (&b"<whole/>"[..], false)
    );
    // A copy next to an intact file is ignored.
    std::fs::write(&copy, "<stale/>").unwrap();
    assert_eq!(read(&path).unwrap().0, b"<whole/>");
    // Without a copy, a torn file is returned unchanged.
    std::fs::remove_file(&copy).unwrap();
    std::fs::write(&path, "\0half").unwrap();
    assert_eq!(read(&path).unwrap().0, b"\0half");
}

#[test]
fn a_change_by_others_is_noticed() {
    let dir = Dir::new("seen");
    let path = dir.0.join("f.xml");
    std::fs::write(&path, "<a/>").unwrap();
    // A file that was just written could change again without getting a new ctime.
    let (_, version) = read(&path).unwrap();
    assert!(!LockedFile::new(&path).unwrap().is_unchanged(version));
    let age = || path.metadata().unwrap().modified().unwrap().elapsed().unwrap_or_default();
    wait::until_true(Duration::MAX, CTIME_MIN_AGE, || age() >= 2 * CTIME_MIN_AGE);
    let (_, version) = read(&path).unwrap();
    assert!(LockedFile::new(&path).unwrap().is_unchanged(version));
    std::fs::write(&path, "<b/>").unwrap();
    assert!(!LockedFile::new(&path).unwrap().is_unchanged(version));
}

//! Tests of installing, updating and removing files below a temporary root directory.

use std::borrow::Cow;

use super::*;

pub(crate) struct Root(pub PathBuf);

impl Root {
    pub(crate) fn new(name: &str) -> Root {
        let root = tempfile::TempDir::with_prefix(format!("quorate-{name}-")).unwrap().keep();
        fs::write(root.join("program"), "the program").unwrap();
        Root(root)
    }

    fn put(&self, prefix: &str, entries: &[Entry]) -> Outcome {
        let prefix = Prefix::parse(prefix).unwrap();
        put(&self.0, &prefix, entries, &self.0.join("program")).unwrap()
    }

    pub(crate) fn read(&self, path: &str) -> Option<String> {
        fs::read_to_string(self.0.join(path)).ok()
    }
}

impl Drop for Root {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn file(path: &str, text: &'static str) -> Entry {
    let content = Content::File { text: Cow::Borrowed(text.as_bytes()), is_executable: true };
    Entry { path: path.into(), content }
}

fn sample_entries() -> Vec<Entry> {
    vec![
        Entry { path: "/usr/bin/quorate".into(), content: Content::Program },
        Entry {
            path: "/usr/sbin/corosync".into(),
            content: Content::Link("../bin/quorate".into()),
        },
        file("/usr/lib/ocf/resource.d/pacemaker/Dummy", "#!/bin/sh\n"),
        Entry {
            path: "/etc/default/corosync".into(),
            content: Content::Settings(Cow::Borrowed(b"OPTIONS=\n")),
        },
    ]
}

#[test]
fn installing_twice_changes_nothing() {
    let root = Root::new("twice");
    let first = root.put("/usr", &sample_entries());
    assert_eq!((first.changed.len(), first.unchanged), (3, 0));
    assert_eq!(root.read("usr/sbin/corosync").as_deref(), Some("the program"));
    let second = root.put("/usr", &sample_entries());
    assert_eq!((second.changed.len(), second.unchanged), (0, 3));
}

#[test]
fn settings_outlive_updates_and_removal() {
    let root = Root::new("settings");
    root.put("/usr", &sample_entries());
    write(&root.0.join("etc/default/corosync"), b"OPTIONS=-x\n", false).unwrap();
    root.put("/usr", &sample_entries());
    let removed = remove(&root.0, &Prefix::default()).unwrap();
    assert_eq!(removed.changed.len(), 3);
    assert_eq!(root.read("etc/default/corosync").as_deref(), Some("OPTIONS=-x\n"));
    assert!(!root.0.join("usr/lib/ocf").exists() && !root.0.join("usr/share/quorate").exists());
    assert_eq!(remove(&root.0, &Prefix::default()).unwrap(), Outcome::default());
}

#[test]
fn modified_files_are_not_removed() {
    let root = Root::new("changed");
    root.put("/usr", &sample_entries());
    let agent = "usr/lib/ocf/resource.d/pacemaker/Dummy";
    fs::write(root.0.join(agent), "#!/bin/sh\n# mine\n").unwrap();
    let removed = remove(&root.0, &Prefix::default()).unwrap();
    assert_eq!(removed.foreign, [Path::new("/").join(agent)]);
    assert!(root.read(agent).is_some());
}

#[test]
fn an_update_removes_obsolete_files() {
    let root = Root::new("update");
    let old = [sample_entries(), vec![file("/usr/share/quorate/old", "x")]].concat();
    root.put("/usr", &old);
    root.put("/usr", &sample_entries());
    assert_eq!(root.read("usr/share/quorate/old"), None);
    assert!(root.read("usr/share/quorate/installed").is_some());
}

#[test]
fn foreign_files_outside_the_prefix_are_kept() {
    let root = Root::new("shared");
    let agent = "usr/lib/ocf/resource.d/pacemaker/Dummy";
    fs::create_dir_all(root.0.join(agent).parent().unwrap()).unwrap();
    fs::write(root.0.join(agent), "Debian's").unwrap();
    let way = conflicting_files(&root.0, &Prefix::default(), &sample_entries()).unwrap();
    assert_eq!(way, [Path::new("/").join(agent)]);
    let local = root.put("/usr/local", &sample_entries()[2..]);
    assert_eq!((local.foreign.len(), root.read(agent).as_deref()), (1, Some("Debian's")));
    root.put("/usr", &sample_entries());
    assert_eq!(root.read(agent).as_deref(), Some("#!/bin/sh\n"));
}

#[test]
fn an_update_keeps_a_masked_unit() {
    let root = Root::new("masked");
    let unit = "/etc/systemd/system/corosync.service";
    root.put("/opt/q", &[file(unit, "old")]);
    assert_eq!(root.put("/opt/q", &[file(unit, "new")]).changed, [Path::new(unit)]);
    link(&below(&root.0, Path::new(unit)), Path::new("/dev/null")).unwrap();
    for _ in 0..2 {
        assert_eq!(root.put("/opt/q", &[file(unit, "new")]).foreign, [Path::new(unit)]);
    }
}

#[test]
fn a_folder_at_a_file_path_is_an_error() {
    let root = Root::new("folder");
    fs::create_dir_all(root.0.join("usr/sbin/corosync")).unwrap();
    let error =
        put(&root.0, &Prefix::default(), &sample_entries(), &root.0.join("program")).unwrap_err();
    assert!(error.to_string().contains("usr/sbin/corosync: expected a file"), "{error}");
}

/// Later versions read this file to update or remove the installation.
#[test]
fn the_manifest_keeps_its_released_format() {
    let root = Root::new("manifest");
    root.put("/usr", &sample_entries()[..2]);
    assert_eq!(
        root.read("usr/share/quorate/installed").unwrap(),
        "e9221b876bf1e70aa3b06fbd6914f57b  /usr/bin/quorate\n\
         ->fcb666ea56a4a42678f6090bf557ecf0  /usr/sbin/corosync\n"
    );
}

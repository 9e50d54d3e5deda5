//! One folder stands for both nodes: a test describes its new state, and then gives it the old one.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::time::Duration;

use plans::jobs::push::{Action, PushId, Task};
use plans::service::files::{FILES_MAX, FileSet};

use crate::entry::Entries;
use crate::scan::Scope;
use crate::store::Item;
use crate::tasks::Stored;
use crate::*;

const ID: PushId = PushId(7);

struct Node {
    _root: tempfile::TempDir,
    app: PathBuf,
    store: Store,
    service: Service,
}

/// Each word is `folder/`, `link->target`, `file=content` or `file=content:mode`.
fn fill(folder: &Path, words: &str) {
    _ = fs::remove_dir_all(folder);
    fs::create_dir(folder).unwrap();
    for word in words.split_whitespace() {
        match (word.split_once("->"), word.split_once('=')) {
            (Some((name, target)), _) => symlink(target, folder.join(name)).unwrap(),
            (_, Some((name, rest))) => {
                let (content, mode) = rest.split_once(':').unwrap_or((rest, "644"));
                fs::write(folder.join(name), content).unwrap();
                let mode = Permissions::from_mode(u32::from_str_radix(mode, 8).unwrap());
                fs::set_permissions(folder.join(name), mode).unwrap();
            }
            _ => fs::create_dir(folder.join(word)).unwrap(),
        }
    }
}

fn begin() -> Request {
    Request::Begin { service: "web".into() }
}

impl Node {
    /// `files` are the values of `--files`, with `@` for the application's folder.
    fn new(files: &str) -> Node {
        let root = tempfile::tempdir().unwrap();
        let real = root.path().canonicalize().unwrap();
        let app = real.join("app");
        let files =
            Vec::from_iter(files.split(' ').map(|it| it.replace('@', app.to_str().unwrap())));
        let service = Service {
            name: "web".into(),
            scope: Scope {
                files: FileSet::new(&files),
                mounts: vec![(app.join("data"), "disk".into())],
            },
            ready_command: None,
            command_timeout: Duration::from_secs(20),
            mount: None,
            units: Vec::new(),
            check: None,
            secrets: vec!["tulip77".into()],
        };
        Node { _root: root, app, store: Store(real.join("store")), service }
    }

    fn entries(&self) -> Entries {
        self.service.scope.scan().unwrap().entries
    }

    /// Does what the command does before it stores the job.
    fn send(&self, new: &str, old: &str) -> Result<(Entries, Offer)> {
        fill(&self.app, new);
        let manifest = Manifest { serial: 5, ..Manifest::read(self.service.clone())? };
        let contents = collect(&manifest, &(0..manifest.tree.entries.len()).collect())?;
        fill(&self.app, old);
        let bytes = serde_json::to_vec(&manifest).unwrap();
        let pieces = Request::pieces(Upload::Manifest, &bytes)
            .chain(Request::pieces(Upload::Contents, &contents));
        for request in [begin()].into_iter().chain(pieces) {
            request.perform(&self.store, ID)?;
        }
        let Reply::Offer(offer) = Request::Compare.perform(&self.store, ID)? else { panic!() };
        Ok((manifest.tree.entries, offer))
    }

    fn perform(&self, action: Action) -> Result<Option<String>> {
        perform(&self.store, Task { push: ID, action }).map_err(|it| it.why)
    }

    fn text(&self, name: &str) -> String {
        fs::read_to_string(self.app.join(name)).unwrap()
    }
}

/// Every kind of entry becomes every other kind.
const OLD: &str =
    "same=1 edit=1 mode=1 gone/ gone/a=1 link->a a=1 b=1 c/ c/x=1 d/ d/x->y e->a f->a";
const NEW: &str =
    "same=1 edit=2 mode=1:4750 new/ new/a=2:600 link->b a/ a/x=2 b->a c=2 d->a e=2 f/ f/x=";

#[test]
fn a_node_gets_all_kinds_of_changes_and_takes_them_back() {
    let node = Node::new("@");
    let (new, offer) = node.send(NEW, OLD).unwrap();
    let old = node.entries();
    let names = |it: &Listed| {
        Vec::from_iter(
            it.paths.iter().map(|it| it.strip_prefix(&node.app).unwrap().to_str().unwrap()),
        )
        .join(" ")
    };
    assert_eq!(names(&offer.difference.added), "a/x f/x new new/a");
    assert_eq!(names(&offer.difference.changed), "a b c d e edit f link mode");
    assert_eq!(names(&offer.difference.removed), "c/x d/x gone gone/a");
    let inode = |name| node.app.join(name).metadata().unwrap().ino();
    let (same, edited) = (inode("same"), fs::File::open(node.app.join("edit")).unwrap());
    for _ in 0..2 {
        assert_eq!(node.perform(Action::Install), Ok(None));
        assert_eq!((node.entries(), node.store.saved()), (new.clone(), Some(ID)));
    }
    assert_eq!((inode("same"), std::io::read_to_string(edited).unwrap()), (same, "1".into()));
    for _ in 0..2 {
        assert_eq!(node.perform(Action::Restore), Ok(None));
        assert_eq!((node.entries(), node.store.saved()), (old.clone(), None));
    }
    assert_eq!(fs::read_dir(&node.store.0).unwrap().count(), 0);
}

#[test]
fn kept_files_stay() {
    let node = Node::new("@");
    let (new, _) = node.send(NEW, OLD).unwrap();
    node.perform(Action::Install).unwrap();
    restore_unchecked(&node.store).unwrap();
    assert_eq!(node.store.serial("web"), 0);
    for action in [Action::Keep, Action::Keep, Action::Restore] {
        assert_eq!((node.perform(action), node.entries()), (Ok(None), new.clone()));
    }
    assert_eq!(begin().perform(&node.store, PushId(8)), Ok(Reply::Serial(5)));
}

#[test]
fn a_power_cut_after_any_write_is_undone_or_finished() {
    for (count, finishes) in (0..=17).flat_map(|it| [(it, false), (it, true)]) {
        let node = Node::new("@");
        let (new, _) = node.send(NEW, OLD).unwrap();
        let (old, stored) = (node.entries(), Stored::read(&node.store, ID).unwrap());
        stored.save_old_files().unwrap();
        let all = || stored.changes.iter().map(|it| (it.path.as_path(), it.new.as_ref()));
        let in_order =
            all().rev().filter(|it| it.1.is_none()).chain(all().filter(|it| it.1.is_some()));
        assert_eq!(in_order.clone().count(), 17);
        in_order.take(count).for_each(|it| stored.write(&[it], Item::NewContents).unwrap());
        fs::write(node.app.join(write::TEMPORARY), "half").unwrap();
        if finishes {
            node.perform(Action::Install).unwrap();
        } else {
            restore_unchecked(&node.store).unwrap();
            assert_eq!(node.perform(Action::Keep), Err("it has restored its old files".into()));
        }
        assert_eq!(node.entries(), if finishes { new } else { old }, "after {count} writes");
        assert!(!node.app.join(write::TEMPORARY).exists());
    }
}

#[test]
fn a_failed_ready_command_is_quoted_and_restores_the_files() {
    let mut node = Node::new("@");
    node.service.ready_command = Some("echo line 3: unknown word tulip77 >&2; exit 4".into());
    node.send(NEW, OLD).unwrap();
    let old = node.entries();
    let why = node.perform(Action::Install).unwrap_err();
    assert!(
        why.starts_with("the ready command fails with status 4\n  line 3: unknown word"),
        "{why}"
    );
    assert!(!why.contains("tulip77"));
    assert_eq!((node.entries(), node.store.saved()), (old, None));
}

#[test]
fn the_ready_command_does_not_run_without_the_file_system() {
    let mut node = Node::new("@");
    fill(&node.app, "");
    (node.service.ready_command, node.service.mount) =
        (Some("false".into()), Some(node.app.display().to_string()));
    assert!(ready_command(&node.service).unwrap().unwrap().contains("not mounted"));
    node.service.mount = Some("/proc".into());
    assert!(ready_command(&node.service).is_err());
}

#[test]
fn own_files_and_their_folders_stay() {
    let node = Node::new("@ !@/own/id !@/name");
    node.send("a=2 name=m1", "a=1 name=m2 own/ own/id=2 own/other=1").unwrap();
    node.perform(Action::Install).unwrap();
    assert_eq!([node.text("a"), node.text("name"), node.text("own/id")], ["2", "m2", "2"]);
    assert!(!node.app.join("own/other").exists());
    node.perform(Action::Keep).unwrap();
    assert!(node.send("own=file", "own/ own/id=2").unwrap_err().contains("cannot be replaced"));
}

#[test]
fn nothing_is_written_through_a_link() {
    let node = Node::new("@/conf");
    let outside = "other/ other/a=1 file=1";
    node.send("conf/ conf/a=2 conf/b=2", &format!("{outside} conf->other")).unwrap();
    node.perform(Action::Install).unwrap();
    node.perform(Action::Keep).unwrap();
    node.send(
        "conf/ conf/sub/ conf/sub/a=2 conf/b=2",
        &format!("{outside} conf/ conf/sub->../other conf/b->../file"),
    )
    .unwrap();
    node.perform(Action::Install).unwrap();
    assert_eq!([node.text("other/a"), node.text("file"), node.text("conf/sub/a")], ["1", "1", "2"]);

    // The link appears after the node has compared its files.
    fill(&node.app, &format!("{outside} conf->other"));
    let entry = folder::read(&node.app.join("file")).unwrap().unwrap().0;
    let contents = [(entry.digest().unwrap().clone(), &b"2"[..])].into();
    assert!(write::all(&[(&node.app.join("conf/a"), Some(&entry))], &contents).is_err());
    assert_eq!(node.text("other/a"), "1");

    let node = Node::new("@/conf/a");
    let why = node.send("conf/ conf/a=2", &format!("{outside} conf->other")).unwrap_err();
    assert!(why.contains("a link leads to") || why.contains("root does not own"), "{why}");
}

#[test]
fn a_later_edit_is_neither_overwritten_nor_undone() {
    let node = Node::new("@");
    node.send("a=2 b=2 new/ new/a=2", "a=1 b=1").unwrap();
    fs::write(node.app.join("b"), "3").unwrap();
    assert!(
        node.perform(Action::Install)
            .unwrap_err()
            .ends_with("b has changed since the plan was made")
    );
    assert_eq!(node.text("a"), "1");
    fs::write(node.app.join("b"), "1").unwrap();
    node.perform(Action::Install).unwrap();
    assert!(begin().perform(&node.store, PushId(8)).unwrap_err().contains("earlier push"));
    fs::write(node.app.join("b"), "3").unwrap();
    fs::write(node.app.join("new/own"), "3").unwrap();
    node.perform(Action::Restore).unwrap();
    assert_eq!([node.text("a"), node.text("b"), node.text("new/own")], ["1", "3", "3"]);
    assert!(!node.app.join("new/a").exists());
}

#[test]
fn a_damaged_content_is_not_written() {
    let node = Node::new("@");
    node.send("a=2 b=3", "a=1 b=1").unwrap();
    let mut contents = node.store.read(ID, Item::NewContents).unwrap();
    *contents.last_mut().unwrap() ^= 1;
    node.store.write(ID, Item::NewContents, &contents).unwrap();
    assert!(node.perform(Action::Install).unwrap_err().contains("damaged"));
    assert_eq!([node.text("a"), node.text("b")], ["1", "1"]);
}

#[test]
fn a_file_larger_than_a_message_arrives() {
    let (node, content) = (Node::new("@"), "0123456789".repeat(40_000));
    node.send(&format!("a={content}"), "").unwrap();
    node.perform(Action::Install).unwrap();
    assert_eq!(node.text("a"), content);
}

#[test]
fn what_must_not_be_copied_is_refused() {
    let many = Vec::from_iter((0..=FILES_MAX).map(|it| format!("{it}->a"))).join(" ");
    for (files, new, expected) in [
        ("/etc/corosync/authkey", "", "belongs to the cluster"),
        ("/etc/hostname", "", "identity"),
        ("/bin/../etc/hostname", "", "without `*` and `..`"),
        ("@", "data/", "shared file system disk"),
        ("@/data/a/b", "", "shared file system disk"),
        ("@/typo", "", "does not exist"),
        ("/", "", "absolute paths"),
        ("@", &many, "over 10000 files"),
    ] {
        let why = Node::new(files).send(new, "").unwrap_err();
        assert!(why.contains(expected), "{files}: {why}");
    }
    Node::new("@ !@/data").send("data/ data/a=1", "").unwrap();
}

//! Finds the ports, accounts and paths that a running unit uses.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use agents::unit::Definition;
use pacemaker_client::account;
use status::readiness::{Access, Account, Port, Usage, UsedPath};

use super::Running;
use crate::files::{self, is_below};
use crate::processes::{self, Process, overlap};
use crate::units::has_input_ending;

/// These limits keep the report and the work small.
const PROCESSES_MAX: usize = 64;
const ITEMS_MAX: usize = 32;
const ADDITIONS_MAX: usize = 12;
const PATH_BYTES_MAX: usize = 200;
/// A later process of an ordinary user is probably a session of that user.
const START_S: u64 = 10;
const FIRST_ORDINARY_ID: u32 = 1000;
/// systemd gives these to `DynamicUser`.
const DYNAMIC_IDS: std::ops::RangeInclusive<u32> = 61184..=65519;
/// Nothing here lasts, or is the same on two nodes.
const TRANSIENT: [&str; 8] =
    ["/run", "/var/run", "/var/lock", "/tmp", "/var/tmp", "/dev", "/proc", "/sys"];
/// Each application has one folder in these.
const HOMES: [&str; 6] = ["/var/lib", "/var/log", "/var/cache", "/var/spool", "/srv", "/opt"];

pub(crate) struct Subject<'a> {
    pub unit: &'a Definition,
    /// The paths that its compared files name.
    pub named: &'a BTreeSet<String>,
    /// The folders of the file systems that move with it.
    pub data: &'a [PathBuf],
    /// The paths that are compared anyway, are each node's own, or are mounted by the cluster.
    pub skipped: &'a [PathBuf],
}

pub(crate) fn usage(running: &Running, subject: &Subject<'_>) -> Usage {
    let own = running.processes.iter().filter(|it| it.is_in(&subject.unit.id));
    let mut own = Vec::from_iter(own.filter_map(|it| Some((it.began_s()?, it))));
    own.sort_by_key(|it| it.0);
    own.truncate(PROCESSES_MAX);
    let first_s = own.first().map_or(0, |it| it.0);
    let mut open = BTreeSet::from_iter(own.iter().flat_map(|it| it.1.open_files()));
    let mut usage = Usage { ports: ports(running, &open), ..Usage::default() };
    own.retain(|it| !it.1.is_in_container());
    if own.is_empty() {
        return usage;
    }
    let folders = |it: &Process| ["cwd", "root"].map(|name| it.path(name).read_link().ok());
    open.extend(own.iter().flat_map(|it| folders(it.1)).flatten());
    let owners = data_owners(subject, &open);
    for (began_s, process) in &own {
        let Some((uid, gid)) = process.ids() else { continue };
        let counts = |id: &u32| {
            *id != 0
                && !DYNAMIC_IDS.contains(id)
                && (*id < FIRST_ORDINARY_ID || began_s - first_s <= START_S)
        };
        let folder = |it: &(&PathBuf, u32, u32)| it.0.display().to_string();
        if let Some(name) = Some(uid).filter(counts).and_then(account::user_name) {
            let owns = owners.iter().find(|it| it.1 == uid).map(folder);
            usage.users.insert(name, Account { id: uid, owns });
        }
        if let Some(name) = Some(gid).filter(counts).and_then(account::group_name) {
            // The group matters only for what the user does not own.
            let owns = owners.iter().find(|it| it.2 == gid && it.1 != uid).map(folder);
            usage.groups.insert(name, Account { id: gid, owns });
        }
    }
    let homes = open.iter().filter_map(|it| home(it));
    let named = subject.named.iter().map(PathBuf::from);
    let additions = subject.named.iter().flat_map(|it| additions(it.as_ref()));
    usage.paths = paths(subject, homes.chain(named).chain(additions), &usage.users);
    usage
}

/// Without the ports that the unit shares with another program even here.
fn ports(running: &Running, open: &BTreeSet<PathBuf>) -> BTreeSet<Port> {
    let (own, others): (Vec<_>, Vec<_>) =
        running.listeners.iter().partition(|it| open.contains(&it.file));
    let random = processes::random_ports();
    let is_needed = |port: &Port| {
        let (Port::Tcp(at) | Port::Udp(at)) = port;
        !random.contains(&at.port()) && !others.iter().any(|it| overlap(it.port, *port))
    };
    let all = BTreeSet::from_iter(own.iter().map(|it| it.port).filter(is_needed));
    all.into_iter().take(ITEMS_MAX).collect()
}

/// Each folder of data, with a user and group that own something there. This opens no file, because
/// that could make a stop fail.
fn data_owners<'a>(
    subject: &Subject<'a>,
    open: &BTreeSet<PathBuf>,
) -> Vec<(&'a PathBuf, u32, u32)> {
    let mut found = Vec::new();
    // systemd changes the owner of the folders that it creates.
    for top in subject.data.iter().filter(|it| !is_below(it, &subject.unit.created)) {
        let named = subject.named.iter().map(Path::new);
        let below = open.iter().map(PathBuf::as_path).chain(named).filter(|it| it.starts_with(top));
        let files = below.take(ITEMS_MAX).chain([&**top]).filter_map(|it| it.metadata().ok());
        found.extend(files.map(|it| (top, it.uid(), it.gid())));
    }
    found
}

/// What an administrator or another package has put into a folder of modules or settings.
fn additions(folder: &Path) -> Vec<PathBuf> {
    let is_extensible = folder.starts_with("/usr/local")
        || folder.starts_with("/usr") && folder.extension().is_some_and(|it| it == "d");
    let entries = is_extensible.then(|| folder.read_dir().ok()).flatten().into_iter().flatten();
    let all = Vec::from_iter(entries.flatten().take(ADDITIONS_MAX + 1).map(|it| it.path()));
    if all.len() > ADDITIONS_MAX { Vec::new() } else { all }
}

/// `/var/lib/shop` for `/var/lib/shop/db/1`. The application manages what is deeper.
fn home(path: &Path) -> Option<PathBuf> {
    let is_home = |it: &&Path| it.parent().is_some_and(|it| HOMES.iter().any(|top| it == *top));
    path.ancestors().find(is_home).map(Into::into)
}

fn paths(
    subject: &Subject<'_>,
    all: impl Iterator<Item = PathBuf>,
    users: &BTreeMap<String, Account>,
) -> BTreeMap<String, UsedPath> {
    let is_relevant = |path: &Path| {
        let is_skipped = |it: &Path| {
            is_below(it, &TRANSIENT)
                || is_below(it, subject.skipped)
                || is_below(it, &subject.unit.created)
        };
        path.parent().is_some()
            && path.as_os_str().len() <= PATH_BYTES_MAX
            && !is_skipped(path)
            && !is_skipped(&files::resolved(path))
    };
    let mut found = BTreeMap::new();
    for path in all.map(|it| PathBuf::from_iter(it.components())).filter(|it| is_relevant(it)) {
        let is_input =
            is_below(&path, &["/etc", "/usr"]) || path.to_str().is_some_and(has_input_ending);
        let is_output = !is_input && !path.is_dir();
        let folder = path.parent().filter(|it| is_output && is_relevant(it) && it.is_dir());
        found.extend(folder.map(|it| (it.to_owned(), false)));
        found.extend(path.exists().then_some((path, is_output)));
    }
    let mut found = Vec::from_iter(found);
    // Packages provide these, so they are the least likely to be missing.
    found.sort_by_key(|it| it.0.starts_with("/usr"));
    let used = |(path, is_output): (PathBuf, bool)| {
        let is_optional = is_output || path.starts_with("/var/cache");
        let path = path.into_os_string().into_string().ok()?;
        let access = [Access::Write, Access::Read].into_iter().find_map(|access| {
            let user = users.keys().find(|user| !files::is_denied(&path, access, user, &[]))?;
            Some((user.clone(), access))
        });
        Some((path, UsedPath { is_optional, access }))
    };
    found.into_iter().take(ITEMS_MAX).filter_map(used).collect()
}

//! Looks for files, programs and accounts.

use std::io::{ErrorKind, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Component, Path, PathBuf};
use std::time::Duration;

use pacemaker_client::account;
use programs::Program;
use status::readiness::CheckResult::{Fails, Passed, Unchecked};
use status::readiness::{Access, Note};

/// The kernel's limit.
const LINKS_MAX: usize = 40;

/// What this node cannot see yet, because another resource provides it.
#[derive(Clone, Copy, Default)]
pub(crate) struct Surroundings<'a> {
    /// The folders that are not mounted here now, each with what mounts it.
    pub mounts: &'a [(PathBuf, String)],
    /// What starts earlier, and may create any file.
    pub maker: Option<&'a str>,
}

impl Surroundings<'_> {
    /// A file below an empty mount folder proves nothing, even if it exists.
    pub fn hidden(&self, path: &str) -> Option<Note> {
        let by = mounted_by(self.mounts, path)?;
        Some(Unchecked.note(format!("{path}, which appears when {by} is mounted")))
    }

    fn look(&self, path: &str, check: fn(&str) -> Note) -> Note {
        let note = self.hidden(path).unwrap_or_else(|| check(path));
        let is_installed = || is_below(resolved(path), &["/etc", "/usr", "/bin", "/sbin", "/lib"]);
        match self.maker {
            Some(by) if note.verdict == Fails && path.starts_with('/') && !is_installed() => {
                Unchecked.note(format!("{path}, which may appear when {by} starts"))
            }
            _ => note,
        }
    }

    pub fn file(&self, path: &str) -> Note {
        self.look(path, file)
    }

    pub fn program(&self, name: &str) -> Note {
        self.look(name, program)
    }
}

pub(crate) fn mounted_by<'a>(mounts: &'a [(PathBuf, String)], path: &str) -> Option<&'a str> {
    let real = (!mounts.is_empty() && path.starts_with('/')).then(|| resolved(path))?;
    mounts.iter().find(|(top, _)| real.starts_with(top)).map(|(_, by)| by.as_str())
}

pub(crate) fn is_below(path: impl AsRef<Path>, folders: &[impl AsRef<Path>]) -> bool {
    folders.iter().any(|top| path.as_ref().starts_with(top))
}

/// Follows symbolic links, also if their target is missing.
pub(crate) fn resolved(path: impl AsRef<Path>) -> PathBuf {
    fn follow(real: &mut PathBuf, path: &Path, links: &mut usize) {
        for part in path.components() {
            if part == Component::ParentDir {
                real.pop();
                continue;
            }
            real.push(part);
            if let Some(target) = real.read_link().ok().filter(|_| *links < LINKS_MAX) {
                *links += 1;
                real.pop();
                follow(real, &target, links);
            }
        }
    }
    let mut real = PathBuf::new();
    follow(&mut real, path.as_ref(), &mut 0);
    real
}

pub(crate) fn file(path: &str) -> Note {
    match Path::new(path).metadata() {
        Ok(_) => Passed.note(format!("{path} exists")),
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Fails.note(format!("{path} is missing on this node"))
        }
        Err(error) => Unchecked.note(format!("{path}: {error}")),
    }
}

/// Checks that a program can be started.
pub fn program(name: &str) -> Note {
    if name.is_empty() || name.contains(['$', '`', '*', '~', '<', '>', '|', '&', ';', ')']) {
        return Unchecked.note(format!("the program `{name}`, which only a shell can find"));
    }
    let is_there = match Path::new(name).metadata() {
        _ if !name.contains('/') => is_command(name),
        _ if !name.starts_with('/') => return Unchecked.note(format!("the relative path {name}")),
        Ok(file) if !file.is_file() || file.mode() & 0o111 == 0 => {
            return Fails.note(format!("{name} is not executable; run `chmod +x`"));
        }
        Ok(_) => match interpreter(name).filter(|it| !Path::new(it).is_file() && !is_command(it)) {
            Some(it) => return Fails.note(format!("{it}, the interpreter of {name}, is missing")),
            None => true,
        },
        Err(_) => false,
    };
    match is_there {
        true => Passed.note(format!("{name} exists")),
        false => Fails.note(format!("the program {name} is missing; install it on this node")),
    }
}

fn is_command(name: &str) -> bool {
    let folders = std::env::var_os("PATH").unwrap_or_default();
    // The shell also has built-in commands.
    let shell = || Program::shell("command -v -- \"$1\"").args(["sh", name]);
    std::env::split_paths(&folders).any(|it| it.join(name).is_file())
        || shell().text(Duration::from_secs(60)).is_ok()
}

pub(crate) fn interpreter(script: &str) -> Option<String> {
    let mut head = Vec::new();
    std::fs::File::open(script).ok()?.take(256).read_to_end(&mut head).ok()?;
    let line = head.strip_prefix(b"#!")?.split(|it| *it == b'\n').next()?;
    let mut words = str::from_utf8(line).ok()?.split([' ', '\t']).filter(|it| !it.is_empty());
    words
        .find(|it| !it.ends_with("/env") && !it.starts_with('-') && !it.contains('='))
        .map(str::to_owned)
}

pub(crate) fn user(name: &str) -> Note {
    account("user", name, account::user(name).is_some())
}

pub(crate) fn group(name: &str) -> Note {
    account("group", name, account::group_id(name).is_some())
}

fn account(kind: &str, name: &str, exists: bool) -> Note {
    match exists || name.parse::<u32>().is_ok() {
        true => Passed.note(format!("the {kind} {name} exists")),
        false => Fails.note(format!("no {kind} {name}")),
    }
}

/// Whether the permission bits keep a user from a file. Access control lists and capabilities may
/// still give the user access.
pub(crate) fn is_denied(path: &str, access: Access, user: &str, more_groups: &[String]) -> bool {
    let Some(user) = account::user(user).filter(|it| it.uid != 0) else { return false };
    let is_member = |gid| {
        let names = [&account::groups_of_user(&user.name), more_groups].concat();
        gid == user.gid || names.iter().any(|it| account::group_id(it) == Some(gid))
    };
    // A missing file is created in the nearest folder that exists.
    resolved(path).ancestors().filter_map(|it| it.metadata().ok()).enumerate().any(|(at, file)| {
        let bit = match access {
            Access::Write if at == 0 => 2,
            _ if file.is_dir() => 1,
            _ => 4,
        };
        let [other, group, owner] = [0, 3, 6].map(|shift| file.mode() >> shift & bit != 0);
        !(other || owner && file.uid() == user.uid || group && is_member(file.gid()))
    })
}

/// For something that the resource may not need.
pub(crate) fn guess(note: Note) -> Note {
    Note { is_guess: note.verdict == Fails, ..note }
}

//! Stores each secret in the file `RESOURCE/PARAMETER`, and its MD5 digest in `PARAMETER.sign`.

use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use md5::{Digest, Md5};

/// A directory of secrets.
#[derive(Debug)]
pub(super) struct Store {
    root: PathBuf,
}

impl Default for Store {
    fn default() -> Store {
        Store { root: base::paths::SECRETS.path().to_owned() }
    }
}

/// The MD5 digest in hexadecimal.
pub(super) fn digest(text: &str) -> String {
    hex::encode(Md5::digest(text.as_bytes()))
}

/// Whether a name is safe both as a file name and as an unquoted word in a remote shell.
fn is_safe_name(name: &str) -> bool {
    let good = |c: char| c.is_alphanumeric() || "_-.:@%+=,".contains(c);
    !name.is_empty()
        && !name.starts_with('-')
        && !matches!(name, "." | "..")
        && name.chars().all(good)
}

impl Store {
    #[cfg(test)]
    pub(super) fn at(root: &Path) -> Store {
        Store { root: root.to_owned() }
    }

    pub(super) fn root(&self) -> &Path {
        &self.root
    }

    /// The file of a secret. If a name is unsafe, returns that name as the error.
    pub(super) fn secret_file(
        &self,
        resource: &str,
        parameter: &str,
    ) -> Result<SecretFile, String> {
        match [resource, parameter].into_iter().find(|name| !is_safe_name(name)) {
            Some(name) => Err(name.to_owned()),
            None => Ok(SecretFile { path: self.root.join(resource).join(parameter) }),
        }
    }
}

#[derive(Debug)]
pub(super) struct SecretFile {
    path: PathBuf,
}

impl SecretFile {
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    fn sign_path(&self) -> PathBuf {
        let mut name = self.path.clone().into_os_string();
        name.push(".sign");
        name.into()
    }

    /// The paths of the directory, the secret and its digest.
    pub(super) fn names(&self) -> (String, String, String) {
        let dir = self.path.parent().unwrap_or(Path::new("/"));
        let text = |path: &Path| path.display().to_string();
        (text(dir), text(&self.path), text(&self.sign_path()))
    }

    /// The secret, without trailing newlines.
    pub(super) fn value(&self) -> Option<String> {
        let text = fs::read_to_string(&self.path).ok()?;
        Some(text.trim_end_matches('\n').to_owned())
    }

    /// The stored MD5 digest.
    pub(super) fn sign(&self) -> Option<String> {
        let text = fs::read_to_string(self.sign_path()).ok()?;
        Some(text.trim().to_owned())
    }

    /// Stores a secret. The files are never readable by other users, even briefly.
    pub(super) fn write(&self, value: &str) -> io::Result<()> {
        if let Some(dir) = self.path.parent() {
            fs::DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
        }
        // Write the digest first. A crash then leaves a mismatch, never a partial secret that
        // passes the check.
        replace(&self.sign_path(), &digest(value))?;
        replace(&self.path, value)
    }

    /// Removes both files, if they exist.
    pub(super) fn remove(&self) -> io::Result<()> {
        [self.path.clone(), self.sign_path()].into_iter().try_for_each(
            |path| match fs::remove_file(path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
                _ => Ok(()),
            },
        )
    }
}

fn replace(path: &Path, line: &str) -> io::Result<()> {
    let mut name = path.to_owned().into_os_string();
    name.push(format!(".{}", std::process::id()));
    let temporary = PathBuf::from(name);
    let write = || {
        let mut options = fs::OpenOptions::new();
        let mut file = options.write(true).create_new(true).mode(0o600).open(&temporary)?;
        file.write_all(format!("{line}\n").as_bytes())?;
        file.sync_all()?;
        fs::rename(&temporary, path)
    };
    write().inspect_err(|_| drop(fs::remove_file(&temporary)))
}

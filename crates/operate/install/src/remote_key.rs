//! Creates the Pacemaker Remote key, and distinguishes such a key from the administrator's.
//!
//! All machines made from one image have the key that was created in the image, so a new cluster
//! must not use it. Whenever Quorate writes a key, it therefore writes a *mark* next to it: a file
//! with the key's digest. A key that does not match the mark is the administrator's.

use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use ring::digest::{SHA256, digest};
use ring::rand::{SecureRandom, SystemRandom};

use crate::files::{temp_path, with_path, write};

pub(crate) const PATH: &str = "/etc/pacemaker/authkey";
/// The size of a new key, in bytes.
pub const SIZE: usize = 4096;
/// The daemons read the key as members of this group.
pub const GROUP: &str = crate::machine::GROUP;
pub const MODE: u32 = 0o640;

pub fn mark_path(key_file: &Path) -> PathBuf {
    key_file.with_file_name(".authkey.mark")
}

/// The content of the mark for `key`.
pub fn mark(key: &[u8]) -> String {
    hex::encode(digest(&SHA256, key).as_ref()) + "\n"
}

/// The key in `key_file`, if there is one that Quorate did not write.
pub fn of_administrator(key_file: &Path) -> Option<Vec<u8>> {
    let key = fs::read(key_file).ok().filter(|key| !key.is_empty())?;
    let is_ours = fs::read_to_string(mark_path(key_file)).is_ok_and(|found| found == mark(&key));
    (!is_ours).then_some(key)
}

/// Writes a random key that the group `gid` can read, and its mark.
pub(crate) fn create(key_file: &Path, gid: u32) -> io::Result<()> {
    let mut key = vec![0; SIZE];
    SystemRandom::new().fill(&mut key).map_err(|_| {
        with_path(key_file)(io::Error::other("the kernel returned no random data for the key"))
    })?;
    write(&mark_path(key_file), mark(&key).as_bytes(), false)?;
    let temp = temp_path(key_file)?;
    let put = || {
        let mut file = fs::File::options().write(true).create_new(true).mode(0o600).open(&temp)?;
        fchown(&file, None, Some(gid))?;
        file.set_permissions(fs::Permissions::from_mode(MODE))?;
        file.write_all(&key)?;
        fs::rename(&temp, key_file)
    };
    put().map_err(with_path(key_file))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::tests::Root;

    #[test]
    fn only_a_key_that_quorate_did_not_write_is_the_administrators() {
        let (root, gid) = (Root::new("key"), rustix::process::getegid().as_raw());
        let (here, other) = (root.0.join("a/authkey"), root.0.join("b/authkey"));
        assert_eq!(of_administrator(&here), None);
        create(&here, gid).unwrap();
        create(&other, gid).unwrap();
        assert_eq!(fs::metadata(&here).unwrap().permissions().mode() & 0o777, MODE);
        assert_eq!(of_administrator(&here), None);
        fs::copy(&other, &here).unwrap();
        assert_eq!(of_administrator(&here), Some(fs::read(&other).unwrap()));
    }

    #[test]
    fn an_error_names_the_file() {
        let root = Root::new("no-key");
        let error = create(&root.0.join("program/authkey"), 0).unwrap_err().to_string();
        assert!(error.starts_with(&root.0.join("program").display().to_string()), "{error}");
    }
}

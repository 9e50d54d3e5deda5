//! The Pacemaker Remote key: the pre-shared key of a cluster and its remote nodes.
//!
//! Source: `spec/pacemaker-cluster.md` §17.1.

use std::fmt;
use std::fs::File;
use std::io::{self, Read};

use base::paths::COROSYNC_KEY;
/// Where the key is, unless `PCMK_authkey_location` names another file.
pub use base::paths::REMOTE_KEY as FILE;

/// TLS encodes the key length in 16 bits.
const LEN_MAX: usize = 65_535;

/// The key, hidden from logs and error messages. It consists of every byte of its file, including a
/// trailing newline.
#[derive(Clone, PartialEq, Eq)]
pub struct Key(Vec<u8>);

impl fmt::Debug for Key {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("*****")
    }
}

/// No usable key was found. The message lists each file and its error.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "no key for Pacemaker Remote: {0}. Copy {FILE} from a node of the cluster, and make it \
     readable by the user hacluster"
)]
pub struct KeyError(String);

impl Key {
    /// Wraps the bytes of a key.
    ///
    /// # Errors
    /// The key is empty or too long for TLS.
    pub fn new(bytes: Vec<u8>) -> io::Result<Key> {
        match bytes.len() {
            0 => Err(io::Error::other("the file is empty")),
            1..=LEN_MAX => Ok(Key(bytes)),
            _ => Err(io::Error::other(format!("the key is longer than {LEN_MAX} bytes"))),
        }
    }

    /// The raw key.
    pub fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// Reads a file that holds a key.
    ///
    /// # Errors
    /// The file cannot be read or does not hold a valid key.
    pub fn read(path: &str) -> io::Result<Key> {
        let mut bytes = Vec::new();
        File::open(path)?.take(LEN_MAX as u64 + 1).read_to_end(&mut bytes)?;
        Key::new(bytes)
    }

    /// Reads the key from `PCMK_authkey_location` or else from the default files. `get` looks up
    /// environment variables.
    ///
    /// # Errors
    /// None of the files holds a valid key.
    pub fn find(get: impl Fn(&str) -> Option<String>) -> Result<Key, KeyError> {
        let own = get("PCMK_authkey_location").filter(|path| !path.is_empty());
        // Fall back to Corosync's key.
        let paths = own.as_deref().into_iter().chain([&*FILE, &*COROSYNC_KEY]);
        Key::first(paths)
    }

    fn first<'a>(paths: impl Iterator<Item = &'a str>) -> Result<Key, KeyError> {
        let mut errors = Vec::new();
        for path in paths {
            match Key::read(path) {
                Ok(key) => return Ok(key),
                Err(error) => errors.push(format!("{path}: {error}")),
            }
        }
        Err(KeyError(errors.join("; ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_valid_key_file_is_used() {
        let temporary = tempfile::tempdir().unwrap();
        let directory = temporary.path().to_owned();
        let path = |name: &str| directory.join(name).display().to_string();
        let (missing, empty, good, other) =
            (path("missing"), path("empty"), path("good"), path("other"));
        std::fs::write(&empty, b"").unwrap();
        std::fs::write(&good, b"\0key\n").unwrap();
        std::fs::write(&other, b"other").unwrap();
        let first = |paths: &[&String]| Key::first(paths.iter().map(|path| path.as_str()));
        assert_eq!(first(&[&missing, &empty, &good, &other]).unwrap().bytes(), b"\0key\n");
        let error = first(&[&missing, &empty]).unwrap_err().to_string();
        for part in [missing.as_str(), "No such file", empty.as_str(), "empty", &*FILE] {
            assert!(error.contains(part), "{error}");
        }
        let get = |name: &str| (name == "PCMK_authkey_location").then(|| other.clone());
        assert_eq!(Key::find(get).unwrap().bytes(), b"other");
    }

    #[test]
    fn invalid_keys_are_rejected() {
        assert!(Key::new(Vec::new()).is_err());
        assert!(Key::new(vec![7; LEN_MAX]).is_ok());
        assert!(Key::new(vec![7; LEN_MAX + 1]).is_err());
        assert_eq!(format!("{:?}", Key::new(b"secret".to_vec()).unwrap()), "*****");
    }
}

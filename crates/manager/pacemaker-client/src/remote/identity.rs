//! How controllers and remote nodes authenticate: with certificates or the Pacemaker Remote key.
//!
//! The methods are mutually exclusive, so both hosts must use the same one.
//!
//! Source: `spec/versions.md` §9.

use std::io;
use std::rc::Rc;

use super::gnutls::{Credentials, Files, Side};
use super::key::{Key, KeyError};

/// This host's means of authentication.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Identity {
    /// A certificate, signed by an authority that both hosts trust.
    Certificate(Files),
    /// The pre-shared key.
    Key(Key),
}

impl Identity {
    /// Certificates if `PCMK_ca_file`, `PCMK_cert_file` and `PCMK_key_file` are set, else the key.
    /// `get` looks up environment variables.
    ///
    /// # Errors
    /// There are neither certificates nor a key.
    pub fn find(get: impl Fn(&str) -> Option<String>) -> Result<Identity, KeyError> {
        match Files::from_environment("PCMK", &get) {
            Some(files) => Ok(Identity::Certificate(files)),
            None => Key::find(get).map(Identity::Key),
        }
    }

    /// Creates the TLS credentials. Certificates are read on each call, so replacing them needs no
    /// restart. For `min_bits` see [`Credentials::anonymous_server`].
    ///
    /// # Errors
    /// The library is missing, or a file is not readable or not valid.
    pub fn credentials(&self, side: Side, min_bits: u32) -> io::Result<Rc<Credentials>> {
        match (self, side) {
            (Identity::Certificate(files), _) => Credentials::certificate(files),
            (Identity::Key(key), Side::Client) => Credentials::key_client(key),
            (Identity::Key(key), Side::Server) => Credentials::key_server(key, min_bits),
        }
    }

    /// The configuration that both hosts need, for messages about a failed handshake.
    pub fn requirement(&self) -> &'static str {
        match self {
            Identity::Certificate(_) => {
                "both hosts need PCMK_ca_file, PCMK_cert_file and PCMK_key_file, with certificates that \
                 the other host's CA signed"
            }
            Identity::Key(_) => {
                "the same key has to be on both hosts, by default in /etc/pacemaker/authkey"
            }
        }
    }
}

impl From<Key> for Identity {
    fn from(key: Key) -> Identity {
        Identity::Key(key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificates_are_used_if_all_three_files_are_named() {
        let temporary = tempfile::tempdir().unwrap();
        let key = temporary.path().join("key");
        std::fs::write(&key, "key").unwrap();
        let find = |files: &[&str]| {
            Identity::find(|name| match name {
                "PCMK_authkey_location" => Some(key.display().to_string()),
                // An empty value counts as unset.
                _ => Some(if files.contains(&name) { format!("/{name}") } else { String::new() }),
            })
        };
        let of_key = Identity::from(Key::new(b"key".to_vec()).unwrap());
        let all = ["PCMK_ca_file", "PCMK_cert_file", "PCMK_key_file"];
        let files = Files {
            ca: "/PCMK_ca_file".into(),
            cert: "/PCMK_cert_file".into(),
            key: "/PCMK_key_file".into(),
            crl: None,
        };
        assert_eq!(find(&all).unwrap(), Identity::Certificate(files));
        assert_eq!(find(&[]).unwrap(), of_key);
        assert_eq!(find(&all[..2]).unwrap(), of_key);
    }
}

//! The command line options and environment variables of `pacemaker-remoted`.
//!
//! Source: `spec/remote-and-fencing.md` §8, and `/etc/default/pacemaker`, which explains them.

use std::time::Duration;

use crate::daemon::{self, HelpEntry};
use crate::watchdog::SbdTimeout;
use base::options::value;
use pacemaker_client::remote::executor::PORT;
use pacemaker_client::remote::gnutls::Files;
use pacemaker_client::remote::identity::Identity;
use pacemaker_client::remote::key::{Key, KeyError};

/// The summary for the manual page.
pub const ABOUT: &str = "resource agent executor daemon for Pacemaker Remote nodes";

/// The options that other daemons do not have.
pub const OWN: [HelpEntry; 1] = [("-p, --port=value", "Port to listen on")];

/// The environment variables specific to this daemon.
pub const VARIABLES: [HelpEntry; 13] = [
    ("PCMK_remote_port", "port to listen on (default: 3121)"),
    ("PCMK_remote_address", "name or address of this host to listen on (default: all addresses)"),
    (
        "PCMK_authkey_location",
        "file with the Pacemaker Remote key (default: /etc/pacemaker/authkey, else \
         /etc/corosync/authkey)",
    ),
    (
        "PCMK_ca_file",
        "certificates of the authorities to trust. If PCMK_cert_file and PCMK_key_file are set \
         too, certificates replace the Pacemaker Remote key; the cluster's nodes then also need \
         all three",
    ),
    ("PCMK_cert_file", "this host's certificate"),
    ("PCMK_key_file", "the certificate's private key"),
    ("PCMK_crl_file", "certificates that were revoked (optional)"),
    ("PCMK_node_start_state", "online or standby: the state in which this node joins the cluster"),
    (
        "PCMK_remote_schema_directory",
        "directory for schemas downloaded from the cluster (default: /var/lib/pacemaker/schemas)",
    ),
    ("PCMK_tls_priorities", "GnuTLS priority string (default: @SYSTEM, or NORMAL)"),
    ("PCMK_dh_min_bits", "minimum size of the Diffie-Hellman prime, in bits"),
    (
        "PCMK_remote_pid1",
        "which tasks of PID 1 to perform: full (read /etc/pacemaker/pcmk-init.env and reap orphaned \
         processes), vars (read the file), default (nothing). PID 1 always uses full",
    ),
    (
        "SBD_WATCHDOG_TIMEOUT",
        "a duration (5, 30s); a controller that is unreachable for half of it is disconnected",
    ),
];

/// The settings in effect.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Options {
    pub port: u16,
    /// The name or address to listen on; `None` for all addresses.
    pub address: Option<String>,
    /// Overrides the default path of the key file.
    pub key: Option<String>,
    /// Certificates, which replace the key.
    pub certificates: Option<Files>,
    /// The state in which this node joins the cluster.
    pub start_state: Option<String>,
    /// Drop a connection whose data stays unacknowledged for this time. Must be shorter than the
    /// watchdog timeout.
    pub tcp_user_timeout: Option<Duration>,
    /// Minimum size of the Diffie-Hellman prime; 0 if not configured.
    pub min_bits: u32,
}

fn port(text: &str) -> Option<u16> {
    text.trim().parse().ok().filter(|port| *port != 0)
}

/// Extracts `--port` from the command line, and returns it with the remaining words.
///
/// # Errors
/// The port is missing or invalid.
pub fn take_port(args: &[String]) -> Result<(Option<u16>, Vec<String>), String> {
    let (parsed, rest) = daemon::extract_options(&[value("port", 'p', "PORT", "", "")], args);
    let mut found = None;
    for item in parsed.items {
        let text = item.value.unwrap_or_default();
        found =
            Some(port(&text).ok_or_else(|| format!("'{text}' is not a valid port (1 to 65535)"))?);
    }
    Ok((found, rest))
}

impl Options {
    /// Reads the environment. A port from the command line takes precedence.
    pub fn read(given: Option<u16>, get: impl Fn(&str) -> Option<String>) -> Options {
        let filled = |name: &str| get(name).filter(|text| !text.trim().is_empty());
        let of_variable = || {
            let text = filled("PCMK_remote_port")?;
            if port(&text).is_none() {
                base::warning!("PCMK_remote_port: '{text}' is not a valid port; using {PORT}");
            }
            port(&text)
        };
        let number = |name: &str| filled(name)?.trim().parse::<u32>().ok();
        Options {
            port: given.or_else(of_variable).unwrap_or(PORT),
            address: filled("PCMK_remote_address").map(|text| text.trim().to_owned()),
            key: filled("PCMK_authkey_location"),
            certificates: Files::from_environment("PCMK", &get),
            start_state: filled("PCMK_node_start_state").map(|text| text.trim().to_owned()),
            tcp_user_timeout: match SbdTimeout::read(filled("SBD_WATCHDOG_TIMEOUT").as_deref()) {
                SbdTimeout::Ms(ms) if ms > 0 => Some(Duration::from_millis(ms.unsigned_abs()) / 2),
                SbdTimeout::Unreadable(text) => {
                    base::warning!(
                        "SBD_WATCHDOG_TIMEOUT: '{text}' is not a valid duration (such as 5 or 30s) \
                         and is ignored"
                    );
                    None
                }
                SbdTimeout::Ms(_) | SbdTimeout::Unset => None,
            },
            min_bits: number("PCMK_dh_min_bits").unwrap_or(0),
        }
    }

    /// This host's TLS identity. The key is read on each call, so replacing it needs no restart.
    ///
    /// # Errors
    /// No key was found. The message lists the paths tried.
    pub fn identity(&self) -> Result<Identity, KeyError> {
        match &self.certificates {
            Some(files) => Ok(Identity::Certificate(files.clone())),
            None => Key::find(|_| self.key.clone()).map(Identity::Key),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<String> {
        text.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn a_port_is_taken_from_between_the_common_options() {
        for text in [
            "d -V -p 4000 -l x",
            "d -V --port=4000 -l x",
            "d -V --port 4000 -l x",
            "d -V -p4000 -l x",
        ] {
            assert_eq!(take_port(&words(text)), Ok((Some(4000), words("d -V -l x"))), "{text}");
        }
        assert_eq!(take_port(&words("d -V")), Ok((None, words("d -V"))));
        for text in ["d -p", "d -p 0", "d -p 65536", "d --port=ssh"] {
            assert!(take_port(&words(text)).unwrap_err().contains("is not a valid port"), "{text}");
        }
    }

    #[test]
    fn settings_are_read_from_the_environment() {
        let none = Options { port: 3121, ..Options::default() };
        assert_eq!(Options::read(None, |_| None), none);
        assert_eq!(Options::read(None, |_| Some(String::new())), none);
        let get = |name: &str| {
            let text = match name {
                "PCMK_remote_port" => "3200 ",
                "PCMK_remote_address" => "10.0.0.1",
                "PCMK_authkey_location" => "/etc/key",
                "PCMK_ca_file" => "/ca",
                "PCMK_cert_file" => "/cert",
                "PCMK_key_file" => "/key",
                "PCMK_node_start_state" => "standby",
                "SBD_WATCHDOG_TIMEOUT" => "5",
                "PCMK_dh_min_bits" => "3072",
                _ => return None,
            };
            Some(text.to_owned())
        };
        let all = Options {
            port: 3200,
            address: Some("10.0.0.1".into()),
            key: Some("/etc/key".into()),
            certificates: Some(Files {
                ca: "/ca".into(),
                cert: "/cert".into(),
                key: "/key".into(),
                crl: None,
            }),
            start_state: Some("standby".into()),
            tcp_user_timeout: Some(Duration::from_millis(2500)),
            min_bits: 3072,
        };
        assert_eq!(Options::read(None, get), all);
        assert_eq!(Options::read(Some(1), get).port, 1);
        for (text, tcp_user_timeout) in
            [("30s", Some(15)), ("1min", Some(30)), ("soon", None), ("0", None)]
        {
            let get = |name: &str| (name == "SBD_WATCHDOG_TIMEOUT").then(|| text.to_owned());
            assert_eq!(
                Options::read(None, get).tcp_user_timeout,
                tcp_user_timeout.map(Duration::from_secs),
                "{text}"
            );
        }
    }
}

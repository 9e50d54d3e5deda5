//! Sets up the distribution's `corosync-qdevice` on a joining host, and decides whether its unit runs.

use std::fs;
use std::io::{self, ErrorKind};
use std::ops::ControlFlow::{Break, Continue};
use std::path::Path;
use std::time::Duration;

use base::os_error::with_remedy;
use base::paths::{QDEVICE_CERTIFICATES, QDEVICE_PROGRAM};
use corosync_client::cmap::Cmap;
use corosync_conf::device_client::DeviceClient;
use corosync_conf::text::Conf;
use member::Error;
use member::files::{self, NewFile};
use witness::conf::is_configured;

use crate::message::{Certificates, Files};
use witness_daemons::client::qdevice_socket;

/// How long our client may take to notice that it must end.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Those of NSS's two formats, and the password and certificates that upstream keeps next to them.
const FILES: [&str; 9] = [
    "cert9.db",
    "key4.db",
    "pkcs11.txt",
    "cert8.db",
    "key3.db",
    "secmod.db",
    "pwdfile.txt",
    "qnetd-cacert.crt",
    "qdevice-net-node.p12",
];

pub(crate) fn read_certificates() -> Result<Certificates, Error> {
    let read = |name: &str| {
        let path = QDEVICE_CERTIFICATES.path().join(name);
        let explain =
            |it: io::Error| format!("cannot read {}: {}", path.display(), with_remedy(&it));
        match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            read => Some(read.map(|bytes| (name.to_owned(), bytes)).map_err(explain)),
        }
    };
    FILES.into_iter().filter_map(read).collect::<Result<_, _>>().map_err(Error::Refused)
}

pub(crate) fn new_files(certificates: &Certificates) -> impl Iterator<Item = NewFile> {
    FILES.into_iter().filter_map(|name| {
        Some(NewFile::new(QDEVICE_CERTIFICATES.path().join(name), certificates.get(name)?, 0o600))
    })
}

/// With the certificates, a host that has left could still take the cluster's vote.
pub(crate) fn remove_certificates() -> Result<(), Error> {
    let entries = fs::read_dir(QDEVICE_CERTIFICATES.path()).into_iter().flatten().flatten();
    let mut paths = entries.map(|it| it.path()).filter(|it| it.is_file());
    paths.try_for_each(|path| files::remove(&path))
}

/// Whether a node with these files needs `corosync-qdevice`.
fn is_needed_by(files: &Files) -> bool {
    files.witness.is_none() && is_configured(&files.conf)
}

/// A node without a client has no quorum in partitions that have it on their other nodes.
pub(crate) fn check_join(files: &Files) -> Result<(), Error> {
    check(files, QDEVICE_PROGRAM.path()).map_err(Error::refused)
}

fn check(files: &Files, program: &Path) -> Result<(), &'static str> {
    if !is_needed_by(files) {
        return Ok(());
    }
    let tls = Conf::parse(&files.conf).ok().and_then(|it| it.last("quorum.device.net.tls"));
    match &files.qdevice {
        _ if !program.exists() => Err(
            "the cluster uses corosync-qdevice, which is not installed: install the package corosync-qdevice",
        ),
        None if tls.as_deref() != Some("off") => Err(
            "the cluster uses corosync-qdevice, and its node has sent no certificates for it. Update \
             Quorate there, or use `pcs cluster node add`",
        ),
        _ => Ok(()),
    }
}

/// `quorate cluster qdevice-condition`. After an error, systemd skips `corosync-qdevice.service`,
/// and reports its start as a success.
pub(crate) fn condition() -> Result<(), Error> {
    // The engine may have read another file.
    let model = || Cmap::connect()?.get_str("quorum.device.model");
    match DeviceClient::current() {
        Some(DeviceClient::Ours) => {
            Err(Error::refused("quorate-member is the witness's client on this node"))
        }
        None if !matches!(model(), Ok(Some(_))) => {
            Err(Error::refused("the cluster has no quorum device"))
        }
        _ => {
            // Our client may be about to end. If it does not, corosync-qdevice reports that.
            let is_free = || qdevice_socket::lock().map_or(Continue(()), |_| Break(()));
            let _ = programs::wait::until(TIMEOUT, Duration::from_millis(100), is_free);
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_joins_only_if_it_can_run_the_client() {
        let files = |tls: &str, witness, qdevice| Files {
            conf: format!("quorum {{\ndevice {{\nmodel: net\nnet {{\ntls: {tls}\n}}\n}}\n}}\n")
                .into(),
            witness,
            qdevice,
            ..Files::default()
        };
        let (installed, missing) = (Path::new("/"), Path::new("/no/such/program"));
        let sent = || Some(Certificates::new());
        for (files, program, expected) in [
            (Files::default(), missing, ""),
            (files("required", Some(Vec::new()), None), missing, ""),
            (files("on", None, sent()), installed, ""),
            (files("off", None, None), installed, ""),
            (files("on", None, sent()), missing, "install the package"),
            (files("on", None, None), installed, "no certificates"),
        ] {
            let reason = check(&files, program).err().unwrap_or_default();
            assert!(
                reason.contains(expected) && reason.is_empty() == expected.is_empty(),
                "{reason}"
            );
        }
    }

    #[test]
    fn only_the_files_of_the_database_are_written() {
        let sent = ["../../authkey", "key4.db"].map(|name| (name.to_owned(), Vec::new())).into();
        let paths = Vec::from_iter(new_files(&sent).map(|it| it.path));
        assert_eq!(paths, [QDEVICE_CERTIFICATES.path().join("key4.db")]);
    }
}

//! The steps that need only the engine and its files.

use std::fs;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::time::Duration;

use base::NodeId;
use base::paths::WITNESS_CREDENTIALS;
use corosync_client::cfg::Cfg;
use corosync_client::{CsError, retry};
use corosync_conf::accepted::{self, Accepted};
use corosync_conf::machine::read_config;
use corosync_conf::text::Conf;
use corosync_conf::timeouts::Timeouts;
use corosync_conf::{file, key};

use crate::error::Error;
use crate::files::{self, FileTransaction, NewFile};
use crate::host::Host;
use crate::job::{Attempt, Files, Job, Secret, SecretKind};
use crate::nodes::{Node, names};
use crate::question::{Answer, Question};
use crate::sbd;
use crate::service::Secrets;

pub(crate) fn secret_path(kind: SecretKind, conf: &[u8]) -> PathBuf {
    match kind {
        SecretKind::ClusterKey => key::path_in(conf).into(),
        SecretKind::WitnessCredentials => WITNESS_CREDENTIALS.path().into(),
    }
}

pub(crate) fn read_secret(kind: SecretKind) -> Result<Secret, Error> {
    let path = secret_path(kind, &file::read().map_err(Error::refused)?);
    match fs::read(&path) {
        Ok(bytes) => Ok(Secret(bytes)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Secret::default()),
        Err(error) => Err(Error::Refused(format!("cannot read {}: {error}", path.display()))),
    }
}

pub(crate) fn require_conf(expected: &[u8]) -> Result<(), Error> {
    if file::read().map_err(Error::refused)? == expected {
        return Ok(());
    }
    Err(Error::Refused(format!(
        "{} differs between the nodes. If another command has just changed it, repeat this one. \
         Otherwise compare the copies with `crm corosync diff`, then run `crm corosync push` on a \
         node with the correct one",
        file::PATH
    )))
}

/// A job takes its nodes from the file, and makes the engines load it.
pub(crate) fn require_loaded() -> Result<(), Error> {
    let mut differences =
        doctor::differences_from_engine(&read_config(file::PATH.path()).map_err(Error::refused)?)
            .map_err(|error| {
            Error::Unknown(format!(
                "cannot compare {} with the running corosync ({error}); check `systemctl status \
                 corosync`",
                file::PATH
            ))
        })?;
    differences.retain(|it| it.is_reloaded() || it.affects_membership());
    if differences.is_empty() {
        return Ok(());
    }
    Err(Error::Refused(format!(
        "{} differs from what the running corosync has loaded, in {}. Nothing was changed. If the \
         file is outdated, restore it, for example with `crm corosync push` on a node with the \
         correct one. If the edit is intended, first load it with `corosync-cfgtool -R`",
        file::PATH,
        Vec::from_iter(differences.iter().map(ToString::to_string)).join(", ")
    )))
}

pub(crate) fn check(host: &dyn Host, job: &Job, secrets: Option<&Secrets>) -> Result<(), Error> {
    let new_key = secrets.filter(|_| job.secret_kind == Some(SecretKind::ClusterKey));
    check_files(host, &job.confs, new_key.map(|it| &it.new))?;
    check_watchdog(host, job)
}

/// A job that restarts sbd gives it the timeout for its last `corosync.conf`.
fn check_watchdog(host: &dyn Host, job: &Job) -> Result<(), Error> {
    let of = |conf: Option<&Vec<u8>>| Some(Timeouts::of_conf(&Conf::parse(conf?).ok()?));
    let (Some(old), Some(new)) = (of(job.confs.first()), of(job.confs.last())) else {
        return Ok(());
    };
    if new.watchdog_s <= old.watchdog_s || job.steps.iter().any(|it| it.0.restarts().is_some()) {
        return Ok(());
    }
    match host.answer(&Question::Sbd(sbd::Question::default())) {
        Answer::Sbd(report) if report.runs() => {
            sbd::check_growth(&report.settings, &old, &new).map_err(Error::refused)
        }
        _ => Ok(()),
    }
}

/// The first step of a job with these versions of `corosync.conf`.
pub fn check_files(
    host: &dyn Host,
    confs: &[Vec<u8>],
    new_key: Option<&Secret>,
) -> Result<(), Error> {
    require_loaded()?;
    let Some((old, others)) = confs.split_first() else { return Ok(()) };
    require_conf(old)?;
    let key = new_key.map_or_else(key::current, |it| it.0.clone());
    others.iter().try_for_each(|conf| host.check(conf, &key))?;
    FileTransaction::stage(&[NewFile::new(file::PATH.path(), old, 0o644)]).map(drop)
}

/// After a power cut, any of the files may be missing the change. The step is then repeated.
pub(crate) fn write(job: &Job, wanted: Files, secrets: Option<&Secrets>) -> Result<(), Error> {
    let Some(conf) = job.confs.get(wanted.conf) else { return Ok(()) };
    if let Some(kind) = job.secret_kind {
        let Secrets { old, new } =
            secrets.ok_or_else(|| Error::refused("this node has lost the job's secret"))?;
        if kind == SecretKind::ClusterKey {
            let mut lines = String::new();
            for conf in job.confs.iter().filter(|_| wanted.accepts_both_keys) {
                for key in [old, new] {
                    lines.push_str(&Accepted::new(conf, &key.0).map_err(Error::refused)?.line());
                }
            }
            set(NewFile::new(accepted::PATH.path(), lines.as_bytes(), 0o400))?;
        }
        let secret = if wanted.has_new_secret { new } else { old };
        set(NewFile::new(secret_path(kind, conf), &secret.0, 0o400))?;
    }
    set(NewFile::new(file::PATH.path(), conf, 0o644))
}

/// An empty file is removed. An unchanged one needs no space, so an undo works on a full disk.
fn set(file: NewFile) -> Result<(), Error> {
    let result = match fs::read(&file.path) {
        Ok(old) if old == file.bytes => Ok(()),
        Err(error) if error.kind() == ErrorKind::NotFound && file.bytes.is_empty() => Ok(()),
        _ if file.bytes.is_empty() => files::remove(&file.path),
        _ => file.write(),
    };
    // The step may have written another file before.
    result.map_err(Error::after_change)
}

/// Makes all engines of the ring reload their files.
pub(crate) fn reload() -> Attempt {
    let reloaded =
        Cfg::connect().and_then(|mut cfg| retry(50, Duration::from_millis(100), || cfg.reload()));
    match reloaded {
        Ok(()) => Attempt::DONE,
        Err(error @ (CsError::TRY_AGAIN | CsError::LIBRARY)) => {
            Attempt::NotYet(format!("corosync does not respond ({error})"))
        }
        Err(error) => Attempt::Failed(format!(
            "corosync cannot reload its files ({error}); `journalctl -u corosync` says why"
        )),
    }
}

pub(crate) fn link_reaches<'a>(
    link: u8,
    own: NodeId,
    nodes: impl Iterator<Item = &'a Node>,
) -> Attempt {
    let mut engine = Cfg::connect().ok();
    let unreached = nodes.filter(|node| {
        let status = engine.as_mut().and_then(|engine| engine.node_status(node.id).ok());
        let is_up = status.and_then(|it| it.links.get(usize::from(link)).map(|it| it.connected));
        node.id != own && is_up != Some(true)
    });
    names(unreached).map_or(Attempt::DONE, |names| {
        Attempt::NotYet(format!(
            "link {link} does not reach {names}. Check the addresses, the cables and the firewall"
        ))
    })
}

//! Turns the local host into a cluster node and back: writes or removes the files, and starts or
//! stops the services.

use std::fs;
use std::io;
use std::net::IpAddr;
use std::ops::ControlFlow::{Break, Continue};
use std::path::Path;
use std::time::Duration;

use admin::source::CibLocation;
use base::os_error::with_remedy;
use base::paths::{REMOTE_KEY, WITNESS_CREDENTIALS};
use corosync_conf::device_client::DeviceClient;
use corosync_conf::host::{Host as _, LocalAddress};
use corosync_conf::machine::Machine;
use corosync_conf::parse::Accounts as _;
use corosync_conf::text::Conf;
use corosync_conf::{file, key, parse, proxmox};
use install::remote_key;
use member::Error;
use member::files::{self, FileTransaction, NewFile};
use qb::mainloop::Signals;

use crate::cib_backup::CibBackup;
use crate::fence::host::{Host, Kind};
use crate::interfaces;
use crate::layout::{self, LayoutError};
use crate::message::Files;
use crate::unfinished::{self, Marker, State};
use crate::witness::qdevice;
use crate::{sbd, units};

/// The client name that the cluster records for our requests.
pub(crate) const TOOL: &str = "quorate";
/// Signals that are held back during set-up, so that the command can roll back before exiting.
const INTERRUPTS: [i32; 3] = [libc::SIGINT, libc::SIGTERM, libc::SIGHUP];
const START_TIMEOUT: Duration = Duration::from_secs(90);

/// The host name (`uname -n`), which a new node takes as its name.
pub(crate) fn name() -> String {
    Machine.nodename()
}

/// This host's name in the node list of `conf`, or else the host name.
pub(crate) fn name_in(conf: &[u8]) -> String {
    corosync_conf::identity::local_name(conf, &Machine)
}

/// This host's name in its cluster.
pub(crate) fn node_name() -> String {
    name_in(&file::read().unwrap_or_default())
}

pub(crate) fn addresses() -> Vec<LocalAddress> {
    Machine.addresses()
}

/// Whether `host` is this host, or a node in `conf`.
pub(crate) fn is_own_or_node(host: &str, conf: &[u8]) -> bool {
    let nodes = Conf::parse(conf).map(|conf| conf.nodes()).unwrap_or_default();
    let listed =
        nodes.iter().flat_map(|node| &node.addresses).flat_map(|(_, it)| Machine.resolve(it));
    let known: Vec<IpAddr> = addresses().iter().map(|it| it.ip).chain(listed).collect();
    Machine.resolve(host).iter().any(|ip| ip.is_loopback() || known.contains(ip))
}

/// Resolves the named addresses or interfaces. If none are named, selects one link per network.
pub(crate) fn links(named: &[String], v6: bool) -> Result<Vec<LocalAddress>, LayoutError> {
    let all = addresses();
    if !named.is_empty() {
        return layout::named_links(named, &all, v6);
    }
    let root = Path::new("/");
    let all = match Host::detect(root).kind {
        Kind::Kvm | Kind::VirtualBox => layout::without_nat_address(all),
        _ => all,
    };
    let first = interfaces::of_default_route(root);
    let is_host_only = |name: &str| interfaces::is_host_only(root, name);
    Ok(layout::links(&all, &is_host_only, first.as_deref(), v6))
}

/// The local host as if corosync's key were already written, for validating a configuration in
/// advance.
struct WithKey<'a> {
    path: String,
    key: &'a [u8],
}

impl corosync_conf::host::Host for WithKey<'_> {
    fn nodename(&self) -> String {
        Machine.nodename()
    }
    fn addresses(&self) -> Vec<LocalAddress> {
        Machine.addresses()
    }
    fn resolve(&self, name: &str) -> Vec<IpAddr> {
        Machine.resolve(name)
    }
    fn read_file(&self, path: &Path, limit: usize) -> io::Result<Vec<u8>> {
        if path == Path::new(&self.path) && !self.key.is_empty() {
            return Ok(self.key.iter().copied().take(limit).collect());
        }
        Machine.read_file(path, limit)
    }
    fn reverse(&self, ip: IpAddr) -> Option<String> {
        Machine.reverse(ip)
    }
    fn has_sctp(&self) -> bool {
        Machine.has_sctp()
    }
}

/// Corosync does not start if its log folder is missing. An imported configuration may use one,
/// such as `/var/log/cluster`, that only the old packages created.
fn make_log_folder(conf: &[u8]) -> Result<(), Error> {
    let logs = Conf::parse(conf).ok().and_then(|conf| conf.get("logging.logfile").ok());
    for file in logs.into_iter().flatten() {
        if let Some(folder) = Path::new(&file).parent().filter(|folder| folder.is_absolute()) {
            fs::create_dir_all(folder).map_err(|error| {
                Error::Refused(format!(
                    "cannot create corosync's log folder {}: {}",
                    folder.display(),
                    with_remedy(&error)
                ))
            })?;
        }
    }
    Ok(())
}

/// Checks that corosync would start on this host with these files.
pub(crate) fn check(files: &Files) -> Result<(), Error> {
    proxmox::check_change(Some(&files.conf)).map_err(Error::refused)?;
    make_log_folder(&files.conf)?;
    if files.sbd.is_some() && !sbd::local::is_installed() {
        return Err(Error::refused(
            "the cluster uses sbd, which is not installed: install the package sbd",
        ));
    }
    let mut parsed = parse::Parsed::default();
    parse::parse(&file::PATH, &files.conf, &Machine, &mut parsed).map_err(Error::refused)?;
    let host = WithKey { path: key::path_in(&files.conf), key: &files.ring_key };
    corosync_conf::check(parsed, &host).map(drop).map_err(Error::Refused)
}

fn read(path: &str) -> Result<Vec<u8>, Error> {
    fs::read(path)
        .map_err(|error| Error::Refused(format!("cannot read {path}: {}", with_remedy(&error))))
}

/// A remote node only needs the Pacemaker Remote key.
pub(crate) fn files_for_remote() -> Result<Files, Error> {
    let remote_key = Some(read(&REMOTE_KEY)?);
    Ok(Files { remote_key, ..Files::default() })
}

/// Reads the files that a new node needs.
pub(crate) fn files() -> Result<Files, Error> {
    let remote_key = REMOTE_KEY.path().exists().then(|| read(&REMOTE_KEY)).transpose()?;
    let runs_sbd = sbd::local::is_enabled();
    let sbd = runs_sbd.then(|| read(&sbd::settings_path())).transpose()?;
    // An older release would keep this node's name.
    let sbd = sbd.map(|text| sbd::with_node(&text, None));
    let conf = file::read().map_err(Error::refused)?;
    let path = key::path_in(&conf);
    // An unencrypted ring has no key.
    let ring_key = if Path::new(&path).exists() { read(&path)? } else { Vec::new() };
    let (witness, qdevice) = match DeviceClient::of(&conf) {
        Some(DeviceClient::Ours) => (Some(read(&WITNESS_CREDENTIALS)?), None),
        Some(DeviceClient::Qdevice) => (None, Some(qdevice::read_certificates()?)),
        None => (None, None),
    };
    Ok(Files { conf, ring_key, remote_key, sbd, witness, qdevice })
}

fn back_up_cib() -> Result<CibBackup, Error> {
    let dir = cib::store::DIRECTORY.path();
    CibBackup::move_aside(dir).map_err(|error| {
        Error::Refused(format!(
            "cannot back up the CIB folder {}: {}",
            dir.display(),
            with_remedy(&error)
        ))
    })
}

fn stage(files: &Files) -> Result<FileTransaction, Error> {
    let key = key::path_in(&files.conf);
    let mut new_files = vec![NewFile::new(&*file::PATH, &files.conf, 0o644)];
    if !files.ring_key.is_empty() {
        new_files.push(NewFile::new(&key, &files.ring_key, 0o400));
    }
    new_files.extend(files.sbd.iter().flat_map(|text| sbd::restart::files(text, &files.conf)));
    // An empty file replaces the credentials of this host's previous cluster.
    let emptied = WITNESS_CREDENTIALS.path().exists().then_some(&[][..]);
    new_files.extend(files.witness.as_deref().or(emptied).map(witness_file));
    new_files.extend(files.qdevice.iter().flat_map(qdevice::new_files));
    if let Some(key) = &files.remote_key {
        new_files.extend(remote_key_files(REMOTE_KEY.path(), key));
    }
    FileTransaction::stage(&new_files)
}

fn witness_file(credentials: &[u8]) -> NewFile {
    NewFile::new(WITNESS_CREDENTIALS.path(), credentials, 0o400)
}

pub(crate) fn stage_remote_key(key: &[u8]) -> Result<FileTransaction, Error> {
    FileTransaction::stage(&remote_key_files(REMOTE_KEY.path(), key))
}

/// The key, and the mark that keeps a later cluster from reusing it. The administrator's key stays
/// as it is.
fn remote_key_files(path: &Path, key: &[u8]) -> Vec<NewFile> {
    if remote_key::of_administrator(path).is_some_and(|found| found == key) {
        return Vec::new();
    }
    vec![
        NewFile::new(remote_key::mark_path(path), remote_key::mark(key).as_bytes(), 0o600),
        NewFile {
            gid: Machine.gid(remote_key::GROUP),
            ..NewFile::new(path, key, remote_key::MODE)
        },
    ]
}

/// Writes the files without starting any service.
pub(crate) fn write(files: &Files) -> Result<(), Error> {
    stage(files)?.apply()?.commit();
    enable_sbd(files)
}

/// Once enabled, sbd starts and stops together with corosync.
fn enable_sbd(files: &Files) -> Result<(), Error> {
    if files.sbd.is_some() { units::systemctl(&["enable", "--quiet", sbd::UNIT]) } else { Ok(()) }
}

/// Starts the node from the files on disk, with an empty CIB.
pub(crate) fn start() -> Result<(), Error> {
    let conf = file::read().map_err(Error::refused)?;
    start_services(&conf, &|| false)?.commit();
    Ok(())
}

/// Backs up the old CIB, starts all services and waits until the node is online.
fn start_services(conf: &[u8], is_interrupted: &dyn Fn() -> bool) -> Result<CibBackup, Error> {
    member::daemon::forget_jobs()?;
    let backup = back_up_cib().map_err(Error::after_change)?;
    let Err(reason) = units::start().and_then(|()| wait_until_online(conf, is_interrupted)) else {
        return Ok(backup);
    };
    // Report the start failure; systemd logs any failure to stop.
    let _ = units::stop();
    let _ = units::systemctl(&["stop", "corosync.service"]);
    Err(reason)
}

/// Installs the files, starts the services, and waits until this node is online and sees another
/// node, if any are configured. On failure, all changes are rolled back.
pub(crate) fn become_node(files: &Files) -> Result<(), Error> {
    let signals = Signals::new(&INTERRUPTS).map_err(Error::refused)?;
    let result = try_to_become_node(files, &|| signals.read().is_some());
    signals.release(&INTERRUPTS);
    result
}

fn try_to_become_node(files: &Files, is_interrupted: &dyn Fn() -> bool) -> Result<(), Error> {
    let _marker = Marker::write().map_err(Error::refused)?;
    let change = stage(files)?;
    let was_running = units::is_active("pacemaker.service");
    units::systemctl(&["stop", "pacemaker.service"])?;
    units::systemctl(&["stop", "corosync.service"])?;
    let change = change.apply().map_err(Error::after_change)?;
    match enable_sbd(files).and_then(|()| start_services(&files.conf, is_interrupted)) {
        Ok(backup) => {
            backup.commit();
            change.commit();
            Ok(())
        }
        Err(reason) => {
            drop(change);
            if files.sbd.is_some() {
                // The rollback is best effort; the original error is the one to report.
                let _ = units::systemctl(&["disable", "--quiet", sbd::UNIT]);
            }
            if was_running {
                let _ = units::start();
            }
            Err(reason)
        }
    }
}

pub(crate) fn wait_until_online(
    conf: &[u8],
    is_interrupted: &dyn Fn() -> bool,
) -> Result<(), Error> {
    let own = name_in(conf);
    let has_others = member::nodes::from_conf(conf).map_err(Error::after_change)?.len() > 1;
    let is_online =
        |view: &status::View| view.has_joined(&own) && (!has_others || view.count_online() > 1);
    let seconds = START_TIMEOUT.as_secs();
    programs::wait::until(START_TIMEOUT, Duration::from_millis(250), || {
        match admin::query::cluster_state(&CibLocation::from_environment(), TOOL) {
            Ok(view) if is_online(&view) => Break(Ok(())),
            _ if is_interrupted() => Break(Err("interrupted before this node was online".to_owned())),
            Ok(_) if has_others => Continue(format!(
                "{own} does not see the other nodes after {seconds} s. Check that UDP port 5405 \
                 (5406 for the second link, and so on) is open on all nodes"
            )),
            Ok(_) => Continue(format!(
                "{own} is not online after {seconds} s; see `journalctl -u pacemaker`"
            )),
            Err(rc) => Continue(format!(
                "cannot connect to the cluster after {seconds} s: {rc}; see `journalctl -u corosync \
                 -u pacemaker`"
            )),
        }
    }).flatten().map_err(Error::Unknown)
}

pub(crate) fn remove_file(path: &str) -> Result<(), Error> {
    files::remove(Path::new(path))
}

/// Removes the Pacemaker Remote key, which a host must not keep after leaving the cluster.
pub(crate) fn remove_remote_key() -> Result<(), Error> {
    remove_file(&REMOTE_KEY)?;
    remove_file(&remote_key::mark_path(REMOTE_KEY.path()).to_string_lossy())
}

/// Stops the services and removes the cluster's files. Corosync stops last.
pub(crate) fn leave() -> Result<(), Error> {
    stop()?;
    erase()?;
    units::systemctl(&["stop", "corosync.service"])?;
    // The node service may have written them again.
    member::daemon::forget_jobs()
}

/// The first half of [`leave`].
pub(crate) fn stop() -> Result<(), Error> {
    proxmox::check_change(None).map_err(Error::refused)?;
    units::stop()
}

/// Removes the cluster's files.
pub(crate) fn erase() -> Result<(), Error> {
    if sbd::local::is_installed() {
        remove_file(&base::paths::SBD_UNIT_ADDITION)?;
        units::systemctl(&["disable", "--quiet", sbd::UNIT])?;
    }
    let backup = back_up_cib().map_err(Error::after_change)?;
    backup.commit();
    let key = key::path_in(&file::read().unwrap_or_default());
    remove_file(&file::PATH)?;
    remove_file(&key)?;
    remove_file(&WITNESS_CREDENTIALS)?;
    qdevice::remove_certificates()?;
    remove_remote_key()?;
    member::daemon::forget_jobs()
}

/// Cleans up after a `create` or `join` that was killed. Returns whether there was one.
///
/// # Errors
/// Such a command is still running, or the clean-up failed.
pub(crate) fn clear_unfinished() -> Result<bool, Error> {
    if !is_unfinished()? {
        return Ok(false);
    }
    leave()?;
    unfinished::remove_marker();
    Ok(true)
}

pub(crate) fn is_unfinished() -> Result<bool, Error> {
    match unfinished::current_state() {
        State::Absent => Ok(false),
        State::Busy(pid) => Err(Error::Refused(format!(
            "another `quorate cluster` command (process {pid}) is running on this host; wait \
             until it finishes"
        ))),
        State::Interrupted => Ok(true),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_administrators_key_outlives_its_cluster() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().join("dir");
        let path = dir.join("authkey");
        let write = |key: &[u8]| {
            // Only root may give a file to the cluster's group.
            let files =
                remote_key_files(&path, key).into_iter().map(|it| NewFile { gid: None, ..it });
            FileTransaction::stage(&files.collect::<Vec<_>>()).unwrap().apply().unwrap().commit();
            assert_eq!(fs::read(&path).unwrap(), key);
            remote_key::of_administrator(&path)
        };
        assert_eq!(write(b"generated"), None);
        fs::write(&path, "mine").unwrap();
        assert_eq!(write(b"mine"), Some(b"mine".to_vec()));
        assert_eq!(write(b"of the cluster that this host joins"), None);
    }
}

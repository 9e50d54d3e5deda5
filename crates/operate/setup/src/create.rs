//! Creates a one-node cluster (`quorate cluster create`) and issues join codes.

use std::net::{IpAddr, TcpListener};
use std::ops::ControlFlow::{Break, Continue};
use std::path::Path;
use std::time::Duration;

use base::paths::REMOTE_KEY;
use corosync_conf::key;
use corosync_conf::scratch::temp_file;
use doctor::finding::{Kind, Problem, Severity};
use install::remote_key;
use member::Error;
use ring::rand::{SecureRandom, SystemRandom};

use crate::existing::{self, Conflict};
use crate::join::QUEUE_TIMEOUT;
use crate::join_listener::{CODE_FILE, PENDING_FILE, PORT};
use crate::join_lock::{self, JoinLock};
use crate::layout::{self, LayoutError, Transport};
use crate::machine;
use crate::message::Files;
use crate::units;

/// The resource defaults of a new cluster, in the language of `crm configure`. Without the
/// stickiness, a resource could return to a broken node each time that its failures expire.
pub const RESOURCE_DEFAULTS: &str =
    "rsc_defaults rsc-options: migration-threshold=3 failure-timeout=15min resource-stickiness=1";

#[derive(Clone, Debug, Default)]
pub struct CreateOptions {
    pub cluster: String,
    /// A local address or interface for each link. If empty, each network becomes a link.
    pub links: Vec<String>,
    pub transport: Transport,
    /// Prefer IPv6 addresses.
    pub v6: bool,
}

/// The configuration of a one-node cluster, not yet written to disk.
#[derive(Clone, Debug)]
pub struct Draft {
    /// `corosync.conf`.
    pub conf: String,
    /// The local address and interface of each link.
    pub links: Vec<(IpAddr, String)>,
    /// The sbd settings from [`crate::sbd::prepare`], if the cluster uses sbd.
    pub sbd: Option<Vec<u8>>,
}

impl Draft {
    /// Sets the token timeout, in milliseconds.
    pub(crate) fn with_token(self, timeout_ms: u32) -> Result<Draft, LayoutError> {
        let conf = layout::with_token(self.conf.as_bytes(), timeout_ms)?;
        Ok(Draft { conf: String::from_utf8_lossy(&conf).into_owned(), ..self })
    }
}

/// Builds the configuration. Fails on an invalid name or address.
pub fn draft(request: &CreateOptions) -> Result<Draft, LayoutError> {
    let mut links = machine::links(&request.links, request.v6)?;
    if request.transport != Transport::Knet && request.links.is_empty() {
        links.truncate(1);
    }
    let ips: Vec<IpAddr> = links.iter().map(|link| link.ip).collect();
    let conf = layout::initial_conf(&request.cluster, &machine::name(), &ips, request.transport)?;
    let links = links.into_iter().map(|link| (link.ip, link.interface)).collect();
    Ok(Draft { conf, links, sbd: None })
}

/// Checks whether this host can become a node with the given `corosync.conf`.
///
/// # Errors
/// The temporary folder is not writable, or Proxmox VE manages the cluster.
pub fn preflight(conf: &str) -> Result<Vec<Problem>, Error> {
    corosync_conf::proxmox::check_change(None).map_err(Error::refused)?;
    let mut found = host_findings();
    let file = temp_file(&std::env::temp_dir(), "corosync.conf", conf.as_bytes())
        .map_err(|error| Error::Refused(format!("{}: {error}", std::env::temp_dir().display())))?;
    found.extend(doctor::machine(file.path()));
    Ok(found)
}

/// Repeats the problems in one line, for users who only see the final error.
pub fn preflight_error(findings: &[Problem]) -> String {
    let problems = findings.iter().filter(|finding| finding.severity == Severity::Error);
    let problems: Vec<&str> = problems.map(|problem| problem.text.as_str()).collect();
    format!("nothing was changed: {}", problems.join("; "))
}

/// The checks that do not depend on the configuration.
fn host_findings() -> Vec<Problem> {
    let mut found = Vec::new();
    if !base::paths::SYSTEMD.path().exists() {
        found.push(Problem::error(
            Kind::Services,
            "systemd is not running on this host",
            "write corosync.conf by hand (man corosync.conf) and start the daemons with your init \
             system",
        ));
    }
    if let Some(Conflict { what, advice }) = existing::conflict() {
        found.push(Problem::error(
            Kind::HostInUse,
            format!("this host is already in use: {what}"),
            advice,
        ));
    }
    found.extend(crate::firewall::of_node());
    found
}

/// Generates the first node's keys and validates its files. Keeps a Pacemaker Remote key that
/// the administrator has put on this host.
fn files(draft: &Draft) -> Result<Files, Error> {
    let random = |size: usize| {
        let mut bytes = vec![0; size];
        let filled = SystemRandom::new().fill(&mut bytes);
        filled.map(|()| bytes).map_err(|_| {
            "cannot generate a key: the kernel returned no random data. Check that getrandom(2) \
             is permitted"
                .to_owned()
        })
    };
    let remote_key = match remote_key::of_administrator(REMOTE_KEY.path()) {
        Some(key) => key,
        None => random(remote_key::SIZE).map_err(Error::refused)?,
    };
    let files = Files {
        conf: draft.conf.as_bytes().to_vec(),
        ring_key: random(key::SIZE).map_err(Error::refused)?,
        remote_key: Some(remote_key),
        sbd: draft.sbd.clone(),
        ..Files::default()
    };
    machine::check(&files)?;
    Ok(files)
}

/// Makes this host the first node. On failure, all changes are rolled back.
pub fn create(draft: &Draft) -> Result<(), Error> {
    machine::become_node(&files(draft)?)
}

/// Writes the first node's files without starting services. On failure, no file is changed.
pub fn write(draft: &Draft) -> Result<(), Error> {
    machine::write(&files(draft)?)
}

/// Starts the one-node cluster after [`write`].
pub fn start() -> Result<(), Error> {
    machine::start()
}

pub fn is_running() -> bool {
    units::is_active("corosync.service") || units::is_active("pacemaker.service")
}

/// Waits for the end of a join that is in progress. `pending` names its host.
fn wait_for_join(lock: &Path, pending: &Path, limit: Duration) -> Result<JoinLock, Error> {
    let mut announced = None;
    let attempt = || match JoinLock::take(lock).transpose() {
        Some(result) => Break(result),
        None => {
            let name = std::fs::read_to_string(pending).ok();
            if let Some(name) = name.as_ref().filter(|_| name != announced) {
                eprintln!("{} is joining; waiting for it", base::text::escape_for_terminal(name));
            }
            announced.clone_from(&name);
            Continue(name.unwrap_or_else(|| "another host".into()))
        }
    };
    let taken = programs::wait::until(limit, Duration::from_secs(1), attempt).map_err(|name| {
        Error::Refused(format!(
            "cannot create a join code while {name} is joining. Wait until it has joined; it then \
             prints the next code"
        ))
    })?;
    taken.map_err(|error| {
        Error::Refused(format!("cannot lock {}: {error}; run this as root", lock.display()))
    })
}

/// Restarts the join server and returns its join code. This invalidates earlier codes. It waits
/// while a host is joining through this node.
pub fn new_code() -> Result<String, Error> {
    if !units::is_active("corosync.service") {
        return Err(Error::refused(
            "cannot create a join code: corosync is not running on this host. Start the cluster \
             with `systemctl start pacemaker`, or create one with `quorate cluster create NAME`",
        ));
    }
    let _lock = wait_for_join(&join_lock::path(), PENDING_FILE.path(), QUEUE_TIMEOUT)?;
    units::systemctl(&["stop", units::JOIN])?;
    TcpListener::bind(("0.0.0.0", PORT)).map_err(|error| {
        Error::PartlyDone(format!(
            "the join server cannot listen on TCP port {PORT}: {error}. Stop the program that `ss \
             -tlnp` shows on that port, then run `quorate cluster code`"
        ))
    })?;
    if !units::is_active(units::MEMBER) {
        units::systemctl(&["enable", "--now", "--quiet", units::MEMBER])?;
    }
    units::systemctl(&["start", units::JOIN])?;
    let code = std::fs::read_to_string(&CODE_FILE)
        .map_err(|error| Error::PartlyDone(format!("{CODE_FILE}: {error}")))?;
    // The join server has the secret in memory; do not leave it on disk.
    let _ = std::fs::remove_file(&CODE_FILE);
    Ok(code)
}

/// The first local address in `corosync.conf`, or the host name if none is listed.
pub fn own_address() -> String {
    let own = machine::addresses();
    let conf = corosync_conf::file::read().unwrap_or_default();
    let nodes = corosync_conf::text::Conf::parse(&conf).map(|conf| conf.nodes());
    let words = nodes.into_iter().flatten().flat_map(|node| node.addresses);
    let mut found = words.filter(|(_, word)| own.iter().any(|a| a.ip.to_string() == *word));
    found.next().map_or_else(machine::name, |(_, word)| word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_code_waits_for_the_end_of_a_join() {
        let folder = tempfile::tempdir().unwrap();
        let (lock, pending) = (folder.path().join("lock"), folder.path().join("pending"));
        let join = JoinLock::take(&lock).unwrap().unwrap();
        std::fs::write(&pending, "m2").unwrap();
        let error = wait_for_join(&lock, &pending, Duration::ZERO).unwrap_err().to_string();
        assert!(error.starts_with("cannot create a join code while m2 is joining"), "{error}");
        std::thread::scope(|scope| {
            let waiting = scope.spawn(|| wait_for_join(&lock, &pending, QUEUE_TIMEOUT));
            drop(join);
            let _held = waiting.join().unwrap().unwrap();
            assert!(JoinLock::take(&lock).unwrap().is_none());
        });
    }
}

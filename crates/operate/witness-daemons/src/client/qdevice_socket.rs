//! The lock and the socket of `corosync-qdevice`, which our client takes while it runs. The lock
//! keeps a second client from running, and pcs asks the socket for the status.
//!
//! Source: `spec/witness.md` §9.

use std::fs::{self, File, Permissions};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::time::Duration;

use base::paths::{QDEVICE_LOCK, QDEVICE_SOCKET};
use rustix::event::{PollFd, PollFlags};
use rustix::fs::{FlockOperation, fcntl_lock};
use rustix::io::Errno;
use witness::client::Tests;
use witness::conf::Device;
use witness::wire::{Algorithm, Ring, TieBreaker};

const REQUEST_MAX: u64 = 4096;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Another process holds the lock.
pub struct Taken;

/// The lock, until it is dropped. `None` if its file cannot be created: the vote matters more.
pub fn lock() -> Result<Option<File>, Taken> {
    let path = QDEVICE_LOCK.path();
    let open = || {
        fs::create_dir_all(path.parent().unwrap_or(Path::new("/")))?;
        File::options().write(true).create(true).truncate(false).mode(0o640).open(path)
    };
    let Ok(file) = open().inspect_err(|error| eprintln!("cannot open {QDEVICE_LOCK}: {error}"))
    else {
        return Ok(None);
    };
    match fcntl_lock(&file, FlockOperation::NonBlockingLockExclusive) {
        Err(Errno::AGAIN | Errno::ACCESS) => Err(Taken),
        _ => Ok(Some(file)),
    }
}

/// Holds the lock, and listens at the socket.
pub(super) struct Control {
    listener: Option<UnixListener>,
    _lock: Option<File>,
}

impl Control {
    pub fn take() -> Result<Control, Taken> {
        let lock = lock()?;
        let listen = || {
            // The previous client may have left its socket.
            let _ = fs::remove_file(QDEVICE_SOCKET.path());
            let listener = UnixListener::bind(QDEVICE_SOCKET.path())?;
            fs::set_permissions(QDEVICE_SOCKET.path(), Permissions::from_mode(0o600))?;
            listener.set_nonblocking(true).map(|()| listener)
        };
        let report = |error: &io::Error| eprintln!("cannot listen at {QDEVICE_SOCKET}: {error}");
        Ok(Control { listener: listen().inspect_err(report).ok(), _lock: lock })
    }

    pub fn poll_fd(&self) -> Option<PollFd<'_>> {
        self.listener.as_ref().map(|it| PollFd::new(it, PollFlags::IN))
    }

    /// Answers a waiting request in another thread, so that a slow tool cannot delay the vote.
    pub fn serve(&self, status: impl FnOnce() -> Status) {
        let Some(Ok((stream, _))) = self.listener.as_ref().map(UnixListener::accept) else {
            return;
        };
        let status = status();
        // The tool reports a missing answer.
        drop(std::thread::Builder::new().spawn(move || drop(answer(&stream, &status))));
    }
}

impl Drop for Control {
    fn drop(&mut self) {
        if self.listener.is_some() {
            let _ = fs::remove_file(QDEVICE_SOCKET.path());
        }
    }
}

fn answer(mut stream: &UnixStream, status: &Status) -> io::Result<()> {
    stream.set_read_timeout(Some(REQUEST_TIMEOUT))?;
    stream.set_write_timeout(Some(REQUEST_TIMEOUT))?;
    let mut request = String::new();
    BufReader::new(stream.take(REQUEST_MAX)).read_line(&mut request)?;
    stream.write_all(status.reply(&request).as_bytes())
}

/// The client's state at one moment.
pub(super) struct Status {
    pub device: Device,
    pub node: u32,
    pub configured: Vec<u32>,
    pub membership: Option<(Ring, Vec<u32>)>,
    pub has_tls: bool,
    pub is_connected: bool,
    pub has_vote: bool,
    pub trouble: Option<String>,
}

impl Status {
    fn reply(&self, request: &str) -> String {
        let mut words = request.split_whitespace();
        match words.next() {
            Some("status") => format!("OK\n{}", self.text(words.next() == Some("verbose"))),
            Some("shutdown") => {
                "Error\nthis client is part of quorate-member, and stops with corosync. \
                                 `quorate cluster remove-witness` ends it on all nodes\n"
                    .into()
            }
            Some(other) => format!("Error\nUnknown command '{other}'\n"),
            None => "Error\nNo command specified\n".into(),
        }
    }

    fn text(&self, is_verbose: bool) -> String {
        let (Device { host, port, client, .. }, node) = (&self.device, self.node);
        let yes_or_no = |is_so| if is_so { "Yes" } else { "No" };
        let verbose = |line: String| is_verbose.then_some(line);
        let members = self.membership.iter().flat_map(|it| &it.1).map(u32::to_string);
        let configured = self.configured.iter().enumerate();
        let configured = configured.map(|(at, id)| format!("\n    {at}\tNode ID = {id}"));
        let ring = self.membership.as_ref().map(|(it, _)| format!("{:x}.{:x}", it.node, it.seq));
        let has_commands = matches!(client.tests, Tests::Commands(_));
        let algorithm = match client.algorithm {
            Algorithm::Ffsplit => "Fifty-Fifty split",
            _ => "LMS",
        };
        let tie_breaker = match client.tie_breaker {
            TieBreaker::Lowest => "Node with lowest node ID".into(),
            TieBreaker::Highest => "Node with highest node ID".into(),
            TieBreaker::Node(id) => format!("Node with node ID {id}"),
        };
        let state = if self.is_connected { "Connected" } else { "Connect failed" };
        let lines = [
            Some(format!(
                "Qdevice information\n-------------------\nModel:\t\t\tNet\nNode ID:\t\t{node}"
            )),
            verbose(format!("HB interval:\t\t{}ms", client.timeout.as_millis())),
            Some(format!("Configured node list:{}", String::from_iter(configured))),
            verbose(format!(
                "Heuristics:\t\t{}",
                if has_commands { "Enabled" } else { "Disabled" }
            )),
            ring.and_then(|ring| verbose(format!("Ring ID:\t\t{ring}"))),
            Some(format!("Membership node list:\t{}", Vec::from_iter(members).join(", "))),
            Some("\nQdevice-net information\n----------------------".into()),
            Some(format!("Cluster name:\t\t{}\nQNetd host:\t\t{host}:{port}", client.cluster)),
            Some(format!("Algorithm:\t\t{algorithm}\nTie-breaker:\t\t{tie_breaker}")),
            Some(format!("State:\t\t\t{state}")),
            verbose(format!("TLS active:\t\t{}", yes_or_no(self.has_tls && self.is_connected))),
            Some(format!("Has the vote:\t\t{}", yes_or_no(self.has_vote))),
            self.trouble.as_ref().map(|why| format!("Reason:\t\t\t{why}")),
        ];
        lines.into_iter().flatten().map(|line| line + "\n").collect()
    }
}

#[cfg(test)]
mod tests {
    use corosync_conf::text::Conf;

    use super::*;

    #[test]
    fn the_status_has_the_form_of_corosync_qdevice() {
        let conf = b"totem {\ncluster_name: web\n}\nquorum {\ndevice {\nmodel: net\nnet {\nhost: w\n}\n}\n}\n";
        let mut status = Status {
            device: Device::read(&Conf::parse(conf).unwrap(), 0).unwrap().unwrap(),
            node: 2,
            configured: vec![1, 2],
            membership: Some((Ring { node: 1, seq: 26 }, vec![1, 2])),
            has_tls: true,
            is_connected: true,
            has_vote: true,
            trouble: None,
        };
        let expected = "OK
Qdevice information
-------------------
Model:\t\t\tNet
Node ID:\t\t2
Configured node list:
    0\tNode ID = 1
    1\tNode ID = 2
Membership node list:\t1, 2

Qdevice-net information
----------------------
Cluster name:\t\tweb
QNetd host:\t\tw:5403
Algorithm:\t\tFifty-Fifty split
Tie-breaker:\t\tNode with lowest node ID
State:\t\t\tConnected
Has the vote:\t\tYes
";
        assert_eq!(status.reply("status \n"), expected);
        assert!(status.reply("status verbose \n").contains("Ring ID:\t\t1.1a\n"));
        (status.is_connected, status.trouble) = (false, Some("refused".into()));
        let text = status.reply("status");
        assert!(text.contains("Connect failed\n") && text.ends_with("\trefused\n"), "{text}");
        for request in ["", "shutdown \n", "other"] {
            assert!(status.reply(request).starts_with("Error\n"), "{request}");
        }
    }
}

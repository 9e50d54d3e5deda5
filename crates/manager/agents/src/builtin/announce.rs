//! Announces an address to the neighbours: once in its start, and then from a process in the
//! background. A neighbour that misses all announcements uses the former node for half a minute.

use std::fs::{File, TryLockError};
use std::net::IpAddr;
use std::os::fd::OwnedFd;
use std::process::Stdio;
use std::time::{Duration, Instant};
use std::{io, thread};

use super::own_address::marker;
use super::rtnetlink::Rtnetlink;
use super::{arp, neighbours, usage};
use crate::exit_status::ocf;

/// The action of the agent `IPaddr` that repeats the announcement.
pub(super) const ACTION: &str = "announce";

/// The pause before each repetition, in milliseconds.
const PAUSES_MS: [u64; 9] = [200, 200, 200, 200, 200, 1000, 1000, 1000, 1000];
/// How long a stop waits for an announcement that is being sent.
const SEND_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// Sends the first announcement, and starts the process for the others.
pub(super) fn begin(address: IpAddr) -> io::Result<()> {
    let mut socket = None;
    let first = send(address, &mut socket);
    let mut repeater = base::program::command("IPaddr");
    repeater.args([ACTION, &address.to_string()]);
    // The start would otherwise wait for the socket to close.
    repeater.stdin(socket.map_or_else(Stdio::null, Stdio::from));
    repeater.stdout(Stdio::null()).stderr(Stdio::null());
    crate::start::with_default_signals(&mut repeater);
    crate::start::in_own_session(&mut repeater);
    repeater.spawn().and(first).map(drop)
}

/// Repeats the announcement while this node has the address.
pub(super) fn main(address: Option<&String>) -> i32 {
    let Some(address) = address.and_then(|it| it.parse().ok()) else {
        return usage("IPaddr", Some(ACTION));
    };
    for pause in PAUSES_MS {
        thread::sleep(Duration::from_millis(pause));
        // An error may pass, such as that of a link that is down.
        if matches!(send(address, &mut None), Ok(false)) {
            break;
        }
    }
    ocf::OK
}

/// Announces the address, and returns whether there is anything to announce. `used` gets the socket
/// for ARP.
fn send(address: IpAddr, used: &mut Option<OwnedFd>) -> io::Result<bool> {
    // The lock covers both the check and the sending. On a full /run, there may be no file.
    let _lock = File::open(marker(address)).and_then(|file| file.lock_shared().map(|()| file));
    let mut socket = Rtnetlink::open()?;
    let interfaces = socket.interfaces()?;
    let entry = socket.addresses()?.into_iter().find(|it| it.address == address);
    let interface =
        entry.and_then(|entry| interfaces.iter().find(|it| it.index == entry.interface));
    let sender = interface.and_then(|it| Some((it.index, it.mac.filter(|mac| *mac != [0; 6])?)));
    let Some((interface, mac)) = sender else { return Ok(false) };
    match address {
        IpAddr::V4(v4) => *used = Some(arp::announce(interface, mac, v4)?),
        IpAddr::V6(v6) => neighbours::announce(interface, mac, v6)?,
    }
    Ok(true)
}

/// Call this after removing the address. An announcement that began before must not follow that of
/// the next node. The wait is limited, because a stop that hangs gets the node fenced.
pub(super) fn wait_for_last(address: IpAddr) {
    let (Ok(file), began) = (File::open(marker(address)), Instant::now()) else { return };
    while matches!(file.try_lock(), Err(TryLockError::WouldBlock)) && began.elapsed() < SEND_TIMEOUT
    {
        thread::sleep(POLL_INTERVAL);
    }
}

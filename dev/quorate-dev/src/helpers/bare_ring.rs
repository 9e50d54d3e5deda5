//! `quorate bare-ring`: measures the latency of a minimal token ring.
//!
//! A token circulates over UDP. Its holder sends its client's messages to all nodes and forwards
//! the token. There is no retransmission, validation or bookkeeping, and no avoidable system call.
//! What remains is the kernel's cost (datagrams, wakeups, context switches), a lower bound for any
//! token-based engine on this machine. `quorate bench engine` shows it next to the engines'
//! latency.

use super::cpg_load::{Histogram, nanos, send_time};
use corosync_tools::{getopt, print_error, print_out};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixDatagram;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

const USAGE: &str = "\
usage: quorate bare-ring -i NUMBER [-r RATE] [-d SECONDS] ADDRESS:PORT...

Measures client-to-client latency over a minimal token ring, without corosync. The result shows how
much of a cluster's latency comes from the kernel.
Run it on each host with the same addresses. NUMBER is the position of the local address, from 1.
With a single address, messages are echoed locally.

  -r R   messages per second per host (default 500)
  -d S   seconds to send (default 2)
";

/// The same size as the smallest messages of `cpg-load`.
const MESSAGE: usize = 64;
const TOKEN_TIMEOUT: Duration = Duration::from_millis(50);
/// Latency is not recorded during this warm-up, while nodes may still be starting.
const WARM_UP: Duration = Duration::from_millis(300);
/// Passed instead of a node number to run the client side.
const CLIENT: &str = "program";

pub(crate) fn run(args: &[String]) -> i32 {
    let program = args.first().map_or("bare-ring", String::as_str);
    let known = ['i', 'r', 'd'].map(|letter| getopt::short(letter, true));
    let parsed = getopt::parse(args.get(1..).unwrap_or_default(), &known);
    let (mut me, mut rate, mut seconds) = (String::new(), 500f64, 2);
    let mut bad = parsed.print_error(program);
    for (letter, value) in &parsed.options {
        let value = value.as_deref().unwrap_or_default();
        match letter {
            'i' => value.clone_into(&mut me),
            'r' => bad |= !getopt::store(&mut rate, *letter, value),
            _ => bad |= !getopt::store(&mut seconds, *letter, value),
        }
    }
    let addresses: Result<Vec<SocketAddr>, _> = parsed.words.iter().map(|w| w.parse()).collect();
    let addresses = addresses.unwrap_or_default();
    let number = me.parse().ok().filter(|n| (1..=addresses.len()).contains(n));
    let length = Duration::from_secs(seconds);
    let done = match number {
        _ if bad || !rate.is_normal() || rate < 0.0 => None,
        _ if me == CLIENT => Some(run_client(rate, length)),
        Some(number) => Some(run_engine(number - 1, &addresses, rate, length)),
        None => None,
    };
    match done {
        Some(Ok(())) => 0,
        Some(Err(error)) => {
            print_error(format_args!("bare-ring: {error}"));
            1
        }
        None => {
            print_error(USAGE);
            64
        }
    }
}

/// The engine side. An eight-byte datagram is the token with its sequence number; all others are
/// messages.
fn run_engine(me: usize, all: &[SocketAddr], rate: f64, length: Duration) -> io::Result<()> {
    let socket = UdpSocket::bind(all[me]).map_err(|error| {
        io::Error::other(format!(
            "cannot listen at {}: {error}; -i must select an address of this host with a free port",
            all[me]
        ))
    })?;
    socket.set_read_timeout(Some(TOKEN_TIMEOUT))?;
    let (client_socket, theirs) = UnixDatagram::pair()?;
    client_socket.set_nonblocking(true)?;
    // The client runs at a lower priority than the engine, as in the other benchmarks.
    let mut child = Command::new("chrt")
        .args(["-r", "1"])
        .arg(std::env::current_exe()?)
        .args(["bare-ring", "-i", CLIENT, "-r", &rate.to_string()])
        .args(["-d", &length.as_secs().to_string()])
        .stdin(Stdio::from(OwnedFd::from(theirs)))
        .spawn()
        .map_err(|error| {
            io::Error::other(format!("cannot run chrt (package util-linux): {error}"))
        })?;
    if all.len() == 1 {
        client_socket.set_nonblocking(false)?;
        client_socket.set_read_timeout(Some(TOKEN_TIMEOUT))?;
        echo(&client_socket, &mut child)?;
        return check_client(&mut child);
    }
    let next = all[(me + 1) % all.len()];
    let others = || all.iter().enumerate().filter(|(n, _)| *n != me).map(|(_, address)| address);
    let (mut token, mut buffer) = (0u64, [0; 2048]);
    let mut own = Vec::new();
    while child.try_wait()?.is_none() {
        // Check on the child only occasionally, because that costs a system call.
        for _ in 0..1000 {
            let has_token = match socket.recv(&mut buffer) {
                Ok(8) => {
                    let number = buffer.first_chunk().map_or(0, |bytes| u64::from_ne_bytes(*bytes));
                    let is_new = number > token;
                    token = token.max(number);
                    is_new
                }
                Ok(count) => {
                    // Messages are dropped if the client is not reading.
                    let _ = client_socket.send(&buffer[..count]);
                    false
                }
                Err(_) => {
                    // Send the first token, or replace a lost one.
                    let _ = socket.send_to(&(token + 1).to_ne_bytes(), next);
                    break;
                }
            };
            if !has_token {
                continue;
            }
            // Deliver the client's own messages to it before sending them to the other nodes, as
            // our engine does; this order is fastest.
            own.clear();
            while let Ok(count) = client_socket.recv(&mut buffer) {
                own.push(buffer[..count].to_vec());
            }
            for message in &own {
                let _ = client_socket.send(message);
            }
            for message in &own {
                for address in others() {
                    let _ = socket.send_to(message, address);
                }
            }
            let _ = socket.send_to(&(token + 1).to_ne_bytes(), next);
        }
    }
    check_client(&mut child)
}

fn check_client(child: &mut Child) -> io::Result<()> {
    match child.wait()? {
        status if status.success() => Ok(()),
        status => Err(io::Error::other(format!(
            "the client ended with {status}; it needs real-time priority, so run this as root"
        ))),
    }
}

/// A single-node ring just echoes its client's messages.
fn echo(program: &UnixDatagram, child: &mut Child) -> io::Result<()> {
    let mut buffer = [0; 2048];
    loop {
        match program.recv(&mut buffer) {
            Ok(count) => {
                let _ = program.send(&buffer[..count]);
            }
            Err(_) if child.try_wait()?.is_some() => return Ok(()),
            Err(_) => {}
        }
    }
}

/// The client side. Standard input is the socket to its engine.
fn run_client(rate: f64, length: Duration) -> io::Result<()> {
    let engine = UnixDatagram::from(io::stdin().as_fd().try_clone_to_owned()?);
    engine.set_nonblocking(true)?;
    let (start, me) = (Instant::now(), std::process::id());
    let (mut sent, mut latency) = (0, Histogram::default());
    let mut buffer = [0; 2048];
    while start.elapsed() < length {
        let early = send_time(me, sent, rate).saturating_sub(start.elapsed());
        if early.is_zero() {
            let mut message = [0; MESSAGE];
            message[..8].copy_from_slice(&nanos().to_ne_bytes());
            engine.send(&message)?;
            sent += 1;
            continue;
        }
        let wait = Timespec::try_from(early).map_err(io::Error::other)?;
        poll(&mut [PollFd::new(&engine, PollFlags::IN)], Some(&wait))?;
        while let Ok(count) = engine.recv(&mut buffer) {
            if let Some(bytes) = buffer[..count].first_chunk().filter(|_| start.elapsed() > WARM_UP)
            {
                latency.add(nanos().saturating_sub(u64::from_ne_bytes(*bytes)));
            }
        }
    }
    let (p50, p99) = (latency.percentile(0.5), latency.percentile(0.99));
    print_out(&format!(
        "{{\"sent\":{sent},\"delivered\":{},\"lat_us\":{{\"p50\":{p50:.1},\"p99\":{p99:.1}}}}}\n",
        latency.count()
    ));
    Ok(())
}

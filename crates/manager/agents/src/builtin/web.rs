//! `ocf:quorate:Web`: a minimal web server whose page shows which node it runs on.

use std::fs;
use std::io::{self, Read, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use base::paths;
use rustix::process::{Pid, Signal, kill_process};

use super::{Invalid, Params, address_in, failed, instance, usage};
use crate::exit_status::ocf;

const PORT: u16 = 80;
const CONTENT: &str = "This page is served by %h.";
/// Connections served at once; more wait in the kernel's queue.
const CLIENTS_MAX: usize = 64;
/// How long a client may take to send its request.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the server may take to open its socket, or to exit after SIGTERM.
const SERVER_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

pub(super) const METADATA: &str = r#"<?xml version="1.0"?>
<resource-agent name="Web" version="1.0">
<version>1.1</version>
<longdesc lang="en">
A minimal web server that answers every request with one page, which by default names the node. For demonstrations and tests.
</longdesc>
<shortdesc lang="en">Tiny web server, built in</shortdesc>
<parameters>
<parameter name="ip">
<longdesc lang="en">Address to listen on. By default all addresses of the node.</longdesc>
<shortdesc lang="en">Address</shortdesc>
<content type="string"/>
</parameter>
<parameter name="port" unique-group="port">
<longdesc lang="en">TCP port to listen on. An agent that does not run as root needs one above 1023.</longdesc>
<shortdesc lang="en">Port</shortdesc>
<content type="integer" default="80"/>
</parameter>
<parameter name="content">
<longdesc lang="en">Text of the page; %h stands for the node's name.</longdesc>
<shortdesc lang="en">Page</shortdesc>
<content type="string" default="This page is served by %h."/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="20s"/>
<action name="stop" timeout="20s"/>
<action name="monitor" timeout="20s" interval="10s" depth="0"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
"#;

pub(super) fn main(args: &[String]) -> i32 {
    let action = args.get(1).map(String::as_str);
    match action {
        Some("meta-data") => {
            print!("{METADATA}");
            return ocf::OK;
        }
        Some("start" | "stop" | "monitor" | "status" | "validate-all" | "serve") => {}
        other => return usage("Web", other),
    }
    let pidfile = paths::RUN.path().join(format!("quorate-Web-{}.pid", instance()));
    let (ip, port) = match (action, settings(&Params::of_operation())) {
        (Some("stop"), _) => return stop(&pidfile),
        (Some("monitor" | "status"), _) if running(&pidfile).is_none() => return ocf::NOT_RUNNING,
        (_, Err(invalid)) => return failed(ocf::NOT_CONFIGURED, &invalid.why),
        (_, Ok(settings)) => settings,
    };
    match action {
        Some("start") => start(args, port, &pidfile),
        Some("validate-all") => ocf::OK,
        Some("serve") => match serve(ip, port, &pidfile) {
            Ok(()) => ocf::OK,
            Err(error) => {
                failed(ocf::UNKNOWN_ERROR, &format!("cannot serve on port {port}: {error}"))
            }
        },
        _ => monitor(ip, port),
    }
}

/// The address and port to listen on.
pub(super) fn settings(params: &Params) -> Result<(Option<IpAddr>, u16), Invalid> {
    let port = params.parse("port", "a number from 1 to 65535", |text| {
        text.parse().ok().filter(|port| *port != 0)
    })?;
    Ok((params.parse("ip", "an IP address", address_in)?, port.unwrap_or(PORT)))
}

/// The server's process, if it runs.
fn running(pidfile: &Path) -> Option<Pid> {
    let pid: i32 = fs::read_to_string(pidfile).ok()?.trim().parse().ok()?;
    // The pid may have been reused.
    let words = fs::read(format!("/proc/{pid}/cmdline")).ok()?;
    words
        .split(|byte| *byte == 0)
        .any(|word| word == b"serve")
        .then(|| Pid::from_raw(pid))
        .flatten()
}

fn monitor(ip: Option<IpAddr>, port: u16) -> i32 {
    let local = SocketAddr::from((ip.unwrap_or(Ipv4Addr::LOCALHOST.into()), port));
    match TcpStream::connect_timeout(&local, CLIENT_TIMEOUT) {
        Err(error)
            if matches!(
                error.kind(),
                io::ErrorKind::ConnectionRefused | io::ErrorKind::TimedOut
            ) =>
        {
            failed(
                ocf::UNKNOWN_ERROR,
                &format!(
                    "the web server process runs, but connecting to {local} failed: {error}; check \
                     the node's firewall and load"
                ),
            )
        }
        // Without a loopback interface, only the process can be checked.
        _ => ocf::OK,
    }
}

fn start(args: &[String], port: u16, pidfile: &Path) -> i32 {
    if running(pidfile).is_some() {
        return ocf::OK;
    }
    let _ = fs::remove_file(pidfile);
    let name = args.first().map_or("Web", String::as_str);
    let mut server = base::program::command(name);
    server.arg("serve").stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
    crate::start::with_default_signals(&mut server);
    crate::start::in_own_session(&mut server);
    let mut child = match server.spawn() {
        Ok(child) => child,
        Err(error) => {
            return failed(
                ocf::UNKNOWN_ERROR,
                &format!("cannot start the web server process: {error}"),
            );
        }
    };
    // The server writes its pid file once it is listening.
    let begun = Instant::now();
    while begun.elapsed() < SERVER_TIMEOUT {
        if running(pidfile).is_some()
            && child.stdin.as_mut().is_some_and(|pipe| pipe.write_all(b"\n").is_ok())
        {
            return ocf::OK;
        }
        if let Ok(Some(_)) = child.try_wait() {
            let reason = format!(
                "cannot listen on port {port}; check that the port is free (`ss -ltnp`) and that \
                 the parameter `ip` is an address of this node"
            );
            return failed(ocf::UNKNOWN_ERROR, &reason);
        }
        thread::sleep(POLL_INTERVAL);
    }
    let _ = child.kill();
    let reason = format!(
        "the web server did not listen on port {port} within {} s and was killed; check the \
         node's load",
        SERVER_TIMEOUT.as_secs()
    );
    failed(ocf::UNKNOWN_ERROR, &reason)
}

fn stop(pidfile: &Path) -> i32 {
    for signal in [Signal::TERM, Signal::KILL] {
        let Some(pid) = running(pidfile) else { break };
        // An error means that the process has already exited, which the loop detects.
        let _ = kill_process(pid, signal);
        let begun = Instant::now();
        while running(pidfile).is_some() && begun.elapsed() < SERVER_TIMEOUT {
            thread::sleep(POLL_INTERVAL);
        }
    }
    if running(pidfile).is_some() {
        let reason = format!(
            "the web server still runs after SIGKILL; inspect the process whose id is in {}",
            pidfile.display()
        );
        return failed(ocf::UNKNOWN_ERROR, &reason);
    }
    let _ = fs::remove_file(pidfile);
    ocf::OK
}

fn serve(ip: Option<IpAddr>, port: u16, pidfile: &Path) -> io::Result<()> {
    let listener = match ip {
        Some(ip) => TcpListener::bind((ip, port))?,
        None => base::listen::everywhere(port)?,
    };
    let host = paths::host_name();
    let page = Params::of_operation()
        .get("content")
        .unwrap_or_else(|| CONTENT.to_owned())
        .replace("%h", &host);
    let answer = format!(
        "HTTP/1.1 200 OK\r\nContent-Type: text/html; charset=utf-8\r\nContent-Length: {}\r\n\
         Cache-Control: no-store\r\nConnection: close\r\n\r\n{page}\n",
        page.len() + 1
    );
    fs::write(pidfile, format!("{}\n", std::process::id()))?;
    // `start` confirms with one byte. If it was killed, the server must not outlive it.
    if let Err(error) = io::stdin().read_exact(&mut [0]) {
        let _ = fs::remove_file(pidfile);
        return Err(error);
    }
    let answer: Arc<str> = answer.into();
    let clients = Arc::new(AtomicUsize::new(0));
    loop {
        let stream = match listener.accept() {
            Ok((stream, _)) => stream,
            // Out of descriptors, or the client aborted: retry after a delay.
            Err(_) => {
                thread::sleep(POLL_INTERVAL);
                continue;
            }
        };
        while clients.load(Ordering::Relaxed) >= CLIENTS_MAX {
            thread::sleep(POLL_INTERVAL);
        }
        clients.fetch_add(1, Ordering::Relaxed);
        let (answer, counter) = (answer.clone(), clients.clone());
        let spawned = thread::Builder::new().spawn(move || {
            // An error affects only this client.
            let _ = answer_client(stream, answer.as_bytes());
            counter.fetch_sub(1, Ordering::Relaxed);
        });
        if spawned.is_err() {
            clients.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

fn answer_client(mut stream: TcpStream, answer: &[u8]) -> io::Result<()> {
    stream.set_read_timeout(Some(CLIENT_TIMEOUT))?;
    stream.set_write_timeout(Some(CLIENT_TIMEOUT))?;
    let (mut head, mut chunk) = (Vec::new(), [0; 1024]);
    // Read up to the empty line that ends the request, ignoring its content.
    while head.len() < 8192 && !head.windows(4).any(|end| end == b"\r\n\r\n") {
        let read = stream.read(&mut chunk)?;
        if read == 0 {
            break;
        }
        head.extend_from_slice(&chunk[..read]);
    }
    if head.is_empty() {
        return Ok(());
    }
    stream.write_all(answer)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_gets_its_page() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let address = listener.local_addr().unwrap();
        let server = thread::spawn(move || answer_client(listener.accept().unwrap().0, b"page"));
        let mut client = TcpStream::connect(address).unwrap();
        client.write_all(b"GET / HTTP/1.0\r\n\r\n").unwrap();
        let mut got = String::new();
        client.read_to_string(&mut got).unwrap();
        assert_eq!(got, "page");
        server.join().unwrap().unwrap();
    }
}

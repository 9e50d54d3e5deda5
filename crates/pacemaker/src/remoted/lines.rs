//! Accepts TLS connections from controllers, authenticated by the cluster's key or a certificate.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, TcpStream, ToSocketAddrs};
use std::time::Duration;

use base::Time;
use pacemaker_client::remote::channel::Channel;
use pacemaker_client::remote::gnutls::{Session, Side};
use pacemaker_client::remote::link::{Link, LinkError};
use qb::mainloop::{Interest, Loop, Token};
use socket2::{Domain, Protocol, SockRef, Socket, Type};
use xml::Element;

use super::options::Options;

/// The first id for network clients, far above those of local clients.
const FIRST: u64 = 1 << 48;
/// Time allowed for the TLS handshake and registration.
const ADMISSION: Duration = Duration::from_secs(10);
/// Limit on connections that have not registered yet.
const STRANGERS_MAX: usize = 32;
/// The backlog for listen(2).
const BACKLOG: i32 = 10;
/// Delay before accepting again after running out of descriptors.
const PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub enum Event {
    /// A peer passed authentication.
    Came(u64),
    Said(u64, Element),
    Went(u64),
}

#[derive(Debug)]
struct Line {
    link: Link,
    peer: SocketAddr,
    interest: Interest,
    /// The deadline for registration; `None` once registered.
    admit_by: Option<Time>,
    /// Whether [`Event::Connected`] has been emitted.
    is_client: bool,
}

/// The listening socket and its connections.
#[derive(Debug)]
pub struct Lines {
    options: Options,
    listener: Option<TcpListener>,
    paused_until: Option<Time>,
    lines: BTreeMap<u64, Line>,
    next: u64,
    lp: Loop,
}

const LISTENER: Token = Token(0);

/// Listens at the host's first IPv6 address, which IPv4 clients can reach too, else at its first
/// IPv4 address.
fn listen(options: &Options) -> io::Result<TcpListener> {
    let mut addresses: Vec<SocketAddr> = match &options.address {
        Some(name) => (name.as_str(), options.port).to_socket_addrs()?.collect(),
        None => vec![
            (Ipv6Addr::UNSPECIFIED, options.port).into(),
            (Ipv4Addr::UNSPECIFIED, options.port).into(),
        ],
    };
    addresses.sort_by_key(SocketAddr::is_ipv4);
    let mut why = io::Error::from(io::ErrorKind::AddrNotAvailable);
    for address in addresses {
        match listen_at(address) {
            Ok(listener) => return Ok(listener),
            // Do not fall back to another address: some cluster nodes might not reach it.
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => return Err(error),
            Err(error) => why = error,
        }
    }
    Err(why)
}

fn listen_at(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    if address.is_ipv6() {
        socket.set_only_v6(false)?;
    }
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}

impl Lines {
    /// Opens the port.
    ///
    /// # Errors
    /// The port cannot be opened. The message names it.
    pub fn open(options: Options) -> io::Result<Lines> {
        let listener = listen(&options).map_err(|error| {
            let host = options.address.as_deref().unwrap_or("all addresses");
            io::Error::new(error.kind(), format!("port {} of {host}: {error}", options.port))
        })?;
        let lp = Loop::new()?;
        lp.add(&listener, LISTENER, Interest::READ)?;
        Ok(Lines {
            options,
            listener: Some(listener),
            paused_until: None,
            lines: BTreeMap::new(),
            next: FIRST,
            lp,
        })
    }

    /// Readable when something happened.
    pub fn watch(&self) -> &Loop {
        &self.lp
    }

    /// When to call [`handle_ready`](Self::handle_ready) even if nothing is readable.
    pub fn next_deadline(&self) -> Option<Time> {
        let admissions = self.lines.values().filter_map(|line| line.admit_by);
        admissions.chain(self.paused_until).min()
    }

    /// Stops accepting connections.
    pub fn close_port(&mut self) {
        self.listener = None;
        self.paused_until = None;
    }

    /// Whether a client came over the network.
    pub fn is_one(client: u64) -> bool {
        client >= FIRST
    }

    /// Cancels the registration timeout of a client.
    pub fn admit(&mut self, client: u64) {
        if let Some(line) = self.lines.get_mut(&client) {
            line.admit_by = None;
        }
    }

    /// Sends a message. [`handle_ready`](Self::handle_ready) reports a broken connection.
    pub fn send(&mut self, client: u64, message: &Element) {
        if let Some(line) = self.lines.get_mut(&client) {
            line.link.send(message);
            // An error will recur when the connection is next polled.
            let _ = line.link.advance();
            follow(&self.lp, client, line);
        }
    }

    /// Services the sockets and returns the events since the last call.
    ///
    /// # Errors
    /// Polling failed.
    pub fn handle_ready(&mut self, now: Time) -> io::Result<Vec<Event>> {
        let mut ready = Vec::new();
        self.lp.wait(Some(Time::ZERO), &mut ready)?;
        let mut events = Vec::new();
        for event in ready {
            match event.token {
                LISTENER => self.accept(now),
                Token(client) => self.go_on(client, &mut events),
            }
        }
        if self.paused_until.is_some_and(|until| until <= now)
            && let Some(listener) = &self.listener
        {
            self.paused_until = None;
            self.lp.modify(listener, LISTENER, Interest::READ)?;
        }
        let late: Vec<u64> = self
            .lines
            .iter()
            .filter(|(_, line)| line.admit_by.is_some_and(|limit| limit <= now))
            .map(|(client, _)| *client)
            .collect();
        for client in late {
            self.drop_line(client, &"it did not register in time", &mut events);
        }
        Ok(events)
    }

    fn accept(&mut self, now: Time) {
        loop {
            let Some(listener) = &self.listener else { return };
            let (stream, peer) = match listener.accept() {
                Ok(accepted) => accepted,
                Err(error) => match error.kind() {
                    io::ErrorKind::WouldBlock => return,
                    io::ErrorKind::Interrupted | io::ErrorKind::ConnectionAborted => continue,
                    _ => {
                        base::error!("Cannot take a connection: {error}");
                        // The listener stays readable, so pause it to avoid a busy loop.
                        if self.lp.modify(listener, LISTENER, Interest::NONE).is_ok() {
                            self.paused_until = Some(now + PAUSE);
                        }
                        return;
                    }
                },
            };
            let strangers = self.lines.values().filter(|line| line.admit_by.is_some()).count();
            if strangers >= STRANGERS_MAX {
                base::warning!(
                    "Refusing {}: {strangers} others have not registered yet",
                    peer.ip()
                );
                continue;
            }
            match self.secure(stream) {
                Ok(link) => {
                    let client = self.next;
                    self.next += 1;
                    let interest = link.interest();
                    if let Err(error) = self.lp.add(&link, Token(client), interest) {
                        base::error!("Cannot watch a connection: {error}");
                        continue;
                    }
                    let admit_by = Some(now + ADMISSION);
                    let line = Line { link, peer, interest, admit_by, is_client: false };
                    self.lines.insert(client, line);
                }
                Err(error) => base::error!("Refusing {}: {error}", peer.ip()),
            }
        }
    }

    fn secure(&self, stream: TcpStream) -> io::Result<Link> {
        stream.set_nodelay(true)?;
        SockRef::from(&stream).set_tcp_user_timeout(self.options.silence)?;
        let identity = self.options.identity().map_err(io::Error::other)?;
        let credentials = identity.credentials(Side::Server, self.options.min_bits)?;
        Ok(Link::new(Channel::Tls(Session::new(Side::Server, stream, &credentials)?)))
    }

    fn go_on(&mut self, client: u64, events: &mut Vec<Event>) {
        let Some(line) = self.lines.get_mut(&client) else { return };
        if let Err(error) = read(client, line, events) {
            return self.drop_line(client, &error, events);
        }
        follow(&self.lp, client, line);
    }

    fn drop_line(&mut self, client: u64, why: &dyn std::fmt::Display, events: &mut Vec<Event>) {
        let Some(mut line) = self.lines.remove(&client) else { return };
        line.link.bye();
        let ip = line.peer.ip().to_canonical();
        if line.is_client {
            base::notice!("The controller at {ip} is disconnected: {why}");
            events.push(Event::Went(client));
        } else {
            let requirement = self.options.identity().map_or("", |identity| identity.requirement());
            base::warning!("Refused {ip}: {why} ({requirement})");
        }
    }
}

fn read(client: u64, line: &mut Line, events: &mut Vec<Event>) -> Result<(), LinkError> {
    line.link.advance()?;
    if line.link.is_open() && !line.is_client {
        line.is_client = true;
        base::notice!("Remote client connection accepted from {}", line.peer.ip().to_canonical());
        events.push(Event::Came(client));
    }
    while let Some(message) = line.link.next()? {
        events.push(Event::Said(client, message));
    }
    Ok(())
}

/// Updates the epoll registration to what the connection is waiting for.
fn follow(lp: &Loop, client: u64, line: &mut Line) {
    let wish = line.link.interest();
    if wish != line.interest {
        match lp.modify(&line.link, Token(client), wish) {
            Ok(()) => line.interest = wish,
            Err(error) => base::error!("Cannot watch a connection: {error}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use pacemaker_client::remote::executor::{Event as Heard, Failure, RemoteExecutor};
    use pacemaker_client::remote::gnutls::Files;
    use pacemaker_client::remote::identity::Identity;
    use pacemaker_client::remote::key::Key;
    use qb::mainloop::now;

    fn open(name: &str) -> (Lines, u16) {
        let file = format!("quorate-lines-{name}-{}", std::process::id());
        let file = std::env::temp_dir().join(file);
        std::fs::write(&file, "the key").unwrap();
        let key = Some(file.display().to_string());
        let address = Some("127.0.0.1".to_owned());
        listen_with(Options { address, key, ..Options::default() })
    }

    fn listen_with(options: Options) -> (Lines, u16) {
        let lines = Lines::open(options).unwrap();
        let port = lines.listener.as_ref().unwrap().local_addr().unwrap().port();
        (lines, port)
    }

    /// Drives both ends until the controller has a result. Also returns the server's events.
    fn meet(
        lines: &mut Lines,
        port: u16,
        key: &str,
    ) -> (Vec<Event>, Result<RemoteExecutor, Failure>) {
        meet_as(lines, port, Key::new(key.as_bytes().to_vec()).unwrap().into())
    }

    fn meet_as(
        lines: &mut Lines,
        port: u16,
        identity: Identity,
    ) -> (Vec<Event>, Result<RemoteExecutor, Failure>) {
        let end = now() + Duration::from_secs(60);
        let mut controller = RemoteExecutor::begin_as(identity, "127.0.0.1", port, end).unwrap();
        let mut events = Vec::new();
        while now() < end {
            for event in lines.handle_ready(now()).unwrap() {
                if let Event::Said(client, hello) = &event {
                    let number = hello.get("lrmd_remote_msg_id").unwrap();
                    let reply = Element::new("lrmd_reply")
                        .with("lrmd_rc", "0")
                        .with("lrmd_clientid", "x")
                        .with("lrmd_remote_msg_id", number)
                        .with("lrmd_remote_msg_type", "reply");
                    lines.admit(*client);
                    lines.send(*client, &reply);
                }
                events.push(event);
            }
            match controller.next(now()) {
                Ok(None) => std::thread::sleep(Duration::from_millis(1)),
                Ok(Some(event)) => {
                    assert!(matches!(event, Heard::Registered(_)));
                    return (events, Ok(controller));
                }
                Err(failure) => return (events, Err(failure)),
            }
        }
        panic!("nothing happens");
    }

    #[test]
    fn controllers_come_and_go() {
        let (mut lines, port) = open("come");
        let (events, controller) = meet(&mut lines, port, "the key");
        assert!(matches!(events[..], [Event::Came(FIRST), Event::Said(FIRST, _)]), "{events:?}");
        assert!(Lines::is_one(FIRST) && !Lines::is_one(7));
        assert_eq!(lines.next_deadline(), None);
        drop(controller.unwrap());
        let end = now() + Duration::from_secs(60);
        loop {
            let events = lines.handle_ready(now()).unwrap();
            if !events.is_empty() {
                break assert!(matches!(events[..], [Event::Went(FIRST)]), "{events:?}");
            }
            assert!(now() < end);
        }
        // The key is read each time.
        std::fs::write(lines.options.key.as_ref().unwrap(), "a new one").unwrap();
        assert!(meet(&mut lines, port, "a new one").1.is_ok());
        std::fs::remove_file(lines.options.key.as_ref().unwrap()).unwrap();
    }

    /// An authority, and a certificate that it signed.
    fn certificate(folder: &std::path::Path, name: &str) -> Files {
        let path = |kind: &str| folder.join(format!("{name}.{kind}")).display().to_string();
        let files = Files { ca: path("ca"), cert: path("pem"), key: path("key"), crl: None };
        let script = "openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=ca -keyout $1.key -out $1 &&
            openssl req -newkey rsa:2048 -nodes -subj /CN=node -keyout $3 -out $2.req &&
            openssl x509 -req -in $2.req -CA $1 -CAkey $1.key -CAcreateserial -days 2 -out $2";
        let made = std::process::Command::new("sh")
            .args(["-c", script, "sh", &files.ca, &files.cert, &files.key])
            .output()
            .unwrap();
        assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
        files
    }

    #[test]
    fn certificates_replace_the_key() {
        let folder = std::env::temp_dir().join(format!("quorate-lines-tls-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
        let (ours, theirs) = (certificate(&folder, "ours"), certificate(&folder, "theirs"));
        let (mut lines, port) = listen_with(Options {
            address: Some("127.0.0.1".to_owned()),
            certificates: Some(ours.clone()),
            ..Options::default()
        });
        assert!(meet_as(&mut lines, port, Identity::Certificate(ours)).1.is_ok());
        let (_, refused) = meet_as(&mut lines, port, Identity::Certificate(theirs));
        assert!(refused.unwrap_err().to_string().contains("PCMK_ca_file"));
        // A server with certificates does not accept the key.
        assert!(matches!(meet(&mut lines, port, "the key").1, Err(Failure::Tls { .. })));
        std::fs::remove_dir_all(&folder).unwrap();
    }

    #[test]
    fn nobody_hears_of_who_has_no_key_or_no_manners() {
        let (mut lines, port) = open("strangers");
        let (events, refused) = meet(&mut lines, port, "another key");
        assert!(events.is_empty() && matches!(refused, Err(Failure::Tls { .. })), "{events:?}");
        let silent = TcpStream::connect(("127.0.0.1", port)).unwrap();
        while lines.lines.is_empty() {
            assert!(lines.handle_ready(now()).unwrap().is_empty());
        }
        let limit = lines.next_deadline().unwrap();
        assert!(lines.handle_ready(limit).unwrap().is_empty() && lines.lines.is_empty());
        drop(silent);
        lines.close_port();
        assert!(TcpStream::connect(("127.0.0.1", port)).is_err());
        std::fs::remove_file(lines.options.key.as_ref().unwrap()).unwrap();
    }
}

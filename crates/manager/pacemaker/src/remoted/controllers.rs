//! Accepts TLS connections from controllers, authenticated by the Pacemaker Remote key or by a
//! certificate.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, TcpStream, ToSocketAddrs};
use std::time::Duration;

use base::Time;
use pacemaker_client::remote::channel::Channel;
use pacemaker_client::remote::gnutls::{Session, Side};
use pacemaker_client::remote::link::{Link, LinkError};
use qb::mainloop::{Interest, Loop, Token};
use socket2::SockRef;
use xml::Element;

use super::options::Options;

/// The first id for network clients, far above those of local clients.
const FIRST_CLIENT_ID: u64 = 1 << 48;
/// Time allowed for the TLS handshake and registration.
const REGISTER_TIMEOUT: Duration = Duration::from_secs(10);
/// Limit on connections that have not registered yet.
const UNREGISTERED_MAX: usize = 32;
/// Delay before accepting again after running out of descriptors.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub enum Event {
    /// A peer passed authentication.
    Connected(u64),
    Message(u64, Element),
    Disconnected(u64),
}

#[derive(Debug)]
struct Connection {
    link: Link,
    peer: SocketAddr,
    interest: Interest,
    /// The deadline for registration; `None` once registered.
    register_by: Option<Time>,
    /// Whether [`Event::Connected`] has been emitted.
    is_client: bool,
}

/// The listening socket and its connections.
#[derive(Debug)]
pub struct ControllerConnections {
    options: Options,
    listener: Option<TcpListener>,
    /// When to accept connections again after an error.
    paused_until: Option<Time>,
    connections: BTreeMap<u64, Connection>,
    next: u64,
    lp: Loop,
}

const LISTENER: Token = Token(0);

/// Listens on the first usable address, trying IPv6 before IPv4. The IPv6 wildcard address accepts
/// IPv4 clients too.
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
        match base::listen::at(address, false) {
            Ok(listener) => return listener.set_nonblocking(true).map(|()| listener),
            // Do not fall back to another address: some cluster nodes might not reach it.
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => return Err(error),
            Err(error) => why = error,
        }
    }
    Err(why)
}

impl ControllerConnections {
    /// Opens the port.
    ///
    /// # Errors
    /// The port cannot be opened. The message names it.
    pub fn open(options: Options) -> io::Result<ControllerConnections> {
        let listener = listen(&options).map_err(|error| {
            let host = options.address.as_deref().unwrap_or("all addresses");
            io::Error::new(
                error.kind(),
                format!(
                    "cannot listen on port {} of {host}: {error}. Free the port, or change \
                     PCMK_remote_port or PCMK_remote_address",
                    options.port
                ),
            )
        })?;
        let lp = Loop::new()?;
        lp.add(&listener, LISTENER, Interest::READ)?;
        Ok(ControllerConnections {
            options,
            listener: Some(listener),
            paused_until: None,
            connections: BTreeMap::new(),
            next: FIRST_CLIENT_ID,
            lp,
        })
    }

    /// The epoll set of all sockets. When it is readable, call
    /// [`handle_ready`](Self::handle_ready).
    pub fn watch(&self) -> &Loop {
        &self.lp
    }

    /// When to call [`handle_ready`](Self::handle_ready) even if nothing is readable.
    pub fn next_deadline(&self) -> Option<Time> {
        let deadlines = self.connections.values().filter_map(|connection| connection.register_by);
        deadlines.chain(self.paused_until).min()
    }

    pub fn stop_listening(&mut self) {
        self.listener = None;
        self.paused_until = None;
    }

    pub fn is_network_client(client: u64) -> bool {
        client >= FIRST_CLIENT_ID
    }

    /// Cancels the registration timeout of a client.
    pub fn mark_registered(&mut self, client: u64) {
        if let Some(connection) = self.connections.get_mut(&client) {
            connection.register_by = None;
        }
    }

    /// Sends a message. [`handle_ready`](Self::handle_ready) reports a broken connection.
    pub fn send(&mut self, client: u64, message: &Element) {
        if let Some(connection) = self.connections.get_mut(&client) {
            connection.link.send(message);
            // An error will recur when the connection is next polled.
            let _ = connection.link.advance();
            update_interest(&self.lp, client, connection);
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
                Token(client) => self.on_ready(client, &mut events),
            }
        }
        if self.paused_until.is_some_and(|until| until <= now)
            && let Some(listener) = &self.listener
        {
            self.paused_until = None;
            self.lp.modify(listener, LISTENER, Interest::READ)?;
        }
        let late: Vec<u64> = self
            .connections
            .iter()
            .filter(|(_, connection)| connection.register_by.is_some_and(|limit| limit <= now))
            .map(|(client, _)| *client)
            .collect();
        for client in late {
            let why = format!("it did not register within {} s", REGISTER_TIMEOUT.as_secs());
            self.disconnect(client, &why, &mut events);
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
                        base::error!(
                            "Cannot accept a controller connection: {error}; retrying in {} s",
                            ACCEPT_RETRY_DELAY.as_secs()
                        );
                        // The listener stays readable, so pause it to avoid a busy loop.
                        if self.lp.modify(listener, LISTENER, Interest::NONE).is_ok() {
                            self.paused_until = Some(now + ACCEPT_RETRY_DELAY);
                        }
                        return;
                    }
                },
            };
            let unregistered = self
                .connections
                .values()
                .filter(|connection| connection.register_by.is_some())
                .count();
            if unregistered >= UNREGISTERED_MAX {
                base::warning!(
                    "Refusing a connection from {}: {unregistered} other connections have not \
                     registered yet. If this persists, allow only cluster nodes to reach this port",
                    peer.ip()
                );
                continue;
            }
            match self.start_tls(stream) {
                Ok(link) => {
                    let client = self.next;
                    self.next += 1;
                    let interest = link.interest();
                    if let Err(error) = self.lp.add(&link, Token(client), interest) {
                        base::error!(
                            "Refusing a connection from {}: cannot add it to the event loop: \
                             {error}. Check that the node has enough memory and file descriptors",
                            peer.ip()
                        );
                        continue;
                    }
                    let register_by = Some(now + REGISTER_TIMEOUT);
                    let connection =
                        Connection { link, peer, interest, register_by, is_client: false };
                    self.connections.insert(client, connection);
                }
                Err(error) => base::error!(
                    "Refusing a connection from {}: cannot set up TLS: {error}",
                    peer.ip()
                ),
            }
        }
    }

    fn start_tls(&self, stream: TcpStream) -> io::Result<Link> {
        stream.set_nodelay(true)?;
        SockRef::from(&stream).set_tcp_user_timeout(self.options.tcp_user_timeout)?;
        let identity = self.options.identity().map_err(io::Error::other)?;
        let credentials = identity.credentials(Side::Server, self.options.min_bits)?;
        Ok(Link::new(Channel::Tls(Session::new(Side::Server, stream, &credentials)?)))
    }

    fn on_ready(&mut self, client: u64, events: &mut Vec<Event>) {
        let Some(connection) = self.connections.get_mut(&client) else { return };
        if let Err(error) = read(client, connection, events) {
            return self.disconnect(client, &error, events);
        }
        update_interest(&self.lp, client, connection);
    }

    fn disconnect(&mut self, client: u64, why: &dyn std::fmt::Display, events: &mut Vec<Event>) {
        let Some(mut connection) = self.connections.remove(&client) else { return };
        connection.link.bye();
        let ip = connection.peer.ip().to_canonical();
        if connection.is_client {
            base::notice!("The controller at {ip} is disconnected: {why}");
            events.push(Event::Disconnected(client));
        } else {
            let requirement = self.options.identity().map_or("", |identity| identity.requirement());
            base::warning!("Refused {ip}: {why} ({requirement})");
        }
    }
}

fn read(
    client: u64,
    connection: &mut Connection,
    events: &mut Vec<Event>,
) -> Result<(), LinkError> {
    connection.link.advance()?;
    if connection.link.is_open() && !connection.is_client {
        connection.is_client = true;
        base::notice!(
            "Remote client connection accepted from {}",
            connection.peer.ip().to_canonical()
        );
        events.push(Event::Connected(client));
    }
    while let Some(message) = connection.link.next()? {
        events.push(Event::Message(client, message));
    }
    Ok(())
}

/// Updates the epoll registration to what the connection is waiting for.
fn update_interest(lp: &Loop, client: u64, connection: &mut Connection) {
    let wanted = connection.link.interest();
    if wanted != connection.interest {
        match lp.modify(&connection.link, Token(client), wanted) {
            Ok(()) => connection.interest = wanted,
            Err(error) => base::error!(
                "Cannot update the event loop for the connection from {}: {error}. If the \
                 connection stalls, restart pacemaker_remote",
                connection.peer.ip()
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use pacemaker_client::remote::executor::{Event as ExecutorEvent, Failure, RemoteExecutor};
    use pacemaker_client::remote::gnutls::{self, Files};
    use pacemaker_client::remote::identity::Identity;
    use pacemaker_client::remote::key::Key;
    use qb::mainloop::now;

    fn open(name: &str) -> (ControllerConnections, u16) {
        let (_, file) = tempfile::NamedTempFile::with_prefix(name).unwrap().keep().unwrap();
        std::fs::write(&file, "the key").unwrap();
        let key = Some(file.display().to_string());
        let address = Some("127.0.0.1".to_owned());
        listen_with(Options { address, key, ..Options::default() })
    }

    fn listen_with(options: Options) -> (ControllerConnections, u16) {
        let connections = ControllerConnections::open(options).unwrap();
        let port = connections.listener.as_ref().unwrap().local_addr().unwrap().port();
        (connections, port)
    }

    /// Drives both ends until the controller has a result. Also returns the server's events.
    fn connect(
        connections: &mut ControllerConnections,
        port: u16,
        key: &str,
    ) -> (Vec<Event>, Result<RemoteExecutor, Failure>) {
        connect_as(connections, port, Key::new(key.as_bytes().to_vec()).unwrap().into())
    }

    fn connect_as(
        connections: &mut ControllerConnections,
        port: u16,
        identity: Identity,
    ) -> (Vec<Event>, Result<RemoteExecutor, Failure>) {
        let end = now() + needs::DEADLINE;
        let mut controller = RemoteExecutor::begin_as(identity, "127.0.0.1", port, end).unwrap();
        let mut events = Vec::new();
        while now() < end {
            for event in connections.handle_ready(now()).unwrap() {
                if let Event::Message(client, hello) = &event {
                    let number = hello.get("lrmd_remote_msg_id").unwrap();
                    let reply = Element::new("lrmd_reply")
                        .with("lrmd_rc", "0")
                        .with("lrmd_clientid", "x")
                        .with("lrmd_remote_msg_id", number)
                        .with("lrmd_remote_msg_type", "reply");
                    connections.mark_registered(*client);
                    connections.send(*client, &reply);
                }
                events.push(event);
            }
            match controller.next(now()) {
                Ok(None) => std::thread::sleep(Duration::from_millis(1)),
                Ok(Some(event)) => {
                    assert!(matches!(event, ExecutorEvent::Registered(_)));
                    return (events, Ok(controller));
                }
                Err(failure) => return (events, Err(failure)),
            }
        }
        panic!("timed out");
    }

    #[test]
    fn controllers_connect_and_disconnect() {
        if !needs::check(gnutls::available().is_ok(), "GnuTLS") {
            return;
        }
        let (mut connections, port) = open("come");
        let (events, controller) = connect(&mut connections, port, "the key");
        assert!(
            matches!(
                events[..],
                [Event::Connected(FIRST_CLIENT_ID), Event::Message(FIRST_CLIENT_ID, _)]
            ),
            "{events:?}"
        );
        assert!(
            ControllerConnections::is_network_client(FIRST_CLIENT_ID)
                && !ControllerConnections::is_network_client(7)
        );
        assert_eq!(connections.next_deadline(), None);
        drop(controller.unwrap());
        let end = now() + needs::DEADLINE;
        loop {
            let events = connections.handle_ready(now()).unwrap();
            if !events.is_empty() {
                break assert!(
                    matches!(events[..], [Event::Disconnected(FIRST_CLIENT_ID)]),
                    "{events:?}"
                );
            }
            assert!(now() < end);
        }
        // The key file is read again for each connection.
        std::fs::write(connections.options.key.as_ref().unwrap(), "a new one").unwrap();
        assert!(connect(&mut connections, port, "a new one").1.is_ok());
        std::fs::remove_file(connections.options.key.as_ref().unwrap()).unwrap();
    }

    /// Creates a certificate authority, and a certificate signed by it.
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
        if !needs::check(gnutls::available().is_ok(), "GnuTLS") || !needs::program("openssl") {
            return;
        }
        let temporary = tempfile::tempdir().unwrap();
        let folder = temporary.path().to_owned();
        let (ours, theirs) = (certificate(&folder, "ours"), certificate(&folder, "theirs"));
        let (mut connections, port) = listen_with(Options {
            address: Some("127.0.0.1".to_owned()),
            certificates: Some(ours.clone()),
            ..Options::default()
        });
        assert!(connect_as(&mut connections, port, Identity::Certificate(ours)).1.is_ok());
        let (_, refused) = connect_as(&mut connections, port, Identity::Certificate(theirs));
        assert!(refused.unwrap_err().to_string().contains("PCMK_ca_file"));
        // A server with certificates does not accept the key.
        assert!(matches!(connect(&mut connections, port, "the key").1, Err(Failure::Tls { .. })));
    }

    #[test]
    fn unauthenticated_peers_produce_no_events() {
        if !needs::check(gnutls::available().is_ok(), "GnuTLS") {
            return;
        }
        let (mut connections, port) = open("strangers");
        let (events, refused) = connect(&mut connections, port, "another key");
        assert!(events.is_empty() && matches!(refused, Err(Failure::Tls { .. })), "{events:?}");
        let silent = TcpStream::connect(("127.0.0.1", port)).unwrap();
        while connections.connections.is_empty() {
            assert!(connections.handle_ready(now()).unwrap().is_empty());
        }
        let limit = connections.next_deadline().unwrap();
        assert!(
            connections.handle_ready(limit).unwrap().is_empty()
                && connections.connections.is_empty()
        );
        drop(silent);
        connections.stop_listening();
        assert!(TcpStream::connect(("127.0.0.1", port)).is_err());
        std::fs::remove_file(connections.options.key.as_ref().unwrap()).unwrap();
    }
}

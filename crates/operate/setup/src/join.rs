//! `quorate cluster join`: the client of [`crate::join_server`].

use std::io::ErrorKind;
use std::net::{TcpStream, ToSocketAddrs};
use std::ops::ControlFlow::{Break, Continue};
use std::time::{Duration, Instant};

use base::text::escape_line;
use member::Error;
use rustls::{ClientConnection, StreamOwned};

use crate::join_listener::PORT;
use crate::message::{
    Address, Files, Forecast, JoinRequest, PROTOCOL, Reply, Report, Request, Role,
};
use crate::plan::Plan;
use crate::witness::qdevice;
use crate::{machine, remote};
use pairing::code::JoinCode;
use pairing::frame::{self, REPLY_MAX};
use pairing::tls;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Long enough for all nodes to update `corosync.conf`.
const REPLY_TIMEOUT: Duration = Duration::from_secs(120);
/// How long to wait while other hosts are joining.
pub(crate) const QUEUE_TIMEOUT: Duration = Duration::from_secs(600);
/// How long to retry while the server is at its connection limit. The server drops idle connections
/// sooner than this.
const BUSY_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_INTERVAL: Duration = Duration::from_secs(3);
/// How often in a row a new code is fetched because no join server listens. A restart explains
/// that only for a second; a firewall does so every time.
const REFUSALS_MAX: u32 = 5;

/// A node's address, and a join code that the node has created.
pub type Invitation = (String, JoinCode);
/// Fetches a new invitation.
pub type Invite<'a> = &'a dyn Fn() -> Result<Invitation, Error>;

enum CallError {
    /// The named host closed the connection without replying.
    Closed(String),
    /// The host refused the connection. This and the next variant hold the message.
    NoServer(String),
    /// The join server has another certificate than the code, as after a restart.
    OtherServer(String),
    Other(String),
}

impl From<CallError> for Error {
    fn from(failure: CallError) -> Error {
        Error::Unknown(match failure {
            CallError::Closed(host) => format!(
                "{host} closed the connection; check `systemctl status quorate-join` there. Then \
                 create a new code (`quorate cluster code`) and join again"
            ),
            CallError::NoServer(reason) => return Error::Refused(reason),
            CallError::OtherServer(reason) | CallError::Other(reason) => reason,
        })
    }
}

struct Connection {
    stream: StreamOwned<ClientConnection, TcpStream>,
    host: String,
}

impl Connection {
    /// The inner error is one that a new code may fix.
    fn open(host: &str, code: &JoinCode) -> Result<Result<Connection, CallError>, Error> {
        let found = (host.trim_matches(['[', ']']), PORT).to_socket_addrs();
        let mut reason =
            format!("{host} cannot be resolved; specify the node's IP address instead");
        let mut is_refused = false;
        for address in found.map_err(|error| {
            Error::Refused(format!("cannot resolve {host}: {error}; use its IP address"))
        })? {
            match TcpStream::connect_timeout(&address, CONNECT_TIMEOUT) {
                Ok(socket) => {
                    let describe = |error: std::io::Error| format!("{host}: {error}");
                    socket
                        .set_read_timeout(Some(REPLY_TIMEOUT))
                        .map_err(describe)
                        .map_err(Error::refused)?;
                    let config = tls::client(code.fingerprint).map_err(Error::refused)?;
                    let connection = ClientConnection::new(config, tls::name())
                        .map_err(|error| Error::Refused(format!("{host}: {error}")))?;
                    let stream = StreamOwned::new(connection, socket);
                    return Ok(Ok(Connection { stream, host: host.to_owned() }));
                }
                Err(error) => {
                    is_refused = error.kind() == ErrorKind::ConnectionRefused;
                    reason = format!(
                        "no join server is listening at {address} ({error}). Codes expire after \
                         ten minutes: create a new one there with `quorate cluster code`. Also \
                         check that no firewall blocks TCP port {PORT}"
                    );
                }
            }
        }
        if is_refused { Ok(Err(CallError::NoServer(reason))) } else { Err(Error::refused(reason)) }
    }

    fn call(&mut self, request: &Request) -> Result<Reply, CallError> {
        let result = frame::send(&mut self.stream, request)
            .and_then(|()| frame::receive(&mut self.stream, REPLY_MAX));
        result.map_err(|error| self.explain(&error))
    }

    fn explain(&self, error: &std::io::Error) -> CallError {
        let is_wrong_certificate =
            error.get_ref().and_then(|inner| inner.downcast_ref()).is_some_and(
                |error: &rustls::Error| matches!(error, rustls::Error::InvalidCertificate(_)),
            );
        let host = &self.host;
        if is_wrong_certificate {
            let text = format!(
                "the join code does not match the certificate of {host}. Check the address, and \
                 use the latest code from that node"
            );
            return CallError::OtherServer(text);
        }
        match error.kind() {
            ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset | ErrorKind::BrokenPipe => {
                CallError::Closed(host.clone())
            }
            _ => CallError::Other(format!(
                "the connection to {host} failed: {error}; see `journalctl -u quorate-join` there"
            )),
        }
    }
}

/// How this host wants to join.
pub struct JoinOptions<'a> {
    pub role: Role,
    /// The values of `--link`. If there are none, the join server selects the addresses.
    pub links: &'a [String],
    pub forecast: Forecast,
}

impl JoinOptions<'_> {
    fn request(&self, code: &JoinCode) -> Result<JoinRequest, Error> {
        let found = machine::links(self.links, false).map_err(Error::refused)?;
        let named = if self.links.is_empty() { &[][..] } else { &found[..] };
        let all = machine::addresses();
        Ok(JoinRequest {
            protocol: PROTOCOL,
            secret: code.secret,
            name: machine::name(),
            addresses: found.iter().chain(&all).map(Address::from).collect(),
            links: named.iter().map(|link| link.ip).collect(),
            sets_up_qdevice: true,
            forecast: self.forecast,
        })
    }
}

/// The result of a join.
pub struct Joined {
    /// The join code for the next host.
    pub next: String,
    /// `None` if the join server has made no forecast.
    pub report: Option<Report>,
}

/// Asks the join server whether it would admit this host, and what the resources would do.
pub(crate) fn plan(host: &str, code: &JoinCode, options: &JoinOptions<'_>) -> Result<Plan, Error> {
    let role = options.role;
    let request = Request::Preview(options.request(code)?, role);
    let ask = || match Connection::open(host, code)??.call(&request) {
        Ok(Reply::Preview(lines)) => Ok(lines),
        Ok(other) => Err(not_admitted(host, other)),
        Err(CallError::Closed(_)) => Ok(vec![format!(
            "Whether the cluster admits this host, and what the resources will do, is unknown: \
             {host} closed the connection, as releases up to 0.4.0 do."
        )]),
        Err(other) => Err(other.into()),
    };
    let reaction = while_busy(host, &|what| eprintln!("{}", escape_line(what)), ask)?;
    let steps = match role {
        Role::Node => [
            "add this host to corosync.conf on all nodes",
            "replace this host's cluster files, and start the cluster services",
        ],
        Role::Remote => [
            "install the Pacemaker Remote key, and start the remote daemon",
            "add this host to the configuration",
        ],
    };
    let title = format!("join {} to the cluster of {host}", machine::name());
    Ok(Plan::of_steps(&title, steps).and(reaction))
}

/// Joins the cluster of `host`.
///
/// # Errors
/// Changes to this host and the cluster are rolled back, unless the message says otherwise.
pub fn join(
    host: &str,
    code: &JoinCode,
    options: &JoinOptions<'_>,
    progress: &dyn Fn(&str),
) -> Result<Joined, Error> {
    join_with((host.to_owned(), *code), None, options, progress)
}

/// Like [`join`] for a full node, but fetches the code itself. It fetches another one if a host
/// that joins at the same time has replaced the code.
pub fn join_invited(
    invite: Invite<'_>,
    links: &[String],
    progress: &dyn Fn(&str),
) -> Result<Joined, Error> {
    let options = JoinOptions { role: Role::Node, links, forecast: Forecast::Skip };
    join_with(invite()?, Some(invite), &options, progress)
}

fn join_with(
    invitation: Invitation,
    invite: Option<Invite<'_>>,
    options: &JoinOptions<'_>,
    progress: &dyn Fn(&str),
) -> Result<Joined, Error> {
    let (host, code) = &invitation.clone();
    // Validate the link addresses before contacting the cluster.
    let (role, joiner) = (options.role, options.request(code)?);
    let (mut conn, files) = request_admission(invitation, invite, role, joiner, progress)?;
    if role == Role::Node {
        progress("this host was added on all nodes; starting cluster services");
    }
    let mut key_change = None;
    let started = match (role, &files.remote_key) {
        (Role::Remote, Some(key)) => {
            remote::become_remote(key).map(|change| key_change = Some(change))
        }
        _ => {
            let sbd = files.sbd.as_deref().map(crate::sbd::local::with_own_watchdog).transpose();
            sbd.map_err(Error::Refused)
                .and_then(|sbd| machine::become_node(&Files { sbd, ..files.clone() }))
        }
    };
    if let Err(reason) = started {
        let after = match conn.call(&Request::Failed(reason.to_string())) {
            Ok(Reply::Refused(after)) => after,
            Ok(_) | Err(_) => "the cluster will remove this host automatically".to_owned(),
        };
        return Err(Error::PartlyDone(format!("{reason}; {after}")));
    }
    let reply = conn.call(&Request::Online);
    if !matches!(reply, Ok(Reply::Refused(_)))
        && let Some(change) = key_change.take()
    {
        // Keep the Pacemaker Remote key even without a reply: the cluster may already be using it.
        change.commit();
    }
    let reply = reply.map_err(|failure| {
        let reason = Error::from(failure);
        Error::Unknown(format!(
            "this host is online, but {reason}. `crm status` shows whether it has joined"
        ))
    })?;
    match reply {
        Reply::Welcome { next, report } => Ok(Joined { next, report }),
        other => {
            let reason = unexpected(host, &other);
            if role == Role::Remote {
                remote::stop().map_err(|error| Error::PartlyDone(format!("{reason}; {error}")))?;
            }
            Err(Error::PartlyDone(reason))
        }
    }
}

/// Runs the protocol up to [`Reply::Start`], retrying while other hosts are joining.
fn request_admission(
    mut invitation: Invitation,
    invite: Option<Invite<'_>>,
    role: Role,
    joiner: JoinRequest,
    progress: &dyn Fn(&str),
) -> Result<(Connection, Files), Error> {
    let start = Instant::now();
    let host = &invitation.0.clone();
    let (mut is_replaced, mut refusals) = (false, 0);
    let attempt = || {
        if let Some(invite) = invite.filter(|_| std::mem::take(&mut is_replaced)) {
            invitation = invite()?;
        }
        let joiner = JoinRequest { secret: invitation.1.secret, ..joiner.clone() };
        let request = match role {
            Role::Node => Request::Join(joiner),
            Role::Remote => Request::JoinRemote(joiner),
        };
        let first = Connection::open(&invitation.0, &invitation.1)?
            .and_then(|mut conn| Ok((conn.call(&request)?, conn)));
        refusals = if matches!(first, Err(CallError::NoServer(_))) { refusals + 1 } else { 0 };
        let (mut reply, mut conn) = match first {
            Err(CallError::NoServer(_) | CallError::OtherServer(_) | CallError::Closed(_))
                if invite.is_some() && refusals <= REFUSALS_MAX =>
            {
                is_replaced = true;
                return Err(Error::NotYet(format!(
                    "{host} did not accept the join code; fetching a new one in 3 s"
                )));
            }
            Err(CallError::Closed(_)) if start.elapsed() < BUSY_TIMEOUT => {
                return Err(Error::NotYet(format!(
                    "{host} is busy with other connections; retrying in 3 s"
                )));
            }
            first => first?,
        };
        if let Reply::Offer(files) = reply {
            if let Err(reason) = check(role, &files) {
                // Report the local error regardless of the reply.
                let _ = conn.call(&Request::Decline(reason.to_string()));
                return Err(Error::Refused(format!(
                    "this host cannot join that cluster: {reason}"
                )));
            }
            reply = match conn.call(&Request::Ready)? {
                Reply::Start => return Ok((conn, files)),
                Reply::Refused(reason) => Reply::Refused(format!("{reason}; nothing was changed")),
                other => other,
            };
        }
        Err(not_admitted(host, reply))
    };
    while_busy(host, progress, attempt)
}

fn not_admitted(host: &str, reply: Reply) -> Error {
    match reply {
        Reply::Wait(name) => Error::NotYet(format!("{name} is joining; waiting for it")),
        Reply::Busy(title) => Error::NotYet(format!("waiting for the cluster's job: {title}")),
        other => Error::Refused(unexpected(host, &other)),
    }
}

/// Repeats `attempt` for as long as it fails with [`Error::NotYet`].
fn while_busy<T>(
    host: &str,
    progress: &dyn Fn(&str),
    mut attempt: impl FnMut() -> Result<T, Error>,
) -> Result<T, Error> {
    let waited = programs::wait::until(QUEUE_TIMEOUT, RETRY_INTERVAL, || match attempt() {
        Err(Error::NotYet(what)) => {
            progress(&what);
            Continue(())
        }
        result => Break(result),
    });
    waited.map_err(|()| {
        Error::NotYet(format!(
            "timed out; `quorate jobs` on {host} shows what the cluster is doing"
        ))
    })?
}

/// Checks that this host can run in the given role with the offered files.
fn check(role: Role, files: &Files) -> Result<(), Error> {
    match role {
        Role::Node => machine::check(files).and_then(|()| qdevice::check_join(files)),
        Role::Remote if files.remote_key.is_none() => Err(Error::refused(
            "it sent no Pacemaker Remote key; check /etc/pacemaker/authkey on its nodes",
        )),
        Role::Remote => remote::check(),
    }
}

fn unexpected(host: &str, reply: &Reply) -> String {
    match reply {
        Reply::Refused(reason) => reason.clone(),
        _ => format!(
            "unexpected reply from {host}; check that both hosts run the same Quorate release"
        ),
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use rustls::ServerConnection;

    use super::*;

    #[test]
    fn a_server_that_dies_before_its_reply_is_named() {
        let (config, fingerprint) = tls::server().unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let socket = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        // Like a killed process, the server closes its socket without ending the TLS session.
        let server = std::thread::spawn(move || {
            let session = ServerConnection::new(config).unwrap();
            let mut stream = StreamOwned::new(session, listener.accept().unwrap().0);
            frame::receive::<Request>(&mut stream, 100).unwrap();
        });
        let session =
            ClientConnection::new(tls::client(fingerprint).unwrap(), tls::name()).unwrap();
        let mut connection =
            Connection { stream: StreamOwned::new(session, socket), host: "m1".to_owned() };
        let message = Error::from(connection.call(&Request::Ready).err().unwrap()).to_string();
        server.join().unwrap();
        assert!(message.starts_with("m1 closed the connection; check"), "{message}");
    }
}

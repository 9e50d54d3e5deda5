//! The connection to the live CIB manager, on this host or another one.

use std::collections::BTreeMap;
use std::os::fd::BorrowedFd;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ::cib::ResultCode;
use xml::Element;

use super::calls::{self, Calls, Event, read_event, read_reply};
use super::copy::Copy;
use super::remote::{Remote, Target};
use super::{CALL_TIMEOUT, Failure, Op, Request, call};
use crate::client::{self, Client, ClientError, SEND_TIMEOUT};
use crate::envelope;

/// The requested buffer size, large enough for whole documents.
const BUFFER: usize = 512 * 1024;

#[derive(Debug)]
enum Link {
    /// By IPC.
    Local(Box<Client>),
    /// Over TCP.
    Remote(Box<Remote>),
}

/// A connection to `cib_ro`, `cib_rw` or `cib_shm`, or to a manager on another host.
#[derive(Debug)]
pub struct Live {
    link: Link,
    calls: Calls,
    /// Set by [`Live::keep_copy`].
    copy: Option<Copy>,
    /// Pending full queries that use the cached copy, by call number.
    whole: BTreeMap<u32, FullQuery>,
}

/// The stage of a query for the whole document.
#[derive(Debug)]
enum FullQuery {
    /// Waiting for the root element. If its version matches, the copy answers the query.
    Root,
    /// Waiting for the whole document, on behalf of the call with this number.
    Document(u32),
}

impl Live {
    /// Connects to a service and registers under a name.
    ///
    /// # Errors
    /// The manager is not running.
    pub fn connect(service: &str, name: &str) -> Result<Live, ClientError> {
        Live::register(Client::connect_with(service, BUFFER)?, name)
    }

    /// Like [`connect`](Self::connect), but retries while the manager is starting.
    ///
    /// # Errors
    /// The manager is not running.
    pub fn connect_patiently(
        service: &str,
        name: &str,
        timeout: Duration,
    ) -> Result<Live, ClientError> {
        Live::register(Client::connect_patiently(service, BUFFER, timeout)?, name)
    }

    /// Connects to a manager on another host.
    ///
    /// # Errors
    /// The host is unreachable, TLS fails, or the login is rejected.
    pub fn connect_to(target: &Target, name: &str) -> Result<Live, ClientError> {
        let (remote, calls) = Remote::connect(target, name)?;
        Ok(Live { link: Link::Remote(Box::new(remote)), calls, copy: None, whole: BTreeMap::new() })
    }

    fn register(mut client: Client, name: &str) -> Result<Live, ClientError> {
        let reply = client.call(&calls::registration(name), Duration::from_secs(60))?;
        let calls = Calls::registered(&reply).ok_or_else(|| {
            ClientError::Protocol(
                "the CIB manager did not accept this client; see pacemaker-based's \
                 messages in the log"
                    .into(),
            )
        })?;
        Ok(Live { link: Link::Local(Box::new(client)), calls, copy: None, whole: BTreeMap::new() })
    }

    /// Readable when an event is pending or the manager has disconnected.
    pub fn fd(&self) -> BorrowedFd<'_> {
        match &self.link {
            Link::Local(client) => client.fd(),
            Link::Remote(remote) => remote.fd(),
        }
    }

    /// See [`Client::lift_request_limit`].
    pub fn lift_request_limit(&mut self) {
        if let Link::Local(client) = &mut self.link {
            client.lift_request_limit();
        }
    }

    /// Whether the manager is still connected.
    pub fn is_connected(&self) -> bool {
        match &self.link {
            Link::Local(client) => client.is_connected(),
            Link::Remote(remote) => remote.is_connected(),
        }
    }

    /// Performs an operation and waits for its result.
    ///
    /// # Errors
    /// The operation's error, or the errno of a connection failure.
    pub fn call(
        &mut self,
        op: Op,
        request: &Request<'_>,
        timeout: Duration,
    ) -> Result<Option<Element>, Failure> {
        match (self.call_once(op, request, timeout), &self.link) {
            // The document has outgrown this connection's buffer.
            (Err(failure), Link::Local(client))
                if op == Op::Query && failure.rc == ResultCode::EMSGSIZE =>
            {
                let again = Live::connect(client.service(), &client::program_name());
                again.map_err(|error| error.rc())?.call_once(op, request, timeout)
            }
            (result, _) => result,
        }
    }

    fn call_once(
        &mut self,
        op: Op,
        request: &Request<'_>,
        timeout: Duration,
    ) -> Result<Option<Element>, Failure> {
        let (number, command) = self.calls.command(op, request, request.options | call::SYNC);
        let reply = match &mut self.link {
            Link::Local(client) => client.call(&command, timeout),
            Link::Remote(remote) => {
                let deadline = Instant::now() + timeout;
                remote.send(&command, deadline).and_then(|()| {
                    if request.options & call::DISCARD_REPLY != 0 {
                        return Ok(Element::new("ack").with("status", "0"));
                    }
                    remote.wait_for_reply(number, deadline)
                })
            }
        };
        let reply = reply.map_err(|error| error.rc())?;
        if let Some(status) = envelope::ack_status(&reply) {
            let rc = if status == 0 { ResultCode::OK } else { ResultCode::EPROTO };
            return rc.ok().map(|()| None).map_err(Failure::from);
        }
        let (rc, output) = read_reply(&reply);
        match rc.ok() {
            Ok(()) => Ok(output),
            Err(rc) => Err(Failure { rc, output }),
        }
    }

    /// Sends an operation. The result arrives as an [`Event::Reply`] with the returned call number,
    /// unless [`call::DISCARD_REPLY`] is set.
    ///
    /// # Errors
    /// The manager disconnected, or sending blocked for a minute.
    pub fn send(&mut self, op: Op, request: &Request<'_>) -> Result<u32, ClientError> {
        let is_whole = op == Op::Query
            && request.section.is_none_or(str::is_empty)
            && request.options & !call::SCOPE_LOCAL == 0
            && (request.host, request.user) == (None, None);
        let Some(copy) = self.copy.as_ref().filter(|copy| is_whole && copy.is_whole()) else {
            return self.send_uncached(op, request);
        };
        if copy.document().is_none() {
            let number = self.send_uncached(op, request)?;
            self.whole.insert(number, FullQuery::Document(number));
            return Ok(number);
        }
        let root = Request { options: request.options | call::NO_CHILDREN, ..Request::default() };
        let number = self.send_uncached(op, &root)?;
        self.whole.insert(number, FullQuery::Root);
        Ok(number)
    }

    fn send_uncached(&mut self, op: Op, request: &Request<'_>) -> Result<u32, ClientError> {
        let (number, command) = self.calls.command(op, request, request.options & !call::SYNC);
        match &mut self.link {
            Link::Local(client) => {
                client.send(&command, 0)?;
            }
            Link::Remote(remote) => remote.send(&command, Instant::now() + SEND_TIMEOUT)?,
        }
        Ok(number)
    }

    /// Turns a kind of notification on or off: `cib_diff_notify`, `cib_refresh_notify`.
    ///
    /// # Errors
    /// The manager disconnected, or does not know the kind.
    pub fn notify(&mut self, kind: &str, on: bool) -> Result<(), ClientError> {
        self.send_subscription(calls::subscription(kind, on))
    }

    fn send_subscription(&mut self, mut request: Element) -> Result<(), ClientError> {
        let ack = match &mut self.link {
            Link::Local(client) => client.call(&request, Duration::from_secs(60))?,
            // Over TCP this request has a different element name and gets no reply.
            Link::Remote(remote) => {
                request.rename("cib_command");
                return remote.send(&request, Instant::now() + SEND_TIMEOUT);
            }
        };
        match envelope::ack_status(&ack) {
            Some(0) | None => Ok(()),
            Some(_) => Err(ClientError::Rc(ResultCode::EINVAL)),
        }
    }

    /// Subscribes to changes of the document.
    ///
    /// # Errors
    /// Same as [`notify`](Self::notify).
    pub fn subscribe(&mut self) -> Result<(), ClientError> {
        self.notify("cib_diff_notify", true)
    }

    /// Like [`subscribe`](Self::subscribe), but the manager may leave out changes that only record
    /// operations. Those are most changes of a busy cluster.
    ///
    /// # Errors
    /// Same as [`notify`](Self::notify).
    pub fn subscribe_without_history(&mut self) -> Result<(), ClientError> {
        let request = calls::subscription("cib_diff_notify", true);
        self.send_subscription(request.with(calls::WITHOUT_HISTORY, "1"))
    }

    /// Like [`keep_copy`](Self::keep_copy), but [`document`](Self::document) has an empty status
    /// section.
    ///
    /// # Errors
    /// Same as [`notify`](Self::notify).
    pub fn keep_configuration(&mut self) -> Result<(), ClientError> {
        self.subscribe_without_history()?;
        self.copy = Some(Copy::without_status());
        Ok(())
    }

    /// Subscribes to changes and maintains a local copy of the document. Full queries made with
    /// [`send`](Self::send) are then answered from that copy when it is current.
    ///
    /// # Errors
    /// Same as [`notify`](Self::notify).
    pub fn keep_copy(&mut self) -> Result<(), ClientError> {
        self.subscribe()?;
        self.copy = Some(Copy::default());
        Ok(())
    }

    /// The document, including all changes read so far. Later changes arrive as events.
    ///
    /// # Errors
    /// The document had to be fetched, and the manager did not answer.
    pub fn document(&mut self) -> Result<Arc<Element>, Failure> {
        if let Some(document) = self.copy.as_ref().and_then(Copy::document) {
            return Ok(Arc::clone(document));
        }
        let document = Arc::new(self.fetch()?);
        let Some(copy) = &mut self.copy else { return Ok(document) };
        Ok(Arc::clone(copy.set(document)))
    }

    /// Fetches the whole document over a new connection. The manager sizes the new buffer for the
    /// current document, which may have outgrown the buffer of this connection.
    fn fetch(&mut self) -> Result<Element, Failure> {
        let mut own;
        let live = match &self.link {
            Link::Local(client) => {
                own = Live::connect(client.service(), &client::program_name())
                    .map_err(|error| error.rc())?;
                &mut own
            }
            Link::Remote(_) => self,
        };
        let document = live.call(Op::Query, &Request::default(), CALL_TIMEOUT)?;
        document.ok_or_else(|| Failure::from(ResultCode::EPROTO))
    }

    /// Applies an event to the copy. Returns `None` if the event was consumed internally.
    fn apply_to_copy(&mut self, event: Event) -> Result<Option<Event>, ClientError> {
        let Some(copy) = &mut self.copy else { return Ok(Some(event)) };
        match event {
            Event::Diff { rc, ref patch, .. } if rc.is_ok() => copy.follow(patch.as_ref()),
            Event::Reply { call, rc, output } => return self.on_reply(call, rc, output),
            _ => {}
        }
        Ok(Some(event))
    }

    fn on_reply(
        &mut self,
        call: u32,
        rc: ResultCode,
        output: Option<Element>,
    ) -> Result<Option<Event>, ClientError> {
        let reply = |call, rc, output| Ok(Some(Event::Reply { call, rc, output }));
        let Some(copy) = &mut self.copy else { return reply(call, rc, output) };
        match self.whole.remove(&call) {
            None => reply(call, rc, output),
            Some(FullQuery::Root) => {
                if let Some(document) = output.as_ref().and_then(|root| copy.at(root)) {
                    return reply(call, rc, Some(Element::clone(&document)));
                }
                // The copy is out of date.
                let number = self.send_uncached(Op::Query, &Request::default())?;
                self.whole.insert(number, FullQuery::Document(call));
                Ok(None)
            }
            Some(FullQuery::Document(first)) if rc == ResultCode::EMSGSIZE => match self.fetch() {
                Ok(document) => {
                    if let Some(copy) = &mut self.copy {
                        copy.set(Arc::new(document.clone()));
                    }
                    reply(first, ResultCode::OK, Some(document))
                }
                Err(failure) => reply(first, failure.rc, failure.output),
            },
            Some(FullQuery::Document(first)) => {
                if let Some(document) = output.as_ref().filter(|_| rc.is_ok()) {
                    copy.set(Arc::new(document.clone()));
                }
                reply(first, rc, output)
            }
        }
    }

    /// The next pending event.
    ///
    /// # Errors
    /// The manager disconnected.
    pub fn try_event(&mut self) -> Result<Option<Event>, ClientError> {
        loop {
            let event = match &mut self.link {
                Link::Local(client) => client.try_event()?,
                Link::Remote(remote) => remote.try_next()?,
            };
            let Some(event) = event else { return Ok(None) };
            if let Some(event) = self.apply_to_copy(read_event(event))? {
                return Ok(Some(event));
            }
        }
    }

    /// Waits for an event.
    ///
    /// # Errors
    /// The manager disconnected.
    pub fn event(&mut self, timeout: Duration) -> Result<Option<Event>, ClientError> {
        let deadline = Instant::now() + timeout;
        loop {
            let event = match &mut self.link {
                Link::Local(client) => {
                    client.event(deadline.saturating_duration_since(Instant::now()))?
                }
                Link::Remote(remote) => remote.receive(deadline)?,
            };
            let Some(event) = event else { return Ok(None) };
            if let Some(event) = self.apply_to_copy(read_event(event))? {
                return Ok(Some(event));
            }
        }
    }
}

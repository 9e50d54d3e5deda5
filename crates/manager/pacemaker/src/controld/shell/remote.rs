//! I/O for links to remote nodes and for the proxy sessions of tools on them.

use pacemaker_client::remote::executor::{Event, Failure, PORT, RemoteExecutor};
use pacemaker_client::remote::proxy::{ToCluster, ToRemote};

use super::super::executor::connection;
use super::super::output::{ConnectAttempt, RemoteAction};
use super::super::proxy::{self, Sessions};
use super::incoming::batch;
use super::*;

/// Event loop tokens of links and sessions start above this value.
const FIRST_TOKEN: u64 = 100;

/// A link to a remote node.
struct Link {
    node: String,
    /// The core's id for this link.
    number: u64,
    executor: RemoteExecutor,
    /// Maps the id of each pending command to the core's tag.
    commands: BTreeMap<u32, u64>,
    sessions: Sessions,
}

/// A connection in the event loop.
enum Channel {
    Link(Box<Link>),
    /// A tool's connection to a local daemon. `link` is the token of the link that carries it.
    Session {
        link: u64,
        session: String,
        client: Box<Client>,
    },
}

/// All links and sessions.
#[derive(Default)]
pub(super) struct RemoteChannels {
    by_token: BTreeMap<u64, Channel>,
    last: u64,
}

impl RemoteChannels {
    fn next_token(&mut self) -> u64 {
        self.last = self.last.max(FIRST_TOKEN) + 1;
        self.last
    }

    fn links(&mut self) -> impl Iterator<Item = (u64, &mut Link)> {
        self.by_token.iter_mut().filter_map(|(token, channel)| match channel {
            Channel::Link(link) => Some((*token, link.as_mut())),
            Channel::Session { .. } => None,
        })
    }

    fn link(&mut self, token: u64) -> Option<&mut Link> {
        match self.by_token.get_mut(&token)? {
            Channel::Link(link) => Some(link),
            Channel::Session { .. } => None,
        }
    }

    fn link_to(&mut self, node: &str) -> Option<(u64, &mut Link)> {
        self.links().find(|(_, link)| link.node.eq_ignore_ascii_case(node))
    }

    fn session(&self, link: u64, name: &str) -> Option<u64> {
        self.by_token.iter().find_map(|(token, channel)| match channel {
            Channel::Session { link: owner, session, .. } if *owner == link && session == name => {
                Some(*token)
            }
            _ => None,
        })
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        let links = self.by_token.values().filter_map(|channel| match channel {
            Channel::Link(link) => link.executor.next_deadline(),
            Channel::Session { .. } => None,
        });
        links.min()
    }
}

impl Shell {
    pub(super) fn perform_remote(&mut self, node: String, action: RemoteAction) {
        match action {
            RemoteAction::Open(ConnectAttempt { link, host, port, timeout }) => {
                self.close_link(&node);
                let port = port.or_else(port_of_environment).unwrap_or(PORT);
                let deadline = qb::mainloop::now() + timeout;
                let get = |name: &str| std::env::var(name).ok();
                match RemoteExecutor::begin(&host, port, deadline, get) {
                    Ok(executor) => {
                        let token = self.remotes.next_token();
                        self.watch(executor.fd(), Token(token));
                        let (commands, sessions) = (BTreeMap::new(), Sessions::default());
                        let new = Link { node, number: link, executor, commands, sessions };
                        self.remotes.by_token.insert(token, Channel::Link(Box::new(new)));
                    }
                    Err(failure) => {
                        let failure = Err(classify(&failure));
                        self.input(Input::RemoteOpened { node: &node, link, result: failure });
                    }
                }
            }
            RemoteAction::Close => self.close_link(&node),
            RemoteAction::Command(tag, command) => {
                let Some((_, link)) = self.remotes.link_to(&node) else { return };
                let number = link.executor.send(command);
                if tag != 0 {
                    link.commands.insert(number, tag);
                }
            }
            RemoteAction::Proxy(message) => {
                if let Some((_, link)) = self.remotes.link_to(&node) {
                    link.executor.forward(&message);
                }
            }
        }
    }

    fn close_link(&mut self, node: &str) {
        let Some((token, _)) = self.remotes.link_to(node) else { return };
        self.close_channel(token);
        let uses_link =
            |channel: &Channel| matches!(channel, Channel::Session { link, .. } if *link == token);
        let of_link = self.remotes.by_token.iter().filter(|(_, channel)| uses_link(channel));
        for session in of_link.map(|(token, _)| *token).collect::<Vec<_>>() {
            self.close_channel(session);
        }
    }

    fn close_channel(&mut self, token: u64) {
        match self.remotes.by_token.remove(&token) {
            Some(Channel::Link(link)) => self.unwatch(link.executor.fd()),
            Some(Channel::Session { client, .. }) => self.unwatch(client.fd()),
            None => {}
        }
    }

    pub(super) fn on_link_timeouts(&mut self) {
        let now = qb::mainloop::now();
        let late = |link: &Link| link.executor.next_deadline().is_some_and(|at| at <= now);
        let due = self.remotes.links().filter(|(_, link)| late(link)).map(|(token, _)| token);
        for token in due.collect::<Vec<_>>() {
            self.on_channel(token);
        }
    }

    pub(super) fn on_channel(&mut self, token: u64) {
        for () in batch() {
            let has_more = match self.remotes.by_token.get_mut(&token) {
                None => false,
                Some(Channel::Link(_)) => self.on_link(token),
                Some(Channel::Session { .. }) => self.on_session(token),
            };
            if !has_more {
                return;
            }
            self.drain();
        }
    }

    /// Handles one event from a link; returns false if there is none.
    fn on_link(&mut self, token: u64) -> bool {
        let Some(link) = self.remotes.link(token) else { return false };
        let (node, number) = (link.node.clone(), link.number);
        let was_registered = link.executor.is_registered();
        match link.executor.next(qb::mainloop::now()) {
            Ok(None) => return false,
            Ok(Some(Event::Registered(it))) => {
                let reads_job_records = link.executor.reads_job_records();
                let report = connection::Report {
                    uptime: it.uptime,
                    start_state: it.start_state,
                    reads_job_records,
                };
                self.input(Input::RemoteOpened { node: &node, link: number, result: Ok(report) });
            }
            Ok(Some(Event::Reply { command, reply })) => {
                if let Some(tag) = link.commands.remove(&command) {
                    self.input(Input::RemoteReply {
                        node: &node,
                        link: number,
                        tag,
                        reply: &reply,
                    });
                }
            }
            Ok(Some(Event::Notify(event))) => {
                self.input(Input::RemoteEvent { node: &node, link: number, event: &event });
            }
            Ok(Some(Event::Proxy(message))) => self.on_proxy(token, &node, message),
            Err(failure) => {
                self.close_link(&node);
                if was_registered {
                    base::info!("Remote node {node}: {failure}");
                    self.input(Input::RemoteLost { node: &node, link: number });
                } else {
                    let failure = Err(classify(&failure));
                    self.input(Input::RemoteOpened { node: &node, link: number, result: failure });
                }
            }
        }
        true
    }

    // --- tools on remote nodes ----------------------------------------------------------------

    fn on_proxy(&mut self, token: u64, node: &str, message: ToCluster) {
        if matches!(message, ToCluster::New { .. }) {
            self.input(Input::RemoteSession(node));
        }
        let Some(link) = self.remotes.link(token) else { return };
        for output in link.sessions.handle_message(node, message) {
            match output {
                proxy::Output::Connect { session, service } => match Client::connect(&service) {
                    Ok(client) => {
                        let channel = self.remotes.next_token();
                        self.watch(client.fd(), Token(channel));
                        let new =
                            Channel::Session { link: token, session, client: Box::new(client) };
                        self.remotes.by_token.insert(channel, new);
                    }
                    Err(error) => {
                        base::warning!(
                            "Cannot connect a tool on remote node {node} to the local IPC service \
                             {service}: {error}; disconnecting the tool"
                        );
                        self.end_session(token, &session);
                    }
                },
                proxy::Output::Disconnect(session) => {
                    if let Some(channel) = self.remotes.session(token, &session) {
                        self.close_channel(channel);
                    }
                }
                proxy::Output::Forward { session, message, flags } => {
                    let channel = self.remotes.session(token, &session);
                    let sent =
                        match channel.and_then(|channel| self.remotes.by_token.get_mut(&channel)) {
                            Some(Channel::Session { client, .. }) => client.send(&message, flags),
                            _ => Err(ClientError::Protocol("no connection".into())),
                        };
                    if let Err(error) = sent
                        && let Some(link) = self.remotes.link(token)
                        && let Some(nack) = link.sessions.failed(&session, error.rc().wire())
                    {
                        link.executor.forward(&nack);
                    }
                }
                proxy::Output::ToController { session, message } => {
                    self.input(Input::ClientMessage {
                        client: &session,
                        user: node,
                        message: &message,
                    });
                }
                proxy::Output::Send(message) => self.send_to_remote(token, Some(message)),
                proxy::Output::Shutdown => self.input(Input::RemoteShutdownRequest(node)),
            }
        }
    }

    fn send_to_remote(&mut self, token: u64, message: Option<ToRemote>) {
        if let (Some(link), Some(message)) = (self.remotes.link(token), message) {
            link.executor.forward(&message);
        }
    }

    fn end_session(&mut self, token: u64, session: &str) {
        let ended = self.remotes.link(token).and_then(|link| link.sessions.end(session));
        self.send_to_remote(token, ended);
    }

    /// Relays one message from a daemon to a tool; returns false if there is none.
    fn on_session(&mut self, token: u64) -> bool {
        let Some(Channel::Session { link, session, client }) =
            self.remotes.by_token.get_mut(&token)
        else {
            return false;
        };
        let (link, session) = (*link, session.clone());
        match client.try_message() {
            Ok(None) => return false,
            Ok(Some((flags, message))) => {
                let known = self.remotes.link(link);
                let message = known.and_then(|link| link.sessions.relay(&session, flags, message));
                self.send_to_remote(link, message);
            }
            Err(error) if error.is_disconnect() => {
                self.close_channel(token);
                self.end_session(link, &session);
            }
            Err(error) => base::warning!(
                "Ignoring an invalid message from a local daemon to a tool on a remote node: \
                 {error}. If this repeats, report it as a bug"
            ),
        }
        true
    }

    /// Sends a message to a tool on a remote node, if the session exists.
    pub(super) fn send_to_session(&mut self, session: &str, message: &Element) {
        let link = self.remotes.links().find(|(_, link)| link.sessions.has_own(session));
        if let Some((_, link)) = link
            && let Some(message) = link.sessions.relay(session, 0, message.clone())
        {
            link.executor.forward(&message);
        }
    }

    /// The tools on remote nodes that talk to this controller.
    pub(super) fn own_sessions(&mut self) -> Vec<String> {
        self.remotes.links().flat_map(|(_, link)| link.sessions.own()).map(str::to_owned).collect()
    }
}

fn port_of_environment() -> Option<u16> {
    std::env::var("PCMK_remote_port").ok()?.trim().parse().ok()
}

/// Classifies a failure so that the core can decide whether to retry.
fn classify(failure: &Failure) -> connection::Failure {
    let reason = match failure {
        Failure::Connect(error) if error.kind() == io::ErrorKind::TimedOut => {
            Some("Connection timed out".to_owned())
        }
        Failure::Connect(error) => error.raw_os_error().map(agents::exit_status::error_text),
        _ => None,
    };
    let reason = reason.unwrap_or_else(|| failure.to_string());
    match failure {
        Failure::Key(_) | Failure::Tls { .. } => connection::Failure::Refused(reason),
        Failure::Lookup(_) => connection::Failure::UnknownHost(reason),
        Failure::Connect(_) | Failure::Refused(_) | Failure::Lost(_) => {
            connection::Failure::Unreachable(reason)
        }
    }
}

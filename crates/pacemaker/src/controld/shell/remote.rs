//! The links to remote nodes, and what tools there want of this node's daemons.

use pacemaker_client::remote::executor::{Event, Failure, PORT, RemoteExecutor};
use pacemaker_client::remote::proxy::{ToCluster, ToRemote};

use super::super::executor::connection;
use super::super::output::{Attempt, Order};
use super::super::proxy::{self, Sessions};
use super::hearing::turn;
use super::*;

/// Descriptors of links and sessions have numbers from here on.
const FIRST: u64 = 100;

/// A link to a remote node.
struct Link {
    node: String,
    /// The number by which the core knows it.
    number: u64,
    executor: RemoteExecutor,
    /// Commands whose answer the core waits for: ours and the core's number.
    commands: BTreeMap<u32, u64>,
    sessions: Sessions,
}

/// What a descriptor is.
enum Line {
    Link(Box<Link>),
    /// A tool's connection to a daemon: the link that it came over, and its name there.
    Session {
        link: u64,
        session: String,
        client: Box<Client>,
    },
}

/// All of them, by their token.
#[derive(Default)]
pub(super) struct Lines {
    lines: BTreeMap<u64, Line>,
    last: u64,
}

impl Lines {
    fn next_token(&mut self) -> u64 {
        self.last = self.last.max(FIRST) + 1;
        self.last
    }

    fn links(&mut self) -> impl Iterator<Item = (u64, &mut Link)> {
        self.lines.iter_mut().filter_map(|(token, line)| match line {
            Line::Link(link) => Some((*token, link.as_mut())),
            Line::Session { .. } => None,
        })
    }

    fn link(&mut self, token: u64) -> Option<&mut Link> {
        match self.lines.get_mut(&token)? {
            Line::Link(link) => Some(link),
            Line::Session { .. } => None,
        }
    }

    fn link_to(&mut self, node: &str) -> Option<(u64, &mut Link)> {
        self.links().find(|(_, link)| link.node.eq_ignore_ascii_case(node))
    }

    fn session(&self, link: u64, name: &str) -> Option<u64> {
        self.lines.iter().find_map(|(token, line)| match line {
            Line::Session { link: its, session, .. } if *its == link && session == name => {
                Some(*token)
            }
            _ => None,
        })
    }

    /// When a link wants to be looked at although nothing happened.
    pub(super) fn next_deadline(&self) -> Option<Time> {
        let links = self.lines.values().filter_map(|line| match line {
            Line::Link(link) => link.executor.next_deadline(),
            Line::Session { .. } => None,
        });
        links.min()
    }
}

impl Shell {
    pub(super) fn order(&mut self, node: String, order: Order) {
        match order {
            Order::Open(Attempt { link, host, port, patience }) => {
                self.close_link(&node);
                let port = port.or_else(port_of_environment).unwrap_or(PORT);
                let deadline = qb::mainloop::now() + patience;
                let get = |name: &str| std::env::var(name).ok();
                match RemoteExecutor::begin(&host, port, deadline, get) {
                    Ok(executor) => {
                        let token = self.lines.next_token();
                        self.watch(executor.fd(), Token(token));
                        let (commands, sessions) = (BTreeMap::new(), Sessions::default());
                        let new = Link { node, number: link, executor, commands, sessions };
                        self.lines.lines.insert(token, Line::Link(Box::new(new)));
                    }
                    Err(failure) => {
                        let failure = Err(meaning(&failure));
                        self.input(Input::RemoteOpened { node: &node, link, result: failure });
                    }
                }
            }
            Order::Close => self.close_link(&node),
            Order::Command(tag, command) => {
                let Some((_, link)) = self.lines.link_to(&node) else { return };
                let number = link.executor.send(command);
                if tag != 0 {
                    link.commands.insert(number, tag);
                }
            }
            Order::Tell(message) => {
                if let Some((_, link)) = self.lines.link_to(&node) {
                    link.executor.forward(&message);
                }
            }
        }
    }

    fn close_link(&mut self, node: &str) {
        let Some((token, _)) = self.lines.link_to(node) else { return };
        self.drop_line(token);
        let over = |line: &Line| matches!(line, Line::Session { link, .. } if *link == token);
        let of_link = self.lines.lines.iter().filter(|(_, line)| over(line));
        for session in of_link.map(|(token, _)| *token).collect::<Vec<_>>() {
            self.drop_line(session);
        }
    }

    fn drop_line(&mut self, token: u64) {
        match self.lines.lines.remove(&token) {
            Some(Line::Link(link)) => self.unwatch(link.executor.fd()),
            Some(Line::Session { client, .. }) => self.unwatch(client.fd()),
            None => {}
        }
    }

    /// Links whose time is up.
    pub(super) fn links_timed_out(&mut self) {
        let now = qb::mainloop::now();
        let late = |link: &Link| link.executor.next_deadline().is_some_and(|at| at <= now);
        let due = self.lines.links().filter(|(_, link)| late(link)).map(|(token, _)| token);
        for token in due.collect::<Vec<_>>() {
            self.on_line(token);
        }
    }

    pub(super) fn on_line(&mut self, token: u64) {
        for () in turn() {
            let go_on = match self.lines.lines.get_mut(&token) {
                None => false,
                Some(Line::Link(_)) => self.on_link(token),
                Some(Line::Session { .. }) => self.on_session(token),
            };
            if !go_on {
                return;
            }
            self.drain();
        }
    }

    /// The next thing that a link has to say; false if there is nothing more.
    fn on_link(&mut self, token: u64) -> bool {
        let Some(link) = self.lines.link(token) else { return false };
        let (node, number) = (link.node.clone(), link.number);
        let was_registered = link.executor.is_registered();
        match link.executor.next(qb::mainloop::now()) {
            Ok(None) => return false,
            Ok(Some(Event::Registered(report))) => {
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
            Ok(Some(Event::Proxy(said))) => self.on_proxy(token, &node, said),
            Err(failure) => {
                self.close_link(&node);
                if was_registered {
                    base::info!("Remote node {node}: {failure}");
                    self.input(Input::RemoteLost { node: &node, link: number });
                } else {
                    let failure = Err(meaning(&failure));
                    self.input(Input::RemoteOpened { node: &node, link: number, result: failure });
                }
            }
        }
        true
    }

    // --- tools on remote nodes ----------------------------------------------------------------

    fn on_proxy(&mut self, token: u64, node: &str, said: ToCluster) {
        if matches!(said, ToCluster::New { .. }) {
            self.input(Input::RemoteSession(node));
        }
        let Some(link) = self.lines.link(token) else { return };
        for output in link.sessions.handle_message(node, said) {
            match output {
                proxy::Output::Connect { session, service } => match Client::connect(&service) {
                    Ok(client) => {
                        let line = self.lines.next_token();
                        self.watch(client.fd(), Token(line));
                        let new = Line::Session { link: token, session, client: Box::new(client) };
                        self.lines.lines.insert(line, new);
                    }
                    Err(error) => {
                        base::warning!("Cannot connect a tool on {node} to {service}: {error}");
                        self.end_session(token, &session);
                    }
                },
                proxy::Output::Disconnect(session) => {
                    if let Some(line) = self.lines.session(token, &session) {
                        self.drop_line(line);
                    }
                }
                proxy::Output::Forward { session, message, flags } => {
                    let line = self.lines.session(token, &session);
                    let sent = match line.and_then(|line| self.lines.lines.get_mut(&line)) {
                        Some(Line::Session { client, .. }) => client.send(&message, flags),
                        _ => Err(ClientError::Protocol("no connection".into())),
                    };
                    if let Err(error) = sent
                        && let Some(link) = self.lines.link(token)
                        && let Some(nack) = link.sessions.failed(&session, error.rc().wire())
                    {
                        link.executor.forward(&nack);
                    }
                }
                proxy::Output::Own { session, message } => {
                    self.input(Input::ClientMessage {
                        client: &session,
                        user: node,
                        message: &message,
                    });
                }
                proxy::Output::Tell(message) => self.tell_remote(token, Some(message)),
                proxy::Output::Shutdown => self.input(Input::RemoteShutdownRequest(node)),
            }
        }
    }

    fn tell_remote(&mut self, token: u64, message: Option<ToRemote>) {
        if let (Some(link), Some(message)) = (self.lines.link(token), message) {
            link.executor.forward(&message);
        }
    }

    fn end_session(&mut self, token: u64, session: &str) {
        let ended = self.lines.link(token).and_then(|link| link.sessions.end(session));
        self.tell_remote(token, ended);
    }

    /// The next thing that a daemon has to say to a tool; false if there is nothing more.
    fn on_session(&mut self, token: u64) -> bool {
        let Some(Line::Session { link, session, client }) = self.lines.lines.get_mut(&token) else {
            return false;
        };
        let (link, session) = (*link, session.clone());
        match client.try_message() {
            Ok(None) => return false,
            Ok(Some((flags, message))) => {
                let known = self.lines.link(link);
                let said = known.and_then(|link| link.sessions.relay(&session, flags, message));
                self.tell_remote(link, said);
            }
            Err(error) if error.is_disconnect() => {
                self.drop_line(token);
                self.end_session(link, &session);
            }
            Err(error) => base::warning!("Odd message for a tool on a remote node: {error}"),
        }
        true
    }

    /// Tells a tool on a remote node, if that is whom the name stands for.
    pub(super) fn tell_session(&mut self, session: &str, message: &Element) {
        let link = self.lines.links().find(|(_, link)| link.sessions.has_own(session));
        if let Some((_, link)) = link
            && let Some(said) = link.sessions.relay(session, 0, message.clone())
        {
            link.executor.forward(&said);
        }
    }

    /// The tools on remote nodes that talk to this controller.
    pub(super) fn own_sessions(&mut self) -> Vec<String> {
        self.lines.links().flat_map(|(_, link)| link.sessions.own()).map(str::to_owned).collect()
    }
}

fn port_of_environment() -> Option<u16> {
    std::env::var("PCMK_remote_port").ok()?.trim().parse().ok()
}

/// What a failure means for the next attempt.
fn meaning(failure: &Failure) -> connection::Failure {
    let why = match failure {
        Failure::Connect(error) if error.kind() == io::ErrorKind::TimedOut => {
            Some("Connection timed out".to_owned())
        }
        Failure::Connect(error) => error.raw_os_error().map(agents::judge::error_text),
        _ => None,
    };
    let why = why.unwrap_or_else(|| failure.to_string());
    match failure {
        Failure::Key(_) | Failure::Tls { .. } => connection::Failure::Refused(why),
        Failure::Lookup(_) => connection::Failure::UnknownHost(why),
        Failure::Connect(_) | Failure::Refused(_) | Failure::Lost(_) => {
            connection::Failure::Unreachable(why)
        }
    }
}

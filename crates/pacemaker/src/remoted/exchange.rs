//! The state machine of a remote node's IPC proxy and of its shutdown handshake with the cluster.
//! Each connection of a local tool is a session, routed through a *provider*: a controller that has
//! offered to proxy IPC.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use base::Time;
use base::log::Priority;
use pacemaker_client::remote::proxy::{ToCluster, ToRemote};
use qb::access::Door;
use xml::Element;

use super::schemas::{Fetch, File, Step};

/// How long the cluster may take to answer a shutdown request.
const ANSWER: Duration = Duration::from_secs(20);

/// A tool's connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Tool {
    pub door: Door,
    /// The client id within that service.
    pub client: u64,
}

#[derive(Debug)]
pub enum Input {
    /// A client connected to the executor.
    Came(u64),
    /// An executor client registered as a provider.
    Provides {
        client: u64,
        /// The session id for fetching schemas, if the cluster serves them.
        schemas: Option<String>,
    },
    /// An executor client disconnected.
    Went(u64),
    /// A provider sent a proxy message; `None` if it could not be parsed.
    Said(u64, Option<ToRemote>),
    ToolCame {
        tool: Tool,
        /// A unique id.
        session: String,
        pid: u32,
        user: String,
    },
    ToolAsked {
        tool: Tool,
        /// Echoed in the response.
        id: i32,
        flags: u32,
        message: Element,
    },
    ToolWent(Tool),
    /// The daemon received SIGTERM or SIGINT.
    Terminate,
}

#[derive(Debug, PartialEq)]
pub enum Output {
    Send {
        provider: u64,
        message: ToCluster,
    },
    Respond {
        tool: Tool,
        /// The id of the request.
        id: i32,
        /// The IPC flags of the request.
        flags: u32,
        message: Element,
    },
    Notify {
        tool: Tool,
        message: Element,
    },
    Cut(Tool),
    Schemas(Vec<File>),
    /// No executor client and no tool is connected any more.
    Deserted,
    /// Stop accepting controller connections.
    StopListening,
    Log(Priority, &'static str),
    Exit,
}

#[derive(Debug)]
struct Session {
    id: String,
    name: String,
    user: String,
    provider: u64,
    /// Id and flags of the last request. Only one is outstanding at a time.
    asked: (i32, u32),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Stay {
    #[default]
    ForGood,
    /// The cluster must answer by this deadline.
    Asked(Time),
    /// The cluster is stopping the resources and will then disconnect.
    UntilCut,
}

/// All connections of a remote node.
#[derive(Debug, Default)]
pub struct Exchange {
    clients: BTreeSet<u64>,
    /// The clients that are providers, newest last.
    providers: Vec<u64>,
    sessions: BTreeMap<Tool, Session>,
    tools: BTreeMap<String, Tool>,
    /// The schema download in progress, and its provider.
    fetch: Option<(u64, Fetch)>,
    stay: Stay,
    outputs: VecDeque<Output>,
}

impl Exchange {
    /// Whether tools can reach the cluster.
    pub fn is_connected(&self) -> bool {
        !self.providers.is_empty()
    }

    pub fn handle_input(&mut self, now: Time, input: Input) {
        match input {
            Input::Came(client) => {
                self.clients.insert(client);
            }
            Input::Provides { client, schemas } => {
                self.providers.retain(|known| *known != client);
                self.providers.push(client);
                if let Some(session) = schemas {
                    let (fetch, messages) = Fetch::begin(session);
                    self.fetch = Some((client, fetch));
                    for message in messages {
                        self.outputs.push_back(Output::Send { provider: client, message });
                    }
                }
            }
            Input::Went(client) => self.on_client_gone(client),
            Input::Said(client, message) => self.on_said(client, message),
            Input::ToolCame { tool, session, pid, user } => {
                let Some(provider) = self.providers.last().copied() else {
                    return self.outputs.push_back(Output::Cut(tool));
                };
                let service = tool.door.service();
                let short: String = session.chars().take(8).collect();
                let name = format!("proxy-{service}-{pid}-{short}");
                let message =
                    ToCluster::New { session: session.clone(), service: service.to_owned() };
                self.outputs.push_back(Output::Send { provider, message });
                self.tools.insert(session.clone(), tool);
                let new = Session { id: session, name, user, provider, asked: (0, 0) };
                self.sessions.insert(tool, new);
            }
            Input::ToolAsked { tool, id, flags, message } => {
                let Some(session) = self.sessions.get_mut(&tool) else { return };
                session.asked = (id, flags);
                let message = ToCluster::Request {
                    session: session.id.clone(),
                    client: session.name.clone(),
                    user: session.user.clone(),
                    id,
                    flags,
                    message,
                };
                let provider = session.provider;
                self.outputs.push_back(Output::Send { provider, message });
            }
            Input::ToolWent(tool) => {
                if let Some(session) = self.forget(tool) {
                    let message = ToCluster::Destroy { session: session.id };
                    let provider = session.provider;
                    self.outputs.push_back(Output::Send { provider, message });
                }
                self.look_around();
            }
            Input::Terminate => self.on_terminate(now),
        }
    }

    pub fn handle_timeout(&mut self, now: Time) {
        if matches!(self.stay, Stay::Asked(limit) if limit <= now) {
            self.log(
                Priority::Warning,
                "The cluster does not say whether it stops this host's resources",
            );
            self.outputs.push_back(Output::Exit);
        }
    }

    pub fn next_deadline(&self) -> Option<Time> {
        match self.stay {
            Stay::Asked(limit) => Some(limit),
            Stay::ForGood | Stay::UntilCut => None,
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn log(&mut self, priority: Priority, text: &'static str) {
        self.outputs.push_back(Output::Log(priority, text));
    }

    fn forget(&mut self, tool: Tool) -> Option<Session> {
        let session = self.sessions.remove(&tool)?;
        self.tools.remove(&session.id);
        Some(session)
    }

    fn on_client_gone(&mut self, client: u64) {
        let was_here = self.clients.remove(&client);
        self.fetch.take_if(|(provider, _)| *provider == client);
        let provided = self.providers.contains(&client);
        self.providers.retain(|known| *known != client);
        // This controller held the sessions' daemon connections, so no other can take them over.
        let theirs: Vec<Tool> = self
            .sessions
            .iter()
            .filter(|(_, session)| session.provider == client)
            .map(|(tool, _)| *tool)
            .collect();
        for tool in theirs {
            self.forget(tool);
            self.outputs.push_back(Output::Cut(tool));
        }
        if was_here {
            self.look_around();
        }
        if provided && self.providers.is_empty() && self.stay != Stay::ForGood {
            self.log(Priority::Notice, "The cluster has disconnected");
            self.outputs.push_back(Output::Exit);
        }
    }

    fn look_around(&mut self) {
        if self.clients.is_empty() && self.sessions.is_empty() {
            self.outputs.push_back(Output::Deserted);
        }
    }

    fn on_said(&mut self, client: u64, message: Option<ToRemote>) {
        let (session, answered, message) = match message {
            Some(ToRemote::Response { session, id, message }) => (session, Some(id), message),
            Some(ToRemote::Event { session, message }) => (session, None, message),
            Some(ToRemote::Destroy { session }) => {
                self.fetch.take_if(|(_, fetch)| fetch.is(&session));
                if let Some(tool) = self.tools.get(&session).copied() {
                    self.forget(tool);
                    self.outputs.push_back(Output::Cut(tool));
                    self.look_around();
                }
                return;
            }
            Some(ToRemote::ShutdownAck) => return self.on_answer(true),
            Some(ToRemote::ShutdownNack) => return self.on_answer(false),
            None => {
                return self
                    .log(Priority::Warning, "Ignoring an unreadable message of the cluster");
            }
        };
        if let Some((provider, mut fetch)) = self.fetch.take_if(|(_, fetch)| fetch.is(&session)) {
            let message = match fetch.heard(&message) {
                Step::Ask(request) => {
                    self.fetch = Some((provider, fetch));
                    request
                }
                Step::End(files) => {
                    if !files.is_empty() {
                        self.outputs.push_back(Output::Schemas(files));
                    }
                    fetch.goodbye()
                }
            };
            return self.outputs.push_back(Output::Send { provider, message });
        }
        let Some(tool) = self.tools.get(&session).copied() else {
            let message = ToCluster::Destroy { session };
            return self.outputs.push_back(Output::Send { provider: client, message });
        };
        let asked = self.sessions.get(&tool).map_or((0, 0), |session| session.asked);
        self.outputs.push_back(match answered {
            Some(id) => {
                let flags = if asked.0 == id { asked.1 } else { 0 };
                Output::Respond { tool, id, flags, message }
            }
            None => Output::Notify { tool, message },
        });
    }

    fn on_terminate(&mut self, now: Time) {
        match (self.stay, self.providers.last().copied()) {
            (Stay::ForGood, None) => self.outputs.push_back(Output::Exit),
            (Stay::ForGood, Some(provider)) => {
                self.log(
                    Priority::Notice,
                    "Asking the cluster to stop this host's resources first",
                );
                self.stay = Stay::Asked(now + ANSWER);
                let message = ToCluster::ShutdownRequest;
                self.outputs.push_back(Output::Send { provider, message });
                self.outputs.push_back(Output::StopListening);
            }
            _ => self.log(
                Priority::Notice,
                "Still waiting for the cluster to stop this host's resources",
            ),
        }
    }

    fn on_answer(&mut self, will_stop: bool) {
        match self.stay {
            Stay::Asked(_) if will_stop => {
                self.log(
                    Priority::Notice,
                    "The cluster stops this host's resources, then disconnects",
                );
                self.stay = Stay::UntilCut;
            }
            Stay::Asked(_) => {
                self.log(Priority::Notice, "The cluster leaves this host's resources as they are");
                self.outputs.push_back(Output::Exit);
            }
            _ => self.log(Priority::Debug, "Nobody asked the cluster about a shutdown"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOOL: Tool = Tool { door: Door::CibRw, client: 7 };

    fn at(ms: u64) -> Time {
        Time::from_millis(ms)
    }

    /// Handles an input and returns the outputs, except for log lines.
    fn take(exchange: &mut Exchange, ms: u64, input: Input) -> Vec<Output> {
        exchange.handle_input(at(ms), input);
        std::iter::from_fn(|| exchange.poll_output())
            .filter(|output| !matches!(output, Output::Log(..)))
            .collect()
    }

    fn came(tool: Tool, session: &str) -> Input {
        Input::ToolCame { tool, session: session.into(), pid: 12, user: "root".into() }
    }

    fn query() -> Element {
        Element::new("cib_command").with("cib_op", "cib_query")
    }

    /// A proxy whose provider is client 1.
    fn connected() -> Exchange {
        let mut exchange = Exchange::default();
        assert!(!exchange.is_connected());
        assert_eq!(take(&mut exchange, 0, Input::Came(1)), []);
        assert!(!exchange.is_connected());
        assert_eq!(take(&mut exchange, 0, Input::Provides { client: 1, schemas: None }), []);
        assert!(exchange.is_connected());
        exchange
    }

    #[test]
    fn a_tool_speaks_with_the_cluster() {
        let mut exchange = connected();
        let session = || "0123456789".to_owned();
        let message = ToCluster::New { session: session(), service: "cib_rw".into() };
        let out = take(&mut exchange, 0, came(TOOL, &session()));
        assert_eq!(out, [Output::Send { provider: 1, message }]);
        let asked = Input::ToolAsked { tool: TOOL, id: 3, flags: 0x200, message: query() };
        let out = take(&mut exchange, 0, asked);
        let message = ToCluster::Request {
            session: session(),
            client: "proxy-cib_rw-12-01234567".into(),
            user: "root".into(),
            id: 3,
            flags: 0x200,
            message: query(),
        };
        assert_eq!(out, [Output::Send { provider: 1, message }]);
        let said = ToRemote::Response { session: session(), id: 3, message: query() };
        let out = take(&mut exchange, 0, Input::Said(1, Some(said)));
        assert_eq!(out, [Output::Respond { tool: TOOL, id: 3, flags: 0x200, message: query() }]);
        let said = ToRemote::Event { session: session(), message: query() };
        let out = take(&mut exchange, 0, Input::Said(1, Some(said)));
        assert_eq!(out, [Output::Notify { tool: TOOL, message: query() }]);
        let out = take(&mut exchange, 0, Input::ToolWent(TOOL));
        let message = ToCluster::Destroy { session: session() };
        assert_eq!(out, [Output::Send { provider: 1, message: message.clone() }]);
        // A late event for a closed session is answered with `Destroy`.
        let said = ToRemote::Event { session: session(), message: query() };
        let out = take(&mut exchange, 0, Input::Said(1, Some(said)));
        assert_eq!(out, [Output::Send { provider: 1, message }]);
    }

    #[test]
    fn schemas_are_fetched_from_a_cluster_that_has_them() {
        let mut exchange = Exchange::default();
        take(&mut exchange, 0, Input::Came(1));
        let provides = Input::Provides { client: 1, schemas: Some("s".into()) };
        assert_eq!(take(&mut exchange, 0, provides).len(), 2);
        let mut said = |text: &str| {
            let message = xml::parse(text).unwrap();
            let said = ToRemote::Response { session: "s".into(), id: 1, message };
            take(&mut exchange, 0, Input::Said(1, Some(said)))
        };
        let asked = said("<r cib_op='register' cib_clientid='c'/>");
        assert!(matches!(asked[..], [Output::Send { provider: 1, .. }]), "{asked:?}");
        let out = said("<r cib_op='cib_schemas'><file path='a.rng'>text</file></r>");
        let file = File { name: "a.rng".into(), text: "text".into() };
        let goodbye = ToCluster::Destroy { session: "s".into() };
        let goodbye = || Output::Send { provider: 1, message: goodbye.clone() };
        assert_eq!(out, [Output::Schemas(vec![file]), goodbye()]);
        // The download has finished, so the session is closed.
        assert_eq!(said("<r/>"), [goodbye()]);
    }

    #[test]
    fn tools_go_with_the_controller_they_came_through() {
        let mut exchange = connected();
        take(&mut exchange, 0, came(TOOL, "a"));
        take(&mut exchange, 0, Input::Came(2));
        take(&mut exchange, 0, Input::Provides { client: 2, schemas: None });
        let later = Tool { door: Door::Controller, client: 7 };
        let out = take(&mut exchange, 0, came(later, "b"));
        assert!(matches!(out[..], [Output::Send { provider: 2, .. }]), "{out:?}");
        assert_eq!(take(&mut exchange, 0, Input::Went(1)), [Output::Cut(TOOL)]);
        let said = ToRemote::Destroy { session: "b".into() };
        assert_eq!(take(&mut exchange, 0, Input::Said(2, Some(said))), [Output::Cut(later)]);
        assert_eq!(take(&mut exchange, 0, Input::Went(2)), [Output::Deserted]);
        assert_eq!(take(&mut exchange, 0, came(TOOL, "c")), [Output::Cut(TOOL)]);
    }

    #[test]
    fn the_cluster_is_asked_before_this_host_leaves_it() {
        let ask = |exchange: &mut Exchange| {
            let message = ToCluster::ShutdownRequest;
            assert_eq!(
                take(exchange, 0, Input::Terminate),
                [Output::Send { provider: 1, message }, Output::StopListening]
            );
            // A second signal has no effect.
            assert_eq!(take(exchange, 1, Input::Terminate), []);
        };
        let mut stopped = connected();
        ask(&mut stopped);
        assert_eq!(take(&mut stopped, 5, Input::Said(1, Some(ToRemote::ShutdownAck))), []);
        assert_eq!(stopped.next_deadline(), None);
        let out = take(&mut stopped, 900_000, Input::Went(1));
        assert_eq!(out, [Output::Deserted, Output::Exit]);

        let mut refused = connected();
        ask(&mut refused);
        let out = take(&mut refused, 5, Input::Said(1, Some(ToRemote::ShutdownNack)));
        assert_eq!(out, [Output::Exit]);

        let mut silent = connected();
        ask(&mut silent);
        assert_eq!(silent.next_deadline(), Some(at(20_000)));
        silent.handle_timeout(at(19_999));
        assert_eq!(silent.poll_output(), None);
        silent.handle_timeout(at(20_000));
        assert!(matches!(silent.poll_output(), Some(Output::Log(Priority::Warning, _))));
        assert_eq!(silent.poll_output(), Some(Output::Exit));

        assert_eq!(take(&mut Exchange::default(), 0, Input::Terminate), [Output::Exit]);
    }
}

//! The state machine of a remote node's IPC proxy and of its shutdown handshake with the cluster.
//! Each connection of a local tool is a session, routed through a *provider*: a controller that has
//! offered to proxy IPC.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use base::Time;
use base::log::Priority;
use pacemaker_client::remote::proxy::{ToCluster, ToRemote};
use qb::access::IpcService;
use xml::Element;

use super::schemas::{File, SchemaFetch, Step};

/// How long the cluster may take to answer a shutdown request.
const SHUTDOWN_REPLY_TIMEOUT: Duration = Duration::from_secs(20);

/// A local program's connection to one of the proxied IPC services.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Tool {
    pub endpoint: IpcService,
    /// The client id within that service.
    pub client: u64,
}

#[derive(Debug)]
pub enum Input {
    /// A client connected to the executor.
    Connected(u64),
    /// An executor client registered as a provider.
    ProviderRegistered {
        client: u64,
        /// The session id for fetching schemas, if the cluster serves them.
        schemas: Option<String>,
    },
    /// An executor client disconnected.
    Disconnected(u64),
    /// A provider sent a proxy message; `None` if it could not be parsed.
    Message(u64, Option<ToRemote>),
    ToolConnected {
        tool: Tool,
        /// A unique id for the new session.
        session: String,
        pid: u32,
        user: String,
    },
    ToolRequest {
        tool: Tool,
        /// Echoed in the response.
        id: i32,
        flags: u32,
        message: Element,
    },
    ToolDisconnected(Tool),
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
        id: i32,
        flags: u32,
        message: Element,
    },
    Notify {
        tool: Tool,
        message: Element,
    },
    Disconnect(Tool),
    StoreSchemas(Vec<File>),
    /// No executor client and no tool is connected any more.
    LastClientDisconnected,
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
    request: (i32, u32),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Shutdown {
    #[default]
    NotRequested,
    /// The cluster must answer by this deadline.
    Requested(Time),
    /// The cluster is stopping the resources and will then disconnect.
    Acknowledged,
}

/// Tracks the executor's clients, the tools' sessions and the shutdown handshake.
#[derive(Debug, Default)]
pub struct ProxySessions {
    /// The executor's clients, both local and network.
    clients: BTreeSet<u64>,
    /// The clients that are providers, newest last.
    providers: Vec<u64>,
    sessions: BTreeMap<Tool, Session>,
    /// The tools by session id.
    tools: BTreeMap<String, Tool>,
    /// The schema download in progress, and its provider.
    fetch: Option<(u64, SchemaFetch)>,
    shutdown: Shutdown,
    outputs: VecDeque<Output>,
}

impl ProxySessions {
    /// Whether tools can reach the cluster.
    pub fn is_connected(&self) -> bool {
        !self.providers.is_empty()
    }

    pub fn handle_input(&mut self, now: Time, input: Input) {
        match input {
            Input::Connected(client) => {
                self.clients.insert(client);
            }
            Input::ProviderRegistered { client, schemas } => {
                self.providers.retain(|known| *known != client);
                self.providers.push(client);
                if let Some(session) = schemas {
                    let (fetch, messages) = SchemaFetch::begin(session);
                    self.fetch = Some((client, fetch));
                    for message in messages {
                        self.outputs.push_back(Output::Send { provider: client, message });
                    }
                }
            }
            Input::Disconnected(client) => self.on_disconnect(client),
            Input::Message(client, message) => self.on_provider_message(client, message),
            Input::ToolConnected { tool, session, pid, user } => {
                let Some(provider) = self.providers.last().copied() else {
                    return self.outputs.push_back(Output::Disconnect(tool));
                };
                let service = tool.endpoint.service();
                let short: String = session.chars().take(8).collect();
                let name = format!("proxy-{service}-{pid}-{short}");
                let message =
                    ToCluster::New { session: session.clone(), service: service.to_owned() };
                self.outputs.push_back(Output::Send { provider, message });
                self.tools.insert(session.clone(), tool);
                let new = Session { id: session, name, user, provider, request: (0, 0) };
                self.sessions.insert(tool, new);
            }
            Input::ToolRequest { tool, id, flags, message } => {
                let Some(session) = self.sessions.get_mut(&tool) else { return };
                session.request = (id, flags);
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
            Input::ToolDisconnected(tool) => {
                if let Some(session) = self.remove_session(tool) {
                    let message = ToCluster::Destroy { session: session.id };
                    let provider = session.provider;
                    self.outputs.push_back(Output::Send { provider, message });
                }
                self.check_last_client();
            }
            Input::Terminate => self.on_terminate(now),
        }
    }

    pub fn handle_timeout(&mut self, now: Time) {
        if matches!(self.shutdown, Shutdown::Requested(limit) if limit <= now) {
            self.log(
                Priority::Warning,
                "Timed out waiting for the cluster to answer the shutdown request; exiting. \
                 Resources may still be running here, and the cluster may fence this node",
            );
            self.outputs.push_back(Output::Exit);
        }
    }

    pub fn next_deadline(&self) -> Option<Time> {
        match self.shutdown {
            Shutdown::Requested(limit) => Some(limit),
            Shutdown::NotRequested | Shutdown::Acknowledged => None,
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn log(&mut self, priority: Priority, text: &'static str) {
        self.outputs.push_back(Output::Log(priority, text));
    }

    fn remove_session(&mut self, tool: Tool) -> Option<Session> {
        let session = self.sessions.remove(&tool)?;
        self.tools.remove(&session.id);
        Some(session)
    }

    fn on_disconnect(&mut self, client: u64) {
        let was_connected = self.clients.remove(&client);
        self.fetch.take_if(|(provider, _)| *provider == client);
        let was_provider = self.providers.contains(&client);
        self.providers.retain(|known| *known != client);
        // This controller held the sessions' daemon connections, so no other can take them over.
        let orphaned: Vec<Tool> = self
            .sessions
            .iter()
            .filter(|(_, session)| session.provider == client)
            .map(|(tool, _)| *tool)
            .collect();
        for tool in orphaned {
            self.remove_session(tool);
            self.outputs.push_back(Output::Disconnect(tool));
        }
        if was_connected {
            self.check_last_client();
        }
        if was_provider && self.providers.is_empty() && self.shutdown != Shutdown::NotRequested {
            self.log(Priority::Notice, "The cluster has disconnected");
            self.outputs.push_back(Output::Exit);
        }
    }

    fn check_last_client(&mut self) {
        if self.clients.is_empty() && self.sessions.is_empty() {
            self.outputs.push_back(Output::LastClientDisconnected);
        }
    }

    fn on_provider_message(&mut self, client: u64, message: Option<ToRemote>) {
        let (session, answered, message) = match message {
            Some(ToRemote::Response { session, id, message }) => (session, Some(id), message),
            Some(ToRemote::Event { session, message }) => (session, None, message),
            Some(ToRemote::Destroy { session }) => {
                self.fetch.take_if(|(_, fetch)| fetch.has_session(&session));
                if let Some(tool) = self.tools.get(&session).copied() {
                    self.remove_session(tool);
                    self.outputs.push_back(Output::Disconnect(tool));
                    self.check_last_client();
                }
                return;
            }
            Some(ToRemote::ShutdownAck) => return self.on_shutdown_reply(true),
            Some(ToRemote::ShutdownNack) => return self.on_shutdown_reply(false),
            None => {
                return self.log(
                    Priority::Warning,
                    "Ignoring an invalid proxy message from the cluster. If this repeats, report \
                     it as a bug",
                );
            }
        };
        if let Some((provider, mut fetch)) =
            self.fetch.take_if(|(_, fetch)| fetch.has_session(&session))
        {
            let message = match fetch.handle_reply(&message) {
                Step::Send(request) => {
                    self.fetch = Some((provider, fetch));
                    request
                }
                Step::End(files) => {
                    if !files.is_empty() {
                        self.outputs.push_back(Output::StoreSchemas(files));
                    }
                    fetch.close()
                }
            };
            return self.outputs.push_back(Output::Send { provider, message });
        }
        let Some(tool) = self.tools.get(&session).copied() else {
            let message = ToCluster::Destroy { session };
            return self.outputs.push_back(Output::Send { provider: client, message });
        };
        let request = self.sessions.get(&tool).map_or((0, 0), |session| session.request);
        self.outputs.push_back(match answered {
            Some(id) => {
                let flags = if request.0 == id { request.1 } else { 0 };
                Output::Respond { tool, id, flags, message }
            }
            None => Output::Notify { tool, message },
        });
    }

    fn on_terminate(&mut self, now: Time) {
        match (self.shutdown, self.providers.last().copied()) {
            (Shutdown::NotRequested, None) => self.outputs.push_back(Output::Exit),
            (Shutdown::NotRequested, Some(provider)) => {
                self.log(
                    Priority::Notice,
                    "Asking the cluster to stop this host's resources first",
                );
                self.shutdown = Shutdown::Requested(now + SHUTDOWN_REPLY_TIMEOUT);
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

    fn on_shutdown_reply(&mut self, will_stop: bool) {
        match self.shutdown {
            Shutdown::Requested(_) if will_stop => {
                self.log(
                    Priority::Notice,
                    "The cluster will stop this host's resources and then disconnect",
                );
                self.shutdown = Shutdown::Acknowledged;
            }
            Shutdown::Requested(_) => {
                self.log(
                    Priority::Notice,
                    "The cluster will not stop this host's resources because of maintenance mode; \
                     exiting",
                );
                self.outputs.push_back(Output::Exit);
            }
            _ => self.log(Priority::Debug, "Ignoring an unsolicited shutdown reply"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOOL: Tool = Tool { endpoint: IpcService::CibRw, client: 7 };

    fn at(ms: u64) -> Time {
        Time::from_millis(ms)
    }

    /// Handles an input and returns the outputs, except for log lines.
    fn feed(proxy: &mut ProxySessions, ms: u64, input: Input) -> Vec<Output> {
        proxy.handle_input(at(ms), input);
        std::iter::from_fn(|| proxy.poll_output())
            .filter(|output| !matches!(output, Output::Log(..)))
            .collect()
    }

    fn tool_connected(tool: Tool, session: &str) -> Input {
        Input::ToolConnected { tool, session: session.into(), pid: 12, user: "root".into() }
    }

    fn query() -> Element {
        Element::new("cib_command").with("cib_op", "cib_query")
    }

    /// A proxy whose provider is client 1.
    fn connected() -> ProxySessions {
        let mut proxy = ProxySessions::default();
        assert!(!proxy.is_connected());
        assert_eq!(feed(&mut proxy, 0, Input::Connected(1)), []);
        assert!(!proxy.is_connected());
        assert_eq!(feed(&mut proxy, 0, Input::ProviderRegistered { client: 1, schemas: None }), []);
        assert!(proxy.is_connected());
        proxy
    }

    #[test]
    fn tool_messages_are_proxied_both_ways() {
        let mut proxy = connected();
        let session = || "0123456789".to_owned();
        let message = ToCluster::New { session: session(), service: "cib_rw".into() };
        let out = feed(&mut proxy, 0, tool_connected(TOOL, &session()));
        assert_eq!(out, [Output::Send { provider: 1, message }]);
        let request = Input::ToolRequest { tool: TOOL, id: 3, flags: 0x200, message: query() };
        let out = feed(&mut proxy, 0, request);
        let message = ToCluster::Request {
            session: session(),
            client: "proxy-cib_rw-12-01234567".into(),
            user: "root".into(),
            id: 3,
            flags: 0x200,
            message: query(),
        };
        assert_eq!(out, [Output::Send { provider: 1, message }]);
        let incoming = ToRemote::Response { session: session(), id: 3, message: query() };
        let out = feed(&mut proxy, 0, Input::Message(1, Some(incoming)));
        assert_eq!(out, [Output::Respond { tool: TOOL, id: 3, flags: 0x200, message: query() }]);
        let incoming = ToRemote::Event { session: session(), message: query() };
        let out = feed(&mut proxy, 0, Input::Message(1, Some(incoming)));
        assert_eq!(out, [Output::Notify { tool: TOOL, message: query() }]);
        let out = feed(&mut proxy, 0, Input::ToolDisconnected(TOOL));
        let message = ToCluster::Destroy { session: session() };
        assert_eq!(out, [Output::Send { provider: 1, message: message.clone() }]);
        // A late event for a closed session is answered with `Destroy`.
        let incoming = ToRemote::Event { session: session(), message: query() };
        let out = feed(&mut proxy, 0, Input::Message(1, Some(incoming)));
        assert_eq!(out, [Output::Send { provider: 1, message }]);
    }

    #[test]
    fn schemas_are_fetched_from_a_cluster_that_has_them() {
        let mut proxy = ProxySessions::default();
        feed(&mut proxy, 0, Input::Connected(1));
        let provides = Input::ProviderRegistered { client: 1, schemas: Some("s".into()) };
        assert_eq!(feed(&mut proxy, 0, provides).len(), 2);
        let mut incoming = |text: &str| {
            let message = xml::parse(text).unwrap();
            let incoming = ToRemote::Response { session: "s".into(), id: 1, message };
            feed(&mut proxy, 0, Input::Message(1, Some(incoming)))
        };
        let request = incoming("<r cib_op='register' cib_clientid='c'/>");
        assert!(matches!(request[..], [Output::Send { provider: 1, .. }]), "{request:?}");
        let out = incoming("<r cib_op='cib_schemas'><file path='a.rng'>text</file></r>");
        let file = File { name: "a.rng".into(), text: "text".into() };
        let close = ToCluster::Destroy { session: "s".into() };
        let close = || Output::Send { provider: 1, message: close.clone() };
        assert_eq!(out, [Output::StoreSchemas(vec![file]), close()]);
        // The download has finished, so the session is closed.
        assert_eq!(incoming("<r/>"), [close()]);
    }

    #[test]
    fn sessions_close_with_their_provider() {
        let mut proxy = connected();
        feed(&mut proxy, 0, tool_connected(TOOL, "a"));
        feed(&mut proxy, 0, Input::Connected(2));
        feed(&mut proxy, 0, Input::ProviderRegistered { client: 2, schemas: None });
        let later = Tool { endpoint: IpcService::Controller, client: 7 };
        let out = feed(&mut proxy, 0, tool_connected(later, "b"));
        assert!(matches!(out[..], [Output::Send { provider: 2, .. }]), "{out:?}");
        assert_eq!(feed(&mut proxy, 0, Input::Disconnected(1)), [Output::Disconnect(TOOL)]);
        let incoming = ToRemote::Destroy { session: "b".into() };
        assert_eq!(
            feed(&mut proxy, 0, Input::Message(2, Some(incoming))),
            [Output::Disconnect(later)]
        );
        assert_eq!(feed(&mut proxy, 0, Input::Disconnected(2)), [Output::LastClientDisconnected]);
        assert_eq!(feed(&mut proxy, 0, tool_connected(TOOL, "c")), [Output::Disconnect(TOOL)]);
    }

    #[test]
    fn shutdown_is_negotiated_with_the_cluster() {
        let ask = |proxy: &mut ProxySessions| {
            let message = ToCluster::ShutdownRequest;
            assert_eq!(
                feed(proxy, 0, Input::Terminate),
                [Output::Send { provider: 1, message }, Output::StopListening]
            );
            // A second signal has no effect.
            assert_eq!(feed(proxy, 1, Input::Terminate), []);
        };
        let mut stopped = connected();
        ask(&mut stopped);
        assert_eq!(feed(&mut stopped, 5, Input::Message(1, Some(ToRemote::ShutdownAck))), []);
        assert_eq!(stopped.next_deadline(), None);
        let out = feed(&mut stopped, 900_000, Input::Disconnected(1));
        assert_eq!(out, [Output::LastClientDisconnected, Output::Exit]);

        let mut refused = connected();
        ask(&mut refused);
        let out = feed(&mut refused, 5, Input::Message(1, Some(ToRemote::ShutdownNack)));
        assert_eq!(out, [Output::Exit]);

        let mut silent = connected();
        ask(&mut silent);
        assert_eq!(silent.next_deadline(), Some(at(20_000)));
        silent.handle_timeout(at(19_999));
        assert_eq!(silent.poll_output(), None);
        silent.handle_timeout(at(20_000));
        assert!(matches!(silent.poll_output(), Some(Output::Log(Priority::Warning, _))));
        assert_eq!(silent.poll_output(), Some(Output::Exit));

        assert_eq!(feed(&mut ProxySessions::default(), 0, Input::Terminate), [Output::Exit]);
    }
}

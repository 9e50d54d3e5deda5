//! `pacemaker-remoted`: the event loop for the executor, the IPC proxy and all connections.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;

use base::paths::PACEMAKER_STATE;
use base::{CrmExit, Time};
use pacemaker_client::remote::gnutls::{self, Side};
use pacemaker_client::remote::proxy::ToRemote;
use qb::access::IpcService;
use qb::mainloop::{Interest, Loop, Signals, Token, now};
use xml::Element;

use super::controllers::{ControllerConnections, Event as ControllerEvent};
use super::options::{self, Options};
use super::pid1;
use super::proxy::{Input, Output, ProxySessions, Tool};
use super::schemas::File;
use crate::daemon;
use crate::execd::core::Input as ToExecutor;
use crate::execd::runner::{Output as FromExecutor, Runner};
use crate::service::{Event, Request, Service};

const SIGNALS: Token = Token(1);
const RUNNER: Token = Token(2);
const CONTROLLERS: Token = Token(3);
const EXECUTOR: Token = Token(4);
/// The first token for proxied services, which get one each.
const FIRST_PROXIED: u64 = 10;

/// The IPC services that are proxied to the cluster.
const PROXIED_SERVICES: [IpcService; 6] = [
    IpcService::CibRo,
    IpcService::CibRw,
    IpcService::CibShm,
    IpcService::Attributes,
    IpcService::Fencer,
    IpcService::Controller,
];

/// The message size for which tools' buffers are sized, until a longer message occurs.
const DOCUMENT_SIZE: usize = 1 << 20;

/// The errno for rejected connections. Tools recognize a remote node by it.
const REMOTE_ERRNO: i32 = libc::EREMOTEIO;

struct Shell {
    runner: Runner,
    executor: Service,
    controllers: ControllerConnections,
    proxied: BTreeMap<IpcService, Service>,
    /// pacemakerd's endpoint. It rejects every connection, so tools can detect a remote node.
    launcher: Service,
    proxy: ProxySessions,
    /// The longest message for a tool so far.
    longest: usize,
    exit: bool,
}

/// Where the answer to a request goes.
enum ReplyTo<'a> {
    Local(&'a Request),
    /// Over the network, with the request's message id.
    Network(Option<String>),
    NoRequest,
}

/// `pacemaker-remoted`.
pub fn main(args: &[String]) -> i32 {
    let (port, rest) = match options::take_port(args) {
        Ok(taken) => taken,
        Err(error) => {
            eprintln!("pacemaker-remoted: {error}");
            return CrmExit::Usage.code();
        }
    };
    // Report usage errors before starting anything.
    if let Err(exit) = daemon::parse_options_with("pacemaker-remoted", &rest, &options::OWN) {
        return exit;
    }
    if let Some(exit) = pid1::serve(args) {
        return exit;
    }
    if let Err(exit) = daemon::start("pacemaker-remoted", &rest) {
        return exit;
    }
    let result = run(Options::read(port, |name| std::env::var(name).ok()));
    crate::worker::stop();
    match result {
        Ok(()) => CrmExit::Ok.code(),
        Err(error) => {
            base::crit!("{}", daemon::fatal_error(&error));
            CrmExit::Error.code()
        }
    }
}

fn run(options: Options) -> io::Result<()> {
    let signals = Signals::new(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP, libc::SIGPIPE])?;
    if let Err(error) = gnutls::available() {
        return Err(io::Error::other(error));
    }
    let identity = options.identity().map_err(io::Error::other);
    if let Err(error) = identity.and_then(|identity| identity.credentials(Side::Server, 0)) {
        // Not fatal: the key or certificates are read for each connection, so they can be added
        // later.
        base::error!(
            "Cannot accept controller connections: {error}. The key or certificate files are read \
             again at the next connection"
        );
    }
    let port = options.port;
    let start_state = options.start_state.clone();
    let mut shell = Shell {
        runner: Runner::of_remote_node(start_state)?,
        controllers: ControllerConnections::open(options)?,
        executor: Service::bind(IpcService::Executor)?,
        proxied: PROXIED_SERVICES
            .iter()
            .map(|endpoint| Ok((*endpoint, Service::bind(*endpoint)?)))
            .collect::<io::Result<_>>()?,
        launcher: Service::bind(IpcService::Pacemakerd)?,
        proxy: ProxySessions::default(),
        longest: DOCUMENT_SIZE,
        exit: false,
    };
    shell.launcher.set_reject_errno(Some(REMOTE_ERRNO));
    for service in shell.proxied.values_mut() {
        service.set_reject_errno(Some(REMOTE_ERRNO));
        service.expect_documents(DOCUMENT_SIZE);
    }
    let lp = Loop::new()?;
    lp.add(&signals, SIGNALS, Interest::READ)?;
    lp.add(&shell.runner, RUNNER, Interest::READ)?;
    lp.add(shell.controllers.watch(), CONTROLLERS, Interest::READ)?;
    lp.add(shell.executor.fd(), EXECUTOR, Interest::READ)?;
    for (at, service) in shell.proxied.values().chain([&shell.launcher]).enumerate() {
        lp.add(service.fd(), Token(FIRST_PROXIED + at as u64), Interest::READ)?;
    }
    base::notice!(
        "Pacemaker remote executor successfully started and accepting connections on port {port}"
    );
    // The resources in a bundle's container are not checked.
    if std::env::var_os("PCMK_remote_pid1").is_none() {
        crate::worker::start(&[cib::jobs::WORKER_ON_REMOTE_NODE], BTreeMap::new());
    }
    let mut events = Vec::new();
    while !shell.exit {
        lp.wait(shell.next_deadline(), &mut events)?;
        while let Some((signal, _)) = signals.read() {
            if matches!(signal, libc::SIGTERM | libc::SIGINT) {
                base::notice!("Shutting down ({})", agents::exit_status::signal_name(signal));
                shell.feed_proxy(Input::Terminate);
            }
        }
        shell.poll_all()?;
    }
    shell.runner.finish_alerts()
}

impl Shell {
    fn next_deadline(&self) -> Option<Time> {
        let deadlines = [
            self.runner.next_deadline(),
            self.controllers.next_deadline(),
            self.proxy.next_deadline(),
        ];
        deadlines.into_iter().flatten().min()
    }

    /// Polls every event source once, without blocking.
    fn poll_all(&mut self) -> io::Result<()> {
        for event in self.controllers.handle_ready(now())? {
            self.on_controller_event(event);
        }
        self.on_executor();
        while self.launcher.next().is_some() {}
        for endpoint in PROXIED_SERVICES {
            while let Some(event) = self.proxied.get_mut(&endpoint).and_then(Service::next) {
                self.on_tool_event(endpoint, event);
            }
        }
        self.runner.handle_ready()?;
        self.drain_runner(&ReplyTo::NoRequest);
        self.proxy.handle_timeout(now());
        self.drain();
        Ok(())
    }

    // --- clients of the executor ----------------------------------------------------------------

    fn on_controller_event(&mut self, event: ControllerEvent) {
        match event {
            ControllerEvent::Connected(client) => {
                let uuid = crate::service::uuid();
                self.runner.handle_input(ToExecutor::ControllerConnected { client, uuid });
                self.feed_proxy(Input::Connected(client));
            }
            ControllerEvent::Message(client, message) => {
                if message.get("lrmd_op") == Some("register") {
                    self.controllers.mark_registered(client);
                }
                self.runner.handle_input(ToExecutor::Request { client, request: &message });
                let number = message.get("lrmd_remote_msg_id").map(str::to_owned);
                return self.drain_runner(&ReplyTo::Network(number));
            }
            ControllerEvent::Disconnected(client) => self.on_disconnect(client),
        }
        self.drain_runner(&ReplyTo::NoRequest);
    }

    fn on_executor(&mut self) {
        while let Some(event) = self.executor.next() {
            match event {
                Event::Connected(client) => {
                    let Some(known) = self.executor.client(client) else { continue };
                    let (uuid, privileged) = (known.uuid.clone(), known.privileged);
                    if privileged {
                        self.executor.set_backlog_limit(client, crate::service::DAEMON_BACKLOG);
                    }
                    self.runner.handle_input(ToExecutor::Connected { client, uuid, privileged });
                    self.feed_proxy(Input::Connected(client));
                }
                Event::Disconnected(client) => self.on_disconnect(client),
                Event::Request(client, request) => match &request.xml {
                    // 76 is `CrmExit::Protocol`.
                    None => self.executor.acknowledge(client, &request, "lrmd_ipc_dispatch", 76),
                    Some(_) if !request.wants_response() => {
                        base::warning!(
                            "Ignoring a request without the IPC response flag, which the executor \
                             requires. Report this as a bug in the client"
                        );
                    }
                    Some(message) => {
                        self.runner.handle_input(ToExecutor::Request { client, request: message });
                        self.drain_runner(&ReplyTo::Local(&request));
                    }
                },
            }
            self.drain_runner(&ReplyTo::NoRequest);
        }
    }

    fn on_disconnect(&mut self, client: u64) {
        self.runner.handle_input(ToExecutor::Disconnected { client });
        self.feed_proxy(Input::Disconnected(client));
    }

    /// Delivers the executor's outputs.
    fn drain_runner(&mut self, reply_to: &ReplyTo<'_>) {
        while let Some(output) = self.runner.poll_output() {
            match output {
                FromExecutor::Respond { client, reply } => match reply_to {
                    ReplyTo::Local(request) => {
                        self.executor.respond(client, request.id, request.flags, &reply);
                    }
                    ReplyTo::Network(number) => {
                        let number = number.as_deref().unwrap_or("0");
                        let reply = reply
                            .with("lrmd_remote_msg_id", number)
                            .with("lrmd_remote_msg_type", "reply");
                        self.controllers.send(client, &reply);
                    }
                    ReplyTo::NoRequest => base::error!(
                        "Internal error (please report this bug): dropping a reply that matches no \
                         request: {}",
                        reply.to_text()
                    ),
                },
                FromExecutor::Notify { client, event }
                    if ControllerConnections::is_network_client(client) =>
                {
                    self.controllers.send(client, &as_notification(event));
                }
                FromExecutor::Notify { client, event } => self.executor.event(client, &event),
                FromExecutor::ProviderRegistered { client, has_schemas } => {
                    let schemas = has_schemas.then(crate::service::uuid);
                    self.feed_proxy(Input::ProviderRegistered { client, schemas });
                }
                FromExecutor::Forward { client, message } => {
                    self.feed_proxy(Input::Message(client, ToRemote::parse(&message)));
                }
            }
        }
    }

    // --- tools ----------------------------------------------------------------------------------

    fn on_tool_event(&mut self, endpoint: IpcService, event: Event) {
        let tool = |client| Tool { endpoint, client };
        match event {
            Event::Connected(client) => {
                let known = self.proxied.get(&endpoint).and_then(|service| service.client(client));
                let Some(known) = known else { return };
                let (session, pid, user) = (known.uuid.clone(), known.pid, known.user.clone());
                self.feed_proxy(Input::ToolConnected { tool: tool(client), session, pid, user });
            }
            Event::Disconnected(client) => self.feed_proxy(Input::ToolDisconnected(tool(client))),
            Event::Request(client, Request { id, flags, xml: Some(message) }) => {
                self.feed_proxy(Input::ToolRequest { tool: tool(client), id, flags, message });
            }
            Event::Request(client, request) => {
                if let Some(service) = self.proxied.get_mut(&endpoint) {
                    service.acknowledge(client, &request, "ipc_proxy_dispatch", 76);
                }
            }
        }
    }

    fn feed_proxy(&mut self, input: Input) {
        self.proxy.handle_input(now(), input);
        self.drain();
    }

    fn drain(&mut self) {
        while let Some(output) = self.proxy.poll_output() {
            match output {
                Output::Send { provider, message } => {
                    self.controllers.send(provider, &as_notification(message.to_xml()));
                }
                Output::Respond { tool, id, flags, message } => {
                    let Some(service) = self.proxied.get_mut(&tool.endpoint) else { continue };
                    if !service.respond(tool.client, id, flags, &message) {
                        self.on_oversized_message(tool, &message);
                    }
                }
                Output::Notify { tool, message } => {
                    let Some(service) = self.proxied.get_mut(&tool.endpoint) else { continue };
                    if !service.event_to(&[tool.client], &message).is_empty() {
                        self.on_oversized_message(tool, &message);
                    }
                }
                Output::Disconnect(tool) => {
                    if let Some(service) = self.proxied.get_mut(&tool.endpoint) {
                        service.disconnect(tool.client);
                    }
                }
                Output::StoreSchemas(files) => store_schemas(&files),
                Output::LastClientDisconnected => {
                    self.runner.handle_input(ToExecutor::LastClientDisconnected)
                }
                Output::StopListening => self.controllers.stop_listening(),
                Output::Log(priority, text) => base::log!(priority, "{text}"),
                Output::Exit => self.exit = true,
            }
        }
        let refusal = (!self.proxy.is_connected()).then_some(REMOTE_ERRNO);
        for service in self.proxied.values_mut() {
            service.set_reject_errno(refusal);
        }
    }

    /// Handles a message that exceeds a tool's buffer. Disconnects the tool, which would otherwise
    /// wait indefinitely, and gives future connections larger buffers.
    fn on_oversized_message(&mut self, tool: Tool, message: &Element) {
        self.longest = self.longest.max(message.to_text().len());
        for service in self.proxied.values_mut() {
            service.expect_documents(self.longest);
        }
        if let Some(service) = self.proxied.get_mut(&tool.endpoint) {
            service.disconnect(tool.client);
        }
    }
}

/// Writes the cluster's schemas to the directory that Pacemaker's tools search.
fn store_schemas(files: &[File]) {
    let folder = std::env::var_os("PCMK_remote_schema_directory").map(PathBuf::from);
    let folder = folder.unwrap_or_else(|| PACEMAKER_STATE.path().join("schemas"));
    let write = || -> io::Result<()> {
        std::fs::create_dir_all(&folder)?;
        files.iter().try_for_each(|file| std::fs::write(folder.join(&file.name), &file.text))
    };
    match write() {
        Ok(()) => {
            base::info!("Stored {} schemas of the cluster in {}", files.len(), folder.display())
        }
        Err(error) => {
            base::error!(
                "Cannot store the cluster's schemas in {}: {error}. Tools on this host may reject \
                 the CIB; make the directory writable, or change PCMK_remote_schema_directory",
                folder.display()
            );
        }
    }
}

/// Marks a network message as a notification rather than a reply.
fn as_notification(message: Element) -> Element {
    message.with("lrmd_remote_msg_id", "0").with("lrmd_remote_msg_type", "notify")
}

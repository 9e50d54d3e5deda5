//! Simulated remote, guest and bundle nodes. They run only an executor, which controllers reach
//! over links that can fail.

use std::collections::BTreeMap;
use std::time::Duration;

use agents::Call;
use base::Time;
use pacemaker::controld::executor::connection::{Failure, Report};
use pacemaker::controld::output::{ConnectAttempt, RemoteAction};
use pacemaker::execd::command::JobId;
use pacemaker::execd::core::{Core as Executor, Input, Output};
use rand::RngExt;
use rand::rngs::StdRng;
use xml::Element;

use super::agents::Running;
use super::clock::Clock;

/// An event on a controller's link.
pub(crate) enum LinkEvent {
    /// The attempt to connect has ended.
    Opened(Result<Report, Failure>),
    /// The reply to a command, with the command's tag.
    Reply(u64, Element),
    /// A notification.
    Event(Element),
    /// The connection broke.
    Lost,
}

/// The connection from a controller to a remote node.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Link {
    host: usize,
    /// The number that the controller gave the connection.
    number: u64,
}

enum Queued {
    Link(Link, LinkEvent),
    Ended(JobId, Box<Call>),
}

#[derive(Default)]
pub(crate) struct Remote {
    executor: Option<Executor>,
    clock: Clock,
    pub(crate) running: Running,
    /// The open links, by the executor's client number.
    links: BTreeMap<u64, Link>,
    /// How many links were ever opened, which is also the last client number.
    n_links: u64,
    /// Sorted by time.
    queue: Vec<(Time, Queued)>,
}

/// All remote hosts by name. They are created on demand.
#[derive(Default)]
pub(crate) struct Remotes {
    pub(crate) hosts: BTreeMap<String, Remote>,
    /// The hosts that are powered off.
    off: Vec<String>,
}

impl Remote {
    fn put(&mut self, at: Time, entry: Queued) {
        let at = self.queue.last().map_or(at, |(last, _)| at.max(*last));
        self.queue.push((at, entry));
    }

    fn ask(&mut self, now: Time, client: u64, tag: u64, request: &Element, random: &mut StdRng) {
        let Some(executor) = &mut self.executor else { return };
        executor.handle_input(self.clock.at(now), Input::Request { client, request });
        self.drain(now, tag, random);
    }

    /// Performs the executor's outputs. Replies carry `tag`, and are discarded if it is 0.
    fn drain(&mut self, now: Time, tag: u64, random: &mut StdRng) {
        while let Some(output) = self.executor.as_mut().and_then(Executor::poll_output) {
            let soon = now + Duration::from_micros(random.random_range(100..3000));
            match output {
                Output::Respond { client, reply, .. } => {
                    if let Some(link) = self.links.get(&client).copied().filter(|_| tag != 0) {
                        self.put(soon, Queued::Link(link, LinkEvent::Reply(tag, reply)));
                    }
                }
                Output::Notify { client, event } => {
                    if let Some(link) = self.links.get(&client).copied() {
                        self.put(soon, Queued::Link(link, LinkEvent::Event(event)));
                    }
                }
                Output::Start { job, call } => {
                    self.put(soon, Queued::Ended(job, Box::new(call)));
                }
                Output::Fence { .. }
                | Output::Kill { .. }
                | Output::Watch { .. }
                | Output::Alert { .. }
                | Output::CheckWatchdog { .. }
                // Simulated remote nodes run no tools, so no IPC is proxied.
                | Output::ProviderRegistered { .. }
                | Output::Forward { .. } => {}
            }
        }
    }

    fn open(&mut self, now: Time, link: Link, random: &mut StdRng) {
        let soon = now + Duration::from_millis(random.random_range(1..30));
        self.n_links += 1;
        let client = self.n_links;
        let connected = Input::ControllerConnected { client, uuid: format!("remote-{client}") };
        let executor = self.executor.get_or_insert_with(|| Executor::of_remote_node(now, None));
        executor.handle_input(self.clock.at(now), connected);
        self.drain(now, 0, random);
        let hello = Element::new("lrmd_command")
            .with("t", "lrmd")
            .with("lrmd_op", "register")
            .with("lrmd_clientname", format!("controller-{client}"))
            .with("lrmd_protocol_version", pacemaker_client::execd::PROTOCOL)
            .with("lrmd_is_ipc_provider", "true");
        self.ask(now, client, 0, &hello, random);
        self.links.insert(client, link);
        self.put(soon, Queued::Link(link, LinkEvent::Opened(Ok(Report::default()))));
    }

    fn close(&mut self, now: Time, host: usize) {
        let closing: Vec<u64> =
            self.links.iter().filter(|(_, link)| link.host == host).map(|(c, _)| *c).collect();
        for client in closing {
            self.links.remove(&client);
            self.on_disconnected(now, client);
        }
    }

    /// Reports a client's disconnection to the executor.
    fn on_disconnected(&mut self, now: Time, client: u64) {
        let Some(executor) = &mut self.executor else { return };
        executor.handle_input(self.clock.at(now), Input::Disconnected { client });
        if self.links.is_empty() {
            executor.handle_input(self.clock.at(now), Input::LastClientDisconnected);
        }
    }
}

impl Remotes {
    /// Performs a request from a host's controller.
    pub(crate) fn handle_request(
        &mut self,
        now: Time,
        host: usize,
        node: &str,
        action: RemoteAction,
        random: &mut StdRng,
    ) {
        let is_off = !self.is_on(node);
        let remote = self.hosts.entry(node.to_owned()).or_default();
        match action {
            RemoteAction::Open(ConnectAttempt { link: number, .. }) if is_off => {
                let unreachable = Err(Failure::Unreachable("no route to host".to_owned()));
                let link_event =
                    Queued::Link(Link { host, number }, LinkEvent::Opened(unreachable));
                remote.put(now + Duration::from_millis(3), link_event);
            }
            RemoteAction::Open(ConnectAttempt { link: number, .. }) => {
                remote.close(now, host);
                remote.open(now, Link { host, number }, random);
            }
            RemoteAction::Close => remote.close(now, host),
            RemoteAction::Command(tag, command) => {
                let client = remote.links.iter().find(|(_, link)| link.host == host);
                if let Some(client) = client.map(|(client, _)| *client) {
                    remote.ask(now, client, tag, &command, random);
                }
            }
            RemoteAction::Proxy(_) => {}
        }
    }

    /// Closes the links of a cluster node whose host or controller went down.
    pub(crate) fn lose_host(&mut self, now: Time, host: usize) {
        for remote in self.hosts.values_mut() {
            remote.close(now, host);
        }
    }

    /// Whether a host has a link to a node.
    #[cfg(test)]
    pub(crate) fn is_held(&self, node: &str, host: usize) -> bool {
        let remote = self.hosts.get(node);
        remote.is_some_and(|remote| remote.links.values().any(|link| link.host == host))
    }

    /// The number of links to a node.
    pub(crate) fn n_links(&self, node: &str) -> usize {
        self.hosts.get(node).map_or(0, |remote| remote.links.len())
    }

    /// The remote hosts on which a resource runs.
    pub(crate) fn runs(&self, resource: &str) -> impl Iterator<Item = &str> {
        let runs = self.hosts.iter().filter(move |(_, r)| r.running.resources().contains(resource));
        runs.map(|(name, _)| name.as_str())
    }

    /// Crashes a resource. Returns false if it was not running there.
    pub(crate) fn kill(&mut self, node: &str, resource: &str) -> bool {
        self.hosts.get_mut(node).is_some_and(|remote| remote.running.kill(resource))
    }

    pub(crate) fn step_clock(&mut self, node: &str, seconds: i64) {
        self.hosts.entry(node.to_owned()).or_default().clock.step(seconds);
    }

    /// Drops all links to a node, which stays reachable.
    pub(crate) fn break_links(&mut self, now: Time, node: &str) {
        let Some(remote) = self.hosts.get_mut(node) else { return };
        for (client, link) in std::mem::take(&mut remote.links) {
            remote.on_disconnected(now, client);
            remote.put(now + Duration::from_millis(5), Queued::Link(link, LinkEvent::Lost));
        }
    }

    /// Powers a remote node off.
    pub(crate) fn power_off(&mut self, now: Time, node: &str) {
        if self.is_on(node) {
            self.off.push(node.to_owned());
        }
        let Some(remote) = self.hosts.get_mut(node) else { return };
        let links: Vec<Link> = std::mem::take(&mut remote.links).into_values().collect();
        *remote = Remote { n_links: remote.n_links, clock: remote.clock, ..Remote::default() };
        for link in links {
            remote.put(now + Duration::from_millis(5), Queued::Link(link, LinkEvent::Lost));
        }
    }

    /// Whether it has power.
    pub(crate) fn is_on(&self, node: &str) -> bool {
        !self.off.iter().any(|off| off == node)
    }

    /// Powers a remote node on.
    pub(crate) fn power_on(&mut self, node: &str) {
        self.off.retain(|off| off != node);
    }

    pub(crate) fn next_event(&self) -> Option<Time> {
        let queued = self.hosts.values().filter_map(|remote| remote.queue.first());
        let due = self.hosts.values().filter_map(|r| r.executor.as_ref()?.next_deadline());
        queued.map(|(at, _)| *at).chain(due).min()
    }

    /// Handles a due event. If a controller must receive it, returns the controller's host, the
    /// remote node, the link number and the event.
    pub(crate) fn step(
        &mut self,
        now: Time,
        random: &mut StdRng,
    ) -> Option<(usize, String, u64, LinkEvent)> {
        for (name, remote) in &mut self.hosts {
            let deadline = remote.executor.as_ref().and_then(Executor::next_deadline);
            if deadline.is_some_and(|at| at <= now) {
                if let Some(executor) = &mut remote.executor {
                    executor.handle_timeout(remote.clock.at(now));
                }
                remote.drain(now, 0, random);
                return None;
            }
            if remote.queue.first().is_none_or(|(at, _)| *at > now) {
                continue;
            }
            match remote.queue.remove(0).1 {
                Queued::Link(link, link_event) => {
                    return Some((link.host, name.clone(), link.number, link_event));
                }
                Queued::Ended(job, call) => {
                    let outcome = remote.running.act(&call);
                    let ended = Input::Ended { job, outcome, output: String::new() };
                    if let Some(executor) = &mut remote.executor {
                        executor.handle_input(remote.clock.at(now), ended);
                    }
                    remote.drain(now, 0, random);
                    return None;
                }
            }
        }
        None
    }
}

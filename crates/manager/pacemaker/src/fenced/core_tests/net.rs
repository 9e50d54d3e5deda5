//! Test harness: fencers with ordered messaging, virtual time and fake agents. Parameters control
//! the agents: `slow=N` (seconds), `behave=fail`, `behave=mute` (never exits), `real=1` (success
//! powers the target off).

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use agents::exit_status::Ended;
use agents::fence::Capabilities;
use base::{Now, Time};
use cib::fencing::left_active::LeftActive;
use xml::Element;

use super::super::core::{Core, Input, Output};
use super::super::wire::attr;

/// The token timeout: the peers detect a lost host after this many milliseconds.
const TOKEN_MS: u64 = 1000;

/// A run of an agent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Run {
    pub(super) node: String,
    /// The device's id.
    pub(super) tag: String,
    pub(super) action: String,
    pub(super) target: String,
    pub(super) nodeid: String,
}

/// A fake agent that is still running.
struct Agent {
    ends_ms: u64,
    node: String,
    job: u64,
    ended: Ended,
    /// The host that loses power if the agent succeeds.
    victim: Option<String>,
}

pub(super) struct Net {
    nodes: BTreeMap<String, Core>,
    ids: BTreeMap<String, u32>,
    now_ms: u64,
    /// Messages in transit: sender, recipient (`None` for all), message.
    wire: VecDeque<(String, Option<String>, Element)>,
    agents: Vec<Agent>,
    /// The times, in ms, at which the peers will detect lost hosts.
    losses: Vec<u64>,
    /// Messages to clients: time in seconds, node, client, message.
    pub(super) client_messages: Vec<(u64, String, u64, Element)>,
    pub(super) runs: Vec<Run>,
    /// Hosts that lost power, in order.
    pub(super) dead: Vec<String>,
    /// What all fencers have logged.
    pub(super) log: Vec<String>,
    /// Agents that are not installed: node, agent.
    pub(super) missing_agents: Vec<(&'static str, &'static str)>,
    /// What each node has stored for [`LeftActive`].
    files: BTreeMap<String, String>,
    /// The counter for operation ids.
    fresh: u32,
}

impl Net {
    pub(super) fn new(n: u32) -> Net {
        let ids: BTreeMap<String, u32> = (1..=n).map(|i| (format!("n{i}"), i)).collect();
        let nodes = ids
            .iter()
            .map(|(name, id)| (name.clone(), Core::new(name, 7).with_pid(40 + id)))
            .collect();
        let mut net = Net {
            nodes,
            ids,
            now_ms: 1000,
            wire: VecDeque::new(),
            agents: Vec::new(),
            losses: Vec::new(),
            client_messages: Vec::new(),
            runs: Vec::new(),
            dead: Vec::new(),
            log: Vec::new(),
            missing_agents: Vec::new(),
            files: BTreeMap::new(),
            fresh: 0,
        };
        net.update_peers();
        for name in net.names() {
            net.connect(&name, 1, "controller");
        }
        net
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.nodes.keys().cloned().collect()
    }

    fn now(&self) -> Now {
        let epoch = 1_700_000_000 + i64::try_from(self.now_ms / 1000).unwrap();
        Now { mono: Time::from_millis(self.now_ms), unix_seconds: epoch }
    }

    /// Sends `node` a history update in which its operations have succeeded.
    pub(super) fn sync_success(&mut self, node: &str) {
        let epoch = self.now().unix_seconds;
        let mut list = Element::new("st_history").with("st_differential", "true");
        for op in self.nodes[node].operations.values() {
            let mut theirs = op.clone();
            theirs.end(super::super::wire::done(), epoch);
            list.push(theirs.history_entry(true));
        }
        let message = Element::new("stonith_command")
            .with("t", "stonith-ng")
            .with("st_op", "st_fence_history")
            .with_child(list);
        self.input(node, Input::Peer { from: "n2", message: &message, fresh_id: String::new() });
    }

    /// Passes an input to a fencer, if it is running, and performs its outputs.
    pub(super) fn input(&mut self, node: &str, input: Input<'_>) {
        let now = self.now();
        if let Some(core) = self.nodes.get_mut(node) {
            core.handle_input(now, input);
        }
        self.drain(node);
    }

    fn drain(&mut self, node: &str) {
        while let Some(output) = self.nodes.get_mut(node).and_then(Core::poll_output) {
            match output {
                Output::Send { to, message } => self.wire.push_back((node.to_owned(), to, message)),
                Output::Respond { ticket, message } => {
                    self.client_messages.push((
                        self.now_ms / 1000,
                        node.to_owned(),
                        ticket,
                        message,
                    ));
                }
                Output::Notify { client, message } => {
                    self.client_messages.push((
                        self.now_ms / 1000,
                        node.to_owned(),
                        client,
                        message,
                    ));
                }
                Output::Run { job, call, timeout, .. } => {
                    self.run(node, job, &call.input(), timeout)
                }
                Output::ReadMetadata { agent } => {
                    let ended = Ended::StartFailed { path: agent.clone(), errno: libc::ENOENT };
                    let capabilities = if self.missing_agents.contains(&(node, &agent)) {
                        Capabilities::read(&ended, "", "")
                    } else {
                        Ok(capabilities(&agent))
                    };
                    self.input(node, Input::MetadataRead { agent, capabilities });
                }
                Output::Panic(_) => self.kill(node),
                Output::StoreLeftActive(text) => _ = self.files.insert(node.to_owned(), text),
                Output::Log(_, text) => self.log.push(text),
            }
        }
    }

    fn run(&mut self, node: &str, job: u64, input: &str, timeout: Duration) {
        let params: BTreeMap<&str, &str> =
            input.lines().filter_map(|line| line.split_once('=')).collect();
        let get = |name: &str| params.get(name).copied().unwrap_or_default().to_owned();
        let run = Run {
            node: node.to_owned(),
            tag: get("tag"),
            action: get("action"),
            target: get("nodename"),
            nodeid: get("nodeid"),
        };
        let takes = match &*get("behave") {
            "mute" => Duration::MAX,
            _ => Duration::from_secs(get("slow").parse().unwrap_or(0)),
        };
        let ended = match &*get("behave") {
            _ if takes > timeout => Ended::TimedOut,
            "fail" => Ended::Exited(1),
            _ => Ended::Exited(0),
        };
        let fences = get("real") == "1" && matches!(&*run.action, "off" | "reboot");
        self.agents.push(Agent {
            ends_ms: self.now_ms + u64::try_from(takes.min(timeout).as_millis()).unwrap(),
            node: node.to_owned(),
            job,
            victim: (fences && ended == Ended::Exited(0)).then(|| run.target.clone()),
            ended,
        });
        self.runs.push(run);
    }

    /// Powers a host off. Its peers notice after [`TOKEN_MS`].
    pub(super) fn kill(&mut self, node: &str) {
        if self.nodes.remove(node).is_some() {
            self.dead.push(node.to_owned());
            self.losses.push(self.now_ms + TOKEN_MS);
        }
    }

    /// Starts a new fencer on a host, and connects client 1.
    pub(super) fn restart(&mut self, node: &str) {
        let stored = LeftActive::parse(self.files.get(node).map_or("", String::as_str));
        let core = Core::new(node, 7).with_pid(140 + self.ids[node]).with_left_active(stored);
        self.nodes.insert(node.to_owned(), core);
        self.update_peers();
        self.connect(node, 1, "controller");
    }

    /// Removes a host from the other fencers' peer lists. Messages are still delivered.
    pub(super) fn isolate(&mut self, node: &str) {
        let apart = self.ids[node];
        let others: BTreeMap<String, u32> = self
            .ids
            .iter()
            .filter(|(name, id)| **id != apart && self.nodes.contains_key(*name))
            .map(|(n, id)| (n.clone(), *id))
            .collect();
        for name in others.keys() {
            self.input(name, Input::Peers(others.clone()));
        }
    }

    pub(super) fn heal(&mut self) {
        self.update_peers();
    }

    /// Broadcasts a fencer's incarnation id.
    pub(super) fn send_hello(&mut self, node: &str, incarnation: &str) {
        let hello = Core::new(node, 1).with_incarnation(incarnation.to_owned()).hello();
        self.wire.push_back((node.to_owned(), None, hello));
        self.wait(0);
    }

    fn update_peers(&mut self) {
        let names = self.names();
        let peers = self.ids.iter().filter(|(name, _)| names.contains(name));
        let peers: BTreeMap<String, u32> = peers.map(|(name, id)| (name.clone(), *id)).collect();
        for name in &names {
            self.input(name, Input::Names(peers.iter().map(|(n, id)| (*id, n.clone())).collect()));
            self.input(name, Input::Peers(peers.clone()));
        }
    }

    /// Processes one due event; false if there is none.
    fn step(&mut self) -> bool {
        if let Some((from, to, message)) = self.wire.pop_front() {
            for name in self.names() {
                if to.as_ref().is_none_or(|to| *to == name) {
                    self.fresh += 1;
                    let fresh_id = format!("op-{}", self.fresh);
                    self.input(&name, Input::Peer { from: &from, message: &message, fresh_id });
                }
            }
            return true;
        }
        if let Some(at) = self.losses.iter().position(|at| *at <= self.now_ms) {
            self.losses.remove(at);
            self.update_peers();
            return true;
        }
        if let Some(at) = self.agents.iter().position(|agent| agent.ends_ms <= self.now_ms) {
            let agent = self.agents.remove(at);
            if let Some(victim) = &agent.victim {
                self.kill(victim);
            }
            let (job, ended) = (agent.job, agent.ended);
            let (stdout, stderr) = (String::new(), String::new());
            self.input(&agent.node, Input::Ended { job, ended, stdout, stderr });
            return true;
        }
        false
    }

    /// Advances the time, processing all events on the way.
    pub(super) fn wait(&mut self, seconds: u64) {
        let end = self.now_ms + seconds * 1000;
        loop {
            while self.step() {}
            let deadlines = self.nodes.values().filter_map(Core::next_deadline);
            let next = deadlines
                .map(|at| at.as_nanos().div_ceil(1_000_000))
                .chain(self.agents.iter().map(|agent| agent.ends_ms))
                .chain(self.losses.iter().copied())
                .min();
            match next.filter(|next| *next <= end) {
                // Always advance, so that a stale deadline cannot cause an endless loop.
                Some(next) => self.now_ms = next.max(self.now_ms + 1),
                None => break,
            }
            let now = self.now();
            for name in self.names() {
                if let Some(core) = self.nodes.get_mut(&name) {
                    core.handle_timeout(now);
                }
                self.drain(&name);
            }
        }
        self.now_ms = end;
    }

    // --- clients --------------------------------------------------------------------------------

    pub(super) fn connect(&mut self, node: &str, client: u64, name: &str) {
        let uuid = format!("{node}-client-{client}");
        let pid = 100 + u32::try_from(client).unwrap();
        self.input(node, Input::Connected { client, uuid, pid, privileged: true });
        let hello = format!("<stonith_command st_op='register' st_clientname='{name}'/>");
        self.ask(node, client, &hello);
    }

    /// Sends a request whose answer comes as an event.
    pub(super) fn ask(&mut self, node: &str, client: u64, text: &str) {
        let request = xml::parse(text).unwrap();
        self.fresh += 1;
        let fresh_id = format!("op-{}", self.fresh);
        self.input(node, Input::Request { client, ticket: None, request: &request, fresh_id });
        while self.step() {}
    }

    /// Registers a device on the given nodes.
    pub(super) fn device(&mut self, nodes: &[&str], id: &str, agent: &str, params: &str) {
        for node in nodes {
            let text = format!(
                "<stonith_command st_op='st_device_register' st_callid='3'><st_calldata><st_device_id \
                 id='{id}' agent='{agent}'><attributes tag='{id}' {params}/></st_device_id>\
                 </st_calldata></stonith_command>"
            );
            self.ask(node, 1, &text);
        }
    }

    /// Registers a topology level on all nodes.
    pub(super) fn level(&mut self, target: &str, index: u32, devices: &str) {
        for node in self.names() {
            let text = format!(
                "<stonith_command st_op='st_level_add' st_callid='4'><st_calldata><fencing-level \
                 index='{index}' target='{target}' devices='{devices}'/></st_calldata></stonith_command>"
            );
            self.ask(&node, 1, &text);
        }
    }

    /// Sends a fencing request with the call id `call`. `from` is the node and the client number.
    pub(super) fn fence(&mut self, from: (&str, u64), call: u32, action: &str, target: &str) {
        self.fence_with(from, call, action, target, 0);
    }

    pub(super) fn fence_with(
        &mut self,
        (node, client): (&str, u64),
        call: u32,
        action: &str,
        target: &str,
        options: u32,
    ) {
        let text = format!(
            "<stonith_command st_op='st_fence' st_callid='{call}' st_callopt='{options}' \
             st_timeout='60'><st_calldata><st_fence st_target='{target}' st_device_action='{action}' \
             st_timeout='60' st_tolerance='0'/></st_calldata></stonith_command>"
        );
        self.ask(node, client, &text);
    }

    /// The reply to a fencing request, if any: its time in seconds, and `OP-STATUS/RC-CODE`. The
    /// clock starts at 1 s.
    pub(super) fn answer(&self, from: (&str, u64), call: u32) -> Option<(u64, String)> {
        let call = call.to_string();
        let mut answers = self.client_messages.iter().filter(|(_, node, client, message)| {
            (node.as_str(), *client) == from
                && message.name() == "st-reply"
                && message.get("st_op") == Some("st_fence")
                && message.get("st_callid") == Some(&call)
        });
        let (when, .., message) = answers.next()?;
        assert!(answers.next().is_none(), "one answer to one request");
        let of = |name: &str| message.get(name).unwrap_or("-").to_owned();
        Some((*when, format!("{}/{}", of("op-status"), of("rc-code"))))
    }

    /// The exit reason in the last reply that has one.
    pub(super) fn last_reason(&self) -> Option<&str> {
        self.client_messages.iter().rev().find_map(|(.., message)| message.get("exit-reason"))
    }

    pub(super) fn timeout_updates(&self, from: (&str, u64)) -> Vec<u32> {
        let received = self.client_messages.iter().filter(|(_, node, client, message)| {
            (node.as_str(), *client) == from && message.name() == "st-async-timeout-value"
        });
        received.map(|(.., message)| message.get("st_timeout").unwrap().parse().unwrap()).collect()
    }

    /// The history of a node: `action target state delegate client`.
    pub(super) fn history(&mut self, node: &str) -> Vec<String> {
        self.history_by(node, "<stonith_command st_op='st_fence_history' st_callid='9'/>")
    }

    pub(super) fn history_by(&mut self, node: &str, request: &str) -> Vec<String> {
        let before = self.client_messages.len();
        self.ask(node, 1, request);
        let (.., reply) = &self.client_messages[before];
        let entries = reply.descendants().filter(|element| element.name() == "st_execute");
        let line = |entry: &Element| {
            let of = |name: &str| attr(entry, name).unwrap_or("-").to_owned();
            let names =
                ["st_device_action", "st_target", "st_state", "st_delegate", "st_clientname"];
            names.map(of).join(" ")
        };
        entries.map(line).collect()
    }

    /// The runs so far: `node: action target by device`.
    pub(super) fn agent_runs(&self) -> Vec<String> {
        let line =
            |run: &Run| format!("{}: {} {} by {}", run.node, run.action, run.target, run.tag);
        self.runs.iter().map(line).collect()
    }

    pub(super) fn is_busy(&self) -> bool {
        self.nodes.values().any(Core::is_busy)
    }
}

fn capabilities(agent: &str) -> Capabilities {
    let reserves = agent == "fence_reserve";
    Capabilities {
        list: false,
        status: false,
        reboot: agent != "fence_without_reboot",
        on: true,
        plug: true,
        port: false,
        nodeid: true,
        automatic: reserves,
        on_target: reserves,
    }
}

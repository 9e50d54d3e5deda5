//! Tests with several controllers: elections, joins, DC takeover and transitions. Messages are
//! delivered in total order, and the simulated daemons reply immediately.

mod departure;
mod fencing;
mod growth;
mod progress;
mod recovery;
mod refresh;
mod remote;
mod sick;
mod versions;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use base::{NodeId, Now, Time};
use health::{Answer, Drain};
use xml::Element;

use super::core::{Controller, Input, Setup};
use super::fsm::State;
use super::output::{CibRequest, Output, RemoteAction, Service};
use crate::cluster::envelope;
use crate::cluster::group::{Address, Event, Group};
use crate::schedulerd::{DRAIN_ANSWER, DRAIN_NODE, PARTIAL};

struct Node {
    core: Controller,
    address: Address,
    up: bool,
    /// Whether its attribute manager listens.
    has_attributes: bool,
    exit: Option<i32>,
    /// This and the next three fields record what the controller sent: to the executor, to remote
    /// connections, to the attribute manager and to the CIB manager.
    executor: Vec<Element>,
    orders: Vec<RemoteAction>,
    attrd: Vec<Element>,
    cib: Vec<CibRequest>,
    log: Vec<String>,
    /// What it has published in the engine.
    answer: Option<Drain>,
    silent: Vec<String>,
    next_call: i32,
    /// The content of its CIB's configuration section.
    configuration: String,
}

struct Cluster {
    nodes: Vec<Node>,
    /// Undelivered CPG messages, with the sender's index.
    wire: VecDeque<(usize, Vec<u8>)>,
    /// The ring delivers nothing.
    is_stalled: bool,
    now: Time,
    /// The wall clock at time zero.
    epoch: i64,
    /// The synapses that the simulated scheduler returns.
    graph: String,
    /// Whether they may run next to those of earlier graphs. They are then returned only once.
    is_partial: bool,
    /// The CIB's feature set.
    document_set: &'static str,
    /// The content of the CIB's status section.
    status: String,
    /// The latest scheduler input.
    planned: Element,
    /// The scheduler's answer about a sick node.
    answer: Drain,
    next_graph: u32,
    ring: u64,
    device: fencing::FenceDevice,
}

impl Node {
    /// Creates node `id` of an `n`-node cluster.
    fn new(id: u32, pid: u32, n: u32) -> Node {
        let names: BTreeMap<NodeId, String> =
            (1..=n).map(|id| (NodeId(id), format!("n{id}"))).collect();
        let address = Address { node: NodeId(id), pid };
        let mut group = Group::new(address, &format!("n{id}"), false);
        group.set_names(names);
        let setup = Setup {
            local_offset: |_| 0,
            te_uuid: format!("0000000{id}-0000-4000-8000-000000000000"),
            version: "2.1.5-test".into(),
            cluster_name: Some("c".into()),
            n_configured: Some(n as usize),
            minority_may_have_quorum: false,
            finishes_jobs: false,
            have_watchdog: false,
            sbd: None,
            last_quorum: None,
            start_state: None,
            node_action_limit: None,
            n_cores: 4,
            pid: address.pid,
            respawned: false,
        };
        let mut core = Controller::new(group, setup);
        // Elections treat the process with the most CPU time as the oldest: here, the lowest node
        // id.
        core.handle_input(Now::default(), Input::CpuTime((51 - u64::from(id), 0)));
        Node {
            core,
            address,
            up: true,
            has_attributes: true,
            exit: None,
            executor: Vec::new(),
            orders: Vec::new(),
            attrd: Vec::new(),
            cib: Vec::new(),
            log: Vec::new(),
            answer: None,
            silent: Vec::new(),
            next_call: 1,
            configuration: "<crm_config/>".to_owned(),
        }
    }
}

impl Cluster {
    fn new(n: u32) -> Cluster {
        Cluster {
            nodes: (1..=n).map(|id| Node::new(id, 100 + id, n)).collect(),
            wire: VecDeque::new(),
            is_stalled: false,
            now: Time::from_millis(1000),
            epoch: 1000,
            graph: String::new(),
            is_partial: false,
            document_set: "3.16.1",
            status: String::new(),
            planned: Element::new("cib"),
            answer: Drain::Empty,
            next_graph: 0,
            ring: 4,
            device: fencing::FenceDevice::default(),
        }
    }

    fn now(&self) -> Now {
        Now { mono: self.now, unix_seconds: self.epoch + self.now.as_millis().cast_signed() / 1000 }
    }

    fn start(&mut self) {
        for at in 0..self.nodes.len() {
            let now = self.now();
            self.nodes[at].core.handle_input(now, Input::Start);
            self.drain(at);
        }
        self.membership(&[]);
        self.run();
    }

    /// Delivers the same CPG and quorum membership to all running nodes.
    fn membership(&mut self, left: &[Address]) {
        self.ring += 4;
        let members: Vec<Address> =
            self.nodes.iter().filter(|node| node.up).map(|node| node.address).collect();
        let ids: Vec<NodeId> = members.iter().map(|member| member.node).collect();
        let quorate = ids.len() * 2 > self.nodes.len();
        for at in 0..self.nodes.len() {
            if !self.nodes[at].up {
                continue;
            }
            let now = self.now();
            let node = &mut self.nodes[at];
            let gone: Vec<NodeId> = left.iter().map(|address| address.node).collect();
            node.core.handle_input(now, Input::GroupLeaving(&gone));
            for event in node.core.group.confchg(now.mono, &members, left) {
                node.core.handle_input(now, Input::Group(&event));
            }
            node.core.handle_input(now, Input::Quorum { quorate, ring: self.ring, members: &ids });
            self.drain(at);
        }
    }

    fn drain(&mut self, at: usize) {
        while let Some(output) = self.nodes[at].core.poll_output() {
            let now = self.now();
            let node = &mut self.nodes[at];
            match output {
                Output::Connect(service) => {
                    let is_there = service != Service::Attributes || node.has_attributes;
                    node.core.handle_input(now, Input::ConnectResult { service, ok: is_there });
                }
                Output::Cib(tag, request) => {
                    let answer = match (request.op, request.section.as_deref()) {
                        ("cib_query", Some(path)) if path.starts_with("/cib/configuration/crm") => {
                            (0, xml::parse(&node.configuration).ok())
                        }
                        // `ENXIO`: no such section.
                        ("cib_query", Some(_)) => (-6, None),
                        ("cib_query", None) => (
                            0,
                            Some(
                                xml::parse(&format!(
                                    "<cib admin_epoch='0' epoch='5' num_updates='2' \
                                     crm_feature_set='{}'>\
                                     <configuration>{}</configuration>\
                                     <status>{}</status></cib>",
                                    self.document_set, node.configuration, self.status
                                ))
                                .unwrap(),
                            ),
                        ),
                        _ => (0, None),
                    };
                    self.device.receive(&request);
                    node.cib.push(request);
                    node.core.handle_input(
                        now,
                        Input::CibReply { tag, rc: answer.0, output: answer.1.as_ref() },
                    );
                }
                Output::Executor(tag, command) => {
                    let is_exec = command.get("lrmd_op") == Some("lrmd_rsc_exec");
                    let rc = if is_exec { node.next_call } else { 0 };
                    node.next_call += i32::from(is_exec);
                    node.executor.push(command);
                    node.core.handle_input(now, Input::ExecutorReply { tag, rc });
                }
                Output::Scheduler(request) => {
                    self.planned = envelope::data(&request).unwrap().clone();
                    let mut reply = envelope::reply("pe", &request, None);
                    let text = format!(
                        "<transition_graph cluster-delay='60s' stonith-timeout='60s' \
                         transition_id='{}'>{}</transition_graph>",
                        self.next_graph,
                        self.device.plan().unwrap_or(&self.graph)
                    );
                    if let Some(id) = request.get(DRAIN_NODE) {
                        let answer = Answer { node: id.parse().unwrap(), drain: self.answer };
                        reply.set(DRAIN_ANSWER, answer.format());
                    }
                    if self.is_partial && request.child("quorate-busy").is_some() {
                        reply.set(PARTIAL, "1");
                        self.graph.clear();
                    }
                    self.next_graph += 1;
                    let graph = xml::parse(&text).unwrap();
                    reply.push(Element::new("crm_xml").with_child(graph));
                    node.core.handle_input(now, Input::SchedulerMessage(&reply));
                }
                Output::Metadata { key, .. } => {
                    node.core.handle_input(now, Input::Metadata { key: &key, text: None })
                }
                Output::Attrd(update) => node.attrd.push(update),
                Output::Log(_, text) => node.log.push(text),
                Output::Exit(code) => node.exit = Some(code),
                Output::Fencer(tag, command) => self.device.requested(at, tag, &command),
                Output::Remote(_, order) => node.orders.push(order),
                Output::Drain(answer) => node.answer = answer.map(|it| it.drain),
                Output::SilentNodes(nodes) => node.silent = nodes,
                Output::Alert(_)
                | Output::StoreLastQuorum(_)
                | Output::Disconnect(_)
                | Output::JoinGroup
                | Output::LeaveGroup
                | Output::ReadLoad
                | Output::SilentDc(_)
                | Output::FenceDc(_)
                | Output::Discarded { .. }
                | Output::OpenIpc
                | Output::CloseIpc
                | Output::Client(..)
                | Output::CheckWatchdog(_)
                | Output::RanTwice { .. }
                | Output::Panic(_) => {}
            }
        }
        let now = self.now;
        let wire = &mut self.wire;
        self.nodes[at].core.group.flush(now, |bytes| {
            wire.push_back((at, bytes.to_vec()));
            true
        });
    }

    fn run(&mut self) {
        let mut n_messages = 0;
        while let Some((from, bytes)) = self.wire.pop_front_if(|_| !self.is_stalled) {
            n_messages += 1;
            assert!(n_messages < 2000, "message storm: {:#?}", self.nodes[0].log);
            if !self.nodes[from].up {
                continue;
            }
            let sender = self.nodes[from].address.node;
            for at in 0..self.nodes.len() {
                if !self.nodes[at].up {
                    continue;
                }
                let now = self.now();
                let node = &mut self.nodes[at];
                for event in node.core.group.deliver(sender, &bytes) {
                    assert!(!matches!(event, Event::Refused { .. }), "{event:?}");
                    node.core.handle_input(now, Input::Group(&event));
                }
                self.drain(at);
            }
        }
    }

    fn wait(&mut self, span: Duration) {
        let end = self.now + span;
        loop {
            let next = (0..self.nodes.len())
                .filter(|at| self.nodes[*at].up)
                .filter_map(|at| self.nodes[at].core.next_deadline())
                .min()
                .unwrap_or(end);
            self.now = next.max(self.now).min(end);
            for at in 0..self.nodes.len() {
                let now = self.now();
                self.nodes[at].core.handle_timeout(now);
                self.drain(at);
            }
            self.run();
            if self.now >= end {
                return;
            }
            self.now = self.now + Duration::from_millis(1);
        }
    }

    fn states(&self) -> Vec<State> {
        self.nodes.iter().map(|node| node.core.state()).collect()
    }

    fn dcs(&self) -> Vec<usize> {
        (0..self.nodes.len())
            .filter(|at| self.nodes[*at].up && self.nodes[*at].core.is_dc())
            .collect()
    }

    fn crash(&mut self, at: usize) {
        self.nodes[at].up = false;
        let left = [self.nodes[at].address];
        self.membership(&left);
        self.run();
    }
}

#[test]
fn three_nodes_elect_the_oldest_and_are_idle_within_a_second() {
    let mut cluster = Cluster::new(3);
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    assert_eq!(cluster.states(), [State::Idle, State::NotDc, State::NotDc]);
    assert_eq!(cluster.dcs(), [0]);
}

#[test]
fn a_controller_survives_new_rings_before_it_has_joined_its_group() {
    let mut cluster = Cluster::new(2);
    let (now, all) = (cluster.now(), [NodeId(1), NodeId(2)]);
    for at in 0..2 {
        let ring = |ring, members| Input::Quorum { quorate: false, ring, members };
        for input in [Input::Start, ring(1, &all[at..=at]), ring(2, &all)] {
            cluster.nodes[at].core.handle_input(now, input);
            cluster.drain(at);
        }
    }
    assert_eq!(cluster.states(), [State::Pending; 2]);
    cluster.membership(&[]);
    cluster.wait(Duration::from_secs(2));
    assert_eq!(cluster.states(), [State::Idle, State::NotDc]);
}

#[test]
fn a_controller_votes_if_it_enters_its_group_after_dc_deadtime() {
    let mut cluster = Cluster::new(1);
    let (now, members) = (cluster.now(), &[NodeId(1)]);
    for input in [Input::Start, Input::Quorum { quorate: true, ring: 1, members }] {
        cluster.nodes[0].core.handle_input(now, input);
        cluster.drain(0);
    }
    // The group delivers nothing meanwhile.
    cluster.now = cluster.now + Duration::from_secs(25);
    let now = cluster.now();
    cluster.nodes[0].core.handle_timeout(now);
    cluster.drain(0);
    assert_eq!(cluster.states(), [State::Election]);
    cluster.membership(&[]);
    cluster.wait(Duration::from_secs(1));
    assert_eq!(cluster.states(), [State::Idle]);
}

#[test]
fn an_election_ends_when_its_last_voter_exits_without_leaving_the_ring() {
    let mut cluster = Cluster::new(3);
    cluster.start();
    cluster.wait(Duration::from_secs(5));
    let all = Vec::from_iter(cluster.nodes.iter().map(|it| it.address));
    (cluster.nodes[0].up, cluster.nodes[1].up) = (false, false);
    for at in 0..2 {
        let (now, core) = (cluster.now(), &mut cluster.nodes[2].core);
        for event in core.group.confchg(now.mono, &all[at + 1..], &all[at..=at]) {
            core.handle_input(now, Input::Group(&event));
        }
        cluster.drain(2);
        cluster.wait(Duration::from_millis(100));
    }
    assert_eq!(cluster.dcs(), [2]);
}

#[test]
fn a_node_joins_once_its_attribute_manager_listens() {
    let mut cluster = Cluster::new(2);
    cluster.nodes[1].has_attributes = false;
    cluster.start();
    cluster.wait(Duration::from_secs(25));
    assert_eq!(cluster.states()[1], State::Starting);
    cluster.nodes[1].has_attributes = true;
    cluster.wait(Duration::from_secs(1));
    assert_eq!(cluster.states(), [State::Idle, State::NotDc]);
}

#[test]
fn throttling_under_high_load_is_logged_once() {
    let mut cluster = Cluster::new(1);
    cluster.start();
    let now = cluster.now();
    for load in [0.1, 30.0, 31.0] {
        let sample = super::transition::throttle::Sample { cib: 0.0, load };
        cluster.nodes[0].core.handle_input(now, Input::Load(sample));
    }
    cluster.drain(0);
    let lines = cluster.nodes[0].log.iter().filter(|line| line.contains("High CPU load detected"));
    assert_eq!(lines.count(), 1);
}

#[test]
fn a_missing_node_is_waited_for() {
    let mut cluster = Cluster::new(3);
    cluster.nodes[2].up = false;
    cluster.start();
    cluster.wait(Duration::from_secs(15));
    assert_eq!(cluster.dcs(), [0_usize; 0], "dc-deadtime is not over");
    cluster.wait(Duration::from_secs(6));
    assert_eq!(cluster.dcs(), [0]);
}

#[test]
fn a_node_that_left_before_its_controller_was_seen_is_not_recorded_as_down() {
    let mut cluster = Cluster::new(2);
    cluster.nodes[1].up = false;
    let (now, members) = (cluster.now(), &[NodeId(1), NodeId(2)]);
    for input in [Input::Start, Input::Quorum { quorate: true, ring: 1, members }] {
        cluster.nodes[0].core.handle_input(now, input);
        cluster.drain(0);
    }
    cluster.membership(&[]);
    cluster.wait(Duration::from_secs(25));
    assert_eq!(cluster.dcs(), [0]);
    let written = cluster.nodes[0].cib.iter().filter_map(|request| request.data.as_ref());
    let states = written.flat_map(Element::descendants).filter(|it| it.name() == "node_state");
    let names = Vec::from_iter(states.filter_map(|it| it.get("uname")));
    assert!(names.contains(&"n1") && !names.contains(&"n2"), "{names:?}");
}

#[test]
fn a_member_that_leaves_without_ever_having_joined_becomes_unseen() {
    let mut cluster = Cluster::new(3);
    cluster.nodes[2].up = false;
    cluster.start();
    cluster.wait(Duration::from_secs(25));
    let (now, members) = (cluster.now(), &[NodeId(1), NodeId(2), NodeId(3)]);
    cluster.nodes[0].core.handle_input(now, Input::Quorum { quorate: true, ring: 5, members });
    cluster.drain(0);
    cluster.membership(&[]);
    let deletes = |it: &CibRequest| {
        it.section.as_deref() == Some("/cib/status/node_state[@id='3'][not(@expected)]")
    };
    assert!(cluster.nodes[0].cib.iter().any(deletes));
}

#[test]
fn the_dc_plans_only_after_the_group_has_caught_up_with_a_merge() {
    let mut cluster = Cluster::new(3);
    cluster.nodes[2].up = false;
    cluster.start();
    cluster.wait(Duration::from_secs(25));
    let (now, planned) = (cluster.now(), cluster.next_graph);
    let members = &[NodeId(1), NodeId(2), NodeId(3)];
    for input in
        [Input::Quorum { quorate: true, ring: 100, members }, Input::Suspect(Some(NodeId(2)))]
    {
        cluster.nodes[0].core.handle_input(now, input);
        cluster.drain(0);
    }
    assert_eq!(cluster.next_graph, planned);
    cluster.run();
    assert_eq!(cluster.next_graph, planned + 1);
}

#[test]
fn the_next_node_takes_over_from_a_dead_dc() {
    let mut cluster = Cluster::new(3);
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    cluster.crash(0);
    cluster.wait(Duration::from_millis(100));
    assert_eq!(cluster.dcs(), [1], "{:#?}", cluster.nodes[1].log);
    assert_eq!(cluster.states()[1..], [State::Idle, State::NotDc]);
    let wrote_quorum = cluster.nodes[1]
        .cib
        .iter()
        .any(|request| request.data.as_ref().is_some_and(|data| data.get("dc-uuid") == Some("2")));
    assert!(wrote_quorum);
}

#[test]
fn a_node_that_returns_under_a_new_name_joins() {
    let mut cluster = Cluster::new(3);
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    cluster.crash(2);
    cluster.wait(Duration::from_secs(1));
    let mut node = Node::new(3, 203, 3);
    let names = [(1, "n1"), (2, "n2"), (3, "db3")].map(|(id, name)| (NodeId(id), name.into()));
    node.core.group = Group::new(node.address, "db3", false);
    node.core.group.set_names(names.into());
    node.core.handle_input(cluster.now(), Input::Start);
    cluster.nodes[2] = node;
    cluster.drain(2);
    cluster.membership(&[]);
    cluster.wait(Duration::from_secs(2));
    assert_eq!(cluster.states(), [State::Idle, State::NotDc, State::NotDc]);
    let written = cluster.nodes[0].cib.iter().filter_map(|request| request.data.as_ref());
    let mut nodes = written.flat_map(Element::descendants).filter(|it| it.name() == "node");
    assert!(nodes.any(|it| (it.id(), it.get("uname")) == (Some("3"), Some("db3"))));
}

#[test]
fn a_node_missing_from_the_ring_is_marked_lost() {
    let mut cluster = Cluster::new(3);
    let member = |id: u32, more: &str| {
        format!("<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' {more}/>")
    };
    // Nodes 4 to 6 are in no ring that these controllers have seen.
    cluster.status = member(1, "")
        + &member(4, "expected='member'")
        + &member(5, "in_ccm='17000' expected='member'")
        + &member(6, "");
    cluster.status =
        cluster.status.replace("in_ccm='true' crmd='online' in_ccm", "crmd='online' in_ccm");
    cluster.status += "<node_state id='rem' uname='rem' remote_node='true' in_ccm='true'/>";
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    let planned = |id: &str| {
        let states = cluster.planned.child("status").unwrap().children();
        let state = states.into_iter().find(|state| state.id() == Some(id)).unwrap();
        (state.get("in_ccm").unwrap(), state.get("crmd").unwrap_or("-"))
    };
    assert_eq!(planned("1"), ("true", "online"));
    assert_eq!(planned("4"), ("false", "offline"));
    assert_eq!(planned("5"), ("false", "offline"));
    assert_eq!(planned("rem"), ("true", "-"));
    assert!(cluster.planned.descendants().all(|it| it.get("uname") != Some("n6")), "it is unseen");
    let written = cluster.nodes[0]
        .cib
        .iter()
        .filter_map(|request| request.data.as_ref()?.at(&["node_state"]));
    let sent = written.filter(|state| state.get("uname") == Some("n4"));
    assert!(sent.into_iter().any(|state| state.get("in_ccm") == Some("false")));
}

#[test]
fn a_request_to_shut_down_becomes_an_attribute() {
    let mut cluster = Cluster::new(3);
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    let now = cluster.now();
    cluster.nodes[2].core.handle_input(now, Input::Shutdown);
    cluster.drain(2);
    cluster.run();
    let requested = cluster.nodes[0].attrd.iter().any(|update| {
        update.get("attr_name") == Some("shutdown") && update.get("attr_host") == Some("n3")
    });
    assert!(requested, "{:#?}", cluster.nodes[0].attrd);
}

/// A patch set that creates `element` below `path`.
fn created(path: &str, element: Element) -> Element {
    let change = Element::new("change").with("operation", "create").with("path", path);
    Element::new("diff").with("format", "2").with_child(change.with_child(element))
}

const START_D: &str = "<synapse id='0'><action_set><rsc_op id='1' operation='start' \
    operation_key='D_start_0' on_node='n2' on_node_uuid='2'><primitive id='D' class='ocf' \
    provider='heartbeat' type='Dummy'/><attributes crm_feature_set='3.16.1' \
    CRM_meta_timeout='20000' CRM_meta_name='start'/></rsc_op></action_set><inputs/></synapse>";

/// Starts D on node 2 with result `rc` and delivers the CIB change to the DC.
fn start_d(rc: i32) -> Cluster {
    let mut cluster = Cluster::new(2);
    cluster.graph = START_D.to_owned();
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    let exec = cluster.nodes[1].executor.iter().find(|c| c.get("lrmd_op") == Some("lrmd_rsc_exec"));
    let key = exec
        .and_then(|c| c.at(&["lrmd_calldata", "lrmd_rsc"]))
        .and_then(|rsc| rsc.get("lrmd_rsc_userdata_str"))
        .expect("the start reached the executor")
        .to_owned();
    assert_eq!(cluster.states()[0], State::TransitionEngine);
    cluster.graph.clear();
    let result = Element::new("lrmd_notify")
        .with("lrmd_op", "lrmd_rsc_exec")
        .with("lrmd_rsc_id", "D")
        .with("lrmd_rsc_action", "start")
        .with("lrmd_rsc_interval", "0")
        .with("lrmd_timeout", "20000")
        .with("lrmd_callid", "1")
        .with("lrmd_exec_rc", rc.to_string())
        .with("lrmd_exec_op_status", "0")
        .with("lrmd_rsc_userdata_str", key)
        .with("lrmd_run_time", "1000");
    let now = cluster.now();
    cluster.nodes[1].cib.clear();
    cluster.nodes[1].core.handle_input(now, Input::ExecutorNotification(&result));
    cluster.drain(1);
    let written = cluster.nodes[1].cib[0].data.clone().unwrap();
    let state = written.child("node_state").unwrap().clone();
    let diff = created("/cib/status", state);
    let now = cluster.now();
    cluster.nodes[0].core.handle_input(now, Input::CibChanged(&diff));
    cluster.drain(0);
    cluster.run();
    cluster
}

#[test]
fn an_action_goes_to_its_node_and_its_result_ends_the_transition() {
    let cluster = start_d(0);
    assert_eq!(cluster.states()[0], State::Idle, "{:#?}", cluster.nodes[0].log);
    let log = cluster.nodes[0].log.join("\n");
    assert!(log.contains("Initiating start operation D_start_0 on n2"), "{log}");
    assert!(log.contains("(Complete=1, Pending=0"), "{log}");
    assert!(cluster.nodes[1].log.join("\n").contains("Result of start operation for D on n2: ok"));
}

#[test]
fn a_failed_start_is_counted_and_rescheduled() {
    let cluster = start_d(1);
    let log = cluster.nodes[0].log.join("\n");
    assert!(log.contains("Event failed"), "{log}");
    let counted = cluster.nodes[0].attrd.iter().flat_map(|update| update.children()).any(|op| {
        op.get("attr_name") == Some("fail-count-D#start_0")
            && op.get("attr_value") == Some("INFINITY")
            && op.get("attr_host") == Some("n2")
    });
    assert!(counted, "{:#?}", cluster.nodes[0].attrd);
    assert_eq!(cluster.states()[0], State::Idle);
}

#[test]
fn a_dead_nodes_actions_fail() {
    let mut cluster = Cluster::new(3);
    cluster.graph = START_D.to_owned();
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    assert_eq!(cluster.states()[0], State::TransitionEngine);
    cluster.graph.clear();
    cluster.crash(1);
    cluster.wait(Duration::from_millis(100));
    assert_eq!(cluster.states()[0], State::Idle, "{:#?}", cluster.nodes[0].log);
    assert!(cluster.nodes[0].log.join("\n").contains("Node failure"));
}

#[test]
fn the_dc_does_not_wait_for_the_actions_of_a_node_that_has_shut_down() {
    let mut cluster = Cluster::new(3);
    cluster.graph = format!(
        "{START_D}<synapse id='9'><action_set><crm_event id='9' operation='do_shutdown' \
         operation_key='do_shutdown-n2' on_node='n2' on_node_uuid='2'><attributes \
         CRM_meta_on_node='n2' CRM_meta_op_no_wait='true'/><downed><node id='2'/></downed>\
         </crm_event></action_set><inputs/></synapse>"
    );
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    assert_eq!(cluster.states()[0], State::TransitionEngine);
    cluster.graph.clear();
    cluster.kill_controller(1);
    cluster.wait(Duration::from_millis(100));
    assert_eq!(cluster.states()[0], State::Idle, "{:#?}", cluster.nodes[0].log);
}

#[test]
fn malformed_messages_do_not_panic() {
    let mut cluster = Cluster::new(2);
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    let tasks = [
        "vote",
        "no-vote",
        "join_announce",
        "join_offer",
        "join_request",
        "join_ack_nack",
        "join_confirm",
        "lrm_invoke",
        "lrm_delete",
        "lrm_fail",
        "probe_again",
        "throttle",
        "clear_failcount",
        "ping",
        "node-info",
        "rm_node_cache",
        "noop",
        "dance",
        "",
    ];
    let datas = [
        "<none/>",
        "<rsc_op operation='cancel'><primitive id='D' class='ocf' type='x'/></rsc_op>",
        "<rsc_op operation='start' on_node='elsewhere'/>",
        "<rsc_op mode='cib'><primitive type='x'/></rsc_op>",
    ];
    for task in tasks {
        for to in ["crmd", "dc", "lrmd", "tengine", "cib", "unknown", ""] {
            for data in datas {
                let mut message = Element::new("m")
                    .with("t", "crmd")
                    .with("subt", "request")
                    .with("crm_task", task)
                    .with("crm_sys_to", to)
                    .with("crm_sys_from", "x")
                    .with("join_id", "99999999999")
                    .with("election-id", "-3");
                message.push(Element::new("crm_xml").with_child(xml::parse(data).unwrap()));
                let now = cluster.now();
                cluster.nodes[0].core.handle_input(
                    now,
                    Input::ClientMessage { client: "client", user: "root", message: &message },
                );
                message.set("src", "n2");
                let event =
                    Event::Message { from: NodeId(2), name: "n2".into(), xml: message.clone() };
                cluster.nodes[0].core.handle_input(now, Input::Group(&event));
                cluster.drain(0);
                cluster.run();
            }
        }
    }
}

impl Cluster {
    /// Kills a controller while its node stays in the ring.
    fn kill_controller(&mut self, at: usize) {
        self.nodes[at].up = false;
        let left = [self.nodes[at].address];
        let members: Vec<Address> =
            self.nodes.iter().filter(|node| node.up).map(|node| node.address).collect();
        for other in 0..self.nodes.len() {
            if self.nodes[other].up {
                let now = self.now();
                let node = &mut self.nodes[other];
                node.core.handle_input(now, Input::GroupLeaving(&[left[0].node]));
                for event in node.core.group.confchg(now.mono, &members, &left) {
                    node.core.handle_input(now, Input::Group(&event));
                }
                self.drain(other);
            }
        }
        self.run();
    }

    fn n_scheduled(&self) -> u32 {
        self.next_graph
    }
}

#[test]
fn a_killed_controller_gets_a_grace_period() {
    for (victim, dc) in [(1, 0), (0, 1)] {
        let mut cluster = Cluster::new(3);
        cluster.start();
        cluster.wait(Duration::from_secs(1));
        let before = cluster.n_scheduled();
        cluster.kill_controller(victim);
        cluster.wait(Duration::from_millis(1500));
        assert_eq!(cluster.n_scheduled(), before, "nothing is recovered yet");
        let sent = cluster.nodes[dc]
            .cib
            .iter()
            .filter_map(|request| request.data.as_ref())
            .any(|d| d.descendants().any(|e| e.get("crmd") == Some("offline")));
        assert!(!sent);
        cluster.wait(Duration::from_millis(1000));
        assert!(cluster.n_scheduled() > before, "it did not come back");
        assert_eq!(cluster.dcs(), [dc]);
        assert_eq!(cluster.nodes[dc].core.state(), State::Idle);
    }
}

/// Sends an executor request of `user` to node 1. Returns the cluster and the client's replies.
fn request_lrm(user: &str, task: &str) -> (Cluster, Vec<Element>) {
    let mut cluster = Cluster::new(1);
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    let request = xml::parse(&format!(
        "<m t='crmd' subt='request' crm_task='{task}' crm_sys_to='crmd' crm_host_to='n1' \
         reference='r'><crm_xml><rsc_op transition-key='0:9:0:xxxxxxxx-xrsc-opxx-xcrm-resourcexxxx' \
         on_node='n1'><primitive id='D' class='ocf' provider='heartbeat' type='Dummy'/>\
         <attributes crm_feature_set='3.16.1'/></rsc_op></crm_xml></m>"
    ))
    .unwrap();
    let now = cluster.now();
    cluster.nodes[0]
        .core
        .handle_input(now, Input::ClientMessage { client: "c1", user, message: &request });
    let mut sent = Vec::new();
    while let Some(output) = cluster.nodes[0].core.poll_output() {
        match output {
            Output::Client(client, message) if client == "c1" => sent.push(message),
            Output::Cib(tag, request) => {
                // Only the permission check runs as another user; deny it with `EACCES`.
                let rc = if request.user.is_some() { -13 } else { 0 };
                cluster.nodes[0].cib.push(request);
                cluster.nodes[0].core.handle_input(now, Input::CibReply { tag, rc, output: None });
            }
            Output::Executor(tag, command) => {
                cluster.nodes[0].executor.push(command);
                cluster.nodes[0].core.handle_input(now, Input::ExecutorReply { tag, rc: 0 });
            }
            _ => {}
        }
    }
    (cluster, sent)
}

fn rc_of(message: &Element) -> Option<String> {
    let op = message.descendants().find(|element| element.name() == "lrm_rsc_op")?;
    op.get("rc-code").map(str::to_owned)
}

#[test]
fn failing_and_deleting_need_permission() {
    // OCF result 4 is "insufficient privileges".
    for (user, task, rc) in [
        ("root", "lrm_fail", "0"),
        ("root", "lrm_delete", "0"),
        ("mallory", "lrm_fail", "4"),
        ("mallory", "lrm_delete", "4"),
    ] {
        let (cluster, sent) = request_lrm(user, task);
        assert_eq!(sent.len(), 1, "{user} {task}");
        assert_eq!(sent[0].get("crm_task"), Some("lrm_invoke"));
        assert_eq!(rc_of(&sent[0]).as_deref(), Some(rc), "{user} {task}: {}", sent[0]);
        let deleted = cluster.nodes[0]
            .executor
            .iter()
            .any(|command| command.get("lrmd_op") == Some("lrmd_rsc_unregister"));
        assert_eq!(deleted, user == "root" && task == "lrm_delete");
    }
}

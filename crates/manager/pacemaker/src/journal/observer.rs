//! Derives journal events from the quorum changes, membership changes and CIB patches that the
//! controller receives. Does no I/O.
//!
//! Operation results and the DC are read from CIB patches, which every node receives. So they are
//! also recorded for nodes that run upstream Pacemaker.

use std::collections::BTreeSet;
use std::time::Duration;

use ::cib::patch;
use base::NodeId;
use events::recorder::Input;
use events::{Draft, EventData, NodeState};
use xml::Element;

use super::drafts;
use crate::cluster::group::{Event as GroupEvent, Group};
use crate::cluster::peers::{Change, PeerChange};

/// How far this controller has joined the cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Starting,
    /// It is in the process group, and has not had quorum yet.
    InGroup,
    Joined,
}

#[derive(Debug, Default)]
pub struct Observer {
    ring: u64,
    is_quorate: Option<bool>,
    ring_members: Vec<NodeId>,
    /// A change of quorum that is held back until the lost nodes have been recorded.
    quorum: Option<Draft>,
    /// The nodes that run a controller.
    online: BTreeSet<NodeId>,
    phase: Phase,
    dc: Option<NodeId>,
    /// The nodes whose controllers send no heartbeats.
    silent: Vec<String>,
}

fn name(group: &Group, id: NodeId) -> String {
    group.name_of(id).map_or_else(|| format!("node {id}"), str::to_owned)
}

/// The name of the node with this id in the CIB. The id of a remote node is its name.
fn name_of_uuid(group: &Group, uuid: &str) -> String {
    uuid.parse().ok().and_then(|id| group.name_of(NodeId(id))).unwrap_or(uuid).to_owned()
}

/// Whether the change sets `attribute`.
fn sets(change: &patch::Change<'_>, attribute: &str) -> bool {
    let mut list = change.raw.child("change-list").into_iter().flat_map(Element::children);
    list.any(|one| one.get("name") == Some(attribute) && one.get("operation") == Some("set"))
}

impl Observer {
    fn node(&self, name: String, state: NodeState) -> Input {
        let (subject, ring) = (format!("node {name}"), self.ring);
        let draft = Draft::new(EventData::Node { state }).on(name);
        Input::Draft(draft.shared(subject, format!("{state:?} {ring}")))
    }

    /// Returns the held-back change of quorum once all lost nodes are recorded, and this node's
    /// join once it first has quorum.
    fn settled(&mut self, group: &Group) -> Vec<Input> {
        let is_settled = self.online.iter().all(|node| self.ring_members.contains(node));
        let mut inputs = Vec::from_iter(self.quorum.take_if(|_| is_settled).map(Input::Draft));
        // A starting node is briefly in a ring of its own, which is not the cluster.
        if self.is_quorate == Some(true) && self.phase == Phase::InGroup {
            self.phase = Phase::Joined;
            inputs.push(self.node(group.own_name().to_owned(), NodeState::Online));
        }
        inputs
    }

    pub fn on_quorum(
        &mut self,
        group: &Group,
        quorate: bool,
        ring: u64,
        members: &[NodeId],
    ) -> Vec<Input> {
        (self.ring, self.ring_members) = (ring, members.to_vec());
        let earlier = self.quorum.take().map(Input::Draft);
        if self.is_quorate.replace(quorate) != Some(quorate) {
            // Two partitions may have the same ring number.
            let subject = format!("quorum {}", members.iter().min().map_or(0, |first| first.0));
            let members = members.iter().map(|id| name(group, *id)).collect();
            let draft = Draft::new(EventData::Quorum { quorate, members });
            self.quorum = Some(draft.shared(subject, format!("{quorate} {ring}")));
        }
        earlier.into_iter().chain(self.settled(group)).collect()
    }

    /// Handles an event of the controllers' process group.
    pub fn on_group(&mut self, group: &Group, event: &GroupEvent) -> Vec<Input> {
        match event {
            GroupEvent::Peer(PeerChange { peer, what: Change::Online(_) }) => {
                let (state, should_record) = if peer.online {
                    // To a node that is still joining, all peers seem new.
                    let is_established = self.phase != Phase::Starting && self.dc.is_some();
                    (NodeState::Online, self.online.insert(peer.id) && is_established)
                } else if peer.went_down {
                    (NodeState::Lost, self.online.remove(&peer.id))
                } else {
                    (NodeState::Offline, self.online.remove(&peer.id))
                };
                Vec::from_iter(should_record.then(|| self.node(name(group, peer.id), state)))
            }
            GroupEvent::Membership { .. } => {
                if self.phase == Phase::Starting {
                    self.phase = Phase::InGroup;
                }
                self.settled(group)
            }
            _ => Vec::new(),
        }
    }

    /// Each node records these itself, because the silent node may be the reporter.
    pub fn on_silent(&mut self, group: &Group, nodes: &[String], after: Duration) -> Vec<Input> {
        let before = std::mem::replace(&mut self.silent, nodes.to_vec());
        let change = |node: String| {
            let data = match (before.contains(&node), nodes.contains(&node)) {
                (false, true) => EventData::Unresponsive { for_s: after.as_secs_f64() },
                (true, false) => EventData::Responsive {},
                _ => return None,
            };
            Some(Input::Draft(Draft::new(data).on(node)))
        };
        let is_online = |id: &&NodeId| group.peers().get(**id).is_some_and(|it| it.online);
        self.online.iter().filter(is_online).map(|id| name(group, *id)).filter_map(change).collect()
    }

    /// Records this node as offline, because its controller is about to exit.
    pub fn on_exit(&mut self, group: &Group) -> Vec<Input> {
        let was_online = self.online.remove(&group.own_id());
        let left = was_online.then(|| self.node(group.own_name().to_owned(), NodeState::Offline));
        left.into_iter().collect()
    }

    /// Handles a CIB patch. If it replaces the whole document, its content produces no events.
    pub fn on_patch(&mut self, group: &Group, patch: &Element, is_replacement: bool) -> Vec<Input> {
        let mut inputs = Vec::new();
        let version = || patch::versions(patch).map(|(_, to)| to.to_string()).unwrap_or_default();
        for change in patch::changes(patch) {
            let Some(element) = change.element else { continue };
            match element.name() {
                "cib" => {
                    let dc = element.get("dc-uuid").and_then(|id| id.parse().ok()).map(NodeId);
                    if std::mem::replace(&mut self.dc, dc) != dc {
                        inputs.push(Input::Dc(dc));
                    }
                    if let Some(dc) = dc.filter(|_| !is_replacement && sets(&change, "dc-uuid")) {
                        let draft = Draft::new(EventData::Dc {}).on(name(group, dc));
                        inputs.push(Input::Draft(draft.shared(format!("dc {dc}"), version())));
                    }
                }
                _ if is_replacement => {}
                "node_state" if element.has("remote_node") => {
                    let is_up = !matches!(element.get("in_ccm"), None | Some("false" | "0"));
                    if sets(&change, "in_ccm") || change.operation == "create" && is_up {
                        let state = if is_up { NodeState::Online } else { NodeState::Offline };
                        inputs.push(self.node(element.id().unwrap_or_default().to_owned(), state));
                    }
                }
                // `lrm` elements are skipped: a joining node sends its whole old history in one.
                "lrm_resource" | "lrm_rsc_op" => {
                    let is_new = change.operation == "create"
                        || ["transition-magic", "call-id"].iter().any(|name| sets(&change, name));
                    let node = drafts::ids_in(change.path).next().filter(|_| is_new);
                    let Some(node) = node.map(|uuid| name_of_uuid(group, uuid)) else { continue };
                    let entries = std::iter::once(element).chain(element.children());
                    let results = entries.filter_map(|entry| drafts::action(entry, &node));
                    inputs.extend(results.map(Input::Draft));
                }
                _ => {}
            }
        }
        inputs
    }
}

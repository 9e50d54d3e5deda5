//! Reads votes, members and links from Corosync.

use std::collections::BTreeMap;
use std::os::fd::BorrowedFd;

use base::NodeId;
use corosync_client::cfg::Cfg;
use corosync_client::cmap::Cmap;
use corosync_client::quorum::engine_lacks_provider;
use corosync_client::votequorum::{Event, FLAG_QDEVICE_CAST_VOTE, FLAG_QUORATE, Info, Votequorum};
use corosync_client::{CsError, TRACK_CHANGES, TRACK_CURRENT};
use health::obstacle::{self, Obstacle};
use status::problems::{Link, Observed, Verdict, Votes, Witness};

use super::replace;
use status::readings::{Engine, Member};

/// `Info::state` of a member.
const MEMBER: u32 = 1;

pub(crate) struct Corosync {
    quorum: Votequorum,
    cfg: Cfg,
    cmap: Cmap,
    ring_id: Option<String>,
    /// The configured nodes and their names. Read again after each notification.
    nodes: Option<BTreeMap<u32, Option<String>>>,
    /// The node id and the votes of each member.
    members: Vec<(u32, u32)>,
}

pub(crate) struct Report {
    votes: Votes,
    witness: Option<Witness>,
    links: Vec<Link>,
    sick: Vec<Verdict<String>>,
    obstacles: Vec<Obstacle<String>>,
    silent_dc: Option<String>,
    silent_nodes: Vec<String>,
    absent: Vec<String>,
    pub engine: Engine,
    /// The name of this node, if the node list or the CIB has it.
    pub node: Option<String>,
}

impl Report {
    /// Stores the report, or without one what is known then. Returns whether anything changed.
    pub fn store(report: Option<&Report>, observed: &mut Observed) -> bool {
        let lacks_provider = report.is_none() && engine_lacks_provider() == Ok(true);
        replace(&mut observed.votes, report.map(|it| it.votes))
            | replace(&mut observed.lacks_quorum_provider, lacks_provider)
            | replace(&mut observed.witness, report.and_then(|it| it.witness.clone()))
            | replace(&mut observed.links, report.map(|it| it.links.clone()).unwrap_or_default())
            | replace(&mut observed.sick, report.map(|it| it.sick.clone()).unwrap_or_default())
            | replace(
                &mut observed.obstacles,
                report.map(|it| it.obstacles.clone()).unwrap_or_default(),
            )
            | replace(
                &mut observed.engine_exit,
                report.is_none().then(super::absence::engine_exit).flatten(),
            )
            | replace(&mut observed.absent, report.map(|it| it.absent.clone()).unwrap_or_default())
            | replace(
                &mut observed.silent_nodes,
                report.map(|it| it.silent_nodes.clone()).unwrap_or_default(),
            )
            | replace(&mut observed.silent_dc, report.and_then(|it| it.silent_dc.clone()))
            | replace(&mut observed.is_engine_only, base::paths::is_engine_only())
    }
}

impl Corosync {
    pub fn connect() -> Result<Corosync, CsError> {
        let mut quorum = Votequorum::connect()?;
        quorum.track_start(0, TRACK_CURRENT | TRACK_CHANGES)?;
        Ok(Corosync {
            quorum,
            cfg: Cfg::connect()?,
            cmap: Cmap::connect()?,
            ring_id: None,
            nodes: None,
            members: Vec::new(),
        })
    }

    pub fn fd(&self) -> BorrowedFd<'_> {
        self.quorum.fd()
    }

    /// Reads the notifications, and returns whether there were any.
    pub fn drain(&mut self) -> Result<bool, CsError> {
        let mut any = false;
        while let Some(event) = self.quorum.dispatch()? {
            if let Event::NodeList { ring, .. } = event {
                self.ring_id = Some(ring.to_string());
            }
            (any, self.nodes) = (true, None);
        }
        Ok(any)
    }

    pub fn votes(&mut self) -> Result<Votes, CsError> {
        Ok(votes_of(&self.quorum.info(NodeId(0))?))
    }

    /// `name_in_cib` names the nodes that have no name in `corosync.conf`.
    pub fn report(
        &mut self,
        name_in_cib: impl Fn(u32) -> Option<String>,
    ) -> Result<Report, CsError> {
        // Node id 0 means this node.
        let own = self.quorum.info(NodeId(0))?;
        let nodes = match self.nodes.take() {
            Some(nodes) => nodes,
            None => self.read_nodes()?,
        };
        let known_name = |id: u32| name_in_cib(id).or_else(|| nodes.get(&id)?.clone());
        let name = |id: u32| known_name(id).unwrap_or_else(|| id.to_string());
        let members = self.members.iter();
        let mut engine = Engine {
            node_id: own.node.0,
            ring_id: self.ring_id.clone(),
            members: members.map(|&(id, votes)| Member { id, name: name(id), votes }).collect(),
            token_timeout_ms: self.cmap.get_u32("runtime.config.totem.token").ok().flatten(),
            quorum_options: super::quorum_options::read(&mut self.cmap, &own, &self.members),
            ..Engine::default()
        };
        let mut links = Vec::new();
        for id in nodes.keys().copied().filter(|id| *id != own.node.0) {
            let Ok(status) = self.cfg.node_status(NodeId(id)) else { continue };
            for (link, number) in status.links.into_iter().zip(0..).filter(|(it, _)| it.enabled) {
                links.push(Link { peer: name(id), number, up: link.connected });
                engine.addresses.insert((name(id), number), link.destination);
                engine.own_addresses.insert(number, link.source);
            }
        }
        let mut text = |key| self.cmap.get_str(key).ok().flatten();
        let verdicts = Verdict::parse_all(&text(health::KEY).unwrap_or_default());
        let obstacles = Obstacle::parse_all(&text(obstacle::KEY).unwrap_or_default());
        let is_absent = |id: &u32| self.members.iter().all(|(member, _)| member != id);
        let has_vote = |info: &Info| info.flags & FLAG_QDEVICE_CAST_VOTE != 0;
        let witness = text("quorum.device.net.host").map(|host| {
            let infos =
                self.members.iter().filter_map(|(id, _)| self.quorum.info(NodeId(*id)).ok());
            Witness {
                host,
                votes: own.qdevice_votes,
                is_counted: has_vote(&own),
                without_vote: infos.filter(|it| !has_vote(it)).map(|it| name(it.node.0)).collect(),
                trouble: text(witness::TROUBLE_KEY).filter(|why| !why.is_empty()),
                has_leases: text(witness::MEMORY_KEY)
                    .and_then(|it| serde_json::from_str::<witness::client::Memory>(&it).ok())
                    .is_some_and(|it| it.is_leased()),
            }
        });
        let report = Report {
            witness,
            votes: votes_of(&own),
            links,
            sick: verdicts.iter().map(|it| it.named(name)).collect(),
            obstacles: obstacles.iter().map(|it| it.named(name)).collect(),
            silent_dc: text(pacemaker_client::controld::SILENT_DC_KEY),
            silent_nodes: text(pacemaker_client::controld::SILENT_NODES_KEY)
                .unwrap_or_default()
                .split_whitespace()
                .map(str::to_owned)
                .collect(),
            absent: nodes.keys().copied().filter(is_absent).map(name).collect(),
            engine,
            node: known_name(own.node.0),
        };
        self.nodes = Some(nodes);
        Ok(report)
    }

    fn read_nodes(&mut self) -> Result<BTreeMap<u32, Option<String>>, CsError> {
        let entries: BTreeMap<_, _> = self.cmap.entries("nodelist.node.")?.into_iter().collect();
        let mut nodes = BTreeMap::new();
        for (key, value) in &entries {
            let id = value.as_i128().and_then(|id| u32::try_from(id).ok());
            if let (Some(prefix), Some(id)) = (key.strip_suffix("nodeid"), id) {
                let name = entries.get(&format!("{prefix}name")).and_then(|name| name.as_str());
                nodes.insert(id, name.map(str::to_owned));
            }
        }
        // Without a node list, only the runtime keys name the nodes. They outlast a node's removal.
        let has_list = !nodes.is_empty();
        for (key, value) in self.cmap.entries("runtime.members.")? {
            if let Some(id) = key.split('.').nth(2).and_then(|id| id.parse().ok())
                && (!has_list || value.as_str() == Some("joined"))
            {
                nodes.entry(id).or_default();
            }
        }
        let infos = nodes.keys().filter_map(|id| self.quorum.info(NodeId(*id)).ok());
        self.members =
            infos.filter(|it| it.state == MEMBER).map(|it| (it.node.0, it.votes)).collect();
        Ok(nodes)
    }
}

fn votes_of(own: &Info) -> Votes {
    Votes {
        quorate: own.flags & FLAG_QUORATE != 0,
        total: own.total_votes,
        expected: own.expected_votes,
        highest_expected: own.highest_expected,
        needed: own.quorum,
    }
}

//! Merges the journals of events of all nodes. The CIB managers relay the requests, as they do for
//! [`peers`](super::peers).

use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, Instant};

use cib::ResultCode;
use events::{Collection, Event, EventData, EventId, Filter, Journal};
use pacemaker_client::cib::{self as client, Live, Op, Request, call};
use xml::Element;

/// How long a node may take to answer one request.
pub const REPLY_TIMEOUT: Duration = Duration::from_secs(5);

/// Why the journal of an offline node was not read.
pub const OFFLINE: &str = "it is offline";

/// The events of the whole cluster.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Timeline {
    /// In causal order, oldest first.
    pub events: Vec<Event>,
    /// The nodes whose journals were not read. Their events are still listed for the times when
    /// they shared a partition with a node that answered.
    pub unreachable: Vec<Unreachable>,
}

/// A node whose journal was not read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unreachable {
    pub node: String,
    /// Such as "it is offline".
    pub why: String,
}

/// Reads this node's journal and completes it with those of the other nodes. If the cluster is down
/// on this node, returns what this node recorded. Blocks for [`REPLY_TIMEOUT`] if a node does not
/// answer; [`Journal::read`] reads this node's journal alone.
///
/// # Errors
/// The caller may not read the journal. The message is for the user.
pub fn read(filter: &Filter) -> Result<Timeline, String> {
    let mut collection = Collection::new(filter);
    let local = collection.add_journal(&Journal::local());
    let unreadable = |error: &io::Error, why: &str| {
        format!(
            "cannot read {}: {error}, and {why}. Only root and hacluster may read it",
            base::paths::EVENTS
        )
    };
    let Some((manager, nodes)) = connect() else {
        local.map_err(|error| unreadable(&error, "the CIB manager is not reachable"))?;
        return Ok(Timeline { events: collection.into_events(), unreachable: stored_peers() });
    };
    let mut reader = Reader { manager, collection, unreachable: Vec::new() };
    let here = base::paths::host_name();
    let is_here = |node: &str| node.eq_ignore_ascii_case(&here);
    // Members of `haclient` cannot read the journal's files, so ask the local CIB manager.
    if let Err(error) = local {
        reader.fetch(None, None).map_err(|why| unreadable(&error, &why))?;
    }
    let (online, offline): (Vec<_>, Vec<_>) =
        nodes.into_iter().filter(|(node, _)| !is_here(node)).partition(|(_, online)| *online);
    offline.into_iter().for_each(|(node, _)| reader.skip(node, OFFLINE.to_owned()));
    reader.fetch_all(online.into_iter().map(|(node, _)| node));
    reader.unreachable.sort_by(|one, other| one.node.cmp(&other.node));
    Ok(Timeline { events: reader.collection.into_events(), unreachable: reader.unreachable })
}

/// Like [`read`], with the configuration's secrets masked.
///
/// # Errors
/// As for [`read`].
pub fn read_masked(filter: &Filter) -> Result<Timeline, String> {
    let mut timeline = read(filter)?;
    // The reason of a step may quote a node attribute.
    let may_have_secret = |event: &Event| match &event.data {
        EventData::Decision { ran, .. } => ran.iter().any(|it| it.cause.is_some()),
        data => data.says().is_some(),
    };
    if timeline.events.iter().any(may_have_secret) {
        let secrets = crate::secrets::of_this_node();
        timeline.events.iter_mut().for_each(|event| secrets.redact_event(event));
    }
    Ok(timeline)
}

/// Connects to the CIB manager. Returns the cluster nodes, and whether each is online.
fn connect() -> Option<(Live, Vec<(String, bool)>)> {
    let mut manager = Live::connect("cib_ro", "quorate").ok()?;
    // Omit child elements: the status section of a large cluster is megabytes in size.
    let mut query = |xpath: &str| {
        let options = call::XPATH | call::MULTIPLE | call::NO_CHILDREN | call::SCOPE_LOCAL;
        let request = Request { section: Some(xpath), options, ..Request::default() };
        match manager.call(Op::Query, &request, REPLY_TIMEOUT) {
            Ok(Some(found)) if found.name() == "xpath-query" => found.children().cloned().collect(),
            Ok(Some(found)) => vec![found],
            _ => Vec::new(),
        }
    };
    let (nodes, states) = (query("/cib/configuration/nodes/node"), query("/cib/status/node_state"));
    let is_online = |name: &str| {
        let state = states.iter().find(|state| state.get("uname") == Some(name));
        state
            .and_then(|state| state.get("crmd"))
            .is_some_and(|crmd| !matches!(crmd, "offline" | "0"))
    };
    let nodes =
        cluster_nodes(nodes.iter()).map(|name| (name.to_owned(), is_online(name))).collect();
    Some((manager, nodes))
}

fn cluster_nodes<'a>(nodes: impl Iterator<Item = &'a Element>) -> impl Iterator<Item = &'a str> {
    nodes.filter(|node| node.get("type") != Some("remote")).filter_map(|node| node.get("uname"))
}

/// The other nodes according to the CIB on disk, all listed as unreachable.
fn stored_peers() -> Vec<Unreachable> {
    let text = std::fs::read_to_string(base::paths::CIB.path().join("cib.xml")).unwrap_or_default();
    let Ok(cib) = xml::parse(&text) else { return Vec::new() };
    let here = base::paths::host_name();
    let nodes = cib.at(&["configuration", "nodes"]).into_iter().flat_map(Element::children);
    let why = "the cluster is not running on this node";
    cluster_nodes(nodes)
        .filter(|node| !node.eq_ignore_ascii_case(&here))
        .map(|node| Unreachable { node: node.to_owned(), why: why.to_owned() })
        .collect()
}

struct Reader<'a> {
    manager: Live,
    collection: Collection<'a>,
    unreachable: Vec<Unreachable>,
}

fn explain(rc: ResultCode) -> String {
    match rc {
        ResultCode::EACCES => "with ACLs enabled, only root and hacluster may read events".into(),
        ResultCode::EINVAL | ResultCode::EOPNOTSUPP => {
            "it runs a release that keeps no journal of events; read its logs instead".into()
        }
        ResultCode::ETIMEDOUT => {
            "it did not answer; check its disks, and that it runs a current release".into()
        }
        rc => rc.to_string(),
    }
}

impl Reader<'_> {
    fn skip(&mut self, node: String, why: String) {
        self.unreachable.push(Unreachable { node, why });
    }

    /// A request for the journal of `node`, continuing at `from`. `None` is this node.
    fn request<'n>(&self, node: Option<&'n str>, from: Option<EventId>) -> Request<'n> {
        let mut request = Element::new("events");
        request.push_text(self.collection.request(from));
        let options = if node.is_none() { call::SCOPE_LOCAL } else { 0 };
        Request { data: Some(request), host: node, options, ..Request::default() }
    }

    /// Adds the events of a reply. Returns where to continue, if the node has more.
    fn add(&mut self, answer: Option<Element>) -> Result<Option<EventId>, String> {
        let text = answer.map(|answer| answer.text().to_string()).unwrap_or_default();
        self.collection.add_reply(&text).map_err(|error| {
            format!("its reply is invalid: {error}; run `quorate timeline` on that node")
        })
    }

    /// Reads the events that the collection still lacks from one node; `None` is this node.
    fn fetch(&mut self, node: Option<&str>, mut from: Option<EventId>) -> Result<(), String> {
        loop {
            let answer = self.manager.call(Op::Kept, &self.request(node, from), REPLY_TIMEOUT);
            let next = self.add(answer.map_err(|failure| explain(failure.rc))?)?;
            if next <= from {
                return Ok(());
            }
            from = next;
        }
    }

    /// Asks all nodes at once, so that their timeouts do not add up. Nodes with more to send
    /// continue one by one, so that each record is transferred once.
    fn fetch_all(&mut self, nodes: impl Iterator<Item = String>) {
        let mut waiting = BTreeMap::new();
        for node in nodes {
            match self.manager.send(Op::Kept, &self.request(Some(&node), None)) {
                Ok(call) => drop(waiting.insert(call, node)),
                Err(error) => self.skip(node, error.to_string()),
            }
        }
        let deadline = Instant::now() + REPLY_TIMEOUT;
        let mut unfinished = Vec::new();
        while !waiting.is_empty()
            && let Ok(Some(event)) =
                self.manager.event(deadline.saturating_duration_since(Instant::now()))
        {
            let client::Event::Reply { call, rc, output } = event else { continue };
            let Some(node) = waiting.remove(&call) else { continue };
            match rc.ok().map_err(explain).and_then(|()| self.add(output)) {
                Ok(next) => unfinished.extend(next.map(|next| (node, next))),
                Err(why) => self.skip(node, why),
            }
        }
        waiting.into_values().for_each(|node| self.skip(node, explain(ResultCode::ETIMEDOUT)));
        for (node, from) in unfinished {
            if let Err(why) = self.fetch(Some(&node), Some(from)) {
                self.skip(node, why);
            }
        }
    }
}

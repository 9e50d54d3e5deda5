//! Reads the local cluster's current problems ([`status::problems`]), for commands and alert
//! programs.

use std::time::Duration;

use base::NodeId;
use cib::ResultCode;
use corosync_client::cfg::Cfg;
use corosync_client::votequorum::{FLAG_QUORATE, Votequorum};
use pacemaker_client::client::Client;
use status::View;
use status::problems::{Link, Observed, Problem, Votes, problems};

use crate::source::CibLocation;

/// The daemons to check, with their IPC services. The CIB manager and pacemakerd are not listed,
/// because the cluster state cannot be read without them.
const DAEMONS: [(&str, &str); 5] = [
    ("pacemaker-fenced", "stonith-ng"),
    ("pacemaker-execd", "lrmd"),
    ("pacemaker-attrd", "attrd"),
    ("pacemaker-schedulerd", "pengine"),
    ("pacemaker-controld", "crmd"),
];
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Reads the cluster state and lists its problems.
///
/// # Errors
/// The CIB cannot be read.
pub fn read(
    location: &CibLocation,
    tool: &'static str,
) -> Result<(View, Vec<Problem>), ResultCode> {
    let view = crate::query::cluster_state(location, tool)?;
    let found = of(&view);
    Ok((view, found))
}

/// Lists the problems in `view`. For the running local cluster, this also queries the daemons.
pub fn of(view: &View) -> Vec<Problem> {
    // A remote node has neither corosync nor daemons of its own.
    let observed = match view.live.as_ref().filter(|live| live.pacemakerd.is_some()) {
        None => Observed::default(),
        Some(_) => Observed {
            votes: votes(),
            links: links(view).unwrap_or_default(),
            daemons_down: daemons_down(),
            ..Observed::default()
        },
    };
    problems(Some(view), &observed)
}

/// The state of the local votequorum, if it responds.
pub fn votes() -> Option<Votes> {
    // Node id 0 selects the local node.
    let info = Votequorum::connect().ok()?.info(NodeId(0)).ok()?;
    Some(Votes {
        quorate: info.flags & FLAG_QUORATE != 0,
        total: info.total_votes,
        expected: info.expected_votes,
        highest_expected: info.highest_expected,
        needed: info.quorum,
    })
}

fn links(view: &View) -> Option<Vec<Link>> {
    let mut cfg = Cfg::connect().ok()?;
    let local = cfg.local_get().ok()?;
    let mut links = Vec::new();
    for node in view.sched.nodes.iter().filter(|node| node.online) {
        // The CIB identifies a cluster node by its corosync id.
        let id = node.id.parse().ok().map(NodeId).filter(|id| *id != local);
        let Some(status) = id.and_then(|id| cfg.node_status(id).ok()) else { continue };
        let enabled = (0..).zip(&status.links).filter(|(_, link)| link.enabled);
        links.extend(enabled.map(|(number, link)| Link {
            peer: node.name.to_string(),
            number,
            up: link.connected,
        }));
    }
    Some(links)
}

fn daemons_down() -> Vec<String> {
    let down = DAEMONS
        .iter()
        .filter(|(_, service)| Client::connect_within(service, CONNECT_TIMEOUT).is_err());
    down.map(|(daemon, _)| (*daemon).to_owned()).collect()
}

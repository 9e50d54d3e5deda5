//! Finds the harms in a forecast: a fencing, a loss of quorum, or a stop that the administrator has
//! not asked for.
//!
//! Source: `spec/forecast.md` §3.

use std::cell::LazyCell;

use base::text::shell_word;
use scheduler::ClusterState;
use scheduler::explain::list;
use scheduler::services::EXPENDABLE;

use crate::{Facts, Forecast, Forecaster, Loss, Voters};

/// What a command is meant to do. The stops and the fencing that it asks for are not harms.
#[derive(Clone, Debug, Default)]
pub struct Asked {
    /// Whether it changes the configuration as the administrator has written it. The stops that
    /// follow from that are asked for.
    pub stops: bool,
    pub fenced: Vec<String>,
    /// The nodes that it takes away, with or without fencing.
    pub absent: Vec<String>,
}

/// A consequence of a command for which it refuses, unless it is forced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Harm {
    /// `cut_off` are the remaining nodes that do not get the witness's vote.
    QuorumLoss {
        absent: Vec<String>,
        cut_off: Vec<String>,
    },
    /// A node would go while the resource is active there.
    LeftBehind {
        resource: String,
        node: String,
    },
    /// `is_on_absent` says that it runs on a node that goes.
    Stop {
        loss: Loss,
        is_on_absent: bool,
    },
    Fencing(String),
}

impl Harm {
    fn of_quorum(voters: Option<&Voters>, absent: &[String]) -> Harm {
        let cut_off = voters.into_iter().flat_map(Voters::without_witness);
        let cut_off = cut_off.filter(|it| !absent.contains(it)).cloned().collect();
        Harm::QuorumLoss { absent: absent.to_vec(), cut_off }
    }

    /// What would happen, in sentences.
    pub fn reason(&self) -> String {
        match self {
            Harm::QuorumLoss { absent, cut_off } => {
                let lost = format!("The cluster would lose quorum without {}.", list(absent));
                match cut_off.is_empty() {
                    true => lost,
                    false => format!("{lost} The witness gives no vote to {}.", list(cut_off)),
                }
            }
            Harm::LeftBehind { resource, node } => format!("{resource} would stay on {node}."),
            Harm::Stop { loss: Loss { resource, demoted, why, .. }, is_on_absent } => {
                match (is_on_absent, demoted) {
                    (true, true) => format!("No other node can promote {resource}."),
                    (true, false) => format!("No other node can run {resource}."),
                    (false, true) => format!("{resource} would no longer be promoted: {why}"),
                    (false, false) => format!("{resource} would stop: {why}"),
                }
            }
            Harm::Fencing(node) => format!("The cluster would fence {node}."),
        }
    }

    /// What the administrator can do instead, in sentences.
    pub fn way_out(&self) -> String {
        match self {
            Harm::QuorumLoss { cut_off, .. } if cut_off.is_empty() => {
                "Start the missing nodes first, or add a witness.".into()
            }
            Harm::QuorumLoss { .. } => {
                "Repair the witness or its connection first, or run `quorate cluster remove-witness`."
                    .into()
            }
            Harm::LeftBehind { .. } => "Let the cluster manage it first, and every resource that must stop before it.".into(),
            Harm::Stop { loss, .. } => format!(
                "Let another node take it over, or stop it first. If it may stop, run `crm resource \
                 meta {} set {EXPENDABLE} true`.",
                shell_word(&loss.resource)
            ),
            Harm::Fencing(node) => {
                format!(
                    "If the cluster is stopped on {node}, start it first. Otherwise clean up what has \
                     failed there, or grant the tickets that its resources need."
                )
            }
        }
    }
}

/// The harms in `forecast`, worst first. What the cluster would do anyway does not count.
pub fn harms(
    (before, facts): (&ClusterState, &Facts),
    forecaster: &Forecaster<'_>,
    forecast: &Forecast,
    asked: &Asked,
) -> Vec<Harm> {
    let anyway = LazyCell::new(|| forecaster.after_change(&before.cib));
    let mut found = Vec::new();
    if forecast.loses_quorum {
        found.push(Harm::of_quorum(facts.voters.as_ref(), &asked.absent));
    }
    found.extend(forecast.left_behind.iter().map(|(resource, node)| Harm::LeftBehind {
        resource: resource.to_string(),
        node: node.to_string(),
    }));
    let is_new = |loss: &&Loss| anyway.lost.iter().all(|it| it.resource != loss.resource);
    found.extend(forecast.lost.iter().filter(|it| !asked.stops && is_new(it)).map(|loss| {
        let is_on_absent = loss.was.iter().any(|node| asked.absent.iter().any(|it| node == it));
        Harm::Stop { loss: loss.clone(), is_on_absent }
    }));
    // A change that lets the cluster fence a lost node at last is a repair.
    let is_lost = |name: &str| {
        let node = before.node_by_name(name).map(|it| &before.nodes[it]);
        node.is_none_or(|it| it.unclean || !it.online && !before.options.fencing)
    };
    // A guest is fenced by restarting its machine or container, which the plan shows.
    let is_guest = |name: &str| before.node_by_name(name).is_some_and(|it| before.is_guest(it));
    let fenced = fencing_targets(forecast).filter(|node| {
        asked.fenced.iter().all(|it| node != it)
            && !is_lost(node)
            && !is_guest(node)
            && fencing_targets(&anyway).all(|it| it != *node)
    });
    found.extend(fenced.map(|node| Harm::Fencing(node.to_string())));
    found.dedup();
    found
}

/// A fencing that cannot succeed yet counts, because the cluster repeats it until a device works.
fn fencing_targets(forecast: &Forecast) -> impl Iterator<Item = &str> {
    let attempted = forecast.end.not_fenced.iter().map(|it| it.node.as_str());
    forecast.end.fenced.iter().map(|it| it.as_str()).chain(attempted)
}

/// The harm of taking nodes away, for a caller that cannot read a CIB.
pub fn quorum_loss(voters: &Voters, absent: &[String]) -> Option<Harm> {
    let is_lost = voters.votes.quorate && !voters.keep_quorum_without(absent);
    is_lost.then(|| Harm::of_quorum(Some(voters), absent))
}

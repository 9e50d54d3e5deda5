//! The rules for the drain, from "Rules of the turn" in `docs/reference.md`.

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;
use plans::ClusterSnapshot;
use status::jobs::has_any;
use status::jobs::turn::{Holder, Progress, Stage, Turn};
use status::model::Resource;
use xml::Element;

use super::change::{has_failures, places};
use super::peace::Peace;
use super::turn_of;
use crate::rule::{Behaviour, Rule};
use crate::stack::document::CLONED;
use crate::stack::power::host_of;
use crate::whole::cluster::Cluster;
use crate::whole::commands::Setting;
use crate::whole::coverage::Exception;
use crate::whole::facts::{Claim, Nodes, claim, names, ring_of};
use crate::whole::mix::{SERVICE, seconds};

const MUST: Rule = Rule::MustAct(Behaviour::Drain);
const MAY: Rule = Rule::MayAct(Behaviour::Drain);

const DISTURBED: Exception = Exception { rule: MUST, when: "a fault lasts, or a node is away" };
const FAILURES: Exception = Exception { rule: MUST, when: "a resource has a fail count" };
/// To the cluster, this looks like a slow shutdown. `JobStuck` demands a report at the deadline.
const NO_REBOOT: Exception =
    Exception { rule: MUST, when: "`maintain` was lost just before it requested the reboot" };
const RECENT: Exception = Exception { rule: MAY, when: "the node has been away for less than 3 s" };

/// From the loss of a member to its record in the CIB.
const NOTICE_TIME: Duration = seconds(3);
/// For a command to see that the cluster is idle.
const TAKING_TIME: Duration = seconds(5);
/// The agents' actions, 30 s for a service that does not start, and the delay of another node.
const STAGE_TIME: Duration = seconds(50);

#[derive(Default)]
pub(super) struct Drain {
    /// For two nodes: since when the second has been out of the first's ring, or without Pacemaker.
    away: BTreeMap<(usize, usize), Time>,
    /// When the last turn was taken, and the services that ran then.
    taken: (Time, Vec<&'static str>),
}

fn runs_on(cluster: &Cluster, nodes: &Nodes, id: &str) -> bool {
    nodes.iter().any(|at| cluster.runs(*at, id))
}

fn lacks_quorum_without(cluster: &Cluster, at: usize, node: usize) -> bool {
    let mut rest = ring_of(cluster, at);
    rest.remove(&node) && (rest.is_empty() || claim(cluster, &rest) == Claim::None)
}

/// Why the ring of `at` needs the node. Nodes that are away are not among these reasons.
fn obstacle(cluster: &Cluster, at: usize, node: usize, cib: &Element) -> Option<String> {
    let is_frozen = Setting::Maintenance.is_on(cib)
        || cluster.all().any(|it| Setting::NodeMaintenance(it).is_on(cib));
    let is_bound = |id: &&str| {
        cluster.runs(node, id) && places(cluster, at, cib, id).iter().all(|it| *it == node)
    };
    if is_frozen {
        Some("during maintenance".into())
    } else if let Some(other) =
        cluster.all().find(|it| *it != node && Setting::Standby(*it).is_on(cib))
    {
        Some(format!("while n{} is in standby", other + 1))
    } else if lacks_quorum_without(cluster, at, node) {
        Some(format!("although quorum needs it in {}", names(&ring_of(cluster, at))))
    } else {
        let id = cluster.mix.services().find(is_bound)?;
        Some(format!("although no other node can run {id}"))
    }
}

impl Drain {
    /// A command on `at` waits for the turn of `node`.
    pub fn on_wait(&self, cluster: &mut Cluster, at: usize, node: usize, peace: Peace) {
        let Some(cib) = cluster.hosts[at].document() else { return };
        let has_failures = has_failures(cib);
        // A change of a removed node's attributes puts it into the CIB again.
        let listed = cib.at(&["configuration", "nodes"]).into_iter().flat_map(Element::children);
        let mut listed = listed.filter_map(|it| host_of(it.get("uname")?));
        let is_removed = |it: usize| it >= cluster.mix.nodes && cluster.all().contains(&it);
        let is_free = peace.is_calm
            && !listed.any(is_removed)
            && node < cluster.mix.nodes
            && !has_any(cib)
            && obstacle(cluster, at, node, cib).is_none()
            && cluster.mix.services().all(|id| runs_on(cluster, &ring_of(cluster, at), id))
            && Setting::all(0).all(|it| !it.is_on(cib));
        if is_free && !cluster.found.excuses(FAILURES, has_failures) {
            cluster.found.applies(MUST, true);
            let what = format!("n{} does not get the turn of a calm cluster", node + 1);
            cluster.found.lasts(MUST, peace.since, TAKING_TIME, what);
        }
    }

    /// A command on `at` takes the turn.
    pub fn on_taking(
        &mut self,
        cluster: &mut Cluster,
        at: usize,
        snapshot: &ClusterSnapshot,
        cib: &Element,
    ) {
        let turn = turn_of(cib).filter(|it| it.stage == Stage::Draining);
        let Some(node) = turn.and_then(|it| host_of(&it.node)) else { return };
        let (now, ring) = (cluster.now(), ring_of(cluster, at));
        self.taken =
            (now, cluster.mix.services().filter(|id| runs_on(cluster, &ring, id)).collect());
        cluster.found.applies(MAY, true);
        let is_listed = |other: usize| snapshot.model.node(&cluster.hosts[other].name).is_some();
        let away = self.away.iter().filter(|((by, other), _)| *by == at && *other != node);
        let away = away.filter(|((_, other), _)| is_listed(*other)).min_by_key(|it| *it.1);
        let why = match away {
            Some((_, since)) if cluster.found.excuses(RECENT, now.since(*since) < NOTICE_TIME) => {
                None
            }
            Some(((_, other), _)) => Some(format!("while n{} is away", other + 1)),
            None => obstacle(cluster, at, node, &snapshot.cib),
        };
        if let Some(why) = why {
            cluster.found.report(MAY, format!("n{} takes the turn {why}", node + 1));
        }
    }

    /// A step that the cluster has decided on.
    pub fn on_step(
        &self,
        cluster: &mut Cluster,
        at: usize,
        snapshot: &ClusterSnapshot,
        cib: &Element,
        peace: Peace,
    ) {
        let Some(old) = turn_of(&snapshot.cib) else { return };
        let is_ours = matches!(old.holder, Holder::Hand | Holder::Command { .. });
        let Some(node) = host_of(&old.node).filter(|_| is_ours) else { return };
        let new = turn_of(cib).map(|it| it.stage);
        let ends_standby =
            Setting::Standby(node).is_on(&snapshot.cib) && !Setting::Standby(node).is_on(cib);
        let fault = match (&old.stage, &new) {
            (Stage::Draining, Some(Stage::Drained | Stage::Working)) => {
                self.unfinished(cluster, at, node, peace)
            }
            (Stage::Working, Some(Stage::Rebooting { .. })) => {
                let has_ring_changed = |(key, since): (&(usize, usize), &Time)| {
                    key.0 == at && cluster.now().since(*since) < NOTICE_TIME
                };
                let is_recent = self.away.iter().any(has_ring_changed);
                (lacks_quorum_without(cluster, at, node)
                    && !cluster.found.excuses(RECENT, is_recent))
                .then(|| "reboots although quorum needs it".into())
            }
            // During a fault, the CIB may lack a service that runs.
            _ if ends_standby => {
                let ring = ring_of(cluster, at);
                let is_down = |it: &Resource| !it.fence_device && !runs_on(cluster, &ring, &it.id);
                early_return(&old, !peace.lasts || snapshot.services().any(is_down)).map(Into::into)
            }
            _ => return,
        };
        cluster.found.applies(MAY, true);
        if let Some(fault) = fault {
            cluster.found.report(MAY, format!("n{} {fault}", node + 1));
        }
    }

    /// Why work on the node must not begin yet.
    fn unfinished(
        &self,
        cluster: &Cluster,
        at: usize,
        node: usize,
        peace: Peace,
    ) -> Option<String> {
        let ring = ring_of(cluster, at);
        let is_here =
            |id: &&str| ring.contains(&node) && cluster.responds(node) && cluster.runs(node, id);
        if let Some(id) = cluster.mix.services().chain([CLONED]).find(is_here) {
            return Some(format!("counts as drained while it runs {id}"));
        }
        // A later fault may have ended a service without the cluster's knowledge.
        let is_lost = |id: &&&str| peace.since <= self.taken.0 && !runs_on(cluster, &ring, id);
        let id = self.taken.1.iter().find(is_lost)?;
        Some(format!("counts as drained before {id} runs on another node"))
    }

    pub fn check_round(&mut self, cluster: &mut Cluster, peace: Peace, is_reboot_omitted: bool) {
        cluster.found.applies(MAY, false);
        for at in cluster.all() {
            let ring = ring_of(cluster, at);
            for other in cluster.all() {
                let is_away = !ring.contains(&other) || cluster.machines[other].has_stopped_cleanly;
                match is_away && cluster.responds(at) {
                    true => _ = self.away.entry((at, other)).or_insert(cluster.now()),
                    false => _ = self.away.remove(&(at, other)),
                }
            }
        }
        let turn = cluster.hosts[0].document().and_then(turn_of).filter(|it| {
            let goes_on = match it.stage {
                Stage::Draining | Stage::Rebooting { .. } => true,
                Stage::Working => it.progress == Progress::Succeeded,
                Stage::Returning => it.replicas.iter().all(|was| {
                    cluster.all().filter(|at| cluster.runs(*at, &was.resource)).count()
                        >= was.running
                        || was.resource != SERVICE && was.resource != CLONED
                }),
                Stage::Drained | Stage::Failed { .. } => false,
            };
            goes_on && matches!(it.holder, Holder::Hand | Holder::Command { .. })
        });
        let turn = turn.filter(|_| !cluster.found.excuses(DISTURBED, !peace.lasts));
        let turn = turn.filter(|_| !cluster.found.excuses(NO_REBOOT, is_reboot_omitted));
        cluster.found.applies(MUST, turn.is_some());
        if let Some(turn) = turn {
            let what = format!("the turn of {} does not go on: {}", turn.node, turn.activity());
            cluster.found.lasts(MUST, peace.since, STAGE_TIME, what);
        }
    }
}

/// Why the cluster must not end the standby of this turn by itself.
fn early_return(turn: &Turn, is_any_down: bool) -> Option<&'static str> {
    match (&turn.stage, turn.progress) {
        (Stage::Drained, _) => Some("returns by itself from a drain by hand"),
        (Stage::Working, Progress::Begun) => Some("returns while its program runs"),
        (Stage::Failed { .. }, Progress::Begun) if !is_any_down => {
            Some("returns after failed work, although all services run")
        }
        _ => None,
    }
}

//! Removes nodes from the cluster: `quorate cluster remove` and `leave`.

use std::collections::BTreeSet;
use std::time::Duration;

use admin::source::CibLocation;
use base::NodeId;
use cib::fencing::{host_map, targets};
use corosync_client::quorum::Quorum;
use corosync_conf::{file, proxmox};
use forecast::Voters;
use member::job::Job;
use member::job::recipes::{self, Leaving, Start};
use member::nodes::{self, Node};
use member::{Cluster, Error};
use plans::jobs::{Watch, turns};
use xml::Element;

use crate::plan::Plan;
use crate::{existing, jobs, layout, machine, units, witness};

/// systemd's limit for stopping corosync.
const STOP_TIMEOUT: Duration = Duration::from_secs(60);

/// What [`remove_nodes`] reports while it runs.
#[derive(Clone, Copy, Debug)]
pub enum Progress<'a> {
    /// The name of a node that is no longer in the cluster.
    Removed(&'a str),
    Warning(&'a str),
}

/// One change of `corosync.conf`.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Step {
    removed: Vec<NodeId>,
    /// Nodes that stay in the cluster, but are down and keep the old file.
    skipped: Vec<NodeId>,
}

/// The state of the cluster that decides how nodes are removed.
struct Situation<'a> {
    listed: &'a [Node],
    running: &'a [NodeId],
    is_quorate: bool,
}

impl Situation<'_> {
    fn names(&self, ids: &[NodeId]) -> Vec<&str> {
        ids.iter()
            .filter_map(|id| self.listed.iter().find(|it| it.id == *id))
            .map(|it| it.name.as_str())
            .collect()
    }

    /// Removes all named nodes that are down in one step, then the running ones one by one.
    fn plan(&self, named: &BTreeSet<NodeId>, force: bool) -> Result<Vec<Step>, String> {
        let all_down = self.listed.iter().map(|it| it.id).filter(|id| !self.running.contains(id));
        let (down, skipped): (Vec<NodeId>, Vec<NodeId>) =
            all_down.partition(|id| named.contains(id));
        let up: Vec<NodeId> = named.iter().copied().filter(|id| !down.contains(id)).collect();
        // Nodes with the old file are harmless only as long as they are too few to have quorum.
        let can_skip = self.is_quorate && up.is_empty();
        if !(skipped.is_empty() || can_skip && force) {
            let all: Vec<NodeId> = named.iter().chain(&skipped).copied().collect();
            let others = self.names(&skipped).join(", ");
            let or_force = if can_skip { ". With --force, the old file stays there" } else { "" };
            return Err(format!(
                "cannot change corosync.conf on all nodes: {others} is not running. Run `systemctl \
                 start pacemaker` there, or remove all that are down with `quorate cluster remove \
                 {}`{or_force}",
                self.names(&all).join(" ")
            ));
        }
        if down.len() > 1 && !self.is_quorate && !force {
            return Err(format!(
                "this partition has no quorum, so {} may be running as a cluster of their own. Make \
                 sure that they are powered off, then repeat with --force",
                self.names(&down).join(", ")
            ));
        }
        let first = (!down.is_empty()).then_some(Step { removed: down, skipped });
        let rest = up.into_iter().map(|id| Step { removed: vec![id], skipped: Vec::new() });
        Ok(first.into_iter().chain(rest).collect())
    }
}

/// Removes the nodes with these names or addresses.
///
/// A running node takes the turn, and stops its resources and services. A lost node must be fenced,
/// because its resources start elsewhere once it is removed. `force` skips both conditions.
///
/// # Errors
/// The cluster is unchanged, except for what `report` and the message say.
pub fn remove_nodes(
    words: &[String],
    force: bool,
    report: &dyn Fn(Progress<'_>),
) -> Result<(), Error> {
    member::wait_for_other_job(&jobs::printer(&|_| {}))?;
    let mut remaining = find_all(words)?;
    let named = remaining.len();
    while !remaining.is_empty() {
        let (mut removed, mut skipped) = (Vec::new(), Vec::new());
        jobs::run_with_notes(&|text| report(Progress::Warning(text)), |cluster| {
            refuse_local(cluster, &remaining)?;
            (removed, skipped) =
                steps(cluster, &remaining, force)?.into_iter().next().unwrap_or_default();
            job(cluster.start(), &leaving(cluster, &removed, force, report), &skipped)
        })
        .map_err(|error| if remaining.len() < named { error.after_change() } else { error })?;
        removed.iter().for_each(|it| report(Progress::Removed(&it.name)));
        if let Ok(view) = admin::query::cluster_state(&CibLocation::local(), machine::TOOL) {
            let notes = removed.iter().flat_map(|it| fence_device_notes(&view.cib, &it.name));
            notes.for_each(|text| report(Progress::Warning(&text)));
        }
        skipped.iter().for_each(|it| report(Progress::Warning(&keeps_old_file(it))));
        remaining.retain(|it| !removed.contains(it));
    }
    Ok(())
}

pub(crate) fn plan_removal(
    words: &[String],
    force: bool,
    report: &dyn Fn(Progress<'_>),
) -> Result<Plan, Error> {
    Plan::of_jobs(|cluster| {
        let named = find_all(words)?;
        refuse_local(cluster, &named)?;
        let (mut start, mut jobs) = (cluster.start(), Vec::new());
        for (removed, skipped) in steps(cluster, &named, force)? {
            skipped.iter().for_each(|it| report(Progress::Warning(&keeps_old_file(it))));
            let job = job(start, &leaving(cluster, &removed, force, report), &skipped)?;
            start = Start {
                nodes: job.nodes.clone(),
                conf: job.confs.last().cloned().unwrap_or_default(),
            };
            jobs.push(job);
        }
        Ok(jobs)
    })
}

fn find_all(words: &[String]) -> Result<Vec<Node>, Error> {
    let conf = file::read().map_err(Error::refused)?;
    words.iter().map(|word| find(&conf, word)).collect()
}

fn refuse_local(cluster: &Cluster, named: &[Node]) -> Result<(), Error> {
    let own = cluster.own();
    if named.contains(&own) {
        return Err(Error::Refused(format!(
            "{} is the local node; use `quorate cluster leave` instead",
            own.name
        )));
    }
    Ok(())
}

fn keeps_old_file(Node { name, .. }: &Node) -> String {
    format!(
        "{name} is down and keeps the old corosync.conf. Before it runs the cluster's services \
         again, run `crm corosync push {name}` here"
    )
}

fn leaving(
    cluster: &Cluster,
    nodes: &[Node],
    force: bool,
    report: &dyn Fn(Progress<'_>),
) -> Leaving {
    let node = match nodes {
        [node] if cluster.has_node(node) => node.clone(),
        _ if force => return Leaving::Forced(nodes.to_vec()),
        _ => return Leaving::Stopped(nodes.to_vec()),
    };
    if !force {
        return Leaving::Running(node);
    }
    if let Ok(Watch { snapshot, .. }) = Watch::open(&CibLocation::local()) {
        if turns::can_drain_by_force(&snapshot, &node.name) {
            return Leaving::RunningForced(node);
        }
        for id in turns::unmanaged_on(&snapshot, &node.name) {
            report(Progress::Warning(&format!(
                "{id} is unmanaged or in maintenance, and keeps running on {}. Stop it there before \
                 the cluster manages it again",
                node.name
            )));
        }
    }
    Leaving::Forced(vec![node])
}

/// One note for each fence device that names a removed node. The devices are not changed: a
/// replacement with the same name needs them, and one with an emptied list may apply to any node.
fn fence_device_notes(cib: &Element, node: &str) -> Vec<String> {
    let note = |device: &Element| {
        let (id, mut pairs) = (device.id()?, device.descendants());
        let (name, hosts) = pairs.find_map(|pair| {
            let (name, value) = (pair.get("name")?, pair.get("value")?);
            let hosts = match name {
                "pcmk_host_list" => targets(value),
                "pcmk_host_map" => host_map(value).into_keys().collect(),
                _ => return None,
            };
            hosts.iter().any(|it| it.eq_ignore_ascii_case(node)).then_some((name, hosts))
        })?;
        let advice = match hosts.len() {
            1 => format!("run `crm --wait resource stop {id}` and `crm configure delete {id}`"),
            _ => format!("remove the name with `crm configure edit {id}`"),
        };
        Some(format!(
            "the fence device {id} still has {node} in {name}. Unless a new host will join as \
             {node}, {advice}"
        ))
    };
    let all = cib.at(&["configuration", "resources"]).into_iter().flat_map(Element::descendants);
    all.filter(|it| it.get("class") == Some("stonith")).filter_map(note).collect()
}

/// The node with this name or address.
fn find(conf: &[u8], word: &str) -> Result<Node, Error> {
    let others = nodes::from_conf(&layout::without_node(conf, word).map_err(Error::refused)?)?;
    let found = nodes::from_conf(conf)?.into_iter().find(|it| !others.contains(it));
    found.ok_or_else(|| {
        Error::Refused(format!(
            "{word} is not a node of this cluster; `crm_node -l` lists the nodes"
        ))
    })
}

/// The nodes that a job removes, and those that it skips.
type Parts = (Vec<Node>, Vec<Node>);

/// Checks the whole removal, and divides it into jobs.
fn steps(cluster: &Cluster, named: &[Node], force: bool) -> Result<Vec<Parts>, Error> {
    let named = named.iter().map(|it| Ok(find(&cluster.conf, &it.name)?.id));
    let (named, listed) = (named.collect::<Result<BTreeSet<_>, Error>>()?, &cluster.nodes);
    let leaves_two_votes =
        listed.len() - named.len() == 2 && !witness::is_configured(&cluster.conf);
    if leaves_two_votes
        && !force
        && pacemaker_client::sbd::pid().is_some()
        && witness::fences_by_watchdog()?
    {
        return Err(Error::refused(
            "two nodes would remain, and a watchdog alone is not safe with two votes. Join \
             another node or run `quorate cluster add-witness` first. To accept the risk, run \
             `quorate cluster remove --force`",
        ));
    }
    let select =
        |ids: &[NodeId]| Vec::from_iter(listed.iter().filter(|it| ids.contains(&it.id)).cloned());
    let running = Vec::from_iter(listed.iter().filter(|it| cluster.has_node(it)).map(|it| it.id));
    let is_quorate = Quorum::connect().and_then(|mut quorum| quorum.is_quorate()) == Ok(true);
    let steps = Situation { listed, running: &running, is_quorate }
        .plan(&named, force)
        .map_err(Error::refused)?;
    cluster.require(&select(&running))?;
    // Without Pacemaker, no resource starts.
    if let Ok(watch) = Watch::open(&CibLocation::local())
        && let Some(why) = (listed.iter().filter(|it| named.contains(&it.id)))
            .find_map(|it| turns::removal_obstacle(&watch.snapshot, &it.name))
    {
        return Err(Error::NotYet(format!("nothing was changed. {}", why.trim_end_matches('.'))));
    }
    if let Some(first) = steps.first().filter(|_| !force) {
        require_quorum_without(&select(&first.removed))?;
    }
    Ok(steps.iter().map(|it| (select(&it.removed), select(&it.skipped))).collect())
}

/// A node that runs no Pacemaker takes no turn, but it still has a vote.
fn require_quorum_without(nodes: &[Node]) -> Result<(), Error> {
    // Without resources and a witness, quorum returns with the new file, and nothing stops.
    let matters = |it: &Voters| it.has_witness() || !base::paths::is_engine_only();
    let Some(voters) = admin::problems::voters().filter(matters) else { return Ok(()) };
    // Without names in its node list, the engine knows only ids.
    let name = |it: &Node| voters.of(&it.name).map_or(it.id.to_string(), |_| it.name.clone());
    match forecast::harm::quorum_loss(
        &voters.during_removal(),
        &Vec::from_iter(nodes.iter().map(name)),
    ) {
        Some(harm) => Err(Error::NotYet(format!(
            "nothing was changed. {} {}",
            harm.reason(),
            harm.way_out().trim_end_matches('.')
        ))),
        None => Ok(()),
    }
}

fn job(start: Start, leaving: &Leaving, skipped: &[Node]) -> Result<Job, Error> {
    let Start { mut nodes, conf } = start;
    nodes.retain(|it| !leaving.nodes().contains(it) && !skipped.contains(it));
    let new = leaving
        .nodes()
        .iter()
        .try_fold(conf.clone(), |conf, it| layout::without_node(&conf, &it.name));
    Ok(recipes::removal(Start { nodes, conf }, new.map_err(Error::refused)?, leaving))
}

/// Removes a node that has asked for that in the protocol of earlier releases.
pub(crate) fn on_request(name: &str) -> Result<(), Error> {
    let node = find(&file::read().map_err(Error::refused)?, name)?;
    remove_nodes(&[name.to_owned()], false, &|_| {}).or_else(|error| {
        member::report_failed_removal(&node, &error).map_err(Error::unknown).and(Err(error))
    })
}

/// How the local host leaves its cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Departure {
    /// No other node takes part.
    Alone,
    ByJob,
}

fn departure(force: bool) -> Result<Departure, Error> {
    let own = machine::node_name();
    if !force {
        crate::sbd::local::check_can_stop()?;
    }
    proxmox::check_change(None).map_err(Error::refused)?;
    // A retired node has no corosync.conf, but may still have its CIB.
    let is_retired = has_left() && existing::conflict().is_some();
    if is_retired && (force || !units::is_active("corosync.service")) {
        return Ok(Departure::Alone);
    }
    let nodes = nodes::from_conf(&file::read().map_err(Error::refused)?);
    if force || nodes?.len() < 2 {
        return Ok(Departure::Alone);
    }
    if !units::is_active("corosync.service") {
        return Err(Error::NotYet(format!(
            "cannot notify the other nodes: corosync is not running on this host. Start it \
             (`systemctl start pacemaker`), or run `quorate cluster remove {own}` on another node \
             and `quorate cluster leave --force` here"
        )));
    }
    Ok(Departure::ByJob)
}

pub(crate) fn plan_leave(force: bool) -> Result<Plan, Error> {
    if departure(force)? == Departure::Alone {
        let steps = [
            "stop all resources and the cluster services on this host",
            "back up the CIB, and delete the cluster's files",
        ];
        return Ok(Plan::of_steps("leave without notifying other nodes", steps));
    }
    other_node(&Cluster::connect()?)?;
    Plan::of_job(leave_job)
}

/// Removes the local host from its cluster. With `force`, the other nodes are not notified.
pub fn leave(force: bool) -> Result<(), Error> {
    if departure(force)? == Departure::Alone {
        return machine::leave();
    }
    leave_running_cluster()?;
    if !has_left() {
        return Err(Error::Unknown(
            "corosync stopped before this node had left the cluster; run `systemctl start \
             pacemaker`, then repeat `quorate cluster leave`"
                .into(),
        ));
    }
    let is_stopped = || !units::is_active("corosync.service");
    programs::wait::until_true(STOP_TIMEOUT, Duration::from_millis(100), is_stopped);
    // This waits for the stop that the node service has begun.
    units::systemctl(&["stop", "corosync.service"])
}

fn has_left() -> bool {
    !file::PATH.path().exists()
}

/// The other nodes finish the job after this one has stopped.
fn leave_running_cluster() -> Result<(), Error> {
    let cluster = Cluster::connect()?;
    let (own, other) = (cluster.own(), other_node(&cluster)?);
    if cluster.has_earlier_release() {
        cluster.require(&[own.clone(), other.clone()])?;
        drop(cluster);
        return member::request_removal(&own, &other);
    }
    drop(cluster);
    jobs::run_until(&|text| eprintln!("{text}"), leave_job, &|_| has_left())
}

fn other_node(cluster: &Cluster) -> Result<Node, Error> {
    let other = cluster.nodes.iter().find(|it| **it != cluster.own() && cluster.has_node(it));
    other.cloned().ok_or_else(|| {
        Error::refused(
            "no other node is running. Start one, or run `quorate cluster leave --force` to leave \
         without notifying the others",
        )
    })
}

fn leave_job(cluster: &mut Cluster) -> Result<Job, Error> {
    let own = cluster.own();
    steps(cluster, std::slice::from_ref(&own), false)?;
    let runs = units::is_active("pacemaker.service");
    job(
        cluster.start(),
        &if runs { Leaving::Running(own) } else { Leaving::Stopped(vec![own]) },
        &[],
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fence_devices_that_name_a_removed_node_are_reported() {
        let devices = [("all", "list", "n1,n2"), ("own", "map", "n2:7"), ("other", "list", "n22")];
        let devices = devices.map(|(id, kind, hosts)| {
            format!(
                "<primitive id='{id}' class='stonith'><instance_attributes><nvpair \
                 name='pcmk_host_{kind}' value='{hosts}'/></instance_attributes></primitive>"
            )
        });
        let devices = devices.concat();
        let cib =
            format!("<cib><configuration><resources>{devices}</resources></configuration></cib>");
        let notes = fence_device_notes(&xml::parse(&cib).unwrap(), "n2");
        assert_eq!(notes.len(), 2, "{notes:?}");
        assert!(notes[0].ends_with("edit all`") && notes[1].ends_with("delete own`"), "{notes:?}");
    }

    /// Plans a removal from five nodes, of which the first `up` are running. Returns the removed and
    /// the skipped nodes of each step.
    fn plan(up: u32, named: &[u32], force: bool) -> Result<Vec<[Vec<u32>; 2]>, String> {
        let listed =
            Vec::from_iter((1..=5).map(|id| Node { id: NodeId(id), name: format!("n{id}") }));
        let running: Vec<NodeId> = (1..=up).map(NodeId).collect();
        let situation = Situation { listed: &listed, running: &running, is_quorate: up >= 3 };
        let steps = situation.plan(&named.iter().copied().map(NodeId).collect(), force)?;
        let numbers = |ids: Vec<NodeId>| ids.iter().map(|id| id.0).collect();
        Ok(steps.into_iter().map(|step| [step.removed, step.skipped].map(numbers)).collect())
    }

    #[test]
    fn nodes_that_are_down_are_removed_together_and_first() {
        assert_eq!(plan(3, &[5, 4], false), Ok(vec![[vec![4, 5], vec![]]]));
        assert_eq!(plan(3, &[2, 4, 5], false), Ok(vec![[vec![4, 5], vec![]], [vec![2], vec![]]]));
        assert_eq!(plan(5, &[2, 3], false), Ok(vec![[vec![2], vec![]], [vec![3], vec![]]]));
    }

    #[test]
    fn a_node_keeps_the_old_file_only_by_force_and_in_a_minority() {
        let refusal = plan(3, &[4], false).unwrap_err();
        assert!(refusal.contains("`quorate cluster remove n4 n5`. With --force"), "{refusal}");
        assert_eq!(plan(3, &[4], true), Ok(vec![[vec![4], vec![5]]]));
        assert!(plan(2, &[4, 5], true).unwrap_err().ends_with("remove n4 n5 n3`"));
        assert!(plan(3, &[3], true).is_err());
    }

    #[test]
    fn a_minority_removes_the_majority_only_by_force() {
        assert!(plan(2, &[3, 4, 5], false).unwrap_err().contains("no quorum"));
        assert_eq!(plan(2, &[3, 4, 5], true), Ok(vec![[vec![3, 4, 5], vec![]]]));
    }
}

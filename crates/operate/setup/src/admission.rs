//! The cluster's side of a join: its forecast, and the job that adds the host to `corosync.conf`.

use std::net::IpAddr;

use corosync_conf::file;
use member::job::{HostStep, JobId, Step, recipes};
use member::published::Published;
use member::{Cluster, Error, nodes};
use plans::ClusterSnapshot;
use plans::prediction::whole_cluster;

use crate::host::ThisHost;
use crate::join_server::{Rejection, START_TIMEOUT};
use crate::message::{Forecast, JoinRequest, Role};
use crate::reaction::Reaction;
use crate::{remote, remove};

/// Fails while another job runs, which may change the files that the host would get.
pub(crate) fn check_free(name: &str) -> Result<(), Rejection> {
    let published = Published::read().map_err(|why| Rejection::Refused(why.into()))?;
    match (published.current, published.step) {
        (_, Some(Step::Host(HostStep::AwaitOnline(node)))) => Err(Rejection::Joining(node.name)),
        (Some(job), _) => Err(Rejection::Busy(job.title)),
        // A host that retries its own join must not wait for itself.
        (None, _) => joining_without_job()
            .filter(|it| it != name)
            .map(Rejection::Joining)
            .map_or(Ok(()), Err),
    }
}

/// With earlier releases, a joining host is one that a recent `corosync.conf` lists, and that is
/// not in the ring.
fn joining_without_job() -> Option<String> {
    let changed = std::fs::metadata(&*file::PATH).and_then(|meta| meta.modified()).ok()?;
    if changed.elapsed().is_ok_and(|age| age > START_TIMEOUT) {
        return None;
    }
    let cluster = Cluster::connect().ok().filter(Cluster::has_earlier_release)?;
    cluster.nodes.iter().find(|it| !cluster.has_node(it)).map(|it| it.name.clone())
}

/// What the resources do when the host has joined from the address `from`. `conf` is the new
/// `corosync.conf`. Returns `None` if the host asks for no forecast.
pub(crate) fn reaction(
    joiner: &JoinRequest,
    role: Role,
    from: IpAddr,
    conf: &[u8],
) -> Result<Option<Reaction>, Rejection> {
    if joiner.forecast == Forecast::Skip {
        return Ok(None);
    }
    let mut obstacle = None;
    let reaction = Reaction::predict(|snapshot: &ClusterSnapshot| {
        let secrets = admin::secrets::of(&[&snapshot.cib]);
        let predicted = match role {
            Role::Node => added_node(conf)
                .map(|node| whole_cluster::new_node(snapshot, node.id.0, &node.name, &secrets)),
            Role::Remote => remote::with_connection(&snapshot.cib, &joiner.name, from)
                .map(|after| whole_cluster::addition(snapshot, &after, &secrets)),
        };
        predicted.map_err(|why| obstacle = Some(why)).ok()
    });
    let force = (joiner.forecast == Forecast::AcceptHarm).into();
    let permitted = obstacle.map_or_else(|| reaction.permitted(force), Err);
    permitted.map(Some).map_err(|why| Rejection::Refused(why.into()))
}

/// The node that `conf` has, and this node's `corosync.conf` lacks.
fn added_node(conf: &[u8]) -> Result<nodes::Node, Error> {
    let known = nodes::from_conf(&file::read().map_err(Error::refused)?)?;
    let added = nodes::from_conf(conf)?.into_iter().find(|it| !known.contains(it));
    added.ok_or_else(|| {
        Error::refused("corosync.conf has changed; run `quorate cluster join` again")
    })
}

/// Returns when all nodes expect the host. The job ends when the host is online.
pub(crate) fn add(old: &[u8], new: &[u8]) -> Result<JobId, Rejection> {
    check_free("")?;
    let mut is_outdated = false;
    let mut plan = |cluster: &mut Cluster| {
        is_outdated = cluster.conf != old;
        let node = nodes::from_conf(new)?.into_iter().find(|it| !cluster.nodes.contains(it));
        let node = node
            .filter(|_| !is_outdated)
            .ok_or_else(|| Error::refused("corosync.conf has changed"))?;
        Ok(recipes::join(cluster.start(), new.to_vec(), node))
    };
    let awaits_host = |it: Option<&Step>| matches!(it, Some(Step::Host(HostStep::AwaitOnline(_))));
    member::run_until(&ThisHost, &|_| {}, &mut plan, &awaits_host).map_err(|why| {
        match check_free("") {
            Err(other) => other,
            Ok(()) if is_outdated => Rejection::Busy("a change of corosync.conf".into()),
            Ok(()) => Rejection::Refused(why.into()),
        }
    })
}

/// Removes a host whose join has failed.
pub(crate) fn take_back(job: Option<JobId>, name: &str) -> Result<(), Error> {
    // The job may have ended already. The file shows what is left to do.
    let _ = job.map(|id| member::cancel(&id.to_string(), false, &|_| {}));
    let conf = file::read().map_err(Error::Unknown)?;
    if nodes::from_conf(&conf).map_err(Error::unknown)?.iter().all(|it| it.name != name) {
        return Ok(());
    }
    remove::remove_nodes(&[name.to_owned()], false, &|_| {})
}

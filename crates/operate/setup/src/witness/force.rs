//! `quorate cluster force-quorum`: an administrator's word replaces the witness's vote.
//!
//! No file changes, so nothing has to be undone when the others return.

use base::NodeId;
use corosync_client::CsError;
use corosync_client::cmap::Cmap;
use corosync_client::votequorum::{FLAG_QDEVICE_CAST_VOTE, FLAG_QUORATE, Votequorum};
use corosync_conf::file;
use corosync_conf::text::Conf;
use member::nodes::{Node, names};
use member::{Cluster, Error, Question};
use plans::ClusterSnapshot;
use plans::prediction::whole_cluster;
use witness::TROUBLE_KEY;
use witness::conf::Device;
use witness::wire::Denial;

use super::change::{TIMEOUT, await_flag};
use super::is_ours;
use crate::plan::Plan;
use crate::reaction::Reaction;

/// A partition that lacks quorum, and could be given the vote.
struct Partition {
    cluster: Cluster,
    engine: Votequorum,
    device: Device,
    members: Vec<Node>,
    /// What the administrator must verify, and what the cluster will do.
    checks: String,
    reaction: Reaction,
}

fn failed(error: CsError) -> String {
    format!("corosync rejects the request ({error}); see `corosync-quorumtool -s`")
}

/// `None` if the partition has quorum.
fn check() -> Result<Option<Partition>, Error> {
    let text = file::read().map_err(Error::refused)?;
    let conf = Conf::parse(&text).map_err(Error::refused)?;
    let device = Device::read(&conf, 0).map_err(Error::refused)?.ok_or_else(|| Error::refused("the cluster has no witness. Only if the missing nodes are certainly powered off, lower \
         the expected votes with `corosync-quorumtool -e VOTES`"))?;
    if !is_ours() {
        return Err(Error::refused(
            "corosync-qdevice is the witness's client here. Only if the missing nodes are \
                    certainly powered off, give this node the missing votes with \
                    `corosync-quorumtool -v VOTES`",
        ));
    }
    let mut cluster = Cluster::connect()?;
    let mut engine = Votequorum::connect().map_err(failed).map_err(Error::refused)?;
    if engine.info(NodeId(0)).map_err(failed).map_err(Error::refused)?.flags & FLAG_QUORATE != 0 {
        return Ok(None);
    }
    check_no_holder()?;
    let (members, missing): (Vec<_>, _) =
        cluster.nodes.iter().cloned().partition(|it| cluster.has_node(it));
    cluster.require_this_release()?;
    cluster.ask(&members, &Question::Vote, TIMEOUT)?;
    let missing = names(&missing).unwrap_or_default();
    let checks = format!(
        "This partition will start the services without the witness's consent. Verify first:\n  \
         These nodes are powered off, not just unreachable: {missing}. Otherwise services can run twice.\n  \
         They stay off until they can reach this node.\n  \
         The configuration and the replicated data here are recent enough. Later changes on those nodes are missing.\n\
         When they return, the configuration with more changes replaces the other. To keep this one, raise admin_epoch (witness.md)."
    );
    let predict = |snapshot: &ClusterSnapshot| {
        Some(whole_cluster::forced_quorum(snapshot, &admin::secrets::of(&[&snapshot.cib])))
    };
    let reaction = Reaction::predict(predict);
    let checks = [vec![checks], reaction.lines()].concat().join("\n");
    Ok(Some(Partition { cluster, engine, device, members, checks, reaction }))
}

pub(crate) fn plan_forced_quorum() -> Result<Plan, Error> {
    let Some(Partition { members, checks, .. }) = check()? else {
        return Ok(Plan::default().and(["This partition has quorum."]));
    };
    let steps = [
        format!("give {} the witness's vote", names(&members).unwrap_or_default()),
        "lower the expected votes if quorum needs that".into(),
    ];
    Ok(Plan::of_steps("force quorum", steps).and(checks.lines()))
}

/// `confirm` gets what the administrator must verify, and `note` the result.
pub(crate) fn force_quorum(
    confirm: impl FnOnce(&str) -> Result<(), Error>,
    note: &dyn Fn(&str),
) -> Result<(), Error> {
    let Some(Partition { cluster, engine, device, members, checks, reaction }) = check()? else {
        note("this partition has quorum; nothing was changed");
        return Ok(());
    };
    confirm(&checks)?;
    reaction.follow(note, || {
        give_vote(cluster, engine, &device, &members)?;
        note("this partition has quorum. If it cannot fence a missing node, run `stonith_admin --confirm NODE`");
        Ok(())
    })
}

fn give_vote(
    mut cluster: Cluster,
    mut engine: Votequorum,
    device: &Device,
    members: &[Node],
) -> Result<(), Error> {
    cluster
        .ask(members, &Question::ForceVote(members.to_vec()), TIMEOUT)
        .map_err(Error::unknown)?;
    let limit = TIMEOUT + device.client.timeout * 2;
    if let Some(names) = await_flag(members, FLAG_QDEVICE_CAST_VOTE, true, limit) {
        check_no_holder()?;
        return Err(Error::Unknown(format!(
            "{names} got no vote: the membership has changed, or the witness refuses. See \
             `quorate status`, and repeat the command"
        )));
    }
    // Less than half of the nodes lack quorum even with the vote.
    let info = engine.info(NodeId(0)).map_err(failed).map_err(Error::PartlyDone)?;
    if info.total_votes < info.quorum {
        engine.set_expected(info.total_votes).map_err(failed).map_err(Error::PartlyDone)?;
    }
    if await_flag(members, FLAG_QUORATE, true, TIMEOUT).is_some() {
        return Err(Error::PartlyDone(
            "this partition has the vote, but no quorum; `quorate status` says why".into(),
        ));
    }
    Ok(())
}

/// The witness would refuse, too. This check only spares the question and the wait.
fn check_no_holder() -> Result<(), Error> {
    let trouble = Cmap::connect().and_then(|mut cmap| cmap.get_str(TROUBLE_KEY)).ok().flatten();
    if trouble.as_deref() == Some(Denial::OtherPartition.explanation()) {
        return Err(Error::refused(
            "another partition is running, and has the witness's vote. Nothing was \
                    changed; repair the network between the nodes",
        ));
    }
    Ok(())
}

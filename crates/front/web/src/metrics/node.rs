//! The series about this node's daemons, and the problem list.

use status::model::ReadyState;
use status::problems::Observed;

use super::exposition::Exposition;
use crate::snapshot::{Engine, Snapshot};

/// Writes Quorate's own series. They are written even while the cluster is down.
pub fn write_own(out: &mut Exposition, snapshot: &Snapshot) {
    out.gauge("quorate_build_info", "The version of Quorate; always 1.")
        .add(&[("version", env!("CARGO_PKG_VERSION"))], 1);
    let mut family = out.gauge("quorate_daemon_up", "Whether a daemon of this node responds.");
    for (daemon, is_up) in &snapshot.readings.daemons {
        family.flag(&[("daemon", daemon)], *is_up);
    }
    let help = "A current problem; the series disappears when it is resolved.";
    let mut family = out.gauge("quorate_problem", help);
    for problem in &snapshot.problems {
        let own = (problem.kind, problem.subject.clone());
        for (kind, subject) in problem.consequences.iter().chain([&own]) {
            let (level, subject) = (problem.level.word(), subject.to_string());
            family.add(&[("kind", kind.word()), ("level", level), ("subject", &subject)], 1);
        }
    }
    let help = "Whether all resources are recovered if a node fails now.";
    let mut family = out.gauge("quorate_node_loss_survived", help);
    let survival = snapshot.readings.survival.iter().filter(|_| snapshot.live);
    for (node, is_survived) in survival.flat_map(|survival| &survival.survived) {
        family.flag(&[("node", node)], *is_survived);
    }
    let help = "Whether a node could run a resource. The series is missing while that is unknown.";
    let mut family = out.gauge("quorate_resource_ready", help);
    for resource in
        snapshot.model.resources.iter().filter(|it| snapshot.live && it.members.is_empty())
    {
        for it in resource.readiness.iter().filter(|it| it.state != ReadyState::Unknown) {
            family.flag(
                &[("node", &it.node), ("resource", &resource.id)],
                it.state == ReadyState::Ready,
            );
        }
    }
    let help = "When a node last checked its readiness.";
    let mut family = out.gauge("quorate_readiness_checked_timestamp_seconds", help);
    for (node, report) in &snapshot.readings.readiness.hosts {
        family.add(&[("node", node)], report.at as f64);
    }
}

pub fn write_corosync(out: &mut Exposition, engine: &Engine, observed: &Observed) {
    if let Some(votes) = observed.votes {
        out.gauge("ha_cluster_corosync_quorate", "Whether this node's partition has quorum.")
            .flag(&[], votes.quorate);
        let help = "The votes: expected, highest expected, present, and needed for quorum.";
        let mut family = out.gauge("ha_cluster_corosync_quorum_votes", help);
        family.add(&[("type", "expected_votes")], votes.expected);
        family.add(&[("type", "highest_expected")], votes.highest_expected);
        family.add(&[("type", "total_votes")], votes.total);
        family.add(&[("type", "quorum")], votes.needed);
        let mut family = out.gauge("ha_cluster_corosync_member_votes", "The votes of a member.");
        // The votes that no member accounts for belong to the quorum device.
        let mut of_device = votes.total;
        for member in &engine.members {
            let local = if member.id == engine.node_id { "true" } else { "false" };
            let id = member.id.to_string();
            family.add(&[("local", local), ("node", &member.name), ("node_id", &id)], member.votes);
            of_device = of_device.saturating_sub(member.votes);
        }
        if of_device > 0 {
            family.add(&[("local", "false"), ("node", "Qdevice"), ("node_id", "0")], of_device);
        }
    }
    if let Some(witness) = &observed.witness {
        out.gauge("quorate_witness_votes", "Whether this node has the vote of the quorum device.")
            .flag(&[("host", &witness.host)], witness.is_counted);
    }
    links(out, engine, observed);
    if let Some(ms) = engine.token_timeout_ms {
        let help = "The token timeout in use.";
        out.gauge("quorate_token_timeout_seconds", help).add(&[], f64::from(ms) / 1000.0);
    }
}

fn links(out: &mut Exposition, engine: &Engine, observed: &Observed) {
    // A link is not faulty if it only fails to reach nodes outside the membership.
    let is_member = |name: &String| engine.members.iter().any(|member| member.name == *name);
    let works = |number: u8| {
        observed.links.iter().all(|link| link.number != number || link.up || !is_member(&link.peer))
    };
    let help = "Whether a link of this node reaches all members.";
    let mut family = out.gauge("ha_cluster_corosync_rings", help);
    for (number, address) in &engine.own_addresses {
        let labels = [
            ("address", address.as_str()),
            ("node_id", &engine.node_id.to_string()),
            ("number", &number.to_string()),
            ("ring_id", engine.ring_id.as_deref().unwrap_or("")),
        ];
        family.flag(&labels, works(*number));
    }
    let faulty = engine.own_addresses.keys().filter(|number| !works(**number)).count();
    out.gauge("ha_cluster_corosync_ring_errors", "The number of faulty links of this node.")
        .add(&[], faulty as f64);
    let mut family = out.gauge("quorate_link_up", "Whether a link to another node works.");
    for link in &observed.links {
        family.flag(&[("link", &link.number.to_string()), ("peer", &link.peer)], link.up);
    }
    let help = "A sick node or path, and the tokens that it has lost in the last minute.";
    let mut family = out.gauge("quorate_sick_stalls", help);
    for verdict in &observed.sick {
        let place = &verdict.place;
        let labels = [
            ("kind", verdict.symptom.kind()),
            ("link", &place.link.map(|link| link.to_string()).unwrap_or_default()),
            ("node", &place.node),
            ("peer", place.peer.as_deref().unwrap_or("")),
        ];
        family.add(&labels, f64::from(verdict.stalls));
    }
}

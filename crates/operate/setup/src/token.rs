//! Collects each node's measurements and changes Totem's token timeout on all nodes, for `quorate
//! doctor --apply`. Measurements are the statistics of the engine (the corosync daemon) from which
//! a timeout is chosen, such as round-trip times and the longest pause.

use std::time::Duration;

use admin::review::Force;
use corosync_client::measurements::Measurements;
use doctor::apply::{NodeReport, Nodes};
use member::job::{Job, recipes};
use member::nodes::Node;
use member::{Answer, Cluster, Error, Question};

use crate::plan::Plan;
use crate::{jobs, layout, sbd, witness};

/// The service of an early release ignores the question, and so causes the full wait.
const REPLY_TIMEOUT: Duration = Duration::from_secs(10);

/// Runs `quorate doctor`.
pub(crate) fn run_doctor(argv: &[String]) -> i32 {
    doctor::run(argv, &mut LiveNodes, crate::health::reports)
}

fn job(cluster: &mut Cluster, timeout_ms: u32) -> Result<Job, Error> {
    let new = layout::with_token(&cluster.conf, timeout_ms).map_err(Error::refused)?;
    let new = witness::with_timeouts(&new, timeout_ms)?;
    corosync_conf::proxmox::check_change(Some(&new)).map_err(Error::refused)?;
    let sbd = sbd::for_token(cluster, &new)?;
    Ok(recipes::token(cluster.start(), new, timeout_ms, sbd))
}

/// The nodes of the running cluster.
struct LiveNodes;

impl Nodes for LiveNodes {
    fn reports(&mut self) -> Result<Vec<(String, NodeReport)>, String> {
        member::wait_for_other_job(&jobs::printer(&|_| {}))?;
        let mut cluster = Cluster::connect()?;
        let nodes = cluster.nodes.clone();
        let answers = cluster.ask_some(&nodes, &Question::Measurements, REPLY_TIMEOUT)?;
        let report = |node: &Node| match answers.iter().find(|(it, _)| it == node) {
            Some((_, Answer::Measurements(keys))) => {
                Measurements::from_keys(keys).map_or(NodeReport::OtherEngine, NodeReport::Measured)
            }
            _ if cluster.has_node(node) => NodeReport::NoReply,
            _ => NodeReport::Offline,
        };
        Ok(nodes.iter().map(|it| (it.name.clone(), report(it))).collect())
    }

    fn set_timeout(&mut self, timeout_ms: u32) -> Result<(), String> {
        Ok(jobs::run(|cluster| job(cluster, timeout_ms))?)
    }

    fn plan(&mut self, timeout_ms: Option<u32>) -> Result<Vec<String>, String> {
        let Plan(lines) = match timeout_ms {
            Some(ms) => Plan::of_job(|cluster| job(cluster, ms))?,
            None if sbd::is_used() => {
                sbd::plan_change(&sbd::Request::default(), Force::Yes, &|step| eprintln!("{step}"))?
            }
            None => Plan::default(),
        };
        Ok(lines)
    }

    fn adapt_fencing(&mut self) -> Result<(), String> {
        if sbd::is_used() {
            sbd::change(&sbd::Request::default(), Force::Yes, &|step| eprintln!("{step}"))?;
        }
        Ok(())
    }
}

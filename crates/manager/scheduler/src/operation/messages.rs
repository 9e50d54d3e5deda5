//! Log messages for failed operations, worded as in Pacemaker 2.1.

use base::agent_status_text;
use base::dates::DateTime;
use cib::history::Code;

use super::Unpacked;
use crate::Cluster;
use crate::model::Severity;

pub(super) fn log_unexpected_result(cluster: &mut Cluster, entry: &Unpacked) {
    let (result, of, facts) = failure_parts(cluster, entry);
    let text = format!("Unexpected result ({result}) was recorded for {of} | {facts}");
    cluster.add_message(Severity::LogWarning, "unpack_rsc_op_failure", text);
}

pub(super) fn log_ignored_failure(cluster: &mut Cluster, entry: &Unpacked) {
    let (result, of, facts) = failure_parts(cluster, entry);
    // This message has the result after the task name.
    let of = of.replacen(" of ", &format!(" ({result}) of "), 1);
    let text = format!("Pretending failed {of} succeeded | {facts}");
    cluster.add_message(Severity::LogWarning, "unpack_rsc_op", text);
}

/// Returns the message parts: the result, `TASK of RESOURCE on NODE at TIME`, and `rc=… id=…`.
fn failure_parts(cluster: &Cluster, entry: &Unpacked) -> (String, String, String) {
    let is_ocf = !matches!(entry.rc, Code::Pending | Code::Other(_));
    let mut result = agent_status_text(if is_ocf { entry.rc.number() } else { -1 }).to_owned();
    if let Some(reason) = entry.recorded().reason() {
        result.push_str(": ");
        result.push_str(reason);
    }
    let task = if entry.is_probe() { "probe" } else { entry.task_name() };
    let (rsc, node) = (&cluster.rscs[entry.rsc].id, &cluster.nodes[entry.node].name);
    let when = when(cluster, entry);
    (
        result,
        format!("{task} of {rsc} on {node} at {when}"),
        format!("rc={} id={}", entry.rc.number(), entry.xml.id().unwrap_or("")),
    )
}

/// Formats the time at which the result was first seen.
fn when(cluster: &Cluster, entry: &Unpacked) -> String {
    const MONTHS: [&str; 12] =
        ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    let changed = entry.recorded().changed().filter(|at| *at > 0);
    let Some(epoch) = changed else { return "unknown time".to_owned() };
    let time = DateTime { epoch, offset: cluster.local_offset }.fields();
    let month = usize::try_from(time.month - 1).ok().and_then(|at| MONTHS.get(at));
    format!(
        "{} {:2} {:02}:{:02}:{:02} {}",
        month.unwrap_or(&"???"),
        time.day,
        time.hour,
        time.minute,
        time.second,
        time.year
    )
}

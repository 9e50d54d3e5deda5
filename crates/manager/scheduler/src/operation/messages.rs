//! Log messages for failed operations, worded as in Pacemaker 2.1.

use base::agent_status_text;
use base::dates::DateTime;

use super::Entry;
use crate::Cluster;
use crate::model::Severity;
use crate::text::scan_int;

pub(super) fn log_unexpected_result(cluster: &mut Cluster, entry: &Entry) {
    let (result, of, facts) = failure_parts(cluster, entry);
    let text = format!("Unexpected result ({result}) was recorded for {of} | {facts}");
    cluster.add_message(Severity::LogWarning, "unpack_rsc_op_failure", text);
}

pub(super) fn log_ignored_failure(cluster: &mut Cluster, entry: &Entry) {
    let (result, of, facts) = failure_parts(cluster, entry);
    // This message has the result after the task name.
    let of = of.replacen(" of ", &format!(" ({result}) of "), 1);
    let text = format!("Pretending failed {of} succeeded | {facts}");
    cluster.add_message(Severity::LogWarning, "unpack_rsc_op", text);
}

/// Returns the message parts: the result, `TASK of RESOURCE on NODE at TIME`, and `rc=… id=…`.
fn failure_parts(cluster: &Cluster, entry: &Entry) -> (String, String, String) {
    // Only OCF exit statuses are described; 190 and 191 are the two "degraded" ones.
    let code = i32::try_from(entry.rc).ok().filter(|rc| matches!(rc, 0..=9 | 190 | 191));
    let mut result = agent_status_text(code.unwrap_or(-1)).to_owned();
    if let Some(reason) = entry.xml.get("exit-reason").filter(|reason| !reason.is_empty()) {
        result.push_str(": ");
        result.push_str(reason);
    }
    let task = if entry.is_probe() { "probe" } else { entry.task.as_str() };
    let (rsc, node) = (&cluster.rscs[entry.rsc].id, &cluster.nodes[entry.node].name);
    let when = when(cluster, entry);
    (
        result,
        format!("{task} of {rsc} on {node} at {when}"),
        format!("rc={} id={}", entry.rc, entry.xml.id().unwrap_or("")),
    )
}

/// Formats the time at which the result was first seen.
fn when(cluster: &Cluster, entry: &Entry) -> String {
    const MONTHS: [&str; 12] =
        ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    let changed = entry.xml.get("last-rc-change").and_then(scan_int).filter(|at| *at > 0);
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

//! Keeps `corosync-cfgtool -R` from loading a `corosync.conf` that does not fit sbd's timeout.
//!
//! Each engine loads its own file, and each sbd has its own settings. So every node checks itself.

use std::time::Duration;

use corosync_conf::file;
use member::sbd::{Question, Reload, TooShort};
use member::{Answer, Cluster};

use super::pending::Pending;
use super::{is_used, local};
use crate::machine;

const REPLY_TIMEOUT: Duration = Duration::from_secs(10);

/// The verdict of each other node of the ring. It is `None` if the node has not given one, as with
/// Corosync or an earlier release.
fn ask_others() -> Result<Vec<(String, Option<Reload>)>, member::Error> {
    let mut cluster = Cluster::connect()?;
    let (mut nodes, own) = (cluster.nodes.clone(), cluster.own());
    nodes.retain(|it| it.id != own.id && cluster.has_node(it));
    let question = member::Question::Sbd(Question { about_reload: true, ..Question::default() });
    let answers = cluster.ask_some(&nodes, &question, REPLY_TIMEOUT)?;
    let verdict = |id| match answers.iter().find(|it| it.0.id == id) {
        Some((_, Answer::Sbd(report))) if report.runs() => report.reload,
        Some((_, Answer::Sbd(_))) => Some(Reload::Fits),
        _ => None,
    };
    Ok(nodes.iter().map(|node| (node.name.clone(), verdict(node.id))).collect())
}

/// Returns a warning if a node could not be asked.
pub(crate) fn check_reload() -> Result<Option<String>, String> {
    let pending = Pending::read();
    let changed = match pending {
        Pending::Change(old, new) if old != new => Some(new),
        _ => None,
    };
    let settings = pacemaker_client::sbd::pid().map(|_| local::settings());
    let mut verdicts = vec![(machine::node_name(), Some(pending.verdict(settings.as_ref())))];
    if changed.is_some() || settings.is_some() {
        verdicts.extend(ask_others().unwrap_or_else(|_| vec![("the other nodes".into(), None)]));
    }
    refusal(&verdicts).map_or(Ok(()), Err)?;
    let silent = Vec::from_iter(verdicts.iter().filter(|it| it.1.is_none()).map(|it| &it.0[..]));
    Ok(changed.filter(|_| !silent.is_empty() && is_used()).map(|new| {
        format!(
            "Warning: could not check sbd on {}. With this file, its watchdog timeout should be at \
             least {} s.",
            silent.join(", "),
            new.watchdog_s
        )
    }))
}

fn refusal(verdicts: &[(String, Option<Reload>)]) -> Option<String> {
    const FORCE: &str =
        "`corosync-cfgtool -R --force` reloads anyway, and sbd may then reset healthy nodes.";
    let harms = verdicts.iter().filter_map(|(node, verdict)| match verdict {
        Some(Reload::Harms(it)) => Some((node, it)),
        _ => None,
    });
    if let Some((node, TooShort { timeout_s, needed_s })) = harms.max_by_key(|it| it.1.needed_s) {
        return Some(format!(
            "with the file on {node}, a new membership can take too long for sbd's watchdog timeout \
             of {timeout_s} s.\n\
             1. Undo the change of {} on all nodes, because a node that restarts would load it. \
             After `pcs quorum device add`, run `pcs quorum device remove`.\n\
             2. Run `crm sbd configure watchdog-timeout={needed_s}`.\n\
             3. Repeat the change.\n{FORCE}",
            file::PATH
        ));
    }
    let (node, _) = verdicts.iter().find(|it| it.1 == Some(Reload::Unknown))?;
    Some(format!(
        "the engine on {node} does not report its timeouts, so they cannot be compared with sbd's. \
         Try again.\n{FORCE}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_node_can_refuse_and_the_longest_timeout_is_advised() {
        let harms = |needed_s| Some(Reload::Harms(TooShort { timeout_s: 10, needed_s }));
        let said = |second, third| {
            refusal(&[("a".into(), Some(Reload::Fits)), ("b".into(), second), ("c".into(), third)])
        };
        assert_eq!(said(Some(Reload::Fits), None), None);
        assert!(said(None, Some(Reload::Unknown)).unwrap().starts_with("the engine on c"));
        let text = said(harms(25), harms(39)).unwrap();
        assert!(text.starts_with("with the file on c") && text.contains("timeout=39`"), "{text}");
    }
}

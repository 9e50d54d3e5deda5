//! Merges the lines that systemd units have logged on several nodes. The CIB managers relay the
//! requests, and decide who may read, as they do for [`peers`](super::peers).

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use agents::systemd::unit_name;
use agents::unit::excerpt::{self, Excerpt, Line};
use cib::ResultCode;
use pacemaker_client::cib::unit_log::{Answer, Question};
use pacemaker_client::cib::{Event, Live, Op, Request};
use status::model::{Node, NodeKind, NodeState};
use status::secrets::Secrets;
use xml::Element;

use super::timeline::{OFFLINE, Unreachable};

const REPLY_TIMEOUT: Duration = excerpt::TIMEOUT.saturating_add(Duration::from_secs(5));

#[derive(Debug, Default, PartialEq)]
pub struct UnitLogs {
    /// Each with its node, by the nodes' clocks, oldest first.
    pub lines: Vec<(String, Line)>,
    /// The nodes whose lines are missing, completely or in part.
    pub incomplete: Vec<Unreachable>,
    /// Whether any node has sent its lines.
    pub has_answer: bool,
}

/// Why the node cannot be asked.
fn obstacle(node: &Node) -> Option<Unreachable> {
    let why = match (node.kind, node.state) {
        (NodeKind::Member, NodeState::Offline | NodeState::Lost) => OFFLINE,
        (NodeKind::Member, _) => return None,
        _ => "it is a remote node; run journalctl there",
    };
    Some(Unreachable { node: node.name.clone(), why: why.into() })
}

/// The last `count` lines of all `nodes` together, from `since_us` on, with masked secrets.
///
/// # Errors
/// The local CIB manager is not reachable. The message is for the user.
pub fn read(
    nodes: &[Node],
    units: &[String],
    count: usize,
    since_us: i64,
    secrets: &Secrets,
) -> Result<UnitLogs, String> {
    let asked = nodes.iter().filter(|it| obstacle(it).is_none()).map(|it| it.name.clone());
    let units = units.iter().map(|it| unit_name(it)).collect();
    let mut logs = ask(&Vec::from_iter(asked), units, count, since_us)?;
    logs.lines.iter_mut().for_each(|(_, it)| it.text = secrets.redact(&it.text));
    logs.incomplete.extend(nodes.iter().filter_map(obstacle));
    Ok(logs)
}

/// The nodes mask the units' own secrets, but not those of the configuration.
fn ask(
    nodes: &[String],
    units: Vec<String>,
    count: usize,
    since_us: i64,
) -> Result<UnitLogs, String> {
    let lost = |error| {
        format!("cannot ask the CIB manager: {error}. Run this on a node where the cluster runs")
    };
    let mut manager = Live::connect("cib_ro", "quorate").map_err(lost)?;
    let question = Question { units, lines: count };
    // All nodes are asked at once, so that their timeouts do not add up.
    let mut waiting = BTreeMap::new();
    for node in nodes {
        let request =
            Request { data: Some(question.to_xml()), host: Some(node), ..Request::default() };
        waiting.insert(manager.send(Op::Kept, &request).map_err(lost)?, node.clone());
    }
    let (deadline, mut answers) = (Instant::now() + REPLY_TIMEOUT, BTreeMap::new());
    while !waiting.is_empty()
        && let Some(event) =
            manager.event(deadline.saturating_duration_since(Instant::now())).map_err(lost)?
    {
        let Event::Reply { call, rc, output } = event else { continue };
        answers.extend(waiting.remove(&call).map(|node| (node, excerpt_in(rc, output.as_ref()))));
    }
    answers.extend(waiting.into_values().map(|it| (it, excerpt_in(ResultCode::ETIMEDOUT, None))));
    Ok(merge(answers, count, since_us))
}

fn excerpt_in(rc: ResultCode, reply: Option<&Element>) -> Result<Excerpt, String> {
    Err(match (rc, reply.map(Answer::read)) {
        (ResultCode::OK, Some(Answer::Lines(text))) => return Ok(Excerpt::parse(&text)),
        (ResultCode::OK, Some(Answer::Failed(why))) => why,
        (ResultCode::OK, None) => "its reply is empty".into(),
        (ResultCode::EACCES, _) => {
            "with ACLs enabled, only root and hacluster may read them".into()
        }
        (ResultCode::EINVAL | ResultCode::EOPNOTSUPP, _) => {
            "its release, such as 0.4.0, cannot send them; run journalctl there".into()
        }
        (ResultCode::ETIMEDOUT, _) => "it did not answer; run journalctl there".into(),
        (rc, _) => rc.to_string(),
    })
}

fn merge(
    answers: BTreeMap<String, Result<Excerpt, String>>,
    count: usize,
    since_us: i64,
) -> UnitLogs {
    let (mut logs, mut cuts) = (UnitLogs::default(), Vec::new());
    for (node, answer) in answers {
        match answer {
            Ok(Excerpt { lines, is_cut }) => {
                logs.has_answer = true;
                cuts.extend(lines.first().filter(|_| is_cut).map(|it| (node.clone(), it.at_us)));
                let recent = lines.into_iter().filter(|it| it.at_us >= since_us);
                logs.lines.extend(recent.map(|it| (node.clone(), it)));
            }
            Err(why) => logs.incomplete.push(Unreachable { node, why }),
        }
    }
    logs.lines.sort_by_key(|(_, it)| it.at_us);
    logs.lines.drain(..logs.lines.len().saturating_sub(count));
    let first = logs.lines.first().filter(|_| logs.lines.len() == count);
    let begin_us = first.map_or(since_us, |(_, it)| it.at_us);
    for (node, at_us) in cuts.into_iter().filter(|(_, at_us)| *at_us > begin_us) {
        let time = status::clock::iso_local(at_us / 1_000_000);
        let why = format!("those before {time} exceed the size limit; run journalctl there");
        logs.incomplete.push(Unreachable { node, why });
    }
    logs
}

#[cfg(test)]
mod tests {
    use super::*;

    fn merged(count: usize, since_us: i64) -> (String, Vec<Unreachable>) {
        let sent =
            |text: &str| excerpt_in(ResultCode::OK, Some(&Answer::Lines(text.into()).to_xml()));
        let answers = [
            ("n1", sent("1 p a\n4 p d\n4 p e\n")),
            ("n2", sent("cut\n3 p c\n5 p f\n")),
            ("n3", excerpt_in(ResultCode::EINVAL, None)),
        ];
        let logs = merge(answers.map(|(node, it)| (node.to_owned(), it)).into(), count, since_us);
        let lines = logs.lines.iter().map(|(node, it)| format!("{node}:{}", it.text));
        (Vec::from_iter(lines).join(" "), logs.incomplete)
    }

    #[test]
    fn lines_are_in_order_and_missing_ones_are_named() {
        let (lines, missing) = merged(9, 0);
        assert_eq!(lines, "n1:a n2:c n1:d n1:e n2:f");
        assert!(missing[0].node == "n3" && missing[0].why.contains("0.4.0"), "{missing:?}");
        assert!(missing[1].node == "n2" && missing[1].why.contains("size limit"), "{missing:?}");
        for (lines, missing) in [merged(3, 0), merged(9, 4)] {
            assert_eq!((&*lines, missing.len()), ("n1:d n1:e n2:f", 1));
        }
    }
}

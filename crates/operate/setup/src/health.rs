//! Runs the doctor on the other nodes, through their node services.

use std::time::Duration;

use corosync_conf::file;
use doctor::report::Report;
use member::nodes::{self, Node};
use member::{Answer, Cluster, Error, Question};
use programs::Program;

use crate::machine;

/// Silent name servers delay the checks of each address.
const CHECK_TIMEOUT: Duration = Duration::from_secs(150);
const REPLY_TIMEOUT: Duration = Duration::from_secs(180);

/// The report of each other node in `corosync.conf`, or why it has none.
pub fn of_other_nodes() -> Result<Vec<(String, Result<Report, Error>)>, Error> {
    let (mut others, own) =
        (nodes::from_conf(&file::read().map_err(Error::refused)?)?, machine::node_name());
    others.retain(|it| it.name != own);
    let asked = Cluster::connect().and_then(|mut cluster| {
        others.retain(|it| *it != cluster.own());
        Ok((cluster.ask_some(&others, &Question::Doctor, REPLY_TIMEOUT)?, cluster))
    });
    let report = |node: &Node| {
        let (answers, cluster) = asked.as_ref().map_err(Error::clone)?;
        let why = match answers.iter().find(|(it, _)| it == node) {
            Some((_, Answer::Doctor(findings))) => {
                let findings = findings.clone()?.into_iter().map(Into::into).collect();
                return Ok(Report { node: node.name.clone(), findings });
            }
            _ if !cluster.has_node(node) => "it is not in the ring",
            _ if !cluster.has_service(node) => "quorate-member is not running there",
            _ => "its quorate-member did not reply; check that it has this release and this key",
        };
        Err(Error::NotYet(why.into()))
    };
    Ok(others.iter().map(|it| (it.name.clone(), report(it))).collect())
}

/// For `quorate doctor --all`.
pub(crate) fn reports() -> Result<Vec<Report>, String> {
    let all = of_other_nodes()?.into_iter();
    Ok(all.map(|(node, it)| it.unwrap_or_else(|why| Report::unchecked(&node, why))).collect())
}

/// The checks load foreign libraries and can hang, so the service runs them in a child process.
pub(crate) fn answer() -> Answer {
    let sent = Program::applet("quorate").args(["cluster", "examine"]).text(CHECK_TIMEOUT);
    let findings = sent.map_err(std::io::Error::from).and_then(|it| Ok(serde_json::from_str(&it)?));
    Answer::Doctor(findings.map_err(|error| Error::Unknown(error.to_string())))
}

/// The child process of [`answer`].
pub(crate) fn examine() -> Result<(), Error> {
    println!("{}", serde_json::to_string(&doctor::findings()).map_err(Error::refused)?);
    Ok(())
}

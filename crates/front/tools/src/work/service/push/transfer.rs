//! Sends the requests of one push to the node services.

use std::collections::BTreeMap;
use std::time::Duration;

use member::nodes::Node;
use member::{Answer, Cluster, Question};
use plans::jobs::push::PushId;
use push::{Reply, Request, Sealer};

/// A node of an earlier release ignores the first request.
const FIRST_TIMEOUT: Duration = Duration::from_secs(15);
/// A node may have to read all its files.
const TIMEOUT: Duration = Duration::from_secs(120);

pub(super) struct Transfer {
    cluster: Cluster,
    sealer: Sealer,
    pub id: PushId,
    /// The nodes that have accepted every request.
    pub receivers: Vec<Node>,
    /// Why each other node has not, as a clause.
    pub refusals: BTreeMap<String, String>,
    /// From then on, the job deletes what the nodes have stored.
    pub has_job: bool,
}

impl Transfer {
    /// `nodes` has the name of each node in the CIB, and its id in the engine.
    pub fn begin(nodes: &[(String, Option<u32>)]) -> Result<Transfer, String> {
        let (cluster, sealer) = (Cluster::connect()?, Sealer::of_this_node()?);
        let (mut receivers, mut refusals) = (Vec::new(), BTreeMap::new());
        for (name, id) in nodes {
            let listed = cluster.nodes.iter().find(|it| it.name == *name || Some(it.id.0) == *id);
            match listed.filter(|it| cluster.has_service(it)) {
                Some(node) => receivers.push(Node { id: node.id, name: name.clone() }),
                None => {
                    let why = "quorate-member does not run; run `systemctl enable --now quorate-member` there";
                    refusals.insert(name.clone(), why.into());
                }
            }
        }
        let id = PushId(std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), ()) >> 12);
        Ok(Transfer { cluster, sealer, id, receivers, refusals, has_job: false })
    }

    /// Returns the replies by node. A node that refuses or does not reply gets no further request.
    pub fn ask(&mut self, request: &Request) -> Result<BTreeMap<String, Reply>, String> {
        let is_short = matches!(request, Request::Begin { .. } | Request::Discard);
        let sealed = self.sealer.seal(&(self.id, request))?;
        let question = Question::Push { receivers: self.receivers.clone(), sealed };
        let limit = if is_short { FIRST_TIMEOUT } else { TIMEOUT };
        let answers = self.cluster.ask_some(&self.receivers, &question, limit)?;
        let mut replies = BTreeMap::new();
        for node in std::mem::take(&mut self.receivers) {
            let reply = match answers.iter().find(|it| it.0 == node) {
                Some((_, Answer::Push(sealed))) => {
                    sealed.clone().and_then(|it| self.sealer.open::<push::Result<Reply>>(&it)?)
                }
                _ => Err(
                    "quorate-member has not replied. It must run this release, with the same key"
                        .into(),
                ),
            };
            match reply {
                Ok(reply) => {
                    replies.insert(node.name.clone(), reply);
                    self.receivers.push(node);
                }
                Err(why) => _ = self.refusals.insert(node.name, why),
            }
        }
        Ok(replies)
    }
}

impl Drop for Transfer {
    fn drop(&mut self) {
        if !self.has_job
            && let Ok(sealed) = self.sealer.seal(&(self.id, Request::Discard))
        {
            let question = Question::Push { receivers: self.cluster.nodes.clone(), sealed };
            // Otherwise a later push deletes the files.
            let _ = self.cluster.ask_some(&self.receivers, &question, FIRST_TIMEOUT);
        }
    }
}

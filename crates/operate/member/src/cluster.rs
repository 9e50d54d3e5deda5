//! A command's connection to the node services.

use std::time::Duration;

use base::NodeId;
use corosync_conf::file;

use crate::error::Error;
use crate::group::{Group, Replies, random};
use crate::job::recipes::Start;
use crate::job::{Attempt, Record};
use crate::message::{GROUP, JobMessage, Message, RequestId};
use crate::nodes::{self, Node, names};
use crate::question::{Answer, Question};
use crate::{earlier, install, key_exchange};

const SHARE_TIMEOUT: Duration = Duration::from_secs(20);

/// A process can have only one at a time.
pub struct Cluster {
    group: Group<Message>,
    /// The nodes whose service belongs to a release up to 0.3.0.
    earlier: Vec<NodeId>,
    /// The local `corosync.conf`, and its nodes.
    pub conf: Vec<u8>,
    pub nodes: Vec<Node>,
}

impl Cluster {
    pub fn connect() -> Result<Cluster, Error> {
        let conf = file::read().map_err(Error::refused)?;
        let nodes = nodes::from_conf(&conf)?;
        let mut group = Group::join(GROUP)?;
        // A service of this release joins that group last.
        let mut earlier = group.nodes_in(earlier::GROUP)?;
        let current = group.nodes_in(GROUP)?;
        earlier.retain(|it| !current.contains(it));
        Ok(Cluster { group, earlier, conf, nodes })
    }

    pub fn own(&self) -> Node {
        let id = self.group.own.node;
        let listed = self.nodes.iter().find(|it| it.id == id).cloned();
        listed.unwrap_or_else(|| Node { id, name: base::paths::host_name() })
    }

    /// For a job in which all nodes take part.
    pub fn start(&self) -> Start {
        Start { nodes: self.nodes.clone(), conf: self.conf.clone() }
    }

    /// Whether the node is in the ring.
    pub fn has_node(&self, node: &Node) -> bool {
        self.group.ring().contains(&node.id)
    }

    pub fn has_service(&self, node: &Node) -> bool {
        self.group.has_participant(node.id) || self.earlier.contains(&node.id)
    }

    pub fn has_earlier_release(&self) -> bool {
        !self.earlier.is_empty()
    }

    /// Whether the link connects this node to all others.
    pub fn is_connected_by(&self, link: u8) -> bool {
        install::link_reaches(link, self.group.own.node, self.nodes.iter()) == Attempt::DONE
    }

    /// Names the nodes that could not reply, without waiting for them.
    pub fn require(&self, nodes: &[Node]) -> Result<(), Error> {
        if let Some(down) = names(nodes.iter().filter(|it| !self.has_node(it))) {
            return Err(Error::NotYet(format!(
                "cannot reach all nodes: {down} is not running. Run `systemctl start pacemaker` \
                 there. To remove nodes that are down instead, name all of them in `quorate cluster \
                 remove NODE...`"
            )));
        }
        names(nodes.iter().filter(|it| !self.has_service(it))).map_or(Ok(()), |names| {
            Err(Error::NotYet(format!(
                "cannot reach all nodes: quorate-member is not running on {names}. Run `systemctl \
                 enable --now quorate-member` there"
            )))
        })
    }

    /// For a request that releases up to 0.3.0 lack.
    pub fn require_this_release(&self) -> Result<(), Error> {
        names(self.nodes.iter().filter(|it| self.earlier.contains(&it.id))).map_or(Ok(()), |names| {
            Err(Error::Refused(format!(
                "quorate-member on {names} belongs to an earlier release, so nothing was changed. \
                 Update Quorate there, and run `systemctl restart quorate-member`"
            )))
        })
    }

    /// The answers of those `nodes` that run the service and reply in time. Every running service
    /// receives the question.
    pub fn ask_some(
        &mut self,
        nodes: &[Node],
        question: &Question,
        limit: Duration,
    ) -> Result<Vec<(Node, Answer)>, Error> {
        Ok(self.replies(nodes, question, limit)?.received)
    }

    /// The answers of all `nodes`, in their order.
    pub fn ask(
        &mut self,
        nodes: &[Node],
        question: &Question,
        limit: Duration,
    ) -> Result<Vec<(Node, Answer)>, Error> {
        self.require(nodes)?;
        self.replies(nodes, question, limit)?.all()
    }

    fn replies(
        &mut self,
        nodes: &[Node],
        question: &Question,
        limit: Duration,
    ) -> Result<Replies<Answer>, Error> {
        if self.has_earlier_release() && earlier::has_question(question) {
            return earlier::ask(nodes, question, limit);
        }
        let id = RequestId(u64::from_ne_bytes(random()?));
        self.group.ask(nodes, &Message::Ask(id, question.clone()), limit, |_, reply| match reply {
            Message::Answer(of, answer) if of == id => Some(answer),
            _ => None,
        })
    }

    /// The nodes accept the job unless another one has its serial number.
    pub(crate) fn submit(&mut self, record: &Record) -> Result<(), Error> {
        let id = RequestId(u64::from_ne_bytes(random()?));
        let read = |_, reply| match reply {
            Message::Share(of, share) if of == id => Some(share),
            _ => None,
        };
        let job = &record.job;
        let shares = self.group.ask(&job.nodes, &Message::RequestShare(id), SHARE_TIMEOUT, read)?;
        let sealed = key_exchange::seal_for(&job.secret.0, shares.all()?.iter().map(|it| &it.1))?;
        self.group.send(&Message::Submit(Box::new(record.clone()), sealed))
    }

    pub(crate) fn send(&mut self, message: JobMessage) -> Result<(), Error> {
        self.group.send(&Message::Job(message))
    }
}

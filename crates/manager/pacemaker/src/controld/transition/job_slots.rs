//! Counts running jobs (resource actions) per node and queues the synapses that wait for a slot, in
//! graph order. A synapse is identified by its index in the graph. Skipping a full node takes
//! constant time, however long its queue is.

use std::collections::BTreeSet;

use super::action::{GraphAction, Kind};
use super::cost::count_visit;

/// The queue in which a ready synapse waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Queue {
    /// It has no resource action and needs no slot.
    Free,
    /// The queue of the node with index `at`.
    Node { at: usize, migrates: bool },
}

#[derive(Clone, Debug, Default)]
struct Node {
    name: String,
    n_jobs: usize,
    n_migrations: usize,
    waiting: BTreeSet<usize>,
    /// Waiting live migrations, which have a separate limit.
    migrating: BTreeSet<usize>,
}

/// How many actions a graph may run on a node.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limit {
    pub jobs: usize,
    pub migrations: usize,
}

#[derive(Clone, Debug, Default)]
pub(super) struct JobSlots {
    nodes: Vec<Node>,
    /// Ready synapses that need no slot.
    free: BTreeSet<usize>,
}

impl JobSlots {
    /// The queue for a synapse's first resource action. (The scheduler emits one action per
    /// synapse.)
    pub(super) fn queue_of(&mut self, actions: &[GraphAction]) -> Queue {
        let Some(job) = actions.iter().find(|action| action.kind == Kind::Resource) else {
            return Queue::Free;
        };
        let same = |node: &Node| node.name.eq_ignore_ascii_case(job.router());
        let at = self.nodes.iter().position(same).unwrap_or_else(|| {
            self.nodes.push(Node { name: job.router().to_owned(), ..Node::default() });
            self.nodes.len() - 1
        });
        Queue::Node { at, migrates: job.migrates() }
    }

    fn queue(&mut self, queue: Queue) -> &mut BTreeSet<usize> {
        match queue {
            Queue::Free => &mut self.free,
            Queue::Node { at, migrates: false } => &mut self.nodes[at].waiting,
            Queue::Node { at, migrates: true } => &mut self.nodes[at].migrating,
        }
    }

    pub(super) fn enqueue(&mut self, queue: Queue, synapse: usize) {
        self.queue(queue).insert(synapse);
    }

    pub(super) fn dequeue(&mut self, queue: Queue, synapse: usize) {
        self.queue(queue).remove(&synapse);
    }

    /// Occupies a slot.
    pub(super) fn begin(&mut self, queue: Queue) {
        if let Queue::Node { at, migrates } = queue {
            self.nodes[at].n_jobs += 1;
            self.nodes[at].n_migrations += usize::from(migrates);
        }
    }

    /// Frees a slot.
    pub(super) fn end(&mut self, queue: Queue) {
        if let Queue::Node { at, migrates } = queue {
            self.nodes[at].n_jobs -= 1;
            self.nodes[at].n_migrations -= usize::from(migrates);
        }
    }

    /// The limit of each node, by node index, without the slots that `others` occupy.
    pub(super) fn limits<'a>(
        &self,
        limit: impl Fn(&str) -> Limit,
        others: impl Iterator<Item = &'a JobSlots> + Clone,
    ) -> Vec<Limit> {
        let left = |node: &Node| {
            let all = others.clone().flat_map(|it| &it.nodes);
            let same = all.filter(|it| it.name.eq_ignore_ascii_case(&node.name));
            same.fold(limit(&node.name), |limit, other| Limit {
                jobs: limit.jobs.saturating_sub(other.n_jobs),
                migrations: limit.migrations.saturating_sub(other.n_migrations),
            })
        };
        self.nodes.iter().map(left).collect()
    }

    /// All queued synapses.
    pub(super) fn queued(&self) -> impl Iterator<Item = usize> {
        let jobs = self.nodes.iter().flat_map(|it| it.waiting.iter().chain(&it.migrating));
        jobs.chain(&self.free).copied()
    }

    /// The first synapse in graph order for which a slot is free. A node that is not in `limits`
    /// has none.
    pub(super) fn next(&self, limits: &[Limit]) -> Option<usize> {
        let all = self.nodes.iter().inspect(|_| count_visit());
        let on_nodes = all.zip(limits).filter(|(node, limit)| node.n_jobs < limit.jobs);
        let jobs = on_nodes.filter_map(|(node, limit)| {
            let migrating = node.migrating.first().filter(|_| node.n_migrations < limit.migrations);
            node.waiting.first().into_iter().chain(migrating).min()
        });
        jobs.chain(self.free.first()).min().copied()
    }
}

//! Room on the nodes: how many jobs each has, and which synapses wait only for room, in the order
//! of the graph. A node that is full costs nothing to pass by, however much waits for it.

use std::collections::BTreeSet;

use super::action::{GraphAction, Kind};
use super::cost::count_visit;

/// Where a synapse waits for its turn.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Queue {
    /// Its actions are no jobs: there is always room.
    Free,
    /// On the node of that number.
    Node { at: usize, migrates: bool },
}

#[derive(Clone, Debug, Default)]
struct Node {
    name: String,
    n_jobs: usize,
    n_migrations: usize,
    waiting: BTreeSet<usize>,
    /// Those that move a resource while it runs have a limit of their own.
    migrating: BTreeSet<usize>,
}

/// The nodes' jobs.
#[derive(Clone, Debug, Default)]
pub(super) struct JobSlots {
    nodes: Vec<Node>,
    free: BTreeSet<usize>,
}

impl JobSlots {
    /// The place of a synapse: that of its first job. (Schedulers put one action into each.)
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

    /// A synapse waits only for room from now on.
    pub(super) fn enqueue(&mut self, queue: Queue, synapse: usize) {
        self.queue(queue).insert(synapse);
    }

    /// It waits no more.
    pub(super) fn dequeue(&mut self, queue: Queue, synapse: usize) {
        self.queue(queue).remove(&synapse);
    }

    /// A job begins.
    pub(super) fn begin(&mut self, queue: Queue) {
        if let Queue::Node { at, migrates } = queue {
            self.nodes[at].n_jobs += 1;
            self.nodes[at].n_migrations += usize::from(migrates);
        }
    }

    /// A job has ended.
    pub(super) fn end(&mut self, queue: Queue) {
        if let Queue::Node { at, migrates } = queue {
            self.nodes[at].n_jobs -= 1;
            self.nodes[at].n_migrations -= usize::from(migrates);
        }
    }

    /// How many jobs each node takes, in the order of the nodes.
    pub(super) fn limits(&self, limit: impl Fn(&str) -> usize) -> Vec<usize> {
        self.nodes.iter().map(|node| limit(&node.name)).collect()
    }

    /// The first synapse in the order of the graph that there is room for.
    pub(super) fn next(&self, limits: &[usize], migrations_max: usize) -> Option<usize> {
        let all = self.nodes.iter().inspect(|_| count_visit());
        let on_nodes = all.zip(limits).filter(|(node, limit)| node.n_jobs < **limit);
        let jobs = on_nodes.filter_map(|(node, _)| {
            let migrating = node.migrating.first().filter(|_| node.n_migrations < migrations_max);
            node.waiting.first().into_iter().chain(migrating).min()
        });
        jobs.chain(self.free.first()).min().copied()
    }
}

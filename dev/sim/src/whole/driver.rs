//! How jobs and slow agents take part in a run.

use base::Time;
use rand::RngExt;
use rand::rngs::StdRng;

use super::cluster::Cluster;
use super::faults::Planned;
use super::goals::Goal;
use super::nodes::Nodes;

/// What the judge has found in its last round.
pub(super) struct Judged {
    /// A ring has dealt with all faults so far.
    pub is_calm: bool,
    /// The nodes that could run the first service, if it is down although nothing prevents it.
    pub owing: Nodes,
    /// The nodes must not rely on the sbd of one of them.
    pub has_unwatched: bool,
}

/// Runs the cores of some kinds of jobs, and checks their rules. It pushes `Event::JobActs` before a
/// step that may stop a service.
pub(super) trait Driver {
    /// Called before the first node boots.
    fn prepare(&mut self, _cluster: &mut Cluster) {}

    /// The services that `prepare` has added.
    fn goals(&self) -> Vec<Goal> {
        Vec::new()
    }

    /// The administrator gives a random command. `random` is not the source of the faults.
    fn draw(&mut self, _cluster: &mut Cluster, _random: &mut StdRng) {}

    /// When `on_event` must be called at the latest.
    fn next_event(&self, _cluster: &Cluster) -> Option<Time> {
        None
    }

    /// Called after every event, before the judge takes `cluster.events`.
    fn on_event(&mut self, _cluster: &mut Cluster) {}

    /// Called just before a fault starts. `on_round` does not see a fault without a duration.
    fn on_fault(&mut self, _planned: &Planned) {}

    /// Called before the `on_round` of any driver.
    fn before_round(&mut self, _cluster: &mut Cluster, _judged: &Judged) {}

    /// Called twice in each second, and when a fault starts or ends.
    fn on_round(&mut self, _cluster: &mut Cluster, _active: &[Planned]) {}

    /// After the last fault, the administrator does what the status advises. Returns what has not
    /// ended yet.
    fn finish(&mut self, _cluster: &mut Cluster) -> Vec<String> {
        Vec::new()
    }
}

/// A run without jobs.
impl Driver for () {}

impl<A: Driver, B: Driver> Driver for (A, B) {
    fn prepare(&mut self, cluster: &mut Cluster) {
        self.0.prepare(cluster);
        self.1.prepare(cluster);
    }

    fn draw(&mut self, cluster: &mut Cluster, random: &mut StdRng) {
        match random.random() {
            true => self.0.draw(cluster, random),
            false => self.1.draw(cluster, random),
        }
    }

    fn next_event(&self, cluster: &Cluster) -> Option<Time> {
        self.0.next_event(cluster).into_iter().chain(self.1.next_event(cluster)).min()
    }

    fn on_event(&mut self, cluster: &mut Cluster) {
        self.0.on_event(cluster);
        self.1.on_event(cluster);
    }

    fn on_fault(&mut self, planned: &Planned) {
        self.0.on_fault(planned);
        self.1.on_fault(planned);
    }

    fn before_round(&mut self, cluster: &mut Cluster, judged: &Judged) {
        self.0.before_round(cluster, judged);
        self.1.before_round(cluster, judged);
    }

    fn on_round(&mut self, cluster: &mut Cluster, active: &[Planned]) {
        self.0.on_round(cluster, active);
        self.1.on_round(cluster, active);
    }

    fn finish(&mut self, cluster: &mut Cluster) -> Vec<String> {
        [self.0.finish(cluster), self.1.finish(cluster)].concat()
    }
}

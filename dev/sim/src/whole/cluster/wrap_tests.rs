//! Ordinary faults while the counters wrap.

use std::time::Duration;

use super::{Cluster, Event};
use crate::whole::driver::Driver;
use crate::whole::faults::Fault;
use crate::whole::mix::{Mix, SERVICE, seconds};
use crate::whole::run::Run;

struct NearWraps {
    seed: u64,
    /// How often the service has been started.
    starts: usize,
}

impl Driver for NearWraps {
    fn prepare(&mut self, cluster: &mut Cluster) {
        cluster.start_near_wraps(self.seed);
        // A recovery takes four calls, and each seed has the wrap at another one.
        for counters in cluster.hosts.iter_mut().filter_map(|it| it.counters.as_mut()) {
            counters.executor_call = (1 << 31) - 20 - self.seed as u32;
        }
    }

    fn on_event(&mut self, cluster: &mut Cluster) {
        let is_start = |it: &&(usize, Event)| matches!(&it.1, Event::Starts(id) if id == SERVICE);
        self.starts += cluster.events.iter().filter(is_start).count();
    }
}

/// Whether the scheduler's numbers and those of an executor have passed their wrap.
fn has_wrapped(cluster: &Cluster) -> bool {
    let entries = cluster.hosts[0].document().into_iter().flat_map(|cib| cib.descendants());
    let is_small = |number: Option<i64>| number.is_some_and(|it| (1..1000).contains(&it));
    let mut entries = entries.map(cib::history::Entry);
    entries.any(|it| is_small(it.call()) && is_small(it.transition().map(i64::from)))
}

#[test]
fn a_service_recovers_across_the_wraps() {
    for seed in 0..4 {
        let mut run = Run::scripted(Mix::plain(2), NearWraps { seed, starts: 0 });
        for crashes in 1..=8 {
            run.inject(Fault::ServiceDies, Duration::ZERO);
            run.run_for(seconds(20));
            assert_eq!(run.cluster.found.violation, None, "seed {seed}");
            assert!(run.cluster.runs(0, SERVICE), "seed {seed}");
            assert_eq!(run.driver.starts, crashes + 1, "seed {seed}");
        }
        assert!(has_wrapped(&run.cluster), "seed {seed}");
        run.inject(Fault::PowerCut(0), seconds(20));
        assert_eq!(run.end(), None, "seed {seed}");
    }
}

//! Runs in which a test chooses the layout, the commands and the faults.

use std::time::Duration;

use rand::SeedableRng;
use rand::rngs::StdRng;

use super::{Extra, RECOVERY_MAX, Run};
use crate::whole::cluster::Cluster;
use crate::whole::driver::Driver;
use crate::whole::faults::{self, Fault, Planned};
use crate::whole::mix::{Cloned, Fencing, Mix, NoQuorum, Older, Votes, millis};

impl Mix {
    /// Nodes with one power device and one service, which starts on the first.
    pub fn plain(nodes: usize) -> Mix {
        Mix {
            nodes,
            votes: if nodes == 2 { Votes::TwoNode } else { Votes::Majority },
            fencing: Fencing::Power(500),
            no_quorum: NoQuorum::Stop,
            token_ms: 3000,
            earlier_token_ms: None,
            links: 1,
            excludes: false,
            shutdown_lock: false,
            first_node: 0,
            only_node: None,
            cloned: Cloned::None,
            has_scores: false,
            notifies: false,
            follows: None,
            migrates: false,
            expires: true,
            has_remote: false,
            has_locks: false,
            has_unit: false,
            older: Older::None,
        }
    }
}

impl<D: Driver> Run<D> {
    /// A cluster that has started and is calm. `QUORATE_SIM_TALK` turns the log on.
    pub fn scripted(mix: Mix, driver: D) -> Run<D> {
        let verbose = std::env::var_os("QUORATE_SIM_TALK").is_some();
        let mut run =
            Run::new(Cluster::new(mix, StdRng::seed_from_u64(0), verbose), driver, Extra::Jobs, 1);
        faults::apply(&mut run.cluster, &[]);
        run.await_calm();
        run
    }

    /// Starts a fault now.
    pub fn inject(&mut self, fault: Fault, span: Duration) {
        self.planned.push(Planned::new(fault, self.cluster.now(), span));
        self.change_faults();
        self.driver.on_event(&mut self.cluster);
        self.judge.check_events(&mut self.cluster);
    }

    /// Keeps the faults until the deadline. Returns the first violation.
    pub fn judge_faults(&mut self) -> Option<String> {
        self.hold();
        self.cluster.found.violation.as_ref().map(ToString::to_string)
    }

    /// Checks the condition every 10 ms.
    pub fn wait_for(&mut self, holds: impl Fn(&Run<D>) -> bool) {
        let end = self.cluster.now() + RECOVERY_MAX;
        while !holds(self) && !self.has_failed() {
            assert!(self.cluster.now() < end, "the condition does not become true");
            self.run_for(millis(10));
        }
    }

    /// Waits for the end of the faults and for the recovery. Returns the first violation.
    pub fn end(&mut self) -> Option<String> {
        self.recover();
        self.cluster.found.violation.as_ref().map(ToString::to_string)
    }
}

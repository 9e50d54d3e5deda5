//! Passes the cluster's faults to the simulation of the application services (`quorate-ais`).
//!
//! That simulation has its own random numbers and event queue, and returns only its violations.
//! A seed therefore gives the same run of the resource manager with and without it.

use std::time::Duration;

use base::Time;

use super::engine::Engine;
use crate::services::{Place, World};

/// The number of client actions around each fault. More would add over 10 % to the time of a run.
const ACTIVITY: usize = 6;

pub(super) struct Services {
    world: World,
    hosts: usize,
}

impl Services {
    pub(super) fn new(seed: u64, hosts: usize, has_fencing: bool) -> Services {
        Services { world: World::new(seed, hosts, has_fencing, ACTIVITY), hosts }
    }

    /// Adopts the engine's partitions.
    pub(super) fn repartition(&mut self, now: Time, engine: &Engine) {
        let place = |at| {
            let partition = engine.partition_of(at)?;
            Some(Place { partition, is_quorate: engine.is_quorate(at) })
        };
        self.world.advance(now);
        self.world.repartition(&(0..self.hosts).map(place).collect::<Vec<_>>());
    }

    pub(super) fn reset(&mut self, now: Time, at: usize) {
        self.world.advance(now);
        self.world.reset(at);
    }

    pub(super) fn freeze(&mut self, now: Time, at: usize, span: Duration) {
        self.world.advance(now);
        self.world.freeze(at, now + span);
    }

    /// Reports that host `at` was fenced. `at` may be the remote node, which runs no services.
    pub(super) fn confirm_fencing(&mut self, now: Time, at: usize) {
        if at < self.hosts && self.world.awaits_fencing(at) {
            self.world.advance(now);
            self.world.confirm_fencing(at);
        }
    }

    /// Returns the violations of the whole run.
    pub(super) fn finish(&mut self, now: Time) -> Vec<String> {
        self.world.advance(now);
        self.world.finish()
    }
}

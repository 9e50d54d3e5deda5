//! Handles timeouts, and propagates the effects of each input: quorum updates, map changes and a
//! pending synchronisation step.

use base::Time;
use base::log::Priority;

use super::{Ctx, Engine, Output, Sample, ctx};
use crate::cmap::Change;
use crate::services::votequorum::Votequorum;

impl Engine {
    /// When to call [`Engine::handle_timeout`].
    pub fn next_deadline(&self) -> Option<Time> {
        let votes = self.votequorum.as_ref().and_then(Votequorum::next_deadline);
        [
            self.cmap.next_deadline(),
            self.mon.next_deadline(),
            self.cfg.next_deadline(),
            votes,
            self.wd.next_deadline(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    pub fn handle_timeout(&mut self, now: Time) {
        self.cfg.handle_timeout(ctx!(self, now));
        self.wd.handle_timeout(ctx!(self, now));
        if let Some(votequorum) = &mut self.votequorum {
            votequorum.handle_timeout(ctx!(self, now));
        }
        self.propagate(now);
        if self.cmap.next_deadline().is_some_and(|at| at <= now) {
            self.out.push_back(Output::ReadStats);
        }
        if self.mon.next_deadline().is_some_and(|at| at <= now) {
            self.out.push_back(Output::ReadLoad);
        }
    }

    pub(super) fn on_sample(&mut self, now: Time, sample: &Sample) {
        self.mon.handle_sample(ctx!(self, now), sample);
        self.propagate(now);
    }

    pub(super) fn on_exit(&mut self, now: Time) {
        self.is_ipc_allowed = false;
        if let Some(votequorum) = &mut self.votequorum {
            votequorum.handle_exit(ctx!(self, now));
        }
        self.cpg.handle_exit(ctx!(self, now));
    }

    /// Publishes quorum updates, dispatches map changes and resumes a waiting synchronisation.
    pub(super) fn propagate(&mut self, now: Time) {
        self.publish_quorum(now);
        if self.cmap.are_counters_tracked() {
            self.publish_counters();
        }
        // Handling a change may change the map again.
        while self.map.has_changes() {
            for change in self.map.take_changes() {
                self.cmap.notify(ctx!(self, now), &change);
                self.on_map_change(now, &change);
            }
        }
        if let Some(service) = self.sync.unfinished() {
            self.process(now, service);
        }
        self.publish_quorum(now);
    }

    fn on_map_change(&mut self, now: Time, change: &Change) {
        let key = change.key.as_str();
        if key.starts_with("logging.") && !self.is_reloading {
            self.out.push_back(Output::LogConfigChanged);
        } else if key == "totem.config_version" {
            // If the key is deleted, other nodes keep the old version until the next
            // synchronisation.
            if change.new.is_some() {
                self.cmap.version_changed(ctx!(self, now));
            }
        } else if key.starts_with("totem.") && !key.starts_with("totem.interface.") {
            if !self.is_reloading {
                self.out.push_back(Output::TotemConfigChanged);
            }
        } else if key.starts_with("quorum.") || key.starts_with("nodelist.") {
            // As upstream, deleting a key has no effect until another key is set.
            if !self.is_reloading
                && change.new.is_some()
                && let Some(votequorum) = &mut self.votequorum
            {
                votequorum.config_changed(ctx!(self, now), false);
            }
        } else if key == "runtime.force_gather" {
            if change.new.as_ref().is_some_and(|value| *value != "no".into()) {
                ctx!(self, now).log(Priority::Error, "MAIN", || "Forcing into GATHER state".into());
                self.map.put("runtime.force_gather", "no".into());
                self.out.push_back(Output::ForceGather);
            }
        } else if key == "pload.start" {
            self.pload.handle_start(ctx!(self, now), change);
        } else if key.starts_with("resources.") {
            self.mon.handle_change(ctx!(self, now), change);
            self.wd.handle_change(ctx!(self, now), change);
        } else if key == "runtime.blackbox.dump_flight_data" && is_triggered(change) {
            self.out.push_back(Output::DumpBlackbox);
        } else if key == "runtime.blackbox.dump_state" && is_triggered(change) {
            self.out.push_back(Output::DumpState);
        }
    }
}

/// Trigger keys fire when they are set to any value but "no".
fn is_triggered(change: &Change) -> bool {
    change.new.as_ref().is_some_and(|value| *value != "no".into())
}

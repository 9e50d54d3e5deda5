//! Collects the evidence of why a node stays out, and publishes it in cmap, the log and the journal.

use std::time::Duration;

use base::{NodeId, Time};
use corosync_conf::host::Host as _;
use corosync_conf::machine::Machine;
use events::{Draft, EventData};
use health::obstacle::{Cause, KEY};

use super::event_loop::Daemon;
use crate::engine::Input;

const INTERVAL: Duration = Duration::from_secs(1);

impl Daemon {
    pub(super) fn note_joins_and_leaves(&mut self, now: Time, change: &totem::ConfigChange) {
        let version = |node: &NodeId| {
            self.engine
                .map()
                .get_u64(&format!("runtime.members.{node}.config_version"))
                .unwrap_or(0)
        };
        let highest = change.members.iter().map(version).max().unwrap_or(0);
        // Its leave message may be lost.
        let notice_time = Duration::from_millis(self.config.timing.token.into()) * 3;
        for node in &change.left {
            self.obstacles.left(now, node.0, version(node), highest, notice_time);
        }
        change.joined.iter().for_each(|node| self.obstacles.joined(now, node.0));
    }

    pub(super) fn check_obstacles(&mut self, now: Time) {
        if now.since(self.obstacles_checked_at) < INTERVAL {
            return;
        }
        self.obstacles_checked_at = now;
        let me = self.config.node_id;
        let signs = self.transport.signs(now).into_iter().map(|(node, sign)| (node.0, sign.into()));
        let observed = signs.chain(self.missing_address().map(|cause| (me.0, cause)));
        let Some(new) = self.obstacles.update(now, observed) else { return };
        match self.obstacles.value() {
            Some(value) => self.engine.map_mut().put(KEY, value.as_str().into()),
            None => _ = self.engine.map_mut().delete(KEY),
        }
        self.engine.handle_input(now, Input::MapChanged);
        for obstacle in new {
            let obstacle = obstacle.named(|id| self.name_of(NodeId(id)));
            let text = obstacle.sentence(&self.name_of(me));
            base::warning!(sub: "HEALTH", "{text}");
            let data =
                EventData::Obstacle { peer: obstacle.node, cause: obstacle.cause.name().into() };
            self.record(Draft::new(data).with_text(text));
        }
    }

    /// Only knet starts without its address. The engine finds its node by the host name first.
    fn missing_address(&self) -> Option<Cause> {
        let is_cut_off = self.is_alone && self.config.nodes.len() > 1;
        let links = &self.config.knet.as_ref().filter(|_| is_cut_off)?.links;
        let present = Machine.addresses();
        let has_any = links
            .iter()
            .any(|link| link.local.is_loopback() || present.iter().any(|it| it.ip == link.local));
        (!has_any && !present.is_empty()).then_some(Cause::AddressMissing(links.first()?.local))
    }
}

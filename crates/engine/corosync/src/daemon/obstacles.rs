//! Collects the evidence of why a node stays out, and publishes it in cmap.

use std::time::Duration;

use base::{NodeId, Time};
use corosync_conf::host::Host as _;
use corosync_conf::machine::Machine;
use health::obstacle::{Cause, KEY, Obstacle, Obstacles};

use crate::cmap::Map;
use crate::config::totem::TotemConfig;
use crate::engine::{Engine, Input};
use crate::transport::Transport;

const INTERVAL: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Collector {
    obstacles: Obstacles,
    next_check: Time,
    has_peers: bool,
}

impl Collector {
    pub(super) fn note_membership(
        &mut self,
        now: Time,
        change: &totem::ConfigChange,
        config: &TotemConfig,
        map: &Map,
    ) {
        let version = |node: &NodeId| {
            map.get_u64(&format!("runtime.members.{node}.config_version")).unwrap_or(0)
        };
        let highest = change.members.iter().map(version).max().unwrap_or(0);
        // Its leave message may be lost.
        let notice_time = Duration::from_millis(config.timing.token.into()) * 3;
        for node in &change.left {
            self.obstacles.left(now, node.0, version(node), highest, notice_time);
        }
        change.joined.iter().for_each(|node| self.obstacles.joined(now, node.0));
        (self.next_check, self.has_peers) = (now, change.members.len() > 1);
    }

    /// Returns the obstacles to record.
    pub(super) fn check(
        &mut self,
        now: Time,
        config: &TotemConfig,
        transport: &Transport,
        engine: &mut Engine,
    ) -> Vec<Obstacle> {
        if now < self.next_check {
            return Vec::new();
        }
        self.next_check = now + INTERVAL;
        let signs = transport.signs(now).into_iter().map(|(node, sign)| (node.0, sign.into()));
        let own = self.missing_address(config).map(|cause| (config.node_id.0, cause));
        let Some(new) = self.obstacles.update(now, signs.chain(own)) else { return Vec::new() };
        match self.obstacles.value() {
            Some(value) => engine.map_mut().put(KEY, value.as_str().into()),
            None => _ = engine.map_mut().delete(KEY),
        }
        engine.handle_input(now, Input::MapChanged);
        new
    }

    /// Only knet starts without its address. The engine finds its node by the host name first.
    fn missing_address(&self, config: &TotemConfig) -> Option<Cause> {
        let is_cut_off = !self.has_peers && config.nodes.len() > 1;
        let links = &config.knet.as_ref().filter(|_| is_cut_off)?.links;
        let present = Machine.addresses();
        let has_any = links
            .iter()
            .any(|link| link.local.is_loopback() || present.iter().any(|it| it.ip == link.local));
        (!has_any && !present.is_empty()).then_some(Cause::AddressMissing(links.first()?.local))
    }
}

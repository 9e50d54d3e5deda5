//! Opens and reconfigures the knet transport, and reports its status and statistics.
//!
//! A key change has three steps, so that no packet is lost. Every node loads the new key when the
//! reload message is delivered. It sends with the new key once its own "activate" message is
//! delivered, and drops the old key once its "clean up" message is delivered.
//!
//! Source: `spec/knet.md` §6.1, §8.3; `spec/corosync-services.md` §6.1, §7.3.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use base::text::strerror;
use base::{NodeId, Time};
use corosync_conf::accepted;
use corosync_conf::machine::Machine;
use knet::stats::{Count, TimeStats};
use knet::{Heartbeat, LinkConfig};
use qb::mainloop::now;

use super::event_loop::Daemon;
use super::files;
use crate::cmap::Value;
use crate::config::knet::{KnetConfig, Link, mtu_settings, reload_error};
use crate::config::nozzle;
use crate::config::totem::TotemConfig;
use crate::engine::{CryptoPhase, Input, LinkStatus, NodeStatus};
use crate::transport::{Knet, KnetLink};

/// A node's 16-bit knet host id. The configuration rejects larger node ids.
fn host_id(node: NodeId) -> u16 {
    u16::try_from(node.0).unwrap_or(0)
}

fn heartbeat(link: &Link) -> Heartbeat {
    Heartbeat {
        interval: Duration::from_millis(link.ping_interval.into()),
        timeout: Duration::from_millis(link.ping_timeout.into()),
        precision: link.ping_precision,
        pong_count: link.pong_count,
    }
}

fn links(config: &KnetConfig, dscp: Option<u8>) -> Vec<KnetLink> {
    let each = config.links.iter().map(|link| {
        let peer = |(node, ip): &(NodeId, _)| {
            let remote = SocketAddr::new(*ip, link.port);
            let (carrier, priority) = (link.carrier, link.priority);
            let peer = LinkConfig { remote, carrier, priority, heartbeat: heartbeat(link) };
            (host_id(*node), peer)
        };
        KnetLink {
            number: link.number,
            local: SocketAddr::new(link.local, link.port),
            carrier: link.carrier,
            dscp,
            peers: link.peers.iter().map(peer).collect(),
        }
    });
    each.collect()
}

pub(super) fn open(config: &TotemConfig, settings: &KnetConfig) -> std::io::Result<Knet> {
    let crypto = match &settings.crypto {
        Some(crypto) => crypto.prepare().map_err(std::io::Error::other)?,
        None => None,
    };
    if let Some(crypto) = &settings.crypto {
        base::notice!(
            sub: "TOTEM",
            "kronosnet crypto initialized: {}/{}",
            crypto.cipher.as_str(), crypto.hash.as_str()
        );
    }
    let core = knet::Config {
        me: host_id(config.node_id),
        seed: files::secret_seed()?,
        policy: settings.policy,
        pmtud_interval: Duration::from_secs(settings.pmtud_interval.into()),
        manual_mtu: settings.mtu,
        access_lists: config.timing.block_unlisted_ips,
        compression: settings.compression,
        deliver_own: false,
        stopwatch: Some(now),
    };
    let mut knet = Knet::new(core, &links(settings, config.dscp), crypto)?;
    accept_keys(&mut knet);
    // The event loop registers all sockets at startup anyway.
    knet.take_opened();
    base::info!(sub: "TOTEM", "totemknet initialized");
    Ok(knet)
}

fn accept_keys(knet: &mut Knet) {
    let keys = accepted::prepare(&accepted::read(&Machine));
    if !keys.is_empty() {
        base::notice!(sub: "TOTEM", "Accepting the old and the new cluster key ({})", accepted::PATH);
    }
    knet.core_mut().also_accept(keys);
}

/// Returns an error if the new knet settings cannot replace the running ones.
pub(super) fn check_change(current: &TotemConfig, new: &TotemConfig) -> Result<(), String> {
    let (Some(old), Some(fresh)) = (&current.knet, &new.knet) else { return Ok(()) };
    if let Some(reason) = reload_error(old, fresh) {
        base::error!(sub: "TOTEM", "{reason}");
        return Err(
            "To reconfigure an interface it must be deleted and recreated. A working interface \
             needs to be available to corosync at all times"
                .into(),
        );
    }
    match &fresh.crypto {
        Some(crypto) => crypto.prepare().map(|_| ()),
        None => Ok(()),
    }
}

impl Daemon {
    /// Applies the nozzle settings, at startup and after each reload.
    pub(super) fn configure_nozzle(&mut self) {
        if self.transport.knet().is_some() {
            let wanted = nozzle::read(self.engine.map(), self.config.node_id);
            self.nozzle.configure(&self.lp, wanted);
        }
    }

    /// Applies the link settings after a reload.
    pub(super) fn change_links(&mut self, now: Time, new: KnetConfig) {
        let block = self.config.timing.block_unlisted_ips;
        let Some(knet) = self.transport.knet_mut() else { return };
        accept_keys(knet);
        let keys_before = link_stats(knet);
        let core = knet.core_mut();
        core.set_access_lists(block);
        core.set_pmtud_interval(Duration::from_secs(new.pmtud_interval.into()));
        core.set_manual_mtu(now, new.mtu);
        core.set_compression(new.compression);
        if let Err(error) = knet.set_links(&links(&new, self.config.dscp)) {
            base::error!(
                sub: "TOTEM",
                "Can't open a knet link: {}; continuing without it. If its port is in use \
                 (`ss -ulpn` shows by which program), free the port and run `corosync-cfgtool -R`",
                strerror(&error)
            );
        }
        let opened = knet.take_opened();
        let keys_after = link_stats(knet);
        // Notify trackers of the statistics keys of added and removed links.
        for (key, value) in keys_before.iter().filter(|(key, _)| !keys_after.contains_key(*key)) {
            self.engine.handle_input(now, Input::StatsKey { key, value, is_new: false });
        }
        for (key, value) in keys_after.iter().filter(|(key, _)| !keys_before.contains_key(*key)) {
            self.engine.handle_input(now, Input::StatsKey { key, value, is_new: true });
        }
        let old = self.config.knet.replace(new);
        self.watch(&opened);
        let before = old.and_then(|old| old.crypto);
        let wanted = self.config.knet.as_ref().and_then(|new| new.crypto.clone());
        if before == wanted {
            return;
        }
        // The key was validated before the reload was applied.
        let crypto = wanted.as_ref().and_then(|crypto| crypto.prepare().ok().flatten());
        let words = wanted.as_ref().map_or(("nss", "none", "none"), |crypto| {
            (crypto.model.as_str(), crypto.cipher.as_str(), crypto.hash.as_str())
        });
        if let Some(knet) = self.transport.knet_mut() {
            let number = knet.prepare_crypto(crypto);
            base::info!(
                sub: "TOTEM",
                "kronosnet crypto reconfigured on index {number}: {}/{}/{}",
                words.0, words.1, words.2
            );
        }
        self.engine.handle_input(now, Input::CryptoLoaded);
    }

    /// Applies the settings that can be changed through cmap.
    pub(super) fn tune_links(&mut self, now: Time) {
        let (interval, mtu) = mtu_settings(self.engine.map());
        let block = self.config.timing.block_unlisted_ips;
        let Some(knet) = self.transport.knet_mut() else { return };
        let core = knet.core_mut();
        core.set_access_lists(block);
        core.set_pmtud_interval(Duration::from_secs(interval.into()));
        core.set_manual_mtu(now, mtu);
        knet.apply_outputs();
    }

    /// Performs the next step of a key change.
    pub(super) fn change_crypto(&mut self, phase: CryptoPhase) {
        let is_encrypted = self.config.knet.as_ref().is_some_and(|knet| knet.crypto.is_some());
        let Some(knet) = self.transport.knet_mut() else { return };
        match phase {
            CryptoPhase::Activate => knet.activate_crypto(),
            CryptoPhase::CleanUp => knet.clean_up_crypto(is_encrypted),
        }
    }
}

/// Formats an address as upstream does: IPv6 addresses always have a scope, here the constant `%2`.
fn shown(ip: IpAddr) -> String {
    match ip {
        IpAddr::V4(v4) => v4.to_string(),
        IpAddr::V6(v6) => format!("{v6}%2"),
    }
}

/// The status of a node's links, for the cfg service.
pub(super) fn node_status(
    knet: &Knet,
    config: &KnetConfig,
    me: NodeId,
    node: NodeId,
) -> Option<NodeStatus> {
    let core = knet.core();
    let host = host_id(node);
    // The loopback link is limited only by the maximum packet size.
    let small = |mtu: usize| u32::try_from(mtu).unwrap_or(u32::MAX).min(65_535);
    let links = config.links.iter().filter_map(|link| {
        let status = core.link(host, link.number)?;
        let other = status.remote.map_or(link.local, |remote| remote.ip());
        Some(LinkStatus {
            number: link.number,
            is_enabled: true,
            is_connected: status.connected,
            mtu: small(status.mtu),
            source: shown(link.local),
            destination: shown(other),
        })
    });
    let mut links: Vec<LinkStatus> = links.collect();
    if links.is_empty() && node == me {
        // The loopback link is always link 0, even if no link 0 is configured.
        let source = config.links.first().map(|link| shown(link.local)).unwrap_or_default();
        links.push(LinkStatus {
            number: 0,
            is_enabled: true,
            is_connected: true,
            mtu: small(usize::MAX),
            destination: source.clone(),
            source,
        });
    }
    let is_reachable = node == me || core.is_reachable(host);
    (!links.is_empty()).then_some(NodeStatus { is_reachable, links })
}

/// Each link's name and one status character per node: `n` local, `3` up, `1` down, `d` not
/// configured for that node.
pub(super) fn ring_status(
    knet: &Knet,
    config: &KnetConfig,
    all: &TotemConfig,
) -> Vec<(String, String)> {
    let mut nodes: Vec<NodeId> = all.nodes.iter().map(|node| node.id).collect();
    nodes.sort_unstable();
    let each = config.links.iter().map(|link| {
        let state = |node: &NodeId| match knet.core().link(host_id(*node), link.number) {
            _ if *node == all.node_id => 'n',
            Some(status) if status.connected => '3',
            Some(_) => '1',
            None => 'd',
        };
        let status = nodes.iter().map(state).collect();
        (format!("{} {}", link.number, link.local), status)
    });
    each.collect()
}

/// The statistics below `stats.knet.node`, which are those of the links.
fn link_stats(knet: &Knet) -> BTreeMap<String, Value> {
    let mut all = Vec::new();
    stats(knet, &mut all);
    all.into_iter().filter(|(key, _)| key.starts_with("stats.knet.node")).collect()
}

/// Appends the statistics below `stats.knet.` to `all`.
pub(super) fn stats(knet: &Knet, all: &mut Vec<(String, Value)>) {
    for (host, number, link) in knet.core().links() {
        let base = format!("stats.knet.node{host}.link{number}");
        let stats = &link.stats;
        let mut put = |key: &str, value: Value| all.push((format!("{base}.{key}"), value));
        put("enabled", Value::U8(1));
        put("connected", Value::U8(u8::from(link.connected)));
        put("mtu", Value::U32(u32::try_from(link.mtu).unwrap_or(u32::MAX)));
        for (way, traffic) in [("tx", &stats.tx), ("rx", &stats.rx)] {
            let total = traffic.total();
            let kinds: [(&str, Count); 5] = [
                ("data", traffic.data),
                ("ping", traffic.ping),
                ("pong", traffic.pong),
                ("pmtu", traffic.pmtu),
                ("total", total),
            ];
            for (kind, count) in kinds {
                put(&format!("{way}_{kind}_packets"), Value::U64(count.packets));
                put(&format!("{way}_{kind}_bytes"), Value::U64(count.bytes));
            }
        }
        let errors = stats.tx_errors;
        let sum = [errors.data, errors.ping, errors.pong, errors.pmtu];
        put("tx_total_errors", Value::U64(sum.iter().copied().map(u64::from).sum()));
        // Datagrams are resent immediately or dropped, so the retry counters stay 0.
        put("rx_total_retries", Value::U64(0));
        for (kind, count) in [
            ("pmtu", errors.pmtu),
            ("ping", errors.ping),
            ("pong", errors.pong),
            ("data", errors.data),
        ] {
            put(&format!("tx_{kind}_errors"), Value::U32(count));
            put(&format!("tx_{kind}_retries"), Value::U32(0));
        }
        for (key, value) in [
            ("latency_min", stats.latency_min),
            ("latency_max", stats.latency_max),
            ("latency_ave", stats.latency_ave),
            ("latency_samples", stats.latency_samples),
            ("down_count", stats.down_count),
            ("up_count", stats.up_count),
        ] {
            put(key, Value::U32(value));
        }
    }
    handle_stats(knet, all);
}

/// Appends the statistics of the knet instance as a whole, which knet calls the handle.
fn handle_stats(knet: &Knet, all: &mut Vec<(String, Value)>) {
    let stats = knet.core().stats();
    let mut put = |key: &str, value: u64| {
        all.push((format!("stats.knet.handle.{key}"), Value::U64(value)));
    };
    for (key, value) in [
        ("tx_uncompressed_packets", stats.tx_uncompressed_packets),
        ("tx_compressed_packets", stats.tx_compressed_packets),
        ("tx_compressed_original_bytes", stats.tx_compressed_original_bytes),
        ("tx_compressed_size_bytes", stats.tx_compressed_size_bytes),
        ("rx_compressed_packets", stats.rx_compressed_packets),
        ("rx_compressed_original_bytes", stats.rx_compressed_original_bytes),
        ("rx_compressed_size_bytes", stats.rx_compressed_size_bytes),
        ("tx_crypt_packets", stats.tx_crypt_packets),
        ("tx_crypt_byte_overhead", stats.tx_crypt_byte_overhead),
        ("rx_crypt_packets", stats.rx_crypt_packets),
        // Ours; upstream does not count these.
        ("rx_crypt_failures", stats.rx_crypt_failures),
        ("rx_dropped_packets", stats.rx_dropped),
        ("rx_duplicate_packets", stats.rx_duplicates),
    ] {
        put(key, value);
    }
    let timings: [(&str, TimeStats); 4] = [
        ("tx_compress", stats.tx_compress),
        ("rx_compress", stats.rx_compress),
        ("tx_crypt", stats.tx_crypt),
        ("rx_crypt", stats.rx_crypt),
    ];
    for (key, time_stats) in timings {
        put(&format!("{key}_time_min"), time_stats.min);
        put(&format!("{key}_time_max"), time_stats.max);
        put(&format!("{key}_time_ave"), time_stats.ave);
    }
}

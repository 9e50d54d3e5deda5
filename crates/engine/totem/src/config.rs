//! The ring's timers and limits, and the formulas for their defaults.
//!
//! Source: `spec/totem.md` §12.1, §12.4.

use std::time::Duration;

fn ms(millis: u32) -> Duration {
    Duration::from_millis(millis.into())
}

/// Smallest value upstream accepts for most timeouts, in milliseconds.
pub const MINIMUM_TIMEOUT_MS: u32 = 30;
/// Bytes of `netmtu` that are reserved for two multicast headers.
pub const HEADER_ALLOWANCE: usize = 90;
/// Default `netmtu` on udp and udpu.
pub const UDP_NETMTU: usize = 1500;

/// The effective settings of a ring. Defaults have already been applied.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Config {
    /// Time without a token after which it is considered lost.
    pub token: Duration,
    /// Time without a token after which a warning is logged, in percent of `token`; 0 disables.
    pub token_warning: u32,
    /// Interval between token retransmissions.
    pub token_retransmit: Duration,
    /// How long an idle representative keeps the token.
    pub hold: Duration,
    /// Time between two join messages.
    pub join: Duration,
    /// Upper bound of the random delay before a join message.
    pub send_join: Duration,
    /// How long to wait for consensus before unresponsive nodes are marked as failed.
    pub consensus: Duration,
    /// Time between two announcements of an idle ring.
    pub merge: Duration,
    /// Rotations a node may fail to receive before it excludes itself.
    pub fail_recv_const: u32,
    /// Idle rotations before the token is held.
    pub seqno_unchanged_const: u32,
    /// Lost heartbeats before the token counts as lost; 0 disables.
    pub heartbeat_failures_allowed: u32,
    /// Allowance for the network in the heartbeat timeout.
    pub max_network_delay: Duration,
    /// Frames all members together may send in a rotation.
    pub window_size: u32,
    /// Frames one member may send with one token.
    pub max_messages: u32,
    /// Rotations a frame may be missing before its retransmission is requested.
    pub miss_count_const: u32,
    /// Whether a retransmission releases a held token.
    pub cancel_token_hold_on_retransmit: bool,
    /// Maximum frame size without the multicast headers (`netmtu` − 90).
    pub net_mtu: usize,
}

impl Config {
    /// All defaults for this token timeout in milliseconds.
    pub fn with_token(token_ms: u32) -> Config {
        let token_ms = token_ms.max(MINIMUM_TIMEOUT_MS);
        // 4 is the default of `token_retransmits_before_loss_const`.
        let retransmit = Self::default_retransmit_ms(token_ms, 4);
        Config {
            token: ms(token_ms),
            token_warning: 75,
            token_retransmit: ms(retransmit),
            hold: ms(Self::default_hold_ms(retransmit).max(1)),
            join: ms(50),
            send_join: Duration::ZERO,
            consensus: ms(Self::default_consensus_ms(token_ms)),
            merge: ms(200),
            fail_recv_const: 2500,
            seqno_unchanged_const: 30,
            heartbeat_failures_allowed: 0,
            max_network_delay: ms(50),
            window_size: 50,
            max_messages: 17,
            miss_count_const: 5,
            cancel_token_hold_on_retransmit: false,
            net_mtu: UDP_NETMTU - HEADER_ALLOWANCE,
        }
    }

    /// The token timeout for a cluster of `nodes` nodes: each node beyond the second adds
    /// `coefficient_ms` (`token_coefficient`).
    pub fn token_ms(base_ms: u32, coefficient_ms: u32, nodes: usize) -> u32 {
        let extra = u32::try_from(nodes.saturating_sub(2)).unwrap_or(u32::MAX);
        base_ms.saturating_add(extra.saturating_mul(coefficient_ms))
    }

    /// The default `token_retransmit`.
    pub fn default_retransmit_ms(token_ms: u32, retransmits_before_loss: u32) -> u32 {
        // The result is published in cmap, and integer arithmetic would round differently.
        (f64::from(token_ms) / (f64::from(retransmits_before_loss) + 0.2)) as u32
    }

    /// The default `hold`.
    pub fn default_hold_ms(retransmit_ms: u32) -> u32 {
        (f64::from(retransmit_ms) * 0.8 - 10.0).max(0.0) as u32
    }

    /// The default `consensus`.
    pub fn default_consensus_ms(token_ms: u32) -> u32 {
        (f64::from(token_ms) * 1.2) as u32
    }

    /// The heartbeat timeout, or `None` if heartbeats are off or it is not shorter than the token
    /// timeout.
    pub fn heartbeat(&self) -> Option<Duration> {
        let timeout =
            self.token_retransmit * self.heartbeat_failures_allowed + self.max_network_delay;
        (self.heartbeat_failures_allowed > 0 && timeout < self.token).then_some(timeout)
    }

    /// Slots of each send queue: 4 MiB worth of frames.
    pub fn queue_slots(&self) -> usize {
        (4 * 1_048_576 / self.net_mtu.max(1)).max(4)
    }
}

impl Default for Config {
    fn default() -> Config {
        Config::with_token(3000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_are_those_of_a_stock_node() {
        let config = Config::default();
        assert_eq!(config.token_retransmit, ms(714));
        assert_eq!(config.hold, ms(561));
        assert_eq!(config.consensus, ms(3600));
        assert_eq!(config.net_mtu, 1410);
        assert_eq!(config.queue_slots(), 2974);
        assert_eq!(Config::token_ms(3000, 650, 2), 3000);
        assert_eq!(Config::token_ms(3000, 650, 5), 4950);
        assert_eq!(Config::with_token(1000).token_retransmit, ms(238));
    }
}

//! Limits the number of concurrent jobs on each node according to its load.
//!
//! Source: `spec/pacemaker-cluster.md` §8.

use std::collections::BTreeMap;

/// Load levels, with their values on the wire.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Mode {
    None = 0,
    Low = 1,
    Medium = 16,
    High = 256,
    Extreme = 4096,
}

impl Mode {
    /// Decodes the value on the wire.
    pub fn of(number: u32) -> Mode {
        match number {
            0 => Mode::None,
            1 => Mode::Low,
            16 => Mode::Medium,
            256 => Mode::High,
            _ => Mode::Extreme,
        }
    }
}

/// The load level and job limit of each node.
#[derive(Debug)]
pub struct Throttle {
    n_cores: u32,
    /// `PCMK_node_action_limit`, which overrides `limit_option`.
    limit_env: Option<u32>,
    /// `node-action-limit`.
    limit_option: u32,
    /// `load-threshold` as a fraction.
    pub target: f64,
    /// The load level and job limit that each node announced, by lower-case name.
    nodes: BTreeMap<String, (Mode, u32)>,
    /// The load level that this node broadcast last.
    sent: Option<Mode>,
}

/// A sample of this host's load.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sample {
    /// CPU used by the CIB manager, as a fraction of one core.
    pub cib: f64,
    /// The load average of the last minute.
    pub load: f64,
}

impl Throttle {
    pub fn new(n_cores: u32, limit_env: Option<u32>) -> Throttle {
        let n_cores = n_cores.max(1);
        Throttle {
            n_cores,
            limit_env,
            limit_option: 0,
            target: 0.8,
            nodes: BTreeMap::new(),
            sent: None,
        }
    }

    /// The option `node-action-limit`.
    pub fn set_limit(&mut self, limit: u32) {
        self.limit_option = limit;
    }

    /// This node's job limit without load.
    pub fn job_max(&self) -> u32 {
        match self.limit_env.filter(|n| *n > 0).unwrap_or(self.limit_option) {
            0 => 2 * self.n_cores,
            limit => limit,
        }
    }

    /// The load level for a sample. The thresholds are from the specification.
    pub fn mode(&self, sample: Sample) -> Mode {
        let mut cib_max: f64 = if self.n_cores == 1 { 0.4 } else { 0.95 };
        if self.target > 0.0 && self.target < cib_max {
            cib_max = self.target;
        }
        let cib = match sample.cib {
            load if load > 1.5 * cib_max => Mode::Extreme,
            load if load > cib_max => Mode::High,
            load if load > 0.9 * cib_max => Mode::Medium,
            load if load > 0.8 * cib_max => Mode::Low,
            _ => Mode::None,
        };
        if self.target <= 0.0 {
            return cib;
        }
        let cores = if self.n_cores == 1 { 0.6 } else { f64::from(self.n_cores) };
        let unit = self.target * cores;
        let cpu = match sample.load {
            load if load > unit * 2.0 => Mode::High,
            load if load > unit * 1.6 => Mode::Medium,
            load if load > unit * 1.2 => Mode::Low,
            _ => Mode::None,
        };
        cib.max(cpu)
    }

    /// Returns the load level to broadcast, if it has changed.
    pub fn update_mode(&mut self, sample: Sample) -> Option<Mode> {
        let mode = self.mode(sample);
        if self.sent == Some(mode) {
            return None;
        }
        self.sent = Some(mode);
        Some(mode)
    }

    /// Records the load level and job limit that a node announced.
    pub fn set_node_load(&mut self, node: &str, mode: Mode, max: u32) {
        self.nodes.insert(node.to_ascii_lowercase(), (mode, max));
    }

    /// A node's current job limit.
    pub fn limit(&self, node: &str) -> usize {
        let (mode, max) = self
            .nodes
            .get(&node.to_ascii_lowercase())
            .copied()
            .unwrap_or((Mode::Low, self.job_max()));
        let limit = match mode {
            Mode::None => max,
            Mode::Low => max / 2,
            Mode::Medium => max / 4,
            Mode::High | Mode::Extreme => 1,
        };
        limit.max(1) as usize
    }

    /// The graph's `batch-limit` (0 is unlimited), lowered while any node has a high load.
    pub fn batch_limit(&self, graph_limit: usize, n_peers: usize) -> usize {
        let mut limit = graph_limit;
        for (mode, _) in self.nodes.values() {
            let cap = match mode {
                Mode::Extreme => (n_peers / 4).max(1),
                Mode::High => (n_peers / 2).max(1),
                _ => continue,
            };
            if limit == 0 || limit > cap {
                limit = cap;
            }
        }
        limit
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_follow_load() {
        let mut throttle = Throttle::new(4, None);
        assert_eq!(throttle.job_max(), 8);
        assert_eq!(throttle.limit("new"), 4);
        for (mode, expected) in
            [(Mode::None, 8), (Mode::Low, 4), (Mode::Medium, 2), (Mode::High, 1)]
        {
            throttle.set_node_load("A", mode, 8);
            assert_eq!(throttle.limit("a"), expected);
        }
        assert_eq!(throttle.batch_limit(0, 8), 4);
        throttle.set_node_load("b", Mode::Extreme, 8);
        assert_eq!(throttle.batch_limit(10, 8), 2);
    }

    #[test]
    fn load_is_classified() {
        let throttle = Throttle::new(4, None);
        for (cib, load, expected) in [
            (0.0, 0.0, Mode::None),
            (0.0, 4.0, Mode::Low),
            (0.0, 5.2, Mode::Medium),
            (0.0, 50.0, Mode::High),
            (0.7, 0.0, Mode::Low),
            (0.75, 0.0, Mode::Medium),
            (2.0, 0.0, Mode::Extreme),
        ] {
            assert_eq!(throttle.mode(Sample { cib, load }), expected, "{cib} {load}");
        }
    }
}

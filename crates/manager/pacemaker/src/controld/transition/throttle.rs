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
    fn each_level_begins_above_its_threshold() {
        let levels = [Mode::None, Mode::Low, Mode::Medium, Mode::High, Mode::Extreme];
        for (cores, target, cib_limits, load_limits) in [
            (4, 0.8, [0.64, 0.72, 0.8, 1.2], &[3.84, 5.12, 6.4][..]),
            (4, 2.0, [0.76, 0.855, 0.95, 1.425], &[9.6, 12.8, 16.0]),
            (1, 0.8, [0.32, 0.36, 0.4, 0.6], &[0.576, 0.768, 0.96]),
            (4, 0.0, [0.76, 0.855, 0.95, 1.425], &[]),
        ] {
            let throttle = Throttle { target, ..Throttle::new(cores, None) };
            let of_cib = |cib| throttle.mode(Sample { cib, load: 0.0 });
            let of_load = |load| throttle.mode(Sample { cib: 0.0, load });
            for (limit, pair) in cib_limits.iter().zip(levels.windows(2)) {
                assert_eq!([limit - 0.001, limit + 0.001].map(of_cib), pair, "{limit}");
            }
            for (limit, pair) in load_limits.iter().zip(levels.windows(2)) {
                assert_eq!([limit - 0.001, limit + 0.001].map(of_load), pair, "{limit}");
            }
            assert_eq!(of_load(1000.0), levels[load_limits.len()]);
        }
    }

    #[test]
    fn a_level_is_sent_once_and_read_back() {
        let mut throttle = Throttle::new(4, None);
        for (cib, number) in [(0.0, 0), (0.7, 1), (0.75, 16), (1.0, 256), (2.0, 4096), (0.0, 0)] {
            let sample = Sample { cib, load: 0.0 };
            assert_eq!(throttle.update_mode(sample).map(|it| it as u32), Some(number));
            assert_eq!(throttle.update_mode(sample), None);
            assert_eq!(Mode::of(number), throttle.mode(sample));
        }
    }

    #[test]
    fn the_variable_overrides_the_option_unless_it_is_zero() {
        for (variable, option, expected) in
            [(None, 0, 6), (None, 5, 5), (Some(0), 5, 5), (Some(7), 5, 7)]
        {
            let mut throttle = Throttle::new(3, variable);
            throttle.set_limit(option);
            assert_eq!(throttle.job_max(), expected);
        }
    }

    #[test]
    fn load_only_lowers_the_batch_limit() {
        for (mode, configured, peers, expected) in [
            (Mode::Medium, 0, 12, 0),
            (Mode::High, 5, 12, 5),
            (Mode::High, 7, 12, 6),
            (Mode::Extreme, 0, 12, 3),
            (Mode::Extreme, 0, 2, 1),
        ] {
            let mut throttle = Throttle::new(4, None);
            throttle.set_node_load("a", mode, 8);
            assert_eq!(throttle.batch_limit(configured, peers), expected, "{mode:?}");
        }
    }
}

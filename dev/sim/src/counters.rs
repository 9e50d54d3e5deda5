//! Lets the cores' counters start just below their wrap, which a real cluster reaches only after
//! days or years.

use rand::RngExt;
use rand::rngs::StdRng;

/// The first values. They are the same on all nodes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Counters {
    /// The ring number on disk. It has 64 bits, so it only crosses a smaller type's limit.
    pub ring: u64,
    /// These apply to each ring.
    pub totem: totem::FirstNumbers,
    /// knet's sequence number, in a node's first run. Peers recognize a restart by the number 0.
    pub packet: u16,
    /// These apply to each start of Pacemaker.
    pub executor_call: u32,
    pub transition: u32,
    pub cib_call: u32,
    pub join: u32,
    pub election: u32,
}

impl Counters {
    pub fn draw(random: &mut StdRng) -> Counters {
        // Comparisons and signed types also change at the half.
        let mut below = |limits: &[u64], distance_max: u64| {
            limits[random.random_range(0..limits.len())] - random.random_range(1..=distance_max)
        };
        let (half, both) = ([1 << 31], [1 << 31, 1 << 32, 1 << 32]);
        Counters {
            ring: below(&both, 60),
            totem: totem::FirstNumbers {
                message: below(&both, 100) as u32,
                token: below(&both, 1000) as u32,
            },
            packet: below(&[1 << 15, 1 << 16, 1 << 16], 5000) as u16,
            executor_call: below(&half, 40) as u32,
            transition: below(&half, 12) as u32,
            cib_call: below(&both, 100) as u32,
            join: below(&half, 4) as u32,
            election: below(&half, 4) as u32,
        }
    }
}

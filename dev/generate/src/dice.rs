//! Random choices, from a seed or from a fuzzer.

/// A source of random choices. It consumes the fuzzer's bytes first, then continues with a
/// generator seeded from them.
#[derive(Clone, Debug)]
pub struct Dice<'a> {
    bytes: &'a [u8],
    seed: u64,
}

impl<'a> Dice<'a> {
    pub fn new(seed: u64) -> Dice<'static> {
        Dice { bytes: &[], seed: seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1 }
    }

    /// Takes choices from `bytes`, so that a small change in the input changes the cluster only
    /// slightly.
    pub fn of(bytes: &'a [u8]) -> Dice<'a> {
        Dice {
            bytes,
            seed: bytes.iter().fold(1, |sum, b| sum * 31 % 0x7fff_ffff + u64::from(*b)) | 1,
        }
    }

    /// A number below `bound` (which is at least 1).
    pub fn roll(&mut self, bound: usize) -> usize {
        if let Some((byte, rest)) = self.bytes.split_first() {
            self.bytes = rest;
            return usize::from(*byte) % bound.max(1);
        }
        self.seed ^= self.seed << 13;
        self.seed ^= self.seed >> 7;
        self.seed ^= self.seed << 17;
        (self.seed >> 11) as usize % bound.max(1)
    }

    /// True with a probability of `1 / times`.
    pub fn once_in(&mut self, times: usize) -> bool {
        self.roll(times) == 0
    }

    pub fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        from[self.roll(from.len())]
    }
}

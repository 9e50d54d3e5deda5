//! The lab's random numbers. Unlike `rand`, xorshift is fast in debug builds, and a seed gives the
//! same numbers in every release.

/// The state, which must not be 0.
pub struct Xorshift(pub u64);

impl Xorshift {
    pub fn draw(&mut self) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0
    }
}

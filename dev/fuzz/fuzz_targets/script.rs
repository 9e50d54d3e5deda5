//! Lets a fuzz target read its input as a sequence of decisions.
#![allow(dead_code, reason = "each target uses a part")]

/// Numbers at which lengths, counters and sequences tend to break.
const EDGES: [u32; 15] = [
    0,
    1,
    2,
    16,
    128,
    129,
    384,
    385,
    16_384,
    65_535,
    65_536,
    1 << 20,
    i32::MAX as u32,
    1 << 31,
    u32::MAX,
];

/// The unread fuzz input. Once it is used up, every byte reads as 0.
pub struct Script<'a>(pub &'a [u8]);

impl<'a> Script<'a> {
    pub fn is_over(&self) -> bool {
        self.0.is_empty()
    }

    pub fn byte(&mut self) -> u8 {
        let Some((first, rest)) = self.0.split_first() else { return 0 };
        self.0 = rest;
        *first
    }

    pub fn flag(&mut self) -> bool {
        self.byte() & 1 == 1
    }

    /// A number from 0 to `end` - 1.
    pub fn below(&mut self, end: usize) -> usize {
        let wide = if end > 256 { usize::from(self.byte()) << 8 } else { 0 };
        (wide | usize::from(self.byte())) % end.max(1)
    }

    pub fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        from[self.below(from.len())]
    }

    /// Usually a small number, sometimes a boundary value or an arbitrary one.
    pub fn number(&mut self) -> u32 {
        match self.byte() {
            small @ 0..200 => u32::from(small % 40),
            200..240 => self.pick(&EDGES),
            _ => u32::from_le_bytes([self.byte(), self.byte(), self.byte(), self.byte()]),
        }
    }

    /// Bytes, up to the given length.
    pub fn bytes(&mut self, most: usize) -> &'a [u8] {
        let (taken, rest) = self.0.split_at(most.min(self.0.len()));
        self.0 = rest;
        taken
    }
}

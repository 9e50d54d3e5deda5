//! Storage for queued messages. Short ones are copied into shared chunks; long ones keep their
//! buffer.

use std::collections::VecDeque;

/// Chunk size. A message of at least this size becomes a chunk of its own.
const CHUNK: usize = 32 * 1024;

/// A byte queue made of chunks.
#[derive(Debug, Default)]
pub(super) struct Rope {
    /// No chunk is empty.
    chunks: VecDeque<Vec<u8>>,
    /// Bytes already consumed from the first chunk.
    used: usize,
    len: usize,
    /// A buffer to reuse for the next chunk.
    spare: Vec<u8>,
}

impl Rope {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Copies bytes to the end.
    pub(super) fn extend(&mut self, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }
        self.len += bytes.len();
        match self.chunks.back_mut() {
            Some(last) if last.capacity() - last.len() >= bytes.len() => {
                last.extend_from_slice(bytes);
            }
            _ => {
                let mut chunk = std::mem::take(&mut self.spare);
                chunk.reserve_exact(CHUNK.max(bytes.len()));
                chunk.extend_from_slice(bytes);
                self.chunks.push_back(chunk);
            }
        }
    }

    /// Appends bytes, without copying if they fill a chunk.
    pub(super) fn push(&mut self, bytes: Vec<u8>) {
        if bytes.len() < CHUNK {
            return self.extend(&bytes);
        }
        self.len += bytes.len();
        self.chunks.push_back(bytes);
    }

    pub(super) fn append(&mut self, other: &mut Rope) {
        if other.used > 0
            && let Some(first) = other.chunks.front_mut()
        {
            first.drain(..other.used);
        }
        self.len += other.len;
        self.chunks.append(&mut other.chunks);
        (other.used, other.len) = (0, 0);
    }

    /// Appends `len` bytes, starting at offset `from`, to `out`.
    pub(super) fn copy(&self, from: usize, len: usize, out: &mut Vec<u8>) {
        let (mut skip, mut left) = (self.used + from, len);
        for chunk in &self.chunks {
            if left == 0 {
                break;
            }
            if skip >= chunk.len() {
                skip -= chunk.len();
                continue;
            }
            let end = chunk.len().min(skip + left);
            out.extend_from_slice(&chunk[skip..end]);
            left -= end - skip;
            skip = 0;
        }
    }

    /// Consumes the first `count` bytes.
    pub(super) fn advance(&mut self, count: usize) {
        self.len = self.len.saturating_sub(count);
        self.used += count;
        while let Some(first) = self.chunks.front()
            && self.used >= first.len()
        {
            self.used -= first.len();
            if let Some(mut chunk) = self.chunks.pop_front()
                && chunk.capacity() <= 2 * CHUNK
            {
                chunk.clear();
                self.spare = chunk;
            }
        }
    }

    /// Releases unused capacity.
    pub(super) fn shrink(&mut self) {
        self.spare = Vec::new();
        self.chunks.shrink_to_fit();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn behaves_like_a_byte_vector() {
        let (mut rope, mut plain) = (Rope::default(), Vec::new());
        for n in 0..300usize {
            let size = (n * 7919) % if n % 7 == 0 { 90_000 } else { 900 };
            let bytes: Vec<u8> = (0..size).map(|i| (i * 31 + n) as u8).collect();
            plain.extend_from_slice(&bytes);
            match n % 3 {
                0 => rope.extend(&bytes),
                1 => rope.push(bytes),
                _ => {
                    let mut other = Rope::default();
                    other.extend(b"gone");
                    other.extend(&bytes);
                    other.advance(4);
                    rope.append(&mut other);
                    assert_eq!(other.len(), 0);
                }
            }
            let gone = (n * 104_729) % (plain.len() / 2 + 1);
            rope.advance(gone);
            plain.drain(..gone);
            assert_eq!(rope.len(), plain.len());
            let from = plain.len() / 3;
            let mut copy = b"before".to_vec();
            rope.copy(from, plain.len() / 2, &mut copy);
            assert_eq!(copy[6..], plain[from..from + plain.len() / 2]);
        }
        rope.advance(plain.len());
        assert!(rope.chunks.is_empty() && rope.used == 0);
    }
}

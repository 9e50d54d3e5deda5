//! Recycles frame buffers. At 100,000 frames per second, allocation would otherwise dominate the
//! ring's CPU time.

use crate::Bytes;

/// Maximum number of spare buffers: enough for a few rotations.
const BUFFERS_MAX: usize = 256;
/// Larger buffers are freed, to limit idle memory.
const CAPACITY_MAX: usize = 4096;

#[derive(Debug, Default)]
pub(crate) struct Pool {
    free: Vec<Vec<u8>>,
}

impl Pool {
    /// An empty buffer.
    pub(crate) fn take(&mut self) -> Vec<u8> {
        self.free.pop().unwrap_or_default()
    }

    /// Copies `data` into a recycled buffer.
    pub(crate) fn copy_of(&mut self, data: &[u8]) -> Bytes {
        let mut buffer = self.take();
        buffer.extend_from_slice(data);
        Bytes::from(buffer)
    }

    pub(crate) fn clear(&mut self) {
        self.free = Vec::new();
    }

    /// Recycles a buffer unless it is still shared.
    pub(crate) fn recycle(&mut self, bytes: Bytes) {
        if self.free.len() < BUFFERS_MAX
            && let Some(mut buffer) = bytes.reclaim()
            && buffer.capacity() <= CAPACITY_MAX
        {
            buffer.clear();
            self.free.push(buffer);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unshared_buffers_come_back() {
        let mut pool = Pool::default();
        let bytes = pool.copy_of(b"frame");
        let other = bytes.clone();
        pool.recycle(bytes);
        assert!(pool.free.is_empty());
        pool.recycle(other);
        assert_eq!(pool.free.len(), 1);
        assert_eq!(&*pool.copy_of(b"next"), b"next");
        assert!(pool.free.is_empty());
        pool.recycle(Bytes::copy_of(&[0; CAPACITY_MAX + 1]));
        assert!(pool.free.is_empty());
    }
}

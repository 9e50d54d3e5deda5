//! Statistics per link and for the whole instance.
//!
//! Source: `spec/knet.md` §11, `spec/corosync-services.md` §7.3.
#![allow(missing_docs, reason = "most counters are named as in cmap")]

use std::time::Duration;

/// Packets and bytes of one kind in one direction.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Count {
    pub packets: u64,
    /// Bytes on the wire.
    pub bytes: u64,
}

impl Count {
    pub(crate) fn add(&mut self, bytes: usize) {
        self.packets += 1;
        self.bytes += bytes as u64;
    }

    /// Reverts the count of a packet that could not be sent.
    pub(crate) fn undo(&mut self, bytes: usize) {
        self.packets = self.packets.saturating_sub(1);
        self.bytes = self.bytes.saturating_sub(bytes as u64);
    }
}

/// One direction of a link.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Traffic {
    pub data: Count,
    pub ping: Count,
    pub pong: Count,
    /// Probes and their answers.
    pub pmtu: Count,
}

impl Traffic {
    /// All kinds together.
    pub fn total(&self) -> Count {
        let all = [self.data, self.ping, self.pong, self.pmtu];
        Count {
            packets: all.iter().map(|count| count.packets).sum(),
            bytes: all.iter().map(|count| count.bytes).sum(),
        }
    }
}

/// Packets that the kernel refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct SendErrors {
    pub data: u32,
    pub ping: u32,
    pub pong: u32,
    /// Probes and their answers.
    pub pmtu: u32,
}

/// A link's counters.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct LinkStats {
    pub tx: Traffic,
    pub rx: Traffic,
    /// Refused by the kernel.
    pub tx_errors: SendErrors,
    /// Round-trip times are in microseconds.
    pub latency_min: u32,
    pub latency_max: u32,
    /// Running mean.
    pub latency_ave: u32,
    /// The number of samples in the mean.
    pub latency_samples: u32,
    pub down_count: u32,
    pub up_count: u32,
}

/// Time taken by an operation on each packet, in nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct TimeStats {
    pub min: u64,
    pub max: u64,
    pub ave: u64,
    count: u64,
}

impl TimeStats {
    pub(crate) fn add(&mut self, took: Duration) {
        let nanos = u64::try_from(took.as_nanos()).unwrap_or(u64::MAX);
        self.min = if self.count == 0 { nanos } else { self.min.min(nanos) };
        self.max = self.max.max(nanos);
        let sum = self.ave.saturating_mul(self.count).saturating_add(nanos);
        self.count += 1;
        self.ave = sum / self.count;
    }
}

/// Counters over all links.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct HandleStats {
    pub tx_uncompressed_packets: u64,
    pub tx_compressed_packets: u64,
    /// Bytes before compression.
    pub tx_compressed_original_bytes: u64,
    /// Bytes after compression.
    pub tx_compressed_size_bytes: u64,
    pub tx_compress: TimeStats,
    pub rx_compressed_packets: u64,
    /// Bytes after decompression.
    pub rx_compressed_original_bytes: u64,
    /// Bytes before decompression.
    pub rx_compressed_size_bytes: u64,
    pub rx_compress: TimeStats,
    pub tx_crypt_packets: u64,
    pub tx_crypt_byte_overhead: u64,
    pub tx_crypt: TimeStats,
    pub rx_crypt_packets: u64,
    pub rx_crypt: TimeStats,
    /// Packets that failed authentication (not counted by upstream).
    pub rx_crypt_failures: u64,
    /// Invalid packets and packets from unknown hosts (not counted by upstream).
    pub rx_dropped: u64,
    /// Duplicate messages (not counted by upstream).
    pub rx_duplicates: u64,
}

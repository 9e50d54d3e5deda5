//! Limits on external input. They are far above what clusters need, but low enough that faulty or
//! hostile input cannot exhaust a host's memory.
//!
//! Protocol-specific limits are defined next to each protocol's codec.

/// Maximum size in bytes of a document or other input text, after decompression. A CIB with 10,000
/// resources and their full history on 32 nodes takes 190 MB.
pub const TEXT_MAX: usize = 256 << 20;

/// Maximum nesting depth of XML elements. Real configurations reach 12.
pub const DEPTH_MAX: usize = 512;

/// Bytes kept from each output stream of an agent. The largest metadata in Debian is 13 KB.
pub const AGENT_OUTPUT_MAX: usize = 1 << 20;

/// Maximum number of nodes in a ring, set by Corosync's message format.
pub const NODES_MAX: usize = 384;

/// Formats a byte count as `N MB`.
pub fn megabytes(bytes: usize) -> String {
    format!("{} MB", bytes >> 20)
}

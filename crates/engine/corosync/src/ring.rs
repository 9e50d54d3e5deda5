//! Re-exports Totem's ring id.

pub use totem::RingId;

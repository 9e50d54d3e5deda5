//! The UDP packets that `quorate doctor` exchanges between nodes: a request, and a reply of the
//! same length.
//!
//! They use the ring's own port (plus 10 while corosync holds it) in order to test the path that
//! the ring will use. Any host can send them, so their contents are only displayed, and a reply is
//! never longer than its request.
//!
//! ```text
//! offset  bytes  content
//!      0      4  "QDOC"
//!      4      1  version
//!      5      1  kind: 0 request, 1 reply
//!      6      1  flags: 1 got_replies, 2 multicast, 4 engine, 8 signed
//!      7      1  zero
//!      8      8  nonce
//!     16      8  sent, in µs
//!     24      8  echoed, in µs
//!     32      4  node id
//!     36     32  HMAC-SHA256 of all other bytes; zeros if not signed
//!     68      1  length of the name
//!     69      1  number of settings
//!     70      2  length of the packet
//!     72         the name; for each setting, 4-byte hashes of its key and value; zero padding
//! ```
//! All numbers are little endian.

use ring::{digest, hmac};

const MAGIC: &[u8; 4] = b"QDOC";
const VERSION: u8 = 1;
const HEADER_LENGTH: usize = 72;
const SIGNATURE: std::ops::Range<usize> = 36..68;
/// The number of settings that fit into [`MIN_LENGTH`] bytes along with the longest name.
pub const MAX_SETTINGS: usize = 60;
const MAX_NAME: usize = 64;
/// The length of the shortest request, which has room for all fields.
pub const MIN_LENGTH: usize = HEADER_LENGTH + MAX_NAME + 8 * MAX_SETTINGS;
/// The largest UDP payload.
pub const MAX_LENGTH: usize = 65_507;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Packet {
    pub is_reply: bool,
    /// The sender has received replies from the recipient.
    pub got_replies: bool,
    /// The request was sent to the multicast group.
    pub multicast: bool,
    /// Corosync is running on the sender.
    pub engine: bool,
    /// Matches a reply to its request.
    pub nonce: u64,
    /// The send time on the sender's clock, in microseconds since 1970.
    pub sent: u64,
    /// In a reply: the request's `sent`.
    pub echoed: u64,
    /// The sender's node id; 0 when it has none.
    pub node: u32,
    /// The sender's host name.
    pub name: String,
    /// The hashes of the key and value of each setting that must be the same on all nodes.
    pub settings: Vec<(u32, u32)>,
    /// The total length, including padding.
    pub length: usize,
}

/// The result of verifying a packet's HMAC.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Signature {
    /// The sender has no key.
    #[default]
    None,
    SameKey,
    /// Signed with another key, or the local node has no key.
    DifferentKey,
}

fn signature(packet: &[u8], key: &[u8]) -> hmac::Tag {
    let mut mac = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, key));
    mac.update(&packet[..SIGNATURE.start]);
    mac.update(&packet[SIGNATURE.end..]);
    mac.sign()
}

/// The hash of a setting's key or value.
pub fn hash(text: &str) -> u32 {
    let digest = digest::digest(&digest::SHA256, text.as_bytes());
    digest.as_ref().first_chunk().map_or(0, |first| u32::from_le_bytes(*first))
}

fn bytes_at<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
    bytes.get(at..at + N)?.try_into().ok()
}

impl Packet {
    /// Encodes the packet, and signs it if a key is given.
    pub fn encode(&self, key: Option<&[u8]>) -> Vec<u8> {
        let mut name = self.name.as_bytes();
        name = &name[..name.len().min(MAX_NAME)];
        let settings = &self.settings[..self.settings.len().min(MAX_SETTINGS)];
        let length = self.length.clamp(HEADER_LENGTH + name.len() + 8 * settings.len(), MAX_LENGTH);
        let mut out = Vec::with_capacity(length);
        out.extend_from_slice(MAGIC);
        let flags = u8::from(self.got_replies)
            | u8::from(self.multicast) << 1
            | u8::from(self.engine) << 2
            | u8::from(key.is_some()) << 3;
        out.extend_from_slice(&[VERSION, u8::from(self.is_reply), flags, 0]);
        for word in [self.nonce, self.sent, self.echoed] {
            out.extend_from_slice(&word.to_le_bytes());
        }
        out.extend_from_slice(&self.node.to_le_bytes());
        out.resize(SIGNATURE.end, 0);
        // The casts are lossless: all three values were clamped above.
        out.extend_from_slice(&[name.len() as u8, settings.len() as u8]);
        out.extend_from_slice(&(length as u16).to_le_bytes());
        out.extend_from_slice(name);
        for (key, value) in settings {
            out.extend_from_slice(&key.to_le_bytes());
            out.extend_from_slice(&value.to_le_bytes());
        }
        out.resize(length, 0);
        if let Some(key) = key {
            let signature = signature(&out, key);
            out[SIGNATURE].copy_from_slice(signature.as_ref());
        }
        out
    }

    /// Returns `None` for a malformed packet.
    pub fn decode(bytes: &[u8], key: Option<&[u8]>) -> Option<(Packet, Signature)> {
        if bytes.len() < HEADER_LENGTH || bytes.len() > MAX_LENGTH || !bytes.starts_with(MAGIC) {
            return None;
        }
        let (version, kind, flags) = (bytes[4], bytes[5], bytes[6]);
        let length = usize::from(u16::from_le_bytes(bytes_at(bytes, 70)?));
        if version != VERSION || kind > 1 || length != bytes.len() {
            return None;
        }
        let name_end = HEADER_LENGTH + usize::from(bytes[68]).min(MAX_NAME);
        let name = bytes.get(HEADER_LENGTH..name_end)?;
        // The name is printed, so strip terminal control characters.
        let name: String =
            String::from_utf8_lossy(name).chars().filter(|c| !c.is_control()).collect();
        let count = usize::from(bytes[69]);
        if count > MAX_SETTINGS {
            return None;
        }
        let settings = bytes.get(name_end..name_end + 8 * count)?;
        let settings = settings
            .chunks_exact(8)
            .filter_map(|pair| {
                let key = u32::from_le_bytes(bytes_at(pair, 0)?);
                Some((key, u32::from_le_bytes(bytes_at(pair, 4)?)))
            })
            .collect();
        let verified = if flags & 8 == 0 {
            Signature::None
        } else if key.is_some_and(|key| signature(bytes, key).as_ref() == &bytes[SIGNATURE]) {
            Signature::SameKey
        } else {
            Signature::DifferentKey
        };
        let packet = Packet {
            is_reply: kind == 1,
            got_replies: flags & 1 != 0,
            multicast: flags & 2 != 0,
            engine: flags & 4 != 0,
            nonce: u64::from_le_bytes(bytes_at(bytes, 8)?),
            sent: u64::from_le_bytes(bytes_at(bytes, 16)?),
            echoed: u64::from_le_bytes(bytes_at(bytes, 24)?),
            node: u32::from_le_bytes(bytes_at(bytes, 32)?),
            name,
            settings,
            length,
        };
        Some((packet, verified))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packet() -> Packet {
        Packet {
            is_reply: true,
            got_replies: true,
            multicast: true,
            engine: true,
            nonce: 7,
            sent: 8,
            echoed: 9,
            node: 3,
            name: "pacemaker01".into(),
            settings: vec![(1, 2), (3, 4)],
            length: 900,
        }
    }

    #[test]
    fn packets_round_trip() {
        let key: &[u8] = b"secret";
        for (sent_with, read_with, expected) in [
            (None, None, Signature::None),
            (None, Some(key), Signature::None),
            (Some(key), Some(key), Signature::SameKey),
            (Some(key), Some(&b"other"[..]), Signature::DifferentKey),
            (Some(key), None, Signature::DifferentKey),
        ] {
            let bytes = packet().encode(sent_with);
            assert_eq!(bytes.len(), 900);
            assert_eq!(Packet::decode(&bytes, read_with), Some((packet(), expected)));
        }
    }

    #[test]
    fn damaged_packets_fail_to_decode_or_verify() {
        let key: &[u8] = b"secret";
        let good = packet().encode(Some(key));
        for at in 0..good.len() {
            let mut bad = good.clone();
            bad[at] ^= 0x55;
            assert_ne!(
                Packet::decode(&bad, Some(key)).map(|(_, signature)| signature),
                Some(Signature::SameKey)
            );
            assert_eq!(Packet::decode(&good[..at], Some(key)), None);
        }
    }

    #[test]
    fn long_names_and_many_settings_are_truncated() {
        let long =
            Packet { name: "n".repeat(300), settings: vec![(1, 1); 300], length: 0, ..packet() };
        let bytes = long.encode(None);
        assert_eq!(bytes.len(), MIN_LENGTH);
        assert!(Packet::decode(&bytes, None).is_some());
    }
}

//! The message that Pacemaker's daemons send each other through a CPG group: a packed header of
//! 592 bytes and the text of an XML element, compressed when it is large.
//!
//! The header's numbers are little-endian 32-bit words. The fields in use are:
//!
//! | offset | field |
//! |---|---|
//! | 8 | size of the whole message |
//! | 16 | error code |
//! | 24 | sequence number |
//! | 28 | whether the text is compressed |
//! | 32 | host struct of the recipient |
//! | 308 | host struct of the sender |
//! | 584 | size of the text, including its NUL |
//! | 588 | size of the compressed text |
//!
//! A host struct has the node id at offset 0, the pid at 4, the [`Kind`] at 12, the length of the
//! node name at 16, and the name at 20.
//!
//! Source: `spec/pacemaker-cluster.md` §1.2–1.4. The header only selects the recipient. The
//! sender's node id always comes from CPG.

use base::NodeId;
use base::limits::TEXT_MAX;
use bzip2::{Action, Compress, Compression, Decompress, Status};
use xml::Element;

pub const HEADER_SIZE: usize = 592;
/// Texts of this size (with their NUL) and more are compressed.
const COMPRESS_FROM: usize = 128 * 1024;
/// The error code of a valid message.
const HEADER_OK: i32 = 1;
const RECIPIENT_OFFSET: usize = 32;
const SENDER_OFFSET: usize = 308;
const NAME_SIZE: usize = 256;

/// The subsystem type of a sender or recipient, with the numbers of Pacemaker 2.1.5. Receivers only
/// log it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u32)]
pub enum Kind {
    None = 0,
    /// pacemakerd.
    Ais = 1,
    /// The executor part of a controller.
    Lrmd = 2,
    /// The CIB manager.
    Cib = 3,
    /// The controller.
    Crmd = 4,
    /// The attribute manager.
    Attrd = 5,
    /// The fencer's old name.
    Stonithd = 6,
    /// The transition engine of the DC.
    Te = 7,
    /// The scheduler.
    Pe = 8,
    /// The fencer.
    StonithNg = 9,
}

impl Kind {
    /// The type of a `crm_sys_to` (`spec/pacemaker-ipc.md` §7.2, rule 5).
    pub fn of_subsystem(name: &str) -> Kind {
        match name {
            "cib" => Kind::Cib,
            "lrmd" => Kind::Lrmd,
            "attrd" => Kind::Attrd,
            "tengine" => Kind::Te,
            "pengine" => Kind::Pe,
            "stonithd" => Kind::Stonithd,
            "stonith-ng" => Kind::StonithNg,
            _ => Kind::Crmd,
        }
    }
}

/// Where a message goes: to every member of the group or to one node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum To {
    /// All members, including the sender.
    All,
    /// One node; the others drop it.
    Node {
        /// Its id; 0 while only its name is known.
        id: NodeId,
        name: String,
    },
}

#[derive(Clone, PartialEq, Debug)]
pub struct Decoded {
    /// The sender's name from the header; may be empty.
    pub sender_name: String,
    pub xml: Element,
}

/// Why a delivered message is dropped.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum DropReason {
    /// It is for another node; nothing is wrong.
    #[error("message is for another node")]
    NotForUs,
    /// The node id in the header differs from the one that CPG reports.
    #[error("its header names node {claimed} as the sender, but node {actual} sent it")]
    Forged {
        /// Id in the header.
        claimed: u32,
        /// Id CPG reports.
        actual: NodeId,
    },
    /// The header is inconsistent, or the text is not terminated.
    #[error("invalid message: {0}")]
    Malformed(&'static str),
    #[error("could not decompress message")]
    Compression,
    #[error("invalid XML in message: {0}")]
    Xml(String),
}

/// Serializes a message. `seq` counts the messages of this process from 1.
pub fn encode(seq: u32, pid: u32, own_name: &str, kind: Kind, to: &To, xml: &Element) -> Vec<u8> {
    let mut text = xml.to_text().into_bytes();
    text.push(0);
    let packed = if text.len() >= COMPRESS_FROM { compress(&text) } else { None };
    let payload = packed.as_deref().unwrap_or(&text);

    let mut out = vec![0u8; HEADER_SIZE];
    put(&mut out, 8, (HEADER_SIZE + payload.len()) as u32);
    put(&mut out, 16, HEADER_OK as u32);
    put(&mut out, 24, seq);
    put(&mut out, 28, u32::from(packed.is_some()));
    if let To::Node { id, name } = to {
        put(&mut out, RECIPIENT_OFFSET, id.0);
        put_name(&mut out, RECIPIENT_OFFSET, name);
    }
    put(&mut out, RECIPIENT_OFFSET + 12, kind as u32);
    put(&mut out, SENDER_OFFSET + 4, pid);
    put(&mut out, SENDER_OFFSET + 12, kind as u32);
    put_name(&mut out, SENDER_OFFSET, own_name);
    put(&mut out, 584, text.len() as u32);
    put(&mut out, 588, packed.as_ref().map_or(0, Vec::len) as u32);
    out.extend_from_slice(payload);
    out
}

/// Reads a message that CPG delivered from `from`, if it is meant for this node.
pub fn decode(
    bytes: &[u8],
    from: NodeId,
    own_id: NodeId,
    own_name: &str,
) -> Result<Decoded, DropReason> {
    if bytes.len() <= HEADER_SIZE {
        return Err(DropReason::Malformed("shorter than its header"));
    }
    let claimed = get(bytes, SENDER_OFFSET);
    if claimed != 0 && claimed != from.0 {
        return Err(DropReason::Forged { claimed, actual: from });
    }
    let host_id = get(bytes, RECIPIENT_OFFSET);
    if host_id != 0 && host_id != own_id.0 {
        return Err(DropReason::NotForUs);
    }
    if get(bytes, RECIPIENT_OFFSET + 16) != 0
        && !get_name(bytes, RECIPIENT_OFFSET).eq_ignore_ascii_case(own_name.as_bytes())
    {
        return Err(DropReason::NotForUs);
    }
    if get(bytes, 16) != HEADER_OK as u32 {
        return Err(DropReason::Malformed("the header has an error code"));
    }
    let payload = &bytes[HEADER_SIZE..];
    let (size, compressed_size) = (get(bytes, 584) as usize, get(bytes, 588) as usize);
    let compressed = get(bytes, 28) != 0;
    let expected = if compressed { compressed_size } else { size };
    if get(bytes, 8) as usize != HEADER_SIZE + expected || payload.len() < expected {
        return Err(DropReason::Malformed("its size differs from the size in its header"));
    }
    let payload = &payload[..expected];
    let restored;
    let text = if compressed {
        restored = decompress(payload, size).ok_or(DropReason::Compression)?;
        restored.as_slice()
    } else {
        payload
    };
    let Some((0, text)) = text.split_last() else {
        return Err(DropReason::Malformed("the text is not NUL-terminated"));
    };
    if text.last().is_none_or(|byte| *byte == 0) {
        return Err(DropReason::Malformed("empty text"));
    }
    let text = String::from_utf8_lossy(text);
    let xml = xml::parse(&text).map_err(|error| DropReason::Xml(error.to_string()))?;
    let sender_name = String::from_utf8_lossy(get_name(bytes, SENDER_OFFSET)).into_owned();
    Ok(Decoded { sender_name, xml })
}

fn put(out: &mut [u8], at: usize, value: u32) {
    out[at..at + 4].copy_from_slice(&value.to_le_bytes());
}

fn get(bytes: &[u8], at: usize) -> u32 {
    let mut word = [0; 4];
    word.copy_from_slice(&bytes[at..at + 4]);
    u32::from_le_bytes(word)
}

/// Writes the size and name fields of a host struct. Overlong names are truncated; corosync rejects
/// them anyway.
fn put_name(out: &mut [u8], host: usize, name: &str) {
    let name = &name.as_bytes()[..name.len().min(NAME_SIZE - 1)];
    put(out, host + 16, name.len() as u32);
    out[host + 20..host + 20 + name.len()].copy_from_slice(name);
}

fn get_name(bytes: &[u8], host: usize) -> &[u8] {
    let field = &bytes[host + 20..host + 20 + NAME_SIZE];
    let end = field.iter().position(|byte| *byte == 0).unwrap_or(NAME_SIZE);
    if get(bytes, host + 16) == 0 { &[] } else { &field[..end] }
}

fn compress(text: &[u8]) -> Option<Vec<u8>> {
    // Block size 400 kB, work factor 20. bzip2's output needs at most 1% plus 600 bytes extra.
    let mut coder = Compress::new(Compression::new(4), 20);
    let mut out = Vec::with_capacity(text.len() + text.len() / 100 + 600);
    match coder.compress_vec(text, &mut out, Action::Finish) {
        Ok(Status::StreamEnd) if out.len() < text.len() => Some(out),
        _ => None,
    }
}

fn decompress(packed: &[u8], size: usize) -> Option<Vec<u8>> {
    if size == 0 || size > TEXT_MAX {
        return None;
    }
    let mut coder = Decompress::new(false);
    let mut out = Vec::with_capacity(size);
    match coder.decompress_vec(packed, &mut out) {
        Ok(Status::StreamEnd) if out.len() == size => Some(out),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    const US: NodeId = NodeId(2);
    const PEER: NodeId = NodeId(1);

    fn sample() -> Element {
        xml::parse("<a t='crmd'><b/></a>").unwrap()
    }

    #[test]
    fn the_header_has_upstreams_layout() {
        let to = To::Node { id: US, name: "node2".into() };
        let bytes = encode(7, 99, "node1", Kind::Crmd, &to, &sample());
        let text = sample().to_text();
        assert_eq!(bytes.len(), 592 + text.len() + 1);
        assert_eq!(get(&bytes, 0), 0);
        assert_eq!(get(&bytes, 8) as usize, bytes.len());
        assert_eq!((get(&bytes, 16), get(&bytes, 24), get(&bytes, 28)), (1, 7, 0));
        assert_eq!((get(&bytes, 32), get(&bytes, 36), get(&bytes, 40)), (2, 0, 0));
        assert_eq!((get(&bytes, 44), get(&bytes, 48)), (4, 5));
        assert_eq!(&bytes[52..58], b"node2\0");
        assert_eq!((get(&bytes, 308), get(&bytes, 312)), (0, 99));
        assert_eq!(&bytes[328..334], b"node1\0");
        assert_eq!((get(&bytes, 584) as usize, get(&bytes, 588)), (text.len() + 1, 0));
        assert_eq!(bytes.last(), Some(&0));
    }

    #[test]
    fn messages_for_other_nodes_are_dropped() {
        let to = To::Node { id: US, name: "node2".into() };
        let bytes = encode(1, 9, "node1", Kind::Cib, &to, &sample());
        let got = decode(&bytes, PEER, US, "NODE2").unwrap();
        assert_eq!((got.sender_name.as_str(), &got.xml), ("node1", &sample()));
        assert_eq!(decode(&bytes, PEER, NodeId(3), "node2"), Err(DropReason::NotForUs));
        assert_eq!(decode(&bytes, PEER, US, "other"), Err(DropReason::NotForUs));
    }

    /// At startup a daemon may know a peer's name but not its id.
    #[test]
    fn a_recipient_without_id_is_matched_by_name() {
        let to = To::Node { id: NodeId(0), name: "node2".into() };
        let bytes = encode(1, 9, "node1", Kind::Cib, &to, &sample());
        assert_eq!(decode(&bytes, PEER, US, "node2").unwrap().xml, sample());
        assert_eq!(decode(&bytes, PEER, NodeId(3), "node3"), Err(DropReason::NotForUs));
    }

    #[test]
    fn a_large_text_is_compressed_and_restored() {
        let big = sample().with("v", "abc".repeat(100_000));
        let bytes = encode(1, 9, "node1", Kind::Cib, &To::All, &big);
        assert!(bytes.len() < 100_000);
        assert_eq!(get(&bytes, 28), 1);
        assert_eq!(decode(&bytes, PEER, US, "node2").unwrap().xml, big);
    }

    #[test]
    fn a_forged_origin_is_refused() {
        let mut bytes = encode(1, 9, "node1", Kind::Cib, &To::All, &sample());
        put(&mut bytes, SENDER_OFFSET, 5);
        assert_eq!(
            decode(&bytes, PEER, US, "node2"),
            Err(DropReason::Forged { claimed: 5, actual: PEER })
        );
    }

    #[test]
    fn damaged_messages_never_panic() {
        let good = encode(1, 9, "node1", Kind::Cib, &To::All, &sample());
        let packed =
            encode(1, 9, "n", Kind::Cib, &To::All, &sample().with("v", "x".repeat(200_000)));
        let mut rng = StdRng::seed_from_u64(1);
        let mut random = || rng.random::<u32>() as usize;
        for round in 0..2000 {
            let mut bytes = if round % 2 == 0 { good.clone() } else { packed.clone() };
            for _ in 0..1 + random() % 4 {
                let at = random() % bytes.len();
                bytes[at] = random() as u8;
            }
            bytes.truncate(random() % (bytes.len() + 1));
            let _ = decode(&bytes, PEER, US, "node2");
        }
    }
}

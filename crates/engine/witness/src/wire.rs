//! The messages. All numbers are big-endian. A message is its type (u16), the length of the rest
//! (u32), and options. An option is its type (u16), its length (u16), and its value.
//!
//! Source: `spec/witness.md` §1, §2.

use serde::{Deserialize, Serialize};

pub const PORT: u16 = 5403;
pub const MESSAGE_MAX: usize = 32_768;
const HEADER: usize = 6;

macro_rules! numbered {
    ($(#[$doc:meta])* $name:ident: $int:ty { $($variant:ident = $number:literal),* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum $name { $($variant = $number),* }

        impl Value for $name {
            fn read(bytes: &[u8]) -> Option<$name> {
                match <$int>::read(bytes)? {
                    $($number => Some($name::$variant),)*
                    _ => None,
                }
            }

            fn write(&self, out: &mut Vec<u8>) {
                (*self as $int).write(out);
            }
        }
    };
}

numbered! {
    /// `Enrol`, `Enrolled` and `Revision` are ours.
    Kind: u16 { Preinit = 0, PreinitReply = 1, StartTls = 2, Init = 3, InitReply = 4, Error = 5, SetOption = 6,
        SetOptionReply = 7, Echo = 8, EchoReply = 9, List = 10, ListReply = 11, AskVote = 12,
        AskVoteReply = 13, Vote = 14, VoteReply = 15, Heuristics = 16, HeuristicsReply = 17,
        Enrol = 0x5100, Enrolled = 0x5101, Revision = 0x5102 }
}

numbered! {
    /// The error of a request. `NotEnrolled` and `InvalidCode` are ours.
    Fault: u16 { None = 0, NeededMessage = 1, NeededOption = 2, TlsRequired = 3, UnsupportedMessage = 4,
        TooLong = 5, PreinitRequired = 6, MissingOption = 7, Unexpected = 8, Undecodable = 9,
        Internal = 10, InitRequired = 11, UnsupportedAlgorithm = 12, InvalidHeartbeat = 13,
        NotForAlgorithm = 14, TieBreakerDiffers = 15, AlgorithmDiffers = 16, DuplicateNode = 17,
        InvalidConfiguration = 18, InvalidMembership = 19, NotEnrolled = 0x5100, InvalidCode = 0x5101 }
}

numbered! {
    /// Whether one side uses TLS.
    Tls: u8 { Off = 0, Offered = 1, Required = 2 }
}

numbered! {
    /// How the witness chooses a partition. It supports `Ffsplit` and `Lms`.
    Algorithm: u16 { Test = 0, Ffsplit = 1, TwoNodeLms = 2, Lms = 3 }
}

numbered! {
    /// What a list of nodes means.
    ListKind: u8 { FirstConfiguration = 0, Configuration = 1, Membership = 2, Quorum = 3 }
}

numbered! {
    /// `AskLater` and `Wait` mean that no vote has been decided.
    Vote: u8 { Ack = 1, Nack = 2, AskLater = 3, Wait = 4, NoChange = 5 }
}

numbered! {
    /// The result of a node's own tests.
    Heuristics: u8 { Pass = 1, Fail = 2 }
}

numbered! {
    /// Ours: the reason for a NACK.
    Denial: u8 { OtherPartition = 1, TooSmall = 2, Outdated = 3, NotStored = 4 }
}

/// How recent a node's CIB is. All numbers are 0 on a node without one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Revision {
    /// `admin_epoch` and `epoch`.
    pub version: (u64, u64),
    /// The sequence number of the last quorate ring that had this CIB; 0 if it is unknown.
    pub last_quorum: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub struct Ring {
    pub node: u32,
    pub seq: u64,
}

/// The node whose half wins if nothing else decides.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum TieBreaker {
    #[default]
    Lowest,
    Highest,
    Node(u32),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Node {
    pub id: u32,
    /// 1 member, 2 dead, 3 leaving.
    pub state: Option<u8>,
}

trait Value: Sized {
    fn read(bytes: &[u8]) -> Option<Self>;
    fn write(&self, out: &mut Vec<u8>);
}

macro_rules! integers {
    ($($int:ty),*) => {$(
        impl Value for $int {
            fn read(bytes: &[u8]) -> Option<$int> {
                bytes.try_into().ok().map(<$int>::from_be_bytes)
            }

            fn write(&self, out: &mut Vec<u8>) {
                out.extend(self.to_be_bytes());
            }
        }
    )*};
}
integers!(u8, u16, u32, u64);

impl Value for bool {
    fn read(bytes: &[u8]) -> Option<bool> {
        u8::read(bytes).map(|byte| byte != 0)
    }

    fn write(&self, out: &mut Vec<u8>) {
        out.push((*self).into());
    }
}

impl Value for String {
    fn read(bytes: &[u8]) -> Option<String> {
        String::from_utf8(bytes.to_vec()).ok()
    }

    fn write(&self, out: &mut Vec<u8>) {
        out.extend(self.as_bytes());
    }
}

impl Value for Vec<u16> {
    fn read(bytes: &[u8]) -> Option<Vec<u16>> {
        bytes.chunks(2).map(u16::read).collect()
    }

    fn write(&self, out: &mut Vec<u8>) {
        self.iter().for_each(|number| number.write(out));
    }
}

impl Value for Ring {
    fn read(bytes: &[u8]) -> Option<Ring> {
        let (node, seq) = bytes.split_at_checked(4)?;
        Some(Ring { node: u32::read(node)?, seq: u64::read(seq)? })
    }

    fn write(&self, out: &mut Vec<u8>) {
        self.node.write(out);
        self.seq.write(out);
    }
}

impl Value for Revision {
    fn read(bytes: &[u8]) -> Option<Revision> {
        let mut numbers = bytes.chunks(8).map(u64::read);
        let version = (numbers.next()??, numbers.next()??);
        Some(Revision { version, last_quorum: numbers.next()?? })
    }

    fn write(&self, out: &mut Vec<u8>) {
        [self.version.0, self.version.1, self.last_quorum].iter().for_each(|it| it.write(out));
    }
}

impl Value for TieBreaker {
    fn read(bytes: &[u8]) -> Option<TieBreaker> {
        let (mode, node) = bytes.split_first()?;
        match (mode, u32::read(node)?) {
            (1, _) => Some(TieBreaker::Lowest),
            (2, _) => Some(TieBreaker::Highest),
            (3, node) => Some(TieBreaker::Node(node)),
            _ => None,
        }
    }

    fn write(&self, out: &mut Vec<u8>) {
        let (mode, node) = match *self {
            TieBreaker::Lowest => (1, 0),
            TieBreaker::Highest => (2, 0),
            TieBreaker::Node(node) => (3, node),
        };
        out.push(mode);
        node.write(out);
    }
}

const NODE: u16 = 17;
const NODE_ID: u16 = 9;
const NODE_STATE: u16 = 16;

impl Value for Node {
    fn read(bytes: &[u8]) -> Option<Node> {
        let all = options(bytes)?;
        let find = |wanted| all.iter().find(|(number, _)| *number == wanted).map(|(_, it)| *it);
        Some(Node { id: u32::read(find(NODE_ID)?)?, state: find(NODE_STATE).and_then(u8::read) })
    }

    fn write(&self, out: &mut Vec<u8>) {
        put(out, NODE_ID, &self.id);
        self.state.iter().for_each(|state| put(out, NODE_STATE, state));
    }
}

fn put(out: &mut Vec<u8>, number: u16, value: &impl Value) {
    let mut bytes = Vec::new();
    value.write(&mut bytes);
    let length = u16::try_from(bytes.len()).unwrap_or(u16::MAX);
    number.write(out);
    length.write(out);
    out.extend(&bytes[..length.into()]);
}

fn options(mut bytes: &[u8]) -> Option<Vec<(u16, &[u8])>> {
    let mut all = Vec::new();
    while !bytes.is_empty() {
        let (head, rest) = bytes.split_at_checked(4)?;
        let (value, rest) = rest.split_at_checked(u16::read(&head[2..])?.into())?;
        all.push((u16::read(&head[..2])?, value));
        bytes = rest;
    }
    Some(all)
}

macro_rules! message {
    ($($(#[$doc:meta])* $number:literal $field:ident: $value:ty,)*) => {
        #[derive(Clone, PartialEq, Eq, Debug)]
        pub struct Message {
            pub kind: Kind,
            pub nodes: Vec<Node>,
            $($(#[$doc])* pub $field: Option<$value>,)*
        }

        impl Message {
            pub fn new(kind: Kind, number: Option<u32>) -> Message {
                let empty = Message { kind, nodes: Vec::new(), $($field: None,)* };
                Message { number, ..empty }
            }

            fn read(kind: Kind, body: &[u8]) -> Option<Message> {
                let mut message = Message::new(kind, None);
                for (number, value) in options(body)? {
                    match number {
                        NODE => message.nodes.push(Node::read(value)?),
                        $($number => message.$field = Some(Value::read(value)?),)*
                        _ => {}
                    }
                }
                Some(message)
            }

            pub fn encode(&self) -> Vec<u8> {
                let (mut body, mut out) = (Vec::new(), Vec::new());
                $(self.$field.iter().for_each(|value| put(&mut body, $number, value));)*
                self.nodes.iter().for_each(|node| put(&mut body, NODE, node));
                self.kind.write(&mut out);
                u32::try_from(body.len()).unwrap_or(u32::MAX).write(&mut out);
                [out, body].concat()
            }
        }
    };
}

message! {
    /// A reply repeats it.
    0 number: u32,
    1 cluster: String,
    2 tls: Tls,
    3 needs_certificate: bool,
    4 messages: Vec<u16>,
    5 options: Vec<u16>,
    6 fault: Fault,
    7 request_max: u32,
    8 reply_max: u32,
    9 node: u32,
    10 algorithms: Vec<u16>,
    11 algorithm: Algorithm,
    12 heartbeat_ms: u32,
    13 ring: Ring,
    14 config_version: u64,
    18 list: ListKind,
    19 vote: Vote,
    20 is_quorate: bool,
    21 tie_breaker: TieBreaker,
    22 heuristics: Heuristics,
    23 keeps_active: bool,
    /// Ours: the secret of an enrolment code.
    0x5100 secret: u64,
    /// Ours, in `Init` and its reply. The following options are sent only if both have it.
    0x5101 has_leases: bool,
    0x5102 revision: Revision,
    /// The node's last vote was an ACK, and its engine has not restarted since.
    0x5103 had_vote: bool,
    /// An administrator has confirmed that all nodes outside the membership are off.
    0x5104 is_forced: bool,
    0x5105 denial: Denial,
    /// In an echo's reply: why the witness could not pass the vote on now. It is only for people,
    /// so that a later release can add reasons.
    0x5106 hindrance: String,
}

/// The numbers of upstream's messages and options, all of which are supported.
pub(crate) fn supported() -> (Vec<u16>, Vec<u16>) {
    ((0..=17).collect(), (0..=23).collect())
}

pub(crate) const KEEPS_ACTIVE_OPTION: u16 = 23;

impl Message {
    /// Removes the first message from `buffer`, if it is complete. After [`Fault::TooLong`], the
    /// rest of the stream cannot be read.
    pub fn take(buffer: &mut Vec<u8>) -> Option<Result<Message, Fault>> {
        let length = u32::read(buffer.get(2..HEADER)?)? as usize;
        if length > MESSAGE_MAX - HEADER {
            buffer.clear();
            return Some(Err(Fault::TooLong));
        }
        let body = buffer.get(HEADER..HEADER + length)?;
        let kind = Kind::read(&buffer[..2]).ok_or(Fault::UnsupportedMessage);
        let message = kind.and_then(|kind| Message::read(kind, body).ok_or(Fault::Undecodable));
        buffer.drain(..HEADER + length);
        Some(message)
    }
}

impl Algorithm {
    /// Whether this many of the configured nodes have quorum only with the witness.
    pub(crate) fn needs_vote(self, members: usize, configured: usize) -> bool {
        match self {
            Algorithm::Lms => members < configured,
            _ => members * 2 <= configured + 1,
        }
    }
}

impl Denial {
    /// The same words serve on the witness and on the node.
    pub fn explanation(self) -> &'static str {
        match self {
            Denial::OtherPartition => "another partition has the vote",
            Denial::TooSmall => "the partition has less than half of the nodes",
            Denial::Outdated => "other nodes had the vote last, or have a newer configuration",
            Denial::NotStored => "the witness cannot write to its disk",
        }
    }
}

impl Fault {
    /// What the witness means, for a person on a node.
    pub fn explanation(self) -> String {
        match self {
            Fault::Internal => {
                "it has an error of its own, such as a full disk; see its log".into()
            }
            Fault::TlsRequired => "it requires TLS".into(),
            Fault::UnsupportedAlgorithm => "it does not support the algorithm".into(),
            Fault::TieBreakerDiffers => "another node uses another tie breaker".into(),
            Fault::AlgorithmDiffers => "another node uses another algorithm".into(),
            Fault::DuplicateNode => "it still has a connection with this node's id".into(),
            Fault::NotEnrolled => "this cluster is not enrolled there".into(),
            Fault::InvalidCode => "the code is wrong, used or expired".into(),
            other => format!("error {}", other as u16),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_have_upstreams_bytes() {
        let bytes = b"\0\0\0\0\0\x0f\0\0\0\x04\0\0\0\x01\0\x01\0\x03web";
        let preinit =
            Message { cluster: Some("web".into()), ..Message::new(Kind::Preinit, Some(1)) };
        assert_eq!(preinit.encode(), bytes);
        let mut buffer = [&bytes[..], &bytes[..20]].concat();
        assert_eq!(Message::take(&mut buffer), Some(Ok(preinit)));
        assert_eq!((Message::take(&mut buffer), buffer.len()), (None, 20));
    }

    #[test]
    fn no_corruption_panics() {
        let nodes = vec![Node { id: 1, state: Some(1) }, Node { id: 2, state: None }];
        let (ring, tie_breaker) = (Some(Ring { node: 1, seq: 9 }), Some(TieBreaker::Node(2)));
        let list = Message { nodes, ring, tie_breaker, ..Message::new(Kind::List, Some(7)) };
        assert_eq!(Message::take(&mut list.encode()), Some(Ok(list.clone())));
        for at in 0..list.encode().len() {
            for byte in 0..=255 {
                let mut bytes = list.encode();
                let is_changed = std::mem::replace(&mut bytes[at], byte) != byte;
                let read = Message::take(&mut bytes);
                assert!(is_changed || read == Some(Ok(list.clone())));
            }
        }
        assert_eq!(Message::take(&mut vec![0, 0, 1, 0, 0, 0]), Some(Err(Fault::TooLong)));
    }
}

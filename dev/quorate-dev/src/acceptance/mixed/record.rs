//! Parses the event records that the test client `lab-talk` ([`crate::helpers::talk`]) writes. The lines
//! are:
//!
//! - `me NODE INCARNATION PID`: the client itself.
//! - `p NODE PID`: a process that was already a member.
//! - `j NODE PID CAUSE`, `l NODE PID CAUSE`: a process joined or left.
//! - `m NODE INCARNATION NUMBER`: a message. `bad NODE`: a corrupted message.
//! - `r NODE SEQ MEMBER…`: a ring ID and its members.
//! - `end SENT`: the client exited cleanly after sending this many messages.
//!
//! A record may be truncated if the engine or host died. An incomplete last line is ignored.

use std::fmt;

/// Identifies a message by sender, incarnation, and a number that starts at 0 in each incarnation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct MessageId {
    pub node: u32,
    pub incarnation: u32,
    pub count: u32,
}

impl fmt::Display for MessageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "message {} of node {} (connection {})", self.count, self.node, self.incarnation)
    }
}

/// A ring ID, which identifies a membership.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Ring {
    pub node: u32,
    pub seq: u64,
}

impl fmt::Display for Ring {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // As the engine logs it.
        write!(f, "ring {:x}.{:x}", self.node, self.seq)
    }
}

/// Why a process joined or left the group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Cause {
    /// The process itself joined or left. This event is ordered with the messages.
    Process,
    /// Its node joined or left the ring.
    Node,
}

/// An event that a test client received.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Event {
    /// A process that was already a member when this client joined.
    Present {
        node: u32,
        pid: u32,
    },
    Joined {
        node: u32,
        pid: u32,
        why: Cause,
    },
    Left {
        node: u32,
        pid: u32,
        why: Cause,
    },
    Message(MessageId),
    /// A corrupted message.
    Garbled {
        node: u32,
    },
    /// A new membership, delivered after all events of the previous one.
    Ring {
        ring: Ring,
        members: Vec<u32>,
    },
}

/// The events of one incarnation of a client, that is, one connection to the engine.
#[derive(Clone, Debug, Default)]
pub(crate) struct Record {
    pub node: u32,
    pub incarnation: u32,
    pub pid: u32,
    pub events: Vec<Event>,
    /// Whether the engine was Debian's, for which [`super::check`] tolerates omitted leaves.
    pub is_debian: bool,
    /// Number of messages sent; `None` unless the client exited cleanly.
    pub ended: Option<u32>,
}

impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the client on node {} (connection {})", self.node, self.incarnation)
    }
}

impl Record {
    pub(crate) fn parse(text: &str) -> Result<Record, String> {
        let mut record = Record::default();
        let whole = text.rfind('\n').map_or("", |end| &text[..end]);
        for (number, line) in whole.lines().enumerate() {
            record.line(line).ok_or_else(|| format!("line {} is invalid: `{line}`", number + 1))?;
        }
        Ok(record)
    }

    fn line(&mut self, line: &str) -> Option<()> {
        let mut words = line.split(' ');
        let kind = words.next()?;
        let mut number = || words.next().and_then(|word| word.parse::<u64>().ok());
        let mut id = || number().and_then(|n| u32::try_from(n).ok());
        let event = match kind {
            "me" => {
                (self.node, self.incarnation, self.pid) = (id()?, id()?, id()?);
                return Some(());
            }
            "end" => {
                self.ended = Some(id()?);
                return Some(());
            }
            "p" => Event::Present { node: id()?, pid: id()? },
            "j" => Event::Joined { node: id()?, pid: id()?, why: why(id()?) },
            "l" => Event::Left { node: id()?, pid: id()?, why: why(id()?) },
            "m" => Event::Message(MessageId { node: id()?, incarnation: id()?, count: id()? }),
            "bad" => Event::Garbled { node: id()? },
            "r" => {
                let ring = Ring { node: id()?, seq: number()? };
                let members = words.map(str::parse).collect::<Result<_, _>>().ok()?;
                Event::Ring { ring, members }
            }
            _ => return None,
        };
        self.events.push(event);
        Some(())
    }

    /// The messages, in the order of delivery.
    pub(crate) fn messages(&self) -> impl Iterator<Item = MessageId> {
        self.events.iter().filter_map(|event| match event {
            Event::Message(id) => Some(*id),
            _ => None,
        })
    }
}

/// 1: the process joined or left; 0: its node did.
fn why(word: u32) -> Cause {
    if word == 0 { Cause::Node } else { Cause::Process }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_events() {
        let text =
            "me 1 2000 77\np 2 9\nj 1 77 1\nr 1 8 1 2\nm 2 0 5\nbad 2\nl 2 9 0\nend 3\nm 1 20";
        let record = Record::parse(text).unwrap();
        assert_eq!(
            (record.node, record.incarnation, record.pid, record.ended),
            (1, 2000, 77, Some(3))
        );
        let expected = [
            Event::Present { node: 2, pid: 9 },
            Event::Joined { node: 1, pid: 77, why: Cause::Process },
            Event::Ring { ring: Ring { node: 1, seq: 8 }, members: vec![1, 2] },
            Event::Message(MessageId { node: 2, incarnation: 0, count: 5 }),
            Event::Garbled { node: 2 },
            Event::Left { node: 2, pid: 9, why: Cause::Node },
        ];
        assert_eq!(record.events, expected);
    }

    #[test]
    fn invalid_records_are_rejected() {
        for text in ["m 1 2\n", "x\n", "m 1 2 99999999999\n", "r 1\n", "r 1 2 x\n", "\n\n"] {
            assert!(Record::parse(text).is_err(), "{text:?}");
        }
        assert!(Record::parse("").is_ok_and(|record| record.events.is_empty()));
    }
}

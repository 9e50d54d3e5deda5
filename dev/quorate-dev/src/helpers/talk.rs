//! `lab-talk`: a process group client that sends verifiable messages of mixed sizes and records
//! every event in order. If its engine dies, it reconnects as a new incarnation.
//!
//! It uses only the client API, so it works with Debian's engine too. `acceptance::mixed` checks
//! its records.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use corosync_client::cpg::{Cpg, DELIVER_INITIAL_TOTEM_CONF, Event, Member, Reason};
use corosync_client::{CsError, retry};
use fs_err as fs;

const GROUP: &[u8] = b"lab-talk";
const MAGIC: u32 = 0x7461_6c6b;
/// Size of the message header: [`MAGIC`], incarnation, message number and kind, each a `u32`.
const HEADER_SIZE: usize = 16;
/// Message kind with a payload.
const DATA: u32 = 1;
/// Message kind without a payload: the sender's final message.
const LAST: u32 = 2;
/// A message size that forces the client library to fragment.
const FRAGMENTED_SIZE: usize = 1_200_000;
/// Maximum number of own messages in flight.
const WINDOW: u32 = 48;
/// Interval for checking the stop file and writing the status file.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Command-line arguments.
struct Options {
    /// Directory for records. Creating a file `stop` in it stops the client.
    dir: PathBuf,
    /// Number of the first incarnation.
    incarnation: u32,
    /// Messages to send at full speed once enough members have joined.
    burst: u32,
    /// The number of group members to wait for before sending.
    members: usize,
    /// Messages per second after the burst.
    rate: f64,
}

/// `lab-talk DIR INCARNATION BURST MEMBERS RATE`. INCARNATION is the number of the first one.
pub(crate) fn main(args: &[String]) -> i32 {
    let options = (|| {
        let [_, dir, incarnation, burst, members, rate] = args else { return None };
        Some(Options {
            dir: dir.into(),
            incarnation: incarnation.parse().ok()?,
            burst: burst.parse().ok()?,
            members: members.parse().ok()?,
            rate: rate.parse().ok()?,
        })
    })();
    let Some(mut options) = options else {
        eprintln!("usage: quorate-dev lab-talk DIR INCARNATION BURST MEMBERS RATE");
        return 64;
    };
    let stop = options.dir.join("stop");
    loop {
        let client = Client::connect(&options);
        let is_connected = client.is_ok();
        match client.and_then(Client::run) {
            Ok(()) => return 0,
            Err(Error::Files(error)) => {
                eprintln!("lab-talk: cannot write records in {}: {error}", options.dir.display());
                return 1;
            }
            Err(Error::Engine) => std::thread::sleep(POLL_INTERVAL),
        }
        if stop.exists() {
            return 0;
        }
        if is_connected {
            options =
                Options { incarnation: options.incarnation + 1, burst: 0, members: 1, ..options };
        }
    }
}

enum Error {
    /// The engine is not running, or the connection was lost.
    Engine,
    Files(io::Error),
}

impl From<CsError> for Error {
    fn from(_: CsError) -> Error {
        Error::Engine
    }
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Error {
        Error::Files(error)
    }
}

struct Client<'a> {
    options: &'a Options,
    cpg: Cpg,
    /// The local node ID.
    me: u32,
    /// One line per event. `m` is a message and `r` a new ring. `j`, `l` and `p` are a member that
    /// joined, left or was already present.
    record: BufWriter<File>,
    pattern: Vec<u8>,
    /// Current members, as node ID and process ID.
    present: BTreeSet<(u32, u32)>,
    /// Nodes whose final message has arrived.
    ended: BTreeSet<u32>,
    is_joined: bool,
    has_sent_last: bool,
    sent: u32,
    /// How many of the sent messages have been delivered back to this client.
    own_delivered: u32,
    delivered: u64,
}

impl Drop for Client<'_> {
    /// Removes the status file, so that it is not attributed to the next incarnation.
    fn drop(&mut self) {
        // The file may not exist yet.
        let _ = fs::remove_file(self.options.dir.join(format!("status.{}", self.me)));
    }
}

impl<'a> Client<'a> {
    fn connect(options: &'a Options) -> Result<Client<'a>, Error> {
        let mut cpg = Cpg::connect()?;
        let me = cpg.local_get()?.0;
        let file = File::create(options.dir.join(format!("record.{me}.{}", options.incarnation)))?;
        let mut record = BufWriter::new(file);
        writeln!(record, "me {me} {} {}", options.incarnation, std::process::id())?;
        retry(20_000, lab::DEADLINE / 20_000, || cpg.join(GROUP, DELIVER_INITIAL_TOTEM_CONF))?;
        Ok(Client {
            options,
            cpg,
            me,
            record,
            pattern: pattern(),
            present: BTreeSet::new(),
            ended: BTreeSet::new(),
            is_joined: false,
            has_sent_last: false,
            sent: 0,
            own_delivered: 0,
            delivered: 0,
        })
    }

    fn run(mut self) -> Result<(), Error> {
        let mut next_poll = Instant::now();
        let mut is_stopping = false;
        // When the burst ended, and how many messages had been sent by then.
        let mut paced: Option<(Instant, u32)> = None;
        loop {
            if next_poll <= Instant::now() {
                next_poll = Instant::now() + POLL_INTERVAL;
                is_stopping |= self.options.dir.join("stop").exists();
                self.write_status()?;
            }
            let has_begun = self.is_joined && self.present.len() >= self.options.members;
            let mut wait = POLL_INTERVAL;
            if is_stopping && self.is_joined && !self.has_sent_last {
                self.has_sent_last = self.send(LAST, 0)?;
                wait = Duration::from_millis(1);
            } else if has_begun && !is_stopping {
                let (since, before) = match paced {
                    Some(paced) => paced,
                    None if self.sent < self.options.burst => (Instant::now(), self.sent),
                    None => *paced.insert((Instant::now(), self.sent)),
                };
                let due = match self.sent < self.options.burst {
                    true => Duration::ZERO,
                    false => {
                        let nth = f64::from(self.sent - before) / self.options.rate.max(0.001);
                        Duration::from_secs_f64(nth).saturating_sub(since.elapsed())
                    }
                };
                let is_blocked = self.sent - self.own_delivered >= WINDOW;
                if due.is_zero() && !is_blocked && self.send(DATA, payload_size(self.sent))? {
                    wait = Duration::ZERO;
                } else {
                    wait = due.clamp(Duration::from_micros(300), POLL_INTERVAL);
                }
            }
            self.cpg.wait(Some(wait))?;
            while let Some(event) = self.cpg.dispatch()? {
                self.record_event(event)?;
            }
            if self.has_sent_last && self.present.iter().all(|(node, _)| self.ended.contains(node))
            {
                break;
            }
        }
        writeln!(self.record, "end {}", self.sent)?;
        self.write_status()?;
        self.cpg.leave()?;
        Ok(())
    }

    /// Returns whether the engine accepted the message.
    fn send(&mut self, kind: u32, size: usize) -> Result<bool, Error> {
        let mut head = Vec::with_capacity(HEADER_SIZE);
        for word in [MAGIC, self.options.incarnation, self.sent, kind] {
            head.extend_from_slice(&word.to_le_bytes());
        }
        let from = offset(self.options.incarnation, self.sent);
        match self.cpg.mcast(&[&head, &self.pattern[from..from + size]]) {
            Ok(()) => {
                self.sent += 1;
                Ok(true)
            }
            // The library aborts a fragmented message if the membership changes meanwhile.
            Err(CsError::TRY_AGAIN | CsError::INTERRUPT) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    fn record_event(&mut self, event: Event) -> Result<(), Error> {
        match event {
            Event::Deliver { node, message, .. } => self.deliver(node.0, &message)?,
            Event::Confchg { members, left, joined, .. } => {
                self.change(&members, &left, &joined)?
            }
            Event::TotemConfchg { ring, members } => {
                write!(self.record, "r {} {}", ring.node.0, ring.seq)?;
                for node in members {
                    write!(self.record, " {}", node.0)?;
                }
                writeln!(self.record)?;
            }
        }
        Ok(())
    }

    fn change(
        &mut self,
        members: &[Member],
        left: &[Member],
        joined: &[Member],
    ) -> Result<(), Error> {
        for member in left {
            self.present.remove(&(member.node.0, member.pid));
            self.ended.remove(&member.node.0);
            let why = is_process_change(member.reason);
            writeln!(self.record, "l {} {} {why}", member.node.0, member.pid)?;
        }
        if !self.is_joined {
            for member in members.iter().filter(|m| joined.iter().all(|j| j.node != m.node)) {
                self.present.insert((member.node.0, member.pid));
                writeln!(self.record, "p {} {}", member.node.0, member.pid)?;
            }
        }
        for member in joined {
            self.present.insert((member.node.0, member.pid));
            self.is_joined |= member.node.0 == self.me;
            let why = is_process_change(member.reason);
            writeln!(self.record, "j {} {} {why}", member.node.0, member.pid)?;
        }
        Ok(())
    }

    fn deliver(&mut self, node: u32, message: &[u8]) -> Result<(), Error> {
        let word = |at: usize| {
            let bytes = message.get(at..at + 4)?.try_into().ok()?;
            Some(u32::from_le_bytes(bytes))
        };
        let parts = (|| {
            let (magic, incarnation, count, kind) = (word(0)?, word(4)?, word(8)?, word(12)?);
            let size = if kind == DATA { payload_size(count) } else { 0 };
            let from = offset(incarnation, count);
            let is_right =
                magic == MAGIC && message[HEADER_SIZE..] == self.pattern[from..from + size];
            is_right.then_some((incarnation, count, kind))
        })();
        let Some((incarnation, count, kind)) = parts else {
            writeln!(self.record, "bad {node}")?;
            return Ok(());
        };
        self.delivered += 1;
        if kind == LAST {
            self.ended.insert(node);
        }
        self.own_delivered += u32::from(node == self.me && incarnation == self.options.incarnation);
        writeln!(self.record, "m {node} {incarnation} {count}")?;
        Ok(())
    }

    /// Writes the status file that the test polls.
    fn write_status(&mut self) -> io::Result<()> {
        self.record.flush()?;
        let text = format!(
            "{} {} {} {} {}\n",
            self.options.incarnation,
            self.sent,
            self.own_delivered,
            self.delivered,
            self.present.len()
        );
        let new = self.options.dir.join(format!("new.{}", self.me));
        fs::write(&new, text)?;
        fs::rename(new, self.options.dir.join(format!("status.{}", self.me)))
    }
}

/// 1 if the process itself joined or left the group, 0 if its node joined or left the ring.
fn is_process_change(reason: Reason) -> u32 {
    u32::from(!matches!(reason, Reason::NodeDown | Reason::NodeUp))
}

/// Whether the message with this number is fragmented (one in 1000). With our engine and with
/// Debian's, a member that joins between the fragments misses the message.
pub(crate) fn is_fragmented(count: u32) -> bool {
    count % 1000 == 397
}

/// The size of the message with this number: most are small, some span many packets, a few are
/// fragmented.
fn payload_size(count: u32) -> usize {
    let mixed = count.wrapping_mul(0x9e37_79b1) >> 8;
    let within = |from: u32, to: u32| (from + mixed % (to - from)) as usize;
    match count % 100 {
        _ if is_fragmented(count) => FRAGMENTED_SIZE,
        0..60 => within(0, 400),
        60..90 => within(400, 3_000),
        90..98 => within(3_000, 20_000),
        _ => within(20_000, 150_000),
    }
}

/// Where in the pattern a message's bytes begin.
fn offset(incarnation: u32, count: u32) -> usize {
    (incarnation.wrapping_mul(31).wrapping_add(count) % 251) as usize
}

/// Pseudo-random payload bytes, identical on all nodes.
fn pattern() -> Vec<u8> {
    let mut state = 1u32;
    let mut next = || {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (state >> 24) as u8
    };
    (0..FRAGMENTED_SIZE + 251).map(|_| next()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_mixed_and_covered_by_the_pattern() {
        let sizes: Vec<usize> = (0..3000).map(payload_size).collect();
        assert!(sizes.iter().all(|size| *size <= FRAGMENTED_SIZE));
        assert!(sizes.iter().filter(|size| **size < 400).count() > 1500);
        assert!(sizes.iter().filter(|size| **size > 60_000).count() > 20);
        assert_eq!(sizes.iter().filter(|size| **size == FRAGMENTED_SIZE).count(), 3);
        let mean = sizes.iter().sum::<usize>() / sizes.len();
        assert!((1_000..8_000).contains(&mean), "{mean}");
        let length = pattern().len();
        assert!((0..600).map(|n| offset(n, n * 7)).all(|at| at + FRAGMENTED_SIZE <= length));
    }
}

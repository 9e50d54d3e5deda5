//! `quorate cpg-load`: generates load on a process group, checks the message order and measures
//! latency.
//!
//! Run one instance on each node at about the same time. It works with our engine and with
//! Debian's, and prints the same line of JSON for both.

use corosync_client::CsError;
use corosync_client::cpg::{Cpg, Event};
use corosync_tools::{getopt, print_error, print_out};
use qb::mainloop::now;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

const USAGE: &str = "\
usage: quorate cpg-load -n MEMBERS [-s SIZE] [-d SECONDS] [-w WINDOW | -r RATE] [-t TURN/TURNS]
                        [-l] [-v] [-g GROUP]

Generates load on a closed process group. Run at least one process per node. All nodes must be on
the same machine, because the processes compare monotonic clocks.

  -n N   how many processes take part; the run starts when all have joined (default 1)
  -s B   size of a message in bytes (at least 48, default 64)
  -d S   seconds to send (default 10)
  -w W   at most W messages in flight (default 0: limited only by the engine's flow control)
  -r R   send R messages a second
  -t K/N send only in the Kth of N time slots of 250 ms each, to compare several rings on one machine
         without interference (the first 10 ms of a slot are excluded from the latency)
  -l     listen only
  -v     verify the content of every message
  -g G   group (default \"cpg-load\")
";

const MAGIC: u32 = 0x6371_6c64;
/// The size of a message's header. It has four u32 (magic, kind, node, whether the process sends
/// data) and four u64 (sequence number, send time, checksum, pid).
const HEAD: usize = 48;
/// Sending and receiving alternate in batches of this size.
const BATCH: usize = 512;
/// The message kinds: ready to start, payload, and finished sending.
const READY: u32 = 1;
const DATA: u32 = 2;
const DONE: u32 = 3;

#[derive(Clone)]
struct Options {
    members: usize,
    size: usize,
    seconds: u64,
    window: u64,
    rate: f64,
    slot: TimeSlot,
    listen: bool,
    verify: bool,
    group: String,
}

pub(crate) fn run(args: &[String]) -> i32 {
    let program = args.first().map_or("cpg-load", String::as_str);
    let with = |letter| getopt::short(letter, true);
    let flag = |letter| getopt::short(letter, false);
    let known = [
        with('n'),
        with('s'),
        with('d'),
        with('w'),
        with('r'),
        with('t'),
        with('g'),
        flag('l'),
        flag('v'),
        flag('h'),
    ];
    let parsed = getopt::parse(args.get(1..).unwrap_or_default(), &known);
    let mut options = Options {
        members: 1,
        size: 64,
        seconds: 10,
        window: 0,
        rate: 0.0,
        slot: TimeSlot::ALWAYS,
        listen: false,
        verify: false,
        group: "cpg-load".to_owned(),
    };
    let mut bad = parsed.print_error(program) || !parsed.words.is_empty();
    for (letter, value) in &parsed.options {
        let value = value.as_deref().unwrap_or_default();
        match letter {
            'n' => bad |= !getopt::store(&mut options.members, *letter, value),
            's' => bad |= !getopt::store(&mut options.size, *letter, value),
            'd' => bad |= !getopt::store(&mut options.seconds, *letter, value),
            'w' => bad |= !getopt::store(&mut options.window, *letter, value),
            'r' => bad |= !getopt::store(&mut options.rate, *letter, value),
            't' => bad |= TimeSlot::parse(value).map(|slot| options.slot = slot).is_none(),
            'g' => value.clone_into(&mut options.group),
            'l' => options.listen = true,
            'v' => options.verify = true,
            _ => {
                print_out(USAGE);
                return 0;
            }
        }
    }
    if bad || options.size < HEAD {
        print_error(USAGE);
        return 64;
    }
    match Load::new(options).and_then(Load::run) {
        Ok(status) => status,
        Err(why) => {
            print_error(format_args!("cpg-load: {why}"));
            1
        }
    }
}

struct Load {
    options: Options,
    cpg: Cpg,
    me: u32,
    pid: u64,
    body: Vec<u8>,
    /// The current number of group members.
    present: usize,
    /// The members (node and pid) that are ready, and whether each will send.
    ready: BTreeMap<(u32, u32), bool>,
    /// A member has joined since our last READY message.
    has_joined: bool,
    /// The number of senders that have finished.
    done: usize,
    /// The next expected sequence number of each sender (node and pid).
    next: BTreeMap<(u32, u32), u64>,
    /// Delivered messages that were malformed, corrupt or out of order.
    faults: u64,
    /// How often sending data failed with `TRY_AGAIN`.
    again: u64,
    sent: u64,
    /// How many of this process's messages were delivered back to it.
    own: u64,
    messages: u64,
    bytes: u64,
    /// When the first and the last data message were delivered, in nanoseconds.
    first: u64,
    last: u64,
    /// A hash of the delivery order. It must be equal in all processes.
    order: u64,
    latency: Histogram,
    own_latency: Histogram,
}

fn failed(what: &'static str) -> impl Fn(CsError) -> String {
    move |error| format!("{what}: {error}; see `journalctl -u corosync`")
}

/// Reads the monotonic clock, which all processes of the host share.
pub(super) fn nanos() -> u64 {
    now().as_nanos()
}

/// The send time of message `number`, relative to the start. Each message gets a pseudo-random
/// offset within its interval, so that senders on different nodes do not all send at once.
pub(super) fn send_time(sender: u32, number: u64, rate: f64) -> Duration {
    let seed = hash(hash(FNV_START, &number.to_ne_bytes()), &sender.to_ne_bytes());
    let within = (seed >> 32) as f64 / f64::from(u32::MAX);
    Duration::from_secs_f64((number as f64 + within) / rate)
}

/// A sender's time slot, for senders that take turns using the machine's shared clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct TimeSlot {
    /// The index of this sender's slot, from 0.
    mine: u64,
    /// The number of slots in a round.
    of: u64,
}

impl TimeSlot {
    const ALWAYS: TimeSlot = TimeSlot { mine: 0, of: 1 };
    /// The length of a slot.
    const NANOS: u64 = 250_000_000;
    /// Latency is not recorded at the start of a slot, while the ring and any virtual CPUs wake up.
    const WARM_UP: u64 = 10_000_000;

    /// Parses a slot such as `2/3`.
    fn parse(text: &str) -> Option<TimeSlot> {
        let (mine, of) = text.split_once('/')?;
        let (mine, of) = (mine.parse::<u64>().ok()?, of.parse::<u64>().ok()?);
        let is_valid = of <= 1000 && (1..=of).contains(&mine);
        is_valid.then(|| TimeSlot { mine: mine - 1, of })
    }

    /// The total time in our slots before `now`.
    fn own_time(self, now: u64) -> u64 {
        let (rounds, within) =
            (now / (self.of * TimeSlot::NANOS), now % (self.of * TimeSlot::NANOS));
        rounds * TimeSlot::NANOS
            + within.saturating_sub(self.mine * TimeSlot::NANOS).min(TimeSlot::NANOS)
    }

    /// Whether the send time `sent` is past the slot's warm-up, so that the latency is recorded.
    fn is_warm(self, sent: u64) -> bool {
        self.of == 1 || self.own_time(sent) % TimeSlot::NANOS >= TimeSlot::WARM_UP
    }

    /// The inverse of `own_time`.
    fn when(self, own_time: u64) -> u64 {
        let (rounds, within) = (own_time / TimeSlot::NANOS, own_time % TimeSlot::NANOS);
        (rounds * self.of + self.mine).saturating_mul(TimeSlot::NANOS).saturating_add(within)
    }
}

impl Load {
    fn new(options: Options) -> Result<Load, String> {
        let mut cpg = Cpg::connect().map_err(failed("cannot connect to corosync"))?;
        let me = cpg.local_get().map_err(failed("cannot get the local node id"))?.0;
        let body = (0..options.size - HEAD).map(|i| (i * 131 + 7) as u8).collect();
        Ok(Load {
            options,
            cpg,
            me,
            pid: std::process::id().into(),
            body,
            present: 0,
            ready: BTreeMap::new(),
            has_joined: false,
            done: 0,
            next: BTreeMap::new(),
            faults: 0,
            again: 0,
            sent: 0,
            own: 0,
            messages: 0,
            bytes: 0,
            first: 0,
            last: 0,
            order: FNV_START,
            latency: Histogram::default(),
            own_latency: Histogram::default(),
        })
    }

    fn run(mut self) -> Result<i32, String> {
        let group = self.options.group.clone();
        let pause = lab::DEADLINE / 100_000;
        let deadline = lab::DEADLINE.as_secs();
        corosync_client::retry(100_000, pause, || self.cpg.join(group.as_bytes(), 0))
            .map_err(failed("cannot join the process group"))?;
        self.wait_for("all processes to join", deadline, |load| {
            load.present >= load.options.members
        })?;
        // Members of an earlier run may still be leaving, so the group can look complete too early.
        // Repeat READY for members that join later.
        while !self.is_running() {
            if std::mem::take(&mut self.has_joined) {
                self.send_now(READY)?;
            }
            self.wait_for("all processes to be ready", deadline, |load| {
                load.has_joined || load.is_running()
            })?;
        }
        let start = now();
        let end = start + Duration::from_secs(self.options.seconds);
        while !self.options.listen && now() < end {
            self.send_batch(start.as_nanos())?;
        }
        if !self.options.listen {
            self.send_now(DONE)?;
        }
        let timeout = self.options.seconds + deadline;
        self.wait_for("all senders to finish", timeout, |load| load.done >= load.senders())?;
        self.report();
        self.cpg.leave().map_err(failed("cannot leave the process group"))?;
        Ok(if self.faults > 0 { 2 } else { 0 })
    }

    /// Whether all members are ready.
    fn is_running(&self) -> bool {
        self.ready.len() >= self.options.members
    }

    fn senders(&self) -> usize {
        self.ready.values().filter(|sends| **sends).count()
    }

    /// Sends as much as the limits allow, then receives.
    fn send_batch(&mut self, start: u64) -> Result<(), String> {
        let slot = self.options.slot;
        let mut wait = Duration::from_micros(20);
        for _ in 0..BATCH {
            let now = nanos();
            let next = slot.when(slot.own_time(now));
            if next > now {
                wait = Duration::from_nanos(next - now);
                break;
            }
            if self.options.window > 0 && self.sent - self.own >= self.options.window {
                wait = Duration::from_millis(10);
                break;
            }
            if self.options.rate > 0.0 {
                let due = send_time(self.me, self.sent, self.options.rate).as_nanos();
                let due = u64::try_from(due).unwrap_or(u64::MAX);
                let due = slot.when(slot.own_time(start).saturating_add(due));
                if due > now {
                    wait = Duration::from_nanos(due - now);
                    break;
                }
            }
            if !self.send(DATA)? {
                self.again += 1;
                break;
            }
            self.sent += 1;
            wait = Duration::ZERO;
        }
        if !wait.is_zero() {
            self.cpg.wait(Some(wait)).map_err(failed("cannot wait for messages"))?;
        }
        self.receive()
    }

    fn send_now(&mut self, kind: u32) -> Result<(), String> {
        while !self.send(kind)? {
            self.cpg
                .wait(Some(Duration::from_millis(1)))
                .map_err(failed("cannot wait for messages"))?;
            self.receive()?;
        }
        Ok(())
    }

    /// Returns false if the message must be retried.
    fn send(&mut self, kind: u32) -> Result<bool, String> {
        let body: &mut [u8] = if kind == DATA { &mut self.body } else { &mut [] };
        if let Some(number) = body.first_chunk_mut::<8>() {
            *number = self.sent.to_ne_bytes();
        }
        let check = if self.options.verify { hash(FNV_START, body) } else { 0 };
        let flags = u32::from(!self.options.listen);
        let mut head = Vec::with_capacity(HEAD);
        for word in [MAGIC, kind, self.me, flags] {
            head.extend_from_slice(&word.to_ne_bytes());
        }
        for word in [self.sent, nanos(), check, self.pid] {
            head.extend_from_slice(&word.to_ne_bytes());
        }
        match self.cpg.mcast(&[&head, body]) {
            Ok(()) => Ok(true),
            Err(CsError::TRY_AGAIN) => Ok(false),
            Err(error) => {
                Err(format!("cannot send a message: {error}; see `journalctl -u corosync`"))
            }
        }
    }

    fn wait_for(
        &mut self,
        what: &str,
        seconds: u64,
        enough: impl Fn(&Load) -> bool,
    ) -> Result<(), String> {
        let end = Instant::now() + Duration::from_secs(seconds);
        while !enough(self) {
            if Instant::now() > end {
                let (present, ready, done) = (self.present, self.ready.len(), self.done);
                return Err(format!(
                    "timed out after {seconds} s waiting for {what} (joined {present}, ready \
                     {ready}, finished {done}); check that as many processes run as -n says, with \
                     the same -g, and that `corosync-quorumtool -l` lists their nodes"
                ));
            }
            self.cpg
                .wait(Some(Duration::from_millis(100)))
                .map_err(failed("cannot wait for messages"))?;
            self.receive()?;
        }
        Ok(())
    }

    /// Receives a bounded number of messages, so that sending is not starved.
    fn receive(&mut self) -> Result<(), String> {
        // Each member sends a batch in the time we send ours.
        for _ in 0..BATCH * (self.options.members + 1) {
            let Some(event) = self.cpg.dispatch().map_err(failed("cannot receive messages"))?
            else {
                break;
            };
            match event {
                Event::Deliver { node, pid, message, .. } => self.deliver(node.0, pid, &message),
                Event::Confchg { members, left, joined, .. } => {
                    self.present = members.len();
                    self.has_joined |= !joined.is_empty();
                    if self.is_running() && !left.is_empty() && self.done < self.senders() {
                        return Err(
                            "a process left the group during the run; see its output, and \
                             `journalctl -u corosync` on its node"
                                .to_owned(),
                        );
                    }
                }
                Event::TotemConfchg { .. } => {}
            }
        }
        Ok(())
    }

    fn deliver(&mut self, node: u32, pid: u32, message: &[u8]) {
        use qb::ipc::wire::{get_u32, get_u64};
        let now = nanos();
        let fields = (|| {
            let sender = get_u32(message, 8)?;
            let known = get_u32(message, 0)? == MAGIC && sender == node;
            let (kind, flags) = (get_u32(message, 4)?, get_u32(message, 12)?);
            let (number, sent) = (get_u64(message, 16)?, get_u64(message, 24)?);
            let is_mine = node == self.me && get_u64(message, 40)? == self.pid;
            known.then_some((kind, flags, number, sent, get_u64(message, 32)?, is_mine))
        })();
        let Some((kind, flags, number, sent, check, is_mine)) = fields else {
            self.faults += 1;
            return;
        };
        match kind {
            READY => {
                self.ready.insert((node, pid), flags & 1 == 1);
                return;
            }
            DONE => {
                self.done += 1;
                return;
            }
            _ => {}
        }
        let next = self.next.entry((node, pid)).or_default();
        let is_valid = message.len() == self.options.size
            && number == *next
            && (!self.options.verify || hash(FNV_START, &message[HEAD..]) == check);
        *next = number + 1;
        self.faults += u64::from(!is_valid);
        self.order = hash(hash(self.order, &node.to_ne_bytes()), &number.to_ne_bytes());
        if self.messages == 0 {
            self.first = now;
        }
        self.last = now;
        self.messages += 1;
        self.bytes += message.len() as u64;
        self.own += u64::from(is_mine);
        if self.options.slot.is_warm(sent) {
            let latency = now.saturating_sub(sent);
            self.latency.add(latency);
            if is_mine {
                self.own_latency.add(latency);
            }
        }
    }

    fn report(&self) {
        let span = (self.last.saturating_sub(self.first) as f64 / 1e9).max(1e-9);
        let (all, own) = (&self.latency, &self.own_latency);
        print_out(&format!(
            "{{\"node\":{},\"members\":{},\"size\":{},\"window\":{},\"rate\":{:.0},\
             \"sent\":{},\"again\":{},\"delivered\":{},\"seconds\":{span:.3},\
             \"msgs_per_s\":{:.1},\"mb_per_s\":{:.3},\
             \"lat_us\":{{\"p50\":{:.1},\"p90\":{:.1},\"p99\":{:.1},\"p999\":{:.1},\"max\":{:.1}}},\
             \"own_lat_us\":{{\"p50\":{:.1},\"p99\":{:.1},\"max\":{:.1}}},\
             \"faults\":{},\"order\":\"{:016x}\"}}\n",
            self.me,
            self.options.members,
            self.options.size,
            self.options.window,
            self.options.rate,
            self.sent,
            self.again,
            self.messages,
            self.messages as f64 / span,
            self.bytes as f64 / span / 1e6,
            all.percentile(0.5),
            all.percentile(0.9),
            all.percentile(0.99),
            all.percentile(0.999),
            all.max as f64 / 1e3,
            own.percentile(0.5),
            own.percentile(0.99),
            own.max as f64 / 1e3,
            self.faults,
            self.order,
        ));
    }
}

const FNV_START: u64 = 0xcbf2_9ce4_8422_2325;

/// Continues an FNV-1a hash.
fn hash(start: u64, bytes: &[u8]) -> u64 {
    bytes
        .iter()
        .fold(start, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3))
}

/// A histogram of latencies in units of 0.1 µs. Each power of two is divided into 64 buckets.
#[derive(Default)]
pub(super) struct Histogram {
    count: u64,
    max: u64,
    buckets: BTreeMap<u64, u64>,
}

impl Histogram {
    pub(super) fn add(&mut self, nanos: u64) {
        let tenths = nanos / 100;
        let shift = u64::from(64 - tenths.leading_zeros()).saturating_sub(7);
        // The lower end of the value's bucket.
        let bucket = (tenths >> shift) << shift;
        self.count += 1;
        self.max = self.max.max(nanos);
        *self.buckets.entry(bucket).or_default() += 1;
    }

    pub(super) fn count(&self) -> u64 {
        self.count
    }

    /// The latency in microseconds that `share` (0 to 1) of the samples do not exceed.
    pub(super) fn percentile(&self, share: f64) -> f64 {
        let wanted = (share * self.count as f64) as u64;
        let mut seen = 0;
        for (bucket, count) in &self.buckets {
            seen += count;
            if seen > wanted {
                return *bucket as f64 / 10.0;
            }
        }
        self.max as f64 / 1e3
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_within_a_step() {
        let mut histogram = Histogram::default();
        for micros in 1..=1000 {
            histogram.add(micros * 1000);
        }
        for (share, micros) in [(0.5, 500.0), (0.99, 990.0), (0.0, 1.0)] {
            let got = histogram.percentile(share);
            assert!((got - micros).abs() <= micros / 64.0 + 0.2, "{share}: {got}");
        }
        assert_eq!(Histogram::default().percentile(0.5), 0.0);
    }

    #[test]
    fn senders_use_their_own_slots() {
        let turns = ["1/2", "2/2"].map(|text| TimeSlot::parse(text).expect("a turn"));
        for at in (0..8 * TimeSlot::NANOS).step_by(7_000_000) {
            let is_active = turns.map(|slot| slot.when(slot.own_time(at)) <= at);
            assert_eq!(is_active[0], (at / TimeSlot::NANOS).is_multiple_of(2), "{at}");
            assert_ne!(is_active[0], is_active[1], "{at}");
            let shares = turns.map(|slot| slot.own_time(at));
            assert_eq!(shares[0] + shares[1], at);
            assert_eq!(TimeSlot::ALWAYS.when(at), at);
            assert!(TimeSlot::ALWAYS.is_warm(at));
        }
        let counts = [0, 9, 10, 249].map(|ms| turns[1].is_warm(TimeSlot::NANOS + ms * 1_000_000));
        assert_eq!(counts, [false, false, true, true]);
        assert!(
            ["0/2", "3/2", "1", "1/0", "a/b", "1/9999"]
                .iter()
                .all(|t| TimeSlot::parse(t).is_none())
        );
    }

    #[test]
    fn each_send_time_is_within_its_interval() {
        for number in 0..1000 {
            let at = send_time(7, number, 500.0).as_secs_f64() * 500.0;
            assert!((number as f64..=number as f64 + 1.0).contains(&(at + 1e-6)), "{number}: {at}");
        }
        assert_ne!(send_time(1, 5, 500.0), send_time(2, 5, 500.0));
    }
}

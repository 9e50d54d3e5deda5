//! Fuzzes two hosts with two links. The receiver gets the sender's datagrams reordered, duplicated,
//! corrupted, truncated, forged or encrypted with another key.
//!
//! Invariant: unless a packet is forged with the right key, each message and nozzle frame arrives
//! unchanged, at most once, and at the right host.
#![no_main]

mod script;

use std::net::SocketAddr;
use std::time::Duration;

use base::Time;
use corosync::transport::{ethernet, is_for};
use knet::{
    Carrier, Cipher, Compression, Config, Crypto, Hash, Heartbeat, Knet, LinkConfig, Model, Output,
    Policy, Slot, To,
};
use libfuzzer_sys::fuzz_target;
use script::Script;

const LINKS: u8 = 2;
/// The channels for test messages and for nozzle frames.
const WORDS: i8 = 3;
const FRAMES: i8 = 1;
/// The maximum decompressed size; see `knet::compress`.
const LARGEST: usize = 65_536 + 1024;

fn address(host: u16, link: u8) -> SocketAddr {
    SocketAddr::from(([10, link, 0, host as u8], 5405))
}

fn key(variant: u8) -> Vec<u8> {
    (0..=255).map(|byte: u8| byte.wrapping_mul(7).wrapping_add(variant)).collect()
}

struct Datagram {
    link: u8,
    bytes: Vec<u8>,
}

struct World {
    now: Time,
    /// The receiver.
    one: Knet,
    /// The sender.
    two: Knet,
    crypto: Option<Crypto>,
    /// Data packets waiting for delivery, and all control packets sent so far.
    data: Vec<Datagram>,
    control: Vec<Datagram>,
    /// Each sent message and how often it was received.
    sent_messages: Vec<(Vec<u8>, u32)>,
    /// Frames in flight to the receiver.
    frames: Vec<Vec<u8>>,
    /// A packet was forged with the right key, or the receiver's duplicate detection was reset.
    is_tainted: bool,
}

fn host(me: u16, script: &mut Script<'_>, crypto: Option<&Crypto>, now: Time) -> Knet {
    let model = Model::from_wire(script.byte() % 8).unwrap_or_default();
    let mut knet = Knet::new(Config {
        me,
        seed: [me as u8; 32],
        policy: script.pick(&[Policy::Passive, Policy::Active, Policy::RoundRobin]),
        pmtud_interval: Duration::from_secs(30),
        manual_mtu: if script.flag() { 1500 } else { 0 },
        access_lists: script.flag(),
        compression: Compression { model, threshold: 0, level: 1 },
        deliver_own: false,
        stopwatch: None,
    });
    if let Some(crypto) = crypto {
        knet.set_crypto(now, Slot::One, Some(crypto.clone()));
        knet.use_crypto(now, Some(Slot::One));
        knet.allow_clear(false);
    }
    let interval = Duration::from_millis(200);
    let timeout = Duration::from_millis(1000);
    let heartbeat = Heartbeat { interval, timeout, precision: 16, pong_count: 0 };
    for link in 0..LINKS {
        let remote = address(3 - me, link);
        let config = LinkConfig { remote, carrier: Carrier::Udp, priority: 1, heartbeat };
        knet.add_link(now, 3 - me, link, &config);
    }
    knet
}

impl World {
    fn new(script: &mut Script<'_>) -> World {
        let now = Time::from_millis(1000);
        let (cipher, hash) = script.pick(&[
            (Cipher::None, Hash::None),
            (Cipher::None, Hash::Md5),
            (Cipher::Aes128, Hash::Sha1),
            (Cipher::Aes256, Hash::Sha256),
        ]);
        let crypto = Crypto::new(cipher, hash, &key(1)).expect("a good key");
        let mut world = World {
            now,
            one: host(1, script, crypto.as_ref(), now),
            two: host(2, script, crypto.as_ref(), now),
            crypto,
            data: Vec::new(),
            control: Vec::new(),
            sent_messages: Vec::new(),
            frames: Vec::new(),
            is_tainted: false,
        };
        world.pass(1);
        assert!(world.one.is_reachable(2) && world.two.is_reachable(1));
        world
    }

    fn pass(&mut self, millis: u64) {
        self.now = self.now + Duration::from_millis(millis);
        self.one.handle_timeout(self.now);
        self.two.handle_timeout(self.now);
        self.exchange_control();
    }

    /// Delivers all pending packets except the sender's data.
    fn exchange_control(&mut self) {
        for _ in 0..200 {
            let mut is_quiet = true;
            while let Some(output) = self.two.poll_output() {
                is_quiet = false;
                match output {
                    Output::Transmit { link, packet, .. } => {
                        let bytes = packet.as_ref().to_vec();
                        let received =
                            self.one.handle_packet(self.now, address(2, link).ip(), &bytes);
                        assert!(received.is_none(), "no message was sent");
                        self.control.push(Datagram { link, bytes });
                    }
                    Output::Probe { link, packet, .. } => {
                        if packet.as_ref().len() > 1472 {
                            self.two.handle_refused(self.now, 1, link, Some(1500));
                        } else {
                            let from = address(2, link).ip();
                            self.one.handle_packet(self.now, from, packet.as_ref());
                        }
                    }
                    Output::Own { .. } | Output::Event(_) => {}
                }
            }
            while let Some(output) = self.one.poll_output() {
                is_quiet = false;
                match output {
                    Output::Transmit { link, packet, .. } => {
                        self.two.handle_packet(self.now, address(1, link).ip(), packet.as_ref());
                    }
                    Output::Probe { link, packet, .. } => {
                        if packet.as_ref().len() > 1472 {
                            self.one.handle_refused(self.now, 2, link, Some(1500));
                        } else {
                            let from = address(1, link).ip();
                            self.two.handle_packet(self.now, from, packet.as_ref());
                        }
                    }
                    Output::Own { .. } | Output::Event(_) => {}
                }
            }
            if is_quiet {
                return;
            }
        }
        assert!(self.is_tainted, "two idle hosts talk without end");
    }

    fn send(&mut self, len: usize, pattern: u8) {
        let number = self.sent_messages.len() as u16;
        let mut message = number.to_le_bytes().to_vec();
        message.extend((0..len).map(|at| (at as u8 & 0x1f).wrapping_mul(pattern)));
        if self.two.send(self.now, To::All, WORDS, &message) {
            self.sent_messages.push((message, 0));
        }
        self.take_data();
    }

    /// Sends a frame: arbitrary bytes, or valid addresses with an optional VLAN tag.
    fn send_frame(&mut self, script: &mut Script<'_>) {
        let mut frame = Vec::new();
        if script.flag() {
            let addresses = [
                [0x54, 0x54, 1, 0, 0, 1],
                [0x54, 0x54, 1, 0, 0, 3],
                [0x33, 0x33, 0, 0, 0, 1],
                [0xff; 6],
                [0; 6],
            ];
            frame.extend(script.pick(&addresses));
            frame.extend([0x54, 0x54, 1, 0, 0, 2]);
            frame.extend(script.pick(&[&[0x81, 0, 0, 7, 8, 0][..], &[8, 0], &[0x86, 0xdd], &[]]));
            frame.resize(frame.len() + script.below(5000), script.byte());
        }
        let len = script.below(64);
        frame.extend(script.bytes(len));
        let to = ethernet::destination(&frame);
        let is_whole = frame.len() >= 14 && frame[..6] != [0; 6];
        assert_eq!(to.is_some(), is_whole, "{frame:02x?}");
        let Some(to) = to else { return };
        assert_eq!(to == To::All, frame[0] & 1 == 1);
        let is_sent = self.two.send(self.now, to, FRAMES, &frame);
        if is_sent && (to == To::All || frame[4..6] == [0, 1]) {
            self.frames.push(frame);
        }
        self.take_data();
    }

    fn take_data(&mut self) {
        while let Some(output) = self.two.poll_output() {
            if let Output::Transmit { link, packet, .. } = output {
                self.data.push(Datagram { link, bytes: packet.as_ref().to_vec() });
            }
        }
    }

    /// Passes a datagram to the receiver, and checks that any resulting message was really sent.
    fn receive(&mut self, link: u8, bytes: &[u8], is_genuine: bool) {
        self.is_tainted |= self.crypto.is_none() && !is_genuine;
        let before = self.one.stats().rx_crypt_failures;
        let received = self.one.handle_packet(self.now, address(2, link).ip(), bytes);
        let received = received.map(|message| {
            assert!(message.data.len() <= LARGEST);
            assert!(message.channel != WORDS || !is_for(&message, 1), "unused channel");
            assert!(self.is_tainted || message.channel != FRAMES || is_for(&message, 1));
            (message.from, message.channel, message.data.to_vec())
        });
        assert!(self.one.fragments_held() <= 32);
        if self.crypto.is_some() && !is_genuine {
            assert!(received.is_none(), "a message without the key");
            assert_eq!(self.one.stats().rx_crypt_failures, before + 1, "not counted");
        }
        if let Some((from, channel, data)) = received.filter(|_| !self.is_tainted) {
            if channel == FRAMES {
                let at = self.frames.iter().position(|frame| *frame == data);
                self.frames.remove(at.expect("a frame that was sent, and once"));
                return self.exchange_control();
            }
            assert_eq!((from, channel), (2, WORDS));
            let number = usize::from(u16::from_le_bytes([data[0], data[1]]));
            let (sent, count) = &mut self.sent_messages[number];
            assert!(*sent == data, "message {number} was corrupted");
            *count += 1;
            assert_eq!(*count, 1, "message {number} came again");
        }
        self.exchange_control();
    }

    fn act(&mut self, script: &mut Script<'_>) {
        match script.below(15) {
            0 | 1 => {
                let len = if script.flag() { script.below(5000) } else { script.below(200) };
                self.send(len, script.byte());
            }
            2 | 3 if !self.data.is_empty() => {
                for _ in 0..=script.below(8).min(self.data.len() - 1) {
                    let Datagram { link, bytes } = self.data.remove(0);
                    self.receive(link, &bytes, true);
                }
            }
            // Deliver out of order, and keep the packet so that it can be duplicated.
            4 | 5 if !self.data.is_empty() => {
                let at = script.below(self.data.len());
                let (link, bytes) = (self.data[at].link, self.data[at].bytes.clone());
                self.receive(link, &bytes, true);
            }
            6 | 7 if !self.data.is_empty() => {
                let at = script.below(self.data.len());
                let (link, mut bytes) = (self.data[at].link, self.data[at].bytes.clone());
                for _ in 0..=script.below(3) {
                    let at = script.below(bytes.len());
                    bytes[at] ^= script.byte().max(1);
                }
                if script.flag() {
                    bytes.truncate(script.below(bytes.len()));
                }
                let is_genuine = self.data[at].bytes == bytes;
                self.receive(link, &bytes, is_genuine);
            }
            8 => {
                let len = script.below(64);
                let link = script.byte() % LINKS;
                self.receive(link, script.bytes(len), false);
            }
            // Forged with the right key, so it passes authentication.
            9 | 10 => {
                self.is_tainted = true;
                let mut bytes = vec![1, script.pick(&[0, 0, 0x81, 0x82, 0x83, 0x84]), 0, 2, 0, 0];
                let len = script.below(64);
                bytes.extend_from_slice(script.bytes(len));
                if let Some(crypto) = &self.crypto {
                    crypto.seal([7; 16], &mut bytes);
                }
                self.receive(script.byte() % LINKS, &bytes, true);
            }
            // A replayed ping can look like a restart of its sender.
            11 if !self.control.is_empty() => {
                self.is_tainted = true;
                let at = script.below(self.control.len());
                let (link, bytes) = (self.control[at].link, self.control[at].bytes.clone());
                self.receive(link, &bytes, true);
            }
            12 => {
                let (link, mtu) = (script.byte() % LINKS, script.number() as usize);
                match script.below(4) {
                    0 => self.one.handle_refused(self.now, 2, link, Some(mtu)),
                    1 => self.one.handle_too_big(self.now, 2, link),
                    2 => self.one.set_manual_mtu(self.now, mtu as u32),
                    _ => {
                        self.is_tainted = true;
                        self.one.handle_unreachable(self.now, address(2, link));
                    }
                }
                self.exchange_control();
            }
            13 => self.send_frame(script),
            _ => self.pass(script.below(250) as u64),
        }
    }
}

fuzz_target!(|data: &[u8]| {
    let mut script = Script(data);
    let mut world = World::new(&mut script);
    for _ in 0..100 {
        if script.is_over() {
            break;
        }
        world.act(&mut script);
    }
    // After any input, the sender must be reachable again within 15 s.
    for _ in 0..30 {
        world.pass(500);
    }
    assert!(world.one.is_reachable(2), "cut off for good");
});

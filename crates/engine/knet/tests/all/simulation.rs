//! Several hosts on networks that drop, duplicate and reorder packets, or fail completely.

use crate::world::*;
use base::Time;
use knet::*;
use std::time::Duration;

#[test]
fn links_come_up_discover_the_mtu_and_deliver() {
    let mut world = World::new(3, 2, 1, |_| {});
    assert!(!world.send(1, To::All, b"no link is up"));
    world.run(ms(3000));
    assert!(world.all_reach_all());
    // 1500 bytes, less 28 for the IP and UDP headers and 26 for knet's.
    assert!(world.nodes.values().all(|knet| knet.data_mtu() == 1446), "{:?}", world.events);
    let large: Vec<u8> = (0..65_000u32).map(|n| n as u8).collect();
    assert!(world.send(1, To::All, &large));
    assert!(world.send(1, To::Host(3), b"for three"));
    world.run(ms(10));
    assert_eq!(world.take_received(2), [(1, large.clone())]);
    let mut third = world.take_received(3);
    third.sort_by_key(|(_, data)| data.len());
    assert_eq!(third, [(1, b"for three".to_vec()), (1, large)]);
    assert!(world.take_received(1).is_empty());
}

#[test]
fn every_message_arrives_at_most_once_and_whole() {
    for seed in 0..6 {
        let policy = [Policy::Passive, Policy::Active, Policy::RoundRobin][seed as usize % 3];
        let mut world = World::new(4, 3, seed, |config| {
            config.policy = policy;
            config.access_lists = seed % 2 == 0;
            if seed % 4 == 0 {
                let model = Model::Lz4;
                config.compression = Compression { model, ..Compression::default() };
            }
        });
        if seed % 2 == 1 {
            for host in 1..=4 {
                world.encrypt(host, Cipher::Aes256, Hash::Sha256, 1);
            }
        }
        world.network.loss = 0.02;
        world.network.doubled = 0.05;
        world.network.delay_max_us = 3000;
        world.run(ms(6000));
        assert!(world.all_reach_all(), "seed {seed}");
        for n in 0..300u32 {
            let from = 1 + (n % 4) as u16;
            let len = 4 + (n as usize * 7919) % 6000;
            let mut data = n.to_be_bytes().to_vec();
            data.resize(len, n as u8);
            assert!(world.send(from, To::All, &data));
            world.run(ms(1));
        }
        world.run(ms(50));
        let mut total = 0;
        for host in 1..=4 {
            let got = world.take_received(host);
            total += got.len();
            let mut numbers: Vec<Vec<u8>> = got.iter().map(|(_, d)| d[..4].to_vec()).collect();
            numbers.sort();
            numbers.dedup();
            assert_eq!(numbers.len(), got.len(), "seed {seed}: doubled");
            for (from, data) in got {
                let n = u32::from_be_bytes(data[..4].try_into().unwrap());
                assert_eq!(from, 1 + (n % 4) as u16);
                assert_eq!(data.len(), 4 + (n as usize * 7919) % 6000);
                assert!(data[4..].iter().all(|byte| *byte == n as u8));
            }
        }
        // With three active links hardly any message is lost. With one, a tenth of the larger ones
        // may be.
        let least = if policy == Policy::Active { 890 } else { 750 };
        assert!(total >= least, "seed {seed}: {total} of 900 arrived");
    }
}

#[test]
fn traffic_fails_over_and_back() {
    let mut world = World::new(3, 2, 3, |_| {});
    world.run(ms(12_000));
    world.cut = vec![0];
    world.run(ms(1500));
    assert!(world.all_reach_all(), "the other link carries on");
    assert!(world.send(2, To::All, b"round the hole"));
    world.run(ms(5));
    assert_eq!(world.take_received(1), [(2, b"round the hole".to_vec())]);
    assert_eq!(world.downs(), 6, "three hosts, two links each");
    world.cut.clear();
    world.run(ms(2000));
    assert!(world.nodes[&1].link(2, 0).unwrap().connected);
    assert_eq!(world.nodes[&1].link(2, 0).unwrap().stats.up_count, 2);
    world.silent = vec![3];
    world.run(ms(15_000));
    assert!(!world.nodes[&1].is_reachable(3) && world.nodes[&1].is_reachable(2));
}

#[test]
fn a_link_that_never_worked_does_not_hide_the_faults_of_the_other() {
    let mut world = World::new(2, 2, 3, |_| {});
    world.cut = vec![1];
    world.run(ms(12_000));
    world.network.loss = 0.3;
    world.run(ms(12_000));
    let evidence = world.nodes[&1].evidence(world.now, ms(700));
    assert_eq!(Vec::from_iter(evidence.map(|(_, link, it)| (link, it.is_poor()))), [(0, true)]);
}

#[test]
fn a_failed_link_is_distinguished_from_a_failed_peer() {
    for (cut, silent, expected) in [(vec![0], vec![], true), (vec![], vec![2], false)] {
        let mut world = World::new(2, 2, 3, |_| {});
        world.run(ms(12_000));
        (world.cut, world.silent) = (cut, silent);
        world.run(ms(3000));
        let first = world.nodes.get_mut(&1).unwrap();
        assert!(!first.link(2, 0).unwrap().connected);
        assert_eq!(first.take_link_failure(), expected);
        assert!(!first.take_link_failure());
    }
}

#[test]
fn icmp_unreachable_takes_the_link_down() {
    let mut world = World::new(2, 1, 4, |_| {});
    world.run(ms(3000));
    let now = world.now;
    world.nodes.get_mut(&1).unwrap().handle_unreachable(now, address(2, 0));
    assert!(!world.nodes[&1].is_reachable(2));
}

#[test]
fn messages_of_a_restarted_host_are_accepted() {
    // Without a wait, all pings of the first run have the number 0.
    for wait in [300, 0] {
        let mut world = World::new(2, 1, 5, |_| {});
        world.run(ms(3000));
        assert!((0..100u8).all(|n| world.send(1, To::All, &[n; 10])));
        world.run(ms(1));
        assert_eq!(world.take_received(2).len(), 100);
        world.run(ms(wait));
        world.start(config(1), 2, 1);
        world.run(ms(3000));
        assert!((0..10u8).all(|n| world.send(1, To::All, &[n; 10])));
        world.run(ms(1));
        assert_eq!(world.take_received(2).len(), 10, "after a wait of {wait} ms");
    }
}

#[test]
fn seq_wraps_while_one_peer_receives_nothing() {
    let mut world = World::new(3, 1, 6, |_| {});
    world.run(ms(3000));
    for n in 0..70_000u32 {
        assert!(world.send(1, To::Host(2), &n.to_be_bytes()));
        if n % 16 == 0 {
            world.run(Duration::from_micros(350));
        }
    }
    world.run(ms(5));
    assert_eq!(world.take_received(2).len(), 70_000);
    assert!(world.send(1, To::All, b"at last"));
    world.run(ms(5));
    assert_eq!(world.take_received(3).len(), 1);
}

#[test]
fn a_wrong_key_is_rejected_and_counted() {
    let mut world = World::new(3, 1, 7, |_| {});
    for (host, variant) in [(1, 1), (2, 1), (3, 2)] {
        world.encrypt(host, Cipher::Aes128, Hash::Sha1, variant);
    }
    world.run(ms(4000));
    assert!(world.nodes[&1].is_reachable(2) && !world.nodes[&1].is_reachable(3));
    assert!(world.nodes[&1].stats().rx_crypt_failures > 5);
    assert_eq!(world.nodes[&1].link(3, 0).unwrap().stats.rx.total().packets, 0);
    let logged = world.events.iter().filter(|(_, e)| matches!(e, Event::Undecryptable { .. }));
    let logged = logged.count();
    assert!(logged > 0 && logged <= 3 * 5, "{logged} log lines");
}

#[test]
fn the_key_is_changed_while_messages_flow() {
    let mut world = World::new(3, 2, 8, |_| {});
    for host in 1..=3 {
        world.encrypt(host, Cipher::Aes256, Hash::Sha256, 1);
    }
    world.run(ms(12_000));
    let mut sent = 0;
    let mut flow = |world: &mut World| {
        for _ in 0..20 {
            assert!(world.send(1, To::All, &[sent as u8; 3000]));
            sent += 1;
            world.run(ms(2));
        }
    };
    // One node at a time: all load the new key, then all use it, then all drop the old one.
    for phase in 0..3 {
        for host in 1..=3 {
            let now = world.now;
            let knet = world.nodes.get_mut(&host).unwrap();
            match phase {
                0 => {
                    let new = Crypto::new(Cipher::Aes128, Hash::Sha512, &key(9)).unwrap();
                    knet.set_crypto(now, Slot::Two, new);
                }
                1 => knet.use_crypto(now, Some(Slot::Two)),
                _ => knet.set_crypto(now, Slot::One, None),
            }
            world.drain(host);
            flow(&mut world);
        }
    }
    assert_eq!(world.take_received(2).len(), sent);
    assert_eq!(world.take_received(3).len(), sent);
    assert_eq!(world.downs(), 0);
    assert!(world.nodes.values().all(|knet| knet.stats().rx_crypt_failures == 0));
    world.run(ms(2000));
    assert_eq!(world.nodes[&1].data_mtu(), knet_mtu(true, 64));
}

/// The data MTU on a 1500-byte path, with or without a cipher, and with a hash of `hash` bytes.
fn knet_mtu(cipher: bool, hash: usize) -> usize {
    mtu::Envelope { cipher, hash }.max_data(1472)
}

#[test]
fn a_smaller_path_mtu_is_detected() {
    let mut world = World::new(2, 1, 9, |config| config.pmtud_interval = Duration::from_secs(5));
    world.network.interface = 9000;
    world.network.path = 9000;
    world.run(ms(3000));
    assert_eq!(world.nodes[&1].data_mtu(), 8946);
    world.network.path = 1500;
    world.run(ms(20_000));
    assert_eq!(world.nodes[&1].data_mtu(), 1446);
    let warned = |e: &Event| matches!(e, Event::MtuMisconfigured { mtu: 9000, .. });
    assert!(world.events.iter().any(|(_, event)| warned(event)));
    world.network.path = 400;
    world.run(ms(30_000));
    assert!(!world.nodes[&1].is_reachable(2), "pings get through, but no data");
    world.network.path = 1500;
    world.run(ms(10_000));
    assert!(world.nodes[&1].is_reachable(2));
}

#[test]
fn a_manual_mtu_is_used() {
    let mut world = World::new(2, 1, 10, |config| config.manual_mtu = 1000);
    world.run(ms(3000));
    assert_eq!(world.nodes[&1].data_mtu(), 1000 - 28 - 26);
    let probes: u64 = world.nodes[&1].links().map(|(_, _, l)| l.stats.tx.pmtu.packets).sum();
    assert_eq!(probes, 0);
}

#[test]
fn links_are_added_and_removed_while_running() {
    let mut world = World::new(2, 1, 11, |_| {});
    world.run(ms(3000));
    for (me, other) in [(1, 2), (2, 1)] {
        let now = world.now;
        let link = LinkConfig {
            remote: address(other, 1),
            carrier: Carrier::Udp,
            priority: 5,
            heartbeat: heartbeat(),
        };
        world.nodes.get_mut(&me).unwrap().add_link(now, other, 1, &link);
        world.drain(me);
    }
    world.run(ms(3000));
    let best = |e: &Event| matches!(e, Event::BestLink { host: 2, link: 1, priority: 5 });
    assert!(world.events.iter().any(|(host, event)| *host == 1 && best(event)));
    let now = world.now;
    world.nodes.get_mut(&1).unwrap().remove_link(now, 2, 0);
    world.drain(1);
    assert!(world.send(1, To::All, b"over the new one"));
    world.run(ms(5));
    assert_eq!(world.take_received(2).len(), 1);
    world.nodes.get_mut(&1).unwrap().remove_link(now, 2, 1);
    assert!(!world.nodes[&1].is_reachable(2));
    assert_eq!(world.nodes[&1].links().count(), 1, "the loopback link");
}

#[test]
fn round_robin_alternates() {
    let mut world = World::new(2, 2, 12, |config| config.policy = Policy::RoundRobin);
    world.run(ms(3000));
    for _ in 0..10 {
        assert!(world.send(1, To::All, b"turn"));
    }
    for link in 0..2 {
        assert_eq!(world.nodes[&1].link(2, link).unwrap().stats.tx.data.packets, 5);
    }
}

#[test]
fn own_messages_loop_back_if_enabled() {
    let mut world = World::new(1, 1, 13, |config| config.deliver_own = true);
    world.run(ms(10));
    assert!(!world.send(1, To::All, b"hello me"));
    assert!(world.send(1, To::Host(1), b"hello"));
    assert_eq!(world.take_received(1).len(), 2);
}

#[test]
fn the_same_seed_is_the_same_run() {
    let run = || {
        let mut world = World::new(3, 2, 99, |_| {});
        world.network.loss = 0.1;
        world.run(ms(20_000));
        (world.events, world.now)
    };
    let (first, second): ((Vec<_>, Time), (Vec<_>, Time)) = (run(), run());
    assert_eq!(first, second);
}

#[test]
fn another_key_or_none_is_a_sign_until_it_is_fixed() {
    let mut world = World::new(3, 1, 1, |_| {});
    let signs = |world: &World, host| Vec::from_iter(world.nodes[&host].signs(world.now));
    let of = |hosts: [u16; 2], sign: fn(_) -> Sign| hosts.map(|it| (it, sign(address(it, 0).ip())));
    (1..=2).for_each(|host| world.encrypt(host, Cipher::Aes256, Hash::Sha256, host as u8));
    world.run(ms(6000));
    assert_eq!(signs(&world, 1), of([2, 3], Sign::Undecryptable));
    assert_eq!(signs(&world, 3), of([1, 2], Sign::Unreadable));
    for host in 2..=3 {
        world.start(config(host), 3, 1);
        world.encrypt(host, Cipher::Aes256, Hash::Sha256, 1);
    }
    world.run(ms(3000));
    assert_eq!(signs(&world, 1), []);
}

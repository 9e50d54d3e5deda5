//! Fuzzes `corosync.conf`: parsing, the derived ring, link and log settings, and loading the
//! services.
#![no_main]

use std::net::IpAddr;

use base::{NodeId, Time};
use corosync::cmap::Map;
use corosync::config::host::{Host, LocalAddress};
use corosync::config::parse::{Accounts, Parsed, parse, parse_uidgid_file};
use corosync::config::{logging, nozzle, totem};
use corosync::engine::{Engine, Input};
use libfuzzer_sys::fuzz_target;

struct Machine;

impl Accounts for Machine {
    fn uid(&self, name: &str) -> Option<u32> {
        (name == "root").then_some(0)
    }
    fn gid(&self, name: &str) -> Option<u32> {
        (name == "root").then_some(0)
    }
}

impl Host for Machine {
    fn nodename(&self) -> String {
        "one".into()
    }
    fn addresses(&self) -> Vec<LocalAddress> {
        let local = |ip: [u8; 4], index| {
            let netmask = IpAddr::from([255, 255, 255, 0]);
            let ip = IpAddr::from(ip);
            LocalAddress { interface: "eth".into(), index, ip, netmask, is_up: true }
        };
        vec![local([10, 0, 0, 1], 1), local([10, 1, 0, 1], 2)]
    }
    fn resolve(&self, name: &str) -> Vec<IpAddr> {
        match name {
            "one" => vec![IpAddr::from([10, 0, 0, 1])],
            "two" => vec![IpAddr::from([10, 0, 0, 2])],
            _ => name.parse().into_iter().collect(),
        }
    }
    fn read_file(&self, _: &std::path::Path, most: usize) -> std::io::Result<Vec<u8>> {
        Ok(vec![7; most.min(256)])
    }
    fn reverse(&self, _: IpAddr) -> Option<String> {
        None
    }
    fn has_sctp(&self) -> bool {
        true
    }
}

/// A valid prefix, which the fuzzed text may override.
const GOOD: &[u8] = b"totem {\n version: 2\n cluster_name: c\n transport: knet\n}\nnodelist {\n node {\n \
nodeid: 1\n name: one\n ring0_addr: 10.0.0.1\n ring1_addr: 10.1.0.1\n }\n node {\n nodeid: 2\n name: two\n \
ring0_addr: 10.0.0.2\n ring1_addr: 10.1.0.2\n }\n}\nquorum {\n provider: corosync_votequorum\n}\n";

fn read(map: &mut Map) -> Result<NodeId, String> {
    let config = totem::read(map, &Machine, &mut Vec::new())?;
    logging::read(map)?;
    nozzle::read(map, config.node_id)?;
    // The smallest MTU is 576, and 90 bytes of it are reserved for headers.
    assert!((576 - 90..=65_536).contains(&config.net_mtu));
    Ok(config.node_id)
}

fuzz_target!(|data: &[u8]| {
    let Some((first, text)) = data.split_first() else { return };
    let text = if first & 1 == 0 { text.to_vec() } else { [GOOD, text].concat() };
    let _ = parse_uidgid_file("uidgid.d/x", &text, &Machine, &mut Parsed::default());
    let mut parsed = Parsed::default();
    if parse("corosync.conf", &text, &Machine, &mut parsed).is_err() {
        return;
    }
    let mut map = Map::new();
    for (key, value) in &parsed.keys {
        map.put(key, value.clone());
    }
    let Ok(me) = read(&mut map) else { return };
    let mut engine = Engine::new(me, map);
    if engine.load(Time::ZERO, 0).is_ok() {
        engine.handle_input(
            Time::ZERO,
            Input::Reload { read: Ok(parsed), check: &|map| read(map).map(|_| ()) },
        );
    }
});

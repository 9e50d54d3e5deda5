//! The files of a simulated engine, and how it puts them to use. It mirrors `reload` and
//! `change_links` of `corosync::daemon`.

use std::net::SocketAddr;

use base::Time;
use corosync::engine::{CryptoPhase, Input, Output};
use corosync_conf::accepted::{self, Accepted};
use corosync_conf::cmap::{Map, Value};
use corosync_conf::text::Conf;
use corosync_conf::timing::Timing;
use knet::{Carrier, Crypto, Knet, LinkConfig, Slot};
use totem::{Config, Srp};

use crate::engine::{Services, map_of, parsed};
use crate::transport::heartbeat;

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Files {
    pub conf: Vec<u8>,
    pub key: Vec<u8>,
    pub accepted: Vec<Accepted>,
}

impl std::fmt::Debug for Files {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Files").finish_non_exhaustive()
    }
}

pub(crate) fn conf_of(text: &[u8]) -> Conf {
    Conf::parse(text).expect("the generated file is valid")
}

impl Files {
    pub fn ring_config(&self) -> Config {
        Timing::read(&map_of(&self.conf), conf_of(&self.conf).nodes().len()).ring_config(60_000)
    }

    fn own_key(&self) -> Accepted {
        Accepted::new(&self.conf, &self.key).expect("the generated cipher is valid")
    }

    fn crypto(&self) -> Option<Crypto> {
        accepted::prepare(&[self.own_key()]).pop().expect("the generated key is valid")
    }

    fn set_links(&self, now: Time, knet: &mut Knet) {
        knet.also_accept(accepted::prepare(&self.accepted));
        let (heartbeat, me) = (heartbeat(self.ring_config().token), knet.me());
        let mut unwanted = Vec::from_iter(knet.links().map(|(host, link, _)| (host, link)));
        for (host, node) in (1..).zip(conf_of(&self.conf).nodes()).filter(|it| it.0 != me) {
            for (link, address) in node.addresses {
                unwanted.retain(|it| *it != (host, link));
                let remote = SocketAddr::new(address.parse().expect("an IP address"), 5405);
                let new = LinkConfig { remote, carrier: Carrier::Udp, priority: link, heartbeat };
                match knet.link(host, link) {
                    Some(_) => knet.set_heartbeat(now, host, link, heartbeat),
                    None => knet.add_link(now, host, link, &new),
                }
            }
        }
        unwanted.into_iter().for_each(|(host, link)| knet.remove_link(now, host, link));
    }
}

/// The files that a running engine uses.
#[derive(Debug)]
pub(crate) struct Loaded {
    pub files: Files,
    slot: Slot,
}

impl Loaded {
    pub fn new(now: Time, files: &Files, knet: &mut Knet) -> Loaded {
        knet.set_crypto(now, Slot::One, files.crypto());
        knet.use_crypto(now, Some(Slot::One));
        knet.allow_clear(files.crypto().is_none());
        files.set_links(now, knet);
        Loaded { files: files.clone(), slot: Slot::One }
    }

    /// Performs one of [`Services::reloads`].
    pub fn perform(
        &mut self,
        now: Time,
        output: &Output,
        disk: &Files,
        (engine, ring, knet): (&mut Services, &mut Srp, &mut Knet),
    ) {
        match output {
            Output::Crypto(CryptoPhase::Activate) => knet.use_crypto(now, Some(self.slot)),
            Output::Crypto(CryptoPhase::CleanUp) => {
                knet.set_crypto(now, self.slot.other(), None);
                knet.allow_clear(self.files.crypto().is_none());
            }
            _ => {
                let position = ring.me().0 - 1;
                let check = &|map: &mut Map| {
                    map.put("nodelist.local_node_pos", Value::U32(position));
                    Ok(())
                };
                let read = Ok(parsed(&disk.conf));
                engine.core.handle_input(now, Input::Reload { read, check });
                ring.set_config(now, disk.ring_config());
                disk.set_links(now, knet);
                if std::mem::replace(&mut self.files, disk.clone()).own_key() != disk.own_key() {
                    self.slot = self.slot.other();
                    if disk.crypto().is_none() {
                        knet.allow_clear(true);
                    }
                    knet.set_crypto(now, self.slot, disk.crypto());
                    engine.core.handle_input(now, Input::CryptoLoaded);
                }
            }
        }
    }
}

//! What a floating address would meet on this node. It changes nothing.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use super::address::Settings;
use super::ipaddr::{choose_interface, is_simulated};
use super::own_address::configured;
use super::rtnetlink::{Address, Interface, Rtnetlink};
use super::{Params, arp, neighbours};

/// The interfaces and addresses at one instant.
pub struct Network {
    interfaces: Vec<Interface>,
    addresses: Vec<Address>,
    configured: BTreeMap<IpAddr, PathBuf>,
}

/// Where a start would put an address.
#[derive(Debug, PartialEq, Eq)]
pub enum Place {
    /// No interface is in its network, or has the configured name.
    Nowhere(IpAddr),
    On {
        address: IpAddr,
        interface: String,
        /// The configured prefix and that of the interface's network, if the former is shorter.
        wider: Option<(u8, u8)>,
    },
}

impl Network {
    pub fn read() -> io::Result<Network> {
        let mut socket = Rtnetlink::open()?;
        Ok(Network {
            interfaces: socket.interfaces()?,
            addresses: socket.addresses()?,
            configured: configured::addresses(),
        })
    }

    fn interface(&self, name: &str) -> Option<&Interface> {
        self.interfaces.iter().find(|it| it.name == name)
    }

    pub fn has(&self, address: IpAddr) -> bool {
        self.addresses.iter().any(|it| it.address == address)
    }

    /// The file of the host's network configuration that has this address.
    pub fn configured_in(&self, address: IpAddr) -> Option<&Path> {
        self.configured.get(&address).map(PathBuf::as_path)
    }

    /// Whether the interface is up and has a link. `None` if it does not exist.
    pub fn is_up(&self, name: &str) -> Option<bool> {
        self.interface(name).map(|it| it.is_up)
    }

    /// `None` if the parameters are invalid, or the address needs no interface.
    pub fn place(&self, params: &Params) -> Option<Place> {
        let settings = Settings::parse(params).ok().filter(|it| !is_simulated(it.address))?;
        let address = settings.address;
        let Some((on, prefix)) = choose_interface(&settings, &self.interfaces, &self.addresses)
        else {
            return Some(Place::Nowhere(address));
        };
        let others = self.addresses.iter().filter(|it| it.address != address);
        let around = others.filter(|it| it.interface == on.index && it.network_has(address));
        let wider = around.map(|it| (prefix, it.prefix)).min().filter(|(own, net)| own < net);
        Some(Place::On { address, interface: on.name, wider })
    }

    /// The other hosts that answer for these addresses, with their Ethernet addresses.
    pub fn holders(&self, name: &str, wanted: &[IpAddr]) -> io::Result<Vec<(IpAddr, [u8; 6])>> {
        let ethernet = self.interface(name).and_then(|it| Some((it.index, it.mac?)));
        let Some((index, mac)) = ethernet.filter(|it| it.1 != [0; 6]) else {
            return Ok(Vec::new());
        };
        // A host that also answers for this node's own address is a proxy, as in clouds.
        let own = [true, false].map(|is_v4| {
            let mut all =
                self.addresses.iter().filter(|it| it.interface == index).map(|it| it.address);
            let is_asked = wanted.iter().any(|it| it.is_ipv4() == is_v4);
            all.find(|it| is_asked && it.is_ipv4() == is_v4 && !wanted.contains(it))
        });
        let (mut v4, mut v6, mut found) = (Vec::new(), Vec::new(), Vec::<(IpAddr, _)>::new());
        for address in wanted.iter().chain(own.iter().flatten()) {
            match address {
                IpAddr::V4(it) => v4.push(*it),
                IpAddr::V6(it) => v6.push(*it),
            }
        }
        if !v4.is_empty() {
            found.extend(arp::probe(index, mac, &v4)?.into_iter().map(|it| (it.0.into(), it.1)));
        }
        if !v6.is_empty() {
            found.extend(
                neighbours::probe(index, mac, &v6)?.into_iter().map(|it| (it.0.into(), it.1)),
            );
        }
        let proxies = found.iter().filter(|it| own.contains(&Some(it.0))).map(|it| it.1);
        let ignored: Vec<_> =
            proxies.chain(self.interfaces.iter().filter_map(|it| it.mac)).collect();
        found.retain(|(_, mac)| !ignored.contains(mac));
        Ok(found)
    }
}

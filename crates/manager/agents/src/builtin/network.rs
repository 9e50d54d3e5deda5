//! What a floating address would meet on this node. It changes nothing.

use std::io;
use std::net::{IpAddr, Ipv4Addr};

use super::address::Settings;
use super::ipaddr::{choose_interface, is_simulated};
use super::rtnetlink::{Address, Interface, Rtnetlink};
use super::{Params, arp};

/// The interfaces and addresses at one instant.
pub struct Network {
    interfaces: Vec<Interface>,
    addresses: Vec<Address>,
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
        Ok(Network { interfaces: socket.interfaces()?, addresses: socket.addresses()? })
    }

    fn interface(&self, name: &str) -> Option<&Interface> {
        self.interfaces.iter().find(|it| it.name == name)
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
    pub fn holders(&self, name: &str, wanted: &[Ipv4Addr]) -> io::Result<Vec<(Ipv4Addr, [u8; 6])>> {
        let ethernet = self.interface(name).and_then(|it| Some((it.index, it.mac?)));
        let Some((index, mac)) = ethernet.filter(|it| it.1 != [0; 6]) else {
            return Ok(Vec::new());
        };
        // A host that also answers for this node's own address is a proxy, as in clouds.
        let own = self.addresses.iter().find_map(|it| match it.address {
            IpAddr::V4(v4) if it.interface == index && !wanted.contains(&v4) => Some(v4),
            _ => None,
        });
        let mut found = arp::probe(index, mac, &[wanted, own.as_slice()].concat())?;
        let proxies = found.iter().filter(|it| Some(it.0) == own).map(|it| it.1);
        let ignored: Vec<_> =
            proxies.chain(self.interfaces.iter().filter_map(|it| it.mac)).collect();
        found.retain(|(_, mac)| !ignored.contains(mac));
        Ok(found.into_iter().collect())
    }
}

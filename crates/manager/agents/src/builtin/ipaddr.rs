//! `ocf:quorate:IPaddr`: a floating address.

use std::fs;
use std::io;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use base::paths;

use super::rtnetlink::{Address, Interface, Rtnetlink};
use super::{arp, failed, param, usage};
use crate::exit_status::ocf;

/// The number of ARP announcements after a start.
const ANNOUNCEMENTS: u32 = 3;

pub(super) const METADATA: &str = r#"<?xml version="1.0"?>
<resource-agent name="IPaddr" version="1.0">
<version>1.1</version>
<longdesc lang="en">
Adds an IPv4 or IPv6 address to an interface of the node it runs on, and announces an IPv4 address with gratuitous ARP. Uses netlink and needs no other program.

If several nodes share one host (QUORATE_ROOT), ip may be a loopback address, such as 127.0.0.100. Every process can already use such an address, so the agent does not add it and only records on which node it is active.
</longdesc>
<shortdesc lang="en">Floating IP address, built in</shortdesc>
<parameters>
<parameter name="ip" required="1" unique-group="address">
<longdesc lang="en">The address, such as 192.168.1.70 or fd00::70.</longdesc>
<shortdesc lang="en">Address</shortdesc>
<content type="string"/>
</parameter>
<parameter name="nic">
<longdesc lang="en">The interface to add the address to. By default the one that has an address in the same network.</longdesc>
<shortdesc lang="en">Interface</shortdesc>
<content type="string"/>
</parameter>
<parameter name="cidr_netmask">
<longdesc lang="en">Length of the network prefix. By default that of the interface's address in the same network; without such an address, 32 for IPv4 and 128 for IPv6.</longdesc>
<shortdesc lang="en">Prefix length</shortdesc>
<content type="integer"/>
</parameter>
<parameter name="iflabel">
<longdesc lang="en">A label for the address; the command "ip address" shows it as INTERFACE:LABEL.</longdesc>
<shortdesc lang="en">Label</shortdesc>
<content type="string"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="20s"/>
<action name="stop" timeout="20s"/>
<action name="monitor" timeout="20s" interval="10s" depth="0"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
"#;

struct Settings {
    address: IpAddr,
    nic: Option<String>,
    prefix: Option<u8>,
    label: Option<String>,
}

pub(super) fn main(args: &[String]) -> i32 {
    let action = args.get(1).map(String::as_str);
    match action {
        Some("meta-data") => {
            print!("{METADATA}");
            return ocf::OK;
        }
        Some("start" | "stop" | "monitor" | "status" | "validate-all") => {}
        other => return usage("IPaddr", other),
    }
    let settings = match settings() {
        Ok(settings) => settings,
        Err(reason) => return failed(ocf::NOT_CONFIGURED, &reason),
    };
    let done = match (action, marker(settings.address)) {
        (Some("validate-all"), _) => Ok(ocf::OK),
        (Some("start"), Some(marker)) => fs::write(marker, "").map(|()| ocf::OK),
        (Some("start"), None) => start(&settings),
        (Some("stop"), Some(marker)) => remove_marker(&marker),
        (Some("stop"), None) => stop(&settings),
        (_, Some(marker)) => Ok(if marker.exists() { ocf::OK } else { ocf::NOT_RUNNING }),
        (_, None) => monitor(&settings),
    };
    done.unwrap_or_else(|error| {
        let code = match error.kind() {
            io::ErrorKind::PermissionDenied => ocf::INSUFFICIENT_PRIV,
            io::ErrorKind::NotFound => ocf::INVALID_PARAM,
            _ => ocf::UNKNOWN_ERROR,
        };
        failed(
            code,
            &format!("{} of {} failed: {error}", action.unwrap_or("action"), settings.address),
        )
    })
}

/// The file that marks a loopback address as active, for nodes that share one machine.
fn marker(address: IpAddr) -> Option<PathBuf> {
    let is_shared = paths::is_relocated() && address.is_loopback();
    is_shared.then(|| paths::RUN.path().join(format!("quorate-IPaddr-{address}")))
}

fn remove_marker(marker: &Path) -> io::Result<i32> {
    match fs::remove_file(marker) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(ocf::OK),
    }
}

fn settings() -> Result<Settings, String> {
    let ip = param("ip").ok_or("the parameter `ip` is missing")?;
    let address: IpAddr = ip.parse().map_err(|_| {
        format!("the parameter `ip` must be an IP address without a prefix length, not `{ip}`")
    })?;
    let longest = if address.is_ipv4() { 32 } else { 128 };
    let prefix = match param("cidr_netmask") {
        None => None,
        Some(text) => match text.parse() {
            Ok(prefix) if prefix <= longest => Some(prefix),
            _ => {
                return Err(format!(
                    "the parameter `cidr_netmask` must be 0 to {longest}, not `{text}`"
                ));
            }
        },
    };
    Ok(Settings { address, nic: param("nic"), prefix, label: param("iflabel") })
}

/// The entries for the configured address, one for each interface that has it.
fn present(socket: &mut Rtnetlink, settings: &Settings) -> io::Result<Vec<Address>> {
    let mut addresses = socket.addresses()?;
    addresses.retain(|address| address.address == settings.address);
    Ok(addresses)
}

fn monitor(settings: &Settings) -> io::Result<i32> {
    let mut socket = Rtnetlink::open()?;
    let exists = !present(&mut socket, settings)?.is_empty();
    Ok(if exists { ocf::OK } else { ocf::NOT_RUNNING })
}

/// Chooses the interface and prefix length for the address.
fn choose_interface(
    settings: &Settings,
    interfaces: &[Interface],
    addresses: &[Address],
) -> Option<(Interface, u8)> {
    let widest = if settings.address.is_ipv4() { 32 } else { 128 };
    let neighbour = addresses.iter().find(|address| {
        address.network_has(settings.address)
            && address.prefix < widest
            && interfaces.iter().any(|interface| {
                interface.index == address.interface
                    && settings.nic.as_ref().is_none_or(|nic| *nic == interface.name)
            })
    });
    let interface = interfaces.iter().find(|interface| match (&settings.nic, neighbour) {
        (Some(nic), _) => interface.name == *nic,
        (None, Some(neighbour)) => interface.index == neighbour.interface,
        (None, None) => false,
    })?;
    let prefix = settings.prefix.or(neighbour.map(|address| address.prefix)).unwrap_or(widest);
    Some((interface.clone(), prefix))
}

fn start(settings: &Settings) -> io::Result<i32> {
    let mut socket = Rtnetlink::open()?;
    let interfaces = socket.interfaces()?;
    let addresses = socket.addresses()?;
    if !addresses.iter().any(|address| address.address == settings.address) {
        let Some((interface, prefix)) = choose_interface(settings, &interfaces, &addresses) else {
            let text = match &settings.nic {
                Some(nic) => format!("this node has no interface {nic}; fix the parameter `nic`"),
                None => {
                    "no interface has an address in the same network; correct the parameter `ip`, \
                     or name the interface in the parameter `nic`"
                        .to_owned()
                }
            };
            return Err(io::Error::new(io::ErrorKind::NotFound, text));
        };
        let address = Address { interface: interface.index, address: settings.address, prefix };
        let label = settings.label.as_ref().map(|label| format!("{}:{label}", interface.name));
        match socket.add(&address, label.as_deref()) {
            // Another process added the address first, which is fine.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            other => other?,
        }
    }
    let added = present(&mut socket, settings)?;
    let Some(address) = added.first() else {
        return Err(io::Error::other(
            "the address was added, but disappeared at once; check whether a network manager \
             controls the interface",
        ));
    };
    let mac = interfaces
        .iter()
        .find(|interface| interface.index == address.interface)
        .and_then(|interface| interface.mac);
    if let (IpAddr::V4(v4), Some(mac)) = (settings.address, mac.filter(|mac| *mac != [0; 6])) {
        for _ in 0..ANNOUNCEMENTS {
            // Not fatal: neighbours just take longer to notice the move.
            if let Err(error) = arp::announce(address.interface, mac, v4) {
                eprintln!(
                    "cannot announce {v4} by ARP: {error}; the address is active, but other hosts \
                     may not reach it until their ARP entries expire"
                );
                break;
            }
        }
    }
    Ok(ocf::OK)
}

fn stop(settings: &Settings) -> io::Result<i32> {
    let mut socket = Rtnetlink::open()?;
    for address in present(&mut socket, settings)? {
        match socket.remove(&address) {
            Err(error) if error.kind() == io::ErrorKind::AddrNotAvailable => {}
            other => other?,
        }
    }
    Ok(ocf::OK)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_interface_is_chosen_by_network_or_name() {
        let interface = |index, name: &str| Interface { index, name: name.into(), mac: None };
        let interfaces = [interface(1, "lo"), interface(2, "eth0"), interface(3, "eth1")];
        let address = |interface, text: &str, prefix| Address {
            interface,
            address: text.parse().unwrap(),
            prefix,
        };
        let addresses =
            [address(1, "127.0.0.1", 8), address(2, "192.168.1.5", 24), address(3, "10.0.0.1", 16)];
        let find = |ip: &str, nic: Option<&str>, prefix| {
            let settings = Settings {
                address: ip.parse().unwrap(),
                nic: nic.map(str::to_owned),
                prefix,
                label: None,
            };
            choose_interface(&settings, &interfaces, &addresses)
                .map(|(found, prefix)| (found.index, prefix))
        };
        assert_eq!(find("192.168.1.70", None, None), Some((2, 24)));
        assert_eq!(find("10.0.7.7", None, Some(32)), Some((3, 32)));
        assert_eq!(find("10.0.7.7", Some("eth0"), None), Some((2, 32)));
        assert_eq!(find("172.16.0.1", None, None), None);
        assert_eq!(find("172.16.0.1", Some("eth9"), None), None);
    }
}

//! `ocf:quorate:IPaddr`: a floating address.

use std::fs;
use std::io;
use std::net::IpAddr;

use base::paths;

use super::address::{Settings, address_in, can_float, width};
use super::own_address::{MARKER_PREFIX, OwnAddresses, check_host, marker};
use super::rtnetlink::{Address, Flags, Interface, Rtnetlink};
use super::{Invalid, Params, announce, failed, instance, usage};
use crate::exit_status::ocf;

pub(super) const METADATA: &str = r#"<?xml version="1.0"?>
<resource-agent name="IPaddr" version="1.0">
<version>1.1</version>
<longdesc lang="en">
Adds an IPv4 or IPv6 address to an interface of the node it runs on, and announces it to the other hosts for 5 s. Uses netlink and needs no other program.

If several nodes share one host (QUORATE_ROOT), ip may be a loopback address, such as 127.0.0.100. Every process can already use such an address, so the agent does not add it and only records on which node it is active.
</longdesc>
<shortdesc lang="en">Floating IP address, built in</shortdesc>
<parameters>
<parameter name="ip" required="1" unique-group="address">
<longdesc lang="en">The address, such as 192.168.1.70, 192.168.1.70/24 or fd00::70. It must not be a node's own address.</longdesc>
<shortdesc lang="en">Address</shortdesc>
<content type="string"/>
</parameter>
<parameter name="nic">
<longdesc lang="en">The interface to add the address to. By default the one that has an address in the same network.</longdesc>
<shortdesc lang="en">Interface</shortdesc>
<content type="string"/>
</parameter>
<parameter name="cidr_netmask">
<longdesc lang="en">Length of the network prefix, such as 24, or a netmask, such as 255.255.255.0. By default that of the interface's address in the same network; without such an address, 32 for IPv4 and 128 for IPv6.</longdesc>
<shortdesc lang="en">Prefix length</shortdesc>
<content type="string"/>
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

pub(super) fn main(args: &[String]) -> i32 {
    let action = args.get(1).map(String::as_str);
    match action {
        Some("meta-data") => {
            print!("{METADATA}");
            return ocf::OK;
        }
        Some(announce::ACTION) => return announce::main(args.get(2)),
        Some("start" | "stop" | "monitor" | "status" | "validate-all") => {}
        other => return usage("IPaddr", other),
    }
    let params = Params::of_operation();
    let own = OwnAddresses::default();
    let done = match action {
        Some("stop") => stop(&params),
        Some("monitor" | "status") => monitor(&params),
        _ => match validate(&params, &own) {
            Err(invalid) => Ok(failed(ocf::NOT_CONFIGURED, &invalid.why)),
            Ok(settings) if action == Some("start") => start(&settings, &own),
            Ok(_) => Ok(ocf::OK),
        },
    };
    done.unwrap_or_else(|error| {
        let code = match error.kind() {
            io::ErrorKind::PermissionDenied => ocf::INSUFFICIENT_PRIV,
            io::ErrorKind::NotFound | io::ErrorKind::HostUnreachable => ocf::INVALID_PARAM,
            _ => ocf::UNKNOWN_ERROR,
        };
        failed(
            code,
            &format!(
                "{} of {} failed: {error}",
                action.unwrap_or("action"),
                params.word("ip").unwrap_or("the address")
            ),
        )
    })
}

/// Whether the address is only marked and never added, for nodes that share one machine.
pub(super) fn is_simulated(address: IpAddr) -> bool {
    paths::is_relocated() && address.is_loopback()
}

fn validate(params: &Params, own: &OwnAddresses) -> Result<Settings, Invalid> {
    let settings = Settings::parse(params)?;
    own.check_links(settings.address)?;
    // The web server validates in a sandbox. Without netlink, a start fails later.
    let present = Rtnetlink::open().and_then(|mut it| it.addresses()).unwrap_or_default();
    check_host(&settings, &present).map(|()| settings)
}

/// The entries for an address, one for each interface that has it.
fn present(socket: &mut Rtnetlink, wanted: IpAddr) -> io::Result<Vec<Address>> {
    let mut addresses = socket.addresses()?;
    addresses.retain(|address| address.address == wanted);
    Ok(addresses)
}

fn is_active(address: IpAddr) -> io::Result<bool> {
    if is_simulated(address) {
        return Ok(marker(address).exists());
    }
    Ok(!present(&mut Rtnetlink::open()?, address)?.is_empty())
}

/// What the parameter `ip` refers to on this node.
enum Found {
    Floating(IpAddr),
    /// An own address that is not that of a link, so that other nodes would add it.
    Unlisted(Invalid),
    Nothing,
}

fn find(params: &Params) -> io::Result<Found> {
    let address = params.word("ip").and_then(address_in).filter(|it| can_float(*it));
    let Some(address) = address else { return Ok(Found::Nothing) };
    if !is_active(address)? {
        return Ok(Found::Nothing);
    }
    if marker(address).exists() {
        return Ok(Found::Floating(address));
    }
    if OwnAddresses::default().check_links(address).is_err() {
        return Ok(Found::Nothing);
    }
    // The other parameters may have been valid at the start.
    let settings = Settings::parse(params).unwrap_or_else(|_| Settings {
        address,
        nic: params.get("nic"),
        prefix: Some(width(address)),
        label: None,
    });
    let checked = check_host(&settings, &Rtnetlink::open()?.addresses()?);
    Ok(checked.map_or_else(Found::Unlisted, |()| Found::Floating(address)))
}

/// The addresses that are marked as this resource's, whatever its parameters are now.
fn marked() -> Vec<IpAddr> {
    // Calls by hand have no id, and are unrelated to each other.
    if std::env::var_os("OCF_RESOURCE_INSTANCE").is_none() {
        return Vec::new();
    }
    let files = fs::read_dir(paths::RUN.path()).into_iter().flatten().flatten();
    let all =
        files.filter_map(|it| it.file_name().to_str()?.strip_prefix(MARKER_PREFIX)?.parse().ok());
    all.filter(|address| is_marked(*address)).collect()
}

fn is_marked(address: IpAddr) -> bool {
    fs::read_to_string(marker(address)).is_ok_and(|id| id == instance())
}

fn mark(address: IpAddr) -> io::Result<()> {
    if is_marked(address) { Ok(()) } else { fs::write(marker(address), instance()) }
}

fn monitor(params: &Params) -> io::Result<i32> {
    match find(params)? {
        Found::Floating(address) => {
            // Another agent or release may have added it.
            let _ = mark(address);
            return Ok(ocf::OK);
        }
        // Only this result keeps the other nodes from starting it. The stop that follows succeeds.
        Found::Unlisted(invalid) => return Ok(failed(ocf::NOT_CONFIGURED, &invalid.why)),
        Found::Nothing => {}
    }
    for address in marked() {
        if is_active(address)? {
            let why = format!("the former address {address} is still active; a stop removes it");
            return Ok(failed(ocf::UNKNOWN_ERROR, &why));
        }
    }
    Ok(ocf::NOT_RUNNING)
}

/// Chooses the interface and prefix length for the address.
pub(super) fn choose_interface(
    settings: &Settings,
    interfaces: &[Interface],
    addresses: &[Address],
) -> Option<(Interface, u8)> {
    let widest = width(settings.address);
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

/// Adds the address, unless the route to its network would replace that to a node. Metrics and
/// rules decide this too, so the function compares the kernel's answers before and after.
fn add(
    socket: &mut Rtnetlink,
    address: &Address,
    label: Option<&str>,
    own: &OwnAddresses,
) -> io::Result<()> {
    let covered = own.links().iter().filter(|(link, _)| address.network_has(*link));
    let before: Vec<_> = covered.filter_map(|it| Some((it, socket.route_to(it.0)?))).collect();
    match socket.add(address, label) {
        // Another process added the address first, which is fine.
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => return Ok(()),
        other => other?,
    }
    for ((link, node), route) in before {
        if socket.route_to(*link) != Some(route) {
            socket.remove(address)?;
            let text = format!(
                "its network (/{}) would replace the route to {node} ({link}); correct the netmask \
                 or the parameter `nic`",
                address.prefix
            );
            return Err(io::Error::new(io::ErrorKind::HostUnreachable, text));
        }
    }
    Ok(())
}

fn start(settings: &Settings, own: &OwnAddresses) -> io::Result<i32> {
    if is_simulated(settings.address) {
        return mark(settings.address).map(|()| ocf::OK);
    }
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
        let address = Address {
            interface: interface.index,
            address: settings.address,
            prefix,
            flags: Flags::default(),
        };
        let label = settings.label.as_ref().map(|label| format!("{}:{label}", interface.name));
        add(&mut socket, &address, label.as_deref(), own)?;
    }
    // A full /run must not prevent a failover. The parameters also identify the address.
    let _ = mark(settings.address);
    if present(&mut socket, settings.address)?.is_empty() {
        return Err(io::Error::other(
            "the address was added, but disappeared at once; check whether a network manager \
             controls the interface",
        ));
    }
    // Not fatal: neighbours just take longer to notice the move.
    if let Err(error) = announce::begin(settings.address) {
        eprintln!(
            "cannot announce {}: {error}; the address is active, but other hosts may not reach it \
             until their caches expire",
            settings.address
        );
    }
    Ok(ocf::OK)
}

fn stop(params: &Params) -> io::Result<i32> {
    if let Found::Floating(address) = find(params)? {
        remove(address)?;
    }
    marked().into_iter().try_for_each(remove).map(|()| ocf::OK)
}

fn remove(address: IpAddr) -> io::Result<()> {
    if is_simulated(address) {
        return fs::remove_file(marker(address));
    }
    let mut socket = Rtnetlink::open()?;
    for entry in present(&mut socket, address)? {
        match socket.remove(&entry) {
            Err(error) if error.kind() == io::ErrorKind::AddrNotAvailable => {}
            other => other?,
        }
    }
    announce::wait_for_last(address);
    let _ = fs::remove_file(marker(address));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_interface_is_chosen_by_network_or_name() {
        let interface =
            |index, name: &str| Interface { index, name: name.into(), mac: None, is_up: true };
        let interfaces = [interface(1, "lo"), interface(2, "eth0"), interface(3, "eth1")];
        let address = |interface, text: &str, prefix| Address {
            interface,
            address: text.parse().unwrap(),
            flags: Flags::default(),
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

//! Finds out from `/proc` and `/sys` which network interfaces reach other hosts.

use std::fs;
use std::path::Path;

/// The interface of the default route; IPv4 is preferred. `root` is `/` except in tests.
pub fn of_default_route(root: &Path) -> Option<String> {
    let v4 = fs::read_to_string(root.join("proc/net/route")).unwrap_or_default();
    let v6 = fs::read_to_string(root.join("proc/net/ipv6_route")).unwrap_or_default();
    default_v4(&v4).or_else(|| default_v6(&v6)).map(str::to_owned)
}

/// Columns: `Iface Destination Gateway Flags RefCnt Use Metric Mask …`; addresses are in hex.
fn default_v4(table: &str) -> Option<&str> {
    let rows = table.lines().skip(1).map(|line| line.split_whitespace().collect::<Vec<_>>());
    let defaults = rows.filter(|row| row.get(1) == Some(&"00000000") && row.get(7) == row.get(1));
    let metric = |row: &Vec<&str>| row.get(6).and_then(|text| text.parse::<u32>().ok());
    defaults.min_by_key(metric).and_then(|row| row.first().copied())
}

/// Columns: destination, prefix length, source, prefix length, next hop, metric, …, interface.
fn default_v6(table: &str) -> Option<&str> {
    let rows = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    let mut defaults = rows.filter(|row| {
        let is_all = row.first().is_some_and(|word| word.bytes().all(|c| c == b'0'));
        is_all && row.get(1) == Some(&"00") && row.last() != Some(&"lo")
    });
    defaults.next()?.last().copied()
}

/// Whether an interface is a tunnel, or serves only local virtual machines or containers.
pub fn is_host_only(root: &Path, name: &str) -> bool {
    let dir = root.join("sys/class/net").join(name);
    let kind = fs::read_to_string(dir.join("uevent")).unwrap_or_default();
    let is_tunnel = kind.lines().any(|line| matches!(line, "DEVTYPE=wireguard" | "DEVTYPE=vxlan"));
    is_tunnel || dir.join("tun_flags").exists() || is_host_only_bridge(root, &dir)
}

/// A bridge reaches other hosts only if one of its ports is a network card, a bond or a VLAN.
fn is_host_only_bridge(root: &Path, dir: &Path) -> bool {
    if !dir.join("bridge").exists() {
        return false;
    }
    let ports = fs::read_dir(dir.join("brif")).into_iter().flatten().flatten();
    let is_external = |port: fs::DirEntry| {
        let port = root.join("sys/class/net").join(port.file_name());
        // A VLAN has a link `lower_NAME` to the interface below it.
        let has_lower = fs::read_dir(&port)
            .into_iter()
            .flatten()
            .flatten()
            .any(|entry| entry.file_name().to_string_lossy().starts_with("lower_"));
        port.join("device").exists() || port.join("bonding").exists() || has_lower
    };
    !ports.into_iter().any(is_external)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_route_has_an_interface() {
        let v4 = "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\tMTU\tWindow\tIRTT\n\
                  eth1\t00000000\t0100000A\t0003\t0\t0\t200\t00000000\t0\t0\t0\n\
                  eth0\t00000000\t0100000A\t0003\t0\t0\t100\t00000000\t0\t0\t0\n\
                  eth2\t0000000A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0\n";
        assert_eq!(default_v4(v4), Some("eth0"));
        assert_eq!(default_v4(""), None);
        let zero = "0".repeat(32);
        let v6 = format!(
            "{zero} 00 {zero} 00 {zero} ffffffff 1 0 200200 lo\n\
             {zero} 00 {zero} 00 fe800000000000000000000000000001 400 1 0 3 eth3\n"
        );
        assert_eq!(default_v6(&v6), Some("eth3"));
    }

    #[test]
    fn guest_bridges_and_tunnels_are_host_only() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().join("root");
        let net = root.join("sys/class/net");
        for dir in [
            "eth0/device",
            "br0/bridge",
            "br0/brif/eth0",
            "docker0/bridge",
            "docker0/brif/veth1",
            "veth1",
            "virbr0/bridge",
            "wg0",
            "bond0.5/lower_bond0",
            "br1/bridge",
            "br1/brif/bond0.5",
        ] {
            fs::create_dir_all(net.join(dir)).unwrap();
        }
        fs::write(net.join("wg0/uevent"), "DEVTYPE=wireguard\nINTERFACE=wg0\n").unwrap();
        let inner = ["docker0", "virbr0", "wg0"];
        for name in ["eth0", "br0", "br1", "bond0.5", "docker0", "virbr0", "wg0", "nosuch"] {
            assert_eq!(is_host_only(&root, name), inner.contains(&name), "{name}");
        }
    }
}

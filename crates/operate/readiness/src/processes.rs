//! Reads this node's processes and listening sockets.
//!
//! Source: proc(5).

use std::io::BufRead as _;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use status::readiness::Port;

/// Sockets and logs are usually among the first files that a process opens.
const FILES_MAX: usize = 1024;
const TCP_LISTENS: &str = "0A";
const UDP_HAS_NO_PEER: &str = "07";

pub(crate) struct Process {
    pub pid: u32,
    cgroups: String,
}

pub(crate) fn all() -> Vec<Process> {
    let read = |entry: std::fs::DirEntry| {
        let pid = entry.file_name().to_str()?.parse().ok()?;
        Some(Process { pid, cgroups: std::fs::read_to_string(entry.path().join("cgroup")).ok()? })
    };
    std::fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(read).collect()
}

impl Process {
    pub fn path(&self, name: &str) -> PathBuf {
        format!("/proc/{}/{name}", self.pid).into()
    }

    fn text(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    pub fn is_in(&self, unit: &str) -> bool {
        self.cgroups.split(['/', '\n']).any(|it| it == unit)
    }

    pub fn name(&self) -> String {
        self.text("comm").trim().into()
    }

    /// In seconds since the boot.
    pub fn began_s(&self) -> Option<u64> {
        let ticks: u64 = self.text("stat").rsplit(") ").next()?.split(' ').nth(19)?.parse().ok()?;
        Some(ticks / rustix::param::clock_ticks_per_second())
    }

    /// The effective user and group.
    pub fn ids(&self) -> Option<(u32, u32)> {
        let status = self.text("status");
        let id = |name| {
            let line = status.lines().find_map(|it| it.strip_prefix(name))?;
            line.split_whitespace().nth(1)?.parse().ok()
        };
        id("Uid:").zip(id("Gid:"))
    }

    /// Its accounts and paths are not those of this node.
    pub fn is_in_container(&self) -> bool {
        self.path("ns/pid").read_link().ok() != std::fs::read_link("/proc/self/ns/pid").ok()
    }

    /// The paths of its open files, and `socket:[INODE]` for each socket.
    pub fn open_files(&self) -> impl Iterator<Item = PathBuf> + use<> {
        let all = self.path("fd").read_dir().into_iter().flatten().flatten();
        all.take(FILES_MAX).filter_map(|it| it.path().read_link().ok())
    }
}

pub(crate) struct Listener {
    pub port: Port,
    /// As in [`Process::open_files`].
    pub file: PathBuf,
}

pub(crate) fn listeners() -> Vec<Listener> {
    let table = |name: &str| {
        let file = std::fs::File::open(format!("/proc/net/{name}")).into_iter();
        file.flat_map(|it| std::io::BufReader::new(it).lines().map_while(Result::ok).skip(1))
    };
    // The kernel lists the listeners before the connections, of which there can be many.
    let tcp = |name| table(name).map_while(|it| listener(&it, TCP_LISTENS, Port::Tcp));
    let udp = |name| table(name).filter_map(|it| listener(&it, UDP_HAS_NO_PEER, Port::Udp));
    tcp("tcp").chain(tcp("tcp6")).chain(udp("udp")).chain(udp("udp6")).collect()
}

fn listener(line: &str, state: &str, protocol: fn(SocketAddr) -> Port) -> Option<Listener> {
    let fields = Vec::from_iter(line.split_whitespace());
    let (address, port) =
        fields.get(1).filter(|_| fields.get(3) == Some(&state))?.split_once(':')?;
    // Each 32 bits are printed as a number in the processor's byte order.
    let words = hex::decode(address).ok()?;
    let words = words.as_chunks().0.iter().flat_map(|it| u32::from_be_bytes(*it).to_ne_bytes());
    let bytes = Vec::from_iter(words);
    let address = match <[u8; 4]>::try_from(&*bytes) {
        Ok(four) => IpAddr::from(four),
        Err(_) => IpAddr::from(<[u8; 16]>::try_from(&*bytes).ok()?).to_canonical(),
    };
    Some(Listener {
        port: protocol((address, u16::from_str_radix(port, 16).ok()?).into()),
        file: format!("socket:[{}]", fields.get(9)?).into(),
    })
}

/// Whether a listener at one of them keeps another program from listening at the other.
pub(crate) fn overlap(a: Port, b: Port) -> bool {
    let ((Port::Tcp(a), Port::Tcp(b)) | (Port::Udp(a), Port::Udp(b))) = (a, b) else {
        return false;
    };
    // By default, `::` includes IPv4.
    let covers =
        |all: IpAddr, one: IpAddr| all.is_unspecified() && (all.is_ipv6() || one.is_ipv4());
    a.port() == b.port() && (a.ip() == b.ip() || covers(a.ip(), b.ip()) || covers(b.ip(), a.ip()))
}

/// The ports that the kernel hands out to a program that asks for any.
pub(crate) fn random_ports() -> std::ops::RangeInclusive<u16> {
    let text =
        std::fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap_or_default();
    let mut numbers = text.split_whitespace().filter_map(|it| it.parse().ok());
    numbers.next().unwrap_or(32768)..=numbers.next().unwrap_or(60999)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listener_is_found_with_its_process() {
        let tcp = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let udp = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
        let own = all().into_iter().find(|it| it.pid == std::process::id()).unwrap();
        for port in [Port::Tcp(tcp.local_addr().unwrap()), Port::Udp(udp.local_addr().unwrap())] {
            let found = listeners().into_iter().find(|it| it.port == port).unwrap();
            assert!(own.open_files().any(|it| it == found.file));
        }
    }

    #[test]
    fn ports_overlap_only_with_the_same_protocol_and_a_common_address() {
        let tcp = |text: &str| Port::Tcp(text.parse().unwrap());
        for (a, b, expected) in [
            ("0.0.0.0:80", "10.0.0.1:80", true),
            ("10.0.0.1:80", "[::]:80", true),
            ("0.0.0.0:80", "[::1]:80", false),
            ("127.0.0.53:53", "10.0.0.1:53", false),
            ("0.0.0.0:80", "0.0.0.0:81", false),
        ] {
            assert_eq!(overlap(tcp(a), tcp(b)), expected, "{a} {b}");
        }
        assert!(!overlap(tcp("0.0.0.0:53"), Port::Udp("0.0.0.0:53".parse().unwrap())));
    }
}

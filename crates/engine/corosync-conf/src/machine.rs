//! Provides the real host's names, addresses and accounts to the configuration reader.

use std::fs;
use std::io::Read;
use std::net::{IpAddr, ToSocketAddrs};
use std::path::Path;

use base::text::strerror;
use nix::unistd::{Group, User};
use socket2::{Domain, Protocol, Socket, Type};

use crate::host::{Host, LocalAddress};
use crate::interfaces::interfaces;
use crate::parse::{self, Accounts, Parsed};

/// The host that this process runs on.
#[derive(Clone, Copy, Debug)]
pub struct Machine;

impl Host for Machine {
    fn nodename(&self) -> String {
        base::paths::host_name()
    }

    fn addresses(&self) -> Vec<LocalAddress> {
        interfaces().unwrap_or_default()
    }

    fn resolve(&self, name: &str) -> Vec<IpAddr> {
        if let Ok(ip) = name.parse() {
            return vec![ip];
        }
        let listed = base::paths::addresses_of(name);
        if !listed.is_empty() {
            return listed;
        }
        match (name, 0).to_socket_addrs() {
            Ok(found) => {
                let mut ips: Vec<IpAddr> = found.map(|address| address.ip()).collect();
                ips.dedup();
                ips
            }
            Err(_) => Vec::new(),
        }
    }

    fn read_file(&self, path: &Path, most: usize) -> std::io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        fs::File::open(path)?.take(most as u64).read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    fn has_sctp(&self) -> bool {
        // This may load the kernel module.
        Socket::new(Domain::IPV4, Type::STREAM.cloexec(), Some(Protocol::SCTP)).is_ok()
    }

    fn reverse(&self, ip: IpAddr) -> Option<String> {
        qb::host::name_of(ip)
    }
}

impl Accounts for Machine {
    fn uid(&self, name: &str) -> Option<u32> {
        Some(User::from_name(name).ok()??.uid.as_raw())
    }

    fn gid(&self, name: &str) -> Option<u32> {
        Some(Group::from_name(name).ok()??.gid.as_raw())
    }
}

/// Reads the configuration file and the `uidgid.d` directory next to it.
pub fn read_config(path: &Path) -> Result<Parsed, String> {
    let shown = path.display().to_string();
    let content =
        fs::read(path).map_err(|error| format!("Can't read file {shown}: {}", strerror(&error)))?;
    let mut parsed = Parsed::default();
    parse::parse(&shown, &content, &Machine, &mut parsed).map_err(|error| error.to_string())?;
    let dir = path.parent().unwrap_or(Path::new(".")).join("uidgid.d");
    // Most machines have no such directory, or an empty one.
    for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
        let file = entry.path();
        if !file.is_file() {
            continue;
        }
        let shown = file.display().to_string();
        let content = fs::read(&file)
            .map_err(|error| format!("Can't read file {shown}: {}", strerror(&error)))?;
        parse::parse_uidgid_file(&shown, &content, &Machine, &mut parsed)
            .map_err(|error| error.to_string())?;
    }
    Ok(parsed)
}

//! Provides the real host's names, addresses and accounts to the configuration reader.
#![allow(unsafe_code)]

use std::ffi::CString;
use std::io::Read;
use std::net::{IpAddr, ToSocketAddrs};

use crate::config::host::{Host, LocalAddress};
use crate::config::parse::Accounts;
use crate::transport;

/// The host that this process runs on.
#[derive(Clone, Copy, Debug)]
pub struct Machine;

impl Host for Machine {
    fn nodename(&self) -> String {
        qb::log::host_name()
    }

    fn addresses(&self) -> Vec<LocalAddress> {
        let list = transport::interfaces().unwrap_or_default();
        list.into_iter()
            .map(|found| LocalAddress {
                interface: found.name,
                index: found.index,
                ip: found.addr,
                netmask: found.netmask,
                is_up: found.up,
            })
            .collect()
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

    fn read_file(&self, path: &std::path::Path, most: usize) -> std::io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        std::fs::File::open(path)?.take(most as u64).read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    fn has_sctp(&self) -> bool {
        transport::has_sctp()
    }

    fn reverse(&self, ip: IpAddr) -> Option<String> {
        qb::host::name_of(ip)
    }
}

impl Accounts for Machine {
    fn uid(&self, name: &str) -> Option<u32> {
        let name = CString::new(name).ok()?;
        // SAFETY: the argument is a C string; the result points to static storage that is read at
        // once, and this process has one thread.
        unsafe { libc::getpwnam(name.as_ptr()).as_ref().map(|entry| entry.pw_uid) }
    }

    fn gid(&self, name: &str) -> Option<u32> {
        let name = CString::new(name).ok()?;
        // SAFETY: as above.
        unsafe { libc::getgrnam(name.as_ptr()).as_ref().map(|entry| entry.gr_gid) }
    }
}

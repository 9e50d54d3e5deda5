//! The state of an import in progress: the new cluster, the ledger, and known host addresses.

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::input::{Input, Kind};
use crate::ledger::{Directive, Ledger};
use crate::model::Cluster;

#[derive(Default, Debug)]
pub struct Draft {
    pub cluster: Cluster,
    pub ledger: Ledger,
    pub hosts: Hosts,
}

/// Names and addresses of `hosts` files.
#[derive(Default, Debug)]
pub struct Hosts {
    /// Each line: its directive, the address, and the host names.
    lines: Vec<(Directive, String, Vec<String>)>,
    /// The lines that supplied an address: index into `lines`, and the name that was looked up.
    used: BTreeMap<usize, String>,
}

impl Hosts {
    pub fn read(inputs: &[(Kind, Input)], ledger: &mut Ledger) -> Hosts {
        let mut hosts = Hosts::default();
        for (_, input) in inputs.iter().filter(|(kind, _)| *kind == Kind::Hosts) {
            for (n, line) in input.text.lines().enumerate() {
                let text = line.split('#').next().unwrap_or("").trim();
                let mut words = text.split_whitespace().map(str::to_owned);
                // Many systems map their own name to 127.0.1.1, which other nodes cannot reach.
                let is_loopback = |address: &String| {
                    address.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
                };
                if let Some(address) = words.next() {
                    let directive = ledger.read(&input.file(), n + 1, "", text);
                    let names = if is_loopback(&address) { Vec::new() } else { words.collect() };
                    hosts.lines.push((directive, address, names));
                }
            }
        }
        hosts
    }

    /// Looks up an address by full or short host name.
    pub fn address(&mut self, name: &str) -> Option<String> {
        let short = |name: &str| name.split('.').next().unwrap_or(name).to_owned();
        let is_exact = |names: &[String]| names.iter().any(|known| known == name);
        let is_short = |names: &[String]| names.iter().any(|known| short(known) == short(name));
        let at = self
            .lines
            .iter()
            .position(|(_, _, names)| is_exact(names))
            .or_else(|| self.lines.iter().position(|(_, _, names)| is_short(names)))?;
        self.used.insert(at, name.to_owned());
        Some(self.lines[at].1.clone())
    }

    /// Looks up an address, falling back to the name.
    pub fn address_or_name(&mut self, name: &str) -> String {
        self.address(name).unwrap_or_else(|| name.to_owned())
    }

    pub fn record_outcome(&self, ledger: &mut Ledger) {
        for (at, (directive, address, _)) in self.lines.iter().enumerate() {
            match self.used.get(&at) {
                Some(name) => {
                    ledger.carried(*directive, format!("{address} is the address of {name}"))
                }
                None => ledger.not_needed(*directive, "no node's address was taken from this line"),
            }
        }
    }
}

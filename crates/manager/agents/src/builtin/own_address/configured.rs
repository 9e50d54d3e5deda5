//! Finds the static addresses in the host's network configuration. The kernel does not record which
//! program has added an address.
//!
//! It reads files, because a stop must not depend on a daemon's answer. Netplan and cloud-init
//! write their results into the same files.
//!
//! Source: systemd.network(5), nm-settings-keyfile(5), nm-settings-ifcfg-rh(5), interfaces(5).

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use base::paths;

use crate::builtin::address_in;

/// Editors and package managers leave such copies.
const BACKUPS: [&str; 9] =
    ["~", ".bak", ".old", ".orig", ".rpmnew", ".rpmorig", ".rpmsave", ".dpkg-dist", ".dpkg-old"];

/// The addresses that the host adds at boot, each with its file.
pub(in crate::builtin) fn addresses() -> BTreeMap<IpAddr, PathBuf> {
    let mut found = BTreeMap::new();
    let mut read = |files: Vec<PathBuf>, parse: &dyn Fn(&str) -> Vec<IpAddr>| {
        for file in files {
            found.extend(parse(&text_of(&file)).into_iter().map(|it| (it, file.clone())));
        }
    };
    for folder in [&paths::NETWORKD, &paths::NETWORKD_RUNTIME] {
        read(files(folder, |it| it.ends_with(".network")), &of_networkd);
        for drop_ins in files(folder, |it| it.ends_with(".network.d")) {
            read(files(drop_ins, |it| it.ends_with(".conf")), &of_networkd);
        }
    }
    for folder in [&paths::NETWORK_MANAGER, &paths::NETWORK_MANAGER_RUNTIME] {
        read(files(folder, |_| true), &of_network_manager);
    }
    for folder in [&paths::IFCFG_RED_HAT, &paths::IFCFG_SUSE] {
        read(files(folder, |it| it.starts_with("ifcfg-")), &of_ifcfg);
    }
    let mut interfaces = files(paths::INTERFACES.path().with_extension("d"), |_| true);
    interfaces.push(paths::INTERFACES.path().into());
    let all = Vec::from_iter(interfaces.iter().map(|it| text_of(it))).join("\n");
    read(interfaces, &|text| of_ifupdown(text, &all));
    found
}

fn files(folder: impl AsRef<Path>, is_wanted: fn(&str) -> bool) -> Vec<PathBuf> {
    let is_read = |name: &str| {
        is_wanted(name) && !name.starts_with('.') && !BACKUPS.iter().any(|it| name.ends_with(it))
    };
    let all = std::fs::read_dir(folder).into_iter().flatten().flatten();
    all.filter(|it| it.file_name().to_str().is_some_and(is_read)).map(|it| it.path()).collect()
}

fn text_of(file: &Path) -> String {
    String::from_utf8_lossy(&std::fs::read(file).unwrap_or_default()).into_owned()
}

/// The section, name and value of each assignment. In a comment, the name begins with its mark.
fn settings(text: &str) -> impl Iterator<Item = (&str, &str, &str)> {
    let mut section = "";
    text.lines().map(str::trim).filter_map(move |line| {
        if line.starts_with('[') {
            section = line;
        }
        let (name, value) = line.split_once('=')?;
        Some((section, name.trim(), value.split('#').next()?.trim().trim_matches(['"', '\''])))
    })
}

fn of_networkd(text: &str) -> Vec<IpAddr> {
    let all = settings(text).filter(|it| matches!(it, ("[Network]" | "[Address]", "Address", _)));
    all.filter_map(|it| address_in(it.2)).collect()
}

fn of_network_manager(text: &str) -> Vec<IpAddr> {
    // NetworkManager also writes such profiles for addresses that other programs have added.
    if settings(text).any(|it| it == ("[connection]", "autoconnect", "false")) {
        return Vec::new();
    }
    let all = settings(text)
        .filter(|it| matches!(it.0, "[ipv4]" | "[ipv6]") && it.1.starts_with("address"));
    // A gateway may follow the address.
    all.filter_map(|it| address_in(it.2.split([',', ';']).next()?)).collect()
}

fn of_ifcfg(text: &str) -> Vec<IpAddr> {
    let is_manual =
        |it| matches!(it, (_, "ONBOOT" | "ONPARENT", "no") | (_, "STARTMODE", "manual" | "off"));
    if settings(text).any(is_manual) {
        return Vec::new();
    }
    let all =
        settings(text).filter(|it| it.1.starts_with("IPADDR") || it.1.starts_with("IPV6ADDR"));
    all.flat_map(|it| it.2.split_whitespace()).filter_map(address_in).collect()
}

/// `all` is the text of all files, because any of them can mark an interface as automatic.
fn of_ifupdown(text: &str, all: &str) -> Vec<IpAddr> {
    let is_automatic = |name: &str| {
        all.lines().map(str::split_whitespace).any(|mut words| {
            matches!(words.next(), Some("auto" | "allow-auto" | "allow-hotplug"))
                && words.any(|it| it == name)
        })
    };
    let (mut found, mut is_used) = (Vec::new(), false);
    for line in text.lines() {
        match Vec::from_iter(line.split_whitespace())[..] {
            ["iface", name, ..] => is_used = is_automatic(name),
            ["address", address, ..] if is_used => found.extend(address_in(address)),
            ["up" | "post-up", ref command @ ..] if is_used => {
                let added = command.windows(3).filter(|it| "address".starts_with(it[0]));
                found.extend(added.filter(|it| it[1] == "add").filter_map(|it| address_in(it[2])));
            }
            _ => {}
        }
    }
    found
}

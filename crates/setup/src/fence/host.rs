//! What this machine's devices and firmware tables tell about ways to switch it off. Everything is
//! read from files below a root folder; nobody is asked over a network.

use std::fs;
use std::path::Path;

/// What kind of machine it is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// Nothing says that it is a guest.
    BareMetal,
    /// A guest of QEMU or KVM.
    Kvm,
    /// A guest of VMware.
    Vmware,
    /// A guest of Hyper-V.
    HyperV,
    /// An instance of Azure.
    Azure,
    /// An instance of EC2.
    Ec2,
    /// An instance of Google's Compute Engine.
    Google,
    /// An instance of OpenStack.
    OpenStack,
    /// A guest of VirtualBox.
    VirtualBox,
    /// A guest of Xen.
    Xen,
}

/// How the machine can be reached while its own system is down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bmc {
    /// A management controller that speaks IPMI.
    Ipmi,
    /// One that offers Redfish, too.
    Redfish,
}

/// A device that resets the machine when nobody feeds it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Watchdog {
    /// `/dev/…`
    pub device: String,
    /// What its driver says.
    pub identity: String,
    /// A timer of the kernel: of no use when that hangs.
    pub is_software: bool,
    /// Somebody feeds it already.
    pub is_in_use: bool,
}

/// A disk that other machines may see, too.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Disk {
    /// The name that stays, below `/dev/disk/by-id` if there is one.
    pub device: String,
    /// How it is connected.
    pub bus: &'static str,
    /// Its size in bytes.
    pub size: u64,
    /// It holds sbd's mailboxes.
    pub is_sbd: bool,
}

/// All of it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Host {
    /// What kind of machine.
    pub kind: Kind,
    /// What its cloud calls it, where the firmware knows.
    pub instance: Option<String>,
    /// Its management controller.
    pub bmc: Option<Bmc>,
    /// Its watchdogs.
    pub watchdogs: Vec<Watchdog>,
    /// Disks that nobody uses and others may see.
    pub disks: Vec<Disk>,
}

fn text(path: &Path) -> String {
    // Firmware is not bound to any encoding.
    fs::read(path).map(|b| String::from_utf8_lossy(&b).trim().to_owned()).unwrap_or_default()
}

/// The names in a folder, in order.
fn names(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let mut names: Vec<String> =
        entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.sort();
    names
}

impl Host {
    /// Looks.
    pub fn detect(root: &Path) -> Host {
        let dmi = |name: &str| text(&root.join("sys/class/dmi/id").join(name));
        let kind = kind(root, &dmi);
        let tag = dmi("board_asset_tag");
        Host {
            kind,
            instance: Some(tag).filter(|tag| kind == Kind::Ec2 && tag.starts_with("i-")),
            bmc: bmc(root),
            watchdogs: watchdogs(root),
            disks: disks(root),
        }
    }
}

/// The tag that Azure's machines have, and other guests of Hyper-V have not.
const AZURE: &str = "7783-7084-3265-9085-8269-3286-77";

fn kind(root: &Path, dmi: &dyn Fn(&str) -> String) -> Kind {
    let (vendor, product) = (dmi("sys_vendor"), dmi("product_name"));
    match (vendor.as_str(), product.as_str()) {
        ("Amazon EC2", _) => Kind::Ec2,
        ("Google", _) | (_, "Google Compute Engine") => Kind::Google,
        ("OpenStack Foundation", _) | (_, "OpenStack Nova" | "OpenStack Compute") => {
            Kind::OpenStack
        }
        ("VMware, Inc.", _) => Kind::Vmware,
        ("Microsoft Corporation", "Virtual Machine") if dmi("chassis_asset_tag") == AZURE => {
            Kind::Azure
        }
        ("Microsoft Corporation", "Virtual Machine") => Kind::HyperV,
        ("innotek GmbH", _) | (_, "VirtualBox") => Kind::VirtualBox,
        // The first generation of EC2 was one of Xen's guests.
        ("Xen", _) if dmi("bios_version").ends_with(".amazon") => Kind::Ec2,
        ("Xen", _) => Kind::Xen,
        ("QEMU", _) | (_, "KVM") => Kind::Kvm,
        _ if text(&root.join("sys/hypervisor/type")) == "xen" => Kind::Xen,
        _ => Kind::BareMetal,
    }
}

/// SMBIOS has type 38 for a controller with IPMI, and type 42 for one that can be spoken to by
/// Redfish.
fn bmc(root: &Path) -> Option<Bmc> {
    let has = |path: &str| root.join(path).exists();
    if has("sys/firmware/dmi/entries/42-0") {
        return Some(Bmc::Redfish);
    }
    let ipmi = ["sys/firmware/dmi/entries/38-0", "sys/class/ipmi/ipmi0", "dev/ipmi0"];
    ipmi.iter().any(|path| has(path)).then_some(Bmc::Ipmi)
}

fn watchdogs(root: &Path) -> Vec<Watchdog> {
    let dir = root.join("sys/class/watchdog");
    let watchdog = |name: String| {
        let identity = text(&dir.join(&name).join("identity"));
        Watchdog {
            device: format!("/dev/{name}"),
            is_software: identity == "Software Watchdog",
            is_in_use: text(&dir.join(&name).join("state")) == "active",
            identity,
        }
    };
    names(&dir).into_iter().map(watchdog).collect()
}

/// How a disk's place among the devices tells its connection.
fn bus(root: &Path, name: &str) -> Option<&'static str> {
    let dir = root.join("sys/block").join(name);
    if text(&dir.join("dm/uuid")).starts_with("mpath-") {
        return Some("multipath");
    }
    let place = dir.canonicalize().ok()?;
    let mut parts = place.iter().filter_map(|part| part.to_str());
    parts.find_map(|part| {
        let begins = |head: &str| {
            let rest = part.strip_prefix(head);
            rest.is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
        };
        match () {
            () if begins("session") => Some("iSCSI"),
            () if begins("rport-") => Some("Fibre Channel"),
            () if begins("end_device-") => Some("SAS"),
            () => None,
        }
    })
}

fn disks(root: &Path) -> Vec<Disk> {
    let blocks = root.join("sys/block");
    let disk = |name: String| {
        let dir = blocks.join(&name);
        let bus = bus(root, &name)?;
        let is_used = !names(&dir.join("holders")).is_empty()
            || names(&dir).iter().any(|part| dir.join(part).join("partition").exists())
            || text(&dir.join("ro")) == "1";
        if is_used {
            return None;
        }
        let sectors: u64 = text(&dir.join("size")).parse().ok()?;
        let is_sbd = has_sbd_header(&root.join("dev").join(&name));
        Some(Disk { device: stable_name(root, &name), bus, size: sectors * 512, is_sbd })
    };
    names(&blocks).into_iter().filter_map(disk).collect()
}

/// Whether sbd has made its mailboxes on a disk: its header begins with its name.
pub fn has_sbd_header(device: &Path) -> bool {
    use std::io::Read as _;
    let mut start = [0; 8];
    let read = fs::File::open(device).and_then(|mut file| file.read_exact(&mut start));
    read.is_ok() && &start == b"SBD_SBD_"
}

/// `/dev/sdb` may be another disk tomorrow.
fn stable_name(root: &Path, name: &str) -> String {
    let dir = root.join("dev/disk/by-id");
    let points_to_disk = |link: &String| {
        let target = fs::read_link(dir.join(link)).ok();
        target.is_some_and(|target| target.file_name().is_some_and(|file| file == name))
    };
    let mut links: Vec<String> = names(&dir).into_iter().filter(points_to_disk).collect();
    links.sort_by_key(|link| !link.starts_with("wwn-"));
    links.first().map_or_else(|| format!("/dev/{name}"), |link| format!("/dev/disk/by-id/{link}"))
}

#[cfg(test)]
#[path = "host_tests.rs"]
mod tests;

//! Detects the hardware that could fence this host: hypervisor, management controller, watchdogs
//! and shared disks. Reads only `/sys` and `/dev` under a given root and never uses the network.

use std::fs;
use std::io::Read as _;
use std::path::Path;

/// The hypervisor or cloud that the host runs on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// No hypervisor was detected.
    BareMetal,
    Kvm,
    Vmware,
    HyperV,
    Azure,
    Ec2,
    Google,
    OpenStack,
    VirtualBox,
    Xen,
}

/// The best protocol that the baseboard management controller supports.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bmc {
    Ipmi,
    Redfish,
}

/// A device that resets the host unless it is fed regularly.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Watchdog {
    pub device: String,
    /// The name that the driver reports.
    pub identity: String,
    /// The kernel module of the driver, if that is known.
    pub module: Option<String>,
    /// A kernel timer, which does not fire if the kernel hangs.
    pub is_software: bool,
    pub is_in_use: bool,
}

/// A disk that may be shared with other hosts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Disk {
    /// A stable path under `/dev/disk/by-id`, if one exists.
    pub device: String,
    pub bus: &'static str,
    /// In bytes.
    pub size: u64,
    /// Whether the disk has an sbd header.
    pub is_sbd: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Host {
    pub kind: Kind,
    /// The cloud instance id, if the firmware provides it.
    pub instance: Option<String>,
    pub bmc: Option<Bmc>,
    pub watchdogs: Vec<Watchdog>,
    /// Writable disks on a shared bus that are blank or have an sbd header. Disks with partitions
    /// or holders (devices stacked on them, such as LVM volumes) are omitted.
    pub disks: Vec<Disk>,
}

fn read_text(path: &Path) -> String {
    // Firmware strings may have any encoding.
    fs::read(path).map(|b| String::from_utf8_lossy(&b).trim().to_owned()).unwrap_or_default()
}

/// The sorted names of a folder's entries.
fn names(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let mut names: Vec<String> =
        entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.sort();
    names
}

impl Host {
    /// Only the watchdogs, without reading any disk.
    pub fn watchdogs(root: &Path) -> Vec<Watchdog> {
        watchdogs(root)
    }

    pub fn detect(root: &Path) -> Host {
        let dmi = |name: &str| read_text(&root.join("sys/class/dmi/id").join(name));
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

/// The chassis asset tag that distinguishes Azure from other Hyper-V guests.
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
        // First-generation EC2 instances run on Xen.
        ("Xen", _) if dmi("bios_version").ends_with(".amazon") => Kind::Ec2,
        ("Xen", _) => Kind::Xen,
        ("QEMU", _) | (_, "KVM") => Kind::Kvm,
        _ if read_text(&root.join("sys/hypervisor/type")) == "xen" => Kind::Xen,
        _ => Kind::BareMetal,
    }
}

/// SMBIOS entries of type 38 indicate IPMI, those of type 42 Redfish.
fn bmc(root: &Path) -> Option<Bmc> {
    let has = |path: &str| root.join(path).exists();
    if has("sys/firmware/dmi/entries/42-0") {
        return Some(Bmc::Redfish);
    }
    let ipmi = ["sys/firmware/dmi/entries/38-0", "sys/class/ipmi/ipmi0", "dev/ipmi0"];
    ipmi.iter().any(|path| has(path)).then_some(Bmc::Ipmi)
}

pub const SOFTDOG: &str = "softdog";
pub const IPMI_WATCHDOG: &str = "ipmi_watchdog";

fn watchdogs(root: &Path) -> Vec<Watchdog> {
    let dir = root.join("sys/class/watchdog");
    let watchdog = |name: String| {
        let identity = read_text(&dir.join(&name).join("identity"));
        let is_software = identity == "Software Watchdog";
        let module = dir.join(&name).join("device/driver/module").read_link().ok();
        let module = module.and_then(|it| Some(it.file_name()?.to_str()?.to_owned()));
        // Not all drivers link their device. "i6300ESB timer" belongs to i6300esb.
        let named = identity.split_whitespace().next().map(str::to_lowercase);
        let module = module.or(named.filter(|it| root.join("sys/module").join(it).exists()));
        Watchdog {
            device: format!("/dev/{name}"),
            module: module.or(is_software.then(|| SOFTDOG.into())),
            is_software,
            is_in_use: read_text(&dir.join(&name).join("state")) == "active",
            identity,
        }
    };
    // This driver is not in the class. It has `/dev/watchdog`, unless `watchdog0` has.
    let has_ipmi = root.join("sys/module").join(IPMI_WATCHDOG).exists()
        && root.join("sys/class/misc/watchdog").exists()
        && !dir.join("watchdog0").exists();
    let ipmi = has_ipmi.then(|| Watchdog {
        device: "/dev/watchdog".into(),
        identity: "IPMI".into(),
        module: Some(IPMI_WATCHDOG.into()),
        is_software: false,
        is_in_use: false,
    });
    names(&dir).into_iter().map(watchdog).chain(ipmi).collect()
}

/// Infers a disk's bus from its sysfs path. Returns `None` for local disks.
fn bus(root: &Path, name: &str) -> Option<&'static str> {
    let dir = root.join("sys/block").join(name);
    if read_text(&dir.join("dm/uuid")).starts_with("mpath-") {
        return Some("multipath");
    }
    let place = dir.canonicalize().ok()?;
    let mut parts = place.iter().filter_map(|part| part.to_str());
    parts
        .find_map(|part| {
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
        .or_else(|| {
            // A guest cannot determine whether its hypervisor shares a disk with other guests.
            let vendor = read_text(&dir.join("device/vendor"));
            let is_virtual = ["vd", "xvd"].iter().any(|start| name.starts_with(start))
                || ["QEMU", "VMware", "Msft", "VBOX"].contains(&vendor.as_str());
            is_virtual.then_some("virtual")
        })
}

fn disks(root: &Path) -> Vec<Disk> {
    let blocks = root.join("sys/block");
    let disk = |name: String| {
        let dir = blocks.join(&name);
        let bus = bus(root, &name)?;
        let is_used = !names(&dir.join("holders")).is_empty()
            || names(&dir).iter().any(|part| dir.join(part).join("partition").exists())
            || read_text(&dir.join("ro")) == "1";
        if is_used {
            return None;
        }
        let sectors: u64 = read_text(&dir.join("size")).parse().ok()?;
        let device = root.join("dev").join(&name);
        let is_sbd = has_sbd_header(&device);
        if !is_sbd && !is_blank(&device) {
            return None;
        }
        Some(Disk { device: stable_name(root, &name), bus, size: sectors * 512, is_sbd })
    };
    names(&blocks).into_iter().filter_map(disk).collect()
}

/// Whether the first megabyte is readable and all zeros. A file system or volume that another node
/// uses may have no partition or holder on this node, but has a signature in that megabyte.
pub fn is_blank(device: &Path) -> bool {
    let mut start = Vec::new();
    let read = fs::File::open(device).and_then(|file| file.take(1 << 20).read_to_end(&mut start));
    read.is_ok() && start.iter().all(|byte| *byte == 0)
}

pub fn has_sbd_header(device: &Path) -> bool {
    let mut start = [0; 8];
    let read = fs::File::open(device).and_then(|mut file| file.read_exact(&mut start));
    read.is_ok() && &start == b"SBD_SBD_"
}

/// Finds a persistent path, since names like `/dev/sdb` can change after a reboot.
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

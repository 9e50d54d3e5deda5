use super::*;
use std::os::unix::fs::symlink;
use std::path::PathBuf;

/// A fake root file system, removed on drop.
struct Tree(PathBuf);

impl Tree {
    /// Creates the files. A name ending in `/` is a folder; `a -> b` is a symbolic link.
    fn new(name: &str, files: &[(&str, &str)]) -> Tree {
        let root = tempfile::TempDir::with_prefix(format!("setup-host-{name}-")).unwrap().keep();
        for (path, content) in files {
            if let Some((link, target)) = path.split_once(" -> ") {
                let link = root.join(link);
                fs::create_dir_all(link.parent().unwrap()).unwrap();
                symlink(target, link).unwrap();
            } else if path.ends_with('/') {
                fs::create_dir_all(root.join(path)).unwrap();
            } else {
                let path = root.join(path);
                fs::create_dir_all(path.parent().unwrap()).unwrap();
                fs::write(path, content).unwrap();
            }
        }
        Tree(root)
    }

    fn detect(&self) -> Host {
        Host::detect(&self.0)
    }
}

impl Drop for Tree {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

const DMI: &str = "sys/class/dmi/id";

#[test]
fn the_firmware_names_the_hypervisor() {
    // `more` is the name and the content of a further DMI file; `x` is a placeholder.
    for (vendor, product, more, kind) in [
        ("QEMU\n", "Standard PC (Q35 + ICH9, 2009)", ("x", ""), Kind::Kvm),
        ("Red Hat", "KVM", ("x", ""), Kind::Kvm),
        ("VMware, Inc.", "VMware Virtual Platform", ("x", ""), Kind::Vmware),
        ("Microsoft Corporation", "Virtual Machine", ("x", ""), Kind::HyperV),
        ("Microsoft Corporation", "Virtual Machine", ("chassis_asset_tag", AZURE), Kind::Azure),
        ("Microsoft Corporation", "Surface", ("x", ""), Kind::BareMetal),
        ("Amazon EC2", "m5.large", ("x", ""), Kind::Ec2),
        ("Xen", "HVM domU", ("bios_version", "4.11.amazon"), Kind::Ec2),
        ("Xen", "HVM domU", ("bios_version", "4.17"), Kind::Xen),
        ("Google", "Google Compute Engine", ("x", ""), Kind::Google),
        ("OpenStack Foundation", "OpenStack Nova", ("x", ""), Kind::OpenStack),
        ("innotek GmbH", "VirtualBox", ("x", ""), Kind::VirtualBox),
        ("Dell Inc.", "PowerEdge R640", ("x", ""), Kind::BareMetal),
    ] {
        let files = [
            (format!("{DMI}/sys_vendor"), vendor),
            (format!("{DMI}/product_name"), product),
            (format!("{DMI}/{}", more.0), more.1),
        ];
        let files: Vec<(&str, &str)> =
            files.iter().map(|(path, text)| (&path[..], *text)).collect();
        assert_eq!(Tree::new("kind", &files).detect().kind, kind, "{vendor} {product}");
    }
}

#[test]
fn blank_disks_of_a_hypervisor_are_detected() {
    let tree = Tree::new(
        "guest",
        &[
            ("sys/block/vda/size", "2"),
            ("dev/vda", "XFSB"),
            ("sys/block/vdb/size", "2"),
            ("dev/vdb", "\0"),
            ("sys/block/sda/size", "2"),
            ("sys/block/sda/device/vendor", "VMware  \n"),
            ("dev/sda", "\0"),
        ],
    );
    let disks = Vec::from_iter(tree.detect().disks.into_iter().map(|disk| disk.device));
    assert_eq!(disks, ["/dev/sda", "/dev/vdb"]);
}

#[test]
fn a_servers_bmc_watchdogs_and_shared_disks_are_detected() {
    let remote = "sys/devices/pci0/host3/session1/target3/block";
    let tree = Tree::new(
        "server",
        &[
            ("sys/firmware/dmi/entries/38-0/", ""),
            ("sys/class/watchdog/watchdog0/identity", "iTCO_wdt\n"),
            ("sys/class/watchdog/watchdog0/state", "inactive\n"),
            ("sys/class/watchdog/watchdog1/identity", "Software Watchdog"),
            ("sys/class/watchdog/watchdog1/state", "active"),
            // A local disk, a partitioned iSCSI disk and an unused one.
            ("sys/devices/pci0/ata1/block/sda/size", "1000"),
            ("sys/block/sda -> ../devices/pci0/ata1/block/sda", ""),
            (&format!("{remote}/sdb/size"), "2048"),
            (&format!("{remote}/sdb/sdb1/partition"), "1"),
            ("sys/block/sdb -> ../devices/pci0/host3/session1/target3/block/sdb", ""),
            (&format!("{remote}/sdc/size"), "20480\n"),
            ("sys/block/sdc -> ../devices/pci0/host3/session1/target3/block/sdc", ""),
            ("dev/sdc", "SBD_SBD_\u{2}"),
            ("dev/disk/by-id/scsi-1 -> ../../sdc", ""),
            ("dev/disk/by-id/wwn-0x5 -> ../../sdc", ""),
            ("sys/block/dm-0/dm/uuid", "mpath-360"),
            ("sys/block/dm-0/size", "2"),
            ("dev/dm-0", "\0\0\0\0"),
            // A file system on a whole disk, and a disk that cannot be read.
            ("sys/block/dm-1/dm/uuid", "mpath-361"),
            ("sys/block/dm-1/size", "2"),
            ("dev/dm-1", "XFSB"),
            ("sys/block/dm-2/dm/uuid", "mpath-362"),
            ("sys/block/dm-2/size", "2"),
        ],
    );
    let host = tree.detect();
    assert_eq!((host.kind, host.bmc, host.instance), (Kind::BareMetal, Some(Bmc::Ipmi), None));
    let seen: Vec<_> = host
        .watchdogs
        .iter()
        .map(|watchdog| (watchdog.device.as_str(), watchdog.is_software, watchdog.is_in_use))
        .collect();
    assert_eq!(seen, [("/dev/watchdog0", false, false), ("/dev/watchdog1", true, true)]);
    let disk = |device: &str, bus, size, is_sbd| Disk { device: device.into(), bus, size, is_sbd };
    assert_eq!(
        host.disks,
        [
            disk("/dev/dm-0", "multipath", 1024, false),
            disk("/dev/disk/by-id/wwn-0x5", "iSCSI", 10 << 20, true),
        ]
    );
}

#[test]
fn redfish_is_preferred_and_an_empty_tree_has_no_devices() {
    let entries = "sys/firmware/dmi/entries";
    let files = [(&format!("{entries}/42-0/")[..], ""), (&format!("{entries}/38-0/")[..], "")];
    assert_eq!(Tree::new("redfish", &files).detect().bmc, Some(Bmc::Redfish));
    let nothing =
        Host { kind: Kind::BareMetal, instance: None, bmc: None, watchdogs: vec![], disks: vec![] };
    assert_eq!(Tree::new("empty", &[("proc/", "")]).detect(), nothing);
}

#[test]
fn the_ec2_instance_id_is_detected() {
    let (vendor, tag) = (format!("{DMI}/sys_vendor"), format!("{DMI}/board_asset_tag"));
    let tree = Tree::new("ec2", &[(&vendor, "Amazon EC2"), (&tag, "i-0123456789abcdef0\n")]);
    assert_eq!(tree.detect().instance.as_deref(), Some("i-0123456789abcdef0"));
}

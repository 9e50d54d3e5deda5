//! Converts the addresses, storage, exports and scripts of an rgmanager service to resources.

use super::applications::{self, Member};
use super::branch::{Branch, Reader};
use crate::ledger::{List, Risk};
use crate::model::Primitive;
use crate::{rules, storage};

/// Values that an element inherits from its service and its ancestors.
#[derive(Clone, Debug)]
pub(super) struct Inherited<'a> {
    pub service: &'a Branch<'a>,
    /// The nearest mount point or exported folder.
    pub path: &'a str,
    /// That file system's ID in NFS exports.
    pub fsid: &'a str,
    /// An address of the service.
    pub address: &'a str,
    /// Whether the new cluster has a fence device.
    pub is_fenced: bool,
}

impl<'a> Inherited<'a> {
    pub(super) fn of(service: &'a Branch<'a>, is_fenced: bool) -> Inherited<'a> {
        let top = Inherited { service, path: "", fsid: "", address: "", is_fenced };
        let first = service.subtree().into_iter().find(|one| one.kind() == "ip");
        first.map_or(top.clone(), |ip| top.below(ip))
    }

    /// What the children of `branch` inherit.
    pub(super) fn below(&self, branch: &Branch<'a>) -> Inherited<'a> {
        let exported = branch.get("path").filter(|_| branch.kind().starts_with("nfs"));
        let address = branch.get("address").filter(|_| branch.kind() == "ip");
        Inherited {
            path: branch.get("mountpoint").or(exported).unwrap_or(self.path),
            fsid: branch.get("fsid").unwrap_or(self.fsid),
            address: address.and_then(|text| text.split('/').next()).unwrap_or(self.address),
            ..self.clone()
        }
    }
}

/// What an element of a service becomes.
pub(super) enum Converted {
    /// Resources in start order.
    Resources(Vec<Member>),
    /// The service runs where this DRBD device is promoted.
    Drbd(String),
    /// A file system that several nodes mount at once.
    Shared(Primitive),
    /// The element only groups its children, and needs no resource.
    Nothing,
    /// An agent that is not known.
    Unknown,
}

/// Converts one element, without its children.
pub(super) fn convert(
    from: &mut Reader<'_, '_>,
    above: &Inherited<'_>,
) -> Result<Converted, String> {
    let name = from.branch.name();
    let one = |agent: Primitive, kind| Converted::Resources(vec![Member::new(agent, name, kind)]);
    common_attributes(from, above);
    Ok(match from.branch.kind() {
        "ip" => {
            let address = from.take("address");
            let (ip, mask) = address.split_once('/').unwrap_or((address, ""));
            if ip.parse::<std::net::IpAddr>().is_err() {
                return Err(format!("address=\"{address}\" is not an IP address"));
            }
            let agent = Primitive::new("IPaddr2")
                .param("ip", ip)
                .param("cidr_netmask", mask)
                .param("nic", from.take("prefer_interface"))
                .monitor("20s");
            Converted::Resources(vec![Member::new(agent, &format!("ip-{ip}"), "ip")])
        }
        "fs" => {
            let (device, fstype) = (from.take("device"), from.take("fstype"));
            let agent = filesystem(from, device, fstype, "")
                .param("run_fsck", if from.take_flag("force_fsck") { "force" } else { "" });
            let is_thorough = !from.take_flag("quick_status");
            one(with_monitor(agent, is_thorough), "fs")
        }
        "clusterfs" => Converted::Shared(cluster_filesystem(from)),
        "netfs" => {
            let fstype = from.take_or("fstype", "nfs");
            let export = from.take_or("export", from.get("exportpath"));
            if from.get("export").is_empty() {
                from.take("exportpath");
            }
            let device = match (fstype, from.take("host")) {
                ("cifs" | "smbfs", host) => format!("//{host}/{}", export.trim_start_matches('/')),
                (_, host) => format!("{host}:{export}"),
            };
            if from.branch.is_on("no_unmount") {
                let why = "the file system is unmounted when its service leaves a node";
                from.dropped("no_unmount", Risk::Service, why);
            }
            from.take("no_unmount");
            one(with_monitor(filesystem(from, &device, fstype, "sync"), true), "fs")
        }
        "bind-mount" => {
            let agent =
                storage::filesystem(from.take("source"), from.take("mountpoint"), "none", "bind");
            one(with_monitor(agent, false), "fs")
        }
        "nfsexport" => {
            from.take("path");
            from.not_needed("device", "exports need only the folder");
            Converted::Nothing
        }
        "nfsclient" => Converted::Resources(vec![export(from, above)]),
        "nfsserver" => {
            let path = from.take_or("path", "");
            let path = if path.is_empty() { above.path } else { path }.trim_end_matches('/');
            let state = from.take_or("nfspath", ".clumanager/nfs").trim_start_matches('/');
            let agent = Primitive::new("nfsserver")
                .param("nfs_shared_infodir", format!("{path}/{state}"))
                .param("nfs_ip", above.address)
                .monitor("30s");
            one(agent, "nfsserver")
        }
        "script" => one(script(from)?, "script"),
        "lvm" => {
            let group = from.take("vg_name");
            let agent = Primitive::new("LVM-activate")
                .param("vgname", group)
                .param("lvname", from.take("lv_name"))
                .param("vg_access_mode", "tagging")
                .monitor("30s");
            from.ledger.to_do(
                Risk::Data,
                format!(
                    "volume group {group}: `volume_list` in /etc/lvm/lvm.conf on all nodes must \
                     list the volume group of the root file system, and must not list {group} or \
                     `@HOST`"
                ),
            );
            one(agent, "lvm")
        }
        "drbd" => Converted::Drbd(from.take_or("resource", name).to_owned()),
        _ => applications::convert(from, above.service)
            .map_or(Converted::Unknown, Converted::Resources),
    })
}

/// Records the attributes that several kinds of element have.
fn common_attributes(from: &mut Reader<'_, '_>, above: &Inherited<'_>) {
    for name in ["service_name", "use_findmnt", "sleeptime", "family", "disable_rdisc"] {
        from.not_needed(name, "only rgmanager's agent used it");
    }
    for name in ["shutdown_wait", "startup_wait"] {
        from.not_needed(name, "the agent waits until the operation's timeout");
    }
    match (from.branch.is_on("self_fence"), above.is_fenced) {
        (true, true) => from.carried("self_fence", "a node where the stop fails is fenced"),
        (false, true) => {
            from.different(
                "self_fence",
                Risk::Service,
                "a node where the stop fails is now fenced",
            );
        }
        (true, false) => from.dropped_placement(
            "self_fence",
            "without a fence device, a service whose stop fails stays blocked on its node",
        ),
        (false, false) => from.carried("self_fence", "a service whose stop fails stays blocked"),
    }
    let inherits = |one: &&Branch<'_>| one.kind() == "nfsclient";
    if from.branch.subtree().iter().any(inherits) {
        from.take("fsid");
    } else {
        from.no_effect("fsid", "nothing below it is exported");
    }
}

fn filesystem(
    from: &mut Reader<'_, '_>,
    device: &str,
    fstype: &str,
    options: &'static str,
) -> Primitive {
    if from.branch.is_off("force_unmount") {
        let what = "the file system is unmounted when its service leaves a node, and processes that \
                    use it are killed";
        from.different("force_unmount", Risk::Service, what);
    }
    from.take("force_unmount");
    storage::filesystem(device, from.take("mountpoint"), fstype, from.take_or("options", options))
}

fn cluster_filesystem(from: &mut Reader<'_, '_>) -> Primitive {
    let (name, device) = (from.branch.name(), from.take("device"));
    let mut fstype = from.take_or("fstype", "gfs2");
    if fstype == "gfs" {
        fstype = "gfs2";
        let what = format!(
            "current kernels do not support GFS. Back up {device}, then convert it with \
             `gfs2_convert`"
        );
        from.record("fstype", |ledger, id| ledger.by_hand(id, Risk::Data, what));
    }
    if from.get("force_unmount").is_empty() {
        let what = "under rgmanager, the file system stayed mounted when its service left a node; \
                    now it is unmounted";
        from.ledger.note(List::Different, Risk::Low, format!("{name}: {what}"));
    }
    let is_thorough = !from.take_flag("quick_status");
    with_monitor(filesystem(from, device, fstype, ""), is_thorough)
}

/// Adds monitoring like rgmanager's, which checked the mount and by default also wrote a test file,
/// unless the file system was read-only.
fn with_monitor(agent: Primitive, is_thorough: bool) -> Primitive {
    match storage::check_level(&agent) {
        level if is_thorough && level > 0 => {
            agent.op("monitor", &[("interval", "60s"), ("OCF_CHECK_LEVEL", &level.to_string())])
        }
        _ => agent.monitor("60s"),
    }
}

fn export(from: &mut Reader<'_, '_>, above: &Inherited<'_>) -> Member {
    let name = from.branch.name();
    let directory = Some(from.take("path")).filter(|path| !path.is_empty()).unwrap_or(above.path);
    let options = from.take("options");
    // The agent's parameter overrides an fsid among the options, so it must repeat that one.
    let in_options = options.split(',').find_map(|option| option.trim().strip_prefix("fsid="));
    let given =
        in_options.into_iter().chain([from.get("fsid"), above.fsid]).find(|id| !id.is_empty());
    let fsid = given.map(str::to_owned).unwrap_or_else(|| {
        let fsid = fsid_of(directory);
        from.ledger.note(
            List::Different,
            Risk::Service,
            format!(
                "the export of {directory} had no fsid, but the agent needs one, so it gets \
                 {fsid}. Its clients must mount it again after the change-over"
            ),
        );
        fsid.to_string()
    });
    let agent = Primitive::new("exportfs")
        .param("clientspec", from.take("target"))
        .param("directory", directory)
        .param("options", options)
        .param("fsid", fsid)
        .param("unlock_on_stop", if above.service.is_on("nfslock") { "1" } else { "" })
        .monitor("30s");
    from.ledger.to_do(Risk::Service, "keep starting the NFS server at boot on all nodes");
    let mut member = Member::new(agent, name, "export");
    if directory.is_empty() {
        member.lacks = Some("add `directory=`, the folder to export".to_owned());
    }
    member
}

/// An fsid that depends only on the folder, so that all its exports agree. It is above the 16-bit
/// numbers that rgmanager's tools chose. The hash is FNV-1a.
fn fsid_of(directory: &str) -> u32 {
    let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    let hash = directory.trim_end_matches('/').bytes().fold(0x811c_9dc5, step);
    0x1_0000 + (hash >> 2)
}

fn script(from: &mut Reader<'_, '_>) -> Result<Primitive, String> {
    let (name, file) = (from.branch.name(), from.take("file"));
    if file.is_empty() {
        return Err(format!(
            "the script `{name}` has no attribute `file`; add it with the script's path"
        ));
    }
    let (agent, service) = rules::script(file);
    rules::check_script(from.ledger, service.as_deref().unwrap_or(file));
    if matches!(service.as_deref(), Some("clvmd" | "gfs" | "gfs2" | "cmirrord")) {
        let what = "this script needs dlm, which cman started, and current systems no longer have \
                    it. Replace it in cluster.crm: start ocf:pacemaker:controld first, then \
                    ocf:heartbeat:lvmlockd in place of clvmd, and ocf:heartbeat:Filesystem for GFS2";
        from.record("file", |ledger, id| ledger.by_hand(id, Risk::Service, what));
    }
    Ok(agent)
}

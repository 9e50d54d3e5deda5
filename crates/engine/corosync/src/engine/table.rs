//! The table of services with their ids, names and properties.
//!
//! Source: `spec/corosync-services.md` §1.

/// The services, by their numbers on the wire.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[repr(usize)]
pub enum ServiceId {
    /// The configuration map.
    Cmap = 0,
    /// Administration.
    Cfg = 1,
    /// Process groups.
    Cpg = 2,
    Quorum = 3,
    /// Load test.
    Pload = 4,
    Votequorum = 5,
    /// Resource monitoring.
    Mon = 6,
    /// Watchdog.
    Wd = 7,
}

#[derive(Debug)]
pub struct ServiceInfo {
    pub id: ServiceId,
    /// The name in cmap.
    pub name: &'static str,
    /// The name in log lines.
    pub title: &'static str,
    /// The name of its IPC socket, if it serves clients.
    pub ipc: Option<&'static str>,
    /// The number of its cluster message types.
    pub functions: u16,
    /// It takes part in the synchronisation after a membership change.
    pub syncs: bool,
}

/// All services, in the order they are loaded.
#[rustfmt::skip]
pub const SERVICES: &[ServiceInfo] = &[
    ServiceInfo { id: ServiceId::Cmap, name: "corosync_cmap", title: "corosync configuration map access", ipc: Some("cmap"), functions: 1, syncs: true },
    ServiceInfo { id: ServiceId::Cfg, name: "corosync_cfg", title: "corosync configuration service", ipc: Some("cfg"), functions: 5, syncs: false },
    ServiceInfo {
        id: ServiceId::Cpg,
        name: "corosync_cpg",
        title: "corosync cluster closed process group service v1.01",
        ipc: Some("cpg"),
        functions: 7,
        syncs: true,
    },
    ServiceInfo { id: ServiceId::Pload, name: "corosync_pload", title: "corosync profile loading service", ipc: None, functions: 2, syncs: false },
    ServiceInfo { id: ServiceId::Mon, name: "corosync_mon", title: "corosync resource monitoring service", ipc: None, functions: 0, syncs: false },
    ServiceInfo { id: ServiceId::Wd, name: "corosync_wd", title: "corosync watchdog service", ipc: None, functions: 0, syncs: false },
    ServiceInfo {
        id: ServiceId::Votequorum,
        name: "corosync_votequorum",
        title: "corosync vote quorum service v1.0",
        ipc: Some("votequorum"),
        functions: 4,
        syncs: true,
    },
    ServiceInfo {
        id: ServiceId::Quorum,
        name: "corosync_quorum",
        title: "corosync cluster quorum service v0.1",
        ipc: Some("quorum"),
        functions: 0,
        syncs: true,
    },
];

pub fn info(id: ServiceId) -> Option<&'static ServiceInfo> {
    SERVICES.iter().find(|service| service.id == id)
}

/// The cmap prefix of a service's statistics: `runtime.services.cpg` for `corosync_cpg`.
pub(super) fn services_prefix(info: &ServiceInfo) -> String {
    let suffix = info.name.rsplit('_').next().unwrap_or(info.name);
    format!("runtime.services.{suffix}")
}

//! Converts the elements of an rgmanager service to resources.

use xml::Element;

use super::ring::is_on;
use crate::ledger::{Ledger, Risk};
use crate::model::Primitive;
use crate::rules;

/// An element of a service, with the definition it references and its children.
#[derive(Clone, Debug)]
pub(super) struct Branch<'a> {
    pub element: &'a Element,
    pub definition: Option<&'a Element>,
    pub children: Vec<Branch<'a>>,
}

impl<'a> Branch<'a> {
    /// Looks up an attribute in the element or its definition.
    pub(super) fn get(&self, name: &str) -> Option<&'a str> {
        self.element.get(name).or_else(|| self.definition?.get(name))
    }

    pub(super) fn is_on(&self, name: &str) -> bool {
        is_on(self.element, name)
            || self.definition.is_some_and(|definition| is_on(definition, name))
    }

    fn is_off(&self, name: &str) -> bool {
        self.get(name).is_some_and(|value| rules::boolean(value) == Some(false))
    }

    /// The resource type, which is the element's name: `ip`, `fs`, `script`, ….
    pub(super) fn kind(&self) -> &'a str {
        self.element.name()
    }

    pub(super) fn name(&self) -> &'a str {
        self.get("name").or(self.element.get("ref")).unwrap_or(self.kind())
    }

    /// The element and its definition.
    pub(super) fn parts(&self) -> impl Iterator<Item = &'a Element> {
        std::iter::once(self.element).chain(self.definition)
    }
}

/// Values that an element inherits from its ancestors.
#[derive(Clone, Default, Debug)]
pub(super) struct Inherited {
    /// Mount point of the nearest file system.
    pub path: String,
    /// That file system's ID in NFS exports.
    pub fsid: String,
    /// An address of the service.
    pub address: String,
    /// Whether NFS locks fail over with the exports.
    pub has_locks: bool,
}

/// What an element of a service becomes.
pub(super) enum Converted {
    /// Resources in start order: primitive, preferred ID, and the prefix for an ID that is taken.
    Resources(Vec<(Primitive, String, &'static str)>),
    /// The service runs where this DRBD device is promoted.
    Drbd(String),
    /// A file system that several nodes mount at once, and its preferred ID.
    Shared(Primitive, String),
    /// The element only groups its children, and needs no resource.
    Nothing,
    /// An agent that is not known.
    Unknown,
}

/// Elements that map directly to an agent: element, agent, and the renamed parameters (old name,
/// new name).
const DIRECT_MAPPINGS: &[(&str, &str, &[(&str, &str)])] = &[
    ("apache", "apache", &[("httpd_options", "options")]),
    ("mysql", "mysql", &[("config_file", "config"), ("mysqld_options", "additional_parameters")]),
    ("postgres-8", "pgsql", &[("config_file", "config"), ("postmaster_user", "pgdba")]),
    ("tomcat-5", "tomcat", &[("catalina_options", "catalina_opts")]),
    ("tomcat-6", "tomcat", &[("catalina_options", "catalina_opts")]),
    ("named", "named", &[("config_file", "named_config")]),
    (
        "openldap",
        "slapd",
        &[("config_file", "config"), ("url_list", "services"), ("slapd_options", "parameters")],
    ),
    ("orainstance", "oracle", &[("name", "sid")]),
    ("oralistener", "oralsnr", &[("name", "listener")]),
    ("oradg", "oracle", &[("name", "sid")]),
    ("db2", "db2", &[]),
    ("ASEHAagent", "sybaseASE", &[]),
    ("SAPInstance", "SAPInstance", &[]),
    ("SAPDatabase", "SAPDatabase", &[]),
];

/// Attributes that are internal to rgmanager or handled elsewhere.
const NO_PARAMETERS: &[&str] = &[
    "name",
    "ref",
    "service_name",
    "shutdown_wait",
    "startup_wait",
    "use_findmnt",
    "domain",
    "autostart",
    "recovery",
    "exclusive",
    "depend",
    "depend_mode",
    "max_restarts",
    "restart_expire_time",
    "priority",
    "nfslock",
    "server_root",
    "config_file",
    "postmaster_options",
    "listen_address",
    "login_file",
    "named_working_dir",
];

/// Converts one element, without its children.
pub(super) fn convert(
    branch: &Branch<'_>,
    above: &Inherited,
    ledger: &mut Ledger,
) -> Result<Converted, String> {
    let get = |name: &str| branch.get(name).unwrap_or("");
    let name = branch.name();
    let one = |agent: Primitive, preferred_id: &str, kind| {
        Ok(Converted::Resources(vec![(agent, preferred_id.to_owned(), kind)]))
    };
    match branch.kind() {
        "ip" => {
            let (ip, mask) = get("address").split_once('/').unwrap_or((get("address"), ""));
            if ip.parse::<std::net::IpAddr>().is_err() {
                return Err(format!("address=\"{}\" is not an IP address", get("address")));
            }
            let agent = Primitive::new("IPaddr2")
                .param("ip", ip)
                .param("cidr_netmask", mask)
                .param("nic", get("prefer_interface"))
                .monitor("20s");
            one(agent, &format!("ip-{ip}"), "ip")
        }
        "fs" => {
            let agent = Primitive::new("Filesystem")
                .param("device", get("device"))
                .param("directory", get("mountpoint"))
                .param("fstype", get("fstype"))
                .param("options", get("options"))
                .param("run_fsck", if branch.is_on("force_fsck") { "force" } else { "" });
            if branch.is_off("force_unmount") {
                ledger.note(
                    crate::ledger::List::Different,
                    Risk::Service,
                    format!(
                        "{name}: processes that use the file system are killed when it is \
                         unmounted (force_unmount was off)"
                    ),
                );
            }
            one(with_monitor(agent, !branch.is_on("quick_status")), name, "fs")
        }
        "clusterfs" => {
            let fstype = if get("fstype").is_empty() { "gfs2" } else { get("fstype") };
            if fstype == "gfs" {
                ledger.to_do(
                    Risk::Data,
                    format!(
                        "{name}: current kernels do not support GFS. Back up {}, then convert it \
                         with `gfs2_convert`",
                        get("device")
                    ),
                );
            }
            let fstype = if fstype == "gfs" { "gfs2" } else { fstype };
            let agent = Primitive::new("Filesystem")
                .param("device", get("device"))
                .param("directory", get("mountpoint"))
                .param("fstype", fstype)
                .param("options", get("options"));
            if !branch.is_on("force_unmount") {
                ledger.note(
                    crate::ledger::List::Different,
                    Risk::Low,
                    format!(
                        "{name}: under rgmanager, the file system stayed mounted when its \
                         service left a node; now it is unmounted"
                    ),
                );
            }
            Ok(Converted::Shared(with_monitor(agent, true), name.to_owned()))
        }
        "netfs" => {
            let fstype = if get("fstype").is_empty() { "nfs" } else { get("fstype") };
            let device = match fstype {
                "cifs" | "smbfs" => {
                    format!("//{}/{}", get("host"), get("export").trim_start_matches('/'))
                }
                _ => format!("{}:{}", get("host"), get("export")),
            };
            let options = if get("options").is_empty() { "sync" } else { get("options") };
            let agent = Primitive::new("Filesystem")
                .param("device", device)
                .param("directory", get("mountpoint"))
                .param("fstype", fstype)
                .param("options", options);
            if branch.is_on("no_unmount") {
                ledger.note(
                    crate::ledger::List::Different,
                    Risk::Low,
                    format!(
                        "{name}: the file system is unmounted when its service leaves a node; \
                         no_unmount has no counterpart"
                    ),
                );
            }
            one(with_monitor(agent, true), name, "fs")
        }
        "bind-mount" => {
            let agent = Primitive::new("Filesystem")
                .param("device", get("source"))
                .param("directory", get("mountpoint"))
                .param("fstype", "none")
                .param("options", "bind");
            one(with_monitor(agent, false), name, "fs")
        }
        "nfsexport" => Ok(Converted::Nothing),
        "nfsclient" => {
            let own = |name: &str, inherited: &str| match get(name) {
                "" => inherited.to_owned(),
                value => value.to_owned(),
            };
            let agent = Primitive::new("exportfs")
                .param("clientspec", get("target"))
                .param("directory", own("path", &above.path))
                .param("options", get("options"))
                .param("fsid", own("fsid", &above.fsid))
                .param("unlock_on_stop", if above.has_locks { "1" } else { "" })
                .monitor("30s");
            if agent.get("fsid").is_none() {
                ledger.to_do(
                    Risk::Service,
                    format!(
                        "{name}: the agent needs an fsid that is the same on all nodes. rgmanager \
                         generated it; now set it with `crm resource param {name} set fsid 1`"
                    ),
                );
            }
            ledger.to_do(Risk::Service, "keep starting the NFS server at boot on all nodes");
            one(agent, name, "export")
        }
        "nfsserver" => {
            let path = if get("path").is_empty() { above.path.as_str() } else { get("path") };
            let agent = Primitive::new("nfsserver")
                .param("nfs_shared_infodir", format!("{path}/.clumanager/nfs"))
                .param("nfs_ip", &above.address)
                .monitor("30s");
            one(agent, name, "nfsserver")
        }
        "script" => {
            if get("file").is_empty() {
                return Err(format!(
                    "the script `{name}` has no attribute `file`; add it with the script's path"
                ));
            }
            let (agent, service) = rules::script(get("file"));
            rules::check_script(ledger, service.as_deref().unwrap_or(get("file")));
            one(agent, name, "script")
        }
        "lvm" => {
            let agent = Primitive::new("LVM-activate")
                .param("vgname", get("vg_name"))
                .param("lvname", get("lv_name"))
                .param("vg_access_mode", "tagging")
                .monitor("30s");
            ledger.to_do(
                Risk::Data,
                format!(
                    "volume group {0}: `volume_list` in /etc/lvm/lvm.conf on all nodes must list \
                     the volume group of the root file system, and must not list {0} or `@HOST`",
                    get("vg_name")
                ),
            );
            one(agent, name, "lvm")
        }
        "drbd" => Ok(Converted::Drbd(
            if get("resource").is_empty() { name } else { get("resource") }.to_owned(),
        )),
        "samba" | "smb" => {
            ledger.to_do(
                Risk::Service,
                format!(
                    "{name}: rgmanager generated smb.conf from a template. Write an smb.conf with \
                     the service's address in `interfaces`, the same on all nodes. On Debian the \
                     service is called smbd"
                ),
            );
            rules::check_script(ledger, "smb");
            one(rules::service("smb"), name, "samba")
        }
        "oracledb" => Ok(Converted::Resources(oracle(branch, ledger))),
        "vm" => one(virtual_domain(branch, ledger), name, "vm"),
        kind => match DIRECT_MAPPINGS.iter().find(|(known, ..)| *known == kind) {
            Some((_, agent, renamed)) => {
                one(map_directly(branch, agent, renamed, ledger), name, "script")
            }
            None => Ok(Converted::Unknown),
        },
    }
}

/// Adds monitoring like rgmanager's, which checked the mount and by default also wrote a test file.
fn with_monitor(agent: Primitive, is_thorough: bool) -> Primitive {
    if is_thorough {
        agent.op("monitor", &[("interval", "60s"), ("OCF_CHECK_LEVEL", "20")])
    } else {
        agent.monitor("60s")
    }
}

/// Converts an element listed in `DIRECT_MAPPINGS`: most attributes become parameters.
fn map_directly(
    branch: &Branch<'_>,
    agent: &str,
    renamed: &[(&str, &str)],
    ledger: &mut Ledger,
) -> Primitive {
    let get = |name: &str| branch.get(name).unwrap_or("");
    let name = branch.name();
    let mut primitive = Primitive::new(agent);
    for (old, new) in renamed {
        primitive = primitive.param(new, get(old));
    }
    let mut seen: Vec<&str> = Vec::new();
    for (attribute, value) in branch.parts().flat_map(Element::attrs) {
        let is_plain = !NO_PARAMETERS.contains(&attribute)
            && !attribute.starts_with("__")
            && renamed.iter().all(|(old, _)| *old != attribute)
            && !seen.contains(&attribute);
        if is_plain {
            seen.push(attribute);
            primitive = primitive.param(attribute, value);
        }
    }
    match branch.kind() {
        "apache" => {
            let (root, file) = (get("server_root"), get("config_file"));
            if !(root.is_empty() && file.is_empty()) {
                let root = if root.is_empty() { "/etc/httpd" } else { root.trim_end_matches('/') };
                let file = if file.is_empty() { "conf/httpd.conf" } else { file };
                primitive = primitive.param("configfile", format!("{root}/{file}"));
            }
            ledger.to_do(
                Risk::Service,
                format!(
                    "{name}: rgmanager added `Listen` with the service's addresses to a copy of \
                     Apache's configuration. Add these `Listen` lines to the configuration on all \
                     nodes"
                ),
            );
        }
        "mysql" if !get("listen_address").is_empty() => {
            let bind = format!("--bind-address={}", get("listen_address"));
            match primitive.params.iter_mut().find(|(name, _)| name == "additional_parameters") {
                Some((_, value)) => *value = format!("{value} {bind}"),
                None => primitive = primitive.param("additional_parameters", bind),
            }
        }
        "postgres-8" => {
            let mut rest = Vec::new();
            let mut words = get("postmaster_options").split_whitespace();
            while let Some(word) = words.next() {
                match word.strip_prefix("-D") {
                    Some("") => primitive = primitive.param("pgdata", words.next().unwrap_or("")),
                    Some(folder) => primitive = primitive.param("pgdata", folder),
                    None => rest.push(word),
                }
            }
            primitive = primitive.param("start_opt", rest.join(" "));
        }
        "tomcat-5" | "tomcat-6" => ledger.to_do(
            Risk::Service,
            format!(
                "{name}: the agent needs the paths of Java and Tomcat: `crm resource \
                     param {name} set java_home DIR`, and catalina_home"
            ),
        ),
        "named" if get("named_options").contains("-t") => {
            primitive = primitive.param("named_rootdir", get("named_working_dir"));
        }
        "ASEHAagent" => ledger.to_do(
            Risk::Service,
            format!(
                "{name}: set the resource parameters db_user and db_passwd; their values are in {}",
                get("login_file")
            ),
        ),
        _ => {}
    }
    primitive.monitor("30s")
}

fn oracle(branch: &Branch<'_>, ledger: &mut Ledger) -> Vec<(Primitive, String, &'static str)> {
    let get = |name: &str| branch.get(name).unwrap_or("");
    let name = branch.name();
    let database = Primitive::new("oracle")
        .param("sid", name)
        .param("user", get("user"))
        .param("home", get("home"))
        .monitor("30s");
    let listener = Primitive::new("oralsnr")
        .param("sid", name)
        .param("user", get("user"))
        .param("home", get("home"))
        .param("listener", get("listener_name"))
        .monitor("30s");
    if get("type").ends_with("-em") {
        ledger.to_do(
            Risk::Service,
            format!(
                "{name}: rgmanager also started Enterprise Manager, but the new agent does not. \
                 Start Enterprise Manager with a script of your own"
            ),
        );
    }
    vec![(database, name.to_owned(), "oracle"), (listener, format!("{name}-listener"), "oracle")]
}

fn virtual_domain(branch: &Branch<'_>, ledger: &mut Ledger) -> Primitive {
    let get = |name: &str| branch.get(name).unwrap_or("");
    let name = branch.name();
    let config = match (get("xmlfile"), get("path")) {
        ("", "") => format!("/etc/libvirt/qemu/{name}.xml"),
        ("", path) => {
            let first = path.split(':').next().unwrap_or(path).trim_end_matches('/');
            if first.ends_with(".xml") { first.to_owned() } else { format!("{first}/{name}.xml") }
        }
        (file, _) => file.to_owned(),
    };
    let mut primitive = Primitive::new("VirtualDomain")
        .param("config", config)
        .param("hypervisor", get("hypervisor_uri"))
        .param("monitor_scripts", get("status_program"))
        .monitor("30s");
    if get("migrate") != "pause" {
        primitive.meta.push(crate::model::pair("allow-migrate", "true"));
    }
    let pairs: Vec<(&str, &str)> = get("migration_mapping")
        .split(',')
        .filter_map(|pair| pair.trim().split_once(':'))
        .collect();
    let suffixes: Vec<Option<&str>> =
        pairs.iter().map(|(node, to)| to.strip_prefix(node)).collect();
    match suffixes.as_slice() {
        [] => {}
        [Some(suffix), rest @ ..] if rest.iter().all(|other| *other == Some(suffix)) => {
            primitive = primitive.param("migration_network_suffix", suffix);
        }
        _ => ledger.to_do(
            Risk::Low,
            format!(
                "{name}: guests migrated over {}. The agent can only add a suffix to a node's name \
                 (migration_network_suffix): define host names with such a suffix",
                get("migration_mapping")
            ),
        ),
    }
    primitive
}

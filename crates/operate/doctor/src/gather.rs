//! Collects the facts about the local host.
//!
//! It changes nothing and skips whatever it cannot read, because the doctor must work on a broken
//! node.

use crate::checks::{needs_key, ring_addresses, ring_port};
use crate::facts::{Cluster, Disk, Engine, Facts, KeyFile, Options, SelinuxLabel, StartBlocker};
use crate::sys;
use admin::source::{CibLocation, OpenMode};
use base::program::{DAEMONS, MAIN};
use base::{NodeId, paths};
use cib::fencing::watchdog::Sbd;
use cib::settings::Values;
use corosync_client::CsError;
use corosync_client::measurements::{self, Measurements};
use corosync_conf::cmap::Map;
use corosync_conf::device_client::DeviceClient;
use corosync_conf::host::Host as _;
use corosync_conf::machine::Machine;
use corosync_conf::totem;
use pacemaker_client::sbd;
use programs::Program;
use status::View;
use status::coverage::{Known, coverage};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use xml::Element;

const MAX_RULES_SHOWN: usize = 5;

/// Collects everything except the results of probing peers.
pub(crate) fn facts(config: &Path) -> Facts {
    let mut facts = Facts {
        node: Machine.nodename(),
        shares_host: paths::is_relocated(),
        config_path: config.display().to_string(),
        addresses: Machine.addresses(),
        clock_synchronised: sys::clock_synchronised(),
        is_virtual: is_virtual(),
        is_own_witness: DeviceClient::current() == Some(DeviceClient::Ours),
        disks: disks(),
        firewall: firewall(),
        selinux: selinux(),
        dlm_library: crate::dlm::load_library(),
        ..Facts::default()
    };
    read_config(config, &mut facts);
    for address in &facts.addresses {
        let path = format!("/sys/class/net/{}/mtu", address.interface);
        let mtu = std::fs::read_to_string(path).ok().and_then(|text| text.trim().parse().ok());
        if let Some(mtu) = mtu {
            facts.mtus.insert(address.interface.clone(), mtu);
        }
    }
    let listed = facts.listed().into_iter().flat_map(|node| node.addresses);
    let mut names: Vec<String> = listed.map(|(_, address)| address).collect();
    names.push(facts.node.clone());
    for name in names.into_iter().filter(|name| name.parse::<std::net::IpAddr>().is_err()) {
        let found = Machine.resolve(&name);
        facts.names.insert(name, found);
    }
    facts.key = needs_key(&facts).then(|| key_file(&facts));
    match engine() {
        Ok(engine) => facts.engine = Some(engine),
        Err(CsError::ACCESS) => facts.engine_access_denied = true,
        Err(error) => facts.engine_error = admin::daemons::absence::of_engine(error),
    }
    if facts.engine_error.is_none() && config == paths::COROSYNC_CONF.path() {
        facts.evidence = status::problems::evidence::of_engine(&admin::daemons::observe_engine());
    }
    let engine_runs =
        facts.engine.is_some() || facts.engine_access_denied || facts.engine_error.is_some();
    if !engine_runs {
        facts.start_blockers = start_blockers(&facts);
    }
    facts.cluster = cluster(engine_runs);
    if facts.cluster.as_ref().is_some_and(|cluster| cluster.options.watchdog) {
        let disk = sbd::disk_timeouts();
        let running_s = sbd::pid().and_then(|pid| sbd::running::Device::of(pid).ok()??.timeout_s);
        let configured_s = sbd::configured_timeout().seconds();
        facts.sbd_watchdog_s = running_s.or(disk.map(|it| it.watchdog_s)).or(Some(configured_s));
        facts.sbd_msgwait_s = disk.map(|it| it.msgwait_s);
    }
    facts
}

/// sbd starts and stops with corosync. While that is down, an enabled sbd counts as running.
fn local_sbd(corosync_runs: bool) -> Sbd {
    let would_start = || !corosync_runs && output("systemctl", &["is-enabled", "sbd"]).is_some();
    match sbd::pid().is_some() || would_start() {
        true => Sbd::Runs(sbd::configured_timeout()),
        false => Sbd::Absent,
    }
}

fn selinux() -> Vec<SelinuxLabel> {
    if !std::fs::read("/sys/fs/selinux/enforce").is_ok_and(|mode| mode.starts_with(b"1")) {
        return Vec::new();
    }
    let main = base::program::path();
    let label = |file: &str| {
        let program = main.ancestors().nth(2)?.join(file);
        let mut label = [0; 256];
        let length =
            rustix::fs::getxattr(&program, "security.selinux", &mut label[..]).unwrap_or(0);
        program.exists().then(|| SelinuxLabel {
            program: program.display().to_string(),
            is_daemon: DAEMONS.contains(&file),
            context: String::from_utf8_lossy(&label[..length]).trim_end_matches('\0').to_owned(),
        })
    };
    DAEMONS.into_iter().chain([MAIN]).filter_map(label).collect()
}

/// Only x86 has the CPU flag `hypervisor`. On other architectures, this runs `systemd-detect-virt`.
fn is_virtual() -> bool {
    let cpus = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let flags = cpus.lines().find(|line| line.starts_with("flags"));
    match flags {
        Some(flags) => flags.split_whitespace().any(|flag| flag == "hypervisor"),
        None => output("systemd-detect-virt", &["--vm"]).is_some(),
    }
}

/// Reads the local engine's delay measurements from the cmap statistics, as keys and values. Empty
/// if the engine has none or cannot be reached.
pub fn measurements_keys() -> BTreeMap<String, u64> {
    use corosync_client::cmap::{self, Cmap};
    let entries = Cmap::connect_to(cmap::Map::Stats)
        .and_then(|mut stats| stats.entries(measurements::PREFIX));
    let number =
        |(key, value): (String, cmap::Value)| Some((key, u64::try_from(value.as_i128()?).ok()?));
    entries.unwrap_or_default().into_iter().filter_map(number).collect()
}

fn read_config(config: &Path, facts: &mut Facts) {
    if !config.exists() {
        return;
    }
    facts.config = Some(corosync_conf::machine::read_config(config).map(|parsed| {
        facts.config_warnings = parsed.warnings;
        let mut map = Map::new();
        for (key, value) in parsed.keys {
            map.put(&key, value);
        }
        map
    }));
    if let Some(map) = facts.map() {
        let mut warnings = Vec::new();
        // `totem::read` adds derived keys, which the checks must not see.
        let validated = totem::read(&mut map.clone(), &Machine, &mut warnings);
        let group = validated.as_ref().ok().and_then(|config| config.mcast);
        facts.group = group.filter(std::net::IpAddr::is_multicast);
        facts.validated_node_id = Some(validated.map(|config| config.node_id));
        facts.config_warnings.extend(warnings);
    }
}

/// Only meaningful while corosync is stopped; otherwise corosync itself holds the port.
fn start_blockers(facts: &Facts) -> Vec<StartBlocker> {
    let Some(map) = facts.map() else { return Vec::new() };
    let state = map.get_text("system.state_dir");
    let state = state.map_or_else(|| paths::COROSYNC_STATE.to_owned(), |path| resolve_path(&path));
    let is_on = |key| map.get_text(key).is_some_and(|word| matches!(&*word, "yes" | "on"));
    let to_files = is_on("logging.to_logfile") || is_on("logging.to_file");
    let logs = map.iter("logging.").filter(|(key, _)| to_files && key.ends_with(".logfile"));
    let logs = logs.filter_map(|(_, value)| {
        let file = value.as_text()?;
        Some(("log", paths::resolve(&file).parent()?.display().to_string()))
    });
    let mut found: Vec<StartBlocker> = std::iter::once(("state", state))
        .chain(logs)
        .filter(|(_, path)| !path.is_empty() && !Path::new(path).is_dir())
        .map(|(purpose, path)| StartBlocker::Folder { purpose, path })
        .collect();
    found.dedup();
    let port = ring_port(facts);
    let is_taken = |address: &std::net::IpAddr| {
        std::net::UdpSocket::bind((*address, port))
            .is_err_and(|error| error.kind() == std::io::ErrorKind::AddrInUse)
    };
    let own = ring_addresses(facts).into_iter().map(|own| own.ip).filter(is_taken);
    found.extend(own.map(|address| StartBlocker::Port { address, port }));
    found
}

/// Resolves a configured path under the host's root, which `QUORATE_ROOT` can relocate.
fn resolve_path(path: &str) -> String {
    paths::resolve(path).display().to_string()
}

fn key_path(facts: &Facts) -> String {
    facts
        .text("totem.keyfile")
        .map_or_else(|| paths::COROSYNC_KEY.to_owned(), |path| resolve_path(&path))
}

/// The folders that the cluster writes to, and what it stores there.
const DISKS: [(&paths::HostPath, &str); 5] = [
    (&paths::PACEMAKER_STATE, "the CIB"),
    (&paths::CIB, "the CIB"),
    (&paths::COROSYNC_STATE, "the ring id"),
    (&paths::LOGS, "the logs"),
    (&paths::SHARED_MEMORY, "the buffers of its connections"),
];

pub(crate) fn disks() -> Vec<Disk> {
    let disk = |(place, purpose): (&'static paths::HostPath, &'static str)| {
        let path: &str = place;
        let stat = rustix::fs::statvfs(path).ok()?;
        Some(Disk { path, purpose, free: stat.f_bavail.saturating_mul(stat.f_frsize) })
    };
    // The CIB's folder is listed only if it is a file system of its own.
    let device = |path: &str| rustix::fs::stat(path).ok().map(|stat| stat.st_dev);
    let mut disks: Vec<Disk> = DISKS.into_iter().filter_map(disk).collect();
    disks.dedup_by_key(|disk| (disk.purpose, device(disk.path)));
    disks
}

fn key_file(facts: &Facts) -> KeyFile {
    use std::os::unix::fs::PermissionsExt as _;
    let path = key_path(facts);
    if let Some(key) = facts.text("totem.key") {
        let size = Ok(key.len() as u64);
        return KeyFile { path: "totem.key".into(), size, mode: 0o400 };
    }
    match std::fs::metadata(&path) {
        Ok(meta) => {
            KeyFile { path, size: Ok(meta.len()), mode: meta.permissions().mode() & 0o7777 }
        }
        Err(error) => KeyFile { path, size: Err(error.to_string()), mode: 0 },
    }
}

/// Reads the key for signing packets. It is never printed.
pub(crate) fn key(facts: &Facts) -> Option<Vec<u8>> {
    facts.key.as_ref()?;
    match facts.text("totem.key") {
        Some(key) => Some(key.into_bytes()),
        None => std::fs::read(key_path(facts)).ok(),
    }
}

/// Runs a program and returns its stdout, or `None` if it fails.
fn output(program: &str, args: &[&str]) -> Option<String> {
    Program::new(program).args(args).text(Duration::from_secs(60)).ok()
}

/// Lists rules that drop or reject packets. The user has to judge whether they affect the ring.
fn firewall() -> Vec<String> {
    let nft = output("nft", &["list", "ruleset"]).unwrap_or_default();
    let iptables = output("iptables", &["-S"]).unwrap_or_default();
    let drops = |line: &&str| {
        ["policy drop", " drop", " reject", "-j DROP", "-j REJECT", "INPUT DROP"]
            .iter()
            .any(|word| line.contains(word))
    };
    let mut rules: Vec<String> =
        nft.lines().chain(iptables.lines()).filter(drops).map(|l| l.trim().to_owned()).collect();
    rules.dedup();
    rules.truncate(MAX_RULES_SHOWN);
    rules
}

fn engine() -> Result<Engine, CsError> {
    let mut cfg = corosync_client::cfg::Cfg::connect()?;
    let links = cfg.ring_status().unwrap_or_default();
    let quorate = corosync_client::quorum::Quorum::connect()
        .ok()
        .filter(corosync_client::quorum::Quorum::has_provider)
        .and_then(|mut quorum| quorum.is_quorate().ok());
    let entries = corosync_client::cmap::Cmap::connect()
        .ok()
        .and_then(|mut cmap| cmap.entries("runtime.members.").ok())
        .unwrap_or_default();
    let id = |key: &str| key.split('.').nth(2)?.parse().ok().map(NodeId);
    let joined = |(key, value): &(String, _)| {
        let value: &corosync_client::cmap::Value = value;
        (value.as_str() == Some("joined")).then(|| id(key))?
    };
    let members: Vec<NodeId> = entries.iter().filter_map(joined).collect();
    let addresses = entries
        .iter()
        .filter(|(key, _)| key.ends_with(".ip"))
        .filter_map(|(key, value)| Some((id(key)?, first_address(value.as_str()?)?)))
        .filter(|(id, _)| members.contains(id))
        .collect();
    let links = links.into_iter().map(|link| (link.name, link.status)).collect();
    Ok(Engine {
        quorate,
        members,
        addresses,
        links,
        measurements: Measurements::from_keys(&measurements_keys()),
    })
}

/// Parses `r(0) ip(192.168.100.10) …`.
fn first_address(text: &str) -> Option<std::net::IpAddr> {
    let (_, rest) = text.split_once("ip(")?;
    rest.split_once(')')?.0.parse().ok()
}

/// The value of [`Cluster::source`] for a live CIB.
const LIVE: &str = "the running cluster";

/// Reads the CIB from the running cluster, falling back to the file on disk.
pub(crate) fn local_cluster() -> Option<Cluster> {
    cluster(true)
}

/// Reads the CIB from disk. If corosync is `running`, tries the CIB manager first.
fn cluster(running: bool) -> Option<Cluster> {
    let live = || {
        let mut source = CibLocation::local().open("doctor", OpenMode::ReadOnly).ok()?;
        Some((source.document().ok()?, LIVE.to_owned()))
    };
    let stored = || {
        let file = paths::CIB.path().join("cib.xml");
        let text = std::fs::read_to_string(&file).ok()?;
        Some((xml::parse(&text).ok()?, file.display().to_string()))
    };
    let (document, source) = if running { live().or_else(stored) } else { stored() }?;
    Some(summarize_cib(&document, source, &known(running)))
}

pub(crate) fn known(running: bool) -> Known {
    let votes = running.then(admin::problems::votes).flatten();
    let conf = corosync_conf::file::read().unwrap_or_default();
    let own = corosync_conf::identity::local_name(&conf, &Machine);
    Known { votes, sbd: Some((own, local_sbd(running))) }
}

fn sbd_devices(document: &Element) -> impl Iterator<Item = &Element> {
    let primitives = document.descendants().filter(|it| it.name() == "primitive");
    primitives.filter(|it| {
        it.get("type").is_some_and(|agent| status::coverage::SBD_AGENTS.contains(&agent))
    })
}

fn limits(device: &Element) -> impl Iterator<Item = (String, String, u32)> {
    let id = device.id().unwrap_or_default();
    sbd::fencing_limits(device).into_iter().map(move |(name, limit_s)| (id.into(), name, limit_s))
}

pub(crate) fn summarize_cib(document: &Element, source: String, known: &Known) -> Cluster {
    let connections = cib::connections::required(document);
    let key = (!connections.is_empty()).then(admin::remote_key::check);
    let nodes = document.at(&["configuration", "nodes"]);
    Cluster {
        is_live: source == LIVE,
        source,
        feature_set: document.get("crm_feature_set").unwrap_or_default().to_owned(),
        options: Options::read(&Values::without_rules(document)),
        coverage: coverage(&View::new(document.clone(), status::clock::now(), None), known),
        cib: document.clone(),
        read_at: status::clock::now(),
        nodes: nodes
            .into_iter()
            .flat_map(|section| section.children_named("node"))
            .filter_map(|node| node.get("uname").map(str::to_owned))
            .collect(),
        watchdog_wait_ms: Values::without_rules(document)
            .get(&cib::settings::FENCING_WATCHDOG_TIMEOUT)
            .0,
        sbd_devices: sbd_devices(document).filter_map(|it| it.id().map(str::to_owned)).collect(),
        sbd_limits: sbd_devices(document).flat_map(limits).collect(),
        connections,
        remote_key_error: key.and_then(Result::err).map(|error| error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cib::settings::Reader;

    #[test]
    fn addresses_of_members() {
        assert_eq!(
            first_address("r(0) ip(10.0.0.1) r(1) ip(10.1.0.1) "),
            Some([10, 0, 0, 1].into())
        );
        assert_eq!(first_address("r(0) ip()"), None);
    }

    #[test]
    fn the_doctor_reads_the_options_declared_for_it() {
        let differences = Reader::Doctor.check(|values| {
            Options::read(values);
        });
        assert!(differences.is_empty(), "{differences:?}");
    }

    #[test]
    fn the_cib_is_summarized() {
        let text = r#"<cib><configuration><crm_config><cluster_property_set id="a">
            <nvpair id="b" name="stonith-enabled" value="off"/>
            </cluster_property_set></crm_config><nodes><node id="1" uname="n1"/></nodes>
            <resources><primitive id="f" class="stonith" type="x"/></resources></configuration></cib>"#;
        let cluster =
            summarize_cib(&xml::parse(text).expect("xml"), String::new(), &Known::default());
        assert!(!cluster.options.fencing);
        assert!(cluster.coverage.usable_devices.contains("f"));
        assert_eq!(cluster.nodes, ["n1"]);
    }
}

//! What a node knows about its witness: the section `quorum.device` of `corosync.conf`, and the
//! credentials.

use std::collections::BTreeMap;
use std::time::Duration;

use base::paths::WITNESS_CREDENTIALS;
use corosync_conf::text::Conf;
use corosync_conf::timeouts::{DEVICE_SYNC_TIMEOUT_MS, DEVICE_TIMEOUT_MS, Timeouts};
use serde::{Deserialize, Serialize};
use witness::client::{Settings, Tests};
use witness::wire::{Algorithm, PORT, TieBreaker, Tls};

use crate::code::Fingerprint;
use crate::tls::Identity;

/// The file that all nodes of a cluster share. Without it, the quorum device is
/// `corosync-qdevice`'s.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Credentials {
    /// The witness's certificate, and the cluster's. `None` without TLS.
    pub tls: Option<(Fingerprint, Identity)>,
}

/// The configured nodes by id, and `config_version`.
pub(super) type Nodes = (BTreeMap<u32, String>, Option<u64>);

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Device {
    pub host: String,
    pub port: u16,
    /// `node` and `tls` are not set yet.
    pub client: Settings,
    pub commands: Vec<String>,
    pub test_timeout: Duration,
}

pub(crate) fn is_configured(conf: &[u8]) -> bool {
    Conf::parse(conf).is_ok_and(|conf| last(&conf, "quorum.device.model").is_some())
}

/// Whether `quorate-member` is the client of the quorum device on this node.
pub fn is_ours() -> bool {
    WITNESS_CREDENTIALS.path().exists()
}

pub(super) fn last(conf: &Conf, path: &str) -> Option<String> {
    conf.get(path).ok()?.pop().filter(|value| !value.is_empty())
}

fn parsed<T>(
    conf: &Conf,
    key: &str,
    expected: &str,
    parse: impl Fn(&str) -> Option<T>,
) -> Result<Option<T>, String> {
    let read = |text: String| {
        parse(&text).ok_or(format!("quorum.device.{key} is `{text}`; expected {expected}"))
    };
    last(conf, &format!("quorum.device.{key}")).map(read).transpose()
}

impl Device {
    /// `None` if the file has no quorum device. The defaults are those of corosync-qdevice(8).
    /// `watchdog_s` is the time that sbd needs to reset a node.
    pub fn read(conf: &Conf, watchdog_s: u32) -> Result<Option<Device>, String> {
        if parsed(conf, "model", "net", |it| (it == "net").then_some(()))?.is_none() {
            return Ok(None);
        }
        let time = |key: &str| {
            let ms = |it: &str| it.parse().ok().filter(|ms| *ms > 0).map(Duration::from_millis);
            parsed(conf, key, "milliseconds", ms)
        };
        let timeout = time("timeout")?.unwrap_or(Duration::from_millis(DEVICE_TIMEOUT_MS.into()));
        let sync_timeout =
            time("sync_timeout")?.unwrap_or(Duration::from_millis(DEVICE_SYNC_TIMEOUT_MS.into()));
        let algorithm = parsed(conf, "net.algorithm", "ffsplit or lms", |it| match it {
            "ffsplit" => Some(Algorithm::Ffsplit),
            "lms" => Some(Algorithm::Lms),
            _ => None,
        })?;
        let tie_breaker =
            parsed(conf, "net.tie_breaker", "lowest, highest or a node id", |it| match it {
                "lowest" => Some(TieBreaker::Lowest),
                "highest" => Some(TieBreaker::Highest),
                id => id.parse().ok().map(TieBreaker::Node),
            })?;
        let interval = time("heuristics.interval")?.unwrap_or(timeout * 3);
        let tests = parsed(conf, "heuristics.mode", "on, sync or off", |it| match it {
            "on" => Some(Tests::Commands(Some(interval))),
            "sync" => Some(Tests::Commands(None)),
            "off" => Some(Tests::None),
            _ => None,
        })?;
        let switch = |it: &str| matches!(it, "on" | "off").then_some(it == "on");
        let keeps_active =
            parsed(conf, "net.keep_active_partition_tie_breaker", "on or off", switch)?;
        let pairs = conf.pairs(&["quorum", "device", "heuristics"]).into_iter();
        let port = parsed(conf, "net.port", "a port", |it| it.parse().ok().filter(|it| *it > 0))?;
        Ok(Some(Device {
            host: last(conf, "quorum.device.net.host")
                .ok_or("quorum.device.net.host is not set")?,
            port: port.unwrap_or(PORT),
            client: Settings {
                cluster: last(conf, "totem.cluster_name").ok_or("totem.cluster_name is not set")?,
                node: 0,
                tls: Tls::Off,
                algorithm: algorithm.unwrap_or(Algorithm::Ffsplit),
                tie_breaker: tie_breaker.unwrap_or_default(),
                keeps_active: keeps_active.unwrap_or(true),
                timeout,
                settled: Duration::from_millis(
                    Timeouts::of_conf(conf).with_watchdog(watchdog_s).settled_ms().into(),
                ),
                tests: tests.unwrap_or(Tests::Services),
                waits_for_all: last(conf, "quorum.wait_for_all").is_some_and(|it| it == "1"),
            },
            commands: pairs.filter(|(key, _)| key.starts_with("exec_")).map(|it| it.1).collect(),
            // The witness may need the rest of the time to drop a silent node.
            test_timeout: time("heuristics.sync_timeout")?.unwrap_or(sync_timeout / 3),
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(device: &str) -> Result<Option<Device>, String> {
        let text = format!("totem {{\ncluster_name: web\n}}\nquorum {{\n{device}}}\n");
        Device::read(&Conf::parse(text.as_bytes()).unwrap(), 90)
    }

    #[test]
    fn upstreams_section_is_read() {
        assert_eq!(read(""), Ok(None));
        let section = "device {\nmodel: net\nnet {\nhost: w\ntie_breaker: 2\n}\nheuristics {\n\
                       mode: sync\nexec_a: ping -c 1 gw\n}\n}\n";
        let device = read(section).unwrap().unwrap();
        assert_eq!((device.port, &device.commands[..]), (5403, &["ping -c 1 gw".to_owned()][..]));
        let client = device.client;
        assert_eq!(client.settled, Duration::from_secs(100));
        assert_eq!(
            (client.tie_breaker, client.tests),
            (TieBreaker::Node(2), Tests::Commands(None))
        );
        let error = read(&section.replace(": 2", ": low")).unwrap_err();
        assert!(error.starts_with("quorum.device.net.tie_breaker is `low`"), "{error}");
    }
}

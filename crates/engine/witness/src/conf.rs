//! Reads and writes the section `quorum.device` of `corosync.conf`.

use std::time::Duration;

use corosync_conf::text::{Conf, EditError};
use corosync_conf::timeouts::{DEVICE_SYNC_TIMEOUT_MS, DEVICE_TIMEOUT_MS, Timeouts};

use crate::client::{Settings, Tests};
use crate::wire::{Algorithm, PORT, TieBreaker, Tls};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Device {
    pub host: String,
    pub port: u16,
    /// `node` and `tls` are not set yet.
    pub client: Settings,
    pub commands: Vec<String>,
    pub test_timeout: Duration,
}

pub fn is_configured(conf: &[u8]) -> bool {
    Conf::parse(conf).is_ok_and(|conf| conf.last("quorum.device.model").is_some())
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
    conf.last(&format!("quorum.device.{key}")).map(read).transpose()
}

impl Device {
    /// `None` if the file has no quorum device. The defaults are those of corosync-qdevice(8).
    /// `watchdog_s` is the time that sbd needs to reset a node, or 0 without sbd.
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
        let settled_ms = Timeouts::of_conf(conf).with_watchdog(watchdog_s).settled_ms();
        Ok(Some(Device {
            host: conf.last("quorum.device.net.host").ok_or("quorum.device.net.host is not set")?,
            port: port.unwrap_or(PORT),
            client: Settings {
                cluster: conf.last("totem.cluster_name").ok_or("totem.cluster_name is not set")?,
                node: 0,
                tls: Tls::Off,
                algorithm: algorithm.unwrap_or(Algorithm::Ffsplit),
                tie_breaker: tie_breaker.unwrap_or_default(),
                keeps_active: keeps_active.unwrap_or(true),
                timeout,
                settled: Duration::from_millis(if watchdog_s == 0 { 0 } else { settled_ms.into() }),
                tests: tests.unwrap_or(Tests::Services),
                votes: conf.last("quorum.device.votes").map(|it| it.parse().unwrap_or(0)),
                waits_for_all: conf.last("quorum.wait_for_all").is_some_and(|it| it == "1"),
            },
            commands: pairs.filter(|(key, _)| key.starts_with("exec_")).map(|it| it.1).collect(),
            // The witness may need the rest of the time to drop a silent node.
            test_timeout: time("heuristics.sync_timeout")?.unwrap_or(sync_timeout / 3),
        }))
    }
}

/// The optional values are those of `corosync.conf`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Request {
    pub host: String,
    /// Without it, TLS is off.
    pub code: Option<String>,
    pub port: Option<String>,
    pub algorithm: Option<String>,
    pub tie_breaker: Option<String>,
    /// Commands that replace the built-in test.
    pub heuristics: Vec<String>,
    pub heuristics_mode: Option<String>,
}

impl Request {
    fn tls(&self) -> &'static str {
        if self.code.is_some() { "required" } else { "off" }
    }

    /// Checks the values without a cluster.
    pub fn check(&self) -> Result<(), String> {
        with_witness(b"totem {\ncluster_name: any\n}\nquorum {\n}\n", self, 1000).map(drop)
    }
}

/// Returns the new file, and its device.
pub fn with_witness(
    old: &[u8],
    request: &Request,
    token_ms: u32,
) -> Result<(Vec<u8>, Device), String> {
    let mut conf = Conf::parse(old).map_err(|error| error.to_string())?;
    if is_configured(old) {
        return Err("the cluster has a quorum device already; `quorate cluster remove-witness` \
                    removes it, and `quorate cluster replace-witness` replaces it"
            .into());
    }
    for key in ["expected_votes", "last_man_standing", "auto_tie_breaker", "allow_downscale"] {
        if conf.last(&format!("quorum.{key}")).is_some_and(|value| value != "0") {
            return Err(format!(
                "quorum.{key} cannot be combined with a witness; remove it from corosync.conf on \
                 all nodes, and restart them one at a time"
            ));
        }
    }
    if conf.get("nodelist.node.quorum_votes").is_ok_and(|all| all.iter().any(|it| it != "1")) {
        return Err("a witness needs one vote for each node; remove quorum_votes".into());
    }
    edit(&mut conf, request, Timeouts::of_token(token_ms)).map_err(|error| error.to_string())?;
    let device = Device::read(&conf, 0)?.ok_or("corosync.conf has no section `quorum`")?;
    let count = conf.nodes().len();
    if device.client.algorithm == Algorithm::Ffsplit && count > 1 && count % 2 == 1 {
        return Err(format!(
            "{count} nodes have a majority without a witness, and with one they would depend on \
             it. To let the last node continue alone, add --algorithm lms"
        ));
    }
    Ok((conf.text(), device))
}

fn edit(conf: &mut Conf, request: &Request, timeouts: Timeouts) -> Result<(), EditError> {
    let algorithm = request.algorithm.as_deref().unwrap_or("ffsplit");
    let has_commands = !request.heuristics.is_empty();
    let values = [
        ("model", Some("net")),
        // With lms, the engine derives the votes from the number of nodes.
        ("votes", (algorithm != "lms").then_some("1")),
        ("timeout", Some(&timeouts.witness.to_string())),
        ("sync_timeout", Some(&timeouts.witness_sync.to_string())),
        ("net.host", Some(&request.host)),
        ("net.port", request.port.as_deref()),
        ("net.tls", Some(request.tls())),
        ("net.algorithm", Some(algorithm)),
        ("net.tie_breaker", request.tie_breaker.as_deref()),
        ("heuristics.mode", request.heuristics_mode.as_deref().or(has_commands.then_some("sync"))),
    ];
    conf.remove_section(&["quorum", "device"])?;
    for (key, value) in values {
        value.map_or(Ok(()), |value| {
            conf.set_with_sections(&format!("quorum.device.{key}"), value)
        })?;
    }
    for (command, number) in request.heuristics.iter().zip(1..) {
        conf.set(&format!("quorum.device.heuristics.exec_{number}"), command)?;
    }
    conf.update_two_node()
}

/// Returns the file with the request's host, port and TLS, and its device. The votes stay the same.
pub fn with_other_witness(old: &[u8], request: &Request) -> Result<(Vec<u8>, Device), String> {
    let edit = || {
        let mut conf = Conf::parse(old)?;
        conf.set_with_sections("quorum.device.net.host", &request.host)?;
        conf.set("quorum.device.net.port", request.port.as_ref().unwrap_or(&PORT.to_string()))?;
        conf.set("quorum.device.net.tls", request.tls())?;
        Ok(conf)
    };
    let conf = edit().map_err(|error: EditError| error.to_string())?;
    let device = Device::read(&conf, 0)?
        .ok_or("the cluster has no witness; `quorate cluster add-witness` adds one")?;
    Ok((conf.text(), device))
}

pub fn without_witness(old: &[u8]) -> Result<Vec<u8>, EditError> {
    let mut conf = Conf::parse(old)?;
    conf.remove_section(&["quorum", "device"])?;
    conf.update_two_node()?;
    Ok(conf.text())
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
        assert_eq!(client.settled, Duration::from_secs(105));
        assert_eq!(
            (client.tie_breaker, client.tests),
            (TieBreaker::Node(2), Tests::Commands(None))
        );
        let error = read(&section.replace(": 2", ": low")).unwrap_err();
        assert!(error.starts_with("quorum.device.net.tie_breaker is `low`"), "{error}");
    }

    fn conf(nodes: usize, quorum: &str) -> Vec<u8> {
        let nodes = "    node {\n    }\n".repeat(nodes);
        format!(
            "totem {{\n    cluster_name: web\n}}\nnodelist {{\n{nodes}}}\n\
             quorum {{\n    provider: corosync_votequorum\n{quorum}}}\n"
        )
        .into_bytes()
    }

    #[test]
    fn a_witness_replaces_two_node_and_back() {
        let request = Request { host: "w".into(), code: Some(String::new()), ..Request::default() };
        let old = conf(2, "    two_node: 1\n");
        let (new, _) = with_witness(&old, &request, 1000).unwrap();
        let section = "    two_node: 0
    device {
        model: net
        votes: 1
        timeout: 3000
        sync_timeout: 6000
        net {
            host: w
            tls: required
            algorithm: ffsplit
        }
    }
";
        assert_eq!(String::from_utf8_lossy(&new), String::from_utf8_lossy(&conf(2, section)));
        assert_eq!(without_witness(&new), Ok(old));
        for (conf, reason) in [
            (new, "already"),
            (conf(3, ""), "--algorithm lms"),
            (conf(2, "auto_tie_breaker: 1\n"), "cannot be combined"),
        ] {
            assert!(with_witness(&conf, &request, 1000).unwrap_err().contains(reason), "{reason}");
        }
    }
}

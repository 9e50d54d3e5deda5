//! Isolates this node with firewall rules that drop its ring traffic in both directions.

use std::io::{BufRead as _, BufReader};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};

use corosync_conf::cmap::Map;
use corosync_conf::totem::{self, TotemConfig};

use crate::conf_file;

#[derive(Clone, PartialEq, Eq, Debug)]
struct RingPort {
    is_v6: bool,
    protocol: &'static str,
    port: u16,
}

/// The ports that the ring uses. They are the same on all nodes.
fn ring_ports(config: &TotemConfig) -> Vec<RingPort> {
    let Some(knet) = &config.knet else {
        return vec![RingPort { is_v6: config.bind.is_ipv6(), protocol: "udp", port: config.port }];
    };
    let ring_port = |link: &corosync_conf::knet::Link| RingPort {
        is_v6: link.local.is_ipv6(),
        protocol: if link.carrier == Default::default() { "udp" } else { "sctp" },
        port: link.port,
    };
    knet.links.iter().map(ring_port).collect()
}

/// Shell commands that insert (`-I`) or delete (`-D`) the rules.
fn rules(ring_ports: &[RingPort], option: &str) -> Vec<String> {
    let rule = |ring_port: &RingPort, chain: &str| {
        let program = if ring_port.is_v6 { "ip6tables" } else { "iptables" };
        format!(
            "{program} -w {option} {chain} -p {} --dport {} -j DROP",
            ring_port.protocol, ring_port.port
        )
    };
    ring_ports
        .iter()
        .flat_map(|ring_port| ["INPUT", "OUTPUT"].map(|chain| rule(ring_port, chain)))
        .collect()
}

/// A shell script that inserts the rules, prints `blocked`, and deletes them when its stdin closes.
/// The rules are therefore removed even if this process is killed.
fn block_script(ring_ports: &[RingPort]) -> String {
    format!(
        "trap '' INT HUP TERM; {}; {} && echo blocked && read -r _; open",
        format_args!("open() {{ {}; }}", rules(ring_ports, "-D").join("; ")),
        rules(ring_ports, "-I").join(" && ")
    )
}

/// Active firewall rules, held by the script that inserted them. Dropping this value removes them.
#[derive(Debug)]
pub(super) struct Firewall(Child);

impl Firewall {
    /// Builds the script for [`Firewall::block`] from `corosync.conf`.
    pub(super) fn plan() -> Result<String, String> {
        let parsed = corosync_conf::machine::read_config(conf_file::PATH.path())?;
        let mut map = Map::new();
        for (key, value) in parsed.keys {
            map.put(&key, value);
        }
        let config = totem::read(&mut map, &corosync_conf::machine::Machine, &mut Vec::new())?;
        let ring_ports = ring_ports(&config);
        Ok(block_script(&ring_ports))
    }

    /// Starts the script from [`Firewall::plan`] and waits until it has inserted the rules.
    pub(super) fn block(line: String) -> Result<Firewall, String> {
        #[expect(clippy::disallowed_methods, reason = "the script must outlive a killed test")]
        let mut command = Command::new("/bin/sh");
        command.args(["-c", &line]).stdin(Stdio::piped()).stdout(Stdio::piped());
        // The script must survive a signal to our process group, such as `timeout` sends.
        command.process_group(0);
        let mut child = command.spawn().map_err(|error| format!("cannot run /bin/sh: {error}"))?;
        let mut output = String::new();
        if let Some(stdout) = child.stdout.take() {
            // A read error leaves the line empty, which is handled below.
            let _ = BufReader::new(stdout).read_line(&mut output);
        }
        let firewall = Firewall(child);
        if output.trim() == "blocked" {
            return Ok(firewall);
        }
        Err("the ring's ports could not be blocked, because iptables or ip6tables failed (see its \
             error above); the test requires root and the package iptables"
            .into())
    }
}

impl Drop for Firewall {
    fn drop(&mut self) {
        drop(self.0.stdin.take());
        // There is no way to recover if the script fails.
        let _ = self.0.wait();
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn rules_are_always_removed() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().to_owned();
        let (log, program) = (dir.join("log"), dir.join("iptables"));
        let ring_port = |port| RingPort { is_v6: false, protocol: "udp", port };
        // Only the fake iptables is on the PATH, so the host's firewall is never changed.
        let line = |ports: &[u16]| {
            let ring_ports: Vec<RingPort> = ports.iter().map(|port| ring_port(*port)).collect();
            format!("PATH={}; {}", dir.display(), block_script(&ring_ports))
        };
        // The fake iptables logs its arguments, and fails for port 1 (`$7` is the port).
        let text = format!("#!/bin/sh\necho \"$*\" >>{}\n[ \"$7\" != 1 ]\n", log.display());
        std::fs::write(&program, text).unwrap();
        std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
        let output = || {
            let text = std::fs::read_to_string(&log).unwrap_or_default();
            std::fs::write(&log, "").unwrap();
            text
        };
        let firewall = Firewall::block(line(&[5405])).unwrap();
        let rules = |option: &str| {
            format!(
                "-w {option} INPUT -p udp --dport 5405 -j DROP\n\
                 -w {option} OUTPUT -p udp --dport 5405 -j DROP\n"
            )
        };
        assert_eq!(output(), rules("-I"));
        drop(firewall);
        assert_eq!(output(), rules("-D"));
        // Blocking the second port fails, so the first must be unblocked.
        let why = Firewall::block(line(&[5405, 1])).unwrap_err();
        assert!(why.starts_with("the ring's ports could not be blocked"), "{why}");
        assert!(output().contains(&rules("-D")));
    }
}

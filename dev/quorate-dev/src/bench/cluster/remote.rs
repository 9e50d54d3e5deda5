//! Benchmarks many remote nodes: connecting, idling, and failover of their connections.

use std::io;
use std::path::Path;
use std::time::Instant;

use xml::Element;

use super::{Cluster, TIMEOUT};
use crate::acceptance::wait::listens;
use crate::bench::Side;
use lab::demo::engine_conf_with_token;
use lab::{address, name, wait_until};

impl Cluster<'_> {
    pub(super) fn with_remote_nodes(&mut self, tree: &Path, remote: usize) -> io::Result<()> {
        let nodes = self.size.nodes;
        let daemon = self.remote_daemon()?;
        for n in 1..=nodes {
            self.install_key(n)?;
        }
        for n in nodes + 1..=nodes + remote {
            self.lab.reset(n, &engine_conf_with_token(nodes, std::time::Duration::from_secs(1)))?;
            self.lab.set_tree(n, tree, self.side == Side::Ours);
            self.install_key(n)?;
            self.lab.power_on(n)?;
            self.lab.start(n, &[&daemon], "/var/log/pacemaker-remoted.out")?;
        }
        for n in nodes + 1..=nodes + remote {
            wait_until(TIMEOUT, || {
                self.lab.sh(n, &listens(3121)).is_ok_and(|output| output.is_ok())
            })
            .ok_or_else(|| {
                io::Error::other(format!("the remote daemon of {} does not listen", name(n)))
            })?;
        }
        let dc = self.find_dc()?;
        let holder = (1..=nodes).rev().find(|n| *n != dc).unwrap_or(nodes);
        self.step("all connected, a clone runs on each", |c| {
            c.replace(&connections(nodes, remote, holder), &[])?;
            c.all_online(dc, remote)?;
            c.idle(dc)
        })?;
        self.measure_idle()?;
        self.step("the node with half of the connections lost", |c| {
            c.lab.power_off(holder)?;
            c.members(dc, nodes - 1)?;
            c.all_online(dc, remote)?;
            c.idle(dc)
        })
    }

    /// Returns the remote daemon's path. Debian's package conflicts with `pacemaker`, so its daemon
    /// may be unpacked in a directory that the hosts cannot see.
    fn remote_daemon(&self) -> io::Result<String> {
        const OURS: &str = "/usr/sbin/pacemaker-remoted";
        if self.side == Side::Ours {
            return Ok(OURS.to_owned());
        }
        let place = std::env::var("QUORATE_REMOTED").unwrap_or_else(|_| OURS.to_owned());
        fs_err::copy(&place, self.lab.shared().join("pacemaker-remoted")).map_err(|error| {
            io::Error::new(
                error.kind(),
                format!(
                    "cannot copy Debian's pacemaker-remoted from {place}: {error}; set \
                     QUORATE_REMOTED to the path of that program"
                ),
            )
        })?;
        Ok("/run/lab/pacemaker-remoted".to_owned())
    }

    fn install_key(&self, n: usize) -> io::Result<()> {
        let folder = self.lab.host(n).disk().join("etc/pacemaker");
        fs_err::create_dir_all(&folder)?;
        fs_err::write(folder.join("authkey"), "a key for measurements, which is not a secret")
    }

    /// Waits until the given number of remote nodes is online.
    fn all_online(&self, n: usize, remote: usize) -> io::Result<()> {
        let begun = Instant::now();
        let mut online_count = 0;
        wait_until(TIMEOUT, || {
            online_count =
                self.lab.sh(n, "timeout 30 crm_mon -1").map_or(0, |output| online(&output.text));
            online_count == remote
        })
        .map(drop)
        .ok_or_else(|| {
            let seconds = begun.elapsed().as_secs();
            io::Error::other(format!(
                "only {online_count} of {remote} remote nodes are online after {seconds} s"
            ))
        })
    }
}

/// Counts the online remote nodes in the output of `crm_mon -1`.
fn online(text: &str) -> usize {
    text.lines()
        .find_map(|line| line.trim().strip_prefix("* RemoteOnline: ["))
        .map_or(0, |names| names.trim_end_matches(']').split_whitespace().count())
}

/// A CIB with the remote connections, half of which prefer host `holder`, and a clone.
fn connections(nodes: usize, remote: usize, holder: usize) -> String {
    let mut resources = Element::new("resources");
    let mut constraints = Element::new("constraints");
    let operation = |of: &str, interval: &str| {
        let op = Element::new("op").with("id", format!("{of}-m")).with("name", "monitor");
        Element::new("operations").with_child(op.with("interval", interval).with("timeout", "30s"))
    };
    for n in nodes + 1..=nodes + remote {
        let id = format!("r{n}");
        let server = Element::new("nvpair")
            .with("id", format!("{id}-s"))
            .with("name", "server")
            .with("value", address(n).to_string());
        let parameters = Element::new("instance_attributes").with("id", format!("{id}-i"));
        resources.push(
            primitive(&id, "remote")
                .with_child(parameters.with_child(server))
                .with_child(operation(&id, "30s")),
        );
        if n % 2 == 0 {
            constraints.push(
                Element::new("rsc_location")
                    .with("id", format!("{id}-l"))
                    .with("rsc", id)
                    .with("node", name(holder))
                    .with("score", "100"),
            );
        }
    }
    let service = primitive("svc", "Dummy").with_child(operation("svc", "60s"));
    resources.push(Element::new("clone").with("id", "all").with_child(service));
    let configuration = Element::new("configuration").with_child(resources).with_child(constraints);
    Element::new("cib").with_child(configuration).to_text()
}

fn primitive(id: &str, kind: &str) -> Element {
    Element::new("primitive")
        .with("id", id)
        .with("class", "ocf")
        .with("provider", "pacemaker")
        .with("type", kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remote_nodes_are_counted() {
        let text = "Node List:\n  * Online: [ a b ]\n  * RemoteOnline: [ r1 r2 r3 ]\n";
        assert_eq!(online(text), 3);
        assert_eq!(online("  * RemoteOFFLINE: [ r1 ]\n"), 0);
    }

    #[test]
    fn half_of_the_connections_belong_to_one_node() {
        let text = connections(3, 100, 2);
        assert_eq!(text.matches("type=\"remote\"").count(), 100);
        assert_eq!(text.matches("node=\"pacemaker02\"").count(), 50);
    }
}

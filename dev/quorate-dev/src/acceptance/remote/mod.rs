//! Tests remote nodes and guest nodes. Two hosts form the cluster; the third runs only
//! `pacemaker-remoted`.
//!
//! [`ours`] and [`fenced`] use only our daemons; [`debian`] mixes them with Debian's. Containers
//! have a separate scenario, [`bundles`].

pub(super) mod bundles;
pub(super) mod debian;
mod fenced;
pub(super) mod host_events;
mod ours;

use std::io;

use super::{MODERN_CONF, Runner};

/// The host outside of the cluster.
pub(super) const REMOTE_HOST: usize = 3;

const DAEMON: &str = "/usr/sbin/pacemaker-remoted";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    ours::run(runner)?;
    fenced::run(runner)?;
    debian::run(runner)
}

/// [`MODERN_CONF`] without its third node, and with `two_node` quorum.
fn two_nodes() -> String {
    let third = MODERN_CONF.find("    node {\n        ring0_addr: 192.168.100.12").unwrap_or(0);
    let (nodes, rest) = MODERN_CONF.split_at(third);
    let rest = rest.split_once("    }\n").map_or("", |(_, rest)| rest);
    format!("{nodes}{rest}")
        .replace("quorum {\n", "quorum {\n    two_node: 1\n    wait_for_all: 0\n")
}

/// Powers the hosts on with the same Pacemaker Remote key, without starting daemons.
fn hosts_with_a_key(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=3 {
        runner.lab.power_on(n)?;
        install_key(runner, n, "a key for tests, which is not a secret")?;
    }
    Ok(())
}

fn install_key(runner: &Runner, n: usize, key: &str) -> io::Result<()> {
    let folder = runner.lab.host(n).disk().join("etc/pacemaker");
    fs_err::create_dir_all(&folder)?;
    fs_err::write(folder.join("authkey"), key)
}

/// Waits until the daemon listens. Debian's first searches for a prime number, which can take longer
/// than the connection's start may.
pub(super) fn start_remoted(runner: &mut Runner, command: &[&str]) -> io::Result<()> {
    runner.lab.start(REMOTE_HOST, command, "/var/log/pacemaker-remoted.out")?;
    runner.await_port("the remote daemon", REMOTE_HOST, 3121);
    Ok(())
}

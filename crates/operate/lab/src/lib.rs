//! Simulates several hosts on one machine, for the demo, acceptance tests and benchmarks. It needs
//! only this executable. If namespaces are unavailable, hosts are ordinary processes ([`plain`]).
//!
//! A *lab* is a set of such hosts, and the process that controls it is its *director*. A *tree* is
//! an installation of Quorate that is overlaid on a host's `/usr`. Start reading at [`lab`]
//! (operations on hosts), then [`sandbox`] (isolation and cleanup).

pub mod acceptance;
pub mod bench;
pub mod cable;
pub mod client;
pub mod demo;
pub mod lab;
pub mod netlink;
pub mod plain;
pub mod root;
pub mod sandbox;
pub mod shown;
pub mod system;
pub mod timeline;
pub mod units;
mod xorshift;

mod bench_cluster;
mod bench_engine;
mod bench_scheduler;
mod bench_services;
mod bench_tools;
mod control;
mod remote;
mod talk;

use base::Applet;

/// The commands this crate contributes to the `quorate` executable.
pub fn applets() -> Vec<Applet> {
    [
        ("demo", control::demo as fn(&[String]) -> i32),
        ("acceptance", control::acceptance),
        ("bench", control::bench),
        ("lab", control::lab),
        ("lab-sandbox", control::sandbox),
        ("lab-director", control::director),
        ("lab-guardian", control::supervisor),
        ("lab-node", control::node),
        ("lab-host", control::host),
        ("lab-init", control::init),
        ("lab-exec", control::exec),
        ("lab-systemd", units::main),
        ("lab-talk", talk::main),
        ("lab-services", bench_services::measure),
        ("lab-sshd", remote::server),
        ("lab-shown", control::shown),
        ("lab-ssh", remote::ssh),
        ("lab-scp", remote::scp),
    ]
    .map(|(name, run)| Applet { name, dir: "", run })
    .to_vec()
}

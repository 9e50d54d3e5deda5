//! Simulates several hosts on one machine, for the demo, `quorate lab` and the tests of
//! `quorate-dev`. If namespaces are unavailable, hosts are ordinary processes ([`plain`]).
//!
//! A *lab* is a set of such hosts, and the process that controls it is its *director*. A *tree* is
//! an installation of Quorate that is overlaid on a host's `/usr`. Start reading at [`Lab`]
//! (operations on hosts), then [`sandbox`] (isolation and cleanup).
#![allow(clippy::disallowed_methods, reason = "the lab supervises processes, and paces its demo")]

pub mod cable;
pub mod client;
pub mod control;
pub mod demo;
pub mod fence;
mod lab;
pub mod netlink;
pub mod plain;
pub mod root;
pub mod sandbox;
pub mod timeline;
pub mod xorshift;

use base::Applet;

pub use lab::*;

/// The commands this crate contributes to the `quorate` executable.
pub fn applets() -> Vec<Applet> {
    let own = [
        Applet { name: "demo", dir: "", run: control::demo },
        Applet { name: "lab", dir: "", run: control::lab },
        Applet {
            name: "lab-director",
            dir: "",
            run: |args| control::director(args, control::own_task),
        },
    ];
    [&own[..], &steps()].concat()
}

/// The commands with which a lab runs its own executable. The director's is not among them.
pub fn steps() -> [Applet; 6] {
    [
        ("lab-sandbox", control::sandbox as fn(&[String]) -> i32),
        ("lab-guardian", control::supervisor),
        ("lab-node", control::node),
        ("lab-host", control::host),
        ("lab-init", control::init),
        ("lab-exec", control::exec),
    ]
    .map(|(name, run)| Applet { name, dir: "", run })
}

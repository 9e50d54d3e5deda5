//! Checks whether this node could run each resource, fence each peer, and join after a reboot.
//! The checks change nothing.
//!
//! The node's worker starts the [`applet`], which publishes a report. `status::readiness` derives the
//! answers from the reports of all nodes. `quorate import --check` calls the [`Checker`] directly.

mod addresses;
mod alerts;
mod applet;
mod boot;
mod checker;
mod commands;
mod digests;
mod fence_devices;
mod fence_pace;
mod files;
mod host;
mod mounts;
mod processes;
mod proposals;
mod reach;
mod rejoin;
mod resource;
mod results;
mod round;
mod state;
mod survey;
#[cfg(test)]
mod tests;
mod unit_extras;
mod units;
mod usage;
mod validation;

pub use checker::{Checker, Purpose, of_change};
pub use files::program;
pub use proposals::{Proposals, proposals};
pub use resource::{Resource, resources};

pub fn applets() -> Vec<base::Applet> {
    vec![base::Applet { name: pacemaker_client::readiness::PROGRAM, dir: "", run: applet::main }]
}

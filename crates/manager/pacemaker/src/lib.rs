//! The Pacemaker daemons, one module each, and the code they share.

pub mod alerts;
pub mod attrd;
pub mod based;
pub mod cluster;
pub mod controld;
pub mod daemon;
pub mod execd;
pub mod fenced;
mod flight;
pub mod journal;
mod logging;
pub mod pacemakerd;
pub mod remoted;
pub mod schedulerd;
pub mod service;
mod state_file;
pub mod watchdog;
mod worker;

use base::Applet;

/// The commands this crate contributes to the `quorate` executable.
pub fn applets() -> Vec<Applet> {
    let daemon = |name, run| Applet { name, dir: "lib/pacemaker", run };
    let mut applets = vec![
        daemon("pacemaker-based", based::shell::main),
        // `cib`, `attrd`, `crmd`, `pengine` and `pacemaker_remoted` are Pacemaker's legacy names.
        daemon("cib", based::shell::main),
        daemon("pacemaker-attrd", attrd::shell::main),
        daemon("attrd", attrd::shell::main),
        daemon("pacemaker-controld", controld::shell::main),
        daemon("crmd", controld::shell::main),
        daemon("pacemaker-execd", execd::shell::main),
        daemon("pacemaker-fenced", fenced::shell::main),
        daemon("pacemaker-schedulerd", schedulerd::shell::main),
        daemon("pengine", schedulerd::shell::main),
        Applet { name: "pacemakerd", dir: "sbin", run: pacemakerd::shell::main },
        Applet { name: "pacemaker-remoted", dir: "sbin", run: remoted::shell::main },
        Applet { name: "pacemaker_remoted", dir: "sbin", run: remoted::shell::main },
    ];
    applets.extend(agents::builtin::applets());
    applets
}

//! The lab's power switch. Its fence agent leaves a request in the shared directory, and reports
//! success when the director has powered the host off and removed the request.

use std::io;

use fs_err as fs;

use crate::lab::{Lab, name};

/// The name of the fence agent.
pub const AGENT: &str = "fence_lab_request";

/// A host that was powered off on request.
#[derive(Debug, Clone, Copy)]
pub struct Fenced {
    pub host: usize,
    /// Whether the action was `reboot`. The caller decides when the host boots.
    pub is_reboot: bool,
}

/// Installs the agent on a powered-off host.
pub fn install(lab: &Lab, n: usize) -> io::Result<()> {
    lab.add_to_usr(n, &format!("sbin/{AGENT}"), include_str!("fence_lab_request"))
}

/// Powers off the hosts whose fencing was requested.
pub fn serve(lab: &mut Lab) -> io::Result<Vec<Fenced>> {
    let mut fenced = Vec::new();
    for host in 1..=lab.hosts().len() {
        let request = lab.shared().join(format!("fence-{}", name(host)));
        // An empty request is still being written.
        let action = fs::read_to_string(&request).unwrap_or_default();
        if !action.is_empty() {
            lab.power_off(host)?;
            fs::remove_file(request)?;
            fenced.push(Fenced { host, is_reboot: action.trim() == "reboot" });
        }
    }
    Ok(fenced)
}

/// Like [`serve`], and completes each reboot.
pub(crate) fn serve_and_boot(lab: &mut Lab) -> io::Result<()> {
    for fenced in serve(lab)?.into_iter().filter(|it| it.is_reboot) {
        lab.power_on(fenced.host)?;
        lab.start_cluster(fenced.host)?;
    }
    Ok(())
}

//! What only the node that has the turn can know: whether it has booted, and whether its command runs.

use std::{fs, io};

use status::jobs::Job;
use status::jobs::turn::{Holder, Process, Turn};
use xml::Element;

/// The host that decides on a step. The default is a host outside the cluster.
#[derive(Clone, Debug, Default)]
pub struct DecidingHost {
    /// Its name in the cluster.
    pub node: String,
    /// The kernel's boot id, which changes with each boot.
    pub boot: String,
    /// The process that holds the turn does not run on this host.
    pub is_command_gone: bool,
}

impl DecidingHost {
    /// `node` is the name of this host in the cluster.
    pub fn read(node: &str, cib: &Element) -> DecidingHost {
        let boot = boot_id();
        let is_command_gone = match Turn::of(cib) {
            Ok(Some(Turn { holder: Holder::Command { process, .. }, node: at, .. }))
                if at == node =>
            {
                process.boot != boot || has_ended(&process)
            }
            _ => false,
        };
        DecidingHost { node: node.to_owned(), boot, is_command_gone }
    }
}

fn boot_id() -> String {
    fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default().trim().to_owned()
}

/// `None` for a zombie.
fn running(pid: &str) -> io::Result<Option<Process>> {
    let stat = fs::read(format!("/proc/{pid}/stat"))?;
    let stat = String::from_utf8_lossy(&stat);
    let parse = || {
        // The program's name, field 2 in proc(5), may contain blanks and parentheses.
        let mut fields = stat.rsplit_once(") ")?.1.split(' ');
        let (state, started) = (fields.next()?, fields.nth(18)?.parse().ok()?);
        let pid = stat.split(' ').next()?.parse().ok()?;
        Some((state != "Z").then(|| Process { boot: boot_id(), pid, started }))
    };
    parse().ok_or_else(|| io::ErrorKind::InvalidData.into())
}

pub fn this_process() -> io::Result<Process> {
    running("self")?.ok_or_else(|| io::ErrorKind::InvalidData.into())
}

fn has_ended(process: &Process) -> bool {
    match running(&process.pid.to_string()) {
        Ok(found) => found.as_ref() != Some(process),
        // The mount option `hidepid` hides the processes of other users, and with them the first.
        Err(error) => error.kind() == io::ErrorKind::NotFound && running("1").is_ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_is_not_mistaken_for_an_earlier_one_with_its_number() {
        let own = this_process().unwrap();
        assert!(!has_ended(&own));
        assert!(has_ended(&Process { started: own.started + 1, ..own }));
    }
}

//! The commands of the `sbd` level.

use super::Completion::{Nothing, Words};
use super::{Level, command};
use crate::commands::{Action, SbdCmd};

#[rustfmt::skip]
pub const SBD: Level = Level {
    name: "sbd",
    help: "Fencing with sbd\n\nShows and changes sbd on all nodes of a running cluster. A change restarts the cluster services of one node at a time.",
    commands: &[
        command(
            "configure",
            Action::Sbd(SbdCmd::Configure),
            "show [disk_metadata|sysconfig|property] | [{watchdog|msgwait|allocate|loop|crashdump-watchdog}-timeout=SECONDS]... [watchdog-device=DEVICE]",
            "Show or change the timeouts and the watchdog",
            &[Words(&["show", "watchdog-timeout=", "msgwait-timeout=", "allocate-timeout=", "loop-timeout=", "crashdump-watchdog-timeout=", "watchdog-device=", "disk_metadata", "sysconfig", "property"])],
        ),
        command("device", Action::Sbd(SbdCmd::Device), "{add|remove} DISK...", "Add or remove shared disks", &[Words(&["add", "remove"]), Nothing]),
        command("purge", Action::Sbd(SbdCmd::Purge), "[crashdump]", "Stop using sbd, or only its crash dumps", &[Words(&["crashdump"])]),
        command("status", Action::Sbd(SbdCmd::Status), "", "Show sbd, its watchdog and its disks on each node", &[]),
    ],
    levels: &[],
};

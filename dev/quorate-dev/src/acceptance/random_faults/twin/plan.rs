//! What the seed of a twin run stands for: a configuration, and an administrator's routines.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use generate::Dice;

/// The kind of hosts. Only machines have systemd and packages.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Place {
    Lab,
    Machines,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Service {
    /// A file system that cannot be unmounted while the daemon runs.
    Mount,
    Address,
    Daemon,
    /// Its stop takes 30 s.
    Slow,
    /// It follows the address by live migration.
    Migrant,
    /// It runs in a container.
    Bundled,
    /// It belongs to one node.
    Pinned,
    Nginx,
    Postgres,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Setting {
    FenceOnFailure,
    MoveOnFailure,
    AddressInGroup,
    /// The administrator is an ordinary user with a role.
    Acls,
    OneActionAtATime,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Routine {
    LinkDown,
    /// `ifdown` and `ifup` on each node in turn.
    NetworkRestart,
    /// On each node in turn.
    DhcpRenewal,
    /// Unmanage, stop and start by hand, manage.
    WorkUnmanaged(Service),
    /// Maintenance, stop a node, refresh. The maintenance may end before the node is back.
    Maintenance {
        ends_early: bool,
    },
    Pause,
    /// Configuration management restores `corosync.conf` and the CIB.
    OldFiles,
    Standby,
    PackageUpdate(Service),
    /// Of the units, and of systemd.
    Reload,
    Restart(Service),
    StopAndStart(Service),
    Logrotate,
}

/// When the regular monitor runs. A *gap* is the time in which a routine has broken a service.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Phase {
    /// After the routine.
    After,
    /// Also in each gap, which lasts until the cluster has reacted.
    InGap,
}

impl Routine {
    pub(super) fn phases(self) -> &'static [Phase] {
        use Routine::*;
        match self {
            LinkDown | NetworkRestart | DhcpRenewal | WorkUnmanaged(_) | StopAndStart(_) => {
                &[Phase::After, Phase::InGap]
            }
            // The package of nginx does not stop it.
            PackageUpdate(Service::Postgres) => &[Phase::After, Phase::InGap],
            PackageUpdate(_) | Maintenance { .. } | Pause | OldFiles | Standby => &[Phase::After],
            Reload | Restart(_) | Logrotate => &[Phase::After],
        }
    }
}

#[derive(Clone, PartialEq, Debug)]
pub(super) struct Plan {
    /// The nodes in the order in which the services prefer them. Node 1 is the DC.
    pub nodes: Vec<usize>,
    pub services: BTreeSet<Service>,
    pub settings: BTreeSet<Setting>,
    /// How long a gap lasts if no monitor falls into it.
    pub gap: Duration,
    pub routines: Vec<Routine>,
}

impl Plan {
    pub(super) fn draw(seed: u64, place: Place) -> Plan {
        use {Routine::*, Service::*, Setting::*};
        let dice = &mut Dice::new(seed);
        let size = if place == Place::Lab && dice.once_in(4) { 3 } else { 2 };
        let mut nodes = Vec::from_iter(1..=size);
        nodes.rotate_left(dice.roll(size));
        let mut settings = some_of(dice, &[(Acls, 4), (OneActionAtATime, 4)]);
        settings.extend(dice.pick(&[None, Some(FenceOnFailure), Some(MoveOnFailure)]));
        let maintenance = Maintenance { ends_early: !dice.once_in(3) };
        let (services, mut pool) = match place {
            Place::Lab => {
                settings.extend(dice.once_in(2).then_some(AddressInGroup));
                let optional = [(Mount, 3), (Slow, 8), (Migrant, 3), (Bundled, 6), (Pinned, 3)];
                let services = &some_of(dice, &optional) | &[Address, Daemon].into();
                let network = [LinkDown, NetworkRestart, DhcpRenewal];
                let by_hand = [WorkUnmanaged(Daemon), StopAndStart(Daemon)];
                let others = [maintenance, Pause, OldFiles, Standby];
                (services, [&network[..], &by_hand, &others].concat())
            }
            Place::Machines => {
                let with_unit = [WorkUnmanaged, PackageUpdate, Restart, StopAndStart];
                let with_unit = with_unit.map(|routine| routine(dice.pick(&[Nginx, Postgres])));
                let others = [maintenance, Reload, Logrotate];
                ([Nginx, Postgres].into(), [&with_unit[..], &others].concat())
            }
        };
        let gap = Duration::from_secs(dice.pick(&[2, 3, 5]));
        let routines = (0..3).map(|_| pool.remove(dice.roll(pool.len()))).collect();
        Plan { nodes, services, settings, gap, routines }
    }

    /// The node that runs the services at first.
    pub(super) fn home(&self) -> usize {
        self.nodes[0]
    }

    pub(super) fn has(&self, setting: Setting) -> bool {
        self.settings.contains(&setting)
    }

    /// Each routine in each of its phases. The harmless phases come first and can share a cluster.
    pub(super) fn trials(&self) -> Vec<(Routine, Phase)> {
        let in_phase = |phase| {
            let routines = self.routines.iter().filter(move |it| it.phases().contains(&phase));
            routines.map(move |routine| (*routine, phase))
        };
        in_phase(Phase::After).chain(in_phase(Phase::InGap)).collect()
    }
}

/// Takes each choice once in so many times.
fn some_of<T: Copy + Ord>(dice: &mut Dice, choices: &[(T, usize)]) -> BTreeSet<T> {
    choices.iter().filter(|(_, times)| dice.once_in(*times)).map(|(it, _)| *it).collect()
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "nodes {:?}, {:?}", self.nodes, self.services)?;
        self.settings.iter().try_for_each(|setting| write!(f, ", {setting:?}"))?;
        write!(f, ", gaps of {:?}", self.gap)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_reached(place: Place, seeds: u64, expected: &str) {
        let plans = (0..seeds).map(|seed| Plan::draw(seed, place));
        let all: String = plans.map(|plan| format!("{plan} {:?}", plan.trials())).collect();
        for word in expected.split('|') {
            assert!(all.contains(word), "{word}");
        }
    }

    #[test]
    fn thirty_seeds_reach_every_service_setting_and_routine_of_the_lab() {
        let expected = "[1, 2]|[2, 1]|3]|Mount|Slow|Migrant|Bundled|Pinned|FenceOnFailure|\
            MoveOnFailure|AddressInGroup|Acls|OneActionAtATime|LinkDown, After|LinkDown, InGap|\
            NetworkRestart|DhcpRenewal|WorkUnmanaged|early: true|early: false|Pause|OldFiles|Standby|\
            StopAndStart";
        assert_reached(Place::Lab, 30, expected);
    }

    #[test]
    fn ten_seeds_reach_every_routine_of_machines() {
        let expected = "WorkUnmanaged|PackageUpdate(Nginx)|PackageUpdate(Postgres)|Restart|\
            StopAndStart|Maintenance|Reload|Logrotate";
        assert_reached(Place::Machines, 10, expected);
    }
}

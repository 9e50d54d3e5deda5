//! What a seed stands for: a layout, features, and a series of faults and commands.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use generate::Dice;

pub(super) const TOKEN: Duration = Duration::from_secs(3);
pub(super) const SERVICES: [Service; 3] = ['a', 'b', 'c'];

pub(super) type Service = char;
/// Host numbers, which are also the node IDs.
pub(super) type Nodes = BTreeSet<usize>;

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Layout {
    Plain(usize),
    Witness(usize),
    Lms(usize),
}

impl Layout {
    pub(super) fn size(self) -> usize {
        let (Layout::Plain(size) | Layout::Witness(size) | Layout::Lms(size)) = self;
        size
    }

    pub(super) fn nodes(self) -> Nodes {
        (1..=self.size()).collect()
    }

    /// The host of the witness.
    pub(super) fn witness(self) -> Option<usize> {
        (!matches!(self, Layout::Plain(_))).then_some(self.size() + 1)
    }

    pub(super) fn hosts(self) -> usize {
        self.witness().unwrap_or(self.size())
    }

    pub(super) fn is_majority(self, nodes: &Nodes) -> bool {
        2 * nodes.len() > self.size()
    }

    pub(super) fn has_votes(self, nodes: &Nodes, with_witness: bool) -> bool {
        let extra = match self {
            Layout::Plain(_) => 0,
            Layout::Witness(_) => 1,
            Layout::Lms(size) => size - 1,
        };
        2 * (nodes.len() + if with_witness { extra } else { 0 }) > self.size() + extra
    }
}

/// A fault of the network.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Cut {
    /// Separates at most half of the nodes from the others. Both sides reach the witness.
    Split(Nodes),
    /// Two hosts do not reach each other. The second may be the witness.
    Pair(usize, usize),
    NoSending(usize),
    NoReceiving(usize),
    /// Per cent, in each direction.
    Loss(usize, u8),
}

impl Cut {
    /// The percentage of the packets from one host to another that it drops.
    pub(super) fn loss(&self, layout: Layout, from: usize, to: usize) -> u8 {
        let between_nodes = from.max(to) <= layout.size();
        match self {
            _ if from == to => 0,
            Cut::Split(side) if between_nodes && side.contains(&from) != side.contains(&to) => 100,
            Cut::Pair(a, b) if [(from, to), (to, from)].contains(&(*a, *b)) => 100,
            Cut::NoSending(n) if between_nodes && *n == from => 100,
            Cut::NoReceiving(n) if between_nodes && *n == to => 100,
            Cut::Loss(n, percent) if [from, to].contains(n) => *percent,
            _ => 0,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Daemon {
    Engine,
    Member,
    Pacemakerd,
    Witness,
    Based,
    Fenced,
    Execd,
    Attrd,
    Schedulerd,
    Controld,
}

impl Daemon {
    /// Those that systemd would start.
    pub(super) const UNITS: [Daemon; 4] =
        [Daemon::Engine, Daemon::Member, Daemon::Pacemakerd, Daemon::Witness];
    pub(super) const OF_PACEMAKER: [Daemon; 7] = {
        use Daemon::*;
        [Pacemakerd, Based, Fenced, Execd, Attrd, Schedulerd, Controld]
    };

    pub(super) fn command(self) -> &'static str {
        match self {
            Daemon::Engine => "corosync -f",
            Daemon::Member => "quorate cluster member",
            Daemon::Pacemakerd => "pacemakerd",
            Daemon::Witness => "quorate witness run",
            Daemon::Based => "pacemaker-based",
            Daemon::Fenced => "pacemaker-fenced",
            Daemon::Execd => "pacemaker-execd",
            Daemon::Attrd => "pacemaker-attrd",
            Daemon::Schedulerd => "pacemaker-schedulerd",
            Daemon::Controld => "pacemaker-controld",
        }
    }
}

/// An administrator's change.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Change {
    Standby(usize),
    Move(Service, usize),
    Stop(Service),
    EndMaintenance,
}

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Step {
    Cut(Cut),
    /// Ends all faults of the network.
    Heal,
    /// The host stays off until a `Boot`.
    PowerCut(usize),
    Boot(usize),
    /// Stops Pacemaker in order, and then boots the host.
    Reboot(usize),
    Pause(usize, Duration),
    /// Stops the processes of Pacemaker, but not the engine.
    Hang(usize),
    /// The daemon is started again.
    Kill(usize, Daemon),
    KillService(Service),
    /// Runs on this node, or on another one if it is off.
    Change(usize, Change),
    Wait(Duration),
    /// Waits until the cluster has done what it must do while the faults last.
    Settle,
}

#[derive(Clone, PartialEq, Debug)]
pub(super) struct Plan {
    pub layout: Layout,
    pub excludes_sick_nodes: bool,
    pub has_shutdown_lock: bool,
    pub is_in_maintenance: bool,
    pub standby: Nodes,
    /// The node that each service prefers.
    pub homes: [usize; 3],
    /// How long a fenced node stays off.
    pub boot_time: Duration,
    pub steps: Vec<Step>,
}

impl Plan {
    pub(super) fn draw(seed: u64) -> Plan {
        use Layout::*;
        let dice = &mut Dice::new(seed);
        let layout =
            dice.pick(&[Witness(2), Witness(2), Plain(3), Plain(3), Lms(3), Witness(4), Plain(5)]);
        let [home, other] = two_nodes(dice, layout);
        let mut plan = Plan {
            layout,
            excludes_sick_nodes: dice.once_in(2),
            has_shutdown_lock: dice.once_in(4),
            is_in_maintenance: dice.once_in(6),
            standby: match dice.roll(8) {
                0 => &layout.nodes() - &[home].into(),
                1 => [other].into(),
                _ => Nodes::new(),
            },
            homes: [home, home, dice.pick(&[home, other])],
            boot_time: dice.pick(&[TOKEN / 3, TOKEN, 3 * TOKEN]),
            steps: Vec::new(),
        };
        // Most rules matter during a split, which an even draw would make rare.
        if dice.once_in(3) {
            let pair = two_nodes(dice, layout);
            plan.steps.extend([split(dice, layout, pair), Step::Settle]);
        }
        for left in (0..2 + dice.roll(3)).rev() {
            let steps = plan.draw_steps(dice);
            plan.steps.extend(steps);
            plan.steps.push(match left == 0 || dice.once_in(4) {
                true => Step::Settle,
                false => Step::Wait(TOKEN * dice.pick(&[0, 1, 3, 7]) / 3),
            });
        }
        if plan.is_in_maintenance && dice.once_in(2) {
            plan.steps.extend([Step::Change(other, Change::EndMaintenance), Step::Settle]);
        }
        plan
    }

    fn draw_steps(&self, dice: &mut Dice) -> Vec<Step> {
        let [mut n, mut other] = two_nodes(dice, self.layout);
        // More is at stake on the node with the services.
        if other == self.homes[0] && dice.once_in(2) {
            (n, other) = (other, n);
        }
        let (service, time) = (dice.pick(&SERVICES), TOKEN * dice.pick(&[1, 3, 5, 7]) / 2);
        let reset = |host| vec![Step::PowerCut(host), Step::Wait(time), Step::Boot(host)];
        // It loses the token, but ends before the others form a ring.
        let short_pause = Step::Pause(n, TOKEN * 7 / 5);
        let two_pauses = vec![short_pause.clone(), Step::Wait(TOKEN * 12 / 5), short_pause];
        let change = |change| vec![Step::Change(other, change)];
        let mut weighted = vec![
            (4, vec![split(dice, self.layout, [n, other])]),
            (1, vec![Step::Cut(Cut::Pair(n, other))]),
            (1, vec![Step::Cut(Cut::NoSending(n))]),
            (1, vec![Step::Cut(Cut::NoReceiving(n))]),
            (2, vec![Step::Cut(Cut::Loss(n, dice.pick(&[5, 20, 50])))]),
            (2, vec![Step::PowerCut(n)]),
            (2, reset(n)),
            (2, vec![Step::Pause(n, time)]),
            (if self.excludes_sick_nodes { 6 } else { 1 }, two_pauses),
            (1, vec![Step::Hang(n)]),
            (1, vec![Step::Kill(n, Daemon::Engine)]),
            (3, vec![Step::Kill(n, dice.pick(&Daemon::OF_PACEMAKER))]),
            (1, change(Change::Standby(n))),
            (1, change(Change::Move(service, n))),
            (1, change(Change::Stop(service))),
        ];
        // In maintenance, the cluster neither monitors a service nor stops it at a shutdown.
        if !self.is_in_maintenance {
            weighted.extend([(2, vec![Step::KillService(service)]), (2, vec![Step::Reboot(n)])]);
        }
        if let Some(witness) = self.layout.witness() {
            weighted.extend([
                (4, vec![Step::Kill(n, Daemon::Member)]),
                (4, vec![Step::Kill(witness, Daemon::Witness)]),
                (2, vec![Step::Cut(Cut::Pair(n, witness))]),
                (1, vec![Step::Pause(witness, time)]),
                (1, vec![Step::PowerCut(witness)]),
                (1, reset(witness)),
            ]);
        }
        for step in &self.steps {
            match *step {
                Step::Cut(_) => weighted.push((2, vec![Step::Heal])),
                Step::PowerCut(off) => weighted.push((8, vec![Step::PowerCut(n), Step::Boot(off)])),
                _ => {}
            }
        }
        let all = weighted.iter().flat_map(|(weight, steps)| std::iter::repeat_n(steps, *weight));
        dice.pick(&all.collect::<Vec<_>>()).clone()
    }
}

fn two_nodes(dice: &mut Dice, layout: Layout) -> [usize; 2] {
    let (first, size) = (dice.roll(layout.size()), layout.size());
    [first + 1, (first + 1 + dice.roll(size - 1)) % size + 1]
}

fn split(dice: &mut Dice, layout: Layout, pair: [usize; 2]) -> Step {
    let count = if dice.once_in(4) { 1 } else { layout.size() / 2 };
    Step::Cut(Cut::Split(pair.into_iter().take(count).collect()))
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} nodes", self.layout.size())?;
        let features = [
            (self.layout.witness().is_some(), "witness"),
            (matches!(self.layout, Layout::Lms(_)), "lms"),
            (self.excludes_sick_nodes, "exclude_sick_nodes"),
            (self.has_shutdown_lock, "shutdown-lock"),
            (self.is_in_maintenance, "maintenance"),
            (!self.standby.is_empty(), &format!("standby {:?}", self.standby)),
        ];
        features.iter().filter(|it| it.0).try_for_each(|(_, name)| write!(f, ", {name}"))?;
        let mut steps = self.steps.iter().filter(|it| !matches!(it, Step::Wait(_) | Step::Settle));
        steps.try_for_each(|step| write!(f, "; {step:?}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_reach_every_layout_feature_and_step() {
        let all: String = (0..300).map(|seed| Plan::draw(seed).to_string()).collect();
        let expected = "2 nodes|3 nodes;|lms|4 nodes|5 nodes|exclude|lock|maintenance|standby|\
            Split|Pair|NoSending|NoReceiving|Loss|Heal|PowerCut|Boot|Reboot|Pause|Hang|Engine|\
            Member|Witness|Controld|KillService|Standby|Move|Stop|EndMaintenance";
        for word in expected.split('|') {
            assert!(all.contains(word), "{word}");
        }
    }

    #[test]
    fn quorum_follows_the_layout() {
        let needed = |layout: Layout| {
            [false, true].map(|with| (0..9).find(|n| layout.has_votes(&(0..*n).collect(), with)))
        };
        assert_eq!(needed(Layout::Plain(5)), [Some(3), Some(3)]);
        assert_eq!(needed(Layout::Witness(4)), [Some(3), Some(2)]);
        assert_eq!(needed(Layout::Lms(3)), [Some(3), Some(1)]);
    }
}

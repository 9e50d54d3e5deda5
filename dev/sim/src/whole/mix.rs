//! The layout and the features that a seed draws, and the configuration that has them.

use std::time::Duration;

use corosync_conf::text::Conf;
use corosync_conf::timeouts::{self, Timeouts};
use generate::parts::{self, element, list, pairs};
use rand::RngExt;
use rand::rngs::StdRng;
use witness::conf::{Request, with_witness};
use xml::Element;

use crate::engine::conf_text;
use crate::stack::document::{CLONE, CloneKind, Device, Fencing as Devices, dummy};

/// The service that any node can run, and the one that only [`Mix::only_node`] can.
pub(super) const SERVICE: &str = "a";
pub(super) const BOUND: &str = "b";
/// The service of [`Mix::follows`].
pub(super) const FOLLOWER: &str = "c";
/// The `failure-timeout` of [`Mix::expires`].
pub(super) const FAILURE_TIMEOUT: Duration = seconds(30);

pub(super) const fn seconds(count: u32) -> Duration {
    Duration::from_secs(count as u64)
}

pub(super) const fn millis(count: u32) -> Duration {
    Duration::from_millis(count as u64)
}

pub(super) fn pick<T: Copy>(random: &mut StdRng, all: &[T]) -> T {
    all[random.random_range(0..all.len())]
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Votes {
    Majority,
    TwoNode,
    Ffsplit,
    Lms,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fencing {
    None,
    /// One device for all nodes, which takes so many milliseconds.
    Power(u32),
    /// Each node has its own device, which is banned from that node.
    PowerEach(u32),
    Watchdog,
    SbdDisk,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum NoQuorum {
    Stop,
    Freeze,
    Demote,
    Suicide,
    Ignore,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Cloned {
    None,
    Plain,
    Promotable,
}

/// What [`FOLLOWER`] is colocated with, and starts after.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Follows {
    Service,
    Promoted,
}

/// What runs Debian's programs or an earlier release. The shipped cores stand in for them, with
/// Quorate's additions to the protocols turned off.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Older {
    None,
    /// Its engine neither reports nor judges sick nodes, and its witness's client has no leases.
    Node(usize),
    /// It offers no leases.
    Witness,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Mix {
    pub nodes: usize,
    pub votes: Votes,
    pub fencing: Fencing,
    pub no_quorum: NoQuorum,
    pub token_ms: u32,
    /// The token timeout that sbd's timeouts were derived from, before an edit by hand.
    pub earlier_token_ms: Option<u32>,
    pub links: u8,
    pub excludes: bool,
    pub shutdown_lock: bool,
    /// Where [`SERVICE`] starts. It does not move back.
    pub first_node: usize,
    pub only_node: Option<usize>,
    pub cloned: Cloned,
    /// Whether the agent of a promotable clone sets scores.
    pub has_scores: bool,
    pub notifies: bool,
    pub follows: Option<Follows>,
    /// Whether [`SERVICE`] has `allow-migrate`. A unit cannot migrate.
    pub migrates: bool,
    /// Whether failures expire.
    pub expires: bool,
    pub has_remote: bool,
    pub has_locks: bool,
    /// Whether [`SERVICE`] is a systemd unit.
    pub has_unit: bool,
    pub older: Older,
}

impl Follows {
    fn constraints(self) -> [Element; 2] {
        let (leader, role, action) = match self {
            Follows::Service => (SERVICE, "Started", "start"),
            Follows::Promoted => (CLONE, "Promoted", "promote"),
        };
        let with = [("rsc", FOLLOWER), ("with-rsc", leader), ("with-rsc-role", role)];
        let after = [("first", leader), ("first-action", action), ("then", FOLLOWER)];
        [
            element("rsc_colocation", &with).with("id", "c-with").with("score", "INFINITY"),
            element("rsc_order", &after).with("id", "c-after").with("then-action", "start"),
        ]
    }
}

impl Mix {
    pub fn draw(random: &mut StdRng, needs_witness: bool) -> Mix {
        use Votes::{Ffsplit, Lms, Majority, TwoNode};
        let (nodes, votes) = match random.random_range(0..if needs_witness { 18 } else { 32 }) {
            0..8 => (2, Ffsplit),
            8..11 => (4, Ffsplit),
            11..16 => (3, Lms),
            16 => (2, Lms),
            17 => (pick(random, &[4, 5]), Lms),
            18 => (1, Majority),
            19..22 => (2, TwoNode),
            22..30 => (3, Majority),
            _ => (5, Majority),
        };
        let takes = pick(random, &[200, 500, 1000, 2500, 12_000]);
        let fencing = match random.random_range(0..12) {
            _ if nodes == 1 => Fencing::None,
            0 => Fencing::None,
            1 => Fencing::SbdDisk,
            2..6 if votes != TwoNode => Fencing::Watchdog,
            6 => Fencing::PowerEach(takes),
            _ => Fencing::Power(takes),
        };
        let has_power = matches!(fencing, Fencing::Power(_) | Fencing::PowerEach(_));
        let no_quorum = match random.random_range(0..12) {
            0 | 1 => NoQuorum::Freeze,
            2 => NoQuorum::Demote,
            3 if fencing != Fencing::None => NoQuorum::Suicide,
            4 if has_power => NoQuorum::Ignore,
            _ => NoQuorum::Stop,
        };
        let cloned = match random.random_range(0..10) {
            0..3 => Cloned::Promotable,
            3 => Cloned::Plain,
            _ => Cloned::None,
        };
        Mix {
            nodes,
            votes,
            fencing,
            no_quorum,
            token_ms: pick(random, &[1000, 1000, 1500, 3000]),
            earlier_token_ms: None,
            links: pick(random, &[1, 1, 1, 1, 2]),
            excludes: random.random_bool(0.7),
            shutdown_lock: random.random_bool(0.2),
            first_node: random.random_range(0..nodes),
            only_node: random.random_bool(0.25).then(|| random.random_range(0..nodes)),
            cloned,
            has_scores: random.random_bool(0.7),
            notifies: random.random(),
            follows: match random.random_range(0..4) {
                0 | 1 if cloned == Cloned::Promotable => Some(Follows::Promoted),
                2 => Some(Follows::Service),
                _ => None,
            },
            migrates: random.random_bool(0.4),
            expires: random.random_bool(0.6),
            has_remote: has_power && random.random_bool(0.1),
            has_locks: random.random_bool(if votes == TwoNode { 0.6 } else { 0.15 }),
            older: match random.random_range(0..16) {
                0 | 1 if nodes > 1 => Older::Node(random.random_range(0..nodes)),
                2 | 3 if matches!(votes, Ffsplit | Lms) => Older::Witness,
                _ => Older::None,
            },
            has_unit: false,
        }
    }

    pub fn has_witness(&self) -> bool {
        matches!(self.votes, Votes::Ffsplit | Votes::Lms)
    }

    /// Whether the witness and the client on a node agree on leases.
    pub fn has_leases(&self, at: usize) -> bool {
        self.older != Older::Witness && self.older != Older::Node(at)
    }

    pub fn may_exclude(&self) -> bool {
        self.excludes && self.nodes > 2
    }

    pub fn has_fencing(&self) -> bool {
        self.fencing != Fencing::None
    }

    pub fn has_power_devices(&self) -> bool {
        matches!(self.fencing, Fencing::Power(_) | Fencing::PowerEach(_))
    }

    pub fn may_migrate(&self) -> bool {
        self.migrates && !self.has_unit
    }

    pub fn has_sbd(&self) -> bool {
        matches!(self.fencing, Fencing::Watchdog | Fencing::SbdDisk)
    }

    pub fn services(&self) -> impl Iterator<Item = &'static str> + use<> {
        [SERVICE]
            .into_iter()
            .chain(self.only_node.map(|_| BOUND))
            .chain(self.follows.map(|_| FOLLOWER))
    }

    pub fn conf(&self) -> Conf {
        let excludes = if self.excludes { "yes" } else { "no" };
        let totem = format!("token: {}\nexclude_sick_nodes: {excludes}", self.token_ms);
        let text = conf_text(self.nodes, &totem, if self.nodes == 2 { "two_node: 1" } else { "" });
        let parse = |text: &[u8]| Conf::parse(text).expect("the generated file is valid");
        let plain = parse(text.as_bytes());
        if !self.has_witness() {
            return plain;
        }
        let algorithm = (self.votes == Votes::Lms).then(|| "lms".into());
        let request = Request { host: "witness".into(), algorithm, ..Request::default() };
        let added = with_witness(text.as_bytes(), &request, Timeouts::of_conf(&plain).token);
        parse(&added.expect("the layout allows a witness").0)
    }

    /// How long one fencing takes.
    pub fn fencing_time(&self, timeouts: &Timeouts) -> Duration {
        let delay = seconds(if self.votes == Votes::TwoNode { timeouts::RACE_DELAY_S } else { 0 });
        match self.fencing {
            Fencing::None => Duration::ZERO,
            // A device needs up to 2 s to turn the power on again.
            Fencing::Power(ms) | Fencing::PowerEach(ms) => delay + millis(ms + 2000),
            Fencing::Watchdog | Fencing::SbdDisk => {
                delay + seconds(timeouts::reset_wait_s(timeouts.watchdog_s) + 3)
            }
        }
    }

    pub fn devices(&self, timeouts: &Timeouts) -> Vec<Device> {
        let all = match self.fencing {
            Fencing::None | Fencing::Watchdog => Vec::new(),
            Fencing::Power(ms) => vec![Device::new("f").with("takes", ms)],
            Fencing::PowerEach(ms) => (0..self.nodes)
                .map(|at| Device {
                    targets: vec![at],
                    ..Device::new(&format!("f{}", at + 1)).with("takes", ms)
                })
                .collect(),
            Fencing::SbdDisk => vec![
                Device { agent: "fence_sbd", ..Device::new("f") }
                    .with("answers", timeouts::reset_wait_s(timeouts.watchdog_s) * 1000),
            ],
        };
        let delayed = |device: Device| match self.votes {
            Votes::TwoNode => {
                device.with("pcmk_delay_base", format!("n1:{}s;n2:0s", timeouts::RACE_DELAY_S))
            }
            _ => device,
        };
        all.into_iter().map(delayed).collect()
    }

    pub fn document(&self, timeouts: &Timeouts) -> Element {
        let devices = Devices {
            devices: self.devices(timeouts),
            has_remote: self.has_remote,
            ..Devices::default()
        };
        let location = |resource: &str, at: usize, score| {
            let (id, node) = (format!("l-{resource}-{at}"), format!("n{}", at + 1));
            element(
                "rsc_location",
                &[("id", &id), ("rsc", resource), ("node", &node), ("score", score)],
            )
        };
        let mut resources: Vec<Element> =
            self.services().map(|id| dummy(id, &["monitor 10s 20s"])).collect();
        if self.has_unit {
            resources[0] = parts::primitive(SERVICE, "systemd::a", &[], &[], &["monitor 10s 20s"]);
        }
        if self.may_migrate() {
            resources[0].push(pairs("meta_attributes", "a-migrates", &[("allow-migrate", "true")]));
        }
        resources.extend(devices.resources(self.nodes));
        let mut constraints = vec![location(SERVICE, self.first_node, "1")];
        constraints.extend(devices.locations());
        for device in &devices.devices {
            constraints
                .extend(device.targets.iter().map(|at| location(&device.id, *at, "-INFINITY")));
        }
        let only = |resource: &str, attribute, value: &str| {
            let test = [("attribute", attribute), ("operation", "ne"), ("value", value)];
            parts::ruled_location(
                &format!("l-{resource}"),
                resource,
                &[("score", "-INFINITY")],
                &test,
            )
        };
        constraints.extend(self.only_node.map(|at| only(BOUND, "#uname", &format!("n{}", at + 1))));
        constraints.extend(self.has_remote.then(|| only(SERVICE, "#kind", "cluster")));
        if self.cloned != Cloned::None {
            let Mix { has_scores, notifies, .. } = *self;
            let is_promotable = self.cloned == Cloned::Promotable;
            CloneKind { is_promotable, has_scores, notifies }.add(&mut resources, &mut constraints);
        }
        constraints.extend(self.follows.into_iter().flat_map(Follows::constraints));
        let wait_s = timeouts::reset_wait_s(timeouts.watchdog_s);
        let options = [
            ("stonith-enabled", (self.fencing == Fencing::None).then(|| "false".into())),
            (
                "stonith-watchdog-timeout",
                (self.fencing == Fencing::Watchdog).then(|| wait_s.to_string()),
            ),
            ("stonith-timeout", self.has_sbd().then(|| timeouts::fencing_s(wait_s).to_string())),
            ("no-quorum-policy", Some(format!("{:?}", self.no_quorum).to_lowercase())),
            ("shutdown-lock", self.shutdown_lock.then(|| "true".into())),
        ];
        let options: Vec<_> =
            options.iter().filter_map(|(name, value)| Some((*name, value.as_deref()?))).collect();
        let expiry = format!("{}s", FAILURE_TIMEOUT.as_secs());
        let mut defaults = vec![("resource-stickiness", "10")];
        defaults.extend(self.expires.then_some(("failure-timeout", &*expiry)));
        let node =
            |id: usize| element("node", &[("id", &id.to_string()), ("uname", &format!("n{id}"))]);
        let sections = [
            list("nodes", (1..=self.nodes).map(node)),
            list("resources", resources),
            list("constraints", constraints),
            list("rsc_defaults", [pairs("meta_attributes", "r-o", &defaults)]),
        ];
        parts::document(&options, sections)
            .with("crm_feature_set", "3.16.1")
            .with("validate-with", "pacemaker-3.9")
    }
}

//! Records for the report what becomes of the options and objects of an old CIB.

use cib::settings::CLUSTER;
use xml::Element;

use crate::heartbeat::{Script, script};
use crate::ledger::{Directive, Ledger, Risk};
use crate::rules::boolean;

/// Options that the cluster writes itself.
pub(super) const GENERATED_OPTIONS: &[&str] = &[
    "dc-version",
    "cluster-infrastructure",
    "expected-quorum-votes",
    "last-lrm-refresh",
    "have-watchdog",
];

/// What becomes of an option or object. The later variants matter more.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Fate {
    Generated,
    Same,
    /// Carried over, with an explanation.
    Carried(&'static str),
    Different(&'static str),
    /// The name of an option that no longer exists.
    Unknown(String),
    /// The name of an option that moved resources after failures.
    Placing(String),
}

/// Records a directive that stands for these parts of `section`, by the part that matters most.
pub(super) fn record_outcome(
    ledger: &mut Ledger,
    id: Directive,
    section: &str,
    parts: &[&Element],
) {
    let fate =
        |part: &&Element| if section == "crm_config" { of_option(part) } else { of_object(part) };
    match parts.iter().map(fate).max().unwrap_or(Fate::Same) {
        Fate::Generated => ledger.not_needed(id, "the cluster sets this option itself"),
        Fate::Same => ledger.carried(id, "the same in cluster.crm"),
        Fate::Carried(what) => ledger.carried(id, what),
        Fate::Different(what) => ledger.different(id, Risk::Low, what),
        Fate::Unknown(name) => {
            ledger.dropped(id, Risk::Service, format!("the new cluster has no option {name}"));
        }
        Fate::Placing(name) => {
            let why = format!(
                "{name} moved a resource after some failures, and no longer exists. Set \
                 migration-threshold in cluster.crm"
            );
            // The directive's text may be a whole definition, which is too long for the top.
            ledger.headline(Risk::Service, &why);
            ledger.dropped(id, Risk::Service, why);
        }
    }
}

fn of_option(pair: &Element) -> Fate {
    let (name, value) = (pair.get("name").unwrap_or(""), pair.get("value").unwrap_or(""));
    // The oldest releases wrote underscores, which the upgrade of the schema replaces.
    match name.replace('_', "-").as_str() {
        name if GENERATED_OPTIONS.contains(&name) => Fate::Generated,
        "no-quorum-policy" if value == "ignore" => Fate::Carried(
            "it is kept. With two nodes it is unnecessary but harmless. With more, every partition \
             starts all resources: to prevent that, run `crm configure property \
             no-quorum-policy=stop`",
        ),
        "stonith-enabled" if boolean(value) == Some(false) => Fate::Carried(
            "fencing stays off: when a node hangs, its services can run twice. `quorate cluster \
             add-fence` finds a device",
        ),
        "default-resource-stickiness" => Fate::Carried("rsc_defaults resource-stickiness"),
        "is-managed-default" => Fate::Carried("rsc_defaults is-managed"),
        "default-action-timeout" => Fate::Carried("op_defaults timeout"),
        "default-resource-failure-stickiness" if value == "-INFINITY" => {
            Fate::Carried("rsc_defaults migration-threshold=1")
        }
        "default-resource-failure-stickiness" | "default-migration-threshold" if value != "0" => {
            Fate::Placing(name.to_owned())
        }
        name if CLUSTER.iter().any(|one| one.name == name || one.aliases.contains(&name)) => {
            Fate::Same
        }
        _ => Fate::Unknown(name.to_owned()),
    }
}

fn of_object(object: &Element) -> Fate {
    let of_part = |part: &Element| match (part.name(), part.get("class").unwrap_or("")) {
        ("master", _) => Fate::Carried("a promotable clone"),
        ("node", _) => {
            Fate::Carried("the node's attributes are kept; node ids now come from corosync.conf")
        }
        ("nvpair", _) => match part.get("name").unwrap_or("") {
            name @ ("resource-failure-stickiness" | "resource_failure_stickiness")
                if !matches!(part.get("value"), Some("0" | "-INFINITY")) =>
            {
                Fate::Placing(name.to_owned())
            }
            _ => Fate::Same,
        },
        (_, "heartbeat") if matches!(script(&script_words(part)), Script::None) => {
            Fate::Different("no agent replaces the Heartbeat script; see the top of this report")
        }
        (_, "heartbeat") => Fate::Different("an agent replaces the Heartbeat script"),
        (_, "ocf") if part.get("type") == Some("pingd") => {
            Fate::Different("ocf:pacemaker:ping does what pingd did")
        }
        (_, "upstart") => Fate::Different("an upstart job becomes a resource of class service"),
        _ => Fate::Same,
    };
    object.descendants().map(of_part).max().unwrap_or(Fate::Same)
}

/// The name and arguments of a resource of class `heartbeat`, a script with numbered parameters.
pub(super) fn script_words(part: &Element) -> Vec<String> {
    let mut args: Vec<(u32, String)> = part
        .children_named("instance_attributes")
        .flat_map(|set| set.descendants().filter(|pair| pair.name() == "nvpair"))
        .filter_map(|pair| Some((pair.get("name")?.parse().ok()?, pair.get("value")?.to_owned())))
        .collect();
    args.sort();
    let words = std::iter::once(part.get("type").unwrap_or("").to_owned())
        .chain(args.into_iter().map(|(_, value)| value));
    words.collect()
}

//! Adds tested devices to a CIB, and reports what is left to do. No I/O.

use std::fmt;

use base::value::parse_bool;
use corosync_conf::timeouts::RACE_DELAY_S as DELAY_S;
use status::View;
use status::coverage::{Coverage, Fenceability, Known, Risk, coverage};
use xml::Element;

use super::device::Device;
use crate::plan::Plan;

/// The new devices and the state of fencing with them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Added {
    ids: Vec<String>,
    /// The node whose fencing is now delayed.
    survivor: Option<String>,
    coverage: Coverage,
}

fn coverage_of(cib: &Element, known: &Known) -> Coverage {
    coverage(&View::new(cib.clone(), status::clock::now(), None), known)
}

/// The nodes that nothing can fence.
pub fn without_device(cib: &Element) -> Vec<String> {
    uncovered(&coverage_of(cib, &Known::default()))
}

fn uncovered(coverage: &Coverage) -> Vec<String> {
    let nodes = coverage.nodes.iter().filter(|node| !node.verdict().is_possible());
    nodes.map(|node| node.node.clone()).collect()
}

/// Returns `before` with the devices. Fencing is enabled once every node has a device, and two
/// nodes that would fence each other at the same time get a delay.
pub fn add(before: &Element, mut devices: Vec<Device>, known: &Known) -> (Element, Added) {
    let with = |devices: &[Device]| {
        let mut cib = before.clone();
        let resources = cib.child_or_new("configuration").child_or_new("resources");
        devices.iter().for_each(|device| resources.push(device.element()));
        if without_device(&cib).is_empty() {
            enable_fencing(&mut cib);
        }
        (coverage_of(&cib, known), cib)
    };
    let (coverage, _) = with(&devices);
    let mut survivor = None;
    if coverage.risks.iter().any(|risk| matches!(risk, Risk::Race { .. })) {
        survivor = delay_one_node(&mut devices, &coverage);
    }
    let (coverage, cib) = with(&devices);
    (cib, Added { ids: devices.into_iter().map(|device| device.id).collect(), survivor, coverage })
}

/// The node whose fencing is delayed wins a fence race. Returns that node.
fn delay_one_node(devices: &mut [Device], coverage: &Coverage) -> Option<String> {
    let device = devices.first_mut()?;
    let parameters = device.parameters();
    let node = &coverage.nodes.iter().find(|it| parameters.lists(&it.node))?.node;
    // A delay that the user gave stays; the report then names the race.
    parameters.delays(Some(node)).max.is_zero().then(|| {
        device.set("pcmk_delay_base", format!("{node}:{DELAY_S}s"));
        node.clone()
    })
}

fn enable_fencing(cib: &mut Element) {
    let options = cib.at_mut(&["configuration", "crm_config"]);
    let sets = options.into_iter().flat_map(Element::children_mut);
    for pair in sets.flat_map(Element::children_mut) {
        let is_option = matches!(pair.get("name"), Some("stonith-enabled" | "fencing-enabled"));
        if is_option && pair.get("value").and_then(parse_bool) == Some(false) {
            pair.set("value", "true");
        }
    }
}

impl Added {
    pub(crate) fn plan(&self) -> Plan {
        let devices = self.ids.iter().map(|id| format!("add the device {id}"));
        let delay =
            self.survivor.iter().map(|it| format!("delay the fencing of {it} by {DELAY_S} s"));
        let without = uncovered(&self.coverage);
        let state = match without.is_empty() {
            true => "Afterwards, fencing is enabled, and every node has a device.".into(),
            false => format!("Still without a device afterwards: {}", without.join(", ")),
        };
        let risks = self.coverage.risks.iter().map(|it| format!("{it}. {}", it.advice()));
        Plan::of_steps("add fencing", devices.chain(delay)).and([state]).and(risks)
    }
}

impl fmt::Display for Added {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.ids.iter().try_for_each(|id| writeln!(f, "the cluster has the device {id}"))?;
        let without = uncovered(&self.coverage);
        let mut unknown =
            self.coverage.nodes.iter().filter(|it| it.verdict() == Fenceability::Unknown);
        if !without.is_empty() {
            writeln!(f, "still without one: {} (add a fence device for each)", without.join(", "))?;
        } else if unknown.clone().next().is_none() {
            writeln!(
                f,
                "every node has a fence device. Test each with `stonith_admin --reboot NODE` (this \
                 really reboots the node)"
            )?;
        }
        unknown.try_for_each(|node| writeln!(f, "{node}"))?;
        if let Some(node) = &self.survivor {
            writeln!(
                f,
                "fencing {node} is delayed by {DELAY_S} s, so {node} survives if the two nodes lose \
                 contact"
            )?;
        }
        self.coverage.risks.iter().try_for_each(|risk| writeln!(f, "{risk}. {}", risk.advice()))
    }
}

#[cfg(test)]
mod tests {
    use status::problems::Votes;

    use super::super::device::tests::{cib, devices};
    use super::*;

    #[test]
    fn the_last_device_enables_fencing_and_ends_the_race() {
        let (half, added) = add(&cib(), devices("ip=x", &["m1"]), &Known::default());
        assert_eq!((without_device(&half), added.coverage.is_enabled), (vec!["m2".into()], false));
        let (_, added) = add(&half, devices("ip=x", &["m2=vm 2"]), &Known::default());
        assert!(added.coverage.is_enabled && added.coverage.risks.is_empty(), "{added}");
        assert!(added.to_string().contains("fencing m2 is delayed by 5 s"), "{added}");
        let votes = Some(Votes { expected: 3, needed: 2, ..Votes::default() });
        let (_, added) = add(&half, devices("ip=x", &["m2"]), &Known { votes, sbd: None });
        assert_eq!(added.survivor, None, "a quorum device decides");
    }
}

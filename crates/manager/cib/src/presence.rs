//! The membership attributes of `<node_state>`: `in_ccm` for the ring and `crmd` for the
//! controllers' process group. Up to Pacemaker 2.1.6 their values are keywords; later they are the
//! join time, or 0. A document may mix both forms.
//!
//! Source: `spec/versions.md` §5.2.

use xml::Element;

use crate::FeatureSet;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MembershipAttr {
    Ring,
    Controllers,
}

impl MembershipAttr {
    pub const fn attribute(self) -> &'static str {
        match self {
            MembershipAttr::Ring => "in_ccm",
            MembershipAttr::Controllers => "crmd",
        }
    }

    /// The attribute's value for a feature set. `since` is the join time in seconds since 1970, or
    /// `None` if the node is not a member.
    pub fn value(self, set: FeatureSet, since: Option<u64>) -> String {
        if set.has_times_in_node_state() {
            return since.map_or(0, |since| since.max(1)).to_string();
        }
        let word = match (self, since) {
            (MembershipAttr::Ring, Some(_)) => "true",
            (MembershipAttr::Ring, None) => "false",
            (MembershipAttr::Controllers, Some(_)) => "online",
            (MembershipAttr::Controllers, None) => "offline",
        };
        word.to_owned()
    }

    /// Whether a `<node_state>` records the node as a member.
    pub fn is_member(self, state: &Element) -> bool {
        let value = state.get(self.attribute()).unwrap_or("");
        !["", "0", "false", "offline"].iter().any(|absent| value.eq_ignore_ascii_case(absent))
    }
}

/// The cluster nodes that the DC has recorded as down, after their fencing or clean shutdown.
pub fn confirmed_down(cib: &Element) -> impl Iterator<Item = base::NodeId> {
    let states = cib.child("status").into_iter().flat_map(|it| it.children_named("node_state"));
    let down = states.filter(|state| {
        !MembershipAttr::Ring.is_member(state)
            && state.get("expected") == Some("down")
            && state.get("join").is_none_or(|join| join == "down")
    });
    down.filter_map(|state| state.id()?.parse().ok())
}

/// The cluster nodes that have joined, and have not shut down since. The DC fences them when it
/// loses them.
pub fn expected(cib: &Element) -> impl Iterator<Item = base::NodeId> {
    let states = cib.child("status").into_iter().flat_map(|it| it.children_named("node_state"));
    let expected = states.filter(|state| state.get("expected") == Some("member"));
    expected.filter_map(|state| state.id()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_are_written_and_read() {
        let (old, new) = (FeatureSet::MIN, FeatureSet::MAX);
        for (place, set, since, value) in [
            (MembershipAttr::Ring, old, Some(1_700_000_000), "true"),
            (MembershipAttr::Ring, old, None, "false"),
            (MembershipAttr::Controllers, old, Some(5), "online"),
            (MembershipAttr::Controllers, old, None, "offline"),
            (MembershipAttr::Ring, new, Some(1_700_000_000), "1700000000"),
            (MembershipAttr::Ring, new, Some(0), "1"),
            (MembershipAttr::Controllers, new, None, "0"),
        ] {
            assert_eq!(place.value(set, since), value);
            let state = Element::new("node_state").with(place.attribute(), value);
            assert_eq!(place.is_member(&state), since.is_some(), "{value}");
        }
        assert!(!MembershipAttr::Ring.is_member(&Element::new("node_state")));
    }
}

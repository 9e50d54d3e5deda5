//! The feature set: which release's formats a node, a cluster or a document uses.
//!
//! The cluster's feature set varies: a joining node adopts the DC's, and a document records that of
//! the DC that wrote it. Callers use the `has_*` methods instead of comparing numbers, so each
//! version threshold is defined once. A version in parentheses is the Pacemaker release that
//! introduced the behaviour.
//!
//! Source: `spec/versions.md` §1, §2.

use std::fmt;
use std::str::FromStr;

use xml::Element;

/// `MAJOR.MINOR.PATCH`, compared in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct FeatureSet {
    major: u16,
    minor: u16,
    patch: u16,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("invalid feature set: expected up to three numbers separated by dots, such as 3.16.1")]
pub struct InvalidFeatureSet;

impl FeatureSet {
    /// The oldest supported feature set (Pacemaker 2.1.5).
    pub const MIN: FeatureSet = FeatureSet::new(3, 16, 1);
    /// The newest supported feature set (Pacemaker 3.0.3).
    pub const MAX: FeatureSet = FeatureSet::new(3, 20, 5);

    pub const fn new(major: u16, minor: u16, patch: u16) -> FeatureSet {
        FeatureSet { major, minor, patch }
    }

    /// Reads `crm_feature_set` from a document, message or history entry.
    pub fn of(element: &Element) -> Option<FeatureSet> {
        element.get("crm_feature_set")?.parse().ok()
    }

    /// The nearest supported feature set.
    pub fn within_supported(self) -> FeatureSet {
        self.clamp(FeatureSet::MIN, FeatureSet::MAX)
    }

    /// Whether a node with this feature set can join a DC with `dc`. Like Pacemaker, this ignores
    /// the third number.
    pub fn can_join(self, dc: FeatureSet) -> bool {
        self.major == dc.major && self.minor >= dc.minor
    }

    /// `op-secure-digest` covers all parameters except the private ones. In older feature sets it
    /// covers only parameters that the agent declares.
    pub fn has_full_secure_digest(self) -> bool {
        self >= FeatureSet::new(3, 16, 0)
    }

    /// A node that the DC rejects stays down (2.1.6). Older nodes restarted in a loop.
    pub fn has_refusals(self) -> bool {
        self >= FeatureSet::new(3, 17, 0)
    }

    /// All controllers, not just the DC, track which node is connected to a remote node (2.1.6).
    pub fn has_shared_remote_hosts(self) -> bool {
        self >= FeatureSet::new(3, 17, 0)
    }

    /// `in_ccm` and `crmd` in `node_state` are timestamps instead of keywords (2.1.7).
    pub fn has_times_in_node_state(self) -> bool {
        self >= FeatureSet::new(3, 18, 0)
    }

    /// Every CIB manager applies transactions (2.1.7).
    pub fn has_transactions(self) -> bool {
        self >= FeatureSet::new(3, 19, 0)
    }

    /// Digests escape `'` and control characters as Pacemaker does since 2.1.8.
    pub fn has_new_digest_escaping(self) -> bool {
        self >= FeatureSet::new(3, 19, 5)
    }

    /// The `pacemaker-attrd` that is elected to write to the CIB erases the attributes of lost
    /// nodes (3.0.2). In older feature sets, the DC's controller erases them.
    pub fn has_attributes_erased_by_writer(self) -> bool {
        self >= FeatureSet::new(3, 20, 5)
    }

    /// Pacemaker 3's defaults apply, and the features that it dropped are unavailable.
    pub fn is_pacemaker_3(self) -> bool {
        self >= FeatureSet::new(3, 20, 0)
    }
}

impl fmt::Display for FeatureSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.major, self.minor, self.patch)
    }
}

impl FromStr for FeatureSet {
    type Err = InvalidFeatureSet;

    /// Missing numbers count as 0, as in Pacemaker: `3.2` is `3.2.0`.
    fn from_str(text: &str) -> Result<FeatureSet, InvalidFeatureSet> {
        let mut numbers = [0; 3];
        let mut parts = text.split('.');
        for (index, number) in numbers.iter_mut().enumerate() {
            match parts.next() {
                Some(part) => *number = part.parse().map_err(|_| InvalidFeatureSet)?,
                None if index > 0 => break,
                None => return Err(InvalidFeatureSet),
            }
        }
        match parts.next() {
            None => Ok(FeatureSet::new(numbers[0], numbers[1], numbers[2])),
            Some(_) => Err(InvalidFeatureSet),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(text: &str) -> FeatureSet {
        text.parse().unwrap()
    }

    #[test]
    fn sets_compare_by_number() {
        assert!(set("3.9.0") < set("3.16.1"));
        assert!(set("3.20.0") < set("3.20.5"));
        assert_eq!(set("3.2"), set("3.2.0"));
        assert_eq!(set("3.16.1").to_string(), "3.16.1");
        for invalid in ["", "x", "3.x", "3..1", "3.1.1.1", "3.99999999.1", "-3.1"] {
            assert_eq!(invalid.parse::<FeatureSet>(), Err(InvalidFeatureSet), "{invalid}");
        }
    }

    #[test]
    fn a_node_joins_a_dc_that_is_not_newer() {
        assert!(set("3.20.0").can_join(set("3.20.5")));
        assert!(set("3.20.5").can_join(set("3.16.1")));
        assert!(!set("3.16.1").can_join(set("3.20.0")));
        assert!(!set("4.0.0").can_join(set("3.20.0")));
    }

    #[test]
    fn unsupported_sets_become_the_nearest_supported_one() {
        assert_eq!(set("3.2.0").within_supported(), FeatureSet::MIN);
        assert_eq!(set("3.21.0").within_supported(), FeatureSet::MAX);
        assert_eq!(set("3.19.6").within_supported(), set("3.19.6"));
    }
}

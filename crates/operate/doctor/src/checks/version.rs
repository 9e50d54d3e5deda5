//! Checks that this release can join the local node's cluster. Installation runs this check before
//! it replaces another version.
//!
//! Source: `spec/versions.md` §2.

use cib::FeatureSet;

use crate::facts::{Cluster, Facts};
use crate::finding::{Kind, Problem};

const CHECK: Kind = Kind::Version;

pub(super) fn check(facts: &Facts) -> Vec<Problem> {
    let Some(cluster) = &facts.cluster else { return Vec::new() };
    match compatibility(cluster) {
        Compatibility::Compatible(what) => vec![Problem::good(CHECK, what)],
        Compatibility::Incompatible { what, advice } => vec![Problem::error(CHECK, what, advice)],
        Compatibility::Unknown => Vec::new(),
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Compatibility {
    /// Holds the confirmation to print.
    Compatible(String),
    Incompatible {
        what: String,
        advice: &'static str,
    },
    /// The CIB has no valid feature set, or an old one in a cluster that is not running here.
    Unknown,
}

/// Compares the CIB's feature set with the supported range.
pub(crate) fn compatibility(cluster: &Cluster) -> Compatibility {
    let Ok(set) = cluster.feature_set.parse::<FeatureSet>() else { return Compatibility::Unknown };
    let (min, max) = (FeatureSet::MIN, FeatureSet::MAX);
    let version = env!("CARGO_PKG_VERSION");
    let what = format!(
        "Quorate {version} cannot join this node's cluster: the cluster uses feature set {set}, \
         Quorate {version} supports {min} to {max}"
    );
    if set > max {
        let advice = "keep this node's current cluster software until you can install a newer \
                      version of Quorate";
        Compatibility::Incompatible { what, advice }
    } else if set < min && cluster.is_live {
        let advice = "update the cluster to Pacemaker 2.1.5 or later first; or stop the cluster on all \
                      nodes, install Quorate on all, and start it";
        Compatibility::Incompatible { what, advice }
    } else if set < min {
        Compatibility::Unknown
    } else {
        Compatibility::Compatible(format!(
            "this node's cluster uses feature set {set}: Quorate {version} can join it"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster(set: &str, is_live: bool) -> Cluster {
        Cluster { feature_set: set.into(), is_live, ..Cluster::default() }
    }

    #[test]
    fn compatibility_follows_the_feature_set() {
        for (set, is_live, expected) in [
            ("3.16.1", true, "uses feature set 3.16.1: "),
            ("3.20.5", false, "uses feature set 3.20.5: "),
            ("3.20.6", false, "install a newer version"),
            ("3.21.0", true, "install a newer version"),
            ("3.2.0", true, "stop the cluster on all nodes"),
            // A stopped cluster can be upgraded on all nodes at once.
            ("3.2.0", false, ""),
            ("", true, ""),
        ] {
            let reported = match compatibility(&cluster(set, is_live)) {
                Compatibility::Compatible(what) => what,
                Compatibility::Incompatible { advice, .. } => advice.to_owned(),
                Compatibility::Unknown => String::new(),
            };
            assert!(reported.contains(expected), "{set}: {reported}");
            assert_eq!(reported.is_empty(), expected.is_empty(), "{set}: {reported}");
        }
    }
}

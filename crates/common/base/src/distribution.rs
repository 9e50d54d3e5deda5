//! The host's distribution, where its own cluster packages differ from upstream's defaults.

use std::sync::LazyLock;

use crate::paths::OS_RELEASE;

/// A family with its version, as major and minor number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Distribution {
    /// RHEL, its rebuilds and Fedora.
    RedHat(u32, u32),
    /// SLES and openSUSE.
    Suse(u32, u32),
    /// Any other, or an unknown one.
    Other,
}

impl Distribution {
    /// That of this host.
    pub fn current() -> Distribution {
        static CURRENT: LazyLock<Distribution> = LazyLock::new(|| {
            Distribution::parse(&std::fs::read_to_string(OS_RELEASE.path()).unwrap_or_default())
        });
        *CURRENT
    }

    /// Reads the text of os-release(5).
    pub fn parse(release: &str) -> Distribution {
        let words = |key: &str| {
            let value = release.lines().find_map(|line| line.strip_prefix(key)).unwrap_or("");
            value.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty())
        };
        let is_like =
            |names: &[&str]| words("ID=").chain(words("ID_LIKE=")).any(|it| names.contains(&it));
        let number = |at| words("VERSION_ID=").nth(at).and_then(|it| it.parse().ok()).unwrap_or(0);
        if is_like(&["suse", "opensuse", "sles"]) {
            Distribution::Suse(number(0), number(1))
        } else if is_like(&["fedora", "rhel", "centos"]) {
            Distribution::RedHat(number(0), number(1))
        } else {
            Distribution::Other
        }
    }

    /// The id that is reserved for the cluster's user and group.
    pub fn account_id(self) -> Option<u32> {
        match self {
            Distribution::RedHat(..) => Some(189),
            Distribution::Suse(..) => Some(90),
            Distribution::Other => None,
        }
    }

    /// Whether a new CIB has the resource default `resource-stickiness=1`.
    pub fn has_default_stickiness(self) -> bool {
        match self {
            Distribution::RedHat(major, _) => major >= 9,
            Distribution::Suse(major, minor) => (major, minor) >= (15, 4),
            Distribution::Other => false,
        }
    }

    /// Whether its agents and scripts expect the roles `Master` and `Slave` in a status.
    pub fn has_old_role_names(self) -> bool {
        matches!(self, Distribution::RedHat(8, _) | Distribution::Suse(15, _))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_release_has_its_defaults() {
        for (release, id, is_sticky, has_old_names) in [
            ("ID=\"rhel\"\nID_LIKE=\"fedora\"\nVERSION_ID=\"8.10\"\n", Some(189), false, true),
            ("ID=\"rocky\"\nID_LIKE=\"rhel centos\"\nVERSION_ID=\"9.4\"\n", Some(189), true, false),
            ("ID=fedora\nVERSION_ID=41\n", Some(189), true, false),
            ("ID=\"sles\"\nVERSION_ID=\"15.3\"\n", Some(90), false, true),
            ("ID=\"opensuse-leap\"\nVERSION_ID=\"15.6\"\n", Some(90), true, true),
            ("ID='sles'\nVERSION_ID='16.0'\n", Some(90), true, false),
            ("ID=ubuntu\nID_LIKE=debian\nVERSION_ID=\"24.04\"\n", None, false, false),
            ("", None, false, false),
        ] {
            let it = Distribution::parse(release);
            let found = (it.account_id(), it.has_default_stickiness(), it.has_old_role_names());
            assert_eq!(found, (id, is_sticky, has_old_names), "{release}");
        }
    }
}

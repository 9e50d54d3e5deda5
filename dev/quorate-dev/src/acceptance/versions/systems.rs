//! Lists the releases to test against and finds their installations.

use std::path::{Path, PathBuf};
use std::process::Command;

/// A release to test against.
pub(super) struct Release {
    /// Its folder in `target/systems`: a Debian release or one of our commits.
    pub folder: &'static str,
    pub about: &'static str,
    /// The parts of the scenario that run with it, named as in `parts::ALL`.
    pub parts: &'static [&'static str],
}

const OURS: &[&str] = &["join", "found", "fencing"];
const PACEMAKER_3: &[&str] = &["join", "found", "fencing", "programs", "remote", "certificates"];
const PACEMAKER_2: &[&str] = &["rolling", "join", "found", "fencing", "programs", "remote"];

/// The folder of the newest release.
pub(super) const NEWEST: &str = "sid";

pub(super) const RELEASES: &[Release] = &[
    Release { folder: "bookworm", about: "Debian 12", parts: PACEMAKER_2 },
    Release { folder: "trixie", about: "Debian 13", parts: PACEMAKER_3 },
    Release { folder: NEWEST, about: "Debian unstable", parts: PACEMAKER_3 },
    Release { folder: "243ba4c", about: "our first release", parts: OURS },
    Release { folder: "e08af67", about: "our second release", parts: OURS },
    Release { folder: "c2a89850", about: "Quorate 0.2.0", parts: OURS },
    Release {
        folder: "17c4d71c",
        about: "Quorate 0.3.0",
        parts: &["join", "found", "fencing", "member"],
    },
];

/// How a release is installed on a host.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    /// A complete root file system.
    Distribution,
    /// An earlier release of ours, overlaid on `/usr` of the machine that runs the test.
    Earlier,
}

/// An installed release.
#[derive(Debug)]
pub(super) struct System {
    pub path: PathBuf,
    pub kind: Kind,
    pub feature_set: String,
}

impl System {
    pub fn is_pacemaker_3(&self) -> bool {
        // Pacemaker 3.0 began with feature set 3.20.
        let numbers: Vec<u32> = self.feature_set.split('.').flat_map(str::parse).collect();
        numbers[..] >= [3, 20][..]
    }
}

/// The result of looking for a release.
pub(super) enum Found {
    System(System),
    /// Why it cannot be used.
    Missing(String),
}

pub(super) fn locate(folder: &Path, name: &str) -> Found {
    let path = folder.join(name);
    let (kind, output) = if path.join("etc/passwd").exists() {
        let words = [path.as_os_str(), "pacemakerd".as_ref(), "--features".as_ref()];
        (Kind::Distribution, Command::new("chroot").args(words).output())
    } else if path.join("usr/bin/quorate").exists() {
        let program = path.join("usr/bin/quorate");
        (Kind::Earlier, Command::new(program).args(["pacemakerd", "--features"]).output())
    } else {
        return Found::Missing(format!(
            "{} is missing; create it with `tests/releases/systems {name}`",
            path.display()
        ));
    };
    let text = match output {
        Ok(output) => String::from_utf8_lossy(&output.stdout).into_owned(),
        Err(error) => {
            return Found::Missing(format!(
                "cannot run the pacemakerd in {}: {error}",
                path.display()
            ));
        }
    };
    match feature_set(&text) {
        Some(feature_set) => Found::System(System { path, kind, feature_set }),
        None => Found::Missing(format!(
            "`pacemakerd --features` in {} printed no feature set: {text:?}",
            path.display()
        )),
    }
}

/// Extracts the feature set from ` Supporting v3.16.1: …` in the output of `pacemakerd --features`.
fn feature_set(text: &str) -> Option<String> {
    let (_, rest) = text.split_once("Supporting v")?;
    Some(rest.split(':').next()?.trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::feature_set;

    #[test]
    fn the_feature_set_is_what_pacemakerd_supports() {
        let text = "Pacemaker 2.1.5 (Build: a3f44794f94)\n Supporting v3.16.1:  agent-manpages\n";
        assert_eq!(feature_set(text).as_deref(), Some("3.16.1"));
        assert_eq!(feature_set("pacemakerd: not found"), None);
    }

    #[test]
    fn each_of_our_releases_is_tested() {
        for commit in include_str!("../../../../../tests/releases/list").lines() {
            assert!(super::RELEASES.iter().any(|release| release.folder == commit), "{commit}");
        }
    }
}

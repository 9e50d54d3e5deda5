//! Compares a node's files with those of the other nodes.

use super::CheckResult::{Fails, Risk, Unchecked};
use super::{Host, Judge, Note, shortened};

impl<'a> Judge<'a> {
    /// A failure for each path with another content. Another owner, mode or unit file is only a
    /// risk, because the resource may work with it.
    pub(crate) fn differences(self, id: &'a str, node: &str) -> Vec<Note> {
        let Some((_, own, _)) = self.checkers(id).find(|it| it.0 == node) else {
            return Vec::new();
        };
        let paths = own.files.get(id).into_iter().flatten();
        let of_paths = paths.filter_map(|(label, digest)| self.of_path(id, own, label, digest));
        of_paths.chain(self.of_unit_files(id, node, own)).collect()
    }

    /// The correct version of a file is that of the latest push. Among the nodes that have it, it is
    /// that of the active node, or else the most frequent one.
    fn of_path(self, id: &'a str, own: &Host, label: &str, digest: &String) -> Option<Note> {
        let same_key = self.checkers(id).filter(|(_, it, _)| it.key == own.key);
        let all: Vec<_> = same_key
            .filter_map(|(node, it, _)| Some((node, it.files.get(id)?.get(label)?, it)))
            .collect();
        let rank = |it: &&(&str, &String, &Host)| {
            (
                it.2.pushes.get(id).copied(),
                self.role(id, it.0),
                all.iter().filter(|other| other.1 == it.1).count(),
            )
        };
        let (node, correct, host) = all.iter().rev().max_by_key(rank)?;
        let listings = own.listings.get(id).and_then(|it| it.get(label));
        let listings = listings.zip(host.listings.get(id).and_then(|it| it.get(label)));
        let path = label.split_once(Host::WITHOUT).map_or(label, |it| it.0);
        if all.iter().all(|it| self.role(id, it.0).is_none()) && !self.placement.of(id).is_empty() {
            return Some(Unchecked.note(format!("{label}, which the active node has not read")));
        }
        if *correct == digest {
            let (own, correct) = listings?;
            return own.other_permissions(correct, path, node).map(|it| Risk.note(it));
        }
        let files = listings.and_then(|(own, correct)| own.other_contents(correct, path));
        let files = files.map(|it| format!(": {it}")).unwrap_or_default();
        let missed = if own.pushes.get(id) < host.pushes.get(id) {
            "it has missed a push, and "
        } else {
            ""
        };
        Some(Fails.note(format!("{missed}{path} differs from that on {node}{files}")))
    }

    fn of_unit_files(self, id: &'a str, node: &str, own: &Host) -> Option<Note> {
        let mut others = self.checkers(id).filter(|it| it.1.key == own.key);
        let (active, host, _) = others.find(|it| self.role(id, it.0).is_some())?;
        let (own, correct) = (own.unit_files.get(id)?, host.unit_files.get(id)?);
        let paths = own.keys().chain(correct.keys().filter(|it| !own.contains_key(*it)));
        let clause = |path: &String| match (own.get(path), correct.get(path)) {
            (a, b) if a == b => None,
            (Some(_), Some(_)) => Some(format!("{path} differs")),
            (Some(_), None) => Some(format!("{path} is extra")),
            (None, _) => Some(format!("{path} is missing")),
        };
        // The resource works on each node that runs it.
        let files = shortened(paths.filter_map(clause).collect())
            .filter(|_| self.role(id, node).is_none())?;
        Some(Risk.note(format!("its unit is not as on {active}: {files}")))
    }
}

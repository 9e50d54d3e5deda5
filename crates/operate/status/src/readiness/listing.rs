//! The files below a compared path, so that a reader can name those that differ.

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};

const NAMED_MAX: usize = 3;
/// What JSON needs for an entry, apart from its name.
const ENTRY_BYTES: usize = 20;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Listing {
    /// By the path below the top, which is itself the empty text: a short digest, and a position in
    /// `permissions`.
    entries: BTreeMap<String, (u32, usize)>,
    /// Such as `root:adm 640`.
    permissions: Vec<String>,
    /// The digests of deeper entries are added to that of their folder.
    depth_max: Option<usize>,
}

fn depth(name: &str) -> usize {
    Path::new(name).components().count()
}

fn full(top: &str, name: &str) -> String {
    if name.is_empty() { top.into() } else { Path::new(top).join(name).display().to_string() }
}

/// The first clauses, and the number of the others.
pub fn shortened(mut clauses: Vec<String>) -> Option<String> {
    if clauses.len() > NAMED_MAX {
        let more = clauses.split_off(NAMED_MAX).len();
        clauses.push(format!("and {more} more"));
    }
    (!clauses.is_empty()).then(|| clauses.join(", "))
}

impl Listing {
    pub fn add(&mut self, name: String, digest: u32, permissions: String) {
        let at = self.permissions.iter().position(|it| *it == permissions).unwrap_or_else(|| {
            self.permissions.push(permissions);
            self.permissions.len() - 1
        });
        self.entries.insert(name, (digest, at));
    }

    /// The path of each entry. A folder precedes its entries.
    pub fn paths(&self, top: &str) -> impl Iterator<Item = String> {
        self.entries.keys().map(move |name| full(top, name))
    }

    /// About its size in a report.
    pub fn bytes(&self) -> usize {
        self.entries.keys().chain(&self.permissions).map(|it| it.len() + ENTRY_BYTES).sum()
    }

    /// Leaves out the deepest entries until it fits, or has only the top.
    #[must_use]
    pub fn within(mut self, bytes: usize) -> Listing {
        let mut deepest = self.entries.keys().map(|it| depth(it)).max().unwrap_or(0);
        while self.bytes() > bytes && deepest > 0 {
            deepest -= 1;
            self = self.cut(Some(deepest));
        }
        self
    }

    fn cut(&self, depth_max: Option<usize>) -> Listing {
        let mut short = Listing { depth_max, ..Listing::default() };
        // A folder sorts before its entries.
        for (name, (digest, _)) in &self.entries {
            let kept = name.split('/').take(depth_max.unwrap_or(usize::MAX));
            let kept = Vec::from_iter(kept).join("/");
            match short.entries.get_mut(&kept) {
                Some(folder) => folder.0 = folder.0.wrapping_add(*digest),
                None => short.add(kept, *digest, self.permissions_of(name).unwrap_or("").into()),
            }
        }
        short
    }

    fn permissions_of(&self, name: &str) -> Option<&str> {
        self.permissions.get(self.entries.get(name)?.1).map(String::as_str)
    }

    /// Names the entries below `top` whose content is not as in `correct`.
    pub(super) fn other_contents(&self, correct: &Listing, top: &str) -> Option<String> {
        let depth_max = self.depth_max.into_iter().chain(correct.depth_max).min();
        let [own, correct] = [self, correct].map(|it| it.cut(depth_max).entries);
        let names = own.keys().chain(correct.keys().filter(|it| !own.contains_key(*it)));
        let clause = |name: &String| {
            let folder = name.rsplit_once('/').map_or("", |it| it.0);
            let what = match (own.get(name), correct.get(name)) {
                _ if name.is_empty() => return None,
                _ if !own.contains_key(folder) || !correct.contains_key(folder) => return None,
                (Some(a), Some(b)) if a.0 == b.0 => return None,
                (Some(_), Some(_)) => "differs",
                (Some(_), None) => "is extra",
                (None, _) => "is missing",
            };
            Some(format!("{} {what}", full(top, name)))
        };
        shortened(names.filter_map(clause).collect())
    }

    /// Names the entries whose owner or mode is not as in `correct`, which is that of `node`.
    pub(super) fn other_permissions(
        &self,
        correct: &Listing,
        top: &str,
        node: &str,
    ) -> Option<String> {
        let clause = |name: &String| {
            let (own, other) = (self.permissions_of(name)?, correct.permissions_of(name)?);
            (own != other && !own.is_empty() && !other.is_empty())
                .then(|| format!("{} has {own} instead of {other} as on {node}", full(top, name)))
        };
        shortened(self.entries.keys().filter_map(clause).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listing(entries: &[(&str, u32)]) -> Listing {
        let mut all = Listing::default();
        let entries = [("", 0)].iter().chain(entries);
        entries.for_each(|it| all.add(it.0.into(), it.1, "root:root 644".into()));
        all
    }

    #[test]
    fn the_files_that_differ_are_named_and_a_missing_folder_only_once() {
        let correct = listing(&[("a", 1), ("b", 2), ("d", 3), ("d/x", 4), ("d/y", 5)]);
        assert_eq!(
            listing(&[("a", 1), ("b", 9), ("c", 7)]).other_contents(&correct, "/etc/app").unwrap(),
            "/etc/app/b differs, /etc/app/c is extra, /etc/app/d is missing"
        );
        assert_eq!(correct.other_contents(&correct, "/etc/app"), None);
    }

    #[test]
    fn a_large_listing_is_cut_and_still_names_the_folder() {
        let large = |changed| {
            let mut all = listing(&[("a", 1), ("a.d", 2), ("d", 3)]);
            (0..5000).for_each(|n| all.add(format!("d/{n}"), n, String::new()));
            all.add("d/7".into(), changed, String::new());
            all
        };
        let short = large(7).within(1000);
        assert!(serde_json::to_string(&short).unwrap().len() < 1000);
        assert_eq!(large(7).other_contents(&short, "/x"), None);
        assert_eq!(large(8).other_contents(&short, "/x").unwrap(), "/x/d differs");
    }
}

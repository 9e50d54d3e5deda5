//! A small sorted map of names to values.
//!
//! Resources, actions and nodes typically have two to ten attributes each, and a large transition
//! has one map per action. At this size a sorted vector is smaller and faster than a tree. Copies
//! share storage until written, because the probes of a resource mostly have the same attributes.

use ecow::{EcoString, EcoVec};

/// Name/value pairs, sorted by name.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Attrs(EcoVec<(EcoString, EcoString)>);

/// Up to this size a linear search is fastest, because most names differ in length.
const LINEAR_SEARCH_MAX: usize = 12;

impl Attrs {
    pub fn new() -> Attrs {
        Attrs::default()
    }

    fn search(&self, name: &str) -> Result<usize, usize> {
        self.0.binary_search_by(|(own, _)| own.as_str().cmp(name))
    }

    pub fn get(&self, name: &str) -> Option<&EcoString> {
        if self.0.len() > LINEAR_SEARCH_MAX {
            return self.search(name).ok().map(|at| &self.0[at].1);
        }
        self.0.iter().find(|(own, _)| own == name).map(|(_, value)| value)
    }

    pub fn contains_key(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    /// Sets a value and returns the previous one.
    pub fn insert(&mut self, name: EcoString, value: EcoString) -> Option<EcoString> {
        match self.search(&name) {
            Ok(at) => Some(std::mem::replace(&mut self.0.make_mut()[at].1, value)),
            Err(at) => {
                self.0.insert(at, (name, value));
                None
            }
        }
    }

    /// Sets a value unless the name is already present.
    pub fn insert_new(&mut self, name: EcoString, value: EcoString) {
        if let Err(at) = self.search(&name) {
            self.0.insert(at, (name, value));
        }
    }

    /// Whether both maps still share the same storage.
    pub(crate) fn shares_with(&self, other: &Attrs) -> bool {
        std::ptr::eq(self.0.as_slice(), other.0.as_slice())
    }

    pub fn remove(&mut self, name: &str) -> Option<EcoString> {
        self.search(name).ok().map(|at| self.0.remove(at).1)
    }

    pub fn retain(&mut self, mut keep: impl FnMut(&EcoString, &mut EcoString) -> bool) {
        self.0.retain(|(name, value)| keep(name, value));
    }

    /// Iterates in name order.
    pub fn iter(&self) -> Iter<'_> {
        self.0.iter().map(|(name, value)| (name, value))
    }

    /// Iterates over the entries that do not sort before `name`.
    pub(crate) fn beginning_at(&self, name: &str) -> Iter<'_> {
        let from = self.0.partition_point(|(own, _)| own.as_str() < name);
        self.0[from..].iter().map(|(name, value)| (name, value))
    }

    pub fn keys(&self) -> impl Iterator<Item = &EcoString> {
        self.iter().map(|(name, _)| name)
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// See [`Attrs::iter`].
pub type Iter<'a> = std::iter::Map<
    std::slice::Iter<'a, (EcoString, EcoString)>,
    fn(&'a (EcoString, EcoString)) -> (&'a EcoString, &'a EcoString),
>;

impl<'a> IntoIterator for &'a Attrs {
    type Item = (&'a EcoString, &'a EcoString);
    type IntoIter = Iter<'a>;
    fn into_iter(self) -> Iter<'a> {
        self.iter()
    }
}

impl IntoIterator for Attrs {
    type Item = (EcoString, EcoString);
    type IntoIter = ecow::vec::IntoIter<(EcoString, EcoString)>;
    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl Extend<(EcoString, EcoString)> for Attrs {
    fn extend<T: IntoIterator<Item = (EcoString, EcoString)>>(&mut self, pairs: T) {
        for (name, value) in pairs {
            self.insert(name, value);
        }
    }
}

impl FromIterator<(EcoString, EcoString)> for Attrs {
    fn from_iter<T: IntoIterator<Item = (EcoString, EcoString)>>(pairs: T) -> Attrs {
        let mut attrs = Attrs::new();
        attrs.extend(pairs);
        attrs
    }
}

impl<const N: usize> From<[(EcoString, EcoString); N]> for Attrs {
    fn from(pairs: [(EcoString, EcoString); N]) -> Attrs {
        pairs.into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_stay_sorted_and_unique() {
        let mut attrs = Attrs::new();
        for (name, value) in [("b", "1"), ("a", "2"), ("c", "3"), ("b", "4")] {
            attrs.insert(name.into(), value.into());
        }
        attrs.insert_new("a".into(), "5".into());
        attrs.insert_new("aa".into(), "6".into());
        let text: Vec<String> = attrs.iter().map(|(n, v)| format!("{n}={v}")).collect();
        assert_eq!(text, ["a=2", "aa=6", "b=4", "c=3"]);
        let from =
            |name| attrs.beginning_at(name).map(|(name, _)| name.as_str()).collect::<String>();
        assert_eq!([from(""), from("aa"), from("ab"), from("d")], ["aaabc", "aabc", "bc", ""]);
        assert_eq!(attrs.remove("b").as_deref(), Some("4"));
        assert_eq!(attrs.remove("b"), None);
        assert!(attrs.contains_key("c") && !attrs.contains_key("d"));
        attrs.retain(|name, _| name != "c");
        assert_eq!(attrs.len(), 2);
    }
}

//! The tree of a service's elements, with their references resolved.

use xml::Element;

use super::attributes::Attributes;
use crate::input::ImportError;
use crate::ledger::{Directive, Ledger, Risk};
use crate::rules;

/// These child types of a service start first, in this order. Others follow in file order.
const START_ORDER: &[&str] =
    &["lvm", "fs", "clusterfs", "netfs", "nfsexport", "nfsclient", "ip", "smb", "script"];

/// Attributes by which a `ref` finds its definition.
const PRIMARY: &[&str] = &["name", "address", "InstanceName", "SID"];

/// The most elements of one service. Definitions that refer to each other can multiply without end.
const ELEMENTS_MAX: usize = 1000;

/// An element of a service, with the definition it references and its children.
#[derive(Clone, Debug)]
pub(super) struct Branch<'a> {
    pub element: &'a Element,
    pub definition: Option<&'a Element>,
    /// In start order.
    pub children: Vec<Branch<'a>>,
}

impl<'a> Branch<'a> {
    /// Resolves the references of a service. `definitions` are the children of `<resources>`.
    pub(super) fn resolve(
        attrs: &Attributes,
        definitions: &[&'a Element],
        service: &'a Element,
    ) -> Result<Branch<'a>, ImportError> {
        let mut branch = Resolver { attrs, definitions, count: 0 }.resolve(service, &[])?;
        branch.children.sort_by_key(|child| {
            START_ORDER.iter().position(|kind| *kind == child.kind()).unwrap_or(START_ORDER.len())
        });
        Ok(branch)
    }

    /// Looks up an attribute in the element or its definition. An empty value counts as absent.
    pub(super) fn get(&self, name: &str) -> Option<&'a str> {
        self.parts().find_map(|part| part.get(name)).filter(|value| !value.is_empty())
    }

    pub(super) fn is_on(&self, name: &str) -> bool {
        self.get(name).and_then(rules::boolean) == Some(true)
    }

    pub(super) fn is_off(&self, name: &str) -> bool {
        self.get(name).and_then(rules::boolean) == Some(false)
    }

    /// The resource type, which is the element's name: `ip`, `fs`, `script`, ….
    pub(super) fn kind(&self) -> &'a str {
        self.element.name()
    }

    pub(super) fn name(&self) -> &'a str {
        self.get("name").or(self.element.get("ref")).unwrap_or(self.kind())
    }

    /// The element and its definition.
    pub(super) fn parts(&self) -> impl Iterator<Item = &'a Element> + use<'a> {
        std::iter::once(self.element).chain(self.definition)
    }

    /// This branch and all below it, in start order.
    pub(super) fn subtree(&self) -> Vec<&Branch<'a>> {
        std::iter::once(self).chain(self.children.iter().flat_map(Branch::subtree)).collect()
    }
}

struct Resolver<'a, 'b> {
    attrs: &'b Attributes,
    definitions: &'b [&'a Element],
    /// The number of elements resolved so far.
    count: usize,
}

impl<'a> Resolver<'a, '_> {
    /// `enclosing` has the definitions that are being resolved around `element`.
    fn resolve(
        &mut self,
        element: &'a Element,
        enclosing: &[&'a Element],
    ) -> Result<Branch<'a>, ImportError> {
        self.count += 1;
        if self.count > ELEMENTS_MAX {
            let why = format!("the service has more than {ELEMENTS_MAX} resources; split it");
            return Err(self.attrs.error_at(element, why));
        }
        let definition = self.definition(element, enclosing)?;
        let within: Vec<&Element> = enclosing.iter().copied().chain(definition).collect();
        let own = element.children().map(|child| (child, enclosing));
        let defined = definition.into_iter().flat_map(Element::children);
        let children = own
            .chain(defined.map(|child| (child, within.as_slice())))
            .filter(|(child, _)| child.name() != "action")
            .map(|(child, enclosing)| self.resolve(child, enclosing))
            .collect::<Result<_, _>>()?;
        Ok(Branch { element, definition, children })
    }

    fn definition(
        &self,
        element: &Element,
        enclosing: &[&Element],
    ) -> Result<Option<&'a Element>, ImportError> {
        let Some(wanted) = element.get("ref") else { return Ok(None) };
        let found = self.definitions.iter().copied().find(|known| {
            known.name() == element.name()
                && PRIMARY.iter().any(|primary| known.get(primary) == Some(wanted))
        });
        let why = match found {
            None => format!(
                "no `{}` in <resources> is called \"{wanted}\"; correct `ref`, or add the definition",
                element.name()
            ),
            Some(found) if enclosing.iter().any(|outer| std::ptr::eq(*outer, found)) => {
                format!("the definition of \"{wanted}\" contains itself; remove this `ref`")
            }
            found => return Ok(found),
        };
        Err(self.attrs.error_at(element, why))
    }
}

/// Reads the attributes of a branch, and records what becomes of each.
pub(super) struct Reader<'a, 'b> {
    pub branch: &'b Branch<'a>,
    pub attrs: &'b Attributes,
    pub ledger: &'b mut Ledger,
    taken: Vec<&'static str>,
}

impl<'a, 'b> Reader<'a, 'b> {
    pub(super) fn new(
        branch: &'b Branch<'a>,
        attrs: &'b Attributes,
        ledger: &'b mut Ledger,
    ) -> Self {
        Reader { branch, attrs, ledger, taken: vec!["name", "ref"] }
    }

    /// An attribute's value; empty if it is absent.
    pub(super) fn get(&self, name: &str) -> &'a str {
        self.branch.get(name).unwrap_or("")
    }

    /// Like [`get`](Self::get), for a value that the caller translates.
    pub(super) fn take(&mut self, name: &'static str) -> &'a str {
        self.taken.push(name);
        self.get(name)
    }

    /// Like [`take`](Self::take), with rgmanager's default.
    pub(super) fn take_or(&mut self, name: &'static str, default: &'a str) -> &'a str {
        Some(self.take(name)).filter(|value| !value.is_empty()).unwrap_or(default)
    }

    /// Like [`take`](Self::take), for a boolean that is false by default.
    pub(super) fn take_flag(&mut self, name: &'static str) -> bool {
        rules::boolean(self.take(name)) == Some(true)
    }

    /// Records the outcome of an attribute, if present.
    pub(super) fn record(&mut self, name: &str, record: impl FnOnce(&mut Ledger, Directive)) {
        if let Some(part) = self.branch.parts().find(|part| part.has(name)) {
            self.attrs.record_one(self.ledger, part, name, record);
        }
    }

    pub(super) fn carried(&mut self, name: &str, what: &str) {
        self.record(name, |ledger, id| ledger.carried(id, what));
    }

    pub(super) fn different(&mut self, name: &str, risk: Risk, what: &str) {
        self.record(name, |ledger, id| ledger.different(id, risk, what));
    }

    pub(super) fn dropped(&mut self, name: &str, risk: Risk, why: &str) {
        self.record(name, |ledger, id| ledger.dropped(id, risk, why));
    }

    pub(super) fn dropped_placement(&mut self, name: &str, why: &str) {
        self.record(name, |ledger, id| ledger.dropped_placement(id, why));
    }

    pub(super) fn not_needed(&mut self, name: &str, why: &str) {
        self.record(name, |ledger, id| ledger.not_needed(id, why));
    }

    pub(super) fn no_effect(&mut self, name: &str, why: &str) {
        self.record(name, |ledger, id| ledger.no_effect(id, why));
    }

    /// Records the attributes that were taken as carried over into `what`.
    pub(super) fn finish(mut self, what: &str) {
        for name in std::mem::take(&mut self.taken) {
            self.carried(name, what);
        }
    }
}

//! The result of a service's failover tests, which its meta attributes store.

use std::collections::BTreeMap;

use serde::Serialize;
use utoipa::ToSchema;
use xml::Element;

use crate::model::time::Time;

pub const ATTRIBUTE: &str = "last-failover-test";
/// Its value is [`TestedNodes`].
pub const NODES_ATTRIBUTE: &str = "failover-test-nodes";

crate::words! {
    TestResult {
        Passed = "passed",
        /// It has passed, but some nodes were left out.
        Incomplete = "incomplete",
        Failed = "failed",
    }
}

/// The last run of `quorate service test`.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, ToSchema)]
pub struct LastTest {
    pub at: Time,
    pub result: TestResult,
}

fn meta<'a>(resource: &'a Element, name: &str) -> Option<&'a str> {
    let mut pairs = resource.children_named("meta_attributes").flat_map(Element::children);
    pairs.find(|it| it.get("name") == Some(name))?.get("value")
}

fn result(word: &str) -> Option<TestResult> {
    TestResult::ALL.iter().copied().find(|it| it.word() == word)
}

impl LastTest {
    pub fn of(resource: &Element) -> Option<LastTest> {
        let (word, at) = meta(resource, ATTRIBUTE)?.split_once(' ')?;
        Some(LastTest { at: at.parse().ok()?, result: result(word)? })
    }

    /// The value of the attribute.
    pub fn value(self) -> String {
        format!("{} {}", self.result.word(), self.at)
    }
}

/// For each node, the result of the last test that has reached it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TestedNodes(pub BTreeMap<String, TestResult>);

impl TestedNodes {
    pub fn of(resource: &Element) -> TestedNodes {
        let mut words = meta(resource, NODES_ATTRIBUTE).unwrap_or_default().split(' ');
        let at = words.next().and_then(|it| it.parse::<Time>().ok());
        let pair = |text: &str| {
            let (node, word) = text.rsplit_once('=')?;
            Some((node.to_owned(), result(word)?))
        };
        let mut all = BTreeMap::from_iter(words.filter_map(pair));
        // Release 0.4.0 records a test without its nodes.
        match LastTest::of(resource).filter(|it| Some(it.at) != at).map(|it| it.result) {
            Some(TestResult::Passed) => all.retain(|_, it| *it != TestResult::Failed),
            Some(TestResult::Failed) => all.retain(|_, it| *it == TestResult::Failed),
            _ => {}
        }
        TestedNodes(all)
    }

    pub fn get(&self, node: &str) -> Option<TestResult> {
        self.0.get(node).copied()
    }

    /// The value of the attribute after the test that began `at`.
    pub fn value(&self, at: Time) -> String {
        self.0
            .iter()
            .fold(at.to_string(), |text, (node, it)| format!("{text} {node}={}", it.word()))
    }
}

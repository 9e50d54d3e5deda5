//! The result of a service's last failover test, which is one of its meta attributes.

use serde::Serialize;
use utoipa::ToSchema;
use xml::Element;

use crate::model::time::Time;

pub const ATTRIBUTE: &str = "last-failover-test";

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

impl LastTest {
    pub fn of(resource: &Element) -> Option<LastTest> {
        let mut pairs = resource.children_named("meta_attributes").flat_map(Element::children);
        let pair = pairs.find(|it| it.get("name") == Some(ATTRIBUTE))?;
        let (word, at) = pair.get("value")?.split_once(' ')?;
        let result = *TestResult::ALL.iter().find(|it| it.word() == word)?;
        Some(LastTest { at: at.parse().ok()?, result })
    }

    /// The value of the attribute.
    pub fn value(self) -> String {
        format!("{} {}", self.result.word(), self.at)
    }
}

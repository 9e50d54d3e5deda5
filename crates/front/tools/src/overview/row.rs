//! The line of one resource in `quorate status` and `quorate service list`.

use status::incident::span;
use status::last_test::{LastTest, TestResult};
use status::model::{Resource, ResourceRole, ResourceState, Time};

use super::readiness;

const NODES_NAMED_MAX: usize = 4;

pub(crate) fn resource_row(resource: &Resource) -> [String; 3] {
    let state = match (resource.state, resource.wanted) {
        (ResourceState::Stopped, ResourceRole::Stopped) => "disabled",
        _ if !resource.managed => "unmanaged",
        _ if resource.answers == Some(true) => "answers",
        (ResourceState::Degraded, _)
            if resource.answers == Some(false) && resource.instances.len() == 1 =>
        {
            "no answer"
        }
        (state, _) => state.word(),
    };
    let mut instances = Vec::from_iter(&resource.instances);
    instances.sort_by_key(|it| it.role != ResourceRole::Promoted);
    let named = instances.iter().take(NODES_NAMED_MAX).map(|it| match it.role {
        ResourceRole::Promoted => format!("{} (promoted)", it.node),
        _ => it.node.clone(),
    });
    let more = instances.len().checked_sub(NODES_NAMED_MAX).filter(|more| *more > 0);
    let nodes = named.chain(more.map(|more| format!("and {more} more")));
    let rest = Vec::from_iter(nodes).join(", ")
        + &readiness::summary(resource)
        + &resource.last_test.map(last_test).unwrap_or_default();
    [resource.id.clone(), state.into(), rest.trim_start().into()]
}

fn last_test(LastTest { at, result }: LastTest) -> String {
    let verb = match result {
        TestResult::Passed => "tested",
        TestResult::Incomplete => "partly tested",
        TestResult::Failed => "failed its test",
    };
    format!("  {verb} {} ago", span((Time::now().ms() - at.ms()).max(0)))
}

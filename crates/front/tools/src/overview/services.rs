//! Selects the services and parts that `quorate status` shows.

use status::model::{Level, Model, Resource, ResourceRole, ResourceState};
use status::problems::{Problem, Subject, names};

use super::row::resource_row;

/// The resources that have a line of their own in the overview.
pub(super) fn listed(model: &Model) -> Vec<&Resource> {
    let is_listed = |it: &&Resource| match it.group.as_deref().and_then(|id| model.resource(id)) {
        Some(group) if group.has_parts() => false,
        _ if it.has_parts() => parts(model, it).any(|part| !part.fence_device),
        _ => has_own_state(it) && !it.fence_device,
    };
    model.resources.iter().filter(is_listed).collect()
}

/// Whether its line says more than those of its members.
pub(super) fn has_own_state(it: &Resource) -> bool {
    it.members.is_empty() || it.answers.is_some() || it.last_test.is_some()
}

fn parts<'a>(model: &'a Model, service: &'a Resource) -> impl Iterator<Item = &'a Resource> {
    service.members.iter().filter_map(|id| model.resource(id))
}

/// The line of a service. A group is down although its address still runs.
pub(super) fn row(model: &Model, service: &Resource) -> [String; 3] {
    let [name, state, rest] = resource_row(service);
    let is_down = service.has_parts()
        && state == ResourceState::Degraded.word()
        && model.problems.iter().any(|it| it.services_down.contains(&service.id));
    [name, if is_down { "down".into() } else { state }, rest]
}

/// A line for each part that has failed, or that an administrator has taken out of the service.
pub(super) fn notable_parts(model: &Model, service: &Resource) -> Vec<[String; 3]> {
    let row = |part: &Resource| {
        let is_set_apart = part.managed != service.managed
            || part.wanted == ResourceRole::Stopped && service.wanted != ResourceRole::Stopped;
        let mut nodes = Vec::from_iter(part.failures.iter().map(|it| it.node.clone()));
        nodes.sort();
        nodes.dedup();
        let row = match nodes.is_empty() {
            true => is_set_apart.then(|| resource_row(part))?,
            false => [part.id.clone(), "failed".into(), format!("on {}", names(&nodes))],
        };
        Some(indented(row))
    };
    parts(model, service).filter(|_| service.has_parts()).filter_map(row).collect()
}

pub(super) fn indented([name, state, rest]: [String; 3]) -> [String; 3] {
    [format!("  {name}"), state, rest]
}

/// A resource that the user has asked for, followed by all that it contains.
pub(super) struct Selection<'a>(pub Vec<&'a Resource>);

impl<'a> Selection<'a> {
    pub fn of(model: &'a Model, name: &str) -> Option<Selection<'a>> {
        let mut all = vec![model.resource(name)?];
        for it in &model.resources {
            all.extend(all.iter().any(|known| it.parent.as_ref() == Some(&known.id)).then_some(it));
        }
        Some(Selection(all))
    }

    /// Whether the problem is about one of the resources, or keeps it down.
    pub fn has(&self, problem: &Problem) -> bool {
        let has = |id: &String| self.0.iter().any(|it| it.id == *id);
        let subjects = problem.consequences.iter().map(|it| &it.1).chain([&problem.subject]);
        problem.unavailable.iter().any(has)
            || subjects.into_iter().any(|it| matches!(it, Subject::Resource(id) if has(id)))
    }

    /// The level of their worst problem. Without quorum, their state is unknown here.
    pub fn level(&self, model: &Model, problems: &[Problem]) -> Option<Level> {
        let mut own = problems.iter().zip(&model.problems).filter(|it| self.has(it.0));
        if model.status.live { own.next().map(|it| it.1.level) } else { model.status.level }
    }
}

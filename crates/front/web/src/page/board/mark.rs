//! The icon and the word for a resource on one node.

use maud::{Markup, html};

use crate::model::{Instance, ReadyState, Resource, ResourceRole, ResourceState};
use crate::page::widgets::{Context, Icon};

/// Replaces "runs" while a health check passes.
const ANSWERS: &str = "answers";
pub(super) const UNCHECKED: &str = "readiness unknown";

/// The state of a resource on one node.
#[derive(Clone, Copy, PartialEq)]
pub struct Mark {
    pub(super) icon: Icon,
    word: &'static str,
}

impl Mark {
    pub fn of(context: Context<'_>, resource: &Resource, node: &str) -> Option<Mark> {
        // While the cluster is down on this node, the model has only the last known state.
        let is_past = context.is_down();
        let next = resource.next.iter().find(|next| next.node == node).filter(|_| !is_past);
        let instance = resource.instances.iter().find(|instance| instance.node == node);
        let is = |state| resource.readiness.iter().any(|it| it.node == node && it.state == state);
        let may_run = resource.may_run.iter().any(|it| it == node);
        let (icon, word) = match (instance, next.map(|next| next.role)) {
            (Some(it), Some(ResourceRole::Promoted)) if it.role != ResourceRole::Promoted => {
                (Icon::Next, "promoted next")
            }
            (Some(it), next) if !is_past && lacks_member(context, resource, it) => match next {
                Some(_) => (Icon::Next, "starting"),
                None => (Icon::Off, "runs in part"),
            },
            (Some(instance), _) => instance_mark(resource, instance, is_past),
            (None, Some(ResourceRole::Promoted)) => (Icon::Next, "promoted next"),
            (None, Some(_)) => (Icon::Next, "starts next"),
            _ if resource.failures.iter().any(|it| it.node == node) => (Icon::Failed, "failed"),
            _ if is_past => return None,
            _ if is(ReadyState::NotReady) => (Icon::Warn, ReadyState::NotReady.text()),
            _ if may_run && is(ReadyState::Unknown) => (Icon::Unchecked, UNCHECKED),
            // The row of its group says whether the node is ready.
            _ if may_run && is(ReadyState::Ready) && resource.group.is_none() => {
                (Icon::Fine, ReadyState::Ready.text())
            }
            _ if may_run => (Icon::May, "may run here"),
            _ => return None,
        };
        Some(Mark { icon, word })
    }

    /// Whether it says only if the node could take the resource over.
    pub(super) fn is_standby(self) -> bool {
        matches!(self.icon, Icon::May | Icon::Fine | Icon::Unchecked | Icon::Warn)
    }

    /// With `node`, the mark includes the node's name, for narrow boards without column headings.
    pub fn render(self, node: Option<&str>) -> Markup {
        // `unseen` text is only for screen readers. The stylesheet hides `word` where space is
        // short.
        let class = match self.icon {
            Icon::May => Some("unseen"),
            Icon::Failed | Icon::Warn => None,
            _ if self.word == ANSWERS => Some("word checked"),
            _ => Some("word"),
        };
        html! {
            span class={ "mark m-" (self.icon.name()) } {
                (self.icon)
                @if let Some(node) = node.filter(|_| self.icon != Icon::May) { span.at { (node) " " } }
                span class=[class] { (self.word) }
            }
        }
    }
}

/// The instance of a group has the state of only those members that are active on its node.
fn lacks_member(context: Context<'_>, resource: &Resource, instance: &Instance) -> bool {
    let mut members = resource.members.iter().filter_map(|id| context.model.resource(id));
    instance.state == ResourceState::Running
        && members.any(|member| member.instances.iter().all(|it| it.node != instance.node))
}

/// The icon and text for an active instance.
fn instance_mark(resource: &Resource, instance: &Instance, is_past: bool) -> (Icon, &'static str) {
    let tense = |present, past| if is_past { past } else { present };
    match (instance.state, instance.role) {
        (ResourceState::Unknown, ResourceRole::Promoted) => (Icon::Unknown, "was promoted"),
        (ResourceState::Unknown, _) => (Icon::Unknown, "was here"),
        (ResourceState::Failed | ResourceState::Degraded, _) => (Icon::Failed, "failed"),
        (ResourceState::Starting, _) => (Icon::Next, tense("starting", "was starting")),
        (ResourceState::Stopping, _) => (Icon::Off, tense("stopping", "was stopping")),
        _ if !resource.managed => (Icon::Hold, "unmanaged"),
        (_, ResourceRole::Promoted) => (Icon::Promoted, tense("promoted", "was promoted")),
        _ if resource.promotable => (Icon::Unpromoted, tense("unpromoted", "ran")),
        _ if resource.answers == Some(true) => (Icon::Run, tense(ANSWERS, "ran")),
        _ => (Icon::Run, tense("runs", "ran")),
    }
}

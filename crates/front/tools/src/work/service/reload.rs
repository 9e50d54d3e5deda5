//! `quorate service reload`.

use admin::readiness::Scope;
use plans::jobs::Watch;
use plans::jobs::unit_tasks::{self, Action, Task, UnitTasks};
use plans::service::Parts;
use plans::{ClusterSnapshot, Host};
use status::model::{NodeReadiness, ReadyState, Resource, Time};

use super::work::{End, Work, state};
use crate::output::Fail;
use crate::overview::current_model;
use crate::work::{Console, failed, watch};

/// A check's interval and timeout, as `add` sets them.
const CHECK_S: i64 = 15;

impl Work<'_> {
    pub(super) fn reload(&mut self) -> Result<End, Fail> {
        let (name, mut watch) = (self.name, watch(&self.host.0)?);
        admin::readiness::refresh(&self.host.0, Scope::Hosts);
        let model = current_model(&self.host.0)?;
        let known = model.resources.iter().map(|it| &*it.id);
        let service =
            model.resource(name).ok_or_else(|| plans::Error::unknown("service", name, known))?;
        let tasks = reloads(&watch.snapshot, service)?;
        self.show_nodes(&service.readiness);
        let is_broken = |it: &&NodeReadiness| {
            it.state == ReadyState::NotReady && tasks.iter().any(|task| task.node == it.node)
        };
        if let Some(it) =
            service.readiness.iter().find(is_broken).filter(|_| !self.parsed.has("force"))
        {
            return Err(failed(format!(
                "nothing was reloaded. {} Correct that, or repeat with --force.",
                it.sentence(name)
            )));
        }
        self.console.section(
            "The cluster will",
            tasks.iter().map(|it| format!("reload {} on {}", it.unit, it.node)),
        );
        let is_watched = watch.snapshot.is_managed(name);
        let unwatched =
            format!("The cluster does not monitor {name} now, so no check follows the reload.");
        self.console.section("Warnings", (!is_watched).then_some(unwatched));
        if !self.may_continue(&format!("Reload {name}?"))? {
            return Ok(End::Planned);
        }
        while !self.report.changed {
            let mut cib = watch.snapshot.cib.clone();
            UnitTasks::add(&mut cib, &tasks, &self.host.owner(), Time::now())?;
            self.report.changed = watch.write(&cib)?;
        }
        let tasks = unit_tasks::follow(&mut watch, &tasks, &mut |what| self.console.waiting(what))?;
        let failures = Vec::from_iter(tasks.iter().filter_map(Task::failure));
        if !failures.is_empty() {
            return Err(failed(format!("{}\n{}", failures.join("\n"), advice(name, &tasks))));
        }
        if !is_watched || !watch.snapshot.is_managed(name) {
            self.console.line(&format!("{name} is reloaded. Whether it still works is unknown."));
            return Ok(End::Applied);
        }
        if let Some(why) = await_check(&mut watch, service, &mut self.console)? {
            return Err(failed(format!(
                "{name} has failed after the reload. {why}\nCorrect its files, and copy them to \
                 all nodes with `quorate service push {name}`."
            )));
        }
        self.console.line(&state(&watch.snapshot, name));
        Ok(End::Applied)
    }
}

/// Returns why the service has failed since `before`, if it has. The CIB records only a check that
/// fails, so this waits until one must have run.
pub(super) fn await_check(
    watch: &mut Watch,
    before: &Resource,
    console: &mut Console,
) -> Result<Option<String>, Fail> {
    let end = Time::now().s() + if before.answers.is_some() { CHECK_S } else { 2 };
    while watch.snapshot.now.s() < end {
        console.waiting(&format!("{} to keep running", before.id));
        watch.update()?;
        let has_failed =
            |now: &&Resource| now.failures.iter().any(|it| !before.failures.contains(it));
        if let Some(now) = watch.snapshot.model.resource(&before.id).filter(has_failed) {
            return Ok(Some(watch.snapshot.explain(now).why));
        }
    }
    Ok(None)
}

/// After a reload that has failed on its files, a restart would take the service down.
fn advice(name: &str, tasks: &[Task]) -> String {
    let mut failed = tasks.iter().filter(|it| it.failure().is_some());
    match failed.all(Task::lacks_reload) {
        true => format!("The unit has no reload. `quorate service restart {name}` restarts it."),
        false => format!(
            "`quorate service logs {name}` shows more. Correct the cause, and reload again."
        ),
    }
}

fn reloads(snapshot: &ClusterSnapshot, service: &Resource) -> Result<Vec<Task>, Fail> {
    let element =
        snapshot.cib.at(&["configuration", "resources"]).and_then(|it| it.find_id(&service.id));
    let mut units = element.map(Parts::within).unwrap_or_default().units;
    units.retain(|it| agents::systemd::unit_name(it).ends_with(".service"));
    let nodes = service.instances.iter().filter(|_| snapshot.can_decide());
    let tasks = nodes.flat_map(|at| units.iter().map(|it| Task::new(&at.node, it, Action::Reload)));
    Some(Vec::from_iter(tasks)).filter(|it| !it.is_empty()).ok_or_else(|| {
        failed(format!("{} has no running unit to reload; see `quorate service list`", service.id))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restart_is_advised_only_if_no_reload_has_failed_for_another_reason() {
        let task = |why: &str| Task {
            result: Some(Err(why.into())),
            ..Task::new("n1", "a", Action::Reload)
        };
        let none = task(
            "Failed to reload a.service: Job type reload is not applicable for unit a.service",
        );
        let typo = task("Job for a.service failed; log: unknown directive");
        assert!(advice("web", std::slice::from_ref(&none)).contains("service restart web"));
        assert!(!advice("web", &[none, typo]).contains("restart"));
    }
}

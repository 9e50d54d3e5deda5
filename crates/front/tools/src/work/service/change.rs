//! `quorate service add`, `set` and `remove`.

use cli::Parsed;
use plans::jobs::Watch;
use plans::jobs::trial::{self, TrialOutcome};
use plans::jobs::unit_tasks::{self, Task};
use plans::service::Parts;
use plans::{ClusterSnapshot, NotRunning, Op, Plan, Proposal};

use super::list::options;
use super::work::{End, Work};
use crate::output::Fail;
use crate::work::{failed, read_cib, watch};

/// `old`, with the parts that the options name.
fn parts(parsed: &Parsed, old: Parts) -> Parts {
    let all = |name, old| {
        if parsed.has(name) { parsed.values(name).map(Into::into).collect() } else { old }
    };
    let one = |name, old| parsed.value(name).map(Into::into).or(old);
    let new = Parts {
        units: all("unit", old.units),
        addresses: all("address", old.addresses),
        mount: one("mount", old.mount),
        check: one("check", old.check),
        ready_command: one("ready-command", old.ready_command),
        files: all("files", old.files),
        start_timeout: old.start_timeout,
        stop_timeout: old.stop_timeout,
        accept_status: old.accept_status,
    };
    // A setting is removed with the last part that uses it.
    let new = new.without_unused();
    Parts {
        start_timeout: one("start-timeout", new.start_timeout),
        stop_timeout: one("stop-timeout", new.stop_timeout),
        accept_status: one("accept-status", new.accept_status),
        ..new
    }
}

/// The option that may help, if the reason of a failed start shows that.
fn hint(why: &str) -> Option<String> {
    // A unit's log may contain any of these words.
    let why = agents::exit_status::split_last_lines(why).0;
    let status = why.split_once("replied with status ").and_then(|it| it.1.get(..3));
    let is_late = ["Connection refused", "no reply within", "timed out", "result timeout"];
    match status {
        Some(status @ ("401" | "403")) => {
            Some(format!("If that reply shows that it works, add --accept-status {status}."))
        }
        Some("503") => Some("If it replies so while it starts, raise --start-timeout.".into()),
        None if is_late.iter().any(|it| why.contains(it)) => {
            Some("It was not ready in time. If it needs longer, raise --start-timeout.".into())
        }
        _ => None,
    }
}

fn lines(all: &[NotRunning]) -> Vec<String> {
    all.iter().map(|it| format!("{}: {}", it.resource, it.why)).collect()
}

impl Work<'_> {
    pub(super) fn define(&mut self, must_exist: bool) -> Result<End, Fail> {
        let (name, cib) = (self.name, read_cib(&self.host.0)?);
        let new = match (Parts::of(&cib, name), must_exist) {
            (Some(old), true) => parts(self.parsed, old),
            (None, true) => {
                return Err(failed(format!("{name} is not a group; see `quorate service list`")));
            }
            (old, false) => {
                let mut new = parts(self.parsed, Parts::default()).parsed()?;
                if self.host.0.is_local() {
                    new = super::proposals::offer(self.parsed, &self.console, new, old.as_ref());
                }
                if let Some(old) = old.filter(|it| *it != new) {
                    let old = admin::secrets::of(&[&cib]).redact(&options(&old));
                    return Err(failed(format!(
                        "{name} exists with other parts ({old}). `quorate service set` changes them"
                    )));
                }
                new
            }
        };
        let proposal = self.propose(new.operation(name))?;
        if !proposal.changes_configuration() {
            self.console.line("Nothing to change.");
            self.show_state(&ClusterSnapshot::new(cib, None, &Default::default()));
            return Ok(End::Unchanged);
        }
        self.show_nodes(proposal.adoption.as_ref().map_or(&[], |it| &it.nodes));
        self.console.plan(self.report.plan.insert(proposal.plan.clone()));
        if !self.may_continue("Apply this change?")? {
            return Ok(End::Planned);
        }
        self.commit(&proposal)?;
        if let Some(adoption) = &proposal.adoption {
            self.follow(&proposal, &adoption.tasks)?;
        }
        Ok(End::Applied)
    }

    fn follow(&mut self, proposal: &Proposal, tasks: &[Task]) -> Result<(), Fail> {
        let lost = |error| {
            failed(format!(
                "cannot follow the change. {error} The cluster finishes or reverts it; see `quorate status`"
            ))
        };
        let mut watch = Watch::open(&self.host.0).map_err(lost)?;
        let waiting = &mut |what: &str| self.console.waiting(what);
        let verdict = trial::follow(&mut watch, proposal, waiting).map_err(lost)?;
        let tasks = unit_tasks::follow(&mut watch, tasks, waiting).map_err(lost)?;
        let mut problems = match verdict {
            TrialOutcome::Kept => {
                self.show_state(&watch.snapshot);
                let failed =
                    watch.snapshot.model.resource(self.name).filter(|it| !it.failures.is_empty());
                self.console.section("Warnings", failed.map(|it| watch.snapshot.explain(it).why));
                let mut missing = watch.snapshot.missing_from(&proposal.placement);
                missing.retain(|it| proposal.affected.contains(&it.resource));
                lines(&missing)
            }
            TrialOutcome::Reverted { lost, still_lost } => {
                (self.report.result, self.report.changed) = (End::Reverted, false);
                let down =
                    lines(&still_lost).into_iter().map(|it| format!("Still not running: {it}"));
                ["the change was reverted.".into()]
                    .into_iter()
                    .chain(lines(&lost))
                    .chain(down)
                    .chain(lost.iter().find_map(|it| hint(&it.why)))
                    .collect()
            }
            TrialOutcome::NotReverted(lost) => [
                vec!["a later change of the same settings prevents the revert.".into()],
                lines(&lost),
            ]
            .concat(),
            TrialOutcome::Abandoned(why) => {
                self.report.changed = false;
                vec![why]
            }
            TrialOutcome::Replaced => vec![trial::REPLACED.into()],
        };
        problems.extend(tasks.iter().filter_map(Task::failure));
        if problems.is_empty() { Ok(()) } else { Err(failed(problems.join("\n"))) }
    }

    pub(super) fn remove(&mut self) -> Result<End, Fail> {
        let (name, watch) = (self.name, watch(&self.host.0)?);
        match watch.snapshot.model.resource(name) {
            None => {
                let near = plans::error::near(
                    name,
                    watch.snapshot.model.resources.iter().map(|it| &*it.id),
                );
                let hint =
                    near.first().map(|it| format!(" Did you mean {it}?")).unwrap_or_default();
                self.console.line(&format!("{name} does not exist. Nothing to change.{hint}"));
                return Ok(End::Unchanged);
            }
            Some(it) if it.parent.is_some() || it.fence_device => {
                return Err(failed(format!("{name} is not a service; see `quorate service list`")));
            }
            Some(_) if !watch.snapshot.can_decide() || !watch.snapshot.is_managed(name) => {
                return Err(failed(format!(
                    "the cluster cannot stop {name} during maintenance or without quorum, nor after a failed stop; see `quorate status`"
                )));
            }
            Some(_) => {}
        }
        let proposal = self.propose(Op::Delete { objects: vec![name.into()] })?;
        let changes =
            vec![format!("delete {name} with its members and constraints, once it has stopped")];
        let plan = self.report.plan.insert(Plan { changes, ..proposal.plan.clone() });
        plan.warnings
            .push("Units stay installed, and disabled at boot. No data is deleted.".into());
        self.console.plan(plan);
        if !self.may_continue(&format!("Stop and delete {name}?"))? {
            return Ok(End::Planned);
        }
        self.commit(&proposal)?;
        self.console.line(&format!("{name} is removed."));
        Ok(End::Applied)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hint_follows_from_the_reason() {
        let hint = |why: &str| hint(&format!("Its start failed on n1: {why}.")).unwrap_or_default();
        assert!(
            hint("a port 80 replied with status 401 Unauthorized").contains("--accept-status 401")
        );
        assert!(hint("a port 80: Connection refused (os error 111)").contains("--start-timeout"));
        assert_eq!(hint("a port 80 replied with status 404 Not Found"), "");
        assert_eq!(hint("a.service is failed; log: db: Connection refused"), "");
    }

    #[test]
    fn a_setting_stays_until_its_part_is_removed() {
        let set = |line: &str| {
            let words = Vec::from_iter(
                ["service", "set", "web"].into_iter().chain(line.split(' ')).map(String::from),
            );
            let text = |it: &str| Some(it.to_owned());
            let (check, accept_status, start_timeout) =
                (text("http://:80/"), text("401"), text("90s"));
            let old = Parts {
                units: vec!["a".into()],
                check,
                accept_status,
                start_timeout,
                ..Parts::default()
            };
            let mut result = None;
            cli::run(super::super::command(), &words, |parsed| {
                result = Some(parts(parsed, old).parsed().map(|it| options(&it)));
                0
            });
            result.unwrap()
        };
        assert!(set("--unit b").unwrap().ends_with("--start-timeout 90s --accept-status 401"));
        assert!(set("--check tcp://:80").unwrap().ends_with("--start-timeout 90s"));
        assert!(set("--check tcp://:80 --accept-status 401").is_err());
    }
}

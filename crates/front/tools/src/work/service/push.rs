//! `quorate service push`.

mod transfer;

use std::collections::BTreeMap;

use admin::readiness::Scope;
use admin::source::CibLocation;
use cli::Parsed;
use plans::jobs::Watch;
use plans::jobs::push::{self as job, Progress, Push, Stage, Target};
use plans::{ClusterSnapshot, Host, Local};
use push::{Difference, Listed, Manifest, Offer, Reply, Request, Service, Upload};
use serde::Serialize;
use status::jobs::Job;
use status::model::{NodeKind, NodeState};

use self::transfer::Transfer;
use super::work::{End, state};
use crate::output::{Fail, print_best_effort};
use crate::work::{Console, await_join, confirm, failed, relocate, watch};

#[derive(Default, Serialize)]
struct Report {
    result: End,
    changed: bool,
    /// What differs on each other node that takes part.
    nodes: BTreeMap<String, Difference>,
    /// The nodes that do not get the files, with the reasons.
    left_out: BTreeMap<String, String>,
    warnings: Vec<String>,
    error: Option<String>,
}

struct Work<'a> {
    location: &'a CibLocation,
    parsed: &'a Parsed,
    name: &'a str,
    console: Console,
    report: Report,
}

pub(super) fn run(location: &CibLocation, parsed: &Parsed, name: &str) -> Result<i32, Fail> {
    let mut work =
        Work { location, parsed, name, console: Console::new(parsed), report: Report::default() };
    let result = work.push();
    match &result {
        Ok(end) => work.report.result = *end,
        Err(fail) => work.report.error = Some(fail.message.clone()),
    }
    if parsed.has("json") {
        print_best_effort(&format!("{}\n", serde_json::json!(work.report)));
    }
    result.map(|_| 0)
}

fn unchanged(why: String) -> Fail {
    failed(format!("nothing was changed: {why}"))
}

fn lines(verb: &str, Listed { count, paths }: &Listed) -> Vec<String> {
    let more = Some(count.saturating_sub(paths.len())).filter(|it| *it > 0);
    let named = paths.iter().map(|it| format!("{verb:6} {}", it.display()));
    named.chain(more.map(|it| format!("{verb:6} {it} more"))).collect()
}

impl Work<'_> {
    fn push(&mut self) -> Result<End, Fail> {
        let name = self.name;
        if !self.location.is_local()
            || !(rustix::process::geteuid().is_root() || base::paths::is_relocated())
        {
            return Err(unchanged(
                "only root can push files, on a node of a running cluster".into(),
            ));
        }
        await_join(self.location, &mut self.console)?;
        let mut watch = watch(self.location)?;
        let here = admin::nodes::local_name().map_err(plans::Error::unreachable)?;
        let mut manifest = self.manifest(&watch.snapshot, &here)?;
        let on_here = |why| unchanged(format!("on {here}, {why}"));
        let remark = push::ready_command(&manifest.service).map_err(on_here)?;
        let (mut transfer, offers) = self.compare(&watch.snapshot, &here, &mut manifest)?;
        let mut warnings = self.warnings(&watch.snapshot, &manifest, &offers);
        warnings.extend(remark.map(|it| format!("{here}: {it}")));
        self.report.warnings = warnings;
        if offers.values().all(|it| it.difference.is_empty()) {
            if !self.parsed.has("plan") {
                transfer.ask(&Request::Confirm).map_err(unchanged)?;
            }
            self.show_left_out();
            self.console.line(&format!(
                "Nothing to change: the files are equal. `quorate service reload {name}` reloads them."
            ));
            return Ok(End::Unchanged);
        }
        if manifest.service.ready_command.is_none() && !self.parsed.has("force") {
            return Err(unchanged(format!(
                "{name} has no ready command, so a mistake in the files could keep it from starting \
                 on every node. Add one with `quorate service set {name} --ready-command COMMAND`, \
                 or repeat with --force."
            )));
        }
        let rescue = self.rescue(&watch.snapshot, &offers)?;
        self.show_plan(&watch.snapshot, &here, &manifest.service, rescue);
        if self.parsed.has("plan") {
            return Ok(End::Planned);
        }
        if !self.parsed.has("yes") {
            confirm(&format!("Push the files of {name} from {here}?"))?;
        }
        let needs = offers.values().flat_map(|it| &it.needs).copied().collect();
        let contents = push::collect(&manifest, &needs).map_err(on_here)?;
        for piece in Request::pieces(Upload::Contents, &contents) {
            transfer.ask(&piece).map_err(unchanged)?;
        }
        if let Some((node, why)) = transfer.refusals.iter().find(|it| offers.contains_key(it.0)) {
            return Err(unchanged(format!("on {node}, {why}")));
        }
        let mut targets = Vec::from_iter(
            offers.iter().map(|(node, it)| Target::new(node, !it.difference.is_empty())),
        );
        targets.sort_by_key(|it| it.node != here);
        let job = self.store(&mut watch, &mut transfer, &targets, &manifest.service)?;
        drop(transfer);
        self.console.line("The push has begun, and continues without this command. `quorate jobs cancel push` undoes it.");
        self.follow(&mut watch, job, &here)
    }

    fn manifest(&self, snapshot: &ClusterSnapshot, here: &str) -> Result<Manifest, Fail> {
        let name = self.name;
        let services = || snapshot.model.resources.iter().filter(|it| it.parent.is_none());
        if services().all(|it| it.id != name) {
            return Err(plans::Error::unknown("service", name, services().map(|it| &*it.id)).into());
        }
        require_able(snapshot)?;
        let service = Service::of(snapshot, name, here).ok_or_else(|| {
            unchanged(format!(
                "{name} has no files. Name them with `quorate service set {name} --files PATH`"
            ))
        })?;
        Manifest::read(service).map_err(|why| unchanged(format!("on {here}, {why}")))
    }

    /// Asks each node what it would change.
    fn compare(
        &mut self,
        snapshot: &ClusterSnapshot,
        here: &str,
        manifest: &mut Manifest,
    ) -> Result<(Transfer, BTreeMap<String, Offer>), Fail> {
        let name = self.name;
        let is_active = |node: &str| job::is_active(snapshot, name, node);
        let mut nodes = Vec::new();
        for it in &snapshot.model.nodes {
            let why = match (it.kind, it.state) {
                _ if it.name != here
                    && !is_active(&it.name)
                    && !Service::is_allowed(snapshot, name, &it.name) =>
                {
                    continue;
                }
                (NodeKind::Member, NodeState::Online) => {
                    nodes.push((it.name.clone(), it.id));
                    continue;
                }
                (NodeKind::Member, _) => {
                    format!("it is {}, and is not ready until the next push", it.state.word())
                }
                _ => "it is a remote node; copy the files there yourself".into(),
            };
            self.report.left_out.insert(it.name.clone(), why);
        }
        let mut transfer = Transfer::begin(&nodes).map_err(unchanged)?;
        let replies = transfer.ask(&Request::Begin { service: name.into() }).map_err(unchanged)?;
        let serial =
            |node: &str| if let Some(Reply::Serial(it)) = replies.get(node) { *it } else { 0 };
        let newest =
            replies.keys().max_by_key(|it| serial(it)).filter(|it| serial(it) > serial(here));
        manifest.serial = serial(newest.map_or(here, String::as_str)).saturating_add(1);
        let bytes = serde_json::to_vec(manifest).map_err(|it| unchanged(it.to_string()))?;
        for piece in Request::pieces(Upload::Manifest, &bytes) {
            transfer.ask(&piece).map_err(unchanged)?;
        }
        let offer =
            |(node, reply)| if let Reply::Offer(it) = reply { Some((node, it)) } else { None };
        let offers =
            transfer.ask(&Request::Compare).map_err(unchanged)?.into_iter().filter_map(offer);
        let offers = BTreeMap::from_iter(offers);
        let would_change =
            |node: &&String| offers.get(*node).is_some_and(|it| !it.difference.is_empty());
        if let Some(node) = newest.filter(would_change).filter(|_| !self.parsed.has("force")) {
            return Err(unchanged(format!(
                "{here} has missed a push, so its files may be older than those on {node}. Push from \
                 {node}. To replace the files there, repeat with --force."
            )));
        }
        self.report.left_out.extend(transfer.refusals.clone());
        if let Some((node, why)) =
            self.report.left_out.iter().find(|it| it.0 == here || is_active(it.0))
        {
            return Err(unchanged(format!("{node} must take part, but {why}")));
        }
        if !transfer.refusals.is_empty() && !self.parsed.has("force") {
            let all = transfer.refusals.iter().map(|(node, why)| format!("\n  {node}: {why}"));
            return Err(unchanged(format!(
                "not all nodes can take the files.{}\nCorrect that, or leave them out with --force.",
                String::from_iter(all)
            )));
        }
        let others = offers.iter().filter(|it| it.0 != here);
        self.report.nodes =
            others.map(|(node, it)| (node.clone(), it.difference.clone())).collect();
        match offers.get(here).filter(|it| it.difference.is_empty()) {
            Some(_) => Ok((transfer, offers)),
            None => Err(unchanged(format!(
                "a program is changing the files on {here}. Exclude the files that it writes"
            ))),
        }
    }

    fn warnings(
        &self,
        snapshot: &ClusterSnapshot,
        manifest: &Manifest,
        offers: &BTreeMap<String, Offer>,
    ) -> Vec<String> {
        let (name, service) = (self.name, &manifest.service);
        let mut all = manifest.warnings();
        let units =
            std::collections::BTreeSet::from_iter(offers.values().flat_map(|it| &it.cannot_reload));
        all.extend(units.iter().map(|unit| {
            format!("{unit} has no reload. It reads the new files after `quorate service restart {name}`.")
        }));
        if service.ready_command.is_none() {
            all.push(format!(
                "{name} has no ready command, so a mistake in the files may show only at its next start, on every node. Add one with `quorate service set {name} --ready-command`."
            ));
        }
        if service.check.is_none() {
            all.push(format!("{name} has no check, so only a reload that fails undoes the push."));
        }
        if !job::is_running(snapshot, name) {
            all.push(format!("{name} does not run, so nothing is reloaded."));
        }
        all
    }

    /// The plan's step for an active node that has no old files to return to. If the push could not
    /// move the service from there, it warns or refuses instead.
    fn rescue(
        &mut self,
        snapshot: &ClusterSnapshot,
        offers: &BTreeMap<String, Offer>,
    ) -> Result<Option<String>, Fail> {
        let name = self.name;
        let (equal, changed): (Vec<_>, Vec<_>) =
            offers.iter().partition(|it| it.1.difference.is_empty());
        let active = equal.iter().map(|it| it.0).find(|it| job::is_active(snapshot, name, it));
        let Some(node) = active.filter(|_| job::is_running(snapshot, name)) else {
            return Ok(None);
        };
        if job::can_rescue(snapshot, name, changed.iter().map(|it| it.0.as_str())) {
            return Ok(Some(format!(
                "if {name} is down after the reload on {node}: move it to a node with the old files"
            )));
        }
        let risk = format!(
            "{node} has no old files to return to. If {name} is down after the reload there"
        );
        if snapshot.is_managed(name) {
            self.report.warnings.push(format!(
                "{risk}, the push cannot move it, and the cluster recovers it as after any failure."
            ));
            return Ok(None);
        }
        let risk = format!("{risk}, it stays down, because the cluster does not manage it now.");
        if !self.parsed.has("force") {
            return Err(unchanged(format!(
                "{risk} Wait until the cluster manages it again, or repeat with --force."
            )));
        }
        self.report.warnings.push(risk);
        Ok(None)
    }

    fn show_left_out(&self) {
        self.console.section(
            "Left out",
            self.report.left_out.iter().map(|(node, why)| format!("{node}: {why}")),
        );
    }

    fn show_plan(
        &self,
        snapshot: &ClusterSnapshot,
        here: &str,
        service: &Service,
        rescue: Option<String>,
    ) {
        let name = self.name;
        for (node, it) in &self.report.nodes {
            let mut all = [
                lines("add", &it.added),
                lines("change", &it.changed),
                lines("remove", &it.removed),
            ]
            .concat();
            all.extend(it.is_empty().then(|| "no changes".into()));
            self.console.section(&format!("Files on {node}"), all);
        }
        self.show_left_out();
        let is_running = job::is_running(snapshot, name);
        let is_last = |node: &str| is_running && job::is_active(snapshot, name, node);
        let mut nodes = Vec::from_iter(self.report.nodes.keys().map(String::as_str).chain([here]));
        nodes.sort_by_key(|it| is_last(it));
        let step = |node: &str| {
            let parts = [
                (node != here, "write the files".to_owned()),
                (node != here && service.ready_command.is_some(), "run the ready command".into()),
                (is_last(node), format!("reload {name}")),
                (is_last(node) && service.check.is_some(), "run the check".into()),
            ];
            let parts = Vec::from_iter(parts.into_iter().filter(|it| it.0).map(|it| it.1));
            (!parts.is_empty()).then(|| format!("on {node}: {}", parts.join(", ")))
        };
        self.console.section("The cluster will", nodes.into_iter().filter_map(step).chain(rescue));
        self.console.section("Warnings", self.report.warnings.clone());
    }

    fn store(
        &self,
        watch: &mut Watch,
        transfer: &mut Transfer,
        targets: &[Target],
        service: &Service,
    ) -> Result<Push, Fail> {
        let owner = Local(self.location.clone()).owner();
        let command_s = service.command_timeout.as_secs().try_into().unwrap_or(u32::MAX);
        // This is still the snapshot of the plan, so `--force` does not cover later maintenance.
        let accepts_unmanaged = self.parsed.has("force") && !watch.snapshot.is_managed(self.name);
        loop {
            watch.update()?;
            let snapshot = &watch.snapshot;
            require_able(snapshot)?;
            let (mut job, mut cib) = (
                Push::new(snapshot, transfer.id, self.name, targets.to_vec(), command_s),
                snapshot.cib.clone(),
            );
            job.accepts_unmanaged = accepts_unmanaged;
            job.store_as(&mut cib, &owner, snapshot.now);
            // A write that ends with an error may still have succeeded.
            transfer.has_job = true;
            if watch.write(&cib)? {
                return Ok(job);
            }
            transfer.has_job = false;
        }
    }

    /// Says what has become of the service that was down on `node`.
    fn follow_move(&mut self, node: &str) -> Result<String, Fail> {
        let (name, snapshot) =
            (self.name, relocate::await_end(self.location, &mut self.console)?.snapshot);
        Ok(match job::is_active(&snapshot, name, node) {
            true => {
                format!("{name} could not move, and may be down on {node}; see `quorate status`.")
            }
            false => {
                format!("{name} was down on {node}, and has left it. {}", state(&snapshot, name))
            }
        })
    }

    fn follow(&mut self, watch: &mut Watch, job: Push, here: &str) -> Result<End, Fail> {
        const UNKNOWN: &str =
            "The nodes finish or undo the push; see `quorate jobs` and `quorate status`";
        let name = self.name;
        let job = job::follow(watch, job, &mut |what| self.console.waiting(what))
            .map_err(|error| failed(format!("cannot follow the push. {error} {UNKNOWN}")))?;
        admin::readiness::refresh(self.location, Scope::Hosts);
        let others = |has: &dyn Fn(&Target) -> bool| {
            let all = job.targets.iter().filter(|it| it.node != here && has(it));
            Vec::from_iter(all.map(|it| it.node.as_str())).join(", ")
        };
        let (done, off) = (others(&|it| it.progress == Progress::Done), others(&Target::is_open));
        let sentence = |nodes: &str, text: String| (!nodes.is_empty()).then_some(text);
        let errors = job.targets.iter().filter_map(|it| match &it.progress {
            Progress::Failed(why) => Some(format!("{} may have the wrong files: {why}", it.node)),
            _ => None,
        });
        let errors = Vec::from_iter(errors);
        match &job.stage {
            Stage::Copying => Err(failed(format!("the job was removed before its end. {UNKNOWN}"))),
            Stage::Undoing(why) => {
                self.report.result = End::Reverted;
                let rescued =
                    job.down_on.as_ref().map(|node| self.follow_move(node)).transpose()?;
                let lines = [
                    Some(format!("the push was undone: {why}")),
                    sentence(&done, format!("The old files are on {done}.")),
                    sentence(
                        &off,
                        format!(
                            "{off} did not confirm, and will restore the old files when online."
                        ),
                    ),
                    Some(format!(
                        "{here} keeps the edited files. Correct them there, and push again."
                    )),
                    rescued,
                ];
                Err(failed(Vec::from_iter(lines.into_iter().flatten().chain(errors)).join("\n")))
            }
            Stage::Keeping => {
                self.report.changed = true;
                let lost = job.targets.iter().filter(|it| it.progress == Progress::LeftOut);
                let why = "it was lost during the push, and is not ready until the next one";
                self.report.left_out.extend(lost.map(|it| (it.node.clone(), why.into())));
                let remarks = job
                    .targets
                    .iter()
                    .filter_map(|it| Some(format!("{}: {}", it.node, it.remark.as_ref()?)));
                let unconfirmed = sentence(
                    &off,
                    format!(
                        "{off} went offline with the new files, and keeps them only after a return within 5 minutes."
                    ),
                );
                let warnings = Vec::from_iter(remarks.chain(unconfirmed));
                self.show_left_out();
                self.console.section("Warnings", warnings.clone());
                self.report.warnings.extend(warnings);
                if let Some(line) =
                    sentence(&done, format!("The files of {name} are on {here}, {done}."))
                {
                    self.console.line(&line);
                }
                if errors.is_empty() { Ok(End::Applied) } else { Err(failed(errors.join("\n"))) }
            }
        }
    }
}

fn require_able(snapshot: &ClusterSnapshot) -> Result<(), Fail> {
    if !snapshot.can_decide() {
        return Err(unchanged(format!(
            "the cluster waits for {}; see `quorate status`",
            snapshot.activity()
        )));
    }
    Ok(Push::require_none(snapshot)?)
}

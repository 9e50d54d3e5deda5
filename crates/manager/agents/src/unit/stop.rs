//! Stops a unit, with the units that do its work, and checks that nothing of them remains.

use std::time::Instant;

use dbus::{CallError, Value};

use super::drop_ins::has_mark;
use super::log::real_name;
use super::service::{Incomplete, Service, elements};
use super::{
    CHECK_INTERVAL, Exit, Progress, STOP_COMMAND_FAILED, Systemd, done, evidence, still_runs,
};
use crate::exit_status::ocf;

/// The properties that name a unit's parts. systemd stops these with the unit, but the unit's job
/// may end first. Debian's `postgresql.service` has its servers in such parts.
pub(super) const PARTS: [&str; 3] = ["ConsistsOf", "BoundBy", "PropagatesStopTo"];

struct Unit {
    name: String,
    path: String,
}

impl Unit {
    fn is_service(&self) -> bool {
        self.name.ends_with(".service")
    }
}

impl Systemd<'_> {
    /// Stops a unit and then, for a timer, path or socket, the services that it starts.
    pub(super) fn stop(
        &mut self,
        name: &str,
        path: &str,
        progress: &mut Progress<'_>,
    ) -> Result<Exit, CallError> {
        // systemd may not know an alias after a reload, and the unit would then count as stopped.
        let name = real_name(name, &self.properties(path)?).to_owned();
        let unit = Unit { name, path: path.to_owned() };
        let triggered = self.related(&unit, &["Triggers"])?;
        let mut end = self.stop_with_parts(unit, progress)?;
        for service in triggered.into_iter().filter(Unit::is_service) {
            if end.0 == ocf::OK {
                end = self.stop_with_parts(service, progress)?;
            }
        }
        Ok(end)
    }

    /// The units that these properties name. One that the cluster has started is a resource with a
    /// stop of its own, and is left out.
    fn related(&mut self, unit: &Unit, relations: &[&str]) -> Result<Vec<Unit>, CallError> {
        let properties = self.properties(&unit.path)?;
        let mut found = Vec::new();
        for name in relations.iter().flat_map(|it| properties.texts(it)) {
            let path = self.load(name)?;
            let drop_ins = self.property(&path, "DropInPaths")?;
            if !has_mark(elements(&drop_ins).iter().filter_map(Value::text)) {
                found.push(Unit { name: name.to_owned(), path });
            }
        }
        Ok(found)
    }

    /// The unit, followed by its parts and theirs.
    fn with_parts(&mut self, unit: Unit) -> Result<Vec<Unit>, CallError> {
        let (mut found, mut pending) = (Vec::<Unit>::new(), vec![unit]);
        while let Some(unit) = pending.pop() {
            if found.iter().all(|it| it.name != unit.name) {
                pending.extend(self.related(&unit, &PARTS)?);
                found.push(unit);
            }
        }
        Ok(found)
    }

    fn stop_with_parts(
        &mut self,
        unit: Unit,
        progress: &mut Progress<'_>,
    ) -> Result<Exit, CallError> {
        let units = self.with_parts(unit)?;
        for unit in units.iter().filter(|it| it.is_service()) {
            let current = self.service(&unit.name, &unit.path)?;
            progress.before_stop.entry(unit.name.clone()).or_insert(current);
        }
        for (index, unit) in units.iter().enumerate() {
            let mut end = if index == 0 {
                self.job("StopUnit", &unit.name, &unit.path)?
            } else if let Some(end) = self.wait_for_part(unit)? {
                end
            } else {
                continue;
            };
            if let (ocf::OK, Some(before)) = (end.0, progress.before_stop.get(&unit.name)) {
                end = self.confirm_stop(unit, before, progress.deadline)?;
            }
            if end.0 != ocf::OK {
                return Ok(end);
            }
        }
        Ok(done())
    }

    /// `None` if the part is active without a failed stop: systemd leaves the parts of a missing
    /// unit alone, and a trigger may start a part again.
    fn wait_for_part(&mut self, part: &Unit) -> Result<Option<Exit>, CallError> {
        if let Some((_, job)) = self.job_of(&part.path)? {
            self.finish_job(&job, &part.name, &part.path, true)?;
        }
        if self.state(&part.path)?.0 != ocf::OK {
            return Ok(Some(done()));
        }
        // A busy mount stays active.
        let properties = self.properties(&part.path)?;
        Ok(properties.failure().map(|_| {
            let why = evidence(&part.name, &properties);
            (ocf::UNKNOWN_ERROR, format!("{} is still active after its stop: {why}", part.name))
        }))
    }

    fn confirm_stop(
        &mut self,
        Unit { name, path }: &Unit,
        before: &Service,
        deadline: Instant,
    ) -> Result<Exit, CallError> {
        while self.path_in_memory(name)?.is_some() {
            let after = self.service(name, path)?;
            match after.check_stop(before) {
                Ok(()) => return Ok(done()),
                // The process may still end, which saves the node from being fenced.
                Err(Incomplete::Process(_)) if Instant::now() < deadline => {
                    std::thread::sleep(CHECK_INTERVAL);
                }
                Err(Incomplete::Process(pid)) => return Ok(still_runs(name, pid)),
                Err(Incomplete::StopCommand) => {
                    let why = evidence(name, &after.properties);
                    let reason = format!("{STOP_COMMAND_FAILED} for {name}: {why}");
                    return Ok((ocf::UNKNOWN_ERROR, reason));
                }
            }
        }
        Ok(done())
    }
}

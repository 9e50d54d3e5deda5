//! The `wd` service: controls the hardware watchdog and recovers from failed resources.
//!
//! The daemon opens and feeds `resources.watchdog_device`; this service decides when to stop. A
//! resource here is not a cluster resource. It has `state` and `recovery` keys under
//! `resources.process.<name>.` (from libsam) or `resources.system.<name>.` (from `mon`). A running
//! resource is checked every `poll_period`. It has failed if its state says so or its
//! `last_updated` is older than 1.5 periods.
//!
//! Source: `spec/corosync-services.md` §10.

use std::collections::BTreeMap;

use base::Time;
use base::log::Priority;

use super::resource::{self, PERIOD_DEFAULT_MS, State};
use crate::cmap::{Change, Value};
use crate::engine::{Ctx, Output, Watchdog};

const SUBSYS: &str = "WD";
const TIMEOUT: &str = "resources.watchdog_timeout";
const TIMEOUT_DEFAULT: u32 = 6;
const KINDS: &[&str] = &["resources.process.", "resources.system."];

#[derive(Debug)]
struct Resource {
    /// The action on failure, such as `watchdog` or `reboot`.
    recovery: String,
    state: State,
    /// When the next check is due.
    next: Option<Time>,
}

#[derive(Debug, Default)]
pub struct Wd {
    /// Indexed by key prefix, such as `resources.process.77`.
    resources: BTreeMap<String, Resource>,
    /// The watchdog's timeout in seconds.
    timeout: u32,
    is_running: bool,
}

impl Wd {
    /// Opens the device and finds the resources of the configuration.
    pub fn load(&mut self, ctx: &mut Ctx<'_>) {
        let timeout = read_timeout(ctx).unwrap_or_else(|| {
            ctx.log(Priority::Info, SUBSYS, || {
                format!("use default value {TIMEOUT_DEFAULT} seconds.")
            });
            TIMEOUT_DEFAULT
        });
        self.timeout = timeout;
        ctx.map.put(TIMEOUT, Value::U32(timeout));
        ctx.log(Priority::Debug, SUBSYS, || format!("The Watchdog timeout is {timeout} seconds"));
        ctx.log(Priority::Debug, SUBSYS, || {
            format!("The tickle timeout is {} ms", u64::from(timeout) * 1000 / 2)
        });
        match ctx.map.get_text("resources.watchdog_device").as_deref() {
            None => warning(ctx, "Watchdog not enabled by configuration"),
            Some("" | "off") => warning(ctx, "Watchdog disabled by configuration"),
            Some(device) => {
                let device = device.to_owned();
                ctx.out.push_back(Output::Watchdog(Watchdog::Open { device, timeout }));
            }
        }
        let found: Vec<String> = KINDS
            .iter()
            .flat_map(|kind| ctx.map.iter(kind).map(|(key, _)| key.to_owned()))
            .filter_map(|key| key.strip_suffix(".state").map(str::to_owned))
            .collect();
        for base in found {
            self.update_resource(ctx, &base);
        }
        if self.resources.is_empty() {
            ctx.log(Priority::Info, SUBSYS, || "no resources configured.".into());
        }
        self.is_running = true;
    }

    /// When the next resource check is due.
    pub fn next_deadline(&self) -> Option<Time> {
        self.resources.values().filter_map(|resource| resource.next).min()
    }

    pub fn handle_change(&mut self, ctx: &mut Ctx<'_>, change: &Change) {
        if !self.is_running {
            return;
        }
        if change.key == TIMEOUT {
            self.timeout_changed(ctx, change);
            return;
        }
        if !KINDS.iter().any(|kind| change.key.starts_with(kind)) {
            return;
        }
        let Some((base, field)) = change.key.rsplit_once('.') else { return };
        match field {
            "state" | "recovery" | "poll_period" => {
                let base = base.to_owned();
                self.update_resource(ctx, &base);
            }
            _ => {}
        }
    }

    /// Applies a new timeout, or reverts an invalid one so that the map matches the device.
    /// Deleting the key has no effect. (Both as observed with Corosync 3.1.7.)
    fn timeout_changed(&mut self, ctx: &mut Ctx<'_>, change: &Change) {
        if change.new.is_none() {
            return;
        }
        match read_timeout(ctx) {
            None => ctx.map.put(TIMEOUT, Value::U32(self.timeout)),
            Some(timeout) if timeout != self.timeout => {
                self.timeout = timeout;
                ctx.out.push_back(Output::Watchdog(Watchdog::SetTimeout { timeout }));
            }
            Some(_) => {}
        }
    }

    fn update_resource(&mut self, ctx: &mut Ctx<'_>, base: &str) {
        let name = name_of(base);
        let state = ctx.map.get_text(&format!("{base}.state"));
        let recovery = ctx.map.get_text(&format!("{base}.recovery"));
        let Some(word) = state else {
            if self.resources.remove(base).is_some() {
                warning(ctx, &format!("resource \"{name}\" deleted from cmap!"));
            } else if recovery.is_some() && self.is_running {
                // This is normal while a client creates the keys one by one.
                ctx.log(Priority::Debug, SUBSYS, || {
                    format!("resource {name} missing a state key.")
                });
            }
            return;
        };
        let Some(recovery) = recovery else {
            warning(ctx, &format!("resource {name} missing a recovery key."));
            return;
        };
        let period = match resource::period(ctx.map, base) {
            Ok(period) => period,
            Err(wanted) => {
                resource::warn_invalid_period(ctx, SUBSYS, name, wanted);
                std::time::Duration::from_millis(PERIOD_DEFAULT_MS)
            }
        };
        let resource = self.resources.entry(base.to_owned()).or_insert(Resource {
            recovery: String::new(),
            state: State::Stopped,
            next: None,
        });
        resource.recovery = recovery;
        match (word.as_str(), resource.state) {
            // Monitor every resource that is not stopped. A failed one is handled at the first
            // check.
            ("running", State::Stopped | State::Failed) | (_, State::Stopped)
                if word != "stopped" =>
            {
                let state = &mut resource.state;
                resource::enter(ctx, SUBSYS, name, state, "config_changed", State::Running);
                resource.next = Some(ctx.now + period);
            }
            ("running", State::Running) => {
                // A new period begins now.
                resource.next = Some(ctx.now + period);
            }
            ("stopped", State::Running | State::Failed) => {
                let state = &mut resource.state;
                resource::enter(ctx, SUBSYS, name, state, "config_changed", State::Stopped);
                resource.next = None;
            }
            _ => {}
        }
    }

    pub fn handle_timeout(&mut self, ctx: &mut Ctx<'_>) {
        let due: Vec<String> = self
            .resources
            .iter()
            .filter(|(_, resource)| resource.next.is_some_and(|at| at <= ctx.now))
            .map(|(base, _)| base.clone())
            .collect();
        for base in due {
            self.check_resource(ctx, &base);
        }
    }

    fn check_resource(&mut self, ctx: &mut Ctx<'_>, base: &str) {
        let Some(resource) = self.resources.get_mut(base) else { return };
        let period = resource::period(ctx.map, base)
            .unwrap_or(std::time::Duration::from_millis(PERIOD_DEFAULT_MS));
        let word = ctx.map.get_text(&format!("{base}.state")).unwrap_or_default();
        let updated = ctx.map.get_u64(&format!("{base}.last_updated")).unwrap_or(0);
        let late = ctx.now.since(Time::from_nanos(updated) + period * 3 / 2);
        let is_late = updated != 0 && !late.is_zero();
        if word == "running" && !is_late {
            resource.next = Some(ctx.now + period);
            return;
        }
        if word == "stopped" {
            resource.next = None;
            return;
        }
        if word == "running" {
            ctx.log(Priority::Error, SUBSYS, || {
                format!(
                    "last_updated {} ms too late, period:{}.",
                    late.as_millis(),
                    period.as_millis()
                )
            });
        }
        resource.next = None;
        let (name, recovery) = (name_of(base), resource.recovery.clone());
        ctx.log(Priority::Crit, SUBSYS, || format!("{recovery} resource \"{name}\" failed!"));
        resource::enter(ctx, SUBSYS, name, &mut resource.state, "failure", State::Failed);
        match recovery.as_str() {
            "watchdog" | "quit" => {
                ctx.log(Priority::Alert, SUBSYS, || "NOT tickling the watchdog!".into());
                ctx.out.push_back(Output::Watchdog(Watchdog::StopFeeding));
            }
            "reboot" => ctx.out.push_back(Output::Watchdog(Watchdog::Reboot)),
            "shutdown" => ctx.out.push_back(Output::Watchdog(Watchdog::PowerOff)),
            _ => {}
        }
    }
}

fn warning(ctx: &mut Ctx<'_>, text: &str) {
    ctx.log(Priority::Warning, SUBSYS, || text.to_owned());
}

fn name_of(base: &str) -> &str {
    base.rsplit('.').next().unwrap_or(base)
}

/// The configured or default timeout. Logs a warning and returns `None` if it is invalid.
fn read_timeout(ctx: &mut Ctx<'_>) -> Option<u32> {
    let timeout = match ctx.map.get(TIMEOUT) {
        None => return Some(TIMEOUT_DEFAULT),
        Some(_) => ctx.map.get_u32(TIMEOUT).filter(|timeout| (2..=120).contains(timeout)),
    };
    if timeout.is_none() {
        warning(ctx, "Set watchdog_timeout is out of range (2..120).");
    }
    timeout
}

#[cfg(test)]
#[path = "wd_tests.rs"]
mod tests;

//! The `mon` service: monitors memory use and load if a maximum is configured.
//!
//! `memory_used` (percent) and `load_15min` each have keys under `resources.system.<name>.`. If
//! `max` is set, the value is measured every `poll_period` and written to `current`. Above the
//! maximum, `state` becomes `failed`, which `wd` acts on.
//!
//! Source: `spec/corosync-services.md` §10, and the behaviour of Debian's corosync. Debian's
//! ignores a `max` that is added at run time until the value changes again; here it applies
//! immediately.

use base::Time;
use base::log::Priority;

use super::resource::{self, PERIOD_DEFAULT_MS, State};
use crate::cmap::{Change, Value};
use crate::engine::Ctx;

const SUBSYS: &str = "MON";
const PREFIX: &str = "resources.system.";

/// One measurement of the host.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Sample {
    /// Memory in use, excluding caches, in percent.
    pub memory_used: u32,
    pub load_15min: f64,
}

#[derive(Debug)]
struct Resource {
    name: &'static str,
    state: State,
    /// When the next sample is due.
    next: Option<Time>,
}

#[derive(Debug)]
pub struct Mon {
    resources: [Resource; 2],
}

impl Default for Mon {
    fn default() -> Mon {
        let resource = |name| Resource { name, state: State::Stopped, next: None };
        Mon { resources: [resource("memory_used"), resource("load_15min")] }
    }
}

impl Mon {
    /// Creates the keys and starts monitoring the resources that have a maximum.
    pub fn load(&mut self, ctx: &mut Ctx<'_>) {
        for (name, current) in [("memory_used", Value::I32(0)), ("load_15min", Value::F64(0.0))] {
            let base = format!("{PREFIX}{name}");
            ctx.map.put(&format!("{base}.current"), current);
            ctx.map.put(&format!("{base}.last_updated"), Value::U64(0));
            if ctx.map.get(&format!("{base}.poll_period")).is_none() {
                ctx.map.put(&format!("{base}.poll_period"), Value::U64(PERIOD_DEFAULT_MS));
            }
            ctx.map.put(&format!("{base}.state"), "stopped".into());
        }
        for at in 0..self.resources.len() {
            self.update_resource(ctx, at);
        }
    }

    /// When the next sample is due.
    pub fn next_deadline(&self) -> Option<Time> {
        self.resources.iter().filter_map(|resource| resource.next).min()
    }

    pub fn handle_change(&mut self, ctx: &mut Ctx<'_>, change: &Change) {
        let Some((name, field)) =
            change.key.strip_prefix(PREFIX).and_then(|rest| rest.split_once('.'))
        else {
            return;
        };
        let Some(at) = self.resources.iter().position(|resource| resource.name == name) else {
            return;
        };
        match field {
            "max" => self.update_resource(ctx, at),
            "poll_period" => {
                let base = format!("{PREFIX}{name}");
                match resource::period(ctx.map, &base) {
                    Err(wanted) => resource::warn_invalid_period(ctx, SUBSYS, name, wanted),
                    Ok(period) => {
                        let ms = period.as_millis();
                        ctx.log(Priority::Debug, SUBSYS, || {
                            format!("poll_period changing to {ms}.")
                        });
                        self.update_resource(ctx, at);
                    }
                }
            }
            _ => {}
        }
    }

    fn update_resource(&mut self, ctx: &mut Ctx<'_>, at: usize) {
        let resource = &mut self.resources[at];
        let name = resource.name;
        let has_max = ctx.map.get(&format!("{PREFIX}{name}.max")).is_some();
        match (has_max, resource.state) {
            (true, _) => {
                // Take a sample immediately, regardless of the previous state.
                let (state, event) = (&mut resource.state, "config_changed");
                if *state != State::Running {
                    resource::enter(ctx, SUBSYS, name, state, event, State::Running);
                }
                resource.next = Some(ctx.now);
            }
            (false, State::Running | State::Failed) => {
                ctx.log(Priority::Warning, SUBSYS, || {
                    format!("resource \"{name}\" deleted from cmap!")
                });
                let (state, event) = (&mut resource.state, "config_changed");
                resource::enter(ctx, SUBSYS, name, state, event, State::Stopped);
                resource.next = None;
                ctx.map.put(&format!("{PREFIX}{name}.state"), "stopped".into());
            }
            (false, State::Stopped) => {}
        }
    }

    pub fn handle_sample(&mut self, ctx: &mut Ctx<'_>, sample: &Sample) {
        for resource in &mut self.resources {
            if resource.next.is_none_or(|at| at > ctx.now) {
                continue;
            }
            let name = resource.name;
            let base = format!("{PREFIX}{name}");
            let period = resource::period(ctx.map, &base)
                .unwrap_or(std::time::Duration::from_millis(PERIOD_DEFAULT_MS));
            resource.next = Some(ctx.now + period);
            let (value, current) = if name == "memory_used" {
                (f64::from(sample.memory_used), Value::U32(sample.memory_used))
            } else {
                (sample.load_15min, Value::F64(sample.load_15min))
            };
            ctx.map.put(&format!("{base}.current"), current);
            ctx.map.put(&format!("{base}.last_updated"), Value::U64(ctx.now.as_nanos()));
            let max = max_of(ctx, &base);
            let is_failed = max.is_some_and(|max| value > max);
            match (is_failed, resource.state) {
                (true, State::Running | State::Stopped) => {
                    let (state, event) = (&mut resource.state, "failure");
                    resource::enter(ctx, SUBSYS, name, state, event, State::Failed);
                }
                (false, State::Failed) => {
                    let (state, event) = (&mut resource.state, "recovered");
                    resource::enter(ctx, SUBSYS, name, state, event, State::Running);
                }
                _ => {}
            }
            ctx.map.put(&format!("{base}.state"), resource.state.word().into());
        }
    }
}

fn max_of(ctx: &Ctx<'_>, base: &str) -> Option<f64> {
    match ctx.map.get(&format!("{base}.max"))? {
        Value::U32(max) => Some(f64::from(*max)),
        Value::I32(max) => Some(f64::from(*max)),
        Value::F64(max) => Some(*max),
        Value::Str(text) => String::from_utf8_lossy(text).trim().parse().ok(),
        _ => None,
    }
}

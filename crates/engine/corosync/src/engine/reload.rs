//! Reloads the configuration at run time, and reports changed keys that need a restart.
//!
//! Source: `spec/corosync-services.md` §6.4.

use base::Time;
use base::log::Priority;
use corosync_conf::loaded::FIXED;

use super::{Ctx, Engine, Output, ctx};
use crate::cmap::{Map, Value};
use crate::config::parse::Parsed;
use crate::wire::CsError;

impl Engine {
    pub(super) fn on_reload(
        &mut self,
        now: Time,
        read: Result<Parsed, String>,
        check: &dyn Fn(&mut Map) -> Result<(), String>,
    ) {
        let error = self.try_reload(now, read, check);
        self.cfg.handle_reload(ctx!(self, now), error);
        self.propagate(now);
    }

    pub(super) fn on_crypto_loaded(&mut self, now: Time) {
        self.cfg.handle_crypto_loaded(ctx!(self, now));
        self.propagate(now);
    }

    fn try_reload(
        &mut self,
        now: Time,
        read: Result<Parsed, String>,
        check: &dyn Fn(&mut Map) -> Result<(), String>,
    ) -> CsError {
        let parsed = match read {
            Ok(parsed) => parsed,
            Err(text) => {
                ctx!(self, now).log(Priority::Error, "CFG", || {
                    format!("Unable to reload config file: {text}")
                });
                return CsError::InvalidParam;
            }
        };
        self.propagate(now);
        self.is_reloading = true;
        self.map.put("config.totemconfig_reload_in_progress", Value::U8(1));
        self.map.put("config.reload_in_progress", Value::U8(1));
        let result = self.apply_reload(now, parsed, check);
        let error = match &result {
            Ok(()) => CsError::Ok,
            Err(text) => {
                ctx!(self, now).log(Priority::Error, "CFG", || text.clone());
                CsError::InvalidParam
            }
        };
        self.map.put("config.reload_status", Value::I32(error as i32));
        self.propagate(now);
        self.is_reloading = false;
        self.map.put("config.totemconfig_reload_in_progress", Value::U8(0));
        self.map.put("config.reload_in_progress", Value::U8(0));
        if result.is_ok() {
            self.out.push_back(Output::LogConfigChanged);
            self.out.push_back(Output::TotemConfigChanged);
            if let Some(votequorum) = &mut self.votequorum {
                votequorum.config_changed(ctx!(self, now), true);
            }
        }
        error
    }

    fn apply_reload(
        &mut self,
        now: Time,
        parsed: Parsed,
        check: &dyn Fn(&mut Map) -> Result<(), String>,
    ) -> Result<(), String> {
        let mut new = Map::new();
        for (key, value) in parsed.keys {
            new.put(&key, value);
        }
        for key in FIXED {
            let (old, wanted) = (self.map.get(key).cloned(), new.get(key).cloned());
            if wanted.is_some() && wanted != old {
                ctx!(self, now).notice(
                    "CFG",
                    format!(
                        "Modified entry '{key}' in corosync.conf cannot be changed at run-time"
                    ),
                );
            }
            if wanted != old {
                match old {
                    Some(old) => new.put(key, old),
                    None => drop(new.delete(key)),
                }
            }
        }
        check(&mut new)?;
        const PREFIXES: &[&str] =
            &["logging.", "totem.", "nodelist.", "quorum.", "uidgid.config.", "nozzle."];
        for prefix in PREFIXES {
            let gone: Vec<String> = self
                .map
                .iter(prefix)
                .filter(|(key, _)| new.get(key).is_none())
                .map(|(key, _)| key.to_owned())
                .collect();
            for key in gone {
                // Cannot fail: the key was just listed.
                let _ = self.map.delete(&key);
            }
        }
        for (key, value) in new.iter("") {
            self.map.put(key, value.clone());
        }
        Ok(())
    }
}

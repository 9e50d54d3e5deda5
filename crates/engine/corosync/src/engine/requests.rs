//! Admits client requests and routes them to the services.
//!
//! Source: `spec/corosync-services.md` §2.1, `spec/libqb-ipc.md` §9.

use std::time::Duration;

use base::Time;
use base::log::Priority;
use corosync_client::request::{cfg, cpg};
use qb::access::UidGidEntry;

use super::table::services_prefix;
use super::{ConnId, Ctx, Engine, Environment, Output, SERVICES, ServiceId, ctx, legacy_keys};
use crate::cmap::{Change, Value};
use crate::wire::{CsError, Fields, REQUEST_HEADER};

/// Whether the ring's queue has room for the message that a request may send.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Admission {
    Room,
    Full,
    /// The message is larger than the whole queue.
    TooBig,
}

/// Maximum age of the Corosync 2.x keys.
const LEGACY_KEYS_AGE: Duration = Duration::from_millis(100);

/// How many requests each service has, and which of them need no room in the ring.
fn requests_of(service: ServiceId) -> (i32, &'static [i32]) {
    const ALL: &[i32] = &[0, 1, 2, 3, 4, 5, 6, 7, 8, 9];
    match service {
        ServiceId::Cmap | ServiceId::Votequorum => (10, ALL),
        ServiceId::Cfg => (
            12,
            &[cfg::GET_NODE_ADDRS, cfg::LOCAL_GET, cfg::REOPEN_LOG_FILES, cfg::NODE_STATUS_GET],
        ),
        ServiceId::Cpg => (
            13,
            &[
                cpg::MEMBERSHIP,
                cpg::LOCAL_GET,
                cpg::ITERATION_INITIALIZE,
                cpg::ITERATION_NEXT,
                cpg::ITERATION_FINALIZE,
            ],
        ),
        ServiceId::Quorum => (5, ALL),
        ServiceId::Pload | ServiceId::Mon | ServiceId::Wd => (0, &[]),
    }
}

impl Engine {
    /// Whether a client with this user and group may connect.
    pub fn is_permitted(&self, uid: u32, gid: u32) -> bool {
        qb::access::is_listed(uid, gid, |who| {
            let entry = match who {
                UidGidEntry::User(uid) => format!("uid.{uid}"),
                UidGidEntry::Group(gid) => format!("gid.{gid}"),
            };
            let is_set = |part: &str| self.map.get_u8(&format!("{part}.{entry}")) == Some(1);
            is_set("uidgid") || is_set("uidgid.config")
        })
    }

    pub(super) fn on_connect(&mut self, conn: ConnId, service: ServiceId) {
        self.conns.insert(conn, service);
        match service {
            ServiceId::Cpg => self.cpg.handle_connect(conn),
            ServiceId::Quorum => self.quorum.handle_connect(conn),
            _ => {}
        }
    }

    pub(super) fn on_disconnect(&mut self, now: Time, conn: ConnId) {
        match self.conns.remove(&conn) {
            Some(ServiceId::Cmap) => self.cmap.handle_disconnect(conn),
            Some(ServiceId::Cfg) => self.cfg.handle_disconnect(ctx!(self, now), conn),
            Some(ServiceId::Cpg) => self.cpg.handle_disconnect(ctx!(self, now), conn),
            Some(ServiceId::Quorum) => self.quorum.handle_disconnect(conn),
            Some(ServiceId::Votequorum) => {
                if let Some(votequorum) = &mut self.votequorum {
                    votequorum.handle_disconnect(conn);
                }
            }
            Some(ServiceId::Pload | ServiceId::Mon | ServiceId::Wd) | None => {}
        }
        self.propagate(now);
    }

    pub(super) fn on_request(
        &mut self,
        now: Time,
        env: &dyn Environment,
        conn: ConnId,
        bytes: &[u8],
        admission: Admission,
    ) {
        let Some(service) = self.conns.get(&conn).copied() else { return };
        if let Err((error, text)) = self.admit(service, bytes, admission) {
            self.refuse(now, service, conn, bytes, error, text);
            return;
        }
        let message = Fields::new(bytes);
        let before = self.out.len();
        match service {
            ServiceId::Cmap => {
                self.refresh_runtime_keys(now, env);
                self.cmap.handle_request(ctx!(self, now), env, conn, &message);
            }
            ServiceId::Cfg => self.cfg.handle_request(ctx!(self, now), env, conn, &message),
            ServiceId::Cpg => self.cpg.handle_request(ctx!(self, now), conn, &message),
            ServiceId::Quorum => self.quorum.handle_request(ctx!(self, now), conn, &message),
            ServiceId::Votequorum => {
                if let Some(votequorum) = &mut self.votequorum {
                    votequorum.handle_request(ctx!(self, now), conn, &message);
                }
            }
            ServiceId::Pload | ServiceId::Mon | ServiceId::Wd => {}
        }
        if self.map.has_changes() {
            // Notify trackers of a change before responding to the client that made it.
            let answers = self.out.split_off(before);
            self.propagate(now);
            self.out.extend(answers);
        }
        self.propagate(now);
    }

    pub(super) fn on_zero_copy(
        &mut self,
        now: Time,
        conn: ConnId,
        bytes: &[u8],
        admission: Admission,
    ) {
        let error = match admission {
            Admission::Room if !self.is_syncing => {
                self.cpg.mcast(ctx!(self, now), conn, &Fields::new(bytes))
            }
            Admission::Room | Admission::Full => CsError::TryAgain,
            Admission::TooBig => CsError::InvalidParam,
        };
        ctx!(self, now).reply_status(conn, 2, error);
        self.propagate(now);
    }

    /// Checks that a request is valid and can be served now. The error's text is for the log.
    fn admit(
        &self,
        service: ServiceId,
        bytes: &[u8],
        admission: Admission,
    ) -> Result<(), (CsError, &'static str)> {
        let invalid = Err((CsError::InvalidParam, "Invalid argument"));
        if bytes.len() < REQUEST_HEADER {
            return invalid;
        }
        let id = Fields::new(bytes).i32(0).unwrap_or(-1);
        let (count, local_requests) = requests_of(service);
        if !(0..count).contains(&id) || admission == Admission::TooBig {
            return invalid;
        }
        if local_requests.contains(&id) {
            Ok(())
        } else if admission == Admission::Full {
            Err((CsError::TryAgain, "No buffer space available"))
        } else if self.is_syncing {
            Err((CsError::TryAgain, "Operation now in progress"))
        } else {
            Ok(())
        }
    }

    /// Responds with an error. A CPG multicast has no response, so its error is logged instead.
    fn refuse(
        &mut self,
        now: Time,
        service: ServiceId,
        conn: ConnId,
        bytes: &[u8],
        error: CsError,
        text: &'static str,
    ) {
        let id = Fields::new(bytes).i32(0).unwrap_or(-1);
        if service == ServiceId::Cpg && id == cpg::MCAST {
            ctx!(self, now).log(Priority::Warning, "MAIN", || {
                format!("*** cs_ipcs_msg_process() ({}:{id} - 1) {text}!", service as usize)
            });
        } else {
            ctx!(self, now).reply_status(conn, 0, error);
        }
    }

    pub(super) fn on_stats_key(&mut self, now: Time, key: &str, value: &Value, is_new: bool) {
        let (old, new) = (Some(value.clone()), Some(value.clone()));
        let change = Change {
            key: key.to_owned(),
            old: old.filter(|_| !is_new),
            new: new.filter(|_| is_new),
        };
        self.cmap.notify_stats(ctx!(self, now), &change);
    }

    pub(super) fn on_logs_reopened(&mut self, now: Time, conn: ConnId, succeeded: bool) {
        let ctx: &mut Ctx<'_> = ctx!(self, now);
        self.cfg.handle_logs_reopened(ctx, conn, succeeded);
    }

    /// Copies frequently changing values into the map on demand, since they are rarely read.
    /// Tracked counters are updated on every change by [`Engine::propagate`].
    fn refresh_runtime_keys(&mut self, now: Time, env: &dyn Environment) {
        let tracked = self.cmap.is_tracked("runtime.");
        self.publish_counters();
        let has_nodelist = self.map.get("nodelist.local_node_pos").is_some();
        let is_fresh = self.legacy_keys_at.is_some_and(|at| now.since(at) < LEGACY_KEYS_AGE);
        if !has_nodelist && !is_fresh {
            self.legacy_keys_at = Some(now);
            legacy_keys::publish(&mut self.map, &env.stats());
        }
        if !tracked {
            // These keys are not tracked, and no other changes can be pending between two inputs.
            self.map.take_changes();
        }
    }

    /// Copies the services' message counters into the map.
    pub(super) fn publish_counters(&mut self) {
        let loaded: Vec<_> = SERVICES.iter().filter(|info| self.is_loaded(info.id)).collect();
        for info in loaded {
            let base = services_prefix(info);
            for function in 0..usize::from(info.functions) {
                for (word, counts) in [("tx", &self.counters.tx), ("rx", &self.counters.rx)] {
                    let count = counts[info.id as usize].get(function).copied().unwrap_or(0);
                    self.map.put(&format!("{base}.{function}.{word}"), Value::U64(count));
                }
            }
        }
    }
}

impl Engine {
    /// Builds the response to a request that the daemon handles itself (zero-copy buffers).
    pub fn answer(conn: ConnId, id: i32, error: CsError) -> Output {
        let message = crate::wire::Message::response(id, crate::wire::RESPONSE_HEADER, error);
        Output::Respond { conn, bytes: message.into_bytes() }
    }
}

//! Requests of the quorum device: a client on each node that supplies the vote of an external
//! arbiter.
//!
//! Source: `spec/corosync-services.md` §9.6, §9.8.

use std::time::Duration;

use base::NodeId;
use base::log::Priority;

use super::wire::{self, DEVICE_NAME, flag, function};
use super::{SUBSYS, Votequorum};
use crate::cmap::Value;
use crate::engine::{ConnId, Ctx, ServiceId};
use crate::ring::RingId;
use crate::wire::{CsError, Fields};

impl Votequorum {
    fn is_registered(&self) -> bool {
        self.us_flags() & flag::QDEVICE_REGISTERED != 0
    }

    /// Returns the response, or `None` if it is sent when the registration is delivered.
    pub(super) fn device_register(
        &mut self,
        ctx: &mut Ctx<'_>,
        conn: ConnId,
        message: &Fields<'_>,
    ) -> Option<CsError> {
        let Some(name) = message.c_string(16, DEVICE_NAME) else {
            return Some(CsError::InvalidParam);
        };
        if !self.device_can_operate {
            ctx.log(Priority::Info, SUBSYS, || {
                "Registration of quorum device is disabled by incorrect corosync.conf. See logs \
                 for more information"
                    .into()
            });
            return Some(CsError::Access);
        }
        if self.is_registered() {
            if self.device_name == name {
                self.device_client = Some(conn);
                return Some(CsError::Ok);
            }
            self.refuse_name(ctx, name, "re-register");
            return Some(CsError::Exist);
        }
        if self.registering.is_some() {
            return Some(CsError::TryAgain);
        }
        self.registering = Some(conn);
        let message = wire::qdevice_reg(true, name);
        ctx.mcast(ServiceId::Votequorum, function::QDEVICE_REG, message);
        None
    }

    pub(super) fn device_unregister(
        &mut self,
        ctx: &mut Ctx<'_>,
        message: &Fields<'_>,
    ) -> Option<CsError> {
        let name = message.c_string(16, DEVICE_NAME)?;
        if !self.is_registered() {
            return Some(CsError::NotExist);
        }
        if self.device_name != name {
            return Some(CsError::InvalidParam);
        }
        self.device_deadline = None;
        self.wait_for_poll = false;
        let all = flag::QDEVICE_REGISTERED
            | flag::QDEVICE_ALIVE
            | flag::QDEVICE_CAST_VOTE
            | flag::QDEVICE_MASTER_WINS;
        self.set_us_flag(all, false);
        self.send_nodeinfo_us(ctx);
        let message = wire::qdevice_reg(false, name);
        ctx.mcast(ServiceId::Votequorum, function::QDEVICE_REG, message);
        Some(CsError::Ok)
    }

    /// Handles a request to rename the device.
    pub(super) fn device_update(
        &mut self,
        ctx: &mut Ctx<'_>,
        message: &Fields<'_>,
    ) -> Option<CsError> {
        let old = message.c_string(16, DEVICE_NAME)?;
        let new = message.c_string(271, DEVICE_NAME)?;
        if !self.is_registered() {
            return Some(CsError::NotExist);
        }
        if self.device_name != old {
            return Some(CsError::InvalidParam);
        }
        let message = wire::qdevice_reconfigure(old, new);
        ctx.mcast(ServiceId::Votequorum, function::QDEVICE_RECONFIGURE, message);
        Some(CsError::Ok)
    }

    pub(super) fn device_poll(
        &mut self,
        ctx: &mut Ctx<'_>,
        conn: ConnId,
        message: &Fields<'_>,
    ) -> Option<CsError> {
        let name = message.c_string(16, DEVICE_NAME)?;
        let cast = message.i32(272)? != 0;
        let ring = RingId { rep: NodeId(message.u32(280)?), seq: message.u64(288)? };
        if !self.device_can_operate {
            return Some(CsError::Access);
        }
        if !self.is_registered() {
            return Some(CsError::NotExist);
        }
        if ring != self.ring {
            return Some(CsError::MessageError);
        }
        if self.device_name != name {
            return Some(CsError::InvalidParam);
        }
        let before = self.us_flags();
        self.set_us_flag(flag::QDEVICE_ALIVE, true);
        self.set_us_flag(flag::QDEVICE_CAST_VOTE, cast);
        if self.us_flags() != before {
            self.send_nodeinfo_us(ctx);
        }
        let timeout = Duration::from_millis(self.device_timeout_ms.into());
        self.device_deadline = Some(ctx.now + timeout);
        self.device_client = Some(conn);
        self.wait_for_poll = false;
        Some(CsError::Ok)
    }

    pub(super) fn device_set_master_wins(
        &mut self,
        ctx: &mut Ctx<'_>,
        message: &Fields<'_>,
    ) -> Option<CsError> {
        let name = message.c_string(16, DEVICE_NAME)?;
        let allow = message.u32(272)? != 0;
        if !self.device_can_operate {
            return Some(CsError::Access);
        }
        if !self.is_registered() {
            return Some(CsError::NotExist);
        }
        if self.device_name != name {
            return Some(CsError::InvalidParam);
        }
        let before = self.us_flags();
        self.set_us_flag(flag::QDEVICE_MASTER_WINS, allow);
        if self.us_flags() != before {
            self.send_nodeinfo_us(ctx);
        }
        self.device_master_wins = allow;
        let published = Value::U8(u8::from(allow));
        ctx.map.put("runtime.votequorum.qdevice_master_wins", published);
        Some(CsError::Ok)
    }

    /// The device did not poll within its timeout.
    pub(super) fn device_timed_out(&mut self, ctx: &mut Ctx<'_>) {
        self.wait_for_poll = false;
        if self.us_flags() & flag::QDEVICE_ALIVE == 0 {
            return;
        }
        self.set_us_flag(flag::QDEVICE_ALIVE | flag::QDEVICE_CAST_VOTE, false);
        let name = String::from_utf8_lossy(&self.device_name).into_owned();
        ctx.log(Priority::Info, SUBSYS, || format!("lost contact with quorum device {name}"));
        self.send_nodeinfo_us(ctx);
    }

    /// Handles a delivered QDEVICE_REG message, which registers or unregisters a device.
    pub(super) fn device_registered(
        &mut self,
        ctx: &mut Ctx<'_>,
        from: NodeId,
        message: &Fields<'_>,
    ) -> Option<()> {
        let register = message.u32(16)? != 0;
        let name = message.c_string(20, DEVICE_NAME)?;
        if !register {
            let used = self.nodes.iter().any(|node| {
                node.state == super::NodeState::Member && node.flags & flag::QDEVICE_REGISTERED != 0
            });
            if !used {
                self.device_name.clear();
            }
            return Some(());
        }
        if from != self.me {
            if self.device_name.is_empty() {
                self.device_name = name.to_vec();
            }
            return Some(());
        }
        if self.is_registered() {
            return Some(());
        }
        let Some(conn) = self.registering.take() else { return Some(()) };
        if self.device_name.is_empty() {
            self.device_name = name.to_vec();
        }
        if self.device_name == name {
            self.set_us_flag(flag::QDEVICE_REGISTERED, true);
            self.send_nodeinfo_device(ctx);
            self.send_nodeinfo_us(ctx);
            ctx.reply_status(conn, 0, CsError::Ok);
        } else {
            self.refuse_name(ctx, name, "register");
            ctx.reply_status(conn, 0, CsError::Exist);
        }
        Some(())
    }

    /// Logs the rejection of a device with another name; a cluster has only one. `what` is the
    /// operation that it attempted.
    fn refuse_name(&self, ctx: &mut Ctx<'_>, name: &[u8], what: &str) {
        let (new, old) =
            (String::from_utf8_lossy(name), String::from_utf8_lossy(&self.device_name));
        ctx.log(Priority::Warning, SUBSYS, || {
            format!(
                "A new qdevice with different name (new: {new} old: {old}) is trying to {what}!"
            )
        });
    }

    pub(super) fn device_renamed(&mut self, message: &Fields<'_>) -> Option<()> {
        let old = message.c_string(16, DEVICE_NAME)?;
        let new = message.c_string(271, DEVICE_NAME)?;
        if self.device_name == old {
            self.device_name = new.to_vec();
        }
        Some(())
    }
}

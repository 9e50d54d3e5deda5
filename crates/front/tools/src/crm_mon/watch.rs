//! Keeps the cluster state up to date for a continuous display.
//!
//! The daemons are queried only after a notification from the CIB manager or the fencer, so
//! displays put no load on an idle cluster.

use std::os::fd::BorrowedFd;

use admin::source::{CibLocation, OpenMode, Source, result_code};
use cib::ResultCode;
use pacemaker_client::cib::Event;
use pacemaker_client::fenced::Fenced;
use status::View;
use xml::Element;

/// The state, and the connections that signal changes to it.
pub(super) struct Watch {
    pub(super) view: View,
    source: Source,
    /// Subscribed to fencing events. Used only for the local cluster.
    fencer: Option<Fenced>,
    /// The CIB has changed since `view` was built.
    has_new_document: bool,
    /// `view.live`, the state reported by daemons other than the CIB manager, may be out of date.
    has_stale_daemon_state: bool,
}

impl Watch {
    pub(super) fn open(location: &CibLocation) -> Result<Watch, ResultCode> {
        let mut source = location.open("crm_mon", OpenMode::ReadOnly)?;
        let fencer = if source.is_local() { listen() } else { None };
        let live = if source.is_local() {
            Some(admin::query::query_daemons("crm_mon", None)?)
        } else {
            None
        };
        if !source.is_local() && source.is_live() {
            source.subscribe()?;
        } else if let Some(connection) = source.connection() {
            connection.keep_copy().map_err(result_code)?;
        }
        let document = document(&mut source)?;
        let view = View::new(document, status::clock::now(), live);
        Ok(Watch { view, source, fencer, has_new_document: false, has_stale_daemon_state: false })
    }

    /// The descriptors to poll for notifications.
    pub(super) fn fds(&mut self) -> Vec<BorrowedFd<'_>> {
        let cib = self.source.connection().map(|connection| connection.fd());
        cib.into_iter().chain(self.fencer.as_ref().map(Fenced::fd)).collect()
    }

    /// Drains pending notifications and passes those of the CIB manager to the callback. An error
    /// means that the connection was lost.
    pub(super) fn drain_events(
        &mut self,
        mut notify: impl FnMut(&View, &Event),
    ) -> Result<(), ResultCode> {
        if let Some(connection) = self.source.connection() {
            while let Some(event) = connection.try_event().map_err(result_code)? {
                self.has_new_document = true;
                self.has_stale_daemon_state = true;
                notify(&self.view, &event);
            }
        }
        while let Some(fencer) = &mut self.fencer {
            match fencer.try_event() {
                Ok(Some(_)) => self.has_stale_daemon_state = true,
                Ok(None) => break,
                Err(_) => self.fencer = None,
            }
        }
        Ok(())
    }

    /// Rebuilds the view. Daemons other than the CIB manager are queried only if `due` is set,
    /// which means that the refresh interval has elapsed.
    pub(super) fn refresh(&mut self, due: bool) -> Result<(), ResultCode> {
        let has_notifications = self.source.is_live();
        let document = if self.has_new_document || !has_notifications {
            document(&mut self.source)?
        } else {
            Element::clone(&self.view.cib)
        };
        let mut live = self.view.live.clone();
        if due && self.source.is_local() {
            if self.fencer.is_none() {
                self.fencer = listen();
                self.has_stale_daemon_state = true;
            }
            if self.has_stale_daemon_state {
                live =
                    Some(admin::query::query_daemons("crm_mon", live.and_then(|live| live.node))?);
                self.has_stale_daemon_state = false;
            }
        }
        self.has_new_document = false;
        self.view = View::new(document, status::clock::now(), live);
        Ok(())
    }
}

/// Subscribes to fencing events. Returns `None` if the fencer is unavailable.
fn listen() -> Option<Fenced> {
    let mut fencer = Fenced::connect("crm_mon").ok()?;
    fencer.subscribe("st_notify_history").ok()?;
    fencer.subscribe("st_notify_fence").ok()?;
    Some(fencer)
}

/// The current CIB. For the local cluster, it comes from the connection's copy if that is current.
fn document(source: &mut Source) -> Result<Element, ResultCode> {
    if source.is_local()
        && let Some(connection) = source.connection()
    {
        let document = connection.document().map_err(|failure| failure.rc)?;
        return Ok(Element::clone(&document));
    }
    source.document()
}

/// Receives these signals through a descriptor.
pub(super) fn signals(wanted: &[i32]) -> Result<qb::mainloop::Signals, crate::output::Fail> {
    qb::mainloop::Signals::new(wanted).map_err(|error| {
        let text = format!(
            "cannot set up signal handling: {error}; check the limit of open files (ulimit -n)"
        );
        crate::output::Fail::new(base::CrmExit::Oserr, text)
    })
}

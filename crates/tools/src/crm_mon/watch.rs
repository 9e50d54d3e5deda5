//! The cluster's state as a continuous display has it.
//!
//! Nobody is asked while nothing happens: the CIB manager and the fencer tell of changes, and only
//! then the daemons are asked again. A room full of displays costs an idle cluster nothing.

use std::os::fd::BorrowedFd;

use admin::source::{CibLocation, OpenMode, Source, result_code};
use cib::Rc;
use pacemaker_client::cib::Event;
use pacemaker_client::fenced::Fenced;
use status::View;
use xml::Element;

/// The state, and the connections that tell when it is old.
pub(super) struct Watch {
    pub(super) view: View,
    source: Source,
    /// Tells of fencing that begins and ends; for the cluster of this host only.
    fencer: Option<Fenced>,
    /// The document is another one than the view's.
    has_new_document: bool,
    /// What the daemons said may be out of date.
    has_old_answers: bool,
}

impl Watch {
    pub(super) fn open(location: &CibLocation) -> Result<Watch, Rc> {
        let mut source = location.open("crm_mon", OpenMode::ReadOnly)?;
        let fencer = if source.is_local() { listen() } else { None };
        let live = if source.is_local() {
            Some(admin::query::ask_daemons("crm_mon", None)?)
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
        Ok(Watch { view, source, fencer, has_new_document: false, has_old_answers: false })
    }

    /// Readable when something happened.
    pub(super) fn fds(&mut self) -> Vec<BorrowedFd<'_>> {
        let cib = self.source.connection().map(|connection| connection.fd());
        cib.into_iter().chain(self.fencer.as_ref().map(Fenced::fd)).collect()
    }

    /// Takes all notifications that are there, and shows those of the CIB manager to `tell`. An error
    /// is a lost cluster.
    pub(super) fn hear(&mut self, mut tell: impl FnMut(&View, &Event)) -> Result<(), Rc> {
        if let Some(connection) = self.source.connection() {
            while let Some(event) = connection.try_event().map_err(result_code)? {
                self.has_new_document = true;
                self.has_old_answers = true;
                tell(&self.view, &event);
            }
        }
        while let Some(fencer) = &mut self.fencer {
            match fencer.try_event() {
                Ok(Some(_)) => self.has_old_answers = true,
                Ok(None) => break,
                Err(_) => self.fencer = None,
            }
        }
        Ok(())
    }

    /// Brings the view up to date; the daemons are asked if it is `due`.
    pub(super) fn renew(&mut self, due: bool) -> Result<(), Rc> {
        let is_told = self.source.is_live();
        let document = if self.has_new_document || !is_told {
            document(&mut self.source)?
        } else {
            Element::clone(&self.view.cib)
        };
        let mut live = self.view.live.clone();
        if due && self.source.is_local() {
            if self.fencer.is_none() {
                self.fencer = listen();
                self.has_old_answers = true;
            }
            if self.has_old_answers {
                live = Some(admin::query::ask_daemons("crm_mon", live.and_then(|live| live.node))?);
                self.has_old_answers = false;
            }
        }
        self.has_new_document = false;
        self.view = View::new(document, status::clock::now(), live);
        Ok(())
    }
}

/// A connection that tells of fencing; none while the fencer is away.
fn listen() -> Option<Fenced> {
    let mut fencer = Fenced::connect("crm_mon").ok()?;
    fencer.subscribe("st_notify_history").ok()?;
    fencer.subscribe("st_notify_fence").ok()?;
    Some(fencer)
}

fn document(source: &mut Source) -> Result<Element, Rc> {
    if source.is_local()
        && let Some(connection) = source.connection()
    {
        let document = connection.document().map_err(|failure| failure.rc)?;
        return Ok(Element::clone(&document));
    }
    source.document()
}

//! The connection through which a process follows the cluster, and performs the steps of jobs.

use std::time::{Duration, Instant};

use admin::change::{CibStore, PatchError};
use admin::idle::{DcState, Idle};
use admin::source::{Call, CibLocation, OpenMode, Source, call};
use admin::wait_idle::Dc;
use base::author::JOB_CLIENT;
use cib::{CibVersion, merge};
use status::model::Time;
use xml::Element;

use super::ages::Ages;
use super::{ClusterSnapshot, QUIET, Step};
use crate::error::{Error, ErrorKind, Result};
use crate::{Local, effects};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Votes, rules and failure timeouts change the state without a change of the CIB.
const REREAD_INTERVAL: Duration = Duration::from_secs(5);

/// Call it before reading the CIB on which a new job is planned.
///
/// # Errors
/// After `limit`, a join may still replace that CIB.
pub fn await_join(
    location: &CibLocation,
    limit: Duration,
    waiting: &mut dyn FnMut(&str),
) -> Result<()> {
    let mut dc = Dc::new(location.is_local());
    let mut what = String::new();
    let has_ended = || {
        let is_pending = dc.is_join_pending();
        if is_pending {
            let source = location.open(crate::TOOL, OpenMode::ReadOnly).map_err(Error::unreachable);
            let snapshot = source.and_then(|mut it| read(location, &mut it));
            what = snapshot.map_or_else(|_| "the CIB manager".into(), |it| it.why_undecided());
            waiting(&what);
        }
        !is_pending
    };
    if programs::wait::until_true(limit, POLL_INTERVAL, has_ended) {
        return Ok(());
    }
    let detail = format!("The cluster is still waiting for {what}. Nothing was changed.");
    Err(Error::new(ErrorKind::Busy, detail).with_help("`quorate status` shows what to do."))
}

/// A connection that follows the cluster's state.
pub struct Watch {
    location: CibLocation,
    source: Source,
    read_at: Instant,
    polled_at: Instant,
    dc: Dc,
    dc_state: DcState,
    idle: Idle,
    ages: Ages,
    shares_ages: bool,
    pub snapshot: ClusterSnapshot,
}

impl Watch {
    pub fn open(location: &CibLocation) -> Result<Watch> {
        let mut source =
            location.open(JOB_CLIENT, OpenMode::ReadWrite).map_err(Error::unreachable)?;
        let snapshot = read(location, &mut source)?;
        let (location, read_at) = (location.clone(), Instant::now());
        let (dc, dc_state, idle) = (Dc::new(source.is_local()), DcState::Unknown, Idle::default());
        let ages = if source.is_local() { Ages::load() } else { Ages::default() };
        let (polled_at, shares_ages) = (read_at, false);
        let mut watch = Watch {
            location,
            source,
            read_at,
            polled_at,
            dc,
            dc_state,
            idle,
            ages,
            shares_ages,
            snapshot,
        };
        watch.observe(true);
        Ok(watch)
    }

    /// From now on, the other processes of this node learn when this one first saw each stage.
    pub fn share_ages(&mut self) {
        self.shares_ages = true;
        self.ages.store();
    }

    /// Updates `snapshot`, at most four times in each second.
    pub fn update(&mut self) -> Result<()> {
        let is_due = || self.polled_at.elapsed() >= POLL_INTERVAL;
        programs::wait::until_true(POLL_INTERVAL, POLL_INTERVAL, is_due);
        self.polled_at = Instant::now();
        let is_current = self.is_current()?;
        self.update_now(!is_current)
    }

    /// Updates `snapshot` at once, for a caller that is notified of the changes of the CIB.
    pub fn update_now(&mut self, has_cib_changed: bool) -> Result<()> {
        if has_cib_changed || self.read_at.elapsed() > REREAD_INTERVAL {
            self.reread()?;
        }
        self.observe(has_cib_changed);
        Ok(())
    }

    /// Whether the CIB still has the version of `snapshot`.
    pub fn is_current(&mut self) -> Result<bool> {
        let query = Call { op: "cib_query", options: call::NO_CHILDREN, ..Call::default() };
        let root = self.source.call(&query).map_err(Error::unreachable)?.output;
        Ok(root.is_some_and(|it| CibVersion::of(&it) == CibVersion::of(&self.snapshot.cib)))
    }

    /// A drain may last for days, so an idle DC is asked again only after a change.
    fn observe(&mut self, has_changed: bool) {
        if !self.snapshot.has_quorum_and_dc() {
            self.dc_state = DcState::Unknown;
        } else if has_changed
            || self.dc_state != DcState::Idle
            || !self.snapshot.model.status.at_rest
        {
            self.dc_state = self.dc.ask_after_join().unwrap_or(DcState::Unknown);
        }
        (self.snapshot.now, self.polled_at) = (Time::now(), Instant::now());
        self.snapshot.observe(&mut self.idle, self.dc.now(), self.dc_state);
        if self.source.is_live()
            && self.snapshot.observe_ages(&mut self.ages, self.dc.now())
            && self.shares_ages
        {
            self.ages.store();
        }
    }

    fn reread(&mut self) -> Result<()> {
        (self.snapshot, self.read_at) = (read(&self.location, &mut self.source)?, Instant::now());
        Ok(())
    }

    /// Replaces the configuration of `snapshot`. Returns false if the CIB has changed since.
    pub fn write(&mut self, cib: &Element) -> Result<bool> {
        let Some(patch) = merge::patch(&self.snapshot.cib, cib) else { return Ok(true) };
        let is_written = match self.source.patch(&patch) {
            Ok(()) => true,
            Err(PatchError::Outdated) => false,
            Err(PatchError::Other(why)) => {
                let detail = format!("The CIB manager has rejected the change: {why}.");
                return Err(Error::new(ErrorKind::Refused, detail));
            }
        };
        if is_written {
            self.idle = Idle::default();
        }
        self.reread()?;
        self.observe(true);
        Ok(is_written)
    }

    /// Performs a step. `waiting` receives what it waits for.
    pub fn perform(&mut self, step: Step, waiting: &mut dyn FnMut(&str)) -> Result<()> {
        match step {
            Step::Wait(what) => waiting(&what),
            Step::Change(requests, cib) => {
                if !self.write(&cib)? {
                    return Ok(());
                }
                let host = Local(self.location.clone());
                for failed in requests.iter().filter_map(|it| effects::perform(&host, it).err()) {
                    base::warning!("{failed}");
                }
            }
        }
        Ok(())
    }

    /// Returns false if the cluster is still busy after `timeout_s`.
    pub fn until_idle(&mut self, timeout_s: u32, waiting: &mut dyn FnMut(&str)) -> Result<bool> {
        let began = Instant::now();
        while !self.snapshot.is_idle_for(QUIET) && began.elapsed().as_secs() < timeout_s.into() {
            if self.snapshot.idle_for.is_none() {
                waiting(&self.snapshot.activity());
            }
            self.update()?;
        }
        Ok(self.snapshot.idle_for.is_some())
    }
}

fn read(location: &CibLocation, source: &mut Source) -> Result<ClusterSnapshot> {
    let cib = source.document().map_err(Error::unreachable)?;
    let voters = location.is_local().then(admin::problems::voters).flatten();
    let secrets = admin::secrets::of(&[&cib]);
    Ok(ClusterSnapshot::new(cib, voters, &secrets))
}

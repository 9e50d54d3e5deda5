//! The objects behind the handles of the checkpoint service.

use std::sync::{Arc, Mutex, OnceLock};

use ais::protocol::checkpoints::{
    CheckpointCommand, CheckpointQuery, CheckpointStatus, SectionChange, Target,
};
use ais::protocol::{Command, Notice, Outcome, Query, Reply, Request};
use ais::{Bytes, Error, Id};

use crate::boundary::{Out, Status, Version, assert_sizes, guard};
use crate::session::{Service, Session, export_life_cycle};
use crate::table::Table;

// Bits of `SaCkptCheckpointOpenFlagsT`.
pub const READ: u32 = 1;
pub const WRITE: u32 = 2;

/// `SaCkptCallbacksT`
#[repr(C)]
#[derive(Clone, Copy, Default)]
pub struct Ckpt {
    pub open: Option<extern "C" fn(u64, u64, Status)>,
    pub synchronize: Option<extern "C" fn(u64, Status)>,
}

assert_sizes!(Ckpt = 16);

pub struct Checkpoint {
    pub session: Arc<Session<Ckpt>>,
    pub id: Id,
    pub flags: u32,
    max_section_size: OnceLock<u64>,
}

impl Checkpoint {
    pub fn new(session: Arc<Session<Ckpt>>, id: Id, flags: u32) -> Checkpoint {
        Checkpoint { session, id, flags, max_section_size: OnceLock::new() }
    }

    pub fn status(&self) -> Result<CheckpointStatus, Error> {
        match self.query(CheckpointQuery::Status(self.target()))? {
            Reply::CheckpointStatus(status) => Ok(status),
            _ => Err(Error::Library),
        }
    }

    /// This attribute never changes, so the daemon is asked only once.
    pub fn max_section_size(&self) -> Result<u64, Error> {
        if let Some(size) = self.max_section_size.get() {
            return Ok(*size);
        }
        let size = self.status()?.attributes.max_section_size;
        Ok(*self.max_section_size.get_or_init(|| size))
    }

    /// Finds a checkpoint that was opened with these rights.
    pub fn get(handle: u64, rights: u32) -> Result<Arc<Checkpoint>, Error> {
        let checkpoint = CHECKPOINTS.get(handle)?;
        Error::Access.when(checkpoint.flags & rights != rights).map(|()| checkpoint)
    }

    pub fn target(&self) -> Target {
        Target::Id(self.id)
    }

    pub fn query(&self, query: CheckpointQuery) -> Outcome {
        self.session.call(Request::Query(Query::Checkpoint(query)))
    }

    pub fn change_section(&self, id: Bytes, change: SectionChange) -> Outcome {
        let command = CheckpointCommand::Section { target: self.target(), id, change };
        self.session.change(Command::Checkpoint(command))
    }
}

pub struct Iteration {
    pub checkpoint: Arc<Checkpoint>,
    /// The ids of the selected sections. The program gets pointers to them, so each has a NUL
    /// appended for printing.
    pub ids: Vec<Vec<u8>>,
    pub position: Mutex<usize>,
}

pub static CHECKPOINTS: Table<Checkpoint> = Table::new();
pub static ITERATIONS: Table<Iteration> = Table::new();

impl Service for Ckpt {
    const VERSION: Version = Version { release: b'B', major: 1, minor: 1 };

    fn sessions() -> &'static Table<Session<Ckpt>> {
        static SESSIONS: Table<Session<Ckpt>> = Table::new();
        &SESSIONS
    }

    /// Nothing to do: both callbacks of this service complete a request, which `Session` handles.
    fn deliver(_: &Arc<Session<Ckpt>>, _: Notice) {}

    fn forget(session: u64) -> Vec<u64> {
        ITERATIONS.remove_if(|iteration| iteration.checkpoint.session.handle == session);
        CHECKPOINTS.remove_if(|checkpoint| checkpoint.session.handle == session)
    }
}

export_life_cycle!(Ckpt, Ckpt: saCkptInitialize, saCkptSelectionObjectGet, saCkptDispatch, saCkptFinalize);

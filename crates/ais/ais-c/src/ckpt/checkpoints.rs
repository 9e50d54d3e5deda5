//! The functions of `libSaCkpt` for whole checkpoints.

use std::sync::Arc;

use ais::protocol::Command;
use ais::protocol::checkpoints::{Attributes, CheckpointCommand};
use ais::{Error, Id};
use ais_client::connection::next_number;

use super::handles::{CHECKPOINTS, Checkpoint, Ckpt, ITERATIONS, READ, WRITE};
use crate::boundary::{Name, Out, Status, answer, assert_sizes, check_flags, guard, name, status};
use crate::session::{Session, number};

/// `SA_CKPT_CHECKPOINT_CREATE`
const CREATE: u32 = 4;

/// `SaCkptCheckpointCreationAttributesT`
#[repr(C)]
#[derive(Clone, Copy)]
struct Creation {
    flags: u32,
    size: u64,
    retention: i64,
    max_sections: u32,
    max_section_size: u64,
    max_id_size: u64,
}

/// `SaCkptCheckpointDescriptorT`
#[repr(C)]
struct Descriptor {
    creation: Creation,
    sections: u32,
    bytes: u32,
}

assert_sizes!(Creation = 48, Descriptor = 56);

/// The new handle, and the command that opens it.
fn open(
    checkpoint: Option<&Name>,
    creation: Option<&Creation>,
    flags: u32,
) -> Result<(u64, Command), Error> {
    let (handle, name) = (next_number(), name(checkpoint)?);
    check_flags(flags, READ | WRITE | CREATE)?;
    Error::InvalidParam.when(creation.is_some() != (flags & CREATE != 0))?;
    let create = creation.map(|creation| {
        let Creation { flags, size, retention, max_sections, max_section_size, max_id_size } =
            *creation;
        Attributes { flags, size, retention, max_sections, max_section_size, max_id_size }
    });
    let is_oversized =
        |it: Attributes| it.size > it.max_section_size.saturating_mul(it.max_sections.into());
    Error::InvalidParam.when(create.is_some_and(is_oversized))?;
    Ok((handle, Command::Checkpoint(CheckpointCommand::Open { handle, name, create })))
}

#[unsafe(no_mangle)]
extern "C" fn saCkptCheckpointOpen(
    handle: u64,
    name: Option<&Name>,
    creation: Option<&Creation>,
    flags: u32,
    _timeout: i64,
    checkpoint: Out<'_, u64>,
) -> Status {
    answer(checkpoint, || {
        let (checkpoint, command) = open(name, creation, flags)?;
        let session = Session::<Ckpt>::get(handle)?;
        let id = number(session.change(command))?;
        CHECKPOINTS.insert(checkpoint, Checkpoint::new(session, id, flags));
        Ok(checkpoint)
    })
}

#[unsafe(no_mangle)]
extern "C" fn saCkptCheckpointOpenAsync(
    handle: u64,
    invocation: u64,
    name: Option<&Name>,
    creation: Option<&Creation>,
    flags: u32,
) -> Status {
    guard(|| {
        let (checkpoint, command) = open(name, creation, flags)?;
        let session = Session::<Ckpt>::get(handle)?;
        let callback = session.service.open.ok_or(Error::Init)?;
        session.submit(command, move |session, outcome| {
            let id = number(outcome);
            if let Ok(id) = id {
                CHECKPOINTS.insert(checkpoint, Checkpoint::new(session.clone(), id, flags));
            }
            callback(invocation, checkpoint, status(&id));
        })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saCkptCheckpointClose(handle: u64) -> Status {
    guard(|| {
        let checkpoint = CHECKPOINTS.remove(handle)?;
        ITERATIONS.remove_if(|iteration| Arc::ptr_eq(&iteration.checkpoint, &checkpoint));
        checkpoint.session.change(Command::Close { handle }).map(drop)
    })
}

#[unsafe(no_mangle)]
extern "C" fn saCkptCheckpointUnlink(handle: u64, checkpoint: Option<&Name>) -> Status {
    guard(|| {
        let command = Command::Checkpoint(CheckpointCommand::Unlink { name: name(checkpoint)? });
        Session::<Ckpt>::get(handle)?.change(command).map(drop)
    })
}

/// Applies a command to a checkpoint that was opened with `rights`: `READ` and `WRITE` bits, or 0.
fn change(
    handle: u64,
    rights: u32,
    command: impl FnOnce(Id) -> CheckpointCommand,
) -> Result<(), Error> {
    let checkpoint = Checkpoint::get(handle, rights)?;
    checkpoint.session.change(Command::Checkpoint(command(checkpoint.id))).map(drop)
}

#[unsafe(no_mangle)]
extern "C" fn saCkptCheckpointRetentionDurationSet(handle: u64, retention: i64) -> Status {
    guard(|| {
        change(handle, 0, |checkpoint| CheckpointCommand::SetRetention { checkpoint, retention })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saCkptActiveReplicaSet(handle: u64) -> Status {
    guard(|| change(handle, WRITE, |checkpoint| CheckpointCommand::Activate { checkpoint }))
}

#[unsafe(no_mangle)]
extern "C" fn saCkptCheckpointSynchronize(handle: u64, timeout: i64) -> Status {
    guard(|| {
        Checkpoint::get(handle, WRITE)?;
        Error::Timeout.when(timeout == 0)?;
        change(handle, WRITE, |checkpoint| CheckpointCommand::Synchronize { checkpoint })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saCkptCheckpointSynchronizeAsync(handle: u64, invocation: u64) -> Status {
    guard(|| {
        let callback = CHECKPOINTS.get(handle)?.session.service.synchronize.ok_or(Error::Init)?;
        let checkpoint = Checkpoint::get(handle, WRITE)?;
        let command =
            Command::Checkpoint(CheckpointCommand::Synchronize { checkpoint: checkpoint.id });
        checkpoint.session.submit(command, move |_, outcome| {
            // Closing the checkpoint cancels the callback.
            if CHECKPOINTS.get(handle).is_ok() {
                callback(invocation, status(&outcome));
            }
        })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saCkptCheckpointStatusGet(handle: u64, descriptor: Out<'_, Descriptor>) -> Status {
    answer(descriptor, || {
        let found = CHECKPOINTS.get(handle)?.status()?;
        let Attributes { flags, size, retention, max_sections, max_section_size, max_id_size } =
            found.attributes;
        let creation =
            Creation { flags, size, retention, max_sections, max_section_size, max_id_size };
        // The limit on all checkpoints keeps both below 2³².
        Ok(Descriptor { creation, sections: found.sections as u32, bytes: found.bytes as u32 })
    })
}

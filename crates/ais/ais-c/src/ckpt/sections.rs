//! The functions of `libSaCkpt` for sections and their data.

use std::ffi::c_void;
use std::sync::Mutex;

use ais::limits::REQUEST_LEN;
use ais::protocol::Reply;
use ais::protocol::checkpoints::{CheckpointQuery, SectionChange, SectionInfo};
use ais::{Bytes, Error, Stamp};
use ais_client::connection::{lock, next_number};

use super::handles::{CHECKPOINTS, Checkpoint, ITERATIONS, Iteration, READ, WRITE};
use crate::boundary::{
    Out, Status, allocate, answer, array, assert_sizes, copy_in, copy_out, guard, release,
    required, store,
};

/// A longer write is split into requests of this size.
const PIECE: usize = 512 << 10;
const SECTION_VALID: u32 = 1;

/// `SaCkptSectionIdT`
#[repr(C)]
#[derive(Clone, Copy)]
struct SectionId {
    len: u16,
    bytes: *const u8,
}

impl SectionId {
    /// # Safety
    /// `bytes` is NULL or has `len` bytes.
    unsafe fn read(id: Option<&SectionId>) -> Result<Bytes, Error> {
        let id = required(id)?;
        // SAFETY: the caller's guarantee.
        unsafe { array(id.bytes, id.len.into()) }.map(Bytes::from)
    }
}

/// `SaCkptSectionCreationAttributesT`
#[repr(C)]
struct Creation {
    id: *mut SectionId,
    expires: i64,
}

/// `SaCkptSectionDescriptorT`
#[repr(C)]
struct Descriptor {
    id: SectionId,
    expires: i64,
    size: u64,
    state: u32,
    updated: i64,
}

/// `SaCkptIOVectorElementT`
#[repr(C)]
struct Element {
    id: SectionId,
    buffer: *mut c_void,
    size: u64,
    offset: u64,
    read: u64,
}

assert_sizes!(SectionId = 16, Creation = 16, Descriptor = 48, Element = 48);

#[unsafe(no_mangle)]
unsafe extern "C" fn saCkptSectionCreate(
    handle: u64,
    creation: Option<&Creation>,
    data: *const c_void,
    size: u32,
) -> Status {
    guard(|| {
        let creation = required(creation)?;
        // SAFETY: the contract in `lib.rs` covers these pointers.
        let (id, data) = unsafe {
            (SectionId::read(creation.id.as_ref())?, copy_in(data, size.into(), REQUEST_LEN)?)
        };
        let is_generated = id.is_empty();
        let change = SectionChange::Create { data, expires: Stamp(creation.expires) };
        if let Reply::Data(id) = Checkpoint::get(handle, WRITE)?.change_section(id, change)?
            && is_generated
        {
            let id = SectionId { len: id.len() as u16, bytes: allocate(&id)? };
            // SAFETY: it was read above, and the contract makes it writable for a generated id.
            unsafe { creation.id.write(id) };
        }
        Ok(())
    })
}

/// # Safety
/// The bytes of the id are valid.
unsafe fn change(handle: u64, id: Option<&SectionId>, change: SectionChange) -> Result<(), Error> {
    // SAFETY: the caller's guarantee.
    let id = unsafe { SectionId::read(id) }?;
    Checkpoint::get(handle, WRITE)?.change_section(id, change).map(drop)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saCkptSectionDelete(handle: u64, id: Option<&SectionId>) -> Status {
    // SAFETY: the contract in `lib.rs` covers these pointers.
    guard(|| unsafe { change(handle, id, SectionChange::Delete) })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saCkptSectionExpirationTimeSet(
    handle: u64,
    id: Option<&SectionId>,
    time: i64,
) -> Status {
    // SAFETY: the contract in `lib.rs` covers these pointers.
    guard(|| unsafe { change(handle, id, SectionChange::Expire(Stamp(time))) })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saCkptSectionOverwrite(
    handle: u64,
    id: Option<&SectionId>,
    data: *const c_void,
    size: u64,
) -> Status {
    // SAFETY: the contract in `lib.rs` covers these pointers.
    guard(|| unsafe {
        change(handle, id, SectionChange::Overwrite(copy_in(data, size, REQUEST_LEN)?))
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saCkptSectionIdFree(handle: u64, id: *mut c_void) -> Status {
    // SAFETY: by the contract in `lib.rs`, the library allocated it and it is freed only once.
    guard(|| CHECKPOINTS.get(handle).and_then(|_| unsafe { release(id) }))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saCkptIOVectorElementDataFree(handle: u64, data: *mut c_void) -> Status {
    // SAFETY: by the contract in `lib.rs`, the library allocated it and it is freed only once.
    unsafe { saCkptSectionIdFree(handle, data) }
}

/// Calls `transfer` with the index of each element. Stops at the first failure, and stores its
/// index in `failed`.
fn each_element(
    (handle, rights): (u64, u32),
    (elements, count): (*const Element, u32),
    failed: Out<'_, u32>,
    transfer: impl Fn(&Checkpoint, usize) -> Result<(), Error>,
) -> Status {
    guard(|| {
        Error::InvalidParam.when(elements.is_null())?;
        let checkpoint = Checkpoint::get(handle, rights)?;
        let mut results = (0..count).map(|at| (at, transfer(&checkpoint, at as usize)));
        let Some((at, result)) = results.find(|(_, result)| result.is_err()) else { return Ok(()) };
        store(failed, at);
        result
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saCkptCheckpointWrite(
    handle: u64,
    elements: *const Element,
    count: u32,
    failed: Out<'_, u32>,
) -> Status {
    each_element((handle, WRITE), (elements, count), failed, |checkpoint, at| {
        // SAFETY: `at` is below `count`; the rest is the contract.
        let (element, id) = unsafe {
            let element = &*elements.add(at);
            (element, SectionId::read(Some(&element.id))?)
        };
        Error::InvalidParam
            .when(element.size == 0 || element.size > ais::limits::CHECKPOINT_BYTES)?;
        // SAFETY: the contract in `lib.rs` covers these pointers.
        let data = unsafe { array(element.buffer.cast::<u8>(), element.size) }?;
        // The last piece goes first: if the section cannot grow that far, nothing is written.
        for (index, piece) in data.chunks(PIECE).enumerate().rev() {
            let offset = element.offset.saturating_add((index * PIECE) as u64);
            checkpoint
                .change_section(id.clone(), SectionChange::Write { offset, data: piece.into() })?;
        }
        Ok(())
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saCkptCheckpointRead(
    handle: u64,
    elements: *mut Element,
    count: u32,
    failed: Out<'_, u32>,
) -> Status {
    each_element((handle, READ), (elements, count), failed, |checkpoint, at| {
        // SAFETY: `at` is below `count`; the rest is the contract.
        let (id, element) = unsafe {
            let element = &mut *elements.add(at);
            (SectionId::read(Some(&element.id))?, element)
        };
        let len = if element.buffer.is_null() { u64::MAX } else { element.size };
        Error::InvalidParam
            .when(!element.buffer.is_null() && len > checkpoint.max_section_size()?)?;
        let (session, target) = (&checkpoint.session, checkpoint.target());
        let read = session.connection.read_section(&target, &id, element.offset, len);
        let data = session.checked(read)?;
        element.read = data.len() as u64;
        if element.buffer.is_null() {
            (element.buffer, element.size) = (allocate(&data)?.cast(), element.read);
            return Ok(());
        }
        // SAFETY: the contract in `lib.rs` covers these pointers.
        unsafe { copy_out(&data, element.buffer.cast(), element.size) }
    })
}

#[unsafe(no_mangle)]
extern "C" fn saCkptSectionIterationInitialize(
    handle: u64,
    chosen: u32,
    time: i64,
    out: Out<'_, u64>,
) -> Status {
    answer(out, || {
        // `SaCkptSectionsChosenT`: 1 is `FOREVER`, 2 `LEQ_EXPIRATION_TIME`, 3
        // `GEQ_EXPIRATION_TIME`, 4 `CORRUPTED` and 5 `ANY`.
        let expiries = match chosen {
            1 => Some(i64::MAX..=i64::MAX),
            2 => Some(i64::MIN..=time),
            3 => Some(time..=i64::MAX),
            // No section is ever corrupted.
            4 => None,
            5 => Some(i64::MIN..=i64::MAX),
            _ => return Err(Error::InvalidParam),
        };
        let is_chosen =
            |it: &SectionInfo| expiries.as_ref().is_some_and(|range| range.contains(&it.expires.0));
        let checkpoint = CHECKPOINTS.get(handle)?;
        let sections = checkpoint.session.connection.sections(&checkpoint.target(), &[], false)?;
        let ids = sections.into_iter().filter(is_chosen).map(|it| [&it.id[..], &[0]].concat());
        let iteration = next_number();
        ITERATIONS.insert(
            iteration,
            Iteration { checkpoint, ids: ids.collect(), position: Mutex::new(0) },
        );
        Ok(iteration)
    })
}

#[unsafe(no_mangle)]
extern "C" fn saCkptSectionIterationNext(handle: u64, descriptor: Out<'_, Descriptor>) -> Status {
    answer(descriptor, || {
        let iteration = ITERATIONS.get(handle)?;
        let (checkpoint, mut position) = (&iteration.checkpoint, lock(&iteration.position));
        loop {
            let with_nul = iteration.ids.get(*position).ok_or(Error::NoSections)?;
            let id = &with_nul[..with_nul.len() - 1];
            let query = CheckpointQuery::Describe { target: checkpoint.target(), id: id.into() };
            let section = match checkpoint.query(query) {
                Ok(Reply::Sections(mut sections)) => sections.pop(),
                Ok(_) | Err(Error::NotExist) => None,
                Err(error) => return Err(error),
            };
            *position += 1;
            if let Some(SectionInfo { size, expires, updated, .. }) = section {
                let bytes = if id.is_empty() { std::ptr::null() } else { with_nul.as_ptr() };
                let id = SectionId { len: id.len() as u16, bytes };
                return Ok(Descriptor {
                    id,
                    expires: expires.0,
                    size,
                    state: SECTION_VALID,
                    updated: updated.0,
                });
            }
        }
    })
}

#[unsafe(no_mangle)]
extern "C" fn saCkptSectionIterationFinalize(handle: u64) -> Status {
    guard(|| ITERATIONS.remove(handle).map(drop))
}

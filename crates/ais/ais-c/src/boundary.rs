//! The types and conversions at the boundary to C.

use std::ffi::c_void;
use std::mem::MaybeUninit;
use std::panic::{AssertUnwindSafe, catch_unwind};

use ais::{Bytes, Error, limits};

/// `SaAisErrorT`
pub type Status = u32;
pub const OK: Status = 1;

/// A pointer to a result, which the program need not have initialized.
pub type Out<'a, T> = Option<&'a mut MaybeUninit<T>>;

pub fn status<T>(result: &Result<T, Error>) -> Status {
    result.as_ref().map_or_else(|error| *error as Status, |_| OK)
}

/// Runs the body of an exported function. A panic must not unwind into C.
pub fn guard(body: impl FnOnce() -> Result<(), Error>) -> Status {
    status(&catch_unwind(AssertUnwindSafe(body)).unwrap_or(Err(Error::Library)))
}

/// Runs the body of an exported function that returns one value.
pub fn answer<T>(out: Out<'_, T>, value: impl FnOnce() -> Result<T, Error>) -> Status {
    guard(|| {
        required(out)?.write(value()?);
        Ok(())
    })
}

/// Rejects a NULL pointer.
pub fn required<T>(pointer: Option<T>) -> Result<T, Error> {
    pointer.ok_or(Error::InvalidParam)
}

/// Stores a result unless its pointer is NULL.
pub fn store<T>(out: Out<'_, T>, value: T) {
    if let Some(out) = out {
        out.write(value);
    }
}

/// Converts the number of a C enum to the protocol's enum with the same numbers.
pub fn enumerated<T: ais::wire::Wire>(number: u32) -> Result<T, Error> {
    required(u8::try_from(number).ok().and_then(|tag| ais::wire::decode(&[tag])))
}

/// Rejects flags outside of `known`.
pub fn check_flags(flags: u32, known: u32) -> Result<(), Error> {
    Error::BadFlags.when(flags & !known != 0)
}

/// `SaVersionT`
#[repr(C)]
#[derive(Clone, Copy)]
pub struct Version {
    pub release: u8,
    pub major: u8,
    pub minor: u8,
}

impl Version {
    /// Replaces the requested version with the offered one. Fails if they are incompatible.
    pub fn negotiate(&mut self, offered: Version) -> Result<(), Error> {
        let requested = std::mem::replace(self, offered);
        Error::Version.when(requested.release != offered.release || requested.major > offered.major)
    }
}

/// Copies as many bytes as fit into a zeroed array. Returns the array and the number of bytes
/// copied.
pub fn fixed<const N: usize>(bytes: &[u8]) -> ([u8; N], u16) {
    let (mut array, len) = ([0; N], bytes.len().min(N));
    array[..len].copy_from_slice(&bytes[..len]);
    (array, len as u16)
}

/// `SaNameT`
#[repr(C)]
#[derive(Clone, Copy)]
pub struct Name {
    length: u16,
    value: [u8; limits::NAME_LEN],
}

impl Name {
    pub fn new(bytes: &[u8]) -> Name {
        let (value, length) = fixed(bytes);
        Name { length, value }
    }
}

/// Reads a name that must not be NULL.
pub fn name(name: Option<&Name>) -> Result<Bytes, Error> {
    let name = required(name)?;
    required(name.value.get(..usize::from(name.length))).map(Bytes::from)
}

/// Reads a name that may be NULL.
pub fn optional_name(pointer: Option<&Name>) -> Result<Option<Bytes>, Error> {
    pointer.map(|_| name(pointer)).transpose()
}

/// Borrows an array. NULL is valid only for an empty one.
///
/// # Safety
/// `items` is NULL or points to `count` values that stay unchanged for `'a`.
pub unsafe fn array<'a, T>(items: *const T, count: u64) -> Result<&'a [T], Error> {
    if count == 0 {
        return Ok(&[]);
    }
    Error::InvalidParam
        .when(items.is_null() || count > isize::MAX as u64 / size_of::<T>() as u64)?;
    // SAFETY: `items` is not NULL, the array has at most `isize::MAX` bytes, and the caller
    // guarantees the rest.
    Ok(unsafe { std::slice::from_raw_parts(items, count as usize) })
}

/// Copies a buffer of at most `limit` bytes.
///
/// # Safety
/// `data` is NULL or points to `size` bytes.
pub unsafe fn copy_in(data: *const c_void, size: u64, limit: usize) -> Result<Bytes, Error> {
    Error::TooBig.when(size > limit as u64 && !data.is_null())?;
    // SAFETY: the caller's guarantee.
    unsafe { array(data.cast::<u8>(), size) }.map(Bytes::from)
}

/// Copies as many items as fit. Fails with `NoSpace` if some are left over.
///
/// # Safety
/// `buffer` is NULL or has room for `capacity` items.
pub unsafe fn copy_out<T: Copy>(items: &[T], buffer: *mut T, capacity: u64) -> Result<(), Error> {
    let count = if buffer.is_null() { 0 } else { capacity.min(items.len() as u64) as usize };
    if count > 0 {
        // SAFETY: both have `count` items, and `items` is this library's own memory.
        unsafe { buffer.copy_from_nonoverlapping(items.as_ptr(), count) };
    }
    Error::NoSpace.when(count < items.len())
}

/// Copies items into memory that the program releases with `free`. A zeroed item follows them, so
/// that programs can print bytes as a string.
pub fn allocate<T: Copy>(items: &[T]) -> Result<*mut T, Error> {
    // SAFETY: calloc accepts any arguments. Its alignment suffices for every C type.
    let buffer = unsafe { libc::calloc(items.len() + 1, size_of::<T>()) }.cast::<T>();
    Error::NoMemory.when(buffer.is_null())?;
    // SAFETY: the buffer has room for all items.
    unsafe { copy_out(items, buffer, items.len() as u64) }.map(|()| buffer)
}

/// Releases what [`allocate`] has returned.
///
/// # Safety
/// `memory` is NULL or such a result, and is not used again.
pub unsafe fn release(memory: *mut c_void) -> Result<(), Error> {
    Error::InvalidParam.when(memory.is_null())?;
    // SAFETY: it comes from calloc.
    unsafe { libc::free(memory) };
    Ok(())
}

/// Compares a struct's size on 64-bit Linux with the one in `spec/ais.md`.
macro_rules! assert_sizes {
    ($($kind:ty = $size:literal),* $(,)?) => {
        $(const _: () = assert!(size_of::<usize>() != 8 || size_of::<$kind>() == $size);)*
    };
}
pub(crate) use assert_sizes;

assert_sizes!(Name = 258, Version = 3);

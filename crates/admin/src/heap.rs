//! Preallocates the heap in huge pages for large CIBs.
//!
//! A CIB of a few megabytes needs tens of megabytes of heap. Faulting that in page by page took a
//! fifth of a tool's run time. Instead, the C library's heap is extended once and marked as
//! eligible for huge pages. Unused memory costs only address space.
#![allow(unsafe_code)]

/// Preallocation does not pay off for documents below this size, in bytes.
const DOCUMENT_MIN: u64 = 100_000;

/// The heap grows in chunks of this size. The C library would map larger ones separately.
const PIECE: usize = 31 << 20;

/// The largest base page size of any supported kernel.
const PAGE_MAX: usize = 1 << 16;

/// Scheduling needs up to this multiple of the document's size.
const TIMES: u64 = 64;

/// Limits the address space reserved for the largest documents.
const PIECES_MAX: u64 = 32;

/// Prepares the heap for a document of the given size in bytes. Call it before reading the
/// document. Has no effect without support from the kernel and the C library.
pub(crate) fn make_room(document: u64) {
    if document < DOCUMENT_MIN || !keep_all() {
        return;
    }
    let pieces = (document.saturating_mul(TIMES) / PIECE as u64 + 1).min(PIECES_MAX);
    let mut taken: Vec<Vec<u8>> = Vec::with_capacity(pieces as usize);
    for _ in 0..pieces {
        let mut piece = Vec::new();
        if piece.try_reserve_exact(PIECE).is_err() {
            break;
        }
        taken.push(piece);
    }
    for piece in &mut taken {
        use_big_pages(piece);
    }
    // Dropping the chunks returns them to the C library, which keeps them for reuse.
}

/// Makes the C library use one heap for all threads, never trim it, and serve requests up to
/// [`PIECE`] from it.
#[cfg(target_env = "gnu")]
fn keep_all() -> bool {
    let settings = [
        (libc::M_ARENA_MAX, 1),
        (libc::M_TRIM_THRESHOLD, i32::MAX),
        (libc::M_MMAP_THRESHOLD, PIECE as i32 + 4096),
    ];
    // SAFETY: mallopt only changes parameters that later calls of malloc and free read. It has no
    // preconditions.
    settings.iter().all(|(name, value)| unsafe { libc::mallopt(*name, *value) } == 1)
}

#[cfg(not(target_env = "gnu"))]
fn keep_all() -> bool {
    false
}

/// Requests huge pages for the page-aligned part of a chunk.
fn use_big_pages(piece: &mut Vec<u8>) {
    let room = piece.spare_capacity_mut();
    let skip = room.as_ptr().align_offset(PAGE_MAX);
    let Some(rest) = room.len().checked_sub(skip) else { return };
    let length = rest / PAGE_MAX * PAGE_MAX;
    let from = room.as_mut_ptr().wrapping_add(skip).cast();
    // SAFETY: the range lies inside the exclusively borrowed chunk, and this advice changes neither
    // its content nor its protection. On error, ordinary pages are used.
    let _ = unsafe { rustix::mm::madvise(from, length, rustix::mm::Advice::LinuxHugepage) };
}

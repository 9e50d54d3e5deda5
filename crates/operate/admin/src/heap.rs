//! Preallocates the heap in huge pages for large CIBs.
//!
//! A CIB of a few megabytes needs tens of megabytes of heap. Faulting that in page by page took a
//! fifth of a tool's run time. Instead, the C library's heap is extended once and marked as
//! eligible for huge pages. Unused memory costs only address space.
#![allow(unsafe_code)]

/// Preallocation does not pay off for documents below this size, in bytes.
const DOCUMENT_MIN: u64 = 100_000;

/// The heap grows in chunks of this many bytes. glibc's mmap threshold is at most 32 MiB, so it
/// would map larger chunks outside the heap.
const CHUNK: usize = 31 << 20;

/// The largest base page size of any supported kernel.
const PAGE_MAX: usize = 1 << 16;

/// Scheduling needs up to this multiple of the document's size.
const HEAP_FACTOR: u64 = 64;

/// Limits the address space reserved for the largest documents.
const CHUNKS_MAX: u64 = 32;

/// Prepares the heap for a document of the given size in bytes. Call it before reading the
/// document. Has no effect without support from the kernel and the C library.
pub(crate) fn preallocate_heap(document: u64) {
    if document < DOCUMENT_MIN || !configure_malloc() {
        return;
    }
    let chunk_count = (document.saturating_mul(HEAP_FACTOR) / CHUNK as u64 + 1).min(CHUNKS_MAX);
    let mut chunks: Vec<Vec<u8>> = Vec::with_capacity(chunk_count as usize);
    for _ in 0..chunk_count {
        let mut chunk = Vec::new();
        if chunk.try_reserve_exact(CHUNK).is_err() {
            break;
        }
        chunks.push(chunk);
    }
    for chunk in &mut chunks {
        use_huge_pages(chunk);
    }
    // Dropping the chunks returns them to the C library, which keeps them for reuse.
}

/// Makes the C library use one heap for all threads, never trim it, and serve requests up to
/// [`CHUNK`] from it.
#[cfg(target_env = "gnu")]
fn configure_malloc() -> bool {
    let settings = [
        (libc::M_ARENA_MAX, 1),
        (libc::M_TRIM_THRESHOLD, i32::MAX),
        (libc::M_MMAP_THRESHOLD, CHUNK as i32 + 4096),
    ];
    // SAFETY: mallopt only changes parameters that later calls of malloc and free read. It has no
    // preconditions.
    settings.iter().all(|(name, value)| unsafe { libc::mallopt(*name, *value) } == 1)
}

#[cfg(not(target_env = "gnu"))]
fn configure_malloc() -> bool {
    false
}

/// Requests huge pages for the page-aligned part of a chunk.
fn use_huge_pages(chunk: &mut Vec<u8>) {
    let spare = chunk.spare_capacity_mut();
    let skip = spare.as_ptr().align_offset(PAGE_MAX);
    let Some(rest) = spare.len().checked_sub(skip) else { return };
    let length = rest / PAGE_MAX * PAGE_MAX;
    let from = spare.as_mut_ptr().wrapping_add(skip).cast();
    // SAFETY: the range lies inside the exclusively borrowed chunk, and this advice changes neither
    // its content nor its protection. On error, ordinary pages are used.
    let _ = unsafe { rustix::mm::madvise(from, length, rustix::mm::Advice::LinuxHugepage) };
}

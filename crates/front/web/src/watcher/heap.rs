//! Returns free memory to the kernel. A scheduler run needs megabytes for a fraction of a second,
//! and the C library would keep them for each thread that has run one.
#![allow(unsafe_code)]

pub(super) fn trim() {
    // SAFETY: malloc_trim has no preconditions, and releases only memory that is already free.
    #[cfg(target_env = "gnu")]
    unsafe {
        nix::libc::malloc_trim(0);
    }
}

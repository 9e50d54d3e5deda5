//! Loads the library through which DLM requests fencing, as `dlm_stonith` does.
#![allow(unsafe_code)]

use std::ffi::CStr;

use pacemaker_client::remote::library::Library;

/// Returns `None` if `dlm_stonith` is not installed.
pub(crate) fn load_library() -> Option<Result<(), String>> {
    let program = std::fs::read("/usr/sbin/dlm_stonith").ok()?;
    let name = Box::leak(Box::<CStr>::from(library_name(&program)?));
    // SAFETY: the name is that of Pacemaker's fencing library, and the function is never called.
    let found = unsafe {
        Library::load(name).and_then(|it| it.function::<extern "C" fn()>(c"stonith_api_kick"))
    };
    Some(found.map(drop).map_err(|error| error.to_string()))
}

/// The name depends on the Pacemaker headers that the program was built with.
fn library_name(program: &[u8]) -> Option<&CStr> {
    const START: &[u8] = b"libstonithd.so";
    let at = program.windows(START.len()).position(|bytes| bytes == START)?;
    CStr::from_bytes_until_nul(&program[at..]).ok()
}

//! GnuTLS's functions, loaded at the first use, with the types of `gnutls/gnutls.h`.
#![allow(unsafe_code)]

use std::ffi::{CStr, c_char, c_int, c_uint, c_void};
use std::io;
use std::sync::OnceLock;

use crate::remote::library::{Library, LoadError};

pub(super) const E_SUCCESS: c_int = 0;

/// `gnutls_datum_t`: bytes that the library borrows or takes ownership of.
#[repr(C)]
pub(super) struct Datum {
    pub data: *mut u8,
    pub size: c_uint,
}

/// The PSK lookup callback. Its arguments are the session, the identity and the output key.
pub(super) type PskCallback = unsafe extern "C" fn(*mut c_void, *const c_char, *mut Datum) -> c_int;

type Malloc = unsafe extern "C" fn(usize) -> *mut c_void;

/// The functions that we use, with the types from gnutls.h. Handles are opaque pointers.
pub(super) struct Functions {
    pub init: unsafe extern "C" fn(*mut *mut c_void, c_uint) -> c_int,
    pub deinit: unsafe extern "C" fn(*mut c_void),
    pub priority: unsafe extern "C" fn(*mut c_void, *const c_char, *mut *const c_char) -> c_int,
    pub credentials_set: unsafe extern "C" fn(*mut c_void, c_int, *mut c_void) -> c_int,
    pub transport: unsafe extern "C" fn(*mut c_void, c_int, c_int),
    pub handshake: unsafe extern "C" fn(*mut c_void) -> c_int,
    pub direction: unsafe extern "C" fn(*mut c_void) -> c_int,
    pub send: unsafe extern "C" fn(*mut c_void, *const c_void, usize) -> isize,
    pub recv: unsafe extern "C" fn(*mut c_void, *mut c_void, usize) -> isize,
    pub bye: unsafe extern "C" fn(*mut c_void, c_int) -> c_int,
    pub strerror: unsafe extern "C" fn(c_int) -> *const c_char,
    pub is_fatal: unsafe extern "C" fn(c_int) -> c_int,
    pub anon_client_new: unsafe extern "C" fn(*mut *mut c_void) -> c_int,
    pub anon_client_free: unsafe extern "C" fn(*mut c_void),
    pub anon_server_new: unsafe extern "C" fn(*mut *mut c_void) -> c_int,
    pub anon_server_free: unsafe extern "C" fn(*mut c_void),
    pub anon_server_dh: unsafe extern "C" fn(*mut c_void, c_int) -> c_int,
    pub cert_new: unsafe extern "C" fn(*mut *mut c_void) -> c_int,
    pub cert_free: unsafe extern "C" fn(*mut c_void),
    pub cert_trust: unsafe extern "C" fn(*mut c_void, *const c_char, c_int) -> c_int,
    pub cert_crl: unsafe extern "C" fn(*mut c_void, *const c_char, c_int) -> c_int,
    pub cert_key: unsafe extern "C" fn(*mut c_void, *const c_char, *const c_char, c_int) -> c_int,
    pub psk_client_new: unsafe extern "C" fn(*mut *mut c_void) -> c_int,
    pub psk_client_free: unsafe extern "C" fn(*mut c_void),
    pub psk_client_set:
        unsafe extern "C" fn(*mut c_void, *const c_char, *const Datum, c_int) -> c_int,
    pub psk_server_new: unsafe extern "C" fn(*mut *mut c_void) -> c_int,
    pub psk_server_free: unsafe extern "C" fn(*mut c_void),
    pub psk_server_dh: unsafe extern "C" fn(*mut c_void, c_int) -> c_int,
    pub psk_server_callback: unsafe extern "C" fn(*mut c_void, PskCallback),
    pub session_set_ptr: unsafe extern "C" fn(*mut c_void, *mut c_void),
    pub session_ptr: unsafe extern "C" fn(*mut c_void) -> *mut c_void,
    /// Allocates memory that the library will free.
    pub malloc: Malloc,
    pub request_cert: unsafe extern "C" fn(*mut c_void, c_int),
    pub verify_cert: unsafe extern "C" fn(*mut c_void, *const c_char, c_uint),
}

pub(super) fn functions() -> Result<&'static Functions, LoadError> {
    static FUNCTIONS: OnceLock<Result<Functions, LoadError>> = OnceLock::new();
    FUNCTIONS.get_or_init(load).as_ref().map_err(Clone::clone)
}

fn load() -> Result<Functions, LoadError> {
    // SAFETY: this soname is GnuTLS's since 3.4; its interface has been the same since. Loading
    // initialises it.
    let library = unsafe { Library::load(c"libgnutls.so.30") }
        .map_err(|error| LoadError(format!("TLS needs GnuTLS (package libgnutls30): {error}")))?;
    // SAFETY: the fields' types are the prototypes of gnutls.h (handles as untyped pointers, enums
    // as int, ssize_t as isize), under the names given here. `gnutls_malloc` is a variable that the
    // library has set when it is loaded.
    unsafe {
        Ok(Functions {
            init: library.function(c"gnutls_init")?,
            deinit: library.function(c"gnutls_deinit")?,
            priority: library.function(c"gnutls_priority_set_direct")?,
            credentials_set: library.function(c"gnutls_credentials_set")?,
            transport: library.function(c"gnutls_transport_set_int2")?,
            handshake: library.function(c"gnutls_handshake")?,
            direction: library.function(c"gnutls_record_get_direction")?,
            send: library.function(c"gnutls_record_send")?,
            recv: library.function(c"gnutls_record_recv")?,
            bye: library.function(c"gnutls_bye")?,
            strerror: library.function(c"gnutls_strerror")?,
            is_fatal: library.function(c"gnutls_error_is_fatal")?,
            anon_client_new: library.function(c"gnutls_anon_allocate_client_credentials")?,
            anon_client_free: library.function(c"gnutls_anon_free_client_credentials")?,
            anon_server_new: library.function(c"gnutls_anon_allocate_server_credentials")?,
            anon_server_free: library.function(c"gnutls_anon_free_server_credentials")?,
            anon_server_dh: library.function(c"gnutls_anon_set_server_known_dh_params")?,
            cert_new: library.function(c"gnutls_certificate_allocate_credentials")?,
            cert_free: library.function(c"gnutls_certificate_free_credentials")?,
            cert_trust: library.function(c"gnutls_certificate_set_x509_trust_file")?,
            cert_crl: library.function(c"gnutls_certificate_set_x509_crl_file")?,
            cert_key: library.function(c"gnutls_certificate_set_x509_key_file")?,
            psk_client_new: library.function(c"gnutls_psk_allocate_client_credentials")?,
            psk_client_free: library.function(c"gnutls_psk_free_client_credentials")?,
            psk_client_set: library.function(c"gnutls_psk_set_client_credentials")?,
            psk_server_new: library.function(c"gnutls_psk_allocate_server_credentials")?,
            psk_server_free: library.function(c"gnutls_psk_free_server_credentials")?,
            psk_server_dh: library.function(c"gnutls_psk_set_server_known_dh_params")?,
            psk_server_callback: library.function(c"gnutls_psk_set_server_credentials_function")?,
            session_set_ptr: library.function(c"gnutls_session_set_ptr")?,
            session_ptr: library.function(c"gnutls_session_get_ptr")?,
            // This symbol is a variable holding a function pointer. It never changes after loading.
            malloc: *library.function::<*const Malloc>(c"gnutls_malloc")?,
            request_cert: library.function(c"gnutls_certificate_server_set_request")?,
            verify_cert: library.function(c"gnutls_session_set_verify_cert")?,
        })
    }
}

/// Converts a GnuTLS error code.
pub(super) fn failure(f: &Functions, code: c_int) -> io::Error {
    // SAFETY: gnutls_strerror returns a static NUL-terminated text for every number.
    let text = unsafe {
        let text = (f.strerror)(code);
        if text.is_null() { None } else { Some(CStr::from_ptr(text).to_string_lossy()) }
    };
    io::Error::other(format!("TLS: {}", text.as_deref().unwrap_or("unknown error")))
}

pub(super) fn check(f: &Functions, code: c_int) -> io::Result<()> {
    if code < E_SUCCESS { Err(failure(f, code)) } else { Ok(()) }
}

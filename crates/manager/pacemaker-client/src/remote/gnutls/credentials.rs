//! TLS credentials: anonymous, certificates, or a pre-shared key.
#![allow(unsafe_code)]

use std::ffi::{CStr, CString, c_char, c_int, c_uint, c_void};
use std::fmt;
use std::io;
use std::ptr;
use std::rc::Rc;

use super::functions::{Datum, Functions, check, functions};
use crate::remote::key::Key;

const CRD_CERTIFICATE: c_int = 1;
const CRD_ANON: c_int = 2;
const CRD_PSK: c_int = 4;
const SEC_PARAM_MEDIUM: c_int = 35;
const SEC_PARAM_HIGH: c_int = 40;
const X509_PEM: c_int = 1;
const PSK_RAW: c_int = 0;

/// The PSK identity that all clients use.
const IDENTITY: &CStr = c"lrmd";

/// Certificate files, as configured in Pacemaker 3 (`PCMK_ca_file`, …, `CIB_ca_file`, …).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Files {
    /// The trusted certificate authorities.
    pub ca: String,
    /// Our own certificate.
    pub cert: String,
    /// The certificate's private key.
    pub key: String,
    /// The certificate revocation list.
    pub crl: Option<String>,
}

impl Files {
    /// Reads the paths from variables with this prefix (`PCMK`, `CIB`). Returns `None` unless CA,
    /// certificate and key are all set. Logs a warning if only some are, because certificates are
    /// then not used.
    pub fn from_environment(prefix: &str, get: impl Fn(&str) -> Option<String>) -> Option<Files> {
        let variable = |name: &str| format!("{prefix}_{name}_file");
        let file = |name: &str| get(&variable(name)).filter(|path| !path.is_empty());
        match [file("ca"), file("cert"), file("key")] {
            [Some(ca), Some(cert), Some(key)] => Some(Files { ca, cert, key, crl: file("crl") }),
            [None, None, None] => None,
            some => {
                let names = ["ca", "cert", "key"].into_iter().zip(some);
                let missing =
                    names.filter(|(_, path)| path.is_none()).map(|(name, _)| variable(name));
                let missing: Vec<String> = missing.collect();
                base::warning!(
                    "Certificates are not used: {} not set. To use them, set all of \
                     {prefix}_ca_file, {prefix}_cert_file and {prefix}_key_file",
                    missing.join(" and ")
                );
                None
            }
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    AnonClient,
    AnonServer,
    Certificate,
    KeyClient,
    KeyServer,
}

/// Credentials for TLS sessions. Sessions share ownership, because GnuTLS keeps only a pointer.
pub struct Credentials {
    pub(super) f: &'static Functions,
    pub(super) handle: *mut c_void,
    kind: Kind,
    /// The pre-shared key of a server.
    key: Option<Key>,
    /// Fallback credentials for clients without the key.
    pub(super) other: Option<Rc<Credentials>>,
}

impl fmt::Debug for Credentials {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("Credentials")
    }
}

impl Credentials {
    fn new(kind: Kind) -> io::Result<Credentials> {
        let f = functions().map_err(|error| io::Error::new(io::ErrorKind::Unsupported, error))?;
        let allocate = match kind {
            Kind::AnonClient => f.anon_client_new,
            Kind::AnonServer => f.anon_server_new,
            Kind::Certificate => f.cert_new,
            Kind::KeyClient => f.psk_client_new,
            Kind::KeyServer => f.psk_server_new,
        };
        let mut handle = ptr::null_mut();
        // SAFETY: the function stores a new handle at the address of a live local.
        check(f, unsafe { allocate(&mut handle) })?;
        if handle.is_null() {
            return Err(io::Error::from(io::ErrorKind::OutOfMemory));
        }
        Ok(Credentials { f, handle, kind, key: None, other: None })
    }

    /// Credentials for an anonymous client.
    ///
    /// # Errors
    /// The library is missing or out of memory.
    pub fn anonymous_client() -> io::Result<Rc<Credentials>> {
        Credentials::new(Kind::AnonClient).map(Rc::new)
    }

    /// Credentials for an anonymous server. The Diffie-Hellman group has 2048 bits, or 3072 if
    /// `min_bits` (`PCMK_dh_min_bits`) is above 2048.
    ///
    /// # Errors
    /// The library is missing or out of memory.
    pub fn anonymous_server(min_bits: u32) -> io::Result<Rc<Credentials>> {
        let new = Credentials::new(Kind::AnonServer)?;
        // SAFETY: the handle is valid and of the kind that this function takes.
        check(new.f, unsafe { (new.f.anon_server_dh)(new.handle, level(min_bits)) })?;
        Ok(Rc::new(new))
    }

    /// Certificate credentials for either side. Peers signed by the configured CA are trusted.
    ///
    /// # Errors
    /// The library is missing, or a file is unreadable or invalid.
    pub fn certificate(files: &Files) -> io::Result<Rc<Credentials>> {
        let new = Credentials::new(Kind::Certificate)?;
        let text = |path: &str| CString::new(path).map_err(io::Error::other);
        let with_path = |path: &str, result: io::Result<()>| {
            result.map_err(|error| io::Error::other(format!("{path}: {error}")))
        };
        let (ca, cert, key) = (text(&files.ca)?, text(&files.cert)?, text(&files.key)?);
        // SAFETY: a live certificate handle; NUL-terminated paths that outlive the calls.
        let trusted = unsafe { (new.f.cert_trust)(new.handle, ca.as_ptr(), X509_PEM) };
        with_path(&files.ca, check(new.f, trusted))?;
        if trusted == 0 {
            return Err(io::Error::other(format!(
                "{}: expected a CA certificate in PEM format, found none",
                files.ca
            )));
        }
        if let Some(path) = &files.crl {
            let crl = text(path)?;
            // SAFETY: as above.
            with_path(
                path,
                check(new.f, unsafe { (new.f.cert_crl)(new.handle, crl.as_ptr(), X509_PEM) }),
            )?;
        }
        // SAFETY: as above.
        let keyed = unsafe { (new.f.cert_key)(new.handle, cert.as_ptr(), key.as_ptr(), X509_PEM) };
        with_path(&format!("{} with the key {}", files.cert, files.key), check(new.f, keyed))?;
        Ok(Rc::new(new))
    }

    /// Credentials for a client with a pre-shared key.
    ///
    /// # Errors
    /// The library is missing or out of memory.
    pub fn key_client(key: &Key) -> io::Result<Rc<Credentials>> {
        let new = Credentials::new(Kind::KeyClient)?;
        let bytes = key.bytes();
        let datum = Datum { data: bytes.as_ptr().cast_mut(), size: size_of_key(bytes)? };
        // SAFETY: a live handle of that kind; identity and key are only read, and copied, during
        // the call.
        check(new.f, unsafe {
            (new.f.psk_client_set)(new.handle, IDENTITY.as_ptr(), &datum, PSK_RAW)
        })?;
        Ok(Rc::new(new))
    }

    /// Credentials for a server that requires the pre-shared key. For `min_bits` see
    /// [`anonymous_server`](Self::anonymous_server).
    ///
    /// # Errors
    /// The library is missing or out of memory.
    pub fn key_server(key: &Key, min_bits: u32) -> io::Result<Rc<Credentials>> {
        Credentials::new_key_server(key, min_bits).map(Rc::new)
    }

    /// Same as [`key_server`](Self::key_server), but clients may choose to stay anonymous.
    ///
    /// # Errors
    /// The library is missing or out of memory.
    pub fn key_or_anonymous_server(key: &Key, min_bits: u32) -> io::Result<Rc<Credentials>> {
        let mut new = Credentials::new_key_server(key, min_bits)?;
        new.other = Some(Credentials::anonymous_server(min_bits)?);
        Ok(Rc::new(new))
    }

    fn new_key_server(key: &Key, min_bits: u32) -> io::Result<Credentials> {
        let mut new = Credentials::new(Kind::KeyServer)?;
        size_of_key(key.bytes())?;
        new.key = Some(key.clone());
        // SAFETY: the handle is valid and of this kind. The callback has the required type, and
        // `Session::new` sets the pointer that it reads in every session with these credentials.
        unsafe {
            check(new.f, (new.f.psk_server_dh)(new.handle, level(min_bits)))?;
            (new.f.psk_server_callback)(new.handle, psk_callback);
        }
        Ok(new)
    }

    /// The GnuTLS constant for this kind of credentials.
    pub(super) fn type_number(&self) -> c_int {
        match self.kind {
            Kind::Certificate => CRD_CERTIFICATE,
            Kind::AnonClient | Kind::AnonServer => CRD_ANON,
            Kind::KeyClient | Kind::KeyServer => CRD_PSK,
        }
    }

    /// Whether both sides show a certificate.
    pub(super) fn is_certificate(&self) -> bool {
        self.kind == Kind::Certificate
    }

    /// The priority strings to try, each with the key exchanges for this kind: `PCMK_tls_priorities`,
    /// or else the host's policy. GnuTLS rejects `@SYSTEM` on a host without one.
    pub(super) fn priorities(&self) -> io::Result<Vec<CString>> {
        let chosen = std::env::var("PCMK_tls_priorities").ok().filter(|text| !text.is_empty());
        let bases = chosen.as_deref().map_or(vec!["@SYSTEM", "NORMAL"], |it| vec![it]);
        let other = self.other.as_ref().map_or("", |other| other.key_exchange());
        let with_keys = |base| CString::new(format!("{base}{}{other}", self.key_exchange()));
        bases.into_iter().map(with_keys).collect::<Result<_, _>>().map_err(io::Error::other)
    }

    fn key_exchange(&self) -> &'static str {
        match self.kind {
            Kind::Certificate => "",
            // Upstream offers only ANON-DH. ANON-ECDH also works on hosts whose policy
            // (/etc/gnutls/config) forbids finite-field groups.
            Kind::AnonClient | Kind::AnonServer => ":+ANON-ECDH:+ANON-DH",
            Kind::KeyClient | Kind::KeyServer => ":+DHE-PSK:+PSK",
        }
    }
}

impl Drop for Credentials {
    fn drop(&mut self) {
        let free = match self.kind {
            Kind::AnonClient => self.f.anon_client_free,
            Kind::AnonServer => self.f.anon_server_free,
            Kind::Certificate => self.f.cert_free,
            Kind::KeyClient => self.f.psk_client_free,
            Kind::KeyServer => self.f.psk_server_free,
        };
        // SAFETY: we own the handle, and it is of this kind. Every session that points to it holds
        // an `Rc` to this value, so none is left.
        unsafe { free(self.handle) };
    }
}

/// The GnuTLS security level, which selects the finite-field Diffie-Hellman group.
fn level(min_bits: u32) -> c_int {
    if min_bits > 2048 { SEC_PARAM_HIGH } else { SEC_PARAM_MEDIUM }
}

fn size_of_key(key: &[u8]) -> io::Result<c_uint> {
    c_uint::try_from(key.len()).map_err(io::Error::other)
}

/// The callback by which GnuTLS looks up the pre-shared key for a client.
///
/// # Safety
/// The session belongs to a `Session` with credentials of the kind `KeyServer`; the name, if there
/// is one, ends with a NUL; `out` can be written to.
unsafe extern "C" fn psk_callback(
    session: *mut c_void,
    name: *const c_char,
    out: *mut Datum,
) -> c_int {
    let Ok(f) = functions() else { return -1 };
    // SAFETY: `Session::new` set the pointer to its credentials, which its `Rc` keeps alive.
    let credentials = unsafe { (f.session_ptr)(session).cast::<Credentials>().as_ref() };
    let Some(credentials) = credentials else { return -1 };
    let Some(key) = &credentials.key else { return -1 };
    // If anonymous clients are allowed, a password identifies the user, so any PSK identity is
    // fine.
    // SAFETY: the caller guarantees that a non-null `name` is NUL-terminated.
    let is_known = || credentials.other.is_some() || unsafe { CStr::from_ptr(name) } == IDENTITY;
    if name.is_null() || !is_known() {
        return -1;
    }
    let bytes = key.bytes();
    let Ok(size) = size_of_key(bytes) else { return -1 };
    // SAFETY: the buffer comes from the library's allocator, so the library can free it. The copy
    // has exactly the allocated length, and no other pointer to the buffer exists yet.
    unsafe {
        let data = (f.malloc)(bytes.len()).cast::<u8>();
        if data.is_null() {
            return -1;
        }
        ptr::copy_nonoverlapping(bytes.as_ptr(), data, bytes.len());
        out.write(Datum { data, size });
    }
    0
}

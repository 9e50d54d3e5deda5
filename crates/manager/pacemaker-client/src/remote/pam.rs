//! Password authentication with PAM.
//!
//! `libpam` is loaded on demand. PAM blocks and runs third-party code, so call this in a process of
//! its own.
//!
//! Source: `pam(3)`, `pam_start(3)`, `pam_conv(3)`, `pam_authenticate(3)`, `pam_acct_mgmt(3)`;
//! numbers from Linux-PAM's interface.
#![allow(unsafe_code)]

use std::ffi::{CStr, CString, c_char, c_int, c_void};
use std::ptr;

use super::library::{Library, LoadError};

const PAM_SUCCESS: c_int = 0;
const PAM_BUF_ERR: c_int = 5;
const PAM_NEW_AUTHTOK_REQD: c_int = 12;
const PAM_CONV_ERR: c_int = 19;
const PAM_PROMPT_ECHO_OFF: c_int = 1;
const PAM_PROMPT_ECHO_ON: c_int = 2;
const PAM_MAX_NUM_MSG: c_int = 32;
const PAM_RHOST: c_int = 4;
const PAM_DISALLOW_NULL_AUTHTOK: c_int = 1;

/// `struct pam_message` of pam_conv(3).
#[repr(C)]
struct Message {
    style: c_int,
    text: *const c_char,
}

/// `struct pam_response` of pam_conv(3).
#[repr(C)]
struct Response {
    text: *mut c_char,
    code: c_int,
}

type Conversation =
    unsafe extern "C" fn(c_int, *const *const Message, *mut *mut Response, *mut c_void) -> c_int;

/// `struct pam_conv` of pam_conv(3).
#[repr(C)]
struct Conv {
    call: Conversation,
    data: *mut c_void,
}

struct Functions {
    start:
        unsafe extern "C" fn(*const c_char, *const c_char, *const Conv, *mut *mut c_void) -> c_int,
    set_item: unsafe extern "C" fn(*mut c_void, c_int, *const c_void) -> c_int,
    authenticate: unsafe extern "C" fn(*mut c_void, c_int) -> c_int,
    account: unsafe extern "C" fn(*mut c_void, c_int) -> c_int,
    end: unsafe extern "C" fn(*mut c_void, c_int) -> c_int,
    strerror: unsafe extern "C" fn(*mut c_void, c_int) -> *const c_char,
}

fn load() -> Result<Functions, LoadError> {
    // SAFETY: the soname of Linux-PAM's interface, unchanged for decades.
    let library = unsafe { Library::load(c"libpam.so.0") }?;
    // SAFETY: the fields' types are the prototypes of the manual pages, with the handle as an
    // untyped pointer.
    unsafe {
        Ok(Functions {
            start: library.function(c"pam_start")?,
            set_item: library.function(c"pam_set_item")?,
            authenticate: library.function(c"pam_authenticate")?,
            account: library.function(c"pam_acct_mgmt")?,
            end: library.function(c"pam_end")?,
            strerror: library.function(c"pam_strerror")?,
        })
    }
}

/// The conversation callback. Answers hidden prompts with the password and echoed prompts with the
/// user name. Other messages get no response.
///
/// # Safety
/// As pam_conv(3) guarantees: `messages` points to `n` message pointers, `responses` is valid for
/// writing a pointer, and `data` is the [`Answers`] passed to pam_start.
unsafe extern "C" fn converse(
    n: c_int,
    messages: *const *const Message,
    responses: *mut *mut Response,
    data: *mut c_void,
) -> c_int {
    let count = usize::try_from(n).unwrap_or(0);
    if n <= 0 || n > PAM_MAX_NUM_MSG || messages.is_null() || responses.is_null() || data.is_null()
    {
        return PAM_CONV_ERR;
    }
    // SAFETY: `data` is the `Answers` of `run`, which outlives the PAM transaction.
    let answers = unsafe { &*data.cast::<Answers>() };
    // SAFETY: a plain zeroed allocation. PAM frees it and the strings in it.
    let buffer = unsafe { libc::calloc(count, size_of::<Response>()) }.cast::<Response>();
    if buffer.is_null() {
        return PAM_BUF_ERR;
    }
    for at in 0..count {
        // SAFETY: Linux-PAM passes an array of `n` pointers to messages.
        let message = unsafe { *messages.add(at) };
        if message.is_null() {
            continue;
        }
        // SAFETY: the pointer is not null, so it points to a message.
        let answer = match unsafe { (*message).style } {
            PAM_PROMPT_ECHO_OFF => &answers.password,
            PAM_PROMPT_ECHO_ON => &answers.user,
            _ => continue,
        };
        // SAFETY: `answer` is NUL-terminated and `at` is within `buffer`. If strdup fails, the
        // field stays null, which modules treat as no response.
        unsafe { (*buffer.add(at)).text = libc::strdup(answer.as_ptr()) };
    }
    // SAFETY: `responses` is valid for writing a pointer; PAM owns `buffer` from here on.
    unsafe { *responses = buffer };
    PAM_SUCCESS
}

struct Answers {
    user: CString,
    password: CString,
}

/// Why a login failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PamError {
    /// PAM is missing or failed to start.
    #[error("PAM is unavailable: {0}")]
    Unavailable(String),
    /// PAM rejected the login with this message.
    #[error("{0}")]
    Refused(String),
    /// The password is right, but PAM rejected the account with this message.
    #[error("{0}")]
    Disabled(String),
    /// The password is right, but must be changed.
    #[error("the password has expired")]
    PasswordExpired,
}

/// Verifies the password and the account with the given PAM service.
///
/// # Errors
/// The login was rejected, or PAM is unavailable.
pub fn check(service: &str, user: &str, password: &str) -> Result<(), PamError> {
    run(service, user, Some(password), None, 0)
}

/// Like [`check`], for a client at the address `host`. PAM logs the address and may restrict it.
/// Accounts without a password are rejected.
///
/// # Errors
/// The login was rejected, or PAM is unavailable.
pub fn check_from(service: &str, user: &str, password: &str, host: &str) -> Result<(), PamError> {
    run(service, user, Some(password), Some(host), PAM_DISALLOW_NULL_AUTHTOK)
}

/// Verifies only the account, for a user who has logged in earlier.
///
/// # Errors
/// The account was rejected, or PAM is unavailable.
pub fn check_account(service: &str, user: &str) -> Result<(), PamError> {
    run(service, user, None, None, 0)
}

fn run(
    service: &str,
    user: &str,
    password: Option<&str>,
    host: Option<&str>,
    flags: c_int,
) -> Result<(), PamError> {
    let text = |text: &str| {
        CString::new(text).map_err(|_| {
            PamError::Refused("the user name or password contains a NUL byte".to_owned())
        })
    };
    let f = load()
        .map_err(|error| PamError::Unavailable(format!("{error} (Debian package libpam0g)")))?;
    let service = text(service)?;
    let host = host.map(text).transpose()?;
    let answers = Answers { user: text(user)?, password: text(password.unwrap_or_default())? };
    let conv = Conv { call: converse, data: ptr::from_ref(&answers).cast_mut().cast() };
    let mut handle = ptr::null_mut();
    // SAFETY: texts are NUL-terminated; `conv`, the answers it points to and `handle` are locals
    // that live until pam_end; `converse` only reads the answers.
    let started = unsafe { (f.start)(service.as_ptr(), answers.user.as_ptr(), &conv, &mut handle) };
    if started != PAM_SUCCESS || handle.is_null() {
        return Err(PamError::Unavailable(format!(
            "pam_start failed with code {started}; check /etc/pam.d/{}",
            service.to_string_lossy()
        )));
    }
    let mut result = PAM_SUCCESS;
    if let Some(host) = &host {
        // SAFETY: the handle of a started transaction. This item is a NUL-terminated string, which
        // PAM copies.
        result = unsafe { (f.set_item)(handle, PAM_RHOST, host.as_ptr().cast()) };
    }
    if result == PAM_SUCCESS && password.is_some() {
        // SAFETY: the handle of a started transaction.
        result = unsafe { (f.authenticate)(handle, flags) };
    }
    let is_authentic = result == PAM_SUCCESS;
    if is_authentic {
        // SAFETY: as above.
        result = unsafe { (f.account)(handle, flags) };
    }
    // SAFETY: pam_strerror returns a static string or null for any code.
    let reason = unsafe {
        let reason = (f.strerror)(handle, result);
        if reason.is_null() {
            result.to_string()
        } else {
            CStr::from_ptr(reason).to_string_lossy().into_owned()
        }
    };
    // SAFETY: the transaction is ended once, after its last use.
    unsafe { (f.end)(handle, result) };
    match result {
        PAM_SUCCESS => Ok(()),
        _ if !is_authentic => Err(PamError::Refused(reason)),
        PAM_NEW_AUTHTOK_REQD => Err(PamError::PasswordExpired),
        _ => Err(PamError::Disabled(reason)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_prompts_get_responses() {
        let answers = Answers { user: c"ann".into(), password: c"s3cret".into() };
        let data = ptr::from_ref(&answers).cast_mut().cast::<c_void>();
        let ask = |styles: &[c_int]| {
            let messages: Vec<Message> =
                styles.iter().map(|style| Message { style: *style, text: c"?".as_ptr() }).collect();
            let pointers: Vec<*const Message> = messages.iter().map(ptr::from_ref).collect();
            let mut buffer = ptr::null_mut();
            let n = c_int::try_from(styles.len()).unwrap();
            // SAFETY: the arguments are valid as in a call from PAM; the result is read and freed
            // here.
            unsafe {
                assert_eq!(converse(n, pointers.as_ptr(), &mut buffer, data), PAM_SUCCESS);
                let texts: Vec<Option<String>> = (0..styles.len())
                    .map(|at| {
                        let text = (*buffer.add(at)).text;
                        let copy = (!text.is_null())
                            .then(|| CStr::from_ptr(text).to_string_lossy().into_owned());
                        libc::free(text.cast());
                        copy
                    })
                    .collect();
                libc::free(buffer.cast());
                texts
            }
        };
        let some = |text: &str| Some(text.to_owned());
        assert_eq!(ask(&[PAM_PROMPT_ECHO_OFF]), [some("s3cret")]);
        assert_eq!(
            ask(&[PAM_PROMPT_ECHO_ON, 3, 4, PAM_PROMPT_ECHO_OFF]),
            [some("ann"), None, None, some("s3cret")]
        );
        let mut buffer = ptr::null_mut();
        for n in [-1, 0, 33] {
            // SAFETY: the arguments are rejected before any pointer is dereferenced.
            let refused = unsafe { converse(n, ptr::null(), &mut buffer, data) };
            assert_eq!(refused, PAM_CONV_ERR);
        }
    }
}

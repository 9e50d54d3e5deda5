//! Tries a CIB on the distribution's library, with the calls that sbd imports. A process of its own
//! does that, because the library may abort.
#![allow(unsafe_code)]

use std::error::Error;
use std::ffi::{CString, c_char, c_int, c_void};
use std::io::{self, Read as _, Write as _};
use std::process::Stdio;
use std::ptr::null_mut;

use base::CrmExit;
use pacemaker_client::remote::library::Library;
use xml::Element;

/// The argument of `pacemaker-fenced` that selects [`main`].
pub(super) const COMMAND: &str = "try-cib";
const TIMEOUT_S: u32 = 120;

pub(super) enum Answer {
    Reads,
    /// With the library's messages.
    Rejects(String),
}

pub(super) fn ask(library: &str, cib: &Element) -> io::Result<Answer> {
    let mut command = base::program::command("pacemaker-fenced");
    command.args([COMMAND, library]).stdin(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.stdout(Stdio::null()).spawn()?;
    let written = child.stdin.take().map(|mut it| it.write_all(cib.to_text().as_bytes()));
    let output = child.wait_with_output()?;
    written.transpose()?;
    let said = String::from_utf8_lossy(&output.stderr);
    let said = Vec::from_iter(said.lines().take(5)).join("; ");
    match output.status.code() {
        Some(0) => Ok(Answer::Reads),
        Some(code) if code == CrmExit::Config.code() => Ok(Answer::Rejects(said)),
        _ => Err(io::Error::other(format!("{}: {said}", output.status))),
    }
}

/// Reads the CIB from standard input.
pub(super) fn main(library: &str) -> CrmExit {
    // SAFETY: no preconditions. The signal ends this process.
    unsafe { libc::alarm(TIMEOUT_S) };
    match upgrades(library) {
        Ok(true) => CrmExit::Ok,
        Ok(false) => CrmExit::Config,
        Err(error) => {
            eprintln!("{error}");
            CrmExit::Error
        }
    }
}

fn upgrades(library: &str) -> Result<bool, Box<dyn Error>> {
    type Xml = *mut c_void;
    let mut text = Vec::new();
    io::stdin().read_to_end(&mut text)?;
    let (text, name) = (CString::new(text)?, CString::new(library)?);
    // SAFETY: the library is the one that sbd has loaded, and it links libxml2. The types are those
    // of their public headers. `text` outlives the call, and no null node is passed on.
    unsafe {
        let library = Library::load(Box::leak(name.into_boxed_c_str()))?;
        let init: unsafe extern "C" fn() = library.function(c"crm_xml_init")?;
        let parse: unsafe extern "C" fn(*const c_char) -> Xml = library.function(c"xmlParseDoc")?;
        let root: unsafe extern "C" fn(Xml) -> Xml = library.function(c"xmlDocGetRootElement")?;
        let copy: unsafe extern "C" fn(Xml) -> Xml = library.function(c"copy_xml")?;
        let upgrade: unsafe extern "C" fn(*mut Xml, *mut c_int, c_int) -> c_int =
            library.function(c"cli_config_update")?;
        init();
        let document = parse(text.as_ptr());
        if document.is_null() {
            return Err("libxml2 cannot parse the CIB".into());
        }
        let mut cib = copy(root(document));
        Ok(!cib.is_null() && upgrade(&raw mut cib, null_mut(), 0) != 0)
    }
}

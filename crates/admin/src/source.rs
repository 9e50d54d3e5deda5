//! Where a tool's CIB comes from: the cluster (this host's, or with `CIB_port` another one's),
//! `CIB_file`, or a shadow copy.
//!
//! One call shape for all of them (that of the CIB manager's IPC), so that tools do not care.
//! Source: `spec/cli-pacemaker.md` §4, `spec/pacemaker-ipc.md` §4.

use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bzip2::Compression;
use bzip2::read::{BzEncoder, MultiBzDecoder};
use cib::Rc;
use pacemaker_client::cib::remote::{Password, Target};
use pacemaker_client::cib::{Live, Op, Request};
use pacemaker_client::client::{ClientError, default_buffer};
use pacemaker_client::{account, frame};
use xml::Element;

use crate::file_cib::FileCib;
use crate::log::print_error;
use crate::password;

pub use cib::FEATURE_SET;
pub use cib::operation::call;

/// How long a daemon that only starts is waited for.
pub const PATIENCE: Duration = Duration::from_secs(5);
/// How long the CIB manager may take to answer.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Stands between a tool's name and the resource whose agent runs it. What agents write down is not
/// an administrator's change.
pub const AGENT: char = '@';

/// The name that a tool's changes are recorded under. An agent's has its resource.
fn client_name(tool: &str) -> String {
    match variable("OCF_RESOURCE_INSTANCE") {
        Some(resource) => format!("{tool}{AGENT}{resource}"),
        None => tool.to_owned(),
    }
}

/// Whether a connection to the local CIB manager may change the CIB.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMode {
    ReadOnly,
    ReadWrite,
}

/// One operation.
#[derive(Clone, Copy, Debug, Default)]
pub struct Call<'a> {
    /// `cib_query`, `cib_modify`, ….
    pub op: &'a str,
    /// A section, or an XPath when the option says so.
    pub section: Option<&'a str>,
    /// What belongs to the operation.
    pub data: Option<&'a Element>,
    /// See [`call`].
    pub options: u32,
    /// The node that shall do it.
    pub host: Option<&'a str>,
}

/// How an operation ended.
#[derive(Clone, Debug)]
pub struct Answer {
    /// The result.
    pub rc: Rc,
    /// What was asked for, or what explains a failure.
    pub output: Option<Element>,
}

enum Inner {
    Live(Box<Live>),
    Remote(Box<Live>),
    File(FileCib),
}

/// An open CIB.
pub struct Source {
    inner: Inner,
    user: Option<String>,
    timeout: Duration,
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// Which CIB to use, and as which user.
///
/// `shadow` takes precedence over `file`, and `file` over `remote`. The default is the cluster that
/// this host belongs to.
#[derive(Clone, Debug, Default)]
pub struct CibLocation {
    /// The name of a shadow CIB (`CIB_shadow`).
    pub shadow: Option<String>,
    /// Overrides the default directory for shadow CIBs (`CIB_shadow_dir`).
    pub shadow_dir: Option<PathBuf>,
    /// The path of a CIB file (`CIB_file`).
    pub file: Option<String>,
    /// The CIB manager of another host (`CIB_port`, `CIB_server`, …).
    pub remote: Option<Target>,
    /// The user whose ACLs apply (`CIB_user`).
    pub user: Option<String>,
    /// The password typed for `remote`. Clones share it, so reconnecting does not prompt again.
    pub typed_password: Arc<OnceLock<Option<Password>>>,
}

/// A command that works on a given CIB: takes the command line and returns the exit status.
pub type CibCommand = fn(&CibLocation, &[String]) -> i32;

impl CibLocation {
    /// The local cluster, regardless of the environment.
    pub fn local() -> CibLocation {
        CibLocation::default()
    }

    /// The CIB that the `CIB_*` environment variables select.
    pub fn from_environment() -> CibLocation {
        CibLocation {
            shadow: variable("CIB_shadow"),
            shadow_dir: variable("CIB_shadow_dir").map(PathBuf::from),
            file: variable("CIB_file"),
            remote: Target::from_environment(|name| std::env::var(name).ok()),
            user: variable("CIB_user"),
            typed_password: Arc::default(),
        }
    }

    /// A copy that selects another shadow CIB, or with `None` the real CIB.
    #[must_use]
    pub fn with_shadow(&self, name: Option<&str>) -> CibLocation {
        CibLocation { shadow: name.map(str::to_owned), ..self.clone() }
    }

    /// Whether this is the local cluster, so that its other daemons can be queried too.
    pub fn is_local(&self) -> bool {
        self.shadow.is_none() && self.file.is_none() && self.remote.is_none()
    }

    /// The directory for shadow CIBs. By default, root and `hacluster` use the cluster's CIB
    /// directory and other users `~/.cib`.
    pub fn effective_shadow_dir(&self) -> PathBuf {
        if let Some(dir) = &self.shadow_dir {
            return dir.clone();
        }
        let uid = rustix::process::geteuid().as_raw();
        if uid == 0 || user_name(uid).as_deref() == Some("hacluster") {
            return base::paths::CIB.path().to_owned();
        }
        match variable("HOME").map(PathBuf::from).or_else(|| account::home(uid)) {
            Some(home) => home.join(".cib"),
            None => variable("TMPDIR").map_or_else(|| "/tmp".into(), PathBuf::from),
        }
    }

    pub fn shadow_file(&self, name: &str) -> PathBuf {
        self.effective_shadow_dir().join(format!("shadow.{name}"))
    }

    pub fn active_shadow_file(&self) -> Option<PathBuf> {
        self.shadow.as_deref().map(|name| self.shadow_file(name))
    }

    /// Opens the CIB. `tool` is recorded as the client of any change. For a remote CIB without a
    /// password, prompts on the terminal.
    ///
    /// # Errors
    /// `ENXIO` if the file does not exist, `ENOTCONN` if the cluster is unreachable,
    /// `CONNECTION_DENIED` if this user may not connect.
    pub fn open(&self, tool: &str, mode: OpenMode) -> Result<Source, Rc> {
        if let Some(path) = self.active_shadow_file() {
            return Source::open_file(&path.to_string_lossy(), self.user.clone());
        }
        self.open_real(tool, mode).inspect_err(|rc| {
            if let (Some(path), Rc::ENXIO) = (&self.file, *rc) {
                print_error(&format!("CIB_file names {path}, which is not there"));
            }
        })
    }

    /// Like [`open`](Self::open), but ignores the shadow CIB.
    pub fn open_real(&self, tool: &str, mode: OpenMode) -> Result<Source, Rc> {
        let user = self.user.clone();
        match (&self.file, self.remote.clone()) {
            (Some(path), _) => Source::open_file(path, user),
            (None, Some(mut target)) => {
                if target.password.is_none() {
                    target.password.clone_from(self.typed_password.get_or_init(password::ask));
                }
                Source::open_remote(tool, &target, user)
            }
            (None, None) => Source::open_local(tool, mode, user),
        }
    }
}

/// The login name of a user.
pub fn user_name(uid: u32) -> Option<String> {
    account::user_name(uid)
}

/// The result code that tools report for an IPC error.
pub fn result_code(error: ClientError) -> Rc {
    match error {
        // A stopped daemon has no socket; tools report that as a refused connection.
        ClientError::Io(io) if io.kind() == io::ErrorKind::NotFound => Rc::ECONNREFUSED,
        other => other.rc(),
    }
}

/// Why there is no connection to a daemon of this host, as far as tools tell.
pub fn no_connection(error: ClientError) -> Rc {
    if result_code(error) == Rc::EACCES { Rc::CONNECTION_DENIED } else { Rc::ENOTCONN }
}

impl Source {
    pub fn open_file(path: &str, user: Option<String>) -> Result<Source, Rc> {
        Ok(Source { inner: Inner::File(FileCib::open(path)?), user, timeout: TIMEOUT })
    }

    /// A copy that changes can be tried on.
    pub(crate) fn on_paper(document: Arc<Element>) -> Source {
        Source { inner: Inner::File(FileCib::on_paper(document)), user: None, timeout: TIMEOUT }
    }

    fn open_local(tool: &str, mode: OpenMode, user: Option<String>) -> Result<Source, Rc> {
        let service = if mode == OpenMode::ReadWrite { "cib_rw" } else { "cib_ro" };
        let live =
            Live::connect_patiently(service, &client_name(tool), PATIENCE).map_err(|error| {
                if matches!(error, ClientError::Untrusted { .. }) {
                    print_error(&error.to_string());
                }
                no_connection(error)
            })?;
        Ok(Source { inner: Inner::Live(Box::new(live)), user, timeout: TIMEOUT })
    }

    /// Opens the CIB of another host's cluster. Asks for the password if nobody gave it.
    ///
    /// # Errors
    /// `ENOTCONN` when nobody answers, `EPERM` when TLS fails, `EPROTO` when the login is refused.
    fn open_remote(tool: &str, target: &Target, user: Option<String>) -> Result<Source, Rc> {
        match Live::connect_to(target, tool) {
            Ok(live) => Ok(Source { inner: Inner::Remote(Box::new(live)), user, timeout: TIMEOUT }),
            Err(error) => {
                let port = target.port.map_or_else(|| "?".to_owned(), |port| port.to_string());
                print_error(&format!(
                    "No access to the CIB at {}:{port} as user {}: {error}. Check CIB_server, \
                     CIB_port, CIB_user, CIB_passwd and CIB_encrypted, and the cluster's \
                     remote-tls-port and remote-clear-port",
                    target.host, target.user
                ));
                Err(error.rc())
            }
        }
    }

    /// How long an operation may take from now on.
    pub fn set_timeout(&mut self, timeout: Duration) {
        self.timeout = timeout;
    }

    /// Whether this is a cluster's CIB, this host's or another one's.
    pub fn is_live(&self) -> bool {
        matches!(self.inner, Inner::Live(_) | Inner::Remote(_))
    }

    /// Whether this is the CIB of the cluster that this host is in.
    pub fn is_local(&self) -> bool {
        matches!(self.inner, Inner::Live(_))
    }

    /// Performs an operation.
    ///
    /// # Errors
    /// Only what kept the operation from being answered; its own result is in the [`Answer`].
    pub fn call(&mut self, call: &Call<'_>) -> Result<Answer, Rc> {
        match &mut self.inner {
            Inner::File(file) => file.call(call, self.user.as_deref()),
            Inner::Live(live) | Inner::Remote(live) => {
                let Some(op) = Op::parse(call.op) else { return Err(Rc::EOPNOTSUPP) };
                let request = Request {
                    section: call.section,
                    data: call.data.cloned(),
                    options: call.options,
                    user: self.user.as_deref(),
                    host: call.host,
                };
                Ok(match live.call(op, &request, self.timeout) {
                    Ok(output) => Answer { rc: Rc::OK, output },
                    Err(failure) => {
                        if failure.rc == Rc::EMSGSIZE {
                            print_error(&too_long(call));
                        }
                        Answer { rc: failure.rc, output: failure.output }
                    }
                })
            }
        }
    }

    /// The whole document.
    pub fn document(&mut self) -> Result<Element, Rc> {
        let answer = self.call(&Call { op: "cib_query", ..Call::default() })?;
        match (answer.rc, answer.output) {
            (Rc::OK, Some(document)) => Ok(document),
            (Rc::OK, None) => Err(Rc::ENOENT),
            (rc, _) => Err(rc),
        }
    }

    /// Asks for notifications of changes; they come as events of [`connection`](Self::connection).
    pub fn subscribe(&mut self) -> Result<(), Rc> {
        let Some(live) = self.connection() else { return Err(Rc::EOPNOTSUPP) };
        live.subscribe().map_err(result_code)
    }

    /// The connection to the cluster.
    pub fn connection(&mut self) -> Option<&mut Live> {
        match &mut self.inner {
            Inner::Live(live) | Inner::Remote(live) => Some(live),
            Inner::File(_) => None,
        }
    }
}

/// What to do about a request that the cluster's messages have no room for.
fn too_long(call: &Call<'_>) -> String {
    let limit = default_buffer();
    let size = call.data.map_or(0, |data| frame::compress(&data.to_text()).len());
    // Room for what goes with the data, rounded as people write it.
    let wanted = (size + size / 8).next_multiple_of(1 << 20);
    format!(
        "The request has {size} bytes when compressed, and messages to the cluster may have {limit}. \
         Make it in smaller parts, or repeat this with PCMK_ipc_buffer={wanted} in its environment. \
         Nodes that run Debian's Pacemaker need the same in /etc/default/pacemaker"
    )
}

/// Whether access control took the attributes of the root out of a document: its versions, the schema,
/// and whether there is quorum.
pub fn hides_root(cib: &Element) -> bool {
    cib.get("epoch").is_none() && cib.get("validate-with").is_none()
}

/// A new document with nothing in it; `None` when there is no such schema.
pub fn empty_cib(schema: Option<&str>) -> Option<Element> {
    let mut document = cib::empty(1);
    order_counters(&mut document);
    document.set("crm_feature_set", cib::NEWEST_FEATURE_SET);
    let schema = match schema {
        None => cib::schema::name_of(cib::schema::NEWEST),
        Some("none") => "none".into(),
        Some(name) => {
            cib::schema::version_of(name)?;
            name.into()
        }
    };
    document.set("validate-with", schema);
    Some(document)
}

/// Puts a new document's counters into the order newer versions write.
pub fn order_counters(document: &mut Element) {
    for counter in ["admin_epoch", "epoch", "num_updates"] {
        let value = document.unset(counter).unwrap_or_else(|| "0".into());
        document.set(counter, value);
    }
}

/// Documents become a tenth of their size when packed, the most monotonous ones a hundredth. What
/// becomes less was made to fill somebody's memory, and is not unpacked to its end.
const UNPACKED_TIMES: usize = 1000;
/// So much is unpacked in any case.
const UNPACKED_MIN: usize = 16 << 20;

/// Whether the name of a file says that it is packed.
fn is_packed(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "bz2")
}

/// The text in the bytes of a file; one whose name ends in `.bz2` is unpacked.
///
/// # Errors
/// Invalid data: no bzip2, no text, or more than [`TEXT_MAX`](base::limits::TEXT_MAX).
pub fn text_of(path: &Path, bytes: Vec<u8>) -> io::Result<String> {
    if is_packed(path) {
        let most = bytes.len().saturating_mul(UNPACKED_TIMES).max(UNPACKED_MIN) as u64;
        let mut plain = MultiBzDecoder::new(bytes.as_slice()).take(most + 1);
        let text = xml::read(&mut plain);
        if plain.limit() == 0 {
            let why = format!("it unpacks to more than {UNPACKED_TIMES} times its size");
            return Err(io::Error::new(io::ErrorKind::InvalidData, why));
        }
        text
    } else {
        Ok(xml::decode(bytes)?)
    }
}

/// The bytes that a file of that name has for a text.
///
/// # Errors
/// There is no memory for it.
pub fn packed(path: &Path, text: String) -> io::Result<Vec<u8>> {
    if !is_packed(path) {
        return Ok(text.into_bytes());
    }
    let mut packed = Vec::new();
    BzEncoder::new(text.as_bytes(), Compression::new(5)).read_to_end(&mut packed)?;
    Ok(packed)
}

/// Prepares the heap for the document in a file.
pub(crate) fn make_room_for(path: &Path) {
    if let Ok(file) = std::fs::metadata(path) {
        // Documents become a tenth of their size when packed, or less.
        let times = if is_packed(path) { 10 } else { 1 };
        crate::heap::make_room(file.len().saturating_mul(times));
    }
}

/// Reads a text file, in whatever encoding it declares; one whose name ends in `.bz2` is unpacked.
///
/// # Errors
/// What the system says; invalid data for what is no text, or too long.
pub fn read_file(path: &str) -> io::Result<String> {
    let path = Path::new(path);
    make_room_for(path);
    text_of(path, crate::in_place::read(path)?.0)
}

/// Reads all of stdin.
///
/// # Errors
/// As [`read_file`].
pub fn read_stdin() -> io::Result<String> {
    xml::read(io::stdin().lock())
}

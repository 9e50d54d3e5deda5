//! Selects and opens a CIB: the local cluster, a remote cluster, a file or a shadow CIB.
//!
//! All of them accept the same requests, modeled on the CIB manager's IPC.
//! Source: `spec/cli-pacemaker.md` §4, `spec/pacemaker-ipc.md` §4.

mod quorum;

use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use base::author::AGENT_SEPARATOR;
use bzip2::Compression;
use bzip2::read::{BzEncoder, MultiBzDecoder};
use cib::ResultCode;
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

/// How long to wait for a daemon that is still starting.
pub const STARTUP_TIMEOUT: Duration = Duration::from_secs(5);
/// The default timeout for a reply from the CIB manager.
const TIMEOUT: Duration = Duration::from_secs(120);

/// The client name recorded with changes: `TOOL`, or `TOOL@RESOURCE` inside a resource agent.
fn client_name(tool: &str) -> String {
    match env_var("OCF_RESOURCE_INSTANCE") {
        Some(resource) => format!("{tool}{AGENT_SEPARATOR}{resource}"),
        None => tool.to_owned(),
    }
}

/// Whether a connection to the local CIB manager may change the CIB.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMode {
    ReadOnly,
    ReadWrite,
}

/// A CIB request.
#[derive(Clone, Copy, Debug, Default)]
pub struct Call<'a> {
    /// `cib_query`, `cib_modify`, ….
    pub op: &'a str,
    /// A section name, or an XPath expression if `options` has the XPath flag.
    pub section: Option<&'a str>,
    pub data: Option<&'a Element>,
    /// Flags from [`call`].
    pub options: u32,
    /// The node that should process the request.
    pub host: Option<&'a str>,
}

#[derive(Clone, Debug)]
pub struct Reply {
    pub rc: ResultCode,
    /// The requested data, or details of a failure.
    pub output: Option<Element>,
}

enum Inner {
    /// The CIB manager of this host.
    Live(Box<Live>),
    /// The CIB manager of another host, over TCP.
    Remote(Box<Live>),
    File(FileCib),
}

/// An open CIB.
pub struct Source {
    inner: Inner,
    user: Option<String>,
    timeout: Duration,
}

fn env_var(name: &str) -> Option<String> {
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
    /// The password typed for `remote`. Copies of this value share it, so reconnecting does not
    /// prompt again.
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
            shadow: env_var("CIB_shadow"),
            shadow_dir: env_var("CIB_shadow_dir").map(PathBuf::from),
            file: env_var("CIB_file"),
            remote: Target::from_environment(|name| std::env::var(name).ok()),
            user: env_var("CIB_user"),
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
        match env_var("HOME").map(PathBuf::from).or_else(|| account::home(uid)) {
            Some(home) => home.join(".cib"),
            None => env_var("TMPDIR").map_or_else(|| "/tmp".into(), PathBuf::from),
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
    pub fn open(&self, tool: &str, mode: OpenMode) -> Result<Source, ResultCode> {
        if let Some(path) = self.active_shadow_file() {
            return Source::open_file(&path.to_string_lossy(), self.user.clone());
        }
        self.open_real(tool, mode).inspect_err(|rc| {
            if let (Some(path), ResultCode::ENXIO) = (&self.file, *rc) {
                print_error(&format!(
                    "CIB_file names {path}, which does not exist. Correct the path, or run `unset \
                     CIB_file` to use the cluster"
                ));
            }
        })
    }

    /// Like [`open`](Self::open), but ignores the shadow CIB.
    pub fn open_real(&self, tool: &str, mode: OpenMode) -> Result<Source, ResultCode> {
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

pub fn user_name(uid: u32) -> Option<String> {
    account::user_name(uid)
}

/// The name of this process's user, or else its number.
pub fn own_user() -> String {
    let uid = rustix::process::geteuid().as_raw();
    user_name(uid).unwrap_or_else(|| uid.to_string())
}

/// The result code that tools report for an IPC error.
pub fn result_code(error: ClientError) -> ResultCode {
    match error {
        // A stopped daemon has no socket; tools report that as a refused connection.
        ClientError::Io(io) if io.kind() == io::ErrorKind::NotFound => ResultCode::ECONNREFUSED,
        other => other.rc(),
    }
}

/// The result code that tools report when they cannot connect to a local daemon.
pub fn no_connection(error: ClientError) -> ResultCode {
    if result_code(error) == ResultCode::EACCES {
        ResultCode::CONNECTION_DENIED
    } else {
        ResultCode::ENOTCONN
    }
}

impl Source {
    pub fn open_file(path: &str, user: Option<String>) -> Result<Source, ResultCode> {
        Ok(Source { inner: Inner::File(FileCib::open(path)?), user, timeout: TIMEOUT })
    }

    /// A CIB whose changes are not saved.
    pub fn in_memory(document: Arc<Element>) -> Source {
        Source { inner: Inner::File(FileCib::in_memory(document)), user: None, timeout: TIMEOUT }
    }

    fn open_local(tool: &str, mode: OpenMode, user: Option<String>) -> Result<Source, ResultCode> {
        let service = if mode == OpenMode::ReadWrite { "cib_rw" } else { "cib_ro" };
        let live = Live::connect_patiently(service, &client_name(tool), STARTUP_TIMEOUT).map_err(
            |error| {
                if matches!(error, ClientError::Untrusted { .. }) {
                    print_error(&error.to_string());
                }
                no_connection(error)
            },
        )?;
        Ok(Source { inner: Inner::Live(Box::new(live)), user, timeout: TIMEOUT })
    }

    /// Fails with `ENOTCONN` if the host is unreachable, `EPERM` if TLS fails, and `EPROTO` if the
    /// login is rejected.
    fn open_remote(
        tool: &str,
        target: &Target,
        user: Option<String>,
    ) -> Result<Source, ResultCode> {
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

    pub fn set_timeout(&mut self, timeout: Duration) {
        self.timeout = timeout;
    }

    /// Whether this is the CIB of a running cluster, local or remote.
    pub fn is_live(&self) -> bool {
        matches!(self.inner, Inner::Live(_) | Inner::Remote(_))
    }

    /// Whether this is the CIB of the local cluster.
    pub fn is_local(&self) -> bool {
        matches!(self.inner, Inner::Live(_))
    }

    /// Performs an operation.
    ///
    /// # Errors
    /// The request could not be processed at all. The result of the operation itself is in the
    /// [`Reply`].
    pub fn call(&mut self, call: &Call<'_>) -> Result<Reply, ResultCode> {
        let is_local = self.is_local();
        match &mut self.inner {
            Inner::File(file) => file.call(call, self.user.as_deref(), &client_name("file")),
            Inner::Live(live) | Inner::Remote(live) => {
                let Some(op) = Op::parse(call.op) else { return Err(ResultCode::EOPNOTSUPP) };
                let request = Request {
                    section: call.section,
                    data: call.data.cloned(),
                    options: call.options,
                    user: self.user.as_deref(),
                    host: call.host,
                };
                Ok(match live.call(op, &request, self.timeout) {
                    Ok(output) => {
                        // Agents write often, and some parse the tools' error output.
                        if env_var("OCF_RESOURCE_INSTANCE").is_none() {
                            quorum::warn_if_at_risk(live, is_local, op, &request);
                        }
                        Reply { rc: ResultCode::OK, output }
                    }
                    Err(failure) => {
                        if failure.rc == ResultCode::EMSGSIZE {
                            print_error(&too_long_message(call));
                        }
                        Reply { rc: failure.rc, output: failure.output }
                    }
                })
            }
        }
    }

    /// Reads the whole CIB.
    pub fn document(&mut self) -> Result<Element, ResultCode> {
        let answer = self.call(&Call { op: "cib_query", ..Call::default() })?;
        match (answer.rc, answer.output) {
            (ResultCode::OK, Some(document)) => Ok(document),
            (ResultCode::OK, None) => Err(ResultCode::ENOENT),
            (rc, _) => Err(rc),
        }
    }

    /// Subscribes to change notifications, which arrive as events on
    /// [`connection`](Self::connection).
    pub fn subscribe(&mut self) -> Result<(), ResultCode> {
        let Some(live) = self.connection() else { return Err(ResultCode::EOPNOTSUPP) };
        live.subscribe().map_err(result_code)
    }

    /// `None` for a file.
    pub fn connection(&mut self) -> Option<&mut Live> {
        match &mut self.inner {
            Inner::Live(live) | Inner::Remote(live) => Some(live),
            Inner::File(_) => None,
        }
    }
}

/// The error message for a request that exceeds the IPC size limit.
fn too_long_message(call: &Call<'_>) -> String {
    let limit = default_buffer();
    let size = call.data.map_or(0, |data| frame::compress(&data.to_text()).len());
    // Allow for the message envelope and round up to whole MiB.
    let wanted = (size + size / 8).next_multiple_of(1 << 20);
    format!(
        "The request is too large: {size} bytes compressed, but the IPC limit is {limit}. Split \
         it up, or repeat the command with PCMK_ipc_buffer={wanted} in its environment. Nodes \
         that run Debian's Pacemaker need the same setting in /etc/default/pacemaker"
    )
}

/// Whether ACLs hide the root element's attributes: the version, schema and quorum state.
pub fn hides_root(cib: &Element) -> bool {
    cib.get("epoch").is_none() && cib.get("validate-with").is_none()
}

/// An empty CIB, or `None` if the schema is unknown. `schema` defaults to the newest.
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

/// Orders the version attributes as newer Pacemaker releases do.
pub fn order_counters(document: &mut Element) {
    for counter in ["admin_epoch", "epoch", "num_updates"] {
        let value = document.unset(counter).unwrap_or_else(|| "0".into());
        document.set(counter, value);
    }
}

/// CIBs compress by a factor of 10 to 100. A file that exceeds this ratio is rejected as a
/// decompression bomb.
const COMPRESSION_RATIO_MAX: usize = 1000;
/// The ratio limit applies only above this decompressed size.
const RATIO_LIMIT_THRESHOLD: usize = 16 << 20;

fn is_compressed(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "bz2")
}

/// Decodes a file's content, decompressing it if the name ends in `.bz2`.
///
/// # Errors
/// Invalid bzip2 data, invalid text, or more than [`TEXT_MAX`](base::limits::TEXT_MAX) bytes.
pub fn decode_file(path: &Path, bytes: Vec<u8>) -> io::Result<String> {
    if is_compressed(path) {
        let limit =
            bytes.len().saturating_mul(COMPRESSION_RATIO_MAX).max(RATIO_LIMIT_THRESHOLD) as u64;
        let mut plain = MultiBzDecoder::new(bytes.as_slice()).take(limit + 1);
        let text = xml::read(&mut plain);
        if plain.limit() == 0 {
            let why = format!(
                "it unpacks to more than {COMPRESSION_RATIO_MAX} times its size. If you trust the \
                 file, unpack it with `bunzip2` and use the result"
            );
            return Err(io::Error::new(io::ErrorKind::InvalidData, why));
        }
        text
    } else {
        Ok(xml::decode(bytes)?)
    }
}

/// The inverse of [`decode_file`].
pub fn encode_file(path: &Path, text: String) -> io::Result<Vec<u8>> {
    if !is_compressed(path) {
        return Ok(text.into_bytes());
    }
    let mut bytes = Vec::new();
    BzEncoder::new(text.as_bytes(), Compression::new(5)).read_to_end(&mut bytes)?;
    Ok(bytes)
}

pub(crate) fn preallocate_heap_for(path: &Path) {
    if let Ok(file) = std::fs::metadata(path) {
        // CIBs compress by a factor of 10 or more.
        let times = if is_compressed(path) { 10 } else { 1 };
        crate::heap::preallocate_heap(file.len().saturating_mul(times));
    }
}

/// Reads an XML file in its declared encoding, decompressing it if the name ends in `.bz2`.
pub fn read_file(path: &str) -> io::Result<String> {
    let path = Path::new(path);
    preallocate_heap_for(path);
    decode_file(path, crate::in_place::read(path)?.0)
}

pub fn read_stdin() -> io::Result<String> {
    xml::read(io::stdin().lock())
}

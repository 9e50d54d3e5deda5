//! The privileged service of `quorate web`. It checks passwords, which `pam_unix` allows only root
//! to do, and derives keys from the cluster key. Only root and `hacluster` can connect.

use std::convert::Infallible;
use std::fs;
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, chown};
use std::os::unix::net::{UnixListener, UnixStream};
use std::process::Stdio;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};

use base::{notice, paths, warning};
use pacemaker_client::account;
use pacemaker_client::remote::pam::{self, PamError};
use programs::{Cause, Program, wait};
use rustix::fs::Mode;
use rustix::process::umask;
use tokio::sync::Semaphore;

use crate::auth::protocol::{Identity, Keys, LOGIN_TIMEOUT, Login, PasswordResult, Request};
use crate::tls::authority::ClusterSecret;
use crate::tls::names;

/// The subcommand that runs [`check_login`].
pub const CHECK_LOGIN: &str = "check-login";
/// The exit status of [`check_login`] for a correct password. It is not 0, so that a PAM module
/// that calls `exit(0)` cannot accept a login.
const EXIT_ACCEPTED: i32 = 10;
const EXIT_REJECTED: i32 = 11;
const EXIT_UNAVAILABLE: i32 = 12;
const EXIT_ACCOUNT_DISABLED: i32 = 13;
const EXIT_PASSWORD_EXPIRED: i32 = 14;

const REQUEST_MAX: u64 = 16 << 10;
const FILE_MAX: u64 = 128 << 10;
const IO_TIMEOUT: Duration = Duration::from_secs(5);
const CONNECTIONS_MAX: usize = 64;
const LOGINS_MAX: usize = 16;
/// Delays the rejection of a user outside haclient about as long as PAM delays a wrong password, so
/// that the response time does not reveal who is in the group.
const REJECTION_DELAY: Duration = Duration::from_secs(3);
const RENEWAL_INTERVAL: Duration = Duration::from_secs(30 * 86_400);

/// The latest certificate, and what it was made from.
struct Issued {
    secret: ClusterSecret,
    names: Vec<String>,
    at: SystemTime,
    identity: Identity,
}

struct Service {
    /// The uid of `hacluster`.
    cluster_uid: u32,
    logins: Semaphore,
    issued: Mutex<Option<Issued>>,
}

pub fn is_running() -> bool {
    UnixStream::connect(&paths::WEB_AUTH_SOCKET).is_ok()
}

/// # Errors
/// The socket cannot be created.
pub fn run(cluster_uid: u32) -> Result<Infallible, String> {
    let path = &paths::WEB_AUTH_SOCKET;
    let listener = listen(cluster_uid).map_err(|error| {
        format!(
            "cannot listen on {path}: {error}. The service needs root, and only one instance can \
             run"
        )
    })?;
    base::systemd::notify_ready();
    let logins = Semaphore::new(LOGINS_MAX);
    let service = Arc::new(Service { cluster_uid, logins, issued: Mutex::default() });
    let connections = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let accept = || {
        let started = listener.accept().and_then(|(socket, _)| {
            let permit = connections.clone().try_acquire_owned();
            let permit = permit.map_err(|_| {
                io::Error::other(format!(
                    "the limit of {CONNECTIONS_MAX} connections is reached; closed the new one. \
                     `ss -xp` lists the connected processes"
                ))
            })?;
            let service = service.clone();
            std::thread::Builder::new().spawn(move || {
                if let Err(error) = service.respond(&socket) {
                    warning!("Cannot respond to a request: {error}");
                }
                drop(permit);
            })
        });
        started.inspect_err(|error| warning!("Cannot accept a connection: {error}")).is_ok()
    };
    loop {
        wait::until_true(Duration::MAX, Duration::from_millis(100), accept);
    }
}

fn listen(cluster_uid: u32) -> io::Result<UnixListener> {
    let path = paths::WEB_AUTH_SOCKET.path();
    if is_running() {
        return Err(io::ErrorKind::AddrInUse.into());
    }
    umask(Mode::from_raw_mode(0o022));
    if let Some(folder) = path.parent() {
        fs::DirBuilder::new().recursive(true).mode(0o755).create(folder)?;
    }
    // The server connects as soon as the socket has its name, so the owner must be set before that.
    let new = path.with_extension("new");
    // If a stale socket cannot be removed, `bind` reports the error.
    let _ = fs::remove_file(&new);
    let previous = umask(Mode::from_raw_mode(0o177));
    let listener = UnixListener::bind(&new);
    umask(previous);
    let listener = listener?;
    chown(&new, Some(cluster_uid), None)?;
    fs::rename(&new, path)?;
    Ok(listener)
}

impl Service {
    fn respond(&self, mut socket: &UnixStream) -> io::Result<()> {
        let uid = rustix::net::sockopt::socket_peercred(socket)?.uid.as_raw();
        if uid != 0 && uid != self.cluster_uid {
            return Err(io::Error::other(format!(
                "user {uid} may not connect; only root and hacluster may"
            )));
        }
        socket.set_read_timeout(Some(IO_TIMEOUT))?;
        socket.set_write_timeout(Some(IO_TIMEOUT))?;
        let mut request = Vec::new();
        // `is_running` sends nothing.
        if socket.take(REQUEST_MAX).read_to_end(&mut request)? == 0 {
            return Ok(());
        }
        // The parser's message could quote a password.
        let invalid = |_| {
            io::Error::other(
                "invalid request. After an upgrade, run `systemctl restart quorate-web`",
            )
        };
        let reply = match serde_json::from_slice(&request).map_err(invalid)? {
            Request::Login(login) => serde_json::to_vec(&match self.login(login) {
                // `pam_nologin` fails like a wrong password. Every rejected client gets this hint,
                // so that it does not reveal which accounts exist.
                PasswordResult::Rejected(_) if has_nologin() => PasswordResult::Disabled(
                    "the host allows only root to log in at the moment (nologin), or the password is wrong".into(),
                ),
                verdict => verdict,
            }),
            Request::Account(user) => serde_json::to_vec(&check(&Request::Account(user.clone()), user)),
            Request::Keys => serde_json::to_vec(&self.keys()),
        };
        socket.write_all(&reply?)
    }

    fn login(&self, login: Login) -> PasswordResult {
        let Ok(_permit) = self.logins.try_acquire() else {
            return PasswordResult::Unavailable("too many logins at once".into());
        };
        // Membership is checked before PAM, so that this service cannot be used to guess the
        // passwords of other accounts, such as root.
        let is_member = |user: &String| {
            account::groups_of_user(user).iter().any(|group| group == account::DAEMON_GROUP)
        };
        let Some(user) = account::user(&login.user).map(|user| user.name).filter(is_member) else {
            #[expect(clippy::disallowed_methods, reason = "the delay hides which users exist")]
            std::thread::sleep(REJECTION_DELAY);
            // The name is not logged: it may be a password typed into the wrong field.
            return PasswordResult::Rejected(
                "the user does not exist or is not in the group haclient".into(),
            );
        };
        check(&Request::Login(Login { user: user.clone(), ..login }), user)
    }

    fn keys(&self) -> Result<Keys, String> {
        let (secret, names) = (ClusterSecret::read()?, names::of_this_host());
        let token_key = secret.token_key();
        let mut latest = self.issued.lock().unwrap_or_else(PoisonError::into_inner);
        let is_current = |issued: &Issued| {
            (&issued.secret, &issued.names) == (&secret, &names)
                && issued.at.elapsed().is_ok_and(|age| age < RENEWAL_INTERVAL)
        };
        let issued = match latest.take().filter(is_current) {
            Some(issued) => issued,
            None => {
                let failed =
                    |error| format!("cannot issue a certificate for {}: {error}", names.join(" "));
                let identity = secret.issue(&names).map_err(failed)?;
                notice!("Issued a certificate for {}", names.join(" "));
                Issued { secret, names, at: SystemTime::now(), identity }
            }
        };
        let issued = latest.insert(issued).identity.clone();
        Ok(Keys { token_key, issued, custom: custom_identity() })
    }
}

/// The administrator's own certificate and key; `None` if neither file exists.
fn custom_identity() -> Option<Result<Identity, String>> {
    let read = |path: &paths::HostPath| {
        let mut bytes = Vec::new();
        let read =
            fs::File::open(path).and_then(|file| file.take(FILE_MAX).read_to_end(&mut bytes));
        match read {
            Ok(length) if length as u64 == FILE_MAX => Err(format!("{path} exceeds 128 KiB")),
            Ok(_) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
            Err(error) => Err(format!("cannot read {path}: {error}")),
        }
    };
    let (chain, key) = (&paths::WEB_CERTIFICATE, &paths::WEB_KEY);
    let exists = [chain, key].iter().any(|path| path.path().symlink_metadata().is_ok());
    exists.then(|| Ok(Identity { chain: read(chain)?, key: read(key)? }))
}

fn has_nologin() -> bool {
    paths::NOLOGIN.path().exists() || paths::NOLOGIN_PERMANENT.path().exists()
}

fn check(request: &Request, user: String) -> PasswordResult {
    match run_check(request) {
        Ok(Some(EXIT_ACCEPTED)) => PasswordResult::Accepted(user),
        Ok(Some(EXIT_REJECTED)) => PasswordResult::Rejected(format!("PAM rejected {user}")),
        Ok(Some(EXIT_ACCOUNT_DISABLED)) => {
            PasswordResult::Disabled(format!("the account {user} has expired or is disabled"))
        }
        Ok(Some(EXIT_PASSWORD_EXPIRED)) => {
            PasswordResult::Disabled(format!("the password of {user} has expired"))
        }
        Ok(_) => PasswordResult::Unavailable("PAM failed or timed out".into()),
        Err(error) => PasswordResult::Unavailable(format!(
            "cannot start the process that calls PAM ({error})"
        )),
    }
}

/// Runs PAM in a child process, since its modules may block, crash or leak. Returns the exit
/// status, or `None` if a signal or the timeout ended the child.
fn run_check(request: &Request) -> io::Result<Option<i32>> {
    let input = serde_json::to_vec(request)?;
    let check = Program::applet("quorate").args(["web", CHECK_LOGIN]).input(input);
    match check.stdout(Stdio::null()).status(LOGIN_TIMEOUT) {
        Err(programs::Error { cause: Cause::TimedOut(_), .. }) => Ok(None),
        result => Ok(result?.code()),
    }
}

/// The entry point of the child process that `run_check` starts. Reads a [`Request`] from standard
/// input, and returns one of the `EXIT_` statuses.
pub fn check_login() -> i32 {
    // The service enforces the timeout, so this process must not outlive it.
    let _ = nix::sys::prctl::set_pdeathsig(nix::sys::signal::SIGKILL);
    let service = if paths::WEB_PAM_SERVICE.path().exists() { "quorate-web" } else { "login" };
    let (what, result) = match serde_json::from_reader(io::stdin().lock()) {
        Ok(Request::Login(Login { user, password, address })) => {
            let result = pam::check_from(service, &user, &password, &address.to_string());
            (format!("Login of {user} from {address}"), result)
        }
        Ok(Request::Account(user)) => match pam::check_account(service, &user) {
            // These keep a user from logging in, but do not end what the user has begun.
            Err(PamError::PasswordExpired) => return EXIT_ACCEPTED,
            Err(PamError::Disabled(_)) if has_nologin() => return EXIT_UNAVAILABLE,
            result => (format!("Check of the account {user}"), result),
        },
        Ok(Request::Keys) | Err(_) => return EXIT_UNAVAILABLE,
    };
    let Err(error) = result else { return EXIT_ACCEPTED };
    notice!("{what} with the PAM service {service} failed: {error}");
    match error {
        PamError::Refused(_) => EXIT_REJECTED,
        PamError::Disabled(_) => EXIT_ACCOUNT_DISABLED,
        PamError::PasswordExpired => EXIT_PASSWORD_EXPIRED,
        PamError::Unavailable(_) => EXIT_UNAVAILABLE,
    }
}

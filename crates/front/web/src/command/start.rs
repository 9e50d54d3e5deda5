//! Starts the two processes of `quorate web`, each with its privileges.
//!
//! systemd starts them as two units. If root starts the server directly, it starts the privileged
//! service as its child, and then becomes `hacluster`.

use std::convert::Infallible;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::ops::ControlFlow::{Break, Continue};
use std::process::{Child, Stdio};
use std::time::Duration;

use nix::unistd::{Gid, Uid, geteuid, setgid, setgroups, setuid};
use pacemaker_client::account;
use programs::wait;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::service;
use crate::routes;
use crate::server::{self, Listeners};

/// The subcommand of the privileged service.
pub const SERVICE: &str = "auth-service";
/// An argument of that subcommand: exit when standard input closes, that is, with the parent.
pub const AS_CHILD: &str = "child";
const SERVICE_TIMEOUT: Duration = Duration::from_secs(60);
/// The limit on open files. It exceeds the connection limits of the TLS and metrics ports together.
const FILES_WANTED: u64 = 4096;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Address {
    /// This port on all IPv4 and IPv6 addresses.
    All(u16),
    One(SocketAddr),
}

/// The uid and gid of `hacluster`.
fn cluster_ids() -> Result<(Uid, Gid), String> {
    let ids = account::daemon_ids().map(|(uid, gid)| (Uid::from_raw(uid), Gid::from_raw(gid)));
    ids.ok_or_else(|| "this host has no user hacluster. Run `quorate install`".into())
}

pub fn privileged_service(is_child: bool) -> Result<Infallible, String> {
    if is_child {
        std::thread::spawn(|| {
            let _ = io::copy(&mut io::stdin(), &mut io::sink());
            std::process::exit(0);
        });
    }
    service::run(cluster_ids()?.0.as_raw())
}

pub fn server(tls: &[Address], metrics: &[Address]) -> Result<(), String> {
    let (uid, gid) = cluster_ids()?;
    let is_root = geteuid().is_root();
    if !is_root && geteuid() != uid {
        return Err("only root and hacluster can run the server".into());
    }
    let bind_all = |addresses: &[Address]| addresses.iter().map(bind).collect::<Result<_, _>>();
    let listeners = Listeners { tls: bind_all(tls)?, metrics: bind_all(metrics)? };
    // With `QUORATE_ROOT`, the service's files are relocated, so it can start without root.
    let may_start_service = is_root || base::paths::is_relocated();
    let needs_service = !tls.is_empty() && !service::is_running();
    let _child = (may_start_service && needs_service).then(start_service).transpose()?;
    raise_file_limit();
    if geteuid() != uid {
        let changed = setgroups(&[gid]).and_then(|()| setgid(gid)).and_then(|()| setuid(uid));
        changed.map_err(|error| {
            format!(
                "cannot become the user hacluster: {error}. Start the server with `systemctl \
                 start quorate-web`, which runs it as that user"
            )
        })?;
    }
    server::run(listeners, routes::start)
}

fn start_service() -> Result<Child, String> {
    let failed = |why: String| {
        format!(
            "cannot start `quorate web auth-service`, which checks passwords: {why}. Run that \
             command as root to see its errors"
        )
    };
    #[expect(clippy::disallowed_methods, reason = "the service runs as long as the server")]
    let mut command = base::program::command("quorate");
    command.args(["web", SERVICE, AS_CHILD]);
    command.stdin(Stdio::piped()).env_remove("NOTIFY_SOCKET");
    let mut child = command.spawn().map_err(|error| failed(error.to_string()))?;
    let waited =
        wait::until(SERVICE_TIMEOUT, Duration::from_millis(10), || match child.try_wait() {
            _ if service::is_running() => Break(Ok(())),
            Ok(Some(status)) => Break(Err(status.to_string())),
            _ => Continue("it did not open its socket within 60 s".to_owned()),
        });
    waited.flatten().map(|()| child).map_err(failed)
}

fn raise_file_limit() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = maximum.map_or(FILES_WANTED, |maximum| maximum.min(FILES_WANTED));
    if current.is_some_and(|current| current < wanted) {
        // With a lower limit, the server accepts fewer connections and logs that.
        let _ = setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), maximum });
    }
}

fn bind(address: &Address) -> Result<TcpListener, String> {
    let (bound, shown) = match *address {
        Address::One(address) => (base::listen::at(address, true), address.to_string()),
        Address::All(port) => (base::listen::everywhere(port), format!("port {port}")),
    };
    bound.map_err(|error| {
        format!(
            "cannot listen on {shown}: {error}. Choose another address with --listen or \
             --metrics. If the port is in use, you can instead stop the program that uses it, \
             such as Hawk or ha_cluster_exporter"
        )
    })
}

//! `quorate cluster add-witness`, `replace-witness` and `remove-witness`.

use std::io;
use std::ops::ControlFlow::{Break, Continue};
use std::time::{Duration, Instant};

use admin::source::CibLocation;
use cib::settings::{FENCING_WATCHDOG_TIMEOUT, Timeout, Values};
use corosync_client::cmap::Cmap;
use corosync_client::votequorum::{FLAG_QDEVICE_REGISTERED, Votequorum};
use corosync_conf::file;
use corosync_conf::text::{Conf, EditError};
use corosync_conf::timeouts::Timeouts;
use member::job::{Condition, Job, Secret, recipes};
use member::nodes::{self, Node, names};
use member::{Cluster, Error};
use witness::conf::{
    Device, Request, is_configured, with_other_witness, with_witness, without_witness,
};
use witness::wire::{Fault, Kind, Message, Tls};

use super::is_ours;
use crate::plan::Plan;
use crate::{jobs, machine, sbd};
use pairing::code::JoinCode;
use pairing::tls::{self, Identity};
use witness_daemons::credentials::Credentials;
use witness_daemons::stream::{self, Stream};

pub(super) const TIMEOUT: Duration = Duration::from_secs(10);

/// Gives the witness the timeouts for this token timeout. `corosync-qdevice` would not reload them.
pub(crate) fn with_timeouts(text: &[u8], token_ms: u32) -> Result<Vec<u8>, Error> {
    let edit = || {
        let (mut conf, timeouts) = (Conf::parse(text)?, Timeouts::of_token(token_ms));
        if is_ours() && is_configured(text) {
            conf.set("quorum.device.timeout", &timeouts.witness.to_string())?;
            conf.set("quorum.device.sync_timeout", &timeouts.witness_sync.to_string())?;
        }
        Ok(conf.text())
    };
    edit().map_err(|error: EditError| error.to_string()).map_err(Error::Refused)
}

fn ask(stream: &mut Stream, request: Message, until: Instant) -> io::Result<Message> {
    stream.send(&request)?;
    while Instant::now() < until {
        stream::wait(&mut [stream.poll_fd()], Some(until - Instant::now()));
        stream.transfer()?;
        let Some(reply) = stream.next_message() else { continue };
        let reply = reply.map_err(|_| io::Error::other("it is not a witness"))?;
        return match reply.fault {
            None | Some(Fault::None) => Ok(reply),
            Some(fault) => Err(io::Error::other(fault.explanation())),
        };
    }
    Err(io::Error::other("it does not answer"))
}

/// Connects to the witness, and checks that it uses TLS if there is a code.
fn connect(device: &Device, code: Option<JoinCode>) -> io::Result<Stream> {
    let mut stream = Stream::connect(&device.host, device.port, TIMEOUT)?;
    let cluster = Some(device.client.cluster.clone());
    let request = Message { cluster, ..Message::new(Kind::Preinit, Some(1)) };
    match (code, ask(&mut stream, request, Instant::now() + TIMEOUT)?.tls.unwrap_or(Tls::Off)) {
        (None, Tls::Required) => Err(io::Error::other("it requires TLS, and so a code")),
        (Some(_), Tls::Off) => Err(io::Error::other("it does not offer TLS")),
        _ => Ok(stream),
    }
}

/// With a code, enrols a new certificate.
fn enrol(device: &Device, code: Option<JoinCode>) -> io::Result<Credentials> {
    let mut stream = connect(device, code)?;
    let Some(code) = code else { return Ok(Credentials { tls: None }) };
    let own = Identity::generate().map_err(io::Error::other)?;
    stream.send(&Message::new(Kind::StartTls, Some(2)))?;
    stream.start_tls(tls::connect_as(&own, code.fingerprint)?)?;
    let request =
        Message { secret: Some(code.secret.number()), ..Message::new(Kind::Enrol, Some(3)) };
    ask(&mut stream, request, Instant::now() + TIMEOUT)?;
    Ok(Credentials { tls: Some((code.fingerprint, own)) })
}

/// Waits until `flag` has this value on all nodes. Returns the names of the others.
pub(super) fn await_flag(
    nodes: &[Node],
    flag: u32,
    is_set: bool,
    limit: Duration,
) -> Option<String> {
    let waited = programs::wait::until(limit, Duration::from_millis(100), || {
        let mut engine = Votequorum::connect().ok();
        let differs = |node: &&Node| {
            let info = engine.as_mut().and_then(|engine| engine.info(node.id).ok());
            info.is_none_or(|info| (info.flags & flag != 0) != is_set)
        };
        names(nodes.iter().filter(differs)).map_or(Break(()), Continue)
    });
    waited.err()
}

fn code_of(request: &Request) -> Result<Option<JoinCode>, Error> {
    let code = request.code.as_deref().map(str::parse::<JoinCode>).transpose();
    code.map_err(Error::refused)
}

/// How a command changes the witness in `corosync.conf`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    Add,
    /// The old witness is not needed, and the votes that the engines expect do not change.
    Replace,
}

fn edited(
    cluster: &Cluster,
    request: &Request,
    change: Change,
) -> Result<(Vec<u8>, Device), Error> {
    if change == Change::Add {
        let token = Cmap::connect().and_then(|mut cmap| cmap.get_u32("runtime.config.totem.token"));
        let token = token
            .ok()
            .flatten()
            .ok_or_else(|| Error::refused("corosync does not report its token timeout"))?;
        return with_witness(&cluster.conf, request, token).map_err(Error::refused);
    }
    let edited = with_other_witness(&cluster.conf, request).map_err(Error::refused)?;
    if !is_ours() {
        return Err(Error::refused(
            "corosync-qdevice is the witness's client here. Change \
                    quorum.device.net.host in corosync.conf on all nodes, and restart that service",
        ));
    }
    cluster.require_this_release().map(|()| edited)
}

/// `credentials` contacts the witness, and returns the contents of their file. `note` receives a
/// line for the user if the nodes must restart.
fn job(
    cluster: &mut Cluster,
    (request, change): (&Request, Change),
    note: &mut dyn FnMut(String),
    credentials: impl FnOnce(&Device) -> io::Result<Vec<u8>>,
) -> Result<Job, Error> {
    let (new, device) = edited(cluster, request, change)?;
    let (host, port) = (device.host.clone(), device.port);
    if machine::is_own_or_node(&host, &cluster.conf) {
        return Err(Error::Refused(format!(
            "{host} is a node of this cluster; a witness must run on another host"
        )));
    }
    cluster.require(&cluster.nodes)?;
    let sbd = if change == Change::Add { sbd::for_witness(cluster, &new)? } else { None };
    let secret = credentials(&device).map_err(|error| {
        Error::Refused(format!(
            "cannot use the witness at {host}, TCP port {port}: {error}. Nothing was changed; \
             `quorate witness code` on that host prints the command with a new code"
        ))
    })?;
    let vote = Condition::Vote { host, port, limit: TIMEOUT + device.test_timeout };
    if let Some((_, Some(settings))) = sbd.as_ref().and_then(|it| it.restarts.first()) {
        note(format!(
            "With a witness, sbd needs a watchdog timeout of {} s, so the cluster restarts on one \
             node at a time. It then waits longer for the reset of a lost node.",
            settings.timeout_s
        ));
    }
    Ok(recipes::witness(cluster.start(), new, Secret(secret), vote, sbd.as_ref()))
}

/// Enrols the cluster, and runs the job that installs the witness.
pub(crate) fn install(request: &Request, change: Change) -> Result<String, Error> {
    // A code works only once, so it must not be used up if the cluster refuses the restarts.
    if change == Change::Add && sbd::is_used() {
        plan_install(request, change)?;
    }
    // The job is planned again if another one comes first, and then reuses the enrolment.
    let (code, mut enrolled, mut done) = (code_of(request)?, None, String::new());
    jobs::run(|cluster| {
        job(cluster, (request, change), &mut |it| eprintln!("{it}"), |device| {
            done = format!("all nodes have the vote of the witness {}", device.host);
            let credentials = enrolled.take().map_or_else(|| enrol(device, code), Ok)?;
            Ok(serde_json::to_vec(enrolled.insert(credentials))?)
        })
    })?;
    Ok(done)
}

pub(crate) fn plan_install(request: &Request, change: Change) -> Result<Plan, Error> {
    let code = code_of(request)?;
    let contact = |device: &Device| connect(device, code).map(|_| Vec::new());
    let mut note = None;
    let plan = Plan::of_job(|cluster| {
        job(cluster, (request, change), &mut |it| note = Some(it), contact)
    })?;
    Ok(plan.and(note).and(code.map(|_| "The code was not checked, because it works only once.")))
}

/// Gives a running cluster a witness.
pub fn add(request: &Request) -> Result<String, Error> {
    install(request, Change::Add)
}

/// Two such nodes need a witness: without one, a split would reset both.
pub(crate) fn fences_by_watchdog() -> Result<bool, Error> {
    let view = admin::query::cluster_state(&CibLocation::local(), machine::TOOL);
    // Until the node has joined a DC, its configuration may be outdated.
    let view = view.ok().filter(|view| view.sched.dc.is_some()).ok_or_else(|| {
        Error::Unknown(
            "cannot determine whether the two nodes fence by watchdog, which needs a witness: \
         Pacemaker does not run here, or has no DC yet. Nothing was changed. Repeat the command \
         when `crm status` shows this node online"
                .into(),
        )
    })?;
    let options = view.cib.descendants().find(|it| it.name() == "crm_config");
    Ok(options
        .is_some_and(|it| Values::without_rules(it).get(&FENCING_WATCHDOG_TIMEOUT) != Timeout(0)))
}

fn check_removal(conf: &[u8]) -> Result<(), Error> {
    if !is_configured(conf) {
        return Err(Error::refused("the cluster has no witness"));
    }
    let nodes = nodes::from_conf(conf)?;
    if nodes.len() == 2 && !base::paths::is_engine_only() && fences_by_watchdog()? {
        return Err(Error::refused(
            "the two nodes fence by watchdog, which is safe only with a witness. Add a \
                    fence device, and run `crm configure property stonith-watchdog-timeout=0` first. \
                    To use another witness, run `quorate cluster replace-witness`",
        ));
    }
    Ok(())
}

pub(crate) fn removal_job(cluster: &mut Cluster) -> Result<Job, Error> {
    check_removal(&cluster.conf)?;
    let new = without_witness(&cluster.conf).map_err(Error::refused)?;
    Ok(recipes::no_witness(cluster.start(), new))
}

/// Removes the quorum device from a running cluster.
pub fn remove() -> Result<String, Error> {
    jobs::run(removal_job)?;
    let conf = file::read().map_err(Error::PartlyDone)?;
    let nodes = nodes::from_conf(&conf).map_err(Error::after_change)?;
    Ok(match await_flag(&nodes, FLAG_QDEVICE_REGISTERED, false, TIMEOUT) {
        None => "the cluster has no witness any more".into(),
        Some(names) => format!(
            "the witness's vote no longer counts, but a client still runs on {names}; run \
             `systemctl disable --now corosync-qdevice` there"
        ),
    })
}

//! `quorate cluster add-witness`, `replace-witness` and `remove-witness`.
//!
//! The clients start from the new file. The engines load it only after every node has the vote, so
//! the cluster never counts on a vote that it does not get.

use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, Instant};

use admin::source::CibLocation;
use base::NodeId;
use cib::settings::{FENCING_WATCHDOG_TIMEOUT, Timeout, Values};
use corosync_client::cmap::Cmap;
use corosync_client::votequorum::{FLAG_QDEVICE_CAST_VOTE, FLAG_QDEVICE_REGISTERED, Votequorum};
use corosync_conf::file;
use corosync_conf::text::{Conf, EditError};
use corosync_conf::timeouts::Timeouts;
use witness::conf::{
    Device, Request, is_configured, with_other_witness, with_witness, without_witness,
};
use witness::wire::{Fault, Kind, Message, Tls};

use super::settings::{Credentials, is_ours};
use super::stream::{self, Stream};
use crate::code::JoinCode;
use crate::conf_commit::CommitMessage;
use crate::group::{self, Group};
use crate::tls::{self, Identity};
use crate::{machine, nodes, remove};

pub(super) const TIMEOUT: Duration = Duration::from_secs(10);

/// Gives the witness the timeouts for this token timeout. `corosync-qdevice` would not reload them.
pub(crate) fn with_timeouts(text: &[u8], token_ms: u32) -> Result<Vec<u8>, String> {
    let edit = || {
        let (mut conf, timeouts) = (Conf::parse(text)?, Timeouts::of_token(token_ms));
        if is_ours() && is_configured(text) {
            conf.set("quorum.device.timeout", &timeouts.witness.to_string())?;
            conf.set("quorum.device.sync_timeout", &timeouts.witness_sync.to_string())?;
        }
        Ok(conf.text())
    };
    edit().map_err(|error: EditError| error.to_string())
}

/// Connects to the witness and, with a code, enrols a new certificate.
fn enrol(device: &Device, code: Option<JoinCode>) -> io::Result<Credentials> {
    let mut stream = Stream::connect(&device.host, device.port, TIMEOUT)?;
    let until = Instant::now() + TIMEOUT;
    let ask = |stream: &mut Stream, request: Message| {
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
    };
    let cluster = Some(device.client.cluster.clone());
    let reply = ask(&mut stream, Message { cluster, ..Message::new(Kind::Preinit, Some(1)) })?;
    match (code, reply.tls.unwrap_or(Tls::Off)) {
        (None, Tls::Required) => Err(io::Error::other("it requires TLS, and so a code")),
        (None, _) => Ok(Credentials { tls: None }),
        (Some(_), Tls::Off) => Err(io::Error::other("it does not offer TLS")),
        (Some(code), _) => {
            let own = Identity::generate().map_err(io::Error::other)?;
            stream.send(&Message::new(Kind::StartTls, Some(2)))?;
            stream.start_tls(tls::connect_as(&own, code.fingerprint)?)?;
            let secret = Some(code.secret.number());
            ask(&mut stream, Message { secret, ..Message::new(Kind::Enrol, Some(3)) })?;
            Ok(Credentials { tls: Some((code.fingerprint, own)) })
        }
    }
}

/// Waits until `flag` has this value on all nodes. The error names the other nodes.
pub(super) fn await_flag(
    nodes: &BTreeMap<NodeId, String>,
    flag: u32,
    is_set: bool,
    limit: Duration,
) -> Result<(), String> {
    let until = Instant::now() + limit;
    loop {
        let mut engine = Votequorum::connect().ok();
        let mut holds = |id: NodeId| {
            let info = engine.as_mut().and_then(|engine| engine.info(id).ok());
            info.is_some_and(|info| (info.flags & flag != 0) == is_set)
        };
        let others = nodes.iter().filter(|(id, _)| !holds(**id)).map(|(_, name)| name.as_str());
        match Vec::from_iter(others) {
            others if others.is_empty() => return Ok(()),
            others if Instant::now() > until => return Err(others.join(", ")),
            _ => std::thread::sleep(Duration::from_millis(100)),
        }
    }
}

fn code_of(request: &Request) -> Result<Option<JoinCode>, String> {
    let code = request.code.as_deref().map(str::parse::<JoinCode>).transpose();
    code.map_err(|error| error.to_string())
}

/// Enrols the cluster, and writes the new file and the credentials on all nodes.
fn install(
    group: &mut Group,
    old: &[u8],
    new: &[u8],
    device: &Device,
    code: Option<JoinCode>,
) -> Result<(), String> {
    let (host, port) = (&device.host, device.port);
    if machine::is_own_or_node(host, old) {
        return Err(format!(
            "{host} is a node of this cluster; a witness must run on another host"
        ));
    }
    let shares = group.request_shares(&nodes::from_conf(old)?)?;
    let credentials = enrol(device, code).map_err(|error| {
        format!(
            "cannot use the witness at {host}, TCP port {port}: {error}. Nothing was changed; \
             `quorate witness code` on that host prints the command with a new code"
        )
    })?;
    let credentials = serde_json::to_vec(&credentials).map_err(|error| error.to_string())?;
    group.change_with_secret(old, new, &shares, &credentials, CommitMessage::NewWitness)
}

/// Gives a running cluster a witness.
pub fn add(request: &Request) -> Result<String, String> {
    let code = code_of(request)?;
    let mut group = Group::join()?;
    let token = Cmap::connect().and_then(|mut cmap| cmap.get_u32("runtime.config.totem.token"));
    let token = token.ok().flatten().ok_or("corosync does not report its token timeout")?;
    let old = file::read()?;
    let ((new, device), nodes) = (with_witness(&old, request, token)?, nodes::from_conf(&old)?);
    let (host, port) = (&device.host, device.port);
    install(&mut group, &old, &new, &device, code)?;
    let limit = TIMEOUT + device.test_timeout;
    if let Err(names) = await_flag(&nodes, FLAG_QDEVICE_CAST_VOTE, true, limit) {
        drop(group);
        let undone = Group::join().and_then(|mut it| it.change(&new, &old, &[], &mut |_| Ok(())));
        return Err(format!(
            "{names} got no vote from the witness. `journalctl -u quorate-member` there says why; \
             each node needs this release, and must reach TCP port {port} of {host}. {}",
            undone.map_or_else(
                |why| format!("Run `quorate cluster remove-witness` next: {why}"),
                |()| "The change was taken back".into()
            )
        ));
    }
    group::reload()?;
    Ok(format!("all nodes have the vote of the witness {host}"))
}

/// The nodes that lack the vote of the witness that their files name.
pub(super) fn without_vote(
    group: &mut Group,
    nodes: &BTreeMap<NodeId, String>,
) -> Result<Vec<String>, String> {
    let read = |reply| if let CommitMessage::HasVote(has) = reply { Some(has) } else { None };
    let replies =
        group.ask(nodes, &CommitMessage::InspectVote, TIMEOUT, read)?.map_err(|names| {
            format!("no reply from {names}; check that quorate-member runs this release there")
        })?;
    let lacking = replies.iter().filter(|(_, has_vote)| !has_vote);
    Ok(lacking.filter_map(|(peer, _)| nodes.get(&peer.node).cloned()).collect())
}

/// Moves a running cluster to another witness. The old one is not needed, and the votes that the
/// engines expect do not change.
pub(crate) fn replace(request: &Request) -> Result<String, String> {
    let (code, old) = (code_of(request)?, file::read()?);
    let ((new, device), nodes) = (with_other_witness(&old, request)?, nodes::from_conf(&old)?);
    let old_credentials = machine::files()?.witness.ok_or(
        "corosync-qdevice is the witness's client here. Change quorum.device.net.host in \
         corosync.conf on all nodes, and restart that service",
    )?;
    let mut group = Group::join()?;
    group.check_all_reachable(&nodes)?;
    // An earlier release could not report the result.
    without_vote(&mut group, &nodes).map_err(|why| format!("{why}. Nothing was changed"))?;
    install(&mut group, &old, &new, &device, code)?;
    // The nodes commit the change when its coordinator leaves.
    drop(group);
    let (mut group, until) = (Group::join()?, Instant::now() + TIMEOUT + device.test_timeout);
    let (host, port) = (&device.host, device.port);
    let why = loop {
        match without_vote(&mut group, &nodes) {
            Ok(names) if names.is_empty() => {
                group::reload()?;
                return Ok(format!("all nodes have the vote of the witness {host}"));
            }
            Ok(_) if Instant::now() < until => std::thread::sleep(Duration::from_millis(100)),
            Ok(names) => break format!("{} got no vote from the new witness", names.join(", ")),
            Err(why) => break why,
        }
    };
    let undone = group.request_shares(&nodes).and_then(|shares| {
        group.change_with_secret(&new, &old, &shares, &old_credentials, CommitMessage::NewWitness)
    });
    Err(format!(
        "{why}. `journalctl -u quorate-member` there says why; each node must reach TCP port \
         {port} of {host}. {}",
        undone.map_or_else(
            |why| format!("The nodes keep the new witness: {why}"),
            |()| "The change was taken back".into()
        )
    ))
}

/// Two such nodes need a witness: without one, a split would reset both.
pub(crate) fn fences_by_watchdog() -> Result<bool, String> {
    let view = admin::query::cluster_state(&CibLocation::local(), machine::TOOL);
    // Until the node has joined a DC, its configuration may be outdated.
    let view = view.ok().filter(|view| view.sched.dc.is_some()).ok_or(
        "cannot determine whether the two nodes fence by watchdog, which needs a witness: \
         Pacemaker does not run here, or has no DC yet. Nothing was changed. Repeat the command \
         when `crm status` shows this node online",
    )?;
    let options = view.cib.descendants().find(|it| it.name() == "crm_config");
    Ok(options
        .is_some_and(|it| Values::without_rules(it).get(&FENCING_WATCHDOG_TIMEOUT) != Timeout(0)))
}

/// Removes the quorum device from a running cluster.
pub fn remove() -> Result<String, String> {
    let old = file::read()?;
    if !is_configured(&old) {
        return Err("the cluster has no witness".into());
    }
    let nodes = nodes::from_conf(&old)?;
    if nodes.len() == 2 && !base::paths::is_engine_only() && fences_by_watchdog()? {
        return Err("the two nodes fence by watchdog, which is safe only with a witness. Add a \
                    fence device, and run `crm configure property stonith-watchdog-timeout=0` first. \
                    To use another witness, run `quorate cluster replace-witness`"
            .into());
    }
    let new = without_witness(&old).map_err(|error| error.to_string())?;
    let was_ours = is_ours();
    remove::change_and_reload(&mut Group::join()?, &old, &new, &[], &mut |_| Ok(()))?;
    let limit = if was_ours { TIMEOUT } else { Duration::ZERO };
    Ok(match await_flag(&nodes, FLAG_QDEVICE_REGISTERED, false, limit) {
        Ok(()) => "the cluster has no witness any more".into(),
        Err(names) => format!(
            "the witness's vote no longer counts, but a client still runs on {names}; run \
             `systemctl disable --now corosync-qdevice` there"
        ),
    })
}

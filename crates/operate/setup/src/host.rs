//! This host, as the node service sees it: systemd, sbd, Pacemaker and the witness's client.

use std::time::Duration;

use admin::source::CibLocation;
use corosync_client::cmap::Cmap;
use member::job::{Absence, Attempt, HostStep, JobId};
use member::nodes::Node;
use member::sbd::Settings;
use member::{Answer, Error, Host, Question};
use plans::jobs::Watch;
use plans::jobs::turns::{self, TurnRefusal};
use programs::Program;
use witness_daemons::client::voter;

use crate::machine::{self, TOOL};
use crate::message::Files;
use crate::sbd::{local, restart};
use crate::{fence, units};

/// How long one attempt waits for the cluster to become idle.
const IDLE_WAIT_S: u32 = 5;
/// Longer than the limits of a removal's steps.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(2 * 3600);

pub(crate) struct ThisHost;

impl Host for ThisHost {
    fn answer(&self, question: &Question) -> Answer {
        match question {
            Question::Measurements => Answer::Measurements(doctor::measurements_keys()),
            Question::Doctor => crate::health::answer(),
            Question::Check(confs) => Answer::Check(member::check_files(self, confs, None)),
            Question::Stop(request) => Answer::Stop(crate::stop::local::answer(request)),
            Question::Reach { params, limit, .. } => {
                Answer::Reach(agents::builtin::Endpoint::ask_once(params, *limit))
            }
            Question::Push { sealed, .. } => Answer::Push(push::answer(sealed)),
            Question::Vote => Answer::Vote(voter().has_vote()),
            Question::ForceVote(members) => {
                voter().force(members.iter().map(|it| it.id.0).collect());
                Answer::Vote(voter().has_vote())
            }
            Question::Sbd(question) => {
                let mut report = local::report(question);
                // A client that has just got new timeouts is about to reconnect.
                report.has_all_votes &= !voter().lacks_vote();
                Answer::Sbd(Box::new(report))
            }
        }
    }

    fn attempt(&self, job: JobId, step: &HostStep) -> Attempt {
        attempt(job, step).unwrap_or_else(failure)
    }

    fn rehearse(&self, step: &HostStep) -> Attempt {
        let check =
            |node, absence| turn_for(JobId::default(), node, absence, |_, _| Ok(Attempt::DONE));
        let result = match step {
            HostStep::TakeTurn(..) if base::paths::is_engine_only() => Ok(Attempt::DONE),
            HostStep::CheckTurn(node) => check(node, Absence::Restart),
            HostStep::TakeTurn(node, absence) => check(node, *absence),
            HostStep::AwaitOffline(node) => require_offline(&node.name).map(|()| Attempt::DONE),
            _ => Ok(Attempt::DONE),
        };
        result.unwrap_or_else(failure)
    }

    fn check(&self, conf: &[u8], key: &[u8]) -> Result<(), Error> {
        machine::check(&Files { conf: conf.to_vec(), ring_key: key.to_vec(), ..machine::files()? })
    }

    fn follow_files(&self, is_on_all_nodes: bool, changing: Option<&[u8]>) {
        voter().update(is_on_all_nodes, changing, local::reset_time_s);
    }

    fn erase(&self) -> Result<(), Error> {
        machine::erase()?;
        // systemd stops this process together with corosync, so waiting would deadlock.
        units::systemctl(&["--no-block", "stop", "corosync.service"])
    }

    fn begin_restart(&self, settings: Option<&Settings>) -> Result<(), Error> {
        restart::spawn(JobId::default(), settings)
    }

    fn remove_node(&self, name: &str) {
        let program = Program::applet("quorate").args(["cluster", "remove-on-request", "--", name]);
        if let Err(error) = program.status(REMOVAL_TIMEOUT) {
            eprintln!("cannot remove {name}: {error}");
        }
    }
}

fn failure(error: Error) -> Attempt {
    match error {
        Error::NotYet(why) | Error::Unknown(why) => Attempt::NotYet(why),
        Error::Refused(why) | Error::PartlyDone(why) => Attempt::Failed(why),
    }
}

fn attempt(job: JobId, step: &HostStep) -> Result<Attempt, Error> {
    Ok(match step {
        HostStep::TakeTurn(..) | HostStep::Drain(_) | HostStep::EndTurn | HostStep::Forget(_)
            if base::paths::is_engine_only() =>
        {
            Attempt::DONE
        }
        HostStep::CheckTurn(node) => {
            turn_for(job, node, Absence::Restart, |_, _| Ok(Attempt::DONE))?
        }
        HostStep::TakeTurn(node, absence) => turn_for(job, node, *absence, write)?,
        HostStep::Drain(Node { name, .. }) | HostStep::DrainByForce(Node { name, .. }) => {
            let mut watch = watch()?;
            let is_forced = matches!(step, HostStep::DrainByForce(_));
            let drain = if is_forced { turns::drain_by_force } else { turns::drain_for_job };
            match drain(&watch.snapshot, name, &job.to_string()) {
                Ok(None) => Attempt::DONE,
                Ok(Some(cib)) => {
                    write(&mut watch, &cib)?;
                    Attempt::Busy(format!("{name} stops its resources"))
                }
                Err(refusal) => refused_turn(name, refusal),
            }
        }
        HostStep::EndTurn => {
            let mut watch = watch()?;
            let cib = turns::end_for_job(&watch.snapshot, &job.to_string());
            write(&mut watch, &cib)?
        }
        HostStep::AwaitOnline(node) if is_online(node) => Attempt::DONE,
        HostStep::AwaitOnline(node) => Attempt::NotYet(format!("{} is not online", node.name)),
        HostStep::AwaitOffline(node) => {
            require_offline(&node.name).map(|()| Attempt::lost(node))?
        }
        HostStep::StopServices => {
            Attempt::of(local::check_can_stop().and_then(|()| machine::stop()))
        }
        HostStep::Forget(Node { name, .. }) => match forget(name) {
            Ok(()) => Attempt::DONE,
            Err(error) => Attempt::NotYet(format!(
                "{name} was removed from corosync.conf, but not from the CIB: {error}. Run \
                     `crm_node --force --remove {name}`"
            )),
        },
        HostStep::EditOptions(edit) => {
            watch()?;
            Attempt::Done(fence::edit_cib(|cib| edit.apply(cib))?)
        }
        HostStep::WriteHeader(it) => Attempt::of(local::initialize(&it.disk, it.timeouts)),
        HostStep::Restart(node, wanted) => restart_once(job, node, wanted.as_ref())?,
    })
}

fn not_yet(error: plans::Error) -> Error {
    let node = machine::node_name();
    Error::NotYet(format!("{error} Check `systemctl status pacemaker` on {node}"))
}

/// Another node's CIB may replace this one, unless the node has quorum and has joined a DC. Two
/// partitions that have just merged are idle only after the join.
fn watch() -> Result<Watch, Error> {
    let mut watch = Watch::open(&CibLocation::local()).map_err(not_yet)?;
    if watch.snapshot.idle_for.is_none() {
        watch.until_idle(IDLE_WAIT_S, &mut |_| {}).map_err(not_yet)?;
    }
    if !watch.snapshot.can_decide() {
        let what = watch.snapshot.activity();
        return Err(Error::NotYet(format!("the cluster waits for {what}; see `quorate status`")));
    }
    Ok(watch)
}

fn write(watch: &mut Watch, cib: &xml::Element) -> Result<Attempt, Error> {
    let is_written = watch.write(cib).map_err(not_yet)?;
    Ok(if is_written { Attempt::DONE } else { Attempt::Busy("the CIB is changing".into()) })
}

/// Calls `then` with the CIB in which the job has the turn, if the cluster can do without the node.
fn turn_for(
    job: JobId,
    node: &Node,
    absence: Absence,
    then: fn(&mut Watch, &xml::Element) -> Result<Attempt, Error>,
) -> Result<Attempt, Error> {
    let (mut watch, name) = (watch()?, &node.name);
    match turns::take_for_job(&watch.snapshot, name, &job.to_string(), absence) {
        // The restart would start a Pacemaker that an administrator has stopped.
        Ok(_) if absence == Absence::Restart && !turns::is_online(&watch.snapshot, name) => {
            Ok(Attempt::NotYet(format!("Pacemaker is not online on {name}; see `quorate status`")))
        }
        Ok(cib) => then(&mut watch, &cib),
        Err(refusal) => Ok(refused_turn(name, refusal)),
    }
}

fn refused_turn(node: &str, refusal: TurnRefusal) -> Attempt {
    match refusal {
        TurnRefusal::Busy(why) => Attempt::Busy(why),
        TurnRefusal::Needed(why) => {
            Attempt::NotYet(format!("the cluster cannot do without {node} now. {why}"))
        }
    }
}

/// A DC that is integrating its nodes may write the node back just after its removal.
fn forget(name: &str) -> Result<(), Error> {
    admin::nodes::purge(&CibLocation::local(), TOOL, name).map_err(Error::refused)?;
    let mut watch = Watch::open(&CibLocation::local()).map_err(not_yet)?;
    watch.until_idle(IDLE_WAIT_S, &mut |_| {}).map_err(not_yet)?;
    watch
        .snapshot
        .model
        .node(name)
        .map_or(Ok(()), |_| Err(Error::NotYet("the DC has added it again".into())))
}

/// Without a local Pacemaker, the membership decides.
fn is_online(node: &Node) -> bool {
    let status = || Cmap::connect()?.get_str(&format!("runtime.members.{}.status", node.id));
    match admin::query::cluster_state(&CibLocation::local(), TOOL) {
        Ok(view) => view.has_joined(&node.name),
        Err(_) => status().is_ok_and(|it| it.as_deref() == Some("joined")),
    }
}

fn require_offline(name: &str) -> Result<(), Error> {
    let view = admin::query::cluster_state(&CibLocation::local(), TOOL).map_err(|rc| {
        Error::Unknown(format!(
            "cannot determine whether {name} is powered off ({rc}). Check it, then repeat with --force"
        ))
    })?;
    if view.sched.dc.is_some() && !view.has_joined(name) && !view.is_unclean(name) {
        return Ok(());
    }
    Err(Error::NotYet(format!(
        "{name} was lost and not fenced, so it may still run its resources. Make sure that it is \
         powered off, then run `stonith_admin --confirm {name}` or repeat with --force"
    )))
}

/// After a power cut, the restart begins again.
fn restart_once(job: JobId, node: &Node, wanted: Option<&Settings>) -> Result<Attempt, Error> {
    let report = local::report(&Default::default());
    if report.is_restarting || restart::was_begun_by(job) {
        return Ok(Attempt::after_restart(node, wanted, &report));
    }
    match turn_for(job, node, Absence::Restart, write)? {
        Attempt::Done(_) => restart::spawn(job, wanted)?,
        other => return Ok(other),
    }
    Ok(Attempt::Busy(format!("{} restarts", node.name)))
}

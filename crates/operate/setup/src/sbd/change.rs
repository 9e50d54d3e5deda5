//! Makes the jobs that change sbd on all nodes. Each starts from what the nodes report, so
//! repeating a command finishes one that has failed.

use std::time::Duration;

use admin::review::Force;
use cib::settings::{HAVE_WATCHDOG, NO_QUORUM_POLICY, NoQuorum, Values};
use corosync_conf::file;
use corosync_conf::text::Conf;
use corosync_conf::timeouts::Timeouts;
use member::files::FileTransaction;
use member::job::Job;
use member::job::recipes::{self, SbdOrder};
use member::sbd::{
    Change, Disks, Edit, Plan, Question, Report, Request, State, check_votes, is_too_short,
    options, why_sbd_must_run,
};
use member::{Answer, Cluster, Error};
use pacemaker_client::sbd::DiskTimeouts;
use xml::Element;

use super::local;
use crate::fence::host::SOFTDOG;
use crate::fence::{self, added};
use crate::{jobs, machine};

/// A node reads its disks before it replies.
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

/// Receives a line for each step.
pub type Progress<'a> = &'a dyn Fn(&str);

fn timeouts_of(conf: &[u8]) -> Result<Timeouts, Error> {
    Conf::parse(conf).map(|conf| Timeouts::of_conf(&conf)).map_err(Error::refused)
}

/// The reports, in the order of the restarts.
fn ask(cluster: &mut Cluster, question: Question) -> Result<Vec<(String, Report)>, Error> {
    let (nodes, own) = (cluster.nodes.clone(), cluster.own().name);
    let answers = cluster.ask(&nodes, &member::Question::Sbd(question), REPLY_TIMEOUT)?;
    let mut reports = Vec::from_iter(answers.into_iter().filter_map(|(node, answer)| {
        if let Answer::Sbd(report) = answer { Some((node.name, *report)) } else { None }
    }));
    // An sbd with another node's name resets its host when that node stops, so it restarts first.
    // This node restarts last.
    reports.sort_by_key(|(name, it)| (!it.has_wrong_name, *name == own));
    Ok(reports)
}

/// The report of each node, by name.
pub fn reports(question: &Question) -> Result<Vec<(String, Report)>, Error> {
    ask(&mut Cluster::connect()?, question.clone())
}

fn read_cib() -> Result<Element, Error> {
    fence::read(&mut fence::source()?)
}

/// The change that fits the token timeout in `conf`.
fn plan(cluster: &mut Cluster, request: &Request, conf: &[u8]) -> Result<(Plan, Change), Error> {
    let first = ask(cluster, Question::default())?;
    let (disks, cib) = (request.disks(&first).map_err(Error::refused)?, read_cib()?);
    let votes = admin::problems::votes();
    let votes = votes.ok_or_else(|| Error::Unknown("corosync does not report its votes".into()))?;
    if request.disks == Disks::Set(Vec::new()) {
        let policy = Values::without_rules(&cib).get(&NO_QUORUM_POLICY);
        check_votes(first.len(), votes, policy == NoQuorum::Ignore).map_err(Error::refused)?;
    }
    let reports = ask(
        cluster,
        Question { disks: disks.clone(), watchdog: request.watchdog.clone(), about_reload: false },
    )?;
    let plan =
        Plan::new(request, disks, &reports, &timeouts_of(conf)?, &cib).map_err(Error::refused)?;
    let has_race = reports.len() == 2 && votes.needed <= votes.expected / 2;
    let survivor = reports.iter().map(|(name, _)| name.as_str()).min().filter(|_| has_race);
    let change = Change::new(&plan, &cluster.nodes, &reports, survivor);
    Ok((plan, change))
}

/// Each restart has its own forecast. This is the one for the fencing that is enabled afterwards.
fn check_fencing(change: &Change, force: Force, progress: Progress) -> Result<(), Error> {
    let edit = |cib: &Element| {
        let mut cib = cib.clone();
        let mut edits = [&change.first_edit].into_iter().chain(&change.last_edit);
        edits.try_for_each(|it| it.apply(&mut cib).map(drop)).ok()?;
        // The DC sets this when it runs sbd.
        options::set_option(&mut cib, [HAVE_WATCHDOG.name(); 2], Some("true"));
        Some(cib)
    };
    fence::reaction_to(force, edit)?.fencing_notes().iter().for_each(|it| progress(it));
    Ok(())
}

/// `result` describes the state after the job.
fn job(
    cluster: &mut Cluster,
    (request, force): (&Request, Force),
    progress: Progress,
    result: &mut String,
) -> Result<Job, Error> {
    let start = cluster.start();
    let (plan, change) = plan(cluster, request, &start.conf)?;
    check_fencing(&change, force, progress)?;
    for (node, settings) in &plan.restarts {
        let is_software = settings.watchdog.driver.as_deref() == Some(SOFTDOG);
        let weak = if is_software { ", which fails if the kernel hangs" } else { "" };
        progress(&format!("{node}: will use the watchdog {}{weak}", settings.watchdog.device));
    }
    let DiskTimeouts { watchdog_s, msgwait_s, .. } = plan.timeouts;
    *result = format!(
        "sbd's watchdog timeout is {watchdog_s} s; a lost node counts as reset after {msgwait_s} s"
    );
    Ok(recipes::sbd("configure sbd", start, &change))
}

pub(crate) fn plan_change(
    request: &Request,
    force: Force,
    progress: Progress,
) -> Result<crate::plan::Plan, Error> {
    let mut result = String::new();
    let plan =
        crate::plan::Plan::of_job(|cluster| job(cluster, (request, force), progress, &mut result))?;
    Ok(plan.and([format!("Afterwards, {result}.")]))
}

/// Sets sbd up, or changes it. Nodes whose settings change restart, one at a time.
pub fn change(request: &Request, force: Force, progress: Progress) -> Result<(), Error> {
    let mut result = String::new();
    jobs::run_with_notes(progress, |cluster| {
        job(cluster, (request, force), progress, &mut result)
    })?;
    progress(&result);
    let without = added::without_device(&read_cib().map_err(Error::after_change)?);
    if !without.is_empty() {
        progress(&format!("still without a fence device: {}", without.join(", ")));
    }
    Ok(())
}

/// Whether this node or the DC runs sbd.
pub fn is_used() -> bool {
    pacemaker_client::sbd::pid().is_some()
        || read_cib().is_ok_and(|cib| Values::without_rules(&cib).get(&HAVE_WATCHDOG))
}

/// How sbd follows the token timeout in `conf`.
pub(crate) fn for_token(cluster: &mut Cluster, conf: &[u8]) -> Result<SbdOrder, Error> {
    if !is_used() {
        return Ok(SbdOrder::Unused);
    }
    let (old, new) = (timeouts_of(&cluster.conf)?, timeouts_of(conf)?);
    let request = Request { has_new_token: new.token != old.token, ..Request::default() };
    let (_, change) = plan(cluster, &request, conf)?;
    let grows = new.watchdog_s > old.watchdog_s;
    Ok(if grows { SbdOrder::Before(change) } else { SbdOrder::After(change) })
}

/// How sbd must change before the cluster gets the witness in `conf`, if at all.
pub(crate) fn for_witness(cluster: &mut Cluster, conf: &[u8]) -> Result<Option<Change>, Error> {
    if !is_used() {
        return Ok(None);
    }
    let disks = Request::default().disks(&ask(cluster, Question::default())?).unwrap_or_default();
    if !is_too_short(&ask(cluster, Question { disks, ..Question::default() })?, &timeouts_of(conf)?)
    {
        return Ok(None);
    }
    plan(cluster, &Request::default(), conf).map(|(_, change)| Some(change))
}

/// Stops using sbd.
pub fn purge(progress: Progress) -> Result<(), Error> {
    jobs::run_with_notes(progress, |cluster| {
        let reports = ask(cluster, Question::default())?;
        let (change, before) = (Change::purge(&cluster.nodes, &reports), read_cib()?);
        let mut after = before.clone();
        change.first_edit.apply(&mut after)?;
        if change.restarts.is_empty() && before == after {
            return Err(Error::refused("the cluster does not use sbd"));
        }
        if let Some((node, _)) = reports.iter().find(|(_, it)| it.stays_armed) {
            return Err(Error::refused(why_sbd_must_run(node)));
        }
        Ok(recipes::sbd("remove sbd", cluster.start(), &change))
    })
}

/// The plan for a host that is the only node of its cluster.
fn plan_alone(request: &Request, conf: &[u8]) -> Result<(Plan, Report), Error> {
    let disks = request.disks(&[]).map_err(Error::refused)?;
    let ask =
        |watchdog| local::report(&Question { disks: disks.clone(), watchdog, about_reload: false });
    let mut report = ask(request.watchdog.clone());
    // As crmsh does.
    if report.watchdog.is_err() && request.watchdog.is_none() && report.state == State::Stopped {
        report.watchdog = ask(Some(SOFTDOG.into())).watchdog.or(report.watchdog);
    }
    let reports = [(machine::name_in(conf), report.clone())];
    let plan = Plan::new(request, disks, &reports, &timeouts_of(conf)?, &Element::new("cib"))
        .map_err(Error::refused)?;
    Ok((plan, report))
}

/// For the first node of a new cluster with `conf`: initializes the disks, and returns the contents
/// of the settings file without writing it.
pub fn prepare(request: &Request, conf: &[u8]) -> Result<Vec<u8>, Error> {
    let (plan, report) = plan_alone(request, conf)?;
    plan.disks
        .iter()
        .try_for_each(|disk| local::initialize(disk, plan.timeouts))
        .map_err(Error::PartlyDone)?;
    let settings = plan.restarts.first().map_or(&report.settings, |(_, it)| it);
    Ok(settings.written_to(&std::fs::read(super::settings_path()).unwrap_or_default()))
}

/// As [`prepare`], for a stopped node that has its `corosync.conf`. Also writes the settings.
pub fn write(request: &Request) -> Result<(), Error> {
    let conf = file::read().map_err(Error::refused)?;
    let files = super::restart::files(&prepare(request, &conf)?, &conf);
    let applied = FileTransaction::stage(&files).and_then(FileTransaction::apply);
    applied.map_err(Error::after_change)?.commit();
    crate::units::systemctl(&["enable", "--quiet", super::UNIT])
}

/// Turns fencing on, once the node of [`prepare`] runs. The next node would cause a fence race.
pub fn enable(request: &Request) -> Result<(), Error> {
    let (plan, report) = plan_alone(request, &file::read().map_err(Error::refused)?)?;
    if !report.runs() {
        return Err(Error::refused(
            "sbd is not running; run the stage sbd before the stage cluster",
        ));
    }
    let edit = Edit::Finish { plan, survivor: Some(machine::node_name()) };
    fence::edit_cib(|cib| edit.apply(cib)).map(drop)
}

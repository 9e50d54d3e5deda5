//! Changes sbd on all nodes of a running cluster. Every step starts from what the nodes report, so
//! repeating a command finishes an interrupted one.

use std::time::{Duration, Instant};

use admin::source::CibLocation;
use base::NodeId;
use cib::settings::{HAVE_WATCHDOG, MAINTENANCE_MODE, NO_QUORUM_POLICY, NoQuorum, Values};
use corosync_conf::file;
use corosync_conf::text::Conf;
use corosync_conf::timeouts::{RACE_DELAY_S, Timeouts};
use pacemaker_client::sbd::DiskTimeouts;
use status::View;
use status::problems::Votes;
use xml::Element;

use super::local::{self, Question, Report, State};
use super::options;
use super::plan::{self, Disks, Plan, Reports, Request};
use super::settings::Settings;
use crate::conf_commit::CommitMessage;
use crate::fence::host::SOFTDOG;
use crate::fence::{self, added};
use crate::group::Group;
use crate::machine::{self, TOOL};
use crate::nodes;

/// A node reads its disks before it replies.
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);
/// For all nodes to be online with all votes, or to have their slots.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// systemd's limit for stopping Pacemaker, which includes moving the resources.
const RESTART_TIMEOUT: Duration = Duration::from_secs(30 * 60);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Receives a line for each step.
pub type Progress<'a> = &'a dyn Fn(&str);

fn timeouts_of(conf: &[u8]) -> Result<Timeouts, String> {
    Conf::parse(conf).map(|conf| Timeouts::of_conf(&conf)).map_err(|error| error.to_string())
}

fn ask(group: &mut Group, question: &Question) -> Result<Vec<(String, Report)>, String> {
    let nodes = nodes::from_conf(&file::read()?)?;
    if let Some((_, name)) = nodes.iter().find(|(id, _)| !group.has_participant(**id)) {
        return Err(format!(
            "cannot reach {name}; run `systemctl start pacemaker quorate-member` there"
        ));
    }
    let own = group.own;
    let read = |reply| match reply {
        CommitMessage::SbdReport(node, pid, report) if (node, pid) == (own.node.0, own.pid) => {
            Some(*report)
        }
        _ => None,
    };
    let request = CommitMessage::InspectSbd(question.clone());
    let mut replies = group.ask(&nodes, &request, REPLY_TIMEOUT, read)?.map_err(|names| {
        format!("no reply from {names}; check that quorate-member runs this release there")
    })?;
    // An sbd with another node's name resets its host when that node stops, so it restarts first.
    // This node restarts last.
    replies.sort_by_key(|(peer, it): &(_, Report)| {
        (!it.has_wrong_name, peer.node == own.node, peer.node)
    });
    let named = |(peer, report): (crate::conf_commit::Peer, _)| {
        Some((nodes.get(&peer.node)?.clone(), report))
    };
    Ok(replies.into_iter().filter_map(named).collect())
}

/// The report of each node, by name.
pub fn reports(question: &Question) -> Result<Vec<(String, Report)>, String> {
    ask(&mut Group::join()?, question)
}

/// Repeats `attempt` until it succeeds or `limit` has passed.
fn retry<T>(limit: Duration, mut attempt: impl FnMut() -> Result<T, String>) -> Result<T, String> {
    let until = Instant::now() + limit;
    loop {
        match attempt() {
            Err(_) if Instant::now() < until => std::thread::sleep(POLL_INTERVAL),
            result => return result,
        }
    }
}

fn read_cib() -> Result<Element, String> {
    fence::read(&mut fence::source()?)
}

fn edit_cib<T>(edit: impl FnOnce(&mut Element) -> T) -> Result<T, String> {
    let mut source = fence::source()?;
    let before = fence::read(&mut source)?;
    let mut after = before.clone();
    let result = edit(&mut after);
    admin::change::commit(&mut source, &before, &after).map_err(|error| error.to_string())?;
    Ok(result)
}

fn votes() -> Result<Votes, String> {
    admin::problems::votes().ok_or("corosync does not report its votes".into())
}

fn id_of(node: &str) -> Result<NodeId, String> {
    let found = nodes::from_conf(&file::read()?)?.into_iter().find(|(_, name)| name == node);
    found.map(|(id, _)| id).ok_or(format!("{node} is no longer in corosync.conf"))
}

/// Checks that the cluster would keep its quorum and move the resources if `node` stopped now.
fn check_restart(node: &str, reports: &Reports) -> Result<(), String> {
    let view = View::new(read_cib()?, status::clock::now(), None);
    for (name, report) in reports {
        if report.is_restarting {
            return Err(format!("{name} is still restarting; repeat the command later"));
        }
        if !report.has_all_votes {
            return Err(format!(
                "{name} lacks a vote of a node or the witness; see `quorate status`"
            ));
        }
    }
    let members =
        view.sched.nodes.iter().filter(|it| it.kind == scheduler::model::NodeKind::Cluster);
    if members.clone().filter(|it| view.has_joined(&it.name)).count() < reports.len() {
        return Err("Pacemaker is not online on all nodes; see `quorate status`".into());
    }
    if Values::without_rules(&view.cib).get(&MAINTENANCE_MODE)
        || members.clone().any(|it| it.maintenance)
    {
        return Err(
            "in maintenance, resources cannot move off a node that restarts; end it first".into()
        );
    }
    let (votes, own) = (votes()?, admin::problems::votes_of(id_of(node)?.0).unwrap_or(1));
    if reports.len() > 1 && votes.total.saturating_sub(own) < votes.needed {
        return Err(format!(
            "the cluster would lose quorum while {node} restarts. Add a witness, or set `two_node: \
             1` in corosync.conf"
        ));
    }
    Ok(())
}

/// Restarts one node, and waits until it is back.
fn restart(node: &str, wanted: Option<&Settings>, progress: Progress) -> Result<(), String> {
    admin::wait_idle::wait(&CibLocation::local(), TOOL, RESTART_TIMEOUT)
        .map_err(|error| error.to_string())?;
    let question = Question::default();
    retry(READY_TIMEOUT, || {
        let mut group = Group::join()?;
        // A witness's client that has just got new timeouts is about to reconnect.
        ask(&mut group, &question)?;
        std::thread::sleep(POLL_INTERVAL);
        check_restart(node, &ask(&mut group, &question)?)?;
        let id = id_of(node)?;
        let request = CommitMessage::RestartSbd(id.0, wanted.cloned());
        let read = |reply| if let CommitMessage::SbdRestarts(it) = reply { Some(it) } else { None };
        let replies = group.ask(&[(id, node.to_owned())].into(), &request, REPLY_TIMEOUT, read)?;
        let replies = replies.map_err(|name| format!("no reply from {name}"))?;
        replies.into_iter().try_for_each(|(_, result)| result)
    })?;
    progress(&format!("{node}: moving its resources away, and restarting the cluster services"));
    let report = retry(RESTART_TIMEOUT, || {
        // The node's own corosync may be the one that is down.
        if let Some(why) = local::failure().filter(|_| node == machine::node_name()) {
            return Ok(Err(why));
        }
        let found =
            reports(&question)?.into_iter().find(|(name, it)| name == node && !it.is_restarting);
        let (_, report) = found.ok_or(format!("{node} has not finished its restart"))?;
        Ok(report.failure.clone().map_or(Ok(report), Err))
    })?;
    let report = report.map_err(|why| format!("{node}: {why}"))?;
    if report.runs().then_some(&report.settings) != wanted {
        return Err(format!(
            "{node} does not use the new settings; see `journalctl -u quorate-sbd-restart` there"
        ));
    }
    progress(&format!("{node}: online, {} sbd", if report.runs() { "with" } else { "without" }));
    Ok(())
}

fn unfinished(why: String) -> String {
    format!("{why}. The change is not complete; repeat the command to finish it")
}

/// Gives each disk these timeouts, and checks that all nodes see the result.
fn write_headers(disks: &[String], wanted: DiskTimeouts, progress: Progress) -> Result<(), String> {
    let question = Question { disks: disks.to_vec(), watchdog: None };
    let check = || {
        let mut reports = reports(&question)?;
        // A node that is not part of the change need not see the disks.
        reports.retain(|(_, it)| it.disks.iter().all(Result::is_ok));
        let headers = plan::headers(disks, &reports)?;
        for (disk, header) in disks.iter().zip(&headers) {
            let watching =
                reports.iter().filter(|(_, it)| it.runs() && it.settings.disks.contains(disk));
            let (has, needs) = (header.map_or(0, |it| it.nodes.len()), watching.count());
            if has < needs {
                return Err(format!("only {has} of {needs} nodes have a slot on {disk}"));
            }
        }
        Ok(Vec::from_iter(headers.into_iter().map(|it| it.map(|it| it.timeouts))))
    };
    let mut current = retry(READY_TIMEOUT, check)?;
    for (at, disk) in disks.iter().enumerate() {
        let old = current.get(at).copied().flatten();
        if old != Some(wanted) {
            local::initialize(disk, wanted)?;
            current = retry(if old.is_some() { READY_TIMEOUT } else { Duration::ZERO }, check)?;
            progress(&format!(
                "{disk}: all nodes see its header, with a watchdog timeout of {} s and a msgwait of \
                 {} s",
                wanted.watchdog_s, wanted.msgwait_s
            ));
        }
    }
    Ok(())
}

/// The reports, once a restart that an interrupted command began has ended.
fn settled_reports(progress: Progress) -> Result<Vec<(String, Report)>, String> {
    let attempt = || {
        let all = reports(&Question::default())?;
        let busy = all.iter().find(|(_, it)| it.is_restarting).map(|(name, _)| name.clone());
        busy.map_or(Ok(all), |name| Err(format!("{name} is still restarting")))
    };
    // Without corosync on this node, there is nothing to wait for.
    Group::join()?;
    attempt().or_else(|_| {
        progress(&format!("waiting up to {} s for all nodes", READY_TIMEOUT.as_secs()));
        retry(READY_TIMEOUT, attempt)
    })
}

fn plan(
    request: &Request,
    derived: &Timeouts,
    progress: Progress,
) -> Result<(Plan, Vec<(String, Report)>), String> {
    let first = settled_reports(progress)?;
    let (disks, cib) = (request.disks(&first)?, read_cib()?);
    if request.disks == Disks::Set(Vec::new()) {
        let policy = Values::without_rules(&cib).get(&NO_QUORUM_POLICY);
        plan::check_votes(first.len(), votes()?, policy == NoQuorum::Ignore)?;
    }
    let reports = reports(&Question { disks: disks.clone(), watchdog: request.watchdog.clone() })?;
    let plan = Plan::new(request, disks, &reports, derived, &cib)?;
    Ok((plan, reports))
}

fn perform(plan: &Plan, reports: &Reports, progress: Progress) -> Result<(), String> {
    for (node, _) in &plan.restarts {
        // A node that has just come back needs some seconds for the witness's vote.
        retry(Duration::from_secs(10), || {
            check_restart(node, &self::reports(&Question::default())?)
        })?;
    }
    let votes = votes()?;
    let has_race = reports.len() == 2 && votes.needed <= votes.expected / 2;
    let survivor = reports.iter().map(|(name, _)| name.as_str()).min().filter(|_| has_race);
    let steps = || {
        edit_cib(|cib| plan.begin(cib))?;
        let interim = DiskTimeouts { msgwait_s: plan.interim_wait_s, ..plan.timeouts };
        write_headers(&plan.disks, interim, progress)?;
        plan.restarts.iter().try_for_each(|(node, it)| restart(node, Some(it), progress))?;
        write_headers(&plan.disks, plan.timeouts, progress)?;
        edit_cib(|cib| {
            let is_new = options::devices(cib).next().is_none();
            plan.finish(cib, survivor);
            is_new && options::devices(cib).next().is_some()
        })
    };
    if let (true, Some(node)) = (steps().map_err(unfinished)?, survivor) {
        progress(&format!(
            "fencing {node} is delayed by {RACE_DELAY_S} s, so {node} survives if the two nodes \
             lose contact"
        ));
    }
    let DiskTimeouts { watchdog_s, msgwait_s, .. } = plan.timeouts;
    progress(&format!(
        "sbd's watchdog timeout is {watchdog_s} s; a lost node counts as reset after {msgwait_s} s"
    ));
    Ok(())
}

/// Sets sbd up, or changes it. Nodes whose settings change restart, one at a time.
pub fn change(request: &Request, progress: Progress) -> Result<(), String> {
    let (plan, reports) = plan(request, &timeouts_of(&file::read()?)?, progress)?;
    for (node, settings) in &plan.restarts {
        let is_software = settings.watchdog.driver.as_deref() == Some(SOFTDOG);
        let weak = if is_software { ", which fails if the kernel hangs" } else { "" };
        progress(&format!("{node}: will use the watchdog {}{weak}", settings.watchdog.device));
    }
    perform(&plan, &reports, progress)?;
    let without = added::without_device(&read_cib()?);
    if !without.is_empty() {
        progress(&format!("still without a fence device: {}", without.join(", ")));
    }
    Ok(())
}

/// Whether this node or the DC runs sbd.
pub(crate) fn is_used() -> bool {
    pacemaker_client::sbd::pid().is_some()
        || read_cib().is_ok_and(|cib| Values::without_rules(&cib).get(&HAVE_WATCHDOG))
}

/// Adapts sbd to a `corosync.conf` that `install` puts into use. A longer watchdog timeout comes
/// before that, and a shorter one after it.
pub(crate) fn follow(
    conf: &[u8],
    install: &mut dyn FnMut() -> Result<(), String>,
    progress: Progress,
) -> Result<(), String> {
    let (request, new) = (Request::default(), timeouts_of(conf)?);
    let (plan, reports) = plan(&request, &new, progress)?;
    if new.watchdog_s > timeouts_of(&file::read()?)?.watchdog_s {
        return perform(&plan, &reports, progress).and_then(|()| install().map_err(unfinished));
    }
    install()?;
    perform(&plan, &reports, progress)
}

/// Stops using sbd.
pub fn purge(progress: Progress) -> Result<(), String> {
    let reports = settled_reports(progress)?;
    let running = Vec::from_iter(reports.iter().filter(|(_, it)| it.runs()).map(|(name, _)| name));
    let (before, mut after) = (read_cib()?, read_cib()?);
    options::remove(&mut after)?;
    if running.is_empty() && before.child("configuration") == after.child("configuration") {
        return Err("the cluster does not use sbd".into());
    }
    if let Some((node, _)) = reports.iter().find(|(_, it)| it.stays_armed) {
        return Err(local::why_sbd_must_run(node));
    }
    running.iter().try_for_each(|node| check_restart(node, &reports))?;
    if edit_cib(options::remove)?? {
        progress(
            "fencing is now off (stonith-enabled=false), so a split network can destroy data; \
             `quorate cluster add-fence` sets it up again",
        );
    }
    running.iter().try_for_each(|node| restart(node, None, progress)).map_err(unfinished)
}

/// The plan for a host that is the only node of its cluster.
fn plan_alone(request: &Request, conf: &[u8]) -> Result<(Plan, Report), String> {
    let disks = request.disks(&[])?;
    let ask = |watchdog| local::report(&Question { disks: disks.clone(), watchdog });
    let mut report = ask(request.watchdog.clone());
    // As crmsh does.
    if report.watchdog.is_err() && request.watchdog.is_none() && report.state == State::Stopped {
        report.watchdog = ask(Some(SOFTDOG.into())).watchdog.or(report.watchdog);
    }
    let reports = [(machine::name_in(conf), report.clone())];
    let plan = Plan::new(request, disks, &reports, &timeouts_of(conf)?, &Element::new("cib"))?;
    Ok((plan, report))
}

/// For the first node of a new cluster with `conf`: initializes the disks, and returns the contents
/// of the settings file without writing it.
pub fn prepare(request: &Request, conf: &[u8]) -> Result<Vec<u8>, String> {
    let (plan, report) = plan_alone(request, conf)?;
    for (disk, header) in plan.disks.iter().zip(&report.disks) {
        if !matches!(header, Ok(Some(it)) if it.timeouts == plan.timeouts) {
            local::initialize(disk, plan.timeouts)?;
        }
    }
    let settings = plan.restarts.first().map_or(&report.settings, |(_, it)| it);
    Ok(settings.written_to(&std::fs::read(super::settings_path()).unwrap_or_default()))
}

/// As [`prepare`], for a stopped node that has its `corosync.conf`. Also writes the settings.
pub fn write(request: &Request) -> Result<(), String> {
    let conf = file::read()?;
    let files = super::restart::files(&prepare(request, &conf)?, &conf);
    crate::files::FileTransaction::stage(&files)?.apply()?.commit();
    crate::units::systemctl(&["enable", "--quiet", super::UNIT])
}

/// Turns fencing on, once the node of [`prepare`] runs. The next node would cause a fence race.
pub fn enable(request: &Request) -> Result<(), String> {
    let (plan, report) = plan_alone(request, &file::read()?)?;
    if !report.runs() {
        return Err("sbd is not running; run the stage sbd before the stage cluster".into());
    }
    edit_cib(|cib| plan.finish(cib, Some(&machine::node_name())))
}

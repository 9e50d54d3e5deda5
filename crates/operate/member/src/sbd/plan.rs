//! Decides whether a change of sbd is safe, and in which order to make it. No I/O.
//!
//! The other nodes must always wait longer than any node needs to reset itself. So the wait is
//! raised before the first restart, and lowered after the last.

use corosync_conf::timeouts::{self, Timeouts};
use pacemaker_client::sbd::DiskTimeouts;
use serde::{Deserialize, Serialize};
use status::problems::Votes;
use xml::Element;

use super::options;
use super::report::{Header, Report, State, TimeoutsFields, TooShort, why_sbd_must_run};
use super::settings::Settings;

/// sbd's limit.
const DISKS_MAX: usize = 3;
/// One day; far more than any watchdog supports.
const TIMEOUT_MAX_S: u32 = 86_400;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Disks {
    /// Only adjusts the nodes that run sbd already.
    #[default]
    Keep,
    /// Fences all nodes with these disks; with none, by the watchdog alone.
    Set(Vec<String>),
    Add(Vec<String>),
    Remove(Vec<String>),
}

/// What is not given is kept, or derived from the token timeout.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Request {
    pub disks: Disks,
    /// A device path or a kernel module name.
    pub watchdog: Option<String>,
    /// The id of a new fence device.
    pub name: Option<String>,
    pub timeout_s: Option<u32>,
    pub msgwait_s: Option<u32>,
    pub allocate_s: Option<u32>,
    pub loop_s: Option<u32>,
    pub crashdump_s: Option<u32>,
    /// The token timeout changes, so the timeouts that were derived from it need not stay.
    pub has_new_token: bool,
}

pub type Reports = [(String, Report)];

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Plan {
    pub disks: Vec<String>,
    /// The disks that all nodes watch both before and after.
    kept_disks: Vec<String>,
    /// The final values. Without disks, `msgwait_s` is `stonith-watchdog-timeout`.
    #[serde(with = "TimeoutsFields")]
    pub timeouts: DiskTimeouts,
    /// The wait while the nodes have different settings.
    pub interim_wait_s: u32,
    pub restarts: Vec<(String, Settings)>,
    /// The id of the fence device, if fencing is to be turned on.
    enables: Option<String>,
    pub(super) nodes: Vec<String>,
}

fn running(reports: &Reports) -> impl Iterator<Item = &Settings> + Clone {
    reports.iter().filter(|(_, it)| it.runs()).map(|(_, it)| &it.settings)
}

/// These words are written to a settings file and passed to programs.
fn check_word(word: &str) -> Result<(), String> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/_-.:+=@".contains(c);
    let is_valid = !word.is_empty() && word.chars().all(is_plain);
    is_valid.then_some(()).ok_or(format!(
        "invalid name `{word}` for a disk or watchdog: use only letters, digits and /_-.:+=@"
    ))
}

impl Request {
    /// The disks after the change.
    pub fn disks(&self, reports: &Reports) -> Result<Vec<String>, String> {
        let mut all: Vec<String> = Vec::new();
        let mut add = |more: &[String]| {
            more.iter().for_each(|it| all.extend((!all.contains(it)).then(|| it.clone())));
        };
        if !matches!(self.disks, Disks::Set(_)) {
            running(reports).next().ok_or(
                "sbd is not running; set it up with `quorate cluster add-fence sbd DISK` or \
                 `quorate cluster add-fence watchdog`",
            )?;
            running(reports).for_each(|it| add(&it.disks));
        }
        match &self.disks {
            Disks::Set(disks) | Disks::Add(disks) => add(disks),
            Disks::Keep if running(reports).all(|it| it.disks == all) => {}
            Disks::Keep => {
                return Err("the nodes use different sbd disks; name the right ones in `quorate \
                            cluster add-fence sbd DISK...`"
                    .into());
            }
            Disks::Remove(disks) => {
                if let Some(unknown) = disks.iter().find(|it| !all.contains(it)) {
                    return Err(format!("sbd does not use {unknown}; see `crm sbd status`"));
                }
                all.retain(|it| !disks.contains(it));
                all.first().ok_or("cannot remove the last disk; `crm sbd purge` removes sbd")?;
            }
        }
        if all.len() > DISKS_MAX {
            return Err(format!("sbd supports at most {DISKS_MAX} disks, not {}", all.len()));
        }
        all.iter().chain(&self.watchdog).try_for_each(|it| check_word(it))?;
        match all.iter().find(|it| !it.starts_with('/')) {
            Some(disk) => {
                Err(format!("expected a disk such as /dev/disk/by-id/ID, found `{disk}`"))
            }
            None => Ok(all),
        }
    }
}

/// Each disk's header, if all nodes see the same; `None` for a disk that is blank on all.
fn headers<'a>(disks: &[String], reports: &'a Reports) -> Result<Vec<Option<&'a Header>>, String> {
    let mut found: Vec<Option<&Header>> = Vec::new();
    for (at, disk) in disks.iter().enumerate() {
        let seen = |(node, report): &'a (String, Report)| match report.disks.get(at) {
            Some(Ok(header)) => Ok((node, header.as_ref())),
            Some(Err(why)) => Err(format!("{node}: {why}")),
            None => Err(format!("{node} has not checked {disk}")),
        };
        let seen = reports.iter().map(seen).collect::<Result<Vec<_>, _>>()?;
        let Some(&(first, header)) = seen.first() else { continue };
        let uuid = |header: Option<&'a Header>| header.map(|it| &it.uuid);
        if let Some((other, _)) = seen.iter().find(|(_, it)| uuid(*it) != uuid(header)) {
            return Err(format!(
                "{disk} is not the same disk on {first} and {other}. Use a shared disk, by its name \
                 in /dev/disk/by-id"
            ));
        }
        if header.is_some() && found.iter().any(|it| uuid(*it) == uuid(header)) {
            return Err(format!("{disk} is another name of a disk that is listed already"));
        }
        found.push(header);
    }
    Ok(found)
}

/// Whether a running sbd has a shorter watchdog timeout than `derived`. That of its disks comes first.
pub fn is_too_short(reports: &Reports, derived: &Timeouts) -> bool {
    reports.iter().filter(|(_, it)| it.runs()).any(|(_, it)| {
        let on_disks = it.disks.iter().flatten().flatten().map(|it| it.timeouts.watchdog_s).min();
        on_disks.unwrap_or(it.settings.timeout_s) < derived.watchdog_s
    })
}

/// Refuses a new `corosync.conf` for which the timeout of a running sbd would be too short. A join
/// can lengthen the token timeout, and `add-witness` of release 0.4.0, pcs and an edit by hand do not
/// change sbd. A timeout that the administrator has chosen is refused only if sbd would reset the node
/// without any failure.
pub fn check_growth(settings: &Settings, old: &Timeouts, new: &Timeouts) -> Result<(), TooShort> {
    let timeout_s = settings.timeout_s;
    let breaks = |rule: fn(&Timeouts, u32) -> bool| rule(old, timeout_s) && !rule(new, timeout_s);
    let is_harmful = settings.is_derived && breaks(Timeouts::allows_watchdog)
        || settings.disks.is_empty() && breaks(Timeouts::is_trusted_by_sbd);
    (!is_harmful).then_some(()).ok_or(TooShort { timeout_s, needed_s: new.watchdog_s })
}

/// Watchdog-only fencing relies on the loss of quorum.
pub fn check_votes(nodes: usize, votes: Votes, ignores_quorum: bool) -> Result<(), String> {
    if nodes > 1 && (votes.expected <= 2 || votes.needed <= votes.expected / 2) {
        return Err("a watchdog alone is not safe with two votes: after a split, each node would \
                    count the other as reset. Run `quorate cluster add-witness` first, or use a \
                    shared disk with `quorate cluster add-fence sbd DISK`"
            .into());
    }
    if ignores_quorum {
        return Err(
            "a watchdog alone is not safe with no-quorum-policy=ignore; run `crm configure \
                    property no-quorum-policy=stop` first"
                .into(),
        );
    }
    Ok(())
}

impl Plan {
    /// `reports` describe `disks`, and are in the order of the restarts.
    pub fn new(
        request: &Request,
        disks: Vec<String>,
        reports: &Reports,
        derived: &Timeouts,
        cib: &Element,
    ) -> Result<Plan, String> {
        let is_setup = request.disks != Disks::Keep;
        let nodes = Vec::from_iter(reports.iter().filter(|(_, it)| is_setup || it.runs()).cloned());
        let is_watched = |disk: &String| running(&nodes).any(|it| it.disks.contains(disk));
        let kept = disks.iter().filter(|disk| running(&nodes).all(|it| it.disks.contains(disk)));
        let kept_disks = Vec::from_iter(kept.cloned());
        check_method(&disks, &kept_disks, &nodes, cib)?;
        let headers = headers(&disks, &nodes)?;
        let headers = Vec::from_iter(disks.iter().zip(headers).filter_map(|(d, h)| Some((d, h?))));
        let used = headers.iter().filter(|(disk, _)| is_watched(disk)).map(|(_, it)| it.timeouts);
        let used = Vec::from_iter(used);
        let (settings, timeouts, interim_wait_s) =
            choose_timeouts(request, &disks, &nodes, &used, derived, cib)?;
        for (disk, header) in headers.iter().filter(|(_, it)| it.timeouts != timeouts) {
            let stranger = header.nodes.iter().find(|it| reports.iter().all(|(own, _)| own != *it));
            if let Some(name) = stranger.filter(|_| !is_watched(disk)) {
                return Err(format!(
                    "{disk} has a slot for {name}, so another cluster may use it with other \
                     timeouts. If none does, erase it with `blkdiscard --force --zeroout {disk}`"
                ));
            }
            if is_watched(disk) && running(&nodes).any(|it| it.ignores_pacemaker) {
                return Err(format!(
                    "with SBD_PACEMAKER=no, a new header on {disk} could reset the nodes. Set it to \
                     yes on all nodes, and restart them one at a time"
                ));
            }
        }
        // sbd reads all but `msgwait` only when it starts.
        let is_stale =
            |it: &DiskTimeouts| DiskTimeouts { msgwait_s: timeouts.msgwait_s, ..*it } != timeouts;
        let mut restarts = Vec::new();
        for (node, report) in &nodes {
            let watchdog = report.watchdog.clone().map_err(|why| format!("{node}: {why}"))?;
            if report.stays_armed && watchdog.device != report.settings.watchdog.device {
                return Err(why_sbd_must_run(node));
            }
            let wanted = Settings { watchdog, ..settings.clone() };
            let is_current = report.state == State::Running && report.settings == wanted;
            if !is_current || used.iter().any(is_stale) {
                restarts.push((node.clone(), wanted));
            }
        }
        let name = || request.name.clone().unwrap_or("fence-sbd".into());
        let enables = matches!(request.disks, Disks::Set(_) | Disks::Add(_)).then(name);
        let nodes = nodes.into_iter().map(|(name, _)| name).collect();
        Ok(Plan { disks, kept_disks, timeouts, interim_wait_s, restarts, enables, nodes })
    }

    /// Edits the CIB for the time of the restarts.
    pub fn begin(&self, cib: &mut Element) {
        options::adjust(cib, &self.kept_disks, self.interim_wait_s, 0);
    }

    /// Edits the CIB for the new settings. Fencing `survivor` is delayed.
    pub fn finish(&self, cib: &mut Element, survivor: Option<&str>) {
        if let Some(id) = &self.enables {
            let nodes = Vec::from_iter(self.nodes.iter().map(String::as_str));
            match self.disks.is_empty() {
                true => options::add_watchdog(cib, &nodes, self.timeouts.msgwait_s),
                false => options::add_disk_device(cib, id, survivor),
            }
            options::enable_fencing(cib);
        }
        options::adjust(cib, &self.disks, self.timeouts.msgwait_s, self.interim_wait_s);
    }
}

/// A node must not stop doing what the others rely on when they fence it.
fn check_method(
    disks: &[String],
    kept_disks: &[String],
    nodes: &Reports,
    cib: &Element,
) -> Result<(), String> {
    let has_device = options::devices(cib).next().is_some();
    for (node, report) in nodes {
        if report.state == State::NotInstalled {
            return Err(format!("sbd is not installed on {node}: install the package sbd"));
        }
        if !disks.is_empty() && !has_device && !report.has_agent {
            return Err(format!(
                "fence_sbd is not installed on {node}: install the package fence-agents, or \
                 fence-agents-sbd where that exists"
            ));
        }
    }
    let is_diskless = running(nodes).any(|it| it.disks.is_empty());
    if !disks.is_empty() && is_diskless && options::watchdog_wait_s(cib).is_some() {
        return Err("the cluster fences by the watchdog alone, which does not work together with \
                    a disk. Run `crm sbd purge` first"
            .into());
    }
    if has_device && kept_disks.is_empty() {
        return Err("the cluster fences with other sbd disks, and one of them must stay in use \
                    during a change. Add the new disks with `crm sbd device add` and then remove \
                    the old ones, or run `crm sbd purge` first"
            .into());
    }
    Ok(())
}

/// Returns the settings without the watchdog, the final timeouts, and the wait during the restarts.
/// Longer timeouts that an administrator has chosen stay. So does a derived one with room for a
/// witness that the cluster lacks: its nodes must not restart only to shorten it.
fn choose_timeouts(
    request: &Request,
    disks: &[String],
    nodes: &Reports,
    used: &[DiskTimeouts],
    derived: &Timeouts,
    cib: &Element,
) -> Result<(Settings, DiskTimeouts, u32), String> {
    let Request { timeout_s, msgwait_s, allocate_s, loop_s, crashdump_s, .. } = *request;
    if [timeout_s, msgwait_s, allocate_s, loop_s, crashdump_s]
        .iter()
        .any(|it| *it > Some(TIMEOUT_MAX_S))
    {
        return Err(format!("a timeout of sbd can be at most {TIMEOUT_MAX_S} s"));
    }
    if disks.is_empty() && msgwait_s.or(allocate_s).or(loop_s).is_some() {
        return Err("the msgwait, allocate and loop timeouts exist only with a disk".into());
    }
    let on_disks = used.iter().map(|it| it.watchdog_s).max().unwrap_or(0);
    let own = running(nodes).filter(|it| !it.is_derived).map(|it| it.timeout_s.max(on_disks)).max();
    let chosen = timeout_s.or(own.filter(|it| *it >= derived.watchdog_s));
    let fitting = derived.watchdog_s..=derived.with_witness().watchdog_s;
    let earlier = running(nodes).map(|it| it.timeout_s).filter(|it| fitting.contains(it)).max();
    let earlier = earlier.filter(|_| !request.has_new_token);
    let watchdog_s = chosen.or(earlier).unwrap_or(derived.watchdog_s);
    if watchdog_s < derived.watchdog_s {
        return Err(format!(
            "a watchdog timeout of {watchdog_s} s could reset a healthy node while a membership \
             forms. Use at least {} s, or shorten the token timeout first",
            derived.watchdog_s
        ));
    }
    let old_dump_s = running(nodes).map(|it| it.crashdump_s).max().unwrap_or(0);
    let dump_s = crashdump_s.unwrap_or(old_dump_s);
    let least_s = timeouts::reset_wait_s(watchdog_s).saturating_add(dump_s);
    if msgwait_s.is_some_and(|it| it < least_s) {
        return Err(format!("msgwait must be at least {least_s} s with this watchdog timeout"));
    }
    if loop_s.is_some_and(|it| it == 0 || it > watchdog_s / 2) || allocate_s == Some(0) {
        return Err("the loop and allocate timeouts must be positive, and the loop timeout at \
                    most half of the watchdog timeout"
            .into());
    }
    let old_wait_s = used.iter().map(|it| it.msgwait_s).chain(options::watchdog_wait_s(cib)).max();
    // The timeouts of remote nodes are not known here.
    let keeps_wait = (chosen.is_some() && timeout_s.or(crashdump_s).is_none())
        || (disks.is_empty() && options::has_remote_nodes(cib));
    let wait_s = msgwait_s.or(old_wait_s.filter(|_| keeps_wait)).unwrap_or(0).max(least_s);
    let old_least_s = running(nodes)
        .map(|it| timeouts::reset_wait_s(it.timeout_s).saturating_add(it.crashdump_s))
        .filter(|_| old_wait_s.is_some());
    let interim_wait_s = old_least_s.chain(old_wait_s).fold(wait_s, u32::max);
    let timeouts = DiskTimeouts {
        watchdog_s,
        allocate_s: allocate_s.or(used.first().map(|it| it.allocate_s)).unwrap_or(2),
        loop_s: loop_s.or(used.first().map(|it| it.loop_s)).unwrap_or(1),
        msgwait_s: wait_s,
    };
    let settings = Settings {
        disks: disks.to_vec(),
        timeout_s: watchdog_s,
        is_derived: chosen.or(msgwait_s).is_none(),
        crashdump_s: dump_s,
        ..Settings::default()
    };
    Ok((settings, timeouts, interim_wait_s))
}

#[cfg(test)]
#[path = "plan_tests.rs"]
mod tests;

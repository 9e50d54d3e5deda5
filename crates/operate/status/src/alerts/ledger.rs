//! Decides which problems an alert reports. No I/O: the caller passes the problems and the time.
//!
//! A resource event runs alert programs only on the node of that resource, so any node may have to
//! send. The nodes therefore share a [`Ledger`] of what was sent. Before it sends a message, a node
//! *claims* the problems in it: it marks them in the ledger and publishes the ledger. It then sends
//! only the problems that no other node has claimed later.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use serde::{Deserialize, Serialize};

use crate::incident::Incident;
use crate::problems::{Kind, Level, Problem, Subject};

const INCIDENT: &str = "incident:";
/// Precedes the id of an incident that a pager got before it was over.
pub const UNFINISHED: &str = "unfinished-";
/// Follows the level of a problem that the receiver may or may not have open. The problem is sent
/// again if it lasts, and otherwise ended. 0.3.0 treats an unknown level in the same way, but would
/// drop a new field.
const UNCERTAIN: char = '?';
const HOUR_MS: i64 = 3_600_000;
/// The limit on messages that are not [urgent](ProblemChanges::is_urgent).
const MESSAGES_PER_HOUR: usize = 20;
/// Only the worst problems are reported one by one. This bounds the ledger and the messages.
const PROBLEMS_MAX: usize = 50;
/// Resolved problems are remembered so that an outdated copy of the ledger cannot reopen them.
const RESOLVED_MAX: usize = 50;

/// When (in Unix milliseconds) and by which node a ledger entry was written. A merge keeps the
/// entry with the greater stamp.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Stamp(i64, String);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Receiver {
    /// Shows each message, as a chat does.
    Reader,
    /// Keeps a problem open until its end arrives. A needless end does no harm, but a lost one does.
    Pager,
}

/// A problem that was reported.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reported {
    level: String,
    pub subject: String,
    pub text: String,
    /// In seconds since 1970.
    pub since: i64,
    /// The node that sees the problem, if other nodes cannot.
    local_to: Option<String>,
    /// False while the node that claimed the problem is still sending it.
    is_delivered: bool,
}

impl Reported {
    pub fn level(&self) -> Level {
        Level::parse(self.level.trim_end_matches(UNCERTAIN)).unwrap_or(Level::Act)
    }

    fn uncertain(self) -> Reported {
        Reported { level: format!("{}{UNCERTAIN}", self.level().word()), ..self }
    }

    fn is_visible_to(&self, node: &str) -> bool {
        self.local_to.as_ref().is_none_or(|only| only == node)
    }
}

/// What was sent for one alert.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ledger {
    /// By problem id. `None` means resolved.
    problems: BTreeMap<String, (Stamp, Option<Reported>)>,
    /// The times of the last hour's messages, in milliseconds.
    sent: BTreeSet<i64>,
    /// The number of messages that were held back because of [`MESSAGES_PER_HOUR`].
    held: (Stamp, u32),
    /// The resolved problems whose end a node is still sending to a pager. An entry counts while it
    /// has the same stamp as in `problems`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    ending: BTreeMap<String, (Stamp, Reported)>,
}

/// The content of a message.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ProblemChanges {
    /// The problems that are new or worse, each with its start time.
    pub begun: Vec<Problem>,
    /// The resolved problems, with their ids.
    pub over: Vec<(String, Reported)>,
    /// The number of messages that were held back. If it is not 0, `begun` lists all problems.
    pub held: u32,
    /// Oldest first.
    pub incidents: Vec<Incident>,
    /// Whether the hourly limit holds the next message back.
    pub is_last: bool,
}

/// What may be sent, besides the end of a problem.
pub struct Due<'a> {
    pub receiver: Receiver,
    pub is_selected: &'a dyn Fn(&Problem) -> bool,
    /// The incidents that no message has reported, as far as the journal of events shows.
    pub incidents: &'a [Incident],
}

/// An incident's id among those of the problems.
fn id_of(incident: &Incident) -> String {
    format!("{INCIDENT}{}", incident.id)
}

impl ProblemChanges {
    pub fn is_empty(&self) -> bool {
        self.begun.is_empty() && self.over.is_empty() && self.incidents.is_empty() && self.held == 0
    }

    /// Whether an administrator must act or no longer must, or a node has failed.
    fn is_urgent(&self) -> bool {
        let is_about_node = |it: &Incident| {
            !it.fencing.is_empty() || it.failures.iter().any(|it| it.resource.is_none())
        };
        self.begun.iter().any(|problem| problem.level == Level::Act)
            || self.over.iter().any(|(_, old)| old.level() == Level::Act)
            || self.incidents.iter().any(is_about_node)
    }
}

/// A message that this node intends to send.
#[derive(Debug)]
pub struct Claim {
    stamp: Stamp,
    changes: ProblemChanges,
    /// The ledger before the claim, for [`Ledger::release`].
    before: Ledger,
    receiver: Receiver,
}

#[derive(Debug)]
pub enum Decision {
    Nothing,
    /// Publish the ledger, wait for competing claims, then call [`Ledger::confirm`].
    Send(Box<Claim>),
    /// The hourly limit is reached. Publish the ledger, and decide again at this time.
    Hold {
        until_ms: i64,
    },
}

impl Ledger {
    /// Combines two copies. The result does not depend on the order.
    pub fn merge(mut self, other: Ledger) -> Ledger {
        for (id, entry) in other.problems {
            if self.problems.get(&id).is_none_or(|own| own.0 < entry.0) {
                self.problems.insert(id, entry);
            }
        }
        self.sent.extend(other.sent);
        self.held = self.held.max(other.held);
        let ending = std::mem::take(&mut self.ending).into_iter().chain(other.ending);
        self.ending = ending.filter(|(id, (at, _))| self.has_stamp(id, at)).collect();
        self
    }

    fn has_stamp(&self, id: &str, stamp: &Stamp) -> bool {
        self.problems.get(id).is_some_and(|(at, _)| at == stamp)
    }

    /// Adds what only this node's disk still has, as after a restart of the whole cluster. That copy
    /// may be outdated, so it never suppresses a message.
    pub fn restore(self, mut saved: Ledger, receiver: Receiver) -> Ledger {
        saved.take_over(receiver, |_| false);
        let mut problems = saved.problems;
        problems.retain(|id, _| !id.starts_with(INCIDENT));
        problems.values_mut().for_each(|it| it.1 = it.1.take().map(Reported::uncertain));
        self.merge(Ledger { problems, ..Ledger::default() })
    }

    /// The delivered problems that have not ended, as far as `node` can see them.
    pub fn open(&self, node: &str) -> impl Iterator<Item = (&String, &Reported)> {
        let all = self.problems.iter().filter_map(|(id, (_, it))| Some((id, it.as_ref()?)));
        all.filter(move |(_, it)| it.is_delivered && it.is_visible_to(node))
    }

    /// A stamp that is greater than all in the ledger, even if this node's clock is behind.
    fn stamp(&self, node: &str, now_ms: i64) -> Stamp {
        let known = self.problems.values().map(|(stamp, _)| stamp).chain([&self.held.0]);
        let after = known.map(|stamp| stamp.0.saturating_add(1));
        Stamp(after.fold(now_ms, i64::max), node.into())
    }

    fn reported(&self, id: &str) -> Option<&Reported> {
        self.problems.get(id)?.1.as_ref()
    }

    /// Whether a node has claimed or sent the incident in the last hour.
    pub fn has_incident(&self, incident: &Incident, now_ms: i64) -> bool {
        self.problems.get(&id_of(incident)).is_some_and(|(at, reported)| {
            reported.is_some() && at.0.abs_diff(now_ms) < HOUR_MS.unsigned_abs()
        })
    }

    fn certainly_reported(&self, id: &str) -> Option<&Reported> {
        self.reported(id).filter(|it| !it.level.ends_with(UNCERTAIN))
    }

    /// Compares the current problems with those reported, and records the difference as a claim of
    /// the local `node`.
    pub fn decide(
        &mut self,
        problems: &[Problem],
        due: &Due<'_>,
        node: &str,
        now_ms: i64,
    ) -> Decision {
        self.sent.retain(|at| at.abs_diff(now_ms) < HOUR_MS.unsigned_abs());
        // The journal of events says that an older incident was sent.
        self.problems.retain(|id, (at, _)| {
            !id.starts_with(INCIDENT) || at.0.abs_diff(now_ms) < HOUR_MS.unsigned_abs()
        });
        let (before, stamp, receiver) = (self.clone(), self.stamp(node, now_ms), due.receiver);
        let selected = problems.iter().filter(|problem| (due.is_selected)(problem));
        let selected: Vec<Problem> = selected
            .take(PROBLEMS_MAX)
            .map(|problem| {
                let reported = self.certainly_reported(&problem.id).map(|reported| reported.since);
                let since = reported.or(problem.since).or(Some(now_ms / 1000));
                Problem { since, ..problem.clone() }
            })
            .collect();
        let is_new_or_worse = |problem: &&Problem| {
            let level = self.certainly_reported(&problem.id).map(Reported::level);
            // A worse level compares as less.
            level.is_none_or(|level| problem.level < level)
        };
        let begun = selected.iter().filter(is_new_or_worse).cloned().collect();
        let incidents = due.incidents.iter().filter(|it| self.reported(&id_of(it)).is_none());
        let (over, incidents) = (self.resolved(problems, node), incidents.cloned().collect());
        let mut changes = ProblemChanges { begun, over, incidents, ..ProblemChanges::default() };
        self.record(&changes, &stamp, receiver);
        if changes.is_urgent() || receiver == Receiver::Pager && !changes.over.is_empty() {
            return Decision::Send(Box::new(Claim { stamp, changes, before, receiver }));
        }
        if let Some(oldest) = self.sent.iter().rev().nth(MESSAGES_PER_HOUR - 1) {
            if !changes.is_empty() {
                self.held = (stamp, self.held.1.saturating_add(1));
            }
            let until_ms = oldest + HOUR_MS;
            return if self.held.1 > 0 { Decision::Hold { until_ms } } else { Decision::Nothing };
        }
        if self.held.1 > 0 {
            changes = ProblemChanges { begun: selected, held: self.held.1, ..changes };
            self.record(&changes, &stamp, receiver);
            self.held = (stamp.clone(), 0);
        }
        if changes.is_empty() {
            return Decision::Nothing;
        }
        let after_last = self.sent.last().map_or(now_ms, |last| last.saturating_add(1));
        self.sent.insert(now_ms.max(after_last));
        changes.is_last = self.sent.len() >= MESSAGES_PER_HOUR;
        Decision::Send(Box::new(Claim { stamp, changes, before, receiver }))
    }

    /// The reported problems that have ended. A resource's problem has not ended while another
    /// problem lists the resource as unavailable.
    fn resolved(&self, problems: &[Problem], node: &str) -> Vec<(String, Reported)> {
        // While the whole cluster has a problem, others may be missing from the list although they
        // are not resolved.
        let hides_others = problems.iter().any(|problem| {
            problem.level != Level::Watch
                && matches!(problem.kind, Kind::NoQuorum | Kind::NoDc | Kind::NoFenceDevice)
        });
        // The problem of one part of a service may now be included in that of another.
        let included = problems.iter().flat_map(|problem| &problem.consequences);
        let included = included.filter(|(_, subject)| matches!(subject, Subject::Resource(_)));
        let included = included.map(|(kind, subject)| format!("{}:{subject}", kind.word()));
        let ids: HashSet<String> =
            problems.iter().map(|it| it.id.clone()).chain(included).collect();
        let unavailable: HashSet<&String> =
            problems.iter().flat_map(|problem| &problem.unavailable).collect();
        let has_recovered = problems.iter().all(|problem| problem.level == Level::Watch);
        let open = self.problems.iter().filter_map(|(id, (_, old))| Some((id, old.as_ref()?)));
        open.filter(|(id, old)| {
            !hides_others && !ids.contains(*id) && !unavailable.contains(&old.subject)
        })
        .filter(|(id, old)| old.is_visible_to(node) || has_recovered && id.starts_with(UNFINISHED))
        .map(|(id, old)| (id.clone(), old.clone()))
        .collect()
    }

    /// Enters the changes under `stamp`, and drops the oldest resolved problems.
    fn record(&mut self, changes: &ProblemChanges, stamp: &Stamp, receiver: Receiver) {
        for problem in &changes.begun {
            let is_local =
                matches!(problem.kind, Kind::LinkDown | Kind::DaemonDown | Kind::NoQuorum);
            let reported = Reported {
                level: problem.level.word().into(),
                subject: problem.subject.to_string(),
                text: problem.text.clone(),
                since: problem.since.unwrap_or_default(),
                local_to: is_local.then(|| stamp.1.clone()),
                is_delivered: false,
            };
            self.problems.insert(problem.id.clone(), (stamp.clone(), Some(reported)));
        }
        for incident in &changes.incidents {
            let reported = Reported {
                level: Level::Watch.word().into(),
                subject: String::new(),
                text: String::new(),
                since: incident.since.s(),
                // No node has this name, so none reports the entry as resolved. That includes 0.2.0.
                local_to: Some(String::new()),
                is_delivered: false,
            };
            if receiver == Receiver::Pager && !incident.finished {
                let page = Reported { text: incident.headline.clone(), ..reported.clone() };
                let id = format!("{UNFINISHED}{}", id_of(incident));
                self.problems.insert(id, (stamp.clone(), Some(page)));
            }
            self.problems.insert(id_of(incident), (stamp.clone(), Some(reported)));
        }
        for (id, old) in &changes.over {
            if receiver == Receiver::Pager {
                self.ending.insert(id.clone(), (stamp.clone(), old.clone()));
            }
            self.problems.insert(id.clone(), (stamp.clone(), None));
        }
        // Keep about `RESOLVED_MAX` resolved problems. Those resolved at the same time are kept or
        // dropped together, and those of this change are always kept.
        let resolved = self.problems.values().filter(|(_, reported)| reported.is_none());
        let times: BTreeSet<i64> = resolved.map(|(stamp, _)| stamp.0).collect();
        let mut kept = 0;
        let too_old = times.into_iter().rev().find(|time| {
            kept +=
                self.problems.values().filter(|(at, old)| at.0 == *time && old.is_none()).count();
            kept > RESOLVED_MAX && *time != stamp.0
        });
        self.problems.retain(|_, (at, reported)| reported.is_some() || Some(at.0) > too_old);
    }

    /// The parts of a claim that no later claim has replaced, and that this node must therefore
    /// send. Call it on the merged copies of all nodes.
    pub fn confirm(&self, claim: &Claim) -> ProblemChanges {
        let is_won = |id: &String| self.has_stamp(id, &claim.stamp);
        let mut changes = claim.changes.clone();
        changes.begun.retain(|problem| is_won(&problem.id));
        changes.over.retain(|(id, _)| is_won(id));
        changes.incidents.retain(|incident| is_won(&id_of(incident)));
        if self.held.0 != claim.stamp {
            changes.held = 0;
        }
        changes
    }

    /// Records that a claim was delivered.
    pub fn complete(&mut self, claim: &Claim, now_ms: i64) {
        let stamp = self.stamp(&claim.stamp.1, now_ms);
        for (at, reported) in self.problems.values_mut().filter(|(at, _)| *at == claim.stamp) {
            *at = stamp.clone();
            if let Some(reported) = reported {
                reported.is_delivered = true;
            }
        }
    }

    /// Cancels the undelivered claims of nodes that have left, so that this node sends them instead.
    /// This is a common case: a node that cannot reach the receiver is often about to be fenced.
    pub fn take_over(&mut self, receiver: Receiver, is_online: impl Fn(&str) -> bool) {
        for (id, (at, reported)) in self.problems.iter_mut().filter(|it| !is_online(&it.1.0.1)) {
            let begun = reported.take_if(|it| !it.is_delivered);
            let ended = self.ending.remove(id).filter(|it| it.0 == *at).map(|it| it.1);
            if let Some(old) = begun.or(ended)
                && receiver == Receiver::Pager
                && !id.starts_with(INCIDENT)
            {
                *reported = Some(old.uncertain());
            }
        }
    }

    /// Reverts a claim that could not be delivered, so that the next decision sends it again.
    pub fn release(&mut self, claim: &Claim, now_ms: i64) {
        let stamp = self.stamp(&claim.stamp.1, now_ms);
        for (id, entry) in self.problems.iter_mut().filter(|(_, entry)| entry.0 == claim.stamp) {
            let mut old = claim.before.reported(id).cloned();
            // A part of the message may have arrived, or only the reply was lost.
            if claim.receiver == Receiver::Pager && !id.starts_with(INCIDENT) {
                old = old.or(entry.1.take()).map(Reported::uncertain);
            }
            *entry = (stamp.clone(), old);
        }
        if self.held.0 == claim.stamp {
            self.held = (stamp, claim.changes.held);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ACT: &[Level] = &[Level::Act];

    impl Ledger {
        fn decide_for(
            &mut self,
            problems: &[Problem],
            levels: &[Level],
            node: &str,
            now_ms: i64,
        ) -> Decision {
            let due = Due {
                receiver: Receiver::Reader,
                is_selected: &|it| levels.contains(&it.level),
                incidents: &[],
            };
            self.decide(problems, &due, node, now_ms)
        }
    }

    fn problem(level: Level, kind: Kind, subject: &str) -> Problem {
        let about = Problem::note(kind, "").about(Subject::Resource(subject.into()));
        Problem { level, since: Some(1), ..about }
    }

    fn stopped(level: Level, resource: &str) -> Problem {
        problem(level, Kind::ResourceStopped, resource)
    }

    fn describe(changes: &ProblemChanges) -> String {
        let begun = changes.begun.iter().map(|problem| format!("+{}", problem.subject));
        let over = changes.over.iter().map(|(_, old)| format!("-{}", old.subject));
        let held = (changes.held > 0).then(|| format!("{} held", changes.held));
        begun.chain(over).chain(held).collect::<Vec<_>>().join(" ")
    }

    fn step(ledger: &mut Ledger, problems: &[Problem], levels: &[Level], node: &str) -> String {
        match ledger.decide_for(problems, levels, node, 1000) {
            Decision::Send(claim) => describe(&ledger.confirm(&claim)),
            Decision::Nothing => String::new(),
            Decision::Hold { .. } => "hold".into(),
        }
    }

    #[test]
    fn a_problem_is_sent_when_it_begins_and_when_it_is_over() {
        let mut ledger = Ledger::default();
        let mut step = |problems: &[Problem]| step(&mut ledger, problems, ACT, "n1");
        assert_eq!(step(&[stopped(Level::Wait, "web")]), "");
        assert_eq!(step(&[stopped(Level::Act, "web")]), "+web");
        assert_eq!(step(&[stopped(Level::Act, "web")]), "");
        assert_eq!(step(&[stopped(Level::Wait, "web")]), "", "a retry does not resolve it");
        assert_eq!(step(&[problem(Level::Wait, Kind::NoDc, "cluster")]), "");
        let lost = Problem {
            unavailable: vec!["web".into()],
            ..problem(Level::Wait, Kind::NodeLost, "n2")
        };
        assert_eq!(step(&[lost]), "");
        assert_eq!(step(&[stopped(Level::Act, "db")]), "+db -web");
        assert_eq!(step(&[]), "-db");
        assert_eq!(step(&[]), "");
    }

    #[test]
    fn a_problem_is_sent_again_only_when_it_gets_worse() {
        let mut ledger = Ledger::default();
        let sent = [Level::Wait, Level::Act, Level::Wait, Level::Act]
            .map(|level| step(&mut ledger, &[stopped(level, "web")], &Level::ALL, "n1"));
        assert_eq!(sent, ["+web", "+web", "", ""]);
    }

    #[test]
    fn only_the_node_that_reported_a_link_failure_resolves_it() {
        let mut ledger = Ledger::default();
        let link = [problem(Level::Watch, Kind::LinkDown, "n2/1")];
        assert_eq!(step(&mut ledger, &link, &Level::ALL, "n1"), "+n2/1");
        assert_eq!(step(&mut ledger, &[], &Level::ALL, "n3"), "");
        assert_eq!(step(&mut ledger, &[], &Level::ALL, "n1"), "-n2/1");
    }

    #[test]
    fn of_two_concurrent_claims_each_problem_is_sent_once() {
        let (mut one, mut two) = (Ledger::default(), Ledger::default());
        let both = [stopped(Level::Act, "web"), stopped(Level::Act, "db")];
        let Decision::Send(first) = one.decide_for(&both, ACT, "n1", 1000) else { panic!() };
        let Decision::Send(second) = two.decide_for(&both[..1], ACT, "n2", 1000) else { panic!() };
        let merged = one.clone().merge(two.clone());
        assert_eq!(merged, two.merge(one));
        assert_eq!(describe(&merged.confirm(&first)), "+db");
        assert_eq!(describe(&merged.confirm(&second)), "+web");
    }

    #[test]
    fn an_outdated_copy_does_not_reopen_a_problem_even_if_a_clock_is_behind() {
        let mut ledger = Ledger::default();
        ledger.decide_for(&[stopped(Level::Act, "web")], ACT, "n1", 900_000);
        let outdated = ledger.clone();
        assert_eq!(step(&mut ledger, &[], ACT, "n2"), "-web");
        assert_eq!(step(&mut outdated.merge(ledger), &[], ACT, "n1"), "");
    }

    #[test]
    fn an_undelivered_message_is_sent_with_the_next_one() {
        let mut ledger = Ledger::default();
        step(&mut ledger, &[stopped(Level::Act, "db")], ACT, "n1");
        let web = [stopped(Level::Act, "web")];
        let Decision::Send(claim) = ledger.decide_for(&web, ACT, "n1", 2000) else { panic!() };
        let published = ledger.clone();
        ledger.release(&claim, 3000);
        assert_eq!(step(&mut published.merge(ledger), &web, ACT, "n2"), "+web -db");
    }

    #[test]
    fn another_node_sends_what_a_lost_node_did_not_deliver() {
        let web = [stopped(Level::Act, "web")];
        for (is_delivered, is_online, expected) in
            [(false, false, "+web"), (false, true, ""), (true, false, "")]
        {
            let mut ledger = Ledger::default();
            let Decision::Send(claim) = ledger.decide_for(&web, ACT, "n1", 1000) else { panic!() };
            let published = ledger.clone();
            if is_delivered {
                ledger.complete(&claim, 2000);
            }
            let mut merged = published.merge(ledger);
            merged.take_over(Receiver::Reader, |_| is_online);
            assert_eq!(step(&mut merged, &web, ACT, "n2"), expected);
        }
    }

    #[test]
    fn messages_beyond_twenty_an_hour_are_counted_and_summarized() {
        let mut ledger = Ledger::default();
        let web = [stopped(Level::Wait, "web")];
        let steps = (0..25).map(|n| step(&mut ledger, &web[..1 - n % 2], &Level::ALL, "n1"));
        assert_eq!(steps.filter(|sent| sent != "hold").count(), 20);
        let mut urgent = ledger.clone();
        for n in 0..30 {
            let db = [stopped(Level::Act, "db")];
            assert!(
                step(&mut urgent, &db[..1 - n % 2], ACT, "n1").contains("db"),
                "no limit holds `act` back"
            );
        }
        let Decision::Hold { until_ms } = ledger.decide_for(&web, &Level::ALL, "n1", 5000) else {
            panic!()
        };
        assert_eq!(until_ms, 1000 + HOUR_MS);
        let Decision::Send(claim) = ledger.decide_for(&web, &Level::ALL, "n1", until_ms) else {
            panic!()
        };
        assert_eq!(describe(&ledger.confirm(&claim)), "+web 5 held");
        assert!(matches!(
            ledger.decide_for(&web, &Level::ALL, "n1", until_ms + 99),
            Decision::Nothing
        ));
    }

    #[test]
    fn an_incident_is_sent_once_and_never_resolved() {
        let incidents = [Incident { id: "7".into(), ..Incident::default() }];
        let (mut ledger, due) = (
            Ledger::default(),
            Due { receiver: Receiver::Reader, is_selected: &|_| true, incidents: &incidents },
        );
        let Decision::Send(claim) = ledger.decide(&[], &due, "n1", 1000) else { panic!() };
        assert_eq!(ledger.confirm(&claim).incidents, incidents);
        assert!(matches!(ledger.decide(&[], &due, "n2", 2000), Decision::Nothing));
    }

    fn claim(
        ledger: &mut Ledger,
        problems: &[Problem],
        incidents: &[Incident],
    ) -> Option<Box<Claim>> {
        let due = Due { receiver: Receiver::Pager, is_selected: &|_| true, incidents };
        match ledger.decide(problems, &due, "n1", 1000) {
            Decision::Send(claim) => Some(claim),
            _ => None,
        }
    }

    /// Delivers what is due to a pager.
    fn page(ledger: &mut Ledger, problems: &[Problem]) -> String {
        let Some(claim) = claim(ledger, problems, &[]) else { return String::new() };
        ledger.complete(&claim, 1000);
        describe(&claim.changes)
    }

    #[test]
    fn after_a_restart_of_the_cluster_a_problem_is_ended_or_sent_again() {
        let (mut saved, both) =
            (Ledger::default(), ["web", "db"].map(|it| stopped(Level::Act, it)));
        page(&mut saved, &both);
        let restored = |shared: Ledger| shared.restore(saved.clone(), Receiver::Pager);
        assert_eq!(page(&mut restored(saved.clone()), &both), "", "only this node restarted");
        let mut shared = restored(Ledger::default());
        assert_eq!(page(&mut shared, &both[..1]), "+web -db");
        assert_eq!(Vec::from_iter(shared.open("n2").map(|it| it.0)), ["resource_stopped:web"]);
        assert_eq!(page(&mut restored(shared), &both[..1]), "", "a second node starts");
    }

    #[test]
    fn a_pager_gets_the_true_state_after_any_interrupted_message() {
        let web = [stopped(Level::Act, "web")];
        let interruptions: [fn(&mut Ledger, &Claim); 3] = [
            |it, claim| it.release(claim, 1000),
            |it, _| it.take_over(Receiver::Pager, |_| false),
            |it, _| *it = Ledger::default().restore(it.clone(), Receiver::Pager),
        ];
        for interrupt in interruptions {
            for open in 0..=1 {
                let mut ledger = Ledger::default();
                page(&mut ledger, &web[..open]);
                let claim = claim(&mut ledger, &web[open..], &[]).unwrap();
                interrupt(&mut ledger, &claim);
                assert_eq!(page(&mut ledger.clone(), &web), "+web");
                assert_eq!(page(&mut ledger, &[]), "-web");
                ledger.take_over(Receiver::Pager, |_| false);
                assert_eq!(page(&mut ledger, &[]), "");
            }
        }
    }

    #[test]
    fn the_hourly_limit_holds_back_no_end_for_a_pager() {
        let mut ledger = Ledger::default();
        for _ in 0..30 {
            page(&mut ledger, &[stopped(Level::Wait, "web")]);
            assert_eq!(page(&mut ledger, &[]), "-web");
        }
    }

    #[test]
    fn the_page_of_an_unfinished_incident_ends_with_the_recovery() {
        let (mut ledger, web) = (Ledger::default(), [stopped(Level::Wait, "web")]);
        claim(&mut ledger, &web, &[Incident { id: "7".into(), ..Incident::default() }]);
        assert_eq!(page(&mut ledger, &web), "");
        let over = claim(&mut ledger, &[], &[]).unwrap().changes.over;
        assert_eq!(over[1].0, "unfinished-incident:7");
    }

    #[test]
    fn the_ledger_stays_small() {
        let mut ledger = Ledger::default();
        for round in 0..30 {
            let many = (0..1000).map(|n| stopped(Level::Act, &format!("vm-{round}-{n}")));
            ledger.decide_for(&many.collect::<Vec<_>>(), ACT, "n1", round * HOUR_MS);
            assert!(serde_json::to_string(&ledger).unwrap().len() < 20_000);
        }
    }
}

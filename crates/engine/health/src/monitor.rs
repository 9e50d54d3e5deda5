//! Connects the rules to one node's ring and links.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use base::{NodeId, Time};
use knet::quality::WINDOW;
use knet::{Evidence, Knet};
use totem::{Admission, Config, ConfigKind, Guarantee, Srp, Standing, Suspicion};

use crate::action::{Action, Facts};
use crate::drain::Answer;
use crate::judge::{self, Finding, Reports};
use crate::report::{Path, Report};
use crate::stalls::Stalls;
use crate::verdict::{Place, State, Symptom, Verdict};

/// The Totem group of the reports.
pub const GROUP: &[u8] = b"quorate";

/// The interval of the checks while something is wrong, and otherwise.
const BUSY_INTERVAL: Duration = Duration::from_millis(100);
const QUIET_INTERVAL: Duration = Duration::from_millis(400);
/// A leaving node should be gone before its next fault.
const LEAVING_INTERVAL: Duration = Duration::from_millis(25);
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// The reports of a new ring have arrived this long after this node's own.
const SETTLE_TIME: Duration = Duration::from_millis(300);
/// A ring that delivers no reports for this long is blocked, and each member judges alone.
const BLOCKED_TIME: Duration = Duration::from_secs(10);
/// A finding must last this long, because the members notice a fault at different times.
const NODE_CONFIRMATION: Duration = Duration::from_millis(300);
const LINK_CONFIRMATION: Duration = Duration::from_millis(1500);
const PATH_CONFIRMATION: Duration = Duration::from_secs(5);
/// A pause counts from an eighth of the token timeout, and at least from this time.
const PAUSE_MIN: Duration = Duration::from_millis(450);
/// A link counts as doubtful for this long after a fault, and as silent after this time.
const DOUBT_TIME: Duration = Duration::from_secs(10);
const SILENCE_MIN: Duration = Duration::from_millis(500);
/// A fault may have caused a lost token if it ended at most this long before the new ring, or a
/// third of the token timeout. Hosts that need a long timeout also form a ring slowly.
const CAUSE_TIME_MIN: Duration = Duration::from_secs(2);
/// See [`Srp::set_receive_grace`]. Upstream's nodes measure the MTU every 30 s, for up to as long.
const RECEIVE_GRACE: Duration = Duration::from_secs(90);

/// The state of this node above the ring.
pub struct Local<'a> {
    /// `totem.exclude_sick_nodes`.
    pub acts: bool,
    pub disk_hangs: bool,
    pub is_quorate: bool,
    /// The local controller's answer about [`Monitor::suspect`].
    pub answer: Option<Answer>,
    /// Whether the resource manager runs on a member.
    pub has_manager: &'a dyn Fn(NodeId) -> bool,
    /// Whether the other members keep quorum without this node, which need not be a member.
    pub can_spare: &'a dyn Fn(NodeId) -> bool,
}

#[derive(Debug, Default)]
pub struct Monitor {
    next_check: Time,
    busy_until: Time,
    /// The ends of this engine's pauses.
    pauses: VecDeque<Time>,
    members: Vec<u32>,
    reports: Reports,
    /// This node's last report in this ring, and when it was sent.
    sent: Option<(Time, Report)>,
    /// From when on `reports` is complete.
    settled_at: Option<Time>,
    /// Since when `reports` has been incomplete, in this ring and those before it.
    unsettled_since: Option<Time>,
    stalls: Stalls,
    /// Since when each finding has lasted.
    unconfirmed: BTreeMap<(Place, &'static str), Time>,
    verdicts: Vec<Verdict>,
    /// The nodes that are not admitted, because a member cannot reach them.
    cut_off: Vec<NodeId>,
    action: Action,
    stops_manager: bool,
    /// The verdicts before the last change that was not polled yet.
    replaced: Option<Vec<Verdict>>,
}

impl Monitor {
    pub fn verdicts(&self) -> &[Verdict] {
        &self.verdicts
    }

    /// The node that the resource manager is to drain, if it can do without it.
    pub fn suspect(&self) -> Option<NodeId> {
        self.action.suspect().map(NodeId)
    }

    /// Whether this node's resource manager must stop, or stay stopped.
    pub fn stops_manager(&self) -> bool {
        self.stops_manager
    }

    /// If the result of one of the three methods above has changed, returns the earlier verdicts.
    pub fn poll_output(&mut self) -> Option<Vec<Verdict>> {
        self.replaced.take()
    }

    pub fn next_deadline(&self) -> Time {
        self.next_check
    }

    /// Call this with each output of the ring.
    pub fn handle_input(&mut self, now: Time, output: &totem::Output, links: Option<&mut Knet>) {
        match (output, links) {
            (totem::Output::Suspect(Suspicion::SizeOfPeer), Some(links)) => {
                // A member that reports sends smaller packets by itself.
                let others = self.members.iter().filter(|it| !self.reports.contains_key(it));
                for host in others.filter_map(|it| u16::try_from(*it).ok()) {
                    links.reset_mtu_of_peer(now, host);
                }
            }
            (totem::Output::Suspect(suspicion), Some(links)) => {
                links.suspect_loss(now);
                if *suspicion == Suspicion::Size {
                    links.suspect_mtu(now);
                }
            }
            (totem::Output::Stalled, _) => self.stalls.begin(),
            (totem::Output::Config(change), _) if change.kind == ConfigKind::Regular => {
                let members: Vec<u32> = change.members.iter().map(|node| node.0).collect();
                let mut left = std::mem::replace(&mut self.members, members);
                left.retain(|node| !self.members.contains(node));
                self.stalls.end(now, left);
                (self.reports, self.sent, self.settled_at) = (Reports::new(), None, None);
                self.busy_until = now + REPORT_INTERVAL;
                self.next_check = self.next_check.min(now + BUSY_INTERVAL);
            }
            (totem::Output::Deliver(it), links) if it.groups.contains(GROUP) => {
                let Ok(report) = serde_json::from_slice::<Report>(&it.payload) else { return };
                let has_loss = report.paths.iter().any(|path| path.gaps > 0);
                if let Some(links) = links.filter(|_| has_loss) {
                    // Only equal numbers of pings show that the other paths are good.
                    links.suspect_loss(now);
                }
                let known = self.reports.get(&it.from.0).map(Report::decision);
                if known.unwrap_or_default() != report.decision() {
                    self.next_check = self.next_check.min(now);
                }
                self.reports.insert(it.from.0, report);
            }
            _ => {}
        }
    }

    /// Drain the outputs of `ring` afterwards.
    pub fn handle_timeout(
        &mut self,
        now: Time,
        ring: &mut Srp,
        links: Option<&Knet>,
        local: &Local<'_>,
    ) {
        if now < self.next_check {
            return;
        }
        let (me, config) = (ring.me().0, ring.config().clone());
        let pause_min = (config.token / 8).max(PAUSE_MIN);
        if self.next_check > Time::ZERO && now.since(self.next_check) >= pause_min {
            self.pauses.push_back(now);
        }
        self.pauses.retain(|at| now.since(*at) < WINDOW);
        let paths = Paths::read(now, links, pause_min);
        self.note_causes(now, me, &paths, &config);
        if self.reports.contains_key(&me) {
            self.settled_at.get_or_insert(now + SETTLE_TIME);
        }
        let is_settled = self.settled_at.is_some_and(|at| at <= now);
        let (before, asked) = (self.verdicts.clone(), (self.suspect(), self.stops_manager));
        if is_settled {
            self.unsettled_since = None;
            self.judge(now, me, &paths, links.is_some());
        } else if now.since(*self.unsettled_since.get_or_insert(now)) >= BLOCKED_TIME {
            self.judge_alone(me, paths.faults());
        }
        self.count_stalls(me);
        let facts = Facts {
            me,
            members: &self.members,
            reports: &self.reports,
            is_settled,
            is_stalled: ring.is_stalled(now),
            verdicts: &self.verdicts,
            acts: local.acts,
            is_quorate: local.is_quorate,
            has_manager: &|node| (local.has_manager)(NodeId(node)),
            can_spare: &|node| (local.can_spare)(NodeId(node)),
            silent_for: &|node| paths.silent_for(node),
            is_clean: &|node| {
                let has_paused = self.pauses.back().is_some_and(|at| now.since(*at) < DOUBT_TIME);
                !has_paused && !paths.is_doubted(now, node)
            },
            detection_time: config.token + config.consensus,
        };
        let has_ended = self.action.update(now, &facts);
        if is_settled {
            let outside = judge::cuts(&self.reports).map(|(node, _)| node);
            let barred = outside.filter(|it| !self.members.contains(it) && facts.can_exclude(*it));
            self.cut_off = barred.map(NodeId).collect();
        }
        if has_ended {
            self.stalls.clear();
        }
        self.set_states(me);
        self.stops_manager = self.action.stops_manager(me);
        let report = self.report(me, &paths, local);
        if !report.paths.is_empty() || report.pauses > 0 || !self.verdicts.is_empty() {
            self.busy_until = now + REPORT_INTERVAL;
        }
        self.send(now, ring, report);
        ring.set_receive_grace(if links.is_some() { RECEIVE_GRACE } else { Duration::ZERO });
        let standing = self.standing(now, me, &paths, config.consensus);
        ring.set_standing(now, Standing { lacks_quorum: !local.is_quorate, ..standing });
        if self.verdicts != before || (self.suspect(), self.stops_manager) != asked {
            self.replaced.get_or_insert(before);
        }
        let interval = match self.action.subject(me) {
            Some((_, State::Leaving)) => LEAVING_INTERVAL,
            None if now >= self.busy_until => QUIET_INTERVAL,
            _ => BUSY_INTERVAL,
        };
        self.next_check = now + interval;
    }

    fn note_causes(&mut self, now: Time, me: u32, paths: &Paths, config: &Config) {
        let time = (config.token / 3).max(CAUSE_TIME_MIN);
        let has_paused = self.pauses.back().is_some_and(|at| now.since(*at) < time);
        self.stalls.update(now, || {
            let mut causes = paths.causes(now, me, &self.members, time);
            // After the detection time, no ring waits for a silent node, unless others reach it.
            let detection = config.token + config.consensus;
            let cuts = || self.verdicts.iter().filter(|it| it.symptom == Symptom::Cut);
            causes.retain(|node| {
                self.members.contains(node)
                    || paths.silent_for(*node) < detection
                    || cuts().any(|it| it.place.node == *node)
            });
            causes.extend(has_paused.then_some(me));
            causes
        });
    }

    fn report(&self, me: u32, paths: &Paths, local: &Local<'_>) -> Report {
        let faults = paths.faults();
        // A verdict about this node would come too late for `acts`.
        let is_faulty = |node: &u32| *node == me || faults.iter().any(|it| it.peer == *node);
        let may_be_sick = !self.pauses.is_empty() || self.members.iter().all(is_faulty);
        Report {
            votes: local.acts,
            vote: self.action.vote(),
            answer: local.answer.filter(|it| Some(it.node) == self.action.suspect()),
            acts: local.acts && may_be_sick,
            pauses: self.pauses.len() as u32,
            disk_hangs: local.disk_hangs,
            unreachable: paths.unreachable.clone(),
            paths: faults,
        }
    }

    fn send(&mut self, now: Time, ring: &mut Srp, report: Report) {
        let is_due = |(at, sent): &(Time, Report)| {
            sent.decision() != report.decision()
                || *sent != report && now.since(*at) >= REPORT_INTERVAL
        };
        // Reports must not pile up while the ring is blocked.
        let is_open = ring.state() == totem::State::Operational && !ring.waiting_trans_ack();
        if is_open && self.sent.as_ref().is_none_or(is_due) {
            let mut payload = serde_json::to_vec(&report).unwrap_or_default();
            if let Admission::Room(_) = ring.multicast(now, Guarantee::Agreed, GROUP, &mut payload)
            {
                self.sent = Some((now, report));
            }
        }
    }

    /// Replaces the verdicts. One about a node that leaves or has left stays until that node returns.
    fn judge(&mut self, now: Time, me: u32, paths: &Paths, has_links: bool) {
        let mut found = judge::judge(&self.members, &self.reports);
        let key = |(place, symptom): &Finding| (*place, symptom.kind());
        self.unconfirmed.retain(|old, _| found.iter().any(|it| key(it) == *old));
        let known = std::mem::take(&mut self.verdicts);
        found.retain(|it @ (place, symptom)| {
            let time = match (place.peer, symptom) {
                (Some(_), _) => PATH_CONFIRMATION,
                (None, Symptom::Loss { .. } | Symptom::Delay { .. }) => LINK_CONFIRMATION,
                (None, _) => NODE_CONFIRMATION,
            };
            let since = *self.unconfirmed.entry(key(it)).or_insert(now);
            now.since(since) >= time || known.iter().any(|old| old.place == *place)
        });
        let acted_on = self.action.subject(me).map(|(node, _)| node);
        let is_configured = |node| !has_links || paths.links.contains_key(&node);
        for old in known {
            let node = old.place.node;
            let is_away = !self.members.contains(&node) && is_configured(node);
            // A drain may take longer than the evidence lasts. Ending it would stop services twice.
            let stays = is_away || acted_on == Some(node);
            if stays && old.place.peer.is_none() {
                found.retain(|(place, _)| place.node != node && place.peer != Some(node));
                self.verdicts.push(old);
            } else if stays && found.iter().all(|(place, _)| place.node != node) {
                self.verdicts.push(old);
            }
        }
        self.verdicts.extend(found.into_iter().map(new_verdict));
        self.verdicts.sort_by_key(|it| it.place);
    }

    /// Adds verdicts about this node's paths, unless one explains the blocked ring already. They
    /// only inform: no node is excluded for a path.
    fn judge_alone(&mut self, me: u32, faults: Vec<Path>) {
        if self.verdicts.iter().any(Verdict::is_urgent) {
            return;
        }
        for finding @ (place, _) in judge::judge_alone(me, faults) {
            if let Err(at) = self.verdicts.binary_search_by_key(&place, |it| it.place) {
                self.verdicts.insert(at, new_verdict(finding));
            }
        }
    }

    /// As the verdict does, its count outlasts the evidence during a drain.
    fn count_stalls(&mut self, me: u32) {
        for verdict in &mut self.verdicts {
            let node = verdict.place.node;
            let is_leaving = self.action.subject(me) == Some((node, State::Leaving));
            let kept = if is_leaving { verdict.stalls } else { 0 };
            verdict.stalls = self.stalls.count(node).max(kept);
        }
    }

    fn set_states(&mut self, me: u32) {
        for verdict in &mut self.verdicts {
            let node = verdict.place.node;
            verdict.state = match self.action.subject(me) {
                Some((subject, state)) if subject == node => state,
                _ if self.cut_off.contains(&NodeId(node)) => State::Excluded,
                _ if self.members.contains(&node) => State::Member,
                _ => State::Gone,
            };
        }
    }

    fn standing(&self, now: Time, me: u32, paths: &Paths, consensus: Duration) -> Standing {
        let excluded = self.action.subject(me).filter(|(_, state)| *state == State::Excluded);
        let excluded = excluded.map(|(node, _)| node);
        let doubted = paths.links.keys().copied().filter(|node| paths.is_doubted(now, *node));
        let loses_packets = self.verdicts.iter().any(|it| {
            (it.place.node, it.place.peer) == (me, None)
                && matches!(it.symptom, Symptom::Loss { .. })
        });
        let is_blameless = |node: &u32| loses_packets && paths.silent_for(*node) < consensus;
        Standing {
            doubted: doubted.map(NodeId).collect(),
            blameless: paths.links.keys().copied().filter(is_blameless).map(NodeId).collect(),
            barred: excluded.map(NodeId).into_iter().chain(self.cut_off.iter().copied()).collect(),
            contact: self.action.contact(now),
            ..Standing::default()
        }
    }
}

fn new_verdict((place, symptom): Finding) -> Verdict {
    Verdict { place, symptom, stalls: 0, state: State::Member }
}

/// The evidence about this node's links. It is empty with the transports udp and udpu.
#[derive(Default)]
struct Paths {
    links: BTreeMap<u32, Vec<(u8, Evidence)>>,
    unreachable: Vec<u32>,
}

impl Paths {
    fn read(now: Time, knet: Option<&Knet>, pause_min: Duration) -> Paths {
        let mut paths = Paths::default();
        let Some(knet) = knet else { return paths };
        for (host, link, evidence) in knet.evidence(now, pause_min) {
            paths.links.entry(host.into()).or_default().push((link, evidence));
        }
        let is_reachable = |host: &u32| u16::try_from(*host).is_ok_and(|it| knet.is_reachable(it));
        paths.unreachable = paths.links.keys().copied().filter(|it| !is_reachable(it)).collect();
        paths
    }

    fn of(&self, node: u32) -> impl Iterator<Item = &Evidence> {
        self.links.get(&node).into_iter().flatten().map(|(_, evidence)| evidence)
    }

    fn faults(&self) -> Vec<Path> {
        let all =
            self.links.iter().flat_map(|(peer, links)| links.iter().map(move |it| (peer, it)));
        all.filter_map(|(peer, (link, evidence))| Path::of(*peer, *link, evidence)).collect()
    }

    fn silent_for(&self, node: u32) -> Duration {
        self.of(node).map(|it| it.silent_for).min().unwrap_or_default()
    }

    fn is_doubted(&self, now: Time, node: u32) -> bool {
        self.was_faulty(now, node, DOUBT_TIME)
    }

    /// Whether no link to the node has worked without fault for this time.
    fn was_faulty(&self, now: Time, node: u32, time: Duration) -> bool {
        let is_faulty = |it: &Evidence| {
            it.silent_for >= SILENCE_MIN || it.faulty_at.is_some_and(|at| now.since(at) < time)
        };
        self.unreachable.contains(&node)
            || (self.links.contains_key(&node) && self.of(node).all(is_faulty))
    }

    /// The nodes that could have made the ring lose its token in this time. Without pings, any
    /// member could.
    fn causes(&self, now: Time, me: u32, members: &[u32], time: Duration) -> BTreeSet<u32> {
        if self.links.is_empty() {
            return members.iter().copied().collect();
        }
        let is_bad = |node: &u32| {
            self.was_faulty(now, *node, time) || self.of(*node).any(|it| it.mtu_limit.is_some())
        };
        let mut bad: BTreeSet<u32> = self.links.keys().copied().filter(is_bad).collect();
        if bad.len() * 2 > self.links.len() {
            bad.insert(me);
        }
        bad
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::tests::draining;

    #[test]
    fn a_verdict_outlasts_its_evidence_only_during_a_drain() {
        let verdict = || Verdict {
            place: Place { node: 3, peer: None, link: None },
            symptom: Symptom::Pauses { count: 2 },
            stalls: 2,
            state: State::Member,
        };
        for (action, kept) in [(draining(), vec![verdict()]), (Action::default(), vec![])] {
            let (members, verdicts) = (vec![1, 2, 3], vec![verdict()]);
            let mut monitor = Monitor { members, verdicts, action, ..Monitor::default() };
            monitor.judge(Time::ZERO, 1, &Paths::default(), false);
            monitor.count_stalls(1);
            assert_eq!(monitor.verdicts(), kept);
        }
    }

    #[test]
    fn a_long_token_timeout_allows_for_a_ring_that_forms_slowly() {
        let (paused, formed) = (Time::from_millis(20_000), Time::from_millis(22_500));
        for (token, count) in [(3, 0), (10, 1)] {
            let mut monitor = Monitor { pauses: [paused].into(), ..Monitor::default() };
            monitor.stalls.begin();
            monitor.stalls.end(formed, Vec::new());
            monitor.note_causes(formed, 1, &Paths::default(), &Config::with_token(token * 1000));
            assert_eq!(monitor.stalls.count(1), count);
        }
    }

    #[test]
    fn a_node_that_has_long_been_gone_causes_no_stall() {
        let now = Time::from_millis(60_000);
        for (members, silent_s, count) in [(3, 10, 1), (2, 2, 1), (2, 3, 0)] {
            let silent =
                Evidence { silent_for: Duration::from_secs(silent_s), ..Evidence::default() };
            let paths = Paths { links: [(3, vec![(0, silent)])].into(), ..Paths::default() };
            let mut monitor = Monitor { members: (1..=members).collect(), ..Monitor::default() };
            monitor.stalls.begin();
            monitor.stalls.end(now, Vec::new());
            monitor.note_causes(now, 1, &paths, &Config::with_token(1000));
            assert_eq!(monitor.stalls.count(3), count, "{members} members, {silent_s} s");
        }
    }

    #[test]
    fn a_member_of_a_blocked_ring_names_its_bad_paths_but_no_node() {
        let lossy = |peer| Path { peer, gaps: 9, lost_per_mille: 700, ..Path::default() };
        let pausing = Path { peer: 4, pauses: 3, ..Path::default() };
        let mut monitor = Monitor::default();
        for _ in 0..2 {
            monitor.judge_alone(2, vec![lossy(3), lossy(1), pausing]);
        }
        let places = monitor.verdicts().iter().map(|it| (it.place.node, it.place.peer));
        assert_eq!(Vec::from_iter(places), [(2, Some(1)), (3, Some(2))]);
    }
}

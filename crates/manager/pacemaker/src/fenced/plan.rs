//! The originator's state for an operation: remaining steps, the peers' devices, and deadlines.
//!
//! The plan is a list of levels, and all steps of a level must succeed. Without a topology there is
//! one level with one step, which any capable device may perform.
//!
//! Source: `spec/pacemaker-cluster.md` §15.3, §15.4; `spec/remote-and-fencing.md` §10.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use agents::Outcome;
use base::Time;

use super::query::QueryResult;

/// The phase of a step. A reboot with several devices turns all of them off and then all on.
/// Otherwise the first would restore power before the second had cut it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Phase {
    /// The requested action, unchanged.
    Whole,
    /// The first half of a reboot.
    Off,
    /// The second half. The node counts as fenced even if this fails.
    On,
}

/// One device action, to be executed by a peer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    /// `None` means any capable device.
    pub device: Option<String>,
    /// Determines the action.
    pub phase: Phase,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StepState {
    /// No peer has been selected yet.
    Choosing,
    /// `peer` is executing the step, which times out at `until`.
    Executing { peer: String, until: Time },
    /// Waiting for the target's watchdog to reset it.
    Watchdog {
        /// The target, if it was asked to self-fence.
        peer: Option<String>,
        /// That of the target's fencer before the wait.
        incarnation: Option<String>,
        /// When the reset is guaranteed to have happened.
        until: Time,
    },
}

/// The result of selecting a peer for the current step.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Choice {
    Peer(String),
    /// A peer that has not replied yet may be a better choice.
    Wait,
    /// No peer can execute the step.
    NoPeer,
}

/// The originator's state for one operation.
#[derive(Clone, Debug)]
pub struct Plan {
    target: String,
    action: String,
    /// Levels still to be tried.
    levels: VecDeque<VecDeque<Step>>,
    /// The levels come from a fencing topology.
    pub has_topology: bool,
    /// The devices that each peer reported.
    candidates: BTreeMap<String, Vec<QueryResult>>,
    /// Peers that were asked and have not answered.
    awaited_peers: BTreeSet<String>,
    /// Peers that tried the current step.
    tried: BTreeSet<String>,
    pub step_state: StepState,
    /// When to stop waiting for replies to the query.
    pub query_until: Time,
    /// The deadline of the operation; `None` before the first step.
    pub total_until: Option<Time>,
    /// The total timeout that was last broadcast to the peers.
    pub announced_timeout_s: Option<u32>,
    /// The default timeout per device, in seconds.
    pub base_timeout_s: u32,
    /// The delay before the first step, in seconds; -1 disables all delays.
    pub delay_s: i64,
    /// The target may have rejoined during its last fencing, so [`Plan::split_reboot`] applies.
    pub needs_split: bool,
    /// A node other than the target has left the ring since the request.
    pub has_lost_member: bool,
    /// The target has been out of the ring since the request.
    pub has_lost_target: bool,
    /// The phase that the current level has entered.
    pub phase: Phase,
    /// Why a peer cannot use a device that may cover the target.
    pub obstacle: Option<Outcome>,
}

/// Adds 20% to a timeout, as upstream does.
pub fn with_margin(seconds: u32) -> Duration {
    Duration::from_millis(u64::from(seconds).saturating_mul(1200))
}

impl Plan {
    /// `levels` is the target's topology and may be empty. `asked` are the peers being queried.
    pub fn new(
        now: Time,
        target: &str,
        action: &str,
        levels: &BTreeMap<u32, Vec<String>>,
        asked: BTreeSet<String>,
        base_timeout_s: u32,
        delay_s: i64,
    ) -> Plan {
        let steps = |devices: &[String], phase: Phase| {
            let step = |device: &String| Step { device: Some(device.clone()), phase };
            devices.iter().map(step).collect::<Vec<_>>()
        };
        let has_topology = !levels.is_empty();
        let levels = if has_topology {
            let level = |devices: &Vec<String>| {
                if action == "reboot" && devices.len() > 1 {
                    let mut all = steps(devices, Phase::Off);
                    all.extend(steps(devices, Phase::On));
                    all.into()
                } else {
                    steps(devices, Phase::Whole).into()
                }
            };
            levels.values().map(level).collect()
        } else {
            [VecDeque::from([Step { device: None, phase: Phase::Whole }])].into()
        };
        Plan {
            target: target.to_owned(),
            action: action.to_owned(),
            levels,
            has_topology,
            candidates: BTreeMap::new(),
            awaited_peers: asked,
            tried: BTreeSet::new(),
            step_state: StepState::Choosing,
            query_until: now + with_margin(base_timeout_s),
            total_until: None,
            announced_timeout_s: None,
            base_timeout_s,
            delay_s,
            needs_split: false,
            has_lost_member: false,
            has_lost_target: false,
            phase: Phase::Whole,
            obstacle: None,
        }
    }

    /// Replaces each single-device reboot with `off` and `on`, if the device supports `on`.
    ///
    /// If a node rejoins while a slow device is rebooting it, the order of reset and rejoin is
    /// unknown, so the node is fenced again. With a device as slow as the node's boot, this would
    /// repeat endlessly. A node that is powered off cannot rejoin.
    pub fn split_reboot(&mut self) {
        if !std::mem::take(&mut self.needs_split) || self.action != "reboot" {
            return;
        }
        let candidates: Vec<&QueryResult> = self.candidates.values().flatten().collect();
        for level in &mut self.levels {
            let [Step { device, phase: Phase::Whole }] = level.make_contiguous() else { continue };
            let device = device.clone();
            let mut known = candidates
                .iter()
                .filter(|candidate| device.as_ref().is_none_or(|id| *id == candidate.id));
            if known.clone().count() > 0 && known.all(|candidate| candidate.can_on) {
                let half = |phase| Step { device: device.clone(), phase };
                *level = [half(Phase::Off), half(Phase::On)].into();
            }
        }
    }

    /// The current step.
    pub fn step(&self) -> Option<&Step> {
        self.levels.front().and_then(VecDeque::front)
    }

    /// Enters the phase of the current step, and returns it if it is a new one.
    pub fn enter_phase(&mut self) -> Option<Phase> {
        let phase = self.step()?.phase;
        (std::mem::replace(&mut self.phase, phase) != phase).then_some(phase)
    }

    /// Whether the current level still has to power off more than one device.
    pub fn has_several_devices(&self) -> bool {
        let steps = self.levels.front().into_iter().flatten();
        steps.filter(|step| step.phase == Phase::Off).count() > 1
    }

    pub fn action_of(&self, phase: Phase) -> &str {
        match phase {
            Phase::Whole => &self.action,
            Phase::Off => "off",
            Phase::On => "on",
        }
    }

    fn is_target(&self, peer: &str) -> bool {
        peer.eq_ignore_ascii_case(&self.target)
    }

    /// Records a peer's reply to the query.
    pub fn record(&mut self, peer: &str, candidates: Vec<QueryResult>) {
        self.awaited_peers.remove(peer);
        if candidates.is_empty() {
            self.candidates.remove(peer);
        } else {
            self.candidates.insert(peer.to_owned(), candidates);
        }
    }

    /// Keeps the peers for which `is_present` is true. Returns true if the current step's executor
    /// was removed.
    pub fn keep_peers(&mut self, is_present: impl Fn(&str) -> bool) -> bool {
        self.awaited_peers.retain(|peer| is_present(peer));
        self.candidates.retain(|peer, _| is_present(peer));
        matches!(&self.step_state, StepState::Executing { peer, .. } if !is_present(peer))
    }

    /// Whether a peer was asked to execute the current step.
    pub fn has_tried(&self, peer: &str) -> bool {
        self.tried.contains(peer)
    }

    /// Whether all queried peers have replied.
    pub fn all_answered(&self) -> bool {
        self.awaited_peers.is_empty()
    }

    /// Whether the query is complete or has timed out.
    pub fn is_query_over(&self, now: Time) -> bool {
        self.awaited_peers.is_empty() || self.query_until <= now
    }

    /// Whether enough replies have arrived to start: one verified device, or with a topology every
    /// device of every level. Unfencing waits for all replies, so that no required device is
    /// missed.
    pub fn can_begin(&self, now: Time) -> bool {
        if self.total_until.is_some() || self.is_query_over(now) {
            return true;
        }
        if self.action == "on" {
            return false;
        }
        let mut others = self.candidates.iter().filter(|(peer, _)| !self.is_target(peer));
        if !self.has_topology {
            return others.any(|(_, candidates)| {
                candidates
                    .iter()
                    .any(|candidate| candidate.verified && !candidate.requested.disallowed)
            });
        }
        let known: BTreeSet<&String> =
            others.flat_map(|(_, candidates)| candidates).map(|candidate| &candidate.id).collect();
        self.levels
            .iter()
            .flatten()
            .all(|step| step.device.as_ref().is_some_and(|device| known.contains(device)))
    }

    /// For unfencing, adds a step to every level for each required device that it lacks.
    pub fn add_required(&mut self) {
        if self.action != "on" {
            return;
        }
        let required: BTreeSet<String> = self
            .candidates
            .values()
            .flatten()
            .filter(|candidate| candidate.requested.required && !candidate.requested.disallowed)
            .map(|candidate| candidate.id.clone())
            .collect();
        for level in &mut self.levels {
            let missing: Vec<Step> = required
                .iter()
                .filter(|id| !level.iter().any(|step| step.device.as_ref() == Some(id)))
                .map(|id| Step { device: Some(id.clone()), phase: Phase::Whole })
                .collect();
            if !missing.is_empty() {
                // A step for "any device" cannot replace the required devices.
                level.retain(|step| step.device.is_some());
                level.extend(missing);
            }
        }
    }

    /// The devices among a peer's `candidates` with which it may execute `step`.
    fn usable<'a>(
        &'a self,
        step: &'a Step,
        candidates: &'a [QueryResult],
    ) -> impl Iterator<Item = &'a QueryResult> {
        candidates.iter().filter(move |candidate| {
            !candidate.properties(step.phase).disallowed
                && step.device.as_ref().is_none_or(|device| *device == candidate.id)
                && (self.action_of(step.phase) != "on" || candidate.can_on)
        })
    }

    /// Selects a peer for the current step. Prefers verified devices, and uses the target last.
    pub fn choose(&self, now: Time) -> Choice {
        let Some(step) = self.step() else { return Choice::NoPeer };
        // The lowest rank wins: (is the target, has no verified device, has fewer devices, name).
        let mut best: Option<(bool, bool, usize, &String)> = None;
        for (peer, candidates) in
            self.candidates.iter().filter(|(peer, _)| !self.tried.contains(*peer))
        {
            let is_target = self.is_target(peer);
            if is_target && step.phase == Phase::On {
                continue;
            }
            let (mut count, mut verified) = (0_usize, false);
            for candidate in self.usable(step, candidates) {
                count += 1;
                verified |= candidate.verified;
            }
            let rank = (is_target, !verified, usize::MAX - count, peer);
            if count > 0 && best.is_none_or(|known| rank < known) {
                best = Some(rank);
            }
        }
        let over = self.is_query_over(now);
        match best {
            Some((false, false, _, peer)) => Choice::Peer(peer.clone()),
            _ if !over => Choice::Wait,
            Some((_, _, _, peer)) => Choice::Peer(peer.clone()),
            None => Choice::NoPeer,
        }
    }

    /// The reason to skip the current step, if it is the `on` step of a reboot.
    pub fn why_skipped(&self) -> Option<&'static str> {
        let Step { device: Some(device), phase: Phase::On } = self.step()? else { return None };
        let known = || self.candidates.values().flatten().filter(|it| it.id == *device);
        if known().any(|candidate| candidate.on.required) {
            Some("the device unfences the node when it rejoins")
        } else if known().count() > 0 && known().all(|candidate| !candidate.can_on) {
            Some("the agent doesn't support 'on'")
        } else {
            None
        }
    }

    /// Seconds a peer may need for the current step. Without a topology it may try all its devices.
    pub fn step_time_s(&self, peer: &str) -> u32 {
        let Some(step) = self.step() else { return self.base_timeout_s };
        let candidates = self.candidates.get(peer).map(Vec::as_slice).unwrap_or_default();
        let times = self
            .usable(step, candidates)
            .map(|candidate| self.device_time_s(candidate, step.phase));
        let all = times.fold(0_u32, u32::saturating_add);
        if all == 0 { self.base_timeout_s } else { all }
    }

    fn device_time_s(&self, candidate: &QueryResult, phase: Phase) -> u32 {
        let properties = candidate.properties(phase);
        properties.timeout_s.unwrap_or(self.base_timeout_s).saturating_add(properties.delay_max_s)
    }

    /// The timeout in seconds for all remaining steps, if `peer` executes the first.
    pub fn total_time_s(&self, peer: &str) -> u32 {
        let delay = u32::try_from(self.delay_s.max(0)).unwrap_or(u32::MAX);
        if self.step().is_none_or(|step| step.device.is_none()) {
            return self.step_time_s(peer).saturating_add(delay);
        }
        let time = |step: &Step| {
            let candidates = self.candidates.values().flatten();
            let mut own =
                candidates.filter(|candidate| Some(&candidate.id) == step.device.as_ref());
            // A device that no peer reported is skipped.
            own.next().map_or(0, |candidate| self.device_time_s(candidate, step.phase))
        };
        self.levels.iter().flatten().map(time).fold(delay, u32::saturating_add)
    }

    /// Records that `peer` was asked to execute the current step.
    pub fn start_step(&mut self, now: Time, peer: &str) {
        let wait = with_margin(self.step_time_s(peer));
        let delay = Duration::from_secs(u64::try_from(self.delay_s).unwrap_or(0));
        self.tried.insert(peer.to_owned());
        self.step_state = StepState::Executing { peer: peer.to_owned(), until: now + wait + delay };
        // The delay decides a fencing race, so it only applies to the first step.
        self.delay_s = self.delay_s.min(0);
    }

    /// Advances to the next step. Returns true if the operation is complete.
    pub fn step_done(&mut self) -> bool {
        self.step_state = StepState::Choosing;
        self.tried.clear();
        self.skip_repeated_unfencing();
        if let Some(level) = self.levels.front_mut() {
            level.pop_front();
            if !level.is_empty() {
                return false;
            }
        }
        self.levels.clear();
        true
    }

    /// If the current step has unfenced the target with a required device, removes that device from
    /// the later levels, unless it is their only one.
    fn skip_repeated_unfencing(&mut self) {
        let Some(done) = self.step().filter(|_| self.action == "on").cloned() else { return };
        let mut candidates = self.candidates.values().flatten();
        if candidates.any(|it| it.requested.required && done.device.as_ref() == Some(&it.id)) {
            for level in self.levels.iter_mut().skip(1) {
                if level.iter().any(|step| *step != done) {
                    level.retain(|step| *step != done);
                }
            }
        }
    }

    /// Abandons the current level. Returns false if it was the last.
    pub fn next_level(&mut self) -> bool {
        self.step_state = StepState::Choosing;
        self.tried.clear();
        self.levels.pop_front();
        if !self.levels.is_empty() {
            self.phase = Phase::Whole;
        }
        !self.levels.is_empty()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        let step = match &self.step_state {
            StepState::Choosing => (!self.awaited_peers.is_empty()).then_some(self.query_until),
            StepState::Executing { until, .. } | StepState::Watchdog { until, .. } => Some(*until),
        };
        step.into_iter().chain(self.total_until).min()
    }
}

#[cfg(test)]
mod tests {
    use super::super::query::ActionProperties;
    use super::*;

    const START: Time = Time::from_millis(1000);

    fn plan(action: &str, levels: &[&[&str]], peers: &[&str]) -> Plan {
        let levels = levels.iter().enumerate().map(|(at, devices)| {
            (at as u32 + 1, devices.iter().map(|device| (*device).to_owned()).collect())
        });
        let peers = peers.iter().map(|peer| (*peer).to_owned()).collect();
        Plan::new(START, "t", action, &levels.collect(), peers, 60, 0)
    }

    fn candidate(id: &str, verified: bool) -> QueryResult {
        let (requested, off, on) =
            (ActionProperties::default(), ActionProperties::default(), ActionProperties::default());
        QueryResult { id: id.into(), verified, can_on: true, requested, off, on }
    }

    fn peer(name: &str) -> Choice {
        Choice::Peer(name.into())
    }

    #[test]
    fn verified_peers_come_first_and_the_target_last() {
        let mut plan = plan("reboot", &[], &["t", "a", "b", "c"]);
        plan.record("t", vec![candidate("x", true)]);
        assert_eq!(plan.choose(START), Choice::Wait);
        plan.record("a", vec![candidate("x", false), candidate("y", false)]);
        assert!(!plan.can_begin(START));
        assert_eq!(plan.choose(START), Choice::Wait);
        plan.record("b", vec![candidate("x", true)]);
        assert!(plan.can_begin(START));
        assert_eq!(plan.choose(START), peer("b"));
        plan.record("c", vec![]);
        plan.start_step(START, "b");
        assert_eq!(plan.choose(START), peer("a"));
        plan.start_step(START, "a");
        assert_eq!(plan.choose(START), peer("t"));
        plan.start_step(START, "t");
        assert_eq!(plan.choose(START), Choice::NoPeer);
    }

    #[test]
    fn several_devices_go_off_before_any_goes_on() {
        let mut op = plan("reboot", &[&["p1", "p2"], &["q"]], &[]);
        let mut seen = Vec::new();
        loop {
            let step = op.step().unwrap().clone();
            seen.push(format!("{} {}", op.action_of(step.phase), step.device.unwrap()));
            if op.step_done() {
                break;
            }
        }
        assert_eq!(seen, ["off p1", "off p2", "on p1", "on p2"]);
        let mut op = plan("reboot", &[&["p"], &["q"]], &[]);
        assert!(op.next_level());
        assert_eq!(op.step().unwrap().device.as_deref(), Some("q"));
        assert!(!op.next_level());
    }

    #[test]
    fn the_on_phase_of_a_reboot_never_runs_on_the_target() {
        let mut op = plan("reboot", &[&["p", "q"]], &["t"]);
        op.record("t", vec![candidate("p", true), candidate("q", true)]);
        assert_eq!(op.choose(START), peer("t"));
        op.step_done();
        op.step_done();
        assert_eq!(op.choose(START), Choice::NoPeer);
        // An explicitly requested `on` may run on the target.
        let mut op = plan("on", &[&["p"]], &["t"]);
        op.record("t", vec![candidate("p", true)]);
        assert_eq!(op.choose(START), peer("t"));
    }

    #[test]
    fn automatic_unfencing_is_skipped_in_a_reboot() {
        let mut op = plan("reboot", &[&["p", "q", "r"]], &["a"]);
        let mut automatic = candidate("q", true);
        automatic.on.required = true;
        let mut without_on = candidate("r", true);
        without_on.can_on = false;
        op.record("a", vec![candidate("p", true), automatic, without_on]);
        let mut skipped = Vec::new();
        while op.step().is_some() {
            skipped.push(op.why_skipped().is_some());
            op.step_done();
        }
        assert_eq!(skipped, [false, false, false, false, true, true]);
    }

    #[test]
    fn unfencing_uses_every_required_device() {
        let required = |id: &str| {
            let mut candidate = candidate(id, true);
            candidate.requested.required = true;
            candidate
        };
        for (levels, want) in
            [(&[][..], &["u1", "u2"][..]), (&[&["u2", "p"][..]][..], &["u2", "p", "u1"][..])]
        {
            let mut op = plan("on", levels, &["t", "a"]);
            op.record("a", vec![candidate("p", true)]);
            assert!(!op.can_begin(START), "the target may have devices that are needed");
            op.record("t", vec![required("u1"), required("u2")]);
            assert!(op.can_begin(START));
            op.add_required();
            let mut steps = Vec::new();
            while let Some(step) = op.step().cloned() {
                steps.push(step.device.unwrap());
                op.step_done();
            }
            assert_eq!(steps, want);
        }
    }

    #[test]
    fn the_total_timeout_covers_all_devices_that_may_run() {
        let slow = |id: &str, seconds: u32| {
            let mut candidate = candidate(id, true);
            candidate.requested = ActionProperties {
                timeout_s: Some(seconds),
                delay_max_s: 5,
                ..ActionProperties::default()
            };
            candidate.off = ActionProperties { timeout_s: Some(7), ..ActionProperties::default() };
            candidate
        };
        // One peer tries its devices one after the other.
        let mut op = plan("reboot", &[], &["a"]);
        op.record("a", vec![slow("x", 300), candidate("y", false)]);
        assert_eq!(op.total_time_s("a"), 365);
        op.delay_s = 10;
        assert_eq!(op.total_time_s("a"), 375);
        op.start_step(START, "a");
        let until = START + with_margin(365) + Duration::from_secs(10);
        assert_eq!(op.step_state, StepState::Executing { peer: "a".into(), until });
        // The timeouts of all levels, and of both halves of a reboot, add up.
        let mut op = plan("reboot", &[&["x"], &["x", "y"], &["unknown"]], &["a"]);
        op.record("a", vec![slow("x", 300), candidate("y", false)]);
        assert_eq!(op.total_time_s("a"), 305 + 7 + 60 + 60 + 60);
        assert_eq!(op.step_time_s("a"), 305);
    }
}

//! Decides when the DC plans, that is, asks the scheduler for the next transition.
//!
//! [`Planner`] is a pure state machine. The transition engine reports events to its `on_*` methods,
//! and carries out the [`Decision`]s that they return. The state answers four questions.
//!
//! **How far is the scheduler run?** ([`SchedulerRun`])
//!
//! ```text
//! Idle --plan requested--> FetchingCib --input sent--> AwaitingReply --reply--> Idle
//! ```
//!
//! A [`Blocker`] holds a requested plan back. A change during `AwaitingReply` makes the reply
//! outdated, but the next run waits for that reply: the scheduler works sequentially, so more
//! requests would only queue up. A change during `FetchingCib` needs nothing, because the CIB
//! manager's reply includes every change that it has notified before.
//!
//! **What follows when all transitions have ended?** ([`Completion`]) The DC becomes idle, unless an
//! abort or another change has asked for more.
//!
//! **Does the DC plan before that?** ([`EarlyPlan`]) After a change, it plans as soon as only slow
//! actions are left. The scheduler then leaves out what depends on them, and the new transition runs
//! at the same time as the old one. Each end of an action for which that plan has waited counts as
//! another change ([`Overlap`]).
//!
//! **Which times cause a plan, or delay one?** ([`Timers`])
//!
//! The planner does not count repeated failures. [`backoff`](super::backoff) does, and may withhold
//! a fetched CIB from the scheduler until [its delay ends](Planner::on_retry_delay_ended).
//!
//! Source: `spec/pacemaker-cluster.md` §6.1–6.5, §6.8.

use std::time::Duration;

use base::Time;
use pacemaker_client::controld::QUORUM_DELAY;

use super::timers::due;
use super::transition::graph::Scope;

/// How long the scheduler may take to reply.
pub const SCHEDULER_TIMEOUT: Duration = Duration::from_secs(120);

/// With fewer actions left, a changed promotion score aborts the transition at once.
const SCORES_ACTIONS_MIN: usize = 100;
/// Otherwise the abort waits this long for each action that is left, up to [`SCORES_DELAY_MAX`].
const SCORES_DELAY_PER_ACTION: Duration = Duration::from_millis(2);
const SCORES_DELAY_MAX: Duration = Duration::from_secs(5);

// --- inputs -----------------------------------------------------------------------------------

/// The facts about the rest of the controller on which decisions depend.
#[derive(Clone, Copy, Debug)]
pub struct Situation {
    pub now: Time,
    pub dc: DcActivity,
    /// A graph has not ended, or an action of an earlier DC still runs.
    pub in_transition: bool,
    /// The controller has yet to process an earlier [`Decision::Plan`].
    pub is_plan_queued: bool,
    /// This node has been asked to shut down.
    pub is_shutdown_requested: bool,
    /// The cluster option `transition-delay`.
    pub transition_delay: Duration,
}

/// The state of the controller's state machine, as far as planning depends on it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DcActivity {
    Idle,
    /// `S_POLICY_ENGINE`: a plan has been requested.
    Planning,
    /// `S_TRANSITION_ENGINE`: the last plan is being executed.
    Executing,
    /// Any other state, such as an election or a join. On the DC, both end with a plan.
    Other,
}

/// What follows when all transitions have ended. Later variants take precedence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Completion {
    /// Nothing has interrupted the transition.
    BecomeIdle,
    /// It was aborted, but another plan would not help until something changes.
    AwaitChange,
    PlanAgain,
    /// This controller shuts down.
    ShutDown,
}

impl Completion {
    /// The name used in logs.
    pub const fn as_str(self) -> &'static str {
        match self {
            Completion::BecomeIdle => "done",
            Completion::AwaitChange => "stop",
            Completion::PlanAgain => "restart",
            Completion::ShutDown => "shutdown",
        }
    }
}

/// What must finish before the CIB is fetched for a requested plan.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Blocker {
    /// The restart of a peer's controller. Actions sent to it would be lost.
    PeerRestart,
    /// This controller's updates of the CIB. They would make the plan outdated at once.
    CibUpdates,
    /// A scheduler run whose reply is already outdated. The planner sets this blocker itself.
    OutdatedRun,
}

/// The times after which the DC plans although nothing has changed. The shortest one counts.
#[derive(Clone, Copy, Debug, Default)]
pub struct RecheckAfter {
    /// The cluster option `cluster-recheck-interval`. Zero disables it.
    pub interval: Duration,
    /// Until the latest plan may change by itself, as when a failure expires. In whole seconds.
    pub plan_expiry: Option<Duration>,
    /// Until failed fencing has to be retried.
    pub fencing_retry: Option<Duration>,
}

// --- outputs ----------------------------------------------------------------------------------

/// What the transition engine has to do.
#[must_use]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Decision {
    /// Change to [`DcActivity::Planning`], and request a plan.
    Plan(Trigger),
    /// Request the plan again, without a change of the activity.
    RepeatRequest,
    /// Query the CIB, as the scheduler's input.
    FetchCib,
    /// Abort the transitions, and log this reason.
    Abort(&'static str),
    /// Run a pass over the graphs. Its end may lead to a plan.
    RunPass,
    BecomeIdle,
    ShutDown,
    /// The scheduler has not replied within [`SCHEDULER_TIMEOUT`].
    GiveUpOnScheduler,
}

/// What has led to a [`Decision::Plan`]. The log shows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Trigger {
    /// The transitions have ended, or only slow actions are left.
    TransitionProgress,
    /// The cluster has changed while no transition ran.
    Change,
    Timer,
    /// The scheduler's reply had no graph.
    MissingGraph,
}

/// How to treat a reply of the scheduler.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reply {
    /// Execute its graph.
    Execute,
    /// Ignore it. The plan is requested again when [`Blocker::PeerRestart`] ends.
    AwaitsPeerRestart,
    /// Ignore it, because the cluster has changed since the request. Then carry out the decision.
    Outdated(Option<Decision>),
    /// Ignore it, because it matches no request.
    Unexpected,
}

/// How to treat a changed promotion score.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ScoreChange {
    AbortNow,
    /// The latest transition continues, but must not promote or demote.
    AbortLater,
}

// --- state ------------------------------------------------------------------------------------

/// The progress of the one scheduler run that may be under way.
#[derive(Debug, Default)]
enum SchedulerRun {
    #[default]
    Idle,
    FetchingCib,
    AwaitingReply {
        /// The id that the scheduler repeats in its reply.
        reference: String,
        deadline: Time,
        input: InputAge,
    },
}

/// Whether the cluster has changed since the scheduler got its input.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum InputAge {
    Current,
    Outdated,
}

/// Whether the DC plans as soon as only slow actions are left, instead of waiting for them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum EarlyPlan {
    /// Nothing has changed since the last plan was requested.
    #[default]
    Needless,
    /// A new plan may differ from the last one, or leave out less.
    Due,
}

/// How a transition relates to the others that run at the same time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Overlap {
    /// It has a whole plan, and no later plan has been requested around it.
    Alone,
    /// Its plan leaves out what depends on earlier actions.
    FollowsEarlier,
    /// A later plan leaves out what depends on its actions. It may also follow earlier ones.
    AwaitedByLater,
}

/// The planner's record of one transition. `transition::graph` has its actions.
#[derive(Debug)]
struct Transition {
    number: i32,
    has_ended: bool,
    overlap: Overlap,
    /// Only that of the latest transition is carried out. The others show which aborts are new.
    completion: Completion,
}

impl Default for Transition {
    /// What a new DC has before its first transition. It still has to plan.
    fn default() -> Transition {
        Transition {
            number: -1,
            has_ended: true,
            overlap: Overlap::Alone,
            completion: Completion::PlanAgain,
        }
    }
}

impl Transition {
    /// Returns whether the completion has changed.
    fn complete_with_at_least(&mut self, completion: Completion) -> bool {
        let is_stronger = self.completion < completion;
        self.completion = self.completion.max(completion);
        is_stronger
    }
}

/// Each is `None` while it does not run.
#[derive(Debug, Default)]
struct Timers {
    /// Plans although nothing has changed; see [`RecheckAfter`].
    recheck: Option<Time>,
    /// Plans at the end of `transition-delay`. No transition starts before that.
    transition_delay: Option<Time>,
    /// Runs a pass when the running actions become slow, or the wait for an earlier DC's ends.
    next_pass: Option<Time>,
    /// Aborts [`QUORUM_DELAY`] after quorum was gained.
    quorum_gained: Option<Time>,
    /// Aborts a large transition after promotion scores have changed.
    scores_changed: Option<Time>,
}

/// The state from which the DC decides when to plan. The [module](self) explains it.
#[derive(Debug, Default)]
pub struct Planner {
    run: SchedulerRun,
    /// Set while a requested plan is held back.
    blocked_by: Option<Blocker>,
    /// The transition that started last. It may have ended.
    latest: Transition,
    /// The transitions that still ran when the latest one started, oldest first.
    earlier: Vec<Transition>,
    early_plan: EarlyPlan,
    timers: Timers,
}

impl Planner {
    // --- changes of the cluster ---------------------------------------------------------------

    /// A change has aborted the running transitions. Returns the numbers of those whose completion
    /// it has changed.
    pub fn on_transitions_aborted(&mut self, completion: Completion) -> Vec<i32> {
        self.outdate_reply();
        let changed = self.running().filter_map(|transition| {
            transition.complete_with_at_least(completion).then_some(transition.number)
        });
        let changed = changed.collect();
        // An earlier transition may outlast the latest.
        self.latest.complete_with_at_least(completion);
        if completion == Completion::PlanAgain {
            self.early_plan = EarlyPlan::Due;
        }
        changed
    }

    /// The cluster has changed while no transition runs.
    pub fn on_change_between_transitions(&mut self, situation: Situation) -> Option<Decision> {
        self.outdate_reply();
        // One change of the CIB can cause hundreds of these events.
        if situation.is_plan_queued {
            return None;
        }
        self.plan_after_delay(Trigger::Change, situation)
    }

    /// A new plan may differ from the last one, but the running transitions may continue.
    pub fn on_change_without_abort(&mut self) {
        self.early_plan = EarlyPlan::Due;
        self.latest.complete_with_at_least(Completion::PlanAgain);
    }

    /// A promotion score has changed, while `n_actions_left` actions of the latest transition have
    /// not started. A large transition continues for up to 5 s: planning it again is expensive, and
    /// other agents are about to set their scores.
    pub fn on_promotion_score_changed(&mut self, now: Time, n_actions_left: usize) -> ScoreChange {
        let runs_alone = !self.latest.has_ended && self.latest.overlap == Overlap::Alone;
        if !runs_alone || n_actions_left < SCORES_ACTIONS_MIN {
            return ScoreChange::AbortNow;
        }
        self.latest.complete_with_at_least(Completion::PlanAgain);
        let n_actions_left = u32::try_from(n_actions_left).unwrap_or(u32::MAX);
        let delay = SCORES_DELAY_PER_ACTION.saturating_mul(n_actions_left).min(SCORES_DELAY_MAX);
        self.timers.scores_changed.get_or_insert(now + delay);
        ScoreChange::AbortLater
    }

    pub fn on_quorum_gained(&mut self, now: Time) {
        self.timers.quorum_gained = Some(now + QUORUM_DELAY);
    }

    /// This controller has become DC, or is no longer DC.
    pub fn on_dc_role_changed(&mut self) {
        self.latest = Transition::default();
        self.earlier.clear();
        self.early_plan = EarlyPlan::Needless;
    }

    // --- the scheduler run --------------------------------------------------------------------

    /// The controller requests a plan for the current CIB.
    pub fn on_plan_requested(&mut self, blocker: Option<Blocker>) -> Option<Decision> {
        self.outdate_reply();
        self.blocked_by = blocker;
        match self.run {
            _ if blocker.is_some() => None,
            SchedulerRun::Idle => {
                self.run = SchedulerRun::FetchingCib;
                Some(Decision::FetchCib)
            }
            SchedulerRun::FetchingCib => None,
            SchedulerRun::AwaitingReply { .. } => {
                self.blocked_by = Some(Blocker::OutdatedRun);
                None
            }
        }
    }

    pub fn on_blocker_ended(&mut self, blocker: Blocker) -> Option<Decision> {
        self.blocked_by.take_if(|current| *current == blocker).map(|_| Decision::RepeatRequest)
    }

    /// The CIB has arrived. Returns whether it may become the scheduler's input.
    pub fn on_cib_fetched(&mut self) -> bool {
        self.end_fetch();
        self.blocked_by.is_none()
    }

    /// The connection to the CIB manager is lost.
    pub fn on_cib_lost(&mut self) {
        self.end_fetch();
    }

    /// The delay after repeated failures has ended.
    pub fn on_retry_delay_ended(&self, situation: Situation) -> Option<Decision> {
        (situation.dc == DcActivity::Planning).then_some(Decision::RepeatRequest)
    }

    /// The scheduler has got its input. With `is_overlap_allowed`, the request names all unfinished
    /// actions, if there are any, so that the new transition can start before they end.
    pub fn on_input_sent(&mut self, now: Time, reference: &str, is_overlap_allowed: bool) {
        if is_overlap_allowed {
            self.early_plan = EarlyPlan::Needless;
            self.running().for_each(|transition| transition.overlap = Overlap::AwaitedByLater);
        }
        self.run = SchedulerRun::AwaitingReply {
            reference: reference.to_owned(),
            deadline: now + SCHEDULER_TIMEOUT,
            input: InputAge::Current,
        };
    }

    /// The scheduler has replied to the request with this reference.
    pub fn on_reply(&mut self, replied_to: Option<&str>, is_peer_restarting: bool) -> Reply {
        let input = match &self.run {
            SchedulerRun::AwaitingReply { reference, input, .. }
                if Some(reference.as_str()) == replied_to =>
            {
                *input
            }
            _ => return Reply::Unexpected,
        };
        self.run = SchedulerRun::Idle;
        match input {
            InputAge::Outdated => Reply::Outdated(self.on_blocker_ended(Blocker::OutdatedRun)),
            InputAge::Current if is_peer_restarting => {
                self.blocked_by = Some(Blocker::PeerRestart);
                Reply::AwaitsPeerRestart
            }
            InputAge::Current => Reply::Execute,
        }
    }

    /// The reply to execute has no graph.
    pub fn on_graph_missing(&self) -> Decision {
        Decision::Plan(Trigger::MissingGraph)
    }

    /// The connection to the scheduler is lost, so no reply will come.
    pub fn on_scheduler_lost(&mut self, situation: Situation) -> Option<Decision> {
        let was_plan_awaited = self.abandon_request();
        (was_plan_awaited || situation.dc == DcActivity::Planning)
            .then_some(Decision::RepeatRequest)
    }

    /// This controller no longer needs the scheduler.
    pub fn on_scheduler_released(&mut self) {
        self.abandon_request();
    }

    /// This controller has not run for a while, so the scheduler's reply may be unread. It does not
    /// count as late before `earliest`.
    pub fn on_controller_stalled(&mut self, earliest: Time) {
        if let SchedulerRun::AwaitingReply { deadline, .. } = &mut self.run {
            *deadline = earliest.max(*deadline);
        }
    }

    // --- transitions --------------------------------------------------------------------------

    /// A graph has started. `follows_running_actions` is whether actions of earlier graphs still run.
    pub fn on_transition_started(
        &mut self,
        number: i32,
        scope: Scope,
        follows_running_actions: bool,
    ) {
        if !follows_running_actions {
            self.timers.scores_changed = None;
        }
        let (overlap, completion) = match scope {
            Scope::Whole => (Overlap::Alone, Completion::BecomeIdle),
            // A whole plan must follow in the end.
            Scope::Partial => (Overlap::FollowsEarlier, Completion::PlanAgain),
        };
        let started = Transition { number, has_ended: false, overlap, completion };
        self.earlier.push(std::mem::replace(&mut self.latest, started));
        self.earlier.retain(|transition| !transition.has_ended);
    }

    /// A graph could not start next to the running ones, which have therefore been aborted.
    pub fn on_graph_rejected(&mut self, scope: Scope) {
        let were_all_named =
            self.running().all(|transition| transition.overlap == Overlap::AwaitedByLater);
        // A scheduler that has ignored the unfinished actions in its request would do so again.
        if scope == Scope::Whole && were_all_named {
            self.early_plan = EarlyPlan::Needless;
        }
    }

    /// An action of an aborted transition has ended. Without an abort, the transition itself runs
    /// what follows the action, so the planner needs no event.
    pub fn on_action_ended_after_abort(&mut self, number: i32) {
        if self.transition(number).is_some_and(|ended| ended.overlap == Overlap::AwaitedByLater) {
            self.on_change_without_abort();
        }
    }

    /// The latest transition has reached the action that shuts down this node.
    pub fn on_own_shutdown_reached(&mut self) {
        self.latest.complete_with_at_least(Completion::ShutDown);
    }

    pub fn on_transition_ended(&mut self, number: i32) {
        let Some(transition) = self.transition(number) else { return };
        transition.has_ended = true;
        if transition.overlap == Overlap::AwaitedByLater {
            self.on_change_without_abort();
        }
    }

    /// A pass over the graphs has ended. `next_pass` is when the next one is needed although no
    /// result arrives. `only_slow_actions_left` is expensive, and is called only if it matters.
    pub fn on_pass_ended(
        &mut self,
        situation: Situation,
        next_pass: Option<Time>,
        recheck: RecheckAfter,
        only_slow_actions_left: impl FnOnce() -> bool,
    ) -> Option<Decision> {
        self.timers.next_pass = next_pass;
        if !situation.in_transition {
            return match std::mem::replace(&mut self.latest.completion, Completion::BecomeIdle) {
                Completion::BecomeIdle | Completion::AwaitChange => Some(Decision::BecomeIdle),
                Completion::PlanAgain => self.plan_next_transition(situation),
                Completion::ShutDown => Some(Decision::ShutDown),
            };
        }
        let allows_overlap = self.allows_overlap(situation.is_shutdown_requested);
        let may_plan_early = || allows_overlap && only_slow_actions_left();
        match self.early_plan {
            EarlyPlan::Due => may_plan_early().then(|| self.plan_next_transition(situation))?,
            EarlyPlan::Needless => {
                // While it only waits for slow actions, the DC rechecks as if it were idle.
                let is_executing = situation.dc == DcActivity::Executing;
                if is_executing && self.timers.recheck.is_none() && may_plan_early() {
                    self.start_recheck_timer(situation.now, recheck);
                }
                None
            }
        }
    }

    // --- timers -------------------------------------------------------------------------------

    pub fn on_dc_became_idle(&mut self, now: Time, recheck: RecheckAfter) {
        self.start_recheck_timer(now, recheck);
    }

    /// The controller has entered any other state than `S_IDLE`.
    pub fn on_dc_became_busy(&mut self) {
        self.timers.recheck = None;
    }

    /// Handles the expired timers that lead to a plan without an abort.
    pub fn on_plan_timeout(&mut self, situation: Situation) -> Vec<Decision> {
        let (now, mut decisions) = (situation.now, Vec::new());
        let must_recheck = due(&mut self.timers.recheck, now);
        let has_delay_ended = due(&mut self.timers.transition_delay, now);
        if has_delay_ended || must_recheck && situation.dc == DcActivity::Idle {
            decisions.push(Decision::Plan(Trigger::Timer));
        }
        let rechecks_in_transition = must_recheck && situation.in_transition;
        if rechecks_in_transition {
            self.on_change_without_abort();
        }
        if due(&mut self.timers.next_pass, now) || rechecks_in_transition {
            decisions.push(Decision::RunPass);
        }
        decisions
    }

    /// Handles the expired timers that abort the transitions or the scheduler run.
    pub fn on_abort_timeout(&mut self, situation: Situation) -> Vec<Decision> {
        let (now, mut decisions) = (situation.now, Vec::new());
        if due(&mut self.timers.quorum_gained, now) {
            decisions.push(Decision::Abort("Quorum gained"));
        }
        if due(&mut self.timers.scores_changed, now) && situation.in_transition {
            decisions.push(Decision::Abort("Transient attribute change"));
        }
        if self.reply_deadline().is_some_and(|deadline| deadline <= now) {
            self.abandon_request();
            decisions.push(Decision::GiveUpOnScheduler);
        }
        decisions
    }

    // --- queries ------------------------------------------------------------------------------

    /// When to call [`on_plan_timeout`](Self::on_plan_timeout) and
    /// [`on_abort_timeout`](Self::on_abort_timeout) next.
    pub fn next_deadline(&self) -> Option<Time> {
        let Timers { recheck, transition_delay, next_pass, quorum_gained, scores_changed } =
            self.timers;
        [recheck, transition_delay, next_pass, quorum_gained, scores_changed, self.reply_deadline()]
            .into_iter()
            .flatten()
            .min()
    }

    /// What follows when all transitions have ended.
    pub fn completion(&self) -> Completion {
        self.latest.completion
    }

    /// Whether `transition-delay` has yet to elapse. A graph that arrives meanwhile is outdated.
    pub fn is_in_transition_delay(&self) -> bool {
        self.timers.transition_delay.is_some()
    }

    /// Whether a new transition may start before the running ones have ended. It would replace a
    /// [`Completion::ShutDown`]. A requested shutdown is in the last plan again, but one after an
    /// error would be lost.
    pub fn allows_overlap(&self, is_shutdown_requested: bool) -> bool {
        is_shutdown_requested || self.latest.completion != Completion::ShutDown
    }

    // --- steps that several events share ------------------------------------------------------

    fn plan_next_transition(&mut self, situation: Situation) -> Option<Decision> {
        self.early_plan = EarlyPlan::Needless;
        match situation.dc {
            DcActivity::Executing => self.plan_after_delay(Trigger::TransitionProgress, situation),
            DcActivity::Planning => Some(Decision::RepeatRequest),
            DcActivity::Idle | DcActivity::Other => None,
        }
    }

    /// Plans now, or starts `transition-delay` from its beginning.
    fn plan_after_delay(&mut self, trigger: Trigger, situation: Situation) -> Option<Decision> {
        if situation.transition_delay.is_zero() {
            return Some(Decision::Plan(trigger));
        }
        self.timers.transition_delay = Some(situation.now + situation.transition_delay);
        None
    }

    fn start_recheck_timer(&mut self, now: Time, after: RecheckAfter) {
        // If the plan has just expired, wait for the next second instead of planning in a loop.
        let plan_expiry = after.plan_expiry.map(|left| left.max(Duration::from_millis(500)));
        let interval = Some(after.interval).filter(|interval| !interval.is_zero());
        let shortest = [interval, plan_expiry, after.fencing_retry].into_iter().flatten().min();
        self.timers.recheck = shortest.filter(|wait| !wait.is_zero()).map(|wait| now + wait);
    }

    fn outdate_reply(&mut self) {
        if let SchedulerRun::AwaitingReply { input, .. } = &mut self.run {
            *input = InputAge::Outdated;
        }
    }

    fn end_fetch(&mut self) {
        if matches!(self.run, SchedulerRun::FetchingCib) {
            self.run = SchedulerRun::Idle;
        }
    }

    /// Stops waiting for the scheduler's reply. Returns whether a requested plan depended on it.
    fn abandon_request(&mut self) -> bool {
        let SchedulerRun::AwaitingReply { input, .. } = self.run else { return false };
        self.run = SchedulerRun::Idle;
        self.on_blocker_ended(Blocker::OutdatedRun).is_some() || input == InputAge::Current
    }

    fn reply_deadline(&self) -> Option<Time> {
        match self.run {
            SchedulerRun::AwaitingReply { deadline, .. } => Some(deadline),
            SchedulerRun::Idle | SchedulerRun::FetchingCib => None,
        }
    }

    fn transition(&mut self, number: i32) -> Option<&mut Transition> {
        let mut all = self.earlier.iter_mut().chain([&mut self.latest]);
        all.find(|transition| transition.number == number)
    }

    fn running(&mut self) -> impl Iterator<Item = &mut Transition> {
        let all = self.earlier.iter_mut().chain([&mut self.latest]);
        all.filter(|transition| !transition.has_ended)
    }
}

#[cfg(test)]
mod tests;

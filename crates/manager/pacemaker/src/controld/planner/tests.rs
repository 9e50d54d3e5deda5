//! Tests of the decision when to plan.

use super::*;

const PLAN_NEXT: Option<Decision> = Some(Decision::Plan(Trigger::TransitionProgress));
const FETCH: Option<Decision> = Some(Decision::FetchCib);
const REPEAT: Option<Decision> = Some(Decision::RepeatRequest);

const IDLE: Situation = Situation {
    now: Time::ZERO,
    dc: DcActivity::Idle,
    in_transition: false,
    is_plan_queued: false,
    is_shutdown_requested: false,
    transition_delay: Duration::ZERO,
};
const EXECUTING: Situation = Situation { dc: DcActivity::Executing, in_transition: true, ..IDLE };
/// The last transition has just ended.
const ENDED: Situation = Situation { in_transition: false, ..EXECUTING };

fn at(ms: u64, situation: Situation) -> Situation {
    Situation { now: Time::from_millis(ms), ..situation }
}

/// A planner whose transition 1 has started with a whole plan.
fn executing() -> Planner {
    let mut planner = Planner::default();
    planner.on_transition_started(1, Scope::Whole, false);
    planner
}

/// Fetches the CIB and sends it to the scheduler.
fn ask_scheduler(planner: &mut Planner, reference: &str) {
    assert_eq!(planner.on_plan_requested(None), FETCH);
    assert!(planner.on_cib_fetched());
    planner.on_input_sent(Time::ZERO, reference, true);
}

fn pass_with_quick_actions(planner: &mut Planner) -> Option<Decision> {
    planner.on_pass_ended(EXECUTING, None, RecheckAfter::default(), || false)
}

fn pass_with_slow_actions(planner: &mut Planner) -> Option<Decision> {
    planner.on_pass_ended(EXECUTING, None, RecheckAfter::default(), || true)
}

/// Ends the only transition that still runs.
fn last_pass(planner: &mut Planner, number: i32, situation: Situation) -> Option<Decision> {
    planner.on_transition_ended(number);
    planner.on_pass_ended(situation, None, RecheckAfter::default(), || unreachable!())
}

/// Transition 1 is aborted and has a slow action. Transition 2 runs next to it.
fn overlapping() -> Planner {
    let mut planner = executing();
    planner.on_transitions_aborted(Completion::PlanAgain);
    assert_eq!(pass_with_slow_actions(&mut planner), PLAN_NEXT);
    ask_scheduler(&mut planner, "a");
    assert_eq!(planner.on_reply(Some("a"), false), Reply::Execute);
    planner.on_transition_started(2, Scope::Partial, true);
    planner
}

#[test]
fn only_one_scheduler_request_is_pending() {
    let mut planner = Planner::default();
    assert_eq!(planner.on_plan_requested(None), FETCH);
    assert_eq!(planner.on_plan_requested(None), None, "the CIB query is pending");
    assert!(planner.on_cib_fetched());
    planner.on_input_sent(Time::ZERO, "a", true);
    for _ in 0..200 {
        assert_eq!(planner.on_plan_requested(None), None);
    }
    assert_eq!(planner.on_reply(Some("b"), false), Reply::Unexpected);
    assert_eq!(planner.on_reply(Some("a"), false), Reply::Outdated(REPEAT));
    ask_scheduler(&mut planner, "c");
    assert_eq!(planner.on_reply(Some("c"), false), Reply::Execute);
    assert_eq!(planner.next_deadline(), None);
}

#[test]
fn a_blocker_delays_planning() {
    let mut planner = Planner::default();
    assert_eq!(planner.on_plan_requested(Some(Blocker::CibUpdates)), None);
    assert_eq!(planner.on_blocker_ended(Blocker::PeerRestart), None);
    assert_eq!(planner.on_blocker_ended(Blocker::CibUpdates), REPEAT);
    assert_eq!(planner.on_blocker_ended(Blocker::CibUpdates), None);
    assert_eq!(planner.on_plan_requested(None), FETCH);
    assert_eq!(planner.on_plan_requested(Some(Blocker::CibUpdates)), None);
    assert!(!planner.on_cib_fetched(), "it lacks those updates");
}

#[test]
fn a_reply_during_the_restart_of_a_peer_is_requested_again_afterwards() {
    let mut planner = Planner::default();
    ask_scheduler(&mut planner, "a");
    assert_eq!(planner.on_reply(Some("a"), true), Reply::AwaitsPeerRestart);
    assert_eq!(planner.on_blocker_ended(Blocker::PeerRestart), REPEAT);
}

#[test]
fn a_lost_scheduler_is_asked_again_only_if_a_plan_is_still_needed() {
    let mut planner = Planner::default();
    assert_eq!(planner.on_scheduler_lost(IDLE), None);
    assert_eq!(planner.on_scheduler_lost(Situation { dc: DcActivity::Planning, ..IDLE }), REPEAT);
    ask_scheduler(&mut planner, "a");
    planner.on_transitions_aborted(Completion::AwaitChange);
    assert_eq!(planner.on_scheduler_lost(IDLE), None, "no plan is needed");
    ask_scheduler(&mut planner, "b");
    assert_eq!(planner.on_scheduler_lost(IDLE), REPEAT);
}

#[test]
fn the_scheduler_times_out_later_after_a_stall() {
    let mut planner = Planner::default();
    ask_scheduler(&mut planner, "a");
    assert_eq!(planner.next_deadline(), Some(Time::ZERO + SCHEDULER_TIMEOUT));
    planner.on_controller_stalled(Time::from_millis(130_000));
    assert_eq!(planner.on_abort_timeout(at(129_999, IDLE)), []);
    assert_eq!(planner.on_abort_timeout(at(130_000, IDLE)), [Decision::GiveUpOnScheduler]);
    assert_eq!(planner.next_deadline(), None);
}

#[test]
fn the_strongest_abort_decides_what_follows_a_transition() {
    use Completion::{AwaitChange, PlanAgain, ShutDown};
    for (aborts, expected) in [
        (&[][..], Some(Decision::BecomeIdle)),
        (&[AwaitChange], Some(Decision::BecomeIdle)),
        (&[PlanAgain], PLAN_NEXT),
        (&[PlanAgain, AwaitChange], PLAN_NEXT),
        (&[ShutDown, PlanAgain], Some(Decision::ShutDown)),
    ] {
        let mut planner = executing();
        for (at, completion) in aborts.iter().enumerate() {
            let changed = planner.on_transitions_aborted(*completion);
            assert_eq!(changed, if at == 0 { vec![1] } else { vec![] }, "{aborts:?}");
        }
        assert_eq!(pass_with_quick_actions(&mut planner), None);
        assert_eq!(last_pass(&mut planner, 1, ENDED), expected, "{aborts:?}");
    }
}

#[test]
fn a_transition_that_ends_during_planning_or_a_join_changes_no_activity() {
    for (dc, expected) in [(DcActivity::Planning, REPEAT), (DcActivity::Other, None)] {
        let mut planner = executing();
        planner.on_change_without_abort();
        assert_eq!(last_pass(&mut planner, 1, Situation { dc, ..ENDED }), expected);
    }
}

#[test]
fn each_change_restarts_the_transition_delay() {
    let mut planner = Planner::default();
    assert_eq!(planner.on_change_between_transitions(IDLE), Some(Decision::Plan(Trigger::Change)));
    let queued = Situation { is_plan_queued: true, ..IDLE };
    assert_eq!(planner.on_change_between_transitions(queued), None);
    let delayed = Situation { transition_delay: Duration::from_secs(2), ..IDLE };
    for ms in [0, 1500] {
        assert_eq!(planner.on_change_between_transitions(at(ms, delayed)), None);
    }
    assert_eq!(planner.on_plan_timeout(at(3499, delayed)), []);
    assert!(planner.is_in_transition_delay());
    assert_eq!(planner.on_plan_timeout(at(3500, delayed)), [Decision::Plan(Trigger::Timer)]);
    assert!(!planner.is_in_transition_delay());
}

#[test]
fn a_change_causes_one_early_plan_when_only_slow_actions_are_left() {
    let mut planner = executing();
    assert_eq!(pass_with_slow_actions(&mut planner), None);
    planner.on_change_without_abort();
    assert_eq!(pass_with_quick_actions(&mut planner), None);
    assert_eq!(pass_with_slow_actions(&mut planner), PLAN_NEXT);
    assert_eq!(pass_with_slow_actions(&mut planner), None);
}

#[test]
fn only_the_end_of_an_awaited_action_causes_a_plan() {
    let mut planner = overlapping();
    planner.on_action_ended_after_abort(2);
    planner.on_action_ended_after_abort(7);
    assert_eq!(pass_with_slow_actions(&mut planner), None);
    planner.on_action_ended_after_abort(1);
    assert_eq!(pass_with_slow_actions(&mut planner), PLAN_NEXT);
    planner.on_transition_ended(1);
    assert_eq!(pass_with_slow_actions(&mut planner), PLAN_NEXT);
}

#[test]
fn an_abort_counts_although_the_latest_transition_has_ended() {
    let mut planner = overlapping();
    planner.on_transition_ended(2);
    assert_eq!(planner.on_transitions_aborted(Completion::ShutDown), [1]);
    assert_eq!(last_pass(&mut planner, 1, ENDED), Some(Decision::ShutDown));
}

#[test]
fn a_whole_plan_follows_a_partial_one() {
    let mut planner = Planner::default();
    planner.on_transition_started(1, Scope::Partial, false);
    assert_eq!(last_pass(&mut planner, 1, ENDED), PLAN_NEXT);
}

#[test]
fn a_scheduler_that_ignores_running_actions_is_not_asked_until_they_end() {
    let mut planner = executing();
    ask_scheduler(&mut planner, "a");
    assert_eq!(planner.on_reply(Some("a"), false), Reply::Execute);
    planner.on_transitions_aborted(Completion::PlanAgain);
    planner.on_graph_rejected(Scope::Whole);
    assert_eq!(pass_with_slow_actions(&mut planner), None);
    assert_eq!(last_pass(&mut planner, 1, ENDED), PLAN_NEXT);
}

#[test]
fn no_early_plan_replaces_a_shutdown_after_an_error() {
    let mut planner = executing();
    planner.on_transitions_aborted(Completion::ShutDown);
    planner.on_change_without_abort();
    assert_eq!(pass_with_slow_actions(&mut planner), None);
    let requested = Situation { is_shutdown_requested: true, ..EXECUTING };
    assert_eq!(planner.on_pass_ended(requested, None, RecheckAfter::default(), || true), PLAN_NEXT);
}

#[test]
fn promotion_scores_abort_only_a_large_and_lone_transition_later() {
    let score = |planner: &mut Planner, n| planner.on_promotion_score_changed(Time::ZERO, n);
    assert_eq!(score(&mut executing(), 99), ScoreChange::AbortNow);
    assert_eq!(score(&mut overlapping(), 100), ScoreChange::AbortNow);
    for (n_actions_left, ms) in [(100, 200), (10_000, 5000)] {
        let mut planner = executing();
        assert_eq!(score(&mut planner, n_actions_left), ScoreChange::AbortLater);
        assert_eq!(score(&mut planner, 500), ScoreChange::AbortLater);
        assert_eq!(planner.completion(), Completion::PlanAgain);
        assert_eq!(planner.next_deadline(), Some(Time::from_millis(ms)));
        let abort = Decision::Abort("Transient attribute change");
        assert_eq!(planner.on_abort_timeout(at(ms, EXECUTING)), [abort]);
    }
}

#[test]
fn the_shortest_recheck_time_counts() {
    let seconds = Duration::from_secs;
    for (interval, plan_expiry, fencing_retry, expected_ms) in [
        (0, None, None, None),
        (900, None, None, Some(900_000)),
        (0, Some(60), None, Some(60_000)),
        (900, Some(60), Some(30), Some(30_000)),
        (900, Some(0), None, Some(500)),
    ] {
        let (plan_expiry, fencing_retry) = (plan_expiry.map(seconds), fencing_retry.map(seconds));
        let mut planner = Planner::default();
        let recheck = RecheckAfter { interval: seconds(interval), plan_expiry, fencing_retry };
        planner.on_dc_became_idle(Time::ZERO, recheck);
        assert_eq!(planner.next_deadline(), expected_ms.map(Time::from_millis), "{recheck:?}");
        planner.on_dc_became_busy();
        assert_eq!(planner.next_deadline(), None);
    }
}

#[test]
fn the_dc_rechecks_while_it_is_idle_or_waits_for_slow_actions() {
    let recheck = RecheckAfter { interval: Duration::from_secs(9), ..RecheckAfter::default() };
    let mut planner = Planner::default();
    planner.on_dc_became_idle(Time::ZERO, recheck);
    assert_eq!(planner.on_plan_timeout(at(9000, IDLE)), [Decision::Plan(Trigger::Timer)]);

    let mut planner = executing();
    assert_eq!(planner.on_pass_ended(EXECUTING, None, recheck, || true), None);
    assert_eq!(planner.on_pass_ended(EXECUTING, None, recheck, || unreachable!()), None);
    assert_eq!(planner.on_plan_timeout(at(9000, EXECUTING)), [Decision::RunPass]);
    assert_eq!(pass_with_slow_actions(&mut planner), PLAN_NEXT);
}

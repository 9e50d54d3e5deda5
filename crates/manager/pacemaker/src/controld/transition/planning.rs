//! Tracks the two steps of planning a transition: fetching the CIB and calling the scheduler.
//!
//! A change during a scheduler run invalidates its result, but the next request waits for the
//! reply. The scheduler works sequentially, so extra requests would only queue up obsolete runs.
//!
//! A pending CIB query need not be repeated. The CIB manager sends replies and notifications in
//! order, so the reply includes every change notified before it.

use base::Time;

#[derive(Debug)]
struct PendingRequest {
    /// The id that the scheduler repeats in its reply.
    reference: String,
    deadline: Time,
    is_outdated: bool,
}

#[derive(Debug, Default)]
pub struct Planning {
    /// A CIB query is pending.
    fetching: bool,
    request: Option<PendingRequest>,
    /// Set while a requested plan is blocked.
    blocked_by: Option<Blocker>,
}

/// What must finish before the CIB is fetched.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Blocker {
    /// The restart of a peer's controller.
    Controller,
    /// Our own updates of the CIB.
    Updates,
    /// An obsolete scheduler run.
    Reply,
}

/// How to treat a scheduler reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reply {
    /// Execute the graph.
    Plan,
    /// The input has changed since. `again` means that a new plan was requested.
    Outdated { again: bool },
    /// It matches no pending request.
    Unexpected,
}

impl Planning {
    /// Requests a plan for the current CIB. Returns whether to fetch the CIB now.
    pub fn request_plan(&mut self, blocker: Option<Blocker>) -> bool {
        self.invalidate();
        self.blocked_by = blocker.or(self.request.as_ref().map(|_| Blocker::Reply));
        let fetch = self.blocked_by.is_none() && !self.fetching;
        self.fetching |= fetch;
        fetch
    }

    /// Clears a blocker. Returns whether a plan was waiting for it.
    pub fn unblock(&mut self, blocked_by: Blocker) -> bool {
        let waited = self.blocked_by == Some(blocked_by);
        if waited {
            self.blocked_by = None;
        }
        waited
    }

    /// Call when the CIB arrives. Returns whether to send it to the scheduler.
    pub fn fetched(&mut self) -> bool {
        self.fetching = false;
        self.blocked_by.is_none()
    }

    /// Call when the connection to the CIB manager is lost.
    pub fn cancel_fetch(&mut self) {
        self.fetching = false;
    }

    pub fn request_sent(&mut self, reference: &str, deadline: Time) {
        let reference = reference.to_owned();
        self.request = Some(PendingRequest { reference, deadline, is_outdated: false });
    }

    /// Marks the pending scheduler request as obsolete.
    pub fn invalidate(&mut self) {
        if let Some(request) = &mut self.request {
            request.is_outdated = true;
        }
    }

    pub fn handle_reply(&mut self, reference: Option<&str>) -> Reply {
        match self.request.take_if(|request| Some(request.reference.as_str()) == reference) {
            None => Reply::Unexpected,
            Some(request) if request.is_outdated => {
                Reply::Outdated { again: self.unblock(Blocker::Reply) }
            }
            Some(_) => Reply::Plan,
        }
    }

    /// Abandons the pending scheduler request. Returns whether a plan is still needed.
    pub fn cancel_request(&mut self) -> bool {
        let asked = self.request.take().is_some_and(|request| !request.is_outdated);
        self.unblock(Blocker::Reply) || asked
    }

    /// Lets the pending scheduler request wait at least until `earliest`.
    pub fn postpone_deadline(&mut self, earliest: Time) {
        if let Some(request) = &mut self.request {
            request.deadline = earliest.max(request.deadline);
        }
    }

    /// When the pending scheduler request times out.
    pub fn next_deadline(&self) -> Option<Time> {
        self.request.as_ref().map(|request| request.deadline)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_scheduler_request_is_pending() {
        let mut planning = Planning::default();
        assert!(planning.request_plan(None));
        assert!(!planning.request_plan(None), "the CIB query is pending");
        assert!(planning.fetched());
        planning.request_sent("a", Time::from_millis(5));
        for _ in 0..200 {
            planning.invalidate();
            assert!(!planning.request_plan(None));
        }
        assert_eq!(planning.handle_reply(Some("b")), Reply::Unexpected);
        assert_eq!(planning.handle_reply(Some("a")), Reply::Outdated { again: true });
        assert!(planning.request_plan(None) && planning.fetched());
        planning.request_sent("c", Time::from_millis(5));
        assert_eq!(planning.handle_reply(Some("c")), Reply::Plan);
        assert_eq!(planning.next_deadline(), None);
    }

    #[test]
    fn a_blocker_delays_planning() {
        let mut planning = Planning::default();
        assert!(!planning.request_plan(Some(Blocker::Updates)));
        assert!(!planning.unblock(Blocker::Controller));
        assert!(planning.unblock(Blocker::Updates) && !planning.unblock(Blocker::Updates));
        assert!(planning.request_plan(None));
        assert!(!planning.request_plan(Some(Blocker::Updates)));
        assert!(!planning.fetched(), "it lacks those updates");
    }

    #[test]
    fn cancelling_reports_whether_a_plan_is_still_needed() {
        let mut planning = Planning::default();
        assert!(!planning.cancel_request());
        assert!(planning.request_plan(None) && planning.fetched());
        planning.request_sent("a", Time::from_millis(5));
        planning.invalidate();
        assert!(!planning.cancel_request(), "no plan is needed");
        planning.request_sent("b", Time::from_millis(5));
        assert!(planning.cancel_request());
    }
}

//! Planning the next transition, one step at a time: the document is fetched, then the scheduler is
//! asked.
//!
//! Whatever changes meanwhile makes the answer outdated, but is no reason to ask a second time
//! before the first answer is there: the scheduler does one thing after the other, and would first
//! finish every plan that nobody wants any more.
//!
//! A document that is on its way holds every change that was heard of before it comes, since the
//! CIB manager answers and tells in one order.

use base::Time;

#[derive(Debug)]
struct PendingRequest {
    reference: String,
    deadline: Time,
    is_outdated: bool,
}

/// How far the next plan is.
#[derive(Debug, Default)]
pub struct Planning {
    /// The document is on its way.
    fetching: bool,
    /// What the scheduler works on.
    request: Option<PendingRequest>,
    /// A plan is wanted, and waits for one of these.
    blocked_by: Option<Blocker>,
}

/// What a plan waits for before the document is fetched.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Blocker {
    /// A controller that may come back in a moment.
    Controller,
    /// Our own updates of the CIB.
    Updates,
    /// The answer to an outdated question.
    Reply,
}

/// What to do with an answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reply {
    /// It is the plan.
    Plan,
    /// Something changed since; `again`: a plan is still wanted.
    Outdated {
        /// A plan is still wanted.
        again: bool,
    },
    /// Nobody asked for it.
    Unexpected,
}

impl Planning {
    /// A plan is wanted, of the document as it is now. `obstacle` is what stands in the way, if
    /// anything does. Returns whether to fetch the document.
    pub fn request_plan(&mut self, blocker: Option<Blocker>) -> bool {
        self.invalidate();
        self.blocked_by = blocker.or(self.request.as_ref().map(|_| Blocker::Reply));
        let fetch = self.blocked_by.is_none() && !self.fetching;
        self.fetching |= fetch;
        fetch
    }

    /// Something that plans wait for is over. Returns whether a plan is wanted that waited for it.
    pub fn unblock(&mut self, blocked_by: Blocker) -> bool {
        let waited = self.blocked_by == Some(blocked_by);
        if waited {
            self.blocked_by = None;
        }
        waited
    }

    /// The document is here. Returns whether a plan of it is still wanted at once.
    pub fn fetched(&mut self) -> bool {
        self.fetching = false;
        self.blocked_by.is_none()
    }

    /// The CIB manager is gone, and with it the document that was on its way.
    pub fn cancel_fetch(&mut self) {
        self.fetching = false;
    }

    /// The scheduler was asked.
    pub fn request_sent(&mut self, reference: &str, deadline: Time) {
        let reference = reference.to_owned();
        self.request = Some(PendingRequest { reference, deadline, is_outdated: false });
    }

    /// What the scheduler works on is not true any more.
    pub fn invalidate(&mut self) {
        if let Some(request) = &mut self.request {
            request.is_outdated = true;
        }
    }

    /// The scheduler has answered.
    pub fn handle_reply(&mut self, reference: Option<&str>) -> Reply {
        match self.request.take_if(|request| Some(request.reference.as_str()) == reference) {
            None => Reply::Unexpected,
            Some(request) if request.is_outdated => {
                Reply::Outdated { again: self.unblock(Blocker::Reply) }
            }
            Some(_) => Reply::Plan,
        }
    }

    /// The scheduler will not answer. Returns whether somebody waited for that.
    pub fn cancel_request(&mut self) -> bool {
        let asked = self.request.take().is_some_and(|request| !request.is_outdated);
        self.unblock(Blocker::Reply) || asked
    }

    /// When an answer is overdue.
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
